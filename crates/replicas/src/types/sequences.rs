//! Texts and lists, and their edits. Each edit replaces a range, of which the old or the new content may be
//! empty. Their rule is in `list_order.rs`.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::list_order::{Splice, judge_sequence};
use super::supply::{Band, Supply, Width};
use super::{DataType, SeenEdit, Update};

/// The smallest drawn size that stands for a long insertion or deletion, and the length of that.
const FIRST_LONG_SIZE: u8 = 250;
const LONG_LENGTH: usize = 40;

/// A text with characters of one to four bytes. It must have exactly the characters that were inserted and
/// not deleted, in an order that agrees with the text that each edit has left at its replica. Concurrent
/// insertions at one place may have any order, and may interleave.
///
/// This is the strong list specification of Attiya, Burckhardt, Gotsman, Morrison, Yang and Zawirski,
/// *Specification and Complexity of Collaborative Text Editing* (2016).
///
/// It does not fit classic operational transformation, such as Jupiter, which promises only the weak list
/// specification. If one replica deletes `x`, while others insert `a` before it and `b` after it, such a
/// library may end with `ba`. Test it with edits of your own.
#[derive(Clone, Copy, Debug)]
pub struct Text;

/// A list of positive numbers, with the rule of a [`Text`].
#[derive(Clone, Copy, Debug)]
pub struct List;

/// An edit of a [`Text`]: it deletes a range, and inserts a text in its place. One of the two may be empty.
///
/// Take the range in the unit of your library: [`chars`](Self::chars), [`bytes`](Self::bytes) or
/// [`utf16`](Self::utf16).
#[derive(Clone)]
pub struct TextEdit(Arc<Splice<char>>, String);

/// An edit of a [`List`]: it deletes a range, and inserts values in its place. One of the two may be empty.
#[derive(Clone)]
pub struct ListEdit(Arc<Splice<i64>>);

impl TextEdit {
    /// Returns the text to insert.
    pub fn inserted(&self) -> &str {
        &self.1
    }

    /// Returns the range to delete, in Unicode scalar values. The insertion is at its start.
    pub fn chars(&self) -> Range<usize> {
        self.0.range()
    }

    /// Returns that range in bytes of UTF-8.
    pub fn bytes(&self) -> Range<usize> {
        self.measure_range(char::len_utf8)
    }

    /// Returns that range in code units of UTF-16.
    pub fn utf16(&self) -> Range<usize> {
        self.measure_range(char::len_utf16)
    }

    /// Returns the whole text after the edit, for a library that computes the difference by itself.
    pub fn result(&self) -> String {
        self.0.result.iter().collect()
    }

    fn measure_range(&self, measure: fn(char) -> usize) -> Range<usize> {
        let sum = |letters: &[char]| letters.iter().copied().map(measure).sum::<usize>();
        let start = sum(&self.0.result[..self.0.start]);
        start..start + sum(&self.0.deleted)
    }
}

impl ListEdit {
    /// Returns the values to insert.
    pub fn inserted(&self) -> &[i64] {
        self.0.inserted()
    }

    /// Returns the indices to delete. The insertion is at the start of this range.
    pub fn range(&self) -> Range<usize> {
        self.0.range()
    }

    /// Returns the whole list after the edit, for a library that computes the difference by itself.
    pub fn result(&self) -> &[i64] {
        &self.0.result
    }
}

impl fmt::Debug for TextEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        describe_splice(f, &self.0, &self.0.deleted.iter().collect::<String>(), &self.1)
    }
}

impl fmt::Debug for ListEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        describe_splice(f, &self.0, &self.0.deleted, &self.inserted())
    }
}

fn describe_splice<T>(
    f: &mut fmt::Formatter<'_>,
    splice: &Splice<T>,
    deleted: &dyn fmt::Debug,
    inserted: &dyn fmt::Debug,
) -> fmt::Result {
    let start = splice.start;
    if splice.deleted.is_empty() {
        write!(f, "insert {inserted:?} at {start}")
    } else if splice.inserted_count == 0 {
        write!(f, "delete {deleted:?} at {start}")
    } else {
        write!(f, "replace {deleted:?} at {start} by {inserted:?}")
    }
}

/// The numbers are sizes, which [`to_length`] turns into lengths. `N` says which new elements are taken.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SplicePlan<N> {
    Insert { at: Place, size: u8, new: N },
    Delete { at: Place, size: u8 },
    Replace { at: Place, old_size: u8, size: u8, new: N },
}

impl Update for SplicePlan<Width> {}
impl Update for SplicePlan<Band> {}

/// A position. Distances are taken modulo the number of positions.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Place {
    Index(u16),
    FromEnd(u16),
    /// At the newest element of the run, as when a user types on or presses backspace. If the view lacks that
    /// element, this is the end.
    AtNewestElement,
}

fn to_length(size: u8) -> usize {
    if size >= FIRST_LONG_SIZE { LONG_LENGTH } else { 1 + usize::from(size % 3) }
}

impl<N: Copy> SplicePlan<N> {
    /// Applies the plan to a sequence. Returns `None` if it has nothing to delete, or no new element is left.
    fn fit<T: Copy + PartialEq>(
        &self,
        mut elements: Vec<T>,
        newest: Option<T>,
        mut take_new: impl FnMut(N) -> Option<T>,
    ) -> Option<Splice<T>> {
        let (place, deleted_count, insertion) = match *self {
            SplicePlan::Insert { at, size, new } => (at, 0, Some((size, new))),
            SplicePlan::Delete { at, size } => (at, to_length(size), None),
            SplicePlan::Replace { at, old_size, size, new } => (at, to_length(old_size), Some((size, new))),
        };

        // In an empty sequence, a replacement only inserts. An edit that only inserts may also be at the end,
        // and follows the newest element instead of replacing it.
        let only_inserts = deleted_count == 0 || (elements.is_empty() && insertion.is_some());
        let shift = usize::from(only_inserts);
        let last = (elements.len() + shift).checked_sub(1)?;
        let start = match place {
            Place::Index(index) => usize::from(index) % (last + 1),
            Place::FromEnd(distance) => last - usize::from(distance) % (last + 1),
            Place::AtNewestElement => elements
                .iter()
                .position(|element| Some(*element) == newest)
                .map_or(last, |index| index + shift),
        };

        let inserted: Vec<T> = match insertion {
            Some((size, new)) => (0..to_length(size)).map(|_| take_new(new)).collect::<Option<_>>()?,
            None => Vec::new(),
        };
        let inserted_count = inserted.len();
        let end = elements.len().min(start + deleted_count);
        let deleted = elements.splice(start..end, inserted).collect();
        Some(Splice { start, deleted, inserted_count, result: elements })
    }
}

impl DataType for Text {
    type Edit = TextEdit;
    type View = String;
    type Plan = SplicePlan<Width>;

    fn needs_view(_: &Self::Plan) -> bool {
        true
    }

    fn fit(plan: &Self::Plan, view: &String, supply: &mut Supply) -> Option<TextEdit> {
        let splice = plan.fit(view.chars().collect(), supply.last_char, |width| supply.take_char(width))?;
        let inserted = splice.inserted().iter().collect();
        Some(TextEdit(Arc::new(splice), inserted))
    }

    fn judge(edits: &[SeenEdit<'_, TextEdit>], view: &String) -> Result<(), String> {
        let splices: Vec<_> = edits.iter().map(|seen| seen.with_edit(&*seen.edit.0)).collect();
        judge_sequence(&splices, &view.chars().collect::<Vec<_>>())
    }
}

impl DataType for List {
    type Edit = ListEdit;
    type View = Vec<i64>;
    type Plan = SplicePlan<Band>;

    fn needs_view(_: &Self::Plan) -> bool {
        true
    }

    fn fit(plan: &Self::Plan, view: &Vec<i64>, supply: &mut Supply) -> Option<ListEdit> {
        Some(ListEdit(Arc::new(plan.fit(view.clone(), supply.last_value, |band| supply.take_value(band))?)))
    }

    fn judge(edits: &[SeenEdit<'_, ListEdit>], view: &Vec<i64>) -> Result<(), String> {
        let splices: Vec<_> = edits.iter().map(|seen| seen.with_edit(&*seen.edit.0)).collect();
        judge_sequence(&splices, view)
    }
}
