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
use super::steps::{Influence, Step, Steps};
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
    let Analysis { entries, texts, .. } = analysis;
    let is_note = |position: &usize| matches!(entries[*position].event, Event::Note(..));
    let mut note_counts: IndexMap<u64, usize> = IndexMap::default();
    for position in (0..entries.len()).filter(is_note) {
        *note_counts.entry(texts.at(position).outline).or_default() += 1;
    }

    let mut events = Vec::new();
    for (index, distance) in walk_back(steps, list_starts(analysis, steps)) {
        let step = &steps.list[index];
        if distance > 0 && is_unrelated(analysis, step) {
            continue;
        }

        for note in step.effects.iter().copied().filter(is_note) {
            events.push((distance + weigh(note_counts[&texts.at(note).outline]), note));
        }

        // What else the failing step has sent is no cause, but says what it was doing.
        if distance == 0 {
            let is_message = |position: &&usize| matches!(entries[**position].event, Event::Message(..));
            events.extend(step.effects.iter().filter(is_message).map(|message| (MAX_DISTANCE / 2, *message)));
        }

        let Some(input) = step.input else { continue };
        let is_timer = matches!(entries[input].event, Event::Note(_, Note::Timer));
        if !is_timer || distance == 0 {
            events.push((distance, input));
        } else if !entries[input].changes.is_empty() {
            // The messages of a timer usually say what it has changed.
            events.push((distance + if step.effects.is_empty() { 0 } else { 2 * EARLIER }, input));
        }
    }

    events.retain(|(distance, _)| *distance <= MAX_DISTANCE);
    events.sort_by_key(|(distance, _)| *distance);
    events.into_iter().map(|(_, position)| position).collect()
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
            let causes = list_causes(steps, index);
            queue.extend(causes.into_iter().map(|(cause, length)| (Reverse(distance + length), cause)));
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
    let to_link = |(cause, age): (usize, usize)| {
        let step = &steps.list[cause];
        let base = match step.influence {
            Influence::Changes => EARLIER,
            Influence::Acts => 2 * EARLIER,
            Influence::Unseen => 3 * EARLIER,
        };
        (cause, base + weigh(step.frequency) + weigh(1 + age))
    };
    steps.list_latest(node, index).map(to_link).collect()
}

/// Returns the steps at which the failure shows, or may have begun.
fn list_starts(analysis: &Analysis<'_>, steps: &Steps) -> Vec<Link> {
    let Analysis { entries, requests, focus, cluster, .. } = analysis;
    let responses =
        requests.iter().filter(|request| request.role >= Role::Cited).filter_map(|request| request.end);
    let effects = responses.chain(analysis.fatal_line).filter_map(|effect| steps.find_by_effect(effect));
    let mut starts: Vec<Link> =
        effects.chain(find_failing_step(analysis, steps)).map(|step| (step, 0)).collect();

    let arrivals = analysis.arrivals.iter().filter_map(|arrival| steps.find_by_input(*arrival));
    starts.extend(arrivals.map(|step| (step, EARLIER)));

    starts.extend(list_replies(analysis, steps).into_iter().map(|step| (step, EARLIER)));

    // The damage of a setback may show much later, when its node has taken many other steps.
    for (index, step) in steps.list.iter().enumerate() {
        let changes = step.input.iter().flat_map(|input| &entries[*input].changes);
        let counts =
            changes.filter(|change| change.is_setback).map(|change| analysis.change_counts[&change.kind]);
        starts.extend(counts.min().map(|count| (index, EARLIER + weigh(count))));
    }

    // The failure may be in the last state of any node: there are two leaders, or a sender has given up.
    let is_about_a_moment = focus.offending.is_some_and(|offending| !focus.cited[offending].is_final)
        && focus.values.is_empty()
        && analysis.first_unanswered().is_none();

    let concerned = &focus.nodes[..focus.nodes.len().min(2)];
    for node in concerned.iter().chain(cluster).collect::<IndexSet<_>>() {
        let mut distance = if is_about_a_moment { 2 * EARLIER } else { 0 };
        if !concerned.contains(node) {
            distance += weigh(cluster.len() - 1);
        }
        let latest = list_earlier(steps, *node, steps.list.len());
        starts.extend(latest.into_iter().map(|(step, length)| (step, distance + length)));
    }
    starts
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
fn is_unrelated(analysis: &Analysis<'_>, step: &Step) -> bool {
    let Analysis { entries, origins, requests, .. } = analysis;
    let Some(input) = step.input else { return false };
    let request = requests.binary_search_by_key(&origins[input].chain, |request| request.invoke);
    let serves_other_request = request.is_ok_and(|index| requests[index].role == Role::Other);
    if analysis.values.is_empty() {
        let has_message =
            step.effects.iter().any(|effect| matches!(entries[*effect].event, Event::Message(..)));
        let is_request = matches!(entries[input].event, Event::Arrives { .. });
        return serves_other_request && is_request && !has_message && step.influence != Influence::Changes;
    }

    let is_heartbeat = analysis.repeats.is_on_schedule(input) && analysis.lacks_values(input);
    serves_other_request || (is_heartbeat && step.influence == Influence::Unseen)
}

/// Returns the step that has broken an invariant, has panicked, or has emitted a wrong event.
fn find_failing_step(analysis: &Analysis<'_>, steps: &Steps) -> Option<usize> {
    let focus = analysis.focus;
    focus.problem.as_ref()?;
    steps.list.iter().rposition(|step| {
        focus.nodes.first() == Some(&step.node) && !step.is_drop && Some(step.at) == focus.until
    })
}
