//! Finds what a node has sent from state that it then lost, such as a vote or an acknowledgement.
//!
//! For a node in Rust, the loss is what its restart takes back. For a program, it is the files that its crash
//! damages. Which state a handler reads is unknown, so the first messages after the lost write stand for it.

use rumormill_engine::base::hash::{IndexMap, IndexSet, hash_of};
use rumormill_engine::base::id::NodeId;

use super::cause_graph::{CauseGraph, StepId};
use crate::selection::events::Events;
use crate::selection::events::contrast::FEW;
use crate::selection::events::indices::Position;
use crate::selection::timeline::{Entry, Event, Fate, Life, Note};
use crate::selection::wording::changes::Change;
use crate::selection::wording::event_kind::words;

/// Maximum number of restarts that are examined, the latest first.
const MAX_RESTARTS: usize = 16;
/// Maximum number of messages after a lost write that are searched for its data.
const MAX_SEARCHED: usize = 100;

/// Returns the messages that were sent from lost state and have arrived.
pub(super) fn list_sent_from_lost_state(events: &Events<'_>, graph: &CauseGraph) -> Vec<Position> {
    let mut starts = IndexMap::default();
    let mut lifetimes = Vec::new();
    for (position, entry) in Position::enumerate(events.entries) {
        if let Event::Life(node, Life::Starts | Life::Restarts) = entry.event
            && let Some(start) = starts.insert(node, position)
        {
            lifetimes.push(Lifetime { events, graph, node, start, restart: position });
        }
    }
    lifetimes.iter().rev().take(MAX_RESTARTS).flat_map(Lifetime::list_messages).collect()
}

/// The time from a start of a node to its next one.
struct Lifetime<'a> {
    events: &'a Events<'a>,
    graph: &'a CauseGraph,
    node: NodeId,
    start: Position,
    restart: Position,
}

impl Lifetime<'_> {
    /// Returns a few messages that the node has sent from what it loses at the end of this time.
    fn list_messages(&self) -> Vec<Position> {
        let Events { entries, lives, .. } = self.events;
        let mut messages: IndexSet<Position> = IndexSet::default();
        for lost in entries[self.restart].changes.iter().filter(|change| !change.is_gain) {
            let sent =
                self.list_sent_since(&|entry| entry.changes.iter().any(|change| change.overlaps(lost)));
            messages.extend(sent.first());
            messages.extend(sent.iter().find(|message| self.has_data_of(**message, lost)));
        }

        // A restart may repeat a lost write, such as that of an incarnation, and then shows no change.
        let mut outage = lives.list_outage_before(self.node, self.restart).map(|position| &entries[position]);
        if let Some(loss) = outage.find(|entry| matches!(entry.event, Event::Life(_, Life::LosesWrites))) {
            let sent = self.list_sent_since(&|entry| match entry.event {
                Event::Note(_, Note::File { reads: false, logs: false, .. }) => {
                    entry.is_on_file_of(&loss.body)
                }
                _ => !entry.changes.is_empty(),
            });
            messages.extend(sent.first());
        }
        messages.into_iter().take(FEW).collect()
    }

    /// Returns the delivered messages of the node's steps from its last such write on.
    fn list_sent_since(&self, is_write: &dyn Fn(&Entry) -> bool) -> Vec<Position> {
        let Events { entries, texts, .. } = self.events;
        let write = (self.start.0..self.restart.0).map(Position).rfind(|position| {
            entries[*position].event.handler() == Some(self.node) && is_write(&entries[*position])
        });
        let Some(StepId(first)) = write.and_then(|write| self.graph.find_step(write)) else {
            return Vec::new();
        };

        let steps = self.graph.steps[first..].iter().take_while(|step| step.input != Some(self.restart));
        let effects = steps.filter(|step| step.node == self.node).flat_map(|step| &step.effects);
        let delivered =
            effects.filter(|effect| matches!(entries[**effect].event, Event::Message(_, Fate::Delivered)));
        delivered.copied().filter(|message| texts.at(*message).has_data()).take(MAX_SEARCHED).collect()
    }

    fn has_data_of(&self, message: Position, lost: &Change) -> bool {
        let label = self.events.texts.at(message).label.to_string();
        words(&label).any(|word| lost.data.contains(&hash_of(word)))
    }
}
