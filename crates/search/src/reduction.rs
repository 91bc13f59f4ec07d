//! Makes a run that a search has found as small as the time allows: confirms, shortens and shrinks it.
//! Tests and hunts share these stages. They read no clock, and write no file.

use rumormill_engine::base::hash::hash_of;
use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::rng::Key;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::active_faults::is_ruled_out;
use rumormill_engine::sim::network::Latency;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;

use crate::explicit::{ExplicitRecorder, explicit};
use crate::judging::Summary;
use crate::judging::fault_effects::{FaultEffect, fault_effects};
use crate::protocol::Protocol;
use crate::shrink::excerpts::find_excerpt;
use crate::shrink::position::SearchPosition;
use crate::shrink::request_count;
use crate::shrink::search::Search;
use crate::shrink::step_count;
use crate::unknown_runs::is_lost_to_wipes;
use crate::variation::with_chance;
use crate::walks::FailingWalk;

/// The number of faults and deviations above which a shrunk run is hard to read.
const MAX_READABLE_FAULTS: usize = 4;

/// Maximum number of times that the reduction of a walk begins anew, while its result is hard to read.
const MAX_RESTARTS: u64 = 2;

/// The requests from which a run is large, and the most that the candidates of such runs may have in all. A
/// failure that needs a thousand requests would otherwise get thousands of candidates, and stay as long.
const LARGE_RUN_REQUESTS: usize = 500;
const MAX_LARGE_REQUESTS: usize = 150_000;

/// A run that has failed, as its search has found it.
#[derive(Debug)]
pub struct FailingRun {
    pub scenario: Scenario,
    pub summary: Summary,
    /// The walk that the scenario repeats, if any.
    pub walk: Option<FailingWalk>,
}

impl FailingRun {
    /// Returns a run that is no walk.
    pub fn new(scenario: Scenario, summary: Summary) -> FailingRun {
        FailingRun { scenario, summary, walk: None }
    }
}

/// The stages of a reduction that can take long, in the order of their first turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReductionStage {
    Walks,
    Excerpts,
    Shrinker,
    /// Single runs that make the diagram plainer after the shrinker was cut short.
    Cleanup,
}

/// Says whether a stage may begin a further batch of runs.
pub type StageLimit<'a> = &'a dyn Fn(ReductionStage) -> bool;

/// A failing run, and the smallest one with its failure so far.
pub struct Reduction<'a> {
    pub protocol: &'a dyn Protocol,
    /// The run as it was found, with its requests and faults written out.
    pub original: Scenario,
    pub smallest: Scenario,
    pub summary: Summary,
    /// Where the shrinker was cut short, if it was.
    pub position: Option<SearchPosition>,
}

impl<'a> Reduction<'a> {
    /// Repeats a run that had this verdict. Returns `None` if it does not fail in that way again.
    /// A run that only misses a bound has the verdict `Pass`.
    pub fn confirm(protocol: &'a dyn Protocol, scenario: &Scenario, verdict: Verdict) -> Option<Self> {
        let original = explicit(protocol, scenario);
        let summary = protocol.run_without_digest(&original);
        if summary.verdict != verdict || summary.fingerprint(&original).is_none() {
            return None;
        }
        Some(Reduction { protocol, smallest: original.clone(), original, summary, position: None })
    }

    /// Returns the smallest scenario so far.
    pub fn scenario(&self) -> &Scenario {
        &self.smallest
    }

    pub fn fingerprint(&self) -> Option<String> {
        self.summary.fingerprint(&self.smallest)
    }

    /// Shortens the run, and then shrinks it from where the shrinker has stopped.
    pub fn reduce(&mut self, walk: Option<&FailingWalk>, limit: StageLimit<'_>) {
        self.shorten(walk, limit);
        self.shrink(limit);

        // The shrinker has a position only if it was cut short, and so has not got to the rare paths.
        let is_cut_short = self.position.is_some();
        if is_cut_short && limit(ReductionStage::Cleanup) {
            self.remove_needless_paths();
        }
        if !is_cut_short && let Some(walk) = walk {
            self.restart_while_large(walk, limit);
        }
    }

    /// Reduces the walk anew with other variations, and keeps the smallest result. A large result mostly
    /// depends on the lucky timing of all its faults, so no removal of one can succeed.
    fn restart_while_large(&mut self, walk: &FailingWalk, limit: StageLimit<'_>) {
        for attempt in 1..=MAX_RESTARTS {
            if self.count_faults() <= MAX_READABLE_FAULTS {
                return;
            }
            let Some(mut other) = self.shorten_walk(walk, attempt, limit) else { continue };

            other.remove_idle_faults();
            other.shrink(limit);
            let is_smaller = other.count_faults() < self.count_faults()
                && step_count(&other.smallest) < step_count(&self.smallest);
            if is_smaller && other.position.is_none() {
                self.smallest = other.smallest;
                self.summary = other.summary;
            }
        }
    }

    fn count_faults(&self) -> usize {
        self.smallest.faults.len() + self.smallest.deviations.len()
    }

    /// Takes the large gains that the shrinker would find slowly or never, because each of its candidates
    /// keeps the times of the remaining faults and requests.
    pub fn shorten(&mut self, walk: Option<&FailingWalk>, limit: StageLimit<'_>) {
        // A bound was written for its whole load, so only the shrinker's rules for bounds may reduce its run.
        // An order has no fixed times.
        if self.summary.verdict != Verdict::Fail || !self.smallest.order.is_empty() {
            return;
        }

        if let Some(walk) = walk
            && let Some(shorter) = self.shorten_walk(walk, 0, limit)
        {
            self.smallest = shorter.smallest;
            self.summary = shorter.summary;
        }
        self.remove_latency_of_livelock();
        self.try_excerpts(limit);
        if self.position.is_none() {
            self.remove_idle_faults();
        }
    }

    /// Takes a simpler scenario in place of the smallest, if it fails in the same way.
    pub fn try_simpler(&mut self, scenario: Scenario) {
        let summary = self.protocol.run_without_digest(&scenario);
        if summary.fingerprint(&scenario) == self.fingerprint() {
            self.smallest = scenario;
            self.summary = summary;
        }
    }

    /// Returns the reduction that begins with a shorter walk, if this attempt finds one.
    fn shorten_walk(&self, walk: &FailingWalk, attempt: u64, limit: StageLimit<'_>) -> Option<Self> {
        let shorter = walk.shorten(self.protocol, attempt, &|| limit(ReductionStage::Walks))?;
        Reduction::confirm(self.protocol, &shorter, Verdict::Fail)
    }

    /// Removes the latency of a run of replicas that answer each other without end. That shows after far
    /// fewer messages if they take no time, so all later runs are cheaper.
    fn remove_latency_of_livelock(&mut self) {
        let is_endless_exchange =
            self.smallest.traits.compares_views && self.summary.worst_kind() == Some(ProblemKind::Livelock);
        if is_endless_exchange && self.smallest.network.latency != Latency::ZERO {
            let mut scenario = self.smallest.clone();
            scenario.network.latency = Latency::ZERO;
            self.try_simpler(scenario);
        }
    }

    /// Takes an excerpt with the same failure, if the run is costly and there is one.
    fn try_excerpts(&mut self, limit: StageLimit<'_>) {
        // Each start of a test tries other excerpts.
        let position = self.position.as_ref().map(ToString::to_string);
        let key = Key::new(self.smallest.seed, "excerpts").with(hash_of(&position));
        let keep_going = || limit(ReductionStage::Excerpts);
        let excerpt = find_excerpt(self.protocol, &self.smallest, &self.summary, key, &keep_going);

        // With its other seed, the wipes of an excerpt may destroy every copy, which no fix could prevent.
        if let Some((scenario, summary)) = excerpt
            && !is_lost_to_wipes(self.protocol, &scenario, &summary)
        {
            self.smallest = scenario;
            self.summary = summary;
            self.position = None;
        }
    }

    /// Removes all faults that had no effect, or that their hosts do not allow. That takes one run, so it is
    /// done however little time is left.
    fn remove_idle_faults(&mut self) {
        // There is an effect for each fault, in the same order.
        let mut effects = fault_effects(&self.summary, &self.smallest).into_iter();
        let mut scenario = self.smallest.clone();
        scenario.faults.retain(|_| effects.next().is_none_or(|effect| effect == FaultEffect::TookEffect));
        if let Some(roles) = self.protocol.role_layout(&scenario.protocol) {
            scenario.faults.retain(|fault| !is_ruled_out(fault, &roles));
        }

        if scenario.faults.len() < self.smallest.faults.len() {
            self.try_simpler(scenario);
        }
    }

    fn shrink(&mut self, limit: StageLimit<'_>) {
        let listed = ExplicitRecorder::new(self.protocol, &self.smallest).finish(&self.smallest, None);
        let search = Search { start: self.position.take(), ..Search::new(self.protocol) };

        let mut large_request_count = 0;
        let mut keep_going = |smallest: &Scenario| {
            large_request_count +=
                Some(request_count(smallest)).filter(|count| *count >= LARGE_RUN_REQUESTS).unwrap_or(0);
            large_request_count <= MAX_LARGE_REQUESTS && limit(ReductionStage::Shrinker)
        };
        if let Ok(shrunk) = search.run(&listed, &self.summary, &mut keep_going) {
            self.smallest = shrunk.scenario;
            self.summary = shrunk.summary;
            self.position = shrunk.position;
        }
    }

    /// Switches off each rare path without which the run fails, too, so that no diagram blames it.
    fn remove_needless_paths(&mut self) {
        for name in self.smallest.protocol.list_rare_paths().keys() {
            self.try_simpler(with_chance(&self.smallest, name, Chance::NEVER));
        }
    }
}
