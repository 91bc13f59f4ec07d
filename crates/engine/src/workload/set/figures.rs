//! Judge and figures for workloads whose clients see a set of values.
//!
//! A figure may have two names: Maelstrom's in the JSON report (`stable_count`), and ours in the scenario key
//! `expect` (`stable`).

use super::problems::{self, Holdings};
use crate::base::figure::concat;
use crate::base::ratio::Quotient;
use crate::base::time::Span;
use crate::base::value::Value;
use crate::workload::deliveries::{PropagationLog, SHARES, ShareLatency};
use crate::workload::set_full::{Add, FirstTwo, Quantiles, Read, SetFull, SetHistory, Strict};
use crate::workload::time_to_all::{self, Basis, PropagationTimes, columns, header_line};
use crate::workload::{Figure, Judged, Metric, Problem, RunContext, Verdict, format_millis};

mod results;

pub use results::Figures;

/// A note for the glossary: the nodes and values that the figures leave out.
pub const TERMS: &str = "Nodes that go down or hang, and never return, are left out. Values that count as `forgiven` have no `time_to_all`.";

/// Figures for which the scenario key `expect` may set bounds.
pub(in crate::workload) const METRICS: &[Figure] =
    &concat::<{ time_to_all::FIGURES.len() + SET_METRICS.len() }>(time_to_all::FIGURES, SET_METRICS);

/// Declares the figure for one quantile of the stable latency, such as "p95".
/// `$share` is the quantile in words.
macro_rules! stable_latency {
    ($quantile:literal, $share:literal) => {
        Figure::span(
            concat!("stable_latency_", $quantile),
            concat!(
                "Maelstrom's stable latency: the time during which reads may still miss a value, counted from its acknowledgement or first read, for ",
                $share,
                " of the stable values. Only reads show that a value is missing, so a delay during which no client reads counts as 0"
            ),
        )
    };
}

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
    stable_latency!("p0", "the fastest"),
    stable_latency!("p50", "50 %"),
    stable_latency!("p95", "95 %"),
    stable_latency!("p99", "99 %"),
    stable_latency!("max", "the slowest"),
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

/// The figures of [`METRICS`] that can be computed only if nodes emit an event for each delivery of a value.
pub(in crate::workload) const ANNOUNCED: &[&str] = &["last_hop", "rmr", "repaired", "redundant"];

/// Returns whether a figure of [`METRICS`] needs Jepsen's set-full checker.
fn needs_set_full(figure: &str) -> bool {
    figure.starts_with("stable") || ["stale", "never_read"].contains(&figure)
}

/// Judges adds and reads by the strict rules (no value is lost, duplicated or invented) and by Jepsen's
/// set-full checker. The set-full checker is skipped if no figure in `requested_figures` needs it; `None`
/// requests all figures.
pub(super) fn judge(
    adds: &[Add<'_>],
    reads: &[Read<'_>],
    log: &PropagationLog,
    run_context: &RunContext<'_>,
    requested_figures: Option<&[&str]>,
) -> Judged<Figures> {
    let skips_set_full =
        requested_figures.is_some_and(|names| !names.iter().any(|name| needs_set_full(name)));
    let set =
        if skips_set_full { SetHistory::for_strict_rules(adds, reads) } else { SetHistory::new(adds, reads) };
    let first_two: FirstTwoLookup<'_> = &|value| log.first_two(value);
    let mut strict = set.strict_by_log(run_context, log);
    strict.kept = set.survived_only_on_disk(&strict, run_context.crashes, first_two);

    let holdings = Holdings::new(log, run_context);
    let problems = problems::describe(&set, (adds, reads), &strict, &holdings, run_context);

    // For the figures, mark the values whose times of arrival are unknown because only a read showed them.
    let log = &*log.mark_revealed_by_reads(reads);
    let to_all = propagation_times(&set, &strict, log);
    let set_full = set.set_full();
    let reason = if skips_set_full { None } else { maelstrom_reason(&set_full, &strict) };
    let judged = build_report(&set_full, &strict, log, problems, to_all, run_context);
    Judged { maelstrom_reason: reason.map(str::to_owned), ..judged }
}

/// Returns how long the acknowledged values took to reach all nodes, except the forgiven ones.
/// The result is empty if the log knows nothing about how values spread.
fn propagation_times(set: &SetHistory<'_>, strict: &Strict, log: &PropagationLog) -> PropagationTimes {
    let mut latencies = Vec::new();
    let mut elapsed = Vec::new();
    if !log.is_unknown() {
        for (value, invoked_at, acknowledged_at) in set.acknowledged(strict) {
            latencies.push((log.time_to_all(value, acknowledged_at), log.time_to_all(value, invoked_at)));
            elapsed.push(log.elapsed_to_all(value, acknowledged_at));
        }
    }
    PropagationTimes::new(latencies).with_elapsed(elapsed).known_from(log.basis())
}

/// Returns the same strict verdict as [`judge`], without computing figures or describing problems.
pub(super) fn verdict(
    adds: &[Add<'_>],
    reads: &[Read<'_>],
    log: &PropagationLog,
    run_context: &RunContext<'_>,
) -> Verdict {
    let strict = SetHistory::for_strict_rules(adds, reads).strict_by_log(run_context, log);
    strict.verdict(adds.iter().filter(|add| add.acknowledged.is_some()).count() as u64)
}

/// Looks up when a value reached its first two nodes.
/// A trait object, so that the code that calls it is compiled only once.
type FirstTwoLookup<'a> = &'a dyn Fn(&Value) -> Option<FirstTwo>;

/// Assembles the verdicts, problems, figures and report lines from the results of both checkers.
pub(in crate::workload) fn build_report(
    set_full: &SetFull,
    strict: &Strict,
    log: &PropagationLog,
    problems: Vec<Problem>,
    to_all: PropagationTimes,
    run_context: &RunContext<'_>,
) -> Judged<Figures> {
    let stable_latencies = set_full.stable_latencies();
    let share_latencies = std::array::from_fn(|share| log.share_latency(share));
    let findings = SetFindings { set_full, strict, log, run_context, stable_latencies, share_latencies };
    let mut metrics = to_all.metrics();
    metrics.append(&mut findings.metrics());
    Judged {
        strict: strict.verdict(set_full.acknowledged),
        maelstrom: set_full.verdict(),
        problems,
        figures: Figures::new(&findings),
        metrics,
        rows: findings.rows(&to_all),
        times: to_all.times(),
        omissions: Vec::new(),
        maelstrom_reason: None,
    }
}

/// Returns an explanation of Maelstrom's verdict, which is that of the set-full checker, if it needs one.
/// An unknown verdict does, and so does a failure for values that the strict rules do not count as lost.
fn maelstrom_reason(set_full: &SetFull, strict: &Strict) -> Option<&'static str> {
    match set_full.verdict() {
        Verdict::Unknown => Some("no value is in all reads from some time on"),
        Verdict::Fail if strict.lost.is_empty() => Some("it also counts values whose only disk was lost"),
        Verdict::Fail | Verdict::Pass => None,
    }
}

/// The results of both checkers, from which figures and report lines are derived.
struct SetFindings<'a> {
    set_full: &'a SetFull,
    strict: &'a Strict,
    log: &'a PropagationLog,
    run_context: &'a RunContext<'a>,
    /// Cached, because computing quantiles needs a sort.
    stable_latencies: Quantiles,
    /// How long values took to reach each of the [`SHARES`] of the nodes.
    share_latencies: [ShareLatency; SHARES.len()],
}

impl SetFindings<'_> {
    /// Returns the values of [`SET_METRICS`].
    fn metrics(&self) -> Vec<(&'static str, Metric)> {
        let SetFindings { set_full, strict, log, .. } = *self;
        // An empty log of external programs means that the count is unknown, not that it is 0.
        let mut reached_all = Metric::Count(log.reached_all());
        if log.is_unknown() {
            reached_all = self.unless_external(reached_all);
        }

        let count = |len: usize| Metric::Count(len as u64);
        let [p0, p50, p95, p99, max] = self.stable_latencies.map(millis_metric);
        let [to_50, to_95, to_99, to_100] = self.share_latencies.map(|latency| latency.median);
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
            ("reached_all", reached_all),
            ("reach", self.reach()),
            ("last_hop", log.last_hop().map_or(Metric::None, Metric::Count)),
            ("rmr", self.unless_external(Metric::Number(redundancy(log).as_f64()))),
            ("repaired", self.unless_external(Metric::Count(log.repaired))),
            ("redundant", self.unless_external(Metric::Count(log.redundant))),
        ]
    }

    /// Returns a metric that needs events, or no value if the nodes are external programs, which emit none.
    fn unless_external(&self, metric: Metric) -> Metric {
        if self.run_context.grace.is_some() { Metric::None } else { metric }
    }

    /// Returns the share of the acknowledged values that a final read shows, averaged over the answering
    /// nodes.
    /// There is no value if nothing was acknowledged, or if no node answered.
    fn reach(&self) -> Metric {
        let SetFindings { set_full, strict, run_context, .. } = *self;
        let survivor_count = run_context.survivors().present_count();
        let answering_count = survivor_count.saturating_sub(strict.silent.len() as u32);
        // Each answering node should have one copy of each acknowledged value.
        let expected_copies = set_full.acknowledged as f64 * f64::from(answering_count);
        if expected_copies == 0.0 {
            return Metric::None;
        }

        let missing_copies: usize =
            strict.lost.iter().chain(&strict.forgiven).map(|(_, lacking)| lacking.len()).sum();
        Metric::Number(1.0 - missing_copies as f64 / expected_copies)
    }

    /// Returns the report lines as `(label, text)`: latencies, regions, counts of values, spread and
    /// deliveries.
    fn rows(&self, to_all: &PropagationTimes) -> Vec<(&'static str, String)> {
        let SetFindings { set_full, log, .. } = *self;
        let mut rows: Vec<(&str, String)> = to_all.rows("value");
        if !set_full.stable.is_empty() {
            let [_, p50, p95, p99, max] =
                self.stable_latencies.map(|ms| ms.map_or(String::new(), |ms| ms.to_string()));
            let cells = columns([p50, p95, p99, String::new(), max]);
            rows.push(("stable latency", format!("{cells}  ms, as reads show it")));
        }

        if !rows.is_empty() {
            rows.insert(0, header_line());
        }

        for (index, region) in log.by_region().into_iter().enumerate() {
            rows.push((if index == 0 { "regions" } else { "" }, region));
        }

        rows.push(("values", self.describe_values()));
        if self.share_latencies.iter().any(|latency| latency.median != Metric::None) {
            rows.push(("spread", describe_shares(&self.share_latencies)));
        }
        if !log.is_unknown() && log.basis() == Basis::Announced {
            rows.push(("deliveries", describe_deliveries(log)));
        }
        rows
    }

    /// Says how many values were sent, acknowledged, lost, and so on.
    fn describe_values(&self) -> String {
        let SetFindings { set_full, strict, run_context, .. } = *self;
        let sent = set_full.attempts;
        let acknowledged = set_full.acknowledged;
        let mut text = format!("{sent} sent, {acknowledged} acknowledged, {} lost", strict.lost.len());

        let stale_count = set_full.stale().count();
        if stale_count > 0 {
            text += &format!(", {stale_count} stale in some read");
        }
        if !strict.forgiven.is_empty() {
            let reason = run_context.forgiveness_reason("had them");
            text += &format!(", {} forgiven ({reason})", strict.forgiven.len());
        }
        if !strict.kept.is_empty() {
            text += &format!(", {} survived a crash only on a disk", strict.kept.len());
        }
        text
    }
}

fn millis_metric(millis: Option<u64>) -> Metric {
    match millis {
        Some(millis) => Metric::Span(Span::from_millis(millis)),
        None => Metric::None,
    }
}

/// Returns the relative message redundancy (RMR): the number of redundant deliveries per first delivery.
fn redundancy(log: &PropagationLog) -> Quotient {
    Quotient::from_fraction(log.redundant, log.deliveries())
}

/// Describes the median time that values took to reach each share of the nodes.
fn describe_shares(latencies: &[ShareLatency]) -> String {
    let shares = SHARES.iter().zip(latencies).map(|(share, latency)| match latency.median {
        Metric::Span(span) => format!("{share} % in {}", format_millis(span)),
        Metric::Never => format!("{share} % never"),
        _ => format!("{share} % in -"),
    });
    format!("nodes reached, median of the values: {}", shares.collect::<Vec<_>>().join(", "))
}

fn describe_deliveries(log: &PropagationLog) -> String {
    let hops = log.last_hop().map_or("-".to_owned(), |hop| hop.to_string());
    let first = log.deliveries();
    let repaired = log.repaired;
    let redundant = log.redundant;
    let rmr = redundancy(log).as_f64();
    format!(
        "{first} first deliveries, {repaired} of them by repair; {redundant} redundant ({rmr:.2} per first delivery); maximum hops {hops}"
    )
}
