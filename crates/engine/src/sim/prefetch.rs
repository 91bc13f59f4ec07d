//! Prefetching: in a large cluster, nearly every delivery causes a cache miss on the state of its receiver
//! (its host).
//!
//! The event queue sorts upcoming events in batches. After each batch, all its messages and hosts are read at
//! once, so that the cache misses overlap. This changes no result.

use super::{Programs, Sim};
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

/// Minimum cluster size for prefetching. Smaller clusters fit into the CPU cache.
const MIN_PREFETCH_HOSTS: usize = 8_192;

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Reads the messages that are due next and their hosts, so that the cache misses overlap.
    #[inline]
    pub(super) fn prefetch(&mut self) {
        let Some(events) = self.queue.take_prefetch_batch() else { return };
        if self.hosts.len() < MIN_PREFETCH_HOSTS {
            return;
        }

        let mut checksum = 0;
        for event in events {
            if let Ok((slot, dst)) = event.unpack() {
                let (envelope, _) = self.in_flight.get(slot);
                checksum ^= self.hosts[dst.index()].prefetch() ^ envelope.sent.as_nanos();
            }
        }

        // The checksum only keeps the compiler from removing the reads.
        std::hint::black_box(checksum);
    }
}
