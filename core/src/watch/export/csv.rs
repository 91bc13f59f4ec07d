//! A CSV table with one row for each event. It uses the event names of the trace (docs/formats.md).

use crate::base::text::csv_field;
use crate::base::time::Time;
use crate::node::wire::Payload;
use crate::sim::{Cause, Envelope, TraceEvent};
use crate::watch::descriptions::fault;
use crate::watch::recording::tag;
use crate::watch::trace::{DROP_ANSWER, cause_name, drop_cause_name};

/// The header row.
pub(super) const HEADER: &str = "at_ns,kind,src,dst,sent_ns,why,type,body\n";

/// The columns after the kind of the event.
#[derive(Default)]
struct CsvRow {
    src: String,
    dst: String,
    sent: String,
    why: String,
    tag: String,
    body: String,
}

impl CsvRow {
    fn between(src: impl ToString, dst: impl ToString) -> CsvRow {
        CsvRow { src: src.to_string(), dst: dst.to_string(), ..CsvRow::default() }
    }

    fn for_node(node: impl ToString) -> CsvRow {
        CsvRow { src: node.to_string(), ..CsvRow::default() }
    }

    fn with_body(self, payload: &dyn Payload) -> CsvRow {
        let body = payload.body();
        CsvRow { tag: tag(&body).into_owned(), body, ..self }
    }

    fn for_message(envelope: &Envelope) -> CsvRow {
        CsvRow { sent: envelope.sent.as_nanos().to_string(), ..CsvRow::between(envelope.src, envelope.dst) }
    }
}

/// Returns the row of an event.
pub(super) fn row(now: Time, event: &TraceEvent<'_>) -> String {
    let (kind, row) = match event {
        TraceEvent::Deviates(index, deviation) => {
            ("deviation", CsvRow { body: format!("deviation {index}, {deviation}"), ..CsvRow::default() })
        }
        TraceEvent::FaultBegins(index, spec) => {
            ("fault_begins", CsvRow { body: fault(*index, spec), ..CsvRow::default() })
        }
        TraceEvent::FaultEnds(index, spec) => {
            ("fault_ends", CsvRow { body: fault(*index, spec), ..CsvRow::default() })
        }
        TraceEvent::Start(node, _) => ("start", CsvRow::for_node(node)),
        TraceEvent::Crash(node) => ("crash", CsvRow::for_node(node)),
        TraceEvent::Wipe(node) => ("wipe", CsvRow::for_node(node)),
        TraceEvent::Pause(node) => ("pause", CsvRow::for_node(node)),
        TraceEvent::Resume(node) => ("resume", CsvRow::for_node(node)),
        TraceEvent::PauseEnds(node) => {
            ("resume", CsvRow { why: cause_name(Cause::Down).to_owned(), ..CsvRow::for_node(node) })
        }
        TraceEvent::Invoke(_, client, node, request, _) => {
            ("invoke", CsvRow::between(client, node).with_body(*request))
        }
        TraceEvent::Request(_, client, node) => ("request", CsvRow::between(client, node)),
        TraceEvent::RequestDropped(_, client, node) => ("drop_request", CsvRow::between(client, node)),
        TraceEvent::RequestUnread(_, client, node) => {
            let row = CsvRow::between(client, node);
            ("drop_request", CsvRow { why: cause_name(Cause::Unread).to_owned(), ..row })
        }
        TraceEvent::Response(_, client, node, Ok(answer)) => {
            ("ok", CsvRow::between(node, client).with_body(*answer))
        }
        TraceEvent::Response(_, client, node, Err(rejection)) => {
            ("error", CsvRow { body: rejection.describe(), ..CsvRow::between(node, client) })
        }
        TraceEvent::Late(_, client, node) => ("late", CsvRow::between(node, client)),
        TraceEvent::TimedOut(_, client, node) => ("timeout", CsvRow::between(client, node)),
        TraceEvent::Deliver(envelope, message) => {
            ("deliver", CsvRow::for_message(envelope).with_body(*message))
        }
        TraceEvent::Drop(envelope, cause, message) => (
            "drop",
            CsvRow {
                why: drop_cause_name(*message, *cause).to_owned(),
                ..CsvRow::for_message(envelope).with_body(*message)
            },
        ),
        TraceEvent::Asks(node, service, request) => {
            ("ask", CsvRow::between(node, service).with_body(*request))
        }
        TraceEvent::Told(node, service, answer) => {
            ("answer", CsvRow::between(service, node).with_body(*answer))
        }
        TraceEvent::AnswerDropped(node, service, answer) => {
            let row = CsvRow::between(service, node).with_body(*answer);
            (DROP_ANSWER, CsvRow { why: cause_name(Cause::Down).to_owned(), ..row })
        }
        TraceEvent::Timer(node, timer) => {
            ("timer", CsvRow { body: format!("{timer:?}"), ..CsvRow::for_node(node) })
        }
        TraceEvent::Event(node, event) => ("event", CsvRow::for_node(node).with_body(*event)),
    };
    let CsvRow { src, dst, sent, why, tag, body } = row;
    format!("{},{kind},{src},{dst},{sent},{why},{},{}\n", now.as_nanos(), csv_field(&tag), csv_field(&body))
}
