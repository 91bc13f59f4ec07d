//! The edits behind a view, as a rule gets them.
//!
//! The past of an edit is not always known, because its replica may have held an early update or been in the
//! middle of a sync. A rule need not care: if it asks about such a pair of edits, its verdict is ignored.

use std::any::Any;
use std::cell::Cell;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Duration;

use super::NodeId;
use super::knowledge::{EditId, Version};

pub(super) type Rule = dyn Fn(&[SeenEdit<'_, dyn Any>], &dyn Any) -> Result<(), String> + Send + Sync;

/// An edit that a replica has seen, for a [rule](super::Replicas::rule).
///
/// With `{}`, it prints the name that it has in the report, such as `e3`.
pub struct SeenEdit<'a, E: ?Sized> {
    /// The edit as it was applied.
    pub edit: &'a E,
    origin: &'a Origin,
    /// Is set by a question to which the model has no answer.
    has_guessed: &'a Cell<bool>,
}

/// Where and when an edit was made.
#[derive(Debug)]
pub(super) struct Origin {
    pub(super) id: EditId,
    /// The number in its name.
    pub(super) number: usize,
    pub(super) replica: NodeId,
    pub(super) clock: Duration,
    /// The edits that its replica surely had, and those that it may have had.
    pub(super) sure_past: Version,
    pub(super) possible_past: Version,
}

impl<'a, E: ?Sized> SeenEdit<'a, E> {
    /// Returns whether its replica had `other` when it made this edit, so that `other` happened before it.
    /// Two edits are concurrent if neither has seen the other. No edit has seen itself.
    pub fn has_seen(&self, other: &SeenEdit<'_, E>) -> bool {
        let may_have_seen = self.origin.possible_past.has(other.origin.id);
        if may_have_seen && !self.origin.sure_past.has(other.origin.id) {
            self.has_guessed.set(true);
        }
        may_have_seen
    }

    /// Returns the id with which the replica that made it was created.
    pub fn replica(&self) -> NodeId {
        self.origin.replica
    }

    /// Returns the time at which it was made, by the [clock](super::Replicas::clock) of its replica.
    pub fn clock(&self) -> Duration {
        self.origin.clock
    }

    /// Returns the same event with another value, such as a part of its edit.
    pub(super) fn with_edit<P: ?Sized>(&self, edit: &'a P) -> SeenEdit<'a, P> {
        SeenEdit { edit, origin: self.origin, has_guessed: self.has_guessed }
    }
}

impl<E: ?Sized> Clone for SeenEdit<'_, E> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<E: ?Sized> Copy for SeenEdit<'_, E> {}

impl<E: ?Sized> fmt::Display for SeenEdit<'_, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "e{}", self.origin.number)
    }
}

impl<E: fmt::Debug + ?Sized> fmt::Debug for SeenEdit<'_, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}: {:?}", self.edit)
    }
}

/// Returns the objection of the first rule that rejects a view without relying on a guess.
/// A panic of a rule is passed on under the same condition.
pub(super) fn find_objection<'a>(
    rules: &[Box<Rule>],
    edits: impl Iterator<Item = (&'a dyn Any, &'a Origin)>,
    view: &dyn Any,
) -> Option<String> {
    let has_guessed = &Cell::new(false);
    let edits: Vec<_> = edits.map(|(edit, origin)| SeenEdit { edit, origin, has_guessed }).collect();

    for rule in rules {
        let verdict = catch_unwind(AssertUnwindSafe(|| rule(&edits, view)));
        if has_guessed.take() {
            continue;
        }

        match verdict {
            Ok(Ok(())) => {}
            Ok(Err(objection)) => return Some(objection),
            Err(panic) => resume_unwind(panic),
        }
    }
    None
}
