//! Which nodes have which role, without the types of the roles.

use std::any::{Any, TypeId};
use std::ops::Range;

use super::Role;
use crate::base::id::labels::NodeLabels;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::ratio::Rate;
use crate::node::program_disks::DataLoss;
use crate::node::{Files, Node};

/// A function from the settings of a protocol to its roles.
pub(crate) type ListRoles<C> = fn(&C) -> RoleLayout;

/// The roles of a protocol, in the order of their ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleLayout(pub(super) Vec<RoleIds>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RoleIds {
    name: &'static str,
    has_clients: bool,
    has_disk: bool,
    files: Files,
    /// The range of the last role has no end.
    ids: Range<u32>,
    /// One for each version of an upgrade, and none for a host or a client.
    disks: Vec<DiskPath>,
    kind: RoleKind,
    /// `None` if any fault may hit its nodes.
    faults: Option<HostFaults>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RoleKind {
    /// A [`Role`].
    Named,
    /// The nodes of a test, if they are all alike. Their names are their ids.
    Plain,
    /// A host of `rumormill-hosts`. It is the only node of its role, and has the role's name.
    Host,
    /// The clients of a test of nodes.
    Clients,
}

/// The faults that may hit a host of `rumormill-hosts`, or a node or a client of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HostFaults {
    /// Whether it may be paused.
    pub pause: bool,
    /// Whether its process may be killed.
    pub kill: bool,
    /// What it loses with its power, or `None` if it may not lose power.
    pub crash: Option<DataLoss>,
    /// What a power loss may leave of its files.
    pub files: Files,
    /// Whether it may lose its disk.
    pub wipe: bool,
    /// Whether a power loss may flip a bit of a synced file, or zero a block.
    pub damage: bool,
    /// Whether it may undo a synced write.
    pub lost_write: bool,
    /// The most nodes of a run that lose their disks or have damage. More could destroy all copies of a
    /// value.
    pub max_harmed_count: u32,
    /// Whether it may be slow to handle its inputs.
    pub busy: bool,
    /// Whether its clocks may have an offset and another rate.
    pub skew: bool,
    /// The lowest rate that a skew can give its clocks.
    pub min_rate: Rate,
    /// The highest such rate.
    pub max_rate: Rate,
    /// Whether its wall clock may step.
    pub clock_step: bool,
    /// Whether its syncs may be slow or fail.
    pub disk: bool,
    /// Whether its disk may be full.
    pub full_disk: bool,
    /// Whether any other fault that stops nodes may hit it.
    pub others: bool,
}

impl HostFaults {
    /// Returns whether a power loss may change what it has synced.
    pub fn allows_damage(&self) -> bool {
        self.damage || self.lost_write
    }
}

/// Returns a layout with one role for each host, so that the shrinker removes none of them.
pub fn to_host_layout(hosts: impl Iterator<Item = (&'static str, HostFaults)>) -> RoleLayout {
    let mut roles = Vec::new();
    for (id, (name, faults)) in (0..).zip(hosts) {
        roles.push(RoleIds {
            name,
            has_clients: true,
            has_disk: true,
            files: faults.files,
            ids: id..id + 1,
            disks: Vec::new(),
            kind: RoleKind::Host,
            faults: Some(faults),
        });
    }
    RoleLayout(roles)
}

/// Returns the layout of so many nodes of a test, with their own roles if they have any.
pub fn to_test_layout<N: Node>(config: &N::Config, count: u32, faults: HostFaults) -> RoleLayout {
    let plain = RoleIds {
        name: "n",
        has_clients: true,
        has_disk: size_of::<N::Durable>() > 0 || N::FILES != Files::NONE,
        files: N::FILES,
        ids: 0..u32::MAX,
        disks: vec![DiskPath { role: TypeId::of::<N>(), steps: Vec::new() }],
        kind: RoleKind::Plain,
        faults: None,
    };

    let mut layout = RoleLayout::of::<N>(config).unwrap_or(RoleLayout(vec![plain]));
    for role in &mut layout.0 {
        role.ids.end = role.ids.end.min(count);
        role.faults = Some(faults);
    }
    layout
}

/// Returns whether a type is the durable state of [`Roles`](super::Roles), or that of their upgrade.
pub fn is_disk_of_roles<D>() -> bool {
    std::any::type_name::<D>().contains("rumormill_node::node::roles::disk::RoleDisks<")
}

/// Returns the faults that may hit a node, or `None` if all may.
pub fn find_host_faults(layout: &RoleLayout, node: NodeId) -> Option<HostFaults> {
    layout.0.iter().find(|role| role.ids.contains(&node.0))?.faults
}

/// A function from the durable state of a list of roles to that of its first role, or of the others.
pub(crate) type ToPart = fn(&dyn Any) -> Option<&dyn Any>;

/// The way from the durable state of all roles to that of one.
#[derive(Clone, Debug)]
struct DiskPath {
    role: TypeId,
    /// The innermost step comes first.
    steps: Vec<ToPart>,
}

/// Addresses of functions cannot be compared reliably, and the steps follow from the position of the role.
impl PartialEq for DiskPath {
    fn eq(&self, other: &DiskPath) -> bool {
        self.role == other.role
    }
}

impl Eq for DiskPath {}

impl RoleIds {
    pub(super) fn of<R: Role>(ids: Range<u32>) -> RoleIds {
        let has_disk = size_of::<R::Durable>() > 0 || R::FILES != Files::NONE;
        let disk = DiskPath { role: TypeId::of::<R>(), steps: Vec::new() };
        RoleIds {
            name: R::NAME,
            has_clients: R::HAS_CLIENTS,
            has_disk,
            files: R::FILES,
            ids,
            disks: vec![disk],
            kind: RoleKind::Named,
            faults: None,
        }
    }

    /// Records that the durable state of this role is within a part of a larger one.
    pub(super) fn nest_disk(&mut self, to_part: ToPart) {
        for disk in &mut self.disks {
            disk.steps.push(to_part);
        }
    }

    fn find_disk(&self, role: TypeId) -> Option<&DiskPath> {
        self.disks.iter().find(|disk| disk.role == role)
    }

    fn nodes(&self, id_count: u32) -> impl Iterator<Item = NodeId> {
        (self.ids.start..self.ids.end.min(id_count)).map(NodeId)
    }

    fn to_node_name(&self, index: usize) -> String {
        if self.kind == RoleKind::Host { self.name.to_owned() } else { format!("{}{index}", self.name) }
    }

    /// Returns whether the name of this role is a word in that of a node, as in "eu-worker-2".
    fn is_named_in(&self, node_name: &str) -> bool {
        let node_name = node_name.to_ascii_lowercase();
        let is_letter = |c: char| c.is_ascii_alphabetic();
        node_name.match_indices(&self.name.to_ascii_lowercase()).any(|(start, word)| {
            !node_name[..start].ends_with(is_letter)
                && !node_name[start + word.len()..].starts_with(is_letter)
        })
    }
}

/// Returns the members that have the role `R`, or `None` if that is not a role of `N`.
pub fn list_nodes_of_role<N: Node, R: Role>(config: &N::Config, members: &Members) -> Option<Vec<NodeId>> {
    let RoleLayout(roles) = N::LIST_ROLES?(config);
    let role = roles.iter().find(|role| role.find_disk(TypeId::of::<R>()).is_some())?;
    Some(role.nodes(members.id_count()).filter(|id| members.contains(*id)).collect())
}

/// Shows the names of the roles of `N` to its handlers, if it has roles.
pub(crate) fn show_role_names<N: Node>(config: &N::Config, id_count: u32) -> Option<NodeLabels> {
    RoleLayout::of::<N>(config).map(|layout| show_to_handlers(&layout, id_count))
}

/// Lets handlers on the calling thread print and parse ids as the names of roles, while the result lives.
pub fn show_to_handlers(layout: &RoleLayout, id_count: u32) -> NodeLabels {
    NodeLabels::show_to_handlers(layout.to_names(id_count))
}

/// Returns the files of a node, which are those of its role if it has one.
#[cfg(feature = "fs")]
pub(crate) fn find_files<N: Node>(config: &N::Config, node: NodeId) -> Files {
    let Some(RoleLayout(roles)) = RoleLayout::of::<N>(config) else { return N::FILES };
    roles.iter().find(|role| role.ids.contains(&node.0)).map_or(Files::NONE, |role| role.files)
}

/// Returns the nodes of the roles that have neither durable state nor files.
pub fn list_diskless_nodes(layout: &RoleLayout, id_count: u32) -> NodeSet {
    NodeSet::from_nodes(layout.0.iter().filter(|role| !role.has_disk).flat_map(|role| role.nodes(id_count)))
}

/// Returns the part of a node's durable state that belongs to its role, or `None` unless `role` is the type
/// of that role.
pub fn find_role_disk<'a>(
    layout: &RoleLayout,
    node: NodeId,
    role: TypeId,
    disks: &'a dyn Any,
) -> Option<&'a dyn Any> {
    let path = layout.0.iter().find(|own| own.ids.contains(&node.0))?.find_disk(role)?;
    path.steps.iter().rev().try_fold(disks, |whole, to_part| to_part(whole))
}

impl RoleLayout {
    /// Returns the roles of a protocol, or `None` if all its nodes are alike.
    pub fn of<N: Node>(config: &N::Config) -> Option<RoleLayout> {
        N::LIST_ROLES.map(|list| list(config))
    }

    /// Returns the same roles, whose durable state is within a part of a larger one.
    pub(crate) fn nest_disks(mut self, to_part: ToPart) -> RoleLayout {
        for role in &mut self.0 {
            role.nest_disk(to_part);
        }
        self
    }

    /// Returns the roles of nodes that may have either of two versions.
    ///
    /// # Panics
    /// If a node would change its role with its version.
    pub(crate) fn with_other_version(mut self, other: RoleLayout) -> RoleLayout {
        let to_shape = |role: &RoleIds| (role.name, role.ids.clone());
        assert!(
            self.0.iter().map(to_shape).eq(other.0.iter().map(to_shape)),
            "the two versions have other roles; give them the same names, in the same order and numbers"
        );

        for (role, other) in self.0.iter_mut().zip(other.0) {
            role.has_clients |= other.has_clients;
            role.has_disk |= other.has_disk;
            role.files = role.files.or(other.files);
            role.disks.extend(other.disks);
        }
        self
    }

    pub(crate) fn has_role(&self, role: TypeId) -> bool {
        self.0.iter().any(|own| own.find_disk(role).is_some())
    }

    /// Iterates over the names of the roles.
    pub fn list_names(&self) -> impl Iterator<Item = &'static str> {
        self.0.iter().map(|role| role.name)
    }

    /// Sets the faults that may hit the nodes of the role with this name.
    pub fn set_faults(&mut self, name: &str, faults: HostFaults) {
        for role in self.0.iter_mut().filter(|role| role.name == name) {
            role.faults = Some(faults);
        }
    }

    /// Lets the roles without clients get requests, too. A test with steps sends each node its final request.
    pub fn send_requests_to_all(&mut self) {
        for role in &mut self.0 {
            role.has_clients = true;
        }
    }

    /// Adds a role of so many clients of a test, after the last one.
    pub fn add_clients(&mut self, name: &'static str, count: u32, faults: HostFaults) {
        let first_id = self.0.last().map_or(0, |role| role.ids.end);
        self.0.push(RoleIds {
            name,
            has_clients: true,
            has_disk: false,
            files: Files::NONE,
            ids: first_id..first_id + count,
            disks: Vec::new(),
            kind: RoleKind::Clients,
            faults: Some(faults),
        });
    }

    /// Returns whether a node is a client of a test of nodes.
    pub fn is_client(&self, node: NodeId) -> bool {
        self.0.iter().any(|role| role.kind == RoleKind::Clients && role.ids.contains(&node.0))
    }

    /// Returns the name of each node, such as "replica2".
    pub fn to_names(&self, id_count: u32) -> Vec<String> {
        let mut names = Vec::new();
        for role in &self.0 {
            names.extend((0..role.nodes(id_count).count()).map(|index| role.to_node_name(index)));
        }
        names
    }

    /// Sorts the names of all nodes into the order of the roles, if each name contains that of a role, as
    /// "eu-worker-2" contains "worker". Otherwise the order stays.
    ///
    /// # Errors
    /// If the position of a node in the resulting order gives it another role than the one in its name.
    pub(crate) fn order_names(&self, names: &mut [String]) -> Result<(), String> {
        if names.iter().all(|name| self.find_named_role(name).is_some()) {
            names.sort_by_key(|name| self.find_named_role(name).map(|role| role.ids.start));
        }

        for role in &self.0 {
            for node in role.nodes(names.len() as u32) {
                let name = &names[node.index()];
                if self.find_named_role(name).is_some_and(|named| named != role) {
                    let expected = self.to_names(names.len() as u32).join(", ");
                    return Err(format!(
                        "the node {name:?} would get the role `{}`; use names like {expected}, or change the settings",
                        role.name
                    ));
                }
            }
        }
        Ok(())
    }

    /// Returns the role whose name is a word in `node_name`. Of several, the one with the longest name wins.
    fn find_named_role(&self, node_name: &str) -> Option<&RoleIds> {
        self.0.iter().filter(|role| role.is_named_in(node_name)).max_by_key(|role| role.name.len())
    }

    /// Returns the nodes of the roles that clients never use.
    pub fn nodes_without_clients(&self, id_count: u32) -> NodeSet {
        NodeSet::from_nodes(
            self.0.iter().filter(|role| !role.has_clients).flat_map(|role| role.nodes(id_count)),
        )
    }

    /// Returns the members of each role that has any, in ascending order.
    pub fn split_members(&self, members: &Members) -> Vec<Vec<NodeId>> {
        let mut groups = Vec::new();
        for role in &self.0 {
            let nodes: Vec<NodeId> =
                role.nodes(members.id_count()).filter(|node| members.contains(*node)).collect();
            if !nodes.is_empty() {
                groups.push(nodes);
            }
        }
        groups
    }

    /// Returns an error message if a role has an invalid or duplicate name, or has no node among `members`.
    pub fn find_problem(&self, members: &Members) -> Option<String> {
        for (index, role) in self.0.iter().enumerate() {
            let name = role.name;
            // A node is named by its role and a number, so the name of a role must not end in a digit.
            // The roles "n" and "c" would give names such as "n0" and "c0", the ids of nodes and clients.
            let is_word = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
                && name.ends_with(|c: char| c.is_ascii_alphabetic());
            if matches!(role.kind, RoleKind::Named | RoleKind::Clients)
                && (!is_word || ["n", "c"].contains(&name))
            {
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
                // The cluster must reach up to the first id of the last role.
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
