//! Runs the tasks of one client within its handlers. This module knows no step and no request.
//!
//! A client has a handful of tasks, so each of its inputs polls them all, in the order of their starts.

use std::cell::{Cell, RefCell, RefMut};
use std::future::poll_fn;
use std::ops::{Deref, DerefMut};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use rumormill_node::NodeId;
use rumormill_node::node::adapters::DetachedContext;
use rumormill_node::time::{Span, Time};

use crate::channel::Record;

/// Maximum number of times that one input polls the tasks of a client.
const MAX_ROUNDS: u32 = 10_000;

thread_local! {
    static CURRENT: RefCell<Option<Rc<Executor>>> = const { RefCell::new(None) };
}

/// What belongs to the task that is being polled.
#[derive(Clone, Copy, Default)]
pub(super) struct TaskState {
    /// The seed of its latest step, and the number of that step's calls so far.
    pub(super) seed: u64,
    pub(super) call_count: u64,
    /// The node at which its step must succeed, if it is a check or one of the last steps.
    pub(super) target: Option<NodeId>,
    /// Whether it has asked for that node, and has not chosen all its nodes itself.
    pub(super) has_used_target: bool,
}

struct Task {
    state: TaskState,
    future: Pin<Box<dyn Future<Output = ()>>>,
}

/// Whether a task has been woken since its latest poll has begun.
#[derive(Default)]
struct WakeFlag(AtomicBool);

impl Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// The tasks of a client.
#[derive(Default)]
pub(super) struct Executor {
    tasks: RefCell<Vec<Task>>,
    is_woken: Arc<WakeFlag>,
    /// For combinators such as `FuturesUnordered`, which poll only what was woken.
    waiting: RefCell<Vec<Waker>>,
    /// The time on the client's monotonic clock.
    pub(super) now: Cell<Time>,
    /// The end of the earliest sleep.
    deadline: Cell<Option<Time>>,
    pub(super) task: Cell<TaskState>,
    /// The present handler, if the client may stall in it.
    pub(super) handler: RefCell<Option<DetachedContext>>,
    /// Whether a stall has begun or ended since this was last taken.
    pub(super) has_stalled: Cell<bool>,
    pub(super) records: RefCell<Vec<Record>>,
}

/// A guard during which an executor is the current one.
struct Scope;

impl Drop for Scope {
    fn drop(&mut self) {
        CURRENT.set(None);
    }
}

impl Executor {
    /// Returns the executor whose task is being polled.
    #[track_caller]
    pub(super) fn current() -> Rc<Executor> {
        CURRENT
            .with_borrow(Clone::clone)
            .expect("only the `connect`, a step or a check of a client can do this")
    }

    /// Adds a task, which runs at the next input. It must not be called by a task.
    pub(super) fn spawn(&self, future: impl Future<Output = ()> + 'static) {
        self.tasks.borrow_mut().push(Task { state: TaskState::default(), future: Box::pin(future) });
    }

    pub(super) fn has_tasks(&self) -> bool {
        !self.tasks.borrow().is_empty()
    }

    /// Polls the tasks until they all wait, and returns when the earliest sleep ends.
    pub(super) fn run(self: &Rc<Self>, now: Time) -> Option<Time> {
        CURRENT.set(Some(Rc::clone(self)));
        let _scope = Scope;
        self.now.set(now);

        let waker = Waker::from(Arc::clone(&self.is_woken));
        for _ in 0..MAX_ROUNDS {
            self.waiting.borrow_mut().drain(..).for_each(Waker::wake);
            self.is_woken.0.store(false, Ordering::Relaxed);
            self.deadline.set(None);

            self.tasks.borrow_mut().retain_mut(|task| {
                self.task.set(task.state);
                let poll = task.future.as_mut().poll(&mut Context::from_waker(&waker));
                task.state = self.task.get();
                poll.is_pending()
            });
            if !self.is_woken.0.load(Ordering::Relaxed) {
                return self.deadline.get();
            }
        }
        panic!("a step keeps waking itself while no time passes; let it `sleep`")
    }
}

/// Passes a record to the client whose task is being polled. Returns false if there is none.
pub(crate) fn push_record(record: Record) -> bool {
    CURRENT.with_borrow(|executor| {
        let Some(executor) = executor else { return false };
        executor.records.borrow_mut().push(record);
        true
    })
}

/// Waits for something that only an input of the client can bring about.
pub(super) async fn wait_for<T>(mut find: impl FnMut(&Executor) -> Option<T>) -> T {
    let executor = Rc::downgrade(&Executor::current());
    poll_fn(|context| {
        let executor = executor.upgrade().expect("an executor outlives its tasks");
        let found = find(&executor);
        if found.is_none() {
            executor.waiting.borrow_mut().push(context.waker().clone());
        }
        found.map_or(Poll::Pending, Poll::Ready)
    })
    .await
}

/// Waits for some virtual time, by the clock of the client.
///
/// # Panics
/// If it is awaited outside the closures of a client.
pub async fn sleep(time: Duration) {
    let end = Executor::current().now.get() + Span::from(time);
    wait_for(|executor| {
        if executor.now.get() >= end {
            return Some(());
        }
        executor.deadline.update(|deadline| Some(deadline.map_or(end, |other| other.min(end))));
        None
    })
    .await
}

/// Runs a future, and cancels it after this time.
pub(super) async fn timeout<F: Future>(time: Duration, work: F) -> Option<F::Output> {
    let mut work = pin!(work);
    let mut end = pin!(sleep(time));
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(output) => Poll::Ready(Some(output)),
        Poll::Pending => end.as_mut().poll(context).map(|()| None),
    })
    .await
}

/// A value that the tasks of one client use in turn.
#[derive(Default)]
pub(super) struct Lock<T>(RefCell<T>);

pub(super) struct LockGuard<'a, T> {
    value: RefMut<'a, T>,
    is_woken: Arc<WakeFlag>,
}

impl<T> Lock<T> {
    pub(super) async fn lock(&self) -> LockGuard<'_, T> {
        wait_for(|executor| {
            let value = self.0.try_borrow_mut().ok()?;
            Some(LockGuard { value, is_woken: Arc::clone(&executor.is_woken) })
        })
        .await
    }
}

impl<T> Deref for LockGuard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> DerefMut for LockGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.value
    }
}

impl<T> Drop for LockGuard<'_, T> {
    fn drop(&mut self) {
        self.is_woken.0.store(true, Ordering::Relaxed);
    }
}
