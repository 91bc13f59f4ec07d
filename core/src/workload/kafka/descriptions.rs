//! Describes the findings of the judge for logs in sentences.

use super::log::KeyLog;
use super::rules::{Finding, LogAnomaly};
use super::{Kafka, Response};
use crate::workload::{EntryOf, Outcome};

type Entry = EntryOf<Kafka>;

/// Maximum number of skipped messages that a sentence lists.
const MAX_LISTED_SKIPS: usize = 3;

/// Describes an anomaly in one sentence for the report.
pub(super) fn describe(finding: &Finding<'_>, log: &KeyLog<'_>) -> String {
    let Finding { kind, key, indexes, operation, .. } = finding;
    let index = indexes[0];
    let message = |index: usize| log.payload(index);
    let message_pair = || (format_with_offsets(log, index), format_with_offsets(log, indexes[1]));
    let of_key = format!("of key {key:?}");
    let poll = operation.map_or(String::new(), |poll| {
        format!("{}'s poll of {} at {}", poll.client, poll.node, poll.invoked.at)
    });
    match kind {
        LogAnomaly::Invented => {
            let location = format_offsets(log, index);
            format!("{poll} shows message {} {of_key} at {location}, which no client sent", message(index))
        }
        LogAnomaly::G1a => {
            let send = describe_send(log, index);
            format!("{poll} shows message {} {of_key}, although it was rejected: {send}", message(index))
        }
        LogAnomaly::G1cRealtime => {
            let send = describe_send(log, index);
            format!("{poll} shows message {} {of_key} before {send}", message(index))
        }
        LogAnomaly::InconsistentOffsets => {
            let [a, b] = [index, indexes[1]].map(|index| &log.message(index).offsets);
            let shared = a.iter().find(|offset| b.contains(offset));
            let offset = shared.map_or(String::new(), i64::to_string);
            let sends =
                indexes.iter().map(|index| format!("{} ({})", message(*index), describe_send(log, *index)));
            let sends: Vec<String> = sends.collect();
            let sends = sends.join(" and ");
            format!("offset {offset} {of_key} was given to {} messages: {sends}", indexes.len())
        }
        LogAnomaly::Duplicate => {
            let (location, send) = (format_offsets(log, index), describe_send(log, index));
            format!("message {} {of_key} was sent once, but has {location}: {send}", message(index))
        }
        LogAnomaly::LostWrite => {
            let evidence = match log.message(index).own_ranks {
                Some(_) => "later messages were polled",
                None => "another message with the same offset was polled",
            };
            format!(
                "message {} {of_key} is lost: {}, and no client ever polled it, although {evidence}",
                message(index),
                describe_ack(log, index)
            )
        }
        LogAnomaly::Unseen => format!(
            "message {} {of_key} is lost: {}, and no client ever polled it",
            message(index),
            describe_ack(log, index)
        ),
        LogAnomaly::NonmonotonicSend => {
            let client = operation.map_or(String::new(), |send| send.client.to_string());
            let (first, second) = (message(index), message(indexes[1]));
            let offsets = [index, indexes[1]].map(|index| format_offsets(log, index)).join(" and ");
            format!("{client} sent message {first} {of_key} first and then {second}, but they have {offsets}")
        }
        LogAnomaly::IntPollSkip => {
            let (from, to) = message_pair();
            format!("{poll} shows message {from} {of_key} and then {to}; {}", describe_skipped(log, indexes))
        }
        LogAnomaly::PollSkip => {
            let (from, to) = message_pair();
            format!(
                "{poll} continues with message {to} {of_key}, although the last one that the client saw was {from}; {}",
                describe_skipped(log, indexes)
            )
        }
        LogAnomaly::IntNonmonotonicPoll => {
            let (from, to) = message_pair();
            format!("{poll} shows message {from} {of_key} and then {to}, which comes before it in the log")
        }
        LogAnomaly::NonmonotonicPoll if index == indexes[1] => {
            format!(
                "{poll} shows message {} {of_key} to the same client again",
                format_with_offsets(log, index)
            )
        }
        LogAnomaly::NonmonotonicPoll => {
            let (from, to) = message_pair();
            format!(
                "{poll} goes back to message {to} {of_key}, although the last one that the client saw was {from}"
            )
        }
    }
}

/// Formats the message at `index` like "3 (offset 2)".
fn format_with_offsets(log: &KeyLog<'_>, index: usize) -> String {
    format!("{} ({})", log.payload(index), format_offsets(log, index))
}

/// Formats the offsets of the message at `index` like "offset 2" or "offsets 2 and 5".
fn format_offsets(log: &KeyLog<'_>, index: usize) -> String {
    let offsets: Vec<String> = log.message(index).offsets.iter().map(i64::to_string).collect();
    match &offsets[..] {
        [] => "no known offset".to_owned(),
        [only] => format!("offset {only}"),
        several => format!("offsets {}", several.join(" and ")),
    }
}

/// Describes how the message at `index` was sent, like "c1 sent it to n0 at 1.234s".
fn describe_send(log: &KeyLog<'_>, index: usize) -> String {
    match log.message(index).send {
        Some(Entry { client, node, invoked, .. }) => format!("{client} sent it to {node} at {}", invoked.at),
        None => "no client sent it".to_owned(),
    }
}

/// Describes a send and its acknowledgement, like "c1 sent it to n0 at 1.234s, which acknowledged offset 3".
fn describe_ack(log: &KeyLog<'_>, index: usize) -> String {
    let send = describe_send(log, index);
    match log.message(index).send.map(|send| &send.outcome) {
        Some(Outcome::Ok(Response::SendOk { offset })) => {
            format!("{send}, which acknowledged offset {offset}")
        }
        _ => send,
    }
}

/// Describes the messages that a poll skipped: those between the two messages at `indexes`.
fn describe_skipped(log: &KeyLog<'_>, indexes: &[usize]) -> String {
    let skipped = log.between(indexes[0], indexes[1]);
    let listed = skipped.iter().take(MAX_LISTED_SKIPS).map(|index| {
        let send = describe_send(log, *index);
        format!("{}: {send}", format_with_offsets(log, *index))
    });
    let listed: Vec<String> = listed.collect();
    let more = match skipped.len().saturating_sub(MAX_LISTED_SKIPS) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    format!("it skips {}{more}", listed.join(", "))
}
