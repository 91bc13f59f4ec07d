//! Failure detection figures: how soon nodes learn of failures, leaves and joins, and how often their lists
//! are wrong.

use super::beliefs::{Belief, BeliefChange, Beliefs, Log, ReadTimes};
use super::listing::{ObserverTimeline, Observers};
use super::liveness::{Absence, NodeLiveness};
use crate::base::figure::{Figure, Metric, Times, concat};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::workload::fault_period::FaultPeriod;
use crate::workload::time_to_all::{columns, format_cell, header_line};
use crate::workload::{Judged, RunContext, Verdict, format_metric};

/// Defines the terms "live" and "observer", which the descriptions of the figures use.
pub const TERMS: &str = "\
    A node is *live* from its start until it goes down, hangs forever, or is asked to leave. A node that \
    is paused for a while, busy or cut off is live. The *observers* of a node are all other nodes that are \
    live at that moment. For example, if n1 crashes while n2 is paused and n3 is down, n2 is an observer \
    and n3 is not, so `all_know` waits for n2 but not for n3.\n\n\
    A node that restarts after it has left counts as live again, if both it and another node list it in \
    the end. No figure measures that return. The figures also ignore a request to leave that never \
    arrives, and the moments at which a node has no observer. If a node starts or fails at the same \
    instant as a list changes, the start or failure comes first.";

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

/// The label of the row which says that times come from the reads of clients.
pub(super) const INFERRED_TIMES: &str = "times";

/// The quantiles that `quantiles!` declares for each duration, in thousandths.
const QUANTILES_PERMILLE: [usize; 4] = [500, 950, 990, 1_000];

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
        "the time from the end of the load until the last change of a list: the last time that a node which is live in the end added or removed \
         another. It is never if a list is wrong in the end",
    )
    .headline(),
    Figure::number(
        "msgs_per_node_s",
        "the messages between nodes, divided by the number of nodes and by the seconds of the run",
    ),
    Figure::count("falls", "the failures: how often a live node went down or began to hang forever"),
];

pub(super) const FIGURES: &[Figure] = &{
    let all_know_p50 = Delay::AllKnow as usize * QUANTILES_PERMILLE.len();
    let all_know_max = all_know_p50 + QUANTILES_PERMILLE.len() - 1;
    let mut delays = DELAY_FIGURES;
    delays[all_know_p50] = delays[all_know_p50].headline();
    delays[all_know_max] = delays[all_know_max].headline();
    concat::<{ DELAY_FIGURES.len() + OTHER_FIGURES.len() }>(&delays, &OTHER_FIGURES)
};

/// How well the nodes of a run detected failures, leaves and joins.
#[derive(Default)]
pub(super) struct Detection<'a> {
    /// When clients read each node's member list.
    /// `Some` only if the nodes report no events, so that beliefs are inferred from these reads.
    read_times: Option<&'a ReadTimes>,
    /// The measured delays, indexed by [`Delay`]. `None` means that the observers never noticed.
    delays: [Vec<Option<Span>>; 5],
    /// Number of delays that are unknown because clients read the member lists too late or too rarely.
    unmeasured: usize,
    failures: u64,
    /// Number of failures that ended while observers still listed the node.
    unnoticed: u64,
    false_alarms: u64,
    false_alarms_of_healthy: u64,
    wrong_suspicions: u64,
    needless_renewals: u64,
    /// Time of the last change to a member list. Only nodes that are live at the end of the run count.
    last_change: Option<Time>,
}

/// A kind of delay until observers notice a change. The variants are in the order of [`DELAY_FIGURES`].
#[derive(Clone, Copy)]
enum Delay {
    FirstSuspicion,
    FirstRemoval,
    AllKnow,
    LeaveKnown,
    JoinKnown,
}

impl<'a> Detection<'a> {
    /// Measures how long observers took to notice each failure, leave and join, and counts false alarms.
    pub(super) fn new(log: &'a Log, liveness: &NodeLiveness<'_>, faults: &[FaultPeriod]) -> Detection<'a> {
        let beliefs = Beliefs::from_log(log);
        let read_times = log.read_times();
        let needless_renewals = beliefs.needless_renewals;
        let mut detection = Detection { read_times, needless_renewals, ..Detection::default() };
        detection.measure_delays(&beliefs, liveness);

        for (node, changes) in &beliefs.changes {
            for change in changes {
                detection.count_change(*node, change, liveness, faults);
            }
        }
        detection
    }

    /// Measures how long the other live nodes took to notice each failure, leave and join.
    /// An absence of a node begins with a failure or a leave, and its end counts as a join.
    fn measure_delays(&mut self, beliefs: &Beliefs, liveness: &NodeLiveness<'_>) {
        let observers = Observers::new(beliefs, liveness);
        for absences in liveness.absences_by_node() {
            let timeline = observers.timeline_for(absences[0].node);
            for absence in absences {
                // An absence that begins at time 0 is a late join, not a failure.
                if absence.from > Time::ZERO {
                    if absence.has_left {
                        self.measure_leave(absence, &timeline, liveness);
                    } else {
                        self.measure_failure(absence, &timeline, beliefs, liveness);
                    }
                }

                // The return is not timed if the node left at any point, even after a failure.
                if absence.to < Time::MAX && !absence.includes_leave {
                    self.measure_join(absence.node, absence.to, &timeline, liveness);
                }
            }
        }
    }

    /// Records how long the other live nodes still listed a node that has left.
    /// If they never all removed it, the delay is recorded as never, unless the node came back.
    fn measure_leave(
        &mut self,
        absence: &Absence,
        timeline: &ObserverTimeline<'_>,
        liveness: &NodeLiveness<'_>,
    ) {
        let Absence { node, from, to, .. } = *absence;
        let delisted_at = timeline.first_time(from..to, |counts| counts.listed_by == 0);

        // A node that returns before all have removed it has no delay to record.
        if delisted_at.is_some() || to == Time::MAX {
            let is_measurable = self.is_measurable(node, from, liveness);
            self.add_delay(Delay::LeaveKnown, from, delisted_at, is_measurable);
        }
    }

    /// Records how long it took until a failed node was first suspected, first removed, and removed by all.
    ///
    /// If the node never returns, a step that did not happen is recorded as never. If it returns, such a step
    /// is left out, and the failure counts as unnoticed unless all had removed the node.
    fn measure_failure(
        &mut self,
        absence: &Absence,
        timeline: &ObserverTimeline<'_>,
        beliefs: &Beliefs,
        liveness: &NodeLiveness<'_>,
    ) {
        let Absence { node, from, to, .. } = *absence;
        let is_permanent = to == Time::MAX;
        let is_measurable = self.is_measurable(node, from, liveness);
        self.failures += 1;

        let suspected_at = first_noticed(absence, Belief::Suspected, beliefs, liveness);
        if suspected_at.is_some() || is_permanent {
            self.add_delay(Delay::FirstSuspicion, from, suspected_at, is_measurable);
        }

        let removed_at = first_noticed(absence, Belief::Removed, beliefs, liveness);
        if removed_at.is_some() || is_permanent {
            self.add_delay(Delay::FirstRemoval, from, removed_at, is_measurable);
        }

        let delisted_at = timeline.first_time(from..to, |counts| counts.listed_by == 0);
        if delisted_at.is_some() || is_permanent {
            self.add_delay(Delay::AllKnow, from, delisted_at, is_measurable);
        } else {
            self.unnoticed += 1;
        }
    }

    /// Measures how long it took until all observers listed a node that has started or returned.
    /// A node that fails again before that is left out.
    fn measure_join(
        &mut self,
        node: NodeId,
        started_at: Time,
        timeline: &ObserverTimeline<'_>,
        liveness: &NodeLiveness<'_>,
    ) {
        let live_until = liveness.next_absence(node, started_at);
        let listed_at = timeline.first_time(started_at..live_until, |counts| counts.listed_by == counts.live);
        if listed_at.is_some() || live_until == Time::MAX {
            let is_measurable = self.is_measurable(node, started_at, liveness);
            self.add_delay(Delay::JoinKnown, started_at, listed_at, is_measurable);
        }
    }

    /// Returns whether the log shows what the observers of `node` believed at `time`.
    /// If it is derived from reads, every live observer must have been read by then.
    fn is_measurable(&self, node: NodeId, time: Time, liveness: &NodeLiveness<'_>) -> bool {
        let Some(read_times) = self.read_times else { return true };
        let mut observers =
            liveness.members.iter().filter(|peer| *peer != node && liveness.is_up(*peer, time));
        observers.all(|observer| read_times.has_read(observer, time))
    }

    /// Records the delay from `from` to `noticed_at`, which is `None` if observers never noticed. Counts the
    /// delay as unmeasured instead if `is_measurable` is false, or if only the final reads show the change.
    fn add_delay(&mut self, delay: Delay, from: Time, noticed_at: Option<Time>, is_measurable: bool) {
        if !is_measurable || noticed_at.is_some_and(|time| self.is_in_final_reads(time)) {
            self.unmeasured += 1;
        } else {
            self.delays[delay as usize].push(noticed_at.map(|time| time.since(from)));
        }
    }

    fn is_in_final_reads(&self, time: Time) -> bool {
        self.read_times.is_some_and(|read_times| read_times.is_final(time))
    }

    /// Counts an observer's new belief about `node` if it is wrong, because both nodes were live.
    /// Suspecting a live node is a wrong suspicion, and removing it is a false alarm. Also advances
    /// `last_change`, whether the belief is wrong or not.
    fn count_change(
        &mut self,
        node: NodeId,
        change: &BeliefChange,
        liveness: &NodeLiveness<'_>,
        faults: &[FaultPeriod],
    ) {
        let BeliefChange { time, observer, belief } = *change;
        // A suspected node stays in the list, so only joins and removals change the list.
        if belief != Belief::Suspected && liveness.is_up_at_end(observer) {
            self.last_change = self.last_change.max(Some(time));
        }

        if belief == Belief::Joined {
            return;
        }
        let are_both_live = liveness.is_up(observer, time) && liveness.is_up(node, time);
        if !are_both_live {
            return;
        }

        if belief == Belief::Suspected {
            self.wrong_suspicions += 1;
            return;
        }

        self.false_alarms += 1;
        let is_either_stalled =
            faults.iter().any(|fault| stalls(fault, observer, time) || stalls(fault, node, time));
        if !is_either_stalled {
            self.false_alarms_of_healthy += 1;
        }
    }

    /// Returns `judged` with the measured delays and counts as its `metrics`, `rows` and `times`.
    /// These three fields must still be empty, and the strict verdict must already be set.
    pub(super) fn add_figures<F>(self, mut judged: Judged<F>, context: &RunContext<'_>) -> Judged<F> {
        let last_change = self.last_change.unwrap_or(Time::ZERO);
        let agreed_after = match judged.strict {
            // A change that only a final read reveals may be much older, so its time is unknown.
            Verdict::Pass if self.is_in_final_reads(last_change) => Metric::None,
            Verdict::Pass => Metric::Span(last_change.since(context.storm_end)),
            Verdict::Fail => Metric::Never,
            Verdict::Unknown => Metric::None,
        };
        let message_rate = messages_per_node_second(context);

        // `DELAY_FIGURES` has one group of quantiles for each of these names, in the order of `self.delays`.
        let names = ["first_suspicion", "first_detection", "all_know", "leave_known", "join_known"];
        for (index, figures) in DELAY_FIGURES.chunks(QUANTILES_PERMILLE.len()).enumerate() {
            let times = Times::new(names[index], self.delays[index].clone());
            for (figure, permille) in figures.iter().zip(QUANTILES_PERMILLE) {
                judged.metrics.push((figure.name, times.quantile(permille)));
            }
            judged.times.push(times);
        }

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

        judged.rows = self.rows(&judged.times, agreed_after, message_rate);

        // For the `all_know_within_` shares, an unnoticed failure counts as too late.
        // It is added last, to keep it out of the quantiles.
        judged.times[Delay::AllKnow as usize].add_unfinished(self.unnoticed as usize);
        judged
    }

    /// Returns the report lines as `(label, text)`: a table of delays, then false alarms, agreement and
    /// traffic.
    fn rows(
        &self,
        delays: &[Times],
        agreed_after: Metric,
        message_rate: Metric,
    ) -> Vec<(&'static str, String)> {
        let Detection { unmeasured, false_alarms, false_alarms_of_healthy, .. } = *self;
        let mut rows = self.delay_rows(delays);

        let mistakes = format!(
            "{false_alarms}, among healthy nodes {false_alarms_of_healthy}; wrong suspicions {}; needless renewals {}",
            self.wrong_suspicions, self.needless_renewals
        );
        rows.push(("false alarms", mistakes));

        let agreement = match agreed_after {
            Metric::None => "not known".to_owned(),
            agreed_after => format!("{} after the storm's end", format_metric(agreed_after)),
        };
        rows.push(("agreement", agreement));
        rows.push(("traffic", format!("{message_rate} messages for each node and second")));

        if self.read_times.is_some() {
            let text = "are upper bounds, from the lists that clients read, since the nodes report no events";
            rows.push((INFERRED_TIMES, text.to_owned()));
            if unmeasured > 0 {
                let text =
                    format!("{unmeasured} times are unknown, since clients read too late or too rarely");
                rows.push(("", text));
            }
        }
        rows
    }

    /// Returns a table with a header and a line for each kind of delay that was measured, or no lines at all.
    /// `delays` is `self.delays` converted to `Times`: one entry for each variant of `Delay`, in that order.
    fn delay_rows(&self, delays: &[Times]) -> Vec<(&'static str, String)> {
        let unnoticed = self.unnoticed;
        let join_delays = &self.delays[Delay::JoinKnown as usize];
        let listed_at_start = join_delays.iter().filter(|delay| **delay == Some(Span::ZERO)).count();

        let titles = ["first suspicion", "first removal", "all know", "leave known", "join known"];
        let mut rows = Vec::new();
        for (title, times) in titles.into_iter().zip(delays) {
            if times.count() == 0 {
                continue;
            }

            let cells = [500, 950, 990, 999, 1_000].map(|permille| format_cell(times.quantile(permille)));
            let note = match title {
                "all know" if unnoticed > 0 => format!("; {unnoticed} more were over before"),
                "join known" if listed_at_start > 0 => format!("; already listed before: {listed_at_start}"),
                _ => String::new(),
            };
            rows.push((title, format!("{}  ms, {} of them{note}", columns(cells), times.count())));
        }

        if !rows.is_empty() {
            rows.insert(0, header_line());
        }
        rows
    }
}

/// Returns the first time during an absence at which a live observer adopted `belief` about the absent node.
fn first_noticed(
    absence: &Absence,
    belief: Belief,
    beliefs: &Beliefs,
    liveness: &NodeLiveness<'_>,
) -> Option<Time> {
    beliefs
        .changes_about(absence.node)
        .iter()
        .filter(|change| change.belief == belief && (absence.from..absence.to).contains(&change.time))
        .filter(|change| liveness.is_up(change.observer, change.time))
        .map(|change| change.time)
        .min()
}

/// Returns whether a fault keeps `node` paused or busy at `time`. The instant of its end counts, too.
fn stalls(fault: &FaultPeriod, node: NodeId, time: Time) -> bool {
    (fault.from..=fault.to).contains(&time)
        && matches!(fault.kind, "pause" | "suspend" | "busy")
        && fault.nodes.contains(&node)
}

/// Returns the figure `msgs_per_node_s`. A run without a length has none.
fn messages_per_node_second(context: &RunContext<'_>) -> Metric {
    let seconds = context.ended.since(Time::ZERO).as_secs_f64();
    let node_seconds = f64::from(context.members.present_count()) * seconds;
    if node_seconds > 0.0 { Metric::Number(context.messages as f64 / node_seconds) } else { Metric::None }
}
