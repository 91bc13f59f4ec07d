//! Names that stand for nodes: those of regions and roles, and those that `names` gives to single nodes.
//!
//! They are replaced by their nodes before the document is parsed as a scenario, so the simulator knows only
//! n0, n1 and so on.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::document::Document;
use super::file::ANCHORS_KEY;
use super::roles::parse_roles;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Span;

/// Words of faults that are not replaced, even if a node has such a name.
const KEYWORDS: [&str; 7] = ["rest", "ever", "halves", "ring", "isolate-one", "minority-third", "bridge"];

/// Keys of faults whose text is never a node.
const KEYS_WITHOUT_NODES: [&str; 7] = ["name", "direction", "during", "fault", "on", "cut", "error"];

/// Returns what a text is replaced by: a node, or a list of nodes.
type Meanings<'a> = &'a dyn Fn(&str) -> Option<Value>;

/// Checks that there are no more names than nodes, and that no name occurs twice.
/// Returns the index of the offending name and a description, or `None` if the names are valid.
pub(super) fn find_problem(names: &[String], node_count: u32) -> Option<(usize, String)> {
    if names.len() > node_count as usize {
        let text = format!("there are {} names, but `nodes` is {node_count}", names.len());
        return Some((node_count as usize, text));
    }
    let mut seen = BTreeSet::new();
    let index = names.iter().position(|name| !seen.insert(name))?;
    Some((index, format!("two nodes have the name `{}`", names[index])))
}

/// Returns the document with the names of nodes, roles and regions replaced by ids such as "n0".
/// If a name has several meanings, a region wins over a role, and a role over a node.
pub(super) fn expand_names(document: &Document) -> Cow<'_, Document> {
    let names = read_names(document);
    let mut meanings = BTreeMap::new();
    for (id, name) in (0..).zip(&names) {
        if is_usable_name(name) {
            meanings.insert(name.clone(), json!(format!("{:?}", NodeId(id))));
        }
    }

    // First pass: the values in which only single nodes can be named. It must come first, because the nodes
    // of the regions are read from its result.
    let mut document = Cow::Borrowed(document);
    if !meanings.is_empty() {
        let mut paths = vec!["regions.nodes".to_owned(), "edges".to_owned()];
        paths.extend(list_single_nodes(&document));
        replace_names(&mut document, &paths, &|name| meanings.get(name).cloned());
    }

    // Add the names of sets of nodes. A later meaning replaces an earlier one.
    for (role, nodes) in parse_roles(&names) {
        if is_usable_name(role) {
            meanings.insert(role.to_owned(), json!(nodes));
        }
    }

    for path in ["system.roles", "regions.nodes"] {
        let sets: BTreeMap<String, NodeSet> = document.get(path).and_then(Result::ok).unwrap_or_default();
        meanings.extend(sets.into_iter().map(|(name, nodes)| (name, json!(nodes))));
    }

    // Second pass: the values in which sets can be named, too.
    if !meanings.is_empty() {
        let paths = ["faults", "network.links", "groups", "absent"].map(str::to_owned);
        replace_names(&mut document, &paths, &|name| meanings.get(name).cloned());
    }
    document
}

/// Returns whether a name can stand for a node, because it means nothing else in a fault.
pub fn is_usable_name(name: &str) -> bool {
    !KEYWORDS.contains(&name) && name.parse::<NodeSet>().is_err() && name.parse::<Span>().is_err()
}

/// Returns a document in which faults, operations and anchors call the nodes by their `names`.
pub fn with_node_names(document: &Document) -> Document {
    let names = read_names(document);
    let mut paths = vec!["faults".to_owned(), "network.links".to_owned(), "absent".to_owned()];
    paths.extend(list_single_nodes(document));

    let mut document = Cow::Borrowed(document);
    replace_names(&mut document, &paths, &|text| to_names(text, &names));
    document.into_owned()
}

/// Returns the value of the key `names`, or nothing if it is missing or invalid.
fn read_names(document: &Document) -> Vec<String> {
    document.get("names").and_then(Result::ok).unwrap_or_default()
}

/// Returns the names of the nodes in a text such as "n0..n2": a string for one node, or else a list.
/// Returns `None` if the text is not a set of nodes, or if one of the nodes has no name.
fn to_names(text: &str, names: &[String]) -> Option<Value> {
    let nodes = text.parse::<NodeSet>().ok()?;
    let mut found = Vec::new();
    for node in nodes.iter() {
        found.push(names.get(node.index())?);
    }

    match found[..] {
        [name] => Some(json!(name)),
        _ => Some(json!(found)),
    }
}

/// Replaces the names in the values at these paths.
fn replace_names(document: &mut Cow<'_, Document>, paths: &[String], meanings: Meanings<'_>) {
    let mut changes = Vec::new();
    for path in paths {
        let value = document.root().find(path).and_then(|item| serde_json::from_str(&item.json()).ok());
        if let Some(value) = value {
            collect_replacements(&value, path, meanings, &mut changes);
        }
    }

    if !changes.is_empty() {
        *document = Cow::Owned(document.with_values(&changes));
    }
}

/// Returns the path of the key `node` of each operation and anchor, such as "operations.0.node".
/// Names are replaced only in that key, because the other strings of these entries are the user's data.
fn list_single_nodes(document: &Document) -> Vec<String> {
    let mut paths = Vec::new();
    for list in ["operations", ANCHORS_KEY] {
        let candidates = (0..).map(|index| format!("{list}.{index}.node"));
        paths.extend(candidates.take_while(|path| document.root().find(path).is_some()));
    }
    paths
}

/// Replaces each name in a list by its nodes. The list stays flat.
fn expand_list(items: &[Value], meanings: Meanings<'_>) -> Value {
    let mut expanded = Vec::new();
    for item in items {
        match item.as_str().and_then(meanings) {
            Some(Value::Array(nodes)) => expanded.extend(nodes),
            Some(node) => expanded.push(node),
            None => expanded.push(item.clone()),
        }
    }
    Value::Array(expanded)
}

/// Finds names in `value` recursively.
/// For each value that contains one, appends its path and its expanded JSON to `changes`.
fn collect_replacements(
    value: &Value,
    path: &str,
    meanings: Meanings<'_>,
    changes: &mut Vec<(String, String)>,
) {
    match value {
        Value::String(text) => {
            if let Some(nodes) = meanings(text) {
                changes.push((path.to_owned(), nodes.to_string()));
            }
        }
        Value::Array(items) if items.iter().any(|item| item.as_str().and_then(meanings).is_some()) => {
            changes.push((path.to_owned(), expand_list(items, meanings).to_string()));
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                collect_replacements(item, &format!("{path}.{index}"), meanings, changes);
            }
        }
        Value::Object(fields) => {
            for (key, item) in fields {
                if item.is_string() && KEYS_WITHOUT_NODES.contains(&key.as_str()) {
                    continue;
                }
                collect_replacements(item, &format!("{path}.{key}"), meanings, changes);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
