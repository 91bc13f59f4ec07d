//! Cancels runs of external programs on a signal, or when a search abandons them, since they may take
//! minutes. Runs of nodes in Rust only ask whether they are abandoned.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Mutex, OnceLock};
use std::time::Instant;

use rumormill_engine::workload::Problem;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_harness::abandonment::{check_abandonment, has_abandoned_run};
use rumormill_harness::thread_pool::lock;

/// Set by the handler of SIGINT, SIGTERM and SIGHUP.
pub static IS_REQUESTED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

static HAS_CANCELLED: AtomicBool = AtomicBool::new(false);

static HAS_RUN_PROGRAMS: AtomicBool = AtomicBool::new(false);

/// Returns whether the command has begun to run an external program.
#[cfg(unix)]
pub fn has_run_programs() -> bool {
    HAS_RUN_PROGRAMS.load(Ordering::Relaxed)
}

/// Returns whether a signal has cancelled any run, or the work of this thread is abandoned. From then on, the
/// outcomes of runs must not be counted or stored.
pub fn has_cancelled() -> bool {
    HAS_CANCELLED.load(Ordering::SeqCst) || has_abandoned_run()
}

static DEADLINE: Mutex<Option<Instant>> = Mutex::new(None);

/// Does work in which the runs of programs on all threads end at a deadline, without a verdict.
pub fn with_deadline<T>(deadline: Option<Instant>, work: impl FnOnce() -> T) -> T {
    let earlier = std::mem::replace(&mut *lock(&DEADLINE), deadline);
    let result = work();
    *lock(&DEADLINE) = earlier;
    result
}

/// Returns whether that deadline has passed, so that no further run of a program can end.
pub fn is_past_deadline() -> bool {
    lock(&DEADLINE).is_some_and(|deadline| crate::clock::now() >= deadline)
}

static SHORTAGE: OnceLock<Shortage> = OnceLock::new();

/// A lack of processes, files or memory, because of which a program could not run.
pub struct Shortage {
    pub program: PathBuf,
    pub error: &'static io::Error,
}

/// Returns the shortage that has cancelled all runs, if one has.
pub fn shortage() -> Option<&'static Shortage> {
    SHORTAGE.get()
}

/// Stops the command as a signal would, and discards the outcomes of the runs that are under way.
#[cfg(unix)]
pub fn cancel_all(cause: Shortage) {
    _ = SHORTAGE.set(cause);
    HAS_CANCELLED.store(true, Ordering::SeqCst);
    IS_REQUESTED.store(true, Ordering::SeqCst);
}

/// The cancellation token of one run, or of one wait for a program.
#[derive(Debug)]
pub struct Cancellation {
    /// Only runs that began before the signal are cancelled.
    /// Later runs are needed to print the partial results.
    began_before_signal: bool,
}

impl Cancellation {
    /// Creates the token for a run that begins now.
    pub fn begin() -> Cancellation {
        HAS_RUN_PROGRAMS.store(true, Ordering::Relaxed);
        Cancellation { began_before_signal: !IS_REQUESTED.load(Ordering::SeqCst) }
    }

    /// Returns an "interrupted" problem if a signal has arrived since this run began, or if it is abandoned
    /// or too late.
    pub fn check(&self) -> Option<Problem> {
        let text = if self.began_before_signal && IS_REQUESTED.load(Ordering::SeqCst) {
            HAS_CANCELLED.store(true, Ordering::SeqCst);
            "a signal ended the run"
        } else if check_abandonment() {
            "the search no longer needs the run"
        } else if is_past_deadline() {
            "the time of the hunt was over"
        } else {
            return None;
        };
        Some(Problem::new(ProblemKind::Interrupted, text.to_owned()))
    }

    /// Like [`check`](Cancellation::check), but only after the deadline.
    pub fn check_deadline(&self) -> Option<Problem> {
        if is_past_deadline() { self.check() } else { None }
    }
}
