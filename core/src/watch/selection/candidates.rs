//! The events that could be rows.
//! A request with its outcome is one candidate, and so are the copies of a message and the repeats of a line.

use super::LaneState;
use super::analysis::{Analysis, FaultPeriod};
use super::fault_words::{describe_beginning, describe_deviation};
use super::repeats::Series;
use super::timeline::{Entry, Event, Fate, Life, Note};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::sim::fault::FaultKind;

#[derive(Clone, Debug)]
pub struct Candidate {
    pub position: usize,
    pub subject: Subject,
    /// The nodes that need a lane for it.
    pub nodes: Vec<NodeId>,
}

#[derive(Clone, Debug)]
pub enum Subject {
    /// A request with its outcome, by its index in [`Analysis::requests`].
    Request(usize),
    /// The beginning of a fault, by its index in the schedule.
    FaultBegins(usize),
    FaultEnds(usize),
    Deviation,
    Life(NodeId, Life),
    Note(NodeId, Note, Series),
    /// The copies of a message that a node sends at once.
    Messages(Vec<Series>),
}

/// Returns the candidates in the order of the run.
pub fn find_candidates(analysis: &Analysis<'_>) -> Vec<Candidate> {
    let mut candidates = find_traffic(analysis);
    let mut add = |position, subject, nodes| candidates.push(Candidate { position, subject, nodes });
    for (index, request) in analysis.requests.iter().enumerate() {
        let nodes = request.positions().filter_map(|position| analysis.entries[position].event.actor());
        add(
            request.invoke,
            Subject::Request(index),
            nodes.collect::<IndexSet<_>>().into_iter().collect::<Vec<_>>(),
        );
    }

    for (index, period) in analysis.faults.iter().filter(|(_, period)| has_effect(analysis, period)) {
        add(period.begin, Subject::FaultBegins(*index), Vec::new());
        if let Some(end) = period.end {
            add(end, Subject::FaultEnds(*index), Vec::new());
        }
    }

    for (position, entry) in analysis.entries.iter().enumerate() {
        match entry.event {
            Event::Deviates(ref deviation) if describe_deviation(deviation).is_some() => {
                add(position, Subject::Deviation, Vec::new());
            }
            Event::Life(_, Life::Starts) if entry.at == Time::ZERO => {}
            Event::Life(node, Life::Pauses) if analysis.state_at(node, position) == LaneState::Down => {}
            Event::Life(node, life) => add(position, Subject::Life(node, life), vec![node]),
            _ => {}
        }
    }

    candidates.sort_by_key(|candidate| candidate.position);
    candidates
}

fn has_effect(analysis: &Analysis<'_>, period: &FaultPeriod<'_>) -> bool {
    match period.fault.fault {
        FaultKind::Partition(_) | FaultKind::Cut { .. } => period.dropped > 0 || !analysis.is_whole,
        FaultKind::Link(_) => analysis.total.messages > 0,
        _ => describe_beginning(period.fault, &[]).is_some(),
    }
}

fn find_traffic(analysis: &Analysis<'_>) -> Vec<Candidate> {
    let Analysis { entries, texts, origins, focus, contrast, .. } = analysis;
    let mut candidates: Vec<Candidate> = Vec::new();

    // For each send: the index of its candidate, and its receivers.
    let mut sends: IndexMap<_, (usize, IndexSet<NodeId>)> = IndexMap::default();
    for series in &analysis.repeats.series {
        let position = series.position;
        let Entry { event, body, .. } = &entries[position];
        let (subject, nodes) = match *event {
            Event::Note(_, Note::Log)
                if (contrast.banners.contains(&position) && analysis.fatal_line != Some(position))
                    || focus.quoted_lines.iter().any(|line| line == body.trim()) =>
            {
                continue;
            }
            Event::Note(node, Note::File { logs: true, syncs: false, fails: false, .. })
                if !analysis.is_lost_later(node, position) =>
            {
                continue;
            }
            Event::Note(node, note) => (Subject::Note(node, note, *series), vec![node]),
            Event::Message(envelope, fate) => {
                // In real time, the copies are sent a few microseconds apart.
                let instant = envelope.sent.as_nanos() >> 20;
                let send = (envelope.src, origins[position].input, instant, texts.at(position).hash);
                if let Some((index, receivers)) = sends.get_mut(&send).filter(|_| !analysis.is_late(position))
                    && receivers.insert(envelope.dst)
                    && let Candidate { subject: Subject::Messages(copies), nodes, .. } =
                        &mut candidates[*index]
                {
                    copies.push(*series);
                    // In a large cluster, only one receiver gets a lane.
                    let is_offender = |node| focus.nodes.first() == Some(&node);
                    if is_offender(envelope.dst) || (fate != Fate::Delivered && !is_offender(nodes[1])) {
                        nodes[1] = envelope.dst;
                    }
                    continue;
                }

                sends.insert(send, (candidates.len(), IndexSet::from_iter([envelope.dst])));
                (Subject::Messages(vec![*series]), vec![envelope.src, envelope.dst])
            }
            _ => unreachable!("a series consists of messages or notes"),
        };

        candidates.push(Candidate { position, subject, nodes });
    }
    candidates
}

impl Candidate {
    /// Returns its series: one for a note, one for each copy of a message, and none for other events.
    pub(super) fn series(&self) -> &[Series] {
        match &self.subject {
            Subject::Note(.., series) => std::slice::from_ref(series),
            Subject::Messages(copies) => copies,
            _ => &[],
        }
    }
}
