//! The locks that one open file has on ranges of its bytes, as `F_OFD_SETLK` of fcntl(2) sets them.

use std::ops::Range;

#[derive(Clone)]
pub(crate) struct RangeLock {
    /// A lock up to the end of the file ends at `u64::MAX`.
    pub(crate) bytes: Range<u64>,
    pub(crate) is_exclusive: bool,
}

/// Locks that do not overlap.
#[derive(Default)]
pub(super) struct RangeLocks(Vec<RangeLock>);

impl RangeLocks {
    /// Returns one of these that keeps another open file from taking a lock.
    pub(super) fn find_conflict(&self, wanted: &RangeLock) -> Option<RangeLock> {
        let overlaps =
            |own: &RangeLock| own.bytes.start < wanted.bytes.end && wanted.bytes.start < own.bytes.end;
        self.0.iter().find(|own| overlaps(own) && (own.is_exclusive || wanted.is_exclusive)).cloned()
    }

    pub(super) fn add(&mut self, lock: RangeLock) {
        self.release(&lock.bytes);
        self.0.push(lock);
    }

    pub(super) fn release(&mut self, released: &Range<u64>) {
        for RangeLock { bytes, is_exclusive } in std::mem::take(&mut self.0) {
            let rests =
                [bytes.start..bytes.end.min(released.start), bytes.start.max(released.end)..bytes.end];
            let rests = rests.into_iter().filter(|rest| !rest.is_empty());
            self.0.extend(rests.map(|bytes| RangeLock { bytes, is_exclusive }));
        }
    }
}
