//! The baseline: the random test that an engineer would write by hand.
//!
//! It has a bag of messages and no common clock. Each step delivers, drops or repeats a message, fires a
//! timer or sends a request, and may crash the node. Invariants, panics and the workload's judge decide.

use std::ops::Range;

use rumormill::driver::{Action, Driver};
use rumormill::fs::Root;
use rumormill::node::{Node, RequestOf, ResponseOf};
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

/// The most runs of a seed. Together they have about as many steps as a batch of walks has events.
const RUNS_PER_SEED: u64 = 64;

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

struct Cluster<'a, N: Node<Workload: Workload>> {
    setup: &'a Setup<N>,
    nodes: Vec<Driver<N>>,
    disks: Vec<N::Durable>,
    /// These files lose nothing in a crash, like those in a temporary folder.
    files: Vec<Root>,
    clocks: Vec<Time>,
    bag: Vec<(NodeId, NodeId, N::Message)>,
    history: Vec<EntryOf<N::Workload>>,
    witness: <N::Workload as Workload>::Witness,
    stamp_count: u64,
    rng: Stream,
}

/// Returns the number of seeds with a failing run. Like a batch of walks, a seed ends at its first failure.
pub fn count_failing_seeds<N: Node<Workload: Workload>>(scenario: &Scenario, seeds: Range<u64>) -> u64 {
    let load = scenario.workload_config::<N::Workload>();
    let mut count = 0;
    for seed in seeds {
        let setup = Scenario { seed, nemesis: None, ..scenario.clone() }.setup::<N>();
        let mut runs = seed * RUNS_PER_SEED..(seed + 1) * RUNS_PER_SEED;
        if runs.any(|run| catch_node_panic(|| Cluster::new(&setup, run).fails(&load)).unwrap_or(true)) {
            count += 1;
        }
    }
    count
}

impl<'a, N: Node<Workload: Workload>> Cluster<'a, N> {
    fn new(setup: &'a Setup<N>, seed: u64) -> Self {
        let count = setup.members.id_count() as usize;
        let mut cluster = Cluster {
            setup,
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

    fn fails(mut self, load: &<N::Workload as Workload>::Config) -> bool {
        let weights = Weights {
            drop: self.rng.pick_one(&[0, 10, 30, 100]),
            repeat: self.rng.pick_one(&[0, 5, 20]),
            timer: self.rng.pick_one(&[10, 25, 55, 130, 300]),
            request: self.rng.pick_one(&[10, 25, 55, 130, 300]),
            crashes_per_mille: self.rng.pick_one(&[0, 10, 30, 100]),
        };

        let Setup { operations, members, .. } = self.setup;
        let mut requests = operations.iter().filter(|request| request.phase == Phase::Storm);
        let mut invariants = N::invariants();
        for _ in 0..STEP_COUNT {
            let Some(node) = self.give_input(&weights, &mut requests) else { continue };
            if self.rng.below(1_000) < weights.crashes_per_mille {
                // The crash may fall between two actions of the handler.
                let done = self.rng.below(6);
                self.perform(node, done);
                self.nodes[node.index()] = self.boot(node);
            }

            self.perform(node, u64::MAX);
            if invariants.check(&self).is_some() {
                return true;
            }
        }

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

        N::Workload::verdict(load, &self.history, &self.witness, &RunContext::new(members)) == Verdict::Fail
    }

    fn boot(&mut self, node: NodeId) -> Driver<N> {
        let Setup { config, members, .. } = self.setup;
        let disk = self.disks[node.index()].clone();
        let seed = self.rng.next_word();
        let now = self.clocks[node.index()];
        self.files[node.index()].run(|| Driver::start(config.clone(), disk, node, members.clone(), seed, now))
    }

    /// Returns the node that has got an input, if any has.
    fn give_input(
        &mut self,
        weights: &Weights,
        requests: &mut impl Iterator<Item = &'a Operation<RequestOf<N>>>,
    ) -> Option<NodeId> {
        let per_message = DELIVERY_WEIGHT + weights.drop + weights.repeat;
        let of_messages = per_message * self.bag.len() as u64;
        let draw = self.rng.below(of_messages + weights.timer + weights.request);
        if draw >= of_messages + weights.timer {
            let request = requests.next()?;
            self.send_request(request);
            return Some(request.node);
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

    fn deliver(&mut self, (from, to, message): (NodeId, NodeId, N::Message)) -> NodeId {
        self.nodes[to.index()].message(from, message, self.clocks[to.index()]).expect("the sender is a peer");
        to
    }

    /// Advances the clock of a node to its next timer. Returns whether it has one.
    fn fire_timers(&mut self, node: NodeId) -> bool {
        let index = node.index();
        let Some(due) = self.nodes[index].next_timer().filter(|due| *due < Time::MAX) else { return false };
        self.clocks[index] = self.clocks[index].max(due);
        self.nodes[index].fire_timers(self.clocks[index]);
        true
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

    fn perform(&mut self, node: NodeId, max_actions: u64) {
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
