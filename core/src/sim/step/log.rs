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
pub(crate) const MAX_DELAY: Span = Span::from_millis(50);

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
    /// Returns the requests and the timers of a run without faults, whose load lasts for `load`.
    ///
    /// A request has the steps of its median success, because others may include a handshake or a heartbeat.
    /// The timers of a program cannot be told apart, so they have their longest repetition. Those in the
    /// first third of the load do not count, because they may belong to the start.
    pub fn list_usual_tasks(self, load: &Range<Time>) -> Vec<UsualTask> {
        let mut tasks: BTreeMap<&str, BTreeMap<u32, Vec<Step>>> = BTreeMap::new();
        for step in self.steps {
            let repetitions = tasks.entry(self.finder.task_of(step)).or_default();
            repetitions.entry(step.repetition).or_default().push(*step);
        }

        let steady_from = load.start + Span::from_nanos(load.end.since(load.start).as_nanos() / 3);
        let is_usual = |steps: &Vec<Step>| match steps[0].class {
            TaskClass::Request(_) => steps[0].at < load.end,
            TaskClass::Timer => steps[0].at >= steady_from,
            TaskClass::Maintenance(_) => false,
        };

        let mut usual = Vec::new();
        for (name, repetitions) in tasks {
            let repetitions: Vec<_> = repetitions.into_values().filter(is_usual).collect();
            if !repetitions.is_empty() {
                usual.push(self.to_usual_task(name, repetitions));
            }
        }
        usual
    }

    fn to_usual_task(self, name: &str, mut repetitions: Vec<Vec<Step>>) -> UsualTask {
        let mut period = Span::ZERO;
        let chosen = if repetitions[0][0].class == TaskClass::Timer {
            let length = repetitions.iter().map(Vec::len).max().unwrap_or_default();
            repetitions.retain(|steps| steps.len() == length);
            period = match &repetitions[..] {
                [first, second, ..] => second[0].at.since(first[0].at),
                _ => repetitions[0][0].at.since(Time::ZERO),
            };
            repetitions.first()
        } else {
            repetitions.retain(|steps| steps.iter().any(|step| matches!(step.event, StepEvent::Response(_))));
            repetitions.sort_by_key(Vec::len);
            repetitions.get(repetitions.len() / 2)
        };

        let steps = chosen.into_iter().flatten().map(|step| (*step, self.finder.kind_of(step).to_owned()));
        UsualTask { name: name.to_owned(), steps: steps.collect(), period }
    }

    /// Returns the anchors of those faults that begin shortly after a step which they may depend on.
    pub fn list_anchors(self, faults: &[Fault]) -> Vec<AnchoredFault> {
        if faults.len() > MAX_ANCHORED_FAULTS {
            return Vec::new();
        }
        let is_alone = |fault: &&Fault| faults.iter().filter(|other| other.at == fault.at).count() == 1;
        faults.iter().filter(is_alone).filter_map(|fault| self.find_anchor(fault)).collect()
    }

    /// A script fires its fault right after any step. A fault at a random time can depend only on what its
    /// own nodes did, and the heartbeat that happens to precede it would say nothing.
    fn find_anchor(self, fault: &Fault) -> Option<AnchoredFault> {
        let is_complete = self.steps.len() < MAX_KEPT_STEPS || self.steps.last()?.at >= fault.at;
        if !can_be_anchored(fault) || !is_complete {
            return None;
        }

        let earlier = &self.steps[..self.steps.partition_point(|step| step.at < fault.at)];
        let mut recent = earlier.iter().rev().take_while(|step| fault.at.since(step.at) <= MAX_DELAY);
        let is_on_its_nodes = |step: &Step| fault.hosts().is_none_or(|nodes| nodes.contains(step.node));
        let step = recent.find(|step| {
            step.at + TICK == fault.at || (step.class != TaskClass::Timer && is_on_its_nodes(step))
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

    /// Returns how many steps follow this one in its role, if its request is as long as the median one.
    /// Only client programs have connections, which make some requests longer.
    fn count_later_steps(self, step: &Step) -> Option<usize> {
        if step.request.is_none() || self.finder.clients == Clients::Simulated {
            return None;
        }

        let repetitions = self.list_steps_of_role(self.finder.task_of(step), step.node);
        let own = repetitions.get(&step.repetition)?;
        let index = own.iter().position(|other| other.position == step.position)?;

        let is_whole = |other: &&Step| {
            other.task == step.task
                && other.repetition != step.repetition
                && matches!(other.event, StepEvent::Response(_))
        };
        let whole = self.steps.iter().filter(is_whole).filter_map(|other| repetitions.get(&other.repetition));
        let mut lengths: Vec<_> = whole.map(Vec::len).collect();
        lengths.sort_unstable();
        lengths.get(lengths.len().checked_sub(1)? / 2)?.checked_sub(index + 1)
    }

    /// Returns the anchor of the step that has as many later ones in this run as a saved step usually had.
    pub(crate) fn find_from_end(self, saved: &AnchoredFault) -> Option<Anchor> {
        let repetitions = self.list_steps_of_role(&saved.task, saved.node);
        let step = repetitions.get(&saved.repetition)?.iter().nth_back(saved.later_count?)?;
        let kind = self.finder.kind_of(step).to_owned();
        Some(Anchor { step: Some(kind), number: step.number, ..saved.to_anchor() })
    }

    /// Returns, for each repetition of a task, the steps of the nodes that have the role of this one.
    /// Of those with one position, it has the first.
    fn list_steps_of_role(self, task: &str, node: NodeId) -> BTreeMap<u32, Vec<Step>> {
        let roles = self.finder.roles();
        let is_wanted = |step: &&Step| {
            step.is_of_node()
                && self.finder.task_of(step) == task
                && roles.name_of(step.node) == roles.name_of(node)
        };

        let mut repetitions: BTreeMap<u32, Vec<Step>> = BTreeMap::new();
        for step in self.steps.iter().filter(is_wanted) {
            let steps = repetitions.entry(step.repetition).or_default();
            if steps.last().is_none_or(|last| last.position != step.position) {
                steps.push(*step);
            }
        }
        repetitions
    }
}

/// Returns whether a fault is of a kind that may depend on the step before it.
pub(crate) fn can_be_anchored(fault: &Fault) -> bool {
    KindRow::of_fault(&fault.fault).can_follow_step && fault.lasts != Some(Span::FOREVER)
}

impl UsualTask {
    /// Returns the anchor of the step with this index in any repetition.
    pub fn to_anchor(&self, index: usize) -> Anchor {
        let (step, kind) = &self.steps[index];
        Anchor { task: self.name.clone(), repetition: None, step: Some(kind.clone()), number: step.number }
    }
}
