//! What the check knows about the run before it: which nodes it asks, and how they have replied so far.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::{HistoryIndex, ReadOrWrite};

use super::PastFaults;
use super::erased::{Outline, Probe, Reply};

/// A run that has ended.
pub(super) struct Course<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) past: &'a PastFaults,
    /// The members that take requests, in ascending order.
    pub(super) members: Vec<NodeId>,
    /// Those of them that are not down forever, and were not asked to leave.
    pub(super) survivors: Vec<NodeId>,
    history: Vec<Outline>,
}

/// How a node has replied to one kind of request during the run.
pub(super) struct NodeRecord {
    pub(super) last_reply: Reply,
    pub(super) last_success: Option<HistoryIndex>,
    /// Whether it has served two requests in a row while another node served one, as leaders rarely do.
    pub(super) has_served_with_others: bool,
}

impl<'a> Course<'a> {
    pub(super) fn new(scenario: &'a Scenario, past: &'a PastFaults, history: Vec<Outline>) -> Course<'a> {
        // A role that got no request in the run gets none now.
        let mut members: Vec<NodeId> = past.members.iter().collect();
        for role in &past.roles.all {
            if history.iter().all(|entry| role.binary_search(&entry.node).is_err()) {
                members.retain(|node| role.binary_search(node).is_err());
            }
        }

        let mut survivors = past.survivors(scenario);
        survivors.retain(|node| members.binary_search(node).is_ok());
        for entry in history.iter().filter(|entry| entry.may_have_left) {
            survivors.retain(|node| *node != entry.node);
        }
        Course { scenario, past, members, survivors, history }
    }

    /// Returns whether some nodes may have left, and the others are no majority.
    pub(super) fn has_lost_majority_by_leaving(&self) -> bool {
        self.history.iter().any(|entry| entry.may_have_left) && 2 * self.survivors.len() <= self.members.len()
    }

    pub(super) fn has_rust_nodes(&self) -> bool {
        self.scenario.traits.is_transparent && !self.has_servers() && !self.past.is_in_real_time
    }

    /// Returns whether the nodes are servers, and not programs that answer a workload themselves.
    pub(super) fn has_servers(&self) -> bool {
        self.scenario.traits.boots() || self.past.has_client_programs
    }

    /// Returns the words with which a sentence about the check begins.
    pub(super) fn name_moment(&self) -> &'static str {
        if self.past.has_faults() { "after the faults" } else { "after the load" }
    }

    /// Returns the last write that was acknowledged, as a witness that the cluster did serve.
    pub(super) fn find_last_write(&self) -> Option<HistoryIndex> {
        let write = self.history.iter().rfind(|entry| entry.is_ok && entry.effect == ReadOrWrite::Changes)?;
        Some(write.invoked)
    }

    /// Returns the survivor that has last acknowledged a write, or else that has last served a read.
    pub(super) fn find_last_server(&self) -> Option<NodeId> {
        let successes = self
            .history
            .iter()
            .filter(|entry| entry.is_ok && self.survivors.binary_search(&entry.node).is_ok());
        successes.max_by_key(|entry| entry.effect == ReadOrWrite::Changes).map(|entry| entry.node)
    }

    /// Returns the nodes that are gone, or that a fault still keeps absent or busy.
    pub(super) fn list_impaired(&self, now: Time) -> IndexSet<NodeId> {
        let mut nodes: IndexSet<NodeId> = self.scenario.list_gone_nodes().into_keys().collect();
        for fault in &self.past.faults {
            let (_, end) = fault.period(self.past.storm_end);
            if end > now {
                nodes.extend(fault.hosts_among(&self.past.members));
            }
        }
        nodes
    }

    /// Returns the record of each node that was asked. That for reads includes all requests.
    pub(super) fn list_records(&self, probe: Probe) -> IndexMap<NodeId, NodeRecord> {
        let mut records = IndexMap::default();
        let mut last_server = None;
        for entry in &self.history {
            let is_alike = match probe {
                Probe::Read => true,
                Probe::Write => entry.effect == ReadOrWrite::Changes,
                Probe::Further(index) => entry.further_type == Some(index),
            };
            if !is_alike {
                continue;
            }

            let record = records.entry(entry.node).or_insert(NodeRecord {
                last_reply: Reply::Silence,
                last_success: None,
                has_served_with_others: false,
            });

            if entry.reply == Reply::Service {
                // It has served twice in a row, and another node has served between these requests.
                record.has_served_with_others |=
                    record.last_reply == Reply::Service && last_server != Some(entry.node);
                record.last_success = Some(entry.invoked);
                last_server = Some(entry.node);
            }
            record.last_reply = entry.reply;
        }
        records
    }
}
