//! A chart of how up to date each group of nodes is: the share of the *due* values that its nodes have, over
//! time. A value is due once a grace period has passed since its acknowledgement.
//!
//! The groups are the regions, or else the sides of the longest partition.
//! The moment at which all nodes have caught up is marked.

use std::fmt::Write as _;

use rumormill_node::base::bit_set::BitSet;
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::time::Time;
use rumormill_programs::recording::spread::at_instant;
use rumormill_programs::recording::{Lifecycle, UpdateKind};

use super::RunView;
use super::node_order::{longest_partition, partition_groups};
use super::periods::accumulate;
use crate::picture::svg::{Anchor, Drawing, WIDTH, polyline};

/// Height of the chart, in pixels.
pub(super) const HEIGHT: u32 = 140;
/// Number of points of a curve.
const CURVE_POINTS: u64 = 400;
/// CSS classes of the curves. The fifth and later groups share the last class, and get no label.
const CLASSES: [&str; 5] = ["first", "second", "third", "fourth", "each"];
/// Maximum number of sides of a partition for one curve per side.
/// With more, as in a ring, one curve shows all nodes.
const MAX_PARTITION_GROUPS: u32 = 6;

/// The replication progress of a group of nodes: a region, or one side of a partition.
struct GroupCurve {
    name: String,
    node_count: i64,
    /// Number of copies of values in the group over time. A value counts only after its grace period.
    actual: Vec<(Time, i64)>,
    /// Number of copies that the group would have if each of its nodes had each such value.
    expected: Vec<(Time, i64)>,
}

/// Returns the name and the nodes of each group: the regions, or else the sides of the longest partition, or
/// else all nodes.
fn named_groups(view: &RunView<'_>) -> Vec<(String, Vec<NodeId>)> {
    let regions = &view.spread.regions;
    if !regions.is_empty() {
        let present = |nodes: &NodeSet| nodes.iter().filter(|node| view.members.contains(*node)).collect();
        return regions.iter().map(|(name, nodes)| (name.clone(), present(nodes))).collect();
    }

    let mut groups = Vec::new();
    if let Some(group_of) = longest_partition(view.run, view.members)
        && group_of.iter().all(|group| *group < Some(MAX_PARTITION_GROUPS))
    {
        for group in (0..MAX_PARTITION_GROUPS).map(Some).chain([None]) {
            let nodes: Vec<NodeId> =
                view.members.iter().filter(|node| group_of[node.index()] == group).collect();
            if !nodes.is_empty() {
                groups.push((NodeSet::from_nodes(nodes.clone()).to_string(), nodes));
            }
        }
    }

    if groups.len() < 2 { vec![("all nodes".to_owned(), view.members.iter().collect())] } else { groups }
}

/// Counts over time how many copies of values each group of nodes has, and should have.
/// A value counts only after its grace period.
fn count_replicas(view: &RunView<'_>) -> Vec<GroupCurve> {
    let mut groups = Vec::new();
    let mut group_of = vec![None; view.members.id_count() as usize];
    for (name, nodes) in named_groups(view) {
        for node in &nodes {
            group_of[node.index()] = Some(groups.len());
        }
        groups.push(GroupCurve { name, node_count: 0, actual: Vec::new(), expected: Vec::new() });
    }

    for group in group_of.iter().flatten() {
        groups[*group].node_count += 1;
    }

    let values = &view.spread.values;
    let grace_period = view.spread.patience;
    let acknowledged = values.iter().map(|value| value.acknowledged.filter(|_| !value.is_forgiven));
    let due_from: Vec<Option<Time>> = acknowledged.map(|time| Some(time? + grace_period)).collect();

    for time in due_from.iter().flatten() {
        for group in &mut groups {
            group.expected.push((*time, group.node_count));
        }
    }

    let mut wipes = view.run.lives.iter().filter(|(.., event)| *event == Lifecycle::IsWiped).peekable();
    // For each value, the nodes that have it.
    let mut holders = vec![BitSet::with_capacity(group_of.len()); values.len()];
    let mut set_holder = |time: Time, value: usize, node: NodeId, has_value: bool| {
        let holders = &mut holders[value];
        let has_changed = if has_value { holders.insert(node.index()) } else { holders.remove(node.index()) };
        if !has_changed {
            return;
        }
        if let (Some(group), Some(due_from)) = (group_of[node.index()], due_from[value]) {
            groups[group].actual.push((time.max(due_from), if has_value { 1 } else { -1 }));
        }
    };

    for update in &view.run.news {
        while let Some((time, node, _)) = wipes.next_if(|(time, ..)| *time <= update.at) {
            for value in 0..values.len() {
                set_holder(*time, value, *node, false);
            }
        }
        if update.how.is_new() || update.how == UpdateKind::Gone {
            set_holder(update.at, update.value as usize, update.node, update.how.is_new());
        }
    }

    for (time, node, _) in wipes {
        for value in 0..values.len() {
            set_holder(*time, value, *node, false);
        }
    }

    for group in &mut groups {
        accumulate(&mut group.actual);
        accumulate(&mut group.expected);
    }
    groups
}

/// Draws a curve for each group of nodes: the share of its expected replicas that it has over time.
pub(super) fn draw_group_curves(drawing: &mut Drawing, view: &RunView<'_>, top: u32) {
    let groups = count_replicas(view);
    let from = view.stretch.from.as_nanos();
    let length = view.stretch.length().as_nanos();
    let time_at = |point: u64| {
        Time::from_nanos(from + (u128::from(length) * u128::from(point) / u128::from(CURVE_POINTS)) as u64)
    };

    let mut curves = vec![Vec::new(); groups.len()];
    let mut min_share = 1.0;
    for (curve, group) in curves.iter_mut().zip(&groups) {
        for time in (0..=CURVE_POINTS).map(time_at) {
            let expected = at_instant(&group.expected, time);
            if expected > 0 {
                let share = at_instant(&group.actual, time) as f64 / expected as f64;
                curve.push((view.stretch.x(time), share));
                min_share = share.min(min_share);
            }
        }
    }

    // The axis begins at a round share, so that small gaps are visible, too.
    let axis_min =
        [0.99, 0.95, 0.9, 0.75, 0.0].into_iter().find(|share| *share <= min_share - 1e-9).unwrap_or(0.0);
    let y = |share: f64| 14 + (f64::from(HEIGHT - 18) * (1.0 - share) / (1.0 - axis_min)) as u32;
    let marks = [1.0, f64::midpoint(1.0, axis_min), axis_min];

    let mut grid = String::new();
    for mark in &marks {
        _ = write!(grid, "M0 {}H{WIDTH}", y(*mark));
    }

    let lines: Vec<String> =
        curves.iter().map(|curve| polyline(curve.iter().map(|(x, share)| (*x, y(*share))))).collect();
    let mut paths = vec![("grid", grid.as_str())];
    for (index, line) in lines.iter().enumerate() {
        paths.push((CLASSES[index.min(CLASSES.len() - 1)], line));
    }

    drawing.paths(top, HEIGHT, &paths);
    for mark in marks {
        drawing.text(0, top + y(mark) - 2, Anchor::Start, "quiet", &format!("{} %", 100.0 * mark));
    }

    if groups.len() > 1 {
        for (index, group) in groups.iter().enumerate().take(CLASSES.len() - 1) {
            // At the right edge the curves are usually complete, so there is room below them.
            let baseline = top + 30 + 14 * index as u32;
            let class = format!("strong {}", CLASSES[index]);
            drawing.text(WIDTH - 40, baseline, Anchor::End, &class, &group.name);
        }
    }

    mark_caught_up(drawing, view, top);
}

/// Marks the first moment after the faults at which no node lacks a value past its grace period.
/// Notes copies still missing at the end.
fn mark_caught_up(drawing: &mut Drawing, view: &RunView<'_>, top: u32) {
    let missing_replicas = &view.spread.missing;
    // Use the end of the last partition, if any, since partitions withhold more values than other faults.
    let is_partition_and_end =
        |fault| (partition_groups(fault, view.members).is_some(), view.fault_end(fault));
    let Some((_, healed_at)) = view.run.faults.values().map(is_partition_and_end).max() else { return };

    if let Some((time, _)) = missing_replicas.iter().find(|(time, count)| *time >= healed_at && *count == 0)
        && view.stretch.contains(*time)
    {
        let x = view.stretch.x(*time);
        drawing.paths(top, HEIGHT, &[("axis", &format!("M{x} 0v{HEIGHT}"))]);
        let label = format!("all had caught up at {:.1} s", time.as_nanos() as f64 / 1e9);
        drawing.text(x + 60, top + HEIGHT - 8, Anchor::Start, "name strong", &label);
    }

    if let Some((_, count)) = missing_replicas.last().filter(|(_, count)| *count > 0) {
        let label = format!("{count} copies are missing in the end");
        drawing.text(WIDTH - 60, top + HEIGHT - 8, Anchor::End, "name bad", &label);
    }
}
