//! Judge for counters: checks whether the final reads are possible, and creates the figures and the report.
//!
//! A final read must show the sum of all acknowledged adds plus any subset of the *indeterminate* adds, which
//! got no response. Maelstrom requires no more (maelstrom/src/maelstrom/workload/pn_counter.clj).
//!
//! The strict verdict also requires that every node answers its final read, and that all final reads agree.
//! It allows a *forgiven* add to be missing: an add whose node lost its disk before any other node knew the
//! add. It checks earlier reads, too, but allows them to miss adds.

use std::cell::LazyCell;

use serde::Serialize;

use super::ledger::Ledger;
use super::load_reads;
use super::sums::Sums;
use super::{Request, Response};
use crate::base::figure::concat;
use crate::base::id::{Members, NodeId, abbreviate_nodes};
use crate::base::time::{Span, Time};
use crate::workload::forgiven::{Forgivable, forgive};
use crate::workload::problem_kind::ProblemKind;
use crate::workload::time_to_all::{self, PropagationTimes, header_line};
use crate::workload::validity::{Validity, strict_verdict};
use crate::workload::{
    Citation, Entry, Figure, Judged, Metric, Outcome, Phase, Problem, RunContext, Verdict,
};

/// Figures for which the scenario key `expect` may set bounds.
pub(super) const METRICS: &[Figure] =
    &concat::<{ time_to_all::FIGURES.len() + COUNTER_METRICS.len() }>(time_to_all::FIGURES, COUNTER_METRICS);

/// Prefixes of the figures in [`METRICS`] that depend on events of nodes.
pub(super) const ANNOUNCED: &[&str] = &["time_to_all", "asked_to_all", "elapsed_to_all", "idle_"];

const COUNTER_METRICS: &[Figure] = &[
    Figure::count("attempts", "the adds that clients requested"),
    Figure::gain("acknowledged", "the adds that were acknowledged"),
    Figure::count("indeterminate", "the adds without a response, which may or may not have taken effect"),
    Figure::count(
        "forgiven",
        "the acknowledged adds that may be missing because the only node that knew them lost its disk",
    ),
    Figure::count("unacceptable", "the nodes whose final read shows an impossible sum"),
    Figure::count("final_values", "the different sums in the final reads; 1 if all nodes agree"),
    Figure::count("silent", "the nodes that did not answer their final read"),
];

/// The results of a counter run: the fields that Maelstrom prints, in its order, and in `strict` the details
/// of our strict verdict.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    valid: Validity,
    /// `null` if there are no errors, as in Maelstrom.
    errors: Option<Vec<FinalValue>>,
    final_reads: Vec<i64>,
    acceptable: Vec<(i64, i64)>,
    strict: StrictCounterFigures,
}

#[derive(Clone, Debug, Serialize)]
struct StrictCounterFigures {
    attempt_count: u64,
    acknowledged_count: u64,
    indeterminate_count: u64,
    errors: Vec<FinalValue>,
    acceptable: Vec<(i64, i64)>,
    forgiven: Vec<ForgivenAdd>,
    silent: Vec<NodeId>,
}

/// A value that final reads show, with the nodes that showed it.
#[derive(Clone, Debug, Serialize)]
struct FinalValue {
    value: i64,
    nodes: Vec<NodeId>,
}

#[derive(Clone, Debug, Serialize)]
struct ForgivenAdd {
    delta: i64,
    node: NodeId,
}

/// The adds of a history by outcome.
#[derive(Default)]
struct Adds {
    attempts: u64,
    acknowledged: u64,
    /// Sum of the acknowledged adds.
    sum: i128,
    /// Adds without a response.
    indeterminate: Vec<i64>,
    /// Adds that a node rejected with a definite error, which means that they had no effect.
    rejected: Vec<i64>,
    forgiven: Vec<ForgivenAdd>,
    /// Time to reach all nodes, as `(since acknowledgement, since request)`, for each acknowledged add that
    /// is neither forgiven nor 0.
    to_all: Vec<(Option<Span>, Option<Span>)>,
    /// Time from acknowledgement until all nodes had the add, including downtime, for the same adds as
    /// `to_all`.
    elapsed: Vec<Option<Span>>,
}

impl Adds {
    /// Returns a hint for the error message if rejected adds would explain the final read `value`.
    /// Otherwise returns "".
    fn rejected_adds_hint(&self, value: i64) -> &'static str {
        if self.rejected.is_empty() || !self.maelstrom_sums().contains(value) {
            return "";
        }
        "; it would be possible if adds took effect that a node rejected with a definite error, such as 11: answer with error 13 if the \
         outcome is unknown"
    }

    /// Groups the adds by outcome, and looks up in `ledger` how long each acknowledged add took to reach all
    /// nodes.
    ///
    /// An acknowledged add is also listed as forgiven if the loss of a disk or of power excuses its absence.
    fn from_history(
        history: &[Entry<Request, Response>],
        ledger: &Ledger,
        run_context: &RunContext<'_>,
    ) -> Adds {
        let mut adds = Adds::default();
        let wipes = run_context.disk_losses();
        let departures = run_context.departures();
        for op in history {
            let Request::Add { delta } = op.request else { continue };
            adds.attempts += 1;
            match op.outcome {
                Outcome::Ok(_) => {
                    adds.acknowledged += 1;
                    adds.sum += i128::from(delta);

                    let interval = (op.invoked.at, op.completed.at);
                    let is_lost = ledger.is_lost(op.node, delta, interval, &wipes)
                        || (departures.is_gone(op.node)
                            && !ledger.has_kept_copy(op.node, delta, interval, &departures));
                    if is_lost || run_context.is_in_grace(&wipes, op.node, op.completed.at) {
                        adds.forgiven.push(ForgivenAdd { delta, node: op.node });
                    } else if delta != 0 {
                        adds.record_propagation(op.node, delta, interval, ledger);
                    }
                }
                Outcome::Info(_) | Outcome::Open => adds.indeterminate.push(delta),
                Outcome::Fail(_) => adds.rejected.push(delta),
            }
        }
        adds
    }

    /// Records how long an add took to reach all nodes, unless `node` has emitted no event for it.
    /// `interval` is the add's `(invoked, acknowledged)`.
    fn record_propagation(&mut self, node: NodeId, delta: i64, interval: (Time, Time), ledger: &Ledger) {
        if let Some(times) = ledger.time_to_all(node, delta, interval) {
            self.to_all.push(times);
        }
        if let Some(elapsed) = ledger.elapsed_to_all(node, delta, interval) {
            self.elapsed.push(elapsed);
        }
    }

    /// Returns the sums that Maelstrom accepts in a final read.
    /// Maelstrom treats rejected adds as indeterminate.
    fn maelstrom_sums(&self) -> Sums {
        let optional = self.indeterminate.iter().chain(&self.rejected);
        Sums::reachable(self.sum, optional.copied())
    }

    /// Returns the sums that the strict verdict accepts in a final read: forgiven adds may be missing.
    fn strict_sums(&self) -> Sums {
        let mut definite = self.sum;
        let mut optional = self.indeterminate.clone();
        for ForgivenAdd { delta, .. } in &self.forgiven {
            definite -= i128::from(*delta);
            optional.push(*delta);
        }
        Sums::reachable(definite, optional)
    }
}

/// The sums that nodes returned at the end of the run.
struct FinalReads {
    /// Values of the final reads, in the order of the requests.
    values: Vec<i64>,
    /// The distinct values in ascending order.
    by_value: Vec<FinalValue>,
    /// Nodes that did not answer their final read.
    silent: Vec<NodeId>,
}

impl FinalReads {
    /// Collects the answered final reads, and lists the `members` that answered none as silent.
    fn from_history(history: &[Entry<Request, Response>], members: &Members) -> FinalReads {
        let mut reads: Vec<(i64, NodeId)> = Vec::new();
        for op in history.iter().filter(|op| op.phase == Phase::Final) {
            if let Outcome::Ok(Response::ReadOk { value }) = op.outcome {
                reads.push((value, op.node));
            }
        }

        let values = reads.iter().map(|(value, _)| *value).collect();
        reads.sort();
        reads.dedup();

        let mut by_value: Vec<FinalValue> = Vec::new();
        for &(value, node) in &reads {
            match by_value.last_mut() {
                Some(last) if last.value == value => last.nodes.push(node),
                Some(_) | None => by_value.push(FinalValue { value, nodes: vec![node] }),
            }
        }

        let silent = members.iter().filter(|member| reads.iter().all(|(_, node)| node != member)).collect();
        FinalReads { values, by_value, silent }
    }

    /// Formats the values like "3 at n0, 5 at n1".
    fn describe_values(&self) -> String {
        let mut texts = Vec::new();
        for FinalValue { value, nodes } in &self.by_value {
            texts.push(format!("{value} at {}", abbreviate_nodes(nodes)));
        }
        join_truncated(texts)
    }

    /// Returns the values of final reads that are not in `sums`, with the nodes that showed them.
    fn values_outside(&self, sums: &Sums) -> Vec<FinalValue> {
        self.by_value.iter().filter(|final_value| !sums.contains(final_value.value)).cloned().collect()
    }
}

/// What the judge has not checked if it had to merge ranges of possible sums.
const INEXACT_SUMS: &str = "whether each read is exactly a sum of adds, because the adds have too many different \
                            sums. A read between two possible sums may have passed. Add smaller numbers";

/// Judges the history of a counter, both by Maelstrom's rules and by the strict rules.
/// Maelstrom checks only that each final read is a possible sum. The strict rules also demand that every
/// surviving node answers, that the final reads agree, and that the reads during the load are possible.
pub(super) fn judge(
    history: &[Entry<Request, Response>],
    ledger: &Ledger,
    run_context: &RunContext<'_>,
) -> Judged<Figures> {
    let adds = Adds::from_history(history, ledger, run_context);
    forgive(run_context, Forgivable::of_lost_writes(run_context), adds.forgiven.len());
    let reads = FinalReads::from_history(history, &run_context.survivors());
    let maelstrom_sums = adds.maelstrom_sums();
    let strict_sums = adds.strict_sums();
    let maelstrom_errors = reads.values_outside(&maelstrom_sums);
    let strict_errors = reads.values_outside(&strict_sums);

    // Maelstrom's checker (pn_counter.clj) passes whenever it finds no error, even if there are no reads.
    let maelstrom = if maelstrom_errors.is_empty() { Verdict::Pass } else { Verdict::Fail };
    let mut maelstrom_reason = None;
    if maelstrom == Verdict::Fail && strict_errors.is_empty() {
        maelstrom_reason = Some("it also counts adds whose only disk was lost".to_owned());
    }

    let mut problems = Vec::new();
    let partial_sums = LazyCell::new(|| list_partial_sums(history));
    for error in &strict_errors {
        // A node that lags lacks adds. No delay explains any other sum, such as one with an add twice.
        let problem = report_impossible_sum(error, &adds, &strict_sums, history, run_context);
        problems.push(run_context.mark_eventual_if(problem, || partial_sums.contains(error.value)));
    }
    if let Some(problem) = report_disagreement(&reads, adds.sum, history, run_context) {
        problems.push(run_context.mark_eventual(problem));
    }
    for node in &reads.silent {
        problems.push(run_context.silence(*node, "read"));
    }

    let load_reads = load_reads::check(history, run_context);
    problems.extend(load_reads.problems);
    let is_exact = load_reads.is_exact && strict_sums.is_exact();
    let omission = if is_exact { None } else { Some(INEXACT_SUMS.to_owned()) };

    let propagation = PropagationTimes::new(adds.to_all.clone()).with_elapsed(adds.elapsed.iter().copied());
    let mut rows = propagation.rows("add");
    if !rows.is_empty() {
        rows.insert(0, header_line());
    }
    rows.extend(count_rows(&adds, &reads, &strict_sums, run_context));

    let mut metrics = propagation.metrics();
    metrics.extend(count_metrics(&adds, &reads, &strict_errors));

    let strict = strict_verdict(problems.len(), adds.acknowledged);
    let figures = Figures {
        valid: maelstrom.into(),
        errors: if maelstrom_errors.is_empty() { None } else { Some(maelstrom_errors) },
        final_reads: reads.values,
        acceptable: maelstrom_sums.clamped().collect(),
        strict: StrictCounterFigures {
            attempt_count: adds.attempts,
            acknowledged_count: adds.acknowledged,
            indeterminate_count: adds.indeterminate.len() as u64,
            errors: strict_errors,
            acceptable: strict_sums.clamped().collect(),
            forgiven: adds.forgiven,
            silent: reads.silent,
        },
    };

    let omissions = omission.into_iter().collect();
    Judged {
        strict,
        maelstrom,
        problems,
        metrics,
        rows,
        times: propagation.times(),
        figures,
        omissions,
        maelstrom_reason,
    }
}

/// Returns the sums of all subsets of the adds that were not rejected.
fn list_partial_sums(history: &[Entry<Request, Response>]) -> Sums {
    let mut deltas = Vec::new();
    for op in history {
        if let Request::Add { delta } = op.request
            && !matches!(op.outcome, Outcome::Fail(_))
        {
            deltas.push(delta);
        }
    }
    Sums::reachable(0, deltas)
}

/// Returns the problem that final reads show a value that is not `acceptable`.
fn report_impossible_sum(
    FinalValue { value, nodes }: &FinalValue,
    adds: &Adds,
    acceptable: &Sums,
    history: &[Entry<Request, Response>],
    run_context: &RunContext<'_>,
) -> Problem {
    let names = abbreviate_nodes(nodes);
    let sum = adds.sum;
    let mut text =
        format!("the final read of {names} shows {value}, but the acknowledged adds sum up to {sum}");
    // The text names `sum` already, so list the acceptable sums only if there are others.
    let is_only_sum_acceptable = acceptable.clamped().all(|(min, max)| min == max && i128::from(min) == sum);
    if !is_only_sum_acceptable {
        text += &format!("; acceptable: {}", format_ranges(acceptable));
    }
    text += adds.rejected_adds_hint(*value);

    run_context.cite(Problem::new(ProblemKind::Unacceptable, text), || {
        let read = first_final_read_of(*value, history);
        let citation = Citation::of(read.invoked).with_nodes(nodes.iter().copied());
        with_adds(citation, history.iter())
    })
}

/// Returns the problem that final reads show different values, if they do.
fn report_disagreement(
    reads: &FinalReads,
    acknowledged_sum: i128,
    history: &[Entry<Request, Response>],
    run_context: &RunContext<'_>,
) -> Option<Problem> {
    let [lowest, .., highest] = &reads.by_value[..] else { return None };

    // Blame the lowest value, unless it is exactly the acknowledged sum. Then blame the highest.
    let is_lowest_right = i128::from(lowest.value) == acknowledged_sum;
    let (offending, other) = if is_lowest_right { (highest, lowest) } else { (lowest, highest) };

    let text = format!("final reads disagree: {}", reads.describe_values());
    Some(run_context.cite(Problem::new(ProblemKind::Disagree, text), || {
        let offending_read = first_final_read_of(offending.value, history);
        let other_read = first_final_read_of(other.value, history);
        with_adds(Citation::of(offending_read.invoked).with(other_read.invoked), history.iter())
    }))
}

/// Returns the final read that was the first to return `value`. There must be one.
fn first_final_read_of(value: i64, history: &[Entry<Request, Response>]) -> &Entry<Request, Response> {
    history
        .iter()
        .filter(|op| op.phase == Phase::Final && op.outcome == Outcome::Ok(Response::ReadOk { value }))
        .min_by_key(|op| op.completed)
        .expect("a final read shows the value")
}

/// Extends a citation by all add requests among `operations`.
/// If there are more than `MAX_LISTED_ITEMS`, none is cited: a sum depends on every add, so a selection would
/// prove nothing.
pub(super) fn with_adds<'a>(
    citation: Citation,
    operations: impl Iterator<Item = &'a Entry<Request, Response>>,
) -> Citation {
    let adds = operations.filter(|op| matches!(op.request, Request::Add { .. }));
    let adds: Vec<_> = adds.take(MAX_LISTED_ITEMS + 1).map(|add| add.invoked).collect();
    if adds.len() > MAX_LISTED_ITEMS { citation } else { citation.with_all(adds) }
}

/// Returns the values of `COUNTER_METRICS`. `invalid` holds the final values that are impossible sums.
fn count_metrics(adds: &Adds, reads: &FinalReads, invalid: &[FinalValue]) -> Vec<(&'static str, Metric)> {
    let unacceptable_count: usize = invalid.iter().map(|error| error.nodes.len()).sum();
    vec![
        ("attempts", Metric::Count(adds.attempts)),
        ("acknowledged", Metric::Count(adds.acknowledged)),
        ("indeterminate", Metric::Count(adds.indeterminate.len() as u64)),
        ("forgiven", Metric::Count(adds.forgiven.len() as u64)),
        ("unacceptable", Metric::Count(unacceptable_count as u64)),
        ("final_values", Metric::Count(reads.by_value.len() as u64)),
        ("silent", Metric::Count(reads.silent.len() as u64)),
    ]
}

/// Returns the report lines about adds and final reads, each as `(label, text)`.
fn count_rows(
    adds: &Adds,
    reads: &FinalReads,
    acceptable: &Sums,
    run_context: &RunContext<'_>,
) -> Vec<(&'static str, String)> {
    let unanswered = adds.indeterminate.len();
    let mut summary =
        format!("{} sent, {} acknowledged, {unanswered} without an answer", adds.attempts, adds.acknowledged);
    if !adds.forgiven.is_empty() {
        let reason = run_context.forgiveness_reason("knew of them");
        summary += &format!(", {} forgiven ({reason})", adds.forgiven.len());
    }

    let values = if reads.by_value.is_empty() { "none".to_owned() } else { reads.describe_values() };
    let sum = adds.sum;
    let ranges = format_ranges(acceptable);
    let reads_summary = format!("{values}; acknowledged adds sum up to {sum}, acceptable: {ranges}");
    vec![("adds", summary), ("final reads", reads_summary)]
}

/// Formats the sums like "3, 5 to 8".
pub(super) fn format_ranges(sums: &Sums) -> String {
    let mut texts = Vec::new();
    for (min, max) in sums.clamped() {
        texts.push(if min == max { min.to_string() } else { format!("{min} to {max}") });
    }
    join_truncated(texts)
}

/// Joins the first [`MAX_LISTED_ITEMS`] texts with commas, followed by "N more" for the rest.
fn join_truncated(mut texts: Vec<String>) -> String {
    if texts.len() > MAX_LISTED_ITEMS {
        let count = texts.len() - MAX_LISTED_ITEMS;
        texts.truncate(MAX_LISTED_ITEMS);
        texts.push(format!("{count} more"));
    }
    texts.join(", ")
}

/// Maximum number of items of a list that reports show.
const MAX_LISTED_ITEMS: usize = 8;

#[cfg(test)]
mod tests;
