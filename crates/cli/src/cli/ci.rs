//! Results for a CI system: the file of `--junit`, and annotations on GitHub Actions.
//!
//! A command lists its runs as the cases of a [`Suite`].
//! This module knows no command, and does not change an exit code unless the file cannot be written.

use std::path::{Path, PathBuf};
use std::time::Duration;

use rumormill_engine::workload::Verdict;
use rumormill_node::base::text::format_count;
use rumormill_programs::clock::now;
use rumormill_programs::output_files::Format;

use super::output_paths::{Output, ReservedFile, check_conflicts};
use super::summary::export;
use super::{CliResult, Exit, Failure, program};
use crate::report::Report;
use crate::report::short::Findings;
use crate::report::terminal::{Row, Terminal};
use crate::results::tally::KnownTally;

pub(super) mod github;
mod junit;

/// Maximum number of cases with the same outcome that are listed. The others share one case.
const MAX_CASES: u64 = 10_000;

#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct CiArgs {
    /// Write the results to FILE as JUnit XML, with a test case for each run.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    pub(super) junit: Option<PathBuf>,
}

/// How a case has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Outcome {
    Pass,
    Fail,
    Unknown,
    /// It could not be run, or was interrupted.
    Error,
    /// It was left out because of `--fail-fast`, or is a known failure.
    Skipped,
}

impl Outcome {
    const ALL: [Outcome; 5] =
        [Outcome::Pass, Outcome::Fail, Outcome::Unknown, Outcome::Error, Outcome::Skipped];

    /// Returns whether the case keeps the command from passing.
    pub(super) fn is_bad(self) -> bool {
        matches!(self, Outcome::Fail | Outcome::Unknown | Outcome::Error)
    }
}

impl From<Verdict> for Outcome {
    fn from(verdict: Verdict) -> Outcome {
        match verdict {
            Verdict::Pass => Outcome::Pass,
            Verdict::Fail => Outcome::Fail,
            Verdict::Unknown => Outcome::Unknown,
        }
    }
}

/// One run: a seed, or a saved failure. Its texts may come from users, and are escaped when they are written.
#[derive(Clone, Debug)]
pub(super) struct Case {
    pub(super) name: String,
    /// The file that the run was read from, if it is that of this run alone.
    pub(super) file: Option<String>,
    pub(super) outcome: Outcome,
    /// A few words that runs with the same problem share, such as "value lost".
    pub(super) kind: String,
    /// The cause, in a sentence.
    pub(super) message: String,
    /// The report, with the command that repeats the run.
    pub(super) details: String,
    /// The real time of the run, or zero if it is not known.
    pub(super) elapsed: Duration,
}

impl Case {
    pub(super) fn new(name: String, outcome: Outcome) -> Case {
        let (kind, message, details) = Default::default();
        Case { name, file: None, outcome, kind, message, details, elapsed: Duration::ZERO }
    }

    /// Returns the case of a run. Unless it passes, it has the short report, with what `findings` returns.
    pub(super) fn of_run<'a>(
        name: String,
        report: &Report<'_>,
        verdict: Verdict,
        findings: impl FnOnce() -> Findings<'a>,
    ) -> Case {
        let mut case = Case::new(name, verdict.into());
        if verdict != Verdict::Pass {
            case.kind = report.name_problem();
            case.message = report.describe_cause();
            case.details = report.failure_text(Terminal::PIPE, &findings());
        }
        case
    }

    /// Returns the case of a seed. `rerun` returns the command that repeats it.
    pub(super) fn of_seed(
        report: &Report<'_>,
        verdict: Verdict,
        elapsed: Duration,
        rerun: &dyn Fn(u64) -> String,
    ) -> Case {
        let commands = || vec![Row::command("rerun", &rerun(report.seed()))];
        let findings = || Findings { commands: commands(), ..Findings::default() };
        Case { elapsed, ..Case::of_run(Case::name_seed(report.seed()), report, verdict, findings) }
    }

    pub(super) fn name_seed(seed: u64) -> String {
        format!("seed {seed}")
    }

    /// Returns the case for what could not be run.
    pub(super) fn of_error(name: String, failure: &Failure) -> Case {
        let kind = if failure.exit == Exit::Interrupted { "interrupted" } else { "error" };
        let message = failure.text.lines().next().unwrap_or_default().to_owned();
        Case {
            kind: kind.to_owned(),
            message,
            details: failure.text.clone(),
            ..Case::new(name, Outcome::Error)
        }
    }
}

/// The runs of a command. The default keeps nothing.
#[derive(Debug, Default)]
pub(super) struct Suite {
    pub(super) name: String,
    is_wanted: bool,
    cases: Vec<Case>,
    /// Number of cases with each outcome, also those that are not listed.
    counts: [u64; Outcome::ALL.len()],
}

impl Suite {
    /// Returns whether anything is written. If not, a command need not make the cases.
    pub(super) fn is_wanted(&self) -> bool {
        self.is_wanted
    }

    pub(super) fn add(&mut self, case: Case) {
        let count = &mut self.counts[case.outcome as usize];
        *count += 1;
        if self.is_wanted && *count <= MAX_CASES {
            self.cases.push(case);
        }
    }

    /// Adds a skipped case for each entry of `[[known]]` that has matched.
    pub(super) fn add_known(&mut self, known: &KnownTally) {
        for entry in &known.entries {
            let Some(first) = &entry.first else { continue };
            let runs = format_count(entry.runs, "run");
            let details = format!("in {runs}, first in seed {}: {}\n", first.seed, first.message);
            let case = Case::new(format!("known: {}", entry.describe()), Outcome::Skipped);
            self.add(Case { message: entry.because.clone(), details, ..case });
        }
    }

    pub(super) fn clear(&mut self) {
        (self.cases, self.counts) = Default::default();
    }

    /// Returns the first case with this name.
    pub(super) fn find_mut(&mut self, name: &str) -> Option<&mut Case> {
        self.cases.iter_mut().find(|case| case.name == name)
    }

    /// Adds a case for the runs with each outcome that are not listed.
    fn add_remainders(&mut self) {
        for (outcome, count) in Outcome::ALL.into_iter().zip(self.counts) {
            if count > MAX_CASES {
                let result = match outcome {
                    Outcome::Pass => "passed",
                    Outcome::Fail => "failed",
                    Outcome::Unknown => "had no verdict",
                    Outcome::Error => "had an error",
                    Outcome::Skipped => "had no turn",
                };

                let name = format!("{} that {result}", format_count(count - MAX_CASES, "more run"));
                self.cases.push(Case { message: name.clone(), ..Case::new(name, outcome) });
            }
        }
    }
}

impl CiArgs {
    /// Writes the file of `--junit` for a command that cannot reach its end.
    pub(super) fn write_single_case(&self, command_name: &str, case: Case) -> Result<(), Failure> {
        let mut suite = Suite { name: command_name.to_owned(), is_wanted: true, ..Suite::default() };
        suite.add(case);
        export(self.junit.as_deref(), "--junit", &|| junit::format_suite(&suite, Duration::ZERO))
    }

    /// Runs a command, and then writes its cases.
    /// An error of the command is a case, too, so that no passing result is left behind.
    ///
    /// `reserved` are the files that `--junit` must not overwrite.
    pub(super) fn report(
        &self,
        command_name: &str,
        reserved: &[ReservedFile<'_>],
        command: impl FnOnce(&mut Suite) -> CliResult,
    ) -> CliResult {
        let path = self.junit.as_deref();
        let started_at = now();
        check_conflicts(reserved, &[Output::new("--junit", Format::Junit, path)])?;
        path.map_or(Ok(()), prepare_path)?;

        let is_wanted = path.is_some() || rumormill_programs::report::ci_log::is_running_actions();
        let mut suite = Suite { name: command_name.to_owned(), is_wanted, ..Suite::default() };
        let result = command(&mut suite);
        let result = program::resource_failure().map_or(result, Err);
        suite.add_remainders();
        if let Err(failure) = &result {
            suite.cases.push(Case::of_error(format!("rumormill {command_name}"), failure));
        }

        github::annotate(
            &suite,
            if matches!(result, Ok(0)) { github::Level::Warning } else { github::Level::Error },
        );

        let written = export(path, "--junit", &|| junit::format_suite(&suite, now() - started_at));
        result.and_then(|code| written.map(|()| code))
    }
}

/// Creates the folder of the file, so that an unusable path is reported before the runs.
fn prepare_path(path: &Path) -> Result<(), Failure> {
    let name = path.display();
    if path.is_dir() {
        return Err(Failure {
            exit: Exit::Io,
            text: format!("--junit {name}: this is a folder; name a file"),
        });
    }
    let created = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    created.map_err(|error| Failure::io(&format!("--junit {name}: its folder cannot be created"), &error))
}
