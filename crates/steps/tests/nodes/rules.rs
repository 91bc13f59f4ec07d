//! What a test demands even without an assertion, and what it forgives.

use std::time::Duration;

use rumormill::prelude::*;
use rumormill::test::{Sim, sleep};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, assert_passes, check, new_test};

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
enum Habit {
    /// It refuses requests for 3 s after each start, as during an election.
    StartsSlowly,
    RefusesEveryTenth,
    RefusesAfterRestart,
    DoesNotSupport,
    BreaksInvariant,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Ping {
    Ping,
}

struct Server {
    ready_at: Time,
    start_count: u32,
    request_count: u32,
    is_broken: bool,
}

impl Node for Server {
    type Workload = Api<Ping, Ping>;
    type Config = Habit;
    type Message = ();
    type Timer = ();
    type Durable = u32;

    fn start(_: &Habit, start_count: u32, ctx: &mut Context<'_, Self>) -> Self {
        let ready_at = ctx.monotonic_now() + Span::from_secs(3);
        Server { ready_at, start_count: start_count + 1, request_count: 0, is_broken: false }
    }

    fn on_request(&mut self, ping: Ping, call: Call, ctx: &mut Context<'_, Self>) {
        self.request_count += 1;
        let refuses = match ctx.config() {
            Habit::StartsSlowly => ctx.monotonic_now() < self.ready_at,
            Habit::RefusesEveryTenth => self.request_count.is_multiple_of(10),
            // Only one node does, so that the others could hide it.
            Habit::RefusesAfterRestart => self.start_count > 1 && ctx.me() == NodeId(1),
            Habit::DoesNotSupport => return ctx.reject(call, ErrorCode::NotSupported, "no pings"),
            Habit::BreaksInvariant => std::mem::replace(&mut self.is_broken, true),
        };
        if refuses {
            ctx.reject(call, ErrorCode::TemporarilyUnavailable, "busy")
        } else {
            ctx.reply(call, ping)
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &u32 {
        &self.start_count
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .always("none is broken", |view| view.nodes().all(|(_, node)| !node.is_broken))
    }
}

fn to_test(name: &str, habit: Habit) -> Test<Server> {
    new_test(name, move |sim| describe(sim, habit))
}

fn describe(sim: &mut Sim<Server>, habit: Habit) {
    sim.nodes(3, habit).tolerates(1);
    add_client(sim);
}

fn add_client(sim: &mut Sim<Server>) {
    let clients = sim.clients("app", 1, async |client| Ok(client)).concurrent();
    clients.step("ping", async |client, _| client.call(Ping::Ping).await.map(drop));
}

#[test]
#[ignore = "slow without the optimiser"]
fn nodes_may_refuse_for_a_while_after_each_start() {
    capture_notes(|| {
        assert_passes(to_test("slow-start", Habit::StartsSlowly));
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn an_unknown_outcome_needs_a_cause() {
    capture_notes(|| {
        assert_fails(to_test("uncaused", Habit::RefusesEveryTenth), &["`ping` on app0 failed", "busy"]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn healthy_nodes_do_not_hide_one_that_never_recovers() {
    capture_notes(|| {
        assert_fails(to_test("one-stuck", Habit::RefusesAfterRestart), &["`ping` on app0", "busy"]);
    });
}

#[test]
fn a_definite_error_fails_at_the_line_of_its_call() {
    capture_notes(|| {
        assert_fails(to_test("unsupported", Habit::DoesNotSupport), &["rules.rs:", "NotSupported: no pings"]);
    });
}

#[test]
fn the_invariants_of_the_node_are_checked() {
    capture_notes(|| {
        assert_fails(to_test("invariant", Habit::BreaksInvariant), &[r#"the invariant "none is broken""#]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_network_of_a_scenario_does_not_excuse_every_refusal() {
    capture_notes(|| {
        let test = new_test("own-network", |sim| {
            describe(sim, Habit::RefusesEveryTenth);
            sim.scenario(r#"{ "network": { "latency": "5ms", "loss": 0.01 } }"#);
        });
        assert!(check(test, 2).is_some_and(|report| report.contains("busy")));
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn nodes_get_only_the_time_to_recover_that_their_test_claims() {
    capture_notes(|| {
        let test = new_test("quick-start", |sim: &mut Sim<Server>| {
            sim.nodes(3, Habit::StartsSlowly).recovers_within(Duration::from_secs(1));
            add_client(sim);
        });
        assert_fails(test, &["busy"]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_step_may_take_half_a_minute() {
    capture_notes(|| {
        let test = new_test("long-step", |sim: &mut Sim<Server>| {
            sim.nodes(1, Habit::StartsSlowly);
            sim.clients("app", 1, async |client| Ok(client)).step("ping", async |client, _| {
                sleep(Duration::from_secs(30)).await;
                client.call(Ping::Ping).await.map(drop)
            });
        });
        assert_eq!(check(test, 3), None);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_saved_failure_is_outdated_without_the_claim_that_it_refutes() {
    fn describe(sim: &mut Sim<Server>, tolerates: Option<u32>) {
        let nodes = sim.nodes(3, Habit::StartsSlowly);
        tolerates.map(|count| nodes.tolerates(count));
        sim.clients("app", 1, async |client| Ok(client)).step("ping", async |client, _| {
            for node in 0..3 {
                client.at(NodeId(node)).call(Ping::Ping).await?;
            }
            Ok(())
        });
    }

    capture_notes(|| {
        assert_fails(new_test("claim", |sim| describe(sim, Some(1))), &["FAIL", "`ping` on app0"]);
        assert_fails(
            Test::new("claim", |sim| describe(sim, None)),
            &["UNKNOWN", "no longer calls `.tolerates`"],
        );
        assert_eq!(check(Test::new("claim", |sim| describe(sim, Some(0))).seed(1), 3), None);
    });
}
