//! Checks that notice a run which cannot end, or a node which could not run as a process: livelocks, timer
//! storms, endless messages, handlers that hang, and payloads that cannot be serialized.
//!
//! They know no workload, and do not judge what the nodes answer.

use std::sync::Arc;

use rumormill_harness::handler_status::HandlerStatus;

use super::Sim;
use crate::node::Node;

pub(super) mod endless_exchanges;
pub(super) mod livelock;
mod quiescence;
pub(super) mod serialization_check;
pub(super) mod timer_storm;

impl<N: Node, W, P> Sim<'_, N, W, P> {
    /// Makes the simulation write to this status, which an earlier one may have used.
    pub fn report_handlers_to(&mut self, status: &Arc<HandlerStatus>) {
        status.reset();
        self.handler = Arc::clone(status);
        self.hosts.handler = Some(Arc::clone(status));
    }

    pub fn handler_status(&self) -> &HandlerStatus {
        &self.handler
    }
}
