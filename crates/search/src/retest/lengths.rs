//! Makes the faults of a saved failure longer.
//!
//! Shrinking cuts each fault to what the old program could just not survive. A change that only adds retries
//! or raises a timeout would pass that.

use std::collections::BTreeSet;

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::traits::Patience;
use rumormill_engine::sim::fault::group::FaultGroup;
use rumormill_engine::sim::fault::program::FaultTiming;
use rumormill_engine::sim::fault::{Fault, FaultKind};

use super::pauses::{end_of, extend_storm};
use crate::judging::patience::{DEFAULT_QUIET_TIME, find_chosen_settle};
use crate::shrink::times::storm_end;

/// Maximum number of earlier lengths that are kept and tried.
const MAX_FOUND_LENGTHS: usize = 4;

/// Maximum number of faults that get longer one by one. More only get longer together.
const MAX_STRETCHED_ALONE: usize = 3;

/// A much longer fault has this many times the greatest known length, within these limits.
/// The lower one is no long outage yet, which a system may leave out of its faults.
const MUCH_LONGER_FACTOR: u64 = 4;
const MUCH_LONGER_LIMITS: (Span, Span) = (Span::from_secs(30), Span::from_secs(600));

/// Returns the greatest lengths that the faults of a shrunk scenario may have had, longest first.
/// `earlier` are those from before an earlier search.
///
/// The shrinker moves faults and changes their nodes, so each one of a remaining kind counts.
pub(crate) fn list_found_lengths(original: &Scenario, shrunk: &Scenario, earlier: Vec<Span>) -> Vec<Span> {
    let mut lengths = BTreeSet::new();
    for fault in &shrunk.faults {
        let Some(shrunk_length) = measure(shrunk, fault) else { continue };
        let is_alike = |other: &&Fault| FaultGroup::of(&other.fault) == FaultGroup::of(&fault.fault);
        let alike = original.faults.iter().filter(is_alike).filter_map(|other| measure(original, other));
        lengths.extend(alike.chain(earlier.iter().copied()).filter(|length| *length > shrunk_length));
    }
    lengths.into_iter().rev().take(MAX_FOUND_LENGTHS).collect()
}

/// Returns the scenarios in which faults have one of the `found` lengths, and then those in which they are
/// much longer.
pub(super) fn list_longer(scenario: &Scenario, found: &[Span]) -> Vec<Scenario> {
    let mut all = Vec::new();
    let mut longest = found.iter().copied().max().unwrap_or(Span::ZERO);
    for (index, fault) in scenario.faults.iter().enumerate() {
        if let Some(length) = measure(scenario, fault) {
            all.push(index);
            longest = longest.max(length);
        }
    }

    let mut groups = Vec::new();
    if (2..=MAX_STRETCHED_ALONE).contains(&all.len()) {
        groups.extend(all.iter().map(|index| vec![*index]));
    }

    // The faults of a large run have not been cut short, and would add up to hours.
    if all.len() <= super::MAX_MOVED {
        groups.push(all);
    }

    let mut longer = Vec::new();
    for length in found.iter().take(MAX_FOUND_LENGTHS) {
        longer.extend(groups.iter().filter_map(|group| stretch_all(scenario, group, *length)));
    }

    let much_longer = Span::from_nanos(longest.as_nanos().saturating_mul(MUCH_LONGER_FACTOR))
        .clamp(MUCH_LONGER_LIMITS.0, MUCH_LONGER_LIMITS.1);
    for mut group in groups {
        // Clocks would drift further apart than any test has asked the program to survive.
        group.retain(|index| !matches!(scenario.faults[*index].fault, FaultKind::Skew(_)));
        if let Some(mut stretched) = stretch_all(scenario, &group, much_longer) {
            // A correct backoff that doubles may wait as long again as the fault has lasted.
            // Nodes in Rust get that time by themselves, unless a longer `settle` turns it into a deadline.
            let is_patient = scenario.traits.patience != Patience::BeyondLongSettling
                && find_chosen_settle(scenario).is_none();
            if !is_patient || much_longer > DEFAULT_QUIET_TIME {
                stretched.settle = stretched.settle + much_longer;
            }
            longer.push(stretched);
        }
    }
    longer
}

/// Returns how long a fault does harm. `None` if it never ends, or if it only happens once.
fn measure(scenario: &Scenario, fault: &Fault) -> Option<Span> {
    match &fault.fault {
        FaultKind::Aimed(aimed) => Some(aimed.down),
        FaultKind::Join(_) | FaultKind::Action(_) => None,
        kind if FaultTiming::Once.is_of(kind) => None,
        _ if fault.lasts.is_none() => Some(storm_end(scenario)?.since(fault.at)),
        _ => Some(end_of(fault)?.since(fault.at)),
    }
}

/// Returns the scenario in which these faults last at least that long. `None` if they already do.
fn stretch_all(scenario: &Scenario, indices: &[usize], length: Span) -> Option<Scenario> {
    let mut stretched = scenario.clone();
    for index in indices {
        stretch(&mut stretched, *index, length);
    }

    if stretched.faults == scenario.faults && stretched.workload == scenario.workload {
        return None;
    }

    // Timers cause events all the time.
    let count_secs = |scenario: &Scenario| {
        (storm_end(scenario).unwrap_or_default() + scenario.settle).since(Time::ZERO).as_millis() / 1_000 + 1
    };

    stretched.max_events =
        scenario.max_events.saturating_mul(count_secs(&stretched).div_ceil(count_secs(scenario)));
    Some(stretched)
}

/// Lets a fault last at least that long. All that follows its end is postponed, so the order stays.
fn stretch(scenario: &mut Scenario, index: usize, length: Span) {
    let fault = &scenario.faults[index];
    let Some(present) = measure(scenario, fault).filter(|present| *present < length) else { return };
    let end = fault.at + present;
    let added = (fault.at + length).since(end);
    let postpone = |time: Time| if time < end { time } else { time + added };

    for operation in scenario.operations.iter_mut().flatten() {
        operation.at = postpone(operation.at);
    }

    for deviation in &mut scenario.deviations {
        *deviation = deviation.map_times(postpone);
    }

    for (other_index, other) in scenario.faults.iter_mut().enumerate() {
        if other_index == index
            && let FaultKind::Aimed(aimed) = &mut other.fault
        {
            aimed.down = length;
            continue;
        }

        let at = if other_index == index { other.at } else { postpone(other.at) };
        other.lasts = end_of(other).map(|other_end| postpone(other_end).since(at)).or(other.lasts);
        other.at = at;
    }

    extend_storm(scenario, |end| end + added);
}
