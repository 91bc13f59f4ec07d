//! Finds the varied settings and the rare paths that a failure needs.
//!
//! Another value also shifts the timing, which alone cures most shrunk runs. So a value only counts as a cure
//! if the [neighbours](crate::campaign::neighbours) of its run lack the failure, too, and so does the run
//! before shrinking, which has many more chances to show it.

use std::time::Instant;

use rumormill_core::internal::{Alternatives, AnchoredFault, FoundRun, identify_failure, list_alternatives};
use serde_json::Value;

use super::budget::COSTLY_EVENTS;
use crate::campaign::neighbours::{EVENTS_FACTOR, Search, Trial};
use crate::cancellation::is_past_deadline;
use crate::interrupt::Interrupt;
use crate::report::failures::has_judged;
use crate::results::progress::now;
use crate::results::tally::Cause;
use crate::run::shrink::End;
use crate::run::{Protocol, Summary};
use crate::scenario::Scenario;
use crate::subject::require_start;
use crate::workload::Verdict;

/// The result of shrinking, with what its file says about its faults, and the scenario that it comes from.
pub(super) struct SmallestRun<'a> {
    pub(super) protocol: &'a dyn Protocol,
    pub(super) scenario: &'a Scenario,
    pub(super) summary: &'a Summary,
    pub(super) anchors: &'a [AnchoredFault],
    pub(super) original: &'a Scenario,
    pub(super) found: &'a FoundRun,
    /// The end of the budget, after which no run begins.
    pub(super) deadline: Option<Instant>,
}

/// What a failure needs besides its faults.
#[derive(Default)]
pub(super) struct Needs {
    pub(super) words: Vec<String>,
    /// Whether the tests of all settings and rare paths have ended in time.
    pub(super) is_complete: bool,
}

impl SmallestRun<'_> {
    /// Returns words such as "SLOTS=2" for each setting or rare path that has an alternative without the
    /// failure.
    ///
    /// If the search has stopped or the time is over, the variables of a system cannot be tested. Then those
    /// are named that the search has not reset to their first value.
    pub(super) fn list_needs(&self, end: End, interrupt: &Interrupt) -> Needs {
        let is_too_costly = end == End::Stopped && self.summary.counters.events >= COSTLY_EVENTS;
        let is_over = || is_too_costly || interrupt.is_set() || self.is_late();
        let is_cure = |other: &Scenario| !is_over() && self.is_cure(other) && !is_over();
        let mut needs = Needs { words: Vec::new(), is_complete: true };
        for Alternatives { words, scenarios } in list_alternatives(self.scenario) {
            if scenarios.iter().any(is_cure) {
                needs.words.push(words);
            }
            needs.is_complete = !is_over();
        }

        let Some(system) = &self.scenario.system else { return needs };
        for (name, drawn) in system.draw_settings(self.scenario.seed) {
            let Some(values) = system.vary.get(&name).filter(|values| values.contains(&drawn)) else {
                continue;
            };

            let is_cured_by = |value: &Value| *value != drawn && is_cure(&self.with_variable(&name, value));
            let is_needed = (end == End::FixedPoint && values.iter().any(is_cured_by))
                || ((end == End::Stopped || is_over()) && values.first() != Some(&drawn));
            if is_needed {
                needs.words.push(format!("{name}={drawn}"));
            }
            needs.is_complete = !is_over();
        }
        needs
    }

    fn is_late(&self) -> bool {
        is_past_deadline() || self.deadline.is_some_and(|deadline| now() >= deadline)
    }

    fn with_variable(&self, name: &str, value: &Value) -> Scenario {
        let mut other = self.scenario.clone();
        other.system.get_or_insert_default().settings.insert(name.to_owned(), value.clone());
        other
    }

    /// Returns whether a scenario is judged and lacks the failure, with its own timing and with others.
    fn is_cure(&self, other: &Scenario) -> bool {
        let Cause { identity, kind, .. } = Cause::of_failure(self.scenario, self.summary);
        let max_events = other.max_events.saturating_mul(EVENTS_FACTOR);
        let first = Trial::run(self.protocol, Scenario { max_events, ..other.clone() });
        first.summary.verdict != Verdict::Unknown
            && require_start(&first.summary).is_ok()
            && has_judged(&first.summary, &kind)
            && !Search::finds(self.protocol, first, self.anchors, self.found, identity.clone(), self.deadline)
            && !self.is_late()
            && !self.has_original_failure(other, identity)
    }

    /// Returns whether the original scenario has the failure with the settings of another.
    fn has_original_failure(&self, other: &Scenario, identity: String) -> bool {
        let mut scenario = Scenario { protocol: other.protocol.clone(), ..self.original.clone() };
        if let (Some(system), Some(other_system)) = (&mut scenario.system, &other.system) {
            system.settings = other_system.draw_settings(other.seed);
        }
        // A large run of a program is too slow for neighbours.
        if scenario.program.is_some() {
            return identify_failure(&scenario, &self.protocol.run_without_digest(&scenario))
                == Some(identity);
        }

        let first = Trial::run(self.protocol, scenario);
        Search::finds(self.protocol, first, &[], &FoundRun::default(), identity, self.deadline)
    }
}
