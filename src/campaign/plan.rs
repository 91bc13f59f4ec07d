//! Turns a seed into a scenario. A plan runs nothing, so a seed is the same run on every machine.
//!
//! The plan chooses the scenario of a seed. That scenario's nemesis then draws the faults, as for a scenario that is read from a file.

use crate::base::hash::stable_hash;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, NemesisKind};

pub(crate) mod kinds;

/// The kind of run that a seed gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// The scenario as it is.
    Usual,
    /// The same after an outage that causes a failover.
    AfterFailover,
    /// No faults, but all clients busy. Races between requests and lagging replicas need many requests that overlap.
    Stress,
    /// A swarm of only the faults of clocks. Among twenty kinds they are rare, and restarts erase their damage.
    WrongClocks,
}

/// The strategies of consecutive seeds. A seed whose strategy the plan lacks gets the usual one.
const ROTATION: [Strategy; 4] =
    [Strategy::Usual, Strategy::AfterFailover, Strategy::Stress, Strategy::AfterFailover];

/// The scenarios of all seeds.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    usual: Scenario,
    /// The outage of [`Strategy::AfterFailover`].
    pub(super) opening: Option<Fault>,
    /// The scenario of [`Strategy::Stress`].
    pub(super) stress: Option<Scenario>,
    /// Whether [`Strategy::WrongClocks`] takes the last place of the rotation.
    has_clock_runs: bool,
}

impl Plan {
    /// Returns the plan that gives every seed this scenario.
    pub(crate) fn new(scenario: Scenario) -> Plan {
        Plan { usual: scenario, opening: None, stress: None, has_clock_runs: false }
    }

    /// Gives some seeds only wrong clocks, if the swarm has steps of clocks.
    pub(super) fn add_clock_runs(&mut self) {
        let has = |kind| self.usual.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&kind));
        self.has_clock_runs = has(NemesisKind::Swarm) && has(NemesisKind::ClockStep);
    }

    pub(super) fn strategy_of(&self, seed: u64) -> Strategy {
        let place = (seed % ROTATION.len() as u64) as usize;
        if self.has_clock_runs && place == ROTATION.len() - 1 {
            return Strategy::WrongClocks;
        }
        match ROTATION[place] {
            Strategy::AfterFailover if self.opening.is_none() => Strategy::Usual,
            Strategy::Stress if self.stress.is_none() => Strategy::Usual,
            strategy => strategy,
        }
    }

    pub(crate) fn to_scenario(&self, seed: u64) -> Scenario {
        let scenario = match self.strategy_of(seed) {
            Strategy::Usual => self.usual.clone(),
            Strategy::AfterFailover => {
                let mut scenario = self.usual.clone();
                scenario.faults.extend(self.opening.clone());
                scenario
            }
            Strategy::WrongClocks => {
                use NemesisKind::{ClockStep, Skew, Swarm};
                let mut scenario = self.usual.clone();
                if let Some(nemesis) = &mut scenario.nemesis {
                    nemesis.kinds.retain(|kind| matches!(kind, Swarm | Skew | ClockStep));
                    nemesis.churn = None;
                }
                scenario
            }
            Strategy::Stress => self.stress.clone().expect("only a plan with stress runs has this strategy"),
        };
        Scenario { seed, ..scenario }
    }

    /// Returns a hash that the shards of one hunt share. It leaves out the date, which depends on the day on which a shard runs.
    pub(super) fn to_hash(&self) -> String {
        let to_undated =
            |scenario: &Scenario| Scenario { start_date: None, program: None, ..scenario.clone() };
        let scenarios = (to_undated(&self.usual), self.stress.as_ref().map(to_undated));
        let json = serde_json::to_string(&scenarios).expect("a scenario can be written as JSON");
        format!("{:016x}", stable_hash(&json))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::document::Document;

    fn read_scenario(name: &str) -> Scenario {
        let json =
            serde_json::json!({ "name": name, "nodes": 3, "protocol": { "p": {} }, "workload": { "w": {} } });
        Scenario::read(&Document::parse(name, &json.to_string()).unwrap()).unwrap()
    }

    fn describe_seeds(plan: &Plan) -> Vec<String> {
        let scenarios = (4..8).map(|seed| plan.to_scenario(seed));
        scenarios
            .map(|scenario| format!("{}: {} + {}", scenario.seed, scenario.name, scenario.faults.len()))
            .collect()
    }

    #[test]
    fn seeds_rotate_through_the_strategies_that_the_plan_has() {
        let mut plan = Plan::new(read_scenario("usual"));
        assert_eq!(describe_seeds(&plan), ["4: usual + 0", "5: usual + 0", "6: usual + 0", "7: usual + 0"]);

        plan.stress = Some(read_scenario("stress"));
        plan.opening = serde_json::from_str(r#"{"at": "3s", "fault": {"kill": ["n0"]}}"#).unwrap();
        assert_eq!(describe_seeds(&plan), ["4: usual + 0", "5: usual + 1", "6: stress + 0", "7: usual + 1"]);
    }

    #[test]
    fn the_hash_depends_on_the_scenario_but_not_on_its_date() {
        let scenario = read_scenario("usual");
        let hash = Plan::new(scenario.clone()).to_hash();
        let start_date = Some("2030-05-17".parse().unwrap());
        assert_eq!(Plan::new(Scenario { start_date, ..scenario.clone() }).to_hash(), hash);
        assert_ne!(Plan::new(Scenario { nodes: 4, ..scenario }).to_hash(), hash);
    }
}
