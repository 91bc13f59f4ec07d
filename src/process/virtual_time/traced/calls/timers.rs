//! System calls that set, read and create timers.

use super::Syscall;
use crate::process::virtual_time::traced::alarms::{AlarmCall, KernelTimer};
use crate::process::virtual_time::traced::time::ClockKind;

pub(super) const GETITIMER: i64 = 36;
pub(super) const ALARM: i64 = 37;
pub(super) const SETITIMER: i64 = 38;
pub(super) const GETRUSAGE: i64 = 98;
pub(super) const TIMES: i64 = 100;
pub(super) const TIMER_CREATE: i64 = 222;
pub(super) const TIMER_SETTIME: i64 = 223;
pub(super) const TIMER_GETTIME: i64 = 224;
pub(super) const TIMER_GETOVERRUN: i64 = 225;
pub(super) const TIMER_DELETE: i64 = 226;
pub(super) const TIMERFD_CREATE: i64 = 283;
pub(super) const TIMERFD_SETTIME: i64 = 286;
pub(super) const TIMERFD_GETTIME: i64 = 287;

/// System calls for timers, and those that return the CPU time of a process.
pub(super) const TIMERS: [i64; 12] = [
    GETITIMER,
    ALARM,
    SETITIMER,
    GETRUSAGE,
    TIMES,
    TIMER_CREATE,
    TIMER_SETTIME,
    TIMER_GETTIME,
    TIMER_GETOVERRUN,
    TIMER_DELETE,
    TIMERFD_SETTIME,
    TIMERFD_GETTIME,
];

impl Syscall {
    /// Returns what the call does with a timer, if anything.
    pub(in crate::process::virtual_time::traced) fn as_alarm_call(&self) -> Option<AlarmCall> {
        /// Maximum `which` of setitimer(2).
        const ITIMER_PROF: u64 = 2;
        const ABSOLUTE: u64 = 1;
        let [first, second, third, fourth, ..] = self.arguments;
        let id = first as i32;
        let set = |timer| AlarmCall::Set {
            timer,
            is_absolute: second & ABSOLUTE != 0,
            new: third,
            old: fourth,
            unit: 1,
        };
        match self.number {
            ALARM => Some(AlarmCall::SetSeconds(u64::from(first as u32))),
            SETITIMER if first <= ITIMER_PROF => Some(AlarmCall::Set {
                timer: KernelTimer::OfProcess(first),
                is_absolute: false,
                new: second,
                old: third,
                unit: 1_000,
            }),
            GETITIMER if first <= ITIMER_PROF => {
                Some(AlarmCall::Get { timer: KernelTimer::OfProcess(first), address: second, unit: 1_000 })
            }
            TIMER_CREATE => {
                Some(AlarmCall::Create { clock: ClockKind::from_id(first), event: second, id: third })
            }
            TIMER_SETTIME => Some(set(KernelTimer::Created(id))),
            TIMER_GETTIME => {
                Some(AlarmCall::Get { timer: KernelTimer::Created(id), address: second, unit: 1 })
            }
            TIMER_GETOVERRUN => Some(AlarmCall::Overruns(id)),
            TIMER_DELETE => Some(AlarmCall::Delete(id)),
            TIMERFD_SETTIME => Some(set(KernelTimer::File(id))),
            TIMERFD_GETTIME => {
                Some(AlarmCall::Get { timer: KernelTimer::File(id), address: second, unit: 1 })
            }
            _ => None,
        }
    }

    /// Builds a call that makes a timerfd expire. `ticks` is the address of the number of expirations that the program will read from the
    /// file.
    pub(in crate::process::virtual_time::traced) fn expire_timerfd(fd: i32, ticks: u64) -> Syscall {
        const IOCTL: i64 = 16;
        const TFD_IOC_SET_TICKS: u64 = 0x4008_5400;
        Syscall { number: IOCTL, arguments: [fd as u64, TFD_IOC_SET_TICKS, ticks, 0, 0, 0] }
    }

    /// Builds a call that sets a timerfd. `time` is the address of a `struct itimerspec`.
    pub(in crate::process::virtual_time::traced) fn set_timerfd(fd: i32, time: u64) -> Syscall {
        Syscall { number: TIMERFD_SETTIME, arguments: [fd as u64, 0, time, 0, 0, 0] }
    }

    /// Returns a copy of this timerfd_settime(2) call that only disarms the timer. `zeros` is an address of 32 zero bytes.
    pub(in crate::process::virtual_time::traced) fn to_disarm(&self, zeros: u64) -> Syscall {
        self.with_argument(2, zeros).with_argument(3, 0)
    }

    /// Whether the call creates a timer with a file descriptor.
    pub(in crate::process::virtual_time::traced) fn opens_timer(&self) -> bool {
        self.number == TIMERFD_CREATE
    }
}
