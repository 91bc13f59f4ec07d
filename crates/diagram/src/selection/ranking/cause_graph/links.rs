//! The links from a step to its causes, and the shortest paths along them.
//!
//! A step has two sorts of causes: the step that has sent its input, and the earlier steps that have made the
//! state of its node. Much of that state cannot be seen, so the latest step of each kind stands for it. Each
//! link has a length, which grows with the frequency of the cause and with its age. So an election is nearer
//! than the hundredth append. The lengths were tuned on the failures in `benches/bugs/failures`.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::NodeId;

use super::{CauseGraph, Influence, StepId};

/// Maximum number of steps that are visited.
const MAX_STEPS: usize = 200;
/// The length of the link from a message to the step that has sent it. A direct chain comes before all else.
const SENT: u32 = 1;
/// The length of the link from a segment of a byte stream to the one before it.
const ADJACENT: u32 = 2;
/// The length of the shortest link to an earlier step of the same node, and the unit of other additions.
pub(in crate::selection) const EARLIER: u32 = 3;

/// A step with its distance from a later one or from the failure.
pub(in crate::selection) type Link = (StepId, u32);

/// Returns the length that a link gains from a count of similar or later events: two for each doubling.
/// For example, 1 gives 0, 2 gives 2, and 8 gives 6.
pub(in crate::selection) fn weigh(count: usize) -> u32 {
    (count as u64).max(1).saturating_pow(2).ilog2()
}

/// Returns the `MAX_STEPS` steps nearest to the failure, each with its distance.
/// This is Dijkstra's algorithm from `starts` along the links to causes. Of two steps at the same distance,
/// the later one is visited first.
pub(in crate::selection) fn walk_back(graph: &CauseGraph, starts: Vec<Link>) -> IndexMap<StepId, u32> {
    let mut queue: BinaryHeap<_> =
        starts.into_iter().map(|(index, length)| (Reverse(length), index)).collect();
    let mut distances = IndexMap::default();
    while distances.len() < MAX_STEPS
        && let Some((Reverse(distance), index)) = queue.pop()
    {
        if !distances.contains_key(&index) {
            distances.insert(index, distance);
            for (cause, length) in list_causes(graph, index) {
                queue.push((Reverse(distance + length), cause));
            }
        }
    }
    distances
}

/// Returns the direct causes of a step: first the step that has sent its input, then earlier ones of its
/// node.
/// A dropped message has only the first, because the state of its receiver plays no part.
pub(in crate::selection) fn list_causes(graph: &CauseGraph, index: StepId) -> Vec<Link> {
    let step = &graph.steps[index];
    let mut causes = Vec::new();
    if let Some(sender) = step.sender {
        causes.push((sender, SENT));
    }

    if let Some(callee) = step.callee.filter(|callee| step.sender != Some(*callee)) {
        causes.push((callee, SENT));
    }

    causes.extend(step.adjacent.map(|adjacent| (adjacent, ADJACENT)));
    if !step.is_drop {
        causes.extend(list_earlier(graph, step.node, index));
    }
    causes
}

/// Returns the steps that have made the state which a node has before the step at `index`.
/// The link to such a step is the shorter the more visible its influence, the rarer its kind and the more
/// recent it is.
pub(in crate::selection) fn list_earlier(graph: &CauseGraph, node: NodeId, index: StepId) -> Vec<Link> {
    let mut links = Vec::new();
    for (cause, age) in graph.list_latest(node, index) {
        let step = &graph.steps[cause];
        let base = match step.influence {
            Influence::Changes => EARLIER,
            Influence::Acts => 2 * EARLIER,
            Influence::Unseen => 3 * EARLIER,
        };
        links.push((cause, base + weigh(step.frequency) + weigh(1 + age)));
    }
    links
}
