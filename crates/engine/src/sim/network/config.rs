//! The settings of the network, as scenario files have them.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{EdgeLatencies, Latency};
use crate::base::byte_size::ByteSize;
use crate::base::id::{NodeSet, schema_with_rest};
use crate::base::ratio::Chance;
use crate::base::time::Span;
use crate::sim::bandwidth::{Bandwidth, NodeRates};
use crate::sim::regions::RegionLinks;

/// The order in which messages of one link arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// Each message arrives after its own latency, so messages can overtake each other.
    #[default]
    Any,
    /// A message never overtakes an earlier message of the same link.
    Fifo,
}

/// The delivery model: when messages arrive, when cut links drop them, and when clients send requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Profile {
    /// Each message arrives when it is due, and is dropped if its link is cut at that time. Clients send
    /// requests at random times that are drawn from the seed, however many of them still wait for responses.
    #[default]
    Ideal,
    /// As in Maelstrom, each node receives one message at a time: its deliverer takes a message from the
    /// queue, holds it until it is due, and only then takes the next. Requests of clients wait in the same
    /// queue. A message is dropped if its link is cut when the deliverer takes it. Latencies are whole
    /// milliseconds, and each message takes some microseconds more. A client sends its next request only
    /// after its last one has ended.
    Maelstrom,
}

impl Profile {
    /// Rounds a latency down to whole milliseconds in the Maelstrom profile, and leaves it unchanged
    /// otherwise.
    #[inline]
    pub(super) fn quantize(self, latency: Span) -> Span {
        match self {
            Profile::Ideal => latency,
            Profile::Maelstrom => Span::from_millis(latency.as_millis()),
        }
    }
}

/// Changed properties of some links.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkOverride {
    /// Two groups of nodes. The change applies to the links between them, in both directions.
    /// Write either this or `from` and `to`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub between: Option<[NodeSet; 2]>,
    /// The senders. Without this key, all nodes. The links are one-way, from these nodes to those in `to`.
    /// "rest" means all nodes that `to` does not name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema_with_rest")]
    pub from: Option<NodeSet>,
    /// The receivers. Without this key, all nodes. "rest" means all nodes that `from` does not name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema_with_rest")]
    pub to: Option<NodeSet>,
    /// Latency of these links. Without this key, the latency does not change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<Latency>,
    /// Probability that a message is lost on these links. Without this key, the probability does not change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<Chance>,
    /// Probability that a message arrives twice on these links.
    /// Without this key, the probability does not change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duplicate: Option<Chance>,
}

/// Latency, loss and duplication of messages.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NetworkConfig {
    /// Latency of messages between nodes.
    pub latency: Latency,
    /// A latency that each pair of nodes keeps for the whole run, in both directions.
    /// It is drawn from the seed, and added to the latency of each message.
    #[serde(skip_serializing_if = "Latency::is_zero")]
    pub pair_latency: Latency,
    /// Latency of requests and responses between clients and nodes.
    pub client_latency: Latency,
    /// Probability that a message is lost.
    pub loss: Chance,
    /// Probability that a message arrives twice. Each copy has its own latency.
    pub duplicate: Chance,
    /// The order in which messages of one link arrive.
    pub order: Order,
    /// Links with other properties for the whole run. If several entries match a link, the last one applies.
    pub links: Vec<LinkOverride>,
    /// Limits of how much nodes and regions can send. Without this key, there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<Bandwidth>,
    /// Maximum size of a message between nodes, such as "10MB". Longer messages are dropped.
    /// Without this key, there is no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest: Option<ByteSize>,
    /// The bandwidth of each node, indexed by node, if nodes differ. The scenario has it in `groups`.
    #[serde(skip)]
    #[schemars(skip)]
    pub node_rates: Option<Arc<[NodeRates]>>,
    /// The links between regions. The scenario has them in `regions`.
    #[serde(skip)]
    #[schemars(skip)]
    pub regions: Option<Arc<RegionLinks>>,
    /// The latencies of single links. The scenario has them in `edges`.
    #[serde(skip)]
    #[schemars(skip)]
    pub edges: Option<Arc<EdgeLatencies>>,
}

impl Default for NetworkConfig {
    fn default() -> NetworkConfig {
        NetworkConfig {
            latency: Latency::ZERO,
            pair_latency: Latency::ZERO,
            client_latency: Latency::ZERO,
            loss: Chance::NEVER,
            duplicate: Chance::NEVER,
            order: Order::Any,
            links: Vec::new(),
            bandwidth: None,
            longest: None,
            node_rates: None,
            regions: None,
            edges: None,
        }
    }
}

impl NetworkConfig {
    /// Returns whether bandwidth or the size of messages is limited.
    pub fn has_send_limits(&self) -> bool {
        self.bandwidth.is_some() || self.longest.is_some() || self.node_rates.is_some()
    }
}
