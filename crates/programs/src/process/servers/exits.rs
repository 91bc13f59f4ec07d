//! The ends of servers and their children: those that fail a run, those that a role allows, and those of a
//! stop.

use std::os::unix::process::ExitStatusExt as _;

use rumormill_linux::ChildExit;
use rumormill_node::base::rounded::format_time;
use rumormill_node::base::text::{format_count, printable};
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::{ProcessEnd, ProgramError};
use rumormill_search::judging::warnings::WarningKind;
use signal_hook::consts::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP};

use super::readiness::advise_on_end;
use super::site::Site;
use super::{Event, Servers};
use crate::process::external_node::NodeContext;
use crate::process::failures::to_process_end;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::nodes::{Machines as _, Nodes as _};
use crate::process::virtual_time::patience::stretch_pause;
use crate::process::virtual_time::stepped_process::ProcessFailure;
use crate::report::failures::describe_end;

mod crashes;

use crashes::{Cause, Crashes};

/// The signals with which a program crashes. Programs also send the others to each other on purpose.
const FATAL_SIGNALS: [i32; 7] = [SIGSEGV, SIGABRT, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGSYS];

/// The signals with which no program rejects a request on purpose, not even a duplicate.
const MEMORY_SIGNALS: [i32; 3] = [SIGSEGV, SIGBUS, SIGILL];

/// Virtual time after which a supervisor starts a server again.
const RESTART_DELAY: Span = Span::from_secs(1);

/// The exits of servers and of their children so far.
pub(super) struct Exits {
    pub(super) crashes: Crashes,
    /// For each node by index, the children that have failed since a port last opened.
    /// They count only if the server does not come back.
    held_exits: Vec<Vec<(ChildExit, ProgramError)>>,
    /// Number of servers that a role has let end with an error, for good or without a fault, and the first of
    /// them.
    error_count: u64,
    first_error: Option<String>,
    /// Whether the run has its warning about them.
    pub(super) has_warned: bool,
}

impl Exits {
    pub(super) fn new(node_count: usize) -> Exits {
        let held_exits = (0..node_count).map(|_| Vec::new()).collect();
        Exits {
            crashes: Crashes::new(node_count),
            held_exits,
            error_count: 0,
            first_error: None,
            has_warned: false,
        }
    }

    /// Records that a server has ended with an error for which its role provides.
    /// Fails the run if it keeps doing that.
    fn note_error(&mut self, site: &mut Site, node: NodeId, end: ProcessEnd, now: Time) {
        let cause = find_cause(site, node, now);
        let has_left = site.nodes[node.index()].has_left;
        let lasts_forever = site.faults.list.iter().any(|fault| fault.lasts == Some(Span::FOREVER));
        if has_left || cause == Cause::Unexplained || (now >= site.timeline.settled_at() && !lasts_forever) {
            self.error_count += 1;
            self.first_error
                .get_or_insert_with(|| format!("at {}, {node} {}", format_time(now), describe_end(end)));
        }

        if has_left {
            return;
        }

        self.crashes.note_crash(node, end, cause, now);
        if self.crashes.keeps_crashing(node) {
            let text = format!(
                "at {}, the server of {node} {}. It keeps crashing, although no fault could reach it",
                format_time(now),
                describe_end(end)
            );

            report_with_server_log(site, node, now, ViolationKind::ServerEnded, text, Some(end));
        }
    }

    /// Returns the ends of children in the present step that may explain a failure, and holds back the other
    /// failed children.
    pub(super) fn sift_exits(
        &mut self,
        site: &mut Site,
        exits: Vec<ChildExit>,
        node: NodeId,
        now: Time,
    ) -> Vec<ChildExit> {
        // The failures of tasks say nothing about the server.
        if site.run.boot_time.is_none() || site.nodes[node.index()].running_task_count > 0 {
            return Vec::new();
        }

        let (relevant, others): (Vec<_>, Vec<_>) =
            exits.into_iter().partition(|exit| may_explain_failure(site, exit, node));
        let held = &mut self.held_exits[node.index()];
        for exit in others.into_iter().filter(|exit| !exit.status.success()) {
            if exit.make_room_in(held, |(exit, _)| exit) {
                let stderr = site.machines.processes[&node].process.stderr_log.lines_of_step();
                held.push((exit, ProgramError { node, at: Some(now), stderr }));
            }
        }
        relevant
    }

    /// Passes on the failed children of each server that has not come back: it is not ready in time, or has
    /// fewer ports than it once had.
    pub(super) fn release_held_exits(&mut self, site: &mut Site) {
        for (server, held) in site.nodes.iter().zip(&mut self.held_exits) {
            let is_overdue = server.is_awaited && !server.is_ready;
            if is_overdue || server.listeners.len() < server.max_listener_count {
                for (exit, context) in held.drain(..) {
                    site.machines.add_child_exit(exit, context);
                }
            }
        }
    }

    /// Returns when a supervisor starts a server again.
    /// After `settle` it backs off, since each start takes real time.
    fn find_restart_time(&self, site: &Site, node: NodeId, end: ProcessEnd, now: Time) -> Time {
        if end == ProcessEnd::Exited(0) && !self.crashes.must_stay_up(node) {
            return now + RESTART_DELAY;
        }
        now + stretch_pause(RESTART_DELAY, now.since(site.timeline.settled_at()))
    }

    /// Forgets the failed children of a server that has started again, or has opened a port.
    pub(super) fn forget_children(&mut self, node: NodeId) {
        self.held_exits[node.index()].clear();
    }

    pub(super) fn warn_of_errors(&mut self) -> Option<(String, WarningKind)> {
        let first = self.first_error.as_ref()?;
        self.has_warned = true;
        let text = format!("{} ended with an error, first {first}", format_count(self.error_count, "server"));
        Some((text, WarningKind::of(&"server errors")))
    }
}

impl Servers {
    /// Handles the end of a server if its role or a fault provides for it. Returns whether one does.
    pub(super) fn accept_end(&mut self, ctx: &NodeContext<'_>) -> bool {
        let me = ctx.me();
        let now = ctx.host_time();
        let role = self.site.role_of(ctx.me());
        let Some(end) = find_end_of_server(&self.site, me).filter(|end| !is_fatal(&self.site, *end, me))
        else {
            return false;
        };

        let may_leave = may_leave(&self.site, me, end);
        let is_done = (may_leave || role.restart) && end == ProcessEnd::Exited(0);
        let excuse = if is_done { None } else { self.site.machines.find_excuse(me, end) };
        let start_count = self.site.run.startups[me.index()].start_count;
        let server = &mut self.site.nodes[me.index()];

        if server.is_stopping {
            self.end_stop(me, end, now);
        } else if role.restart {
            let was_ready =
                server.has_done_a_round || (server.is_ready && now >= self.site.timeline.storm_end);
            server.has_done_a_round = was_ready && end == ProcessEnd::Exited(0);
            server.is_ready = false;
            server.ready_at = None;
            server.last_end = Some(end);
            let restart_time = self.exits.find_restart_time(&self.site, me, end, now);
            self.site.agenda.add(restart_time, Event::Start(me, start_count));
        } else if let Some(excuse) = excuse {
            server.is_ready = false;
            server.ready_at = None;
            self.site.agenda.add(excuse.fault_end.max(now), Event::Start(me, start_count));
        } else if may_leave {
            server.has_left = true;
            self.readiness.note_ready(&mut self.site, me, now);
        } else {
            return false;
        }

        if let Some(excuse) = excuse
            && !self.site.nodes[me.index()].is_stopping
        {
            self.site.run.incidents.excused_exits.push((me, excuse.cause.describe()));
        }

        if excuse.is_some() || self.checks.is_running_check(me) {
            self.checks.interrupt_check(&mut self.site, me);
        }

        if end != ProcessEnd::Exited(0) && excuse.is_none() && self.site.duplicates.are_possible {
            self.site
                .duplicates
                .first_exit
                .get_or_insert(format!("the server of {me} {}", describe_end(end)));
        }

        let log = &mut self.site.machines.processes[&me].process.stderr_log;
        log.flush();
        self.site.nodes[me.index()].log = log.tail();
        self.site.write_remark(&"rumormill", &format!("the server {}", describe_end(end)), ctx);

        let is_error =
            end != ProcessEnd::Exited(0) && excuse.is_none() && !self.site.nodes[me.index()].is_stopping;
        if is_error && self.site.run.boot_time.is_some() {
            self.exits.note_error(&mut self.site, me, end, now);
        } else if is_done && !self.site.nodes[me.index()].is_stopping {
            self.exits.crashes.note_clean_exit(me, self.site.run.to_scenario_time(now));
        }

        self.readiness.advance_stage(&mut self.site, now);
        true
    }

    /// Starts the server of the context's node in place of the present one, unless the node has started more
    /// often than this.
    pub(super) fn start_again(&mut self, start_count: u32, ctx: &mut NodeContext<'_>) {
        if self.site.run.startups[ctx.me().index()].start_count == start_count {
            self.site.machines.kill(ctx.me());
            self.start(ctx);
        }
    }
}

/// Returns how the server of a node has ended, although its shell still runs. One that exits with status 0
/// may have left a daemon, and what a stop has ended may be a script, whose child is the server.
pub(super) fn find_end_of_server(site: &Site, node: NodeId) -> Option<ProcessEnd> {
    let shell = site.machines.processes.get(&node).filter(|_| site.role_of(node).run.is_some())?;
    let status = shell.tracer.first_child_status().filter(|status| {
        shell.tracer.pids().len() == 1 || !(status.success() || site.nodes[node.index()].shutdown.is_some())
    })?;
    Some(to_process_end(Some(status)))
}

/// Returns whether `may_exit` covers an end.
/// It covers no error of a command that never worked, and none of a role's last server.
fn may_leave(site: &Site, node: NodeId, end: ProcessEnd) -> bool {
    let server = &site.nodes[node.index()];
    let has_never_worked = site.run.boot_time.is_none()
        || matches!(end, ProcessEnd::Exited(126 | 127))
        || (server.is_upgraded && !server.is_ready);
    let peers = site.deployment.nodes_of(site.roles[node.index()], &site.run.members);
    let is_last = peers.iter().all(|peer| *peer == node || site.nodes[peer.index()].has_left);
    site.role_of(node).may_exit && (end == ProcessEnd::Exited(0) || !(has_never_worked || is_last))
}

/// Returns whether a fault that has begun could reach the server of a node.
fn find_cause(site: &Site, node: NodeId, now: Time) -> Cause {
    let can_reach = |fault| site.contacts.can_reach(fault, node);
    let mut begun = site.faults.list.iter().filter(|fault| fault.period(site.timeline.storm_end).0 <= now);
    if site.faults.has_unlisted || begun.any(can_reach) { Cause::Fault } else { Cause::Unexplained }
}

/// Returns whether an end fails the run wherever it happens. To abort is a right response to a failed sync, a
/// full disk or a lost child.
pub(super) fn is_fatal(site: &Site, end: ProcessEnd, node: NodeId) -> bool {
    let is_crash = matches!(end, ProcessEnd::Signaled(signal) if FATAL_SIGNALS.contains(&signal));
    is_crash && !site.machines.has_failed_disk(node) && site.machines.find_excuse(node, end).is_none()
}

/// Returns the end of the first of these children that has crashed, and words for it that follow the name of
/// its node or client.
pub(super) fn find_crashed_child(
    site: &Site,
    exits: &[ChildExit],
    node: NodeId,
) -> Option<(ProcessEnd, String)> {
    exits.iter().find_map(|exit| {
        let end =
            Some(ProcessEnd::Signaled(exit.status.signal()?)).filter(|end| is_fatal(site, *end, node))?;
        Some((end, format!("({}) {}", printable(&exit.name), describe_end(end))))
    })
}

/// Returns whether the end of a child in the present step may explain a failure: it has crashed, or a port
/// has closed with it. Servers also run probes and scripts, whose failures are normal.
fn may_explain_failure(site: &Site, exit: &ChildExit, node: NodeId) -> bool {
    let server = &site.nodes[node.index()];
    let has_closed_port = || {
        let listeners = site.machines.processes[&node].tracer.listeners();
        server.listeners.iter().any(|address| !listeners.contains(address))
    };
    let has_crashed = exit.status.signal().is_some_and(|signal| FATAL_SIGNALS.contains(&signal));
    has_crashed || (!server.is_stopping && has_closed_port())
}

/// Fails the run if a process of a node has crashed.
pub(super) fn report_crashed_child(site: &mut Site, exits: &[ChildExit], node: NodeId, now: Time) {
    let Some((end, words)) = find_crashed_child(site, exits, node) else { return };
    if exits.iter().filter_map(|exit| exit.status.signal()).any(|signal| MEMORY_SIGNALS.contains(&signal)) {
        site.duplicates.are_possible = false;
    }

    let text = format!("at {}, a process of {node} {words}", format_time(site.run.to_scenario_time(now)));
    report_with_server_log(site, node, now, ViolationKind::FatalSignal, text, Some(end));
}

/// Reports a server that has ended, or has broken a limit.
pub(super) fn report_server_failure(site: &mut Site, node: NodeId, now: Time, failure: ProcessFailure) {
    let end = find_end_of_server(site, node).filter(|_| failure == ProcessFailure::Ended);
    if matches!(end, Some(ProcessEnd::Signaled(signal)) if MEMORY_SIGNALS.contains(&signal)) {
        site.duplicates.are_possible = false;
    }

    let shell = &mut site.machines.processes[&node];
    let spins = failure == ProcessFailure::Hangs && shell.tracer.may_poll_for_thread();
    let words = end.map_or_else(|| shell.describe_failure(failure), describe_end);
    shell.process.stderr_log.flush();

    let log = shell.process.stderr_log.last_lines();
    let server = &site.nodes[node.index()];
    let start_count = site.run.startups[node.index()].start_count;
    let command = site.server_command(node).unwrap_or_default();

    let mut advice = end.map_or_default(|end| advise_on_end(command, end, &log));
    if advice.is_empty() && end.is_some() && site.role_of(node).may_exit && site.run.boot_time.is_some() {
        advice = "; `may_exit` covers no error in an upgrade, or of a role's last server".to_owned();
    } else if advice.is_empty() && end == Some(ProcessEnd::Exited(0)) {
        advice = match site.deployment.file {
            Some(_) => "; if that is right, give its role `may_exit = true` or `restart = true`",
            None => "; --server must keep running. If there is no server, as with SQLite, leave it out",
        }
        .to_owned();
    } else if advice.is_empty() && log.is_empty() {
        advice = ", and its log is empty; let it log to stdout, stderr or a file in /var/log".to_owned();
    }

    let (kind, text) = if site.run.boot_time.is_none() {
        (ViolationKind::NotReady, format!("the server of {node} {words} before the test began{advice}"))
    } else if spins {
        let text = format!(
            "at {}, threads of {node} began to compute without end, so virtual time stands still; if they poll for work, turn that off",
            format_time(now)
        );
        (ViolationKind::Spins, text)
    } else {
        let restart =
            if start_count > 1 && !server.is_ready && end.is_some() { " after its restart" } else { "" };
        let kind = match failure {
            ProcessFailure::Ended => ViolationKind::ServerEnded,
            ProcessFailure::Hangs => ViolationKind::ServerLoops,
            _ => ViolationKind::ServerStopped,
        };
        (kind, format!("at {}, the server of {node} {words}{restart}{advice}", format_time(now)))
    };

    let crash = if kind == ViolationKind::ServerEnded { end } else { None };
    report_with_server_log(site, node, now, kind, text, crash);
}

/// Reports the first problem of a run with the end of the server's log, and a crash also with its place.
fn report_with_server_log(
    site: &mut Site,
    node: NodeId,
    now: Time,
    kind: ViolationKind,
    text: String,
    crash: Option<ProcessEnd>,
) {
    if site.run.first_violation().is_some() {
        return;
    }

    let log = &site.machines.processes[&node].process.stderr_log;
    let location = crash.and_then(|end| log.locate_crash(end));
    let logs = vec![(format!("The log of {node} ends with"), log.last_lines())];
    site.report_with_logs(node, now, kind, text, logs);
    site.run.violations.set_location(kind, location);
}
