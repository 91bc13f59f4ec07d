//! Replaces the word "rest" by node names in faults and links that have the keys `from` and `to`. In one of these keys, "rest" means all
//! nodes that the other key does not name.
//!
//! The word is replaced before the document is parsed as a scenario, so no other code needs to know this word. "rest" in partitions is not
//! replaced here, because partitions can have more than two groups.

use std::borrow::Cow;

use super::document::Document;
use crate::base::id::{MAX_NODES, NodeId, NodeSet};

/// Replaces "rest" in `from` and `to` by all nodes that the opposite key does not name. If there are none, "rest" stays, and parsing reports an
/// error.
pub(super) fn expand_rest(document: &Document) -> Cow<'_, Document> {
    let exists = |path: &String| document.root().find(path).is_some();
    let faults = (0..).map(|index| format!("faults.{index}")).take_while(exists);
    let faults = faults.flat_map(|fault| ["cut", "hold", "link"].map(|kind| format!("{fault}.fault.{kind}")));
    let links = (0..).map(|index| format!("network.links.{index}")).take_while(exists);
    let path_pairs = faults.chain(links).flat_map(|path| {
        [("from", "to"), ("to", "from")]
            .map(|(side, opposite)| (format!("{path}.{side}"), format!("{path}.{opposite}")))
    });
    let edits = path_pairs.filter_map(|(side, opposite)| {
        let text = document.root().find(&side)?.json();
        let is_rest = text == r#""rest""# || text == r#"["rest"]"#;
        let rest = if is_rest { complement(document, &opposite)? } else { return None };
        Some((side, serde_json::to_string(&rest).expect("node names can be written as JSON")))
    });
    let edits: Vec<(String, String)> = edits.collect();
    if edits.is_empty() { Cow::Borrowed(document) } else { Cow::Owned(document.with_values(&edits)) }
}

/// Returns all nodes except those that the document names at a path. Returns `None` if no node remains or the document is invalid.
fn complement(document: &Document, path: &str) -> Option<NodeSet> {
    let named: NodeSet = document.get(path)?.ok()?;
    let count: u32 = document.get("nodes")?.ok().filter(|count| *count <= MAX_NODES)?;
    let mut is_named = vec![false; count as usize];
    for node in named.iter().take_while(|node| node.0 < MAX_NODES) {
        if let Some(flag) = is_named.get_mut(node.index()) {
            *flag = true;
        }
    }
    let rest = NodeSet::of((0..count).map(NodeId).filter(|node| !is_named[node.index()]));
    (!rest.is_empty()).then_some(rest)
}
