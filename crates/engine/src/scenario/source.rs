//! Where the nodes of a run get their settings, their roles and their invariants. Usually these follow from
//! the scenario and the type of the nodes. A test takes them from its closure, which no file can hold.

use rumormill_node::node::roles::layout::RoleLayout;

use super::document::{Item, Raw, ScenarioError};
use super::traits::Traits;
use super::{Choice, Scenario};
use crate::node::{Invariants, Node};
use crate::sim::Setup;
use crate::workload::Workload;

/// The settings of the workload of a node.
pub type LoadOf<N> = <<N as Node>::Workload as Workload>::Config;

/// All that the runs of nodes need besides their scenario.
pub trait NodeSource<N: Node<Workload: Workload>>: Send + Sync {
    /// Returns the traits of the nodes, unless they are those that the scenario has.
    fn traits(&self) -> Option<Traits> {
        None
    }

    /// Checks the settings of the protocol, and returns them with all defaults written out.
    fn read_settings(&self, settings: &Item) -> Result<Raw, ScenarioError>;

    /// Returns the roles of nodes with these settings. `None` if they have none, or if the settings are
    /// invalid.
    fn find_roles(&self, settings: &dyn Fn() -> Option<Item>) -> Option<RoleLayout>;

    /// Returns the settings that the nodes of a checked scenario see.
    fn to_config(&self, scenario: &Scenario) -> N::Config;

    fn to_load(&self, scenario: &Scenario) -> LoadOf<N> {
        scenario.workload_config::<N::Workload>()
    }

    /// Prepares the setup of one run, which may be a copy of an earlier one. Returns the run's invariants.
    fn begin_run(&self, _: &Scenario, _: &mut Setup<N>) -> Invariants<N> {
        N::invariants()
    }
}

impl<N: Node<Workload: Workload>> dyn NodeSource<N> + '_ {
    /// Returns the roles of a protocol. Any seed will do, because all listed values of a setting give the
    /// same roles.
    pub fn layout_of(&self, protocol: &Choice) -> Option<RoleLayout> {
        self.find_roles(&|| protocol.draw_settings(0).ok())
    }
}

/// The source of nodes whose settings are those in the scenario.
pub struct FromScenario;

impl<N: Node<Workload: Workload>> NodeSource<N> for FromScenario {
    fn read_settings(&self, settings: &Item) -> Result<Raw, ScenarioError> {
        settings.read::<N::Config>().map(|config| Raw::of_config(&config))
    }

    fn find_roles(&self, settings: &dyn Fn() -> Option<Item>) -> Option<RoleLayout> {
        if const { N::LIST_ROLES.is_none() } {
            return None;
        }
        RoleLayout::of::<N>(&settings()?.read().ok()?)
    }

    fn to_config(&self, scenario: &Scenario) -> N::Config {
        scenario.protocol_config()
    }
}
