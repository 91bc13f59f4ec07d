//! Judge and figures for workloads whose clients see a set of values.
//!
//! The JSON report uses Maelstrom's names for the figures. The scenario key `expect` uses our own names.

use std::collections::BTreeMap;

use indexmap::{IndexMap, IndexSet};

use crate::base::figure::concat;
use crate::base::hash::BuildWordHasher;
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::ratio::Quotient;
use crate::base::time::{Span, Time};
use crate::base::value::{Value, ValueList};
use crate::workload::deliveries::{PropagationLog, SHARES, ShareLatency};
use crate::workload::set_full::{Add, Quantiles, Read, SetFull, SetHistory, Strict};
use crate::workload::time_to_all::{self, Basis, PropagationTimes, columns, header_line};
use crate::workload::{Figure, Judged, Metric, Problem, RunContext, format_millis};

mod results;

pub use results::Figures;

/// Explains the words in the descriptions of the figures.
#[cfg(feature = "cli")]
pub const TERMS: &str = "Nodes that go down or hang, and never return, are left out. Values that count as `forgiven` have no `time_to_all`.";

/// Figures for which the scenario key `expect` may set bounds.
pub(super) const METRICS: &[Figure] =
    &concat::<{ time_to_all::FIGURES.len() + SET_METRICS.len() }>(time_to_all::FIGURES, SET_METRICS);

const SET_METRICS: &[Figure] = &[
    Figure::count("attempts", "the values that clients sent"),
    Figure::gain("acknowledged", "the values that were acknowledged"),
    Figure::count("lost", "the acknowledged values that are missing in the final read of a node"),
    Figure::count(
        "forgiven",
        "the acknowledged values that are missing because the only node that had them lost its disk",
    ),
    Figure::count(
        "kept",
        "the acknowledged values that survived a crash only on the disk of the crashed node",
    ),
    Figure::gain("stable", "the values that are in all reads from some time on (Maelstrom's stable-count)"),
    Figure::count(
        "stale",
        "the stable values that were missing in a read after they were known (Maelstrom's stale-count)",
    ),
    Figure::count("never_read", "the values that no read shows (Maelstrom's never-read-count)"),
    Figure::count("duplicated", "the values that one read of a node shows twice or more"),
    Figure::span(
        "stable_latency_p0",
        "Maelstrom's stable latency: the time during which reads may still miss a value, counted from its acknowledgement or first read; the minimum over the stable values",
    ),
    Figure::span(
        "stable_latency_p50",
        "Maelstrom's stable latency: the time during which reads may still miss a value, counted from its acknowledgement or first read, for 50 % of the stable values. Only \
         reads show that a value is missing, so a delay during which no client reads counts as 0",
    ),
    Figure::span(
        "stable_latency_p95",
        "Maelstrom's stable latency: the time during which reads may still miss a value, counted from its acknowledgement or first read, for 95 % of the stable values",
    ),
    Figure::span(
        "stable_latency_p99",
        "Maelstrom's stable latency: the time during which reads may still miss a value, counted from its acknowledgement or first read, for 99 % of the stable values",
    ),
    Figure::span(
        "stable_latency_max",
        "Maelstrom's stable latency: the time during which reads may still miss a value, counted from its acknowledgement or first read; the maximum over the stable values",
    ),
    Figure::span(
        "spread_to_50",
        "the time from the first node that has a value until half of the nodes have it; the median over the values, and the higher one of two",
    ),
    Figure::span(
        "spread_to_95",
        "the time from the first node that has a value until 95 % of the nodes have it; the median over the values",
    ),
    Figure::span(
        "spread_to_99",
        "the time from the first node that has a value until 99 % of the nodes have it; the median over the values",
    ),
    Figure::span(
        "spread_to_100",
        "the time from the first node that has a value until all nodes have it; the median over the values. The median hides slow values; \
         time_to_all shows them",
    ),
    Figure::gain("reached_all", "the values that reached all nodes, also those that were not acknowledged"),
    Figure::share(
        "reach",
        "the share of the acknowledged values that a final read shows; the mean over all nodes that answer their final read",
    ),
    Figure::count("last_hop", "the greatest number of hops of a value to a node that did not have it yet"),
    Figure::number(
        "rmr",
        "relative message redundancy: the number of redundant deliveries for each first delivery of a value from node to node",
    ),
    Figure::count(
        "repaired",
        "how often a value first reached a node in a repair, an exchange in which nodes send each other missing values",
    ),
    Figure::count("redundant", "the deliveries of a value to a node that had it already"),
];

/// The figures of [`METRICS`] that depend on events of nodes.
pub(super) const ANNOUNCED: &[&str] = &["last_hop", "rmr", "repaired", "redundant"];

/// The figures of [`METRICS`] that only Jepsen's set-full checker computes.
const SET_FULL_METRICS: [&str; 8] = [
    "stable",
    "stale",
    "never_read",
    "stable_latency_p0",
    "stable_latency_p50",
    "stable_latency_p95",
    "stable_latency_p99",
    "stable_latency_max",
];

/// Judges adds and reads by the strict rules and by Jepsen's set-full checker.
/// `requested` names the figures that the caller needs; `None` means all. The set-full checker is skipped if no requested figure needs it.
pub(super) fn judge(
    adds: &[Add<'_>],
    reads: &[Read<'_>],
    log: &PropagationLog,
    run_context: &RunContext<'_>,
    requested: Option<&[&str]>,
) -> Judged<Figures> {
    let set = match requested {
        Some(requested) if !requested.iter().any(|name| SET_FULL_METRICS.contains(name)) => {
            SetHistory::for_strict_rules(adds, reads)
        }
        _ => SetHistory::new(adds, reads),
    };
    let set_full = set.set_full();
    let first_two = |value: &Value| log.first_two(value);
    let mut strict = set.strict(run_context, first_two);
    strict.kept = set.survived_only_on_disk(&strict, run_context.crashes, first_two);
    // `grace` is set exactly if the nodes are external programs.
    let evidence = match run_context.grace {
        None if log.is_unknown() => HoldingEvidence::NativeReads(reads),
        None => HoldingEvidence::Events(log),
        Some(_) => HoldingEvidence::ExternalReads(reads),
    };
    let log = &*log.mark_revealed_by_reads(reads.iter().map(|read| (read.completed.at, read.node)));
    let acknowledged: Vec<(&Value, Time, Time)> =
        if log.is_unknown() { Vec::new() } else { set.acknowledged(&strict).collect() };
    let latencies = acknowledged.iter().map(|(value, invoked, acknowledged)| {
        (log.time_to_all(value, *acknowledged), log.time_to_all(value, *invoked))
    });
    let elapsed = acknowledged.iter().map(|(value, _, time)| log.elapsed_to_all(value, *time));
    let to_all = PropagationTimes::new(latencies.collect()).with_elapsed(elapsed).known_from(log.basis());
    build_report(&set_full, &strict, (log, &evidence), to_all, run_context)
}

/// Assembles the verdicts, problems, figures and report lines from the results of both checkers.
pub(super) fn build_report(
    set_full: &SetFull,
    strict: &Strict,
    (log, evidence): (&PropagationLog, &HoldingEvidence<'_>),
    to_all: PropagationTimes,
    run_context: &RunContext<'_>,
) -> Judged<Figures> {
    let shares = std::array::from_fn(|share| log.share_latency(share));
    let summary = LatencySummary { stable: set_full.stable_latencies(), shares };
    Judged {
        strict: strict.verdict(set_full.acknowledged),
        maelstrom: set_full.verdict(),
        problems: problems(strict, evidence),
        figures: Figures::new(set_full, strict, log, &summary),
        metrics: to_all
            .metrics()
            .into_iter()
            .chain(metrics(set_full, strict, log, &summary, run_context))
            .collect(),
        rows: rows(set_full, strict, log, (&summary, &to_all), run_context),
        times: to_all.times(),
    }
}

/// Latency figures that several reports show. They need sorting, so they are computed only once.
pub(super) struct LatencySummary {
    stable: Quantiles,
    /// How long values took to reach each of the [`SHARES`] of the nodes.
    shares: [ShareLatency; SHARES.len()],
}

/// The source of information about which nodes had a value.
pub(super) enum HoldingEvidence<'a> {
    /// Events of nodes.
    Events(&'a PropagationLog),
    /// Client reads, used when nodes could have emitted events but did not.
    NativeReads(&'a [Read<'a>]),
    /// Client reads, used when nodes are external programs, which emit no events.
    ExternalReads(&'a [Read<'a>]),
}

impl HoldingEvidence<'_> {
    /// Returns the `(value, node)` pairs of `lost` where the node had the value earlier, although its final read lacks it.
    fn former_holders<'a>(
        &self,
        lost: &'a [(Value, Vec<NodeId>)],
    ) -> IndexSet<(&'a Value, NodeId), BuildWordHasher> {
        let lacking = lost.iter().flat_map(|(value, nodes)| nodes.iter().map(move |node| (value, *node)));
        match self {
            HoldingEvidence::Events(log) => {
                let was_held = |(value, node): &(&Value, NodeId)| {
                    log.of(value).is_some_and(|track| track.has_reached(*node))
                };
                lacking.filter(was_held).collect()
            }
            HoldingEvidence::NativeReads(reads) | HoldingEvidence::ExternalReads(reads) => {
                let lacking: IndexSet<(&Value, NodeId), BuildWordHasher> = lacking.collect();
                let mut last_reads: BTreeMap<NodeId, &ValueList> = BTreeMap::new();
                let mut former_holders = IndexSet::default();
                for read in *reads {
                    // Most reads extend the node's previous read, so look up only the values that differ.
                    let mut previous =
                        last_reads.insert(read.node, read.values).into_iter().flat_map(ValueList::iter);
                    let new_values = read.values.iter().filter(|value| previous.next() != Some(value));
                    let indexes = new_values.filter_map(|value| lacking.get_index_of(&(value, read.node)));
                    former_holders.extend(indexes.map(|index| lacking[index]));
                }
                former_holders
            }
        }
    }

    /// Returns the problem kind and an explanation for a lost value.
    /// The value is missing at `lacking` nodes, and `never_held` of these nodes never had it.
    fn explain_loss(&self, never_held: usize, lacking: usize) -> (&'static str, String) {
        match (self, never_held) {
            (HoldingEvidence::Events(_), 0) => ("vanished", "it had arrived there earlier".to_owned()),
            (HoldingEvidence::Events(_), n) if n == lacking => {
                ("never arrived", "it never arrived there".to_owned())
            }
            (HoldingEvidence::Events(_), n) => ("never arrived", format!("it never arrived at {n} of them")),
            (HoldingEvidence::NativeReads(_) | HoldingEvidence::ExternalReads(_), 0) => {
                ("vanished", "earlier reads there had shown it".to_owned())
            }
            (HoldingEvidence::NativeReads(_) | HoldingEvidence::ExternalReads(_), n) => {
                // The kind must stay the same when the run is shrunk, even if no node emits an event in the smaller run.
                let is_external = matches!(self, HoldingEvidence::ExternalReads(_));
                let kind = if is_external { "never shown" } else { "never arrived" };
                let scope = if n == lacking { "there".to_owned() } else { format!("of {n} of them") };
                (kind, format!("no read {scope} ever showed it"))
            }
        }
    }
}

/// Describes each violation of the strict rules. Adds a hint if a lost value reappears in another JSON form, such as 1.0 for 1.
fn problems(strict: &Strict, evidence: &HoldingEvidence<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();
    let former_holders = evidence.former_holders(&strict.lost);
    let mut invented_by_number: IndexMap<u64, Vec<&(Value, NodeId)>, BuildWordHasher> = IndexMap::default();
    if !strict.lost.is_empty() {
        for invented @ (value, _) in &strict.invented {
            if let Some(number) = value.number() {
                invented_by_number.entry(number).or_default().push(invented);
            }
        }
    }
    for (value, lacking) in &strict.lost {
        let never_held = lacking.iter().filter(|node| !former_holders.contains(&(value, **node))).count();
        let (kind, cause) = evidence.explain_loss(never_held, lacking.len());
        let similar = value.number().and_then(|number| invented_by_number.get(&number)).into_iter().flatten();
        let lookalike =
            similar.copied().find(|(other, node)| lacking.contains(node) && other.is_confusable_with(value));
        let hint = lookalike.map_or(String::new(), |(other, node)| {
            format!(
                "; a read of {node} shows {other}, which is another value: in JSON, 1, 1.0 and \"1\" are different"
            )
        });
        let text = format!(
            "value {} was acknowledged, but is not in the final read of {}; {cause}{hint}",
            value.to_short_text(),
            abbreviate_nodes(lacking)
        );
        problems.push(Problem { kind: kind.into(), text, value: Some(value.clone()) });
    }
    for node in &strict.silent {
        let text = format!("{node} did not answer its final read");
        problems.push(Problem::new("silent", text));
    }
    for (value, node) in &strict.duplicated {
        let text = format!("a read of {node} shows value {} twice", value.to_short_text());
        problems.push(Problem::new("twice", text));
    }
    for (value, node) in &strict.invented {
        let text = format!("a read of {node} shows value {}, which no client sent", value.to_short_text());
        problems.push(Problem::new("invented", text));
    }
    problems
}

fn metrics(
    set_full: &SetFull,
    strict: &Strict,
    log: &PropagationLog,
    summary: &LatencySummary,
    run_context: &RunContext<'_>,
) -> Vec<(&'static str, Metric)> {
    // External programs (`grace` is set) emit no events, so figures that need events have no value.
    let unless_external = |metric| if run_context.grace.is_some() { Metric::None } else { metric };
    let if_known = |metric| if log.is_unknown() { unless_external(metric) } else { metric };
    let count = |len: usize| Metric::Count(len as u64);
    let [p0, p50, p95, p99, max] =
        summary.stable.map(|ms| ms.map_or(Metric::None, |ms| Metric::Span(Span::from_millis(ms))));
    let [to_50, to_95, to_99, to_100] = summary.shares.map(|latency| latency.median);
    vec![
        ("attempts", Metric::Count(set_full.attempts)),
        ("acknowledged", Metric::Count(set_full.acknowledged)),
        ("lost", count(strict.lost.len())),
        ("forgiven", count(strict.forgiven.len())),
        ("kept", count(strict.kept.len())),
        ("stable", count(set_full.stable.len())),
        ("stale", count(set_full.stale().count())),
        ("never_read", count(set_full.never_read.len())),
        ("duplicated", count(strict.duplicated.len())),
        ("stable_latency_p0", p0),
        ("stable_latency_p50", p50),
        ("stable_latency_p95", p95),
        ("stable_latency_p99", p99),
        ("stable_latency_max", max),
        ("spread_to_50", to_50),
        ("spread_to_95", to_95),
        ("spread_to_99", to_99),
        ("spread_to_100", to_100),
        ("reached_all", if_known(Metric::Count(log.reached_all()))),
        ("reach", reach(set_full, strict, run_context)),
        ("last_hop", log.last_hop().map_or(Metric::None, Metric::Count)),
        ("rmr", unless_external(Metric::Number(Quotient::of(log.redundant, log.deliveries()).as_f64()))),
        ("repaired", unless_external(Metric::Count(log.repaired))),
        ("redundant", unless_external(Metric::Count(log.redundant))),
    ]
}

/// Returns the mean share of the live nodes that have an acknowledged value in the end.
fn reach(set_full: &SetFull, strict: &Strict, run_context: &RunContext<'_>) -> Metric {
    let answering_nodes = run_context.survivors().present_count().saturating_sub(strict.silent.len() as u32);
    let expected = set_full.acknowledged as f64 * f64::from(answering_nodes);
    let missing: usize = strict.lost.iter().chain(&strict.forgiven).map(|(_, lacking)| lacking.len()).sum();
    if expected > 0.0 { Metric::Number(1.0 - missing as f64 / expected) } else { Metric::None }
}

/// Returns the report lines as `(label, text)`: latencies, regions, counts of values, spread and deliveries.
fn rows(
    set_full: &SetFull,
    strict: &Strict,
    log: &PropagationLog,
    (summary, to_all): (&LatencySummary, &PropagationTimes),
    run_context: &RunContext<'_>,
) -> Vec<(&'static str, String)> {
    let mut rows: Vec<(&str, String)> = to_all.rows("value");
    if !set_full.stable.is_empty() {
        let [_, p50, p95, p99, max] = summary.stable.map(|ms| ms.map_or(String::new(), |ms| ms.to_string()));
        let cells = columns([p50, p95, p99, String::new(), max]);
        rows.push(("stable latency", format!("{cells}  ms, as reads show it")));
    }
    if !rows.is_empty() {
        rows.insert(0, header_line());
    }
    let lost = strict.lost.len();
    let mut values =
        format!("{} sent, {} acknowledged, {lost} lost", set_full.attempts, set_full.acknowledged);
    for (index, region) in log.by_region().into_iter().enumerate() {
        rows.push((if index == 0 { "regions" } else { "" }, region));
    }
    let stale = set_full.stale().count();
    if stale > 0 {
        values += &format!(", {stale} stale in some read");
    }
    if !strict.forgiven.is_empty() {
        values +=
            &format!(", {} forgiven ({})", strict.forgiven.len(), run_context.forgiveness_reason("had them"));
    }
    if !strict.kept.is_empty() {
        values += &format!(", {} survived a crash only on a disk", strict.kept.len());
    }
    rows.push(("values", values));
    if summary.shares.iter().any(|latency| latency.median != Metric::None) {
        rows.push(("spread", describe_shares(summary)));
    }
    if !log.is_unknown() && log.basis() == Basis::Announced {
        rows.push(("deliveries", describe_deliveries(log)));
    }
    rows
}

/// Describes the median time that values took to reach each share of the nodes. The slowest values have their own row.
fn describe_shares(summary: &LatencySummary) -> String {
    let shares = SHARES.into_iter().zip(summary.shares).map(|(share, latency)| match latency.median {
        Metric::Span(span) => format!("{share} % in {}", format_millis(span)),
        Metric::Never => format!("{share} % never"),
        _ => format!("{share} % in -"),
    });
    format!("nodes reached, median of the values: {}", shares.collect::<Vec<_>>().join(", "))
}

fn describe_deliveries(log: &PropagationLog) -> String {
    let hops = log.last_hop().map_or("-".to_owned(), |hop| hop.to_string());
    let rmr = Quotient::of(log.redundant, log.deliveries()).as_f64();
    format!(
        "{} first deliveries, {} of them by repair; {} redundant ({rmr:.2} per first delivery); maximum hops {hops}",
        log.deliveries(),
        log.repaired,
        log.redundant
    )
}
