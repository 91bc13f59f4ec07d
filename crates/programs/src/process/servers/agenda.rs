//! A queue of events in virtual time, from which an event can be withdrawn.

use std::collections::BTreeMap;

use rumormill_node::time::{Span, Time};

/// Events by time. Those of one instant are in the order in which they were added.
pub(super) struct Agenda<E> {
    events: BTreeMap<EventId, E>,
    added_count: u64,
}

/// The place of an event in an agenda.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EventId(Time, Rank);

/// The place of an event within its instant, with the number of events that had been added then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Urgent(u64),
    Normal(u64),
}

impl<E> Default for Agenda<E> {
    fn default() -> Agenda<E> {
        Agenda { events: BTreeMap::new(), added_count: 0 }
    }
}

impl<E> Agenda<E> {
    pub(super) fn add(&mut self, time: Time, event: E) -> EventId {
        self.added_count += 1;
        let id = EventId(time, Rank::Normal(self.added_count));
        self.events.insert(id, event);
        id
    }

    /// Adds an event that precedes those of [`add`](Agenda::add) in its instant.
    pub(super) fn add_urgent(&mut self, time: Time, event: E) {
        self.added_count += 1;
        self.events.insert(EventId(time, Rank::Urgent(self.added_count)), event);
    }

    /// Removes an event, unless it has been taken.
    pub(super) fn withdraw(&mut self, id: EventId) {
        self.events.remove(&id);
    }

    pub(super) fn first(&self) -> Option<(Time, &E)> {
        self.events.first_key_value().map(|(id, event)| (id.0, event))
    }

    pub(super) fn take_first(&mut self) -> Option<E> {
        self.events.pop_first().map(|(_, event)| event)
    }

    /// Moves all events to a clock that began this much later. Their ids change.
    pub(super) fn move_earlier(&mut self, span: Span) {
        let moved =
            |(EventId(time, rank), event)| (EventId(Time::ZERO + time.since(Time::ZERO + span), rank), event);
        self.events = std::mem::take(&mut self.events).into_iter().map(moved).collect();
    }
}
