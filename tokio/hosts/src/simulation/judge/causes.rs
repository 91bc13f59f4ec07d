//! What besides a fault may explain an unknown outcome. Only the hosts see these things, so they note them
//! for the judge, which knows the faults.

use std::collections::{BTreeMap, VecDeque};

use rumormill_node::NodeId;
use rumormill_node::internal::tcp::{Packet, PacketType};
use rumormill_node::time::{Span, Time};
use rumormill_tokio::internal::MAX_LAG;
use serde::{Deserialize, Serialize};

/// More than this many steps within this time are a flood, under which a right server may shed load.
const FLOOD_STEPS: usize = 40;
const FLOOD_TIME: Span = Span::from_secs(2);

/// The shortest timeout that slow packets can cause without any fault. A packet takes 3 ms on average.
const MIN_CHANCE_TIMEOUT: Span = Span::from_millis(20);

/// Time without a step or without data after which a right server may have closed a connection.
const IDLE_TIME: Span = Span::from_millis(500);

/// Maximum time that a step takes if a closed connection makes it fail.
pub(crate) const QUICK_STEP: Span = Span::from_secs(1);

/// How long the packets of a run may take without a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Latency {
    Bounded,
    #[default]
    Unbounded,
}

/// What has happened in a run so far.
#[derive(Default)]
pub(crate) struct Causes {
    /// The times of the latest steps of all hosts.
    recent_steps: VecDeque<Time>,
    /// When there was last a flood, a restart after an error, a long lag, or a write that met a tiny buffer.
    pub(crate) disturbed_at: Option<Time>,
    /// When each connection has last carried data from one end to the other.
    used_at: BTreeMap<(Endpoint, Endpoint), Time>,
    has_closed_idle_connection: bool,
}

/// A host and one of its ports.
type Endpoint = (NodeId, u16);

impl Causes {
    /// Notes that ready tasks are made to wait. A short lag does no more harm than a slow packet.
    pub(crate) fn note_lag(&mut self, length: Span, now: Time) {
        if length > MAX_LAG {
            self.disturbed_at = Some(now);
        }
    }

    pub(crate) fn note_step(&mut self, now: Time) {
        self.recent_steps.push_back(now);
        if self.recent_steps.len() > FLOOD_STEPS
            && let Some(oldest) = self.recent_steps.pop_front()
            && now.since(oldest) < FLOOD_TIME
        {
            self.disturbed_at = Some(now);
        }
    }

    /// Notes a packet that a host has got.
    pub(crate) fn note_packet(&mut self, from: NodeId, to: NodeId, packet: &Packet, now: Time) {
        let direction = ((from, packet.from.port()), (to, packet.to.port()));
        match packet.kind {
            PacketType::Open | PacketType::Accept | PacketType::Data => {
                _ = self.used_at.insert(direction, now)
            }
            PacketType::Close | PacketType::Reset => {
                let used_at = self.used_at.remove(&direction);
                self.has_closed_idle_connection |= used_at.is_some_and(|at| now.since(at) >= IDLE_TIME);
            }
            _ => {}
        }
    }

    /// Returns whether a step that took so long may have failed by chance, after its host was idle for
    /// `idle_time`.
    pub(crate) fn is_by_chance(&self, duration: Span, idle_time: Span, latency: Latency) -> bool {
        let may_be_late = latency == Latency::Unbounded && duration >= MIN_CHANCE_TIMEOUT;
        let may_be_idle = idle_time >= IDLE_TIME || self.has_closed_idle_connection;
        may_be_late || (may_be_idle && duration <= QUICK_STEP)
    }
}
