//! The order in which a round tries cuts and removes entries from lists. The settings follow.

use super::cuts::Cut;
use super::episode::Extent::{Cold, Narrow, Warm, Wide};
use super::lists::Entries::{self, Cited, Uncited};
use super::lists::Grain::{self, Coarse, Fine};
use super::lists::List::{self, Deviations, Faults, Nodes, Operations};
use crate::scenario::Scenario;

/// A pass over some entries of a list.
#[derive(Clone, Copy, Debug)]
pub(super) struct ListPass {
    pub(super) list: List,
    pub(super) entries: Entries,
    pub(super) grain: Grain,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Cut(Cut),
    List(ListPass),
}

impl Step {
    /// After the first round, each entry has been found to be needed, so few go together.
    pub(super) fn is_in_every_round(self) -> bool {
        match self {
            Step::Cut(cut) => !cut.is_guess(),
            Step::List(pass) => pass.grain == Fine,
        }
    }
}

const fn remove(list: List, entries: Entries, grain: Grain) -> Step {
    Step::List(ListPass { list, entries, grain })
}

/// Long ranges go from all lists before short ones go from any, because those take many runs.
const FOR_RUST_NODES: &[Step] = &[
    Step::Cut(Cut::Aims),
    Step::Cut(Cut::CitedAndShort),
    Step::Cut(Cut::Beginning(16)),
    Step::Cut(Cut::Cited),
    Step::Cut(Cut::Keys),
    Step::Cut(Cut::Beginning(4)),
    Step::Cut(Cut::AtViolation),
    Step::Cut(Cut::End(8)),
    Step::Cut(Cut::End(4)),
    Step::Cut(Cut::End(2)),
    remove(Operations, Uncited, Coarse),
    remove(Faults, Uncited, Coarse),
    remove(Deviations, Uncited, Coarse),
    remove(Nodes, Uncited, Coarse),
    remove(Faults, Uncited, Fine),
    remove(Deviations, Uncited, Fine),
    remove(Operations, Uncited, Fine),
    remove(Nodes, Uncited, Fine),
    remove(Operations, Cited, Fine),
    remove(Nodes, Cited, Fine),
];

/// A run of a program takes seconds, so a budget holds only dozens.
/// The few faults go first, and then tell which requests and times matter.
const FOR_PROGRAMS: &[Step] = &[
    Step::Cut(Cut::Aims),
    Step::Cut(Cut::Episode(Narrow)),
    Step::Cut(Cut::Episode(Cold)),
    Step::Cut(Cut::Episode(Warm)),
    Step::Cut(Cut::Episode(Wide)),
    Step::Cut(Cut::IdleTime),
    Step::Cut(Cut::CitedAndShort),
    Step::Cut(Cut::Beginning(16)),
    Step::Cut(Cut::Cited),
    Step::Cut(Cut::NearFaults(2)),
    Step::Cut(Cut::Keys),
    Step::Cut(Cut::Beginning(4)),
    Step::Cut(Cut::Effective),
    Step::Cut(Cut::AtViolation),
    Step::Cut(Cut::End(4)),
    Step::Cut(Cut::Beginning(2)),
    Step::Cut(Cut::End(2)),
    remove(Faults, Uncited, Coarse),
    remove(Faults, Uncited, Fine),
    Step::Cut(Cut::Episode(Narrow)),
    Step::Cut(Cut::Episode(Cold)),
    Step::Cut(Cut::Episode(Warm)),
    Step::Cut(Cut::Episode(Wide)),
    Step::Cut(Cut::IdleTime),
    Step::Cut(Cut::Cited),
    Step::Cut(Cut::Earlier { count: 1, skipped: 0 }),
    Step::Cut(Cut::Earlier { count: 2, skipped: 0 }),
    Step::Cut(Cut::Earlier { count: 1, skipped: 1 }),
    Step::Cut(Cut::Earlier { count: 2, skipped: 1 }),
    Step::Cut(Cut::Earlier { count: 3, skipped: 0 }),
    Step::Cut(Cut::NearFaults(2)),
    Step::Cut(Cut::Effective),
    Step::Cut(Cut::NearFaults(8)),
    Step::Cut(Cut::NearFaults(32)),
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

pub(super) fn plan_for(scenario: &Scenario) -> &'static [Step] {
    if scenario.program.is_some() { FOR_PROGRAMS } else { FOR_RUST_NODES }
}
