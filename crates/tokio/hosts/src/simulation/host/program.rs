//! One process of a host, from its start to its end: its kernel, and the runtime that runs on it.
//! This module knows no packet and no request.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use rumormill_ambient::scope::seed_generators;
use rumormill_harness::thread_pool::lock;
use rumormill_node::NodeId;
use rumormill_node::base::rounded::format_span;
use rumormill_node::node::Context;
use rumormill_node::node::adapters::{DetachedContext, PanicSite, log_queue};
use rumormill_node::node::file_support::{forbid_stop, wake_tasks};
use rumormill_node::time::{Span, Time};
use rumormill_steps::error::to_error;
use rumormill_steps::process::{Process as _, abandon_steps};
use rumormill_tokio::host_runtime::{HostRuntime, Lags, MAX_LAG};

use super::machine::{Machine, Timer};
use super::process::{Effect, Process};
use super::run::Run;
use super::runtime_hooks::to_hooks;
use crate::simulation::os::current::{HostScope, SharedKernel};
use crate::simulation::os::kernel::{Inheritance, Kernel};
use crate::simulation::os::output::Output;
use crate::simulation::os::threads::ended::CleanupTime;
use crate::simulation::os::threads::lifecycle::describe_threads;
use crate::simulation::session::refusal::Hint;

/// Minimum delay of a timer. On a clock that drifts, a shorter one may be rounded to nothing.
const MIN_DELAY: Span = Span::from_nanos(1_000);

/// All that ends with the process of a host.
pub(super) struct Program {
    pub(super) kernel: SharedKernel,
    runtime: HostRuntime,
    pub(super) process: Rc<Process>,
    pub(super) started_at: Time,
    /// When [`Timer::Wake`] fires, on the monotonic clock.
    pub(super) deadline: Option<Time>,
}

impl Program {
    pub(super) fn boot(run: &Rc<Run>, inherited: Inheritance, ctx: &mut Context<'_, Machine>) -> Program {
        let session = Arc::clone(&run.session);
        let mut kernel = Kernel::new(ctx.me(), session, inherited, ctx.rng().next_word());
        kernel.threads.ended = Arc::clone(&run.ended_processes);
        kernel.threads.skips_single_yields = run.skips_single_yields;
        let hooks = to_hooks(&kernel);
        let kernel = Arc::new(Mutex::new(kernel));
        let process = Rc::new(Process::new(Rc::clone(run), ctx.me()));

        let scope = HostScope::enter(&kernel);
        let runtime = HostRuntime::start(hooks, process.program().allowed_panics, ctx);
        drop(scope);

        lock(&kernel).threads.start_hook = Some(runtime.to_thread_hook());
        lock(&kernel).finish_boot();
        Program { kernel, runtime, process, started_at: ctx.host_time(), deadline: None }
    }

    /// Calls `spawn` inside the runtime, runs the tasks and the threads, and sets the timer for their next
    /// turn.
    pub(super) fn run(&mut self, ctx: &mut Context<'_, Machine>, spawn: impl FnOnce(Rc<Process>)) {
        seed_generators();
        let max_lag = if self.process.run.has_plain_order { Span::ZERO } else { self.process.find_max_lag() };
        self.begin_handler(max_lag, ctx);

        let mut spawn = Some(spawn);
        let deliver = &mut || {
            wake_tasks();
            if let Some(spawn) = spawn.take() {
                spawn(Rc::clone(&self.process));
            }
        };

        // The handler must end even if a task panics, so that panic is judged afterwards.
        let mut lags = Lags { max_length: max_lag, begun: Span::ZERO };
        let scope = HostScope::enter(&self.kernel);
        let result = catch_unwind(AssertUnwindSafe(|| self.runtime.run(deliver, &mut lags, ctx)));
        drop(scope);
        self.end_handler(lags.begun, ctx);

        let delay = result.unwrap_or_else(|panic| {
            self.judge_panic(panic, ctx.me());
            None
        });
        self.check_socket_loop();
        self.set_timer(delay, ctx);
    }

    /// Panics at the place of a loop that has kept using a socket in vain, if the kernel has seen one.
    fn check_socket_loop(&self) {
        if let Some(caller) = lock(&self.kernel).looping_caller.take() {
            let text = "a loop keeps using a socket that gives or takes no data. Look for a read of 0 bytes, \
                or an error, that does not end it";
            PanicSite { place: caller, stack: None }.forward(text);
        }
    }

    /// Gives the kernel what it needs of a handler, in which a thread may lag for at most this time.
    fn begin_handler(&self, max_lag: Span, ctx: &mut Context<'_, Machine>) {
        let session = &self.process.run.session;
        let output =
            log_queue(ctx).map(|log| Output::new(log, ctx.me(), ctx.host_time(), Arc::clone(session)));

        let mut kernel = lock(&self.kernel);
        kernel.begin_handler(ctx.monotonic_now(), ctx.now(), output);
        kernel.files.read_faults.handler =
            self.process.may_fail_reads().then(|| (DetachedContext::new(ctx), ctx.host_time()));
        kernel.threads.max_sync_delay = self.process.find_max_lag().min(MAX_LAG);
        if kernel.threads.is_used_by_program() && !max_lag.is_zero() {
            kernel.threads.offer_lag(DetachedContext::new(ctx), max_lag);
        }
    }

    /// Notes the causes of errors that a handler has added. Its tasks have begun a lag of this length.
    fn end_handler(&self, task_lag: Span, ctx: &mut Context<'_, Machine>) {
        let run = &self.process.run;
        let mut kernel = lock(&self.kernel);
        kernel.end_handler();
        if kernel.threads.is_used_by_program() {
            run.session.has_threads.store(true, Ordering::Relaxed);
        }

        let blocked_time = kernel.threads.blocked_time();
        if !blocked_time.is_zero() {
            ctx.note(format_args!("a task blocks for {}", format_span(blocked_time)));
        }
        let lag = task_lag.max(kernel.threads.begun_lag()).max(blocked_time);
        run.note_lag(lag, ctx.host_time());
        self.process.note_failed_read(kernel.files.read_faults.failed_at);
        drop(kernel);
        run.deadlocks.borrow_mut().observe(ctx.me(), &self.kernel, ctx.host_time());

        run.session.sharing.handoffs.pause(|| run.session.stop.get().is_some());
        assert!(run.session.stop.get().is_none(), "the test was refused");
    }

    /// Ends the process if its disk excuses a panic, and otherwise goes on with that panic.
    fn judge_panic(&self, panic: Box<dyn Any + Send>, me: NodeId) {
        let run = &self.process.run;
        let text = panic.downcast_ref::<String>().map_or("without a message", String::as_str);
        run.session.note_host_text(text);
        if !self.process.may_stop() || self.is_assertion_of_test(text) {
            self.process.note_failed_start();
            if self.runtime.has_unlisted_panic() {
                run.session.add_hint(Hint::UnlistedPanic(self.process.host_name()));
            }
            run.note_failure(format!("{me} panicked: {text}"));
            forbid_stop();
            resume_unwind(panic);
        }
        self.process.push(Effect::Exit(to_error(text.to_owned(), self.process.role().place)));
    }

    /// Returns whether a panic is an assertion that has ended a step or a check, and is in the file of one.
    /// That is a claim of the test, and no way to stop. Only its text tells it from the `unwrap` of an error.
    fn is_assertion_of_test(&self, text: &str) -> bool {
        let Some(place) = self.runtime.find_method_panic() else { return false };
        let role = self.process.role();
        let mut actions = role.steps.iter().chain(&role.checks);
        text.starts_with("assertion ")
            && !self.process.is_waiting_for_main()
            && actions.any(|action| place.starts_with(action.place.file()))
    }

    /// Sets [`Timer::Wake`] to the delay of the tasks, or to an earlier timeout of a thread.
    fn set_timer(&mut self, task_delay: Option<Span>, ctx: &mut Context<'_, Machine>) {
        let now = ctx.monotonic_now();
        let of_threads = lock(&self.kernel).threads.find_next_deadline();
        let deadline = [task_delay.map(|delay| now + delay), of_threads].into_iter().flatten().min();
        if std::mem::replace(&mut self.deadline, deadline) != deadline {
            match deadline {
                Some(deadline) => ctx.set_timer(Timer::Wake, deadline.since(now).max(MIN_DELAY)),
                None => ctx.cancel_timer(Timer::Wake),
            }
        }
    }

    pub(super) fn describe_waits(&self) -> Vec<String> {
        let mut clauses = self.runtime.describe_tasks();
        clauses.extend(describe_threads(&lock(&self.kernel).threads));
        clauses
    }

    pub(super) fn kill(self) {
        self.process.open_calls.take();
        abandon_steps(&*self.process);

        let run = &self.process.run;
        run.deadlocks.borrow_mut().forget(self.process.me);
        if lock(&self.kernel).files.has_open_files() {
            run.hosts_with_left_files.borrow_mut().insert(self.process.me);
        }

        let is_at_once = run.drops_at_kill || self.process.program().drops_at_kill;
        let time = if is_at_once { CleanupTime::AtOnce } else { CleanupTime::AfterRun };
        let ended = Arc::clone(&run.ended_processes);
        ended.add(self.kernel, self.runtime.into_cleanup_steps(self.process), time);
    }
}
