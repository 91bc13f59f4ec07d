//! The mistakes that a solution can make, and the words for them.

use rumormill_node::base::text::truncate_chars;
use rumormill_node::id::NodeId;
use serde_json::Value;

/// Maximum number of characters of a quoted response.
const MAX_QUOTE_CHARS: usize = 100;

/// A way to break the rules. Those that can cause others come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mistake {
    ForwardsTwice,
    SendsToItself,
    SendsToSender,
    RepeatedPeers,
    TooManyPeers,
    TooFewPeers,
    FixedPeers,
    UnchosenPeer,
    NoResponse,
    WrongRead,
    WrongFanout,
    WrongSimulation,
}

impl Mistake {
    pub(crate) fn title(self) -> &'static str {
        match self {
            Mistake::ForwardsTwice => "forwards twice",
            Mistake::SendsToItself => "sends to itself",
            Mistake::SendsToSender => "sends to the sender",
            Mistake::RepeatedPeers => "repeated peers",
            Mistake::TooManyPeers => "more than K peers",
            Mistake::TooFewPeers => "fewer than K peers",
            Mistake::FixedPeers => "fixed peers",
            Mistake::UnchosenPeer => "a peer is never chosen",
            Mistake::NoResponse => "no response",
            Mistake::WrongRead => "wrong read",
            Mistake::WrongFanout => "wrong calc_fanout",
            Mistake::WrongSimulation => "wrong simulate_gossip",
        }
    }

    pub(crate) fn advice(self) -> &'static str {
        match self {
            Mistake::ForwardsTwice => {
                "Keep a set of the values that the node has seen, and forward only a value that is new."
            }
            Mistake::SendsToItself => "Remove the node's own id from `node_ids` before you draw.",
            Mistake::SendsToSender => "Remove the `src` of the message from the peers before you draw.",
            Mistake::RepeatedPeers => {
                "Draw without replacement: in Python with `random.sample`, not `random.choices`."
            }
            Mistake::TooManyPeers => {
                "Draw K of the peers. If your node has another K, name it with --fanout."
            }
            Mistake::TooFewPeers => {
                "Forward each new value, from a client or from a peer. Take the `node_ids` of `init`, remove the node and the sender, \
                 and only then draw K, or take all if fewer are left. If your node has another K, name it with --fanout."
            }
            Mistake::FixedPeers => {
                "Draw the peers at random, anew for each value or round, and among all nodes."
            }
            Mistake::UnchosenPeer => {
                "Draw among all `node_ids`. Check the bounds of your slices and random indices."
            }
            Mistake::NoResponse => {
                "Answer each request, also a repeated one. Append `_ok` to its type, and set `in_reply_to` to the request's `msg_id`."
            }
            Mistake::WrongRead => {
                "In `messages`, list each value that the node has got, from a client or from a peer, once."
            }
            Mistake::WrongFanout => {
                "Return the smallest K from 1 to N-1 for which (1 - K/(N-1))^R is at most 1 - target_prob, and \
                 that power as `miss_prob`. The K/N of the first hint is only an approximation."
            }
            Mistake::WrongSimulation => {
                "Begin each trial with one informed node, and count the rounds from 1. In a round, each node that \
                 was informed before it sends to K random peers, informed or not. Average over the trials."
            }
        }
    }

    /// Returns whether a correct node can seem to make this mistake in a run that was stopped early.
    pub(crate) fn needs_whole_run(self) -> bool {
        matches!(self, Mistake::TooFewPeers | Mistake::NoResponse)
    }
}

/// A mistake, with a sentence that gives an example.
pub(super) type Finding = (Mistake, String);

pub(super) fn quote(value: &Value) -> String {
    truncate_chars(&value.to_string(), MAX_QUOTE_CHARS).into_owned()
}

pub(super) fn format_source(source: Option<NodeId>) -> String {
    source.map_or_else(|| "a client".to_owned(), |node| node.to_string())
}

pub(super) fn format_nodes(nodes: impl Iterator<Item = NodeId>) -> String {
    let names: Vec<String> = nodes.map(|node| node.to_string()).collect();
    match &names[..] {
        [] => "no peer".to_owned(),
        [only] => only.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}
