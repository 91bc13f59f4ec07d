//! When each node starts, stops and pauses, and what its crashes lose.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;

use super::indices::Position;
use crate::selection::LaneState;
use crate::selection::timeline::{Entry, Event, Life, Note};

/// The starts, stops and pauses of a node, each with its position.
type NodeLives = [(Position, Life)];

/// The starts, stops and pauses of all nodes.
pub struct Lives<'a> {
    entries: &'a [Entry],
    pub by_node: IndexMap<NodeId, Vec<(Position, Life)>>,
}

impl<'a> Lives<'a> {
    pub fn new(entries: &'a [Entry]) -> Lives<'a> {
        let mut by_node: IndexMap<NodeId, Vec<_>> = IndexMap::default();
        for (position, entry) in Position::enumerate(entries) {
            if let Event::Life(node, life) = entry.event {
                by_node.entry(node).or_default().push((position, life));
            }
        }
        Lives { entries, by_node }
    }

    /// Returns the state of a node just after the event at `position`.
    pub fn state_at(&self, node: NodeId, position: Position) -> LaneState {
        let (earlier, later) = self.split_lives(node, position);
        // A pause does not bring up a node that is down, so the last other event decides.
        let is_down = match earlier.iter().rfind(|(_, life)| *life != Life::Pauses) {
            Some((_, life)) => matches!(life, Life::Crashes | Life::LosesDisk | Life::LosesWrites),
            // A node that joins late is down until then.
            None => {
                matches!(later.first(), Some(&(start, Life::Starts)) if self.entries[start].at > Time::ZERO)
            }
        };

        if is_down {
            LaneState::Down
        } else if matches!(earlier.last(), Some((_, Life::Pauses))) {
            LaneState::Paused
        } else {
            LaneState::Up
        }
    }

    fn lives_of(&self, node: NodeId) -> &NodeLives {
        self.by_node.get(&node).map_or_default(Vec::as_slice)
    }

    /// Returns the starts, stops and pauses of a node up to `position`, and those after it.
    fn split_lives(&self, node: NodeId, position: Position) -> (&NodeLives, &NodeLives) {
        let lives = self.lives_of(node);
        lives.split_at(lives.partition_point(|(at, _)| *at <= position))
    }

    /// Iterates backwards over the events of the outage that a node ends at `position`.
    /// These are its crash, losses and pauses since it last started or resumed. The items are their
    /// positions.
    pub(crate) fn list_outage_before(
        &self,
        node: NodeId,
        position: Position,
    ) -> impl Iterator<Item = Position> {
        let lives = &self.by_node[&node];
        let earlier =
            lives[..lives.partition_point(|(life_position, _)| *life_position < position)].iter().rev();
        earlier
            .take_while(|(_, life)| !matches!(life, Life::Starts | Life::Restarts | Life::Resumes))
            .map(|(life_position, _)| *life_position)
    }

    /// Returns the position at which a node first goes down after `time`.
    pub fn next_outage(&self, node: NodeId, time: Time) -> Option<Position> {
        let lives = self.by_node.get(&node)?;
        let later = &lives[lives.partition_point(|(position, _)| self.entries[*position].at <= time)..];
        later
            .iter()
            .find(|(_, life)| matches!(life, Life::Crashes | Life::LosesDisk))
            .map(|(position, _)| *position)
    }

    /// Returns whether a later crash loses data of the file on which a node operates at `position`.
    /// Files in /var/log do not count.
    pub fn is_lost_later(&self, node: NodeId, position: Position) -> bool {
        let operation = &self.entries[position];
        if operation.paths.iter().any(|path| path.starts_with("/var/log/")) {
            return false;
        }

        let (_, later) = self.split_lives(node, position);
        later.iter().any(|&(loss, life)| {
            life == Life::LosesWrites && operation.is_on_file_of(&self.entries[loss].body)
        })
    }

    /// Returns the positions at which a node reads the files that it has lost changes of, the latest first.
    /// `loss` is the position of the entry that lists the lost writes. Only later reads count.
    pub(crate) fn list_reads_after(&self, loss: Position) -> Vec<Position> {
        let Entry { event, body, .. } = &self.entries[loss];
        let mut reads = Vec::new();
        for (position, entry) in Position::enumerate(self.entries).skip(loss.0).rev() {
            if let Event::Note(node, Note::File { reads: true, .. }) = entry.event
                && event.actor() == Some(node)
                && entry.is_on_file_of(body)
            {
                reads.push(position);
            }
        }
        reads
    }

    /// Returns the lines of the entry of lost writes at `position`, one for each loss.
    /// The losses in files that the node later reads come first, ordered by the last read, latest first.
    pub(crate) fn list_losses(&self, position: Position) -> Vec<&'a str> {
        let reads = self.list_reads_after(position);
        let mut losses: Vec<&str> = self.entries[position].body.lines().collect();
        losses.sort_by_cached_key(|loss| {
            reads.iter().position(|read| self.entries[*read].is_on_file_of(loss)).unwrap_or(usize::MAX)
        });
        losses
    }

    /// Returns the position at which a node that stops or pauses at `position` runs again.
    pub fn recovery_after(&self, node: NodeId, position: Position) -> Option<Position> {
        let (_, later) = self.split_lives(node, position);
        // A pause may end while its node is down.
        let is_down = self.state_at(node, position) == LaneState::Down;
        let (at, _) =
            later.iter().find(|(_, life)| *life == Life::Restarts || (*life == Life::Resumes && !is_down))?;
        Some(*at)
    }
}
