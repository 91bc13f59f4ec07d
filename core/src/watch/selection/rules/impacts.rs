//! What each fault has done: the step that it has hit, what it has destroyed or delayed, and what its node
//! then read and did.
//!
//! All of this comes from the events of the failing run, so it also works for random faults and for traces.

use super::{List, MAX_SEARCHED, Rules, SMALL_RUN, group_by, is_file, is_line};
use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::base::sort::ColdSort as _;
use crate::base::time::Time;
use crate::sim::deviations::Deviation;
use crate::sim::fault::FaultKind;
use crate::sim::{Cause, Envelope};
use crate::watch::selection::analysis::{Analysis, Role};
use crate::watch::selection::candidates::{Candidate, Subject};
use crate::watch::selection::contrast::FEW;
use crate::watch::selection::timeline::{Event, Fate, Life, Note};

/// A fault that has a row, with its reach.
pub(super) struct Impact<'r, 'a> {
    rules: &'r Rules<'a>,
    target: Target<'a>,
    /// The positions at which it begins and ends.
    begin: usize,
    end: Option<usize>,
}

#[derive(Clone, Copy)]
enum Target<'a> {
    /// The node goes down or is paused.
    Node(NodeId, Life),
    /// Any other fault, with its index in the schedule.
    Other(usize, &'a FaultKind),
}

impl<'r, 'a> Impact<'r, 'a> {
    /// Returns `None` if the candidate is not the beginning of a fault.
    pub(super) fn new(rules: &'r Rules<'a>, fault: &Candidate) -> Option<Impact<'r, 'a>> {
        let (target, end) = match fault.subject {
            Subject::Life(node, life @ (Life::Crashes | Life::LosesDisk | Life::Pauses)) => {
                (Target::Node(node, life), rules.analysis.recovery_after(node, fault.position))
            }
            Subject::FaultBegins(index) => {
                let period = rules.analysis.faults[&index];
                (Target::Other(index, &period.fault.fault), period.end)
            }
            _ => return None,
        };
        Some(Impact { rules, target, begin: fault.position, end })
    }

    /// Returns the last input and the last output of the node before the fault, each with its request.
    pub(super) fn list_hit_steps(&self) -> List<'a> {
        let Target::Node(node, _) = self.target else { return Vec::new() };
        let Analysis { entries, origins, .. } = self.rules.analysis;
        let is_input = |candidate: &Candidate| {
            candidate.position < self.begin && self.has_copy(candidate, |envelope, _, _| envelope.dst == node)
        };
        let is_output = |candidate: &Candidate| {
            self.has_copy(candidate, |envelope, _, _| {
                envelope.src == node && envelope.sent <= entries[self.begin].at
            })
        };

        let mut steps = Vec::new();
        for is_step in [&is_input as &dyn Fn(&Candidate) -> bool, &is_output] {
            let last = self.rules.all.iter().rfind(|candidate| is_step(candidate) && !is_periodic(candidate));
            if let Some(step) = last.filter(|step| self.may_matter(step)) {
                steps.push(step);
                let first = self.rules.by_position.get(&origins[step.position].chain);
                steps.extend(first.filter(|first| matches!(first.subject, Subject::Request(_))));
            }
        }
        steps
    }

    /// Returns a few messages that the fault has dropped, delayed or cut, those of different kinds first.
    pub(super) fn list_victims(&self) -> List<'a> {
        let victims = self.rules.filter(|candidate| {
            let is_hit = match (&candidate.subject, self.target) {
                (Subject::Note(_, Note::Split, _), Target::Other(_, FaultKind::Split(_))) => true,
                _ => self
                    .has_copy(candidate, |envelope, fate, position| self.has_hit(envelope, fate, position)),
            };
            is_hit && self.may_matter(candidate)
        });
        self.rules.vary(victims).into_iter().take(FEW).collect()
    }

    /// Returns the reads of what a crash has lost, and the last operation of each kind on the disk before it.
    /// Operations on the files that are read lead, and those on other files with losses follow.
    pub(super) fn list_disk_steps(&self) -> List<'a> {
        let Target::Node(node, Life::Crashes) = self.target else { return Vec::new() };
        let analysis = self.rules.analysis;
        let Analysis { entries, texts, .. } = analysis;
        let loss = analysis.lives[&node].iter().find(|(position, life)| {
            *life == Life::LosesWrites && entries[*position].at == entries[self.begin].at
        });
        let reads = loss.map(|(position, _)| analysis.list_reads_after(*position)).unwrap_or_default();
        let losses = loss.map_or("", |(position, _)| &entries[*position].body);

        let earlier = self.rules.all.iter().rev().filter(|candidate| candidate.position < self.begin);
        let own = earlier.filter(|candidate| candidate.nodes == [node]);
        let life: List<'a> = own
            .take_while(|candidate| !matches!(candidate.subject, Subject::Life(_, Life::Restarts)))
            .collect();
        // A Rust node has syncs, but no files.
        let shows_syncs = loss.is_some() && !life.iter().any(|candidate| is_file(candidate));
        let operations = life.into_iter().filter(|candidate| match candidate.subject {
            Subject::Note(_, Note::BeginsSync | Note::HasSynced, _) => shows_syncs,
            _ => is_file(candidate),
        });
        let kinds = group_by(operations.collect(), |operation| {
            let syncs = matches!(operation.subject, Subject::Note(_, Note::File { syncs: true, .. }, _));
            (texts.at(operation.position).kind, syncs)
        });

        let mut last: List<'a> = kinds.into_iter().map(|kind| kind[0]).collect();
        last.cold_sort_by_key(|operation| {
            let entry = self.rules.entry(operation);
            let is_read = reads.iter().any(|read| entry.paths.contains(&entries[*read].paths[0]));
            (!is_read, !entry.is_on_file_of(losses))
        });
        [self.rules.at_positions(reads.first()), last, self.rules.at_positions(reads.iter().take(FEW))]
            .concat()
    }

    /// Returns what the node first logs, gets and sends after the fault.
    /// For a pause of clients, that is their node.
    pub(super) fn list_reactions(&self) -> List<'a> {
        let Some(end) = self.end else { return Vec::new() };
        let is_recovered = |node: NodeId| match self.target {
            Target::Node(target, _) => node == target,
            Target::Other(_, kind) => matches!(kind, FaultKind::PauseClients(nodes) if nodes.contains(node)),
        };
        let later = self.rules.after(end).iter().take(MAX_SEARCHED).filter(|next| {
            self.rules.is_telling(next) && !is_file(next) && next.nodes.iter().any(|node| is_recovered(*node))
        });
        let ways =
            group_by(later.collect(), |next| (is_line(next), next.nodes.len(), is_recovered(next.nodes[0])));
        ways.into_iter().map(|way| way[0]).collect()
    }

    /// Returns whether a candidate is a message with a wanted copy.
    /// `is_wanted` also gets the copy's position.
    fn has_copy(&self, candidate: &Candidate, is_wanted: impl Fn(Envelope, Fate, usize) -> bool) -> bool {
        candidate.series().iter().any(|copy| match self.rules.analysis.entries[copy.position].event {
            Event::Message(envelope, fate) => is_wanted(envelope, fate, copy.position),
            _ => false,
        })
    }

    /// Returns whether the fault has dropped or delayed the message at this position.
    fn has_hit(&self, envelope: Envelope, fate: Fate, position: usize) -> bool {
        let analysis = self.rules.analysis;
        let until = self.end.map_or(Time::MAX, |end| analysis.entries[end].at);
        if position < self.begin || envelope.sent > until {
            return false;
        }
        match (self.target, fate) {
            (Target::Node(node, Life::Pauses), Fate::Delivered) => {
                envelope.dst == node && analysis.is_late(position)
            }
            (
                Target::Node(node, _),
                Fate::Dropped(Cause::Down | Cause::CrashedWhilePaused | Cause::Unread),
            ) => envelope.dst == node,
            (Target::Other(index, _), Fate::Dropped(Cause::Cut(cut))) => cut == index,
            (Target::Other(_, FaultKind::Link(_)), Fate::Dropped(Cause::Loss)) => true,
            (Target::Other(_, FaultKind::Hold { .. } | FaultKind::Link(_) | FaultKind::Busy(_)), _) => {
                analysis.is_late(position)
            }
            _ => false,
        }
    }

    /// Returns whether a candidate belongs to the evidence, or whether the evidence rules nothing out.
    fn may_matter(&self, candidate: &Candidate) -> bool {
        let Analysis { focus, requests, .. } = self.rules.analysis;
        let is_open = focus.values.is_empty() && (focus.cited.is_empty() || requests.len() <= SMALL_RUN);
        self.rules.is_telling(candidate)
            && (self.rules.is_carrier(candidate)
                || self.rules.role(candidate) > Role::Other
                || (is_open && !is_periodic(candidate)))
    }
}

fn is_periodic(candidate: &Candidate) -> bool {
    candidate.series().iter().all(|series| series.is_on_schedule)
}

/// Returns the messages that the scenario loses one by one.
pub(super) fn find_lost_on_purpose<'a>(rules: &Rules<'a>) -> List<'a> {
    let mut lost = IndexSet::default();
    let mut list = Vec::new();
    for (position, entry) in rules.analysis.entries.iter().enumerate() {
        match &entry.event {
            Event::Deviates(deviation) => {
                if let Deviation::Lose(sent) = **deviation {
                    lost.insert((sent.from, sent.to, sent.at));
                }
            }
            Event::Message(envelope, Fate::Dropped(_))
                if lost.contains(&(envelope.src, envelope.dst, envelope.sent)) =>
            {
                list.extend(rules.by_position.get(&position));
            }
            _ => {}
        }
    }
    list
}
