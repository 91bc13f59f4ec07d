//! Spares Go's runtime the wake-ups that change nothing.
//!
//! Its monitor thread naps for 20 µs at a time while a timer is overdue, and takes the processor from a
//! thread that is stuck in a call. The plain version lets it nap. Here it sleeps on until a thread is stuck,
//! so goroutines still run during another one's sync.

use nix::libc;

use super::Node;
use super::queues::{Scheduler, Thread, ThreadId, WaitKind};
use crate::table::Syscall;

/// The time by which the nap of a monitor without work is extended.
const EXTENSION_NANOS: i64 = 200_000_000;
/// The length of a nap, with the slack of its timer.
const NAP_NANOS: u64 = 70_000;
/// The longest sleep that can be a nap. The monitor backs off up to 10 ms.
const MAX_NAP_NANOS: u64 = 11_000_000;

const MILLISECOND_NANOS: u64 = 1_000_000;

/// The number of events for which the runtime's poller asks.
const POLLER_EVENTS: i32 = 128;

fn is_call_of_poller(call: &Syscall) -> bool {
    call.number == libc::SYS_epoll_pwait && call.arguments[2] as i32 == POLLER_EVENTS
}

/// Returns whether the runtime parks an idle thread with this call.
/// The locks of C libraries wait for other values, or with other operations.
fn is_idle_wait(call: &Syscall) -> bool {
    call.number == libc::SYS_futex
        && call.arguments[1] as i32 == libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG
        && call.arguments[2] as u32 == 0
}

/// Returns whether a thread waits, and may hold the runtime's processor meanwhile.
fn is_stuck(thread: &Thread) -> bool {
    match (thread.wait, &thread.pending) {
        (None, _) => false,
        (Some((WaitKind::Parked | WaitKind::Blocked, _)), Some(pending)) => {
            !is_idle_wait(&pending.call) && !is_call_of_poller(&pending.call)
        }
        (Some(_), _) => true,
    }
}

/// Returns the nanoseconds to add to the timeout of a call.
/// The poller rounds its timeout down, and would then wait another millisecond.
pub(super) fn count_rounded_nanos(call: &Syscall) -> u64 {
    if is_call_of_poller(call) && call.arguments[3] as i32 > 1 { MILLISECOND_NANOS } else { 0 }
}

/// Extends the sleep that a thread has begun, if it is the nap of a monitor without work.
pub(super) fn extend_nap(node: &mut Node, id: ThreadId, call: &Syscall) {
    let pid = node.process(id).pid;
    if !node.process(id).is_go || call.number != libc::SYS_nanosleep {
        return;
    }

    let scheduler = &mut node.scheduler;
    let siblings = scheduler.find_threads(|thread| thread.pid == pid);
    let deadline = scheduler.threads[&id].pending.and_then(|pending| pending.deadline);
    let is_nap = deadline.is_some_and(|deadline| deadline <= scheduler.now + MAX_NAP_NANOS);
    let is_monitor = is_nap && siblings.get(1) == Some(&id);

    if is_monitor && !siblings.iter().any(|sibling| is_stuck(&scheduler.threads[sibling])) {
        scheduler.move_deadline(id, EXTENSION_NANOS);
        scheduler.sleeping_monitors.insert(pid, id);
    }
}

/// Ends the extended nap of a monitor, if the thread that has begun to wait needs it.
pub(super) fn wake_monitor(scheduler: &mut Scheduler, waiter: ThreadId) {
    let thread = &scheduler.threads[&waiter];
    let pid = thread.pid;
    let Some(&monitor) = scheduler.sleeping_monitors.get(&pid) else { return };
    if monitor == waiter || !is_stuck(thread) {
        return;
    }

    scheduler.sleeping_monitors.swap_remove(&pid);

    if let Some(pending) = scheduler.threads.get(&monitor).and_then(|monitor| monitor.pending)
        && pending.call.number == libc::SYS_nanosleep
        && let Some(deadline) = pending.deadline
    {
        scheduler.move_deadline(monitor, -deadline.saturating_sub(scheduler.now + NAP_NANOS).cast_signed());
    }
}
