//! The events that could be rows.
//! A request with its outcome is one candidate, and so are the copies of a message and the repeats of a line.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::sim::Envelope;
use rumormill_engine::sim::fault::FaultKind;

use crate::selection::LaneState;
use crate::selection::events::contrast::FEW;
use crate::selection::events::indices::{Position, RequestId};
use crate::selection::events::repeats::Series;
use crate::selection::events::requests::{Request, Role};
use crate::selection::events::{Events, FaultPeriod};
use crate::selection::ranking::Ranking;
use crate::selection::timeline::tally::RowKind;
use crate::selection::timeline::{Event, Fate, Life, Note};
use crate::selection::wording::fault_words::{describe_beginning, describe_deviation};

#[derive(Clone, Debug)]
pub struct Candidate {
    pub position: Position,
    pub subject: Subject,
    /// The nodes that need a lane for it.
    pub nodes: Vec<NodeId>,
}

#[derive(Clone, Debug)]
pub enum Subject {
    /// A request with its outcome.
    Request(RequestId),
    /// Similar requests to one node that only make load or are a burst, with the same outcome.
    Load(Vec<RequestId>),
    /// The beginning of a fault, by its index in the schedule.
    FaultBegins(usize),
    FaultEnds(usize),
    Deviation,
    Life(NodeId, Life),
    Note(NodeId, Note, Series),
    /// The copies of a message that a node sends at once.
    Messages(Vec<Series>),
    /// The messages of a burst that need no rows of their own. Each series has one.
    Burst(Vec<Series>),
}

/// Returns the candidates in the order of the run.
/// Faults without an effect, the starts at time 0 and pauses of nodes that are down give none.
pub fn find_candidates(events: &Events<'_>, ranking: &Ranking) -> Vec<Candidate> {
    let mut candidates = find_traffic(events, ranking);
    candidates.extend(find_requests(events, ranking));

    for (index, period) in events.faults.iter().filter(|(_, period)| has_effect(events, period)) {
        candidates.push(Candidate::without_lanes(period.begin, Subject::FaultBegins(*index)));
        if let Some(end) = period.end {
            candidates.push(Candidate::without_lanes(end, Subject::FaultEnds(*index)));
        }
    }

    for (position, entry) in Position::enumerate(events.entries) {
        match entry.event {
            Event::Deviates(ref deviation) if describe_deviation(deviation).is_some() => {
                candidates.push(Candidate::without_lanes(position, Subject::Deviation));
            }
            Event::Life(_, Life::Starts) if entry.at == Time::ZERO => {}
            Event::Life(node, Life::Pauses) if events.lives.state_at(node, position) == LaneState::Down => {}
            Event::Life(node, life) => {
                candidates.push(Candidate { position, subject: Subject::Life(node, life), nodes: vec![node] })
            }
            _ => {}
        }
    }

    candidates.sort_by_key(|candidate| candidate.position);
    candidates
}

/// Returns a candidate for each request, or one for several that are a burst or only make load.
fn find_requests(events: &Events<'_>, ranking: &Ranking) -> Vec<Candidate> {
    let Events { entries, requests, texts, .. } = events;
    let faults = Position::enumerate(entries).filter(|(_, entry)| entry.event.is_of_fault());
    let faults: Vec<Position> = faults.map(|(position, _)| position).collect();
    let causes = ranking.absence.iter().chain(&ranking.causes).copied().collect();

    let mut singles = Vec::new();
    let mut bursts: IndexMap<_, Vec<RequestId>> = IndexMap::default();
    let mut loads: IndexMap<_, Vec<RequestId>> = IndexMap::default();
    for (index, request) in RequestId::enumerate(requests) {
        if events.is_routine(request) {
            continue;
        }

        if events.must_show(request) {
            singles.push(index);
        } else if let Some(burst) = request.arrival.and_then(|arrival| ranking.bursts.get(&arrival)) {
            bursts.entry((burst, events.outcome_of(request))).or_default().push(index);
        } else if is_load(events, &causes, request) {
            let phase = faults.partition_point(|fault| *fault < request.invoke);
            let likeness = (request.node, texts.at(request.invoke).frame, events.outcome_of(request), phase);
            loads.entry(likeness).or_default().push(index);
        } else {
            singles.push(index);
        }
    }

    let mut candidates = Vec::new();
    for load in loads.into_values().chain(bursts.into_values()) {
        if load.len() < FEW {
            singles.extend(load);
        } else {
            let Request { invoke, node, .. } = requests[load[0]];
            candidates.push(Candidate { position: invoke, subject: Subject::Load(load), nodes: vec![node] });
        }
    }

    for index in singles {
        // Another node may answer than the one that was asked.
        let request = &requests[index];
        let mut nodes: Vec<NodeId> =
            request.positions().filter_map(|position| entries[position].event.actor()).collect();
        nodes.dedup();
        candidates.push(Candidate { position: request.invoke, subject: Subject::Request(index), nodes });
    }
    candidates
}

/// Returns whether nothing ties a request to the failure. If an answer or a value is wrong, the data of any
/// request may matter, and the requests of client programs are shown with their calls.
/// Of the `causes`, only the nearest count, and those whose handlers visibly do more than answer.
fn is_load(events: &Events<'_>, causes: &IndexSet<Position>, request: &Request) -> bool {
    let may_matter =
        events.focus.offending.is_some() || !events.focus.values.is_empty() || events.has_clients;
    if may_matter || request.role > Role::Other {
        return false;
    }

    let Some(arrival) = request.arrival else { return true };
    let Some(rank) = causes.get_index_of(&arrival) else { return true };
    rank >= FEW && events.entries[arrival].changes.is_empty() && events.is_answered_at_once(request)
}

/// Returns whether a fault may have had an effect that is worth a row for the fault itself.
/// A partition or a cut must have dropped a message, unless the timeline has discarded some. Crashes and
/// pauses give false, because the events of their nodes show them.
fn has_effect(events: &Events<'_>, period: &FaultPeriod<'_>) -> bool {
    match period.fault.fault {
        FaultKind::Partition(_) | FaultKind::Cut { .. } => period.dropped > 0 || !events.is_whole,
        FaultKind::Link(_) => events.total[RowKind::Message] > 0,
        _ => describe_beginning(period.fault, &[]).is_some(),
    }
}

/// Returns a candidate for each series of notes, for all copies of each message, and for each burst.
fn find_traffic(events: &Events<'_>, ranking: &Ranking) -> Vec<Candidate> {
    let Events { entries, texts, origins, focus, .. } = events;
    let mut candidates: Vec<Candidate> = Vec::new();

    // For each send: the index of its candidate, and its receivers.
    let mut sends: IndexMap<_, (usize, IndexSet<NodeId>)> = IndexMap::default();
    let mut bursts: IndexMap<_, Vec<Series>> = IndexMap::default();
    for &series in &ranking.series {
        let position = series.position;
        match entries[position].event {
            Event::Note(_, Note::OwnPath) if !ranking.causes.contains(&position) => {}
            Event::Note(node, note) => {
                if !is_redundant_note(events, position, node, note) {
                    let subject = Subject::Note(node, note, series);
                    candidates.push(Candidate { position, subject, nodes: vec![node] });
                }
            }
            Event::Message(Envelope { src, dst, .. }, _) if ranking.bursts.contains_key(&position) => {
                bursts.entry((ranking.bursts[&position], [src, dst])).or_default().push(series);
            }
            Event::Message(Envelope { src, dst, sent }, fate) => {
                // In real time, the copies are sent a few microseconds apart, so times are compared in units
                // of 2^20 ns, which is about a millisecond.
                let instant = sent.as_nanos() >> 20;
                let send = (src, origins[position].input, instant, texts.at(position).hash);
                // A copy joins the candidate of its send, unless it is late or its receiver already has a
                // copy. Joining records the receiver.
                if !events.is_late(position)
                    && let Some((index, receivers)) = sends.get_mut(&send)
                    && receivers.insert(dst)
                {
                    candidates[*index].add_copy(series, dst, fate, focus.nodes.first().copied());
                } else {
                    sends.insert(send, (candidates.len(), IndexSet::from_iter([dst])));
                    let subject = Subject::Messages(vec![series]);
                    candidates.push(Candidate { position, subject, nodes: vec![src, dst] });
                }
            }
            _ => unreachable!("a series consists of messages or notes"),
        }
    }

    for ((position, ends), messages) in bursts {
        candidates.push(Candidate { position, subject: Subject::Burst(messages), nodes: ends.to_vec() });
    }
    candidates
}

/// Returns whether a note would add nothing to a diagram.
/// That is a line that any start logs (unless it is the fatal line), a line that the report quotes, or a
/// plain write of log lines to a file that no later crash damages.
fn is_redundant_note(events: &Events<'_>, position: Position, node: NodeId, note: Note) -> bool {
    match note {
        Note::Log => {
            let is_banner =
                events.contrast.banners.contains(&position) && events.fatal_line != Some(position);
            let text = events.entries[position].body.trim();
            is_banner || events.focus.quoted_lines.iter().any(|line| line == text)
        }
        Note::File { logs: true, syncs: false, fails: false, .. } => {
            !events.lives.is_lost_later(node, position)
        }
        _ => false,
    }
}

impl Candidate {
    fn without_lanes(position: Position, subject: Subject) -> Candidate {
        Candidate { position, subject, nodes: Vec::new() }
    }

    /// Adds a copy to a message.
    /// `nodes` has the sender and the one receiver that is sure to get a lane. The offender is preferred as
    /// that receiver, and then a node whose copy is dropped.
    fn add_copy(&mut self, copy: Series, dst: NodeId, fate: Fate, offender: Option<NodeId>) {
        let Subject::Messages(copies) = &mut self.subject else { unreachable!("only messages have copies") };
        copies.push(copy);

        let receiver = &mut self.nodes[1];
        if offender == Some(dst) || (fate != Fate::Delivered && offender != Some(*receiver)) {
            *receiver = dst;
        }
    }

    pub(super) fn has_messages(&self) -> bool {
        matches!(self.subject, Subject::Messages(_) | Subject::Burst(_))
    }

    /// Returns its series: one for a note, one for each of its messages, and none for other events.
    pub(crate) fn series(&self) -> &[Series] {
        match &self.subject {
            Subject::Note(.., series) => std::slice::from_ref(series),
            Subject::Messages(series) | Subject::Burst(series) => series,
            _ => &[],
        }
    }
}
