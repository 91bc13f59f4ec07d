//! Turns the panic of a task into one of the handler, with its own text and line.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind, resume_unwind};
use std::pin::pin;
use std::task::Poll;

use rumormill_node::internal::PANIC_FILTER;

use super::threads::{Failure, find_owner};

const NO_MESSAGE: &str = "without a message";
const SOCKETS: &str = "`tokio::net`, `tokio::process` and `tokio::signal` cannot be simulated. Use \
    `Host::listen` and `Host::connect` for TCP, and `Host::send` for UDP";

/// What the thread of a simulation is doing.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Phase {
    Outside,
    InScheduler,
    InTask(tokio::task::Id),
    /// [`catch_panic`] has caught the panic of the task that is being polled.
    Panicked,
    Crashing,
}

thread_local! {
    pub(super) static PHASE: Cell<Phase> = const { Cell::new(Phase::Outside) };
    static PANIC_TEXT: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Calls `poll`, which polls tasks. If one of them panics, so does this, with its text.
pub(super) fn propagate_panics<T>(poll: impl FnOnce() -> T) -> T {
    PHASE.set(Phase::InScheduler);
    let result = catch_unwind(AssertUnwindSafe(poll));
    PHASE.set(Phase::Outside);

    match (result, PANIC_TEXT.take()) {
        (Ok(result), _) => result,
        (Err(_), Some(text)) => resume_unwind(Box::new(explain_panic(text))),
        (Err(panic), None) => resume_unwind(panic),
    }
}

/// Notes that a poll has ended. After a panic it unwinds to `tick`, so that no other task is polled.
pub(super) fn end_poll() {
    if PHASE.replace(Phase::InScheduler) == Phase::Panicked {
        resume_unwind(Box::new(()));
    }
}

/// Runs a task, and keeps its panic from tokio.
///
/// tokio would drop all other tasks while its scheduler is borrowed. Each wake-up panics then, and two in
/// one destructor abort the process. Only for the tasks that a node spawns itself is there no other way
/// to tell whether they have caught their panic.
pub(super) async fn catch_panic(task: impl Future<Output = ()>) {
    let mut task = pin!(task);
    poll_fn(|cx| {
        catch_unwind(AssertUnwindSafe(|| task.as_mut().poll(cx))).unwrap_or_else(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or_else(|| panic.downcast_ref().copied()).unwrap_or(NO_MESSAGE);
            PANIC_TEXT.set(Some(text.to_owned()));
            PHASE.set(Phase::Panicked);
            Poll::Pending
        })
    })
    .await;
}

/// Replaces tokio's advice to enable I/O, which a user cannot follow. That panic has only its text.
fn explain_panic(text: String) -> String {
    let needs_io = text.contains("IO is disabled") || text.contains("no signal driver");
    if needs_io { SOCKETS.to_owned() } else { text }
}

pub(super) fn install_panic_filter() {
    _ = PANIC_FILTER.set(filter_panic);
    let previous_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        if !filter_panic(info) {
            previous_hook(info);
        }
    }));
}

/// Keeps the text of a task's panic, and returns whether other hooks must ignore a panic.
/// After that panic, tokio drops the other tasks and panics itself. Neither must hide its text and line.
fn filter_panic(info: &PanicHookInfo<'_>) -> bool {
    let text = info.payload_as_str().unwrap_or(NO_MESSAGE);
    if let Some(owner) = find_owner() {
        let place = info.location().map(ToString::to_string).unwrap_or_default();
        _ = owner.failure.set(Failure::Panic { place, text: text.to_owned() });
        return true;
    }

    match PHASE.get() {
        Phase::Outside => false,
        Phase::InTask(id) if tokio::task::try_id() == Some(id) => {
            PANIC_TEXT.set(Some(text.to_owned()));
            false
        }
        Phase::InTask(_) | Phase::InScheduler => PANIC_TEXT.with_borrow(Option::is_some),
        Phase::Panicked | Phase::Crashing => true,
    }
}
