//! How many live nodes list a node, as a function of time.
//!
//! Most nodes begin with a list of all nodes and never change what it says about a given node. So they are counted together, and only the others
//! are looked at one by one.

use super::beliefs::{BeliefChange, Beliefs};
use super::lives::NodeLiveness;
use crate::base::id::NodeId;
use crate::base::time::Time;

/// A number that changes at certain times.
#[derive(Debug, Default)]
struct StepFunction(Vec<(Time, i64)>);

impl StepFunction {
    /// Sums values that each count during a half-open period `(from, to, value)`.
    fn sum(periods: impl Iterator<Item = (Time, Time, i64)>) -> StepFunction {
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

    /// Returns when the number changes next.
    fn next_change(&self, after: Time) -> Time {
        self.0.get(self.0.partition_point(|(from, _)| *from <= after)).map_or(Time::MAX, |(from, _)| *from)
    }
}

/// The nodes that can list others, counted for all times of a run.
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
        let live = StepFunction::sum(live.map(|(from, to)| (from, to, 1)));
        let with_full_list =
            liveness.members.iter().flat_map(|node| full_list_periods(beliefs, liveness, node));
        let with_full_list = StepFunction::sum(with_full_list.map(|(from, to)| (from, to, 1)));
        Observers { beliefs, liveness, live, with_full_list }
    }

    /// Returns the listing of one node by all others.
    pub(super) fn listing(&self, node: NodeId) -> Listing<'_> {
        let Observers { beliefs, liveness, .. } = *self;
        // A node does not count as its own observer.
        let mut corrections: Vec<(Time, Time, i64)> =
            full_list_periods(beliefs, liveness, node).map(|(from, to)| (from, to, -1)).collect();
        for (observer, changes) in beliefs.by_observer(node) {
            let mut changes = changes.iter().filter_map(|(time, change)| match change {
                BeliefChange::Joined => Some((*time, 1)),
                BeliefChange::Removed => Some((*time, 0)),
                BeliefChange::Suspected | BeliefChange::Refuted => None,
            });
            let mut next = changes.next();
            while let Some((from, is_listed)) = next {
                next = changes.next();
                let (was_listed, end) = beliefs.list_at(observer, from);
                let end = next.map_or(end, |(next, _)| end.min(next));
                let difference = is_listed - i64::from(was_listed);
                corrections.extend(
                    liveness.periods_within(observer, from, end).map(|(from, to)| (from, to, difference)),
                );
            }
        }
        let self_live = liveness.live_periods(node).map(|(from, to)| (from, to, 1));
        let self_live = StepFunction::sum(self_live);
        let corrections = StepFunction::sum(corrections.into_iter());
        Listing { observers: self, self_live, corrections }
    }
}

/// Returns the periods in which a live node has a list that began with all nodes.
fn full_list_periods<'a>(
    beliefs: &'a Beliefs,
    liveness: &'a NodeLiveness<'_>,
    node: NodeId,
) -> impl Iterator<Item = (Time, Time)> + 'a {
    let full = beliefs.resets(node).iter().filter(|(_, has_all)| *has_all);
    full.flat_map(move |(from, _)| liveness.periods_within(node, *from, beliefs.list_at(node, *from).1))
}

/// Which share of the live nodes list a certain node.
#[derive(Debug)]
pub(super) struct Listing<'a> {
    observers: &'a Observers<'a>,
    /// 1 while the node itself is live.
    self_live: StepFunction,
    /// Corrects the number of nodes that began with a list of all nodes.
    corrections: StepFunction,
}

/// Number of other live nodes, and how many of them list a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ObserverCounts {
    pub(super) listing: i64,
    pub(super) live: i64,
}

impl Listing<'_> {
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
            let listing = with_full_list.value_at(time) + self.corrections.value_at(time);
            let counts =
                ObserverCounts { listing, live: live.value_at(time) - self.self_live.value_at(time) };
            if counts.live > 0 && condition(counts) {
                return Some(time);
            }
            let functions = [live, with_full_list, &self.self_live, &self.corrections];
            time = functions.map(|steps| steps.next_change(time)).into_iter().min()?;
        }
        None
    }
}
