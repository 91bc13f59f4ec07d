//! Trace events for Perfetto and Chrome: a track for each node, client and fault, and messages as arrows
//! between the tracks of nodes.
//!
//! The format is Chrome's "Trace Event Format" in its JSON object form, which Perfetto reads, too.
//! Timestamps are in microseconds.

use std::fmt::Write as _;
use std::ops::Range;

use rumormill_engine::sim::{Cause, Envelope, TraceEvent};
use rumormill_engine::watch::descriptions::{
    describe_drop, describe_stall, describe_wait, fault, split_losses, summarize_losses,
};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::text::truncate_chars;
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::time::Time;
use rumormill_node::wire::Payload;
use rumormill_programs::recording::body_type;
use serde_json::{Value as Json, json};

pub(super) const HEADER: &str = "{\"displayTimeUnit\": \"ms\", \"traceEvents\": [\n";

/// Maximum length of a log line in the name of its slice. The slice's details have the whole line.
const MAX_LOG_NAME_CHARS: usize = 60;

/// The duration of the slice of an instant, in microseconds.
const MIN_SLICE_MICROS: f64 = 0.001;

// The format groups tracks by process, so each group of tracks has a process id.
const NODES: u32 = 1;
const CLIENTS: u32 = 2;
const FAULTS: u32 = 3;

/// The process id and the name of each group, and the prefix of the names of its tracks.
const GROUPS: [(u32, &str, &str); 3] =
    [(NODES, "nodes", "n"), (CLIENTS, "clients", "c"), (FAULTS, "faults", "fault ")];

/// A row of the timeline, as (group, index in the group).
/// The format calls these the process id and the thread id.
type Track = (u32, u64);

/// Converts events to slices, the bars on a track.
/// A slice is written when it ends, so the encoder remembers the open ones.
#[derive(Debug, Default)]
pub(super) struct PerfettoEncoder {
    /// JSON lines that are not yet passed to the output.
    lines: String,
    tracks: IndexSet<Track>,
    /// Operations without a response, by index.
    pending: IndexMap<usize, PendingOperation>,
    /// The start time and the description of each active fault, by index.
    faults: IndexMap<usize, (Time, String)>,
    /// Start times of the open "down" and "paused" slices, by node.
    down_since: IndexMap<NodeId, Time>,
    paused_since: IndexMap<NodeId, Time>,
    /// Number of message arrows so far. It is also the id of the latest arrow.
    arrow_count: u64,
    last_time: Time,
}

#[derive(Debug)]
struct PendingOperation {
    invoked_at: Time,
    client: u32,
    name: String,
    request: String,
}

fn to_micros(time: Time) -> f64 {
    time.as_nanos() as f64 / 1e3
}

fn sorted<'a, K: Copy + Ord + 'a>(keys: impl Iterator<Item = &'a K>) -> Vec<K> {
    let mut keys: Vec<K> = keys.copied().collect();
    keys.sort();
    keys
}

fn node_track(node: NodeId) -> Track {
    (NODES, node.0.into())
}

impl PerfettoEncoder {
    /// Encodes an event as JSON lines.
    /// Returns "" for an event that only opens a slice, because slices are written when they end.
    pub(super) fn encode(&mut self, now: Time, event: &TraceEvent<'_>) -> String {
        self.last_time = self.last_time.max(now);
        match *event {
            TraceEvent::Deviates(index, deviation) => {
                let node = deviation.nodes().next().unwrap_or(NodeId(0));
                self.add_marker(now, node, &format!("deviation {index}, {deviation}"));
            }
            TraceEvent::FaultBegins(index, spec) => _ = self.faults.insert(index, (now, fault(index, spec))),
            TraceEvent::FaultEnds(index, _) => self.end_fault(now, index),
            TraceEvent::Crash(node) | TraceEvent::Wipe(node) => {
                self.down_since.entry(node).or_insert(now);
                // A crash ends a pause, because slices of one track must not overlap.
                self.end_pause(now, node);
            }
            TraceEvent::Start(node, _) => {
                // Slices of one track must nest.
                // So a pause that began during the downtime and outlasts it becomes two slices.
                if self.paused_since.contains_key(&node) {
                    self.end_pause(now, node);
                    self.paused_since.insert(node, now);
                }
                self.end_downtime(now, node);
            }
            TraceEvent::Pause(node) => _ = self.paused_since.entry(node).or_insert(now),
            TraceEvent::Resume(node) | TraceEvent::PauseEnds(node) => self.end_pause(now, node),
            TraceEvent::Invoke(index, ClientId(client), node, request, _) => {
                let request = request.body();
                let name = format!("{} {node}", body_type(&request));
                self.pending.insert(index, PendingOperation { invoked_at: now, client, name, request });
            }
            TraceEvent::Response(index, .., Ok(answer)) => {
                self.end_operation(now, index, "ok", &answer.body())
            }
            TraceEvent::Response(index, .., Err(error)) => {
                self.end_operation(now, index, "refused", error.words())
            }
            TraceEvent::TimedOut(index, ..) => self.end_operation(now, index, "no answer in time", ""),
            TraceEvent::Deliver(envelope, message) => self.add_message(now, envelope, &message.body()),
            TraceEvent::Drop(Envelope { src, dst, sent }, cause, message) => {
                let cause = describe_drop(cause);
                self.add_body(sent, src, message, &|tag| format!("{tag} to {dst}: {cause}"));
            }
            TraceEvent::Asks(node, service, request) => {
                self.add_body(now, node, request, &|tag| format!("{tag} {service}"));
            }
            TraceEvent::Told(node, service, answer) => {
                self.add_body(now, node, answer, &|tag| format!("{service}: {tag}"));
            }
            TraceEvent::AnswerDropped(node, service, answer) => {
                let cause = describe_drop(Cause::Down);
                self.add_body(now, node, answer, &|tag| format!("{service}: {tag}, {cause}"));
            }
            TraceEvent::RequestDropped(_, client, node) => {
                self.add_marker(now, node, &format!("request of {client}: {}", describe_drop(Cause::Down)));
            }
            TraceEvent::RequestUnread(_, client, node) => {
                self.add_marker(now, node, &format!("request of {client}: {}", describe_drop(Cause::Unread)));
            }
            TraceEvent::Late(_, ClientId(client), node) => {
                let name = format!("late answer of {node}");
                self.add_slice((CLIENTS, client.into()), &name, now..now, json!({}));
            }
            TraceEvent::Sync { node, blocks } => {
                self.add_slice(node_track(node), "sync", now..now, json!({ "blocks": blocks }));
            }
            TraceEvent::Synced { node, .. } => self.add_marker(now, node, "synced"),
            TraceEvent::WritesLost(node) => self.add_marker(now, node, "loses unsynced writes"),
            TraceEvent::FilesLost(node, text) => {
                self.add_marker(now, node, &format!("loses {}", summarize_losses(split_losses(text))))
            }
            TraceEvent::ChangeLost(node, text) => self.add_marker(now, node, &format!("loses {text}")),
            TraceEvent::Split(node, text) => self.add_marker(now, node, text),
            TraceEvent::Stall { node, thread, call, lasts } => {
                self.add_marker(now, node, &describe_stall(thread, call, lasts));
            }
            TraceEvent::File(node, operation) => self.add_marker(now, node, &operation.to_string()),
            TraceEvent::Wait { node, waiter, awaited, since } => {
                self.add_marker(now, node, &describe_wait(waiter, awaited, since));
            }
            TraceEvent::Timer(node, timer) => self.add_marker(now, node, &format!("timer {timer:?}")),
            TraceEvent::Log(node, text) => {
                let name = format!("log: {}", truncate_chars(text, MAX_LOG_NAME_CHARS));
                self.add_slice(node_track(node), &name, now..now, json!({ "text": text }));
            }
            _ => {}
        }
        std::mem::take(&mut self.lines)
    }

    /// Returns all slices that have not ended, the names of all tracks, and the end of the file.
    pub(super) fn finish(&mut self) -> String {
        let end = self.last_time;
        for index in sorted(self.pending.keys()) {
            self.end_operation(end, index, "no answer by the end of the run", "");
        }

        for index in sorted(self.faults.keys()) {
            self.end_fault(end, index);
        }

        for node in sorted(self.down_since.keys()) {
            self.end_downtime(end, node);
        }

        for node in sorted(self.paused_since.keys()) {
            self.end_pause(end, node);
        }

        for (group, name, _) in GROUPS {
            self.add_metadata((group, 0), "process", name, group.into());
        }

        for (group, track) in sorted(self.tracks.iter()) {
            // `GROUPS` is in the order of the ids, which begin at 1.
            let (.., prefix) = GROUPS[group as usize - 1];
            self.add_metadata((group, track), "thread", &format!("{prefix}{track}"), track);
        }

        format!("{}\n]}}\n", self.lines.trim_end_matches([',', '\n']))
    }

    fn add_line(&mut self, event: &Json) {
        _ = writeln!(self.lines, "{event},");
    }

    /// Adds the metadata events (phase "M") that name and sort a group or a track.
    /// `scope` is "process" for a group, and "thread" for a track.
    fn add_metadata(&mut self, (pid, tid): Track, scope: &str, name: &str, sort_index: u64) {
        for (key, value) in [("name", json!(name)), ("sort_index", json!(sort_index))] {
            let name = format!("{scope}_{key}");
            let args = json!({ key: value });
            self.add_line(&json!({ "ph": "M", "pid": pid, "tid": tid, "name": name, "args": args }));
        }
    }

    /// Adds a slice, which is an event with a duration (phase "X").
    fn add_slice(&mut self, (pid, tid): Track, name: &str, period: Range<Time>, args: Json) {
        self.tracks.insert((pid, tid));
        let start = to_micros(period.start);
        let duration = (to_micros(period.end) - start).max(MIN_SLICE_MICROS);
        self.add_line(&json!({
            "ph": "X", "pid": pid, "tid": tid, "name": name, "ts": start, "dur": duration, "args": args
        }));
    }

    /// Adds a slice of minimal duration on the track of a node.
    fn add_marker(&mut self, time: Time, node: NodeId, name: &str) {
        self.add_slice(node_track(node), name, time..time, json!({}));
    }

    /// Adds a slice of minimal duration that shows a payload.
    /// `name` maps the payload's `type` to the name of the slice.
    fn add_body(&mut self, time: Time, node: NodeId, payload: &dyn Payload, name: &dyn Fn(&str) -> String) {
        let body = payload.body();
        self.add_slice(node_track(node), &name(&body_type(&body)), time..time, json!({ "body": body }));
    }

    /// Adds a message as a slice at the sender, a slice at the receiver, and a flow arrow between them.
    fn add_message(&mut self, now: Time, Envelope { src, dst, sent }: Envelope, body: &str) {
        let name = body_type(body);
        let send_args = json!({ "to": dst.to_string() });
        self.add_slice(node_track(src), &format!("sends {name}"), sent..sent, send_args);
        self.add_slice(node_track(dst), &name, now..now, json!({ "from": src.to_string(), "body": body }));
        self.arrow_count += 1;

        // The phases "s" and "f" are the start and the finish of an arrow.
        for (phase, NodeId(tid), time) in [("s", src, sent), ("f", dst, now)] {
            self.add_line(&json!({
                "ph": phase, "bp": "e", "pid": NODES, "tid": tid, "name": "message", "cat": "message",
                "id": self.arrow_count, "ts": to_micros(time)
            }));
        }
    }

    /// Adds the slice of a client operation, unless the operation has already ended.
    fn end_operation(&mut self, now: Time, index: usize, outcome: &str, answer: &str) {
        let Some(operation) = self.pending.swap_remove(&index) else { return };
        let args = json!({ "request": operation.request, "how it ended": outcome, "answer": answer });
        self.add_slice((CLIENTS, operation.client.into()), &operation.name, operation.invoked_at..now, args);
    }

    fn end_fault(&mut self, now: Time, index: usize) {
        if let Some((start, name)) = self.faults.swap_remove(&index) {
            self.add_slice((FAULTS, index as u64), &name, start..now, json!({}));
        }
    }

    fn end_downtime(&mut self, now: Time, node: NodeId) {
        if let Some(start) = self.down_since.swap_remove(&node) {
            self.add_slice(node_track(node), "down", start..now, json!({}));
        }
    }

    fn end_pause(&mut self, now: Time, node: NodeId) {
        if let Some(start) = self.paused_since.swap_remove(&node) {
            self.add_slice(node_track(node), "paused", start..now, json!({}));
        }
    }
}
