//! A test goes on after its first failure, and reports each bug once.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;

use rumormill::prelude::*;
use rumormill::strategy::storms;
use rumormill::test::Sim;
use rumormill::workload::g_set::{GSet, Request, Response};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use crate::{assert_fails, check, new_test};

const INTERVAL: Span = Span::from_millis(500);

#[derive(Clone, Copy, Debug, PartialEq, Hash, Serialize, Deserialize)]
enum Bug {
    /// An element is sent only once.
    NoRetry,
    /// A restart forgets all elements.
    Forgets,
    /// A node panics if it has started with elements.
    PanicsAtRestart,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Share { elements: Vec<Value> },
}

struct Replica(ValueSet);

impl Node for Replica {
    type Workload = GSet;
    type Config = Vec<Bug>;
    type Message = Message;
    type Timer = ();
    type Durable = ValueSet;

    fn start(bugs: &Vec<Bug>, stored: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        assert!(!bugs.contains(&Bug::PanicsAtRestart) || stored.is_empty(), "the disk is not empty");
        if !bugs.contains(&Bug::NoRetry) {
            ctx.set_timer((), INTERVAL);
        }
        Replica(if bugs.contains(&Bug::Forgets) { ValueSet::default() } else { stored })
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.0.list() });
        };
        for peer in ctx.peers() {
            ctx.send(peer, Message::Share { elements: vec![element.clone()] });
        }
        self.0.insert(element);
        ctx.reply(call, Response::AddOk);
    }

    fn on_message(&mut self, _: NodeId, Message::Share { elements }: Message, _: &mut Context<'_, Self>) {
        for element in elements {
            self.0.insert(element);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for peer in ctx.peers() {
            ctx.send(peer, Message::Share { elements: self.0.list().iter().cloned().collect() });
        }
        ctx.set_timer((), INTERVAL);
    }

    fn durable(&self) -> &ValueSet {
        &self.0
    }
}

fn describe(bugs: &'static [Bug]) -> impl Fn(&mut Sim<Replica>) + Send + Sync {
    move |sim| _ = sim.workload().nodes(3, bugs.to_vec())
}

fn count_reports(message: &str) -> usize {
    message.lines().filter(|line| line.starts_with("FAIL")).count()
}

#[test]
fn two_bugs_get_two_reports_which_the_next_start_repeats() {
    capture_notes(|| {
        let bugs = &[Bug::NoRetry, Bug::PanicsAtRestart];
        let parts = ["acknowledged value", "the disk is not empty", "these 2 failures"];
        assert_fails(new_test("two-bugs", describe(bugs)), &parts);
        assert_eq!(std::fs::read_dir("node-failures/two-bugs").unwrap().count(), 2);

        assert_fails(Test::new("two-bugs", describe(bugs)), &parts);
    });
}

#[test]
fn shrinking_keeps_the_error_of_a_step() {
    const LATE_CRASH: &str =
        r#"{ "nemesis": null, "faults": [{ "at": "5s", "for": "1s", "fault": { "crash": ["n0"] } }] }"#;
    let describe = |sim: &mut Sim<Replica>| {
        sim.scenario(LATE_CRASH).nodes(1, vec![Bug::Forgets]);
        let added_count = Rc::new(Cell::new(0_usize));
        sim.clients("app", 1, async |client| Ok(client)).step("add", async move |client, step| {
            let Response::ReadOk { value } = client.call(Request::Read).await? else { unreachable!() };
            match added_count.get().saturating_sub(value.iter().count()) {
                0 => client.call(Request::Add { element: (step.id() as i64).into() }).await?,
                1 => return Err("one element is lost".into()),
                _ => return Err("several elements are lost".into()),
            };
            added_count.update(|count| count + 1);
            Ok(())
        });
    };
    capture_notes(|| {
        let message = assert_fails(new_test("keeps-error", describe), &["several elements are lost"]);
        assert_eq!(count_reports(&message), 1, "{message}");
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn two_bugs_that_lose_values_are_told_apart_by_their_faults() {
    capture_notes(|| {
        let message = assert_fails(new_test("one-symptom", describe(&[Bug::NoRetry, Bug::Forgets])), &[]);
        let reports: Vec<_> = message.split("FAIL").skip(1).collect();
        assert_eq!(reports.len(), 2, "{message}");
        assert_eq!(reports.iter().filter(|it| it.contains("restarts")).count(), 1, "{message}");
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_missing_retry_is_one_bug_whatever_has_lost_the_message() {
    capture_notes(|| {
        for seed in 1..=test_size::choose_size(1, 5, 20) {
            let test = new_test("one-bug", describe(&[Bug::NoRetry])).seed(seed);
            let message = check(test, 100).unwrap();
            assert_eq!(count_reports(&message), 1, "{message}");
        }
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_bug_with_two_symptoms_has_one_report() {
    capture_notes(|| {
        // An element that the third node lacks fails only the reads of the workload.
        let describe = |sim: &mut Sim<Replica>| {
            let nodes = sim.workload().nodes(3, vec![Bug::NoRetry]);
            nodes.converges_by_key(|id, node| {
                (id.0 < 2).then(|| ((), node.0.list().iter().cloned().collect::<BTreeSet<_>>()))
            });
        };
        let message = check(new_test("two-symptoms", describe).keep_going(), 20).unwrap();
        assert_eq!(count_reports(&message), 1, "{message}");
    });
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_test_of_a_scenario_goes_on_too() {
    capture_notes(|| {
        let scenario = r#"{ "name": "two-bugs", "nodes": 3, "workload": { "g-set": {} },
                            "protocol": { "replica": ["NoRetry", "PanicsAtRestart"] } }"#;
        let test = || storms::<Replica>(scenario).assert_pass_within(Budget::Cases(1_000));
        let message = *std::panic::catch_unwind(test).unwrap_err().downcast::<String>().unwrap();
        assert!(
            message.contains("acknowledged value") && message.contains("the disk is not empty"),
            "{message}"
        );
    });
}
