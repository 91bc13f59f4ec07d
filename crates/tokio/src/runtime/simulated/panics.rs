//! Turns a panic of a task or a thread into one of the handler, with its own text and line.
//!
//! The hook alone decides, so a panic fails the run whoever catches it, unless the node allows it.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::task::{Context, Poll};

use rumormill_node::node::adapters::PanicSite;
use rumormill_node::node::panic_hook::PanicFilter;
use tokio::task::try_id;

use super::tasks::Method;
use super::threads::{Failure, Shared, find_owner};

const NO_MESSAGE: &str = "without a message";
const SOCKETS: &str = "`tokio::net`, `tokio::process` and `tokio::signal` cannot be simulated. Use \
    `Host::listen` and `Host::connect` for TCP, and `Host::send` for UDP";

/// What a thread of the simulator is doing.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Phase {
    Outside,
    Polling,
    /// Its panics have no effect on any run.
    Ignoring,
}

thread_local! {
    pub(super) static PHASE: Cell<Phase> = const { Cell::new(Phase::Outside) };
    /// The runtime whose tasks this thread is polling.
    static POLLED: RefCell<Option<Arc<Shared>>> = const { RefCell::new(None) };
    /// The text of a panic that has ended one of the node's methods.
    static METHOD_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
    /// Whether no further task may be polled, because one has panicked.
    static HAS_FAILED: Cell<bool> = const { Cell::new(false) };
}

/// Calls `poll`, which polls the tasks of a runtime. If that has failed meanwhile, this panics with the
/// first cause. A task may panic only because a thread or another task has.
pub(super) fn propagate_panics<T>(shared: &Arc<Shared>, poll: impl FnOnce() -> std::thread::Result<T>) -> T {
    POLLED.set(Some(Arc::clone(shared)));
    PHASE.set(Phase::Polling);
    let result = poll();
    PHASE.set(Phase::Outside);
    POLLED.set(None);
    HAS_FAILED.set(false);

    // No list allows the panic that ends a method.
    if let Some(text) = METHOD_PANIC.take()
        && shared.failure.get().is_none_or(|failure| failure.is_panic_of_task(&text))
    {
        resume_unwind(Box::new(explain_panic(&text).to_owned()));
    }
    shared.raise_failure();
    result.unwrap_or_else(|panic| resume_unwind(panic))
}

/// Notes that a poll has ended. After a panic it unwinds to `tick`, so that no other task is polled.
pub(super) fn end_poll() {
    if HAS_FAILED.get() {
        resume_unwind(Box::new(()));
    }
}

/// Polls a method, and keeps its panic from tokio.
pub(super) fn poll_method(method: &Method, cx: &mut Context<'_>) -> Poll<()> {
    catch_unwind(AssertUnwindSafe(|| method.poll(cx))).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref().copied()).unwrap_or(NO_MESSAGE);
        METHOD_PANIC.set(Some(text.to_owned()));
        HAS_FAILED.set(true);
        Poll::Pending
    })
}

/// Calls `work`, and ignores its panic.
pub(super) fn ignore_panic(work: impl FnOnce()) {
    let phase = PHASE.replace(Phase::Ignoring);
    _ = catch_unwind(AssertUnwindSafe(work));
    PHASE.set(phase);
}

/// Replaces tokio's advice to enable I/O, which a user cannot follow. That panic has only its text.
pub(super) fn explain_panic(text: &str) -> &str {
    let needs_io = text.contains("IO is disabled") || text.contains("no signal driver");
    if needs_io { SOCKETS } else { text }
}

pub(super) fn install_panic_filter() {
    PanicFilter::Adapter.install(filter_panic);
}

/// Gives a panic to the runtime for which the thread works. Returns whether other hooks must ignore it.
fn filter_panic(info: &PanicHookInfo<'_>) -> bool {
    let text = info.payload_as_str().unwrap_or(NO_MESSAGE);
    match (PHASE.get(), find_owner()) {
        (Phase::Ignoring, _) => true,
        (Phase::Polling, _) => {
            let shared = POLLED.with_borrow(Clone::clone).expect("a runtime is being polled");
            if let Some(sockets) = &shared.sockets {
                (sockets.inspect_panic)(text);
            }
            HAS_FAILED.set(note_panic(&shared, text, None, info) || HAS_FAILED.get());
            false
        }
        (Phase::Outside, Some(owner)) => {
            let thread = if try_id().is_some() { "a blocking task" } else { "a thread" };
            note_panic(&owner, text, Some(thread), info);
            // If Rust aborts next, no other hook has seen the cause.
            let place = info.location().map_or_default(ToString::to_string);
            owner.abort_context.add_output(format!("{thread} panicked at {place}: {text}\n").as_bytes());
            true
        }
        (Phase::Outside, None) => false,
    }
}

/// Fails the run unless it allows this panic, and returns whether it fails.
fn note_panic(shared: &Shared, text: &str, thread: Option<&'static str>, info: &PanicHookInfo<'_>) -> bool {
    // Only the beginning counts, because the `unwrap` of a `JoinError` quotes the first panic.
    let is_allowed = shared.allowed_panics.iter().any(|beginning| text.starts_with(beginning));
    if !is_allowed {
        _ = shared.failure.set(Failure::Panic { site: PanicSite::of(info), text: text.to_owned(), thread });
    }
    !is_allowed
}
