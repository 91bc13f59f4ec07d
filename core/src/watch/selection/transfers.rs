//! The TCP segments of a run, as far as they open or end a connection, or have data.
//!
//! They are read when they are observed, because a statement may have been prepared long before the events
//! that a timeline keeps.

use super::timeline::Fate;
use crate::base::time::Time;
use crate::sim::PacketHost;
use crate::watch::connections::{Arrival, Connections, Segment};

/// Maximum memory for the segments of a run, in bytes.
const MAX_BYTES: usize = 32 << 20;

/// How a packet has travelled.
#[derive(Clone, Copy, Debug)]
pub(super) struct Passage {
    pub(super) src: PacketHost,
    pub(super) dst: PacketHost,
    pub(super) sent: Time,
    /// When it arrives or is dropped.
    pub(super) at: Time,
    /// The number of that event in the run.
    pub(super) serial: u64,
    pub(super) fate: Fate,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Transfers {
    pub(super) list: Vec<(Passage, Segment)>,
    connections: Connections,
    bytes: usize,
}

impl Transfers {
    /// Reads a message, and returns its segment if it has one.
    pub(super) fn add(&mut self, passage: Passage, body: &str) -> Option<Segment> {
        let arrival = if passage.fate == Fate::Delivered { Arrival::Delivered } else { Arrival::Dropped };
        let segment = self.connections.read(body, arrival)?;
        if self.bytes < MAX_BYTES {
            let texts = segment.messages.iter().map(|message| size_of_val(message) + message.text.len());
            self.bytes += size_of::<(Passage, Segment)>() + texts.sum::<usize>();
            self.list.push((passage, segment.clone()));
        }
        Some(segment)
    }

    /// Returns the time from which segments are missing, if any are.
    pub(super) fn full_at(&self) -> Option<Time> {
        let (last, _) = self.list.last()?;
        (self.bytes >= MAX_BYTES).then_some(last.at)
    }
}
