//! The strict rules for sets: no value is lost, duplicated or invented, and every live node answers its final
//! read.

use super::{Element, FirstTwo, Read, SetHistory};
use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::workload::validity::strict_verdict;
use crate::workload::{DowntimeIndex, Phase, RunContext, Verdict, node_slot};

/// Problems that the strict rules find in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Strict {
    /// Acknowledged values, each with the live nodes whose final reads lack it.
    pub lost: Vec<(Value, Vec<NodeId>)>,
    /// Like `lost`, but not a problem: the node that acknowledged the value lost its disk before it could
    /// replicate the value.
    pub forgiven: Vec<(Value, Vec<NodeId>)>,
    /// Acknowledged values that survived a crash only because a disk kept them (see
    /// [`SetHistory::survived_only_on_disk`]). They are not a problem.
    pub kept: Vec<Value>,
    /// Nodes that did not answer their final read.
    pub silent: Vec<NodeId>,
    /// Values that appear more than once in a read, each with the node that answered the read.
    pub duplicated: Vec<(Value, NodeId)>,
    /// Values that appear in a read although no client had tried to add them, each with the node that
    /// answered the read.
    pub invented: Vec<(Value, NodeId)>,
}

impl Strict {
    /// Returns fail if there is a problem, otherwise unknown if no value was acknowledged, and otherwise
    /// pass.
    pub fn verdict(&self, acknowledged: u64) -> Verdict {
        let problem_count = self.lost.len() + self.silent.len() + self.duplicated.len() + self.invented.len();
        strict_verdict(problem_count, acknowledged)
    }
}

impl SetHistory<'_> {
    /// Applies the strict rules: finds lost, forgiven, duplicated and invented values, and nodes without a
    /// final read.
    ///
    /// `first_two` returns the times at which a value reached its first and its second node.
    pub fn strict(
        &self,
        run_context: &RunContext<'_>,
        first_two: impl Fn(&Value) -> Option<FirstTwo>,
    ) -> Strict {
        let duplicated = self.duplicated.keys().cloned().collect();
        let invented = self.invented.keys().cloned().collect();
        let mut strict = Strict { duplicated, invented, ..Strict::default() };

        // For each element, the nodes whose final read lacks it.
        let mut lacking: Vec<Vec<NodeId>> = vec![Vec::new(); self.elements.len()];
        // Only acknowledged values must be in the final reads.
        let is_optional: Vec<bool> =
            self.elements.values().map(|element| element.acknowledgements.is_empty()).collect();
        let required_count = is_optional.iter().filter(|is_optional| !**is_optional).count();
        let final_reads = last_final_reads(self.reads);

        for node in run_context.survivors().iter() {
            let Some(Some(final_read)) = final_reads.get(node.index()) else {
                strict.silent.push(node);
                continue;
            };

            let mut is_satisfied = is_optional.clone();
            let mut missing_count = required_count;
            for value in final_read.values.iter() {
                let Some(index) = self.small_ints.find(&self.elements, value) else { continue };
                let is_new = !std::mem::replace(&mut is_satisfied[index], true);
                missing_count -= usize::from(is_new);
            }

            if missing_count == 0 {
                continue;
            }

            let missing = lacking.iter_mut().zip(&is_satisfied).filter(|(_, is_satisfied)| !**is_satisfied);
            for (nodes, _) in missing {
                nodes.push(node);
            }
        }

        let wipes = run_context.disk_losses();
        for (element, lacking) in self.elements.values().zip(lacking).filter(|(_, nodes)| !nodes.is_empty()) {
            let is_forgiven =
                is_lost_before_replication(ack_times(element), &wipes, first_two(element.value))
                    || ack_times(element).all(|(node, time)| run_context.is_in_grace(&wipes, node, time));
            let losses = if is_forgiven { &mut strict.forgiven } else { &mut strict.lost };
            losses.push((element.value.clone(), lacking));
        }
        strict
    }

    /// Returns the acknowledged values that survived a crash only on a disk.
    ///
    /// The node that acknowledged such a value crashed before any other node had it, yet every final read
    /// shows the value.
    pub fn survived_only_on_disk(
        &self,
        strict: &Strict,
        crashes: &[(NodeId, Time)],
        first_two: impl Fn(&Value) -> Option<FirstTwo>,
    ) -> Vec<Value> {
        let crashes = DowntimeIndex::new(crashes);
        let missing: IndexSet<_> =
            strict.lost.iter().chain(&strict.forgiven).map(|(value, _)| value).collect();
        let is_only_on_disk = |element: &&Element<'_>| {
            !element.acknowledgements.is_empty()
                && is_lost_before_replication(ack_times(element), &crashes, first_two(element.value))
                && !missing.contains(element.value)
        };
        self.elements.values().filter(is_only_on_disk).map(|element| element.value.clone()).collect()
    }

    crate::former_name!(kept => survived_only_on_disk(self: &Self, strict: &Strict, crashes: &[(NodeId, Time)], first_two: impl Fn(&Value) -> Option<FirstTwo>) -> Vec<Value>);
}

/// Returns the final read of each node, indexed by node.
/// If a node has several final reads, the latest-invoked one counts.
pub(in crate::workload::set) fn last_final_reads<'a>(reads: &'a [Read<'a>]) -> Vec<Option<&'a Read<'a>>> {
    let mut final_reads: Vec<Option<&Read<'_>>> = Vec::new();
    for read in reads.iter().filter(|read| read.phase == Phase::Final) {
        let latest = node_slot(&mut final_reads, read.node);
        if latest.is_none_or(|latest| read.invoked > latest.invoked) {
            *latest = Some(read);
        }
    }
    final_reads
}

fn ack_times(element: &Element<'_>) -> impl Iterator<Item = (NodeId, Time)> {
    element.acknowledgements.iter().map(|(node, acknowledged)| (*node, acknowledged.at))
}

/// Returns whether every holder of a value went down before any other node had the value.
/// `holders` yields each node with the time from which it had the value.
pub(super) fn is_lost_before_replication(
    mut holders: impl Iterator<Item = (NodeId, Time)>,
    outages: &DowntimeIndex,
    first_two: Option<FirstTwo>,
) -> bool {
    let Some(FirstTwo { first: (origin, first_arrival), second: second_arrival }) = first_two else {
        return false;
    };
    holders.all(|(holder, time)| {
        let copied_at = if origin == holder { second_arrival } else { Some(first_arrival) };
        let down_at = outages.next_outage(holder, time);
        down_at.is_some_and(|down_at| copied_at.is_none_or(|copied_at| copied_at > down_at))
    })
}
