//! Shows the invariants of an inner node `R` its own part of a cluster of outer nodes `N`.

use std::any::{Any, TypeId};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use super::history::{Exposure, RoleHistory};
use super::{Check, ClusterState, Condition, HostedNodes, Invariant, InvariantKind, Invariants, View};
use crate::base::id::{Members, NodeId};
use crate::base::time::Time;
use crate::node::Node;

/// The ways from the outer nodes to the inner ones.
pub struct Projection<R: Node, N: Node> {
    pub as_node: fn(&N) -> Option<&R>,
    pub as_disk: fn(&N::Durable) -> Option<&R::Durable>,
    /// Returns the members that the conditions see.
    pub find_members: for<'a> fn(View<'a, N>) -> &'a Members,
    /// Returns whether a member has another type than `R`, if that can happen.
    pub is_foreign: Option<fn(View<'_, N>, NodeId) -> bool>,
}

/// What ends a condition that asks for the disk of a foreign node. Any answer could make it fail or panic.
struct ForeignDisk;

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
        if self.projection.is_foreign.is_some_and(|is_foreign| is_foreign(self.whole, node)) {
            resume_unwind(Box::new(ForeignDisk));
        }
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
    /// Returns invariants of the inner nodes as those of the outer ones, under their own names.
    pub fn project(&'static self, inner: Invariants<R>) -> Invariants<N> {
        let mut outer = Invariants::new();
        for Invariant { name, kind, check, .. } in inner.list {
            outer = match check {
                Check::Condition(holds) => outer.add(kind, name, self.project_condition(kind, holds)),
                Check::History(history) => {
                    outer.add_history(name, RoleHistory { history, as_role: self.as_node })
                }
            };
        }
        outer
    }

    /// Returns a condition on the outer nodes. To an `always` condition, foreign nodes seem to be down, as
    /// any node may be. Other conditions, and those that look at disks, wait until there are none.
    fn project_condition(
        &'static self,
        kind: InvariantKind,
        mut holds: Box<Condition<R>>,
    ) -> impl FnMut(View<'_, N>) -> Result<(), String> {
        let mut needs_all_nodes = kind != InvariantKind::Always;
        move |whole| {
            let members = (self.find_members)(whole);
            let inner = InnerCluster { whole, members, projection: self };
            let mut check = || holds(View { state: &inner, hosts: Some(&inner) });
            if self.is_foreign.is_none_or(|is_foreign| !members.iter().any(|id| is_foreign(whole, id))) {
                return check();
            }

            if !needs_all_nodes && members.iter().any(|id| inner.running(id).is_some()) {
                match catch_unwind(AssertUnwindSafe(check)) {
                    Ok(result) => return result,
                    Err(panic) if panic.is::<ForeignDisk>() => needs_all_nodes = true,
                    Err(panic) => resume_unwind(panic),
                }
            }
            // A skipped check breaks no invariant, and makes no `sometimes` condition hold.
            if kind == InvariantKind::Sometimes { Err(String::new()) } else { Ok(()) }
        }
    }
}
