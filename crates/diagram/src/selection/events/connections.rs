//! Numbers the connections of byte streams between each two nodes, in the order of the run.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::format_thousands;
pub(crate) use rumormill_engine::watch::descriptions::carried::StreamPorts;

use super::indices::Position;
use crate::selection::timeline::{Entry, Event};

/// Maximum number of connections that a row lists. More are only counted.
const MAX_LISTED: usize = 3;

/// Two nodes, the lower one first.
type Pair = [NodeId; 2];

/// For each segment: its nodes, and the number of its connection among theirs.
#[derive(Default)]
pub(crate) struct Connections(IndexMap<Position, (Pair, usize)>);

impl Connections {
    /// Numbers the connections between each pair of nodes from 1, in the order of their first segments.
    pub(crate) fn new(entries: &[Entry]) -> Connections {
        let mut ports_by_pair: IndexMap<Pair, IndexSet<[(NodeId, u64); 2]>> = IndexMap::default();
        let mut connections = Connections::default();
        for (position, entry) in Position::enumerate(entries) {
            let Event::Message(envelope, _) = entry.event else { continue };
            let Some(ports) = StreamPorts::from_body(&entry.body) else { continue };

            let mut ends = [(envelope.src, ports.source_port), (envelope.dst, ports.port)];
            ends.sort_unstable();
            let pair = ends.map(|(node, _)| node);
            let (index, _) = ports_by_pair.entry(pair).or_default().insert_full(ends);
            connections.0.insert(position, (pair, index + 1));
        }
        connections
    }

    /// Returns the connections of those `shown` segments whose nodes have several connections among them.
    pub(crate) fn select_ambiguous(&self, shown: impl Iterator<Item = Position>) -> Connections {
        let mut selected: IndexMap<_, _> =
            shown.filter_map(|position| Some((position, *self.0.get(&position)?))).collect();
        let mut numbers: IndexMap<Pair, IndexSet<usize>> = IndexMap::default();
        for (pair, number) in selected.values() {
            numbers.entry(*pair).or_default().insert(*number);
        }

        selected.retain(|_, (pair, _)| numbers[&*pair].len() > 1);
        Connections(selected)
    }

    /// Returns a remark such as "connection 2" for a row that stands for these events.
    pub(crate) fn describe(&self, positions: &[Position]) -> Option<String> {
        let numbers: IndexSet<usize> =
            positions.iter().filter_map(|position| Some(self.0.get(position)?.1)).collect();
        match numbers.len() {
            0 => None,
            1 => Some(format!("connection {}", numbers[0])),
            2..=MAX_LISTED => {
                let texts: Vec<String> = numbers.iter().map(usize::to_string).collect();
                Some(format!("connections {}", texts.join(" and ")))
            }
            count => Some(format!("on {} connections", format_thousands(count as u64))),
        }
    }
}
