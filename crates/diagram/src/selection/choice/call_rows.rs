//! The rows that a reader of packets adds to a diagram: the calls that the requests of client programs cause.
//!
//! These are plain data, and the defaults stand for a run without such clients.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::sim::PacketHost;

use crate::selection::Row;
use crate::selection::events::indices::{Position, RequestId};

/// The lanes of all clients, and of the checks. No node has such an id.
pub const CLIENT_LANE: NodeId = NodeId(u32::MAX - 1);
pub const CHECK_LANE: NodeId = NodeId(u32::MAX);

/// Where the rows of calls lie among the other events. This decides which of those can share a row.
#[derive(Debug, Default)]
pub struct CallPlaces {
    /// For each row, the position of the first entry after it.
    pub places: Vec<Position>,
    /// The positions of the beginnings and outcomes of requests that would only repeat a call.
    pub replaced: IndexSet<Position>,
}

/// The rows of calls, and what the other rows must know about them.
#[derive(Debug, Default)]
pub struct CallRows {
    /// The rows in the order of the run, each with the position of the first entry after it.
    pub rows: Vec<(Position, Row)>,
    /// The lanes that they need.
    pub lanes: IndexMap<NodeId, LaneRank>,
    /// The requests that have caused the calls.
    pub requests: IndexSet<RequestId>,
    /// The number of those requests that have no row besides their calls.
    pub request_count: usize,
    /// The number of messages between nodes that the rows show.
    pub message_count: usize,
    /// Whether clients have sent packets.
    pub has_clients: bool,
    /// Whether the calls get most of the diagram.
    pub is_service: bool,
    /// What the user can do to see more.
    pub advice: Option<String>,
}

/// The place of a lane from left to right, which is how requests travel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum LaneRank {
    /// A request reaches the node after this many calls.
    Tier(usize),
    /// No shown call leads to the node.
    #[default]
    Other,
    /// Only background jobs call it.
    Background,
}

impl CallRows {
    /// Returns a key that sorts the lanes: the clients first, the checks last, and the nodes by rank and id.
    pub(crate) fn rank_lane(&self, lane: NodeId) -> impl Ord + use<> {
        let rank = self.lanes.get(&lane).copied().unwrap_or_default();
        (lane != CLIENT_LANE, lane == CHECK_LANE, rank, lane)
    }
}

pub(crate) fn name_lane(lane: NodeId) -> String {
    match lane {
        CLIENT_LANE => "client".to_owned(),
        CHECK_LANE => PacketHost::Checks.to_string(),
        node => node.to_string(),
    }
}
