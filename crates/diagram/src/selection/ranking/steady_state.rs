//! Finds what a cluster keeps doing at the end of a run, and the last steps in which it did something else.
//!
//! Something *keeps repeating* if it has happened a few times since the last fault, and its next time is not
//! overdue when the run ends. Its numbers do not count, so elections with rising terms repeat, too.

use std::cmp::Reverse;
use std::hash::Hash;

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;

use super::cause_graph::{CauseGraph, HandlerStep, StepId};
use crate::selection::Absence;
use crate::selection::events::Events;
use crate::selection::events::contrast::FEW;
use crate::selection::events::indices::Position;
use crate::selection::events::texts::{Number, find_numbers};
use crate::selection::timeline::{Event, Note};

/// Maximum number of the last steps of a flow among which one is chosen.
const MAX_COMPARED_STEPS: usize = 128;

/// A kind of message on one link, with its fate.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Flow {
    ends: [NodeId; 2],
    outline: u64,
    is_dropped: bool,
}

/// What repeats until the end of a run.
pub(super) struct SteadyState<'a> {
    events: &'a Events<'a>,
    graph: &'a CauseGraph,
    /// The steps of each [action](HandlerStep::action) that keeps repeating, and those of each such flow.
    actions: IndexMap<u64, Vec<StepId>>,
    flows: IndexMap<Flow, Vec<StepId>>,
}

impl<'a> SteadyState<'a> {
    pub(super) fn new(events: &'a Events<'a>, graph: &'a CauseGraph) -> SteadyState<'a> {
        let actions = find_repeating(events, graph, |step| Some(step.action));
        let flows = find_repeating(events, graph, |step| to_flow(events, step));
        SteadyState { events, graph, actions, flows }
    }

    /// Returns whether a step does again what keeps repeating. The first such step does not.
    pub(super) fn is_repeat(&self, step: StepId) -> bool {
        self.actions.get(&self.graph.steps[step].action).is_some_and(|steps| steps[0] < step)
    }

    /// Returns the events of a node's last change of state and of its last reaction to a message or a timer,
    /// apart from repeats.
    pub(super) fn list_last_changes(&self, node: NodeId) -> Vec<Position> {
        let entries = self.events.entries;
        let steps = self.graph.steps.iter().rev();
        let singular = steps.filter(|step| step.node == node && !self.actions.contains_key(&step.action));

        let change =
            singular.clone().filter_map(|step| step.input).find(|input| !entries[*input].changes.is_empty());
        let mut positions: Vec<Position> = change.into_iter().collect();
        for step in singular.filter(|step| !step.is_routine && !step.effects.is_empty()) {
            match step.input.map(|input| (input, &entries[input].event)) {
                Some((_, Event::Arrives { .. })) => continue,
                Some((_, Event::Note(_, Note::Timer))) | None => positions.push(step.effects[0]),
                Some((input, _)) => positions.push(input),
            }
            break;
        }
        positions
    }

    /// Returns whether a message belongs to a flow that keeps repeating.
    pub(super) fn keeps_repeating(&self, message: Position) -> bool {
        let Some(step) = self.graph.find_by_input(message) else { return false };
        let flow = to_flow(self.events, &self.graph.steps[step]);
        flow.and_then(|flow| self.flows.get(&flow)).is_some_and(|steps| steps[0] <= step)
    }

    /// Returns one late message of each flow that keeps repeating and whose ends include all of `nodes`.
    /// The kinds of messages take turns in the list, and dropped ones come last. A reply comes with the very
    /// message that it answers.
    pub(super) fn list_round(&self, nodes: &[NodeId]) -> Vec<Position> {
        let wanted = self.flows.iter().filter(|(flow, _)| nodes.iter().all(|node| flow.ends.contains(node)));
        let mut last_steps: Vec<_> = wanted.map(|(flow, steps)| (*flow, self.choose_step(steps))).collect();
        last_steps.sort_by_key(|(_, step)| *step);

        let mut round: IndexMap<Flow, StepId> = IndexMap::default();
        for (flow, step) in last_steps.into_iter().rev() {
            if !round.contains_key(&flow) {
                round.extend(self.list_chain(step));
            }
        }

        let mut turns: IndexMap<_, usize> = IndexMap::default();
        let mut messages = Vec::new();
        for (flow, step) in round {
            let turn = turns.entry((flow.outline, flow.is_dropped)).or_default();
            *turn += 1;
            messages.extend(self.graph.steps[step].input.map(|input| ((flow.is_dropped, *turn), input)));
        }
        messages.sort_by_key(|(rank, _)| *rank);
        messages.into_iter().map(|(_, message)| message).collect()
    }

    /// Returns the latest step of a flow, unless an earlier one has more of the verdict's numbers. So of the
    /// messages for several keys, that for the key which fails is shown.
    fn choose_step(&self, steps: &[StepId]) -> StepId {
        let named = find_numbers(&self.events.focus.sentence);
        let text_of = |step: &StepId| self.graph.steps[*step].input.map(|input| self.events.texts.at(input));
        let recent = &steps[steps.len().saturating_sub(MAX_COMPARED_STEPS)..];

        // A counter may have a number of the verdict by chance, so only a text that recurs counts. A verdict
        // names the key before the values, so the earlier place of the first number decides a tie.
        let measure = |step: &&StepId| {
            let text = text_of(step)?;
            let count = recent.iter().filter_map(text_of).filter(|other| other.hash == text.hash).count();
            if count < 2 {
                return None;
            }
            let first = text.numbers.first()?;
            let place = named.iter().position(|number| number.value == first.value)?;
            Some((count_common(&text.numbers, &named), Reverse(place)))
        };
        *recent.iter().max_by_key(measure).expect("a flow has steps")
    }

    /// Goes back from a step through the repeating messages that have caused it, until a flow comes again.
    fn list_chain(&self, last: StepId) -> Vec<(Flow, StepId)> {
        let mut seen = IndexSet::default();
        let mut chain = Vec::new();
        for step in std::iter::successors(Some(last), |step| self.graph.steps[*step].sender) {
            match to_flow(self.events, &self.graph.steps[step]) {
                Some(flow)
                    if (self.flows.contains_key(&flow) || self.is_repeat(step)) && seen.insert(flow) =>
                {
                    chain.push((flow, step))
                }
                Some(_) | None => break,
            }
        }
        chain
    }
}

/// Returns the length of the longest sequence of numbers that both lists have in this order.
fn count_common(numbers: &[Number], others: &[Number]) -> usize {
    let mut lengths = vec![0; others.len() + 1];
    for number in numbers {
        let earlier = lengths.clone();
        for (index, other) in others.iter().enumerate() {
            let with_pair = earlier[index] + usize::from(number.value == other.value);
            lengths[index + 1] = with_pair.max(earlier[index + 1]).max(lengths[index]);
        }
    }
    lengths[others.len()]
}

fn to_flow(events: &Events<'_>, step: &HandlerStep) -> Option<Flow> {
    let input = step.input?;
    let Event::Message(envelope, _) = events.entries[input].event else { return None };
    let text = events.texts.at(input);
    let flow = Flow { ends: [envelope.src, envelope.dst], outline: text.outline, is_dropped: step.is_drop };
    // Where there is progress, what follows each request ends with the load.
    let is_of_load = events.focus.absence != Some(Absence::Progress) && events.is_caused_by_request(input);
    if text.has_data() && !is_of_load && !events.entries[input].event.is_in_flight() {
        Some(flow)
    } else {
        None
    }
}

/// Groups the steps since the last fault, or those of a livelock, and returns the groups that keep repeating.
fn find_repeating<K: Hash + Eq>(
    events: &Events<'_>,
    graph: &CauseGraph,
    key: impl Fn(&HandlerStep) -> Option<K>,
) -> IndexMap<K, Vec<StepId>> {
    let last_fault = events.entries.iter().rfind(|entry| entry.event.is_of_fault());
    let since =
        if events.focus.is_livelock() { events.focus.until } else { last_fault.map(|fault| fault.at) };

    let mut groups: IndexMap<K, Vec<StepId>> = IndexMap::default();
    for (index, step) in StepId::enumerate(&graph.steps) {
        if since.is_none_or(|since| since <= step.at)
            && let Some(key) = key(step)
        {
            groups.entry(key).or_default().push(index);
        }
    }

    groups.retain(|_, steps| steps.len() >= FEW && !is_overdue(events, graph, steps));
    groups
}

/// Returns whether the run goes on without these steps for more than a few times their longest recent pause.
/// In a livelock no time passes, so pauses are counted in steps.
fn is_overdue(events: &Events<'_>, graph: &CauseGraph, steps: &[StepId]) -> bool {
    let recent = &steps[(steps.len() - 1) / 2..];
    let (moments, end): (Vec<u64>, u64) = if events.focus.is_livelock() {
        (recent.iter().map(|step| step.0 as u64).collect(), graph.steps.len() as u64)
    } else {
        let end = events.focus.until.unwrap_or(graph.steps[graph.steps.len() - 1].at);
        (recent.iter().map(|step| graph.steps[*step].at.as_nanos()).collect(), end.as_nanos())
    };

    let longest_pause = moments.array_windows().map(|[moment, next]| next - moment).max().unwrap_or(0);
    end.saturating_sub(moments[moments.len() - 1]) > longest_pause.saturating_mul(FEW as u64)
}
