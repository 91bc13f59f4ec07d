//! A cluster that a test controls by hand: step by step, with requests and faults at any time, and with
//! access to the state of each node.
//!
//! ```
//! use rumormill::Value;
//! use rumormill::cluster::{Cluster, ms, secs};
//! use rumormill::node::Node as _;
//! use rumormill::protocol::gossip::Gossip; // or a node of your own
//! use rumormill::workload::broadcast::Request;
//!
//! let has = |node: &Gossip| node.durable().contains(&Value::from(42));
//!
//! let mut cluster = Cluster::<Gossip>::new(5).seed(7).latency(ms(20)).loss(0.1).start();
//! cluster.partition([&[0, 1][..], &[2, 3, 4]]);
//! cluster.call(0, Request::Broadcast { message: 42.into() }).unwrap();
//! cluster.run_for(secs(2));
//! assert!(!has(cluster.node(4)));
//! cluster.heal();
//! cluster.run_until(secs(10), |cluster| cluster.nodes().all(has)).unwrap();
//! ```
//!
//! Everything that a test does is recorded: [`Cluster::scenario`] returns a scenario file that repeats the
//! run, event by event. A test that panics prints this file and a diagram, so that the commands `view`,
//! `replay`, `why` and `shrink` can continue from there.
//!
//! When a cluster is judged or dropped, its run is repeated, and the test fails if the nodes behave
//! differently. [`Builder::once`] turns this off.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;

use rumormill_engine::base::id::{ClientId, NodeId};
use rumormill_engine::base::text::kebab;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::log::LogQueue;
use rumormill_engine::node::{LogLine, Node, RequestOf, ResponseOf, View};
use rumormill_engine::scenario::{MAX_NODES, Scenario};
use rumormill_engine::sim::{Digest, Setup, Sim};
use rumormill_engine::workload::{Operation, Outcome, Phase, ReadOrWrite, Reason, Workload};
use rumormill_search::execution::build::NodeSubject;
use rumormill_search::execution::supervision::Supervision;
use rumormill_search::protocol::{MissingDurable, of, read};

pub(super) mod builder;
mod faults;
mod journal;
mod messages;
mod picked;
mod replay;

pub use builder::Builder;
use journal::{Command, Journal};
pub use messages::InFlight;
use picked::Fates;
pub use picked::Picked;
#[doc(inline)]
pub use rumormill_engine::base::{
    bit_rate::BitRate, distribution::Distribution, id::NodeSet, ratio::Chance, topology::Topology,
};
#[doc(inline)]
pub use rumormill_engine::scenario::{TopologySeed, groups::NodeGroup};
#[doc(inline)]
pub use rumormill_engine::sim::bandwidth::Bandwidth;
#[doc(inline)]
pub use rumormill_engine::sim::fault::{
    Busy, Churn, DiskFault, FaultKind, Group, Nemesis, NemesisKind, Skew,
};
#[doc(inline)]
pub use rumormill_engine::sim::network::{Latency, LinkOverride};

/// Returns a duration of `millis` milliseconds.
pub const fn ms(millis: u64) -> Span {
    Span::from_millis(millis)
}

/// Returns a duration of `secs` seconds.
pub const fn secs(secs: u64) -> Span {
    Span::from_secs(secs)
}

/// The smallest step of virtual time.
const NANOSECOND: Span = Span::from_nanos(1);

/// A deadline that is never reached.
const FOREVER: Time = Time::from_nanos(u64::MAX - 1);

type Simulation<'a, N> = Sim<'a, N, <<N as Node>::Workload as Workload>::Witness>;

/// A running cluster. See the [module](self).
///
/// Each request and fault takes effect at least 1 ns from now, at an instant that has no other events.
/// This lets a scenario file repeat them in the same order.
pub struct Cluster<N: Node<Workload: Workload>> {
    sim: Simulation<'static, N>,
    subject: NodeSubject<N>,
    journal: Journal<RequestOf<N>>,
    scenario: Scenario,
    /// What the scenario has drawn at the start.
    setup: Setup<N>,
    now: Time,
    /// Indices of the faults that the test began and did not end.
    active_faults: Vec<usize>,
    /// What is to become of single messages. `None` until the test picks one.
    fates: Option<Fates>,
    triggers: Vec<Trigger<N>>,
    /// What runs the clients of a script. It is missing while it runs.
    clients: Option<RunClients<N>>,
    /// When those must run next, even if no event is due.
    clients_due: Option<Time>,
    /// Whether the judge failed, as opposed to an assertion of the test.
    run_failed: Cell<bool>,
    /// The names of a script's clients, by the indices of their requests. No file can repeat such a run.
    script_senders: Option<BTreeMap<usize, String>>,
    log: LogQueue,
    /// Keeps the names of the roles in use.
    _names: Option<rumormill_node::base::id::labels::NodeLabels>,
    supervision: Supervision,
    /// The nodes that cannot crash, because they have no method for their durable state.
    missing_durable: Vec<MissingDurable>,
}

/// A function that runs clients until they wait, and returns when their earliest sleep ends.
pub(crate) type RunClients<N> = Box<dyn Fn(&mut Cluster<N>) -> Option<Time>>;

type Condition<N> = Box<dyn Fn(&Cluster<N>) -> bool>;
type Action<N> = Box<dyn FnOnce(&mut Cluster<N>)>;

/// An action that waits for a condition.
struct Trigger<N: Node<Workload: Workload>> {
    condition: Condition<N>,
    action: Action<N>,
}

impl<N: Node<Workload: Workload>> Cluster<N> {
    /// Returns a builder for a cluster of `nodes` nodes without latency, loss, load or faults.
    /// The topology is a grid, as in Maelstrom; see [`Builder::topology`].
    ///
    /// # Panics
    /// If there are no nodes or too many.
    #[track_caller]
    #[expect(clippy::new_ret_no_self, reason = "a cluster is configured before it starts")]
    pub fn new(nodes: u32) -> Builder<N> {
        assert!((1..=MAX_NODES).contains(&nodes), "a cluster has from 1 to {MAX_NODES} nodes, not {nodes}");

        // The empty protocol settings may be invalid if some have no default.
        // They are checked only when the cluster starts.
        let protocol = kebab(type_name::<N>());
        let scenario = Scenario::with_defaults(&protocol, nodes, &protocol, N::Workload::NAME);
        Builder::new(Scenario { operations: Some(Vec::new()), ..scenario })
    }

    /// Returns a builder for a cluster with the settings, the load and the faults of a scenario file.
    ///
    /// # Panics
    /// If the text is not a valid scenario for the node. The message contains the error with its position.
    #[track_caller]
    pub fn from_scenario(text: &str) -> Builder<N> {
        Builder::new(or_panic(read(of::<N>(), "the scenario", text)))
    }

    /// Returns the current virtual time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns a node.
    ///
    /// # Panics
    /// If the node is down, or not a node of the cluster.
    #[track_caller]
    pub fn node(&self, node: u32) -> &N {
        let count = self.scenario.nodes;
        assert!(node < count, "there is no n{node}; the cluster has {count} nodes");
        let Some(running) = self.sim.node(NodeId(node)) else { panic!("n{node} is down at {}", self.now) };
        running
    }

    /// Returns the view of the cluster that invariants get.
    /// Its time is that of the last event, which may be before [`now`](Cluster::now).
    pub fn view(&self) -> View<'_, N> {
        self.sim.to_view()
    }

    /// Iterates over the nodes that are up.
    pub fn nodes(&self) -> impl Iterator<Item = &N> {
        self.view().nodes().map(|(_, node)| node)
    }

    /// Returns a copy of the files of a node, which may be down: `cluster.files(0).run(|| fs::read("log"))`.
    ///
    /// # Panics
    /// If the node has not set [`Node::FILES`].
    #[track_caller]
    pub fn files(&self, node: u32) -> rumormill_node::fs::Root {
        self.assert_member(node);
        self.sim.copy_files(NodeId(node)).expect("the node has no files, because it does not set `FILES`")
    }

    /// Returns whether a node is up. A paused node is up, too.
    pub fn is_up(&self, node: u32) -> bool {
        node < self.scenario.nodes && self.sim.node(NodeId(node)).is_some()
    }

    /// Returns the hash of all events so far, and of everything that is in flight.
    pub fn digest(&self) -> Digest {
        self.sim.digest()
    }

    /// Returns the last 10,000 [notes](rumormill_engine::node::Context::note) of all nodes, the oldest first.
    /// A test that fails prints the last few.
    pub fn notes(&self) -> Vec<LogLine> {
        self.log.to_lines()
    }

    /// Runs the cluster for a duration.
    #[track_caller]
    pub fn run_for(&mut self, duration: Span) {
        self.run_through(self.now + duration);
    }

    /// Processes the next event, whenever it is due. Returns `false` if none is left.
    #[track_caller]
    pub fn step(&mut self) -> bool {
        self.step_until(FOREVER)
    }

    /// Processes the next event, or wakes the clients, if that is due no later than `end`.
    #[track_caller]
    fn step_until(&mut self, end: Time) -> bool {
        let clients_due = self.clients_due.filter(|due| *due <= end);
        if self.sim.process_next(clients_due.unwrap_or(end)) {
            self.after_event();
            return true;
        }

        let Some(due) = clients_due else { return false };
        self.now = self.now.max(due);
        self.run_clients();
        true
    }

    /// Lets the clients of a script go on, unless they are running. Invariants may look at what they know.
    #[track_caller]
    pub(crate) fn run_clients(&mut self) {
        let Some(run) = self.clients.take() else { return };
        self.clients_due = None;
        self.clients_due = run(self);
        self.clients = Some(run);

        self.sim.check_after_event();
        self.assert_invariants();
    }

    /// Runs until a condition holds, and returns the time at which it does.
    /// The condition is checked after each event.
    ///
    /// # Errors
    /// If the condition does not hold within `limit`.
    #[track_caller]
    pub fn run_until(
        &mut self,
        limit: Span,
        condition: impl Fn(&Cluster<N>) -> bool,
    ) -> Result<Time, ConditionNotMet> {
        self.wait_for(limit, |cluster| condition(cluster).then_some(cluster.now))
    }

    /// Runs until `find` returns a value, such as the id of a leader, and returns this value.
    /// `find` is called after each event.
    ///
    /// # Errors
    /// If `find` returns no value within `limit`.
    #[track_caller]
    pub fn wait_for<T>(
        &mut self,
        limit: Span,
        find: impl Fn(&Cluster<N>) -> Option<T>,
    ) -> Result<T, ConditionNotMet> {
        self.run_while(self.now + limit, |cluster| find(cluster).is_none());
        find(self).ok_or(ConditionNotMet { limit, at: self.now })
    }

    /// Runs the cluster up to and including `end`.
    #[track_caller]
    fn run_through(&mut self, end: Time) {
        self.run_while(end, |_| true);
    }

    /// Runs the cluster up to and including `end`, or until `keep_going` returns `false`.
    #[track_caller]
    fn run_while(&mut self, end: Time, keep_going: impl Fn(&Cluster<N>) -> bool) {
        while keep_going(self) {
            if !self.step_until(end) {
                self.now = self.now.max(end);
                return;
            }
        }
    }

    /// Advances the clock, panics if an invariant is violated, and fires the first trigger whose condition
    /// holds.
    #[track_caller]
    fn after_event(&mut self) {
        self.journal.steps += 1;
        self.now = self.now.max(self.sim.now());
        self.sim.check_after_event();
        self.assert_invariants();
        self.run_clients();

        if let Some(index) = self.triggers.iter().position(|trigger| (trigger.condition)(self)) {
            let Trigger { action, .. } = self.triggers.remove(index);
            action(self);
        }
    }

    #[track_caller]
    fn assert_invariants(&self) {
        if let Some(violation) = self.sim.violation() {
            panic!("{}", violation.text);
        }
    }

    /// Returns whether a panic or a broken invariant has stopped the simulator, perhaps within an event.
    fn has_stopped(&self) -> bool {
        let sim = &self.sim;
        sim.running_handler().is_some() || sim.is_stopped() || sim.find_panicked_invariant().is_some()
    }

    /// Sends a request to a node, and runs the cluster until the client gets the response or gives up.
    ///
    /// # Errors
    /// If the node rejects the request, or if no response arrives before the timeout.
    #[track_caller]
    pub fn call(&mut self, node: u32, request: RequestOf<N>) -> Result<ResponseOf<N>, Reason> {
        let operation = self.send(node, request);
        let is_waiting = |cluster: &Cluster<N>| cluster.outcome(&operation).is_none();
        self.run_while(self.now + self.scenario.timeout, is_waiting);
        self.outcome(&operation).unwrap_or(Err(Reason::TimedOut))
    }

    /// Sends a request to a node, and returns at once.
    /// [`outcome`](Cluster::outcome) returns the response later.
    #[track_caller]
    pub fn send(&mut self, node: u32, request: RequestOf<N>) -> Sent {
        self.assert_member(node);
        let effect = if N::Workload::is_read(&request) { ReadOrWrite::Reads } else { ReadOrWrite::Changes };
        let client = ClientId(node % self.scenario.client_count());
        let time = self.next_idle_instant();
        let operation =
            Operation { at: time, client, node: NodeId(node), request, effect, phase: Phase::Storm };
        let index = self.schedule(Command::Request(operation));
        self.run_through(time);
        Sent(index)
    }

    /// Like [`send`](Cluster::send), for the client of a script that has this name.
    pub(crate) fn send_from(&mut self, client: &str, node: u32, request: RequestOf<N>) -> Sent {
        let sent = self.send(node, request);
        self.script_senders.get_or_insert_default().insert(sent.0, client.to_owned());
        sent
    }

    /// Returns the outcome of a request, or `None` if the client still waits.
    pub fn outcome(&self, request: &Sent) -> Option<Result<ResponseOf<N>, Reason>> {
        match &self.sim.operation(request.0)?.outcome {
            Outcome::Open => None,
            Outcome::Ok(response) => Some(Ok(response.clone())),
            Outcome::Fail(reason) | Outcome::Info(reason) => Some(Err(reason.clone())),
        }
    }

    /// Runs an action at the first event after which the condition holds.
    ///
    /// ```
    /// # use rumormill::{Value, cluster::{Cluster, ms, secs}, node::Node as _};
    /// # use rumormill::{protocol::gossip::Gossip, workload::broadcast::Request};
    /// # let mut cluster = Cluster::<Gossip>::new(3).latency(ms(10)).start();
    /// cluster.when(|cluster| !cluster.node(0).durable().is_empty(), |cluster| cluster.crash(0));
    /// cluster.send(0, Request::Broadcast { message: 1.into() });
    /// cluster.run_for(secs(1));
    /// assert!(!cluster.is_up(0));
    /// ```
    pub fn when(
        &mut self,
        condition: impl Fn(&Cluster<N>) -> bool + 'static,
        action: impl FnOnce(&mut Cluster<N>) + 'static,
    ) {
        self.triggers.push(Trigger { condition: Box::new(condition), action: Box::new(action) });
    }

    /// Returns the next instant that has no events, and runs the cluster up to just before it.
    #[track_caller]
    fn next_idle_instant(&mut self) -> Time {
        loop {
            let time = self.now + NANOSECOND;
            if !self.sim.process_next(time) {
                return time;
            }
            // This instant has an event. Process the others that it has, and try the next instant.
            self.after_event();
            self.run_through(time);
        }
    }
}

/// Unwraps a result. Unlike `unwrap_or_else` with a closure, it reports the caller's location in the panic.
#[track_caller]
pub(crate) fn or_panic<T>(result: Result<T, impl fmt::Display>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{error}"),
    }
}

fn single_node(node: u32) -> NodeSet {
    NodeSet::from_nodes([NodeId(node)])
}

/// Returns the name of a type, without its path and its parameters. For `Async<A>` it is that of `A`.
fn type_name<N>() -> &'static str {
    let name = std::any::type_name::<N>();
    let name = name.split(['<', '>']).find(|part| !part.starts_with("rumormill_tokio::")).unwrap_or(name);
    name.rsplit("::").next().unwrap_or(name)
}

impl<N: Node<Workload: Workload>> fmt::Debug for Cluster<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a cluster of {} nodes at {}", self.scenario.nodes, self.now)
    }
}

/// A handle to a request that was sent. Pass it to [`Cluster::outcome`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sent(usize);

/// The error for a condition that did not hold within its time limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the condition did not hold within {limit}, and the time is {at}")]
pub struct ConditionNotMet {
    /// The time limit.
    pub limit: Span,
    /// Virtual time at the end of the limit.
    pub at: Time,
}

#[cfg(test)]
mod tests {
    use rumormill_engine::base::value::Value;
    use rumormill_engine::protocol::gossip::Gossip;
    use rumormill_engine::sim::{Observer, TraceEvent};
    use rumormill_engine::workload::Verdict;
    use rumormill_engine::workload::broadcast::{Request, Response};

    use super::*;

    fn has_value(node: &Gossip) -> bool {
        node.durable().contains(&Value::from(42))
    }

    fn broadcast() -> Request {
        Request::Broadcast { message: 42.into() }
    }

    /// Collects the events up to an instant.
    struct EventsUntil(Time, Vec<String>);

    impl Observer for EventsUntil {
        fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
            if time <= self.0 && !matches!(event, TraceEvent::FaultBegins(..) | TraceEvent::FaultEnds(..)) {
                self.1.push(format!("{time} {event:?}"));
            }
        }
    }

    fn cluster_after_faults() -> Cluster<Gossip> {
        let mut cluster = Cluster::<Gossip>::new(5).seed(7).latency(ms(20)).loss(0.1).start();
        cluster.partition([&[0, 1][..], &[2, 3, 4]]);
        assert_eq!(cluster.call(0, broadcast()), Ok(Response::BroadcastOk));
        cluster.run_for(secs(2));
        assert!(has_value(cluster.node(1)) && !has_value(cluster.node(4)));
        cluster.crash(1);
        cluster.pause(2);
        cluster.heal();
        cluster.run_for(ms(500));
        assert!(!cluster.is_up(1) && !has_value(cluster.node(2)));
        cluster.restart(1);
        cluster.resume(2);
        cluster.run_until(secs(10), |cluster| cluster.nodes().all(has_value)).unwrap();
        cluster
    }

    #[test]
    fn the_recorded_scenario_replays_a_manual_run() {
        let cluster = cluster_after_faults();
        let scenario = read(of::<Gossip>(), "written", &cluster.scenario().to_concise_json()).unwrap();

        // Run the same schedule from its scenario, in which all events are known from the start.
        let mut replay = Cluster::<Gossip>::from_scenario(&scenario.to_concise_json()).start();
        replay.run_for(cluster.now().since(Time::ZERO));
        assert_eq!(replay.digest(), cluster.digest());
        let mut events = EventsUntil(cluster.now(), Vec::new());
        let summary = of::<Gossip>().run(&scenario, None, Some(&mut events));
        assert!(summary.verdict == Verdict::Pass && events.1.len() > 50, "{:?}", summary.problems);
        assert_eq!(summary.verdict, cluster.judge().verdict);
    }

    #[test]
    fn single_messages_are_delivered_and_lost() {
        let mut cluster = Cluster::<Gossip>::new(3).latency(ms(10)).start();
        let timers = cluster.timers(0);
        assert!(timers.len() == 1 && timers[0].0 > cluster.now(), "{timers:?}");
        cluster.call(0, broadcast()).unwrap();

        let in_flight: Vec<_> = cluster.in_flight().iter().map(|sent| (sent.from, sent.to)).collect();
        assert_eq!(in_flight, [(0, 1), (0, 2)]);
        cluster.lose(0, 1);
        assert!(!has_value(cluster.node(1)) && has_value(cluster.node(2)));

        // n2 passes the value on.
        cluster.deliver(2, 1);
        assert!(has_value(cluster.node(1)));
        let mut replay = Cluster::<Gossip>::from_scenario(&cluster.scenario().to_concise_json()).start();
        replay.run_for(cluster.now().since(Time::ZERO));
        assert_eq!(replay.digest(), cluster.digest());
    }

    #[test]
    fn a_trigger_fires_as_soon_as_its_condition_holds() {
        let mut cluster = Cluster::<Gossip>::new(3).latency(ms(10)).start();
        cluster.when(|cluster| has_value(cluster.node(0)), |cluster| cluster.crash(0));
        let sent = cluster.send(0, broadcast());
        assert!(!cluster.is_up(0) && cluster.outcome(&sent) == Some(Ok(Response::BroadcastOk)));
        assert_eq!(cluster.in_flight().len(), 2);
        cluster.run_for(ms(10));
        assert!(cluster.nodes().all(has_value) && cluster.nodes().count() == 2);
    }

    #[test]
    fn events_just_before_a_request_are_checked_too() {
        let mut cluster = Cluster::<Gossip>::new(2).latency(NANOSECOND).start();
        cluster.when(|cluster| has_value(cluster.node(1)), |cluster| cluster.crash(1));
        cluster.send(0, broadcast());
        cluster.send(0, Request::Read);
        assert!(!cluster.is_up(1));
    }

    #[test]
    fn generated_load_and_manual_requests_can_be_mixed() {
        let mut cluster = Cluster::<Gossip>::new(3).latency(ms(5)).load(20.0, secs(1)).start();
        cluster.run_for(ms(500));
        cluster.call(2, broadcast()).unwrap();
        cluster.run_for(secs(1));
        let scenario = cluster.scenario();
        assert!(scenario.operations.as_ref().is_some_and(|operations| operations.len() > 15));
        assert_eq!(cluster.judge().verdict, Verdict::Pass);
    }

    #[test]
    fn a_condition_that_never_holds_is_an_error() {
        let mut cluster = Cluster::<Gossip>::new(2).start();
        let error = cluster.run_until(secs(3), |cluster| cluster.nodes().all(has_value)).unwrap_err();
        assert_eq!(error.to_string(), "the condition did not hold within 3s, and the time is 3.000s");
    }

    #[test]
    fn a_restart_ends_every_fault_of_the_node() {
        let mut cluster = Cluster::<Gossip>::new(3).latency(ms(10)).start();
        cluster.pause(1);
        cluster.crash(1);
        cluster.restart(1);
        cluster.begin(FaultKind::Kill(single_node(2)));
        cluster.restart(2);
        cluster.begin(FaultKind::Suspend(single_node(0)));
        cluster.resume(0);
        cluster.call(0, broadcast()).unwrap();
        cluster.run_for(secs(5));
        assert!(cluster.nodes().count() == 3 && cluster.nodes().all(has_value));
    }

    #[test]
    #[should_panic(expected = "n1 stays down")]
    fn a_restart_that_has_no_effect_is_an_error() {
        let mut cluster = Cluster::<Gossip>::new(3).start();
        cluster.begin(FaultKind::Crash(NodeSet::from_nodes([NodeId(1), NodeId(2)])));
        cluster.restart(1);
    }

    #[test]
    fn protocol_names_follow_from_types() {
        assert_eq!(
            (type_name::<Gossip>(), &*kebab("MyNode"), &*kebab("GSet")),
            ("Gossip", "my-node", "g-set")
        );
    }
}
