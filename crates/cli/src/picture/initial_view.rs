//! What the page of a run shows when it opens.

use rumormill_node::time::{Span, Time};
use rumormill_programs::recording::spread::ValueSpread;
use serde::Serialize;

use super::data::{Subject, TimeUnit};
use super::failure::Failure;
use super::moments::{Moment, find_worst_time};
use super::{RunView, TimeRange};

/// Number of requests above which the page of a failure opens with only the time around its evidence.
const MAX_REQUESTS_IN_VIEW: usize = 100;
/// Minimum time that such a page shows before the evidence.
const MIN_LEAD: Span = Span::from_millis(1_000);

/// What a page should show first.
pub(super) struct Opening<'a> {
    /// The index of the value to select.
    pub(super) value: Option<usize>,
    /// A time that the user wants to see.
    pub(super) cursor: Option<Time>,
    pub(super) failure: Option<&'a Failure>,
    /// Whether the page opens at the failure. It marks the failure in any case.
    pub(super) is_failure_wanted: bool,
    /// The key moments of the run.
    pub(super) moments: &'a [Moment],
}

impl Opening<'_> {
    /// Returns the failure at which the page opens.
    fn wanted_failure(&self) -> Option<&Failure> {
        self.failure.filter(|_| self.is_failure_wanted)
    }

    /// Returns the time at which the page opens: the one that the user wants, or else that of the failure, or
    /// else the worst one of the selected value or of the run.
    /// Returns `None` if there is no such time, or if it is left to a page that shows only a part of the run.
    pub(super) fn time(&self, view: &RunView<'_>) -> Option<Time> {
        let wanted = self.cursor.or(self.wanted_failure().map(|failure| failure.at));
        if wanted.is_some() || !view.shows_full_run() {
            return wanted;
        }

        match self.value {
            Some(value) => find_worst_time(view, value),
            None => self.moments.iter().find(|moment| moment.is_worst).map(|moment| moment.time),
        }
    }
}

/// The selection, the selected time, and the visible time range.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InitialView {
    value: Option<usize>,
    operation: Option<usize>,
    node: Option<u32>,
    /// The cursor time. If `None`, the page chooses the selected value's worst moment.
    at: Option<u64>,
    from: u64,
    until: u64,
    /// Whether busy times get more room on the time axis.
    is_stretched: bool,
}

impl InitialView {
    pub(super) fn choose(
        view: &RunView<'_>,
        subject: Subject,
        opening: &Opening<'_>,
        unit: TimeUnit,
    ) -> InitialView {
        let is_full_run = view.shows_full_run();
        let failure = opening.wanted_failure();
        let is_crowded = subject == Subject::Requests && view.run.operations.len() > MAX_REQUESTS_IN_VIEW;

        // A check may cite a request long after it, and the evidence would then be a sliver.
        let is_early = |failure: &Failure| {
            subject == Subject::Requests
                && failure.at + MIN_LEAD < Time::from_nanos(view.run.ended.as_nanos() / 4)
        };

        let TimeRange { from, until } = match failure {
            _ if !is_full_run => view.stretch,
            Some(failure) if is_crowded || is_early(failure) => around_evidence(failure, view.run.ended),
            Some(failure) if failure.at >= busy_until(view, subject) => view.stretch,
            Some(_) | None => TimeRange::new(Time::ZERO, busy_until(view, subject)),
        };

        InitialView {
            value: opening.value,
            operation: failure.and_then(|failure| failure.operation),
            node: failure
                .filter(|failure| failure.operation.is_none())
                .and_then(|failure| Some(failure.node?.0)),
            at: opening.time(view).map(|time| unit.time(time)),
            from: unit.time(from),
            until: unit.time(until),
            is_stretched: is_full_run && has_steep_curves(view, until),
        }
    }
}

/// Returns the time of the cited operations, as much again before it, and half as much after it.
fn around_evidence(failure: &Failure, end: Time) -> TimeRange {
    let lead = failure.at.since(failure.since).max(MIN_LEAD).as_nanos();
    let from = Time::from_nanos(failure.since.as_nanos().saturating_sub(lead));
    TimeRange::new(from, (failure.at + Span::from_nanos(lead / 2)).min(end))
}

/// Returns the acknowledged values with their indices, the slowest first.
/// Values that never reached all nodes count as the slowest.
pub(super) fn slowest_first<'a>(view: &RunView<'a>) -> Vec<(usize, &'a ValueSpread)> {
    let mut values: Vec<_> = view.spread.values.iter().enumerate().collect();
    values.retain(|(_, value)| value.acknowledged.is_some() && !value.is_forgiven);
    values.sort_by_key(|(_, value)| std::cmp::Reverse(value.to_all.map_or(u64::MAX, Span::as_nanos)));
    values
}

/// Returns the end of the time range to show: the last activity plus 1/16, or the end of the run if that
/// would cut off 1/8 or less.
fn busy_until(view: &RunView<'_>, subject: Subject) -> Time {
    let run = view.run;
    let is_lost =
        |value: &ValueSpread| value.acknowledged.is_some() && value.to_all.is_none() && !value.is_forgiven;
    let spread_ends = view.spread.values.iter().map(|value| value.holders.last().map(|(time, _)| *time));
    let last_activity = match subject {
        Subject::Values if view.spread.values.iter().any(is_lost) => None,
        Subject::Values => spread_ends.flatten().max(),
        Subject::Members => None,
        Subject::Requests => run.operations.last().map(|operation| operation.ended.unwrap_or(run.ended)),
    };

    let faults_end = run.faults.values().map(|fault| view.fault_end(fault)).max();
    let last = last_activity.map_or(run.ended, |last| last.max(faults_end.unwrap_or_default()));
    let with_margin = Time::from_nanos(last.as_nanos() / 16 * 17);
    let has_idle_tail = last > Time::ZERO && with_margin.as_nanos() < run.ended.as_nanos() / 8 * 7;
    if has_idle_tail { with_margin } else { run.ended }
}

/// Returns whether the spread curves would look vertical on a linear time axis that ends at `until`.
///
/// That is the case if there are at most 3 values, and each reaches 90 % of the nodes within 1/7 of the axis.
fn has_steep_curves(view: &RunView<'_>, until: Time) -> bool {
    let threshold = view.members.present_count() - view.members.present_count() / 10;
    let is_fast = |ValueSpread { holders, .. }: &ValueSpread| {
        let reached = holders.iter().find(|(_, count)| *count >= threshold);
        reached.is_some_and(|(time, _)| time.since(holders[0].0).as_nanos() < until.as_nanos() / 7)
    };
    let values = &view.spread.values;
    (1..=3).contains(&values.len()) && values.iter().all(is_fast)
}
