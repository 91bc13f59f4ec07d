//! Lowers the cooperative budget of the current task, for which tokio has no function.
//!
//! The plain way spends over a hundred units one by one, which took about a tenth of the instructions of a
//! run. But a unit that is dropped unused restores the budget from before it, even in another task.

use std::cell::Cell;
use std::task::{Context, Poll, Waker};

use tokio::task::coop::{RestoreOnPending, poll_proceed};

/// Maximum number of units to which a budget can be lowered.
pub(super) const MAX_LEFT: u64 = 11;

thread_local! {
    /// A unit after which [`MAX_LEFT`] were left.
    static KEPT_UNIT: Cell<Option<RestoreOnPending>> = const { Cell::new(None) };
}

/// Leaves so many units to a task that still has its `full` budget.
pub(super) fn lower_budget(full: u64, left: u64) {
    match KEPT_UNIT.take() {
        Some(unit) => drop(unit),
        None => _ = spend_budget(full.saturating_sub(MAX_LEFT + 1)),
    }
    KEPT_UNIT.set(take_unit());
    spend_budget(MAX_LEFT - left);
}

/// Spends at most so many units, and returns their number.
pub(super) fn spend_budget(max_units: u64) -> u64 {
    for spent in 0..max_units {
        let Some(unit) = take_unit() else { return spent };
        unit.made_progress();
    }
    max_units
}

fn take_unit() -> Option<RestoreOnPending> {
    match poll_proceed(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(unit) => Some(unit),
        Poll::Pending => None,
    }
}
