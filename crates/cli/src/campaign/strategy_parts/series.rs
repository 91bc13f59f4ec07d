//! Draws faults at random times, for the strategies that choose only their kinds.
//!
//! The nemesis draws the faults of each kind. This module leaves out the restarts that a run cannot afford.

use rumormill_engine::sim::fault::table::KindRow;
use rumormill_engine::sim::fault::{Fault, FaultKind, Nemesis, NemesisKind};
use rumormill_engine::sim::reactive::steering::count_restarts;
use rumormill_engine::workload::FaultClass;
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::Time;
use rumormill_search::Protocol;

use super::placement::place_around_faults;
use super::{Basis, PlannedRun};

/// The kinds that keep a node from its peers for as long as they last, in the order of their turns.
const LASTING_KINDS: [NemesisKind; 8] = {
    use NemesisKind::*;
    [Partition, Pause, Suspend, Partition, Flaky, Partition, Kill, Crash]
};

/// One in this many runs with random faults splits the data of all connections.
const SPLIT_SHARE: u64 = 3;

pub(in crate::campaign) fn list_lasting(kinds: &[NemesisKind]) -> Vec<NemesisKind> {
    LASTING_KINDS.into_iter().filter(|kind| kinds.contains(kind)).collect()
}

pub(in crate::campaign) fn causes_restarts(kind: &NemesisKind) -> bool {
    matches!(KindRow::of(*kind).class, Some(FaultClass::Crash | FaultClass::Kill | FaultClass::Wipe))
}

pub(in crate::campaign) fn take_in_turn(kinds: &[NemesisKind], number: u64) -> Option<NemesisKind> {
    Some(kinds[number.checked_rem(kinds.len() as u64)? as usize])
}

/// Draws the faults of one kind. The run must still have its nemesis, whose times are used.
pub(in crate::campaign) fn draw_series(run: &PlannedRun, kind: NemesisKind) -> Vec<Fault> {
    let scenario = &run.scenario;
    let times = scenario.nemesis.as_ref().expect("the scenario of random faults has a nemesis");
    let nemesis = Nemesis { kinds: vec![NemesisKind::Swarm, kind], ..*times };
    let faults = match run.nodes.system_file() {
        Some(_) => run.to_scope().draw_faults(&nemesis, scenario.seed, run.time_limit),
        None => nemesis.draw(scenario.seed, run.time_limit, &scenario.members(), scenario.profile),
    };
    faults.into_iter().map(|fault| Fault { at: fault.at + scenario.warmup, ..fault }).collect()
}

/// Draws the faults of these kinds, which share the restarts of the run.
pub(in crate::campaign) fn draw_faults(run: &PlannedRun, kinds: &[NemesisKind]) -> Vec<Fault> {
    let costly_count = kinds.iter().copied().filter(causes_restarts).count().max(1) as u32;
    let stream = &mut Key::new(run.scenario.seed, "shares").stream();
    let mut faults = Vec::new();
    for kind in kinds {
        let mut series = draw_series(run, *kind);
        if let Some(count) = run.max_restarts {
            limit_restarts(&mut series, count.div_ceil(costly_count), stream);
        }
        faults.extend(series);
    }
    faults
}

/// Keeps consecutive faults from a random one on, until they have restarted this many nodes.
/// Faults that restart none all stay.
fn limit_restarts(faults: &mut Vec<Fault>, mut restarts_left: u32, stream: &mut Stream) {
    let first = stream.below(faults.len().max(1) as u64);
    faults.rotate_left(first as usize);
    faults.retain(|fault| {
        let count = count_restarts(&fault.fault);
        let is_kept = count == 0 || restarts_left > 0;
        restarts_left = restarts_left.saturating_sub(count);
        is_kept
    });
}

impl PlannedRun {
    /// Returns the time at which this share of the time limit has passed.
    pub(in crate::campaign) fn to_time(&self, percent: u64) -> Time {
        Time::from_nanos(self.time_limit.as_nanos() / 100 * percent) + self.scenario.warmup
    }

    /// Lets drawn faults take the place of the nemesis.
    pub(in crate::campaign) fn replace_nemesis(&mut self, mut faults: Vec<Fault>) {
        faults.sort_by_key(|fault| fault.at);
        self.drawn_count = faults.len();
        self.scenario.faults.extend(faults);
        self.scenario.nemesis = None;
    }

    /// Adds what accompanies all random faults: splits in some runs, and requests near the faults.
    /// None is sent after `load_end`.
    pub(in crate::campaign) fn accompany(
        mut self,
        basis: &Basis,
        protocol: &dyn Protocol,
        load_end: Time,
    ) -> Self {
        // Splits hide no other failure, and only a rare place may matter.
        if self.scenario.seed % SPLIT_SHARE == 1 && basis.kinds.contains(&NemesisKind::Split) {
            let at = self.to_fault_period(1.0).start;
            let scope = self.to_scope();
            for connections in scope.nodes.iter().filter_map(|node| scope.connections_of(node)) {
                self.scenario.faults.push(Fault { at, lasts: None, fault: FaultKind::Split(connections) });
                self.drawn_count += 1;
            }
        }

        if basis.places_requests {
            place_around_faults(protocol, &mut self.scenario, self.time_limit, load_end);
        }
        self
    }

    /// Returns the run with the faults of one kind in place of its nemesis.
    pub(in crate::campaign) fn with_one_kind(
        mut self,
        basis: &Basis,
        protocol: &dyn Protocol,
        kind: Option<NemesisKind>,
    ) -> Self {
        basis.add_opening(&mut self);
        self.replace_nemesis(draw_faults(&self, kind.as_slice()));
        let load_end = self.to_time(100);
        self.accompany(basis, protocol, load_end)
    }
}
