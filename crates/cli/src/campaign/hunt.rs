//! A hunt: calibrates the open settings, runs seeds for a while, and shrinks each different failure.
//!
//! A failure is on disk as soon as its run has ended, so a hunt that is killed loses none.

use std::ops::Range;
use std::sync::Mutex;
use std::time::Instant;

use rumormill_harness::thread_pool::lock;
use rumormill_programs::cancellation::{has_cancelled, with_deadline};
use rumormill_programs::clock::now;

use super::calibration::calibrate;
use super::findings::drawable::Drawable;
use super::findings::shrink::SearchLimits;
use super::findings::{Examiner, FailedRun};
use super::hunt_setup::{Hunt, ShrinkingEnds};
use super::measured_run::MeasuredRun;
use super::measured_run::repetition::Repetition;
use super::plan::Plan;
use super::runner::{Batch, BatchEnd, StopReason};
use super::stored_hunt;
use crate::failure::Failure;
use crate::report::short::describe_progress;
use crate::results::hunt_result::HuntResult;
use crate::sweep::manifest::format_seeds;

mod journal;
mod stuck_handlers;
mod unserved;

use journal::Journal;
pub(crate) use stuck_handlers::store_stuck_handler;

/// The result of a hunt, and what went wrong besides.
pub(crate) struct EndedHunt {
    pub(crate) result: HuntResult,
    /// Its first failure, unless an earlier hunt has found that.
    pub(crate) first_failure: Option<Drawable>,
    /// The seeds that were run.
    pub(crate) seeds: Range<u64>,
    /// When the first of them had ended.
    pub(crate) first_result_at: Option<Instant>,
    /// Whether the time was over before that.
    pub(crate) is_out_of_time: bool,
    /// When further runs of programs must end.
    pub(crate) deadline: Option<Instant>,
    /// Remarks for the user, such as why a failure could not be shrunk.
    pub(crate) notes: Vec<String>,
    /// An error if a file could not be written.
    pub(crate) status: Result<(), Failure>,
}

impl Hunt<'_> {
    /// Runs the hunt. `empty` is its result before any run, which says what is hunted.
    /// `check_nodes` may refuse nodes in Rust. It starts them, so it runs where a stuck handler is stored.
    pub(crate) fn run(
        &self,
        mut empty: HuntResult,
        check_nodes: impl FnOnce() -> Result<(), Failure>,
    ) -> Result<EndedHunt, Failure> {
        empty.breakdown.known = self.to_sorter().to_empty_tally();

        // An unfinished hunt in the same folder has left its failures there.
        let earlier = match self.folder {
            Some(folder) => stored_hunt::reopen(folder, &empty)?,
            None => Vec::new(),
        };
        let is_restarted = !earlier.is_empty();
        let journal = Mutex::new(Journal::new(self, empty, earlier));

        let abandon = || {
            let journal = lock(&journal);
            journal.store_unfinished();
            (self.abandon)(&journal.to_unfinished_result());
        };

        // The journal is also stored if the hunt cannot end by itself: a hunt of programs may be abandoned,
        // and a node in Rust may have a stuck handler.
        let mut ended = match self.subject.program {
            Some(_) => {
                let search = || with_deadline(self.time_limits.strict_deadline(), || self.search(&journal));
                self.interrupt.run_or_abandon(search, abandon)?
            }
            None => stuck_handlers::with_listener(&|finding| lock(&journal).store_with(finding), || {
                check_nodes()?;
                self.search(&journal)
            })?,
        };

        if is_restarted {
            ended.notes.push("note: the result includes the failures of an unfinished hunt; to forget them, remove the folder of --out".to_owned());
        }
        Ok(ended)
    }

    /// Calibrates, runs the seeds, and examines their failures.
    fn search(&self, journal: &Mutex<Journal<'_>>) -> Result<EndedHunt, Failure> {
        let started_at = now();
        let count_trial = |run: MeasuredRun| {
            let mut journal = lock(journal);
            // All shards make the same trials, which `merge` would count once for each.
            if run.is_accepted_trial() && journal.result.shards.iter().any(|[number, _]| *number > 1) {
                return;
            }

            journal.save(&run);
            journal.count(run);
            journal.result.calibration_runs += 1;
        };

        let mut seeds = self.batch.runs.start..self.batch.runs.start;
        if let Some(plan) = calibrate(self, &count_trial)? {
            plan.describe(&mut lock(journal).result);

            let mut batch = self.batch.clone();
            batch.stop.duration = self.time_limits.time_left_for_seeds(now());
            batch.abandonment = Some(self.time_limits.run_deadlines());
            seeds = self.run_seeds(&plan, &batch, journal)?;
        }

        Ok(self.finish(journal, seeds, started_at))
    }

    /// Runs seeds until the batch ends, and returns them.
    fn run_seeds(
        &self,
        plan: &Plan,
        batch: &Batch<'_>,
        journal: &Mutex<Journal<'_>>,
    ) -> Result<Range<u64>, Failure> {
        let sorter = self.to_sorter();
        let run_seed = |seed| {
            let repetition = Repetition::at(seed - batch.runs.start);
            let run = MeasuredRun::of_seed(sorter, plan, seed, repetition);
            // Runs are counted in the order of their seeds, so a slow one would delay the file.
            if !run.failures.is_empty() && !has_cancelled() {
                lock(journal).save(&run);
            }
            Ok(run)
        };

        let mut seeds = batch.runs.start..batch.runs.start;
        let count_run = |run: MeasuredRun| {
            let mut journal = lock(journal);
            seeds.end += 1;
            journal.first_result_at.get_or_insert_with(now);
            journal.count(run);
            Ok(describe_progress(&journal.result.reached))
        };

        let is_failure = |run: &MeasuredRun| !run.failures.is_empty() || run.diverged.is_some();
        let (end, _) = batch.run_with_remarks(run_seed, is_failure, count_run)?;

        let mut journal = lock(journal);
        journal.result.seeds.push(format_seeds(&seeds));

        // What later seeds have found depends on the number of threads, and the result of `--fail-fast` must
        // not.
        if end != BatchEnd::Stopped(StopReason::FailFast) {
            journal.count_remaining();
        }
        Ok(seeds)
    }

    /// Shrinks the failures, and stores the result.
    fn finish(&self, journal: &Mutex<Journal<'_>>, seeds: Range<u64>, started_at: Instant) -> EndedHunt {
        let is_out_of_time = seeds.is_empty() && self.time_limits.is_too_late_for_first_runs(now());

        // The calibration and the first seed are about as many runs as the check of a shrunk scenario.
        let first_result_at = lock(journal).first_result_at;
        let reserve = first_result_at.unwrap_or_else(now) - started_at;
        let ShrinkingEnds { stop_at, deadline } = self.time_limits.shrinking_ends(now(), reserve);

        let examiner = Examiner {
            sorter: self.to_sorter(),
            folder: self.folder,
            built_in: self.built_in,
            limits: SearchLimits { stop_at, ..SearchLimits::new(self.time_limits.budget, self.batch.jobs) },
            progress: self.batch.progress,
            interrupt: self.interrupt,
            format_repeat: &|run: &FailedRun| {
                (self.format_repeat)(&(run.scenario.seed..run.scenario.seed + 1))
            },
        };

        let failed_runs = std::mem::take(&mut lock(journal).failed_runs);
        let mut examined = with_deadline(deadline, || examiner.examine(failed_runs));

        let mut result = lock(journal).to_result(examined.findings);
        result.complete = !self.interrupt.is_set();
        // The journal must stay unlocked during a run, because a signal or a stuck handler needs it.
        let unserved_runs = std::mem::take(&mut lock(journal).unserved_runs);
        result.unknown_run = with_deadline(deadline, || unserved_runs.explain(self, &result));

        let journal = lock(journal);
        let stored = self.folder.map(|folder| stored_hunt::store(result.clone(), folder)).transpose();
        let status = examined.status.and(stored.map(drop));
        if status.is_ok() {
            journal.remove_replaced_files(&examined.files, &result);
        }

        let first_failure =
            result.failures.first().and_then(|first| examined.drawables.swap_remove(first.file.as_ref()?));
        EndedHunt {
            result,
            first_failure,
            seeds,
            first_result_at,
            is_out_of_time,
            deadline,
            notes: examined.notes,
            status,
        }
    }
}
