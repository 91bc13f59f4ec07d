//! Exhaustive exploration: runs a scenario with every set of up to N deviations, such as lost messages or
//! crashes.
//!
//! The search is a tree. Each run reports its decisions: the messages and inputs at which it could deviate. A
//! child adds one deviation, at a decision later than all earlier deviations. Nothing before that decision
//! changes, so each set of deviations is run exactly once. This is delay bounding (Emmi, Qadeer and
//! Rakamaric, "Delay-bounded scheduling", 2011) extended with faults. The order of the runs follows
//! lineage-driven fault injection (Alvaro, Rosen and Hellerstein, 2015): deviations that prevent a node from
//! learning something new are tried first.
//!
//! This module does not know the types of nodes, and reads no clock.
//!
//! Of the states that a crash can leave of a `Durable` value, at most 256 are tried, and the report says if
//! there are more. A node with files is also crashed between any two file operations, each time with 18
//! states of the disk, which differ in what remains of the unsynced changes. For a real process, each crash
//! is tried with the loss of all unsynced writes, and with a sample of the partial losses.

use std::ops::{ControlFlow, Range};

use rumormill_engine::base::id::NodeSet;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::node::torn_writes::MAX_CRASH_STATES;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::{Deviation, DiskEvent};
use rumormill_engine::workload::Verdict;
use rumormill_harness::failure_file::to_test_folder;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::{core_count, run_in_order};
use serde::{Deserialize, Serialize};

use crate::protocol::missing_durable::check_durable_to_explore;
use crate::protocol::{Judgement, Protocol, RepeatedRuns, no_disk_left};

mod baseline;
mod candidates;
mod left_out;
pub mod recovery;
mod results;
mod size;

pub use baseline::base;
use candidates::possible_deviations;
pub use left_out::LeftOut;
use left_out::TOO_MANY_STATES;
pub use results::{Class, ExploreResults, Failure, Level, OfShard, Part, VacuousReason};
pub use size::Size;

/// Number of parts into which the runs with the same number of deviations are split.
///
/// A run's part depends only on the scenario and the bounds, so different machines can explore different
/// parts.
pub const PARTS: u64 = 256;

/// Identifies the failure of a run whose nodes are not deterministic.
const NOT_DETERMINISTIC: &str =
    "not deterministic: an event of one run did not occur when the run was repeated";

/// Limits of an exploration: which deviations are tried, and how many at once.
/// A result is only valid within these bounds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bounds {
    /// Maximum number of deviations in a run.
    pub most: u32,
    /// Kinds of deviations to try.
    pub kinds: Vec<Kind>,
    /// Start of the time in which runs may deviate. By default the start of the run.
    pub from: Time,
    /// End (exclusive) of the time in which runs may deviate. `None` means the end of the storm.
    pub until: Option<Time>,
    /// If given, only messages sent by these nodes and inputs of these nodes may deviate.
    pub nodes: Option<NodeSet>,
    /// How long a node stays down or paused.
    pub lasting: Span,
    /// Order of the runs with the same number of deviations.
    pub first: SearchOrder,
}

/// A kind of deviation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// A message is lost.
    Lose,
    /// A message is delayed until all messages in flight at the same time have arrived, or until the end of
    /// the storm.
    Delay,
    /// A message is delivered twice. The copy arrives as late as a delayed message.
    Duplicate,
    /// A node crashes before or after an input or a sync, and restarts with its disk.
    /// Each state that unsynced writes can leave is tried.
    Crash,
    /// A node crashes before or after an input or a sync, and restarts with an empty disk.
    Wipe,
    /// A node is paused before an input or a sync.
    Pause,
}

impl Kind {
    /// All kinds of deviations.
    pub const ALL: [Kind; 6] =
        [Kind::Lose, Kind::Delay, Kind::Duplicate, Kind::Crash, Kind::Wipe, Kind::Pause];

    /// Returns the name used on the command line and in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Lose => "lose",
            Kind::Delay => "delay",
            Kind::Duplicate => "duplicate",
            Kind::Crash => "crash",
            Kind::Wipe => "wipe",
            Kind::Pause => "pause",
        }
    }
}

/// Order of the runs with the same number of deviations.
/// It only decides which runs come first; none is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SearchOrder {
    /// First the runs in which every deviation hits a message or input that changed what a node stores.
    Lineage,
    /// First the runs that deviate earliest.
    Earliest,
}

impl Bounds {
    /// Creates bounds for up to `most` deviations of these kinds during the whole storm.
    /// Nodes stay down or paused for 1 s.
    pub fn new(most: u32, kinds: impl IntoIterator<Item = Kind>) -> Bounds {
        Bounds {
            most,
            kinds: kinds.into_iter().collect(),
            from: Time::ZERO,
            until: None,
            nodes: None,
            lasting: Span::from_secs(1),
            first: SearchOrder::Lineage,
        }
    }
}

/// Runs a scenario with all sets of deviations within the bounds, on all cores.
///
/// Starts with no deviation and adds one at a time. Stops after the first number of deviations that breaks
/// the protocol. Randomness of the network is removed first. [`ExploreResults::left_out`] lists what was not
/// tried.
///
/// # Panics
/// Panics as [`Protocol::run_with`] does, and if a node has no method that returns its durable state.
pub fn explore(protocol: &dyn Protocol, scenario: &Scenario, bounds: &Bounds) -> ExploreResults {
    explore_while(protocol, scenario, bounds, &|| true)
}

/// Explores like [`explore`], but calls `keep_going` before each run and stops once it returns `false`.
///
/// # Panics
/// Panics as [`explore`] does.
pub fn explore_while(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    bounds: &Bounds,
    keep_going: &(dyn Fn() -> bool + Sync),
) -> ExploreResults {
    if let Err(error) = check_durable_to_explore(protocol, scenario) {
        panic!("{error}");
    }

    let _quiet = QuietThread::begin();
    let scenario = base(protocol, scenario);
    let explorer = Explorer::new(protocol, &scenario, bounds.clone());
    let mut results = ExploreResults::default();
    let mut workers = vec![(); core_count()];
    for deviations in 0..=bounds.most {
        let explore_part = |_: &mut (), index| {
            let _quiet = QuietThread::begin();
            Some(explorer.part(deviations, index, keep_going))
        };

        run_in_order(0..PARTS, &mut workers, explore_part, |part| {
            results.add(deviations, part);
            ControlFlow::<()>::Continue(())
        });

        if results.is_finished() || !results.0[&deviations].is_complete() {
            break;
        }
    }

    // Give each kind of failure a scenario file that replays its first run.
    for failure in results.0.values_mut().flat_map(|level| &mut level.failures) {
        let deviations = failure.first.clone();
        failure.scenario = Some(Scenario { deviations, ..scenario.clone() }.to_concise_json());
        failure.folder = to_test_folder(protocol.node_type_name(), &scenario.name);
    }
    results
}

/// Explores the runs of a scenario, one [part](PARTS) at a time.
#[expect(missing_debug_implementations, reason = "a protocol need not be printable")]
pub struct Explorer<'a> {
    protocol: &'a dyn Protocol,
    scenario: &'a Scenario,
    bounds: Bounds,
    window: Range<Time>,
    storm_end: Time,
    /// The first level of the search tree: every deviation that can be added to the undisturbed run.
    roots: Vec<Candidate>,
}

/// A possible deviation.
#[derive(Clone, Copy, Debug)]
struct Candidate {
    deviation: Deviation,
    /// Whether the targeted message or input changed the node's durable state.
    changes_state: bool,
}

/// State of the search through one [part](PARTS) of the runs.
struct PartSearch<'a, 'b> {
    /// Reruns the scenario. Created on first use, because many parts of a small scenario are empty.
    reruns: Option<Box<dyn RepeatedRuns + 'a>>,
    keep_going: &'b dyn Fn() -> bool,
    /// If `true`, this part has the runs in which every deviation targets a change of durable state.
    /// If `false`, it has the other runs.
    only_state_changes: bool,
    /// The deviations on the current path through the search tree.
    chosen: Vec<Deviation>,
    results: Part,
}

impl<'a> Explorer<'a> {
    /// Creates an explorer for a scenario made by [`base`], in which only the nodes still draw random
    /// numbers.
    ///
    /// # Panics
    /// Panics as [`Protocol::run_with`] does.
    pub fn new(protocol: &'a dyn Protocol, scenario: &'a Scenario, bounds: Bounds) -> Explorer<'a> {
        let storm_end = protocol.run(scenario, None, None).storm_end;
        let until = bounds.until.map_or(storm_end, |until| until.min(storm_end));
        let window = bounds.from..until;
        let mut explorer = Explorer { protocol, scenario, bounds, window, storm_end, roots: Vec::new() };
        explorer.roots = explorer.candidates(&mut *protocol.trials(scenario), &[]);
        explorer
    }

    /// Returns the number of runs with exactly one deviation.
    pub fn single_deviation_count(&self) -> usize {
        self.roots.len()
    }

    /// Performs one [part](PARTS) of the runs with this number of deviations.
    /// Calls `keep_going` before each run, and stops on `false`.
    ///
    /// # Panics
    /// Panics as [`Protocol::run_with`] does.
    pub fn part(&self, deviations: u32, part: u64, keep_going: &dyn Fn() -> bool) -> Part {
        // Runs whose deviations all hit a change of durable state go to the first half of the parts, the
        // other runs to the second half. Within a half, the first deviation decides the part, round-robin.
        let half = PARTS / 2;
        let mut search = PartSearch {
            reruns: None,
            keep_going,
            only_state_changes: part < half,
            chosen: Vec::new(),
            results: Part::default(),
        };

        if deviations == 0 {
            if part == 0 {
                self.run_and_judge(&mut search);
            }
            return search.results;
        }

        for root in self.roots.iter().skip((part % half) as usize).step_by(half as usize) {
            self.run_extensions(&mut search, *root, deviations - 1, true);
        }
        search.results
    }

    /// Runs every set that consists of `search.chosen`, `next` and `remaining` more deviations.
    /// Skips the sets that belong to the other half of the parts.
    ///
    /// `all_change_state` says whether every deviation in `search.chosen` targets a change of durable state.
    fn run_extensions(
        &self,
        search: &mut PartSearch<'a, '_>,
        next: Candidate,
        remaining: u32,
        all_change_state: bool,
    ) {
        // In any order but `Lineage`, all runs belong to the second half.
        let all_change_state =
            all_change_state && next.changes_state && self.bounds.first == SearchOrder::Lineage;
        // One deviation that changes no state rules out the first half at once. The second half is ruled out
        // only when the set is complete, because such a deviation may still be added.
        let belongs_to_other_half =
            if search.only_state_changes { !all_change_state } else { all_change_state && remaining == 0 };
        let was_stopped = !search.results.is_complete();
        if was_stopped || belongs_to_other_half {
            return;
        }

        search.chosen.push(next.deviation);
        if remaining == 0 {
            self.run_and_judge(search);
        } else {
            let reruns = search.reruns.get_or_insert_with(|| self.protocol.trials(self.scenario));
            for child in self.candidates(&mut **reruns, &search.chosen) {
                self.run_extensions(search, child, remaining - 1, all_change_state);
            }
        }

        search.chosen.pop();
    }

    /// Runs the scenario with the `chosen` deviations, and returns the deviations that could be added after
    /// them.
    fn candidates(&self, reruns: &mut dyn RepeatedRuns, chosen: &[Deviation]) -> Vec<Candidate> {
        possible_deviations(&reruns.decisions(chosen, &self.window), &self.bounds, self.storm_end)
    }

    /// Runs the scenario with the deviations in `search.chosen`, and adds the result to `search.results`.
    /// If the caller wants to stop, only marks the results as incomplete.
    fn run_and_judge(&self, search: &mut PartSearch<'a, '_>) {
        if !(search.keep_going)() {
            search.results.mark_incomplete();
            return;
        }

        let reruns = search.reruns.get_or_insert_with(|| self.protocol.trials(self.scenario));
        let judgement = reruns.judge(&search.chosen);
        search.results.add(self.find_failure(&judgement, &search.chosen));
    }

    /// Returns the failure of the run with the `chosen` deviations, if it has one.
    fn find_failure(&self, judgement: &Judgement, chosen: &[Deviation]) -> Option<Failure> {
        let last_disk_event = chosen.last().and_then(Deviation::disk_event);
        let (class, fingerprint) = if judgement.missed > 0 {
            // A deviation missed its message or input, which occurred in the parent run.
            (Class::Broken, NOT_DETERMINISTIC)
        } else if let Some(fingerprint) = &judgement.fails {
            (self.classify(judgement, chosen), fingerprint.as_str())
        } else if last_disk_event == Some(DiskEvent::Write { state: MAX_CRASH_STATES }) {
            // The run passes, but a crash state with this number means that the write may have more states
            // than are tried.
            (Class::Unknown, TOO_MANY_STATES)
        } else {
            return None;
        };
        Some(Failure { class, fingerprint: fingerprint.to_owned(), deviations: chosen.to_vec() })
    }

    /// Classifies a failing run by whether a better protocol could have passed it.
    fn classify(&self, judgement: &Judgement, chosen: &[Deviation]) -> Class {
        match judgement.verdict {
            Verdict::Unknown => Class::Unknown,
            Verdict::Fail if judgement.wipes > 0 => {
                let scenario = Scenario { deviations: chosen.to_vec(), ..self.scenario.clone() };
                let has_lost_all_copies = no_disk_left(self.protocol, &scenario, &judgement.values);
                if has_lost_all_copies { Class::NoDiskLeft } else { Class::Broken }
            }
            // A run with the verdict `pass` counts as failing only if it missed a bound in `expect`.
            Verdict::Pass | Verdict::Fail => Class::Broken,
        }
    }
}

/// All kinds of deviations, in the format of the option `--kinds`.
pub const KINDS: &str = "lose,delay,duplicate,crash,wipe,pause";

impl std::str::FromStr for Kind {
    type Err = String;

    fn from_str(text: &str) -> Result<Kind, String> {
        let kind = Kind::ALL.into_iter().find(|kind| kind.name() == text);
        kind.ok_or_else(|| format!("write kinds from this list, with commas and no spaces: {KINDS}"))
    }
}
