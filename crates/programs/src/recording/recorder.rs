//! Records a run while it happens, and derives which node learned which value and when.

use std::fmt::{self, Write as _};

use rumormill_diagram::packets::{NewPacketReader, PacketReader, read_event};
use rumormill_diagram::selection::Timeline;
use rumormill_diagram::transcript::Window;
use rumormill_engine::node::inspection::InspectedState;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::{Cause, Envelope, Observer, TraceEvent};
use rumormill_engine::watch::descriptions::{
    describe_payload, describe_wait, format_seconds, payload_type, split_losses, summarize_losses,
};
use rumormill_engine::watch::node_events::{NodeEvent, decode_event};
use rumormill_engine::workload::ReadOrWrite;
use rumormill_engine::workload::time_to_all::Basis;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::time::Time;
use rumormill_node::wire::Payload;

use super::claims::{self, Claim, ClaimKind, MAX_CLAIMS};
use super::logs::LastLogLines;
use super::reads::{Read, Response};
use super::sightings::{ReadDiff, Sightings};
use super::value_paths::{PathHash, ValuePaths};
use super::values::ValueTable;
use super::{
    Evidence, LastRead, Lifecycle, Message, Operation, Outcome, RecordedFault, Recording, UpdateKind,
    ValueUpdate, body_type, texts,
};

/// The input that a node is handling, as an index into `Recording::messages` or `Recording::operations`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CurrentInput {
    Message(u32),
    Operation(usize),
    Other,
}

/// The first this many messages are always scanned, to learn which JSON paths hold values.
/// Later ones are scanned only if needed.
const LEARNING_MESSAGES: usize = 2_000;
/// Maximum number of different texts of events. Further events are described only by their types.
const MAX_EVENT_TEXTS: usize = 10_000;
/// Maximum length of the text of an event, in characters.
const MAX_EVENT_CHARS: usize = 60;
/// Maximum number of timer firings recorded for a page, which uses them only to compress the times of
/// messages. Formatting the names of millions of timers would take a tenth of the run time.
const MAX_TIMERS: usize = 100_000;

/// An observer that records a run.
#[derive(Debug)]
pub struct Recorder {
    recording: Recording,
    /// Maps an operation's index in the schedule to its index in `Recording::operations`.
    operation_indices: IndexMap<usize, usize>,
    values: ValueTable,
    paths: ValuePaths,
    /// Hints that a node has or lacks a value.
    /// They are evaluated at the end, once it is known which JSON paths hold values.
    claims: Vec<Claim>,
    /// Which values each node was seen to have, in messages and reads.
    /// Used if the nodes do not report their values.
    sightings: Sightings,
    /// The successful read of each node that was sent last.
    last_reads: IndexMap<NodeId, Read>,
    /// Whether the nodes report their values in events (`Announced`), or the values are inferred
    /// (`Observed`).
    basis: Basis,
    /// The node that received the latest input, and that input.
    /// Events that the node emits are attributed to it.
    current_input: (NodeId, CurrentInput),
    /// The time window in which message bodies are kept.
    window: Window,
    /// The index in [`Recording::kinds`] of each message type.
    /// Comparing the names' pointers is faster than hashing them.
    kind_cache: Vec<(&'static str, u16)>,
    /// Reusable buffer for formatting timer names.
    timer_name: String,
    max_timers: usize,
    timeline: Option<Timeline>,
    packets: Option<Box<dyn PacketReader>>,
    /// The body of the present event in words, if it is a binary packet and a page may show it.
    readable_body: Option<String>,
    logs: LastLogLines,
    activity: LastLogLines,
}

impl Recorder {
    /// Creates a recorder that keeps the bodies of the messages within `window`, up to a memory limit.
    pub fn new(window: Window) -> Recorder {
        Recorder {
            recording: Recording::default(),
            operation_indices: IndexMap::default(),
            values: ValueTable::default(),
            paths: ValuePaths::default(),
            claims: Vec::new(),
            sightings: Sightings::default(),
            last_reads: IndexMap::default(),
            basis: Basis::Observed,
            current_input: (NodeId(0), CurrentInput::Other),
            window,
            kind_cache: Vec::new(),
            timer_name: String::new(),
            max_timers: usize::MAX,
            timeline: None,
            packets: None,
            readable_body: None,
            logs: LastLogLines::default(),
            activity: LastLogLines::default(),
        }
    }

    /// Like [`new`](Recorder::new), but keeps only as many timers as a page can show, and also the events for
    /// its diagram.
    pub fn for_page(window: Window) -> Recorder {
        // An empty window, such as `Window::NONE`, gets no diagram.
        let timeline = if window.from <= window.until { Some(Timeline::default()) } else { None };
        Recorder { max_timers: MAX_TIMERS, timeline, ..Recorder::new(window) }
    }

    /// Describes packets with a reader from this function.
    pub fn with_packet_reader(mut self, new_reader: NewPacketReader) -> Recorder {
        self.packets = Some(new_reader());
        if let Some(timeline) = &mut self.timeline {
            timeline.packets = Some(new_reader());
        }
        self
    }

    /// Evaluates the collected claims about which node had which value, and returns the recording.
    pub fn finish(mut self) -> Recording {
        // Discard chance matches, at JSON paths that turned out not to hold values. A value that a read lacks
        // has no path to check.
        self.claims
            .retain(|claim| claim.kind == ClaimKind::NotInRead || self.paths.has_only_values(claim.path));
        match self.basis {
            Basis::Observed => self.infer_values(),
            // Here each claim stands for a dropped message with a value that its receiver lacked.
            Basis::Announced => {
                let missed = self.claims.iter().filter_map(|claim| Some((claim.message?, claim.value)));
                self.recording.missed.extend(missed);
            }
        }

        self.recording.timeline = self.timeline.unwrap_or_default().into();
        self.recording.values = self.values.into_labels();
        (self.recording.logs, self.recording.logs_left_out) = self.logs.finish();
        (self.recording.activity, _) = self.activity.finish();
        self.recording
    }

    /// Infers which node had which value from messages and reads, for nodes that do not report their values.
    fn infer_values(&mut self) {
        claims::replay_claims(&self.claims, &mut self.values, &mut self.recording);
        // If clients repeat values often, the values identify nothing.
        if self.values.repeated_requests > self.values.count() / 2 {
            self.forget_values();
        }

        self.recording.given = self.values.client_values();
        for (node, read) in &self.last_reads {
            let matches = read.values.iter().filter(|(_, path)| self.paths.has_only_values(**path));
            let mut shown: Vec<u32> = matches.map(|(value, _)| *value).collect();
            shown.sort_unstable();
            self.recording.last_reads.insert(*node, LastRead { asked: read.asked, shown });
        }
    }

    /// Discards the tracked values, and the claims, updates and acknowledgements that refer to them.
    fn forget_values(&mut self) {
        self.values = ValueTable::default();
        self.claims.clear();
        self.recording.news.clear();
        self.recording.missed.clear();
        self.last_reads.clear();
        for operation in &mut self.recording.operations {
            operation.value = None;
        }
    }

    /// Interns a message type, and returns its index in [`Recording::kinds`].
    fn intern_kind(&mut self, name: &'static str) -> u16 {
        if let Some((_, kind)) = self.kind_cache.iter().find(|(cached, _)| std::ptr::eq(*cached, name)) {
            return *kind;
        }
        let kind = self.recording.kinds.intern(name);
        self.kind_cache.push((name, kind));
        kind
    }

    /// Records a delivered or dropped message, and scans its body for client values if needed.
    fn record_message(
        &mut self,
        now: Time,
        envelope: Envelope,
        dropped: Option<Cause>,
        message: &dyn Payload,
    ) {
        let index = self.recording.messages.len();
        // A run may have millions of messages.
        // Few of their bodies are needed, so the others are not serialized.
        let body = std::cell::LazyCell::new(|| message.body());
        let kind = match message.type_name() {
            Some(name) => self.intern_kind(name),
            None => self.recording.kinds.intern(&body_type(&body)),
        };

        if (self.window.from..=self.window.until).contains(&now) && self.recording.bodies.has_room(index) {
            self.recording.bodies.push(index, self.readable_body.as_ref().unwrap_or(&body));
        }

        self.recording.messages.push(Message { passage: envelope, at: now, kind, dropped });
        let index = index as u32;
        if dropped.is_none() {
            self.current_input = (envelope.dst, CurrentInput::Message(index));
        }

        // Nodes that report their values do not report drops, so dropped messages are scanned in any case.
        let needs_values = self.values.count() > 0 && (self.basis == Basis::Observed || dropped.is_some());
        // The first messages are always scanned, to learn which JSON paths hold values.
        if needs_values || self.recording.messages.len() < LEARNING_MESSAGES {
            self.claim_values_in(index, &body);
        }
    }

    /// Adds a claim for each client value in the body of the message with this index.
    /// If the nodes report their values, only a dropped value that the receiver lacks gets a claim.
    fn claim_values_in(&mut self, index: u32, body: &str) {
        let Message { passage: Envelope { dst, .. }, at, dropped, .. } =
            self.recording.messages[index as usize];
        let kind = if dropped.is_some() { ClaimKind::Dropped } else { ClaimKind::Delivered };
        for (value, path) in self.paths.find_values(body, &self.values) {
            let claim = Claim { time: at, node: dst, value, message: Some(index), path, kind };
            if self.basis == Basis::Observed {
                self.add_claim(claim);
            } else if dropped.is_some() && !self.values.is_holder(dst, value) {
                self.claims.push(claim);
            }
        }
    }

    /// Stores a claim. Beyond [`MAX_CLAIMS`], stores only claims that add information.
    /// Used for nodes that do not report their values.
    fn add_claim(&mut self, claim: Claim) {
        let Claim { time: now, node, value, path, kind, .. } = claim;
        let is_new = match kind {
            ClaimKind::Delivered => self.sightings.record_delivery(now, node, value, path),
            ClaimKind::Dropped => self.sightings.evidence(node, value) != Some(Evidence::Shown),
            ClaimKind::InRead | ClaimKind::NotInRead => true,
        };
        if is_new || self.claims.len() < MAX_CLAIMS {
            self.claims.push(claim);
        }
    }

    /// Records that a value arrived at a node. The update becomes `Known` if the node had the value already.
    fn record_arrival(&mut self, at: Time, node: NodeId, value: u32, kind: UpdateKind, message: Option<u32>) {
        let is_new = self.values.add_holder(node, value);
        let how = if is_new { kind } else { UpdateKind::Known };
        self.recording.news.push(ValueUpdate { at, node, value, how, message });
    }

    /// Records an event that a node emitted: as a value update, as a membership change, or as text if its
    /// format is unknown.
    fn record_event(&mut self, now: Time, node: NodeId, event: &dyn Payload) {
        let Some(decoded) = decode_event(event) else {
            let description = describe_payload(event, MAX_EVENT_CHARS);
            let kind = payload_type(event);
            let text = self.recording.event_texts.intern_bounded(MAX_EVENT_TEXTS, &description, &kind);
            self.recording.events.push((now, node, text));
            return;
        };

        if let NodeEvent::Membership(event) = decoded {
            self.recording.beliefs.push((now, node, event));
            return;
        }

        if self.basis == Basis::Observed {
            self.basis = Basis::Announced;
            // From now on, events replace inference.
            // Claims about dropped messages are kept, because no event reports a drop.
            self.claims.retain(|claim| claim.kind == ClaimKind::Dropped);
        }

        // Attribute the event to the latest input, if this node is the one that received it.
        let (current_node, current_input) = self.current_input;
        let input = if current_node == node { current_input } else { CurrentInput::Other };
        let message = match input {
            CurrentInput::Message(index) => Some(index),
            CurrentInput::Operation(_) | CurrentInput::Other => None,
        };

        match decoded {
            NodeEvent::Membership(_) => unreachable!("it was handled above"),
            NodeEvent::Value(value, kind) => {
                let value = self.values.intern(&value);
                self.record_arrival(now, node, value, kind, message);
            }
            // An increment of 0 changes nothing.
            NodeEvent::Added { delta: 0, .. } => {}
            NodeEvent::Added { slot, delta, extent } => {
                // The first increment shows that this is a counter. What was tracked as values so far was
                // only the amounts in requests.
                if !self.values.has_increments() {
                    self.forget_values();
                }

                let value = self.values.add_increment(slot, delta, extent);
                if let CurrentInput::Operation(index) = input {
                    self.recording.operations[index].value = Some(value);
                }

                self.record_arrival(now, node, value, UpdateKind::New, None);
            }
            NodeEvent::Learned { slot, extent } => {
                for value in self.values.learn_increments(node, slot, extent) {
                    self.record_arrival(now, node, value, UpdateKind::New, message);
                }
            }
        }
    }

    /// Adds claims for the values that a read confirms or lacks.
    /// Used for nodes that do not report their values.
    fn claim_read_values(&mut self, now: Time, node: NodeId, diff: ReadDiff) {
        for value in diff.lacking {
            // A value that the response lacks has no path in it, so the claim gets the empty path.
            let path = PathHash::IN_REQUEST;
            self.claims.push(Claim {
                time: now,
                node,
                value,
                message: None,
                path,
                kind: ClaimKind::NotInRead,
            });
        }
        for (value, path) in diff.confirmed {
            self.claims.push(Claim { time: now, node, value, message: None, path, kind: ClaimKind::InRead });
        }
    }

    /// Records a new operation, whose `index` is that in the schedule.
    /// If the request is a write that carries a value, that value is tracked from now on, except for
    /// counters.
    fn record_invoke(
        &mut self,
        now: Time,
        index: usize,
        client: ClientId,
        node: NodeId,
        body: &str,
        access: ReadOrWrite,
    ) {
        self.operation_indices.insert(index, self.recording.operations.len());
        let may_add_value = access == ReadOrWrite::Changes && !self.values.has_increments();
        self.recording.operations.push(Operation {
            index,
            asked: now,
            client,
            node,
            responder: None,
            function: self.recording.functions.intern(&body_type(body)),
            effects: access,
            value: if may_add_value { self.values.intern_request(body) } else { None },
            ended: None,
            outcome: Outcome::Open,
            lacks: 0,
            request: texts::truncate(body),
            answer: "".into(),
        });
    }

    /// Records that a request reaches its node: it becomes the current input and, if the nodes do not report
    /// their values, its value counts as delivered to the node.
    fn record_request(&mut self, now: Time, schedule_index: usize, node: NodeId) {
        let operation = self.operation_indices.get(&schedule_index).copied();
        self.current_input = (node, operation.map_or(CurrentInput::Other, CurrentInput::Operation));
        let value = operation.and_then(|index| self.recording.operations[index].value);
        if let (Basis::Observed, Some(value)) = (self.basis, value) {
            let path = PathHash::IN_REQUEST;
            let kind = ClaimKind::Delivered;
            self.add_claim(Claim { time: now, node, value, message: None, path, kind });
        }
    }

    /// Stores a note in place of the response, for an operation that has none.
    fn set_response_note(&mut self, schedule_index: usize, text: &str) {
        if let Some(index) = self.operation_indices.get(&schedule_index) {
            self.recording.operations[*index].answer = texts::truncate(text);
        }
    }

    fn set_responder(&mut self, schedule_index: usize, node: NodeId) {
        if let Some(index) = self.operation_indices.get(&schedule_index) {
            self.recording.operations[*index].responder = Some(node);
        }
    }

    /// Completes an operation. `answer` is the response, or `None` after a timeout.
    /// A successful write acknowledges its value. A successful read is checked for acknowledged values that
    /// it lacks.
    fn record_outcome(
        &mut self,
        now: Time,
        schedule_index: usize,
        outcome: Outcome,
        answer: Option<Response>,
    ) {
        let Some(&index) = self.operation_indices.get(&schedule_index) else { return };
        let operation = &mut self.recording.operations[index];
        operation.ended = Some(now);
        operation.outcome = match (outcome, operation.effects) {
            // A read has no effect, even if its outcome is unknown.
            (Outcome::Info, ReadOrWrite::Reads) => Outcome::Fail,
            (outcome, _) => outcome,
        };

        let Some(answer) = answer else { return };
        operation.answer = texts::truncate(&answer.body);
        if outcome != Outcome::Ok {
            return;
        }

        match operation.effects {
            ReadOrWrite::Changes => {
                if let Some(value) = operation.value {
                    self.values.acknowledged.entry(value).or_insert(now);
                }
            }
            ReadOrWrite::Reads => self.check_read(now, index, answer),
        }
    }

    /// Stores in a successful read how many values it lacks that were acknowledged before it was sent.
    /// If the nodes do not report their values, also records the read as evidence of what its node has.
    /// `index` is into `Recording::operations`. Does nothing for counters, or if no values are tracked.
    fn check_read(&mut self, now: Time, index: usize, answer: Response) {
        if self.values.has_increments() || self.values.count() == 0 {
            return;
        }

        let Operation { asked, node, .. } = self.recording.operations[index];
        let mut read = self.last_reads.entry(node).or_default();

        // A response that arrives out of order does not replace the last read.
        let mut overtaken = Read::default();
        if asked < read.asked {
            read.invalidate();
            read = &mut overtaken;
        }

        let mut kept_count = 0;
        match answer.list {
            Some(list) => kept_count = read.update(asked, list, &self.values),
            None => *read = Read::new(asked, self.paths.find_values(&answer.body, &self.values)),
        }
        self.recording.operations[index].lacks = read.count_lacking(&self.values) as u32;

        if self.basis == Basis::Observed {
            let diff = self.sightings.apply_read(asked, now, node, &read.values, kept_count);
            self.claim_read_values(now, node, diff);
        }
    }

    /// Forgets the evidence about the values of a node, so that its next read confirms all of them again.
    fn forget_sightings(&mut self, node: NodeId) {
        self.sightings.forget(node);
        if let Some(read) = self.last_reads.get_mut(&node) {
            read.invalidate();
        }
    }

    fn record_lifecycle(&mut self, now: Time, node: NodeId, change: Lifecycle) {
        self.recording.lives.push((now, node, change));
    }

    /// Records that a timer fires, up to `max_timers` times.
    /// The current input becomes `Other`, so that the node's next events count for no message or request.
    fn record_timer(&mut self, now: Time, node: NodeId, timer: &dyn fmt::Debug) {
        if self.recording.firings.len() < self.max_timers {
            self.timer_name.clear();
            _ = write!(self.timer_name, "{timer:?}");
            let name = self.recording.timers.intern(&self.timer_name);
            self.recording.firings.push((now, node, name));
        }
        self.current_input = (node, CurrentInput::Other);
    }

    fn record_activity(&mut self, now: Time, node: NodeId, text: &str) {
        self.activity.push(now, node, text, self.recording.messages.len() as u32);
    }
}

impl Observer for Recorder {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if !event.is_annotation() {
            self.recording.ended = self.recording.ended.max(now);
        }

        if let Some(timeline) = &mut self.timeline {
            timeline.see(now, event);
            self.readable_body = read_event(&mut self.packets, event).readable_body;
        }

        self.recording.states.last.see(event);
        match event {
            TraceEvent::Deviates(_, deviation) => self.recording.deviations.push((now, **deviation)),
            TraceEvent::FaultBegins(index, fault) => {
                let fault = Fault::clone(fault);
                self.recording.faults.insert(*index, RecordedFault { from: now, until: None, fault });
            }
            TraceEvent::FaultEnds(index, _) => {
                if let Some(fault) = self.recording.faults.get_mut(index) {
                    fault.until = Some(now);
                }
            }
            TraceEvent::Start(node, incarnation) => {
                // The first start of a node at time zero is implied.
                if *incarnation > 0 || now > Time::ZERO {
                    self.record_lifecycle(now, *node, Lifecycle::Starts);
                }
                self.current_input = (*node, CurrentInput::Other);
            }
            TraceEvent::Crash(node) => {
                self.record_lifecycle(now, *node, Lifecycle::Crashes);
                self.forget_sightings(*node);
            }
            TraceEvent::Wipe(node) => {
                self.record_lifecycle(now, *node, Lifecycle::IsWiped);
                self.values.wipe(*node);
                self.forget_sightings(*node);
            }
            TraceEvent::Pause(node) => self.record_lifecycle(now, *node, Lifecycle::Pauses),
            TraceEvent::Resume(node) | TraceEvent::PauseEnds(node) => {
                self.record_lifecycle(now, *node, Lifecycle::Resumes)
            }
            TraceEvent::AnswerDropped(node, ..) => self.record_lifecycle(now, *node, Lifecycle::MissesAnswer),
            TraceEvent::Invoke(index, client, node, request, access) => {
                self.record_invoke(now, *index, *client, *node, &request.body(), *access);
            }
            TraceEvent::Request(index, _, node) => self.record_request(now, *index, *node),
            TraceEvent::Told(node, ..) => self.current_input = (*node, CurrentInput::Other),
            TraceEvent::RequestDropped(index, ..) | TraceEvent::RequestUnread(index, ..) => {
                self.set_response_note(*index, "the request was dropped because the node was down or stopped")
            }
            TraceEvent::Late(index, ..) => {
                let note = format!("the answer arrived after the timeout, at {}", format_seconds(now));
                self.set_response_note(*index, &note);
            }
            TraceEvent::Sync { node, blocks: true } => {
                self.record_lifecycle(now, *node, Lifecycle::WaitsForSync)
            }
            TraceEvent::Synced { node, blocks: true } => {
                self.record_lifecycle(now, *node, Lifecycle::HasSynced)
            }
            TraceEvent::WritesLost(node) => self.record_lifecycle(now, *node, Lifecycle::LosesWrites),
            TraceEvent::FilesLost(node, text) => {
                self.record_lifecycle(now, *node, Lifecycle::LosesWrites);
                let losses = summarize_losses(split_losses(text));
                self.recording.lost_files.insert(self.recording.lives.len() - 1, losses);
            }
            TraceEvent::Asks(..)
            | TraceEvent::Packet { .. }
            | TraceEvent::Stall { .. }
            | TraceEvent::Sync { .. }
            | TraceEvent::Synced { .. } => {}
            TraceEvent::Response(index, _, node, Ok(answer)) => {
                self.set_responder(*index, *node);
                self.record_outcome(now, *index, Outcome::Ok, Some(Response::new(*answer)));
            }
            TraceEvent::Response(index, _, node, Err(rejection)) => {
                self.set_responder(*index, *node);
                let outcome = if rejection.code.is_definite() { Outcome::Fail } else { Outcome::Info };
                self.record_outcome(
                    now,
                    *index,
                    outcome,
                    Some(Response { body: rejection.to_string(), list: None }),
                );
            }
            TraceEvent::TimedOut(index, ..) => self.record_outcome(now, *index, Outcome::Info, None),
            TraceEvent::Deliver(envelope, message) => self.record_message(now, *envelope, None, *message),
            TraceEvent::Drop(envelope, cause, message) => {
                self.record_message(now, *envelope, Some(*cause), *message);
            }
            TraceEvent::Timer(node, timer) => self.record_timer(now, *node, *timer),
            TraceEvent::Event(node, event) => self.record_event(now, *node, *event),
            TraceEvent::ChangeLost(node, text) => {
                self.record_activity(now, *node, &format!("loses the unsynced write `{text}`"));
            }
            TraceEvent::Split(node, text) => self.record_activity(now, *node, text),
            TraceEvent::File(node, operation) => self.record_activity(now, *node, &operation.to_string()),
            TraceEvent::Wait { node, waiter, awaited, since } => {
                let text = describe_wait(waiter, awaited, *since);
                self.record_activity(now.min(self.recording.ended), *node, &text);
            }
            TraceEvent::Log(node, text) => {
                self.logs.push(now, *node, text, self.recording.messages.len() as u32)
            }
            _ => {}
        }
    }

    fn wants_states(&self) -> bool {
        self.window != Window::NONE
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        self.recording.states.push(now, node, state, self.window.until);
        if let Some(timeline) = &mut self.timeline {
            timeline.see_state(now, node, state);
        }
    }
}
