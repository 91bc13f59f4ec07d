//! Goes back from a failure to the steps that have led to it, the nearest first.
//! This module decides where that search starts, and which events of a step are worth a row.

use super::cause_graph::links::{EARLIER, Link, list_earlier, walk_back, weigh};
use super::cause_graph::{CauseGraph, HandlerStep, Influence};
use super::contrast::FEW;
use super::events::Events;
use super::indices::{Position, StepId};
use super::repeats::Series;
use super::requests::Role;
use super::timeline::{Event, Note};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;

/// Maximum distance of a shown event. A small failure gets a small diagram, whatever room there is.
const MAX_DISTANCE: u32 = 24;

/// The events that matter for a failure.
pub struct Ranking {
    /// The events that have led to the failure, the nearest first.
    pub(super) causes: Vec<Position>,
    /// All series of repeats, split so that each cause can have a row.
    pub(super) series: Vec<Series>,
}

impl Ranking {
    pub fn new(events: &Events<'_>) -> Ranking {
        let causes = rank_causes(events, &CauseGraph::new(events));
        Ranking { series: separate_causes(events, &causes), causes }
    }
}

/// Splits the series of repeats so that each message that is a cause begins a series, and so a row.
/// If such a message serves a request and its next repeat has other numbers, the repeat begins a series,
/// too. A shared row would fold the numbers of the cause into a range.
fn separate_causes(events: &Events<'_>, causes: &[Position]) -> Vec<Series> {
    let mut firsts = IndexSet::default();
    for &cause in causes {
        if !events.entries[cause].event.is_message() {
            continue;
        }

        firsts.insert(cause);
        if let Some(next) = events.repeats.find_next(cause)
            && events.request_behind(cause).is_some()
            && events.texts.at(next).hash != events.texts.at(cause).hash
        {
            firsts.insert(next);
        }
    }

    events.repeats.split_at(&firsts)
}

/// Returns the positions of the inputs and notes of the steps that have led to the failure, the nearest
/// first.
fn rank_causes(events: &Events<'_>, graph: &CauseGraph) -> Vec<Position> {
    let note_counts = count_notes(events);
    let mut ranked = Vec::new();
    for (index, distance) in walk_back(graph, list_starts(events, graph)) {
        let step = &graph.steps[index];
        // A step at distance 0 shows the failure itself, so it is always kept.
        if distance == 0 || !is_unrelated(events, step) {
            ranked.extend(list_events(events, step, distance, &note_counts));
        }
    }

    ranked.retain(|(distance, _)| *distance <= MAX_DISTANCE);
    ranked.sort_by_key(|(distance, _)| *distance);
    ranked.into_iter().map(|(_, position)| position).collect()
}

/// Counts the notes of the run by their outline.
fn count_notes(events: &Events<'_>) -> IndexMap<u64, usize> {
    let mut counts = IndexMap::default();
    for (position, entry) in Position::enumerate(events.entries) {
        if matches!(entry.event, Event::Note(..)) {
            *counts.entry(events.texts.at(position).outline).or_default() += 1;
        }
    }
    counts
}

/// Returns the events that can show a step in a diagram, each as its distance and its position.
/// `distance` is that of the step from the failure. Its input has the same distance, and a note is the
/// farther the more often the run has it. A timer is listed only if it changes the state or is the failing
/// step.
fn list_events(
    events: &Events<'_>,
    step: &HandlerStep,
    distance: u32,
    note_counts: &IndexMap<u64, usize>,
) -> Vec<(u32, Position)> {
    let Events { entries, texts, .. } = events;
    let mut ranked = Vec::new();
    for &effect in &step.effects {
        if matches!(entries[effect].event, Event::Note(..)) {
            ranked.push((distance + weigh(note_counts[&texts.at(effect).outline]), effect));
        }
    }

    // The messages of the failing step are no causes, but say what it was doing. They get a middle distance.
    if distance == 0 {
        for &effect in &step.effects {
            if entries[effect].event.is_message() {
                ranked.push((MAX_DISTANCE / 2, effect));
            }
        }
    }

    if let Some(input) = step.input {
        let is_timer = matches!(entries[input].event, Event::Note(_, Note::Timer));
        if !is_timer || distance == 0 {
            ranked.push((distance, input));
        } else if !entries[input].changes.is_empty() {
            // A timer with effects is put farther away, because its messages usually say what it has changed.
            let penalty = if step.effects.is_empty() { 0 } else { 2 * EARLIER };
            ranked.push((distance + penalty, input));
        }
    }
    ranked
}

/// Returns the steps from which the search for causes starts, each with its initial distance.
/// The steps at which the failure shows have distance 0. Those at which it may have begun are farther.
fn list_starts(events: &Events<'_>, graph: &CauseGraph) -> Vec<Link> {
    let cited = events.requests.iter().filter(|request| request.role >= Role::Cited);
    let symptoms = cited.filter_map(|request| request.end).chain(events.fatal_line);
    let failing =
        symptoms.filter_map(|effect| graph.find_by_effect(effect)).chain(find_failing_step(events, graph));
    let mut starts: Vec<Link> = failing.map(|step| (step, 0)).collect();

    let arrivals = events.arrivals.iter().filter_map(|arrival| graph.find_by_input(*arrival));
    for step in arrivals.chain(list_replies(events, graph)) {
        starts.push((step, EARLIER));
    }

    starts.extend(list_setbacks(events, graph));
    starts.extend(list_last_steps(events, graph));
    starts
}

/// Returns the steps that take something back in the state, as when a number falls or an item is lost.
/// The rarer such a change is, the nearer its step. Age does not count, because the damage may show much
/// later, when the node has taken many other steps.
fn list_setbacks(events: &Events<'_>, graph: &CauseGraph) -> Vec<Link> {
    let mut links = Vec::new();
    for (index, step) in StepId::enumerate(&graph.steps) {
        let Some(input) = step.input else { continue };
        let setbacks = events.entries[input].changes.iter().filter(|change| change.is_setback);
        if let Some(count) = setbacks.map(|change| events.change_counts[&change.kind]).min() {
            links.push((index, EARLIER + weigh(count)));
        }
    }
    links
}

/// Returns the steps that have made the last state of each node. The failure may be in any of them: there are
/// two leaders, or a sender has given up.
fn list_last_steps(events: &Events<'_>, graph: &CauseGraph) -> Vec<Link> {
    let Events { focus, cluster, .. } = events;
    // If the failure is one wrong answer during the load, and neither a followed value nor a hang, the last
    // states start farther away.
    let is_about_a_moment = focus.offending.is_some_and(|offending| !focus.cited[offending].is_final)
        && focus.values.is_empty()
        && events.first_unanswered().is_none();

    // Nodes other than the first two of the evidence are the farther the larger the cluster is.
    let concerned = &focus.nodes[..focus.nodes.len().min(2)];
    let nodes: IndexSet<&NodeId> = concerned.iter().chain(cluster).collect();

    let mut links = Vec::new();
    for node in nodes {
        let mut distance = if is_about_a_moment { 2 * EARLIER } else { 0 };
        if !concerned.contains(node) {
            distance += weigh(cluster.len() - 1);
        }
        for (step, length) in list_earlier(graph, *node, StepId(graph.steps.len())) {
            links.push((step, distance + length));
        }
    }
    links
}

/// Returns the steps in which other nodes get replies from the offending node, if values are followed.
/// These are its replies to the last few messages that carry a value, and to the first few that withhold one.
/// Such a reply is usually why no node sends the value again.
fn list_replies(events: &Events<'_>, graph: &CauseGraph) -> Vec<StepId> {
    if events.values.is_empty() {
        return Vec::new();
    }

    let mut replies_to_carriers = Vec::new();
    let mut replies_to_withholders = Vec::new();
    for step in graph.steps.iter().filter(|step| events.focus.nodes.first() == Some(&step.node)) {
        let Some(input) = step.input else { continue };
        let sender = events.entries[input].event.actor();
        let receiving_steps = step.effects.iter().filter_map(|effect| graph.find_by_input(*effect));
        let replies = receiving_steps.filter(|reply| Some(graph.steps[*reply].node) == sender);

        if events.has_mention(input) {
            replies_to_carriers.extend(replies);
        } else if events.withholds_value(input) {
            replies_to_withholders.extend(replies);
        }
    }

    replies_to_carriers
        .into_iter()
        .rev()
        .take(FEW)
        .chain(replies_to_withholders.into_iter().take(FEW))
        .collect()
}

/// Returns whether nothing ties a step to the failure.
///
/// Without followed values, that is a step which gets a request with no role in the failure, and neither
/// sends a message nor changes the state. With followed values, it is any step that such a request causes,
/// and any step which gets a heartbeat without those values and does not react.
fn is_unrelated(events: &Events<'_>, step: &HandlerStep) -> bool {
    let Events { entries, origins, requests, .. } = events;
    let Some(input) = step.input else { return false };
    let request = events.find_request(origins[input].chain);
    let serves_other_request = request.is_some_and(|index| requests[index].role == Role::Other);

    if events.values.is_empty() {
        let has_message = step.effects.iter().any(|effect| entries[*effect].event.is_message());
        let is_request = matches!(entries[input].event, Event::Arrives { .. });
        return serves_other_request && is_request && !has_message && step.influence != Influence::Changes;
    }

    let is_heartbeat = events.repeats.is_on_schedule(input) && events.lacks_values(input);
    serves_other_request || (is_heartbeat && step.influence == Influence::Unseen)
}

/// Returns the step that has broken an invariant, has panicked, or has emitted a wrong event.
/// That is taken to be the last step of the offending node at the time of the violation. Returns `None` if
/// there is no such step, or if the outcome of a request shows the problem.
fn find_failing_step(events: &Events<'_>, graph: &CauseGraph) -> Option<StepId> {
    let focus = events.focus;
    let (Some(_), Some(&offender), Some(until)) = (&focus.problem, focus.nodes.first(), focus.until) else {
        return None;
    };
    graph
        .steps
        .iter()
        .rposition(|step| step.node == offender && step.at == until && !step.is_drop)
        .map(StepId)
}
