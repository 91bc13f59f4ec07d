//! Draws the random faults of a system file: at its roles, its links and its actions.
//!
//! The nemesis chooses kinds and times as for any cluster. This module only replaces what each fault is aimed at.

use rumormill_core::internal::{Action, ClientCut, Direction, FaultScope};

use super::{CLIENTS, Deployment, RoleId, UPGRADE};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::sim::deviations::InjectionTarget;
use crate::sim::fault::{DrawnPartition, Fault, FaultKind, Group, Nemesis, Partition};
use crate::sim::network::{LinkOverride, Profile};

/// The `for` of an action. Its command runs for as long as it needs.
const ACTION_TIME: Span = Span::from_millis(1);

/// The links between some nodes, or between nodes and clients.
#[derive(Clone, Debug)]
enum Links {
    /// Among at least two nodes.
    Within(Vec<NodeId>),
    Between(Vec<NodeId>, Vec<NodeId>),
    ToClients(Vec<NodeId>),
}

impl Links {
    /// Returns `None` for the links of clients.
    fn to_sides(&self) -> Option<[NodeSet; 2]> {
        match self {
            Links::Within(nodes) => Some([to_set(nodes), to_set(nodes)]),
            Links::Between(a, b) => Some([to_set(a), to_set(b)]),
            Links::ToClients(_) => None,
        }
    }
}

impl Deployment {
    pub(super) fn has_client_links(&self) -> bool {
        self.clients.run.is_some() && !self.has_clients_on_nodes()
    }

    /// Returns whether random faults can cut any link.
    pub(crate) fn has_links_to_cut(&self) -> bool {
        !self.list_links(&self.members()).is_empty()
    }

    /// Returns the upgrade of all roles that have one, if any.
    pub(crate) fn to_upgrade(&self, time_limit: Span) -> Option<Fault> {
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

    /// Draws the faults of a run that lasts `time_limit`.
    pub(crate) fn draw_faults(
        &self,
        nemesis: &Nemesis,
        seed: u64,
        time_limit: Span,
        members: &Members,
    ) -> Vec<Fault> {
        let targets: Vec<NodeId> =
            members.iter().filter(|node| self.has_faults(self.role_of(*node))).collect();
        let links = self.list_links(members);
        let drawn =
            nemesis.draw(seed, time_limit, &Members::all(targets.len().max(1) as u32), Profile::Ideal);
        let aim = |fault: Fault| {
            let stream = &mut Key::new(seed, "aim").with(fault.at.as_nanos()).stream();
            let kind = match fault.fault {
                FaultKind::Partition(_) => draw_cut(pick(&links, stream)?, stream),
                FaultKind::Link(change) => {
                    FaultKind::Link(LinkOverride { between: Some(draw_sides(&links, stream)?), ..change })
                }
                FaultKind::Action(_) => {
                    return Some(Fault {
                        lasts: Some(ACTION_TIME),
                        fault: self.draw_action(members, stream)?,
                        ..fault
                    });
                }
                FaultKind::PauseClients(_) => {
                    let served = self.nodes_of(self.served_role(), members);
                    FaultKind::PauseClients(draw_some(&served, stream))
                }
                _ => return (!targets.is_empty()).then(|| fault.map_nodes(|node| targets[node.index()])),
            };
            Some(Fault { fault: kind, ..fault })
        };
        drawn.into_iter().filter_map(aim).collect()
    }

    /// Returns the nodes and the links between nodes that may have faults.
    pub(crate) fn to_scope(&self, members: &Members) -> FaultScope {
        FaultScope {
            nodes: NodeSet::from_nodes(members.iter().filter(|node| self.has_faults(self.role_of(*node)))),
            links: self.list_links(members).iter().filter_map(Links::to_sides).collect(),
        }
    }

    /// Returns whether `explore` may inject a fault at a message or an input.
    pub(crate) fn allows_fault_at(&self, target: InjectionTarget) -> bool {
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
    fn list_links(&self, members: &Members) -> Vec<Links> {
        let nodes = |role| self.nodes_of(role, members);
        let link = |a, b| if a == b { Links::Within(nodes(a)) } else { Links::Between(nodes(a), nodes(b)) };
        let mut links = Vec::new();
        if let Some(listed) = &self.faults.links {
            for pair in listed {
                let roles =
                    pair.iter().filter(|name| *name != CLIENTS).map(|name| self.find_role(Some(name)));
                links.push(match roles.collect::<Vec<_>>()[..] {
                    [a, b] => link(a, b),
                    ref roles => Links::ToClients(roles.iter().flat_map(|role| nodes(*role)).collect()),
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
                    Links::Between(nodes(role), others.collect()),
                ]);
            }
            if self.has_client_links() && self.has_faults(self.served_role()) {
                links.push(Links::ToClients(nodes(self.served_role())));
            }
        }
        links.retain(|links| match links {
            Links::Within(nodes) => nodes.len() > 1,
            Links::Between(a, b) => !a.is_empty() && !b.is_empty(),
            Links::ToClients(nodes) => !nodes.is_empty(),
        });
        links
    }

    fn draw_action(&self, members: &Members, stream: &mut Stream) -> Option<FaultKind> {
        let (name, action) = *pick(&Vec::from_iter(&self.actions), stream)?;
        let node = *pick(&self.nodes_of(self.role_of_action(action), members), stream)?;
        Some(FaultKind::Action(Action::new(name, NodeSet::from_nodes([node]))))
    }
}

fn pick<'a, T>(items: &'a [T], stream: &mut Stream) -> Option<&'a T> {
    items.get(stream.below(items.len().max(1) as u64) as usize)
}

fn to_set(nodes: &[NodeId]) -> NodeSet {
    NodeSet::from_nodes(nodes.iter().copied())
}

/// Returns one of the nodes, or all of them.
fn draw_some(nodes: &[NodeId], stream: &mut Stream) -> NodeSet {
    match pick(nodes, stream) {
        Some(node) if stream.below(2) == 0 => to_set(&[*node]),
        Some(_) | None => to_set(nodes),
    }
}

/// Draws the ends of some links between nodes.
fn draw_sides(links: &[Links], stream: &mut Stream) -> Option<[NodeSet; 2]> {
    pick(&links.iter().filter_map(Links::to_sides).collect::<Vec<_>>(), stream).cloned()
}

fn draw_cut(links: &Links, stream: &mut Stream) -> FaultKind {
    match links {
        Links::Within(nodes) => draw_partition(nodes, stream),
        Links::Between(a, b) => {
            let (a, b) = (draw_some(a, stream), draw_some(b, stream));
            match stream.below(3) {
                0 => FaultKind::Cut { from: a, to: b },
                1 => FaultKind::Cut { from: b, to: a },
                _ => FaultKind::Partition(Partition::Groups(vec![Group::Nodes(a), Group::Nodes(b)])),
            }
        }
        Links::ToClients(nodes) => {
            let direction =
                [Direction::Both, Direction::Requests, Direction::Responses][stream.below(3) as usize];
            FaultKind::CutClients(ClientCut::new(draw_some(nodes, stream), direction))
        }
    }
}

/// Draws one of the usual shapes of a partition, in which all other nodes keep their links.
fn draw_partition(nodes: &[NodeId], stream: &mut Stream) -> FaultKind {
    use DrawnPartition::{Bridge, Halves, IsolateOne, MinorityThird, Ring};
    let shapes: &[DrawnPartition] =
        if nodes.len() == 2 { &[Halves] } else { &[Halves, Ring, IsolateOne, MinorityThird, Bridge] };
    let shape = FaultKind::Partition(Partition::Drawn(shapes[stream.below(shapes.len() as u64) as usize]));
    let fault = Fault { at: Time::ZERO, lasts: None, fault: shape };
    let fault = fault.resolve(stream.next_word(), &Members::all(nodes.len() as u32), 0);
    let mut kind = fault.map_nodes(|node| nodes[node.index()]).fault;
    if let FaultKind::Partition(Partition::Groups(groups)) = &mut kind
        && let [Group::Nodes(side), rest @ Group::Rest] = &mut groups[..]
    {
        *rest = Group::Nodes(NodeSet::from_nodes(nodes.iter().copied().filter(|node| !side.contains(*node))));
    }
    kind
}
