//! The nodes of `test`: their number and their names, which `--node-count` and `--nodes` choose.

use rumormill_node::id::NodeId;

use super::Args;
use crate::cli::Failure;

pub(super) fn parse_name(text: &str) -> Result<NodeId, String> {
    text.parse().map_err(|_| match text.parse::<u32>() {
        Ok(count) => {
            format!("--nodes takes names, such as n1,n2,n3\n  help: for {count} nodes: --node-count {count}")
        }
        Err(_) => "a node's name is n and a number, such as n1".to_owned(),
    })
}

impl Args {
    /// Rejects options that have no effect in virtual time, and arguments without `--bin`.
    pub(super) fn reject_unused_options(&self) -> Result<(), Failure> {
        if !self.nodes.is_empty() {
            let text = "--nodes: this works only with real processes; use --bin PROGRAM without --virtual";
            return Err(Failure::usage(text));
        }

        if !self.program.is_given()
            && let Some(name) = self.program.args.first()
        {
            let text = format!("{name}: this works only with a program of your own; add --bin PROGRAM");
            return Err(Failure::usage(text));
        }
        Ok(())
    }

    /// Returns an error if `--nodes` contains a name twice.
    #[cfg(unix)]
    pub(super) fn check_nodes(&self) -> Result<(), Failure> {
        let repeated = (1..self.nodes.len()).find(|index| self.nodes[..*index].contains(&self.nodes[*index]));
        repeated.map_or(Ok(()), |index| {
            let text = format!("--nodes: {} is listed twice; give each node its own name", self.nodes[index]);
            Err(Failure::usage(text))
        })
    }

    /// Returns the real processes.
    /// As in Maelstrom, `--node-count` numbers them from `n0`, and the default is `n1` to `n5`.
    #[cfg(unix)]
    pub(super) fn list_nodes(&self) -> Vec<NodeId> {
        match (self.scenario.network.node_count, self.nodes.as_slice()) {
            (Some(count), _) => (0..count).map(NodeId).collect(),
            (None, []) => (1..=crate::campaign::settings::DEFAULT_NODE_COUNT).map(NodeId).collect(),
            (None, nodes) => {
                let mut nodes = nodes.to_vec();
                nodes.sort_unstable();
                nodes
            }
        }
    }
}
