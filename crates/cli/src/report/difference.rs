//! Explains why Maelstrom's verdict differs from the strict one.
//!
//! If Maelstrom gives no pass, one of its checkers has a reason, and the judge reports that of the workload's
//! checker. If it gives a pass, the reason is the strict rule that it lacks, which follows from the kind of
//! the worst problem.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_search::Summary;

use super::map;
use crate::maelstrom_rules::missing_rule;

/// Returns a clause that continues "Maelstrom says fail, since".
/// `None` if the verdicts agree, or if Maelstrom would give none.
pub(super) fn explain(scenario: &Scenario, summary: &Summary) -> Option<String> {
    let maelstrom = map::verdict(scenario, summary);
    let is_comparable = summary.is_in_maelstrom && !summary.programs.has_client_programs;
    if !is_comparable || summary.aborts || summary.mutes || maelstrom == summary.verdict {
        return None;
    }
    if map::is_pass_uncertain(scenario, summary) {
        let reason =
            "a node answered a client after its timeout, and it ignores all further output of such a node";
        return Some(reason.to_owned());
    }
    if maelstrom == Verdict::Pass {
        return Some(missing_rule(&scenario.workload.name, summary).to_owned());
    }

    let mut reasons = Vec::new();
    if summary.stats.verdict() == maelstrom {
        let kinds = summary.stats.kinds_without_success().join("` and no `");
        reasons.push(format!("no `{kinds}` succeeded, and it requires a success of each kind of operation"));
    }

    if map::availability_verdict(scenario, summary) == maelstrom {
        reasons.push("the availability is not the required one".to_owned());
    }

    if summary.maelstrom == maelstrom {
        let reason = summary
            .maelstrom_reason
            .as_deref()
            .unwrap_or("its checker of the workload does; `--json` has its results");
        reasons.push(reason.to_owned());
    }
    Some(reasons.join("; also, "))
}
