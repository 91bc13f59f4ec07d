//! Cuts the power right after a write is acknowledged that no sync has covered. This script accompanies other
//! strategies, because a system that syncs before it answers hardly ever meets it.

use rumormill_core::internal::script::{Cue, Effect, Line, Mark, Rest, Round, Script, Target};

use crate::base::time::Span;
use crate::campaign::plan::{Basis, PlannedRun};
use crate::sim::fault::NemesisKind;

/// The number of such power losses in a run. One is too few, because unsynced data may survive it.
const POWER_LOSS_COUNT: usize = 3;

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
