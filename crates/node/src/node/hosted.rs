//! Runs the handlers of a node `R` inside those of an outer node `N`, and passes their effects on.
//! The inner node is a role, one version of an upgrade, or the node of a test.

use crate::base::hash::hash_of;
use crate::base::id::Members;
use crate::base::topology::Adjacency;
use crate::node::file_support::has_files;
use crate::node::library::wrappers::has_inexact_hash;
use crate::node::{
    Call, Context, Effect, EffectOf, EventOf, Node, Outbox, QueuedEffect, Rejection, ResponseOf, SyncRequest,
};

/// The conversions from the types of an inner node to those of the outer one.
pub struct Embedding<R: Node, N: Node> {
    pub message: fn(R::Message) -> N::Message,
    pub timer: fn(R::Timer) -> N::Timer,
    pub durable: fn(R::Durable) -> N::Durable,
    pub reply: fn(Call, ResponseOf<R>) -> EffectOf<N>,
    pub reject: fn(Call, Rejection) -> EffectOf<N>,
    /// `None` drops the event.
    pub event: fn(EventOf<R>) -> Option<EventOf<N>>,
}

impl<R: Node, N: Node<Workload = R::Workload, Message = R::Message>> Embedding<R, N> {
    /// Returns the conversions for an outer node with the same workload and the same messages.
    pub const fn new(timer: fn(R::Timer) -> N::Timer, durable: fn(R::Durable) -> N::Durable) -> Self {
        let message = std::convert::identity;
        Embedding { message, timer, durable, reply: Effect::Reply, reject: Effect::Reject, event: Some }
    }
}

impl<R: Node, N: Node> Embedding<R, N> {
    /// Returns an effect of the inner node as one of the outer node.
    fn convert(&self, effect: EffectOf<R>) -> EffectOf<N> {
        match effect {
            Effect::Send(to, message) => Effect::Send(to, (self.message)(message)),
            Effect::Reply(call, response) => (self.reply)(call, response),
            Effect::Reject(call, rejection) => (self.reject)(call, rejection),
            Effect::SetTimer(timer, delay) => Effect::SetTimer((self.timer)(timer), delay),
            Effect::CancelTimer(timer) => Effect::CancelTimer((self.timer)(timer)),
            Effect::Emit(_) => unreachable!("an outbox stores events as `QueuedEffect::Emit`"),
            Effect::Ask(service, question, ask) => Effect::Ask(service, question, ask),
        }
    }
}

/// The settings and the cluster that an inner node sees.
pub struct Surroundings<'a, R: Node> {
    pub config: &'a R::Config,
    pub members: &'a Members,
    pub adjacency: &'a Adjacency,
}

impl<'a, R: Node> Surroundings<'a, R> {
    /// Returns the cluster of the outer node, with these settings.
    pub fn with_config<N: Node>(config: &'a R::Config, ctx: &Context<'a, N>) -> Self {
        Surroundings { config, members: ctx.env.members, adjacency: ctx.env.adjacency }
    }
}

/// A running inner node.
pub struct Hosted<R: Node> {
    pub node: R,
    /// Empty between handlers. It is kept so that they do not allocate.
    outbox: Outbox<R>,
    /// The hash of the state that was synced last, for a role that never syncs in a cluster that does.
    synced_hash: Option<u64>,
}

impl<R: Node> Hosted<R> {
    /// Starts a node by calling `start`, and passes its effects on to `ctx`, which must have none yet.
    pub fn start<N: Node>(
        durable: R::Durable,
        surroundings: Surroundings<'_, R>,
        ctx: &mut Context<'_, N>,
        embedding: &Embedding<R, N>,
        start: impl FnOnce(R::Durable, &mut Context<'_, R>) -> R,
    ) -> Self {
        // If another role syncs, the host stores state only at syncs. So `pass_effects` must request them for
        // a role that never does.
        let needs_implicit_syncs = N::DURABILITY.needs_sync() && !R::DURABILITY.needs_sync();
        let synced_hash = if needs_implicit_syncs { Some(hash_of(&durable)) } else { None };

        let mut outbox = Outbox::new();
        let node = start(durable, &mut ctx.for_inner(surroundings, &mut outbox));
        let mut hosted = Hosted { node, outbox, synced_hash };
        hosted.pass_effects(ctx.outbox, embedding);
        hosted
    }

    /// Runs a handler with the inner node's own outbox, and passes its effects on to `ctx`, which must have
    /// none yet.
    pub fn call<N: Node>(
        &mut self,
        surroundings: Surroundings<'_, R>,
        ctx: &mut Context<'_, N>,
        embedding: &Embedding<R, N>,
        handler: impl FnOnce(&mut R, &mut Context<'_, R>),
    ) {
        handler(&mut self.node, &mut ctx.for_inner(surroundings, &mut self.outbox));
        self.pass_effects(ctx.outbox, embedding);
    }

    pub(super) fn snapshot(&self) -> Option<Self> {
        Some(Hosted { node: self.node.snapshot()?, outbox: Outbox::new(), synced_hash: self.synced_hash })
    }

    /// Moves the effects and syncs of the role to the empty outbox of the outer node.
    /// For a role that never syncs in a cluster that does, it first adds a blocking sync if the state may
    /// have changed.
    fn pass_effects<N: Node>(&mut self, outer: &mut Outbox<N>, embedding: &Embedding<R, N>) {
        // The role relies on its state being on disk before its effects are applied.
        if let Some(synced_hash) = &mut self.synced_hash {
            let state = self.node.to_durable();
            let hash = hash_of(&state);
            if hash != *synced_hash || has_inexact_hash(&state) {
                *synced_hash = hash;
                outer.push_sync((embedding.durable)(state), None);
            }
        }

        for SyncRequest { effects_before, receivers_before, state, timer } in self.outbox.syncs.drain(..) {
            let state = (embedding.durable)(state);
            outer.syncs.push(SyncRequest {
                effects_before,
                receivers_before,
                state,
                timer: timer.map(embedding.timer),
            });
        }

        if const { has_files::<R>() } {
            outer.files.marks.append(&mut self.outbox.files.marks);
            outer.files.timer = self.outbox.files.timer.map(embedding.timer);
        }

        outer.receivers.append(&mut self.outbox.receivers);
        outer.effects.extend(self.outbox.effects.drain(..).map(|effect| match effect {
            QueuedEffect::SendToMany(count, message) => {
                QueuedEffect::SendToMany(count, (embedding.message)(message))
            }
            // Syncs and calls on files refer to positions, so a dropped event leaves an empty effect.
            QueuedEffect::Emit(event) => {
                (embedding.event)(event).map_or(QueuedEffect::Effect(None), QueuedEffect::Emit)
            }
            QueuedEffect::Effect(effect) => {
                QueuedEffect::Effect(effect.map(|effect| embedding.convert(effect)))
            }
            QueuedEffect::Stall(stall) => QueuedEffect::Stall(stall),
            QueuedEffect::File(operation) => QueuedEffect::File(operation),
        }));
    }
}
