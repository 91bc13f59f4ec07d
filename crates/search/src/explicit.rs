//! Makes the randomly generated operations and faults of a scenario explicit, so that the shrinker and users
//! can edit them.

use std::borrow::Cow;

use rumormill_engine::base::id::ClientId;
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::document::Raw;
use rumormill_engine::scenario::{ExplicitOperation, Scenario, groups};
use rumormill_engine::sim::script::look::MovedRequest;
use rumormill_engine::sim::{Observer, TraceEvent, WhenBusy};

use crate::judging::Summary;
use crate::judging::rare_paths::rare_path_uses;
use crate::protocol::{DrawnSchedule, Protocol};
use crate::shrink::record::{RunRecord, RunRecorder};

/// Returns an equivalent scenario that lists its operations, faults and group members instead of drawing
/// them. The run is the same.
pub fn explicit(protocol: &dyn Protocol, scenario: &Scenario) -> Scenario {
    ExplicitRecorder::new(protocol, scenario).run_and_finish(protocol, scenario)
}

/// Like [`explicit`], but random rare paths stay random, because the caller's run may reach other paths.
pub fn explicit_schedule(protocol: &dyn Protocol, scenario: &Scenario) -> Scenario {
    let recorder = ExplicitRecorder { draws_rare_paths: false, ..ExplicitRecorder::new(protocol, scenario) };
    recorder.run_and_finish(protocol, scenario)
}

/// Lists the operations and faults of a scenario as they are drawn, without running it.
///
/// The faults must not react to the run. Each request keeps its scheduled client and time.
pub(crate) fn explicit_without_run(protocol: &dyn Protocol, scenario: &Scenario) -> Scenario {
    let mut recorder = ExplicitRecorder::new(protocol, scenario);
    // With this policy no request moves, so `finish` uses the drawn operations.
    recorder.schedule.when_busy = WhenBusy::StandIn;
    recorder.finish(scenario, None).scenario
}

/// Returns the scenario to show an observer: faults that react are replaced by those that fired in the run.
/// A fault that reacts may be cut short, so only after a run is it known how long each lasts.
pub fn with_fired_faults<'a>(scenario: &'a Scenario, summary: &Summary) -> Cow<'a, Scenario> {
    if scenario.reacts() {
        Cow::Owned(Scenario { faults: summary.faults.clone(), nemesis: None, ..scenario.clone() })
    } else {
        Cow::Borrowed(scenario)
    }
}

/// A scenario that lists its operations and faults, and draws nothing.
#[derive(Clone, Debug)]
pub struct ExplicitScenario {
    /// The scenario.
    pub scenario: Scenario,
    /// For each of its operations, the index that it had in the observed run.
    pub run_indices: Vec<usize>,
    /// What the shrinker needs of that run.
    pub(crate) record: RunRecord,
}

/// Gives the listed requests of a scenario the times, clients and nodes that they had in a run.
///
/// Then sorts the requests by time, and returns for each the index that it had before sorting.
pub fn move_requests(scenario: &mut Scenario, moved: &[MovedRequest]) -> Vec<usize> {
    let Some(operations) = &mut scenario.operations else { return Vec::new() };
    for &MovedRequest { index, at, client, node } in moved {
        operations[index] = ExplicitOperation { at, client, node, ..operations[index].clone() };
    }

    let mut indices: Vec<_> = (0..operations.len()).collect();
    indices.sort_by_key(|index| (operations[*index].at, *index));
    *operations = indices.iter().map(|index| operations[*index].clone()).collect();
    indices
}

/// Makes a scenario explicit while it observes a run that is needed anyway.
/// [`explicit`] makes a run of its own.
#[derive(Debug)]
pub struct ExplicitRecorder {
    /// The scenario, if the protocol has [resolved](Protocol::resolve) it.
    resolved: Option<Scenario>,
    schedule: DrawnSchedule,
    reacts: bool,
    draws_rare_paths: bool,
    run: RunRecorder,
    /// The requests as they were sent, each with the index of its operation.
    sent: Vec<(usize, ExplicitOperation)>,
}

impl ExplicitRecorder {
    /// Draws the operations and faults of the scenario.
    pub fn new(protocol: &dyn Protocol, scenario: &Scenario) -> ExplicitRecorder {
        let resolved = protocol.resolve(scenario);
        let schedule = protocol.drawn(resolved.as_ref().unwrap_or(scenario));
        ExplicitRecorder {
            resolved,
            reacts: scenario.reacts(),
            draws_rare_paths: scenario.protocol.draws_rare_paths(),
            run: RunRecorder::default(),
            schedule,
            sent: Vec::new(),
        }
    }

    /// Returns whether the recorder must observe a run, because faults react, requests move, or rare paths
    /// are drawn.
    pub fn needs_run(&self) -> bool {
        self.reacts || self.draws_rare_paths || self.moves_requests()
    }

    /// Returns whether a free client takes over the request of a busy one.
    /// Then only a run shows which client sends each request, and when.
    fn moves_requests(&self) -> bool {
        matches!(self.schedule.when_busy, WhenBusy::NextFree | WhenBusy::AnyFree)
    }

    fn run_and_finish(mut self, protocol: &dyn Protocol, scenario: &Scenario) -> Scenario {
        let summary =
            if self.needs_run() { Some(protocol.run(scenario, None, Some(&mut self))) } else { None };
        self.finish(scenario, summary.as_ref()).scenario
    }

    /// Returns the explicit form of the scenario that the recorder was made for.
    /// `summary` is that of the observed run, if any.
    pub fn finish(self, scenario: &Scenario, summary: Option<&Summary>) -> ExplicitScenario {
        let (run_indices, operations) = if self.moves_requests() {
            self.sent.into_iter().unzip()
        } else {
            self.schedule.operations.into_iter().enumerate().unzip()
        };

        let faults = match summary {
            Some(summary) if self.reacts => summary.faults.clone(),
            _ => self.schedule.faults,
        };

        let scenario = self.resolved.as_ref().unwrap_or(scenario);
        let mut scenario = Scenario {
            operations: Some(operations),
            faults,
            nemesis: None,
            workload: scenario.drawn_workload().into_owned(),
            concurrency: scenario.drawn_concurrency(),
            load_ranges: None,
            groups: groups::with_explicit_nodes(scenario),
            ..scenario.clone()
        };

        let drawn_paths = if self.draws_rare_paths { summary.map(rare_path_uses) } else { None };
        scenario.protocol.fix_variation(scenario.seed, drawn_paths);

        ExplicitScenario { scenario, run_indices, record: self.run.record }
    }
}

impl Observer for ExplicitRecorder {
    fn wants_logs(&self) -> bool {
        false
    }

    /// Records each request of the load when it is first sent, if requests can move to other clients.
    /// Passes every event on to the recorder of the run.
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Invoke(index, ClientId(client), node, request, _) = *event
            && self.moves_requests()
            // Final reads have higher indices.
            && index < self.schedule.operations.len()
            // A request has a fate once it has been sent.
            && self.run.record.fate_of(index).is_none()
        {
            // If clients have no state, `turns` says how many run at a time, and new ones replace old ones.
            // With 5, client 7 replaces client 2, and is recorded as 2. Its request keeps the scheduled form,
            // because the sent form may be padded for an external program.
            let (client, request) = match self.schedule.turns {
                Some(count) => (client % count, self.schedule.operations[index].request.clone()),
                None => (client, Raw(request.body())),
            };
            self.sent.push((index, ExplicitOperation { at: now, client, node, request }));
        }
        self.run.see(now, event);
    }
}
