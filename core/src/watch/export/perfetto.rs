//! Trace events for Perfetto and Chrome: a track for each node, client and fault, and messages as arrows between the tracks of nodes.
//!
//! The format is Chrome's "Trace Event Format" in its JSON object form, which Perfetto reads, too. Timestamps are in microseconds.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::sim::{Cause, Envelope, TraceEvent};
use crate::watch::descriptions::{describe_drop, describe_drop_of, fault};
use crate::watch::recording::tag;

pub(super) const HEADER: &str = "{\"displayTimeUnit\": \"ms\", \"traceEvents\": [\n";

/// Process ids of the trace: each one is a group of tracks.
const NODES: u32 = 1;
const CLIENTS: u32 = 2;
const FAULTS: u32 = 3;

/// The state of an export: slices that have not ended, and the tracks that are in use.
#[derive(Debug, Default)]
pub(super) struct PerfettoEncoder {
    /// The (process id, thread id) of each track in use.
    tracks: BTreeSet<(u32, u64)>,
    /// Operations without a response, by index.
    pending: BTreeMap<usize, PendingOp>,
    /// The start time and the description of each active fault, by index.
    faults: BTreeMap<usize, (Time, String)>,
    /// Start times of the open "down" and "paused" slices, by node.
    down_since: BTreeMap<NodeId, Time>,
    paused_since: BTreeMap<NodeId, Time>,
    /// Number of message arrows so far. It is also the id of the latest arrow.
    arrow_count: u64,
    last_time: Time,
}

#[derive(Debug)]
struct PendingOp {
    invoked_at: Time,
    client: u64,
    name: String,
    request: String,
}

fn micros(time: Time) -> f64 {
    time.as_nanos() as f64 / 1e3
}

fn json_line(event: &Json) -> String {
    format!("{event},\n")
}

impl PerfettoEncoder {
    /// Encodes a slice, which is an event with a duration (phase "X"), as a JSON line.
    fn slice(&mut self, group: u32, track: u64, name: &str, [from, until]: [Time; 2], args: Json) -> String {
        self.tracks.insert((group, track));
        let duration = micros(until) - micros(from);
        json_line(&json!({
            "ph": "X", "pid": group, "tid": track, "name": name, "ts": micros(from), "dur": duration.max(0.001), "args": args
        }))
    }

    /// Encodes a slice of minimal duration on the track of a node.
    fn instant(&mut self, now: Time, node: NodeId, name: &str, args: Json) -> String {
        self.slice(NODES, node.0.into(), name, [now, now], args)
    }

    /// Encodes a message as a slice at the sender, a slice at the receiver, and a flow arrow between them.
    fn encode_message(&mut self, now: Time, envelope: &Envelope, name: &str, body: &str) -> String {
        self.arrow_count += 1;
        let Envelope { src, dst, sent } = *envelope;
        let (from, to) = (u64::from(src.0), u64::from(dst.0));
        let flow_event = |phase: &str, track: u64, time: Time| {
            json_line(&json!({
                "ph": phase, "bp": "e", "pid": NODES, "tid": track, "name": "message", "cat": "message", "id": self.arrow_count,
                "ts": micros(time)
            }))
        };
        // The phases "s" and "f" are the start and the finish of an arrow.
        let arrow = flow_event("s", from, sent) + &flow_event("f", to, now);
        let send =
            self.slice(NODES, from, &format!("sends {name}"), [sent, sent], json!({ "to": dst.to_string() }));
        let receive =
            self.slice(NODES, to, name, [now, now], json!({ "from": src.to_string(), "body": body }));
        send + &receive + &arrow
    }

    /// Encodes the slice of a client operation that ends now. Returns "" if the operation has already ended.
    fn finish_op(&mut self, now: Time, operation: usize, outcome: &str, answer: &str) -> String {
        let Some(PendingOp { invoked_at, client, name, request }) = self.pending.remove(&operation) else {
            return String::new();
        };
        let args = json!({ "request": request, "how it ended": outcome, "answer": answer });
        self.slice(CLIENTS, client, &name, [invoked_at, now], args)
    }

    /// Encodes a slice from `since` to `now` on the node's track. Returns "" if no slice is open (`since` is `None`).
    fn finish_slice(&mut self, now: Time, node: NodeId, since: Option<Time>, name: &str) -> String {
        since.map_or(String::new(), |since| self.slice(NODES, node.0.into(), name, [since, now], json!({})))
    }

    /// Encodes an event as JSON lines. Returns "" for an event that only opens a slice, because slices are written when they end.
    pub(super) fn encode(&mut self, now: Time, event: &TraceEvent<'_>) -> String {
        self.last_time = self.last_time.max(now);
        match event {
            TraceEvent::Deviates(index, deviation) => {
                let name = format!("deviation {index}, {deviation}");
                let node = deviation.nodes().next().map_or(0, |node| u64::from(node.0));
                self.slice(NODES, node, &name, [now, now], json!({}))
            }
            TraceEvent::FaultBegins(index, spec) => {
                self.faults.insert(*index, (now, fault(*index, spec)));
                String::new()
            }
            TraceEvent::FaultEnds(index, _) => match self.faults.remove(index) {
                Some((from, name)) => self.slice(FAULTS, *index as u64, &name, [from, now], json!({})),
                None => String::new(),
            },
            TraceEvent::Crash(node) | TraceEvent::Wipe(node) => {
                self.down_since.entry(*node).or_insert(now);
                // A crash ends a pause, because slices of one track must not overlap.
                let since = self.paused_since.remove(node);
                self.finish_slice(now, *node, since, "paused")
            }
            TraceEvent::Start(node, _) => {
                // A pause that began while the node was down is split here, because slices of one track must nest.
                let paused_since = self.paused_since.get_mut(node).map(|since| std::mem::replace(since, now));
                let down_since = self.down_since.remove(node);
                self.finish_slice(now, *node, paused_since, "paused")
                    + &self.finish_slice(now, *node, down_since, "down")
            }
            TraceEvent::Pause(node) => {
                self.paused_since.entry(*node).or_insert(now);
                String::new()
            }
            TraceEvent::Resume(node) | TraceEvent::PauseEnds(node) => {
                let since = self.paused_since.remove(node);
                self.finish_slice(now, *node, since, "paused")
            }
            TraceEvent::Invoke(operation, client, node, request, _) => {
                let body = request.body();
                let name = format!("{} {node}", tag(&body));
                let op = PendingOp { invoked_at: now, client: client.0.into(), name, request: body };
                self.pending.insert(*operation, op);
                String::new()
            }
            TraceEvent::Response(operation, _, _, Ok(answer)) => {
                self.finish_op(now, *operation, "ok", &answer.body())
            }
            TraceEvent::Response(operation, _, _, Err(rejection)) => {
                self.finish_op(now, *operation, "refused", &rejection.text)
            }
            TraceEvent::TimedOut(operation, ..) => self.finish_op(now, *operation, "no answer in time", ""),
            TraceEvent::Deliver(envelope, message) => {
                let body = message.body();
                self.encode_message(now, envelope, &tag(&body), &body)
            }
            TraceEvent::Drop(envelope, cause, message) => {
                let (src, body) = (u64::from(envelope.src.0), message.body());
                let name =
                    format!("{} to {}: {}", tag(&body), envelope.dst, describe_drop_of(*message, *cause));
                self.slice(NODES, src, &name, [envelope.sent, envelope.sent], json!({ "body": body }))
            }
            TraceEvent::Asks(node, service, request) => {
                let body = request.body();
                self.instant(now, *node, &format!("{} {service}", tag(&body)), json!({ "body": body }))
            }
            TraceEvent::Told(node, service, answer) => {
                let body = answer.body();
                self.instant(now, *node, &format!("{service}: {}", tag(&body)), json!({ "body": body }))
            }
            TraceEvent::AnswerDropped(node, service, answer) => {
                let body = answer.body();
                let name = format!("{service}: {}, {}", tag(&body), describe_drop(Cause::Down));
                self.instant(now, *node, &name, json!({ "body": body }))
            }
            TraceEvent::RequestDropped(_, client, node) => {
                let name = format!("request of {client}: {}", describe_drop(Cause::Down));
                self.instant(now, *node, &name, json!({}))
            }
            TraceEvent::RequestUnread(_, client, node) => {
                let name = format!("request of {client}: {}", describe_drop(Cause::Unread));
                self.instant(now, *node, &name, json!({}))
            }
            TraceEvent::Late(_, client, node) => {
                self.slice(CLIENTS, client.0.into(), &format!("late answer of {node}"), [now, now], json!({}))
            }
            TraceEvent::Sync { node, blocks } => {
                self.instant(now, *node, "sync", json!({ "blocks": blocks }))
            }
            TraceEvent::Synced { node, .. } => self.instant(now, *node, "synced", json!({})),
            TraceEvent::WritesLost(node) => self.instant(now, *node, "loses unsynced writes", json!({})),
            TraceEvent::Timer(node, timer) => {
                self.instant(now, *node, &format!("timer {timer:?}"), json!({}))
            }
            TraceEvent::Request(..) | TraceEvent::Event(..) => String::new(),
        }
    }

    /// Returns all slices that have not ended, the names of all tracks, and the end of the file.
    pub(super) fn finish(&mut self) -> String {
        let end = self.last_time;
        let mut text = String::new();
        let open: Vec<usize> = self.pending.keys().copied().collect();
        for operation in open {
            text += &self.finish_op(end, operation, "no answer by the end of the run", "");
        }
        for (index, (from, name)) in std::mem::take(&mut self.faults) {
            text += &self.slice(FAULTS, index as u64, &name, [from, end], json!({}));
        }
        for (nodes, name) in [
            (std::mem::take(&mut self.down_since), "down"),
            (std::mem::take(&mut self.paused_since), "paused"),
        ] {
            for (node, since) in nodes {
                text += &self.finish_slice(end, node, Some(since), name);
            }
        }
        text += &self.encode_track_names();
        text.truncate(text.trim_end_matches([',', '\n']).len());
        text + "\n]}\n"
    }

    /// Encodes the metadata events (phase "M") that name and sort the groups and their tracks.
    fn encode_track_names(&self) -> String {
        let metadata = |group: u32, track: u64, name: &str, args: Json| {
            json_line(&json!({ "ph": "M", "pid": group, "tid": track, "name": name, "args": args }))
        };
        let groups = [(NODES, "nodes", "n"), (CLIENTS, "clients", "c"), (FAULTS, "faults", "fault ")];
        let mut text = String::new();
        for (group, name, _) in groups {
            text += &metadata(group, 0, "process_name", json!({ "name": name }));
            text += &metadata(group, 0, "process_sort_index", json!({ "sort_index": group }));
        }
        for &(group, track) in &self.tracks {
            let (.., track_prefix) = groups[group as usize - 1];
            text +=
                &metadata(group, track, "thread_name", json!({ "name": format!("{track_prefix}{track}") }));
            text += &metadata(group, track, "thread_sort_index", json!({ "sort_index": track }));
        }
        text
    }
}
