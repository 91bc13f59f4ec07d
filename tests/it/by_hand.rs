//! What tests of consensus need from a cluster: held links, isolated nodes, invariants as the verdict, and
//! the check for determinism.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};

use proptest::strategy::Strategy as _;
use proptest::test_runner::TestRunner;
use rumormill::cluster::{Builder, Cluster, NodeSet, ms, secs};
use rumormill::explore::{Bounds, Kind, explore};
use rumormill::node::{Call, Context, Invariants, Node};
use rumormill::run::of;
use rumormill::strategy::storms;
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Echo, Request};
use rumormill::{Members, NodeId};

/// n0 sends the numbers from 1 to `last` to all others, one every 100 ms.
struct Ticker {
    sent: u64,
    received: Vec<u64>,
}

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
struct Config {
    last: u64,
    uses_static: bool,
}

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
enum Message {
    Tick { number: u64 },
}

impl Node for Ticker {
    type Workload = Echo;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(config: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        static STARTS: AtomicU64 = AtomicU64::new(0);
        if ctx.me() == NodeId(0) {
            let delay = if config.uses_static { STARTS.fetch_add(1, Ordering::Relaxed) } else { 100 };
            ctx.set_timer((), ms(delay));
        }
        Ticker { sent: 0, received: Vec::new() }
    }
    fn on_request(&mut self, _: Request, _: Call, _: &mut Context<'_, Self>) {}
    fn on_message(&mut self, _: NodeId, Message::Tick { number }: Message, _: &mut Context<'_, Self>) {
        self.received.push(number);
    }
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        self.sent += 1;
        for peer in [1, 2] {
            ctx.send(NodeId(peer), Message::Tick { number: self.sent });
        }
        if self.sent < ctx.config().last {
            ctx.set_timer((), ms(100));
        }
    }
    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().always("nobody gets 13", |view| {
            let unlucky = view.nodes().find(|(_, node)| node.received.contains(&13));
            unlucky.map_or(Ok(()), |(id, _)| Err(format!("{id} has it")))
        })
    }
}

fn tickers(last: u64, uses_static: bool) -> Builder<Ticker> {
    Cluster::<Ticker>::new(3).latency(ms(10)).config(&Config { last, uses_static })
}

fn panic_of(test: impl FnOnce()) -> String {
    *catch_unwind(AssertUnwindSafe(test)).unwrap_err().downcast().unwrap()
}

#[test]
fn held_messages_arrive_in_order_when_they_are_released() {
    let mut cluster = tickers(3, false).start();
    cluster.hold(0, 1);
    cluster.run_for(secs(1));
    assert_eq!((cluster.node(1).received.len(), cluster.node(2).received.len()), (0, 3));
    cluster.release(0, 1);
    assert_eq!(cluster.node(1).received, [1, 2, 3]);

    let text = cluster.scenario().to_concise_json().replacen('{', r#"{ "profile": "maelstrom","#, 1);
    let mut replay = Cluster::<Ticker>::from_scenario(&text).start();
    replay.run_for(ms(999));
    assert!(replay.node(1).received.is_empty());
    replay.run_for(ms(10));
    assert_eq!(replay.node(1).received, [1, 2, 3]);
}

#[test]
fn reconnecting_one_node_leaves_another_isolated() {
    let mut cluster = tickers(5, false).start();
    cluster.isolate(1);
    cluster.isolate(2);
    cluster.run_for(ms(250));
    cluster.reconnect(2);

    let first_receiver = |cluster: &Cluster<Ticker>| {
        cluster.view().nodes().find_map(|(id, node)| Some((id, *node.received.first()?)))
    };
    assert_eq!(cluster.wait_for(secs(1), first_receiver), Ok((NodeId(2), 3)));
    assert!(cluster.run_until(secs(1), |cluster| !cluster.node(1).received.is_empty()).is_err());
}

#[test]
fn invariants_are_the_verdict_of_a_run_without_requests() {
    let cluster = tickers(3, false).start();
    assert_eq!(cluster.judge().verdict, Verdict::Pass);
    explore(of::<Ticker>(), &cluster.scenario(), &Bounds::new(1, [Kind::Crash])).assert_survived();
    assert_ne!(tickers(3, false).load(5.0, secs(1)).start().judge().verdict, Verdict::Pass);
}

#[test]
fn a_broken_invariant_says_why_in_its_text_but_not_in_its_kind() {
    let problem = &tickers(13, false).start().judge().problems[0];
    assert_eq!(problem.kind, "invariant: nobody gets 13");
    assert!(problem.text.ends_with(": n1 has it"), "{}", problem.text);
}

#[test]
fn nodes_that_are_not_deterministic_fail_the_test() {
    let mut unchecked = tickers(3, true).once().start();
    unchecked.run_for(secs(1));
    let text = unchecked.scenario().to_concise_json();
    let by_hand = panic_of(|| tickers(3, true).start().run_for(secs(1)));
    let in_storm = panic_of(|| _ = storms::<Ticker>(&text).new_tree(&mut TestRunner::deterministic()));
    for message in [by_hand, in_storm] {
        assert!(message.starts_with("the run cannot be repeated. Event 4 was:"), "{message}");
    }
}

#[test]
fn a_majority_counts_only_nodes_that_are_present() {
    let members = Members::all(7).without(&NodeSet::from_nodes([1, 4, 5, 6].map(NodeId)));
    assert_eq!((members.majority(), members.present_count(), members.id_count()), (2, 3, 7));
}
