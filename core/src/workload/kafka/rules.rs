//! Rules for logs: Maelstrom's rules under Maelstrom's names, and two of our own.
//!
//! Rules about several sends in one operation are left out, because this workload has no such operations.
//!
//! No dependency graph is needed. Maelstrom's graph has only two kinds of edges: from a send to the polls that show its message, and
//! real-time order. So every cycle contains a message that was polled before it was sent, and it suffices to look for such a message.

use std::collections::BTreeMap;

use indexmap::IndexMap;

use super::log::{KeyLog, KeyLogs, LogMessage};
use super::{Kafka, Request, polled_messages};
use crate::base::hash::BuildWordHasher;
use crate::base::id::{ClientId, NodeId};
use crate::workload::{EntryOf, Outcome, Phase};

type Entry = EntryOf<Kafka>;

/// A kind of violation, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum LogAnomaly {
    /// A poll shows a message that no client sent. Maelstrom's checker crashes in this case.
    Invented,
    /// A poll shows a message whose send was rejected.
    G1a,
    /// A poll shows a message that was sent only after the poll had ended.
    G1cRealtime,
    /// Several messages have the same offset.
    InconsistentOffsets,
    /// A message has several offsets.
    Duplicate,
    /// An acknowledged message was never polled, although a later one was.
    LostWrite,
    /// An acknowledged message was never polled.
    Unseen,
    /// A client sent two messages, and the log has them in the opposite order.
    NonmonotonicSend,
    /// A poll skips messages between two that it shows.
    IntPollSkip,
    /// A poll shows an earlier message after a later one.
    IntNonmonotonicPoll,
    /// A poll skips messages after the last one that the client saw before.
    PollSkip,
    /// A poll goes back to the last message that the client saw before, or to an earlier one.
    NonmonotonicPoll,
}

impl LogAnomaly {
    /// Returns Maelstrom's name, or our own for a kind that Maelstrom does not have.
    pub(super) const fn name(self) -> &'static str {
        match self {
            LogAnomaly::Invented => "invented",
            LogAnomaly::G1a => "G1a",
            LogAnomaly::G1cRealtime => "G1c-realtime",
            LogAnomaly::InconsistentOffsets => "inconsistent-offsets",
            LogAnomaly::Duplicate => "duplicate",
            LogAnomaly::LostWrite => "lost-write",
            LogAnomaly::Unseen => "unseen",
            LogAnomaly::NonmonotonicSend => "nonmonotonic-send",
            LogAnomaly::IntPollSkip => "int-poll-skip",
            LogAnomaly::IntNonmonotonicPoll => "int-nonmonotonic-poll",
            LogAnomaly::PollSkip => "poll-skip",
            LogAnomaly::NonmonotonicPoll => "nonmonotonic-poll",
        }
    }
}

/// A violation of a rule.
#[derive(Clone, Debug)]
pub(super) struct Finding<'a> {
    pub(super) kind: LogAnomaly,
    pub(super) key: &'a str,
    /// Indexes of the affected messages in the key's [`KeyLog`], in log order or in the order in which a client saw them.
    pub(super) indexes: Vec<usize>,
    /// The operation that shows the violation, if it is a single one.
    pub(super) operation: Option<&'a Entry>,
    pub(super) counts_in: CountsIn,
}

/// Which verdict counts a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CountsIn {
    Both,
    /// Only Maelstrom's verdict. For example, a failed poll may have returned the messages that seem to be skipped.
    Maelstrom,
    /// Only the strict verdict, because Maelstrom's checker does not notice the violation.
    Strict,
}

impl CountsIn {
    pub(super) fn includes_maelstrom(self) -> bool {
        self != CountsIn::Strict
    }

    pub(super) fn includes_strict(self) -> bool {
        self != CountsIn::Maelstrom
    }
}

/// Returns all violations in the order in which they are found.
pub(super) fn findings<'a>(history: &'a [Entry], logs: &KeyLogs<'a>) -> Vec<Finding<'a>> {
    let mut findings = Vec::new();
    for (key, log) in logs.iter() {
        check_log(key, log, &mut findings);
    }
    check_clients(history, logs, &mut findings);
    mimic_false_unseen(history, logs, &mut findings);
    findings
}

/// Reproduces a false positive of Maelstrom's checker.
/// If a key first appears in the last successful operation, and that operation is a poll, Maelstrom reports its messages as unseen.
fn mimic_false_unseen<'a>(history: &'a [Entry], logs: &KeyLogs<'a>, findings: &mut Vec<Finding<'a>>) {
    let is_acknowledged = |entry: &&Entry| {
        matches!(entry.request, Request::Send { .. } | Request::Poll { .. })
            && matches!(entry.outcome, Outcome::Ok(_))
    };
    let operations = || history.iter().filter(is_acknowledged);
    let Some(last) = operations().max_by_key(|entry| entry.completed) else { return };
    for (key, entries) in polled_messages(last).into_iter().flatten() {
        let mentions_key = |entry: &Entry| match &entry.request {
            Request::Send { key: other, .. } => other == key,
            _ => polled_messages(entry).is_some_and(|msgs| msgs.contains_key(key)),
        };
        if operations().all(|entry| entry.completed == last.completed || !mentions_key(entry)) {
            findings.extend(entries.iter().map(|(_, message)| Finding {
                kind: LogAnomaly::Unseen,
                key,
                indexes: vec![logs.log(key).index_of(message)],
                operation: None,
                counts_in: CountsIn::Maelstrom,
            }));
        }
    }
}

/// Checks the rules that do not depend on which client polled.
fn check_log<'a>(key: &'a str, log: &KeyLog<'a>, findings: &mut Vec<Finding<'a>>) {
    let mut report = |kind, indexes, operation| {
        findings.push(Finding { kind, key, indexes, operation, counts_in: CountsIn::Both });
    };
    for (_, indexes) in log.offsets().filter(|(_, indexes)| indexes.len() > 1) {
        report(LogAnomaly::InconsistentOffsets, indexes.to_vec(), None);
    }
    let max_polled_rank = log.max_polled_rank();
    for (index, message) in log.messages() {
        if message.offsets.len() > 1 {
            report(LogAnomaly::Duplicate, vec![index], None);
        }
        match message {
            LogMessage { send: None, poll, .. } => report(LogAnomaly::Invented, vec![index], *poll),
            LogMessage { send: Some(send), poll: Some(poll), .. } => {
                if matches!(send.outcome, Outcome::Fail(_)) {
                    report(LogAnomaly::G1a, vec![index], Some(poll));
                }
                if poll.completed < send.invoked {
                    report(LogAnomaly::G1cRealtime, vec![index], Some(poll));
                }
            }
            LogMessage { send: Some(send), poll: None, all_ranks, .. } => {
                if matches!(send.outcome, Outcome::Ok(_)) {
                    let last_rank = all_ranks.map(|(_, last_rank)| last_rank);
                    if last_rank.is_some() && last_rank <= max_polled_rank {
                        report(LogAnomaly::LostWrite, vec![index], None);
                    }
                    report(LogAnomaly::Unseen, vec![index], None);
                }
            }
        }
    }
}

/// For each key, the indexes of the last message that a client polled and of the last one that it sent.
#[derive(Debug, Default)]
struct ClientCursors<'a> {
    polled: BTreeMap<&'a str, usize>,
    sent: BTreeMap<&'a str, usize>,
    /// Keys whose cursor may be out of date. A failed poll may have returned messages and failed only in its commit.
    uncertain_keys: Vec<&'a str>,
    /// Keys for which the last poll returned an empty list. Maelstrom's checker misses a skip or rewind in the poll after that.
    empty_keys: Vec<&'a str>,
}

/// Checks the order in which each client saw and sent messages.
fn check_clients<'a>(history: &'a [Entry], logs: &KeyLogs<'a>, findings: &mut Vec<Finding<'a>>) {
    let mut clients: IndexMap<ClientId, ClientCursors<'a>, BuildWordHasher> = IndexMap::default();
    for entry in history {
        let client = clients.entry(entry.client).or_default();
        match (&entry.request, &entry.outcome) {
            (Request::Send { key, msg }, Outcome::Ok(_) | Outcome::Info(_)) => {
                let log = logs.log(key);
                let index = log.index_of(msg);
                if let Some(previous) = client.sent.insert(key, index)
                    && log.distance(previous, index) < 1
                {
                    let (kind, indexes) = (LogAnomaly::NonmonotonicSend, vec![previous, index]);
                    let counts_in = CountsIn::Both;
                    findings.push(Finding { kind, key, indexes, operation: Some(entry), counts_in });
                }
            }
            (Request::ListCommittedOffsets { keys }, Outcome::Ok(_)) => {
                let follows = |key: &str| keys.iter().any(|other| other == key);
                client.polled.retain(|key, _| follows(key));
                client.sent.retain(|key, _| follows(key));
            }
            (Request::Poll { .. }, Outcome::Ok(_)) => client.check_poll(entry, logs, findings),
            (Request::Poll { .. }, Outcome::Fail(_)) => {
                client.uncertain_keys = client.polled.keys().copied().collect()
            }
            _ => {}
        }
    }
}

impl<'a> ClientCursors<'a> {
    /// Reports where a poll skips messages or goes backwards, and advances the cursors.
    /// Each message is compared with the one before it. For the first message, that is the last message of the client's previous poll.
    fn check_poll(&mut self, entry: &'a Entry, logs: &KeyLogs<'a>, findings: &mut Vec<Finding<'a>>) {
        for (key, entries) in polled_messages(entry).into_iter().flatten() {
            let log = logs.log(key);
            let mut previous = self.polled.get(key.as_str()).copied();
            let is_uncertain = self.uncertain_keys.contains(&key.as_str());
            let was_empty = self.empty_keys.contains(&key.as_str());
            self.empty_keys.retain(|other| other != key);
            if entries.is_empty() {
                self.empty_keys.push(key);
            }
            for (position, (_, message)) in entries.iter().enumerate() {
                let index = log.index_of(message);
                if let Some(from) = previous {
                    let spans_polls = position == 0;
                    let kind = match log.distance(from, index) {
                        1 => None,
                        2.. if spans_polls => Some(LogAnomaly::PollSkip),
                        2.. => Some(LogAnomaly::IntPollSkip),
                        _ if spans_polls => Some(LogAnomaly::NonmonotonicPoll),
                        _ => Some(LogAnomaly::IntNonmonotonicPoll),
                    };
                    let strict_excuses = is_uncertain && kind == Some(LogAnomaly::PollSkip);
                    let maelstrom_misses = was_empty && spans_polls;
                    let counts_in = match (strict_excuses, maelstrom_misses) {
                        (false, false) => Some(CountsIn::Both),
                        (true, false) => Some(CountsIn::Maelstrom),
                        (false, true) => Some(CountsIn::Strict),
                        (true, true) => None,
                    };
                    findings.extend(kind.zip(counts_in).map(|(kind, counts_in)| Finding {
                        kind,
                        key,
                        indexes: vec![from, index],
                        operation: Some(entry),
                        counts_in,
                    }));
                }
                previous = Some(index);
            }
            if let Some(last) = previous {
                self.polled.insert(key, last);
                self.uncertain_keys.retain(|other| other != key);
            }
        }
    }
}

/// Returns the messages that each node's final polls lack although another poll returned them, as `(key, message index)`.
/// Nodes that answered no final poll have no entry. Rejected and invented messages are ignored.
pub(super) fn missing_from_final_polls<'a>(
    history: &'a [Entry],
    logs: &KeyLogs<'a>,
) -> BTreeMap<NodeId, Vec<(&'a str, usize)>> {
    let mut seen_by_node: BTreeMap<_, IndexMap<&str, Vec<bool>, BuildWordHasher>> = BTreeMap::new();
    for entry in history.iter().filter(|entry| entry.phase == Phase::Final) {
        let Some(polled) = polled_messages(entry) else { continue };
        let seen_by_key = seen_by_node.entry(entry.node).or_default();
        for (key, entries) in polled {
            let log = logs.log(key);
            let seen = seen_by_key.entry(key).or_insert_with(|| vec![false; log.messages().count()]);
            entries.iter().for_each(|(_, message)| seen[log.index_of(message)] = true);
        }
    }
    let missing_from = |seen_by_key: IndexMap<&str, Vec<bool>, BuildWordHasher>| {
        let mut missing = Vec::new();
        for (key, log) in logs.iter() {
            for (index, message) in log.messages() {
                let was_sent = message.send.is_some_and(|send| !matches!(send.outcome, Outcome::Fail(_)));
                let is_seen = || seen_by_key.get(key).is_some_and(|seen| seen[index]);
                if was_sent && message.poll.is_some() && !is_seen() {
                    missing.push((key, index));
                }
            }
        }
        missing
    };
    seen_by_node.into_iter().map(|(node, seen_by_key)| (node, missing_from(seen_by_key))).collect()
}
