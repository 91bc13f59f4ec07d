//! Decides whether a step is the one that a line waits for. It knows no deadline.

use std::collections::VecDeque;

use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::sim::script::driver::RunState;
use crate::sim::script::{Anchor, Cue, Line, Mark};
use crate::sim::step::{Step, StepEvent, TaskClass};

/// The lines of a round that have not fired. There is at least one, and the first waits for its cue.
#[derive(Clone, Debug)]
pub(super) struct WaitingLines {
    pub(super) lines: VecDeque<Line>,
    /// The kinds and nodes of the marked steps that the first line has counted.
    counted: IndexSet<(usize, NodeId)>,
}

impl WaitingLines {
    pub(super) fn new(lines: VecDeque<Line>) -> WaitingLines {
        WaitingLines { lines, counted: IndexSet::default() }
    }

    /// Returns whether the first line waits only for a time, and not for a step.
    pub(super) fn is_timed(&self) -> bool {
        matches!(self.lines[0].cue, Cue::Now | Cue::End)
    }

    /// Shows a step to the first line. Returns whether its cue has come.
    pub(super) fn see(&mut self, step: &Step, run: &RunState) -> bool {
        match &mut self.lines[0].cue {
            Cue::Now | Cue::End | Cue::Observed(_) => false,
            Cue::At(anchor) => is_at(anchor, step, run),
            Cue::Marked { mark, number: remaining } => {
                if !has_mark(*mark, step, run) {
                    return false;
                }
                // Each kind of step counts once for each node, so that frequent steps do not hide others.
                let is_new = self.counted.insert((step.kind, step.node));
                if !is_new {
                    return false;
                }

                // The cue's number is counted down in place.
                *remaining = remaining.saturating_sub(1);
                *remaining == 0
            }
        }
    }
}

/// Returns whether an anchor names this step.
/// The anchor's number counts the steps of its kind. If it names no kind, the number is a step's `position`.
pub(super) fn is_at(anchor: &Anchor, step: &Step, run: &RunState) -> bool {
    let is_the_step = match &anchor.step {
        Some(kind) => step.number == anchor.number && run.finder.kind_of(step) == kind,
        None => step.position == anchor.number,
    };
    is_the_step
        && anchor.repetition.is_none_or(|repetition| repetition == step.repetition)
        && run.finder.task_of(step) == anchor.task
}

fn has_mark(mark: Mark, step: &Step, run: &RunState) -> bool {
    match mark {
        Mark::Any => step.is_of_node(),
        Mark::Rare => step.is_of_node() && step.is_rare,
        Mark::RareChange => {
            matches!(step.event, StepEvent::Change(_))
                && step.is_rare
                && !matches!(step.class, TaskClass::Maintenance(_))
        }
        Mark::Unsynced => run.find_risk(step).is_some(),
    }
}
