//! Supervises the handlers of nodes in Rust, so that an endless loop, a crash or an exit names its run.
//!
//! Runs register here, and a [`watchdog`] thread looks at them. Nothing can stop a handler, so the watchdog
//! reports it and ends the process. No information flows back into a run.

use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Barrier, Mutex};
use std::thread::{Builder, Thread};

use rumormill_node::internal::{RoleLayout, label_of};

use super::panics::record_panics_in;
use crate::base::id::NodeId;
use crate::base::rng::Reseed;
use crate::base::thread_pool::lock;
use crate::scenario::{Choice, Scenario};
use crate::sim::Observer;
use crate::sim::deviations::Deviation;
use crate::sim::handler_status::HandlerStatus;

mod aborts;
#[cfg(unix)]
mod crashes;
mod exits;
mod input;
pub(crate) mod report;
mod thread_usage;
pub(crate) mod unreported;
mod wait_clock;
mod watchdog;

use thread_usage::NodeThread;

/// The runs that are under way in this process.
static RUNS: Mutex<Vec<Arc<SupervisedRun>>> = Mutex::new(Vec::new());

/// What a report needs to know about a run whose thread no longer responds.
struct SupervisedRun {
    status: Arc<HandlerStatus>,
    thread: Arc<NodeThread>,
    labels: Vec<String>,
    seed: u64,
    /// `None` if a test controls the cluster.
    recipe: Mutex<Option<Recipe>>,
    /// Only a run of replicas has this, which has steps in place of handlers.
    steps: Option<StepReporter>,
    delay: Mutex<watchdog::Delay>,
    /// Whether its thread has called `process::exit`.
    has_exited: AtomicBool,
}

/// Describes a run without nodes whose last step does not return.
pub(crate) struct StepReporter {
    /// Returns the subject of a sentence about that step.
    pub(crate) name_call: Box<dyn Fn() -> String + Send + Sync>,
    /// Saves the run, and returns its diagram and the row with its file.
    pub(crate) draw_and_save: Box<dyn Fn() -> String + Send + Sync>,
}

/// Runs a scenario again, with an observer.
type Repeat = fn(&Scenario, Option<Reseed>, &mut dyn Observer);

/// Returns the roles of the nodes, if they have any.
type FindRoles = fn(&Choice) -> Option<RoleLayout>;

/// Writes into a scenario what scripts or a walk have added to its run so far.
/// It must take no lock that is held while a handler runs.
type Amend = Arc<dyn Fn(&mut Scenario) + Send + Sync>;

/// All that is needed to repeat a run.
#[derive(Clone)]
struct Recipe {
    repeat: Repeat,
    /// The full name of the type of the nodes.
    node_type: &'static str,
    find_roles: FindRoles,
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
pub(crate) struct Supervision(Arc<SupervisedRun>);

impl Supervision {
    pub(crate) fn of_scenario(
        scenario: &Scenario,
        node_type: &'static str,
        find_roles: FindRoles,
        repeat: Repeat,
    ) -> Supervision {
        let recipe =
            Recipe { repeat, node_type, find_roles, scenario: scenario.clone(), reseed: None, amend: None };
        Supervision::begin(scenario.seed, Some(recipe), None)
    }

    pub(crate) fn of_cluster(seed: u64) -> Supervision {
        Supervision::begin(seed, None, None)
    }

    pub(crate) fn of_steps(seed: u64, reporter: StepReporter) -> Supervision {
        Supervision::begin(seed, None, Some(reporter))
    }

    /// Registers a run on the current thread, and starts the watchdog if it is not running yet.
    /// `recipe` is `None` if the run cannot be repeated.
    fn begin(seed: u64, recipe: Option<Recipe>, steps: Option<StepReporter>) -> Supervision {
        watchdog::start();
        let run = Arc::new(SupervisedRun {
            status: Arc::default(),
            thread: NodeThread::current(),
            labels: (0..).map(NodeId).map_while(label_of).collect(),
            seed,
            recipe: Mutex::new(recipe),
            steps,
            delay: Mutex::default(),
            has_exited: AtomicBool::new(false),
        });

        exits::watch(&run.thread);
        record_panics_in(&run.status);
        lock(&RUNS).push(Arc::clone(&run));
        Supervision(run)
    }

    /// Records how the next run differs from the scenario.
    pub(crate) fn vary(&self, deviations: &[Deviation], reseed: Option<Reseed>) {
        if let Some(recipe) = &mut *lock(&self.0.recipe) {
            deviations.clone_into(&mut recipe.scenario.deviations);
            recipe.reseed = reseed;
        }
    }

    /// Records what adds faults and requests to the scenario. See [`Amend`].
    pub(crate) fn follow(&self, amend: impl Fn(&mut Scenario) + Send + Sync + 'static) {
        if let Some(recipe) = &mut *lock(&self.0.recipe) {
            recipe.amend = Some(Arc::new(amend));
        }
    }

    pub(crate) fn status(&self) -> &Arc<HandlerStatus> {
        &self.0.status
    }
}

impl Drop for Supervision {
    fn drop(&mut self) {
        lock(&RUNS).retain(|run| !Arc::ptr_eq(run, &self.0));
    }
}

/// Spawns a thread, and waits until it runs.
///
/// After a stack overflow, the standard library holds a lock without which no thread can start or end. So
/// every thread that a report needs must be running before the first handler is called.
fn spawn_and_wait(stack_bytes: usize, work: Box<dyn FnOnce() + Send>) -> io::Result<Thread> {
    let started = Arc::new(Barrier::new(2));
    let of_thread = Arc::clone(&started);
    let handle = Builder::new().stack_size(stack_bytes).spawn(move || {
        of_thread.wait();
        work();
    })?;
    started.wait();
    Ok(handle.thread().clone())
}
