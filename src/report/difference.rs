//! Explains why Maelstrom's verdict differs from the strict one.
//!
//! If Maelstrom gives no pass, one of its checkers has a reason, and the judge reports that of the workload's
//! checker. If it gives a pass, the reason is the strict rule that it lacks, which follows from the kind of
//! the worst problem.

use rumormill_core::internal::{ProblemKind, Remark};

use super::map;
use crate::run::Summary;
use crate::scenario::Scenario;
use crate::workload::Verdict;

/// Returns a clause that continues "Maelstrom says fail, since".
/// `None` if the verdicts agree, or if Maelstrom would give none.
pub(super) fn explain(scenario: &Scenario, summary: &Summary) -> Option<String> {
    let maelstrom = map::verdict(scenario, summary);
    let is_comparable = summary.is_in_maelstrom && !summary.programs.has_client_programs;
    if !is_comparable || summary.aborts || summary.mutes || maelstrom == summary.verdict {
        return None;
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
        let row = summary.rows.iter().find(|(label, _)| *label == Remark::MaelstromReason.id());
        let reason =
            row.map_or("its checker of the workload does; `--json` has its results", |(_, text)| text);
        reasons.push(reason.to_owned());
    }
    Some(reasons.join("; also, "))
}

/// Returns what Maelstrom does not check, for a run that it passes and the strict verdict does not.
pub(crate) fn missing_rule(workload: &str, summary: &Summary) -> &'static str {
    use ProblemKind::{
        Behind, Disagree, ImpossibleRead, Invariant, Invented, InventedCommit, NeverArrived, NeverShown,
        NoOrder, NonmonotonicPoll, PollSkip, RejectedButAdded, ShownTwice, Silent, Unacceptable, Vanished,
        WrongAnswer,
    };

    if summary.rows.iter().any(|(label, _)| *label == Remark::FoundAfterRun.id()) {
        return "it does not read and write once more after the run";
    }
    let Some(problem) = summary.problems.first() else {
        return "it also passes a run in which nothing was acknowledged";
    };

    match (workload, ProblemKind::of(problem)) {
        (_, Some(Silent)) => "it does not require every node to answer in the end",
        (_, Some(WrongAnswer)) => "it takes a response of the wrong type for an unknown outcome",
        (_, Some(Invariant)) => "it does not check the invariants of nodes",
        ("broadcast" | "g-set", Some(NeverShown | NeverArrived | Vanished)) => {
            "it looks for a value only in the last read, not in the final read of every node"
        }
        ("broadcast" | "g-set", Some(ShownTwice)) => "it accepts a value that one read shows twice",
        ("broadcast" | "g-set", Some(Invented)) => "it ignores values that no client sent",
        (_, Some(RejectedButAdded)) | ("g-counter" | "pn-counter", Some(Unacceptable)) => {
            "it allows a rejected request to take effect"
        }
        ("g-counter" | "pn-counter", Some(Disagree)) => "it does not require the final reads to agree",
        ("g-counter" | "pn-counter", Some(ImpossibleRead)) => "it checks only the final reads",
        ("lin-kv", Some(NoOrder)) => "it ignores errors 20 and 22, and accepts null at any time",
        ("kafka", Some(Behind)) => "it requires only that some client polls each message",
        ("kafka", Some(InventedCommit)) => "it does not check committed offsets",
        ("kafka", Some(PollSkip | NonmonotonicPoll)) => "it forgets a client's position after an empty poll",
        (_, _) if summary.verdict == Verdict::Unknown => "its checkers do not run into the limit below",
        (_, _) => "its checkers do not detect the problem below",
    }
}
