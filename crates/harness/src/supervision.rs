//! Supervises the calls of tested code, so that an endless loop, a crash or an exit names its run.
//!
//! Runs register here, and a watchdog thread looks at them. Nothing can stop a call, so the watchdog has it
//! reported, and ends the process. No information flows back into a run.

use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Barrier, Mutex};
use std::thread::{Builder, Thread};

use crate::handler_status::{HandlerCall, HandlerStatus, SeenPanic};
use crate::output::write_to_stderr;
use crate::panics::record_panics_in;
use crate::thread_pool::{STACK_BYTES, lock};

mod aborts;
#[cfg(unix)]
mod crashes;
mod exits;
mod symptom;
pub(crate) mod thread_usage;
pub mod unreported;
pub mod wait_clock;
mod watchdog;

pub use symptom::Symptom;
use thread_usage::NodeThread;

/// The exit code of a test program with a failed test.
const TEST_FAILED: u8 = 101;

/// The runs that are under way in this process.
static RUNS: Mutex<Vec<Arc<SupervisedRun>>> = Mutex::new(Vec::new());

/// The part of a report that depends on the kind of a run. Its methods are called on the watchdog's thread.
pub trait StuckCallReporter: Send + Sync {
    /// Returns a sentence about the call and its symptom.
    fn describe(&self, stuck: &StuckCall) -> String;

    /// Prints the whole report, and returns the exit code of the process.
    fn report(&self, stuck: &StuckCall, spare_thread: &SpareThread) -> u8;

    /// Returns whether the run is to blame if its thread calls `process::exit` while no call is running.
    fn covers_exits_between_calls(&self) -> bool;
}

struct SupervisedRun {
    status: Arc<HandlerStatus>,
    thread: Arc<NodeThread>,
    seed: u64,
    reporter: Arc<dyn StuckCallReporter>,
    delay: Mutex<watchdog::Delay>,
    /// Whether its thread has called `process::exit`.
    has_exited: AtomicBool,
}

/// A guard that supervises the calls which report to its [`status`](Registration::status). They must run on
/// the thread that has created it.
pub struct Registration(Arc<SupervisedRun>);

impl Registration {
    /// Registers a run on the current thread, and starts the watchdog if it is not running yet.
    pub fn begin(seed: u64, reporter: Arc<dyn StuckCallReporter>) -> Registration {
        watchdog::start();
        let run = Arc::new(SupervisedRun {
            status: Arc::default(),
            thread: NodeThread::current(),
            seed,
            reporter,
            delay: Mutex::default(),
            has_exited: AtomicBool::new(false),
        });

        exits::watch(&run.thread);
        record_panics_in(&run.status);
        lock(&RUNS).push(Arc::clone(&run));
        Registration(run)
    }

    /// Returns the status in which the run must record its calls.
    pub fn status(&self) -> &Arc<HandlerStatus> {
        &self.0.status
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        lock(&RUNS).retain(|run| !Arc::ptr_eq(run, &self.0));
    }
}

/// A call that has lasted too long, aborts or exits.
pub struct StuckCall {
    run: Arc<SupervisedRun>,
    /// The latest call of the run.
    pub call: HandlerCall,
    /// What is wrong with it.
    pub symptom: Symptom,
}

impl StuckCall {
    /// Returns the seed of the run.
    pub fn seed(&self) -> u64 {
        self.run.seed
    }

    /// Returns the name of the run's thread, which is that of its test.
    pub fn thread_name(&self) -> Option<&str> {
        self.run.thread.name.as_deref()
    }

    /// Returns the first panics of the call, including those that it has caught.
    pub fn list_panics(&self) -> Vec<SeenPanic> {
        self.run.status.list_panics()
    }

    /// Returns the name of the step of a test that the call runs, if any.
    pub fn find_step(&self) -> Option<&'static str> {
        *lock(&self.run.status.step)
    }

    /// Returns what the call did and what to do, in words that follow its subject. `noun` names the call.
    pub fn describe_symptom(&self, noun: &str) -> String {
        self.symptom.describe(&self.run.thread, noun)
    }

    fn warn(&self) {
        write_to_stderr(&format!("warning: seed {}: {}\n", self.seed(), self.run.reporter.describe(self)));
    }

    /// Has the call reported, and ends the process with the reporter's exit code.
    fn end_process(&self, spare_thread: &SpareThread) -> ! {
        if self.symptom == Symptom::StackOverflow {
            // The overflow of another thread may end the process before the report is complete.
            write_to_stderr(&format!("note: the stack has overflowed in the run of seed {}\n", self.seed()));
        }
        let code = self.run.reporter.report(self, spare_thread);

        // The usual exit cleans up, for which it needs a lock that a stack overflow leaves taken.
        #[cfg(unix)]
        signal_hook::low_level::exit(code.into());
        #[cfg(not(unix))]
        std::process::exit(code.into());
    }
}

/// Prints the report that ends a test program, and those of the failures that are still being shrunk.
/// Returns the exit code of that program.
pub fn print_last_report(text: &str) -> u8 {
    write_to_stderr(&format!("{text}{}", unreported::describe_unreported()));
    TEST_FAILED
}

/// A thread on which a report can repeat a run, although no new thread can start any more.
pub struct SpareThread(Sender<Box<dyn FnOnce() + Send>>);

impl SpareThread {
    fn spawn() -> io::Result<SpareThread> {
        let (sender, tasks) = channel::<Box<dyn FnOnce() + Send>>();
        let run_tasks = move || {
            for task in &tasks {
                task();
            }
        };
        spawn_and_wait(STACK_BYTES, Box::new(run_tasks))?;
        Ok(SpareThread(sender))
    }

    /// Starts a task, and does not wait for it. If the thread has ended, the task is dropped.
    pub fn run(&self, task: impl FnOnce() + Send + 'static) {
        _ = self.0.send(Box::new(task));
    }
}

/// Returns whether a further thread has overflowed its stack. It cannot be held back, and kills the process
/// within a fraction of a second.
pub fn has_second_overflow() -> bool {
    lock(&RUNS)
        .iter()
        .filter_map(|run| run.thread.measure())
        .any(|usage| usage.has_faulted && !usage.is_aborting)
}

/// Spawns a thread, and waits until it runs.
///
/// After a stack overflow, the standard library holds a lock without which no thread can start or end. So
/// every thread that a report needs must be running before the first handler is called.
fn spawn_and_wait(stack_bytes: usize, work: Box<dyn FnOnce() + Send>) -> io::Result<Thread> {
    let started = Arc::new(Barrier::new(2));
    let of_thread = Arc::clone(&started);
    let handle = Builder::new().stack_size(stack_bytes).spawn(move || {
        of_thread.wait();
        work();
    })?;
    started.wait();
    Ok(handle.thread().clone())
}
