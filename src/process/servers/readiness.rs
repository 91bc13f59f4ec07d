//! The start of servers: the wait until each role is ready and set up, and the same wait before the final reads.

use std::net::SocketAddr;

use rumormill_core::internal::{ProcessEnd, ProgramError};
use rumormill_linux::ChildExit;

use super::scripts::advise_on_shell_status;
use super::stops::Shutdown;
use super::tasks::{TaskEnd, TaskOutput, is_mark};
use super::{Event, Servers, write_to_log};
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::time::{Span, Time};
use crate::deployment::RoleId;
use crate::process::external_node::{NodeContext, Timer};
use crate::process::line::shorten_line;
use crate::process::stderr::Tail;
use crate::process::system::Task;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::patience::stretch_pause;
use crate::report::short::programs::describe_end;
use crate::sim::fault::Fault;

/// Virtual time before the first run of `--ready`. It grows by half after each failure, because a run may take much real time.
const FIRST_PROBE_DELAY: Span = Span::from_millis(100);

/// Virtual time after which `--ready` runs again although it has not ended, unless its delay has grown beyond that.
const PROBE_TIMEOUT: Span = Span::from_secs(5);

/// Maximum virtual time between two runs of `--ready`.
const MAX_PROBE_DELAY: Span = Span::from_secs(60);

/// Virtual time for which a server must have listened to count as ready without `--ready`. Many listen before they create or load their data.
const LISTENING_TIME: Span = Span::from_secs(1);

/// Virtual time for which a server must run after an error and a restart to count as ready.
const PROBATION_TIME: Span = Span::from_secs(2);

/// What a cluster of servers waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// The roles start, each at its own pace.
    Starting,
    Syncing,
    Running,
    /// The final reads wait for servers that were restarted.
    Recovering,
    /// The servers did not start, so the scenario is not run.
    Failed,
}

/// How far the boot of a role has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RoleStage {
    /// The roles of its `after` are not done.
    Waiting,
    Starting,
    SettingUp,
    Done,
}

/// What is known about the server of a node, since its last start.
#[derive(Default)]
pub(super) struct Server {
    pub(super) is_ready: bool,
    /// Whether the stage or an upgrade waits for this node.
    pub(super) is_awaited: bool,
    /// Whether the node starts with its role's `upgrade`.
    pub(super) is_upgraded: bool,
    /// Whether a stop or an upgrade waits for the server to exit.
    pub(super) is_stopping: bool,
    /// `Some` once the server has been asked to exit.
    pub(super) shutdown: Option<Shutdown>,
    /// The time before which `ready` does not count, because the server has ended with an error before.
    distrusted_until: Time,
    /// Whether the server was ready after the faults, and then exited with status 0 to be restarted, as periodic jobs do.
    pub(super) has_done_a_round: bool,
    /// Whether the server has exited, and stays down.
    pub(super) has_left: bool,
    /// How the server ended before its supervisor restarted it, until it is ready again.
    pub(super) last_end: Option<ProcessEnd>,
    /// Without `--ready`, the time from which it counts as ready.
    pub(super) ready_at: Option<Time>,
    probe_count: u32,
    pub(super) running_task_count: u32,
    running_action_count: u32,
    /// The output of the task that runs.
    pub(super) task_output: TaskOutput,
    /// The exit status and the output of the last run of `--ready` that has failed.
    failed_probe: Option<(i32, Vec<String>)>,
    pub(super) listeners: Vec<SocketAddr>,
    /// The most listeners that the node has had at once, also before its last start.
    pub(super) max_listener_count: usize,
    /// The children that have failed since a port last opened. They count only if the server does not come back.
    pub(super) held_exits: Vec<(ChildExit, ProgramError)>,
    /// Whether a client has ever sent the node a packet.
    pub(super) has_client_packets: bool,
    /// The end of its log, while it is not ready.
    pub(super) log: Tail,
}

impl Servers {
    pub(super) fn note_start(&mut self, node: NodeId, now: Time) {
        let Server { is_awaited, has_client_packets, is_upgraded, last_end, has_done_a_round, .. } =
            self.nodes[node.index()];
        if self.nodes[node.index()].is_stopping {
            self.healed_at = now;
        }
        self.exits.note_start(node, self.run.to_scenario_time(now));
        let is_awaited = is_awaited || self.stage == Stage::Starting;
        let has_failed = last_end.is_some_and(|end| end != ProcessEnd::Exited(0));
        let distrusted_until = if has_failed { now + PROBATION_TIME } else { Time::ZERO };
        self.nodes[node.index()] = Server {
            is_awaited,
            has_client_packets,
            is_upgraded,
            last_end,
            has_done_a_round,
            distrusted_until,
            max_listener_count: self.nodes[node.index()].max_listener_count,
            ..Server::default()
        };
        // An upgrade waits for a node that a fault has restarted, too.
        if is_awaited || (is_upgraded && !self.upgrades.is_empty()) {
            self.nodes[node.index()].is_awaited = true;
            self.agenda.add(now + FIRST_PROBE_DELAY, Event::Probe(node, 0));
        }
    }

    pub(super) fn note_ready(&mut self, node: NodeId, now: Time) {
        let server = &mut self.nodes[node.index()];
        (server.is_ready, server.is_awaited, server.last_end) = (true, false, None);
        // The first `ready` after a restart runs only when `settle` has ended, so its success says nothing about the time.
        let has_blocked = now > self.recovering_since + PROBE_TIMEOUT;
        let is_late = server.failed_probe.is_some() || server.ready_at == Some(now) || has_blocked;
        if self.stage == Stage::Recovering && is_late {
            self.late_ready_at = now;
            self.recovered_at = now;
        }
        self.continue_upgrade(now);
    }

    /// Returns the timer with which a node begins a task.
    pub(super) fn begin_task(&mut self, node: NodeId, task: Task) -> Timer {
        let server = &mut self.nodes[node.index()];
        server.running_task_count += u32::from(task != Task::Stop);
        server.running_action_count += u32::from(matches!(task, Task::Action(_)));
        Timer::Task(task)
    }

    pub(super) fn begin_probe(&mut self, node: NodeId, count: u32, now: Time) -> Option<Timer> {
        let (role, server) = (self.role_of(node), &mut self.nodes[node.index()]);
        if role.ready.is_none()
            || server.is_ready
            || !server.is_awaited
            || server.is_stopping
            || server.probe_count != count
        {
            return None;
        }
        server.probe_count += 1;
        self.agenda.add(now + to_probe_delay(count + 1).max(PROBE_TIMEOUT), Event::Probe(node, count + 1));
        Some(self.begin_task(node, Task::Ready))
    }

    /// Returns whether a node's server has exited as its role allows, or is down forever.
    pub(super) fn is_gone(&self, node: NodeId) -> bool {
        let is_down = |fault: &Fault| fault.permanently_down().is_some_and(|nodes| nodes.contains(node));
        self.nodes[node.index()].has_left || self.faults.iter().any(is_down)
    }

    /// Returns the nodes whose servers were restarted, and are not ready yet.
    pub(super) fn list_unready(&self) -> Vec<NodeId> {
        let is_unready = |node: &NodeId| {
            let server = &self.nodes[node.index()];
            !server.is_ready && !server.has_done_a_round && !self.is_gone(*node)
        };
        self.first_nodes.iter().copied().filter(is_unready).collect()
    }

    /// Returns the end of `settle`. It begins when the last fault has really ended.
    pub(super) fn settled_at(&self) -> Time {
        self.storm_end.max(self.healed_at).max(self.late_ready_at) + self.settle
    }

    /// Returns the time by which the servers must have recovered from the faults.
    pub(super) fn recovery_deadline(&self) -> Time {
        self.storm_end.max(self.healed_at) + self.settle + self.patience.limit
    }

    /// Notes that something works at `now`, for which the run has waited since `start`.
    pub(super) fn note_recovery_since(&mut self, start: Time, now: Time) {
        if now > start + MAX_PROBE_DELAY {
            self.recovered_at = now;
        }
    }

    fn has_running_action(&self) -> bool {
        let is_busy = |node: NodeId| self.nodes[node.index()].running_action_count > 0 && !self.is_gone(node);
        self.run.members.iter().any(is_busy)
    }

    /// Holds back the final requests until all actions have ended, the servers that were restarted are ready, and the
    /// system has then had its time to settle.
    pub(super) fn await_end_of_faults(&mut self, now: Time) {
        if now >= self.recovery_deadline() {
            return;
        }
        let nodes = self.list_unready();
        if nodes.is_empty() && !self.has_running_action() {
            return self.release_requests(now);
        }

        for node in nodes {
            let server = &mut self.nodes[node.index()];
            server.is_awaited = true;
            self.agenda.add(now, Event::Probe(node, server.probe_count));
        }
        self.stage = Stage::Recovering;
        self.recovering_since = now;
        self.hold_requests_until(self.recovery_deadline());
    }

    fn hold_requests_until(&mut self, deadline: Time) {
        self.requests_wait_until = deadline;
        self.agenda.add(deadline, Event::Deadline(Stage::Recovering));
    }

    /// Lets the final requests begin once the system has settled.
    fn release_requests(&mut self, now: Time) {
        let is_delayed = self.settled_at() > self.storm_end + self.settle;
        self.requests_wait_until = if is_delayed { now.max(self.settled_at()) } else { now };
        // A server that got ready at the last moment may still have to find its leader.
        if self.repeats_until > Time::ZERO {
            self.repeats_until =
                self.repeats_until.max(self.recovery_deadline()).max(self.requests_wait_until + self.timeout);
        }
    }

    /// Lets the `ready` of a server run again after a crash.
    pub(super) fn await_unless_ready(&mut self, node: NodeId, now: Time) {
        let server = &mut self.nodes[node.index()];
        if !server.is_ready && !server.is_awaited {
            server.is_awaited = true;
            self.agenda.add(now, Event::Probe(node, server.probe_count));
        }
    }

    /// Lets a server that is ready show that again. Without a `ready`, it must still listen on a port.
    pub(super) fn require_ready_again(&mut self, node: NodeId, now: Time) {
        let role = self.role_of(node);
        let server = &mut self.nodes[node.index()];
        if role.run.is_none() || (role.ready.is_none() && !server.listeners.is_empty()) {
            return;
        }
        server.is_ready = false;
        server.is_awaited = true;
        server.ready_at = None;
        server.failed_probe = None;
        if let Some(shell) = self.machines.processes.get(&node) {
            server.log = shell.process.stderr_log.tail();
        }
        self.agenda.add(now, Event::Probe(node, server.probe_count));
    }

    /// Lets these nodes run a task, and waits for them.
    fn await_task(&mut self, task: Task, nodes: Vec<NodeId>, now: Time) {
        for node in nodes {
            self.nodes[node.index()].is_awaited = true;
            self.agenda.add(now, Event::Task(node, task));
        }
    }

    /// Returns the nodes that run before time 0, and have not exited.
    fn list_booting(&self) -> Vec<NodeId> {
        self.first_nodes.iter().copied().filter(|node| !self.nodes[node.index()].has_left).collect()
    }

    /// Begins the next step of a role's boot if the present one is over. Returns whether it was.
    fn advance_role(&mut self, id: RoleId, now: Time) -> bool {
        let (role, mut nodes) = (self.deployment.role(id), self.list_booting());
        nodes.retain(|node| self.roles[node.index()] == id);
        let is_done =
            |name: &String| self.role_stages[self.deployment.find_role(Some(name)).0] == RoleStage::Done;
        let is_idle = nodes
            .iter()
            .map(|node| &self.nodes[node.index()])
            .all(|server| server.is_ready && !server.is_awaited);
        let next = match self.role_stages[id.0] {
            RoleStage::Waiting if role.after.iter().all(is_done) => {
                // The simulator starts the nodes that wait for nothing.
                for node in nodes.into_iter().filter(|_| !role.after.is_empty()) {
                    self.agenda.add(now, Event::Start(node, 0));
                }
                RoleStage::Starting
            }
            RoleStage::Starting if is_idle => {
                // Nodes without a server share nothing, so each needs its own setup.
                let count = if role.setup.is_none() {
                    0
                } else if role.run.is_some() {
                    1
                } else {
                    nodes.len()
                };
                nodes.truncate(count);
                self.await_task(Task::Setup, nodes, now);
                RoleStage::SettingUp
            }
            RoleStage::SettingUp if is_idle => RoleStage::Done,
            RoleStage::Waiting | RoleStage::Starting | RoleStage::SettingUp | RoleStage::Done => {
                return false;
            }
        };
        self.role_stages[id.0] = next;
        if next != RoleStage::Done {
            self.agenda.add(now + self.patience.limit, Event::RoleDeadline(id, next));
        }
        true
    }

    /// Says what the boot waits for, and what that node has last logged.
    pub(super) fn describe_boot(&self) -> Option<String> {
        let node = *self.awaited_nodes().first()?;
        let phase = match (self.stage, self.role_stages[self.roles[node.index()].0]) {
            (Stage::Syncing, _) => "is syncing its disk",
            (_, RoleStage::SettingUp) => "is being set up",
            (_, _) => "is not ready yet",
        };
        let last_line = self.nodes[node.index()]
            .log
            .to_texts()
            .pop()
            .map(|line| format!("; it last logged: {}", shorten_line(line.as_bytes())));
        Some(format!("{node} {phase}{}", last_line.unwrap_or_default()))
    }

    fn awaited_nodes(&self) -> Vec<NodeId> {
        (0..)
            .map(NodeId)
            .zip(&self.nodes)
            .filter(|(_, server)| server.is_awaited)
            .map(|(node, _)| node)
            .collect()
    }

    /// Follows a server after a step. `lines` are the output of its tasks.
    pub(super) fn observe_server(&mut self, lines: &[Vec<u8>], ctx: &NodeContext<'_>) {
        let (me, now, role) = (ctx.me(), ctx.host_time(), self.role_of(ctx.me()));
        let (server, process) = (&mut self.nodes[me.index()], &self.machines.processes[&me]);
        let listeners = process.tracer.listeners();
        if listeners.len() > server.listeners.len() {
            server.held_exits.clear();
            server.max_listener_count = server.max_listener_count.max(listeners.len());
        }
        server.listeners = listeners;
        if server.is_awaited {
            server.log = process.process.stderr_log.tail();
        }
        if role.run.is_none() && !server.is_ready {
            self.note_ready(me, now);
        } else if role.ready.is_none()
            && server.ready_at.is_none()
            && !server.listeners.is_empty()
            && !server.is_stopping
        {
            server.ready_at = Some(now + LISTENING_TIME);
            self.agenda.add(now + LISTENING_TIME, Event::Listened(me));
        }
        for line in lines {
            let is_action = |code| matches!(Task::from_code(code), Task::Action(_));
            if let Some(end) = self.nodes[me.index()].task_output.add(line, is_action) {
                self.end_task(end, ctx);
            } else if self.role_stages[self.roles[me.index()].0] == RoleStage::SettingUp && !is_mark(line) {
                write_to_log(self.remark_destination(ctx), &"setup", line);
            }
        }
        // The node has just started, or a sync has ended.
        self.wake_clients_on(me, now);
        self.advance_stage(now);
    }

    pub(super) fn note_listening(&mut self, node: NodeId, now: Time) {
        // Otherwise the server has been restarted since.
        if self.nodes[node.index()].ready_at == Some(now) {
            self.note_ready(node, now);
            self.advance_stage(now);
        }
    }

    fn end_task(&mut self, end: TaskEnd, ctx: &NodeContext<'_>) {
        let (node, now, status, output) = (ctx.me(), ctx.host_time(), end.status, end.last_lines());
        let (deployment, id) = (self.deployment, self.roles[node.index()]);
        let (role, server) = (self.role_of(node), &mut self.nodes[node.index()]);
        server.running_task_count = server.running_task_count.saturating_sub(1);
        if matches!(Task::from_code(end.code), Task::Action(_)) {
            server.running_action_count = server.running_action_count.saturating_sub(1);
            self.healed_at = now;
        }
        match (Task::from_code(end.code), status) {
            (Task::Check, _) => self.end_check(node, end, ctx),
            (Task::Action(index), _) => self.end_action(index, &end, ctx),
            (Task::Stop, _) => {}
            (Task::Ready, _) if server.is_ready || server.is_stopping => {}
            (Task::Ready, 0) if now < server.distrusted_until => {
                self.agenda.add(server.distrusted_until, Event::Probe(node, server.probe_count));
            }
            (Task::Ready, 0) => self.note_ready(node, now),
            (Task::Ready, _) => {
                let key = deployment.name_key(id, "ready");
                if let Some(advice) =
                    advise_on_shell_status(role.ready.as_deref().unwrap_or_default(), status)
                {
                    let text = format!("{key} exited with status {status} on {node}{advice}");
                    let logs = vec![(format!("{key} printed"), output)];
                    return self.report_with_logs(node, now, ViolationKind::NotReady, text, logs);
                }
                server.failed_probe = Some((status, output));
                self.agenda
                    .add(now + to_probe_delay(server.probe_count), Event::Probe(node, server.probe_count));
            }
            (Task::Setup, 0) | (Task::Sync, _) => server.is_awaited = false,
            (Task::Setup, _) => {
                let mut advice = advise_on_end(
                    role.setup.as_deref().unwrap_or_default(),
                    ProcessEnd::Exited(status),
                    &output,
                );
                if advice.is_empty() && role.ready.is_none() && role.run.is_some() {
                    advice = format!(
                        "; if the server was not ready for it yet, add {}",
                        deployment.name_key(id, "ready")
                    );
                }
                let key = deployment.name_key(id, "setup");
                let text = format!("{key} exited with status {status} on {node}{advice}");
                let logs = vec![
                    (format!("The log of {node} ends with"), server.log.to_texts()),
                    (format!("{key} printed"), output),
                ];
                self.report_with_logs(node, now, ViolationKind::SetupFailed, text, logs);
            }
        }
    }

    /// Begins the next stage if the present one waits for no node.
    pub(super) fn advance_stage(&mut self, now: Time) {
        match self.stage {
            Stage::Running | Stage::Failed => {}
            Stage::Starting => {
                while self.deployment.role_ids().any(|role| self.advance_role(role, now)) {}
                if self.role_stages.iter().all(|stage| *stage == RoleStage::Done) {
                    self.stage = Stage::Syncing;
                    self.agenda.add(now + self.patience.limit, Event::Deadline(Stage::Syncing));
                    self.await_task(Task::Sync, self.list_booting(), now);
                    self.advance_stage(now);
                }
            }
            _ if self.nodes.iter().any(|server| server.is_awaited) => {}
            Stage::Recovering if !self.upgrades.is_empty() || self.has_running_action() => {}
            Stage::Syncing => {
                self.stage = Stage::Running;
                // The simulation of the start can be stopped only after an event.
                self.agenda.add(now, Event::Deadline(Stage::Syncing));
            }
            Stage::Recovering => {
                self.stage = Stage::Running;
                self.release_requests(now);
            }
        }
    }

    /// Describes the first of these nodes, which has not got ready within `limit`. Returns the text, and the logs that explain it.
    pub(super) fn describe_unready(
        &self,
        nodes: &[NodeId],
        limit: &str,
    ) -> (String, Vec<(String, Vec<String>)>) {
        let (node, server) = (nodes[0], &self.nodes[nodes[0].index()]);
        let key = self.deployment.name_key(self.roles[node.index()], "ready");
        let also = if nodes.len() > 1 {
            format!(" (nor did {})", abbreviate_nodes(&nodes[1..]))
        } else {
            String::new()
        };
        let cause = match (server.last_end, &self.role_of(node).ready, &server.failed_probe) {
            (Some(end), ..) => format!("its server {}, and was restarted", describe_end(end)),
            (None, None, _) => format!(
                "its server listens on no port. If that is as intended, say with {key} when it is ready, or write `true` there"
            ),
            (None, Some(_), None) => format!("{key} did not end. Give that command a timeout of its own"),
            (None, Some(_), Some((status, _))) => {
                format!(
                    "{key} exited with status {status}, and the server {}",
                    describe_listeners(&server.listeners)
                )
            }
        };
        let output =
            server.failed_probe.clone().map_or_else(|| server.task_output.last_lines(), |(_, output)| output);
        let logs = vec![
            (format!("The log of {node} ends with"), server.log.to_texts()),
            (format!("{key} last printed"), output),
        ];
        (format!("{node} did not get ready within {limit}{also}: {cause}"), logs)
    }

    fn report_unfinished_task(&mut self, name: &str, node: NodeId, now: Time) {
        let server = &self.nodes[node.index()];
        let logs = vec![
            (format!("The log of {node} ends with"), server.log.to_texts()),
            (format!("{name} printed"), server.task_output.last_lines()),
        ];
        let text = format!("{name} did not end within {} on {node}", self.patience.name_limit());
        self.report_with_logs(node, now, ViolationKind::SetupFailed, text, logs);
    }

    pub(super) fn miss_role_deadline(&mut self, role: RoleId, stage: RoleStage, now: Time) {
        let mut nodes = self.list_booting();
        nodes.retain(|node| {
            let server = &self.nodes[node.index()];
            self.roles[node.index()] == role && (server.is_awaited || !server.is_ready)
        });
        let Some(&node) = nodes.first().filter(|_| self.role_stages[role.0] == stage) else { return };
        if stage == RoleStage::SettingUp {
            return self.report_unfinished_task(&self.deployment.name_key(role, "setup"), node, now);
        }
        let (text, logs) = self.describe_unready(&nodes, &self.patience.name_limit());
        self.report_with_logs(node, now, ViolationKind::NotReady, text, logs);
    }

    pub(super) fn miss_deadline(&mut self, stage: Stage, now: Time) {
        if self.stage != stage {
            return;
        }
        let nodes = self.awaited_nodes();
        if stage == Stage::Recovering {
            // The deadline moves with the end of each stop and each action.
            if self.list_unready().iter().any(|node| self.nodes[node.index()].shutdown.is_some()) {
                return self.hold_requests_until(now + self.patience.limit);
            }
            if now < self.recovery_deadline() {
                return self.hold_requests_until(self.recovery_deadline());
            }
            self.stage = Stage::Running;
        }
        let Some(&node) = nodes.first() else { return };
        if stage == Stage::Syncing {
            return self.report_unfinished_task("sync", node, now);
        }

        // Faults that last forever may excuse this, so the check of recovery decides whether it is a failure.
        let limit = format!("`settle` and another {}", self.patience.name_limit());
        let (text, logs) = self.describe_unready(&nodes, &limit);
        self.outcomes.warnings.push(format!("after its restart, {text}"));
        self.outcomes.logs_of_failure.extend(logs.into_iter().take(1));
    }
}

/// Returns the time between this run of `--ready`, counted from 1, and the next one.
fn to_probe_delay(count: u32) -> Span {
    let mut delay = FIRST_PROBE_DELAY;
    let mut waited = Span::ZERO;
    for _ in 1..count {
        waited = waited + delay;
        let grown = Span::from_nanos(delay.as_nanos() * 3 / 2).min(PROBE_TIMEOUT);
        delay = stretch_pause(grown, waited).min(MAX_PROBE_DELAY);
    }
    delay
}

/// Returns words such as "listens on 0.0.0.0:80".
pub(super) fn describe_listeners(listeners: &[SocketAddr]) -> String {
    const MAX_NAMED: usize = 4;
    let names: Vec<String> = listeners.iter().take(MAX_NAMED).map(SocketAddr::to_string).collect();
    if names.is_empty() {
        "listens on no port".to_owned()
    } else {
        format!("listens on {}", names.join(", "))
    }
}

/// Returns advice for a program that has ended with this log, after a semicolon, or "".
pub(super) fn advise_on_end(command: &str, end: ProcessEnd, log: &[String]) -> String {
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
