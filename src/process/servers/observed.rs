//! What servers and clients do outside the simulator's view, but observers should see: the packets of the
//! agenda, and the lines in log files.

use rumormill_core::internal::{HostedPacket, clean_log_line, decode_log_line, log_queue};

use super::Servers;
use super::host_shell::SPARE_HOST;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::packets::connections::is_tcp_segment;
use crate::process::external_node::{Body, NodeContext};
use crate::sim::PacketHost;

/// Maximum total length of the packets from the boot that are kept, in bytes. They have the logins and the
/// prepared statements of pools.
const MAX_BOOT_BYTES: usize = 2 << 20;

/// The sender of a packet of the agenda, and the time at which it was sent.
#[derive(Clone, Copy)]
pub(super) struct Departure {
    src: PacketHost,
    sent: Time,
}

/// The packets that have arrived, until the simulator takes them.
#[derive(Default)]
pub(super) struct ArrivedPackets {
    pub(super) list: Vec<HostedPacket<Body>>,
    boot_bytes: usize,
}

impl Servers {
    pub(super) fn to_departure(&self, sender: NodeId, now: Time) -> Departure {
        Departure { src: self.to_packet_host(sender), sent: self.run.to_scenario_time(now) }
    }

    fn to_packet_host(&self, host: NodeId) -> PacketHost {
        match self.find_client(host) {
            Some(index) => PacketHost::Client(self.clients[index].name),
            None if host == SPARE_HOST => PacketHost::Checks,
            None => PacketHost::Node(host),
        }
    }

    /// Keeps a packet for the observers. During the boot it is not known yet whether there are any.
    pub(super) fn note_arrival(
        &mut self,
        departure: Departure,
        receiver: NodeId,
        packet: &Body,
        ctx: &NodeContext<'_>,
    ) {
        if self.run.boot_time.is_none() {
            if !is_tcp_segment(&packet.text) || self.arrived.boot_bytes > MAX_BOOT_BYTES {
                return;
            }
            self.arrived.boot_bytes += packet.text.len();
        } else if log_queue(ctx).is_none() {
            return;
        }
        let Departure { src, sent } = departure;
        self.arrived.list.push(HostedPacket {
            src,
            dst: self.to_packet_host(receiver),
            sent,
            body: packet.clone(),
        });
    }

    /// Adds what a node has written to its log files in this step to its log. A line that it has also printed
    /// counts once.
    pub(super) fn read_log_files(&mut self, node: NodeId) {
        let has_ended = self.find_end_of_server(node).is_some();
        let (Some(disks), Some(shell)) = (&self.machines.disks, self.machines.processes.get_mut(&node))
        else {
            return;
        };
        if has_ended {
            disks.end_log_lines(node);
        }
        let text = disks.take_log_lines(node);
        if text.is_empty() {
            return;
        }

        let log = &mut shell.process.stderr_log;
        let printed = log.lines_of_step();
        let mut insert = || {
            for line in text.split_inclusive(|byte| *byte == b'\n') {
                if printed.is_empty() || !printed.contains(&clean_log_line(&decode_log_line(line))) {
                    log.insert_line(line);
                }
            }
        };
        match &self.log_patterns {
            Some(patterns) => patterns.with_open_line_aside(node, insert),
            None => insert(),
        }
    }
}
