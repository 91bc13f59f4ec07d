//! The names by which programs know the nodes of a run.

use rumormill_node::base::id::NodeId;

/// The names of nodes. A node may have several, and the first is its host name.
/// Its id, such as "n3", always leads to it, too.
#[derive(Clone, Debug, Default)]
pub struct HostNames(Vec<(NodeId, String)>);

impl HostNames {
    /// Gives a node one more name. A name that several nodes have leads to the first of them.
    pub fn add(&mut self, node: NodeId, name: &str) {
        self.0.push((node, name.to_owned()));
    }

    /// Returns the host name of a node.
    pub fn name_of(&self, node: NodeId) -> String {
        let entry = self.0.iter().find(|(named, _)| *named == node);
        entry.map_or_else(|| format!("n{}", node.0), |(_, name)| name.clone())
    }

    /// Returns the node to which a name in lower case leads.
    pub fn find_node(&self, name: &str) -> Option<NodeId> {
        let entry = self.0.iter().find(|(_, known)| known == name);
        entry.map(|(node, _)| *node).or_else(|| name.parse().ok())
    }
}
