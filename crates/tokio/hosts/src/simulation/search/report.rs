//! The ways in which a test does not pass, and the message that is made of them last.

use std::fmt;

use rumormill_harness::thread_pool::lock;
use rumormill_node::base::text::{format_thousands, printable};
use rumormill_steps::testing::driver;
use rumormill_steps::testing::test_failure::format_row;

use super::coverage::describe_slowness;
use crate::simulation::os::clocks::describe_counter_clock;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Hint;
use crate::simulation::session::stop::Stop;

const UNREPEATABLE_CAUSES: &str = "  cause   look for a static or a thread-local that changes, a generator \
    with a seed of its own (fastrand, ahash, hashbrown, aws-lc-rs), the name of a temporary file, or a \
    memory address\n";

/// Why a test has not passed.
pub(crate) enum TestError {
    /// One that any test can have.
    Common(driver::TestError),
    /// The run of a script has failed. This is its report.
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
    /// The hosts have seen files that a real run has left. The test begins again without them.
    Leftovers,
    Lack(Lack),
}

impl From<driver::TestError> for TestError {
    fn from(error: driver::TestError) -> TestError {
        TestError::Common(error)
    }
}

/// Why a test of hosts proves nothing, although no run has failed.
pub(crate) enum Lack {
    Checks,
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
                | TestError::Common(driver::TestError::Lack(driver::Lack::Time { .. }))
                | TestError::EndlessScript(_)
                | TestError::UndrawnScript { .. }
        )
    }
}

impl fmt::Display for TestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TestError::Common(error) => error.fmt(f),
            TestError::Failure(text) => f.write_str(text),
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
            TestError::Leftovers => writeln!(f, "REFUSED  The hosts see files that a real run has left."),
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
            Lack::Checks => f.write_str("it checks nothing. Give some hosts a `step` or an `eventually`"),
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

/// Returns a row for each thing that the runs of a session have noticed since the last report. The error is
/// a stop, which replaces any other result, because the runs after it have only failed for its sake.
pub(super) fn take_hint_rows(session: &Session) -> Result<String, TestError> {
    if let Some(stop) = session.stop.get() {
        return Err(TestError::Stop(stop));
    }

    let mut hints = std::mem::take(&mut *lock(&session.hints));
    hints.extend(session.sharing.list_for_failure().into_iter().map(Hint::Sharing));
    Ok(hints.iter().map(|hint| format_row("note", &hint.describe())).collect())
}

/// The error of a test, with what its runs have noticed. It displays as the message of the test.
pub struct Report {
    text: String,
    /// The seed of the search.
    seed: Option<u64>,
}

impl Report {
    /// Returns the report of a session, unless it has passed.
    pub(super) fn conclude<T>(session: &Session, result: Result<T, TestError>) -> Result<T, Report> {
        let text = match (take_hint_rows(session), result) {
            (Ok(_), Ok(pass)) => return Ok(pass),
            // Each failure has its own hints.
            (Ok(_), Err(error @ TestError::Common(driver::TestError::Failures(_)))) | (Err(error), _) => {
                error.to_string()
            }
            (Ok(hints), Err(error)) if error.has_reached_limit() => {
                let slowness = describe_slowness(session);
                let rows = slowness.lines().filter(|row| !row.is_empty()).map(|row| format!("{row}\n"));
                format!("{error}{}{hints}", rows.collect::<String>())
            }
            (Ok(hints), Err(error)) => format!("{error}{hints}"),
        };
        Err(Report { text, seed: None })
    }

    pub(super) fn with_seed(self, seed: u64) -> Report {
        Report { seed: Some(seed), ..self }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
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
