//! Makes the [trials](super::trials) of a search that has only a scenario, as a test does.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::{Scenario, default_max_events};
use rumormill_engine::sim::fault::scope::FaultScope;
use rumormill_engine::sim::reactive::busiest::BusiestFinder;
use rumormill_engine::sim::reactive::steering::Steering;
use rumormill_engine::sim::{MultiObserver, Observer, TraceEvent};
use rumormill_engine::workload::Verdict;
use rumormill_harness::abandonment::has_abandoned_run;

use super::pace::RequestLog;
use super::trials::{Observation, Outage, Redundancy, Trial, TrialEnd, TrialRunner, choose_outage};
use crate::judging::Summary;
use crate::judging::summary::count_forgiven;
use crate::protocol::Protocol;
use crate::protocol::options::RunOptions;
use crate::unknown_runs::is_too_small;
use crate::walks::OpenSettings;
use crate::walks::size::find_rate;

/// The most requests per second that a trial takes from its scenario. A higher rate was meant for a short
/// run.
const MAX_KEPT_RATE: f64 = 100.0;

/// Runs the nodes of a scenario with a drawn load, and without its own faults.
pub(super) struct ScenarioTrials<'a> {
    pub(super) protocol: &'a dyn Protocol,
    pub(super) given: &'a Scenario,
    pub(super) open: OpenSettings,
    /// The trials that have failed, or were forgiven something that no fault explains.
    pub(super) counted: Vec<(Scenario, Summary)>,
}

impl ScenarioTrials<'_> {
    /// Returns the scenario of a trial. It has the seed 0, as that of a hunt does.
    fn to_scenario(&self, trial: &Trial) -> Scenario {
        let ScenarioTrials { given, open, .. } = *self;
        let mut scenario = Scenario {
            seed: 0,
            nemesis: None,
            faults: trial.outage.iter().map(|(_, fault)| fault.clone()).collect(),
            deviations: Vec::new(),
            order: Vec::new(),
            // A lower limit was meant for the scenario's own length.
            max_events: given.max_events.max(default_max_events()),
            ..given.clone()
        };

        let is_costly = find_rate(given).is_some_and(|rate| rate > MAX_KEPT_RATE);
        let replaced = OpenSettings { time_limit: true, rate: open.rate || is_costly, ..open };
        trial.load.apply(&mut scenario, replaced);
        scenario
    }
}

impl TrialRunner for ScenarioTrials<'_> {
    fn list_outages(&self, busiest: NodeId) -> Vec<Outage> {
        let given = self.given;
        let kinds = given.nemesis.as_ref().map_or_default(|nemesis| nemesis.kinds_to_mix());
        match choose_outage(&FaultScope::all(&given.members()), busiest, &kinds) {
            Some(fault) if self.open.interval => {
                vec![Outage { node: busiest, fault, redundancy: Redundancy::among(given.nodes as usize) }]
            }
            Some(_) | None => Vec::new(),
        }
    }

    fn run(&mut self, trial: &Trial, _: &[Trial]) -> Option<Observation> {
        let scenario = self.to_scenario(trial);
        let mut log = RequestLog::default();
        let mut finder =
            BusiestFinder::new(scenario.nodes, scenario.members().iter().next().unwrap_or(NodeId(0)));
        let mut messages = MessageObserver(&mut finder);
        let mut observers = MultiObserver(vec![&mut log, &mut messages]);

        let summary =
            self.protocol.run_with(&scenario, RunOptions::steered(&Steering::default(), &mut observers));
        if has_abandoned_run() {
            return None;
        }

        let end = if summary.verdict == Verdict::Fail {
            TrialEnd::Failed
        } else if trial.can_grow() && is_too_small(&summary) {
            TrialEnd::TooSmall
        } else {
            TrialEnd::Measured
        };

        // No fault explains what a trial without an outage was forgiven, so the search must report that.
        let is_unexplained = trial.outage.is_none() && !count_forgiven(&summary).is_empty();
        if end == TrialEnd::Failed || is_unexplained {
            self.counted.push((scenario, summary));
        }
        Some(Observation { log, busiest: finder.busiest(), end })
    }
}

struct MessageObserver<'a>(&'a mut BusiestFinder);

impl Observer for MessageObserver<'_> {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        self.0.see(event);
    }

    fn wants_logs(&self) -> bool {
        false
    }
}
