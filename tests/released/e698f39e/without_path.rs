//! Uses what api.rs leaves out, because no path leads to the trait that `Roles` requires of its second role.

use rumormill::NodeId;
use rumormill::node::{Context, Node, Role, Roles};

fn roles<A, B, C>(node: Roles<A, Roles<B, C>>, ctx: &Context<'_, A>) -> impl Node
where
    A: Role,
    B: Role<Workload = A::Workload, Config = A::Config, Message = A::Message>,
    C: Role<Workload = A::Workload, Config = A::Config, Message = A::Message>,
{
    let _: Vec<NodeId> = Roles::<A, B>::nodes_of::<B>(ctx);
    let _: Option<&C> = node.as_role::<C>();
    node
}
