//! A search tries a steady latency beside a random one, and several numbers of nodes if that is open.

use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;
use rumormill::prelude::*;
use rumormill::scenario::Scenario;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Echo, Request, Response};
use serde_json::{Value, json};

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
enum Message {
    Ask,
    Answer,
    Ping,
    Pong,
}

/// The settings of a [`Peer`].
#[derive(Clone, Debug, Default, Hash, serde::Serialize, serde::Deserialize)]
struct Flaws {
    /// Each answer to a ping postpones the retry, so only a late ping lets it happen.
    starves_retry: bool,
    max_nodes: usize,
}

/// n0 asks until n1 has answered, and n1 pings it every 200 ms.
struct Peer {
    is_done: bool,
}

impl Node for Peer {
    type Workload = Echo;
    type Config = Flaws;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(flaws: &Flaws, (): (), ctx: &mut Context<'_, Self>) -> Self {
        assert!(ctx.peers().count() < flaws.max_nodes, "too many nodes");
        ctx.set_timer((), Span::ZERO);
        Peer { is_done: ctx.me() != NodeId(0) }
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Ask => ctx.send(from, Message::Answer),
            Message::Answer => self.is_done = true,
            Message::Ping => {
                ctx.send(from, Message::Pong);
                if ctx.config().starves_retry {
                    ctx.set_timer((), Span::from_millis(210));
                }
            }
            Message::Pong => {}
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if ctx.me() == NodeId(1) {
            ctx.send(NodeId(0), Message::Ping);
        } else if !self.is_done {
            ctx.send(NodeId(1), Message::Ask);
        }
        ctx.set_timer((), Span::from_millis(200));
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .eventually("n0 has its answer", |view| view.nodes().all(|(_, node)| node.is_done))
    }
}

fn to_scenario(starves_retry: bool, max_nodes: usize) -> Value {
    json!({
        "name": "variety", "tolerates": 0,
        "protocol": { "peer": { "starves_retry": starves_retry, "max_nodes": max_nodes } },
        "network": { "latency": { "exponential": { "mean": "20ms" } } }, "workload": { "echo": {} },
        "nemesis": { "kinds": ["reactive", "swarm", "partition", "crash", "pause", "flaky", "slow"] }
    })
}

/// Returns the first failing scenario of a search with fixed seeds, and the text of its problem.
fn find_failure(scenario: &Value, case_count: usize) -> Option<(Scenario, String)> {
    let strategy = storms::<Peer>(&scenario.to_string()).with_walks();
    let mut runner = TestRunner::deterministic();
    (0..case_count).find_map(|_| {
        let storm = strategy.new_tree(&mut runner).unwrap().current();
        let summary = storm.run();
        (summary.verdict == Verdict::Fail)
            .then(|| (storm.scenario().clone(), summary.problems[0].text.clone()))
    })
}

#[test]
fn a_retry_that_only_jitter_frees_fails_although_the_latency_is_random() {
    support::capture_notes(|| {
        let mut scenario = to_scenario(true, 2);
        scenario["nodes"] = json!(2);
        let (failing, problem) = find_failure(&scenario, 100).unwrap();
        assert!(problem.contains("n0 has its answer"), "{problem}");
        let file: Value = serde_json::from_str(&failing.to_concise_json()).unwrap();
        assert!(file["network"]["latency"].to_string().contains("5ms"), "{file}");
    });
}

#[test]
fn a_failure_that_needs_the_steady_latency_names_a_remedy_that_works() {
    support::capture_notes(|| {
        let mut scenario = to_scenario(true, 2);
        scenario["nodes"] = json!(2);
        let run_with = |scenario: &Value| {
            let test = || storms::<Peer>(&scenario.to_string()).assert_pass_within(Budget::Cases(300));
            std::panic::catch_unwind(test).err().map(|panic| *panic.downcast::<String>().unwrap())
        };
        assert!(run_with(&scenario).unwrap().contains(r#""links": [{ "latency": ... }]"#));

        scenario["network"] = json!({ "links": [{ "latency": scenario["network"]["latency"] }] });
        assert!(find_failure(&scenario, 30).is_none());
    });
}

#[test]
fn a_scenario_without_nodes_is_also_tried_with_five() {
    support::capture_notes(|| {
        let (failing, problem) = find_failure(&to_scenario(false, 4), 20).unwrap();
        assert!(failing.nodes == 5 && problem.contains("too many nodes"), "{problem}");
        assert!(find_failure(&to_scenario(false, 5), 3).is_none());
    });
}
