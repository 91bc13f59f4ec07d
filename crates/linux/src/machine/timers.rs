//! Emulates the kernel timers of a process: alarm(2), setitimer(2), POSIX timers (timer_create(2)) and
//! timerfds.
//!
//! These timers expire in virtual time, so none of them is ever armed in the kernel.
//! Nothing in this module stops a thread or makes a system call: the scheduler carries out each [Expiry].

use nix::libc;
use rumormill_node::base::hash::IndexMap;

use super::clocks::VdsoClock;
use crate::ptrace::memory::{Memory, NANOS_PER_SECOND};
use crate::ptrace::signals::{Recipient, SignalInfo};
use crate::table::{ClockKind, KernelTimer, TimerCall, Timerfd};

#[derive(Clone, Debug, Default)]
pub(crate) struct KernelTimers {
    armed: IndexMap<KernelTimer, ArmedTimer>,
    /// POSIX timers (timer_create(2)) by id, whether armed or not.
    posix_timers: IndexMap<i32, PosixTimer>,
    next_posix_id: i32,
}

/// A running timer: its next deadline on its clock and its period, in nanoseconds.
/// A one-shot timer has an `interval` of 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ArmedTimer {
    clock: ClockKind,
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
    /// Number of periods that the last expiry has skipped.
    overruns: u64,
}

/// Effect of a timer that expires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Expiry {
    /// The process or a thread receives a signal with this `siginfo_t`.
    Signal { signal: i32, recipient: Recipient, info: Vec<u8> },
    /// The file gets this number of expirations, and becomes readable.
    File(Timerfd, u64),
    /// The program is not notified (SIGEV_NONE).
    Nothing,
}

// Raw system calls return an error as its negated errno.
const EFAULT: i64 = -(libc::EFAULT as i64);
const EINVAL: i64 = -(libc::EINVAL as i64);

impl KernelTimers {
    /// Emulates a timer system call, and returns its result.
    ///
    /// # Errors
    /// The negated errno for the program.
    pub(crate) fn emulate(
        &mut self,
        call: &TimerCall,
        memory: &Memory,
        clock: &VdsoClock,
    ) -> Result<i64, i64> {
        Ok(match *call {
            TimerCall::Alarm(seconds) => {
                let previous = self.remaining_time(ITIMER_REAL, clock).value;
                let spec = TimerSpec { value: seconds * NANOS_PER_SECOND, interval: 0 };
                self.arm(ITIMER_REAL, ClockKind::Monotonic, clock.read(ClockKind::Monotonic), spec);
                // alarm(2) returns whole seconds: rounded, but at least 1 if time is left.
                let seconds_left = (previous + NANOS_PER_SECOND / 2) / NANOS_PER_SECOND;
                seconds_left.max(u64::from(previous > 0)).cast_signed()
            }
            TimerCall::Set { timer, is_absolute, new_spec, old_spec, unit_nanos } => {
                let spec = TimerSpec::read(memory, new_spec, unit_nanos)?;
                let kind = match self.clock_of(timer)? {
                    // A jump of the wall clock moves only absolute deadlines.
                    ClockKind::Wall if !is_absolute => ClockKind::Monotonic,
                    kind => kind,
                };

                let previous = self.remaining_time(timer, clock);
                self.arm(timer, kind, if is_absolute { 0 } else { clock.read(kind) }, spec);
                previous.write(memory, old_spec, unit_nanos)?;
                0
            }
            TimerCall::Get { timer, address, unit_nanos } => {
                self.clock_of(timer)?;
                self.remaining_time(timer, clock).write(memory, address, unit_nanos)?;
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
            TimerCall::GetOverrun(id) => {
                self.posix_timers.get(&id).ok_or(EINVAL)?.overruns.min(i32::MAX as u64).cast_signed()
            }
        })
    }

    fn clock_of(&self, timer: KernelTimer) -> Result<ClockKind, i64> {
        Ok(match timer {
            ITIMER_REAL => ClockKind::Monotonic,
            KernelTimer::Itimer(_) => ClockKind::Cpu,
            KernelTimer::Posix(id) => self.posix_timers.get(&id).ok_or(EINVAL)?.clock,
            KernelTimer::File(timerfd) => timerfd.clock,
        })
    }

    /// Returns the earliest deadline, in nanoseconds of virtual time, and its timer.
    pub(crate) fn first_deadline(&self, clock: &VdsoClock) -> Option<(u64, KernelTimer)> {
        let deadline_of = |armed: &ArmedTimer| match armed.clock {
            // CPU time does not pass while the process waits.
            ClockKind::Cpu => (armed.deadline <= clock.read(ClockKind::Cpu)).then_some(0),
            kind => Some(clock.to_virtual_time(kind, armed.deadline)),
        };
        self.armed.iter().filter_map(|(timer, armed)| Some((deadline_of(armed)?, *timer))).min()
    }

    /// Expires a timer, and arms it again if it has an interval.
    /// Periods that are over, as after a pause, make a single expiry.
    pub(crate) fn expire(&mut self, timer: KernelTimer, clock: &VdsoClock) -> Expiry {
        let mut overruns = 0;
        if let Some(armed) = self.armed.swap_remove(&timer).filter(|armed| armed.interval > 0) {
            overruns = clock.read(armed.clock).saturating_sub(armed.deadline) / armed.interval;
            let deadline = armed.deadline.saturating_add(armed.interval.saturating_mul(overruns + 1));
            self.armed.insert(timer, ArmedTimer { deadline, ..armed });
        }

        if let KernelTimer::Posix(id) = timer
            && let Some(posix_timer) = self.posix_timers.get_mut(&id)
        {
            posix_timer.overruns = overruns;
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
            KernelTimer::File(timerfd) => Expiry::File(timerfd, overruns + 1),
        }
    }

    pub(crate) fn is_armed(&self, timer: KernelTimer) -> bool {
        self.armed.contains_key(&timer)
    }

    pub(crate) fn disarm(&mut self, timer: KernelTimer) {
        self.armed.swap_remove(&timer);
    }

    /// Deletes the POSIX timers, as exec does. Timerfds and interval timers survive an exec.
    pub(crate) fn on_exec(&mut self) {
        self.armed.retain(|timer, _| !matches!(timer, KernelTimer::Posix(_)));
        self.posix_timers.clear();
    }

    /// Arms a timer to expire when its clock shows `value` nanoseconds after `start`.
    /// A `value` of 0 disarms it, as in setitimer(2).
    fn arm(
        &mut self,
        timer: KernelTimer,
        clock: ClockKind,
        start: u64,
        TimerSpec { value, interval }: TimerSpec,
    ) {
        if value == 0 {
            self.disarm(timer);
        } else {
            self.armed.insert(timer, ArmedTimer { clock, deadline: start.saturating_add(value), interval });
        }
    }

    /// Returns a timer's remaining time and interval.
    /// An armed timer reports at least 1 ns, because 0 means disarmed.
    fn remaining_time(&self, timer: KernelTimer, clock: &VdsoClock) -> TimerSpec {
        let Some(armed) = self.armed.get(&timer) else { return TimerSpec::default() };
        TimerSpec {
            value: armed.deadline.saturating_sub(clock.read(armed.clock)).max(1),
            interval: armed.interval,
        }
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
        let nanos = |address| memory.read_valid_nanos(address, unit_nanos).map_err(|errno| -i64::from(errno));
        Ok(TimerSpec { interval: nanos(address)?, value: nanos(address + 16)? })
    }

    /// Writes a `struct itimerspec` (`unit_nanos` is 1) or `struct itimerval` (`unit_nanos` is 1,000), unless
    /// `address` is null.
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
    /// Reads a `struct sigevent`.
    /// A null address selects the default of timer_create(2): SIGALRM to the process, with `id` as its value.
    fn read(memory: &Memory, address: u64, clock: ClockKind, id: i32) -> Result<PosixTimer, i64> {
        if address == 0 {
            let value = u64::from(id.cast_unsigned());
            let recipient = Some(Recipient::Process);
            return Ok(PosixTimer { clock, signal: libc::SIGALRM, value, recipient, overruns: 0 });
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
        Ok(PosixTimer { clock, signal: word(8)?.cast_signed(), value, recipient, overruns: 0 })
    }
}
