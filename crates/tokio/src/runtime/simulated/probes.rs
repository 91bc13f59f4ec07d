//! Checks the behaviour of tokio that simulations rely on, and that tokio does not promise.
//!
//! No check asks for a version. None starts a thread, because the first host would take it for its own.

use std::cell::Cell;
use std::panic::catch_unwind;
use std::rc::Rc;
use std::sync::LazyLock;
use std::time::Duration;

use rumormill_node::time::{Span, Time};
use tokio::task::{spawn_local, yield_now};
use tokio::time::sleep;

use super::budget::{MAX_LEFT, lower_budget, spend_budget};
use super::order::Order;
use super::{Simulated, advance_clock};

/// The latest version of tokio with which the gate has passed.
const TESTED_VERSION: &str = "1.55.1";

/// Maximum number of operations that a task is asked to make without yielding.
const MAX_BUDGET: u64 = 10_000;

/// The number of operations after which tokio makes a task yield. `None` if that cannot be lowered.
static BUDGET: LazyLock<Option<u64>> = LazyLock::new(measure_budget);

static MISSING_BEHAVIOUR: LazyLock<Option<&str>> = LazyLock::new(find_missing_behaviour);

/// Checks tokio, once for the process.
///
/// # Panics
/// If it behaves in another way, so that runs would have wrong times or miss races.
pub(super) fn check_tokio() {
    if let Some(behaviour) = *MISSING_BEHAVIOUR {
        panic!(
            "this version of tokio cannot be simulated, because it does not {behaviour}. Update \
             rumormill-tokio, or run `cargo update tokio --precise {TESTED_VERSION}`"
        );
    }
}

pub(super) fn find_full_budget() -> u64 {
    BUDGET.unwrap_or(0)
}

fn find_missing_behaviour() -> Option<&'static str> {
    let fails = |probe: fn() -> bool| !catch_unwind(probe).unwrap_or(false);
    if fails(is_clock_controlled) {
        Some("leave its paused clock and its timers to the simulator")
    } else if fails(is_batch_limited) {
        Some("return from a batch of polls while a task is ready")
    } else if fails(|| BUDGET.is_some()) {
        Some("let the budget of a task be lowered")
    } else if fails(can_hold_task) {
        Some("apply the budget that the hook before a poll has left")
    } else {
        None
    }
}

fn new_runtime() -> Simulated {
    Simulated::new(Time::ZERO, 0, &[], None)
}

/// Returns whether the clock stands still while a task sleeps, and the task wakes exactly at its deadline.
fn is_clock_controlled() -> bool {
    let mut runtime = new_runtime();
    let task = runtime.tokio.spawn_local(async { sleep(Duration::from_millis(10)).await });
    let delays = [0, 9, 1]
        .map(|millis| runtime.poll_tasks(Order::Usual, &mut || advance_clock(Span::from_millis(millis))));
    delays == [Some(Duration::from_millis(10)), Some(Duration::from_millis(1)), None] && task.is_finished()
}

/// Returns whether a busy task gives control back, and counts as ready.
fn is_batch_limited() -> bool {
    let mut runtime = new_runtime();
    let task = runtime.tokio.spawn_local(async {
        for _ in 0..MAX_BUDGET {
            yield_now().await;
        }
    });
    runtime.poll_tasks(Order::Usual, &mut || {}) == Some(Duration::ZERO) && !task.is_finished()
}

/// Returns the budget of a task, if it can be lowered to each number up to [`MAX_LEFT`].
fn measure_budget() -> Option<u64> {
    let mut runtime = new_runtime();
    let budget = Rc::new(Cell::new(None));
    let of_task = Rc::clone(&budget);
    runtime.tokio.spawn_local(async move {
        let full = spend_budget(MAX_BUDGET);
        for left in 0..=MAX_LEFT {
            let count_left = async move {
                lower_budget(full, left);
                spend_budget(MAX_BUDGET)
            };
            if spawn_local(count_left).await.ok() != Some(left) {
                return;
            }
        }
        of_task.set(Some(full));
    });

    runtime.poll_tasks(Order::Usual, &mut || {});
    budget.get()
}

/// Returns whether a task waits at a timer that is due for as long as it is held, and goes on afterwards.
fn can_hold_task() -> bool {
    let mut runtime = new_runtime();
    let task = runtime.tokio.spawn_local(async { sleep(Duration::ZERO).await });
    let is_ready = runtime.poll_tasks(Order::hold(task.id()), &mut || {}) == Some(Duration::ZERO);
    let has_waited = !task.is_finished();

    runtime.poll_tasks(Order::Usual, &mut || {});
    is_ready && has_waited && task.is_finished()
}
