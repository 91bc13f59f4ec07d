//! Results of an exploration: the number of runs and the failures, for each number of deviations.

use std::collections::BTreeMap;
use std::fmt;

use rumormill_engine::base::text::format_thousands;
use rumormill_engine::scenario::test_source::to_regression_test;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::workload::problem_titles::to_file_title;
use rumormill_harness::failure_file::{FailureFile, REGRESS, VIEW};
use serde::{Deserialize, Serialize};

/// The class of a failing run: whether the protocol is to blame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// The protocol broke its guarantees.
    Broken,
    /// Every disk that held a value was wiped. No protocol can keep a value then.
    NoDiskLeft,
    /// The verdict is unknown, for example because no request was acknowledged, or because a crash can leave
    /// more states on a disk than are tried.
    Unknown,
}

/// A failing run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Whether the protocol is to blame.
    pub class: Class,
    /// Kind of failure, as returned by [`Summary::fingerprint`](crate::Summary::fingerprint).
    pub fingerprint: String,
    /// The deviations of the run, in order.
    pub deviations: Vec<Deviation>,
}

/// A kind of failure, with the first run that failed in this way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailureKind {
    /// Whether the protocol is to blame.
    pub class: Class,
    /// The text that all runs with this kind of failure share, as returned by
    /// [`Summary::fingerprint`](crate::Summary::fingerprint).
    pub fingerprint: String,
    /// Number of runs with this failure.
    pub count: u64,
    /// The deviations of the first such run.
    pub first: Vec<Deviation>,
    /// Position of the first such run among the runs of its [`Part`], counted from 1.
    pub place: u64,
    /// The text of a scenario file that replays the first such run. Only [`explore`](super::explore) sets it.
    #[serde(skip)]
    pub scenario: Option<String>,
    /// The folder in which a test saves that file. It is set along with `scenario`.
    #[serde(skip)]
    pub(super) folder: String,
}

/// Results of a batch of consecutive runs that all have the same number of deviations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// Number of runs.
    pub runs: u64,
    /// Kinds of failures, in the order of their first runs.
    pub failures: Vec<FailureKind>,
    /// Whether the exploration stopped before all runs were made.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut_off: bool,
}

/// Results of all runs with the same number of deviations.
pub type Level = Part;

impl Part {
    /// Returns whether all runs were made.
    pub fn is_complete(&self) -> bool {
        !self.cut_off
    }

    pub(super) fn mark_incomplete(&mut self) {
        self.cut_off = true;
    }

    /// Counts a run, and its failure if it has one.
    /// For a new kind of failure, `first` keeps the run's deviations, and `place` its number in this part.
    pub(super) fn add(&mut self, failure: Option<Failure>) {
        self.runs += 1;
        let Some(Failure { class, fingerprint, deviations: first }) = failure else { return };
        self.merge_failure(FailureKind {
            class,
            fingerprint,
            count: 1,
            first,
            place: self.runs,
            scenario: None,
            folder: String::new(),
        });
    }

    /// Adds a kind of failure, or increases its count if it is already listed.
    fn merge_failure(&mut self, new: FailureKind) {
        let mut kinds = self.failures.iter_mut();
        match kinds.find(|kind| (kind.class, &kind.fingerprint) == (new.class, &new.fingerprint)) {
            Some(kind) => kind.count += new.count,
            None => self.failures.push(new),
        }
    }

    /// Appends the results of the runs that follow.
    pub fn join(&mut self, next: Part) {
        for kind in next.failures {
            self.merge_failure(FailureKind { place: self.runs + kind.place, ..kind });
        }
        self.runs += next.runs;
        self.cut_off |= next.cut_off;
    }

    /// Returns the number of failing runs of this class.
    pub fn failing(&self, class: Class) -> u64 {
        self.failures.iter().filter(|kind| kind.class == class).map(|kind| kind.count).sum()
    }

    /// Returns the first failure of this class.
    pub fn first(&self, class: Class) -> Option<&FailureKind> {
        self.failures.iter().filter(|kind| kind.class == class).min_by_key(|kind| kind.place)
    }
}

/// Why an exploration without failures proves nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VacuousReason {
    /// Even the run without deviations has an unknown verdict.
    NothingToJudge,
    /// No deviation is possible within the bounds.
    NothingCanGoWrong,
}

impl fmt::Display for VacuousReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            VacuousReason::NothingToJudge => {
                "this proves nothing: even without deviations there was nothing to judge; let clients send more requests"
            }
            VacuousReason::NothingCanGoWrong => {
                "this proves nothing: no deviation is possible within these bounds; allow a longer time, more nodes or other kinds"
            }
        })
    }
}

/// Results of an exploration, by number of deviations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExploreResults(pub BTreeMap<u32, Level>);

impl ExploreResults {
    /// Adds the next part of the runs with this number of deviations.
    pub fn add(&mut self, deviations: u32, part: Part) {
        self.0.entry(deviations).or_default().join(part);
    }

    /// Notes that some runs with this number of deviations were not made.
    pub fn mark_incomplete(&mut self, deviations: u32) {
        self.0.entry(deviations).or_default().mark_incomplete();
    }

    /// Returns the highest number of deviations up to which all runs were made and none broke the protocol.
    /// Returns `None` if that does not even hold for the run without deviations.
    pub fn survived_depth(&self) -> Option<u32> {
        let passed_levels =
            self.0.iter().take_while(|(_, level)| level.is_complete() && level.failing(Class::Broken) == 0);
        passed_levels.last().map(|(deviations, _)| *deviations)
    }

    /// Removes the results for more deviations than were needed to [finish](ExploreResults::is_finished) the
    /// exploration. A shard may go that far, because it does not see the failures of other shards.
    #[must_use]
    pub fn without_excess_levels(self) -> ExploreResults {
        let mut results = ExploreResults::default();
        for (deviations, level) in self.0 {
            if results.is_finished() {
                break;
            }
            results.0.insert(deviations, level);
        }
        results
    }

    /// Returns whether some run broke the protocol, so that the minimum number of deviations that break it is
    /// known.
    pub fn has_answer(&self) -> bool {
        self.minimal_failure(Class::Broken).is_some()
    }

    /// Returns the lowest number of deviations with a failure of this class, and the first such failure.
    pub fn minimal_failure(&self, class: Class) -> Option<(u32, &FailureKind)> {
        self.0.iter().find_map(|(deviations, level)| Some((*deviations, level.first(class)?)))
    }

    /// Returns whether the exploration is finished: some run broke the protocol, or no run can have more
    /// deviations.
    pub fn is_finished(&self) -> bool {
        self.has_answer()
            || self.0.values().next_back().is_some_and(|level| level.runs == 0 && level.is_complete())
    }

    /// Returns why the exploration proves nothing, or `None` if its result is meaningful.
    pub fn vacuous_reason(&self) -> Option<VacuousReason> {
        let level = |deviations: u32| self.0.get(&deviations);
        if level(0).is_some_and(|level| level.failing(Class::Unknown) > 0) {
            Some(VacuousReason::NothingToJudge)
        } else if level(1).is_some_and(|level| level.runs == 0 && level.is_complete()) {
            Some(VacuousReason::NothingCanGoWrong)
        } else {
            None
        }
    }

    /// Returns whether all runs were made.
    pub fn is_complete(&self) -> bool {
        self.0.values().all(Part::is_complete)
    }

    /// Returns whether all runs were made, none broke the protocol, and the result is not
    /// [vacuous](ExploreResults::vacuous_reason).
    pub fn survived(&self) -> bool {
        !self.has_answer() && self.is_complete() && self.vacuous_reason().is_none()
    }

    /// Asserts in a test that the protocol [survived](ExploreResults::survived).
    ///
    /// # Panics
    /// Panics if the protocol did not survive.
    /// The message lists the failing runs, with a test that repeats the first.
    #[track_caller]
    pub fn assert_survived(&self) {
        let vacuous = self.vacuous_reason().map_or_default(|reason| format!("{reason}\n"));
        let mut replay = String::new();
        if let Some((_, failure)) = self.minimal_failure(Class::Broken)
            && let Some(json) = &failure.scenario
        {
            let file = FailureFile::new(json.clone()).with_title(&to_file_title(&failure.fingerprint));
            let rows = file.save_in(&failure.folder, &[REGRESS, VIEW]);
            replay = format!("\n{}\n{rows}", to_regression_test(&file, "YourNode"));
        }

        assert!(self.survived(), "the protocol does not survive all deviations:\n{self}{vacuous}{replay}");
    }
}

impl fmt::Display for ExploreResults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, "closed at", "no run has this many deviations")
    }
}

/// Displays the results of one shard, in wording that claims nothing about the runs of other shards.
#[derive(Debug)]
pub struct OfShard<'a>(pub &'a ExploreResults);

impl fmt::Display for OfShard<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.write(f, "at", "no run of this shard has this many deviations")
    }
}

impl ExploreResults {
    /// Writes one line for each number of deviations, then the smallest failures.
    ///
    /// `pass_label` begins the line of a level that is complete and has no broken run. `no_runs_text`
    /// describes a complete level without runs.
    fn write(&self, f: &mut fmt::Formatter<'_>, pass_label: &str, no_runs_text: &str) -> fmt::Result {
        for (deviations, level) in &self.0 {
            let label = match (level.failing(Class::Broken), level.cut_off) {
                (0, false) => format!("{pass_label} {deviations}"),
                (0, true) => format!("cut off at {deviations}"),
                _ => format!("at {deviations}"),
            };
            writeln!(f, "{label:<15} {}", describe_level(level, no_runs_text))?;
        }

        for (class, label) in [(Class::Broken, "fewest"), (Class::NoDiskLeft, "no disk left")] {
            if let Some((deviations, kind)) = self.minimal_failure(class) {
                writeln!(f, "{label:<15} {deviations}: {}", kind.fingerprint)?;
                for deviation in &kind.first {
                    writeln!(f, "{:<15}   {deviation}", "")?;
                }
            }
        }
        Ok(())
    }
}

/// Summarizes the runs of one level, such as "120 runs, none fails".
fn describe_level(level: &Level, no_runs_text: &str) -> String {
    let runs = match (level.runs, level.cut_off) {
        (0, false) => return no_runs_text.to_owned(),
        (1, _) => "1 run".to_owned(),
        (runs, _) => format!("{} runs", format_thousands(runs)),
    };

    let mut kinds = Vec::new();
    for kind in &level.failures {
        let class = match kind.class {
            Class::NoDiskLeft => " (no disk left)",
            Class::Broken | Class::Unknown => "",
        };
        kinds.push(format!("{} x {}{class}", format_thousands(kind.count), kind.fingerprint));
    }

    if kinds.is_empty() { format!("{runs}, none fails") } else { format!("{runs}; {}", kinds.join("; ")) }
}
