//! The names that a system file gives to its nodes, such as "db" and "app1".
//!
//! A command tests one system, so they are set once for the process. Only `Display` shows them. Files, traces and digests have ids, as
//! `Debug` and `Serialize` write them.

use std::sync::OnceLock;

use super::NodeId;

static LABELS: OnceLock<Vec<String>> = OnceLock::new();

/// Lets all later text for people call n0, n1 and so on by these names. Only the first call has an effect.
pub fn set_node_labels(labels: Vec<String>) {
    _ = LABELS.set(labels);
}

/// Returns the node that a host name stands for: one with this label, the first one of a role with this name, or an id such as "n3".
pub fn find_node_by_label(name: &str) -> Option<NodeId> {
    let labels = LABELS.get().map_or(&[][..], Vec::as_slice);
    let find = |name: &str| (0..).zip(labels).find(|(_, label)| *label == name).map(|(id, _)| NodeId(id));
    find(name).or_else(|| find(&format!("{name}0"))).or_else(|| name.parse().ok())
}

/// Returns the label of a node, if it has one.
pub fn label_of(node: NodeId) -> Option<&'static str> {
    LABELS.get()?.get(node.index()).map(String::as_str)
}
