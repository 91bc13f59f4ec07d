//! Chooses the flows that explain a failure.
//!
//! The main ones are those that the check cites or names, or the one at whose input a node fails.
//! If there are none, they are those with the clearest sign of trouble.
//! Other flows follow by what ties them to a main one.

use std::cmp::Reverse;

use rumormill_diagram::selection::events::Events;
use rumormill_diagram::selection::events::contrast::FEW;
use rumormill_diagram::selection::events::identifiers::find_values;
use rumormill_diagram::selection::wording::event_kind::EventKind;
use rumormill_node::base::hash::{IndexMap, IndexSet, hash_of};
use rumormill_node::time::{Span, Time};

use super::calls::Call;
use super::owners::Source;
use super::{Flows, to_lane};
use crate::packets::connections::message::Effect;

/// In a run with at most this many requests that write, each of them probably matters: shrinking has removed
/// the others.
const FEW_WRITERS: usize = 5;
/// Maximum number of flows that are shown because they are tied to a main one.
const MAX_RELATED: usize = 8;
/// A flow is compared with this many later ones, to find those that race with it.
const MAX_CONCURRENT: usize = 32;
/// Minimum pause between the load and the final requests.
const MIN_SETTLE: Span = Span::from_millis(900);
/// An input may have caused an exit or a forbidden line if it is at most this old.
const MAX_AGE: Span = Span::from_secs(1);

/// Flows by their indices, in each list the most telling first.
#[derive(Debug, Default)]
pub(super) struct Suspects {
    pub(super) main: Vec<usize>,
    pub(super) related: Vec<usize>,
    /// The reads that show the wrong state in the end.
    pub(super) witnesses: Vec<usize>,
}

impl Suspects {
    pub(super) fn iter(&self) -> impl Iterator<Item = usize> {
        self.main.iter().chain(&self.related).chain(&self.witnesses).copied()
    }
}

/// What the rules need to know about a flow.
struct Profile<'a> {
    source: Source,
    start: Time,
    end: Time,
    /// The values in its requests, and those in its responses.
    sent: IndexSet<&'a str>,
    received: IndexSet<&'a str>,
    /// The tables and keys that it uses.
    subjects: IndexSet<&'a str>,
    /// What it has read with which result, and what it has written, in calls that cause no others.
    reads: IndexSet<(&'a str, &'a str)>,
    writes: IndexSet<&'a str>,
    is_disturbed: bool,
    is_interrupted: bool,
    first_kind: Option<EventKind>,
    /// The hash of the kinds of its requests, and that of these kinds with the responses.
    shape: u64,
    course: u64,
}

/// A sign that a flow has caused a failure, or that it has to do with a main flow. The weakest comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    /// It is an earlier write with one of the values.
    Writes,
    /// It is the last write from or to a node before that goes down.
    PrecedesOutage,
    /// It runs at the same time as another with one of its values, and one of them writes.
    Overlaps,
    /// It is one of the few flows of a small run.
    Remains,
    /// Two flows read the same at the same time, and both write.
    Races,
    /// It writes, and one of its calls fails or is delayed.
    Disturbed,
    /// It has changed something for good, and its caller does not learn it.
    Interrupted,
    /// Two flows race, and write the same. Other flows write something else.
    LosesUpdate,
    /// One has the id of the other.
    HasId,
    /// One runs a statement in the transaction of the other.
    SharesTransaction,
}

struct Chooser<'r, 'a> {
    flows: &'r Flows<'a>,
    events: &'r Events<'r>,
    /// Without the flows that ended during the boot, or have nothing to show.
    profiles: IndexMap<usize, Profile<'a>>,
    /// The signs that concern two flows.
    pairs: Vec<([usize; 2], Sign)>,
    /// The number of flows with each course.
    courses: IndexMap<u64, usize>,
    /// When the final requests begin.
    settled: Time,
}

pub(super) fn find_suspects(flows: &Flows<'_>, events: &Events<'_>) -> Suspects {
    let chooser = Chooser::new(flows, events);
    let focus = events.focus;
    let named: Vec<_> = find_values(&focus.sentence)
        .filter_map(|value| events.request_ids.get(value).copied())
        .take(FEW)
        .collect();

    let mut suspects = Suspects::default();
    for (flow, profile) in &chooser.profiles {
        let Source::Request(index) = profile.source else { continue };
        match events.requests[index].cited.map(|cited| &focus.cited[cited]) {
            Some(cited) if cited.is_final && !profile.is_disturbed => suspects.witnesses.push(*flow),
            Some(_) => suspects.main.push(*flow),
            None if named.contains(&index) => suspects.main.push(*flow),
            None => {}
        }
    }

    if suspects.main.is_empty() && focus.cited.is_empty() && !focus.is_check {
        suspects.main.extend(chooser.find_last_input());
        if suspects.main.is_empty() {
            return suspects;
        }
    }

    if suspects.main.is_empty() {
        suspects.main = chooser.guess_main(&suspects.witnesses);
    }

    suspects.related = chooser.find_related(&suspects);
    if suspects.witnesses.is_empty() && focus.is_check {
        suspects.witnesses = chooser.find_witness(&suspects).into_iter().collect::<Vec<_>>();
    }
    suspects
}

/// Returns when the final requests begin, which the events do not say. They follow a pause, and then each
/// other until the run ends.
fn find_settled(events: &Events<'_>) -> Time {
    let Events { requests, entries, focus, .. } = events;
    let mut next = focus.until.unwrap_or(Time::MAX);
    for request in requests.iter().rev() {
        if next.since(entries[request.end.unwrap_or(request.invoke)].at) >= MIN_SETTLE {
            return next;
        }
        if request.cited.is_some_and(|cited| !focus.cited[cited].is_final) {
            break;
        }
        next = entries[request.invoke].at;
    }

    focus.cited.iter().find(|cited| cited.is_final).map_or(Time::MAX, |cited| cited.invoked)
}

/// Returns whether a call writes outside a transaction or commits one, while it or a call that it serves
/// breaks off or fails.
fn is_unconfirmed_change(flows: &Flows<'_>, index: usize) -> bool {
    let call = &flows.calls[index];
    let is_change = (call.effect == Effect::Writes && call.transaction.is_none())
        || call.request_text().eq_ignore_ascii_case("COMMIT");
    let mut chain =
        std::iter::successors(Some(index), |call| flows.owners[*call].parent).map(|call| &flows.calls[call]);
    is_change
        && call.request.is_some_and(|leg| leg.has_arrived())
        && !call.is_error
        && chain.any(|call| call.break_off.is_some() || call.is_error)
}

impl<'a> Profile<'a> {
    fn new(flows: &Flows<'a>, flow: usize, usual_latency: Span) -> Option<Profile<'a>> {
        let indices = &flows.flows[flow].calls;
        let parents: IndexSet<usize> =
            indices.iter().filter_map(|index| flows.owners[*index].parent).collect();
        let leaves =
            indices.iter().filter(|index| !parents.contains(*index)).map(|index| &flows.calls[*index]);

        // A request that a proxy cannot pass on has written nothing.
        let leaves = leaves.filter(|call| call.request.is_some_and(|leg| leg.has_arrived()));
        let with_effect = |effect: Effect| leaves.clone().filter(move |call| call.effect == effect);
        let calls = flows.calls_of(flow).filter(|call| call.effect != Effect::Prepares);
        let kind = |call: &Call<'_>| EventKind::of_line(call.request_text());

        let profile = Profile {
            source: flows.flows[flow].source,
            start: flows.calls[indices[0]].first.sent,
            end: flows.calls_of(flow).flat_map(Call::legs).map(|leg| leg.passage.at).max()?,
            sent: calls.clone().flat_map(|call| find_values(call.request_text())).collect(),
            received: calls.clone().flat_map(|call| find_values(call.response_text())).collect(),
            subjects: calls.clone().flat_map(Call::list_subjects).collect(),
            reads: with_effect(Effect::Reads)
                .map(|call| (call.request_text(), call.response_text()))
                .collect(),
            writes: with_effect(Effect::Writes).map(Call::request_text).collect(),
            is_disturbed: flows.calls_of(flow).any(|call| {
                call.is_disturbed(usual_latency)
                    && (call.effect != Effect::Prepares || !call.awaits_response || !call.is_error)
            }),
            is_interrupted: indices
                .iter()
                .any(|index| !parents.contains(index) && is_unconfirmed_change(flows, *index)),
            first_kind: calls.clone().next().map(kind),
            shape: calls.clone().fold(0, |hash, call| hash_of(&(hash, kind(call)))),
            course: calls.clone().fold(0, |hash, call| hash_of(&(hash, kind(call), call.response_text()))),
        };

        let has_content =
            profile.source != Source::Background || calls.clone().any(|call| call.response.is_some());
        (has_content && profile.end > Time::ZERO).then_some(profile)
    }

    fn is_request(&self) -> bool {
        matches!(self.source, Source::Request(_))
    }

    /// Returns the sign of a flow that writes, apart from other flows.
    fn own_sign(&self) -> Sign {
        match (self.is_interrupted, self.is_disturbed) {
            (true, _) => Sign::Interrupted,
            (false, true) => Sign::Disturbed,
            (false, false) => Sign::Writes,
        }
    }

    fn is_writer(&self) -> bool {
        !self.writes.is_empty()
    }

    /// Returns whether two flows may work on the same data. A background job, or a request without values,
    /// may use all of a table.
    fn has_data_of(&self, other: &Profile<'a>) -> bool {
        let is_broad = [self, other].iter().any(|profile| !profile.is_request() || profile.sent.is_empty());
        self.count_shared(&other.sent) > 0 || (is_broad && !self.subjects.is_disjoint(&other.subjects))
    }

    fn count_shared(&self, values: &IndexSet<&str>) -> usize {
        self.sent.iter().filter(|value| values.contains(**value)).count()
    }
}

impl<'r, 'a> Chooser<'r, 'a> {
    fn new(flows: &'r Flows<'a>, events: &'r Events<'r>) -> Chooser<'r, 'a> {
        let profile = |flow| Some((flow, Profile::new(flows, flow, events.usual_latency)?));
        let profiles = (0..flows.flows.len()).filter_map(profile).collect();
        let mut chooser = Chooser {
            flows,
            events,
            profiles,
            pairs: Vec::new(),
            courses: IndexMap::default(),
            settled: find_settled(events),
        };

        for profile in chooser.profiles.values() {
            *chooser.courses.entry(profile.course).or_default() += 1;
        }

        chooser.pairs = chooser.find_pairs();
        chooser
    }

    /// Returns whether a flow is a round in the background like many others, such as a poll that finds
    /// nothing.
    fn is_routine(&self, profile: &Profile<'_>) -> bool {
        profile.source == Source::Background && self.courses[&profile.course] > FEW
    }

    /// Returns the flows that may have caused something.
    fn list_active(&self) -> impl DoubleEndedIterator<Item = (usize, &Profile<'a>)> + Clone {
        let all = self.profiles.iter().map(|(flow, profile)| (*flow, profile));
        all.filter(|(_, profile)| profile.source != Source::Checks && !self.is_routine(profile))
    }

    fn find_pairs(&self) -> Vec<([usize; 2], Sign)> {
        let Flows { calls, owners, .. } = self.flows;
        let mut pairs = Vec::new();
        for (call, owner) in calls.iter().zip(owners) {
            let both = [call.transaction.map_or(owner.flow, |first| owners[first].flow), owner.flow];
            if both[0] != both[1] && both.iter().all(|flow| self.profiles.contains_key(flow)) {
                pairs.push((both, Sign::SharesTransaction));
            }
        }

        pairs.dedup();

        let active: Vec<_> = self.list_active().collect();
        let mut write_counts: IndexMap<&str, usize> = IndexMap::default();
        for write in active.iter().flat_map(|(_, profile)| &profile.writes) {
            *write_counts.entry(write).or_default() += 1;
        }

        for (position, (first, a)) in active.iter().enumerate() {
            for (second, b) in active[position + 1..]
                .iter()
                .take(MAX_CONCURRENT)
                .filter(|(_, b)| b.start < a.end || b.start == a.start)
            {
                let races = a.is_writer() && b.is_writer() && !a.reads.is_disjoint(&b.reads);
                let sign =
                    if races && a.writes.intersection(&b.writes).any(|write| write_counts[write] <= FEW) {
                        Sign::LosesUpdate
                    } else if races {
                        Sign::Races
                    } else if (a.is_writer() || b.is_writer()) && a.has_data_of(b) {
                        Sign::Overlaps
                    } else {
                        continue;
                    };

                pairs.push(([*first, *second], sign));
            }
        }
        pairs
    }

    /// Returns the flow of the last input of the offending node.
    /// Of several in one instant, it is one with a value of the fatal log line.
    fn find_last_input(&self) -> Option<usize> {
        let Events { focus, texts, fatal_line, .. } = self.events;
        let line = fatal_line.map(|position| &*texts.at(position).label.head);
        let values: IndexSet<&str> = line.into_iter().flat_map(find_values).collect();

        let mut inputs = Vec::new();
        for (flow, _) in self.list_active() {
            let calls = self.flows.calls_of(flow).filter(|call| call.effect != Effect::Prepares);
            for leg in calls.flat_map(Call::legs).filter(|leg| leg.has_arrived()) {
                if focus.nodes.first().is_none_or(|node| *node == to_lane(leg.passage.dst)) {
                    let has_value = find_values(leg.text).any(|value| values.contains(value));
                    inputs.push(((leg.passage.at, has_value, leg.passage.serial), flow));
                }
            }
        }

        let ((at, ..), flow) = inputs.into_iter().max()?;
        // A node that fails after a restart may fail at what it has stored for an older input.
        let has_restarted =
            focus.nodes.first().is_some_and(|node| self.events.lives.next_outage(*node, at).is_some());
        (has_restarted || focus.until?.since(at) <= MAX_AGE).then_some(flow)
    }

    /// Returns the flows with the clearest sign of trouble. Among equals, they have the values of the failed
    /// check, and come last.
    fn guess_main(&self, witnesses: &[usize]) -> Vec<usize> {
        let mut values: IndexSet<&str> = find_values(&self.events.focus.sentence).collect();
        values.extend(witnesses.iter().flat_map(|flow| &self.profiles[flow].sent));

        let mut groups: Vec<(Vec<usize>, Sign)> =
            self.pairs.iter().map(|(both, sign)| (both.to_vec(), *sign)).collect();
        let mut last_writers = IndexMap::default();
        for (flow, profile) in self.list_active().filter(|(_, profile)| profile.is_writer()) {
            groups.push((vec![flow], profile.own_sign()));
            for call in self.flows.calls_of(flow).filter(|call| call.effect == Effect::Writes) {
                for node in [call.caller, call.callee].map(to_lane) {
                    last_writers.extend(
                        self.events.lives.next_outage(node, call.first.at).map(|outage| (outage, flow)),
                    );
                }
            }
        }

        groups.extend(last_writers.into_values().map(|flow| (vec![flow], Sign::PrecedesOutage)));
        groups.retain(|(group, _)| group.iter().any(|flow| !witnesses.contains(flow)));

        let best = groups.into_iter().max_by_key(|(group, sign)| {
            let profiles = group.iter().map(|flow| &self.profiles[flow]);
            let shared = profiles.clone().map(|profile| profile.count_shared(&values)).min();
            // The first statement in a foreign transaction shows how that came about.
            let order = if *sign == Sign::SharesTransaction { usize::MAX - group[1] } else { group[0] };
            (*sign, shared, profiles.clone().any(Profile::is_request), order)
        });

        best.into_iter().flat_map(|(group, _)| group).filter(|flow| !witnesses.contains(flow)).collect()
    }

    fn find_related(&self, suspects: &Suspects) -> Vec<usize> {
        let mut signs = self.find_ties(&suspects.main);
        signs.retain(|(flow, _)| suspects.iter().all(|other| other != *flow));

        // A weak sign would only distract from a fault or a race that explains the failure. But another kind
        // of work at that time may be part of it.
        let is_explained = suspects.main.iter().any(|flow| self.profiles[flow].is_disturbed)
            || self.pairs.iter().any(|(both, sign)| {
                *sign >= Sign::Races && both.iter().any(|flow| suspects.main.contains(flow))
            });

        signs.retain(|(flow, sign)| {
            let is_unlike = suspects
                .main
                .iter()
                .all(|main| self.profiles[main].first_kind != self.profiles[flow].first_kind);
            *sign >= Sign::Remains || !is_explained || (*sign == Sign::Overlaps && is_unlike)
        });

        let distance = |flow: usize| suspects.main.iter().map(|main| main.abs_diff(flow)).min();
        signs.sort_by_key(|(flow, sign)| (Reverse(*sign), distance(*flow)));

        let mut related = IndexSet::default();
        let mut counts: IndexMap<u64, usize> = IndexMap::default();
        for (flow, sign) in signs {
            let profile = &self.profiles[&flow];
            let count = counts.entry(profile.shape).or_default();
            let limit = if sign == Sign::Remains && profile.is_request() { FEW_WRITERS } else { 2 };
            if *count < limit && related.len() < MAX_RELATED && related.insert(flow) {
                *count += 1;
            }
        }

        // The next idle round of a worker shows that it does not take the job up again.
        let shown = related.iter().chain(&suspects.main).map(|flow| &self.profiles[flow]);
        let subjects: IndexSet<&str> = shown.clone().flat_map(|profile| &profile.subjects).copied().collect();
        if let Some(end) = shown.map(|profile| profile.end).max() {
            let is_next = |profile: &Profile<'_>| {
                self.is_routine(profile)
                    && profile.start >= end
                    && !profile.is_disturbed
                    && !profile.subjects.is_disjoint(&subjects)
            };
            related.extend(self.profiles.iter().find(|(_, profile)| is_next(profile)).map(|(flow, _)| *flow));
        }
        related.into_iter().collect()
    }

    /// Returns the flows that have to do with the main ones. A flow may be listed with several signs.
    fn find_ties(&self, main: &[usize]) -> Vec<(usize, Sign)> {
        let mut signs = Vec::new();
        for (both, sign) in self.pairs.iter().filter(|(both, _)| both.iter().any(|flow| main.contains(flow)))
        {
            signs.extend(both.map(|flow| (flow, *sign)));
        }

        // The end of a transaction decides what becomes of the statements in it.
        let transactions: IndexSet<usize> = main
            .iter()
            .flat_map(|flow| self.flows.calls_of(*flow))
            .filter_map(|call| call.transaction)
            .collect();

        let ends: IndexMap<usize, usize> = (self.flows.calls.iter().zip(&self.flows.owners))
            .filter_map(|(call, owner)| Some((*transactions.get(&call.transaction?)?, owner.flow)))
            .collect();

        signs.extend(
            ends.into_values()
                .filter(|flow| self.profiles.contains_key(flow))
                .map(|flow| (flow, Sign::SharesTransaction)),
        );

        for main in main.iter().map(|flow| &self.profiles[flow]) {
            let ids = self.list_ids(main);
            for (flow, other) in self.profiles.iter().filter(|(_, other)| other.source != Source::Checks) {
                let is_job = other.source == Source::Background;
                if ids.iter().any(|id| other.sent.contains(id) || (is_job && other.received.contains(id))) {
                    signs.push((*flow, Sign::HasId));
                }
            }

            let writers = self.list_active().filter(|(_, other)| other.is_writer());
            let mut earlier =
                writers.clone().filter(|(_, other)| other.start < main.start && other.has_data_of(main));
            signs.extend(earlier.next_back().map(|(flow, _)| (flow, Sign::Writes)));

            // A fault that has hit the cited request or its job explains enough.
            let Events { focus, requests, .. } = self.events;
            let is_last_input = focus.cited.is_empty() && !focus.is_check;
            let is_cited = is_last_input
                || matches!(main.source, Source::Request(index) if requests[index].cited.is_some());

            if !(is_cited
                && (main.is_disturbed
                    || signs
                        .iter()
                        .any(|(flow, sign)| *sign == Sign::HasId && self.profiles[flow].is_disturbed)))
            {
                signs.extend(
                    writers
                        .filter(|(_, other)| other.is_disturbed)
                        .map(|(flow, other)| (flow, other.own_sign())),
                );
            }
        }

        let writers = self
            .list_active()
            .filter(|(_, profile)| profile.is_request() && profile.is_writer() && !self.is_final(profile));

        if writers.count() <= FEW_WRITERS {
            let remaining = self.list_active().filter(|(_, profile)| !self.is_final(profile));
            signs.extend(remaining.map(|(flow, _)| (flow, Sign::Remains)));
        }
        signs
    }

    /// Returns the ids of requests that a flow has sent, and those that it has got unless they are a whole
    /// list.
    fn list_ids(&self, profile: &Profile<'a>) -> Vec<&'a str> {
        let find = |values: &IndexSet<&'a str>| -> Vec<&'a str> {
            values.iter().copied().filter(|value| self.events.request_ids.contains_key(*value)).collect()
        };
        let lists = [find(&profile.sent), find(&profile.received)].into_iter().filter(|ids| ids.len() <= FEW);
        let own = find(&profile.sent)
            .into_iter()
            .filter(|id| profile.source == Source::Request(self.events.request_ids[*id]));
        lists.flatten().chain(own).collect()
    }

    /// Returns whether a flow is a request after the load, when the system has settled.
    fn is_final(&self, profile: &Profile<'_>) -> bool {
        profile.is_request() && profile.start >= self.settled
    }

    /// Returns what a check that cites no final request has probably looked at.
    fn find_witness(&self, suspects: &Suspects) -> Option<usize> {
        let mut values: IndexSet<&str> = find_values(&self.events.focus.sentence).collect();
        values.extend(suspects.main.iter().flat_map(|flow| &self.profiles[flow].sent));
        let reads = self.profiles.iter().filter(|(flow, profile)| {
            let is_on_topic =
                suspects.main.iter().any(|main| !self.profiles[main].subjects.is_disjoint(&profile.subjects))
                    || profile.count_shared(&values) > 0
                    || (self.events.focus.nodes.is_empty() && !profile.is_writer());
            (profile.source == Source::Checks || (self.is_final(profile) && is_on_topic))
                && suspects.iter().all(|other| other != **flow)
        });

        let best = reads
            .max_by_key(|(_, profile)| (profile.source == Source::Checks, profile.count_shared(&values)));
        best.map(|(flow, _)| *flow)
    }
}
