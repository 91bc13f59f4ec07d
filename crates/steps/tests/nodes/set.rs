//! A replicated set with the built-in workload `GSet`, which steps can use, too.

use std::time::Duration;

use rumormill::prelude::*;
use rumormill::test::{Promise, Sim};
use rumormill::workload::g_set::{GSet, Request, Response};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, assert_passes, check, new_test};

const INTERVAL: Span = Span::from_millis(500);

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
pub(crate) enum Repair {
    Periodic,
    /// Only a later addition repeats what was lost.
    WithNextAddition,
    /// It is periodic from a minute after an addition on. Until then the nodes are idle.
    AfterAMinute,
}

/// It has the name of a request, which must not confuse the check that both can be sent.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    Read { elements: Vec<Value> },
}

pub(crate) struct Set {
    pub(crate) elements: Vec<Value>,
}

impl Set {
    fn add(&mut self, element: Value) {
        if let Err(position) = self.elements.binary_search(&element) {
            self.elements.insert(position, element);
        }
    }

    fn share(&self, ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            ctx.send(peer, Message::Read { elements: self.elements.clone() });
        }
    }
}

impl Node for Set {
    type Workload = GSet;
    type Config = Repair;
    type Message = Message;
    type Timer = ();
    type Durable = Vec<Value>;

    fn start(repair: &Repair, elements: Vec<Value>, ctx: &mut Context<'_, Self>) -> Self {
        if *repair == Repair::Periodic {
            ctx.set_timer((), INTERVAL);
        }
        Set { elements }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.elements.iter().cloned().collect() });
        };
        self.add(element);
        match ctx.config() {
            Repair::Periodic => {}
            Repair::WithNextAddition => self.share(ctx),
            Repair::AfterAMinute => ctx.set_timer((), Span::from_secs(60)),
        }
        ctx.reply(call, Response::AddOk);
    }

    fn on_message(&mut self, _: NodeId, Message::Read { elements }: Message, _: &mut Context<'_, Self>) {
        for element in elements {
            self.add(element);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.share(ctx);
        ctx.set_timer((), INTERVAL);
    }

    fn durable(&self) -> &Vec<Value> {
        &self.elements
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts(
                "the set only grows",
                |node| node.elements.len(),
                |old, new| old <= new,
            )
            .always("each member is a node", |view| {
                view.nodes().count() + view.down_nodes().count() == view.members().len()
            })
    }
}

pub(crate) fn describe(sim: &mut Sim<Set>, repair: Repair) {
    sim.nodes(3, repair).converges(|node| node.elements.clone());
    sim.clients("app", 2, async |client| Ok(client)).step("add", async |client, step| {
        client.call(Request::Add { element: (step.id() as i64).into() }).await.map(drop)
    });
}

#[test]
fn a_set_with_periodic_repair_converges() {
    capture_notes(|| {
        assert_passes(new_test("set", |sim| describe(sim, Repair::Periodic)));
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_last_steps_do_not_repair_what_converges_should_find() {
    capture_notes(|| {
        let test = new_test("diverging", |sim| describe(sim, Repair::WithNextAddition));
        let message = assert_fails(test, &["the nodes do not converge", "has [], but n", "●  app"]);

        // Nodes at rest cannot change, so the run has not waited for them.
        assert!(!message.contains("without faults"), "{message}");
        assert_eq!(message.matches("end-of-run").count(), 1, "{message}");
        assert!(!message.contains(" requests"), "{message}");
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn idle_nodes_with_a_pending_timer_get_their_time_to_converge() {
    capture_notes(|| {
        let test = new_test("late-repair", |sim| {
            describe(sim.scenario(r#"{ "nemesis": null }"#), Repair::AfterAMinute);
        });
        assert_eq!(check(test, 1), None);
    });
}

#[test]
fn a_workload_brings_its_clients_and_its_judge() {
    capture_notes(|| {
        let describe = |repair| move |sim: &mut Sim<Set>| _ = sim.workload().nodes(3, repair);
        assert_passes(new_test("workload", describe(Repair::Periodic)));
        assert_fails(new_test("lost-value", describe(Repair::WithNextAddition)), &["acknowledged value"]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_workload_can_be_combined_with_converges() {
    capture_notes(|| {
        let test = new_test("workload-diverges", |sim: &mut Sim<Set>| {
            sim.workload().nodes(2, Repair::Periodic).converges_by_key(|id, _| [("id", id)]);
        });
        assert_fails(test, &["the nodes converge", r#"for "id", n1 has n1, but n0 has n0"#]);
    });
}

#[test]
fn a_channel_finds_a_message_that_arrives_twice() {
    capture_notes(|| {
        let test = new_test("repeated", |sim: &mut Sim<Set>| {
            let channel = sim.channel("feed", [Promise::AtMostOnce]);
            sim.nodes(1, Repair::Periodic);
            sim.clients("app", 1, async |client| Ok(client)).step("add", async move |client, step| {
                channel.record_send(step.id());
                client.call(Request::Add { element: (step.id() as i64).into() }).await?;
                if let Response::ReadOk { value } = client.call(Request::Read).await? {
                    for element in value.iter() {
                        channel.record_receipt(element.read().unwrap());
                    }
                }
                Ok(())
            });
        });
        assert_fails(test, &["`feed` repeats a message"]);
    });
}

/// A producer adds messages, and a consumer receives them only while it polls.
fn describe_polling(sim: &mut Sim<Set>, repair: Repair) {
    let channel = sim.channel("feed", [Promise::AtLeastOnce]);
    sim.nodes(2, repair);
    sim.clients("producer", 1, async |client| Ok(client)).step("add", async move |client, step| {
        channel.record_send(step.id());
        client.call(Request::Add { element: (step.id() as i64).into() }).await?;
        channel.record_ack(step.id());
        Ok(())
    });
    sim.clients("consumer", 1, async |client| Ok(client)).eventually(async move |client| {
        let first_node = client.nodes()[0];
        if let Response::ReadOk { value } = client.at(first_node).call(Request::Read).await? {
            for element in value.iter() {
                channel.record_receipt(element.read()?);
            }
        }
        Ok(())
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_consumer_that_polls_also_gets_the_messages_of_the_last_steps() {
    capture_notes(|| {
        assert_passes(new_test("polling", |sim| describe_polling(sim, Repair::Periodic)));
        let broken = new_test("polling-loses", |sim| describe_polling(sim, Repair::WithNextAddition));
        assert_fails(broken, &["`feed` loses a message"]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_check_that_never_holds_fails() {
    capture_notes(|| {
        let test = new_test("never", |sim: &mut Sim<Set>| {
            sim.nodes(1, Repair::WithNextAddition);
            sim.clients("app", 1, async |client| Ok(client)).eventually(async |_| Err("not yet".into()));
        });
        assert_fails(test, &["`eventually` on app0 keeps failing", "not yet"]);
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_node_whose_final_request_is_late_is_compared_too() {
    capture_notes(|| {
        let test = new_test("late-node", |sim: &mut Sim<Set>| {
            sim.nodes(2, Repair::Periodic).converges_by_key(|id, _| [((), id)]).tolerates(0);
            sim.clients("idle", 1, async |_| Ok(()));
            sim.scenario(r#"{ "network": { "client_latency": { "uniform": { "min": "0s", "max": "900ms" } } }, "nemesis": null }"#);
        });
        assert!(check(test, 1).is_some_and(|report| report.contains("do not converge")));
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_saved_failure_from_before_a_longer_warmup_no_longer_counts() {
    capture_notes(|| {
        assert_fails(new_test("claims", |sim| describe(sim, Repair::WithNextAddition)), &["do not converge"]);

        let test = Test::new("claims", |sim: &mut Sim<Set>| {
            describe(sim.warmup(Duration::from_secs(9)), Repair::WithNextAddition)
        });
        assert_fails(test.seed(1), &["do not converge", "`.seed(1)` makes the same runs"]);
    });
}

#[test]
fn a_failure_of_the_first_stage_is_saved_as_an_order_that_passes_after_the_fix() {
    let with_repair = |repair| {
        move |sim: &mut Sim<Set>| {
            sim.nodes(3, repair).converges(|node| node.elements.clone());
            sim.workload();
        }
    };
    capture_notes(|| {
        assert_fails(new_test("ordered", with_repair(Repair::WithNextAddition)), &["converge"]);
        let file = std::fs::read_dir("node-failures/ordered").unwrap().next().unwrap().unwrap();
        let saved = std::fs::read_to_string(file.path()).unwrap();
        assert!(saved.contains(r#""order""#), "{saved}");

        assert_fails(Test::new("ordered", with_repair(Repair::WithNextAddition)), &["converge"]);
        assert_eq!(check(Test::new("ordered", with_repair(Repair::Periodic)).seed(1), 1), None);
    });
}
