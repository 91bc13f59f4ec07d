//! The simulation of a walk, and its screening. It is compiled for each node type, so it chooses nothing.
//!
//! The screening may be wrong in both directions: a whole run repeats what it suspects, and some that it
//! passes.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use super::{Screening, Walk, Walker};
use crate::base::id::NodeId;
use crate::base::thread_pool::lock;
use crate::base::time::{Span, Time};
use crate::node::wire::Payload as _;
use crate::node::{Invariants, Node, RequestOf};
use crate::run::execution::panics::catch_node_panic;
use crate::run::judging::summary::{describes_state, list_nodes_without_clients};
use crate::run::search::protocol::typed::{JudgedSim, context};
use crate::scenario::document::Raw;
use crate::scenario::{ExplicitOperation, Scenario};
use crate::sim::fault::FaultKind;
use crate::sim::network::Profile;
use crate::sim::script::scale;
use crate::sim::stepping::{HandledStep, Stepper};
use crate::sim::{Setup, WhenBusy};
use crate::workload::{Entry, Operation, Outcome, Phase, ReadOrWrite, Reason, RunContext, Verdict, Workload};

/// The time before the first final reads, in units. It grows by the factor for as long as they look wrong.
const FIRST_PAUSE_UNITS: f64 = 0.25;
const PAUSE_FACTOR: f64 = 3.0;

/// A deadline that no run reaches. At [`Time::MAX`] itself, the end of the faults would always be due.
const FAR_FUTURE: Time = Time::from_nanos(u64::MAX / 2);

/// A running cluster of any node type.
pub(super) trait WalkedCluster {
    fn now(&self) -> Time;

    /// Runs until a node has done something. Returns `None` at the deadline, and if the cluster is broken.
    fn next_step(&mut self, deadline: Time) -> Option<HandledStep>;

    /// Returns whether an invariant is broken, or the events are used up.
    fn is_broken(&self) -> bool;

    /// Schedules a fault, and returns its index.
    fn begin_fault(&mut self, at: Time, fault: FaultKind) -> usize;

    fn end_fault(&mut self, index: usize, at: Time);

    /// Returns the time and the node of each request that the scenario draws.
    fn drawn_requests(&self) -> &[(Time, NodeId)];

    /// Returns false for a request that would have to wait for its client.
    fn may_send(&self, index: usize) -> bool;

    fn send_request(&mut self, at: Time, index: usize);
}

/// What the walks of a scenario share.
pub(crate) struct WalkSetup<N: Node> {
    /// It has only the operations that the scenario lists.
    pub(crate) setup: Setup<N>,
    drawn: Vec<Operation<RequestOf<N>>>,
    drawn_requests: Vec<(Time, NodeId)>,
    final_reads: Vec<Operation<RequestOf<N>>>,
    /// The nodes that need not answer a final read.
    excused: BTreeSet<NodeId>,
}

struct TypedCluster<'a, N: Node<Workload: Workload>> {
    shared: &'a WalkSetup<N>,
    load: &'a <N::Workload as Workload>::Config,
    sim: &'a mut JudgedSim<'static, N>,
    walk: Arc<Mutex<Walk>>,
    stepper: Stepper,
    invariants: Invariants<N>,
    is_broken: bool,
}

impl<N: Node<Workload: Workload>> WalkSetup<N> {
    pub(crate) fn new(scenario: &Scenario, mut setup: Setup<N>) -> WalkSetup<N> {
        let operations = &mut setup.operations;
        let final_reads = operations.split_off(operations.partition_point(|next| next.phase == Phase::Storm));
        let drawn = if scenario.operations.is_some() { Vec::new() } else { std::mem::take(operations) };
        WalkSetup {
            // Only in an open loop can requests be added.
            setup: Setup { when_busy: WhenBusy::StandIn, ..setup },
            drawn_requests: drawn.iter().map(|operation| (operation.at, operation.node)).collect(),
            drawn,
            final_reads,
            excused: list_nodes_without_clients(scenario, &scenario.nodes_of_inner_roles::<N>()),
        }
    }

    /// Lets a walker drive a new simulation of the setup, and screens the result.
    pub(crate) fn screen(
        &self,
        sim: &mut JudgedSim<'static, N>,
        load: &<N::Workload as Workload>::Config,
        walker: &mut Walker<'_>,
    ) -> Screening {
        let stepper = Stepper::new(&self.setup.members);
        let invariants = N::invariants();
        let mut cluster = TypedCluster {
            shared: self,
            load,
            sim,
            walk: walker.share_walk(),
            stepper,
            invariants,
            is_broken: false,
        };

        let verdict = catch_node_panic(|| {
            cluster.sim.start_nodes();
            let end = walker.run(&mut cluster);
            cluster.settle(end, scale(walker.unit(), FIRST_PAUSE_UNITS))
        });
        Screening { verdict: verdict.unwrap_or(Verdict::Fail), event_count: cluster.sim.counters().events }
    }
}

impl<N: Node<Workload: Workload>> TypedCluster<'_, N> {
    /// Reads and judges after longer and longer pauses, until all looks right or the scenario's time is over.
    fn settle(&mut self, faults_end: Time, mut pause: Span) -> Verdict {
        let Setup { end, timeout, memory, .. } = self.shared.setup;
        // Clients with state read only once.
        let has_sessions = memory().is_some();
        let mut at = if has_sessions { end } else { faults_end };
        loop {
            at = end.min(at.max(self.now()) + pause);
            while self.next_step(at).is_some() {}
            if self.is_broken {
                return Verdict::Fail;
            }

            let first_entry = self.sim.history().len();
            let reads = self.send_reads(at.max(self.now()) + Span::from_nanos(1));
            if has_sessions {
                while self.sim.has_unfinished_operations() && self.next_event(FAR_FUTURE) {}
            }

            let deadline = at + if at == end { timeout } else { pause };
            for index in reads.clone() {
                let is_open = |entry: &Entry<_, _>| matches!(entry.outcome, Outcome::Open);
                while self.sim.operation(index).is_none_or(is_open) && self.next_event(deadline) {}
            }

            let verdict =
                if self.has_served(reads) { self.judge(faults_end, first_entry) } else { Verdict::Fail };
            if verdict != Verdict::Fail || at == end {
                return verdict;
            }

            pause = scale(pause, PAUSE_FACTOR) + Span::from_nanos(1);
        }
    }

    /// Sends the final request, or else the reads of the check of recovery. Returns their indices.
    fn send_reads(&mut self, at: Time) -> Range<usize> {
        let WalkSetup { setup, final_reads, excused, .. } = self.shared;
        let first = self.sim.operations().len();
        for read in final_reads {
            self.sim.add_operation(Operation { at, ..read.clone() });
        }

        if final_reads.is_empty()
            && let Some(plan) = N::Workload::recovery_plan(self.load, self.sim.history())
        {
            let nodes = setup.members.iter().filter(|node| !excused.contains(node));
            let targets: Vec<_> = nodes.map(|node| (at, node)).collect();
            for read in &plan.reads {
                self.sim.add_final_requests(read, ReadOrWrite::Reads, &targets, setup.timeout);
            }
        }

        for Operation { node, request, .. } in &self.sim.operations()[first..] {
            let request = Raw(request.body());
            lock(&self.walk).early_reads.push(ExplicitOperation { at, client: node.0, node: *node, request });
        }

        first..self.sim.operations().len()
    }

    /// Returns whether all nodes have served the final request, or any node another read.
    fn has_served(&self, mut reads: Range<usize>) -> bool {
        let is_served = |index: usize| match self.sim.operation(index).map(|entry| &entry.outcome) {
            Some(Outcome::Ok(_)) => true,
            Some(Outcome::Fail(Reason::Rejected(error))) => describes_state(error.code),
            Some(Outcome::Open | Outcome::Fail(_) | Outcome::Info(_)) | None => false,
        };
        if self.shared.final_reads.is_empty() {
            return reads.is_empty() || reads.any(is_served);
        }

        reads
            .all(|index| is_served(index) || self.shared.excused.contains(&self.sim.operations()[index].node))
    }

    /// Judges the history without the final reads before `first_entry`, which came too early.
    fn judge(&mut self, faults_end: Time, first_entry: usize) -> Verdict {
        if self.is_broken || self.sim.check_end(&mut self.invariants).is_some() {
            return Verdict::Fail;
        }

        let mut history = Cow::Borrowed(self.sim.history());
        for index in (0..first_entry).rev() {
            if history[index].phase == Phase::Final {
                history.to_mut().remove(index);
            }
        }

        let log = self.sim.fault_history();
        let run_context =
            RunContext { storm_end: faults_end, ..context(self.sim, &self.shared.setup.members, &log) };
        match N::Workload::verdict(self.load, &history, self.sim.collector(), &run_context) {
            Verdict::Unknown if self.shared.drawn.is_empty() && self.invariants.can_fail() => Verdict::Pass,
            verdict => verdict,
        }
    }

    /// Processes one event, and checks the invariants if it has changed a node.
    /// Returns false at the deadline, and if the cluster is broken.
    fn next_event(&mut self, deadline: Time) -> bool {
        if self.is_broken || !self.stepper.process_next(self.sim, deadline) {
            return false;
        }
        self.is_broken = self.stepper.event_count() >= self.shared.setup.max_events
            || (self.stepper.has_changed_nodes() && self.sim.check(&mut self.invariants).is_some());
        !self.is_broken
    }
}

impl<N: Node<Workload: Workload>> WalkedCluster for TypedCluster<'_, N> {
    fn now(&self) -> Time {
        self.sim.now()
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

    fn begin_fault(&mut self, at: Time, fault: FaultKind) -> usize {
        self.sim.add_fault(at, fault)
    }

    fn end_fault(&mut self, index: usize, at: Time) {
        self.sim.end_fault_at(index, at);
    }

    fn drawn_requests(&self) -> &[(Time, NodeId)] {
        &self.shared.drawn_requests
    }

    fn may_send(&self, index: usize) -> bool {
        let client = self.shared.drawn[index].client;
        let has_ended =
            |sent| self.sim.operation(sent).is_some_and(|entry| !matches!(entry.outcome, Outcome::Open));
        self.shared.setup.profile == Profile::Ideal
            || self.sim.operations().iter().rposition(|sent| sent.client == client).is_none_or(has_ended)
    }

    fn send_request(&mut self, at: Time, index: usize) {
        self.sim.add_operation(Operation { at, ..self.shared.drawn[index].clone() });
    }
}
