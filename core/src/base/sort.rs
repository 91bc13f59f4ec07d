//! Stable sorts for code whose speed does not matter.
//!
//! Each call of `sort_by_key` compiles a sort of its own, about 13 kB without the optimiser. These methods
//! share one, which sorts indices through a function pointer. It allocates and is slower, so the simulator
//! and the judges of long histories keep those of the standard library.

use std::cmp::Ordering;

/// The stable sorts of slices, with little code for each call.
pub trait ColdSort<T> {
    /// Sorts like [`slice::sort_by`].
    fn cold_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like [`slice::sort_by_key`].
    fn cold_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.cold_sort_by(|a, b| key(a).cmp(&key(b)));
    }

    /// Sorts like [`slice::sort`].
    fn cold_sort(&mut self)
    where
        T: Ord,
    {
        self.cold_sort_by(T::cmp);
    }
}

impl<T> ColdSort<T> for [T] {
    fn cold_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        for (a, b) in find_swaps(self.len(), &mut |a, b| compare(&self[a], &self[b])) {
            self.swap(a, b);
        }
    }
}

/// Returns the pairs of positions whose swaps, in this order, sort `count` items.
fn find_swaps(count: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources = Vec::from_iter(0..count);
    sources.sort_by(|a, b| compare(*a, *b));

    // Follow each cycle of the permutation. A position that has its item becomes its own source.
    let mut swaps = Vec::new();
    for start in 0..count {
        let mut position = start;
        loop {
            let source = std::mem::replace(&mut sources[position], position);
            if source == start {
                break;
            }
            swaps.push((position, source));
            position = source;
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_list_gets_the_order_of_the_stable_sort() {
        for length in 0..=6 {
            for digits in 0..4_u32.pow(length) {
                let mut items = Vec::from_iter((0..length).map(|place| (digits >> (2 * place) & 3, place)));
                let mut expected = items.clone();
                expected.sort_by_key(|(key, _)| *key);
                items.cold_sort_by_key(|(key, _)| *key);
                assert_eq!(items, expected);
            }
        }
    }
}
