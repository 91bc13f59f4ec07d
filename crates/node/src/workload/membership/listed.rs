//! Member lists.
//! A node usually lists nearly the whole cluster, so a few ranges of ids store its list compactly.

use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::base::id::{NodeId, NodeSet};

/// A set of nodes, stored as sorted inclusive ranges of ids. In JSON it is a list of names: `["n0", "n2"]`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default)]
pub struct Listed(Vec<(u32, u32)>);

impl FromIterator<NodeId> for Listed {
    /// Collects nodes in any order. Nodes that occur twice count once.
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Listed {
        Listed::from_ids(nodes.into_iter().map(|node| node.0).collect())
    }
}

impl Listed {
    /// Merges ids, in any order and with duplicates, into ranges: 3, 0, 1, 1 becomes (0, 1) and (3, 3).
    fn from_ids(mut ids: Vec<u32>) -> Listed {
        if !ids.is_sorted() {
            ids.sort_unstable();
        }

        let mut ranges: Vec<(u32, u32)> = Vec::new();
        for id in ids {
            match ranges.last_mut() {
                Some((_, last)) if *last == id => {}
                Some((_, last)) if *last + 1 == id => *last = id,
                Some(_) | None => ranges.push((id, id)),
            }
        }
        Listed(ranges)
    }

    /// Returns the nodes in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = NodeId> {
        self.0.iter().flat_map(|(first, last)| (*first..=*last).map(NodeId))
    }

    /// Returns whether the list contains the node.
    pub fn contains(&self, node: NodeId) -> bool {
        let index = self.0.partition_point(|(_, last)| *last < node.0);
        self.0.get(index).is_some_and(|(first, _)| *first <= node.0)
    }
}

impl Serialize for Listed {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_seq(self.iter().map(|node| node.to_string()))
        } else {
            self.0.serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Listed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Listed, D::Error> {
        struct NodeNamesVisitor;
        impl<'de> Visitor<'de> for NodeNamesVisitor {
            type Value = Listed;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a list of names of nodes, such as [\"n0\", \"n2\"]")
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut names: A) -> Result<Listed, A::Error> {
                let mut nodes = Vec::new();
                while let Some(name) = names.next_element::<std::borrow::Cow<'de, str>>()? {
                    nodes.push(name.parse::<NodeId>().map_err(serde::de::Error::custom)?.0);
                }
                Ok(Listed::from_ids(nodes))
            }
        }

        deserializer.deserialize_seq(NodeNamesVisitor)
    }
}

impl From<&Listed> for NodeSet {
    fn from(list: &Listed) -> NodeSet {
        NodeSet::from_nodes(list.iter())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_written_as_names() {
        let list: Listed = [4, 0, 1, 2, 4].map(NodeId).into_iter().collect();
        let json = serde_json::to_string(&list).unwrap();
        assert_eq!(json, r#"["n0","n1","n2","n4"]"#);
        assert_eq!(serde_json::from_str::<Listed>(&json).unwrap(), list);
        assert!([0, 1, 2, 4].map(NodeId).iter().all(|node| list.contains(*node)));
        assert!([3, 5].map(NodeId).iter().all(|node| !list.contains(*node)));
        assert!(serde_json::from_str::<Listed>(r#"["x"]"#).is_err());
    }
}
