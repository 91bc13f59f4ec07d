//! Checks that notice a run which cannot end, or a node which could not run as a process: livelocks, timer
//! storms, endless messages, handlers that hang, and payloads that cannot be serialized.
//!
//! They know no workload, and do not judge what the nodes answer.

pub(super) mod endless_exchanges;
pub(crate) mod handler_status;
pub(super) mod livelock;
mod quiescence;
pub(super) mod serialization_check;
pub(super) mod timer_storm;
