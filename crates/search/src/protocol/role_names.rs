//! The names of nodes with roles, for code that knows a protocol only as a [`Protocol`].

use std::borrow::Cow;

use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::roles::parse_roles;
use rumormill_engine::scenario::{MAX_NODES, Scenario};
use rumormill_node::base::id::labels::NodeLabels;
use serde_json::json;

use super::Protocol;

/// Returns the document with the `names` that the protocol's roles give, so that its faults and operations
/// can use them.
///
/// A document with other names, such as those of a graph, keeps them. So does one with errors, which are
/// reported when it is read.
pub fn with_role_names<'a>(protocol: &dyn Protocol, document: &'a Document) -> Cow<'a, Document> {
    match find_role_names(protocol, document) {
        Some(names) => Cow::Owned(document.with_values(&[("names".to_owned(), json!(names).to_string())])),
        None => Cow::Borrowed(document),
    }
}

/// Returns the names that the roles give, unless the document has other names or an error.
fn find_role_names(protocol: &dyn Protocol, document: &Document) -> Option<Vec<String>> {
    let layout = protocol.role_layout(&document.get("protocol")?.ok()?)?;
    let count: u32 = document.get("nodes")?.ok().filter(|count| *count <= MAX_NODES)?;
    let written: Vec<String> = document.get("names").unwrap_or(Ok(Vec::new())).ok()?;

    let has_other_names = !written.is_empty() && parse_roles(&written).is_empty();
    if has_other_names { None } else { Some(layout.to_names(count)) }
}

/// Calls the nodes by the names of their roles for as long as the result lives. Returns `None` if the
/// protocol has no roles.
pub fn show_role_names(protocol: &dyn Protocol, scenario: &Scenario) -> Option<NodeLabels> {
    protocol.role_layout(&scenario.protocol).map(|layout| NodeLabels::show(layout.to_names(scenario.nodes)))
}
