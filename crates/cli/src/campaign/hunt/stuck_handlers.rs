//! Passes a handler that does not return from the watchdog's thread to the hunt, which stores it with its
//! other failures before the process ends.

use std::sync::mpsc::{Sender, channel};
use std::sync::{Barrier, Mutex};
use std::time::Duration;

use rumormill_harness::thread_pool::lock;

use crate::results::hunt_result::Finding;

/// The longest wait for the hunt. The stuck thread may hold the lock of its journal.
const STORE_TIMEOUT: Duration = Duration::from_secs(10);

/// A failure, and the channel that is closed when it has been stored.
type StoreRequest = (Finding, Sender<()>);

static LISTENER: Mutex<Option<Sender<StoreRequest>>> = Mutex::new(None);

/// Ends the listener, also while its hunt panics.
struct StopOnDrop;

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        *lock(&LISTENER) = None;
    }
}

/// Does the work of a hunt. Meanwhile, `store` gets the failure of a stuck handler.
pub(super) fn with_listener<T>(store: &(dyn Fn(Finding) + Sync), work: impl FnOnce() -> T) -> T {
    let (sender, receiver) = channel();
    *lock(&LISTENER) = Some(sender);

    // No thread can start after a stack overflow.
    let has_started = &Barrier::new(2);
    std::thread::scope(|scope| {
        let _guard = StopOnDrop;
        scope.spawn(move || {
            has_started.wait();
            for (finding, _stored) in receiver {
                store(finding);
            }
        });

        has_started.wait();
        work()
    })
}

/// Lets the hunt of this process store a failure, if there is one.
pub(crate) fn store_stuck_handler(finding: Finding) {
    let (stored, wait) = channel();
    let is_sent = lock(&LISTENER).as_ref().is_some_and(|listener| listener.send((finding, stored)).is_ok());
    if is_sent {
        _ = wait.recv_timeout(STORE_TIMEOUT);
    }
}
