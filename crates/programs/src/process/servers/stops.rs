//! Graceful stops of servers, for the fault `stop` and for rolling upgrades: the role's `stop_signal`,
//! SIGKILL after a time of grace, and a new start.
//!
//! The signal goes to the first process of the server. Once that has ended, each process gets it whose parent
//! has ended, unless it has had it. So the signal reaches a server below a script once, and the server stops
//! its workers in its own order.

use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::fault::system::Stop;
use rumormill_node::base::rounded::{format_span, format_time};
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::ProcessEnd;
use rumormill_search::judging::warnings::{WarningCause, WarningKind};

use super::{Event, Servers};
use crate::deployment::UPGRADE;
use crate::process::external_node::{NodeContext, Timer};
use crate::process::virtual_time::nodes::Machines as _;
use crate::process::virtual_time::stepped_process::StepInput;

/// Maximum number of times that a stop passes its signal on. A process may start another one at each signal.
const MAX_ROUNDS: usize = 16;

/// The stop of a server that has got its signal.
pub(super) struct Shutdown {
    grace: Span,
    /// The fault that has asked for it, unless that was an upgrade.
    fault: Option<FaultPeriod>,
    /// The processes to which the signal has been passed on, in each round.
    rounds: Vec<Vec<i32>>,
}

#[derive(Clone, Copy)]
struct FaultPeriod {
    start: Time,
    /// The earliest time of the server's next start.
    end: Time,
}

/// What a warning about a stop is about.
#[derive(Hash)]
enum BadStop {
    Failed,
    Overdue,
}

impl WarningCause for BadStop {
    const ID: &'static str = "rumormill::process::servers::stops::BadStop";
}

impl Servers {
    /// Asks the server of the context's node to exit for its upgrade, unless a fault has replaced it
    /// meanwhile.
    pub(super) fn stop_for_upgrade(&mut self, ctx: &mut NodeContext<'_>) {
        if self.site.nodes[ctx.me().index()].is_stopping && self.can_stop(ctx.me()) {
            self.send_stop_signal(UPGRADE, Stop::DEFAULT_GRACE, None, ctx);
        }
    }

    /// Carries out the `stop` of the context's node that began at this time.
    /// A pause of the node may have delayed it.
    pub(super) fn stop_for_fault(&mut self, at: Time, ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        let found = self.site.faults.list.iter().enumerate().find_map(|(index, fault)| match &fault.fault {
            FaultKind::Stop(stop) if fault.at == at && stop.nodes.contains(me) => Some((index, stop.grace)),
            _ => None,
        });

        if let Some((index, grace)) = found
            && self.site.role_of(me).run.is_some()
            && self.can_stop(me)
        {
            self.site.faults.untouched.remove(&index);
            self.site.note_stopping(me);
            let (start, end) = self.site.faults.list[index].period(self.site.timeline.storm_end);
            self.send_stop_signal("stop", grace, Some(FaultPeriod { start, end }), ctx);
        }
    }

    fn can_stop(&self, node: NodeId) -> bool {
        self.site.machines.processes.contains_key(&node) && self.site.nodes[node.index()].shutdown.is_none()
    }

    fn send_stop_signal(
        &mut self,
        label: &str,
        grace: Span,
        fault: Option<FaultPeriod>,
        ctx: &mut NodeContext<'_>,
    ) {
        let me = ctx.me();
        self.site.nodes[me.index()].shutdown = Some(Shutdown { grace, fault, rounds: Vec::new() });
        let end_of_grace = Timer::EndOfGrace(self.site.run.startups[me.index()].start_count);
        self.site.agenda.add(ctx.host_time() + grace, Event::Timer(me, end_of_grace));

        self.site.write_remark(
            &label,
            &format!("the server gets {}", self.site.role_of(me).stop_signal),
            ctx,
        );

        self.signal_processes("$server", ctx);
    }

    /// Sends the signal of the context's node to processes, which are words for its shell.
    fn signal_processes(&mut self, ids: &str, ctx: &mut NodeContext<'_>) {
        let signal = self.site.role_of(ctx.me()).stop_signal.number();
        self.step(StepInput::Script(&format!("kill -{signal} {ids} 2>/dev/null\n")), ctx);
    }

    /// Passes the signal on to the orphans of the context's node, if its first process has ended in a stop.
    pub(super) fn stop_remaining_processes(&mut self, ctx: &mut NodeContext<'_>) {
        let signal = self.site.role_of(ctx.me()).stop_signal.number();
        if let Some(shutdown) = &mut self.site.nodes[ctx.me().index()].shutdown
            && shutdown.rounds.len() < MAX_ROUNDS
            && let Some(shell) = self.site.machines.processes.get(&ctx.me())
            && shell.tracer.first_child_status().is_some()
        {
            let mut orphans = shell.tracer.list_relatives();
            orphans.retain(|process| {
                // The shell may stall before it sends the signal.
                let is_listed = shutdown.rounds.iter().any(|round| round.contains(&process.id));
                !process.has_own_parent && !process.sent_signals.contains(&signal) && !is_listed
            });

            if orphans.is_empty() {
                return;
            }

            shutdown.rounds.push(orphans.iter().map(|process| process.id).collect());
            let ids = orphans.iter().map(|process| process.id.to_string()).collect::<Vec<_>>().join(" ");
            self.signal_processes(&ids, ctx);
        }
    }

    /// Kills the server of the context's node, unless it has exited or the node has started more often than
    /// this.
    pub(super) fn end_grace(&mut self, start_count: u32, ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        if let Some(Shutdown { grace, .. }) = self.site.nodes[me.index()].shutdown
            && self.site.run.startups[me.index()].start_count == start_count
            && self.site.machines.processes.contains_key(&me)
        {
            let signal = self.site.role_of(me).stop_signal;
            let text = format!(
                "the server gets SIGKILL, because it still runs {} after {signal}",
                format_span(grace)
            );
            self.site.write_remark(&"rumormill", &text, ctx);

            let at = format_time(ctx.host_time());
            self.warn_once(
                BadStop::Overdue,
                format!(
                    "at {at}, {me} was killed, because it still ran {} after {signal}; if it exits at another signal, name that in its role's `stop_signal`",
                    format_span(grace)
                ),
            );

            self.site.machines.kill(me);
            self.step(StepInput::Time, ctx);
            self.schedule_start_after_stop(me, ctx.host_time());
        }
    }

    /// Handles the exit of a server that was asked to stop.
    pub(super) fn end_stop(&mut self, node: NodeId, end: ProcessEnd, now: Time) {
        let signal = self.site.role_of(node).stop_signal;
        // Shells and the JVM report a signal as 128 plus its number.
        if let ProcessEnd::Exited(status) = end
            && ![0, 128 + signal.number()].contains(&status)
        {
            self.warn_once(
                BadStop::Failed,
                format!("at {}, {node} exited with status {status} after {signal}", format_time(now)),
            );
        }

        self.schedule_start_after_stop(node, now);
    }

    /// A stop may last until the checks, so its warning is kept with theirs.
    fn warn_once(&mut self, concern: BadStop, text: String) {
        let kind = WarningKind::of(&concern);
        if self.site.run.check_warnings.iter().all(|(_, known)| *known != kind) {
            self.site.run.check_warnings.push((text, kind));
        }
    }

    fn schedule_start_after_stop(&mut self, node: NodeId, now: Time) {
        let fault = self.site.nodes[node.index()].shutdown.as_ref().and_then(|shutdown| shutdown.fault);
        if let Some(FaultPeriod { start, end }) = fault
            && now > end
        {
            self.site.run.incidents.long_stops.push((start, now));
        }
        let at = fault.map_or(now, |fault| fault.end.max(now));
        self.site.agenda.add(at, Event::Start(node, self.site.run.startups[node.index()].start_count));
    }
}
