//! Which responses show that a node serves.

use crate::base::time::Time;
use crate::node::ErrorCode;

/// When a node has last answered a request whose client had stopped waiting.
#[derive(Clone, Copy, Debug, Default)]
pub struct LateAnswers {
    /// Any result or refusal. It shows that the node is alive.
    pub(crate) any: Option<Time>,
    /// A result, or the refusal of a request of the load. It shows that the node works off its queue.
    pub(crate) progress: Option<Time>,
}

/// Returns whether an error is an answer in its own right, such as "the key does not exist".
pub fn describes_state(code: ErrorCode) -> bool {
    [ErrorCode::KeyDoesNotExist, ErrorCode::KeyAlreadyExists, ErrorCode::PreconditionFailed].contains(&code)
}
