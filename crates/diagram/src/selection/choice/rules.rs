//! The rules that propose the rows of a diagram. Each returns a list of candidates, the most telling first.
//!
//! Messages come from the ranking of causes, and from the copies of a followed value. The other rules are
//! for what programs do beside messages: they log, use files and stall. Where such a rule has a choice, it
//! prefers what is close to the cited requests.

use std::cmp::Reverse;
use std::hash::Hash;

use rumormill_engine::base::hash::IndexMap;

use super::candidates::{Candidate, Subject};
use crate::selection::events::Events;
use crate::selection::events::contrast::{FEW, Novelty};
use crate::selection::events::indices::Position;
use crate::selection::events::requests::{Request, Role};
use crate::selection::events::texts::Number;
use crate::selection::ranking::Ranking;
use crate::selection::timeline::{Entry, Event, Fate, Life, Note, Outcome};
use crate::selection::wording::labels::Content;
use crate::selection::wording::log_lines::{is_loud, is_noise};

mod disks;

use disks::list_disk_steps;

/// This many faults are shown before anything else.
const FIRST_FAULTS: usize = 4;
/// The last warnings of this many kinds are shown.
const MAX_WARNINGS: usize = 3;
/// Minimum number of messages on one link that count as a flood, apart from periodic ones.
const MIN_FLOOD: usize = 100;
/// A run with at most this many requests can show them all.
const SMALL_RUN: usize = 8;
/// Only this many events are searched for what happens during a stall, and this many reads for a value.
const MAX_SEARCHED: usize = 200;

type List<'a> = Vec<&'a Candidate>;

#[derive(Clone)]
pub struct Proposals<'a> {
    /// The requests that prove the problem, and the writes that must be shown.
    pub cited: List<'a>,
    pub faults: List<'a>,
    /// The events that show what has not happened.
    pub absence: List<'a>,
    /// The causes and what is unusual, context, and the ends of faults.
    pub stages: [List<'a>; 3],
    pub rest: List<'a>,
    /// The messages that stand for a flood, if the diagram would otherwise have none.
    pub flood: List<'a>,
}

/// Applies all rules, and returns their candidates in the order in which they get room in a diagram.
/// Within a stage, the rules take turns, so that each gets its most telling candidates shown.
pub fn propose<'a>(events: &'a Events<'a>, ranking: &Ranking, candidates: &'a [Candidate]) -> Proposals<'a> {
    let rules = Rules::new(events, candidates);
    let mut fault_groups = rules.faults();
    // Only the first groups of faults come before everything else. The others wait for the second stage.
    let other_faults = fault_groups.split_off(FIRST_FAULTS.min(fault_groups.len())).concat();
    let first_faults = [fault_groups.concat(), rules.hang()].concat();
    let absence = rules.causes(&ranking.absence);

    let stages = [
        in_turns([
            in_turns(first_faults.iter().map(|fault| list_disk_steps(&rules, fault))),
            rules.at_positions(&events.fatal_line),
            rules.last_warnings(),
            rules.new_kinds(is_line),
            rules.new_kinds(is_use_of_resource),
            [absence.clone(), rules.causes(&ranking.causes)].concat(),
            rules.stalls(),
            rules.carriers(),
        ]),
        in_turns([rules.suspects(), rules.rare_lines(), other_faults, rules.related_requests()]),
        rules.ends_of(&first_faults),
    ];

    // A check may be about anything, so what replicas have missed only takes turns with the other rules.
    let absence = if events.focus.is_check { Vec::new() } else { absence };
    let cited = rules.requests(|request| request.role >= Role::Cited || events.must_show(request));
    Proposals { cited, faults: first_faults, absence, stages, flood: rules.flood(), rest: rules.nearest }
}

fn is_line(candidate: &Candidate) -> bool {
    matches!(candidate.subject, Subject::Note(_, Note::Log, _))
}

/// Returns whether a candidate is a note about a service, a disk, a connection or a thread.
fn is_use_of_resource(candidate: &Candidate) -> bool {
    let Subject::Note(_, note, _) = candidate.subject else { return false };
    !matches!(note, Note::Log | Note::Timer | Note::Emits | Note::OwnPath)
}

fn is_loss(candidate: &Candidate) -> bool {
    matches!(candidate.subject, Subject::Life(_, Life::LosesWrites | Life::LosesDisk))
}

/// Returns the positions near which events are preferred.
/// These are the beginnings and outcomes of the cited requests, except final ones, and of the first request
/// that hung. If there are none, the only anchor is the end of the run.
fn list_anchors(events: &Events<'_>) -> Vec<Position> {
    let mut anchors = Vec::new();
    for request in &events.requests {
        // A write is usually lost soon after it was made, however long it takes a final read to show that.
        let is_final = request.cited.is_some_and(|cited| events.focus.cited[cited].is_final);
        if request.role >= Role::Cited && !is_final {
            anchors.extend(request.positions());
        }
    }
    if let Some(request) = events.first_unanswered() {
        anchors.extend(request.positions());
    }

    if anchors.is_empty() {
        anchors.push(Position(events.entries.len()));
    }
    anchors
}

fn is_file(candidate: &Candidate) -> bool {
    matches!(candidate.subject, Subject::Note(_, Note::File { .. }, _))
}

/// Returns the first item of each list, then the second of each, and so on.
fn in_turns<'a>(lists: impl IntoIterator<Item = List<'a>>) -> List<'a> {
    // This function is not generic, so it is compiled once.
    fn interleave(lists: Vec<List<'_>>) -> List<'_> {
        let mut items: Vec<_> = lists.into_iter().flat_map(|list| list.into_iter().enumerate()).collect();
        items.sort_by_key(|(turn, _)| *turn);
        items.into_iter().map(|(_, candidate)| candidate).collect()
    }
    interleave(lists.into_iter().collect())
}

/// Groups a list by a key, in the order in which the keys first appear.
fn group_by<'a, K: Hash + Eq>(list: List<'a>, key: impl Fn(&Candidate) -> K) -> Vec<List<'a>> {
    let mut groups: IndexMap<K, List<'a>> = IndexMap::default();
    for candidate in list {
        groups.entry(key(candidate)).or_default().push(candidate);
    }
    groups.into_values().collect()
}

struct Rules<'a> {
    events: &'a Events<'a>,
    /// The candidates in the order of the run.
    all: &'a [Candidate],
    /// The candidates by their distance from the cited requests, or else from the end of the run.
    nearest: List<'a>,
    /// The candidate of each position at which a request or a series begins.
    by_position: IndexMap<Position, &'a Candidate>,
    /// Whether no message has any text, so that sizes and bytes are all that there is to show.
    is_binary: bool,
}

impl<'a> Rules<'a> {
    /// Prepares the rules for the candidates `all`, which are in the order of the run.
    fn new(events: &'a Events<'a>, all: &'a [Candidate]) -> Rules<'a> {
        let anchors = list_anchors(events);
        let mut nearest: List<'a> = all.iter().collect();
        // What happens before the first disturbance is harmless, so it comes last.
        nearest.sort_by_cached_key(|candidate| {
            let distance = anchors.iter().map(|anchor| anchor.0.abs_diff(candidate.position.0)).min();
            (candidate.position < events.first_disturbance, distance)
        });

        let mut by_position = IndexMap::default();
        for candidate in all {
            by_position.insert(candidate.position, candidate);
            if let Subject::Load(load) = &candidate.subject {
                by_position.extend(load.iter().map(|index| (events.requests[*index].invoke, candidate)));
            }
            by_position.extend(candidate.series().iter().map(|series| (series.position, candidate)));
        }

        let is_binary = !all.iter().any(|candidate| {
            matches!(candidate.subject, Subject::Messages(_))
                && events.texts.at(candidate.position).content == Content::Readable
        });
        Rules { events, all, nearest, by_position, is_binary }
    }

    /// Returns the wanted candidates, the nearest to the cited requests first.
    fn filter(&self, is_wanted: impl Fn(&Candidate) -> bool) -> List<'a> {
        self.nearest.iter().copied().filter(|candidate| is_wanted(candidate)).collect()
    }

    fn requests(&self, is_wanted: impl Fn(&Request) -> bool) -> List<'a> {
        self.filter(|candidate| match candidate.subject {
            Subject::Request(index) => is_wanted(&self.events.requests[index]),
            Subject::Load(ref load) => is_wanted(&self.events.requests[load[0]]),
            _ => false,
        })
    }

    /// Returns the candidates that have the events at these positions.
    fn at_positions<'p>(&self, positions: impl IntoIterator<Item = &'p Position>) -> List<'a> {
        positions.into_iter().filter_map(|position| self.by_position.get(position).copied()).collect()
    }

    fn entry(&self, candidate: &Candidate) -> &'a Entry {
        &self.events.entries[candidate.position]
    }

    /// Lets the kinds of a list take turns, so that one kind does not fill the diagram.
    fn vary(&self, list: List<'a>) -> List<'a> {
        in_turns(group_by(list, |candidate| self.events.texts.at(candidate.position).kind))
    }

    /// Returns the most telling way in which a candidate differs from harmless events, if there is one.
    fn novelty(&self, candidate: &Candidate) -> Option<Novelty> {
        let novelties = &self.events.contrast.novelties;
        candidate.series().iter().filter_map(|series| novelties[series.position]).min()
    }

    /// Returns the candidates for the events that have led to the failure, the nearest first.
    /// Messages and notes that say nothing by themselves are left out.
    fn causes(&self, causes: &[Position]) -> List<'a> {
        let Events { entries, origins, .. } = self.events;
        let mut positions = Vec::new();
        for &position in causes {
            match entries[position].event {
                // The candidate of a request is where its client sends it.
                Event::Arrives { .. } => positions.extend(origins[position].input),
                // A restart or a resumption is shown by its outage, whose row says when it ends.
                // It needs its own row only for a change of state.
                Event::Life(node, _) => {
                    positions.extend(self.events.lives.list_outage_before(node, position));
                    if !entries[position].changes.is_empty() {
                        positions.push(position);
                    }
                }
                _ => positions.push(position),
            }
        }

        let mut list = self.at_positions(&positions);
        list.retain(|candidate| candidate.series().is_empty() || self.is_telling(candidate));
        list
    }

    /// Returns the role of the request that a candidate serves.
    /// A heartbeat serves none, even if it is sent in the same instant.
    fn role(&self, candidate: &Candidate) -> Role {
        let series = candidate.series().first().filter(|series| !series.is_on_schedule);
        let request = series.and_then(|series| self.events.request_behind(series.position));
        request.map_or(Role::Other, |index| self.events.requests[index].role)
    }

    /// Returns whether a message or a note has a value or an id of a request with a role in the failure.
    fn is_carrier(&self, candidate: &Candidate) -> bool {
        let events = self.events;
        let position = candidate.position;
        match candidate.subject {
            Subject::Note(
                _,
                Note::Timer | Note::File { .. } | Note::Waits | Note::Stalls(_) | Note::Split | Note::OwnPath,
                _,
            ) => false,
            Subject::Note(..) | Subject::Messages(_) => {
                events.has_mention(position)
                    || events
                        .named_request(position)
                        .is_some_and(|index| events.requests[index].role > Role::Other)
            }
            _ => false,
        }
    }

    /// Returns whether a candidate is a message or a note that tells the reader something by itself.
    /// Noise in logs, syncs, stalls and waits do not. An opaque message does only if no message is readable.
    fn is_telling(&self, candidate: &Candidate) -> bool {
        match candidate.subject {
            Subject::Note(_, Note::Log, _) => !is_noise(&self.entry(candidate).body),
            // An async node may change its state at the end of a sync.
            Subject::Note(_, Note::HasSynced, _) => !self.entry(candidate).changes.is_empty(),
            Subject::Note(_, note, _) => !matches!(note, Note::BeginsSync | Note::Stalls(_) | Note::Waits),
            Subject::Messages(_) | Subject::Burst(_) => {
                self.is_binary || self.events.texts.at(candidate.position).content != Content::Opaque
            }
            _ => false,
        }
    }

    /// Returns the faults in groups that begin at the same time: losses of data first, and then the nearest.
    fn faults(&self) -> Vec<List<'a>> {
        let mut list = self.filter(|candidate| match candidate.subject {
            Subject::FaultBegins(_) | Subject::Deviation => true,
            Subject::Life(_, life) => !matches!(life, Life::Restarts | Life::Resumes),
            _ => false,
        });

        list.sort_by_key(|candidate| !is_loss(candidate));
        group_by(list, |candidate| self.entry(candidate).at)
    }

    /// Returns the first request that hung, and a few notes about threads that wait until the end of the run.
    fn hang(&self) -> List<'a> {
        let request = self.at_positions(self.events.first_unanswered().map(|request| &request.invoke));
        let waits = self.filter(|candidate| matches!(candidate.subject, Subject::Note(_, Note::Waits, _)));
        request.into_iter().chain(waits.into_iter().take(FEW)).collect()
    }

    /// Returns the wanted candidates that a passing run lacks, one for each template and novelty.
    fn new_kinds(&self, is_wanted: impl Fn(&Candidate) -> bool) -> List<'a> {
        let mut list = self.filter(|candidate| {
            is_wanted(candidate) && self.novelty(candidate).is_some() && self.is_telling(candidate)
        });

        list.sort_by_cached_key(|candidate| {
            let is_tied = self.is_tied(candidate);
            // What names only unrelated requests comes last, even if it is a warning or an error.
            let is_foreign = !is_tied && self.events.named_request(candidate.position).is_some();
            let is_loud = is_line(candidate) && is_loud(&self.entry(candidate).body);
            (is_foreign, !is_loud, !is_tied, self.novelty(candidate))
        });

        let groups = group_by(list, |candidate| {
            (self.events.texts.at(candidate.position).template, self.novelty(candidate))
        });
        self.vary(groups.iter().map(|group| group[0]).collect())
    }

    /// Returns whether a candidate carries something of a request that matters, or serves a cited one.
    fn is_tied(&self, candidate: &Candidate) -> bool {
        self.is_carrier(candidate) || self.role(candidate) >= Role::Cited
    }

    /// Returns the stalls that may have contributed to the failure, the nearest first.
    fn stalls(&self) -> List<'a> {
        self.filter(|candidate| self.is_disruptive_stall(candidate))
    }

    /// Returns whether a candidate is a stall during which something important happens at its node.
    /// That is a crash, or the arrival of a cited request. If the stalled thread serves a request with a role
    /// in the failure, the arrival of any request or message counts.
    fn is_disruptive_stall(&self, candidate: &Candidate) -> bool {
        let Events { entries, focus, .. } = self.events;
        let Subject::Note(node, Note::Stalls(lasts), _) = candidate.subject else { return false };
        let end = self.entry(candidate).at + lasts;
        let serves_request = self.role(candidate) > Role::Other;

        let mut during =
            entries[candidate.position.0..].iter().take(MAX_SEARCHED).take_while(|entry| entry.at <= end);
        during.any(|entry| match entry.event {
            Event::Life(other, Life::Crashes) => other == node,
            Event::Arrives { operation, node: other } => {
                other == node && (serves_request || focus.cited(operation).is_some())
            }
            Event::Message(envelope, Fate::Delivered) => envelope.dst == node && serves_request,
            _ => false,
        })
    }

    /// Returns the writes that probably matter.
    /// If values are followed but no request is cited, a few reads take turns with the writes: the latest
    /// ones, with preference for those that lack a followed value.
    fn suspects(&self) -> List<'a> {
        let Events { focus, requests, .. } = self.events;
        let writes = self.requests(|request| request.role == Role::Suspect);
        if !focus.cited.is_empty() || focus.values.is_empty() {
            return writes;
        }

        let mut reads: Vec<&Request> =
            requests.iter().rev().filter(|request| !request.is_write()).take(MAX_SEARCHED).collect();
        reads.sort_by_cached_key(|read| read.end.is_none_or(|end| self.events.lacked_values(end).is_empty()));
        let reads = self.at_positions(reads.iter().take(FEW).map(|read| &read.invoke));
        in_turns([writes, reads])
    }

    /// Returns the messages and notes that carry a value or an id of a request with a role in the failure.
    /// What a passing run lacks comes first.
    fn carriers(&self) -> List<'a> {
        let mut carriers = self.filter(|candidate| self.is_carrier(candidate));
        carriers.sort_by_key(|candidate| self.novelty(candidate).is_none());
        self.vary(carriers)
    }

    /// Returns the last warnings and errors that Rust nodes have logged, one of each kind.
    /// Servers log so many harmless ones that only a passing run can tell which of theirs matter.
    fn last_warnings(&self) -> List<'a> {
        if !self.events.has_rust_nodes {
            return Vec::new();
        }

        let lines = self.all.iter().rev().filter(|candidate| is_line(candidate));
        let warnings = lines.filter(|line| is_loud(&self.entry(line).body)).collect();
        let kinds = group_by(warnings, |line| self.events.texts.at(line.position).template);
        kinds.iter().take(MAX_WARNINGS).map(|kind| kind[0]).collect()
    }

    /// Returns a candidate for each of the few most flooded links: the last of those with the most messages.
    fn flood(&self) -> List<'a> {
        let count_messages = |candidate: &&Candidate| -> usize {
            candidate.series().iter().filter(|series| !series.is_on_schedule).map(|series| series.count).sum()
        };
        let messages = self.all.iter().filter(|candidate| candidate.has_messages()).collect();
        let mut links = Vec::new();
        for link in group_by(messages, |candidate| candidate.nodes.clone()) {
            let count: usize = link.iter().map(count_messages).sum();
            if count >= MIN_FLOOD {
                links.extend(link.into_iter().max_by_key(count_messages).map(|largest| (count, largest)));
            }
        }

        links.sort_by_key(|(count, _)| Reverse(*count));
        links.into_iter().take(FEW).map(|(_, candidate)| candidate).collect()
    }

    /// Returns the log lines since the first disturbance whose kind is rare, the rarest kind first.
    /// Such lines mark changes of state, even if a passing run has them, too.
    fn rare_lines(&self) -> List<'a> {
        let lines = self.filter(|candidate| {
            matches!(candidate.subject, Subject::Note(_, Note::Log, series) if series.count <= FEW)
                && candidate.position >= self.events.first_disturbance
                && self.is_telling(candidate)
        });
        let mut kinds = group_by(lines, |candidate| self.events.texts.at(candidate.position).kind);
        kinds.retain(|kind| kind.len() <= FEW * self.events.cluster.len());
        kinds.sort_by_key(Vec::len);
        in_turns(kinds)
    }

    /// Returns requests that give context to the cited ones.
    /// The first is the nearest request whose outcome a passing run lacks. Unless values are followed, the
    /// writes with the key of a cited request come next, or all other requests if the run is small or nothing
    /// is cited. Those that were refused or dropped are left out of this second part.
    fn related_requests(&self) -> List<'a> {
        let Events { requests, contrast, focus, .. } = self.events;
        let mut list =
            self.requests(|request| request.end.is_some_and(|end| contrast.novelties[end].is_some()));
        list.truncate(1);
        if !self.events.followed.values.is_empty() {
            return list;
        }

        let cited = requests.iter().filter(|request| request.role >= Role::Cited);
        let cited_keys: Vec<&Number> = cited.filter_map(|request| self.key_of(request)).collect();
        let wants_all = requests.len() <= SMALL_RUN || focus.cited.is_empty();
        list.extend(self.requests(|request| {
            let is_related =
                request.is_write() && self.key_of(request).is_some_and(|key| cited_keys.contains(&key));
            let has_no_effect =
                matches!(self.events.outcome_of(request), Some(Outcome::Error(_) | Outcome::Dropped));
            request.role < Role::Cited && (wants_all || is_related) && !has_no_effect
        }));
        list
    }

    /// Returns the first number of a request, which is usually its key.
    fn key_of(&self, request: &Request) -> Option<&'a Number> {
        self.events.texts.at(request.invoke).numbers.first()
    }

    /// Returns the candidates for the ends of these faults.
    /// The row of a beginning already says when the fault ends, so an end gets a row only if one is spare.
    fn ends_of(&self, faults: &[&'a Candidate]) -> List<'a> {
        let ends: Vec<Position> = faults.iter().filter_map(|fault| self.end_of(fault)).collect();
        self.at_positions(&ends)
    }

    /// Returns the position at which a fault or an outage ends.
    fn end_of(&self, fault: &Candidate) -> Option<Position> {
        match fault.subject {
            Subject::FaultBegins(index) => self.events.faults[&index].end,
            Subject::Life(node, Life::Crashes | Life::LosesDisk | Life::Pauses) => {
                self.events.lives.recovery_after(node, fault.position)
            }
            _ => None,
        }
    }
}
