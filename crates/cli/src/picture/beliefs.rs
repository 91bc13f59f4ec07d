//! What the nodes believe about each member over time: a row for each member that was ever suspected, removed
//! or down.
//!
//! The colour of a row shows how many nodes suspect the member or have removed it. A grey bar shows when the
//! member was really down. So a false alarm is colour without grey, and a late detection is grey without
//! colour.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use rumormill_engine::workload::membership::Event;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::RunView;
use super::overview::{draw_faults, draw_time_axis};
use super::periods::{Period, PeriodKind, absences, accumulate, count_live_others, group_by_node};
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

/// What one node believes about another, as the kinds of periods in which it counts.
type Belief = &'static [PeriodKind];

const ALIVE: Belief = &[];
const SUSPECT: Belief = &[PeriodKind::Suspected];
const REMOVED: Belief = &[PeriodKind::Removed];
const REMOVED_WHILE_LIVE: Belief = &[PeriodKind::Removed, PeriodKind::RemovedByMistake];

/// The current beliefs of all nodes, and how their counts have changed.
#[derive(Default)]
struct BeliefTracker {
    /// What each observer believes about each member.
    beliefs: IndexMap<NodeId, IndexMap<NodeId, Belief>>,
    /// For each member and kind, the times at which the count has risen or fallen by one.
    steps: BTreeMap<(NodeId, PeriodKind), Vec<(Time, i64)>>,
}

impl BeliefTracker {
    /// Records what `observer` now believes about `peer`.
    fn set(&mut self, time: Time, observer: NodeId, peer: NodeId, new: Belief) {
        let beliefs = self.beliefs.entry(observer).or_default();
        let old = if new == ALIVE { beliefs.swap_remove(&peer) } else { beliefs.insert(peer, new) };
        for (belief, delta) in [(old.unwrap_or(ALIVE), -1), (new, 1)] {
            for kind in belief {
                self.steps.entry((peer, *kind)).or_default().push((time, delta));
            }
        }
    }

    /// Discards the beliefs of a node that crashes, leaves or restarts.
    fn reset(&mut self, time: Time, observer: NodeId) {
        while let Some((&peer, _)) = self.beliefs.get(&observer).and_then(IndexMap::last) {
            self.set(time, observer, peer, ALIVE);
        }
    }
}

/// Replays the membership events.
fn track_beliefs(view: &RunView<'_>) -> BeliefTracker {
    let absences = absences(view);
    let absences_by_node = group_by_node(view, absences.clone());
    let mut exits = absences.iter().peekable();
    let mut tracker = BeliefTracker::default();
    for &(time, observer, event) in &view.run.beliefs {
        while let Some(exit) = exits.next_if(|exit| exit.from <= time) {
            tracker.reset(exit.from, exit.node);
        }

        match event {
            Event::Began { .. } => tracker.reset(time, observer),
            Event::Renewed => {}
            Event::Joined { peer } | Event::Refuted { peer } => tracker.set(time, observer, peer, ALIVE),
            Event::Suspected { peer } => tracker.set(time, observer, peer, SUSPECT),
            Event::Removed { peer } => {
                let mut own = absences_by_node.get(peer.index()).into_iter().flatten();
                let is_absent = own.any(|absence| absence.contains(time));
                tracker.set(time, observer, peer, if is_absent { REMOVED } else { REMOVED_WHILE_LIVE });
            }
        }
    }

    for exit in exits {
        tracker.reset(exit.from, exit.node);
    }
    tracker
}

/// Returns the periods in which members were suspected or removed, in order of time for each member and kind.
pub(super) fn belief_periods(view: &RunView<'_>) -> Vec<Period> {
    let mut periods = Vec::new();
    for ((node, kind), mut counts) in track_beliefs(view).steps {
        accumulate(&mut counts);
        for (index, &(from, count)) in counts.iter().enumerate() {
            let until = counts.get(index + 1).map_or(view.run.ended, |(time, _)| *time);
            periods.push(Period { from, until, node, kind, count: count as u32 });
        }
    }

    // An external program can report node ids that do not exist.
    periods.retain(|period| period.count > 0 && period.node.0 < view.members.id_count());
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
    let absences = absences(view);
    let outages = group_by_node(view, absences.clone());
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
        for period @ &Period { from, kind, count, .. } in &beliefs[node.index()] {
            if kind == PeriodKind::Suspected {
                suspected.add(view, period, top + 1);
                continue;
            }
            if kind == PeriodKind::Removed {
                let shade = ((count * 3).div_ceil(peer_count).clamp(1, 3) - 1) as usize;
                removed[shade].add(view, period, top + 1);
                continue;
            }

            let is_down = outages.iter().any(|outage| outage.contains(from));
            if !is_down && view.stretch.contains(from) && crosses.len() < MAX_BELIEF_CROSSES {
                let others = count_live_others(view, &absences, period);
                let tooltip =
                    format!("{node} is alive, but {count} of {others} others have removed it at {from}");
                let label = format!("removed by {count} of {others}");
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
