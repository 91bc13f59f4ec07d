//! The hosts of a run: those that a broadcast reaches, their addresses, and how they find each other.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};

use rumormill_node::base::id::NodeId;

use super::incarnation::node_address;
use crate::system::lock;

/// A handle to the nodes of a run, and to the hosts of its clients that have started.
///
/// As with a switch that does not follow IGMP, each host gets every datagram to a group, and drops it unless
/// it is a member.
#[derive(Clone, Debug, Default)]
pub struct Subnet(Arc<Mutex<Hosts>>);

#[derive(Debug, Default)]
struct Hosts {
    all: BTreeSet<NodeId>,
    move_counts: BTreeMap<NodeId, u32>,
    /// Each host that has looked up the address of another one, with that other host.
    lookups: BTreeSet<(NodeId, NodeId)>,
    /// The hosts that another one has contacted before it had looked up their name.
    configured_by_address: BTreeSet<NodeId>,
}

impl Subnet {
    pub fn add(&self, host: NodeId) {
        lock(&self.0).all.insert(host);
    }

    /// Returns all hosts but one, in ascending order.
    pub fn list_others(&self, host: NodeId) -> Vec<NodeId> {
        lock(&self.0).all.iter().copied().filter(|other| *other != host).collect()
    }

    /// Gives a host its next address.
    pub fn move_host(&self, host: NodeId) {
        *lock(&self.0).move_counts.entry(host).or_default() += 1;
    }

    pub fn has_moves(&self) -> bool {
        !lock(&self.0).move_counts.is_empty()
    }

    pub fn count_moves(&self, host: NodeId) -> u32 {
        lock(&self.0).move_counts.get(&host).copied().unwrap_or(0)
    }

    pub fn address_of(&self, host: NodeId) -> Ipv4Addr {
        node_address(host, self.count_moves(host))
    }

    pub fn note_lookup(&self, from: NodeId, to: NodeId) {
        if from != to {
            lock(&self.0).lookups.insert((from, to));
        }
    }

    pub fn note_connect(&self, from: NodeId, to: NodeId) {
        let mut hosts = lock(&self.0);
        if from != to && !hosts.lookups.contains(&(from, to)) {
            hosts.configured_by_address.insert(to);
        }
    }

    /// Notes a datagram.
    /// If its receiver has looked its sender up, it may be a reply, which needs no configuration.
    pub fn note_datagram(&self, from: NodeId, to: NodeId) {
        let may_be_reply = lock(&self.0).lookups.contains(&(to, from));
        if !may_be_reply {
            self.note_connect(from, to);
        }
    }

    /// Returns whether the other hosts have shown that they could find this one at a new address.
    pub fn is_found_by_name(&self, host: NodeId) -> bool {
        let hosts = lock(&self.0);
        hosts.lookups.iter().any(|(_, to)| *to == host) && !hosts.configured_by_address.contains(&host)
    }
}
