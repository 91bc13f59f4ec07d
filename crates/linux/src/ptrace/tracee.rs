//! A traced thread: its ptrace stops, its registers, and the injection of system calls.
//!
//! Requests fail only if the thread has been killed.
//! Such errors are ignored, because the next wait reports the end of the thread.

use std::io;
use std::mem::offset_of;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::sync::atomic::Ordering;

use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rustix::io::retry_on_intr;
use rustix::process::{PidfdFlags, PidfdGetfdFlags, WaitOptions, pidfd_getfd, pidfd_open, waitpid};

mod injection;

pub(crate) use injection::Injection;

use super::memory::{BorrowedBytes, Memory, encode_words};
use super::signals::SignalInfo;
use crate::STOP_COUNTS;
use crate::table::Syscall;

/// A traced thread, by the kernel's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tracee(pub(crate) i32);

/// Why a thread has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TraceStop {
    /// At the entry of a system call that the filter traps.
    Trapped,
    /// At the entry or the exit of any system call, after [`Tracee::resume_until_call`].
    Syscall,
    /// After [`Tracee::interrupt`], or for job control.
    Interrupted,
    /// Before the delivery of this signal.
    Signal(i32),
    /// After the thread has started another thread or a process.
    Spawned { child: Tracee, is_vfork: bool },
    /// After execve(2) has loaded a new program.
    Exec,
    /// The thread has ended.
    Exited(ExitStatus),
}

/// The ptrace options: report exec, new threads and processes, and trapped calls; kill the traced processes
/// if the simulator ends.
const OPTIONS: Options = Options::PTRACE_O_TRACEEXEC
    .union(Options::PTRACE_O_TRACECLONE)
    .union(Options::PTRACE_O_TRACEFORK)
    .union(Options::PTRACE_O_TRACEVFORK)
    .union(Options::PTRACE_O_TRACESECCOMP)
    .union(Options::PTRACE_O_TRACESYSGOOD)
    .union(Options::PTRACE_O_EXITKILL);

/// ERESTARTSYS: the kernel restarts the interrupted call, unless a signal handler without SA_RESTART runs.
pub(crate) const RESTART_AFTER_HANDLER: i64 = -512;
/// ERESTARTNOINTR: the kernel always restarts the interrupted call.
pub(crate) const RESTART_ALWAYS: i64 = -513;
/// ERESTARTNOHAND: the kernel restarts the interrupted call, unless any signal handler runs.
pub(crate) const RESTART_WITHOUT_HANDLER: i64 = -514;
/// ERESTART_RESTARTBLOCK: the kernel continues the interrupted call with its original deadline in real time.
const RESTART_WITH_REAL_DEADLINE: i64 = -516;
const INTERRUPTED: i64 = -libc::EINTR as i64;

/// Length of the `syscall` instruction, in bytes.
const SYSCALL_INSTRUCTION_BYTES: u64 = 2;

/// Size of the x86-64 red zone: the bytes below the stack pointer that the program may be using.
const RED_ZONE_BYTES: u64 = 128;

/// Returns whether a thread is stopped before the kernel has begun its system call.
/// At that point `rax` holds -ENOSYS.
pub(crate) fn is_at_entry(registers: &user_regs_struct) -> bool {
    registers.orig_rax.cast_signed() >= 0 && registers.rax.cast_signed() == -i64::from(libc::ENOSYS)
}

/// Returns whether a thread was interrupted in a system call that had to wait.
pub(crate) fn would_block(registers: &user_regs_struct) -> bool {
    let codes = [INTERRUPTED, RESTART_AFTER_HANDLER, RESTART_WITHOUT_HANDLER, RESTART_WITH_REAL_DEADLINE];
    registers.orig_rax.cast_signed() >= 0 && codes.contains(&registers.rax.cast_signed())
}

/// Returns the result with which the kernel marks a call that a signal has interrupted (signal(7)).
pub(crate) fn restart_code(call: &Syscall) -> i64 {
    if call.is_file_poll() || call.has_timeout() { RESTART_WITHOUT_HANDLER } else { RESTART_AFTER_HANDLER }
}

impl Tracee {
    /// Starts to trace a process that SIGSTOP has stopped. It stays stopped until it is resumed.
    pub(crate) fn seize(pid: i32) -> io::Result<Tracee> {
        let tracee = Tracee(pid);
        ptrace::seize(tracee.pid(), OPTIONS)?;
        tracee.wait();
        kill(tracee.pid(), Signal::SIGCONT)?;
        Ok(tracee)
    }

    fn pid(self) -> Pid {
        Pid::from_raw(self.0)
    }

    /// Waits for the next stop.
    pub(crate) fn wait(self) -> TraceStop {
        let result = retry_on_intr(|| waitpid(rustix::process::Pid::from_raw(self.0), WaitOptions::empty()));
        STOP_COUNTS.stops.fetch_add(1, Ordering::Relaxed);
        let Ok(Some((_, status))) = result else {
            return TraceStop::Exited(ExitStatus::from_raw(libc::SIGKILL));
        };
        let Some(signal) = status.stopping_signal() else {
            return TraceStop::Exited(ExitStatus::from_raw(status.as_raw()));
        };

        // The upper bits of the status hold the ptrace event.
        // PTRACE_O_TRACESYSGOOD marks syscall stops with 0x80.
        match status.as_raw() >> 16 {
            0 if signal == libc::SIGTRAP | 0x80 => TraceStop::Syscall,
            0 => TraceStop::Signal(signal),
            libc::PTRACE_EVENT_SECCOMP => TraceStop::Trapped,
            libc::PTRACE_EVENT_EXEC => TraceStop::Exec,
            libc::PTRACE_EVENT_STOP => TraceStop::Interrupted,
            event => {
                let Ok(child) = ptrace::getevent(self.pid()) else { return TraceStop::Interrupted };
                let is_vfork = event == libc::PTRACE_EVENT_VFORK;
                TraceStop::Spawned { child: Tracee(child as i32), is_vfork }
            }
        }
    }

    /// Reaps the thread if it is a zombie, without blocking.
    pub(crate) fn reap(self) {
        _ = waitpid(rustix::process::Pid::from_raw(self.0), WaitOptions::NOHANG);
    }

    /// Resumes the thread. It receives `signal`, unless that is 0 or a real-time signal.
    pub(crate) fn resume(self, signal: i32) {
        _ = ptrace::cont(self.pid(), Signal::try_from(signal).ok());
    }

    /// As [`resume`](Tracee::resume), but the thread stops at the next entry or exit of a system call.
    pub(crate) fn resume_until_call(self, signal: i32) {
        _ = ptrace::syscall(self.pid(), Signal::try_from(signal).ok());
    }

    /// Executes one instruction if `signal` is 0, and otherwise enters the handler of that standard signal.
    /// The thread stops with SIGTRAP.
    pub(crate) fn step(self, signal: i32) -> TraceStop {
        _ = ptrace::step(self.pid(), Signal::try_from(signal).ok());
        self.wait()
    }

    /// Returns the signal before which the thread is stopped.
    pub(crate) fn signal_info(self) -> io::Result<SignalInfo> {
        SignalInfo::from_own(&ptrace::getsiginfo(self.pid())?).ok_or(io::ErrorKind::NotFound.into())
    }

    /// Requests another stop, which occurs before the thread blocks or leaves the kernel.
    pub(crate) fn interrupt(self) {
        _ = ptrace::interrupt(self.pid());
    }

    pub(crate) fn registers(self) -> Option<user_regs_struct> {
        ptrace::getregs(self.pid()).ok()
    }

    /// Returns the registers of x87 and SSE. `nix` can read them only with glibc.
    pub(crate) fn vector_registers(self) -> Option<Vec<u32>> {
        #[cfg(target_env = "gnu")]
        return ptrace::getregset::<ptrace::regset::NT_PRFPREG>(self.pid())
            .ok()
            .map(|all| [&all.st_space[..], &all.xmm_space].concat());
        #[cfg(not(target_env = "gnu"))]
        None
    }

    pub(crate) fn set_registers(self, registers: user_regs_struct) {
        _ = ptrace::setregs(self.pid(), registers);
    }

    fn set_register(self, offset: usize, value: i64) {
        _ = ptrace::write_user(self.pid(), offset as ptrace::AddressType, value);
    }

    /// Sets the result of the thread's system call.
    /// Also sets the call number to -1, so that the kernel neither begins nor restarts it.
    pub(crate) fn set_result(self, result: i64) {
        self.set_register(offset_of!(user_regs_struct, rax), result);
        self.set_register(offset_of!(user_regs_struct, orig_rax), -1);
    }

    /// Changes the number and the arguments of the thread's system call.
    pub(crate) fn replace_call(self, call: &Syscall) {
        let Some(mut registers) = self.registers() else { return };
        call.write_arguments(&mut registers);
        self.set_registers(user_regs_struct { orig_rax: call.number.cast_unsigned(), ..registers });
    }

    /// Changes the arguments of the thread's system call.
    pub(crate) fn replace_arguments(self, call: &Syscall) {
        let Some(mut registers) = self.registers() else { return };
        call.write_arguments(&mut registers);
        self.set_registers(registers);
    }

    /// Makes sure that the kernel repeats an interrupted call from its beginning, unless a signal handler
    /// runs.
    pub(crate) fn prepare_restart(self, registers: &user_regs_struct) {
        if matches!(registers.rax.cast_signed(), INTERRUPTED | RESTART_WITH_REAL_DEADLINE) {
            self.set_restart_code(RESTART_WITHOUT_HANDLER);
        }
    }

    /// Marks a call that has begun as interrupted, with a code that tells the kernel when to restart it.
    pub(crate) fn set_restart_code(self, code: i64) {
        self.set_register(offset_of!(user_regs_struct, rax), code);
    }

    /// Skips the thread's system call for now, and marks it as interrupted with `code`, so that the kernel
    /// restarts it when the thread resumes. Does nothing if the call has begun.
    pub(crate) fn postpone_call(self, code: i64) {
        let Some(registers) = self.registers().filter(is_at_entry) else { return };
        self.set_result(0);
        self.stop_outside_call(user_regs_struct { rax: code.cast_unsigned(), ..registers });
    }

    /// Moves the thread from a syscall stop to a PTRACE_INTERRUPT stop, then sets its registers.
    /// From there the kernel can restart a call.
    fn stop_outside_call(self, registers: user_regs_struct) {
        self.interrupt();
        self.resume(0);
        self.wait();
        self.set_registers(registers);
    }

    /// Returns the address of `length` unused bytes on the thread's stack, aligned to 16.
    /// They are free only while the thread is stopped.
    pub(crate) fn scratch_address(self, length: usize) -> u64 {
        self.registers().map_or(0, |registers| (registers.rsp - RED_ZONE_BYTES - length as u64) & !15)
    }

    /// Puts `data` below the thread's stack.
    /// What lies there is restored, because the stacks of Go and of coroutines are tiny and adjacent.
    pub(crate) fn put_on_stack(self, memory: &Memory, data: &[u8]) -> io::Result<BorrowedBytes> {
        memory.borrow_bytes(self.scratch_address(data.len()), data)
    }

    /// Returns whether the thread stands just behind a `syscall` instruction.
    /// A thread that spins may stand anywhere.
    pub(crate) fn is_behind_call(self, memory: &Memory) -> bool {
        let code = self
            .registers()
            .and_then(|registers| memory.read(registers.rip - SYSCALL_INSTRUCTION_BYTES, 2).ok());
        code.is_some_and(|code| code == [0x0f, 0x05])
    }

    /// Injects seccomp(2), which adds a filter to all threads of the process and to its later children.
    pub(crate) fn inject_filter(self, memory: &Memory, instructions: &[u64]) -> io::Result<()> {
        // A `struct sock_fprog`, followed by its instructions.
        let address = self.scratch_address(size_of::<libc::sock_fprog>() + size_of_val(instructions));
        let header = [instructions.len() as u64, address + size_of::<libc::sock_fprog>() as u64];
        let program = self.put_on_stack(memory, &encode_words(&[&header[..], instructions].concat()))?;
        let arguments =
            [libc::SECCOMP_SET_MODE_FILTER.into(), libc::SECCOMP_FILTER_FLAG_TSYNC, program.address];

        // Any other result is the id of a thread that has a filter of its own.
        let result = self.inject(&Syscall::new(libc::SYS_seccomp, &arguments))?;
        if result == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(libc::ESRCH)) }
    }

    /// Injects `call` into a thread that is stopped in a system call.
    /// The original call is left as interrupted, ready to restart.
    ///
    /// # Errors
    /// The error of the call, or an error if the thread has ended.
    pub(crate) fn inject(self, call: &Syscall) -> io::Result<i64> {
        let mut saved_registers = ptrace::getregs(self.pid())?;
        let has_not_begun = is_at_entry(&saved_registers);
        if has_not_begun {
            saved_registers.rax = restart_code(&Syscall::from_registers(&saved_registers)).cast_unsigned();
        }
        let mut injection =
            Injection::new(self, saved_registers.rip - SYSCALL_INSTRUCTION_BYTES, saved_registers);
        let result = if has_not_begun { injection.call_instead(call) } else { injection.call(call) };
        injection.finish().and(result)
    }
}

/// Returns the registers with which a thread executes its `syscall` instruction again.
fn rewind_to_syscall(registers: user_regs_struct) -> user_regs_struct {
    let user_regs_struct { orig_rax, rip, .. } = registers;
    user_regs_struct { rax: orig_rax, orig_rax: u64::MAX, rip: rip - SYSCALL_INSTRUCTION_BYTES, ..registers }
}

/// A single-threaded process that is held just before a system call.
/// Other calls can be injected in the meantime.
#[derive(Debug)]
pub(crate) struct StoppedBeforeCall {
    pub(crate) tracee: Tracee,
    registers: user_regs_struct,
}

impl StoppedBeforeCall {
    /// Takes a thread that is stopped at the entry of a system call.
    pub(crate) fn new(tracee: Tracee) -> Option<StoppedBeforeCall> {
        let registers = tracee.registers()?;
        Some(StoppedBeforeCall { tracee, registers: rewind_to_syscall(registers) })
    }

    /// Begins to inject other system calls.
    pub(crate) fn begin_injection(&self) -> Injection {
        Injection::new(self.tracee, self.registers.rip, self.registers)
    }

    /// Forks the process. The new process has the same parent, and is stopped before the same system call.
    pub(crate) fn fork(&self) -> io::Result<StoppedBeforeCall> {
        let flags = (libc::CLONE_PARENT | libc::SIGCHLD) as u64;
        let tracee = Tracee(self.begin_injection().call(&Syscall::new(libc::SYS_clone, &[flags]))? as i32);
        tracee.wait();
        Ok(StoppedBeforeCall { tracee, ..*self })
    }

    /// Stops tracing the process, and leaves it stopped for [`Tracee::seize`].
    pub(crate) fn detach(self) -> io::Result<()> {
        self.tracee.set_registers(self.registers);
        kill(self.tracee.pid(), Signal::SIGSTOP)?;
        Ok(ptrace::detach(self.tracee.pid(), None)?)
    }
}

/// Returns a copy of a file descriptor of another process.
pub(crate) fn duplicate_file(pid: i32, fd: u64) -> io::Result<UnixStream> {
    let process =
        pidfd_open(rustix::process::Pid::from_raw(pid).ok_or(io::ErrorKind::NotFound)?, PidfdFlags::empty())?;
    Ok(pidfd_getfd(process, fd as i32, PidfdGetfdFlags::empty())?.into())
}
