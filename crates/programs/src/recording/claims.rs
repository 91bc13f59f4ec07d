//! Derives which node had which value and when, from the bodies of messages, requests and reads.
//!
//! This runs after the run, because only then is it known which JSON paths contain values.

use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::value_paths::PathHash;
use super::values::ValueTable;
use super::{Lifecycle, Recording, UpdateKind, ValueUpdate};

/// Number of stored claims above which redundant ones are discarded.
/// A protocol that resends its whole state produces millions.
pub(super) const MAX_CLAIMS: usize = 1 << 20;

/// Evidence from one message, request or read about whether a node has a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Claim {
    pub(super) time: Time,
    pub(super) node: NodeId,
    pub(super) value: u32,
    pub(super) message: Option<u32>,
    /// The JSON path of the value in the body.
    pub(super) path: PathHash,
    pub(super) kind: ClaimKind,
}

impl Claim {
    fn to_update(self, how: UpdateKind) -> ValueUpdate {
        ValueUpdate { at: self.time, node: self.node, value: self.value, how, message: self.message }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClaimKind {
    /// A message or request with the value is delivered to the node.
    Delivered,
    /// A message with the value to the node is dropped.
    Dropped,
    /// A read of the node returns the value.
    InRead,
    /// A read of the node lacks the value, although it was delivered to the node.
    NotInRead,
}

/// Replays the claims in order of time, and fills in `news`, `missed` and `shown` of the recording.
/// The holders in `values` are recomputed from the start of the run.
pub(super) fn replay_claims(claims: &[Claim], values: &mut ValueTable, recording: &mut Recording) {
    let Recording { lives, news: updates, missed, shown: first_reads, .. } = recording;
    values.clear_holders();

    // Values that were delivered to a node but not yet returned by a read, with the indices of their updates.
    let mut unconfirmed: IndexMap<(NodeId, u32), Vec<usize>> = IndexMap::default();
    let mut crashes = lives
        .iter()
        .filter(|(.., change)| matches!(change, Lifecycle::Crashes | Lifecycle::IsWiped))
        .peekable();
    for claim in claims {
        let Claim { time: now, node, value, message, kind, .. } = *claim;
        // Apply the crashes up to now. After a crash, a read cannot tell whether an earlier delivery was
        // kept.
        while let Some((_, crashed_node, change)) = crashes.next_if(|(time, ..)| *time <= now) {
            unconfirmed.retain(|(node, _), _| node != crashed_node);
            if *change == Lifecycle::IsWiped {
                values.wipe(*crashed_node);
            }
        }

        match kind {
            ClaimKind::Dropped => {
                if !values.is_holder(node, value)
                    && let Some(message) = message
                {
                    missed.push((message, value));
                }
            }
            ClaimKind::Delivered => {
                let is_new = values.add_holder(node, value);
                if is_new || unconfirmed.contains_key(&(node, value)) {
                    unconfirmed.entry((node, value)).or_default().push(updates.len());
                }
                updates.push(claim.to_update(if is_new { UpdateKind::New } else { UpdateKind::Known }));
            }
            ClaimKind::InRead => {
                unconfirmed.swap_remove(&(node, value));
                first_reads.push((now, node, value));
                if values.add_holder(node, value) {
                    updates.push(claim.to_update(UpdateKind::New));
                }
            }
            ClaimKind::NotInRead => {
                // If no read has confirmed the value, the node never kept it. Otherwise the node has lost it.
                if let Some(deliveries) = unconfirmed.swap_remove(&(node, value)) {
                    for index in deliveries {
                        updates[index].how = UpdateKind::Ignored;
                    }
                } else if values.is_holder(node, value) {
                    updates.push(claim.to_update(UpdateKind::Gone));
                }
                values.remove_holder(node, value);
            }
        }
    }
}
