//! One outage of a minute or more, with few requests, for leases, sessions and reconnects that run out.

use crate::base::rng::Key;
use crate::base::time::Span;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::series::draw_faults;
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::run::Protocol;
use crate::sim::fault::{FaultKind, NemesisKind};

/// The lengths of the runs, in seconds.
/// The outage takes more than half, so it outlasts 45 s, 100 s and 5 minutes.
const RUN_SECONDS: [u64; 3] = [90, 200, 570];

/// The number of requests of a run.
const REQUEST_COUNT: f64 = 60.0;

/// How much the idle time of a run may cost, as a multiple of its starts. The shortest is made at any cost.
const MAX_COST: u64 = 4;

struct LongOutages(Vec<TimedScenario>);

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let has_kind =
        planner.largest().nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::LongOutage));
    require(has_kind, Refusal::System("the hunt lacks that kind"))?;
    planner.require_open_length()?;
    if !planner.basis.kinds.is_empty() {
        planner.require_open_faults()?;
    }

    let affordable =
        planner.measured.calm.measure_cost().to_affordable_time().as_secs_f64() as u64 * MAX_COST;
    let is_named = planner.hunt.named_kinds.contains(&NemesisKind::LongOutage);
    let mut scenarios = Vec::new();
    for seconds in RUN_SECONDS {
        if scenarios.is_empty() || is_named || (seconds <= affordable && !planner.is_rate_given()) {
            let time_limit = Span::from_secs(seconds) + planner.given.faults.delay.unwrap_or_default();
            let rate = planner.choose_rate(planner.rate.min(REQUEST_COUNT / seconds as f64));
            scenarios.push(planner.with_few_clients(planner.load(
                planner.given.clone(),
                time_limit,
                rate,
            )?));
        }
    }
    Ok(Box::new(LongOutages(scenarios)))
}

impl Strategy for LongOutages {
    fn share(&self) -> u32 {
        2
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let timed = &self.0[(turn.number % self.0.len() as u64) as usize];
        let mut run = basis.begin(timed, turn.seed, Size::Medium);
        let mut faults = draw_faults(&run, &[NemesisKind::LongOutage]);

        // Many links of servers are unused, and the run has only one fault. So a partition isolates a server.
        let scope = run.to_scope();
        let nodes =
            Vec::from_iter(run.scenario.members().iter().filter(|node| !scope.peers_of(*node).is_empty()));
        for fault in &mut faults {
            let is_cut = matches!(fault.fault, FaultKind::Partition(_) | FaultKind::Cut { .. });
            if is_cut && !nodes.is_empty() && basis.nodes.system_file().is_some() {
                fault.fault = scope.to_isolation(Key::new(turn.seed, "isolated").stream().pick_one(&nodes));
            }
        }
        run.replace_nemesis(faults);
        let load_end = run.to_time(100);
        run.accompany(basis, protocol, load_end)
    }
}
