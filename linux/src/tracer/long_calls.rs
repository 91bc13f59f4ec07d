//! Completes calls that the tracer itself has cut short, with the interrupt of an attempt or with the watchdog's signal.
//!
//! The watchdog acts at random times. So whatever it interrupts must end with the same result and the same effects as without it.

use std::os::unix::fs::MetadataExt as _;

use nix::libc::{self, EAGAIN, user_regs_struct};

use super::Ptracer;
use crate::calls::{Awaited, Splice, Syscall};
use crate::ptrace::tracee::{RESTART_AFTER_HANDLER, would_block};
use crate::scheduler::forecast::FileKind;
use crate::scheduler::queues::{Action, PendingCall, ThreadId};
use crate::system::proc::read_fdinfo;

impl Ptracer {
    /// Handles a thread that the watchdog has stopped. Returns `None` unless that may have cut a system call short.
    pub(super) fn resume_disturbed_call(
        &mut self,
        id: ThreadId,
        registers: &user_regs_struct,
    ) -> Option<Action> {
        let (call, result) = (Syscall::from_registers(registers), registers.rax.cast_signed());
        let was_asleep = self.watchdog.found_asleep();
        let thread = self.scheduler.thread(id);
        if would_block(registers) {
            thread.tracee.prepare_restart(registers);
            if was_asleep {
                (thread.has_blocked_in_kernel, thread.stops_at_next_call) = (true, !call.is_trapped());
            } else if thread.pending.is_none() {
                // The call was only slow, and an attempt might abort it again.
                self.watchdog.extend_next_wait();
            }
            return Some(Action::Continue);
        }
        // A call that the tracer has answered has the number -1, and so is neither of these.
        let (pid, bytes_done) = (thread.pid, u64::try_from(result).ok().filter(|count| *count > 0)?);
        if thread.pending.is_some() {
            return None;
        }
        if let Some(splice) = call.splice() {
            splice
                .remainder(call, bytes_done)
                .filter(|_| file_kind(pid, splice.target_fd) != FileKind::Pipe)?;
            thread.pending = Some(PendingCall { bytes_done, ..PendingCall::new(call, None) });
            return Some(Action::Attempt);
        }
        // Even a short write may block halfway, if the buffer of its socket is tiny.
        if call.awaited() != Awaited::Room || !was_asleep {
            return None;
        }
        thread.pending = Some(PendingCall::new(call, None));
        if !self.continue_transfer(id, result) {
            self.end_call(id, result);
        }
        Some(Action::Continue)
    }

    /// If a part of a transfer has ended with `result`, and Linux would have gone on, makes the thread's next call transfer the rest.
    pub(super) fn continue_transfer(&mut self, id: ThreadId, result: i64) -> bool {
        let thread = self.scheduler.thread(id);
        let (Some(pending), Ok(count @ 1..)) = (thread.pending, u64::try_from(result)) else { return false };
        let (pid, call, bytes_done) = (thread.pid, pending.moved_call(), pending.bytes_done + count);
        let Some(rest) = call.remaining_transfer(bytes_done, &self.processes[&pid].memory) else {
            return false;
        };
        let fd = call.arguments[0];
        let may_continue = match call.awaited() {
            _ if pending.bytes_done > 0 => true,
            // MSG_WAITALL has no effect on datagrams.
            Awaited::Data => {
                self.read_socket_option(id, fd, libc::SO_TYPE) == Some([libc::SOCK_STREAM as u64, 0])
            }
            _ => file_kind(pid, fd as i32) != FileKind::Storage,
        };
        if may_continue {
            let thread = self.scheduler.thread(id);
            (thread.pending, thread.stops_at_next_call) =
                (Some(PendingCall { bytes_done, ..pending }), !rest.is_trapped());
            // The kernel restarts the call, now with the new arguments.
            thread.tracee.replace_call(&rest);
            thread.tracee.set_restart_code(RESTART_AFTER_HANDLER);
            self.stops_at_progress = self.watchdog.wait_count;
        }
        may_continue
    }

    /// Attempts a thread's pending call of sendfile(2), splice(2) or their like.
    ///
    /// These calls do nothing while an interrupt is pending. So they run without one, and their files are non-blocking in the meantime.
    pub(super) fn attempt_splice(&mut self, id: ThreadId, splice: Splice) -> Action {
        let thread = self.scheduler.thread(id);
        let (tracee, pid) = (thread.tracee, thread.pid);
        let mut pending = thread.pending.expect("the thread has begun a call");
        let (call, has_blocked) = (pending.moved_call(), thread.has_blocked_in_kernel);
        let files = [splice.source_fd, splice.target_fd].map(|fd| (fd, read_fdinfo(pid, fd, "flags:", 8)));
        let is_blocking = |(fd, flags): &(i32, u64)| {
            flags & libc::O_NONBLOCK as u64 == 0 && file_kind(pid, *fd) != FileKind::Storage
        };
        let blocking_files: Vec<_> = files.iter().filter(|file| is_blocking(file)).collect();
        let set_flags = |added_flags: i32| {
            for (fd, flags) in &blocking_files {
                let arguments = [*fd as u64, libc::F_SETFL as u64, flags | added_flags as u64];
                _ = tracee.inject(&Syscall::new(libc::SYS_fcntl, &arguments));
            }
        };
        set_flags(libc::O_NONBLOCK);
        // A transfer to a pipe ends when the pipe is full.
        let (ends_early, bytes_before) =
            (file_kind(pid, splice.target_fd) == FileKind::Pipe, pending.bytes_done);
        let result = loop {
            let rest =
                splice.remainder(call, pending.bytes_done).filter(|_| !ends_early || pending.bytes_done == 0);
            match rest.map_or(0, |rest| self.run_undisturbed(id, &rest)) {
                count @ 1.. => pending.bytes_done += count as u64,
                result => break result,
            }
        };
        set_flags(0);
        let waits = match call.number {
            libc::SYS_sendfile => is_blocking(&files[1]),
            _ => has_blocked && pending.bytes_done == 0,
        };
        let thread = self.scheduler.thread(id);
        thread.pending = Some(pending);
        if result != -i64::from(EAGAIN) || !waits {
            tracee.set_result(result);
            self.end_call(id, result);
            return self.sync_copy(id, &call, pending.bytes_done).unwrap_or(Action::Continue);
        }
        thread.stops_at_next_call = true;
        tracee.set_restart_code(RESTART_AFTER_HANDLER);
        if pending.bytes_done > bytes_before {
            self.scheduler.retry_blocked();
            self.stops_at_progress = self.watchdog.wait_count;
        }
        if call.number == libc::SYS_sendfile && !pending.has_waited {
            let timeout = self.find_simulated_timeout(id, call);
            self.set_timeout(id, timeout);
            self.adopt_socket_timeout(id, &call);
        }
        self.wait_after_attempt(id, &call)
    }

    /// Lets a thread make a call that cannot block, with no signal of the watchdog pending. Returns its result.
    pub(super) fn run_undisturbed(&mut self, id: ThreadId, call: &Syscall) -> i64 {
        self.watchdog.flush();
        // The thread returns to the program's code before the injected call, and discards a pending signal of the watchdog on its way.
        let tracee = self.scheduler.thread(id).tracee;
        tracee.postpone_call(RESTART_AFTER_HANDLER);
        let result = tracee.inject(call);
        result.unwrap_or_else(|error| (-error.raw_os_error().unwrap_or(libc::EIO)).into())
    }
}

fn file_kind(pid: i32, fd: i32) -> FileKind {
    let metadata = std::fs::metadata(format!("/proc/{pid}/fd/{fd}"));
    metadata.map_or(FileKind::Device, |metadata| FileKind::from_mode(metadata.mode()))
}
