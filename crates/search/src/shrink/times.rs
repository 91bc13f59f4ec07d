//! The times of a scenario: ends its storm earlier, shortens the idle gaps between its steps, and rounds
//! times.
//!
//! A step is a request, a deviation, or the beginning or end of a fault.
//! No step is moved into the warm-up, which a correct node may need.

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::document::{Document, Raw};
use rumormill_engine::scenario::{Choice, Scenario};
use rumormill_engine::sim::fault::{Fault, FaultKind};

/// Units for rounding times and durations, in milliseconds, the coarsest first.
pub(super) const UNITS_MS: [u64; 3] = [1_000, 100, 1];

pub(super) const MILLISECOND: Span = Span::from_millis(1);

/// Returns the time at which the warm-up ends.
pub(super) fn load_start(scenario: &Scenario) -> Time {
    Time::ZERO + scenario.warmup
}

/// Returns the end of the storm, or `None` if the settings of the workload have no `time_limit`.
pub(crate) fn storm_end(scenario: &Scenario) -> Option<Time> {
    let config = Document::parse("the workload", &scenario.workload.config.0).ok()?;
    Some(load_start(scenario) + config.get::<Span>("time_limit")?.ok()?)
}

/// Returns the first multiple of `unit_millis` after `time`.
pub(crate) fn round_up(time: Time, unit_millis: u64) -> Time {
    round_down(time, unit_millis) + Span::from_millis(unit_millis)
}

pub(super) fn round_down(time: Time, unit_millis: u64) -> Time {
    Time::from_nanos(time.as_nanos() - time.as_nanos() % (unit_millis * 1_000_000))
}

/// Returns the scenario without the steps from `end` on. Its storm ends then, unless it ends earlier already.
pub(super) fn cut_at(scenario: &Scenario, end: Time) -> Scenario {
    let end = end.max(load_start(scenario) + MILLISECOND);
    let mut cut = without_faults_from(scenario, end);
    cut.operations.get_or_insert_default().retain(|operation| operation.at < end);
    if storm_end(scenario).is_some_and(|storm_end| end < storm_end) {
        set_storm_end(&mut cut, end);
    }
    cut
}

/// Returns the scenario without the faults and deviations that begin at `end` or later.
pub(super) fn without_faults_from(scenario: &Scenario, end: Time) -> Scenario {
    let mut cut = scenario.clone();
    // A later join stays, because it keeps its node out of the cluster until then.
    cut.faults.retain(|fault| fault.at < end || matches!(fault.fault, FaultKind::Join(_)));
    cut.deviations.retain(|deviation| deviation.injection_point().at < end);
    cut
}

/// Sets the time limit so that the storm ends at `end`.
/// A fault of finite duration that is active then would end with the storm, so it is shortened to match.
pub(crate) fn set_storm_end(scenario: &mut Scenario, end: Time) {
    let assignment = format!("time_limit={}", end.since(load_start(scenario)));
    let set_limit = |settings: &mut Document| settings.set(&assignment).expect("settings are an object");
    scenario.workload = edit_settings(&scenario.workload, set_limit);
    for fault in &mut scenario.faults {
        if fault.at < end && end_of(fault).is_some_and(|fault_end| fault_end > end) {
            fault.lasts = Some(end - fault.at);
        }
    }
}

pub(crate) fn edit_settings(workload: &Choice, edit: impl Fn(&mut Document)) -> Choice {
    let mut settings =
        Document::parse("the workload", &workload.config.0).expect("its settings were read before");
    edit(&mut settings);
    Choice { name: workload.name.clone(), config: Raw(settings.root().json()) }
}

/// Returns the time at which a fault ends, if it has a duration.
pub(super) fn end_of(fault: &Fault) -> Option<Time> {
    fault.lasts.filter(|span| *span != Span::FOREVER).map(|span| fault.at + span)
}

/// Returns the times of all requests and deviations, and those at which faults begin.
pub(super) fn start_times(scenario: &Scenario) -> Vec<Time> {
    let mut times: Vec<Time> = scenario.operations.iter().flatten().map(|operation| operation.at).collect();
    times.extend(scenario.faults.iter().map(|fault| fault.at));
    times.extend(scenario.deviations.iter().map(|deviation| deviation.injection_point().at));
    times
}

/// Returns the distinct times from the end of the warm-up to the end of the storm at which something happens,
/// including those two.
pub(super) fn instants(scenario: &Scenario) -> Vec<Time> {
    let start = load_start(scenario);
    let end = storm_end(scenario);
    let mut times = start_times(scenario);
    let fault_ends = scenario.faults.iter().filter_map(end_of);
    times.extend(fault_ends.filter(|time| end.is_none_or(|end| *time < end)));
    times.extend([start].into_iter().chain(end));
    times.retain(|time| *time >= start);
    times.sort_unstable();
    times.dedup();
    times
}

/// Returns the shortest length of the gap with this index.
///
/// That is 1 ms, so that steps stay apart. The first gap may vanish if no step is at the start of the load.
pub(super) fn min_gap(scenario: &Scenario, index: usize) -> Span {
    if index == 0 && !start_times(scenario).contains(&load_start(scenario)) {
        Span::ZERO
    } else {
        MILLISECOND
    }
}

/// Returns the scenario with each gap between two [`instants`] changed to `new_length(index, length)`, which
/// must not be longer. Returns `None` if nothing changes.
pub(super) fn with_gaps(scenario: &Scenario, new_length: impl Fn(usize, Span) -> Span) -> Option<Scenario> {
    let old = instants(scenario);
    let mut new = vec![old[0]];
    for (index, &[start, end]) in old.array_windows().enumerate() {
        new.push(new[index] + new_length(index, end - start));
    }

    // A time keeps its distance from the last instant before it.
    let moved = map_times(scenario, |time| {
        let earlier_count = old.partition_point(|instant| *instant <= time);
        match earlier_count.checked_sub(1) {
            Some(index) => new[index] + (time - old[index]),
            None => time,
        }
    });
    if instants(&moved) == old { None } else { Some(moved) }
}

/// Moves every step and the end of the storm to `map(time)`. `map` must keep the order of times.
pub(super) fn map_times(scenario: &Scenario, map: impl Fn(Time) -> Time) -> Scenario {
    let mut copy = scenario.clone();
    for operation in copy.operations.iter_mut().flatten() {
        operation.at = map(operation.at);
    }

    for fault in &mut copy.faults {
        if let Some(end) = end_of(fault) {
            fault.lasts = Some(map(end).since(map(fault.at)).max(Span::from_nanos(1)));
        }
        fault.at = map(fault.at);
    }

    for deviation in &mut copy.deviations {
        *deviation = deviation.map_times(&map);
    }

    if let Some(end) = storm_end(scenario) {
        // The end is rounded up to a millisecond. The storm keeps at least 1 ms, and never grows.
        let new_end = Time::from_nanos(map(end).as_nanos().next_multiple_of(MILLISECOND.as_nanos()));
        set_storm_end(&mut copy, new_end.max(load_start(scenario) + MILLISECOND).min(end));
    }
    copy
}

/// Rounds a time down to a multiple of `unit_millis`, but not into the warm-up.
fn rounded(scenario: &Scenario, time: Time, unit_millis: u64) -> Time {
    round_down(time, unit_millis).max(load_start(scenario).min(time))
}

/// Rounds the times of operations and faults, and the lengths of faults, down to multiples of `unit_millis`.
/// A length that would become zero stays. Returns `None` if nothing changes.
pub(super) fn round_all(scenario: &Scenario, unit_millis: u64) -> Option<Scenario> {
    let mut copy = scenario.clone();
    for operation in copy.operations.iter_mut().flatten() {
        operation.at = rounded(scenario, operation.at, unit_millis);
    }

    for fault in &mut copy.faults {
        fault.at = rounded(scenario, fault.at, unit_millis);
        if let Some(duration) = fault.lasts.filter(|span| *span != Span::FOREVER) {
            let millis = duration.as_millis() / unit_millis * unit_millis;
            if millis > 0 {
                fault.lasts = Some(Span::from_millis(millis));
            }
        }
    }

    let has_changed = start_times(&copy) != start_times(scenario) || copy.faults != scenario.faults;
    if has_changed { Some(copy) } else { None }
}
