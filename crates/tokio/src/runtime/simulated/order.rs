//! Varies the order in which the tasks of one handler make progress. It knows no time.
//!
//! tokio has no way to reorder its queue. But a task without a cooperative budget yields at its next socket,
//! timer, channel or lock, even if that is ready. A task that gets no budget at any poll stays there.

use std::cell::RefCell;

use rumormill_node::rng::Stream;
use tokio::task::Id;
use tokio::task::coop::has_budget_remaining;

use super::budget::{MAX_LEFT, lower_budget};

/// The numbers of polls that may precede the search for a task to hold. In a server, the request often passes
/// through several tasks of libraries first.
const SKIPPED_POLLS: [u64; 12] = [0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 3, 5];

thread_local! {
    static ORDER: RefCell<Order> = const { RefCell::new(Order::Usual) };
}

/// How the polls of a handler are disturbed.
pub(super) enum Order {
    Usual,
    /// Most polls end at one of their first three operations, so the tasks advance in small steps.
    Shuffled(Stream),
    /// The first task that uses up a small budget is held.
    Seeking {
        rng: Stream,
        skipped_polls: u64,
    },
    /// All other tasks overtake this one.
    Holding {
        task: Id,
        has_other_run: bool,
    },
}

impl Order {
    pub(super) fn seek(mut rng: Stream) -> Order {
        Order::Seeking { skipped_polls: rng.pick_one(&SKIPPED_POLLS), rng }
    }

    pub(super) fn hold(task: Id) -> Order {
        Order::Holding { task, has_other_run: true }
    }

    /// Lets the next polls of this thread follow this order.
    #[inline]
    pub(super) fn apply(self) {
        ORDER.set(self);
    }

    /// Returns the number of operations after which a task must yield, if this poll has a limit.
    fn draw_budget(&mut self, id: Id) -> Option<u64> {
        match self {
            Order::Usual => None,
            Order::Shuffled(rng) => Some(rng.below(4)).filter(|budget| *budget < 3),
            Order::Seeking { rng, skipped_polls: 0 } => {
                // Most polls have few operations.
                let bound = rng.pick_one(&[4, 8, MAX_LEFT + 1]);
                Some(rng.below(bound))
            }
            Order::Seeking { skipped_polls, .. } => {
                *skipped_polls -= 1;
                None
            }
            Order::Holding { task, has_other_run } => {
                *has_other_run |= *task != id;
                (*task == id).then_some(0)
            }
        }
    }
}

/// May lower the budget of a task that is about to be polled, and still has its `full_budget`.
pub(super) fn begin_poll(id: Id, full_budget: impl FnOnce() -> u64) {
    if let Some(left) = ORDER.with_borrow_mut(|order| order.draw_budget(id)) {
        lower_budget(full_budget(), left);
    }
}

pub(super) fn end_poll(id: Id) {
    ORDER.with_borrow_mut(|order| {
        if matches!(order, Order::Seeking { .. }) && !has_budget_remaining() {
            *order = Order::hold(id);
        }
    });
}

#[inline]
pub(super) fn find_held_task() -> Option<Id> {
    ORDER.with_borrow(|order| if let Order::Holding { task, .. } = order { Some(*task) } else { None })
}

/// Returns whether a task is held, and no other has been polled since the last call.
#[inline]
pub(super) fn take_standstill() -> bool {
    ORDER.with_borrow_mut(|order| match order {
        Order::Holding { has_other_run, .. } => !std::mem::take(has_other_run),
        Order::Usual | Order::Shuffled(_) | Order::Seeking { .. } => false,
    })
}
