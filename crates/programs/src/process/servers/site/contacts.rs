//! Which nodes have exchanged packets, and so which nodes a fault could reach.
//! It knows neither times nor ports.

use std::cell::RefCell;

use rumormill_engine::sim::fault::Fault;
use rumormill_node::id::NodeId;

/// The groups of nodes that packets connect, directly or through other nodes.
pub(crate) struct Contacts {
    /// The label of each node's group, by index.
    groups: Vec<usize>,
}

impl Contacts {
    pub(crate) fn new(node_count: usize) -> Contacts {
        Contacts { groups: (0..node_count).collect() }
    }

    /// Notes a packet between two nodes, or from a client of one to the other.
    pub(crate) fn connect(&mut self, one: NodeId, other: NodeId) {
        let Some((&kept, &joined)) = self.groups.get(one.index()).zip(self.groups.get(other.index())) else {
            return;
        };
        if kept != joined {
            for label in self.groups.iter_mut().filter(|label| **label == joined) {
                *label = kept;
            }
        }
    }

    /// Returns whether a fault hits this node or one that is connected with it.
    /// A fault that names no node hits all.
    pub(crate) fn can_reach(&self, fault: &Fault, node: NodeId) -> bool {
        let named = RefCell::new(Vec::new());
        fault.clone().map_nodes(|named_node| {
            named.borrow_mut().push(named_node);
            named_node
        });
        let named = named.into_inner();
        named.is_empty()
            || named.iter().any(|other| self.groups.get(other.index()) == self.groups.get(node.index()))
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::sim::fault::FaultKind;
    use rumormill_node::id::NodeSet;
    use rumormill_node::time::Time;

    use super::*;

    #[test]
    fn a_fault_reaches_the_nodes_that_packets_connect_with_its_own() {
        let kill =
            Fault { at: Time::ZERO, lasts: None, fault: FaultKind::Kill(NodeSet::from_nodes([NodeId(0)])) };
        let mut contacts = Contacts::new(4);
        contacts.connect(NodeId(1), NodeId(2));
        contacts.connect(NodeId(1), NodeId(0));
        assert_eq!(
            [0, 1, 2, 3].map(|node| contacts.can_reach(&kill, NodeId(node))),
            [true, true, true, false]
        );
    }
}
