//! The options of `test` for an external program (`--bin`): how to start it, and how to name its nodes.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::cli::Failure;
use crate::cli::program::{MachineArgs, check_program, replace_protocols};
use crate::process::{Guard, Logs, Program, Wire};
use crate::registry::Protocols;

#[derive(clap::Args)]
pub(super) struct Bin {
    /// Run this program as every node, in real time or, with --virtual, in virtual time. Arguments for the program come last; those
    /// that look like options must come after --.
    #[arg(long, value_name = "PROGRAM", conflicts_with = "protocol", help_heading = crate::cli::PROGRAM)]
    bin: Option<PathBuf>,
    /// Run the program in virtual time. This is fast and deterministic, so that a failure can be repeated and shrunk. On x86-64 Linux
    /// it works with any program. Elsewhere the program must use one of the libraries in contrib/nodes.
    #[arg(id = "virtual", long = "virtual", requires = "bin", help_heading = crate::cli::PROGRAM)]
    in_virtual_time: bool,
    #[command(flatten)]
    sockets: MachineArgs,
    /// Names of the nodes of --bin, separated by commas (default: n1,n2,n3,n4,n5; from n0 if --node-count is given).
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_node_name, conflicts_with = "node_count", alias = "node", help_heading = crate::cli::PROGRAM)]
    nodes: Vec<NodeId>,
    /// Arguments for --bin PROGRAM, or for --client.
    #[arg(value_name = "ARGUMENTS", help_heading = crate::cli::PROGRAM)]
    args: Vec<String>,
}

const DEFAULT_GRACE: Span = Span::from_secs(1);

const DEFAULT_NODES: u32 = 5;

const DEFAULT_SERVERS: u32 = 3;

fn parse_node_name(text: &str) -> Result<NodeId, String> {
    text.parse().map_err(|_| match text.parse::<u32>() {
        Ok(count) => {
            format!("--nodes takes names, such as n1,n2,n3\n  help: for {count} nodes: --node-count {count}")
        }
        Err(_) => "a node's name is n and a number, such as n1".to_owned(),
    })
}

impl Bin {
    /// Whether `--bin` is given.
    pub(super) fn is_given(&self) -> bool {
        self.bin.is_some()
    }

    /// Whether the nodes have simulated disks.
    pub(super) fn has_disks(&self) -> bool {
        self.sockets.with_implied().disk.to_saved().is_some()
    }

    /// Whether `--client` is given.
    pub(super) fn has_client(&self) -> bool {
        self.sockets.servers.has_client()
    }

    /// Whether `--server` is given.
    pub(super) fn has_server(&self) -> bool {
        self.sockets.servers.has_server()
    }

    /// Whether `--bin` is given without `--virtual`.
    pub(super) fn is_real_time(&self) -> bool {
        self.bin.is_some() && !self.in_virtual_time
    }

    /// Returns the registry of protocols. With `--virtual`, the program replaces each protocol.
    pub(super) fn apply_to<'a>(&self, protocols: &'a Protocols) -> Result<Cow<'a, Protocols>, Failure> {
        let disk = self.sockets.with_implied().disk;
        if self.is_real_time() { disk.without_grace() } else { disk }.reject_without_disk()?;
        if (self.bin.is_none() || !self.in_virtual_time) && !self.has_client() {
            return Ok(Cow::Borrowed(protocols));
        }
        replace_protocols(protocols, self.program()?, self.sockets.clone()).map(Cow::Owned)
    }

    /// Returns the path of the program; empty if there is none.
    pub(super) fn path(&self) -> &Path {
        self.bin.as_deref().unwrap_or(Path::new(""))
    }

    pub(super) fn program(&self) -> Result<Program, Failure> {
        check_program(self.path())?;
        let (path, args) = (self.path().to_owned(), self.args.clone());
        Ok(Program { path, args, logs: Logs::Nowhere, guard: Guard::ThisProgram, wire: Wire::default() })
    }

    /// Rejects options that have no effect in virtual time, and arguments without `--bin`.
    pub(super) fn reject_unused_options(&self) -> Result<(), Failure> {
        if !self.nodes.is_empty() {
            let text = "--nodes: this works only with real processes; use --bin PROGRAM without --virtual";
            return Err(Failure::usage(text));
        }
        if self.bin.is_none()
            && !self.has_client()
            && let Some(name) = self.args.first()
        {
            let text = format!("{name}: this works only with a program of your own; add --bin PROGRAM");
            return Err(Failure::usage(text));
        }
        Ok(())
    }

    pub(super) fn grace(&self) -> Span {
        self.sockets.disk.grace.unwrap_or(DEFAULT_GRACE)
    }

    /// Returns an error if `--nodes` contains a name twice.
    pub(super) fn check_nodes(&self) -> Result<(), Failure> {
        let repeated = (1..self.nodes.len()).find(|index| self.nodes[..*index].contains(&self.nodes[*index]));
        repeated.map_or(Ok(()), |index| {
            let text = format!("--nodes: {} is listed twice; give each node its own name", self.nodes[index]);
            Err(Failure::usage(text))
        })
    }

    /// Returns the nodes. As in Maelstrom, `--node-count` numbers them from `n0`, and the default is `n1` to `n5`.
    pub(super) fn nodes(&self, count: Option<u32>) -> Vec<NodeId> {
        match (count, self.nodes.as_slice()) {
            (Some(count), _) => (0..count).map(NodeId).collect(),
            (None, []) if self.sockets.servers.has_server() => (0..DEFAULT_SERVERS).map(NodeId).collect(),
            (None, []) if self.has_client() => vec![NodeId(0)],
            (None, []) => (1..=DEFAULT_NODES).map(NodeId).collect(),
            (None, nodes) => {
                let mut nodes = nodes.to_vec();
                nodes.sort_unstable();
                nodes
            }
        }
    }
}
