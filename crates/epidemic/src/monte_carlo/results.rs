//! Results of trials: integer sums while the trials run, means and quantiles at the end.

use std::collections::BTreeMap;

use crate::estimate::{Estimate, Moments};

/// The nodes that were informed in the same round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Wave {
    pub(super) round: u32,
    pub(super) count: u32,
    /// Where these nodes begin in the list of all informed nodes, which is sorted by the time of being
    /// informed.
    pub(super) first_index: usize,
}

/// The results of the trials of a setting.
#[derive(Clone, Debug, PartialEq)]
pub struct Trials {
    /// Number of finished trials. It is lower than requested if the run was stopped.
    pub trials: u64,
    /// The mean share of nodes, other than the source, that were informed at the end.
    /// 1 if the source is the only node.
    pub delivery_rate: Estimate,
    /// The share of trials in which all nodes were informed.
    pub atomic_rate: Estimate,
    /// Number of trials in which all nodes were informed.
    pub trials_reached_all: u64,
    /// Number of nodes that were informed at the end, including the source.
    pub informed: Estimate,
    /// Number of messages that were sent, including lost ones: pushes and pull requests, but not the
    /// responses to them.
    pub messages: Estimate,
    /// Number of rounds until all nodes were informed, over the trials in which this happened.
    /// `None` if there are no such trials.
    pub rounds_to_all: Option<RoundsToAll>,
    /// Maps a round to the mean share of informed nodes after it, including the source.
    /// Omits rounds in which no trial informed a node.
    pub shares: BTreeMap<u32, f64>,
    /// Maps a final number of informed nodes, including the source, to the number of trials that ended with
    /// it.
    pub histogram: BTreeMap<u64, u64>,
}

/// Statistics of the number of rounds until all nodes were informed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RoundsToAll {
    /// The mean number of rounds.
    pub mean: Estimate,
    /// The number of rounds that was sufficient in 50 % of the trials.
    pub p50: u32,
    /// The number of rounds that was sufficient in 90 % of the trials.
    pub p90: u32,
    /// The number of rounds that was sufficient in 99 % of the trials.
    pub p99: u32,
    /// The number of rounds that was sufficient in all trials.
    pub max: u32,
}

impl Trials {
    /// Returns the mean share of informed nodes after a round, including the source.
    pub fn share_after(&self, round: u32) -> f64 {
        self.shares.range(..=round).next_back().map_or(1.0, |(_, share)| *share)
    }
}

/// Integer sums over trials.
#[derive(Debug, Default)]
pub(super) struct TrialSums {
    /// Histogram: the number of trials for each final number of informed nodes.
    informed: BTreeMap<u64, u64>,
    /// Histogram: the number of trials for each number of rounds until all nodes were informed.
    rounds_to_all: BTreeMap<u64, u64>,
    messages: Moments,
    /// Number of nodes that were informed in each round. The source counts for round 0.
    newly_informed: BTreeMap<u64, u64>,
}

impl TrialSums {
    /// Adds a trial: the nodes that were informed in each round, and the number of messages that were sent.
    pub(super) fn add(&mut self, nodes: u32, waves: &[Wave], messages: u64) {
        let mut informed = 0;
        for wave in waves {
            informed += u64::from(wave.count);
            *self.newly_informed.entry(wave.round.into()).or_default() += u64::from(wave.count);
        }

        *self.informed.entry(informed).or_default() += 1;
        if informed == u64::from(nodes) {
            let last_round = waves.last().map_or(0, |wave| wave.round);
            *self.rounds_to_all.entry(last_round.into()).or_default() += 1;
        }

        self.messages.add(messages);
    }

    pub(super) fn merge(&mut self, other: TrialSums) {
        add_counts(&mut self.informed, &other.informed);
        add_counts(&mut self.rounds_to_all, &other.rounds_to_all);
        add_counts(&mut self.newly_informed, &other.newly_informed);
        self.messages.merge(other.messages);
    }

    /// Returns the results for a cluster of this size, or `None` if there were no trials.
    pub(super) fn into_trials(self, nodes: u64) -> Option<Trials> {
        let trials = self.informed.values().sum();
        let trials_reached_all = self.informed.get(&nodes).copied().unwrap_or(0);
        // The atomic rate is the mean of a sample with 1 for each trial that informed all nodes, and 0
        // otherwise.
        let mut reached_all = Moments::default();
        reached_all.add_repeated(1, trials_reached_all);
        reached_all.add_repeated(0, trials - trials_reached_all);

        let informed = moments(&self.informed).estimate()?;
        // The delivery rate leaves out the source: it is (informed - 1) / (nodes - 1).
        let delivery_rate = match nodes {
            0 | 1 => Estimate::certain(1.0),
            _ => informed.shift_and_divide(-1.0, (nodes - 1) as f64),
        };

        let mut shares = BTreeMap::new();
        let mut cumulative = 0;
        for (round, count) in &self.newly_informed {
            cumulative += u128::from(*count);
            shares.insert(*round as u32, cumulative as f64 / (u128::from(trials) * u128::from(nodes)) as f64);
        }

        Some(Trials {
            trials,
            delivery_rate,
            atomic_rate: reached_all.estimate()?,
            trials_reached_all,
            informed,
            messages: self.messages.estimate()?,
            rounds_to_all: rounds_to_all(&self.rounds_to_all),
            shares,
            histogram: self.informed,
        })
    }
}

/// Returns the moments of a histogram that maps each value to its number of occurrences.
fn moments(counts: &BTreeMap<u64, u64>) -> Moments {
    let mut moments = Moments::default();
    for (value, count) in counts {
        moments.add_repeated(*value, *count);
    }
    moments
}

/// Returns the mean and percentiles of a histogram that maps a number of rounds to a number of trials.
fn rounds_to_all(counts: &BTreeMap<u64, u64>) -> Option<RoundsToAll> {
    Some(RoundsToAll {
        mean: moments(counts).estimate()?,
        p50: percentile(counts, 50)?,
        p90: percentile(counts, 90)?,
        p99: percentile(counts, 99)?,
        max: *counts.keys().next_back()? as u32,
    })
}

/// Returns the smallest number of rounds that was sufficient in this percentage of the trials.
/// `counts` maps a number of rounds to a number of trials. Returns `None` if it is empty.
fn percentile(counts: &BTreeMap<u64, u64>, percent: u128) -> Option<u32> {
    let trial_count: u64 = counts.values().sum();
    let rank = (u128::from(trial_count) * percent).div_ceil(100);

    let mut cumulative = 0;
    for (rounds, trials) in counts {
        cumulative += u128::from(*trials);
        if cumulative >= rank {
            return Some(*rounds as u32);
        }
    }
    None
}

fn add_counts(totals: &mut BTreeMap<u64, u64>, counts: &BTreeMap<u64, u64>) {
    for (key, count) in counts {
        *totals.entry(*key).or_default() += count;
    }
}
