//! Finds the moments of a run at which a fault is most likely to matter. It sees only what any server shows:
//! who sends how much to whom, syncs, changes of files, starts, and the responses that clients get.

use super::busiest::BusiestFinder;
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::node::wire::Payload;
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::{Envelope, FileOperation, TraceEvent};

/// Number of kinds of messages below which old ones are not removed. A small cluster never has that many.
const MIN_KEPT_KINDS: u64 = 1_024;

/// Number of messages per peer after which a kind of message counts as rare again.
const MEMORY: u64 = 8;

/// Number of successful requests after which a kind of file operation counts as rare again.
const FILE_MEMORY: u64 = 8;

/// A kind of moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum CueKind {
    /// A random time.
    Clock,
    /// A message arrives.
    Message,
    /// A message arrives whose link and size have not been seen lately, such as a request for votes.
    RareMessage,
    /// Another node takes part in most messages, as a new leader does.
    NewBusiest,
    /// A node begins a sync.
    Sync,
    /// A node starts again.
    Restart,
    /// A request succeeds.
    Success,
    /// A node creates, truncates, renames or removes a file, and has not done the like lately.
    RareFileChange,
    /// An action begins on a node.
    Action,
}

/// A moment, with the node that has acted and the one that it has dealt with.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cue {
    /// What has happened.
    pub kind: CueKind,
    /// The sender of a message, or the node of another event.
    pub node: NodeId,
    /// The receiver of a message, the former busiest node, or else `node`.
    pub peer: NodeId,
}

/// The cues of one event. An array needs no allocation.
type EventCues = [Option<Cue>; 3];

const NO_CUES: EventCues = [None; 3];

fn single_cue(kind: CueKind, node: NodeId) -> EventCues {
    [Some(Cue { kind, node, peer: node }), None, None]
}

/// Follows the events of a run.
#[derive(Clone, Debug)]
pub(crate) struct CueFinder {
    peer_count: usize,
    busiest: BusiestFinder,
    message_count: u64,
    /// For each link and class of sizes, the number of its latest message.
    latest: IndexMap<(NodeId, NodeId, u32), u64>,
    success_count: u64,
    /// For each recent kind of file operation of a node, the number of successes before the latest one.
    file_changes: IndexMap<(NodeId, FileOperation), u64>,
}

impl CueFinder {
    /// Creates a finder for a cluster with `id_count` ids.
    /// `first` counts as the busiest node until there are messages.
    pub(crate) fn new(id_count: u32, first: NodeId) -> CueFinder {
        CueFinder {
            peer_count: id_count.saturating_sub(1).max(1) as usize,
            busiest: BusiestFinder::new(id_count, first),
            message_count: 0,
            latest: IndexMap::default(),
            success_count: 0,
            file_changes: IndexMap::default(),
        }
    }

    /// Returns the node that takes part in most of the latest messages.
    pub(crate) fn busiest(&self) -> NodeId {
        self.busiest.busiest()
    }

    /// Returns the cues of an event.
    #[inline]
    pub(crate) fn find(&mut self, event: &TraceEvent<'_>) -> EventCues {
        match *event {
            TraceEvent::Deliver(envelope, body) => self.add_message(envelope, body),
            TraceEvent::Drop(envelope, _, body) => {
                // The message has not arrived, so it counts only for the busiest node.
                let [new_busiest, ..] = self.add_message(envelope, body);
                [new_busiest, None, None]
            }
            TraceEvent::Sync { node, .. } => single_cue(CueKind::Sync, node),
            TraceEvent::Start(node, 1..) => single_cue(CueKind::Restart, node),
            TraceEvent::Response(_, _, node, Ok(_)) => {
                self.success_count += 1;
                single_cue(CueKind::Success, node)
            }
            TraceEvent::File(node, operation) if operation.call.is_structural() => {
                self.add_file_change(node, operation)
            }
            TraceEvent::FaultBegins(_, Fault { fault: FaultKind::Action(action), .. }) => {
                match action.nodes.iter().next() {
                    Some(node) => single_cue(CueKind::Action, node),
                    None => NO_CUES,
                }
            }
            _ => NO_CUES,
        }
    }

    /// Records a file operation, and returns a cue if it is rare.
    /// It is rare if the node has made none of its kind during the last `FILE_MEMORY` successful requests.
    fn add_file_change(&mut self, node: NodeId, operation: &FileOperation) -> EventCues {
        let count = self.success_count;
        self.file_changes.retain(|_, latest| count - *latest <= FILE_MEMORY);

        let is_rare = self.file_changes.insert((node, operation.to_kind()), count).is_none();
        if is_rare { single_cue(CueKind::RareFileChange, node) } else { NO_CUES }
    }

    /// Records a message between nodes, and returns its cues. Other messages have none.
    /// The cues are, in this order: `NewBusiest` if the sender has become the busiest node, `RareMessage` if
    /// no recent message was like this one, and always `Message`.
    fn add_message(&mut self, envelope: Envelope, body: &dyn Payload) -> EventCues {
        if !self.busiest.is_between_nodes(envelope) {
            return NO_CUES;
        }

        let Envelope { src, dst, .. } = envelope;
        let former = self.busiest.add(envelope);
        let is_rare = self.record_kind(envelope, body);

        [
            former.map(|peer| Cue { kind: CueKind::NewBusiest, node: src, peer }),
            if is_rare { Some(Cue { kind: CueKind::RareMessage, node: src, peer: dst }) } else { None },
            Some(Cue { kind: CueKind::Message, node: src, peer: dst }),
        ]
    }

    /// Records the link and the size of a message. Returns whether no recent message was like it.
    #[inline]
    fn record_kind(&mut self, Envelope { src, dst, .. }: Envelope, body: &dyn Payload) -> bool {
        // Sizes are compared by their logarithm. Squaring the length first gives two classes for each
        // doubling.
        let size_class = (body.body_length() as u64).max(1).pow(2).ilog2();
        self.message_count += 1;
        let number = self.message_count;
        // Messages are alike if they have the same link and size class. `latest` has the number of the latest
        // message of each such kind.
        let previous = self.latest.insert((src, dst, size_class), number);

        // A message is recent if at most `memory` others have followed. Older entries are removed only when
        // the map has grown large, so that few messages pay for the scan.
        let memory = MEMORY * self.peer_count as u64;
        if self.latest.len() as u64 > MIN_KEPT_KINDS.max(2 * memory) {
            self.latest.retain(|_, latest| number - *latest <= memory);
        }
        previous.is_none_or(|previous| number - previous > memory)
    }
}
