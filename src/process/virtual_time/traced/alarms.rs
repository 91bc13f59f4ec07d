//! Timers of a process that send a signal or make a file readable: the timers of alarm(2), setitimer(2), timer_create(2) and
//! timerfd_create(2).
//!
//! These timers expire in virtual time, so none of them is ever armed in the kernel. Nothing in this module stops a thread or makes a
//! system call: the [tracer](super::tracer) carries out each [Expiry].

use std::collections::BTreeMap;

use super::memory::Memory;
use super::signals::Recipient;
use super::time::{ClockKind, VdsoClock};

/// All timers of a process.
#[derive(Clone, Debug, Default)]
pub(super) struct Alarms {
    armed: BTreeMap<KernelTimer, ArmedTimer>,
    /// Timers that were created with timer_create(2), by id.
    created: BTreeMap<i32, PosixTimer>,
    /// Id of the next created timer.
    next_id: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum KernelTimer {
    /// One of the three timers of setitimer(2), by its argument `which`. alarm(2) uses the first of these timers.
    OfProcess(u64),
    /// A timer of timer_create(2), by id.
    Created(i32),
    /// A timer of timerfd_create(2), by file descriptor.
    File(i32),
}

/// When a timer expires next, in virtual time, and the interval after that, in nanoseconds. With an interval of 0 the timer expires only
/// once.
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
    /// `None`: there is no signal, and the program polls the timer.
    recipient: Option<Recipient>,
}

/// A system call that concerns timers. The fields `new`, `old`, `address`, `event` and `id` are addresses in the memory of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AlarmCall {
    /// alarm(2): sets the first timer of the process, in seconds.
    SetSeconds(u64),
    /// Sets a timer to the time at `new`, and writes the remaining time to `old`. An address of 0 means that there is no such value.
    /// `unit`: unit of the fraction of a second in both values, in nanoseconds.
    Set {
        timer: KernelTimer,
        is_absolute: bool,
        new: u64,
        old: u64,
        unit: u64,
    },
    /// Writes the remaining time of a timer to `address`.
    Get {
        timer: KernelTimer,
        address: u64,
        unit: u64,
    },
    /// Creates a timer from the `struct sigevent` at `event`, and writes its id to `id`.
    Create {
        clock: ClockKind,
        event: u64,
        id: u64,
    },
    Delete(i32),
    /// Returns how often a timer has expired while its previous signal was still pending (timer_getoverrun(2)).
    Overruns(i32),
}

/// Result of a system call that concerns timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AlarmResult {
    Returns(i64),
    /// The kernel disarms the timerfd, so that its file descriptor is not readable until the timer expires in virtual time.
    Disarms,
}

/// Effect of a timer that expires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Expiry {
    /// The process or a thread receives a signal with this `siginfo_t`.
    Signal {
        signal: i32,
        recipient: Recipient,
        info: Vec<u8>,
    },
    /// The file with this descriptor becomes readable.
    File(i32),
    Nothing,
}

const SECOND: u64 = 1_000_000_000;

/// Error results of system calls.
const EFAULT: i64 = -14;
const EINVAL: i64 = -22;

impl Alarms {
    /// Carries out a system call that concerns timers. `file_clock` returns the clock of a timerfd, by file descriptor.
    pub(super) fn emulate(
        &mut self,
        call: &AlarmCall,
        memory: &Memory,
        clock: &VdsoClock,
        file_clock: impl FnOnce(i32) -> ClockKind,
    ) -> AlarmResult {
        self.try_emulate(call, memory, clock, file_clock).unwrap_or_else(AlarmResult::Returns)
    }

    fn try_emulate(
        &mut self,
        call: &AlarmCall,
        memory: &Memory,
        clock: &VdsoClock,
        file_clock: impl FnOnce(i32) -> ClockKind,
    ) -> Result<AlarmResult, i64> {
        let now = clock.now();
        let result = match *call {
            AlarmCall::SetSeconds(seconds) => {
                let previous = self.remaining(ALARM, now).value;
                self.arm(ALARM, now, TimerSpec { value: seconds * SECOND, interval: 0 });
                // alarm(2) returns whole seconds: rounded, but at least 1 if time is left.
                ((previous + SECOND / 2) / SECOND).max(u64::from(previous > 0)).cast_signed()
            }
            AlarmCall::Set { timer, is_absolute, new, old, unit } => {
                let mut time = TimerSpec::read(memory, new, unit)?;
                let clock_kind = match timer {
                    KernelTimer::OfProcess(_) => ClockKind::Monotonic,
                    KernelTimer::Created(id) => self.created.get(&id).ok_or(EINVAL)?.clock,
                    KernelTimer::File(fd) => file_clock(fd),
                };
                if is_absolute && time.value > 0 {
                    // A deadline in the past expires at once.
                    time.value = clock.to_virtual_time(clock_kind, time.value).saturating_sub(now).max(1);
                }
                let previous = self.remaining(timer, now);
                self.arm(timer, now, time);
                previous.write(memory, old, unit)?;
                if let KernelTimer::File(_) = timer {
                    return Ok(AlarmResult::Disarms);
                }
                0
            }
            AlarmCall::Get { timer, address, unit } => {
                self.remaining(timer, now).write(memory, address, unit)?;
                0
            }
            AlarmCall::Create { clock, event, id } => {
                let created = PosixTimer::read(memory, event, clock, self.next_id)?;
                memory.write(id, &self.next_id.to_le_bytes()).map_err(|_| EFAULT)?;
                self.created.insert(self.next_id, created);
                self.next_id += 1;
                0
            }
            AlarmCall::Delete(id) => {
                self.armed.remove(&KernelTimer::Created(id));
                self.created.remove(&id).map(|_| 0).ok_or(EINVAL)?
            }
            AlarmCall::Overruns(id) => self.created.get(&id).map(|_| 0).ok_or(EINVAL)?,
        };
        Ok(AlarmResult::Returns(result))
    }

    /// Returns the timers of a fork of the process. The fork has a single thread, whose id is `pid`.
    pub(super) fn for_fork(&self, pid: i32) -> Alarms {
        let mut alarms = self.clone();
        let recipients = alarms.created.values_mut().filter_map(|created| created.recipient.as_mut());
        for recipient in recipients.filter(|recipient| matches!(recipient, Recipient::Thread(_))) {
            *recipient = Recipient::Thread(pid);
        }
        alarms
    }

    /// Returns the timer that expires first, and its deadline in virtual time.
    pub(super) fn first_deadline(&self) -> Option<(u64, KernelTimer)> {
        self.armed.iter().map(|(timer, armed)| (armed.deadline, *timer)).min()
    }

    /// Expires a timer, and arms it again if it has an interval.
    pub(super) fn expire(&mut self, timer: KernelTimer) -> Expiry {
        if let Some(ArmedTimer { deadline, interval }) = self.armed.remove(&timer)
            && interval > 0
        {
            self.armed.insert(timer, ArmedTimer { deadline: deadline + interval, interval });
        }
        match timer {
            KernelTimer::OfProcess(number) => {
                // SIGALRM, SIGVTALRM, SIGPROF
                const SIGNALS: [i32; 3] = [14, 26, 27];
                const SI_KERNEL: i32 = 128;
                let signal = SIGNALS[number as usize];
                let info = siginfo(signal, SI_KERNEL, 0, 0);
                Expiry::Signal { signal, recipient: Recipient::Process, info }
            }
            KernelTimer::Created(id) => match self.created.get(&id) {
                Some(PosixTimer { signal, value, recipient: Some(recipient), .. }) => {
                    const SI_TIMER: i32 = -2;
                    let info = siginfo(*signal, SI_TIMER, id, *value);
                    Expiry::Signal { signal: *signal, recipient: *recipient, info }
                }
                _ => Expiry::Nothing,
            },
            KernelTimer::File(fd) => Expiry::File(fd),
        }
    }

    /// Removes the timers of closed files, because their descriptors may be reused.
    pub(super) fn forget_closed(&mut self, is_open: impl Fn(i32) -> bool) {
        self.armed.retain(|timer, _| if let KernelTimer::File(fd) = timer { is_open(*fd) } else { true });
    }

    /// Updates the timers after exec: timers of timer_create(2) are deleted, and those of timerfd_create(2) and setitimer(2) stay.
    pub(super) fn on_exec(&mut self) {
        self.armed.retain(|timer, _| !matches!(timer, KernelTimer::Created(_)));
        self.created.clear();
    }

    /// Adapts all deadlines after virtual time has been reset to 0. `elapsed` is the virtual time before the reset, in nanoseconds.
    pub(super) fn rebase(&mut self, elapsed: u64) {
        self.armed.values_mut().for_each(|armed| armed.deadline = armed.deadline.saturating_sub(elapsed));
    }

    fn arm(&mut self, timer: KernelTimer, now: u64, TimerSpec { value, interval }: TimerSpec) {
        if value == 0 {
            self.armed.remove(&timer);
        } else {
            self.armed.insert(timer, ArmedTimer { deadline: now.saturating_add(value), interval });
        }
    }

    fn remaining(&self, timer: KernelTimer, now: u64) -> TimerSpec {
        let Some(armed) = self.armed.get(&timer) else { return TimerSpec::default() };
        TimerSpec { value: armed.deadline.saturating_sub(now).max(1), interval: armed.interval }
    }
}

/// The timer of alarm(2).
const ALARM: KernelTimer = KernelTimer::OfProcess(0);

/// The value of a timer, in nanoseconds: the time until it expires, and the interval after that.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct TimerSpec {
    value: u64,
    interval: u64,
}

impl TimerSpec {
    /// Reads a `struct itimerspec` or `struct itimerval`, both of which begin with the interval.
    fn read(memory: &Memory, address: u64, unit: u64) -> Result<TimerSpec, i64> {
        if address == 0 {
            return Ok(TimerSpec::default());
        }
        let nanos = |address| memory.read_nanos(address, unit).ok_or(EFAULT);
        Ok(TimerSpec { interval: nanos(address)?, value: nanos(address + 16)? })
    }

    fn write(self, memory: &Memory, address: u64, unit: u64) -> Result<(), i64> {
        if address == 0 {
            return Ok(());
        }
        let [interval, value] =
            [self.interval, self.value].map(|nanos| [nanos / SECOND, nanos % SECOND / unit]);
        memory.write_words(address, &[interval, value].concat()).map_err(|_| EFAULT)
    }
}

impl PosixTimer {
    /// Reads a `struct sigevent`. If the address is 0, the process receives SIGALRM with the timer's id as its value.
    fn read(memory: &Memory, address: u64, clock: ClockKind, id: i32) -> Result<PosixTimer, i64> {
        if address == 0 {
            let value = u64::from(id.cast_unsigned());
            return Ok(PosixTimer { clock, signal: 14, value, recipient: Some(Recipient::Process) });
        }
        let word = |offset| memory.read_u32(address + offset).ok_or(EFAULT);
        let recipient = match word(12)? {
            0 => Some(Recipient::Process),
            1 => None,
            4 => Some(Recipient::Thread(word(16)?.cast_signed())),
            _ => return Err(EINVAL),
        };
        let value = u64::from(word(0)?) | u64::from(word(4)?) << 32;
        Ok(PosixTimer { clock, signal: word(8)?.cast_signed(), value, recipient })
    }
}

/// Returns the `siginfo_t` of a timer's signal.
fn siginfo(signal: i32, code: i32, timer: i32, value: u64) -> Vec<u8> {
    /// Size of `siginfo_t`, in bytes.
    const SIZE: usize = 128;
    let mut info: Vec<u8> =
        [signal, 0, code, 0, timer, 0].iter().flat_map(|word| word.to_le_bytes()).collect();
    info.extend(value.to_le_bytes());
    info.resize(SIZE, 0);
    info
}
