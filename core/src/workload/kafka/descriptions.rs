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
    let Finding { kind, key, indexes, operation, offset, .. } = finding;
    let index = indexes[0];
    let message = log.payload(index);
    let with_offsets = |position: usize| format_with_offsets(log, indexes[position]);
    let offsets = || format_offsets(log, index);
    let send = describe_send(log, index);
    let poll = operation.map_or(String::new(), |poll| {
        format!("{}'s poll of {} at {}", poll.client, poll.node, format_time(poll.invoked.at))
    });

    match kind {
        LogAnomaly::Invented => {
            format!("{poll} shows message {message} of key {key:?} at {}, which no client sent", offsets())
        }
        LogAnomaly::G1a => {
            format!("{poll} shows message {message} of key {key:?}, although it was rejected: {send}")
        }
        LogAnomaly::G1cRealtime => format!("{poll} shows message {message} of key {key:?} before {send}"),
        LogAnomaly::InconsistentOffsets => {
            let offset = offset.expect("a collision is found at an offset");
            let describe =
                |index: &usize| format!("{} ({})", log.payload(*index), describe_send(log, *index));
            let sends = indexes.iter().map(describe).collect::<Vec<_>>().join(" and ");
            format!("offset {offset} of key {key:?} was given to {} messages: {sends}", indexes.len())
        }
        LogAnomaly::Duplicate => {
            format!("message {message} of key {key:?} was sent once, but has {}: {send}", offsets())
        }
        LogAnomaly::LostWrite | LogAnomaly::Unseen => {
            let is_first_at_its_offset = log.message(index).owned_ranks.is_some();
            let evidence = match kind {
                LogAnomaly::Unseen => "",
                _ if is_first_at_its_offset => ", although later messages were polled",
                _ => ", although another message with the same offset was polled",
            };

            let ack = match log.message(index).send.map(|send| &send.outcome) {
                Some(Outcome::Ok(Response::SendOk { offset })) => {
                    format!(", which acknowledged offset {offset}")
                }
                _ => String::new(),
            };

            format!(
                "message {message} of key {key:?} is lost: {send}{ack}, and no client ever polled it{evidence}"
            )
        }
        LogAnomaly::NonmonotonicSend => {
            let client = operation.map_or(String::new(), |send| send.client.to_string());
            let second = log.payload(indexes[1]);
            let offsets = format!("{} and {}", offsets(), format_offsets(log, indexes[1]));
            format!(
                "{client} sent message {message} of key {key:?} first and then {second}, but they have {offsets}"
            )
        }
        LogAnomaly::IntPollSkip => {
            let from = with_offsets(0);
            let to = with_offsets(1);
            let skipped = describe_skipped(log, indexes);
            format!("{poll} shows message {from} of key {key:?} and then {to}; {skipped}")
        }
        LogAnomaly::PollSkip => {
            let from = with_offsets(0);
            let to = with_offsets(1);
            let skipped = describe_skipped(log, indexes);
            format!(
                "{poll} continues with message {to} of key {key:?}, although the last one that the client saw was {from}; {skipped}"
            )
        }
        LogAnomaly::IntNonmonotonicPoll => {
            let from = with_offsets(0);
            let to = with_offsets(1);
            format!(
                "{poll} shows message {from} of key {key:?} and then {to}, which comes before it in the log"
            )
        }
        LogAnomaly::NonmonotonicPoll if index == indexes[1] => {
            format!("{poll} shows message {} of key {key:?} to the same client again", with_offsets(0))
        }
        LogAnomaly::NonmonotonicPoll => format!(
            "{poll} goes back to message {} of key {key:?}, although the last one that the client saw was {}",
            with_offsets(1),
            with_offsets(0)
        ),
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
    let describe =
        |index: &usize| format!("{}: {}", format_with_offsets(log, *index), describe_send(log, *index));
    let examples: Vec<String> = skipped.iter().take(MAX_LISTED_SKIPS).map(describe).collect();
    let unlisted = skipped.len() - examples.len();
    let more_note = if unlisted == 0 { String::new() } else { format!(" and {unlisted} more") };
    format!("it skips {}{more_note}", examples.join(", "))
}
