//! The steps of a part of a run with their direct causes, so that a page can explain any event.
//!
//! The links are those that a diagram follows, but no failure is needed.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::truncate_chars;
use rumormill_engine::base::time::Time;

use super::describe_fate;
use crate::selection::Focus;
use crate::selection::events::Events;
use crate::selection::events::indices::Position;
use crate::selection::ranking::cause_graph::links::list_causes;
use crate::selection::ranking::cause_graph::{CauseGraph, HandlerStep, StepId};
use crate::selection::timeline::{Event, Life, Note, Timeline};

/// Maximum number of events whose steps are listed.
const MAX_EVENTS: usize = 4_000;
/// Maximum number of direct causes of a step.
const MAX_CAUSES: usize = 6;
const MAX_TEXT_CHARS: usize = 200;

/// One run of a handler, or a dropped message.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LinkedStep {
    /// When it happens.
    pub at: Time,
    /// The node that gets the input, or should have got it.
    pub node: NodeId,
    /// The sender, if the input is a message.
    pub sender: Option<NodeId>,
    /// The input, and what it has changed. It is safe to print, and empty for a timer that changes nothing.
    pub text: String,
    /// The indices of the operations that it answers.
    pub answers: Vec<usize>,
    /// The indices of its nearest causes among the steps, each with the length of the link.
    pub causes: Vec<(usize, u32)>,
}

impl Timeline {
    /// Returns the steps of at most `MAX_EVENTS` events around this time, in the order of the run.
    /// Three quarters of the events are before the time, unless the run begins or ends too close to it.
    pub fn link_steps(&self, around: Time) -> Vec<LinkedStep> {
        let earlier_count = self.entries.partition_point(|entry| entry.at <= around);
        let start = earlier_count
            .saturating_sub(MAX_EVENTS * 3 / 4)
            .min(self.entries.len().saturating_sub(MAX_EVENTS));

        let mut part = Timeline::default();
        part.entries = self.entries[start..].iter().take(MAX_EVENTS).cloned().collect();

        let focus = Focus::default();
        let events = Events::new(&part, &focus);
        let graph = CauseGraph::new(&events);
        (0..graph.steps.len()).map(|index| link_step(&events, &graph, StepId(index))).collect()
    }
}

/// Returns the step with this index, with its nearest causes.
fn link_step(events: &Events<'_>, graph: &CauseGraph, index: StepId) -> LinkedStep {
    let step = &graph.steps[index];
    let mut causes = list_causes(graph, index);
    causes.sort_by_key(|(_, length)| *length);
    let causes = causes.into_iter().take(MAX_CAUSES).map(|(cause, length)| (cause.0, length)).collect();

    let sender = step.input.and_then(|input| match events.entries[input].event {
        Event::Message(envelope, _) => Some(envelope.src),
        _ => None,
    });

    let mut answers = Vec::new();
    for &effect in &step.effects {
        if let Event::Ends { operation, .. } = events.entries[effect].event {
            answers.push(operation);
        }
    }

    LinkedStep { at: step.at, node: step.node, sender, text: describe(events, step), answers, causes }
}

fn short_label(events: &Events<'_>, position: Position) -> String {
    truncate_chars(&events.texts.at(position).label.to_string(), MAX_TEXT_CHARS).into_owned()
}

/// Describes the input of a step and what it has changed. The text is empty for a timer without changes.
fn describe(events: &Events<'_>, step: &HandlerStep) -> String {
    let Some(input) = step.input else { return String::new() };
    let entry = &events.entries[input];
    let label = short_label(events, input);

    let text = match entry.event {
        Event::Message(envelope, fate) => match describe_fate(fate, envelope.dst) {
            Some(remark) => format!("{label} ({remark})"),
            None if events.overtaken.contains(&input) => format!("{label} (overtaken)"),
            None => label,
        },
        Event::Arrives { .. } => match events.origins[input].input {
            Some(invoke) => format!("request {}", short_label(events, invoke)),
            None => "a request".to_owned(),
        },
        Event::Life(_, Life::Starts) => "starts".to_owned(),
        Event::Life(_, Life::Resumes) => "resumes".to_owned(),
        Event::Life(..) => "restarts".to_owned(),
        Event::Note(_, Note::Timer) if entry.changes.is_empty() => String::new(),
        _ => label,
    };

    if entry.changes.is_empty() { text } else { format!("{text} ⇒ {}", events.describe_changes(input)) }
}
