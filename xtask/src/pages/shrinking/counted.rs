//! A protocol that counts its runs and their events, so that the measurement does not rely on the shrinker's
//! own books.

use std::sync::atomic::{AtomicU64, Ordering};

use rumormill::Value;
use rumormill::run::{Protocol, RunOptions, Summary};
use rumormill::scenario::document::ScenarioError;
use rumormill::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::run::{DrawnSchedule, RepeatedRuns};
use rumormill_engine::scenario::document::Document;

/// The work of some runs.
#[derive(Default)]
pub(super) struct Work {
    pub(super) runs: AtomicU64,
    pub(super) events: AtomicU64,
}

/// A protocol that adds each of its runs to `work`.
pub(super) struct Counted<'a> {
    pub(super) protocol: &'a dyn Protocol,
    pub(super) work: &'a Work,
}

impl Counted<'_> {
    fn count(&self, summary: Summary) -> Summary {
        self.work.runs.fetch_add(1, Ordering::Relaxed);
        self.work.events.fetch_add(summary.counters.events, Ordering::Relaxed);
        summary
    }
}

impl Protocol for Counted<'_> {
    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        self.protocol.in_full(scenario, document)
    }

    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule {
        self.protocol.drawn(scenario)
    }

    fn keys_of(&self, operation: &ExplicitOperation) -> Vec<Value> {
        self.protocol.keys_of(operation)
    }

    fn run_with(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
        self.count(self.protocol.run_with(scenario, options))
    }

    fn trials<'a>(&'a self, _: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        unreachable!("the shrinker makes no runs that could not be counted")
    }

    fn tells_stories(&self) -> bool {
        self.protocol.tells_stories()
    }
}
