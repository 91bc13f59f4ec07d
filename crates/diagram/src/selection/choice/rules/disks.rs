//! Finds the file operations that explain a crash of a program: what it last did on its disk, and what it
//! then reads of that which was lost.

use rumormill_engine::base::id::NodeId;

use super::{List, Rules, group_by, is_file};
use crate::selection::choice::candidates::{Candidate, Subject};
use crate::selection::events::contrast::FEW;
use crate::selection::events::indices::Position;
use crate::selection::timeline::{Life, Note};

/// Returns the file operations that explain a fault. For a loss of writes, these are the renamings that it
/// undoes, however old they are.
pub(super) fn list_disk_steps<'a>(rules: &Rules<'a>, fault: &Candidate) -> List<'a> {
    match fault.subject {
        Subject::Life(node, Life::Crashes) => list_steps_of_crash(rules, node, fault),
        Subject::Life(_, Life::LosesWrites) => rules.at_positions(&rules.events.list_related(fault.position)),
        _ => Vec::new(),
    }
}

/// Returns the last read of a file that has lost changes, then the last operation of each kind before the
/// crash, and then a few more such reads.
fn list_steps_of_crash<'a>(rules: &Rules<'a>, node: NodeId, crash: &Candidate) -> List<'a> {
    let events = rules.events;
    let entries = events.entries;
    let loss = events.lives.by_node[&node].iter().find(|(position, life)| {
        *life == Life::LosesWrites && entries[*position].at == entries[crash.position].at
    });
    // The latest read comes first.
    let reads = loss.map_or_default(|(position, _)| events.lives.list_reads_after(*position));
    let losses = loss.map_or("", |(position, _)| &entries[*position].body);

    let mut last_operations = list_last_operations(rules, node, crash.position);
    // Operations on the files that are read later lead, and those on other files with losses follow.
    last_operations.sort_by_key(|operation| {
        let entry = rules.entry(operation);
        let is_read = reads.iter().any(|read| entry.paths.contains(&entries[*read].paths[0]));
        (!is_read, !entry.is_on_file_of(losses))
    });

    [rules.at_positions(reads.first()), last_operations, rules.at_positions(reads.iter().take(FEW))].concat()
}

/// Returns the last file operation of each kind between a node's restart and its crash, the latest first.
fn list_last_operations<'a>(rules: &Rules<'a>, node: NodeId, crash: Position) -> List<'a> {
    let own =
        rules.all.iter().rev().filter(|candidate| candidate.position < crash && candidate.nodes == [node]);
    let since_restart =
        own.take_while(|candidate| !matches!(candidate.subject, Subject::Life(_, Life::Restarts)));
    let operations = since_restart.filter(|candidate| is_file(candidate)).collect();

    let kinds = group_by(operations, |operation| {
        let syncs = matches!(operation.subject, Subject::Note(_, Note::File { syncs: true, .. }, _));
        (rules.events.texts.at(operation.position).kind, syncs)
    });
    kinds.into_iter().map(|kind| kind[0]).collect()
}
