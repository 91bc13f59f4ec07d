//! What the evidence of a failing run says about the parts of its scenario that matter.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::aimed_faults::AimedHit;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::script::AnchoredFault;
use rumormill_engine::sim::step::Clients;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;

use super::record::RunRecord;
use crate::judging::Summary;
use crate::protocol::Protocol;

/// The parts of a scenario that its failure probably needs.
/// They only guide the search: every candidate is run. The default is no evidence.
#[derive(Clone, Debug, Default)]
pub(super) struct Clues {
    /// Indices of the cited operations in the scenario, ascending.
    pub(super) operations: Vec<usize>,
    /// Indices of all operations that use a key of the evidence, ascending.
    /// Empty until [`Clues::with_keys`] has been called.
    pub(super) operations_of_keys: Vec<usize>,
    keys: Vec<Value>,
    /// The nodes of the cited operations, or else those that the evidence names.
    pub(super) nodes: Vec<NodeId>,
    /// When the violation was certain. `None` if it took the final requests to show it.
    pub(super) certain_at: Option<Time>,
    /// Whether the evidence cites any operation, even if only a final request, which no scenario lists.
    pub(super) has_citations: bool,
    /// Whether the run has used up `max_events`.
    pub(super) is_out_of_events: bool,
    /// Where the aimed faults have hit.
    pub(super) aimed_hits: Vec<AimedHit>,
    /// It is empty unless the nodes are external programs.
    pub(super) record: RunRecord,
    /// The steps that the faults of servers have hit. Their requests are indices in the scenario.
    pub(super) anchors: Vec<AnchoredFault>,
    /// The faults of the run, if its scenario had anchors in place of some times.
    pub(super) played_faults: Option<Vec<Fault>>,
}

impl Clues {
    /// Extracts the clues from the summary of a run.
    ///
    /// `position` maps the index of an operation in the run to its index in the scenario, or to `None` if the
    /// scenario does not list it. Without evidence of a failure, the clues only say what the faults have hit.
    pub(super) fn from_run(
        protocol: &dyn Protocol,
        summary: &Summary,
        position: impl Fn(usize) -> Option<usize>,
    ) -> Clues {
        let aimed_hits = summary.aimed_hits.clone();
        let to_listed = |anchor: &AnchoredFault| AnchoredFault {
            request: anchor.request.and_then(&position),
            ..anchor.clone()
        };

        let anchors = match protocol.locate_clients() {
            Clients::Programs => summary.programs.anchors.iter().flatten().map(to_listed).collect(),
            Clients::Simulated => Vec::new(),
        };
        let evidence = match summary.evidence() {
            Some(evidence) if summary.verdict == Verdict::Fail => evidence,
            _ => return Clues { aimed_hits, anchors, ..Clues::default() },
        };

        let cited = &evidence.operations;
        let listed = cited.iter().filter(|operation| !operation.is_final);
        let mut operations: Vec<usize> = listed.filter_map(|operation| position(operation.index)).collect();
        operations.sort_unstable();
        operations.dedup();

        let mut nodes: Vec<NodeId> = cited.iter().map(|operation| operation.node).collect();
        if nodes.is_empty() {
            nodes.clone_from(&evidence.nodes);
        }

        nodes.sort_unstable();
        nodes.dedup();

        // If only the final requests show the violation, the time of its cause in the storm is unknown. A
        // check that cites requests runs at the end, too.
        let is_check = summary.worst_kind() == Some(ProblemKind::Check);
        let needs_final_requests = cited.iter().any(|operation| operation.is_final || is_check);
        Clues {
            operations,
            operations_of_keys: Vec::new(),
            keys: evidence.keys.clone(),
            nodes,
            certain_at: if needs_final_requests { None } else { Some(evidence.certain_at) },
            has_citations: !cited.is_empty(),
            is_out_of_events: summary.worst_kind() == Some(ProblemKind::MaxEvents),
            aimed_hits,
            record: RunRecord::default(),
            anchors,
            played_faults: None,
        }
    }

    pub(super) fn is_cited(&self, operation: usize) -> bool {
        self.operations.binary_search(&operation).is_ok()
    }

    pub(super) fn with_record(self, record: RunRecord) -> Clues {
        Clues { record, ..self }
    }

    /// Fills `operations_of_keys` with the operations that are cited or use a key of the evidence.
    /// Leaves it empty if the evidence names no key.
    pub(super) fn with_keys(mut self, protocol: &dyn Protocol, scenario: &Scenario) -> Clues {
        if self.keys.is_empty() {
            return self;
        }

        for (index, operation) in scenario.operations.iter().flatten().enumerate() {
            if self.is_cited(index) || protocol.keys_of(operation).iter().any(|key| self.keys.contains(key)) {
                self.operations_of_keys.push(index);
            }
        }
        self
    }

    /// Predicts the clues of `smaller`, a candidate that was made from `scenario`, without running it.
    /// Assumes that the same operations will be cited, and adjusts their indices for the removed ones.
    pub(super) fn predict(&self, scenario: &Scenario, smaller: &Scenario) -> Clues {
        let before = scenario.operations.as_deref().unwrap_or_default();
        let after = smaller.operations.as_deref().unwrap_or_default();
        if before.len() == after.len() {
            return Clues { played_faults: None, ..self.clone() };
        }

        // Both lists have the same order, so one pass finds the operations that remain. `kept` maps each new
        // index to the old one, so `kept.len()` is the new index of the next match.
        let mut operations = Vec::new();
        let mut kept = Vec::new();
        for (index, operation) in before.iter().enumerate() {
            if after.get(kept.len()).is_some_and(|next| is_same_operation(next, operation)) {
                if self.is_cited(index) {
                    operations.push(kept.len());
                }
                kept.push(index);
            }
        }

        let mut anchors = self.anchors.clone();
        for anchor in &mut anchors {
            anchor.request = kept.iter().position(|index| Some(*index) == anchor.request);
        }

        let record = self.record.select(kept.into_iter());
        Clues {
            operations,
            operations_of_keys: Vec::new(),
            record,
            anchors,
            played_faults: None,
            ..self.clone()
        }
    }
}

fn is_same_operation(a: &ExplicitOperation, b: &ExplicitOperation) -> bool {
    a.at == b.at && a.client == b.client && a.node == b.node && a.request == b.request
}
