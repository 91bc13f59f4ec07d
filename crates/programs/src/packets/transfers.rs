//! The TCP segments of a run, as far as they open or end a connection, or have data.
//!
//! They are read when they are observed, because a statement may have been prepared long before the events
//! that a timeline keeps.

use rumormill_diagram::packets::{Arrival, DrawRows, PacketReader, PacketText, Passage};
use rumormill_diagram::selection::timeline::Fate;
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_engine::sim::PacketHost;
use rumormill_node::time::Time;

use super::connections::{Connections, Segment};
use super::diagram::select_with_calls;

/// Maximum memory for the segments of a run, in bytes.
const MAX_BYTES: usize = 32 << 20;

#[derive(Clone, Debug, Default)]
pub(super) struct Transfers {
    pub(super) list: Vec<(Passage, Segment)>,
    connections: Connections,
    bytes: usize,
}

impl PacketReader for Transfers {
    fn read(&mut self, body: &str, arrival: Arrival) -> PacketText {
        self.connections.read(body, arrival).map_or_default(|segment| segment.to_text(body))
    }

    fn keep(&mut self, passage: Passage, body: &str) -> PacketText {
        let arrival = if passage.fate == Fate::Delivered { Arrival::Delivered } else { Arrival::Dropped };
        let Some(segment) = self.connections.read(body, arrival) else { return PacketText::default() };
        let text = segment.to_text(body);
        if self.bytes < MAX_BYTES {
            let texts = segment.messages.iter().map(|message| size_of_val(message) + message.text.len());
            self.bytes += size_of::<(Passage, Segment)>() + texts.sum::<usize>();
            self.list.push((passage, segment));
        }
        text
    }

    fn find_serial_after(&self, time: Time) -> Option<u64> {
        let (next, _) = self.list.get(self.list.partition_point(|(passage, _)| passage.at <= time))?;
        Some(next.serial)
    }

    fn full_at(&self) -> Option<Time> {
        let (last, _) = self.list.last()?;
        (self.bytes >= MAX_BYTES).then_some(last.at)
    }

    fn has_clients(&self) -> bool {
        self.list.iter().any(|(passage, _)| matches!(passage.src, PacketHost::Client(_)))
    }

    fn select(&self, timeline: &Timeline, focus: &Focus, height: usize, draw: DrawRows<'_>) {
        select_with_calls(self, timeline, focus, height, draw);
    }

    fn to_empty(&self) -> Box<dyn PacketReader> {
        Box::new(Transfers::default())
    }

    fn to_copy(&self) -> Box<dyn PacketReader> {
        Box::new(self.clone())
    }
}
