//! One outage of a minute or more, with few requests, for leases, sessions and reconnects that run out.
//!
//! A hunt that lacks that kind, such as one of Maelstrom nodes, gets faults as long as those of `test`.

use rumormill_engine::sim::fault::{FaultKind, NemesisKind};
use rumormill_node::id::NodeSet;
use rumormill_node::rng::Key;
use rumormill_node::time::Span;
use rumormill_search::Protocol;
use rumormill_search::plan::deal::Turn;

use crate::campaign::settings::NodeKind;
use crate::campaign::settings::kinds::name_of;
use crate::campaign::strategy_parts::planner::{Planner, TimedScenario};
use crate::campaign::strategy_parts::series::{draw_faults, list_lasting, take_in_turn};
use crate::campaign::strategy_parts::size::Size;
use crate::campaign::strategy_parts::strategy::{Offer, Refusal, Strategy, require};
use crate::campaign::strategy_parts::{Basis, PlannedRun};
use crate::results::hunt_result::NotTried;

pub(super) const NAME: &str = "long outages";

/// The lengths of the runs, in seconds.
/// The outage takes more than half, so it outlasts 45 s, 100 s and 5 minutes.
const RUN_SECONDS: [u64; 3] = [90, 200, 570];

/// The number of requests of a run.
const REQUEST_COUNT: f64 = 60.0;

/// How much the idle time of a run may cost, as a multiple of its starts. The shortest is made at any cost.
const MAX_COST: u64 = 4;

/// The interval of slow faults, and the length of their runs. They are the defaults of `test`.
const SLOW_INTERVAL: Span = Span::from_secs(10);
const SLOW_TIME_LIMIT: Span = Span::from_secs(60);

/// The share of the seeds.
const SHARE: u32 = 2;

struct LongOutages(Vec<TimedScenario>);

/// Faults of one lasting kind.
struct SlowFaults {
    timed: TimedScenario,
    nodes: NodeKind,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let has_kind =
        planner.largest().nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::LongOutage));
    if !has_kind {
        return offer_slow_faults(planner);
    }

    planner.require_long_runs()?;
    let is_named = planner.hunt.named_kinds.contains(&NemesisKind::LongOutage);
    if !planner.is_named(NemesisKind::LongOutage) {
        planner.require_open_faults()?;
    }

    // This option is applied last, so the hunt cannot replace its value.
    let given = &planner.given;
    let is_replaced =
        given.scenario_file.is_none() && given.replaces(&format!("workload.{}.time_limit", given.workload));
    let is_too_short = is_replaced && planner.time_limit < Span::from_secs(RUN_SECONDS[0]);
    require(!is_too_short, Refusal::Choice("--set fixes the time limit; use --time-limit instead"))?;

    let affordable =
        planner.measured.calm.measure_cost().to_affordable_time().as_secs_f64() as u64 * MAX_COST;

    let mut scenarios = Vec::new();
    for seconds in RUN_SECONDS {
        if scenarios.is_empty() || is_named || (seconds <= affordable && !planner.is_rate_given()) {
            let time_limit = Span::from_secs(seconds) + planner.given.faults.delay.unwrap_or_default();
            let time_limit = time_limit.max(given.load.time_limit.unwrap_or_default());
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

fn offer_slow_faults(planner: &Planner<'_>) -> Offer {
    require(
        !list_lasting(&planner.basis.kinds).is_empty(),
        Refusal::System("the hunt has no lasting faults"),
    )?;

    require(planner.time_limit < SLOW_TIME_LIMIT, Refusal::System("the usual runs are as long"))?;
    planner.require_open_faults()?;
    planner.require_open_length()?;
    require(planner.given.faults.interval.is_none(), Refusal::Choice("the interval is given; leave it out"))?;

    let mut settings = planner.given.clone();
    settings.faults.interval = Some(SLOW_INTERVAL);
    let sparse_rate =
        (planner.rate * planner.time_limit.as_secs_f64() / SLOW_TIME_LIMIT.as_secs_f64()).ceil();
    let timed = planner.load(settings, SLOW_TIME_LIMIT, planner.given.load.rate.unwrap_or(sparse_rate))?;
    Ok(Box::new(SlowFaults { timed: planner.with_few_clients(timed), nodes: planner.given.nodes }))
}

impl Strategy for SlowFaults {
    fn share(&self) -> u32 {
        SHARE
    }

    fn list_untried(&self) -> Vec<NotTried> {
        match self.nodes {
            NodeKind::Rust => vec![NotTried::new(name_of(NemesisKind::LongOutage), "add it to the kinds")],
            // For programs, the list of the missing kinds has it if it applies.
            NodeKind::Program { .. } | NodeKind::Servers(_) => Vec::new(),
        }
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let kind = take_in_turn(&list_lasting(&basis.kinds), turn.number);
        basis.begin(&self.timed, turn.seed, Size::Medium).with_one_kind(basis, protocol, kind)
    }
}

impl Strategy for LongOutages {
    fn share(&self) -> u32 {
        SHARE
    }

    fn to_run(&self, basis: &Basis, protocol: &dyn Protocol, turn: Turn) -> PlannedRun {
        let timed = &self.0[(turn.number % self.0.len() as u64) as usize];
        let mut run = basis.begin(timed, turn.seed, Size::Medium);
        let mut faults = draw_faults(&run, &[NemesisKind::LongOutage]);

        // Many links of servers are unused, and the run has only one fault. So a partition isolates a server.
        let scope = run.to_scope();
        let nodes: Vec<_> =
            run.scenario.members().iter().filter(|node| !scope.peers_of(*node).is_empty()).collect();
        let stream = &mut Key::new(turn.seed, "isolated").stream();

        for fault in &mut faults {
            let is_cut = matches!(fault.fault, FaultKind::Partition(_) | FaultKind::Cut { .. });
            if is_cut && !nodes.is_empty() && basis.nodes.system_file().is_some() {
                fault.fault = scope.to_isolation(stream.pick_one(&nodes));
            }

            // Leases and retries run out only on the nodes that stay.
            if let FaultKind::Kill(absent) | FaultKind::Pause(absent) = &mut fault.fault
                && run.scenario.members().iter().all(|node| absent.contains(node))
            {
                *absent = NodeSet::from_nodes([stream.pick_one(&absent.iter().collect::<Vec<_>>())]);
            }
        }

        run.replace_nemesis(faults);
        let load_end = run.to_time(100);
        run.accompany(basis, protocol, load_end)
    }
}
