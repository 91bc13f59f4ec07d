//! Ends runs whose results are no longer wanted. A simulation then stops as if its events were used up.
//!
//! The condition belongs to a thread, because a run asks in the middle of a step of a process, and may make
//! further runs itself.
//!
//! Nothing that an abandoned run has shown may be cached.

use std::cell::RefCell;

/// The number of events after which a simulation asks again.
pub const EVENTS_PER_CHECK: u64 = 32;

struct Condition {
    is_unwanted: Box<dyn Fn() -> bool>,
    has_ended_run: bool,
}

thread_local! {
    static CONDITION: RefCell<Option<Condition>> = const { RefCell::new(None) };
}

/// Restores the earlier condition of a thread, also while it panics.
struct RestoreOnDrop(Option<Condition>);

impl Drop for RestoreOnDrop {
    fn drop(&mut self) {
        CONDITION.set(self.0.take());
    }
}

/// Calls `work`, and ends its runs on this thread once `is_unwanted` returns true.
/// Returns `None` if a run was ended in this way, and otherwise the result of `work`.
pub fn with_abandonment<T>(is_unwanted: impl Fn() -> bool + 'static, work: impl FnOnce() -> T) -> Option<T> {
    let condition = Condition { is_unwanted: Box::new(is_unwanted), has_ended_run: false };
    let _guard = RestoreOnDrop(CONDITION.replace(Some(condition)));
    let result = work();
    if has_abandoned_run() { None } else { Some(result) }
}

/// Returns whether the run on this thread must end now. If so, all further ones of the same work must, too.
#[inline(never)]
pub fn check_abandonment() -> bool {
    CONDITION.with_borrow_mut(|condition| {
        let Some(condition) = condition else { return false };
        condition.has_ended_run = condition.has_ended_run || (condition.is_unwanted)();
        condition.has_ended_run
    })
}

/// Like [`check_abandonment`] for a simulation that has had so many events. Most calls cost next to nothing.
#[inline(always)]
pub fn check_abandonment_after(event_count: u64) -> bool {
    event_count.is_multiple_of(EVENTS_PER_CHECK) && check_abandonment()
}

/// Lets the present work go on to its end, because it has found a failure. It is too late for that if a run
/// was already ended.
pub fn spare_work() {
    CONDITION.with_borrow_mut(|condition| {
        if let Some(condition) = condition {
            condition.is_unwanted = Box::new(|| false);
        }
    });
}

/// Returns whether a run of the present work was ended. What it has shown must then not be kept.
pub fn has_abandoned_run() -> bool {
    CONDITION.with_borrow(|condition| condition.as_ref().is_some_and(|condition| condition.has_ended_run))
}
