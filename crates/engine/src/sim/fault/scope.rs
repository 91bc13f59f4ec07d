//! Where random faults may happen: the nodes, the links, the clients and the actions of a cluster.
//!
//! Every strategy takes its targets from one scope, whether it draws its faults before the run or reacts
//! during it. A scope knows no roles.

use std::collections::BTreeSet;

use super::machine::{BadLookups, ClockStep, Hosts};
use super::program::draw::draw_settings;
use super::system::{Action, ClientCut, Direction, OneClient};
use super::tcp::TcpFault;
use super::{DrawnPartition, Fault, FaultKind, Group, Nemesis, NemesisKind, Partition};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::sim::network::{LinkOverride, Profile};

/// The `for` of an action. Its command runs for as long as it needs.
pub const ACTION_TIME: Span = Span::from_millis(1);

/// The targets of random faults.
#[derive(Clone, Debug)]
pub struct FaultScope {
    /// The nodes that may go down or be paused.
    pub nodes: NodeSet,
    /// The links that may have faults. Each entry is drawn equally often.
    pub links: Vec<LinkSet>,
    /// The nodes whose clients may be paused.
    pub served: Vec<NodeId>,
    /// Whether their clients are programs on hosts of their own.
    pub has_client_hosts: bool,
    /// The name of each action, with the nodes on which it may run.
    pub actions: Vec<(String, Vec<NodeId>)>,
    /// Whether any TCP connection may have faults, and not only those on `links`.
    pub has_all_connections: bool,
}

/// The links between some nodes, or between nodes and clients.
#[derive(Clone, Debug)]
pub enum LinkSet {
    /// Among at least two nodes.
    Within(Vec<NodeId>),
    /// Between two sets of nodes.
    Between(Vec<NodeId>, Vec<NodeId>),
    /// Between these nodes and all clients.
    ToClients(Vec<NodeId>),
}

impl LinkSet {
    /// Returns the nodes at the two ends of these links, or `None` for links to clients.
    fn to_sides(&self) -> Option<[NodeSet; 2]> {
        match self {
            LinkSet::Within(nodes) => Some([to_set(nodes), to_set(nodes)]),
            LinkSet::Between(a, b) => Some([to_set(a), to_set(b)]),
            LinkSet::ToClients(_) => None,
        }
    }
}

impl FaultScope {
    /// Returns the scope with all members and the links between them.
    pub fn all(members: &Members) -> FaultScope {
        let nodes: Vec<_> = members.iter().collect();
        let links = if nodes.len() > 1 { vec![LinkSet::Within(nodes.clone())] } else { Vec::new() };
        FaultScope {
            nodes: to_set(&nodes),
            links,
            served: nodes,
            has_client_hosts: false,
            actions: Vec::new(),
            has_all_connections: true,
        }
    }

    /// Returns the nodes from which this one may be cut off.
    pub fn peers_of(&self, node: NodeId) -> NodeSet {
        let mut peers = BTreeSet::new();
        for [a, b] in self.links.iter().filter_map(LinkSet::to_sides) {
            if a.contains(node) {
                peers.extend(b.iter());
            }
            if b.contains(node) {
                peers.extend(a.iter());
            }
        }

        peers.remove(&node);
        NodeSet::from_nodes(peers)
    }

    pub(crate) fn has_links_between_nodes(&self) -> bool {
        self.links.iter().any(|links| !matches!(links, LinkSet::ToClients(_)))
    }

    /// Returns the partition between a node and all peers from which it may be cut off.
    pub fn to_isolation(&self, node: NodeId) -> FaultKind {
        FaultKind::partition_between(to_set(&[node]), self.peers_of(node))
    }

    /// Returns whether a node may be cut off from the clients.
    pub fn has_client_link(&self, node: NodeId) -> bool {
        self.links.iter().any(|links| matches!(links, LinkSet::ToClients(nodes) if nodes.contains(&node)))
    }

    /// Returns a TCP fault that covers those connections of `node` that may have faults, or `None` if none
    /// may.
    pub fn connections_of(&self, node: NodeId) -> Option<TcpFault> {
        let all = TcpFault::new(to_set(&[node]));
        if self.has_all_connections {
            return Some(all);
        }

        let peers = self.peers_of(node);
        let clients = self.has_client_link(node);
        if !peers.is_empty() {
            Some(TcpFault { peers: Some(peers), clients, ..all })
        } else if clients {
            Some(TcpFault { peers: None, clients, ..all })
        } else {
            None
        }
    }

    /// Draws a fault of programs of this kind, for `node` or for clients.
    /// Returns `None` if the fault would hit a node or connections outside the scope.
    pub(crate) fn draw_at(&self, kind: NemesisKind, node: NodeId, stream: &mut Stream) -> Option<FaultKind> {
        let mut fault = draw_settings(kind, to_set(&[node]), stream);
        // A silent drop hits connections, so the scope's links decide whether it is allowed and whom it
        // covers. Of the drawn settings only `on` is kept, the moment that the drop waits for.
        if let FaultKind::SilentDrop(tcp) = fault {
            return Some(FaultKind::SilentDrop(TcpFault { on: tcp.on, ..self.connections_of(node)? }));
        }

        let hits_only_clients = self.aim_at_clients(&mut fault, stream);
        if hits_only_clients || self.nodes.contains(node) { Some(fault) } else { None }
    }

    /// Redirects a fault to the clients, if its kind allows that. Returns whether it now hits only clients.
    ///
    /// A `OneClient` fault always hits a client, and gets its nodes here. If clients have hosts of their own,
    /// a fault of clocks or look-ups moves to those hosts a third of the time, or always if the scope has no
    /// nodes. Other faults stay as they are.
    fn aim_at_clients(&self, fault: &mut FaultKind, stream: &mut Stream) -> bool {
        match fault {
            FaultKind::OneClient(OneClient { nodes, cut, .. }) => {
                // A cut needs a link to the clients. Without one, the fault becomes a pause.
                match pick(&self.list_client_links(), stream) {
                    Some(servers) if cut.is_some() => *nodes = to_set(servers),
                    Some(_) | None => {
                        *nodes = to_set(&self.served);
                        *cut = None;
                    }
                }
                true
            }
            FaultKind::ClockStep(ClockStep { nodes, on, .. })
            | FaultKind::Lookups(BadLookups { nodes, on, .. }) => {
                if self.has_client_hosts && (self.nodes.is_empty() || stream.below(3) == 0) {
                    *nodes = draw_some(&self.served, stream);
                    *on = Hosts::Clients;
                }
                *on == Hosts::Clients
            }
            _ => false,
        }
    }

    /// Returns the nodes of each set of links to the clients.
    fn list_client_links(&self) -> Vec<&[NodeId]> {
        let mut linked = Vec::new();
        for links in &self.links {
            if let LinkSet::ToClients(nodes) = links {
                linked.push(nodes.as_slice());
            }
        }
        linked
    }

    /// Draws the faults of a run that lasts `time_limit`.
    /// The nemesis chooses their kinds and times, as for a cluster of only the scope's nodes. Each fault then
    /// gets a target in the scope, or is dropped if there is none.
    pub fn draw_faults(&self, nemesis: &Nemesis, seed: u64, time_limit: Span) -> Vec<Fault> {
        let members = Members::all(self.nodes.iter().count().max(1) as u32);
        let drawn = nemesis.draw(seed, time_limit, &members, Profile::Ideal);
        drawn.into_iter().filter_map(|fault| self.draw_target(fault, seed)).collect()
    }

    /// Replaces the target that the nemesis drew for a fault by nodes, links, clients or an action of this
    /// scope.
    /// Returns `None` if the scope has no target for this kind of fault.
    fn draw_target(&self, mut fault: Fault, seed: u64) -> Option<Fault> {
        let stream = &mut Key::new(seed, "aim").with(fault.at.as_nanos()).stream();
        if self.aim_at_clients(&mut fault.fault, stream) {
            return Some(fault);
        }

        fault.fault = match fault.fault {
            FaultKind::Partition(_) => draw_cut(pick(&self.links, stream)?, stream),
            FaultKind::Link(change) => {
                let sides: Vec<_> = self.links.iter().filter_map(LinkSet::to_sides).collect();
                FaultKind::Link(LinkOverride { between: Some(pick(&sides, stream)?.clone()), ..change })
            }
            FaultKind::Reset(tcp) => {
                FaultKind::Reset(TcpFault { on: tcp.on, ..self.pick_connections(stream)? })
            }
            FaultKind::SilentDrop(tcp) => {
                FaultKind::SilentDrop(TcpFault { on: tcp.on, ..self.pick_connections(stream)? })
            }
            FaultKind::Split(_) => FaultKind::Split(self.pick_connections(stream)?),
            FaultKind::Action(_) => {
                let (name, nodes) = pick(&self.actions, stream)?;
                fault.lasts = Some(ACTION_TIME);
                FaultKind::Action(Action::new(name, to_set(&[*pick(nodes, stream)?])))
            }
            FaultKind::PauseClients(_) => FaultKind::PauseClients(draw_some(&self.served, stream)),
            _ => {
                // The nemesis has numbered the nodes of the scope from 0.
                let targets: Vec<_> = self.nodes.iter().collect();
                if targets.is_empty() {
                    return None;
                }
                return Some(fault.map_nodes(|node| targets[node.index()]));
            }
        };
        Some(fault)
    }

    /// Draws the connections on a random set of links. Returns `None` if the scope has no links.
    fn pick_connections(&self, stream: &mut Stream) -> Option<TcpFault> {
        let links = pick(&self.links, stream)?;
        Some(draw_connections(links, stream))
    }
}

/// Picks a random item. It draws a number even if there is none.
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

/// Draws a TCP fault on these links, between one or all nodes of one side and the whole other side.
fn draw_connections(links: &LinkSet, stream: &mut Stream) -> TcpFault {
    let (nodes, peers) = match links {
        LinkSet::Within(nodes) => (nodes, Some(to_set(nodes))),
        LinkSet::Between(a, b) if stream.below(2) == 0 => (a, Some(to_set(b))),
        LinkSet::Between(a, b) => (b, Some(to_set(a))),
        LinkSet::ToClients(nodes) => (nodes, None),
    };
    TcpFault { clients: peers.is_none(), peers, ..TcpFault::new(draw_some(nodes, stream)) }
}

/// Draws a fault that cuts some of these links: a partition, a one-way cut, or a cut from the clients.
fn draw_cut(links: &LinkSet, stream: &mut Stream) -> FaultKind {
    match links {
        LinkSet::Within(nodes) => draw_partition(nodes, stream),
        LinkSet::Between(a, b) => {
            let a = draw_some(a, stream);
            let b = draw_some(b, stream);
            match stream.below(3) {
                0 => FaultKind::Cut { from: a, to: b },
                1 => FaultKind::Cut { from: b, to: a },
                _ => FaultKind::partition_between(a, b),
            }
        }
        LinkSet::ToClients(nodes) => {
            let direction = draw_direction(stream);
            FaultKind::CutClients(ClientCut::new(draw_some(nodes, stream), direction))
        }
    }
}

/// Draws a partition of a random shape among `nodes`. All other nodes keep their links.
fn draw_partition(nodes: &[NodeId], stream: &mut Stream) -> FaultKind {
    use DrawnPartition::{Bridge, Halves, IsolateOne, MinorityThird, Ring};
    let shapes: &[DrawnPartition] =
        if nodes.len() == 2 { &[Halves] } else { &[Halves, Ring, IsolateOne, MinorityThird, Bridge] };
    let shape = shapes[stream.below(shapes.len() as u64) as usize];

    // Draw it for a cluster of only these nodes, and then give them their real ids.
    let unresolved =
        Fault { at: Time::ZERO, lasts: None, fault: FaultKind::Partition(Partition::Drawn(shape)) };
    let resolved = unresolved.resolve(stream.next_word(), &Members::all(nodes.len() as u32), 0);
    let mut kind = resolved.map_nodes(|node| nodes[node.index()]).fault;

    // Replace the group "rest" by a list, because in the whole cluster it would include nodes outside
    // `nodes`.
    if let FaultKind::Partition(Partition::Groups(groups)) = &mut kind
        && let [Group::Nodes(side), rest @ Group::Rest] = &mut groups[..]
    {
        *rest = Group::Nodes(NodeSet::from_nodes(nodes.iter().copied().filter(|node| !side.contains(*node))));
    }
    kind
}

/// Draws the direction in which some nodes are cut off from the clients.
pub(crate) fn draw_direction(stream: &mut Stream) -> Direction {
    [Direction::Both, Direction::Requests, Direction::Responses][stream.below(3) as usize]
}
