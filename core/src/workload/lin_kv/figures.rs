//! Judge for the key-value store: checks whether each key was a linearizable register, and creates the figures and the report.
//!
//! Maelstrom's judge (maelstrom/src/maelstrom/workload/lin_kv.clj, with Knossos) accepts a read of null at any time. The strict verdict
//! accepts null only if the key was not written yet, or if a client wrote null. A key-does-not-exist error counts as a read of null.

use indexmap::IndexMap;
use serde::Serialize;

use super::descriptions::describe_violation;
use super::keys::KeyHistory;
use super::register::{Certainty, Linearization, search};
use super::{Request, Response};
use crate::base::figure::Times;
use crate::base::hash::BuildWordHasher;
use crate::base::sort;
use crate::base::value::Value;
use crate::workload::validity::Validity;
use crate::workload::{Entry, Figure, Judged, Metric, Outcome, Problem, Verdict};

/// Maximum number of search steps for each key. This takes about one second and 200 MB.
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

/// Figures of a run: Maelstrom's under its names, then our own.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    valid: Validity,
    results: IndexMap<String, KeyResult, BuildWordHasher>,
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
    /// Values that the register may hold at the end. Maelstrom shows up to ten.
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

#[derive(Clone, Debug, Serialize)]
struct StrictLinKvFigures {
    attempt_count: u64,
    acknowledged_count: u64,
    indeterminate_count: u64,
    failures: Vec<Value>,
    undecided: Vec<Value>,
}

/// The outcome of the linearizability check for one key.
struct KeyVerdict {
    key: Value,
    strict: Verdict,
    maelstrom: Verdict,
    final_value: Option<Value>,
    problem: Option<Problem>,
}

impl KeyVerdict {
    /// Searches for a linearization of the key's history, and describes the problem if there is none.
    fn judge_key(history: &KeyHistory<'_>) -> KeyVerdict {
        let result = search(&history.ops, MAX_SEARCH_STEPS);
        let (strict, maelstrom, problem) = match &result {
            Linearization::Valid(_) => (Verdict::Pass, Verdict::Pass, None),
            Linearization::Invalid(failing_op) => {
                (Verdict::Fail, maelstrom_verdict(history), Some(describe_violation(history, *failing_op)))
            }
            Linearization::GaveUp(_) => {
                (Verdict::Unknown, Verdict::Unknown, Some(undecided_problem(history.key)))
            }
        };
        let final_value = match result {
            Linearization::Valid(value) => Some(history.value(value).clone()),
            Linearization::Invalid(_) | Linearization::GaveUp(_) => None,
        };
        KeyVerdict { key: history.key.clone(), strict, maelstrom, final_value, problem }
    }

    fn to_result(&self) -> KeyResult {
        let configs = self.final_value.iter().map(|value| KnossosConfig { value: value.clone() }).collect();
        let linearizable = Linearizable { valid: self.maelstrom.into(), configs };
        let timeline = Timeline { valid: Verdict::Pass.into() };
        KeyResult { linearizable, timeline, valid: self.maelstrom.into() }
    }
}

/// Returns Maelstrom's verdict on a key that failed the strict check.
/// Maelstrom accepts a read of null at any time, so the search is repeated without those reads.
fn maelstrom_verdict(history: &KeyHistory<'_>) -> Verdict {
    let lenient = history.without_null_reads();
    if lenient.len() == history.ops.len() {
        return Verdict::Fail;
    }
    match search(&lenient, MAX_SEARCH_STEPS) {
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
    let mut verdicts: Vec<KeyVerdict> = keys.iter().map(KeyVerdict::judge_key).collect();
    // Violations come before keys that are undecided.
    let mut problems: Vec<(Verdict, Problem)> =
        verdicts.iter_mut().filter_map(|key| Some((key.strict, key.problem.take()?))).collect();
    sort::by_key(&mut problems, |(verdict, _)| std::cmp::Reverse(*verdict));
    let acknowledged = history.iter().filter(|entry| matches!(entry.outcome, Outcome::Ok(_)));
    let latencies = acknowledged.map(|entry| Some(entry.completed.at.since(entry.invoked.at)));
    let stats = LinKvStats {
        attempts: history.len() as u64,
        indeterminate: keys
            .iter()
            .flat_map(|history| &history.ops)
            .filter(|op| op.certainty == Certainty::Indeterminate)
            .count() as u64,
        latencies: Times::new("time_to_answer", latencies),
        keys: verdicts.len() as u64,
        impossible: keys_with_strict_verdict(&verdicts, Verdict::Fail),
        undecided: keys_with_strict_verdict(&verdicts, Verdict::Unknown),
    };
    let worst =
        |verdict: fn(&KeyVerdict) -> Verdict| verdicts.iter().map(verdict).max().unwrap_or(Verdict::Pass);
    let maelstrom = worst(|key| key.maelstrom);
    // A run in which no operation was acknowledged proves nothing.
    let best_possible = if stats.latencies.count() == 0 { Verdict::Unknown } else { Verdict::Pass };
    Judged {
        strict: worst(|key| key.strict).max(best_possible),
        maelstrom,
        problems: problems.into_iter().map(|(_, problem)| problem).collect(),
        metrics: stats.metrics(),
        rows: stats.rows(),
        figures: Figures {
            valid: maelstrom.into(),
            results: verdicts.iter().map(|key| (field_name(&key.key), key.to_result())).collect(),
            failures: verdicts
                .iter()
                .filter(|key| key.maelstrom != Verdict::Pass)
                .map(|key| key.key.clone())
                .collect(),
            strict: StrictLinKvFigures {
                attempt_count: stats.attempts,
                acknowledged_count: stats.latencies.count() as u64,
                indeterminate_count: stats.indeterminate,
                failures: stats.impossible,
                undecided: stats.undecided,
            },
        },
        times: vec![stats.latencies],
    }
}

fn keys_with_strict_verdict(verdicts: &[KeyVerdict], strict: Verdict) -> Vec<Value> {
    verdicts.iter().filter(|verdict| verdict.strict == strict).map(|verdict| verdict.key.clone()).collect()
}

/// Formats a key as the name of a JSON field.
fn field_name(key: &Value) -> String {
    key.text().trim_matches('"').to_owned()
}

/// Counts for the figures and the report.
struct LinKvStats {
    attempts: u64,
    indeterminate: u64,
    latencies: Times,
    keys: u64,
    /// Keys that are not linearizable.
    impossible: Vec<Value>,
    undecided: Vec<Value>,
}

impl LinKvStats {
    fn metrics(&self) -> Vec<(&'static str, Metric)> {
        vec![
            ("attempts", Metric::Count(self.attempts)),
            ("acknowledged", Metric::Count(self.latencies.count() as u64)),
            ("indeterminate", Metric::Count(self.indeterminate)),
            ("keys", Metric::Count(self.keys)),
            ("impossible", Metric::Count(self.impossible.len() as u64)),
            ("undecided", Metric::Count(self.undecided.len() as u64)),
            ("time_to_answer_p50", self.latencies.quantile(500)),
            ("time_to_answer_p99", self.latencies.quantile(990)),
            ("time_to_answer_max", self.latencies.quantile(1_000)),
        ]
    }

    fn rows(&self) -> Vec<(&'static str, String)> {
        let LinKvStats { attempts, indeterminate, latencies, keys, impossible, undecided } = self;
        let mut summary =
            format!("{keys}, {} of them linearizable", *keys as usize - impossible.len() - undecided.len());
        if !undecided.is_empty() {
            summary += &format!(", {} undecided", undecided.len());
        }
        let acknowledged = latencies.count();
        let requests =
            format!("{attempts} sent, {acknowledged} acknowledged, {indeterminate} with unknown outcome");
        let mut rows = vec![("keys", summary), ("requests", requests)];
        if acknowledged > 0 {
            let [p50, p99, max] = [500, 990, 1_000].map(|permille| latencies.quantile(permille));
            rows.push(("answers", format!("50 % within {p50}, 99 % within {p99}, all within {max}")));
        }
        rows
    }
}

#[cfg(test)]
mod tests;
