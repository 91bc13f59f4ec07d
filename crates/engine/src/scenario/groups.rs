//! Groups: kinds of nodes, such as servers and home computers, each with a bandwidth and a share of the
//! client requests.
//!
//! Groups are independent of regions, which are places.
//! The simulator knows no groups: it gets the bandwidth of each node.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Scenario;
use crate::base::bit_rate::BitRate;
use crate::base::id::{ClientId, Members, NodeId, NodeSet};
use crate::base::ratio::Chance;
use crate::base::rng::Key;
use crate::sim::bandwidth::NodeRates;
use crate::sim::fault::Group;

/// A kind of nodes. Write either `nodes` or `share`.
/// A node is in at most one group; nodes in no group have the defaults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeGroup {
    /// The nodes of the group: names, regions, or "rest" for all nodes that are in no other group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Group>,
    /// The share of all nodes that are in the group, from 0 to 1.
    /// They are drawn from the seed, among the nodes that no group names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share: Option<Chance>,
    /// What each of these nodes can send, such as "50Mbit/s".
    /// Without this key, `network.bandwidth.node` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub up: Option<BitRate>,
    /// What each of these nodes can receive. Without this key, there is no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub down: Option<BitRate>,
    /// The weight with which requests go to each of these nodes: 0 for none. Without this key, 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<u32>,
}

/// Returns the path of the first invalid key, relative to `groups`, and a description.
pub(super) fn find_problem(groups: &[NodeGroup], seed: u64, members: &Members) -> Option<(String, String)> {
    if groups.is_empty() {
        return None;
    }

    let mut group_by_node: Vec<Option<usize>> = vec![None; members.id_count() as usize];
    let mut total_share = 0.0;
    let mut has_rest = false;
    for (index, group) in groups.iter().enumerate() {
        match (&group.nodes, group.share) {
            (None, None) => {
                let text = "say which nodes are in the group: write `nodes` or `share`";
                return Some((format!(".{index}"), text.to_owned()));
            }
            (Some(_), Some(_)) => {
                return Some((format!(".{index}.share"), "write either `nodes` or `share`".to_owned()));
            }
            (None, Some(share)) => total_share += share.as_f64(),
            (Some(Group::Rest), None) if has_rest => {
                let text = "an earlier group has the \"rest\" already; name these nodes";
                return Some((format!(".{index}.nodes"), text.to_owned()));
            }
            (Some(Group::Rest), None) => has_rest = true,
            (Some(Group::Nodes(nodes)), None) => {
                if let Err(text) = claim_nodes(nodes, index, &mut group_by_node) {
                    return Some((format!(".{index}.nodes"), text));
                }
            }
        }

        // The tolerance allows for rounding, as in 0.1 + 0.2 + 0.7.
        if total_share > 1.0 + 1e-9 {
            let text = "the shares add up to more than 1; make them smaller";
            return Some((format!(".{index}.share"), text.to_owned()));
        }
    }

    let assignment = assign_groups(groups, seed, members.id_count());
    if members.iter().all(|node| client_weight(groups, assignment[node.index()]) == 0) {
        return Some((String::new(), "`clients` is 0 for all nodes; give some of them a weight".to_owned()));
    }
    None
}

/// Records that `nodes` are in the group with this index. Fails if one is unknown or in another group.
fn claim_nodes(nodes: &NodeSet, index: usize, group_by_node: &mut [Option<usize>]) -> Result<(), String> {
    if let Some(node) = nodes.max_node()
        && node.index() >= group_by_node.len()
    {
        let last = group_by_node.len() - 1;
        return Err(format!("there is no {node}; the nodes are n0 to n{last}"));
    }

    for node in nodes.iter() {
        if let Some(earlier) = group_by_node[node.index()].replace(index)
            && earlier != index
        {
            return Err(format!("{node} is in groups[{earlier}], too; remove it from one"));
        }
    }
    Ok(())
}

/// Returns the group index of each node, or `None` for a node in no group.
/// Groups that name their nodes get them first. The other nodes are dealt out at random, by share.
/// Absent nodes take part in the draw, so that removing a node does not regroup the others.
fn assign_groups(groups: &[NodeGroup], seed: u64, node_count: u32) -> Vec<Option<usize>> {
    let mut assignment = vec![None; node_count as usize];
    for (index, group) in groups.iter().enumerate() {
        if let Some(Group::Nodes(nodes)) = &group.nodes {
            for node in nodes.iter() {
                assignment[node.index()] = Some(index);
            }
        }
    }

    let mut unnamed: Vec<usize> = (0..assignment.len()).collect();
    Key::new(seed, "groups").stream().shuffle(&mut unnamed);
    unnamed.retain(|node| assignment[*node].is_none());

    // Each share takes the next part of the shuffled nodes, and "rest" takes what remains.
    let mut total_share = 0.0;
    let mut start = 0;
    for (index, group) in groups.iter().enumerate() {
        let Some(share) = group.share else { continue };
        // The running total is rounded, so shares that add up to 1 cover all nodes.
        total_share += share.as_f64();
        let end = ((total_share * f64::from(node_count)).round() as usize).min(unnamed.len());
        for node in &unnamed[start..end] {
            assignment[*node] = Some(index);
        }

        start = end;
    }

    let rest_group = groups.iter().position(|group| group.nodes == Some(Group::Rest));
    for node in &unnamed[start..] {
        assignment[*node] = rest_group;
    }
    assignment
}

fn client_weight(groups: &[NodeGroup], group: Option<usize>) -> u64 {
    group.and_then(|index| groups[index].clients).map_or(1, u64::from)
}

/// Returns the members in groups with the weight 0.
pub fn nodes_without_clients(scenario: &Scenario) -> Vec<NodeId> {
    let groups = &scenario.groups;
    if groups.iter().all(|group| group.clients != Some(0)) {
        return Vec::new();
    }
    let assignment = assign_groups(groups, scenario.seed, scenario.nodes);
    scenario.members().iter().filter(|node| client_weight(groups, assignment[node.index()]) == 0).collect()
}

/// Returns the groups with each `share` replaced by the list of nodes drawn for it.
/// Groups that get no node are left out.
pub fn with_explicit_nodes(scenario: &Scenario) -> Vec<NodeGroup> {
    if scenario.groups.iter().all(|group| group.share.is_none()) {
        return scenario.groups.clone();
    }

    let assignment = assign_groups(&scenario.groups, scenario.seed, scenario.nodes);
    let mut nodes_by_group = vec![Vec::new(); scenario.groups.len()];
    for (node, group) in (0..).map(NodeId).zip(assignment) {
        if let Some(index) = group {
            nodes_by_group[index].push(node);
        }
    }

    let mut explicit = Vec::new();
    for (group, nodes) in scenario.groups.iter().zip(nodes_by_group) {
        if !nodes.is_empty() {
            let nodes = Group::Nodes(NodeSet::from_nodes(nodes));
            explicit.push(NodeGroup { nodes: Some(nodes), share: None, ..group.clone() });
        }
    }
    explicit
}

/// Returns the bandwidth of each node, indexed by node, or `None` if no group has a limit.
pub fn node_rates(scenario: &Scenario) -> Option<Arc<[NodeRates]>> {
    let groups = &scenario.groups;
    if groups.iter().all(|group| group.up.is_none() && group.down.is_none()) {
        return None;
    }

    let assignment = assign_groups(groups, scenario.seed, scenario.nodes);
    let rates = assignment.into_iter().map(|group| match group {
        Some(index) => NodeRates { up: groups[index].up, down: groups[index].down },
        None => NodeRates::default(),
    });
    Some(rates.collect())
}

/// The weights with which requests go to the nodes.
pub(super) struct ClientWeights {
    /// For each node, the sum of its weight and the weights of all nodes before it.
    running_totals: Vec<u64>,
    client_count: u32,
    key: Key,
}

impl ClientWeights {
    /// Returns the weights from the key `clients` of the groups. The `inner` nodes, which clients never use,
    /// have the weight 0. Returns `None` if all weights are 1, or if all are 0.
    pub(super) fn for_scenario(scenario: &Scenario, inner: &NodeSet) -> Option<ClientWeights> {
        let groups = &scenario.groups;
        if inner.is_empty() && groups.iter().all(|group| group.clients.unwrap_or(1) == 1) {
            return None;
        }

        let mut running_totals = Vec::new();
        let mut total = 0;
        for (node, group) in (0..).map(NodeId).zip(assign_groups(groups, scenario.seed, scenario.nodes)) {
            total += if inner.contains(node) { 0 } else { client_weight(groups, group) };
            running_totals.push(total);
        }

        if total == 0 {
            return None;
        }

        let key = Key::new(scenario.seed, "weights");
        Some(ClientWeights { running_totals, client_count: scenario.client_count(), key })
    }

    /// Draws a node for operation `index`, and one of that node's clients.
    /// Keeps the `scheduled` client if the node has none.
    pub(super) fn draw_target(&self, index: usize, scheduled: ClientId) -> (ClientId, NodeId) {
        let mut stream = self.key.with(index as u64).stream();
        // Each node owns a part of the total that is as long as its weight. Find the owner of a random point.
        let point = stream.below(self.running_totals.last().copied().unwrap_or(1));
        let node = self.running_totals.partition_point(|total| *total <= point) as u32;

        // The node's clients are `node`, `node + node_count`, and so on, as far as these ids exist.
        let node_count = self.running_totals.len() as u32;
        let clients_of_node = self.client_count.saturating_sub(node).div_ceil(node_count);
        let client = match clients_of_node {
            0 => scheduled,
            count => ClientId(node + node_count * stream.below(count.into()) as u32),
        };
        (client, NodeId(node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(json: &str) -> Vec<NodeGroup> {
        serde_json::from_str(json).unwrap()
    }

    #[test]
    fn named_nodes_come_first_then_shares_then_the_rest() {
        let groups =
            parse(r#"[{ "nodes": "rest" }, { "share": 0.25 }, { "nodes": ["n0..n9"] }, { "share": 0.1 }]"#);
        let assignment = assign_groups(&groups, 1, 100);
        let count = |group| assignment.iter().filter(|other| **other == Some(group)).count();
        assert_eq!([0, 1, 2, 3].map(count), [55, 25, 10, 10]);
        assert_eq!(assignment[..10], [Some(2); 10]);
        assert_ne!(assignment, assign_groups(&groups, 2, 100));
    }

    #[test]
    fn shares_that_add_up_to_one_cover_all_nodes() {
        let groups = parse(r#"[{ "share": 0.1 }, { "share": 0.2 }, { "share": 0.7 }]"#);
        for count in 1..40 {
            assert_eq!(find_problem(&groups, 1, &Members::all(count)), None);
            assert!(assign_groups(&groups, 1, count).iter().all(Option::is_some), "{count} nodes");
        }
    }

    #[test]
    fn invalid_groups_name_their_key() {
        for (json, key, text) in [
            (r#"[{ "up": "1Mbit/s" }]"#, ".0", "write `nodes` or `share`"),
            (r#"[{ "nodes": "n0", "share": 0.5 }]"#, ".0.share", "either"),
            (r#"[{ "share": 0.6 }, { "share": 0.6 }]"#, ".1.share", "more than 1"),
            (r#"[{ "nodes": "n5" }]"#, ".0.nodes", "there is no n5"),
            (r#"[{ "nodes": "n0..n2" }, { "nodes": "n2" }]"#, ".1.nodes", "n2 is in groups[0]"),
            (r#"[{ "nodes": "rest" }, { "nodes": "rest" }]"#, ".1.nodes", "already"),
            (r#"[{ "nodes": "rest", "clients": 0 }]"#, "", "0 for all nodes"),
        ] {
            let error = find_problem(&parse(json), 1, &Members::all(5)).unwrap();
            assert!(error.0 == key && error.1.contains(text), "{json}: {error:?}");
        }
    }
}
