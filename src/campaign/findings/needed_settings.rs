//! Finds the values of a system file's `[vary]` that a failure needs.

use serde_json::Value;

use super::shrink::SearchEnd;
use crate::report::failures::has_judged;
use crate::results::tally::Cause;
use crate::run::{Protocol, Summary};
use crate::scenario::Scenario;
use crate::subject::require_start;
use crate::workload::Verdict;

/// Returns words such as "SLOTS=2" for each variable that has another listed value without the failure.
///
/// That takes up to one run for each value. After a search that has stopped there is no time for those, so
/// the variables are named that it has not reset to their first value.
pub(super) fn list_needed_settings(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
    end: SearchEnd,
) -> Vec<String> {
    let Some(system) = &scenario.system else { return Vec::new() };
    let failure = summary.fingerprint(scenario);
    let kind = Cause::of_failure(scenario, summary).kind;
    let is_cured_by = |name: &str, value: &Value| {
        let mut other = scenario.clone();
        other.system.get_or_insert_default().settings.insert(name.to_owned(), value.clone());
        let result = protocol.run_without_digest(&other);
        result.verdict != Verdict::Unknown
            && require_start(&result).is_ok()
            && result.fingerprint(&other) != failure
            && has_judged(&result, &kind)
    };

    let mut needs = Vec::new();
    for (name, drawn) in system.draw_settings(scenario.seed) {
        let Some(values) = system.vary.get(&name).filter(|values| values.contains(&drawn)) else { continue };
        let is_needed = match end {
            SearchEnd::Finished => values.iter().any(|value| *value != drawn && is_cured_by(&name, value)),
            SearchEnd::BudgetUsedUp | SearchEnd::Interrupted => values.first() != Some(&drawn),
        };
        if is_needed {
            needs.push(format!("{name}={drawn}"));
        }
    }
    needs
}
