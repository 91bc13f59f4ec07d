//! The threads and processes of a node: turns, waits, futexes, signals and timers.
//! It knows neither disks nor simulated sockets.
//!
//! No thread ever sleeps in the kernel. Sleeps and futexes are emulated, and any other call that may block is
//! attempted (`attempts`). The layers above see a thread only as a [`Caller`](caller::Caller).
//!
//! Real time may notice that a thread spins, but must not decide where it stops, so `spins` parks it at a
//! state that depends only on its loop. Virtual ids exceed all real ones (`real_ids`), so none can name a
//! real process.

use std::io;

use rumormill_node::base::hash::IndexMap;

use crate::machine::ids::Ids;
use crate::machine::process::Process;
use crate::ptrace::tracee::{Injection, Tracee};
use crate::ptrace::watchdog::Watchdog;
use crate::table::Syscall;

mod attempts;
mod awaited;
pub(crate) mod caller;
pub(crate) mod closed_files;
pub(crate) mod deadlines;
mod fifos;
mod forecast;
mod futex;
pub(crate) mod futex_calls;
mod go_runtime;
mod jobs;
mod locks;
pub(crate) mod long_calls;
pub(crate) mod notes;
mod polling;
pub(crate) mod processes;
pub(crate) mod queues;
mod readiness;
mod real_ids;
pub(crate) mod signals;
pub(crate) mod spins;
pub(crate) mod stalls;
pub(crate) mod timerfds;
mod wait_start;
mod watches;

pub(crate) use attempts::{end_call, time_out};
pub(crate) use jobs::defer_turn_if_stopped;
use notes::Notes;
use queues::{Action, Scheduler, ThreadId};
pub(crate) use readiness::{note_signals, retry_call};
pub(crate) use real_ids::attempt_with_real_ids;

/// A node's first process and its descendants. All threads but the running one are stopped.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) root_pid: i32,
    /// Whether the first process is a shell of the simulator, which starts the user's commands.
    pub(crate) is_root_launcher: bool,
    /// The processes that have not ended, the oldest first.
    pub(crate) processes: IndexMap<i32, Process>,
    pub(crate) ids: Ids,
    pub(crate) scheduler: Scheduler,
    pub(crate) watchdog: Watchdog,
    pub(crate) exits: processes::Exits,
    pub(crate) notes: Notes,
    signals: signals::SignalState,
    jobs: jobs::Jobs,
    spins: spins::Spins,
    timerfds: timerfds::Timerfds,
    /// The watchdog's count of stops when the current turn began, or when its call last made progress.
    stops_at_progress: u64,
}

impl Node {
    /// Starts to trace a process that has stopped itself.
    pub(crate) fn seize(root: Process) -> io::Result<Node> {
        let root_pid = root.pid;
        let watchdog = Watchdog::new()?;
        let mut scheduler = Scheduler::default();
        scheduler.add(Tracee::seize(root_pid)?, root_pid);
        Ok(Node {
            root_pid,
            is_root_launcher: false,
            ids: Ids::new(root.incarnation, root_pid),
            processes: IndexMap::from_iter([(root_pid, root)]),
            scheduler,
            watchdog,
            exits: Default::default(),
            notes: Notes::default(),
            signals: Default::default(),
            jobs: Default::default(),
            spins: Default::default(),
            timerfds: Default::default(),
            stops_at_progress: 0,
        })
    }

    /// Returns the node's first process, which must not have ended.
    pub(crate) fn root(&self) -> &Process {
        &self.processes[&self.root_pid]
    }

    pub(crate) fn root_mut(&mut self) -> &mut Process {
        &mut self.processes[&self.root_pid]
    }

    /// Returns the process of a thread.
    pub(crate) fn process(&mut self, id: ThreadId) -> &mut Process {
        &mut self.processes[&self.scheduler.threads[&id].pid]
    }

    pub(crate) fn pids(&self) -> Vec<i32> {
        self.processes.keys().copied().collect()
    }

    /// Picks the next thread to run, with its action. Returns `None` if no thread can continue.
    pub(crate) fn take_next_turn(&mut self) -> Option<(ThreadId, Action)> {
        self.stops_at_progress = self.watchdog.wait_count;
        note_signals(self);
        spins::wake_released(self);
        if self.signals.may_be_pending && !self.scheduler.has_ready() {
            signals::wake_signalled(self);
        }
        let turn = self.scheduler.take_next();
        self.signals.may_be_pending &= turn.is_some();
        turn
    }

    /// Injects a system call into a waiting thread.
    /// `data` is copied to the thread's stack, and `build_call` gets the address of the copy.
    fn inject(&mut self, id: ThreadId, data: &[u8], build_call: &dyn Fn(u64) -> Syscall) -> io::Result<i64> {
        let tracee = self.scheduler.thread(id).tracee;
        let copy = tracee.put_on_stack(&self.process(id).memory, data)?;
        let call = build_call(copy.address);
        if tracee.is_behind_call(&self.process(id).memory) {
            return tracee.inject(&call);
        }
        let mut injection = Injection::begin(tracee, self.process(id).find_syscall_instruction()?)?;
        let result = injection.call(&call);
        injection.finish().and(result)
    }
}
