//! The order in which a round tries cuts and removes entries from lists. The settings follow.
//!
//! A plan first drops what came after the violation, so that even a few runs give a smaller scenario.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Metric;
use rumormill_engine::workload::problem_kind::Fingerprint;

use super::cuts::Cut;
use super::episode::Extent::{Cold, Narrow, Warm, Wide};
use super::lists::Entries::{self, Cited, Uncited};
use super::lists::Grain::{self, Coarse, Fine};
use super::lists::List::{self, Deviations, Faults, Nodes, Operations};
use crate::judging::Summary;

/// A pass over some entries of a list.
#[derive(Clone, Copy, Debug)]
pub(super) struct ListPass {
    pub(super) list: List,
    pub(super) entries: Entries,
    pub(super) grain: Grain,
}

/// One step of a round.
#[derive(Clone, Copy, Debug)]
pub(super) enum PlanStep {
    Cut(Cut),
    List(ListPass),
}

impl PlanStep {
    /// Returns whether the step is repeated after the first round.
    ///
    /// Guesses and long ranges are not: by then each entry has been found to be needed, so it is unlikely
    /// that many can go at once.
    pub(super) fn is_in_every_round(self) -> bool {
        match self {
            PlanStep::Cut(cut) => !cut.is_guess(),
            PlanStep::List(pass) => pass.grain == Fine,
        }
    }
}

const fn remove(list: List, entries: Entries, grain: Grain) -> PlanStep {
    PlanStep::List(ListPass { list, entries, grain })
}

/// Long ranges go from all lists before short ones go from any, because those take many runs.
const FOR_RUST_NODES: &[PlanStep] = &[
    PlanStep::Cut(Cut::Flood),
    PlanStep::Cut(Cut::LaterFaults),
    PlanStep::Cut(Cut::Aims),
    PlanStep::Cut(Cut::CitedAndShort),
    PlanStep::Cut(Cut::AtViolation),
    PlanStep::Cut(Cut::Beginning(16)),
    PlanStep::Cut(Cut::Cited),
    PlanStep::Cut(Cut::Keys),
    PlanStep::Cut(Cut::Beginning(4)),
    PlanStep::Cut(Cut::End(8)),
    PlanStep::Cut(Cut::End(4)),
    PlanStep::Cut(Cut::End(2)),
    remove(Operations, Uncited, Coarse),
    remove(Faults, Uncited, Coarse),
    remove(Deviations, Uncited, Coarse),
    remove(Nodes, Uncited, Coarse),
    remove(Faults, Uncited, Fine),
    remove(Deviations, Uncited, Fine),
    PlanStep::Cut(Cut::LastRequests(8)),
    PlanStep::Cut(Cut::LastRequests(32)),
    PlanStep::Cut(Cut::LastRequests(128)),
    PlanStep::Cut(Cut::LastRequests(512)),
    remove(Operations, Uncited, Fine),
    remove(Nodes, Uncited, Fine),
    remove(Operations, Cited, Fine),
    remove(Nodes, Cited, Fine),
];

/// A run of a program takes seconds, so a budget holds only dozens.
/// The few faults go first, and then tell which requests and times matter.
const FOR_PROGRAMS: &[PlanStep] = &[
    PlanStep::Cut(Cut::LaterFaults),
    PlanStep::Cut(Cut::Aims),
    PlanStep::Cut(Cut::Episode(Narrow)),
    PlanStep::Cut(Cut::AtViolation),
    PlanStep::Cut(Cut::Episode(Cold)),
    PlanStep::Cut(Cut::Episode(Warm)),
    PlanStep::Cut(Cut::Episode(Wide)),
    PlanStep::Cut(Cut::IdleTime),
    PlanStep::Cut(Cut::CitedAndShort),
    PlanStep::Cut(Cut::Beginning(16)),
    PlanStep::Cut(Cut::Cited),
    PlanStep::Cut(Cut::NearFaults(2)),
    PlanStep::Cut(Cut::Keys),
    PlanStep::Cut(Cut::Beginning(4)),
    PlanStep::Cut(Cut::Effective),
    PlanStep::Cut(Cut::End(4)),
    PlanStep::Cut(Cut::Beginning(2)),
    PlanStep::Cut(Cut::End(2)),
    remove(Faults, Uncited, Coarse),
    remove(Faults, Uncited, Fine),
    PlanStep::Cut(Cut::Episode(Narrow)),
    PlanStep::Cut(Cut::Episode(Cold)),
    PlanStep::Cut(Cut::Episode(Warm)),
    PlanStep::Cut(Cut::Episode(Wide)),
    PlanStep::Cut(Cut::IdleTime),
    PlanStep::Cut(Cut::Cited),
    PlanStep::Cut(Cut::Earlier { count: 1, skipped: 0 }),
    PlanStep::Cut(Cut::Earlier { count: 2, skipped: 0 }),
    PlanStep::Cut(Cut::Earlier { count: 1, skipped: 1 }),
    PlanStep::Cut(Cut::Earlier { count: 2, skipped: 1 }),
    PlanStep::Cut(Cut::Earlier { count: 3, skipped: 0 }),
    PlanStep::Cut(Cut::NearFaults(2)),
    PlanStep::Cut(Cut::Effective),
    PlanStep::Cut(Cut::NearFaults(8)),
    PlanStep::Cut(Cut::NearFaults(32)),
    remove(Operations, Uncited, Coarse),
    remove(Deviations, Uncited, Coarse),
    remove(Nodes, Uncited, Coarse),
    remove(Deviations, Uncited, Fine),
    remove(Operations, Uncited, Fine),
    remove(Faults, Uncited, Fine),
    remove(Nodes, Uncited, Fine),
    remove(Operations, Cited, Fine),
    remove(Nodes, Cited, Fine),
];

/// A bound on a rate or a duration holds for the load, the nodes and the settings for which it was written.
/// With others, a correct node may miss it, too. So only faults are removed.
const FOR_BOUNDS: &[PlanStep] = &[
    remove(Faults, Uncited, Coarse),
    remove(Deviations, Uncited, Coarse),
    remove(Faults, Uncited, Fine),
    remove(Deviations, Uncited, Fine),
];

/// What a search may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    Everything,
    OnlyFaults,
}

impl Scope {
    /// Returns what may change in a failing run. If that only misses a bound, it keeps its load, except if
    /// the bound is an upper limit on a count, which less load makes easier to meet.
    pub(super) fn of(scenario: &Scenario, summary: &Summary) -> Scope {
        let fingerprint = summary.fingerprint(scenario).unwrap_or_default();
        let Some(Fingerprint::Bound { figure }) = Fingerprint::parse(&fingerprint) else {
            return Scope::Everything;
        };

        let is_count = matches!(summary.metric(figure), Some(Metric::Count(_)));
        match scenario.expect.bounds.get(figure) {
            Some(Ok(bound)) if is_count && bound.is_satisfied_by(Metric::Count(0)) => Scope::Everything,
            Some(_) | None => Scope::OnlyFaults,
        }
    }
}

pub(super) fn plan_for(scenario: &Scenario, scope: Scope) -> &'static [PlanStep] {
    match scope {
        Scope::OnlyFaults => FOR_BOUNDS,
        Scope::Everything if scenario.traits.is_costly() => FOR_PROGRAMS,
        Scope::Everything => FOR_RUST_NODES,
    }
}
