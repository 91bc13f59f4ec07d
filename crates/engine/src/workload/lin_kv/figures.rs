//! Judge for the key-value store: checks whether each key was a linearizable register, and creates the
//! figures and the report.
//!
//! Maelstrom's judge (maelstrom/src/maelstrom/workload/lin_kv.clj, with Knossos) accepts a read of null at
//! any time. The strict verdict accepts null only if the key was not written yet, or if a client wrote null.
//! A key-does-not-exist error counts as a read of null. Maelstrom also ignores a refused compare-and-set. For
//! the strict verdict it is an observation of the key.

use serde::Serialize;

use super::descriptions::describe_violation;
use super::excerpt::find_contradiction;
use super::keys::{KeyHistory, is_refused_cas};
use super::register::{Certainty, Linearization, check, check_twice};
use super::{Request, Response};
use crate::base::figure::Times;
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::text::format_count;
use crate::base::value::Value;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::validity::{Validity, strict_verdict};
use crate::workload::{Citation, Entry, Figure, Judged, Metric, Outcome, Problem, RunContext, Verdict};

/// Maximum number of steps without progress in the search for a linearization of one key.
/// They take about one second and 200 MB.
const MAX_SEARCH_STEPS: u64 = 1_000_000;
/// Maximum number of operations of a key whose violation is explained from all of them.
/// An explanation takes many searches.
const MAX_EXPLAINED_OPS: usize = 2_000;

/// Figures for which the scenario key `expect` may set bounds.
pub(super) const METRICS: &[Figure] = &[
    Figure::count("attempts", "the operations that clients requested").headline(),
    Figure::gain("acknowledged", "the operations that succeeded").headline(),
    Figure::count(
        "indeterminate",
        "the writes and compare-and-sets without a response, which may or may not have taken effect",
    ),
    Figure::count("keys", "the keys that clients used"),
    Figure::count(
        "impossible",
        "the keys that are not linearizable: no order of the operations explains all responses",
    )
    .headline(),
    Figure::count("undecided", "the keys that are undecided, because the search for an order took too long"),
    Figure::span(
        "time_to_answer_p50",
        "the time from a client's request until its answer, for 50 % of the acknowledged operations",
    ),
    Figure::span(
        "time_to_answer_p99",
        "the time from a client's request until its answer, for 99 % of the acknowledged operations",
    )
    .headline(),
    Figure::span(
        "time_to_answer_max",
        "the time from a client's request until its answer, for the slowest acknowledged operation",
    ),
    Figure::within(
        "time_to_answer_within_",
        "the share of the acknowledged operations that were answered within the time in the figure's name",
    ),
];

/// Figures of a run.
/// All fields but `strict` are Maelstrom's results, with the names that Maelstrom gives them.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    valid: Validity,
    results: IndexMap<String, KeyResult>,
    failures: Vec<Value>,
    strict: StrictLinKvFigures,
}

/// Result of Maelstrom's checkers for one key.
#[derive(Clone, Debug, Serialize)]
struct KeyResult {
    linearizable: Linearizable,
    timeline: Timeline,
    valid: Validity,
}

#[derive(Clone, Debug, Serialize)]
struct Linearizable {
    valid: Validity,
    /// One possible final value of the register, or none if the key is not linearizable.
    /// Maelstrom lists up to ten.
    configs: Vec<KnossosConfig>,
}

#[derive(Clone, Debug, Serialize)]
struct KnossosConfig {
    value: Value,
}

/// Result of Maelstrom's timeline checker, which only draws a picture and is always valid.
#[derive(Clone, Debug, Serialize)]
struct Timeline {
    valid: Validity,
}

#[derive(Clone, Debug, Default, Serialize)]
struct StrictLinKvFigures {
    attempt_count: u64,
    acknowledged_count: u64,
    indeterminate_count: u64,
    /// Keys that are not linearizable.
    failures: Vec<Value>,
    undecided: Vec<Value>,
}

impl KeyResult {
    fn new(verdict: Verdict, final_value: Option<&Value>) -> KeyResult {
        let configs = match final_value {
            Some(value) => vec![KnossosConfig { value: value.clone() }],
            None => Vec::new(),
        };
        let linearizable = Linearizable { valid: verdict.into(), configs };
        KeyResult { linearizable, timeline: Timeline { valid: Verdict::Pass.into() }, valid: verdict.into() }
    }
}

/// The strict result for one key.
enum KeyCheck {
    Linearizable,
    /// Linearizable without the refused compare-and-sets. With them, the search gave up.
    RefusalsUndecided,
    Impossible(Problem),
    Undecided(Problem),
}

/// Checks one key, with at most `max_steps` steps in each search.
/// Returns the strict result, Maelstrom's verdict, and a possible final value if a search found a valid
/// order.
///
/// The first search includes the *refusals*: the compare-and-sets that a node refused. Only if it finds no
/// order does a second search leave them out, as Maelstrom does.
fn check_key(
    history: &KeyHistory<'_>,
    max_steps: u64,
    run_context: &RunContext<'_>,
) -> (KeyCheck, Verdict, Option<Value>) {
    let with_refusals = check_twice(&history.ops, max_steps);
    if let Linearization::Valid(value) = with_refusals {
        return (KeyCheck::Linearizable, Verdict::Pass, Some(history.value(value).clone()));
    }

    // Maelstrom's verdict needs this search.
    // It also has fewer choices, and its counterexamples are easier to follow.
    let plain = history.without_refusals();
    let has_refusals = history.entries.iter().any(|entry| is_refused_cas(entry));
    let without_refusals = if has_refusals { check_twice(&plain.ops, max_steps) } else { with_refusals };

    // A short excerpt may decide a history that is too hard to search, or too long to explain.
    let contradiction = match without_refusals {
        Linearization::Valid(_) => None,
        Linearization::Invalid(_) if plain.ops.len() <= MAX_EXPLAINED_OPS => None,
        Linearization::Invalid(op) | Linearization::GaveUp(op) => {
            find_contradiction(&plain.ops, op, max_steps)
        }
    };
    if let Some((ops, op)) = contradiction {
        let excerpt = plain.with_ops(&ops);
        // An excerpt can only refute the history. Any other verdict must come from the whole history.
        let maelstrom = match maelstrom_verdict(&excerpt, max_steps) {
            Verdict::Fail => Verdict::Fail,
            Verdict::Pass | Verdict::Unknown => maelstrom_verdict(&plain, max_steps),
        };
        let problem = describe_violation(&excerpt, op, &history.rejected, run_context);
        return (KeyCheck::Impossible(problem), maelstrom, None);
    }

    let (maelstrom, final_value) = match without_refusals {
        Linearization::Valid(value) => (Verdict::Pass, Some(plain.value(value).clone())),
        Linearization::Invalid(_) => (maelstrom_verdict(&plain, max_steps), None),
        Linearization::GaveUp(_) => (Verdict::Unknown, None),
    };

    // Prefer a violation that needs no refusal, because it is easier to follow.
    let check = match (without_refusals, with_refusals) {
        (Linearization::Invalid(op), _) => {
            KeyCheck::Impossible(describe_violation(&plain, op, &history.rejected, run_context))
        }
        (_, Linearization::Invalid(op)) => {
            KeyCheck::Impossible(describe_violation(history, op, &history.rejected, run_context))
        }
        (Linearization::Valid(_), _) => KeyCheck::RefusalsUndecided,
        (Linearization::GaveUp(op), _) => {
            let problem = undecided_problem(plain.key);
            let invoked = plain.entries[op].invoked;
            KeyCheck::Undecided(run_context.cite(problem, || Citation::default().with(invoked)))
        }
    };
    (check, maelstrom, final_value)
}

/// Returns Maelstrom's verdict on a key that has no refusals and failed the strict check.
/// Maelstrom accepts a read of null at any time, so the search is repeated without those reads.
fn maelstrom_verdict(history: &KeyHistory<'_>, max_steps: u64) -> Verdict {
    let lenient_ops = history.without_null_reads();
    if lenient_ops.len() == history.ops.len() {
        return Verdict::Fail;
    }
    match check(&lenient_ops, max_steps) {
        Linearization::Valid(_) => Verdict::Pass,
        Linearization::Invalid(_) => Verdict::Fail,
        Linearization::GaveUp(_) => Verdict::Unknown,
    }
}

/// Returns the name of a key in the results: its JSON text, without the quotes if it is a string.
/// The quotes stay if the name would otherwise be among `all_texts`, the JSON texts of all keys. So the keys
/// `1` and `"1"` keep different names.
fn result_name(key: &Value, all_texts: &IndexSet<String>) -> String {
    let text = key.text();
    let unquoted = text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    match unquoted {
        Some(name) if !all_texts.contains(name) => name.to_owned(),
        Some(_) | None => text.into_owned(),
    }
}

/// Says that the refused compare-and-sets of `keys` were not checked. Returns `None` if `keys` is empty.
fn describe_unchecked_refusals(keys: &[&Value]) -> Option<String> {
    let first = keys.first()?;
    let count = format_count(keys.len() as u64, "key");
    Some(format!(
        "the refused compare-and-sets of {count}, such as key {first}, because the search for an order took too long with them. The \
         other operations are linearizable. Use fewer clients or fewer faults"
    ))
}

fn undecided_problem(key: &Value) -> Problem {
    let text = format!(
        "key {key} is undecided: the search for an order of its operations took more than {MAX_SEARCH_STEPS} steps; use fewer \
         clients, a lower rate or a shorter time limit"
    );
    Problem::new(ProblemKind::Undecided, text)
}

/// Checks each key for linearizability. The verdict of the run is the worst verdict of any key.
pub(super) fn judge(history: &[Entry<Request, Response>], run_context: &RunContext<'_>) -> Judged<Figures> {
    judge_within(history, MAX_SEARCH_STEPS, run_context)
}

/// Judges a history like `judge`, with at most `max_steps` steps without progress in each search.
fn judge_within(
    history: &[Entry<Request, Response>],
    max_steps: u64,
    run_context: &RunContext<'_>,
) -> Judged<Figures> {
    let keys = KeyHistory::split_by_key(history);
    let latencies = latencies(history);
    let mut strict = StrictLinKvFigures {
        attempt_count: history.len() as u64,
        acknowledged_count: latencies.count() as u64,
        ..StrictLinKvFigures::default()
    };

    let mut maelstrom = Verdict::Pass;
    let mut maelstrom_failures = Vec::new();
    let mut results = IndexMap::default();
    let mut problems = Vec::new();
    let key_texts = keys.iter().map(|history| history.key.text().into_owned()).collect();
    let mut with_unchecked_refusals = Vec::new();
    let mut undecided_problems = Vec::new();
    for key_history in &keys {
        let KeyHistory { key, ops, .. } = key_history;
        strict.indeterminate_count +=
            ops.iter().filter(|op| op.certainty == Certainty::Indeterminate).count() as u64;
        let (strict_check, key_maelstrom, final_value) = check_key(key_history, max_steps, run_context);

        match strict_check {
            KeyCheck::Linearizable => {}
            KeyCheck::RefusalsUndecided => with_unchecked_refusals.push(*key),
            KeyCheck::Impossible(problem) => {
                strict.failures.push((*key).clone());
                problems.push(problem);
            }
            KeyCheck::Undecided(problem) => {
                strict.undecided.push((*key).clone());
                undecided_problems.push(problem);
            }
        }

        if key_maelstrom != Verdict::Pass {
            maelstrom_failures.push((*key).clone());
        }

        maelstrom = maelstrom.max(key_maelstrom);
        results.insert(result_name(key, &key_texts), KeyResult::new(key_maelstrom, final_value.as_ref()));
    }

    // Added only now, so that the report lists all violations before the undecided keys.
    problems.append(&mut undecided_problems);
    let reason = match maelstrom {
        Verdict::Unknown => Some("the search for an order gave up on a key".to_owned()),
        Verdict::Pass | Verdict::Fail => None,
    };

    Judged {
        strict: strict.verdict(),
        maelstrom,
        problems,
        metrics: strict.metrics(keys.len(), &latencies),
        rows: strict.rows(keys.len(), &latencies),
        figures: Figures { valid: maelstrom.into(), results, failures: maelstrom_failures, strict },
        times: vec![latencies],
        omissions: describe_unchecked_refusals(&with_unchecked_refusals).into_iter().collect(),
        maelstrom_reason: reason,
    }
}

/// Returns the time from request to response of each acknowledged operation.
fn latencies(history: &[Entry<Request, Response>]) -> Times {
    let acknowledged = history.iter().filter(|entry| matches!(entry.outcome, Outcome::Ok(_)));
    Times::new("time_to_answer", acknowledged.map(|entry| Some(entry.completed.at.since(entry.invoked.at))))
}

impl StrictLinKvFigures {
    /// Returns the strict verdict. An undecided key makes it unknown, unless another key is not linearizable.
    fn verdict(&self) -> Verdict {
        if self.failures.is_empty() && !self.undecided.is_empty() {
            return Verdict::Unknown;
        }
        strict_verdict(self.failures.len(), self.acknowledged_count)
    }

    fn metrics(&self, key_count: usize, latencies: &Times) -> Vec<(&'static str, Metric)> {
        vec![
            ("attempts", Metric::Count(self.attempt_count)),
            ("acknowledged", Metric::Count(self.acknowledged_count)),
            ("indeterminate", Metric::Count(self.indeterminate_count)),
            ("keys", Metric::Count(key_count as u64)),
            ("impossible", Metric::Count(self.failures.len() as u64)),
            ("undecided", Metric::Count(self.undecided.len() as u64)),
            ("time_to_answer_p50", latencies.quantile(500)),
            ("time_to_answer_p99", latencies.quantile(990)),
            ("time_to_answer_max", latencies.quantile(1_000)),
        ]
    }

    /// Returns the report lines about keys, requests and latency, each as `(label, text)`.
    fn rows(&self, key_count: usize, latencies: &Times) -> Vec<(&'static str, String)> {
        let linearizable_count = key_count - self.failures.len() - self.undecided.len();
        let mut summary = format!("{key_count}, {linearizable_count} of them linearizable");
        if !self.undecided.is_empty() {
            summary += &format!(", {} undecided", self.undecided.len());
        }

        let StrictLinKvFigures { attempt_count, acknowledged_count, indeterminate_count, .. } = self;
        let requests = format!(
            "{attempt_count} sent, {acknowledged_count} acknowledged, {indeterminate_count} with unknown outcome"
        );

        let mut rows = vec![("keys", summary), ("requests", requests)];
        if *acknowledged_count > 0 {
            let p50 = latencies.quantile(500);
            let p99 = latencies.quantile(990);
            let max = latencies.quantile(1_000);
            rows.push(("answers", format!("50 % within {p50}, 99 % within {p99}, all within {max}")));
        }
        rows
    }
}

#[cfg(test)]
mod tests;
