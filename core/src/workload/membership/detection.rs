//! Failure detection figures: how soon nodes learn of failures, leaves and joins, and how often their lists are wrong.

use super::beliefs::{BeliefChange, Beliefs, Log, ReadTimes};
use super::listing::Observers;
use super::liveness::{Absence, NodeLiveness};
use crate::base::figure::{Figure, Metric, Times, concat};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::workload::fault_period::FaultPeriod;
use crate::workload::{Judged, RunContext, Verdict, format_metric};

/// Explains the words in the descriptions of the figures.
#[cfg(feature = "cli")]
pub const TERMS: &str = "A node is *live* from its start until it goes down, hangs for ever, or is asked to leave. At each instant, nodes start and fail before anything else happens. A node that is paused for \
     a while, busy or cut off is live. A request to leave that never reached its node does not count. *Observers* of a node are all other nodes that \
     are live at that moment; moments without any do not count.";

/// Declares the p50, p95, p99 and max figures of each duration, with their descriptions.
macro_rules! quantiles {
    ($($name:literal, $about:literal, $items:literal, $left_out:literal;)*) => {
        [$(
            Figure::span(concat!($name, "_p50"), concat!($about, ", for half of the ", $items, ". ", $left_out)),
            Figure::span(concat!($name, "_p95"), concat!($about, ", for 95 % of the ", $items, ". ", $left_out)),
            Figure::span(concat!($name, "_p99"), concat!($about, ", for 99 % of the ", $items, ". ", $left_out)),
            Figure::span(concat!($name, "_max"), concat!($about, ", for the slowest of the ", $items, ". ", $left_out)),
        )*]
    };
}

const DELAY_FIGURES: [Figure; 20] = quantiles! {
    "first_suspicion", "the time from a node's failure until an observer begins to suspect it", "failures",
    "Failures that ended before are left out";
    "first_detection", "the time from a node's failure until an observer removes it from its list", "failures",
    "Failures that ended before are left out";
    "all_know", "the time from a node's failure until no observer lists it", "failures",
    "Failures that ended before are left out, and counted as `unnoticed`";
    "leave_known", "the time from a client's request to leave until no observer lists the node", "nodes that left",
    "Nodes that observers have removed already count as 0";
    "join_known", "the time from the start or return of a node until all observers list it", "starts",
    "It is 0 if they listed the node already. Nodes that fail again before are left out";
};

const OTHER_FIGURES: [Figure; 9] = [
    Figure::within(
        "all_know_within_",
        "the share of the failures after which no observer listed the node within the time in the figure's name. Failures that ended before \
         count as unknown",
    ),
    Figure::count(
        "false_alarms",
        "how often a live node removed another live node from its list, counted for each node that did so",
    )
    .headline(),
    Figure::count(
        "false_alarms_of_healthy",
        "how often a live node removed another live node from its list while neither of the two was paused or busy",
    ),
    Figure::count("wrong_suspicions", "how often a live node began to suspect another live node"),
    Figure::count(
        "needless_renewals",
        "how often a node joined under a new identity although no node had removed it since its last start or renewal",
    ),
    Figure::count("unnoticed", "the failures that ended while observers still listed the node"),
    Figure::span(
        "agreed_after",
        "the time from the end of the storm until the last change of a list: the last time that a node which is live in the end added or removed \
         another. It is never if a list is wrong in the end",
    )
    .headline(),
    Figure::number(
        "msgs_per_node_s",
        "the messages between nodes, divided by the number of nodes and by the seconds of the run",
    ),
    Figure::count("falls", "the failures: how often a live node went down or began to hang for ever"),
];

pub(super) const FIGURES: &[Figure] = &{
    let (all_know_p50, all_know_max) = (8, 11);
    let mut delays = DELAY_FIGURES;
    delays[all_know_p50] = delays[all_know_p50].headline();
    delays[all_know_max] = delays[all_know_max].headline();
    concat::<{ DELAY_FIGURES.len() + OTHER_FIGURES.len() }>(&delays, &OTHER_FIGURES)
};

/// How well the nodes of a run detected failures, leaves and joins.
#[derive(Debug)]
pub(super) struct Detection {
    /// The five kinds of delays, in the order of [`DELAY_FIGURES`].
    times: [Times; 5],
    failures: u64,
    /// Number of failures that ended while observers still listed the node.
    unnoticed: u64,
    /// Number of starts after which all observers listed the node at once.
    listed_at_start: usize,
    false_alarms: u64,
    false_alarms_of_healthy: u64,
    wrong_suspicions: u64,
    needless_renewals: u64,
    /// When a live node changed its list for the last time. `None` if this is not known.
    last_change: Option<Time>,
    /// Number of delays that reads could not measure. `None` if nodes emit events.
    unmeasured: Option<usize>,
}

/// Delays until observers noticed failures, leaves or joins.
struct DetectionDelays<'a> {
    times: Vec<Option<Span>>,
    read_times: Option<&'a ReadTimes>,
    unmeasured: usize,
}

impl DetectionDelays<'_> {
    /// Records the delay from `from` to `known_at`, which is `None` if observers never noticed.
    /// Counts the delay as unmeasured instead if `is_measurable` is false, or if only the final reads show the change.
    fn add(&mut self, from: Time, known_at: Option<Time>, is_measurable: bool) {
        let is_final = |time| self.read_times.is_some_and(|read_times| read_times.is_final(time));
        if !is_measurable || known_at.is_some_and(is_final) {
            self.unmeasured += 1;
        } else {
            self.times.push(known_at.map(|time| time.since(from)));
        }
    }
}

impl Detection {
    /// Measures how long observers took to notice each failure, leave and join, and counts false alarms.
    pub(super) fn new(log: &Log, liveness: &NodeLiveness<'_>, faults: &[FaultPeriod]) -> Detection {
        let (beliefs, read_times) = (Beliefs::from_log(log), log.read_times());
        let observers = Observers::new(&beliefs, liveness);
        let [mut suspicion, mut removal, mut all_know, mut leaves, mut joins] =
            std::array::from_fn(|_| DetectionDelays { times: Vec::new(), read_times, unmeasured: 0 });
        let (mut failures, mut unnoticed) = (0, 0);
        // If the log is derived from reads, a delay is measurable only if every live observer had been read by `from`.
        let is_measurable = |node: NodeId, from: Time| {
            let mut others =
                liveness.members.iter().filter(|other| *other != node && liveness.is_up(*other, from));
            read_times.is_none_or(|read_times| others.all(|other| read_times.has_read(other, from)))
        };
        for (node, absences) in liveness.absences() {
            let timeline = observers.timeline_for(node);
            for Absence { from, to, has_left, .. } in absences.iter().copied() {
                // A node that is down at time 0 joins later. This is not a failure.
                if from > Time::ZERO {
                    let is_measurable = is_measurable(node, from);
                    let delisted_at = timeline.first_time(from, to, |counts| counts.listed_by == 0);
                    if has_left {
                        leaves.add(from, delisted_at, is_measurable);
                        continue;
                    }
                    failures += 1;
                    for (kind, delays) in
                        [(BeliefChange::Suspected, &mut suspicion), (BeliefChange::Removed, &mut removal)]
                    {
                        let changes = beliefs.changes_about(node).filter(|(time, observer, change)| {
                            *change == kind && (from..to).contains(time) && liveness.is_up(*observer, *time)
                        });
                        let first = changes.map(|(time, ..)| time).min();
                        if first.is_some() || to == Time::MAX {
                            delays.add(from, first, is_measurable);
                        }
                    }
                    match delisted_at {
                        None if to < Time::MAX => unnoticed += 1,
                        _ => all_know.add(from, delisted_at, is_measurable),
                    }
                }
                // The end of the absence is a join.
                if to < Time::MAX {
                    let until = liveness.next_absence(node, to);
                    let known_at = timeline.first_time(to, until, |counts| counts.listed_by == counts.live);
                    if known_at.is_some() || until == Time::MAX {
                        joins.add(to, known_at, is_measurable(node, to));
                    }
                }
            }
        }

        let both_are_up = |(time, observer, node): &(Time, NodeId, NodeId)| {
            liveness.is_up(*observer, *time) && liveness.is_up(*node, *time)
        };
        let neither_is_stalled = |(time, observer, node): &(Time, NodeId, NodeId)| {
            let is_stall = |fault: &&FaultPeriod| matches!(fault.kind, "pause" | "suspend" | "busy");
            let affects = |fault: &FaultPeriod| fault.nodes.contains(observer) || fault.nodes.contains(node);
            let mut faults = faults.iter().filter(is_stall);
            !faults.any(|fault| fault.from <= *time && *time <= fault.to && affects(fault))
        };
        let alarms: Vec<_> = beliefs.changes_of_kind(BeliefChange::Removed).filter(both_are_up).collect();
        let changes = beliefs
            .changes_of_kind(BeliefChange::Removed)
            .chain(beliefs.changes_of_kind(BeliefChange::Joined));
        let last_change =
            changes.filter(|(_, node, _)| liveness.is_up_at_end(*node)).map(|(time, ..)| time).max();
        let last_change = last_change.unwrap_or(Time::ZERO);
        let listed_at_start = joins.times.iter().filter(|time| **time == Some(Span::ZERO)).count();
        let delays = [suspicion, removal, all_know, leaves, joins];
        let unmeasured = delays.iter().map(|delays| delays.unmeasured).sum();

        let names = ["first_suspicion", "first_detection", "all_know", "leave_known", "join_known"];
        let mut names = names.into_iter();
        Detection {
            times: delays.map(|delays| Times::new(names.next().unwrap_or_default(), delays.times)),
            failures,
            unnoticed,
            listed_at_start,
            false_alarms: alarms.len() as u64,
            false_alarms_of_healthy: alarms.iter().filter(|alarm| neither_is_stalled(alarm)).count() as u64,
            wrong_suspicions: beliefs.changes_of_kind(BeliefChange::Suspected).filter(both_are_up).count()
                as u64,
            needless_renewals: beliefs.needless_renewals,
            last_change: (!read_times.is_some_and(|read_times| read_times.is_final(last_change)))
                .then_some(last_change),
            unmeasured: read_times.map(|_| unmeasured),
        }
    }

    /// Adds the metrics, the report lines and the delay distributions to `judged`.
    pub(super) fn add_figures<F>(self, mut judged: Judged<F>, context: &RunContext<'_>) -> Judged<F> {
        let last_change = self.last_change.map(|time| Metric::Span(time.since(context.storm_end)));
        let agreed_after = match judged.strict {
            Verdict::Pass => last_change.unwrap_or(Metric::None),
            Verdict::Fail => Metric::Never,
            Verdict::Unknown => Metric::None,
        };
        let node_seconds =
            f64::from(context.members.present_count()) * context.ended.since(Time::ZERO).as_secs_f64();
        let per_node_second = context.messages as f64 / node_seconds;
        let message_rate = if node_seconds > 0.0 { Metric::Number(per_node_second) } else { Metric::None };
        let quantiles = [500, 950, 990, 1_000];
        let times = self.times.iter().flat_map(|times| quantiles.map(|permille| times.quantile(permille)));
        let names = DELAY_FIGURES.iter().map(|figure| figure.name);
        judged.metrics = names.zip(times).collect();
        judged.metrics.extend([
            ("false_alarms", Metric::Count(self.false_alarms)),
            ("false_alarms_of_healthy", Metric::Count(self.false_alarms_of_healthy)),
            ("wrong_suspicions", Metric::Count(self.wrong_suspicions)),
            ("needless_renewals", Metric::Count(self.needless_renewals)),
            ("unnoticed", Metric::Count(self.unnoticed)),
            ("agreed_after", agreed_after),
            ("msgs_per_node_s", message_rate),
            ("falls", Metric::Count(self.failures)),
        ]);
        judged.rows = rows(&self, agreed_after, message_rate);
        judged.times = self.times.into();
        // Unnoticed failures count in the denominator of the `all_know_within_` figures.
        if let Some(all_know) = judged.times.iter_mut().find(|times| times.name() == "all_know") {
            all_know.add_unfinished(self.unnoticed as usize);
        }
        judged
    }
}

/// Returns the report lines as `(label, text)`: a table of delays, then false alarms, agreement and traffic.
fn rows(detection: &Detection, agreed_after: Metric, message_rate: Metric) -> Vec<(&'static str, String)> {
    use crate::workload::time_to_all::{columns, format_millis, header_line};
    let mut rows = Vec::new();
    let titles = ["first suspicion", "first removal", "all know", "leave known", "join known"];
    for (title, times) in titles.into_iter().zip(&detection.times).filter(|(_, times)| times.count() > 0) {
        if rows.is_empty() {
            rows.push(header_line());
        }
        let cells = [500, 950, 990, 999, 1_000].map(|permille| format_millis(times.quantile(permille)));
        let note = match title {
            "all know" if detection.unnoticed > 0 => {
                format!("; {} more were over before", detection.unnoticed)
            }
            "join known" if detection.listed_at_start > 0 => {
                format!("; already listed before: {}", detection.listed_at_start)
            }
            _ => String::new(),
        };
        rows.push((title, format!("{}  ms, {} of them{note}", columns(cells), times.count())));
    }
    let false_alarms = format!(
        "{}, among healthy nodes {}; wrong suspicions {}; needless renewals {}",
        detection.false_alarms,
        detection.false_alarms_of_healthy,
        detection.wrong_suspicions,
        detection.needless_renewals
    );
    rows.push(("false alarms", false_alarms));
    let agreement = match agreed_after {
        Metric::None => "not known".to_owned(),
        agreed_after => format!("{} after the storm's end", format_metric(agreed_after)),
    };
    rows.push(("agreement", agreement));
    rows.push(("traffic", format!("{message_rate} messages for each node and second")));
    if let Some(unmeasured) = detection.unmeasured {
        rows.push(("", "from the lists that clients read, since the nodes report no events".to_owned()));
        if unmeasured > 0 {
            let text = format!("{unmeasured} times are unknown, since clients read too late or too rarely");
            rows.push(("", text));
        }
    }
    rows
}
