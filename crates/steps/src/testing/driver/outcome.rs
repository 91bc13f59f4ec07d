//! How a test ends, as data, and the text that is made of it last.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use rumormill_harness::further_failures::join_reports;
use rumormill_harness::thread_pool::lock;
use rumormill_node::base::text::{format_count, printable};
use rumormill_search::reduction::FailingRun;

use crate::session::lack::StepLack;
use crate::testing::search::Search;
use crate::testing::test_failure::format_row;

/// What the last stage of a test has shown.
pub enum Conclusion {
    Pass(Pass),
    Failure(Box<FailingRun>),
}

/// What the note of a pass says besides that which the search has counted.
#[derive(Default)]
pub struct Pass {
    /// The words after the name of the test, such as "passed 812 runs".
    pub tried: String,
    /// The faults and checks that it leaves out.
    pub untried: Option<String>,
    /// Further clauses of the first line. Each begins with a semicolon.
    pub remarks: String,
    /// What the upgrades of its runs have done, if it has two versions.
    pub upgrades: Option<String>,
    pub warnings: Vec<String>,
    /// The last lines. Each begins with a line break.
    pub ending: String,
}

/// The saved failures that are fixed, and the runs that have shown it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Retests {
    pub(super) file_count: u64,
    pub(super) run_count: u64,
}

/// Says in one line what a test that has passed has tried and left out. What its runs have tested, and their
/// warnings, follow.
pub(crate) fn describe_pass(search: &Search<'_>, pass: &Pass, retests: Retests) -> String {
    let mut text = format!("`{}` {}", printable(&search.given.name), pass.tried);
    if retests.file_count > 0 {
        let files = format_count(retests.file_count, "saved failure");
        text += &format!("; it retested {files} in {}", format_count(retests.run_count, "run"));
    }
    if let Some(untried) = &pass.untried {
        text += &format!("; it does not try {untried}");
    }
    text += &pass.remarks;

    let cases = lock(&search.cases);
    if cases.totals.max_request_count > 0 {
        let noun = if search.given.traits.has_steps { "step" } else { "request" };
        text += &format!("; its longest run had {}", format_count(cases.totals.max_request_count, noun));
    }

    // The first line has the outcomes of steps.
    if !search.given.traits.has_steps {
        text += &cases.totals.describe_requests();
    }
    text += &cases.totals.describe_faults();
    if let Some(upgrades) = &pass.upgrades {
        text += &format!("\nversions: {upgrades}");
    }
    text += &cases.totals.describe_unseen();
    text += &cases.describe_caveats(&pass.warnings);
    text + &cases.warn_of_low_coverage(&search.given) + &pass.ending
}

/// Why a test has not passed.
pub enum TestError {
    /// Runs have failed. These are their reports.
    Failures(Vec<String>),
    /// The user has asked for a replay, which always ends its test. This is its report.
    Replay(String),
    /// The run to which the bounds of a scenario apply has no verdict. This is its report.
    UncheckedBounds(String),
    Lack(Lack),
}

/// Why a test proves nothing, although no run has failed.
pub enum Lack {
    Budget,
    /// No run has exercised something that the test claims.
    Claim(String),
    Steps(StepLack),
    /// Too many runs have no verdict. `tried` describes the runs so far.
    Verdicts {
        cause: String,
        tried: String,
        cure: Option<String>,
    },
    /// The runs that every pass needs have not ended within this CPU time.
    Time {
        limit: Duration,
        tried: String,
    },
    /// A saved failure or its folder cannot be read.
    UnreadableFile {
        path: PathBuf,
        error: String,
    },
    /// A saved failure no longer fits the test, for this reason.
    OutdatedFile {
        path: PathBuf,
        reason: String,
    },
}

impl fmt::Display for TestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TestError::Failures(reports) => f.write_str(&join_reports(reports)),
            TestError::Replay(report) => f.write_str(report),
            TestError::UncheckedBounds(run) => {
                write!(f, "The bounds in `expect` cannot be checked in the scenario's own run:\n{run}")
            }
            TestError::Lack(lack) => write!(f, "UNKNOWN  This test proves nothing: {lack}"),
        }
    }
}

impl fmt::Display for Lack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Lack::Budget => writeln!(f, "it has no budget. Write one such as `Budget::Seconds(10)`."),
            Lack::Claim(claim) => writeln!(f, "{claim}."),
            Lack::Steps(lack) => writeln!(f, "{lack}."),
            Lack::Verdicts { cause, tried, cure } => {
                let note = cure.as_deref().map_or_default(|cure| format_row("note", cure));
                write!(f, "in too many runs {cause}.\n{}{note}", format_row("tried", tried))
            }
            Lack::Time { limit, tried } => write!(
                f,
                "its runs are so costly that {} s of CPU time were too little for the few that a pass needs. \
                 Optimise the build, raise the budget, or use `Budget::Cases`, which has no limit of time.\n{}",
                limit.as_secs(),
                format_row("tried", tried)
            ),
            Lack::UnreadableFile { path, error } => {
                writeln!(f, "its saved failure {} cannot be read.\n{error}", path.display())
            }
            Lack::OutdatedFile { path, reason } => writeln!(
                f,
                "its saved failure {} cannot be run, because {}. Adapt the file or the test.",
                path.display(),
                printable(reason)
            ),
        }
    }
}
