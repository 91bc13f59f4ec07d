//! One written run of a test. It is a [`Cluster`] of the user's nodes, whose requests come from the test's
//! `clients`.

use std::cell::Cell;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::rc::Rc;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::{Item, Raw, ScenarioError};
use rumormill_engine::scenario::source::NodeSource;
use rumormill_engine::workload::Workload;
use rumormill_node::Node;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::time::Span;
use rumormill_search::execution::build::NodeSubject;

use super::session::RunSettings;
use super::subject::{TestedNodes, read_settings};
use crate::Result;
use crate::plan::Action;
use crate::testing::cluster::{Cluster, or_panic};
use crate::testing::to_cluster_builder;

mod clients;

use clients::{Job, ScriptClients};

const LATENCY: Span = Span::from_millis(10);

/// Maximum time for which a script waits for a client. A request gets no answer after that.
const TIME_LIMIT: Span = Span::from_secs(180);

/// The control of one run, which [`Test::assert_script`](super::Test::assert_script) gives to its closure.
///
/// It has all methods of [`Cluster`], which cause faults, pick single messages, wait for conditions and look
/// at the nodes. Nodes are known by their numbers, and clients by their names, such as `"app0"`. The clients
/// go on whenever time passes. No partition keeps them from a node. Each restart of an
/// [`Upgrade`](rumormill_node::node::upgrade::Upgrade) changes its version, as far as it may.
///
/// # Panics
/// Each method does if no client has a name that it gets.
pub struct Script<N: Node<Workload: Workload>> {
    cluster: Cluster<N>,
    clients: Rc<ScriptClients<N>>,
}

/// A closure that a client runs in the background, from [`Script::spawn_on`].
#[must_use = "only `Script::wait` reports its error"]
pub struct Spawned<T> {
    result: Rc<Cell<Option<Result>>>,
    value: Rc<Cell<Option<T>>>,
}

impl<N: Node<Workload: Workload>> Script<N> {
    /// Starts the nodes, and lets the warmup pass.
    #[track_caller]
    pub(super) fn start(nodes: TestedNodes<N>, seed: u64) -> Script<N> {
        let clients = Rc::new(ScriptClients::new(&nodes));
        let session = &nodes.session;
        let warmup = session.outline.warmup;
        let scenario =
            Scenario::with_defaults(&session.name, session.node_count(), "test", N::Workload::NAME);
        let scenario = Scenario { operations: Some(Vec::new()), ..scenario };

        let roles = RoleLayout::of::<N>(clients.config());
        let builder = to_cluster_builder(NodeSubject::new(ScriptedNodes { nodes, roles }), scenario);
        let builder = builder.topology(crate::testing::cluster::Topology::Total).seed(seed);
        let builder = builder.latency(LATENCY).client_latency(LATENCY).timeout(TIME_LIMIT);

        let running = Rc::clone(&clients);
        let mut cluster = builder
            .start_with_clients(clients.take_invariants(), Box::new(move |cluster| running.run(cluster)));
        cluster.run_for(warmup.into());
        Script { cluster, clients }
    }

    /// Runs the script, and judges what its clients have recorded.
    #[track_caller]
    pub(super) fn assert_pass(mut self, script: impl FnOnce(&mut Script<N>) -> Result) {
        if let Err(error) = script(&mut self) {
            panic!("FAIL  the script failed at {}: {}.", error.place, error.text.trim_end_matches('.'));
        }
        if let Some(problem) = self.clients.find_problem() {
            panic!("FAIL  {problem}.");
        }
    }

    /// Runs a closure on a client, with what its `connect` has returned, and waits for its result.
    ///
    /// # Errors
    /// Those of the closure, and of the `connect` before it.
    ///
    /// # Panics
    /// If `connect` has returned another type than `S`, or if the closure takes over 3 minutes of virtual
    /// time.
    #[track_caller]
    pub fn on<S: 'static, T: 'static>(
        &mut self,
        client: &str,
        closure: impl AsyncFnOnce(&mut S) -> Result<T> + 'static,
    ) -> Result<T> {
        let spawned = self.spawn_on(client, closure);
        self.wait(spawned)
    }

    /// Like [`on`](Script::on), but returns as soon as the closure waits for something.
    #[track_caller]
    pub fn spawn_on<S: 'static, T: 'static>(
        &mut self,
        client: &str,
        closure: impl AsyncFnOnce(&mut S) -> Result<T> + 'static,
    ) -> Spawned<T> {
        let value = Rc::new(Cell::new(None));
        let action = Action::of_script(closure, Rc::clone(&value), client);
        Spawned { result: self.spawn(client, Job::Call(action)), value }
    }

    /// Runs the cluster until a closure has returned, and returns its result.
    ///
    /// # Errors
    /// As for [`on`](Script::on).
    ///
    /// # Panics
    /// If that takes over 3 minutes of virtual time.
    #[track_caller]
    pub fn wait<T>(&mut self, spawned: Spawned<T>) -> Result<T> {
        let Spawned { result, value } = spawned;
        // The task has the other reference until it ends.
        let end = self.cluster.run_until(TIME_LIMIT, |_| Rc::strong_count(&result) == 1);
        or_panic(end.map_err(|_| "FAIL  a client of the script has not returned within 3 minutes."));

        result.take().expect("the task has ended")?;
        Ok(value.take().expect("the closure has returned a value"))
    }

    /// Lets a client take one of its steps, and waits for it. The step's random choices follow from the
    /// number of the calls before it.
    ///
    /// # Errors
    /// Those of the step, also an unknown outcome.
    ///
    /// # Panics
    /// If the client has no such step.
    #[track_caller]
    pub fn take_step(&mut self, client: &str, step: &str) -> Result {
        let result = self.spawn(client, Job::Step(step.to_owned()));
        self.wait(Spawned { result, value: Rc::new(Cell::new(Some(()))) })
    }

    /// Loses the next response that would reach a client, so that its request times out although it has had
    /// its effect.
    #[track_caller]
    pub fn lose_next_response(&mut self, client: &str) {
        self.clients.lose_next_response(client);
    }

    #[track_caller]
    fn spawn(&mut self, client: &str, job: Job) -> Rc<Cell<Option<Result>>> {
        let result = self.clients.spawn(client, job);
        self.cluster.run_clients();
        result
    }
}

impl<N: Node<Workload: Workload>> Deref for Script<N> {
    type Target = Cluster<N>;

    fn deref(&self) -> &Cluster<N> {
        &self.cluster
    }
}

impl<N: Node<Workload: Workload>> DerefMut for Script<N> {
    fn deref_mut(&mut self) -> &mut Cluster<N> {
        &mut self.cluster
    }
}

impl<N: Node<Workload: Workload>> fmt::Debug for Script<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Script").field(&self.cluster).finish()
    }
}

impl<T> fmt::Debug for Spawned<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Spawned")
    }
}

/// The source of the nodes of a script. Any fault may hit them.
struct ScriptedNodes<N: Node> {
    nodes: TestedNodes<N>,
    roles: Option<RoleLayout>,
}

impl<N: Node<Workload: Workload>> NodeSource<N> for ScriptedNodes<N> {
    fn read_settings(&self, settings: &Item) -> Result<Raw, ScenarioError> {
        read_settings(settings)
    }

    fn find_roles(&self, _: &dyn Fn() -> Option<Item>) -> Option<RoleLayout> {
        self.roles.clone()
    }

    fn to_config(&self, _: &Scenario) -> N::Config {
        self.nodes.to_sim(&RunSettings::default()).into_nodes().0
    }
}
