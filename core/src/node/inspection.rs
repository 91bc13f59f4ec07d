//! Takes the state that a node [offers](Node::inspect_state), in a form that does not depend on the node's
//! type.

use std::any::TypeId;
use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::Value as Json;

use super::Node;

/// The state of a node as JSON.
#[derive(Clone, Debug)]
pub struct InspectedState {
    pub(crate) json: Json,
    /// The type of the node, or of its role.
    pub(crate) role: TypeId,
}

impl InspectedState {
    /// Inspects a node. An error or a panic becomes the state, because looking at a run must not change it.
    pub(crate) fn of<N: Node>(node: &N) -> InspectedState {
        let json = match catch_unwind(AssertUnwindSafe(|| serde_json::to_value(node.inspect_state()))) {
            Ok(Ok(state)) => state,
            Ok(Err(error)) => Json::from(format!("inspect_state is not JSON: {error}")),
            Err(_) => Json::from("inspect_state has panicked"),
        };
        InspectedState { json, role: node.as_any_role().type_id() }
    }
}

/// Returns a node's data as JSON, or as the text of `Debug` if it has no such form. A panic gives `null`.
pub(crate) fn to_json(data: &impl super::Data) -> Json {
    let convert = || serde_json::to_value(data).unwrap_or_else(|_| Json::from(format!("{data:?}")));
    catch_unwind(AssertUnwindSafe(convert)).unwrap_or_default()
}

/// Returns whether nodes of this type offer a state: the default, `()`, has no size.
/// As a constant, this costs other nodes nothing.
pub(crate) const fn offers_state<N: Node>() -> bool {
    const fn size_of_result<A, R>(_: &impl Fn(A) -> R) -> usize {
        size_of::<R>()
    }
    size_of_result(&N::inspect_state) > 0
}
