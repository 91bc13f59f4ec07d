//! The edits of one run in the order in which they were made, with their updates and their pasts.
//!
//! An update that a replica has made by itself counts as an edit without a value: it spreads like any other,
//! but no rule gets it.

use std::any::Any;

use rumormill_node::base::hash::IndexMap;

use super::knowledge::{Author, EditId, Knowledge, MAX_AUTHORS, Pasts, Version};
use super::rule::Origin;
use super::step::Label;

#[derive(Default)]
pub(super) struct EditLog {
    pub(super) pasts: Pasts,
    entries: IndexMap<Label, LogEntry>,
    /// For each author, the positions of its edits in `entries`.
    positions: [Vec<usize>; MAX_AUTHORS],
    /// The number of entries that have a value.
    edit_count: usize,
}

struct LogEntry {
    id: EditId,
    update: Box<dyn Any>,
    value: Option<(Box<dyn Any>, Origin)>,
}

impl EditLog {
    /// Records an update, and lets its author learn it.
    pub(super) fn add_update(
        &mut self,
        label: Label,
        update: Box<dyn Any>,
        author: Author,
        knowledge: &mut Knowledge,
    ) -> EditId {
        let id = self.pasts.add_edit(author, knowledge.possible);
        knowledge.learn(id, &self.pasts);
        self.positions[author.index()].push(self.entries.len());
        self.entries.insert(label, LogEntry { id, update, value: None });
        id
    }

    /// Records the edit that has returned an update of the log.
    pub(super) fn add_value(&mut self, value: Box<dyn Any>, origin: Origin) {
        let position = self.position_of(origin.id);
        self.entries[position].value = Some((value, origin));
        self.edit_count += 1;
    }

    pub(super) fn edit_count(&self) -> usize {
        self.edit_count
    }

    /// Returns the number of updates that replicas have made by themselves.
    pub(super) fn own_update_count(&self) -> usize {
        self.entries.len() - self.edit_count
    }

    pub(super) fn find(&self, label: Label) -> Option<EditId> {
        self.entries.get(&label).map(|entry| entry.id)
    }

    /// Returns the number of edits that were made before this one. Updates in that order are in causal order.
    pub(super) fn position_of(&self, edit: EditId) -> usize {
        self.positions[edit.author.index()][edit.index]
    }

    pub(super) fn label_of(&self, edit: EditId) -> Label {
        *self.entries.get_index(self.position_of(edit)).expect("each position has an entry").0
    }

    pub(super) fn update_of(&self, edit: EditId) -> &dyn Any {
        &*self.entries[self.position_of(edit)].update
    }

    pub(super) fn value_of(&self, label: Label) -> &dyn Any {
        &*self.entries[&label].value.as_ref().expect("the label is that of an edit").0
    }

    pub(super) fn list_labels(&self, set: Version) -> Vec<Label> {
        self.entries.iter().filter(|(_, entry)| set.has(entry.id)).map(|(label, _)| *label).collect()
    }

    /// Returns those edits of a set that have a value.
    pub(super) fn list_values(&self, set: Version) -> impl Iterator<Item = (&dyn Any, &Origin)> {
        let entries = self.entries.values().filter(move |entry| set.has(entry.id));
        entries.filter_map(|entry| entry.value.as_ref().map(|(value, origin)| (&**value, origin)))
    }
}
