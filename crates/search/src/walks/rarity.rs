//! Counts the kinds of steps, so that faults follow a vote more often than a heartbeat.

/// How many times as likely as after a usual step a turn may be after a rare one.
const MAX_RATIO: f64 = 200.0;

/// How often each kind of step has happened in a batch.
#[derive(Debug, Default)]
pub(super) struct Rarity {
    /// Protocols have a few dozen kinds, for which a list is faster than a map.
    counts: Vec<(u64, f64)>,
    step_count: f64,
    ratio_sum: f64,
}

impl Rarity {
    /// Counts a step of this kind, and returns its weight: the rarer the kind, the higher, and 1 on average.
    pub(super) fn weigh(&mut self, kind: u64) -> f64 {
        let index = self.counts.iter().position(|(known, _)| *known == kind).unwrap_or(self.counts.len());
        if index == self.counts.len() {
            self.counts.push((kind, 0.0));
        }

        let (_, count) = &mut self.counts[index];
        *count += 1.0;
        self.step_count += 1.0;

        // The weight is the inverse frequency of the kind, divided by its mean over all steps so far, which
        // is `ratio_sum / step_count`.
        let inverse_frequency = (self.step_count / *count).min(MAX_RATIO);
        self.ratio_sum += inverse_frequency;
        inverse_frequency * self.step_count / self.ratio_sum
    }
}
