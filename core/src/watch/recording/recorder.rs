//! Records a run while it goes on, and derives which node learned which value and when.

use std::collections::BTreeMap;

use super::sightings::{Evidence, Sightings};
use super::value_paths::{PathHash, ValueMatches, ValuePaths};
use super::values::{self, ValueTable};
use super::{
    LastRead, Lifecycle, Message, Operation, Outcome, RecordedFault, Recording, UpdateKind, ValueUpdate,
    texts,
};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::wire::Payload;
use crate::sim::fault::Fault;
use crate::sim::{Cause, Envelope, Observer, TraceEvent};
use crate::watch::descriptions::{brief, kind_of, seconds};
use crate::watch::transcript::Window;
use crate::workload::ReadOrWrite;
use crate::workload::time_to_all::Basis;

/// The input that a node handles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Handling {
    Message(u32),
    Operation(usize),
    Other,
}

/// Number of messages from which the positions of values in bodies are learned, if nodes emit events about their values, or if there are no
/// values yet.
const LEARNING_MESSAGES: usize = 2_000;
/// Maximum number of different texts of events. Further events are described only by their types.
const MAX_EVENT_TEXTS: usize = 10_000;

/// Maximum number of claims that are kept even if they add nothing new about a node. A protocol that sends its whole state repeatedly
/// produces millions of such claims.
const MAX_CLAIMS: usize = 1 << 20;

/// An observation that suggests that a node received, missed, has or lacks a value.
#[derive(Clone, Copy, Debug)]
struct Claim {
    at: Time,
    node: NodeId,
    value: u32,
    message: Option<u32>,
    /// The position of the value in the body.
    path: PathHash,
    kind: ClaimKind,
}

/// The kind of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClaimKind {
    /// A message or request with the value is delivered to the node.
    Delivered,
    /// A message with the value to the node is dropped.
    Dropped,
    /// A read of the node returns the value.
    InRead,
    /// A read of the node lacks the value, although it was delivered to the node.
    NotInRead,
}

/// An observer that records a run.
#[derive(Debug)]
pub struct Recorder {
    recording: Recording,
    /// Indices of operations in the recording, by their index in the schedule.
    operations: BTreeMap<usize, usize>,
    values: ValueTable,
    paths: ValuePaths,
    /// Observations that are evaluated at the end, when it is known which positions in bodies contain values.
    claims: Vec<Claim>,
    /// The values of each node, for nodes that emit no events about them.
    sightings: Sightings,
    /// The last successful read of each node: when it was sent, and which values it returned.
    last_reads: BTreeMap<NodeId, (Time, ValueMatches)>,
    basis: Basis,
    handling: (NodeId, Handling),
    /// The times at which values were acknowledged, in ascending order.
    acknowledged: Vec<Time>,
    /// The time window in which message bodies are kept.
    window: Window,
}

impl Recorder {
    /// Creates a recorder. It keeps message bodies from the beginning of the window until their memory limit is reached.
    pub fn new(window: Window) -> Recorder {
        Recorder {
            recording: Recording::default(),
            operations: BTreeMap::new(),
            values: ValueTable::default(),
            paths: ValuePaths::default(),
            claims: Vec::new(),
            sightings: Sightings::default(),
            last_reads: BTreeMap::new(),
            basis: Basis::Observed,
            handling: (NodeId(0), Handling::Other),
            acknowledged: Vec::new(),
            window,
        }
    }

    /// Returns the recording.
    pub fn finish(mut self) -> Recording {
        self.evaluate_claims();
        // If clients mostly send the same few values again, these are not unique values but, for example, increments of a counter.
        if self.basis == Basis::Observed && self.values.repeated_requests > self.values.count() / 2 {
            self.forget_values();
        }
        if self.basis == Basis::Observed {
            self.recording.given = self.values.client_values();
            let paths = &self.paths;
            let last_read = |(node, (invoked_at, values)): (NodeId, (Time, ValueMatches))| {
                let values = values.into_iter().filter(|(_, path)| paths.has_only_values(*path));
                let mut values: Vec<u32> = values.map(|(value, _)| value).collect();
                values.sort_unstable();
                (node, LastRead { asked: invoked_at, shown: values })
            };
            self.recording.last_reads =
                std::mem::take(&mut self.last_reads).into_iter().map(last_read).collect();
        }
        self.recording.values = self.values.into_labels();
        self.recording
    }

    /// Evaluates all claims. A claim counts only if the value was at a position in the message body that contains only values. Claims
    /// that a read lacks a value always count.
    fn evaluate_claims(&mut self) {
        let is_observed = self.basis == Basis::Observed;
        if is_observed {
            self.values.clear_holders();
        }
        // Values that were delivered to a node but not yet returned by a read, with the indices of their entries in `news`.
        let mut unconfirmed: BTreeMap<(NodeId, u32), Vec<usize>> = BTreeMap::new();
        let mut changes = self.recording.lives.iter().peekable();
        for claim in std::mem::take(&mut self.claims) {
            let Claim { at, node, value, message, path, kind } = claim;
            if kind != ClaimKind::NotInRead && !self.paths.has_only_values(path) {
                continue;
            }
            while let Some((_, node, change)) = changes.next_if(|(time, ..)| *time <= at && is_observed) {
                match change {
                    Lifecycle::IsWiped => self.values.forget(*node),
                    Lifecycle::Crashes => {}
                    Lifecycle::Starts | Lifecycle::Pauses | Lifecycle::Resumes | Lifecycle::MissesAnswer => {
                        continue;
                    }
                }
                unconfirmed.retain(|(other, _), _| other != node);
            }
            let update = ValueUpdate { at, node, value, how: UpdateKind::Known, message };
            match (kind, message) {
                (ClaimKind::Dropped, Some(message)) => {
                    // If nodes emit events, only messages with values that the receiver lacked became claims.
                    if !is_observed || !self.values.has(node, value) {
                        self.recording.missed.push((message, value));
                    }
                }
                (ClaimKind::Dropped, None) => {}
                (ClaimKind::Delivered, _) => {
                    let is_new = self.values.add_holder(node, value);
                    if is_new || unconfirmed.contains_key(&(node, value)) {
                        unconfirmed.entry((node, value)).or_default().push(self.recording.news.len());
                    }
                    self.recording.news.push(ValueUpdate {
                        how: if is_new { UpdateKind::New } else { UpdateKind::Known },
                        ..update
                    });
                }
                (ClaimKind::InRead, _) => {
                    _ = unconfirmed.remove(&(node, value));
                    self.recording.shown.push((at, node, value));
                    if self.values.add_holder(node, value) {
                        self.recording.news.push(ValueUpdate { how: UpdateKind::New, ..update });
                    }
                }
                (ClaimKind::NotInRead, _) => match unconfirmed.remove(&(node, value)) {
                    Some(indices) => {
                        indices
                            .into_iter()
                            .for_each(|index| self.recording.news[index].how = UpdateKind::Ignored);
                        self.values.lose(node, value);
                    }
                    None if self.values.has(node, value) => {
                        self.values.lose(node, value);
                        self.recording.news.push(ValueUpdate { how: UpdateKind::Gone, ..update });
                    }
                    None => {}
                },
            }
        }
    }

    fn forget_values(&mut self) {
        self.values = ValueTable::default();
        self.claims.clear();
        self.recording.news.clear();
        self.recording.missed.clear();
        self.last_reads.clear();
        self.recording.operations.iter_mut().for_each(|operation| operation.value = None);
        self.acknowledged.clear();
    }

    fn message(
        &mut self,
        at: Time,
        envelope: Envelope,
        dropped: Option<Cause>,
        message: &dyn Payload,
    ) -> u32 {
        let index = self.recording.messages.len();
        // A run may have millions of messages. Few of their bodies are needed, so the others are not serialized.
        let body = std::cell::LazyCell::new(|| message.body());
        let name = message.type_name().map_or_else(|| texts::tag(&body), Into::into);
        let kind = self.recording.kinds.place(&name);
        if (self.window.from..=self.window.until).contains(&at) && self.recording.bodies.has_room(index) {
            self.recording.bodies.push(index, &body);
        }
        self.recording.messages.push(Message { passage: envelope, at, kind, dropped });
        let index = index as u32;
        self.recording.unsent.extend((!message.was_sent()).then_some(index));
        let needs_values = self.values.count() > 0 && (self.basis == Basis::Observed || dropped.is_some());
        if needs_values || self.recording.messages.len() < LEARNING_MESSAGES {
            let kind = if dropped.is_some() { ClaimKind::Dropped } else { ClaimKind::Delivered };
            for (value, path) in self.paths.values(&body, &self.values) {
                let claim = Claim { at, node: envelope.dst, value, message: Some(index), path, kind };
                match self.basis {
                    Basis::Observed => self.add_claim(claim),
                    Basis::Announced
                        if kind == ClaimKind::Dropped && !self.values.has(envelope.dst, value) =>
                    {
                        self.claims.push(claim);
                    }
                    Basis::Announced => {}
                }
            }
        }
        index
    }

    /// Keeps a claim about a node that emits no events about its values. Drops it if it adds nothing new and the limit is reached.
    fn add_claim(&mut self, add_claim: Claim) {
        let Claim { at, node, value, path, kind, .. } = add_claim;
        let is_new = match kind {
            ClaimKind::Delivered => self.sightings.deliver(at, node, value, path),
            ClaimKind::Dropped => self.sightings.evidence(node, value) != Some(Evidence::Shown),
            ClaimKind::InRead | ClaimKind::NotInRead => true,
        };
        if is_new || self.claims.len() < MAX_CLAIMS {
            self.claims.push(add_claim);
        }
    }

    /// Records that a node received a value.
    fn record_arrival(&mut self, at: Time, node: NodeId, value: u32, how: UpdateKind, message: Option<u32>) {
        let how = if self.values.add_holder(node, value) { how } else { UpdateKind::Known };
        self.recording.news.push(ValueUpdate { at, node, value, how, message });
    }

    /// Handles an event of a node, if it has the format of a known workload.
    fn record_event(&mut self, at: Time, node: NodeId, event: &dyn Payload) {
        let Some(announced) = values::read_event(event) else {
            let text =
                self.recording.event_texts.place_among(MAX_EVENT_TEXTS, &brief(event, 60), &kind_of(event));
            return self.recording.events.push((at, node, text));
        };
        if let values::Announced::Membership(event) = announced {
            return self.recording.beliefs.push((at, node, event));
        }
        if self.basis == Basis::Observed {
            self.basis = Basis::Announced;
            // Dropped messages stay in the recording.
            self.claims.retain(|claim| claim.kind == ClaimKind::Dropped);
        }
        let input = if self.handling.0 == node { self.handling.1 } else { Handling::Other };
        let message = match input {
            Handling::Message(index) => Some(index),
            Handling::Operation(_) | Handling::Other => None,
        };
        match announced {
            values::Announced::Membership(_) => unreachable!("it was handled above"),
            values::Announced::Value(value, how) => {
                let value = self.values.intern(&value);
                self.record_arrival(at, node, value, how, message);
            }
            // An increment of 0 changes nothing.
            values::Announced::Added { delta: 0, .. } => {}
            values::Announced::Added { slot, delta, extent } => {
                if !self.values.has_increments() {
                    self.forget_values();
                }
                let value = self.values.add_increment(slot, delta, extent);
                if let Handling::Operation(index) = input {
                    self.recording.operations[index].value = Some(value);
                }
                self.record_arrival(at, node, value, UpdateKind::New, None);
            }
            values::Announced::Learned { slot, extent } => {
                for value in self.values.learn_increments(node, slot, extent) {
                    self.record_arrival(at, node, value, UpdateKind::New, message);
                }
            }
        }
    }

    /// Evaluates a read of a node that emits no events about its values.
    fn record_read(&mut self, invoked_at: Time, at: Time, node: NodeId, values: ValueMatches) {
        let diff = self.sightings.read(invoked_at, at, node, &values);
        let claim = |value, path, kind| Claim { at, node, value, message: None, path, kind };
        self.claims.extend(
            diff.lacking.into_iter().map(|value| claim(value, PathHash::IN_REQUEST, ClaimKind::NotInRead)),
        );
        self.claims
            .extend(diff.confirmed.into_iter().map(|(value, path)| claim(value, path, ClaimKind::InRead)));
        // Responses may arrive out of order.
        if self.last_reads.get(&node).is_none_or(|(last, _)| *last <= invoked_at) {
            self.last_reads.insert(node, (invoked_at, values));
        }
    }

    fn record_invoke(&mut self, at: Time, index: usize, operation: Operation) {
        self.operations.insert(index, self.recording.operations.len());
        self.recording.operations.push(Operation { asked: at, ..operation });
    }

    /// Stores a note in place of the response, for an operation that has none.
    fn set_note(&mut self, index: usize, text: &str) {
        if let Some(index) = self.operations.get(&index) {
            self.recording.operations[*index].answer = texts::truncate(text);
        }
    }

    fn record_outcome(&mut self, at: Time, index: usize, outcome: Outcome, answer: Option<&str>) {
        let Some(operation) = self.operations.get(&index).map(|index| &mut self.recording.operations[*index])
        else {
            return;
        };
        operation.ended = Some(at);
        operation.outcome = match (outcome, operation.effects) {
            (Outcome::Info, ReadOrWrite::Reads) => Outcome::Fail,
            (outcome, _) => outcome,
        };
        let Some(answer) = answer else { return };
        operation.answer = texts::truncate(answer);
        if outcome != Outcome::Ok {
            return;
        }
        let (invoked_at, node) = (operation.asked, operation.node);
        match (operation.effects, operation.value) {
            (ReadOrWrite::Changes, Some(value)) if self.values.acknowledge(value, at) => {
                self.acknowledged.push(at)
            }
            (ReadOrWrite::Changes, _) => {}
            (ReadOrWrite::Reads, _) if !self.values.has_increments() && self.values.count() > 0 => {
                let expected = self.acknowledged.partition_point(|at| *at <= invoked_at);
                let values = self.paths.values(answer, &self.values);
                let present = values.keys().filter(|value| self.values.was_acknowledged(**value, invoked_at));
                let lacks = expected.saturating_sub(present.count()) as u32;
                self.recording.operations[self.operations[&index]].lacks = lacks;
                if self.basis == Basis::Observed {
                    self.record_read(invoked_at, at, node, values);
                }
            }
            (ReadOrWrite::Reads, _) => {}
        }
    }
}

impl Observer for Recorder {
    fn see(&mut self, at: Time, event: &TraceEvent<'_>) {
        self.recording.ended = self.recording.ended.max(at);
        let mut push_change = |node: NodeId, change| self.recording.lives.push((at, node, change));
        match event {
            TraceEvent::Deviates(_, deviation) => self.recording.deviations.push((at, **deviation)),
            TraceEvent::FaultBegins(index, fault) => {
                let fault = Fault::clone(fault);
                self.recording.faults.insert(*index, RecordedFault { from: at, until: None, fault });
            }
            TraceEvent::FaultEnds(index, _) => {
                if let Some(period) = self.recording.faults.get_mut(index) {
                    period.until = Some(at);
                }
            }
            TraceEvent::Start(node, incarnation) => {
                if *incarnation > 0 || at > Time::ZERO {
                    push_change(*node, Lifecycle::Starts);
                }
                self.handling = (*node, Handling::Other);
            }
            TraceEvent::Crash(node) => {
                push_change(*node, Lifecycle::Crashes);
                self.sightings.forget(*node);
            }
            TraceEvent::Wipe(node) => {
                push_change(*node, Lifecycle::IsWiped);
                self.values.forget(*node);
                self.sightings.forget(*node);
            }
            TraceEvent::Pause(node) => push_change(*node, Lifecycle::Pauses),
            TraceEvent::Resume(node) | TraceEvent::PauseEnds(node) => push_change(*node, Lifecycle::Resumes),
            TraceEvent::AnswerDropped(node, ..) => push_change(*node, Lifecycle::MissesAnswer),
            TraceEvent::Invoke(index, client, node, request, effects) => {
                let body = request.body();
                let value = match effects {
                    ReadOrWrite::Changes if !self.values.has_increments() => {
                        self.values.intern_request(&body)
                    }
                    ReadOrWrite::Changes | ReadOrWrite::Reads => None,
                };
                let operation = Operation {
                    asked: at,
                    client: *client,
                    node: *node,
                    function: self.recording.functions.place(&texts::tag(&body)),
                    effects: *effects,
                    value,
                    ended: None,
                    outcome: Outcome::Open,
                    lacks: 0,
                    request: texts::truncate(&body),
                    answer: "".into(),
                };
                self.record_invoke(at, *index, operation);
            }
            TraceEvent::Request(index, _, node) => {
                let operation = self.operations.get(index).copied();
                self.handling = (*node, operation.map_or(Handling::Other, Handling::Operation));
                let value = operation.and_then(|index| self.recording.operations[index].value);
                if let (Basis::Observed, Some(value)) = (self.basis, value) {
                    let (node, path) = (*node, PathHash::IN_REQUEST);
                    self.add_claim(Claim {
                        at,
                        node,
                        value,
                        message: None,
                        path,
                        kind: ClaimKind::Delivered,
                    });
                }
            }
            TraceEvent::Told(node, ..) => self.handling = (*node, Handling::Other),
            TraceEvent::RequestDropped(index, ..) | TraceEvent::RequestUnread(index, ..) => {
                self.set_note(*index, "the request was dropped because the node was down or stopped")
            }
            TraceEvent::Late(index, ..) => {
                self.set_note(*index, &format!("the answer arrived after the timeout, at {}", seconds(at)))
            }
            TraceEvent::Asks(..) => {}
            TraceEvent::Response(index, _, _, Ok(answer)) => {
                self.record_outcome(at, *index, Outcome::Ok, Some(&answer.body()));
            }
            TraceEvent::Response(index, _, _, Err(rejection)) => {
                let outcome = if rejection.code.is_definite() { Outcome::Fail } else { Outcome::Info };
                self.record_outcome(at, *index, outcome, Some(&rejection.describe()));
            }
            TraceEvent::TimedOut(index, ..) => self.record_outcome(at, *index, Outcome::Info, None),
            TraceEvent::Deliver(envelope, message) => {
                let index = self.message(at, *envelope, None, *message);
                self.handling = (envelope.dst, Handling::Message(index));
            }
            TraceEvent::Drop(envelope, cause, message) => {
                self.message(at, *envelope, Some(*cause), *message);
            }
            TraceEvent::Timer(node, timer) => {
                let name = self.recording.timers.place(&format!("{timer:?}"));
                self.recording.firings.push((at, *node, name));
                self.handling = (*node, Handling::Other);
            }
            TraceEvent::Event(node, event) => self.record_event(at, *node, *event),
        }
    }
}
