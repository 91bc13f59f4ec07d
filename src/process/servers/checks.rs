//! Runs the command of one check on its hosts, and collects what it prints. It does not judge that.

use super::agenda::EventId;
use super::host_shell::{HostShell, SPARE_HOST, describe_start_error};
use super::scripts::{CheckInput, Scripts};
use super::tasks::{TaskEnd, TaskOutput};
use super::{Event, Servers};
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::text::printable;
use crate::base::time::Time;
use crate::deployment::Check;
use crate::process::external_node::NodeContext;
use crate::process::system::Task;
use crate::process::virtual_time::node_clock::ClockReading;
use crate::process::virtual_time::stepped_process::StepInput;

/// The command of a check that is running.
#[derive(Default)]
pub(super) struct Checks {
    /// Whether the scenario has only some of the requests of its load.
    pub(super) is_load_shrunk: bool,
    /// The name of the check that runs, and its script.
    present: Option<(&'static str, String)>,
    /// Its hosts, each with its result once it has one.
    results: IndexMap<NodeId, Option<TaskEnd>>,
    /// The nodes whose allowed exits have spoilt this attempt.
    interrupted_by: Vec<NodeId>,
    /// The shell on the host of checks, and its next wake-up.
    shell: Option<HostShell>,
    wake_up: Option<EventId>,
}

/// How far a command has got.
pub(super) enum CheckProgress {
    /// It still runs on this host.
    Runs(NodeId),
    /// The server of this node has exited meanwhile, and is not ready again.
    AwaitsServer(NodeId),
    /// All such servers are ready, so the command must run again.
    Spoilt,
    Ended(Vec<(NodeId, TaskEnd)>),
}

impl Servers {
    /// Begins the command of a check. `history` has one line for each operation.
    pub(super) fn begin_check(&mut self, name: &'static str, check: &Check, history: &str, now: Time) {
        // Without files, a command such as `cat` would list the history, which has each id once.
        let input = if check.demand.is_about_writes() { CheckInput::Empty } else { CheckInput::History };
        let script = Scripts::for_check(check.command().map_or(":", String::as_str), history, input);
        self.checks.present = Some((name, script));
        self.checks.results.clear();
        self.checks.interrupted_by.clear();

        let hosts = self.list_hosts_of(check);
        for &host in &hosts {
            self.checks.results.insert(host, None);
            self.agenda.add(
                now,
                if host == SPARE_HOST { Event::BeginCheck } else { Event::Task(host, Task::Check) },
            );
        }
        if hosts.is_empty() {
            self.fail_check(SPARE_HOST, "has no node to run on, because all have exited or are down");
        }
    }

    fn list_hosts_of(&self, check: &Check) -> Vec<NodeId> {
        let list_running = |role| {
            let mut nodes = self.deployment.nodes_of(role, &self.run.members);
            nodes.retain(|node| !self.is_gone(*node));
            nodes
        };
        match &check.on {
            Some(name) => list_running(self.deployment.find_role(Some(name))),
            None if self.has_clients_on_nodes() => {
                list_running(self.deployment.served_role()).into_iter().take(1).collect()
            }
            None => vec![SPARE_HOST],
        }
    }

    pub(super) fn poll_check(&mut self) -> CheckProgress {
        let checks = &mut self.checks;
        if let Some((host, _)) = checks.results.iter().find(|(_, result)| result.is_none()) {
            return CheckProgress::Runs(*host);
        }
        if let Some(node) = checks.interrupted_by.iter().find(|node| !self.nodes[node.index()].is_ready) {
            return CheckProgress::AwaitsServer(*node);
        }
        if !checks.interrupted_by.is_empty() {
            return CheckProgress::Spoilt;
        }
        checks.present = None;
        CheckProgress::Ended(checks.results.drain(..).filter_map(|(host, end)| Some((host, end?))).collect())
    }

    /// Gives up on a command that does not end, so that its output does not count for the next one.
    pub(super) fn abandon_check(&mut self) {
        self.checks.present = None;
        self.checks.shell = None;
        for (host, _) in self.checks.results.drain(..) {
            if let Some(server) = self.nodes.get_mut(host.index()) {
                server.task_output = TaskOutput::default();
            }
        }
    }

    pub(super) fn is_running_check(&self, node: NodeId) -> bool {
        self.checks.results.get(&node).is_some_and(Option::is_none)
    }

    /// Lets the present check run again after an allowed exit of a server, which also ends the tasks of its node.
    pub(super) fn interrupt_check(&mut self, node: NodeId) {
        if self.checks.present.is_none() {
            return;
        }

        self.checks.results.entry(node).and_modify(|result| *result = Some(TaskEnd::default()));
        self.checks.interrupted_by.push(node);
        let server = &mut self.nodes[node.index()];
        server.is_awaited = !server.has_left;
    }

    /// Returns the script with which a host runs the present check.
    pub(super) fn check_script(&self) -> String {
        self.checks.present.as_ref().map(|(_, script)| script.clone()).unwrap_or_default()
    }

    pub(super) fn end_check(&mut self, host: NodeId, end: TaskEnd, ctx: &NodeContext<'_>) {
        let Some((name, _)) = self.checks.present else { return };
        // The report has the check's sentence, so a diagram need not.
        let log = crate::process::stderr::Destination { queue: None, ..self.remark_destination(ctx) };
        super::write_to_log(
            log,
            &format_args!("check {}", printable(name)),
            end.last_lines().join("\n").as_bytes(),
        );
        self.checks.results.entry(host).and_modify(|result| *result = Some(end));
    }

    /// Ends a check that could not run. `words` follow "the check".
    fn fail_check(&mut self, host: NodeId, words: &str) {
        let end = TaskEnd { status: 1, stderr: vec![format!("the check {words}")], ..TaskEnd::default() };
        self.checks.results.insert(host, Some(end));
    }

    fn read_clocks_of_check(&self, now: Time) -> ClockReading {
        ClockReading::correct(now + self.run.boot_time.unwrap_or_default())
    }

    /// Begins the present check on the host of checks.
    pub(super) fn begin_check_on_host(&mut self, ctx: &NodeContext<'_>) {
        let (machines, clocks) = (&self.machines, self.read_clocks_of_check(ctx.host_time()));
        if let (None, Some(disks)) = (&self.checks.shell, &machines.disks) {
            match HostShell::start(
                machines.pool,
                machines.incarnation(SPARE_HOST, 0),
                disks,
                machines.host.clone(),
                clocks,
            ) {
                Ok(shell) => self.checks.shell = Some(shell),
                Err(error @ crate::process::StartError::NotStarted(_)) => {
                    return self.report_start_error(error, ctx);
                }
                Err(error) => return self.fail_check(SPARE_HOST, &describe_start_error(error)),
            }
        }
        let node = self
            .list_served()
            .first()
            .copied()
            .unwrap_or(self.deployment.first_node(self.deployment.served_role()));
        let script = format!("{}\n{}", self.scripts.export_variables(node), self.check_script());
        self.step_check_host(StepInput::Script(&script), ctx);
    }

    pub(super) fn step_check_host(&mut self, input: StepInput<'_>, ctx: &NodeContext<'_>) {
        let (now, clocks) = (ctx.host_time(), self.read_clocks_of_check(ctx.host_time()));
        let Some(shell) = &mut self.checks.shell else { return };
        let step = match shell.step(clocks, input) {
            Ok(step) => step,
            Err(words) => {
                self.checks.shell = None;
                return self.fail_check(SPARE_HOST, &words);
            }
        };
        for (receiver, packet) in step.packets {
            self.schedule_packet(SPARE_HOST, receiver, packet, now);
        }
        let wake_up = step.wake_up.map(|delay| self.agenda.add(now + delay, Event::WakeCheck));
        if let Some(earlier) = std::mem::replace(&mut self.checks.wake_up, wake_up) {
            self.agenda.withdraw(earlier);
        }
        if let Some(end) = step.ended_task {
            self.end_check(SPARE_HOST, end, ctx);
        }
    }
}
