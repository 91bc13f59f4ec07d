//! What all parts of a run of servers share: its machines, its faults, its agenda and its logs.
//!
//! It knows no client, no check and no stage of the boot.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Setup;
use rumormill_engine::sim::fault::system::Action;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_node::base::rounded::format_time;
use rumormill_node::base::text::printable;
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::node::log::LogQueue;
use rumormill_node::ratio::Chance;
use rumormill_node::time::Time;

use super::agenda::Agenda;
use super::log_patterns::{ForbiddenLine, LogPatterns};
use super::scripts::Scripts;
use super::{Event, write_to_log};
use crate::deployment::{Deployment, Role, RoleId};
use crate::process::external_node::{ExternalNode, NodeContext};
use crate::process::line::shorten_line;
use crate::process::stderr::Destination;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::patience::Patience;
use crate::process::virtual_time::run_state::RunState;
use crate::process::virtual_time::traced::TracedMachines;
use crate::process::virtual_time::{StartError, UnsupportedProgram};

mod contacts;
mod server;
mod timeline;

use contacts::Contacts;
pub(super) use server::Server;
use timeline::Timeline;

/// The nodes of a run, and what is planned for them.
pub(super) struct Site {
    pub(super) run: RunState,
    pub(super) machines: TracedMachines,
    pub(super) deployment: &'static Deployment,
    /// The role of each node, by index.
    pub(super) roles: Vec<RoleId>,
    /// The server of each node, by index.
    pub(super) nodes: Vec<Server>,
    pub(super) scripts: Scripts,
    pub(super) agenda: Agenda<Event>,
    pub(super) faults: Faults,
    pub(super) timeline: Timeline,
    pub(super) contacts: Contacts,
    pub(super) duplicates: Duplicates,
    pub(super) log_patterns: Option<Arc<LogPatterns>>,
}

/// The faults of a run so far.
pub(super) struct Faults {
    pub(super) list: Vec<Fault>,
    /// The indices of those that this module carries out, and that have had no effect so far.
    pub(super) untouched: BTreeSet<usize>,
    pub(super) permanently_down: NodeSet,
    /// Whether deviations or a lossy network disturb the run, too.
    pub(super) has_unlisted: bool,
}

/// The requests that probes repeat, although programs may not expect them twice.
#[derive(Default)]
pub(super) struct Duplicates {
    pub(super) are_possible: bool,
    /// The first exit or crash since then. It ends the probes, and fails no run.
    pub(super) first_exit: Option<String>,
}

impl Site {
    pub(super) fn new(
        deployment: &'static Deployment,
        mut run: RunState,
        machines: TracedMachines,
        scenario: &Scenario,
        setup: &Setup<ExternalNode>,
    ) -> Site {
        let ids = (0..setup.members.id_count()).map(NodeId);
        run.boot_time = None;
        run.boot_logs = ids.clone().map(|_| LogQueue::default()).collect();
        let log_patterns = LogPatterns::new(&deployment.logs, run.log_sink.clone());
        run.log_sink = log_patterns.clone().map(|patterns| patterns as _).or(run.log_sink);
        run.incidents.served_role =
            (deployment.roles.len() > 1).then(|| deployment.role_name(deployment.served_role()));

        let is_lossy = setup.network.loss != Chance::NEVER || !setup.network.links.is_empty();
        let faults = Faults {
            list: setup.faults.clone(),
            untouched: BTreeSet::new(),
            permanently_down: scenario.permanently_down(),
            has_unlisted: is_lossy || !setup.deviations.is_empty(),
        };

        Site {
            scripts: Scripts::new(deployment, scenario).with_subnet(machines.host.subnet()),
            run,
            machines,
            deployment,
            roles: ids.clone().map(|node| deployment.role_of(node)).collect(),
            nodes: ids.clone().map(|_| Server::default()).collect(),
            agenda: Agenda::default(),
            faults,
            timeline: Timeline::new(setup.storm_end, scenario.settle, Patience::of(deployment, scenario)),
            contacts: Contacts::new(ids.len()),
            duplicates: Duplicates::default(),
            log_patterns,
        }
    }

    pub(super) fn role_of(&self, node: NodeId) -> &'static Role {
        self.deployment.role(self.roles[node.index()])
    }

    /// Returns the command with which a node now starts its server.
    pub(super) fn server_command(&self, node: NodeId) -> Option<&'static str> {
        let role = self.role_of(node);
        role.upgrade.as_deref().filter(|_| self.nodes[node.index()].is_upgraded).or(role.run.as_deref())
    }

    /// Returns the nodes that get requests, without those whose servers have exited.
    pub(super) fn list_served(&self) -> Vec<NodeId> {
        let mut nodes = self.deployment.nodes_of(self.deployment.served_role(), &self.run.members);
        nodes.retain(|node| !self.nodes[node.index()].has_left);
        nodes
    }

    /// Returns the nodes that get requests, without those that have exited or are down forever.
    pub(super) fn list_reachable(&self) -> Vec<NodeId> {
        self.list_served().into_iter().filter(|node| !self.is_gone(*node)).collect()
    }

    /// Returns whether a node's server has exited as its role allows, or is down forever.
    pub(super) fn is_gone(&self, node: NodeId) -> bool {
        self.nodes[node.index()].has_left || self.faults.permanently_down.contains(node)
    }

    pub(super) fn has_faults(&self) -> bool {
        !self.faults.list.is_empty() || self.faults.has_unlisted
    }

    /// Returns the faults that were in effect at some time between these two.
    pub(super) fn list_faults_between(&self, from: Time, until: Time) -> impl Iterator<Item = &Fault> {
        self.faults
            .list
            .iter()
            .filter(move |fault| fault.at <= until && from < fault.period(self.timeline.storm_end).1)
    }

    /// Returns the action that is the fault with this index, and its command. An upgrade has none.
    pub(super) fn find_action(&self, index: usize) -> Option<(&Action, Option<&'static str>)> {
        let FaultKind::Action(action) = &self.faults.list.get(index)?.fault else { return None };
        Some((action, self.deployment.actions.get(&action.name).map(|action| action.run.as_str())))
    }

    pub(super) fn has_clients_on_nodes(&self) -> bool {
        self.deployment.has_clients_on_nodes()
    }

    /// Returns where lines go that are not a server's own, so that the patterns of `[logs]` do not apply to
    /// them.
    pub(super) fn remark_destination(&self, ctx: &NodeContext<'_>) -> Destination {
        let destination = self.run.stderr_destination(ctx);
        match &self.log_patterns {
            Some(patterns) => Destination { sink: patterns.next.clone(), ..destination },
            None => destination,
        }
    }

    /// Returns where the stderr of a client goes. One that runs on a node is what is tested.
    pub(super) fn client_destination(&self, ctx: &NodeContext<'_>) -> Destination {
        if self.has_clients_on_nodes() {
            self.run.stderr_destination(ctx)
        } else {
            self.remark_destination(ctx)
        }
    }

    pub(super) fn write_remark(&self, label: &dyn Display, text: &str, ctx: &NodeContext<'_>) {
        write_to_log(self.remark_destination(ctx), label, text.as_bytes());
    }

    /// Fails the run if a server has logged what it never should.
    pub(super) fn report_forbidden_line(&mut self) {
        let Some(ForbiddenLine { at, node, text: line, pattern }) =
            self.log_patterns.as_ref().and_then(|log| log.take_forbidden_line())
        else {
            return;
        };

        let text = format!(
            "at {}, {node} logged a line that matches logs.never: {}",
            format_time(at),
            shorten_line(line.as_bytes())
        );

        let log = self.machines.processes.get(&node).map(|shell| shell.process.stderr_log.last_lines());
        let logs = vec![(format!("The log of {node} ends with"), log.unwrap_or_default())];
        self.run.incidents.set_identity(ViolationKind::ForbiddenLine.id(), printable(pattern));
        self.report_with_logs(node, at, ViolationKind::ForbiddenLine, text, logs);
    }

    pub(super) fn report_start_error(&mut self, error: StartError, ctx: &NodeContext<'_>) {
        match error.into() {
            UnsupportedProgram::NotStarted(error) => self.run.report_spawn_failure(error, ctx),
            UnsupportedProgram::Unready(text) => self.run.report_violation(ViolationKind::Ended, text, ctx),
        }
    }

    /// Reports a problem that ends the run, with the logs that explain it.
    /// Later ones are its consequences, and are left out.
    pub(super) fn report_with_logs(
        &mut self,
        node: NodeId,
        time: Time,
        kind: ViolationKind,
        text: String,
        logs: Vec<(String, Vec<String>)>,
    ) {
        if self.run.first_violation().is_some() {
            return;
        }

        let is_exit = matches!(
            kind,
            ViolationKind::ServerEnded | ViolationKind::FatalSignal | ViolationKind::BadClient
        );
        if is_exit && self.duplicates.are_possible {
            self.duplicates.first_exit.get_or_insert(text);
            return;
        }

        let time = self.run.to_scenario_time(time);
        let text =
            if self.run.boot_time.is_none() { text + &self.machines.describe_refusals() } else { text };
        self.run.violations.add_sentence(node, time, kind, text);
        for (heading, lines) in logs {
            self.run.incidents.add_quote(heading, lines);
        }
    }

    pub(super) fn note_stopping(&mut self, node: NodeId) {
        let server = &mut self.nodes[node.index()];
        server.is_stopping = true;
        server.is_ready = false;
        server.ready_at = None;
    }
}
