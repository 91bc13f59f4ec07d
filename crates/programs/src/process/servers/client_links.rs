//! The packets that travel in the agenda, and not in the simulator's network: those of clients and checks,
//! and all before time 0. This module delays them, holds them at cuts, and keeps them for observers.

use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::fault::system::Direction;
use rumormill_engine::sim::network::{Delivery, Network, NetworkConfig, Order, Profile};
use rumormill_engine::sim::{PacketHost, Setup};
use rumormill_node::id::NodeId;
use rumormill_node::node::client_hosts::HostedPacket;
use rumormill_node::rng::Reseed;
use rumormill_node::time::{Span, Time};

use super::Event;
use super::clients::Clients;
use super::host_shell::SPARE_HOST;
use super::site::Site;
use crate::packets::connections::is_tcp_segment;
use crate::process::external_node::{Body, ExternalNode};

/// Time that a packet of the agenda takes in addition to the network's latency.
/// So a client that retries without a pause lets time pass.
const MIN_LATENCY: Span = Span::from_nanos(100_000);

/// Maximum total length of the packets from the boot that are kept, in bytes. They have the logins and the
/// prepared statements of pools.
const MAX_BOOT_BYTES: usize = 2 << 20;

/// The links of the agenda's packets.
pub(super) struct Links {
    /// Draws their latency. It loses none.
    pub(super) network: Network,
    /// The indices of the faults that cut clients off.
    pub(super) cuts: Vec<usize>,
    pub(super) arrived: ArrivedPackets,
}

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

impl Clients {
    /// Lets a packet travel in the agenda, and not in the simulator's network.
    /// One to an unknown address is dropped.
    pub(super) fn schedule_packet(
        &mut self,
        site: &mut Site,
        sender: NodeId,
        receiver: NodeId,
        packet: Body,
        now: Time,
    ) {
        let exists = receiver.index() < site.nodes.len()
            || receiver == SPARE_HOST
            || self.find_client(receiver).is_some();

        let sent = self.end_of_client_cuts(site, sender, receiver, now);
        if exists
            && sent < Time::MAX
            && let Delivery::Once(due) = self.links.network.route(sender, receiver, now)
        {
            site.agenda.add(
                due + sent.since(now) + MIN_LATENCY,
                Event::Packet(receiver, packet, self.to_departure(site, sender, now)),
            );
        }
    }

    /// Returns when a packet between a client and a node can be sent: now, or when the cuts that it meets
    /// have ended.
    ///
    /// Such packets are not dropped, because no kernel stays to repeat those of a client that has been
    /// killed.
    pub(super) fn end_of_client_cuts(
        &mut self,
        site: &mut Site,
        sender: NodeId,
        receiver: NodeId,
        now: Time,
    ) -> Time {
        let (client, node, direction) = match (self.find_client(sender), self.find_client(receiver)) {
            (Some(client), None) => (client, receiver, Direction::Requests),
            (None, Some(client)) => (client, sender, Direction::Responses),
            (None, None) | (Some(_), Some(_)) => return now,
        };

        let find_cut = |at: Time| {
            self.links.cuts.iter().find_map(|index| {
                let fault = &site.faults.list[*index];
                let (nodes, cut) = match &fault.fault {
                    FaultKind::CutClients(cut) => (&cut.nodes, cut.direction),
                    FaultKind::OneClient(one) if self.has_hit_client(*index, client) => {
                        (&one.nodes, one.cut?)
                    }
                    _ => return None,
                };

                let (start, end) = fault.period(site.timeline.storm_end);
                let is_cut = nodes.contains(node) && [Direction::Both, direction].contains(&cut);
                (is_cut && (start..end).contains(&at)).then_some((*index, end))
            })
        };

        let mut at = now;
        let mut met = Vec::new();
        while let Some((index, end)) = find_cut(at) {
            met.push(index);
            at = end;
        }

        site.faults.untouched.retain(|index| !met.contains(index));
        at
    }

    pub(super) fn to_departure(&self, site: &Site, sender: NodeId, now: Time) -> Departure {
        Departure { src: self.to_packet_host(sender), sent: site.run.to_scenario_time(now) }
    }

    pub(super) fn to_packet_host(&self, host: NodeId) -> PacketHost {
        match self.find_client(host) {
            Some(index) => PacketHost::Client(self.list[index].name),
            None if host == SPARE_HOST => PacketHost::Checks,
            None => PacketHost::Node(host),
        }
    }

    /// Keeps a packet for the observers and the steps. Of the boot, only the first TCP segments are kept.
    pub(super) fn note_arrival(
        &mut self,
        site: &mut Site,
        departure: Departure,
        receiver: NodeId,
        packet: &Body,
    ) {
        if site.run.boot_time.is_none() {
            if !is_tcp_segment(&packet.text) || self.links.arrived.boot_bytes > MAX_BOOT_BYTES {
                return;
            }
            self.links.arrived.boot_bytes += packet.text.len();
        }

        let Departure { src, sent } = departure;
        self.links.arrived.list.push(HostedPacket {
            src,
            dst: self.to_packet_host(receiver),
            sent,
            body: packet.clone(),
        });
    }
}

pub(super) fn new_links(setup: &Setup<ExternalNode>, reseed: Option<Reseed>) -> Network {
    let config =
        NetworkConfig { latency: setup.network.latency, order: Order::Fifo, ..NetworkConfig::default() };
    Network::new(&config, Profile::Ideal, &setup.members, setup.seed, reseed)
}
