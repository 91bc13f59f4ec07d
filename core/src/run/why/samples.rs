//! A thread pool for reruns. Threads live for the whole search, so that each can cache its snapshots.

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

/// The job queue that the worker threads share.
#[derive(Debug, Default)]
pub(super) struct ReplayPool {
    samples: Mutex<Samples>,
    changed: Condvar,
}

/// A guard for a running job, with its outcome once known. Dropping it marks the job as finished, even after a panic.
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
        // Poisoning can be ignored, because jobs run without the lock.
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn take(&self, samples: &mut Samples) -> Option<(Reseed, ReplayGuard<'_>)> {
        let reseed = samples.waiting.pop()?;
        samples.running += 1;
        Some((reseed, ReplayGuard(self, None)))
    }

    /// Worker loop: runs queued jobs until the pool is closed.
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

/// Calls `search` with a pool of `jobs` threads, counting the caller's. Each thread calls `new_replay` once to create its replay function.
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
            // If spawning fails, continue with fewer threads.
            if Builder::new().spawn_scoped(scope, || pool.work(new_replay())).is_err() {
                break;
            }
        }
        // Close the pool even after a panic, or the scope would never finish joining the workers.
        let result = std::panic::catch_unwind(AssertUnwindSafe(|| search(&pool, new_replay())));
        pool.close();
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}
