//! The beginning of an epidemic: while few nodes are informed, the exact distribution of their number is
//! computed.

use crate::exact::Work;
use crate::exact::kernel::Kernel;
use crate::exact::mass::Mass;
use crate::{NoAnswer, Setting};

/// Maximum number of informed nodes for which the exact distribution is computed.
/// The limit is lower if the fanout is large.
const MAX_EARLY_INFORMED: u64 = 400;

/// Maximum number of entries in the kernel, the matrix of transition probabilities for one sender.
const MAX_EARLY_KERNEL_ENTRIES: u64 = 4_000_000;

/// The probability distribution over the states in which few nodes are informed.
pub(super) struct EarlyPhase {
    kernel: Kernel,
    current: Mass,
    next: Mass,
    /// States with more informed nodes than this leave the early phase.
    max_informed: usize,
    /// Number of rows of the kernel, which is also the most nodes that can be informed after the next round.
    /// Row r is the state with `row_count - r` informed nodes.
    row_count: usize,
}

impl EarlyPhase {
    /// Creates the state in which only the source is informed.
    /// Returns `None` if the fanout is too large to compute even one round exactly.
    /// Fails if the kernel would be too large.
    pub(super) fn new(setting: &Setting) -> Result<Option<EarlyPhase>, NoAnswer> {
        // In one round, each informed node informs at most `contacts` others.
        let max_growth_factor = setting.contacts().saturating_add(1);
        // Besides the fixed limit, the kernel must stay small, and the next round must leave at least half of
        // the nodes uninformed.
        let max_informed = MAX_EARLY_INFORMED
            .min(MAX_EARLY_KERNEL_ENTRIES / max_growth_factor.saturating_mul(max_growth_factor))
            .min(setting.nodes / 2 / max_growth_factor);
        if max_informed == 0 {
            return Ok(None);
        }

        // The kernel has a row for each number of informed nodes that a round can lead to.
        // Row r is the state with `row_count - r` informed nodes.
        let row_count = max_informed * max_growth_factor;
        let candidates = setting.nodes - 1;
        let min_uninformed = setting.nodes - row_count;
        let kernel = Kernel::new(candidates, setting.contacts(), setting.loss.as_f64(), min_uninformed)?;

        let max_informed = max_informed as usize;
        let row_count = row_count as usize;
        let empty = Mass::empty(row_count, kernel.padding());
        let mut current = empty.clone();
        // Only the source is informed.
        current.add(row_count - 1, 1.0);
        Ok(Some(EarlyPhase { kernel, current, next: empty, max_informed, row_count }))
    }

    /// Computes one round.
    /// States with too many informed nodes leave this phase through `on_overflow(informed, probability)`.
    pub(super) fn step(
        &mut self,
        budget: &mut Work,
        mut on_overflow: impl FnMut(f64, f64),
    ) -> Result<(), NoAnswer> {
        self.next.clear();
        let current = &self.current;
        let window = self.current.window();
        self.kernel.apply_round(window.start, &mut self.next, budget, |row, next, _| {
            next.add(row, if row < window.end { current.probability(row) } else { 0.0 });
            Ok(())
        })?;

        // `row_count - row` is the number of informed nodes in the state of a row.
        for row in self.next.window() {
            if self.row_count - row > self.max_informed {
                on_overflow((self.row_count - row) as f64, self.next.take(row));
            }
        }

        self.next.trim();
        std::mem::swap(&mut self.current, &mut self.next);
        Ok(())
    }

    /// Returns the possible numbers of informed nodes, each with its probability.
    pub(super) fn distribution(&self) -> impl Iterator<Item = (f64, f64)> {
        self.current.window().map(|row| ((self.row_count - row) as f64, self.current.probability(row)))
    }
}
