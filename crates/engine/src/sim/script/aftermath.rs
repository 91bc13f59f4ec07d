//! The steps that a restart or an action brings about: its own, and those of others, such as a reconnect.
//!
//! The run without faults cannot show them, and they depend on the data. So each run first watches a restart
//! or an action whole, and then interrupts later ones at the steps that it has seen.

use std::collections::{BTreeMap, BTreeSet};

use super::Anchor;
use super::effect::Effect;
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::sim::fault::scope::FaultScope;
use crate::sim::step::log::UsualTask;
use crate::sim::step::{Arrival, Step, StepEvent, StepFinder, TaskClass, Transport};

/// Maximum number of steps that are kept while one restart or action is watched.
const MAX_WATCHED_STEPS: usize = 20_000;

/// Which step of a restart or an action a line interrupts, and how.
#[derive(Clone, Debug, PartialEq)]
pub struct Interruption {
    /// The name of the restart or the action. The first line with it only watches.
    pub task: String,
    /// The index among all pairs of a step and an effect, modulo their number.
    pub index: u64,
    /// Chooses the order of the steps.
    pub order: u64,
}

/// What may interrupt restarts and actions in one run.
#[derive(Clone, Debug, Default)]
pub struct Interruptions {
    /// Each effect with its length. Steps on the disk get the second one first, and others the first.
    pub effects: Vec<(Effect, Span)>,
    /// The tasks of the run without faults. With `None`, only the node's own steps are interrupted.
    pub usual_tasks: Option<Vec<UsualTask>>,
}

/// One effect at one step that was seen.
#[derive(Clone, Debug)]
pub struct ObservedPair {
    /// The name of its task in reports, such as "add after restart of db".
    pub task: String,
    /// The name of its step.
    pub step: String,
    /// What interrupts the step.
    pub effect: Effect,
    pub(super) lasts: Span,
    pub(super) anchor: Anchor,
    /// The time from the start of the restart or the action to the step.
    pub(super) delay: Span,
    /// Whether the step belongs to a request.
    pub(super) needs_requests: bool,
}

/// The steps since the restart or the action of a round has begun.
#[derive(Clone, Debug)]
pub(super) struct Watch {
    pub(super) interruption: Interruption,
    steps: Vec<Step>,
}

impl Watch {
    pub(super) fn new(interruption: Interruption) -> Watch {
        Watch { interruption, steps: Vec::new() }
    }

    /// Records a step. Recording starts at the first step of the watched task, and then covers all tasks.
    pub(super) fn see(&mut self, step: &Step, finder: &StepFinder) {
        let has_begun = !self.steps.is_empty() || finder.task_of(step) == self.interruption.task;
        if has_begun && self.steps.len() < MAX_WATCHED_STEPS {
            self.steps.push(*step);
        }
    }

    /// Returns the ways to interrupt the watched restart or action, as pairs of a step and an effect.
    ///
    /// The pairs are in the order in which they are tried. Each step gets one effect before any gets its
    /// second, and the steps of the restarting or acting node alternate with all other steps.
    pub(super) fn list_pairs(
        &self,
        interruptions: &Interruptions,
        finder: &StepFinder,
        scope: &FaultScope,
    ) -> Vec<ObservedPair> {
        let Some(first) = self.steps.first() else { return Vec::new() };
        // The first step is the start of the watched task, so its node is the one that restarts or acts.
        let task_steps = self.steps.iter().filter(|step| is_same_repetition(step, first));
        let (own, mut others): (Vec<Step>, Vec<Step>) = task_steps.partition(|step| step.node == first.node);
        // Without `usual_tasks`, the caller wants only the node's own steps interrupted. With them, `others`
        // also gets the steps of the requests and timers that went differently than usual.
        match &interruptions.usual_tasks {
            Some(tasks) => others.extend(self.list_unusual_steps(tasks, finder)),
            None => others.clear(),
        }

        let own_pairs = self.pair_with_effects(own, first, interruptions, finder, scope);
        let other_pairs = self.pair_with_effects(others, first, interruptions, finder, scope);
        interleave(&own_pairs, &other_pairs)
    }

    /// Returns the steps of the watched requests and timers that went differently than in the run without
    /// faults.
    ///
    /// A repetition is unusual if it has a step that its usual task lacks, such as a reconnect. Of each task,
    /// only the longest unusual repetition is taken, and failed requests are ignored. All its steps are
    /// returned, even those with usual names, because the same name may now stand for another message.
    fn list_unusual_steps(&self, usual_tasks: &[UsualTask], finder: &StepFinder) -> Vec<Step> {
        let mut repetitions: BTreeMap<(usize, u32), Vec<Step>> = BTreeMap::new();
        for step in &self.steps {
            repetitions.entry((step.task, step.repetition)).or_default().push(*step);
        }

        let mut longest: BTreeMap<usize, Vec<Step>> = BTreeMap::new();
        for ((task, _), steps) in repetitions {
            let usual = usual_tasks.iter().find(|usual| usual.name == finder.task_of(&steps[0]));
            let is_usual = usual.is_some_and(|usual| steps.iter().all(|step| has_step(usual, step, finder)));
            let is_longest = longest.get(&task).is_none_or(|other| other.len() < steps.len());
            if is_whole_request_or_timer(&steps) && is_longest && !is_usual {
                longest.insert(task, steps);
            }
        }

        longest.into_values().flatten().collect()
    }

    /// Pairs each of `steps`, in a random order, with each effect that can interrupt it.
    /// Each step gets one effect before any gets its second. `first` is the first step of the watched task.
    fn pair_with_effects(
        &self,
        mut steps: Vec<Step>,
        first: &Step,
        Interruptions { effects, .. }: &Interruptions,
        finder: &StepFinder,
        scope: &FaultScope,
    ) -> Vec<ObservedPair> {
        // Keep only a node's first step in each instant, because no fault can come between those steps.
        let mut instants: BTreeSet<(Time, _)> = BTreeSet::new();
        steps.retain(|step| step.is_of_node() && instants.insert((step.at, step.node)));
        Key::new(self.interruption.order, "observed").stream().shuffle(&mut steps);

        let mut pairs = Vec::new();
        for turn in 0..effects.len() {
            for step in &steps {
                // Each step goes through all effects in rotation. Steps on the disk begin with the second,
                // which is a crash if the hunt has both kills and crashes. Other steps begin with the first.
                let first_effect = if step.uses_disk() { 1 } else { 0 };
                let (effect, lasts) = &effects[(first_effect + turn) % effects.len()];
                if can_interrupt(effect, step, scope) {
                    pairs.push(self.to_pair(step, first, effect, *lasts, finder));
                }
            }
        }
        pairs
    }

    /// Returns the pair of `step` and `effect`. `first` is the first step of the watched restart or action.
    fn to_pair(
        &self,
        step: &Step,
        first: &Step,
        effect: &Effect,
        lasts: Span,
        finder: &StepFinder,
    ) -> ObservedPair {
        let task = finder.task_of(step).to_owned();
        let kind = finder.kind_of(step).to_owned();
        ObservedPair {
            // This name is for reports, as in "add after restart of db". The anchor needs the plain name.
            task: if is_same_repetition(step, first) {
                task.clone()
            } else {
                format!("{task} after {}", self.interruption.task)
            },
            step: finder.name_of(step),
            effect: effect.clone(),
            lasts,
            anchor: Anchor { task, repetition: None, step: Some(kind), number: step.number },
            delay: step.at.since(first.at),
            needs_requests: step.request.is_some(),
        }
    }
}

/// Returns the pairs of both lists in turns.
fn interleave(first: &[ObservedPair], second: &[ObservedPair]) -> Vec<ObservedPair> {
    let mut pairs = Vec::new();
    for index in 0..first.len().max(second.len()) {
        for list in [first, second] {
            if let Some(pair) = list.get(index) {
                pairs.push(pair.clone());
            }
        }
    }
    pairs
}

/// Returns whether the steps of a repetition are those of a timer, or of a request that has succeeded.
fn is_whole_request_or_timer(steps: &[Step]) -> bool {
    match steps[0].class {
        TaskClass::Request(_) => steps.iter().any(|step| matches!(step.event, StepEvent::Response(_))),
        TaskClass::Timer => true,
        TaskClass::Maintenance(_) => false,
    }
}

/// Returns whether a usual task has a step with the kind and the number of this one.
fn has_step(usual: &UsualTask, step: &Step, finder: &StepFinder) -> bool {
    usual.steps.iter().any(|(other, kind)| other.number == step.number && kind == finder.kind_of(step))
}

/// Returns whether two steps belong to one repetition of a task.
fn is_same_repetition(step: &Step, other: &Step) -> bool {
    (step.task, step.repetition) == (other.task, other.repetition)
}

/// Returns whether it is allowed and useful to interrupt `step` with `effect`.
/// An outage may follow any step. Other absences follow only an arrival, because they change nothing between
/// two calls on files. A reset follows only the arrival of TCP data.
fn can_interrupt(effect: &Effect, step: &Step, scope: &FaultScope) -> bool {
    let is_arrival = matches!(step.event, StepEvent::Arrival(_));
    let is_segment = matches!(step.event, StepEvent::Arrival(Arrival { transport: Transport::Segment, .. }));
    match effect {
        Effect::Absence(absence) => {
            absence.is_allowed(step.node, scope) && (absence.is_outage() || is_arrival)
        }
        Effect::Reset => is_segment && scope.connections_of(step.node).is_some(),
        Effect::Given { .. } | Effect::ClientPause { .. } | Effect::PowerLoss => false,
    }
}
