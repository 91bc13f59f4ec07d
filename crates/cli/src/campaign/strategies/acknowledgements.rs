//! Cuts the power right after a write is acknowledged that no sync has covered. This script accompanies other
//! strategies, because a system that syncs before it answers hardly ever meets it.
//!
//! A replica that has synced stays down for longer, because it would bring the write back. A quick sync can
//! hide an early acknowledgement, so the runs of steps begin with slow syncs.

use rumormill_engine::sim::fault::{DiskFault, FaultKind, NemesisKind};
use rumormill_engine::sim::network::Latency;
use rumormill_engine::sim::script::effect::{Effect, Target};
use rumormill_engine::sim::script::{Cue, Line, Mark, Rest, Round, Script, scale};
use rumormill_node::time::Span;

use crate::campaign::strategy_parts::{Basis, PlannedRun};

/// The number of such power losses in a run. One is too few, because unsynced data may survive it.
const POWER_LOSS_COUNT: usize = 3;

/// The length of a slow sync, and for how many units syncs are slow.
const SLOW_SYNC: Span = Span::from_millis(20);
const SLOW_UNITS: f64 = 4.0;

/// Lets a run begin with slow syncs, if the hunt may. A response that does not wait for its sync mostly
/// arrives after a quick one all the same.
pub(super) fn add_slow_syncs(run: &mut PlannedRun, basis: &Basis) {
    let nodes = run.to_scope().nodes;
    let Some(stand_in) = nodes.iter().next() else { return };
    if !basis.kinds.contains(&NemesisKind::SlowSync) || basis.nodes.servers().is_none() {
        return;
    }

    let fault = FaultKind::Disk(DiskFault { nodes, sync: Some(Latency::Constant(SLOW_SYNC)), fails: false });
    let effect = Effect::Given { fault, stand_in };
    let line = Line::new(Cue::Now, effect, Target::Node(stand_in), scale(basis.unit, SLOW_UNITS));
    let rounds = vec![Round { rest: Rest::For(Span::ZERO), lines: vec![line] }];
    let period = run.to_fault_period(0.75);
    run.scripts.push(Script { rounds, period, patience: basis.unit, replicas: Vec::new() });
}

/// Adds the script, if the nodes are servers, and the power of any number of them may fail.
pub(super) fn add_script(run: &mut PlannedRun, basis: &Basis) {
    let may_crash_all =
        basis.kinds.contains(&NemesisKind::CrashAll) || run.to_scope().nodes.iter().count() == 1;
    if !basis.kinds.contains(&NemesisKind::Crash) || !may_crash_all || basis.nodes.servers().is_none() {
        return;
    }

    let line = Line::new(
        Cue::Marked { mark: Mark::Unsynced, number: 1 },
        Effect::PowerLoss,
        Target::Actor,
        basis.unit,
    );

    let rounds = vec![Round { rest: Rest::For(Span::ZERO), lines: vec![line] }; POWER_LOSS_COUNT];
    let period = run.to_fault_period(0.75);
    run.scripts.push(Script { rounds, period, patience: run.time_limit, replicas: Vec::new() });
}
