//! Cluster startup: each node gets `init`. After all nodes have answered `init`, each node gets `topology`.

use rumormill_node::base::topology::{Adjacency, Topology};
use rumormill_node::id::{Members, NodeId};

use super::line::{check_keys, shorten_line, type_tag};
use super::violations::ViolationKind;

/// The two rounds of startup. In each round, every node gets one request from a client of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StartupRound {
    Init = 0,
    Topology = 1,
}

impl StartupRound {
    /// Returns the type of the round's request, and the kind of violation for a node that does not answer the
    /// request.
    pub(super) fn request_and_violation(self) -> (&'static str, ViolationKind) {
        match self {
            StartupRound::Init => ("init", ViolationKind::HangsAtInit),
            StartupRound::Topology => ("topology", ViolationKind::HangsAtTopology),
        }
    }
}

/// Startup state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) enum StartupStage {
    /// The node has not answered `init`.
    #[default]
    AwaitsInit,
    /// The node has answered `init`, but not `topology`.
    AwaitsTopology,
    /// The node accepts requests.
    Ready,
    /// The node has given a wrong answer to `init` or `topology`.
    /// The answer is reported, and the runner does not wait for the node.
    Failed,
}

/// Checks an answer to `init` or `topology`, and returns the node's new stage.
///
/// # Errors
/// A description of the wrong answer. The text continues a sentence that begins with the node's name.
pub(super) fn check_startup_reply(
    round: StartupRound,
    sends_topology: bool,
    body: &str,
) -> Result<StartupStage, String> {
    let (request, _) = round.request_and_violation();
    let expected_type = format!("{request}_ok");
    if type_tag(body) != expected_type {
        let excerpt = shorten_line(body.as_bytes());
        return Err(format!("answers {request} with {excerpt}; answer it with {expected_type}"));
    }

    match round {
        StartupRound::Init if sends_topology => return Ok(StartupStage::AwaitsTopology),
        // Maelstrom has a schema for `topology_ok`, but none for `init_ok`.
        StartupRound::Init => {}
        StartupRound::Topology => check_keys(&expected_type, body, &[]).map_err(|(_, text)| text)?,
    }
    Ok(StartupStage::Ready)
}

/// Formats the fields of `init`: the node's name and the names of all nodes.
pub(super) fn init_fields(node: NodeId, members: &Members) -> String {
    format!("\"type\":\"init\",\"node_id\":\"{node}\",\"node_ids\":{}", json_list(&mut members.iter()))
}

/// Formats the fields of `topology`: the neighbours of each node.
pub(super) fn topology_fields(members: &Members, topology: Topology, links: Option<&Adjacency>) -> String {
    let nodes: Vec<NodeId> = members.iter().collect();
    let peers_by_index =
        if links.is_none() { topology.all_neighbours(nodes.len() as u32) } else { Vec::new() };

    let mut entries = Vec::new();
    for (index, node) in nodes.iter().enumerate() {
        let peers = match links {
            Some(links) => json_list(&mut links.neighbours_of(*node).unwrap_or_default().iter().copied()),
            None => json_list(&mut peers_by_index[index].iter().map(|peer| nodes[peer.index()])),
        };
        entries.push(format!("\"{node}\":{peers}"));
    }

    format!("\"type\":\"topology\",\"topology\":{{{}}}", entries.join(","))
}

fn json_list(nodes: &mut dyn Iterator<Item = NodeId>) -> String {
    let names: Vec<String> = nodes.map(|node| format!("\"{node}\"")).collect();
    format!("[{}]", names.join(","))
}
