//! Runs the command of one check on its hosts, and collects what it prints. It does not judge that.

use rumormill_engine::scenario::Scenario;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::Event;
use super::agenda::EventId;
use super::clients::Clients;
use super::host_shell::{HostShell, SPARE_HOST, describe_start_error};
use super::scripts::{CheckInput, Scripts};
use super::site::Site;
use super::tasks::{TaskEnd, TaskOutput};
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

impl Checks {
    pub(super) fn new(scenario: &Scenario) -> Checks {
        let load_arguments = scenario.system.as_ref().and_then(|system| system.load_arguments);
        let listed_count = scenario.operations.as_ref().map_or(0, Vec::len) as u64;
        let is_load_shrunk = load_arguments.is_some_and(|[_, count]| listed_count < count);
        Checks { is_load_shrunk, ..Checks::default() }
    }

    /// Begins the command of a check. `history` has one line for each operation.
    pub(super) fn begin_check(
        &mut self,
        site: &mut Site,
        name: &'static str,
        check: &Check,
        history: &str,
        now: Time,
    ) {
        // Without files, a command such as `cat` would list the history, which has each id once.
        let input = if check.demand.is_about_writes() { CheckInput::Empty } else { CheckInput::History };
        let script = Scripts::for_check(check.command().map_or(":", String::as_str), history, input);
        self.present = Some((name, script));
        self.results.clear();
        self.interrupted_by.clear();

        let hosts = list_hosts_of(site, check);
        for &host in &hosts {
            self.results.insert(host, None);
            site.agenda.add(
                now,
                if host == SPARE_HOST { Event::BeginCheck } else { Event::Task(host, Task::Check) },
            );
        }

        if hosts.is_empty() {
            self.fail_check(SPARE_HOST, "has no node to run on, because all have exited or are down");
        }
    }

    pub(super) fn poll_check(&mut self, site: &mut Site) -> CheckProgress {
        if let Some((host, _)) = self.results.iter().find(|(_, result)| result.is_none()) {
            return CheckProgress::Runs(*host);
        }
        if let Some(node) = self.interrupted_by.iter().find(|node| !site.nodes[node.index()].is_ready) {
            return CheckProgress::AwaitsServer(*node);
        }
        if !self.interrupted_by.is_empty() {
            return CheckProgress::Spoilt;
        }

        self.present = None;
        CheckProgress::Ended(self.results.drain(..).filter_map(|(host, end)| Some((host, end?))).collect())
    }

    /// Gives up on a command that does not end, so that its output does not count for the next one.
    pub(super) fn abandon_check(&mut self, site: &mut Site) {
        self.present = None;
        self.shell = None;
        for (host, _) in self.results.drain(..) {
            if let Some(server) = site.nodes.get_mut(host.index()) {
                server.task_output = TaskOutput::default();
            }
        }
    }

    pub(super) fn is_running_check(&self, node: NodeId) -> bool {
        self.results.get(&node).is_some_and(Option::is_none)
    }

    /// Lets the present check run again after an allowed exit of a server, which also ends the tasks of its
    /// node.
    pub(super) fn interrupt_check(&mut self, site: &mut Site, node: NodeId) {
        if self.present.is_none() {
            return;
        }

        self.results.entry(node).and_modify(|result| *result = Some(TaskEnd::default()));
        self.interrupted_by.push(node);
        let server = &mut site.nodes[node.index()];
        server.is_awaited = !server.has_left;
    }

    /// Returns the script with which a host runs the present check.
    pub(super) fn check_script(&self) -> String {
        self.present.as_ref().map_or_default(|(_, script)| script.clone())
    }

    pub(super) fn end_check(&mut self, site: &Site, host: NodeId, end: TaskEnd, ctx: &NodeContext<'_>) {
        let Some((name, _)) = self.present else { return };
        // The report has the check's sentence, so a diagram need not.
        let log = crate::process::stderr::Destination { queue: None, ..site.remark_destination(ctx) };
        super::write_to_log(
            log,
            &format_args!("check {}", printable(name)),
            end.last_lines().join("\n").as_bytes(),
        );
        self.results.entry(host).and_modify(|result| *result = Some(end));
    }

    /// Ends a check that could not run. `words` follow "the check".
    fn fail_check(&mut self, host: NodeId, words: &str) {
        let end = TaskEnd { status: 1, stderr: vec![format!("the check {words}")], ..TaskEnd::default() };
        self.results.insert(host, Some(end));
    }

    /// Begins the present check on the host of checks.
    pub(super) fn begin_check_on_host(
        &mut self,
        site: &mut Site,
        clients: &mut Clients,
        ctx: &NodeContext<'_>,
    ) {
        let machines = &site.machines;
        let clocks = read_clocks_of_check(site, ctx.host_time());
        if let (None, Some(disks)) = (&self.shell, &machines.disks) {
            match HostShell::start(
                machines.pool,
                machines.incarnation(SPARE_HOST, 0),
                disks,
                machines.host.clone(),
                clocks,
            ) {
                Ok(shell) => self.shell = Some(shell),
                Err(error @ crate::process::StartError::NotStarted(_)) => {
                    return site.report_start_error(error, ctx);
                }
                Err(error) => return self.fail_check(SPARE_HOST, &describe_start_error(error)),
            }
        }

        let node = site
            .list_served()
            .first()
            .copied()
            .unwrap_or(site.deployment.first_node(site.deployment.served_role()));
        let script = format!("{}\n{}", site.scripts.export_variables(node), self.check_script());
        self.step_check_host(site, clients, StepInput::Script(&script), ctx);
    }

    pub(super) fn step_check_host(
        &mut self,
        site: &mut Site,
        clients: &mut Clients,
        input: StepInput<'_>,
        ctx: &NodeContext<'_>,
    ) {
        let now = ctx.host_time();
        let clocks = read_clocks_of_check(site, ctx.host_time());
        let Some(shell) = &mut self.shell else { return };
        let step = match shell.step(clocks, input) {
            Ok(step) => step,
            Err(words) => {
                self.shell = None;
                return self.fail_check(SPARE_HOST, &words);
            }
        };

        for (receiver, packet) in step.packets {
            clients.schedule_packet(site, SPARE_HOST, receiver, packet, now);
        }

        let wake_up = step.wake_up.map(|delay| site.agenda.add(now + delay, Event::WakeCheck));
        if let Some(earlier) = std::mem::replace(&mut self.wake_up, wake_up) {
            site.agenda.withdraw(earlier);
        }
        if let Some(end) = step.ended_task {
            self.end_check(site, SPARE_HOST, end, ctx);
        }
    }
}

fn list_hosts_of(site: &Site, check: &Check) -> Vec<NodeId> {
    let list_running = |role| {
        let mut nodes = site.deployment.nodes_of(role, &site.run.members);
        nodes.retain(|node| !site.is_gone(*node));
        nodes
    };
    match &check.on {
        Some(name) => list_running(site.deployment.find_role(Some(name))),
        None if site.has_clients_on_nodes() => {
            list_running(site.deployment.served_role()).into_iter().take(1).collect()
        }
        None => vec![SPARE_HOST],
    }
}

fn read_clocks_of_check(site: &Site, now: Time) -> ClockReading {
    ClockReading::correct(now + site.run.boot_time.unwrap_or_default())
}
