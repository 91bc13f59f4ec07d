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

/// Returns the length that a link gains from a count of similar or later events: two for each doubling.
/// For example, 1 gives 0, 2 gives 2, and 8 gives 6.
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
        // A step at distance 0 shows the failure itself, so it is always kept.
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

/// Returns the events that can show a step in a diagram, each as its distance and its position.
/// `distance` is that of the step from the failure. Its input has the same distance, and a note is the
/// farther the more often the run has it. A timer is listed only if it changes the state or is the failing
/// step.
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

    // The messages of the failing step are no causes, but say what it was doing. They get a middle distance.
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
            // A timer with effects is put farther away, because its messages usually say what it has changed.
            let penalty = if step.effects.is_empty() { 0 } else { 2 * EARLIER };
            events.push((distance + penalty, input));
        }
    }
    events
}

/// Returns the indices of the `MAX_STEPS` steps nearest to the failure, each with its distance.
/// This is Dijkstra's algorithm from `starts` along the links to causes. Of two steps at the same distance,
/// the later one is visited first.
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

/// Returns the direct causes of a step: first the step that has sent its input, then earlier ones of its
/// node.
/// A dropped message has only the first, because the state of its receiver plays no part.
pub(super) fn list_causes(steps: &Steps, index: usize) -> Vec<Link> {
    let step = &steps.list[index];
    let mut causes = Vec::new();
    if let Some(sender) = step.sender {
        // A routine reply gets a longer link. Otherwise an endless exchange of the same two messages would
        // fill the diagram.
        let is_echo = steps.list[sender].is_routine && steps.list[sender].sender.is_some();
        causes.push((sender, if is_echo { SENT + EARLIER } else { SENT }));
    }

    if let Some(callee) = step.callee.filter(|callee| step.sender != Some(*callee)) {
        causes.push((callee, SENT));
    }

    if !step.is_drop {
        causes.extend(list_earlier(steps, step.node, index));
    }
    causes
}

/// Returns the steps that have made the state which a node has before the step at `index`.
/// The link to such a step is the shorter the more visible its influence, the rarer its kind and the more
/// recent it is.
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

/// Returns the steps from which the search for causes starts, each with its initial distance.
/// The steps at which the failure shows have distance 0. Those at which it may have begun are farther.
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

/// Returns the steps that take something back in the state, as when a number falls or an item is lost.
/// The rarer such a change is, the nearer its step. Age does not count, because the damage may show much
/// later, when the node has taken many other steps.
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
    // If the failure is one wrong answer during the load, and neither a followed value nor a hang, the last
    // states start farther away.
    let is_about_a_moment = focus.offending.is_some_and(|offending| !focus.cited[offending].is_final)
        && focus.values.is_empty()
        && analysis.first_unanswered().is_none();

    // Nodes other than the first two of the evidence are the farther the larger the cluster is.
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

/// Returns the steps in which other nodes get replies from the offending node, if values are followed.
/// These are its replies to the last few messages that carry a value, and to the first few that withhold one.
/// Such a reply is usually why no node sends the value again.
fn list_replies(analysis: &Analysis<'_>, steps: &Steps) -> Vec<usize> {
    if analysis.values.is_empty() {
        return Vec::new();
    }

    let mut replies_to_carriers = Vec::new();
    let mut replies_to_withholders = Vec::new();
    for step in steps.list.iter().filter(|step| analysis.focus.nodes.first() == Some(&step.node)) {
        let Some(input) = step.input else { continue };
        let sender = analysis.entries[input].event.actor();
        let receiving_steps = step.effects.iter().filter_map(|effect| steps.find_by_input(*effect));
        let replies = receiving_steps.filter(|reply| Some(steps.list[*reply].node) == sender);

        if analysis.has_mention(input) {
            replies_to_carriers.extend(replies);
        } else if analysis.withholds_value(input) {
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
/// That is taken to be the last step of the offending node at the time of the violation. Returns `None` if
/// there is no such step, or if the outcome of a request shows the problem.
fn find_failing_step(analysis: &Analysis<'_>, steps: &Steps) -> Option<usize> {
    let focus = analysis.focus;
    let (Some(_), Some(&offender), Some(until)) = (&focus.problem, focus.nodes.first(), focus.until) else {
        return None;
    };
    steps.list.iter().rposition(|step| step.node == offender && step.at == until && !step.is_drop)
}
