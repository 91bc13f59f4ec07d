//! Which nodes have which role, without the types of the roles.

use std::ops::Range;

use super::Role;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::node::Node;

/// A function from the settings of a protocol to its roles.
pub(crate) type ListRoles<C> = fn(&C) -> RoleLayout;

/// The roles of a protocol, in the order of their ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleLayout(pub(super) Vec<RoleIds>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RoleIds {
    name: &'static str,
    has_clients: bool,
    /// The range of the last role has no end.
    ids: Range<u32>,
}

impl RoleIds {
    pub(super) fn of<R: Role>(ids: Range<u32>) -> RoleIds {
        RoleIds { name: R::NAME, has_clients: R::HAS_CLIENTS, ids }
    }

    fn nodes(&self, id_count: u32) -> impl Iterator<Item = NodeId> {
        (self.ids.start..self.ids.end.min(id_count)).map(NodeId)
    }
}

impl RoleLayout {
    /// Returns the roles of a protocol, or `None` if all its nodes are alike.
    pub fn of<N: Node>(config: &N::Config) -> Option<RoleLayout> {
        N::LIST_ROLES.map(|list| list(config))
    }

    /// Returns the name of each node, such as "replica2".
    pub fn to_names(&self, id_count: u32) -> Vec<String> {
        let mut names = Vec::new();
        for role in &self.0 {
            names.extend((0..role.nodes(id_count).count()).map(|index| format!("{}{index}", role.name)));
        }
        names
    }

    /// Returns the nodes of the roles that clients never use.
    pub fn nodes_without_clients(&self, id_count: u32) -> NodeSet {
        NodeSet::from_nodes(
            self.0.iter().filter(|role| !role.has_clients).flat_map(|role| role.nodes(id_count)),
        )
    }

    /// Returns the members of each role that has any, in ascending order.
    pub fn split_members(&self, members: &Members) -> Vec<Vec<NodeId>> {
        let list = |role: &RoleIds| {
            Vec::from_iter(role.nodes(members.id_count()).filter(|node| members.contains(*node)))
        };
        self.0.iter().map(list).filter(|nodes| !nodes.is_empty()).collect()
    }

    /// Says why these members cannot have these roles, if so.
    pub fn find_problem(&self, members: &Members) -> Option<String> {
        for (index, role) in self.0.iter().enumerate() {
            let name = role.name;
            let is_word = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
                && name.ends_with(|c: char| c.is_ascii_alphabetic());
            if !is_word || ["n", "c"].contains(&name) {
                return Some(format!(
                    "{name:?} cannot be the `NAME` of a role; use a word such as \"replica\""
                ));
            }
            if self.0[..index].iter().any(|earlier| earlier.name == name) {
                return Some(format!("two roles have the `NAME` {name:?}; rename one"));
            }
            if role.ids.is_empty() {
                return Some(format!("the `count` of the role `{name}` is 0; each role needs a node"));
            }
            if role.ids.start >= members.id_count() {
                let needed = u64::from(self.0.last()?.ids.start) + 1;
                return Some(format!("no node is left for the role `{name}`; use at least {needed} nodes"));
            }
            if !role.nodes(members.id_count()).any(|node| members.contains(node)) {
                return Some(format!("all nodes of the role `{name}` are absent; leave at least one"));
            }
        }
        None
    }
}
