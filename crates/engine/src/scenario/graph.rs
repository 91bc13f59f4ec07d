//! The neighbour graph of a scenario: the listed `edges`, or else its topology, which may be drawn from
//! `topology_seed`.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::Scenario;
use crate::base::id::NodeId;
use crate::base::topology::Adjacency;

/// The seed from which the links of a random topology are drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TopologySeed {
    /// The seed of the run, so that each seed has its own graph.
    Run,
    /// The same seed in every run.
    Fixed(u64),
}

impl Scenario {
    /// Returns the seed from which the graph is drawn.
    /// `None` if the graph is not random, or if `topology_seed` is not set.
    #[doc(hidden)]
    pub fn graph_seed(&self) -> Option<u64> {
        if !self.has_random_graph() {
            return None;
        }
        match self.topology_seed? {
            TopologySeed::Run => Some(self.seed),
            TopologySeed::Fixed(seed) => Some(seed),
        }
    }

    /// Returns whether the runs of all seeds use the same random graph.
    #[doc(hidden)]
    pub fn shares_random_graph(&self) -> bool {
        self.has_random_graph() && self.topology_seed != Some(TopologySeed::Run)
    }

    /// Returns the neighbours of all nodes if `edges` or a seed determines them.
    /// `None` if the topology alone does.
    #[doc(hidden)]
    pub fn explicit_adjacency(&self) -> Option<Adjacency> {
        if let Some(edges) = &self.edges {
            return Some(edges.adjacency(&self.members()));
        }
        let seed = self.graph_seed()?;
        Some(Adjacency::with_seed(self.topology, &self.members(), Some(seed)))
    }

    /// Returns the neighbours of each node, by index.
    /// `None` if all nodes are neighbours, or if some are absent.
    #[doc(hidden)]
    pub fn list_neighbours(&self) -> Option<Vec<Vec<NodeId>>> {
        let members = Some(self.members()).filter(|members| members.present_count() == members.id_count())?;
        let adjacency = self.explicit_adjacency().unwrap_or_else(|| Adjacency::new(self.topology, &members));
        members.iter().map(|node| Some(adjacency.neighbours_of(node)?.to_vec())).collect()
    }

    fn has_random_graph(&self) -> bool {
        self.edges.is_none() && self.topology.is_random()
    }
}

impl Serialize for TopologySeed {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            TopologySeed::Run => serializer.serialize_str("run"),
            TopologySeed::Fixed(seed) => serializer.serialize_u64(*seed),
        }
    }
}

impl<'de> Deserialize<'de> for TopologySeed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<TopologySeed, D::Error> {
        struct SeedVisitor;
        impl de::Visitor<'_> for SeedVisitor {
            type Value = TopologySeed;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("\"run\", or a whole number such as 7")
            }
            fn visit_u64<E: de::Error>(self, seed: u64) -> Result<TopologySeed, E> {
                Ok(TopologySeed::Fixed(seed))
            }
            fn visit_str<E: de::Error>(self, word: &str) -> Result<TopologySeed, E> {
                if word == "run" { Ok(TopologySeed::Run) } else { Err(E::unknown_variant(word, &["run"])) }
            }
        }

        deserializer.deserialize_any(SeedVisitor)
    }
}

impl JsonSchema for TopologySeed {
    fn schema_name() -> Cow<'static, str> {
        "TopologySeed".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "oneOf": [
            { "type": "string", "const": "run", "description": "The seed of the run." },
            { "type": "integer", "minimum": 0 },
        ] })
    }
}
