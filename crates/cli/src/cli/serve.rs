//! `serve`: runs a single node on stdin and stdout.
//! Maelstrom starts it with `--bin PATH -- serve gossip`.

use std::hash::{BuildHasher, Hasher};
use std::io;
use std::path::PathBuf;

use rumormill_engine::scenario::document::Document;
use rumormill_engine::workload::broadcast::Broadcast;
use rumormill_engine::workload::{FaultClass, Workload as _};
use rumormill_node::data_folder::DataError;
use rumormill_node::stdio;

use super::fanout_requests::FanoutRequests;
use super::{CliResult, Exit, Failure};
use crate::registry::Protocols;
use crate::sweep::short_form::ShortForm;

const EXAMPLES: &str = "\
Examples:
  rumormill serve caspaxos --data data
  maelstrom test -w broadcast --bin \"$(command -v rumormill)\" -- serve gossip";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// The protocol, with settings if needed, such as gossip:fanout=3 (default: gossip, or in a new crate its
    /// own node).
    #[arg(value_name = "PROTOCOL")]
    protocol: Option<String>,
    /// Change a setting of the protocol, such as fanout=3. The value is JSON, or else a string.
    /// Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Keep the node's durable state in DIR/NODE, and start from it. All nodes can be given the same DIR.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Keep the durable state in memory, so that a restart loses it. A node with such a state needs this or
    /// --data, except a built-in one that gets it back from its peers, such as gossip.
    #[arg(long, conflicts_with = "data")]
    memory: bool,
    /// Keep the state of --data although `init` names further nodes. A protocol with quorums or shards may
    /// then lose what it has acknowledged.
    #[arg(long, requires = "data")]
    grow: bool,
    /// Seed for the node's random numbers, which also depend on the time (default: a random one).
    #[arg(long, value_name = "N", value_parser = super::load::parse_u64, allow_hyphen_values = true)]
    seed: Option<u64>,
}

pub(super) fn serve(protocols: &Protocols, args: &Args) -> CliResult {
    let mut config = Document::parse("knobs", "{}").map_err(Failure::bad_scenario)?;
    let chosen =
        args.protocol.as_deref().unwrap_or_else(|| protocols.own_default().map_or("gossip", |own| own.name));
    let ShortForm { name, settings } = ShortForm::parse(chosen).map_err(Failure::usage)?;
    let settings = settings.iter().map(|(key, value)| format!("{key}={value}"));
    for assignment in settings.chain(args.set.iter().cloned()) {
        config.set(&assignment).map_err(Failure::usage)?;
    }

    let Some(protocol) = protocols.find(name) else {
        let error = super::load::unknown_protocol(protocols, name).with_position("serve");
        return Err(Failure::usage(error));
    };

    if args.protocol.is_none()
        && let Some(text) = protocols.describe_unused_own(protocol)
    {
        super::print_note(&format!("warning: {text}; name it after `serve`"));
    }

    let seed = args.seed.unwrap_or_else(system_seed);
    let node = (protocol.serve)(&config, seed).map_err(Failure::usage)?;
    let node =
        if protocol.workload == Broadcast::NAME { node.with_extra_handler(&FanoutRequests) } else { node };
    let node = if args.grow { node.allow_growth() } else { node };

    let repairs_lost_disk = !protocol.runs_own_nodes() && protocol.survives.contains(&FaultClass::Wipe);
    let input = Box::new(io::stdin());
    let output = &mut io::stdout().lock();
    let result = match &args.data {
        Some(path) => stdio::serve_in_folder(node, path, protocol.name, input, output, &mut io::stderr()),
        None if args.memory || repairs_lost_disk => {
            stdio::serve(node.in_memory(), input, output, &mut io::stderr())
        }
        None => stdio::serve(node, input, output, &mut io::stderr()),
    };

    match result {
        Ok(()) => Ok(0),
        Err(stdio::Failure::Io(error)) => Err(Failure::io("stdin or stdout", &error)),
        Err(error @ stdio::Failure::NoThread(_)) => Err(Failure { exit: Exit::Io, text: error.to_string() }),
        Err(stdio::Failure::Stranded(error)) => Err(Failure::internal(error)),
        Err(stdio::Failure::Data(DataError::NoFolder)) => Err(Failure::usage(format!(
            "{name} has a durable state, which a restart would lose; add --data DIR to keep it, or --memory to \
             accept the loss"
        ))),
        Err(stdio::Failure::Data(error)) => Err(data_failure(error)),
    }
}

fn data_failure(error: DataError) -> Failure {
    let exit = match error {
        DataError::MissingMethod { .. } => Exit::IncompleteNode,
        DataError::NotSerializable { .. } => Exit::Internal,
        _ => Exit::Io,
    };
    Failure { exit, text: error.to_string() }
}

/// Returns a random seed from the system, so that each node draws different numbers.
fn system_seed() -> u64 {
    #[expect(clippy::disallowed_types, reason = "the one place that wants the system's own randomness")]
    let state = std::hash::RandomState::new();
    state.build_hasher().finish()
}
