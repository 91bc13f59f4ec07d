//! The nodes of a test as a subject, which owns the test's closure and calls it for each run.
//!
//! A simulator is compiled only if a call of the test names its function here. So a test has either the one
//! for its workload, or the one for its clients.

use std::sync::Arc;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::{Item, Raw, ScenarioError};
use rumormill_engine::scenario::source::NodeSource;
use rumormill_engine::scenario::traits::Traits;
use rumormill_engine::sim::Setup;
use rumormill_engine::workload::Workload;
use rumormill_node::Node;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::node::upgrade::rollout::find_rollout;
use rumormill_node::node::{Interface as _, Invariants, View};
use rumormill_search::Protocol;
use rumormill_search::execution::build::NodeSubject;

use super::Describe;
use super::convergence::{Convergence, Copies, NodeValues};
use super::machine::Machine;
use super::session::{NodeSession, RunSettings};
use super::sim::Sim;
use crate::judge::workload::Settings;
use crate::outline::Outline;
use crate::plan::Chosen;
use crate::session::ChannelPromise;
use crate::session::link::{Link, RunSlot};
use crate::session::remedy::Remedy;

/// A test that is ready to run, without the type of its nodes.
pub(super) struct OpenTest {
    pub(super) session: Arc<NodeSession>,
    pub(super) protocol: Box<dyn Protocol>,
    pub(super) ambient: AmbientKind,
}

/// A function that chooses the simulator of a test.
pub(super) type ToSubject<N> = fn(TestedNodes<N>) -> Box<dyn Protocol>;

/// Calls the closure of a test for the first time. The test does not check the `waived` promises.
///
/// # Panics
/// If the test is not valid, or checks nothing.
#[track_caller]
pub(super) fn open<N: Node>(name: &str, describe: &Describe<N>, waived: &[ChannelPromise]) -> OpenTest {
    let sim = Sim::new(describe, waived, Chosen::new());
    // Nodes with their own requests have no other simulator, so naming this one costs nothing.
    let to_subject =
        if const { N::Workload::IS_API } { Some(with_clients as ToSubject<N>) } else { sim.to_subject };

    let session = Arc::new(NodeSession::new(name, sim));
    let to_subject = to_subject.expect(
        "this test has neither a workload nor clients; call `sim.workload()`, or add idle ones: \
         `sim.clients(\"idle\", 1, async |_| Ok(()))`",
    );
    let nodes =
        TestedNodes { session: Arc::clone(&session), describe: Arc::clone(describe), waived: waived.into() };
    OpenTest { session, protocol: to_subject(nodes), ambient: AmbientKind::of::<N>() }
}

pub(super) fn with_workload<N: Node<Workload: Workload>>(nodes: TestedNodes<N>) -> Box<dyn Protocol> {
    Box::new(NodeSubject::new(WithWorkload(nodes)))
}

pub(super) fn with_clients<N: Node>(nodes: TestedNodes<N>) -> Box<dyn Protocol> {
    Box::new(NodeSubject::new(WithClients(Arc::new(nodes))))
}

/// The closure of a test, and what its runs share.
pub(super) struct TestedNodes<N: Node> {
    pub(super) session: Arc<NodeSession>,
    describe: Describe<N>,
    waived: Vec<ChannelPromise>,
}

impl<N: Node> TestedNodes<N> {
    /// Calls the closure of a test for the first time, for a script.
    #[track_caller]
    pub(super) fn of_script(name: &str, describe: Describe<N>) -> TestedNodes<N> {
        let mut sim = Sim::new(&describe, &[], Chosen::new());
        sim.plan.has_script = true;
        TestedNodes { session: Arc::new(NodeSession::new(name, sim)), describe, waived: Vec::new() }
    }

    /// Calls the closure for a run with these settings.
    pub(super) fn to_sim(&self, settings: &RunSettings) -> Sim<N> {
        let session = &self.session;
        let mut sim = Sim::new(&self.describe, &self.waived, settings.choices.clone());
        sim.plan.warmup = session.outline.warmup;
        sim.plan.has_script = session.outline.has_script;
        let is_same = Outline::of(&sim.plan) == session.outline;
        assert!(is_same, "the closure of `Test::new` must add the same nodes, clients and steps in each run");

        if let Some(rollout) = find_rollout::<N>(sim.config()) {
            rollout.report_to(&session.findings.upgrades);
        }

        for (index, (check, seen)) in sim.convergences.iter_mut().zip(&session.seen_copies).enumerate() {
            let copy_count = settings.copy_counts.get(index).copied().unwrap_or(0);
            let node_count = session.node_count() as usize;
            check.copies = seen.clone().map(|seen| Copies { copy_count, node_count, seen });
        }

        sim.mailbox.remedy.set(settings.remedy);
        for role in &mut sim.plan.roles {
            role.reconnects |= settings.remedy == Some(Remedy::Reconnect);
        }
        sim
    }
}

pub(super) fn read_settings(settings: &Item) -> Result<Raw, ScenarioError> {
    settings.read::<RunSettings>().map(|settings| Raw::of_config(&settings))
}

/// The source of the user's own nodes, whose clients are those of their workload.
struct WithWorkload<N: Node>(TestedNodes<N>);

impl<N: Node<Workload: Workload>> NodeSource<N> for WithWorkload<N> {
    fn traits(&self) -> Option<Traits> {
        Some(self.0.session.to_traits())
    }

    fn read_settings(&self, settings: &Item) -> Result<Raw, ScenarioError> {
        read_settings(settings)
    }

    fn find_roles(&self, _: &dyn Fn() -> Option<Item>) -> Option<RoleLayout> {
        Some(self.0.session.layout.clone())
    }

    fn to_config(&self, scenario: &Scenario) -> N::Config {
        self.0.to_sim(&scenario.protocol_config()).into_nodes().0
    }

    /// The settings and the checks come from one call of the closure, because they may share state.
    fn begin_run(&self, scenario: &Scenario, setup: &mut Setup<N>) -> Invariants<N> {
        let sim = self.0.to_sim(&scenario.protocol_config());
        let invariants = sim.take_invariants();
        let (config, checks) = sim.into_nodes();
        setup.config = config;
        if checks.is_empty() {
            return invariants;
        }
        invariants.eventually("the nodes converge", move |view| check_convergence(&checks, view))
    }
}

fn check_convergence<N: Node>(checks: &[Convergence<N>], view: View<'_, N>) -> Result<(), String> {
    let mut values = NodeValues::default();
    for (id, node) in view.nodes() {
        values.update(checks, id, node);
    }
    values.find_divergence(checks).map_or(Ok(()), |it| Err(format!("{} ({})", it.text, it.place)))
}

/// The source of the machines of a test with clients.
struct WithClients<N: Node>(Arc<TestedNodes<N>>);

impl<N: Node> NodeSource<Machine<N>> for WithClients<N> {
    fn traits(&self) -> Option<Traits> {
        Some(self.0.session.to_traits())
    }

    fn read_settings(&self, settings: &Item) -> Result<Raw, ScenarioError> {
        read_settings(settings)
    }

    fn find_roles(&self, _: &dyn Fn() -> Option<Item>) -> Option<RoleLayout> {
        Some(self.0.session.layout.clone())
    }

    fn to_config(&self, scenario: &Scenario) -> <Machine<N> as Node>::Config {
        (
            Link(Some(Arc::clone(&self.0))),
            Link(Some(Arc::new(scenario.protocol_config()))),
            RunSlot::default(),
        )
    }

    fn to_load(&self, scenario: &Scenario) -> Settings {
        Settings::of_run(scenario, self.0.session.clone())
    }

    fn begin_run(&self, _: &Scenario, setup: &mut Setup<Machine<N>>) -> Invariants<Machine<N>> {
        if setup.is_lean
            && let (_, Link(Some(settings)), _) = &mut setup.config
        {
            Arc::make_mut(settings).is_uncounted = true;
        }
        if !self.0.session.has_invariants {
            return Machine::invariants();
        }

        // The invariants of the test share state with its steps, so both come from one call of its closure.
        Machine::to_invariants(Machine::<N>::find_run(&setup.config, &setup.members).sim.take_invariants())
    }
}
