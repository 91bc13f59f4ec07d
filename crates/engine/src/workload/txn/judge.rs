//! Judge for transactions: computes the verdicts, the figures and the problems.
//! Other modules define the anomalies.
//!
//! There are two verdicts. Maelstrom's verdict imitates its checker Elle, and so overlooks what Elle
//! overlooks. The strict verdict decides whether the run passes: it also rejects invented values, responses
//! that do not match their requests, and anomalies marked [`InElle::Missed`]. For registers, it orders
//! versions by real time or session order if a consistency model guarantees that order. If that shows no
//! anomaly, it searches an order of the remaining versions.

use std::cell::LazyCell;

use super::citations::{cite, cite_writers};
use super::config::Config;
use super::constraints::Constraints;
use super::evidence::{Anomaly, Evidence, InElle, Rigour, VersionOrder};
use super::findings::TxnFindings;
use super::graph::Graph;
use super::history::{History, Transaction, TxnStatus};
use super::kind::{Kind, Shape, TxnOrdering};
use super::model::{self, Decision, Model};
use super::refutation::explain;
use super::results::{Figures, count_by_kind};
use super::search::{NoOrder, find_order};
use super::step::Store;
use super::{Request, Response};
use crate::base::figure::Times;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Entry, Figure, Judged, Metric, Problem, RunContext, Verdict};

/// Figures for which the scenario key `expect` may set bounds.
pub(super) const METRICS: &[Figure] = &[
    Figure::count("attempts", "the transactions that clients requested"),
    Figure::gain("acknowledged", "the transactions that were acknowledged").headline(),
    Figure::count(
        "anomalies",
        "the anomalies that the consistency models forbid. A group of transactions that depend on each other counts once for each kind of cycle",
    )
    .headline(),
    Figure::span(
        "time_to_answer_p50",
        "the time from the client's request until the answer, for 50 % of the transactions that were answered",
    ),
    Figure::span(
        "time_to_answer_p99",
        "the time from the client's request until the answer, for 99 % of the transactions that were answered",
    )
    .headline(),
    Figure::span(
        "time_to_answer_max",
        "the time from the client's request until the answer, for the slowest transaction that was answered",
    ),
    Figure::within(
        "time_to_answer_within_",
        "the share of the acknowledged transactions that were answered within the time in the figure's name",
    ),
];

/// Steps that the search for an order may take in any history, and in addition for each read and write.
const SEARCH_STEPS: u64 = 20_000_000;
const SEARCH_STEPS_PER_ACCESS: u64 = 1_000;

/// Judges a history against the consistency models in `config`.
/// The budget of the search for an order grows with the number of reads and writes.
pub(super) fn judge<S: Store>(
    config: &Config,
    entries: &[Entry<Request<S>, Response<S>>],
    run_context: &RunContext<'_>,
) -> Judged<Figures<S>> {
    let mut search_steps = SEARCH_STEPS;
    for entry in entries {
        let Request::Txn { txn } = &entry.request;
        search_steps += SEARCH_STEPS_PER_ACCESS * txn.len() as u64;
    }
    judge_within(config, entries, search_steps, run_context)
}

/// Like [`judge`], with at most `search_steps` steps for each model that needs a search.
pub(super) fn judge_within<S: Store>(
    config: &Config,
    entries: &[Entry<Request<S>, Response<S>>],
    search_steps: u64,
    run_context: &RunContext<'_>,
) -> Judged<Figures<S>> {
    let history = History::from_entries(entries);
    let models = &config.consistency_models[..];
    let ordering = model::required_ordering(models);

    // Maelstrom's verdict rests on the findings that Elle sees. The strict verdict also counts those that
    // Elle misses, and for some stores infers more.
    let findings = find_anomalies::<S>(&history.txns, ordering, S::evidence(&history, Rigour::Elle));
    let elle = findings.seen_by_elle();
    let strict = if S::INFERS_BEYOND_ELLE { strict_findings(&history, models, ordering) } else { findings };
    let mut violations = strict.violations(models);

    // Only a history without another violation needs the search. A value that was written twice rules the
    // search out, because its reads cannot be attributed to one write.
    // The search adds a sentence to `unchecked` for each model that it cannot decide.
    let mut unchecked = Vec::new();
    let mut found_by_search = None;
    if violations.is_empty() && history.duplicate_write.is_none() {
        found_by_search = search_orders(&history, models, search_steps, &mut unchecked);
    }
    if let Some(anomaly) = &found_by_search {
        violations.push(anomaly);
    }
    let omission = if unchecked.is_empty() { None } else { Some(unchecked.join(". Also ")) };

    // Only acknowledged transactions have a latency. A history without any proves nothing.
    let latencies = latencies(&history.txns);
    let verdict = if !violations.is_empty() {
        Verdict::Fail
    } else if latencies.count() == 0 || history.duplicate_write.is_some() {
        Verdict::Unknown
    } else {
        Verdict::Pass
    };
    let maelstrom = elle_verdict(&history, &elle, models);

    Judged {
        strict: verdict,
        maelstrom,
        problems: problems(&history, &violations, run_context),
        metrics: metrics(&history.txns, &violations, &latencies),
        rows: rows(&history.txns, &violations, &latencies),
        times: vec![latencies],
        figures: Figures::new(&history, maelstrom, models, &elle, &violations),
        omissions: omission.into_iter().collect(),
        maelstrom_reason: maelstrom_reason(maelstrom, &violations).map(str::to_owned),
    }
}

/// Returns why the verdict of Elle is unknown, or is fail although the strict verdict is not.
fn maelstrom_reason(maelstrom: Verdict, violations: &[&Anomaly]) -> Option<&'static str> {
    match maelstrom {
        Verdict::Unknown => Some("Elle finds no dependency between transactions, or crashes on this history"),
        // The strict verdict rejects every anomaly that Elle finds, so only this rule of Elle remains.
        Verdict::Fail if violations.is_empty() => {
            Some("Elle rejects a history without any dependency between transactions")
        }
        Verdict::Fail | Verdict::Pass => None,
    }
}

/// Returns the values of [`METRICS`].
fn metrics(txns: &[Transaction], violations: &[&Anomaly], latencies: &Times) -> Vec<(&'static str, Metric)> {
    vec![
        ("attempts", Metric::Count(txns.len() as u64)),
        ("acknowledged", Metric::Count(latencies.count() as u64)),
        ("anomalies", Metric::Count(violations.len() as u64)),
        ("time_to_answer_p50", latencies.quantile(500)),
        ("time_to_answer_p99", latencies.quantile(990)),
        ("time_to_answer_max", latencies.quantile(1_000)),
    ]
}

/// Searches an order of the versions for each of the strongest `models` that needs one.
/// If a model allows no order, returns the anomaly and clears `unchecked`. Otherwise returns `None`, and adds
/// a sentence to `unchecked` for each model that is decided only in part, or whose search gave up.
fn search_orders<S: Store>(
    history: &History<'_, S>,
    models: &[Model],
    search_steps: u64,
    unchecked: &mut Vec<String>,
) -> Option<Anomaly> {
    for model in model::strongest(models) {
        let isolation = match model.decision() {
            Decision::ByAnomalies => continue,
            Decision::BySearch(isolation) => isolation,
            Decision::Partial(left_out) => {
                unchecked.push(format!(
                    "{left_out}. The model {} is decided only in part, unlike read-committed, snapshot-isolation and serializable",
                    model.name()
                ));
                continue;
            }
        };

        let txns = &history.txns[..];
        let ordering = model::required_ordering(&[model]);
        let Evidence { links, unordered: keys, .. } = S::evidence(history, Rigour::Strict);
        let graph = Graph::new(txns, &links, ordering);
        drop(links);

        let constraints = Constraints { txns, isolation, ordering, graph, keys };
        let mut budget = search_steps;
        match find_order(&constraints, &mut budget) {
            Ok(()) => {}
            Err(NoOrder::Impossible(members)) => {
                unchecked.clear();
                return Some(explain(constraints.restricted_to(&members), S::WROTE));
            }
            Err(NoOrder::Undecided) => unchecked.push(format!(
                "whether some order of the writes satisfies {}: the search gave up after {search_steps} steps. Try a shorter run, \
                 fewer clients, or a lower max_writes_per_key",
                model.name()
            )),
        }
    }
    None
}

/// Returns the anomalies of `evidence`, and the cycles among its dependencies.
fn find_anomalies<S: Store>(
    txns: &[Transaction],
    ordering: TxnOrdering,
    mut evidence: Evidence<'_>,
) -> TxnFindings {
    // Elle does not pass a history without dependencies.
    // A transaction's dependency on itself counts only for registers, not for lists.
    evidence.has_self_link &= S::KEEPS_SELF_LINKS;
    TxnFindings::new(txns, ordering, evidence, S::WROTE)
}

/// Returns the time from request to response of each acknowledged transaction.
fn latencies(txns: &[Transaction]) -> Times {
    let acknowledged = txns.iter().filter(|txn| txn.status == TxnStatus::Ok);
    Times::new("time_to_answer", acknowledged.map(|txn| Some(txn.completed.at.since(txn.invoked.at))))
}

/// Returns the anomalies for the strict verdict. Unlike Elle, it infers the order of versions from real time
/// or session order, if the models guarantee that order.
fn strict_findings<S: Store>(
    history: &History<'_, S>,
    models: &[Model],
    ordering: TxnOrdering,
) -> TxnFindings {
    let find = |order| find_anomalies::<S>(&history.txns, ordering, S::evidence_by_order(history, order));
    let (writes_only, writes_and_reads) = match ordering {
        TxnOrdering::Data => return find(VersionOrder::Data),
        TxnOrdering::Process => (VersionOrder::ClientWrites, VersionOrder::ClientUses),
        TxnOrdering::Realtime => (VersionOrder::WriteTimes, VersionOrder::AllTimes),
    };

    // Reads reveal the version order only if a model forbids stale reads.
    let forbids_stale_reads = models.iter().any(|model| model.forbids(Kind::Cycle(ordering, Shape::Single)));
    if !forbids_stale_reads {
        return find(writes_only);
    }

    let with_reads = find(writes_and_reads);
    if with_reads.violations(models).is_empty() {
        return with_reads;
    }

    // Prefer anomalies found from the order of writes alone: they are easier to understand.
    let without_reads = find(writes_only);
    if without_reads.violations(models).is_empty() { with_reads } else { without_reads }
}

/// Returns the verdict that Elle, Maelstrom's checker, would give for the anomalies that it sees.
fn elle_verdict<S: Store>(history: &History<'_, S>, elle: &TxnFindings, models: &[Model]) -> Verdict {
    let would_crash = elle.anomalies.iter().any(|anomaly| anomaly.in_elle == InElle::Crash);
    if would_crash || history.duplicate_write.is_some() {
        Verdict::Unknown
    } else if !elle.forbidden(models).is_empty() {
        Verdict::Fail
    } else if elle.is_graph_empty {
        S::EMPTY
    } else {
        Verdict::Pass
    }
}

/// Returns one problem for each kind of anomaly, which describes its smallest example.
/// If the worst kind is a cycle, each of its steps follows as a problem of its own. A value that was written
/// twice is the last problem. `violations` must be sorted by kind, the worst first.
fn problems<S: Store>(
    history: &History<'_, S>,
    violations: &[&Anomaly],
    run_context: &RunContext<'_>,
) -> Vec<Problem> {
    let mut problems: Vec<Problem> = Vec::new();
    for anomalies in violations.chunk_by(|a, b| a.kind == b.kind) {
        let kind = anomalies[0].kind.to_string();
        let more_note = match anomalies.len() {
            1 => String::new(),
            count => format!(" (and {} more of this kind)", count - 1),
        };

        let (summary, steps) =
            anomalies[0].description.split_first().expect("every anomaly has a description");
        let mut texts = vec![format!("{kind}: {summary}{more_note}")];
        let is_worst_kind = problems.is_empty();
        if is_worst_kind {
            texts.extend_from_slice(steps);
        }

        // All these problems share one citation, which is computed only if evidence is needed.
        let citation = LazyCell::new(|| cite(history, anomalies[0]));
        for text in texts {
            problems.push(run_context.cite(Problem::new(kind.clone(), text), || (*citation).clone()));
        }
    }

    if let Some((key, value)) = history.duplicate_write {
        let text = format!(
            "{value} is written to key {key} twice, so it is unknown which of the writes a read saw; write a different value each time"
        );
        let problem = Problem::new(ProblemKind::WrittenTwice, text);
        problems.push(run_context.cite(problem, || cite_writers(history, key, value)));
    }
    problems
}

/// Returns the report lines about transactions, anomalies and latency, each as `(label, text)`.
fn rows(txns: &[Transaction], violations: &[&Anomaly], latencies: &Times) -> Vec<(&'static str, String)> {
    let count = |status| txns.iter().filter(|txn| txn.status == status).count();
    let ok = count(TxnStatus::Ok);
    let failed = count(TxnStatus::Fail);
    let unknown = count(TxnStatus::Info);
    let total = txns.len();
    let outcomes =
        format!("{total} requested: {ok} acknowledged, {failed} failed, {unknown} with unknown outcome");

    let anomalies: Vec<String> =
        count_by_kind(violations).iter().map(|(kind, count)| format!("{count} x {kind}")).collect();
    let anomalies = if anomalies.is_empty() { "none".to_owned() } else { anomalies.join(", ") };

    let mut rows = vec![("transactions", outcomes), ("anomalies", anomalies)];
    if latencies.count() > 0 {
        let p50 = format_whole_millis(latencies.quantile(500));
        let p99 = format_whole_millis(latencies.quantile(990));
        let max = format_whole_millis(latencies.quantile(1_000));
        rows.push(("answers", format!("50 % within {p50} ms, 99 % within {p99} ms, all within {max} ms")));
    }
    rows
}

/// Formats an upper bound as whole milliseconds, rounded up and without a unit.
fn format_whole_millis(metric: Metric) -> String {
    match metric {
        Metric::Span(span) => span.as_nanos().div_ceil(1_000_000).to_string(),
        metric => metric.to_string(),
    }
}
