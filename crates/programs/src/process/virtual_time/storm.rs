//! Ends runs in which programs send ever more messages.
//! Each message takes real time, so such a run would otherwise last for days, or exhaust the memory.

use rumormill_engine::sim::Counters;
use rumormill_engine::sim::in_flight::{count_in_flight, for_each_undelivered};
use rumormill_engine::workload::Problem;
use rumormill_linux::{MAX_BYTES_IN_FLIGHT, message_bytes};
use rumormill_node::base::rounded::format_time;
use rumormill_node::id::NodeId;
use rumormill_node::node::ClusterState as _;
use rumormill_node::time::{Span, Time};

use crate::process::external_node::ExternalNode;
use crate::process::external_node::ProgramSim;
use crate::process::violations::ViolationKind;

/// Number of messages in flight that are allowed for each ordered pair of nodes and each client request.
const MESSAGES_PER_LINK: u64 = 8;
/// Number of messages in flight that even the smallest run may have.
const EXTRA_IN_FLIGHT: u64 = 10_000;

/// Number of deliveries that are allowed per node and virtual second, in addition to the limit on messages in
/// flight.
const DELIVERIES_PER_NODE: u64 = 10_000;

/// Number of bytes that programs may send between two measurements of the bytes in flight.
/// A measurement visits every message.
const BYTES_PER_MEASUREMENT: usize = MAX_BYTES_IN_FLIGHT / 32;

/// The limits on the messages of one run.
pub(super) struct MessageStormLimit {
    nodes: u64,
    /// Start of the window of one virtual second in which deliveries are counted.
    window_start: Time,
    delivered_before_window: u64,
    /// Number of bytes that had been sent at the last measurement.
    measured_at_bytes: usize,
}

impl MessageStormLimit {
    pub(super) fn new(nodes: u32) -> MessageStormLimit {
        MessageStormLimit {
            nodes: nodes.into(),
            window_start: Time::ZERO,
            delivered_before_window: 0,
            measured_at_bytes: 0,
        }
    }

    /// Returns the problem if the run has exceeded a limit. `sent_bytes` counts all messages so far.
    pub(super) fn check(&mut self, sim: &ProgramSim<'_>, sent_bytes: usize) -> Option<Problem> {
        self.check_counts(sim).or_else(|| self.check_bytes(sim, sent_bytes))
    }

    fn check_bytes(&mut self, sim: &ProgramSim<'_>, sent_bytes: usize) -> Option<Problem> {
        if sent_bytes - self.measured_at_bytes < BYTES_PER_MEASUREMENT {
            return None;
        }

        self.measured_at_bytes = sent_bytes;
        let mut bytes_by_sender = vec![0; sim.members().id_count() as usize];
        for_each_undelivered(sim, &mut |envelope, message| {
            bytes_by_sender[envelope.src.index()] += message_bytes(message);
        });

        for (id, bytes) in (0..).map(NodeId).zip(&mut bytes_by_sender) {
            *bytes += sim.node(id).map_or(0, ExternalNode::count_held_bytes);
        }

        if bytes_by_sender.iter().sum::<usize>() <= MAX_BYTES_IN_FLIGHT {
            return None;
        }

        let (sender, bytes) = (0..).map(NodeId).zip(bytes_by_sender).max_by_key(|(_, bytes)| *bytes)?;
        let text = format!(
            "message storm: at {}, more than {} MiB of messages are in flight or wait for a paused node, which is the limit; {sender} sent {} \
             MiB of them. Send fewer or shorter messages, or wait for replies",
            format_time(sim.now()),
            MAX_BYTES_IN_FLIGHT >> 20,
            bytes >> 20
        );

        Some(Problem::new(ViolationKind::MessageStorm, text))
    }

    fn check_counts(&mut self, sim: &ProgramSim<'_>) -> Option<Problem> {
        let now = sim.now();
        let Counters { delivered, invocations, .. } = sim.counters();
        if now.since(self.window_start) >= Span::from_secs(1) {
            self.window_start = now;
            self.delivered_before_window = delivered;
        }

        // Messages that wait for a paused node have arrived, and a correct program may send any number of
        // them.
        let in_flight = count_in_flight(sim) as u64;
        let max_in_flight = EXTRA_IN_FLIGHT + MESSAGES_PER_LINK * self.nodes.pow(2) * (invocations + 1);
        let max_deliveries = max_in_flight + DELIVERIES_PER_NODE * self.nodes;
        let exceeded_limit = if in_flight > max_in_flight {
            format!("more than {max_in_flight} messages are in flight")
        } else if delivered - self.delivered_before_window > max_deliveries {
            format!("more than {max_deliveries} messages were delivered within a second")
        } else {
            return None;
        };

        let now = format_time(now);
        let text = format!(
            "message storm: at {now}, {exceeded_limit}, which is the limit for this number of nodes and requests. Look for a message that nodes \
             forward or answer although they have seen it before"
        );
        Some(Problem::new(ViolationKind::MessageStorm, text))
    }
}
