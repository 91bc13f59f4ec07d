//! Space-time diagram: a horizontal line (lane) for each node, and the messages between them.
//!
//! Messages are drawn only if they are few enough to tell them apart. Nodes are sorted by the groups of the
//! longest partition, so the partition appears as a gap without messages.

use std::fmt::Write as _;

use rumormill_engine::sim::Cause;
use rumormill_node::base::hash::IndexSet;
use rumormill_node::id::NodeId;
use rumormill_programs::recording::{Message, UpdateKind};

use super::RunView;
use super::node_order::{partition_groups, sorted_by_partition};
use super::overview::{draw_faults, draw_time_axis};
use super::periods::{Period, downtimes, pauses, stale_periods};
use crate::picture::svg::{Anchor, Drawing, WIDTH};

/// Maximum number of messages that are drawn.
pub(super) const MAX_DRAWN_MESSAGES: usize = 600;
/// Number of rows in a cluster with more than [`MAX_VISIBLE_LANES`] nodes. Adjacent nodes then share a row.
pub(super) const SHARED_ROWS: u32 = 30;
/// Maximum cluster size at which each node gets a horizontal line of its own.
pub(super) const MAX_VISIBLE_LANES: u32 = 60;
/// Height of the space for the names of faults, in pixels.
const HEADER_HEIGHT: u32 = 16;

/// Vertical positions of the nodes.
struct Lanes {
    order: Vec<NodeId>,
    /// Lane of each node, indexed by node number.
    lane_of: Vec<u32>,
    /// Distance between two lanes, in hundredths of a pixel.
    pitch: u32,
}

impl Lanes {
    fn new(view: &RunView<'_>) -> Lanes {
        let order = sorted_by_partition(view.run, view.members);
        let mut lane_of = vec![0; view.members.id_count() as usize];
        for (lane, node) in order.iter().enumerate() {
            lane_of[node.index()] = lane as u32;
        }
        let pitch = (40_000 / order.len().max(1) as u32).clamp(1, 3_600);
        Lanes { order, lane_of, pitch }
    }

    fn count(&self) -> u32 {
        self.order.len() as u32
    }

    /// Returns the vertical position of the middle of a lane.
    fn y(&self, lane: u32) -> u32 {
        (lane * self.pitch + self.pitch / 2) / 100
    }

    fn node_y(&self, node: NodeId) -> u32 {
        self.y(self.lane_of[node.index()])
    }

    fn height(&self) -> u32 {
        (self.count() * self.pitch).div_ceil(100).max(8)
    }
}

/// Draws the messages between nodes, and the times at which nodes were down, paused or lacked values.
pub fn spacetime(view: &RunView<'_>) -> Drawing {
    let mut drawing = Drawing::default();
    let lanes = Lanes::new(view);
    let height = lanes.height();
    draw_faults(&mut drawing, view, HEADER_HEIGHT + height);
    draw_time_axis(&mut drawing, &view.stretch, HEADER_HEIGHT, height);
    draw_node_states(&mut drawing, view, &lanes);

    let is_visible = |message: &&Message| view.stretch.overlaps(message.passage.sent, message.at);
    let messages: Vec<&Message> =
        view.run.messages.iter().filter(is_visible).take(MAX_DRAWN_MESSAGES + 1).collect();
    if messages.len() <= MAX_DRAWN_MESSAGES {
        draw_messages(&mut drawing, view, &lanes, &messages);
    }

    drawing.paths(HEADER_HEIGHT, height, &[("divide", &partition_lines(view, &lanes))]);
    draw_names(&mut drawing, &lanes);
    drawing
}

/// Returns a path with a horizontal bar for each visible period.
/// If there are many lanes, several of them share a row.
fn period_bars(view: &RunView<'_>, lanes: &Lanes, periods: &[Period]) -> String {
    let row_count = if lanes.count() > MAX_VISIBLE_LANES { SHARED_ROWS } else { lanes.count() };
    let mut bars_by_row = vec![Vec::new(); row_count as usize];
    for period in periods.iter().filter(|period| view.stretch.overlaps(period.from, period.until)) {
        let row = lanes.lane_of[period.node.index()] * row_count / lanes.count();
        let left = view.stretch.x(period.from);
        bars_by_row[row as usize].push((left, view.stretch.x(period.until).max(left + 10)));
    }

    let mut path = String::new();
    let height = lanes.height();
    for (row, mut bars) in (0..).zip(bars_by_row) {
        bars.sort();
        let top = height * row / row_count;
        let bottom = height * (row + 1) / row_count;

        let mut bars = bars.into_iter().peekable();
        while let Some((left, mut right)) = bars.next() {
            // Merge bars that touch.
            while let Some((_, next_right)) = bars.next_if(|(next_left, _)| *next_left <= right + 20) {
                right = right.max(next_right);
            }
            _ = write!(path, "M{left} {top}H{right}V{bottom}H{left}z");
        }
    }
    path
}

/// Draws the lanes, with bars for the periods in which a node was down, was paused, or lacked values that it
/// should have had.
fn draw_node_states(drawing: &mut Drawing, view: &RunView<'_>, lanes: &Lanes) {
    let stale = period_bars(view, lanes, &stale_periods(view));
    let paused = period_bars(view, lanes, &pauses(view));
    let down = period_bars(view, lanes, &downtimes(view, &[]));

    let mut lane_lines = String::new();
    if lanes.count() <= MAX_VISIBLE_LANES {
        for lane in 0..lanes.count() {
            _ = write!(lane_lines, "M0 {}H{WIDTH}", lanes.y(lane));
        }
    }

    let paths = [("stale", stale.as_str()), ("paused", &paused), ("down", &down), ("lane", &lane_lines)];
    drawing.paths(HEADER_HEIGHT, lanes.height(), &paths);
}

/// Returns the types of messages that brought a value to a node at least once.
fn value_carrying_kinds(view: &RunView<'_>) -> IndexSet<u16> {
    let updates = view.run.news.iter().filter(|update| update.how != UpdateKind::Known);
    updates.filter_map(|update| Some(view.run.messages[update.message? as usize].kind)).collect()
}

/// Draws each message as a line from its sending to its arrival.
fn draw_messages(drawing: &mut Drawing, view: &RunView<'_>, lanes: &Lanes, messages: &[&Message]) {
    let arrivals = view.run.news.iter().filter(|update| update.how.is_new());
    let value_kinds = value_carrying_kinds(view);
    let [mut solid, mut faint, mut lost, mut cut, mut undelivered] = [const { String::new() }; 5];
    let x = |time| view.stretch.x(time);

    for Message { passage: envelope, at: time, kind, dropped } in messages {
        let src_y = lanes.node_y(envelope.src);
        let dst_y = lanes.node_y(envelope.dst);
        let sent_x = x(envelope.sent);
        let arrival_x = x(*time);
        let line = format!("M{sent_x} {src_y}L{arrival_x} {dst_y}");
        let path = if value_kinds.contains(kind) || value_kinds.is_empty() { &mut solid } else { &mut faint };

        match dropped {
            None => *path += &line,
            Some(Cause::Loss | Cause::QueueFull | Cause::TooLong) => _ = write!(lost, "M{sent_x} {src_y}h0"),
            // A short stub shows a message dropped by a cut link.
            Some(Cause::Cut(_)) => {
                _ = write!(cut, "M{sent_x} {src_y}v{}", if dst_y > src_y { 7 } else { -7 })
            }
            // The run ended before the message arrived.
            Some(Cause::UnderWay) => faint += &line,
            // The receiver did not take the message.
            Some(_) => {
                faint += &line;
                _ = write!(undelivered, "M{arrival_x} {}v4", dst_y.saturating_sub(2));
            }
        }
    }

    let mut arrived = String::new();
    let mut repaired = String::new();
    for update in arrivals.filter(|update| view.stretch.contains(update.at)) {
        let mark = if update.how == UpdateKind::Repair { &mut repaired } else { &mut arrived };
        _ = write!(mark, "M{} {}h0", x(update.at), lanes.node_y(update.node));
    }

    let mut events = String::new();
    let visible_events = view.run.events.iter().filter(|(time, ..)| view.stretch.contains(*time));
    for (time, node, _) in visible_events.take(MAX_DRAWN_MESSAGES) {
        _ = write!(events, "M{} {}l4 4l-4 4l-4-4z", x(*time), lanes.node_y(*node).saturating_sub(4));
    }

    let paths = [
        ("faint", faint.as_str()),
        ("message", &solid),
        ("cut", &cut),
        ("lost", &lost),
        ("gone", &undelivered),
        ("arrived", &arrived),
        ("repaired", &repaired),
        ("event", &events),
    ];

    drawing.paths(HEADER_HEIGHT, lanes.height(), &paths);
}

/// Returns lines between the groups of each partition, for as long as the partition lasts.
fn partition_lines(view: &RunView<'_>, lanes: &Lanes) -> String {
    let mut path = String::new();
    for fault in view.run.faults.values() {
        let until = view.fault_end(fault);
        let groups = partition_groups(fault, view.members);
        let Some(groups) = groups.filter(|_| view.stretch.overlaps(fault.from, until)) else { continue };
        let left = view.stretch.x(fault.from);
        let right = view.stretch.x(until);
        let is_split = |pair: &[NodeId]| groups[pair[0].index()] != groups[pair[1].index()];
        let borders: Vec<usize> =
            (1..lanes.order.len()).filter(|lane| is_split(&lanes.order[lane - 1..=*lane])).collect();

        // The lanes are sorted by the longest partition.
        // The groups of another one may interleave, which would need too many lines.
        if borders.len() <= 4 {
            for lane in borders {
                _ = write!(path, "M{left} {}H{right}", lane as u32 * lanes.pitch / 100);
            }
        }
    }
    path
}

/// Draws as many node names as fit.
fn draw_names(drawing: &mut Drawing, lanes: &Lanes) {
    if lanes.count() > MAX_VISIBLE_LANES {
        // The lanes share rows. Each row has the name of its first node.
        for row in 0..SHARED_ROWS {
            let name = lanes.order[(row * lanes.count()).div_ceil(SHARED_ROWS) as usize].to_string();
            let middle = lanes.height() * (2 * row + 1) / (2 * SHARED_ROWS);
            drawing.text(20, HEADER_HEIGHT + middle + 4, Anchor::Start, "quiet", &name);
        }
        return;
    }

    // Names must be 12 pixels apart; `pitch` is in hundredths of a pixel.
    let step = 1_200_u32.div_ceil(lanes.pitch).max(1);
    for lane in (0..lanes.count()).step_by(step as usize) {
        let name = lanes.order[lane as usize].to_string();
        drawing.text(20, HEADER_HEIGHT + lanes.y(lane) + 4, Anchor::Start, "quiet", &name);
    }
}
