//! What the page of a run shows when it opens.

use serde::Serialize;

use super::RunView;
use super::data::{Subject, TimeUnit};
use super::moments::Moment;
use crate::base::time::Time;
use crate::watch::recording::spread::ValueSpread;

/// The selected value, the selected time, and the visible time range.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InitialView {
    value: Option<usize>,
    /// The cursor time. If `None`, the page chooses the selected value's worst moment.
    at: Option<u64>,
    from: u64,
    until: u64,
    /// Whether busy times get more room on the time axis.
    is_stretched: bool,
}

impl InitialView {
    /// Chooses the view. `cursor` is a time that the user wants to see.
    pub(super) fn choose(
        view: &RunView<'_>,
        subject: Subject,
        value: Option<usize>,
        cursor: Option<Time>,
        moments: &[Moment],
        unit: TimeUnit,
    ) -> InitialView {
        let is_full_run = view.stretch.from == Time::ZERO && view.stretch.until == view.run.ended;
        let until = if is_full_run { busy_until(view, subject) } else { view.stretch.until };
        let worst = moments.iter().find(|moment| moment.is_worst && is_full_run && value.is_none());
        InitialView {
            value,
            at: cursor.or(worst.map(|moment| moment.time)).map(|time| unit.time(time)),
            from: unit.time(view.stretch.from),
            until: unit.time(until),
            is_stretched: is_full_run && is_steep(view, until),
        }
    }
}

/// Returns the time of the last activity plus a margin, or the end of the run if that would trim no more than an eighth.
fn busy_until(view: &RunView<'_>, subject: Subject) -> Time {
    let run = view.run;
    let is_lost =
        |value: &ValueSpread| value.acknowledged.is_some() && value.to_all.is_none() && !value.is_forgiven;
    let spread_ends = view.spread.values.iter().map(|value| value.holders.last().map(|(time, _)| *time));
    let last = match subject {
        Subject::Values if view.spread.values.iter().any(is_lost) => None,
        Subject::Values => spread_ends.flatten().max(),
        Subject::Members => None,
        Subject::Requests => run.operations.last().map(|operation| operation.ended.unwrap_or(run.ended)),
    };
    let faults = run.faults.values().map(|fault| fault.until.unwrap_or(run.ended)).max();
    let last = last.map_or(run.ended, |last| last.max(faults.unwrap_or_default()));
    let with_margin = Time::from_nanos(last.as_nanos() / 16 * 17);
    if last > Time::ZERO && with_margin.as_nanos() < run.ended.as_nanos() / 8 * 7 {
        with_margin
    } else {
        run.ended
    }
}

/// Returns whether the run has 1 to 3 values, each reaching 90 % of the nodes in under `until` / 7, so that their curves look vertical.
fn is_steep(view: &RunView<'_>, until: Time) -> bool {
    let threshold = view.members.present_count() - view.members.present_count() / 10;
    let is_fast = |value: &ValueSpread| {
        let (first, reached) =
            (value.holders.first(), value.holders.iter().find(|(_, count)| *count >= threshold));
        first
            .zip(reached)
            .is_some_and(|((first, _), (reached, _))| reached.since(*first).as_nanos() < until.as_nanos() / 7)
    };
    let values = &view.spread.values;
    (1..=3).contains(&values.len()) && values.iter().all(is_fast)
}
