//! What the nodes believe about each member over time: a row for each member that was ever suspected, removed
//! or down.
//!
//! The colour of a row shows how many nodes suspect the member or have removed it. A grey bar shows when the
//! member was really down. So a false alarm is colour without grey, and a late detection is grey without
//! colour.

use std::fmt::Write as _;

use rumormill_engine::workload::membership::Event;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_programs::recording::Lifecycle;

use super::RunView;
use super::overview::{draw_faults, draw_time_axis};
use super::periods::{Period, PeriodKind, downtimes, group_by_node, leaves};
use crate::picture::svg::{Anchor, Drawing};

/// Maximum number of rows. If there are more members, those that were removed by the most nodes are shown.
const MAX_BELIEF_ROWS: usize = 60;
/// Height of a member's row, in pixels.
const ROW_HEIGHT: u32 = 12;
/// Height of the space for the names of faults, in pixels.
const HEADER_HEIGHT: u32 = 16;
/// Minimum width of a bar, in the units of the drawing's x axis.
const MIN_BAR_WIDTH: u32 = 8;
/// Maximum number of crosses. A cross marks the removal of a member that is alive.
const MAX_BELIEF_CROSSES: usize = 200;
/// Crosses are labelled only if there are at most this many.
const MAX_LABELLED_CROSSES: usize = 8;
/// CSS classes for the share of nodes that have removed a member: up to a third, up to two thirds, more.
const REMOVED_CLASSES: [&str; 3] = ["removed1", "removed2", "removed3"];

/// What one node believes about another.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Belief {
    Suspect,
    Removed,
}

/// How many nodes suspect a member, and how many have removed it.
#[derive(Clone, Copy, Default)]
struct BeliefCount {
    suspect: u32,
    removed: u32,
}

/// The current beliefs of all nodes, and their counts over time. Both are indexed by node id.
struct BeliefTracker {
    /// The members that each node suspects or has removed.
    beliefs: Vec<IndexMap<NodeId, Belief>>,
    counts: Vec<Vec<(Time, BeliefCount)>>,
}

impl BeliefTracker {
    /// Records what `observer` now believes about `peer`. `None` means that `peer` is believed to be alive.
    fn set(&mut self, time: Time, observer: NodeId, peer: NodeId, new: Option<Belief>) {
        // An external program can report node ids that do not exist.
        let Some(beliefs) = self.beliefs.get_mut(observer.index()) else { return };
        let Some(history) = self.counts.get_mut(peer.index()) else { return };
        let old = match new {
            Some(belief) => beliefs.insert(peer, belief),
            None => beliefs.swap_remove(&peer),
        };
        if old == new {
            return;
        }

        let mut count = history.last().map_or(BeliefCount::default(), |(_, count)| *count);
        for (belief, delta) in [(old, -1), (new, 1)] {
            match belief {
                None => {}
                Some(Belief::Suspect) => count.suspect = count.suspect.saturating_add_signed(delta),
                Some(Belief::Removed) => count.removed = count.removed.saturating_add_signed(delta),
            }
        }

        history.push((time, count));
    }

    /// Discards the beliefs of a node that crashes, leaves or restarts.
    fn reset(&mut self, time: Time, observer: NodeId) {
        while let Some((&peer, _)) = self.beliefs.get(observer.index()).and_then(IndexMap::last) {
            self.set(time, observer, peer, None);
        }
    }
}

/// Replays the membership events.
/// Returns for each member, by node index, how the counts of beliefs about it changed over time.
fn count_beliefs(view: &RunView<'_>) -> Vec<Vec<(Time, BeliefCount)>> {
    let nodes = view.members.id_count() as usize;
    let beliefs = (0..nodes).map(|_| IndexMap::default()).collect();
    let mut tracker = BeliefTracker { beliefs, counts: vec![Vec::new(); nodes] };
    let mut exits = leaves(view);
    for &(time, node, event) in &view.run.lives {
        if matches!(event, Lifecycle::Crashes | Lifecycle::IsWiped) {
            exits.push((time, node));
        }
    }

    exits.sort();
    let mut exits = exits.into_iter().peekable();
    for &(time, observer, event) in &view.run.beliefs {
        while let Some((exited_at, node)) = exits.next_if(|(exited_at, _)| *exited_at <= time) {
            tracker.reset(exited_at, node);
        }
        match event {
            Event::Began { .. } => tracker.reset(time, observer),
            Event::Renewed => {}
            Event::Joined { peer } | Event::Refuted { peer } => tracker.set(time, observer, peer, None),
            Event::Suspected { peer } => tracker.set(time, observer, peer, Some(Belief::Suspect)),
            Event::Removed { peer } => tracker.set(time, observer, peer, Some(Belief::Removed)),
        }
    }

    for (exited_at, node) in exits {
        tracker.reset(exited_at, node);
    }
    tracker.counts
}

/// Returns the periods in which members were suspected or removed, in order of time for each member.
/// Periods may have zero length.
pub(super) fn belief_periods(view: &RunView<'_>) -> Vec<Period> {
    let mut periods = Vec::new();
    for (node, history) in (0..).map(NodeId).zip(count_beliefs(view)) {
        for (index, &(from, count)) in history.iter().enumerate() {
            let until = history.get(index + 1).map_or(view.run.ended, |(time, _)| *time);
            let (kind, count) = match (count.removed, count.suspect) {
                (0, 0) => continue,
                (0, suspect) => (PeriodKind::Suspected, suspect),
                (removed, _) => (PeriodKind::Removed, removed),
            };
            periods.push(Period { from, until, node, kind, count });
        }
    }
    periods
}

/// Horizontal bars as (top, left, right).
/// A long run has thousands of changes within the width of one bar, so bars that touch are merged.
#[derive(Default)]
struct Bars(Vec<(u32, u32, u32)>);

impl Bars {
    /// Adds a bar for a period, if it is visible. The bars of one row must be added from left to right.
    fn add(&mut self, view: &RunView<'_>, period: &Period, top: u32) {
        if !view.stretch.overlaps(period.from, period.until) {
            return;
        }

        let left = view.stretch.x(period.from);
        let right = view.stretch.x(period.until).max(left + MIN_BAR_WIDTH);
        match self.0.last_mut() {
            Some((last_top, _, last_right)) if *last_top == top && left <= *last_right => {
                *last_right = right.max(*last_right);
            }
            Some(_) | None => self.0.push((top, left, right)),
        }
    }

    fn path(&self, height: u32) -> String {
        let mut path = String::new();
        for (top, left, right) in &self.0 {
            _ = write!(path, "M{left} {top}H{right}v{height}H{left}z");
        }
        path
    }
}

/// Draws a timeline for each member that was suspected, removed or down.
/// Returns `None` if the run has no membership events.
pub(super) fn draw_beliefs(view: &RunView<'_>) -> Option<Drawing> {
    if view.run.beliefs.is_empty() {
        return None;
    }

    let beliefs = group_by_node(view, belief_periods(view));
    let outages = group_by_node(view, downtimes(view, &leaves(view)));
    let max_removed = |node: &NodeId| {
        let removals = beliefs[node.index()].iter().filter(|period| period.kind == PeriodKind::Removed);
        removals.map(|period| period.count).max()
    };

    let has_changed = |node: &NodeId| !beliefs[node.index()].is_empty() || !outages[node.index()].is_empty();
    let mut rows: Vec<NodeId> = view.members.iter().filter(has_changed).collect();
    let omitted = rows.len().saturating_sub(MAX_BELIEF_ROWS);
    if omitted > 0 {
        rows.sort_by_key(|node| (std::cmp::Reverse(max_removed(node)), *node));
        rows.truncate(MAX_BELIEF_ROWS);
        rows.sort();
    }

    let unaffected = view.members.present_count() as usize - rows.len() - omitted;

    let mut drawing = Drawing::default();
    let height = (rows.len().max(1) as u32) * ROW_HEIGHT;
    draw_faults(&mut drawing, view, HEADER_HEIGHT + height);
    draw_time_axis(&mut drawing, &view.stretch, HEADER_HEIGHT, height);

    let peer_count = view.members.present_count().saturating_sub(1).max(1);
    let mut crosses = Vec::new();
    let mut suspected = Bars::default();
    let mut down = Bars::default();
    let mut removed: [Bars; 3] = Default::default();
    for (row, node) in (0..).zip(&rows) {
        let top = row * ROW_HEIGHT;
        let outages = &outages[node.index()];
        for period @ &Period { from, until, kind, count, .. } in &beliefs[node.index()] {
            if from >= until {
                continue;
            }
            if kind == PeriodKind::Suspected {
                suspected.add(view, period, top + 1);
                continue;
            }

            let shade = ((count * 3).div_ceil(peer_count).clamp(1, 3) - 1) as usize;
            removed[shade].add(view, period, top + 1);
            let is_down = outages.iter().any(|outage| outage.contains(from));
            if !is_down && view.stretch.contains(from) && crosses.len() < MAX_BELIEF_CROSSES {
                let tooltip =
                    format!("{node} is alive, but {count} of {peer_count} others have removed it at {from}");
                let label = format!("removed by {count} of {peer_count}");
                let y = HEADER_HEIGHT + top + ROW_HEIGHT / 2 - 1;
                crosses.push((view.stretch.x(from), y, tooltip, label));
            }
        }

        for outage in outages {
            down.add(view, outage, top + ROW_HEIGHT - 3);
        }
    }

    let suspected = suspected.path(ROW_HEIGHT - 4);
    let down = down.path(3);
    let removed = removed.map(|bars| bars.path(ROW_HEIGHT - 4));
    let mut paths = vec![("suspected", suspected.as_str()), ("down", down.as_str())];
    paths.extend(REMOVED_CLASSES.into_iter().zip(removed.iter().map(String::as_str)));
    drawing.paths(HEADER_HEIGHT, height, &paths);

    // A false removal adds a cross for each node that adopts it.
    // With many crosses, labels would be unreadable.
    let has_labels = crosses.len() <= MAX_LABELLED_CROSSES;
    for (x, y, tooltip, label) in crosses {
        drawing.cross(x, y, &tooltip);
        if has_labels {
            drawing.text(x + 90, y + 4, Anchor::Start, "bad", &label);
        }
    }

    for (row, node) in (0..).zip(&rows) {
        let baseline = HEADER_HEIGHT + (row + 1) * ROW_HEIGHT - 2;
        drawing.text(20, baseline, Anchor::Start, "quiet", &node.to_string());
    }

    drawing.add_space(4);
    let footer = match (unaffected, omitted) {
        (0, 0) => return Some(drawing),
        (_, 0) => format!("{unaffected} more members were up all the time, and nobody doubted them"),
        _ => format!(
            "not shown: {omitted} members that fewer nodes removed, and {unaffected} that nobody doubted"
        ),
    };

    drawing.text(20, drawing.height() + 12, Anchor::Start, "quiet", &footer);
    Some(drawing)
}
