//! Deals seeds to strategies by their shares. It knows no scenario.

use rumormill_harness::variables::SEEDS_PER_CYCLE;

/// Distance between the first seeds of two shards that have no last one.
pub const SEEDS_PER_SHARD: u64 = 1_000_000_000;

/// The place of a seed among those of its strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Turn {
    /// The seed itself.
    pub seed: u64,
    /// The number of smaller seeds with this strategy.
    pub number: u64,
    /// The number of those in its cycle.
    pub in_cycle: u64,
}

impl Turn {
    /// Returns the index at which this run goes on in a list of which each run takes `count` items.
    ///
    /// Consecutive cycles, and the first cycles of consecutive shards, begin as far apart as they can: at 0,
    /// 1/2, 1/4, 3/4 and so on. So short hunts from different seeds add up.
    pub fn find_start(self, length: usize, count: usize) -> usize {
        let cycle = self.seed / SEEDS_PER_SHARD + self.seed % SEEDS_PER_SHARD / SEEDS_PER_CYCLE;
        let first = (u128::from(cycle.reverse_bits()) * length as u128) >> u64::BITS;
        (first as usize + self.in_cycle as usize * count) % length.max(1)
    }
}

/// The index of the strategy for each seed of a cycle.
#[derive(Debug)]
pub struct Deal(Vec<usize>);

impl Deal {
    /// Spreads the runs of each strategy evenly. Those with the indices in `openers` begin.
    pub fn new(shares: &[u32], openers: &[usize]) -> Deal {
        let mut runs = Vec::new();
        for (index, share) in shares.iter().enumerate() {
            let to_time =
                |run: u64| ((2 * run + u64::from(!openers.contains(&index))) << 32) / u64::from(*share);
            runs.extend((0..SEEDS_PER_CYCLE).map(|run| (to_time(run), index)));
        }
        runs.sort_by_key(|run| *run);
        Deal(runs.into_iter().take(SEEDS_PER_CYCLE as usize).map(|(_, index)| index).collect())
    }

    /// Moves the first run of each strategy before the third run of any. Programs get few runs, and a
    /// strategy without one finds nothing.
    pub fn with_broad_start(mut self) -> Deal {
        let count_before =
            |place: usize| self.0[..place].iter().filter(|other| **other == self.0[place]).count();
        let counts: Vec<_> = (0..self.0.len()).map(count_before).collect();
        let Some(third) = counts.iter().position(|count| *count == 2) else { return self };

        let mut later: Vec<_> = self.0.drain(third..).zip(&counts[third..]).collect();
        later.sort_by_key(|(_, count)| **count > 0);
        self.0.extend(later.into_iter().map(|(strategy, _)| strategy));
        self
    }

    /// Moves so many first runs of a strategy before all others.
    pub(super) fn with_first(mut self, strategy: usize, count: usize) -> Deal {
        for place in 0..count {
            if let Some(distance) = self.0[place..].iter().position(|other| *other == strategy) {
                self.0[place..=place + distance].rotate_right(1);
            }
        }
        self
    }

    /// Returns the number of seeds that a strategy has in each cycle.
    pub fn count_seeds(&self, strategy: usize) -> u64 {
        self.0.iter().filter(|other| **other == strategy).count() as u64
    }

    /// Returns the index of a seed's strategy, and its turn.
    pub fn turn_of(&self, seed: u64) -> (usize, Turn) {
        let place = (seed % SEEDS_PER_CYCLE) as usize;
        let strategy = self.0[place];
        let in_cycle = self.0[..place].iter().filter(|other| **other == strategy).count() as u64;
        let number = seed / SEEDS_PER_CYCLE * self.count_seeds(strategy) + in_cycle;
        (strategy, Turn { seed, number, in_cycle })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn strategies_get_their_shares_early_and_in_the_whole_cycle() {
        let deal = Deal::new(&[2, 6, 2], &[0]);
        assert_eq!(deal.0[..10], [0, 1, 1, 2, 1, 0, 1, 1, 2, 1]);
        assert_eq!([0, 1, 2].map(|strategy| deal.count_seeds(strategy)), [20, 60, 20]);
    }

    #[test]
    fn with_a_broad_start_each_strategy_has_a_run_before_any_has_its_third() {
        let deal = Deal::new(&[8, 14, 2, 1], &[0]);
        assert_eq!(deal.0[..6], [0, 1, 1, 0, 1, 0]);
        let broad = Deal::new(&[8, 14, 2, 1], &[0]).with_broad_start();
        assert_eq!(broad.0[..7], [0, 1, 1, 0, 2, 3, 1]);
        assert!((0..4).all(|strategy| broad.count_seeds(strategy) == deal.count_seeds(strategy)));
    }

    #[test]
    fn the_runs_of_a_strategy_are_numbered_without_a_gap() {
        let deal = Deal::new(&[8, 3], &[0]);
        let turns = (0..500).map(|seed| deal.turn_of(seed)).filter(|(strategy, _)| *strategy == 1);
        assert!(turns.map(|(_, turn)| turn.number).take(100).eq(0..100));
    }

    /// Returns how many of 120 items are taken by hunts from these seeds, each with three runs of ten items.
    fn count_covered(first_seeds: [u64; 4]) -> usize {
        let turns = first_seeds
            .into_iter()
            .flat_map(|seed| (0..3).map(move |in_cycle| Turn { seed, number: 0, in_cycle }));
        let items =
            turns.flat_map(|turn| (0..10).map(move |offset| (turn.find_start(120, 10) + offset) % 120));
        items.into_iter().collect::<BTreeSet<_>>().len()
    }

    #[test]
    fn four_shards_that_each_take_a_quarter_take_all() {
        assert_eq!(count_covered([0, 1, 2, 3].map(|shard| shard * SEEDS_PER_SHARD)), 120);
        assert_eq!(count_covered([0, 100, 200, 300]), 120);
    }
}
