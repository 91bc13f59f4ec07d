//! Four protocols whose planted bugs show as something that never happens. Their failures are in
//! docs/measurements/diagrams.

mod change_feed;
mod handoff;
mod registry;
mod two_phase;

use std::process::ExitCode;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Whether the node has the planted bug of its protocol.
    bug: bool,
}

fn main() -> ExitCode {
    let protocols = rumormill::protocol::all()
        .and::<change_feed::Replica>("change-feed")
        .and::<handoff::Server>("handoff")
        .and::<registry::Member>("registry")
        .and::<two_phase::Server>("two-phase");
    rumormill::cli::main(protocols)
}
