//! Invariants: conditions on the states of all nodes, which hosts check while a cluster runs.
//! This module knows no host.

use std::any::Any;
use std::fmt;

use super::{Node, Role};
use crate::base::id::{Members, NodeId};
use crate::base::rounded::format_time;
use crate::base::text::printable;
use crate::base::time::Time;

/// The state of a cluster between two events.
pub trait ClusterState<N> {
    /// Returns the current virtual time.
    fn time(&self) -> Time;
    /// Returns all members of the cluster.
    fn members(&self) -> &Members;
    /// Returns a node, or `None` if it is down.
    fn running(&self, node: NodeId) -> Option<&N>;
    /// Returns a running node of any role, if `N` is only a part of the cluster.
    #[doc(hidden)]
    fn running_in_any_role(&self, _node: NodeId) -> Option<&dyn Any> {
        None
    }
}

/// The part of a cluster of `N` that has the role `R`.
struct RoleState<'a, N, R> {
    whole: View<'a, N>,
    as_role: fn(&N) -> Option<&R>,
}

impl<N: Node, R> ClusterState<R> for RoleState<'_, N, R> {
    fn time(&self) -> Time {
        self.whole.now()
    }

    fn members(&self) -> &Members {
        self.whole.members()
    }

    fn running(&self, node: NodeId) -> Option<&R> {
        self.whole.node(node).and_then(self.as_role)
    }

    fn running_in_any_role(&self, node: NodeId) -> Option<&dyn Any> {
        self.whole.node_in_any_role(node)
    }
}

/// A view of all nodes of a cluster between two events.
pub struct View<'a, N>(pub(crate) &'a dyn ClusterState<N>);

/// `Clone` is not derived, because a derived `Clone` would require that `N` is `Clone`.
impl<N> Clone for View<'_, N> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<N> Copy for View<'_, N> {}

impl<N> fmt::Debug for View<'_, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} nodes at {}", self.members().present_count(), self.now())
    }
}

impl<'a, N> View<'a, N> {
    /// Returns the current virtual time.
    pub fn now(self) -> Time {
        self.0.time()
    }

    /// Returns all members of the cluster.
    pub fn members(self) -> &'a Members {
        self.0.members()
    }

    /// Returns a node, or `None` if it is down.
    pub fn node(self, node: NodeId) -> Option<&'a N> {
        self.0.running(node)
    }

    /// Iterates over the nodes that are up. The invariants of a [`Role`] get only the nodes of that role.
    pub fn nodes(self) -> impl Iterator<Item = (NodeId, &'a N)> {
        self.members().iter().filter_map(move |id| Some((id, self.node(id)?)))
    }
}

impl<'a, N: Node> View<'a, N> {
    /// Iterates over the nodes of the role `R` that are up. With it, an invariant of one role can look at
    /// another.
    pub fn nodes_of<R: Role>(self) -> impl Iterator<Item = (NodeId, &'a R)> {
        self.members().iter().filter_map(move |id| Some((id, self.node_in_any_role(id)?.downcast_ref()?)))
    }

    fn node_in_any_role(self, node: NodeId) -> Option<&'a dyn Any> {
        self.node(node).map(N::as_any_role).or_else(|| self.0.running_in_any_role(node))
    }
}

/// The invariants of a protocol. See [`Node::invariants`](super::Node::invariants).
#[derive(Debug)]
pub struct Invariants<N>(Vec<Invariant<N>>);

/// What a condition returns: a `bool`, or a `Result<(), impl Display>` whose error says why the condition
/// does not hold.
pub trait Holds: sealed::IntoResult {}

impl Holds for bool {}
impl<E: fmt::Display> Holds for Result<(), E> {}
// A closure that only panics returns `!`, or `()` before edition 2024.
#[doc(hidden)]
impl Holds for sealed::Never {}
#[doc(hidden)]
impl Holds for () {}

mod sealed {
    /// The type `!`, which stable Rust can name only as the result of a function.
    pub(super) type Never = <fn() -> ! as Function>::Output;

    pub trait Function {
        type Output;
    }

    impl<T> Function for fn() -> T {
        type Output = T;
    }

    pub trait IntoResult {
        fn into_result(self) -> Result<(), String>;
    }

    impl IntoResult for bool {
        fn into_result(self) -> Result<(), String> {
            if self { Ok(()) } else { Err(String::new()) }
        }
    }

    impl<E: std::fmt::Display> IntoResult for Result<(), E> {
        fn into_result(self) -> Result<(), String> {
            self.map_err(|reason| reason.to_string())
        }
    }

    impl IntoResult for Never {
        fn into_result(self) -> Result<(), String> {
            self
        }
    }

    impl IntoResult for () {
        fn into_result(self) -> Result<(), String> {
            Err("its closure returns nothing; return a bool, without a `;` after it".to_owned())
        }
    }
}

/// An invariant that does not hold.
pub struct Violation {
    /// The name of the invariant.
    pub name: &'static str,
    /// When and why it does not hold.
    pub text: String,
    /// The reason that the condition has given, which may be empty.
    pub reason: String,
}

impl Violation {
    fn new(name: &'static str, when: &str, time: Time, reason: &str) -> Violation {
        let colon = if reason.is_empty() { "" } else { ": " };
        let reason = printable(reason);
        let time = format_time(time);
        let text = format!("the invariant \"{name}\" does not hold {when} at {time}{colon}{reason}");
        Violation { name, text, reason }
    }
}

/// A condition on the state of a cluster.
/// An error says why the condition does not hold, and is empty if no reason is given.
type Condition<N> = dyn FnMut(View<'_, N>) -> Result<(), String>;

struct Invariant<N> {
    name: &'static str,
    kind: InvariantKind,
    holds: Box<Condition<N>>,
    has_held: bool,
}

impl<N> fmt::Debug for Invariant<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.kind, self.name)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InvariantKind {
    Always,
    Eventually,
    Sometimes,
}

impl<N> Default for Invariants<N> {
    fn default() -> Invariants<N> {
        Invariants::new()
    }
}

impl<N> Invariants<N> {
    /// Returns an empty list of invariants.
    pub fn new() -> Invariants<N> {
        Invariants(Vec::new())
    }

    /// Adds a condition that must hold after every event.
    /// If the condition does not hold, the run fails at that instant, and `name` is the reason.
    ///
    /// The closure returns a `bool`, or a `Result` whose error [says why](Holds).
    /// The closure may keep state, for example to compare a node with the node's earlier state.
    /// Each run gets new closures.
    #[must_use]
    pub fn always<H: Holds>(self, name: &'static str, holds: impl FnMut(View<'_, N>) -> H + 'static) -> Self {
        self.add(InvariantKind::Always, name, holds)
    }

    /// Adds a condition that must hold at the end of the run, after the cluster has settled.
    /// If it does not hold then, the run waits longer, unless its `settle` is below the default.
    #[must_use]
    pub fn eventually<H: Holds>(
        self,
        name: &'static str,
        holds: impl FnMut(View<'_, N>) -> H + 'static,
    ) -> Self {
        self.add(InvariantKind::Eventually, name, holds)
    }

    /// Adds a condition that should hold at some time in some runs. A run never fails because of it. Reports
    /// over many seeds say in how many runs the condition held. If it held in none, they warn that the tests
    /// never reach the state that it describes.
    #[must_use]
    pub fn sometimes<H: Holds>(
        self,
        name: &'static str,
        holds: impl FnMut(View<'_, N>) -> H + 'static,
    ) -> Self {
        self.add(InvariantKind::Sometimes, name, holds)
    }

    /// Adds the invariants of the role `R`. They see only the nodes for which `as_role` returns a state.
    pub(super) fn with_role<R: Node>(mut self, as_role: fn(&N) -> Option<&R>) -> Self
    where
        N: Node,
    {
        for Invariant { name, kind, mut holds, .. } in R::invariants().0 {
            self = self.add(kind, name, move |whole| holds(View(&RoleState { whole, as_role })));
        }
        self
    }

    fn add<H: Holds>(
        mut self,
        kind: InvariantKind,
        name: &'static str,
        mut holds: impl FnMut(View<'_, N>) -> H + 'static,
    ) -> Self {
        let holds: Box<Condition<N>> = Box::new(move |view| holds(view).into_result());
        self.0.push(Invariant { name, kind, holds, has_held: false });
        self
    }

    /// Returns whether the list of invariants is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether any condition can make a run fail.
    #[doc(hidden)]
    pub fn can_fail(&self) -> bool {
        self.0.iter().any(|invariant| invariant.kind != InvariantKind::Sometimes)
    }

    /// Checks the cluster after an event. Returns the first `always` condition that does not hold.
    /// Also records which `sometimes` conditions hold for the first time, even after a violation.
    #[doc(hidden)]
    pub fn check(&mut self, state: &dyn ClusterState<N>) -> Option<Violation> {
        let mut violation = None;
        for invariant in &mut self.0 {
            let needs_check = match invariant.kind {
                InvariantKind::Always => violation.is_none(),
                InvariantKind::Sometimes => !invariant.has_held,
                InvariantKind::Eventually => false,
            };
            if !needs_check {
                continue;
            }

            let result = (invariant.holds)(View(state));
            invariant.has_held = result.is_ok();
            if let (InvariantKind::Always, Err(reason)) = (invariant.kind, result) {
                violation = Some(Violation::new(invariant.name, "after the event", state.time(), &reason));
            }
        }
        violation
    }

    /// Checks the cluster at the end of a run.
    /// Returns the first [`eventually`](Invariants::eventually) condition that does not hold.
    #[doc(hidden)]
    pub fn check_end(&mut self, state: &dyn ClusterState<N>) -> Option<Violation> {
        for invariant in &mut self.0 {
            if invariant.kind == InvariantKind::Eventually
                && let Err(reason) = (invariant.holds)(View(state))
            {
                return Some(Violation::new(invariant.name, "at the end of the run,", state.time(), &reason));
            }
        }
        None
    }

    /// Returns the [`sometimes`](Invariants::sometimes) conditions, and whether each of them has held.
    pub fn reached(&self) -> Vec<(&'static str, bool)> {
        let sometimes = self.0.iter().filter(|invariant| invariant.kind == InvariantKind::Sometimes);
        sometimes.map(|invariant| (invariant.name, invariant.has_held)).collect()
    }
}
