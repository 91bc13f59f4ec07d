//! The runs that an exploration did not make: their number, and the option that includes them.

use std::time::Duration;

use rumormill_node::base::text::format_thousands;
use rumormill_programs::clock::now;
use rumormill_search::explore::{ExploreResults, Explorer, Part, Size};
use serde_json::{Value, json};

use super::ExploreScope;
use super::report::LevelDurations;

/// Maximum time for counting the missing runs after the budget is used up.
const COUNT_TIMEOUT: Duration = Duration::from_secs(2);

/// The first incomplete level of an exploration. A level is all runs with the same number of deviations.
#[derive(Clone, Copy, Debug)]
pub(super) struct RemainingRuns {
    deviations: u32,
    /// The number of all runs with this number of deviations, including those that were made.
    runs: Size,
    /// Whether some runs with this number of deviations were made.
    is_started: bool,
}

impl RemainingRuns {
    /// Counts the runs of the first incomplete level.
    ///
    /// Returns `None` if no more runs are needed, for example because a run has broken the protocol.
    /// Also returns `None` if the level turns out to be empty, after recording that in `results`.
    pub(super) fn count(scope: &ExploreScope<'_>, results: &mut ExploreResults) -> Option<RemainingRuns> {
        let is_needed = scope.shard.is_none() && !results.is_finished() && results.vacuous_reason().is_none();
        let (last_deviations, level) = results.0.last_key_value().filter(|_| is_needed)?;
        let (deviations, is_started) =
            if level.is_complete() { (last_deviations + 1, false) } else { (*last_deviations, true) };
        let previous_runs = deviations.checked_sub(1).map_or(0, |fewer| results.0[&fewer].runs);
        let started_at = now();

        // The timeout applies only to a started level.
        // There the time budget has run out, so the output depends on timing anyway.
        let should_continue =
            || !scope.interrupt.is_set() && (!is_started || now() - started_at < COUNT_TIMEOUT);
        if !should_continue() {
            return None;
        }

        let explorer = Explorer::new(scope.loaded.protocol(), &scope.base, scope.bounds.clone());
        let runs = explorer.size(deviations, previous_runs, &should_continue)?;
        if runs == Size::Exactly(0) && !is_started {
            results.add(deviations, Part::default());
            return None;
        }

        Some(RemainingRuns { deviations, runs, is_started })
    }

    /// Describes the missing runs, and the option that would include them.
    pub(super) fn describe(self, results: &ExploreResults, durations: &LevelDurations) -> String {
        let RemainingRuns { deviations, runs, is_started } = self;
        let subject = match deviations {
            0 => return "even the run without deviations was not made; give a longer --budget".to_owned(),
            1 => format!("{runs} with 1 deviation"),
            _ => format!("{runs} with {deviations} deviations"),
        };
        if !is_started {
            return format!("{subject}; to make them, add --deviations {deviations}");
        }

        let completed = results.0[&deviations].runs;
        let (Size::Exactly(total) | Size::About(total)) = runs;
        let elapsed = durations.get(&deviations).filter(|_| completed > 0);
        let estimate = elapsed.map(|elapsed| elapsed.as_secs_f64() * total as f64 / completed as f64);
        let estimate = estimate.map(format_duration);
        let eta = estimate.map_or(String::new(), |duration| format!(", and all would take about {duration}"));
        format!("{subject}; {} were made{eta}; give a longer --budget", format_thousands(completed))
    }

    pub(super) fn to_json(self) -> Value {
        let (Size::Exactly(runs) | Size::About(runs)) = self.runs;
        json!({ "deviations": self.deviations, "runs": runs, "exact": matches!(self.runs, Size::Exactly(_)) })
    }
}

/// Formats a duration in its largest suitable unit, rounded up.
fn format_duration(seconds: f64) -> String {
    let units = [(86_400.0, "days"), (3_600.0, "hours"), (60.0, "minutes")];
    let unit = units.into_iter().find(|(unit_seconds, _)| seconds >= 2.0 * unit_seconds);
    let (unit_seconds, name) = unit.unwrap_or((1.0, "seconds"));
    format!("{:.0} {name}", (seconds / unit_seconds).ceil())
}
