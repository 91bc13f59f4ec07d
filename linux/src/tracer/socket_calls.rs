//! Passes the calls that concern simulated sockets to the node's [`SocketTable`], and carries out its answers.

use nix::libc::{self, EAGAIN, EFAULT, EPIPE};

use super::Ptracer;
use crate::calls::Syscall;
use crate::network::{Caller, SocketOutcome, SocketTable, may_concern_sockets};
use crate::scheduler::queues::{Action, ThreadId};

impl Ptracer {
    /// Handles a call that concerns simulated sockets. Returns `None` if it is to be treated like any other call.
    pub(super) fn handle_socket_call(&mut self, id: ThreadId, call: Syscall) -> Option<Action> {
        if !may_concern_sockets(&call) {
            return None;
        }
        let outcome = self.ask_sockets(id, call, SocketTable::handle_call)?;
        let thread = self.scheduler.thread(id);
        let result = match outcome {
            Ok(SocketOutcome::Returns(result)) => result,
            // Only the filter for the writes to some sockets has stopped this one.
            Ok(SocketOutcome::PassThrough(None))
                if call.number == libc::SYS_write && !call.is_trapped() && thread.pending.is_none() =>
            {
                return Some(Action::Continue);
            }
            Ok(SocketOutcome::PassThrough(None)) => return None,
            Ok(SocketOutcome::PassThrough(timeout)) => {
                self.begin_socket_call(id, call, timeout);
                return Some(Action::Attempt);
            }
            Ok(SocketOutcome::Blocks(timeout)) => {
                self.begin_socket_call(id, call, timeout);
                return Some(self.wait_for_socket(id, &call));
            }
            Err(error) => (-error.raw_os_error().unwrap_or(EFAULT)).into(),
        };
        if result >= 0 && thread.pending.is_none_or(|pending| pending.bytes_done == 0) {
            return Some(Action::Return(result));
        }
        thread.tracee.set_result(result);
        self.end_call(id, result);
        Some(if result == -i64::from(EAGAIN) { self.count_poll(id) } else { Action::Continue })
    }

    /// Returns the timeout, in nanoseconds, of a call that has blocked on a simulated socket.
    pub(super) fn find_simulated_timeout(&mut self, id: ThreadId, call: Syscall) -> Option<u64> {
        match self.ask_sockets(id, call, SocketTable::handle_call)? {
            Ok(SocketOutcome::PassThrough(timeout)) => timeout,
            Ok(SocketOutcome::Returns(_) | SocketOutcome::Blocks(_)) | Err(_) => None,
        }
    }

    /// Replaces the EPIPE of a write with the pending error of its socket. Returns whether it did, and so SIGPIPE must be dropped.
    pub(super) fn report_write_error(&mut self, id: ThreadId) -> bool {
        let tracee = self.scheduler.thread(id).tracee;
        let failed_write =
            tracee.registers().filter(|registers| registers.rax.cast_signed() == -i64::from(EPIPE));
        let call = failed_write.map(|registers| Syscall::from_registers(&registers));
        let errno = call.and_then(|call| self.ask_sockets(id, call, SocketTable::take_write_error)?);
        errno.inspect(|errno| tracee.set_result((-errno).into())).is_some()
    }

    /// Lets the sockets handle a thread's call. Returns `None` if sockets are not simulated.
    fn ask_sockets<T>(
        &mut self,
        id: ThreadId,
        call: Syscall,
        handle: fn(&mut SocketTable, &Caller<'_>) -> T,
    ) -> Option<T> {
        let (sockets, thread) = (self.sockets.as_mut()?, &self.scheduler.threads[&id]);
        let (tracee, environment, now) = (thread.tracee, &self.processes[&thread.pid], self.scheduler.now);
        let has_partial_result = thread.pending.is_some_and(|pending| pending.bytes_done > 0);
        let answer = handle(sockets, &Caller { tracee, environment, call, now, has_partial_result });
        for gap in std::mem::take(&mut sockets.gaps) {
            self.add_gap(gap);
        }
        Some(answer)
    }
}
