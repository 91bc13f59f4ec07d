//! A protocol whose runs are logged.
//! Commands repeat runs to explain or to check them, so only the first of equal runs is logged.

use std::sync::{Arc, Mutex, PoisonError};

use rumormill_engine::run::search::protocol::options::additions_of;
use rumormill_engine::run::{DrawnSchedule, MissingDurable, Protocol, RepeatedRuns, RunOptions, Summary};
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::{Choice, ExplicitOperation, Scenario};
use rumormill_engine::sim::step::Clients;
use rumormill_engine::watch::log_sink::LogSink;
use rumormill_node::base::hash::{IndexSet, hash_of};
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::value::Value;

use super::LogSettings;

/// Which runs of a command are logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LoggedRuns {
    /// The first run of a seed.
    OneSeed,
    /// The first run of each seed, marked with the seed.
    ManySeeds,
    /// Each run whose scenario differs from that of the run before.
    EachChange,
}

impl LogSettings {
    /// Returns a protocol that behaves like `protocol`, and logs these runs.
    pub(crate) fn attach(&self, protocol: &'static dyn Protocol, runs: LoggedRuns) -> &'static dyn Protocol {
        if self.is_empty() {
            return protocol;
        }
        // Leaked, because commands use a protocol until they exit.
        Box::leak(Box::new(LoggedProtocol {
            protocol,
            settings: self.clone(),
            runs,
            logged: Mutex::default(),
        }))
    }

    /// Repeats a run to log it, if anything is logged.
    pub(crate) fn log_run(&self, protocol: &dyn Protocol, scenario: &Scenario) {
        if let Some(log) = self.open(&scenario.members()) {
            protocol.run_with(scenario, RunOptions::logged(log));
        }
    }
}

struct LoggedProtocol {
    protocol: &'static dyn Protocol,
    settings: LogSettings,
    runs: LoggedRuns,
    /// The seeds that have been logged, or the hash of the last scenario.
    logged: Mutex<IndexSet<u64>>,
}

impl LoggedProtocol {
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

impl Protocol for LoggedProtocol {
    fn run_with(&self, scenario: &Scenario, mut options: RunOptions<'_>) -> Summary {
        let additions = additions_of(&mut options);
        // A steered run is left out, because it has faults that its scenario lacks.
        if additions.log.is_none() && additions.steering.is_none() {
            additions.log = self.open_log(scenario);
        }
        self.protocol.run_with(scenario, options)
    }

    fn role_layout(&self, protocol: &Choice) -> Option<RoleLayout> {
        self.protocol.role_layout(protocol)
    }

    fn has_streams(&self) -> bool {
        self.protocol.has_streams()
    }

    fn has_files(&self) -> bool {
        self.protocol.has_files()
    }

    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        self.protocol.in_full(scenario, document)
    }

    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule {
        self.protocol.drawn(scenario)
    }

    fn resolve(&self, scenario: &Scenario) -> Option<Scenario> {
        self.protocol.resolve(scenario)
    }

    fn keys_of(&self, operation: &ExplicitOperation) -> Vec<Value> {
        self.protocol.keys_of(operation)
    }

    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        self.protocol.trials(scenario)
    }

    fn find_missing_durable(&self, scenario: &Scenario) -> Vec<MissingDurable> {
        self.protocol.find_missing_durable(scenario)
    }

    fn arguments(&self) -> &str {
        self.protocol.arguments()
    }

    fn announce_comparison(&self, scenario: &Scenario) {
        self.protocol.announce_comparison(scenario);
    }

    fn locate_clients(&self) -> Clients {
        self.protocol.locate_clients()
    }

    fn tells_stories(&self) -> bool {
        self.protocol.tells_stories()
    }
}
