//! System calls that set, read and create timers.

use nix::libc;

use super::Syscall;
use crate::machine::clocks::{ClockKind, MAX_CLOCK_ID};
use crate::machine::timers::{KernelTimer, TimerCall, Timerfd};

impl Syscall {
    /// Decodes a call on an interval timer or a POSIX timer. Returns `None` for any other call.
    pub(crate) fn to_timer_call(self) -> Option<TimerCall> {
        /// The highest timer id that setitimer(2) accepts.
        const ITIMER_PROF: u64 = 2;
        let [arg0, arg1, arg2, ..] = self.arguments;
        let id = arg0 as i32;
        let get = |timer, unit_nanos| TimerCall::Get { timer, address: arg1, unit_nanos };
        Some(match self.number {
            libc::SYS_alarm => TimerCall::Alarm(u64::from(arg0 as u32)),
            libc::SYS_setitimer if arg0 <= ITIMER_PROF => {
                let (timer, unit_nanos) = (KernelTimer::Itimer(arg0), 1_000);
                TimerCall::Set { timer, is_absolute: false, new_spec: arg1, old_spec: arg2, unit_nanos }
            }
            libc::SYS_getitimer if arg0 <= ITIMER_PROF => get(KernelTimer::Itimer(arg0), 1_000),
            libc::SYS_timer_create if id <= MAX_CLOCK_ID => {
                TimerCall::Create { clock: ClockKind::from_id(arg0), event: arg1, id: arg2 }
            }
            libc::SYS_timer_settime => self.to_set_call(KernelTimer::Posix(id))?,
            libc::SYS_timer_gettime => get(KernelTimer::Posix(id), 1),
            libc::SYS_timer_getoverrun => TimerCall::GetOverrun(id),
            libc::SYS_timer_delete => TimerCall::Delete(id),
            _ => return None,
        })
    }

    /// Decodes timerfd_settime(2) or timerfd_gettime(2) on this file. Returns `None` if the kernel would refuse the arguments.
    pub(crate) fn to_timerfd_call(self, timerfd: Timerfd) -> Option<TimerCall> {
        const KNOWN_FLAGS: i32 = libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET;
        let timer = KernelTimer::File(timerfd);
        if self.number == libc::SYS_timerfd_gettime {
            return Some(TimerCall::Get { timer, address: self.arguments[1], unit_nanos: 1 });
        }
        self.to_set_call(timer).filter(|_| self.arguments[1] as i32 & !KNOWN_FLAGS == 0)
    }

    /// Decodes timer_settime(2) or timerfd_settime(2), unless the new setting is missing.
    fn to_set_call(self, timer: KernelTimer) -> Option<TimerCall> {
        let [_, flags, new_spec, old_spec, ..] = self.arguments;
        let is_absolute = flags as i32 & libc::TIMER_ABSTIME != 0;
        (new_spec != 0).then_some(TimerCall::Set { timer, is_absolute, new_spec, old_spec, unit_nanos: 1 })
    }

    /// Builds an ioctl(2) that makes a timerfd expire. `ticks_address` points to the expiration count that the program will read.
    pub(crate) fn expire_timerfd(fd: i32, ticks_address: u64) -> Syscall {
        const TFD_IOC_SET_TICKS: u64 = 0x4008_5400;
        Syscall::new(libc::SYS_ioctl, &[fd as u64, TFD_IOC_SET_TICKS, ticks_address])
    }

    /// Builds a call that sets a timerfd. `spec_address` is the address of a `struct itimerspec`.
    pub(crate) fn set_timerfd(fd: i32, spec_address: u64) -> Syscall {
        Syscall::new(libc::SYS_timerfd_settime, &[fd as u64, 0, spec_address])
    }
}
