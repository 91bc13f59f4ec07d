//! Measures messages in bytes: the length of the JSON line that a real node would print, plus the simulated
//! sizes of the values in it.
//!
//! This is an observer, so a run that does not measure bytes pays nothing.

use std::fmt;
use std::sync::Arc;

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::value::ValueSizes;
use crate::node::inspection::InspectedState;
use crate::node::wire::{Payload, line_length, value_bytes};
use crate::sim::regions::RegionLinks;
use crate::sim::{Envelope, Observer, TraceEvent};
use crate::watch::descriptions::bodies::body_type;

/// An observer that counts the bytes of messages between nodes, and forwards all events to the next observer.
pub struct Traffic<'a> {
    next: Option<&'a mut dyn Observer>,
    regions: Option<Arc<RegionLinks>>,
    value_sizes: ValueSizes,
    nodes: Vec<NodeBytes>,
    /// (message count, total bytes) for each message type.
    kinds: IndexMap<String, (u64, u64)>,
    /// Bytes sent, keyed by the indices of (source region, destination region).
    between_regions: IndexMap<(usize, usize), u64>,
    /// Reusable buffer for serializing a message.
    body: Vec<u8>,
}

#[derive(Clone, Default)]
struct NodeBytes {
    sent: u64,
    received: u64,
}

/// The traffic of a run in bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ByteTotals {
    /// Bytes that all nodes sent, lost messages included.
    /// Messages that were too long, or waited too long for bandwidth, were not sent.
    pub sent: u64,
    /// Bytes that the busiest node sent and received.
    pub busiest: u64,
    /// Bytes that were sent from one region to another.
    pub between_regions: u64,
    /// The link between regions with the most traffic, as ((source index, destination index), bytes).
    pub busiest_regions: Option<((usize, usize), u64)>,
    /// (message type, message count, total bytes), in descending order of bytes.
    pub kinds: Vec<(String, u64, u64)>,
}

impl<'a> Traffic<'a> {
    pub fn new(
        nodes: u32,
        regions: Option<Arc<RegionLinks>>,
        next: Option<&'a mut dyn Observer>,
    ) -> Traffic<'a> {
        let nodes = vec![NodeBytes::default(); nodes as usize];
        let kinds = IndexMap::default();
        let value_sizes = ValueSizes::NONE;
        let between_regions = IndexMap::default();
        Traffic { next, regions, value_sizes, nodes, kinds, between_regions, body: Vec::new() }
    }

    /// Adds the simulated sizes of values to the messages that carry them.
    #[must_use]
    pub fn with_value_sizes(self, value_sizes: ValueSizes) -> Traffic<'a> {
        Traffic { value_sizes, ..self }
    }

    /// Adds the size of a message to the totals of its sender, its type and its pair of regions.
    /// The receiver's total grows only if the message is delivered.
    fn count_message(&mut self, envelope: Envelope, message: &dyn Payload, is_delivered: bool) {
        let Envelope { src, dst, .. } = envelope;
        let bytes = line_length(&mut self.body, src, dst, message) + value_bytes(message, &self.value_sizes);
        self.nodes[src.index()].sent += bytes;
        if is_delivered {
            self.nodes[dst.index()].received += bytes;
        }

        // `line_length` has left the message's JSON in `self.body`.
        let body = std::str::from_utf8(&self.body).expect("JSON is UTF-8");
        let kind = body_type(body);
        // Look the type up first, because `entry` needs an allocated key.
        let (kind_count, kind_bytes) = match self.kinds.get_mut(&*kind) {
            Some(totals) => totals,
            None => self.kinds.entry(kind.into_owned()).or_default(),
        };
        *kind_count += 1;
        *kind_bytes += bytes;

        if let Some(regions) = &self.regions
            && let (Some(from), Some(to)) = (regions.region(src), regions.region(dst))
            && from != to
        {
            *self.between_regions.entry((from, to)).or_default() += bytes;
        }
    }

    /// Returns the totals of the run.
    pub fn finish(self) -> ByteTotals {
        let mut kinds: Vec<_> =
            self.kinds.into_iter().map(|(kind, (count, bytes))| (kind, count, bytes)).collect();
        kinds.sort_by(|(a, _, a_bytes), (b, _, b_bytes)| b_bytes.cmp(a_bytes).then(a.cmp(b)));
        ByteTotals {
            sent: self.nodes.iter().map(|node| node.sent).sum(),
            busiest: self.nodes.iter().map(|node| node.sent + node.received).max().unwrap_or(0),
            between_regions: self.between_regions.values().sum(),
            busiest_regions: self.between_regions.into_iter().max_by_key(|&(link, bytes)| (bytes, link)),
            kinds,
        }
    }
}

impl Observer for Traffic<'_> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match event {
            TraceEvent::Deliver(envelope, message) => self.count_message(*envelope, *message, true),
            TraceEvent::Drop(envelope, cause, message) if cause.was_sent() => {
                self.count_message(*envelope, *message, false)
            }
            _ => {}
        }
        if let Some(next) = &mut self.next {
            next.see(now, event);
        }
    }

    fn wants_logs(&self) -> bool {
        self.next.wants_logs()
    }

    fn wants_sends(&self) -> bool {
        self.next.as_ref().is_some_and(|next| next.wants_sends())
    }

    fn see_send(&mut self, now: Time, src: NodeId, dst: &dyn fmt::Display, body: &str) {
        if let Some(next) = &mut self.next {
            next.see_send(now, src, dst, body);
        }
    }

    fn wants_states(&self) -> bool {
        self.next.wants_states()
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        self.next.see_state(now, node, state);
    }
}
