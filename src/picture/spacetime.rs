//! Space-time diagram: a horizontal line (lane) for each node, and the messages between them.
//!
//! Messages are drawn only if they are few enough to tell them apart. Nodes are sorted by the groups of the longest partition, so the partition
//! appears as a gap without messages.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::RunView;
use super::beliefs::downtimes;
use super::node_order::{groups, sorted_by_partition};
use super::overview::{draw_faults, draw_time_axis};
use super::periods::pauses;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::picture::svg::{Anchor, Drawing, WIDTH};
use crate::sim::Cause;
use crate::watch::recording::{Message, UpdateKind};

/// Maximum number of messages that are drawn.
pub(super) const MAX_DRAWN_MESSAGES: usize = 600;
/// Number of rows in a cluster with more than [`MAX_VISIBLE_LANES`] nodes. Adjacent nodes then share a row.
pub(super) const SHARED_ROWS: u32 = 30;
/// Maximum number of nodes with a visible lane.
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
        order.iter().enumerate().for_each(|(lane, node)| lane_of[node.index()] = lane as u32);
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
    let (mut drawing, lanes) = (Drawing::default(), Lanes::new(view));
    let height = lanes.height();
    draw_faults(&mut drawing, view, HEADER_HEIGHT + height);
    draw_time_axis(&mut drawing, &view.stretch, HEADER_HEIGHT, height);
    draw_node_states(&mut drawing, view, &lanes);
    let in_view = |message: &&Message| view.stretch.touches(message.passage.sent, message.at);
    let messages: Vec<&Message> =
        view.run.messages.iter().filter(in_view).take(MAX_DRAWN_MESSAGES + 1).collect();
    if messages.len() <= MAX_DRAWN_MESSAGES {
        draw_messages(&mut drawing, view, &lanes, &messages);
    }
    drawing.paths(HEADER_HEIGHT, height, &[("divide", &partition_lines(view, &lanes))]);
    draw_names(&mut drawing, &lanes);
    drawing
}

/// Horizontal bars on lanes. If there are many lanes, several of them share a row.
struct Bars<'a> {
    view: &'a RunView<'a>,
    lanes: &'a Lanes,
    rows: u32,
    /// Start and end of the bars in each row.
    bars: Vec<Vec<(u32, u32)>>,
}

impl<'a> Bars<'a> {
    fn new(view: &'a RunView<'a>, lanes: &'a Lanes) -> Bars<'a> {
        let rows = if lanes.count() > MAX_VISIBLE_LANES { SHARED_ROWS } else { lanes.count() };
        Bars { view, lanes, rows, bars: vec![Vec::new(); rows as usize] }
    }

    fn add(&mut self, node: NodeId, from: Time, until: Time) {
        if self.view.stretch.touches(from, until) {
            let row = self.lanes.lane_of[node.index()] * self.rows / self.lanes.count();
            let end = self.view.stretch.x(until).max(self.view.stretch.x(from) + 10);
            self.bars[row as usize].push((self.view.stretch.x(from), end));
        }
    }

    fn path(mut self) -> String {
        let (mut path, height) = (String::new(), self.lanes.height());
        for (row, bars) in (0..self.rows).zip(&mut self.bars) {
            bars.sort_unstable();
            let (top, bottom) = (height * row / self.rows, height * (row + 1) / self.rows);
            let mut bars = bars.iter().copied().peekable();
            while let Some((from, mut until)) = bars.next() {
                // Merge bars that touch.
                while let Some((_, next)) = bars.next_if(|(from, _)| *from <= until + 20) {
                    until = until.max(next);
                }
                _ = write!(path, "M{from} {top}H{until}V{bottom}H{from}z");
            }
        }
        path
    }
}

/// Draws the times at which nodes lacked old values, were down or were paused.
fn draw_node_states(drawing: &mut Drawing, view: &RunView<'_>, lanes: &Lanes) {
    let [mut stale, mut down, mut paused] = [(); 3].map(|()| Bars::new(view, lanes));
    view.spread.stale.iter().for_each(|period| stale.add(period.node, period.from, period.until));
    pauses(view).iter().for_each(|pause| paused.add(pause.node, pause.from, pause.until));
    for (node, outages) in downtimes(view, []) {
        outages.into_iter().for_each(|(from, until)| down.add(node, from, until));
    }
    let mut lane_lines = String::new();
    if lanes.count() <= MAX_VISIBLE_LANES {
        (0..lanes.count()).for_each(|lane| _ = write!(lane_lines, "M0 {}H{WIDTH}", lanes.y(lane)));
    }
    let (stale, down, paused) = (stale.path(), down.path(), paused.path());
    let paths = [("stale", stale.as_str()), ("paused", &paused), ("down", &down), ("lane", &lane_lines)];
    drawing.paths(HEADER_HEIGHT, lanes.height(), &paths);
}

/// Returns the types of messages that brought a value to a node at least once.
fn value_carrying_kinds(view: &RunView<'_>) -> BTreeSet<u16> {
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
        let (from, to) = (lanes.node_y(envelope.src), lanes.node_y(envelope.dst));
        let line = if value_kinds.contains(kind) || value_kinds.is_empty() { &mut solid } else { &mut faint };
        match dropped {
            None => _ = write!(line, "M{} {from}L{} {to}", x(envelope.sent), x(*time)),
            Some(Cause::Loss) => _ = write!(lost, "M{} {from}h0", x(envelope.sent)),
            // A short stub shows a message dropped by a cut link.
            Some(Cause::Cut(_)) => {
                let stub = if to > from { 7 } else { -7 };
                _ = write!(cut, "M{} {from}v{stub}", x(envelope.sent));
            }
            // The run ended before the message arrived.
            Some(Cause::UnderWay) => _ = write!(faint, "M{} {from}L{} {to}", x(envelope.sent), x(*time)),
            Some(Cause::Down | Cause::CrashedWhilePaused | Cause::Absent | Cause::Unread) => {
                _ = write!(faint, "M{} {from}L{} {to}", x(envelope.sent), x(*time));
                _ = write!(undelivered, "M{} {}v4", x(*time), to.saturating_sub(2));
            }
        }
    }
    let (mut arrived, mut repaired) = (String::new(), String::new());
    for update in arrivals.filter(|update| view.stretch.shows(update.at)) {
        let mark = if update.how == UpdateKind::Repair { &mut repaired } else { &mut arrived };
        _ = write!(mark, "M{} {}h0", x(update.at), lanes.node_y(update.node));
    }
    let mut events = String::new();
    for (time, node, _) in
        view.run.events.iter().filter(|(time, ..)| view.stretch.shows(*time)).take(MAX_DRAWN_MESSAGES)
    {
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
        let until = fault.until.unwrap_or(view.run.ended);
        let Some(groups) = groups(fault, view.members).filter(|_| view.stretch.touches(fault.from, until))
        else {
            continue;
        };
        let (x, end) = (view.stretch.x(fault.from), view.stretch.x(until));
        let is_split = |pair: &[NodeId]| groups[pair[0].index()] != groups[pair[1].index()];
        let borders: Vec<usize> =
            (1..lanes.order.len()).filter(|i| is_split(&lanes.order[i - 1..=*i])).collect();
        // If the nodes are not sorted by this partition, there would be too many lines to be useful.
        if borders.len() <= 4 {
            for lane in borders {
                _ = write!(path, "M{x} {}H{end}", lane as u32 * lanes.pitch / 100);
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
    let step = 1_200_u32.div_ceil(lanes.pitch).max(1);
    for lane in (0..lanes.count()).step_by(step as usize) {
        let name = lanes.order[lane as usize].to_string();
        drawing.text(20, HEADER_HEIGHT + lanes.y(lane) + 4, Anchor::Start, "quiet", &name);
    }
}
