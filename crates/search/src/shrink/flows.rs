//! Removes the tail of a flow: a request of the built-in HTTP client that lists further requests in `then`.
//!
//! Only a tail can go, because a request may use values from the responses before it.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::scenario::document::Raw;
use serde_json::value::RawValue;

/// Returns the request with each shorter prefix of its `then` list, the shortest first.
///
/// For `then: [b, c]`, these are the request without `then`, and with `then: [b]`. The result is empty unless
/// the request has both `http` and `then`.
pub(super) fn list_shorter_flows(request: &Raw) -> Vec<Raw> {
    let mut fields: IndexMap<String, &RawValue> = serde_json::from_str(&request.0).unwrap_or_default();
    let Some(tail) = fields.shift_remove("then") else { return Vec::new() };
    if !fields.contains_key("http") {
        return Vec::new();
    }

    let tail: Vec<&RawValue> = serde_json::from_str(tail.get()).unwrap_or_default();
    let first = serde_json::to_string(&fields).expect("the fields are JSON");
    // Without its closing brace, the object can take `then` as its last field.
    let unclosed = &first[..first.len() - 1];

    let mut flows = Vec::new();
    for length in 0..tail.len() {
        if length == 0 {
            flows.push(Raw(first.clone()));
        } else {
            let kept = serde_json::to_string(&tail[..length]).expect("the requests are JSON");
            flows.push(Raw(format!("{unclosed},\"then\":{kept}}}")));
        }
    }
    flows
}
