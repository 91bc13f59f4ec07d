//! Remarks on what the simulator has done on purpose, and a reader cannot guess from the row.
//!
//! They follow from the events of a timeline. Where these allow another explanation, there is no remark.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::format_thousands;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::file_operation::describe_renaming;
use rumormill_engine::node::service::Service;
use rumormill_engine::sim::Envelope;
use rumormill_engine::sim::fault::FaultKind;

use super::contrast::FEW;
use super::exchanges::Header;
use crate::selection::timeline::writes::Progress;
use crate::selection::timeline::{Entry, Event, Fate, Life, Note, Timeline};

pub(crate) mod stores;

/// Something that the simulator has done on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Remark {
    /// A store answers from an older state.
    Stale(Service),
    /// lww-kv refuses a `cas` that should create its key.
    NotCreated,
    /// The network delivers a second copy of a message.
    Duplicated,
    /// A message has waited for the restart of its receiver.
    KeptDuringKill,
    /// A program that is killed will not learn its neighbours again.
    NoTopology,
    /// An async node discards a reply, because no task waits for it any longer.
    IgnoredReply,
    /// A later power loss undoes the renaming of a file.
    LostRenaming,
    /// A write arrives in parts, and its receiver does not wait for all of them.
    InParts(Progress),
}

impl Remark {
    fn describe(self) -> String {
        let text = match self {
            Remark::Stale(Service::SeqKv) => "stale: seq-kv is only sequentially consistent",
            Remark::Stale(_) => "stale: lww-kv is only eventually consistent",
            Remark::NotCreated => "lww-kv ignores create_if_not_exists",
            Remark::Duplicated => "duplicated by the network",
            Remark::KeptDuringKill => "queued during the kill",
            Remark::NoTopology => "as in Maelstrom it gets no new topology",
            Remark::IgnoredReply => "ignored: its call was dropped",
            Remark::LostRenaming => "lost in the crash",
            Remark::InParts(Progress { arrived_bytes, total_bytes }) => {
                let [arrived, total] =
                    [arrived_bytes, total_bytes].map(|count| format_thousands(count as u64));
                return format!("arrives in parts: {arrived} of {total} bytes");
            }
        };
        text.to_owned()
    }
}

/// The remarks of a run. Events are given by their serial numbers.
#[derive(Default)]
pub(crate) struct Remarks {
    by_event: IndexMap<u64, Remark>,
    related: IndexMap<u64, Vec<u64>>,
}

impl Remarks {
    pub(crate) fn new(timeline: &Timeline) -> Remarks {
        let entries = timeline.gapless_entries();
        let mut remarks = Remarks::default();
        for (serial, answer) in stores::check_answers(entries) {
            remarks.by_event.insert(serial, answer.remark);
            remarks.related.insert(serial, [answer.question].into_iter().chain(answer.last_write).collect());
        }

        remarks.add_lost_renamings(entries);
        remarks.add_kills(timeline, entries);
        remarks
            .by_event
            .extend(timeline.ignored_replies.iter().map(|serial| (*serial, Remark::IgnoredReply)));
        remarks.add_duplicates(timeline, entries);
        for (serial, progress) in &timeline.partial_writes {
            remarks.by_event.insert(*serial, Remark::InParts(*progress));
        }
        remarks
    }

    /// Returns the serial numbers of the earlier events without which an event cannot be understood: the
    /// question of a stale answer and the write that it misses, or the last renamings that a crash undoes.
    pub(crate) fn list_related(&self, entry: &Entry) -> &[u64] {
        self.related.get(&entry.serial).map_or(&[], Vec::as_slice)
    }

    /// Returns whether an event is an answer from an older state of a store.
    pub(crate) fn is_stale(&self, entry: &Entry) -> bool {
        matches!(self.by_event.get(&entry.serial), Some(Remark::Stale(_)))
    }

    /// Returns whether an event is a reply that has arrived after its call was dropped.
    pub(crate) fn is_ignored_reply(&self, entry: &Entry) -> bool {
        self.by_event.get(&entry.serial) == Some(&Remark::IgnoredReply)
    }

    /// Returns the remarks for a row that stands for these events. One that holds only for some has a count.
    pub(crate) fn describe<'a>(&self, events: impl Iterator<Item = &'a Entry>) -> Vec<String> {
        let mut total = 0;
        let mut counts: IndexMap<Remark, u64> = IndexMap::default();
        // A request to a service and its answer count once.
        for entry in events.filter(|entry| !matches!(entry.event, Event::Note(_, Note::Asks(_)))) {
            total += 1;
            if let Some(remark) = self.by_event.get(&entry.serial) {
                *counts.entry(*remark).or_default() += 1;
            }
        }

        let mut texts = Vec::new();
        for (remark, count) in counts {
            let share = if count < total { format_thousands(count) + " of them " } else { String::new() };
            texts.push(share + &remark.describe());
        }
        texts
    }

    /// Marks the renamings that losses of writes undo. Of several with the same paths, it is the last one.
    fn add_lost_renamings(&mut self, entries: &[Entry]) {
        // For each node, its renamings since its last loss, by the words with which a loss lists them.
        let mut renamings: IndexMap<Option<NodeId>, IndexMap<String, u64>> = IndexMap::default();
        for entry in entries {
            let is_renaming = entry.paths.len() == 2;
            if is_renaming {
                let own = renamings.entry(entry.event.actor()).or_default();
                own.insert(describe_renaming(&entry.paths), entry.serial);
            } else if entry.lists_lost_files {
                // The body has a line for each lost change. The loss is related to its last few renamings.
                let own = renamings.swap_remove(&entry.event.actor()).unwrap_or_default();
                let lost: Vec<u64> = entry.body.lines().filter_map(|loss| own.get(loss).copied()).collect();
                self.by_event.extend(lost.iter().map(|serial| (*serial, Remark::LostRenaming)));
                self.related.insert(entry.serial, lost.into_iter().rev().take(FEW).collect());
            }
        }
    }

    /// Marks each arrival of a message after its first, unless its node may have sent it twice.
    fn add_duplicates(&mut self, timeline: &Timeline, entries: &[Entry]) {
        let mut input_counts: IndexMap<(NodeId, Time), usize> = IndexMap::default();
        // The instants at which the messages of an earlier handler may leave a node.
        let mut releases = IndexSet::default();
        for entry in entries {
            if let Some(node) = entry.event.receiver() {
                *input_counts.entry((node, entry.at)).or_default() += 1;
            } else if let Event::Note(node, Note::HasSynced) | Event::Life(node, Life::Resumes) = entry.event
            {
                releases.insert((node, entry.at));
            }
        }

        let mut seen = IndexSet::default();
        for entry in entries {
            let Event::Message(Envelope { src, dst, sent }, Fate::Delivered) = entry.event else { continue };
            if seen.insert((src, dst, sent, &*entry.body)) {
                continue;
            }

            let input_count = input_counts.get(&(src, sent)).copied().unwrap_or(0);
            let is_copy = if timeline.has_rust_nodes() {
                entry.send_number.is_some() && (input_count == 0 || !releases.contains(&(src, sent)))
            } else {
                let has_id = Header::parse(&entry.body).is_some_and(|header| header.id.is_some());
                timeline.has_duplicates && (has_id || input_count <= 1)
            };
            if is_copy {
                self.by_event.insert(entry.serial, Remark::Duplicated);
            }
        }
    }

    /// Marks the consequences of kills, which follow the rules of Maelstrom.
    fn add_kills(&mut self, timeline: &Timeline, entries: &[Entry]) {
        for (position, entry) in entries.iter().enumerate() {
            if let Event::FaultBegins(_, fault) = &entry.event
                && let FaultKind::Kill(nodes) = &fault.fault
            {
                for node in nodes.iter() {
                    self.add_kill(timeline, node, &entries[position..]);
                }
            }
        }
    }

    /// `entries` begins with the fault that kills the node.
    fn add_kill(&mut self, timeline: &Timeline, node: NodeId, entries: &[Entry]) {
        let Some(restart) = find_life(entries, node, Life::Restarts) else { return };
        let (outage, later) = entries.split_at(restart);
        for entry in later.iter().take_while(|entry| entry.at == later[0].at) {
            if let Event::Message(envelope, Fate::Delivered) = entry.event
                && envelope.dst == node
                && envelope.sent < entry.at
            {
                self.by_event.insert(entry.serial, Remark::KeptDuringKill);
            }
        }

        if !timeline.has_rust_nodes()
            && let Some(crash) = find_life(outage, node, Life::Crashes)
            && is_without_neighbours(node, later)
        {
            self.by_event.insert(outage[crash].serial, Remark::NoTopology);
        }
    }
}

fn find_life(entries: &[Entry], node: NodeId, life: Life) -> Option<usize> {
    entries.iter().position(|entry| matches!(entry.event, Event::Life(n, l) if (n, l) == (node, life)))
}

/// Returns whether a node gets a `broadcast` in these events, but sends nothing except replies.
fn is_without_neighbours(node: NodeId, entries: &[Entry]) -> bool {
    let mut has_broadcast = false;
    for entry in entries.iter().filter(|entry| entry.event.actor() == Some(node)) {
        let header = Header::parse(&entry.body);
        if let Event::Invoke { .. } = entry.event {
            has_broadcast |= header.is_some_and(|header| header.tag == "broadcast");
        } else if entry.event.is_message() && header.is_none_or(|header| header.reply_to.is_none()) {
            return false;
        }
    }
    has_broadcast
}
