//! Turns the anomalies that the kafka judge finds into sentences for the report.

use super::log::KeyLog;
use super::rules::{Finding, LogAnomaly};
use super::{Entry, Response};
use crate::base::rounded::format_time;
use crate::workload::Outcome;

/// Maximum number of skipped messages that a sentence lists.
const MAX_LISTED_SKIPS: usize = 3;

/// Describes an anomaly in one sentence for the report.
pub(super) fn describe(finding: &Finding<'_>, log: &KeyLog<'_>) -> String {
    let Finding { kind, key, indexes, operation, .. } = finding;
    let index = indexes[0];
    let message = log.payload(index);
    let offsets = format_offsets(log, index);
    let send = describe_send(log, index);
    let poll = operation.map_or(String::new(), describe_poll);

    match kind {
        LogAnomaly::Invented => {
            format!("{poll} shows message {message} of key {key:?} at {offsets}, which no client sent")
        }
        LogAnomaly::G1a => {
            format!("{poll} shows message {message} of key {key:?}, although it was rejected: {send}")
        }
        LogAnomaly::G1cRealtime => format!("{poll} shows message {message} of key {key:?} before {send}"),
        LogAnomaly::InconsistentOffsets => describe_collision(finding, log),
        LogAnomaly::Duplicate => {
            format!("message {message} of key {key:?} was sent once, but has {offsets}: {send}")
        }
        LogAnomaly::LostWrite | LogAnomaly::Unseen => describe_loss(finding, log),
        LogAnomaly::NonmonotonicSend => {
            let client = operation.map_or(String::new(), |send| send.client.to_string());
            let second = log.payload(indexes[1]);
            let offsets = format!("{offsets} and {}", format_offsets(log, indexes[1]));
            format!(
                "{client} sent message {message} of key {key:?} first and then {second}, but they have {offsets}"
            )
        }
        LogAnomaly::IntPollSkip => {
            let (from, to) = format_step(log, indexes);
            let skipped = describe_skipped(log, indexes);
            format!("{poll} shows message {from} of key {key:?} and then {to}; {skipped}")
        }
        LogAnomaly::PollSkip => {
            let (from, to) = format_step(log, indexes);
            let skipped = describe_skipped(log, indexes);
            format!(
                "{poll} continues with message {to} of key {key:?}, although the last one that the client saw was {from}; {skipped}"
            )
        }
        LogAnomaly::SkippedStart => {
            let (skipped, first) = format_step(log, indexes);
            format!(
                "{poll} begins with message {first} of key {key:?}, although it asked for earlier ones; it skips {skipped}: {send}"
            )
        }
        LogAnomaly::IntNonmonotonicPoll => {
            let (from, to) = format_step(log, indexes);
            format!(
                "{poll} shows message {from} of key {key:?} and then {to}, which comes before it in the log"
            )
        }
        LogAnomaly::NonmonotonicPoll if index == indexes[1] => {
            let repeated = format_with_offsets(log, index);
            format!("{poll} shows message {repeated} of key {key:?} to the same client again")
        }
        LogAnomaly::NonmonotonicPoll => {
            let (from, to) = format_step(log, indexes);
            format!(
                "{poll} goes back to message {to} of key {key:?}, although the last one that the client saw was {from}"
            )
        }
    }
}

/// Describes an offset that several messages have.
fn describe_collision(finding: &Finding<'_>, log: &KeyLog<'_>) -> String {
    let key = finding.key;
    let offset = finding.offset.expect("a collision is found at an offset");
    let mut sends = Vec::new();
    for &index in &finding.indexes {
        sends.push(format!("{} ({})", log.payload(index), describe_send(log, index)));
    }
    format!("offset {offset} of key {key:?} was given to {} messages: {}", sends.len(), sends.join(" and "))
}

/// Describes an acknowledged message that no client polled.
fn describe_loss(finding: &Finding<'_>, log: &KeyLog<'_>) -> String {
    let key = finding.key;
    let index = finding.indexes[0];
    let is_first_at_its_offset = log.message(index).owned_ranks.is_some();
    let evidence = if finding.kind == LogAnomaly::Unseen {
        ""
    } else if is_first_at_its_offset {
        ", although later messages were polled"
    } else {
        ", although another message with the same offset was polled"
    };

    let ack = match log.message(index).send.map(|send| &send.outcome) {
        Some(Outcome::Ok(Response::SendOk { offset })) => format!(", which acknowledged offset {offset}"),
        _ => String::new(),
    };

    let message = log.payload(index);
    let send = describe_send(log, index);
    format!("message {message} of key {key:?} is lost: {send}{ack}, and no client ever polled it{evidence}")
}

/// Names a poll, like "c1's poll of n0 at 1.23 s".
fn describe_poll(poll: &Entry) -> String {
    format!("{}'s poll of {} at {}", poll.client, poll.node, format_time(poll.invoked.at))
}

/// Formats the two messages at `indexes`, which a client saw one after the other.
fn format_step(log: &KeyLog<'_>, indexes: &[usize]) -> (String, String) {
    (format_with_offsets(log, indexes[0]), format_with_offsets(log, indexes[1]))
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

/// Describes how the message at `index` was sent, like "c1 sent it to n0 at 1.23 s".
fn describe_send(log: &KeyLog<'_>, index: usize) -> String {
    match log.message(index).send {
        Some(Entry { client, node, invoked, .. }) => {
            format!("{client} sent it to {node} at {}", format_time(invoked.at))
        }
        None => "no client sent it".to_owned(),
    }
}

/// Describes the messages that a poll skipped between the two messages at `indexes`.
fn describe_skipped(log: &KeyLog<'_>, indexes: &[usize]) -> String {
    let skipped = log.messages_between(indexes[0], indexes[1]);
    let mut examples = Vec::new();
    for &index in skipped.iter().take(MAX_LISTED_SKIPS) {
        examples.push(format!("{}: {}", format_with_offsets(log, index), describe_send(log, index)));
    }

    let unlisted = skipped.len() - examples.len();
    let more_note = if unlisted == 0 { String::new() } else { format!(" and {unlisted} more") };
    format!("it skips {}{more_note}", examples.join(", "))
}
