//! The state machine of [iroh-gossip](https://crates.io/crates/iroh-gossip), HyParView and Plumtree, as a
//! node of rumormill.

use std::process::ExitCode;
use std::sync::LazyLock;

use iroh_gossip::proto::state::{InEvent, OutEvent, State};
use iroh_gossip::proto::{self, Command, Config, PeerData, Scope, TopicId};
use n0_future::time::Instant;
use rumormill::library::{Arrival, Connections, Frame, HandlerRng, Packet, TimerMap};
use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::time::Span;
use rumormill::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill::{NodeId, Value, ValueSet, cli, protocol};

/// The library needs an `Instant` with each input. Only differences matter.
static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);

const TOPIC: TopicId = TopicId::from_bytes([7; 32]);

/// The timer of the connections. All other numbers are timers of the library.
const CONNECTIONS: u64 = 0;

struct IrohNode {
    state: State<NodeId, HandlerRng>,
    timers: TimerMap<proto::Timer<NodeId>>,
    connections: Connections<Packet>,
    seen: ValueSet,
}

impl IrohNode {
    fn handle(&mut self, event: InEvent<NodeId>, ctx: &mut Context<'_, Self>) {
        let now = *ORIGIN + std::time::Duration::from_nanos(ctx.monotonic_now().as_nanos());
        let effects: Vec<OutEvent<NodeId>> = ctx.lend_rng(|_| self.state.handle(event, now, None).collect());
        for effect in effects {
            match effect {
                OutEvent::SendMessage(to, message) => {
                    let bytes = postcard::to_vec(&message).expect("the library's own message can be written");
                    self.connections.send(ctx, to, Packet::new(bytes));
                }
                OutEvent::EmitEvent(_, proto::Event::Received(gossip)) => {
                    let value =
                        std::str::from_utf8(&gossip.content).ok().and_then(|text| Value::parse(text).ok());
                    self.learn(value.expect("a value was sent"), 1, ctx);
                }
                OutEvent::EmitEvent(..) | OutEvent::PeerData(..) => {}
                OutEvent::ScheduleTimer(after, timer) => {
                    ctx.set_timer(self.timers.insert(timer), after.into())
                }
                OutEvent::DisconnectPeer(peer) => self.connections.close(ctx, peer),
            }
        }
    }

    fn learn(&mut self, value: Value, hops: u32, ctx: &mut Context<'_, Self>) {
        let is_new = self.seen.insert(value.clone());
        ctx.emit(if is_new { Event::Delivered { value, hops } } else { Event::Redundant { value } });
    }

    /// Joins through the first node.
    fn join(&mut self, ctx: &mut Context<'_, Self>) {
        let seeds = ctx.nodes().iter().take(1).filter(|seed| *seed != ctx.me()).collect();
        self.handle(InEvent::Command(TOPIC, Command::Join(seeds)), ctx);
    }
}

impl Node for IrohNode {
    const ABOUT: &'static str = "HyParView and Plumtree, by the library iroh-gossip";
    type Workload = Broadcast;
    type Config = ();
    type Message = Frame<Packet>;
    type Timer = u64;
    type Durable = ValueSet;

    fn start(_: &(), seen: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        let state = State::new(ctx.me(), PeerData::default(), Config::default(), HandlerRng);
        let connections = Connections::new(Span::from_secs(3));
        let mut node = IrohNode { state, timers: TimerMap::new(), connections, seen };
        node.join(ctx);
        node.connections.tick(ctx, CONNECTIONS);
        node
    }
    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { message } => {
                let data = message.text().into_owned().into_bytes();
                self.learn(message, 0, ctx);
                self.handle(InEvent::Command(TOPIC, Command::Broadcast(data.into(), Scope::Swarm)), ctx);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.seen.list() }),
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "no statistics here"),
        }
    }
    fn on_message(&mut self, from: NodeId, frame: Frame<Packet>, ctx: &mut Context<'_, Self>) {
        for arrival in self.connections.receive(ctx, from, frame) {
            let event = match arrival {
                Arrival::Content(packet) => {
                    let message =
                        postcard::from_bytes(packet.bytes()).expect("a peer sends what can be read");
                    InEvent::RecvMessage(from, message)
                }
                Arrival::Broken => InEvent::PeerDisconnected(from),
            };
            self.handle(event, ctx);
        }
    }
    fn on_timer(&mut self, timer: u64, ctx: &mut Context<'_, Self>) {
        if timer != CONNECTIONS {
            let timer = self.timers.remove(timer);
            return self.handle(InEvent::TimerExpired(timer), ctx);
        }

        for peer in self.connections.tick(ctx, CONNECTIONS) {
            self.handle(InEvent::PeerDisconnected(peer), ctx);
        }

        if !self.state.has_active_peers(&TOPIC) {
            self.join(ctx);
        }
    }
    fn durable(&self) -> &ValueSet {
        &self.seen
    }
}

fn main() -> ExitCode {
    cli::main(protocol::all().and::<IrohNode>("iroh-gossip"))
}
