//! A candidate that moves faults from a step that changes a folder, such as one of a compaction, to an
//! earlier step with the same name.
//!
//! A fault that must hit such a step misses it as soon as an earlier request or fault is removed, so those
//! all seem to be needed.

use super::times::{cut_at, load_start, storm_end};
use crate::base::time::Time;
use crate::scenario::Scenario;
use crate::sim::step::Step;
use crate::sim::step::log::MAX_DELAY;

/// Moves the last `count` faults from the one of `steps` that they follow to the first with its name, after
/// `skipped` others with that name.
///
/// The requests and faults before it stay, so the run gets there as it did.
/// Returns `None` if there are no two such steps.
pub(super) fn advance_faults(
    scenario: &Scenario,
    steps: &[Step],
    count: usize,
    skipped: usize,
) -> Option<Scenario> {
    let mut kept = scenario.faults.clone();
    kept.sort_by_key(|fault| fault.at);
    let moved = kept.split_off(kept.len().checked_sub(count)?);
    let start = moved.first()?.at;

    let mut earlier = steps.iter().filter(|step| (load_start(scenario)..=start).contains(&step.at));
    let old = earlier.next_back().filter(|step| start.since(step.at) <= MAX_DELAY)?;
    let new = earlier.filter(|other| other.node == old.node && other.has_name_of(old)).nth(skipped)?;

    let advance = |time: Time| new.at + time.since(old.at);
    kept.retain(|fault| fault.at < new.at);
    for mut fault in moved {
        fault.at = advance(fault.at);
        kept.push(fault);
    }

    let end = advance(storm_end(scenario)?.max(old.at));
    Some(cut_at(&Scenario { faults: kept, ..scenario.clone() }, end))
}
