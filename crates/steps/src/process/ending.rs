//! The end of a run, after its faults: all open steps return, then all checks succeed and all promised
//! messages arrive, and then each step succeeds once more.
//!
//! All hosts finish a stage before any begins the next, because a further step could repair what a check
//! should find. This module never gives up: the simulator decides how long it waits.

use std::rc::Rc;
use std::time::Duration;

use rumormill_node::time::Time;
use rumormill_tokio::host_runtime::MAX_LAG;

use super::process::{Effect, Process};
use super::run::Duty;
use crate::role::{Action, DEFAULT_RECOVERY_TIME, EVENTUALLY, RoleKind};
use crate::simulation::judge::workload::{Failure, FailureKind};
use crate::simulation::os::current::with_kernel;

/// The bounds of the pause between two attempts, which doubles.
const MIN_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_secs(3);

struct Backoff(Duration);

impl Backoff {
    async fn pause(&mut self) {
        tokio::time::sleep(self.0).await;
        self.0 = MAX_PAUSE.min(2 * self.0);
    }
}

/// Does what remains of a host's duty.
pub(crate) async fn end_run(process: Rc<Process>) {
    let run = &process.run;
    let duty = &run.duties[process.me.index()];
    wait_until(|| run.open_step_count.get() == 0).await;

    if duty.get() == Duty::Checks {
        for check in &process.role().checks {
            repeat_until_ok(&process, check).await;
        }
        duty.set(Duty::Steps);
    }

    wait_until(|| run.awaited.borrow().is_empty()).await;

    // A success proves no recovery if it makes a host fail. So the steps are repeated after a restart, and
    // then for as long as new processes fail early.
    let restart_count = run.counts.borrow().restart_count;
    take_each_step(&process).await;
    let mut must_repeat = run.counts.borrow().restart_count > restart_count;
    while must_repeat {
        let early_exit_count = run.early_exit_count.get();
        take_each_step(&process).await;
        must_repeat = run.early_exit_count.get() > early_exit_count;
    }
    duty.set(Duty::Nothing);
    process.is_ending.set(false);
}

async fn take_each_step(process: &Rc<Process>) {
    for step in &process.role().steps {
        wait_until(|| process.run.duties.iter().all(|duty| duty.get() != Duty::Checks)).await;
        repeat_until_ok(process, step).await;
        // Within one instant, a diagram would draw the beginning of the next step before the end of this one.
        tokio::time::sleep(MIN_PAUSE).await;
    }
}

/// Polls a condition, because no host can wake another.
async fn wait_until(holds: impl Fn() -> bool) {
    let mut backoff = Backoff(MIN_PAUSE);
    while !holds() {
        backoff.pause().await;
    }
}

/// Repeats a step or a check until it succeeds or fails the run.
async fn repeat_until_ok(process: &Rc<Process>, action: &Action) {
    process.push(Effect::Retry(action.name));
    process.obstacle.replace(Some(Failure::without_error(FailureKind::Hang, action.name, action.place)));
    let mut backoff = Backoff(MIN_PAUSE);
    let first_began = process.run.now.get();
    loop {
        let began = process.run.now.get();
        let result = process.perform(action, process.run.take_new_id()).await;
        let Err(error) = result.map(|success| process.announce_success(&success)) else { break };
        if !error.is_unknown && action.name != EVENTUALLY {
            process.judge_error(action.name, None, process.run.now.get(), &error);
            break;
        }

        if began.since(first_began) >= DEFAULT_RECOVERY_TIME.into() && is_answered(process, began) {
            process.run.needs_restarts.set(true);
        }

        let role = process.role();
        let keeps_client = error.is_unknown && role.kind == RoleKind::Clients && !role.reconnects;
        let kind = if keeps_client { FailureKind::BrokenClient } else { FailureKind::NoRecovery };
        process.obstacle.replace(Some(Failure::new(kind, action.name, &error)));
        backoff.pause().await;
    }
    process.obstacle.take();
}

/// Returns whether the error of an attempt that has begun at this time follows an answer or the end of a
/// connection, or has come at once. Otherwise it is probably a timeout, because a host hangs.
fn is_answered(process: &Process, began: Time) -> bool {
    let silence = process.run.now.get().since(began.max(process.received_at.get()));
    let since_end = with_kernel(|kernel| kernel.find_time_since_connection_end()).flatten();
    since_end.map_or(silence, |time| time.min(silence)) <= MAX_LAG
}
