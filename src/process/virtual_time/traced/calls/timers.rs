//! System calls that set, read and create timers.

use nix::libc;

use super::Syscall;
use crate::process::virtual_time::traced::alarms::{AlarmCall, KernelTimer};
use crate::process::virtual_time::traced::time::ClockKind;

impl Syscall {
    /// Returns what the call does with a timer, if anything.
    pub(in super::super) fn as_alarm_call(&self) -> Option<AlarmCall> {
        /// Maximum `which` of setitimer(2).
        const ITIMER_PROF: u64 = 2;
        const ABSOLUTE: u64 = 1;
        let [first, second, third, fourth, ..] = self.arguments;
        let id = first as i32;
        let is_absolute = second & ABSOLUTE != 0;
        let set = |timer| AlarmCall::Set { timer, is_absolute, new: third, old: fourth, unit: 1 };
        match self.number {
            libc::SYS_alarm => Some(AlarmCall::SetSeconds(u64::from(first as u32))),
            libc::SYS_setitimer if first <= ITIMER_PROF => Some(AlarmCall::Set {
                timer: KernelTimer::OfProcess(first),
                is_absolute: false,
                new: second,
                old: third,
                unit: 1_000,
            }),
            libc::SYS_getitimer if first <= ITIMER_PROF => {
                Some(AlarmCall::Get { timer: KernelTimer::OfProcess(first), address: second, unit: 1_000 })
            }
            libc::SYS_timer_create => {
                Some(AlarmCall::Create { clock: ClockKind::from_id(first), event: second, id: third })
            }
            libc::SYS_timer_settime => Some(set(KernelTimer::Created(id))),
            libc::SYS_timer_gettime => {
                Some(AlarmCall::Get { timer: KernelTimer::Created(id), address: second, unit: 1 })
            }
            libc::SYS_timer_getoverrun => Some(AlarmCall::Overruns(id)),
            libc::SYS_timer_delete => Some(AlarmCall::Delete(id)),
            libc::SYS_timerfd_settime => Some(set(KernelTimer::File(id))),
            libc::SYS_timerfd_gettime => {
                Some(AlarmCall::Get { timer: KernelTimer::File(id), address: second, unit: 1 })
            }
            _ => None,
        }
    }

    /// Builds a call that makes a timerfd expire. `ticks` is the address of the number of expirations that the program will read from the
    /// file.
    pub(in super::super) fn expire_timerfd(fd: i32, ticks: u64) -> Syscall {
        const TFD_IOC_SET_TICKS: u64 = 0x4008_5400;
        Syscall { number: libc::SYS_ioctl, arguments: [fd as u64, TFD_IOC_SET_TICKS, ticks, 0, 0, 0] }
    }

    /// Builds a call that sets a timerfd. `time` is the address of a `struct itimerspec`.
    pub(in super::super) fn set_timerfd(fd: i32, time: u64) -> Syscall {
        Syscall { number: libc::SYS_timerfd_settime, arguments: [fd as u64, 0, time, 0, 0, 0] }
    }

    /// Returns a copy of this timerfd_settime(2) call that only disarms the timer. `zeros` is an address of 32 zero bytes.
    pub(in super::super) fn to_disarm(&self, zeros: u64) -> Syscall {
        self.with_argument(2, zeros).with_argument(3, 0)
    }

    /// Whether the call creates a timer with a file descriptor.
    pub(in super::super) fn opens_timer(&self) -> bool {
        self.number == libc::SYS_timerfd_create
    }
}
