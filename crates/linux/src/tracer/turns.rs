//! Runs the threads of a node one at a time: carries out the action of the thread whose turn it is, and
//! handles its next stop.

use std::ops::ControlFlow;
use std::time::Duration;

use nix::libc::{SIGPIPE, SIGSEGV, SIGSTOP};
use nix::sys::personality::Persona;
use rumormill_node::base::text::printable;

use super::{ForkPoint, Tracer, descriptors};
use crate::Caveat;
use crate::ptrace::tracee::{RESTART_ALWAYS, TraceStop, is_at_entry};
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, Thread, ThreadId, WaitKind};
use crate::scheduler::spins::{self, Computation};
use crate::scheduler::stalls::Stalls;
use crate::scheduler::{self, long_calls, processes, signals};
use crate::system::proc::{find_field, read_cpu_time_and_wait, read_proc};
use crate::table::Syscall;

/// Number of emulated or attempted calls after which other threads get a turn.
const MAX_HANDLED_CALLS: u32 = 1_000;

/// The same limit for calls that are passed to the kernel, such as stat(2).
/// A program makes thousands of them while it starts.
const MAX_PASSED_CALLS: u32 = 5_000;

/// CPU time without a system call after which a thread is preempted, because it may be spinning until another
/// thread acts.
const FIRST_TIME_SLICE: Duration = Duration::from_secs(2);
/// Replaces `FIRST_TIME_SLICE` after the first preemption, since the program is then likely to spin again.
const LATER_TIME_SLICE: Duration = Duration::from_millis(5);

/// Why [`Tracer::run`] has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    Busy,
    /// No thread can continue.
    Idle,
    AtForkPoint,
    Ended,
}

/// The current turn, and the reasons for which threads stop at every call.
#[derive(Debug, Default)]
pub(super) struct Turns {
    /// The thread whose turn it is.
    current: Option<(ThreadId, Action)>,
    calls: CallCounts,
    /// `None` until the watchdog finds the current thread computing.
    computation: Option<Computation>,
    /// The last thread that has used up its time slice since the node was idle.
    overdue_thread: Option<ThreadId>,
    /// Whether the system has refused the seccomp filter.
    lacks_filter: bool,
    /// Where the process stops if it is to become a template.
    pub(super) fork_point: Option<ForkPoint>,
    pub(super) stalls: Stalls,
}

/// The trapped system calls since the last switch between threads.
/// The watchdog does not preempt a thread that makes any.
#[derive(Debug, Default)]
struct CallCounts {
    handled: u32,
    passed: u32,
}

impl Tracer {
    /// Runs threads for at most `max_stops` ptrace stops.
    /// Returns early if the watchdog interrupts a thread that is computing.
    pub fn run(&mut self, max_stops: u32) -> Progress {
        for _ in 0..max_stops {
            if self.has_ended() {
                return Progress::Ended;
            }
            if self.turns.current.is_none() {
                self.turns.calls = CallCounts::default();
                self.turns.computation = None;
            }

            let Some((id, action)) = self.turns.current.take().or_else(|| self.node.take_next_turn()) else {
                self.turns.overdue_thread = None;
                let is_at_fork_point = self.turns.fork_point.as_ref().is_some_and(ForkPoint::is_reached);
                return if is_at_fork_point { Progress::AtForkPoint } else { Progress::Idle };
            };

            if scheduler::defer_turn_if_stopped(&mut self.node, id, action) {
                continue;
            }

            scheduler::note_signals(&mut self.node);
            let mut next_action = self.perform(id, action);

            // A stop is handled at once, whatever else may end the turn.
            while matches!(next_action, Action::Stopped(_)) {
                next_action = self.perform(id, next_action);
            }

            // A signal that the thread has sent may have killed it.
            let goes_on = next_action != Action::Switch && self.node.scheduler.threads.contains_key(&id);
            self.turns.current = goes_on.then_some((id, next_action));
            if self.turns.computation.is_some() {
                break;
            }
        }
        Progress::Busy
    }

    /// Returns whether a thread that does not stop computing may be polling for another one, which needs
    /// virtual time to pass.
    ///
    /// That is so if threads have been preempted for each other, or if another thread of its process waits
    /// for a deadline or a sync.
    pub fn may_poll_for_thread(&self) -> bool {
        let threads = || self.node.scheduler.threads.values();
        let needs_time = |thread: &Thread| matches!(thread.wait, Some((_, Some(_)) | (WaitKind::Sync, _)));
        self.node.notes.has_caveat(Caveat::Preempted)
            || self.has_throttled_thread()
            || threads()
                .filter(|busy| busy.wait.is_none())
                .any(|busy| threads().any(|other| other.pid == busy.pid && needs_time(other)))
    }

    /// Returns whether a thread sleeps only because the tracer has forced it to.
    pub fn has_throttled_thread(&self) -> bool {
        self.node.scheduler.first_throttled().is_some()
    }

    /// Returns whether a thread has used up its time slice since the node was last idle.
    pub fn has_overdue_thread(&self) -> bool {
        self.turns.overdue_thread.is_some()
    }

    /// Names a thread that does not wait by itself, as in "the thread io_1 of server".
    pub fn name_busy_thread(&self) -> Option<String> {
        let id = self.turns.overdue_thread.or(self.node.scheduler.first_throttled())?;
        let thread = self.node.scheduler.threads.get(&id)?;
        let program = printable(&self.node.processes.get(&thread.pid)?.name);
        let name = printable(read_proc(&format!("{}/comm", thread.tracee.0)).trim_end());
        Some(if name == program {
            format!("a thread of {program}")
        } else {
            format!("the thread {name} of {program}")
        })
    }

    /// Returns the real CPU time of all threads that have not ended.
    pub fn read_cpu_time(&self) -> Duration {
        self.node
            .scheduler
            .threads
            .values()
            .map(|thread| read_cpu_time_and_wait(&thread.tracee.0.to_string()).0)
            .sum()
    }

    pub fn host_name(&self) -> Option<String> {
        let (_, process) = self.node.processes.first()?;
        Some(process.machine.host_names.name_of(process.incarnation.node))
    }

    /// Carries out an action, and returns the next one for the same thread.
    fn perform(&mut self, id: ThreadId, action: Action) -> Action {
        let node = &mut self.node;
        match action {
            Action::Continue => self.resume(id, 0),
            Action::Deliver(signal) => self.resume(id, signal),
            Action::Return(result) => {
                scheduler::end_call(node, id, 0);
                node.scheduler.thread(id).tracee.set_result(result);
                self.resume(id, 0)
            }
            Action::Attempt => {
                let call =
                    node.scheduler.thread(id).pending.expect("the thread has begun a call").moved_call();
                match call.file_copy() {
                    Some(copy) => descriptors::attempt_copy(
                        &mut Caller::new(node, id, call),
                        &mut self.files,
                        &mut self.sockets,
                        copy,
                    ),
                    None => scheduler::attempt_with_real_ids(node, id),
                }
            }
            Action::ReturnChild(child) => processes::return_child(node, id, child),
            Action::Retry => match scheduler::retry_call(node, id) {
                ControlFlow::Continue(call) => self.handle_call(id, call),
                ControlFlow::Break(action) => action,
            },
            Action::TimeOut => scheduler::time_out(node, id),
            Action::Stopped(stop) => self.handle_stop(id, stop),
            Action::Switch => Action::Switch,
        }
    }

    /// Runs a thread until its next stop. It receives `signal` first, unless that is 0.
    fn resume(&mut self, id: ThreadId, signal: i32) -> Action {
        let process = self.node.process(id);
        process.clock.prepare_run(&process.memory);
        let thread = self.node.scheduler.thread(id);
        let turns = &self.turns;
        let tracee = thread.tracee;

        if thread.stops_at_next_call
            || turns.lacks_filter
            || turns.fork_point.is_some()
            || turns.stalls.is_active()
        {
            tracee.resume_until_call(signal);
        } else {
            tracee.resume(signal);
        }

        // A thread that runs program code may unblock others.
        // A thread that only retries a blocked call cannot.
        if thread.pending.is_none() {
            self.node.scheduler.retry_blocked();
        }

        Action::Stopped(self.node.watchdog.wait(tracee))
    }

    fn handle_stop(&mut self, id: ThreadId, stop: TraceStop) -> Action {
        let node = &mut self.node;
        let tracee = node.scheduler.thread(id).tracee;
        let pid = node.scheduler.thread(id).pid;
        match stop {
            TraceStop::Trapped | TraceStop::Syscall => self.handle_call_stop(id, stop),
            TraceStop::Interrupted => Action::Continue,
            TraceStop::Signal(SIGSTOP) => self.handle_watchdog(id),
            TraceStop::Signal(SIGSEGV) if node.process(id).emulate_rdtsc(tracee) => Action::Continue,
            TraceStop::Signal(SIGPIPE) if descriptors::report_write_error(node, id, &mut self.sockets) => {
                Action::Continue
            }
            TraceStop::Signal(signal) => signals::receive_signal(node, id, signal),
            TraceStop::Spawned { child, is_vfork } => {
                self.turns.calls = CallCounts::default();
                let child_id = processes::add_child(node, id, child);

                // After vfork(2), the parent waits until the child executes a program or exits.
                if is_vfork {
                    node.scheduler.wait(id, WaitKind::Process(child.0), None)
                } else {
                    Action::ReturnChild(child_id)
                }
            }
            TraceStop::Exec => {
                processes::on_exec(node, id);
                if let Some(mount) = &mut self.files.mount {
                    mount.hide_executed_path(&mut node.processes[&pid]);
                }
                if pid == node.root_pid {
                    self.check_sandbox();
                }
                Action::Switch
            }
            TraceStop::Exited(status) => processes::on_exit(node, id, status),
        }
    }

    /// Handles a stop by the filter, or one at the entry or the exit of any call.
    fn handle_call_stop(&mut self, id: ThreadId, stop: TraceStop) -> Action {
        let node = &mut self.node;
        let turns = &mut self.turns;
        let Some(registers) = node.scheduler.thread(id).tracee.registers() else { return Action::Continue };
        if !is_at_entry(&registers) {
            turns.stalls.on_call_exit(id, &registers);
            return Action::Continue;
        }

        let call = Syscall::from_registers(&registers);
        if stop == TraceStop::Syscall {
            if turns
                .fork_point
                .as_mut()
                .is_some_and(|fork_point| fork_point.stops_before(&call, node.process(id)))
            {
                return Action::Switch;
            }
            if let Some(action) = turns.stalls.stall_before(&mut node.scheduler, &node.ids, id, &call) {
                return action;
            }
        }

        let is_retry = std::mem::take(&mut node.scheduler.thread(id).stops_at_next_call);
        if stop == TraceStop::Trapped || (turns.lacks_filter && call.is_trapped()) {
            let take_change = || self.files.mount.as_ref().is_some_and(|mount| mount.take_new_change());
            let wait = turns.stalls.wait_after_change(&mut node.scheduler, id, &call, take_change);
            wait.unwrap_or_else(|| self.handle_call(id, call))
        } else if is_retry && !call.is_trapped() {
            Caller::new(node, id, call).begin_attempt()
        } else {
            Action::Continue
        }
    }

    /// Passes a trapped call to its owner, and ends the turn of a thread that has made many calls.
    fn handle_call(&mut self, id: ThreadId, call: Syscall) -> Action {
        self.turns.computation = None;
        let thread = self.node.scheduler.thread(id);
        let is_first_try = thread.pending.is_none() && !thread.has_blocked_in_kernel;
        if is_first_try && self.turns.calls.passed >= MAX_PASSED_CALLS {
            // The call begins again later: other threads may change its files, and the tracer must see them
            // as the kernel does.
            thread.tracee.postpone_call(RESTART_ALWAYS);
            return self.node.scheduler.yield_to_others(id, Action::Continue);
        }

        let action = self.dispatch(id, call);
        let calls = &mut self.turns.calls;
        if !matches!(action, Action::Return(_) | Action::Attempt) {
            calls.passed += u32::from(is_first_try && action == Action::Continue);
            return action;
        }

        calls.handled += 1;
        if calls.handled > MAX_HANDLED_CALLS {
            self.node.scheduler.yield_to_others(id, action)
        } else {
            action
        }
    }

    /// Handles a SIGSTOP from the watchdog: restarts an interrupted system call, parks a thread that spins,
    /// or preempts one that has used up its time slice. These stops occur at random times, so they must have
    /// no other effect on the program.
    fn handle_watchdog(&mut self, id: ThreadId) -> Action {
        let node = &mut self.node;
        let tracee = node.scheduler.thread(id).tracee;
        let Some(registers) = tracee.registers() else { return Action::Continue };
        if let Some(action) = long_calls::resume_disturbed_call(node, id, &registers) {
            return action;
        }

        let (cpu_used, _) = read_cpu_time_and_wait(&tracee.0.to_string());
        let time_slice =
            if node.notes.has_caveat(Caveat::Preempted) { LATER_TIME_SLICE } else { FIRST_TIME_SLICE };
        let computation =
            self.turns.computation.get_or_insert(Computation { started_at: cpu_used, next_search: 0 });
        let length = cpu_used.saturating_sub(computation.started_at);
        let is_outside_call =
            registers.orig_rax.cast_signed() < 0 && node.scheduler.thread(id).pending.is_none();
        if is_outside_call
            && self.turns.fork_point.is_none()
            && let Some(action) = spins::park_if_spinning(node, id, computation, length)
        {
            return action;
        }

        if length < time_slice {
            return Action::Continue;
        }

        self.turns.overdue_thread = Some(id);
        node.watchdog.note_preemption();
        if node.scheduler.has_ready() {
            node.notes.add_caveat(Caveat::Preempted);
        }

        node.scheduler.yield_to_others(id, Action::Continue)
    }

    /// Records a caveat if the system has refused to install the seccomp filter or to disable address space
    /// randomization.
    pub(super) fn check_sandbox(&mut self) {
        let pid = self.node.root_pid;
        // A container may add filters, so compare with this process. Older kernels report no count.
        let filter_count =
            |status: &str| find_field(&read_proc(status), "Seccomp_filters:")?.parse::<u32>().ok();
        let counts = filter_count(&format!("{pid}/status")).zip(filter_count("self/status"));
        let has_disk_filter = self.files.mount.is_some() && self.files.late_disk.is_none();
        let further_count = u32::from(has_disk_filter) + u32::from(self.sockets.is_some());
        self.turns.lacks_filter = counts.is_some_and(|(node, own)| node <= own + further_count);

        if self.turns.lacks_filter && further_count > 0 {
            // The program has not run yet. Its paths and addresses would reach the machine.
            self.node.notes.give_up(&std::io::Error::other("the system has refused a seccomp filter"));
        }

        let persona = i32::from_str_radix(read_proc(&format!("{pid}/personality")).trim(), 16);
        if self.turns.lacks_filter {
            self.node.notes.add_caveat(Caveat::NoSeccomp);
        } else if persona.is_ok_and(|persona| persona & Persona::ADDR_NO_RANDOMIZE.bits() == 0) {
            self.node.notes.add_caveat(Caveat::RandomAddresses);
        }
    }
}
