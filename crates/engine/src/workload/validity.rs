//! Jepsen's three-valued `valid?` field of results, and the rule for the strict verdict that several judges
//! share.

use serde::Serialize;

use super::Verdict;

/// `true`, `false` or `"unknown"` in JSON.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(untagged)]
pub enum Validity {
    /// `true` or `false`.
    Known(bool),
    /// `"unknown"`.
    Unknown(&'static str),
}

/// Returns fail if there is a problem. Otherwise returns pass, or unknown if no operation was acknowledged.
pub(super) fn strict_verdict(problem_count: usize, acknowledged: u64) -> Verdict {
    match (problem_count, acknowledged) {
        (1.., _) => Verdict::Fail,
        (0, 0) => Verdict::Unknown,
        (0, 1..) => Verdict::Pass,
    }
}

impl From<Verdict> for Validity {
    fn from(verdict: Verdict) -> Validity {
        match verdict {
            Verdict::Pass => Validity::Known(true),
            Verdict::Fail => Validity::Known(false),
            Verdict::Unknown => Validity::Unknown("unknown"),
        }
    }
}
