//! A Mermaid sequence diagram: the messages between nodes and clients in order of time. The arrow of a dropped message ends in a cross.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use crate::base::id::{ClientId, NodeId};
use crate::base::time::Time;
use crate::sim::{Envelope, TraceEvent};
use crate::watch::descriptions::{brief, describe_drop_of, fault, seconds};

/// Maximum number of events in a diagram.
pub(super) const MAX_DIAGRAM_EVENTS: usize = 300;
/// Maximum length of a payload's description in characters.
const MAX_CHARS: usize = 48;

/// The lines of a diagram so far, and the nodes and clients that they name.
#[derive(Debug, Default)]
pub(super) struct Diagram {
    nodes: BTreeSet<NodeId>,
    clients: BTreeSet<ClientId>,
    lines: Vec<String>,
    count: usize,
}

impl Diagram {
    fn push(&mut self, push: String) {
        self.count += 1;
        if self.count <= MAX_DIAGRAM_EVENTS {
            self.lines.push(push);
        }
    }

    fn note(&mut self, now: Time, node: NodeId, text: &str) {
        self.nodes.insert(node);
        self.push(format!("Note over {node}: {} {text}", seconds(now)));
    }

    fn add_message(&mut self, envelope: &Envelope, arrow: &str, text: &str) {
        self.nodes.extend([envelope.src, envelope.dst]);
        self.push(format!("{}{arrow}{}: {}", envelope.src, envelope.dst, escape(text)));
    }

    fn add_participants(&mut self, add_participants: ClientId, node: NodeId) {
        self.nodes.insert(node);
        self.clients.insert(add_participants);
    }

    pub(super) fn add(&mut self, now: Time, event: &TraceEvent<'_>) {
        match event {
            TraceEvent::Deviates(index, deviation) => {
                self.push(format!(
                    "Note over ALL: {} deviation {index}: {}",
                    seconds(now),
                    escape(&deviation.to_string())
                ));
            }
            TraceEvent::FaultBegins(index, spec) => {
                self.push(format!(
                    "Note over ALL: {} begins: {}",
                    seconds(now),
                    escape(&fault(*index, spec))
                ));
            }
            TraceEvent::FaultEnds(index, spec) => {
                self.push(format!("Note over ALL: {} ends: {}", seconds(now), escape(&fault(*index, spec))));
            }
            TraceEvent::Start(_, 0) if now == Time::ZERO => {}
            TraceEvent::Start(node, _) => self.note(now, *node, "starts"),
            TraceEvent::Crash(node) => self.note(now, *node, "crashes"),
            TraceEvent::Wipe(node) => self.note(now, *node, "loses its disk"),
            TraceEvent::Pause(node) => self.note(now, *node, "is paused"),
            TraceEvent::Resume(node) => self.note(now, *node, "resumes"),
            TraceEvent::PauseEnds(node) => self.note(now, *node, "is not paused any more, but is down"),
            TraceEvent::Invoke(_, client, node, request, _) => {
                self.add_participants(*client, *node);
                self.push(format!("{client}->>{node}: {}", escape(&brief(*request, MAX_CHARS))));
            }
            TraceEvent::Response(_, client, node, Ok(answer)) => {
                self.add_participants(*client, *node);
                self.push(format!("{node}-->>{client}: {}", escape(&brief(*answer, MAX_CHARS))));
            }
            TraceEvent::Response(_, client, node, Err(rejection)) => {
                self.add_participants(*client, *node);
                self.push(format!("{node}-->>{client}: error {}", rejection.code_and_text().0));
            }
            TraceEvent::TimedOut(_, client, node) => {
                self.add_participants(*client, *node);
                self.push(format!("{node}--x{client}: no answer in time"));
            }
            TraceEvent::RequestDropped(_, client, node) => {
                self.add_participants(*client, *node);
                self.push(format!("{client}-x{node}: request dropped, {node} is down"));
            }
            TraceEvent::RequestUnread(_, client, node) => {
                self.add_participants(*client, *node);
                self.push(format!("{client}-x{node}: request dropped, {node} did not read it"));
            }
            TraceEvent::Late(_, client, node) => {
                self.add_participants(*client, *node);
                self.push(format!("{node}--x{client}: answer after the timeout"));
            }
            TraceEvent::Deliver(envelope, message) => {
                self.add_message(envelope, "->>", &brief(*message, MAX_CHARS))
            }
            TraceEvent::Drop(envelope, cause, message) => {
                self.add_message(
                    envelope,
                    "-x",
                    &format!("{} ({})", brief(*message, MAX_CHARS), describe_drop_of(*message, *cause)),
                );
            }
            TraceEvent::Asks(node, service, request) => {
                self.note(now, *node, &format!("asks {service}: {}", escape(&brief(*request, MAX_CHARS))));
            }
            TraceEvent::Told(node, service, answer) => {
                self.note(
                    now,
                    *node,
                    &format!("gets an answer from {service}: {}", escape(&brief(*answer, MAX_CHARS))),
                );
            }
            TraceEvent::AnswerDropped(node, service, answer) => {
                self.note(
                    now,
                    *node,
                    &format!("is down, answer of {service} dropped: {}", escape(&brief(*answer, MAX_CHARS))),
                );
            }
            // Timers and node events would be most of the diagram.
            TraceEvent::Request(..) | TraceEvent::Timer(..) | TraceEvent::Event(..) => {}
        }
    }

    /// Returns the diagram, or the number of its lines if there are more than [`MAX_DIAGRAM_EVENTS`].
    pub(super) fn render(&self) -> Result<String, usize> {
        if self.count > MAX_DIAGRAM_EVENTS {
            return Err(self.count);
        }
        let mut text = String::from("sequenceDiagram\n");
        let names =
            self.clients.iter().map(ClientId::to_string).chain(self.nodes.iter().map(NodeId::to_string));
        let names: Vec<String> = names.collect();
        names.iter().for_each(|name| _ = writeln!(text, "  participant {name}"));
        let span = match (names.first(), names.last()) {
            (Some(first), Some(last)) if first != last => format!("{first},{last}"),
            (Some(name), _) => name.clone(),
            (None, _) => return Ok(text + "  participant no_events\n"),
        };
        self.lines
            .iter()
            .for_each(|line| _ = writeln!(text, "  {}", line.replace("over ALL:", &format!("over {span}:"))));
        Ok(text)
    }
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
