//! Which node a traced process is, and which of its starts.

use std::net::Ipv4Addr;

use rumormill_node::base::date::Date;
use rumormill_node::base::id::NodeId;
use rumormill_node::base::rng::Key;

/// The id of the host of the first client program.
/// It gives the address 10.128.0.1, and exceeds the id of every traced node.
pub const FIRST_CLIENT_HOST: u32 = 1 << 15;

/// A node's process from its start to its next crash.
/// These fields determine the random numbers and the clocks that the process sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Incarnation {
    pub seed: u64,
    pub node: NodeId,
    /// Number of earlier starts of this node.
    pub restart_count: u32,
    /// How often the node has got a new address.
    pub move_count: u32,
    /// The date at which the run begins.
    pub start_date: Date,
}

impl Incarnation {
    /// Returns the first start of a node with seed 0.
    pub fn first(node: NodeId) -> Incarnation {
        Incarnation { seed: 0, node, restart_count: 0, move_count: 0, start_date: Date::DEFAULT }
    }

    pub fn address(self) -> Ipv4Addr {
        node_address(self.node, self.move_count)
    }

    pub fn key(self) -> Key {
        Key::new(self.seed, "program").with(u64::from(self.node.0)).with(u64::from(self.restart_count))
    }
}

/// Returns the address of a node or of a client's host: n3 is 10.0.3.1, and n256 is 10.1.0.1.
/// Each move to a new address raises the last number.
pub(crate) fn node_address(node: NodeId, move_count: u32) -> Ipv4Addr {
    let [.., high, low] = node.0.to_be_bytes();
    Ipv4Addr::new(10, high, low, 1 + (move_count % 254) as u8)
}
