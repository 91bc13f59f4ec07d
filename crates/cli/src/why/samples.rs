//! A thread pool for the reruns of `why`.
//! Its threads live for the whole search, so that each can reuse its snapshots of the simulation.
//!
//! Snapshots cannot move between threads, so [`run_in_order`](rumormill_harness::thread_pool::run_in_order)
//! cannot keep them between batches.

use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};
use std::thread::Builder;

use rumormill_harness::thread_pool::lock;
use rumormill_node::rng::Reseed;

use super::ReplayOutcome;

/// Runs that wait for a thread, and the outcomes of those that have ended.
#[derive(Debug, Default)]
struct JobQueue {
    waiting: Vec<Reseed>,
    running: usize,
    outcomes: Vec<ReplayOutcome>,
    is_closed: bool,
}

/// The job queue that the worker threads share.
#[derive(Debug, Default)]
pub(super) struct ReplayPool {
    queue: Mutex<JobQueue>,
    changed: Condvar,
}

/// A guard for a running job, with its outcome once known.
/// Dropping it marks the job as finished, even after a panic.
struct ReplayGuard<'a> {
    pool: &'a ReplayPool,
    outcome: Option<ReplayOutcome>,
}

impl Drop for ReplayGuard<'_> {
    fn drop(&mut self) {
        let mut queue = lock(&self.pool.queue);
        queue.running -= 1;
        queue.outcomes.extend(self.outcome);
        self.pool.changed.notify_all();
    }
}

impl ReplayPool {
    fn take_job(&self, queue: &mut JobQueue) -> Option<(Reseed, ReplayGuard<'_>)> {
        let reseed = queue.waiting.pop()?;
        queue.running += 1;
        Some((reseed, ReplayGuard { pool: self, outcome: None }))
    }

    /// Worker loop: runs queued jobs until the pool is closed.
    fn run_worker(&self, mut replay: impl FnMut(Reseed) -> ReplayOutcome) {
        loop {
            let mut queue = lock(&self.queue);
            let (reseed, mut guard) = loop {
                match self.take_job(&mut queue) {
                    Some(job) => break job,
                    None if queue.is_closed => return,
                    None => queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner),
                }
            };

            drop(queue);
            guard.outcome = Some(replay(reseed));
        }
    }

    /// Replays `runs` on the workers and on the calling thread.
    /// Returns their outcomes in any order, or `None` if `stop` was set.
    pub(super) fn run_all(
        &self,
        runs: impl Iterator<Item = Reseed>,
        stop: &AtomicBool,
        replay: &mut impl FnMut(Reseed) -> ReplayOutcome,
    ) -> Option<Vec<ReplayOutcome>> {
        lock(&self.queue).waiting.extend(runs);
        self.changed.notify_all();
        loop {
            let mut queue = lock(&self.queue);
            if stop.load(Ordering::Relaxed) {
                queue.waiting.clear();
            }

            if let Some((reseed, mut guard)) = self.take_job(&mut queue) {
                drop(queue);
                guard.outcome = Some(replay(reseed));
                continue;
            }

            while queue.running > 0 {
                queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
            }

            let outcomes = std::mem::take(&mut queue.outcomes);
            return if stop.load(Ordering::Relaxed) { None } else { Some(outcomes) };
        }
    }
}

/// Calls `search` with a pool of `thread_count` threads, including the caller's.
/// Each thread gets its replay function from `new_replay`.
///
/// # Panics
/// If a run panics.
pub(super) fn with_threads<F: FnMut(Reseed) -> ReplayOutcome, T>(
    thread_count: usize,
    new_replay: impl Fn() -> F + Sync,
    search: impl FnOnce(&ReplayPool, F) -> T,
) -> T {
    let pool = ReplayPool::default();
    let new_replay = &new_replay;
    std::thread::scope(|scope| {
        for _ in 1..thread_count {
            // If spawning fails, continue with fewer threads.
            if Builder::new().spawn_scoped(scope, || pool.run_worker(new_replay())).is_err() {
                break;
            }
        }

        // Close the pool even after a panic, or the scope would never finish joining the workers.
        let result = std::panic::catch_unwind(AssertUnwindSafe(|| search(&pool, new_replay())));
        lock(&pool.queue).is_closed = true;
        pool.changed.notify_all();
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}
