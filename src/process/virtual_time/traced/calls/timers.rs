//! System calls that set, read and create timers.

use nix::libc;

use super::Syscall;
use crate::process::virtual_time::traced::alarms::{KernelTimer, TimerCall};
use crate::process::virtual_time::traced::time::ClockKind;

impl Syscall {
    /// Decodes a timer system call. Returns `None` for any other call.
    pub(in super::super) fn to_timer_call(self) -> Option<TimerCall> {
        /// Maximum `which` of setitimer(2).
        const ITIMER_PROF: u64 = 2;
        const TIMER_ABSTIME: u64 = 1;
        let [first, second, third, fourth, ..] = self.arguments;
        let id = first as i32;
        let is_absolute = second & TIMER_ABSTIME != 0;
        let set = |timer| TimerCall::Set { timer, is_absolute, new: third, old: fourth, unit: 1 };
        let get = |timer, unit| TimerCall::Get { timer, address: second, unit };
        Some(match self.number {
            libc::SYS_alarm => TimerCall::Alarm(u64::from(first as u32)),
            libc::SYS_setitimer if first <= ITIMER_PROF => {
                let timer = KernelTimer::Itimer(first);
                TimerCall::Set { timer, is_absolute: false, new: second, old: third, unit: 1_000 }
            }
            libc::SYS_getitimer if first <= ITIMER_PROF => get(KernelTimer::Itimer(first), 1_000),
            libc::SYS_timer_create => {
                TimerCall::Create { clock: ClockKind::from_id(first), event: second, id: third }
            }
            libc::SYS_timer_settime => set(KernelTimer::Posix(id)),
            libc::SYS_timer_gettime => get(KernelTimer::Posix(id), 1),
            libc::SYS_timer_getoverrun => TimerCall::GetOverrun(id),
            libc::SYS_timer_delete => TimerCall::Delete(id),
            libc::SYS_timerfd_settime => set(KernelTimer::File(id)),
            libc::SYS_timerfd_gettime => get(KernelTimer::File(id), 1),
            _ => return None,
        })
    }

    /// Builds an ioctl(2) that makes a timerfd expire. `ticks` points to the expiration count that the program will read.
    pub(in super::super) fn expire_timerfd(fd: i32, ticks: u64) -> Syscall {
        const TFD_IOC_SET_TICKS: u64 = 0x4008_5400;
        Syscall { number: libc::SYS_ioctl, arguments: [fd as u64, TFD_IOC_SET_TICKS, ticks, 0, 0, 0] }
    }

    /// Builds a call that sets a timerfd. `time` is the address of a `struct itimerspec`.
    pub(in super::super) fn set_timerfd(fd: i32, time: u64) -> Syscall {
        Syscall { number: libc::SYS_timerfd_settime, arguments: [fd as u64, 0, time, 0, 0, 0] }
    }

    /// Returns a copy of this timerfd_settime(2) call that only disarms the timer. `zeros` is an address of 32 zero bytes.
    pub(in super::super) fn to_disarm_call(self, zeros: u64) -> Syscall {
        self.with_argument(2, zeros).with_argument(3, 0)
    }
}
