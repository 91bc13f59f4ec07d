//! A runtime with a paused clock, whose time and choices follow from the handlers of its node.
//!
//! It relies on behaviour which tokio does not promise, so each process checks that once.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock, mpsc};
use std::task::{Context, Waker};
use std::time::Duration;

use rumormill_node::internal::BlockingWait;
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::{Span, Time};
use tokio::runtime::event_loop::LocalEventLoop;
use tokio::runtime::{Builder, EnterGuard, Handle, LocalOptions, RngSeed, RuntimeMetrics};

use super::Turn;

mod budget;
mod panics;
mod tasks;
mod threads;

use budget::{MAX_LEFT, lower_budget, spend_budget};
use panics::{AllowedPanics, PHASE, Phase, catch_panic, end_poll, install_panic_filter, propagate_panics};
use tasks::{Origin, Tasks};
use threads::{Failure, Shared, check_blocking_task, control_threads};

/// One in this many handlers disturbs the order of its tasks. Not all do, because it needs more polls.
const DISTURBED_SHARE: u64 = 4;
/// Number of polls that take a millisecond of virtual time, so that a busy wait ends.
const POLLS_PER_MILLISECOND: usize = 200;
/// Maximum time for which tasks may be ready without a break, in milliseconds.
const MAX_BUSY_MILLISECONDS: u32 = 1_000;
/// Minimum delay of a timer. On a clock that drifts, a shorter one may be rounded to nothing.
const MIN_DELAY: Span = Span::from_nanos(1_000);

const MISFIT: &str = "this version of tokio schedules in a way that rumormill-tokio cannot simulate. Update \
    rumormill-tokio, or run `cargo update tokio --precise 1.55.1`";

/// The number of operations after which tokio makes a task yield. `None` if tokio does not fit.
static BUDGET: LazyLock<Option<u64>> = LazyLock::new(|| {
    install_panic_filter();
    probe_tokio()
});

thread_local! {
    /// The generator that disturbs the order of tasks in this handler.
    static DISTURBANCE: RefCell<Option<Stream>> = const { RefCell::new(None) };
    /// Where the task that was polled last has been spawned.
    static LAST_TASK: Cell<Option<&'static Location<'static>>> = const { Cell::new(None) };
}

/// The simulated sockets of a runtime.
pub struct SocketHooks {
    /// Turns on tokio's driver for I/O, for which this package lacks the feature.
    pub enable_io: fn(&mut Builder),
    /// Returns whether that driver would get an event now.
    pub has_events: Box<dyn Fn() -> bool + Send + Sync>,
    /// Is called if tasks have been ready for too many polls, with their number and the words for the last.
    pub report_busy_task: fn(u64, String),
    /// Is called just before the runtime spawns its blocking thread.
    pub announce_thread: fn(),
    /// Is called on that thread when it starts.
    pub adopt_thread: Box<dyn Fn() + Send + Sync>,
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
        assert!(BUDGET.is_some(), "{MISFIT}");
        Simulated::new(now, seed, AllowedPanics(allowed_panics), sockets)
    }

    fn new(now: Time, seed: u64, allowed_panics: AllowedPanics, sockets: Option<SocketHooks>) -> Simulated {
        let (permits, receiver) = mpsc::channel();
        let shared = Arc::new(Shared::new(receiver, allowed_panics, sockets));

        let mut builder = Builder::new_current_thread();
        builder
            .enable_time()
            .start_paused(true)
            .rng_seed(RngSeed::from_bytes(&seed.to_le_bytes()))
            .unhandled_panic(allowed_panics.to_policy())
            .on_before_task_poll(|task| begin_poll(task.id(), task.spawned_at()))
            .on_after_task_poll(|_| end_poll())
            .on_task_terminate(|task| {
                tasks::note_end(task.id());
                check_blocking_task(task.spawned_at());
            });
        control_threads(&mut builder, &shared);
        if let Some(sockets) = &shared.sockets {
            (sockets.enable_io)(&mut builder);
        }
        let tokio = builder.build_local_event_loop(LocalOptions::default()).expect("it needs no real I/O");

        let metrics = tokio.handle().metrics();
        let runtime =
            Simulated { permits, tokio, metrics, shared, tasks: Tasks::default(), now, busy_milliseconds: 0 };
        runtime.hold_clock();
        runtime
    }

    /// Keeps the paused clock from jumping to the next timer, which it does unless a blocking task is
    /// unfinished.
    ///
    /// The plain way is a task that waits, but its thread makes each start of a node many times slower.
    /// So this spawns a task, and unwinds when tokio asks for the name of the thread. tokio has counted
    /// the task by then, and never finishes it.
    fn hold_clock(&self) {
        if cfg!(panic = "unwind") {
            _ = catch_unwind(AssertUnwindSafe(|| drop(self.tokio.handle().spawn_blocking(|| {}))));
        } else {
            self.run_blocking_tasks();
        }
    }

    pub(super) fn enter(&self) -> EnterGuard<'_> {
        self.tokio.enter()
    }

    pub(crate) fn describe_tasks(&self) -> Vec<String> {
        self.tasks.describe()
    }

    pub(crate) fn run(&mut self, turn: Turn<'_>, deliver: &mut dyn FnMut()) -> Option<Span> {
        self.tasks.now = turn.host_time;
        let elapsed = turn.now.since(self.now);
        self.now = self.now.max(turn.now);
        let begin = &mut || {
            advance_clock(elapsed);
            deliver();
        };

        let sleep = if turn.seed.is_multiple_of(DISTURBED_SHARE) {
            let mut rng = Key::new(turn.seed, "slow").stream();
            DISTURBANCE.set(Some(Key::new(turn.seed, "order").stream()));
            // Real tasks take time, so the next input may find them half done.
            match self.poll_tasks(1 + rng.below(4) as usize, begin) {
                Some(Duration::ZERO) if (turn.is_slow)() => {
                    return Some(rng.span(Span::from_nanos(100_000), Span::from_millis(2)));
                }
                Some(Duration::ZERO) => self.poll_tasks(POLLS_PER_MILLISECOND, &mut || {}),
                sleep => sleep,
            }
        } else {
            DISTURBANCE.set(None);
            self.poll_tasks(POLLS_PER_MILLISECOND, begin)
        };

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

    /// Calls `begin`, and polls at most so many tasks. Returns the time until there is more work.
    fn poll_tasks(&mut self, max_polls: usize, begin: &mut dyn FnMut()) -> Option<Duration> {
        let mut poll_count = self.tick(max_polls, begin);
        loop {
            while self.metrics.blocking_queue_depth() > 0 {
                self.run_blocking_tasks();
            }
            if let Some(failure) = self.shared.failure.get() {
                failure.raise();
            }

            let has_events = self.shared.sockets.as_ref().is_some_and(|sockets| (sockets.has_events)());
            let sleep = if has_events { Some(Duration::ZERO) } else { self.tokio.next_sleep() };
            if sleep != Some(Duration::ZERO) || poll_count >= max_polls {
                return sleep;
            }
            poll_count += self.tick(max_polls - poll_count, &mut || {}).max(1);
        }
    }

    /// Runs one batch of tasks, and returns their number. If one panics, so does this, with its text.
    fn tick(&mut self, max_polls: usize, begin: &mut dyn FnMut()) -> usize {
        let remote_wakes = self.metrics.remote_schedule_count();
        let (poll_count, ()) = self.tasks.record(|| {
            propagate_panics(self.shared.allowed_panics, || self.tokio.tick_with(max_polls, begin))
        });
        if self.metrics.remote_schedule_count() != remote_wakes {
            Failure::Wake.raise();
        }
        poll_count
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

    /// Drops the node and all tasks. A real crash runs no destructor, so their panics are ignored.
    pub(crate) fn crash(self, node: impl Sized) {
        let phase = PHASE.replace(Phase::Crashing);
        let context = self.enter();
        _ = catch_unwind(AssertUnwindSafe(|| drop(node)));
        drop(context);
        drop(self);
        PHASE.set(phase);
    }
}

/// Spawns the task of one of the node's methods.
pub(crate) fn spawn(method: &'static str, task: impl Future<Output = ()> + 'static) {
    let id = tokio::task::spawn_local(catch_panic(task)).id();
    tasks::note_activity(id, Origin::Method(method));
}

fn advance_clock(elapsed: Span) {
    if !elapsed.is_zero() {
        // The first poll moves the clock.
        _ = pin!(tokio::time::advance(elapsed.into())).poll(&mut Context::from_waker(Waker::noop()));
    }
}

/// Notes that a task is polled, and may use up most of its cooperative budget. The task then yields at
/// one of its next timers, channels or locks, even if that is ready, and goes to the end of the queue.
fn begin_poll(id: tokio::task::Id, spawned_at: &'static Location<'static>) {
    PHASE.set(Phase::InTask(id));
    LAST_TASK.set(Some(spawned_at));
    tasks::note_activity(id, Origin::Spawn(spawned_at));

    if let Some(left @ 0..=MAX_LEFT) = DISTURBANCE.with_borrow_mut(|rng| Some(rng.as_mut()?.below(4))) {
        lower_budget(BUDGET.unwrap_or(0), left);
    }
}

/// Returns the budget of a task, if it can be lowered, and if the clock stands still while a task sleeps.
fn probe_tokio() -> Option<u64> {
    const MAX_BUDGET: u64 = 10_000;
    const SLEEP: Duration = Duration::from_millis(10);

    let mut runtime = Simulated::new(Time::ZERO, 0, AllowedPanics(&[]), None);
    let (sender, budget) = mpsc::channel();
    runtime.tokio.spawn_local(tokio::task::coop::unconstrained(async { tokio::time::sleep(SLEEP).await }));
    runtime.tokio.spawn_local(async move {
        let full = spend_budget(MAX_BUDGET);
        for left in 0..=MAX_LEFT {
            let count_left = async move {
                lower_budget(full, left);
                spend_budget(MAX_BUDGET)
            };
            if tokio::task::spawn_local(count_left).await.ok() != Some(left) {
                return;
            }
        }
        _ = sender.send(full);
    });

    let is_clock_held = runtime.poll_tasks(POLLS_PER_MILLISECOND, &mut || {}) == Some(SLEEP);
    if is_clock_held { budget.try_recv().ok() } else { None }
}

/// Returns the words for the task that was polled last, or `methods` if [`spawn`] has spawned it.
fn describe_last_task(methods: &str) -> String {
    match LAST_TASK.get().filter(|location| location.file() != file!()) {
        Some(location) => format!("the task that was spawned at {location}"),
        None => methods.to_owned(),
    }
}
