//! Models of Maelstrom's timing: the stdout pipe of each process, the deliverer of each node, and the bounded
//! queues of killed and suspended processes.
//!
//! They know no type of node. `messages.rs` passes messages through them.

pub mod backlog;
pub mod deliverer;
pub(super) mod pipes;
