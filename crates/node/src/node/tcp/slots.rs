//! The connections of a node by number, and which of them the next exchange visits.
//!
//! The plain version has maps by endpoints. But a packet passes many lookups, and addresses compare slowly.

use std::collections::BTreeSet;

use super::connection::Connection;

const IN_USE: &str = "a slot is known only while it has a connection";

/// The number of a connection. After that has ended, another one may get it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Slot(usize);

#[derive(Debug)]
struct Entry<E> {
    connection: Box<Connection<E>>,
    is_active: bool,
    /// The time under which `deadlines` has it.
    deadline: Option<u64>,
}

#[derive(Debug)]
pub(super) struct Slots<E> {
    entries: Vec<Option<Entry<E>>>,
    free: Vec<Slot>,
    /// The connections that the next exchange visits.
    active: Vec<Slot>,
    deadlines: BTreeSet<(u64, Slot)>,
}

impl<E> Slots<E> {
    pub(super) fn new() -> Slots<E> {
        Slots { entries: Vec::new(), free: Vec::new(), active: Vec::new(), deadlines: BTreeSet::new() }
    }

    /// Adds a connection, and activates it.
    pub(super) fn insert(&mut self, connection: Connection<E>) -> Slot {
        let slot = self.free.pop().unwrap_or(Slot(self.entries.len()));
        if slot.0 == self.entries.len() {
            self.entries.push(None);
        }

        self.entries[slot.0] =
            Some(Entry { connection: Box::new(connection), is_active: true, deadline: None });
        self.active.push(slot);
        self.follow_deadline(slot);
        slot
    }

    pub(super) fn remove(&mut self, slot: Slot) -> Box<Connection<E>> {
        let entry = self.entries[slot.0].take().expect(IN_USE);
        if let Some(deadline) = entry.deadline {
            self.deadlines.remove(&(deadline, slot));
        }
        if entry.is_active {
            self.active.retain(|other| *other != slot);
        }

        self.free.push(slot);
        entry.connection
    }

    pub(super) fn into_connections(self) -> impl Iterator<Item = Connection<E>> {
        self.entries.into_iter().flatten().map(|entry| *entry.connection)
    }

    pub(super) fn get(&self, slot: Slot) -> &Connection<E> {
        &self.entries[slot.0].as_ref().expect(IN_USE).connection
    }

    pub(super) fn get_mut(&mut self, slot: Slot) -> &mut Connection<E> {
        &mut self.entries[slot.0].as_mut().expect(IN_USE).connection
    }

    /// Returns a connection for a change, and includes it in the next exchange.
    pub(super) fn activate(&mut self, slot: Slot) -> &mut Connection<E> {
        let entry = self.entries[slot.0].as_mut().expect(IN_USE);
        if !std::mem::replace(&mut entry.is_active, true) {
            self.active.push(slot);
        }
        &mut entry.connection
    }

    /// Moves the active connections, and those whose deadline has passed, to the empty list `due`.
    /// Each then needs a call of [`follow_deadline`](Slots::follow_deadline).
    pub(super) fn take_due(&mut self, now: u64, due: &mut Vec<Slot>) {
        while let Some(&(deadline, slot)) = self.deadlines.first()
            && deadline <= now
        {
            self.deadlines.pop_first();
            self.entries[slot.0].as_mut().expect(IN_USE).deadline = None;
            self.activate(slot);
        }

        std::mem::swap(&mut self.active, due);
        for slot in due {
            self.entries[slot.0].as_mut().expect(IN_USE).is_active = false;
        }
    }

    /// Notes the deadline of a connection, which may have changed.
    pub(super) fn follow_deadline(&mut self, slot: Slot) {
        let entry = self.entries[slot.0].as_mut().expect(IN_USE);
        if entry.deadline == entry.connection.deadline {
            return;
        }

        if let Some(old) = std::mem::replace(&mut entry.deadline, entry.connection.deadline) {
            self.deadlines.remove(&(old, slot));
        }
        self.deadlines.extend(entry.deadline.map(|new| (new, slot)));
    }

    pub(super) fn first_deadline(&self) -> Option<u64> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }
}
