//! What many runs have shown so far: their verdicts, their figures, what they have tried, and how far they
//! are.
//!
//! This is plain data. A campaign or a sweep fills it in, and reports render it. It knows none of them.

use rumormill_engine::workload::Verdict;

pub(crate) mod column;
pub(crate) mod hunt_result;
pub(crate) mod progress;
pub(crate) mod reach;
pub(crate) mod seed_stats;
pub(crate) mod step_coverage;
pub(crate) mod stress;
pub(crate) mod tally;

/// Returns the exit code of a command with this verdict.
pub(crate) fn exit_code(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Pass => 0,
        Verdict::Fail => 1,
        Verdict::Unknown => 2,
    }
}
