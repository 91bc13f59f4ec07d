//! Makes runs side by side for a search in which each result decides what to run next.
//!
//! The search names the run that it needs, and those that it will probably need then. It never waits for a
//! wrong guess: that run is [abandoned](rumormill_harness::abandonment). This module does not know what a run
//! is.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, Builder, Scope};
use std::time::Duration;

use rumormill_harness::abandonment::with_abandonment;
use rumormill_harness::thread_pool::STACK_BYTES;
use rumormill_node::base::id::labels::with_shown_labels;

/// The longest wait for a result, after which a search can look at its time limit.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The input of a run that has ended, and its result unless it was abandoned.
type Ended<I, T> = (I, thread::Result<Option<T>>);

/// The runs that are under way. Each turns an input `I` into a result `T`. Dropping this abandons them.
#[expect(missing_debug_implementations, reason = "a function has no Debug")]
pub struct Lookahead<'scope, 'env, I, T> {
    scope: &'scope Scope<'scope, 'env>,
    run: &'env (dyn Fn(&I) -> T + Sync),
    jobs: usize,
    /// Each input, with the flag that abandons its run.
    running: Vec<(I, Arc<AtomicBool>)>,
    sender: Sender<Ended<I, T>>,
    ended: Receiver<Ended<I, T>>,
}

/// Lets `search` make up to `jobs` runs at a time. Returns when all of them have ended.
pub fn with_lookahead<'env, I, T, R>(
    jobs: usize,
    run: &'env (dyn Fn(&I) -> T + Sync),
    search: impl for<'scope> FnOnce(Lookahead<'scope, 'env, I, T>) -> R,
) -> R {
    let (sender, ended) = channel();
    thread::scope(|scope| {
        search(Lookahead { scope, run, jobs: jobs.max(1), running: Vec::new(), sender, ended })
    })
}

impl<'env, I: Clone + PartialEq + Send + 'env, T: Send + 'env> Lookahead<'_, 'env, I, T> {
    /// Abandons the runs that are not `wanted`, and starts wanted ones, in order, until `jobs` are running.
    /// An abandoned run counts as running until `poll` has returned it.
    pub fn schedule(&mut self, wanted: &[I]) {
        for (input, is_unwanted) in &self.running {
            if !wanted.contains(input) {
                is_unwanted.store(true, Ordering::Relaxed);
            }
        }
        for input in wanted {
            let is_running = self.running.iter().any(|(other, _)| other == input);
            if !is_running && self.running.len() < self.jobs {
                self.start(input);
            }
        }
    }

    /// Starts the run of an input on a new thread, which sends the result to `poll`.
    ///
    /// If no thread can be spawned, the input is left for a later `schedule`, or is run on this thread.
    fn start(&mut self, input: &I) {
        let is_unwanted = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&is_unwanted);
        let run = self.run;
        let sender = self.sender.clone();
        let own_input = input.clone();
        let work = move || {
            let run_until_abandoned =
                || with_abandonment(move || flag.load(Ordering::Relaxed), || run(&own_input));
            let result = catch_unwind(AssertUnwindSafe(run_until_abandoned));
            // The search may have ended.
            _ = sender.send((own_input, result));
        };

        let thread = Builder::new().stack_size(STACK_BYTES).spawn_scoped(self.scope, with_shown_labels(work));
        if thread.is_err() {
            // The input can wait for a run under way to end. Without one, it must run on this thread.
            if !self.running.is_empty() {
                return;
            }
            _ = self.sender.send((input.clone(), Ok(Some(run(input)))));
        }

        self.running.push((input.clone(), is_unwanted));
    }

    /// Waits briefly for a run to end, and returns `None` if none does.
    /// Otherwise returns the input of that run, and its result unless it was abandoned.
    ///
    /// # Panics
    /// If that run has panicked.
    pub fn poll(&mut self) -> Option<(I, Option<T>)> {
        let (input, result) = self.ended.recv_timeout(POLL_INTERVAL).ok()?;
        self.running.retain(|(other, _)| *other != input);
        Some((input, result.unwrap_or_else(|panic| resume_unwind(panic))))
    }
}

impl<I, T> Drop for Lookahead<'_, '_, I, T> {
    fn drop(&mut self) {
        for (_, is_unwanted) in &self.running {
            is_unwanted.store(true, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use rumormill_harness::abandonment::check_abandonment;

    use super::*;

    /// Runs with an odd number end only if they are abandoned.
    fn run(number: &u32) -> u32 {
        while number % 2 == 1 && !check_abandonment() {
            thread::yield_now();
        }
        number * 10
    }

    #[test]
    fn a_wrong_guess_delays_neither_the_next_run_nor_the_end() {
        let ended = with_lookahead(2, &run, |mut lookahead| {
            let mut ended = Vec::new();
            for wanted in [&[1, 2, 3][..], &[1, 4], &[3, 5], &[3, 6]] {
                lookahead.schedule(wanted);
                ended.extend(std::iter::repeat_with(|| lookahead.poll()).flatten().take(1));
            }
            ended
        });
        assert_eq!(ended, [(2, Some(20)), (4, Some(40)), (1, None), (6, Some(60))]);
    }
}
