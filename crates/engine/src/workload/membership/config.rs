//! Settings of the membership workload: the load, and the number of nodes that leave.

use super::Request;
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::workload::load::{Load, config_with_load};
use crate::workload::{Operation, Phase, ReadOrWrite};

/// Id of the random stream that picks the nodes that leave.
const LEAVE_STREAM: u64 = 2;

config_with_load! {
    schema_name: "Membership",
    rate_doc: "Operations per second, over all clients together. Each asks a node for its list.",
    /// Number of nodes that leave permanently, at random times in the middle third of the load.
    pub leaves: u32,
}

impl Default for Config {
    fn default() -> Config {
        Config { load: Load { rate: 1.0, time_limit: Span::from_secs(60), ..Load::default() }, leaves: 0 }
    }
}

impl Config {
    /// Draws leave requests for random nodes, at random times in the middle third of the load.
    pub(super) fn draw_leaves(&self, members: &Members, key: Key) -> Vec<Operation<Request>> {
        let mut stream = key.with(LEAVE_STREAM).stream();
        let mut nodes: Vec<NodeId> = members.iter().collect();
        stream.shuffle(&mut nodes);

        let third = Span::from_nanos(self.load.time_limit.as_nanos() / 3);
        let mut operations = Vec::new();
        for node in nodes.into_iter().take(self.leaves as usize) {
            operations.push(Operation {
                at: Time::ZERO + third + stream.span(Span::ZERO, third),
                client: ClientId(node.0),
                node,
                request: Request::Leave,
                effect: ReadOrWrite::Changes,
                phase: Phase::Storm,
            });
        }
        operations
    }
}
