//! What caused each event: the input that its node was handling, and the chain of events that this input
//! belongs to.
//!
//! For the messages and responses of a node in Rust, the timeline knows that input. Any other effect is
//! attributed to the latest input of its node, if that input is recent, and otherwise to a timer.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};

use super::indices::Position;
use crate::selection::timeline::{Entry, Event, Life, Note, Outcome};

/// An effect counts as the result of an input for this long.
/// In virtual time it is usually immediate, but a client may connect first.
pub(crate) const REACTION_TIME: Span = Span::from_millis(5);

/// The place of an event among causes and effects. Events are given by their positions in the timeline.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin {
    /// The input that caused the event. `None` for the effects of timers, and for what comes from outside.
    pub input: Option<Position>,
    /// The first event of the chain: a request, a start, or an effect of a timer.
    pub chain: Position,
    /// The number of causes between the first event and this one.
    pub depth: u32,
}

impl Origin {
    /// Returns the origin of an event that begins a chain.
    fn root(position: Position) -> Origin {
        Origin { input: None, chain: position, depth: 0 }
    }
}

/// Returns the origin of each entry.
pub(crate) fn find_origins(entries: &[Entry]) -> Vec<Origin> {
    let mut finder =
        OriginFinder { entries, origins: Vec::with_capacity(entries.len()), ..OriginFinder::default() };
    for (position, entry) in Position::enumerate(entries) {
        let origin = finder.find(position);
        finder.origins.push(origin);
        if let Some(node) = find_handling_node(&entry.event) {
            finder.inputs.entry(node).or_default().push((entry.at, position));
        }
    }
    finder.origins
}

/// Returns the node for which an event is an input, so that it may cause later events there.
fn find_handling_node(event: &Event) -> Option<NodeId> {
    match *event {
        Event::Life(node, Life::Resumes) | Event::Note(node, Note::HasSynced) => Some(node),
        _ => event.receiver(),
    }
}

/// What is known about the entries before the one whose origin is sought.
#[derive(Default)]
struct OriginFinder<'a> {
    entries: &'a [Entry],
    origins: Vec<Origin>,
    /// The time and the position of each input of each node.
    inputs: IndexMap<NodeId, Vec<(Time, Position)>>,
    /// The position of the first effect of each presumed timer.
    timers: IndexMap<(NodeId, Time), Position>,
    /// The position of the latest request of each operation.
    invokes: IndexMap<usize, Position>,
}

impl OriginFinder<'_> {
    /// Returns the origin of the entry at `position`. It must be called for each entry, in order.
    fn find(&mut self, position: Position) -> Origin {
        let Entry { at, ref event, .. } = self.entries[position];
        let root = Origin::root(position);
        match *event {
            Event::FaultBegins(..)
            | Event::FaultEnds(_)
            | Event::Deviates(_)
            | Event::Life(..)
            | Event::Note(_, Note::Timer) => root,
            Event::Invoke { operation, .. } => {
                self.invokes.insert(operation, position);
                root
            }
            Event::Arrives { operation, .. } => {
                self.invokes.get(&operation).map_or(root, |invoke| self.after(*invoke))
            }
            Event::Ends { node, outcome: Outcome::Ok | Outcome::Error(_), .. } => {
                self.find_for_effect(position, node, at)
            }
            Event::Ends { .. } => root,
            Event::Message(envelope, _) => self.find_for_effect(position, envelope.src, envelope.sent),
            Event::Note(node, Note::HasSynced) if self.entries[position].cause.is_some() => {
                self.find_for_effect(position, node, at)
            }
            // These continue what the node was doing, however long the service or the disk takes.
            Event::Note(node, Note::Asks(_) | Note::Told(_) | Note::MissesAnswer(_) | Note::HasSynced) => {
                self.latest_input(node, at).map_or(root, |(_, input)| self.after(input))
            }
            Event::Note(node, _) => self.find_for_effect(position, node, at),
        }
    }

    /// Returns the origin of an effect that `node` has at `time`: its known cause, or else a recent input, or
    /// else a timer.
    fn find_for_effect(&mut self, position: Position, node: NodeId, time: Time) -> Origin {
        if let Some(cause) = self.entries[position].cause
            && let Ok(input) = self.entries.binary_search_by_key(&cause, |entry| entry.serial)
        {
            return self.after(Position(input));
        }
        if let Some((at, input)) = self.latest_input(node, time)
            && time.since(at) <= REACTION_TIME
        {
            return self.after(input);
        }

        // All such effects of a node at one instant belong to one timer, whose chain begins with the first.
        let first_effect = *self.timers.entry((node, time)).or_insert(position);
        Origin::root(first_effect)
    }

    /// Returns the origin of an event that this input has caused.
    fn after(&self, input: Position) -> Origin {
        let Origin { chain, depth, .. } = self.origins[input];
        Origin { input: Some(input), chain, depth: depth + 1 }
    }

    /// Returns the time and the position of the last input of a node up to `time`.
    fn latest_input(&self, node: NodeId, time: Time) -> Option<(Time, Position)> {
        let inputs = self.inputs.get(&node)?;
        inputs[..inputs.partition_point(|(at, _)| *at <= time)].last().copied()
    }
}
