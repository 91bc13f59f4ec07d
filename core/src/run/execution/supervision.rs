//! Supervises the handlers of nodes in Rust, so that an endless loop or a stack overflow names its run.
//!
//! Runs register here, and a [`watchdog`] thread looks at them. Nothing can stop a handler, so the watchdog
//! reports it and ends the process. No information flows back into a run.

use std::io;
use std::sync::{Arc, Barrier, Mutex};
use std::thread::{Builder, Thread};

use rumormill_node::internal::label_of;

use crate::base::id::NodeId;
use crate::base::rng::Reseed;
use crate::base::thread_pool::lock;
use crate::run::search::protocol::Protocol;
use crate::run::search::walks::Walk;
use crate::scenario::Scenario;
use crate::sim::deviations::Deviation;
use crate::sim::handler_status::HandlerStatus;
use crate::sim::script::driver::{SharedDriver, lock_driver};

mod aborts;
mod input;
pub(crate) mod report;
mod thread_usage;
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
    delay: Mutex<watchdog::Delay>,
}

/// All that is needed to repeat a run.
#[derive(Clone)]
struct Recipe {
    protocol: &'static dyn Protocol,
    scenario: Scenario,
    reseed: Option<Reseed>,
    driver: Option<SharedDriver>,
    walk: Option<Arc<Mutex<Walk>>>,
}

impl Recipe {
    /// Returns the recipe with what scripts or a walk have added so far.
    /// Neither is locked while a handler runs.
    fn with_fired_faults(mut self) -> Recipe {
        if let Some(driver) = self.driver.take() {
            self.scenario.faults.extend(lock_driver(&driver).fired().iter().map(|fired| fired.fault.clone()));
        }
        if let Some(walk) = self.walk.take() {
            self.scenario = lock(&walk).to_unfinished_scenario(self.protocol, &self.scenario);
        }
        self
    }
}

/// A guard that supervises the simulations which report to its [`status`](Supervision::status). They must
/// run on the thread that has created it.
pub(crate) struct Supervision(Arc<SupervisedRun>);

impl Supervision {
    pub(crate) fn of_scenario(protocol: &'static dyn Protocol, scenario: &Scenario) -> Supervision {
        Supervision::begin(
            scenario.seed,
            Some(Recipe { protocol, scenario: scenario.clone(), reseed: None, driver: None, walk: None }),
        )
    }

    pub(crate) fn of_cluster(seed: u64) -> Supervision {
        Supervision::begin(seed, None)
    }

    fn begin(seed: u64, recipe: Option<Recipe>) -> Supervision {
        watchdog::start();
        let run = Arc::new(SupervisedRun {
            status: Arc::default(),
            thread: NodeThread::current(),
            labels: (0..).map(NodeId).map_while(label_of).collect(),
            seed,
            recipe: Mutex::new(recipe),
            delay: Mutex::default(),
        });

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

    /// Records what adds faults to the scenario.
    pub(crate) fn follow(&self, driver: Option<SharedDriver>) {
        if let Some(recipe) = &mut *lock(&self.0.recipe) {
            recipe.driver = driver;
        }
    }

    /// Records what adds faults and requests to the scenario.
    pub(crate) fn follow_walk(&self, walk: Arc<Mutex<Walk>>) {
        if let Some(recipe) = &mut *lock(&self.0.recipe) {
            recipe.walk = Some(walk);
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

/// Spawns a thread, and waits until it runs. After a stack overflow, the standard library holds a lock
/// without which no thread can start or end, so all that a report needs must run before the first handler
/// does.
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
