//! The observer that keeps the events from which a diagram is selected.
//!
//! It only copies, and passes packets to their reader: other bodies are parsed when a selection is made, so a
//! run that passes pays little. Faults and operations are kept like the history of a run. Messages and log
//! lines are kept up to a limit.

use rumormill_engine::base::hash::{IndexMap, IndexSet, hash_of};
use rumormill_engine::base::id::labels::NamedIds;
use rumormill_engine::base::id::{ClientId, NodeId};
use rumormill_engine::base::text::truncate_chars;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::inspection::{InspectedState, Output};
use rumormill_engine::node::service::Service;
use rumormill_engine::node::wire::{JsonBody, Payload};
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::program::{program_fault, words};
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::{Cause, Envelope, FileCall, FileOperation, Observer, PacketHost, TraceEvent};
use rumormill_engine::watch::descriptions::{describe_stall, describe_wait, split_losses};
use rumormill_engine::watch::node_events::is_about_values;
use rumormill_engine::workload::ReadOrWrite;
use rumormill_node::node::adapters::{DEAD_STREAM_NOTE, DROPPED_CALL_NOTE, is_note_of_own_path};
use rumormill_node::node::file_support::PREVENTED;
use rumormill_node::node::log_files::is_log_file;
use rumormill_node::node::streams::STREAM_PREFIX;

use super::wording::changes::Change;
use super::wording::event_kind::EventKind;
use super::{Absence, Focus};
use crate::packets::{NewPacketReader, PacketReader, Passage};

mod handlers;
mod syncs;
pub(super) mod tally;
pub(super) mod writes;

use handlers::Handlers;
use syncs::BackgroundSyncs;
use tally::{RowKind, Tally};
use writes::Progress;

/// Maximum number of messages and notes that are kept.
const MAX_TRAFFIC: usize = 100_000;
/// Maximum total length of their bodies, in bytes.
/// The bodies of operations that are not cited have the same limit.
const MAX_TEXT_BYTES: usize = 16 << 20;
/// Number of messages and notes after each event of a cited operation that are not given up for newer ones.
const PINNED_AFTER_CITED: usize = 500;
/// Number of events before a failure that are kept of a long run, if its length is known.
const WINDOW_EVENTS: u64 = 10_000;
/// Maximum number of messages that are kept of those in flight at the end. A flood may have so many that they
/// would displace all that have arrived.
const MAX_IN_FLIGHT: usize = 10_000;
const MAX_ERROR_CHARS: usize = 200;
/// Maximum length of a lost change of a node's state, in characters.
const MAX_CHANGE_CHARS: usize = 60;

/// An observer that keeps the events of a run, for the diagram of its failure.
#[derive(Clone, Debug, Default)]
pub struct Timeline {
    pub(super) entries: Vec<Entry>,
    pub packets: Option<Box<dyn PacketReader>>,
    /// The messages and notes that were not kept.
    pub(super) discarded: Tally,
    /// The time of the first message or note that was not kept, if all later ones were not kept either.
    pub(super) full_at: Option<Time>,
    /// The events of a similar run that passes, if one is known.
    pub(super) passing_run: Vec<Entry>,
    /// The events of a passing run in which nodes restart, if one is known.
    pub(super) harmless_restarts: Vec<Entry>,
    /// Whether the network is known to have duplicated a message.
    pub has_duplicates: bool,
    /// Whether each write gets one row, with its outcome, however many there are.
    pub shows_all_writes: bool,
    /// The serial numbers of the replies that have arrived after their calls were dropped.
    pub(super) ignored_replies: IndexSet<u64>,
    /// The arrivals of the writes that are drawn in parts, by their serial numbers.
    pub(super) partial_writes: IndexMap<u64, Progress>,
    /// The serial number of the latest message that was delivered.
    last_delivery: u64,
    focus: Option<Focus>,
    traffic: Usage,
    pinned: Usage,
    operation_bytes: usize,
    /// Number of the next messages and notes that are pinned.
    pin_next: usize,
    /// Number of messages and notes in the instant of a livelock so far.
    looping_count: u64,
    /// Number of messages so far that are in flight at the end.
    in_flight_count: usize,
    /// The number of events so far.
    serial: u64,
    down_nodes: IndexSet<NodeId>,
    /// The time and the node of the latest log line.
    last_line: Option<(Time, NodeId)>,
    /// Messages and notes before the event with this serial number are kept only if they are pinned.
    window_start: u64,
    /// `None` unless the nodes are in Rust.
    handlers: Option<Handlers>,
    /// The node and the serial number of an input whose handler has not been seen yet.
    open_input: Option<(NodeId, u64)>,
    syncs: BackgroundSyncs,
}

/// A number of messages and notes, and the length of their bodies.
#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    count: usize,
    bytes: usize,
}

impl Usage {
    fn add(&mut self, body: &str) {
        self.count += 1;
        self.bytes += body.len();
    }

    fn remove(&mut self, body: &str) {
        self.count -= 1;
        self.bytes -= body.len();
    }

    /// Returns whether both the count and the bytes are below their limits divided by `share`.
    /// A `share` of 1 stands for the whole limits, and 4 for a quarter of them.
    fn is_below(self, share: usize) -> bool {
        self.count < MAX_TRAFFIC / share && self.bytes < MAX_TEXT_BYTES / share
    }
}

#[derive(Clone, Debug)]
pub struct Entry {
    pub at: Time,
    /// The number of the event in the run.
    pub serial: u64,
    pub(super) event: Event,
    /// JSON, or the text of a log line or an error. For lost writes, it has a line for each loss.
    pub body: Box<str>,
    /// The paths of a file operation.
    pub(super) paths: Box<[String]>,
    /// The serial number of the input whose handler has sent this message or response, if that is known.
    pub(super) cause: Option<u64>,
    /// The place of a message in the order of sending. It is unknown for programs, and if the node has sent
    /// an equal message in the same instant.
    pub(super) send_number: Option<u64>,
    /// What the handler of this input has changed.
    pub(super) changes: Box<[Change]>,
    /// Whether it lists what files have lost, and not what a durable state has.
    pub(super) lists_lost_files: bool,
    /// Whether it is a write at the instant of the failure, which is placed where it was sent.
    pub(super) is_last_write: bool,
    is_pinned: bool,
}

impl Entry {
    fn new(at: Time, serial: u64, event: Event, body: &str) -> Entry {
        Entry {
            at,
            serial,
            event,
            body: body.into(),
            paths: Box::default(),
            cause: None,
            send_number: None,
            changes: Box::default(),
            lists_lost_files: false,
            is_last_write: false,
            is_pinned: false,
        }
    }

    /// Returns when a message was sent, or when any other event happened.
    pub(super) fn departure(&self) -> Time {
        match self.event {
            Event::Message(envelope, _) => envelope.sent,
            _ => self.at,
        }
    }

    /// Returns whether this entry is an operation on a file whose path occurs in `loss`, the text that
    /// describes what a crash has lost.
    pub(super) fn is_on_file_of(&self, loss: &str) -> bool {
        self.paths.iter().any(|path| names_path(loss, path))
    }
}

/// Returns whether a text has a path as a whole word, after a space.
fn names_path(text: &str, path: &str) -> bool {
    text.match_indices(path).any(|(start, _)| {
        let rest = &text[start + path.len()..];
        text[..start].ends_with(' ') && (rest.is_empty() || rest.starts_with([' ', '\n']))
    })
}

/// The body of a message or a note. A payload is serialized only if it is kept.
#[derive(Clone, Copy)]
enum Body<'a> {
    Json(&'a dyn Payload),
    Text(&'a str),
}

#[derive(Clone, Debug)]
pub enum Event {
    FaultBegins(usize, Box<Fault>),
    FaultEnds(usize),
    Deviates(Box<Deviation>),
    Life(NodeId, Life),
    Invoke {
        operation: usize,
        client: ClientId,
        node: NodeId,
        access: ReadOrWrite,
    },
    /// A request arrives at its node.
    Arrives {
        operation: usize,
        node: NodeId,
    },
    Ends {
        operation: usize,
        node: NodeId,
        outcome: Outcome,
    },
    Message(Envelope, Fate),
    Note(NodeId, Note),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Life {
    Starts,
    Restarts,
    Crashes,
    LosesDisk,
    LosesWrites,
    Pauses,
    Resumes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    Ok,
    /// An error with this code. The body is its text.
    Error(u64),
    TimedOut,
    /// The node was down, or did not read the request.
    Dropped,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Fate {
    Delivered,
    Dropped(Cause),
    /// It has reached its node, but belongs to a connection from which no task can read.
    Discarded,
}

/// What happens at one node, apart from messages and requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Note {
    /// A timer of a node in Rust fires, and its handler does something.
    Timer,
    Log,
    Emits,
    Asks(Service),
    Told(Service),
    MissesAnswer(Service),
    BeginsSync,
    HasSynced,
    /// A thread stalls for this long.
    Stalls(Span),
    /// A program changes or syncs a file. A change and the sync that follows at once are one note.
    File {
        kind: EventKind,
        syncs: bool,
        fails: bool,
        /// Whether it writes lines that are also in the log of the node.
        logs: bool,
        /// Whether it reads a file of which a crash has lost a change.
        reads: bool,
    },
    /// A read or a write takes only a part of its bytes.
    Split,
    /// A handler takes one of the simulator's own rare paths, such as `small buffers`.
    OwnPath,
    /// Threads wait from now until the end of the run.
    Waits,
}

impl Event {
    /// Returns the node that acts: for a message, its sender.
    pub(super) fn actor(&self) -> Option<NodeId> {
        match self {
            Event::FaultBegins(..) | Event::FaultEnds(_) | Event::Deviates(_) => None,
            Event::Message(envelope, _) => Some(envelope.src),
            Event::Life(node, _)
            | Event::Invoke { node, .. }
            | Event::Arrives { node, .. }
            | Event::Ends { node, .. }
            | Event::Note(node, _) => Some(*node),
        }
    }

    /// Returns the node whose handler gets this event.
    pub(super) fn receiver(&self) -> Option<NodeId> {
        match *self {
            Event::Message(envelope, Fate::Delivered) => Some(envelope.dst),
            Event::Life(node, Life::Starts | Life::Restarts)
            | Event::Arrives { node, .. }
            | Event::Note(node, Note::Timer | Note::Told(_)) => Some(node),
            _ => None,
        }
    }

    /// Returns the node at which the event happens: for a delivered message, its receiver.
    pub(super) fn handler(&self) -> Option<NodeId> {
        self.receiver().or(self.actor())
    }

    /// Returns whether the event begins or ends a fault, or starts or stops a node.
    pub(super) fn is_of_fault(&self) -> bool {
        matches!(self, Event::FaultBegins(..) | Event::FaultEnds(_) | Event::Deviates(_) | Event::Life(..))
    }

    pub(super) fn is_message(&self) -> bool {
        matches!(self, Event::Message(..))
    }

    /// Returns whether the event is a message that had not arrived when the run ended.
    pub(super) fn is_in_flight(&self) -> bool {
        matches!(self, Event::Message(_, Fate::Dropped(Cause::UnderWay)))
    }

    pub(super) fn is_traffic(&self) -> bool {
        matches!(self, Event::Message(..) | Event::Note(..))
    }
}

impl Timeline {
    /// Creates a timeline for a run whose failure is known.
    /// If the run is long, it keeps the events near the failure, not the first ones.
    pub fn focused(focus: &Focus) -> Timeline {
        // What stops progress is often long before the end, and no cited request is near it.
        let pin_next = if focus.absence == Some(Absence::Progress) { WINDOW_EVENTS as usize } else { 0 };
        Timeline { focus: Some(focus.clone()), pin_next, ..Timeline::default() }
    }

    /// Returns a timeline without events, which keeps the same part of a run of nodes in Rust.
    pub fn to_empty(&self) -> Timeline {
        let empty = self.focus.as_ref().map_or_else(Timeline::default, Timeline::focused);
        Timeline { window_start: self.window_start, ..empty }
    }

    /// Replaces the changes of each handler by those in another timeline of the same run.
    pub fn take_changes_from(&mut self, other: Timeline) {
        let mut changes: IndexMap<u64, _> =
            other.entries.into_iter().map(|entry| (entry.serial, entry.changes)).collect();
        for entry in &mut self.entries {
            entry.changes = changes.swap_remove(&entry.serial).unwrap_or_default();
        }
    }

    /// Describes packets with a reader from this function.
    pub fn with_packet_reader(mut self, new_reader: NewPacketReader) -> Timeline {
        self.packets = Some(new_reader());
        self
    }

    /// Tells the timeline that the failure begins after `count` events.
    /// If that is many, it keeps only the messages and notes of the last `WINDOW_EVENTS` events, and the
    /// pinned ones. A diagram of all of them would take many times as long as the run.
    pub fn expect_events(&mut self, count: u64) {
        if count > 3 * WINDOW_EVENTS {
            self.window_start = count - WINDOW_EVENTS;
        }
    }

    /// Returns whether the failure is a livelock, whose beginning says more than its end.
    pub fn ends_in_livelock(&self) -> bool {
        self.focus.as_ref().is_some_and(Focus::is_livelock)
    }

    /// Returns the time after which it keeps no events.
    pub fn end(&self) -> Time {
        self.focus.as_ref().and_then(|focus| focus.until).unwrap_or(Time::MAX)
    }

    /// Returns false if the end of the run had no room, so that a [`focused`](Timeline::focused) timeline
    /// would give a better diagram.
    pub fn is_complete(&self) -> bool {
        self.full_at.is_none()
    }

    /// Returns the entries between which no message or note is missing.
    pub(super) fn gapless_entries(&self) -> &[Entry] {
        if let Some(full_at) = self.full_at {
            return &self.entries[..self.entries.partition_point(|entry| entry.at < full_at)];
        }
        if self.discarded[RowKind::Message] == 0 {
            return &self.entries;
        }

        let start = self.entries.iter().position(|entry| entry.event.is_traffic() && !entry.is_pinned);
        start.map_or(&[], |start| &self.entries[start..])
    }

    /// Returns whether client programs have used TCP.
    pub fn has_clients(&self) -> bool {
        self.packets.as_ref().is_some_and(|packets| packets.has_clients())
    }

    /// Returns whether the nodes are in Rust, so that their handlers were seen.
    pub fn has_rust_nodes(&self) -> bool {
        self.handlers.is_some()
    }

    /// Returns whether a passing run could tell which of its events are unusual.
    /// For nodes in Rust that log nothing, the causes are all that a diagram needs.
    pub fn needs_neighbours(&self) -> bool {
        !self.has_rust_nodes() || self.last_line.is_some()
    }

    pub fn set_passing_run(&mut self, run: Timeline) {
        self.passing_run = run.entries;
    }

    pub fn set_harmless_restarts(&mut self, run: Timeline) {
        self.harmless_restarts = run.entries;
    }

    /// Adds an entry without a body, and keeps track of which nodes are down.
    fn push(&mut self, at: Time, event: Event) {
        match event {
            Event::Life(node, Life::Crashes | Life::LosesDisk) => _ = self.down_nodes.insert(node),
            Event::Life(node, Life::Starts | Life::Restarts) => _ = self.down_nodes.swap_remove(&node),
            _ => {}
        }
        self.entries.push(Entry::new(at, self.serial, event, ""));
    }

    /// Adds the entry of a request or a response. `body` is called only if the body is kept.
    /// An event of a cited operation also pins the next messages and notes. If the bodies have used up their
    /// room, a timeline without a focus becomes incomplete.
    fn push_operation(&mut self, at: Time, operation: usize, event: Event, body: &dyn Fn() -> String) {
        let is_cited = self.focus.as_ref().is_some_and(|focus| focus.cited(operation).is_some());
        if is_cited {
            self.pin_next = self.pin_next.max(PINNED_AFTER_CITED);
        }

        // Requests are short. Responses can grow with the run, as the reads of a set do.
        let is_request = matches!(event, Event::Invoke { .. });
        let has_room = self.operation_bytes < MAX_TEXT_BYTES;
        let is_in_window = self.serial >= self.window_start;
        let body = if is_cited || is_request || (has_room && is_in_window) { body() } else { String::new() };
        self.operation_bytes += body.len();
        if !has_room && self.focus.is_none() {
            self.full_at.get_or_insert(at);
        }

        self.entries.push(Entry::new(at, self.serial, event, &body));
    }

    /// Adds the entry of a message or a note, or only counts the event as discarded.
    /// When the room runs out, a focused timeline discards its oldest traffic, and any other timeline keeps
    /// no more. A pinned entry is never discarded later, and is kept even before the window begins.
    fn push_traffic(&mut self, at: Time, event: Event, body: Body<'_>) {
        if at == self.end() && self.ends_in_livelock() {
            self.looping_count += 1;
            if self.looping_count > WINDOW_EVENTS {
                self.discarded.add(&event, 1);
                return;
            }
        }

        self.in_flight_count += usize::from(event.is_in_flight());
        if event.is_in_flight() && self.in_flight_count > MAX_IN_FLIGHT {
            self.discarded.add(&event, 1);
            return;
        }

        // `is_below(n)` says whether less than 1/n of the room is used.
        if !self.traffic.is_below(1) && self.focus.is_some() {
            self.discard_oldest();
        }

        if !self.traffic.is_below(1) || self.full_at.is_some() {
            self.full_at.get_or_insert(at);
            self.discarded.add(&event, 1);
            return;
        }

        // Pinned entries may take a quarter of the room.
        let is_pinned = self.pinned.is_below(4) && (self.pin_next > 0 || self.has_followed_value(body));
        self.pin_next = self.pin_next.saturating_sub(1);
        if !is_pinned && self.serial < self.window_start {
            self.discarded.add(&event, 1);
            return;
        }

        let body = match body {
            Body::Json(payload) => payload.body(),
            Body::Text(text) => text.to_owned(),
        };
        self.traffic.add(&body);
        if is_pinned {
            self.pinned.add(&body);
        }

        self.entries.push(Entry { is_pinned, ..Entry::new(at, self.serial, event, &body) });
    }

    fn has_followed_value(&self, body: Body<'_>) -> bool {
        let (Some(focus), Body::Json(payload)) = (&self.focus, body) else { return false };
        focus.values.iter().any(|value| payload.mentions(value))
    }

    fn push_note(&mut self, at: Time, node: NodeId, note: Note, body: Body<'_>) {
        self.push_traffic(at, Event::Note(node, note), body);
    }

    /// Passes a packet of a client, of a check or of the boot to the reader.
    fn keep_packet(&mut self, at: Time, src: PacketHost, dst: PacketHost, sent: Time, body: &dyn Payload) {
        let Some(packets) = &mut self.packets else { return };
        let is_down = matches!(dst, PacketHost::Node(node) if self.down_nodes.contains(&node));
        let fate = if is_down { Fate::Dropped(Cause::Down) } else { Fate::Delivered };
        packets.keep(Passage { src, dst, sent, at, serial: self.serial, fate }, &body.body());
    }

    /// Inserts a wait, which is reported only at the end of the run, among the entries at the time `at`.
    /// Its serial number is just below that of the next entry or packet, so that it also sorts before those.
    fn insert_wait(&mut self, at: Time, node: NodeId, text: &str) {
        let position = self.entries.partition_point(|entry| entry.at <= at);
        let mut next_serial = self.serial;
        if let Some(next) = self.entries.get(position) {
            next_serial = next_serial.min(next.serial);
        }
        if let Some(packets) = &self.packets
            && let Some(serial) = packets.find_serial_after(at)
        {
            next_serial = next_serial.min(serial);
        }

        let entry = Entry::new(at, next_serial.saturating_sub(1), Event::Note(node, Note::Waits), text);
        self.entries.insert(position, Entry { is_pinned: true, ..entry });
    }

    /// Adds the entry of a message between nodes.
    /// A message that may be a packet also goes to the reader of packets. If the reader returns a readable
    /// body, the entry gets that body instead.
    fn push_message(&mut self, at: Time, envelope: Envelope, fate: Fate, message: &dyn Payload) {
        let event = Event::Message(envelope, fate);
        // The messages of Rust nodes know their type, and are no packets.
        if let Some(packets) = &mut self.packets
            && message.type_name().is_none()
        {
            let src = PacketHost::Node(envelope.src);
            let dst = PacketHost::Node(envelope.dst);
            let passage = Passage { src, dst, sent: envelope.sent, at, serial: self.serial, fate };
            if let Some(body) = packets.keep(passage, &message.body()).readable_body {
                self.push_traffic(at, event, Body::Json(&JsonBody::new(body)));
                return;
            }
        }

        self.push_traffic(at, event, Body::Json(message));
    }

    /// Merges a successful sync into the last entry, and returns whether it has done so.
    /// That entry must be an unsynced change of the same file, by the same node and at the same instant.
    fn merge_sync(&mut self, now: Time, node: NodeId, operation: &FileOperation) -> bool {
        const AND_SYNCS: &str = ", and syncs it";
        if operation.call != FileCall::Sync || operation.error.is_some() {
            return false;
        }

        let Some(last) = self.entries.last_mut() else { return false };
        let Event::Note(actor, Note::File { syncs, reads: false, .. }) = &mut last.event else {
            return false;
        };
        if *syncs || *actor != node || last.at != now || last.paths.first() != Some(&operation.path) {
            return false;
        }

        *syncs = true;
        last.body = format!("{}{AND_SYNCS}", last.body).into();
        self.traffic.bytes += AND_SYNCS.len();
        true
    }

    /// Adds the note of a file operation with its paths, unless it is a sync that merges into the last note.
    fn push_file(&mut self, now: Time, node: NodeId, operation: &FileOperation) {
        if self.merge_sync(now, node, operation) {
            return;
        }

        let syncs = matches!(operation.call, FileCall::Sync | FileCall::SyncFolder | FileCall::SyncAll);
        // A write to a log file at the instant of a log line is taken for the writing of that line.
        let logs = self.last_line == Some((now, node))
            && matches!(operation.call, FileCall::Create | FileCall::Write)
            && is_log_file(&operation.path);

        let note = Note::File {
            kind: EventKind::of_file(operation),
            syncs,
            fails: operation.error.is_some(),
            logs,
            reads: operation.call == FileCall::Read,
        };

        self.push_note(now, node, note, Body::Text(&operation.to_string()));
        // The note may have been discarded. Then the last entry has an earlier serial number.
        if let Some(entry) = self.entries.last_mut().filter(|entry| entry.serial == self.serial) {
            entry.paths = [&operation.path].into_iter().chain(&operation.new_path).cloned().collect();
            if operation.call == FileCall::Read {
                self.move_above_lines();
            }
        }
    }

    /// Moves the last entry, a read of a file, above the lines that its node has logged at the same instant.
    /// A step reports its log lines before its file operations. But a line about a damaged file is a result
    /// of the read, and so belongs below it.
    fn move_above_lines(&mut self) {
        for index in (1..self.entries.len()).rev() {
            let [.., line, entry] = &mut self.entries[..=index] else { return };
            let is_own_line =
                matches!(line.event, Event::Note(node, Note::Log) if entry.event.actor() == Some(node));
            if !is_own_line || line.at != entry.at {
                return;
            }

            // The entries change places, while the serial numbers stay in order.
            std::mem::swap(&mut line.serial, &mut entry.serial);
            std::mem::swap(line, entry);
        }
    }

    /// Links the entry of the event just observed with handlers. Does nothing if the event got no entry.
    /// An input is remembered in `open_input`, where `see_state` finds it once its handler has run. A message
    /// or a response gets as its `cause` the input whose handler has sent it.
    fn link_last_entry(&mut self, now: Time, event: &TraceEvent<'_>) {
        let Some(entry) = self.entries.last_mut().filter(|entry| entry.serial == self.serial) else { return };
        if let Some(receiver) = entry.event.receiver() {
            self.open_input = Some((receiver, entry.serial));
        }

        let Some(handlers) = &self.handlers else { return };
        entry.cause = match *event {
            TraceEvent::Deliver(envelope, _) | TraceEvent::Drop(envelope, ..) => {
                let output = Output::Message(envelope.dst, hash_of(&*entry.body));
                entry.send_number = handlers.find_number(envelope.src, output, envelope.sent);
                handlers.find_cause(envelope.src, output, envelope.sent)
            }
            TraceEvent::Response(operation, _, node, _) => {
                handlers.find_cause(node, Output::Response(operation), now)
            }
            _ => None,
        };
    }

    /// Returns the position of the input of the handler that has just run at `node`.
    /// If that input is the end of a sync, it gets the beginning of the sync as its `cause`.
    fn take_input(&mut self, node: NodeId) -> Option<usize> {
        if let Some((_, serial)) = self.open_input.take().filter(|(receiver, _)| *receiver == node) {
            return self.entries.iter().rposition(|entry| entry.serial == serial);
        }

        let sync = self.syncs.take_unhandled(node)?;
        let position = self.entries.binary_search_by_key(&sync.end, |entry| entry.serial).ok()?;
        self.entries[position].cause = Some(sync.begin);
        Some(position)
    }

    /// Records that the latest message is a reply whose call was dropped, if that message has an entry.
    fn mark_ignored_reply(&mut self) {
        if self.entries.binary_search_by_key(&self.last_delivery, |entry| entry.serial).is_ok() {
            self.ignored_replies.insert(self.last_delivery);
        }
    }

    /// Records that the latest message has data for a dead connection, if that message has an entry.
    fn mark_discarded(&mut self) {
        if let Ok(index) = self.entries.binary_search_by_key(&self.last_delivery, |entry| entry.serial)
            && let Event::Message(_, fate) = &mut self.entries[index].event
        {
            *fate = Fate::Discarded;
        }
    }

    /// Returns whether an event after the end tells something about the time before it.
    fn looks_back(&self, event: &TraceEvent<'_>) -> bool {
        match *event {
            // A wait is reported at the end of the run, but begins earlier.
            TraceEvent::Wait { .. } => true,
            // The segment may be the rest of a write of which a part has arrived.
            TraceEvent::Deliver(envelope, message) | TraceEvent::Drop(envelope, _, message) => {
                envelope.sent <= self.end()
                    && message.type_name().is_some_and(|name| name.starts_with(STREAM_PREFIX))
            }
            _ => false,
        }
    }

    /// Makes a call the body of the last entry, if that is the crash which has prevented it.
    fn push_prevented_call(&mut self, operation: &FileOperation) {
        if let Some(Entry { event: Event::Life(_, Life::Crashes), body, .. }) = self.entries.last_mut() {
            let mut call = operation.clone();
            call.error = None;
            *body = call.to_string().into();
        }
    }

    /// Adds a line about a lost change to the last entry, if that entry is a loss of writes.
    fn push_lost_change(&mut self, change: &str) {
        if let Some(Entry { event: Event::Life(_, Life::LosesWrites), body, .. }) = self.entries.last_mut() {
            let change = shorten_change(change);
            let separator = if body.is_empty() { "" } else { "\n" };
            let line = format!("{separator}the unsynced write `{change}`");
            *body = (std::mem::take(body).into_string() + &line).into();
        }
    }

    /// Discards the oldest messages and notes that are not pinned, until half of the room is free.
    fn discard_oldest(&mut self) {
        self.entries.retain(|entry| {
            if !entry.event.is_traffic() || entry.is_pinned || self.traffic.is_below(2) {
                return true;
            }
            self.traffic.remove(&entry.body);
            self.discarded.add(&entry.event, 1);
            false
        });
    }
}

/// Cuts the middle out of a long change. Its start names the place, and its end is that of the lost value.
fn shorten_change(change: &str) -> String {
    let length = change.chars().count();
    if length <= MAX_CHANGE_CHARS {
        return change.to_owned();
    }
    let start = truncate_chars(change, MAX_CHANGE_CHARS / 3);
    start.chars().chain(change.chars().skip(length - 2 * MAX_CHANGE_CHARS / 3)).collect()
}

impl Observer for Timeline {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        let _names = NamedIds::begin();
        if now > self.end() && !self.looks_back(event) {
            return;
        }

        self.serial += 1;
        match *event {
            TraceEvent::Deviates(_, deviation) => self.push(now, Event::Deviates(Box::new(*deviation))),
            TraceEvent::FaultBegins(index, fault) => {
                self.push(now, Event::FaultBegins(index, Box::new(fault.clone())));
            }
            // Some faults only begin.
            TraceEvent::FaultEnds(_, Fault { fault: FaultKind::Action(_), .. }) => {}
            TraceEvent::FaultEnds(_, Fault { fault: kind @ program_fault!(), .. })
                if words::describe_end(kind).is_none() => {}
            TraceEvent::FaultEnds(index, _) => self.push(now, Event::FaultEnds(index)),
            TraceEvent::Start(node, 0) => self.push(now, Event::Life(node, Life::Starts)),
            TraceEvent::Start(node, _) => self.push(now, Event::Life(node, Life::Restarts)),
            TraceEvent::Crash(node) => self.push(now, Event::Life(node, Life::Crashes)),
            TraceEvent::Wipe(node) => self.push(now, Event::Life(node, Life::LosesDisk)),
            TraceEvent::WritesLost(node) => self.push(now, Event::Life(node, Life::LosesWrites)),
            TraceEvent::FilesLost(node, text) => {
                let event = Event::Life(node, Life::LosesWrites);
                let losses = split_losses(text).collect::<Vec<_>>().join("\n");
                self.entries
                    .push(Entry { lists_lost_files: true, ..Entry::new(now, self.serial, event, &losses) });
            }
            TraceEvent::ChangeLost(_, change) => self.push_lost_change(change),
            TraceEvent::Split(node, text) => self.push_note(now, node, Note::Split, Body::Text(text)),
            TraceEvent::Pause(node) => self.push(now, Event::Life(node, Life::Pauses)),
            TraceEvent::Resume(node) => self.push(now, Event::Life(node, Life::Resumes)),
            TraceEvent::Invoke(operation, client, node, request, access) => {
                let event = Event::Invoke { operation, client, node, access };
                self.push_operation(now, operation, event, &|| request.body());
            }
            TraceEvent::Request(operation, _, node) => self.push(now, Event::Arrives { operation, node }),
            TraceEvent::RequestDropped(operation, _, node)
            | TraceEvent::RequestUnread(operation, _, node) => {
                self.push(now, Event::Ends { operation, node, outcome: Outcome::Dropped });
            }
            TraceEvent::TimedOut(operation, _, node) => {
                self.push(now, Event::Ends { operation, node, outcome: Outcome::TimedOut })
            }
            TraceEvent::Response(operation, _, node, Ok(response)) => {
                self.push_operation(
                    now,
                    operation,
                    Event::Ends { operation, node, outcome: Outcome::Ok },
                    &|| response.body(),
                );
            }
            TraceEvent::Response(operation, _, node, Err(rejection)) => {
                let (code, text) = rejection.code_and_text();
                let event = Event::Ends { operation, node, outcome: Outcome::Error(code) };
                self.push_operation(now, operation, event, &|| {
                    truncate_chars(text, MAX_ERROR_CHARS).into_owned()
                });
            }
            TraceEvent::Deliver(envelope, message) => {
                self.last_delivery = self.serial;
                self.push_message(now, envelope, Fate::Delivered, message);
            }
            TraceEvent::Packet { src, dst, sent, body } => self.keep_packet(now, src, dst, sent, body),
            TraceEvent::Drop(envelope, cause, message) => {
                let fate = Fate::Dropped(cause);
                self.push_message(now, envelope, fate, message);
            }
            TraceEvent::Log(_, DROPPED_CALL_NOTE) => self.mark_ignored_reply(),
            TraceEvent::Log(_, DEAD_STREAM_NOTE) => self.mark_discarded(),
            TraceEvent::Log(node, line) if is_note_of_own_path(line) => {
                self.push_note(now, node, Note::OwnPath, Body::Text(line));
            }
            TraceEvent::Log(node, line) if !line.trim().is_empty() => {
                self.last_line = Some((now, node));
                self.push_note(now, node, Note::Log, Body::Text(line));
            }
            TraceEvent::Event(node, event) if !is_about_values(event) => {
                self.push_note(now, node, Note::Emits, Body::Json(event));
            }
            TraceEvent::Asks(node, service, request) => {
                self.push_note(now, node, Note::Asks(service), Body::Json(request));
            }
            TraceEvent::Told(node, service, answer) => {
                self.push_note(now, node, Note::Told(service), Body::Json(answer));
            }
            TraceEvent::AnswerDropped(node, service, answer) => {
                self.push_note(now, node, Note::MissesAnswer(service), Body::Json(answer));
            }
            TraceEvent::Sync { node, .. } => self.push_note(now, node, Note::BeginsSync, Body::Text("")),
            TraceEvent::Synced { node, .. } => self.push_note(now, node, Note::HasSynced, Body::Text("")),
            TraceEvent::Stall { node, thread, call, lasts } => {
                let text = describe_stall(thread, call, lasts);
                self.push_note(now, node, Note::Stalls(lasts), Body::Text(&text));
            }
            TraceEvent::File(_, operation) if operation.error.as_deref() == Some(PREVENTED) => {
                self.push_prevented_call(operation)
            }
            TraceEvent::File(node, operation) => self.push_file(now, node, operation),
            TraceEvent::Wait { node, waiter, awaited, since } => {
                self.insert_wait(since.unwrap_or(now), node, &describe_wait(waiter, awaited, since));
            }
            TraceEvent::Timer(node, timer) if self.has_rust_nodes() => {
                let text = format!("timer {timer:?}");
                self.push_note(now, node, Note::Timer, Body::Text(text.trim_end_matches(" ()")));
            }
            // No other event is a row. The timer of a program is known by its effects, which follow no input.
            _ => {}
        }

        self.link_last_entry(now, event);
        self.syncs.see(self.serial, event);
    }

    fn wants_states(&self) -> bool {
        self.full_at.is_none()
    }

    /// Records the outputs and the changes of the handler that has just run at `node`, for the open input.
    /// If the input has no entry, the timeline forgets what it knows about the handlers of the node.
    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        let _names = NamedIds::begin();
        let position = self.take_input(node);
        let handlers = self.handlers.get_or_insert_default();
        let Some(position) = position else {
            handlers.skip(node);
            return;
        };

        let outputs = state.0.list_outputs();
        handlers.add_outputs(now, node, self.entries[position].serial, &outputs);
        let changes = handlers.update_state(node, state);

        // A timer whose handler does nothing is not worth an entry.
        let is_idle = outputs.is_empty() && changes.is_empty() && position + 1 == self.entries.len();
        if is_idle && matches!(self.entries[position].event, Event::Note(_, Note::Timer)) {
            self.traffic.remove(&self.entries[position].body);
            self.entries.pop();
        } else {
            self.entries[position].changes = changes.into();
        }
    }
}
