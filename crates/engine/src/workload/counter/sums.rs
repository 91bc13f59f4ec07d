//! The set of sums that are possible when it is unknown whether some adds took effect.

/// A set of integers, as sorted disjoint ranges.
/// Both ends are included, and there is a gap between any two ranges.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sums {
    ranges: Vec<(i128, i128)>,
    /// Whether the set contains only possible sums, because it never had too many ranges.
    is_exact: bool,
}

/// Maximum number of ranges. Above it, neighbouring ranges are merged, which adds impossible sums to the set.
/// The small deltas of the built-in load need only one or two ranges.
const MAX_SUM_RANGES: usize = 1 << 14;

impl Sums {
    /// Returns every sum of `definite` and a subset of `optional`: 10 and `[1, 5]` give 10, 11, 15 and 16.
    /// Costs O(deltas x ranges).
    pub fn reachable(definite: i128, optional: impl IntoIterator<Item = i64>) -> Sums {
        Sums::from_deltas(definite, optional.into_iter().collect())
    }

    /// Returns every sum of `definite` and a subset of `optional`.
    /// This is the body of `reachable`, without its type parameter.
    fn from_deltas(definite: i128, mut optional: Vec<i64>) -> Sums {
        // Add small deltas first: their ranges merge, so large deltas have fewer ranges to duplicate.
        optional.sort_by_key(|delta| delta.unsigned_abs());
        let mut sums = Sums { ranges: vec![(definite, definite)], is_exact: true };
        for delta in &optional {
            sums.add_optional((*delta).into());
        }
        sums
    }

    /// Extends the set by an add that may or may not have taken effect: {10} and 5 give {10, 15}.
    /// If that makes too many ranges, gaps between them are closed, and the set is no longer exact.
    pub(super) fn add_optional(&mut self, delta: i128) {
        let mut unmerged = std::mem::take(&mut self.ranges);
        for index in 0..unmerged.len() {
            let (min, max) = unmerged[index];
            unmerged.push((min + delta, max + delta));
        }

        // The list consists of two sorted runs, which a stable sort merges in linear time.
        unmerged.sort();
        for (min, max) in unmerged {
            match self.ranges.last_mut() {
                Some((_, end)) if min <= *end + 1 => *end = (*end).max(max),
                Some(_) | None => self.ranges.push((min, max)),
            }
        }

        while self.ranges.len() > MAX_SUM_RANGES {
            self.is_exact = false;
            self.merge_neighbours();
        }
    }

    /// Halves the number of ranges by closing every other gap.
    fn merge_neighbours(&mut self) {
        let mut merged = Vec::with_capacity(self.ranges.len().div_ceil(2));
        for pair in self.ranges.chunks(2) {
            let (min, _) = pair[0];
            let (_, max) = pair[pair.len() - 1];
            merged.push((min, max));
        }
        self.ranges = merged;
    }

    /// Returns whether the set contains `value`. Sums outside the range of `i64` saturate.
    pub fn contains(&self, value: i64) -> bool {
        let index = self.ranges.partition_point(|(_, max)| clamp(*max) < value);
        self.ranges.get(index).is_some_and(|(min, _)| clamp(*min) <= value)
    }

    pub(super) fn is_exact(&self) -> bool {
        self.is_exact
    }

    /// Returns the inclusive `(min, max)` ranges, saturated to `i64`.
    pub fn clamped(&self) -> impl Iterator<Item = (i64, i64)> {
        self.ranges.iter().map(|(min, max)| (clamp(*min), clamp(*max)))
    }
}

/// Converts to `i64`, saturating.
pub fn clamp(sum: i128) -> i64 {
    sum.clamp(i64::MIN.into(), i64::MAX.into()) as i64
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Computes the sum of every subset.
    fn brute_force(definite: i128, optional: &[i64]) -> BTreeSet<i64> {
        let subset = |bits: u32| (0..optional.len()).filter(move |i| bits & (1 << i) != 0);
        let sum = |bits| definite + subset(bits).map(|i| i128::from(optional[i])).sum::<i128>();
        (0..1 << optional.len()).map(|bits| clamp(sum(bits))).collect()
    }

    #[test]
    fn exactly_the_sums_of_subsets_are_reachable() {
        for optional in [
            &[][..],
            &[0],
            &[3],
            &[-4],
            &[2, 2],
            &[2, 3, 4, 5],
            &[5, -5],
            &[1, 10, 100],
            &[-7, 3, 3, 20, -40],
            &[4, 4, -4, 9],
        ] {
            let sums = Sums::reachable(10, optional.iter().copied());
            let expected = brute_force(10, optional);
            for value in -200..200 {
                assert_eq!(sums.contains(value), expected.contains(&value), "{value} of {optional:?}");
            }
        }
    }

    #[test]
    fn adjacent_ranges_are_merged() {
        let ranges =
            |optional: &[i64]| Sums::reachable(0, optional.iter().copied()).clamped().collect::<Vec<_>>();
        assert_eq!(ranges(&[1, 2, 4]), [(0, 7)]);
        assert_eq!(ranges(&[2]), [(0, 0), (2, 2)]);
        assert_eq!(ranges(&[-1, 5]), [(-1, 0), (4, 5)]);
    }

    #[test]
    fn many_adds_need_few_ranges() {
        let deltas = (0..100_000).map(|number| number % 10 - 5);
        assert_eq!(Sums::reachable(0, deltas).clamped().count(), 1);
        let far_apart = (0..40).map(|power| 3 << power);
        let sums = Sums::reachable(0, far_apart);
        assert!(sums.ranges.len() <= MAX_SUM_RANGES);
        assert!(sums.contains(0) && sums.contains(3 << 39) && !sums.contains(-1));
    }

    #[test]
    fn gaps_are_merged_only_above_the_limit_and_no_sum_is_lost() {
        let powers: Vec<i64> = (0..14).map(|power| 3 << power).collect();
        let at_limit = Sums::reachable(0, powers.iter().copied());
        assert_eq!(at_limit.ranges.len(), MAX_SUM_RANGES);
        assert!(at_limit.contains(3) && !at_limit.contains(1));
        let one_more = Sums::reachable(0, powers.into_iter().chain([3]));
        assert_eq!(one_more.ranges.len(), MAX_SUM_RANGES / 2 + 1);
        assert!((0..=1 << 14).step_by(97).all(|times| one_more.contains(3 * times)));
        assert!(!one_more.contains(-1) && !one_more.contains((3 << 14) + 1));
    }

    #[test]
    fn small_numbers_close_the_gaps_before_large_ones_multiply_them() {
        let small = (0..10).map(|power| 1 << power);
        let optional = [1 << 40].into_iter().chain([1_000; 8_200]).chain(small);
        let sums = Sums::reachable(0, optional);
        assert_eq!(sums.clamped().count(), 2);
        assert!(!sums.contains(1 << 39));
    }

    #[test]
    fn sums_beyond_64_bits_are_clamped() {
        let above = Sums::reachable(i64::MAX.into(), [1]);
        assert!(above.contains(i64::MAX) && !above.contains(i64::MAX - 1));
        let below = Sums::reachable(2 * i128::from(i64::MIN), []);
        assert!(below.contains(i64::MIN) && !below.contains(i64::MIN + 1));
    }
}
