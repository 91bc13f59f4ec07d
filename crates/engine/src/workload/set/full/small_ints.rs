//! Finds the elements of a set by their values without hashing, if the values are small integers.

use super::Elements;
use crate::base::value::Value;

/// Lookup table from small integer values to element indexes. Entry `n` is 1 + the index of the value `n`, or
/// 0 if the set lacks `n`. Most values are small integers, and large tests look up millions of them. The
/// table is much smaller than the hash map of elements.
#[derive(Debug, Default)]
pub(super) struct SmallIntIndex(Vec<u32>);

impl SmallIntIndex {
    /// Creates the table. Entry `n` is 1 + the index of the element `n`, or 0 if there is no such element.
    /// Leaves out large integers, so that its size stays proportional to the number of elements.
    pub(super) fn new(elements: &Elements<'_>) -> SmallIntIndex {
        const MAX_SLOTS_PER_ELEMENT: usize = 4;
        let max_len = MAX_SLOTS_PER_ELEMENT * elements.len();
        let mut table = Vec::new();
        for (entry, value) in (1..).zip(elements.keys()) {
            let Some(integer) = value.as_index().filter(|integer| *integer < max_len) else { continue };
            table.resize(table.len().max(integer + 1), 0);
            table[integer] = entry;
        }
        SmallIntIndex(table)
    }

    /// Returns the index of `value` in `elements`, which must be the set that this table was built from.
    #[inline]
    pub(super) fn find(&self, elements: &Elements<'_>, value: &Value) -> Option<usize> {
        /// Not inlined, so that the fast path of `find` stays small.
        #[cold]
        #[inline(never)]
        fn find_by_hash(elements: &Elements<'_>, value: &Value) -> Option<usize> {
            elements.get_index_of(value)
        }

        match value.as_index().and_then(|integer| self.0.get(integer)) {
            // An entry is 1 + the index, or 0 if the integer is not an element.
            Some(entry) => entry.checked_sub(1).map(|index| index as usize),
            None => find_by_hash(elements, value),
        }
    }
}
