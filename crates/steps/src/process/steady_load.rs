//! The steps that a client begins at a steady rate, however many are open. This module does not judge them.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::Poll;

use rumormill_node::rng::Key;
use rumormill_node::time::{Span, Time};

use super::{Process, StepEffect, announce_success, close_step, judge_error, open_step, perform};
use crate::judge::overload::LoadSample;
use crate::judge::workload::{Event, Request};
use crate::plan::Action;
use crate::step::Attempt;

/// Maximum number of such steps that are open on a client. Each input polls them all. Further ones fail at
/// once.
const MAX_OPEN_STEPS: usize = 1_000;

const SECOND: Span = Span::from_secs(1);

/// The present second of the steady load of all clients.
#[derive(Default)]
pub(super) struct LoadMeter {
    began: Cell<Option<Time>>,
    sample: Cell<LoadSample>,
}

/// Begins so many steps per second together with the other hosts of its role, until the end of the run
/// begins.
pub(super) async fn keep_up_load<P: Process>(process: &Rc<P>, rate: u32) {
    let progress = process.progress();
    let role = process.role();
    let gap_nanos = SECOND.as_nanos() * role.host_count as u64 / u64::from(rate);
    let mut stream = Key::new(process.me().0.into(), "steady").stream();

    let mut due = progress.now.get();
    let mut pause = Box::pin(P::sleep(Span::ZERO.into()));
    let mut open: Vec<Pin<Box<dyn Future<Output = ()> + '_>>> = Vec::new();
    poll_fn(|context| {
        while !progress.is_ending.get() && pause.as_mut().poll(context).is_ready() {
            count_begun(&**process);
            if open.len() < MAX_OPEN_STEPS {
                let step = &role.steps[stream.below(role.steps.len() as u64) as usize];
                open.push(Box::pin(take_step(process, step)));
            }

            due = due + Span::from_nanos(gap_nanos / 2 + stream.below(gap_nanos));
            pause = Box::pin(P::sleep(due.since(progress.now.get()).into()));
        }

        open.retain_mut(|step| step.as_mut().poll(context).is_pending());
        if progress.is_ending.get() && open.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}

/// Counts a step that begins. The first one of a second tells the judge of the second before.
fn count_begun(process: &impl Process) {
    let progress = process.progress();
    let LoadMeter { began, sample } = &progress.load_meter;
    let now = progress.now.get();
    if began.get().is_some_and(|began| now.since(began) >= SECOND) {
        let sample = LoadSample { waiting: process.count_waiting(), ..sample.take() };
        process.push_effect(StepEffect::Emit(Event::Load(sample)));
        began.take();
    }

    began.update(|began| began.or(Some(now)));
    sample.update(|sample| LoadSample { begun: sample.begun + 1, ..sample });
}

/// Runs a step. Overload explains any unknown outcome, so only a definite error counts.
async fn take_step<P: Process>(process: &Rc<P>, step: &Action) {
    let progress = process.progress();
    let id = progress.take_new_id();
    let began = progress.now.get();
    open_step(&**process, Request { step: step.name, id });
    let result = perform(process, step, Attempt::first(id)).await;
    close_step(&**process, id);

    match result {
        Ok(success) => {
            announce_success(&**process, &success);
            progress
                .load_meter
                .sample
                .update(|sample| LoadSample { succeeded: sample.succeeded + 1, ..sample });
        }
        Err(error) => _ = judge_error(&**process, step.name, None, began, &error),
    }
}
