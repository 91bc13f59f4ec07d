//! The number of events that a run of a hunt may use, so that nodes which never come to rest cannot stall it.
//!
//! Events of nodes in Rust are cheap, so their budget is one that no correct run needs, and to use it up is a
//! failure. That of a program is small, and leaves the run without a verdict. Servers have a latency, which
//! limits their events.

use rumormill_engine::scenario::{DEFAULT_MAX_EVENTS, Scenario};
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_search::Summary;
use rumormill_search::plan::pace::Cost;

use crate::campaign::save::has_key;
use crate::campaign::settings::{NodeKind, Settings};

const KEY: &str = "max_events";

/// The factor by which the first run may exceed the least budget, or a message on each link for each request.
/// Nothing is known about its cost.
const FIRST_RUN_FACTOR: u64 = 20;

/// The budget of a hunt's runs.
#[derive(Clone, Copy, Debug)]
pub(in crate::campaign) struct EventBudget {
    /// How many times as many events as without faults a run may use, and how many in any case.
    factor: f64,
    least: u64,
}

impl EventBudget {
    /// Returns `None` if the runs keep their own limit, as when the user has chosen one.
    pub(in crate::campaign) fn new(settings: &Settings) -> Option<EventBudget> {
        let is_given =
            settings.scenario_file.as_ref().is_some_and(|file| has_key(file, KEY)) || settings.replaces(KEY);
        match settings.nodes {
            _ if is_given => None,
            NodeKind::Rust => Some(EventBudget { factor: 1_000.0, least: 5_000_000 }),
            NodeKind::Program { has_sockets: false, .. } => {
                Some(EventBudget { factor: 100.0, least: 50_000 })
            }
            NodeKind::Program { has_sockets: true, .. } | NodeKind::Servers(_) => None,
        }
    }

    /// Limits a scenario with so many requests in so many seconds. `cost` is `None` before the first run.
    pub(in crate::campaign) fn apply(
        self,
        scenario: &mut Scenario,
        cost: Option<Cost>,
        rate: f64,
        seconds: f64,
    ) {
        let all_seconds = seconds + (scenario.warmup + scenario.settle).as_secs_f64();
        let listed_count = scenario.operations.as_ref().map_or(0, Vec::len) as f64;
        let request_count = listed_count + rate * seconds;
        let link_count = f64::from(scenario.nodes) * f64::from(scenario.nodes);
        let budget = match cost {
            Some(cost) => (self.factor * cost.to_event_count(request_count, all_seconds)) as u64,
            None => {
                FIRST_RUN_FACTOR * self.least.max((request_count * link_count) as u64).min(DEFAULT_MAX_EVENTS)
            }
        };

        scenario.max_events = budget.clamp(self.least, DEFAULT_MAX_EVENTS);
    }
}

/// Returns whether a run has used up its events.
pub(in crate::campaign) fn is_used_up(summary: &Summary) -> bool {
    summary.verdict == Verdict::Fail
        && summary.problems.first().and_then(ProblemKind::of) == Some(ProblemKind::MaxEvents)
}
