//! Invariants are checked after every handler, whatever runs it, and the first violation stops the run.

use std::cell::RefCell;

use rumormill::NodeId;
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::node::{Call, Context, Durability, Invariants, Node};
use rumormill::run::{Summary, of, read};
use rumormill::scenario::Scenario;
use rumormill::shrink::{Reason, Shrinker, shrink};
use rumormill::time::Time;
use rumormill::workload::Verdict;
use rumormill::workload::counter::{PnCounter, Request, Response};
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_harness::panics::QuietPanics;
use rumormill_search::passing_runs::run_with_timeline;
use rumormill_search::walks::{OpenSettings, SMALL_BATCH_COUNT, Walks};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

const KEEPER: NodeId = NodeId(1);

thread_local! {
    /// The amounts that the keeper has added on this thread.
    static ADDED: RefCell<Vec<i64>> = const { RefCell::new(Vec::new()) };
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Add { delta: i64 },
}

/// The keeper has a balance, which starts at the setting. The other node passes its requests on.
/// Adding 0 blocks the keeper in a sync.
struct Account(i64);

impl Account {
    fn add(&mut self, delta: i64, ctx: &mut Context<'_, Self>) {
        self.0 += delta;
        ADDED.with_borrow_mut(|added| added.push(delta));
        if delta == 0 {
            ctx.sync(&self.0);
        }
    }
}

impl Node for Account {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = PnCounter;
    type Config = i64;
    type Message = Message;
    type Timer = ();
    type Durable = i64;

    fn start(initial: &i64, stored: i64, _: &mut Context<'_, Self>) -> Self {
        Account(initial + stored)
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { delta } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.0 });
        };
        if ctx.me() == KEEPER {
            self.add(delta, ctx);
        } else {
            self.0 += delta.max(0);
            ctx.send(KEEPER, Message::Add { delta });
        }
        ctx.reply(call, Response::AddOk);
    }

    fn on_message(&mut self, _: NodeId, Message::Add { delta }: Message, ctx: &mut Context<'_, Self>) {
        self.add(delta, ctx);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &i64 {
        &self.0
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .always("never negative", |view| view.nodes().all(|(_, node)| node.0 >= 0))
            .always("at most 100", |view| view.nodes().all(|(_, node)| node.0 <= 100))
            // This unwraps a node that starts last.
            .always("never 13", |view| view.now() > Time::ZERO || view.node(KEEPER).unwrap().0 != 13)
            .always("not 50", |view| view.nodes().all(|(_, node)| 1 / (node.0 - 50) < 2))
            .eventually("not 60", |view| view.nodes().all(|(_, node)| 1 / (node.0 - 60) < 2))
            .sometimes("has 7", |view| view.nodes().any(|(_, node)| node.0 == 7))
    }
}

/// Returns a scenario in which `node` gets these amounts, at 1 s, 1.1 s and so on.
fn to_scenario(node: &str, deltas: &[i64], keys: &Json) -> Scenario {
    let mut operations = Vec::new();
    for (index, delta) in deltas.iter().enumerate() {
        let at = format!("{}ms", 1_000 + 100 * index);
        let request = json!({ "type": "add", "delta": delta });
        operations.push(json!({ "at": at, "client": index, "node": node, "request": request }));
    }

    let mut file = json!({
        "name": "x", "nodes": 2, "concurrency": 8, "protocol": { "account": 0 }, "operations": operations,
        "workload": { "pn-counter": { "time_limit": "3s" } }, "network": { "latency": "1ms" },
    });
    file.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
    read(of::<Account>(), "x", &file.to_string()).unwrap()
}

/// Returns the keys for a fault from 0.5 s to 2 s.
fn with_fault(fault: &Json) -> Json {
    json!({ "faults": [{ "at": "0.5s", "for": "1.5s", "fault": fault }] })
}

fn run(scenario: &Scenario) -> Summary {
    ADDED.take();
    of::<Account>().run(scenario, None, None)
}

#[test]
fn a_run_stops_at_the_one_of_several_handlers_that_breaks_an_invariant() {
    for (node, keys) in [
        ("n1", with_fault(&json!({ "pause": ["n1"] }))),
        ("n0", with_fault(&json!({ "pause": ["n1"] }))),
        ("n1", with_fault(&json!({ "suspend": ["n1"] }))),
        ("n1", with_fault(&json!({ "kill": ["n1"] }))),
        ("n0", with_fault(&json!({ "hold": { "from": ["n0"], "to": ["n1"] } }))),
        ("n1", json!({ "disk": { "sync": "1s" } })),
    ] {
        // Only the last case has a slow sync, and needs the 0 that begins it.
        let deltas: &[i64] = if keys["disk"].is_null() { &[1, -2, 3] } else { &[0, -2, 3] };
        let scenario = to_scenario(node, deltas, &keys);
        let summary = run(&scenario);

        assert_eq!(ADDED.take(), deltas[..2], "{keys}");
        assert_eq!(summary.problems[0].kind, "invariant: never negative", "{keys}");
        let evidence = summary.evidence().unwrap();
        assert_eq!(
            (evidence.certain_at, &evidence.nodes[..]),
            (Time::ZERO + secs(2), &[KEEPER][..]),
            "{keys}"
        );
        assert_eq!(of::<Account>().trials(&scenario).judge(&[]).fails, summary.fingerprint(&scenario));
    }
}

#[test]
fn the_diagram_ends_at_that_handler() {
    let scenario = to_scenario("n0", &[1, -2, 3], &with_fault(&json!({ "pause": ["n1"] })));
    let summary = run(&scenario);
    let focus = Focus::new(summary.evidence(), &summary.problems);
    let mut timeline = Timeline::focused(&focus);
    assert_eq!(run_with_timeline(of::<Account>(), &scenario, &mut timeline).digest, summary.digest);

    let text = draw_diagram(&timeline, &focus, DiagramStyle::default());
    let rows: Vec<&str> = text.lines().collect();
    let mark = rows.iter().position(|row| row.contains("invariant broken")).unwrap();
    assert!(rows[mark - 1].contains("Add -2"), "{text}");
}

#[test]
fn such_a_failure_shrinks() {
    let protocol = of::<Account>();
    let scenario = to_scenario("n1", &[1, -2, 3, 4], &with_fault(&json!({ "pause": ["n1"] })));
    let (reason, _) = Reason::from_run(protocol, &scenario).unwrap();
    let mut shrinker = Shrinker::new(scenario);
    shrink(&mut shrinker, 1, |candidate| reason.is_reproduced_by(protocol, candidate), |_| true);

    let small = shrinker.smallest();
    assert_eq!((small.operations.as_ref().unwrap().len(), small.faults.len()), (1, 0));
    assert_eq!(run(small).problems[0].kind, "invariant: never negative");
}

#[test]
fn a_walk_sees_every_handler() {
    let mut keys = with_fault(&json!({ "pause": ["n1"] }));
    keys["nemesis"] = json!({ "kinds": ["slow"] });
    let chosen = Walks::new(&to_scenario("n1", &[-2, 2], &keys), OpenSettings::default(), SMALL_BATCH_COUNT)
        .unwrap()
        .search(of::<Account>())
        .unwrap();
    assert!(chosen.failing.is_some());
    assert_eq!(run(&chosen.scenario).problems[0].kind, "invariant: never negative");
}

#[test]
fn a_state_between_two_handlers_counts_for_sometimes() {
    let summary = run(&to_scenario("n1", &[7, 1], &with_fault(&json!({ "pause": ["n1"] }))));
    assert_eq!(summary.reached, [("has 7", true)]);
}

#[test]
fn invariants_hold_during_the_check_of_recovery() {
    let pause = with_fault(&json!({ "pause": ["n1"] }));
    assert_eq!(run(&to_scenario("n0", &[20], &pause)).verdict, Verdict::Pass);

    // Only the write of the check exceeds the bound.
    let scenario = to_scenario("n0", &[100], &pause);
    let summary = run(&scenario);
    assert_eq!(summary.problems[0].kind, "invariant: at most 100");
    assert!(summary.ended > summary.settled && summary.evidence().unwrap().nodes.len() == 1);
    assert_eq!(of::<Account>().trials(&scenario).judge(&[]).fails, summary.fingerprint(&scenario));
}

#[test]
fn the_first_check_sees_all_nodes_started() {
    let summary = run(&to_scenario("n1", &[], &json!({ "protocol": { "account": 13 } })));
    assert_eq!((&*summary.problems[0].kind, summary.ended), ("invariant: never 13", Time::ZERO));
}

#[test]
fn an_invariant_that_panics_fails_its_run_by_name() {
    let _quiet = QuietPanics::begin();
    for (deltas, name) in [([50, 1], "not 50"), ([59, 1], "not 60")] {
        let summary = run(&to_scenario("n1", &deltas, &with_fault(&json!({ "pause": ["n1"] }))));
        let text = &summary.problems[0].text;
        assert!(text.starts_with(&format!("the invariant \"{name}\" panicked at ")), "{text}");
        assert_eq!(summary.reached, [("has 7", false)]);
    }
}

#[test]
#[should_panic(expected = "\"never negative\" does not hold")]
fn a_cluster_sees_every_handler_also_after_it_has_picked_a_message() {
    let mut cluster = Cluster::<Account>::new(2).config(&0).latency(ms(1)).start();
    cluster.pause(1);
    cluster.send(0, Request::Add { delta: -1 });
    cluster.pick(|_| true);
    cluster.send(0, Request::Add { delta: 1 });
    cluster.run_for(secs(1));
    cluster.resume(1);
}

#[test]
#[should_panic(expected = "\"never 13\" does not hold")]
fn a_cluster_checks_the_start_of_its_nodes() {
    Cluster::<Account>::new(2).config(&13).start();
}
