//! Finds for each call the work that has made it.
//!
//! A node's threads are not visible, and a pool shares its connections among requests. But a program takes no
//! virtual time, so a call usually leaves in the instant in which its cause has arrived. Ids, transactions
//! and values decide the other cases.

use std::cmp::Reverse;

use rumormill_diagram::packets::Passage;
use rumormill_diagram::selection::events::Events;
use rumormill_diagram::selection::events::identifiers::find_values;
use rumormill_diagram::selection::events::indices::RequestId;
use rumormill_diagram::selection::wording::event_kind::EventKind;
use rumormill_engine::sim::PacketHost;
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::time::{Span, Time};

use super::calls::Call;
use crate::packets::connections::message::Effect;

/// A call counts as the immediate result of an input for this long.
const REACTION_TIME: Span = Span::from_nanos(200_000);
/// Maximum number of tasks of a node that may still make a call.
const MAX_LIVE_TASKS: usize = 128;
/// Only this many of the latest calls of a task are looked at.
const RECENT_CALLS: usize = 32;
/// A kind of call belongs to a background job if its node makes it this often while it serves no request.
const MIN_UNPROMPTED: usize = 3;
/// Maximum time between a BEGIN or a login and the statement for which it is made.
const MAX_LEAD: Span = Span::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Source {
    Request(RequestId),
    Background,
    Checks,
}

#[derive(Clone, Debug)]
pub(super) struct Flow {
    pub(super) source: Source,
    /// The indices of its calls, in order. There is at least one.
    pub(super) calls: Vec<usize>,
}

impl Flow {
    pub(super) fn request(&self) -> Option<RequestId> {
        match self.source {
            Source::Request(index) => Some(index),
            Source::Background | Source::Checks => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Owner {
    pub(super) flow: usize,
    /// The call that the caller is serving. It has a lower index.
    pub(super) parent: Option<usize>,
}

/// What one node does for one call that it serves, or in one round of a background job.
struct Task<'a> {
    owner: Owner,
    calls: Vec<usize>,
    /// The values that it has been given.
    values: IndexSet<&'a str>,
    /// When it has answered its call. A background job has none to answer.
    answers_at: Time,
    /// When its node next goes down.
    dies_at: Time,
}

/// How ready a task is to make a call, the least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Readiness {
    Finished,
    /// It waits for a response, and would need a timeout.
    Waiting,
    /// It sleeps or waits for a lock; or it has just got an input, but has already reacted to that.
    Possible,
    Woken,
}

/// How well a call fits a task. The fields are compared in order.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Fit {
    has_id: bool,
    is_in_own_transaction: bool,
    readiness: Readiness,
    shared_values: usize,
    is_open: bool,
    has_same_connection: bool,
    /// Programs handle their inputs in order. Of finished tasks, the latest is taken.
    input_serial: Option<Reverse<u64>>,
    /// Whether the task has just got an input.
    is_woken: bool,
}

struct Finder<'r, 'a> {
    calls: &'r [Call<'a>],
    events: &'r Events<'r>,
    flows: Vec<Flow>,
    owners: Vec<Owner>,
    flows_by_source: IndexMap<Source, usize>,
    /// The requests of each client, in order.
    requests: IndexMap<ClientId, Vec<RequestId>>,
    tasks: IndexMap<NodeId, Vec<Task<'a>>>,
    background_kinds: IndexSet<(PacketHost, EventKind)>,
}

/// Returns all flows, and the owner of each call.
pub(super) fn find_flows(calls: &[Call<'_>], events: &Events<'_>) -> (Vec<Flow>, Vec<Owner>) {
    let mut finder = Finder {
        calls,
        events,
        flows: Vec::new(),
        owners: Vec::new(),
        flows_by_source: IndexMap::default(),
        requests: IndexMap::default(),
        tasks: IndexMap::default(),
        background_kinds: find_background_kinds(calls),
    };

    for (index, request) in RequestId::enumerate(&events.requests) {
        finder.requests.entry(request.client).or_default().push(index);
    }

    for (index, purpose) in find_purposes(calls).into_iter().enumerate() {
        finder.add(index, purpose);
    }
    (finder.flows, finder.owners)
}

/// Returns for each call the text that tells whose it is: its own, or for a BEGIN or a login that of the
/// statement which follows.
fn find_purposes<'a>(calls: &[Call<'a>]) -> Vec<&'a str> {
    let mut next: IndexMap<usize, (Time, &str)> = IndexMap::default();
    let mut purposes = vec![""; calls.len()];
    for (index, call) in calls.iter().enumerate().rev() {
        let leads = call.effect == Effect::Prepares
            || (call.effect == Effect::Controls && call.transaction == Some(index));
        purposes[index] = match next.get(&call.connection) {
            Some((sent, text)) if leads && sent.since(call.first.sent) <= MAX_LEAD => text,
            Some(_) | None => call.request_text(),
        };
        next.insert(call.connection, (call.first.sent, purposes[index]));
    }
    purposes
}

fn find_background_kinds(calls: &[Call<'_>]) -> IndexSet<(PacketHost, EventKind)> {
    let mut busy_until: IndexMap<PacketHost, Time> = IndexMap::default();
    let mut counts: IndexMap<(PacketHost, EventKind), usize> = IndexMap::default();
    for call in calls {
        if busy_until.get(&call.caller).is_none_or(|until| *until < call.first.sent) {
            *counts.entry((call.caller, EventKind::of_line(call.request_text()))).or_default() += 1;
        }
        let until = busy_until.entry(call.callee).or_default();
        *until = call.legs().map(|leg| leg.passage.at).fold(*until, Time::max);
    }

    counts.into_iter().filter(|(_, count)| *count >= MIN_UNPROMPTED).map(|(kind, _)| kind).collect()
}

impl<'a> Finder<'_, 'a> {
    fn add(&mut self, index: usize, purpose: &str) {
        let call = &self.calls[index];
        let owner = match call.caller {
            PacketHost::Node(node) => self.add_to_task(node, index, purpose),
            PacketHost::Client(client) => self.find_root(self.find_request(client, call.first.sent)),
            _ => self.find_root(Source::Checks),
        };
        self.flows[owner.flow].calls.push(index);
        self.owners.push(owner);

        let is_handshake = call.effect == Effect::Prepares && call.protocol.is_known();
        if let (PacketHost::Node(node), Some(request)) = (call.callee, call.request)
            && request.has_arrived()
            && !is_handshake
        {
            let answer = call.response.or(call.break_off).map(|leg| leg.passage.sent);
            let task = Task {
                values: find_values(request.text).collect(),
                answers_at: answer.unwrap_or(if call.awaits_response {
                    Time::MAX
                } else {
                    request.passage.at
                }),
                ..self.new_task(Owner { parent: Some(index), ..owner }, node, request.passage.at)
            };

            self.push_task(node, task, call.first.sent);
        }
    }

    fn find_request(&self, client: ClientId, sent: Time) -> Source {
        let Events { requests, entries, .. } = self.events;
        let own = self.requests.get(&client).map_or(&[][..], Vec::as_slice);
        let begun = &own[..own.partition_point(|index| entries[requests[*index].invoke].at <= sent)];
        let latest =
            begun.last().filter(|index| requests[**index].end.is_none_or(|end| sent <= entries[end].at));
        latest.map_or(Source::Background, |index| Source::Request(*index))
    }

    /// Returns the owner of a call that serves no other. Each round in the background is a new flow.
    fn find_root(&mut self, source: Source) -> Owner {
        let flow = match source {
            Source::Background => self.flows.len(),
            Source::Request(_) | Source::Checks => {
                *self.flows_by_source.entry(source).or_insert(self.flows.len())
            }
        };

        if flow == self.flows.len() {
            self.flows.push(Flow { source, calls: Vec::new() });
        }
        Owner { flow, parent: None }
    }

    fn new_task(&self, owner: Owner, node: NodeId, now: Time) -> Task<'a> {
        let dies_at = self
            .events
            .lives
            .next_outage(node, now)
            .map_or(Time::MAX, |position| self.events.entries[position].at);
        Task { owner, calls: Vec::new(), values: IndexSet::default(), answers_at: Time::ZERO, dies_at }
    }

    fn push_task(&mut self, node: NodeId, task: Task<'a>, now: Time) {
        let tasks = self.tasks.entry(node).or_default();
        if tasks.len() == MAX_LIVE_TASKS {
            tasks.remove(tasks.iter().position(|task| task.answers_at < now).unwrap_or(0));
        }
        tasks.push(task);
    }

    fn add_to_task(&mut self, node: NodeId, index: usize, purpose: &str) -> Owner {
        let call = &self.calls[index];
        let mut task = match self.find_task(node, call, purpose) {
            Some(position) => self.tasks[&node].remove(position),
            None => {
                let owner = self.find_root(Source::Background);
                self.new_task(owner, node, call.first.sent)
            }
        };

        task.calls.push(index);
        task.values.extend(find_values(call.response_text()));

        let owner = task.owner;
        self.push_task(node, task, call.first.sent);
        owner
    }

    /// Returns the position of the task that has made a call. `None` if the call begins a round in the
    /// background.
    fn find_task(&self, node: NodeId, call: &Call<'_>, purpose: &str) -> Option<usize> {
        let tasks = self.tasks.get(&node)?;
        let recent = |task: &Task<'_>| {
            task.calls.iter().rev().take(RECENT_CALLS).map(|index| &self.calls[*index]).collect::<Vec<_>>()
        };
        if call.request.is_none() {
            // In an unknown protocol, a response may have several segments.
            let is_continued = |task: &Task<'_>| {
                task.answers_at >= call.first.at
                    && recent(task).first().is_some_and(|last| last.connection == call.connection)
            };
            return tasks.iter().rposition(is_continued);
        }

        let values: Vec<&str> = find_values(purpose).collect();
        let is_background = self.background_kinds.contains(&(call.caller, EventKind::of_line(purpose)));
        let fits = tasks.iter().enumerate().filter_map(|(position, task)| {
            let fit = self.measure_fit(task, call, &values)?;
            let may_have_slept = fit.is_open || (fit.shared_values > 0 && self.is_unattended(task));
            let is_plausible =
                fit.is_woken || fit.has_id || fit.is_in_own_transaction || (may_have_slept && !is_background);
            is_plausible.then_some((fit, position))
        });

        let (fit, position) = fits.max()?;

        // A worker that repeats a call has begun its next round.
        let is_next_round = tasks[position].owner.parent.is_none()
            && call.effect != Effect::Prepares
            && !fit.is_in_own_transaction
            && recent(&tasks[position]).iter().any(|earlier| earlier.request_text() == call.request_text());
        (!is_next_round).then_some(position)
    }

    /// Returns whether no answer shows the end of a task: it runs in the background, or its caller has given
    /// up.
    fn is_unattended(&self, task: &Task<'_>) -> bool {
        task.owner.parent.is_none_or(|parent| self.calls[parent].response.is_none())
    }

    /// Returns `None` if the task does not exist at the time of the call.
    fn measure_fit(&self, task: &Task<'_>, call: &Call<'_>, values: &[&str]) -> Option<Fit> {
        let Passage { sent: now, serial, .. } = call.first;
        if task.dies_at < now {
            return None;
        }

        let recent = task.calls.iter().rev().take(RECENT_CALLS).map(|index| &self.calls[*index]);
        let request = task.owner.parent.and_then(|parent| self.calls[parent].request.as_ref());
        let inputs = request.into_iter().chain(recent.clone().flat_map(Call::legs)).filter(|leg| {
            leg.has_arrived()
                && leg.passage.dst == call.caller
                && leg.passage.at <= now
                && leg.passage.serial < serial
        });

        let input = inputs.map(|leg| leg.passage).max_by_key(|passage| passage.serial);
        if input.is_none() && task.calls.is_empty() {
            return None;
        }

        let last = recent.clone().next();
        let is_active = last.is_some_and(|last| last.first.sent == now);
        let is_woken = is_active || input.is_some_and(|input| now.since(input.at) <= REACTION_TIME);
        let is_waiting = last.is_some_and(|last| {
            last.end().is_none_or(|end| end > now)
                || (is_active && last.response.is_some_and(|leg| leg.passage.serial > serial))
        });

        // Without latency, a task may make all its calls and answer in one instant.
        let answer = task.owner.parent.and_then(|parent| self.calls[parent].response);
        let is_open = task.answers_at > now
            || (call.first.at == now
                && answer.is_some_and(|leg| leg.passage.sent == now && leg.passage.serial > serial));
        let goes_on = is_open || self.is_unattended(task);
        let readiness = match (is_woken, is_waiting) {
            (true, false) if goes_on => Readiness::Woken,
            (true, _) => Readiness::Possible,
            (false, false) if is_open => Readiness::Possible,
            (false, true) if is_open => Readiness::Waiting,
            (false, _) => Readiness::Finished,
        };

        let shared = values.iter().filter(|value| task.values.contains(**value));
        let has_begun = |first: usize| self.owners.get(first) == Some(&task.owner);
        Some(Fit {
            is_woken,
            has_id: shared.clone().any(|value| self.events.request_ids.contains_key(*value)),
            is_in_own_transaction: (goes_on || is_woken)
                && !is_waiting
                && call.transaction.is_some_and(has_begun),
            readiness,
            shared_values: shared.count(),
            is_open,
            has_same_connection: last.is_some_and(|last| last.connection == call.connection),
            input_serial: if readiness == Readiness::Finished {
                None
            } else {
                input.map(|input| Reverse(input.serial))
            },
        })
    }
}
