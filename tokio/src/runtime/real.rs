//! The runtime of a node that runs for real. It needs only tokio's stable interface.

use std::cell::RefCell;
use std::panic::resume_unwind;
use std::rc::Rc;
use std::sync::Arc;

use rumormill_node::time::Span;
use tokio::runtime::{Builder, LocalOptions, LocalRuntime};
use tokio::sync::Notify;
use tokio::task::JoinSet;

/// The time after which a real node looks for work again.
/// Stable tokio does not tell its next deadline, and a socket or a thread may wake a task at any time.
const POLL_INTERVAL: Span = Span::from_millis(1);

/// A runtime with the real clock, real sockets and real threads.
pub(crate) struct Real {
    pub(super) tokio: LocalRuntime,
    idle: Arc<Notify>,
    pub(super) watched: Rc<RefCell<JoinSet<()>>>,
}

impl Real {
    pub(super) fn new() -> Real {
        let idle = Arc::new(Notify::new());
        let notifier = Arc::clone(&idle);
        let tokio = Builder::new_current_thread()
            .enable_all()
            .on_thread_park(move || notifier.notify_waiters())
            .build_local(LocalOptions::default())
            .unwrap_or_else(|error| panic!("cannot create a runtime of tokio: {error}"));
        Real { tokio, idle, watched: Rc::default() }
    }

    pub(super) fn run(&mut self, deliver: &mut dyn FnMut()) -> Span {
        self.tokio.block_on(async {
            deliver();
            // This lets tokio look at its timers and sockets.
            tokio::task::yield_now().await;
            // Tasks that are always ready must not keep the host from its inputs.
            _ = tokio::time::timeout(POLL_INTERVAL.into(), self.idle.notified()).await;
        });

        while let Some(result) = self.watched.borrow_mut().try_join_next() {
            if let Err(error) = result {
                resume_unwind(error.into_panic());
            }
        }
        POLL_INTERVAL
    }
}
