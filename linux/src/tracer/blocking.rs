//! System calls that may block in the kernel, such as `read`, `epoll_wait` or `wait4`.
//!
//! The tracer asks the kernel to interrupt the thread, and only then lets the call begin. A call that can complete does so. A call that
//! would block returns as if a signal had arrived, and the kernel restarts it when the thread is resumed. So no thread ever sleeps in the
//! kernel, no real timeout expires, and the tracer need not know what a call waits for. Where it does know, it saves stops (`readiness`).

use nix::libc::{self, EAGAIN};

use super::Ptracer;
use crate::calls::{Awaited, Syscall};
use crate::machine::clocks::NANOS_PER_SECOND;
use crate::ptrace::memory::encode_words;
use crate::ptrace::tracee::{RESTART_ALWAYS, TraceStop, would_block};
use crate::scheduler::queues::{Action, PendingCall, ThreadId};

impl Ptracer {
    /// Records `call` as the thread's pending call and returns it. If a call is pending already, this is a retry, which keeps its deadline.
    pub(super) fn begin_call(&mut self, id: ThreadId, call: Syscall) -> PendingCall {
        if let Some(pending) = self.scheduler.thread(id).pending {
            return pending;
        }
        let deadline = self.environment(id).call_deadline(&call);
        let pending = PendingCall::new(call, deadline);
        *self.scheduler.thread(id).pending.insert(pending)
    }

    /// Records a socket call, whose timeout comes from a socket option and not from an argument.
    pub(super) fn begin_socket_call(&mut self, id: ThreadId, call: Syscall, timeout_nanos: Option<u64>) {
        let deadline = timeout_nanos.map(|nanos| self.scheduler.now.saturating_add(nanos));
        let pending = PendingCall::new(call, deadline);
        self.scheduler.thread(id).pending.get_or_insert(pending);
    }

    /// Records a call that may block, and lets the kernel attempt it next.
    pub(super) fn begin_attempt(&mut self, id: ThreadId, call: Syscall) -> Action {
        self.begin_call(id, call);
        Action::Attempt
    }

    /// Begins a call whose timeout is zero. If the call finds nothing, it counts towards the detection of polling loops.
    pub(super) fn poll_without_waiting(&mut self, id: ThreadId, call: Syscall) -> Action {
        // A deadline of 0 marks the call as a poll: `attempt_call` then treats an interrupted call as an empty result.
        let pending = PendingCall::new(call, Some(0));
        self.scheduler.thread(id).pending = Some(pending);
        Action::Attempt
    }

    /// Lets the kernel attempt a thread's pending call, without blocking. The thread must be stopped at the entry of that call.
    /// The call ends in one of four ways: as an empty poll, blocked, partly transferred, or complete.
    pub(super) fn attempt_call(&mut self, id: ThreadId) -> Action {
        if let Some(action) = self.follow_forecast(id) {
            return action;
        }
        let thread = self.scheduler.thread(id);
        let (tracee, pending) = (thread.tracee, thread.pending.expect("the thread has begun a call"));
        if let Some(splice) = pending.moved_call().splice() {
            return self.attempt_splice(id, splice);
        }
        let fifo_partner = self.stand_in_for_fifo_partner(id);
        // With an interrupt pending, the call completes or returns at once instead of blocking.
        tracee.interrupt();
        tracee.resume(0);
        let stop = self.watchdog.wait(tracee);
        drop(fifo_partner);
        let (TraceStop::Interrupted, Some(registers)) = (stop, tracee.registers()) else {
            return self.handle_stop(id, stop);
        };
        let (call, result) = (Syscall::from_registers(&registers), registers.rax.cast_signed());
        let is_blocked = would_block(&registers) || result == RESTART_ALWAYS;
        let is_file_poll = matches!(call.awaited(), Awaited::Epoll | Awaited::Poll | Awaited::Select);
        if pending.is_poll() && (is_blocked || (is_file_poll && result == 0)) {
            return self.end_empty_poll(id, &call);
        }
        self.write_remaining_time(id, &pending);
        let thread = self.scheduler.thread(id);
        if is_blocked {
            thread.stops_at_next_call = !call.is_trapped();
            tracee.prepare_restart(&registers);
            if result == -i64::from(libc::EINTR) {
                self.adopt_socket_timeout(id, &call);
            }
            self.hold_fifo_open(id, &call);
            return self.wait_after_attempt(id, &call);
        }
        if self.continue_transfer(id, result) {
            self.scheduler.retry_blocked();
            return Action::Continue;
        }
        let is_ipc = matches!(
            call.number,
            libc::SYS_semop | libc::SYS_semtimedop | libc::SYS_msgrcv | libc::SYS_msgsnd
        );
        if is_ipc && pending.has_waited && result == -i64::from(libc::EINVAL) {
            // The semaphores or the queue have been removed during the wait.
            tracee.set_result((-libc::EIDRM).into());
        }
        self.end_call(id, result);
        self.close_moved_files(id);
        if call.number == libc::SYS_mmap {
            self.environment(id).on_code_mapped(&call, result);
            return Action::Continue;
        }
        let found_nothing = result == -i64::from(EAGAIN) || (result == 0 && call.number == libc::SYS_wait4);
        if found_nothing { self.count_poll(id) } else { Action::Continue }
    }

    /// Gives a blocked call the deadline of its socket's SO_RCVTIMEO or SO_SNDTIMEO. Such a call is interrupted with EINTR.
    pub(super) fn adopt_socket_timeout(&mut self, id: ThreadId, call: &Syscall) {
        let has_deadline =
            self.scheduler.thread(id).pending.is_some_and(|pending| pending.deadline.is_some());
        let Some(option) = call.timeout_option().filter(|_| !has_deadline) else { return };
        let Some([seconds, micros]) = self.read_socket_option(id, call.arguments[0], option) else { return };
        let nanos = seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(micros * 1_000);
        self.set_timeout(id, (nanos > 0).then_some(nanos));
    }

    /// Makes a thread's pending call time out after this many nanoseconds, unless it has a deadline already.
    pub(super) fn set_timeout(&mut self, id: ThreadId, timeout_nanos: Option<u64>) {
        let deadline = timeout_nanos.map(|nanos| self.environment(id).clock.now().saturating_add(nanos));
        if let Some(pending) = &mut self.scheduler.thread(id).pending {
            pending.deadline = pending.deadline.or(deadline);
        }
    }

    /// Lets a thread read an option of one of its real sockets. Returns the first two words of the value.
    pub(super) fn read_socket_option(&mut self, id: ThreadId, fd: u64, option: i32) -> Option<[u64; 2]> {
        // Room for the value, followed by its size.
        let (tracee, memory) = (self.scheduler.thread(id).tracee, &self.environment(id).memory);
        let value = tracee.put_on_stack(memory, &encode_words(&[0, 0, 16])).ok()?;
        let arguments = [fd, libc::SOL_SOCKET as u64, option as u64, value.address, value.address + 16];
        tracee.inject(&Syscall::new(libc::SYS_getsockopt, &arguments)).ok()?;
        memory.read_words(value.address, 2).ok()?.try_into().ok()
    }

    /// Ends a call with a timeout of zero that has found nothing.
    pub(super) fn end_empty_poll(&mut self, id: ThreadId, call: &Syscall) -> Action {
        let result = call.complete_as_timed_out(&self.environment(id).memory);
        self.scheduler.thread(id).tracee.set_result(result);
        self.end_call(id, 0);
        self.count_poll(id)
    }

    /// Clears a thread's pending call. After a transfer in several parts, the program gets its original arguments and the total byte count.
    pub(super) fn end_call(&mut self, id: ThreadId, result: i64) {
        let thread = self.scheduler.thread(id);
        (thread.stops_at_next_call, thread.has_blocked_in_kernel) = (false, false);
        thread.fifo_end = None;
        let Some(pending) = thread.pending.take() else { return };
        if pending.bytes_done > 0 || pending.moved_fd.is_some() {
            thread.tracee.replace_arguments(&pending.call);
        }
        if pending.bytes_done > 0 {
            thread.tracee.set_result(pending.bytes_done as i64 + result.max(0));
        }
        self.unused_moved_fds.extend(pending.moved_fd.map(|fd| (thread.pid, fd)));
    }

    /// Ends the pending call of a thread, if any, because a signal handler runs.
    pub(super) fn abort_call(&mut self, id: ThreadId) {
        if let Some(pending) = self.scheduler.thread(id).pending {
            self.write_remaining_time(id, &pending);
        }
        self.end_call(id, 0);
    }

    /// Ends a thread's pending call at its deadline. A partial transfer returns its byte count; any other call returns as timed out.
    pub(super) fn time_out(&mut self, id: ThreadId) -> Action {
        let Some(pending) = self.scheduler.thread(id).pending else { return Action::Continue };
        if pending.bytes_done > 0 {
            self.end_call(id, 0);
            return Action::Continue;
        }
        if !pending.call.is_sleep() {
            self.write_remaining_time(id, &pending);
        }
        Action::Return(pending.call.complete_as_timed_out(&self.environment(id).memory))
    }

    /// Writes the remaining virtual time to the program, for calls that report it, such as nanosleep(2) and select(2).
    pub(super) fn write_remaining_time(&mut self, id: ThreadId, pending: &PendingCall) {
        let Some((address, unit_nanos)) = pending.call.remaining_time_address() else { return };
        let Some(deadline) = pending.deadline else { return };
        let environment = self.environment(id);
        _ = environment.memory.write_nanos(address, environment.time_until(deadline), unit_nanos);
    }
}
