//! Byte limits for the queues between threads. A sender that exceeds the limit blocks or is refused.

use std::sync::{Arc, Condvar, Mutex, PoisonError};

use super::lock;

/// Maximum number of queued bytes for each direction of a process: enough for two lines of the maximum length.
pub(super) const MAX_QUEUED_BYTES: usize = 2 * crate::node::wire::LONGEST_LINE;

/// Fixed overhead in bytes that is charged for each queued line, so that many short lines also reach the limit.
const LINE_OVERHEAD_BYTES: usize = 128;

/// A shared counter of queued bytes with an upper limit.
#[derive(Clone, Debug, Default)]
pub(super) struct ByteBudget(Arc<SharedBudget>);

#[derive(Debug, Default)]
struct SharedBudget {
    usage: Mutex<BudgetUsage>,
    bytes_freed: Condvar,
}

#[derive(Debug, Default)]
struct BudgetUsage {
    bytes: usize,
    /// Whether a thread is blocked in [`ByteBudget::reserve`] until queued bytes are freed.
    has_waiter: bool,
}

/// The bytes that a queued line reserves. Dropping this value frees them.
#[derive(Debug)]
pub(super) struct BytePermit {
    budget: ByteBudget,
    bytes: usize,
}

impl ByteBudget {
    /// Reserves bytes for a line of this length. Blocks until enough bytes are free, so another thread must consume the queued lines.
    pub(super) fn reserve(&self, line_bytes: usize) -> BytePermit {
        let usage = self.0.bytes_freed.wait_while(lock(&self.0.usage), |usage| {
            usage.has_waiter = !has_room_for(usage.bytes, line_bytes);
            usage.has_waiter
        });
        usage.unwrap_or_else(PoisonError::into_inner).bytes += line_bytes + LINE_OVERHEAD_BYTES;
        BytePermit { budget: self.clone(), bytes: line_bytes + LINE_OVERHEAD_BYTES }
    }

    /// Reserves bytes for a line of this length, or returns `None` if too few bytes are free.
    pub(super) fn try_reserve(&self, line_bytes: usize) -> Option<BytePermit> {
        let mut usage = lock(&self.0.usage);
        has_room_for(usage.bytes, line_bytes).then(|| {
            usage.bytes += line_bytes + LINE_OVERHEAD_BYTES;
            BytePermit { budget: self.clone(), bytes: line_bytes + LINE_OVERHEAD_BYTES }
        })
    }
}

/// Returns whether a line of this length fits. An empty queue accepts a line of any length.
fn has_room_for(reserved_bytes: usize, line_bytes: usize) -> bool {
    reserved_bytes == 0 || reserved_bytes + line_bytes + LINE_OVERHEAD_BYTES <= MAX_QUEUED_BYTES
}

impl Drop for BytePermit {
    fn drop(&mut self) {
        let SharedBudget { usage, bytes_freed } = &*self.budget.0;
        let mut usage = lock(usage);
        usage.bytes -= self.bytes;
        // Notify only if a sender waits, because the notification is the most expensive step of this function.
        if usage.has_waiter {
            bytes_freed.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn a_line_above_the_limit_blocks_or_is_refused() {
        let budget = ByteBudget::default();
        let first = budget.reserve(3 * MAX_QUEUED_BYTES);
        let is_full = budget.try_reserve(0).is_none();
        assert!(is_full, "an empty queue accepts a line above the limit, and is full after that");
        std::thread::scope(|scope| {
            let second = scope.spawn(|| budget.reserve(MAX_QUEUED_BYTES / 2));
            std::thread::sleep(Duration::from_millis(20));
            assert!(!second.is_finished());
            drop(first);
            let second = second.join().unwrap();
            assert!(budget.try_reserve(MAX_QUEUED_BYTES / 2).is_none());
            assert!(budget.try_reserve(MAX_QUEUED_BYTES / 4).is_some());
            drop(second);
        });
        assert!(budget.try_reserve(MAX_QUEUED_BYTES - LINE_OVERHEAD_BYTES).is_some());
    }
}
