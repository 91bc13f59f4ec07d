//! The runtime of a node that runs for real. It needs only tokio's stable interface.
//!
//! That does not tell the next deadline, and a socket or a thread may wake a task at any time. So under
//! `serve` the event loop sleeps inside the runtime, and under any other host the node polls.

use std::cell::RefCell;
use std::future::poll_fn;
use std::panic::resume_unwind;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Poll, Wake, Waker};
use std::time::Duration;

use rumormill_node::node::adapters::{UNTIL_WOKEN, offer_sleep};
use rumormill_node::time::Span;
use tokio::runtime::{Builder, EnterGuard, LocalOptions, LocalRuntime};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, Sleep};

/// The time after which a node that cannot sleep looks for work again.
const POLL_INTERVAL: Span = Span::from_millis(1);

/// Maximum length of a sleep. It bounds the delay of what wakes nothing, such as the panic of a task.
const MAX_SLEEP: Span = Span::from_millis(200);

/// The signal that ends a sleep, because a handler must run.
#[derive(Default)]
struct WakeUp(Notify);

impl Wake for WakeUp {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

/// A runtime with the real clock, real sockets and real threads.
pub(crate) struct Real {
    shared: Rc<Shared>,
    idle: Arc<Notify>,
    pub(super) watched: Rc<RefCell<JoinSet<()>>>,
    /// Ends the sleep of the event loop. `None` if the host does not sleep in this runtime.
    pub(super) waker: Option<Waker>,
}

/// What both the handlers and the sleeping event loop use.
struct Shared {
    tokio: LocalRuntime,
    wake_up: Arc<WakeUp>,
    alarm: RefCell<Pin<Box<Sleep>>>,
}

impl Real {
    pub(super) fn new() -> Real {
        let idle = Arc::new(Notify::new());
        let wake_up = Arc::new(WakeUp::default());
        let waker = Waker::from(Arc::clone(&wake_up));
        let tokio = build_runtime(Arc::clone(&idle), waker.clone());

        let context = tokio.enter();
        let alarm = RefCell::new(Box::pin(tokio::time::sleep(Duration::ZERO)));
        drop(context);
        let shared = Rc::new(Shared { tokio, wake_up, alarm });

        let weak = Rc::downgrade(&shared);
        let can_sleep = offer_sleep(
            move |limit| {
                if let Some(shared) = weak.upgrade() {
                    shared.sleep(limit);
                }
            },
            waker.clone(),
        );
        Real { shared, idle, watched: Rc::default(), waker: can_sleep.then_some(waker) }
    }

    pub(super) fn enter(&self) -> EnterGuard<'_> {
        self.shared.tokio.enter()
    }

    pub(super) fn run(&mut self, deliver: &mut dyn FnMut()) -> Span {
        let is_idle = self.shared.tokio.block_on(async {
            deliver();
            // This lets tokio look at its timers and sockets.
            tokio::task::yield_now().await;
            // Tasks that are always ready must not keep the host from its inputs.
            tokio::time::timeout(POLL_INTERVAL.into(), self.idle.notified()).await.is_ok()
        });

        // This handler passes on all effects so far, so their signal is used up.
        pin!(self.shared.wake_up.0.notified()).enable();

        while let Some(result) = self.watched.borrow_mut().try_join_next() {
            if let Err(error) = result {
                resume_unwind(error.into_panic());
            }
        }
        if is_idle && self.waker.is_some() { UNTIL_WOKEN } else { POLL_INTERVAL }
    }

    pub(super) fn shut_down(self) {
        let shared = Rc::into_inner(self.shared).expect("no node is dropped while it sleeps");
        shared.tokio.shutdown_background();
    }
}

impl Shared {
    /// Blocks until a handler may have work. Only tasks that are ready already run meanwhile.
    fn sleep(&self, limit: Span) {
        // Setting a timer may unpark tokio, which ends the sleep. So a pending alarm stays if it is early
        // enough.
        let deadline = Instant::now() + limit.min(MAX_SLEEP).into();
        let mut alarm = self.alarm.borrow_mut();
        if alarm.is_elapsed() || alarm.deadline() > deadline + POLL_INTERVAL.into() {
            let _context = self.tokio.enter();
            alarm.as_mut().reset(deadline);
        }

        let mut woken = pin!(self.wake_up.0.notified());
        self.tokio.block_on(poll_fn(|cx| match woken.as_mut().poll(cx) {
            Poll::Ready(()) => Poll::Ready(()),
            Poll::Pending => alarm.as_mut().poll(cx),
        }));
    }
}

/// Creates a runtime that notifies `idle` when no task is ready, and calls `waker` when a handler must run.
fn build_runtime(idle: Arc<Notify>, waker: Waker) -> LocalRuntime {
    Builder::new_current_thread()
        .enable_all()
        .on_thread_start(super::share_files())
        .on_thread_park(move || idle.notify_waiters())
        .on_thread_unpark(move || waker.wake_by_ref())
        .build_local(LocalOptions::default())
        .unwrap_or_else(|error| panic!("cannot create a runtime of tokio: {error}"))
}
