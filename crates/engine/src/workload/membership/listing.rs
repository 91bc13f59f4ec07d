//! Counts, as a function of time, how many live nodes have a given node in their member list.
//!
//! The *observers* of a node are all other live nodes. Most of them start with a full list and never add or
//! remove the node. So all nodes share one baseline count, and each node stores only corrections to it.

use std::ops::Range;

use super::beliefs::{Belief, BeliefChange, Beliefs};
use super::liveness::NodeLiveness;
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Time;

/// A piecewise constant function of time, as sorted `(start, value)` pairs. It is 0 before the first pair.
struct StepFunction(Vec<(Time, i64)>);

impl StepFunction {
    /// Builds the running sum of `(time, increment)` pairs, which may be in any order.
    fn from_increments(mut increments: Vec<(Time, i64)>) -> StepFunction {
        increments.sort_unstable();
        let mut steps: Vec<(Time, i64)> = Vec::new();
        let mut sum: i64 = 0;
        for (time, increment) in increments {
            sum += increment;
            match steps.last_mut() {
                Some((last, value)) if *last == time => *value = sum,
                Some(_) | None => steps.push((time, sum)),
            }
        }
        StepFunction(steps)
    }

    fn value_at(&self, time: Time) -> i64 {
        let next = self.0.partition_point(|(from, _)| *from <= time);
        self.0[..next].last().map_or(0, |(_, value)| *value)
    }

    /// Returns the time of the first step after `after`, or [`Time::MAX`].
    fn next_change(&self, after: Time) -> Time {
        let next = self.0.partition_point(|(from, _)| *from <= after);
        self.0.get(next).map_or(Time::MAX, |(from, _)| *from)
    }
}

/// Baseline counts of live nodes over time, shared by all [`ObserverTimeline`]s.
pub(super) struct Observers<'a> {
    beliefs: &'a Beliefs,
    liveness: &'a NodeLiveness<'a>,
    live: StepFunction,
    /// Number of live nodes whose member list had all nodes when they last started.
    with_full_list: StepFunction,
}

impl<'a> Observers<'a> {
    /// Counts over time how many nodes are live, and how many of those began with all nodes in their lists.
    pub(super) fn new(beliefs: &'a Beliefs, liveness: &'a NodeLiveness<'a>) -> Observers<'a> {
        let mut live = Vec::new();
        let mut with_full_list = Vec::new();
        for node in liveness.members.iter() {
            add_while_live(&mut live, 1, liveness, node, Time::ZERO..Time::MAX);
            add_while_list_began_full(&mut with_full_list, 1, beliefs, liveness, node);
        }

        Observers {
            beliefs,
            liveness,
            live: StepFunction::from_increments(live),
            with_full_list: StepFunction::from_increments(with_full_list),
        }
    }

    /// Returns how many other live nodes have `node` in their member lists, as a function of time.
    pub(super) fn timeline_for(&self, node: NodeId) -> ObserverTimeline<'_> {
        let mut self_live = Vec::new();
        add_while_live(&mut self_live, 1, self.liveness, node, Time::ZERO..Time::MAX);

        ObserverTimeline {
            observers: self,
            self_live: StepFunction::from_increments(self_live),
            corrections: self.corrections_for(node),
        }
    }

    /// Returns, over time, what to add to `with_full_list` to get the number of observers that list `node`.
    ///
    /// That baseline assumes that exactly the nodes which began with a full list have `node` in it. So an
    /// observer counts -1 while it has removed `node` from such a list, and +1 while it has added `node` to
    /// any other list.
    fn corrections_for(&self, node: NodeId) -> StepFunction {
        let Observers { beliefs, liveness, .. } = *self;
        let mut corrections = Vec::new();

        // A node does not count as its own observer.
        add_while_list_began_full(&mut corrections, -1, beliefs, liveness, node);

        // A correction lasts until the observer changes its belief again or restarts.
        // Go backwards in time to know that next change.
        let mut next_changes = IndexMap::default();
        for &BeliefChange { time, observer, belief } in beliefs.changes_about(node).iter().rev() {
            if belief == Belief::Suspected {
                continue;
            }

            let next_change = next_changes.insert(observer, time).unwrap_or(Time::MAX);
            let (last_reset, next_reset) = beliefs.resets_around(observer, time);
            let is_in_baseline = last_reset.is_some_and(|reset| reset.is_full);
            let correction = match belief {
                Belief::Joined if !is_in_baseline => 1,
                Belief::Removed if is_in_baseline => -1,
                Belief::Joined | Belief::Suspected | Belief::Removed => 0,
            };

            let period = time..next_change.min(next_reset);
            add_while_live(&mut corrections, correction, liveness, observer, period);
        }

        StepFunction::from_increments(corrections)
    }
}

/// Appends the increments that raise a [`StepFunction`] by `amount` whenever `node` is live within `window`.
fn add_while_live(
    increments: &mut Vec<(Time, i64)>,
    amount: i64,
    liveness: &NodeLiveness<'_>,
    node: NodeId,
    window: Range<Time>,
) {
    for period in liveness.live_periods(node, window) {
        increments.extend([(period.start, amount), (period.end, -amount)]);
    }
}

/// Appends increments that raise a step function by `amount` while `node` is live and began with a full list.
/// Each start of the node with all nodes in its member list opens such a period, and its next start ends it.
fn add_while_list_began_full(
    increments: &mut Vec<(Time, i64)>,
    amount: i64,
    beliefs: &Beliefs,
    liveness: &NodeLiveness<'_>,
    node: NodeId,
) {
    for reset in beliefs.resets(node).iter().filter(|reset| reset.is_full) {
        let (_, next_reset) = beliefs.resets_around(node, reset.time);
        add_while_live(increments, amount, liveness, node, reset.time..next_reset);
    }
}

/// The number of live nodes that have one given node in their member list, over time.
pub(super) struct ObserverTimeline<'a> {
    observers: &'a Observers<'a>,
    /// 1 while the observed node is live, otherwise 0.
    self_live: StepFunction,
    /// The number of observers that list the node, minus the baseline `Observers::with_full_list`.
    corrections: StepFunction,
}

/// The number of a node's live observers, and how many of them have it in their member list.
pub(super) struct ObserverCounts {
    pub(super) listed_by: i64,
    pub(super) live: i64,
}

impl ObserverTimeline<'_> {
    /// Returns the first time in `window` at which the node has live observers and their counts satisfy
    /// `condition`.
    pub(super) fn first_time(
        &self,
        window: Range<Time>,
        condition: fn(ObserverCounts) -> bool,
    ) -> Option<Time> {
        let Observers { live, with_full_list, .. } = self.observers;
        let mut time = window.start;
        while time < window.end {
            let counts = ObserverCounts {
                listed_by: with_full_list.value_at(time) + self.corrections.value_at(time),
                live: live.value_at(time) - self.self_live.value_at(time),
            };
            if counts.live > 0 && condition(counts) {
                return Some(time);
            }

            // The counts stay the same until one of the functions changes.
            let functions = [live, with_full_list, &self.self_live, &self.corrections];
            time = functions.iter().map(|function| function.next_change(time)).min()?;
        }
        None
    }
}
