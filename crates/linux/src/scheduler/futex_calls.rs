//! Carries out futex calls: threads wait in the scheduler's queues, and never in the kernel.

use nix::libc::{EAGAIN, EFAULT};

use super::Node;
use super::attempts::begin_call;
use super::caller::Caller;
use super::futex::{Futex, FutexOp, FutexRequest, MATCH_ANY};
use super::locks::{hand_over_locks, handle_lock_call};
use super::queues::{Action, ThreadId, WaitKind, fail};
use crate::table::{FutexCall, Syscall};

pub(crate) fn handle_futex_call(caller: &mut Caller<'_>, request: FutexCall) -> Action {
    let id = caller.id;
    let call = caller.call;
    match (FutexRequest::read(request, &call, caller.pid, caller.memory()), request) {
        (Some(FutexRequest::Single(futex, operation)), _) => {
            handle_futex(caller.node, id, call, futex, operation)
        }
        (Some(FutexRequest::WaitAtAll(futexes)), _) => wait_at_futexes(caller.node, id, call, &futexes),
        (None, FutexCall::Classic { .. }) => {
            handle_lock_call(caller.node, id, call).unwrap_or_else(|| caller.leave_to_kernel())
        }
        (None, _) => caller.leave_to_kernel(),
    }
}

/// Emulates a futex operation on the scheduler's wait queues.
fn handle_futex(node: &mut Node, id: ThreadId, call: Syscall, futex: Futex, operation: FutexOp) -> Action {
    let memory = &node.process(id).memory;
    if matches!(operation, FutexOp::Wait { .. })
        && let Some(errno) = call.timeout_error(memory)
    {
        return fail(errno);
    }

    let woken_count = match operation {
        FutexOp::Wait { value, .. } | FutexOp::Requeue { expected: Some(value), .. }
            if memory.read_u32(futex.address) != Some(value) =>
        {
            return fail(EAGAIN);
        }
        FutexOp::Wait { value, mask } => {
            begin_call(node, id, call);
            node.scheduler.futexes.add(id, futex, value, mask);
            return node.scheduler.wait_in_call(id, WaitKind::Parked);
        }
        FutexOp::Wake { count, mask } => wake_futex(node, futex, count, mask),
        FutexOp::Requeue { wake_count, requeue_count, target, .. } => {
            wake_futex(node, futex, wake_count, MATCH_ANY)
                + node.scheduler.futexes.requeue(futex, requeue_count, target)
        }
        FutexOp::WakeAndChange { wake_count, second_wake_count, second_futex, change } => {
            let Some(word) = memory.read_u32(second_futex.address) else { return fail(EFAULT) };
            let (new_word, passes_comparison) = change.apply(word);
            // This need not be atomic, because no other thread is running.
            _ = memory.write(second_futex.address, &new_word.to_le_bytes());
            let second_wake_count = if passes_comparison { second_wake_count } else { 0 };
            wake_futex(node, futex, wake_count, MATCH_ANY)
                + wake_futex(node, second_futex, second_wake_count, MATCH_ANY)
        }
    };

    // Other processes may have mapped the same shared futex at a different address.
    if futex.is_shared && node.processes.len() > 1 {
        wake_changed_futexes(node);
    }

    Action::Return(woken_count as i64)
}

/// Emulates futex_waitv(2).
fn wait_at_futexes(node: &mut Node, id: ThreadId, call: Syscall, futexes: &[(Futex, u32)]) -> Action {
    if let Some(errno) = call.timeout_error(&node.process(id).memory) {
        return fail(errno);
    }

    for (futex, value) in futexes {
        match node.process(id).memory.read_u32(futex.address) {
            None => return fail(EFAULT),
            Some(word) if word != *value => return fail(EAGAIN),
            Some(_) => {}
        }
    }

    begin_call(node, id, call);
    for (futex, value) in futexes {
        node.scheduler.futexes.add(id, *futex, *value, MATCH_ANY);
    }

    node.scheduler.wait_in_call(id, WaitKind::Parked)
}

fn wake_futex(node: &mut Node, futex: Futex, count: u32, mask: u32) -> usize {
    let woken_threads = node.scheduler.futexes.wake(futex, count, mask);
    for (id, result) in &woken_threads {
        node.scheduler.wake(*id, Action::Return(*result));
    }
    woken_threads.len()
}

pub(crate) fn wake_changed_futexes(node: &mut Node) {
    hand_over_locks(node);
    let read_word = |futex: &Futex| node.processes.get(&futex.pid)?.memory.read_u32(futex.address);
    for (id, result) in node.scheduler.futexes.wake_changed(read_word) {
        node.scheduler.wake(id, Action::Return(result));
    }
}
