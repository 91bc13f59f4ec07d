//! Gives the processes and the nodes of a history the numbers by which a report calls them.

use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::{ClientId, NodeId};

use super::{Naming, Operation};

/// Numbers of processes and nodes are kept if they are below this.
/// Pages have a table with a row for each number.
const MAX_KEPT_NUMBER: u32 = 100_000;

/// The node of an operation that names none, until it gets a number.
pub(super) const NO_NODE: NodeId = NodeId(u32::MAX);

/// Replaces the indices into `processes` and `nodes` by numbers: those of the file, if all names are numbers
/// or like "n1". An operation without a node gets one that stands for its process.
pub(super) fn assign_numbers(
    operations: &mut [Operation],
    processes: Vec<String>,
    nodes: &IndexSet<String>,
) -> Naming {
    let client_numbers = to_numbers(processes.iter().map(String::as_str));
    let node_numbers = to_numbers(nodes.iter().map(|name| name.trim_prefix('n')));
    let first_free =
        node_numbers.iter().flatten().max().map_or(MAX_KEPT_NUMBER.min(nodes.len() as u32), |last| last + 1);

    let mut meanings = IndexMap::default();
    for operation in operations {
        let process = operation.client.0 as usize;
        let node = operation.node.index();
        if let Some(numbers) = &client_numbers {
            operation.client = ClientId(numbers[process]);
        }

        if operation.node == NO_NODE {
            operation.node = NodeId(first_free + operation.client.0 % MAX_KEPT_NUMBER);
            if !nodes.is_empty() {
                meanings
                    .entry(operation.node)
                    .or_insert_with(|| format!("the unnamed node of process {}", processes[process]));
            }
        } else if let Some(numbers) = &node_numbers {
            operation.node = NodeId(numbers[node]);
        } else {
            operation.node = NodeId(operation.node.0 % MAX_KEPT_NUMBER);
            meanings.entry(operation.node).or_insert_with(|| nodes[node].clone());
        }
    }

    let clients = if client_numbers.is_some() { Vec::new() } else { processes };
    Naming { has_nodes: !nodes.is_empty(), nodes: meanings, clients }
}

/// Returns the numbers that names are, if all are small numbers.
fn to_numbers<'a>(names: impl Iterator<Item = &'a str>) -> Option<Vec<u32>> {
    let to_number = |name: &str| {
        name.parse().ok().filter(|number: &u32| *number < MAX_KEPT_NUMBER && number.to_string() == name)
    };
    names.map(to_number).collect()
}
