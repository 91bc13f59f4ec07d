//! Hands out turns, on the thread that runs the tasks: after those, and while one of them blocks.
//!
//! A handler cannot wait for a later one. So if a blocked task needs time to pass, the clocks of its host go
//! on at once, and the simulator holds the host and its later effects for that time, as for a sync.

use rumormill_ambient::scope::replace_clocks;
use rumormill_node::node::file_support::stall;
use rumormill_node::time::{Span, Time};
use rumormill_tokio::host_runtime::HostRuntime;

use super::Scheduling;
use super::table::Choice;
use super::thread::{Turn, TurnEnd};
use crate::simulation::os::current::with_kernel;
use crate::simulation::os::kernel::Kernel;
use crate::simulation::session::limit::Limit;
use crate::simulation::session::refusal::Refusal;

/// Maximum time for which the tasks of one handler may block. After that, one probably waits for another.
const MAX_BLOCKED_TIME: Span = Span::from_secs(10);

/// Maximum number of turns and waits while the tasks of one handler block. As many more may still end the
/// wait.
const MAX_BLOCKED_STEPS: u64 = 200_000;

/// Number of those steps that take [`BUSY_TIME`], so that a thread which never rests delays no timeout
/// forever.
const STEPS_PER_BUSY_TIME: u64 = 64;
const BUSY_TIME: Span = Span::from_millis(1);

/// Later steps take the time for which the tasks have blocked, divided by this number, if that is longer.
/// [`MAX_BLOCKED_TIME`] then passes just within [`MAX_BLOCKED_STEPS`].
const BLOCKED_TIME_DIVISOR: u64 = 800;

/// How the wait of a blocked task has ended.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Unblocked {
    Done,
    TimedOut,
    /// No thread of its host can end it.
    Never,
}

/// What lets the threads of a host go on while its tasks cannot.
enum Step {
    Turn(Choice),
    /// The host has waited for its disk.
    Sync,
    Wait(Span),
}

/// Gives turns to some of the threads that can go on. Returns whether there was any.
pub(crate) fn run_threads() -> bool {
    let has_run = give_turn();
    while has_run && with_kernel(|kernel| kernel.threads.draws_further_turn()) == Some(true) && give_turn() {}
    has_run
}

pub(crate) fn count_turns() -> u64 {
    with_kernel(|kernel| kernel.threads.turn_count).unwrap_or(0)
}

/// Gives a turn to one thread that can go on. Returns whether there was any.
pub(super) fn give_turn() -> bool {
    with_kernel(|kernel| kernel.threads.choose()).flatten().map(run_choice).is_some()
}

fn run_choice(Choice { thread, has_timed_out }: Choice) {
    let _scheduling = Scheduling::begin();
    let Some(clocks) = with_kernel(|kernel| kernel.read_clocks()) else { return };
    if thread.run(Turn { clocks, has_timed_out }) == TurnEnd::NeedsNoTurns {
        with_kernel(|kernel| kernel.threads.remove(&thread));
    }
}

/// Runs the threads, and lets time pass, until a condition holds or a timeout ends.
pub(super) fn block_tasks(is_done: &dyn Fn() -> bool, timeout: Option<Span>) -> Unblocked {
    let find_now = || with_kernel(|kernel| kernel.threads.now).unwrap_or(Time::MAX);
    let deadline = timeout.map(|timeout| find_now() + timeout);
    loop {
        if is_done() {
            return Unblocked::Done;
        }
        if deadline.is_some_and(|deadline| deadline <= find_now()) {
            return Unblocked::TimedOut;
        }

        match with_kernel(|kernel| take_step(kernel, deadline)).flatten() {
            Some(Step::Turn(choice)) => run_choice(choice),
            Some(Step::Sync) => {}
            Some(Step::Wait(length)) => advance_own_clocks(length),
            None => return Unblocked::Never,
        }
    }
}

/// Returns the next step while the tasks block until this deadline, or `None` if nothing can happen.
fn take_step(kernel: &mut Kernel, deadline: Option<Time>) -> Option<Step> {
    kernel.threads.blocked_step_count += 1;
    if kernel.threads.blocked_step_count == MAX_BLOCKED_STEPS {
        kernel.stop_at(Limit::Polls { count: MAX_BLOCKED_STEPS, task: "a task that blocks".to_owned() });
    } else if kernel.threads.blocked_step_count > 2 * MAX_BLOCKED_STEPS {
        return None;
    }

    let threads = &mut kernel.threads;
    threads.end_lags();
    let timeout = [threads.find_next_deadline(), deadline].into_iter().flatten().min();
    if let Some(timeout) = timeout
        && threads.blocked_step_count.is_multiple_of(STEPS_PER_BUSY_TIME)
    {
        let length = Span::from_nanos(threads.blocked_time.as_nanos() / BLOCKED_TIME_DIVISOR);
        let until = timeout.min(threads.now + length.max(BUSY_TIME));
        return Some(wait_until(kernel, until));
    }

    if let Some(choice) = threads.choose() {
        return Some(Step::Turn(choice));
    }
    if let Some(sync) = threads.end_waits_for_syncs() {
        sync.block_node();
        return Some(Step::Sync);
    }

    Some(wait_until(kernel, timeout?))
}

/// Lets time pass for the threads of a host whose tasks block.
fn wait_until(kernel: &mut Kernel, until: Time) -> Step {
    let threads = &mut kernel.threads;
    let length = until.since(threads.now);
    threads.now = until;
    threads.blocked_time = threads.blocked_time + length;
    stall(length);

    // The wait goes on after a refusal, so that a timeout can still end the handler.
    if threads.blocked_time > MAX_BLOCKED_TIME && kernel.session.stop.get().is_none() {
        kernel.refuse(Refusal::BlockedTasks);
    }
    Step::Wait(length)
}

fn advance_own_clocks(length: Span) {
    if let Some(clocks) = with_kernel(|kernel| kernel.read_clocks()) {
        replace_clocks(clocks);
    }
    HostRuntime::skip_time(length);
}
