//! The rules that Kafka-style logs must obey. Most come from Maelstrom and keep its names; three are our own.
//!
//! Rules about several sends in one operation are left out, because this workload has no such operations.
//!
//! No dependency graph is needed. Maelstrom's graph has only two kinds of edges: from a send to the polls
//! that show its message, and real-time order. So every cycle contains a message that was polled before it
//! was sent, and it suffices to look for such a message.

use super::log::{KeyLog, KeyLogs};
use super::{Entries, Entry, Request, is_send_or_poll, polled_keys};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::ClientId;
use crate::workload::Outcome;
use crate::workload::problem_kind::ProblemKind;

/// A kind of violation, worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::workload) enum LogAnomaly {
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
    /// A poll skips messages between the offset that it asked for and the first one that it shows.
    SkippedStart,
}

impl LogAnomaly {
    /// The names for people of the anomalies that no other workload has.
    const TITLES: [(LogAnomaly, &'static str); 7] = [
        (LogAnomaly::InconsistentOffsets, "offset given twice"),
        (LogAnomaly::Duplicate, "message duplicated"),
        (LogAnomaly::LostWrite, "message lost"),
        (LogAnomaly::Unseen, "message lost"),
        (LogAnomaly::NonmonotonicSend, "sends out of order"),
        (LogAnomaly::IntPollSkip, "poll skips messages"),
        (LogAnomaly::IntNonmonotonicPoll, "poll out of order"),
    ];

    /// Returns the title that reports show for the anomaly called `name`, such as "message lost" for
    /// "unseen".
    /// Returns `None` for an unknown name, and for an anomaly that other workloads have, too.
    pub(in crate::workload) fn title_of(name: &str) -> Option<&'static str> {
        LogAnomaly::TITLES.into_iter().find(|(kind, _)| kind.name() == name).map(|(_, title)| title)
    }

    /// Returns the names of the anomalies that no other workload has.
    pub(in crate::workload) fn list_own_names() -> impl Iterator<Item = &'static str> {
        LogAnomaly::TITLES.into_iter().map(|(kind, _)| kind.name())
    }

    /// Returns the name in reports. It is Maelstrom's name if Maelstrom knows the anomaly.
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
            LogAnomaly::PollSkip | LogAnomaly::SkippedStart => ProblemKind::PollSkip.id(),
            LogAnomaly::NonmonotonicPoll => ProblemKind::NonmonotonicPoll.id(),
        }
    }
}

/// A violation of a rule.
pub(super) struct Finding<'a> {
    pub(super) kind: LogAnomaly,
    pub(super) key: &'a str,
    /// Indexes of the affected messages in the key's [`KeyLog`], in log order or in the order in which a
    /// client saw them.
    pub(super) indexes: Vec<usize>,
    /// The operation that shows the violation, if it is a single one.
    pub(super) operation: Option<&'a Entry>,
    /// The offset that the messages share, for [`LogAnomaly::InconsistentOffsets`].
    pub(super) offset: Option<i64>,
    pub(super) counts_in: CountsIn,
}

impl<'a> Finding<'a> {
    /// Creates a finding that both verdicts count.
    fn new(kind: LogAnomaly, key: &'a str, indexes: Vec<usize>, operation: Option<&'a Entry>) -> Finding<'a> {
        Finding { kind, key, indexes, operation, offset: None, counts_in: CountsIn::Both }
    }
}

/// Which verdict counts a violation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CountsIn {
    Both,
    /// Only Maelstrom's verdict, because it may be a false alarm: for example, a failed poll may have
    /// returned the skipped messages.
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
pub(super) fn find_violations<'a>(history: &'a [Entry], logs: &KeyLogs<'a>) -> Vec<Finding<'a>> {
    let mut findings = Vec::new();
    for (key, log) in logs.iter() {
        check_log(key, log, &mut findings);
    }
    check_clients(history, logs, &mut findings);
    mimic_false_positive(history, logs, &mut findings);
    findings
}

/// Reproduces a false positive of Maelstrom's checker.
/// If a key first appears in the last successful operation, and that operation is a poll, Maelstrom reports
/// its messages as unseen.
fn mimic_false_positive<'a>(history: &'a [Entry], logs: &KeyLogs<'a>, findings: &mut Vec<Finding<'a>>) {
    let Some(last) = successful_ops(history).max_by_key(|op| op.completed) else { return };

    let mut earlier_keys: IndexSet<&String> = IndexSet::default();
    for op in successful_ops(history).filter(|op| op.completed != last.completed) {
        if let Request::Send { key, .. } = &op.request {
            earlier_keys.insert(key);
        }
        earlier_keys.extend(polled_keys(op).map(|(key, _)| key));
    }

    for (key, messages) in polled_keys(last) {
        if earlier_keys.contains(key) {
            continue;
        }
        for (_, message) in messages {
            let finding = Finding::new(LogAnomaly::Unseen, key, vec![logs.log(key).index_of(message)], None);
            findings.push(Finding { counts_in: CountsIn::Maelstrom, ..finding });
        }
    }
}

/// Returns the sends and polls that succeeded.
fn successful_ops(history: &[Entry]) -> impl Iterator<Item = &Entry> {
    history.iter().filter(|op| is_send_or_poll(op) && matches!(op.outcome, Outcome::Ok(_)))
}

/// Returns whether Maelstrom's dependency graph has no edge, which makes a history invalid there: no poll
/// shows a message, and no send or poll began after another one had succeeded.
pub(super) fn is_graph_empty(history: &[Entry]) -> bool {
    let first_success = successful_ops(history).map(|op| op.completed).min();
    for op in history.iter().filter(|op| is_send_or_poll(op)) {
        let follows_success = first_success.is_some_and(|success| success < op.invoked);
        if follows_success || polled_keys(op).any(|(_, messages)| !messages.is_empty()) {
            return false;
        }
    }
    true
}

/// Checks the rules that do not depend on which client polled.
fn check_log<'a>(key: &'a str, log: &KeyLog<'a>, findings: &mut Vec<Finding<'a>>) {
    for (offset, indexes) in log.offset_collisions() {
        let finding = Finding::new(LogAnomaly::InconsistentOffsets, key, indexes, None);
        findings.push(Finding { offset: Some(offset), ..finding });
    }

    let max_polled_rank = log.max_polled_rank();
    for (index, message) in log.messages() {
        if message.offsets.len() > 1 {
            findings.push(Finding::new(LogAnomaly::Duplicate, key, vec![index], None));
        }

        let Some(send) = message.send else {
            findings.push(Finding::new(LogAnomaly::Invented, key, vec![index], message.poll));
            continue;
        };

        if let Some(poll) = message.poll {
            if matches!(send.outcome, Outcome::Fail(_)) {
                findings.push(Finding::new(LogAnomaly::G1a, key, vec![index], Some(poll)));
            }
            if poll.completed < send.invoked {
                findings.push(Finding::new(LogAnomaly::G1cRealtime, key, vec![index], Some(poll)));
            }
        } else if matches!(send.outcome, Outcome::Ok(_)) {
            // An acknowledged message that no poll returned is unseen. It is also a lost write if some poll
            // reached its position in the log.
            let is_passed_by_polls = message.all_ranks.is_some_and(|(_, last)| Some(last) <= max_polled_rank);
            if is_passed_by_polls {
                findings.push(Finding::new(LogAnomaly::LostWrite, key, vec![index], None));
            }
            findings.push(Finding::new(LogAnomaly::Unseen, key, vec![index], None));
        }
    }
}

/// What one client last polled and last sent, as a message index for each key.
#[derive(Default)]
struct ClientCursors<'a> {
    last_polled: IndexMap<&'a str, usize>,
    last_sent: IndexMap<&'a str, usize>,
    /// Keys whose cursor may be out of date.
    /// A failed poll may have returned messages and failed only in its commit.
    uncertain_keys: IndexSet<&'a str>,
    /// Keys for which the last poll returned no messages.
    /// Maelstrom's checker then misses a skip or rewind at the start of the next poll.
    empty_keys: IndexSet<&'a str>,
}

/// Checks the order in which each client saw and sent messages.
fn check_clients<'a>(history: &'a [Entry], logs: &KeyLogs<'a>, findings: &mut Vec<Finding<'a>>) {
    let mut clients: IndexMap<ClientId, ClientCursors<'a>> = IndexMap::default();
    for op in history {
        let client = clients.entry(op.client).or_default();
        match (&op.request, &op.outcome) {
            (Request::Send { key, msg }, Outcome::Ok(_) | Outcome::Info(_)) => {
                let log = logs.log(key);
                let index = log.index_of(msg);
                // The message becomes the last one sent, and must be after the previous one in the log.
                if let Some(previous) = client.last_sent.insert(key, index)
                    && log.distance(previous, index) < 1
                {
                    let indexes = vec![previous, index];
                    findings.push(Finding::new(LogAnomaly::NonmonotonicSend, key, indexes, Some(op)));
                }
            }
            (Request::ListCommittedOffsets { keys }, Outcome::Ok(_)) => {
                // The client forgets its position in the keys that it did not list.
                let is_listed = |key: &str| keys.iter().any(|listed_key| listed_key == key);
                client.last_polled.retain(|key, _| is_listed(key));
                client.last_sent.retain(|key, _| is_listed(key));
            }
            (Request::Poll { .. }, Outcome::Ok(_)) => client.check_poll(op, logs, findings),
            (Request::Poll { .. }, Outcome::Fail(_)) => {
                // The poll may have failed only in its commit, after the client had moved past the messages.
                client.uncertain_keys = client.last_polled.keys().copied().collect()
            }
            _ => {}
        }
    }
}

impl<'a> ClientCursors<'a> {
    /// Reports where a poll skips messages or goes backwards, and advances the cursors.
    /// Each message is compared with its predecessor.
    /// The predecessor of the first message is the last message of the client's previous poll.
    fn check_poll(&mut self, op: &'a Entry, logs: &KeyLogs<'a>, findings: &mut Vec<Finding<'a>>) {
        for (key, messages) in polled_keys(op) {
            let log = logs.log(key);
            let mut previous = self.last_polled.get(key.as_str()).copied();
            let is_uncertain = self.uncertain_keys.contains(&key.as_str());
            let was_empty = self.empty_keys.swap_remove(key.as_str());
            if messages.is_empty() {
                // This says nothing about the cursor, so an uncertain one stays uncertain.
                self.empty_keys.insert(key);
                continue;
            }

            // Without a certain cursor, only the request says where the poll must begin.
            if previous.is_none() || is_uncertain {
                findings.extend(find_skipped_start(op, key, messages, log));
            }

            for (position, (_, message)) in messages.iter().enumerate() {
                let index = log.index_of(message);
                let Some(from) = previous.replace(index) else { continue };
                let is_first_in_poll = position == 0;
                let Some(kind) = classify_step(log.distance(from, index), position) else { continue };

                // The strict verdict allows a skip after a failed poll, which may have returned the skipped
                // messages. Maelstrom does not check the first message after an empty poll.
                let is_allowed_by_strict = is_uncertain && kind == LogAnomaly::PollSkip;
                let is_missed_by_maelstrom = was_empty && is_first_in_poll;
                let counts_in = match (is_allowed_by_strict, is_missed_by_maelstrom) {
                    (false, false) => CountsIn::Both,
                    (true, false) => CountsIn::Maelstrom,
                    (false, true) => CountsIn::Strict,
                    (true, true) => continue,
                };

                let indexes = vec![from, index];
                findings.push(Finding { kind, key, indexes, operation: Some(op), offset: None, counts_in });
            }

            if let Some(last) = previous {
                self.last_polled.insert(key, last);
                self.uncertain_keys.swap_remove(key.as_str());
            }
        }
    }
}

/// Returns a finding if the `messages` of a poll begin after a message that the poll asked for.
/// The finding has the first skipped message, and the earliest one that the poll shows.
///
/// Only a message that another poll shows counts. Any other one is a lost write, which may be forgiven.
fn find_skipped_start<'a>(
    poll: &'a Entry,
    key: &'a str,
    messages: &Entries,
    log: &KeyLog<'_>,
) -> Option<Finding<'a>> {
    let Request::Poll { offsets } = &poll.request else { return None };
    let (first_offset, first) = messages.iter().min_by_key(|(offset, _)| *offset)?;
    let skipped = log.find_polled_in(*offsets.get(key)?..*first_offset)?;

    let finding = Finding::new(LogAnomaly::SkippedStart, key, vec![skipped, log.index_of(first)], Some(poll));
    Some(Finding { counts_in: CountsIn::Strict, ..finding })
}

/// Returns the anomaly of a step from one polled message to the next, or `None` if they are adjacent in the
/// log.
/// `distance` is the number of log positions that the step moves forward. `position` is the index of the
/// second message in its poll, so 0 means that the step leads from an earlier poll to this one.
fn classify_step(distance: i64, position: usize) -> Option<LogAnomaly> {
    match (distance, position) {
        (1, _) => None,
        (2.., 0) => Some(LogAnomaly::PollSkip),
        (2.., _) => Some(LogAnomaly::IntPollSkip),
        (..=0, 0) => Some(LogAnomaly::NonmonotonicPoll),
        (..=0, _) => Some(LogAnomaly::IntNonmonotonicPoll),
    }
}

/// Returns the messages that some poll returned but `final_polls` lack, as `(key, message index)`.
/// Ignores rejected and invented messages.
pub(super) fn missing_messages<'a>(final_polls: &[&'a Entry], logs: &KeyLogs<'a>) -> Vec<(&'a str, usize)> {
    let mut seen_by_key: IndexMap<&str, Vec<bool>> = IndexMap::default();
    for poll in final_polls {
        for (key, messages) in polled_keys(poll) {
            let log = logs.log(key);
            let seen = seen_by_key.entry(key).or_insert_with(|| vec![false; log.messages().count()]);
            for (_, message) in messages {
                seen[log.index_of(message)] = true;
            }
        }
    }

    let mut missing = Vec::new();
    for (key, log) in logs.iter() {
        let seen = seen_by_key.get(key);
        for (index, message) in log.messages() {
            let was_sent = message.send.is_some_and(|send| !matches!(send.outcome, Outcome::Fail(_)));
            if was_sent && message.poll.is_some() && !seen.is_some_and(|seen| seen[index]) {
                missing.push((key, index));
            }
        }
    }
    missing
}
