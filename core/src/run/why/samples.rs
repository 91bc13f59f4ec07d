//! Repeated runs on several threads. The threads stay for the whole search, so that each can keep what its runs have in common.

use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::Builder;

use super::ReplayOutcome;
use crate::base::rng::Reseed;

/// Runs that wait for a thread, and the outcomes of those that have ended.
#[derive(Debug, Default)]
struct Samples {
    waiting: Vec<Reseed>,
    running: usize,
    outcomes: Vec<ReplayOutcome>,
    is_closed: bool,
}

/// The threads of a search.
#[derive(Debug, Default)]
pub(super) struct ReplayPool {
    samples: Mutex<Samples>,
    changed: Condvar,
}

/// A run that a thread has taken. Dropping it reports the end of the run, even if the run panics.
struct ReplayGuard<'a>(&'a ReplayPool, Option<ReplayOutcome>);

impl Drop for ReplayGuard<'_> {
    fn drop(&mut self) {
        let mut samples = self.0.lock();
        samples.running -= 1;
        samples.outcomes.extend(self.1);
        self.0.changed.notify_all();
    }
}

impl ReplayPool {
    fn lock(&self) -> MutexGuard<'_, Samples> {
        // A run that panics holds no lock.
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take(&self, samples: &mut Samples) -> Option<(Reseed, ReplayGuard<'_>)> {
        let reseed = samples.waiting.pop()?;
        samples.running += 1;
        Some((reseed, ReplayGuard(self, None)))
    }

    /// Performs runs until the search ends.
    fn work(&self, mut replay: impl FnMut(Reseed) -> ReplayOutcome) {
        loop {
            let mut samples = self.lock();
            let (reseed, mut guard) = loop {
                match self.take(&mut samples) {
                    Some(job) => break job,
                    None if samples.is_closed => return,
                    None => samples = self.changed.wait(samples).unwrap_or_else(PoisonError::into_inner),
                }
            };
            drop(samples);
            guard.1 = Some(replay(reseed));
        }
    }

    /// Performs these runs, also on the calling thread, and returns their outcomes in any order. Returns `None` if `stop` was set.
    pub(super) fn run_all(
        &self,
        runs: impl Iterator<Item = Reseed>,
        stop: &AtomicBool,
        replay: &mut impl FnMut(Reseed) -> ReplayOutcome,
    ) -> Option<Vec<ReplayOutcome>> {
        self.lock().waiting.extend(runs);
        self.changed.notify_all();
        loop {
            let mut samples = self.lock();
            if stop.load(Ordering::Relaxed) {
                samples.waiting.clear();
            }
            if let Some((reseed, mut guard)) = self.take(&mut samples) {
                drop(samples);
                guard.1 = Some(replay(reseed));
                continue;
            }
            while samples.running > 0 {
                samples = self.changed.wait(samples).unwrap_or_else(PoisonError::into_inner);
            }
            let outcomes = std::mem::take(&mut samples.outcomes);
            return (!stop.load(Ordering::Relaxed)).then_some(outcomes);
        }
    }

    fn close(&self) {
        self.lock().is_closed = true;
        self.changed.notify_all();
    }
}

/// Calls `search` with threads for its runs, `jobs` including the calling one. `new_replay` is called once on each thread, and creates the function
/// that performs a run.
///
/// # Panics
/// If a run panics.
pub(super) fn with_threads<F: FnMut(Reseed) -> ReplayOutcome, T>(
    jobs: usize,
    new_replay: impl Fn() -> F + Sync,
    search: impl FnOnce(&ReplayPool, F) -> T,
) -> T {
    let (pool, new_replay) = (ReplayPool::default(), &new_replay);
    std::thread::scope(|scope| {
        for _ in 1..jobs {
            // Without more threads the search only takes longer.
            if Builder::new().spawn_scoped(scope, || pool.work(new_replay())).is_err() {
                break;
            }
        }
        // The other threads must end, or the scope would wait for them for ever.
        let result = std::panic::catch_unwind(AssertUnwindSafe(|| search(&pool, new_replay())));
        pool.close();
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}
