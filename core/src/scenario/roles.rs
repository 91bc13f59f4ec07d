//! The roles of Rust nodes in a scenario. The protocol decides them, and a checked scenario has them in its
//! `names`: gateway0, replica0, replica1 and so on. So the shrinker and the judges know the roles without
//! knowing the protocol.

use rumormill_node::internal::{NodeLabels, RoleLayout};

use super::document::{Document, ScenarioError};
use super::{Choice, Scenario};
use crate::base::id::{NodeId, NodeSet};
use crate::node::Node;

/// Returns the roles of a protocol with these settings. `None` if it has none, or if the settings are
/// invalid.
pub(crate) fn layout_of<N: Node>(protocol: &Choice) -> Option<RoleLayout> {
    if const { N::LIST_ROLES.is_none() } {
        return None;
    }
    RoleLayout::of::<N>(&Document::parse("the settings", &protocol.config.0).ok()?.root().read().ok()?)
}

/// Returns each role with its nodes. Empty unless the names are those of two or more roles, each numbered
/// from 0.
pub(crate) fn parse_roles(names: &[String]) -> Vec<(&str, NodeSet)> {
    let mut roles: Vec<(&str, Vec<NodeId>)> = Vec::new();
    for (node, name) in (0..).map(NodeId).zip(names) {
        let role = name.trim_end_matches(|c: char| c.is_ascii_digit());
        let number = &name[role.len()..];
        match roles.last_mut() {
            Some((last, nodes)) if *last == role && number == nodes.len().to_string() => nodes.push(node),
            _ if number == "0" => roles.push((role, vec![node])),
            _ => return Vec::new(),
        }
    }
    if roles.len() < 2 {
        return Vec::new();
    }
    roles.into_iter().map(|(role, nodes)| (role, NodeSet::from_nodes(nodes))).collect()
}

impl Scenario {
    /// Checks that each role has a node, and names the nodes after their roles.
    pub(super) fn assign_roles(&mut self, layout: &RoleLayout) -> Result<(), ScenarioError> {
        if let Some(text) = layout.find_problem(&self.members()) {
            return Err(ScenarioError::at("nodes", text));
        }
        self.names = layout.to_names(self.nodes);
        Ok(())
    }

    /// Returns the members of each role. Empty if there are no roles, or if they are those of a system file,
    /// which has its own rules.
    pub(crate) fn members_by_role(&self) -> Vec<Vec<NodeId>> {
        let roles = if self.system.is_none() { parse_roles(&self.names) } else { Vec::new() };
        let present =
            |nodes: &NodeSet| Vec::from_iter(nodes.iter().filter(|node| !self.absent.contains(*node)));
        roles.iter().map(|(_, nodes)| present(nodes)).filter(|nodes| !nodes.is_empty()).collect()
    }

    /// Returns the nodes of those roles of `N` that clients never use.
    pub(crate) fn nodes_of_inner_roles<N: Node>(&self) -> NodeSet {
        layout_of::<N>(&self.protocol)
            .map(|layout| layout.nodes_without_clients(self.nodes))
            .unwrap_or_default()
    }

    /// Calls the nodes by the names of their roles for as long as the result lives. Every run must do so,
    /// because a node can print an id.
    pub(crate) fn show_roles<N: Node>(&self) -> Option<NodeLabels> {
        layout_of::<N>(&self.protocol).map(|layout| NodeLabels::show(layout.to_names(self.nodes)))
    }
}
