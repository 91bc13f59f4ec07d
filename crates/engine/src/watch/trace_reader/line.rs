//! A line of a trace: parses it, and converts it to the event that it describes.

use std::borrow::Cow;
use std::fmt;

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::base::hash::hash_of;
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::text::{log_line, printable};
use crate::base::time::{Span, Time};
use crate::base::value::Value;
use crate::node::Rejection;
use crate::node::service::Service;
use crate::node::wire::Payload;
use crate::sim::deviations::Deviation;
use crate::sim::fault::{Fault, FaultKind, Partition};
use crate::sim::{Cause, Envelope, FileCall, FileOperation, Observer, PacketHost, TraceEvent};
use crate::watch::descriptions::Fields;
use crate::watch::trace::{CHANGE_LOST, CHECKS, DROP_ANSWER, FILE, LOG, PACKET, SPLIT, WAIT, cause_name};
use crate::workload::ReadOrWrite;

/// A line of any kind. Which fields are present depends on the kind.
#[derive(Deserialize)]
pub(super) struct TraceLine<'a> {
    #[serde(alias = "time")]
    at_ns: u64,
    #[serde(borrow)]
    pub(super) kind: Cow<'a, str>,
    #[serde(borrow)]
    node: Option<Cow<'a, str>>,
    #[serde(borrow)]
    src: Option<Cow<'a, str>>,
    #[serde(borrow)]
    dst: Option<Cow<'a, str>>,
    operation: Option<usize>,
    changes: Option<bool>,
    blocks: Option<bool>,
    incarnation: Option<u32>,
    /// Whether the node is down when its pause ends.
    #[serde(default)]
    pub(super) down: bool,
    #[serde(alias = "sent")]
    sent_ns: Option<u64>,
    #[serde(borrow, rename = "why")]
    drop_cause: Option<Cow<'a, str>>,
    #[serde(rename = "fault")]
    fault_index: Option<usize>,
    #[serde(rename = "what")]
    pub(super) fault: Option<Fault>,
    #[serde(rename = "deviation")]
    deviation_index: Option<usize>,
    #[serde(rename = "otherwise")]
    deviation: Option<Deviation>,
    #[serde(borrow)]
    timer: Option<Cow<'a, str>>,
    thread: Option<u32>,
    #[serde(borrow)]
    call: Option<Cow<'a, str>>,
    for_ns: Option<u64>,
    path: Option<String>,
    new_path: Option<String>,
    bytes: Option<u64>,
    #[serde(default)]
    offsets: Vec<u64>,
    error: Option<String>,
    waiter: Option<String>,
    awaited: Option<String>,
    since_ns: Option<u64>,
    code: Option<u64>,
    #[serde(borrow)]
    text: Option<Cow<'a, str>>,
    #[serde(borrow)]
    body: Option<&'a RawValue>,
    #[serde(borrow)]
    pub(super) result: Option<&'a RawValue>,
}

impl TraceLine<'_> {
    /// Converts a line of format 1 to the current format.
    ///
    /// Format 1 does not record whether a request is a write, so all requests except `read` are taken for
    /// writes.
    pub(super) fn migrate_from_1(&mut self) {
        self.kind = self.kind.replace('-', "_").into();
        if let Some(cause) = &mut self.drop_cause {
            *cause = cause.replace('-', "_").into();
        }

        if self.kind == "invoke" {
            #[derive(Deserialize)]
            struct Request<'a> {
                #[serde(borrow, rename = "type")]
                name: Cow<'a, str>,
            }
            let request = self.body.and_then(|body| serde_json::from_str::<Request<'_>>(body.get()).ok());
            self.changes = Some(request.is_none_or(|request| request.name != "read"));
        }
    }

    /// Checks that the cluster has all nodes that the line names, and that its fault or deviation is valid.
    pub(super) fn validate(&self, members: &Members) -> Result<(), String> {
        for name in [&self.node, &self.src, &self.dst].into_iter().flatten() {
            if parse_node(name).is_some_and(|node| node.0 >= members.id_count()) {
                return Err(format!("the cluster has no node {name}"));
            }
        }

        if let Some(deviation) = &self.deviation
            && let Some((_, text)) = deviation.validation_error(members)
        {
            return Err(text);
        }

        let Some(fault) = &self.fault else { return Ok(()) };
        if matches!(fault.fault, FaultKind::Partition(Partition::Drawn(_))) {
            return Err("the partition does not say which nodes were separated".to_owned());
        }
        match fault.validation_error(members) {
            Some((_, text)) => Err(text),
            None => Ok(()),
        }
    }

    fn node(&self) -> Option<NodeId> {
        parse_node(self.node.as_deref()?)
    }

    fn envelope(&self) -> Option<Envelope> {
        let src = parse_node(self.src.as_deref()?)?;
        let dst = parse_node(self.dst.as_deref()?)?;
        Some(Envelope { src, dst, sent: Time::from_nanos(self.sent_ns?) })
    }

    /// Returns the operation, the client and the node of a line that goes from a client to a node.
    fn request_ids(&self) -> Option<(usize, ClientId, NodeId)> {
        Some((self.operation?, parse_client(self.src.as_deref()?)?, parse_node(self.dst.as_deref()?)?))
    }

    /// Returns the operation, the client and the node of a line that goes from a node to a client.
    fn response_ids(&self) -> Option<(usize, ClientId, NodeId)> {
        Some((self.operation?, parse_client(self.dst.as_deref()?)?, parse_node(self.src.as_deref()?)?))
    }

    fn file_operation(&self) -> Option<FileOperation> {
        let call = FileCall::from_id(self.call.as_deref()?)?;
        let mut operation = FileOperation::new(call, log_line::clean(self.path.as_deref()?));
        operation.new_path = self.new_path.as_deref().map(log_line::clean);
        operation.bytes = self.bytes;
        operation.offsets.clone_from(&self.offsets);
        operation.error = self.error.as_deref().map(log_line::clean);
        Some(operation)
    }

    /// Passes the event of this line to the observer.
    /// Returns `None` if the kind is unknown, or a field is missing or invalid.
    pub(super) fn replay(&self, observer: &mut dyn Observer) -> Option<()> {
        let time = Time::from_nanos(self.at_ns);
        let src = self.src.as_deref();
        let dst = self.dst.as_deref();
        let drop_cause = self.drop_cause.as_deref();
        let payload = self.body.map(|body| TracePayload(body.get()));
        let body = payload.as_ref().map(|payload| payload as &dyn Payload);

        // Declared here because the event borrows from them.
        let (rejection, timer, log_text, file_operation, waiter, awaited);
        let event = match &*self.kind {
            "deviation" => TraceEvent::Deviates(self.deviation_index?, self.deviation.as_ref()?),
            "fault_begins" => TraceEvent::FaultBegins(self.fault_index?, self.fault.as_ref()?),
            "fault_ends" => TraceEvent::FaultEnds(self.fault_index?, self.fault.as_ref()?),
            "start" => TraceEvent::Start(self.node()?, self.incarnation?),
            "crash" => TraceEvent::Crash(self.node()?),
            "wipe" => TraceEvent::Wipe(self.node()?),
            "pause" => TraceEvent::Pause(self.node()?),
            "resume" if self.down => TraceEvent::PauseEnds(self.node()?),
            "resume" => TraceEvent::Resume(self.node()?),
            "invoke" => {
                let (operation, client, node) = self.request_ids()?;
                let access = if self.changes? { ReadOrWrite::Changes } else { ReadOrWrite::Reads };
                TraceEvent::Invoke(operation, client, node, body?, access)
            }
            "request" => {
                let (operation, client, node) = self.request_ids()?;
                TraceEvent::Request(operation, client, node)
            }
            "drop_request" => {
                let (operation, client, node) = self.request_ids()?;
                if drop_cause == Some(cause_name(Cause::Unread)) {
                    TraceEvent::RequestUnread(operation, client, node)
                } else {
                    TraceEvent::RequestDropped(operation, client, node)
                }
            }
            "timeout" => {
                let (operation, client, node) = self.request_ids()?;
                TraceEvent::TimedOut(operation, client, node)
            }
            "ok" => {
                let (operation, client, node) = self.response_ids()?;
                TraceEvent::Response(operation, client, node, Ok(body?))
            }
            "error" => {
                let (operation, client, node) = self.response_ids()?;
                rejection = Rejection::from_code(self.code?, self.text.as_deref()?.to_owned());
                TraceEvent::Response(operation, client, node, Err(&rejection))
            }
            "late" => {
                let (operation, client, node) = self.response_ids()?;
                TraceEvent::Late(operation, client, node)
            }
            "deliver" => TraceEvent::Deliver(self.envelope()?, body?),
            "drop" => TraceEvent::Drop(self.envelope()?, parse_cause(drop_cause?, self.fault_index)?, body?),
            "ask" => TraceEvent::Asks(parse_node(src?)?, Service::from_name(dst?)?, body?),
            "answer" => TraceEvent::Told(parse_node(dst?)?, Service::from_name(src?)?, body?),
            DROP_ANSWER => TraceEvent::AnswerDropped(parse_node(dst?)?, Service::from_name(src?)?, body?),
            "sync" => TraceEvent::Sync { node: self.node()?, blocks: self.blocks? },
            "synced" => TraceEvent::Synced { node: self.node()?, blocks: self.blocks? },
            "writes_lost" if self.text.is_some() => {
                log_text = printable(self.text.as_deref()?);
                TraceEvent::FilesLost(self.node()?, &log_text)
            }
            CHANGE_LOST => {
                log_text = printable(self.text.as_deref()?);
                TraceEvent::ChangeLost(self.node()?, &log_text)
            }
            SPLIT => {
                log_text = log_line::clean(self.text.as_deref()?);
                TraceEvent::Split(self.node()?, &log_text)
            }
            "writes_lost" => TraceEvent::WritesLost(self.node()?),
            "stall" => {
                let call = self.call.as_deref()?;
                let lasts = Span::from_nanos(self.for_ns?);
                TraceEvent::Stall { node: self.node()?, thread: self.thread?, call, lasts }
            }
            "timer" => {
                timer = TimerName(self.timer.as_deref()?);
                TraceEvent::Timer(self.node()?, &timer)
            }
            "event" => TraceEvent::Event(self.node()?, body?),
            LOG => {
                log_text = log_line::clean(self.text.as_deref()?);
                TraceEvent::Log(self.node()?, &log_text)
            }
            FILE => {
                file_operation = self.file_operation()?;
                TraceEvent::File(self.node()?, &file_operation)
            }
            WAIT => {
                waiter = log_line::clean(self.waiter.as_deref()?);
                awaited = log_line::clean(self.awaited.as_deref()?);
                let since = self.since_ns.map(Time::from_nanos);
                TraceEvent::Wait { node: self.node()?, waiter: &waiter, awaited: &awaited, since }
            }
            PACKET => {
                let sent = Time::from_nanos(self.sent_ns?);
                TraceEvent::Packet { src: parse_host(src?)?, dst: parse_host(dst?)?, sent, body: body? }
            }
            _ => return None,
        };

        observer.see(time, &event);
        Some(())
    }
}

fn parse_node(name: &str) -> Option<NodeId> {
    name.parse().ok()
}

fn parse_client(name: &str) -> Option<ClientId> {
    name.strip_prefix('c')?.parse().ok().map(ClientId)
}

fn parse_host(name: &str) -> Option<PacketHost> {
    if name == CHECKS {
        return Some(PacketHost::Checks);
    }
    parse_client(name).map(PacketHost::Client).or_else(|| parse_node(name).map(PacketHost::Node))
}

/// Parses the `why` field of a drop.
/// The cause "cut" also needs `fault`, the index of the fault that cut the link.
fn parse_cause(why: &str, fault: Option<usize>) -> Option<Cause> {
    use Cause::{Absent, CrashedWhilePaused, Down, Loss, QueueFull, TooLong, UnderWay, Unread};
    let causes = [Loss, Down, CrashedWhilePaused, Absent, Unread, UnderWay, QueueFull, TooLong];
    causes.into_iter().chain(fault.map(Cause::Cut)).find(|cause| cause_name(*cause) == why)
}

/// The name of a timer. Its `Debug` output is the name itself.
struct TimerName<'a>(&'a str);

impl fmt::Debug for TimerName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

/// A payload that was read from a trace, as JSON.
#[derive(Debug)]
struct TracePayload<'a>(&'a str);

impl Payload for TracePayload<'_> {
    fn write(&self, text: &mut Vec<u8>) {
        text.extend_from_slice(self.0.as_bytes());
    }

    fn mentions(&self, value: &Value) -> bool {
        mentions(self.0, value)
    }

    fn hashed(&self) -> u64 {
        hash_of(self.0)
    }
}

/// Returns whether a JSON text contains the value at any depth. Fields named "type" are not searched.
fn mentions(json: &str, value: &Value) -> bool {
    if Value::parse(json).is_ok_and(|parsed| parsed == *value) {
        return true;
    }
    if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) {
        return items.iter().any(|item| mentions(item.get(), value));
    }

    let fields = serde_json::from_str::<Fields<'_>>(json).unwrap_or_default();
    fields.iter().any(|(key, item)| key != "type" && mentions(item.get(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_found_at_any_depth() {
        let body = r#"{"type": "tell", "messages": [{"message": 100.0, "hops": 3}]}"#;
        let finds = |text: &str| mentions(body, &Value::parse(text).unwrap());
        assert!(finds("1e2") && finds("3") && !finds("100") && !finds("\"tell\""));
    }
}
