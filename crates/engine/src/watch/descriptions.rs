//! Short descriptions of payloads, faults, dropped messages and timestamps, for reports and transcripts.
//!
//! This module knows no protocol: it describes a payload by its type and its fields.

use serde_json::value::RawValue;

use crate::base::hash::IndexMap;
use crate::base::id::NodeSet;
pub use crate::base::rounded::format_seconds;
use crate::base::rounded::{format_span, format_time};
use crate::base::text::{format_thousands, printable, truncate_chars};
use crate::base::time::{Span, Time};
use crate::node::wire::Payload;
use crate::sim::Cause;
use crate::sim::fault::program::{program_fault, words};
use crate::sim::fault::{Busy, Fault, FaultKind, Group, Partition, Skew};
use crate::sim::network::LinkOverride;

pub mod bodies;
pub mod carried;
pub mod digits;

use carried::CarriedText;
use digits::{round_link, round_offset, round_ratio, round_span};

/// Returns a payload's type and its fields that are not null, cut to `max_chars` characters.
pub fn describe_payload(payload: &dyn Payload, max_chars: usize) -> String {
    let body = payload.body();
    // For a frame of a connection, describe the message in it.
    let body = carried::strip_frame(&body);
    // A payload that carries its own text, such as the `Debug` text of an `Opaque`, is shown by that text.
    if let Ok(json_fields) = serde_json::from_str(&body)
        && let Some(CarriedText { head, fields }) = carried::read_text(&json_fields)
    {
        return truncate_chars(format!("{head} {}", fields.join(", ")).trim(), max_chars).into_owned();
    }

    let (tag, mut fields) = tag_and_fields(&body);
    if is_packet(&body) {
        // For a socket packet, show only the data: the decoded content, or else the raw text.
        fields.retain(|(key, _)| key == "content" || key == "text");
        fields.truncate(1);
    }

    let text = match (tag.as_str(), fields.as_slice()) {
        ("", []) => compact_json(&body),
        ("", fields) => join_fields(fields),
        (tag, []) => tag.to_owned(),
        (tag, [(_, value)]) => format!("{tag} {value}"),
        (tag, fields) => format!("{tag} {}", join_fields(fields)),
    };

    truncate_chars(&printable(&text), max_chars).into_owned()
}

/// Returns whether a JSON body is that of a packet on a simulated socket.
fn is_packet(body: &str) -> bool {
    serde_json::from_str::<Fields<'_>>(body).is_ok_and(|fields| fields.contains_key("packet_header"))
}

/// Returns a payload's type, or "message" if it has none.
pub fn payload_type(payload: &dyn Payload) -> String {
    match tag_and_fields(&payload.body()) {
        (tag, _) if tag.is_empty() => "message".to_owned(),
        (tag, _) => printable(&tag),
    }
}

/// The fields of a JSON object in their order, with unparsed values.
pub type Fields<'a> = IndexMap<String, &'a RawValue>;

/// Splits a JSON object into its `type` ("" if missing) and its other non-null fields, as (key, compact
/// value).
fn tag_and_fields(body: &str) -> (String, Vec<(String, String)>) {
    let fields: Fields<'_> = serde_json::from_str(body).unwrap_or_default();
    let tag = fields.get("type").map_or("", |tag| tag.get().trim_matches('"')).to_owned();
    (tag, data_fields(fields))
}

/// Returns the non-null fields other than `type`, as (key, compact value).
fn data_fields(fields: Fields<'_>) -> Vec<(String, String)> {
    let fields = fields.into_iter().filter(|(key, value)| key != "type" && value.get() != "null");
    fields.map(|(key, value)| (key, compact_json(value.get()))).collect()
}

fn join_fields(fields: &[(String, String)]) -> String {
    fields.iter().map(|(key, value)| format!("{key} {value}")).collect::<Vec<_>>().join(", ")
}

/// Returns JSON in a short form for people: `{"term": 3, "leader": "n1"}` becomes `{term 3, leader n1}`.
/// Null fields and the field `type` are left out, at every depth.
fn compact_json(json: &str) -> String {
    if let Ok(fields) = serde_json::from_str::<Fields<'_>>(json) {
        return format!("{{{}}}", join_fields(&data_fields(fields)));
    }

    let unquoted = json.trim_matches('"');
    match serde_json::from_str::<Vec<&RawValue>>(json) {
        Ok(items) => {
            let items: Vec<String> = items.iter().map(|item| compact_json(item.get())).collect();
            format!("[{}]", items.join(", "))
        }
        // The name of a node needs no quotes.
        Err(_) if unquoted.parse::<rumormill_node::NodeId>().is_ok() => unquoted.to_owned(),
        Err(_) => json.to_owned(),
    }
}

/// Iterates over the losses that the text of a [`FilesLost`](crate::sim::TraceEvent::FilesLost) lists.
pub fn split_losses(text: &str) -> impl Iterator<Item = &str> {
    text.split("; ")
}

/// Joins losses to a phrase: "a, b and c" for up to three, and "a, b and 5 other changes" for more.
pub fn summarize_losses<'a>(losses: impl Iterator<Item = &'a str>) -> String {
    const MAX_NAMED: usize = 3;
    let losses: Vec<_> = losses.into_iter().collect();
    if losses.len() > MAX_NAMED {
        // The count takes the place of the last name.
        let (named, others) = losses.split_at(MAX_NAMED - 1);
        return format!("{} and {} other changes", named.join(", "), format_thousands(others.len() as u64));
    }

    match losses.split_last() {
        Some((last, first)) if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        Some(_) | None => losses.concat(),
    }
}

/// Describes the stall of a thread: "thread 3 stalls for 4 ms before write".
pub fn describe_stall(thread: u32, call: &str, lasts: Span) -> String {
    format!("thread {thread} stalls for {} before {}", format_span(lasts), printable(call))
}

/// Describes a wait: "3 threads waiting for a lock since 6.27 s".
pub fn describe_wait(waiter: &str, awaited: &str, since: Option<Time>) -> String {
    let since = since.map(|time| format!(" since {}", format_time(time)));
    format!("{waiter} waiting for {awaited}{}", since.unwrap_or_default())
}

/// Describes a fault by its index in the schedule, its kind and the affected nodes: "fault 2, crash n1".
pub fn fault(index: usize, fault: &Fault) -> String {
    format!("fault {index}, {}", fault_without_index(fault))
}

/// Describes a fault by its kind, the affected nodes and its parameters: "crash n1". Long texts are cut.
pub fn fault_without_index(fault: &Fault) -> String {
    const MAX_TARGET_CHARS: usize = 60;
    let targets = match &fault.fault {
        FaultKind::Partition(Partition::Groups(groups)) => {
            groups.iter().map(describe_group).collect::<Vec<_>>().join(" | ")
        }
        FaultKind::Partition(Partition::Ring { ring }) => format!("ring {ring}"),
        FaultKind::Partition(Partition::Drawn(_)) => "drawn".to_owned(),
        FaultKind::Cut { from, to } | FaultKind::Hold { from, to } => format!("{from} to {to}"),
        FaultKind::Link(change) => describe_link_change(&round_link(change)),
        FaultKind::Crash(nodes)
        | FaultKind::Wipe(nodes)
        | FaultKind::Pause(nodes)
        | FaultKind::Kill(nodes)
        | FaultKind::Join(nodes)
        | FaultKind::PauseClients(nodes)
        | FaultKind::Suspend(nodes) => nodes.to_string(),
        FaultKind::CutClients(cut) => cut.describe(),
        program_fault!() => {
            let text = words::describe_beginning(&fault.fault);
            return truncate_chars(&text, 2 * MAX_TARGET_CHARS).into_owned();
        }
        FaultKind::Action(action) => format!("{} on {}", printable(&action.name), action.nodes),
        FaultKind::Disk(disks) if disks.fails => format!("{}, syncs fail", disks.nodes),
        FaultKind::Disk(disks) => {
            let sync_time = disks.sync.map_or_default(|time| round_span(time.typical()));
            format!("{}, a sync takes about {sync_time}", disks.nodes)
        }
        FaultKind::Stall(stall) => {
            format!("{}, one call in {} for up to {}", stall.nodes, stall.one_in, round_span(stall.longest))
        }
        FaultKind::Aimed(aimed) => {
            format!("{}, {}, down for {}", aimed.nodes, aimed.description(), format_span(aimed.down))
        }
        FaultKind::Busy(Busy { nodes, every }) => format!("{nodes}, an input every {}", round_span(*every)),
        FaultKind::Skew(Skew { nodes, offset, rate }) => {
            format!("{nodes}, offset {}, rate {:?}", round_offset(*offset), round_ratio(rate.as_f64()))
        }
    };

    format!("{} {}", fault.fault.name(), truncate_chars(&targets, MAX_TARGET_CHARS))
}

fn describe_group(group: &Group) -> String {
    match group {
        Group::Nodes(nodes) => nodes.to_string(),
        Group::Rest => "the rest".to_owned(),
    }
}

/// Returns the fields of a change of links without braces and quotes, and with the labels of its nodes.
fn describe_link_change(change: &LinkOverride) -> String {
    let json = serde_json::to_string(change).expect("a change of links can be written as JSON");
    let unquoted = compact_json(&json).replace('"', "");

    // The JSON has the ids of nodes. Print each word that is a set of nodes again, so that it gets their
    // labels. A dot does not end a word, because of ranges such as "n0..n2".
    let is_delimiter = |c: char| !c.is_ascii_alphanumeric() && c != '.';
    let mut text = String::new();
    for piece in unquoted.split_inclusive(is_delimiter) {
        let (word, delimiter) = piece.split_at(piece.find(is_delimiter).unwrap_or(piece.len()));
        match word.parse::<NodeSet>() {
            Ok(nodes) => text += &nodes.to_string(),
            Err(_) => text += word,
        }
        text += delimiter;
    }

    let without_braces = text.strip_prefix('{').and_then(|text| text.strip_suffix('}'));
    without_braces.unwrap_or(&text).to_owned()
}

/// Returns why a message was dropped. If it was not sent, the words can follow "it".
pub fn describe_drop(cause: Cause) -> String {
    match cause {
        Cause::Loss => "lost".to_owned(),
        Cause::Cut(fault) => format!("cut by fault {fault}"),
        Cause::Down => "receiver down".to_owned(),
        Cause::CrashedWhilePaused => "receiver went down before handling it".to_owned(),
        Cause::Absent => "receiver absent".to_owned(),
        Cause::Unread => "receiver did not read it".to_owned(),
        Cause::UnderWay => "still in flight at the end of the run".to_owned(),
        Cause::QueueFull => "waited too long for bandwidth".to_owned(),
        Cause::TooLong => "exceeded network.longest".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use rumormill_protocols::flood::{Message, Receipt, Told};

    use super::*;
    use crate::base::value::Value;
    use crate::workload::broadcast::{Event, Request};

    #[test]
    fn payloads_are_described_by_type_and_fields() {
        let entry = |hops| Told { message: Value::from(3), hops };
        let tell = |messages: Vec<_>, receipt| Message::Tell { messages: messages.into(), receipt };
        let receipt = Receipt { disk: 12, numbers: vec![1, 2].into() };
        assert_eq!(describe_payload(&Request::Read, 80), "read");
        assert_eq!(describe_payload(&Request::Broadcast { message: Value::from(3) }, 80), "broadcast 3");
        assert_eq!(describe_payload(&tell(vec![entry(None)], None), 80), "tell [{message 3}]");
        assert_eq!(
            describe_payload(&tell(vec![entry(Some(1))], Some(receipt)), 80),
            "tell messages [{message 3, hops 1}], receipt {disk 12, numbers [1, 2]}"
        );

        let delivered = Event::Delivered { value: Value::from(3), hops: 1 };
        assert_eq!(describe_payload(&delivered, 80), "delivered value 3, hops 1");
        assert_eq!(describe_payload(&vec![1, 2, 3], 80), "[1, 2, 3]");
        assert_eq!(describe_payload(&(0..100).collect::<Vec<_>>(), 12), "[0, 1, 2, ..");
        assert_eq!(payload_type(&tell(vec![entry(None)], None)), "tell");
    }
}
