//! The result of a hunt, as `--json` prints it and `--out` stores it. The results of shards add up.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use rumormill_engine::workload::Verdict;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_search::plan::mix::Strategy;
use rumormill_search::plan::pace::Pace;
use rumormill_search::quotes::RunQuotes;
use rumormill_search::unknown_runs::UnknownCause;
use serde::{Deserialize, Serialize};

use super::reach::{FaultGroup, Reach};
use super::stress::Stress;
use super::tally::{Breakdown, CountedWarning, Tally};

mod entries;

/// The version of the JSON.
pub(crate) const FORMAT: u32 = 1;

/// A pass of programs is thin if it has tried a smaller share of its steps, in percent.
const MIN_TRIED_PERCENT: usize = 50;

/// A pass of nodes in Rust is thin if it has fewer runs. Only so many give each strategy its share, with runs
/// of all sizes.
pub(crate) const MIN_RUNS_OF_RUST_NODES: u64 = 100;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HuntResult {
    pub(crate) format: u32,
    /// What was tested, in a few words.
    pub(crate) subject: String,
    /// `None` if the hunt ended before it knew them.
    pub(crate) settings: Option<Calibrated>,
    /// A hash of the scenarios that the seeds share, if any has run.
    pub(crate) scenario: Option<String>,
    /// A hash of the commands, variables and disks of the programs, if the nodes are programs.
    pub(crate) system: Option<String>,
    /// Number of shards that a merged hunt lacks.
    pub(crate) missing_shards: u64,
    /// The shards that it consists of, such as [1, 4] for the first of four.
    pub(crate) shards: Vec<[u64; 2]>,
    /// The ranges of seeds, such as "0..212".
    pub(crate) seeds: Vec<String>,
    #[serde(flatten)]
    pub(crate) tally: Tally,
    #[serde(flatten)]
    pub(crate) breakdown: Breakdown,
    /// How many runs belong to the calibration, and to no seed. They count only if something went wrong.
    #[serde(default)]
    pub(crate) calibration_runs: u64,
    /// How many runs are stress runs that have a verdict.
    #[serde(default)]
    pub(crate) judged_stress_runs: u64,
    /// Number of runs with a verdict in which a fault took effect, and no known failure stopped the checks.
    #[serde(default)]
    pub(crate) judged_fault_runs: u64,
    /// A run that shows why the hunt has judged too little.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unknown_run: Option<UnknownRun>,
    /// Whether threads of a server have computed without end in a run.
    /// That may be a bug, so the hunt does not pass.
    #[serde(default)]
    pub(crate) spins: bool,
    /// The first run that went differently when it was repeated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) not_deterministic: Option<Divergence>,
    /// The most important warning. Hunts that were stored without `warnings` have only this one.
    warning: Option<String>,
    /// False after a signal, and while the hunt is under way.
    pub(crate) complete: bool,
    pub(crate) reached: Reach,
    /// The number of runs of each strategy.
    #[serde(default)]
    pub(crate) strategies: BTreeMap<String, u64>,
    /// The strategies of the plan that have had no seed yet.
    #[serde(default)]
    pub(crate) idle_strategies: Vec<String>,
    /// The strategies for which the system has no use, each with the reason.
    #[serde(default)]
    pub(crate) inapplicable: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) not_tried: Vec<NotTried>,
    /// In the order of the report. [`add_failures`](HuntResult::add_failures) keeps that order.
    pub(crate) failures: Vec<Finding>,
}

/// Something that a hunt has left out, although it might find a failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NotTried {
    pub(crate) what: String,
    /// The reason, or the option that would add it.
    pub(crate) why: String,
}

impl NotTried {
    pub(crate) fn new(what: &str, why: &str) -> NotTried {
        NotTried { what: what.to_owned(), why: why.to_owned() }
    }
}

/// A run without a verdict, or with hardly a success.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct UnknownRun {
    /// What is wrong with it, and which run of the hunt it is.
    pub(crate) message: String,
    #[serde(flatten)]
    pub(crate) quotes: RunQuotes,
    /// `None` if it could not be written.
    #[serde(serialize_with = "serialize_lossily")]
    pub(crate) file: Option<PathBuf>,
    /// The command that lists the events of `file`.
    pub(crate) replay: Option<String>,
}

/// A seed whose runs differ.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Divergence {
    pub(crate) seed: u64,
    /// Both versions of the first event that differs, if further runs have shown one.
    pub(crate) difference: Option<String>,
    /// Whether the node has set `AMBIENT`, which decides the advice.
    #[serde(default)]
    pub(crate) ambient: AmbientKind,
    pub(crate) rerun: String,
}

/// What the calibration has measured and chosen.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Calibrated {
    #[serde(flatten)]
    pub(crate) pace: Pace,
    /// `--nemesis-interval`.
    pub(crate) unit_ns: u64,
    /// `--time-limit` of a run of medium size.
    pub(crate) time_limit_ns: u64,
    /// That of a short run and of a long one. `None` in hunts that were stored without them.
    #[serde(default)]
    pub(crate) time_limits_ns: Option<[u64; 2]>,
    /// `--rate`.
    pub(crate) rate: f64,
    /// `None` if there are no stress runs.
    pub(crate) stress: Option<Stress>,
    /// About how many runs try every fault at every step of the requests and timers.
    #[serde(default)]
    pub(crate) runs_for_steps: Option<u64>,
}

/// Runs that fail in the same way, and have the faults that one of them needs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Finding {
    /// The number of its [entry](entries) in the report, from 1.
    #[serde(default)]
    pub(crate) number: usize,
    /// A few words, such as "value lost".
    pub(crate) kind: String,
    /// Equal for runs with the same problem. It is empty in hunts that were stored without it.
    #[serde(default)]
    pub(crate) identity: String,
    /// The number of requests, faults, deviations and nodes in `file`, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) size: Option<usize>,
    /// The cause in `file`, in a sentence.
    pub(crate) message: String,
    /// The faults of `file`.
    pub(crate) faults: BTreeSet<FaultGroup>,
    /// What else `file` needs, in words: varied settings, rare paths, and losses of the scenario's network.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) needs: Vec<String>,
    /// Whether the shrinker has finished, so that the failure needs these faults.
    pub(crate) is_minimal: bool,
    /// The failed runs that count for it. It is 0 if only a variant of another finding's run has shown it.
    pub(crate) runs: u64,
    /// How many of these runs count only because of their symptom, and were not compared with it.
    #[serde(default)]
    pub(crate) untested_runs: u64,
    /// The seed that `file` comes from.
    pub(crate) seed: u64,
    /// The strategy of that seed. `None` outside a hunt, and in hunts that were stored without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) strategy: Option<String>,
    /// `None` if it could not be written.
    #[serde(serialize_with = "serialize_lossily")]
    pub(crate) file: Option<PathBuf>,
    /// The command that runs `file`, or else the seed.
    pub(crate) rerun: String,
    /// The command that shrinks `file` further, if a search has stopped.
    #[serde(rename = "continue", default)]
    pub(crate) continue_command: Option<String>,
    /// The entry of `[[known]]` that would accept it, as TOML. `None` without a system file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) accept: Option<String>,
}

/// Writes a path that may not be UTF-8. Only its file name is read back, which always is.
fn serialize_lossily<S: serde::Serializer>(path: &Option<PathBuf>, serializer: S) -> Result<S::Ok, S::Error> {
    path.as_ref().map(|path| path.to_string_lossy()).serialize(serializer)
}

/// The reason why a hunt without a failure does not pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    NotDeterministic,
    Interrupted,
    MissingShards,
    EndlessComputation,
    TooLittleTime,
    UnknownVerdicts(UnknownCause),
    NoJudgedFault,
    OnlyKnownFailures,
    OnlyStressRuns,
    NoFault,
    FewSuccesses,
    /// A type of request has never succeeded, or no run has lost a node despite `tolerates`.
    UnexercisedClaim,
}

impl Finding {
    /// Returns whether another finding has this problem, and all these kinds of faults. A failure that needs
    /// no fault explains none that has some.
    pub(crate) fn explains(&self, other: &Finding) -> bool {
        self.explains_run(&other.identity, &other.faults)
    }

    pub(crate) fn explains_run(&self, identity: &str, faults: &BTreeSet<FaultGroup>) -> bool {
        self.identity == identity
            && self.faults.is_subset(faults)
            && self.faults.is_empty() == faults.is_empty()
    }

    /// Returns whether this finding is at least as well shrunk as one that it explains.
    pub(crate) fn replaces(&self, other: &Finding) -> bool {
        self.kind == other.kind && self.explains(other) && (self.is_minimal || !other.is_minimal)
    }

    /// Returns whether a report that has this finding needs no entry for one of another hunt.
    ///
    /// Faults that were not shrunk are mostly beside the point, so they need not agree.
    pub(crate) fn stands_for(&self, other: &Finding) -> bool {
        let has_same_symptom = self.kind == other.kind && self.identity == other.identity;
        let is_unshrunk = |finding: &Finding| {
            !finding.is_minimal && finding.continue_command.is_none() && !finding.faults.is_empty()
        };
        let may_share_cause = (is_unshrunk(self) && is_unshrunk(other))
            || self.faults.iter().any(|group| group.is_covered_by(&other.faults));
        self.replaces(other) || (has_same_symptom && !other.is_minimal && may_share_cause)
    }

    /// Adds the runs of a finding for which this one stands.
    pub(crate) fn absorb(&mut self, other: &Finding) {
        self.runs += other.runs;
        self.untested_runs += if other.is_minimal { other.untested_runs } else { other.runs };
    }
}

impl HuntResult {
    pub(crate) fn new(subject: String) -> HuntResult {
        HuntResult { format: FORMAT, subject, ..HuntResult::default() }
    }

    /// Parses a stored result, and derives the keys that earlier versions did not write.
    pub(crate) fn from_json(bytes: &[u8]) -> Result<HuntResult, String> {
        let mut result: HuntResult = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        if result.format != FORMAT {
            return Err("another version wrote it".to_owned());
        }

        let tally = &mut result.tally;
        if tally.failed_runs == 0 {
            tally.failed_runs = result.failures.iter().map(|finding| finding.runs.max(1)).sum();
        }

        if let Some(text) = result.warning.take()
            && tally.warnings.is_empty()
        {
            tally.warnings.push(CountedWarning { runs: tally.warned, text, ..CountedWarning::default() });
        }

        result.uncount_variants();
        result.group_failures();
        Ok(result)
    }

    pub(crate) fn to_json(&self) -> String {
        #[derive(Serialize)]
        struct WithVerdict {
            #[serde(flatten)]
            result: HuntResult,
            verdict: Verdict,
            thin: bool,
            version: &'static str,
        }

        let warning = self.tally.warnings.first().map(|warning| warning.text.clone());
        let json = WithVerdict {
            result: HuntResult { warning, ..self.clone() },
            verdict: self.verdict(),
            thin: self.is_thin(),
            version: env!("CARGO_PKG_VERSION"),
        };

        serde_json::to_string_pretty(&json).expect("a result can be written as JSON") + "\n"
    }

    /// Adds failures that are known to differ from each other. Each may be one that the result has already.
    pub(crate) fn add_failures(&mut self, findings: Vec<Finding>) {
        let mut added = Vec::new();
        for mut finding in findings {
            if let Some(earlier) = self.failures.iter_mut().find(|earlier| earlier.stands_for(&finding)) {
                earlier.absorb(&finding);
                continue;
            }

            for replaced in
                self.failures.extract_if(.., |earlier| finding.stands_for(earlier)).collect::<Vec<_>>()
            {
                finding.absorb(&replaced);
            }

            added.push(finding);
        }

        self.failures.extend(added);
        self.group_failures();
    }

    /// Adds the result of another shard.
    pub(crate) fn add(&mut self, other: HuntResult) {
        self.shards.extend(other.shards);
        self.seeds.extend(other.seeds);
        self.tally.merge(other.tally);
        self.breakdown.merge(other.breakdown);
        self.calibration_runs += other.calibration_runs;
        self.judged_stress_runs += other.judged_stress_runs;
        self.judged_fault_runs += other.judged_fault_runs;
        self.unknown_run = self.unknown_run.take().or(other.unknown_run);
        self.system = self.system.take().or(other.system);
        self.scenario = self.scenario.take().or(other.scenario);

        if self.settings.is_none() {
            self.idle_strategies = other.idle_strategies;
        } else if other.settings.is_some() {
            self.idle_strategies.retain(|name| other.idle_strategies.contains(name));
        }

        self.settings = self.settings.or(other.settings);

        self.not_deterministic = self.not_deterministic.take().or(other.not_deterministic);
        self.spins |= other.spins;
        self.complete &= other.complete;
        self.reached.add(&other.reached);
        for (name, count) in other.strategies {
            *self.strategies.entry(name).or_default() += count;
        }

        self.inapplicable.extend(other.inapplicable);
        for entry in other.not_tried {
            if !self.not_tried.contains(&entry) {
                self.not_tried.push(entry);
            }
        }

        self.add_failures(other.failures);
    }

    /// Returns about how many runs would try all steps, if the hunt passes with fewer and has left some
    /// untried.
    pub(crate) fn count_runs_for_steps(&self) -> Option<u64> {
        let count = self.settings?.runs_for_steps?;
        (self.verdict() == Verdict::Pass && self.tally.runs < count && self.reached.steps.to_percent() < 100)
            .then_some(count)
    }

    /// Returns whether a hunt passes, but was too short to say much.
    pub(crate) fn is_thin(&self) -> bool {
        if self.system.is_none() {
            // Most runs of nodes in Rust aim at no step, so the share of the tried steps says little.
            return self.verdict() == Verdict::Pass && self.tally.runs < MIN_RUNS_OF_RUST_NODES;
        }

        let is_short = self.count_runs_for_steps().is_some()
            || !self.idle_strategies.is_empty()
            || self.reached.steps.to_percent() < MIN_TRIED_PERCENT;
        self.verdict() == Verdict::Pass && is_short
    }

    /// Returns why the hunt proves nothing, if it has found no failure and does not pass.
    ///
    /// A pass of a hunt claims that the nodes survive faults.
    /// So its runs must pass, and must also have had faults and successes.
    pub(crate) fn find_obstacle(&self) -> Option<Obstacle> {
        if self.tally.failed_runs > 0 {
            None
        } else if self.not_deterministic.is_some() {
            Some(Obstacle::NotDeterministic)
        } else if !self.complete {
            Some(Obstacle::Interrupted)
        } else if self.missing_shards > 0 {
            Some(Obstacle::MissingShards)
        } else if self.spins {
            Some(Obstacle::EndlessComputation)
        } else if self.tally.runs == self.calibration_runs
            && self.tally.unknown == 0
            && self.breakdown.known.unjudged_runs == 0
        {
            Some(Obstacle::TooLittleTime)
        } else if let Some(cause) = self.tally.count_unknown().find_excess() {
            Some(Obstacle::UnknownVerdicts(cause))
        } else if (self.breakdown.known.unjudged_runs > 0 && self.judged_fault_runs == 0)
            || self.breakdown.known.has_judged_too_little()
        {
            Some(Obstacle::OnlyKnownFailures)
        } else if self.judged_stress_runs == self.tally.runs {
            Some(Obstacle::OnlyStressRuns)
        } else if self.reached.fault_count() == 0 {
            Some(Obstacle::NoFault)
        } else if self.tally.unknown_by_faults > 0 && self.judged_fault_runs == 0 {
            Some(Obstacle::NoJudgedFault)
        } else if self.reached.has_few_successes() {
            Some(Obstacle::FewSuccesses)
        } else {
            self.describe_unexercised().map(|_| Obstacle::UnexercisedClaim)
        }
    }

    /// Says which claim no run has exercised. An option of the hunt may have ruled out the loss of nodes.
    pub(crate) fn describe_unexercised(&self) -> Option<String> {
        let claims = &self.reached.claims;
        let is_ruled_out = self.not_tried.iter().any(|entry| entry.what == Strategy::LastingOutages.name());
        if is_ruled_out { claims.describe_unserved() } else { claims.describe_unexercised() }
    }

    pub(crate) fn verdict(&self) -> Verdict {
        match self.find_obstacle() {
            Some(_) => Verdict::Unknown,
            None if self.tally.failed_runs > 0 => Verdict::Fail,
            None => Verdict::Pass,
        }
    }
}
