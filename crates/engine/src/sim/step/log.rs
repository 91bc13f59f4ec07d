//! The steps of a whole run. A run without faults shows the usual steps of each task, and a failing run shows
//! the step that each of its faults has hit.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{Clients, Step, StepEvent, StepFinder, TaskClass};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::sim::fault::Fault;
use crate::sim::fault::table::KindRow;
use crate::sim::script::{Anchor, AnchoredFault, TICK};

/// Maximum number of steps that are kept of one run.
pub(in crate::sim) const MAX_KEPT_STEPS: usize = 200_000;

/// Maximum time from a step to a fault that may depend on it.
pub const MAX_DELAY: Span = Span::from_millis(50);

/// Maximum number of faults of a run that gets anchors. Each looks at every event of a later run.
const MAX_ANCHORED_FAULTS: usize = 256;

/// The steps of a run, in their order.
#[derive(Clone, Copy, Debug)]
pub struct StepLog<'a> {
    /// It has their names.
    pub finder: &'a StepFinder,
    /// The steps.
    pub steps: &'a [Step],
}

/// A task, with the steps of one repetition that stands for all.
#[derive(Clone, Debug)]
pub struct UsualTask {
    /// Its name.
    pub name: String,
    /// The steps, each with its kind. It is empty for a type of request that has never succeeded.
    pub steps: Vec<(Step, String)>,
    /// The longest time from one repetition to the next, if a timer begins them.
    pub period: Span,
}

impl StepLog<'_> {
    /// Returns each request and timer of a run without faults, with the steps of one typical repetition.
    /// `load` is the period in which clients send requests.
    ///
    /// For a request, that is the success of median length, because others may include a handshake or a
    /// heartbeat. For a timer it is the longest repetition, because the timers of a program cannot be told
    /// apart. Timers in the first third of the load do not count, because they may belong to the start.
    pub fn list_usual_tasks(self, load: &Range<Time>) -> Vec<UsualTask> {
        let mut tasks: BTreeMap<&str, BTreeMap<u32, Vec<Step>>> = BTreeMap::new();
        for step in self.steps {
            let repetitions = tasks.entry(self.finder.task_of(step)).or_default();
            repetitions.entry(step.repetition).or_default().push(*step);
        }

        let mut usual = Vec::new();
        for (name, repetitions) in tasks {
            let repetitions: Vec<_> =
                repetitions.into_values().filter(|steps| is_typical(&steps[0], load)).collect();
            if !repetitions.is_empty() {
                usual.push(self.to_usual_task(name, repetitions));
            }
        }
        usual
    }

    /// Returns a task with the one of its `repetitions` that stands for all. Each repetition is a list of
    /// steps.
    fn to_usual_task(self, name: &str, repetitions: Vec<Vec<Step>>) -> UsualTask {
        let (steps, period) = if repetitions[0][0].class == TaskClass::Timer {
            choose_longest(repetitions)
        } else {
            (choose_median_success(repetitions), Span::ZERO)
        };
        let steps = steps.into_iter().map(|step| (step, self.finder.kind_of(&step).to_owned())).collect();
        UsualTask { name: name.to_owned(), steps, period }
    }

    /// Returns the anchors of those faults that begin shortly after a step which they may depend on.
    /// A run with more than `MAX_ANCHORED_FAULTS` faults gets no anchors.
    pub fn list_anchors(self, faults: &[Fault]) -> Vec<AnchoredFault> {
        if faults.len() > MAX_ANCHORED_FAULTS {
            return Vec::new();
        }

        let mut anchors = Vec::new();
        for fault in faults {
            // An anchor names its fault by its time, so faults that share a time get none.
            let has_unique_time = faults.iter().filter(|other| other.at == fault.at).count() == 1;
            if has_unique_time && let Some(anchor) = self.find_anchor(fault) {
                anchors.push(anchor);
            }
        }
        anchors
    }

    /// Returns the anchor of a fault: the latest step within `MAX_DELAY` before it that it may depend on.
    ///
    /// A step one tick before the fault always qualifies, because that is how scripts fire their faults. An
    /// earlier step must be on one of the fault's hosts, if the fault has any. It must not belong to a timer
    /// either, because a heartbeat that happens to precede the fault says nothing.
    fn find_anchor(self, fault: &Fault) -> Option<AnchoredFault> {
        // A log that was full before the fault began lacks the steps right before it.
        let is_complete = self.steps.len() < MAX_KEPT_STEPS || self.steps.last()?.at >= fault.at;
        if !can_be_anchored(fault) || !is_complete {
            return None;
        }

        let earlier = &self.steps[..self.steps.partition_point(|step| step.at < fault.at)];
        let mut recent = earlier.iter().rev().take_while(|step| fault.at.since(step.at) <= MAX_DELAY);
        let step = recent.find(|step| {
            let is_right_before = step.at + TICK == fault.at;
            let is_on_its_nodes = fault.hosts().is_none_or(|nodes| nodes.contains(step.node));
            is_right_before || (is_on_its_nodes && step.class != TaskClass::Timer)
        })?;

        Some(AnchoredFault {
            fault: fault.at,
            task: self.finder.task_of(step).to_owned(),
            repetition: step.repetition,
            step: self.finder.kind_of(step).to_owned(),
            number: step.number,
            node: step.node,
            delay: fault.at.since(step.at),
            request: step.request,
            later_count: self.count_later_steps(step),
        })
    }

    /// Returns how many steps of the same role would follow `step`, if its request had the median length.
    ///
    /// This lets the shrinker name a step by its distance from the end of its request. Only client programs
    /// need that, because opening a connection makes some of their requests longer. Returns `None` for other
    /// clients and tasks, if no other repetition has succeeded, or if the median request is too short.
    fn count_later_steps(self, step: &Step) -> Option<usize> {
        if step.request.is_none() || self.finder.clients == Clients::Simulated {
            return None;
        }

        let repetitions = self.list_steps_of_role(self.finder.task_of(step), step.node);
        let own = repetitions.get(&step.repetition)?;
        let index = own.iter().position(|other| other.position == step.position)?;

        // The lengths of the other repetitions that have succeeded.
        let mut lengths = Vec::new();
        for other in self.steps {
            let is_other_success = other.task == step.task
                && other.repetition != step.repetition
                && matches!(other.event, StepEvent::Response(_));
            if is_other_success && let Some(steps) = repetitions.get(&other.repetition) {
                lengths.push(steps.len());
            }
        }
        if lengths.is_empty() {
            return None;
        }

        lengths.sort_unstable();
        let median = lengths[(lengths.len() - 1) / 2];
        median.checked_sub(index + 1)
    }

    /// Finds the step of a saved anchor in this run by counting from the end of its repetition.
    /// Returns the anchor of the step that `saved.later_count` steps of the same role follow, if there is
    /// one.
    pub fn find_from_end(self, saved: &AnchoredFault) -> Option<Anchor> {
        let repetitions = self.list_steps_of_role(&saved.task, saved.node);
        let step = repetitions.get(&saved.repetition)?.iter().nth_back(saved.later_count?)?;
        let kind = self.finder.kind_of(step).to_owned();
        Some(Anchor { step: Some(kind), number: step.number, ..saved.to_anchor() })
    }

    /// Returns the steps of `task` on the nodes that have the role of `node`, by the number of their
    /// repetition.
    /// Of consecutive steps that share a position, only the first is kept.
    fn list_steps_of_role(self, task: &str, node: NodeId) -> BTreeMap<u32, Vec<Step>> {
        let roles = self.finder.roles();
        let role = roles.name_of(node);

        let mut repetitions: BTreeMap<u32, Vec<Step>> = BTreeMap::new();
        for step in self.steps {
            if !step.is_of_node() || self.finder.task_of(step) != task || roles.name_of(step.node) != role {
                continue;
            }
            let steps = repetitions.entry(step.repetition).or_default();
            if steps.last().is_none_or(|last| last.position != step.position) {
                steps.push(*step);
            }
        }
        repetitions
    }
}

/// Returns whether the repetition that begins with the step `first` may stand for its task.
/// A request must begin before the load ends, and a timer after the first third of the load.
fn is_typical(first: &Step, load: &Range<Time>) -> bool {
    let steady_from = load.start + Span::from_nanos(load.end.since(load.start).as_nanos() / 3);
    match first.class {
        TaskClass::Request(_) => first.at < load.end,
        TaskClass::Timer => first.at >= steady_from,
        TaskClass::Maintenance(_) => false,
    }
}

/// Returns the steps of a timer's longest repetition, and the period with which such repetitions recur.
/// If several are equally long, the first is taken, and the period is the time to the second. If there is
/// only one, the period is the time from the start of the run to that repetition.
fn choose_longest(mut repetitions: Vec<Vec<Step>>) -> (Vec<Step>, Span) {
    let length = repetitions.iter().map(Vec::len).max().unwrap_or_default();
    repetitions.retain(|steps| steps.len() == length);

    let first_at = repetitions[0][0].at;
    let period = match repetitions.get(1) {
        Some(second) => second[0].at.since(first_at),
        None => first_at.since(Time::ZERO),
    };
    (repetitions.swap_remove(0), period)
}

/// Returns the steps of the successful request of median length. They are empty if none has succeeded.
fn choose_median_success(mut repetitions: Vec<Vec<Step>>) -> Vec<Step> {
    repetitions.retain(|steps| steps.iter().any(|step| matches!(step.event, StepEvent::Response(_))));
    if repetitions.is_empty() {
        return Vec::new();
    }
    repetitions.sort_by_key(Vec::len);
    repetitions.swap_remove(repetitions.len() / 2)
}

/// Returns whether a fault is of a kind that may depend on the step before it.
pub fn can_be_anchored(fault: &Fault) -> bool {
    KindRow::of_fault(&fault.fault).can_follow_step && fault.lasts != Some(Span::FOREVER)
}

impl UsualTask {
    /// Returns the anchor of the step with this index in any repetition.
    pub fn to_anchor(&self, index: usize) -> Anchor {
        let (step, kind) = &self.steps[index];
        Anchor { task: self.name.clone(), repetition: None, step: Some(kind.clone()), number: step.number }
    }
}
