//! The ways in which a test does not pass, and the message that is made of them last.

use std::collections::BTreeSet;
use std::fmt;
use std::path::PathBuf;

use rumormill_harness::failure_folder::UnreadableFolder;
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::text::{format_thousands, printable};
use rumormill_steps::testing::examination::ReportedFailure;

use super::coverage::describe_slowness;
use crate::simulation::os::clocks::describe_counter_clock;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Hint;
use crate::simulation::session::stop::Stop;
use rumormill_steps::session::lack::{NoVerdict, StepLack};

const UNREPEATABLE_CAUSES: &str = "  cause   look for a static or a thread-local that changes, a generator \
    with a seed of its own (fastrand, ahash, hashbrown, aws-lc-rs), the name of a temporary file, or a \
    memory address\n";

/// Why a test has not passed.
pub(super) enum TestError {
    /// The search has found a failure, and may find others.
    Found(ReportedFailure),
    /// A saved failure still fails. The later files have not been retested.
    Saved {
        report: String,
        later_files: Vec<PathBuf>,
    },
    /// Runs have failed. The engine has written their problems, diagrams and files.
    Failure(String),
    /// A run has had this problem, but not when it was repeated.
    UnrepeatedFailure(String),
    /// The same for the run of a script.
    UnrepeatedScript(String),
    /// A script has had this problem, and took too long to be repeated. The rows name what it waits for.
    UndrawnScript {
        problem: String,
        waiting_rows: String,
    },
    /// A script has not returned after this number of events.
    EndlessScript(u64),
    /// Two runs with one seed have other events. This is the first difference, if it was found again.
    Unrepeatable(Option<String>),
    Stop(Stop),
    /// A host can open its files again only after the destructors of its killed process. The test begins
    /// again with those.
    FailedReopening,
    Lack(Lack),
    /// Too many runs have no verdict. `tried` describes the runs so far.
    TooFewVerdicts {
        cause: NoVerdict,
        tried: String,
    },
    UnreadableFolder(UnreadableFolder),
    /// A file among the saved failures cannot be read as one.
    InvalidFile {
        path: PathBuf,
        error: String,
    },
}

/// Why a test proves nothing, although no run has failed.
pub(super) enum Lack {
    Budget,
    Checks,
    Steps(StepLack),
    /// A saved failure cannot be run any more, for this reason.
    Retest {
        path: PathBuf,
        reason: String,
    },
    /// A run was stopped at its limit of events.
    Events,
    /// The budget was used up before the first run had ended.
    Time,
}

impl TestError {
    /// Returns whether a run has reached a limit on its time or its events.
    fn has_reached_limit(&self) -> bool {
        matches!(
            self,
            TestError::Lack(Lack::Time | Lack::Events)
                | TestError::EndlessScript(_)
                | TestError::UndrawnScript { .. }
        )
    }
}

impl fmt::Display for TestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TestError::Found(failure) => f.write_str(&failure.report),
            TestError::Saved { report: text, .. } | TestError::Failure(text) => f.write_str(text),
            TestError::UnrepeatedFailure(problem) => write_unrepeated(f, problem),
            TestError::UnrepeatedScript(problem) => {
                write_unrepeated(f, problem)?;
                writeln!(f, "  or      for state that was created outside the closure of `Test::new`")
            }
            TestError::UndrawnScript { problem, waiting_rows } => write!(
                f,
                "FAIL  {}.\n\nThe run took too long to be repeated, so it has no diagram.\n\n  cure    end it \
                 sooner with `set_time_limit`\n{waiting_rows}",
                printable(problem)
            ),
            TestError::EndlessScript(event_count) => writeln!(
                f,
                "UNKNOWN  A run has reached a limit of the simulator: the script has not returned after {} \
                 packets and timers.\n\n  cure    look for a loop without a pause, choose longer timers, or \
                 let the script wait less",
                format_thousands(*event_count)
            ),
            TestError::Unrepeatable(difference) => writeln!(
                f,
                "REFUSED  No run has failed, but two runs with one seed differ. {}\n\n{UNREPEATABLE_CAUSES}  \
                 or      accept that with `Test::allow_unrepeatable_runs`",
                difference.as_deref().unwrap_or("Further repetitions have shown no row that differs.")
            ),
            TestError::Stop(stop) => stop.fmt(f),
            TestError::FailedReopening => writeln!(f, "REFUSED  A host keeps its open files in a static."),
            TestError::Lack(lack) => writeln!(f, "UNKNOWN  This test proves nothing: {lack}."),
            TestError::TooFewVerdicts { cause, tried } => {
                writeln!(f, "UNKNOWN  This test proves nothing: in too many runs {cause}.\n  tried   {tried}")
            }
            TestError::UnreadableFolder(UnreadableFolder { path, error }) => {
                writeln!(f, "{}: {error}", path.display())
            }
            TestError::InvalidFile { path, error } => {
                writeln!(f, "{} is no saved failure of this test; remove it.\n{error}", path.display())
            }
        }
    }
}

fn write_unrepeated(f: &mut fmt::Formatter<'_>, problem: &str) -> fmt::Result {
    write!(
        f,
        "FAIL  {}.\n\nThis did not happen again when the run was repeated, so it has no diagram.\n\n\
         {UNREPEATABLE_CAUSES}",
        printable(problem)
    )
}

impl fmt::Display for Lack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Lack::Budget => f.write_str("it has no budget. Write one such as `Budget::Seconds(10)`"),
            Lack::Checks => f.write_str("it checks nothing. Give some hosts a `step` or an `eventually`"),
            Lack::Steps(lack) => lack.fmt(f),
            Lack::Retest { path, reason } => write!(
                f,
                "its saved failure {} cannot be run, because {}. Adapt that file to the test, or remove it",
                path.display(),
                printable(reason)
            ),
            Lack::Time => f.write_str(
                "its budget was used up before the first run, which has no faults, had ended. Look for retries \
                 or a loop without a pause, choose longer timers, or raise the budget",
            ),
            Lack::Events => f.write_str(
                "a run was stopped after millions of packets and timers. Look for a loop without a pause, \
                 choose longer timers, or rule out `NetworkFault::LongOutage`",
            ),
        }
    }
}

/// The error of a test, with what its runs have noticed. It displays as the message of the test.
pub struct Report {
    error: Box<TestError>,
    hints: BTreeSet<Hint>,
    /// The rows that say where the time has gone, if the test was too slow for a verdict.
    slowness: String,
    /// The seed of the search.
    pub(super) seed: Option<u64>,
}

impl Report {
    /// Returns the report of a session, unless it has passed. A stop replaces any other result, because the
    /// runs after it have only failed for its sake.
    pub(super) fn conclude<T>(session: &Session, result: Result<T, TestError>) -> Result<T, Report> {
        let (error, hints) = match (session.stop.get(), result) {
            (Some(stop), _) => (TestError::Stop(stop), BTreeSet::new()),
            (None, Err(error)) => {
                let mut hints = std::mem::take(&mut *lock(&session.hints));
                hints.extend(session.sharing.list_for_failure().into_iter().map(Hint::Sharing));
                (error, hints)
            }
            (None, Ok(pass)) => return Ok(pass),
        };
        let slowness = if error.has_reached_limit() { describe_slowness(session) } else { String::new() };
        Err(Report { error: Box::new(error), hints, slowness, seed: None })
    }

    /// Returns the report that consists of those of all failures of a test.
    pub(super) fn of_failures(text: String) -> Report {
        let error = Box::new(TestError::Failure(text));
        Report { error, hints: BTreeSet::new(), slowness: String::new(), seed: None }
    }

    /// Returns the failure with its hints, if the search has found one.
    pub(super) fn to_found_failure(&self) -> Option<ReportedFailure> {
        let TestError::Found(failure) = &*self.error else { return None };
        Some(ReportedFailure { report: self.describe_error(), known: failure.known.clone() })
    }

    /// Returns the report of a saved failure that still fails, with its hints, and the files after it.
    pub(super) fn to_saved_failure(&self) -> Option<(String, Vec<PathBuf>)> {
        let TestError::Saved { later_files, .. } = &*self.error else { return None };
        Some((self.describe_error(), later_files.clone()))
    }

    fn describe_error(&self) -> String {
        let mut text = self.error.to_string();
        for row in self.slowness.lines().filter(|row| !row.is_empty()) {
            text += &format!("{row}\n");
        }
        for hint in &self.hints {
            text += &format!("  note    {}\n", hint.describe());
        }
        text
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe_error())?;
        if let Some(note) = describe_counter_clock() {
            writeln!(f, "  note    {note}")?;
        }
        if let Some(seed) = self.seed {
            writeln!(f, "  search  `.seed({seed})` makes the same runs")?;
        }
        Ok(())
    }
}

impl fmt::Debug for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
