//! Makes a stopped thread execute system calls for the tracer, and leaves its registers and its pending
//! signals as they were.

use std::io;

use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;

use super::{RED_ZONE_BYTES, RESTART_ALWAYS, TraceStop, Tracee, is_at_entry};
use crate::ptrace::memory::{BorrowedBytes, Memory};
use crate::ptrace::signals::{Recipient, SignalAction, SignalInfo, queue_signal, signal_action};
use crate::system::proc::{find_field, read_proc};
use crate::table::Syscall;

/// A series of injected calls.
#[derive(Debug)]
pub(crate) struct Injection {
    tracee: Tracee,
    /// Address of a `syscall` instruction.
    instruction: u64,
    /// The registers that the thread gets at the end.
    restored: user_regs_struct,
    /// Signals that the thread took from its queue on the way to a call. They are queued again.
    taken_signals: Vec<SignalInfo>,
}

impl Injection {
    pub(super) fn new(tracee: Tracee, instruction: u64, restored: user_regs_struct) -> Injection {
        Injection { tracee, instruction, restored, taken_signals: Vec::new() }
    }

    /// Begins with a thread that is not stopped at the entry of a call.
    /// A signal before which it is stopped is discarded.
    pub(crate) fn begin(tracee: Tracee, instruction: u64) -> io::Result<Injection> {
        Ok(Injection::new(tracee, instruction, ptrace::getregs(tracee.pid())?))
    }

    /// Executes a call, and returns its result or its error.
    pub(crate) fn call(&mut self, call: &Syscall) -> io::Result<i64> {
        let rax = call.number.cast_unsigned();
        let rip = self.instruction;
        let mut registers = user_regs_struct { rax, rip, orig_rax: u64::MAX, ..self.restored };
        call.write_arguments(&mut registers);
        // The thread may have to leave another system call first.
        self.run_until_return(registers)
    }

    /// Like [`call`](Injection::call), for a thread at the entry of another call.
    /// Replacing that call takes one stop instead of four.
    pub(super) fn call_instead(&mut self, call: &Syscall) -> io::Result<i64> {
        let rax = (-i64::from(libc::ENOSYS)).cast_unsigned();
        let orig_rax = call.number.cast_unsigned();
        let mut registers = user_regs_struct { rax, orig_rax, ..self.restored };
        call.write_arguments(&mut registers);
        self.run_until_return(registers)
    }

    fn run_until_return(&mut self, registers: user_regs_struct) -> io::Result<i64> {
        ptrace::setregs(self.tracee.pid(), registers)?;
        loop {
            self.tracee.resume_until_call(0);
            let stop = self.tracee.wait();
            let registers = ptrace::getregs(self.tracee.pid())?;
            let result = registers.rax.cast_signed();
            let has_returned =
                registers.rip != self.instruction && !is_at_entry(&registers) && result != RESTART_ALWAYS;

            match stop {
                TraceStop::Syscall if has_returned && result < 0 => {
                    return Err(io::Error::from_raw_os_error(-result as i32));
                }
                TraceStop::Syscall if has_returned => return Ok(result),
                TraceStop::Signal(signal) if signal != libc::SIGSTOP => {
                    self.taken_signals.push(self.tracee.signal_info()?);
                }
                _ => {}
            }
        }
    }

    /// Like [`Tracee::put_on_stack`].
    pub(crate) fn put_on_stack(&self, memory: &Memory, data: &[u8]) -> io::Result<BorrowedBytes> {
        memory.borrow_bytes((self.restored.rsp - RED_ZONE_BYTES - data.len() as u64) & !15, data)
    }

    /// Executes the call that `build_call` makes from the address of a copy of `data`. Returns that copy.
    pub(crate) fn call_with_data(
        &mut self,
        memory: &Memory,
        data: &[u8],
        build_call: impl FnOnce(u64) -> Syscall,
    ) -> io::Result<BorrowedBytes> {
        let copy = self.put_on_stack(memory, data)?;
        self.call(&build_call(copy.address)).map(|_| copy)
    }

    /// Sets the thread's signal mask, and returns the previous one.
    pub(crate) fn set_mask(&mut self, memory: &Memory, mask: u64) -> io::Result<u64> {
        let set = |address| {
            Syscall::new(libc::SYS_rt_sigprocmask, &[libc::SIG_SETMASK as u64, address, address, 8])
        };
        let old_mask = self.call_with_data(memory, &mask.to_le_bytes(), set)?;
        Ok(memory.read_words(old_mask.address, 1)?[0])
    }

    /// Blocks all signals, queues those again that the thread has taken, and returns the previous mask.
    pub(crate) fn block_signals(&mut self, memory: &Memory) -> io::Result<u64> {
        let mask = self.set_mask(memory, u64::MAX)?;
        let thread = self.tracee.0;
        for info in std::mem::take(&mut self.taken_signals) {
            let pid =
                find_field(&read_proc(&format!("{thread}/status")), "Tgid:").and_then(|id| id.parse().ok());
            let queue = |address| {
                queue_signal(pid.unwrap_or(thread), Recipient::Thread(thread), info.signal(), address)
            };
            self.call_with_data(memory, &info.to_bytes(), queue)?;
        }
        Ok(mask)
    }

    /// Returns the action of a signal, and replaces it if `new_action` is given.
    pub(crate) fn swap_action(
        &mut self,
        memory: &Memory,
        signal: i32,
        new_action: Option<SignalAction>,
    ) -> io::Result<SignalAction> {
        let swap = |address| signal_action(signal, new_action.map_or(0, |_| address), address);
        let old_action = self.call_with_data(memory, &new_action.unwrap_or_default().to_bytes(), swap)?;
        SignalAction::read(memory, old_action.address)
    }

    /// Restores the registers, and lets the thread take a signal that is pending. Returns its stop.
    pub(crate) fn run_until_signal(self) -> TraceStop {
        self.tracee.set_registers(self.restored);
        loop {
            self.tracee.resume(0);
            match self.tracee.wait() {
                TraceStop::Interrupted | TraceStop::Signal(libc::SIGSTOP) => {}
                stop => return stop,
            }
        }
    }

    /// Restores the registers and the pending signals.
    /// The kernel then restarts a call that the registers mark as interrupted.
    pub(crate) fn finish(mut self) -> io::Result<()> {
        if !self.taken_signals.is_empty() {
            let memory = Memory::open(self.tracee.0)?;
            let mask = self.block_signals(&memory)?;
            self.set_mask(&memory, mask)?;
        }
        self.tracee.stop_outside_call(self.restored);
        Ok(())
    }
}
