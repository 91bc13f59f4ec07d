//! Runs are abandoned when their time is over.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rumormill::prelude::*;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill_harness::abandonment::with_abandonment;
use serde_json::json;
use support::{CommandOutput, assert_says, fixed_command, run_text};

const TICK_INTERVAL: Span = Span::from_millis(10);

/// The ticks of all nodes that have slept.
static SLOW_TICK_COUNT: AtomicU64 = AtomicU64::new(0);

/// A node whose ticks take 20 ms of real time once it has had more requests than a small walk has.
struct Ticker<const HAS_INVARIANT: bool> {
    request_count: u32,
}

impl<const HAS_INVARIANT: bool> Node for Ticker<HAS_INVARIANT> {
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), TICK_INTERVAL);
        Ticker { request_count: 0 }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        self.request_count += 1;
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if self.request_count > 20 {
            SLOW_TICK_COUNT.fetch_add(1, Ordering::Relaxed);
            std::thread::sleep(Duration::from_millis(20));
        }
        ctx.set_timer((), TICK_INTERVAL);
    }

    fn invariants() -> Invariants<Self> {
        let none = Invariants::new();
        if HAS_INVARIANT { none.always("anything", |_| true) } else { none }
    }
}

fn assert_is_abandoned<N: Node<Workload = Echo>>() {
    let scenario = json!({
        "name": "idle", "nodes": 1, "protocol": { "ticker": {} },
        "workload": { "echo": { "rate": 0, "time_limit": "1000s" } },
    });
    let question_count = Cell::new(0);
    let is_unwanted = move || question_count.replace(question_count.get() + 1) >= 3;

    let mut event_count = 0;
    let run = || event_count = run_text::<N>(&scenario.to_string()).counters.events;
    assert!(with_abandonment(is_unwanted, run).is_none());
    assert!((1..200).contains(&event_count), "{event_count}");
}

#[test]
fn a_run_is_abandoned_between_two_events() {
    assert_is_abandoned::<Ticker<false>>();
    assert_is_abandoned::<Ticker<true>>();
}

/// The first run that measures this node has over a thousand slow ticks. A busy machine makes fewer.
#[test]
fn a_budget_of_seconds_ends_a_run_that_takes_longer() {
    // With some seeds one of the first cases has no verdict, so a large run replaces it, which must end.
    if std::env::var_os("IS_CHILD_TEST").is_none() {
        let mut command = fixed_command(std::env::current_exe().unwrap());
        command.envs([("IS_CHILD_TEST", "1"), ("PROPTEST_RNG_SEED", "2")]);
        command.args([
            "--exact",
            "budgets::a_budget_of_seconds_ends_a_run_that_takes_longer",
            "--include-ignored",
        ]);
        return assert_says(&CommandOutput::new(command.output().unwrap()), 0, &["1 passed"]);
    }

    // The run without faults that each pass needs is limited by its events, and not by the time.
    let scenario = r#"{ "name": "slow", "nodes": 1, "protocol": { "ticker": {} }, "workload": { "echo": {} },
        "nemesis": { "kinds": ["pause"] }, "must_answer": false }"#;
    storms::<Ticker<false>>(scenario).assert_pass_within(Budget::Seconds(1));
    assert!(SLOW_TICK_COUNT.load(Ordering::Relaxed) < 200);
}
