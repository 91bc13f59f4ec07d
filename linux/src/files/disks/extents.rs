//! Sets of the pages of a file, such as those that take up space.
//! They are counted here, because real file systems count differently.

use std::collections::BTreeMap;
use std::ops::Range;

/// A set of page numbers.
#[derive(Debug, Default)]
pub(super) struct Extents {
    /// The end of each range by its start. Ranges neither overlap nor touch.
    ranges: BTreeMap<u64, u64>,
    count: u64,
}

impl Extents {
    pub(super) fn count(&self) -> u64 {
        self.count
    }

    pub(super) fn contains(&self, page: u64) -> bool {
        self.ranges.range(..=page).next_back().is_some_and(|(_, end)| page < *end)
    }

    /// Returns the ranges that overlap or touch `pages`, the last one first.
    fn near(&self, pages: &Range<u64>) -> Vec<Range<u64>> {
        let earlier = self.ranges.range(..=pages.end).rev().map(|(start, end)| *start..*end);
        earlier.take_while(|range| range.end >= pages.start).collect()
    }

    /// Returns how many of these pages are not in the set.
    pub(super) fn count_missing(&self, pages: &Range<u64>) -> u64 {
        let overlap = |range: &Range<u64>| range.end.min(pages.end) - range.start.max(pages.start);
        pages.end - pages.start - self.near(pages).iter().map(overlap).sum::<u64>()
    }

    pub(super) fn add(&mut self, pages: &Range<u64>) {
        let mut merged = pages.clone();
        for range in self.take_near(pages) {
            merged = merged.start.min(range.start)..merged.end.max(range.end);
        }
        self.insert(merged);
    }

    pub(super) fn remove(&mut self, pages: &Range<u64>) {
        if pages.is_empty() {
            return;
        }
        for range in self.take_near(pages) {
            self.insert(range.start..pages.start);
            self.insert(pages.end..range.end);
        }
    }

    fn take_near(&mut self, pages: &Range<u64>) -> Vec<Range<u64>> {
        let ranges = self.near(pages);
        for range in &ranges {
            self.ranges.remove(&range.start);
            self.count -= range.end - range.start;
        }
        ranges
    }

    fn insert(&mut self, range: Range<u64>) {
        if !range.is_empty() {
            self.ranges.insert(range.start, range.end);
            self.count += range.end - range.start;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use rumormill_node::base::rng::Key;

    #[test]
    fn extents_agree_with_a_set_of_pages() {
        let stream = &mut Key::new(0, "extents").stream();
        let mut extents = Extents::default();
        let mut set = BTreeSet::new();
        for _ in 0..2_000 {
            let start = stream.below(50);
            let pages = start..start + stream.below(8);
            let missing = pages.clone().filter(|page| !set.contains(page)).count();
            assert_eq!((extents.count_missing(&pages), extents.count()), (missing as u64, set.len() as u64));
            if stream.below(2) == 0 {
                extents.add(&pages);
                set.extend(pages);
            } else {
                extents.remove(&pages);
                set.retain(|page| !pages.contains(page));
            }
        }
    }
}
