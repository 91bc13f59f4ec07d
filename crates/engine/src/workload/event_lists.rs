//! Event collectors that keep all events, or none.

use super::EventCollector;
use crate::base::id::NodeId;
use crate::base::time::Time;

/// Collects all events, each with its time and its node.
impl<E: Clone> EventCollector<E> for Vec<(Time, NodeId, E)> {
    fn see(&mut self, time: Time, node: NodeId, event: &E) {
        self.push((time, node, event.clone()));
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }
}

/// Ignores all events.
impl<E> EventCollector<E> for () {
    fn see(&mut self, _: Time, _: NodeId, _: &E) {}

    fn snapshot(&self) -> Option<()> {
        Some(())
    }
}
