//! Where the faults of a system file may happen: its roles, its links and its actions. It draws none itself.

use rumormill_engine::sim::deviations::InjectionTarget;
use rumormill_engine::sim::fault::scope::{ACTION_TIME, FaultScope, LinkSet};
use rumormill_engine::sim::fault::system::Action;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_node::id::{Members, NodeId, NodeSet};
use rumormill_node::time::{Span, Time};

use super::{CLIENTS, Deployment, RoleId, UPGRADE};

impl Deployment {
    pub(super) fn has_client_links(&self) -> bool {
        self.clients.exist() && !self.has_clients_on_nodes()
    }

    /// Returns whether random faults can cut any link.
    pub fn has_links_to_cut(&self) -> bool {
        !self.list_links(&self.members()).is_empty()
    }

    pub fn has_any_server(&self) -> bool {
        self.role_ids().any(|role| self.role(role).run.is_some())
    }

    /// Returns whether random faults can stop any server.
    pub fn has_servers_to_stop(&self) -> bool {
        self.role_ids().any(|role| self.has_faults(role) && self.role(role).run.is_some())
    }

    /// Returns the upgrade of all roles that have one, if any.
    pub fn to_upgrade(&self, time_limit: Span) -> Option<Fault> {
        let members = self.members();
        let nodes = NodeSet::from_nodes(
            members.iter().filter(|node| self.role(self.role_of(*node)).upgrade.is_some()),
        );

        let at = Time::ZERO + Span::from_nanos(time_limit.as_nanos() / 4);
        (!nodes.is_empty()).then(|| Fault {
            at,
            lasts: Some(ACTION_TIME),
            fault: FaultKind::Action(Action::new(UPGRADE, nodes)),
        })
    }

    /// Returns the nodes, the links and the actions that random faults may use.
    pub fn to_scope(&self, members: &Members) -> FaultScope {
        let actions = self
            .actions
            .iter()
            .map(|(name, action)| (name.clone(), self.nodes_of(self.role_of_action(action), members)));
        FaultScope {
            nodes: NodeSet::from_nodes(members.iter().filter(|node| self.has_faults(self.role_of(*node)))),
            links: self.list_links(members),
            served: self.nodes_of(self.served_role(), members),
            has_client_hosts: self.has_client_links(),
            actions: actions.collect(),
            has_all_connections: false,
        }
    }

    /// Returns whether `explore` may inject a fault at a message or an input.
    pub fn allows_fault_at(&self, target: InjectionTarget) -> bool {
        match target {
            InjectionTarget::Input { node, .. } => self.has_faults(self.role_of(node)),
            InjectionTarget::Message { from, to } => {
                let roles = [from, to].map(|node| self.role_of(node));
                roles.iter().any(|role| self.has_faults(*role))
                    && roles.iter().all(|role| !self.role(*role).spared)
            }
        }
    }

    fn has_faults(&self, role: RoleId) -> bool {
        let is_listed = |names: &Vec<String>| names.iter().any(|name| name == self.role_name(role));
        !self.role(role).spared && self.faults.roles.as_ref().is_none_or(is_listed)
    }

    /// Returns the links that may have faults. Each entry is drawn equally often.
    fn list_links(&self, members: &Members) -> Vec<LinkSet> {
        let nodes = |role| self.nodes_of(role, members);
        let link =
            |a, b| if a == b { LinkSet::Within(nodes(a)) } else { LinkSet::Between(nodes(a), nodes(b)) };

        let mut links = Vec::new();
        if let Some(listed) = &self.faults.links {
            for pair in listed {
                let roles =
                    pair.iter().filter(|name| *name != CLIENTS).map(|name| self.find_role(Some(name)));
                links.push(match roles.collect::<Vec<_>>()[..] {
                    [a, b] => link(a, b),
                    ref roles => LinkSet::ToClients(roles.iter().flat_map(|role| nodes(*role)).collect()),
                });
            }
        } else {
            // Which roles talk to each other is not known, so each is cut off from all others together.
            let unspared: Vec<NodeId> =
                members.iter().filter(|node| !self.role(self.role_of(*node)).spared).collect();
            for role in self.role_ids().filter(|role| self.has_faults(*role)) {
                let others = unspared.iter().copied().filter(|node| self.role_of(*node) != role);
                links.extend([
                    link(role, role),
                    link(role, role),
                    LinkSet::Between(nodes(role), others.collect()),
                ]);
            }

            if self.has_client_links() && self.has_faults(self.served_role()) {
                links.push(LinkSet::ToClients(nodes(self.served_role())));
            }
        }

        links.retain(|links| match links {
            LinkSet::Within(nodes) => nodes.len() > 1,
            LinkSet::Between(a, b) => !a.is_empty() && !b.is_empty(),
            LinkSet::ToClients(nodes) => !nodes.is_empty(),
        });
        links
    }
}
