//! The simulation of a walk, and the short settling with which the pipeline screens it.
//! This module is compiled for each node type, so it chooses nothing.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use rumormill_engine::base::id::{ClientId, NodeId};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::wire::{Payload as _, type_of};
use rumormill_engine::node::{Node, RequestOf};
use rumormill_engine::scenario::document::Raw;
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::network::Profile;
use rumormill_engine::sim::script::scale;
use rumormill_engine::sim::stepping::{HandledStep, Stepper};
use rumormill_engine::sim::{Setup, WhenBusy};
use rumormill_engine::workload::citation::{CitationLog, WithCitations};
use rumormill_engine::workload::forgiven::{Forgivable, Forgiven};
use rumormill_engine::workload::{
    Operation, Outcome, Phase, ReadOrWrite, Reason, RunContext, Verdict, Workload,
};
use rumormill_harness::abandonment::check_abandonment_after;
use rumormill_harness::panics::catch_node_panic;
use rumormill_harness::thread_pool::lock;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::node::file_support::has_files;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::node::wall_clock::take_wall_clock_read;

use super::{FollowerCounts, Screening, Walk, Walker};
use crate::execution::build::to_run_context;
use crate::judging::pipeline::{self, Need, Run, SettledCluster};
use crate::judging::rare_paths::count_damage;
use crate::judging::simulated::SimulatedCluster;
use crate::judging::summary::{
    has_result, list_nodes_without_clients, screen_history, without_early_reads, without_final_answers,
};

/// The time before the first final reads, in units. It grows by the factor for as long as they look wrong.
const FIRST_PAUSE_UNITS: f64 = 0.25;
const PAUSE_FACTOR: f64 = 3.0;

/// A deadline that no run reaches. At [`Time::MAX`] itself, the end of the faults would always be due.
const FAR_FUTURE: Time = Time::from_nanos(u64::MAX / 2);

/// What a walker knows of a request that the scenario draws.
#[derive(Clone, Copy)]
pub(super) struct DrawnRequest {
    pub(super) due: Time,
    pub(super) node: NodeId,
    pub(super) client: ClientId,
    pub(super) effect: ReadOrWrite,
    pub(super) type_name: Option<&'static str>,
}

/// A running cluster of any node type.
pub(super) trait WalkedCluster {
    fn now(&self) -> Time;

    fn event_count(&self) -> u64;

    /// Runs until a node has done something. Returns `None` at the deadline, and if the cluster is broken.
    fn next_step(&mut self, deadline: Time) -> Option<HandledStep>;

    /// Returns whether an invariant is broken, or the events are used up.
    fn is_broken(&self) -> bool;

    /// Returns whether a node has read its wall clock, or may do so unnoticed.
    fn has_read_wall_clock(&mut self) -> bool;

    /// Schedules a fault, and returns its index.
    fn begin_fault(&mut self, at: Time, fault: FaultKind) -> usize;

    fn end_fault(&mut self, index: usize, at: Time);

    /// Delivers the messages that are kept back just after `at`, and keeps no further ones.
    fn end_late_messages(&mut self, at: Time);

    fn drawn_requests(&self) -> &[DrawnRequest];

    fn has_clients(&self, node: NodeId) -> bool;

    /// Returns whether the workload reads all nodes in the end.
    fn has_final_reads(&self) -> bool;

    /// Returns false for a request that would have to wait for its client.
    fn may_send(&self, index: usize) -> bool;

    /// Returns whether the previous request of this one's client has ended.
    fn is_client_idle(&self, index: usize) -> bool;

    fn send_request(&mut self, at: Time, index: usize);
}

/// What the walks of a scenario share.
pub(crate) struct WalkSetup<N: Node> {
    /// It has only the operations that the scenario lists.
    setup: Setup<N>,
    drawn: Vec<Operation<RequestOf<N>>>,
    drawn_requests: Vec<DrawnRequest>,
    final_reads: Vec<Operation<RequestOf<N>>>,
    /// The nodes that need not answer a final read.
    excused: BTreeSet<NodeId>,
}

/// A simulation that is driven event by event.
struct SteppedCluster<'a, N: Node<Workload: Workload>> {
    shared: &'a WalkSetup<N>,
    cluster: SimulatedCluster<'a, 'static, N>,
    stepper: Stepper,
    walk: Arc<Mutex<Walk>>,
    is_broken: bool,
    has_read_wall_clock: bool,
}

/// A walk with a short settling: its nodes are read after longer and longer pauses.
struct WalkRun<'a, 'w, N: Node<Workload: Workload>> {
    stepped: SteppedCluster<'a, N>,
    walker: &'a mut Walker<'w>,
    faults_end: Time,
    /// The time of the final reads in the walk's scenario.
    settled: Time,
    /// The latest pause, and when it ended.
    pause: Span,
    read_at: Time,
    /// The operations that have followed it, and the length of the history before them.
    reads: Range<usize>,
    first_entry: usize,
    /// What the latest screening has forgiven.
    forgiven: Forgiven,
    followers: Option<FollowerCounts>,
}

impl<N: Node<Workload: Workload>> WalkSetup<N> {
    /// Splits the operations of a setup into listed ones, which stay, drawn ones and final reads.
    /// Each walk sends the drawn requests and the final reads at times of its own.
    pub(crate) fn new(scenario: &Scenario, mut setup: Setup<N>, roles: Option<&RoleLayout>) -> WalkSetup<N> {
        let operations = &mut setup.operations;
        let final_reads = operations.split_off(operations.partition_point(|next| next.phase == Phase::Storm));
        let drawn = if scenario.operations.is_some() { Vec::new() } else { std::mem::take(operations) };
        WalkSetup {
            // Only in an open loop can requests be added.
            setup: Setup { when_busy: WhenBusy::StandIn, ..setup },
            drawn_requests: drawn
                .iter()
                .map(|&Operation { at, node, client, effect, ref request, .. }| DrawnRequest {
                    due: at,
                    node,
                    client,
                    effect,
                    type_name: type_of(request),
                })
                .collect(),
            drawn,
            final_reads,
            excused: list_nodes_without_clients(scenario, &scenario.nodes_of_inner_roles(roles)),
        }
    }

    /// Returns the setup of a walk whose load ends at `storm_end`.
    pub(crate) fn to_setup(&self, storm_end: Time) -> Setup<N> {
        Setup { storm_end, end: storm_end + self.settle_time(), ..self.setup.clone() }
    }

    fn settle_time(&self) -> Span {
        self.setup.end.since(self.setup.storm_end)
    }

    /// Lets a walker drive a new simulation of the setup, and screens the result.
    pub(crate) fn screen<'a>(
        &'a self,
        scenario: &Scenario,
        cluster: SimulatedCluster<'a, 'static, N>,
        walker: &'a mut Walker<'_>,
    ) -> Screening {
        // Reads in earlier runs of this thread do not count.
        take_wall_clock_read();

        let stepper = Stepper::new(&self.setup.members);
        let mut run = WalkRun {
            stepped: SteppedCluster {
                shared: self,
                cluster,
                stepper,
                walk: walker.share_walk(),
                is_broken: false,
                // A library may read the ambient clock once in a process, and no batch may depend on that.
                has_read_wall_clock: AmbientKind::of::<N>() == AmbientKind::Virtual,
            },
            pause: scale(walker.unit(), FIRST_PAUSE_UNITS),
            walker,
            faults_end: Time::ZERO,
            settled: Time::ZERO,
            read_at: Time::ZERO,
            reads: 0..0,
            first_entry: 0,
            forgiven: Forgiven::default(),
            followers: None,
        };

        let verdict = match catch_node_panic(|| pipeline::judge(&mut run, scenario, Need::Screening)) {
            Ok(pipeline::Outcome::Verdict(verdict)) => verdict,
            Ok(pipeline::Outcome::Summary(summary, _)) => summary.verdict,
            Err(_) => Verdict::Fail,
        };
        lock(&run.stepped.walk).late_places = run.stepped.cluster.sim.list_late_places();
        let sim = &run.stepped.cluster.sim;
        let awaits_power_loss = const { has_files::<N>() } && !sim.list_postponed_power_losses().is_empty();
        let paths = if const { has_files::<N>() } { sim.rare_paths() } else { None };
        let damage_count = paths.map_or(0, |paths| count_damage(&paths.list_uses()));
        run.forgiven.add(Forgivable::Exit, sim.count_exits());

        let reached = run.stepped.cluster.list_reached();
        let verdict = run.stepped.cluster.check_destructors(verdict);
        Screening {
            verdict,
            event_count: run.stepped.cluster.sim.counters().events,
            forgiven: run.forgiven,
            followers: run.followers,
            has_read_wall_clock: run.stepped.has_read_wall_clock(),
            awaits_power_loss,
            damage_count,
            reached,
        }
    }
}

impl<N: Node<Workload: Workload>> Run for WalkRun<'_, '_, N> {
    /// Lets the walker take all its turns, then pauses and reads the nodes for the first time.
    fn settle(&mut self) {
        if let Some((plan, start)) = self.walker.late_messages() {
            self.stepped.cluster.sim.begin_late_messages(plan, start);
        }
        self.stepped.cluster.sim.start_nodes();
        self.stepped.is_broken = self.stepped.cluster.sim.is_stopped();
        self.faults_end = self.walker.run(&mut self.stepped);
        self.settled = self.walker.storm_end() + self.stepped.shared.settle_time();

        // Clients with state read only once, so they wait for the whole settling.
        let Setup { memory, .. } = self.stepped.shared.setup;
        let has_client_state = memory().is_some();
        self.read_at = if has_client_state { self.settled } else { self.faults_end };
        self.pause_and_read();
    }

    fn settle_longer(&mut self) -> bool {
        if self.stepped.is_broken || self.read_at == self.settled {
            return false;
        }
        self.pause = scale(self.pause, PAUSE_FACTOR) + Span::from_nanos(1);
        self.pause_and_read();
        true
    }

    /// Judges the walk by its invariants, by whether the latest reads were served, and by its history.
    fn screen(&mut self) -> Verdict {
        if self.stepped.is_broken || !self.stepped.has_served(self.reads.clone()) {
            return Verdict::Fail;
        }

        let followers = self.stepped.count_followers(self.reads.clone());
        self.followers = Some(followers);
        if self.walker.habits().has_unusual_followers(followers) {
            return Verdict::Fail;
        }

        let cluster = &mut self.stepped.cluster;
        if cluster.find_unmet_invariant().is_some() {
            return Verdict::Fail;
        }

        let sim = &cluster.sim;
        let history = without_early_reads(sim.history(), self.first_entry);
        let faults = cluster.judged_faults();
        let log = CitationLog::for_screening();
        let excused = &without_final_answers(self.stepped.shared.excused.clone(), &history);
        let fault_log = &WithCitations { faults: &faults, citations: &log, excused };
        let context = RunContext { storm_end: self.faults_end, fault_log, ..to_run_context(sim, &faults) };
        let verdict = screen_history::<N::Workload>(cluster.load, &history, sim.collector(), &context);
        self.forgiven = log.into_citations().forgiven;

        // Without a drawn load the judge may have nothing to check, and the invariants decide.
        let has_drawn_load = !self.stepped.shared.drawn.is_empty();
        if verdict == Verdict::Unknown && !has_drawn_load && sim.can_break_invariant() {
            return Verdict::Pass;
        }
        verdict
    }

    fn cluster(&mut self) -> &mut dyn SettledCluster {
        &mut self.stepped.cluster
    }
}

impl<N: Node<Workload: Workload>> WalkRun<'_, '_, N> {
    /// Runs for the current pause, but not beyond the scenario's time to settle.
    /// Then sends the reads and waits for their responses, unless the cluster is broken.
    fn pause_and_read(&mut self) {
        let stepped = &mut self.stepped;
        let Setup { timeout, memory, .. } = stepped.shared.setup;
        self.read_at = self.settled.min(self.read_at.max(stepped.now()) + self.pause);
        while stepped.next_event(self.read_at) {}
        if stepped.is_broken {
            return;
        }

        self.first_entry = stepped.cluster.sim.history().len();
        let at = self.read_at.max(stepped.now()) + Span::from_nanos(1);
        self.reads = stepped.send_reads(at);
        // Clients with state read only once, so wait without a deadline until their operations have ended.
        let has_client_state = memory().is_some();
        if has_client_state {
            while stepped.cluster.sim.has_unfinished_operations() && stepped.next_event(FAR_FUTURE) {}
        }

        // The last reads get the whole timeout. Earlier ones get only one more pause, and can be repeated.
        let deadline = self.read_at + if self.read_at == self.settled { timeout } else { self.pause };
        for index in self.reads.clone() {
            while !stepped.has_ended(index) && stepped.next_event(deadline) {}
        }
    }
}

impl<N: Node<Workload: Workload>> SteppedCluster<'_, N> {
    /// Sends the final requests at `at`, or the reads of the check of recovery if the workload has none.
    /// Returns their indices among the operations. Also adds them to `walk.early_reads`, because a scenario
    /// must repeat them if a handler does not return.
    fn send_reads(&mut self, at: Time) -> Range<usize> {
        let WalkSetup { setup, final_reads, excused, .. } = self.shared;
        let first = self.cluster.sim.operations().len();
        for read in final_reads {
            self.cluster.sim.add_operation(Operation { at, ..read.clone() });
        }

        if final_reads.is_empty()
            && let Some(plan) = N::Workload::recovery_plan(self.cluster.load, self.cluster.sim.history())
        {
            let nodes = setup.members.iter().filter(|node| !excused.contains(node));
            let targets: Vec<_> = nodes.map(|node| (at, node)).collect();
            for read in &plan.reads {
                self.cluster.sim.add_final_requests(read, ReadOrWrite::Reads, &targets, setup.timeout);
            }
        }

        for Operation { node, request, .. } in &self.cluster.sim.operations()[first..] {
            let request = Raw(request.body());
            lock(&self.walk).early_reads.push(ExplicitOperation { at, client: node.0, node: *node, request });
        }

        first..self.cluster.sim.operations().len()
    }

    /// Returns whether enough of these reads were served.
    ///
    /// A final request must be served by every node that is not excused. Of the reads of the check of
    /// recovery, one is enough.
    fn has_served(&self, mut reads: Range<usize>) -> bool {
        if self.shared.final_reads.is_empty() {
            return reads.is_empty() || reads.any(|index| self.is_served(index));
        }

        reads.all(|index| {
            let node = self.cluster.sim.operations()[index].node;
            self.is_served(index) || self.shared.excused.contains(&node)
        })
    }

    /// Counts the nodes with clients that have not served all of these reads.
    fn count_followers(&self, reads: Range<usize>) -> FollowerCounts {
        let mut silent = BTreeSet::new();
        let mut unserved = BTreeSet::new();
        for index in reads.filter(|index| !self.is_served(*index)) {
            let node = self.cluster.sim.operations()[index].node;
            unserved.insert(node);
            if !self.is_answered(index) {
                silent.insert(node);
            }
        }

        let excused = &self.shared.excused;
        FollowerCounts {
            silent: silent.difference(excused).count(),
            unserved: unserved.difference(excused).count(),
        }
    }

    /// Returns whether an operation has succeeded, or was refused with a definite error.
    fn is_answered(&self, operation: usize) -> bool {
        self.cluster.sim.operation(operation).is_some_and(|entry| match &entry.outcome {
            Outcome::Ok(_) => true,
            Outcome::Fail(Reason::Rejected(error)) => error.code.is_definite(),
            Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => false,
        })
    }

    /// Returns whether an operation has succeeded, or was rejected with an error that tells the state.
    fn is_served(&self, operation: usize) -> bool {
        self.cluster.sim.operation(operation).is_some_and(has_result)
    }

    fn has_ended(&self, operation: usize) -> bool {
        self.cluster.sim.operation(operation).is_some_and(|entry| !matches!(entry.outcome, Outcome::Open))
    }

    /// Adds the new late messages to the walk at once, because the next handler may not return.
    fn record_late_messages(&mut self) {
        if let Some(changes) = self.cluster.sim.find_late_changes() {
            lock(&self.walk).apply_late_changes(changes);
        }
    }

    /// Processes one event, and checks the invariants if it has changed a node.
    /// Returns false at the deadline, and if the cluster is broken.
    fn next_event(&mut self, deadline: Time) -> bool {
        self.record_late_messages();
        if self.is_broken || !self.stepper.process_next(&mut self.cluster.sim, deadline) {
            return false;
        }

        if self.stepper.has_changed_nodes() {
            self.cluster.sim.check_after_event();
        }
        let event_count = self.stepper.event_count();
        let is_used_up = event_count >= self.shared.setup.max_events || check_abandonment_after(event_count);
        self.is_broken = is_used_up || self.cluster.sim.is_stopped();
        !self.is_broken
    }
}

impl<N: Node<Workload: Workload>> WalkedCluster for SteppedCluster<'_, N> {
    fn now(&self) -> Time {
        self.cluster.sim.now()
    }

    fn event_count(&self) -> u64 {
        self.stepper.event_count()
    }

    fn next_step(&mut self, deadline: Time) -> Option<HandledStep> {
        while self.next_event(deadline) {
            if let Some(step) = self.stepper.step() {
                return Some(step);
            }
        }
        None
    }

    fn is_broken(&self) -> bool {
        self.is_broken
    }

    fn has_read_wall_clock(&mut self) -> bool {
        self.has_read_wall_clock |= take_wall_clock_read();
        self.has_read_wall_clock
    }

    fn begin_fault(&mut self, at: Time, fault: FaultKind) -> usize {
        self.cluster.sim.add_fault(at, fault)
    }

    fn end_fault(&mut self, index: usize, at: Time) {
        self.cluster.sim.end_fault_at(index, at);
    }

    fn end_late_messages(&mut self, at: Time) {
        self.cluster.sim.end_late_messages(at);
        self.record_late_messages();
    }

    fn drawn_requests(&self) -> &[DrawnRequest] {
        &self.shared.drawn_requests
    }

    fn has_clients(&self, node: NodeId) -> bool {
        !self.shared.excused.contains(&node)
    }

    fn has_final_reads(&self) -> bool {
        !self.shared.final_reads.is_empty()
    }

    /// Returns whether the request's client is idle. In the ideal profile, any request may be sent.
    fn may_send(&self, index: usize) -> bool {
        self.shared.setup.profile == Profile::Ideal || self.is_client_idle(index)
    }

    fn is_client_idle(&self, index: usize) -> bool {
        let client = self.shared.drawn[index].client;
        let latest = self.cluster.sim.operations().iter().rposition(|sent| sent.client == client);
        latest.is_none_or(|operation| self.has_ended(operation))
    }

    fn send_request(&mut self, at: Time, index: usize) {
        self.cluster.sim.add_operation(Operation { at, ..self.shared.drawn[index].clone() });
    }
}
