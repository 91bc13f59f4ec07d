//! Exports a run to the formats of other programs: CSV, Mermaid, and trace events for Perfetto and Chrome.
//!
//! CSV and trace events are written while the run goes on. A Mermaid diagram is written at the end.

use std::io::{self, Write};

use rumormill_diagram::transcript::Window;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::watch::event_fields::EventFields;
use rumormill_node::time::Time;
use rumormill_node::value::Value;

mod csv;
mod mermaid;
mod perfetto;

/// A format that another program reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// A table with a row for each event (RFC 4180).
    Csv,
    /// A sequence diagram, which many sites draw in
    /// Markdown: <https://mermaid.js.org/syntax/sequenceDiagram.html>
    Mermaid,
    /// The trace events that Perfetto and Chrome read: ui.perfetto.dev, chrome://tracing.
    Perfetto,
}

/// A filter for the events that are exported.
#[derive(Clone, Debug)]
pub struct Part {
    /// The time range of the exported events, and optionally the node that they must involve.
    pub window: Window,
    /// If set, keeps only the messages, requests and node events that mention this value, and drops all
    /// responses, timers and annotations.
    pub value: Option<Value>,
}

/// An observer that exports a run.
///
/// The first write error stops the output. [`finish`](Exporter::finish) returns it.
#[expect(missing_debug_implementations, reason = "a writer need not be printable")]
pub struct Exporter<W: Write> {
    out: W,
    filter: Part,
    state: FormatState,
    error: Option<io::Error>,
}

enum FormatState {
    Csv,
    Mermaid(mermaid::Diagram),
    Perfetto(perfetto::PerfettoEncoder),
}

impl<W: Write> Exporter<W> {
    /// Creates an exporter and writes the beginning of the file.
    pub fn new(out: W, format: Format, filter: Part) -> Exporter<W> {
        let (state, header) = match format {
            Format::Csv => (FormatState::Csv, csv::HEADER),
            Format::Mermaid => (FormatState::Mermaid(Default::default()), ""),
            Format::Perfetto => (FormatState::Perfetto(Default::default()), perfetto::HEADER),
        };
        let mut exporter = Exporter { out, filter, state, error: None };
        exporter.write(header);
        exporter
    }

    fn write(&mut self, text: &str) {
        if self.error.is_none() {
            self.error = self.out.write_all(text.as_bytes()).err();
        }
    }

    /// Writes the rest of the file after the run.
    ///
    /// # Errors
    /// The first write error, or [`ExportError::TooMuch`] if the format cannot hold all events.
    pub fn finish(mut self) -> Result<(), ExportError> {
        let trailer = match &mut self.state {
            FormatState::Csv => String::new(),
            FormatState::Mermaid(diagram) => diagram.render().map_err(ExportError::TooMuch)?,
            FormatState::Perfetto(encoder) => encoder.finish(),
        };
        self.write(&trailer);

        match self.error {
            Some(error) => Err(error.into()),
            None => self.out.flush().map_err(ExportError::from),
        }
    }
}

/// Why a run could not be exported.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// An I/O error.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The diagram would have this number of lines, which is more than the format allows.
    #[error(
        "{0} events are too many for a sequence diagram, which has at most {most}; select fewer with --from, --until, --node \
         or --value",
        most = mermaid::MAX_DIAGRAM_EVENTS
    )]
    TooMuch(usize),
}

impl Part {
    fn matches(&self, now: Time, event: &TraceEvent<'_>) -> bool {
        let Window { from, until, node } = self.window;
        let fields = EventFields::from_event(event);
        (from..=until).contains(&now)
            && node.is_none_or(|node| fields.involves(node))
            && self.value.as_ref().is_none_or(|value| matches_value(event, &fields, value))
    }
}

/// Returns whether an event passes the filter [`Part::value`].
/// An event with a body passes if the body mentions `value`. Responses, timers and annotations never pass.
fn matches_value(event: &TraceEvent<'_>, fields: &EventFields<'_>, value: &Value) -> bool {
    if event.is_annotation() || matches!(event, TraceEvent::Response(..) | TraceEvent::Timer(..)) {
        return false;
    }
    match fields.body {
        Some(body) => body.mentions(value),
        // Of the events without a body, faults and crashes stay, and the steps of client operations do not.
        None => fields.operation.is_none(),
    }
}

impl<W: Write> Observer for Exporter<W> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if !self.filter.matches(now, event) {
            return;
        }
        match &mut self.state {
            FormatState::Csv => self.write(&csv::format_row(now, event)),
            FormatState::Mermaid(diagram) => diagram.add(now, event),
            FormatState::Perfetto(encoder) => {
                let lines = encoder.encode(now, event);
                self.write(&lines);
            }
        }
    }
}

#[cfg(test)]
mod tests;
