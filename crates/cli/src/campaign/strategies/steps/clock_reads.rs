//! A step of the wall clock after each read of it. Two reads that should agree are rarely far apart in time,
//! so a step at a random moment does not come between them.

use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::fault::machine::ClockStep;
use rumormill_engine::sim::script::effect::{Effect, Target};
use rumormill_engine::sim::script::{Cue, Line, scale};
use rumormill_engine::sim::step::log::UsualTask;
use rumormill_engine::sim::step::{StepEvent, TaskClass};
use rumormill_node::id::NodeId;
use rumormill_node::rng::Stream;
use rumormill_node::time::{Offset, Span};

use super::pairs::Aim;
use crate::campaign::strategy_parts::planner::Planner;

/// The size of a small step, and the bounds of a large one, in seconds.
/// Large ones differ, because what an earlier trial has left for its hour may hide a bug.
const SMALL_SECONDS: i64 = 2;
const LARGE_SECONDS: [i64; 2] = [3_600, 9 * 3_600];

/// One in this many steps is small.
const SMALL_SHARE: u64 = 4;

/// The time for which the clock stays wrong, in units.
const UNITS: f64 = 1.25;

/// One read of the wall clock in a usual task.
#[derive(Clone, Debug)]
pub(super) struct ClockRead {
    /// The names of its task and its step.
    pub(super) names: [String; 2],
    node: NodeId,
    /// What begins the fault, how many reads of the node follow that up to this one, and how long they take.
    cue: Cue,
    count: u32,
    delay: Span,
}

/// Returns the reads of all nodes that may have faults.
pub(super) fn list_reads(planner: &Planner<'_>) -> Vec<ClockRead> {
    let scope = planner.to_scope();
    let mut reads = Vec::new();
    for task in &planner.measured.clock_tasks {
        for (index, (step, _)) in task.steps.iter().enumerate() {
            if step.event == StepEvent::ClockRead && scope.nodes.contains(step.node) {
                reads.push(ClockRead::new(task, index));
            }
        }
    }
    reads
}

impl ClockRead {
    fn new(task: &UsualTask, index: usize) -> ClockRead {
        let (read, kind) = &task.steps[index];
        let is_trigger = |other: &usize| {
            let (step, _) = task.steps[*other];
            step.at < read.at && step.event != StepEvent::ClockRead
        };
        let trigger = (0..index).rfind(is_trigger);
        let triggered_at = trigger.map(|trigger| task.steps[trigger].0.at);
        let counted = task.steps[..=index].iter().filter(|(step, _)| {
            step.event == StepEvent::ClockRead && step.node == read.node && Some(step.at) > triggered_at
        });

        // A timer begins while its node is idle, so any moment before it will do.
        let is_timer = read.class == TaskClass::Timer;
        ClockRead {
            names: [task.name.clone(), format!("{kind} #{}", read.number)],
            node: read.node,
            cue: trigger.map_or(Cue::Now, |trigger| Cue::At(task.to_anchor(trigger))),
            count: counted.count() as u32,
            delay: triggered_at
                .map_or(if is_timer { task.period } else { Span::ZERO }, |at| read.at.since(at)),
        }
    }

    /// Returns how long its fault lasts.
    pub(super) fn to_length(&self, unit: Span) -> Span {
        self.delay + scale(unit, UNITS)
    }

    /// Returns its line, or `None` if this run lacks its role.
    pub(super) fn to_line(&self, aim: &Aim<'_>, stream: &mut Stream) -> Option<Line> {
        let role = aim.list_role(self.node);
        let stand_in = role.iter().next()?;
        let [least, greatest] = LARGE_SECONDS;
        let large = least + stream.below((greatest - least) as u64) as i64;
        let seconds = if stream.below(SMALL_SHARE) == 0 { SMALL_SECONDS } else { large };
        let by = Offset::from_nanos(stream.pick_one(&[-1, 1]) * seconds * 1_000_000_000);

        let fault = FaultKind::ClockStep(ClockStep::between_reads(role, by, self.count));
        let effect = Effect::Given { fault, stand_in };
        Some(Line::new(self.cue.clone(), effect, Target::Node(stand_in), self.to_length(aim.unit)))
    }
}
