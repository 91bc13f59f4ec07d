//! The baseline: the random test that an engineer would write by hand.
//!
//! It has a bag of messages and no common clock. Each step delivers, drops or repeats a message, fires a
//! timer or sends a request, and may crash the node. Invariants, panics and the workload's judge decide.

use std::ops::Range;

use rumormill::driver::{Action, Driver};
use rumormill::fs::Root;
use rumormill::node::{Invariants, Node, RequestOf, ResponseOf};
use rumormill::rng::{Key, Stream};
use rumormill::scenario::Scenario;
use rumormill::time::{Span, Time};
use rumormill::workload::{
    Entry, EntryOf, EventCollector, HistoryIndex, Operation, Outcome, Phase, Reason, RunContext, Verdict,
    Workload,
};
use rumormill::{Members, NodeId};
use rumormill_engine::sim::Setup;
use rumormill_harness::panics::catch_node_panic;
use rumormill_node::node::ClusterState;

/// Number of random steps of a run.
const STEP_COUNT: u32 = 500;

/// The weight of the delivery of one message.
const DELIVERY_WEIGHT: u64 = 100;

/// Time that a cluster gets to converge before its final reads.
const SETTLE: Span = Span::from_secs(5);

/// How often each thing happens in a run. `drop` and `repeat` count for each message.
struct Weights {
    drop: u64,
    repeat: u64,
    timer: u64,
    request: u64,
    crashes_per_mille: u64,
}

/// A message with its sender and its receiver.
pub(crate) type Sent<N> = (NodeId, NodeId, <N as Node>::Message);

pub(crate) struct Cluster<'a, N: Node<Workload: Workload>> {
    pub(crate) setup: &'a Setup<N>,
    load: &'a <N::Workload as Workload>::Config,
    /// The requests that have not been sent, the final ones last.
    requests: &'a [Operation<RequestOf<N>>],
    invariants: Invariants<N>,
    nodes: Vec<Driver<N>>,
    disks: Vec<N::Durable>,
    /// These files lose nothing in a crash, like those in a temporary folder.
    files: Vec<Root>,
    clocks: Vec<Time>,
    pub(crate) bag: Vec<Sent<N>>,
    history: Vec<EntryOf<N::Workload>>,
    witness: <N::Workload as Workload>::Witness,
    stamp_count: u64,
    rng: Stream,
}

/// Returns whether any of these runs fails.
pub fn has_failing_run<N: Node<Workload: Workload>>(scenario: &Scenario, mut runs: Range<u64>) -> bool {
    let load = scenario.workload_config::<N::Workload>();
    let setup = scenario.setup::<N>();
    runs.any(|run| catch_node_panic(|| Cluster::new(&setup, &load, run).fails()).unwrap_or(true))
}

impl<'a, N: Node<Workload: Workload>> Cluster<'a, N> {
    pub(crate) fn new(setup: &'a Setup<N>, load: &'a <N::Workload as Workload>::Config, seed: u64) -> Self {
        let count = setup.members.id_count() as usize;
        let mut cluster = Cluster {
            setup,
            load,
            requests: &setup.operations,
            invariants: N::invariants(),
            nodes: Vec::new(),
            disks: vec![N::Durable::default(); count],
            files: (0..count).map(|_| Root::in_memory()).collect(),
            clocks: vec![Time::ZERO; count],
            bag: Vec::new(),
            history: Vec::new(),
            witness: N::Workload::witness(&setup.members),
            stamp_count: 0,
            rng: Key::new(seed, "bag").stream(),
        };

        for node in setup.members.iter() {
            let driver = cluster.boot(node);
            cluster.nodes.push(driver);
            cluster.perform(node, u64::MAX);
        }
        cluster
    }

    fn fails(mut self) -> bool {
        let weights = Weights {
            drop: self.rng.pick_one(&[0, 10, 30, 100]),
            repeat: self.rng.pick_one(&[0, 5, 20]),
            timer: self.rng.pick_one(&[10, 25, 55, 130, 300]),
            request: self.rng.pick_one(&[10, 25, 55, 130, 300]),
            crashes_per_mille: self.rng.pick_one(&[0, 10, 30, 100]),
        };

        for _ in 0..STEP_COUNT {
            let Some(node) = self.give_input(&weights) else { continue };
            if self.rng.below(1_000) < weights.crashes_per_mille {
                // The crash may fall between two actions of the handler.
                let done = self.rng.below(6);
                self.perform(node, done);
                self.restart(node);
            }

            self.perform(node, u64::MAX);
            if self.breaks_invariant() {
                return true;
            }
        }
        self.ends_wrong()
    }

    pub(crate) fn breaks_invariant(&mut self) -> bool {
        let mut invariants = std::mem::take(&mut self.invariants);
        let is_broken = invariants.check(self).is_some();
        self.invariants = invariants;
        is_broken
    }

    /// Lets the nodes settle, reads them, and judges the history.
    pub(crate) fn ends_wrong(&mut self) -> bool {
        let Setup { operations, members, .. } = self.setup;
        if N::Workload::final_request().is_some() {
            self.settle();
        }

        for read in operations.iter().filter(|request| request.phase == Phase::Final) {
            self.send_request(read);
            self.perform(read.node, u64::MAX);
        }

        for call in 0..self.history.len() {
            if matches!(self.history[call].outcome, Outcome::Open) {
                self.complete(call, Outcome::Info(Reason::TimedOut));
            }
        }

        N::Workload::verdict(self.load, &self.history, &self.witness, &RunContext::new(members))
            == Verdict::Fail
    }

    pub(crate) fn restart(&mut self, node: NodeId) {
        self.nodes[node.index()] = self.boot(node);
    }

    fn boot(&mut self, node: NodeId) -> Driver<N> {
        let Setup { config, members, .. } = self.setup;
        let disk = self.disks[node.index()].clone();
        let seed = self.rng.next_word();
        let now = self.clocks[node.index()];
        self.files[node.index()].run(|| Driver::start(config.clone(), disk, node, members.clone(), seed, now))
    }

    /// Returns the node that has got an input, if any has.
    fn give_input(&mut self, weights: &Weights) -> Option<NodeId> {
        let per_message = DELIVERY_WEIGHT + weights.drop + weights.repeat;
        let of_messages = per_message * self.bag.len() as u64;
        let draw = self.rng.below(of_messages + weights.timer + weights.request);
        if draw >= of_messages + weights.timer {
            return self.send_next_request();
        }

        if draw >= of_messages {
            let node = NodeId(self.rng.below(self.nodes.len() as u64) as u32);
            return self.fire_timers(node).then_some(node);
        }

        let index = (draw / per_message) as usize;
        let fate = draw % per_message;
        let sent = if fate < weights.repeat { self.bag[index].clone() } else { self.bag.swap_remove(index) };
        (fate < weights.repeat + DELIVERY_WEIGHT).then(|| self.deliver(sent))
    }

    pub(crate) fn deliver(&mut self, (from, to, message): Sent<N>) -> NodeId {
        self.nodes[to.index()].message(from, message, self.clocks[to.index()]).expect("the sender is a peer");
        to
    }

    /// Advances the clock of a node to its next timer. Returns whether it has one.
    pub(crate) fn fire_timers(&mut self, node: NodeId) -> bool {
        let index = node.index();
        let Some(due) = self.nodes[index].next_timer().filter(|due| *due < Time::MAX) else { return false };
        self.clocks[index] = self.clocks[index].max(due);
        self.nodes[index].fire_timers(self.clocks[index]);
        true
    }

    pub(crate) fn find_next_request_node(&self) -> Option<NodeId> {
        self.requests.first().filter(|request| request.phase == Phase::Storm).map(|request| request.node)
    }

    /// Sends the next request of the load, if there is one, and returns its node.
    pub(crate) fn send_next_request(&mut self) -> Option<NodeId> {
        let node = self.find_next_request_node()?;
        let request = self.requests.split_off_first()?;
        self.send_request(request);
        Some(node)
    }

    fn send_request(&mut self, operation: &Operation<RequestOf<N>>) {
        let Operation { mut client, node, request, phase, .. } = operation.clone();
        let call = self.history.len();
        client.0 = call as u32;
        self.nodes[node.index()].request(call as u64, request.clone(), self.clocks[node.index()]);
        let invoked = self.stamp();
        let outcome = Outcome::Open;
        self.history.push(Entry { client, node, request, phase, invoked, completed: invoked, outcome });
    }

    /// Delivers all messages at once, and fires the timers in the order in which they are due, until
    /// [`SETTLE`] has passed. All clocks advance together, or followers would keep deposing their leader.
    fn settle(&mut self) {
        let mut remaining = SETTLE;
        loop {
            while !self.bag.is_empty() {
                for sent in std::mem::take(&mut self.bag) {
                    let node = self.deliver(sent);
                    self.perform(node, u64::MAX);
                }
            }

            let waits = self.setup.members.iter().filter_map(|node| Some((self.find_wait(node)?, node)));
            let Some((wait, node)) = waits.min().filter(|(wait, _)| *wait < remaining) else { return };
            remaining = Span::from_nanos(remaining.as_nanos() - wait.as_nanos());
            for clock in &mut self.clocks {
                *clock = *clock + wait;
            }
            self.fire_timers(node);
            self.perform(node, u64::MAX);
        }
    }

    /// Returns the time until the next timer of a node is due.
    fn find_wait(&self, node: NodeId) -> Option<Span> {
        let now = self.clocks[node.index()];
        Some(self.nodes[node.index()].next_timer()?.max(now).since(now))
    }

    pub(crate) fn perform(&mut self, node: NodeId, max_actions: u64) {
        for _ in 0..max_actions {
            match self.nodes[node.index()].next_action() {
                None => return,
                Some(Action::Store(state)) => self.disks[node.index()] = state,
                Some(Action::Send(to, message)) => self.bag.push((node, to, message)),
                Some(Action::Reply(call, Ok(response))) => {
                    self.complete(call as usize, Outcome::Ok(response))
                }
                Some(Action::Reply(call, Err(error))) => {
                    let outcome = if error.code.is_definite() { Outcome::Fail } else { Outcome::Info };
                    self.complete(call as usize, outcome(Reason::Rejected(error)));
                }
                Some(Action::Emit(event)) => self.witness.see(self.time(), node, &event),
                Some(Action::Ask(..)) => {}
            }
        }
    }

    fn complete(&mut self, call: usize, outcome: Outcome<ResponseOf<N>>) {
        self.history[call].completed = self.stamp();
        let is_read = N::Workload::is_read(&self.history[call].request);
        self.history[call].outcome = match outcome {
            Outcome::Info(reason) if is_read => Outcome::Fail(reason),
            outcome => outcome,
        };
    }

    fn stamp(&mut self) -> HistoryIndex {
        self.stamp_count += 1;
        HistoryIndex { index: self.stamp_count - 1, at: self.time() }
    }
}

impl<N: Node<Workload: Workload>> ClusterState<N> for Cluster<'_, N> {
    fn time(&self) -> Time {
        Time::from_nanos(self.stamp_count)
    }

    fn members(&self) -> &Members {
        &self.setup.members
    }

    fn running(&self, node: NodeId) -> Option<&N> {
        Some(self.nodes[node.index()].node())
    }
}
