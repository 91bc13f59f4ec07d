//! The host on which orders are searched: nodes, their durable states and their clients, and nothing else.
//!
//! It calls handlers, blocks effects behind syncs and keeps the history with the simulator's own code. It has
//! no queue, network, digest or observer. It is compiled for each type of node, and mostly without the
//! optimiser, so its loops over the pending inputs are plain.

use std::any::{Any, TypeId};
use std::collections::VecDeque;

use rumormill_harness::handler_status::{HandlerStatus, InputKind};
use rumormill_node::base::date::Date;
use rumormill_node::node::ambient::{AmbientScope, ambient_values_at, begin_ambient};
use rumormill_node::node::durability::read_back;
use rumormill_node::node::invariants::checks::{check_changes, check_eventually, note_outage, view_of};
use rumormill_node::node::invariants::history::{Exposure, StateLoss};
use rumormill_node::node::invariants::{ChangedNodes, HostedNodes};
use rumormill_node::node::rare_paths::{RarePathSwitch, with_rare_paths};

use super::pending::{HostInput, OrderedHost, Outage, Pending};
use crate::base::id::{Members, NodeId};
use crate::base::time::{Span, Time};
use crate::node::wire::type_of;
use crate::node::{
    self, Call, ClusterState, Effect, EventOf, Input, InputOf, Invariants, Node, Outbox, QueuedEffect,
    RequestOf, ResponseOf, Source, SyncRequest, Violation,
};
use crate::sim::client::{ClientResponse, Clients};
use crate::sim::handlers::NodeEnvironment;
use crate::sim::invariant_checks::outputs::Outputs;
use crate::sim::{Setup, WhenBusy};
use crate::workload::{EventCollector, Operation};

/// The number of events in the status of a handler, which says that this host does not count them.
pub const UNCOUNTED_EVENTS: u64 = 0;

/// What a run needs besides its setup.
pub struct LeanRun<'a, N: Node, W> {
    /// The operations that steps may send. Those of the setup are ignored.
    pub operations: &'a [Operation<RequestOf<N>>],
    pub collector: W,
    pub invariants: Invariants<N>,
    pub rare_paths: RarePathSwitch,
    pub start_date: Option<Date>,
    pub status: &'a HandlerStatus,
}

/// The nodes, as invariants see them.
struct Cluster<N: Node> {
    now: Time,
    env: NodeEnvironment,
    /// `None` stands for one that is absent.
    nodes: Box<[Option<N>]>,
    outputs: Outputs<N::Timer>,
}

/// The disk of a node that syncs.
struct Disk<N: Node> {
    synced: N::Durable,
    syncs: VecDeque<SyncRequest<N>>,
    /// The effects that wait for a blocking sync.
    blocked: Option<Box<Outbox<N>>>,
}

/// The nodes and the clients of one run.
pub struct LeanHost<'a, N: Node, W> {
    pub clients: Clients<RequestOf<N>, ResponseOf<N>>,
    pub collector: W,
    /// The invariant that has stopped the run.
    pub violation: Option<Violation>,
    /// Whether a node has asked a service, which this host lacks. That stops the run.
    pub lacks_services: bool,
    pub crashes: Vec<(NodeId, Time)>,
    /// The number of messages and responses that have left a node.
    pub output_count: u64,
    pub invariants: Invariants<N>,
    has_invariants: bool,
    operations: &'a [Operation<RequestOf<N>>],
    cluster: Cluster<N>,
    config: N::Config,
    disks: Box<[Disk<N>]>,
    /// `None` while its effects are applied.
    outbox: Option<Box<Outbox<N>>>,
    spare_outbox: Option<Box<Outbox<N>>>,
    /// Each message with its sender and its receiver, and each timer with its node, by their slots.
    messages: Vec<(NodeId, NodeId, Option<N::Message>)>,
    timers: Vec<(NodeId, N::Timer)>,
    status: &'a HandlerStatus,
}

impl<'a, N: Node, W: EventCollector<EventOf<N>>> LeanHost<'a, N, W> {
    pub fn new(setup: Setup<N>, run: LeanRun<'a, N, W>) -> Self {
        let LeanRun { operations, collector, invariants, rare_paths, start_date, status } = run;
        let _ambient = begin_ambient::<N>(|| ambient_values_at(Time::ZERO, setup.seed, start_date));
        let ids = 0..setup.members.id_count();
        let to_disk = |_| Disk { synced: N::Durable::default(), syncs: VecDeque::new(), blocked: None };

        LeanHost {
            clients: Clients::new(Vec::new(), setup.workers, WhenBusy::StandIn, setup.seed),
            collector,
            violation: None,
            lacks_services: false,
            crashes: Vec::new(),
            output_count: 0,
            has_invariants: !invariants.is_empty(),
            invariants,
            operations,
            cluster: Cluster {
                now: Time::ZERO,
                env: NodeEnvironment::new(&setup, start_date),
                nodes: ids.clone().map(|_| None).collect(),
                outputs: Outputs::new(),
            },
            config: setup.config,
            disks: ids.map(to_disk).collect(),
            outbox: Some(Box::new(with_rare_paths(Outbox::new(), Some(rare_paths)))),
            spare_outbox: None,
            messages: Vec::new(),
            timers: Vec::new(),
            status,
        }
    }

    pub fn members(&self) -> &Members {
        &self.cluster.env.members
    }

    /// Lets no further handler take a rare path.
    pub fn end_rare_paths(&mut self) {
        self.outbox = Some(Box::default());
    }

    /// Returns the first `eventually` invariant that does not hold now.
    pub fn check_end(&mut self) -> Option<Violation> {
        let _ambient = self.cluster.begin_check();
        check_eventually(&mut self.invariants, view_of(&self.cluster, &self.cluster))
    }

    fn start_all(&mut self, pending: &mut Pending) {
        for id in self.members().clone().iter() {
            let durable = self.disks[id.index()].synced.clone();
            self.start(id, None, durable, pending);
        }
        self.check_invariants(ChangedNodes::All, pending);
    }

    /// Starts a node. After an `outage`, its state is first read back as a real host does.
    fn start(&mut self, id: NodeId, outage: Option<Outage>, durable: N::Durable, pending: &mut Pending) {
        let Cluster { now, env, nodes, .. } = &mut self.cluster;
        let mut outbox = self.outbox.take().expect("one handler runs at a time");
        if outage.is_none() {
            env.record_first_start(id);
        }

        let (env, ambient) = env.begin_handler(id, 0, Source::Start, *now, &mut outbox);
        let running = self.status.begin(id, InputKind::Start, *now, UNCOUNTED_EVENTS);
        let durable = if outage.is_some() && !pending.skips_read_back { read_back(durable) } else { durable };
        nodes[id.index()] = Some(node::start(&self.config, durable, env, &mut outbox));
        drop(ambient);
        running.end();

        self.apply_effects(id, outbox, pending);
    }

    /// Stops a node, and starts it with what the outage leaves on its disk.
    fn restart(&mut self, id: NodeId, outage: Outage, pending: &mut Pending) {
        let now = self.cluster.now;
        let ambient = self.cluster.env.begin_ambient::<N>(id, now);
        let node = self.cluster.nodes[id.index()].take().expect("only a member is restarted");
        let disk = &mut self.disks[id.index()];
        let was_blocked = disk.blocked.take().is_some();

        let loses_writes = N::DURABILITY.needs_sync() && outage == Outage::Crash;
        if !loses_writes {
            // A node that is blocked has not yet made the writes that follow its sync.
            let latest_sync = if was_blocked { disk.syncs.pop_back() } else { None };
            disk.synced = latest_sync.map_or_else(|| node.to_durable(), |sync| sync.state);
        }
        disk.syncs.clear();
        let durable = disk.synced.clone();
        drop(node);
        drop(ambient);

        let loss = if loses_writes || was_blocked { StateLoss::Unsynced } else { StateLoss::Nothing };
        note_outage(&mut self.invariants, id, loss);
        self.cluster.outputs.note_outage(id);
        self.crashes.push((id, now));
        self.collector.rise(now, id);

        self.start(id, Some(outage), durable, pending);
        self.check_invariants(ChangedNodes::One(id), pending);
    }

    fn send_request(&mut self, index: usize, node: NodeId, pending: &mut Pending) {
        let operation = Operation { node, ..self.operations[index].clone() };
        let request = operation.request.clone();
        let number = self.clients.add(operation);
        self.clients.invoke(number, &self.cluster.env.members, self.cluster.now);
        self.dispatch(node, Input::Request(request, Call::new(number as u64)), pending);
    }

    fn fire_timer(&mut self, slot: u32, pending: &mut Pending) {
        let (id, timer) = self.timers[slot as usize];
        if const { N::DURABILITY.needs_sync() } && self.has_invariants {
            self.cluster.outputs.note_timer(id, timer, self.cluster.now);
        }
        self.dispatch(id, Input::Timer(timer), pending);
    }

    /// Runs the handler for an input, unless its node is absent.
    fn dispatch(&mut self, id: NodeId, input: InputOf<N>, pending: &mut Pending) {
        let Cluster { now, env, nodes, .. } = &mut self.cluster;
        let Some(node) = &mut nodes[id.index()] else { return };
        let Some(mut outbox) = self.outbox.take() else { unreachable!("one handler runs at a time") };

        // The seed of the step replaces the incarnation and the source.
        let (env, ambient) = env.begin_handler(id, 0, Source::Start, *now, &mut outbox);
        let running = self.status.begin(id, InputKind::of(&input), *now, UNCOUNTED_EVENTS);
        node::dispatch(node, &self.config, input, env, &mut outbox);
        drop(ambient);
        running.end();

        self.apply_effects(id, outbox, pending);
        self.check_invariants(ChangedNodes::One(id), pending);
    }

    /// Ends the oldest sync of a node. It then sets its timer, or lets the node continue.
    fn finish_sync(&mut self, id: NodeId, pending: &mut Pending) {
        let disk = &mut self.disks[id.index()];
        let sync = disk.syncs.pop_front().expect("only a pending sync ends");
        disk.synced = sync.state;

        if let Some(timer) = sync.timer {
            self.set_timer(id, timer, Span::ZERO, pending);
        } else if let Some(effects) = disk.blocked.take() {
            self.spare_outbox = self.outbox.take();
            self.apply_effects(id, effects, pending);
            self.check_invariants(ChangedNodes::One(id), pending);
        }
    }

    /// Applies the effects of a handler up to its first blocking sync, and begins the syncs up to that one.
    fn apply_effects(&mut self, id: NodeId, mut outbox: Box<Outbox<N>>, pending: &mut Pending) {
        let has_syncs = const { N::DURABILITY.needs_sync() } && !outbox.syncs.is_empty();
        if has_syncs {
            self.disks[id.index()].blocked = outbox.move_blocked_to(&mut self.spare_outbox);
        }

        let Outbox { effects, receivers, .. } = &mut *outbox;
        let mut receivers = &receivers[..];
        let mut effects = &mut effects[..];
        while let [effect, later @ ..] = effects {
            self.apply_effect(id, effect, &mut receivers, pending);
            effects = later;
        }
        outbox.clear();

        if has_syncs {
            for sync in outbox.syncs.drain(..) {
                self.begin_sync(id, sync, pending);
            }
        }
        self.outbox = Some(outbox);
    }

    /// `receivers` are those of the messages to many nodes from this effect on.
    fn apply_effect(
        &mut self,
        id: NodeId,
        effect: &mut QueuedEffect<N>,
        receivers: &mut &[NodeId],
        pending: &mut Pending,
    ) {
        match effect {
            QueuedEffect::SendToMany(count, message) => {
                for to in receivers.split_off(..*count as usize).expect("each message has its receivers") {
                    self.send(id, *to, message.clone(), pending);
                }
            }
            QueuedEffect::Emit(event) => self.collector.see(self.cluster.now, id, event),
            QueuedEffect::Effect(effect) => match effect.take() {
                Some(Effect::Send(to, message)) => self.send(id, to, message, pending),
                Some(Effect::Reply(call, response)) => self.answer(&call, Ok(response)),
                Some(Effect::Reject(call, rejection)) => self.answer(&call, Err(rejection)),
                Some(Effect::SetTimer(timer, delay)) => self.set_timer(id, timer, delay, pending),
                Some(Effect::CancelTimer(timer)) => self.cancel_timer(id, timer, pending),
                Some(Effect::Ask(..)) => {
                    self.lacks_services = true;
                    pending.is_stopped = true;
                }
                Some(Effect::Emit(_)) | None => {}
            },
            // Only external programs have these effects.
            QueuedEffect::Stall(_) | QueuedEffect::File(_) => {}
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId, message: N::Message, pending: &mut Pending) {
        self.output_count += (from.0 != to.0) as u64;
        pending.add_message(from, to, self.messages.len() as u32);
        self.messages.push((from, to, Some(message)));
    }

    fn answer(&mut self, call: &Call, answer: ClientResponse<ResponseOf<N>>) {
        let operation = call.number() as usize;
        self.output_count += 1;
        if const { N::DURABILITY.needs_sync() } && self.has_invariants {
            self.cluster.outputs.note_response(self.clients.entry(operation).invoked.at);
        }
        self.clients.answer(operation, answer, self.cluster.now);
    }

    fn set_timer(&mut self, id: NodeId, timer: N::Timer, delay: Span, pending: &mut Pending) {
        self.cancel_timer(id, timer, pending);
        let due_nanos = pending.now_nanos.saturating_add(delay.as_nanos());
        if due_nanos < u64::MAX {
            pending.add_timer(id, self.timers.len() as u32, due_nanos);
            self.timers.push((id, timer));
        }
    }

    fn cancel_timer(&mut self, id: NodeId, timer: N::Timer, pending: &mut Pending) {
        let values = &self.timers[..];
        let mut timers = &pending.timers[..];
        while let [earlier @ .., last] = timers {
            if last.node.0 == id.0 && values[last.slot as usize].1 == timer {
                pending.timers.remove(earlier.len());
                return;
            }
            timers = earlier;
        }
    }

    fn begin_sync(&mut self, id: NodeId, sync: SyncRequest<N>, pending: &mut Pending) {
        let now = self.cluster.now;
        if let Some(timer) = sync.timer
            && self.has_invariants
        {
            self.cluster.outputs.note_background_sync(id, timer, now..now);
        }
        pending.add_sync(id, sync.timer.is_none());
        self.disks[id.index()].syncs.push_back(sync);
    }

    fn check_invariants(&mut self, changed: ChangedNodes, pending: &mut Pending) {
        if !self.has_invariants {
            return;
        }

        self.cluster.outputs.end_handler(self.output_count);
        let _ambient = self.cluster.begin_check();
        self.violation = check_changes(&mut self.invariants, view_of(&self.cluster, &self.cluster), changed);
        pending.is_stopped |= self.violation.is_some();
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>> OrderedHost for LeanHost<'_, N, W> {
    fn perform(&mut self, input: HostInput, pending: &mut Pending) {
        self.cluster.now = Time::from_nanos(pending.now_nanos);
        if !matches!(input, HostInput::Start) {
            self.cluster.env.step_seed = Some(pending.to_seed());
        }

        match input {
            HostInput::Start => self.start_all(pending),
            HostInput::Request(index, node) => self.send_request(index, node, pending),
            HostInput::Message(slot) | HostInput::Copy(slot) => {
                let (from, to, stored) = &mut self.messages[slot as usize];
                let message =
                    if matches!(input, HostInput::Copy(_)) { stored.clone() } else { stored.take() };
                let Some(message) = message else { unreachable!("only a pending message is delivered") };
                let to = *to;
                let input = Input::Message(*from, message);
                self.dispatch(to, input, pending);
            }
            HostInput::Loss(slot) => self.messages[slot as usize].2 = None,
            HostInput::Timer(slot) => self.fire_timer(slot, pending),
            HostInput::SyncEnd(node) => self.finish_sync(node, pending),
            HostInput::Pause(_) | HostInput::Resume(_) => {}
            HostInput::Restart(node, outage) => self.restart(node, outage, pending),
            HostInput::Skew(clock) => {
                let Cluster { now, env, .. } = &mut self.cluster;
                env.clocks.begin_skew(clock.node.index(), &clock.to_skew(), env.members.id_count(), *now);
            }
        }
    }

    fn find_request(&self, index: usize) -> Option<NodeId> {
        self.operations.get(index).map(|operation| operation.node)
    }

    fn name_message(&self, slot: u32) -> &'static str {
        self.messages[slot as usize].2.as_ref().and_then(type_of).unwrap_or_default()
    }

    fn name_timer(&self, slot: u32) -> String {
        format!("{:?}", self.timers[slot as usize].1)
    }
}

impl<N: Node> Cluster<N> {
    /// Returns the guard during which invariants may run.
    #[inline(always)]
    fn begin_check(&self) -> AmbientScope<N> {
        begin_ambient::<N>(|| ambient_values_at(self.now, 0, self.env.start_date))
    }
}

impl<N: Node> ClusterState<N> for Cluster<N> {
    fn time(&self) -> Time {
        self.now
    }

    fn members(&self) -> &Members {
        &self.env.members
    }

    fn running(&self, node: NodeId) -> Option<&N> {
        self.nodes[node.index()].as_ref()
    }
}

impl<N: Node> HostedNodes for Cluster<N> {
    /// No invariant is checked while a node is down.
    fn find_disk(&self, _: NodeId, _: TypeId) -> Option<&dyn Any> {
        None
    }

    fn exposure(&self) -> Exposure {
        self.outputs.exposure
    }
}
