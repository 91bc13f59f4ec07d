//! Predicts how many runs an exploration needs for n deviations.
//! Small numbers are counted, large ones are estimated.
//!
//! Sets of deviations form a tree. The product of the branching factors along a random path is an unbiased
//! estimate of the number of sets at that depth (Knuth, "Estimating the efficiency of backtrack programs",
//! 1975). The number of sets at the previous depth is known, so the paths are used only to estimate the
//! growth from there, which is more precise.

use std::fmt;

use rumormill_engine::base::rng::Key;
use rumormill_engine::base::text::format_thousands;
use rumormill_engine::sim::deviations::Deviation;

use super::{Candidate, Explorer};
use crate::protocol::RepeatedRuns;

/// The runs with n deviations are counted exactly if there are at most this many runs with n - 1 deviations.
const MAX_COUNTED_SETS: u64 = 300;
/// Number of random paths for an estimate.
const SAMPLED_PATHS: u64 = 100;
/// 2^64 divided by the golden ratio. Its consecutive multiples are spread evenly over the range of `u64`.
const GOLDEN_GAMMA: u64 = 0x9E37_79B9_7F4A_7C15;

/// A number of runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Size {
    /// The exact number.
    Exactly(u64),
    /// An estimate.
    About(u64),
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Size::Exactly(1) => f.write_str("1 run"),
            Size::Exactly(runs) => write!(f, "{} runs", format_thousands(*runs)),
            // Round to two digits, because the estimate is not more precise.
            Size::About(runs) => {
                let unit = 10_u64.pow(runs.checked_ilog10().unwrap_or(0).saturating_sub(1));
                write!(f, "about {} runs (an estimate)", format_thousands((runs + unit / 2) / unit * unit))
            }
        }
    }
}

impl Explorer<'_> {
    /// Returns the number of runs with this number of deviations.
    /// `parent_runs` is the number of runs with one deviation less.
    ///
    /// Returns `None` if `keep_going` returns `false` before there is a result, or if no sampled path reaches
    /// this number of deviations.
    ///
    /// # Panics
    /// Panics as [`Protocol::run_with`](crate::Protocol::run_with) does.
    pub fn size(&self, deviations: u32, parent_runs: u64, keep_going: &dyn Fn() -> bool) -> Option<Size> {
        let Some(depth) = deviations.checked_sub(1) else { return Some(Size::Exactly(1)) };
        if depth == 0 || self.roots.is_empty() {
            return Some(Size::Exactly(self.single_deviation_count() as u64));
        }

        let mut reruns = self.protocol.trials(self.scenario);
        if parent_runs <= MAX_COUNTED_SETS {
            let count = self.count_sets(&mut *reruns, &self.roots, &mut Vec::new(), depth, keep_going);
            return count.map(Size::Exactly);
        }

        // Random paths estimate the numbers of runs with one deviation less (parents) and with all (leaves).
        // The ratio of the two then scales `parent_runs`, which is exact.
        let mut parents = 0.0;
        let mut leaves = 0.0;
        for sample in (0..SAMPLED_PATHS).take_while(|_| keep_going()) {
            let [parent_estimate, leaf_estimate] = self.sample_path(&mut *reruns, sample, depth);
            parents += parent_estimate;
            leaves += leaf_estimate;
        }

        if leaves > 0.0 { Some(Size::About((parent_runs as f64 * leaves / parents) as u64)) } else { None }
    }

    /// Counts the sets that extend `set` by one of `candidates` and then by `depth` further deviations.
    /// Returns `None` once `keep_going` returns `false`.
    fn count_sets(
        &self,
        reruns: &mut dyn RepeatedRuns,
        candidates: &[Candidate],
        set: &mut Vec<Deviation>,
        depth: u32,
        keep_going: &dyn Fn() -> bool,
    ) -> Option<u64> {
        if depth == 0 {
            return Some(candidates.len() as u64);
        }

        let mut count = 0;
        for candidate in candidates {
            if !keep_going() {
                return None;
            }
            set.push(candidate.deviation);
            let children = self.candidates(reruns, set);
            count += self.count_sets(reruns, &children, set, depth - 1, keep_going)?;
            set.pop();
        }
        Some(count)
    }

    /// Estimates the numbers of sets with `depth` and with `depth + 1` deviations from one random path.
    ///
    /// Knuth's estimator assumes that all sets of a level have as many children as the one on the path. With
    /// 10 roots and 4 children of the chosen root, it estimates 40 sets of two deviations.
    fn sample_path(&self, reruns: &mut dyn RepeatedRuns, sample: u64, depth: u32) -> [f64; 2] {
        let mut rng = Key::new(sample, "size").stream();

        // Multiples of the golden ratio spread consecutive samples evenly over the roots.
        let root = &self.roots[pick_index(self.roots.len(), sample.wrapping_mul(GOLDEN_GAMMA))];
        let mut set = vec![root.deviation];

        // Estimated sizes of the previous and of the current level of the tree.
        let mut level_sizes = [1.0, self.roots.len() as f64];
        for step in 1..=depth {
            let children = self.candidates(reruns, &set);
            level_sizes = [level_sizes[1], level_sizes[1] * children.len() as f64];
            match children.get(pick_index(children.len(), rng.next_word())) {
                Some(candidate) => set.push(candidate.deviation),
                // The path ends too early, so it finds no set of either size.
                None if step < depth => return [0.0; 2],
                None => {}
            }
        }
        level_sizes
    }
}

/// Maps a random 64-bit word to `0..count`, by multiplying and shifting.
fn pick_index(count: usize, random: u64) -> usize {
    ((count as u128 * u128::from(random)) >> 64) as usize
}
