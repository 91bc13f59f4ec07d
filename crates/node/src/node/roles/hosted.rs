//! Runs the handlers of a role `R` inside those of an outer node `N`, and passes their effects on.

use super::list::RoleList;
use crate::base::hash::hash_of;
use crate::node::file_support::has_files;
use crate::node::library::wrappers::has_inexact_hash;
use crate::node::{Context, Effect, EffectOf, Node, Outbox, QueuedEffect, SyncRequest};

/// The conversions from the types of a role to those of the outer node.
pub(super) struct Embedding<R: Node, N: Node> {
    pub(super) timer: fn(R::Timer) -> N::Timer,
    pub(super) durable: fn(R::Durable) -> N::Durable,
}

impl<R: Node, N: Node<Workload = R::Workload, Message = R::Message>> Embedding<R, N> {
    /// Returns an effect of the role as one of the outer node.
    fn convert(&self, effect: EffectOf<R>) -> EffectOf<N> {
        match effect {
            Effect::Send(to, message) => Effect::Send(to, message),
            Effect::Reply(call, response) => Effect::Reply(call, response),
            Effect::Reject(call, rejection) => Effect::Reject(call, rejection),
            Effect::SetTimer(timer, delay) => Effect::SetTimer((self.timer)(timer), delay),
            Effect::CancelTimer(timer) => Effect::CancelTimer((self.timer)(timer)),
            Effect::Emit(event) => Effect::Emit(event),
            Effect::Ask(service, question, ask) => Effect::Ask(service, question, ask),
        }
    }
}

/// A running node of a role.
pub(super) struct Hosted<R: Node> {
    pub(super) node: R,
    /// Empty between handlers. It is kept so that they do not allocate.
    outbox: Outbox<R>,
    /// The hash of the state that was synced last, for a role that never syncs in a cluster that does.
    synced_hash: Option<u64>,
}

impl<R: RoleList> Hosted<R> {
    /// Starts a node with the role `R`, and passes its effects on to `ctx`.
    /// If `R` is a list of roles, `first_id`, the id of the list's first node, tells which of them applies.
    pub(super) fn start<N>(
        first_id: u32,
        durable: R::Durable,
        ctx: &mut Context<'_, N>,
        embedding: &Embedding<R, N>,
    ) -> Self
    where
        N: Node<Workload = R::Workload, Config = R::Config, Message = R::Message>,
    {
        // If another role syncs, the host stores state only at syncs. So `pass_effects` must request them for
        // a role that never does.
        let needs_implicit_syncs = N::DURABILITY.needs_sync() && !R::DURABILITY.needs_sync();
        let synced_hash = if needs_implicit_syncs { Some(hash_of(&durable)) } else { None };

        let mut outbox = Outbox::new();
        let node = R::start_role(first_id, durable, &mut ctx.for_role(&mut outbox));
        let mut hosted = Hosted { node, outbox, synced_hash };
        hosted.pass_effects(ctx.outbox, embedding);
        hosted
    }

    /// Runs a handler of the role with the role's own outbox, and passes its effects on to `ctx`.
    pub(super) fn call<N>(
        &mut self,
        ctx: &mut Context<'_, N>,
        embedding: &Embedding<R, N>,
        handler: impl FnOnce(&mut R, &mut Context<'_, R>),
    ) where
        N: Node<Workload = R::Workload, Config = R::Config, Message = R::Message>,
    {
        handler(&mut self.node, &mut ctx.for_role(&mut self.outbox));
        self.pass_effects(ctx.outbox, embedding);
    }

    pub(super) fn snapshot(&self) -> Option<Self> {
        Some(Hosted { node: self.node.snapshot()?, outbox: Outbox::new(), synced_hash: self.synced_hash })
    }

    /// Moves the effects and syncs of the role to the empty outbox of the outer node.
    /// For a role that never syncs in a cluster that does, it first adds a blocking sync if the state may
    /// have changed.
    fn pass_effects<N>(&mut self, outer: &mut Outbox<N>, embedding: &Embedding<R, N>)
    where
        N: Node<Workload = R::Workload, Message = R::Message>,
    {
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
            QueuedEffect::SendToMany(count, message) => QueuedEffect::SendToMany(count, message),
            QueuedEffect::Emit(event) => QueuedEffect::Emit(event),
            QueuedEffect::Effect(effect) => {
                QueuedEffect::Effect(effect.map(|effect| embedding.convert(effect)))
            }
            QueuedEffect::Stall(stall) => QueuedEffect::Stall(stall),
            QueuedEffect::File(operation) => QueuedEffect::File(operation),
        }));
    }
}
