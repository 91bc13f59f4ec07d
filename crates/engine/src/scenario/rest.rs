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
    let mut edits = Vec::new();
    for link in list_link_paths(document) {
        for (key, opposite_key) in [("from", "to"), ("to", "from")] {
            let path = format!("{link}.{key}");
            if document.root().find(&path).is_some_and(is_rest)
                && let Some(ranges) = complement(document, &format!("{link}.{opposite_key}"))
            {
                let json = serde_json::to_string(&ranges).expect("node names can be written as JSON");
                edits.push((path, json));
            }
        }
    }

    if edits.is_empty() { Cow::Borrowed(document) } else { Cow::Owned(document.with_values(&edits)) }
}

/// Returns the paths at which an object with `from` and `to` may be.
fn list_link_paths(document: &Document) -> Vec<String> {
    let mut paths = Vec::new();
    for fault in list_entry_paths(document, "faults") {
        for kind in ["cut", "hold", "link"] {
            paths.push(format!("{fault}.fault.{kind}"));
        }
    }
    paths.extend(list_entry_paths(document, "network.links"));
    paths
}

/// Returns the path of each entry of the list at a path.
fn list_entry_paths(document: &Document, list: &str) -> Vec<String> {
    let paths = (0..).map(|index| format!("{list}.{index}"));
    paths.take_while(|path| document.root().find(path).is_some()).collect()
}

fn is_rest(item: &Item) -> bool {
    matches!(item.json().as_str(), r#""rest""# | r#"["rest"]"#)
}

/// Returns all nodes except those that the document names at a path, as ranges such as "n1..n4".
/// Returns `None` if no node remains or the document is invalid.
fn complement(document: &Document, path: &str) -> Option<Vec<String>> {
    let named: NodeSet = document.get(path)?.ok()?;
    let count: u32 = document.get("nodes")?.ok().filter(|count| *count <= MAX_NODES)?;
    let mut named: Vec<(NodeId, NodeId)> = named.ranges().filter(|(first, _)| first.0 < count).collect();
    named.sort_unstable();
    // The result is the gap before each range. This sentinel adds the gap after the last one.
    named.push((NodeId(count), NodeId(count)));

    let mut rest = Vec::new();
    let mut next = 0;
    for (first, last) in named {
        if next < first.0 {
            rest.push(format!("n{next}..n{}", first.0 - 1));
        }
        next = next.max(last.0 + 1);
    }

    if rest.is_empty() { None } else { Some(rest) }
}
