//! A runtime with a paused clock, whose time and choices follow from the handlers of its node.
//!
//! It relies on behaviour which tokio does not promise, so each process [checks](probes) that once.
//!
//! What each handler passes is `#[inline]`. So it and the generic code of tokio get the optimisation of
//! `rumormill-hosts`, which is higher than that of this package in the builds of tests.

use std::cell::Cell;
use std::future::poll_fn;
use std::panic::Location;
use std::pin::pin;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::task::{Context, Waker};
use std::time::Duration;

use rumormill_node::node::adapters::BlockingWait;
use rumormill_node::rng::Key;
use rumormill_node::time::{Span, Time};
// With an older tokio, the compiler's error shows the next line, and so its comment.
use tokio::runtime::event_loop::LocalEventLoop; // `--cfg tokio_unstable` needs tokio 1.55 or later: update it
use tokio::runtime::{Builder, EnterGuard, Handle, LocalOptions, RngSeed, RuntimeMetrics};

use super::Turn;

#[cfg(unix)]
mod aborts;
mod budget;
mod cleanup;
mod order;
mod panics;
mod probes;
mod shutdown;
mod tasks;
mod threads;

#[cfg(unix)]
pub use aborts::is_crashing;
use cleanup::register_cleanup;
pub use cleanup::{CleanupStep, clean_up, defer_cleanup, is_cleaner, leave_cleaner_behind};
use order::Order;
use panics::{end_poll, ignore_panic, install_panic_filter, poll_method, propagate_panics};
use probes::{check_tokio, find_full_budget};
use tasks::{Method, Tasks};
use threads::{Failure, Shared, adopt_thread, check_blocking_task, control_threads, leak_blocking_task};

/// Minimum time for which slow tasks wait.
const MIN_LAG: Span = Span::from_nanos(100_000);
/// Number of polls that take a millisecond of virtual time, so that a busy wait ends.
const POLLS_PER_MILLISECOND: usize = 200;
/// Maximum time for which tasks may be ready without a break, in milliseconds.
const MAX_BUSY_MILLISECONDS: u32 = 1_000;
/// Minimum delay of a timer. On a clock that drifts, a shorter one may be rounded to nothing.
const MIN_DELAY: Span = Span::from_nanos(1_000);

thread_local! {
    /// Where the task that was polled last has been spawned.
    static LAST_TASK: Cell<Option<&'static Location<'static>>> = const { Cell::new(None) };
    /// The time by which [`skip_time`] has advanced the clock within the present handler.
    static SKIPPED_TIME: Cell<Span> = const { Cell::new(Span::ZERO) };
}

/// The simulated sockets and threads of a runtime.
pub struct SocketHooks {
    /// Turns on tokio's driver for I/O, for which this package lacks the feature.
    pub enable_io: fn(&mut Builder),
    /// Returns whether that driver would get an event now, or a thread of the host could go on.
    pub has_events: Box<dyn Fn() -> bool + Send + Sync>,
    /// Is called if tasks have been ready for too many polls, with their number and the words for the last.
    pub report_busy_task: fn(u64, String),
    /// Is called with the text of each panic of a task, before that unwinds.
    pub inspect_panic: fn(&str),
    /// Lets threads of the host run, also those of `spawn_blocking`. Returns whether any has run.
    pub run_threads: fn() -> bool,
    /// Returns a number that grows whenever such a thread runs. They also do while a task blocks.
    pub count_turns: fn() -> u64,
    /// Is called just before the runtime starts a thread for `spawn_blocking`.
    pub announce_thread: fn(),
    /// The time for which such a thread waits for further closures.
    pub thread_keep_alive: Duration,
    /// Is called after each closure, unless that has only looked up a name.
    pub note_closure: fn(),
    /// Is called if a thread outside the host has woken a task, if possible on that thread.
    pub refuse_wake: Box<dyn Fn() + Send + Sync>,
}

/// What a handler does with its ready tasks.
#[derive(Clone, Copy, PartialEq)]
enum Style {
    Usual,
    Shuffle,
    /// One task stops midway until all others are idle, and may lag behind later inputs, too.
    Hold,
    /// All tasks may lag, so that they start together with those of later inputs.
    Gather,
}

/// Tasks that are ready, but wait. Real tasks take time, so the next input may find them half done.
#[derive(Clone, Copy)]
struct Lag {
    /// `None` if all tasks wait.
    task: Option<tokio::task::Id>,
    until: Time,
}

/// A runtime whose time and choices follow from its handlers.
pub(crate) struct Simulated {
    /// This is dropped first, which releases the blocking thread, because the runtime waits for that.
    permits: mpsc::Sender<()>,
    tokio: LocalEventLoop,
    metrics: RuntimeMetrics,
    shared: Arc<Shared>,
    tasks: Tasks,
    now: Time,
    busy_milliseconds: u32,
    lag: Option<Lag>,
    /// Whether the last lag that was asked for was granted.
    is_slow: bool,
}

impl Simulated {
    pub(crate) fn start(
        now: Time,
        seed: u64,
        allowed_panics: &'static [&'static str],
        sockets: Option<SocketHooks>,
    ) -> Simulated {
        assert!(
            Handle::try_current().is_err(),
            "a simulation cannot run inside a runtime of tokio. Use `#[test]` instead of `#[tokio::test]`, \
             and no `#[tokio::main]`"
        );
        install_panic_filter();
        register_cleanup();
        check_tokio();
        Simulated::new(now, seed, allowed_panics, sockets)
    }

    fn new(
        now: Time,
        seed: u64,
        allowed_panics: &'static [&'static str],
        sockets: Option<SocketHooks>,
    ) -> Simulated {
        let (permits, receiver) = mpsc::channel();
        let shared = Arc::new(Shared::new(receiver, allowed_panics, sockets));

        let mut builder = Builder::new_current_thread();
        builder.enable_time().start_paused(true).rng_seed(RngSeed::from_bytes(&seed.to_le_bytes()));
        observe_tasks(&mut builder);
        control_threads(&mut builder, &shared);
        if let Some(sockets) = &shared.sockets {
            (sockets.enable_io)(&mut builder);
        }
        let tokio = builder.build_local_event_loop(LocalOptions::default()).expect("it needs no real I/O");

        let metrics = tokio.handle().metrics();
        let runtime = Simulated {
            permits,
            tokio,
            metrics,
            shared,
            tasks: Tasks::default(),
            now,
            busy_milliseconds: 0,
            lag: None,
            is_slow: false,
        };
        runtime.hold_clock();
        runtime
    }

    /// Keeps the paused clock from jumping to the next timer, which it does unless a blocking task is
    /// unfinished.
    ///
    /// The plain way is a task that waits, but its thread makes each start of a node many times slower.
    fn hold_clock(&self) {
        if cfg!(panic = "unwind") {
            leak_blocking_task(self.tokio.handle());
        } else if self.shared.sockets.is_some() {
            let shared = Arc::clone(&self.shared);
            self.tokio.handle().spawn_blocking(move || shared.wait_for_end());
        } else {
            self.run_blocking_tasks();
        }
    }

    /// Returns the function that each thread of a host must call first, so that its panics fail the run.
    pub(crate) fn to_thread_hook(&self) -> Arc<dyn Fn() + Send + Sync> {
        let shared = Arc::clone(&self.shared);
        Arc::new(move || adopt_thread(&shared))
    }

    pub(super) fn enter(&self) -> EnterGuard<'_> {
        self.tokio.enter()
    }

    pub(crate) fn describe_tasks(&self) -> Vec<String> {
        self.tasks.describe()
    }

    /// Returns whether it has failed with a panic that its list could have allowed.
    pub(crate) fn has_unlisted_panic(&self) -> bool {
        self.shared.has_unlisted_panic.load(Ordering::Relaxed)
    }

    /// Returns the place of the panic that has ended one of the node's methods, if it has failed with one.
    pub(crate) fn find_method_panic(&self) -> Option<&str> {
        match self.shared.failure.get()? {
            Failure::Panic { site, .. } => (!self.has_unlisted_panic()).then_some(&site.place),
            Failure::File | Failure::Lookup | Failure::Wake => None,
        }
    }

    /// Calls `deliver`, and runs the tasks. Returns the delay after which they must run again, if any.
    #[inline]
    pub(crate) fn run(&mut self, turn: Turn<'_>, deliver: &mut dyn FnMut()) -> Option<Span> {
        SKIPPED_TIME.set(Span::ZERO);
        self.shared.abort_context.lock().output.clear();
        self.tasks.now = turn.host_time;
        let elapsed = turn.now.since(self.now);
        self.now = self.now.max(turn.now);
        let begin = &mut || {
            advance_clock(elapsed);
            deliver();
        };

        let sleep = self.take_turn(turn, begin);
        self.now = self.now + SKIPPED_TIME.get();
        if let Some(lag) = self.lag {
            return Some(lag.until.since(self.now).max(MIN_DELAY));
        }
        if sleep != Some(Duration::ZERO) {
            self.busy_milliseconds = 0;
            return sleep.map(|sleep| Span::from(sleep).max(MIN_DELAY));
        }

        self.busy_milliseconds += 1;
        if self.busy_milliseconds >= MAX_BUSY_MILLISECONDS {
            self.report_busy_task();
        }
        Some(Span::from_millis(1))
    }

    /// Calls `begin`, and runs the tasks in a drawn style. Returns the time until there is more work.
    /// If tasks lag instead, it sets `self.lag` and returns `None`.
    #[inline]
    fn take_turn(&mut self, mut turn: Turn<'_>, begin: &mut dyn FnMut()) -> Option<Duration> {
        if turn.max_lag.is_zero() {
            return self.poll_tasks(Order::Usual, begin);
        }

        let mut rng = Key::new(turn.seed, "order").stream();
        let earlier = self.lag.take();
        let style = rng.pick_one(self.list_styles(earlier));
        let length = rng.span(MIN_LAG, turn.max_lag);

        // If all tasks lag, the input is delivered, but nothing is polled.
        if style == Style::Gather
            && let Some(until) = self.find_end_of_lag(earlier, &mut turn, length)
        {
            self.tick(0, begin);
            self.lag = Some(Lag { task: None, until });
            return None;
        }

        let earlier_hold = earlier.filter(|lag| lag.task.is_some());
        let order = match (style, earlier_hold.and_then(|lag| lag.task)) {
            (Style::Usual | Style::Gather, _) => Order::Usual,
            (Style::Shuffle, _) => Order::Shuffled(rng),
            (Style::Hold, Some(task)) => Order::hold(task),
            (Style::Hold, None) => Order::seek(rng),
        };
        let sleep = self.poll_tasks(order, begin);
        let held_task = order::find_held_task();
        if held_task.is_none() || sleep != Some(Duration::ZERO) {
            return sleep;
        }

        // The held task is still ready. It lags if it may, and otherwise goes on now.
        let Some(until) = self.find_end_of_lag(earlier_hold, &mut turn, length) else {
            return self.poll_tasks(Order::Usual, &mut || {});
        };
        self.lag = earlier_hold.or(Some(Lag { task: held_task, until }));
        None
    }

    /// Returns the end of the `earlier` lag, unless it is over. Without one, it asks for a new lag.
    fn find_end_of_lag(&mut self, earlier: Option<Lag>, turn: &mut Turn<'_>, length: Span) -> Option<Time> {
        match earlier {
            Some(lag) => (self.now < lag.until).then_some(lag.until),
            None => self.ask_for_lag(turn, length),
        }
    }

    /// Returns the end of a lag of this length, if it is granted.
    fn ask_for_lag(&mut self, turn: &mut Turn<'_>, length: Span) -> Option<Time> {
        self.is_slow = (turn.may_lag)(length);
        self.is_slow.then(|| self.now + length)
    }

    /// Returns the styles of which a handler draws one. Disturbances need more polls, so all handlers have
    /// one only while lags are granted. The tasks of one input lag at most twice: first all together,
    /// and then one of them.
    #[inline]
    fn list_styles(&self, lag: Option<Lag>) -> &'static [Style] {
        use Style::{Gather, Hold, Shuffle, Usual};
        match lag {
            Some(Lag { task: Some(_), .. }) => &[Hold],
            Some(Lag { task: None, .. }) => &[Usual, Shuffle, Hold, Hold, Gather, Gather],
            None if self.busy_milliseconds > 0 => &[Usual, Usual, Usual, Shuffle],
            None if self.is_slow => &[Hold, Hold, Hold, Gather],
            None => &[Usual, Shuffle, Hold, Gather],
        }
    }

    /// Reports tasks that have been ready for too long. Without simulated sockets, that is a panic.
    fn report_busy_task(&self) {
        let poll_count = u64::from(self.busy_milliseconds) * POLLS_PER_MILLISECOND as u64;
        match &self.shared.sockets {
            Some(sockets) => {
                (sockets.report_busy_task)(poll_count, describe_last_task("`main`, a step or a check"));
            }
            None => panic!(
                "{} keeps running, and the node has not been idle for {poll_count} polls. Look for a loop \
                 whose `await` is always ready, such as `recv` on a closed channel",
                describe_last_task("`start`, `on_request` or `on_message`")
            ),
        }
    }

    /// Calls `begin`, and polls tasks until none can go on, or a millisecond is used up. Returns the time
    /// until there is more work, which is zero while a task is held.
    #[inline]
    fn poll_tasks(&mut self, order: Order, begin: &mut dyn FnMut()) -> Option<Duration> {
        order.apply();
        let mut poll_count = self.tick(POLLS_PER_MILLISECOND, begin);
        loop {
            let has_unblocked = match &self.shared.sockets {
                Some(sockets) => (sockets.run_threads)(),
                None => self.finish_closures(),
            };
            self.shared.raise_failure();

            let has_events = self.shared.sockets.as_ref().is_some_and(|sockets| (sockets.has_events)());
            let sleep = if has_events { Some(Duration::ZERO) } else { self.tokio.next_sleep() };
            let waits_for_held_task = order::take_standstill() && !has_events && !has_unblocked;
            if sleep != Some(Duration::ZERO) || poll_count >= POLLS_PER_MILLISECOND || waits_for_held_task {
                return sleep;
            }
            poll_count += self.tick(POLLS_PER_MILLISECOND - poll_count, &mut || {}).max(1);
        }
    }

    /// Runs one batch of tasks, and returns their number. If one panics, so does this, with its text.
    #[inline]
    fn tick(&mut self, max_polls: usize, begin: &mut dyn FnMut()) -> usize {
        let remote_wakes = self.metrics.remote_schedule_count();
        let turn_count = self.count_turns();
        let (poll_count, ()) =
            propagate_panics(&self.shared, || self.tasks.record(|| self.tokio.tick_with(max_polls, begin)));

        if self.metrics.remote_schedule_count() != remote_wakes && self.count_turns() == turn_count {
            self.shared.note_outside_wake();
        }
        poll_count
    }

    #[inline]
    fn count_turns(&self) -> u64 {
        self.shared.sockets.as_ref().map_or(0, |sockets| (sockets.count_turns)())
    }

    /// Runs the waiting closures of an async node, and those that these spawn. Returns whether it had any.
    fn finish_closures(&self) -> bool {
        let has_closures = self.metrics.blocking_queue_depth() > 0;
        while self.metrics.blocking_queue_depth() > 0 {
            self.run_blocking_tasks();
        }
        has_closures
    }

    /// Lets the blocking thread work through its queue while this thread waits, so that nothing races.
    fn run_blocking_tasks(&self) {
        let (sender, done) = mpsc::channel();
        let shared = Arc::clone(&self.shared);
        self.tokio.handle().spawn_blocking(move || {
            _ = sender.send(());
            shared.wait_for_permit();
        });

        // If a closure waits for a task, this never ends. The watchdog then names the cause.
        let wait = BlockingWait::of_this_thread();
        wait.set(Some(self.shared.thread.clone()));
        self.shared.is_working.store(true, Ordering::Relaxed);
        _ = self.permits.send(());
        _ = done.recv();
        self.shared.is_working.store(false, Ordering::Relaxed);
        wait.set(None);
    }
}

/// Spawns the task of one of the node's methods.
pub(crate) fn spawn(name: &'static str, future: impl Future<Output = ()> + 'static) {
    spawn_method(name, Rc::new(Method::new(Box::pin(future))));
}

fn spawn_method(name: &'static str, method: Rc<Method>) {
    let of_task = Rc::clone(&method);
    let id = tokio::task::spawn_local(poll_fn(move |cx| poll_method(&of_task, cx))).id();
    tasks::note_method(id, name, method);
}

/// Advances the clock within a task that has blocked for so long.
pub(crate) fn skip_time(length: Span) {
    if Handle::try_current().is_ok() {
        // This panics if the task has entered another runtime.
        ignore_panic(|| advance_clock(length));
        SKIPPED_TIME.set(SKIPPED_TIME.get() + length);
    }
}

#[inline]
fn advance_clock(elapsed: Span) {
    if !elapsed.is_zero() {
        // The first poll moves the clock.
        _ = pin!(tokio::time::advance(elapsed.into())).poll(&mut Context::from_waker(Waker::noop()));
    }
}

/// Notes that a task is polled, and may lower its cooperative budget.
fn begin_poll(id: tokio::task::Id, spawned_at: &'static Location<'static>) {
    LAST_TASK.set(Some(spawned_at));
    tasks::note_poll(id, spawned_at);
    order::begin_poll(id, find_full_budget);
}

/// Makes a runtime report the beginning and the end of each poll, and the end of each task.
fn observe_tasks(builder: &mut Builder) {
    builder
        .on_before_task_poll(|task| begin_poll(task.id(), task.spawned_at()))
        .on_after_task_poll(|task| {
            order::end_poll(task.id());
            end_poll();
        })
        .on_task_terminate(|task| {
            tasks::note_end(task.id());
            check_blocking_task(task.spawned_at());
        });
}

/// Returns the words for the task that was polled last, or `methods` if [`spawn`] has spawned it.
fn describe_last_task(methods: &str) -> String {
    match LAST_TASK.get().filter(|location| location.file() != file!()) {
        Some(location) => format!("the task that was spawned at {location}"),
        None => methods.to_owned(),
    }
}
