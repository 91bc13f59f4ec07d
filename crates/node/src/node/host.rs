//! The interface for hosts that run a [`Node`]: starting nodes, dispatching inputs, and collecting effects.
//!
//! Every host uses these functions, so a node behaves the same under every host.
//! This module knows no particular host.

use std::hash::Hash;

use super::adapters::HostKind;
use super::file_operation::FileOperation;
use super::file_support::has_files;
use super::file_support::order::FileOrder;
use super::kernel::ThreadStall;
use super::log::{LogQueue, NoteSink};
use super::rare_paths::SwitchSlot;
use super::{Context, Effect, EffectOf, EventOf, Input, InputOf, Node, SyncRequest};
use crate::base::hash::hash_of;
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::rng::{DomainKeys, OccurrenceCounter, Stream};
use crate::base::time::{Offset, Span, Time};
use crate::base::topology::Adjacency;
use crate::base::value::ValueSizes;
use crate::node::service::Service;

/// The source of an input. It is part of the seed for the handler's random numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The start of the node.
    Start,
    /// The topology.
    Topology,
    /// A message from another node.
    Peer(NodeId),
    /// A request of a client.
    Client(ClientId),
    /// A reply of a service.
    Service(Service),
    /// A timer, with its hash.
    Timer(u64),
}

impl Source {
    /// Returns the source for a timer of the node.
    pub fn timer<T: Hash>(timer: &T) -> Source {
        Source::Timer(hash_of(timer))
    }

    /// Encodes the source as a `u64` for seeding: the variant in the high bits, and its id or hash in the low
    /// bits.
    #[inline]
    pub const fn to_seed_word(self) -> u64 {
        match self {
            Source::Start => 0,
            Source::Topology => 1,
            Source::Peer(peer) => 1 << 32 | peer.0 as u64,
            Source::Client(client) => 2 << 32 | client.0 as u64,
            Source::Service(service) => 3 << 32 | service as u64,
            Source::Timer(hash) => 1 << 63 | hash,
        }
    }
}

/// The parts of the seed for a handler's random numbers.
/// Most handlers need none, so the generator is created on first use.
#[derive(Debug)]
pub struct RngScope<'a> {
    /// The keys of this run's random decisions in the domain "node".
    pub run: &'a DomainKeys,
    /// Number of restarts of the node.
    pub incarnation: u32,
    /// The source of the current input.
    pub source: Source,
    /// Earlier inputs from this source at this instant.
    pub earlier: EarlierInputs<'a>,
}

/// Number of earlier inputs from the same source at the same instant.
/// It gives each of these inputs different random numbers.
#[derive(Debug)]
pub enum EarlierInputs<'a> {
    /// The count is known.
    Known(u64),
    /// The count is computed on demand, as few handlers need it, from a log of inputs that ends with the
    /// current one.
    Lazy(&'a mut OccurrenceCounter),
    /// The input belongs to a step of an order. This word and the node are the whole seed, so the numbers
    /// stay the same if other steps are removed.
    Ordered(u64),
}

impl EarlierInputs<'_> {
    pub(super) fn count(&mut self) -> u64 {
        match self {
            EarlierInputs::Known(count) | EarlierInputs::Ordered(count) => *count,
            EarlierInputs::Lazy(counter) => counter.count_earlier(),
        }
    }
}

/// The environment of a handler call: node, time, cluster and random numbers.
#[derive(Debug)]
pub struct HandlerEnv<'a> {
    /// The node whose handler is called.
    pub me: NodeId,
    /// The host's time, which does not depend on the node's clock. It is part of the seed for random numbers.
    pub host_time: Time,
    /// The time on the node's clock, which may be wrong.
    pub now: Time,
    /// All nodes of the cluster.
    pub members: &'a Members,
    /// The topology. It is read only if the node asks for its neighbours.
    pub adjacency: &'a Adjacency,
    /// The simulated sizes of values.
    pub value_sizes: &'a ValueSizes,
    /// The seed of the handler's random numbers.
    pub rng: RngScope<'a>,
}

impl HandlerEnv<'_> {
    /// Returns an equal environment that borrows from this one.
    #[inline]
    pub(super) fn reborrow(&mut self) -> HandlerEnv<'_> {
        let earlier = match &mut self.rng.earlier {
            EarlierInputs::Known(count) => EarlierInputs::Known(*count),
            EarlierInputs::Lazy(counter) => EarlierInputs::Lazy(counter),
            EarlierInputs::Ordered(word) => EarlierInputs::Ordered(*word),
        };
        let RngScope { run, incarnation, source, .. } = self.rng;
        let HandlerEnv { me, host_time, now, members, adjacency, value_sizes, .. } = *self;
        let rng = RngScope { run, incarnation, source, earlier };
        HandlerEnv { me, host_time, now, members, adjacency, value_sizes, rng }
    }

    /// Creates the handler's random number generator.
    /// The seed depends on the run, the node and its incarnation, the time, the source of the input, and the
    /// number of earlier inputs from that source at this instant.
    #[inline]
    pub(crate) fn stream(&mut self) -> Stream {
        let HandlerEnv { me, host_time, rng, .. } = self;
        if let EarlierInputs::Ordered(word) = rng.earlier {
            return rng.run.key_at(Time::ZERO).with(u64::from(me.0)).with(word).stream();
        }

        let node_word = u64::from(me.0) << 32 | u64::from(rng.incarnation);
        let instant_key = rng.run.key_at(*host_time).with(node_word).with(host_time.as_nanos());
        instant_key.with(rng.source.to_seed_word()).with(rng.earlier.count()).stream()
    }
}

/// The effects that a handler requests. The host reuses one outbox for all handlers, to avoid allocations.
#[derive(Debug)]
pub struct Outbox<N: Node> {
    /// The requested effects, with the replies to clients first.
    pub effects: Vec<QueuedEffect<N>>,
    /// The receivers of all [`QueuedEffect::SendToMany`] messages, in the order of these messages in
    /// `effects`.
    pub receivers: Vec<NodeId>,
    /// Where the next reply is inserted into `effects`.
    next_reply: usize,
    pub syncs: Vec<SyncRequest<N>>,
    pub notes: NoteSink,
    pub(crate) rare_paths: SwitchSlot,
    /// How far the node's monotonic clock is ahead of the host's time.
    pub(crate) drift: Offset,
    pub(crate) host_kind: HostKind,
    pub(crate) files: FileOrder<N::Timer>,
}

/// A requested effect. Frequent effects have their own variants, which the host can apply by reference.
#[derive(Debug)]
pub enum QueuedEffect<N: Node> {
    /// `SendToMany(count, message)`: send the message to the next `count` nodes of [`Outbox::receivers`].
    SendToMany(u32, N::Message),
    /// Report an event to observers of the run.
    Emit(EventOf<N>),
    /// Any other effect. `None` after the host has taken it.
    Effect(Option<EffectOf<N>>),
    /// Report that a thread stalls. Only traced programs have threads.
    Stall(Box<ThreadStall>),
    /// Report an operation of a traced program on a file.
    File(Box<FileOperation>),
}

impl<N: Node> Default for Outbox<N> {
    fn default() -> Outbox<N> {
        Outbox::new()
    }
}

impl<N: Node> Outbox<N> {
    /// Creates an empty outbox.
    pub const fn new() -> Outbox<N> {
        Outbox {
            effects: Vec::new(),
            receivers: Vec::new(),
            next_reply: 0,
            syncs: Vec::new(),
            notes: NoteSink(None),
            rare_paths: SwitchSlot(None),
            drift: Offset::from_nanos(0),
            host_kind: HostKind::Simulated,
            files: FileOrder::new(),
        }
    }

    /// Creates an empty outbox whose handlers write their notes to `log`.
    pub fn with_log(log: &LogQueue) -> Outbox<N> {
        Outbox { notes: NoteSink(Some(log.clone())), ..Outbox::new() }
    }

    /// Like [`with_log`](Outbox::with_log), for a node that runs for real.
    pub(super) fn of_real_host(log: &LogQueue) -> Outbox<N> {
        Outbox { host_kind: HostKind::Real, ..Outbox::with_log(log) }
    }

    /// Copies what the host has attached to `outer`: its kind, the sink for notes, the switch for rare paths,
    /// and the drift of the clock. Effects and syncs are not copied.
    pub(super) fn inherit_from<M: Node>(&mut self, outer: &Outbox<M>) {
        // The pattern names every field, so that a new one cannot be forgotten here.
        let Outbox {
            effects: _,
            receivers: _,
            next_reply: _,
            syncs: _,
            files: _,
            notes,
            rare_paths,
            drift,
            host_kind,
        } = outer;
        self.notes = notes.clone();
        self.rare_paths = rare_paths.clone();
        self.drift = *drift;
        self.host_kind = *host_kind;
    }

    /// Prepares the outbox for the next handler.
    ///
    /// # Panics
    /// If the effects of the previous handler were not applied.
    #[inline(always)]
    pub(super) fn begin(&mut self) {
        let is_drained = self.effects.is_empty();
        assert!(is_drained, "a host applies the effects of one handler before it calls the next");
        self.next_reply = 0;
        if const { has_files::<N>() } {
            self.files = FileOrder::new();
        }
    }

    /// Makes the next effects wait for the handler's calls on files so far. No reply moves ahead of those.
    #[inline(always)]
    pub(super) fn follow_files(&mut self) {
        if const { has_files::<N>() } && self.mark_file_calls() {
            self.next_reply = self.effects.len();
        }
    }

    #[inline]
    pub(super) fn push(&mut self, effect: EffectOf<N>) {
        self.follow_files();
        self.effects.push(QueuedEffect::Effect(Some(effect)));
    }

    /// Adds a reply to a client after the earlier replies, but before all other effects.
    pub(super) fn push_reply(&mut self, effect: EffectOf<N>) {
        self.follow_files();
        self.effects.insert(self.next_reply, QueuedEffect::Effect(Some(effect)));
        self.next_reply += 1;
    }

    /// Adds a sync. A sync without a `timer` blocks the node, so later replies must not move ahead of it.
    pub(super) fn push_sync(&mut self, state: N::Durable, timer: Option<N::Timer>) {
        let effects_before = self.effects.len();
        let receivers_before = self.receivers.len();
        let is_blocking = timer.is_none();
        self.syncs.push(SyncRequest { effects_before, receivers_before, state, timer });
        if is_blocking {
            // Replies are inserted at `next_reply`, ahead of other effects.
            self.next_reply = effects_before;
        }
    }

    /// Removes and returns the effects and syncs that follow the first blocking sync.
    /// Returns `None` if no sync blocks.
    pub fn split_off_blocked(&mut self) -> Option<Box<Outbox<N>>> {
        self.move_blocked_to(&mut None)
    }

    /// Moves the effects and syncs that follow the first blocking sync to another outbox, and returns that
    /// outbox. Returns `None` if no sync blocks.
    /// To save an allocation, it takes the empty outbox in `spare`, if there is one.
    pub fn move_blocked_to(&mut self, spare: &mut Option<Box<Outbox<N>>>) -> Option<Box<Outbox<N>>> {
        // A sync without a timer blocks.
        let index = self.syncs.iter().position(|sync| sync.timer.is_none())?;
        let SyncRequest { effects_before, receivers_before, .. } = self.syncs[index];

        let mut blocked = spare.take().unwrap_or_default();
        blocked.syncs.extend(self.syncs.drain(index + 1..));
        // The positions of the moved syncs now count from the start of the new outbox.
        for sync in &mut blocked.syncs {
            sync.effects_before -= effects_before;
            sync.receivers_before -= receivers_before;
        }

        blocked.effects.extend(self.effects.drain(effects_before..));
        blocked.receivers.extend(self.receivers.drain(receivers_before..));
        blocked.inherit_from(self);
        Some(blocked)
    }

    /// Removes all effects after the host has applied them.
    #[inline]
    pub fn clear(&mut self) {
        self.effects.clear();
        self.receivers.clear();
    }

    /// Returns all effects, with one [`Effect::Send`] for each receiver.
    /// A background sync becomes a timer that fires at once.
    pub fn effects(self) -> Vec<EffectOf<N>> {
        let mut receivers = &self.receivers[..];
        let mut effects = Vec::new();
        for effect in self.effects {
            match effect {
                QueuedEffect::SendToMany(count, message) => {
                    for to in receivers.split_off(..count as usize).expect("each message has its receivers") {
                        effects.push(Effect::Send(*to, message.clone()));
                    }
                }
                QueuedEffect::Emit(event) => effects.push(Effect::Emit(event)),
                QueuedEffect::Effect(Some(effect)) => effects.push(effect),
                QueuedEffect::Effect(None) | QueuedEffect::Stall(_) | QueuedEffect::File(_) => {}
            }
        }

        if const { N::DURABILITY.needs_sync() } {
            let timers = self.syncs.iter().filter_map(|sync| sync.timer);
            effects.extend(timers.map(|timer| Effect::SetTimer(timer, Span::ZERO)));
        }
        effects
    }
}

/// Starts a node.
pub fn start<N: Node>(
    config: &N::Config,
    durable: N::Durable,
    env: HandlerEnv<'_>,
    outbox: &mut Outbox<N>,
) -> N {
    let _scope = outbox.notes.begin_scope(env.me, env.host_time);
    N::start(config, durable, &mut Context::new(config, env, outbox))
}

/// Calls the handler for an input. Inlined, so that the context is built in place and not copied.
#[inline(always)]
pub fn dispatch<N: Node>(
    node: &mut N,
    config: &N::Config,
    input: InputOf<N>,
    env: HandlerEnv<'_>,
    outbox: &mut Outbox<N>,
) {
    let _scope = outbox.notes.begin_scope(env.me, env.host_time);
    let ctx = &mut Context::new(config, env, outbox);
    match input {
        Input::Request(request, call) => node.on_request(request, call, ctx),
        Input::Message(from, message) => node.on_message(from, message, ctx),
        Input::Timer(timer) => node.on_timer(timer, ctx),
        Input::Topology => node.on_topology(ctx),
        Input::Answer(request_id, answer) => node.on_answer(request_id, *answer, ctx),
    }
}
