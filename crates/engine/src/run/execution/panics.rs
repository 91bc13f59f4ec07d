//! Runs that do not end normally.
//! If a handler panics, only its run fails, and the report names the node and the time.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use rumormill_node::internal::{PanicFilter, PanicSite};

use super::callers::list_callers_in;
use super::stack_text::format_stack;
use crate::base::hash::IndexMap;
use crate::base::rounded::format_time;
use crate::base::text::format_count;
use crate::base::time::Time;
use crate::node::wire::Payload;
use crate::sim::handler_status::{HandlerStatus, SeenPanic};
use crate::sim::teardown::is_discarding_nodes;
use crate::sim::{EndlessExchange, Envelope, RunOutcome, Sign};
use crate::watch::descriptions::payload_type;
use crate::workload::Problem;
use crate::workload::problem_kind::ProblemKind;

/// Maximum number of panics among which the location of a caught one is looked up.
const MAX_RECENT_PANICS: usize = 64;

/// The text of a panic whose payload is not a string.
const NO_MESSAGE: &str = "without a message";

/// How a run ended, and the details that are needed to report an abnormal end.
pub(crate) struct RunEnd<'a> {
    pub(crate) outcome: Result<RunOutcome, Box<dyn Any + Send>>,
    pub(crate) handler: &'a HandlerStatus,
    /// The name of the invariant that has panicked, if one has.
    pub(crate) invariant: Option<&'static str>,
    pub(crate) now: Time,
    pub(crate) max_events: u64,
    /// The exchange of messages that has stopped the run, if one has.
    pub(crate) exchange: Option<EndlessExchange>,
    /// If the run would not end, the messages that have not arrived, in the order of sending.
    pub(crate) messages: Vec<(Envelope, &'a dyn Payload)>,
}

impl RunEnd<'_> {
    /// Returns the problem that ended the run early, if any.
    pub(crate) fn into_problem(self) -> Option<Problem> {
        match self.outcome {
            Ok(RunOutcome::Done) => None,
            Ok(RunOutcome::Livelock(time)) => Some(match self.exchange {
                Some(exchange) => describe_exchange(exchange, time, &self.messages),
                None => self.describe_livelock(time),
            }),
            Ok(RunOutcome::MaxEvents(time)) => Some(self.describe_event_limit(time)),
            Ok(RunOutcome::Stranded(error)) => {
                Some(Problem::new(ProblemKind::NotSerializable, error.to_string()))
            }
            Err(panic) => Some(describe_panic(&*panic, self.handler, self.invariant, self.now)),
        }
    }

    /// Returns the problem of a run whose virtual time has stopped at `time`.
    fn describe_livelock(&self, time: Time) -> Problem {
        let call = self.handler.latest_call();
        let mut last = format!("In the end {} was handling {}", call.node, call.input.describe());
        let earlier_count = self.messages.partition_point(|(envelope, _)| envelope.sent < time);
        if let Some(name) = find_usual_type(&self.messages[earlier_count..]) {
            last += &format!(", and the nodes were mostly sending `{name}`");
        }

        let time = format_time(time);
        let cause = "events cause each other without end, so the virtual time does not advance";
        let advice = "Look for messages or timers without delay that are repeated forever";
        Problem::new(ProblemKind::Livelock, format!("livelock: at {time}, {cause}. {last}. {advice}"))
    }

    /// Returns the problem of a run that has reached `max_events` at `time`.
    fn describe_event_limit(&self, time: Time) -> Problem {
        let time = format_time(time);
        let limit = self.max_events;
        let cause = describe_latest_messages(&self.messages);
        let text = format!(
            "the run was stopped at {time}, after max_events = {limit} events. {cause}If the run needs more, increase max_events"
        );
        Problem::new(ProblemKind::MaxEvents, text)
    }
}

/// Returns the problem for an exchange that has stopped a run at `time`, with these messages in flight.
fn describe_exchange(
    exchange: EndlessExchange,
    time: Time,
    messages: &[(Envelope, &dyn Payload)],
) -> Problem {
    let sign = match exchange.sign {
        Sign::Repeats => "It repeats the same messages".to_owned(),
        Sign::PileUp(count) => format!("{count} such exchanges are under way"),
        Sign::Size | Sign::Lasts => "That is far more than the requests need".to_owned(),
    };
    let usual = find_usual_type(messages).map_or_else(String::new, |name| format!(", mostly `{name}`"));

    let end = format_time(time);
    let period = if exchange.began == time {
        format!("At {end}")
    } else {
        format!("From {} to {end}", format_time(exchange.began))
    };
    let size = format_count(exchange.message_count, "message");
    let text = format!(
        "livelock: the nodes answer each other without end. {period}, one exchange has had {size}{usual}, without \
         a timer or a request. {sign}. Look for nodes that forward what is not new, or miss that a \
         reconciliation is done. If they are meant to be that busy, write \"max_events\": 200000000 in the scenario"
    );
    Problem::new(ProblemKind::Livelock, text)
}

/// Returns the problem for the panic that this thread has caught last.
pub(super) fn describe_panic(
    panic: &(dyn Any + Send),
    handler: &HandlerStatus,
    invariant: Option<&str>,
    now: Time,
) -> Problem {
    let message = panic_message(panic);
    DESCRIBED_AT.set(take_site(message));
    let location = locate_described_panic();
    let (at, detail) = match location {
        Some(location) => (format!(" at {location}"), format!("{message}, at {location}")),
        None => (String::new(), message.to_owned()),
    };
    let kind = ProblemKind::Panic.with_detail(&without_numbers(&detail));

    let time = format_time(now);
    let event = match (handler.describe_unfinished(), invariant) {
        (Some((node, input)), _) => format!("{node} panicked{at}, handling {input} at {time}"),
        (None, Some(name)) => {
            format!("the invariant \"{name}\" panicked{at}, checking the cluster at {time}")
        }
        (None, None) => format!("there was a panic{at}, outside the handlers, at {time}"),
    };
    Problem::new(kind, format!("{event}: {}", join_lines(message)))
}

/// Returns the panic that this thread has caught last. Its location is empty if another hook has got it.
pub(crate) fn locate_caught_panic(panic: &(dyn Any + Send)) -> SeenPanic {
    let message = panic_message(panic);
    SeenPanic { location: take_site(message).unwrap_or_default().place, message: message.to_owned() }
}

pub(crate) fn join_lines(message: &str) -> String {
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
pub(super) fn locate_described_panic() -> Option<String> {
    DESCRIBED_AT.with_borrow(|site| Some(site.as_ref()?.place.clone()))
}

/// Returns the functions that have led to that panic, if it has begun in `std` or in a library.
pub(crate) fn list_callers_of_described_panic() -> Vec<String> {
    let stack = DESCRIBED_AT.with_borrow(|site| site.as_ref()?.stack.clone());
    stack.map(|stack| list_callers_in(&format_stack(&stack))).unwrap_or_default()
}

/// Returns the most frequent type among the latest messages.
/// Older messages do not count, because they may only have been held back.
fn find_usual_type(messages: &[(Envelope, &dyn Payload)]) -> Option<String> {
    const LATEST_COUNT: usize = 100;
    let mut counts: IndexMap<String, usize> = IndexMap::default();
    for (_, message) in &messages[messages.len().saturating_sub(LATEST_COUNT)..] {
        *counts.entry(payload_type(*message)).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(name, _)| name)
}

/// Returns sentences that name what the nodes were sending. Empty without messages.
fn describe_latest_messages(messages: &[(Envelope, &dyn Payload)]) -> String {
    let Some(name) = find_usual_type(messages) else { return String::new() };
    format!(
        "The nodes were mostly sending `{name}`. Look for a message that they repeat or pass around without \
         end; a latency makes that cheaper. "
    )
}

/// Masks the numbers in a panic message ("index 7 is out" becomes "index # is out"), so that similar failures
/// get one fingerprint.
fn without_numbers(message: &str) -> String {
    message.split(|c: char| c.is_ascii_digit()).filter(|part| !part.is_empty()).collect::<Vec<_>>().join("#")
}

/// Returns the text of a caught panic.
fn panic_message(panic: &(dyn Any + Send)) -> &str {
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
pub(super) fn record_panics_in(status: &Arc<HandlerStatus>) {
    install_hook();
    STATUSES.with_borrow_mut(|statuses| {
        statuses.retain(|status| status.strong_count() > 0);
        statuses.push(Arc::downgrade(status));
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
    if is_discarding_nodes() {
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
pub(crate) struct QuietThread(PhantomData<*const ()>);

impl QuietThread {
    pub(crate) fn begin() -> QuietThread {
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
