//! Mutexes whose word holds the id of their owner: those with priority inheritance (futex(2)), and robust
//! ones (get_robust_list(2)).
//!
//! The program stores a virtual id there, which the kernel does not know.
//! Priorities have no effect, because one thread runs at a time.

use nix::libc::{self, EAGAIN, EDEADLK, EFAULT, ENOSYS, EPERM, ESRCH};

use super::Node;
use super::attempts::begin_call;
use super::queues::{Action, Thread, ThreadId, WaitKind};
use crate::ptrace::tracee::RESTART_ALWAYS;
use crate::table::Syscall;

// The parts of such a word.
const HAS_WAITERS: u32 = 1 << 31;
const OWNER_DIED: u32 = 1 << 30;
const OWNER: u32 = OWNER_DIED - 1;

/// FUTEX_LOCK_PI with a choice of the clock.
const FUTEX_LOCK_PI2: i32 = 13;

/// Maximum number of entries of a robust list that are followed, as in the kernel (ROBUST_LIST_LIMIT).
const MAX_ROBUST_MUTEXES: usize = 2_048;

fn futex_command(call: &Syscall) -> Option<i32> {
    (call.number == libc::SYS_futex).then_some(call.arguments[1] as i32 & libc::FUTEX_CMD_MASK)
}

fn is_lock_call(call: &Syscall) -> bool {
    matches!(futex_command(call), Some(libc::FUTEX_LOCK_PI | FUTEX_LOCK_PI2))
}

/// Returns the address of the mutex for which a thread waits.
fn awaited_lock(thread: &Thread) -> Option<u64> {
    let pending = thread.pending.filter(|pending| is_lock_call(&pending.call))?;
    matches!(thread.wait, Some((WaitKind::Parked, _))).then_some(pending.call.arguments[0])
}

/// Emulates a futex operation with priority inheritance. Returns `None` for any other operation.
pub(super) fn handle_lock_call(node: &mut Node, id: ThreadId, call: Syscall) -> Option<Action> {
    let fail = |errno: i32| Some(Action::Return((-errno).into()));
    let command = futex_command(&call)?;
    match command {
        libc::FUTEX_LOCK_PI | FUTEX_LOCK_PI2 | libc::FUTEX_TRYLOCK_PI | libc::FUTEX_UNLOCK_PI => {}
        libc::FUTEX_WAIT_REQUEUE_PI | libc::FUTEX_CMP_REQUEUE_PI => return fail(ENOSYS),
        _ => return None,
    }

    let thread = &node.scheduler.threads[&id];
    let address = call.arguments[0];
    let me = node.ids.to_virtual(thread.tracee.0).cast_unsigned();
    let memory = &node.processes[&thread.pid].memory;
    let Some(word) = memory.read_u32(address) else { return fail(EFAULT) };
    let set_word = |word: u32| _ = memory.write(address, &word.to_le_bytes());

    match (command, word & OWNER) {
        (libc::FUTEX_UNLOCK_PI, owner) if owner != me => return fail(EPERM),
        (libc::FUTEX_UNLOCK_PI, _) => {
            set_word(0);
            hand_over_locks(node);
        }
        (_, 0) => set_word(word | me),
        (_, owner) if owner == me => return fail(EDEADLK),
        (_, owner) if !is_alive(node, owner) => return fail(ESRCH),
        (libc::FUTEX_TRYLOCK_PI, _) => return fail(EAGAIN),
        _ => {
            set_word(word | HAS_WAITERS);
            begin_call(node, id, call);
            node.scheduler.lock_waiters.retain(|waiter| *waiter != id);
            node.scheduler.lock_waiters.push(id);
            return Some(node.scheduler.wait_in_call(id, WaitKind::Parked));
        }
    }
    Some(Action::Return(0))
}

fn is_alive(node: &Node, owner: u32) -> bool {
    node.ids.process_of(node.ids.to_real(owner.cast_signed())).is_some()
}

/// Gives each mutex that is unlocked, or whose owner has ended, to the thread that has waited longest for it.
pub(super) fn hand_over_locks(node: &mut Node) {
    for id in std::mem::take(&mut node.scheduler.lock_waiters) {
        let Some(thread) = node.scheduler.threads.get(&id) else { continue };
        let Some(address) = awaited_lock(thread) else { continue };
        let memory = &node.processes[&thread.pid].memory;
        let flags = match memory.read_u32(address) {
            Some(word) if word & OWNER == 0 => word & OWNER_DIED,
            Some(word) if !is_alive(node, word & OWNER) => OWNER_DIED,
            _ => {
                node.scheduler.lock_waiters.push(id);
                continue;
            }
        };

        let word = flags | HAS_WAITERS | node.ids.to_virtual(thread.tracee.0).cast_unsigned();
        _ = memory.write(address, &word.to_le_bytes());
        node.scheduler.wake(id, Action::Return(0));
    }
}

/// If a signal has woken a thread that waits for a mutex, lets the thread receive the signal and then repeat
/// its call.
pub(super) fn interrupt_lock_wait(node: &mut Node, id: ThreadId, call: &Syscall) -> Option<Action> {
    is_lock_call(call).then(|| {
        node.scheduler.thread(id).tracee.postpone_call(RESTART_ALWAYS);
        Action::Continue
    })
}

/// Marks the robust mutexes of a thread that is about to end, so that the next owner gets EOWNERDEAD.
pub(super) fn release_robust_mutexes(node: &Node, id: ThreadId) {
    let thread = &node.scheduler.threads[&id];
    let me = node.ids.to_virtual(thread.tracee.0).cast_unsigned();
    let memory = &node.processes[&thread.pid].memory;

    // `struct robust_list_head`: the first entry, the distance from an entry to its word, and an entry that
    // is being added or removed.
    let Ok(&[mut entry, distance, unfinished_entry]) = memory.read_words(thread.robust_list, 3).as_deref()
    else {
        return;
    };

    let mut entries = vec![unfinished_entry];
    // The lowest bit of a pointer marks a mutex with priority inheritance.
    while entry & !1 != thread.robust_list && entries.len() <= MAX_ROBUST_MUTEXES {
        entries.push(entry);
        let Ok(&[next]) = memory.read_words(entry & !1, 1).as_deref() else { break };
        entry = next;
    }

    for address in entries.into_iter().map(|entry| (entry & !1).wrapping_add(distance)) {
        if let Some(word) = memory.read_u32(address).filter(|word| word & OWNER == me) {
            _ = memory.write(address, &((word & HAS_WAITERS) | OWNER_DIED).to_le_bytes());
        }
    }
}

/// Like `release_robust_mutexes`, for all threads of a process that is about to end.
pub(super) fn release_robust_mutexes_of_process(node: &Node, pid: i32) {
    for id in node.scheduler.find_threads(|thread| thread.pid == pid) {
        release_robust_mutexes(node, id);
    }
}
