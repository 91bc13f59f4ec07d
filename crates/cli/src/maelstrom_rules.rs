//! Where Maelstrom judges differently than we do, for the reports of runs and of recorded histories.

use rumormill_engine::sim::Counters;
use rumormill_engine::workload::broadcast::Broadcast;
use rumormill_engine::workload::counter::{GCounter, PnCounter};
use rumormill_engine::workload::echo::Echo;
use rumormill_engine::workload::g_set::GSet;
use rumormill_engine::workload::kafka::Kafka;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{ReadOrWrite, Verdict, Workload as _};
use rumormill_search::Summary;

/// Returns whether a node has answered a client that Maelstrom disconnects after a timeout. Maelstrom then
/// ignores all further output of the node, even if a pause or a kill has caused the delay.
pub(crate) fn has_answered_closed_client(workload: &str, counters: &Counters) -> bool {
    let is_ignored = match workload {
        Broadcast::NAME => Broadcast::ignores_late_response,
        Echo::NAME => Echo::ignores_late_response,
        GCounter::NAME => GCounter::ignores_late_response,
        GSet::NAME => GSet::ignores_late_response,
        Kafka::NAME => Kafka::ignores_late_response,
        PnCounter::NAME => PnCounter::ignores_late_response,
        // The clients of Maelstrom's other workloads stay connected.
        _ => return false,
    };

    (counters.late_reads > 0 && !is_ignored(ReadOrWrite::Reads))
        || (counters.late > counters.late_reads && !is_ignored(ReadOrWrite::Changes))
}

/// Returns what Maelstrom does not check, for a run that it passes and the strict verdict does not.
pub(crate) fn missing_rule(workload: &str, summary: &Summary) -> &'static str {
    use ProblemKind::{
        Behind, Disagree, ImpossibleRead, Invariant, Invented, InventedCommit, NeverArrived, NeverShown,
        NoOrder, NonmonotonicPoll, PollSkip, RejectedButAdded, ShownTwice, Silent, Unacceptable, Vanished,
        WrongAnswer,
    };

    if summary.has_failed_recovery {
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
