//! Which responses show that a node serves.

use crate::base::time::Time;
pub use crate::workload::recovery::describes_state;

/// When a node has last answered a request whose client had stopped waiting.
#[derive(Clone, Copy, Debug, Default)]
pub struct LateAnswers {
    /// Any result or refusal. It shows that the node is alive.
    pub any: Option<Time>,
    /// A result, or the refusal of a request of the load. It shows that the node works off its queue.
    pub progress: Option<Time>,
}
