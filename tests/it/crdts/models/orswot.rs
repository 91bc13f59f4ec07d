//! An observed-remove set without tombstones, which exchanges its state.

use std::collections::{BTreeMap, BTreeSet};

use super::{Code, NodeId, SetEdit, Stamp};

pub(crate) struct Orswot {
    id: NodeId,
    clock: BTreeMap<NodeId, u64>,
    elements: BTreeMap<i64, BTreeSet<Stamp>>,
}

impl Orswot {
    pub(crate) fn new(id: NodeId) -> Orswot {
        Orswot { id, clock: BTreeMap::new(), elements: BTreeMap::new() }
    }

    pub(crate) fn edit(&mut self, edit: &SetEdit) {
        match *edit {
            SetEdit::Add(element) => {
                let count = self.clock.entry(self.id).or_default();
                *count += 1;
                self.elements.insert(element, BTreeSet::from([(*count, self.id)]))
            }
            SetEdit::Remove(element) => self.elements.remove(&element),
        };
    }

    pub(crate) fn read(&self) -> BTreeSet<i64> {
        self.elements.keys().copied().collect()
    }

    /// Returns whether it has an addition, or has never seen it.
    fn keeps(&self, element: i64, stamp: &Stamp) -> bool {
        self.clock.get(&stamp.1).is_none_or(|count| *count < stamp.0)
            || self.elements.get(&element).is_some_and(|stamps| stamps.contains(stamp))
    }

    pub(crate) fn merge(&mut self, other: &Orswot, code: Code) {
        let mut merged: BTreeMap<i64, BTreeSet<Stamp>> = BTreeMap::new();
        for (&element, stamps) in self.elements.iter().chain(&other.elements) {
            let is_common = self.elements.contains_key(&element) && other.elements.contains_key(&element);
            for stamp in stamps {
                if (code == Code::Broken && is_common)
                    || (self.keeps(element, stamp) && other.keeps(element, stamp))
                {
                    merged.entry(element).or_default().insert(*stamp);
                }
            }
        }

        self.elements = merged;
        for (id, count) in &other.clock {
            let own = self.clock.entry(*id).or_default();
            *own = (*own).max(*count);
        }
    }
}
