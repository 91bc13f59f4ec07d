//! Diagrams of replicas that differ in the end.

use std::collections::BTreeSet;

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::run::{of, read};
use rumormill::time::Span;
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use rumormill_diagram::selection::{Focus, Shape, Timeline};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::laws::NoConfig;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) struct Append(u8);

impl Update for Append {}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    Item { number: u8 },
    Ack { number: u8 },
}

/// A list whose items are sent until they are acknowledged.
/// It wrongly keeps them in the order of their arrival.
pub(super) struct List {
    items: Vec<u8>,
    unacknowledged: BTreeSet<(u8, NodeId)>,
}

const RETRY: Span = Span::from_millis(500);

impl Node for List {
    type Workload = Convergence<Append, Vec<u8>>;
    type Config = NoConfig;
    type Message = Message;
    type Timer = ();
    type Durable = Vec<u8>;

    fn start(_: &NoConfig, items: Vec<u8>, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), RETRY);
        List { items, unacknowledged: BTreeSet::new() }
    }

    fn on_request(&mut self, request: Request<Append>, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Update { update: Append(number) } = request else {
            return ctx.reply(call, Response::ReadOk { state: self.items.clone() });
        };
        self.items.push(number);
        for peer in ctx.peers() {
            self.unacknowledged.insert((number, peer));
            ctx.send(peer, Message::Item { number });
        }
        ctx.reply(call, Response::UpdateOk);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Ack { number } => _ = self.unacknowledged.remove(&(number, from)),
            Message::Item { number } => {
                if !self.items.contains(&number) {
                    self.items.push(number);
                }
                ctx.send(from, Message::Ack { number });
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for (number, peer) in self.unacknowledged.clone() {
            ctx.send(peer, Message::Item { number });
        }
        ctx.set_timer((), RETRY);
    }

    fn durable(&self) -> &Vec<u8> {
        &self.items
    }
}

/// Appends this many items through n0. If the replicas then differ, returns the items of the first one that
/// has them in another order, and the items whose arrivals there the diagram shows.
fn compare_orders(nodes: u32, item_count: u8, seed: u64) -> Option<[Vec<u8>; 2]> {
    let append = |item: u8| {
        let at = format!("{}ms", 200 * u32::from(item));
        json!({ "at": at, "client": 0, "node": "n0", "request": { "type": "update", "update": item } })
    };

    let text = json!({
        "name": "late", "seed": seed, "nodes": nodes, "protocol": { "list": {} },
        "network": { "latency": { "exponential": { "mean": "300ms" } } },
        "workload": { "convergence": { "time_limit": "3s" } },
        "operations": (0..item_count).map(append).collect::<Vec<_>>(),
    });

    let scenario = read(of::<List>(), "a test's scenario", &text.to_string()).unwrap();
    let mut timeline = Timeline::default();
    let summary = of::<List>().run(&scenario, None, Some(&mut timeline));
    let evidence = summary.evidence()?;
    let read = evidence.operations.iter().find(|cited| cited.is_final && cited.node != NodeId(0))?;

    let mut shown = Vec::new();
    for row in timeline.select(&Focus::new(Some(evidence), &summary.problems), 22).rows {
        let arrives =
            matches!(&row.shape, Shape::Arrows(arrows) if arrows.iter().any(|arrow| arrow.dst == read.node));
        let item = row.label.to_string().strip_prefix("Item number ").and_then(|item| item.parse().ok());
        shown.extend(item.filter(|item| arrives && !shown.contains(item)));
    }

    Some([serde_json::from_str(&read.outcome_text).unwrap(), shown])
}

#[test]
fn a_replica_gets_its_updates_in_the_order_that_the_diagram_shows() {
    for (nodes, item_count) in [(2, 6), (3, 4)] {
        let failures: Vec<_> = (0..12).filter_map(|seed| compare_orders(nodes, item_count, seed)).collect();
        assert!(failures.len() >= 3, "{failures:?}");
        for [state, shown] in failures {
            assert_eq!(shown, state);
        }
    }
}

#[test]
fn of_many_updates_those_are_followed_whose_order_differs() {
    let failures: Vec<_> = (0..8).filter_map(|seed| compare_orders(2, 12, seed)).collect();
    assert!(failures.len() >= 3, "{failures:?}");
    for [state, shown] in failures {
        assert!(!shown.is_sorted(), "{shown:?} of {state:?}");
    }
}
