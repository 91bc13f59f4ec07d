//! Shrinks a scenario that has an order: removes steps, then nodes, and then simplifies its settings.
//!
//! The lean host decides on each list, and the simulator only checks the result. If that has lost the
//! failure, the steps are removed anew, and the simulator checks each gain.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::order::{Action, OrderedStep, Restart};

use super::lists::without_members;
use super::reason::lacks_receivers;
use super::{End, without_faults};
use crate::judging::Summary;
use crate::judging::summary::identify_failure;
use crate::ordered::screening::{Ending, FinishedRecord, LeanRuns, Outcome};
use crate::protocol::Protocol;
use crate::variation::list_simpler;

/// The search for a smaller order.
pub(super) struct OrderShrinker<'a> {
    protocol: &'a dyn Protocol,
    identity: Option<String>,
    /// Whether the failing run has sent to no node that is absent.
    has_all_receivers: bool,
    keep_going: &'a mut dyn FnMut(&Scenario) -> bool,
    pub(super) smallest: Scenario,
    pub(super) candidate_count: u64,
    pub(super) end: End,
}

/// Who decides whether a list still fails.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Oracle {
    LeanHost,
    BothHosts,
}

/// The shortest list so far that looks wrong in one way.
struct ListSearch<'s, 'a> {
    shrinker: &'s mut OrderShrinker<'a>,
    runs: LeanRuns<'s>,
    oracle: Oracle,
    ending: Ending,
    outcome: Outcome,
    /// Whether each node is paused instead of firing a timer that the list lacks.
    is_lazy: bool,
    best: FinishedRecord,
}

impl<'a> OrderShrinker<'a> {
    /// Shrinks a scenario whose run has this summary, for as long as `keep_going` allows.
    pub(super) fn run(
        protocol: &'a dyn Protocol,
        failing: &Scenario,
        summary: &Summary,
        keep_going: &'a mut dyn FnMut(&Scenario) -> bool,
    ) -> OrderShrinker<'a> {
        let mut shrinker = OrderShrinker {
            protocol,
            identity: identify_failure(failing, summary),
            has_all_receivers: !lacks_receivers(failing, summary),
            keep_going,
            smallest: failing.clone(),
            candidate_count: 0,
            end: End::FixedPoint,
        };

        loop {
            shrinker.remove_steps();
            let has_fewer_nodes = shrinker.remove_nodes();
            let has_simpler_settings = shrinker.simplify_settings();
            if !has_fewer_nodes && !has_simpler_settings {
                return shrinker;
            }
        }
    }

    /// Counts a candidate, and returns whether it may still be tried.
    fn admit_candidate(&mut self) -> bool {
        self.candidate_count += 1;
        if !(self.keep_going)(&self.smallest) {
            self.end = End::Stopped;
        }
        self.end == End::FixedPoint
    }

    /// Returns whether the simulator fails a scenario in the same way.
    fn has_failure(&self, scenario: &Scenario) -> bool {
        let summary = self.protocol.run_without_digest(scenario);
        identify_failure(scenario, &summary) == self.identity
            && !(self.has_all_receivers && lacks_receivers(scenario, &summary))
    }

    fn remove_steps(&mut self) {
        let failing = self.smallest.clone();
        for oracle in [Oracle::LeanHost, Oracle::BothHosts] {
            let Some(search) = ListSearch::new(self, &failing, oracle) else { return };
            let shorter = search.run();
            if self.has_failure(&shorter) {
                self.smallest = shorter;
                return;
            }
        }
    }

    /// Removes the nodes that the failure does not need, the last one first. Returns whether there were any.
    fn remove_nodes(&mut self) -> bool {
        let roles = self.protocol.role_layout(&self.smallest.protocol);
        let members: Vec<NodeId> = self.smallest.members().iter().collect();
        let mut has_removed = false;
        for &node in members.iter().rev() {
            let Some(candidate) = without_node(&self.smallest, node) else { continue };
            let is_cluster = candidate.has_all_roles(roles.as_ref());
            if is_cluster && self.admit_candidate() && self.fails_for_its_faults(&candidate) {
                self.smallest = candidate;
                has_removed = true;
            }
        }
        has_removed
    }

    /// Returns whether a smaller cluster has the failure, and not only because it lacks a node.
    fn fails_for_its_faults(&self, candidate: &Scenario) -> bool {
        // The lean host rejects most candidates at a small part of the cost.
        let mut runs = LeanRuns::new(self.protocol, candidate);
        let run = runs.run(Ending::Calm, &mut |player| _ = player.play(&candidate.order));
        let passes_when_calm = |scenario: &Scenario| {
            let calm = without_faults(scenario);
            self.protocol.run_without_digest(&calm).fingerprint(&calm).is_none()
        };

        run.is_some_and(|run| matches!(run.outcome, Outcome::Suspect(_)))
            && self.has_failure(candidate)
            && (passes_when_calm(candidate) || !passes_when_calm(&self.smallest))
    }

    /// Switches rare paths off, and takes simpler values of varied settings. Returns whether it has.
    fn simplify_settings(&mut self) -> bool {
        let mut has_changed = false;
        while let Some(simpler) =
            list_simpler(&self.smallest).into_iter().find(|it| self.admit_candidate() && self.has_failure(it))
        {
            self.smallest = simpler;
            has_changed = true;
        }
        has_changed
    }
}

/// Returns a scenario without a node and the steps that name it, unless it gets a request.
fn without_node(scenario: &Scenario, node: NodeId) -> Option<Scenario> {
    let has_request = scenario.operations.iter().flatten().any(|operation| operation.node == node);
    if has_request {
        return None;
    }

    let position = scenario.members().iter().position(|member| member == node)?;
    let mut smaller = without_members(scenario, &[position])?;
    smaller.order.retain(|step| !step.action.list_nodes().contains(&node));
    (!smaller.order.is_empty() && smaller.find_error().is_none()).then_some(smaller)
}

impl<'s, 'a> ListSearch<'s, 'a> {
    /// Returns `None` if the scenario does not look wrong on the lean host.
    fn new(shrinker: &'s mut OrderShrinker<'a>, failing: &'s Scenario, oracle: Oracle) -> Option<Self> {
        let mut runs = LeanRuns::new(shrinker.protocol, failing);
        // In a calm end, the steps that a shorter list lacks could happen unseen.
        for ending in [Ending::Abrupt, Ending::Calm] {
            let run = runs.run(ending, &mut |player| {
                player.records_names = true;
                player.play(&failing.order);
            })?;
            if matches!(run.outcome, Outcome::Suspect(_)) {
                let outcome = run.outcome;
                return Some(ListSearch {
                    shrinker,
                    runs,
                    oracle,
                    ending,
                    outcome,
                    is_lazy: false,
                    best: run.record,
                });
            }
        }
        None
    }

    fn steps(&self) -> &[OrderedStep] {
        &self.best.record.steps
    }

    /// Returns the scenario of a list from which no single step can be removed.
    fn run(mut self) -> Scenario {
        self.try_without(|action| matches!(action, Action::Skew(_)));
        self.try_without(|action| matches!(action, Action::Crash(_) | Action::Kill(_)));
        self.try_without(|action| matches!(action, Action::Copy(_)));
        self.try_without(|action| matches!(action, Action::Lose(_)));

        // Without its pause, a node would fire the timers whose steps were just removed.
        self.is_lazy = self.steps().iter().any(is_pause);
        self.remove_ranges();
        if std::mem::take(&mut self.is_lazy) {
            self.try_without(|action| matches!(action, Action::Pause(_)));
            self.remove_ranges();
        }
        self.simplify_steps();
        self.runs.to_scenario(&self.best)
    }

    /// Plays a list, and takes what was possible of it as the best one if that still looks wrong.
    fn try_steps(&mut self, mut steps: Vec<OrderedStep>) -> bool {
        let ListSearch { shrinker, runs, is_lazy, .. } = self;
        if !shrinker.admit_candidate() {
            return false;
        }
        if *is_lazy {
            steps.retain(|step| !is_pause(step));
        }

        let deadline = self.best.end_of_steps();
        let run = runs.run(self.ending, &mut |player| {
            player.records_names = true;
            // No message or timer may be later than it has been.
            player.deadline_nanos = deadline.as_nanos();
            if *is_lazy {
                player.make_nodes_lazy();
            }
            player.play(&steps);
        });
        let Some(run) = run.filter(|run| run.outcome == self.outcome) else { return false };

        // The pause of a calm end is a step, too, so a list may grow.
        let count_steps =
            |steps: &[OrderedStep]| steps.iter().filter(|step| !*is_lazy || !is_pause(step)).count();
        let is_gain = count_steps(&run.record.record.steps) <= count_steps(&self.best.record.steps)
            && run.record.record.steps != self.best.record.steps
            && (self.oracle == Oracle::LeanHost || shrinker.has_failure(&runs.to_scenario(&run.record)));
        if is_gain {
            self.best = run.record;
        }
        is_gain
    }

    fn try_without(&mut self, is_removed: fn(&Action) -> bool) {
        let mut steps = self.steps().to_vec();
        steps.retain(|step| !is_removed(&step.action));
        if steps.len() < self.steps().len() {
            self.try_steps(steps);
        }
    }

    /// Returns the steps that can be removed one by one. Lazy nodes are paused without a step.
    fn list_removable(&self) -> Vec<OrderedStep> {
        self.steps().iter().filter(|step| !self.is_lazy || !is_pause(step)).cloned().collect()
    }

    /// Removes shorter and shorter ranges, from the end of the list to its start, until none can go.
    fn remove_ranges(&mut self) {
        let mut steps = self.list_removable();
        let mut length = steps.len().div_ceil(2);
        while length > 0 && self.shrinker.end == End::FixedPoint {
            let count_before = steps.len();
            let mut end = steps.len();
            while end > 0 {
                let start = end.saturating_sub(length);
                if self.try_steps([&steps[..start], &steps[end..]].concat()) {
                    steps = self.list_removable();
                }
                end = start.min(steps.len());
            }

            let repeats = length == 1 && steps.len() < count_before;
            length = if repeats { 1 } else { (length / 2).min(steps.len().div_ceil(2)) };
        }
    }

    /// Replaces copies by deliveries, and restarts in a sync by those after it.
    fn simplify_steps(&mut self) {
        for index in 0..self.steps().len() {
            let mut steps = self.steps().to_vec();
            let Some(step) = steps.get_mut(index) else { return };
            step.action = match &step.action {
                Action::Copy(name) => Action::Deliver(name.clone()),
                Action::Crash(Restart { node, after_syncs: Some(_) }) => {
                    Action::Crash(Restart { node: *node, after_syncs: None })
                }
                Action::Kill(Restart { node, after_syncs: Some(_) }) => {
                    Action::Kill(Restart { node: *node, after_syncs: None })
                }
                _ => continue,
            };
            self.try_steps(steps);
        }
    }
}

fn is_pause(step: &OrderedStep) -> bool {
    matches!(step.action, Action::Pause(_))
}
