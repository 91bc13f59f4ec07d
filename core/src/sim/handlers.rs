//! Runs the handlers of nodes: starts a node or gives it an input, and then applies the effects that the handler requested.

use super::disk::Disk;
use super::host::NodeState;
use super::{Sim, TraceEvent};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::{
    self, Context, EarlierInputs, Effect, EffectOf, EventOf, HandlerEnv, Input, InputOf, Node, Outbox,
    QueuedEffect, RngScope, Source,
};
use crate::workload::EventCollector;

/// An input for a node: a peer's message that is read from the slot in which it is stored, or any other input.
pub(super) enum InputRef<N: Node> {
    InSlot(NodeId, u32),
    Input(InputOf<N>),
}

/// Panic message for a missing outbox, which the running handler has taken.
const ONE_HANDLER: &str = "one handler runs at a time";

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    /// Gives a node an input that is not a message in a slot of `in_flight`. Not inlined, because such inputs are less frequent.
    #[inline(never)]
    pub(super) fn dispatch_input(&mut self, id: NodeId, input: InputOf<N>, source: Source) {
        self.run_handler(id, InputRef::Input(input), source);
    }

    /// Registers an input with the per-instant occurrence counters, so that identical inputs and sends get distinct random keys.
    #[inline(always)]
    fn begin_input(&mut self, id: NodeId, source: Source) {
        let may_repeat = self.hosts[id.index()].record_input_time(self.now);
        self.network.begin_sends(self.now, may_repeat);
        self.inputs.begin_batch(self.now, may_repeat);
        self.inputs.record((u64::from(id.0), source.to_seed_word()));
    }

    #[inline(always)]
    pub(super) fn run_handler(&mut self, id: NodeId, input: InputRef<N>, source: Source) {
        self.begin_input(id, source);
        let host = &mut self.hosts[id.index()];
        let earlier = EarlierInputs::Lazy(&mut self.inputs);
        let rng = RngScope { run: &self.node_keys, incarnation: host.incarnation, source, earlier };
        let env = HandlerEnv {
            me: id,
            at: self.now,
            now: self.clocks.local_time(id, self.now),
            members: &self.members,
            adjacency: &self.adjacency,
            value_sizes: &self.value_sizes,
            rng,
        };
        let NodeState::Up(node) = &mut host.state else {
            unreachable!("only a node that is up is given input")
        };
        let mut outbox = self.outbox.take().expect(ONE_HANDLER);
        match input {
            InputRef::InSlot(from, slot) => {
                self.active_handler = Some((id, "a message"));
                let ctx = &mut Context::new(&self.config, env, &mut outbox);
                node.on_message(from, self.in_flight.remove(slot).1, ctx);
            }
            InputRef::Input(input) => {
                self.active_handler = Some((id, describe_input(&input)));
                node::dispatch(node, &self.config, input, env, &mut outbox);
            }
        }
        self.active_handler = None;
        self.apply_effects(id, outbox);
    }

    pub(super) fn start(&mut self, id: NodeId) {
        let incarnation = self.hosts[id.index()].incarnation;
        self.record_rare(TraceEvent::Start(id, incarnation), &());
        if self.now > Time::ZERO {
            self.collector.rise(self.now, id);
        }
        self.begin_input(id, Source::Start);
        let host = &mut self.hosts[id.index()];
        let earlier = EarlierInputs::Lazy(&mut self.inputs);
        let NodeState::Down(disk) = &mut host.state else {
            unreachable!("only a node that is down is started")
        };
        let disk = std::mem::take(disk);
        if const { N::DURABILITY.needs_sync() } {
            host.cold_state_mut().disk = Some(Disk::new(disk.clone()));
        }
        let rng = RngScope { run: &self.node_keys, incarnation, source: Source::Start, earlier };
        let env = HandlerEnv {
            me: id,
            at: self.now,
            now: self.clocks.local_time(id, self.now),
            members: &self.members,
            adjacency: &self.adjacency,
            value_sizes: &self.value_sizes,
            rng,
        };
        self.active_handler = Some((id, "its start"));
        let mut outbox = self.outbox.take().expect(ONE_HANDLER);
        host.state = NodeState::Up(node::start(&self.config, disk, env, &mut outbox));
        self.active_handler = None;
        self.counters.restarts += u64::from(incarnation > 0);
        self.apply_effects(id, outbox);
    }

    /// Continues a handler whose blocking sync has finished.
    pub(super) fn apply_blocked_effects(&mut self, id: NodeId, effects: Box<Outbox<N>>) {
        let may_repeat = self.hosts[id.index()].record_input_time(self.now);
        self.network.begin_sends(self.now, may_repeat);
        self.apply_effects(id, effects);
    }

    /// Applies the effects of a handler up to its first blocking sync.
    #[inline(always)]
    fn apply_effects(&mut self, id: NodeId, mut outbox: Box<Outbox<N>>) {
        if const { N::DURABILITY.needs_sync() } {
            let syncs = self.block_effects(id, &mut outbox);
            self.drain_outbox(id, outbox);
            syncs.into_iter().for_each(|sync| self.begin_sync(id, sync));
        } else {
            self.drain_outbox(id, outbox);
        }
    }

    /// Applies all effects in the outbox. It is passed by value, so that its messages can be borrowed while the simulator changes.
    #[inline(always)]
    fn drain_outbox(&mut self, id: NodeId, mut outbox: Box<Outbox<N>>) {
        let mut receivers = &outbox.receivers[..];
        for effect in &mut outbox.effects {
            match effect {
                QueuedEffect::SendToMany(count, message) => {
                    // The receivers are distinct, so one check for earlier sends at this instant covers the whole batch.
                    let may_repeat = self.network.may_repeat();
                    let batch;
                    (batch, receivers) = receivers.split_at(*count as usize);
                    for to in batch {
                        self.send_copy(id, *to, may_repeat, message);
                    }
                }
                QueuedEffect::Emit(event) => self.emit_event(id, event),
                QueuedEffect::Effect(effect) => {
                    effect.take().into_iter().for_each(|effect| self.apply_effect(id, effect))
                }
            }
        }
        outbox.clear();
        self.outbox = Some(outbox);
    }

    #[inline(always)]
    fn emit_event(&mut self, id: NodeId, event: &EventOf<N>) {
        self.record(TraceEvent::Event(id, event), event);
        self.collector.see_among(self.now, id, event, self.counters.sent - self.counters.services);
    }

    #[inline(never)]
    fn apply_effect(&mut self, id: NodeId, effect: EffectOf<N>) {
        match effect {
            Effect::Send(to, message) => self.send_owned(id, to, message),
            Effect::Reply(call, response) => self.send_response(&call, Ok(response)),
            Effect::Reject(call, rejection) => self.send_response(&call, Err(rejection)),
            Effect::SetTimer(timer, delay) => self.set_timer(id, timer, delay),
            Effect::CancelTimer(timer) => self.hosts[id.index()].cold_state_mut().timers.cancel(timer),
            Effect::Emit(event) => self.emit_event(id, &event),
            Effect::Ask(service, request_id, ask) => self.ask_service(id, service, request_id, ask),
        }
    }
}

/// Returns a description of an input for error messages.
const fn describe_input<R, M, T>(input: &Input<R, M, T>) -> &'static str {
    match input {
        Input::Request(..) => "a request",
        Input::Message(..) => "a message",
        Input::Timer(_) => "a timer",
        Input::Topology => "the topology",
        Input::Answer(..) => "a service's answer",
    }
}
