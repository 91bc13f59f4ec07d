//! The end of a run, after its faults: all open steps return, then all checks succeed and all promised
//! messages arrive, and then each step succeeds once more. The checks may then fetch what those steps sent.
//!
//! All hosts finish a stage before any begins the next, because a further step could repair what a check
//! should find. This module never gives up: the simulator decides how long it waits.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use rumormill_node::time::Span;

use super::progress::Duty;
use super::{Process, StepEffect, announce_success, judge_error, perform};
use crate::judge::delivery::Awaited;
use crate::judge::workload::{Failure, FailureKind};
use crate::plan::{Action, DEFAULT_RECOVERY_TIME, EVENTUALLY, RoleKind};

/// Time after which a host answers the final request although it has not ended its run.
pub const REPORT_DELAY: Span = Span::from_secs(2);

/// The bounds of the pause between two attempts, which doubles.
const MIN_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_secs(3);

struct Backoff(Duration);

impl Backoff {
    async fn pause<P: Process>(&mut self) {
        P::sleep(self.0).await;
        self.0 = MAX_PAUSE.min(2 * self.0);
    }
}

/// Does what remains of a host's duty.
pub async fn end_run<P: Process>(process: Rc<P>) {
    let progress = process.progress();
    let duty = &progress.duties[process.me().index()];
    wait_until::<P>(|| progress.open_step_count.get() == 0).await;

    if duty.get() == Duty::Checks {
        for check in &process.role().checks {
            repeat_until_ok(&process, check).await;
        }
        duty.set(Duty::Steps);
    }

    await_messages(&process, &progress.awaited).await;

    // A success proves no recovery if it makes a host fail. So the steps are repeated after a restart, and
    // then for as long as new processes fail early.
    let restart_count = progress.counts.borrow().restart_count;
    take_each_step(&process).await;
    let mut must_repeat = progress.counts.borrow().restart_count > restart_count;
    while must_repeat {
        let early_exit_count = progress.early_exit_count.get();
        take_each_step(&process).await;
        must_repeat = progress.early_exit_count.get() > early_exit_count;
    }
    duty.set(Duty::Nothing);
    process.activity().is_ending.set(false);

    if !process.role().checks.is_empty() && !process.plan().channels.is_empty() {
        wait_until::<P>(|| progress.have_all_ended()).await;
        await_messages(&process, &progress.promised).await;
    }
}

/// Waits until these messages have arrived. If they do not arrive by themselves within seconds, it repeats
/// the checks, in which a consumer may poll. The checks have already succeeded, so their errors do not count.
async fn await_messages<P: Process>(process: &Rc<P>, messages: &RefCell<Awaited>) {
    let mut backoff = Backoff(MIN_PAUSE);
    while !messages.borrow().is_empty() {
        if backoff.0 == MAX_PAUSE {
            for check in &process.role().checks {
                if let Ok(success) = perform(process, check, process.progress().take_new_id()).await {
                    announce_success(&**process, &success);
                }
            }
        }
        backoff.pause::<P>().await;
    }
}

async fn take_each_step<P: Process>(process: &Rc<P>) {
    let duties = &process.progress().duties;
    let mut round = 0;
    while process.begin_last_round(round) {
        for step in &process.role().steps {
            wait_until::<P>(|| duties.iter().all(|duty| duty.get() != Duty::Checks)).await;
            repeat_until_ok(process, step).await;
            // Within one instant, a diagram would draw the beginning of the next step before the end of this
            // one.
            P::sleep(MIN_PAUSE).await;
        }
        round += 1;
    }
}

/// Polls a condition, because no host can wake another.
async fn wait_until<P: Process>(holds: impl Fn() -> bool) {
    let mut backoff = Backoff(MIN_PAUSE);
    while !holds() {
        backoff.pause::<P>().await;
    }
}

/// Repeats a step or a check until it succeeds or fails the run.
async fn repeat_until_ok<P: Process>(process: &Rc<P>, action: &Action) {
    let obstacle = &process.activity().obstacle;
    process.push_effect(StepEffect::Retry(action.name));
    obstacle.replace(Some(Failure::without_error(FailureKind::Hang, action.name, action.place)));
    let mut backoff = Backoff(MIN_PAUSE);
    let first_began = process.progress().now.get();
    loop {
        let began = process.progress().now.get();
        let result = perform(process, action, process.progress().take_new_id()).await;
        let error = match result {
            Ok(success) => {
                announce_success(&**process, &success);
                break;
            }
            Err(error) => error,
        };

        // A check is repeated after any error, and a step only after an unknown outcome.
        let may_repeat = action.name == EVENTUALLY || error.is_unknown;
        if !may_repeat {
            judge_error(&**process, action.name, None, process.progress().now.get(), &error);
            break;
        }

        if began.since(first_began) >= DEFAULT_RECOVERY_TIME.into() {
            process.note_lasting_error(began);
        }

        let role = process.role();
        let keeps_client = error.is_unknown && role.kind == RoleKind::Clients && !role.reconnects;
        let kind = if keeps_client { FailureKind::BrokenClient } else { FailureKind::NoRecovery };
        obstacle.replace(Some(Failure::new(kind, action.name, &error)));
        backoff.pause::<P>().await;
    }
    obstacle.take();
}
