//! Which responses show that a node serves.

use crate::node::ErrorCode;

/// Returns whether an error is an answer in its own right, such as "the key does not exist".
pub fn describes_state(code: ErrorCode) -> bool {
    [ErrorCode::KeyDoesNotExist, ErrorCode::KeyAlreadyExists, ErrorCode::PreconditionFailed].contains(&code)
}
