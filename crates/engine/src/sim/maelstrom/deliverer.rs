//! Message delivery in the profile "maelstrom": one deliverer for each node, which handles one message at a
//! time.
//!
//! Maelstrom's network (its `net.clj`) keeps a queue for each node, sorted by deadline. An idle deliverer
//! takes the first message immediately, holds it until it is due, delivers it and takes the next message.
//! Meanwhile nothing else reaches the node, so requests of clients queue behind messages of peers. A node
//! that is down or paused handles delivered messages as in the ideal profile.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::service::Service;
use crate::sim::network::Profile;

/// Returns how long a deliverer holds an item: the time until its deadline, rounded down to whole
/// milliseconds.
pub(in crate::sim) fn hold_time(deadline: Time, now: Time) -> Span {
    Span::from_millis((deadline - now).as_millis())
}

/// An item in the queue of a deliverer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeliveryItem {
    /// A message between nodes. The number is the slot in which it is stored.
    Message(u32),
    /// A client's request. The number is the index of its operation in the schedule.
    Request(u32),
    /// A node's request to a service. The number is the slot in which it is stored.
    ServiceRequest(u32),
    /// A service's response. The number is the slot in which it is stored.
    ServiceResponse(u32),
}

/// The queues of all nodes, followed by those of the services.
#[derive(Clone, Debug)]
pub struct Deliverers {
    deliverers: Vec<Deliverer>,
    /// Sequence number of the last queued item. It breaks ties between equal deadlines in FIFO order.
    last_seq: u64,
}

#[derive(Clone, Debug, Default)]
struct Deliverer {
    /// Min-heap of (deadline, sequence number, item).
    queue: BinaryHeap<Reverse<(Time, u64, DeliveryItem)>>,
    /// The item being delivered, or `None` if the deliverer is idle.
    held: Option<DeliveryItem>,
}

impl Deliverers {
    /// Returns the deliverers for this number of nodes, or `None` in the ideal profile.
    pub fn for_profile(profile: Profile, nodes: u32) -> Option<Deliverers> {
        let count = nodes as usize + Service::ALL.len();
        match profile {
            Profile::Ideal => None,
            Profile::Maelstrom => {
                Some(Deliverers { deliverers: vec![Deliverer::default(); count], last_seq: 0 })
            }
        }
    }

    /// Returns the pseudo node id of a service's queue. These ids follow those of the nodes.
    pub fn service_queue_id(&self, service: Service) -> NodeId {
        NodeId((self.deliverers.len() - Service::ALL.len()) as u32 + service as u32)
    }

    /// Queues an item. Returns `true` if the deliverer is idle; the caller must then start the next delivery.
    #[must_use]
    pub fn enqueue(&mut self, node: NodeId, deadline: Time, item: DeliveryItem) -> bool {
        self.last_seq += 1;
        let deliverer = &mut self.deliverers[node.index()];
        deliverer.queue.push(Reverse((deadline, self.last_seq, item)));
        deliverer.held.is_none()
    }

    /// Removes and returns the item with the earliest deadline from the queue of a node.
    pub fn next(&mut self, node: NodeId) -> Option<(Time, DeliveryItem)> {
        let Reverse((deadline, _, item)) = self.deliverers[node.index()].queue.pop()?;
        Some((deadline, item))
    }

    /// Stores the item that the node's deliverer is now delivering, which makes the deliverer busy.
    pub fn hold(&mut self, node: NodeId, item: DeliveryItem) {
        let previous = self.deliverers[node.index()].held.replace(item);
        assert!(previous.is_none(), "a deliverer holds one item at a time");
    }

    /// Returns the item that a deliverer holds. The deliverer is idle afterwards.
    pub fn take_held(&mut self, node: NodeId) -> DeliveryItem {
        self.deliverers[node.index()].held.take().expect("a deliverer delivers the item that it holds")
    }
}
