//! What reports say about the parts of a system file: drawn settings, checks, and patterns in logs.

use super::terminal::{Row, join_facts};
use crate::deployment::Scalar;
use crate::run::Summary;
use crate::scenario::Scenario;

/// Returns the facts about a run, as (label, text). A run that does not pass needs only its settings.
pub(super) fn list_facts(scenario: &Scenario, summary: &Summary) -> Vec<(&'static str, String)> {
    let Some(system) = &scenario.system else { return Vec::new() };
    let settings = system
        .draw_settings(scenario.seed)
        .into_iter()
        .map(|(name, value)| format!("{name}={}", Scalar(value)));
    let patterns = |wanted: bool| {
        join_facts(summary.reached.iter().filter(|(_, is_seen)| *is_seen == wanted).map(|(name, _)| name))
    };
    let mut facts = vec![("settings", join_facts(settings))];
    if summary.fingerprint(scenario).is_none() {
        let checks = join_facts(&summary.programs.passed_checks);
        facts.extend([("checks passed", checks), ("never seen", patterns(false)), ("seen", patterns(true))]);
    }
    facts.retain(|(_, text)| !text.is_empty());
    facts
}

pub(super) fn to_rows(scenario: &Scenario, summary: &Summary) -> Vec<Row> {
    list_facts(scenario, summary).iter().map(|(label, text)| Row::text(label, text)).collect()
}

/// Returns the rows for many seeds that pass. `reached` has the number of seeds in which each pattern was seen.
pub(super) fn to_rows_of_seeds(scenario: &Scenario, reached: &[(&str, u64)]) -> Vec<Row> {
    let Some(system) = &scenario.system else { return Vec::new() };
    let seen = reached.iter().filter(|(_, count)| *count > 0);
    let seen = join_facts(
        seen.map(|(name, count)| format!("{name} in {}", crate::base::text::format_count(*count, "seed"))),
    );
    let facts = [("checks passed", join_facts(&system.checks)), ("seen", seen)];
    facts.iter().filter(|(_, text)| !text.is_empty()).map(|(label, text)| Row::text(label, text)).collect()
}
