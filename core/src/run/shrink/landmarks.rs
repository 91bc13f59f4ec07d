//! The rare file operations of a run, such as the steps of a compaction, and a candidate that moves faults to
//! an earlier one.
//!
//! A fault that must hit such a step misses it as soon as an earlier request or fault is removed, so those
//! all seem to be needed.

use std::sync::Arc;

use super::times::{cut_at, load_start, storm_end};
use crate::base::id::NodeId;
use crate::base::sort::ColdSort as _;
use crate::base::time::{Span, Time};
use crate::scenario::Scenario;
use crate::sim::FileOperation;

/// Maximum time from a landmark to a fault that may depend on it.
const MAX_DELAY: Span = Span::from_millis(50);

#[derive(Clone, Debug)]
struct Landmark {
    at: Time,
    node: NodeId,
    kind: FileOperation,
}

/// The creations, truncations, renamings and removals of a run, in their order.
#[derive(Clone, Debug, Default)]
pub(super) struct Landmarks(Arc<Vec<Landmark>>);

impl Landmarks {
    pub(super) fn add(&mut self, at: Time, node: NodeId, operation: &FileOperation) {
        if operation.call.is_structural() {
            Arc::make_mut(&mut self.0).push(Landmark { at, node, kind: operation.to_kind() });
        }
    }

    /// Moves the last `count` faults from the landmark that they follow to the first of its kind, after
    /// `skipped` others of that kind.
    ///
    /// The requests and faults before it stay, so the run gets there as it did.
    /// Returns `None` if there are no two such landmarks.
    pub(super) fn advance_faults(
        &self,
        scenario: &Scenario,
        count: usize,
        skipped: usize,
    ) -> Option<Scenario> {
        let mut kept = scenario.faults.clone();
        kept.cold_sort_by_key(|fault| fault.at);
        let moved = kept.split_off(kept.len().checked_sub(count)?);
        let start = moved.first()?.at;
        let mut earlier =
            self.0.iter().filter(|landmark| (load_start(scenario)..=start).contains(&landmark.at));
        let old = earlier.next_back().filter(|landmark| start.since(landmark.at) <= MAX_DELAY)?;
        let new = earlier.filter(|other| other.node == old.node && other.kind == old.kind).nth(skipped)?;
        let advance = |time: Time| new.at + time.since(old.at);
        kept.retain(|fault| fault.at < new.at);
        for mut fault in moved {
            fault.at = advance(fault.at);
            kept.push(fault);
        }
        let end = advance(storm_end(scenario)?.max(old.at));
        Some(cut_at(&Scenario { faults: kept, ..scenario.clone() }, end))
    }
}
