//! Catches the panics of tested code, keeps them off stderr, and remembers where they began.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use rumormill_node::node::adapters::PanicSite;
use rumormill_node::node::panic_hook::PanicFilter;

use crate::callers::list_callers_in;
use crate::handler_status::{HandlerStatus, SeenPanic};
use crate::stack_text::format_stack;
use crate::thread_pool::lock;

/// Maximum number of panics among which the location of a caught one is looked up.
const MAX_RECENT_PANICS: usize = 64;

/// The text of a panic whose payload is not a string.
const NO_MESSAGE: &str = "without a message";

/// Returns the text of a caught panic.
pub fn panic_message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or(NO_MESSAGE)
}

thread_local! {
    /// Whether this thread is running a node, so that panics are caught.
    static RUNS_A_NODE: Cell<bool> = const { Cell::new(false) };
    /// The messages and the sites of the last panics inside [`catch_node_panic`].
    static RECENT_PANICS: RefCell<VecDeque<(String, PanicSite)>> = const { RefCell::new(VecDeque::new()) };
    /// The statuses of this thread's supervised runs.
    static STATUSES: RefCell<Vec<Weak<HandlerStatus>>> = const { RefCell::new(Vec::new()) };
    /// The site of the last panic that has become a problem. Unlike `RECENT_PANICS`, it outlasts the judge.
    static DESCRIBED_AT: RefCell<Option<PanicSite>> = const { RefCell::new(None) };
    /// Whether this thread is running destructors whose panics are ignored.
    static IS_DISCARDING: Cell<bool> = const { Cell::new(false) };
    /// Number of live [`QuietThread`] guards of this thread.
    static THREAD_GUARDS: Cell<usize> = const { Cell::new(0) };
}

/// Number of live [`QuietPanics`] guards.
static PROCESS_GUARDS: AtomicUsize = AtomicUsize::new(0);

/// Runs code that calls nodes, and catches their panics.
pub fn catch_node_panic<T>(work: impl FnOnce() -> T) -> std::thread::Result<T> {
    RECENT_PANICS.with_borrow_mut(VecDeque::clear);
    let ran_a_node = RUNS_A_NODE.replace(true);
    let result = catch_unwind(AssertUnwindSafe(work));
    RUNS_A_NODE.set(ran_a_node);
    result
}

/// Records the panics of this thread in a status, for the report if the thread aborts or hangs.
pub(crate) fn record_panics_in(status: &Arc<HandlerStatus>) {
    install_hook();
    STATUSES.with_borrow_mut(|statuses| {
        statuses.retain(|status| status.strong_count() > 0);
        statuses.push(Arc::downgrade(status));
    });
}

/// Says which step of a test runs on this thread, for the report if it does not return.
pub fn note_running_step(name: Option<&'static str>) {
    STATUSES.with_borrow(|statuses| {
        for status in statuses.iter().filter_map(Weak::upgrade) {
            *lock(&status.step) = name;
        }
    });
}

/// Records a panic, and returns whether it is kept off stderr.
fn record_panic(info: &PanicHookInfo<'_>) -> bool {
    let site = PanicSite::of(info);
    let panic = SeenPanic {
        location: site.place.clone(),
        message: info.payload_as_str().unwrap_or(NO_MESSAGE).to_owned(),
    };
    // A thread may panic while its thread-local variables are dropped.
    _ = STATUSES.try_with(|statuses| {
        for status in statuses.borrow().iter().filter_map(Weak::upgrade) {
            status.record_panic(&panic);
        }
    });
    if IS_DISCARDING.get() {
        return true;
    }

    let is_quiet = THREAD_GUARDS.get() > 0 || PROCESS_GUARDS.load(Ordering::Relaxed) > 0;
    if !is_quiet || !RUNS_A_NODE.get() {
        return false;
    }

    RECENT_PANICS.with_borrow_mut(|panics| {
        if panics.len() == MAX_RECENT_PANICS {
            panics.pop_front();
        }
        panics.push_back((panic.message, site));
    });
    true
}

/// Lets [`record_panic`] see all panics of the process from now on.
fn install_hook() {
    PanicFilter::Simulator.install(record_panic);
}

/// A guard that keeps panics of nodes on all threads off stderr, and saves their source locations for the
/// report.
///
/// All other panics go to the program's own hook, whenever that was set.
#[derive(Debug)]
pub struct QuietPanics(());

impl QuietPanics {
    /// Keeps panics of nodes quiet until the guard is dropped. Guards may overlap.
    pub fn begin() -> QuietPanics {
        install_hook();
        PROCESS_GUARDS.fetch_add(1, Ordering::Relaxed);
        QuietPanics(())
    }
}

impl Drop for QuietPanics {
    fn drop(&mut self) {
        PROCESS_GUARDS.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A guard like [`QuietPanics`] for the current thread only, so that it does not affect tests that run in
/// parallel.
pub struct QuietThread(PhantomData<*const ()>);

impl QuietThread {
    /// Keeps panics of nodes on this thread quiet until the guard is dropped.
    pub fn begin() -> QuietThread {
        install_hook();
        THREAD_GUARDS.set(THREAD_GUARDS.get() + 1);
        QuietThread(PhantomData)
    }
}

impl Drop for QuietThread {
    fn drop(&mut self) {
        THREAD_GUARDS.set(THREAD_GUARDS.get() - 1);
    }
}

/// Drops a value, and ignores a panic of its destructor.
pub fn discard(value: impl Sized) {
    let was_discarding = IS_DISCARDING.replace(true);
    _ = catch_unwind(AssertUnwindSafe(|| drop(value)));
    IS_DISCARDING.set(was_discarding);
}

/// Records that the panic with this message, which this thread has caught last, becomes a problem.
pub fn note_described_panic(message: &str) {
    DESCRIBED_AT.set(take_site(message));
}

/// Returns the panic that this thread has caught last. Its location is empty if another hook has got it.
pub fn locate_caught_panic(panic: &(dyn Any + Send)) -> SeenPanic {
    let message = panic_message(panic);
    SeenPanic { location: take_site(message).unwrap_or_default().place, message: message.to_owned() }
}

/// Returns the message of a panic as one line.
pub fn join_lines(message: &str) -> String {
    let lines: Vec<&str> = message.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    lines.join(", ")
}

/// Returns the site of the panic that was caught with this message. That need not be the last panic,
/// because a destructor may catch one of its own. If an adapter has changed the text, the last one counts.
fn take_site(message: &str) -> Option<PanicSite> {
    let panics = RECENT_PANICS.take();
    let (_, site) = panics.iter().rfind(|(other, _)| other == message).or(panics.back())?;
    Some(site.clone())
}

/// Returns the source location of the panic for which this thread has last made a problem.
pub fn locate_described_panic() -> Option<String> {
    DESCRIBED_AT.with_borrow(|site| Some(site.as_ref()?.place.clone()))
}

/// Returns the functions that have led to that panic, if it has begun in `std` or in a library.
pub fn list_callers_of_described_panic() -> Vec<String> {
    let stack = DESCRIBED_AT.with_borrow(|site| site.as_ref()?.stack.clone());
    stack.map_or_default(|stack| list_callers_in(&format_stack(&stack)))
}
