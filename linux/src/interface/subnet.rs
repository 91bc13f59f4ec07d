//! The hosts that a broadcast reaches.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use rumormill_core::base::id::NodeId;

use crate::system::lock;

/// A handle to the nodes of a run, and to the hosts of its clients that have started.
///
/// As with a switch that does not follow IGMP, each host gets every datagram to a group, and drops it unless it is a member.
#[derive(Clone, Debug, Default)]
pub struct Subnet(Arc<Mutex<BTreeSet<NodeId>>>);

impl Subnet {
    pub fn add(&self, host: NodeId) {
        lock(&self.0).insert(host);
    }

    /// Returns all hosts but one, in ascending order.
    pub fn list_others(&self, host: NodeId) -> Vec<NodeId> {
        lock(&self.0).iter().copied().filter(|other| *other != host).collect()
    }
}
