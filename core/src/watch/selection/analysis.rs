//! What is known about the events of a run up to its violation, before any of them is chosen.

use super::arrivals::find_arrivals;
use super::causes::rank_causes;
use super::contrast::Contrast;
use super::event_kind::{has_digit, words};
use super::fatal_line::find_fatal_line;
use super::identifiers::{find_owners, find_request_ids};
use super::labels::{Content, Labeller};
use super::mentions::{Written, find_mentions, may_contain};
use super::origins::{Origin, find_origins};
use super::repeats::{Repeats, find_repeats};
use super::steps::Steps;
use super::texts::{Texts, find_numbers};
use super::timeline::{Entry, Event, Fate, Life, Note, Outcome, Timeline};
use super::{Focus, LaneState, Tally};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{ClientId, NodeId};
use crate::base::time::{Span, Time};
use crate::node::wire::{JsonBody, Payload as _};
use crate::sim::Cause;
use crate::sim::fault::Fault;
use crate::workload::ReadOrWrite;

/// In a run with at most this many writes, each of them probably matters: shrinking has removed the others.
const FEW_WRITES: usize = 6;
/// Maximum length of the causal chain from a request to an event that is attributed to it.
const MAX_DEPTH: u32 = 12;
/// Time after which an error is taken for the timeout of a client program, and not for an answer of its
/// server.
pub const MIN_HANG: Span = Span::from_millis(450);

/// A request with its outcome. Events are given by their positions in the timeline.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    pub operation: usize,
    pub client: ClientId,
    pub node: NodeId,
    pub(super) access: ReadOrWrite,
    pub invoke: usize,
    /// Where it arrives at its node.
    pub(super) arrival: Option<usize>,
    pub end: Option<usize>,
    pub role: Role,
    /// Its position among the cited operations.
    pub cited: Option<usize>,
}

/// What a request has to do with the failure, the least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Other,
    /// It is one of the few writes of the run, or it writes a followed value.
    Suspect,
    Cited,
    Offending,
}

/// A fault with the positions at which it begins and ends.
#[derive(Clone, Copy, Debug)]
pub struct FaultPeriod<'a> {
    pub fault: &'a Fault,
    pub(super) begin: usize,
    pub end: Option<usize>,
    /// The number of messages that it has dropped.
    pub(super) dropped: usize,
}

pub struct Analysis<'a> {
    pub focus: &'a Focus,
    /// The events up to the violation.
    pub entries: &'a [Entry],
    /// The serial number of the first event after them, or `u64::MAX`.
    pub end_serial: u64,
    /// The time after which messages and log lines were not kept, if that is before the violation.
    pub full_at: Option<Time>,
    /// Whether no message was discarded.
    pub(super) is_whole: bool,
    /// All nodes, in order.
    pub(super) cluster: Vec<NodeId>,
    /// The followed values, as they appear in labels.
    pub values: Vec<String>,
    pub requests: Vec<Request>,
    /// The values such as "order-38" that only one request has, each with its index in `requests`.
    pub request_ids: IndexMap<&'a str, usize>,
    /// The faults, by their index in the schedule.
    pub faults: IndexMap<usize, FaultPeriod<'a>>,
    /// The positions at which each node starts, stops or pauses.
    pub(super) lives: IndexMap<NodeId, Vec<(usize, Life)>>,
    pub texts: Texts,
    pub(super) origins: Vec<Origin>,
    /// The position of the first fault, or of the first cited request of the load.
    /// What happens before it is harmless.
    pub(super) first_disturbance: usize,
    pub(super) contrast: Contrast,
    /// For each event, the indices of the followed writes that it carries.
    pub(super) mentions: Vec<Vec<usize>>,
    /// The positions of the messages with which the followed writes first reach the compared replicas.
    pub(super) arrivals: Vec<usize>,
    /// The position of the log line with which a program fails.
    pub fatal_line: Option<usize>,
    pub(super) steps: Steps,
    /// The positions of the events that have led to the failure, the nearest first.
    pub(super) causes: Vec<usize>,
    /// The positions of the messages that arrive after a later one between the same nodes.
    pub(super) overtaken: IndexSet<usize>,
    /// How often the run has each kind of change.
    pub(super) change_counts: IndexMap<u64, usize>,
    pub(super) repeats: Repeats,
    /// A message that takes longer than this is late.
    pub usual_latency: Span,
    pub(super) total: Tally,
    /// For the chains of events that begin or answer a request that matters: its index in `requests`.
    chains: IndexMap<usize, usize>,
    /// For each identifier of a request: the position of that request.
    owners: IndexMap<u64, usize>,
    /// For each node, the position of the first request or message that gave it a followed value.
    holders: IndexMap<NodeId, usize>,
}

impl<'a> Analysis<'a> {
    /// Returns how many rows of a diagram with this height are left for events.
    pub fn count_free_rows(&self, height: usize) -> usize {
        height.min(super::MAX_ROWS).saturating_sub(self.focus.problem.iter().len())
    }

    pub fn new(timeline: &'a Timeline, focus: &'a Focus) -> Analysis<'a> {
        let entries = until_violation(&timeline.entries, focus);
        let values: Vec<String> =
            focus.values.iter().map(|value| Labeller::default().field(&value.text(), 1)).collect();
        let texts = Texts::new(entries, Labeller { followed: &followed_words(focus, &values) });
        let mut requests = find_requests(entries, &texts, focus);
        let followed = find_followed(&requests, &texts, focus, &values);
        let has_few_writes = requests.iter().filter(|request| request.is_write()).count() <= FEW_WRITES;

        for request in requests.iter_mut().filter(|request| request.is_write()) {
            if has_few_writes || followed.iter().any(|written| written.since == request.invoke) {
                request.role = request.role.max(Role::Suspect);
            }
        }

        let origins = find_origins(entries);
        let mut chains: IndexMap<usize, usize> = IndexMap::default();
        for (index, request) in requests.iter().enumerate().filter(|(_, request)| request.role > Role::Other)
        {
            for position in request.positions() {
                let owner = chains.entry(origins[position].chain).or_insert(index);
                *owner = if requests[*owner].role < request.role { index } else { *owner };
            }
        }

        let is_disturbance = |entry: &Entry| match entry.event {
            Event::Invoke { operation, .. } => focus.cited(operation).is_some_and(|cited| !cited.is_final),
            _ => matches!(entry.event, Event::FaultBegins(..) | Event::Deviates(_)),
        };
        let first_disturbance = entries.iter().position(is_disturbance).unwrap_or(0);
        let usual_latency = usual_latency(entries);
        let mut analysis = Analysis {
            focus,
            entries,
            end_serial: timeline.entries.get(entries.len()).map_or(u64::MAX, |entry| entry.serial),
            full_at: timeline
                .full_at
                .or(timeline.packets.as_ref().and_then(|packets| packets.full_at()))
                .filter(|at| focus.until.is_none_or(|until| *at <= until)),
            is_whole: timeline.discarded.messages == 0,
            cluster: find_cluster(&timeline.entries),
            faults: find_faults(entries),
            lives: IndexMap::default(),
            contrast: Contrast::new(timeline, entries, &texts, first_disturbance, usual_latency),
            first_disturbance,
            mentions: find_mentions(entries, &texts, &followed),
            overtaken: find_overtaken(entries),
            arrivals: Vec::new(),
            fatal_line: None,
            steps: Steps::default(),
            causes: Vec::new(),
            change_counts: count_changes(entries),
            repeats: Repeats::default(),
            usual_latency,
            total: timeline.discarded,
            holders: IndexMap::default(),
            owners: find_owners(entries, &texts, &origins),
            request_ids: find_request_ids(entries, &requests),
            values,
            requests,
            texts,
            origins,
            chains,
        };

        analysis.arrivals = find_arrivals(&analysis, &followed);
        analysis.fatal_line = find_fatal_line(&analysis);
        let landmarks = analysis.arrivals.iter().chain(&analysis.fatal_line).copied().collect();
        analysis.repeats = find_repeats(&analysis, &landmarks);

        for (position, Entry { event, .. }) in entries.iter().enumerate() {
            analysis.total.add(event, 1);
            let receiver = match *event {
                Event::Life(node, life) => {
                    analysis.lives.entry(node).or_default().push((position, life));
                    continue;
                }
                Event::Invoke { node, .. } => node,
                Event::Message(envelope, Fate::Delivered) => envelope.dst,
                _ => continue,
            };

            if analysis.has_mention(position) {
                analysis.holders.entry(receiver).or_insert(position);
            }
        }

        analysis.steps = Steps::new(&analysis);
        analysis.causes = rank_causes(&analysis, &analysis.steps);
        analysis.separate_causes();
        analysis
    }

    /// Gives each repeated message that is a cause a row of its own.
    /// One that serves a request keeps its numbers, so it does not share that row with later ones either.
    fn separate_causes(&mut self) {
        let mut firsts = IndexSet::default();
        for &cause in
            self.causes.iter().filter(|cause| matches!(self.entries[**cause].event, Event::Message(..)))
        {
            firsts.insert(cause);
            if let Some(next) = self.repeats.find_next(cause)
                && self.request_behind(cause).is_some()
                && self.texts.at(next).hash != self.texts.at(cause).hash
            {
                firsts.insert(next);
            }
        }

        self.repeats.split_at(&firsts);
    }

    /// Returns whether an event carries a followed value, or what a cited request wrote.
    pub fn has_mention(&self, position: usize) -> bool {
        !self.mentions[position].is_empty()
    }

    /// Returns the index of the request that an event serves, if that request matters.
    pub(super) fn request_behind(&self, position: usize) -> Option<usize> {
        match self.named_request(position) {
            Some(index) => (self.requests[index].role > Role::Other).then_some(index),
            None => self.request_of_chain(position),
        }
    }

    /// Returns the index of the request whose identifier an event has.
    /// Of several, it is the one that matters most.
    pub(super) fn named_request(&self, position: usize) -> Option<usize> {
        let invokes = self.texts.at(position).identifiers.iter().filter_map(|id| self.owners.get(id));
        let find = |invoke: &usize| self.requests.binary_search_by_key(invoke, |request| request.invoke).ok();
        invokes.filter_map(find).max_by_key(|index| self.requests[*index].role)
    }

    /// Returns the index of the request that an event follows from or leads to, if that request matters.
    pub(super) fn request_of_chain(&self, position: usize) -> Option<usize> {
        let Origin { chain, depth, .. } = self.origins[position];
        let index = *self.chains.get(&chain)?;
        let Request { invoke, end, .. } = self.requests[index];
        let is_near =
            if chain == invoke { depth <= MAX_DEPTH } else { end.is_some_and(|end| position < end) };
        (position >= invoke && is_near).then_some(index)
    }

    /// Returns the first request that hung, if the offending one got no answer: its node has answered none of
    /// those that came later.
    pub(super) fn first_unanswered(&self) -> Option<&Request> {
        let outcome = |request: &Request| match self.entries[request.end?].event {
            Event::Ends { outcome, .. } => Some(outcome),
            _ => None,
        };

        let last = self.requests.iter().rposition(|request| request.role == Role::Offending)?;
        let Request { node, access, .. } = self.requests[last];

        // A node that is stuck in its writes may still answer reads.
        let earlier = self.requests[..=last].iter().rev().filter(|request| request.node == node);
        let stuck =
            earlier.take_while(|request| request.access != access || outcome(request) != Some(Outcome::Ok));
        let has_hung = |request: &&Request| match outcome(request) {
            None | Some(Outcome::TimedOut) => true,
            Some(Outcome::Error(_)) => request
                .end
                .is_some_and(|end| self.entries[end].at.since(self.entries[request.invoke].at) >= MIN_HANG),
            Some(Outcome::Ok | Outcome::Dropped) => false,
        };
        stuck.filter(has_hung).last()
    }

    /// Returns whether a message lacks the followed values, although its sender has one and its receiver has
    /// none.
    pub(super) fn withholds_value(&self, position: usize) -> bool {
        let Event::Message(envelope, Fate::Delivered) = self.entries[position].event else { return false };
        let has_value = |node, until: Time| {
            self.holders
                .get(&node)
                .is_some_and(|since| *since <= position && self.entries[*since].at <= until)
        };
        has_value(envelope.src, envelope.sent)
            && !has_value(envelope.dst, Time::MAX)
            && self.lacks_values(position)
    }

    /// Returns whether there are followed values, and a message certainly has none of them.
    pub(super) fn lacks_values(&self, position: usize) -> bool {
        !self.values.is_empty()
            && self.texts.at(position).content == Content::Readable
            && !self.focus.values.iter().any(|value| may_contain(&self.entries[position].body, value))
    }

    /// Returns the followed values that the successful response at `position` lacks.
    pub(super) fn lacked_values(&self, position: usize) -> Vec<&str> {
        let Entry { event, body, .. } = &self.entries[position];
        if self.values.is_empty()
            || body.is_empty()
            || !matches!(event, Event::Ends { outcome: Outcome::Ok, .. })
        {
            return Vec::new();
        }

        let response = JsonBody::new(body.to_string());
        let lacked =
            self.values.iter().zip(&self.focus.values).filter(|(_, value)| !response.mentions(value));
        lacked.map(|(text, _)| text.as_str()).collect()
    }

    /// Returns whether a message took much longer than most.
    pub(super) fn is_late(&self, position: usize) -> bool {
        let Entry { at, event, .. } = &self.entries[position];
        matches!(event, Event::Message(envelope, Fate::Delivered) if at.since(envelope.sent) > self.usual_latency)
    }

    /// Returns the state of a node just after the event at `position`.
    pub fn state_at(&self, node: NodeId, position: usize) -> LaneState {
        let lives = self.lives.get(&node).map_or(&[][..], Vec::as_slice);
        let (earlier, later) = lives.split_at(lives.partition_point(|(at, _)| *at <= position));
        let starts_late =
            |(at, life): &(usize, Life)| *life == Life::Starts && self.entries[*at].at > Time::ZERO;
        let mut changes = earlier.iter().rev().map(|(_, life)| *life);
        let is_paused = changes.clone().next() == Some(Life::Pauses);

        match changes.find(|life| *life != Life::Pauses) {
            Some(Life::Crashes | Life::LosesDisk | Life::LosesWrites) => LaneState::Down,
            None if later.first().is_some_and(starts_late) => LaneState::Down,
            _ if is_paused => LaneState::Paused,
            _ => LaneState::Up,
        }
    }

    /// Iterates over the positions of the crash with its losses, or the pause, that ends at `position`.
    pub(super) fn list_outage_before(&self, node: NodeId, position: usize) -> impl Iterator<Item = usize> {
        let lives = &self.lives[&node];
        let earlier = lives[..lives.partition_point(|(at, _)| *at < position)].iter().rev();
        earlier
            .take_while(|(_, life)| !matches!(life, Life::Starts | Life::Restarts | Life::Resumes))
            .map(|(at, _)| *at)
    }

    /// Returns the position at which a node first goes down after `time`.
    pub fn next_outage(&self, node: NodeId, time: Time) -> Option<usize> {
        let lives = self.lives.get(&node)?;
        let later = &lives[lives.partition_point(|(position, _)| self.entries[*position].at <= time)..];
        later
            .iter()
            .find(|(_, life)| matches!(life, Life::Crashes | Life::LosesDisk))
            .map(|(position, _)| *position)
    }

    /// Returns whether a later crash loses data of the file on which a node operates at `position`.
    /// Files in /var/log do not count.
    pub fn is_lost_later(&self, node: NodeId, position: usize) -> bool {
        let operation = &self.entries[position];
        let mut lives = self.lives.get(&node).into_iter().flatten();
        !operation.paths.iter().any(|path| path.starts_with("/var/log/"))
            && lives.any(|(later, life)| {
                *later > position
                    && *life == Life::LosesWrites
                    && operation.is_on_file_of(&self.entries[*later].body)
            })
    }

    /// Returns the positions at which a node reads files that have lost changes at `loss`, the latest first.
    pub(super) fn list_reads_after(&self, loss: usize) -> Vec<usize> {
        let Entry { event, body, .. } = &self.entries[loss];
        let is_read = |position: &usize| {
            let entry = &self.entries[*position];
            matches!(entry.event, Event::Note(node, Note::File { reads: true, .. }) if event.actor() == Some(node))
                && entry.is_on_file_of(body)
        };
        (loss..self.entries.len()).rev().filter(is_read).collect()
    }

    /// Returns what a crash has lost at this position, first the changes of files that its node then reads.
    pub(super) fn list_losses(&self, position: usize) -> Vec<&'a str> {
        let reads = self.list_reads_after(position);
        let mut losses: Vec<&str> = self.entries[position].body.lines().collect();
        losses.sort_by_cached_key(|loss| {
            reads.iter().position(|read| self.entries[*read].is_on_file_of(loss)).unwrap_or(usize::MAX)
        });
        losses
    }

    /// Returns the position at which a node that stops or pauses at `position` runs again.
    pub fn recovery_after(&self, node: NodeId, position: usize) -> Option<usize> {
        let lives = self.lives.get(&node)?;
        let later = &lives[lives.partition_point(|(at, _)| *at <= position)..];
        // A pause may end while its node is down.
        let is_down = self.state_at(node, position) == LaneState::Down;
        let runs_again = |life: Life| life == Life::Restarts || (life == Life::Resumes && !is_down);
        later.iter().find(|(_, life)| runs_again(*life)).map(|(at, _)| *at)
    }
}

impl Request {
    pub(super) fn is_write(&self) -> bool {
        self.access == ReadOrWrite::Changes
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = usize> + use<> {
        [self.invoke].into_iter().chain(self.end)
    }
}

/// Cuts off what happens after the violation.
/// Within its instant, that is what follows the last outcome of a cited operation.
fn until_violation<'a>(entries: &'a [Entry], focus: &Focus) -> &'a [Entry] {
    let Some(until) = focus.until else { return entries };
    let entries = &entries[..entries.iter().rposition(|entry| entry.at <= until).map_or(0, |last| last + 1)];
    let is_cited = |entry: &Entry| match entry.event {
        Event::Invoke { operation, .. } | Event::Ends { operation, .. } => focus.cited(operation).is_some(),
        _ => false,
    };

    match entries.iter().rposition(is_cited) {
        Some(last) if entries[last].at == until && matches!(entries[last].event, Event::Ends { .. }) => {
            &entries[..=last]
        }
        Some(_) | None => entries,
    }
}

/// Returns the words by which long lists are searched: those of the followed values, or else the numbers that
/// cited requests write.
fn followed_words(focus: &Focus, values: &[String]) -> Vec<String> {
    if !values.is_empty() {
        return values.iter().flat_map(|value| words(value)).map(str::to_owned).collect();
    }
    let numbers =
        focus.cited.iter().flat_map(|cited| words(&cited.request_text)).filter(|word| has_digit(word));
    let distinct: IndexSet<&str> = numbers.collect();
    distinct.into_iter().take(super::MAX_FOLLOWED_VALUES).map(str::to_owned).collect()
}

fn find_requests(entries: &[Entry], texts: &Texts, focus: &Focus) -> Vec<Request> {
    let mut requests: Vec<Request> = Vec::new();
    // For each operation, the indices of its requests.
    let mut sent: IndexMap<usize, Vec<usize>> = IndexMap::default();
    for (position, entry) in entries.iter().enumerate() {
        match entry.event {
            Event::Invoke { operation, client, node, access } => {
                sent.entry(operation).or_default().push(requests.len());
                requests.push(Request {
                    operation,
                    client,
                    node,
                    access,
                    invoke: position,
                    arrival: None,
                    end: None,
                    role: Role::Other,
                    cited: None,
                });
            }
            Event::Arrives { operation, .. } => {
                if let Some(index) = sent.get(&operation).and_then(|indices| indices.last()) {
                    requests[*index].arrival.get_or_insert(position);
                }
            }
            Event::Ends { operation, .. } => {
                if let Some(index) = sent.get(&operation).and_then(|indices| indices.last()) {
                    requests[*index].end.get_or_insert(position);
                }
            }
            _ => {}
        }
    }

    for (position, cited) in focus.cited.iter().enumerate() {
        // An operation can have several requests, such as a poll and then its commit.
        // Their types and times tell which one is cited.
        let kind = cited.request.as_ref().map(|body| Labeller::default().label(&body.text()).0.head);
        let mismatch = |index: &usize| {
            let Request { invoke, cited: other, .. } = requests[*index];
            let is_other_kind = kind.as_ref().is_some_and(|kind| *kind != texts.at(invoke).label.head);
            (other.is_some(), is_other_kind, entries[invoke].at != cited.invoked)
        };

        if let Some(index) =
            sent.get(&cited.index).and_then(|indices| indices.iter().copied().min_by_key(mismatch))
        {
            let role = if focus.offending == Some(position) { Role::Offending } else { Role::Cited };
            (requests[index].role, requests[index].cited) = (role, Some(position));
        }
    }
    requests
}

/// Returns what messages are searched for: the followed values, or else the numbers of the cited writes or of
/// their responses.
fn find_followed(requests: &[Request], texts: &Texts, focus: &Focus, values: &[String]) -> Vec<Written> {
    let numbers_of = |request: &Request| {
        let numbers = match (&texts.at(request.invoke).numbers[..], request.cited) {
            ([], Some(cited)) => find_numbers(&focus.cited[cited].outcome_text),
            (numbers, _) => numbers.to_vec(),
        };
        numbers.iter().map(|number| number.value).collect::<IndexSet<_>>().into_iter().collect::<Vec<_>>()
    };

    let writes = requests.iter().filter(|request| request.is_write());
    if values.is_empty() {
        let mut chosen: Vec<&Request> =
            writes.clone().filter(|request| request.role >= Role::Cited).collect();
        if chosen.is_empty() && focus.compares_replicas {
            chosen = find_differing_writes(writes.collect(), texts, focus);
        }

        return chosen
            .into_iter()
            .map(|request| Written { since: request.invoke, values: numbers_of(request), text: None })
            .collect();
    }

    let find_write = |value: &String| {
        let numbers = find_numbers(value);
        let values = numbers.iter().map(|number| number.value).collect();
        let text = Some(value.clone());
        let has_value = |request: &&Request| {
            let label = texts.at(request.invoke).label.to_string();
            words(value).all(|word| words(&label).any(|other| other == word))
        };

        Some(Written {
            since: writes.clone().find(has_value)?.invoke,
            values,
            text: text.filter(|_| numbers.is_empty()),
        })
    };

    values.iter().filter_map(find_write).collect()
}

/// Returns all writes if there are few, and otherwise those with the numbers in which two cited reads differ.
fn find_differing_writes<'a>(writes: Vec<&'a Request>, texts: &Texts, focus: &Focus) -> Vec<&'a Request> {
    if writes.len() <= FEW_WRITES {
        return writes;
    }
    let [first, second] = &focus.cited[..] else { return Vec::new() };
    let [first, second] = [first, second]
        .map(|read| find_numbers(&read.outcome_text).iter().map(|number| number.value).collect::<Vec<_>>());
    let mut differing: IndexSet<u64> = first.iter().chain(&second).copied().collect();
    differing.retain(|value| first.contains(value) != second.contains(value));
    if differing.is_empty() {
        differing.extend(first.iter().zip(&second).filter(|(a, b)| a != b).flat_map(|(a, b)| [*a, *b]));
    }

    // The last number of a request is usually its value.
    let differs = |write: &&Request| {
        texts.at(write.invoke).numbers.last().is_some_and(|number| differing.contains(&number.value))
    };
    writes.into_iter().rev().filter(differs).take(FEW_WRITES).collect()
}

fn count_changes(entries: &[Entry]) -> IndexMap<u64, usize> {
    let mut counts = IndexMap::default();
    for change in entries.iter().flat_map(|entry| &entry.changes) {
        *counts.entry(change.kind).or_default() += 1;
    }
    counts
}

fn find_overtaken(entries: &[Entry]) -> IndexSet<usize> {
    let mut latest_sends: IndexMap<(NodeId, NodeId), Time> = IndexMap::default();
    let mut overtaken = IndexSet::default();
    for (position, entry) in entries.iter().enumerate() {
        let Event::Message(envelope, Fate::Delivered) = entry.event else { continue };
        let latest = latest_sends.entry((envelope.src, envelope.dst)).or_insert(envelope.sent);
        if envelope.sent < *latest {
            overtaken.insert(position);
        }
        *latest = envelope.sent.max(*latest);
    }
    overtaken
}

fn find_cluster(entries: &[Entry]) -> Vec<NodeId> {
    let mut nodes: IndexSet<NodeId> = IndexSet::default();
    for entry in entries {
        nodes.extend(entry.event.actor());
        if let Event::Message(envelope, fate) = entry.event
            && fate != Fate::Dropped(Cause::Absent)
        {
            nodes.insert(envelope.dst);
        }
    }

    nodes.sort_unstable();
    nodes.into_iter().collect()
}

fn find_faults(entries: &[Entry]) -> IndexMap<usize, FaultPeriod<'_>> {
    let mut faults: IndexMap<usize, FaultPeriod<'_>> = IndexMap::default();
    for (position, entry) in entries.iter().enumerate() {
        match &entry.event {
            Event::FaultBegins(index, fault) => {
                faults.insert(*index, FaultPeriod { fault, begin: position, end: None, dropped: 0 });
            }
            Event::FaultEnds(index) => {
                faults.entry(*index).and_modify(|period| period.end = Some(position));
            }
            Event::Message(_, Fate::Dropped(Cause::Cut(index))) => {
                faults.entry(*index).and_modify(|period| period.dropped += 1);
            }
            _ => {}
        }
    }
    faults
}

/// Returns a latency that few messages exceed unless something holds them up.
fn usual_latency(entries: &[Entry]) -> Span {
    let latency = |entry: &Entry| match entry.event {
        Event::Message(envelope, Fate::Delivered) => Some(entry.at.since(envelope.sent).as_nanos()),
        _ => None,
    };
    let mut latencies: Vec<u64> = entries.iter().filter_map(latency).collect();
    latencies.sort_unstable();
    let median = latencies.get(latencies.len().saturating_sub(1) / 2).copied().unwrap_or(0);
    Span::from_nanos(median.saturating_mul(4).saturating_add(Span::from_millis(20).as_nanos()))
}
