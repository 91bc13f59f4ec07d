//! A protocol whose runs are logged.
//! Commands repeat runs to explain or to check them, so only the first of equal runs is logged.

use std::sync::{Arc, Mutex, PoisonError};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::watch::log_sink::LogSink;
use rumormill_node::base::hash::{IndexSet, hash_of};
use rumormill_search::protocol::options::additions_of;
use rumormill_search::protocol::wrapped::wrap;
use rumormill_search::{Protocol, RunOptions};

use super::LogSettings;

/// Which runs of a command are logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoggedRuns {
    /// The first run of a seed.
    OneSeed,
    /// The first run of each seed, marked with the seed.
    ManySeeds,
    /// Each run whose scenario differs from that of the run before.
    EachChange,
}

impl LogSettings {
    /// Returns a protocol that behaves like `protocol`, and logs these runs.
    pub fn attach(&self, protocol: &'static dyn Protocol, runs: LoggedRuns) -> &'static dyn Protocol {
        if self.is_empty() {
            return protocol;
        }

        let logger = RunLogger { settings: self.clone(), runs, logged: Mutex::default() };
        let logged = wrap(protocol, move |scenario, mut options| {
            let additions = additions_of(&mut options);
            // A steered run is left out, because it has faults that its scenario lacks.
            if additions.log.is_none() && additions.steering.is_none() {
                additions.log = logger.open_log(scenario);
            }
            protocol.run_with(scenario, options)
        });
        // Leaked, because commands use a protocol until they exit.
        Box::leak(Box::new(logged))
    }

    /// Repeats a run to log it, if anything is logged.
    pub fn log_run(&self, protocol: &dyn Protocol, scenario: &Scenario) {
        if let Some(log) = self.open(&scenario.members()) {
            protocol.run_with(scenario, RunOptions::logged(log));
        }
    }
}

struct RunLogger {
    settings: LogSettings,
    runs: LoggedRuns,
    /// The seeds that have been logged, or the hash of the last scenario.
    logged: Mutex<IndexSet<u64>>,
}

impl RunLogger {
    /// Returns the log for a run, or `None` if the run is a repetition.
    fn open_log(&self, scenario: &Scenario) -> Option<Arc<dyn LogSink>> {
        let mut logged = self.logged.lock().unwrap_or_else(PoisonError::into_inner);
        let key = match self.runs {
            LoggedRuns::OneSeed | LoggedRuns::ManySeeds => scenario.seed,
            LoggedRuns::EachChange => {
                let hash = hash_of(&scenario.to_concise_json());
                logged.retain(|last_hash| *last_hash == hash);
                hash
            }
        };

        if !logged.insert(key) {
            return None;
        }

        drop(logged);
        match self.runs {
            LoggedRuns::OneSeed | LoggedRuns::EachChange => self.settings.open(&scenario.members()),
            LoggedRuns::ManySeeds => self.settings.with_seed(scenario.seed).open(&scenario.members()),
        }
    }
}
