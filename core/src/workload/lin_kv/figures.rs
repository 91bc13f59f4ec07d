//! Judge for the key-value store: checks whether each key was a linearizable register, and creates the figures and the report.
//!
//! Maelstrom's judge (maelstrom/src/maelstrom/workload/lin_kv.clj, with Knossos) accepts a read of null at any time. The strict verdict
//! accepts null only if the key was not written yet, or if a client wrote null. A key-does-not-exist error counts as a read of null.

use serde::Serialize;

use super::descriptions::describe_violation;
use super::keys::KeyHistory;
use super::register::{Certainty, Linearization, search};
use super::{Request, Response};
use crate::base::figure::Times;
use crate::base::hash::IndexMap;
use crate::base::value::Value;
use crate::workload::validity::{Validity, strict_verdict};
use crate::workload::{Entry, Figure, Judged, Metric, Outcome, Problem, Verdict};

/// Maximum number of steps in the search for a linearization of one key. That many steps take about one second and 200 MB.
const MAX_SEARCH_STEPS: u64 = 1_000_000;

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

/// Figures of a run. All fields but `strict` are Maelstrom's results, with the names that Maelstrom gives them.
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
    /// One possible final value of the register, or none if the key is not linearizable. Maelstrom lists up to ten.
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
        let configs = final_value.map_or(Vec::new(), |value| vec![KnossosConfig { value: value.clone() }]);
        let linearizable = Linearizable { valid: verdict.into(), configs };
        KeyResult { linearizable, timeline: Timeline { valid: Verdict::Pass.into() }, valid: verdict.into() }
    }
}

/// Returns Maelstrom's verdict on a key that failed the strict check.
/// Maelstrom accepts a read of null at any time, so the search is repeated without those reads.
fn maelstrom_verdict(history: &KeyHistory<'_>) -> Verdict {
    let lenient_ops = history.without_null_reads();
    if lenient_ops.len() == history.ops.len() {
        return Verdict::Fail;
    }
    match search(&lenient_ops, MAX_SEARCH_STEPS) {
        Linearization::Valid(_) => Verdict::Pass,
        Linearization::Invalid(_) => Verdict::Fail,
        Linearization::GaveUp(_) => Verdict::Unknown,
    }
}

fn undecided_problem(key: &Value) -> Problem {
    let text = format!(
        "key {key} is undecided: the search for an order of its operations took more than {MAX_SEARCH_STEPS} steps; use fewer \
         clients, a lower rate or a shorter time limit"
    );
    Problem::new("undecided", text)
}

/// Checks each key for linearizability. The verdict of the run is the worst verdict of any key.
pub(super) fn judge(history: &[Entry<Request, Response>]) -> Judged<Figures> {
    let keys = KeyHistory::split_by_key(history);
    let acknowledged = history.iter().filter(|entry| matches!(entry.outcome, Outcome::Ok(_)));
    let latencies = acknowledged.map(|entry| Some(entry.completed.at.since(entry.invoked.at)));
    let latencies = Times::new("time_to_answer", latencies);
    let mut strict = StrictLinKvFigures {
        attempt_count: history.len() as u64,
        acknowledged_count: latencies.count() as u64,
        ..StrictLinKvFigures::default()
    };
    let (mut maelstrom, mut maelstrom_failures) = (Verdict::Pass, Vec::new());
    let (mut results, mut problems) = (IndexMap::default(), Vec::new());
    for key_history in &keys {
        let KeyHistory { key, ops, .. } = key_history;
        strict.indeterminate_count +=
            ops.iter().filter(|op| op.certainty == Certainty::Indeterminate).count() as u64;
        let (key_verdict, final_value) = match search(ops, MAX_SEARCH_STEPS) {
            Linearization::Valid(value) => (Verdict::Pass, Some(key_history.value(value))),
            Linearization::Invalid(failing_op) => {
                strict.failures.push((*key).clone());
                problems.push(describe_violation(key_history, failing_op));
                (maelstrom_verdict(key_history), None)
            }
            Linearization::GaveUp(_) => {
                strict.undecided.push((*key).clone());
                (Verdict::Unknown, None)
            }
        };
        if key_verdict != Verdict::Pass {
            maelstrom_failures.push((*key).clone());
        }
        maelstrom = maelstrom.max(key_verdict);
        results.insert(key.text().trim_matches('"').to_owned(), KeyResult::new(key_verdict, final_value));
    }
    // Added only now, so that the report lists all violations before the undecided keys.
    problems.extend(strict.undecided.iter().map(undecided_problem));
    let best_possible = if strict.undecided.is_empty() { Verdict::Pass } else { Verdict::Unknown };
    Judged {
        // The greater verdict is the worse one. `strict_verdict` is unknown if no operation was acknowledged.
        strict: strict_verdict(strict.failures.len(), strict.acknowledged_count).max(best_possible),
        maelstrom,
        problems,
        metrics: strict.metrics(keys.len(), &latencies),
        rows: strict.rows(keys.len(), &latencies),
        figures: Figures { valid: maelstrom.into(), results, failures: maelstrom_failures, strict },
        times: vec![latencies],
    }
}

impl StrictLinKvFigures {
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
            let [p50, p99, max] = [500, 990, 1_000].map(|permille| latencies.quantile(permille));
            rows.push(("answers", format!("50 % within {p50}, 99 % within {p99}, all within {max}")));
        }
        rows
    }
}

#[cfg(test)]
mod tests;
