//! Values with unique tags, and the tags that were removed. It shows an update that came early at once.

use std::collections::{BTreeMap, BTreeSet};

use super::{NodeId, Stamp};

pub(crate) struct Tagged<T> {
    pub(crate) id: NodeId,
    count: u64,
    added: BTreeMap<Stamp, T>,
    removed: BTreeSet<Stamp>,
}

impl<T: Clone> Tagged<T> {
    pub(crate) fn new(id: NodeId) -> Tagged<T> {
        Tagged { id, count: 0, added: BTreeMap::new(), removed: BTreeSet::new() }
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &T> {
        self.added.iter().filter(|(tag, _)| !self.removed.contains(tag)).map(|(_, value)| value)
    }

    /// Removes some values, perhaps adds one, and returns the delta.
    pub(crate) fn replace(&mut self, is_removed: impl Fn(&T) -> bool, new: Option<T>) -> Tagged<T> {
        self.count += 1;
        let mut delta = Tagged::new(self.id);
        delta.removed.extend(self.added.iter().filter(|(_, value)| is_removed(value)).map(|(tag, _)| *tag));
        delta.added.extend(new.map(|value| ((self.count, self.id), value)));
        self.merge(&delta);
        delta
    }

    pub(crate) fn merge(&mut self, other: &Tagged<T>) {
        self.added.extend(other.added.clone());
        self.removed.extend(&other.removed);
    }

    /// Takes one value that it lacks, the newest first. If there is none, it takes the removals.
    pub(crate) fn take_one(&mut self, other: &Tagged<T>) -> Option<()> {
        let Some((tag, value)) = other.added.iter().rfind(|(tag, _)| !self.added.contains_key(tag)) else {
            self.removed.extend(&other.removed);
            return None;
        };
        self.added.insert(*tag, value.clone());
        Some(())
    }

    pub(crate) fn recover_count(&mut self) {
        self.count =
            self.added.keys().filter(|tag| tag.1 == self.id).fold(self.count, |max, tag| max.max(tag.0));
    }
}
