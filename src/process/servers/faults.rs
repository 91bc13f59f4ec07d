//! The faults that the simulator leaves to this module: actions, cuts between clients and nodes, and the beginnings of stops and resets.

use std::net::Ipv4Addr;

use rumormill_core::internal::{Action, Direction};

use super::one_client::Aim;
use super::scripts::advise_on_shell_status;
use super::tasks::TaskEnd;
use super::{Event, Servers};
use crate::base::id::{NodeId, NodeSet};
use crate::base::text::printable;
use crate::base::time::Time;
use crate::deployment::UPGRADE;
use crate::process::external_node::{NodeContext, Timer};
use crate::process::system::Task;
use crate::process::violations::ViolationKind;
use crate::sim::fault::{Fault, FaultKind};

impl Servers {
    /// Puts the fault with this index on the agenda. If the servers carry it out, notes that it has had no effect yet.
    pub(super) fn schedule_fault(&mut self, index: usize) {
        let Fault { at, ref fault, .. } = self.faults[index];
        // A reactive fault gets here later than in the scenario that repeats its run, but must have the same place.
        let mut send_timers = |nodes: &NodeSet, timer| {
            for node in nodes.iter().filter(|node| self.run.members.contains(*node) && at < self.storm_end) {
                self.agenda.add_urgent(at, Event::Timer(node, timer));
            }
        };
        match fault {
            FaultKind::Reset(tcp) | FaultKind::SilentDrop(tcp) if tcp.on.is_none() => {
                return send_timers(&tcp.nodes, Timer::Tick);
            }
            FaultKind::ClockStep(step) => return send_timers(&step.nodes, Timer::Tick),
            FaultKind::KillChild(kill) => return send_timers(&kill.nodes, Timer::Tick),
            FaultKind::OneClient(one) => {
                self.client_aims.insert(index, Aim::Waiting(one.nth));
                self.client_cuts.extend(one.cut.map(|_| index));
            }
            FaultKind::Stop(stop) => send_timers(&stop.nodes, Timer::Stop(at)),
            FaultKind::Action(_) => _ = self.agenda.add(at, Event::Action(index)),
            FaultKind::CutClients(_) => self.client_cuts.push(index),
            _ => return,
        }
        self.untouched_faults.insert(index);
    }

    /// Notes in the log of the context's node which children faults have killed in its latest step.
    pub(super) fn log_killed_children(&mut self, ctx: &NodeContext<'_>) {
        for name in std::mem::take(&mut self.machines.killed_children) {
            self.write_remark(
                &"rumormill",
                &format!("the child process {} gets SIGKILL", printable(&name)),
                ctx,
            );
        }
    }

    /// Notes in the log of the context's node if it has started with another address.
    pub(super) fn log_new_address(&self, old: Ipv4Addr, ctx: &NodeContext<'_>) {
        let new = self.machines.host.subnet().address_of(ctx.me());
        if new != old {
            self.write_remark(&"rumormill", &format!("the address changes from {old} to {new}"), ctx);
        }
    }

    /// Returns the action that is the fault with this index, and its command. An upgrade has none.
    pub(super) fn find_action(&self, index: usize) -> Option<(&Action, Option<&'static str>)> {
        let FaultKind::Action(action) = &self.faults.get(index)?.fault else { return None };
        Some((action, self.deployment.actions.get(&action.name).map(|action| action.run.as_str())))
    }

    pub(super) fn begin_action(&mut self, index: usize, now: Time) {
        let Some((action, _)) = self.find_action(index) else { return };
        let nodes: Vec<NodeId> =
            action.nodes.iter().filter(|node| self.run.members.contains(*node)).collect();
        if action.name == UPGRADE {
            self.untouched_faults.remove(&index);
            self.upgrades.extend(nodes);
            return self.continue_upgrade(now);
        }
        for node in nodes {
            self.agenda.add(now, Event::Task(node, Task::Action(index)));
        }
    }

    /// Logs the result of an action. It may fail, because another fault may be under way, but it must exist.
    pub(super) fn end_action(&mut self, index: usize, end: &TaskEnd, ctx: &NodeContext<'_>) {
        let Some((action, Some(command))) = self.find_action(index) else { return };
        let (name, status) = (printable(&action.name), end.status);
        for line in &end.stderr {
            self.write_remark(&name, line, ctx);
        }
        if status == 0 {
            self.untouched_faults.remove(&index);
        } else if let Some(advice) = advise_on_shell_status(command, status) {
            let (text, log) =
                (format!("actions.{name} exited with status {status}{advice}"), end.stderr.clone());
            self.report_with_logs(
                ctx.me(),
                ctx.host_time(),
                ViolationKind::SetupFailed,
                text,
                vec![("It printed".to_owned(), log)],
            );
        } else {
            self.write_remark(&name, &format!("exited with status {status}"), ctx);
        }
    }

    /// Returns when a packet between a client and a node can be sent: now, or when the cuts that it meets have ended.
    ///
    /// Such packets are not dropped, because no kernel stays to repeat those of a client that has been killed.
    pub(super) fn end_of_client_cuts(&mut self, sender: NodeId, receiver: NodeId, now: Time) -> Time {
        let (client, node, direction) = match (self.find_client(sender), self.find_client(receiver)) {
            (Some(client), None) => (client, receiver, Direction::Requests),
            (None, Some(client)) => (client, sender, Direction::Responses),
            (None, None) | (Some(_), Some(_)) => return now,
        };
        let find_cut = |servers: &Servers, at: Time| {
            servers.client_cuts.iter().find_map(|index| {
                let fault = &servers.faults[*index];
                let (nodes, cut) = match &fault.fault {
                    FaultKind::CutClients(cut) => (&cut.nodes, cut.direction),
                    FaultKind::OneClient(one) if servers.has_hit_client(*index, client) => {
                        (&one.nodes, one.cut?)
                    }
                    _ => return None,
                };
                let (start, end) = fault.period(servers.storm_end);
                let is_cut = nodes.contains(node) && [Direction::Both, direction].contains(&cut);
                (is_cut && (start..end).contains(&at)).then_some((*index, end))
            })
        };
        let mut at = now;
        while let Some((index, end)) = find_cut(self, at) {
            self.untouched_faults.remove(&index);
            at = end;
        }
        at
    }
}
