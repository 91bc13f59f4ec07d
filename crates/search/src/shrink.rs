//! Shrinks a failing scenario: searches for a smaller one that still fails for the same [reason](Reason).
//!
//! A [`Shrinker`] neither runs scenarios nor judges them. It proposes simpler scenarios, and the caller
//! answers whether each still fails. The proposals depend only on these answers. So several candidates can be
//! tested in parallel with the same result.
//!
//! The largest gains come first. A round begins with cuts that remove most of the scenario, guided by the
//! evidence of the failure. Then it removes ever shorter ranges from the lists of operations, faults,
//! deviations and nodes, as in delta debugging (Zeller and Hildebrandt, "Simplifying and Isolating
//! Failure-Inducing Input", 2002). Last it simplifies times and settings. Rounds repeat until one removes
//! nothing.

use std::ops::ControlFlow;

use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::time::Time;
use rumormill_engine::base::topology::Topology;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::network::NetworkConfig;
use rumormill_harness::thread_pool::run_in_order;
use rumormill_node::node::roles::layout::RoleLayout;

mod aims;
mod clues;
mod controls;
mod costly_times;
mod cuts;
mod earlier;
mod episode;
pub(crate) mod excerpts;
mod flows;
mod guarantees;
mod lists;
pub(crate) mod load;
mod naming;
mod order;
mod plan;
pub mod position;
pub mod rates;
mod reason;
pub(crate) mod record;
mod rejections;
pub mod search;
mod sites;
pub(super) mod solvable;
pub(crate) mod times;
mod trials;

use aims::{Candidate, Counting};
use clues::Clues;
use cuts::Cut;
use plan::{ListPass, PlanStep, Scope, plan_for};
pub use reason::Reason;
pub use reason::lacks_receivers;
use rejections::{Gain, Rejections};
use rumormill_engine::base::id::NodeSet;
use sites::Setting;
pub use solvable::Reference;

/// Up to this number of operations, faults, deviations and nodes, a scenario is simplified again after any
/// change.
const TINY_SCENARIO: usize = 5;

/// State of the search for a smaller failing scenario.
/// The scenario must list its operations and faults explicitly.
#[derive(Clone, Debug)]
pub struct Shrinker {
    /// The smallest failing scenario found so far.
    smallest: Scenario,
    /// What the run of `smallest` has shown.
    clues: Clues,
    /// The roles of the protocol, if known. Each keeps a node.
    roles: Option<RoleLayout>,
    scope: Scope,
    pass: ShrinkPass,
    /// The size of the scenario when all its settings were last simplified. `None` in the first round.
    polished: Option<Size>,
    /// Whether the current round has changed anything.
    has_progressed: bool,
    /// The proposed scenario, until it is accepted or rejected.
    candidate: Option<Candidate>,
    /// Whether `candidate` only ends `smallest` at its violation, and so does not belong to `pass`.
    is_trimming: bool,
    /// The candidates that this search has rejected. A resumed search begins without any.
    rejections: Rejections,
    /// Number of candidates accepted or rejected so far.
    decided_count: u64,
}

/// Position of the search within a round.
#[derive(Clone, Debug)]
enum ShrinkPass {
    /// Tries the cut that is the step with this index in the [plan](plan_for).
    Cut(usize, Cut),
    /// Tries to remove `chunk_len` entries from position `start`, in the step with this index.
    List { index: usize, pass: ListPass, chunk_len: usize, start: usize },
    /// Tries to simplify one setting. `candidates` holds the untried scenarios, the simplest first.
    Setting { setting: Setting, candidates: std::vec::IntoIter<Scenario> },
    /// The fixed point is reached.
    Done,
}

/// How much a reader of a scenario has to follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Size {
    /// Number of operations, faults, deviations and nodes.
    entries: usize,
    storm_end: Time,
}

/// Returns the number of requests that a scenario lists.
pub(crate) fn request_count(scenario: &Scenario) -> usize {
    scenario.operations.as_ref().map_or(0, Vec::len)
}

/// Returns the number of requests, faults and deviations that a scenario lists.
pub(super) fn step_count(scenario: &Scenario) -> usize {
    request_count(scenario) + scenario.faults.len() + scenario.deviations.len()
}

impl Size {
    fn of(scenario: &Scenario) -> Size {
        let entries = step_count(scenario) + scenario.members().present_count() as usize;
        Size { entries, storm_end: times::storm_end(scenario).unwrap_or_default() }
    }

    /// Returns whether the scenario has changed so much that settings which had to stay are worth another
    /// try.
    fn is_well_below(self, earlier: Size) -> bool {
        self.entries <= TINY_SCENARIO.max(earlier.entries * 3 / 4)
            || self.storm_end.as_nanos() < earlier.storm_end.as_nanos() / 2
    }
}

impl Shrinker {
    /// Starts a search from a failing scenario.
    ///
    /// # Panics
    /// Panics if the scenario leaves its operations or faults to be drawn from the seed.
    pub fn new(failing: Scenario) -> Shrinker {
        Shrinker::with_clues(failing, Clues::default(), None, Scope::Everything)
    }

    /// Like [`new`](Shrinker::new), but never proposes to remove the last node of a role.
    #[doc(hidden)]
    pub fn for_protocol(protocol: &dyn crate::Protocol, failing: Scenario) -> Shrinker {
        let roles = protocol.role_layout(&failing.protocol);
        Shrinker::with_clues(failing, Clues::default(), roles, Scope::Everything)
    }

    fn with_clues(failing: Scenario, clues: Clues, roles: Option<RoleLayout>, scope: Scope) -> Shrinker {
        assert!(
            failing.operations.is_some() && failing.nemesis.is_none(),
            "a scenario can only be shrunk with its operations and faults written out"
        );

        let mut shrinker = Shrinker {
            smallest: failing,
            scope,
            clues,
            roles,
            pass: ShrinkPass::Done,
            polished: None,
            has_progressed: false,
            candidate: None,
            is_trimming: false,
            rejections: Rejections::default(),
            decided_count: 0,
        };

        shrinker.pass = shrinker.pass_from(0);
        shrinker.propose();
        shrinker
    }

    /// Returns the smallest failing scenario found so far.
    pub fn smallest(&self) -> &Scenario {
        &self.smallest
    }

    /// Returns the number of candidates accepted or rejected so far.
    /// It does not depend on the number of threads.
    pub fn decided_count(&self) -> u64 {
        self.decided_count
    }

    /// Returns the next scenario to test, or `None` at the fixed point.
    pub fn candidate(&self) -> Option<&Scenario> {
        self.candidate.as_ref().map(|candidate| &candidate.scenario)
    }

    /// Reports that the candidate fails for the same reason. It becomes the smallest scenario.
    ///
    /// # Panics
    /// Panics if there is no candidate.
    pub fn accept(&mut self) {
        self.accept_with(Clues::default());
    }

    /// Makes the candidate the smallest scenario, and proposes the next one. `clues` come from its run.
    fn accept_with(&mut self, clues: Clues) {
        let candidate = self.candidate.take().expect("there is a candidate");
        self.smallest = aims::as_played(&candidate.scenario, &clues);
        self.clues = clues;
        self.decided_count += 1;
        self.has_progressed = true;

        match &mut self.pass {
            // Stay in place: the cut may apply again, and the entries after a removed range have moved here.
            ShrinkPass::Cut(..) | ShrinkPass::List { .. } => {}
            ShrinkPass::Setting { setting, candidates } => {
                *candidates = setting.candidates(&self.smallest).into_iter();
            }
            ShrinkPass::Done => unreachable!("there is no candidate after the end of the search"),
        }

        self.propose_after_change();
    }

    /// Goes on from the fixed point with a simpler failing scenario that the caller has found.
    fn continue_with(&mut self, simpler: Scenario, clues: Clues) {
        self.polished = Some(Size::of(&self.smallest));
        self.smallest = simpler;
        self.clues = clues;
        self.pass = self.pass_from(0);
        self.propose_after_change();
    }

    /// Proposes the first candidate for a new smallest scenario.
    fn propose_after_change(&mut self) {
        // The violation may now come earlier. So first try to drop everything after it, which shortens all
        // later candidates. If that cut gains nothing, `propose` goes on with the current pass.
        self.candidate = Cut::AtViolation.apply(&self.smallest, &self.clues);
        self.is_trimming = self.candidate.is_some();
        self.propose();
    }

    /// Reports that the candidate passes or fails for another reason.
    ///
    /// # Panics
    /// Panics if there is no candidate.
    pub fn reject(&mut self) {
        let candidate = self.candidate.take().expect("there is no candidate to reject");
        self.rejections.add(&candidate);
        self.decided_count += 1;
        // A candidate that only trims the scenario does not belong to the pass, so the pass stays in place.
        let was_trimming = std::mem::take(&mut self.is_trimming);
        if !was_trimming {
            self.skip();
        }
        self.propose();
    }

    /// Moves past the current cut or range.
    fn skip(&mut self) {
        match &mut self.pass {
            ShrinkPass::Cut(..) => self.next_pass(),
            ShrinkPass::List { chunk_len, start, .. } => *start += *chunk_len,
            ShrinkPass::Setting { .. } | ShrinkPass::Done => {}
        }
    }

    /// Advances through the passes until there is a new candidate or the search is done.
    fn propose(&mut self) {
        while self.candidate.is_none() {
            match &mut self.pass {
                &mut ShrinkPass::Cut(_, cut) => self.propose_or_skip(cut.apply(&self.smallest, &self.clues)),
                // Remove the next range. At the end of the list, start over with shorter ranges, if any.
                ShrinkPass::List { pass, chunk_len, start, .. } => {
                    let ListPass { list, entries, grain } = *pass;
                    let positions = list.positions(&self.smallest, &self.clues, entries);
                    if *start < positions.len() {
                        let end = start.saturating_add(*chunk_len).min(positions.len());
                        let chunk = &positions[*start..end];
                        self.propose_or_skip(list.without(&self.smallest, chunk).map(Candidate::from));
                    } else if let Some(shorter) = grain.next_chunk_len(*chunk_len, positions.len()) {
                        *chunk_len = shorter;
                        *start = 0;
                    } else {
                        self.next_pass();
                    }
                }
                ShrinkPass::Setting { candidates, .. } => match candidates.next().map(Candidate::from) {
                    // Skip a candidate that is only a shorter or rounded form of a rejected one.
                    Some(candidate) if self.rejections.has_covered(&candidate, Gain::Settings) => {}
                    Some(candidate) => self.candidate = Some(candidate),
                    None => self.next_pass(),
                },
                ShrinkPass::Done => return,
            }
        }
    }

    /// Proposes the candidate of a cut or a range, with anchors for its faults.
    ///
    /// Moves on instead if there is no candidate, if it leaves a role without a node, or if nearly the same
    /// one has been rejected.
    fn propose_or_skip(&mut self, candidate: Option<Candidate>) {
        if let Some(candidate) = candidate
            && candidate.scenario.has_all_roles(self.roles.as_ref())
        {
            let candidate = candidate.with_anchors(&self.smallest, &self.clues, Counting::FromStart);
            if !self.rejections.has_covered(&candidate, Gain::Entries) {
                self.candidate = Some(candidate);
                return;
            }
        }
        self.skip();
    }

    /// Advances through the plan, and then through the settings.
    /// Then starts another round if this one made progress.
    fn next_pass(&mut self) {
        self.pass = match self.pass {
            ShrinkPass::Cut(index, _) | ShrinkPass::List { index, .. } => self.pass_from(index + 1),
            ShrinkPass::Setting { setting, .. } => match self.setting_after(setting) {
                Some(next) => self.setting_pass(next),
                // The round is over. The next one begins with the flag cleared.
                None if std::mem::take(&mut self.has_progressed) => self.pass_from(0),
                None => ShrinkPass::Done,
            },
            ShrinkPass::Done => ShrinkPass::Done,
        };
    }

    /// Returns the pass for the first step of the plan, from `first_index` on, that this round includes.
    ///
    /// The first round includes all steps, and later rounds only some. After the plan comes the first
    /// setting, if settings may change.
    fn pass_from(&self, first_index: usize) -> ShrinkPass {
        let mut steps = plan_for(&self.smallest, self.scope).iter().copied().enumerate().skip(first_index);
        let is_first_round = self.polished.is_none();
        match steps.find(|(_, step)| is_first_round || step.is_in_every_round()) {
            Some((index, PlanStep::Cut(cut))) => ShrinkPass::Cut(index, cut),
            Some((index, PlanStep::List(pass))) => {
                let length = pass.list.positions(&self.smallest, &self.clues, pass.entries).len();
                ShrinkPass::List { index, pass, chunk_len: pass.grain.first_chunk_len(length), start: 0 }
            }
            None if self.scope == Scope::OnlyFaults => ShrinkPass::Done,
            None => self.setting_pass(Setting::FIRST),
        }
    }

    fn setting_pass(&self, setting: Setting) -> ShrinkPass {
        ShrinkPass::Setting { setting, candidates: setting.candidates(&self.smallest).into_iter() }
    }

    /// Returns the next setting of this round, or `None` if the round is over.
    ///
    /// The settings after `LAST_OF_EVERY_ROUND` are tried in the first round, and later only if the scenario
    /// has shrunk much since their last try. `polished` is set to its size at each try.
    fn setting_after(&mut self, setting: Setting) -> Option<Setting> {
        if setting == Setting::LAST_OF_EVERY_ROUND {
            let size = Size::of(&self.smallest);
            if self.polished.is_some_and(|polished| !size.is_well_below(polished)) {
                return None;
            }
            self.polished = Some(size);
        }
        setting.next(&self.smallest)
    }
}

/// How a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// No simpler scenario fails for the same reason.
    FixedPoint,
    /// The caller stopped the search early.
    Stopped,
}

/// Runs the search on `jobs` threads.
///
/// `fails` returns whether a scenario fails for the same reason. `keep_going` is called with the smallest
/// scenario so far before each batch of candidates, and stops the search by returning `false`. Unless the
/// search is stopped, the result does not depend on the number of threads.
pub fn shrink(
    shrinker: &mut Shrinker,
    jobs: usize,
    fails: impl Fn(&Scenario) -> bool + Sync,
    mut keep_going: impl FnMut(&Scenario) -> bool,
) -> End {
    while shrinker.candidate().is_some() {
        if !keep_going(shrinker.smallest()) {
            return End::Stopped;
        }

        // Speculate that all candidates are rejected, to get a batch that can be tested in parallel.
        let mut lookahead = shrinker.clone();
        let mut candidates = Vec::with_capacity(jobs.max(1));
        while candidates.len() < jobs.max(1)
            && let Some(candidate) = lookahead.candidate().cloned()
        {
            candidates.push(candidate);
            lookahead.reject();
        }

        match first_failing(&candidates, &fails) {
            Some(first) => {
                for _ in 0..first {
                    shrinker.reject();
                }
                shrinker.accept();
            }
            None => *shrinker = lookahead,
        }
    }
    End::FixedPoint
}

/// Tests the candidates in parallel, and returns the index of the first that fails.
fn first_failing(candidates: &[Scenario], fails: impl Fn(&Scenario) -> bool + Sync) -> Option<usize> {
    let test = |_: &mut (), index: usize| {
        Some(if fails(&candidates[index]) { ControlFlow::Break(index) } else { ControlFlow::Continue(()) })
    };
    run_in_order(0..candidates.len(), &mut vec![(); candidates.len()], test, |flow| flow)
}

/// Returns the scenario without faults, deviations, an order, message loss, duplicates and link overrides.
///
/// If a candidate still fails in this version, its faults are not the cause.
/// Removing nodes may have split its topology, for example.
pub fn without_faults(scenario: &Scenario) -> Scenario {
    let network = NetworkConfig {
        loss: Chance::NEVER,
        duplicate: Chance::NEVER,
        links: Vec::new(),
        ..scenario.network.clone()
    };
    Scenario { network, nemesis: scenario.nemesis.clone(), ..scenario.without_faults() }
}

/// Returns whether [`without_faults`] changes the scenario.
pub fn has_faults(scenario: &Scenario) -> bool {
    !scenario.faults.is_empty()
        || !scenario.deviations.is_empty()
        || !scenario.order.is_empty()
        || without_faults(scenario).network != scenario.network
}

/// Returns the scenario with the nodes that shrinking has removed.
pub fn with_all_nodes(scenario: &Scenario) -> Scenario {
    Scenario { absent: NodeSet::default(), ..scenario.clone() }
}

/// Returns the scenario with a full mesh as its topology.
/// A mesh [stays connected](Reason::keeps_connected) whichever nodes are removed, so it may shrink further.
pub fn with_total_topology(scenario: &Scenario) -> Scenario {
    Scenario { topology: Topology::Total, topology_seed: None, edges: None, ..scenario.clone() }
}
