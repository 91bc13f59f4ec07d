//! What the nodes believe about each member over time: a row for each member that was ever suspected, removed or down.
//!
//! The colour of a row shows how many nodes suspect the member or have removed it. A grey bar shows when the member was really down. So a false
//! alarm is colour without grey, and a late detection is grey without colour.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::RunView;
use super::overview::{draw_faults, draw_time_axis};
use crate::base::id::NodeId;
use crate::base::sort;
use crate::base::time::Time;
use crate::picture::svg::{Anchor, Drawing};
use crate::watch::recording::{Lifecycle, Outcome};
use crate::workload::membership::Event;

/// Maximum number of rows. The members that were removed by the most nodes come first.
const MAX_BELIEF_ROWS: usize = 60;
/// Height of a row, and of the space for the names of faults, in pixels.
const ROW_HEIGHT: u32 = 12;
const HEADER_HEIGHT: u32 = 16;
/// Minimum width of a bar, in horizontal units.
const MIN_BAR_WIDTH: u32 = 8;
/// Maximum number of crosses, which mark false removals of live members.
const MAX_BELIEF_CROSSES: usize = 200;
/// Crosses are labelled only if there are at most this many.
const MAX_LABELLED_CROSSES: usize = 8;
/// Classes for the share of nodes that have removed a member: up to a third, up to two thirds, more.
const REMOVED_CLASSES: [&str; 3] = ["removed1", "removed2", "removed3"];

/// What one node believes about another.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Belief {
    Suspect,
    Removed,
}

/// How many nodes suspect a member, and how many have removed it.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct BeliefCount {
    pub(super) suspect: u32,
    pub(super) removed: u32,
}

/// The current beliefs of all nodes, and their counts over time. Both are indexed by node id.
struct BeliefTracker {
    /// The members that each node suspects or has removed.
    beliefs: Vec<BTreeMap<NodeId, Belief>>,
    counts: Vec<Vec<(Time, BeliefCount)>>,
}

impl BeliefTracker {
    /// Records what `observer` now believes about `peer`. `None` means that it is alive.
    fn set(&mut self, time: Time, observer: NodeId, peer: NodeId, new: Option<Belief>) {
        // A program in another language can report any node.
        let (Some(beliefs), Some(history)) =
            (self.beliefs.get_mut(observer.index()), self.counts.get_mut(peer.index()))
        else {
            return;
        };
        let old = match new {
            Some(belief) => beliefs.insert(peer, belief),
            None => beliefs.remove(&peer),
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
        let peers = self.beliefs.get(observer.index()).into_iter().flat_map(BTreeMap::keys);
        for peer in peers.copied().collect::<Vec<_>>() {
            self.set(time, observer, peer, None);
        }
    }
}

/// Returns a time series for each member that was ever suspected or removed: by how many nodes, after each change.
pub(super) fn counts(view: &RunView<'_>) -> BTreeMap<NodeId, Vec<(Time, BeliefCount)>> {
    let nodes = view.members.id_count() as usize;
    let mut tracker =
        BeliefTracker { beliefs: vec![BTreeMap::new(); nodes], counts: vec![Vec::new(); nodes] };
    let crashes =
        view.run.lives.iter().filter(|(.., event)| matches!(event, Lifecycle::Crashes | Lifecycle::IsWiped));
    let mut exits: Vec<(Time, NodeId)> =
        crashes.map(|(time, node, _)| (*time, *node)).chain(leaves(view)).collect();
    exits.sort_unstable();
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
    exits.for_each(|(exited_at, node)| tracker.reset(exited_at, node));
    (0..).map(NodeId).zip(tracker.counts).filter(|(_, history)| !history.is_empty()).collect()
}

/// Returns the invocation time and the node of each successful `leave` request.
pub(super) fn leaves<'a>(view: &'a RunView<'_>) -> impl Iterator<Item = (Time, NodeId)> + 'a {
    let leave = view.run.functions.iter().position(|function| function == "leave");
    let operations = view.run.operations.iter().filter(move |operation| {
        Some(usize::from(operation.function)) == leave && operation.outcome == Outcome::Ok
    });
    operations.map(|operation| (operation.asked, operation.node))
}

/// Returns when each node was down. The nodes in `leaves` count as down from the given time on.
pub(super) fn downtimes(
    view: &RunView<'_>,
    leaves: impl IntoIterator<Item = (Time, NodeId)>,
) -> BTreeMap<NodeId, Vec<(Time, Time)>> {
    let mut down_since: BTreeMap<NodeId, Time> = BTreeMap::new();
    let mut down: BTreeMap<NodeId, Vec<(Time, Time)>> = BTreeMap::new();
    for (time, node, event) in &view.run.lives {
        match event {
            Lifecycle::Crashes | Lifecycle::IsWiped => _ = down_since.entry(*node).or_insert(*time),
            Lifecycle::Starts => {
                let from = down_since.remove(node);
                down.entry(*node).or_default().extend(from.map(|from| (from, *time)));
            }
            Lifecycle::Pauses
            | Lifecycle::Resumes
            | Lifecycle::MissesAnswer
            | Lifecycle::WaitsForSync
            | Lifecycle::HasSynced
            | Lifecycle::LosesWrites => {}
        }
    }
    for (time, node) in leaves {
        down_since.entry(node).or_insert(time);
    }
    for (node, from) in down_since {
        down.entry(node).or_default().push((from, view.run.ended));
    }
    down
}

/// Horizontal bars as (top, left, right). A long run has thousands of changes within the width of one bar, so bars that touch are merged.
#[derive(Default)]
struct Bars(Vec<(u32, u32, u32)>);

impl Bars {
    /// Adds a bar. Those of one row must be added from left to right.
    fn add(&mut self, top: u32, left: u32, right: u32) {
        let right = right.max(left + MIN_BAR_WIDTH);
        match self.0.last_mut() {
            Some((last_top, _, last_right)) if *last_top == top && left <= *last_right => {
                *last_right = right.max(*last_right);
            }
            Some(_) | None => self.0.push((top, left, right)),
        }
    }

    fn path(&self, height: u32) -> String {
        let mut path = String::new();
        self.0
            .iter()
            .for_each(|(top, left, right)| _ = write!(path, "M{left} {top}H{right}v{height}H{left}z"));
        path
    }
}

/// Draws a timeline for each member that was suspected, removed or down. Returns `None` if the run has no membership events.
pub(super) fn beliefs(view: &RunView<'_>) -> Option<Drawing> {
    if view.run.beliefs.is_empty() {
        return None;
    }
    let (counts, down) = (counts(view), downtimes(view, leaves(view)));
    let max_removed = |node: &NodeId| {
        let removed = counts.get(node).into_iter().flatten().map(|(_, count)| count.removed);
        removed.max().unwrap_or(0)
    };
    let has_changed =
        |node: &NodeId| counts.contains_key(node) || down.get(node).is_some_and(|times| !times.is_empty());
    let mut rows: Vec<NodeId> = view.members.iter().filter(has_changed).collect();
    let omitted = rows.len().saturating_sub(MAX_BELIEF_ROWS);
    if omitted > 0 {
        sort::by_key(&mut rows, |node| (std::cmp::Reverse(max_removed(node)), *node));
        rows.truncate(MAX_BELIEF_ROWS);
        rows.sort_unstable();
    }
    let unaffected = view.members.present_count() as usize - rows.len() - omitted;

    let mut drawing = Drawing::default();
    let height = (rows.len().max(1) as u32) * ROW_HEIGHT;
    draw_faults(&mut drawing, view, HEADER_HEIGHT + height);
    draw_time_axis(&mut drawing, &view.stretch, HEADER_HEIGHT, height);
    let others = view.members.present_count().saturating_sub(1).max(1);
    let mut crosses = Vec::new();
    let (mut suspected, mut outages) = (Bars::default(), Bars::default());
    let mut removed: [Bars; 3] = Default::default();
    for (row, node) in (0..).zip(&rows) {
        let top = row * ROW_HEIGHT;
        let bar = |bars: &mut Bars, from: Time, until: Time, top: u32| {
            if view.stretch.touches(from, until) {
                bars.add(top, view.stretch.x(from), view.stretch.x(until));
            }
        };
        let history = counts.get(node).map_or(&[][..], |history| history);
        let ends = history.iter().skip(1).map(|(time, _)| *time).chain([view.run.ended]);
        for ((from, count), until) in history.iter().zip(ends).filter(|((from, _), until)| from < until) {
            if count.removed > 0 {
                let shade = ((count.removed * 3).div_ceil(others).clamp(1, 3) - 1) as usize;
                bar(&mut removed[shade], *from, until, top + 1);
                let is_down =
                    down.get(node).into_iter().flatten().any(|(since, end)| since <= from && from < end);
                if !is_down && view.stretch.shows(*from) && crosses.len() < MAX_BELIEF_CROSSES {
                    let tooltip = format!(
                        "{node} is alive, but {} of {others} others have removed it at {from}",
                        count.removed
                    );
                    let label = format!("removed by {} of {others}", count.removed);
                    crosses.push((
                        view.stretch.x(*from),
                        HEADER_HEIGHT + top + ROW_HEIGHT / 2 - 1,
                        tooltip,
                        label,
                    ));
                }
            } else if count.suspect > 0 {
                bar(&mut suspected, *from, until, top + 1);
            }
        }
        for (from, until) in down.get(node).into_iter().flatten() {
            bar(&mut outages, *from, *until, top + ROW_HEIGHT - 3);
        }
    }
    let (suspected, outages) = (suspected.path(ROW_HEIGHT - 4), outages.path(3));
    let removed = removed.map(|bars| bars.path(ROW_HEIGHT - 4));
    let mut paths = vec![("suspected", suspected.as_str()), ("down", outages.as_str())];
    paths.extend(REMOVED_CLASSES.into_iter().zip(removed.iter().map(String::as_str)));
    drawing.paths(HEADER_HEIGHT, height, &paths);
    // Each row changes often while the removal spreads, so only a few crosses are named.
    let has_labels = crosses.len() <= MAX_LABELLED_CROSSES;
    for (x, y, tooltip, label) in crosses {
        drawing.cross(x, y, &tooltip);
        if has_labels {
            drawing.text(x + 90, y + 4, Anchor::Start, "bad", &label);
        }
    }
    for (row, node) in (0..).zip(&rows) {
        drawing.text(
            20,
            HEADER_HEIGHT + row * ROW_HEIGHT + ROW_HEIGHT - 2,
            Anchor::Start,
            "quiet",
            &node.to_string(),
        );
    }
    drawing.add_space(4);
    let footer = match (unaffected, omitted) {
        (0, 0) => String::new(),
        (unaffected, 0) => format!("{unaffected} more members were up all the time, and nobody doubted them"),
        (unaffected, omitted) => {
            format!(
                "not shown: {omitted} members that fewer nodes removed, and {unaffected} that nobody doubted"
            )
        }
    };
    if !footer.is_empty() {
        let baseline = drawing.height() + 12;
        drawing.text(20, baseline, Anchor::Start, "quiet", &footer);
    }
    Some(drawing)
}
