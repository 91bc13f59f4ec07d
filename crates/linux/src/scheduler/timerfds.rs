//! Timerfds (timerfd_create(2)).
//! The kernel's timer stays disarmed, and the tracer makes the file readable in virtual time.
//!
//! A timer belongs to the file, which may have several descriptors in several processes. To recognize the
//! file, the tracer stores a tag in the interval of the disarmed timer, which /proc shows. The timers are
//! kept with those of the node's first process.

use std::time::Duration;

use nix::libc;
use rumormill_node::base::hash::{IndexMap, IndexSet};

use super::Node;
use super::caller::Caller;
use super::deadlines::find_thread_for_injection;
use super::queues::{Action, ThreadId, fail};
use crate::system::proc::{find_field, list_ids, read_fdinfo, read_proc};
use crate::table::{ClockKind, KernelTimer, Syscall, TimerCall, Timerfd, TimerfdCall, set_timer};

/// Real time to wait for the kernel to fire a timerfd that was set to 1 ns.
const KERNEL_TIMER_DELAY: Duration = Duration::from_millis(1);

/// The request of ioctl(2) that sets the number of expirations which the program will read.
const TFD_IOC_SET_TICKS: u64 = 0x4008_5400;

/// The first tag. As an interval in seconds, it never passes.
const FIRST_TAG: u64 = 1 << 30;

#[derive(Debug, Default)]
pub(super) struct Timerfds {
    tag_count: u64,
    /// For each armed timerfd, the process and the descriptor with which it was last seen.
    descriptors: IndexMap<Timerfd, (i32, i32)>,
    /// The timerfds that a step of the wall clock cancels (TFD_TIMER_CANCEL_ON_SET).
    cancellable: IndexSet<Timerfd>,
    /// Those that a step has cancelled, until the program reads or sets them.
    cancelled: IndexSet<Timerfd>,
    /// Those of them that are not readable yet.
    /// A clock may step during a call, in which no other one can be injected.
    unannounced: IndexSet<Timerfd>,
}

impl Timerfds {
    pub(super) fn on_clock_step(&mut self) {
        self.cancelled.extend(&self.cancellable);
        self.unannounced.extend(&self.cancellable);
    }

    pub(super) fn has_unannounced(&self) -> bool {
        !self.unannounced.is_empty()
    }

    /// Returns whether a timerfd has been cancelled since the program last learnt of that.
    fn take_cancellation(&mut self, timerfd: Timerfd) -> bool {
        self.unannounced.shift_remove(&timerfd);
        self.cancelled.shift_remove(&timerfd)
    }
}

/// Makes the timerfds readable that a step of the clock has cancelled.
pub(super) fn announce_cancellations(node: &mut Node) {
    for timerfd in std::mem::take(&mut node.timerfds.unannounced) {
        expire_timerfd(node, timerfd, 1);
    }
    node.scheduler.retry_blocked();
}

/// Fails a read of a cancelled timerfd with ECANCELED. Returns `None` for any other file.
pub(crate) fn report_cancellation(caller: &mut Caller<'_>, fd: i32) -> Option<Action> {
    if caller.node.timerfds.cancelled.is_empty() {
        return None;
    }
    let timerfd = read_timerfd(caller.pid, fd)?;
    if !caller.node.timerfds.take_cancellation(timerfd) {
        return None;
    }
    set_kernel_timer(caller.node, caller.id, fd, timerfd, Duration::ZERO);
    Some(fail(libc::ECANCELED))
}

/// Returns the timerfd with this descriptor, or `None` for any other file.
/// Its tag is 0 until it is first set.
fn read_timerfd(pid: i32, fd: i32) -> Option<Timerfd> {
    let fdinfo = read_proc(&format!("{pid}/fdinfo/{fd}"));
    let clock = ClockKind::from_id(find_field(&fdinfo, "clockid:")?.parse().ok()?);
    // The format is `(seconds, nanoseconds)`.
    let tag = find_field(&fdinfo, "it_interval:")?.strip_prefix('(')?.split(',').next()?.parse().ok()?;
    Some(Timerfd { tag, clock })
}

pub(crate) fn handle_timerfd_call(caller: &mut Caller<'_>, request: TimerfdCall) -> Action {
    let node = &mut *caller.node;
    match request {
        TimerfdCall::Create => {
            let armed: Vec<Timerfd> = node.timerfds.descriptors.keys().copied().collect();
            for timerfd in armed {
                _ = find_or_forget(node, timerfd);
            }
            Action::Continue
        }
        // The kernel reports a wrong descriptor or flag.
        TimerfdCall::Set { fd, .. } | TimerfdCall::Get { fd, .. } => {
            emulate_timerfd_call(node, caller.id, fd, request).map_or(Action::Continue, Action::Return)
        }
    }
}

fn emulate_timerfd_call(node: &mut Node, id: ThreadId, fd: i32, request: TimerfdCall) -> Option<i64> {
    const KNOWN_FLAGS: i32 = libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET;
    let pid = node.scheduler.thread(id).pid;
    let mut timerfd = read_timerfd(pid, fd)?;
    if timerfd.tag == 0 {
        timerfd.tag = FIRST_TAG + node.timerfds.tag_count;
        node.timerfds.tag_count += 1;
    }

    let timer = KernelTimer::File(timerfd);
    let timer_call = match request {
        TimerfdCall::Get { address, .. } => TimerCall::Get { timer, address, unit_nanos: 1 },
        TimerfdCall::Set { flags, new_spec, old_spec, .. } if flags & !KNOWN_FLAGS == 0 => {
            set_timer(timer, flags, new_spec, old_spec)?
        }
        TimerfdCall::Set { .. } | TimerfdCall::Create => return None,
    };

    let mut timers = std::mem::take(&mut node.root_mut().timers);
    let process = node.process(id);
    process.clock.charge_for_vdso_reads(&process.memory);
    let result = timers.emulate(&timer_call, &process.memory, &process.clock);
    let is_armed = timers.is_armed(timer);

    if is_armed {
        node.timerfds.descriptors.insert(timerfd, (pid, fd));
    } else {
        node.timerfds.descriptors.swap_remove(&timerfd);
    }

    node.root_mut().timers = timers;
    if let TimerfdCall::Set { flags, .. } = request
        && result.is_ok()
    {
        // This also discards the expirations that have not been read.
        set_kernel_timer(node, id, fd, timerfd, Duration::ZERO);

        let was_cancelled = node.timerfds.take_cancellation(timerfd);
        node.timerfds.cancellable.shift_remove(&timerfd);
        if flags == KNOWN_FLAGS && timerfd.clock == ClockKind::Wall {
            node.timerfds.cancellable.insert(timerfd);
            // Linux arms the timer all the same (timerfd_create(2), "Notes").
            if was_cancelled && is_armed {
                return Some((-libc::ECANCELED).into());
            }
        }
    }

    Some(result.unwrap_or_else(|error| error))
}

fn set_kernel_timer(node: &mut Node, id: ThreadId, fd: i32, timerfd: Timerfd, delay: Duration) {
    // A `struct itimerspec`.
    let spec = [timerfd.tag, 0, delay.as_secs(), delay.subsec_nanos().into()].map(u64::to_le_bytes);
    _ = node.inject(id, spec.as_flattened(), &|address| {
        Syscall::new(libc::SYS_timerfd_settime, &[fd as u64, 0, address])
    });
}

/// Returns a process that has a timerfd open, and its descriptor. If there is none, disarms the timer.
fn find_or_forget(node: &mut Node, timerfd: Timerfd) -> Option<(i32, i32)> {
    let is_match = |(pid, fd): &(i32, i32)| read_timerfd(*pid, *fd) == Some(timerfd);
    let descriptors_of = |pid: i32| {
        list_ids(&format!("/proc/{pid}/fd")).unwrap_or_default().into_iter().map(move |fd| (pid, fd))
    };

    let last_seen = node.timerfds.descriptors.swap_remove(&timerfd);
    let mut candidates = last_seen.into_iter().chain(node.pids().into_iter().flat_map(descriptors_of));
    let found = candidates.find(is_match);
    let timer = KernelTimer::File(timerfd);
    let timers = &mut node.root_mut().timers;

    match found {
        Some(found) if timers.is_armed(timer) => _ = node.timerfds.descriptors.insert(timerfd, found),
        Some(_) => {}
        None => {
            timers.disarm(timer);
            node.timerfds.cancellable.shift_remove(&timerfd);
            node.timerfds.take_cancellation(timerfd);
        }
    }
    found
}

/// Adds `count` expirations to a timerfd, which makes it readable.
pub(super) fn expire_timerfd(node: &mut Node, timerfd: Timerfd, count: u64) {
    let Some((pid, fd)) = find_or_forget(node, timerfd) else { return };
    let Some(id) = find_thread_for_injection(node, pid) else { return };
    let ticks = (read_fdinfo(pid, fd, "ticks:", 10) + count).to_le_bytes();
    if node
        .inject(id, &ticks, &|ticks| Syscall::new(libc::SYS_ioctl, &[fd as u64, TFD_IOC_SET_TICKS, ticks]))
        .is_err()
    {
        // Kernels without CONFIG_CHECKPOINT_RESTORE refuse this call.
        // Let the timer expire in real time instead.
        set_kernel_timer(node, id, fd, timerfd, Duration::from_nanos(1));
        std::thread::sleep(KERNEL_TIMER_DELAY);
    }
}
