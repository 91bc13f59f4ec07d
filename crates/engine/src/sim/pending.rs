//! Scheduled events: compact tokens for the queue, and the slab that stores the messages, timers and
//! responses of these events.

use crate::base::id::NodeId;

/// A scheduled event as the queue stores it, in eight bytes, because the queue moves events often.
///
/// For a message, it also holds the receiver, so that the message and the receiver's host can be prefetched
/// together.
#[derive(Clone, Copy, Debug)]
pub(super) struct PackedEvent {
    /// For a message, its slot.
    /// For any other event, `MAX_MESSAGE_SLOTS` plus the number of its `ScheduledEvent` variant.
    tag: u32,
    /// For a message, its receiver. For any other event, the field of its variant.
    data: u32,
}

/// Exclusive upper bound on message slots. Tags from this value up encode the variants of `ScheduledEvent`.
const MAX_MESSAGE_SLOTS: u32 = u32::MAX - 10;

impl PackedEvent {
    #[inline]
    pub(super) fn message(slot: u32, dst: NodeId) -> PackedEvent {
        assert!(slot < MAX_MESSAGE_SLOTS, "fewer than 2^32 - 11 messages are in flight");
        PackedEvent { tag: slot, data: dst.0 }
    }

    /// Decodes the event: `Ok((slot, receiver))` for a message, `Err(event)` for any other event.
    #[inline]
    pub(super) fn unpack(self) -> Result<(u32, NodeId), ScheduledEvent> {
        if self.tag < MAX_MESSAGE_SLOTS {
            Ok((self.tag, NodeId(self.data)))
        } else {
            Err(self.unpack_event())
        }
    }

    /// Decodes an event that is not a message. The tags match those in `From<ScheduledEvent>`.
    fn unpack_event(self) -> ScheduledEvent {
        match self.tag - MAX_MESSAGE_SLOTS {
            0 => ScheduledEvent::Alarm(self.data),
            1 => ScheduledEvent::Invoke(self.data),
            2 => ScheduledEvent::Request(self.data),
            3 => ScheduledEvent::Response(self.data),
            4 => ScheduledEvent::Expire(self.data),
            5 => ScheduledEvent::ServiceRequest(self.data),
            6 => ScheduledEvent::ServiceResponse(self.data),
            7 => ScheduledEvent::FinishDelivery(NodeId(self.data)),
            8 => ScheduledEvent::ReachLink(self.data),
            9 => ScheduledEvent::WaveEnd,
            _ => ScheduledEvent::FinishSync(NodeId(self.data)),
        }
    }
}

impl From<ScheduledEvent> for PackedEvent {
    fn from(event: ScheduledEvent) -> PackedEvent {
        let (kind, data) = match event {
            ScheduledEvent::Alarm(slot) => (0, slot),
            ScheduledEvent::Invoke(operation) => (1, operation),
            ScheduledEvent::Request(operation) => (2, operation),
            ScheduledEvent::Response(slot) => (3, slot),
            ScheduledEvent::Expire(operation) => (4, operation),
            ScheduledEvent::ServiceRequest(slot) => (5, slot),
            ScheduledEvent::ServiceResponse(slot) => (6, slot),
            ScheduledEvent::FinishDelivery(node) => (7, node.0),
            ScheduledEvent::ReachLink(ticket) => (8, ticket),
            ScheduledEvent::WaveEnd => (9, 0),
            ScheduledEvent::FinishSync(node) => (10, node.0),
        };
        PackedEvent { tag: MAX_MESSAGE_SLOTS + kind, data }
    }
}

/// A scheduled event other than a message. Most variants hold a slot or the index of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScheduledEvent {
    /// The timer in this slot fires.
    Alarm(u32),
    /// A client begins this operation.
    Invoke(u32),
    /// The request of this operation arrives at its node.
    Request(u32),
    /// The response in this slot arrives at its client.
    Response(u32),
    /// This operation times out.
    Expire(u32),
    /// The request in this slot arrives at its service.
    ServiceRequest(u32),
    /// The service's response in this slot arrives at its node.
    ServiceResponse(u32),
    /// This node's [deliverer](super::deliverer) has waited out the latency of its current message (profile
    /// "maelstrom" only).
    FinishDelivery(NodeId),
    /// The message in this transit slot arrives at the next bandwidth-limited link on its route.
    ReachLink(u32),
    /// A marker for [livelock detection](super::guards::livelock): all events of this instant that were
    /// queued before it have been processed.
    WaveEnd,
    /// The next sync of this node finishes, or the gap before its next change of a file.
    FinishSync(NodeId),
}

/// A scheduled timer of a node.
/// It fires only if `generation` is still current, that is, if the timer was not reset or cancelled since.
#[derive(Clone, Debug)]
pub(super) struct Alarm<T> {
    pub(super) host: NodeId,
    pub(super) timer: T,
    pub(super) generation: u64,
}

/// Number of slots by which a slab grows.
const SLAB_GROWTH: usize = 64;

/// Storage for scheduled items, in slots that are reused.
#[derive(Clone, Debug)]
pub(super) struct Slab<T> {
    slots: Vec<Option<T>>,
    free: Vec<u32>,
}

impl<T> Slab<T> {
    pub(super) const fn new() -> Slab<T> {
        Slab { slots: Vec::new(), free: Vec::new() }
    }

    pub(super) fn insert(&mut self, item: T) -> u32 {
        self.insert_with(|| item)
    }

    /// Stores the result of `make` and returns its slot.
    /// The slot is allocated first, so that the item can be built in place.
    #[inline(always)]
    pub(super) fn insert_with(&mut self, make: impl FnOnce() -> T) -> u32 {
        let slot = self.free.pop().unwrap_or_else(|| self.grow());
        // The old value is always `None`. `forget` saves the check that dropping it would need.
        std::mem::forget(self.slots[slot as usize].replace(make()));
        slot
    }

    /// Adds free slots and returns the first of them.
    #[inline(never)]
    fn grow(&mut self) -> u32 {
        let start = self.slots.len();
        for _ in 0..SLAB_GROWTH {
            self.slots.push(None);
        }
        free_all_but_first(&mut self.free, start..self.slots.len())
    }

    #[inline(always)]
    pub(super) fn get(&self, slot: u32) -> &T {
        self.slots[slot as usize].as_ref().expect("a slot is read only while it is occupied")
    }

    /// Returns the item in a slot, or `None` if the slot is free.
    pub(super) fn try_get(&self, slot: u32) -> Option<&T> {
        self.slots[slot as usize].as_ref()
    }

    /// Returns the slots that hold an item.
    pub(super) fn occupied_slots(&self) -> impl Iterator<Item = u32> {
        (0..self.slots.len() as u32).filter(|slot| self.try_get(*slot).is_some())
    }

    /// Returns the `count` free slots that are used next.
    pub(super) fn next_free_slots(&self, count: usize) -> &[u32] {
        &self.free[self.free.len().saturating_sub(count)..]
    }

    pub(super) fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Returns the items in the order of their slots.
    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().flatten()
    }

    #[inline(always)]
    pub(super) fn remove(&mut self, slot: u32) -> T {
        self.free.push(slot);
        self.slots[slot as usize].take().expect("a slot is emptied only once")
    }
}

/// Returns the first of the new `slots`, and adds the others to `free`, so that the lowest is used next.
fn free_all_but_first(free: &mut Vec<u32>, slots: std::ops::Range<usize>) -> u32 {
    let end = u32::try_from(slots.end).expect("fewer than 2^32 slots are in use");
    free.extend((slots.start as u32 + 1..end).rev());
    slots.start as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_survive_packing_and_unpacking() {
        let events = [
            ScheduledEvent::Alarm(1),
            ScheduledEvent::Invoke(u32::MAX),
            ScheduledEvent::Request(0),
            ScheduledEvent::Response(5),
            ScheduledEvent::Expire(5),
            ScheduledEvent::ServiceRequest(7),
            ScheduledEvent::ServiceResponse(7),
            ScheduledEvent::FinishDelivery(NodeId(3)),
            ScheduledEvent::ReachLink(4),
            ScheduledEvent::WaveEnd,
        ];

        for event in events {
            assert_eq!(PackedEvent::from(event).unpack(), Err(event));
        }

        assert_eq!(PackedEvent::message(9, NodeId(u32::MAX)).unpack(), Ok((9, NodeId(u32::MAX))));
        assert_eq!(std::mem::size_of::<PackedEvent>(), 8);
    }
}
