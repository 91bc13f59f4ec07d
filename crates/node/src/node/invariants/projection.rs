//! Shows the invariants of an inner node `R` its own part of a cluster of outer nodes `N`.

use std::any::{Any, TypeId};

use super::history::{Exposure, RoleHistory};
use super::{Check, ClusterState, HostedNodes, Invariant, InvariantKind, Invariants, View};
use crate::base::id::{Members, NodeId};
use crate::base::time::Time;
use crate::node::Node;

/// The ways from the outer nodes to the inner ones.
pub struct Projection<R: Node, N: Node> {
    pub as_node: fn(&N) -> Option<&R>,
    pub as_disk: fn(&N::Durable) -> Option<&R::Durable>,
    /// Returns the members that the conditions see, or `None` while these cannot be checked.
    pub find_members: for<'a> fn(View<'a, N>) -> Option<&'a Members>,
}

/// The inner nodes of a cluster.
struct InnerCluster<'a, R: Node, N: Node> {
    whole: View<'a, N>,
    members: &'a Members,
    projection: &'a Projection<R, N>,
}

impl<R: Node, N: Node> ClusterState<R> for InnerCluster<'_, R, N> {
    fn time(&self) -> Time {
        self.whole.now()
    }

    fn members(&self) -> &Members {
        self.members
    }

    fn running(&self, node: NodeId) -> Option<&R> {
        self.whole.node(node).and_then(self.projection.as_node)
    }
}

impl<R: Node, N: Node> HostedNodes for InnerCluster<'_, R, N> {
    fn find_disk(&self, node: NodeId, role: TypeId) -> Option<&dyn Any> {
        if role == TypeId::of::<R>() {
            return Some((self.projection.as_disk)(self.whole.down_node(node)?)?);
        }
        self.whole.hosts?.find_disk(node, role)
    }

    fn exposure(&self) -> Exposure {
        self.whole.hosts.map_or_default(HostedNodes::exposure)
    }
}

impl<R: Node, N: Node> Projection<R, N> {
    /// Adds the invariants of `R` to a list, under their own names.
    pub fn add_invariants(&'static self, mut outer: Invariants<N>) -> Invariants<N> {
        for Invariant { name, kind, check, .. } in R::invariants().list {
            outer = match check {
                Check::Condition(mut holds) => outer.add(kind, name, move |whole| {
                    let Some(members) = (self.find_members)(whole) else {
                        // A skipped check breaks no invariant, and makes no `sometimes` condition hold.
                        return if kind == InvariantKind::Sometimes { Err(String::new()) } else { Ok(()) };
                    };
                    let inner = InnerCluster { whole, members, projection: self };
                    holds(View { state: &inner, hosts: Some(&inner) })
                }),
                Check::History(history) => {
                    outer.add_history(name, RoleHistory { history, as_role: self.as_node })
                }
            };
        }
        outer
    }
}
