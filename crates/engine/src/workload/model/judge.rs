//! The judge of a model: checks each key, or else the whole history, for linearizability. It knows no type of
//! the model.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::machine::{ModelEntry, ModelHistory, Start};
use super::violation::describe_violation;
use crate::base::hash::IndexMap;
use crate::base::rounded::format_time;
use crate::base::text::{format_count, printable};
use crate::node::ErrorCode;
use crate::workload::linearizability::{Linearization, search};
use crate::workload::problem_kind::ProblemKind;
use crate::workload::validity::strict_verdict;
use crate::workload::{Citation, Figure, Judged, Metric, Problem, Reason, RunContext, Times, Verdict};

/// Maximum number of steps without progress in one search.
pub(super) const MAX_SEARCH_STEPS: u64 = 1_000_000;

pub(super) const METRICS: &[Figure] = &[
    Figure::count("attempts", "the operations that clients requested").headline(),
    Figure::gain("acknowledged", "the operations that succeeded").headline(),
    Figure::count("indeterminate", "the updates without a response, which may or may not have taken effect"),
    Figure::span("time_to_answer_p50", "the time within which 50 % of the answers arrived"),
    Figure::span("time_to_answer_p99", "the time within which 99 % of the answers arrived").headline(),
    Figure::span("time_to_answer_max", "the time that the slowest answer took"),
];

/// Judges a history. A panic of the model becomes a problem.
pub(super) fn judge(history: &[ModelEntry<'_>], start: Start, context: &RunContext<'_>) -> Judged<()> {
    let mut problems = match catch_unwind(AssertUnwindSafe(|| check_keys(history, start, context))) {
        Ok(problems) => problems,
        Err(panic) => vec![describe_panic(&*panic)],
    };
    // Violations come first, so the first problem decides the verdict.
    problems.sort_by_key(is_undecided);

    let answered = history.iter().filter(|entry| entry.response.is_some());
    let latencies =
        Times::new("time_to_answer", answered.map(|entry| Some(entry.completed.at.since(entry.invoked.at))));
    let acknowledged = latencies.count() as u64;
    let indeterminate = count_indeterminate(history);
    let verdict = match problems.first() {
        Some(problem) if is_undecided(problem) => Verdict::Unknown,
        Some(_) | None => strict_verdict(problems.len(), acknowledged),
    };

    let requests =
        format!("{} sent, {acknowledged} acknowledged, {indeterminate} with unknown outcome", history.len());
    let metrics = vec![
        ("attempts", Metric::Count(history.len() as u64)),
        ("acknowledged", Metric::Count(acknowledged)),
        ("indeterminate", Metric::Count(indeterminate)),
        ("time_to_answer_p50", latencies.quantile(500)),
        ("time_to_answer_p99", latencies.quantile(990)),
        ("time_to_answer_max", latencies.quantile(1_000)),
    ];

    let rows = vec![("requests", requests)];
    Judged {
        strict: verdict,
        maelstrom: verdict,
        problems,
        figures: (),
        metrics,
        times: vec![latencies],
        rows,
        omissions: describe_omission(history).into_iter().collect(),
        maelstrom_reason: None,
    }
}

fn is_undecided(problem: &Problem) -> bool {
    ProblemKind::of(problem) == Some(ProblemKind::Undecided)
}

fn describe_panic(payload: &(dyn Any + Send)) -> Problem {
    let message = match payload.downcast_ref::<String>() {
        Some(message) => message.as_str(),
        None => payload.downcast_ref::<&str>().copied().unwrap_or("no message"),
    };
    let text = format!(
        "the model panicked: {}. The judge tries many orders, so a model must accept any request in any state",
        printable(message)
    );
    Problem::new(ProblemKind::BrokenModel, text)
}

/// Returns a problem for each key that is not linearizable or is undecided.
fn check_keys(history: &[ModelEntry<'_>], start: Start, context: &RunContext<'_>) -> Vec<Problem> {
    split_by_key(history).filter_map(|part| check(&part, start, context)).collect()
}

/// Splits the history into one part for each key.
/// A request without a key may concern all keys. If there is one, the whole history is a single part, and the
/// keys of its entries are cleared.
fn split_by_key<'a>(history: &[ModelEntry<'a>]) -> impl Iterator<Item = Vec<ModelEntry<'a>>> {
    let has_keys = history.iter().all(|entry| entry.key.is_some());
    let mut parts: IndexMap<_, Vec<_>> = IndexMap::default();
    for entry in history {
        let key = if has_keys { entry.key.clone() } else { None };
        parts.entry(key.clone()).or_default().push(ModelEntry { key, ..*entry });
    }
    parts.into_values()
}

/// Checks the operations on one copy of the model, and returns `None` if they are linearizable.
/// Otherwise the problem describes the violation, or says that the search gave up. Before it reports the
/// latter, it tries a smaller search that can only find a valid order.
fn check(entries: &[ModelEntry<'_>], start: Start, context: &RunContext<'_>) -> Option<Problem> {
    let history = ModelHistory::new(entries, start);
    match search(&history, &history.ops, MAX_SEARCH_STEPS) {
        Linearization::Valid(_) => None,
        Linearization::Invalid(op) => Some(describe_violation(&history, op, entries, start, context)),
        Linearization::GaveUp(_) if has_order_without_late_effects(&history) => None,
        Linearization::GaveUp(op) => {
            let entry = history.entries[op];
            let text = format!(
                "the search for an order of the operations is too large, and gave up at the response via {} \
                 at {}. The run has {} with an unknown outcome; use a lower rate or a shorter time limit, \
                 or give the model fewer states or a `key`",
                entry.node,
                format_time(entry.completed.at),
                format_count(count_indeterminate(entries), "update")
            );

            let problem = Problem::new(ProblemKind::Undecided, text);
            Some(context.cite(problem, || Citation::default().with(entry.invoked)))
        }
    }
}

/// Returns whether there is a valid order in which each update without a response takes effect at once or
/// never. That is usual in a replicated log, and leaves far fewer orders to try.
fn has_order_without_late_effects(history: &ModelHistory<'_>) -> bool {
    let mut ops = history.ops.clone();
    for op in &mut ops {
        op.ended.get_or_insert(op.invoked);
    }
    // If no operation has changed, the search would only repeat the one that gave up.
    ops != history.ops && matches!(search(history, &ops, MAX_SEARCH_STEPS), Linearization::Valid(_))
}

fn count_indeterminate(entries: &[ModelEntry<'_>]) -> u64 {
    entries.iter().filter(|entry| entry.is_indeterminate()).count() as u64
}

/// Returns what a pass leaves out, in words that continue "not checked:", or `None` if it leaves out nothing.
/// The model judges only responses, so an error that says something about the state is not checked. The text
/// names the first such error.
fn describe_omission(history: &[ModelEntry<'_>]) -> Option<String> {
    let about_state =
        [ErrorCode::KeyDoesNotExist, ErrorCode::KeyAlreadyExists, ErrorCode::PreconditionFailed];
    for entry in history {
        if let Some(Reason::Rejected(error)) = entry.failure
            && about_state.contains(&error.code)
        {
            return Some(format!(
                "whether error {} was right, because the model judges only responses. Make it a variant of the model's `Response`",
                error.code.number()
            ));
        }
    }
    None
}
