//! Recognizes zero values such as 0 and "", which nodes may return instead of null for a key that was never
//! written.

use crate::base::value::Value;

/// Returns whether a value is the default of a common type, such as 0 or an empty string.
pub(super) fn is_default(value: &Value) -> bool {
    let text = value.text();
    ["0", "0.0", "-0", "-0.0", "-1", "\"\"", "false", "[]", "{}"].contains(&text.as_ref())
}
