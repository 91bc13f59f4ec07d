//! What reports say about the parts of a system file: drawn settings, checks, patterns in logs, and excused
//! exits. The drawn settings and the rare paths of a Rust node appear in the same place.

use rumormill_engine::scenario::Scenario;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::format_count;
use rumormill_programs::deployment::Scalar;
use rumormill_search::Summary;
use rumormill_search::judging::rare_paths::describe_variation;

use super::terminal::{Row, join_facts};
use crate::results::tally::KnownTally;

/// Returns the facts about a run, as (label, text). A run that does not pass needs only its settings.
pub(super) fn list_facts(scenario: &Scenario, summary: &Summary) -> Vec<(&'static str, String)> {
    let mut facts: Vec<_> =
        describe_excused_exits(summary).map(|text| ("restarted", text)).into_iter().collect();
    facts.extend(describe_variation(scenario, summary));
    let Some(system) = &scenario.system else { return facts };
    let settings = system
        .draw_settings(scenario.seed)
        .into_iter()
        .map(|(name, value)| format!("{name}={}", Scalar(value)));

    let patterns = |wanted: bool| {
        join_facts(summary.reached.iter().filter(|(_, is_seen)| *is_seen == wanted).map(|(name, _)| name))
    };

    facts.push(("settings", join_facts(settings)));
    if summary.fingerprint(scenario).is_none() {
        let checks = join_facts(&summary.programs.passed_checks);
        facts.extend([("checks passed", checks), ("never seen", patterns(false)), ("seen", patterns(true))]);
    }

    facts.retain(|(_, text)| !text.is_empty());
    facts
}

fn describe_excused_exits(summary: &Summary) -> Option<String> {
    let mut counts = IndexMap::<_, u64>::default();
    for exit in &summary.programs.excused_exits {
        *counts.entry(*exit).or_default() += 1;
    }

    let facts = counts
        .iter()
        .map(|((node, cause), count)| format!("{node} after {} on {cause}", format_count(*count, "exit")));
    (!counts.is_empty()).then(|| join_facts(facts))
}

pub(super) fn to_rows(scenario: &Scenario, summary: &Summary) -> Vec<Row> {
    list_facts(scenario, summary).iter().map(|(label, text)| Row::text(label, text)).collect()
}

/// Returns the rows for many seeds that pass.
/// `reached` has the number of seeds in which each pattern was seen.
pub(super) fn to_rows_of_seeds(scenario: &Scenario, known: &KnownTally, reached: &[(&str, u64)]) -> Vec<Row> {
    let Some(system) = &scenario.system else { return Vec::new() };
    let seen = reached.iter().filter(|(_, count)| *count > 0);
    let seen = join_facts(seen.map(|(name, count)| format!("{name} in {}", format_count(*count, "seed"))));
    // A known failure is that of a check, or may have kept one from running.
    let checks = if known.runs == 0 { join_facts(&system.checks) } else { String::new() };
    let facts = [("checks passed", checks), ("seen", seen)];
    facts.iter().filter(|(_, text)| !text.is_empty()).map(|(label, text)| Row::text(label, text)).collect()
}
