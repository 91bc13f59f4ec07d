//! The nodes, the clients and the network of one run, as a test describes them. This module runs nothing.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::marker::PhantomData;
use std::rc::Rc;
use std::time::Duration;

use rumormill_engine::scenario::names::is_usable_name;
use rumormill_engine::workload::{FaultClass, Workload};
use rumormill_node::node::invariants::checks::join_invariants;
use rumormill_node::node::{Files, Holds, Interface as _, Invariants, Role, View};
use rumormill_node::{Node, NodeId};

use super::Describe;
use super::client::{Client, Mailbox};
use super::convergence::Convergence;
use super::scenario_file::Calls;
use super::subject::{ToSubject, with_clients, with_workload};
use crate::fault::with_implied;
use crate::names::assert_plain;
use crate::plan::{Chosen, Plan, RoleKind, RolePlan};
use crate::session::ChannelPromise;
use crate::{Channel, Fault, NetworkFault, Promise, Result, Step};

/// The faults that a node has unless its test or its workload rules them out, each with its class.
const NODE_FAULTS: [(Fault, FaultClass); 2] =
    [(Fault::Pause, FaultClass::Pause), (Fault::ClockSkew, FaultClass::Skew)];
/// The same for a node that stores something.
const RESTARTS: [(Fault, FaultClass); 2] =
    [(Fault::Kill, FaultClass::Kill), (Fault::Crash, FaultClass::Crash)];
/// The same for the network. The other faults of a network are those of TCP.
pub(super) const NETWORK_FAULTS: [(NetworkFault, FaultClass); 4] = [
    (NetworkFault::Partition, FaultClass::Partition),
    (NetworkFault::LongOutage, FaultClass::Partition),
    (NetworkFault::Flaky, FaultClass::Flaky),
    (NetworkFault::Slow, FaultClass::Slow),
];

/// The nodes, the clients and the network of one run. The closure of [`Test::new`](super::Test::new) fills
/// it.
pub struct Sim<N: Node> {
    /// Its first role has the nodes.
    pub(super) plan: Plan,
    config: Option<N::Config>,
    pub(super) convergences: Vec<Convergence<N>>,
    /// Those of the test, until a run takes them.
    pub(super) invariants: RefCell<Option<Invariants<N>>>,
    pub(super) role_faults: RoleFaults,
    pub(super) max_messages_per_step: Option<u32>,
    pub(super) mailbox: Rc<Mailbox<N>>,
    pub(super) tolerates: Option<u32>,
    pub(super) scenario: Option<String>,
    pub(super) workload: Option<BuiltInWorkload>,
    /// The times of `recovers_within` and `warmup`, if the test has these calls.
    pub(super) recovery_limit: Option<Duration>,
    warmup: Option<Duration>,
    pub(super) to_subject: Option<ToSubject<N>>,
}

/// For each named role, the faults that it allows or rules out, whatever the other nodes do.
pub(super) type RoleFaults = BTreeMap<&'static str, BTreeMap<Fault, bool>>;

/// What a test needs of a workload, without its type.
#[derive(Clone, Copy)]
pub(super) struct BuiltInWorkload {
    pub(super) name: &'static str,
    survives: &'static [FaultClass],
}

impl<N: Node> Sim<N> {
    /// Calls the closure of a test, and adds the faults that apply.
    pub(super) fn new(describe: &Describe<N>, waived: &[ChannelPromise], chosen: Chosen) -> Sim<N> {
        let mut sim = Sim {
            plan: Plan {
                chosen,
                has_upgrade: N::FIND_ROLLOUT.is_some(),
                ..Plan::new(NETWORK_FAULTS.map(|(fault, _)| fault).into())
            },
            config: None,
            convergences: Vec::new(),
            invariants: RefCell::new(None),
            role_faults: RoleFaults::new(),
            max_messages_per_step: None,
            mailbox: Rc::default(),
            tolerates: None,
            scenario: None,
            workload: None,
            recovery_limit: None,
            warmup: None,
            to_subject: None,
        };
        describe(&mut sim);
        assert!(sim.config.is_some(), "this test has no nodes; call `sim.nodes(count, settings)`");

        sim.add_default_faults();
        sim.plan.waive(waived);

        // Clients have no time of their own in which to recover.
        let recovery_time = sim.plan.roles[0].recovery_time;
        for role in &mut sim.plan.roles {
            role.set_recovery_time(recovery_time);
        }
        sim
    }

    fn add_default_faults(&mut self) {
        let survives = self.workload.map_or(&FaultClass::ALL[..], |workload| workload.survives);
        let stores_data = size_of::<N::Durable>() > 0 || N::FILES != Files::NONE;
        let restarts: &[_] = if stores_data { &RESTARTS } else { &[] };

        let nodes = &mut self.plan.roles[0];
        for (fault, class) in NODE_FAULTS.iter().chain(restarts) {
            if survives.contains(class) && !nodes.ruled_out_faults.contains(fault) {
                nodes.faults.insert(*fault);
            }
        }
        for (fault, class) in NETWORK_FAULTS {
            if !survives.contains(&class) {
                self.plan.faults.remove(&fault);
            }
        }
    }

    pub(super) fn config(&self) -> &N::Config {
        self.config.as_ref().expect("a test has nodes")
    }

    /// Returns the invariants of the nodes and those of the test. Only the first call has the latter.
    pub(super) fn take_invariants(&self) -> Invariants<N> {
        join_invariants(N::invariants(), self.invariants.take().unwrap_or_default())
    }

    /// Returns the settings of the nodes, and the checks that they converge.
    pub(super) fn into_nodes(self) -> (N::Config, Vec<Convergence<N>>) {
        (self.config.expect("a test has nodes"), self.convergences)
    }

    /// Returns what a scenario file must not contradict.
    pub(super) fn to_calls(&self) -> Calls {
        Calls {
            node_count: self.node_count(),
            config: self.scenario.as_ref().and_then(|_| serde_json::to_value(self.config()).ok()),
            has_workload: self.workload.is_some(),
            tolerates: self.tolerates,
            recovery_limit: self.recovery_limit,
            warmup: self.warmup,
        }
    }

    pub(super) fn node_count(&self) -> u32 {
        self.plan.roles[0].host_count as u32
    }

    /// Adds the nodes n0, n1 and so on, with their settings.
    ///
    /// They are paused, and their clocks are wrong. If they store anything, they are also killed and crashed.
    /// Shrinking removes the nodes to which nothing is sent, and `ctx.nodes()` then lacks them.
    ///
    /// # Panics
    /// If `count` is 0, or if the test has nodes already.
    #[track_caller]
    pub fn nodes(&mut self, count: usize, config: N::Config) -> Nodes<'_, N> {
        assert!(self.config.is_none(), "call `nodes` only once; for several kinds of nodes, use `Roles`");
        assert!(count > 0, "a test needs a node; write a count of at least 1");

        self.config = Some(config);
        for index in 0..count {
            self.plan.add_host("node", index);
        }
        self.plan.add_role(RolePlan::new("node", RoleKind::Hosts, async |_| Ok(()))).faults.clear();
        Nodes { sim: self, role: None }
    }

    /// Returns one of these values for a setting. The search tries each, and shrinking prefers the first. A
    /// saved failure keeps its value, and the report says whether the failure needs it. A script has the
    /// first.
    ///
    /// The values may change the settings of the nodes and what steps do, but not which nodes and steps
    /// exist.
    ///
    /// # Panics
    /// If the name is taken or is not one word, or unless there are values and their `Debug` texts differ.
    #[track_caller]
    pub fn choose<T: Debug>(&mut self, name: &str, values: impl IntoIterator<Item = T>) -> T {
        self.plan.choose(name, values)
    }

    /// Adds a condition that must hold after every event, like [`Invariants::always`]. To see what clients
    /// have been told, it can share an `Rc` with their steps.
    pub fn always<H: Holds>(
        &mut self,
        name: &'static str,
        holds: impl FnMut(View<'_, N>) -> H + 'static,
    ) -> &mut Sim<N> {
        self.invariants(Invariants::new().always(name, holds))
    }

    /// Adds invariants of any kind to those of [`Node::invariants`].
    pub fn invariants(&mut self, invariants: Invariants<N>) -> &mut Sim<N> {
        let earlier = self.invariants.take().unwrap_or_default();
        self.invariants.replace(Some(join_invariants(earlier, invariants)));
        self
    }

    /// Bounds the messages of a run without faults, divided by its steps or requests. That run has the usual
    /// load, about 10 steps per second. Heartbeats count, and so do the requests and responses of
    /// [`clients`](Sim::clients).
    pub fn max_messages_per_step(&mut self, count: u32) -> &mut Sim<N> {
        self.max_messages_per_step = Some(count);
        self
    }

    /// Adds clients whose names end in 0, 1 and so on. Each calls `connect` after the
    /// [`warmup`](Sim::warmup), and its steps get the result. That is often the [`Client`] itself:
    /// `async |client| Ok(client)`.
    ///
    /// Clients use the same network as the nodes. They are paused and cut off, but never restarted.
    ///
    /// # Panics
    /// If the test has no nodes yet, if `count` is 0, or if the name is taken or is not a word that ends in a
    /// letter.
    #[track_caller]
    pub fn clients<S: 'static>(
        &mut self,
        name: &str,
        count: usize,
        connect: impl AsyncFn(Client<N>) -> Result<S> + 'static,
    ) -> Clients<'_, S> {
        assert!(self.config.is_some(), "call `nodes` before `clients`");
        assert!(count > 0, "`{name}` has no client; write a count of at least 1");
        assert_plain(name, "clients");
        assert!(is_usable_name(name), "the name `{name}` is reserved; choose another");

        for index in 0..count {
            self.plan.add_host(name, index);
        }
        self.to_subject = Some(with_clients);
        let mailbox = Rc::clone(&self.mailbox);
        let start = async move |_| connect(Client::new(Rc::clone(&mailbox))).await;
        Clients {
            plan: self.plan.add_role(RolePlan::new(name, RoleKind::Clients, start)),
            state: PhantomData,
        }
    }

    /// Takes the clients and the judge of the nodes' workload, such as `GSet`, in place of
    /// [`clients`](Sim::clients). Faults that the workload does not demand are left out.
    pub fn workload(&mut self) -> &mut Sim<N>
    where
        N::Workload: Workload,
    {
        const { assert!(!N::Workload::IS_API, "an `Api` has no clients and no judge; call `sim.clients`") };
        self.workload = Some(BuiltInWorkload { name: N::Workload::NAME, survives: N::Workload::SURVIVES });
        self.to_subject = Some(with_workload);
        self
    }

    /// Adds a record of messages, for a queue or a subscription that makes these promises. Steps use it.
    ///
    /// # Panics
    /// If the name is taken, or is not one word.
    #[track_caller]
    pub fn channel(&mut self, name: &str, promises: impl IntoIterator<Item = Promise>) -> Channel {
        self.plan.add_channel(name, promises.into_iter().collect())
    }

    /// Rules out faults of the network that the nodes do not claim to survive. By default it has `Partition`,
    /// `LongOutage`, `Flaky` and `Slow`.
    pub fn without_faults(&mut self, faults: impl IntoIterator<Item = NetworkFault>) -> &mut Sim<N> {
        for fault in faults {
            self.plan.faults.remove(&fault);
        }
        self
    }

    /// Sets the time that the nodes get to start, before any step or fault. The default is 100 ms.
    pub fn warmup(&mut self, time: Duration) -> &mut Sim<N> {
        self.plan.warmup = time;
        self.warmup = Some(time);
        self
    }

    /// Takes the network, the disk, the faults and other settings from the text of a scenario file, which may
    /// leave out any key. Each key works, or the test is refused with its line. Listed faults hit only nodes.
    ///
    /// A test with clients takes fewer keys than one with a [`workload`](Sim::workload).
    pub fn scenario(&mut self, text: &str) -> &mut Sim<N> {
        self.scenario = Some(text.to_owned());
        self
    }
}

/// The nodes of a test.
pub struct Nodes<'a, N: Node> {
    sim: &'a mut Sim<N>,
    /// The role to which further faults apply, if not all nodes.
    role: Option<&'static str>,
}

impl<N: Node> Nodes<'_, N> {
    /// Demands that all nodes come to have the same value after the faults.
    /// That is checked before the last steps, which could repair a difference.
    #[track_caller]
    pub fn converges<V: PartialEq + Debug + 'static>(self, to_value: impl Fn(&N) -> V + 'static) -> Self {
        self.converges_by_key(move |_, node| [((), to_value(node))])
    }

    /// Like [`converges`](Nodes::converges), for shards: all nodes that list a key must come to have the same
    /// value for it. Each key must also be listed by as many nodes as every key is in a run without faults,
    /// less those that are gone. If some keys have more owners than others, let each owner list its keys even
    /// if it lacks them, for example with `None`.
    #[track_caller]
    pub fn converges_by_key<K, V, I>(self, list_values: impl Fn(NodeId, &N) -> I + 'static) -> Self
    where
        K: Ord + Debug + 'static,
        V: PartialEq + Debug + 'static,
        I: IntoIterator<Item = (K, V)>,
    {
        self.sim.convergences.push(Convergence::new(list_values));
        self
    }

    /// Demands that the other nodes serve while up to so many are gone forever.
    ///
    /// By default a few runs take one node away. The others may then stop, which gets a warning, but must not
    /// answer wrongly. With 0, no run does.
    pub fn tolerates(self, count: u32) -> Self {
        self.sim.tolerates = Some(count);
        self
    }

    /// Lets the following calls of `with_faults` and `without_faults` apply only to the nodes of this
    /// [`Role`]: `.role::<Broker>().with_faults([Fault::Wipe])`. Other calls still apply to all nodes.
    pub fn role<R: Role>(self) -> Self {
        self.sim.role_faults.entry(R::NAME).or_default();
        Nodes { role: Some(R::NAME), ..self }
    }

    /// Allows further faults of the nodes, such as [`Fault::Wipe`].
    pub fn with_faults(self, faults: impl IntoIterator<Item = Fault>) -> Self {
        match self.role.and_then(|name| self.sim.role_faults.get_mut(name)) {
            Some(own) => own.extend(with_implied(faults).into_iter().map(|fault| (fault, true))),
            None => self.sim.plan.roles[0].allow(faults),
        }
        self
    }

    /// Rules out faults of the nodes.
    pub fn without_faults(self, faults: impl IntoIterator<Item = Fault>) -> Self {
        match self.role.and_then(|name| self.sim.role_faults.get_mut(name)) {
            Some(own) => own.extend(faults.into_iter().map(|fault| (fault, false))),
            None => self.sim.plan.roles[0].rule_out(faults),
        }
        self
    }

    /// Says for how long after their start or the faults the nodes may still make steps fail.
    /// The default is 10 s. They also get as long as the faults have lasted. A longer time also extends the
    /// wait for checks and convergence.
    ///
    /// With a [`workload`](Sim::workload), this time is a deadline for its last requests and for convergence.
    /// Without this call, these get about two minutes.
    pub fn recovers_within(self, time: Duration) -> Self {
        self.sim.plan.roles[0].set_recovery_time(time);
        self.sim.recovery_limit = Some(self.sim.plan.roles[0].recovery_time);
        self
    }

    /// Bounds how much [`Fault::ClockSkew`] changes the speed of clocks and timers: with 0.1, they run at 0.9
    /// to 1.1 times the correct speed. By default they run at half to twice that speed.
    ///
    /// # Panics
    /// Unless the fraction is from 0.000001 to 0.5.
    #[track_caller]
    pub fn max_clock_drift(self, fraction: f64) -> Self {
        self.sim.plan.roles[0].limit_clock_drift(fraction);
        self
    }
}

/// Some clients of one kind. `S` is what their `connect` returns.
pub struct Clients<'a, S> {
    plan: &'a mut RolePlan,
    state: PhantomData<fn(S) -> S>,
}

impl<S: 'static> Clients<'_, S> {
    /// Adds something that these clients do again and again, at times that the search chooses.
    ///
    /// A panic or an error fails the test, except an [unknown outcome](crate::OrUnknown) that has a cause.
    /// After the faults, every step that has begun must return, and each must succeed once more at every
    /// node. That is retried with the same random numbers, and must work within the time to recover.
    ///
    /// # Panics
    /// If the name is taken, or is not one word.
    #[track_caller]
    pub fn step(self, name: &str, step: impl AsyncFn(&mut S, &Step) -> Result + 'static) -> Self {
        self.plan.add_step(name, step);
        self
    }

    /// Bounds the time of the step before this call. It applies once the nodes have had their time to start,
    /// and until the first fault of a run. The network then takes 1 to 20 ms for a message, and a sync 5 ms.
    ///
    /// # Panics
    /// If these clients have no step yet.
    #[track_caller]
    pub fn max_latency(self, time: Duration) -> Self {
        self.plan.limit_latency(time);
        self
    }

    /// Adds runs in which these clients together begin so many steps per second, however many are open. One
    /// fault interrupts that load. After the time to recover, half of the steps must succeed again, or the
    /// queue must shrink. Each of its steps gets a clone of the state.
    ///
    /// # Panics
    /// Unless the rate is from 1 to 1,000.
    #[track_caller]
    pub fn steady_load(self, steps_per_second: u32) -> Self
    where
        S: Clone,
    {
        self.plan.add_steady_load::<S>(steps_per_second);
        self
    }

    /// Adds a check that each of these clients makes at every node, when all faults and steps have ended.
    ///
    /// Any error means "not yet": the check is repeated, and fails the test if it has not succeeded after
    /// about two minutes of virtual time. Unknown outcomes must end within the time to recover. A panic fails
    /// the test at once.
    #[track_caller]
    pub fn eventually(self, check: impl AsyncFn(&mut S) -> Result + 'static) -> Self {
        self.plan.add_check(check);
        self
    }

    /// Rules out faults of these clients. They have only [`Fault::Pause`], which also stalls them between the
    /// calls of a step.
    pub fn without_faults(self, faults: impl IntoIterator<Item = Fault>) -> Self {
        self.plan.rule_out(faults);
        self
    }

    /// Cancels a whole step, a check or a `connect` after this time, which gives it an unknown outcome.
    pub fn timeout(self, time: Duration) -> Self {
        self.plan.timeout = Some(time);
        self
    }

    /// Drops the state of a client after an unknown outcome, so that its next step calls `connect` again.
    pub fn reconnect(self) -> Self {
        self.plan.reconnects = true;
        self
    }

    /// Lets up to 16 steps of a client overlap, each with a clone of its state. By default they take turns.
    pub fn concurrent(self) -> Self
    where
        S: Clone,
    {
        self.plan.allow_overlap::<S>();
        self
    }
}
