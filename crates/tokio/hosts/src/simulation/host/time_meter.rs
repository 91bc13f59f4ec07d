//! Measures the real time that the hosts of one run take, and counts the packets between them.
//! The time until the next handler goes to a host, so it includes the simulation of what that host sends.

use std::collections::BTreeSet;
use std::time::Duration;

use rumormill_ambient::scope::libc_functions::read_real_clock;
use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::node::tcp::{Packet, PacketType};

use crate::simulation::session::Session;
use crate::simulation::session::time_use::{Route, TimeUse};

/// The real time after which a run that has not ended tells the session of its costs.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct TimeMeter {
    unreported: TimeUse,
    unreported_time: Duration,
    /// The host of the latest handler, and the real time at which that has begun.
    latest: Option<(NodeId, Duration)>,
    /// The ports to which a host has begun to connect.
    server_ports: BTreeSet<(NodeId, u16)>,
}

impl TimeMeter {
    pub(super) fn begin_handler(&mut self, host: NodeId, session: &Session) {
        let now = read_real_clock();
        if let Some((previous, began_at)) = self.latest.replace((host, now)) {
            let time = now.saturating_sub(began_at);
            *self.unreported.host_times.entry(previous).or_default() += time;
            self.unreported_time += time;
        }
        if self.unreported_time >= REPORT_INTERVAL {
            self.report(session);
        }
    }

    /// Counts a packet that has arrived.
    /// UDP has no handshake, so there the lower port counts as the server's.
    pub(super) fn count_packet(&mut self, from: NodeId, to: NodeId, packet: &Packet) {
        let source = (from, packet.from.port());
        let target = (to, packet.to.port());
        if packet.kind == PacketType::Open {
            self.server_ports.insert(target);
        }

        let to_rank = |end: (NodeId, u16)| (!self.server_ports.contains(&end), end.1, end.0);
        let (client, (server, port)) =
            if to_rank(target) < to_rank(source) { (from, target) } else { (to, source) };
        *self.unreported.packet_counts.entry(Route { client, server, port }).or_default() += 1;
    }

    pub(super) fn report(&mut self, session: &Session) {
        self.unreported_time = Duration::ZERO;
        lock(&session.time_use).add(std::mem::take(&mut self.unreported));
    }
}
