//! Probability mass over the number of uninformed nodes, stored in a window that is as narrow as possible.

/// Minimum probability that is tracked.
/// Less likely states are dropped, and their probability is added to the error bound.
pub(super) const MIN_MASS: f64 = 1e-22;

/// Binomial terms below this share of the largest term are dropped.
/// For up to 10^7 nodes, they sum to less than [`MIN_MASS`].
const TAIL_CUTOFF: f64 = 1e-27;

/// A probability mass function over the number of uninformed nodes.
/// All entries outside of one range, the *window*, are 0.
#[derive(Clone, Debug)]
pub(crate) struct Mass {
    pub(super) entries: Vec<f64>,
    /// The window is `start..end`.
    start: usize,
    end: usize,
    /// The total mass that was dropped.
    pub(crate) dropped: f64,
    scratch: Vec<f64>,
}

impl Mass {
    /// Creates an empty mass for 0 to `max_uninformed` uninformed nodes.
    /// Appends `padding` zeros, so that callers can read past the end.
    pub(crate) fn empty(max_uninformed: usize, padding: usize) -> Mass {
        let entries = vec![0.0; max_uninformed + 1 + padding];
        Mass { entries, start: 0, end: 0, dropped: 0.0, scratch: Vec::new() }
    }

    /// Returns the window of entries that may be positive.
    pub(crate) fn window(&self) -> std::ops::Range<usize> {
        self.start..self.end
    }

    /// Returns the probability that `uninformed` nodes are uninformed.
    pub(crate) fn probability(&self, uninformed: usize) -> f64 {
        self.entries[uninformed]
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.start >= self.end
    }

    /// Extends the window so that it includes `start..end`.
    pub(super) fn widen(&mut self, start: usize, end: usize) {
        if self.is_empty() {
            self.start = start;
            self.end = end;
        } else {
            self.start = self.start.min(start);
            self.end = self.end.max(end);
        }
    }

    /// Adds `mass` to the probability that `uninformed` nodes are uninformed.
    pub(crate) fn add(&mut self, uninformed: usize, mass: f64) {
        if mass > 0.0 {
            self.widen(uninformed, uninformed + 1);
            self.entries[uninformed] += mass;
        }
    }

    /// Removes and returns the mass at `uninformed`.
    pub(crate) fn take(&mut self, uninformed: usize) -> f64 {
        std::mem::take(&mut self.entries[uninformed])
    }

    /// Spreads `mass` over the entries `offset + k`, with k ~ Binomial(`n`, `p_success`).
    /// Returns the number of entries written.
    ///
    /// Computes the terms outwards from the mode, using the ratio of consecutive terms, and then normalizes
    /// them.
    pub(crate) fn add_binomial(&mut self, offset: usize, n: u64, p_success: f64, mass: f64) -> usize {
        // In these cases the number of successes is certain.
        if n == 0 || p_success <= 0.0 || p_success >= 1.0 {
            let successes = if p_success >= 1.0 { n as usize } else { 0 };
            self.add(offset + successes, mass);
            return 1;
        }

        let first_k = self.compute_binomial_terms(n, p_success);
        let scale = mass / self.scratch.iter().sum::<f64>();
        let start = offset + first_k as usize;
        let end = start + self.scratch.len();

        self.widen(start, end);
        for (probability, term) in self.entries[start..end].iter_mut().zip(&self.scratch) {
            *probability += term * scale;
        }
        end - start
    }

    /// Fills `scratch` with the terms of Binomial(`n`, `p_success`) that are not negligible, scaled so that
    /// the largest is 1. Returns the k of the first term.
    fn compute_binomial_terms(&mut self, n: u64, p_success: f64) -> u64 {
        let odds = p_success / (1.0 - p_success);
        let mode = (((n + 1) as f64 * p_success) as u64).min(n);
        let next_term_ratio = |k: u64| (n - k) as f64 * odds / (k + 1) as f64;

        // From the mode downwards.
        let mut term = 1.0;
        let mut low = mode;
        self.scratch.clear();
        self.scratch.push(term);
        while low > 0 && term > TAIL_CUTOFF {
            low -= 1;
            term /= next_term_ratio(low);
            self.scratch.push(term);
        }
        self.scratch.reverse();

        // From the mode upwards.
        let mut term = 1.0;
        let mut high = mode;
        while high < n && term > TAIL_CUTOFF {
            term *= next_term_ratio(high);
            high += 1;
            self.scratch.push(term);
        }
        low
    }

    /// Narrows the window by dropping negligible entries at both edges.
    /// Their probability is added to `dropped`.
    pub(crate) fn trim(&mut self) {
        while self.start < self.end && self.entries[self.end - 1] < MIN_MASS {
            self.end -= 1;
            self.dropped += self.take(self.end);
        }
        while self.start < self.end && self.entries[self.start] < MIN_MASS {
            self.dropped += self.take(self.start);
            self.start += 1;
        }
    }

    /// Sets all entries to 0. Does not reset `dropped`.
    pub(crate) fn clear(&mut self) {
        self.entries[self.start..self.end].fill(0.0);
        self.start = 0;
        self.end = 0;
    }

    /// Returns the expected number of uninformed nodes. Adding 0.0 turns the -0.0 of an empty sum into 0.0.
    pub(crate) fn mean(&self) -> f64 {
        self.window().map(|uninformed| uninformed as f64 * self.entries[uninformed]).sum::<f64>() + 0.0
    }

    /// Returns `E[(X - centre)^2]`, where X is the number of uninformed nodes.
    /// This is the variance if `centre` is the mean.
    pub(crate) fn second_moment(&self, centre: f64) -> f64 {
        let mut sum = 0.0;
        for count in self.window() {
            let delta = count as f64 - centre;
            sum += delta * delta * self.entries[count];
        }
        sum
    }

    /// Returns the total mass of the states with at least one uninformed node.
    pub(crate) fn p_not_all(&self) -> f64 {
        self.window().filter(|&count| count > 0).map(|count| self.entries[count]).sum::<f64>() + 0.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn survivors_are_binomial() {
        let mut mass = Mass::empty(4, 0);
        mass.add_binomial(0, 4, 0.25, 256.0);
        for (uninformed, expected) in [81.0, 108.0, 54.0, 12.0, 1.0].into_iter().enumerate() {
            assert!((mass.probability(uninformed) - expected).abs() < 1e-12, "{mass:?}");
        }

        let mut mass = Mass::empty(100_000, 0);
        let width = mass.add_binomial(0, 100_000, 0.3, 1.0);
        assert!((2_000..4_000).contains(&width), "{width}");
        assert!((mass.mean() - 30_000.0).abs() < 1e-7);
        assert!((mass.second_moment(30_000.0) - 21_000.0).abs() < 1e-6);
    }

    #[test]
    fn a_degenerate_binomial_is_a_point_mass() {
        for (n, p_success, uninformed) in [(3, 1.0, 3), (3, 0.0, 0), (0, 0.5, 0)] {
            let mut mass = Mass::empty(3, 0);
            mass.add_binomial(0, n, p_success, 0.5);
            assert_eq!((mass.window(), mass.probability(uninformed)), (uninformed..uninformed + 1, 0.5));
        }
    }

    #[test]
    fn dropped_mass_is_counted() {
        let mut mass = Mass::empty(5, 0);
        for (uninformed, m) in [(1, 1e-23), (2, 1e-30), (3, 0.5), (5, 2e-23)] {
            mass.add(uninformed, m);
        }
        mass.trim();
        assert_eq!((mass.window(), mass.p_not_all()), (3..4, 0.5));
        assert!((mass.dropped - 3e-23).abs() < 1e-28);
        mass.clear();
        assert!(mass.is_empty() && mass.entries.iter().all(|&m| m == 0.0));
    }
}
