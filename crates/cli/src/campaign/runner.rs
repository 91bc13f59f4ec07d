//! The loop that runs seeds in parallel, until the last one, a failure, a deadline or a signal.
//!
//! The results are always those of the first seeds, without a gap. So a command that stops early reports the
//! same as the command with that shorter range. The first failure does not depend on the number of threads;
//! how many seeds fit into a time does.

use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use rumormill_harness::abandonment::with_abandonment;
use rumormill_harness::thread_pool::{core_count, run_in_order};
use rumormill_programs::cancellation::{IS_REQUESTED, has_cancelled};
use rumormill_programs::clock::now;

use crate::failure::Failure;
use crate::results::progress::{ProgressBar, ProgressOutput};

/// The conditions under which a batch ends before its last run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct EarlyStop {
    pub(crate) fail_fast: bool,
    /// The real time after which no further seed begins.
    pub(crate) duration: Option<Duration>,
}

/// The times at which runs are abandoned.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Deadlines {
    /// For the runs without which there is no result.
    pub(crate) first_runs: Option<Instant>,
    pub(crate) later_runs: Option<Instant>,
}

/// Returns the seeds of `--for` without `--seeds`.
pub(crate) fn seeds_from(first: u64) -> Range<u64> {
    first.min(u64::MAX - 1)..u64::MAX
}

/// Returns whether the user has given these seeds or runs no end.
pub(crate) fn is_endless(range: &Range<u64>) -> bool {
    range.end == u64::MAX && range.end - range.start > u64::from(u32::MAX)
}

/// Numbered runs, which are started in their order.
#[derive(Clone)]
pub(crate) struct Batch<'a> {
    pub(crate) runs: Range<u64>,
    /// Number of consecutive runs that belong to one seed. The options never stop between them.
    pub(crate) runs_per_seed: u64,
    pub(crate) jobs: Option<usize>,
    pub(crate) stop: EarlyStop,
    /// With these, runs are abandoned: at their deadline, at a signal, or when an earlier seed has ended the
    /// batch. Without them, every run that has begun is finished.
    pub(crate) abandonment: Option<Deadlines>,
    /// No run starts once this flag is set.
    pub(crate) interrupt: &'a AtomicBool,
    /// What the progress line counts, such as "seeds".
    pub(crate) unit: &'static str,
    /// Numbers of runs and of failures that an earlier command has stored.
    pub(crate) stored: (u64, u64),
    pub(crate) progress: ProgressOutput,
}

/// Why a batch has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BatchEnd {
    Complete,
    Stopped(StopReason),
    Interrupted,
}

/// The option that has stopped a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StopReason {
    FailFast,
    For,
}

impl<'a> Batch<'a> {
    /// Returns a batch with one run for each seed.
    pub(crate) fn of_seeds(
        seeds: Range<u64>,
        jobs: Option<usize>,
        stop: EarlyStop,
        interrupt: &'a AtomicBool,
    ) -> Batch<'a> {
        Batch {
            runs: seeds,
            runs_per_seed: 1,
            jobs,
            stop,
            abandonment: None,
            interrupt,
            unit: "seeds",
            stored: (0, 0),
            progress: ProgressOutput::Silent,
        }
    }

    /// Makes the runs in parallel, and passes their results to `on_result` in order.
    /// Returns why it has ended, and the number of results.
    ///
    /// The first seed always begins, even after the time of `--for`.
    pub(crate) fn run<T: Send>(
        &self,
        run: impl Fn(u64) -> Result<T, Failure> + Sync,
        is_failure: impl Fn(&T) -> bool + Sync,
        mut on_result: impl FnMut(T) -> Result<(), Failure>,
    ) -> Result<(BatchEnd, u64), Failure> {
        self.run_with_remarks(run, is_failure, |result| on_result(result).map(|()| String::new()))
    }

    /// Like [`run`](Batch::run), but the line of progress also has what `on_result` returns.
    pub(crate) fn run_with_remarks<T: Send>(
        &self,
        run: impl Fn(u64) -> Result<T, Failure> + Sync,
        is_failure: impl Fn(&T) -> bool + Sync,
        mut on_result: impl FnMut(T) -> Result<String, Failure>,
    ) -> Result<(BatchEnd, u64), Failure> {
        let Batch { runs_per_seed, stop, interrupt, stored: (stored_runs, mut failures), .. } = *self;
        let first = self.runs.start;
        let deadline = stop.duration.map(|duration| now() + duration);

        // A worker lowers this as soon as it sees a failure.
        // When a result is delivered, all earlier runs have had their say.
        let end = Arc::new(AtomicU64::new(self.runs.end));
        let may_start = |number: &u64| {
            let begins_later_seed = *number > first && (number - first).is_multiple_of(runs_per_seed);
            let is_late = begins_later_seed && deadline.is_some_and(|deadline| now() >= deadline);
            !is_late && *number < end.load(Ordering::Relaxed) && !interrupt.load(Ordering::Relaxed)
        };

        let make_run = |(): &mut (), number: u64| {
            let result = match self.abandonment {
                None => run(number),
                Some(Deadlines { first_runs, later_runs }) => {
                    let abandon_at = if number - first < runs_per_seed { first_runs } else { later_runs };
                    let end = Arc::clone(&end);
                    let is_unwanted = move || {
                        IS_REQUESTED.load(Ordering::Relaxed)
                            || number >= end.load(Ordering::Relaxed)
                            || abandon_at.is_some_and(|at| now() >= at)
                    };
                    with_abandonment(is_unwanted, || run(number))?
                }
            };

            if stop.fail_fast && result.as_ref().is_ok_and(&is_failure) {
                let rest_of_seed = runs_per_seed - (number - first) % runs_per_seed;
                end.fetch_min(number.saturating_add(rest_of_seed), Ordering::Relaxed);
            }

            (!has_cancelled()).then_some(result)
        };

        let total = (!is_endless(&self.runs)).then(|| stored_runs + (self.runs.end - first));
        let mut bar = ProgressBar::with_limits(self.progress, self.unit, total, stored_runs, stop.duration);
        let mut count = 0;
        let deliver = |result: Result<T, Failure>| {
            if first + count >= end.load(Ordering::Relaxed) {
                return ControlFlow::Break(Ok(()));
            }

            count += 1;
            failures += u64::from(result.as_ref().is_ok_and(&is_failure));
            match result.and_then(&mut on_result) {
                Ok(remark) => bar.remark = remark,
                Err(failure) => return ControlFlow::Break(Err(failure)),
            }

            bar.show(stored_runs + count, Some(failures));
            ControlFlow::Continue(())
        };

        let mut workers = vec![(); self.jobs.unwrap_or_else(core_count).max(1)];
        run_in_order(self.runs.clone().take_while(may_start), &mut workers, make_run, deliver).transpose()?;
        let cause = match first + count {
            next if next == self.runs.end => BatchEnd::Complete,
            next if next == end.load(Ordering::Relaxed) => BatchEnd::Stopped(StopReason::FailFast),
            _ if interrupt.load(Ordering::Relaxed) => BatchEnd::Interrupted,
            _ => BatchEnd::Stopped(StopReason::For),
        };
        Ok((cause, count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    static NO_INTERRUPT: AtomicBool = AtomicBool::new(false);

    /// Runs 3 settings with each of 100 seeds. Run 13 fails, and takes longest, and all runs from 20 on fail.
    fn run_batch(stop: EarlyStop, jobs: usize) -> (BatchEnd, Vec<u64>) {
        let batch = Batch { runs_per_seed: 3, ..Batch::of_seeds(0..300, Some(jobs), stop, &NO_INTERRUPT) };
        let run = |number| {
            std::thread::sleep(Duration::from_millis(if number == 13 { 30 } else { 0 }));
            Ok(number)
        };

        let mut delivered = Vec::new();
        let on_result = |number| {
            delivered.push(number);
            Ok(())
        };
        let (end, count) = batch.run(run, |number| *number == 13 || *number >= 20, on_result).unwrap();
        assert_eq!(count, delivered.len() as u64);
        (end, delivered)
    }

    #[test]
    fn the_seed_of_the_first_failure_is_the_last_with_any_number_of_threads() {
        for jobs in [1, 2, 16] {
            let result = run_batch(EarlyStop { fail_fast: true, duration: None }, jobs);
            assert_eq!(result, (BatchEnd::Stopped(StopReason::FailFast), (0..15).collect()));
        }
    }

    #[test]
    fn runs_after_the_first_failure_are_abandoned() {
        let stop = EarlyStop { fail_fast: true, duration: None };
        let batch = Batch::of_seeds(0..10, Some(3), stop, &NO_INTERRUPT);
        let all_have_begun = std::sync::Barrier::new(3);
        let run = |number| {
            all_have_begun.wait();
            while number > 0 && !rumormill_harness::abandonment::check_abandonment() {
                std::thread::yield_now();
            }
            Ok(number)
        };

        let result =
            Batch { abandonment: Some(Deadlines::default()), ..batch }.run(run, |_| true, |_| Ok(()));
        assert_eq!(result.unwrap(), (BatchEnd::Stopped(StopReason::FailFast), 1));
    }

    #[test]
    fn a_later_run_is_abandoned_at_a_deadline_that_spares_the_first() {
        let abandonment = Some(Deadlines { first_runs: None, later_runs: Some(now()) });
        let batch =
            Batch { abandonment, ..Batch::of_seeds(0..10, Some(2), EarlyStop::default(), &NO_INTERRUPT) };
        let result =
            batch.run(|_| Ok(rumormill_harness::abandonment::check_abandonment()), |_| false, |_| Ok(()));
        assert_eq!(result.unwrap(), (BatchEnd::Stopped(StopReason::For), 1));
    }

    #[test]
    fn the_first_seed_is_run_even_without_time() {
        let result = run_batch(EarlyStop { fail_fast: false, duration: Some(Duration::ZERO) }, 4);
        assert_eq!(result, (BatchEnd::Stopped(StopReason::For), vec![0, 1, 2]));
        assert_eq!(run_batch(EarlyStop::default(), 4), (BatchEnd::Complete, (0..300).collect()));
    }
}
