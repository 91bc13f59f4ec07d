//! System calls that set, read and create timers.

use nix::libc;

use super::Syscall;
use crate::process::virtual_time::traced::alarms::{KernelTimer, TimerCall};
use crate::process::virtual_time::traced::time::ClockKind;

impl Syscall {
    /// Decodes a timer system call. Returns `None` for any other call.
    pub(in super::super) fn to_timer_call(self) -> Option<TimerCall> {
        /// The highest timer id that setitimer(2) accepts.
        const ITIMER_PROF: u64 = 2;
        const TIMER_ABSTIME: u64 = 1;
        let [arg0, arg1, arg2, arg3, ..] = self.arguments;
        let id = arg0 as i32;
        let is_absolute = arg1 & TIMER_ABSTIME != 0;
        let set =
            |timer| TimerCall::Set { timer, is_absolute, new_spec: arg2, old_spec: arg3, unit_nanos: 1 };
        let get = |timer, unit_nanos| TimerCall::Get { timer, address: arg1, unit_nanos };
        Some(match self.number {
            libc::SYS_alarm => TimerCall::Alarm(u64::from(arg0 as u32)),
            libc::SYS_setitimer if arg0 <= ITIMER_PROF => {
                let (timer, unit_nanos) = (KernelTimer::Itimer(arg0), 1_000);
                TimerCall::Set { timer, is_absolute: false, new_spec: arg1, old_spec: arg2, unit_nanos }
            }
            libc::SYS_getitimer if arg0 <= ITIMER_PROF => get(KernelTimer::Itimer(arg0), 1_000),
            libc::SYS_timer_create => {
                TimerCall::Create { clock: ClockKind::from_id(arg0), event: arg1, id: arg2 }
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

    /// Builds an ioctl(2) that makes a timerfd expire. `ticks_address` points to the expiration count that the program will read.
    pub(in super::super) fn expire_timerfd(fd: i32, ticks_address: u64) -> Syscall {
        const TFD_IOC_SET_TICKS: u64 = 0x4008_5400;
        Syscall::new(libc::SYS_ioctl, &[fd as u64, TFD_IOC_SET_TICKS, ticks_address])
    }

    /// Builds a call that sets a timerfd. `spec_address` is the address of a `struct itimerspec`.
    pub(in super::super) fn set_timerfd(fd: i32, spec_address: u64) -> Syscall {
        Syscall::new(libc::SYS_timerfd_settime, &[fd as u64, 0, spec_address])
    }

    /// Returns a copy of this timerfd_settime(2) call that only disarms the timer. `zeros_address` is an address of 32 zero bytes.
    pub(in super::super) fn to_disarm_call(self, zeros_address: u64) -> Syscall {
        self.with_argument(2, zeros_address).with_argument(3, 0)
    }
}
