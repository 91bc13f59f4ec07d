//! The faults with which the first run of a cycle opens: those that most often break a real application.
//!
//! A costly system may get no other run. So each role that stores data is killed and loses power right after
//! a write of each type, and each action is followed by a power loss.

use rumormill_engine::scenario::system::roles_of;
use rumormill_engine::sim::script::effect::{Absence, Effect, Target};
use rumormill_engine::sim::script::{Cue, Line, scale};
use rumormill_engine::sim::step::log::UsualTask;
use rumormill_engine::sim::step::{StepEvent, TaskClass};
use rumormill_engine::workload::ReadOrWrite;
use rumormill_node::id::NodeId;
use rumormill_node::rng::Stream;

use super::pairs::Aim;
use crate::campaign::strategies::restarts::to_action_line;

/// Maximum number of types of writes, and of actions, that get these faults. A run has no time for more.
const MAX_TYPES: usize = 6;

/// The number of power losses that a single type of write or a single action gets, and that several share.
/// What was not synced may survive one.
const POWER_LOSS_COUNT: usize = 3;

/// The length of the outages, in units.
const OUTAGE_UNITS: f64 = 0.01;

/// Returns the lines, each of which is a round of its own.
pub(super) fn list_lines(aim: &Aim<'_>, tasks: &[UsualTask], stream: &mut Stream) -> Vec<Line> {
    let has = |absence| aim.absences.contains(&absence);
    let to_outage = |cue, absence, node| {
        Line::new(cue, Effect::Absence(absence), Target::Node(node), scale(aim.unit, OUTAGE_UNITS))
    };

    // Replicas would bring back what one of them has lost.
    let power_loss = [Absence::CrashOfRole, Absence::Crash].into_iter().find(|absence| has(*absence));
    let kill = has(Absence::Kill).then_some(Absence::Kill);
    let count_repeats = |item_count: usize| (POWER_LOSS_COUNT / item_count.max(1)).max(1);

    let mut lines = Vec::new();
    let cues = list_acknowledgements(tasks);
    let power_losses = power_loss.into_iter().cycle().take(count_repeats(cues.len()));
    let outages: Vec<_> = kill.into_iter().chain(power_losses).collect();

    for nodes in list_storing_roles(aim, tasks) {
        for cue in &cues {
            lines.extend(
                outages.iter().map(|outage| to_outage(cue.clone(), *outage, stream.pick_one(&nodes))),
            );
        }
    }

    let actions = stream.pick_many(aim.actions.clone(), aim.actions.len().min(MAX_TYPES));
    for (name, nodes) in actions.iter().cycle().take(actions.len() * count_repeats(actions.len())) {
        let node = stream.pick_one(nodes);
        lines.push(to_action_line(Cue::Now, name, node));
        lines.extend(power_loss.or(kill).map(|outage| to_outage(Cue::Now, outage, node)));
    }
    lines
}

/// Returns the nodes of each role that has used its disk without faults.
/// If none has, any may keep data that it has not written yet.
fn list_storing_roles(aim: &Aim<'_>, tasks: &[UsualTask]) -> Vec<Vec<NodeId>> {
    let roles = roles_of(aim.scenario);
    let all = roles.divide(aim.scope.nodes.iter());
    let is_storing = |nodes: &Vec<NodeId>| {
        let mut steps = tasks.iter().flat_map(|task| &task.steps);
        steps.any(|(step, _)| step.uses_disk() && roles.name_of(step.node) == roles.name_of(nodes[0]))
    };
    if all.iter().any(is_storing) { all.into_iter().filter(is_storing).collect() } else { all }
}

/// Returns the cue of the response to each type of write, first of those that use a disk.
/// Without any write, the faults come at once.
fn list_acknowledgements(tasks: &[UsualTask]) -> Vec<Cue> {
    let mut tasks: Vec<_> = tasks.iter().collect();
    tasks.sort_by_key(|task| !task.steps.iter().any(|(step, _)| step.uses_disk()));

    let mut cues = Vec::new();
    for task in tasks {
        let response = task.steps.iter().position(|(step, _)| {
            step.class == TaskClass::Request(ReadOrWrite::Changes)
                && matches!(step.event, StepEvent::Response(_))
        });
        cues.extend(response.map(|index| Cue::At(task.to_anchor(index))));
    }

    cues.truncate(MAX_TYPES);
    if cues.is_empty() { vec![Cue::Now] } else { cues }
}
