//! Runs the threads of a node one at a time with ptrace(2). All threads but the running one are stopped.
//!
//! The kernel allows ptrace requests for a process only from the thread that began to trace it.

use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rumormill_core::base::hash::IndexMap;

use crate::calls::Syscall;
use crate::files::host::SharedHost;
use crate::filter::sandbox_caveat;
use crate::machine::ids::Ids;
use crate::machine::process::VirtualEnvironment;
use crate::network::SocketTable;
use crate::ptrace::tracee::{TraceStop, Tracee};
use crate::ptrace::watchdog::Watchdog;
use crate::scheduler::queues::{Action, Scheduler, ThreadId};
use crate::system::proc::list_threads;
use crate::template::{Fork, ForkPoint};
use crate::{Caveat, ChildExit, Gap, Incarnation, OrphanedSockets, StallPace};

mod blocking;
mod closed_files;
mod deadlines;
mod disk_calls;
mod events;
mod fifos;
mod host_calls;
mod ids;
mod jobs;
mod locks;
mod long_calls;
mod readiness;
mod signals;
mod socket_calls;
mod stalls;
mod syscalls;
mod timerfds;
mod unix_sockets;

pub use disk_calls::Mount;

/// The tracer of a node's process and its descendants.
#[derive(Debug)]
pub struct Ptracer {
    /// Pid of the node's first process.
    root_pid: i32,
    /// The processes that have not ended, the oldest first.
    processes: IndexMap<i32, VirtualEnvironment>,
    /// Number of child processes started so far.
    pub child_count: u64,
    /// The children that have ended by themselves since the last step.
    pub(crate) child_exits: Vec<ChildExit>,
    /// Exit status of the first child process, if it has ended.
    pub first_child_status: Option<ExitStatus>,
    pub(crate) scheduler: Scheduler,
    ids: Ids,
    jobs: jobs::Jobs,
    timerfds: timerfds::Timerfds,
    pub(crate) stalls: stalls::Stalls,
    pub host: SharedHost,
    /// The threads that wait for a mutex with priority inheritance, in the order of their arrival.
    lock_waiters: Vec<ThreadId>,
    proc_snapshot: ids::ProcSnapshot,
    /// Whether the SIGCONT that ends the first stop of the node's process has yet to arrive. The program must not see it.
    awaits_own_sigcont: bool,
    /// The thread whose turn it is.
    current_turn: Option<(ThreadId, Action)>,
    calls_in_turn: syscalls::CallCounts,
    /// CPU time of the current thread when the watchdog first found it computing.
    compute_started_at: Option<Duration>,
    /// Whether a signal may be pending for a waiting thread.
    may_have_signals: bool,
    /// The processes and descriptors to which files were moved for calls that have ended since.
    unused_moved_fds: Vec<(i32, u32)>,
    /// What the node has done that limits the use of watches.
    watch_limits: readiness::WatchLimits,
    /// The watchdog's count of stops when the current turn began, or when its call last made progress.
    stops_at_progress: u64,
    /// Whether a seccomp filter stops the threads. Otherwise they are stopped at every system call.
    has_filter: bool,
    watchdog: Watchdog,
    /// `None` unless sockets are simulated.
    pub(crate) sockets: Option<SocketTable>,
    /// `None` unless the node has a simulated disk.
    pub(crate) mount: Option<Mount>,
    /// Where the process stops if it is to become a [template](crate::template).
    pub(crate) fork_point: Option<ForkPoint>,
    /// Reasons why runs may be nondeterministic or misleading. `take_caveats` has returned the first `reported_caveats` of them.
    caveats: Vec<Caveat>,
    reported_caveats: usize,
    /// What the program has used without effect, since the last step. See `add_gap`.
    pub(crate) gaps: Vec<Gap>,
    /// The error from setting up the virtual environment of a process. It ends the node.
    pub error: Option<io::Error>,
    /// Exit status of the node's first process, if it has ended.
    pub exit_status: Option<ExitStatus>,
}

/// Why [`Ptracer::run`] has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    Busy,
    /// No thread can continue.
    Idle,
    AtForkPoint,
    Ended,
}

impl Ptracer {
    /// Starts to trace a process that has stopped itself.
    fn seize(environment: VirtualEnvironment) -> io::Result<Ptracer> {
        let (root_pid, watchdog) = (environment.pid, Watchdog::new()?);
        let mut scheduler = Scheduler::default();
        scheduler.add(Tracee::seize(root_pid)?, root_pid);
        let (ids, mut processes) = (Ids::new(environment.incarnation, root_pid), IndexMap::default());
        processes.insert(root_pid, environment);
        Ok(Ptracer {
            root_pid,
            processes,
            child_count: 0,
            child_exits: Vec::new(),
            first_child_status: None,
            scheduler,
            ids,
            jobs: jobs::Jobs::default(),
            timerfds: timerfds::Timerfds::default(),
            stalls: stalls::Stalls::default(),
            host: SharedHost::default(),
            lock_waiters: Vec::new(),
            proc_snapshot: ids::ProcSnapshot::default(),
            awaits_own_sigcont: true,
            current_turn: None,
            calls_in_turn: syscalls::CallCounts::default(),
            compute_started_at: None,
            may_have_signals: false,
            watch_limits: readiness::WatchLimits::default(),
            stops_at_progress: 0,
            unused_moved_fds: Vec::new(),
            has_filter: true,
            watchdog,
            sockets: None,
            mount: None,
            fork_point: None,
            caveats: Vec::new(),
            reported_caveats: 0,
            gaps: Vec::new(),
            error: None,
            exit_status: None,
        })
    }

    /// Returns the environment of the node's first process, which must not have ended.
    pub(crate) fn root_environment(&mut self) -> &mut VirtualEnvironment {
        self.processes.get_mut(&self.root_pid).expect("the node has not ended")
    }

    pub fn pids(&self) -> Vec<i32> {
        self.processes.keys().copied().collect()
    }

    pub fn pin_to(&self, processor: usize) {
        let mut set = rustix::thread::CpuSet::new();
        set.set(processor);
        for thread in self.scheduler.threads.values() {
            _ = rustix::thread::sched_setaffinity(rustix::process::Pid::from_raw(thread.tracee.0), &set);
        }
    }

    /// Runs threads for at most `max_stops` ptrace stops. Returns early if the watchdog interrupts a thread that is computing.
    pub fn run(&mut self, max_stops: u32) -> Progress {
        for _ in 0..max_stops {
            if self.exit_status.is_some() || self.error.is_some() {
                return Progress::Ended;
            }
            let Some((id, action)) = self.current_turn.take().or_else(|| self.next_turn()) else {
                let is_at_fork_point = self.fork_point.as_ref().is_some_and(ForkPoint::is_reached);
                return if is_at_fork_point { Progress::AtForkPoint } else { Progress::Idle };
            };
            if self.defer_turn_if_stopped(id, action) {
                continue;
            }
            let next_action = self.perform(id, action);
            // A signal that the thread has sent may have killed it.
            let goes_on = next_action != Action::Switch && self.scheduler.threads.contains_key(&id);
            self.current_turn = goes_on.then_some((id, next_action));
            if self.compute_started_at.is_some() {
                break;
            }
        }
        Progress::Busy
    }

    /// Picks the next thread to run, with its action. Returns `None` if no thread can continue.
    fn next_turn(&mut self) -> Option<(ThreadId, Action)> {
        (self.calls_in_turn, self.compute_started_at) = (syscalls::CallCounts::default(), None);
        self.stops_at_progress = self.watchdog.wait_count;
        self.note_signals();
        if self.may_have_signals && !self.scheduler.has_ready() {
            self.wake_signalled();
        }
        let turn = self.scheduler.take_next();
        self.may_have_signals &= turn.is_some();
        turn
    }

    /// Carries out an action, and returns the next one for the same thread.
    fn perform(&mut self, id: ThreadId, action: Action) -> Action {
        self.note_signals();
        match action {
            Action::Continue => self.resume(id, 0),
            Action::Deliver(signal) => self.resume(id, signal),
            // Complete the pending system call with an emulated result.
            Action::Return(result) => {
                self.end_call(id, 0);
                self.scheduler.thread(id).tracee.set_result(result);
                self.resume(id, 0)
            }
            Action::Attempt => self.attempt_with_real_ids(id),
            Action::ReturnChild(child) => self.return_child(id, child),
            Action::Retry => self.retry_call(id),
            Action::TimeOut => self.time_out(id),
            Action::Switch => Action::Switch,
        }
    }

    /// Runs a thread until its next stop. It receives `signal` first, unless that is 0.
    fn resume(&mut self, id: ThreadId, signal: i32) -> Action {
        let thread = self.scheduler.thread(id);
        let tracee = thread.tracee;
        let stops_at_all_calls = !self.has_filter || self.fork_point.is_some() || self.stalls.is_active();
        if thread.stops_at_next_call || stops_at_all_calls {
            tracee.resume_until_call(signal);
        } else {
            tracee.resume(signal);
        }
        // A thread that runs program code may unblock others. A thread that only retries a blocked call cannot.
        if thread.pending.is_none() {
            self.scheduler.retry_blocked();
        }
        let stop = self.watchdog.wait(tracee);
        self.handle_stop(id, stop)
    }

    fn environment(&mut self, id: ThreadId) -> &mut VirtualEnvironment {
        let pid = self.scheduler.thread(id).pid;
        self.processes.get_mut(&pid).expect("a process outlives its threads")
    }

    /// Injects a system call into a waiting thread. `data` is copied to the thread's stack, and `build_call` gets the address of the copy.
    fn inject(&mut self, id: ThreadId, data: &[u8], build_call: &dyn Fn(u64) -> Syscall) -> io::Result<i64> {
        let tracee = self.scheduler.thread(id).tracee;
        let copy = tracee.put_on_stack(&self.environment(id).memory, data)?;
        tracee.inject(&build_call(copy.address))
    }

    /// Records a caveat if the system has refused to install the seccomp filter or to disable ASLR.
    pub(crate) fn check_sandbox(&mut self) {
        let caveat = sandbox_caveat(self.root_pid);
        self.has_filter = caveat != Some(Caveat::NoSeccomp);
        caveat.into_iter().for_each(|caveat| self.add_caveat(caveat));
    }

    fn add_caveat(&mut self, caveat: Caveat) {
        if !self.caveats.contains(&caveat) {
            self.caveats.push(caveat);
        }
    }

    /// Records that the program has used something that is accepted, but not simulated. If the run fails, its report names it.
    fn add_gap(&mut self, gap: Gap) {
        if !self.gaps.contains(&gap) {
            self.gaps.push(gap);
        }
    }

    /// Returns the caveats that are new since the last call.
    fn take_caveats(&mut self) -> Vec<Caveat> {
        if self.scheduler.has_overslept {
            self.add_caveat(Caveat::Oversleeps);
        }
        let first_new = std::mem::replace(&mut self.reported_caveats, self.caveats.len());
        self.caveats[first_new..].to_vec()
    }

    /// Kills and reaps all processes.
    pub fn kill(&mut self) {
        self.scheduler.end_all_watches();
        for pid in std::mem::take(&mut self.processes).into_keys() {
            _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
            let status = self.reap_process(pid);
            if pid == self.root_pid {
                self.exit_status = Some(status);
            }
        }
    }

    /// Waits for the end of a process that has got SIGKILL.
    fn reap_process(&mut self, pid: i32) -> ExitStatus {
        let mut reap = |thread| loop {
            if let TraceStop::Exited(status) = self.watchdog.wait(Tracee(thread)) {
                break status;
            }
        };
        // The main thread can be reaped only after all others.
        list_threads(pid).into_iter().filter(|thread| *thread != pid).for_each(|thread| _ = reap(thread));
        reap(pid)
    }
}

/// What a node has done since the last step.
#[derive(Debug)]
pub struct StepEvents {
    pub packets: Vec<(rumormill_core::base::id::NodeId, rumormill_core::node::wire::JsonBody)>,
    pub caveats: Vec<Caveat>,
    pub child_exits: Vec<ChildExit>,
    pub stalls: Vec<rumormill_core::internal::ThreadStall>,
}

impl Ptracer {
    pub fn attach(pid: i32, incarnation: Incarnation, mount: Option<Mount>) -> io::Result<Ptracer> {
        Ok(Ptracer { mount, ..Ptracer::seize(VirtualEnvironment::new(pid, incarnation)?)? })
    }

    pub fn attach_fork(fork: Fork) -> io::Result<Ptracer> {
        let sockets = fork.has_sockets.then(|| SocketTable::new(fork.environment.incarnation));
        let mut tracer = Ptracer { sockets, gaps: fork.gaps, ..Ptracer::seize(fork.environment)? };
        tracer.scheduler.thread(0).robust_list = fork.robust_list;
        tracer.check_sandbox();
        Ok(tracer)
    }

    pub fn simulate_sockets(&mut self) -> io::Result<()> {
        crate::network::duplicate_file(self.root_pid, 0)?;
        self.sockets = Some(SocketTable::new(self.incarnation()));
        Ok(())
    }

    pub(crate) fn root(&self) -> &VirtualEnvironment {
        &self.processes[&self.root_pid]
    }

    pub fn incarnation(&self) -> Incarnation {
        self.root().incarnation
    }

    pub fn can_fork(&self) -> bool {
        !self.root().is_go
    }

    pub fn now(&self) -> u64 {
        self.scheduler.now
    }

    pub fn listeners(&self) -> Vec<std::net::SocketAddrV4> {
        self.sockets.as_ref().map_or_else(Vec::new, SocketTable::listeners)
    }

    pub fn is_reading_stdin(&self) -> bool {
        self.scheduler.is_reading_stdin()
    }

    pub fn needs_cluster(&self) -> bool {
        self.sockets.as_ref().is_some_and(SocketTable::has_outgoing) || self.scheduler.awaits_input()
    }

    pub fn retry_blocked(&mut self) {
        self.scheduler.retry_blocked();
    }

    pub fn retry_waits(&mut self) {
        self.scheduler.retry_blocked();
        self.wake_changed_futexes();
    }

    pub fn on_input(&mut self) {
        self.scheduler.on_input();
    }

    pub fn receive_packet(&mut self, body: &str) {
        self.sockets.iter_mut().for_each(|sockets| sockets.receive(body));
    }

    pub fn exchange_packets(&mut self) -> bool {
        self.sockets.as_mut().is_some_and(|sockets| sockets.exchange(self.scheduler.now))
    }

    pub fn is_flooding(&self) -> bool {
        self.sockets.as_ref().is_some_and(|sockets| sockets.is_flooded)
    }

    pub fn take_orphans(&mut self) -> Option<OrphanedSockets> {
        self.sockets.take().map(SocketTable::into_orphans)
    }

    pub fn adopt(&mut self, orphans: OrphanedSockets) {
        if let Some(sockets) = &mut self.sockets {
            sockets.adopt(orphans);
        }
    }

    pub fn set_stall_pace(&mut self, pace: Option<StallPace>) {
        self.stalls.set_pace(pace);
    }

    pub fn take_gaps(&mut self) -> Vec<Gap> {
        std::mem::take(&mut self.gaps)
    }

    pub fn take_events(&mut self) -> StepEvents {
        StepEvents {
            packets: self.sockets.as_mut().map_or(Vec::new(), SocketTable::take_outgoing),
            caveats: self.take_caveats(),
            child_exits: std::mem::take(&mut self.child_exits),
            stalls: std::mem::take(&mut self.stalls.begun),
        }
    }

    pub fn has_ended(&self) -> bool {
        self.exit_status.is_some() || self.error.is_some()
    }

    pub fn has_started_children(&self) -> bool {
        self.child_count > 0
    }

    pub fn first_child_status(&self) -> Option<ExitStatus> {
        self.first_child_status
    }

    pub fn exit_status(&self) -> Option<ExitStatus> {
        self.exit_status
    }

    pub fn take_error(&mut self) -> Option<io::Error> {
        self.error.take()
    }

    pub fn share_host(&mut self, host: SharedHost) {
        self.host = host;
    }
}
