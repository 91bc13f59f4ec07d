//! System calls of traced threads: what a thread waits for and until when, and whether it asks for the time, random numbers or its process
//! id. Numbers and arguments are those of Linux on x86-64.

use nix::libc::user_regs_struct;

use super::memory::Memory;
use super::python_random::SEED_LENGTH;
use super::signals::Recipient;
use super::time::ClockKind;
use timers::{GETRUSAGE, TIMERS, TIMES};

mod timers;

/// A system call with its arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Syscall {
    number: i64,
    arguments: [u64; 6],
}

/// The timeout of a system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyscallTimeout {
    None,
    /// A duration in nanoseconds.
    After(u64),
    /// A deadline on a clock, in nanoseconds.
    At(ClockKind, u64),
}

/// Kind and position of a system call's timeout argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimeoutArgument {
    /// Pointer to the duration of a call that only sleeps. It must not be null.
    Sleeps(usize),
    /// Number of milliseconds.
    Millis(usize),
    /// Pointer to a duration, or null.
    Pointer(usize),
    /// The call has no timeout.
    None,
}

/// What a system call asks of the virtual environment. `address` is the address for the result. For calls that return a time it may be 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EnvironmentRequest {
    /// Random bytes. `is_for_malloc`: the C library uses them for its allocator, and the program never sees them.
    Random { address: u64, length: u64, is_for_malloc: bool },
    /// The time of a clock: seconds, and a fraction in units of `unit` nanoseconds.
    Time { clock: ClockKind, address: u64, unit: u64 },
    /// The time of a clock in seconds, which is also the result of the call.
    Seconds { clock: ClockKind, address: u64 },
    /// The process id.
    Pid,
    /// The CPU time of the process, in the format of times(2).
    CpuTime { address: u64 },
    /// The resource usage, in the format of getrusage(2). `is_own`: of the process itself, not of its children.
    Rusage { address: u64, is_own: bool },
}

const READ: i64 = 0;
const POLL: i64 = 7;
const SELECT: i64 = 23;
const NANOSLEEP: i64 = 35;
const RT_SIGTIMEDWAIT: i64 = 128;
const FUTEX: i64 = 202;
const CLOCK_NANOSLEEP: i64 = 230;
const EPOLL_WAIT: i64 = 232;
const PSELECT6: i64 = 270;
const PPOLL: i64 = 271;
const EPOLL_PWAIT: i64 = 281;
const EPOLL_PWAIT2: i64 = 441;

const SCHED_YIELD: i64 = 24;
const GETPID: i64 = 39;
const GETTIMEOFDAY: i64 = 96;
const TIME: i64 = 201;
const CLOCK_GETTIME: i64 = 228;
const GETRANDOM: i64 = 318;

/// System calls at which every program stops: those that ask for the time, random numbers or the process id, sleeps, calls for timers, and
/// calls after which a process [cannot be forked](Syscall::prevents_fork).
pub(super) fn trapped_calls() -> impl Iterator<Item = i64> {
    let environment = [GETPID, GETTIMEOFDAY, TIME, CLOCK_GETTIME, GETRANDOM, NANOSLEEP];
    environment.into_iter().chain(TIMERS).chain(PREVENT_FORK)
}

/// System calls whose first argument is a process id. In this order: kill, setpgid, getpgid, getsid, rt_sigqueueinfo, the four of the
/// scheduler, sched_setaffinity, sched_getaffinity, tgkill, rt_tgsigqueueinfo, prlimit64, pidfd_open.
pub(super) const PID_CALLS: [i64; 15] =
    [62, 109, 121, 124, 129, 142, 143, 144, 145, 203, 204, 234, 297, 302, 434];

/// System calls at which the threads of a [scheduled](super::scheduler) program stop: those that wait for time or for another thread, wake
/// a thread, or send a signal. In this order: sched_yield, kill, rt_sigqueueinfo, tkill, futex, clock_nanosleep, tgkill, rt_tgsigqueueinfo.
pub(super) const SCHEDULER_CALLS: [i64; 8] =
    [SCHED_YIELD, KILL, RT_SIGQUEUEINFO, TKILL, FUTEX, CLOCK_NANOSLEEP, TGKILL, RT_TGSIGQUEUEINFO];

const KILL: i64 = 62;
const RT_SIGQUEUEINFO: i64 = 129;
const TKILL: i64 = 200;
const TGKILL: i64 = 234;
const RT_TGSIGQUEUEINFO: i64 = 297;

const CLONE: i64 = 56;
const CLOSE: i64 = 3;
const LSEEK: i64 = 8;
const OPENAT: i64 = 257;
const DUP3: i64 = 292;

const EVENTFD: i64 = 290;

/// System calls that start a thread or a process, or open something that a forked process would share. In this order: pipe, socket,
/// socketpair, clone, fork, vfork, epoll_create, inotify_init, signalfd, timerfd_create, signalfd4, epoll_create1, pipe2, inotify_init1,
/// memfd_create, io_uring_setup, clone3. An eventfd is not shared, because each fork gets a new one.
const PREVENT_FORK: [i64; 17] =
    [22, 41, 53, CLONE, 57, 58, 213, 253, 282, 283, 289, 291, 293, 294, 319, 425, 435];

/// The calls in `PREVENT_FORK` whose effect cannot be undone by closing a file: clone, fork, vfork, memfd_create, io_uring_setup, clone3.
const PREVENT_FORK_FOREVER: [i64; 6] = [CLONE, 57, 58, 319, 425, 435];

/// Arguments of getrandom(2) in the first call of glibc: 8 bytes, without blocking (GRND_NONBLOCK). glibc uses them for its allocator only.
const MALLOC_RANDOM_ARGS: [u64; 2] = [8, 1];

/// System calls that write. A thread that is blocked in such a call continues as soon as the simulator has read the output.
const WRITES: [i64; 6] = [1, 18, 20, 44, 46, 307];

/// The futex operation FUTEX_WAIT. Its timeout is a duration, while other futex operations take a deadline.
const FUTEX_WAIT: u64 = 0;
/// Flags of futex operations: for a private futex, and for deadlines on the wall clock.
const FUTEX_PRIVATE: u64 = 128;
const FUTEX_CLOCK_REALTIME: u64 = 256;
/// The futex operation FUTEX_LOCK_PI. Its deadline is always on the wall clock.
const FUTEX_LOCK_PI: u64 = 6;
const TIMER_ABSTIME: u64 = 1;

impl Syscall {
    /// Parses /proc/PID/task/TID/syscall: the number, six arguments and two more fields, which are ignored. Returns `None` if the thread is
    /// running or in no system call.
    pub(super) fn parse(text: &str) -> Option<Syscall> {
        let mut words = text.split_ascii_whitespace();
        let number = words.next()?.parse().ok()?;
        let mut arguments = [0; 6];
        for argument in &mut arguments {
            *argument = u64::from_str_radix(words.next()?.trim_start_matches("0x"), 16).ok()?;
        }
        Some(Syscall { number, arguments })
    }

    /// Returns the system call that a thread is about to make.
    pub(super) fn from_registers(registers: &user_regs_struct) -> Syscall {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = *registers;
        Syscall { number: registers.orig_rax.cast_signed(), arguments: [rdi, rsi, rdx, r10, r8, r9] }
    }

    pub(super) fn arguments(&self) -> [u64; 6] {
        self.arguments
    }

    /// Whether this is a futex call.
    pub(super) fn is_futex(&self) -> bool {
        self.number == FUTEX
    }

    /// Whether the call only sleeps.
    pub(super) fn is_sleep(&self) -> bool {
        matches!(self.number, NANOSLEEP | CLOCK_NANOSLEEP)
    }

    /// Whether the [scheduler](super::scheduler) handles the call.
    pub(super) fn is_scheduler_call(&self) -> bool {
        self.number == NANOSLEEP || SCHEDULER_CALLS.contains(&self.number)
    }

    /// Returns the recipient of the signal that the call sends, if it is in the process `pid`.
    pub(super) fn recipient(&self, pid: i32) -> Option<Recipient> {
        let [first, second, ..] = self.arguments.map(|argument| argument as i32);
        match self.number {
            // Values up to 0 mean a process group.
            KILL | RT_SIGQUEUEINFO => (first == pid || first <= 0).then_some(Recipient::Process),
            TKILL => Some(Recipient::Thread(first)),
            TGKILL | RT_TGSIGQUEUEINFO => Some(Recipient::Thread(second)),
            _ => None,
        }
    }

    /// Whether the call yields the processor.
    pub(super) fn is_yield(&self) -> bool {
        self.number == SCHED_YIELD
    }

    /// Builds a call that installs a seccomp filter for all threads of the process. `program` is the address of its `struct sock_fprog`.
    pub(super) fn add_filter(program: u64) -> Syscall {
        const SECCOMP: i64 = 317;
        const SET_MODE_FILTER: u64 = 1;
        const FOR_ALL_THREADS: u64 = 1;
        Syscall { number: SECCOMP, arguments: [SET_MODE_FILTER, FOR_ALL_THREADS, program, 0, 0, 0] }
    }

    /// Returns the number of the system call, in the form in which a register contains it.
    pub(super) fn number(&self) -> u64 {
        self.number.cast_unsigned()
    }

    /// Builds a call that forks the process. The new process has the same parent as the original.
    pub(super) fn fork() -> Syscall {
        const CLONE_PARENT: u64 = 0x8000;
        const SIGCHLD: u64 = 17;
        Syscall { number: CLONE, arguments: [CLONE_PARENT | SIGCHLD, 0, 0, 0, 0, 0] }
    }

    /// Builds a call that makes the process the leader of a new process group.
    pub(super) fn new_process_group() -> Syscall {
        const SETPGID: i64 = 109;
        Syscall { number: SETPGID, arguments: [0; 6] }
    }

    /// Builds a call that opens a file. `path` is the address of its path. The file gets the lowest free descriptor.
    pub(super) fn open(path: u64, flags: u64) -> Syscall {
        const AT_FDCWD: i64 = -100;
        Syscall { number: OPENAT, arguments: [AT_FDCWD.cast_unsigned(), path, flags, 0, 0, 0] }
    }

    /// Builds a call that creates an eventfd. It gets the lowest free descriptor.
    pub(super) fn open_eventfd(count: u64, flags: u64) -> Syscall {
        Syscall { number: EVENTFD, arguments: [count, flags, 0, 0, 0, 0] }
    }

    pub(super) fn close(fd: u64) -> Syscall {
        Syscall { number: CLOSE, arguments: [fd, 0, 0, 0, 0, 0] }
    }

    /// Builds a call that duplicates a file descriptor to another number.
    pub(super) fn duplicate(fd: u64, new_fd: u64, flags: u64) -> Syscall {
        Syscall { number: DUP3, arguments: [fd, new_fd, flags, 0, 0, 0] }
    }

    /// Builds a call that sets the position in a file.
    pub(super) fn seek(fd: u64, offset: u64) -> Syscall {
        Syscall { number: LSEEK, arguments: [fd, offset, 0, 0, 0, 0] }
    }

    /// Whether the process cannot be forked after this call, because the process then has more threads, or would share a resource
    /// with the new process.
    pub(super) fn prevents_fork(&self) -> bool {
        PREVENT_FORK.contains(&self.number)
    }

    /// Whether the call only opens a file. The process may close this file soon, and can then be forked again.
    pub(super) fn only_opens(&self) -> bool {
        PREVENT_FORK.contains(&self.number) && !PREVENT_FORK_FOREVER.contains(&self.number)
    }

    /// Whether the call returns random numbers that depend on the seed of the run.
    pub(super) fn returns_random(&self) -> bool {
        self.number == GETRANDOM && !self.is_for_malloc()
    }

    /// Whether the call returns the random bytes with which Python seeds a generator.
    pub(super) fn seeds_python(&self) -> bool {
        self.number == GETRANDOM && self.arguments[1] == SEED_LENGTH
    }

    /// Whether the call returns as many random bytes as Ruby's hash function has for its salt (`hash_salt` in Ruby's random.c).
    pub(super) fn salts_ruby(&self) -> bool {
        const SALT_LENGTH: u64 = 24;
        self.number == GETRANDOM && self.arguments[1] == SALT_LENGTH
    }

    fn is_for_malloc(&self) -> bool {
        self.arguments[1..3] == MALLOC_RANDOM_ARGS
    }

    /// Returns what the call asks of the virtual environment, if anything.
    pub(super) fn environment_request(&self) -> Option<EnvironmentRequest> {
        let [first, second, ..] = self.arguments;
        match self.number {
            GETPID => Some(EnvironmentRequest::Pid),
            GETRANDOM => Some(EnvironmentRequest::Random {
                address: first,
                length: second,
                is_for_malloc: self.is_for_malloc(),
            }),
            CLOCK_GETTIME => {
                Some(EnvironmentRequest::Time { clock: ClockKind::from_id(first), address: second, unit: 1 })
            }
            GETTIMEOFDAY => {
                Some(EnvironmentRequest::Time { clock: ClockKind::Wall, address: first, unit: 1_000 })
            }
            TIME => Some(EnvironmentRequest::Seconds { clock: ClockKind::Wall, address: first }),
            TIMES => Some(EnvironmentRequest::CpuTime { address: first }),
            GETRUSAGE => {
                const CHILDREN: i32 = -1;
                Some(EnvironmentRequest::Rusage { address: second, is_own: first as i32 != CHILDREN })
            }
            _ => None,
        }
    }

    /// If the first argument is the process id `from`, returns this call with the process id `to` instead.
    pub(super) fn replace_pid(&self, from: u64, to: u64) -> Option<Syscall> {
        let has_pid = PID_CALLS.contains(&self.number) && self.arguments[0] == from;
        has_pid.then(|| self.with_argument(0, to))
    }

    /// Returns the timeout of the call. Reads it from `memory` if an argument points to it.
    pub(super) fn timeout(&self, memory: &Memory) -> SyscallTimeout {
        let [first, second, ..] = self.arguments;
        let nanos = |index: usize, unit| match self.arguments[index] {
            0 => None,
            pointer => memory.read_nanos(pointer, unit),
        };
        let after = |nanos: Option<u64>| nanos.map_or(SyscallTimeout::None, SyscallTimeout::After);
        match (self.timeout_argument(), self.number) {
            (TimeoutArgument::None, _) => SyscallTimeout::None,
            (TimeoutArgument::Millis(index), _) => match self.arguments[index] as u32 as i32 {
                ..0 => SyscallTimeout::None,
                millis => SyscallTimeout::After(u64::from(millis.unsigned_abs()) * 1_000_000),
            },
            (_, SELECT) => after(nanos(4, 1_000)),
            (_, NANOSLEEP) => after(nanos(0, 1)),
            (_, CLOCK_NANOSLEEP) if second & TIMER_ABSTIME == 0 => after(nanos(2, 1)),
            (_, CLOCK_NANOSLEEP) => nanos(2, 1)
                .map_or(SyscallTimeout::None, |time| SyscallTimeout::At(ClockKind::from_id(first), time)),
            (_, FUTEX) if second & !(FUTEX_PRIVATE | FUTEX_CLOCK_REALTIME) == FUTEX_WAIT => {
                after(nanos(3, 1))
            }
            (_, FUTEX) => {
                let is_wall_clock =
                    second & FUTEX_CLOCK_REALTIME != 0 || second & !FUTEX_PRIVATE == FUTEX_LOCK_PI;
                let clock = if is_wall_clock { ClockKind::Wall } else { ClockKind::Monotonic };
                nanos(3, 1).map_or(SyscallTimeout::None, |time| SyscallTimeout::At(clock, time))
            }
            (TimeoutArgument::Pointer(index), _) => after(nanos(index, 1)),
            (TimeoutArgument::Sleeps(_), _) => SyscallTimeout::None,
        }
    }

    /// Whether the call has a timeout.
    pub(super) fn has_timeout(&self) -> bool {
        match self.timeout_argument() {
            TimeoutArgument::None => false,
            TimeoutArgument::Millis(index) => (self.arguments[index] as i32) >= 0,
            TimeoutArgument::Sleeps(index) | TimeoutArgument::Pointer(index) => self.arguments[index] != 0,
        }
    }

    /// Returns which argument is the timeout.
    pub(super) fn timeout_argument(&self) -> TimeoutArgument {
        match self.number {
            NANOSLEEP => TimeoutArgument::Sleeps(0),
            CLOCK_NANOSLEEP => TimeoutArgument::Sleeps(2),
            POLL => TimeoutArgument::Millis(2),
            EPOLL_WAIT | EPOLL_PWAIT => TimeoutArgument::Millis(3),
            SELECT | PSELECT6 => TimeoutArgument::Pointer(4),
            PPOLL | RT_SIGTIMEDWAIT => TimeoutArgument::Pointer(2),
            FUTEX | EPOLL_PWAIT2 => TimeoutArgument::Pointer(3),
            _ => TimeoutArgument::None,
        }
    }

    /// Returns the call with another value for one argument.
    pub(super) fn with_argument(&self, argument: usize, value: u64) -> Syscall {
        let mut call = *self;
        call.arguments[argument] = value;
        call
    }

    /// Writes the arguments to the registers of a thread that is about to make a system call. Does not change the number of that call.
    pub(super) fn write_arguments(&self, registers: &mut user_regs_struct) {
        let [rdi, rsi, rdx, r10, r8, r9] = self.arguments;
        *registers = user_regs_struct { rdi, rsi, rdx, r10, r8, r9, ..*registers };
    }

    /// Whether the call may be the wait for the next input line.
    pub(super) fn reads_input(&self) -> bool {
        (self.number == READ && self.arguments[0] == 0)
            || matches!(
                self.number,
                POLL | SELECT | PSELECT6 | PPOLL | EPOLL_WAIT | EPOLL_PWAIT | EPOLL_PWAIT2
            )
    }

    /// Whether the call writes, and so ends as soon as the simulator has read the output.
    pub(super) fn is_write(&self) -> bool {
        WRITES.contains(&self.number)
    }

    /// Returns the signal that the call sends. Only valid for calls that have a [`recipient`](Syscall::recipient).
    pub(super) fn signal(&self) -> Option<u32> {
        let [_, second, third, ..] = self.arguments.map(|argument| argument as u32);
        let signal = if [TGKILL, RT_TGSIGQUEUEINFO].contains(&self.number) { third } else { second };
        (1..=64).contains(&signal).then_some(signal)
    }

    /// For a call that sends a signal to the process, returns a call that sends this signal only to the main thread.
    pub(super) fn for_main_thread(&self, pid: i32) -> Option<Syscall> {
        let [_, signal, info, ..] = self.arguments;
        let pid = u64::from(pid.cast_unsigned());
        let number = match self.number {
            KILL => TGKILL,
            RT_SIGQUEUEINFO => RT_TGSIGQUEUEINFO,
            _ => return None,
        };
        Some(Syscall { number, arguments: [pid, pid, signal, info, 0, 0] })
    }

    /// Returns the address for the remaining time of a sleep that a signal interrupts.
    pub(super) fn remainder_address(&self) -> Option<u64> {
        let [_, second, _, fourth, ..] = self.arguments;
        let address = match self.number {
            NANOSLEEP => second,
            CLOCK_NANOSLEEP if second & TIMER_ABSTIME == 0 => fourth,
            _ => 0,
        };
        (address != 0).then_some(address)
    }

    /// Builds a call that queues a signal for the process or one of its threads. `info` is the address of its `siginfo_t`.
    pub(super) fn queue_signal(pid: i32, recipient: Recipient, signal: i32, info: u64) -> Syscall {
        let [pid, signal] = [pid, signal].map(|number| u64::from(number.cast_unsigned()));
        match recipient {
            Recipient::Process => {
                Syscall { number: RT_SIGQUEUEINFO, arguments: [pid, signal, info, 0, 0, 0] }
            }
            Recipient::Thread(thread) => {
                let thread = u64::from(thread.cast_unsigned());
                Syscall { number: RT_TGSIGQUEUEINFO, arguments: [pid, thread, signal, info, 0, 0] }
            }
        }
    }

    /// Whether this is a call of nanosleep(2), with which Go's monitor thread sleeps between its checks.
    pub(super) fn is_nanosleep(&self) -> bool {
        self.number == NANOSLEEP
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_syscall_file_of_proc_is_parsed() {
        let text = "232 0x4 0x7ffd2a 0x3 0x1f4 0x0 0x0 0x7ffd28 0x7f51\n";
        let call = Syscall::parse(text).unwrap();
        assert_eq!(
            (call.number, call.arguments[3], call.timeout_argument()),
            (232, 500, TimeoutArgument::Millis(3))
        );
        assert_eq!(Syscall::parse("running\n"), None);
        assert_eq!(Syscall::parse("-1 0x7ffd2a 0x7f51\n"), None, "the thread is in no system call");
    }
}
