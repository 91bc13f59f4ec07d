//! A replicated growable array, with patches and old versions. It holds back an update that came early.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::{Code, NodeId, Stamp};

#[derive(Clone, Copy)]
pub(crate) enum Operation<T> {
    Insert { after: Option<Stamp>, value: T },
    Delete(Stamp),
}

pub(crate) type Operations<T> = BTreeMap<Stamp, Operation<T>>;

pub(crate) enum Patch<T> {
    Insert(usize, T),
    Delete(usize),
    DeleteAgain(usize),
}

pub(crate) struct Rga<T> {
    id: NodeId,
    elements: Vec<(Stamp, Option<T>)>,
    pub(crate) applied: Operations<T>,
    waiting: Operations<T>,
    pub(crate) patches: Vec<Patch<T>>,
}

impl<T: Copy> Rga<T> {
    pub(crate) fn new(id: NodeId) -> Rga<T> {
        Rga {
            id,
            elements: Vec::new(),
            applied: BTreeMap::new(),
            waiting: BTreeMap::new(),
            patches: Vec::new(),
        }
    }

    pub(crate) fn reload(&mut self, id: NodeId) {
        self.id = id;
        self.waiting.clear();
    }

    pub(crate) fn read(&self) -> Vec<T> {
        self.elements.iter().filter_map(|element| element.1).collect()
    }

    pub(crate) fn splice(&mut self, range: Range<usize>, values: impl Iterator<Item = T>) -> Operations<T> {
        let visible: Vec<Stamp> = self.elements.iter().filter(|it| it.1.is_some()).map(|it| it.0).collect();
        let time = self.applied.last_key_value().map_or(0, |(stamp, _)| stamp.0);
        let mut stamps = (time + 1..).map(|time| (time, self.id));

        let mut update: Operations<T> = visible[range.clone()]
            .iter()
            .zip(&mut stamps)
            .map(|(old, stamp)| (stamp, Operation::Delete(*old)))
            .collect();
        let mut after = visible[..range.start].last().copied();
        for (value, stamp) in values.zip(stamps) {
            update.insert(stamp, Operation::Insert { after: after.replace(stamp), value });
        }
        self.receive(&update);
        update
    }

    pub(crate) fn receive(&mut self, update: &Operations<T>) {
        self.waiting.extend(update.iter().filter(|(stamp, _)| !self.applied.contains_key(stamp)));
        for (stamp, operation) in std::mem::take(&mut self.waiting) {
            let list =
                if self.apply(stamp, operation).is_some() { &mut self.applied } else { &mut self.waiting };
            list.insert(stamp, operation);
        }
    }

    fn apply(&mut self, stamp: Stamp, operation: Operation<T>) -> Option<()> {
        let find = |stamp| self.elements.iter().position(|element| element.0 == stamp);
        let count_visible = |end: usize| self.elements[..end].iter().filter(|it| it.1.is_some()).count();
        match operation {
            Operation::Delete(target) => {
                let index = find(target)?;
                let position = count_visible(index);
                let was_visible = self.elements[index].1.take().is_some();
                self.patches.push(if was_visible {
                    Patch::Delete(position)
                } else {
                    Patch::DeleteAgain(position)
                });
            }
            Operation::Insert { after, value } => {
                let start = after.map_or(Some(0), |after| Some(find(after)? + 1))?;
                let index = start + self.elements[start..].iter().take_while(|other| other.0 > stamp).count();
                self.patches.push(Patch::Insert(count_visible(index), value));
                self.elements.insert(index, (stamp, Some(value)));
            }
        }
        Some(())
    }

    pub(crate) fn apply_patches<'a>(&mut self, mirror: &'a mut Vec<T>, code: Code) -> &'a [T] {
        for patch in self.patches.drain(..) {
            match patch {
                Patch::Insert(index, value) => mirror.insert(index.min(mirror.len()), value),
                Patch::DeleteAgain(_) if code == Code::Repaired => {}
                Patch::Delete(index) | Patch::DeleteAgain(index) if index < mirror.len() => {
                    _ = mirror.remove(index)
                }
                Patch::Delete(_) | Patch::DeleteAgain(_) => {}
            }
        }
        mirror
    }

    pub(crate) fn version(&self) -> BTreeSet<Stamp> {
        self.applied.keys().copied().collect()
    }

    pub(crate) fn read_at(&self, version: &BTreeSet<Stamp>, code: Code) -> Vec<T> {
        let is_included = |stamp: &Stamp| {
            if code == Code::Broken { Some(stamp) <= version.last() } else { version.contains(stamp) }
        };

        let mut values = BTreeMap::new();
        for (stamp, operation) in self.applied.iter().filter(|(stamp, _)| is_included(stamp)) {
            match operation {
                Operation::Insert { value, .. } => values.insert(stamp, *value),
                Operation::Delete(target) => values.remove(target),
            };
        }
        self.elements.iter().filter_map(|element| values.get(&element.0).copied()).collect()
    }
}
