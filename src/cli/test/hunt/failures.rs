//! Sorts the failing runs of a hunt into different failures, and saves and shrinks one of each.
//!
//! Two runs have the same failure if their problems are of one kind, and one has all kinds of faults that the other needs.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::base::hash::IndexMap;
use crate::base::text::file_names::from_os;
use crate::base::text::shell_word;
use crate::campaign::findings::failing_run::FailingRun;
use crate::campaign::findings::save::save_failing_scenario;
use crate::campaign::findings::shrink::SearchLimits;
use crate::campaign::findings::shrink::search;
use crate::campaign::hunt_result::{Finding, HuntResult};
use crate::campaign::reach::FaultGroup;
use crate::campaign::subject::Subject;
use crate::cli::experiment::command_for_part;
use crate::cli::progress::progress_output;
use crate::cli::{Failure, print_note};
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::commands::run_command;
use crate::report::{Overridden, Report};
use crate::scenario::Scenario;

/// Maximum number of searches for one kind of problem, and for all.
const MAX_SEARCHES_OF_A_KIND: usize = 3;
const MAX_SEARCHES: usize = 8;

/// A run that fails, and stands for `count` runs with the same kinds of problem and faults.
pub(super) struct FailedRun {
    fingerprint: String,
    /// The faults that took effect.
    faults: BTreeSet<FaultGroup>,
    count: u64,
    /// With all requests and faults.
    scenario: Scenario,
    kind: String,
    message: String,
}

impl FailedRun {
    pub(super) fn new(
        fingerprint: String,
        scenario: Scenario,
        report: &Report<'_>,
        faults: BTreeSet<FaultGroup>,
    ) -> FailedRun {
        FailedRun {
            fingerprint,
            faults,
            count: 1,
            scenario,
            kind: report.name_problem(),
            message: report.describe_cause(),
        }
    }

    /// Smaller runs are easier to shrink, and say more about which faults a failure needs.
    fn size(&self) -> (usize, usize) {
        (self.faults.len(), self.scenario.faults.len())
    }

    fn to_finding(&self, subject: Subject, file: Option<PathBuf>) -> Finding {
        let seed = self.scenario.seed;
        Finding {
            kind: self.kind.clone(),
            message: self.message.clone(),
            faults: self.faults.clone(),
            is_minimal: false,
            runs: 0,
            seed,
            rerun: match &file {
                Some(file) => {
                    run_command(subject.protocol, &self.scenario, &shell_word(&from_os(file.as_os_str())))
                }
                None => command_for_part(subject, &(seed..seed + 1)),
            },
            file,
            continue_command: None,
        }
    }
}

/// The smallest run for each kind of problem and set of faults. Nothing is written meanwhile, because a program may notice a new folder.
#[derive(Default)]
pub(super) struct FailedRuns(IndexMap<(String, BTreeSet<FaultGroup>), FailedRun>);

impl FailedRuns {
    pub(super) fn add(&mut self, run: FailedRun) {
        let key = (run.fingerprint.clone(), run.faults.clone());
        match self.0.get_mut(&key) {
            Some(known) if run.size() < known.size() => *known = FailedRun { count: known.count + 1, ..run },
            Some(known) => known.count += 1,
            None => _ = self.0.insert(key, run),
        }
    }

    /// Adds the different failures to the result. After a signal it still saves one of each kind.
    pub(super) fn examine(
        self,
        built_in: &Protocols,
        subject: Subject,
        limits: SearchLimits,
        interrupt: &Interrupt,
        result: &mut HuntResult,
    ) -> Result<(), Failure> {
        let mut runs: Vec<FailedRun> = self.0.into_values().collect();
        runs.sort_by_key(FailedRun::size);
        let (mut examined, mut status): (Vec<String>, _) = (Vec::new(), Ok(()));
        // Each kind of problem has its turn before one has a second.
        let count_turns = |examined: &[String], run: &FailedRun| {
            examined.iter().filter(|other| **other == run.fingerprint).count()
        };
        while let Some(index) = (0..runs.len()).min_by_key(|index| count_turns(&examined, &runs[*index])) {
            let run = runs.remove(index);
            let saved = save_failing_scenario(subject, &run.scenario);
            let mut finding = run.to_finding(subject, saved.clone().ok());
            status = status.and(saved.map(drop));
            let may_search = examined.len() < MAX_SEARCHES && !limits.budget.is_zero() && !interrupt.is_set();
            if may_search {
                shrink_finding(&mut finding, &run, built_in, subject, limits, interrupt);
            }
            examined.push(run.fingerprint.clone());
            let is_last = !finding.is_minimal || count_turns(&examined, &run) == MAX_SEARCHES_OF_A_KIND;
            let is_same = |other: &mut FailedRun| {
                other.fingerprint == run.fingerprint
                    && (is_last || finding.faults.iter().all(|group| group.is_covered_by(&other.faults)))
            };
            finding.runs = run.count + runs.extract_if(.., is_same).map(|other| other.count).sum::<u64>();
            result.add_failure(finding);
        }
        status
    }
}

/// Replaces the file of a failure by a smaller one. If that is not possible, the failure stays as it is.
fn shrink_finding(
    finding: &mut Finding,
    run: &FailedRun,
    built_in: &Protocols,
    subject: Subject,
    limits: SearchLimits,
    interrupt: &Interrupt,
) {
    let Some(file) = finding.file.clone() else { return };
    let (path, mut failing) =
        (file.with_extension("small.json"), FailingRun::new(subject, &run.scenario, progress_output()));
    let searched = search(built_in, &mut failing, &path, limits, interrupt);
    match searched.and_then(|shrunk| shrunk.write_result.clone().map(|()| shrunk)) {
        Ok(shrunk) => {
            let (scenario, summary) = (&shrunk.after.scenario, &shrunk.after.summary);
            finding.message = Report::new(scenario, summary, Overridden::Yes, "").describe_cause();
            finding.faults = scenario.faults.iter().map(|fault| FaultGroup::of(&fault.fault)).collect();
            (finding.is_minimal, finding.file, finding.rerun) =
                (shrunk.continue_command.is_none(), Some(path), shrunk.rerun_command);
            finding.continue_command = shrunk.continue_command;
        }
        Err(_) if interrupt.is_set() => {}
        Err(failure) => print_note(&format!("{} was not shrunk: {}", file.display(), failure.text)),
    }
}
