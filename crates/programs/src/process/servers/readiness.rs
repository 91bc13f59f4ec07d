//! The start of servers: the wait until each role is ready and set up, and the same wait before the final
//! reads.

use std::collections::VecDeque;
use std::net::SocketAddr;

use rumormill_engine::sim::Setup;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_node::id::{NodeId, NodeSet, abbreviate_nodes};
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::ProcessEnd;
use rumormill_search::judging::warnings::WarningKind;

use super::scripts::advise_on_shell_status;
use super::site::{Server, Site};
use super::tasks::{TaskEnd, is_mark};
use super::{Event, write_to_log};
use crate::deployment::RoleId;
use crate::process::external_node::{ExternalNode, NodeContext, Timer};
use crate::process::line::shorten_line;
use crate::process::system::Task;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::nodes::Warnings;
use crate::process::virtual_time::patience::stretch_pause;
use crate::report::failures::describe_end;

/// Virtual time before the first run of `--ready`.
/// It grows by half after each failure, because a run may take much real time.
const FIRST_PROBE_DELAY: Span = Span::from_millis(100);

/// Virtual time after which `--ready` runs again although it has not ended, unless its delay has grown beyond
/// that.
const PROBE_TIMEOUT: Span = Span::from_secs(5);

/// Maximum virtual time between two runs of `--ready`.
const MAX_PROBE_DELAY: Span = Span::from_secs(60);

/// Virtual time for which a server must have listened to count as ready without `--ready`.
/// Many listen before they create or load their data.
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

/// The boot of the roles, and the wait for servers that were restarted or upgraded.
pub(super) struct Readiness {
    pub(super) stage: Stage,
    /// The stage of each role, by index.
    pub(super) role_stages: Vec<RoleStage>,
    /// The nodes that run before time 0.
    pub(super) first_nodes: Vec<NodeId>,
    /// The nodes whose upgrade has not begun, the next first.
    pub(super) upgrades: VecDeque<NodeId>,
    /// When the wait for restarted servers began.
    recovering_since: Time,
    /// The time that a final request has at least.
    final_timeout: Span,
    overdue_server: Option<OverdueServer>,
}

/// A server that was not ready again in time.
struct OverdueServer {
    text: String,
    /// The end of its log with a heading, until a report has quoted it.
    log: Option<(String, Vec<String>)>,
}

impl Readiness {
    pub(super) fn new(site: &Site, setup: &Setup<ExternalNode>) -> Readiness {
        let joins = setup.faults.iter().filter(|fault| matches!(fault.fault, FaultKind::Join(_)));
        let late_nodes = NodeSet::from_nodes(joins.filter_map(Fault::hosts).flat_map(NodeSet::iter));
        Readiness {
            stage: if site.run.first_violation().is_some() { Stage::Failed } else { Stage::Starting },
            role_stages: vec![RoleStage::Waiting; site.deployment.roles.len()],
            first_nodes: setup.members.iter().filter(|node| !late_nodes.contains(*node)).collect(),
            upgrades: VecDeque::new(),
            recovering_since: Time::ZERO,
            final_timeout: setup.timeout,
            overdue_server: None,
        }
    }

    pub(super) fn note_start(&mut self, site: &mut Site, node: NodeId, now: Time) {
        let Server { is_awaited, has_client_packets, is_upgraded, last_end, has_done_a_round, .. } =
            site.nodes[node.index()];
        if site.nodes[node.index()].is_stopping {
            site.timeline.healed_at = now;
        }

        let is_awaited = is_awaited || self.stage == Stage::Starting;
        let has_failed = last_end.is_some_and(|end| end != ProcessEnd::Exited(0));
        let distrusted_until = if has_failed { now + PROBATION_TIME } else { Time::ZERO };
        site.nodes[node.index()] = Server {
            is_awaited,
            has_client_packets,
            is_upgraded,
            last_end,
            has_done_a_round,
            distrusted_until,
            max_listener_count: site.nodes[node.index()].max_listener_count,
            ..Server::default()
        };

        // An upgrade waits for a node that a fault has restarted, too.
        if is_awaited || (is_upgraded && !self.upgrades.is_empty()) {
            site.nodes[node.index()].is_awaited = true;
            site.agenda.add(now + FIRST_PROBE_DELAY, Event::Probe(node, 0));
        }
    }

    pub(super) fn note_ready(&mut self, site: &mut Site, node: NodeId, now: Time) {
        let server = &mut site.nodes[node.index()];
        server.is_ready = true;
        server.is_awaited = false;
        server.last_end = None;

        // The first `ready` after a restart runs only when `settle` has ended, so its success says nothing
        // about the time.
        let has_blocked = now > self.recovering_since + PROBE_TIMEOUT;
        let is_late = server.failed_probe.is_some() || server.ready_at == Some(now) || has_blocked;
        if self.stage == Stage::Recovering && is_late {
            site.timeline.late_ready_at = now;
            site.timeline.recovered_at = now;
        }

        self.continue_upgrade(site, now);
    }

    /// Returns the nodes whose servers were restarted, and are not ready yet.
    pub(super) fn list_unready(&self, site: &Site) -> Vec<NodeId> {
        let is_unready = |node: &NodeId| {
            let server = &site.nodes[node.index()];
            !server.is_ready && !server.has_done_a_round && !site.is_gone(*node)
        };
        self.first_nodes.iter().copied().filter(is_unready).collect()
    }

    /// Holds back the final requests until all actions have ended, the servers that were restarted are ready,
    /// and the system has then had its time to settle.
    pub(super) fn await_end_of_faults(&mut self, site: &mut Site, now: Time) {
        if now >= site.timeline.recovery_deadline() {
            return;
        }

        let nodes = self.list_unready(site);
        if nodes.is_empty() && !has_running_action(site) {
            return self.release_requests(site, now);
        }

        for node in nodes {
            let server = &mut site.nodes[node.index()];
            server.is_awaited = true;
            site.agenda.add(now, Event::Probe(node, server.probe_count));
        }

        self.stage = Stage::Recovering;
        self.recovering_since = now;
        hold_requests_until(site, site.timeline.recovery_deadline());
    }

    /// Lets the final requests begin once the system has settled.
    fn release_requests(&mut self, site: &mut Site, now: Time) {
        let is_delayed = site.timeline.settled_at() > site.timeline.storm_end + site.timeline.settle;
        site.timeline.requests_wait_until =
            if is_delayed { now.max(site.timeline.settled_at()) } else { now };

        // A server that got ready at the last moment may still have to find its leader.
        if site.timeline.repeats_until > Time::ZERO {
            site.timeline.repeats_until = site
                .timeline
                .repeats_until
                .max(site.timeline.recovery_deadline())
                .max(site.timeline.requests_wait_until + self.final_timeout);
        }
    }

    /// Returns the nodes that run before time 0, and have not exited.
    fn list_booting(&self, site: &Site) -> Vec<NodeId> {
        self.first_nodes.iter().copied().filter(|node| !site.nodes[node.index()].has_left).collect()
    }

    /// Begins the next step of a role's boot if the present one is over. Returns whether it was.
    fn advance_role(&mut self, site: &mut Site, id: RoleId, now: Time) -> bool {
        let role = site.deployment.role(id);
        let mut nodes = self.list_booting(site);
        nodes.retain(|node| site.roles[node.index()] == id);
        let is_done =
            |name: &String| self.role_stages[site.deployment.find_role(Some(name)).0] == RoleStage::Done;
        let is_idle = nodes
            .iter()
            .map(|node| &site.nodes[node.index()])
            .all(|server| server.is_ready && !server.is_awaited);

        let next = match self.role_stages[id.0] {
            RoleStage::Waiting if role.after.iter().all(is_done) => {
                // The simulator starts the nodes that wait for nothing.
                for node in nodes.into_iter().filter(|_| !role.after.is_empty()) {
                    site.agenda.add(now, Event::Start(node, 0));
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
                await_task(site, Task::Setup, nodes, now);
                RoleStage::SettingUp
            }
            RoleStage::SettingUp if is_idle => RoleStage::Done,
            RoleStage::Waiting | RoleStage::Starting | RoleStage::SettingUp | RoleStage::Done => {
                return false;
            }
        };

        self.role_stages[id.0] = next;
        if next != RoleStage::Done {
            site.agenda.add(now + site.timeline.patience.limit, Event::RoleDeadline(id, next));
        }
        true
    }

    /// Says what the boot waits for, and what that node has last logged.
    pub(super) fn describe_boot(&self, site: &Site) -> Option<String> {
        let node = *awaited_nodes(site).first()?;
        let phase = match (self.stage, self.role_stages[site.roles[node.index()].0]) {
            (Stage::Syncing, _) => "is syncing its disk",
            (_, RoleStage::SettingUp) => "is being set up",
            (_, _) => "is not ready yet",
        };

        let last_line = site.nodes[node.index()]
            .log
            .to_texts()
            .pop()
            .map(|line| format!("; it last logged: {}", shorten_line(line.as_bytes())));
        Some(format!("{node} {phase}{}", last_line.unwrap_or_default()))
    }

    /// Follows the ports and the log of a server after a step. Returns whether it has opened a port.
    pub(super) fn observe_ports(&mut self, site: &mut Site, ctx: &NodeContext<'_>) -> bool {
        let me = ctx.me();
        let now = ctx.host_time();
        let role = site.role_of(ctx.me());
        let server = &mut site.nodes[me.index()];
        let process = &site.machines.processes[&me];
        let listeners = process.tracer.listeners();
        let has_new_port = listeners.len() > server.listeners.len();
        server.max_listener_count = server.max_listener_count.max(listeners.len());
        server.listeners = listeners;
        if server.is_awaited {
            server.log = process.process.stderr_log.tail();
        }

        if role.run.is_none() && !server.is_ready {
            self.note_ready(site, me, now);
        } else if role.ready.is_none()
            && server.ready_at.is_none()
            && !server.listeners.is_empty()
            && !server.is_stopping
        {
            server.ready_at = Some(now + LISTENING_TIME);
            site.agenda.add(now + LISTENING_TIME, Event::Listened(me));
        }
        has_new_port
    }

    /// Adds a line of the output of a node's tasks. Returns the task that it ends.
    pub(super) fn read_task_line(
        &mut self,
        site: &mut Site,
        line: &[u8],
        ctx: &NodeContext<'_>,
    ) -> Option<TaskEnd> {
        let me = ctx.me();
        let is_action = |code| matches!(Task::from_code(code), Task::Action(_));
        let server = &mut site.nodes[me.index()];
        let Some(end) = server.task_output.add(line, is_action) else {
            if self.role_stages[site.roles[me.index()].0] == RoleStage::SettingUp && !is_mark(line) {
                write_to_log(site.remark_destination(ctx), &"setup", line);
            }
            return None;
        };

        server.running_task_count = server.running_task_count.saturating_sub(1);
        if is_action(end.code) {
            server.running_action_count = server.running_action_count.saturating_sub(1);
            site.timeline.healed_at = ctx.host_time();
        }
        Some(end)
    }

    pub(super) fn note_listening(&mut self, site: &mut Site, node: NodeId, now: Time) {
        // Otherwise the server has been restarted since.
        if site.nodes[node.index()].ready_at == Some(now) {
            self.note_ready(site, node, now);
            self.advance_stage(site, now);
        }
    }

    /// Handles the end of `ready`, of `setup` or of the sync after the boot.
    pub(super) fn end_task(&mut self, site: &mut Site, end: &TaskEnd, ctx: &NodeContext<'_>) {
        let node = ctx.me();
        let now = ctx.host_time();
        let status = end.status;
        let output = end.last_lines();
        let deployment = site.deployment;
        let id = site.roles[node.index()];
        let role = site.role_of(node);
        let server = &mut site.nodes[node.index()];

        match (Task::from_code(end.code), status) {
            (Task::Check | Task::Action(_) | Task::Stop, _) => {}
            (Task::Ready, _) if server.is_ready || server.is_stopping => {}
            (Task::Ready, 0) if now < server.distrusted_until => {
                site.agenda.add(server.distrusted_until, Event::Probe(node, server.probe_count));
            }
            (Task::Ready, 0) => self.note_ready(site, node, now),
            (Task::Ready, _) => {
                let key = deployment.name_key(id, "ready");
                if let Some(advice) =
                    advise_on_shell_status(role.ready.as_deref().unwrap_or_default(), status)
                {
                    let text = format!("{key} exited with status {status} on {node}{advice}");
                    let logs = vec![(format!("{key} printed"), output)];
                    return site.report_with_logs(node, now, ViolationKind::NotReady, text, logs);
                }

                server.failed_probe = Some((status, output));
                site.agenda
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
                site.report_with_logs(node, now, ViolationKind::SetupFailed, text, logs);
            }
        }
    }

    /// Begins the next stage if the present one waits for no node.
    pub(super) fn advance_stage(&mut self, site: &mut Site, now: Time) {
        match self.stage {
            Stage::Running | Stage::Failed => {}
            Stage::Starting => {
                while site.deployment.role_ids().any(|role| self.advance_role(site, role, now)) {}
                if self.role_stages.iter().all(|stage| *stage == RoleStage::Done) {
                    self.stage = Stage::Syncing;
                    site.agenda.add(now + site.timeline.patience.limit, Event::Deadline(Stage::Syncing));
                    await_task(site, Task::Sync, self.list_booting(site), now);
                    self.advance_stage(site, now);
                }
            }
            _ if site.nodes.iter().any(|server| server.is_awaited) => {}
            Stage::Recovering if !self.upgrades.is_empty() || has_running_action(site) => {}
            Stage::Syncing => {
                self.stage = Stage::Running;
                // The simulation of the start can be stopped only after an event.
                site.agenda.add(now, Event::Deadline(Stage::Syncing));
            }
            Stage::Recovering => {
                self.stage = Stage::Running;
                self.release_requests(site, now);
            }
        }
    }

    pub(super) fn miss_role_deadline(&mut self, site: &mut Site, role: RoleId, stage: RoleStage, now: Time) {
        let mut nodes = self.list_booting(site);
        nodes.retain(|node| {
            let server = &site.nodes[node.index()];
            site.roles[node.index()] == role && (server.is_awaited || !server.is_ready)
        });

        let Some(&node) = nodes.first().filter(|_| self.role_stages[role.0] == stage) else { return };
        if stage == RoleStage::SettingUp {
            return report_unfinished_task(site, &site.deployment.name_key(role, "setup"), node, now);
        }

        let (text, logs) = describe_unready(site, &nodes, &site.timeline.patience.name_limit());
        site.report_with_logs(node, now, ViolationKind::NotReady, text, logs);
    }

    pub(super) fn miss_deadline(&mut self, site: &mut Site, stage: Stage, now: Time) {
        if self.stage != stage {
            return;
        }

        let nodes = awaited_nodes(site);
        if stage == Stage::Recovering {
            // The deadline moves with the end of each stop and each action.
            if self.list_unready(site).iter().any(|node| site.nodes[node.index()].shutdown.is_some()) {
                return hold_requests_until(site, now + site.timeline.patience.limit);
            }
            if now < site.timeline.recovery_deadline() {
                return hold_requests_until(site, site.timeline.recovery_deadline());
            }

            self.stage = Stage::Running;
        }

        let Some(&node) = nodes.first() else { return };
        if stage == Stage::Syncing {
            return report_unfinished_task(site, "sync", node, now);
        }

        // Faults that last forever may excuse this, so the check of recovery decides whether it is a failure.
        let limit = format!("`settle` and another {}", site.timeline.patience.name_limit());
        let (text, logs) = describe_unready(site, &nodes, &limit);
        self.overdue_server =
            Some(OverdueServer { text: format!("after its restart, {text}"), log: logs.into_iter().next() });
    }

    /// Returns the warnings about servers that are not ready, and quotes the log of one.
    pub(super) fn list_warnings(&mut self, site: &mut Site) -> Warnings {
        let mut warnings = Warnings::new();
        if let Some(overdue) = &mut self.overdue_server {
            warnings.push((overdue.text.clone(), WarningKind::of(&"unready server")));
            if let Some((heading, lines)) = overdue.log.take() {
                site.run.incidents.add_quote(heading, lines);
            }
        }

        if let Some(node) = self.upgrades.front() {
            warnings
                .push((format!("the upgrade never reached {node}"), WarningKind::of(&"unfinished upgrade")));
        }
        warnings
    }

    /// Begins the upgrade of the next node, if one waits for it and the one before is ready.
    pub(super) fn continue_upgrade(&mut self, site: &mut Site, now: Time) {
        if site.nodes.iter().any(|server| server.is_upgraded && !server.is_ready) {
            return;
        }

        self.upgrades = self.upgrades.iter().copied().filter(|node| !site.is_gone(*node)).collect();
        let Some(node) = self.upgrades.pop_front() else { return };

        // A node that is down gets no signal, and starts with the new command when its fault ends.
        site.nodes[node.index()].is_upgraded = true;
        site.nodes[node.index()].is_awaited = true;
        site.note_stopping(node);
        site.agenda.add(now, Event::Task(node, Task::Stop));
    }
}

/// Returns the timer with which a node begins a task.
pub(super) fn begin_task(site: &mut Site, node: NodeId, task: Task) -> Timer {
    let server = &mut site.nodes[node.index()];
    server.running_task_count += u32::from(task != Task::Stop);
    server.running_action_count += u32::from(matches!(task, Task::Action(_)));
    Timer::Task(task)
}

pub(super) fn begin_probe(site: &mut Site, node: NodeId, count: u32, now: Time) -> Option<Timer> {
    let role = site.role_of(node);
    let server = &mut site.nodes[node.index()];
    if role.ready.is_none()
        || server.is_ready
        || !server.is_awaited
        || server.is_stopping
        || server.probe_count != count
    {
        return None;
    }

    server.probe_count += 1;
    site.agenda.add(now + to_probe_delay(count + 1).max(PROBE_TIMEOUT), Event::Probe(node, count + 1));
    Some(begin_task(site, node, Task::Ready))
}

fn has_running_action(site: &Site) -> bool {
    let is_busy = |node: NodeId| site.nodes[node.index()].running_action_count > 0 && !site.is_gone(node);
    site.run.members.iter().any(is_busy)
}

fn hold_requests_until(site: &mut Site, deadline: Time) {
    site.timeline.requests_wait_until = deadline;
    site.agenda.add(deadline, Event::Deadline(Stage::Recovering));
}

/// Lets the `ready` of a server run again after a crash.
pub(super) fn await_unless_ready(site: &mut Site, node: NodeId, now: Time) {
    let server = &mut site.nodes[node.index()];
    if !server.is_ready && !server.is_awaited {
        server.is_awaited = true;
        site.agenda.add(now, Event::Probe(node, server.probe_count));
    }
}

/// Lets a server that is ready show that again. Without a `ready`, it must still listen on a port.
pub(super) fn require_ready_again(site: &mut Site, node: NodeId, now: Time) {
    let role = site.role_of(node);
    let server = &mut site.nodes[node.index()];
    if role.run.is_none() || (role.ready.is_none() && !server.listeners.is_empty()) {
        return;
    }

    server.is_ready = false;
    server.is_awaited = true;
    server.ready_at = None;
    server.failed_probe = None;
    if let Some(shell) = site.machines.processes.get(&node) {
        server.log = shell.process.stderr_log.tail();
    }

    site.agenda.add(now, Event::Probe(node, server.probe_count));
}

/// Lets these nodes run a task, and waits for them.
fn await_task(site: &mut Site, task: Task, nodes: Vec<NodeId>, now: Time) {
    for node in nodes {
        site.nodes[node.index()].is_awaited = true;
        site.agenda.add(now, Event::Task(node, task));
    }
}

fn awaited_nodes(site: &Site) -> Vec<NodeId> {
    (0..).map(NodeId).zip(&site.nodes).filter(|(_, server)| server.is_awaited).map(|(node, _)| node).collect()
}

/// Describes the first of these nodes, which has not got ready within `limit`.
/// Returns the text, and the logs that explain it.
pub(super) fn describe_unready(
    site: &Site,
    nodes: &[NodeId],
    limit: &str,
) -> (String, Vec<(String, Vec<String>)>) {
    let node = nodes[0];
    let server = &site.nodes[nodes[0].index()];
    let key = site.deployment.name_key(site.roles[node.index()], "ready");
    let also =
        if nodes.len() > 1 { format!(" (nor did {})", abbreviate_nodes(&nodes[1..])) } else { String::new() };
    let cause = match (server.last_end, &site.role_of(node).ready, &server.failed_probe) {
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

fn report_unfinished_task(site: &mut Site, name: &str, node: NodeId, now: Time) {
    let server = &site.nodes[node.index()];
    let logs = vec![
        (format!("The log of {node} ends with"), server.log.to_texts()),
        (format!("{name} printed"), server.task_output.last_lines()),
    ];
    let text = format!("{name} did not end within {} on {node}", site.timeline.patience.name_limit());
    site.report_with_logs(node, now, ViolationKind::SetupFailed, text, logs);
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

/// Returns whether a line names root other than in a path, or as Python's logger in `ERROR:root:`.
fn has_user_root(line: &str) -> bool {
    let mut words = line.split(|c: char| !c.is_alphanumeric() && c != '/' && c != ':');
    words.any(|word| word.trim_end_matches(':') == "root")
}

/// Returns advice for a program that has ended with this log, after a semicolon, or "".
pub(super) fn advise_on_end(command: &str, end: ProcessEnd, log: &[String]) -> String {
    let ProcessEnd::Exited(status) = end else { return String::new() };
    match advise_on_shell_status(command, status) {
        Some(advice) => advice,
        None if rustix::process::geteuid().is_root() && log.iter().rev().take(8).any(|line| has_user_root(line)) => {
            "; if it refuses to run as root, run rumormill as another user, or drop root in the script: chown nobody \
             \"$RUMORMILL_DATA\"; exec setpriv --reuid=nobody --regid=nogroup --clear-groups PROGRAM"
                .to_owned()
        }
        None => String::new(),
    }
}
