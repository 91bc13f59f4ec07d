//! Supervises a simulation, so that the report of a handler that loops, crashes or exits has its run.

use std::sync::{Arc, Mutex};

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::Reseed;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Observer;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_harness::handler_status::HandlerStatus;
use rumormill_harness::supervision::Registration;
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::id::labels::label_of;
use rumormill_node::node::roles::layout::RoleLayout;

mod input;
pub mod report;

use report::NodeRun;

/// Runs a scenario again, with an observer.
type Repeat = Arc<dyn Fn(&Scenario, Option<Reseed>, &mut dyn Observer) + Send + Sync>;

/// Writes into a scenario what scripts or a walk have added to its run so far.
/// It must take no lock that is held while a handler runs.
type Amend = Arc<dyn Fn(&mut Scenario) + Send + Sync>;

/// All that is needed to repeat a run.
#[derive(Clone)]
struct Recipe {
    repeat: Repeat,
    /// The full name of the type of the nodes.
    node_type: &'static str,
    roles: Option<Arc<RoleLayout>>,
    scenario: Scenario,
    reseed: Option<Reseed>,
    amend: Option<Amend>,
}

impl Recipe {
    fn into_amended(mut self) -> Recipe {
        if let Some(amend) = self.amend.take() {
            amend(&mut self.scenario);
        }
        self
    }
}

/// A guard that supervises the simulations which report to its [`status`](Supervision::status). They must
/// run on the thread that has created it.
pub struct Supervision {
    run: Arc<NodeRun>,
    registration: Registration,
}

impl Supervision {
    pub(crate) fn of_scenario(
        scenario: &Scenario,
        node_type: &'static str,
        roles: Option<Arc<RoleLayout>>,
        repeat: Repeat,
    ) -> Supervision {
        let recipe =
            Recipe { repeat, node_type, roles, scenario: scenario.clone(), reseed: None, amend: None };
        Supervision::begin(scenario.seed, Some(recipe))
    }

    pub fn of_cluster(seed: u64) -> Supervision {
        Supervision::begin(seed, None)
    }

    /// `recipe` is `None` if the run cannot be repeated.
    fn begin(seed: u64, recipe: Option<Recipe>) -> Supervision {
        let labels = (0..).map(NodeId).map_while(label_of).collect();
        let run = Arc::new(NodeRun { labels, recipe: Mutex::new(recipe) });
        Supervision { registration: Registration::begin(seed, run.clone()), run }
    }

    /// Records how the next run differs from the scenario.
    pub(crate) fn vary(&self, deviations: &[Deviation], reseed: Option<Reseed>) {
        if let Some(recipe) = &mut *lock(&self.run.recipe) {
            deviations.clone_into(&mut recipe.scenario.deviations);
            recipe.reseed = reseed;
        }
    }

    /// Records what adds faults and requests to the scenario. See [`Amend`].
    pub(crate) fn follow(&self, amend: impl Fn(&mut Scenario) + Send + Sync + 'static) {
        if let Some(recipe) = &mut *lock(&self.run.recipe) {
            recipe.amend = Some(Arc::new(amend));
        }
    }

    pub fn status(&self) -> &Arc<HandlerStatus> {
        self.registration.status()
    }
}
