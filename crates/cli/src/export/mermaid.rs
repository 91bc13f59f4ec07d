//! A Mermaid sequence diagram: the messages between nodes and clients in order of time.
//! The arrow of a dropped message ends in a cross.

use std::collections::VecDeque;
use std::fmt::Write as _;

use rumormill_engine::sim::{Envelope, TraceEvent};
use rumormill_engine::watch::descriptions::{
    describe_drop, describe_payload, describe_stall, describe_wait, fault, format_seconds, split_losses,
    summarize_losses,
};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::{format_count, truncate_chars};
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::time::Time;
use rumormill_node::wire::Payload;

pub(super) const MAX_DIAGRAM_EVENTS: usize = 300;
const MAX_LABEL_CHARS: usize = 48;
/// Maximum number of log lines and other annotations in a diagram, in addition to its events.
/// The last ones are kept.
const MAX_LOG_LINES: usize = 100;
const MAX_LOG_CHARS: usize = 80;

/// The lines of a diagram so far, and the nodes and clients that they name.
#[derive(Debug, Default)]
pub(super) struct Diagram {
    nodes: IndexSet<NodeId>,
    clients: IndexSet<ClientId>,
    lines: Vec<String>,
    /// Number of lines added, including those discarded beyond the limit.
    line_count: usize,
    /// The last log lines, each with the number of `lines` before it.
    logs: VecDeque<(usize, String)>,
    logs_left_out: u64,
}

impl Diagram {
    /// Counts a line, and stores it unless the diagram is full. `render` reports the count if it is too high.
    fn push(&mut self, line: String) {
        self.line_count += 1;
        if self.line_count <= MAX_DIAGRAM_EVENTS {
            self.lines.push(line);
        }
    }

    fn add_note(&mut self, now: Time, node: NodeId, text: &str) {
        self.nodes.insert(node);
        self.push(format!("Note over {node}: {} {text}", format_seconds(now)));
    }

    /// Adds a note for a log line or another annotation. Beyond `MAX_LOG_LINES`, the oldest one is dropped.
    fn add_log(&mut self, now: Time, node: NodeId, text: &str) {
        if self.logs.len() == MAX_LOG_LINES {
            self.logs.pop_front();
            self.logs_left_out += 1;
        }
        self.nodes.insert(node);
        let text = escape(text);
        self.logs.push_back((self.lines.len(), format!("Note over {node}: {} {text}", format_seconds(now))));
    }

    fn add_message(&mut self, envelope: &Envelope, arrow: &str, text: &str) {
        self.nodes.extend([envelope.src, envelope.dst]);
        self.push(format!("{}{arrow}{}: {}", envelope.src, envelope.dst, escape(text)));
    }

    /// Adds a note that spans all participants. `ALL` is a placeholder that [`Self::render`] replaces.
    fn add_note_over_all(&mut self, now: Time, label: &str, text: &str) {
        self.push(format!("Note over ALL: {} {label}: {}", format_seconds(now), escape(text)));
    }

    fn add_client_line(&mut self, client: ClientId, node: NodeId, line: String) {
        self.nodes.insert(node);
        self.clients.insert(client);
        self.push(line);
    }

    /// Adds the arrow or note for an event.
    pub(super) fn add(&mut self, now: Time, event: &TraceEvent<'_>) {
        match event {
            TraceEvent::Deviates(index, deviation) => {
                self.add_note_over_all(now, &format!("deviation {index}"), &deviation.to_string())
            }
            TraceEvent::FaultBegins(index, spec) => {
                self.add_note_over_all(now, "begins", &fault(*index, spec))
            }
            TraceEvent::FaultEnds(index, spec) => self.add_note_over_all(now, "ends", &fault(*index, spec)),
            TraceEvent::Start(_, 0) if now == Time::ZERO => {}
            TraceEvent::Start(node, _) => self.add_note(now, *node, "starts"),
            TraceEvent::Crash(node) => self.add_note(now, *node, "goes down"),
            TraceEvent::Wipe(node) => self.add_note(now, *node, "loses its disk"),
            TraceEvent::Sync { node, .. } => self.add_note(now, *node, "begins a sync"),
            TraceEvent::Synced { node, .. } => self.add_note(now, *node, "has synced"),
            TraceEvent::WritesLost(node) => self.add_note(now, *node, "loses unsynced writes"),
            TraceEvent::FilesLost(node, text) => {
                let text = summarize_losses(split_losses(text));
                self.add_note(now, *node, &format!("loses {}", escape(&text)))
            }
            TraceEvent::Stall { node, thread, call, lasts } => {
                self.add_note(now, *node, &escape(&describe_stall(*thread, call, *lasts)))
            }
            TraceEvent::Pause(node) => self.add_note(now, *node, "is paused"),
            TraceEvent::Resume(node) => self.add_note(now, *node, "resumes"),
            TraceEvent::PauseEnds(node) => self.add_note(now, *node, "is not paused any more, but is down"),
            TraceEvent::Invoke(_, client, node, request, _) => {
                self.add_client_line(*client, *node, format!("{client}->>{node}: {}", label(*request)));
            }
            TraceEvent::Response(_, client, node, Ok(answer)) => {
                self.add_client_line(*client, *node, format!("{node}-->>{client}: {}", label(*answer)));
            }
            TraceEvent::Response(_, client, node, Err(rejection)) => {
                let (code, _) = rejection.code_and_text();
                let text = format!("{node}-->>{client}: error {code}");
                self.add_client_line(*client, *node, text);
            }
            TraceEvent::TimedOut(_, client, node) => {
                self.add_client_line(*client, *node, format!("{node}--x{client}: no answer in time"));
            }
            TraceEvent::RequestDropped(_, client, node) => {
                let text = format!("{client}-x{node}: request dropped, {node} is down");
                self.add_client_line(*client, *node, text);
            }
            TraceEvent::RequestUnread(_, client, node) => {
                let text = format!("{client}-x{node}: request dropped, {node} did not read it");
                self.add_client_line(*client, *node, text);
            }
            TraceEvent::Late(_, client, node) => {
                self.add_client_line(*client, *node, format!("{node}--x{client}: answer after the timeout"));
            }
            TraceEvent::Deliver(envelope, message) => {
                self.add_message(envelope, "->>", &describe_payload(*message, MAX_LABEL_CHARS))
            }
            TraceEvent::Drop(envelope, cause, message) => {
                let reason = describe_drop(*cause);
                let text = format!("{} ({reason})", describe_payload(*message, MAX_LABEL_CHARS));
                self.add_message(envelope, "-x", &text);
            }
            TraceEvent::Asks(node, service, request) => {
                self.add_note(now, *node, &format!("asks {service}: {}", label(*request)));
            }
            TraceEvent::Told(node, service, answer) => {
                self.add_note(now, *node, &format!("gets an answer from {service}: {}", label(*answer)));
            }
            TraceEvent::AnswerDropped(node, service, answer) => {
                let text = format!("is down, answer of {service} dropped: {}", label(*answer));
                self.add_note(now, *node, &text);
            }
            TraceEvent::Log(node, text) => {
                self.add_log(now, *node, &format!("logs: {}", truncate_chars(text, MAX_LOG_CHARS)))
            }
            TraceEvent::ChangeLost(node, text) => {
                self.add_log(now, *node, &format!("loses {}", truncate_chars(text, MAX_LOG_CHARS)))
            }
            TraceEvent::Split(node, text) => self.add_log(now, *node, text),
            TraceEvent::File(node, operation) => self.add_log(now, *node, &operation.to_string()),
            TraceEvent::Wait { node, waiter, awaited, since } => {
                self.add_log(now, *node, &describe_wait(waiter, awaited, *since))
            }
            // Omitted, because these frequent events would crowd out the messages.
            TraceEvent::Request(..)
            | TraceEvent::Timer(..)
            | TraceEvent::Event(..)
            | TraceEvent::Packet { .. } => {}
            _ => {}
        }
    }

    /// Returns the diagram, or the number of its lines if there are more than [`MAX_DIAGRAM_EVENTS`].
    pub(super) fn render(&self) -> Result<String, usize> {
        if self.line_count > MAX_DIAGRAM_EVENTS {
            return Err(self.line_count);
        }

        let mut text = String::from("sequenceDiagram\n");
        let names = self.participants();

        for name in &names {
            _ = writeln!(text, "  participant {name}");
        }

        // Mermaid writes a note over several participants as "first,last".
        let all_participants = match (names.first(), names.last()) {
            (Some(first), Some(last)) if first != last => format!("{first},{last}"),
            (Some(name), _) => name.clone(),
            (None, _) => return Ok(text + "  participant no_events\n"),
        };

        if self.logs_left_out > 0 {
            let count = format_count(self.logs_left_out, "earlier log line");
            _ = writeln!(text, "  Note over {all_participants}: {count} left out");
        }

        // Merge the log lines back between the other lines. The extra round is for those after the last line.
        let mut logs = self.logs.iter().peekable();
        for index in 0..=self.lines.len() {
            while let Some((_, log)) = logs.next_if(|(lines_before, _)| *lines_before == index) {
                _ = writeln!(text, "  {log}");
            }
            let Some(line) = self.lines.get(index) else { break };
            // `ALL` is a placeholder, because the participants were not yet known when the note was added.
            _ = writeln!(text, "  {}", line.replace("over ALL:", &format!("over {all_participants}:")));
        }
        Ok(text)
    }

    /// Returns the names of the clients, then those of the nodes.
    fn participants(&self) -> Vec<String> {
        let mut clients: Vec<_> = self.clients.iter().collect();
        let mut nodes: Vec<_> = self.nodes.iter().collect();
        clients.sort();
        nodes.sort();

        let mut names: Vec<String> = clients.iter().map(ToString::to_string).collect();
        names.extend(nodes.iter().map(ToString::to_string));
        names
    }
}

/// Returns the short, escaped description of a payload.
fn label(payload: &dyn Payload) -> String {
    escape(&describe_payload(payload, MAX_LABEL_CHARS))
}

/// Escapes characters that have a special meaning in Mermaid.
fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for c in text.chars() {
        match c {
            '#' | ';' | '<' | '>' | '%' | '&' | '`' | '$' | '\\' => _ = write!(escaped, "#{};", u32::from(c)),
            c => escaped.push(c),
        }
    }
    escaped
}
