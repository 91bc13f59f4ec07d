//! Runs the handlers of nodes: starts a node or gives it an input, and then applies the effects that the
//! handler requested.

use std::panic::{AssertUnwindSafe, catch_unwind};

use rumormill_harness::handler_status::InputKind;
use rumormill_node::base::date::Date;
use rumormill_node::node::ambient::{AmbientScope, ambient_values_at, begin_ambient, begin_handler};
use rumormill_node::node::durability::read_back;
use rumormill_node::node::upgrade::rollout::find_rollout;

use super::clock::Clocks;
use super::disk::Disk;
use super::disk::file_faults::excuse;
use super::host::NodeState;
use super::{Observer as _, Programs, Setup, Sim, TraceEvent};
use crate::base::id::{Members, NodeId};
use crate::base::rng::{DomainKeys, MayRepeat, OccurrenceCounter};
use crate::base::time::Time;
use crate::base::topology::Adjacency;
use crate::base::value::ValueSizes;
use crate::node::inspection::{FinishedHandler, InspectedState};
use crate::node::{
    self, Context, EarlierInputs, Effect, EffectOf, EventOf, HandlerEnv, InputOf, Node, Outbox, QueuedEffect,
    RngScope, Source,
};
use crate::workload::EventCollector;

/// What handlers can read besides the state of their node.
#[derive(Clone)]
pub(super) struct NodeEnvironment {
    pub(super) members: Members,
    pub(super) adjacency: Adjacency,
    pub(super) value_sizes: ValueSizes,
    /// Keys of the nodes' random draws.
    pub(super) keys: DomainKeys,
    /// Counts the inputs with the same node, source and instant, so that each gets different random numbers.
    pub(super) inputs: OccurrenceCounter,
    pub(super) clocks: Clocks,
    /// The date at which ambient wall clocks begin, if the scenario sets one.
    pub(super) start_date: Option<Date>,
    /// While an order is played, what seeds a handler in place of its time and its input.
    pub(super) step_seed: Option<u64>,
}

impl NodeEnvironment {
    pub(super) fn new<N: Node>(setup: &Setup<N>, start_date: Option<Date>) -> NodeEnvironment {
        NodeEnvironment {
            adjacency: match &setup.neighbours {
                Some(neighbours) => Adjacency::clone(neighbours),
                None => Adjacency::new(setup.topology, &setup.members),
            },
            members: setup.members.clone(),
            value_sizes: setup.value_sizes,
            keys: DomainKeys::new(setup.seed, setup.reseed, "node"),
            inputs: OccurrenceCounter::default(),
            clocks: Clocks::default(),
            start_date,
            step_seed: None,
        }
    }

    /// Counts the start of a node at time 0, as the simulator does.
    pub(super) fn record_first_start(&mut self, id: NodeId) {
        self.inputs.begin_batch(Time::ZERO, MayRepeat::No);
        self.inputs.record((u64::from(id.0), Source::Start.to_seed_word()));
    }

    /// Returns what a handler of the node `me` can read, for an input from `source`.
    #[inline(always)]
    pub(super) fn for_handler(
        &mut self,
        me: NodeId,
        incarnation: u32,
        source: Source,
        now: Time,
    ) -> HandlerEnv<'_> {
        let NodeEnvironment { members, adjacency, value_sizes, keys, inputs, clocks, step_seed, .. } = self;
        let earlier = match step_seed {
            Some(seed) => EarlierInputs::Ordered(*seed),
            None => EarlierInputs::Lazy(inputs),
        };
        let rng = RngScope { run: keys, incarnation, source, earlier };
        let local_time = clocks.local_time(me, now);
        HandlerEnv { me, host_time: now, now: local_time, members, adjacency, value_sizes, rng }
    }

    /// Returns the environment of a node's handler, and the guard during which the handler must run.
    #[inline(always)]
    pub(super) fn begin_handler<N: Node>(
        &mut self,
        me: NodeId,
        incarnation: u32,
        source: Source,
        now: Time,
        outbox: &mut Outbox<N>,
    ) -> (HandlerEnv<'_>, AmbientScope<N>) {
        let drift = self.clocks.drift(me, now);
        let start_date = self.start_date;
        let mut env = self.for_handler(me, incarnation, source, now);
        let ambient = begin_handler(&mut env, outbox, drift, start_date);
        (env, ambient)
    }

    /// Sets the ambient clocks and random seed of a node, until the returned guard is dropped.
    /// Node code that runs outside a handler, such as `to_durable`, needs this guard.
    #[inline(always)]
    pub(super) fn begin_ambient<N: Node>(&self, node: NodeId, now: Time) -> AmbientScope<N> {
        begin_ambient(|| {
            let key = self.keys.key_at(now).with(u64::from(node.0)).with(now.as_nanos());
            let mut values = ambient_values_at(now, key.stream().next_word(), self.start_date);
            values.wall_time = self.clocks.local_time(node, now);
            values.monotonic_time = now + self.clocks.drift(node, now);
            values
        })
    }
}

/// Why `Sim::outbox` is present when a handler begins: only a running handler takes it.
pub(super) const ONE_HANDLER: &str = "one handler runs at a time";

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Runs the node's handler for an input, and applies its effects.
    /// Not inlined, because it is rarely called: most inputs go through
    /// [`dispatch_message`](Sim::dispatch_message).
    #[inline(never)]
    pub(super) fn dispatch_input(&mut self, id: NodeId, input: InputOf<N>, source: Source) {
        self.begin_input(id, source);
        let files = if const { Self::HAS_FILES } { self.enter_files(id) } else { None };

        let mut outbox = self.outbox.take().expect(ONE_HANDLER);
        let host = &mut self.hosts[id.index()];
        let (env, ambient) = self.env.begin_handler(id, host.incarnation, source, self.now, &mut outbox);
        let running = self.handler.begin(id, InputKind::of(&input), self.now, self.counters.events);
        let mut exit = None;
        let mut earlier_state = None;
        if const { Self::CAN_EXIT } {
            // A handler that halts may leave the state half changed.
            if const { !N::DURABILITY.needs_sync() && size_of::<N::Durable>() > 0 }
                && find_rollout::<N>(&self.config).is_some_and(|rollout| rollout.may_halt(id))
            {
                earlier_state = Some(host.running_node().to_durable());
            }
            let handler = || node::dispatch(host.running_node(), &self.config, input, env, &mut outbox);
            exit = catch_unwind(AssertUnwindSafe(handler)).err().map(|panic| {
                let rollout = find_rollout::<N>(&self.config);
                excuse(id, self.hosts.files(id), rollout, panic)
            });
        } else {
            node::dispatch(host.running_node(), &self.config, input, env, &mut outbox);
        }
        drop(files);
        drop(ambient);
        running.end();

        if const { Self::CAN_EXIT }
            && let Some(reason) = exit
        {
            return self.exit_node(id, &reason, outbox, earlier_state);
        }
        self.report_state(id, &outbox);
        self.apply_effects_rare(id, outbox);
    }

    /// Starts a node and copies its durable state, but keeps neither the node nor its effects.
    /// The simulator cannot run afterwards.
    pub fn probe_durable(&mut self, id: NodeId) {
        self.begin_input(id, Source::Start);
        let _files = self.hosts.enter_files(id);

        let mut outbox = self.outbox.take().expect(ONE_HANDLER);
        let (env, _ambient) = self.env.begin_handler(id, 0, Source::Start, self.now, &mut outbox);
        let running = self.handler.begin(id, InputKind::Start, self.now, self.counters.events);
        node::start(&self.config, N::Durable::default(), env, &mut outbox).to_durable();
        running.end();
    }

    /// Counts an input, so that identical inputs and sends at the same instant get different random numbers.
    #[inline(always)]
    pub(super) fn begin_input(&mut self, id: NodeId, source: Source) {
        let may_repeat = self.hosts[id.index()].record_input_time(self.now);
        self.network.begin_sends(self.now, may_repeat);
        self.env.inputs.begin_batch(self.now, may_repeat);
        self.env.inputs.record((u64::from(id.0), source.to_seed_word()));
    }

    /// Reports the state of a node in Rust after its handler, if the observer wants states.
    #[inline(always)]
    fn report_state(&mut self, id: NodeId, outbox: &Outbox<N>) {
        if const { !P::EXIST }
            && self.observer.as_ref().is_some_and(|attached| attached.observer.wants_states())
        {
            let view = self.read_view(id);
            let begin_ambient = &|| self.env.begin_ambient::<N>(id, self.now);
            let node = self.hosts[id.index()].running_node();
            let handler = FinishedHandler { node, outbox, view, begin_ambient };
            if let Some(attached) = &mut self.observer {
                attached.report_state(self.now, id, InspectedState(&handler));
            }
        }
    }

    /// Runs the node's handler for the message in `slot` of `in_flight`, and applies its effects.
    ///
    /// The message is moved only once, from its slot to the handler. The node's state is not reported
    /// afterwards, so use `dispatch_input` if an observer wants states.
    #[inline(always)]
    pub(super) fn dispatch_message(&mut self, id: NodeId, from: NodeId, slot: u32) {
        self.begin_input(id, Source::Peer(from));

        let host = &mut self.hosts[id.index()];
        let mut outbox = self.outbox.take().expect(ONE_HANDLER);
        let (env, ambient) =
            self.env.begin_handler(id, host.incarnation, Source::Peer(from), self.now, &mut outbox);
        let node = host.running_node();
        let running = self.handler.begin(id, InputKind::Message, self.now, self.counters.events);
        {
            let _scope = outbox.notes.begin_scope(id, self.now);
            let ctx = &mut Context::new(&self.config, env, &mut outbox);
            node.on_message(from, self.in_flight.remove(slot).1, ctx);
        }
        drop(ambient);
        running.end();

        self.apply_effects(id, outbox);
    }

    /// Starts a node that is down, from the state on its disk.
    pub(super) fn start(&mut self, id: NodeId) {
        if const { P::EXIST } {
            self.report_hosted_packets();
        }

        let incarnation = self.hosts[id.index()].incarnation;
        self.record_rare(TraceEvent::Start(id, incarnation), &());
        if self.now > Time::ZERO {
            // The collector is told when a node runs again, but not of the starts at time 0.
            self.collector.rise(self.now, id);
        }

        if const { Self::HAS_FILES } {
            self.expect_damage(id);
        }

        self.begin_input(id, Source::Start);
        let files = if const { Self::HAS_FILES } { self.enter_files(id) } else { None };
        let host = &mut self.hosts[id.index()];
        let NodeState::Down(stored) = &mut host.state else {
            unreachable!("only a node that is down is started")
        };
        let durable = std::mem::take(stored);
        if const { N::DURABILITY.needs_sync() } {
            host.cold_state_mut().disk = Some(Disk::new(durable.clone()));
        }

        let mut outbox = self.outbox.take().expect(ONE_HANDLER);
        let (env, ambient) = self.env.begin_handler(id, incarnation, Source::Start, self.now, &mut outbox);
        let running = self.handler.begin(id, InputKind::Start, self.now, self.counters.events);
        let start = || {
            // Serde runs the node's own code, so it is a part of the handler.
            let durable = if incarnation > 0 { read_back(durable) } else { durable };
            host.state = NodeState::Up(node::start(&self.config, durable, env, &mut outbox));
        };
        let mut exit = None;
        if const { Self::HAS_FILES } {
            exit = catch_unwind(AssertUnwindSafe(start))
                .err()
                .map(|panic| excuse(id, self.hosts.files(id), None, panic));
        } else {
            start();
        }
        drop(files);
        drop(ambient);
        running.end();

        if incarnation > 0 {
            self.counters.restarts += 1;
        }
        if const { Self::HAS_FILES }
            && let Some(reason) = exit
        {
            return self.exit_node(id, &reason, outbox, None);
        }

        self.report_state(id, &outbox);
        if const { Self::HAS_STREAMS } {
            self.adopt_orphans(id);
        }
        self.apply_effects_rare(id, outbox);
    }

    /// Continues a handler whose blocking sync has finished.
    pub(super) fn apply_blocked_effects(&mut self, id: NodeId, effects: Box<Outbox<N>>) {
        let may_repeat = self.hosts[id.index()].record_input_time(self.now);
        self.network.begin_sends(self.now, may_repeat);
        self.follow_sync(id, |sim| sim.apply_effects_rare(id, effects));
    }

    /// Calls [`apply_effects`](Sim::apply_effects) without inlining it, so that callers outside the fast path
    /// share one copy of its code. Then checks the invariants.
    /// If the handler has left unsynced writes, a deviation may crash the node before this returns.
    #[inline(never)]
    pub(super) fn apply_effects_rare(&mut self, id: NodeId, outbox: Box<Outbox<N>>) {
        let due = if const { Self::HAS_FILES } { self.hold_for_files(id, outbox) } else { Some(outbox) };
        if let Some(outbox) = due {
            self.apply_effects(id, outbox);
        }
        self.check_and_inject(id);
    }

    /// Checks the invariants after a handler or a part of one, and lets a deviation crash the node there.
    #[inline(always)]
    pub(super) fn check_and_inject(&mut self, id: NodeId) {
        self.check_after_handler(id);
        if const { N::DURABILITY.needs_sync() } && self.fault_injector.is_some() && !self.is_stopped() {
            self.inject_write_fault(id);
        }
    }

    /// Applies the effects of a handler up to its first blocking sync, and begins the syncs up to that one.
    /// The later effects wait until that sync has finished.
    #[inline(always)]
    fn apply_effects(&mut self, id: NodeId, mut outbox: Box<Outbox<N>>) {
        if const { Self::HAS_STREAMS } {
            self.follow_tcp_faults(id);
        }

        if const { N::DURABILITY.needs_sync() } {
            let mut syncs = self.block_effects(id, &mut outbox);
            self.drain_outbox(id, outbox);
            for sync in syncs.drain(..) {
                self.begin_sync(id, Some(sync.state), sync.timer);
            }

            if let Some(outbox) = &mut self.outbox {
                // The next sync reuses the memory.
                outbox.syncs = syncs;
            }
        } else {
            self.drain_outbox(id, outbox);
        }
    }

    /// Applies all effects in order, and puts the empty outbox back into `self.outbox`.
    /// The outbox is passed by value, so that its messages can be borrowed while `self` is mutated.
    #[inline(always)]
    pub(super) fn drain_outbox(&mut self, id: NodeId, mut outbox: Box<Outbox<N>>) {
        if self.late_messages.is_some() {
            self.announce_sends(id, &outbox);
        }

        // The receivers of all multicasts are in one list, in the order of their effects.
        let mut receivers = &outbox.receivers[..];
        for effect in &mut outbox.effects {
            match effect {
                QueuedEffect::SendToMany(count, message) => {
                    // The receivers are distinct, so these sends cannot repeat each other, and one check
                    // serves them all.
                    let may_repeat = self.network.may_repeat();
                    let (batch, later) = receivers.split_at(*count as usize);
                    receivers = later;
                    for to in batch {
                        self.send_copy(id, *to, may_repeat, message);
                    }
                }
                QueuedEffect::Emit(event) => self.emit_event(id, event),
                QueuedEffect::Stall(stall) if const { P::EXIST } => self.begin_stall(id, stall),
                QueuedEffect::File(operation) if const { P::EXIST } => {
                    self.notify_observer(TraceEvent::File(id, operation))
                }
                // Only external programs have these effects.
                QueuedEffect::Stall(_) | QueuedEffect::File(_) => {}
                QueuedEffect::Effect(effect) => {
                    if let Some(effect) = effect.take() {
                        self.apply_effect(id, effect);
                    }
                }
            }
        }

        outbox.clear();
        self.outbox = Some(outbox);
    }

    #[inline(always)]
    fn emit_event(&mut self, id: NodeId, event: &EventOf<N>) {
        self.record(TraceEvent::Event(id, event), event);
        let sent_between_nodes = self.counters.sent - self.counters.services;
        self.collector.see_among(self.now, id, event, sent_between_nodes);
    }

    #[inline(never)]
    fn apply_effect(&mut self, id: NodeId, effect: EffectOf<N>) {
        match effect {
            Effect::Send(to, message) if to == id => self.send_to_itself(id, message),
            Effect::Send(to, message) => self.send_owned(id, to, message),
            Effect::Reply(call, response) => self.send_response(id, &call, Ok(response)),
            Effect::Reject(call, rejection) => self.send_response(id, &call, Err(rejection)),
            Effect::SetTimer(timer, delay) => self.set_timer(id, timer, delay),
            Effect::CancelTimer(timer) => self.hosts[id.index()].cold_state_mut().timers.cancel(timer),
            Effect::Emit(_) => unreachable!("an outbox stores events as `QueuedEffect::Emit`"),
            Effect::Ask(service, request_id, ask) => self.ask_service(id, service, request_id, ask),
        }
    }
}
