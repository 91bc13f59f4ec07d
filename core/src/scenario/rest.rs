//! Expands "rest" in the `from` or `to` of a fault or link.
//! With three nodes, `"from": "n0", "to": "rest"` means to n1 and n2.
//!
//! The word is replaced before the document is parsed as a scenario, so no other code needs to know this
//! word. "rest" in partitions is not replaced here, because partitions can have more than two groups.

use std::borrow::Cow;

use super::document::{Document, Item};
use crate::base::id::{MAX_NODES, NodeId, NodeSet};

/// Replaces "rest" in `from` or `to` by all nodes that the other key does not name.
/// If there are none, "rest" stays and fails to parse.
pub(super) fn expand_rest(document: &Document) -> Cow<'_, Document> {
    let exists = |path: &String| document.root().find(path).is_some();
    let mut link_paths = Vec::new();
    for fault in (0..).map(|index| format!("faults.{index}")).take_while(exists) {
        link_paths.extend(["cut", "hold", "link"].map(|kind| format!("{fault}.fault.{kind}")));
    }

    link_paths.extend((0..).map(|index| format!("network.links.{index}")).take_while(exists));
    let mut edits = Vec::new();
    for link in &link_paths {
        for (key, opposite_key) in [("from", "to"), ("to", "from")] {
            let path = format!("{link}.{key}");
            if let Some(r#""rest""# | r#"["rest"]"#) = document.root().find(&path).map(Item::json).as_deref()
                && let Some(ranges) = complement(document, &format!("{link}.{opposite_key}"))
            {
                edits
                    .push((path, serde_json::to_string(&ranges).expect("node names can be written as JSON")));
            }
        }
    }

    if edits.is_empty() { Cow::Borrowed(document) } else { Cow::Owned(document.with_values(&edits)) }
}

/// Returns all nodes except those that the document names at a path, as ranges such as "n1..n4".
/// Returns `None` if no node remains or the document is invalid.
fn complement(document: &Document, path: &str) -> Option<Vec<String>> {
    let named: NodeSet = document.get(path)?.ok()?;
    let count: u32 = document.get("nodes")?.ok().filter(|count| *count <= MAX_NODES)?;
    let mut named: Vec<(NodeId, NodeId)> = named.ranges().filter(|(first, _)| first.0 < count).collect();
    named.sort_unstable();
    named.push((NodeId(count), NodeId(count)));

    let mut rest = Vec::new();
    let mut next = 0;
    for (first, last) in named {
        if next < first.0 {
            rest.push(format!("n{next}..n{}", first.0 - 1));
        }
        next = next.max(last.0 + 1);
    }

    (!rest.is_empty()).then_some(rest)
}
