//! A candidate that moves faults from a step that changes a folder, such as one of a compaction, to an
//! earlier step with the same name.
//!
//! A fault that must hit such a step misses it as soon as an earlier request or fault is removed, so those
//! all seem to be needed.

use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::step::Step;
use rumormill_engine::sim::step::log::MAX_DELAY;

use super::times::{cut_at, load_start, storm_end};

/// Moves the last `count` faults to an earlier occurrence of the step that triggers them.
///
/// The trigger is the last of `steps` before these faults, such as a rename in a node's third compaction.
/// With `skipped` = 0, the faults move to the same rename in its first compaction; with 1, in its second.
/// Requests and faults before that step stay, so the run reaches it as before. Other faults are dropped, and
/// the storm ends earlier by as much as the faults move.
///
/// Returns `None` if no step comes shortly before the faults, or if it has no such earlier occurrence.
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
    let trigger = earlier.next_back().filter(|step| start.since(step.at) <= MAX_DELAY)?;
    let target =
        earlier.filter(|other| other.node == trigger.node && other.has_name_of(trigger)).nth(skipped)?;

    let advance = |time: Time| target.at + time.since(trigger.at);
    kept.retain(|fault| fault.at < target.at);
    for mut fault in moved {
        fault.at = advance(fault.at);
        kept.push(fault);
    }

    let end = advance(storm_end(scenario)?.max(trigger.at));
    Some(cut_at(&Scenario { faults: kept, ..scenario.clone() }, end))
}
