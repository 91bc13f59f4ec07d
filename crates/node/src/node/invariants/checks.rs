//! The calls with which the simulator checks invariants.
//! They are functions, because users could call any public method of [`Invariants`].

use super::history::StateLoss;
use super::{ChangedNodes, ClusterState, Holds, HostedNodes, Invariants, View, Violation};
use crate::base::id::NodeId;

/// Returns the view that invariants have of a cluster.
pub fn view_of<'a, N>(state: &'a dyn ClusterState<N>, hosts: &'a dyn HostedNodes) -> View<'a, N> {
    View { state, hosts: Some(hosts) }
}

/// Returns the first invariant that must always hold, but does not.
pub fn check_changes<N>(
    invariants: &mut Invariants<N>,
    view: View<'_, N>,
    changed: ChangedNodes,
) -> Option<Violation> {
    invariants.check_changes(view, changed)
}

/// Returns the first `eventually` invariant that does not hold.
pub fn check_eventually<N>(invariants: &mut Invariants<N>, view: View<'_, N>) -> Option<Violation> {
    invariants.check_eventually(view)
}

/// Tells the invariants about history that a node has gone down.
pub fn note_outage<N>(invariants: &mut Invariants<N>, id: NodeId, loss: StateLoss) {
    invariants.note_outage(id, loss);
}

/// Returns the name of the invariant whose check has not returned.
pub fn find_unfinished_invariant<N>(invariants: &Invariants<N>) -> Option<&'static str> {
    invariants.unfinished
}

/// Returns the invariants of both lists.
pub fn join_invariants<N>(mut first: Invariants<N>, second: Invariants<N>) -> Invariants<N> {
    first.list.extend(second.list);
    first
}

/// Returns the names of the invariants that never compare one version of an upgrade with the other.
pub fn list_unshared<N>(invariants: &Invariants<N>) -> &[&'static str] {
    &invariants.unshared
}

/// Returns what a condition has returned. An error says why it does not hold, and may be empty.
pub fn to_result(holds: impl Holds) -> Result<(), String> {
    holds.into_result()
}
