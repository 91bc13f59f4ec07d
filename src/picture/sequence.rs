//! A sequence diagram of a small failure: only the events that decide it, evenly spaced, each with its time.
//!
//! It needs only a recording, so it also works for traces. It follows the first lost value, or else shows all events of a short run.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::RunView;
use crate::base::id::NodeId;
use crate::base::sort;
use crate::base::text::truncate_chars;
use crate::base::time::{Span, Time};
use crate::picture::svg::{Anchor, Drawing, WIDTH};
use crate::sim::Cause;
use crate::sim::deviations::Deviation;
use crate::watch::descriptions;
use crate::watch::recording::{Lifecycle, Operation, Outcome, UpdateKind};
use crate::workload::ReadOrWrite;

/// Maximum number of nodes and of events.
const MAX_SEQUENCE_NODES: usize = 8;
const MAX_SEQUENCE_EVENTS: usize = 32;
/// Height of a message, and of any other event, in pixels.
const MESSAGE_HEIGHT: u32 = 30;
const NOTE_HEIGHT: u32 = 18;
/// Minimum idle time that gets a "... s later" row.
const MIN_GAP: Span = Span::from_millis(500);
/// Maximum length of a line of text, in characters. It fits the width of a phone.
const MAX_EVENT_CHARS: usize = 54;

/// An event of the diagram.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Event {
    time: Time,
    text: String,
    kind: RowKind,
    /// Number of identical events that were folded into this one.
    repeats: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RowKind {
    /// A fault or a deviation.
    Note,
    /// Idle time between two events.
    Gap,
    /// A state change of a node, or a client's request to it.
    Node(NodeId),
    Message {
        src: NodeId,
        dst: NodeId,
        arrives: bool,
    },
}

/// Draws the run, or returns `None` if it is too large for a sequence diagram. `value` is the index of the value to follow.
pub(super) fn sequence(view: &RunView<'_>, value: Option<u32>) -> Option<Drawing> {
    let mut events = events(view, value)?;
    // At one instant, what clients and faults do comes before the messages that it causes.
    sort::by_key(&mut events, |event| (event.time, matches!(event.kind, RowKind::Message { .. })));
    let mut folded: Vec<Event> = Vec::new();
    for event in events {
        let is_same = |other: &&mut Event| other.text == event.text && other.kind == event.kind;
        match folded.iter_mut().rev().take(4).find(is_same) {
            Some(earlier) => earlier.repeats += 1,
            None => folded.push(event),
        }
    }
    for index in (1..folded.len()).rev() {
        let gap = folded[index].time.since(folded[index - 1].time);
        if gap >= MIN_GAP {
            let text = format!("... {:.1} s later", gap.as_nanos() as f64 / 1e9);
            folded.insert(index, Event { time: folded[index].time, text, kind: RowKind::Gap, repeats: 0 });
        }
    }
    let nodes: BTreeSet<NodeId> = folded
        .iter()
        .flat_map(|event| match event.kind {
            RowKind::Note | RowKind::Gap => [None, None],
            RowKind::Node(node) => [Some(node), None],
            RowKind::Message { src, dst, .. } => [Some(src), Some(dst)],
        })
        .flatten()
        .collect();
    let fits = folded.len() <= MAX_SEQUENCE_EVENTS && (2..=MAX_SEQUENCE_NODES).contains(&nodes.len());
    fits.then(|| draw(&folded, &nodes.into_iter().collect::<Vec<_>>()))
}

/// Returns the events that concern a value, or all events if there is no value to follow. Returns `None` if there are far too many.
fn events(view: &RunView<'_>, value: Option<u32>) -> Option<Vec<Event>> {
    let run = view.run;
    let mut events = Vec::new();
    let mut add =
        |time: Time, kind: RowKind, text: String| events.push(Event { time, text, kind, repeats: 0 });
    let kinds: Vec<&str> = run.kinds.iter().collect();
    let functions: Vec<&str> = run.functions.iter().collect();
    let name = value.map(|value| truncate_chars(&run.values[value as usize], 16).into_owned());

    // The indices of the messages to draw, and whether each carries the value. Their replies, often acks, are drawn too.
    let mut drawn_messages: BTreeMap<usize, bool> = BTreeMap::new();
    match value {
        None if run.messages.len() > 4 * MAX_SEQUENCE_EVENTS => return None,
        None => drawn_messages.extend((0..run.messages.len()).map(|index| (index, false))),
        Some(value) => {
            let updates = run.news.iter().filter(|update| update.value == value);
            drawn_messages.extend(updates.filter_map(|update| Some((update.message? as usize, true))));
            let missed = run.missed.iter().filter(|(_, missed)| *missed == value);
            drawn_messages.extend(missed.map(|(message, _)| (*message as usize, true)));
            if drawn_messages.len() > 4 * MAX_SEQUENCE_EVENTS {
                return None;
            }
            let replies: Vec<usize> =
                drawn_messages.keys().filter_map(|index| find_reply(view, *index)).collect();
            replies.into_iter().for_each(|index| _ = drawn_messages.entry(index).or_insert(false));
        }
    }
    for (index, has_value) in drawn_messages {
        let message = &run.messages[index];
        let (src, dst) = (message.passage.src, message.passage.dst);
        let kind = kinds.get(usize::from(message.kind)).copied().unwrap_or("message");
        let mut text = format!("{src} to {dst}: {kind}");
        if let Some(name) = name.as_ref().filter(|_| has_value) {
            _ = write!(text, " {name}");
        }
        let arrives = message.dropped.is_none();
        match message.dropped {
            None => {}
            Some(_) if run.unsent.contains(&(index as u32)) => {
                text += &run
                    .send_failure(index as u32)
                    .map_or(String::new(), |failure| format!(", {}", failure.describe()));
            }
            Some(Cause::Loss) => text += ", lost",
            Some(Cause::Cut(_)) => text += ", the link is cut",
            Some(Cause::UnderWay) => text += ", still on its way at the end",
            Some(Cause::Down | Cause::CrashedWhilePaused | Cause::Absent | Cause::Unread) => {
                _ = write!(text, ", {dst} is down");
            }
        }
        let time = if arrives { message.at } else { message.passage.sent };
        add(time, RowKind::Message { src, dst, arrives }, text);
    }

    let mut last_reads: BTreeMap<NodeId, &Operation> = BTreeMap::new();
    for operation in &run.operations {
        let function = functions.get(usize::from(operation.function)).copied().unwrap_or("request");
        let (client, node) = (operation.client, operation.node);
        let is_read = operation.effects == ReadOrWrite::Reads;
        if is_read {
            last_reads.insert(node, operation);
        }
        if value.is_some() && (operation.value != value || is_read) {
            continue;
        }
        if value.is_none() && is_read && run.operations.len() > MAX_SEQUENCE_EVENTS {
            continue;
        }
        let outcome = match operation.outcome {
            Outcome::Ok => "ok",
            Outcome::Fail => "fails",
            Outcome::Info => "no answer",
            Outcome::Open => "still open at the end",
        };
        let subject = name
            .as_ref()
            .filter(|_| operation.value.is_some())
            .map_or_else(String::new, |name| format!(" {name}"));
        add(
            operation.asked,
            RowKind::Node(node),
            format!("client {client} asks {node}: {function}{subject}, {outcome}"),
        );
    }
    if let (Some(value), Some(name)) = (value, &name) {
        for (node, read) in
            last_reads.iter().filter(|(_, read)| read.lacks > 0 && read.outcome == Outcome::Ok)
        {
            if !node_has_value(view, *node, value, read.asked) {
                add(
                    read.asked,
                    RowKind::Node(*node),
                    format!("{node} is read for the last time, without {name}"),
                );
            }
        }
    }

    for (index, fault) in &run.faults {
        let text =
            truncate_chars(&descriptions::fault(*index, &fault.fault), MAX_EVENT_CHARS - 8).into_owned();
        add(fault.from, RowKind::Note, format!("begins: {text}"));
        if let Some(until) = fault.until {
            add(until, RowKind::Note, format!("ends: {text}"));
        }
    }
    run.deviations
        .iter()
        .filter(|(_, deviation)| deviation.is_of_message() && !matches!(deviation, Deviation::Lose(_)))
        .for_each(|(time, deviation)| {
            add(
                *time,
                RowKind::Note,
                truncate_chars(&deviation.to_string(), MAX_EVENT_CHARS - 2).into_owned(),
            );
        });
    for (time, node, event) in run.lives.iter().filter(|(time, ..)| *time > Time::ZERO) {
        let change = match event {
            Lifecycle::Starts => "starts again",
            Lifecycle::Crashes => "crashes",
            Lifecycle::IsWiped => "crashes, and its disk is lost",
            Lifecycle::Pauses => "is paused",
            Lifecycle::Resumes => "resumes",
            Lifecycle::WaitsForSync => "begins a sync",
            Lifecycle::HasSynced => "has synced",
            Lifecycle::LosesWrites => "loses unsynced writes",
            Lifecycle::MissesAnswer => continue,
        };
        add(*time, RowKind::Node(*node), format!("{node} {change}"));
    }
    Some(events)
}

/// Returns the next message in the opposite direction after the arrival of a message.
fn find_reply(view: &RunView<'_>, index: usize) -> Option<usize> {
    let message = view.run.messages.get(index).filter(|message| message.dropped.is_none())?;
    let (src, dst) = (message.passage.src, message.passage.dst);
    let later = view.run.messages.iter().enumerate().skip(index + 1).take(2_000);
    let mut replies = later.filter(|(_, other)| {
        other.passage.src == dst && other.passage.dst == src && other.passage.sent >= message.at
    });
    replies.next().map(|(index, _)| index)
}

/// Returns whether a node has a value at a time.
fn node_has_value(view: &RunView<'_>, node: NodeId, value: u32, time: Time) -> bool {
    let mut updates = view
        .run
        .news
        .iter()
        .filter(|update| update.node == node && update.value == value && update.at <= time);
    updates
        .rfind(|update| update.how.is_new() || update.how == UpdateKind::Gone)
        .is_some_and(|update| update.how.is_new())
}

fn height_of(kind: RowKind) -> u32 {
    if matches!(kind, RowKind::Message { .. }) { MESSAGE_HEIGHT } else { NOTE_HEIGHT }
}

fn draw(events: &[Event], nodes: &[NodeId]) -> Drawing {
    let mut drawing = Drawing::default();
    // The first and the last node leave room for their names.
    let lane_gap = (WIDTH - 1_200) / (nodes.len() as u32 - 1);
    let x = |node: NodeId| 600 + lane_gap * nodes.iter().position(|other| *other == node).unwrap_or(0) as u32;
    for node in nodes {
        drawing.text(x(*node), 12, Anchor::Middle, "strong", &node.to_string());
    }
    let top = 18;
    let height: u32 = events.iter().map(|event| height_of(event.kind)).sum::<u32>() + 8;
    let (mut lanes, mut arrows, mut lost) = (String::new(), String::new(), String::new());
    nodes.iter().for_each(|node| _ = write!(lanes, "M{} 0v{height}", x(*node)));
    let (mut y, mut markers, mut texts) = (0, Vec::new(), Vec::new());
    for Event { time, text, kind, repeats } in events {
        let suffix = match repeats {
            0 => String::new(),
            1 => " (twice)".to_owned(),
            repeats => format!(" ({} times)", repeats + 1),
        };
        let text = match kind {
            RowKind::Gap => text.clone(),
            _ => truncate_chars(
                &format!("{} {text}{suffix}", descriptions::seconds(*time)),
                MAX_EVENT_CHARS + 6,
            )
            .into_owned(),
        };
        match *kind {
            RowKind::Note => texts.push((0, y + 13, Anchor::Start, "bad", text)),
            RowKind::Gap => texts.push((600 + lane_gap / 2, y + 13, Anchor::Middle, "quiet", text)),
            RowKind::Node(node) => {
                markers.push((x(node), y + 9, "●"));
                // The text stands beside its node, towards the middle.
                let (text_x, anchor) = match x(node) < WIDTH / 2 {
                    true => (x(node) + 110, Anchor::Start),
                    false => (x(node) - 110, Anchor::End),
                };
                texts.push((text_x, y + 13, anchor, "", text));
            }
            RowKind::Message { src, dst, arrives } => {
                let (from, to, line) = (x(src), x(dst), y + 22);
                // A lost message ends on its way.
                let end = if arrives { to } else { (from + 4 * to) / 5 };
                _ = write!(if arrives { &mut arrows } else { &mut lost }, "M{from} {line}H{end}");
                let head = match (arrives, from < to) {
                    (false, _) => "✕",
                    (true, true) => "▶",
                    (true, false) => "◀",
                };
                markers.push((end, line, head));
                texts.push((
                    from.midpoint(to),
                    y + 14,
                    Anchor::Middle,
                    if arrives { "" } else { "bad" },
                    text,
                ));
            }
        }
        y += height_of(*kind);
    }
    drawing.paths(top, height, &[("lane", &lanes), ("first", &arrows), ("divide", &lost)]);
    for (x, y, sign) in markers {
        drawing.sign(x, top + y, if sign == "✕" { "bad" } else { "told" }, sign);
    }
    for (x, y, anchor, class, text) in texts {
        drawing.text(x, top + y, anchor, class, &text);
    }
    drawing
}
