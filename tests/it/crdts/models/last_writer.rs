//! A map in which the write with the largest stamp wins.

use std::collections::{BTreeMap, BTreeSet};

use super::{Code, MapEdit, NodeId, Stamp};

pub(crate) type Entries = BTreeMap<String, (Stamp, Option<i64>)>;

pub(crate) struct Writes {
    pub(crate) id: NodeId,
    pub(crate) time: u64,
    pub(crate) entries: Entries,
    pub(crate) members: Vec<NodeId>,
    pub(crate) outbox: Option<Entries>,
    /// The stamps that its repairs may have used.
    repairs: BTreeSet<Stamp>,
    /// For each tombstone, the replicas that are known to have seen it.
    witnesses: BTreeMap<Stamp, BTreeSet<NodeId>>,
}

impl Writes {
    pub(crate) fn new(id: NodeId) -> Writes {
        Writes {
            id,
            time: 0,
            entries: Entries::new(),
            members: Vec::new(),
            outbox: None,
            repairs: BTreeSet::new(),
            witnesses: BTreeMap::new(),
        }
    }

    pub(crate) fn edit(&mut self, edit: &MapEdit) -> Entries {
        self.write(edit.key(), edit.value())
    }

    pub(crate) fn write(&mut self, key: &str, value: Option<i64>) -> Entries {
        let update = Entries::from([(key.to_owned(), ((self.time + 1, self.id), value))]);
        self.merge(&update);
        update
    }

    pub(crate) fn read(&self) -> BTreeMap<String, i64> {
        self.entries.iter().filter_map(|(key, (_, value))| Some((key.clone(), (*value)?))).collect()
    }

    /// Reads keys such as "a/7/b" as the key "b" of the map 7, if "a" points to that.
    pub(crate) fn read_nested(&self) -> BTreeMap<String, BTreeMap<String, i64>> {
        let flat = self.read();
        let mut nested: BTreeMap<String, BTreeMap<String, i64>> = BTreeMap::new();
        for (path, value) in &flat {
            if let [key, object, field] = path.split('/').collect::<Vec<_>>()[..]
                && flat[key].to_string() == object
            {
                nested.entry(key.to_owned()).or_default().insert(field.to_owned(), *value);
            }
        }
        nested
    }

    pub(crate) fn merge(&mut self, other: &Entries) {
        for (key, theirs) in other {
            let ours = self.entries.entry(key.clone()).or_insert(*theirs);
            *ours = (*theirs).max(*ours);
            self.time = self.time.max(theirs.0.0);
        }
    }

    pub(crate) fn take_newer(&mut self, other: &Writes) {
        if other.entries.values().max() > self.entries.values().max() {
            self.entries.clone_from(&other.entries);
            self.time = other.time;
        }
    }

    pub(crate) fn merge_and_repair(&mut self, update: &Entries, code: Code) {
        self.merge(update);
        for (key, theirs) in update {
            let ours = self.entries[key];
            let is_own_edit = ours.0.1 == self.id && !self.repairs.contains(&ours.0);
            if ours != *theirs && is_own_edit {
                self.repairs.insert((self.time + 1, self.id));
                self.outbox = Some(match code {
                    Code::Broken => self.write(key, ours.1),
                    Code::Repaired => Entries::from([(key.clone(), ours)]),
                });
            }
        }
    }

    pub(crate) fn merge_and_acknowledge(&mut self, other: &mut Writes) {
        self.merge(&other.entries);
        self.time = self.time.max(other.time);
        for (stamp, ids) in &other.witnesses {
            self.witnesses.entry(*stamp).or_default().extend(ids);
        }
        for (stamp, _) in other.entries.values().filter(|(_, value)| value.is_none()) {
            self.witnesses.entry(*stamp).or_default().extend([self.id, other.id]);
        }
    }

    /// Drops the tombstones that so many replicas have seen.
    pub(crate) fn purge(&mut self, witness_count: usize) {
        self.entries
            .retain(|_, (stamp, _)| self.witnesses.get(stamp).is_none_or(|ids| ids.len() < witness_count));
    }
}
