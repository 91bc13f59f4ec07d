//! The key moments of a run, to which its page links: the ends of the longest faults, and the times at which
//! the cluster did worst.

use std::cmp::Reverse;

use rumormill_node::base::text::truncate_chars;
use rumormill_node::time::{Span, Time};
use rumormill_programs::recording::spread::ValueSpread;
use rumormill_programs::recording::{Operation, Outcome, RecordedFault};

use super::RunView;
use super::data::Subject;
use super::periods::{Period, PeriodKind, absences, count_live_others, stale_counts};
use super::words::{describe_fault, format_duration};

const MAX_MOMENTS: usize = 4;
/// Maximum number of moments that mark the end of a fault.
const MAX_FAULT_MOMENTS: usize = 2;

/// A notable time in a run, with its description.
pub(super) struct Moment {
    pub(super) time: Time,
    pub(super) text: String,
    /// Whether the page opens at this moment.
    pub(super) is_worst: bool,
}

/// Returns the moments in order of time.
pub(super) fn key_moments(view: &RunView<'_>, subject: Subject, periods: &[Period]) -> Vec<Moment> {
    let mut moments = match subject {
        Subject::Values => value_moments(view, periods),
        Subject::Members => member_moments(view, periods),
        Subject::Requests => request_moments(view),
    };

    let finished_fault = |(index, fault): (&usize, &RecordedFault)| Some((*index, fault.from, fault.until?));
    let mut faults: Vec<_> = view.run.faults.iter().filter_map(finished_fault).collect();
    faults.sort_by_key(|(_, from, until)| Reverse(until.since(*from)));
    for (index, from, until) in faults.into_iter().take(MAX_FAULT_MOMENTS) {
        let fault = describe_fault(&view.run.faults[&index].fault);
        let text = format!("A fault ends: {}", truncate_chars(&fault, 44));
        moments.push(Moment { time: just_before(until, from), text, is_worst: false });
    }

    moments.truncate(MAX_MOMENTS);
    moments.sort_by_key(|moment| moment.time);
    moments
}

/// Returns the time at which a value does worst, or `None` if no node ever has it.
///
/// That is the end of the last fault during its spread. Without such a fault, it is the last attempt to send
/// a value that is lost, or the time at which half of the nodes have any other value.
/// `script/value.js` has the same rule, for the values that the reader selects.
pub(super) fn find_worst_time(view: &RunView<'_>, value: usize) -> Option<Time> {
    let run = view.run;
    let ValueSpread { holders, acknowledged, is_forgiven, .. } = view.spread.values.get(value)?;
    let (start, _) = *holders.first()?;
    let (last_change, final_count) = *holders.last()?;
    let node_count = view.members.present_count();
    let is_lost = final_count < node_count && acknowledged.is_some() && !is_forgiven;

    let end = if is_lost { run.ended } else { last_change };
    let is_during_spread = |until: &Time| start < *until && *until <= end && *until < run.ended;
    let fault_ends = run.faults.values().map(|fault| view.fault_end(fault));
    if let Some(until) = fault_ends.filter(is_during_spread).max() {
        return Some(just_before(until, start));
    }

    if is_lost {
        let attempts = run.missed.iter().filter(|(_, missed)| *missed as usize == value);
        let send_times = attempts.map(|(message, _)| run.messages[*message as usize].passage.sent);
        return Some(send_times.fold(last_change, Time::max));
    }

    // In a cluster of up to three nodes, the start of a value says more.
    if node_count <= 3 {
        return Some(start);
    }
    let half = holders.iter().find(|(_, count)| 2 * count >= node_count);
    Some(half.map_or(start, |(time, _)| *time))
}

/// Returns 1 µs (the page's coarsest time unit) before `until`, but no earlier than `from`.
fn just_before(until: Time, from: Time) -> Time {
    Time::from_nanos(until.as_nanos().saturating_sub(1_000)).max(from)
}

/// Returns up to two moments: the peak in the number of nodes that lack overdue values, and the time from
/// which no node lacks any.
fn value_moments(view: &RunView<'_>, periods: &[Period]) -> Vec<Moment> {
    let counts = stale_counts(periods);
    let Some((time, count)) = counts.iter().max_by_key(|(time, count)| (*count, Reverse(*time))) else {
        return Vec::new();
    };

    let text = format!("{count} of {} nodes lack old values", view.members.present_count());
    let mut moments = vec![Moment { time: *time, text, is_worst: true }];
    if let Some((time, _)) = counts.last().filter(|(time, _)| *time < view.run.ended) {
        let text = "All nodes have all old values from now on".to_owned();
        moments.push(Moment { time: *time, text, is_worst: false });
    }
    moments
}

/// Returns the worst false alarm, in which the most nodes have removed a live member. Without one, returns
/// the first time at which half of the others have removed a member. The page adds when all knew of it.
fn member_moments(view: &RunView<'_>, periods: &[Period]) -> Vec<Moment> {
    let absences = absences(view);
    let to_moment = |period: &Period, status: &str| {
        let Period { from, node, count, .. } = *period;
        let others = count_live_others(view, &absences, period);
        let text = format!("{count} of {others} others have removed {node}, which is {status}");
        Moment { time: from, text, is_worst: true }
    };

    let false_alarms = periods.iter().filter(|period| period.kind == PeriodKind::RemovedByMistake);
    if let Some(worst) = false_alarms.max_by_key(|period| (period.count, Reverse(period.from))) {
        return vec![to_moment(worst, "alive")];
    }

    let mut removals = periods.iter().filter(|period| period.kind == PeriodKind::Removed);
    let detection = removals.find(|period| {
        let is_absent =
            absences.iter().any(|absence| absence.node == period.node && absence.contains(period.from));
        is_absent && 2 * period.count >= count_live_others(view, &absences, period)
    });
    Vec::from_iter(detection.map(|period| to_moment(period, "gone")))
}

/// Returns up to two moments: the end of the first request with an unknown outcome, and the end of the
/// slowest request.
fn request_moments(view: &RunView<'_>) -> Vec<Moment> {
    let operations = || view.run.operations.iter();
    let latency = |op: &&Operation| op.ended.map_or(Span::ZERO, |ended| ended.since(op.asked));
    let unanswered = operations().find(|op| op.outcome == Outcome::Info);
    let unanswered = unanswered.map(|op| Moment {
        time: just_before(op.ended.unwrap_or(view.run.ended), op.asked),
        text: format!("{} gets no answer from {}", op.client, op.node),
        is_worst: true,
    });

    let slowest = operations().max_by_key(|op| (latency(op), Reverse(op.asked)));
    let slowest = slowest.filter(|op| latency(op) > Span::ZERO).map(|op| Moment {
        time: just_before(op.ended.unwrap_or(view.run.ended), op.asked),
        text: format!("The slowest request takes {}", format_duration(latency(&op).as_nanos() as f64)),
        is_worst: unanswered.is_none(),
    });
    unanswered.into_iter().chain(slowest).collect()
}
