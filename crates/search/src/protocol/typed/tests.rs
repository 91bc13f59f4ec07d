//! Tests of whole runs, with a node whose invariants claim too much.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::value::{Value, ValueSet};
use rumormill_engine::node::{Call, Context, Invariants};
use rumormill_engine::sim::{Digest, RunOutcome, Sim};
use rumormill_engine::workload::broadcast::{Broadcast, Event, Request, Response};
use test_size::choose_cases;

use super::*;
use crate::{read, shrink};

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Shout { value: Value },
}

/// A node that sends each value to all peers once. Its invariants claim more than it guarantees.
struct Shout(ValueSet);

impl Node for Shout {
    type Workload = Broadcast;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ValueSet;

    fn start(_: &(), seen: ValueSet, _: &mut Context<'_, Self>) -> Self {
        Shout(seen)
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if let Request::Broadcast { message } = request {
            for peer in ctx.neighbours().iter() {
                ctx.send(peer, Message::Shout { value: message.clone() });
            }
            self.on_message(ctx.me(), Message::Shout { value: message }, ctx);
            ctx.reply(call, Response::BroadcastOk);
        } else {
            ctx.reply(call, Response::ReadOk { messages: self.0.iter().cloned().collect() });
        }
    }
    fn on_message(&mut self, _: NodeId, Message::Shout { value }: Message, ctx: &mut Context<'_, Self>) {
        self.0.insert(value.clone());
        ctx.emit(Event::Delivered { value, hops: 0 });
    }
    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
    fn durable(&self) -> &ValueSet {
        &self.0
    }
    fn invariants() -> Invariants<Self> {
        let mut previous = 0;
        Invariants::<Self>::new()
            .always("no node has more than 5 values", |view| view.nodes().all(|(_, node)| node.0.len() <= 5))
            .always("no value disappears everywhere", move |view| {
                let count = view.nodes().map(|(_, node)| node.0.len()).max().unwrap_or(previous);
                std::mem::replace(&mut previous, count) <= count
            })
            .eventually("all nodes have the same number of values", |view| {
                let mut counts = view.nodes().map(|(_, node)| node.0.len());
                let first = counts.next();
                counts.all(|count| Some(count) == first)
            })
            .sometimes("a node has 2 values", |view| view.nodes().any(|(_, node)| node.0.len() == 2))
    }
}

fn scenario(rate: f64, loss: f64) -> Scenario {
    let text = format!(
        r#"{{ "name": "x", "nodes": 3, "protocol": {{ "shout": {{}} }}, "network": {{ "latency": "10ms", "loss": {loss:?} }},
                 "workload": {{ "broadcast": {{ "rate": {rate:?}, "time_limit": "4s" }} }} }}"#
    );
    read(of::<Shout>(), "x", &text).unwrap()
}

fn run(scenario: &Scenario) -> Summary {
    of::<Shout>().run(scenario, None, None)
}

#[test]
fn a_broken_invariant_fails_a_run_at_the_instant_of_the_event() {
    let scenario = scenario(10.0, 0.0);
    let summary = run(&scenario);
    assert_eq!(summary.verdict, Verdict::Fail);
    assert_eq!(summary.problems[0].kind, "invariant: no node has more than 5 values");
    assert!(summary.ended < summary.storm_end && summary.reached == [("a node has 2 values", true)]);

    // The invariant breaks with six values, and the check of recovery writes one to each of two nodes.
    // The shrinker removes all further requests.
    let reason =
        shrink::Reason::from_run(of::<Shout>(), &crate::explicit(of::<Shout>(), &scenario)).unwrap().0;

    let mut shrinker = shrink::Shrinker::new(crate::explicit(of::<Shout>(), &scenario));
    shrink::shrink(&mut shrinker, 1, |candidate| reason.is_reproduced_by(of::<Shout>(), candidate), |_| true);

    assert_eq!(shrinker.smallest().operations.as_ref().unwrap().len(), 4);
}

#[test]
fn eventual_invariants_are_checked_at_the_end() {
    let summary = run(&scenario(1.0, 0.5));
    assert_eq!(summary.problems[0].kind, "invariant: all nodes have the same number of values");
    assert!(summary.ended >= summary.settled, "{}", summary.problems[0].text);
    let empty = run(&scenario(0.0, 0.0));
    assert_eq!((empty.verdict, &*empty.reached), (Verdict::Pass, &[("a node has 2 values", false)][..]));
}

#[test]
fn a_run_without_digest_differs_in_nothing_else() {
    use rumormill_engine::protocol::gossip::Gossip;
    use rumormill_protocols::log::Log;
    for (protocol, names) in [
        (
            of::<Gossip>(),
            r#""protocol": { "gossip": {} }, "workload": { "broadcast": { "time_limit": "4s" } }"#,
        ),
        // These clients have state.
        (of::<Log>(), r#""protocol": { "log": {} }, "workload": { "kafka": { "time_limit": "4s" } }"#),
    ] {
        let text = format!(
            r#"{{ "name": "x", "nodes": 3, {names}, "network": {{ "latency": "10ms", "loss": 0.3 }},
                     "nemesis": {{ "interval": "700ms", "kinds": ["partition", "crash"] }} }}"#
        );
        let scenario = read(protocol, "x", &text).unwrap();
        let mut full = protocol.run(&scenario, None, None);
        let partial = protocol.run_without_digest(&scenario);
        assert!(full.digest != Digest::NONE && full.counters.events > 100);
        full.digest = Digest::NONE;
        assert_eq!(format!("{full:?}"), format!("{partial:?}"));
    }
}

/// With a fanout of 0 and hardly any exchanges, values are lost, so there are problems to compare.
#[test]
fn a_run_for_some_figures_has_the_same_verdict_problems_and_figures() {
    for anti_entropy in ["\"100ms\"", "\"1000s\""] {
        let text = format!(
            r#"{{ "name": "x", "nodes": 5, "protocol": {{ "gossip": {{ "fanout": 0, "anti_entropy": {anti_entropy} }} }},
                     "workload": {{ "broadcast": {{ "rate": 50.0, "time_limit": "4s" }} }}, "network": {{ "latency": "10ms", "loss": 0.1 }},
                     "nemesis": {{ "interval": "700ms", "kinds": ["partition", "wipe"] }} }}"#
        );

        let protocol = of::<rumormill_engine::protocol::gossip::Gossip>();
        let scenario = read(protocol, "x", &text).unwrap();
        let full = protocol.run(&scenario, None, None);
        for (figure, metric) in choose_cases(3, &full.metrics) {
            let partial = protocol.run_for(&scenario, &[figure.name]);
            assert_eq!(partial.metric(figure.name), Some(*metric), "{}", figure.name);
            let describe = |summary: &Summary| {
                let Summary { verdict, problems, warnings, counters, .. } = summary;
                format!("{verdict:?} {problems:?} {warnings:?} {counters:?}")
            };
            assert_eq!(describe(&full), describe(&partial));
        }

        assert_eq!(full.problems.is_empty(), anti_entropy == "\"100ms\"");
    }
}

#[test]
fn invariants_do_not_change_a_run() {
    let scenario = scenario(1.0, 0.0);
    let setup = scenario.setup::<Shout>();
    let mut plain = Sim::new(setup.clone(), ()).check_serialization();
    let mut checked = Sim::new(setup, ()).check_serialization();
    assert_eq!((plain.run(), checked.run_with_checks(|_| true)), (RunOutcome::Done, Some(RunOutcome::Done)));

    assert_eq!(plain.final_digest(), checked.final_digest());
    assert_eq!(plain.sends_forever(1_000), checked.sends_forever(1_000));
}

#[test]
fn adds_that_only_a_node_had_that_never_returns_are_forgiven() {
    let text = r#"{ "name": "x", "nodes": 3, "protocol": { "counter": {} }, "workload": { "g-counter": { "rate": 50.0, "time_limit": "4s" } },
            "faults": [{ "at": "0s", "for": "3s", "fault": { "partition": [["n0"], ["rest"]] } },
                       { "at": "2s", "for": "ever", "fault": { "crash": ["n0"] } }] }"#;
    let protocol =
        of::<rumormill_protocols::counter::Counter<rumormill_engine::workload::counter::Growing>>();
    let summary = protocol.run(&read(protocol, "x", text).unwrap(), None, None);
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    assert!(matches!(summary.metric("forgiven"), Some(rumormill_engine::workload::Metric::Count(1..))));
}

#[test]
fn repeated_runs_judge_bounds_as_a_single_run_does() {
    for bound in [r#""bytes_per_node_s": "< 1000000""#, r#""time_to_all_max": "< 20s""#] {
        let text = format!(
            r#"{{ "name": "x", "nodes": 3, "protocol": {{ "gossip": {{}} }}, "workload": {{ "broadcast": {{ "time_limit": "4s" }} }},
                     "faults": [{{ "at": "1s", "for": "ever", "fault": {{ "crash": ["n0"] }} }}], "expect": {{ {bound} }} }}"#
        );

        let protocol = of::<rumormill_engine::protocol::gossip::Gossip>();
        let scenario = read(protocol, "x", &text).unwrap();
        assert_eq!(protocol.run(&scenario, None, None).fingerprint(&scenario), None);
        assert_eq!(protocol.trials(&scenario).judge(&[]).fails, None);
    }
}
