//! Turns the panic of a task into one of the handler, with its own text and line.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::io::Write as _;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind, resume_unwind};
use std::task::{Context, Poll};

use rumormill_node::internal::PanicFilter;
use tokio::runtime::UnhandledPanic;

use super::tasks::Method;
use super::threads::{Failure, find_owner};

const NO_MESSAGE: &str = "without a message";
const SOCKETS: &str = "`tokio::net`, `tokio::process` and `tokio::signal` cannot be simulated. Use \
    `Host::listen` and `Host::connect` for TCP, and `Host::send` for UDP";

/// The message of the panic after which Rust aborts, because a destructor has panicked twice.
const LAST_PANIC: &str = "panic in a destructor during cleanup";
const ABORT_REMEDY: &str = "note: a spawned task has panicked, so tokio drops the other tasks, and that aborts the \
    program if they wake each other. To get a diagram, allow any other panic: `.allow_panics(&[\"none\"])` on \
    hosts, or `ALLOWED_PANICS` in an async node";

/// The beginnings of the messages of panics that a node handles.
#[derive(Clone, Copy)]
pub(super) struct AllowedPanics(pub(super) &'static [&'static str]);

impl AllowedPanics {
    /// tokio tells that a task has not caught its panic only by shutting down. If some tasks may panic, the
    /// hook must decide instead.
    pub(super) fn to_policy(self) -> UnhandledPanic {
        if self.0.is_empty() { UnhandledPanic::ShutdownRuntime } else { UnhandledPanic::Ignore }
    }

    /// Only the beginning counts, because the `unwrap` of a `JoinError` quotes the first panic.
    fn contains(self, text: &str) -> bool {
        self.0.iter().any(|beginning| text.starts_with(beginning))
    }
}

/// A panic of a task that may still be caught.
struct TaskPanic {
    text: String,
    stack: Backtrace,
}

impl TaskPanic {
    /// Returns whether tokio was dropping the task or its output, as after an abort.
    ///
    /// tokio catches such a panic, and no hook tells it from one that the task has caught itself. Only the
    /// names on the stack do, so it stays unnoticed in a program without symbols.
    fn is_in_destructor(&self) -> bool {
        const NAMES: [&str; 3] = ["::set_stage", "::drop_future_or_output", "::cancel_task"];
        let stack = self.stack.to_string();
        let mut frames = stack.lines().filter(|frame| frame.contains("tokio::runtime::task::"));
        frames.any(|frame| {
            let drops_stage = frame.contains("::Stage<") && frame.contains("ptr::drop_");
            drops_stage || NAMES.iter().any(|name| frame.contains(name))
        })
    }
}

/// What the thread of a simulation is doing.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Phase {
    Outside,
    InScheduler,
    InTask(tokio::task::Id),
    /// The task that is being polled has begun a panic that is not among the allowed ones.
    Unwinding,
    /// [`poll_method`] has caught the panic of the task that is being polled.
    Panicked,
    Crashing,
    Aborting,
}

thread_local! {
    pub(super) static PHASE: Cell<Phase> = const { Cell::new(Phase::Outside) };
    static ALLOWED: Cell<AllowedPanics> = const { Cell::new(AllowedPanics(&[])) };
    /// The panics of the present batch of tasks, about which tokio decides.
    static UNDECIDED: RefCell<Vec<TaskPanic>> = const { RefCell::new(Vec::new()) };
    static PANIC_TEXT: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Calls `poll`, which polls tasks. If one of them panics, so does this, with its text.
pub(super) fn propagate_panics<T>(allowed: AllowedPanics, poll: impl FnOnce() -> T) -> T {
    ALLOWED.set(allowed);
    PHASE.set(Phase::InScheduler);
    let result = catch_unwind(AssertUnwindSafe(poll));
    PHASE.set(Phase::Outside);

    let Some(text) = PANIC_TEXT.take() else { return result.unwrap_or_else(|panic| resume_unwind(panic)) };
    let undecided = UNDECIDED.take();
    let Ok(result) = result else { resume_unwind(Box::new(explain_panic(text))) };
    match undecided.into_iter().find(TaskPanic::is_in_destructor) {
        Some(panic) => resume_unwind(Box::new(panic.text)),
        None => result,
    }
}

/// Notes that a poll has ended. After a panic it unwinds to `tick`, so that no other task is polled.
pub(super) fn end_poll() {
    if matches!(PHASE.replace(Phase::InScheduler), Phase::Unwinding | Phase::Panicked) {
        resume_unwind(Box::new(()));
    }
}

/// Polls a method, and keeps its panic from tokio. No list allows that panic, and it needs no shutdown.
pub(super) fn poll_method(method: &Method, cx: &mut Context<'_>) -> Poll<()> {
    catch_unwind(AssertUnwindSafe(|| method.poll(cx))).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref().copied()).unwrap_or(NO_MESSAGE);
        PANIC_TEXT.set(Some(text.to_owned()));
        PHASE.set(Phase::Panicked);
        Poll::Pending
    })
}

/// Calls `work`, and ignores its panic.
pub(super) fn ignore_panic(work: impl FnOnce()) {
    _ = catch_unwind(AssertUnwindSafe(work));
}

/// Returns whether this thread is about to abort the process. What it prints then is meant for the user.
pub fn is_aborting() -> bool {
    PHASE.get() == Phase::Aborting
}

/// Replaces tokio's advice to enable I/O, which a user cannot follow. That panic has only its text.
fn explain_panic(text: String) -> String {
    let needs_io = text.contains("IO is disabled") || text.contains("no signal driver");
    if needs_io { SOCKETS.to_owned() } else { text }
}

pub(super) fn install_panic_filter() {
    PanicFilter::Adapter.install(filter_panic);
}

/// Keeps the text of a task's panic, and returns whether other hooks must ignore a panic.
/// After that panic, tokio drops the other tasks and panics itself. Neither must hide its text and line.
fn filter_panic(info: &PanicHookInfo<'_>) -> bool {
    let text = info.payload_as_str().unwrap_or(NO_MESSAGE);
    if let Some(owner) = find_owner() {
        if !owner.allowed_panics.contains(text) {
            let place = info.location().map(ToString::to_string).unwrap_or_default();
            _ = owner.failure.set(Failure::Panic { place, text: text.to_owned() });
        }
        return true;
    }

    match PHASE.get() {
        Phase::Outside | Phase::Unwinding => false,
        Phase::InTask(id) if tokio::task::try_id() == Some(id) => {
            note_task_panic(text);
            false
        }
        Phase::InTask(_) | Phase::InScheduler => {
            let is_shutting_down = PANIC_TEXT.with_borrow(Option::is_some);
            if is_shutting_down && text == LAST_PANIC {
                PHASE.set(Phase::Aborting);
                // A test would lose what `eprintln!` has written.
                _ = writeln!(std::io::stderr(), "{ABORT_REMEDY}");
            }
            is_shutting_down
        }
        Phase::Panicked | Phase::Crashing | Phase::Aborting => true,
    }
}

fn note_task_panic(text: &str) {
    let allowed = ALLOWED.get();
    if allowed.contains(text) {
        return;
    }

    PANIC_TEXT.set(Some(text.to_owned()));
    if allowed.0.is_empty() {
        let panic = TaskPanic { text: text.to_owned(), stack: Backtrace::force_capture() };
        UNDECIDED.with_borrow_mut(|panics| panics.push(panic));
    } else {
        PHASE.set(Phase::Unwinding);
    }
}
