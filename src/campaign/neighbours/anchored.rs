//! Aims the faults of a saved failure at their steps again, and then at each other step of the same tasks,
//! because a change of the program renumbers the steps.

use std::ops::ControlFlow;

use rumormill_core::internal::script::Anchor;
use rumormill_core::internal::{AnchoredFault, run_anchored};

use super::pauses::extend_storm;
use super::trial::{Answers, Finding, Trial};
use super::{EXTRA_TIME, Search};
use crate::base::thread_pool::run_in_order;
use crate::scenario::Scenario;
use crate::workload::Verdict;

/// Maximum number of faults that move one by one, while the others keep their steps. More move only together.
const MAX_MOVED_ALONE: usize = 3;

/// What the runs with anchors have shown so far.
struct Progress {
    /// For each anchor, whether its fault has fired in any run.
    has_fired: Vec<bool>,
    /// Whether the limit on runs has left out a step.
    is_cut_short: bool,
}

impl Search<'_> {
    /// Tries the anchors of a scenario. Returns whether every fault of the scenario has met a step.
    pub(super) fn try_anchors(&mut self, saved: &Scenario, anchors: &[AnchoredFault]) -> bool {
        // A slower program may have its steps after the end of the saved load.
        let mut base = saved.clone();
        extend_storm(&mut base, |end| end + EXTRA_TIME);

        let all = Vec::from_iter(0..anchors.len());
        let mut groups = vec![Vec::new(), all.clone()];
        if (2..=MAX_MOVED_ALONE).contains(&anchors.len()) {
            groups.extend(all.iter().map(|index| vec![*index]));
        }
        let mut progress = Progress { has_fired: vec![false; anchors.len()], is_cut_short: false };
        for moved in groups {
            self.try_positions(&base, anchors, &moved, &mut progress);
        }
        self.has_untried_steps = progress.is_cut_short;
        anchors.len() == saved.faults.len() && !progress.has_fired.contains(&false)
    }

    /// Moves some faults to the first step of their tasks, then to the second, and so on until those have no
    /// more. The others wait for their own steps.
    fn try_positions(
        &mut self,
        base: &Scenario,
        anchors: &[AnchoredFault],
        moved: &[usize],
        progress: &mut Progress,
    ) {
        if self.is_over() {
            progress.is_cut_short = true;
            return;
        }
        let protocol = self.protocol;
        let run = |(): &mut (), position: u32| {
            let to_aim = |(index, saved): (usize, &'_ AnchoredFault)| match moved.contains(&index) {
                true => Anchor { step: None, number: position, ..saved.to_anchor() },
                false => saved.to_anchor(),
            };
            let aims = Vec::from_iter(anchors.iter().zip(anchors.iter().enumerate().map(to_aim)));
            let mut answers = Answers::default();
            let run = run_anchored(protocol, base, &aims, &mut answers);

            // A failure must repeat from its plain times, and its report needs the stories of such a run.
            let mut trial = match run.summary.verdict {
                Verdict::Fail => Trial::run(protocol, run.scenario),
                Verdict::Pass | Verdict::Unknown => {
                    Trial::new(protocol, run.scenario, answers.into_run(run.summary))
                }
            };
            // Without one of its faults, a run that passes says nothing about the bug.
            if trial.finding != Finding::Fail && run.has_fired.contains(&false) {
                trial.finding = Finding::NoVerdict;
            }
            Some((trial, run.has_fired))
        };

        let position_count = if moved.is_empty() { 1 } else { self.max_runs - self.run_count };
        let positions = 1..=u32::try_from(position_count).unwrap_or(u32::MAX);
        let end = run_in_order(positions, &mut vec![(); self.jobs], run, |(trial, has_fired)| {
            for (in_any_run, in_this_run) in progress.has_fired.iter_mut().zip(&has_fired) {
                *in_any_run |= in_this_run;
            }
            let has_more_steps = moved.iter().any(|index| has_fired[*index]);
            self.count(&trial);
            let is_done = !has_more_steps || self.best.finding == Finding::Fail;
            if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        progress.is_cut_short |= end.is_none();
    }
}

/// Returns the anchors of a saved failure whose faults are still there. `None` for a file without that key.
pub(super) fn list_anchors(saved: &Scenario) -> Option<Vec<AnchoredFault>> {
    let mut anchors = saved.system.as_ref()?.anchors.clone()?;
    anchors.retain(|anchor| saved.faults.iter().any(|fault| fault.at == anchor.fault));
    Some(anchors)
}
