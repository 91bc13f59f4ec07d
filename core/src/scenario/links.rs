//! Links between nodes that a scenario lists itself, or takes from a CSV file.
//!
//! This module reads no file. The command line replaces the file's name by its pairs of nodes before the scenario is parsed.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::topology::Adjacency;

#[cfg(feature = "cli")]
mod table;

#[cfg(feature = "cli")]
pub use table::parse_csv;

/// Pairs of neighbours.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Links(Vec<[NodeId; 2]>);

impl Links {
    /// Returns the neighbours of each node.
    pub fn adjacency(&self, members: &Members) -> Adjacency {
        Adjacency::from_links(&self.0, members)
    }

    /// Returns the links that touch none of the `removed` nodes.
    pub fn without(&self, removed: &NodeSet) -> Links {
        let is_kept = |pair: &&[NodeId; 2]| !pair.iter().any(|node| removed.contains(*node));
        Links(self.0.iter().filter(is_kept).copied().collect())
    }

    /// Finds the first pair with an unknown node or a self-loop. Returns its path, relative to `edges`, and a description.
    pub(super) fn find_problem(&self, members: &Members) -> Option<(String, String)> {
        for (index, pair) in self.0.iter().enumerate() {
            let last_id = members.id_count() - 1;
            if let Some(column) = pair.iter().position(|node| node.0 > last_id) {
                let text = format!("there is no {}; the nodes are n0 to n{last_id}", pair[column]);
                return Some((format!("{index}.{column}"), text));
            }
            if pair[0] == pair[1] {
                return Some((index.to_string(), format!("{} cannot be its own neighbour", pair[0])));
            }
        }
        None
    }
}

/// Parses a node written as "n3" or "3".
fn parse_node(word: &str) -> Option<NodeId> {
    let digits = word.strip_prefix('n').unwrap_or(word);
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| digits.parse().ok().map(NodeId)).flatten()
}

impl Serialize for Links {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(|pair| pair.map(|node| node.to_string())))
    }
}

impl<'de> Deserialize<'de> for Links {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Links, D::Error> {
        let invalid = |name: &str| format!("`{name}` is no node; write pairs such as [\"n0\", \"n1\"]");
        let parse = |name: &str| parse_node(name).ok_or_else(|| de::Error::custom(invalid(name)));
        let mut pairs = Vec::new();
        for [a, b] in Vec::<[String; 2]>::deserialize(deserializer)? {
            pairs.push([parse(&a)?, parse(&b)?]);
        }
        Ok(Links(pairs))
    }
}

impl JsonSchema for Links {
    fn schema_name() -> Cow<'static, str> {
        "Links".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let node = json_schema!({ "type": "string", "pattern": "^n[0-9]+$" });
        let pair = json_schema!({ "type": "array", "items": node, "minItems": 2, "maxItems": 2 });
        json_schema!({ "type": ["array", "string"], "items": pair })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_nodes_and_self_loops_are_rejected() {
        let links = |text: &str| serde_json::from_str::<Links>(text);
        let members = Members::all(3);
        assert_eq!(links(r#"[["n0", "n1"]]"#).unwrap().find_problem(&members), None);
        let (path, text) = links(r#"[["n0", "n1"], ["n0", "n3"]]"#).unwrap().find_problem(&members).unwrap();
        assert_eq!((path.as_str(), text.as_str()), ("1.1", "there is no n3; the nodes are n0 to n2"));
        let (_, text) = links(r#"[["n1", "n1"]]"#).unwrap().find_problem(&members).unwrap();
        assert!(text.contains("its own neighbour"));
        assert!(links(r#"[["n0", "x"]]"#).is_err());
    }
}
