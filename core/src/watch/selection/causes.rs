//! Goes back from a failure to the steps that have led to it, the nearest first.
//!
//! A step has two sorts of causes: the step that has sent its input, and the earlier steps that have made the
//! state of its node. Much of that state cannot be seen, so the latest step of each kind stands for it. Each
//! link has a length, which grows with the frequency of the cause and with its age. So an election is nearer
//! than the hundredth append. The lengths were tuned on the failures in `benches/bugs/failures`.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::analysis::{Analysis, Role};
use super::contrast::FEW;
use super::steps::{HandlerStep, Influence, Steps};
use super::timeline::{Event, Note};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;

/// Maximum number of steps that are visited.
const MAX_STEPS: usize = 200;
/// Maximum distance of a shown event. A small failure gets a small diagram, whatever room there is.
const MAX_DISTANCE: u32 = 24;
/// The length of the link from a message to the step that has sent it. A direct chain comes before all else.
const SENT: u32 = 1;
/// The length of the shortest link to an earlier step of the same node, and the unit of other additions.
const EARLIER: u32 = 3;

/// A step, by its index, with its distance from a later one or from the failure.
pub(super) type Link = (usize, u32);

/// Returns the length that a number of alike or later events adds: two for each doubling.
fn weigh(count: usize) -> u32 {
    (count as u64).max(1).saturating_pow(2).ilog2()
}

/// Returns the positions of the inputs and notes of the steps that have led to the failure, the nearest
/// first.
pub(super) fn rank_causes(analysis: &Analysis<'_>, steps: &Steps) -> Vec<usize> {
    let note_counts = count_notes(analysis);
    let mut events = Vec::new();
    for (index, distance) in walk_back(steps, list_starts(analysis, steps)) {
        let step = &steps.list[index];
        if distance == 0 || !is_unrelated(analysis, step) {
            events.extend(list_events(analysis, step, distance, &note_counts));
        }
    }

    events.retain(|(distance, _)| *distance <= MAX_DISTANCE);
    events.sort_by_key(|(distance, _)| *distance);
    events.into_iter().map(|(_, position)| position).collect()
}

/// Counts the notes of the run by their outline.
fn count_notes(analysis: &Analysis<'_>) -> IndexMap<u64, usize> {
    let mut counts = IndexMap::default();
    for (position, entry) in analysis.entries.iter().enumerate() {
        if matches!(entry.event, Event::Note(..)) {
            *counts.entry(analysis.texts.at(position).outline).or_default() += 1;
        }
    }
    counts
}

/// Returns the distance and the position of each event that can show a step at this distance from the
/// failure.
fn list_events(
    analysis: &Analysis<'_>,
    step: &HandlerStep,
    distance: u32,
    note_counts: &IndexMap<u64, usize>,
) -> Vec<(u32, usize)> {
    let Analysis { entries, texts, .. } = analysis;
    let mut events = Vec::new();
    for &effect in &step.effects {
        if matches!(entries[effect].event, Event::Note(..)) {
            events.push((distance + weigh(note_counts[&texts.at(effect).outline]), effect));
        }
    }

    // What else the failing step has sent is no cause, but says what it was doing.
    if distance == 0 {
        for &effect in &step.effects {
            if entries[effect].event.is_message() {
                events.push((MAX_DISTANCE / 2, effect));
            }
        }
    }

    if let Some(input) = step.input {
        let is_timer = matches!(entries[input].event, Event::Note(_, Note::Timer));
        if !is_timer || distance == 0 {
            events.push((distance, input));
        } else if !entries[input].changes.is_empty() {
            // The messages of a timer usually say what it has changed.
            let penalty = if step.effects.is_empty() { 0 } else { 2 * EARLIER };
            events.push((distance + penalty, input));
        }
    }
    events
}

/// Returns the nearest steps with their distances, by Dijkstra's algorithm. Of equal ones, the later leads.
fn walk_back(steps: &Steps, starts: Vec<Link>) -> IndexMap<usize, u32> {
    let mut queue: BinaryHeap<_> =
        starts.into_iter().map(|(index, length)| (Reverse(length), index)).collect();
    let mut distances = IndexMap::default();
    while distances.len() < MAX_STEPS
        && let Some((Reverse(distance), index)) = queue.pop()
    {
        if !distances.contains_key(&index) {
            distances.insert(index, distance);
            for (cause, length) in list_causes(steps, index) {
                queue.push((Reverse(distance + length), cause));
            }
        }
    }
    distances
}

/// Returns the direct causes of a step. The one that has sent its input comes first.
pub(super) fn list_causes(steps: &Steps, index: usize) -> Vec<Link> {
    let step = &steps.list[index];
    let mut causes = Vec::new();
    if let Some(sender) = step.sender {
        // Otherwise an endless exchange of the same two messages would fill the diagram.
        let is_echo = steps.list[sender].is_routine && steps.list[sender].sender.is_some();
        causes.push((sender, if is_echo { SENT + EARLIER } else { SENT }));
    }

    if !step.is_drop {
        causes.extend(list_earlier(steps, step.node, index));
    }
    causes
}

/// Returns the steps that have made the state which a node has before the step at `index`.
fn list_earlier(steps: &Steps, node: NodeId, index: usize) -> Vec<Link> {
    let mut links = Vec::new();
    for (cause, age) in steps.list_latest(node, index) {
        let step = &steps.list[cause];
        let base = match step.influence {
            Influence::Changes => EARLIER,
            Influence::Acts => 2 * EARLIER,
            Influence::Unseen => 3 * EARLIER,
        };
        links.push((cause, base + weigh(step.frequency) + weigh(1 + age)));
    }
    links
}

/// Returns the steps at which the failure shows, or may have begun.
fn list_starts(analysis: &Analysis<'_>, steps: &Steps) -> Vec<Link> {
    let cited = analysis.requests.iter().filter(|request| request.role >= Role::Cited);
    let symptoms = cited.filter_map(|request| request.end).chain(analysis.fatal_line);
    let failing =
        symptoms.filter_map(|effect| steps.find_by_effect(effect)).chain(find_failing_step(analysis, steps));
    let mut starts: Vec<Link> = failing.map(|step| (step, 0)).collect();

    let arrivals = analysis.arrivals.iter().filter_map(|arrival| steps.find_by_input(*arrival));
    for step in arrivals.chain(list_replies(analysis, steps)) {
        starts.push((step, EARLIER));
    }

    starts.extend(list_setbacks(analysis, steps));
    starts.extend(list_last_steps(analysis, steps));
    starts
}

/// Returns the steps that take something back. The damage may show much later, when their node has taken many
/// other steps.
fn list_setbacks(analysis: &Analysis<'_>, steps: &Steps) -> Vec<Link> {
    let mut links = Vec::new();
    for (index, step) in steps.list.iter().enumerate() {
        let Some(input) = step.input else { continue };
        let setbacks = analysis.entries[input].changes.iter().filter(|change| change.is_setback);
        if let Some(count) = setbacks.map(|change| analysis.change_counts[&change.kind]).min() {
            links.push((index, EARLIER + weigh(count)));
        }
    }
    links
}

/// Returns the steps that have made the last state of each node. The failure may be in any of them: there are
/// two leaders, or a sender has given up.
fn list_last_steps(analysis: &Analysis<'_>, steps: &Steps) -> Vec<Link> {
    let Analysis { focus, cluster, .. } = analysis;
    let is_about_a_moment = focus.offending.is_some_and(|offending| !focus.cited[offending].is_final)
        && focus.values.is_empty()
        && analysis.first_unanswered().is_none();

    let concerned = &focus.nodes[..focus.nodes.len().min(2)];
    let nodes: IndexSet<&NodeId> = concerned.iter().chain(cluster).collect();

    let mut links = Vec::new();
    for node in nodes {
        let mut distance = if is_about_a_moment { 2 * EARLIER } else { 0 };
        if !concerned.contains(node) {
            distance += weigh(cluster.len() - 1);
        }
        for (step, length) in list_earlier(steps, *node, steps.list.len()) {
            links.push((step, distance + length));
        }
    }
    links
}

/// Returns the steps that get the replies of the node which lacks a value: those to its last copies, and to
/// the first messages that come without it. Such a reply is usually why nobody sends the value again.
fn list_replies(analysis: &Analysis<'_>, steps: &Steps) -> Vec<usize> {
    if analysis.values.is_empty() {
        return Vec::new();
    }

    let mut to_copies = Vec::new();
    let mut to_others = Vec::new();
    for step in steps.list.iter().filter(|step| analysis.focus.nodes.first() == Some(&step.node)) {
        let Some(input) = step.input else { continue };
        let sender = analysis.entries[input].event.actor();
        let receivers = step.effects.iter().filter_map(|effect| steps.find_by_input(*effect));
        let replies = receivers.filter(|reply| Some(steps.list[*reply].node) == sender);

        if analysis.has_mention(input) {
            to_copies.extend(replies);
        } else if analysis.withholds_value(input) {
            to_others.extend(replies);
        }
    }

    to_copies.into_iter().rev().take(FEW).chain(to_others.into_iter().take(FEW)).collect()
}

/// Returns whether nothing ties a step to the failure.
///
/// That holds for a request that does not matter, if it leaves no trace at other nodes or in the state. If a
/// value is lost, it holds for all that such a request causes, and for a heartbeat that gets no reaction.
fn is_unrelated(analysis: &Analysis<'_>, step: &HandlerStep) -> bool {
    let Analysis { entries, origins, requests, .. } = analysis;
    let Some(input) = step.input else { return false };
    let request = analysis.find_request(origins[input].chain);
    let serves_other_request = request.is_some_and(|index| requests[index].role == Role::Other);

    if analysis.values.is_empty() {
        let has_message = step.effects.iter().any(|effect| entries[*effect].event.is_message());
        let is_request = matches!(entries[input].event, Event::Arrives { .. });
        return serves_other_request && is_request && !has_message && step.influence != Influence::Changes;
    }

    let is_heartbeat = analysis.repeats.is_on_schedule(input) && analysis.lacks_values(input);
    serves_other_request || (is_heartbeat && step.influence == Influence::Unseen)
}

/// Returns the step that has broken an invariant, has panicked, or has emitted a wrong event.
fn find_failing_step(analysis: &Analysis<'_>, steps: &Steps) -> Option<usize> {
    let focus = analysis.focus;
    let (Some(_), Some(&offender), Some(until)) = (&focus.problem, focus.nodes.first(), focus.until) else {
        return None;
    };
    steps.list.iter().rposition(|step| step.node == offender && step.at == until && !step.is_drop)
}
