//! Tells whether a check fails only because a run has too few requests.
//!
//! A check that cites no request may know nothing of the history, and expect the result of the whole load, as
//! `prints` does. A correct system then fails it, too, if requests are removed or if faults make them fail.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;

use super::without_faults;
use crate::judging::Summary;

/// Returns whether a run fails by a check that cites none of the load's requests.
pub(crate) fn may_depend_on_load(summary: &Summary) -> bool {
    let is_check = summary.worst_kind() == Some(ProblemKind::Check);
    let mut cited = summary.evidence().into_iter().flat_map(|evidence| &evidence.operations);
    summary.verdict == Verdict::Fail && is_check && cited.all(|operation| operation.is_final)
}

/// Returns the scenario without its faults, and with only the requests whose indices are `kept`.
pub(crate) fn with_only_requests(scenario: &Scenario, kept: &[usize]) -> Scenario {
    let listed = scenario.operations.as_deref().unwrap_or_default();
    let operations = kept.iter().filter_map(|index| listed.get(*index).cloned()).collect();
    Scenario { operations: Some(operations), ..without_faults(scenario) }
}
