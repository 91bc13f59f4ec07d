//! The values of `--node` in `replay` and `view`, and of `--nodes` in `explore`: an id such as n3, or a name
//! that the scenario or the system file gives to a node.

use rumormill_engine::scenario::Scenario;
use rumormill_node::id::{NodeId, NodeSet};

use super::Failure;

/// Maximum number of names that an error lists.
const MAX_LISTED_NAMES: usize = 12;

/// Returns the member of a scenario's cluster that `text` stands for.
/// An id wins over a name that looks like one.
pub(super) fn find_in_scenario(text: &str, scenario: &Scenario) -> Result<NodeId, Failure> {
    let by_name = || scenario.names.iter().position(|name| name == text).map(|index| NodeId(index as u32));
    if let Some(node) = text.parse().ok().or_else(by_name)
        && scenario.members().contains(node)
    {
        return Ok(node);
    }

    let nodes = match scenario.names.len() {
        0 => format!("n0 to n{}", scenario.nodes - 1),
        1..=MAX_LISTED_NAMES => scenario.names.join(", "),
        _ => format!("{} and others", scenario.names[..MAX_LISTED_NAMES].join(", ")),
    };

    let absent_note = if scenario.absent.is_empty() { "" } else { ", without the absent ones" };
    Err(Failure::usage(format!("--node {text}: there is no {text}; the nodes are {nodes}{absent_note}")))
}

/// Returns the nodes that `text` stands for: a range of ids, a named node, or all nodes of a role.
pub(super) fn find_set(text: &str, scenario: &Scenario) -> Result<NodeSet, Failure> {
    text.parse().or_else(|error| {
        let is_meant =
            |name: &str| name == text || name.trim_end_matches(|c: char| c.is_ascii_digit()) == text;
        let named = (0..).zip(&scenario.names).filter(|(_, name)| is_meant(name));
        let nodes = NodeSet::from_nodes(named.map(|(id, _)| NodeId(id)));
        if nodes.is_empty() { Err(Failure::usage(format!("--nodes: {error}"))) } else { Ok(nodes) }
    })
}

/// Parses the id of a node in a trace.
pub(super) fn find_in_trace(text: &str) -> Result<NodeId, Failure> {
    text.parse().map_err(|_| Failure::usage(format!("--node {text}: for a trace, write an id, such as n3")))
}
