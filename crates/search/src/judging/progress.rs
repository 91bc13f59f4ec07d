//! The rule for progress: nodes that are healthy and connected must serve, unless more nodes are gone than
//! the scenario tolerates. The final requests and the check of recovery both apply it, in both engines.

use std::collections::BTreeMap;

use rumormill_engine::base::id::{NodeId, NodeSet, abbreviate_nodes};
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::groups::nodes_without_clients;
use rumormill_engine::scenario::roles::RoleMembers;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};

use super::Summary;

/// Returns the sentence that says how to keep searches from taking nodes away.
pub(crate) fn describe_outage_opt_out(scenario: &Scenario) -> String {
    format!(
        "If the nodes need not survive that, {}, and no search tries it",
        scenario.traits.wording.advise_tolerates(0)
    )
}

/// The nodes of a run that are gone forever, and what follows for the others.
pub(crate) struct Progress {
    gone: BTreeMap<NodeId, Time>,
    demand: Demand,
    /// Whether a majority remains of the cluster, and of each role that may need one.
    has_majority: bool,
}

/// Whether the remaining nodes must serve.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Demand {
    MustServe,
    /// The scenario lacks the key `tolerates`.
    Unclaimed,
    BeyondClaim,
    /// All nodes of a role are gone, or all that clients use.
    Impossible,
}

impl Progress {
    /// `roles` are those of Rust nodes. The scenario itself has those of a system.
    pub(crate) fn new(scenario: &Scenario, roles: &RoleMembers) -> Progress {
        let gone = scenario.list_gone_nodes();
        if gone.is_empty() {
            return Progress { gone, demand: Demand::MustServe, has_majority: true };
        }

        let count_gone = |nodes: &[NodeId]| nodes.iter().filter(|node| gone.contains_key(node)).count();
        let has_lost_part = list_parts(scenario, roles).iter().any(|part| count_gone(part) == part.len());
        let demand = match scenario.tolerates() {
            _ if has_lost_part => Demand::Impossible,
            None => Demand::Unclaimed,
            Some(count) if gone.len() > count as usize => Demand::BeyondClaim,
            Some(_) => Demand::MustServe,
        };

        let has_majority = 2 * gone.len() < scenario.members().present_count() as usize
            && roles.with_quorum.iter().all(|role| 2 * count_gone(role) < role.len());
        Progress { gone, demand, has_majority }
    }

    /// Returns whether a node need not answer its final request.
    /// A workload asks that of a majority, unless the scenario says how many nodes may be gone.
    pub(crate) fn excuses_silence(&self, node: NodeId) -> bool {
        let must_answer = self.is_demanded() || (self.demand == Demand::Unclaimed && self.has_majority);
        self.is_gone(node) || !must_answer
    }

    /// Returns whether the nodes that are not gone must serve.
    pub(crate) fn is_demanded(&self) -> bool {
        self.demand == Demand::MustServe
    }

    pub(crate) fn is_gone(&self, node: NodeId) -> bool {
        self.gone.contains_key(&node)
    }

    pub(crate) fn has_gone_nodes(&self) -> bool {
        !self.gone.is_empty()
    }

    /// Returns a sentence that says which nodes are gone, and whether the others must serve.
    /// Some node must be gone.
    pub(crate) fn describe(&self) -> String {
        let nodes: Vec<NodeId> = self.gone.keys().copied().collect();
        let count = nodes.len();
        let consequence = match self.demand {
            Demand::MustServe => "which `tolerates` allows".to_owned(),
            Demand::Unclaimed => {
                format!(
                    "which may be the cause; to demand that the others serve, write \"tolerates\": {count}"
                )
            }
            Demand::BeyondClaim => "which is more than `tolerates` allows".to_owned(),
            Demand::Impossible => "which may be the cause".to_owned(),
        };

        let verb = if count == 1 { "is" } else { "are" };
        format!("{} {verb} gone forever, {consequence}", abbreviate_nodes(&nodes))
    }
}

impl Summary {
    /// Returns the first problem of a failing run that is more than a lack of progress.
    /// A cluster that misses a node may stop, but it may not panic, break an invariant or answer wrongly.
    #[doc(hidden)]
    pub fn find_unsafe_problem(&self) -> Option<&Problem> {
        use ProblemKind::{Interrupted, MaxEvents};
        if self.verdict != Verdict::Fail {
            return None;
        }

        let is_stall =
            |kind: ProblemKind| kind.is_missing_answer() || matches!(kind, MaxEvents | Interrupted);
        let is_lack_of_progress = |problem: &Problem| {
            self.eventual.contains(problem) || ProblemKind::of(problem).is_some_and(is_stall)
        };
        self.problems.iter().find(|problem| !is_lack_of_progress(problem))
    }
}

/// Says how to keep searches from taking nodes away, if a run has an unsafe problem while one node is gone
/// forever, and its scenario has no `tolerates`.
pub(super) fn name_unclaimed_outage(summary: &mut Summary, scenario: &Scenario) {
    if summary.find_unsafe_problem().is_none()
        || scenario.tolerates().is_some()
        || !scenario.traits.can_claim_outages
    {
        return;
    }

    let gone: Vec<NodeId> = scenario.list_gone_nodes().into_keys().collect();
    if let [node] = gone[..] {
        let opt_out = describe_outage_opt_out(scenario);
        summary.extend_first_problem(&format!("{node} is gone forever. {opt_out}"));
    }
}

/// Returns the parts of a cluster that must each keep a node: its roles, and the nodes that clients use.
fn list_parts(scenario: &Scenario, roles: &RoleMembers) -> Vec<Vec<NodeId>> {
    let members = scenario.members();
    let mut parts = roles.all.clone();
    for role in scenario.system.iter().flat_map(|system| system.roles.values()) {
        parts.push(role.iter().filter(|node| members.contains(*node)).collect());
    }

    let unused = NodeSet::from_nodes(nodes_without_clients(scenario));
    parts.push(members.without(&unused).iter().collect());
    parts.retain(|part| !part.is_empty());
    parts
}
