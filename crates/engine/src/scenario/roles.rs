//! The roles of Rust nodes in a scenario. The protocol decides them, and a checked scenario has them in its
//! `names`: gateway0, replica0, replica1 and so on. Other scenarios may have such names, too, so only the
//! protocol tells whether there are roles.

use rumormill_node::node::roles::layout::RoleLayout;

use super::Scenario;
use super::document::ScenarioError;
use crate::base::id::{NodeId, NodeSet};

/// Derives the roles from the names of the nodes, and returns each role with its nodes.
/// For example, gateway0, replica0, replica1 gives the roles "gateway" and "replica". The result is empty
/// unless there are at least two roles, and the nodes of each are adjacent and numbered from 0.
pub fn parse_roles(names: &[String]) -> Vec<(&str, NodeSet)> {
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

/// The members of each role, for the judges. The default is that of a cluster without roles.
#[derive(Clone, Debug, Default)]
pub struct RoleMembers {
    pub all: Vec<Vec<NodeId>>,
    /// The roles of which a correct cluster may need a majority: those without clients, or else all.
    pub with_quorum: Vec<Vec<NodeId>>,
}

impl RoleMembers {
    /// Splits the members of a scenario by role, and picks the roles that may need a quorum: those that
    /// clients never use, or all roles if clients use every one.
    pub fn new(layout: &RoleLayout, scenario: &Scenario) -> RoleMembers {
        let all = layout.split_members(&scenario.members());
        let inner = layout.nodes_without_clients(scenario.nodes);
        let mut with_quorum = all.clone();
        with_quorum.retain(|role| inner.is_empty() || inner.contains(role[0]));
        RoleMembers { all, with_quorum }
    }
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

    /// Returns whether each role has a member.
    #[doc(hidden)]
    pub fn has_all_roles(&self, layout: Option<&RoleLayout>) -> bool {
        layout.is_none_or(|layout| layout.find_problem(&self.members()).is_none())
    }

    /// Returns the members of each role.
    #[doc(hidden)]
    pub fn members_by_role(&self, layout: Option<&RoleLayout>) -> RoleMembers {
        layout.map_or_default(|layout| RoleMembers::new(layout, self))
    }

    /// Returns the nodes of the roles that clients never use. Clients use all nodes of a program.
    #[doc(hidden)]
    pub fn nodes_of_inner_roles(&self, layout: Option<&RoleLayout>) -> NodeSet {
        if !self.traits.is_transparent {
            return NodeSet::default();
        }
        layout.map_or_default(|layout| layout.nodes_without_clients(self.nodes))
    }
}
