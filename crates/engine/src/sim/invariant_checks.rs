//! Checks the invariants of the nodes after each handler, and after each other event.
//!
//! The simulator does this itself, because one event can run many handlers, as when a node resumes. The first
//! violation stops the simulation at once: the rest of that event is skipped. What that means for a run is
//! left to the caller.

use std::any::{Any, TypeId};
use std::cell::{Cell, OnceCell, RefCell};

use rumormill_node::node::ambient::{ambient_values_at, begin_ambient};
use rumormill_node::node::invariants::checks::{
    check_changes, check_eventually, find_unfinished_invariant, note_outage, view_of,
};
use rumormill_node::node::invariants::history::{Exposure, StateLoss};
use rumormill_node::node::invariants::{ChangedNodes, HostedNodes};
use rumormill_node::node::roles::layout::{RoleLayout, find_role_disk};

use super::host::NodeState;
use super::{Programs, Sim};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::time::Time;
use crate::node::{ClusterState, EventOf, Invariants, Node, View, Violation};
use crate::workload::EventCollector;

pub(super) mod outputs;

use outputs::Outputs;

/// The invariants of a simulation. Its fields are cells, because a check borrows the whole simulator.
pub(super) struct InvariantChecks<N: Node> {
    invariants: RefCell<Invariants<N>>,
    /// The number of events at the last check. `None` before the first one.
    checked_events: Cell<Option<u64>>,
    violation: OnceCell<Violation>,
    pub(super) outputs: Outputs<N::Timer>,
}

/// A cluster without the nodes that are gone forever. One that is cut off still runs, but cannot converge.
struct RemainingNodes<'a, N> {
    cluster: &'a dyn ClusterState<N>,
    gone: &'a NodeSet,
}

impl<N> ClusterState<N> for RemainingNodes<'_, N> {
    fn time(&self) -> Time {
        self.cluster.time()
    }

    fn members(&self) -> &Members {
        self.cluster.members()
    }

    fn running(&self, node: NodeId) -> Option<&N> {
        if self.gone.contains(node) { None } else { self.cluster.running(node) }
    }
}

impl<N: Node, W, P> HostedNodes for Sim<'_, N, W, P> {
    fn find_disk(&self, node: NodeId, role: TypeId) -> Option<&dyn Any> {
        if !self.env.members.contains(node) {
            return None;
        }
        let NodeState::Down(disk) = &self.hosts[node.index()].state else { return None };
        if role == TypeId::of::<N>() {
            return Some(disk);
        }
        find_role_disk(&RoleLayout::of::<N>(&self.config)?, node, role, disk)
    }

    fn exposure(&self) -> Exposure {
        self.invariant_checks.as_ref().map_or_default(|checks| checks.outputs.exposure)
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Checks these invariants from now on, in place of any earlier ones.
    pub fn attach_invariants(&mut self, invariants: Invariants<N>) {
        self.invariant_checks = None;
        if !invariants.is_empty() {
            self.invariant_checks = Some(Box::new(InvariantChecks {
                invariants: RefCell::new(invariants),
                checked_events: Cell::new(None),
                violation: OnceCell::new(),
                outputs: Outputs::new(),
            }));
        }
    }

    /// Returns whether it checks any invariant that can fail.
    pub fn can_break_invariant(&self) -> bool {
        self.invariant_checks.as_ref().is_some_and(|checks| checks.invariants.borrow().can_fail())
    }

    /// Continues the checks of another simulation, whose handlers this one has repeated.
    pub fn take_invariants_from(&mut self, other: &mut Sim<'_, N, W, P>) {
        self.invariant_checks = other.invariant_checks.take();
        if let Some(checks) = &mut self.invariant_checks {
            checks.checked_events.set(None);
            checks.violation.take();
        }
    }

    /// Tells the invariants that the message which was just counted has not left any node.
    pub(super) fn exclude_from_outputs(&mut self) {
        if let Some(checks) = &mut self.invariant_checks {
            checks.outputs.exclude_message();
        }
    }

    /// Ends the checks, and returns the invariants with all that they remember.
    pub fn detach_invariants(&mut self) -> Invariants<N> {
        self.invariant_checks.take().map_or_default(|checks| checks.invariants.into_inner())
    }

    /// Returns the view that invariants have of the cluster.
    pub fn to_view(&self) -> View<'_, N> {
        view_of(self, self)
    }

    /// Returns the broken invariant that has stopped the simulation.
    pub fn violation(&self) -> Option<&Violation> {
        self.invariant_checks.as_ref()?.violation.get()
    }

    /// Returns whether an invariant is broken, so that no further handler may run.
    pub fn is_stopped(&self) -> bool {
        self.violation().is_some()
    }

    /// Returns the name of the invariant that has panicked, if the last check has ended that way.
    pub fn find_panicked_invariant(&self) -> Option<&'static str> {
        find_unfinished_invariant(&self.invariant_checks.as_ref()?.invariants.borrow())
    }

    /// Returns the `sometimes` conditions, and whether each of them has held.
    pub fn list_reached(&self) -> Vec<(&'static str, bool)> {
        self.invariant_checks.as_ref().map_or_else(Vec::new, |checks| checks.invariants.borrow().reached())
    }

    /// Lets `eventually` invariants see these nodes as if they were down.
    pub fn set_gone_nodes(&mut self, nodes: NodeSet) {
        self.gone_nodes = nodes;
    }

    /// Returns the first `eventually` invariant that does not hold now.
    pub fn check_end(&self) -> Option<Violation> {
        let checks = self.invariant_checks.as_ref()?;
        let _ambient = begin_ambient::<N>(|| ambient_values_at(self.now, 0, self.env.start_date));
        let remaining = RemainingNodes { cluster: self, gone: &self.gone_nodes };
        check_eventually(&mut checks.invariants.borrow_mut(), view_of(&remaining, self))
    }

    /// Checks the invariants after a handler of this node, or after the part of one that follows a sync.
    ///
    /// The first starts of all nodes are checked together, so that no invariant sees half of a new cluster.
    /// That hides no state, because each node runs only one handler then.
    #[inline(always)]
    pub(super) fn check_after_handler(&mut self, id: NodeId) {
        if self.invariant_checks.is_some() && self.has_started {
            self.check_invariants(ChangedNodes::One(id));
        }
    }

    /// Checks the invariants after an event, unless nothing has happened since the last check.
    ///
    /// This also covers the fast path of messages, which has no check of its own, so that nodes without
    /// invariants pay nothing there. Such a delivery is a whole event with one handler.
    pub fn check_after_event(&mut self) {
        let Some(checks) = &self.invariant_checks else { return };
        let call = self.handler.latest_call();
        match checks.checked_events.get() {
            None => self.check_invariants(ChangedNodes::All),
            Some(checked) if checked == self.counters.events => {}
            Some(checked) if checked < call.events => self.check_invariants(ChangedNodes::One(call.node)),
            Some(_) => self.check_invariants(ChangedNodes::None),
        }
    }

    #[inline(never)]
    fn check_invariants(&mut self, changed: ChangedNodes) {
        if let Some(checks) = &mut self.invariant_checks {
            checks.outputs.end_handler(self.counters.sent + self.counters.answers);
        }

        let Some(checks) = &self.invariant_checks else { return };
        if self.is_stopped() {
            return;
        }

        // The first check gives the invariants about history the state of every node.
        let is_first = checks.checked_events.replace(Some(self.counters.events)).is_none();
        let changed = if is_first { ChangedNodes::All } else { changed };

        let _ambient = begin_ambient::<N>(|| ambient_values_at(self.now, 0, self.env.start_date));
        let violation = check_changes(&mut checks.invariants.borrow_mut(), self.to_view(), changed);
        if let Some(violation) = violation {
            _ = checks.violation.set(violation);
            // This ends the event loop, also after a tick, which counts as no event.
            self.bounds.max_events = 0;
        }
    }

    /// Tells the invariants about history that a node has gone down, or has been wiped while it was down.
    pub(super) fn report_outage(&mut self, id: NodeId, loss: StateLoss) {
        if let Some(checks) = &mut self.invariant_checks {
            checks.outputs.note_outage(id);
            note_outage(checks.invariants.get_mut(), id, loss);
        }
    }
}
