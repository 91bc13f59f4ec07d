//! Finds the varied settings and the rare paths that a failure needs.
//!
//! Another value also shifts the timing, which alone cures most shrunk runs. So a value only counts as a cure
//! if the neighbours of its run lack the failure, too, and so do the run before shrinking and some new ones,
//! which have many more chances to show it.

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::FoundRun;
use rumormill_engine::sim::fault::Nemesis;
use rumormill_engine::sim::fault::table::KindRow;
use rumormill_engine::sim::script::scale;
use rumormill_engine::workload::Verdict;
use serde_json::Value;

use super::Finding;
use crate::judging::summary::{has_judged, identify_failure};
use crate::plan::loads::find_time_limit;
use crate::retest::neighbours::has_failure_nearby;
use crate::retest::{EVENTS_FACTOR, Trial};
use crate::shrink::End;
use crate::variation::{Alternatives, list_alternatives};

/// The number of new runs that must lack the failure, too, and the faults in each.
const NEW_RUN_COUNT: u64 = 64;
const FAULTS_PER_NEW_RUN: f64 = 8.0;

/// Maximum number of requests in those runs together.
const MAX_NEW_REQUESTS: usize = 10_000;

/// What a failure needs besides its faults.
#[derive(Debug, Default)]
pub struct Needs {
    /// One entry for each setting or rare path.
    pub words: Vec<String>,
    /// Whether the tests of all settings and rare paths have ended in time.
    pub is_complete: bool,
}

impl Finding<'_> {
    /// Returns words such as "SLOTS=2" for each setting or rare path that has an alternative without the
    /// failure.
    ///
    /// If the search has stopped or the time is over, the variables of a system cannot be tested. Then those
    /// are named that the search has not reset to their first value.
    pub fn list_needs(&self, end: End, keep_going: &dyn Fn() -> bool) -> Needs {
        let scenario = &self.file.scenario;
        let is_cure = |other: &Scenario| keep_going() && self.is_cure(other, keep_going) && keep_going();
        let mut needs = Needs { words: Vec::new(), is_complete: true };
        for Alternatives { words, scenarios } in list_alternatives(scenario) {
            if scenarios.iter().any(is_cure) {
                needs.words.push(words);
            }
            needs.is_complete = keep_going();
        }

        let Some(system) = &scenario.system else { return needs };
        for (name, drawn) in system.draw_settings(scenario.seed) {
            let Some(values) = system.vary.get(&name).filter(|values| values.contains(&drawn)) else {
                continue;
            };

            let is_cured_by = |value: &Value| *value != drawn && is_cure(&self.with_variable(&name, value));
            let is_needed = (end == End::FixedPoint && values.iter().any(is_cured_by))
                || ((end == End::Stopped || !keep_going()) && values.first() != Some(&drawn));
            if is_needed {
                needs.words.push(format!("{name}={drawn}"));
            }
            needs.is_complete = keep_going();
        }
        needs
    }

    fn with_variable(&self, name: &str, value: &Value) -> Scenario {
        let mut other = self.file.scenario.clone();
        other.system.get_or_insert_default().settings.insert(name.to_owned(), value.clone());
        other
    }

    /// Returns whether a scenario is judged and lacks the failure, with its own timing and with others.
    fn is_cure(&self, other: &Scenario, keep_going: &dyn Fn() -> bool) -> bool {
        let identity = &identify_failure(&self.file.scenario, self.summary).unwrap_or_default();
        let kind = self.summary.problems.first().map_or("", |problem| &*problem.kind);
        let anchors = self.file.anchors.as_deref().unwrap_or_default();

        let max_events = other.max_events.saturating_mul(EVENTS_FACTOR);
        let first = Trial::run(self.protocol, Scenario { max_events, ..other.clone() });
        let has_started = first.summary.verdict == Verdict::Pass || first.summary.ended > Time::ZERO;
        // Steps are judged even if shrinking has left too few for a verdict.
        (first.summary.verdict != Verdict::Unknown || other.traits.has_steps)
            && has_started
            && has_judged(&first.summary, kind)
            && !has_failure_nearby(self.protocol, first, anchors, &self.file.found, identity, keep_going)
            && keep_going()
            && !self.has_original_failure(other, identity, keep_going)
            && !self.has_failure_in_new_runs(other, identity, keep_going)
    }

    /// Returns whether runs with the settings of another scenario have the failure, if they draw new requests
    /// and faults of the same kinds. A setting may move the bug to nodes that the listed faults do not hit.
    fn has_failure_in_new_runs(
        &self,
        other: &Scenario,
        identity: &str,
        keep_going: &dyn Fn() -> bool,
    ) -> bool {
        let original = self.original;
        if original.traits.is_costly() {
            return false;
        }
        let Some(length) = find_time_limit(original) else { return false };

        let mut kinds: Vec<_> = original.faults.iter().map(|it| KindRow::of_fault(&it.fault).kind).collect();
        kinds.sort_by_key(|kind| kind.name());
        kinds.dedup();
        let interval = scale(length, 1.0 / FAULTS_PER_NEW_RUN).max(Span::from_millis(1));
        let nemesis = Nemesis { kinds, interval, delay: Span::ZERO, ..Nemesis::default() };
        let base = Scenario {
            protocol: other.protocol.clone(),
            operations: None,
            nemesis: Some(nemesis).filter(|nemesis| !nemesis.kinds.is_empty()),
            ..original.without_faults()
        };

        let request_count = original.operations.as_ref().map_or(0, Vec::len).max(1);
        let run_count = NEW_RUN_COUNT.min((MAX_NEW_REQUESTS / request_count) as u64);
        (0..run_count).take_while(|_| keep_going()).any(|seed| {
            let scenario = Scenario { seed, ..base.clone() };
            identify_failure(&scenario, &self.protocol.run_for(&scenario, &[])).as_deref() == Some(identity)
        })
    }

    /// Returns whether the original scenario has the failure with the settings of another.
    fn has_original_failure(&self, other: &Scenario, identity: &str, keep_going: &dyn Fn() -> bool) -> bool {
        let mut scenario = Scenario { protocol: other.protocol.clone(), ..self.original.clone() };
        if let (Some(system), Some(other_system)) = (&mut scenario.system, &other.system) {
            system.settings = other_system.draw_settings(other.seed);
        }
        // A large run of a program is too slow for neighbours.
        if scenario.traits.is_costly() {
            return identify_failure(&scenario, &self.protocol.run_without_digest(&scenario)).as_deref()
                == Some(identity);
        }

        let first = Trial::run(self.protocol, scenario);
        has_failure_nearby(self.protocol, first, &[], &FoundRun::default(), identity, keep_going)
    }
}
