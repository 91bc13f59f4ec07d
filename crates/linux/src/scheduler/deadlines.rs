//! The passing of virtual time: timers of processes expire, and waits of threads end.

use super::Node;
use super::attempts::begin_call;
use super::caller::Caller;
use super::queues::{Action, Thread, ThreadId, WaitKind, fail};
use super::timerfds::{announce_cancellations, expire_timerfd};
use crate::machine::timers::Expiry;
use crate::ptrace::arguments::SyscallTimeout;
use crate::ptrace::signals::{Recipient, queue_signal};
use crate::table::{ClockKind, KernelTimer, MAX_CLOCK_ID};

/// Suspends a thread that sleeps by this clock.
pub(crate) fn sleep(caller: &mut Caller<'_>, clock_id: i32) -> Action {
    let error = if clock_id > MAX_CLOCK_ID {
        Some(nix::libc::EINVAL)
    } else {
        caller.call.timeout_error(caller.memory())
    };
    if let Some(errno) = error {
        return fail(errno);
    }

    begin_call(caller.node, caller.id, caller.call);
    super::go_runtime::extend_nap(caller.node, caller.id, &caller.call);
    caller.node.scheduler.wait_in_call(caller.id, WaitKind::Parked)
}

/// Advances the clocks of all processes. They never go back.
pub(crate) fn advance_to(node: &mut Node, now: u64) {
    node.scheduler.now = node.scheduler.now.max(now);
    let is_any_shared = node.processes.values().any(|process| process.shares_memory);
    for process in node.processes.values_mut() {
        if is_any_shared {
            process.clock.advance_in_shared_memory(&process.memory, now);
        } else {
            process.clock.advance_to(&process.memory, now);
        }
    }
}

/// Lets the wall clock jump, so that it is this far ahead of the monotonic clock.
/// Waits until a wall time move with it.
pub(crate) fn set_wall_offset(node: &mut Node, nanos: i64) {
    let Some(previous) = node.processes.get(&node.root_pid).map(|root| root.clock.wall_offset_nanos()) else {
        return;
    };
    if previous == Some(nanos) {
        return;
    }

    for process in node.processes.values_mut() {
        process.clock.set_wall_offset(nanos);
    }

    // At time 0, a process that has started gets the clocks of its node.
    if node.scheduler.now > 0 {
        node.timerfds.on_clock_step();
    }

    let awaits_wall_time = |thread: &Thread| {
        let timeout = thread.pending.map(|pending| pending.call.timeout(&node.processes[&thread.pid].memory));
        matches!(timeout, Some(SyscallTimeout::At(ClockKind::Wall, _)))
    };

    for id in node.scheduler.find_threads(awaits_wall_time) {
        node.scheduler.move_deadline(id, previous.unwrap_or(0).saturating_sub(nanos));
    }
}

/// Returns the earliest deadline of a wait or a timer.
pub(crate) fn first_deadline(node: &Node) -> Option<u64> {
    let wait = node.scheduler.first_deadline().map(|(deadline, _)| deadline);
    let timer = first_timer(node).map(|(deadline, ..)| deadline);
    let cancellation = node.timerfds.has_unannounced().then_some(node.scheduler.now);
    wait.into_iter().chain(timer).chain(cancellation).min()
}

/// Returns the earliest timer of all processes as `(deadline, process index, pid, timer)`.
/// The process index breaks ties.
fn first_timer(node: &Node) -> Option<(u64, u64, i32, KernelTimer)> {
    let timers = node.processes.values().filter_map(|process| {
        let (deadline, timer) = process.timers.first_deadline(&process.clock)?;
        Some((deadline, process.process_index, process.pid, timer))
    });
    timers.min()
}

/// Fires the first timer or ends the first wait, if it has this deadline.
pub(crate) fn expire(node: &mut Node, due: u64) {
    if node.timerfds.has_unannounced() {
        return announce_cancellations(node);
    }
    match (first_timer(node), node.scheduler.first_deadline()) {
        (Some((deadline, _, pid, timer)), _) if deadline == due => fire_timer(node, pid, timer),
        (_, Some((deadline, id))) if deadline == due => time_out(node, id),
        _ => {}
    }
}

/// Fires all timers that are due.
pub(crate) fn fire_due_timers(node: &mut Node) {
    while let Some((deadline, _, pid, timer)) = first_timer(node)
        && deadline <= node.scheduler.now
    {
        fire_timer(node, pid, timer);
    }
}

/// Ends a wait at its deadline. The throttled threads of a process wake together, when the node's time has
/// reached that of the process. Otherwise two threads that spin until the other one acts would take turns to
/// sleep, and each would spin up to its limit in vain.
fn time_out(node: &mut Node, id: ThreadId) {
    let pid = node.process(id).pid;
    let clock = node.process(id).clock.now();
    let scheduler = &mut node.scheduler;
    if !scheduler.throttled.contains(&id) {
        return scheduler.wake(id, Action::TimeOut);
    }

    let mut throttled = scheduler.throttled.clone();
    throttled.retain(|other| scheduler.threads[other].pid == pid);
    if throttled.len() > 1 && clock > scheduler.now {
        return scheduler.throttle_until(id, clock);
    }

    // The first one has used up the reads of the clock, which all share. It would do so again.
    throttled.rotate_left(1);
    for id in throttled {
        scheduler.wake(id, Action::TimeOut);
    }
}

/// Expires a timer, and injects the system call that queues its signal or makes its timerfd readable.
fn fire_timer(node: &mut Node, pid: i32, timer: KernelTimer) {
    let Some(process) = node.processes.get_mut(&pid) else { return };
    match process.timers.expire(timer, &process.clock) {
        Expiry::Nothing => {}
        Expiry::Signal { signal, recipient, info } => {
            let Some(id) = find_thread_for_injection(node, pid) else { return };
            let recipient = match recipient {
                Recipient::Process => recipient,
                Recipient::Thread(virtual_id) => Recipient::Thread(node.ids.to_real(virtual_id)),
            };

            // This fails only if the thread has ended.
            _ = node.inject(id, &info, &|info| queue_signal(pid, recipient, signal, info));
            node.signals.may_be_pending = true;
        }
        Expiry::File(timerfd, count) => expire_timerfd(node, timerfd, count),
    }

    node.scheduler.retry_blocked();
}

/// Returns a thread of a process that can run an injected call: any that does not wait in vfork(2) and is not
/// exiting.
pub(super) fn find_thread_for_injection(node: &Node, pid: i32) -> Option<ThreadId> {
    let is_usable =
        |thread: &Thread| thread.pid == pid && !matches!(thread.wait, Some((WaitKind::Process(_), _)));
    node.scheduler.find_threads(is_usable).first().copied()
}
