//! Goes back from a failure to the steps that have led to it, the nearest first.
//! This module decides where that search starts, and which events of a step are worth a row.
//!
//! It starts at the failing steps, and also at the last state of each node, because there may be two leaders,
//! or a sender may have given up. Replies to dropped calls count less the more a run has, because a quorum
//! ignores replies all the time.

use std::cmp::Reverse;

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;

use super::Absence;
use super::SMALL_CLUSTER;
use super::events::Events;
use super::events::contrast::FEW;
use super::events::indices::Position;
use super::events::repeats::Series;
use super::events::requests::Role;
use super::timeline::{Event, Note};

mod absence;
mod bursts;
pub(crate) mod cause_graph;
mod lost_state;
mod steady_state;
mod wrong_state;

use absence::list_chances;
use bursts::find_bursts;
use cause_graph::links::{EARLIER, Link, list_earlier, walk_back, weigh};
use cause_graph::{CauseGraph, HandlerStep, Influence, StepId};
use lost_state::list_sent_from_lost_state;
use steady_state::SteadyState;
use wrong_state::list_last_writers;

/// Maximum distance of a shown event. A small failure gets a small diagram, whatever room there is.
const MAX_DISTANCE: u32 = 24;
/// Maximum distance of a step for which a diagram says that it takes a rare path of the simulator.
const MAX_OWN_PATH_DISTANCE: u32 = 3 * EARLIER;
/// Maximum number of messages that show what a cluster keeps repeating.
const MAX_ROUND: usize = 8;

/// The events that matter for a failure.
pub struct Ranking {
    /// The events that show what has not happened, the most telling first.
    pub(super) absence: Vec<Position>,
    /// The events that have led to the failure, the nearest first.
    pub(super) causes: Vec<Position>,
    /// All series of repeats, split so that each of those events can have a row.
    pub(super) series: Vec<Series>,
    /// For each message or arrival of a request that shares the row of its burst: the first one of that row.
    pub(super) bursts: IndexMap<Position, Position>,
}

impl Ranking {
    /// Ranks the events that have led to a failure, and those that show what has not happened.
    pub fn new(events: &Events<'_>) -> Ranking {
        let graph = CauseGraph::new(events);
        let steady = events.focus.absence.map(|_| SteadyState::new(events, &graph));

        // If something has not happened, the last chances and changes say why. A round of messages shows what
        // the cluster does instead.
        let mut leads = list_chances(events, &graph);
        let mut round = Vec::new();
        if let Some(steady) = &steady {
            leads.extend(list_last_changes(events, steady));
            round = choose_round(events, steady);
        }
        let absence = rank_absence(events, &leads, &round);

        // A distant cause that only copies a message of the round adds nothing.
        let mut causes = rank_causes(events, &graph, &leads, steady.as_ref());
        causes.retain(|(distance, cause)| {
            *distance < 2 * EARLIER || !round.iter().any(|message| is_idle_copy(events, *cause, *message))
        });

        let stale_reads = list_stale_reads(events, &causes);
        causes.extend(&stale_reads);
        causes.extend(list_pivots(events, &graph));
        causes.sort_by_key(|(distance, _)| *distance);
        let bursts = fold_bursts(events, &absence, &mut causes);

        // Each ranked event must be able to have a row, so it is split from its series.
        let singles = bursts.keys().copied().chain(stale_reads.iter().map(|(_, note)| *note)).collect();
        let mut series = split_series(events, &with_copies(events, &graph, &absence), &causes, singles);

        // A series that keeps repeating has no count. In a livelock, it would only count the kept messages.
        let repeated = if events.focus.is_livelock() { &absence } else { &round };
        let mut repeating = with_copies(events, &graph, repeated);
        repeating.retain(|message| steady.as_ref().is_some_and(|steady| steady.keeps_repeating(*message)));
        for series in &mut series {
            series.keeps_repeating = repeating.contains(&series.position);
        }

        Ranking { absence, causes: causes.into_iter().map(|(_, cause)| cause).collect(), series, bursts }
    }
}

/// Returns the events that matter whatever their age and their request, each with its distance.
/// These are the last changes of the wrong state, the messages from lost state, and the ignored replies. Each
/// comes with the few inputs that have led to it.
fn list_pivots(events: &Events<'_>, graph: &CauseGraph) -> Vec<(u32, Position)> {
    let Events { entries, remarks, .. } = events;
    let failing = find_failing_step(events, graph).and_then(|step| graph.steps[step].input);
    let writers = list_last_writers(events, failing);
    let from_lost_state = list_sent_from_lost_state(events, graph);
    let positions = (0..entries.len()).rev().map(Position);
    let ignored: Vec<Position> =
        positions.filter(|reply| remarks.is_ignored_reply(&entries[*reply])).collect();

    // The more there are of a sort, the less each says: a quorum ignores replies all the time.
    let mut pivots: Vec<(u32, Position)> = (1..).step_by(EARLIER as usize).zip(writers).collect();
    pivots.extend(from_lost_state.iter().map(|message| (EARLIER + weigh(from_lost_state.len()), *message)));
    pivots.extend(ignored.iter().take(FEW).map(|reply| (EARLIER + weigh(ignored.len()), *reply)));

    let mut ranked = pivots.clone();
    for (distance, pivot) in pivots {
        let chain = std::iter::successors(graph.find_step(pivot), |step| {
            graph.steps[*step].callee.or(graph.steps[*step].sender)
        });
        let inputs = chain.take(FEW).filter_map(|step| graph.steps[step].input);
        ranked.extend(
            (distance..)
                .zip(inputs.filter(|input| !matches!(entries[*input].event, Event::Note(_, Note::Timer)))),
        );
    }
    ranked
}

/// Returns the events that show what has not happened, the most telling first.
/// The `leads` come before the `round`, except that a lack of progress shows best in the round.
fn rank_absence(events: &Events<'_>, leads: &[Position], round: &[Position]) -> Vec<Position> {
    let mut absence = Vec::new();
    if events.focus.absence == Some(Absence::Progress) {
        absence.extend(round.iter().take(2).chain(leads.first()).chain(round));
    }
    absence.extend(leads.iter().chain(round));
    absence
}

/// Returns a few stale answers of stores, each with its question and the write that it has missed, and with
/// their distance. They are the nearest among the `causes`, or else the last ones that a main node has got.
fn list_stale_reads(events: &Events<'_>, causes: &[(u32, Position)]) -> Vec<(u32, Position)> {
    let Events { entries, remarks, focus, .. } = events;
    let main_nodes = focus.list_main_nodes();
    let at_main_nodes = (0..entries.len()).rev().map(Position).filter(|position| {
        entries[*position].event.receiver().is_some_and(|node| main_nodes.contains(&node))
    });

    let positions = causes.iter().map(|(_, cause)| *cause).chain(at_main_nodes);
    let answers: IndexSet<Position> =
        positions.filter(|answer| remarks.is_stale(&entries[*answer])).collect();

    // Each further answer is two steps farther away.
    let mut ranked = Vec::new();
    for (distance, answer) in (EARLIER..).step_by(2 * EARLIER as usize).zip(answers).take(FEW) {
        ranked.push((distance, answer));
        ranked.extend(events.list_related(answer).into_iter().map(|related| (distance, related)));
    }
    ranked
}

/// Returns the events that [share the row of a burst](Ranking::bursts), and ranks each such row directly
/// after the nearest cause in its burst. That cause keeps its own row, as does all that shows the failure.
fn fold_bursts(
    events: &Events<'_>,
    absence: &[Position],
    causes: &mut Vec<(u32, Position)>,
) -> IndexMap<Position, Position> {
    let direct = causes.iter().filter(|(distance, _)| *distance <= EARLIER).map(|(_, cause)| *cause);
    let mut singles: IndexSet<Position> =
        direct.chain(absence.iter().chain(&events.deviated).copied()).collect();
    singles.extend(
        events
            .requests
            .iter()
            .filter(|request| request.role > Role::Other)
            .filter_map(|request| request.arrival),
    );

    let mut folded = IndexMap::default();
    for mut burst in find_bursts(events) {
        let nearest = causes.iter().position(|(_, cause)| burst.binary_search(cause).is_ok());
        singles.extend(nearest.map(|index| causes[index].1));
        burst.retain(|member| !singles.contains(member) && !events.has_mention(*member));
        if burst.len() < FEW {
            continue;
        }

        folded.extend(burst.iter().map(|member| (*member, burst[0])));
        if let Some(index) = nearest {
            causes.insert(index + 1, (causes[index].0, burst[0]));
        }
    }
    folded
}

/// Returns whether a message changes nothing, and has the text, the sender and the receiver of another one.
fn is_idle_copy(events: &Events<'_>, message: Position, other: Position) -> bool {
    let Events { entries, texts, .. } = events;
    entries[message].changes.is_empty()
        && texts.at(message).hash == texts.at(other).hash
        && entries[message].event.actor() == entries[other].event.actor()
        && entries[message].event.receiver() == entries[other].event.receiver()
}

/// Returns the last events that changed something at the nodes of an absence.
/// If it is known which value is missing there are none, because they would be about other values.
fn list_last_changes(events: &Events<'_>, steady: &SteadyState<'_>) -> Vec<Position> {
    if !events.followed.values.is_empty() {
        return Vec::new();
    }

    let nodes = list_nodes(events).into_iter().take(SMALL_CLUSTER);
    let mut changes: Vec<Position> = nodes.flat_map(|node| steady.list_last_changes(node)).collect();
    changes.sort_by_key(|position| Reverse(*position));
    changes.truncate(2 * FEW);
    changes
}

/// Returns the nodes whose last states may explain the failure, the main ones first.
/// If it is known which value is missing, its copies show the part of the others.
fn list_nodes(events: &Events<'_>) -> IndexSet<NodeId> {
    let mut nodes: IndexSet<NodeId> = events.focus.list_main_nodes().into_iter().collect();
    if events.focus.absence.is_none() || events.followed.values.is_empty() {
        nodes.extend(&events.cluster);
    }
    nodes
}

/// Adds to each message its copies for other receivers, which can share its row.
fn with_copies(events: &Events<'_>, graph: &CauseGraph, positions: &[Position]) -> Vec<Position> {
    let mut all = positions.to_vec();
    for &position in positions {
        let effects = graph.find_by_effect(position).map_or(&[][..], |step| &graph.steps[step].effects);
        all.extend(
            effects.iter().filter(|effect| events.texts.at(**effect).hash == events.texts.at(position).hash),
        );
    }
    all
}

/// Returns one round of what repeats in the end. Without progress that is the round of the whole cluster.
/// Otherwise it is that between the two main nodes, or else that of the offending one.
fn choose_round(events: &Events<'_>, steady: &SteadyState<'_>) -> Vec<Position> {
    if events.focus.absence == Some(Absence::Progress) {
        return steady.list_round(&[]).into_iter().take(MAX_ROUND).collect();
    }

    // A value that has reached both was not lost in their exchanges.
    let nodes = events.focus.list_main_nodes();
    if !events.followed.values.is_empty()
        && nodes.iter().all(|node| events.followed.holders.contains_key(node))
    {
        return Vec::new();
    }

    let mut rounds = (1..=nodes.len()).rev().map(|count| steady.list_round(&nodes[..count]));
    rounds.find(|round| !round.is_empty()).into_iter().flatten().take(MAX_ROUND / 2).collect()
}

/// Splits the series of repeats so that each of these messages begins a series, and so a row.
/// A shared row would fold numbers into a range. So a repeat with other numbers begins a series, too, if the
/// event shows the absence, leads directly to the failure or serves a request. Each of the `singles` is a
/// series of its own, as for the row of a burst, which counts its messages itself.
fn split_series(
    events: &Events<'_>,
    absence: &[Position],
    causes: &[(u32, Position)],
    singles: Vec<Position>,
) -> Vec<Series> {
    let Events { entries, repeats, texts, .. } = events;
    let messages = causes.iter().copied().filter(|(_, cause)| entries[*cause].event.is_message());

    let mut firsts = IndexSet::default();
    for (distance, position) in absence.iter().copied().map(|position| (0, position)).chain(messages) {
        firsts.insert(position);
        if distance <= EARLIER || events.request_behind(position).is_some() {
            let mut later = std::iter::successors(Some(position), |position| repeats.find_next(*position));
            firsts.extend(later.find(|next| texts.at(*next).hash != texts.at(position).hash));
        }
    }

    firsts.extend(&singles);
    firsts.extend(singles.into_iter().filter_map(|single| repeats.find_next(single)));
    repeats.split_at(&firsts)
}

/// Returns the inputs and notes of the steps that have led to the failure or to the events at `leads`, each
/// with its distance, the nearest first.
fn rank_causes(
    events: &Events<'_>,
    graph: &CauseGraph,
    leads: &[Position],
    steady: Option<&SteadyState<'_>>,
) -> Vec<(u32, Position)> {
    let note_counts = count_notes(events);
    let mut ranked = Vec::new();
    for (index, distance) in walk_back(graph, list_starts(events, graph, leads)) {
        let step = &graph.steps[index];
        // One round stands for all repeats, except one that has directly caused a lead.
        let is_repeat = steady.is_some_and(|steady| steady.is_repeat(index))
            && step.sender.is_some()
            && !step.effects.iter().any(|effect| leads.contains(effect));
        // A step at distance 0 shows the failure itself.
        if !is_repeat && (distance == 0 || !is_unrelated(events, step)) {
            ranked.extend(list_events(events, step, distance, &note_counts));
        }
    }

    ranked.retain(|(distance, _)| *distance <= MAX_DISTANCE);
    ranked.sort_by_key(|(distance, _)| *distance);

    // Shrinking removes the rare paths that a failure does not need, but a run takes the others all the time.
    // So only the few nearest notes of them stay.
    let mut paths = IndexSet::default();
    ranked.retain(|(distance, cause)| {
        let is_own_path = matches!(events.entries[*cause].event, Event::Note(_, Note::OwnPath));
        !is_own_path || (*distance <= MAX_OWN_PATH_DISTANCE && paths.len() < FEW && paths.insert(*cause))
    });
    ranked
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
        match entries[effect].event {
            Event::Note(_, Note::OwnPath) => ranked.push((distance, effect)),
            Event::Note(..) => {
                ranked.push((distance + weigh(note_counts[&texts.at(effect).outline]), effect))
            }
            _ => {}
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
        if is_timer {
            ranked.extend(find_postponement(events, input).map(|note| (distance, note)));
        }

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

/// Returns the note of a rare path that may have postponed the work of a timer: the last one at its node
/// since the previous timer.
fn find_postponement(events: &Events<'_>, timer: Position) -> Option<Position> {
    let node = events.entries[timer].event.actor();
    for (position, entry) in Position::enumerate(&events.entries[..timer.0]).rev() {
        match entry.event {
            Event::Note(other, Note::OwnPath) if Some(other) == node => return Some(position),
            Event::Note(other, Note::Timer) if Some(other) == node => return None,
            _ => {}
        }
    }
    None
}

/// Returns the steps from which the search for causes starts, each with its initial distance.
/// The steps at which the failure shows have distance 0. Those at which it may have begun are farther.
fn list_starts(events: &Events<'_>, graph: &CauseGraph, leads: &[Position]) -> Vec<Link> {
    let mut starts: Vec<Link> = Vec::new();
    for request in events.requests.iter().filter(|request| request.role >= Role::Cited) {
        // An earlier success only proves that there was progress.
        let is_premise = events.focus.absence == Some(Absence::Progress) && request.role == Role::Cited;
        let step = request.end.and_then(|end| graph.find_by_effect(end));
        starts.extend(step.map(|step| (step, if is_premise { MAX_DISTANCE } else { 0 })));
    }

    let fatal_step = events.fatal_line.and_then(|line| graph.find_by_effect(line));
    starts.extend(fatal_step.into_iter().chain(find_failing_step(events, graph)).map(|step| (step, 0)));

    for &lead in leads {
        starts.extend(graph.find_step(lead).map(|step| (step, EARLIER)));
    }
    // Shrinking keeps only the deviations that the failure needs.
    for step in events.deviated.iter().filter_map(|message| graph.find_by_input(*message)) {
        starts.push((step, EARLIER + weigh(events.deviated.len())));
    }
    // A message that is overtaken and never arrives leaves a gap, even if those after it look like repeats.
    let missing = events.overtaken.iter().filter(|message| events.entries[**message].event.is_in_flight());
    for step in missing.filter_map(|message| graph.find_by_input(*message)) {
        starts.push((step, MAX_DISTANCE / 2 + weigh(events.overtaken.len())));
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

    // Nodes other than the main ones are the farther the larger the cluster is.
    let concerned = focus.list_main_nodes();
    let mut links = Vec::new();
    for node in &list_nodes(events) {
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

/// Returns whether values are followed, and nothing ties a step to them. Such a step serves a request with no
/// role in the failure, or gets a heartbeat without those values and does not react.
fn is_unrelated(events: &Events<'_>, step: &HandlerStep) -> bool {
    if events.followed.values.is_empty() {
        return false;
    }

    let Some(input) = step.input else { return false };
    let request = events.find_request(events.origins[input].chain);
    let serves_other_request = request.is_some_and(|index| events.requests[index].role == Role::Other);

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
