//! The faults that the simulator leaves to this module: actions, cuts between clients and nodes, and the
//! beginnings of stops and resets.

use std::net::Ipv4Addr;

use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::script::driver::lock_driver;
use rumormill_node::base::text::printable;
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::time::Time;

use super::one_client::Aim;
use super::scripts::advise_on_shell_status;
use super::site::Site;
use super::tasks::TaskEnd;
use super::{Event, Servers};
use crate::deployment::UPGRADE;
use crate::process::external_node::{NodeContext, Timer};
use crate::process::system::Task;
use crate::process::violations::ViolationKind;

impl Servers {
    /// Puts the fault with this index on the agenda.
    /// If the servers carry it out, notes that it has had no effect yet.
    pub(super) fn schedule_fault(&mut self, index: usize) {
        let Fault { at, ref fault, .. } = self.site.faults.list[index];
        // A reactive fault gets here later than in the scenario that repeats its run, but must have the same
        // place.
        let mut send_timers = |nodes: &NodeSet, timer| {
            for node in nodes
                .iter()
                .filter(|node| self.site.run.members.contains(*node) && at < self.site.timeline.storm_end)
            {
                self.site.agenda.add_urgent(at, Event::Timer(node, timer));
            }
        };

        match fault {
            FaultKind::Reset(tcp) | FaultKind::SilentDrop(tcp) if tcp.on.is_none() => {
                return send_timers(&tcp.nodes, Timer::Tick);
            }
            FaultKind::ClockStep(step) => return send_timers(&step.nodes, Timer::Tick),
            FaultKind::KillChild(kill) => return send_timers(&kill.nodes, Timer::Tick),
            FaultKind::OneClient(one) => {
                self.clients.aims.insert(index, Aim::Waiting(one.nth));
                self.clients.links.cuts.extend(one.cut.map(|_| index));
            }
            FaultKind::Stop(stop) => send_timers(&stop.nodes, Timer::Stop(at)),
            FaultKind::Action(_) => _ = self.site.agenda.add(at, Event::Action(index)),
            FaultKind::CutClients(_) => self.clients.links.cuts.push(index),
            _ => return,
        }

        self.site.faults.untouched.insert(index);
    }

    pub(super) fn begin_action(&mut self, index: usize, now: Time) {
        let Some((action, _)) = self.site.find_action(index) else { return };
        let nodes: Vec<NodeId> =
            action.nodes.iter().filter(|node| self.site.run.members.contains(*node)).collect();
        if action.name == UPGRADE {
            self.site.faults.untouched.remove(&index);
            self.readiness.upgrades.extend(nodes);
            return self.readiness.continue_upgrade(&mut self.site, now);
        }

        for node in nodes {
            self.site.agenda.add(now, Event::Task(node, Task::Action(index)));
        }
    }

    /// Logs the result of an action. It may fail, because another fault may be under way, but it must exist.
    pub(super) fn end_action(&mut self, index: usize, end: &TaskEnd, ctx: &NodeContext<'_>) {
        if let Some(driver) = &self.site.run.driver {
            lock_driver(driver).see_end_of_action(ctx.me());
        }

        let Some((action, Some(command))) = self.site.find_action(index) else { return };
        let name = printable(&action.name);
        let status = end.status;
        for line in &end.stderr {
            self.site.write_remark(&name, line, ctx);
        }

        if status == 0 {
            self.site.faults.untouched.remove(&index);
        } else if let Some(advice) = advise_on_shell_status(command, status) {
            let text = format!("actions.{name} exited with status {status}{advice}");
            let log = end.stderr.clone();
            self.site.report_with_logs(
                ctx.me(),
                ctx.host_time(),
                ViolationKind::SetupFailed,
                text,
                vec![("It printed".to_owned(), log)],
            );
        } else {
            self.site.write_remark(&name, &format!("exited with status {status}"), ctx);
        }
    }
}

/// Notes in the log of the context's node which children faults have killed in its latest step.
pub(super) fn log_killed_children(site: &mut Site, ctx: &NodeContext<'_>) {
    for name in std::mem::take(&mut site.machines.killed_children) {
        site.write_remark(&"rumormill", &format!("the child process {} gets SIGKILL", printable(&name)), ctx);
    }
}

/// Notes in the log of the context's node if it has started with another address.
pub(super) fn log_new_address(site: &Site, old: Ipv4Addr, ctx: &NodeContext<'_>) {
    let new = site.machines.host.subnet().address_of(ctx.me());
    if new != old {
        site.write_remark(&"rumormill", &format!("the address changes from {old} to {new}"), ctx);
    }
}
