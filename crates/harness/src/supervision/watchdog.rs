//! The thread that notices a handler which does not return.
//!
//! It counts the CPU time of the handler's thread, and its waits by a [`WaitClock`]. So a busy machine, a
//! debugger or a full pipe fails no node.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::Duration;

use rumormill_node::time::Span;

use super::thread_usage::Usage;
use super::wait_clock::WaitClock;
use super::{RUNS, SpareThread, StuckCall, Symptom, aborts, spawn_and_wait};
use crate::debugger::has_stopped_in_debugger;
use crate::output::write_to_stderr;
use crate::thread_pool::lock;

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The environment variable that replaces [`DEFAULT_LIMIT`].
pub(super) const LIMIT_VARIABLE: &str = "RUMORMILL_HANDLER_LIMIT";

/// Maximum CPU time of one call of a handler.
const DEFAULT_LIMIT: Duration = Duration::from_secs(5);

/// The factor by which the limit is longer for real time: that of a wait, or all if no CPU time is known.
const REAL_TIME_FACTOR: u32 = 12;

/// The growth of memory during one call, in bytes, from which the limit is shorter, and by which factor.
/// A loop that sends messages may fill the memory within seconds.
const MAX_GROWTH_BYTES: u64 = 2 << 30;
const GROWTH_FACTOR: u32 = 10;

/// Number of polls after which an abort is taken to have come from outside the handlers.
const ABORT_POLLS: u32 = 6;

static IS_RUNNING: AtomicBool = AtomicBool::new(false);

/// How long the present call of a handler has lasted. Polls stand for real time, because they stop together
/// with the process.
#[derive(Debug, Default)]
pub(super) struct Delay {
    polls: u32,
    wait_clock: WaitClock,
    asleep: Duration,
    /// The part of that time in which no output was blocked.
    blocked: Duration,
    /// The part of `blocked` for which a closure of `spawn_blocking` has been parked without a break.
    parked: Duration,
    first_usage: Option<Usage>,
}

impl Delay {
    /// Counts a poll that has found the same call running, and returns the call's symptom, if it has one.
    ///
    /// `usage` is `None` if the thread cannot be measured. `waited` is the time since the last poll, which
    /// counts only if the thread is asleep. `limit` is the maximum CPU time of a call.
    fn count_poll(&mut self, usage: Option<Usage>, waited: Duration, limit: Duration) -> Option<Symptom> {
        self.polls += 1;
        let Some(usage) = usage else { return self.judge_without_usage(limit) };

        if aborts::is_pending() && usage.is_aborting {
            let symptom = if usage.has_faulted { Symptom::StackOverflow } else { Symptom::Abort };
            return Some(aborts::name_crash().map_or(symptom, Symptom::Crash));
        }

        // `asleep` sums all sleep, and leads only to a warning. `blocked` leaves out the sleep that may be a
        // wait for someone to read the output, and ends the process.
        if usage.is_asleep {
            self.asleep += waited;
            if !usage.may_wait_for_reader {
                self.blocked += waited;
                self.parked += waited;
            }
        }
        if !usage.has_parked_closure {
            self.parked = Duration::ZERO;
        }

        let first = self.first_usage.get_or_insert(usage);
        let cpu_time = usage.cpu_time.saturating_sub(first.cpu_time);
        let has_grown = usage.memory_bytes.saturating_sub(first.memory_bytes) >= MAX_GROWTH_BYTES;
        if cpu_time >= limit {
            Some(Symptom::CpuTime(limit))
        } else if has_grown && cpu_time >= limit / GROWTH_FACTOR {
            Some(Symptom::Memory)
        } else if self.parked >= limit {
            Some(Symptom::RealTime(limit))
        } else if self.blocked >= limit * REAL_TIME_FACTOR {
            Some(Symptom::RealTime(limit * REAL_TIME_FACTOR))
        } else if self.asleep >= limit {
            Some(Symptom::Waits)
        } else {
            None
        }
    }

    /// Returns what is wrong with a call whose thread cannot be measured, so that only polls count.
    fn judge_without_usage(&self, limit: Duration) -> Option<Symptom> {
        if aborts::is_pending() && self.polls >= ABORT_POLLS / 2 {
            return Some(aborts::name_crash().map_or(Symptom::Abort, Symptom::Crash));
        }

        let limit = limit * REAL_TIME_FACTOR;
        // Polls decide only if no measurement of this call has succeeded.
        let is_late = self.first_usage.is_none() && POLL_INTERVAL * self.polls >= limit;
        if is_late { Some(Symptom::RealTime(limit)) } else { None }
    }
}

/// Starts the watchdog, once. If no thread can be spawned, runs are not supervised.
pub(super) fn start() {
    static STARTED: Once = Once::new();
    STARTED.call_once(|| {
        let limit = read_limit();
        if !limit.is_zero() {
            _ = spawn_threads(limit);
        }
    });
}

pub(super) fn is_running() -> bool {
    IS_RUNNING.load(Ordering::Relaxed)
}

fn spawn_threads(limit: Duration) -> std::io::Result<()> {
    const STACK_BYTES: usize = 1 << 20;
    let spare_thread = SpareThread::spawn()?;
    let watchdog = spawn_and_wait(STACK_BYTES, Box::new(move || watch(limit, &spare_thread)))?;
    IS_RUNNING.store(true, Ordering::Relaxed);
    aborts::hold_back(watchdog)
}

/// Returns the maximum CPU time of a call, from the environment or by default.
/// Zero turns the watchdog off. An invalid value prints a warning, and gives the default.
#[expect(clippy::disallowed_methods, reason = "the limit changes no run")]
fn read_limit() -> Duration {
    let Ok(text) = std::env::var(LIMIT_VARIABLE) else { return DEFAULT_LIMIT };
    let Ok(limit) = text.parse::<Span>() else {
        write_to_stderr(&format!(
            "warning: {LIMIT_VARIABLE}={text:?} is ignored; write a time such as 30s, or 0s for no limit\n"
        ));
        return DEFAULT_LIMIT;
    };
    Duration::from_nanos(limit.as_nanos())
}

/// Polls the runs forever, and ends the process with a report when a handler is stuck or aborts.
/// A handler that only waits gets a warning, once per process.
fn watch(limit: Duration, spare_thread: &SpareThread) {
    let mut has_warned = false;
    let mut abort_polls = 0;
    loop {
        std::thread::park_timeout(POLL_INTERVAL);
        for stuck in poll_runs(limit) {
            // Single steps and watchpoints cost the thread CPU time, and the user can interrupt a loop.
            if has_stopped_in_debugger() && stuck.symptom.is_slowness() {
                continue;
            }
            if stuck.symptom != Symptom::Waits {
                stuck.end_process(spare_thread);
            }
            if !has_warned {
                has_warned = true;
                stuck.warn();
            }
        }

        if aborts::is_pending() {
            abort_polls += 1;
        }
        // No handler has been blamed for the abort by now, so let it end the process.
        if abort_polls == ABORT_POLLS && aborts::is_pending() {
            name_aborting_runs();
            aborts::release();
        }
    }
}

/// Looks at each run once, and returns the calls that have lasted too long, abort or exit.
fn poll_runs(limit: Duration) -> Vec<StuckCall> {
    let mut stuck = Vec::new();
    for run in lock(&RUNS).iter() {
        if run.has_exited.load(Ordering::Relaxed) {
            let symptom = if run.status.is_running() { Symptom::Exit } else { Symptom::ExitAfterHandler };
            stuck.push(StuckCall { run: Arc::clone(run), call: run.status.latest_call(), symptom });
            continue;
        }

        let mut delay = lock(&run.delay);
        // `poll` marks the running call, and returns true only if that call was already marked. An abort
        // cannot wait for the next round, so an extra poll marks its call now.
        if aborts::is_pending() && !run.status.poll() {
            *delay = Delay::default();
        }

        // The poll after the measurement shows that the measurement belongs to the same call.
        if run.status.poll()
            && let usage = run.thread.measure()
            && run.status.poll()
        {
            let call = run.status.latest_call();
            let waited = delay.wait_clock.advance(POLL_INTERVAL);
            if let Some(symptom) = delay.count_poll(usage, waited, limit) {
                stuck.push(StuckCall { run: Arc::clone(run), call, symptom });
            }
        } else {
            *delay = Delay::default();
        }
    }
    stuck
}

/// Prints the seed and the panics of each run that aborts outside a handler, as in an invariant or a `Drop`.
fn name_aborting_runs() {
    for run in lock(&RUNS).iter() {
        if run.thread.measure().is_some_and(|usage| usage.is_aborting) {
            write_to_stderr(&format!(
                "note: this happened in the run of seed {}, outside the handlers\n",
                run.seed
            ));
            for panic in run.status.list_panics() {
                write_to_stderr(&format!(
                    "note: there was a panic at {}: {}\n",
                    panic.location, panic.message
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first symptom within an hour, and the number of its poll.
    fn find_symptom(usage_at: impl Fn(u32) -> Option<Usage>) -> Option<(u32, Symptom)> {
        let mut delay = Delay::default();
        (0..36_000)
            .find_map(|poll| Some((poll, delay.count_poll(usage_at(poll), POLL_INTERVAL, DEFAULT_LIMIT)?)))
    }

    fn computing(poll: u32) -> Usage {
        Usage { cpu_time: Duration::from_secs(100) + POLL_INTERVAL * poll, ..Usage::default() }
    }

    #[test]
    fn only_the_cpu_time_of_the_call_counts() {
        assert_eq!(find_symptom(|poll| Some(computing(poll))), Some((50, Symptom::CpuTime(DEFAULT_LIMIT))));
        assert_eq!(find_symptom(|poll| Some(computing(poll / 1_000))), None);
    }

    #[test]
    fn a_loop_that_fills_the_memory_is_stopped_early() {
        let growing = |poll| Some(Usage { memory_bytes: u64::from(poll) << 28, ..computing(poll) });
        assert_eq!(find_symptom(growing), Some((8, Symptom::Memory)));
        let beside_others = |poll| Some(Usage { memory_bytes: u64::from(poll) << 28, ..computing(0) });
        assert_eq!(find_symptom(beside_others), None);
    }

    #[test]
    fn a_call_that_sleeps_gets_a_warning() {
        assert_eq!(
            find_symptom(|_| Some(Usage { is_asleep: true, ..computing(0) })),
            Some((49, Symptom::Waits))
        );
    }

    #[test]
    fn a_wait_of_a_minute_fails_unless_output_is_blocked() {
        for (may_wait_for_reader, expected) in
            [(false, Symptom::RealTime(Duration::from_secs(60))), (true, Symptom::Waits)]
        {
            let usage = Usage { is_asleep: true, may_wait_for_reader, ..computing(0) };
            let mut delay = Delay::default();
            for _ in 1..600 {
                delay.count_poll(Some(usage), POLL_INTERVAL, DEFAULT_LIMIT);
            }
            assert_eq!(delay.count_poll(Some(usage), POLL_INTERVAL, DEFAULT_LIMIT), Some(expected));
        }
    }

    #[test]
    fn a_blocking_closure_fails_early_only_if_it_stays_parked() {
        let waiting =
            |has_parked_closure| Some(Usage { is_asleep: true, has_parked_closure, ..computing(0) });
        assert_eq!(find_symptom(|_| waiting(true)), Some((49, Symptom::RealTime(DEFAULT_LIMIT))));
        assert_eq!(find_symptom(|poll| waiting(poll != 20)), Some((49, Symptom::Waits)));
    }

    #[test]
    fn without_cpu_times_a_call_has_a_minute() {
        assert_eq!(find_symptom(|_| None), Some((599, Symptom::RealTime(Duration::from_secs(60)))));
    }
}
