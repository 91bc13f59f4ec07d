//! A counting semaphore.
//! It limits the bytes in the queues between threads, and the open files of parallel runs.

use std::sync::{Arc, Condvar, Mutex, PoisonError};

use super::lock;

/// Maximum number of queued bytes for each direction of a process: enough for two lines of the maximum
/// length.
pub(super) const MAX_QUEUED_BYTES: usize = 2 * rumormill_node::wire::LONGEST_LINE;

/// Fixed overhead in bytes that is charged for each queued line, so that many short lines also reach the
/// limit.
const LINE_OVERHEAD_BYTES: usize = 128;

/// A counting semaphore.
/// While nothing is reserved, it grants even an amount above the limit, which would otherwise block forever.
#[derive(Debug, Default)]
pub(super) struct Semaphore(Arc<(Mutex<Usage>, Condvar)>);

#[derive(Debug, Default)]
struct Usage {
    reserved: u64,
    /// Number of threads that are blocked in [`Semaphore::acquire`].
    waiter_count: u32,
}

/// A reserved amount of a resource. Dropping the permit frees the amount.
#[derive(Debug)]
pub(super) struct Permit {
    semaphore: Semaphore,
    amount: u64,
}

impl Semaphore {
    /// Reserves `amount`. Blocks until the total of all reservations would stay within `limit`.
    pub(super) fn acquire(&self, amount: u64, limit: u64) -> Permit {
        let (usage, amount_freed) = &*self.0;
        let mut usage = lock(usage);
        while !usage.has_room(amount, limit) {
            usage.waiter_count += 1;
            usage = amount_freed.wait(usage).unwrap_or_else(PoisonError::into_inner);
            usage.waiter_count -= 1;
        }
        self.grant(&mut usage, amount)
    }

    /// Reserves the bytes of a queued line. Blocks until another thread has consumed enough of the queue.
    pub(super) fn acquire_line(&self, line_bytes: usize) -> Permit {
        self.acquire((line_bytes + LINE_OVERHEAD_BYTES) as u64, MAX_QUEUED_BYTES as u64)
    }

    /// Reserves the bytes of a queued line, or returns `None` if the queue is full.
    pub(super) fn try_acquire_line(&self, line_bytes: usize) -> Option<Permit> {
        let mut usage = lock(&self.0.0);
        let amount = (line_bytes + LINE_OVERHEAD_BYTES) as u64;
        usage.has_room(amount, MAX_QUEUED_BYTES as u64).then(|| self.grant(&mut usage, amount))
    }

    fn grant(&self, usage: &mut Usage, amount: u64) -> Permit {
        usage.reserved += amount;
        Permit { semaphore: Semaphore(Arc::clone(&self.0)), amount }
    }
}

impl Usage {
    fn has_room(&self, amount: u64, limit: u64) -> bool {
        self.reserved == 0 || self.reserved + amount <= limit
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let (usage, amount_freed) = &*self.semaphore.0;
        let mut usage = lock(usage);
        usage.reserved -= self.amount;
        // Notify only if a thread waits, because the notification is the most expensive step of this
        // function.
        if usage.waiter_count > 0 {
            amount_freed.notify_all();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_line_above_the_limit_blocks_or_is_refused() {
        let budget = Semaphore::default();
        let first = budget.acquire_line(3 * MAX_QUEUED_BYTES);
        let is_full = budget.try_acquire_line(0).is_none();
        assert!(is_full, "an empty queue accepts a line above the limit, and is full after that");
        std::thread::scope(|scope| {
            let second = scope.spawn(|| budget.acquire_line(MAX_QUEUED_BYTES / 2));
            std::thread::sleep(Duration::from_millis(20));
            assert!(!second.is_finished());
            drop(first);

            let second = second.join().unwrap();
            assert!(budget.try_acquire_line(MAX_QUEUED_BYTES / 2).is_none());
            assert!(budget.try_acquire_line(MAX_QUEUED_BYTES / 4).is_some());
            drop(second);
        });

        assert!(budget.try_acquire_line(MAX_QUEUED_BYTES - LINE_OVERHEAD_BYTES).is_some());
    }

    #[test]
    fn a_run_waits_until_enough_files_are_free() {
        let semaphore = Semaphore::default();
        let first = semaphore.acquire(10, 4);
        std::thread::scope(|scope| {
            let second = scope.spawn(|| semaphore.acquire(2, 4));
            std::thread::sleep(Duration::from_millis(20));
            assert!(!second.is_finished());
            drop(first);
            let second = second.join().unwrap();
            drop((semaphore.acquire(2, 4), second));
        });

        assert_eq!(lock(&semaphore.0.0).reserved, 0);
    }
}
