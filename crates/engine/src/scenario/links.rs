//! Links between nodes that a scenario lists itself, each with or without a latency.
//!
//! This module reads no file.
//! The command line replaces the name of a file by its links before the scenario is parsed.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::time::Span;
use crate::base::topology::Adjacency;

/// Pairs of neighbours.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Links(pub(crate) Vec<Link>);

/// Two neighbours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Link {
    pub ends: [NodeId; 2],
    /// The time that a message takes in each direction.
    /// If `None`, that of the regions or of the network applies.
    pub latency: Option<Span>,
}

impl Link {
    /// Returns the link as a file has it, such as `["n0", "n1", "80ms"]`.
    fn words(&self) -> Vec<String> {
        let [a, b] = self.ends;
        let mut words = vec![format!("{a:?}"), format!("{b:?}")];
        if let Some(latency) = self.latency {
            words.push(latency.to_string());
        }
        words
    }
}

impl Links {
    /// Returns the links between these pairs of nodes, each with its latency, if it has one.
    pub fn from_pairs(pairs: impl IntoIterator<Item = ([NodeId; 2], Option<Span>)>) -> Links {
        Links(pairs.into_iter().map(|(ends, latency)| Link { ends, latency }).collect())
    }

    /// Returns the latency of each link, if it has one.
    pub fn list_latencies(&self) -> Vec<Option<Span>> {
        self.0.iter().map(|link| link.latency).collect()
    }

    /// Returns the neighbours of each node.
    pub fn adjacency(&self, members: &Members) -> Adjacency {
        Adjacency::from_links(&self.0.iter().map(|link| link.ends).collect::<Vec<_>>(), members)
    }

    /// Returns the links that touch none of the `removed` nodes.
    pub fn without(&self, removed: &NodeSet) -> Links {
        let mut links = self.0.clone();
        links.retain(|link| !link.ends.iter().any(|node| removed.contains(*node)));
        Links(links)
    }

    /// Returns the links that have a latency.
    pub fn latencies(&self) -> impl Iterator<Item = ([NodeId; 2], Span)> {
        self.0.iter().filter_map(|link| Some((link.ends, link.latency?)))
    }

    pub fn without_latencies(&self) -> Links {
        Links(self.0.iter().map(|link| Link { latency: None, ..*link }).collect())
    }

    /// Finds the first pair with an unknown node or a self-loop.
    /// Returns its path, relative to `edges`, and a description.
    pub(super) fn find_problem(&self, members: &Members) -> Option<(String, String)> {
        for (index, Link { ends: pair, .. }) in self.0.iter().enumerate() {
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
    let digits = word.trim_prefix('n');
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    digits.parse().ok().map(NodeId)
}

impl Serialize for Links {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(Link::words))
    }
}

impl<'de> Deserialize<'de> for Links {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Links, D::Error> {
        Vec::deserialize(deserializer).map(Links)
    }
}

impl<'de> Deserialize<'de> for Link {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Link, D::Error> {
        const ADVICE: &str = r#"write links such as ["n0", "n1"], or ["n0", "n1", "80ms"] with a latency"#;

        let words = Vec::<String>::deserialize(deserializer)?;
        let latency = match words.as_slice() {
            [_, _] => None,
            [_, _, latency] => Some(latency.parse().map_err(de::Error::custom)?),
            _ => return Err(de::Error::custom(format!("this list has length {}; {ADVICE}", words.len()))),
        };

        match (parse_node(&words[0]), parse_node(&words[1])) {
            (Some(a), Some(b)) => Ok(Link { ends: [a, b], latency }),
            (None, _) => Err(de::Error::custom(format!("`{}` is no node; {ADVICE}", words[0]))),
            (_, None) => Err(de::Error::custom(format!("`{}` is no node; {ADVICE}", words[1]))),
        }
    }
}

impl JsonSchema for Links {
    fn schema_name() -> Cow<'static, str> {
        "Links".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let word = json_schema!({ "type": "string" });
        let link = json_schema!({ "type": "array", "items": word, "minItems": 2, "maxItems": 3 });
        json_schema!({ "type": ["array", "string", "object"], "items": link })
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
        for text in [r#"[["n0", "x"]]"#, r#"[["n0"]]"#, r#"[["n0", "n1", "n2"]]"#] {
            assert!(links(text).is_err(), "{text}");
        }
    }
}
