//! The rule that a pass has exercised each of its claims: each type of request has been served, and a
//! cluster that tolerates the loss of nodes has lost some. Tests and hunts share it.
//!
//! Even if its budget has ended, a test loses each node once that its role and its topology can spare. Of a
//! role with more than five nodes, it loses the first four and the last.

use std::collections::BTreeMap;

use rumormill_engine::base::text::printable;
use rumormill_engine::node::ErrorCode;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::recovery::describes_state;
use serde::{Deserialize, Serialize};

use super::Summary;

/// Minimum number of attempts from which the lack of any success is not taken for chance.
const MIN_ATTEMPTS: u64 = 20;

/// What some runs have claimed and exercised. It is a part of a stored hunt, and adds up over shards.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    requests: BTreeMap<String, Attempts>,
    /// Whether the runs have `tolerates`, and are of nodes in Rust whose members do not change.
    tolerates_loss: bool,
    /// The number of runs that have passed although nodes were gone forever.
    runs_with_gone_nodes: u64,
}

/// How often something was tried, and how often it has worked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempts {
    pub count: u64,
    pub success_count: u64,
}

impl Attempts {
    /// What is added when an attempt begins, and when it succeeds.
    pub const BEGUN: Attempts = Attempts { count: 1, success_count: 0 };
    pub const SUCCEEDED: Attempts = Attempts { count: 0, success_count: 1 };

    pub fn add(&mut self, other: Attempts) {
        self.count += other.count;
        self.success_count += other.success_count;
    }

    /// Returns whether so many have failed that it probably never works.
    pub fn have_all_failed(self) -> bool {
        self.count >= MIN_ATTEMPTS && self.success_count == 0
    }
}

impl Claims {
    /// Returns those of one run.
    pub fn of_run(scenario: &Scenario, summary: &Summary) -> Claims {
        let mut requests = BTreeMap::new();
        // A step may fail although it gets a response, so tests count steps themselves. During an order, no
        // request times out.
        if !scenario.traits.has_steps && scenario.order.is_empty() {
            requests.extend(summary.stats.list_attempts().map(|(name, it)| (name.to_owned(), it)));
        }

        let has_churn = scenario.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::Churn));
        // It takes two replicas to see whether they converge.
        let needs_all = scenario.traits.compares_views && scenario.nodes <= 2;
        let may_lose_nodes = scenario.traits.is_transparent && !has_churn && !needs_all;
        let has_gone_nodes = summary.verdict == Verdict::Pass && !scenario.list_gone_nodes().is_empty();
        Claims {
            requests,
            tolerates_loss: scenario.tolerates() > Some(0) && may_lose_nodes,
            runs_with_gone_nodes: u64::from(has_gone_nodes),
        }
    }

    /// Adds those of further runs.
    pub fn add(&mut self, other: &Claims) {
        for (name, attempts) in &other.requests {
            self.requests.entry(name.clone()).or_default().add(*attempts);
        }
        self.tolerates_loss |= other.tolerates_loss;
        self.runs_with_gone_nodes += other.runs_with_gone_nodes;
    }

    /// Says what no run has exercised, and what to do about it, as a part of a sentence.
    pub fn describe_unexercised(&self) -> Option<String> {
        let text = "`tolerates` demands that the nodes serve without some of them, but no run has lost one. \
                    That takes a second node of some role, and more than a few seeds";
        let lacks_gone_nodes = self.tolerates_loss && self.runs_with_gone_nodes == 0;
        self.describe_unserved().or_else(|| lacks_gone_nodes.then(|| text.to_owned()))
    }

    /// Says which type of request no run has served, as a part of a sentence.
    pub fn describe_unserved(&self) -> Option<String> {
        let (name, _) = self.requests.iter().find(|(_, attempts)| attempts.have_all_failed())?;
        Some(describe_unserved_type(name))
    }
}

/// Returns whether a request that is rejected with this code counts as served.
pub fn counts_as_served(code: ErrorCode) -> bool {
    describes_state(code) || code == ErrorCode::NotSupported
}

/// Says that no request of a type was served, and what to do about it, as a part of a sentence.
pub fn describe_unserved_type(name: &str) -> String {
    format!(
        "no request `{}` has succeeded. If the nodes mean to leave that type out, let them reject it with error \
         10, `NotSupported`",
        printable(name)
    )
}
