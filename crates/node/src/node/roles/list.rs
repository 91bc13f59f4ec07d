//! The recursion over nested [`Roles`]. In each function, `first_id` is the id of the first node that the
//! list covers.

use std::any::TypeId;
use std::ops::Range;

use super::disk::{self, Files, RoleDisks};
use super::layout::{RoleIds, RoleLayout};
use super::{Either, Role, Roles};
use crate::base::hash::hash_of;
use crate::node::hosted::{Embedding, Hosted, Surroundings};
use crate::node::library::wrappers::has_opaque_parts;
use crate::node::{Context, Node};

/// One role, or several. No public path leads to this trait.
#[diagnostic::on_unimplemented(message = "`{Self}` must implement `Role`")]
pub trait RoleList: Node {
    fn to_layout(config: &Self::Config, first_id: u32) -> RoleLayout;

    fn find_ids(role: TypeId, config: &Self::Config, first_id: u32) -> Option<Range<u32>>;

    fn start_role(first_id: u32, durable: Self::Durable, ctx: &mut Context<'_, Self>) -> Self;

    fn write_files(durable: &Self::Durable, files: &mut Files) -> serde_json::Result<()>;

    /// Removes the files of these roles, and parses them.
    fn take_files(files: &mut Files) -> serde_json::Result<Self::Durable>;
}

impl<R: Role> RoleList for R {
    fn to_layout(_: &R::Config, first_id: u32) -> RoleLayout {
        RoleLayout(vec![RoleIds::of::<R>(first_id..u32::MAX)])
    }

    fn find_ids(role: TypeId, _: &R::Config, first_id: u32) -> Option<Range<u32>> {
        (role == TypeId::of::<R>()).then_some(first_id..u32::MAX)
    }

    fn start_role(_: u32, durable: R::Durable, ctx: &mut Context<'_, R>) -> R {
        R::start(ctx.config(), durable, ctx)
    }

    fn write_files(durable: &R::Durable, files: &mut Files) -> serde_json::Result<()> {
        disk::write_role(R::NAME, R::DURABILITY, serde_json::value::to_raw_value(durable)?, files)
    }

    fn take_files(files: &mut Files) -> serde_json::Result<R::Durable> {
        serde_json::from_str(disk::take_role(R::NAME, files)?.get())
    }
}

impl<A: Role, B: RoleList<Workload = A::Workload, Config = A::Config, Message = A::Message>> Roles<A, B> {
    pub(super) const FIRST: Embedding<A, Self> = Embedding::new(Either::First, RoleDisks::of_first);
    pub(super) const REST: Embedding<B, Self> = Embedding::new(Either::Rest, RoleDisks::of_rest);
}

impl<A: Role, B: RoleList<Workload = A::Workload, Config = A::Config, Message = A::Message>> RoleList
    for Roles<A, B>
{
    fn to_layout(config: &A::Config, first_id: u32) -> RoleLayout {
        let end = first_id.saturating_add(A::count(config));
        let mut layout = B::to_layout(config, end);
        for role in &mut layout.0 {
            role.nest_disk(|disks| Some(&disks.downcast_ref::<RoleDisks<A, B>>()?.rest));
        }

        let mut first = RoleIds::of::<A>(first_id..end);
        first.nest_disk(|disks| Some(&disks.downcast_ref::<RoleDisks<A, B>>()?.first));
        layout.0.insert(0, first);
        layout
    }

    fn find_ids(role: TypeId, config: &A::Config, first_id: u32) -> Option<Range<u32>> {
        let end = first_id.saturating_add(A::count(config));
        if role == TypeId::of::<A>() { Some(first_id..end) } else { B::find_ids(role, config, end) }
    }

    fn start_role(first_id: u32, disks: RoleDisks<A, B>, ctx: &mut Context<'_, Self>) -> Self {
        let end = first_id.saturating_add(A::count(ctx.config()));
        if ctx.me().0 < end {
            assert_unused::<B>(&disks.rest);
            Roles(Either::First(start_hosted(first_id, disks.first, ctx, &Self::FIRST)))
        } else {
            assert_unused::<A>(&disks.first);
            Roles(Either::Rest(start_hosted(end, disks.rest, ctx, &Self::REST)))
        }
    }

    fn write_files(disks: &RoleDisks<A, B>, files: &mut Files) -> serde_json::Result<()> {
        disks.write(files)
    }

    fn take_files(files: &mut Files) -> serde_json::Result<RoleDisks<A, B>> {
        RoleDisks::take(files)
    }
}

/// Starts a node with one of the roles of `R`.
fn start_hosted<R: RoleList, N: Node<Config = R::Config>>(
    first_id: u32,
    durable: R::Durable,
    ctx: &mut Context<'_, N>,
    embedding: &Embedding<R, N>,
) -> Hosted<R> {
    let surroundings = Surroundings::with_config(ctx.config(), ctx);
    Hosted::start(durable, surroundings, ctx, embedding, |durable, ctx| R::start_role(first_id, durable, ctx))
}

/// Panics if `durable`, the stored state of a role that this node does not have, differs from its default.
/// That keeps a node from overwriting what it stored while it had that role.
fn assert_unused<N: Node>(durable: &N::Durable) {
    let hash_default = || hash_of(&N::Durable::default());
    if hash_of(durable) == hash_default() {
        return;
    }

    // The state differs from the default, which is an error with two exceptions. Two new defaults may differ
    // from each other, too, as when a library puts a random id or the time in them. And a state may contain
    // an `Opaque`, which is never stored outside a simulation.
    let is_comparable = !has_opaque_parts(durable) && hash_default() == hash_default();
    assert!(
        !is_comparable,
        "the stored state is that of another role; start the node with its earlier settings"
    );
}
