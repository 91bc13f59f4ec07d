//! Correct CRDTs of different kinds, each with its test. None of them may ever fail.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::NodeId;
use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) enum Edit {
    Put { key: u16, value: u8 },
    Remove { key: u16 },
}
impl Update for Edit {}

/// For each key, the version and the value of the last write.
pub(super) type Entries = BTreeMap<u16, (u64, Option<u8>)>;
pub(super) type View = BTreeMap<u16, u8>;

pub(super) fn write(entries: &mut Entries, edit: &Edit) -> Entries {
    let (key, value) = match *edit {
        Edit::Put { key, value } => (key, Some(value)),
        Edit::Remove { key } => (key, None),
    };
    let entry = entries.entry(key).or_default();
    *entry = (entry.0 + 1, value);
    Entries::from([(key, *entry)])
}

pub(super) fn merge(entries: &mut Entries, other: &Entries) {
    for (key, theirs) in other {
        let ours = entries.entry(*key).or_default();
        *ours = (*theirs).max(*ours);
    }
}

pub(super) fn read(entries: &mut Entries) -> View {
    entries.iter().filter_map(|(key, (_, value))| Some((*key, (*value)?))).collect()
}

pub(super) fn is_intended(_: &View, edit: &Edit, after: &View) -> bool {
    match edit {
        Edit::Put { key, value } => after.get(key) == Some(value),
        Edit::Remove { key } => !after.contains_key(key),
    }
}

/// A map in which the last write wins, with deltas and merges.
fn test_map(budget: Budget) {
    Replicas::new("map", |_| Entries::new(), write, read)
        .updates(Order::Any, merge)
        .duplicates()
        .pull(|to, from| merge(to, from))
        .reload(|entries, _| *entries = serde_json::from_value(serde_json::json!(entries)).unwrap())
        .intention(is_intended)
        .assert_pass_within(budget);
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Add(i32);
impl Update for Add {}

/// A counter of operations, which counts a duplicate twice.
fn test_counter(budget: Budget) {
    let add = |sum: &mut i32, add: &Add| {
        *sum += add.0;
        add.0
    };
    Replicas::new("counter", |_| 0, add, |sum| *sum)
        .updates(Order::Any, |sum, amount| *sum += amount)
        .assert_pass_within(budget);
}

/// An id of a replica, and a number that the replica uses once.
type Dot = (NodeId, u64);

/// An observed-remove set of operations. Without tombstones, it needs the causal order.
fn test_set(budget: Budget) {
    type Element = (u16, Dot);
    struct Set(Dot, BTreeSet<Element>);

    let receive = |set: &mut Set, (added, removed): &(Option<Element>, Vec<Element>)| {
        set.1.retain(|element| !removed.contains(element));
        set.1.extend(added);
    };
    let edit = move |set: &mut Set, edit: &Edit| {
        set.0.1 += 1;
        let update = match *edit {
            Edit::Put { key, .. } => (Some((key, set.0)), Vec::new()),
            Edit::Remove { key } => {
                (None, set.1.iter().filter(|element| element.0 == key).copied().collect())
            }
        };
        receive(set, &update);
        update
    };
    let view = |set: &mut Set| set.1.iter().map(|element| element.0).collect::<BTreeSet<_>>();
    Replicas::new("set", |id| Set((id, 0), BTreeSet::new()), edit, view)
        .updates(Order::Causal, receive)
        .reload(|set, id| set.0 = (id, 0))
        .assert_pass_within(budget);
}

/// A register that keeps concurrent values, and exchanges its state.
fn test_register(budget: Budget) {
    #[derive(Clone)]
    struct Register {
        id: NodeId,
        clock: BTreeMap<NodeId, u64>,
        values: BTreeMap<Dot, i32>,
    }

    let write = |register: &mut Register, add: &Add| {
        let count = register.clock.entry(register.id).or_default();
        *count += 1;
        register.values = BTreeMap::from([((register.id, *count), add.0)]);
    };
    let merge = |to: &mut Register, from: &Register| {
        let is_new = |dot: &Dot, at: &BTreeMap<NodeId, u64>| at.get(&dot.0).is_none_or(|seen| *seen < dot.1);
        to.values.retain(|dot, _| from.values.contains_key(dot) || is_new(dot, &from.clock));
        to.values.extend(from.values.iter().filter(|(dot, _)| is_new(dot, &to.clock)));
        for (id, count) in &from.clock {
            to.clock.insert(*id, to.clock.get(id).map_or(*count, |own| *own.max(count)));
        }
    };
    let create = |id| Register { id, clock: BTreeMap::new(), values: BTreeMap::new() };
    Replicas::new("register", create, write, |register| {
        register.values.values().copied().collect::<Vec<_>>()
    })
    .exchange(move |first, second| {
        merge(first, second);
        merge(second, first);
    })
    .intention(|_, add, after| *after == [add.0])
    .assert_pass_within(budget);
}

/// An element of a text: its Lamport time, and its author.
type Stamp = (u64, NodeId);

#[derive(Clone)]
enum TextOperation {
    Insert { after: Option<Stamp>, letter: u8 },
    Delete(Stamp),
}

/// A replicated growable array. Its save leaves out the operations that wait for an element.
struct Text {
    id: NodeId,
    letters: Vec<(Stamp, Option<u8>)>,
    applied: BTreeMap<Stamp, TextOperation>,
    waiting: BTreeMap<Stamp, TextOperation>,
}

impl Text {
    fn edit(&mut self, edit: &Edit) -> Option<(Stamp, TextOperation)> {
        let visible: Vec<Stamp> = self.letters.iter().filter(|it| it.1.is_some()).map(|it| it.0).collect();
        let operation = match *edit {
            Edit::Put { key, value } => {
                let after = visible.get(usize::from(key) % (visible.len() + 1)).copied();
                TextOperation::Insert { after, letter: value }
            }
            Edit::Remove { key } => TextOperation::Delete(*visible.get(usize::from(key))?),
        };
        let stamp = (self.applied.last_key_value().map_or(0, |(stamp, _)| stamp.0 + 1), self.id);
        self.receive(stamp, &operation);
        Some((stamp, operation))
    }

    fn receive(&mut self, stamp: Stamp, operation: &TextOperation) {
        if self.applied.contains_key(&stamp) {
            return;
        }

        self.waiting.insert(stamp, operation.clone());
        for (stamp, operation) in std::mem::take(&mut self.waiting) {
            let list =
                if self.apply(stamp, &operation).is_some() { &mut self.applied } else { &mut self.waiting };
            list.insert(stamp, operation);
        }
    }

    fn apply(&mut self, stamp: Stamp, operation: &TextOperation) -> Option<()> {
        let find = |stamp| self.letters.iter().position(|letter| letter.0 == stamp);
        match *operation {
            TextOperation::Delete(target) => find(target).map(|index| self.letters[index].1 = None),
            TextOperation::Insert { after, letter } => {
                let start = after.map_or(Some(0), |after| Some(find(after)? + 1))?;
                let newer_count = self.letters[start..].iter().take_while(|other| other.0 > stamp).count();
                self.letters.insert(start + newer_count, (stamp, Some(letter)));
                Some(())
            }
        }
    }
}

/// A text whose sync sends three operations in a round.
fn test_text(budget: Budget) {
    let create = |id| Text { id, letters: Vec::new(), applied: BTreeMap::new(), waiting: BTreeMap::new() };
    let view = |text: &mut Text| text.letters.iter().filter_map(|letter| letter.1).collect::<Vec<_>>();
    Replicas::new("text", create, Text::edit, view)
        .updates(Order::Any, |text, update| {
            if let Some((stamp, operation)) = update {
                text.receive(*stamp, operation);
            }
        })
        .duplicates()
        .pull_in_rounds(|mut in_flight: Vec<(Stamp, TextOperation)>, to, from| {
            for (stamp, operation) in in_flight.drain(..) {
                to.receive(stamp, &operation);
            }
            let lacking = from.applied.iter().filter(|(stamp, _)| !to.applied.contains_key(stamp));
            in_flight.extend(lacking.take(3).map(|(stamp, operation)| (*stamp, operation.clone())));
            (!in_flight.is_empty()).then_some(in_flight)
        })
        .reload(|text, id| {
            text.id = id;
            text.waiting.clear();
        })
        .assert_pass_within(budget);
}

/// Replicas whose edits carry their past, and that panic at any delivery that the test must not make.
fn test_promised_delivery(order: Order, budget: Budget) {
    type Seen = BTreeSet<Dot>;
    let edit = |(id, seen): &mut (NodeId, Seen), _: &Add| {
        let update = ((*id, seen.iter().filter(|dot| dot.0 == *id).count() as u64), seen.clone());
        seen.insert(update.0);
        update
    };
    Replicas::new("delivery", |id| (id, Seen::new()), edit, |(_, seen)| seen.clone())
        .updates(order, move |(_, seen), (dot, past)| {
            let is_demanded =
                |other: &&Dot| order == Order::Causal || order == Order::PerSender && other.0 == dot.0;
            assert!(past.iter().filter(is_demanded).all(|other| seen.contains(other)), "an early update");
            assert!(seen.insert(*dot), "a duplicate");
        })
        .pull_in_rounds(|(): (), (_, to), (_, from)| from.iter().any(|dot| to.insert(*dot)).then_some(()))
        .assert_pass_within(budget);
}

/// Runs all tests, and returns their number.
pub(super) fn test_all(budget: Budget) -> usize {
    let tests = [test_map, test_counter, test_set, test_register, test_text];
    let orders = [Order::Any, Order::PerSender, Order::Causal];
    for test in tests {
        test(budget);
    }
    for order in orders {
        test_promised_delivery(order, Budget::Cases(1));
    }
    tests.len() + orders.len()
}
