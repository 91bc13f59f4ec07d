//! The model of what replicas have seen. It knows neither what an edit means nor any code of the user.
//!
//! An update that came before its past may be dropped by a reload, or left out of a sync, and an unfinished
//! sync has brought an unknown part. So the model has a lower and an upper bound for each replica, and a view
//! is judged only while they are equal.

use std::collections::BTreeSet;

use super::step::{MAX_REPLICAS, ReplicaNumber};

/// Maximum number of restarts without state in a run.
pub(super) const MAX_RESTARTS: usize = 3;

pub(super) const MAX_AUTHORS: usize = MAX_REPLICAS + MAX_RESTARTS;

/// A replica until it loses its state. Each edit of an author has seen all its earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Author(u8);

impl Author {
    pub(super) fn first_of(replica: ReplicaNumber) -> Author {
        Author(replica.index() as u8)
    }

    /// Returns the author that begins with a restart, after so many earlier ones in the run.
    pub(super) fn of_restart(earlier_count: usize) -> Author {
        Author((MAX_REPLICAS + earlier_count) as u8)
    }

    pub(super) fn all() -> impl Iterator<Item = Author> {
        (0..MAX_AUTHORS as u8).map(Author)
    }

    pub(super) fn index(self) -> usize {
        self.0.into()
    }
}

/// An edit, by its author and the number of that author's earlier edits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EditId {
    pub(super) author: Author,
    pub(super) index: usize,
}

/// A version vector: the set that has so many of the first edits of each author.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Version([u32; MAX_AUTHORS]);

impl Version {
    pub(super) fn count(&self, author: Author) -> usize {
        self.0[author.index()] as usize
    }

    pub(super) fn has(&self, edit: EditId) -> bool {
        edit.index < self.count(edit.author)
    }

    pub(super) fn has_all(&self, other: &Version) -> bool {
        (0..MAX_AUTHORS).all(|index| self.0[index] >= other.0[index])
    }

    /// Returns the first edit of an author that it lacks.
    pub(super) fn next(&self, author: Author) -> EditId {
        EditId { author, index: self.count(author) }
    }

    /// Adds an edit, with the earlier ones of its author.
    pub(super) fn add(&mut self, edit: EditId) {
        let count = &mut self.0[edit.author.index()];
        *count = (*count).max(edit.index as u32 + 1);
    }

    /// Adds those edits of another set that one author has made.
    pub(super) fn add_all_of(&mut self, author: Author, other: &Version) {
        self.0[author.index()] = self.0[author.index()].max(other.0[author.index()]);
    }

    pub(super) fn add_all(&mut self, other: &Version) {
        for index in 0..MAX_AUTHORS {
            self.0[index] = self.0[index].max(other.0[index]);
        }
    }
}

/// For each edit of a run, the edits that its author may have seen before it.
#[derive(Debug, Default)]
pub(super) struct Pasts([Vec<Version>; MAX_AUTHORS]);

impl Pasts {
    pub(super) fn of(&self, edit: EditId) -> &Version {
        &self.0[edit.author.index()][edit.index]
    }

    pub(super) fn add_edit(&mut self, author: Author, past: Version) -> EditId {
        let pasts = &mut self.0[author.index()];
        pasts.push(past);
        EditId { author, index: pasts.len() - 1 }
    }

    pub(super) fn count(&self) -> usize {
        self.0.iter().map(Vec::len).sum()
    }

    /// Returns the set of all edits.
    pub(super) fn latest(&self) -> Version {
        Version(self.0.each_ref().map(|pasts| pasts.len() as u32))
    }
}

/// What one replica has seen.
#[derive(Debug, Default)]
pub(super) struct Knowledge {
    /// The edits that it has together with their whole past. This is the lower bound.
    pub(super) complete: Version,
    /// The edits that it may have, with their past. This is the upper bound.
    pub(super) possible: Version,
    /// The edits that it has together with all earlier ones of their author.
    pub(super) gapless: Version,
    /// The other edits that it has.
    after_gaps: BTreeSet<EditId>,
}

impl Knowledge {
    pub(super) fn has(&self, edit: EditId) -> bool {
        self.gapless.has(edit) || self.after_gaps.contains(&edit)
    }

    /// Returns whether it is known what the replica has, and that includes the past of each edit.
    pub(super) fn is_certain(&self) -> bool {
        self.complete == self.possible
    }

    /// Returns the edits that have surely taken effect: the complete ones, and its own.
    pub(super) fn to_applied(&self, own: Author) -> Version {
        let mut applied = self.complete;
        applied.add_all_of(own, &self.gapless);
        applied
    }

    /// Returns the edits of a set that it lacks.
    pub(super) fn list_lacking(&self, set: Version) -> impl Iterator<Item = EditId> {
        let list_of_author = move |author| {
            (self.gapless.count(author)..set.count(author)).map(move |index| EditId { author, index })
        };
        Author::all().flat_map(list_of_author).filter(|edit| !self.has(*edit))
    }

    /// Records that the replica has made or received an edit.
    pub(super) fn learn(&mut self, edit: EditId, pasts: &Pasts) {
        self.possible.add_all(pasts.of(edit));
        self.possible.add(edit);
        if self.gapless.next(edit.author) == edit {
            self.gapless.add(edit);
            self.close_gaps(pasts);
        } else if !self.gapless.has(edit) {
            self.after_gaps.insert(edit);
        }
    }

    /// Records that a round of a sync may have brought any of these edits.
    pub(super) fn learn_perhaps(&mut self, edits: &Version) {
        self.possible.add_all(edits);
    }

    /// Records that a sync has brought these edits, which include their past.
    pub(super) fn learn_all(&mut self, edits: &Version, pasts: &Pasts) {
        self.complete.add_all(edits);
        self.gapless.add_all(edits);
        self.after_gaps.retain(|edit| !edits.has(*edit));
        self.close_gaps(pasts);
    }

    /// Records a reload, which may drop the updates of other replicas that came before their past.
    pub(super) fn forget_early_updates(&mut self, own: Author) {
        self.gapless = self.to_applied(own);
        self.after_gaps.clear();
    }

    /// Advances `gapless` over the edits whose gaps have closed, and then `complete` over those whose whole
    /// past the replica now has.
    fn close_gaps(&mut self, pasts: &Pasts) {
        if !self.after_gaps.is_empty() {
            for author in Author::all() {
                while self.after_gaps.remove(&self.gapless.next(author)) {
                    self.gapless.add(self.gapless.next(author));
                }
            }
        }

        while self.complete != self.gapless
            && let Some(edit) = self.find_completed(pasts)
        {
            self.complete.add(edit);
        }
    }

    /// Returns an edit that it has with its whole past, and that `complete` still lacks.
    fn find_completed(&self, pasts: &Pasts) -> Option<EditId> {
        let mut candidates = Author::all().map(|author| self.complete.next(author));
        candidates.find(|edit| self.gapless.has(*edit) && self.complete.has_all(pasts.of(*edit)))
    }
}
