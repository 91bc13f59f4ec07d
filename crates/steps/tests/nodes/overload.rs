//! Overload and long runs, on a server that works off a queue at 100 requests per second.

use std::collections::VecDeque;
use std::time::Duration;

use rumormill::prelude::*;
use rumormill::test::{Fault, Sim};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, assert_passes, check, new_test};

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Habit {
    QueuesAll,
    ShedsLoad,
    PanicsAtThousandth,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Work {
    Work,
}

const SERVICE_TIME: Span = Span::from_millis(10);

struct Server {
    queue: VecDeque<Call>,
    request_count: u32,
}

impl Node for Server {
    type Workload = Api<Work, Work>;
    type Config = Habit;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &Habit, (): (), _: &mut Context<'_, Self>) -> Self {
        Server { queue: VecDeque::new(), request_count: 0 }
    }

    fn on_request(&mut self, _: Work, call: Call, ctx: &mut Context<'_, Self>) {
        self.request_count += 1;
        assert!(
            *ctx.config() != Habit::PanicsAtThousandth || self.request_count < 1_000,
            "the table is full"
        );
        if *ctx.config() == Habit::ShedsLoad && self.queue.len() >= 20 {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "busy");
        }

        if self.queue.is_empty() {
            ctx.set_timer((), SERVICE_TIME);
        }
        self.queue.push_back(call);
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.reply(self.queue.pop_front().expect("the timer is set for a request"), Work::Work);
        if !self.queue.is_empty() {
            ctx.set_timer((), SERVICE_TIME);
        }
    }
}

/// Each step tries three times, so a queue of over half a second triples the load.
fn to_test(name: &str, habit: Habit, steps_per_second: u32) -> Test<Server> {
    new_test(name, move |sim: &mut Sim<Server>| {
        sim.nodes(1, habit).with_faults([Fault::Busy]);
        sim.clients("app", 2, async |client| Ok(client.with_timeout(Duration::from_millis(500))))
            .steady_load(steps_per_second)
            .step("work", async |client, _| {
                for _ in 0..2 {
                    if client.call(Work::Work).await.is_ok() {
                        return Ok(());
                    }
                }
                client.call(Work::Work).await.map(drop)
            });
    })
}

#[test]
fn a_retry_storm_fails_with_its_growing_queue() {
    capture_notes(|| {
        assert_fails(
            to_test("storm", Habit::QueuesAll, 50),
            &["is still collapsed", "queue of unanswered work was"],
        );
    });
}

#[test]
fn a_server_that_sheds_load_passes() {
    capture_notes(|| assert_passes(to_test("shedding", Habit::ShedsLoad, 50)));
}

#[test]
fn a_steady_load_adds_no_bursts_to_other_runs() {
    capture_notes(|| {
        assert_passes(new_test("no-bursts", |sim: &mut Sim<Server>| {
            sim.nodes(1, Habit::QueuesAll).without_faults([Fault::ClockSkew]);
            sim.clients("app", 2, async |client| Ok(client.with_timeout(Duration::from_millis(100))))
                .steady_load(5)
                .step("work", async |client, _| client.call(Work::Work).await.map(drop));
        }));
    });
}

#[test]
fn a_queue_that_drains_is_no_collapse() {
    capture_notes(|| assert_passes(to_test("draining", Habit::QueuesAll, 30)));
}

#[test]
#[ignore = "slow without the optimiser"]
fn some_runs_have_thousands_of_requests() {
    capture_notes(|| {
        let test = new_test("thousandth", |sim: &mut Sim<Server>| {
            sim.nodes(3, Habit::PanicsAtThousandth);
            sim.clients("app", 2, async |client| Ok(client))
                .step("work", async |client, _| client.call(Work::Work).await.map(drop));
        });
        assert!(check(test, 20).is_some_and(|message| message.contains("the table is full")));
    });
}
