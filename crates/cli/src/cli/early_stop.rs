//! The options `--fail-fast` and `--for`, and what a report says if they have left seeds out.

use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use super::experiment::command_for_seeds;
use super::load;
use super::progress::progress_output;
use crate::campaign::runner::{Batch, BatchEnd, EarlyStop, StopReason, is_endless};
use crate::report::terminal::Row;
use crate::subject::Subject;
use crate::sweep::manifest::format_seeds;

const STOP: &str = "Stop early";

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(super) struct StopArgs {
    /// Stop at the first seed that fails. The result does not depend on --jobs.
    #[arg(long, help_heading = STOP)]
    pub(super) fail_fast: bool,
    /// Run as many seeds as fit into this time, such as 10m. With --seeds, at most those are run.
    /// The report has the command that runs the same seeds again.
    #[arg(id = "for", long = "for", value_name = "DURATION", value_parser = parse_real_time, allow_hyphen_values = true, help_heading = STOP)]
    pub(super) duration: Option<Duration>,
}

impl StopArgs {
    /// Returns a batch with one run for each seed, which these options may end early.
    pub(super) fn to_batch(
        self,
        seeds: Range<u64>,
        jobs: Option<usize>,
        interrupt: &AtomicBool,
    ) -> Batch<'_> {
        let stop = EarlyStop { fail_fast: self.fail_fast, duration: self.duration };
        Batch { progress: progress_output(), ..Batch::of_seeds(seeds, jobs, stop, interrupt) }
    }
}

fn parse_real_time(text: &str) -> Result<Duration, String> {
    load::parse_seconds(text).map(Duration::from_secs_f64)
}

/// The seeds that a command reports on.
#[derive(Clone)]
pub(super) struct CoveredSeeds {
    subject: Subject,
    pub(super) seeds: Range<u64>,
    requested: Range<u64>,
    pub(super) stop: Option<StopReason>,
    /// Options that the command for these seeds needs in addition, each after a space.
    more_options: String,
}

impl CoveredSeeds {
    /// Returns the seeds of a batch that has ended after `seed_count` whole seeds.
    pub(super) fn new(
        subject: Subject,
        requested: Range<u64>,
        end: BatchEnd,
        seed_count: u64,
    ) -> CoveredSeeds {
        let first = requested.start;
        let (seeds, stop) = match end {
            BatchEnd::Stopped(reason) => (first..first + seed_count, Some(reason)),
            // The seed that was interrupted is missing, so the result is not complete.
            BatchEnd::Interrupted if is_endless(&requested) => (first..first + seed_count + 1, None),
            BatchEnd::Complete | BatchEnd::Interrupted => (requested.clone(), None),
        };
        CoveredSeeds { subject, seeds, requested, stop, more_options: String::new() }
    }

    pub(super) fn repeated_with(self, more_options: String) -> CoveredSeeds {
        CoveredSeeds { more_options, ..self }
    }

    pub(super) fn count(&self) -> u64 {
        self.seeds.end - self.seeds.start
    }

    /// Returns the seeds if they are fewer than the command line asks for.
    pub(super) fn shortened(&self) -> Option<&Range<u64>> {
        (self.seeds != self.requested).then_some(&self.seeds)
    }

    /// Returns the command that runs the same seeds without stopping early.
    /// `None` if this command has not stopped early.
    fn repeat_command(&self) -> Option<String> {
        self.stop.map(|_| command_for_seeds(self.subject, &self.seeds, &self.more_options))
    }

    /// Returns the rows of a report that say what was left out, and how to run the same seeds again.
    pub(super) fn to_rows(&self) -> Vec<Row> {
        let left_out = format_seeds(&(self.seeds.end..self.requested.end));
        let mut rows = Vec::new();
        match self.stop {
            Some(_) if is_endless(&self.requested) => {}
            Some(StopReason::FailFast) => {
                rows.push(Row::text("not run", &format!("seeds {left_out}, because of --fail-fast")))
            }
            Some(StopReason::For) => {
                rows.push(Row::text("not run", &format!("seeds {left_out}, because of --for")))
            }
            None => {}
        }

        // After --fail-fast, the command for the failing seed is enough.
        let command = self.repeat_command().filter(|_| self.stop == Some(StopReason::For));
        rows.extend(command.map(|command| Row::command("repeat", &command)));
        rows
    }

    /// Returns the keys that `--json` has about an early stop.
    pub(super) fn to_json(&self) -> serde_json::Value {
        serde_json::json!({ "stopped": self.stop, "repeat": self.repeat_command() })
    }
}
