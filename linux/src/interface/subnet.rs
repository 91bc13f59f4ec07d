//! The hosts of a run: those that a broadcast reaches, their addresses, and how they find each other.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};

use rumormill_core::base::id::NodeId;

use super::incarnation::node_address;
use crate::system::lock;

/// A handle to the nodes of a run, and to the hosts of its clients that have started.
///
/// As with a switch that does not follow IGMP, each host gets every datagram to a group, and drops it unless it is a member.
#[derive(Clone, Debug, Default)]
pub struct Subnet(Arc<Mutex<Hosts>>);

#[derive(Debug, Default)]
struct Hosts {
    all: BTreeSet<NodeId>,
    move_counts: BTreeMap<NodeId, u32>,
    /// The hosts that have looked up the address of another one.
    using_names: BTreeSet<NodeId>,
    /// The hosts whose address another one has looked up.
    looked_up: BTreeSet<NodeId>,
    /// The hosts to which another one has connected before it had looked up any name.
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

    pub fn count_moves(&self, host: NodeId) -> u32 {
        lock(&self.0).move_counts.get(&host).copied().unwrap_or(0)
    }

    pub fn address_of(&self, host: NodeId) -> Ipv4Addr {
        node_address(host, self.count_moves(host))
    }

    pub fn note_lookup(&self, from: NodeId, to: NodeId) {
        if from != to {
            let mut hosts = lock(&self.0);
            hosts.using_names.insert(from);
            hosts.looked_up.insert(to);
        }
    }

    pub fn note_connect(&self, from: NodeId, to: NodeId) {
        let mut hosts = lock(&self.0);
        if from != to && !hosts.using_names.contains(&from) {
            hosts.configured_by_address.insert(to);
        }
    }

    /// Returns whether the other hosts have shown that they could find this one at a new address.
    pub fn is_found_by_name(&self, host: NodeId) -> bool {
        let hosts = lock(&self.0);
        hosts.looked_up.contains(&host) && !hosts.configured_by_address.contains(&host)
    }
}
