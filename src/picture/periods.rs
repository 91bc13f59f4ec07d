//! The periods in which something was wrong with a node: it lacked old values, was down or paused, or others suspected or had removed it.

use std::collections::BTreeMap;

use super::RunView;
use super::beliefs::{counts, downtimes, leaves};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::watch::recording::Lifecycle;

/// The state of a node during a period. The page's scripts depend on these discriminants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PeriodKind {
    /// The node lacked old values.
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
}

/// A period in which something was wrong with a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Period {
    pub(super) from: Time,
    pub(super) until: Time,
    pub(super) node: NodeId,
    pub(super) kind: PeriodKind,
    /// Number of other nodes that suspected the node or had removed it; otherwise 1.
    pub(super) count: u32,
}

/// Returns all periods, ordered by their beginning.
pub(super) fn periods(view: &RunView<'_>) -> Vec<Period> {
    let stale = view.spread.stale.iter();
    let stale = stale.map(|stale| Period {
        from: stale.from,
        until: stale.until,
        node: stale.node,
        kind: PeriodKind::Stale,
        count: 1,
    });
    let mut periods: Vec<Period> = stale.chain(pauses(view)).collect();
    for (node, times) in downtimes(view, leaves(view)) {
        let down = |(from, until)| Period { from, until, node, kind: PeriodKind::Down, count: 1 };
        periods.extend(times.into_iter().map(down));
    }
    for (node, counts) in counts(view) {
        let ends = counts.iter().skip(1).map(|(time, _)| *time).chain([view.run.ended]);
        for ((from, count), until) in counts.iter().zip(ends) {
            let (kind, count) = match (count.removed, count.suspect) {
                (0, 0) => continue,
                (0, suspect) => (PeriodKind::Suspected, suspect),
                (removed, _) => (PeriodKind::Removed, removed),
            };
            periods.push(Period { from: *from, until, node, kind, count });
        }
    }
    periods.retain(|period| period.from < period.until);
    periods.sort_by_key(|period| (period.from, period.node, period.kind));
    periods
}

/// Returns the number of nodes that lack old values over time, as a step function.
pub(super) fn stale_counts(periods: &[Period]) -> Vec<(Time, u32)> {
    let stale = periods.iter().filter(|period| period.kind == PeriodKind::Stale);
    let mut changes: Vec<(Time, i32)> =
        stale.flat_map(|period| [(period.from, 1), (period.until, -1)]).collect();
    changes.sort_unstable();
    let mut count = 0_u32;
    let at_same_time = changes.chunk_by(|(one, _), (other, _)| one == other);
    at_same_time
        .map(|changes| {
            count = count.saturating_add_signed(changes.iter().map(|(_, delta)| delta).sum());
            (changes[0].0, count)
        })
        .collect()
}

/// Returns when nodes were paused or waited for a sync. A crash ends both.
pub(super) fn pauses(view: &RunView<'_>) -> Vec<Period> {
    use Lifecycle::{Crashes, HasSynced, IsWiped, Pauses, Resumes, Starts, WaitsForSync};
    let mut pauses = Vec::new();
    for (kind, begin, end) in
        [(PeriodKind::Paused, Pauses, Resumes), (PeriodKind::Syncing, WaitsForSync, HasSynced)]
    {
        let mut began_at = BTreeMap::new();
        let period = |from, until, node| Period { from, until, node, kind, count: 1 };
        for (time, node, event) in &view.run.lives {
            if *event == begin {
                began_at.entry(*node).or_insert(*time);
            } else if [end, Starts, Crashes, IsWiped].contains(event) {
                pauses.extend(began_at.remove(node).map(|from| period(from, *time, *node)));
            }
        }
        pauses.extend(began_at.into_iter().map(|(node, from)| period(from, view.run.ended, node)));
    }
    pauses
}
