//! A g-set with two roles. An edge stores a client's element, acknowledges it, and forwards it to one hub
//! after another until one confirms. Hubs have no clients, and gossip among themselves. Edges poll the hubs
//! in turn, and forward again whatever a hub lacks, so an element outlives the hub that had confirmed it.

use std::collections::BTreeSet;
use std::process::ExitCode;

use rumormill_node::prelude::*;
use rumormill_node::workload::g_set::{Event, GSet, Request, Response};
use serde::{Deserialize, Serialize};

type Set = BTreeSet<Value>;
type Network = Roles<Edge, Hub>;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Forward {
        elements: Set,
    },
    Stored {
        elements: Set,
    },
    Poll,
    /// All that a hub has: for another hub, or for an edge that has polled.
    All {
        elements: Set,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum EdgeTimer {
    Retry,
    Poll,
}

/// Adds the elements to the set, and returns those that were new.
fn absorb(set: &mut Set, elements: &Set) -> Vec<Value> {
    let new: Vec<Value> = elements.difference(set).cloned().collect();
    set.extend(new.iter().cloned());
    new
}

/// Nodes that are taken in turn.
struct Ring {
    nodes: Vec<NodeId>,
    turn: usize,
}
impl Ring {
    fn advance(&mut self) -> Option<NodeId> {
        self.turn = (self.turn + 1).checked_rem(self.nodes.len())?;
        Some(self.nodes[self.turn])
    }
}

struct Edge {
    set: Set,
    /// Elements that a hub may lack. After a restart, the next poll finds them again.
    outbox: Set,
    forward_to: Ring,
    poll_from: Ring,
}
impl Role for Edge {
    const NAME: &'static str = "edge";
    fn count(_: &()) -> u32 {
        3
    }
}

impl Node for Edge {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = GSet;
    type Config = ();
    type Message = Message;
    type Timer = EdgeTimer;
    type Durable = Set;

    fn start(_: &(), set: Set, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(EdgeTimer::Poll, Span::from_millis(100));
        let hubs = Network::nodes_of::<Hub>(ctx);
        let ring = || Ring { nodes: hubs.clone(), turn: ctx.me().0 as usize };
        Edge { set, outbox: Set::new(), forward_to: ring(), poll_from: ring() }
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { element } => {
                if self.set.insert(element.clone()) {
                    self.outbox.insert(element.clone());
                    ctx.emit(Event::Delivered { value: element, hops: 0 });
                    ctx.sync(&self.set);
                    self.forward(ctx);
                }
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.set.iter().cloned().collect() }),
        }
    }
    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Stored { elements } => self.outbox.retain(|element| !elements.contains(element)),
            Message::All { elements } => {
                let new = absorb(&mut self.set, &elements);
                if !new.is_empty() {
                    for value in new {
                        ctx.emit(Event::Repaired { value });
                    }
                    ctx.sync(&self.set);
                }
                self.outbox = self.set.difference(&elements).cloned().collect();
                self.forward(ctx);
            }
            Message::Forward { .. } | Message::Poll => {}
        }
    }
    fn on_timer(&mut self, timer: EdgeTimer, ctx: &mut Context<'_, Self>) {
        match timer {
            EdgeTimer::Retry => self.forward(ctx),
            EdgeTimer::Poll => {
                if let Some(hub) = self.poll_from.advance() {
                    ctx.send(hub, Message::Poll);
                }
                ctx.set_timer(EdgeTimer::Poll, Span::from_millis(500));
            }
        }
    }
    fn durable(&self) -> &Set {
        &self.set
    }
    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts(
                "an edge only gains",
                |edge| edge.set.clone(),
                |old, new| old.is_subset(new),
            )
            .eventually("every outbox is empty", |view| view.nodes().all(|(_, edge)| edge.outbox.is_empty()))
    }
}

impl Edge {
    fn forward(&mut self, ctx: &mut Context<'_, Self>) {
        if !self.outbox.is_empty() {
            let Some(hub) = self.forward_to.advance() else { return };
            ctx.send(hub, Message::Forward { elements: self.outbox.clone() });
            ctx.set_timer(EdgeTimer::Retry, Span::from_millis(200));
        }
    }
}

struct Hub {
    set: Set,
    others: Ring,
}
impl Role for Hub {
    const NAME: &'static str = "hub";
    const HAS_CLIENTS: bool = false;
}

impl Node for Hub {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = GSet;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = Set;

    fn start(_: &(), set: Set, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_millis(300));
        let mut nodes = Network::nodes_of::<Hub>(ctx);
        nodes.retain(|hub| *hub != ctx.me());
        Hub { set, others: Ring { nodes, turn: 0 } }
    }
    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if let Message::Forward { elements } | Message::All { elements } = &message {
            let new = absorb(&mut self.set, elements);
            if !new.is_empty() {
                for value in new {
                    ctx.emit(Event::Repaired { value });
                }
                ctx.sync(&self.set);
            }
        }
        match message {
            Message::Forward { elements } => ctx.send(from, Message::Stored { elements }),
            Message::Poll => ctx.send(from, Message::All { elements: self.set.clone() }),
            Message::All { .. } | Message::Stored { .. } => {}
        }
    }
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if let Some(hub) = self.others.advance() {
            ctx.send(hub, Message::All { elements: self.set.clone() });
        }
        ctx.set_timer((), Span::from_millis(300));
    }
    fn durable(&self) -> &Set {
        &self.set
    }
    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .monotonic_across_restarts(
                "a hub only gains",
                |hub| hub.set.clone(),
                |old, new| old.is_subset(new),
            )
            .eventually("hubs have what edges have", |view| {
                view.nodes().all(|(_, hub)| view.nodes_of::<Edge>().all(|(_, edge)| edge.set == hub.set))
            })
    }
}

fn main() -> ExitCode {
    if std::env::args().nth(1).as_deref() == Some("property") {
        let storm: &'static str =
            std::fs::read_to_string("storm.json").expect("cannot read storm.json").leak();
        rumormill::strategy::storms::<Network>(storm).assert_pass(50);
        return ExitCode::SUCCESS;
    }
    rumormill::cli::main(rumormill::protocol::all().and_default::<Network>("node"))
}
