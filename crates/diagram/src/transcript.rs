//! A readable transcript of a run: one line for each event, optionally only for a time window or a node.
//!
//! Lines have the same order and the same event names as the [`trace`](rumormill_engine::watch::trace),
//! except that a kill is not called a crash. This module knows no protocol.

use std::io::{self, Write};

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::id::labels::NamedIds;
use rumormill_engine::base::json_difference::Extent;
use rumormill_engine::base::text::{printable, truncate_chars};
use rumormill_engine::base::time::Time;
use rumormill_engine::node::inspection::InspectedState;
use rumormill_engine::node::wire::Payload;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::{Observer, TraceEvent};
pub use rumormill_engine::watch::descriptions::carried::strip_frame;
use rumormill_engine::watch::descriptions::{
    describe_drop, describe_payload, describe_stall, describe_wait, fault, payload_type, split_losses,
};
use rumormill_engine::watch::event_fields::{Endpoint, EventFields};
use rumormill_engine::watch::states::{LastDurableStates, LastStates};
use rumormill_node::node::tcp::Packet;

use crate::capture::bodies::read_packet;
use crate::packets::{NewPacketReader, PacketReader, read_event};

const MAX_BODY_CHARS: usize = 100;
/// Maximum length of the statements or results in a packet, in characters.
const MAX_MESSAGES_CHARS: usize = 1_000;
/// Width of the column with the numbers of events, in characters.
const NUMBER_WIDTH: usize = 7;

/// A filter for events: a time window, and optionally a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    /// The first timestamp that is included.
    pub from: Time,
    /// The last timestamp that is included.
    pub until: Time,
    /// If set, only this node's events are included, plus the start and end of every fault.
    pub node: Option<NodeId>,
}

impl Window {
    /// A window that includes all events.
    pub const ALL: Window = Window { from: Time::ZERO, until: Time::MAX, node: None };

    /// A window that includes no event.
    pub const NONE: Window = Window { from: Time::MAX, until: Time::ZERO, node: None };
}

/// An observer that writes a transcript.
///
/// The first write error stops the output. [`finish`](Transcript::finish) returns it.
#[derive(Debug)]
pub struct Transcript<W: Write> {
    out: W,
    window: Window,
    /// The names of n0, n1 and so on, as far as they have any.
    names: Vec<String>,
    /// Whether requests are the steps of a test. Users know only the host that takes one, and no client.
    has_steps: bool,
    error: Option<io::Error>,
    lines_written: u64,
    events_seen: u64,
    /// Whether the fault that has begun last is a kill.
    /// Nodes go down directly after the start of their fault.
    is_in_kill: bool,
    packets: Option<Box<dyn PacketReader>>,
    states: LastStates,
    durable_states: LastDurableStates,
    form: Form,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    /// For a terminal: payloads are described in short words.
    Brief,
    /// For a file: see [`Transcript::in_full`].
    Full,
}

impl<W: Write> Transcript<W> {
    /// Creates a transcript of the events in a window.
    pub fn new(out: W, window: Window) -> Transcript<W> {
        Transcript {
            out,
            window,
            names: Vec::new(),
            has_steps: false,
            error: None,
            lines_written: 0,
            events_seen: 0,
            is_in_kill: false,
            packets: None,
            states: LastStates::default(),
            durable_states: LastDurableStates::default(),
            form: Form::Brief,
        }
    }

    /// Shows the senders and receivers n0, n1 and so on under these names.
    #[must_use]
    pub fn with_names(self, names: &[String]) -> Transcript<W> {
        Transcript { names: names.iter().map(|name| printable(name)).collect(), ..self }
    }

    /// Says whether the requests are the steps of a test.
    #[must_use]
    pub fn with_steps(self, has_steps: bool) -> Transcript<W> {
        Transcript { has_steps, ..self }
    }

    /// Describes packets with a reader from this function.
    pub fn with_packet_reader(mut self, new_reader: NewPacketReader) -> Transcript<W> {
        self.packets = Some(new_reader());
        self
    }

    /// Leaves nothing out: events have their numbers, messages are whole JSON, packets have their ports and
    /// all their bytes, and each change of a durable state has a line, too.
    pub fn in_full(self) -> Transcript<W> {
        Transcript { form: Form::Full, ..self.with_extent(Extent::Whole) }
    }

    /// Shows states and their differences to this extent.
    pub fn with_extent(mut self, extent: Extent) -> Transcript<W> {
        self.states.extent = extent;
        self
    }

    /// Returns the last state of each node that it has seen.
    pub fn last_states(&self) -> &LastStates {
        &self.states
    }

    /// Flushes the output. Returns the number of events in the window, and the number of events in the whole
    /// run. Annotations do not count.
    ///
    /// # Errors
    /// The first write error.
    pub fn finish(mut self) -> io::Result<(u64, u64)> {
        match self.error.take() {
            Some(error) => Err(error),
            None => self.out.flush().map(|()| (self.lines_written, self.events_seen)),
        }
    }

    /// Describes a payload for the last column. `messages` has the requests or responses that the packet
    /// reader found in the payload, if any. They are shown in place of the payload's fields.
    fn describe_body(&self, body: &dyn Payload, messages: Option<String>) -> String {
        if self.form == Form::Full {
            return describe_whole_body(body);
        }

        let extent = self.states.extent;
        match messages {
            Some(text) => {
                let text = truncate_chars(&text, extent.limit(MAX_MESSAGES_CHARS));
                format!("{} {text}", payload_type(body))
            }
            None => describe_payload(body, extent.limit(MAX_BODY_CHARS)),
        }
    }

    /// Writes a line. Annotations and states have no `event_number`.
    fn write_line(&mut self, event_number: Option<u64>, line: &str) {
        if self.error.is_some() {
            return;
        }

        let line = line.trim_end();
        let result = match (self.form, event_number) {
            (Form::Brief, _) => writeln!(self.out, "{line}"),
            (Form::Full, Some(number)) => writeln!(self.out, "{number:>NUMBER_WIDTH$} {line}"),
            (Form::Full, None) => writeln!(self.out, "{:NUMBER_WIDTH$} {line}", ""),
        };
        self.error = result.err();
    }
}

impl<W: Write> Observer for Transcript<W> {
    fn see(&mut self, time: Time, event: &TraceEvent<'_>) {
        let _names = NamedIds::begin();
        // These see events outside the window, too, because later lines depend on them.
        self.states.see(event);
        let packet = read_event(&mut self.packets, event);
        match event {
            TraceEvent::FaultBegins(_, fault) => {
                self.is_in_kill = matches!(fault.fault, FaultKind::Kill(_) | FaultKind::NewAddress(_))
            }
            // The boot is no part of the scenario.
            TraceEvent::Packet { .. } if time == Time::ZERO => return,
            TraceEvent::Deviates(..) => self.is_in_kill = false,
            _ => {}
        }

        let count = if event.is_annotation() { 0 } else { 1 };
        self.events_seen += count;
        let Window { from, until, node } = self.window;
        let matches_node = node.is_none_or(|node| involves_node(event, node));
        if time < from || time > until || !matches_node {
            return;
        }

        // This counts the events in the window. One event may take several lines.
        self.lines_written += count;
        let number = if event.is_annotation() { None } else { Some(self.events_seen) };
        let mut fields = EventFields::from_event(event);
        for end in [&mut fields.src, &mut fields.dst] {
            end.take_if(|end| self.has_steps && matches!(end, Endpoint::Client(_)));
        }
        // The simulator reports a kill as a crash. Only the fault that began last tells them apart.
        if self.is_in_kill && matches!(event, TraceEvent::Crash(_)) {
            fields.kind = "kill";
        }

        if let TraceEvent::FilesLost(_, losses) = event {
            for loss in split_losses(losses) {
                self.write_line(number, &format_line(time, &fields, &self.names, loss));
            }
            return;
        }

        let body = fields.body.map_or_default(|body| self.describe_body(body, packet.messages));
        let details = describe_details(event, &fields, body);
        self.write_line(number, &format_line(time, &fields, &self.names, &details));
    }

    fn wants_states(&self) -> bool {
        true
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        let _names = NamedIds::begin();
        let offered_changes = self.states.update(node, state);
        let durable_changes = match self.form {
            Form::Brief => Vec::new(),
            Form::Full => self.durable_states.update(node, state),
        };

        let Window { from, until, node: selected } = self.window;
        if now < from || now > until || selected.is_some_and(|selected| selected != node) {
            return;
        }

        for (kind, changes) in [("state", offered_changes), ("durable", durable_changes)] {
            for change in changes {
                let name = name_of(Endpoint::Node(node), &self.names);
                self.write_line(None, &format_columns(now, &name, kind, &change));
            }
        }
    }
}

/// Returns a packet with its ports and all its bytes, or any other payload as JSON.
fn describe_whole_body(body: &dyn Payload) -> String {
    let Some(Packet { from, to, data, .. }) = read_packet(body) else {
        return printable(&strip_frame(&body.body()));
    };
    let data = if data.is_empty() { String::new() } else { format!(" \"{}\"", data.escape_ascii()) };
    format!("{} {}>{}{data}", payload_type(body), from.port(), to.port())
}

fn name_of(endpoint: Endpoint, names: &[String]) -> String {
    if let Endpoint::Node(node) = endpoint
        && let Some(name) = names.get(node.index())
    {
        return name.clone();
    }
    endpoint.to_string()
}

fn format_line(time: Time, fields: &EventFields<'_>, names: &[String], details: &str) -> String {
    let endpoints: Vec<_> =
        fields.src.iter().chain(&fields.dst).map(|endpoint| name_of(*endpoint, names)).collect();
    format_columns(time, &endpoints.join(" -> "), fields.kind, details)
}

fn format_columns(time: Time, endpoints: &str, kind: &str, details: &str) -> String {
    format!("{:>12}  {endpoints:<12}  {kind:<12}  {details}", format_time(time))
}

/// Returns the last column of an event's line.
/// `body` is the description of the event's payload, or "" if it has none.
fn describe_details(event: &TraceEvent<'_>, fields: &EventFields<'_>, body: String) -> String {
    match *event {
        TraceEvent::Deviates(index, deviation) => format!("deviation {index}, {deviation}"),
        TraceEvent::FaultBegins(index, spec) | TraceEvent::FaultEnds(index, spec) => fault(index, spec),
        TraceEvent::Start(_, incarnation) => format!("incarnation {incarnation}"),
        TraceEvent::PauseEnds(_) => "the node is down".to_owned(),
        TraceEvent::Response(.., Err(rejection)) => {
            let (code, text) = rejection.code_and_text();
            format!("{code}: {}", printable(text))
        }
        TraceEvent::Deliver(envelope, _) => format!("{body} (sent {})", format_time(envelope.sent)),
        TraceEvent::Packet { sent, .. } => format!("{body} (sent {})", format_time(sent)),
        TraceEvent::Drop(envelope, cause, _) => {
            format!("{}: {body} (sent {})", describe_drop(cause), format_time(envelope.sent))
        }
        TraceEvent::Sync { blocks: false, .. } => "in the background".to_owned(),
        TraceEvent::Stall { thread, call, lasts, .. } => describe_stall(thread, call, lasts),
        TraceEvent::File(_, operation) => operation.to_string(),
        TraceEvent::Wait { waiter, awaited, since, .. } => describe_wait(waiter, awaited, since),
        TraceEvent::Log(_, text)
        | TraceEvent::FilesLost(_, text)
        | TraceEvent::ChangeLost(_, text)
        | TraceEvent::Split(_, text) => text.to_owned(),
        TraceEvent::Timer(_, timer) => printable(&format!("{timer:?}")),
        _ => match fields.dropped {
            Some(cause) if fields.body.is_some() => format!("{}: {body}", describe_drop(cause)),
            Some(cause) => describe_drop(cause),
            None => body,
        },
    }
}

/// Returns a timestamp in seconds with six decimals.
pub(super) fn format_time(time: Time) -> String {
    let secs = time.as_nanos() / 1_000_000_000;
    let micros = time.as_nanos() / 1_000 % 1_000_000;
    format!("{secs}.{micros:06}s")
}

/// Returns whether an event concerns this node. Beginnings and ends of faults concern every node.
fn involves_node(event: &TraceEvent<'_>, node: NodeId) -> bool {
    match event {
        TraceEvent::Deviates(_, deviation) => deviation.nodes().any(|target| target == node),
        _ => EventFields::from_event(event).involves(node),
    }
}
