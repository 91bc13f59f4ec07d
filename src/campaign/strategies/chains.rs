//! A fault, and further ones at the steps that it brings about, such as a vote, a reconnect or a restart.

use rumormill_core::internal::script::{Absence, Chains};

use crate::base::id::NodeId;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::settings::NodeKind;
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::run::Protocol;

struct ChainedFaults {
    timed: TimedScenario,
    absences: Vec<Absence>,
    replicas: Vec<NodeId>,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    require(!matches!(planner.given.nodes, NodeKind::Rust), Refusal::System("walks take their place"))?;
    let absences = planner.list_absences();
    require(!absences.is_empty(), Refusal::System("no fault of the hunt takes a node away"))?;
    require(planner.largest().nodes > 1, Refusal::System("there is only one node"))?;
    require(!planner.measured.calm.tasks.is_empty(), Refusal::System("the run without faults has no steps"))?;
    planner.require_scripts()?;

    let time_limit = planner.choose_length(planner.time_limit + planner.time_limit);
    let timed = planner.with_few_clients(planner.load_for_scripts(time_limit, planner.rate)?);
    let mut replicas = planner.list_replicas();
    if replicas.is_empty() {
        replicas = (0..planner.largest().nodes).map(NodeId).collect();
    }
    Ok(Box::new(ChainedFaults { timed, absences, replicas }))
}

impl Strategy for ChainedFaults {
    fn share(&self) -> u32 {
        2
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin(&self.timed, turn.seed, Size::Short);
        let members = run.scenario.members();
        let chains = Chains {
            absences: self.absences.clone(),
            unit: basis.unit,
            period: run.to_fault_period(0.85),
            replicas: self.replicas.iter().copied().filter(|node| members.contains(*node)).collect(),
            max_outages: run.max_restarts.unwrap_or(u32::MAX),
        };
        run.scripts = chains.draw(turn.seed);
        run
    }
}
