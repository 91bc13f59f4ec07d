//! The hosts of a test as a subject, which hands the test's session to each run.

use std::sync::{Arc, Weak};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::{Item, Raw, ScenarioError};
use rumormill_engine::scenario::source::NodeSource;
use rumormill_engine::scenario::traits::{Patience, RarePathOwner, Traits, Wording};
use rumormill_engine::sim::Setup;
use rumormill_node::node::Invariants;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_steps::judge::workload::Settings;
use rumormill_steps::search::execution::build::NodeSubject;
use rumormill_steps::session::link::Link;

use super::machine::Machine;
use super::run::Config;
use crate::Test;
use crate::simulation::session::Session;

const TRAITS: Traits = Traits {
    rare_paths: RarePathOwner::Simulator,
    sends_packets: true,
    has_steps: true,
    ends_its_runs: true,
    can_claim_outages: false,
    patience: Patience::Unlimited,
    wording: Wording::HostCalls,
    own_folder: Some("host-failures"),
    ..Traits::OF_NODES
};

pub(crate) fn open_session(test: Test) -> Arc<Session> {
    Session::new(test, |session| Box::new(to_subject(session)))
}

pub(crate) fn to_subject(session: Weak<Session>) -> NodeSubject<Machine> {
    NodeSubject::new(Hosts(session))
}

/// The session owns its subject, so this reference is weak.
struct Hosts(Weak<Session>);

impl Hosts {
    fn session(&self) -> Arc<Session> {
        self.0.upgrade().expect("a session outlives its runs")
    }

    fn link(&self, mut config: Config) -> Config {
        config.session = Link(Some(self.session()));
        config
    }
}

impl NodeSource<Machine> for Hosts {
    fn traits(&self) -> Option<Traits> {
        Some(TRAITS)
    }

    fn read_settings(&self, settings: &Item) -> Result<Raw, ScenarioError> {
        settings.read::<Config>().map(|config| Raw::of_config(&config))
    }

    fn find_roles(&self, settings: &dyn Fn() -> Option<Item>) -> Option<RoleLayout> {
        RoleLayout::of::<Machine>(&self.link(settings()?.read().ok()?))
    }

    fn to_config(&self, scenario: &Scenario) -> Config {
        self.link(scenario.protocol_config())
    }

    fn to_load(&self, scenario: &Scenario) -> Settings {
        Settings::of_run(scenario, self.session())
    }

    /// The first host creates the conditions of its run, so each is found through a host.
    fn begin_run(&self, _: &Scenario, _: &mut Setup<Machine>) -> Invariants<Machine> {
        let mut invariants = Invariants::<Machine>::new();
        for (index, name) in self.session().machines.invariant_names.iter().enumerate() {
            invariants = invariants.always(name, move |view| match view.nodes().next() {
                Some((_, machine)) => machine.run.sim.invariants[index].1.borrow_mut()(),
                None => Ok(()),
            });
        }
        invariants
    }
}
