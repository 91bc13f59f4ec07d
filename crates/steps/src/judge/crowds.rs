//! Crowds, which are hundreds of steps that begin at one instant on one host. They reach the limits of pools,
//! queues and streams. This module draws them, and says how long the hosts may take to work them off.

use std::ops::Range;

use rumormill_engine::workload::Operation;
use rumormill_node::NodeId;
use rumormill_node::rng::Stream;

use super::workload::{History, Request};

/// The seconds that the hosts get for each step of a run with a crowd. In other runs, they get about as long
/// for each of 16 open steps.
const SECONDS_PER_STEP: u64 = 8;

/// Repeats the operation in the middle of a load, and returns the positions of the copies.
pub(super) fn insert_crowd(operations: &mut Vec<Operation<Request>>, size: usize) -> Range<usize> {
    let middle = operations.len() / 2;
    let Some(original) = operations.get(middle).cloned() else { return 0..0 };
    operations.splice(middle..middle, std::iter::repeat_n(original, size));
    middle..middle + size
}

/// Gives all operations to one host, drawn from these pairs of a host and a step. Each operation takes a
/// random step of that host.
pub(super) fn aim_crowd(
    operations: &mut [Operation<Request>],
    mut choices: Vec<(NodeId, &'static str)>,
    rng: &mut Stream,
) {
    // The test may have changed since a failure was saved.
    if choices.is_empty() {
        return;
    }

    let (host, _) = rng.pick_one(&choices);
    choices.retain(|(node, _)| *node == host);
    for operation in operations {
        operation.node = host;
        operation.client.0 = host.0;
        operation.request.step = rng.pick_one(&choices).1;
    }
}

/// Returns the further seconds that the hosts get at the end of a run with a crowd.
pub(super) fn to_crowd_seconds(history: &History) -> u64 {
    SECONDS_PER_STEP * history.iter().filter(|entry| entry.request.id > 0).count() as u64
}
