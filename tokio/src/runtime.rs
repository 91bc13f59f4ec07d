//! All that this package knows about tokio's scheduler and clock. It knows no node, so it is compiled once.
//!
//! A real node has an ordinary runtime, on tokio's stable interface. A simulated one has an event loop with a
//! paused clock. That relies on behaviour which tokio does not promise, so each process checks it once.

use std::cell::RefCell;
use std::panic::resume_unwind;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use rumormill_node::internal::HostKind;
use rumormill_node::time::{Span, Time};
use tokio::runtime::{Builder, EnterGuard, LocalOptions, LocalRuntime};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::task::coop::poll_proceed;

/// The time after which a real node looks for work again.
/// Stable tokio does not tell its next deadline, and a socket or a thread may wake a task at any time.
const POLL_INTERVAL: Span = Span::from_millis(1);

/// The tasks of one incarnation of a node.
pub(crate) enum Runtime {
    Real(Real),
    #[cfg(tokio_unstable)]
    Simulated(simulated::Simulated),
    Ended,
}

/// What a simulated runtime needs from a handler.
#[cfg_attr(not(tokio_unstable), expect(dead_code, reason = "only simulations read it"))]
pub(crate) struct Turn<'a> {
    /// The time on the node's monotonic clock.
    pub(crate) now: Time,
    pub(crate) seed: u64,
    /// Decides whether the tasks that are still ready wait for a later handler.
    pub(crate) is_slow: &'a mut dyn FnMut() -> bool,
}

#[cfg_attr(not(tokio_unstable), expect(unused_variables, reason = "only simulations have a time and a seed"))]
impl Runtime {
    pub(crate) fn new(kind: HostKind, now: Time, seed: u64) -> Runtime {
        match kind {
            HostKind::Real => Runtime::Real(Real::new()),
            #[cfg(tokio_unstable)]
            HostKind::Simulated => Runtime::Simulated(simulated::Simulated::start(now, seed)),
            #[cfg(not(tokio_unstable))]
            HostKind::Simulated => panic!(
                "an async node can be simulated only with `--cfg tokio_unstable`. Put \
                 `rustflags = [\"--cfg\", \"tokio_unstable\"]` under `[build]` in .cargo/config.toml, and run \
                 Cargo in the folder that has .cargo. If the variable RUSTFLAGS is set, add the flag to it"
            ),
        }
    }

    /// Calls `deliver`, and runs the tasks. Returns the delay after which they must run again, if any.
    pub(crate) fn run(&mut self, turn: Turn<'_>, deliver: impl FnOnce()) -> Option<Span> {
        let mut deliver = Some(deliver);
        let deliver = &mut || deliver.take().map_or((), |deliver| deliver());
        match self {
            Runtime::Real(real) => Some(real.run(deliver)),
            #[cfg(tokio_unstable)]
            Runtime::Simulated(simulated) => simulated.run(turn, deliver),
            Runtime::Ended => None,
        }
    }

    pub(crate) fn spawner(&self) -> Spawner {
        if let Runtime::Real(real) = self { Spawner(Some(Rc::clone(&real.watched))) } else { Spawner(None) }
    }

    /// Lets code outside the tasks see the node's clock, until the guard is dropped.
    pub(crate) fn enter(&self) -> Option<EnterGuard<'_>> {
        match self {
            Runtime::Real(real) => Some(real.tokio.enter()),
            #[cfg(tokio_unstable)]
            Runtime::Simulated(simulated) => Some(simulated.enter()),
            Runtime::Ended => None,
        }
    }

    /// Drops the node and all tasks. Their destructors may use tokio, but nothing that they spawn is polled.
    pub(crate) fn shut_down(&mut self, node: impl Sized) {
        match std::mem::replace(self, Runtime::Ended) {
            Runtime::Real(real) => {
                let context = real.tokio.enter();
                drop(node);
                drop(context);
                real.tokio.shutdown_background();
            }
            #[cfg(tokio_unstable)]
            Runtime::Simulated(simulated) => simulated.crash(node),
            Runtime::Ended => {}
        }
    }
}

/// A way to spawn tasks whose panic is one of the node. A simulation notices the panic of any task.
#[derive(Clone)]
pub(crate) struct Spawner(Option<Rc<RefCell<JoinSet<()>>>>);

impl Spawner {
    /// Spawns a task. It must be called inside the runtime.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        match &self.0 {
            Some(watched) => drop(watched.borrow_mut().spawn_local(task)),
            None => drop(tokio::task::spawn_local(task)),
        }
    }
}

/// Polls a resource as tokio polls its own: the task yields first if it has used up its budget.
pub(crate) fn poll_cooperatively<T>(
    cx: &mut Context<'_>,
    poll: impl FnOnce(&mut Context<'_>) -> Poll<T>,
) -> Poll<T> {
    let budget = ready!(poll_proceed(cx));
    let result = ready!(poll(cx));
    budget.made_progress();
    Poll::Ready(result)
}

/// A runtime with the real clock, real sockets and real threads.
pub(crate) struct Real {
    tokio: LocalRuntime,
    idle: Arc<Notify>,
    watched: Rc<RefCell<JoinSet<()>>>,
}

impl Real {
    fn new() -> Real {
        let idle = Arc::new(Notify::new());
        let notifier = Arc::clone(&idle);
        let tokio = Builder::new_current_thread()
            .enable_all()
            .on_thread_park(move || notifier.notify_waiters())
            .build_local(LocalOptions::default())
            .unwrap_or_else(|error| panic!("cannot create a runtime of tokio: {error}"));
        Real { tokio, idle, watched: Rc::default() }
    }

    fn run(&mut self, deliver: &mut dyn FnMut()) -> Span {
        self.tokio.block_on(async {
            deliver();
            // This lets tokio look at its timers and sockets.
            tokio::task::yield_now().await;
            // Tasks that are always ready must not keep the host from its inputs.
            _ = tokio::time::timeout(POLL_INTERVAL.into(), self.idle.notified()).await;
        });

        while let Some(result) = self.watched.borrow_mut().try_join_next() {
            if let Err(error) = result {
                resume_unwind(error.into_panic());
            }
        }
        POLL_INTERVAL
    }
}

#[cfg(tokio_unstable)]
mod simulated {
    use std::cell::{Cell, OnceCell, RefCell};
    use std::panic::{AssertUnwindSafe, Location, PanicHookInfo, catch_unwind, resume_unwind};
    use std::path::Path;
    use std::pin::pin;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::{Arc, LazyLock, Mutex, OnceLock, mpsc};
    use std::task::{Context, Poll, Waker};
    use std::thread;
    use std::time::Duration;

    use rumormill_node::internal::PANIC_FILTER;
    use rumormill_node::rng::{Key, Stream};
    use rumormill_node::time::{Span, Time};
    use tokio::runtime::event_loop::LocalEventLoop;
    use tokio::runtime::{
        Builder, EnterGuard, Handle, LocalOptions, RngSeed, RuntimeMetrics, UnhandledPanic,
    };
    use tokio::task::coop::poll_proceed;

    use super::Turn;
    use crate::lock;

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
    const SOCKETS: &str = "`tokio::net`, `tokio::process` and `tokio::signal` cannot be simulated. Use \
        `Host::listen` and `Host::connect` for TCP, and `Host::send` for UDP";
    const LOOKUPS: &str =
        "`tokio::net` cannot be simulated, and has looked up a real name. Use `Host::connect`";
    const FILES: &str = "`tokio::fs` cannot be simulated, and has used a real file. Keep the node's state in \
        `Host::disk`, and read fixed files with `std::fs`";
    const THREADS: &str = "another thread has woken a task, which cannot be simulated. Look for `thread::spawn`, \
        rayon, a timer that is not tokio's, or a channel or lock in a static. `spawn_blocking` works";

    /// The number of operations after which tokio makes a task yield. `None` if tokio does not fit.
    static BUDGET: LazyLock<Option<u64>> = LazyLock::new(|| {
        install_panic_filter();
        probe_tokio()
    });

    /// What the thread of a simulation is doing.
    #[derive(Clone, Copy, PartialEq)]
    enum Phase {
        Outside,
        InScheduler,
        InTask,
        Crashing,
    }

    thread_local! {
        static PHASE: Cell<Phase> = const { Cell::new(Phase::Outside) };
        /// The generator that disturbs the order of tasks in this handler.
        static DISTURBANCE: RefCell<Option<Stream>> = const { RefCell::new(None) };
        /// Where the task that was polled last has been spawned.
        static LAST_TASK: Cell<Option<&'static Location<'static>>> = const { Cell::new(None) };
        static PANIC_TEXT: RefCell<Option<String>> = const { RefCell::new(None) };
        /// Set on the thread that runs `spawn_blocking`.
        static OWNER: OnceCell<Arc<Shared>> = const { OnceCell::new() };
    }

    /// What a runtime shares with other threads.
    struct Shared {
        is_clock_held: AtomicBool,
        /// The blocking thread waits for a permit before it works through its queue.
        permits: Mutex<mpsc::Receiver<()>>,
        /// Why the run must fail.
        failure: OnceLock<String>,
    }

    impl Shared {
        fn wait_for_permit(&self) {
            _ = lock(&self.permits).recv();
        }
    }

    /// A runtime whose time and choices follow from its handlers.
    pub(crate) struct Simulated {
        /// This is dropped first, which releases the blocking thread, because the runtime waits for that.
        permits: mpsc::Sender<()>,
        tokio: LocalEventLoop,
        metrics: RuntimeMetrics,
        shared: Arc<Shared>,
        now: Time,
        busy_milliseconds: u32,
    }

    impl Simulated {
        pub(super) fn start(now: Time, seed: u64) -> Simulated {
            assert!(
                Handle::try_current().is_err(),
                "a simulation cannot run inside a runtime of tokio. Use `#[test]` instead of `#[tokio::test]`, \
                 and no `#[tokio::main]`"
            );
            assert!(BUDGET.is_some(), "{MISFIT}");
            Simulated::new(now, seed)
        }

        fn new(now: Time, seed: u64) -> Simulated {
            let (permits, receiver) = mpsc::channel();
            let shared = Arc::new(Shared {
                is_clock_held: AtomicBool::new(cfg!(not(panic = "unwind"))),
                permits: Mutex::new(receiver),
                failure: OnceLock::new(),
            });

            let mut builder = Builder::new_current_thread();
            builder
                .enable_time()
                .start_paused(true)
                .rng_seed(RngSeed::from_bytes(&seed.to_le_bytes()))
                .unhandled_panic(UnhandledPanic::ShutdownRuntime)
                .on_before_task_poll(|task| begin_poll(task.spawned_at()))
                .on_after_task_poll(|_| PHASE.set(Phase::InScheduler));
            control_threads(&mut builder, &shared);
            let tokio = builder.build_local_event_loop(LocalOptions::default()).expect("it needs no I/O");

            let metrics = tokio.handle().metrics();
            let runtime = Simulated { permits, tokio, metrics, shared, now, busy_milliseconds: 0 };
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

        pub(super) fn run(&mut self, turn: Turn<'_>, deliver: &mut dyn FnMut()) -> Option<Span> {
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
            assert!(self.busy_milliseconds < MAX_BUSY_MILLISECONDS, "{}", describe_busy_task());
            Some(Span::from_millis(1))
        }

        /// Calls `begin`, and polls at most so many tasks. Returns the time until there is more work.
        fn poll_tasks(&mut self, max_polls: usize, begin: &mut dyn FnMut()) -> Option<Duration> {
            let mut poll_count = self.tick(max_polls, begin);
            loop {
                while self.metrics.blocking_queue_depth() > 0 {
                    self.run_blocking_tasks();
                }
                if let Some(failure) = self.shared.failure.get() {
                    panic!("{failure}");
                }

                let sleep = self.tokio.next_sleep();
                if sleep != Some(Duration::ZERO) || poll_count >= max_polls {
                    return sleep;
                }
                poll_count += self.tick(max_polls - poll_count, &mut || {}).max(1);
            }
        }

        /// Runs one batch of tasks, and returns their number. If one panics, so does this, with its text.
        fn tick(&mut self, max_polls: usize, begin: &mut dyn FnMut()) -> usize {
            let remote_wakes = self.metrics.remote_schedule_count();
            PHASE.set(Phase::InScheduler);
            let result = catch_unwind(AssertUnwindSafe(|| self.tokio.tick_with(max_polls, begin)));
            PHASE.set(Phase::Outside);

            match (result, PANIC_TEXT.take()) {
                (Ok((poll_count, ())), _) => {
                    assert!(self.metrics.remote_schedule_count() == remote_wakes, "{THREADS}");
                    poll_count
                }
                (Err(_), Some(text)) => resume_unwind(Box::new(explain_panic(text))),
                (Err(panic), None) => resume_unwind(panic),
            }
        }

        /// Lets the blocking thread work through its queue while this thread waits, so that nothing races.
        fn run_blocking_tasks(&self) {
            let (sender, done) = mpsc::channel();
            let shared = Arc::clone(&self.shared);
            self.tokio.handle().spawn_blocking(move || {
                _ = sender.send(());
                shared.wait_for_permit();
            });

            _ = self.permits.send(());
            _ = done.recv();
        }

        /// Drops the node and all tasks. A real crash runs no destructor, so their panics are ignored.
        pub(super) fn crash(self, node: impl Sized) {
            let phase = PHASE.replace(Phase::Crashing);
            let context = self.enter();
            _ = catch_unwind(AssertUnwindSafe(|| drop(node)));
            drop(context);
            drop(self);
            PHASE.set(phase);
        }
    }

    /// Gives the runtime one blocking thread, which works only with a permit, and notices any other thread.
    fn control_threads(builder: &mut Builder, shared: &Arc<Shared>) {
        builder.max_blocking_threads(1);
        builder.on_task_terminate(|task| check_blocking_task(task.spawned_at()));

        let owner = Arc::clone(shared);
        builder.thread_name_fn(move || {
            if !owner.is_clock_held.swap(true, Ordering::Relaxed) {
                // `hold_clock` catches this.
                resume_unwind(Box::new(()));
            }
            "blocking".to_owned()
        });

        let owner = Arc::clone(shared);
        builder.on_thread_start(move || {
            OWNER.with(|cell| _ = cell.set(Arc::clone(&owner)));
            owner.wait_for_permit();
        });

        let owner = Arc::clone(shared);
        let simulator = thread::current().id();
        builder.on_work_available(move || {
            if thread::current().id() != simulator && find_owner().is_none() {
                _ = owner.failure.set(THREADS.to_owned());
            }
        });
    }

    /// Returns the runtime whose blocking thread this is.
    fn find_owner() -> Option<Arc<Shared>> {
        OWNER.try_with(|cell| cell.get().cloned()).ok()?
    }

    /// Fails the run if tokio itself has spawned a blocking task, for a file or a name.
    fn check_blocking_task(spawned_at: &Location<'_>) {
        let Some(owner) = find_owner() else { return };
        let mut folders = Path::new(spawned_at.file()).iter().rev().skip(1).filter_map(|part| part.to_str());
        let failure = match folders.next() {
            Some("fs") => FILES,
            Some("net") => LOOKUPS,
            _ => return,
        };

        if folders.nth(1).is_some_and(|package| package == "tokio" || package.starts_with("tokio-1.")) {
            _ = owner.failure.set(failure.to_owned());
        }
    }

    fn advance_clock(elapsed: Span) {
        if !elapsed.is_zero() {
            // The first poll moves the clock.
            _ = pin!(tokio::time::advance(elapsed.into())).poll(&mut Context::from_waker(Waker::noop()));
        }
    }

    /// Notes that a task is polled, and may use up most of its cooperative budget. The task then yields at
    /// one of its next timers, channels or locks, even if that is ready, and goes to the end of the queue.
    fn begin_poll(spawned_at: &'static Location<'static>) {
        PHASE.set(Phase::InTask);
        LAST_TASK.set(Some(spawned_at));

        if let Some(left @ 0..3) = DISTURBANCE.with_borrow_mut(|rng| Some(rng.as_mut()?.below(4))) {
            spend_budget(BUDGET.unwrap_or(0).saturating_sub(left));
        }
    }

    /// Spends at most so many units of the current task's budget, and returns their number.
    fn spend_budget(max_units: u64) -> u64 {
        for spent in 0..max_units {
            match poll_proceed(&mut Context::from_waker(Waker::noop())) {
                Poll::Ready(unit) => unit.made_progress(),
                Poll::Pending => return spent,
            }
        }
        max_units
    }

    /// Returns the budget of a task, if it has one, and if the clock stands still while a task sleeps.
    fn probe_tokio() -> Option<u64> {
        const MAX_BUDGET: u64 = 10_000;
        const SLEEP: Duration = Duration::from_millis(10);

        let mut runtime = Simulated::new(Time::ZERO, 0);
        let (sender, budget) = mpsc::channel();
        runtime
            .tokio
            .spawn_local(tokio::task::coop::unconstrained(async { tokio::time::sleep(SLEEP).await }));
        runtime.tokio.spawn_local(async move { sender.send(spend_budget(MAX_BUDGET)) });

        let is_clock_held = runtime.poll_tasks(POLLS_PER_MILLISECOND, &mut || {}) == Some(SLEEP);
        budget.try_recv().ok().filter(|budget| is_clock_held && *budget < MAX_BUDGET)
    }

    fn describe_busy_task() -> String {
        let task = match LAST_TASK.get().filter(|location| location.file() != file!()) {
            Some(location) => format!("the task that was spawned at {location}"),
            None => "`start`, `on_request` or `on_message`".to_owned(),
        };
        format!(
            "{task} keeps running, and the node has not been idle for {} polls. Look for a loop whose `await` \
             is always ready, such as `recv` on a closed channel",
            MAX_BUSY_MILLISECONDS as usize * POLLS_PER_MILLISECOND
        )
    }

    /// Replaces tokio's advice to enable I/O, which a user cannot follow. That panic has only its text.
    fn explain_panic(text: String) -> String {
        let needs_io = text.contains("IO is disabled") || text.contains("no signal driver");
        if needs_io { SOCKETS.to_owned() } else { text }
    }

    fn install_panic_filter() {
        _ = PANIC_FILTER.set(filter_panic);
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            if !filter_panic(info) {
                previous_hook(info);
            }
        }));
    }

    /// Keeps the text of a task's panic, and returns whether other hooks must ignore a panic.
    /// tokio replaces the panic of a task with one of its own, which would hide its text and its line.
    fn filter_panic(info: &PanicHookInfo<'_>) -> bool {
        let text = info.payload_as_str().unwrap_or("without a message");
        if let Some(owner) = find_owner() {
            let place = info.location().map(|location| format!(" at {location}")).unwrap_or_default();
            _ = owner.failure.set(format!("a blocking task panicked{place}: {text}"));
            return true;
        }

        match PHASE.get() {
            Phase::Outside => false,
            Phase::InTask => {
                PANIC_TEXT.set(Some(text.to_owned()));
                false
            }
            Phase::InScheduler => PANIC_TEXT.with_borrow(Option::is_some),
            Phase::Crashing => true,
        }
    }
}
