//! Shows which calls a closure has made on channels and to nodes. Other tasks make such calls, too, and a
//! call does not know its closure. So this module looks at what changes while the closure is being polled.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;

thread_local! {
    static COUNTS: Cell<CallCounts> = Cell::default();
}

/// Numbers of calls.
#[derive(Clone, Copy, Default)]
pub(crate) struct CallCounts {
    pub(crate) sends: u64,
    pub(crate) receipts: u64,
    /// The requests to nodes, and how many of them have got a definite rejection.
    pub(crate) requests: u64,
    pub(crate) rejections: u64,
    /// The uses of what only the new version of an upgrade has.
    pub(crate) new_features: u64,
}

impl CallCounts {
    fn combine(self, other: CallCounts, operation: fn(u64, u64) -> u64) -> CallCounts {
        CallCounts {
            sends: operation(self.sends, other.sends),
            receipts: operation(self.receipts, other.receipts),
            requests: operation(self.requests, other.requests),
            rejections: operation(self.rejections, other.rejections),
            new_features: operation(self.new_features, other.new_features),
        }
    }
}

/// Counts a call of the present task.
pub(crate) fn count_call(count: impl FnOnce(&mut CallCounts)) {
    let mut counts = COUNTS.get();
    count(&mut counts);
    COUNTS.set(counts);
}

/// Runs a future, and returns its output with all its calls. It may never end, so `observe` also gets the
/// calls of each poll.
pub(crate) async fn watch_calls<F: Future>(work: F, observe: impl Fn(CallCounts)) -> (F::Output, CallCounts) {
    let mut work = pin!(work);
    let mut total = CallCounts::default();
    let output = poll_fn(|context| {
        let earlier = COUNTS.get();
        let poll = work.as_mut().poll(context);
        let calls = COUNTS.get().combine(earlier, u64::strict_sub);
        observe(calls);
        total = total.combine(calls, u64::strict_add);
        poll
    });
    (output.await, total)
}
