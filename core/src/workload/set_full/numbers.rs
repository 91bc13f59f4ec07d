//! Finds the elements of a set by their values without hashing, if the values are small integers.

use indexmap::IndexMap;

use crate::base::hash::BuildWordHasher;
use crate::base::value::Value;

/// Lookup table for small integer values: entry `n` is the element index of the value `n` plus 1, or 0 if there is none. Most values
/// are small integers, and large tests read millions of them. The table is much smaller than the element map.
#[derive(Debug, Default)]
pub(super) struct SmallIntIndex(Vec<u32>);

impl SmallIntIndex {
    pub(super) fn new<T>(elements: &IndexMap<&Value, T, BuildWordHasher>) -> SmallIntIndex {
        const MAX_SLOTS_PER_ELEMENT: usize = 4;
        let numbers = elements.keys().map(|value| value.as_index());
        let numbers = (1..).zip(numbers).filter_map(|(position, number)| Some((position, number?)));
        let mut table = Vec::new();
        for (position, number) in
            numbers.filter(|(_, number)| *number < MAX_SLOTS_PER_ELEMENT * elements.len())
        {
            table.resize(table.len().max(number + 1), 0);
            table[number] = position;
        }
        SmallIntIndex(table)
    }

    /// Returns the index of a value's element.
    #[inline]
    pub(super) fn find<T>(
        &self,
        elements: &IndexMap<&Value, T, BuildWordHasher>,
        value: &Value,
    ) -> Option<usize> {
        /// Not inlined, to keep the frequent case small.
        #[cold]
        #[inline(never)]
        fn look_up<T>(elements: &IndexMap<&Value, T, BuildWordHasher>, value: &Value) -> Option<usize> {
            elements.get_index_of(value)
        }
        match value.as_index().and_then(|number| self.0.get(number)) {
            Some(position) => position.checked_sub(1).map(|position| position as usize),
            None => look_up(elements, value),
        }
    }
}
