//! What caused each event: the input that its node was handling, and the chain of events that this input
//! belongs to.
//!
//! For the messages and responses of a node in Rust, the timeline knows that input. Any other effect is
//! attributed to the latest input of its node, if that input is recent, and otherwise to a timer.

use super::timeline::{Entry, Event, Fate, Life, Note, Outcome};
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};

/// An effect counts as the result of an input for this long.
/// In virtual time it is usually immediate, but a client may connect first.
const REACTION_TIME: Span = Span::from_millis(5);

/// The place of an event among causes and effects. Events are given by their positions in the timeline.
#[derive(Clone, Copy, Debug)]
pub(super) struct Origin {
    /// The input that caused the event. `None` for the effects of timers, and for what comes from outside.
    pub(super) input: Option<usize>,
    /// The first event of the chain: a request, a start, or an effect of a timer.
    pub(super) chain: usize,
    /// The number of causes between the first event and this one.
    pub(super) depth: u32,
}

/// Returns the origin of each entry.
pub(super) fn find_origins(entries: &[Entry]) -> Vec<Origin> {
    let mut origins: Vec<Origin> = Vec::with_capacity(entries.len());
    let mut inputs: IndexMap<NodeId, Vec<(Time, usize)>> = IndexMap::default();
    let mut timers: IndexMap<(NodeId, Time), usize> = IndexMap::default();
    let mut invokes: IndexMap<usize, usize> = IndexMap::default();
    for (position, Entry { at, event, cause, .. }) in entries.iter().enumerate() {
        let first = Origin { input: None, chain: position, depth: 0 };
        let after = |input: usize| {
            let Origin { chain, depth, .. } = origins[input];
            Origin { input: Some(input), chain, depth: depth + 1 }
        };

        let latest_input = |node: NodeId, time: Time| {
            let inputs = inputs.get(&node)?;
            inputs[..inputs.partition_point(|(at, _)| *at <= time)].last().copied()
        };

        let known = cause.and_then(|cause| entries.binary_search_by_key(&cause, |entry| entry.serial).ok());
        let mut effect_of = |node: NodeId, time: Time| match (known, latest_input(node, time)) {
            (Some(input), _) => after(input),
            (None, Some((at, input))) if time.since(at) <= REACTION_TIME => after(input),
            (None, _) => Origin { chain: *timers.entry((node, time)).or_insert(position), ..first },
        };

        let (origin, receiver) = match *event {
            Event::FaultBegins(..) | Event::FaultEnds(_) | Event::Deviates(_) => (first, None),
            Event::Life(node, Life::Starts | Life::Restarts | Life::Resumes)
            | Event::Note(node, Note::Timer) => (first, Some(node)),
            Event::Life(..) => (first, None),
            Event::Invoke { operation, .. } => {
                invokes.insert(operation, position);
                (first, None)
            }
            Event::Arrives { operation, node } => {
                (invokes.get(&operation).map_or(first, |invoke| after(*invoke)), Some(node))
            }
            Event::Ends { node, outcome: Outcome::Ok | Outcome::Error(_), .. } => {
                (effect_of(node, *at), None)
            }
            Event::Ends { .. } => (first, None),
            Event::Message(envelope, fate) => {
                (effect_of(envelope.src, envelope.sent), (fate == Fate::Delivered).then_some(envelope.dst))
            }
            Event::Note(
                node,
                Note::Log
                | Note::Emits
                | Note::BeginsSync
                | Note::Stalls(_)
                | Note::File { .. }
                | Note::Split
                | Note::Waits,
            ) => (effect_of(node, *at), None),
            // These continue what the node was doing, however long the service or the disk takes.
            Event::Note(node, note) => {
                let origin = latest_input(node, *at).map_or(first, |(_, input)| after(input));
                (origin, matches!(note, Note::Told(_) | Note::HasSynced).then_some(node))
            }
        };

        origins.push(origin);
        if let Some(node) = receiver {
            inputs.entry(node).or_default().push((*at, position));
        }
    }
    origins
}
