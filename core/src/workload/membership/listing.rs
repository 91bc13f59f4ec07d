//! Counts, as a function of time, how many live nodes have a given node in their member list.
//!
//! The *observers* of a node are all other live nodes. Most of them start with a full list and never add or remove the node. So all nodes
//! share one baseline count, and each node stores only corrections to it.

use super::beliefs::{BeliefChange, Beliefs};
use super::liveness::NodeLiveness;
use crate::base::id::NodeId;
use crate::base::time::Time;

/// A piecewise constant function of time, as sorted `(start, value)` pairs. It is 0 before the first pair.
#[derive(Debug, Default)]
struct StepFunction(Vec<(Time, i64)>);

impl StepFunction {
    /// Builds the sum of `(from, to, value)` periods, each of which contributes `value` during `from..to`.
    fn from_periods(periods: impl Iterator<Item = (Time, Time, i64)>) -> StepFunction {
        let mut changes: Vec<(Time, i64)> =
            periods.flat_map(|(from, to, value)| [(from, value), (to, -value)]).collect();
        changes.sort_unstable();
        let (mut steps, mut sum): (Vec<(Time, i64)>, i64) = (Vec::new(), 0);
        for (time, change) in changes {
            sum += change;
            match steps.last_mut() {
                Some((last, value)) if *last == time => *value = sum,
                Some(_) | None => steps.push((time, sum)),
            }
        }
        StepFunction(steps)
    }

    fn value_at(&self, time: Time) -> i64 {
        let next = self.0.partition_point(|(from, _)| *from <= time);
        next.checked_sub(1).map_or(0, |last| self.0[last].1)
    }

    /// Returns the time of the first step after `after`, or [`Time::MAX`].
    fn next_change(&self, after: Time) -> Time {
        self.0.get(self.0.partition_point(|(from, _)| *from <= after)).map_or(Time::MAX, |(from, _)| *from)
    }
}

/// Baseline counts of live nodes over time, shared by all [`ObserverTimeline`]s.
#[derive(Debug)]
pub(super) struct Observers<'a> {
    beliefs: &'a Beliefs,
    liveness: &'a NodeLiveness<'a>,
    live: StepFunction,
    /// Number of live nodes that began with a list of all nodes.
    with_full_list: StepFunction,
}

impl<'a> Observers<'a> {
    pub(super) fn new(beliefs: &'a Beliefs, liveness: &'a NodeLiveness<'a>) -> Observers<'a> {
        let live = liveness.members.iter().flat_map(|node| liveness.live_periods(node));
        let live = StepFunction::from_periods(live.map(|(from, to)| (from, to, 1)));
        let with_full_list =
            liveness.members.iter().flat_map(|node| full_list_periods(beliefs, liveness, node));
        let with_full_list = StepFunction::from_periods(with_full_list.map(|(from, to)| (from, to, 1)));
        Observers { beliefs, liveness, live, with_full_list }
    }

    /// Returns how many other live nodes have `node` in their member list, as a function of time.
    /// The baseline is the number of nodes that started with a full list. Each time that an observer adds or removes `node` is a
    /// correction.
    pub(super) fn timeline_for(&self, node: NodeId) -> ObserverTimeline<'_> {
        let Observers { beliefs, liveness, .. } = *self;
        // A node does not count as its own observer.
        let mut corrections: Vec<(Time, Time, i64)> =
            full_list_periods(beliefs, liveness, node).map(|(from, to)| (from, to, -1)).collect();
        for (observer, changes) in beliefs.by_observer(node) {
            let mut changes = changes.iter().filter_map(|(time, change)| match change {
                BeliefChange::Joined => Some((*time, true)),
                BeliefChange::Removed => Some((*time, false)),
                BeliefChange::Suspected | BeliefChange::Refuted => None,
            });
            let mut next = changes.next();
            while let Some((from, is_listed)) = next {
                next = changes.next();
                let (in_baseline, next_reset) = beliefs.reset_period_at(observer, from);
                let end = next.map_or(next_reset, |(next_change, _)| next_reset.min(next_change));
                let difference = i64::from(is_listed) - i64::from(in_baseline);
                corrections.extend(
                    liveness.live_periods_in(observer, from, end).map(|(from, to)| (from, to, difference)),
                );
            }
        }
        let self_live = liveness.live_periods(node).map(|(from, to)| (from, to, 1));
        let self_live = StepFunction::from_periods(self_live);
        let corrections = StepFunction::from_periods(corrections.into_iter());
        ObserverTimeline { observers: self, self_live, corrections }
    }
}

/// Returns the `(from, to)` periods in which `node` is live and its member list had all nodes at its last reset.
fn full_list_periods<'a>(
    beliefs: &'a Beliefs,
    liveness: &'a NodeLiveness<'_>,
    node: NodeId,
) -> impl Iterator<Item = (Time, Time)> + 'a {
    let full_resets = beliefs.resets(node).iter().filter(|(_, has_all)| *has_all);
    full_resets.flat_map(move |(from, _)| {
        let (_, next_reset) = beliefs.reset_period_at(node, *from);
        liveness.live_periods_in(node, *from, next_reset)
    })
}

/// The number of live nodes that have one given node in their member list, over time.
#[derive(Debug)]
pub(super) struct ObserverTimeline<'a> {
    observers: &'a Observers<'a>,
    /// 1 while the observed node is live, otherwise 0.
    self_live: StepFunction,
    /// The number of observers that list the node, minus the baseline `Observers::with_full_list`.
    corrections: StepFunction,
}

/// The number of a node's live observers, and how many of them have it in their member list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ObserverCounts {
    pub(super) listed_by: i64,
    pub(super) live: i64,
}

impl ObserverTimeline<'_> {
    /// Returns the first time in `from..to` at which the node has live observers and their counts satisfy `condition`.
    pub(super) fn first_time(
        &self,
        from: Time,
        to: Time,
        condition: impl Fn(ObserverCounts) -> bool,
    ) -> Option<Time> {
        let Observers { live, with_full_list, .. } = self.observers;
        let mut time = from;
        while time < to {
            let listed_by = with_full_list.value_at(time) + self.corrections.value_at(time);
            let counts =
                ObserverCounts { listed_by, live: live.value_at(time) - self.self_live.value_at(time) };
            if counts.live > 0 && condition(counts) {
                return Some(time);
            }
            let functions = [live, with_full_list, &self.self_live, &self.corrections];
            time = functions.map(|steps| steps.next_change(time)).into_iter().min()?;
        }
        None
    }
}
