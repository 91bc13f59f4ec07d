//! What wrappers of gossip libraries use: reliable connections, and a generator that a library owns.

use rumormill::cluster::{Cluster, ms, secs};
use rumormill::library::{Arrival, Connections, Frame, HandlerRng};
use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::rand::{RngExt as _, SeedableRng as _};
use rumormill::time::Span;
use rumormill::workload::Verdict;
use rumormill::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill::{NodeId, Value, ValueSet};

/// Sends each value of its clients to all peers, over reliable connections.
struct Caller {
    connections: Connections<Value>,
    /// Values in order of arrival, each with the node that sent it.
    heard: Vec<(NodeId, Value)>,
    broken: Vec<NodeId>,
    seen: ValueSet,
}

impl Caller {
    fn learn(&mut self, value: Value, hops: u32, ctx: &mut Context<'_, Self>) {
        if self.seen.insert(value.clone()) {
            ctx.emit(Event::Delivered { value, hops });
        }
    }
}

impl Node for Caller {
    type Workload = Broadcast;
    type Config = ();
    type Message = Frame<Value>;
    type Timer = ();
    type Durable = ValueSet;

    fn start(_: &(), seen: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        let mut connections = Connections::new(Span::from_secs(3));
        connections.tick(ctx, ());
        Caller { connections, heard: Vec::new(), broken: Vec::new(), seen }
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { message } => {
                for peer in ctx.nodes().iter().filter(|node| *node != ctx.me()).collect::<Vec<_>>() {
                    self.connections.send(ctx, peer, message.clone());
                }
                self.learn(message, 0, ctx);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.seen.list() }),
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "no statistics here"),
        }
    }
    fn on_message(&mut self, from: NodeId, frame: Frame<Value>, ctx: &mut Context<'_, Self>) {
        for arrival in self.connections.receive(ctx, from, frame) {
            match arrival {
                Arrival::Content(value) => {
                    self.heard.push((from, value.clone()));
                    self.learn(value, 1, ctx);
                }
                Arrival::Broken => self.broken.push(from),
            }
        }
    }
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let broken = self.connections.tick(ctx, ());
        self.broken.extend(broken);
    }
    fn durable(&self) -> &ValueSet {
        &self.seen
    }
}

fn broadcast(value: i64) -> Request {
    Request::Broadcast { message: value.into() }
}

#[test]
fn a_connection_delivers_once_and_in_order_over_a_bad_network() {
    for seed in 0..10 {
        let cluster = Cluster::<Caller>::new(3).seed(seed).loss(0.2).duplicate(0.2);
        let uniform = rumormill_engine::sim::network::Latency::Uniform { min: ms(1), max: ms(100) };
        let mut cluster = cluster.latency(uniform).load(20.0, secs(5)).start();
        cluster.run_for(secs(12));

        for node in cluster.nodes() {
            assert_eq!(node.broken, [], "seed {seed}");
            for peer in [0, 1, 2].map(NodeId) {
                let from_peer: Vec<&Value> =
                    node.heard.iter().filter(|(from, _)| *from == peer).map(|(_, value)| value).collect();
                assert!(
                    from_peer.is_sorted(),
                    "seed {seed}: {peer} sent ascending numbers, not {from_peer:?}"
                );
                assert!(from_peer.windows(2).all(|pair| pair[0] != pair[1]), "seed {seed}: {from_peer:?}");
            }

            assert!(node.heard.len() > 20, "seed {seed}: {}", node.heard.len());
        }

        assert_eq!(cluster.judge().verdict, Verdict::Pass, "seed {seed}");
    }
}

#[test]
fn both_ends_learn_that_a_connection_is_broken() {
    let mut cluster = Cluster::<Caller>::new(2).latency(ms(10)).start();
    cluster.call(0, broadcast(1)).unwrap();
    cluster.run_for(secs(20));
    assert!(cluster.nodes().all(|node| node.broken.is_empty()), "an idle connection stays open");
    cluster.partition([&[0][..], &[1]]);
    cluster.run_for(secs(5));
    assert_eq!([0, 1].map(|node| &*cluster.node(node).broken), [&[NodeId(1)][..], &[NodeId(0)]]);
    cluster.heal();

    // A new connection, and then a node that has forgotten it.
    cluster.call(0, broadcast(2)).unwrap();
    cluster.run_for(secs(1));
    assert_eq!(cluster.node(1).heard.len(), 2);
    cluster.crash(1);
    cluster.restart(1);
    cluster.run_for(secs(2));
    assert_eq!((cluster.node(0).broken.len(), cluster.node(1).broken.len()), (2, 0));
}

/// Draws from a generator that it owns, and from one that was derived from it.
struct Gambler(HandlerRng, Vec<u32>);

impl Node for Gambler {
    type Workload = Broadcast;
    type Config = ();
    type Message = Frame<Value>;
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_secs(1));
        Gambler(HandlerRng, Vec::new())
    }
    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        ctx.reply(call, Response::BroadcastOk);
    }
    fn on_message(&mut self, _: NodeId, _: Frame<Value>, _: &mut Context<'_, Self>) {}
    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let drawn: [u32; 3] = ctx.lend_rng(|ctx| {
            let mut derived = HandlerRng::from_rng(&mut self.0);
            [self.0.random(), derived.random(), ctx.rng().random()]
        });
        self.1.extend(drawn);
        ctx.set_timer((), Span::from_secs(1));
    }
}

#[test]
fn a_library_that_owns_its_generator_can_be_repeated() {
    let draws = |seed| {
        let mut cluster = Cluster::<Gambler>::new(2).seed(seed).start();
        cluster.run_for(secs(5));
        [0, 1].map(|node| cluster.node(node).1.clone())
    };
    let [mut one, mut other] = draws(1);
    assert_eq!([one.clone(), other.clone()], draws(1));
    one.append(&mut other);
    one.extend(draws(2).concat());

    let count = one.len();
    one.sort_unstable();
    one.dedup();
    assert!(count >= 48 && one.len() == count, "numbers repeat: {one:?}");
}
