//! The periods in which something was wrong with a node: it lagged behind, was down or paused, or others
//! suspected or had removed it.

use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_programs::recording::Lifecycle::{
    self, Crashes, HasSynced, IsWiped, Pauses, Resumes, Starts, WaitsForSync,
};
use rumormill_programs::recording::Outcome;

use super::RunView;
use super::beliefs::belief_periods;

/// The state of a node during a period. The page's scripts depend on these discriminants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PeriodKind {
    /// The node lacked values that were acknowledged longer ago than `Spread::patience`.
    Stale = 0,
    /// The node was down.
    Down = 1,
    /// The node was paused.
    Paused = 2,
    /// Other nodes suspected that the node had failed.
    Suspected = 3,
    /// Other nodes had removed the node from their lists of members.
    Removed = 4,
    /// The node waited for a sync of its disk.
    Syncing = 5,
    /// Other nodes had removed the node while it was live. They also count in a period `Removed`.
    RemovedByMistake = 6,
}

/// A period in which something was wrong with a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Period {
    pub(super) from: Time,
    pub(super) until: Time,
    pub(super) node: NodeId,
    pub(super) kind: PeriodKind,
    /// For a suspicion or a removal, the number of nodes with this belief. 1 for all other kinds.
    pub(super) count: u32,
}

impl Period {
    pub(super) fn contains(&self, time: Time) -> bool {
        self.from <= time && time < self.until
    }
}

/// Returns all periods, ordered by their beginning.
pub(super) fn all_periods(view: &RunView<'_>) -> Vec<Period> {
    let mut periods =
        [stale_periods(view), pauses(view), downtimes(view, &leaves(view)), belief_periods(view)].concat();
    periods.retain(|period| period.from < period.until);
    periods.sort_by_key(|period| (period.from, period.node, period.kind));
    periods
}

/// Returns the periods of each node, by node index.
pub(super) fn group_by_node(view: &RunView<'_>, periods: Vec<Period>) -> Vec<Vec<Period>> {
    let mut by_node = vec![Vec::new(); view.members.id_count() as usize];
    for period in periods {
        if let Some(node_periods) = by_node.get_mut(period.node.index()) {
            node_periods.push(period);
        }
    }
    by_node
}

/// Returns the periods in which nodes lacked values that were acknowledged long before.
pub(super) fn stale_periods(view: &RunView<'_>) -> Vec<Period> {
    let to_period = |from, until, node| Period { from, until, node, kind: PeriodKind::Stale, count: 1 };
    view.spread.stale.iter().map(|stale| to_period(stale.from, stale.until, stale.node)).collect()
}

/// Returns the number of [stale](PeriodKind::Stale) nodes over time, as a step function.
pub(super) fn stale_counts(periods: &[Period]) -> Vec<(Time, i64)> {
    let mut counts = Vec::new();
    for period in periods.iter().filter(|period| period.kind == PeriodKind::Stale) {
        counts.extend([(period.from, 1), (period.until, -1)]);
    }
    accumulate(&mut counts);
    counts
}

/// Turns unordered (time, delta) pairs into a step function: one (time, running total) pair for each distinct
/// time.
pub(super) fn accumulate(steps: &mut Vec<(Time, i64)>) {
    steps.sort_by_key(|(time, _)| *time);
    for index in 1..steps.len() {
        steps[index].1 += steps[index - 1].1;
    }
    // Of several steps at one time, only the last total remains.
    steps.reverse();
    steps.dedup_by_key(|(time, _)| *time);
    steps.reverse();
}

/// Returns the periods in which nodes were paused or waited for a sync. A crash ends both.
pub(super) fn pauses(view: &RunView<'_>) -> Vec<Period> {
    let periods =
        |kind, begin, end| lifecycle_periods(view, kind, &[begin], &[end, Starts, Crashes, IsWiped], &[]);
    [periods(PeriodKind::Paused, Pauses, Resumes), periods(PeriodKind::Syncing, WaitsForSync, HasSynced)]
        .concat()
}

/// Returns the periods in which nodes were down.
/// A node in `leaves` counts as down from the time at which it left.
pub(super) fn downtimes(view: &RunView<'_>, leaves: &[(Time, NodeId)]) -> Vec<Period> {
    lifecycle_periods(view, PeriodKind::Down, &[Crashes, IsWiped], &[Starts], leaves)
}

/// Returns the periods in which nodes were not live, ordered by their beginning: they were down, had left, or
/// were paused forever. `script/state.js` has the same rule.
pub(super) fn absences(view: &RunView<'_>) -> Vec<Period> {
    let mut absences = pauses(view);
    absences.retain(|pause| pause.kind == PeriodKind::Paused && pause.until == view.run.ended);
    absences.extend(downtimes(view, &leaves(view)));
    absences.sort_by_key(|absence| absence.from);
    absences
}

/// Returns the number of nodes that are live when a period begins, apart from the node of that period.
pub(super) fn count_live_others(view: &RunView<'_>, absences: &[Period], period: &Period) -> u32 {
    let current = absences.iter().filter(|absence| absence.contains(period.from));
    let excluded: IndexSet<NodeId> = current.map(|absence| absence.node).chain([period.node]).collect();
    view.members.present_count().saturating_sub(excluded.len() as u32)
}

/// Returns the invocation time and the node of each successful `leave` request.
pub(super) fn leaves(view: &RunView<'_>) -> Vec<(Time, NodeId)> {
    let leave_id = view.run.functions.iter().position(|function| function == "leave");
    let operations = view.run.operations.iter();
    let leaves = operations.filter(|op| Some(usize::from(op.function)) == leave_id);
    leaves.filter(|op| op.outcome == Outcome::Ok).map(|op| (op.asked, op.node)).collect()
}

/// Returns the periods from an event in `begins` to the node's next event in `ends`, or to the end of the
/// run.
///
/// A node in `leaves` gets a last period from the time at which it left, unless a period is still open.
/// Each node's periods are in order.
fn lifecycle_periods(
    view: &RunView<'_>,
    kind: PeriodKind,
    begins: &[Lifecycle],
    ends: &[Lifecycle],
    leaves: &[(Time, NodeId)],
) -> Vec<Period> {
    let mut periods = Vec::new();
    let mut began_at = IndexMap::default();
    for &(time, node, event) in &view.run.lives {
        if begins.contains(&event) {
            began_at.entry(node).or_insert(time);
        } else if ends.contains(&event)
            && let Some(from) = began_at.swap_remove(&node)
        {
            periods.push(Period { from, until: time, node, kind, count: 1 });
        }
    }

    for &(time, node) in leaves {
        began_at.entry(node).or_insert(time);
    }

    for (node, from) in began_at {
        periods.push(Period { from, until: view.run.ended, node, kind, count: 1 });
    }
    periods
}
