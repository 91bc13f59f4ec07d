//! Keeps the beginning and the end of a connection in order with a handler's calls on files.
//!
//! The end of a stream may tell the peer that a sync has finished. So its segment waits, unless the end
//! waits in its pipe, behind bytes that do. This module does not know when the disk has finished.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use super::segment::Segment;
use crate::base::id::NodeId;
use crate::node::file_support::count_calls;
use crate::node::tcp::{Endpoints, PacketType};

/// A segment that must be sent after some of the running handler's calls on files, and before the others.
#[derive(Debug)]
pub struct HeldSegment {
    pub call_count: usize,
    pub to: NodeId,
    pub segment: Segment,
}

#[derive(Debug, Default)]
pub(super) struct Holds {
    /// For the segments that the running handler has caused, the number of its calls before each.
    current: BTreeMap<(Endpoints, PacketType), usize>,
    /// Those of the previous handler. The kernel retransmits even during a sync, so their copies wait for
    /// the next handler.
    previous: BTreeMap<(Endpoints, PacketType), usize>,
    segments: Vec<HeldSegment>,
    /// The connections whose pipes have bytes that wait for calls.
    pub(super) pipes: BTreeSet<Endpoints>,
}

impl Holds {
    /// Makes a connection's segments of one type wait for the calls so far, if there are any.
    pub(super) fn add(&mut self, endpoints: Endpoints, kind: PacketType) {
        let call_count = count_calls();
        if call_count > 0 {
            self.current.insert((endpoints, kind), call_count);
        }
    }

    /// Returns the segment if it may leave at once, and otherwise keeps it.
    #[inline]
    pub(super) fn filter(&mut self, to: NodeId, segment: Segment) -> Option<(NodeId, Segment)> {
        let key = ((segment.packet.from, segment.packet.to), segment.packet.kind);
        let call_count = match self.current.get(&key) {
            Some(call_count) => *call_count,
            None if self.previous.contains_key(&key) => 0,
            None => return Some((to, segment)),
        };
        self.segments.push(HeldSegment { call_count, to, segment });
        None
    }

    #[inline]
    pub(super) fn end_handler(&mut self) -> Vec<HeldSegment> {
        if self.current.is_empty() && self.previous.is_empty() && self.segments.is_empty() {
            return Vec::new();
        }

        self.previous = take(&mut self.current);
        self.segments.sort_by_key(|held| held.call_count);
        take(&mut self.segments)
    }
}
