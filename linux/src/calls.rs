//! Classifies and decodes the system calls of traced threads: which calls are trapped, what they wait for, and their timeouts. Arguments
//! are those of Linux on x86-64.

use nix::libc::{self, user_regs_struct};

use crate::machine::clocks::{ClockKind, MAX_CLOCK_ID};
use crate::machine::python_random::SEED_BYTES;
use crate::ptrace::memory::Memory;
use crate::ptrace::signals::Recipient;

mod files;
mod host;
mod ids;
mod timers;
mod transfers;
mod waits;

pub(crate) use files::{CallPath, PathUse, list_file_traps};
pub(crate) use host::{FileName, GAP_CALLS, HostCall, NewTime, StatLayout};
use host::{HOST_CALLS, USER_CALLS};
pub(crate) use ids::{Condition, ID_TRAPS, IdInput, IdKind, IdOutput, PathArgument, find_credentials};
pub(crate) use transfers::Splice;
pub(crate) use waits::{Awaited, Interest};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Syscall {
    pub(crate) number: i64,
    pub(crate) arguments: [u64; 6],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SyscallTimeout {
    None,
    /// A duration in nanoseconds.
    After(u64),
    /// A deadline on a clock, in nanoseconds.
    At(ClockKind, u64),
}

/// A system call that the virtual environment emulates. `address` points to the result buffer, and may be null in time queries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EnvironmentRequest {
    /// Random bytes.
    Random { address: u64, length: u64 },
    /// The time of a clock: seconds, and a fraction in units of `unit_nanos` nanoseconds.
    Time { clock: ClockKind, address: u64, unit_nanos: u64 },
    /// The time of the wall clock in seconds, which time(2) also returns as its result.
    Seconds { address: u64 },
    /// The CPU time of the process, in the format of times(2).
    CpuTime { address: u64 },
    /// The resource usage, in the format of getrusage(2). If `is_for_children`, the call asks for the usage of child processes.
    Rusage { address: u64, is_for_children: bool },
}

/// Calls that the simulator emulates or must observe.
#[rustfmt::skip]
const EMULATED_CALLS: &[i64] = &[
    libc::SYS_gettimeofday, libc::SYS_time, libc::SYS_clock_gettime, libc::SYS_getrandom,
    libc::SYS_getrusage, libc::SYS_times, libc::SYS_nanosleep, libc::SYS_clock_nanosleep,
    libc::SYS_sched_yield, libc::SYS_exit, libc::SYS_getitimer, libc::SYS_setitimer, libc::SYS_alarm,
    libc::SYS_timer_create, libc::SYS_timer_settime, libc::SYS_timer_gettime, libc::SYS_timer_getoverrun,
    libc::SYS_timer_delete, libc::SYS_timerfd_settime, libc::SYS_timerfd_gettime,
    libc::SYS_timerfd_create, libc::SYS_signalfd, libc::SYS_signalfd4,
];

/// Calls that read from a file.
#[rustfmt::skip]
const READ_CALLS: &[i64] = &[
    libc::SYS_read, libc::SYS_readv, libc::SYS_pread64, libc::SYS_preadv, libc::SYS_preadv2,
];

/// Calls that wait for any of several files.
#[rustfmt::skip]
const POLL_CALLS: &[i64] = &[
    libc::SYS_poll, libc::SYS_ppoll, libc::SYS_select, libc::SYS_pselect6, libc::SYS_epoll_wait,
    libc::SYS_epoll_pwait, libc::SYS_epoll_pwait2,
];

/// Other calls that often block. The [watchdog](crate::ptrace::watchdog) finds threads that block in a call that is not trapped.
#[rustfmt::skip]
const WAIT_CALLS: &[i64] = &[
    libc::SYS_futex, libc::SYS_recvfrom, libc::SYS_recvmsg, libc::SYS_recvmmsg, libc::SYS_accept,
    libc::SYS_accept4, libc::SYS_wait4, libc::SYS_waitid, libc::SYS_pause, libc::SYS_rt_sigsuspend,
    libc::SYS_rt_sigtimedwait, libc::SYS_writev, libc::SYS_sendmsg, libc::SYS_sendto,
    libc::SYS_semtimedop, libc::SYS_mq_timedsend, libc::SYS_mq_timedreceive, libc::SYS_io_getevents,
    SYS_IO_PGETEVENTS, libc::SYS_futex_waitv, SYS_FUTEX_WAKE, SYS_FUTEX_WAIT, SYS_FUTEX_REQUEUE,
];

// Calls that the C library has no name for.
const SYS_IO_PGETEVENTS: i64 = 333;
pub(crate) const SYS_FUTEX_WAKE: i64 = 454;
pub(crate) const SYS_FUTEX_WAIT: i64 = 455;
pub(crate) const SYS_FUTEX_REQUEUE: i64 = 456;

/// Calls that send a signal.
#[rustfmt::skip]
pub(crate) const SIGNAL_CALLS: &[i64] = &[
    libc::SYS_kill, libc::SYS_tkill, libc::SYS_tgkill, libc::SYS_rt_sigqueueinfo,
    libc::SYS_rt_tgsigqueueinfo, libc::SYS_pidfd_send_signal,
];

/// Calls that are trapped whatever their arguments are.
pub(crate) const ALWAYS_TRAPPED: &[&[i64]] = &[
    READ_CALLS,
    POLL_CALLS,
    WAIT_CALLS,
    EMULATED_CALLS,
    SIGNAL_CALLS,
    REPLACE_FD_CALLS,
    HOST_CALLS,
    USER_CALLS,
];

/// Calls other than close(2) that close descriptors.
const REPLACE_FD_CALLS: &[i64] = &[libc::SYS_dup2, libc::SYS_dup3, libc::SYS_close_range];

/// The highest descriptor for which close(2) is trapped. Some programs close every possible descriptor, which may be a million.
pub(crate) const MAX_WATCHED_FD: u32 = 4_095;

/// The calls, with their second argument, that ask for signals about a file: F_SETOWN, F_SETOWN_EX, F_SETLEASE, F_NOTIFY, FIOSETOWN and
/// SIOCSPGRP.
#[rustfmt::skip]
pub(crate) const FILE_SIGNAL_REQUESTS: &[(i64, u64)] = &[
    (libc::SYS_fcntl, 8), (libc::SYS_fcntl, 15), (libc::SYS_fcntl, 1_024), (libc::SYS_fcntl, 1_026),
    (libc::SYS_ioctl, 0x8901), (libc::SYS_ioctl, 0x8902),
];

/// PIPE_BUF: the maximum size of an atomic write to a pipe. Only longer writes are trapped.
pub const ATOMIC_WRITE_BYTES: u64 = 4_096;

/// The `prot` flags with which the code of shared libraries is mapped. mmap(2) is trapped only with these flags.
pub(crate) const CODE_PROTECTION: u64 = (libc::PROT_READ | libc::PROT_EXEC) as u64;

impl Syscall {
    /// Creates a call. Missing arguments are 0.
    pub(crate) fn new(number: i64, arguments: &[u64]) -> Syscall {
        Syscall { number, arguments: std::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0)) }
    }

    /// Returns the system call that a thread is about to make.
    pub(crate) fn from_registers(registers: &user_regs_struct) -> Syscall {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = *registers;
        Syscall { number: registers.orig_rax.cast_signed(), arguments: [rdi, rsi, rdx, r10, r8, r9] }
    }

    /// Writes the arguments to the registers of a thread that is about to make a system call. Does not change the call number.
    pub(crate) fn write_arguments(&self, registers: &mut user_regs_struct) {
        let [rdi, rsi, rdx, r10, r8, r9] = self.arguments;
        *registers = user_regs_struct { rdi, rsi, rdx, r10, r8, r9, ..*registers };
    }

    pub(crate) fn with_argument(&self, index: usize, value: u64) -> Syscall {
        let mut call = *self;
        call.arguments[index] = value;
        call
    }

    /// Returns whether the call returns the random bytes with which Python seeds a generator.
    pub(crate) fn seeds_python(&self) -> bool {
        self.number == libc::SYS_getrandom && self.arguments[1] == SEED_BYTES
    }

    /// Decodes a query for the time, random bytes or resource usage. Returns `None` for any other call.
    pub(crate) fn environment_request(&self) -> Option<EnvironmentRequest> {
        use EnvironmentRequest::{CpuTime, Random, Rusage, Seconds, Time};
        const RUSAGE_CHILDREN: i32 = -1;
        let [arg0, arg1, ..] = self.arguments;
        Some(match self.number {
            libc::SYS_getrandom => Random { address: arg0, length: arg1 },
            libc::SYS_clock_gettime if arg0 as i32 <= MAX_CLOCK_ID => {
                Time { clock: ClockKind::from_id(arg0), address: arg1, unit_nanos: 1 }
            }
            libc::SYS_gettimeofday => Time { clock: ClockKind::Wall, address: arg0, unit_nanos: 1_000 },
            libc::SYS_time => Seconds { address: arg0 },
            libc::SYS_times => CpuTime { address: arg0 },
            libc::SYS_getrusage if (RUSAGE_CHILDREN..=libc::RUSAGE_THREAD).contains(&(arg0 as i32)) => {
                Rusage { address: arg1, is_for_children: arg0 as i32 == RUSAGE_CHILDREN }
            }
            _ => return None,
        })
    }

    /// Builds a call that queues a signal for the process or one of its threads. `info_address` is the address of its `siginfo_t`.
    pub(crate) fn queue_signal(pid: i32, recipient: Recipient, signal: i32, info_address: u64) -> Syscall {
        let [pid, signal] = [pid, signal].map(|number| u64::from(number.cast_unsigned()));
        match recipient {
            Recipient::Process => Syscall::new(libc::SYS_rt_sigqueueinfo, &[pid, signal, info_address]),
            Recipient::Thread(thread) => {
                let thread = u64::from(thread.cast_unsigned());
                Syscall::new(libc::SYS_rt_tgsigqueueinfo, &[pid, thread, signal, info_address])
            }
        }
    }

    /// Builds a call that sets and gets the action of a signal. Either address may be null.
    pub(crate) fn signal_action(signal: i32, new_address: u64, old_address: u64) -> Syscall {
        Syscall::new(libc::SYS_rt_sigaction, &[signal as u64, new_address, old_address, 8])
    }

    /// Returns which argument of one of the [`SIGNAL_CALLS`] is the signal.
    pub(crate) fn signal_index(&self) -> usize {
        if matches!(self.number, libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo) { 2 } else { 1 }
    }

    /// Turns a call that signals the process `pid` into a call that signals only its main thread. Returns the signal and the new call.
    pub(crate) fn redirect_to_main_thread(&self, pid: i32) -> Option<(i32, Syscall)> {
        const MAX_SIGNAL: u64 = 64;
        let [target, signal, info, ..] = self.arguments;
        let number = match self.number {
            libc::SYS_kill => libc::SYS_tgkill,
            libc::SYS_rt_sigqueueinfo => libc::SYS_rt_tgsigqueueinfo,
            _ => return None,
        };
        let is_valid = target as i32 == pid && (1..=MAX_SIGNAL).contains(&signal);
        is_valid.then(|| (signal as i32, Syscall::new(number, &[target, target, signal, info])))
    }

    /// Returns whether the [filter](crate::filter) stops a thread at this call.
    pub(crate) fn is_trapped(&self) -> bool {
        match (self.number, self.arguments) {
            (libc::SYS_write, [_, _, length, ..]) => length > ATOMIC_WRITE_BYTES,
            (libc::SYS_mmap, [_, _, protection, ..]) => protection == CODE_PROTECTION,
            (libc::SYS_close, [fd, ..]) => fd as u32 <= MAX_WATCHED_FD,
            _ if self.requests_file_signals() || self.gap_name().is_some() => true,
            (number, _) => {
                ALWAYS_TRAPPED.iter().any(|calls| calls.contains(&number)) || self.is_trapped_for_ids()
            }
        }
    }

    pub(crate) fn is_trapped_for_ids(&self) -> bool {
        ID_TRAPS.iter().any(|(number, condition)| *number == self.number && condition.holds_for(self))
    }

    /// Returns the address and the length of each buffer into which a call reads.
    pub(crate) fn read_buffers(&self, memory: &Memory) -> Vec<[u64; 2]> {
        let [_, address, count, ..] = self.arguments;
        match self.number {
            libc::SYS_readv | libc::SYS_preadv | libc::SYS_preadv2 => {
                memory.read_buffers(address, count).unwrap_or_default()
            }
            _ => vec![[address, count]],
        }
    }

    /// Returns the position at which a call reads, unless that is the position of the file.
    pub(crate) fn read_position(&self) -> Option<u64> {
        let has_position = matches!(self.number, libc::SYS_pread64 | libc::SYS_preadv | libc::SYS_preadv2);
        Some(self.arguments[3]).filter(|position| has_position && *position != u64::MAX)
    }

    pub(crate) fn is_read(&self) -> bool {
        READ_CALLS.contains(&self.number)
    }

    pub(crate) fn may_block(&self) -> bool {
        let is_in = |calls: &[i64]| calls.contains(&self.number);
        self.number == libc::SYS_write || is_in(READ_CALLS) || is_in(POLL_CALLS) || is_in(WAIT_CALLS)
    }

    pub(crate) fn is_sleep(&self) -> bool {
        matches!(self.number, libc::SYS_nanosleep | libc::SYS_clock_nanosleep)
    }

    /// Returns whether the call is a sleep, or waits for an empty set of files.
    pub(crate) fn is_pure_sleep(&self) -> bool {
        match (self.number, self.arguments) {
            (libc::SYS_select | libc::SYS_pselect6, [fd_count, ..]) => fd_count == 0,
            (libc::SYS_poll | libc::SYS_ppoll, [_, fd_count, ..]) => fd_count == 0,
            _ => self.is_sleep(),
        }
    }

    /// Returns whether the call reads stdin, or polls files that may include stdin.
    pub(crate) fn may_wait_for_input(&self) -> bool {
        (self.is_read() && self.arguments[0] == 0)
            || (POLL_CALLS.contains(&self.number) && !self.is_pure_sleep())
    }

    /// Returns the call's timeout pointer, and the nanoseconds per sub-second unit: 1 for a `timespec`, 1,000 for a `timeval`.
    fn timeout_address(&self) -> Option<(u64, u64)> {
        let (index, unit_nanos) = match self.number {
            libc::SYS_nanosleep => (0, 1),
            libc::SYS_clock_nanosleep | libc::SYS_ppoll | libc::SYS_rt_sigtimedwait => (2, 1),
            libc::SYS_futex | libc::SYS_epoll_pwait2 | libc::SYS_semtimedop => (3, 1),
            libc::SYS_futex_waitv => (3, 1),
            libc::SYS_pselect6 | libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive => (4, 1),
            libc::SYS_io_getevents | SYS_IO_PGETEVENTS | SYS_FUTEX_WAIT => (4, 1),
            libc::SYS_select => (4, 1_000),
            _ => return None,
        };
        (self.arguments[index] != 0).then_some((self.arguments[index], unit_nanos))
    }

    /// Returns the timeout argument of poll(2) or epoll_wait(2). `None` for other calls, and for a negative (infinite) timeout.
    fn timeout_millis(&self) -> Option<u64> {
        let index = match self.number {
            libc::SYS_poll => 2,
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait => 3,
            _ => return None,
        };
        u64::try_from(self.arguments[index] as i32).ok()
    }

    pub(crate) fn has_timeout(&self) -> bool {
        self.timeout_address().is_some() || self.timeout_millis().is_some()
    }

    /// Returns the timeout of the call. `memory` is needed for calls that pass their timeout by pointer.
    pub(crate) fn timeout(&self, memory: &Memory) -> SyscallTimeout {
        let nanos_in_memory =
            self.timeout_address().and_then(|(address, unit_nanos)| memory.read_nanos(address, unit_nanos));
        let Some(nanos) = nanos_in_memory.or(self.timeout_millis().map(|millis| millis * 1_000_000)) else {
            return SyscallTimeout::None;
        };
        let flags = self.arguments[1] as i32;
        match (self.number, flags & libc::FUTEX_CMD_MASK) {
            (libc::SYS_clock_nanosleep, _) if flags & libc::TIMER_ABSTIME != 0 => {
                SyscallTimeout::At(ClockKind::from_id(self.arguments[0]), nanos)
            }
            (libc::SYS_futex, operation) if operation != libc::FUTEX_WAIT => {
                let is_wall_clock =
                    flags & libc::FUTEX_CLOCK_REALTIME != 0 || operation == libc::FUTEX_LOCK_PI;
                SyscallTimeout::At(if is_wall_clock { ClockKind::Wall } else { ClockKind::Monotonic }, nanos)
            }
            (libc::SYS_futex_waitv, _) => SyscallTimeout::At(ClockKind::from_id(self.arguments[4]), nanos),
            (SYS_FUTEX_WAIT, _) => SyscallTimeout::At(ClockKind::from_id(self.arguments[5]), nanos),
            (libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive, _) => {
                SyscallTimeout::At(ClockKind::Wall, nanos)
            }
            _ => SyscallTimeout::After(nanos),
        }
    }

    /// Returns the call's result after a timeout. For select(2), also clears the descriptor sets, as the kernel would.
    pub(crate) fn complete_as_timed_out(&self, memory: &Memory) -> i64 {
        match self.number {
            libc::SYS_connect => (-libc::EINPROGRESS).into(),
            libc::SYS_futex | libc::SYS_futex_waitv | SYS_FUTEX_WAIT => (-libc::ETIMEDOUT).into(),
            libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive => (-libc::ETIMEDOUT).into(),
            libc::SYS_io_getevents | SYS_IO_PGETEVENTS => 0,
            libc::SYS_select | libc::SYS_pselect6 => {
                self.clear_select_sets(memory).map_or((-libc::EFAULT).into(), |()| 0)
            }
            number if self.is_sleep() || POLL_CALLS.contains(&number) => 0,
            _ => (-libc::EAGAIN).into(),
        }
    }

    /// Returns the address to which the call writes its remaining time, and the nanoseconds per sub-second unit.
    pub(crate) fn remaining_time_address(&self) -> Option<(u64, u64)> {
        let is_relative = self.arguments[1] as i32 & libc::TIMER_ABSTIME == 0;
        let address = match (self.number, self.arguments) {
            (libc::SYS_nanosleep, [_, remainder, ..]) => remainder,
            (libc::SYS_clock_nanosleep, [_, _, _, remainder, ..]) if is_relative => remainder,
            (libc::SYS_select | libc::SYS_pselect6 | libc::SYS_ppoll, _) => return self.timeout_address(),
            _ => 0,
        };
        (address != 0).then_some((address, 1))
    }
}
