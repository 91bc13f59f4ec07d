//! Several kinds of nodes in one cluster. [`Roles`] combines them into one [`Node`], so every host can run
//! them.
//!
//! The role of a node follows from its id and the settings alone. So it stays the same when other nodes are
//! removed.

use std::any::{Any, TypeId};
use std::fmt;

use serde::Serialize;

use super::hosted::{Hosted, Surroundings};
use super::service::Answer;
use super::streams::{KernelFinder, StreamKernel, as_segment, find_kernel, to_kernel_finder, to_message};
use super::{Ambient, Call, Context, Durability, Files, Invariants, Node, Rejection, RequestOf};
use crate::base::id::NodeId;

mod disk;
pub mod layout;
mod list;

use disk::RoleDisks;
use layout::ListRoles;
use list::RoleList;

/// A kind of node in a cluster of [`Roles`].
pub trait Role: Node {
    /// The name in reports and scenarios. The nodes of the role "replica" are replica0, replica1 and so on.
    const NAME: &'static str;
    /// Whether clients send requests to these nodes. If not, they need no [`on_request`](Node::on_request).
    const HAS_CLIENTS: bool = true;

    /// Returns the number of these nodes. The last role of a cluster is not asked, because it gets all
    /// remaining nodes.
    fn count(_config: &Self::Config) -> u32 {
        1
    }
}

/// A node of a cluster whose first nodes have the [`Role`] `A`, and all others `B`. For three roles, write
/// `Roles<A, Roles<B, C>>`.
///
/// The roles have the same `Workload`, `Config` and `Message`. Each has its own timers, durable state and
/// invariants. `docs/guides/roles.md` has an example.
#[non_exhaustive]
pub struct Roles<A: Node, B: Node>(Either<Hosted<A>, Hosted<B>>);

/// Something of the first role, or of one of the others. It is printed and serialized as its content.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(untagged)]
pub enum Either<A, B> {
    First(A),
    Rest(B),
}

impl<A: fmt::Debug, B: fmt::Debug> fmt::Debug for Either<A, B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Either::First(first) => first.fmt(f),
            Either::Rest(rest) => rest.fmt(f),
        }
    }
}

impl<A: Node + fmt::Debug, B: Node + fmt::Debug> fmt::Debug for Roles<A, B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Either::First(first) => first.node.fmt(f),
            Either::Rest(rest) => rest.node.fmt(f),
        }
    }
}

impl<A: Role, B: RoleList<Workload = A::Workload, Config = A::Config, Message = A::Message>> Roles<A, B> {
    fn find_kernel(&self) -> Option<StreamKernel<<Self as Node>::Timer>> {
        match &self.0 {
            Either::First(first) => Some(find_kernel(&first.node)?.map_timer(Either::First)),
            Either::Rest(rest) => Some(find_kernel(&rest.node)?.map_timer(Either::Rest)),
        }
    }

    /// Returns the members with the role `R` in ascending order, including those that are down. There is at
    /// least one.
    ///
    /// # Panics
    /// If `R` is not one of these roles.
    #[track_caller]
    pub fn nodes_of<R: Role>(ctx: &Context<'_, impl Node<Config = A::Config>>) -> Vec<NodeId> {
        let first_id = 0;
        let Some(ids) = Self::find_ids(TypeId::of::<R>(), ctx.config(), first_id) else {
            panic!("`{}` is not a role of this cluster", R::NAME)
        };
        let members = ctx.nodes();
        (ids.start..ids.end.min(members.id_count())).map(NodeId).filter(|id| members.contains(*id)).collect()
    }

    /// Returns the state of this node if it has the role `R`.
    pub fn as_role<R: Role>(&self) -> Option<&R> {
        self.as_any_role().downcast_ref()
    }
}

/// Calls a handler of the node's role.
macro_rules! forward {
    ($roles:ident.$handler:ident($($argument:ident),*), $ctx:ident) => {
        match &mut $roles.0 {
            Either::First(first) => {
                let surroundings = Surroundings::with_config($ctx.config(), $ctx);
                first.call(surroundings, $ctx, &Self::FIRST, |node, ctx| node.$handler($($argument,)* ctx))
            }
            Either::Rest(rest) => {
                let surroundings = Surroundings::with_config($ctx.config(), $ctx);
                rest.call(surroundings, $ctx, &Self::REST, |node, ctx| node.$handler($($argument,)* ctx))
            }
        }
    };
}

impl<A: Role, B: RoleList<Workload = A::Workload, Config = A::Config, Message = A::Message>> Node
    for Roles<A, B>
{
    const ABOUT: &'static str = if A::ABOUT.is_empty() { B::ABOUT } else { A::ABOUT };
    const DURABILITY: Durability = match (A::DURABILITY, B::DURABILITY) {
        (Durability::FilesOnSync, _) | (_, Durability::FilesOnSync) => Durability::FilesOnSync,
        (Durability::OnSync, _) | (_, Durability::OnSync) => Durability::OnSync,
        (Durability::AtOnce, Durability::AtOnce) => Durability::AtOnce,
    };
    const FILES: Files = A::FILES.or(B::FILES);
    const AMBIENT: Ambient = A::AMBIENT.or(B::AMBIENT);
    const LIST_ROLES: Option<ListRoles<A::Config>> = Some(|config| Self::to_layout(config, 0));
    // All roles have the same messages, so any with streams can convert them.
    const FIND_STREAM_KERNEL: Option<KernelFinder<Self>> =
        match (A::FIND_STREAM_KERNEL, B::FIND_STREAM_KERNEL) {
            (Some(_), _) => Some(to_kernel_finder(Self::find_kernel, as_segment::<A>, to_message::<A>)),
            (None, Some(_)) => Some(to_kernel_finder(Self::find_kernel, as_segment::<B>, to_message::<B>)),
            (None, None) => None,
        };

    type Workload = A::Workload;
    type Config = A::Config;
    type Message = A::Message;
    type Timer = Either<A::Timer, B::Timer>;
    type Durable = RoleDisks<A, B>;

    fn start(_: &A::Config, disks: Self::Durable, ctx: &mut Context<'_, Self>) -> Self {
        Self::start_role(0, disks, ctx)
    }

    fn on_request(&mut self, request: RequestOf<A>, call: Call, ctx: &mut Context<'_, Self>) {
        forward!(self.on_request(request, call), ctx);
    }

    fn on_message(&mut self, from: NodeId, message: A::Message, ctx: &mut Context<'_, Self>) {
        forward!(self.on_message(from, message), ctx);
    }

    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut Context<'_, Self>) {
        match (&mut self.0, timer) {
            (Either::First(first), Either::First(timer)) => {
                first.call(Surroundings::with_config(ctx.config(), ctx), ctx, &Self::FIRST, |node, ctx| {
                    node.on_timer(timer, ctx)
                })
            }
            (Either::Rest(rest), Either::Rest(timer)) => {
                rest.call(Surroundings::with_config(ctx.config(), ctx), ctx, &Self::REST, |node, ctx| {
                    node.on_timer(timer, ctx)
                })
            }
            (Either::First(_), Either::Rest(_)) | (Either::Rest(_), Either::First(_)) => {
                unreachable!("a node sets only the timers of its role")
            }
        }
    }

    fn on_topology(&mut self, ctx: &mut Context<'_, Self>) {
        forward!(self.on_topology(), ctx);
    }

    fn on_answer(&mut self, question: u64, answer: Result<Answer, Rejection>, ctx: &mut Context<'_, Self>) {
        forward!(self.on_answer(question, answer), ctx);
    }

    fn to_durable(&self) -> Self::Durable {
        match &self.0 {
            Either::First(first) => RoleDisks::of_first(first.node.to_durable()),
            Either::Rest(rest) => RoleDisks::of_rest(rest.node.to_durable()),
        }
    }

    fn inspect_state(&self) -> impl Serialize {
        match &self.0 {
            Either::First(first) => Either::First(first.node.inspect_state()),
            Either::Rest(rest) => Either::Rest(rest.node.inspect_state()),
        }
    }

    fn explain_silence(&self) -> Vec<String> {
        match &self.0 {
            Either::First(first) => first.node.explain_silence(),
            Either::Rest(rest) => rest.node.explain_silence(),
        }
    }

    #[inline(always)]
    fn classify_message(message: &A::Message) -> u64 {
        A::classify_message(message)
    }

    fn snapshot(&self) -> Option<Self> {
        Some(Roles(match &self.0 {
            Either::First(first) => Either::First(first.snapshot()?),
            Either::Rest(rest) => Either::Rest(rest.snapshot()?),
        }))
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .with_role(|roles| if let Either::First(first) = &roles.0 { Some(&first.node) } else { None })
            .with_role(|roles| if let Either::Rest(rest) = &roles.0 { Some(&rest.node) } else { None })
    }

    fn is_tick(timer: &Self::Timer) -> bool {
        match timer {
            Either::First(timer) => A::is_tick(timer),
            Either::Rest(timer) => B::is_tick(timer),
        }
    }

    fn as_any_role(&self) -> &dyn Any {
        match &self.0 {
            Either::First(first) => first.node.as_any_role(),
            Either::Rest(rest) => rest.node.as_any_role(),
        }
    }
}
