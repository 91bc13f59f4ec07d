//! The trials of one task that are left for a run. Consecutive runs take different shares, without knowing each other's results.

use std::collections::VecDeque;

use super::trail::Step;
use super::trials::Trial;
use crate::base::rng::Stream;
use crate::base::sort::ColdSort as _;

/// The number of times that a task is repeated for a trial whose step does not occur.
const MAX_ATTEMPTS: u32 = 3;

/// The trials that a run can afford for one task.
#[derive(Clone, Copy, Debug)]
pub(super) struct Share {
    /// The number of earlier runs with such tasks.
    pub(super) run_number: u64,
    pub(super) outage_count: usize,
    pub(super) other_count: usize,
}

#[derive(Debug)]
pub(super) struct Worklist {
    /// The steps of the repetitions without a fault, and the number of those that are still needed.
    samples: Vec<Vec<Step>>,
    samples_left: usize,
    /// Each trial has the number of its attempts so far.
    pending: VecDeque<(Trial, u32)>,
    /// Trials of other runs that need no restart. They get the requests that are left over.
    spare: Vec<Trial>,
}

/// Splits items into parts of at most `count`, each spread evenly. Returns the part whose turn it is, and the rest.
fn take_part<T>(items: Vec<T>, count: usize, run_number: u64) -> [Vec<T>; 2] {
    let mut part_count = items.len().div_ceil(count).max(1) as u64;
    // Most steps have three trials, so a multiple of three would give a run only one kind of fault.
    part_count += u64::from(part_count.is_multiple_of(3));

    let mut parts = [Vec::new(), Vec::new()];
    for (index, item) in (0..).zip(items) {
        parts[usize::from(index % part_count != run_number % part_count)].push(item);
    }
    parts
}

impl Worklist {
    pub(super) fn new(sample_count: usize) -> Worklist {
        Worklist {
            samples: Vec::new(),
            samples_left: sample_count,
            pending: VecDeque::new(),
            spare: Vec::new(),
        }
    }

    /// Adds the steps of a repetition without a fault. After the last one that is needed, returns those of median length: others may
    /// include a handshake or a heartbeat.
    pub(super) fn add_sample(&mut self, steps: Vec<Step>) -> Option<Vec<Step>> {
        self.samples_left = self.samples_left.checked_sub(1)?;
        self.samples.push(steps);
        self.samples.cold_sort_by_key(Vec::len);
        (self.samples_left == 0).then(|| self.samples.swap_remove(self.samples.len() / 2))
    }

    /// Takes this run's share of all trials. Their order is random, so that a run which is out of time does not always omit the same.
    pub(super) fn fill(&mut self, trials: Vec<Trial>, share: Share, stream: &mut Stream) {
        let (outages, others) = trials.into_iter().partition(|trial| trial.fault.is_outage());
        let [mut own, _] = take_part(outages, share.outage_count, share.run_number);
        let [others, mut spare] = take_part(others, share.other_count, share.run_number);
        own.extend(others);
        stream.shuffle(&mut own);
        stream.shuffle(&mut spare);
        self.pending = own.into_iter().map(|trial| (trial, 0)).collect();
        self.spare = spare;
    }

    pub(super) fn is_done(&self) -> bool {
        self.samples_left == 0 && self.pending.is_empty()
    }

    pub(super) fn count_pending(&self) -> usize {
        self.pending.len()
    }

    /// Takes on a trial of another run, if none of this one is left.
    pub(super) fn take_spare(&mut self) {
        if self.pending.is_empty() {
            self.pending.extend(self.spare.pop().map(|trial| (trial, 0)));
        }
    }

    pub(super) fn next_trial(&self) -> Option<&Trial> {
        self.pending.front().map(|(trial, _)| trial)
    }

    /// Removes the next trial, whose fault has begun.
    pub(super) fn note_hit(&mut self) {
        self.pending.pop_front();
    }

    /// Postpones the next trial, whose step has not occurred, or gives it up.
    pub(super) fn note_miss(&mut self) {
        if let Some((trial, attempts)) = self.pending.pop_front()
            && attempts + 1 < MAX_ATTEMPTS
        {
            self.pending.push_back((trial, attempts + 1));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_runs_take_all_trials_wherever_they_begin() {
        let parts = [5, 6, 7, 8].map(|run_number| take_part(Vec::from_iter(0..8), 3, run_number)[0].clone());
        assert_eq!(parts, [[1, 5], [2, 6], [3, 7], [0, 4]]);
    }
}
