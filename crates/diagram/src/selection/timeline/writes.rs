//! Turns the segments of byte streams into the writes of programs, each where its receiver can read it.
//!
//! TCP hides copies and reordering from programs, so diagrams hide them, too. A part of a write has an entry
//! of its own only if the receiver acts before the rest arrives. This module knows no protocol above TCP.

use std::collections::BTreeMap;

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::wire::JsonBody;
use rumormill_engine::sim::{Cause, Envelope};
use rumormill_node::node::streams::{STREAM_PREFIX, Segment};
use rumormill_node::node::tcp::{Packet, PacketType};

use super::{Entry, Event, Fate, Note, Outcome, Timeline};
use crate::capture::bodies::read_packet;

/// Minimum length of a write that may have to wait for acknowledgements halfway, in bytes.
/// A longer one is drawn by its segments where it is lost, because it is never lost as a whole.
const LONG_WRITE_BYTES: usize = 2_048;

/// How much of a write its receiver can read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Progress {
    pub(crate) arrived_bytes: usize,
    pub(crate) total_bytes: usize,
}

/// The node and the port of a sender, and those of its receiver.
type Direction = [(NodeId, u16); 2];

/// One direction of a connection.
#[derive(Default)]
struct Stream {
    /// The segments with data, and the one that ends the stream, by their sequence numbers.
    parts: BTreeMap<u64, Part>,
    /// The receiver has acknowledged all sequence numbers below this one.
    acknowledged: u64,
}

/// A segment with all its copies. Events are given by their indices in the timeline.
struct Part {
    packet: Packet,
    /// The copy that was sent first.
    original: usize,
    /// The first copy that has arrived.
    arrival: Option<usize>,
    /// The copies that were dropped before that.
    drops: Vec<usize>,
    /// The arrival after which the receiver has this segment and all earlier ones.
    readable: Option<usize>,
}

/// An entry of the new timeline, with the index of the old one whose place it takes.
struct Placed {
    index: usize,
    entry: Entry,
    progress: Option<Progress>,
}

impl Timeline {
    /// Returns a copy that has whole writes in place of segments, or `None` if no stream has data.
    /// A write that is incomplete at the time `until` keeps the part that has arrived.
    pub(in crate::selection) fn to_whole_writes(&self, until: Time) -> Option<Timeline> {
        let packets: Vec<Option<Packet>> = self.entries.iter().map(read_segment).collect();
        if !packets.iter().flatten().any(is_part) {
            return None;
        }

        let merger = Merger::new(&self.entries, &packets, until);
        let mut placed = Vec::new();
        for (index, entry) in self.entries.iter().enumerate() {
            if !packets[index].as_ref().is_some_and(is_part) {
                placed.push(Placed { index, entry: entry.clone(), progress: None });
            }
        }

        // These share their places with their inputs, so they are added after those.
        let mut last_writes = Vec::new();
        for stream in list_streams(&self.entries, &packets) {
            for write in merger.list_writes(&stream) {
                if let Some(last) = merger.place_at_departure(&write) {
                    last_writes.push(last);
                    continue;
                }
                placed.extend(merger.place_drops(&write));
                placed.extend(merger.place_arrivals(&write));
            }
        }

        placed.extend(last_writes);
        placed.sort_by_key(|placed| placed.index);
        Some(self.with_entries(placed))
    }

    /// Returns a copy with these entries, and new serial numbers.
    /// If one segment has completed several writes, the last of them stands for its handler.
    fn with_entries(&self, placed: Vec<Placed>) -> Timeline {
        let serials: IndexMap<u64, u64> =
            placed.iter().zip(1..).map(|(placed, serial)| (placed.entry.serial, serial)).collect();
        let ignored_replies = self.ignored_replies.iter().filter_map(|serial| serials.get(serial).copied());
        let mut copy =
            Timeline { entries: Vec::new(), ignored_replies: ignored_replies.collect(), ..self.clone() };

        for (Placed { mut entry, progress, .. }, serial) in placed.into_iter().zip(1..) {
            if serials[&entry.serial] != serial {
                entry.changes = Box::default();
            }
            entry.serial = serial;
            entry.cause = entry.cause.and_then(|cause| serials.get(&cause).copied());
            copy.entries.push(entry);
            copy.partial_writes.extend(progress.map(|progress| (serial, progress)));
        }
        copy
    }
}

fn read_segment(entry: &Entry) -> Option<Packet> {
    // The search of the text is only a fast filter.
    if !entry.event.is_message() || !entry.body.contains(STREAM_PREFIX) {
        return None;
    }
    read_packet(&JsonBody::new(entry.body.to_string())).filter(|packet| packet.from.ip().is_unspecified())
}

fn is_part(packet: &Packet) -> bool {
    matches!(packet.kind, PacketType::Data | PacketType::Close)
}

/// Groups the segments by their direction and their sequence number, and finds when each was readable.
fn list_streams(entries: &[Entry], packets: &[Option<Packet>]) -> Vec<Stream> {
    let mut streams: IndexMap<Direction, Stream> = IndexMap::default();
    for (index, (entry, packet)) in entries.iter().zip(packets).enumerate() {
        let (&Event::Message(envelope, fate), Some(packet)) = (&entry.event, packet) else { continue };
        let from = (envelope.src, packet.from.port());
        let to = (envelope.dst, packet.to.port());

        // A packet acknowledges the segments of the other direction.
        if packet.kind != PacketType::Reset {
            let opposite = streams.entry([to, from]).or_default();
            opposite.acknowledged = opposite.acknowledged.max(packet.ack);
        }
        if !is_part(packet) {
            continue;
        }

        let part = streams.entry([from, to]).or_default().parts.entry(packet.seq).or_insert_with(|| Part {
            packet: packet.clone(),
            original: index,
            arrival: None,
            drops: Vec::new(),
            readable: None,
        });

        // A retransmission may arrive before the copy that was sent first.
        if envelope.sent < entries[part.original].departure() {
            part.original = index;
            part.packet = packet.clone();
        }
        match part.arrival {
            Some(_) => {}
            None if fate == Fate::Delivered => part.arrival = Some(index),
            None => part.drops.push(index),
        }
    }

    streams.values_mut().for_each(Stream::find_readable);
    streams.into_values().collect()
}

impl Stream {
    /// Sets `readable` of each part, which is the latest arrival of it and of the consecutive parts before
    /// it.
    ///
    /// The timeline of a long run lacks some events. So a gap holds up no later part, and neither does a part
    /// that has been acknowledged without a known arrival.
    fn find_readable(&mut self) {
        // The sequence number after the previous part, and when that part was readable.
        let mut next: Option<(u64, Option<usize>)> = None;
        for (&seq, part) in &mut self.parts {
            part.readable = match next {
                Some((next_seq, earlier)) if next_seq == seq => {
                    earlier.zip(part.arrival).map(|(earlier, own)| earlier.max(own))
                }
                Some(_) | None => part.arrival,
            };

            let has_arrived_unseen = part.readable.is_none() && seq < self.acknowledged;
            next = if has_arrived_unseen { None } else { Some((seq + 1, part.readable)) };
        }
    }
}

/// What decides which segments belong together.
struct Merger<'a> {
    entries: &'a [Entry],
    until: Time,
    /// The serial numbers of the segments that only acknowledge data.
    acks: IndexSet<u64>,
    /// For each node, the serial numbers of the events at which it visibly acts, in order.
    actions: IndexMap<NodeId, Vec<u64>>,
}

impl<'a> Merger<'a> {
    /// Indexes the acknowledgements, and for each node the events at which its program acts.
    /// Packets that its kernel sends by itself are no such events.
    fn new(entries: &'a [Entry], packets: &[Option<Packet>], until: Time) -> Merger<'a> {
        let mut acks = IndexSet::default();
        let mut actions: IndexMap<NodeId, Vec<u64>> = IndexMap::default();
        for (entry, packet) in entries.iter().zip(packets) {
            let kind = packet.as_ref().map(|packet| packet.kind);
            if kind == Some(PacketType::Ack) {
                acks.insert(entry.serial);
            }

            let is_of_kernel =
                matches!(kind, Some(PacketType::Ack | PacketType::Keepalive | PacketType::Accept));
            if !is_of_kernel && let Some((node, serial)) = find_action(entries, entry) {
                actions.entry(node).or_default().push(serial);
            }
            if !entry.changes.is_empty()
                && let Some(node) = entry.event.receiver()
            {
                actions.entry(node).or_default().push(entry.serial);
            }
        }

        for serials in actions.values_mut() {
            serials.sort_unstable();
        }
        Merger { entries, until, acks, actions }
    }

    /// Divides a stream into writes. What one handler writes counts as one write, as it does for the reader.
    fn list_writes<'s>(&self, stream: &'s Stream) -> Vec<Vec<&'s Part>> {
        let mut writes: Vec<Vec<&Part>> = Vec::new();
        let mut byte_count = 0;
        for part in stream.parts.values() {
            match writes.last_mut() {
                Some(write) if self.continues(write[write.len() - 1], byte_count, part) => write.push(part),
                Some(_) | None => {
                    writes.push(vec![part]);
                    byte_count = 0;
                }
            }
            byte_count += part.packet.data.len();
        }
        writes
    }

    /// Returns whether `part` belongs to the write that has `byte_count` bytes up to the end of `previous`.
    /// It must be the next segment of data. And either the same handler has sent both, or the write is long
    /// and an acknowledgement has made room for it.
    fn continues(&self, previous: &Part, byte_count: usize, part: &Part) -> bool {
        let is_data = [previous, part].iter().all(|part| part.packet.kind == PacketType::Data);
        let earlier = &self.entries[previous.original];
        let later = &self.entries[part.original];

        let is_of_same_handler = earlier.departure() == later.departure()
            && earlier.cause == later.cause
            && previous.packet.ack == part.packet.ack;
        let has_waited_for_room =
            byte_count >= LONG_WRITE_BYTES && later.cause.is_some_and(|cause| self.acks.contains(&cause));
        is_data && previous.packet.seq + 1 == part.packet.seq && (is_of_same_handler || has_waited_for_room)
    }

    /// Returns an entry for each transmission of a write that has failed.
    /// A short write is shown whole, once for each time and fate. A long one has an entry for each lost
    /// segment.
    fn place_drops(&self, write: &[&Part]) -> Vec<Placed> {
        let mut drops: Vec<usize> = write.iter().flat_map(|part| &part.drops).copied().collect();
        drops.sort_unstable();

        let is_short = count_bytes(write) <= LONG_WRITE_BYTES;
        let mut transmissions = IndexSet::default();
        let mut placed = Vec::new();
        for index in drops {
            let mut entry = self.entries[index].clone();
            let Event::Message(envelope, fate) = entry.event else { continue };
            if is_short {
                if !transmissions.insert((envelope.sent, fate)) {
                    continue;
                }
                entry.body = self.to_body(write);
            }
            placed.push(Placed { index, entry, progress: None });
        }
        placed
    }

    /// Returns an entry for the arrival that completes a write, and one for each earlier arrival on which the
    /// receiver may have acted. Such an entry has only the bytes that are new.
    fn place_arrivals(&self, write: &[&Part]) -> Vec<Placed> {
        let total_bytes = count_bytes(write);
        let mut placed = Vec::new();
        let mut shown_count = 0;
        for (number, part) in write.iter().enumerate() {
            let Some(index) = part.readable else { continue };

            // The last part completes the write, and its entry has all bytes.
            let Some(next) = write.get(number + 1) else {
                let progress = Progress { arrived_bytes: total_bytes, total_bytes };
                let entry = self.to_arrival(index, write[0], write);
                placed.push(Placed { index, entry, progress: (shown_count > 0).then_some(progress) });
                break;
            };

            if self.may_act_between(index, next.readable) {
                let progress = Progress { arrived_bytes: count_bytes(&write[..=number]), total_bytes };
                let entry = self.to_arrival(index, write[0], &write[shown_count..=number]);
                placed.push(Placed { index, entry, progress: Some(progress) });
                shown_count = number + 1;
            }
        }
        placed
    }

    /// Returns the entry of a write that is made at the instant of the failure, and so arrives too late for a
    /// diagram. It follows the input of its handler, because it says what the program was doing.
    fn place_at_departure(&self, write: &[&Part]) -> Option<Placed> {
        let first = &self.entries[write[0].original];
        let Event::Message(envelope, _) = first.event else { return None };
        if envelope.sent != self.until || write[0].packet.kind != PacketType::Data {
            return None;
        }
        if write.iter().any(|part| self.entries[part.original].at <= self.until) {
            return None;
        }

        let is_input = |entry: &Entry| Some(entry.serial) == first.cause && entry.at == self.until;
        let index = self.entries.iter().rposition(is_input)?;
        let event = Event::Message(envelope, Fate::Dropped(Cause::UnderWay));
        let body = self.to_body(write);
        let entry = Entry {
            at: self.until,
            event,
            body,
            changes: Box::default(),
            is_last_write: true,
            ..first.clone()
        };
        Some(Placed { index, entry, progress: None })
    }

    /// Returns whether the receiver acts between two arrivals, or the second one does not come in time.
    fn may_act_between(&self, index: usize, next: Option<usize>) -> bool {
        if next == Some(index) {
            return false;
        }
        let next = next.map(|next| &self.entries[next]);
        let Some(next) = next.filter(|next| next.at <= self.until) else { return true };

        let arrival = &self.entries[index];
        let Some(serials) = arrival.event.receiver().and_then(|node| self.actions.get(&node)) else {
            return false;
        };
        let first = serials.partition_point(|serial| *serial < arrival.serial);
        serials.get(first).is_some_and(|serial| *serial < next.serial)
    }

    /// Returns the entry at `index` with the bytes of `parts`. It counts as sent when `first` was first sent.
    fn to_arrival(&self, index: usize, first: &Part, parts: &[&Part]) -> Entry {
        let original = &self.entries[first.original];
        let mut entry = self.entries[index].clone();
        if let Event::Message(Envelope { sent, .. }, _) = &mut entry.event {
            *sent = original.departure();
        }
        Entry { body: self.to_body(parts), cause: original.cause, send_number: original.send_number, ..entry }
    }

    /// Returns the body of one segment with the bytes of all these.
    fn to_body(&self, parts: &[&Part]) -> Box<str> {
        if let [only] = parts {
            return self.entries[only.original].body.clone();
        }

        let data = parts.iter().flat_map(|part| &part.packet.data).copied().collect();
        let segment = Segment::new(Packet { data, ..parts[0].packet.clone() });
        let mut json = serde_json::to_value(&segment).expect("a segment can be written as JSON");
        json["type"] = segment.type_name().into();
        json.to_string().into()
    }
}

fn count_bytes(parts: &[&Part]) -> usize {
    parts.iter().map(|part| part.packet.data.len()).sum()
}

/// Returns the node of an event that a program causes, and the serial number at which it has done so.
fn find_action(entries: &[Entry], entry: &Entry) -> Option<(NodeId, u64)> {
    match entry.event {
        Event::Message(Envelope { src, sent, .. }, _) => {
            let earlier = &entries[..entries.partition_point(|entry| entry.at <= sent)];
            Some((src, entry.cause.or(earlier.last().map(|entry| entry.serial))?))
        }
        Event::Ends { node, outcome: Outcome::Ok | Outcome::Error(_), .. } => {
            Some((node, entry.cause.unwrap_or(entry.serial)))
        }
        Event::Note(node, Note::Log | Note::Emits | Note::Asks(_) | Note::BeginsSync | Note::File { .. }) => {
            Some((node, entry.serial))
        }
        _ => None,
    }
}
