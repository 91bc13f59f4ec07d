//! Makes sure that a peer learns of the end of a connection that has failed, which real TCP does not.
//!
//! The side that has forgotten the connection keeps sending probes. A peer that still has it acknowledges
//! one, and gets a reset for that. A peer that no longer has it answers with a reset, which ends the probes.

use std::collections::{BTreeMap, VecDeque};

use super::packet::Packet;
use super::{Endpoints, NANOS_PER_SECOND};

const PROBE_INTERVAL_NANOS: u64 = 3 * NANOS_PER_SECOND;

/// The connections that have failed here, and that their peers may still have.
#[derive(Debug, Default)]
pub(crate) struct Aborts {
    probes: BTreeMap<Endpoints, Packet>,
    /// When all probes are sent next, if there are any.
    due: u64,
}

impl Aborts {
    pub(super) fn add(&mut self, probe: Packet, now: u64) {
        if self.probes.is_empty() {
            self.due = now + PROBE_INTERVAL_NANOS;
        }
        self.probes.insert((probe.from, probe.to), probe);
    }

    pub(crate) fn remove(&mut self, endpoints: Endpoints) {
        self.probes.remove(&endpoints);
    }

    #[inline]
    pub(super) fn deadline(&self) -> Option<u64> {
        (!self.probes.is_empty()).then_some(self.due)
    }

    #[inline]
    pub(super) fn send_due_probes(&mut self, now: u64, outbox: &mut VecDeque<Packet>) {
        if self.due <= now {
            outbox.extend(self.probes.values().cloned());
            self.due = now + PROBE_INTERVAL_NANOS;
        }
    }
}
