//! The generic code that commands instantiate for each protocol.

use rumormill_engine::node::stdio::Stdio;
use rumormill_engine::node::{Node, SettingsReview};
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::workload::{Workload, has_unused_size};
use schemars::{JsonSchema, Schema, SchemaGenerator};

use crate::{Protocol, of};

/// The entry points of a protocol: generic code that was instantiated for its node type.
#[derive(Clone, Copy)]
pub struct CompiledProtocol {
    /// Runs the protocol in virtual time.
    pub protocol: &'static dyn Protocol,
    /// Returns the schemas of the settings of the protocol and of its workload.
    pub schemas: fn(&mut SchemaGenerator) -> SettingsSchemas,
    /// Serves a node on stdin and stdout. Takes the settings as a document, and a seed.
    pub serve: fn(&Document, u64) -> Result<Stdio, ScenarioError>,
}

/// Instantiates the generic code for node type `N`.
/// It is compiled as part of the calling crate, with that crate's optimisation level.
pub fn compile<N: Node<Workload: Workload, Config: JsonSchema>>() -> CompiledProtocol {
    CompiledProtocol { protocol: of::<N>(), schemas: settings_schemas::<N>, serve: serve::<N> }
}

/// The schemas of a protocol's settings and of its workload's settings.
pub struct SettingsSchemas {
    /// Settings of the protocol.
    pub protocol: Schema,
    /// Settings of the workload.
    pub workload: Schema,
}

/// Returns the schemas of a protocol's settings and of its workload's settings. They are inline instead of
/// named definitions, because two protocols may have settings types of the same name.
fn settings_schemas<N>(generator: &mut SchemaGenerator) -> SettingsSchemas
where
    N: Node<Workload: Workload, Config: JsonSchema>,
{
    let protocol = N::Config::json_schema(generator);
    let mut workload = <N::Workload as Workload>::Config::json_schema(generator);
    if has_unused_size::<N::Workload>()
        && let Some(serde_json::Value::Object(keys)) = workload.get_mut("properties")
    {
        keys.remove("size");
    }
    SettingsSchemas { protocol, workload }
}

/// Creates a stdio host for a node with the settings in the document.
/// Warns about settings that the node does not use as written.
#[expect(clippy::print_stderr, reason = "stderr is the log of a served node")]
fn serve<N: Node>(settings: &Document, seed: u64) -> Result<Stdio, ScenarioError> {
    let config = settings.root().read().map_err(|error| settings.locate_error(error))?;
    for warning in SettingsReview::of::<N>(&config, None).warnings {
        eprintln!("warning: {warning}");
    }
    Ok(Stdio::new::<N>(config, seed))
}
