//! The transition matrix for the number of uninformed nodes when one node sends.
//!
//! The sender draws `fanout` distinct nodes out of `candidates`, u of which are uninformed. So the number of
//! uninformed nodes among them has a hypergeometric distribution. Each push is delivered unless it is lost.
//! All entries are products of ratios of integers and sums of non-negative terms, so only their last digits
//! are inexact.

use super::mass::Mass;
use super::work::Work;
use crate::NoAnswer;

/// Number of result entries that are computed together.
/// A block of this length fits into the processor's cache.
const BLOCK_LEN: usize = 128;

/// Maximum number of entries in a matrix, which then takes 256 MB.
const MAX_KERNEL_ENTRIES: usize = 32_000_000;

/// The probabilities that one sender turns u uninformed nodes into u - d, for d from 0 to `fanout`.
#[derive(Clone, Debug)]
pub(crate) struct Kernel {
    candidates: u64,
    fanout: usize,
    loss: f64,
    /// Row r of the matrix is the state with `min_uninformed + r` uninformed nodes.
    min_uninformed: u64,
    /// The matrix, stored by diagonals: entry `d * row_count + r` is the probability of going from row r + d
    /// to row r.
    diagonals: Vec<f64>,
    /// Number of rows, which is also the length of a diagonal.
    row_count: usize,
    /// Index of the first row that is already computed. The rows before it are computed on demand.
    first_built_row: usize,
    /// Scratch buffer: entry h is the probability that the sender contacts h uninformed nodes.
    hits_pmf: Vec<f64>,
    /// A triangular matrix. Row h starts at `h (h + 1) / 2`.
    /// Its entry d is the probability that d of h pushes are delivered.
    delivery_pmfs: Vec<f64>,
}

impl Kernel {
    /// Creates the kernel for states with `min_uninformed..=candidates` uninformed nodes.
    /// Row 0 stands for `min_uninformed`.
    /// Fails if a matrix would have more than `MAX_KERNEL_ENTRIES` entries. The rows are computed later, on
    /// demand.
    pub(crate) fn new(
        candidates: u64,
        fanout: u64,
        loss: f64,
        min_uninformed: u64,
    ) -> Result<Kernel, NoAnswer> {
        let fanout = usize::try_from(fanout.min(candidates)).map_err(|_| NoAnswer::TooLarge)?;
        let row_count = usize::try_from(candidates + 1 - min_uninformed).map_err(|_| NoAnswer::TooLarge)?;
        let entries = (fanout + 1).checked_mul(row_count).ok_or(NoAnswer::TooLarge)?;
        let delivery_entries = if loss > 0.0 { (fanout + 1).saturating_mul(fanout + 2) / 2 } else { 0 };
        if entries.max(delivery_entries) > MAX_KERNEL_ENTRIES {
            return Err(NoAnswer::TooLarge);
        }

        Ok(Kernel {
            candidates,
            fanout,
            loss,
            min_uninformed,
            diagonals: vec![0.0; entries],
            row_count,
            first_built_row: row_count,
            hits_pmf: vec![0.0; fanout + 1],
            delivery_pmfs: if loss > 0.0 { delivery_matrix(fanout, loss) } else { Vec::new() },
        })
    }

    /// Returns how many zero entries a [`Mass`] needs at its end, because `apply` reads past the last
    /// non-zero entry.
    pub(crate) fn padding(&self) -> usize {
        self.fanout
    }

    /// Returns a bound on the relative rounding error that one call of `apply` adds.
    pub(crate) fn relative_error(&self) -> f64 {
        (8 * self.fanout + 16) as f64 * f64::EPSILON
    }

    /// Applies the pushes of one sender to a distribution of uninformed nodes.
    pub(crate) fn apply(&mut self, mass: &mut Mass, budget: &mut Work) -> Result<(), NoAnswer> {
        let window = mass.window();
        self.build_rows_from(window.start, budget)?;

        // One sender informs at most `fanout` nodes.
        let low = window.start.saturating_sub(self.fanout);
        // Each entry costs one multiply-add for each diagonal. The 8 extra entries are a fixed cost per call.
        budget.spend(((window.end - low + 8) * (self.fanout + 1)) as u64)?;
        let mut block = [0.0; BLOCK_LEN];

        // The update is in place and goes upwards, because an entry depends only on itself and on higher
        // entries.
        for start in (low..window.end).step_by(BLOCK_LEN) {
            let block = &mut block[..BLOCK_LEN.min(window.end - start)];
            self.multiply_block(block, &mass.entries, start);
            mass.entries[start..start + block.len()].copy_from_slice(block);
        }

        mass.widen(low, window.end);
        mass.trim();
        Ok(())
    }

    /// Computes a whole round, in which every informed node pushes once, and accumulates the result in
    /// `mass`.
    ///
    /// The state in row r has `row_count - r` senders. All states share one loop over the rows from
    /// `first_row` on: `add_mass` adds the probability of the row's state to `mass`, and then one sender is
    /// applied to all of `mass`. So the state in row r goes through exactly `row_count - r` senders.
    pub(crate) fn apply_round(
        &mut self,
        first_row: usize,
        mass: &mut Mass,
        budget: &mut Work,
        mut add_mass: impl FnMut(usize, &mut Mass, &mut Work) -> Result<(), NoAnswer>,
    ) -> Result<(), NoAnswer> {
        for row in first_row..self.row_count {
            add_mass(row, mass, budget)?;
            if !mass.is_empty() {
                self.apply(mass, budget)?;
            }
        }
        Ok(())
    }

    /// Fills `block` with the product of the kernel and `vector`, for the entries from `start` on.
    /// The loop handles four diagonals at a time, for speed.
    fn multiply_block(&self, block: &mut [f64], vector: &[f64], start: usize) {
        let len = block.len();
        block.fill(0.0);

        // Reading past the last row adds nothing: both the diagonals and the padding of `vector` are 0 there.
        let diagonal = |d: usize| &self.diagonals[d * self.row_count + start..][..len];
        let source = |d: usize| &vector[start + d..][..len];
        let unrolled = (self.fanout + 1) / 4 * 4;
        for d in (0..unrolled).step_by(4) {
            let d0 = diagonal(d);
            let d1 = diagonal(d + 1);
            let d2 = diagonal(d + 2);
            let d3 = diagonal(d + 3);
            let s0 = source(d);
            let s1 = source(d + 1);
            let s2 = source(d + 2);
            let s3 = source(d + 3);
            for j in 0..len {
                block[j] += (s0[j] * d0[j] + s1[j] * d1[j]) + (s2[j] * d2[j] + s3[j] * d3[j]);
            }
        }

        for d in unrolled..=self.fanout {
            let diagonal = diagonal(d);
            let source = source(d);
            for j in 0..len {
                block[j] += source[j] * diagonal[j];
            }
        }
    }

    /// Computes the rows from `low` on that are not built yet, and charges their cost to `budget`.
    fn build_rows_from(&mut self, low: usize, budget: &mut Work) -> Result<(), NoAnswer> {
        if low < self.first_built_row {
            // Estimate the multiply-adds for a row. It has about `fanout` entries, and with loss each entry
            // is a sum of up to `fanout` terms.
            let entries_cost = if self.loss > 0.0 { self.fanout * self.fanout } else { 8 * self.fanout };
            let row_cost = entries_cost + 16;
            budget.spend(((self.first_built_row - low) * row_cost) as u64)?;
        }

        while self.first_built_row > low {
            self.first_built_row -= 1;
            self.build_row(self.first_built_row);
        }
        Ok(())
    }

    /// Computes one row of the matrix: for each count of newly informed nodes, the probability that one
    /// sender informs that many.
    fn build_row(&mut self, row: usize) {
        let uninformed = self.min_uninformed + row as u64;
        let (min_hits, max_hits) = hypergeometric(self.candidates, uninformed, &mut self.hits_pmf);
        for arrived in 0..=max_hits {
            // P(arrived) = sum over h of P(the sender contacts h uninformed nodes) * P(`arrived` of h pushes
            // are delivered).
            let probability = if self.loss > 0.0 {
                (min_hits.max(arrived)..=max_hits)
                    .map(|hits| self.hits_pmf[hits] * self.p_delivered(arrived, hits))
                    .sum()
            } else {
                self.hits_pmf[arrived]
            };

            // The transition is stored in diagonal number `arrived`, at the row to which it leads,
            // `row - arrived`. Transitions to states below row 0 are not stored.
            if arrived <= row {
                self.diagonals[arrived * self.row_count + row - arrived] = probability;
            }
        }
    }

    /// Returns the probability that exactly `arrived` of `sent` pushes are delivered. There must be loss.
    fn p_delivered(&self, arrived: usize, sent: usize) -> f64 {
        let row_start = sent * (sent + 1) / 2;
        self.delivery_pmfs[row_start + arrived]
    }
}

/// Computes the hypergeometric distribution: entry h of `pmf` is the probability that a draw contains h of
/// the `marked` candidates.
///
/// The draw has `pmf.len() - 1` distinct nodes. Returns the smallest and the largest possible h.
pub(super) fn hypergeometric(candidates: u64, marked: u64, pmf: &mut [f64]) -> (usize, usize) {
    let draws = pmf.len() as u64 - 1;
    let unmarked = candidates - marked;
    let min = draws.saturating_sub(unmarked);
    let max = draws.min(marked);

    // Start at the mode with weight 1, go outwards by the ratio of consecutive terms, and normalize.
    // This avoids factorials.
    let mode = u128::from(draws + 1) * u128::from(marked + 1) / (u128::from(candidates) + 2);
    let mode = (mode as u64).clamp(min, max);
    let next_term_ratio = |h: u64| {
        ((marked - h) as f64 * (draws - h) as f64) / ((h + 1) as f64 * (unmarked + h + 1 - draws) as f64)
    };

    pmf.fill(0.0);
    pmf[mode as usize] = 1.0;
    for h in mode..max {
        pmf[h as usize + 1] = pmf[h as usize] * next_term_ratio(h);
    }

    for h in (min..mode).rev() {
        pmf[h as usize] = pmf[h as usize + 1] / next_term_ratio(h);
    }

    let min = min as usize;
    let max = max as usize;
    let sum: f64 = pmf[min..=max].iter().sum();
    for p in &mut pmf[min..=max] {
        *p /= sum;
    }
    (min, max)
}

/// Returns the binomial distributions of the number of pushes that arrive, for 0 to `fanout` pushes sent, as
/// a flat triangular matrix.
fn delivery_matrix(fanout: usize, loss: f64) -> Vec<f64> {
    let mut rows = vec![1.0];
    let mut previous_start = 0;
    for sent in 1..=fanout {
        let row_start = rows.len();
        for arrived in 0..=sent {
            // Either the last push is lost and `arrived` of the earlier ones arrive, or it arrives together
            // with `arrived - 1` earlier ones.
            let p_last_lost = if arrived < sent { rows[previous_start + arrived] * loss } else { 0.0 };
            let p_last_arrives =
                if arrived > 0 { rows[previous_start + arrived - 1] * (1.0 - loss) } else { 0.0 };
            rows.push(p_last_lost + p_last_arrives);
        }

        previous_start = row_start;
    }
    rows
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Returns the distribution after one sender, starting from u uninformed nodes.
    fn row(candidates: u64, fanout: u64, loss: f64, u: usize) -> Vec<f64> {
        let mut kernel = Kernel::new(candidates, fanout, loss, 0).unwrap();
        let mut mass = Mass::empty(candidates as usize, kernel.padding());
        mass.add(u, 1.0);
        kernel.apply(&mut mass, &mut Work::DEFAULT.clone()).unwrap();
        mass.entries[..=candidates as usize].to_vec()
    }

    proptest! {
        #[test]
        fn every_row_sums_to_1_and_has_the_right_mean(
            candidates in 1..200_u64, fanout in 0..220_u64, loss in 0.0..=1.0_f64, share in 0.0..=1.0_f64,
        ) {
            let u = (share * candidates as f64) as usize;
            let row = row(candidates, fanout, loss, u);
            prop_assert!((row.iter().sum::<f64>() - 1.0).abs() < 1e-12);
            let mean: f64 = row.iter().enumerate().map(|(v, p)| v as f64 * p).sum();
            let p_miss = 1.0 - fanout.min(candidates) as f64 / candidates as f64 * (1.0 - loss);
            prop_assert!((mean - u as f64 * p_miss).abs() < 1e-9, "{mean} {}", u as f64 * p_miss);
        }
    }

    #[test]
    fn rows_agree_with_manual_calculation() {
        // The sender draws two of four nodes, three of which are uninformed.
        // 3 of the 6 possible draws contain one uninformed node, and 3 contain two.
        let assert_close = |row: Vec<f64>, expected: [f64; 5]| {
            assert!(row.iter().zip(expected).all(|(p, e)| (p - e).abs() < 1e-15), "{row:?} {expected:?}");
        };
        assert_close(row(4, 2, 0.0, 3), [0.0, 0.5, 0.5, 0.0, 0.0]);
        assert_close(row(4, 2, 0.5, 3), [0.0, 0.125, 0.5, 0.375, 0.0]);
        assert_close(row(4, 2, 1.0, 3), [0.0, 0.0, 0.0, 1.0, 0.0]);
        assert_close(row(4, 9, 0.0, 3), [1.0, 0.0, 0.0, 0.0, 0.0]);
        assert_close(row(4, 0, 0.0, 3), [0.0, 0.0, 0.0, 1.0, 0.0]);
        assert_close(row(4, 2, 0.0, 0), [1.0, 0.0, 0.0, 0.0, 0.0]);
    }

    #[test]
    fn a_row_with_underflow_still_sums_to_1() {
        let mut probabilities = vec![0.0; 5_001];
        hypergeometric(20_000, 10_000, &mut probabilities);
        assert!((probabilities.iter().sum::<f64>() - 1.0).abs() < 1e-12);
        assert_eq!(probabilities[0], 0.0);
    }

    #[test]
    fn too_large_kernels_are_errors() {
        for (candidates, fanout) in [(u64::MAX - 1, 1), (u64::MAX - 1, u64::MAX), (1 << 20, 1 << 20)] {
            assert_eq!(Kernel::new(candidates, fanout, 0.1, 0).err(), Some(NoAnswer::TooLarge));
        }
    }
}
