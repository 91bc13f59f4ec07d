//! The faults that only systems with client programs have.
//! The simulator records their times, and the hosts of the clients carry them out.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::base::id::NodeSet;
use crate::base::time::Span;
use crate::sim::deviations::{default_nth, is_first};

/// A command of the system file that runs on some nodes, such as a compaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Action {
    /// Its name in `[actions]`, or "upgrade" for the rolling upgrade of the nodes.
    pub name: String,
    /// The nodes on which it runs.
    pub nodes: NodeSet,
}

/// A cut between some nodes and all client programs.
/// Its packets arrive when it ends, as TCP would repeat them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClientCut {
    /// The nodes.
    pub nodes: NodeSet,
    /// The packets that do not pass.
    #[serde(default)]
    pub direction: Direction,
}

/// The packets of a link between a client and a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// All packets.
    #[default]
    Both,
    /// The packets from clients to nodes.
    Requests,
    /// The packets from nodes to clients.
    Responses,
}

/// A pause or a cut of a single client program, while the others go on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OneClient {
    /// The nodes of which a client is paused, or from which a client is cut off.
    pub nodes: NodeSet,
    /// The number of the client, such as 2 for c2. Without this key, it may be any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<u32>,
    /// The input before which the fault hits, counted from 1 over the requests, packets and timers of busy
    /// clients.
    #[serde(default = "default_nth", skip_serializing_if = "is_first")]
    #[schemars(range(min = 1))]
    pub nth: u32,
    /// The packets that do not pass. Without this key, the client is paused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cut: Option<Direction>,
}

/// A graceful stop of servers, as in a deploy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Stop {
    /// The nodes whose servers get SIGTERM.
    pub nodes: NodeSet,
    /// Time after which a server that has not exited gets SIGKILL.
    #[serde(default = "default_grace")]
    pub grace: Span,
}

fn default_grace() -> Span {
    Stop::DEFAULT_GRACE
}

impl OneClient {
    /// Returns the pause of a client of these nodes, before its next input.
    pub fn pause(nodes: NodeSet, client: Option<u32>) -> OneClient {
        OneClient { nodes, client, nth: default_nth(), cut: None }
    }
}

impl Stop {
    /// The time that a server has to exit unless a scenario sets it, as with `docker stop`.
    pub const DEFAULT_GRACE: Span = Span::from_secs(10);

    /// Returns the stop of these nodes with the default time of grace.
    pub fn new(nodes: NodeSet) -> Stop {
        Stop { nodes, grace: Stop::DEFAULT_GRACE }
    }
}

impl Action {
    /// Returns the action with this name.
    pub fn new(name: &str, nodes: NodeSet) -> Action {
        Action { name: name.to_owned(), nodes }
    }
}

impl ClientCut {
    /// Returns the cut of these nodes.
    pub fn new(nodes: NodeSet, direction: Direction) -> ClientCut {
        ClientCut { nodes, direction }
    }

    /// Says what the cut does.
    pub fn describe(&self) -> String {
        match self.direction {
            Direction::Both => format!("clients are cut off from {}", self.nodes),
            Direction::Requests => format!("requests do not reach {}", self.nodes),
            Direction::Responses => format!("responses of {} do not reach the clients", self.nodes),
        }
    }
}
