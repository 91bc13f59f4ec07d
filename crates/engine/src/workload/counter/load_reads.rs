//! Strict rule for the reads before the cluster has settled. Such a read may miss any add, but it must show
//! the sum of some of the adds that were requested before it ended and were not rejected.

use super::figures::{format_ranges, with_adds};
use super::sums::Sums;
use super::{Request, Response};
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::rounded::format_time;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Citation, Entry, Outcome, Phase, Problem, RunContext};

/// The result of checking the reads of the load.
pub(super) struct LoadReads {
    /// A problem for the first impossible read of each node.
    pub(super) problems: Vec<Problem>,
    /// Whether every read was compared with exactly the possible sums.
    pub(super) is_exact: bool,
}

/// Compares each read of the load with the sums that were possible when it ended.
/// A read may show the sum of any subset of the adds that were requested by then and not rejected. Only the
/// first impossible read of each node is reported.
pub(super) fn check(history: &[Entry<Request, Response>], run_context: &RunContext<'_>) -> LoadReads {
    let mut adds = Vec::new();
    let mut reads = Vec::new();
    for entry in history {
        match (&entry.request, &entry.outcome) {
            (Request::Add { delta }, Outcome::Ok(_) | Outcome::Info(_) | Outcome::Open) => {
                adds.push((entry.invoked.index, *delta));
            }
            (Request::Read, Outcome::Ok(Response::ReadOk { value })) if entry.phase == Phase::Storm => {
                reads.push((entry, *value));
            }
            (Request::Add { .. } | Request::Read, _) => {}
        }
    }

    adds.sort_unstable();
    reads.sort_by_key(|(read, _)| read.completed.index);

    let mut later_adds = adds.into_iter().peekable();
    let mut sums = Sums::reachable(0, []);
    let mut problems: IndexMap<NodeId, Problem> = IndexMap::default();
    for (read, value) in reads {
        // The reads are in order of completion, so `sums` needs only the adds since the previous read.
        while let Some((_, delta)) = later_adds.next_if(|(invoked, _)| *invoked < read.completed.index) {
            sums.add_optional(delta.into());
        }

        if !sums.contains(value) && !problems.contains_key(&read.node) {
            let problem = run_context.cite(describe(read, value, &sums), || cite(read, history));
            problems.insert(read.node, problem);
        }
    }

    LoadReads { problems: problems.into_values().collect(), is_exact: sums.is_exact() }
}

/// Cites a read together with the adds that were requested before it ended.
fn cite(read: &Entry<Request, Response>, history: &[Entry<Request, Response>]) -> Citation {
    let earlier = history.iter().filter(|entry| entry.invoked < read.completed);
    with_adds(Citation::of(read.invoked), earlier)
}

/// Returns the problem that a read shows `value`, which is not among the possible `sums`.
fn describe(read: &Entry<Request, Response>, value: i64, sums: &Sums) -> Problem {
    let text = format!(
        "a read of {} at {} shows {value}, but no set of the adds that were requested by then and not rejected has this sum; possible: {}",
        read.node,
        format_time(read.completed.at),
        format_ranges(sums)
    );
    Problem::new(ProblemKind::ImpossibleRead, text)
}
