//! Settings of the workload: those of the load, and how many nodes leave.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::Request;
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::workload::load::{ClientAssignment, Load};
use crate::workload::{Operation, Phase, ReadOrWrite};

/// Last component of the key of the random stream that chooses the nodes that leave.
const LEAVE_STREAM: u64 = 2;

/// Settings of the workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "Flat", into = "Flat")]
pub struct Config {
    /// How often clients ask for lists, and for how long.
    pub load: Load,
    /// Number of nodes that leave for good.
    pub leaves: u32,
}

/// The settings as they are in the scenario file, without nesting.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Flat {
    /// Operations per second, over all clients together. Each asks a node for its list.
    rate: f64,
    /// How long clients send requests. The storm, which is the phase with faults, ends then.
    time_limit: Span,
    /// Which client sends the next request.
    workers: ClientAssignment,
    /// Number of nodes that leave for good, at random times in the middle third of the storm.
    leaves: u32,
}

impl Default for Config {
    fn default() -> Config {
        Config { load: Load { rate: 1.0, time_limit: Span::from_secs(60), ..Load::default() }, leaves: 0 }
    }
}

impl Default for Flat {
    fn default() -> Flat {
        Config::default().into()
    }
}

impl From<Flat> for Config {
    fn from(Flat { rate, time_limit, workers, leaves }: Flat) -> Config {
        Config { load: Load { rate, time_limit, workers }, leaves }
    }
}

impl From<Config> for Flat {
    fn from(Config { load: Load { rate, time_limit, workers }, leaves }: Config) -> Flat {
        Flat { rate, time_limit, workers, leaves }
    }
}

impl JsonSchema for Config {
    fn schema_name() -> Cow<'static, str> {
        "Membership".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Flat::json_schema(generator)
    }
}

impl AsRef<Load> for Config {
    fn as_ref(&self) -> &Load {
        &self.load
    }
}

impl Config {
    /// Draws the requests to leave: other nodes for each seed, in the middle third of the load.
    pub(super) fn draw_leaves(&self, members: &Members, key: Key) -> Vec<Operation<Request>> {
        let mut stream = key.with(LEAVE_STREAM).stream();
        let mut nodes: Vec<NodeId> = members.iter().collect();
        stream.shuffle(&mut nodes);
        let third = Span::from_nanos(self.load.time_limit.as_nanos() / 3);
        let leave = |node: NodeId| Operation {
            at: Time::ZERO + third + stream.span(Span::ZERO, third),
            client: ClientId(node.0),
            node,
            request: Request::Leave,
            effect: ReadOrWrite::Changes,
            phase: Phase::Storm,
        };
        nodes.into_iter().take(self.leaves as usize).map(leave).collect()
    }
}
