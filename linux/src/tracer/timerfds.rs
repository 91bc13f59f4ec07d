//! Timerfds (timerfd_create(2)). The kernel's timer stays disarmed, and the tracer makes the file readable in virtual time.
//!
//! A timer belongs to the file, which may have several descriptors in several processes. To recognize the file, the tracer stores a tag
//! in the interval of the disarmed timer, which /proc shows. The timers are kept with those of the node's first process.

use std::time::Duration;

use nix::libc;
use rumormill_core::base::hash::IndexMap;

use super::Ptracer;
use crate::Gap;
use crate::calls::Syscall;
use crate::machine::clocks::ClockKind;
use crate::machine::timers::{KernelTimer, Timerfd};
use crate::scheduler::queues::{Action, ThreadId};
use crate::system::proc::{find_field, list_ids, read_fdinfo, read_proc};

/// Real time to wait for the kernel to fire a timerfd that was set to 1 ns.
const KERNEL_TIMER_DELAY: Duration = Duration::from_millis(1);

/// The first tag. As an interval in seconds, it never passes.
const FIRST_TAG: u64 = 1 << 30;

#[derive(Debug, Default)]
pub(super) struct Timerfds {
    tag_count: u64,
    /// For each armed timerfd, the process and the descriptor with which it was last seen.
    descriptors: IndexMap<Timerfd, (i32, i32)>,
}

/// Returns the timerfd with this descriptor, or `None` for any other file. Its tag is 0 until it is first set.
fn read_timerfd(pid: i32, fd: i32) -> Option<Timerfd> {
    let fdinfo = read_proc(&format!("{pid}/fdinfo/{fd}"));
    let clock = ClockKind::from_id(find_field(&fdinfo, "clockid:")?.parse().ok()?);
    // The format is `(seconds, nanoseconds)`.
    let tag = find_field(&fdinfo, "it_interval:")?.strip_prefix('(')?.split(',').next()?.parse().ok()?;
    Some(Timerfd { tag, clock })
}

impl Ptracer {
    /// Handles a call on a timerfd. Returns `None` for any other call.
    pub(super) fn handle_timerfd_call(&mut self, id: ThreadId, call: &Syscall) -> Option<Action> {
        match call.number {
            libc::SYS_timerfd_create => {
                let armed: Vec<Timerfd> = self.timerfds.descriptors.keys().copied().collect();
                armed.into_iter().for_each(|timerfd| _ = self.find_or_forget(timerfd));
                Some(Action::Continue)
            }
            // The kernel reports a wrong descriptor or flag.
            libc::SYS_timerfd_settime | libc::SYS_timerfd_gettime => {
                Some(self.emulate_timerfd_call(id, call).map_or(Action::Continue, Action::Return))
            }
            _ => None,
        }
    }

    fn emulate_timerfd_call(&mut self, id: ThreadId, call: &Syscall) -> Option<i64> {
        let (pid, fd) = (self.scheduler.thread(id).pid, call.arguments[0] as i32);
        let mut timerfd = read_timerfd(pid, fd)?;
        if timerfd.tag == 0 {
            timerfd.tag = FIRST_TAG + self.timerfds.tag_count;
            self.timerfds.tag_count += 1;
        }
        let timer_call = call.to_timerfd_call(timerfd)?;
        let mut timers = std::mem::take(&mut self.root_environment().timers);
        let environment = self.environment(id);
        environment.clock.charge_for_vdso_reads(&environment.memory);
        let result = timers.emulate(&timer_call, &environment.memory, &environment.clock);
        if timers.is_armed(KernelTimer::File(timerfd)) {
            self.timerfds.descriptors.insert(timerfd, (pid, fd));
        } else {
            self.timerfds.descriptors.swap_remove(&timerfd);
        }
        self.root_environment().timers = timers;
        if call.number == libc::SYS_timerfd_settime && result.is_ok() {
            if call.arguments[1] as i32 & libc::TFD_TIMER_CANCEL_ON_SET != 0 {
                self.add_gap(Gap::Named("TFD_TIMER_CANCEL_ON_SET"));
            }
            // This also discards the expirations that have not been read.
            self.set_kernel_timer(id, fd, timerfd, Duration::ZERO);
        }
        Some(result.unwrap_or_else(|error| error))
    }

    fn set_kernel_timer(&mut self, id: ThreadId, fd: i32, timerfd: Timerfd, delay: Duration) {
        // A `struct itimerspec`.
        let spec = [timerfd.tag, 0, delay.as_secs(), delay.subsec_nanos().into()].map(u64::to_le_bytes);
        _ = self.inject(id, spec.as_flattened(), &|address| Syscall::set_timerfd(fd, address));
    }

    /// Returns a process that has a timerfd open, and its descriptor. If there is none, disarms the timer.
    fn find_or_forget(&mut self, timerfd: Timerfd) -> Option<(i32, i32)> {
        let is_match = |(pid, fd): &(i32, i32)| read_timerfd(*pid, *fd) == Some(timerfd);
        let descriptors_of = |pid: i32| {
            list_ids(&format!("/proc/{pid}/fd")).unwrap_or_default().into_iter().map(move |fd| (pid, fd))
        };
        let last_seen = self.timerfds.descriptors.swap_remove(&timerfd);
        let mut candidates = last_seen.into_iter().chain(self.pids().into_iter().flat_map(descriptors_of));
        let found = candidates.find(is_match);
        let (timer, timers) = (KernelTimer::File(timerfd), &mut self.root_environment().timers);
        match found {
            Some(found) if timers.is_armed(timer) => _ = self.timerfds.descriptors.insert(timerfd, found),
            Some(_) => {}
            None => timers.disarm(timer),
        }
        found
    }

    /// Adds `count` expirations to a timerfd, which makes it readable.
    pub(super) fn expire_timerfd(&mut self, timerfd: Timerfd, count: u64) {
        let Some((pid, fd)) = self.find_or_forget(timerfd) else { return };
        let Some(id) = self.find_thread_for_injection(pid) else { return };
        let ticks = (read_fdinfo(pid, fd, "ticks:", 10) + count).to_le_bytes();
        if self.inject(id, &ticks, &|ticks| Syscall::expire_timerfd(fd, ticks)).is_err() {
            // Kernels without CONFIG_CHECKPOINT_RESTORE refuse this call. Let the timer expire in real time instead.
            self.set_kernel_timer(id, fd, timerfd, Duration::from_nanos(1));
            std::thread::sleep(KERNEL_TIMER_DELAY);
        }
    }
}
