//! The result of a hunt, as `--json` prints it and `--out` stores it. The results of shards add up.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::pace::{Pace, Stress};
use super::reach::{FaultGroup, Reach};
use crate::workload::Verdict;

/// The version of the JSON.
pub(crate) const FORMAT: u32 = 1;

/// A hunt proves nothing if fewer than one in this many requests are served.
const MIN_SERVED_SHARE: u64 = 50;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct HuntResult {
    pub(crate) format: u32,
    /// What was tested, in a few words.
    pub(crate) subject: String,
    /// `None` if the hunt ended before it knew them.
    pub(crate) settings: Option<Settings>,
    /// A hash of the scenarios that the seeds share, if any has run.
    pub(crate) scenario: Option<String>,
    /// Number of shards that a merged hunt lacks.
    pub(crate) missing_shards: u64,
    /// The shards that it consists of, such as [1, 4] for the first of four.
    pub(crate) shards: Vec<[u64; 2]>,
    /// The ranges of seeds, such as "0..212".
    pub(crate) seeds: Vec<String>,
    pub(crate) runs: u64,
    /// How many of them are stress runs that have a verdict.
    #[serde(default)]
    pub(crate) judged_stress_runs: u64,
    /// Number of runs without a verdict.
    pub(crate) unknown: u64,
    /// The cause of the first of them.
    pub(crate) first_unknown: Option<String>,
    /// Whether threads of a server have computed without end in one of them. That may be a bug, so the hunt does not pass.
    #[serde(default)]
    pub(crate) spins: bool,
    /// Number of runs that passed although their judge left something out, and what that was in the first.
    pub(crate) warned: u64,
    pub(crate) warning: Option<String>,
    /// False after a signal.
    pub(crate) complete: bool,
    pub(crate) reached: Reach,
    pub(crate) failures: Vec<Finding>,
}

/// What the calibration has measured and chosen.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Settings {
    #[serde(flatten)]
    pub(crate) pace: Pace,
    /// `--nemesis-interval`.
    pub(crate) unit_ns: u64,
    /// `--time-limit`.
    pub(crate) time_limit_ns: u64,
    /// `--rate`.
    pub(crate) rate: f64,
    /// `None` if there are no stress runs.
    pub(crate) stress: Option<Stress>,
}

/// Runs that fail in the same way, and have the faults that one of them needs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Finding {
    /// A few words, such as "value lost".
    pub(crate) kind: String,
    /// The cause in `file`, in a sentence.
    pub(crate) message: String,
    /// The faults of `file`.
    pub(crate) faults: BTreeSet<FaultGroup>,
    /// Whether the shrinker has finished, so that the failure needs these faults.
    pub(crate) is_minimal: bool,
    pub(crate) runs: u64,
    /// The seed that `file` comes from.
    pub(crate) seed: u64,
    /// `None` if it could not be written.
    pub(crate) file: Option<PathBuf>,
    /// The command that runs `file`, or else the seed.
    pub(crate) rerun: String,
    /// The command that shrinks `file` further, if a search has stopped.
    #[serde(rename = "continue", default)]
    pub(crate) continue_command: Option<String>,
}

impl HuntResult {
    pub(crate) fn new(subject: String) -> HuntResult {
        HuntResult {
            format: FORMAT,
            subject,
            settings: None,
            scenario: None,
            missing_shards: 0,
            shards: Vec::new(),
            seeds: Vec::new(),
            runs: 0,
            judged_stress_runs: 0,
            unknown: 0,
            first_unknown: None,
            spins: false,
            warned: 0,
            warning: None,
            complete: true,
            reached: Reach::default(),
            failures: Vec::new(),
        }
    }

    /// Adds a failure, or its runs to an equal one.
    pub(crate) fn add_failure(&mut self, finding: Finding) {
        match self
            .failures
            .iter_mut()
            .find(|known| known.kind == finding.kind && known.faults == finding.faults)
        {
            Some(known) if finding.is_minimal && !known.is_minimal => {
                *known = Finding { runs: known.runs + finding.runs, ..finding }
            }
            Some(known) => known.runs += finding.runs,
            None => self.failures.push(finding),
        }
    }

    /// Adds the result of another shard.
    pub(crate) fn add(&mut self, other: HuntResult) {
        self.shards.extend(other.shards);
        self.seeds.extend(other.seeds);
        self.runs += other.runs;
        self.judged_stress_runs += other.judged_stress_runs;
        self.unknown += other.unknown;
        self.warned += other.warned;
        self.scenario = self.scenario.take().or(other.scenario);
        self.settings = self.settings.or(other.settings);
        self.first_unknown = self.first_unknown.take().or(other.first_unknown);
        self.warning = self.warning.take().or(other.warning);
        self.spins |= other.spins;
        self.complete &= other.complete;
        self.reached.add(&other.reached);
        other.failures.into_iter().for_each(|finding| self.add_failure(finding));
    }

    /// Returns why the hunt proves nothing, if it has found no failure and does not pass.
    pub(crate) fn find_obstacle(&self) -> Option<&'static str> {
        let Reach { requests, served, .. } = self.reached;
        if !self.failures.is_empty() {
            None
        } else if !self.complete {
            Some("the hunt was interrupted")
        } else if self.missing_shards > 0 {
            Some("shards are missing")
        } else if self.spins {
            Some("a server computed without end, so it polls or hangs")
        } else if self.unknown == self.runs {
            Some("no run had a verdict")
        } else if self.unknown + self.judged_stress_runs == self.runs {
            Some("only stress runs had a verdict, and they have no faults")
        } else if self.reached.fault_count() == 0 {
            Some("no fault took effect")
        } else {
            (served * MIN_SERVED_SHARE < requests).then_some("hardly a request succeeded")
        }
    }

    pub(crate) fn verdict(&self) -> Verdict {
        match self.find_obstacle() {
            Some(_) => Verdict::Unknown,
            None if self.failures.is_empty() => Verdict::Pass,
            None => Verdict::Fail,
        }
    }
}
