//! The life of servers: their start, the wait until they are ready and set up, the same wait before the final reads, and their end.

use std::net::SocketAddrV4;

use rumormill_core::internal::ProcessEnd;

use super::scripts::{advise_on_shell_status, parse_task_end};
use super::{Event, Servers, write_to_log};
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::rounded::{format_span, format_time};
use crate::base::time::{Span, Time};
use crate::process::external_node::{NodeContext, Timer};
use crate::process::failures::to_process_end;
use crate::process::stderr::{StderrLog, Tail};
use crate::process::system::{Role, Task};
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::stepped_process::ProcessFailure;
use crate::report::short::programs::describe_end;

/// Maximum virtual time of a stage.
pub(super) const MAX_WAIT: Span = Span::from_secs(60);

/// Virtual time before the first run of `--ready`. It grows by half after each failure, because a run may take much real time.
const FIRST_PROBE_DELAY: Span = Span::from_millis(100);

/// Maximum virtual time between two runs of `--ready`. One that takes longer is not awaited.
const MAX_PROBE_DELAY: Span = Span::from_secs(5);

/// Virtual time for which a server must have listened to count as ready without `--ready`. Many listen before they create or load their data.
const LISTENING_TIME: Span = Span::from_secs(1);

/// What a cluster of servers waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Starting,
    SettingUp,
    Syncing,
    Running,
    /// The final reads wait for servers that were restarted.
    Recovering,
    /// The servers did not start, so the scenario is not run.
    Failed,
}

/// What is known about the server of a node, since its last start.
#[derive(Default)]
pub(super) struct Server {
    is_ready: bool,
    /// Whether the stage waits for this node.
    is_awaited: bool,
    /// Without `--ready`, the time from which it counts as ready.
    ready_at: Option<Time>,
    probe_count: u32,
    pub(super) running_task_count: u32,
    /// The output of the task that runs.
    task_output: StderrLog,
    /// The exit status and the output of the last run of `--ready` that has failed.
    failed_probe: Option<(i32, Vec<String>)>,
    pub(super) listeners: Vec<SocketAddrV4>,
    /// Whether a client has ever sent the node a packet.
    pub(super) has_client_packets: bool,
    /// The end of its log, while it is not ready.
    log: Tail,
}

impl Server {
    /// Says why the server does not count as ready.
    fn describe_unready(&self, role: &Role) -> String {
        match (&role.ready, &self.failed_probe) {
            (None, _) => {
                "its server listens on no port. If that is as intended, say with --ready when it is ready"
                    .to_owned()
            }
            (Some(_), None) => "--ready did not end. Give that command a timeout of its own".to_owned(),
            (Some(_), Some((status, _))) => {
                format!(
                    "--ready exited with status {status}, and the server {}",
                    describe_listeners(&self.listeners)
                )
            }
        }
    }
}

impl Servers {
    pub(super) fn note_start(&mut self, node: NodeId, now: Time) {
        let Server { is_awaited, has_client_packets, .. } = self.nodes[node.index()];
        let is_awaited = is_awaited || self.stage == Stage::Starting;
        self.nodes[node.index()] = Server { is_awaited, has_client_packets, ..Server::default() };
        if is_awaited {
            self.agenda.add(now + FIRST_PROBE_DELAY, Event::Probe(node, 0));
        }
    }

    /// Returns the timer with which a node begins a task.
    pub(super) fn begin_task(&mut self, node: NodeId, task: Task) -> Timer {
        self.nodes[node.index()].running_task_count += 1;
        Timer::Task(task)
    }

    pub(super) fn begin_probe(&mut self, node: NodeId, count: u32, now: Time) -> Option<Timer> {
        let (role, server) = (self.role_of(node), &mut self.nodes[node.index()]);
        if role.ready.is_none() || server.is_ready || !server.is_awaited || server.probe_count != count {
            return None;
        }
        server.probe_count += 1;
        self.agenda.add(now + MAX_PROBE_DELAY, Event::Probe(node, count + 1));
        Some(self.begin_task(node, Task::Ready))
    }

    /// Returns the nodes whose servers were restarted, and are not ready yet.
    pub(super) fn list_unready(&self) -> Vec<NodeId> {
        let is_gone = |node: NodeId| {
            self.faults.iter().any(|fault| fault.permanently_down().is_some_and(|nodes| nodes.contains(node)))
        };
        let is_unready = |node: &NodeId| !self.nodes[node.index()].is_ready && !is_gone(*node);
        self.first_nodes.iter().copied().filter(is_unready).collect()
    }

    /// Holds back the final requests until the servers that were restarted are ready, unless they have had their time.
    pub(super) fn await_restarted_servers(&mut self, now: Time) {
        let nodes = self.list_unready();
        if nodes.is_empty() || now >= self.recovery_deadline {
            return;
        }
        for node in nodes {
            let server = &mut self.nodes[node.index()];
            server.is_awaited = true;
            self.agenda.add(now, Event::Probe(node, server.probe_count));
        }
        (self.stage, self.requests_wait_until) = (Stage::Recovering, self.recovery_deadline);
        self.agenda.add(self.recovery_deadline, Event::Deadline(Stage::Recovering));
    }

    fn begin_stage(&mut self, stage: Stage, task: Task, nodes: Vec<NodeId>, now: Time) {
        self.stage = stage;
        self.agenda.add(now + MAX_WAIT, Event::Deadline(stage));
        for node in nodes {
            self.nodes[node.index()].is_awaited = true;
            self.agenda.add(now, Event::Task(node, task));
        }
    }

    /// Returns the nodes that run their role's `setup`: the first one of the role, or each if they have no server and so share nothing.
    fn list_nodes_to_set_up(&self) -> Vec<NodeId> {
        let is_set_up = |node: &&NodeId| {
            let (id, role) = (self.roles[node.index()], self.role_of(**node));
            let first = self.first_nodes.iter().find(|other| self.roles[other.index()] == id);
            role.setup.is_some() && (role.run.is_none() || first == Some(node))
        };
        self.first_nodes.iter().filter(is_set_up).copied().collect()
    }

    fn awaited_nodes(&self) -> Vec<NodeId> {
        (0..)
            .map(NodeId)
            .zip(&self.nodes)
            .filter(|(_, server)| server.is_awaited)
            .map(|(node, _)| node)
            .collect()
    }

    /// Returns how the server of a node has ended, although its shell still runs. One that exits with status 0 may have left a daemon.
    pub(super) fn find_end_of_server(&self, node: NodeId) -> Option<ProcessEnd> {
        let shell = self.machines.processes.get(&node).filter(|_| self.role_of(node).run.is_some())?;
        let status = shell
            .tracer
            .first_child_status()
            .filter(|status| !status.success() || shell.tracer.pids().len() == 1)?;
        Some(to_process_end(Some(status)))
    }

    /// Follows a server after a step. `lines` are the output of its tasks.
    pub(super) fn observe_server(&mut self, lines: &[Vec<u8>], ctx: &NodeContext<'_>) {
        let (me, now, stage, role) = (ctx.me(), ctx.host_time(), self.stage, self.role_of(ctx.me()));
        let (server, process) = (&mut self.nodes[me.index()], &self.machines.processes[&me]);
        server.listeners = process.tracer.listeners();
        if server.is_awaited {
            server.log = process.process.stderr_log.tail();
        }
        if role.run.is_none() && !server.is_ready {
            (server.is_ready, server.is_awaited) = (true, false);
        } else if role.ready.is_none() && server.ready_at.is_none() && !server.listeners.is_empty() {
            server.ready_at = Some(now + LISTENING_TIME);
            self.agenda.add(now + LISTENING_TIME, Event::Listened(me));
        }
        for line in lines {
            if let Some((task, status)) = parse_task_end(line) {
                self.end_task(me, task, status, now);
                continue;
            }
            self.nodes[me.index()].task_output.add(&[line, &b"\n"[..]].concat());
            if stage == Stage::SettingUp {
                write_to_log(self.run.stderr_destination(ctx), &"setup", line);
            }
        }
        // The node has just started, or a sync has ended.
        self.wake_clients_on(me, now);
        self.advance_stage(now);
    }

    pub(super) fn note_listening(&mut self, node: NodeId, now: Time) {
        let server = &mut self.nodes[node.index()];
        // Otherwise the server has been restarted since.
        if server.ready_at == Some(now) {
            (server.is_ready, server.is_awaited) = (true, false);
            self.advance_stage(now);
        }
    }

    fn end_task(&mut self, node: NodeId, task: Task, status: i32, now: Time) {
        let (role, server) = (self.role_of(node), &mut self.nodes[node.index()]);
        server.running_task_count = server.running_task_count.saturating_sub(1);
        let output = std::mem::take(&mut server.task_output).last_lines();
        match (task, status) {
            (Task::Ready, _) if server.is_ready => {}
            (Task::Ready, 0) => (server.is_ready, server.is_awaited) = (true, false),
            (Task::Ready, _) => {
                if let Some(advice) =
                    advise_on_shell_status(role.ready.as_deref().unwrap_or_default(), status)
                {
                    let text = format!("--ready exited with status {status} on {node}{advice}");
                    let logs = vec![("--ready printed".to_owned(), output)];
                    return self.report_with_logs(node, now, ViolationKind::NotReady, text, logs);
                }
                server.failed_probe = Some((status, output));
                let delay = (1..server.probe_count).fold(FIRST_PROBE_DELAY, |delay, _| {
                    Span::from_nanos(delay.as_nanos() * 3 / 2).min(MAX_PROBE_DELAY)
                });
                self.agenda.add(now + delay, Event::Probe(node, server.probe_count));
            }
            (Task::Setup, 0) | (Task::Sync, _) => server.is_awaited = false,
            (Task::Setup, _) => {
                let mut advice = advise_on_end(
                    role.setup.as_deref().unwrap_or_default(),
                    ProcessEnd::Exited(status),
                    &output,
                );
                if advice.is_empty() && role.ready.is_none() && role.run.is_some() {
                    advice = "; if the server was not ready for it yet, add --ready".to_owned();
                }
                let text = format!("--setup exited with status {status} on {node}{advice}");
                let logs = vec![
                    (format!("The log of {node} ends with"), server.log.to_texts()),
                    ("--setup printed".to_owned(), output),
                ];
                self.report_with_logs(node, now, ViolationKind::SetupFailed, text, logs);
            }
        }
    }

    /// Begins the next stage if the present one waits for no node.
    pub(super) fn advance_stage(&mut self, now: Time) {
        let is_starting = |node: &NodeId| !self.nodes[node.index()].is_ready;
        match self.stage {
            Stage::Running | Stage::Failed => {}
            Stage::Starting if self.first_nodes.iter().any(is_starting) => {}
            _ if self.nodes.iter().any(|server| server.is_awaited) => {}
            Stage::Starting if self.first_nodes.is_empty() => self.stage = Stage::Running,
            Stage::Starting if !self.list_nodes_to_set_up().is_empty() => {
                self.begin_stage(Stage::SettingUp, Task::Setup, self.list_nodes_to_set_up(), now);
            }
            Stage::Starting | Stage::SettingUp => {
                self.begin_stage(Stage::Syncing, Task::Sync, self.first_nodes.clone(), now)
            }
            Stage::Syncing => {
                self.stage = Stage::Running;
                // The simulation of the start can be stopped only after an event.
                self.agenda.add(now, Event::Deadline(Stage::Syncing));
            }
            Stage::Recovering => {
                (self.stage, self.requests_wait_until) = (Stage::Running, now);
                // A server that got ready at the last moment may still have to find its leader.
                if self.repeats_until > Time::ZERO {
                    self.repeats_until = self.repeats_until.max(now + self.timeout);
                }
            }
        }
    }

    pub(super) fn miss_deadline(&mut self, stage: Stage, now: Time) {
        let nodes = self.awaited_nodes();
        let Some(&node) = nodes.first().filter(|_| self.stage == stage) else { return };
        let (server, limit) = (&self.nodes[node.index()], format_span(MAX_WAIT));
        let mut logs = vec![(format!("The log of {node} ends with"), server.log.to_texts())];
        let also = match &nodes[1..] {
            [] => String::new(),
            others => format!(" (nor did {})", abbreviate_nodes(others)),
        };
        match stage {
            Stage::Starting => {
                let output = server
                    .failed_probe
                    .clone()
                    .map_or_else(|| server.task_output.last_lines(), |(_, output)| output);
                logs.push(("--ready last printed".to_owned(), output));
                let text = format!(
                    "{node} did not get ready within {limit}{also}: {}",
                    server.describe_unready(self.role_of(node))
                );
                self.report_with_logs(node, now, ViolationKind::NotReady, text, logs);
            }
            Stage::SettingUp | Stage::Syncing => {
                let name = if stage == Stage::SettingUp { "--setup" } else { "sync" };
                logs.push((format!("{name} printed"), server.task_output.last_lines()));
                let text = format!("{name} did not end within {limit} on {node}");
                self.report_with_logs(node, now, ViolationKind::SetupFailed, text, logs);
            }
            // The final requests decide whether this is a failure.
            Stage::Recovering => {
                let text = format!(
                    "after its restart, {node} did not get ready within --settle and another {limit}{also}: {}",
                    server.describe_unready(self.role_of(node))
                );
                self.outcomes.warnings.push(text);
                self.outcomes.logs_of_failure.append(&mut logs);
                self.stage = Stage::Running;
            }
            Stage::Running | Stage::Failed => {}
        }
    }

    /// Reports a server that has ended, or has broken a limit.
    pub(super) fn report_server_failure(&mut self, node: NodeId, now: Time, failure: ProcessFailure) {
        let end = self.find_end_of_server(node).filter(|_| failure == ProcessFailure::Ended);
        let shell = &mut self.machines.processes[&node];
        let words = end.map_or_else(|| shell.describe_failure(failure), describe_end);
        shell.process.stderr_log.flush();
        let log = shell.process.stderr_log.last_lines();
        let (server, start_count) = (&self.nodes[node.index()], self.run.startups[node.index()].start_count);
        let command = self.role_of(node).run.as_deref().unwrap_or_default();
        let mut advice = end.map(|end| advise_on_end(command, end, &log)).unwrap_or_default();
        if advice.is_empty() && end == Some(ProcessEnd::Exited(0)) {
            advice = "; --server must keep running. If there is no server, as with SQLite, leave it out"
                .to_owned();
        } else if advice.is_empty() && log.is_empty() {
            advice = ", and its log is empty; let it log to stdout or stderr".to_owned();
        }
        let (kind, text) = if self.run.boot_time.is_none() {
            (ViolationKind::NotReady, format!("the server of {node} {words} before the test began{advice}"))
        } else {
            let restart = if start_count > 1 && !server.is_ready { " after its restart" } else { "" };
            (
                ViolationKind::ServerEnded,
                format!("at {}, the server of {node} {words}{restart}{advice}", format_time(now)),
            )
        };
        self.report_with_logs(node, now, kind, text, vec![(format!("The log of {node} ends with"), log)]);
    }
}

/// Returns words such as "listens on 0.0.0.0:80".
pub(super) fn describe_listeners(listeners: &[SocketAddrV4]) -> String {
    const MAX_NAMED: usize = 4;
    let names: Vec<String> = listeners.iter().take(MAX_NAMED).map(SocketAddrV4::to_string).collect();
    if names.is_empty() {
        "listens on no port".to_owned()
    } else {
        format!("listens on {}", names.join(", "))
    }
}

/// Returns advice for a program that has ended with this log, after a semicolon, or "".
fn advise_on_end(command: &str, end: ProcessEnd, log: &[String]) -> String {
    let names_root =
        |line: &String| line.split(|c: char| !c.is_alphanumeric() && c != '/').any(|word| word == "root");
    let ProcessEnd::Exited(status) = end else { return String::new() };
    match advise_on_shell_status(command, status) {
        Some(advice) => advice,
        None if rustix::process::geteuid().is_root() && log.iter().rev().take(8).any(names_root) => {
            "; if it refuses to run as root, run rumormill as another user, or drop root in the script: chown nobody \
             \"$RUMORMILL_DATA\"; exec setpriv --reuid=nobody --regid=nogroup --clear-groups PROGRAM"
                .to_owned()
        }
        None => String::new(),
    }
}
