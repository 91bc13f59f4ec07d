//! A CSV table with one row for each event. It uses the event names of the trace (docs/reference/formats.md).

use rumormill_engine::base::text::csv_field;
use rumormill_engine::sim::{Cause, TraceEvent};
use rumormill_engine::watch::descriptions::{describe_wait, fault};
use rumormill_engine::watch::event_fields::EventFields;
use rumormill_engine::watch::trace::cause_name;
use rumormill_node::time::Time;
use rumormill_node::wire::Payload;
use rumormill_programs::recording::body_type;

pub(super) const HEADER: &str = "at_ns,kind,src,dst,sent_ns,why,type,body\n";

/// Formats an event as a row with the columns of [`HEADER`].
pub(super) fn format_row(now: Time, event: &TraceEvent<'_>) -> String {
    let EventFields { kind, src, dst, dropped, body, .. } = EventFields::from_event(event);
    let src = src.map_or_default(|src| src.to_string());
    let dst = dst.map_or_default(|dst| dst.to_string());
    let sent_ns = match event {
        TraceEvent::Deliver(envelope, _) | TraceEvent::Drop(envelope, ..) => {
            envelope.sent.as_nanos().to_string()
        }
        TraceEvent::Packet { sent, .. } => sent.as_nanos().to_string(),
        _ => String::new(),
    };

    let drop_cause = match *event {
        TraceEvent::Drop(_, cause, _) => cause_name(cause),
        // This event has the kind "resume". The column `why` tells it from a resume of a node that is up.
        TraceEvent::PauseEnds(_) => cause_name(Cause::Down),
        // The kind "drop_request" without a cause means that the node is down. Only "unread" is written.
        TraceEvent::RequestDropped(..) => "",
        _ => dropped.map_or("", cause_name),
    };

    let body = body.map(Payload::body);
    let type_name = body.as_deref().map_or_default(body_type).into_owned();
    // For events without a payload, the column `body` holds a description, if they have one.
    let body = match *event {
        TraceEvent::Deviates(index, deviation) => format!("deviation {index}, {deviation}"),
        TraceEvent::FaultBegins(index, spec) | TraceEvent::FaultEnds(index, spec) => fault(index, spec),
        TraceEvent::Response(.., Err(rejection)) => rejection.to_string(),
        TraceEvent::Timer(_, timer) => format!("{timer:?}"),
        TraceEvent::File(_, operation) => operation.to_string(),
        TraceEvent::Wait { waiter, awaited, since, .. } => describe_wait(waiter, awaited, since),
        TraceEvent::Log(_, text)
        | TraceEvent::FilesLost(_, text)
        | TraceEvent::ChangeLost(_, text)
        | TraceEvent::Split(_, text) => text.to_owned(),
        _ => body.unwrap_or_default(),
    };

    let type_name = csv_field(&type_name);
    let body = csv_field(&body);
    format!("{},{kind},{src},{dst},{sent_ns},{drop_cause},{type_name},{body}\n", now.as_nanos())
}
