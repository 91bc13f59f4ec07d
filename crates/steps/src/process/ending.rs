//! The end of a run, after its faults: all open steps return, then all checks succeed and all promised
//! messages arrive, and then each step succeeds once more. Consumers may then fetch what those steps sent.
//! Checks and steps must succeed at each node, so that a healthy node cannot hide a broken one.
//!
//! All hosts finish a stage before any begins the next, because a further step could repair what a check
//! should find. This module never gives up: the simulator decides how long it waits.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use rumormill_node::time::Span;

use super::progress::Duty;
use super::{Process, StepEffect, Targets, announce_success, judge_error, perform};
use crate::judge::delivery::Awaited;
use crate::judge::workload::{Event, Failure, FailureKind, Unknown};
use crate::plan::{Action, DEFAULT_RECOVERY_TIME, EVENTUALLY, RoleKind};
use crate::step::Attempt;

/// Time after which a host answers the final request although it has not ended its run.
pub const REPORT_DELAY: Span = Span::from_secs(2);

/// The bounds of the pause between two attempts, which doubles.
const MIN_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_secs(3);

/// The number of times that a step polls between two pauses. It may choose among many nodes and keys.
const POLLS_PER_PAUSE: u32 = 8;

/// Whether the success of a last step counts as progress, for which the run gets more time.
#[derive(Clone, Copy, PartialEq)]
enum Pass {
    First,
    /// A crash loop may repeat the steps forever.
    Repeated,
}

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
            let mut round = 0;
            while process.begin_last_round(round, Targets::All) {
                repeat_until_ok(&process, check).await;
                progress.count_finished();
                round += 1;
            }
        }
        duty.set(Duty::Steps);
    }

    await_messages(&process, &progress.awaited).await;

    // A success proves no recovery if it makes a host fail. So the steps are repeated after a restart, and
    // then for as long as new processes fail early.
    let restart_count = progress.counts.borrow().restart_count;
    take_each_step(&process, Pass::First).await;
    let mut must_repeat = progress.counts.borrow().restart_count > restart_count;
    while must_repeat {
        let early_exit_count = progress.early_exit_count.get();
        take_each_step(&process, Pass::Repeated).await;
        must_repeat = progress.early_exit_count.get() > early_exit_count;
    }
    duty.set(Duty::Nothing);
    process.activity().is_ending.set(false);

    let role = process.role();
    let may_poll = |step| progress.consumers.may_poll(role, step);
    if !process.plan().channels.is_empty() && (!role.checks.is_empty() || role.steps.iter().any(may_poll)) {
        wait_until::<P>(|| progress.have_all_ended()).await;
        await_messages(&process, &progress.promised).await;
    }
}

/// Waits until these messages have arrived, while consumers go on polling in their steps. If the messages do
/// not arrive within seconds, it also repeats the checks, in which a consumer may poll, too.
async fn await_messages<P: Process>(process: &Rc<P>, messages: &RefCell<Awaited>) {
    let role = process.role();
    let is_missing = || !messages.borrow().is_empty();
    process.begin_last_round(0, Targets::Random);

    let mut backoff = Backoff(MIN_PAUSE);
    while is_missing() {
        if backoff.0 == MAX_PAUSE {
            for check in &role.checks {
                poll_once(process, check).await;
            }
        }
        backoff.pause::<P>().await;

        for step in &role.steps {
            for _ in 0..POLLS_PER_PAUSE {
                if is_missing() && process.progress().consumers.may_poll(role, step) {
                    poll_once(process, step).await;
                }
            }
        }
    }
}

/// Runs a step or a check for the messages that it may fetch. Only the definite error of a step counts.
async fn poll_once<P: Process>(process: &Rc<P>, action: &Action) {
    let began = process.progress().now.get();
    match perform(process, action, Attempt::first(process.progress().take_new_id())).await {
        Ok(success) => announce_success(&**process, &success),
        Err(error) if action.name != EVENTUALLY => {
            _ = judge_error(&**process, action.name, None, began, &error)
        }
        Err(_) => {}
    }
}

async fn take_each_step<P: Process>(process: &Rc<P>, pass: Pass) {
    let progress = process.progress();
    let mut round = 0;
    while process.begin_last_round(round, Targets::Share) {
        round += 1;
        for step in &process.role().steps {
            wait_until::<P>(|| progress.duties.iter().all(|duty| duty.get() != Duty::Checks)).await;
            repeat_until_ok(process, step).await;
            if pass == Pass::First {
                progress.count_finished();
            }

            // Within one instant, a diagram would draw the beginning of the next step before the end of this
            // one.
            P::sleep(MIN_PAUSE).await;
        }
    }
}

/// Polls a condition, because no host can wake another.
async fn wait_until<P: Process>(holds: impl Fn() -> bool) {
    let mut backoff = Backoff(MIN_PAUSE);
    while !holds() {
        backoff.pause::<P>().await;
    }
}

/// Repeats a step or a check with the same random numbers, until it succeeds or fails the run.
/// If it has had unknown outcomes for longer than the time to recover, the judge gets the last of them.
async fn repeat_until_ok<P: Process>(process: &Rc<P>, action: &Action) {
    let progress = process.progress();
    let obstacle = &process.activity().obstacle;
    process.push_effect(StepEffect::Retry(action.name));
    obstacle.replace(Some(Failure::without_error(FailureKind::Hang, action.name, action.place)));

    let first_began = progress.now.get();
    let mut attempt = Attempt::first(progress.take_new_id());
    let mut backoff = Backoff(MIN_PAUSE);
    let mut late_outcome = None;
    loop {
        let began = progress.now.get();
        let error = match perform(process, action, attempt).await {
            Ok(success) => break announce_success(&**process, &success),
            // It is repeated when the remaining hosts have been upgraded.
            Err(error) if error.is_premature() => break,
            Err(error) => error,
        };

        // A check is repeated after any error, and a step only after an unknown outcome.
        if !error.is_unknown && action.name != EVENTUALLY {
            judge_error(&**process, action.name, None, began, &error);
            break;
        }

        let waited = Duration::from(began.since(first_began));
        if waited >= DEFAULT_RECOVERY_TIME {
            process.note_lasting_error(began);
        }
        let has_excuse = progress.causes.borrow().has_had_backlog();
        if error.is_unknown && !has_excuse && waited >= process.plan().find_recovery_time() {
            let failure = Failure::new(FailureKind::Late, action.name, &error);
            let causes = process.find_causes(began);
            late_outcome = Some(Unknown { failure, period: began..progress.now.get(), causes });
        }

        let role = process.role();
        let keeps_client = error.is_unknown && role.kind == RoleKind::Clients && !role.reconnects;
        let kind = if keeps_client { FailureKind::BrokenClient } else { FailureKind::NoRecovery };
        obstacle.replace(Some(Failure::new(kind, action.name, &error)));
        backoff.pause::<P>().await;
        attempt.id = progress.take_new_id();
    }

    obstacle.take();
    if let Some(unknown) = late_outcome {
        process.push_effect(StepEffect::Emit(Event::GivesUp(unknown)));
    }
}
