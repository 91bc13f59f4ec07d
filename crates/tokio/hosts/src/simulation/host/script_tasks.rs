//! The tasks of a script: its own, and its calls on other hosts. Requests start, cancel and wake them, so a
//! scenario that lists those requests repeats them without the driver.

use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;

use rumormill_node::base::rounded::{format_span, format_time};
use rumormill_node::node::Call;
use rumormill_node::time::Time;
use rumormill_steps::error::text_of;
use rumormill_steps::judge::workload::{Failure, FailureKind, Request, Response, Success};
use rumormill_steps::plan::SCRIPT;
use rumormill_steps::process::{Process as _, StepEffect, fail, perform};
use rumormill_steps::step::Attempt;
use rumormill_tokio::host_runtime::HostRuntime;
use tokio::time::{Instant, sleep};

use super::process::Process;
use crate::script::{CallEnd, HostCall, Script, ScriptState};
use crate::{Error, Result};

/// The request that starts the script.
pub(crate) const START: Request = Request { step: "start", id: 0 };

/// The requests that begin and cancel a call on its host. They have the id of the call.
pub(crate) const CALL: &str = "call";
pub(crate) const CANCEL: &str = "cancel";
/// The requests that tell the script how a call has ended.
pub(crate) const RETURN: &str = "return";
pub(crate) const ABORT: &str = "abort";
/// The request that tells the script of a packet. It has the id of the wait.
pub(crate) const SEEN: &str = "packet-seen";

/// Returns what a process does for a request. A host that has no process drops the result instead.
pub(super) fn to_handler(
    state: Rc<ScriptState>,
    request: Request,
    reply_to: Call,
) -> impl FnOnce(Rc<Process>) {
    // A diagram also makes runs without the faults, in which the script may make fewer calls.
    let call = request.id.checked_sub(1).and_then(|index| state.calls.borrow().get(index as usize).cloned());
    let guard = (request.step == CALL && call.is_some()).then(|| AbandonOnDrop(call.clone()));

    move |process| {
        if let Some((guard, call)) = guard.zip(call.clone()) {
            process.open_calls.borrow_mut().insert(call.id, guard);
            return HostRuntime::spawn(CALL, run_call(process, call, reply_to));
        }

        process.push_effect(StepEffect::Reply(reply_to, Response::Ok(Success::default())));
        match (request.step, call) {
            (CANCEL, Some(call)) => call.cancellation.notify_one(),
            (RETURN, Some(call)) => _ = call.end.set(CallEnd::Returned),
            (ABORT, Some(call)) => _ = call.end.set(CallEnd::HostIsDown),
            (SEEN, _) => {
                let wait = state.waits.borrow().get(request.id as usize - 1).cloned();
                _ = wait.map(|wait| wait.end.set(()));
            }
            (step, _) if step == START.step => HostRuntime::spawn(SCRIPT, run_script(process, state)),
            (_, _) => {}
        }
    }
}

/// A guard that marks a call as abandoned, unless it is emptied first.
pub(super) struct AbandonOnDrop(Option<Rc<HostCall>>);

impl Drop for AbandonOnDrop {
    fn drop(&mut self) {
        if let Some(call) = &self.0 {
            call.is_abandoned.set(true);
        }
    }
}

/// Runs a call on its host. The reply waits for the disk, so the script goes on only after the call's syncs.
async fn run_call(process: Rc<Process>, call: Rc<HostCall>, reply_to: Call) {
    let mut cancellation = pin!(call.cancellation.notified());
    let mut work = pin!(perform(&process, &call.action, Attempt::first(call.id)));
    let result = poll_fn(|cx| {
        if cancellation.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(Error::from("cancelled")));
        }
        work.as_mut().poll(cx)
    })
    .await;

    if let Some(mut guard) = process.open_calls.borrow_mut().remove(&call.id) {
        guard.0 = None;
    }
    let response = match &result {
        Ok(_) => Response::Ok(Success::default()),
        Err(error) => Response::Failed { error: text_of(error).to_owned(), unknown: None },
    };
    call.error.set(result.err());
    process.push_effect(StepEffect::Reply(reply_to, response));
}

async fn run_script(process: Rc<Process>, state: Rc<ScriptState>) {
    let mut script = (state.plan.body)(Script(Rc::clone(&state)));
    let mut limit = state.time_limit.get();
    let mut timer = pin!(sleep(limit));
    let mut polled_at = Time::ZERO;
    let started_at = Instant::now();

    let result: Option<Result> = poll_fn(|cx| {
        if timer.as_mut().poll(cx).is_ready() {
            return Poll::Ready(None);
        }

        polled_at = process.run.progress.now.get();
        let poll = script.as_mut().poll(cx);
        if limit != state.time_limit.get() {
            limit = state.time_limit.get();
            timer.set(sleep(limit.saturating_sub(started_at.elapsed())));
            cx.waker().wake_by_ref();
        }
        poll.map(Some)
    })
    .await;

    match result {
        Some(Ok(())) => state.has_returned.set(true),
        Some(Err(error)) => fail(&*process, Failure::new(FailureKind::Script, SCRIPT, &error)),
        None => {
            state.has_timed_out.set(true);
            let failure = Failure::without_error(FailureKind::ScriptHang, SCRIPT, state.plan.place);
            fail(&*process, Failure { error: describe_hang(&state, polled_at), ..failure });
        }
    }
}

/// Returns a text such as "has not returned within 180 s. It has waited since 0.100 s".
fn describe_hang(state: &ScriptState, polled_at: Time) -> String {
    let limit = format_span(state.time_limit.get().into());
    let mut text = format!("has not returned within {limit}. It has waited since {}", format_time(polled_at));
    if let Some(place) = state.last_place.get() {
        text += &format!(", and its last command was at {place}");
    }
    text
}
