//! Lets a served node wait in place of its event loop, because timers and sockets of its own can wake it.
//!
//! Without this, such a node must look for work at short intervals. This module knows no runtime.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Waker;

use crate::base::time::Span;

/// Blocks until the node may have work, until its waker is called, or for about this time at most.
type Sleep = Rc<dyn Fn(Span)>;

thread_local! {
    /// `None` unless this thread serves a node.
    static SLOT: RefCell<Option<Slot>> = const { RefCell::new(None) };
}

struct Slot {
    sleep: Option<Sleep>,
    waker: InputWaker,
}

/// Offers the event loop of this thread a way to wait, and returns whether there is one that takes it.
///
/// If so, the node sets a timer to [`UNTIL_WOKEN`](crate::node::adapters::UNTIL_WOKEN) whenever it is idle.
/// `waker` is called at each input. It must end the present sleep, or else the next one.
pub fn offer_sleep(sleep: impl Fn(Span) + 'static, waker: Waker) -> bool {
    SLOT.with_borrow_mut(|slot| {
        let Some(slot) = slot.as_mut().filter(|slot| slot.sleep.is_none()) else { return false };
        slot.sleep = Some(Rc::new(sleep));
        *slot.waker.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(waker);
        true
    })
}

/// The handle with which the thread that reads the input ends a sleep.
#[derive(Clone, Default)]
pub(super) struct InputWaker(Arc<Mutex<Option<Waker>>>);

impl InputWaker {
    pub(super) fn wake(&self) {
        if let Some(waker) = &*self.0.lock().unwrap_or_else(PoisonError::into_inner) {
            waker.wake_by_ref();
        }
    }
}

/// A guard during which this thread takes one offer.
pub(super) struct SleepOffers(());

impl SleepOffers {
    pub(super) fn open(waker: InputWaker) -> SleepOffers {
        SLOT.set(Some(Slot { sleep: None, waker }));
        SleepOffers(())
    }

    pub(super) fn accepted(&self) -> Option<Sleep> {
        SLOT.with_borrow(|slot| slot.as_ref()?.sleep.clone())
    }
}

impl Drop for SleepOffers {
    fn drop(&mut self) {
        SLOT.set(None);
    }
}
