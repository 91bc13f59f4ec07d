//! How complete each part of the cluster is over time: the share of the old values that its nodes have. A value is old once a grace period has passed
//! since its acknowledgement.
//!
//! The parts are the regions, or else the sides of the longest partition. The moment at which all nodes have caught up is marked.

use std::fmt::Write as _;

use super::RunView;
use super::node_order::{groups, groups_of_longest};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;
use crate::picture::svg::{Anchor, Drawing, WIDTH, polyline};
use crate::watch::recording::spread::at_instant;
use crate::watch::recording::{Lifecycle, UpdateKind};

/// Height of the chart, in pixels.
pub(super) const HEIGHT: u32 = 140;
/// Number of points of a curve.
const CURVE_POINTS: u64 = 400;
/// CSS classes of the curves. The fifth and later groups share the last class, and get no label.
const CLASSES: [&str; 5] = ["first", "second", "third", "fourth", "each"];

/// The replication progress of a group of nodes: a region, or one side of a partition.
struct GroupCurve {
    name: String,
    nodes: u32,
    /// Time series of the (node, value) pairs that the group holds, counting only values past their grace period.
    actual: Vec<(Time, i64)>,
    /// Time series of the pairs that the group should hold.
    expected: Vec<(Time, i64)>,
}

/// Returns an empty curve for each region or partition side, and each node's index into these curves.
fn group_nodes(view: &RunView<'_>) -> (Vec<GroupCurve>, Vec<Option<usize>>) {
    let mut group_of = vec![None; view.members.id_count() as usize];
    let mut names: Vec<String> = Vec::new();
    if view.spread.regions.is_empty() {
        let sides = groups_of_longest(view.run, view.members);
        // A ring or a random partition can have as many sides as nodes.
        let sides = sides.filter(|sides| sides.iter().flatten().max().is_none_or(|max| *max < 6));
        if let Some(sides) = sides {
            let side = |node: &NodeId| sides[node.index()].map_or(usize::MAX, |side| side as usize);
            let mut side_ids: Vec<usize> = view.members.iter().map(|node| side(&node)).collect();
            side_ids.sort_unstable();
            side_ids.dedup();
            for (i, id) in side_ids.iter().enumerate() {
                let nodes: Vec<NodeId> = view.members.iter().filter(|node| side(node) == *id).collect();
                nodes.iter().for_each(|node| group_of[node.index()] = Some(i));
                names.push(NodeSet::of(nodes).to_string());
            }
        }
    } else {
        for (i, (name, nodes)) in view.spread.regions.iter().enumerate() {
            nodes
                .iter()
                .filter(|node| view.members.contains(*node))
                .for_each(|node| group_of[node.index()] = Some(i));
            names.push(name.clone());
        }
    }
    if names.len() < 2 && view.spread.regions.is_empty() {
        names = vec!["all nodes".to_owned()];
        view.members.iter().for_each(|node| group_of[node.index()] = Some(0));
    }
    let nodes = |i| group_of.iter().filter(|group| **group == Some(i)).count() as u32;
    let group = |(i, name)| GroupCurve { name, nodes: nodes(i), actual: Vec::new(), expected: Vec::new() };
    (names.into_iter().enumerate().map(group).collect(), group_of)
}

/// Computes for each group of nodes how many replicas it has and should have over time, of the values past their grace period.
fn count_copies(view: &RunView<'_>) -> Vec<GroupCurve> {
    let (mut groups, group_of) = group_nodes(view);
    let values = &view.spread.values;
    let old_from: Vec<Option<Time>> = values
        .iter()
        .map(|value| {
            value.acknowledged.filter(|_| !value.is_forgiven).map(|time| time + view.spread.patience)
        })
        .collect();
    for time in old_from.iter().flatten() {
        groups.iter_mut().for_each(|group| group.expected.push((*time, i64::from(group.nodes))));
    }
    let mut wipes = view.run.lives.iter().filter(|(.., event)| *event == Lifecycle::IsWiped).peekable();
    // For each value, a bitset of the nodes that have it.
    let mut holders = vec![vec![0_u64; group_of.len().div_ceil(64)]; values.len()];
    let mut set_holder =
        |holders: &mut Vec<Vec<u64>>, time: Time, value: usize, node: NodeId, has_value: bool| {
            let (word, bit) = (&mut holders[value][node.index() / 64], 1 << (node.0 % 64));
            if (*word & bit != 0) == has_value {
                return;
            }
            *word ^= bit;
            if let (Some(group), Some(old_from)) = (group_of[node.index()], old_from[value]) {
                groups[group].actual.push((time.max(old_from), if has_value { 1 } else { -1 }));
            }
        };
    for update in &view.run.news {
        while let Some((time, node, _)) = wipes.next_if(|(time, ..)| *time <= update.at) {
            (0..values.len()).for_each(|value| set_holder(&mut holders, *time, value, *node, false));
        }
        if update.how.is_new() || update.how == UpdateKind::Gone {
            set_holder(&mut holders, update.at, update.value as usize, update.node, update.how.is_new());
        }
    }
    for (time, node, _) in wipes {
        (0..values.len()).for_each(|value| set_holder(&mut holders, *time, value, *node, false));
    }
    // Turn the deltas into running totals.
    for group in &mut groups {
        for steps in [&mut group.actual, &mut group.expected] {
            steps.sort_by_key(|(time, _)| *time);
            let mut sum = 0;
            steps.iter_mut().for_each(|(_, step)| {
                sum += *step;
                *step = sum;
            });
        }
    }
    groups
}

/// Draws a curve for each group of nodes: the share of its expected replicas that it has over time.
pub(super) fn completeness(drawing: &mut Drawing, view: &RunView<'_>, top: u32) {
    let groups = count_copies(view);
    let from = view.stretch.from.as_nanos();
    let length = view.stretch.length().as_nanos();
    let time_at = |point: u64| {
        Time::from_nanos(from + (u128::from(length) * u128::from(point) / u128::from(CURVE_POINTS)) as u64)
    };
    let share = |group: &GroupCurve, time: Time| match at_instant(&group.expected, time) {
        0 => None,
        expected => Some(at_instant(&group.actual, time) as f64 / expected as f64),
    };
    let curves: Vec<Vec<(u32, f64)>> = groups
        .iter()
        .map(|group| {
            (0..=CURVE_POINTS)
                .filter_map(|point| Some((view.stretch.x(time_at(point)), share(group, time_at(point))?)))
                .collect()
        })
        .collect();
    let min_share = curves.iter().flatten().map(|(_, share)| *share).fold(1.0, f64::min);
    // The axis begins at a round share, so that small gaps are visible, too.
    let bottom =
        [0.99, 0.95, 0.9, 0.75, 0.0].into_iter().find(|bottom| *bottom <= min_share - 1e-9).unwrap_or(0.0);
    let y = |share: f64| 14 + (f64::from(HEIGHT - 18) * (1.0 - share) / (1.0 - bottom)) as u32;
    let marks = [1.0, f64::midpoint(1.0, bottom), bottom];
    let mut grid = String::new();
    marks.iter().for_each(|mark| _ = write!(grid, "M0 {}H{WIDTH}", y(*mark)));
    let mut paths = vec![("grid", grid)];
    for (i, curve) in curves.iter().enumerate() {
        let path = polyline(curve.iter().map(|(x, share)| (*x, y(*share))));
        paths.push((CLASSES[i.min(CLASSES.len() - 1)], path));
    }
    drawing.paths(
        top,
        HEIGHT,
        &paths.iter().map(|(class, path)| (*class, path.as_str())).collect::<Vec<_>>(),
    );
    for mark in marks {
        drawing.text(0, top + y(mark) - 2, Anchor::Start, "quiet", &format!("{} %", 100.0 * mark));
    }
    if groups.len() > 1 {
        for (i, group) in groups.iter().enumerate().take(CLASSES.len() - 1) {
            // At the right edge the curves are usually complete, so there is room below them.
            let baseline = top + 30 + 14 * i as u32;
            drawing.text(WIDTH - 40, baseline, Anchor::End, &format!("strong {}", CLASSES[i]), &group.name);
        }
    }
    mark_caught_up(drawing, view, top);
}

/// Marks the first moment after the last fault at which no node lacks an old value.
fn mark_caught_up(drawing: &mut Drawing, view: &RunView<'_>, top: u32) {
    let missing = &view.spread.missing;
    // Use the end of the last partition, if any, since partitions withhold more values than other faults.
    let cuts = view.run.faults.values().filter(|fault| groups(fault, view.members).is_some());
    let cut = cuts.map(|fault| fault.until.unwrap_or(view.run.ended)).max();
    let Some(healed_at) =
        cut.or_else(|| view.run.faults.values().map(|fault| fault.until.unwrap_or(view.run.ended)).max())
    else {
        return;
    };
    if let Some((time, _)) = missing.iter().find(|(time, count)| *time >= healed_at && *count == 0)
        && view.stretch.shows(*time)
    {
        let x = view.stretch.x(*time);
        drawing.paths(top, HEIGHT, &[("axis", &format!("M{x} 0v{HEIGHT}"))]);
        let label = format!("all had caught up at {:.1} s", time.as_nanos() as f64 / 1e9);
        drawing.text(x + 60, top + HEIGHT - 8, Anchor::Start, "name strong", &label);
    }
    match missing.last() {
        Some((_, count)) if *count > 0 => {
            let label = format!("{count} copies are missing in the end");
            drawing.text(WIDTH - 60, top + HEIGHT - 8, Anchor::End, "name bad", &label);
        }
        _ => {}
    }
}
