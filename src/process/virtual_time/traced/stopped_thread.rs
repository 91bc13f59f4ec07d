//! Threads that the tracer has stopped. While a thread is stopped in or before a system call, the call can be repeated with other
//! arguments, calls can be injected, and the process can be forked.

use std::io;

use nix::libc::user_regs_struct;
use nix::sys::ptrace;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use super::calls::{Syscall, TimeoutArgument};
use super::environment::VirtualEnvironment;
use super::memory::Memory;

/// A stopped thread, mostly in a system call. Dropping it resumes the thread.
#[derive(Debug)]
pub(super) struct StoppedThread(pub(super) Pid);

/// Skips the system call that a thread is about to make, and sets its result.
pub(super) fn skip_syscall(registers: &mut user_regs_struct, result: i64) {
    registers.rax = result.cast_unsigned();
    registers.orig_rax = u64::MAX;
}

/// Values of a thread's result register when a system call was interrupted: EINTR, and the kernel's internal codes ERESTARTSYS,
/// ERESTARTNOINTR, ERESTARTNOHAND and ERESTART_RESTARTBLOCK.
const INTERRUPTED: [i64; 5] = [-4, -512, -513, -514, -516];

/// Value of a thread's result register at the entry of a system call (ENOSYS).
const AT_SYSCALL_ENTRY: i64 = -38;

fn was_interrupted(registers: &user_regs_struct) -> bool {
    registers.orig_rax.cast_signed() >= 0 && INTERRUPTED.contains(&registers.rax.cast_signed())
}

/// The longest `struct timespec`: seconds and nanoseconds.
pub(super) const NEVER: [u64; 2] = [i64::MAX as u64, 0];

/// Length of the `syscall` instruction, in bytes.
const SYSCALL_LENGTH: u64 = 2;

/// Distance below the stack pointer from which on memory is free, in bytes. Functions may use the first 128 bytes below the stack pointer
/// (the red zone of the ABI).
const SCRATCH_OFFSET: u64 = 256;

impl StoppedThread {
    pub(super) fn was_blocked(&self) -> bool {
        ptrace::getregs(self.0).is_ok_and(|registers| was_interrupted(&registers))
    }

    /// Leaves the thread stopped until the [scheduler](super::scheduler) resumes it.
    pub(super) fn park(self) {
        std::mem::forget(self);
    }

    /// Returns an address with `length` free bytes, which can be used as long as the thread is stopped.
    pub(super) fn scratch(&self, length: usize) -> io::Result<u64> {
        let registers = ptrace::getregs(self.0)?;
        Ok((registers.rsp - SCRATCH_OFFSET - length as u64) & !15)
    }

    /// Makes a system call in the thread, which is blocked in another call, or stopped at the entry of another call. Afterwards the thread
    /// has the registers of a blocked thread, so that a signal interrupts the original call.
    ///
    /// # Errors
    /// The error of the call, or an error if the thread has ended.
    pub(super) fn inject(&self, call: &Syscall) -> io::Result<i64> {
        let mut blocked = ptrace::getregs(self.0)?;
        let mut before = blocked;
        rewind_to_syscall(&mut before);
        if blocked.rax.cast_signed() == AT_SYSCALL_ENTRY {
            // ERESTARTNOHAND: a signal handler ends the call. ERESTARTSYS: the call may be restarted after the handler.
            let has_timeout = Syscall::from_registers(&blocked).has_timeout();
            blocked.rax = (if has_timeout { -514_i64 } else { -512 }).cast_unsigned();
        }
        let result = inject(self.0, before, call);
        ptrace::setregs(self.0, blocked)?;
        result
    }

    /// Resumes the thread. If it was blocked, it repeats its system call.
    pub(super) fn resume(self) {
        if self.was_blocked() {
            self.update_registers(rewind_to_syscall);
        }
    }

    /// Repeats the system call without a timeout, so that the real clock cannot end it. Returns the changed call.
    pub(super) fn repeat_without_timeout(self, call: &Syscall, memory: &Memory) -> Syscall {
        let call = match call.timeout_argument() {
            TimeoutArgument::None => *call,
            TimeoutArgument::Sleeps(index) => self.with_time(call, index, NEVER, memory),
            TimeoutArgument::Millis(index) => call.with_argument(index, u64::MAX),
            // Use a very long timeout: the kernel would restart a futex wait without a timeout after a signal.
            TimeoutArgument::Pointer(index) if call.is_futex() => self.with_time(call, index, NEVER, memory),
            TimeoutArgument::Pointer(index) => call.with_argument(index, 0),
        };
        self.repeat_call(&call);
        call
    }

    /// Repeats the system call with a timeout of zero, so that it returns as if its time had run out.
    pub(super) fn repeat_with_zero_timeout(self, call: &Syscall, memory: &Memory) {
        match call.timeout_argument() {
            TimeoutArgument::None => self.repeat_call(call),
            TimeoutArgument::Sleeps(_) => self.finish_sleep(),
            TimeoutArgument::Millis(index) => self.repeat_call(&call.with_argument(index, 0)),
            TimeoutArgument::Pointer(index) => self.repeat_call(&self.with_time(call, index, [0, 0], memory)),
        }
    }

    /// Ends the thread's sleep, as if its time had run out.
    pub(super) fn finish_sleep(self) {
        self.resume_with_result(0);
    }

    /// Resumes the thread with this result of its system call.
    pub(super) fn resume_with_result(self, result: i64) {
        self.update_registers(|registers| skip_syscall(registers, result));
    }

    /// Writes a `struct timespec` to free memory of the thread, and returns the call with that address as its argument.
    fn with_time(&self, call: &Syscall, argument: usize, time: [u64; 2], memory: &Memory) -> Syscall {
        let address = ptrace::getregs(self.0).map(|registers| scratch_address(&registers));
        match address {
            Ok(address) if memory.write_words(address, &time).is_ok() => {
                call.with_argument(argument, address)
            }
            // The thread has ended.
            _ => *call,
        }
    }

    fn repeat_call(&self, call: &Syscall) {
        self.update_registers(|registers| {
            call.write_arguments(registers);
            rewind_to_syscall(registers);
        });
    }

    fn update_registers(&self, update_registers: impl FnOnce(&mut user_regs_struct)) {
        // Reading the registers fails only if the thread has been killed.
        if let Ok(mut registers) = ptrace::getregs(self.0) {
            update_registers(&mut registers);
            _ = ptrace::setregs(self.0, registers);
        }
    }
}

impl Drop for StoppedThread {
    fn drop(&mut self) {
        _ = ptrace::cont(self.0, None);
    }
}

/// Writes the remaining time of a sleep that a signal interrupts. The kernel would have written the remaining real time.
pub(super) fn write_sleep_remainder(thread: Pid, remaining: u64, environment: &VirtualEnvironment) {
    let Ok(registers) = ptrace::getregs(thread) else { return };
    if was_interrupted(&registers)
        && let Some(address) = Syscall::from_registers(&registers).remainder_address()
    {
        // If the address is invalid, the kernel could not write to it either.
        _ = environment.memory.write_words(address, &[remaining / 1_000_000_000, remaining % 1_000_000_000]);
    }
}

/// Moves the thread back to its `syscall` instruction. `orig_rax` is set to show that the thread is in no system call, because otherwise
/// the kernel would restart the call, too.
fn rewind_to_syscall(registers: &mut user_regs_struct) {
    registers.rax = registers.orig_rax;
    registers.orig_rax = u64::MAX;
    registers.rip -= SYSCALL_LENGTH;
}

/// Makes a thread execute a system call. `before` are its registers just before a `syscall` instruction. The caller must restore the
/// registers afterwards.
fn inject(thread: Pid, before: user_regs_struct, call: &Syscall) -> io::Result<i64> {
    let mut registers = before;
    call.write_arguments(&mut registers);
    registers.rax = call.number();
    ptrace::setregs(thread, registers)?;
    // The thread may have to leave another system call first. Skip ptrace events of the injected call.
    while ptrace::getregs(thread)?.rip == before.rip {
        ptrace::step(thread, None)?;
        while let WaitStatus::PtraceEvent(..) = waitpid(thread, Some(WaitPidFlag::__WALL))? {
            ptrace::step(thread, None)?;
        }
    }
    let result = ptrace::getregs(thread)?.rax.cast_signed();
    if result < 0 { Err(io::Error::from_raw_os_error(-result as i32)) } else { Ok(result) }
}

/// A thread that stays stopped before a system call for as long as it is traced.
#[derive(Debug)]
pub(super) struct StoppedBeforeCall {
    thread: Pid,
    registers: user_regs_struct,
}

impl StoppedBeforeCall {
    /// Keeps this thread stopped. It must be in a system call, or at the entry of one, and makes this call when it is resumed.
    pub(super) fn new(stopped: StoppedThread) -> Option<StoppedBeforeCall> {
        stopped.update_registers(rewind_to_syscall);
        let thread = stopped.0;
        std::mem::forget(stopped);
        Some(StoppedBeforeCall { thread, registers: ptrace::getregs(thread).ok()? })
    }

    /// Makes the thread execute a system call, and restores its registers.
    ///
    /// # Errors
    /// The error of the call, or an error if the thread has ended.
    pub(super) fn make_call(&self, call: &Syscall) -> io::Result<i64> {
        let result = inject(self.thread, self.registers, call);
        ptrace::setregs(self.thread, self.registers)?;
        result
    }

    /// Forks the process. The new process is stopped before the same system call.
    ///
    /// # Errors
    /// If the system cannot fork the process.
    pub(super) fn fork(&self) -> io::Result<StoppedBeforeCall> {
        let pid = self.make_call(&Syscall::fork())? as i32;
        let child = StoppedBeforeCall { thread: Pid::from_raw(pid), registers: self.registers };
        // The new process is traced from its start, and stops at once.
        waitpid(child.thread, Some(WaitPidFlag::__WALL))?;
        ptrace::setregs(child.thread, child.registers)?;
        Ok(child)
    }

    pub(super) fn pid(&self) -> i32 {
        self.thread.as_raw()
    }

    /// Whether the thread is stopped before a system call that returns random numbers.
    pub(super) fn returns_random(&self) -> bool {
        self.call().returns_random()
    }

    /// Returns the system call that the thread is stopped before.
    pub(super) fn call(&self) -> Syscall {
        let user_regs_struct { rax, .. } = self.registers;
        Syscall::from_registers(&user_regs_struct { orig_rax: rax, ..self.registers })
    }

    /// Returns the address of free memory below the stack, with enough room for a path.
    pub(super) fn scratch(&self) -> u64 {
        scratch_address(&self.registers)
    }

    /// Stops tracing the process, and leaves it stopped until [`wake`](super::tracer::Tracer::wake) resumes it.
    pub(super) fn detach(self) -> io::Result<()> {
        kill(self.thread, Signal::SIGSTOP)?;
        Ok(ptrace::detach(self.thread, None)?)
    }
}

/// Returns the address of free memory below a thread's stack.
pub(super) fn scratch_address(registers: &user_regs_struct) -> u64 {
    (registers.rsp - SCRATCH_OFFSET) & !15
}
