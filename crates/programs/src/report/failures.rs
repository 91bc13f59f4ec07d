//! The different failures of one run of a system: each check that fails, and each other kind of problem.
//!
//! Reports and the shrinker are about the first problem of a summary. So a failure is represented by the
//! summary of its run, with its own problem first.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_node::id::NodeId;
use rumormill_search::Summary;
use rumormill_search::judging::summary::programs::ProcessEnd;
use rumormill_search::judging::warnings::WarningKind;

use super::error_lines::exit_cause;
use crate::deployment::REQUESTS;

/// The start of the heading of what a check said before its final answer.
pub const FIRST_ANSWER_HEADING: &str = "At first the check";

/// The kind of the problem that a server has exited.
pub const SERVER_EXITED: &str = "server exited";

/// Returns the position of the first problem of each different failure, in their order.
///
/// The judge of a built-in workload counts as one check, because a single bug often breaks several of its
/// rules.
pub fn locate_failures(scenario: &Scenario, summary: &Summary) -> Vec<usize> {
    let is_system = scenario.system.is_some();
    let has_judge = scenario.workload.name != REQUESTS;
    let is_one_failure = |a: &Problem, b: &Problem| {
        !is_system || a.kind == b.kind || (has_judge && !is_of_check(a) && !is_of_check(b))
    };

    let mut positions: Vec<usize> = Vec::new();
    for (position, problem) in summary.problems.iter().enumerate() {
        let is_new = positions.iter().all(|known| !is_one_failure(&summary.problems[*known], problem));
        if is_new && is_failure(summary, problem) {
            positions.push(position);
        }
    }
    positions
}

/// Returns a summary for each different failure of a run. It is empty unless the verdict is fail.
pub fn split_failures(scenario: &Scenario, summary: &Summary) -> Vec<Summary> {
    let positions = locate_failures(scenario, summary);
    if positions.is_empty() && summary.verdict == Verdict::Fail {
        return vec![summary.clone()];
    }
    positions.into_iter().map(|position| with_first_problem(summary, position)).collect()
}

/// Returns a copy of the summary that begins with the problems of the kind at this position.
pub fn with_first_problem(summary: &Summary, position: usize) -> Summary {
    let mut copy = summary.clone();
    if position > 0 {
        let kind = &summary.problems[position].kind;
        let others: Vec<_> = copy.problems.extract_if(.., |problem| problem.kind != *kind).collect();
        copy.problems.extend(others);
    }
    copy
}

/// Returns the summary of the failure with this identity, if the run has it.
pub fn find_failure(scenario: &Scenario, summary: &Summary, identity: &str) -> Option<Summary> {
    let mut kinds = Vec::new();
    for (position, problem) in summary.problems.iter().enumerate() {
        if is_failure(summary, problem) && !kinds.contains(&&problem.kind) {
            let failure = with_first_problem(summary, position);
            if failure.fingerprint(scenario).as_deref() == Some(identity) {
                return Some(failure);
            }
            kinds.push(&problem.kind);
        }
    }
    None
}

/// Puts the failure first for which a scenario was saved, if its run still has it.
#[cfg(unix)]
pub fn put_saved_failure_first(scenario: &Scenario, summary: &mut Summary) {
    let identity = scenario.system.as_ref().and_then(|system| system.failure.as_deref());
    if let Some(failure) = identity.and_then(|identity| find_failure(scenario, summary, identity)) {
        *summary = failure;
    }
}

/// Returns whether a problem fails its run, and does not merely leave the verdict open.
pub fn is_failure(summary: &Summary, problem: &Problem) -> bool {
    summary.verdict == Verdict::Fail
        && summary.programs.inconclusive_kinds.iter().all(|kind| *kind != problem.kind)
}

/// Returns the error in the first log that a report quotes with a problem, or else its last message.
pub fn find_logged_error(summary: &Summary, problem: &Problem) -> Option<String> {
    exit_cause(&summary.programs.quotes_of(problem).first()?.lines)
}

/// Returns the nodes that a problem is about, unless a check or a request shows it.
pub fn list_failed_servers<'a>(summary: &'a Summary, problem: &Problem) -> &'a [NodeId] {
    match summary.evidence_of(problem) {
        Some(evidence) if evidence.operations.is_empty() && !is_of_check(problem) => &evidence.nodes,
        Some(_) | None => &[],
    }
}

/// Returns the kind of the warning that more time might have cured this problem of a check.
pub fn to_settle_warning(problem: &Problem) -> WarningKind {
    WarningKind::of(&("same answer", &*problem.kind))
}

pub fn is_of_check(problem: &Problem) -> bool {
    ProblemKind::of(problem) == Some(ProblemKind::Check)
}

/// Says how a process ended, in words that follow the name of its node.
pub fn describe_end(end: ProcessEnd) -> String {
    match end {
        ProcessEnd::Exited(status) => format!("exited with status {status}"),
        ProcessEnd::Signaled(signal) => match signal_hook::low_level::signal_name(signal) {
            Some(name) => format!("died of {name}"),
            None => format!("died of signal {signal}"),
        },
        ProcessEnd::ClosedPipes => "closed its stdin or stdout".to_owned(),
        ProcessEnd::Stopped => "had to be stopped".to_owned(),
    }
}
