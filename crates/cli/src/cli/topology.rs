//! Topologies on the command line.

use rumormill_node::base::topology::Topology;

use super::Failure;

/// Converts the value of `--topology` to JSON.
/// The value is a word such as grid, or an object such as {"random-regular": 8}.
pub(super) fn to_json(text: &str) -> String {
    if text.trim_start().starts_with('{') { text.to_owned() } else { serde_json::json!(text).to_string() }
}

/// Parses the value of `--topology`, such as `grid` or `{"random-regular": 8}`.
pub(super) fn parse(text: &str) -> Result<Topology, String> {
    serde_json::from_str(&to_json(text)).map_err(|_| {
        "write line, grid, ring, total, tree, tree2, tree3, tree4, {\"random-regular\": 8}, {\"random\": {\"outbound\": 8, \"inbound\": 125}} \
         or {\"small-world\": {\"k\": 6, \"rewire\": 0.1}}"
            .to_owned()
    })
}

/// Checks that a cluster of this size can have the topology, and is small enough for trials on it.
pub(super) fn check(topology: Topology, nodes: u64) -> Result<(), Failure> {
    const MAX_TOPOLOGY_NODES: u32 = 1_000_000;
    let problem = match u32::try_from(nodes) {
        Ok(nodes @ ..=MAX_TOPOLOGY_NODES) => topology.validation_error(nodes),
        Ok(_) | Err(_) => Some(format!("at most {MAX_TOPOLOGY_NODES} nodes are possible with neighbours")),
    };
    problem.map_or(Ok(()), |text| Err(Failure::usage(format!("--topology: {text}"))))
}

/// Returns a topology as it is written in scenario files.
pub(super) fn format_name(topology: Topology) -> String {
    serde_json::to_string(&topology).map_or_else(|_| String::new(), |name| name.trim_matches('"').to_owned())
}
