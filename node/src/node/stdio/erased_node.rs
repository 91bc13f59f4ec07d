//! A type-erased node for the stdio host. Only this part of the host is compiled for each node type.

use std::any::Any;

use super::timers::{HandlerTime, StdioTimers};
use crate::base::id::{ClientId, Members, NodeId, max_node_id};
use crate::base::rng::{DomainKeys, OccurrenceCounter};
use crate::base::time::Time;
use crate::base::topology::Adjacency;
use crate::base::value::ValueSizes;
use crate::node::log::{LogLine, LogQueue};
use crate::node::service::{Answer, Service};
use crate::node::wire::{DecodeError, NotSerializable, check_round_trip, decode};
use crate::node::{
    self, Call, EarlierInputs, Effect, EffectOf, HandlerEnv, Input, InputOf, Node, Outbox, Rejection,
    RequestOf, RngScope, Source,
};

/// An effect that the host must apply, with its body as JSON. Timers and events never reach the host.
pub(super) enum WireEffect {
    Send(NodeId, String),
    Reply(u64, String),
    Reject(u64, Rejection),
    /// A request to a service, as (service, the node's id for the request, body).
    Ask(Service, u64, String),
    /// Stop serving the node, because one of its messages cannot be sent as JSON.
    Abort(NotSerializable),
}

/// A type-erased node. The host fetches the effects that the node requests with [`take_effects`](ErasedNode::take_effects).
pub(super) trait ErasedNode {
    /// Starts the node. The effects of the start are applied only at the next input, because peers may not have started yet.
    fn start(&mut self, me: NodeId, members: Members, now: Time);

    /// Returns whether a message with the `type` `tag` is a client's request or Maelstrom's `topology`, and so not from a peer.
    fn is_request(&self, tag: &str, body: &str) -> bool;

    /// Passes a peer's message to the node.
    ///
    /// # Errors
    /// If the body is not a message of the protocol.
    fn on_message(&mut self, from: NodeId, tag: &str, body: &str, now: Time) -> Result<(), DecodeError>;

    /// Passes a client's request to the node.
    ///
    /// # Errors
    /// If the body is not a request of the workload.
    fn on_request(
        &mut self,
        client: ClientId,
        call: u64,
        tag: &str,
        body: &str,
        now: Time,
    ) -> Result<(), DecodeError>;

    fn on_topology(&mut self, neighbours: Vec<NodeId>, now: Time);

    /// Passes a service's answer to the node. `request_id` is the number that the node gave to the request.
    fn answer(&mut self, service: Service, request_id: u64, answer: Result<Answer, Rejection>, now: Time);

    fn fire_timers(&mut self, now: Time);

    /// Returns the time at which the next timer is due.
    fn next_timer(&self) -> Option<Time>;

    /// Returns the effects that the node has requested since the last call of this function.
    fn take_effects(&mut self) -> Vec<WireEffect>;

    /// Returns the notes that the node has written since the last call of this function.
    fn take_notes(&mut self) -> Vec<LogLine>;

    /// Returns the node, if it has started.
    fn node(&self) -> Option<&dyn Any>;
}

/// A node of a concrete type, with the state that its host keeps for it.
pub(super) struct HostedNode<N: Node> {
    node: Option<N>,
    config: N::Config,
    env: NodeEnvironment,
    input_counts: OccurrenceCounter,
    /// Effects that the node requested when it started. They are applied at the next input.
    start_effects: Vec<EffectOf<N>>,
    timers: StdioTimers<N::Timer>,
    effects: Vec<WireEffect>,
    log: LogQueue,
}

/// What handlers can read besides the state of their node.
struct NodeEnvironment {
    keys: DomainKeys,
    me: NodeId,
    members: Members,
    adjacency: Adjacency,
}

impl NodeEnvironment {
    /// Returns the environment of one handler call. `earlier_inputs` counts the inputs from the same source at the same instant.
    fn for_handler(&self, source: Source, earlier_inputs: u64, now: Time) -> HandlerEnv<'_> {
        let NodeEnvironment { keys, me, members, adjacency } = self;
        let rng =
            RngScope { run: keys, incarnation: 0, source, earlier: EarlierInputs::Known(earlier_inputs) };
        HandlerEnv { me: *me, host_time: now, now, members, adjacency, value_sizes: &ValueSizes::NONE, rng }
    }
}

impl<N: Node> HostedNode<N> {
    pub(super) fn new(config: N::Config, seed: u64) -> HostedNode<N> {
        HostedNode {
            node: None,
            config,
            env: NodeEnvironment {
                keys: DomainKeys::new(seed, None, "node"),
                me: NodeId(0),
                members: Members::all(1),
                adjacency: Adjacency::default(),
            },
            input_counts: OccurrenceCounter::default(),
            start_effects: Vec::new(),
            timers: StdioTimers::new(),
            effects: Vec::new(),
            log: LogQueue::default(),
        }
    }

    /// Passes an input to the node. Before the first input, applies the effects of the node's start.
    fn dispatch_input(&mut self, input: InputOf<N>, source: Source, now: Time) {
        let start_effects = std::mem::take(&mut self.start_effects);
        self.apply_effects(start_effects, HandlerTime::on_time(now));
        let effects = self.run_handler(input, source, now);
        self.apply_effects(effects, HandlerTime::on_time(now));
    }

    /// Calls the node's handler for an input, and returns its effects.
    fn run_handler(&mut self, input: InputOf<N>, source: Source, now: Time) -> Vec<EffectOf<N>> {
        let earlier_inputs =
            self.input_counts.count_and_record(now, (u64::from(self.env.me.0), source.to_seed_word()));
        let env = self.env.for_handler(source, earlier_inputs, now);
        let node = self.node.as_mut().expect("the host starts the node before it passes an input");
        let mut outbox = Outbox::with_log(&self.log);
        node::dispatch(node, &self.config, input, env, &mut outbox);
        outbox.effects()
    }

    /// Sets and cancels timers, and serializes the other effects for the host. Events are dropped.
    fn apply_effects(&mut self, effects: Vec<EffectOf<N>>, time: HandlerTime) {
        for effect in effects {
            let wire_effect = match effect {
                Effect::Send(to, message) => {
                    check_round_trip(&message).map(|body| WireEffect::Send(to, body))
                }
                Effect::Reply(call, response) => {
                    check_round_trip(&response).map(|body| WireEffect::Reply(call.number(), body))
                }
                Effect::Reject(call, rejection) => Ok(WireEffect::Reject(call.number(), rejection)),
                Effect::Ask(service, id, ask) => {
                    check_round_trip(&*ask).map(|body| WireEffect::Ask(service, id, body))
                }
                Effect::SetTimer(timer, delay) => {
                    self.timers.set(timer, delay, time);
                    continue;
                }
                Effect::CancelTimer(timer) => {
                    self.timers.cancel(timer);
                    continue;
                }
                Effect::Emit(_) => continue,
            };
            self.effects.push(wire_effect.unwrap_or_else(WireEffect::Abort));
        }
    }
}

impl<N: Node> ErasedNode for HostedNode<N> {
    fn start(&mut self, me: NodeId, members: Members, now: Time) {
        (self.env.me, self.env.members) = (me, members);
        let (env, mut outbox) = (self.env.for_handler(Source::Start, 0, now), Outbox::with_log(&self.log));
        self.node = Some(node::start(&self.config, N::Durable::default(), env, &mut outbox));
        self.start_effects = outbox.effects();
    }

    fn is_request(&self, tag: &str, body: &str) -> bool {
        tag == "topology" || !matches!(decode::<RequestOf<N>>(tag, body), Err(DecodeError::Unknown(_)))
    }

    fn on_message(&mut self, from: NodeId, tag: &str, body: &str, now: Time) -> Result<(), DecodeError> {
        let message = decode::<N::Message>(tag, body)?;
        if let Some(node) = max_node_id(&message).filter(|node| node.0 >= self.env.members.id_count()) {
            return Err(DecodeError::Malformed(format!("there is no node number {}", node.0)));
        }
        self.dispatch_input(Input::Message(from, message), Source::Peer(from), now);
        Ok(())
    }

    fn on_request(
        &mut self,
        client: ClientId,
        call: u64,
        tag: &str,
        body: &str,
        now: Time,
    ) -> Result<(), DecodeError> {
        let request = decode::<RequestOf<N>>(tag, body)?;
        self.dispatch_input(Input::Request(request, Call::new(call)), Source::Client(client), now);
        Ok(())
    }

    fn on_topology(&mut self, neighbours: Vec<NodeId>, now: Time) {
        self.env.adjacency = Adjacency::for_node(self.env.me, neighbours);
        self.dispatch_input(Input::Topology, Source::Topology, now);
    }

    fn answer(&mut self, service: Service, request_id: u64, answer: Result<Answer, Rejection>, now: Time) {
        self.dispatch_input(Input::Answer(request_id, Box::new(answer)), Source::Service(service), now);
    }

    fn fire_timers(&mut self, now: Time) {
        // Fire at most as many timers as are pending now. Otherwise a node that keeps setting timers without delay would starve the input.
        for _ in 0..self.timers.len() {
            let Some((due, timer)) = self.timers.take_due(now) else { return };
            let effects = self.run_handler(Input::Timer(timer), Source::timer(&timer), now);
            self.apply_effects(effects, HandlerTime { due, now });
        }
    }

    fn next_timer(&self) -> Option<Time> {
        self.timers.next_due()
    }

    fn take_effects(&mut self) -> Vec<WireEffect> {
        std::mem::take(&mut self.effects)
    }

    fn take_notes(&mut self) -> Vec<LogLine> {
        self.log.take()
    }

    fn node(&self) -> Option<&dyn Any> {
        self.node.as_ref().map(|node| node as &dyn Any)
    }
}
