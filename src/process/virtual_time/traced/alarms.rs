//! Emulates the kernel timers of a process: alarm(2), setitimer(2), POSIX timers (timer_create(2)) and timerfds.
//!
//! These timers expire in virtual time, so none of them is ever armed in the kernel. Nothing in this module stops a thread or makes a
//! system call: the [tracer](super::tracer) carries out each [Expiry].

use nix::libc;

use super::memory::Memory;
use super::signals::{Recipient, SignalInfo};
use super::time::{ClockKind, NANOS_PER_SECOND, VdsoClock};
use crate::base::hash::IndexMap;

#[derive(Clone, Debug, Default)]
pub(super) struct KernelTimers {
    armed: IndexMap<KernelTimer, ArmedTimer>,
    /// POSIX timers (timer_create(2)) by id, whether armed or not.
    posix_timers: IndexMap<i32, PosixTimer>,
    next_posix_id: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum KernelTimer {
    /// An interval timer of setitimer(2): ITIMER_REAL (0), ITIMER_VIRTUAL (1) or ITIMER_PROF (2).
    Itimer(u64),
    /// A timer of timer_create(2), by id.
    Posix(i32),
    /// A timer of timerfd_create(2), by file descriptor.
    File(i32),
}

/// A running timer: its next deadline in virtual time and its period, in nanoseconds. A one-shot timer has an `interval` of 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ArmedTimer {
    deadline: u64,
    interval: u64,
}

/// Arguments of timer_create(2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PosixTimer {
    clock: ClockKind,
    signal: i32,
    /// `sigev_value`, which the program receives with the signal.
    value: u64,
    /// `None` for SIGEV_NONE: no signal is sent, and the program polls the timer.
    recipient: Option<Recipient>,
}

/// A decoded timer system call. The fields `new_spec`, `old_spec`, `address`, `event` and `id` are addresses in the traced process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimerCall {
    /// alarm(2): arms ITIMER_REAL to expire in this many seconds.
    Alarm(u64),
    /// setitimer(2), timer_settime(2) or timerfd_settime(2). `new_spec` points to the new setting, and `old_spec` receives the previous
    /// setting. Both may be null. `unit_nanos` is 1 for a `timespec` and 1,000 for a `timeval`.
    Set { timer: KernelTimer, is_absolute: bool, new_spec: u64, old_spec: u64, unit_nanos: u64 },
    /// Writes the remaining time of a timer to `address`.
    Get { timer: KernelTimer, address: u64, unit_nanos: u64 },
    /// Creates a timer from the `struct sigevent` at `event`, and writes its id to `id`.
    Create { clock: ClockKind, event: u64, id: u64 },
    /// timer_delete(2) for the POSIX timer with this id.
    Delete(i32),
    /// timer_getoverrun(2) for the POSIX timer with this id. The emulation always reports 0 overruns.
    GetOverrun(i32),
}

/// Result of an emulated timer system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimerCallResult {
    Returns(i64),
    /// The tracer must disarm the real timerfd, so that it is not readable until the timer expires in virtual time.
    DisarmTimerfd,
}

/// Effect of a timer that expires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Expiry {
    /// The process or a thread receives a signal with this `siginfo_t`.
    Signal { signal: i32, recipient: Recipient, info: Vec<u8> },
    /// The file with this descriptor becomes readable.
    File(i32),
    /// The program is not notified (SIGEV_NONE).
    Nothing,
}

// Raw system calls return an error as its negated errno.
const EFAULT: i64 = -(libc::EFAULT as i64);
const EINVAL: i64 = -(libc::EINVAL as i64);

impl KernelTimers {
    /// Emulates a timer system call. `timerfd_clock` returns the clock of a timerfd, given its file descriptor.
    ///
    /// # Errors
    /// The negated errno for the program.
    pub(super) fn emulate(
        &mut self,
        call: &TimerCall,
        memory: &Memory,
        clock: &VdsoClock,
        timerfd_clock: impl FnOnce(i32) -> ClockKind,
    ) -> Result<TimerCallResult, i64> {
        let now = clock.now();
        let result = match *call {
            TimerCall::Alarm(seconds) => {
                let previous = self.remaining_time(ITIMER_REAL, now).value;
                self.arm(ITIMER_REAL, now, TimerSpec { value: seconds * NANOS_PER_SECOND, interval: 0 });
                // alarm(2) returns whole seconds: rounded, but at least 1 if time is left.
                let seconds_left = (previous + NANOS_PER_SECOND / 2) / NANOS_PER_SECOND;
                seconds_left.max(u64::from(previous > 0)).cast_signed()
            }
            TimerCall::Set { timer, is_absolute, new_spec, old_spec, unit_nanos } => {
                let mut spec = TimerSpec::read(memory, new_spec, unit_nanos)?;
                let clock_kind = match timer {
                    KernelTimer::Itimer(_) => ClockKind::Monotonic,
                    KernelTimer::Posix(id) => self.posix_timers.get(&id).ok_or(EINVAL)?.clock,
                    KernelTimer::File(fd) => timerfd_clock(fd),
                };
                if is_absolute && spec.value > 0 {
                    // Make the deadline relative. One in the past becomes 1 ns, because 0 would disarm the timer.
                    spec.value = clock.to_virtual_time(clock_kind, spec.value).saturating_sub(now).max(1);
                }
                let previous = self.remaining_time(timer, now);
                self.arm(timer, now, spec);
                previous.write(memory, old_spec, unit_nanos)?;
                if let KernelTimer::File(_) = timer {
                    return Ok(TimerCallResult::DisarmTimerfd);
                }
                0
            }
            TimerCall::Get { timer, address, unit_nanos } => {
                self.remaining_time(timer, now).write(memory, address, unit_nanos)?;
                0
            }
            TimerCall::Create { clock, event, id } => {
                let timer = PosixTimer::read(memory, event, clock, self.next_posix_id)?;
                memory.write(id, &self.next_posix_id.to_le_bytes()).map_err(|_| EFAULT)?;
                self.posix_timers.insert(self.next_posix_id, timer);
                self.next_posix_id += 1;
                0
            }
            TimerCall::Delete(id) => {
                self.armed.swap_remove(&KernelTimer::Posix(id));
                self.posix_timers.swap_remove(&id).map(|_| 0).ok_or(EINVAL)?
            }
            TimerCall::GetOverrun(id) => self.posix_timers.get(&id).map(|_| 0).ok_or(EINVAL)?,
        };
        Ok(TimerCallResult::Returns(result))
    }

    /// Returns the earliest deadline, in nanoseconds of virtual time, and its timer.
    pub(super) fn first_deadline(&self) -> Option<(u64, KernelTimer)> {
        self.armed.iter().map(|(timer, armed)| (armed.deadline, *timer)).min()
    }

    /// Expires a timer, and arms it again if it has an interval.
    pub(super) fn expire(&mut self, timer: KernelTimer) -> Expiry {
        if let Some(ArmedTimer { deadline, interval }) = self.armed.swap_remove(&timer)
            && interval > 0
        {
            self.armed.insert(timer, ArmedTimer { deadline: deadline + interval, interval });
        }
        match timer {
            KernelTimer::Itimer(itimer) => {
                let signal = [libc::SIGALRM, libc::SIGVTALRM, libc::SIGPROF][itimer as usize];
                let info = SignalInfo::of_timer(signal, libc::SI_KERNEL, 0, 0).to_bytes();
                Expiry::Signal { signal, recipient: Recipient::Process, info }
            }
            KernelTimer::Posix(id) => match self.posix_timers.get(&id) {
                Some(PosixTimer { signal, value, recipient: Some(recipient), .. }) => {
                    let info = SignalInfo::of_timer(*signal, libc::SI_TIMER, id, *value).to_bytes();
                    Expiry::Signal { signal: *signal, recipient: *recipient, info }
                }
                _ => Expiry::Nothing,
            },
            KernelTimer::File(fd) => Expiry::File(fd),
        }
    }

    /// Removes the timers of closed files, because their descriptors may be reused.
    pub(super) fn remove_closed_timerfds(&mut self, is_open: impl Fn(i32) -> bool) {
        self.armed.retain(|timer, _| if let KernelTimer::File(fd) = timer { is_open(*fd) } else { true });
    }

    /// Deletes the POSIX timers, as exec does. Timerfds and interval timers survive an exec.
    pub(super) fn on_exec(&mut self) {
        self.armed.retain(|timer, _| !matches!(timer, KernelTimer::Posix(_)));
        self.posix_timers.clear();
    }

    /// Subtracts `elapsed` nanoseconds from all deadlines. Called when virtual time is reset to 0.
    pub(super) fn rebase(&mut self, elapsed: u64) {
        self.armed.values_mut().for_each(|armed| armed.deadline = armed.deadline.saturating_sub(elapsed));
    }

    /// Arms a timer to expire `value` nanoseconds after `now`. A `value` of 0 disarms it, as in setitimer(2).
    fn arm(&mut self, timer: KernelTimer, now: u64, TimerSpec { value, interval }: TimerSpec) {
        if value == 0 {
            self.armed.swap_remove(&timer);
        } else {
            self.armed.insert(timer, ArmedTimer { deadline: now.saturating_add(value), interval });
        }
    }

    /// Returns a timer's remaining time and interval. An armed timer reports at least 1 ns, because 0 means disarmed.
    fn remaining_time(&self, timer: KernelTimer, now: u64) -> TimerSpec {
        let Some(armed) = self.armed.get(&timer) else { return TimerSpec::default() };
        TimerSpec { value: armed.deadline.saturating_sub(now).max(1), interval: armed.interval }
    }
}

/// The timer of alarm(2).
const ITIMER_REAL: KernelTimer = KernelTimer::Itimer(0);

/// The setting of a timer, in nanoseconds. It first expires after `value`, and then every `interval`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct TimerSpec {
    value: u64,
    interval: u64,
}

impl TimerSpec {
    /// Reads a `struct itimerspec` or `struct itimerval`, both of which begin with the interval.
    fn read(memory: &Memory, address: u64, unit_nanos: u64) -> Result<TimerSpec, i64> {
        if address == 0 {
            return Ok(TimerSpec::default());
        }
        let nanos = |address| memory.read_nanos(address, unit_nanos).ok_or(EFAULT);
        Ok(TimerSpec { interval: nanos(address)?, value: nanos(address + 16)? })
    }

    /// Writes a `struct itimerspec` (`unit_nanos` is 1) or `struct itimerval` (`unit_nanos` is 1,000), unless `address` is null.
    fn write(self, memory: &Memory, address: u64, unit_nanos: u64) -> Result<(), i64> {
        if address == 0 {
            return Ok(());
        }
        let to_words = |nanos| [nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND / unit_nanos];
        memory
            .write_words(address, &[to_words(self.interval), to_words(self.value)].concat())
            .map_err(|_| EFAULT)
    }
}

impl PosixTimer {
    /// Reads a `struct sigevent`. A null address selects the default of timer_create(2): SIGALRM to the process, with `id` as its value.
    fn read(memory: &Memory, address: u64, clock: ClockKind, id: i32) -> Result<PosixTimer, i64> {
        if address == 0 {
            let (value, recipient) = (u64::from(id.cast_unsigned()), Some(Recipient::Process));
            return Ok(PosixTimer { clock, signal: libc::SIGALRM, value, recipient });
        }
        // Byte offsets: `sigev_value` at 0, `sigev_signo` at 8, `sigev_notify` at 12, the thread id at 16.
        let word = |offset| memory.read_u32(address + offset).ok_or(EFAULT);
        let recipient = match word(12)?.cast_signed() {
            libc::SIGEV_SIGNAL => Some(Recipient::Process),
            libc::SIGEV_NONE => None,
            libc::SIGEV_THREAD_ID => Some(Recipient::Thread(word(16)?.cast_signed())),
            _ => return Err(EINVAL),
        };
        let value = u64::from(word(0)?) | u64::from(word(4)?) << 32;
        Ok(PosixTimer { clock, signal: word(8)?.cast_signed(), value, recipient })
    }
}
