//! Aims the faults of a saved failure at their steps again, and then at other steps of the same tasks,
//! because a change of the program renumbers the steps.

use std::ops::ControlFlow;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::script::{Anchor, AnchoredFault};
use rumormill_engine::workload::Verdict;
use rumormill_harness::thread_pool::run_in_order;

use super::{EXTRA_TIME, MAX_MOVED, Search, has_lasting_damage};
use crate::anchors::run_anchored;
use crate::protocol::Protocol;
use crate::retest::pauses::extend_storm;
use crate::retest::trial::{Answers, Trial, TrialVerdict};

/// Maximum number of faults that move one by one, while the others keep their steps. More move only together.
const MAX_MOVED_ALONE: usize = 3;

/// The steps to which faults move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    /// Every step of their tasks. A run of a system is too slow to find the step by chance.
    AllSteps,
    /// The nearest steps, in about half as many runs as the search has.
    /// A request of a protocol may cause thousands of messages.
    NearSteps,
}

/// The faults of a saved failure, and what the runs with their anchors have shown so far.
struct Scan<'a> {
    scenario: Scenario,
    anchors: &'a [AnchoredFault],
    /// For each anchor, the position of the first step that its fault has hit in any run.
    positions: Vec<Option<u32>>,
    /// Maximum number of steps through which faults move in one direction.
    max_steps: u64,
    /// Whether the limit on runs has left out a step.
    is_cut_short: bool,
}

/// The order in which faults go through the steps of their tasks.
#[derive(Clone, Copy)]
enum Direction {
    /// From this position on, until the tasks have no more steps.
    UpFrom(u32),
    /// Through all positions before this one.
    DownFrom(u32),
}

impl Search<'_> {
    /// Tries the anchors of a scenario. Returns whether every fault of the scenario has met a step.
    pub(super) fn try_anchors(
        &mut self,
        saved: &Scenario,
        mut anchors: Vec<AnchoredFault>,
        reach: Reach,
    ) -> bool {
        anchors.retain(|anchor| anchor.is_valid_for(&saved.faults, &saved.members()));
        if anchors.is_empty() || has_lasting_damage(saved) {
            return false;
        }

        let all: Vec<_> = (0..anchors.len()).collect();
        let mut groups = vec![all.clone()];
        if (2..=MAX_MOVED_ALONE).contains(&anchors.len()) {
            groups.extend(all.iter().map(|index| vec![*index]));
        }

        let direction_count = 2 * groups.len() as u64;
        let max_steps = match reach {
            Reach::AllSteps => u64::MAX,
            Reach::NearSteps if anchors.len() > MAX_MOVED => 0,
            Reach::NearSteps => self.max_runs / 2 / direction_count,
        };

        // A slower program may have its steps after the end of the saved load.
        let mut scenario = saved.clone();
        extend_storm(&mut scenario, |end| end + EXTRA_TIME);
        let positions = vec![None; anchors.len()];
        let mut scan = Scan { scenario, anchors: &anchors, positions, max_steps, is_cut_short: false };
        self.try_positions(&mut scan, &[], Direction::UpFrom(1));

        // Most changes of a program move a step only a little, and more of them add steps than remove any.
        for moved in groups {
            let start = scan.positions[moved[0]].unwrap_or(1);
            self.try_positions(&mut scan, &moved, Direction::UpFrom(start));
            self.try_positions(&mut scan, &moved, Direction::DownFrom(start));
        }

        self.has_untried_steps = scan.is_cut_short;
        anchors.len() == saved.faults.len() && !scan.positions.contains(&None)
    }

    /// Moves some faults from one step of their tasks to the next. The others wait for their own steps.
    fn try_positions(&mut self, scan: &mut Scan<'_>, moved: &[usize], direction: Direction) {
        let runs_left = if self.is_over() { 0 } else { self.max_runs - self.run_count };
        let (wanted, count): (Box<dyn Iterator<Item = u32> + Send>, u64) = match direction {
            Direction::UpFrom(start) if moved.is_empty() => (Box::new(start..=start), 1),
            Direction::UpFrom(start) => (Box::new(start..), scan.max_steps),
            Direction::DownFrom(start) => {
                (Box::new((1..start).rev()), scan.max_steps.min(u64::from(start - 1)))
            }
        };

        let protocol = self.protocol;
        let Scan { scenario, anchors, positions, .. } = scan;
        let run = |(): &mut (), position| Some(run_at(protocol, scenario, anchors, moved, position));
        let affordable = wanted.take(usize::try_from(runs_left.min(count)).unwrap_or(usize::MAX));
        let end = run_in_order(affordable, &mut vec![(); self.jobs], run, |(trial, hit)| {
            for (in_any_run, in_this_run) in positions.iter_mut().zip(&hit) {
                *in_any_run = in_any_run.or(*in_this_run);
            }

            self.count(&trial);

            let is_past_end =
                matches!(direction, Direction::UpFrom(_)) && moved.iter().all(|index| hit[*index].is_none());
            let is_done = is_past_end || self.best.verdict == TrialVerdict::Fail || self.is_cut_short();
            if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });

        scan.is_cut_short |= end.is_none() && runs_left < count;
    }
}

/// Runs a scenario whose `moved` faults wait for the step at this position of their tasks. Also returns the
/// position that each fault has hit.
fn run_at(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    anchors: &[AnchoredFault],
    moved: &[usize],
    position: u32,
) -> (Trial, Vec<Option<u32>>) {
    let mut aims: Vec<_> = anchors.iter().map(|saved| (saved, saved.to_anchor())).collect();
    for index in moved {
        aims[*index].1 = Anchor { step: None, number: position, ..anchors[*index].to_anchor() };
    }

    let mut answers = Answers::default();
    let run = run_anchored(protocol, scenario, &aims, &mut answers);

    // A failure must repeat from its plain times, and its report needs the stories of such a run.
    let mut trial = match run.summary.verdict {
        Verdict::Fail => Trial::run(protocol, run.scenario),
        Verdict::Pass | Verdict::Unknown => Trial::new(protocol, run.scenario, answers.into_run(run.summary)),
    };

    // Without one of its faults, a run that passes says nothing about the bug.
    if trial.verdict != TrialVerdict::Fail && run.positions.contains(&None) {
        trial.verdict = TrialVerdict::NoVerdict;
    }
    (trial, run.positions)
}
