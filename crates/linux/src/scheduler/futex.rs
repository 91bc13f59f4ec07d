//! Futexes of a node: the queue of waiting threads for each futex, and the selection of the threads that a
//! system call wakes.
//!
//! Follows futex(2) and `kernel/futex/` in Linux. Operations with priority inheritance are in `locks`.
//! This module does not stop or resume threads.

use nix::libc;
use rumormill_node::base::hash::IndexMap;

use crate::ptrace::memory::Memory;
use crate::scheduler::queues::ThreadId;
use crate::table::{FutexCall, Syscall};

/// A word in memory at which threads wait.
/// As in the kernel, a private and a shared futex at the same address are different.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Futex {
    pub(crate) pid: i32,
    pub(crate) address: u64,
    pub(crate) is_shared: bool,
}

/// What a futex call does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FutexOp {
    /// Waits if the futex word still equals `value`.
    /// Only a wake whose mask shares a bit with `mask` ends the wait.
    Wait { value: u32, mask: u32 },
    /// Wakes up to `count` threads whose mask has a bit in common with `mask`.
    Wake { count: u32, mask: u32 },
    /// Wakes up to `wake_count` threads, and moves up to `requeue_count` more to `target`.
    /// Fails if the word differs from `expected`.
    Requeue { wake_count: u32, requeue_count: u32, target: Futex, expected: Option<u32> },
    /// FUTEX_WAKE_OP: wakes threads, and changes the word at `second_futex`.
    /// If its old value passes a test, wakes threads there, too.
    WakeAndChange { wake_count: u32, second_wake_count: u32, second_futex: Futex, change: WakeOp },
}

/// The encoded argument of FUTEX_WAKE_OP: a change to the word at the second futex, and a comparison that
/// decides whether to wake threads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WakeOp(u32);

/// The mask that matches every waiter (FUTEX_BITSET_MATCH_ANY).
pub(crate) const MATCH_ANY: u32 = u32::MAX;

/// What a futex call asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FutexRequest {
    Single(Futex, FutexOp),
    /// futex_waitv(2): waits at each futex, if all of them still have these values.
    WaitAtAll(Vec<(Futex, u32)>),
}

impl FutexRequest {
    /// Decodes futex(2). Returns `None` if it uses priority inheritance or has invalid arguments.
    fn of_classic(
        pid: i32,
        address: u64,
        operation: i32,
        values: [u32; 3],
        address2: u64,
    ) -> Option<FutexRequest> {
        let [value, value2, value3] = values;
        let is_shared = operation & libc::FUTEX_PRIVATE_FLAG == 0;
        let second_futex = Futex { pid, address: address2, is_shared };

        // The kernel wakes one thread even if the count is 0.
        let [wake_count, second_wake_count] = [value, value2].map(|n| n.cast_signed().max(1).cast_unsigned());
        let has_valid_counts = value.cast_signed() >= 0 && value2.cast_signed() >= 0;
        let requeue = |expected| FutexOp::Requeue {
            wake_count: value,
            requeue_count: value2,
            target: second_futex,
            expected,
        };

        let operation = match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT => FutexOp::Wait { value, mask: MATCH_ANY },
            libc::FUTEX_WAKE => FutexOp::Wake { count: wake_count, mask: MATCH_ANY },
            libc::FUTEX_REQUEUE if has_valid_counts => requeue(None),
            libc::FUTEX_CMP_REQUEUE if has_valid_counts => requeue(Some(value3)),
            libc::FUTEX_WAKE_OP => {
                FutexOp::WakeAndChange { wake_count, second_wake_count, second_futex, change: WakeOp(value3) }
            }
            libc::FUTEX_WAIT_BITSET if value3 != 0 => FutexOp::Wait { value, mask: value3 },
            libc::FUTEX_WAKE_BITSET if value3 != 0 => FutexOp::Wake { count: wake_count, mask: value3 },
            _ => return None,
        };

        Some(FutexRequest::Single(Futex { pid, address, is_shared }, operation))
    }

    /// Returns what the call of a process asks for, or `None` if the wait queues cannot serve it.
    pub(crate) fn read(
        request: FutexCall,
        call: &Syscall,
        pid: i32,
        memory: &Memory,
    ) -> Option<FutexRequest> {
        const MAX_FUTEXES: u64 = 128;
        const SIZE_U32: u64 = 2;
        const PRIVATE: u64 = libc::FUTEX_PRIVATE_FLAG as u64;
        let futex = |address: u64, flags: u64| {
            let is_valid = flags & !PRIVATE == SIZE_U32 && address.is_multiple_of(4);
            is_valid.then_some(Futex { pid, address, is_shared: flags & PRIVATE == 0 })
        };

        // Each `struct futex_waitv` has a value, an address and flags.
        let read_vector = |address, count: u64| -> Option<Vec<(Futex, u32)>> {
            let words = memory.read_words(address, 3 * count as usize).ok()?;
            let decode = |[value, address, flags]: &[u64; 3]| {
                Some((futex(*address, *flags)?, u32::try_from(*value).ok()?))
            };
            words.as_chunks().0.iter().map(decode).collect()
        };

        let has_valid_timeout = |clock: u64| {
            let is_known_clock = matches!(clock as i32, libc::CLOCK_REALTIME | libc::CLOCK_MONOTONIC);
            !call.has_timeout() || (is_known_clock && call.timeout_error(memory).is_none())
        };

        let count = |argument: u64| u32::try_from(argument as i32).ok();
        Some(match request {
            FutexCall::Classic { address, operation, values, second_address } => {
                FutexRequest::of_classic(pid, address, operation, values, second_address)?
            }
            FutexCall::WaitAtAll { vector, length: length @ 1..=MAX_FUTEXES, flags: 0, clock }
                if has_valid_timeout(clock) =>
            {
                FutexRequest::WaitAtAll(read_vector(vector, length)?)
            }
            FutexCall::Wait { address, value, mask: mask @ 1.., flags, clock }
                if has_valid_timeout(clock) =>
            {
                let value = u32::try_from(value).ok()?;
                let mask = u32::try_from(mask).ok()?;
                FutexRequest::Single(futex(address, flags)?, FutexOp::Wait { value, mask })
            }
            FutexCall::Wake { address, mask: mask @ 1.., count: limit, flags } => {
                let operation = FutexOp::Wake { count: count(limit)?, mask: u32::try_from(mask).ok()? };
                FutexRequest::Single(futex(address, flags)?, operation)
            }
            FutexCall::Requeue { vector, flags: 0, wake_count, requeue_count } => {
                let [(source, value), (target, _)] = read_vector(vector, 2)?[..] else { return None };
                let wake_count = count(wake_count)?;
                let requeue_count = count(requeue_count)?;
                FutexRequest::Single(
                    source,
                    FutexOp::Requeue { wake_count, requeue_count, target, expected: Some(value) },
                )
            }
            _ => return None,
        })
    }
}

impl WakeOp {
    /// Applies the encoded operation (`FUTEX_OP` in futex(2)).
    /// Returns the new word, and whether the old word passes the comparison.
    pub(crate) fn apply(self, word: u32) -> (u32, bool) {
        let signed_12_bits_at = |shift: u32| (self.0 << (20 - shift)).cast_signed() >> 20;
        let operand = signed_12_bits_at(12);
        let comparand = signed_12_bits_at(0);
        let operation = self.0 >> 28;
        let comparison = self.0 >> 24 & 15;

        // Bit 3 (FUTEX_OP_OPARG_SHIFT) means that the operand is `1 << operand`.
        let operand = if operation & 8 == 0 { operand.cast_unsigned() } else { 1 << (operand & 31) };
        let new_word = match (operation & 7).cast_signed() {
            libc::FUTEX_OP_SET => operand,
            libc::FUTEX_OP_ADD => word.wrapping_add(operand),
            libc::FUTEX_OP_OR => word | operand,
            libc::FUTEX_OP_ANDN => word & !operand,
            _ => word ^ operand,
        };

        let word = word.cast_signed();
        let passes_comparison = match comparison.cast_signed() {
            libc::FUTEX_OP_CMP_EQ => word == comparand,
            libc::FUTEX_OP_CMP_NE => word != comparand,
            libc::FUTEX_OP_CMP_LT => word < comparand,
            libc::FUTEX_OP_CMP_LE => word <= comparand,
            libc::FUTEX_OP_CMP_GT => word > comparand,
            _ => word >= comparand,
        };
        (new_word, passes_comparison)
    }
}

/// A FIFO queue of waiting threads for each futex.
#[derive(Debug, Default)]
pub(crate) struct Futexes {
    queues: IndexMap<Futex, Vec<Waiter>>,
    /// The futexes of each waiting thread. Only futex_waitv(2) waits at more than one.
    futexes_by_thread: IndexMap<ThreadId, Vec<Futex>>,
}

#[derive(Clone, Copy, Debug)]
struct Waiter {
    thread: ThreadId,
    /// The position of this futex among those of the thread.
    index: usize,
    value: u32,
    mask: u32,
}

/// A thread whose wait has ended, and the result of its call: the position of the futex among those that it
/// has waited at.
pub(crate) type Woken = (ThreadId, i64);

impl Futexes {
    /// Lets a thread wait at a futex, in addition to those that it already waits at.
    pub(crate) fn add(&mut self, thread: ThreadId, futex: Futex, value: u32, mask: u32) {
        let futexes = self.futexes_by_thread.entry(thread).or_default();
        self.queues.entry(futex).or_default().push(Waiter { thread, index: futexes.len(), value, mask });
        futexes.push(futex);
    }

    pub(crate) fn remove(&mut self, thread: ThreadId) {
        for futex in self.futexes_by_thread.swap_remove(&thread).unwrap_or_default() {
            self.retain_waiters(futex, |waiter| waiter.thread != thread);
        }
    }

    /// Removes up to `count` waiting threads whose mask matches, and returns them.
    pub(crate) fn wake(&mut self, futex: Futex, count: u32, mask: u32) -> Vec<Woken> {
        let waiters = self.queues.get(&futex).into_iter().flatten().filter(|waiter| waiter.mask & mask != 0);
        self.remove_waiters(waiters.take(count as usize).copied().collect())
    }

    /// Ends the waits of the threads of these waiters. A thread that occurs more than once is returned once.
    fn remove_waiters(&mut self, waiters: Vec<Waiter>) -> Vec<Woken> {
        let mut woken = Vec::new();
        for waiter in waiters {
            if self.futexes_by_thread.contains_key(&waiter.thread) {
                self.remove(waiter.thread);
                woken.push((waiter.thread, waiter.index as i64));
            }
        }
        woken
    }

    /// Moves up to `count` waiting threads to another futex. Returns the number of moved threads.
    pub(crate) fn requeue(&mut self, from: Futex, count: u32, target: Futex) -> usize {
        let mut moved_waiters = self.queues.swap_remove(&from).unwrap_or_default();
        let remaining_waiters = moved_waiters.split_off(moved_waiters.len().min(count as usize));
        if !remaining_waiters.is_empty() {
            self.queues.insert(from, remaining_waiters);
        }

        for waiter in &moved_waiters {
            self.futexes_by_thread[&waiter.thread][waiter.index] = target;
        }

        let count = moved_waiters.len();
        if count > 0 {
            self.queues.entry(target).or_default().append(&mut moved_waiters);
        }
        count
    }

    /// Removes and returns the threads that wait at a shared futex whose word has changed, ordered by futex
    /// and then by arrival.
    ///
    /// When a thread ends, the kernel changes such words without a system call, to wake joining threads and
    /// to release robust mutexes.
    pub(crate) fn wake_changed(&mut self, read_word: impl Fn(&Futex) -> Option<u32>) -> Vec<Woken> {
        let mut waiters = Vec::new();
        for (futex, queue) in self.queues.iter().filter(|(futex, _)| futex.is_shared) {
            for waiter in queue.iter().filter(|waiter| read_word(futex) != Some(waiter.value)) {
                waiters.push((*futex, *waiter));
            }
        }
        waiters.sort_by_key(|(futex, _)| *futex);
        self.remove_waiters(waiters.into_iter().map(|(_, waiter)| waiter).collect())
    }

    fn retain_waiters(&mut self, futex: Futex, keep: impl FnMut(&Waiter) -> bool) {
        if let Some(queue) = self.queues.get_mut(&futex) {
            queue.retain(keep);
            if queue.is_empty() {
                self.queues.swap_remove(&futex);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: Futex = Futex { pid: 1, address: 64, is_shared: false };
    const SECOND: Futex = Futex { pid: 1, address: 128, is_shared: false };

    fn futexes(threads: &[ThreadId]) -> Futexes {
        let mut futexes = Futexes::default();
        for thread in threads {
            futexes.add(*thread, FIRST, 0, MATCH_ANY);
        }
        futexes
    }

    #[test]
    fn threads_are_woken_in_the_order_in_which_they_began_to_wait() {
        let mut futexes = futexes(&[3, 1, 2]);
        assert_eq!(futexes.wake(FIRST, 2, MATCH_ANY), [(3, 0), (1, 0)]);
        assert_eq!(futexes.wake(SECOND, 2, MATCH_ANY), []);
        futexes.remove(2);
        assert_eq!(futexes.wake(FIRST, 2, MATCH_ANY), []);
    }

    #[test]
    fn only_threads_with_a_common_bit_are_woken() {
        let mut futexes = Futexes::default();
        for (thread, mask) in [(1, 1), (2, 2), (3, 3)] {
            futexes.add(thread, FIRST, 0, mask);
        }
        assert_eq!(futexes.wake(FIRST, 9, 2), [(2, 0), (3, 0)]);
    }

    #[test]
    fn a_requeued_thread_is_woken_only_at_its_new_futex() {
        let mut futexes = futexes(&[1, 2, 3]);
        futexes.add(4, SECOND, 0, MATCH_ANY);
        assert_eq!((futexes.wake(FIRST, 1, MATCH_ANY), futexes.requeue(FIRST, 1, SECOND)), (vec![(1, 0)], 1));
        let woken_threads = (futexes.wake(FIRST, 9, MATCH_ANY), futexes.wake(SECOND, 9, MATCH_ANY));
        assert_eq!(woken_threads, (vec![(3, 0)], vec![(4, 0), (2, 0)]));
    }

    #[test]
    fn threads_at_shared_futexes_are_woken_when_the_word_has_changed() {
        let mut futexes = futexes(&[1]);
        let shared = Futex { is_shared: true, ..FIRST };
        futexes.add(2, shared, 7, MATCH_ANY);
        assert_eq!(futexes.wake_changed(|_| Some(7)), []);
        assert_eq!(futexes.wake_changed(|_| Some(0)), [(2, 0)]);
    }

    #[test]
    fn wake_op_changes_and_compares_the_word() {
        // FUTEX_OP(FUTEX_OP_ADD, -1, FUTEX_OP_CMP_GT, 1)
        let add = WakeOp(1 << 28 | 4 << 24 | 0xfff << 12 | 1);
        assert_eq!([1, 2].map(|word| add.apply(word)), [(0, false), (1, true)]);
        // FUTEX_OP(FUTEX_OP_OR | FUTEX_OP_OPARG_SHIFT, 3, FUTEX_OP_CMP_EQ, 0)
        assert_eq!(WakeOp(10 << 28 | 3 << 12).apply(0), (8, true));
    }
}
