//! Divides a run into *steps*: a node gets one input, may change its state, and has effects.
//!
//! Steps have the same *kind* if they get the same kind of input in the same way, have the same kinds of
//! effects, and change the same places. So a vote that makes a leader is another kind than one that comes
//! too late. This module knows no protocol, and not what the failure is.

use rumormill_engine::base::hash::{IndexMap, IndexSet, hash_of};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
pub(crate) use rumormill_engine::watch::descriptions::carried::{AsyncEnvelope, Rpc, StreamPorts};
use rumormill_engine::workload::ReadOrWrite;

use crate::selection::events::Events;
use crate::selection::events::indices::Position;
use crate::selection::events::repeats::Series;
use crate::selection::timeline::{Event, Fate, Life, Note, Outcome};
use crate::selection::wording::labels::Content;

pub(crate) mod links;

/// The place of a step in the graph of causes, in the order of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct StepId(pub(crate) usize);
index_type!(pub(crate) StepId for HandlerStep);

/// One run of a handler. A dropped message counts as a step of its receiver, because it may be missed there.
#[derive(Clone, Debug)]
pub(crate) struct HandlerStep {
    pub at: Time,
    pub node: NodeId,
    /// The position of its input. `None` for a timer of a program, which is known only by its effects.
    pub input: Option<Position>,
    pub(crate) is_drop: bool,
    /// The positions of its messages, responses and notes.
    pub effects: Vec<Position>,
    /// The step that has sent its input.
    pub sender: Option<StepId>,
    /// If its input is the reply of an async node: the step that has received the call.
    pub(crate) callee: Option<StepId>,
    /// If its input is a segment of a byte stream: the step that has received the one before it.
    pub(crate) adjacent: Option<StepId>,
    pub(crate) influence: Influence,
    /// A hash of the kinds of its input, effects and changes. Unlike its kind, it ignores delays and values.
    pub action: u64,
    /// How many steps of the run are like it.
    pub(crate) frequency: usize,
    /// Whether it only repeats an earlier step or answers a question, and changes nothing.
    pub(crate) is_routine: bool,
}

/// What shows that a step matters for the later ones of its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Influence {
    /// It changes the state that can be seen, or hears of such a change, as from an acknowledgement.
    Changes,
    /// It has effects, or misses the news of a change.
    Acts,
    Unseen,
}

/// The steps of a run, in its order, each with the steps that have caused it.
#[derive(Debug, Default)]
pub(crate) struct CauseGraph {
    pub steps: Vec<HandlerStep>,
    /// By position: the step whose input is there, and of the one whose effect is there.
    by_input: IndexMap<Position, StepId>,
    by_effect: IndexMap<Position, StepId>,
    histories: IndexMap<NodeId, History>,
}

/// The indices of the steps of one node that are no routine.
#[derive(Debug, Default)]
struct History {
    all: Vec<StepId>,
    /// By their kind and the sender of their input.
    by_kind: IndexMap<(u64, Option<NodeId>), Vec<StepId>>,
}

impl History {
    /// Iterates over the latest step of each kind and sender before the step at `index`.
    /// Each item is the index of such a step, and the number of steps of this history between the two.
    fn list_latest(&self, index: StepId) -> impl Iterator<Item = (StepId, usize)> {
        let earlier_count = count_before(&self.all, index);
        self.by_kind.values().filter_map(move |steps| {
            let latest = *steps[..count_before(steps, index)].last()?;
            let later_count = earlier_count - count_before(&self.all, latest) - 1;
            Some((latest, later_count))
        })
    }
}

/// Returns how many of the ascending indices are below `index`.
fn count_before(steps: &[StepId], index: StepId) -> usize {
    steps.partition_point(|step| *step < index)
}

/// What a step is known by, with its position.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Beginning {
    Input(Position),
    FirstEffect(Position),
}

impl CauseGraph {
    /// Divides a run into steps, links each step to the one that has sent its input, and classifies them.
    pub(crate) fn new(events: &Events<'_>) -> CauseGraph {
        let mut graph = CauseGraph { steps: list_steps(events), ..CauseGraph::default() };
        for (index, step) in StepId::enumerate(&graph.steps) {
            if let Some(input) = step.input {
                graph.by_input.insert(input, index);
            }
            for &effect in &step.effects {
                graph.by_effect.insert(effect, index);
            }
        }

        for index in (0..graph.steps.len()).map(StepId) {
            graph.steps[index].sender =
                graph.steps[index].input.and_then(|input| graph.find_by_effect(input));
            graph.steps[index].influence = graph.find_influence(events, &graph.steps[index]);
        }

        graph.link_replies(events);
        graph.link_segments(events);
        graph.classify(events);
        graph
    }

    /// Sets `callee` of each step. A task may wait for other inputs before it replies, so that can be an
    /// earlier step than `sender`.
    fn link_replies(&mut self, events: &Events<'_>) {
        let mut calls = IndexMap::default();
        for (index, step) in (0..).map(StepId).zip(&mut self.steps) {
            let Some(entry) = step.input.map(|input| &events.entries[input]) else { continue };
            let Event::Message(envelope, _) = entry.event else { continue };
            match AsyncEnvelope::parse(&entry.body).map(|body| body.rpc) {
                Some(Rpc::Call(id)) if !step.is_drop => {
                    calls.entry((envelope.src, envelope.dst, id)).or_insert(index);
                }
                Some(Rpc::Reply(id)) => step.callee = calls.get(&(envelope.dst, envelope.src, id)).copied(),
                Some(Rpc::Call(_) | Rpc::Send) | None => {}
            }
        }
    }

    /// Sets `adjacent` of each step. A task reads a segment as the continuation of the one before it.
    fn link_segments(&mut self, events: &Events<'_>) {
        let mut arrivals: IndexMap<_, StepId> = IndexMap::default();
        for (index, step) in (0..).map(StepId).zip(&mut self.steps) {
            if let Some(entry) = step.input.map(|input| &events.entries[input])
                && let Event::Message(envelope, Fate::Delivered) = entry.event
                && let Some(ports) = StreamPorts::from_body(&entry.body)
            {
                step.adjacent = arrivals.insert((envelope.src, envelope.dst, ports), index);
            }
        }
    }

    /// Returns the step that gets the event at this position.
    pub(crate) fn find_by_input(&self, position: Position) -> Option<StepId> {
        self.by_input.get(&position).copied()
    }

    /// Returns the step that has the event at this position as an effect.
    pub(crate) fn find_by_effect(&self, position: Position) -> Option<StepId> {
        self.by_effect.get(&position).copied()
    }

    /// Returns the step that gets an event, or else the one that has it as an effect.
    pub(crate) fn find_step(&self, position: Position) -> Option<StepId> {
        self.find_by_input(position).or_else(|| self.find_by_effect(position))
    }

    /// Iterates over a node's latest step of each kind and sender before the step at `index`.
    /// Each item is the index of such a step and its age: the number of the node's steps between the two.
    /// Routine steps are neither listed nor counted.
    pub(crate) fn list_latest(
        &self,
        node: NodeId,
        index: StepId,
    ) -> impl Iterator<Item = (StepId, usize)> + '_ {
        self.histories.get(&node).into_iter().flat_map(move |history| history.list_latest(index))
    }

    /// Returns what shows that a step matters for the later steps of its node.
    /// A message from a step that has changed its own node counts as news of that change.
    fn find_influence(&self, events: &Events<'_>, step: &HandlerStep) -> Influence {
        let is_told_of_change = step.sender.is_some_and(|sender| has_changes(events, &self.steps[sender]));
        if has_changes(events, step) || (is_told_of_change && !step.is_drop) {
            Influence::Changes
        } else if is_told_of_change || !step.effects.is_empty() {
            Influence::Acts
        } else {
            Influence::Unseen
        }
    }

    /// Sets `is_routine` and `frequency` of each step, and adds the steps that are not routine to
    /// `histories`.
    fn classify(&mut self, events: &Events<'_>) {
        let series: IndexMap<Position, Series> =
            events.repeats.series.iter().map(|series| (series.position, *series)).collect();
        // `counts` has two sorts of keys: the kinds of steps, and the outlines of messages. `count_keys` has,
        // for each step, the key that gives its frequency.
        let mut count_keys = Vec::with_capacity(self.steps.len());
        let mut counts: IndexMap<u64, usize> = IndexMap::default();
        let mut previous_kinds = IndexMap::default();
        for (index, step) in (0..).map(StepId).zip(&mut self.steps) {
            let input_kind = step.input.map_or(0, |input| find_input_kind(events, input));
            let sender = step.input.and_then(|input| events.entries[input].event.actor());
            let outcome_kind = find_outcome_kind(events, step);
            let kind = hash_of(&(input_kind, step.influence, outcome_kind));
            step.action =
                hash_of(&(step.input.map(|input| outline(events, input)), step.is_drop, outcome_kind));

            // Whether the node has reacted in the same way to the last such input from this sender.
            let previous_kind = previous_kinds.insert((step.node, sender, input_kind), kind);
            let is_as_before = previous_kind == Some(kind);

            let message = step.input.filter(|input| events.entries[*input].event.is_message());
            let has_news = match message {
                Some(message)
                    if is_of_transport(events, message) || events.entries[message].event.is_in_flight() =>
                {
                    false
                }
                Some(message) => series.contains_key(&message) || !is_as_before,
                None => has_local_news(events, step, &series),
            };
            step.is_routine = !has_news && !has_changes(events, step);

            // Messages are also counted by their outline. A drop takes its frequency from that count, so
            // a lost heartbeat is as frequent as any heartbeat.
            if let Some(message) = message {
                *counts.entry(outline(events, message)).or_default() += 1;
            }

            count_keys.push(match message {
                Some(message) if step.is_drop => outline(events, message),
                Some(_) | None => kind,
            });

            if !step.is_routine {
                // The first message of a periodic series counts for all messages of the series.
                let beats =
                    message.and_then(|message| series.get(&message)).filter(|series| series.is_on_schedule);
                *counts.entry(kind).or_default() += beats.map_or(1, |series| series.count);
                let history = self.histories.entry(step.node).or_default();
                history.all.push(index);
                history.by_kind.entry((kind, sender)).or_default().push(index);
            }
        }

        for (step, key) in self.steps.iter_mut().zip(count_keys) {
            step.frequency = counts.get(&key).copied().unwrap_or(1);
        }
    }
}

impl HandlerStep {
    fn new(at: Time, node: NodeId) -> HandlerStep {
        HandlerStep {
            at,
            node,
            input: None,
            is_drop: false,
            effects: Vec::new(),
            sender: None,
            callee: None,
            adjacent: None,
            influence: Influence::Unseen,
            action: 0,
            frequency: 1,
            is_routine: false,
        }
    }
}

/// Returns the steps with their inputs and effects, in order of time.
/// An event can be both: a message is an effect of a step of its sender, and the input of one of its
/// receiver.
fn list_steps(events: &Events<'_>) -> Vec<HandlerStep> {
    let Events { entries, origins, .. } = events;
    let mut steps: IndexMap<Beginning, HandlerStep> = IndexMap::default();
    for (position, entry) in Position::enumerate(entries) {
        if events.is_not_yet_due(position) {
            continue;
        }

        // If the event is an effect: the time at which its node has produced it.
        let caused_at = match entry.event {
            Event::Message(envelope, _) => Some(envelope.sent),
            Event::Note(_, Note::Timer) => None,
            Event::Note(..) | Event::Ends { outcome: Outcome::Ok | Outcome::Error(_), .. } => Some(entry.at),
            _ => None,
        };

        if let Some(at) = caused_at
            && let Some(node) = entry.event.actor()
        {
            // The effect belongs to the nearest of its causes that begins a step. The end of a sync begins
            // none, so what follows it continues the step that has begun the sync.
            let mut causes = std::iter::successors(origins[position].input, |input| origins[*input].input);
            let input = causes.find(|input| steps.contains_key(&Beginning::Input(*input)));
            // Without such a cause, it belongs to a presumed timer.
            let beginning = input.map_or(Beginning::FirstEffect(origins[position].chain), Beginning::Input);
            steps.entry(beginning).or_insert_with(|| HandlerStep::new(at, node)).effects.push(position);
        }

        // If the event is an input, it begins a step.
        let (receiver, is_drop) = match entry.event {
            Event::Message(envelope, fate) => (Some(envelope.dst), fate != Fate::Delivered),
            Event::Life(node, Life::Resumes) => (Some(node), false),
            _ => (entry.event.receiver(), false),
        };

        if let Some(node) = receiver {
            let step = HandlerStep { input: Some(position), is_drop, ..HandlerStep::new(entry.at, node) };
            steps.insert(Beginning::Input(position), step);
        }
    }

    let mut steps: Vec<_> = steps.into_values().collect();
    steps.sort_by_key(|step| step.at);
    steps
}

/// Returns whether a step whose input is no message does anything new.
/// A request is new unless it is only refused or only read, a timer is new if one of its effects begins a
/// series, and any other input always is. `series` has each series by the position of its first event.
fn has_local_news(events: &Events<'_>, step: &HandlerStep, series: &IndexMap<Position, Series>) -> bool {
    match step.input.map(|input| &events.entries[input].event) {
        Some(Event::Arrives { .. }) => !only_answers(events, step),
        None | Some(Event::Note(_, Note::Timer)) => {
            step.effects.iter().any(|effect| series.contains_key(effect))
        }
        Some(_) => true,
    }
}

fn is_out_of_turn(events: &Events<'_>, message: Position) -> bool {
    events.is_late(message) || events.overtaken.contains(&message)
}

fn has_changes(events: &Events<'_>, step: &HandlerStep) -> bool {
    step.input.is_some_and(|input| !events.entries[input].changes.is_empty())
}

/// Returns whether the only effect of a step is a response that refuses its request or answers a read.
fn only_answers(events: &Events<'_>, step: &HandlerStep) -> bool {
    let Events { entries, origins, .. } = events;
    let [response] = step.effects[..] else { return false };
    let Some(invoke) = step.input.and_then(|input| origins[input].input) else { return false };
    match (&entries[invoke].event, &entries[response].event) {
        (Event::Invoke { access, .. }, Event::Ends { outcome, .. }) => {
            *access == ReadOrWrite::Reads || *outcome != Outcome::Ok
        }
        _ => false,
    }
}

/// Returns whether a packet only opens, acknowledges or closes a TCP connection.
/// A dropped packet that would have opened one does not count, because that drop matters.
fn is_of_transport(events: &Events<'_>, position: Position) -> bool {
    match events.texts.at(position).content {
        Content::TcpControl => true,
        Content::TcpOpen => events.entries[position].event.receiver().is_some(),
        Content::Readable | Content::Words | Content::Opaque | Content::StreamBytes => false,
    }
}

/// Returns a hash of what an input is, and of how it has arrived.
fn find_input_kind(events: &Events<'_>, position: Position) -> u64 {
    match events.entries[position].event {
        Event::Message(_, fate) => {
            let way =
                (fate == Fate::Delivered, is_out_of_turn(events, position), events.has_mention(position));
            hash_of(&(outline(events, position), way))
        }
        Event::Arrives { .. } => events.origins[position].input.map_or(0, |invoke| outline(events, invoke)),
        Event::Life(_, life) => life as u64,
        _ => outline(events, position),
    }
}

/// Returns a hash of the kinds of a step's effects and changes, however many there are of each.
fn find_outcome_kind(events: &Events<'_>, step: &HandlerStep) -> u64 {
    let effects = step.effects.iter().map(|effect| match events.entries[*effect].event {
        Event::Ends { outcome, .. } => hash_of(&outcome),
        _ => outline(events, *effect),
    });
    let changes = step.input.iter().flat_map(|input| &events.entries[*input].changes);
    let kinds: IndexSet<u64> = effects.chain(changes.map(|change| change.kind)).collect();
    // A sum does not depend on the order.
    kinds.into_iter().fold(0, u64::wrapping_add)
}

fn outline(events: &Events<'_>, position: Position) -> u64 {
    events.texts.at(position).outline
}
