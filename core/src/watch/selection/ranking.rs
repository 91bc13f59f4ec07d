//! Gives each event that could be a row a score, and takes the best ones that fit.
//!
//! A score adds up points for what makes an event telling: it is unusual, it serves a cited request, it carries a cited value, it is
//! close to the violation. The choice is greedy. Each chosen event lowers the scores of those that say the same, and raises those of
//! its causes. Points matter only in comparison: about 100 is a fault of a shrunk run, and 50 an ordinary line of a log.

use super::analysis::{Analysis, Request, Role};
use super::fault_words::{describe_beginning, describe_deviation};
use super::labels::{Content, words};
use super::log_lines::Tone;
use super::repeats::Series;
use super::rows::count_rows;
use super::timeline::{Event, Fate, Life, Note, Outcome};
use crate::base::hash::{IndexMap, IndexSet, hash_of};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::sim::Cause;
use crate::sim::deviations::Deviation;
use crate::sim::fault::FaultKind;

/// The score of cited operations, which are always shown.
const CITED: i32 = 1_000_000;
/// The points that the end of a fault lacks until its beginning is chosen.
const NEVER_ALONE: i32 = 100_000;
/// An event with a lower score is not worth a row, unless the diagram may have [`ROWS_FOR_ALL`].
const MIN_SCORE: i32 = 8;
const ROWS_FOR_ALL: usize = 40;
/// Only this many of the best events are considered.
const MAX_CANDIDATES: usize = 3_000;
/// The choice ends when this many events in a row do not fit.
const MAX_MISFITS: usize = 24;
/// In a cluster of up to this many nodes, any node may have a lane. Larger ones get one more lane than this.
pub(super) const SMALL_CLUSTER: usize = 5;
/// In a run with at most this many faults, each of them probably matters.
const FEW_FAULTS: usize = 4;

/// An event that could be shown.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) position: usize,
    pub(super) subject: Subject,
    /// The nodes that need a lane for it.
    pub(super) nodes: Vec<NodeId>,
    score: i32,
    /// Candidates of one family say the same kind of thing.
    family: u64,
}

#[derive(Clone, Debug)]
pub(super) enum Subject {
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

/// Returns the candidates, the best first.
pub(super) fn rank(analysis: &Analysis<'_>) -> Vec<Candidate> {
    let scorer = Scorer::new(analysis);
    let mut candidates = scorer.requests();
    candidates.extend(scorer.faults());
    candidates.extend(scorer.traffic());
    // Of equal ones, the later is closer to the violation.
    candidates.sort_by_key(|candidate| std::cmp::Reverse((candidate.score, candidate.position)));
    let cited = candidates.partition_point(|candidate| candidate.score == CITED);
    let ends =
        candidates.split_off(candidates.partition_point(|candidate| candidate.score > -NEVER_ALONE / 2));
    candidates.truncate(cited + MAX_CANDIDATES);
    candidates.extend(ends.into_iter().take(MAX_CANDIDATES));
    candidates
}

/// Returns the cited operations, and as many other candidates as fit into `max_rows`.
pub(super) fn choose<'a>(
    analysis: &Analysis<'_>,
    candidates: &'a [Candidate],
    max_rows: usize,
) -> Vec<&'a Candidate> {
    let (cited, others) =
        candidates.split_at(candidates.partition_point(|candidate| candidate.score == CITED));
    let mut open: Vec<(i32, &Candidate)> =
        others.iter().map(|candidate| (candidate.score, candidate)).collect();
    let mut chosen: Vec<&Candidate> = cited.iter().collect();
    let mut lanes: IndexSet<NodeId> = cited.iter().flat_map(|candidate| &candidate.nodes).copied().collect();
    lanes.extend(analysis.focus.nodes.first());
    let (min_score, max_lanes) = if max_rows < ROWS_FOR_ALL {
        (MIN_SCORE, SMALL_CLUSTER + 1)
    } else {
        (-NEVER_ALONE / 2, 2 * SMALL_CLUSTER)
    };
    let lane_cost = if analysis.cluster.len() > SMALL_CLUSTER { 14 } else { 4 };
    let max_rows = max_rows.max(count_rows(analysis, &chosen));
    let mut misfits = 0;
    while misfits < MAX_MISFITS {
        let score_now = |(index, (score, candidate)): (usize, &(i32, &Candidate))| {
            let new_lanes = candidate.nodes.iter().filter(|node| !lanes.contains(*node)).count();
            let fits = new_lanes == 0 || lanes.len() + new_lanes <= max_lanes;
            let cost = lane_cost * (lanes.len() + new_lanes).saturating_sub(lanes.len().max(3)) as i32;
            fits.then_some((score - cost, std::cmp::Reverse(index)))
        };
        let best = open.iter().enumerate().filter_map(score_now).max();
        let Some((_, std::cmp::Reverse(index))) = best.filter(|(score, _)| *score >= min_score) else {
            break;
        };
        let (_, candidate) = open.remove(index);
        chosen.push(candidate);
        if count_rows(analysis, &chosen) > max_rows {
            chosen.pop();
            misfits += 1;
            continue;
        }
        misfits = 0;
        lanes.extend(&candidate.nodes);
        for (score, other) in &mut open {
            *score += influence(analysis, candidate, other);
        }
    }
    chosen
}

/// Returns the points that `other` gains or loses because `chosen` is shown.
fn influence(analysis: &Analysis<'_>, chosen: &Candidate, other: &Candidate) -> i32 {
    let input = |candidate: &Candidate| analysis.origins[candidate.position].input;
    let is_input_of =
        |copies: &[Series], effect| copies.iter().any(|copy| Some(copy.position) == input(effect));
    let points_if = |condition: bool, points: i32| if condition { points } else { 0 };
    let is_same_family = chosen.family == other.family;
    let is_same_node = chosen.nodes.first() == other.nodes.first();
    match (&chosen.subject, &other.subject) {
        (Subject::Note(_, Note::Asks(_), _), Subject::Note(_, Note::Told(_), _))
        | (Subject::Note(_, Note::Told(_), _), Subject::Note(_, Note::Asks(_), _)) => {
            points_if(input(chosen) == input(other), 40)
        }
        (Subject::Note(..), Subject::Note(..)) => {
            -1 - points_if(is_same_family, 12 + points_if(is_same_node, 4))
        }
        (Subject::Note(..), Subject::Messages(copies)) => points_if(is_input_of(copies, chosen), 8),
        (Subject::Messages(copies), Subject::Note(..)) => points_if(is_input_of(copies, other), 4),
        (Subject::Messages(copies), Subject::Messages(others)) => {
            let is_linked = is_input_of(copies, other) || is_input_of(others, chosen);
            points_if(is_linked, 6) - 2 - points_if(is_same_family, 9)
        }
        (Subject::Messages(copies), Subject::FaultBegins(index)) => {
            let fate = Fate::Dropped(Cause::Cut(*index));
            let is_cut = |copy: &Series| matches!(analysis.entries[copy.position].event, Event::Message(_, f) if f == fate);
            points_if(copies.iter().any(is_cut), 60)
        }
        (Subject::FaultBegins(begun), Subject::FaultEnds(ended)) => points_if(begun == ended, NEVER_ALONE),
        (Subject::FaultBegins(_), Subject::FaultBegins(_)) => -8,
        (Subject::Life(..), Subject::Life(..)) => -3,
        (Subject::Request(_), Subject::Request(index)) => {
            -points_if(is_same_family, if analysis.requests[*index].role == Role::Other { 15 } else { 4 })
        }
        _ => 0,
    }
}

/// Returns `points` for each doubling of `count`.
fn per_doubling(count: usize, points: i32) -> i32 {
    (libm::log2(count.max(1) as f64) * f64::from(points)) as i32
}

struct Scorer<'a> {
    analysis: &'a Analysis<'a>,
    /// The position of the first cited request, or the end of the run if there is none.
    first_cited: usize,
    /// For each request and outcome of a cited operation, and for the end of the run: the number of series before it.
    anchors: Vec<usize>,
    /// For each template of a note: the number of nodes that use it.
    speakers: IndexMap<u64, usize>,
    /// The messages that deviations lose, as (sender, receiver, send time).
    lost_on_purpose: IndexSet<(NodeId, NodeId, Time)>,
}

impl<'a> Scorer<'a> {
    fn new(analysis: &'a Analysis<'a>) -> Scorer<'a> {
        let cited = analysis.requests.iter().filter(|request| request.role >= Role::Cited);
        let mut positions: Vec<usize> = cited.flat_map(Request::positions).collect();
        positions.push(analysis.entries.len());
        positions.sort_unstable();
        let series_before =
            |position: &usize| analysis.series.partition_point(|series| series.position < *position);
        let mut uses: IndexSet<(u64, NodeId)> = IndexSet::default();
        let mut lost_on_purpose = IndexSet::default();
        for (position, entry) in analysis.entries.iter().enumerate() {
            match &entry.event {
                Event::Note(node, _) => _ = uses.insert((analysis.texts.at(position).template, *node)),
                Event::Deviates(deviation) => {
                    if let Deviation::Lose(sent) = **deviation {
                        lost_on_purpose.insert((sent.from, sent.to, sent.at));
                    }
                }
                _ => {}
            }
        }
        let mut speakers: IndexMap<u64, usize> = IndexMap::default();
        for (template, _) in uses {
            *speakers.entry(template).or_default() += 1;
        }
        let anchors = positions.iter().map(series_before).collect();
        Scorer { analysis, first_cited: positions[0], anchors, speakers, lost_on_purpose }
    }

    fn is_offender(&self, node: NodeId) -> bool {
        self.analysis.focus.nodes.first() == Some(&node)
    }

    fn requests(&self) -> Vec<Candidate> {
        let Analysis { requests, texts, entries, focus, .. } = self.analysis;
        let cited_numbers = |request: &Request| texts.at(request.invoke).numbers.first().copied();
        let keys: Vec<_> =
            requests.iter().filter(|request| request.role >= Role::Cited).filter_map(cited_numbers).collect();
        let mut candidates = Vec::new();
        for (index, request) in requests.iter().enumerate() {
            let text = texts.at(request.invoke);
            let age = per_doubling(requests.len() - index, 5);
            let has_effect = request.end.is_none_or(|end| {
                !matches!(entries[end].event, Event::Ends { outcome: Outcome::Error | Outcome::Dropped, .. })
            });
            // The first number of a request is usually its key.
            let is_related =
                focus.cited.is_empty() || text.numbers.first().is_some_and(|key| keys.contains(key));
            let score = match request.role {
                Role::Cited | Role::Offending => CITED,
                Role::Suspect => 96,
                Role::Other if focus.until.is_none() => 80 - age,
                Role::Other
                    if requests.len() <= 8 && entries[request.invoke].at < entries[entries.len() - 1].at =>
                {
                    70
                }
                Role::Other if is_related && request.is_write() && has_effect => 60 - age,
                Role::Other if is_related => 35 - age,
                Role::Other => -age,
            };
            let mut nodes = vec![request.node];
            nodes.extend(
                request.end.and_then(|end| entries[end].event.actor()).filter(|node| *node != request.node),
            );
            let subject = Subject::Request(index);
            candidates.push(Candidate { position: request.invoke, subject, nodes, score, family: text.kind });
        }
        candidates
    }

    /// Returns the candidates for faults, deviations, crashes, restarts and pauses.
    fn faults(&self) -> Vec<Candidate> {
        let analysis = self.analysis;
        let mut begins: Vec<usize> = analysis.faults.values().map(|period| period.begin).collect();
        begins.sort_unstable();
        let before = |position: usize| begins.partition_point(|begin| *begin < position);
        // A fault that was over before the cited operations began counts less with each fault that followed it.
        let points = |end: Option<usize>| match end {
            _ if begins.len() <= FEW_FAULTS => 105,
            Some(end) if end < self.first_cited => {
                60 - 15 * (before(self.first_cited) - before(end)).min(4) as i32
            }
            Some(_) | None => 80,
        };
        let mut candidates = Vec::new();
        let mut add = |position, subject, nodes: Option<NodeId>, score| {
            candidates.push(Candidate { position, subject, nodes: Vec::from_iter(nodes), score, family: 0 });
        };
        for (index, period) in &analysis.faults {
            let only_cuts = matches!(period.fault.fault, FaultKind::Partition(_) | FaultKind::Cut { .. });
            let had_no_effect = only_cuts && period.dropped == 0 && analysis.is_whole;
            if had_no_effect || describe_beginning(period.fault, &[]).is_none() {
                continue;
            }
            add(period.begin, Subject::FaultBegins(*index), None, points(period.end));
            // The beginning says when the fault ends, so the end is worth less. It is never shown alone.
            if let Some(end) = period.end {
                add(end, Subject::FaultEnds(*index), None, points(period.end) / 2 - NEVER_ALONE);
            }
        }
        for (position, entry) in analysis.entries.iter().enumerate() {
            match entry.event {
                Event::Deviates(ref deviation) if describe_deviation(deviation).is_some() => {
                    add(position, Subject::Deviation, None, 105);
                }
                Event::Life(_, Life::Starts) if entry.at == Time::ZERO => {}
                Event::Life(node, life) => {
                    let score = match life {
                        Life::Crashes | Life::LosesDisk | Life::LosesWrites | Life::Pauses => {
                            points(analysis.recovery_after(node, position))
                        }
                        Life::Starts | Life::Restarts => points(Some(position)) * 3 / 4,
                        Life::Resumes => points(Some(position)) / 2,
                    };
                    let bonus = if analysis.focus.nodes.contains(&node) { 12 } else { 0 };
                    add(position, Subject::Life(node, life), Some(node), score + bonus);
                }
                _ => {}
            }
        }
        candidates
    }

    /// Returns the candidates for messages and notes.
    fn traffic(&self) -> Vec<Candidate> {
        let Analysis { series: all, entries, texts, origins, .. } = self.analysis;
        let mut candidates: Vec<Candidate> = Vec::new();
        let mut sends: IndexMap<(NodeId, Option<usize>, u64, u64), usize> = IndexMap::default();
        for (index, series) in all.iter().enumerate() {
            let (position, text) = (series.position, texts.at(series.position));
            match entries[position].event {
                Event::Note(node, note) => {
                    let score = self.score_note(node, note, series) + self.score_place(index);
                    let subject = Subject::Note(node, note, *series);
                    candidates.push(Candidate {
                        position,
                        subject,
                        nodes: vec![node],
                        score,
                        family: text.template,
                    });
                }
                Event::Message(envelope, fate) => {
                    let score = self.score_message(envelope.src, envelope.dst, fate, series)
                        + self.score_place(index);
                    // In real time, the copies are sent a few microseconds apart.
                    let send =
                        (envelope.src, origins[position].input, envelope.sent.as_nanos() >> 20, text.hash);
                    let copy_of = sends.get(&send).map(|index| &mut candidates[*index]);
                    let is_new_copy = |copies: &[Series]| {
                        let is_same_link = |copy: &Series| matches!(entries[copy.position].event, Event::Message(other, _) if other.dst == envelope.dst);
                        !self.analysis.is_late(position) && !copies.iter().rev().take(8).any(is_same_link)
                    };
                    if let Some(Candidate { subject: Subject::Messages(copies), nodes, score: best, .. }) =
                        copy_of
                        && is_new_copy(copies)
                    {
                        copies.push(*series);
                        if score > *best {
                            (nodes[1], *best) = (envelope.dst, score);
                        }
                        continue;
                    }
                    sends.insert(send, candidates.len());
                    let (subject, nodes) =
                        (Subject::Messages(vec![*series]), vec![envelope.src, envelope.dst]);
                    let family = hash_of(&(text.kind, fate == Fate::Delivered));
                    candidates.push(Candidate { position, subject, nodes, score, family });
                }
                _ => unreachable!("a series consists of messages or notes"),
            }
        }
        candidates
    }

    /// Returns the points for where the series with this index stands: in causes, and in the order of the run.
    fn score_place(&self, index: usize) -> i32 {
        let analysis = self.analysis;
        let position = analysis.series[index].position;
        let next = self.anchors.partition_point(|anchor| *anchor <= index);
        let previous = next.checked_sub(1).map(|previous| index - self.anchors[previous]);
        let distance = (self.anchors[next] - index).min(previous.unwrap_or(usize::MAX));
        let mut score = -per_doubling(distance, if analysis.focus.cited.is_empty() { 4 } else { 2 });
        score += match self.role_behind(position) {
            Role::Offending => 32,
            Role::Cited => 22,
            Role::Suspect => 14,
            Role::Other => 0,
        };
        if position >= self.first_cited || analysis.focus.cited.is_empty() {
            score += 12;
        }
        if !analysis.is_past[position] {
            score -= 10;
        }
        // What a node does first after a restart shows what it remembers.
        let origin = analysis.origins[position];
        match analysis.entries[origin.chain].event {
            Event::Life(_, Life::Restarts) if origin.depth <= 2 => score + 20,
            Event::Life(_, Life::Resumes) if origin.depth <= 2 => score + 8,
            Event::Life(_, Life::Starts)
                if origin.depth <= 1 && self.role_behind(position) == Role::Other =>
            {
                score - 18
            }
            _ => score,
        }
    }

    fn role_behind(&self, position: usize) -> Role {
        self.analysis.request_behind(position).map_or(Role::Other, |index| self.analysis.requests[index].role)
    }

    /// Returns the points that a series loses for being usual. What serves a cited request is telling even if it is usual.
    fn usualness(&self, series: &Series, per_length: i32, per_frequency: i32) -> i32 {
        let points =
            per_doubling(series.stream_length, per_length) + per_doubling(series.frequency, per_frequency);
        if self.role_behind(series.position) >= Role::Cited { points / 3 } else { points }
    }

    fn score_note(&self, node: NodeId, note: Note, series: &Series) -> i32 {
        let Analysis { texts, mentions, origins, entries, focus, cluster, .. } = self.analysis;
        let text = texts.at(series.position);
        let mut score = match note {
            Note::Log => 50,
            Note::Emits => 40,
            Note::MissesAnswer(_) => 45,
            Note::Asks(_) | Note::Told(_) => 32,
            Note::BeginsSync | Note::HasSynced => {
                let lives = self.analysis.lives.get(&node).map_or(&[][..], Vec::as_slice);
                let next = lives[lives.partition_point(|(at, _)| *at < series.position)..].iter().take(2);
                if next.into_iter().any(|(_, life)| *life == Life::LosesWrites) { 45 } else { 5 }
            }
        };
        score -= self.usualness(series, 6, 3);
        score += match text.tone {
            Tone::Alarmed => 24,
            Tone::Troubled => 14,
            Tone::Calm => 0,
        };
        if cluster.len() > 1 && self.speakers.get(&text.template) == Some(&1) && series.stream_length <= 2 {
            score += 10;
        }
        if mentions[series.position] {
            score += 14;
        }
        if self.is_offender(node) {
            score += 8;
        }
        if note == Note::Emits && focus.cited.is_empty() && !focus.nodes.is_empty() {
            let label = text.label.to_string();
            let names = |node: &NodeId| words(&label).any(|word| word.parse() == Ok(*node));
            let is_about_focus = focus.nodes.iter().take(4).any(names);
            score += if is_about_focus { 25 } else { -15 };
        }
        // A line that only prints the message that has arrived says less than the message's arrow.
        if let Some(input) = origins[series.position].input
            && matches!(entries[input].event, Event::Message(..) | Event::Arrives { .. })
            && text.label.head.contains('{')
            && text.label.head.contains("type")
        {
            score -= 45;
        }
        score
    }

    fn score_message(&self, src: NodeId, dst: NodeId, fate: Fate, series: &Series) -> i32 {
        let (analysis, position) = (self.analysis, series.position);
        let Event::Message(envelope, _) = analysis.entries[position].event else { return 0 };
        let has_value = analysis.mentions[position];
        let mut score = 32 - self.usualness(series, 1, 5);
        if has_value {
            score += 22;
        } else if analysis.withholds_value(position) && self.is_offender(dst) {
            score += 18;
        } else if analysis.origins[position].input.is_some_and(|input| analysis.mentions[input]) {
            score += 8;
        }
        if self.is_offender(dst) || self.is_offender(src) {
            score += 6;
        }
        if analysis.is_late(position) {
            score += 14;
        }
        if analysis.texts.at(position).content == Content::Opaque {
            score -= 4;
        }
        match fate {
            Fate::Delivered => score,
            _ if self.lost_on_purpose.contains(&(src, dst, envelope.sent)) => score.max(0) + 105,
            _ if has_value || self.role_behind(position) >= Role::Cited => {
                score + 14 + 10 * i32::from(self.is_offender(dst))
            }
            Fate::Dropped(Cause::Loss) | Fate::Unsent(_) => score + 6,
            // The row of the fault already says that messages are dropped.
            Fate::Dropped(_) => score - 6,
        }
    }
}
