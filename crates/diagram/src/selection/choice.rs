//! Takes the candidates that the rules propose, as long as they fit into a number of rows and lanes.
//!
//! The rules of a stage take turns.
//! The first two stages each leave a third of the free rows at first, so that neither crowds out the other.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;

use super::SMALL_CLUSTER;
use super::events::Events;
use super::events::indices::Position;
use super::timeline::Note;
use super::wording::event_kind::EventKind;

pub mod call_rows;
pub mod candidates;
pub mod grouping;
pub mod rules;

use call_rows::CallPlaces;
use candidates::{Candidate, Subject};
use grouping::count_rows;
use rules::Proposals;

/// A diagram with this many rows also shows what no rule proposes, and has twice the lanes.
const ROWS_FOR_ALL: usize = 40;
/// A diagram with this many rows shows some messages of a flood, even if no rule ties them to the failure.
const ROWS_FOR_FLOOD: usize = 12;
/// A stage ends when this many candidates have not fitted.
/// One that shares a row may still fit when others do not.
const MAX_MISFITS: usize = 24;
/// Maximum number of rows for one kind of operation on one file, and for the splits at one node.
/// Many servers write periodically.
const MAX_EQUAL_FILE_ROWS: usize = 3;

struct RowChoice<'a, 's> {
    events: &'a Events<'a>,
    calls: &'s CallPlaces,
    chosen: IndexMap<Position, &'a Candidate>,
    lanes: IndexSet<NodeId>,
    max_lanes: usize,
}

/// Returns the cited operations, and as many other candidates as fit into `max_rows`.
pub fn choose<'a>(
    events: &'a Events<'a>,
    calls: &CallPlaces,
    proposals: &Proposals<'a>,
    max_rows: usize,
) -> Vec<&'a Candidate> {
    let Proposals { cited, flood, .. } = proposals;
    let chosen = choose_around(cited, events, calls, proposals, max_rows);

    // If no message has been chosen, the choice is made again with the messages of a flood as required rows.
    let has_room = max_rows.max(cited.len()) >= ROWS_FOR_FLOOD;
    if flood.is_empty() || !has_room || chosen.iter().any(|candidate| candidate.has_messages()) {
        return chosen;
    }
    choose_around(&[&cited[..], flood].concat(), events, calls, proposals, max_rows)
}

/// Returns the `required` candidates, and as many others as fit into `max_rows`.
fn choose_around<'a>(
    required: &[&'a Candidate],
    events: &'a Events<'a>,
    calls: &CallPlaces,
    proposals: &Proposals<'a>,
    max_rows: usize,
) -> Vec<&'a Candidate> {
    let Proposals { faults, absence, stages, rest, .. } = proposals;
    let shows_all = max_rows >= ROWS_FOR_ALL;
    let required_nodes = required.iter().flat_map(|candidate| &candidate.nodes);
    let mut choice = RowChoice {
        events,
        calls,
        chosen: required.iter().map(|candidate| (candidate.position, *candidate)).collect(),
        lanes: required_nodes.chain(events.focus.nodes.first()).copied().collect(),
        max_lanes: if shows_all { 2 * SMALL_CLUSTER } else { SMALL_CLUSTER + 1 },
    };

    // The required candidates are shown even if they alone exceed the limit.
    let max_rows = max_rows.max(choice.count_rows());
    choice.take(faults, max_rows);
    // What has not happened leaves a third of the free rows, so that the logs of programs have room.
    choice.take(absence, max_rows - max_rows.saturating_sub(choice.count_rows()) / 3);

    // The first two stages are the causes and the context. At first, each leaves a third of the free rows, so
    // that neither crowds out the other.
    for stage in &stages[..2] {
        let free_rows = max_rows.saturating_sub(choice.count_rows());
        choice.take(stage, max_rows - free_rows / 3);
    }

    // Then the stages fill what is left.
    for stage in stages {
        choice.take(stage, max_rows);
    }
    if shows_all {
        choice.take(rest, max_rows);
    }

    choice.chosen.into_values().collect()
}

impl<'a> RowChoice<'a, '_> {
    fn count_rows(&self) -> usize {
        count_rows(self.events, self.calls, &self.chosen.values().copied().collect::<Vec<_>>())
    }

    /// Returns whether the candidate is a file operation or a split, and enough of its kind are chosen.
    fn has_enough_like(&self, candidate: &Candidate) -> bool {
        let Some(kind) = self.limited_kind(candidate) else { return false };
        let alike = self.chosen.values().filter(|other| self.limited_kind(other) == Some(kind));
        alike.count() >= MAX_EQUAL_FILE_ROWS
    }

    /// Returns the node and the kind of a file operation or a split.
    fn limited_kind(&self, candidate: &Candidate) -> Option<(NodeId, EventKind)> {
        let Subject::Note(node, Note::File { .. } | Note::Split, _) = candidate.subject else { return None };
        Some((node, self.events.texts.at(candidate.position).kind))
    }

    /// Chooses those of the candidates that fit into the lanes and into `max_rows`, in order.
    /// It gives up after `MAX_MISFITS` candidates for which there was no row.
    fn take(&mut self, candidates: &[&'a Candidate], max_rows: usize) {
        let mut misfits = 0;
        for candidate in candidates {
            let new_lanes = candidate.nodes.iter().filter(|node| !self.lanes.contains(*node)).count();
            let has_lanes = new_lanes == 0 || self.lanes.len() + new_lanes <= self.max_lanes;
            if !has_lanes || self.has_enough_like(candidate) {
                continue;
            }

            // A candidate may share a row, so it is added on trial.
            let was_chosen = self.chosen.insert(candidate.position, candidate).is_some();
            if was_chosen {
                continue;
            }

            if self.count_rows() <= max_rows {
                self.lanes.extend(&candidate.nodes);
                continue;
            }

            self.chosen.pop();
            misfits += 1;
            if misfits == MAX_MISFITS {
                return;
            }
        }
    }
}
