//! Turns the panic of a task into one of the handler, with its own text and line.
//!
//! A hook sees a panic begin, but not whether the task catches it. An [`Arbiter`] decides that.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::io::Write as _;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind, resume_unwind};
use std::task::{Context, Poll};

use rumormill_node::internal::{PanicFilter, PanicSite};
use tokio::runtime::UnhandledPanic;
use tokio::task::{Id, try_id};

use super::SocketHooks;
use super::tasks::Method;
use super::threads::{Failure, Shared, find_owner};
use crate::lock;

const NO_MESSAGE: &str = "without a message";
const SOCKETS: &str = "`tokio::net`, `tokio::process` and `tokio::signal` cannot be simulated. Use \
    `Host::listen` and `Host::connect` for TCP, and `Host::send` for UDP";

/// The message of the panic after which Rust aborts, because a destructor has panicked twice.
const LAST_PANIC: &str = "panic in a destructor during cleanup";
const ABORT_REMEDY: &str = "note: a spawned task has panicked, so tokio drops the other tasks, and that aborts \
    the program if they wake each other. To get a diagram, put any entry into the `ALLOWED_PANICS` of an \
    async node, or test hosts without a `#[global_allocator]`";

/// What decides whether the panic of a spawned task is a failure.
#[derive(Clone, Copy, PartialEq)]
enum Arbiter {
    /// [`note_unwinding`] sees the panic leave its task. That is exact, but needs the C library's allocator.
    Allocator,
    /// tokio shuts down unless the task catches it. It drops all tasks while its scheduler is borrowed, so
    /// each wake-up panics, and two in one destructor abort the process.
    Tokio,
    /// Some panics are allowed, so tokio must not shut down. Any other fails at once, even if it is caught.
    Hook,
}

/// The panics that a node may have.
#[derive(Clone, Copy)]
pub(super) struct PanicRules {
    /// The beginnings of the messages of panics that the node handles.
    allowed: &'static [&'static str],
    arbiter: Arbiter,
    /// See [`SocketHooks::inspect_panic`].
    inspect: Option<fn(&str)>,
}

impl PanicRules {
    pub(super) const DEFAULT: PanicRules =
        PanicRules { allowed: &[], arbiter: Arbiter::Tokio, inspect: None };

    /// Returns the rules for a node with these allowed panics. The allocator decides if it can, because only
    /// it is exact. Otherwise tokio does, unless its shutdown would also follow a panic that is allowed.
    pub(super) fn new(allowed: &'static [&'static str], sockets: Option<&SocketHooks>) -> PanicRules {
        let arbiter = match (sockets.and_then(|sockets| sockets.allocator), allowed) {
            (Some(_), _) => Arbiter::Allocator,
            (None, []) => Arbiter::Tokio,
            (None, [_, ..]) => Arbiter::Hook,
        };
        PanicRules { allowed, arbiter, inspect: sockets.map(|sockets| sockets.inspect_panic) }
    }

    pub(super) fn to_policy(self) -> UnhandledPanic {
        match self.arbiter {
            Arbiter::Tokio => UnhandledPanic::ShutdownRuntime,
            Arbiter::Allocator | Arbiter::Hook => UnhandledPanic::Ignore,
        }
    }

    /// Only the beginning counts, because the `unwrap` of a `JoinError` quotes the first panic.
    fn allows(self, text: &str) -> bool {
        self.allowed.iter().any(|beginning| text.starts_with(beginning))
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
    InTask(Id),
    /// Within the poll of this task, another one has begun a panic, such as a task of a `LocalSet`.
    InInnerPanic(Id),
    /// The task that is being polled has a panic that fails the run.
    Unwinding,
    /// [`poll_method`] has caught the panic of the task that is being polled.
    Panicked,
    /// This is another thread of the runtime, on which tokio catches the panics of closures.
    InClosures,
    /// The same for one on which only the standard library does, when the thread ends.
    InThread,
    Crashing,
    Aborting,
}

thread_local! {
    pub(super) static PHASE: Cell<Phase> = const { Cell::new(Phase::Outside) };
    static RULES: Cell<PanicRules> = const { Cell::new(PanicRules::DEFAULT) };
    /// The text of the last panic in the present runtime. `resume_unwind` continues it without any hook.
    static LAST_TEXT: RefCell<Option<String>> = const { RefCell::new(None) };
    /// The panics of the present batch of tasks, about which tokio decides.
    static UNDECIDED: RefCell<Vec<TaskPanic>> = const { RefCell::new(Vec::new()) };
    /// Whether a task has ended with a panic that no hook has seen on this thread.
    static HAS_RESUMED_PANIC: Cell<bool> = const { Cell::new(false) };
    static PANIC_TEXT: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Calls `poll`, which polls tasks. If one of them panics, so does this, with its text.
///
/// `last_text` keeps the text of the runtime's last panic until the next call.
pub(super) fn propagate_panics<T>(
    rules: PanicRules,
    last_text: &mut Option<String>,
    poll: impl FnOnce() -> T,
) -> T {
    RULES.set(rules);
    LAST_TEXT.set(last_text.take());
    PHASE.set(Phase::InScheduler);
    let result = catch_unwind(AssertUnwindSafe(poll));
    PHASE.set(Phase::Outside);
    *last_text = LAST_TEXT.take();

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
    if PHASE.get() != Phase::Crashing
        && matches!(PHASE.replace(Phase::InScheduler), Phase::Unwinding | Phase::Panicked)
    {
        resume_unwind(Box::new(()));
    }
}

/// What a thread frees during a panic.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FreedBlock {
    /// The exception of that panic, which has just been caught.
    Exception,
    /// Anything else.
    Other,
}

/// Notes whether a panic has left its task. The allocator calls this whenever a thread frees memory during a
/// panic.
///
/// Catching a panic frees its exception, while the thread still counts as panicking. If a task catches it,
/// tokio still has the id of that task as the current one. If tokio itself catches it, that id is gone.
pub fn note_unwinding(block: FreedBlock) {
    match PHASE.get() {
        Phase::InTask(id) | Phase::InInnerPanic(id) if try_id().is_none() => judge_uncaught_panic(id),
        Phase::InInnerPanic(id) if try_id() == Some(id) => judge_uncaught_panic(id),
        Phase::InClosures if try_id().is_none() => report_thread_panic(),
        Phase::InThread if block == FreedBlock::Exception && has_left_thread() => report_thread_panic(),
        Phase::InTask(_) | Phase::InInnerPanic(_) | Phase::InClosures | Phase::InThread => {}
        Phase::Outside | Phase::InScheduler | Phase::Unwinding | Phase::Panicked => {}
        Phase::Crashing | Phase::Aborting => {}
    }
}

/// Fails the poll of this task, unless the last panic is allowed. Without a text, the task has resumed the
/// panic of a thread, about which [`take_resumed_panic`] lets the runtime decide.
fn judge_uncaught_panic(polled: Id) {
    let rules = RULES.get();
    let is_allowed = LAST_TEXT.with_borrow(|text| text.as_ref().map(|text| rules.allows(text)));
    HAS_RESUMED_PANIC.set(HAS_RESUMED_PANIC.get() || is_allowed.is_none());
    let is_allowed = is_allowed.unwrap_or(!rules.allowed.is_empty());

    if is_allowed || rules.arbiter != Arbiter::Allocator {
        PHASE.set(Phase::InTask(polled));
    } else {
        PHASE.set(Phase::Unwinding);
        PANIC_TEXT.set(LAST_TEXT.take().or_else(|| Some(NO_MESSAGE.to_owned())));
    }
}

/// Returns whether the closure of `thread::spawn` is no longer on the stack. The standard library calls it
/// through a function that is never inlined. Without symbols, each panic counts as uncaught.
fn has_left_thread() -> bool {
    !Backtrace::force_capture().to_string().contains("__rust_begin_short_backtrace")
}

/// Returns whether a task has ended with a resumed panic since the last call.
pub(super) fn take_resumed_panic() -> bool {
    HAS_RESUMED_PANIC.take()
}

fn report_thread_panic() {
    if let Some(owner) = find_owner() {
        owner.fail_with_last_panic();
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
        note_thread_panic(&owner, text, info);
        return true;
    }
    if let (Phase::InTask(_) | Phase::InInnerPanic(_), Some(inspect)) = (PHASE.get(), RULES.get().inspect) {
        inspect(text);
    }

    match PHASE.get() {
        Phase::Outside | Phase::Unwinding | Phase::InClosures | Phase::InThread => false,
        Phase::InTask(id) | Phase::InInnerPanic(id) if RULES.get().arbiter == Arbiter::Allocator => {
            PHASE.set(if try_id() == Some(id) { Phase::InTask(id) } else { Phase::InInnerPanic(id) });
            // Freeing the old text may read the new one, so that must not happen under the borrow.
            drop(LAST_TEXT.replace(Some(text.to_owned())));
            false
        }
        Phase::InTask(id) if try_id() == Some(id) => {
            note_task_panic(text);
            false
        }
        Phase::InTask(_) | Phase::InInnerPanic(_) | Phase::InScheduler => filter_shutdown_panic(text),
        Phase::Panicked | Phase::Crashing | Phase::Aborting => true,
    }
}

/// Returns whether a panic only follows that of a task, which holds if the text of one has been kept.
/// If Rust is about to abort because of it, this prints the remedy.
fn filter_shutdown_panic(text: &str) -> bool {
    let is_shutting_down = PANIC_TEXT.with_borrow(Option::is_some);
    if is_shutting_down && text == LAST_PANIC {
        PHASE.set(Phase::Aborting);
        // A test would lose what `eprintln!` has written.
        _ = writeln!(std::io::stderr(), "{ABORT_REMEDY}");
    }
    is_shutting_down
}

/// Notes the panic of a closure or a thread. Only the allocator tells whether that catches it.
fn note_thread_panic(owner: &Shared, text: &str, info: &PanicHookInfo<'_>) {
    let (phase, place) = match try_id() {
        Some(_) => (Phase::InClosures, "a blocking task"),
        None => (Phase::InThread, "a thread"),
    };
    PHASE.set(phase);

    let failure = (!owner.panic_rules.allows(text))
        .then(|| Failure::Panic { site: PanicSite::of(info), text: format!("{text} (in {place})") });
    // Freeing the earlier panic may read the new one, so that must not happen under the lock.
    let earlier = std::mem::replace(&mut *lock(&owner.last_panic), failure);
    drop(earlier);

    if owner.panic_rules.arbiter != Arbiter::Allocator {
        report_thread_panic();
    }
}

fn note_task_panic(text: &str) {
    let rules = RULES.get();
    if rules.allows(text) {
        return;
    }

    PANIC_TEXT.set(Some(text.to_owned()));
    if rules.arbiter == Arbiter::Tokio {
        let panic = TaskPanic { text: text.to_owned(), stack: Backtrace::force_capture() };
        UNDECIDED.with_borrow_mut(|panics| panics.push(panic));
    } else {
        PHASE.set(Phase::Unwinding);
    }
}
