//! Checks whether a candidate, a smaller scenario that the shrinker proposes, fails for the same reason as
//! the original.

use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::gone_nodes::dead_links;
use rumormill_engine::scenario::order_dependence::OrderDependence;
use rumormill_engine::sim::script::AnchoredFault;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Metric, Verdict};

use super::aims::run_candidate;
use super::clues::Clues;
use super::load::may_depend_on_load;
use super::record::RunRecorder;
use super::solvable::{is_connected, is_tolerated};
use super::{request_count, without_faults};
use crate::judging::Summary;
use crate::judging::summary::identify_failure;
use crate::protocol::Protocol;
use crate::protocol::repeated_runs::has_destroyed_data;

/// A candidate may run this many times as many events as the original run.
/// The limit stops candidates that never end.
const MAX_EVENTS_FACTOR: u64 = 4;

/// The events that a candidate may run in addition, so that a short original leaves room.
const SPARE_EVENTS: u64 = 10_000;

/// Why a scenario fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reason {
    symptom: Symptom,
    /// Whether the scenario passes once faults and message loss are removed.
    needs_faults: bool,
    /// Whether wipes destroyed every copy of the lost values.
    /// Then the faults are to blame, and not the protocol.
    no_disk_left: bool,
    /// Whether the topology is a connected graph.
    is_connected: bool,
    /// Whether no more nodes are gone than the scenario tolerates.
    is_tolerated: bool,
}

/// The part of a [`Reason`] that a single run shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Symptom {
    fingerprint: String,
    identity: String,
    /// Whether any request was acknowledged.
    has_acknowledgements: bool,
    /// Whether each node to which another one has sent is in the run.
    has_all_receivers: bool,
    /// The kind of the problem, if it is that of a check which may depend on the load.
    pub(super) check_of_load: Option<String>,
    max_events: u64,
    /// Whether the run fails before the check of the order, which candidates then need not make.
    skips_order: bool,
}

/// How far a candidate is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RunExtent {
    /// Without the check of recovery, which takes about half of the time of a short run that passes.
    UntilFinalRequests,
    Whole,
}

impl Symptom {
    /// Returns the symptom of a run, or `None` if the run passes.
    pub(super) fn of(scenario: &Scenario, summary: &Summary) -> Option<Symptom> {
        Some(Symptom {
            fingerprint: summary.fingerprint(scenario)?,
            identity: identify_failure(scenario, summary)?,
            has_acknowledgements: has_acknowledged(summary),
            has_all_receivers: !lacks_receivers(scenario, summary),
            check_of_load: may_depend_on_load(summary).then(|| summary.problems[0].kind.to_string()),
            max_events: summary
                .counters
                .events
                .saturating_mul(MAX_EVENTS_FACTOR)
                .saturating_add(SPARE_EVENTS),
            skips_order: scenario.order_dependence() != OrderDependence::Ignore
                && summary.verdict == Verdict::Fail
                && summary.worst_kind() != Some(ProblemKind::OrderDependence),
        })
    }

    /// Returns whether a run fails with the same identity. If the original did, it must also acknowledge a
    /// request, and have each node to which another one sends.
    pub(super) fn is_shown_by(&self, candidate: &Scenario, summary: &Summary) -> bool {
        identify_failure(candidate, summary).as_ref() == Some(&self.identity)
            && (!self.has_acknowledgements || has_acknowledged(summary))
            && !(self.has_all_receivers && lacks_receivers(candidate, summary))
    }

    /// Returns whether a run lacks this failure: it passes, or it is a system that fails in another way.
    /// For a run without faults, this shows that the failure needs them.
    pub(super) fn is_absent_from(&self, scenario: &Scenario, summary: &Summary) -> bool {
        let Some(identity) = identify_failure(scenario, summary) else { return true };
        scenario.traits.has_checks && summary.verdict == Verdict::Fail && identity != self.identity
    }

    /// Runs a scenario with the event limit for candidates.
    pub(super) fn run(&self, protocol: &dyn Protocol, scenario: &Scenario) -> Summary {
        protocol.run_without_digest(&self.with_event_limit(scenario))
    }

    /// Returns a scenario with the event limit for candidates, and without a needless check of the order.
    pub(super) fn with_event_limit(&self, scenario: &Scenario) -> Scenario {
        let mut limited =
            Scenario { max_events: scenario.max_events.min(self.max_events), ..scenario.clone() };
        if self.skips_order {
            limited.order_dependence = Some(OrderDependence::Ignore);
        }
        limited
    }

    /// Runs a candidate with the event limit, and returns its summary and its clues.
    ///
    /// Only the run of an external program is recorded, which costs it little. In such a run, the faults with
    /// `anchors` wait for their steps.
    pub(super) fn run_with_clues(
        &self,
        protocol: &dyn Protocol,
        candidate: &Scenario,
        anchors: &[AnchoredFault],
        extent: RunExtent,
    ) -> (Summary, Clues) {
        let mut recorder = RunRecorder::default();
        let mut played_faults = None;
        let summary = if extent == RunExtent::UntilFinalRequests {
            protocol.run_until_final_requests(&self.with_event_limit(candidate))
        } else if !candidate.traits.is_costly() {
            self.run(protocol, candidate)
        } else if anchors.is_empty() {
            protocol.run(&self.with_event_limit(candidate), None, Some(&mut recorder))
        } else {
            let run = run_candidate(protocol, &self.with_event_limit(candidate), anchors, &mut recorder);
            played_faults = Some(run.scenario.faults);
            run.summary
        };

        let count = request_count(candidate);
        // Final requests have higher indices, and the scenario does not list them.
        let position = |index| (index < count).then_some(index);
        let mut clues = Clues::from_run(protocol, &summary, position).with_record(recorder.record);
        clues.played_faults = played_faults;
        (summary, clues)
    }
}

/// Name of the figure in which all workloads count acknowledged requests.
const ACKNOWLEDGED: &str = "acknowledged";

impl Reason {
    /// Runs a scenario with explicit operations and faults.
    /// Returns why it fails, and the run's summary; `None` if it passes.
    pub fn from_run(protocol: &dyn Protocol, scenario: &Scenario) -> Option<(Reason, Summary)> {
        let summary = protocol.run(scenario, None, None);
        let mut reason = Reason {
            symptom: Symptom::of(scenario, &summary)?,
            needs_faults: false,
            no_disk_left: has_no_disk_left(protocol, scenario, &summary),
            is_connected: is_connected(scenario),
            is_tolerated: is_tolerated(protocol, scenario),
        };
        reason.needs_faults = reason.passes_without_faults(protocol, scenario);
        Some((reason, summary))
    }

    /// Returns whether another scenario fails for the same reason.
    ///
    /// `candidate` must fail with the same fingerprint, or crash at the same place if that is known. It must
    /// agree with the original on whether wipes destroyed all copies of the lost values. To keep the shrinker
    /// from drifting to a scenario that no protocol can pass, it must also keep these properties if the
    /// original has them:
    /// - It passes without faults and message loss.
    /// - It acknowledges a request.
    /// - It has each node to which another one sends.
    /// - It tolerates the nodes that are gone.
    /// - Its topology is connected. This is checked only if the original fails even without faults, or if
    ///   `candidate` has dead links. In all other cases, a split topology already violates the first
    ///   property.
    pub fn is_reproduced_by(&self, protocol: &dyn Protocol, candidate: &Scenario) -> bool {
        if !candidate.has_all_roles(protocol.role_layout(&candidate.protocol).as_ref()) {
            return false;
        }

        if self.is_tolerated && !is_tolerated(protocol, candidate) {
            return false;
        }

        let must_check_topology = self.keeps_connected() || dead_links(candidate).next().is_some();
        if self.is_connected && must_check_topology && !is_connected(candidate) {
            return false;
        }

        let summary = self.symptom.run(protocol, candidate);
        self.symptom.is_shown_by(candidate, &summary)
            && self.no_disk_left == has_no_disk_left(protocol, candidate, &summary)
            && (!self.needs_faults || self.passes_without_faults(protocol, candidate))
    }

    /// Returns whether shrinking must keep the topology connected.
    pub fn keeps_connected(&self) -> bool {
        self.is_connected && !self.needs_faults
    }

    /// Returns a short text that names the failing judge and the kind of failure.
    pub fn fingerprint(&self) -> &str {
        &self.symptom.fingerprint
    }

    fn passes_without_faults(&self, protocol: &dyn Protocol, scenario: &Scenario) -> bool {
        let fault_free = without_faults(scenario);
        self.symptom.run(protocol, &fault_free).fingerprint(&fault_free).is_none()
    }
}

/// Returns whether wipes destroyed every durable copy of the values that the run lost.
fn has_no_disk_left(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> bool {
    lost_after_wipes(summary).is_some_and(|values| has_destroyed_data(protocol, scenario, &values))
}

/// Returns the values that the problems of a run name, or `None` if the run wiped no disk.
pub(super) fn lost_after_wipes(summary: &Summary) -> Option<Vec<Value>> {
    if summary.counters.wipes == 0 {
        return None;
    }
    Some(summary.list_lost_values())
}

/// Returns whether a node has sent to one that is absent, and so may wait for it forever.
/// A system file says itself which of its nodes the others can do without.
pub fn lacks_receivers(scenario: &Scenario, summary: &Summary) -> bool {
    summary.counters.to_absent > 0 && !scenario.traits.knows_spare_nodes
}

fn has_acknowledged(summary: &Summary) -> bool {
    matches!(summary.metric(ACKNOWLEDGED), Some(Metric::Count(1..)))
}
