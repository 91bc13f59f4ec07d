//! The first candidates of a search.
//! Each removes most of a scenario at once, so it is cheap to run and gains much if it fails.

use std::collections::BTreeSet;

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::{Scenario, default_max_events};
use rumormill_engine::sim::fault::{AimedFault, Fault, FaultKind};

use super::aims::Candidate;
use super::clues::Clues;
use super::costly_times::without_idle_time;
use super::earlier::advance_faults;
use super::episode::{Extent, to_episode};
use super::lists::{Entries, List};
use super::times::{
    cut_at, end_of, instants, load_start, round_up, storm_end, with_gaps, without_faults_from,
};
use super::{TINY_SCENARIO, request_count, step_count};

/// Time that the faults go on after the last cited request, if only the final requests show the violation.
/// Messages need it to meet them.
const TIME_AFTER_CITED_REQUEST: Span = Span::from_secs(1);

/// Minimum number of requests and faults for which guesses without evidence are worth their runs.
const MIN_STEPS_TO_GUESS: usize = 12;

/// Minimum number of uncited requests that may matter only by their number.
const MIN_FLOOD_REQUESTS: usize = 32;

/// The `max_events` of a scenario that has used up the default. It is the least that a hunt allows a run.
const FLOOD_EVENTS: u64 = 5_000_000;

/// Returns whether a run has used up the default `max_events`, although `FLOOD_EVENTS` should be plenty: they
/// allow ten events on each link for each request, and one for each millisecond. A large run is no flood.
fn is_flood(scenario: &Scenario, clues: &Clues) -> bool {
    let link_count = u64::from(scenario.members().present_count()).pow(2);
    let millis = clues.certain_at.unwrap_or(Time::MAX).as_nanos() / 1_000_000;
    let plenty = link_count.saturating_mul(10 * request_count(scenario) as u64 + millis);
    clues.is_out_of_events && scenario.max_events == default_max_events() && plenty <= FLOOD_EVENTS
}

/// A way to remove most of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cut {
    /// Ends a flood of events sooner, unless the user has chosen the limit.
    Flood,
    /// Drops the faults and deviations after a violation that cites no request, such as a panic.
    /// The later requests stay for now, because a correct node may need one of them for a verdict.
    LaterFaults,
    /// Lets each aimed fault begin just before what it hit, so that the syncs of earlier requests no longer
    /// count.
    Aims,
    /// Keeps only an [episode](to_episode).
    Episode(Extent),
    /// Takes all [idle time](without_idle_time) out of a scenario that has few requests and faults.
    IdleTime,
    /// Keeps only the cited requests, and ends the storm after them.
    CitedAndShort,
    /// Keeps only the cited requests, with the whole storm.
    Cited,
    /// Keeps only the first `1 / n` of the storm.
    Beginning(u64),
    /// Keeps only the requests for the keys of the evidence.
    Keys,
    /// Ends the storm at the violation.
    AtViolation,
    /// Keeps only the last `1 / n` of the storm, and moves it to the beginning.
    End(u64),
    /// Drops the last `1 / n` of the uncited requests, if there are many. A flood fails from some number of
    /// requests on, whichever they are. Ever smaller cuts reach that number in a few runs, whereas the
    /// passes over the list take a run for each request.
    LastRequests(usize),
    /// Keeps only the cited requests, and the writes that have not failed.
    Effective,
    /// Keeps only the cited requests, and this many before and after each beginning and end of a fault.
    /// Ends the storm after them.
    NearFaults(usize),
    /// Moves the last `count` faults to an earlier step like the one that they follow, and shortens
    /// the storm by as much.
    Earlier { count: usize, skipped: usize },
}

impl Cut {
    /// Returns whether the cut rests on no evidence.
    pub(super) fn is_guess(self) -> bool {
        matches!(
            self,
            Cut::IdleTime | Cut::Beginning(_) | Cut::End(_) | Cut::LastRequests(_) | Cut::NearFaults(_)
        )
    }

    /// Returns the cut scenario, or `None` if the cut does not apply or gains too little.
    pub(super) fn apply(self, scenario: &Scenario, clues: &Clues) -> Option<Candidate> {
        // Cuts that keep few requests give them the times at which they were sent. Where many requests
        // remain, new times would change the order of those that are sent at one instant.
        let keeps_few =
            matches!(self, Cut::CitedAndShort | Cut::Cited | Cut::NearFaults(_) | Cut::Episode(_));
        let scenario = if keeps_few { &as_sent(scenario, clues) } else { scenario };

        let cut = match self {
            Cut::Flood if !is_flood(scenario, clues) => return None,
            Cut::Flood => return Some(Scenario { max_events: FLOOD_EVENTS, ..scenario.clone() }.into()),
            Cut::LaterFaults if clues.has_citations => return None,
            Cut::LaterFaults => without_faults_from(scenario, round_up(clues.certain_at?, 1)),
            Cut::Aims => return with_exact_aims(scenario, clues).map(Candidate::from),
            Cut::IdleTime if step_count(scenario) > TINY_SCENARIO => return None,
            Cut::IdleTime => return without_idle_time(scenario).map(Candidate::from),
            Cut::Episode(extent) => {
                return to_episode(scenario, clues, extent).filter(|cut| is_gain(scenario, &cut.scenario));
            }
            Cut::CitedAndShort | Cut::Cited if !clues.has_citations => return None,
            _ if self.is_guess() && step_count(scenario) < MIN_STEPS_TO_GUESS => return None,
            // The time of the violation is unknown, so the storm ends a while after the last cited request.
            Cut::CitedAndShort if clues.certain_at.is_none() => {
                let cited = with_only(scenario, &clues.operations);
                let last = cited.operations.iter().flatten().map(|operation| operation.at).max()?;
                cut_at(&cited, round_up(last + TIME_AFTER_CITED_REQUEST, 1))
            }
            Cut::CitedAndShort | Cut::Cited => until_violation(with_only(scenario, &clues.operations), clues),
            Cut::Keys if clues.operations_of_keys.is_empty() => return None,
            Cut::Keys => until_violation(with_only(scenario, &clues.operations_of_keys), clues),
            Cut::Effective => until_violation(with_only(scenario, &list_effective(scenario, clues)), clues),
            Cut::NearFaults(count) => until_violation(near_faults(scenario, clues, count)?, clues),
            Cut::Earlier { count, skipped } => {
                advance_faults(scenario, &clues.record.structural_steps, count, skipped)?
            }
            Cut::LastRequests(parts) => without_last_requests(scenario, clues, parts)?,
            Cut::AtViolation => until_violation(scenario.clone(), clues),
            Cut::Beginning(parts) => {
                let end = time_at_fraction(scenario, 1, parts)?;
                // A violation that has a time but cites no request, such as a panic, has stopped the run at
                // once. So an earlier part of the storm cannot show it.
                if !clues.has_citations && clues.certain_at.is_some_and(|time| end <= time) {
                    return None;
                }
                cut_at(scenario, end)
            }
            Cut::End(parts) => from_time(scenario, time_at_fraction(scenario, parts - 1, parts)?)?,
        };

        if is_gain(scenario, &cut) { Some(cut.into()) } else { None }
    }
}

/// Ends the storm just after the violation, if its time is known.
fn until_violation(scenario: Scenario, clues: &Clues) -> Scenario {
    match clues.certain_at {
        Some(time) => cut_at(&scenario, round_up(time, 1)),
        None => scenario,
    }
}

/// Returns the time after `count` of `total` equal parts of the storm. A part has whole milliseconds.
fn time_at_fraction(scenario: &Scenario, count: u64, total: u64) -> Option<Time> {
    let start = load_start(scenario);
    let part_millis = storm_end(scenario)?.since(start).as_millis() / total;
    Some(start + Span::from_millis(part_millis * count))
}

/// Drops the last of so many equal parts of the uncited requests. Returns `None` if they are only a few.
fn without_last_requests(scenario: &Scenario, clues: &Clues, parts: usize) -> Option<Scenario> {
    let uncited = List::Operations.positions(scenario, clues, Entries::Uncited);
    if uncited.len() < MIN_FLOOD_REQUESTS {
        return None;
    }

    let kept_count = uncited.len() - uncited.len().div_ceil(parts);
    List::Operations.without(scenario, &uncited[kept_count..])
}

/// Returns the indices of the cited requests, and of those that may have had an effect.
fn list_effective(scenario: &Scenario, clues: &Clues) -> Vec<usize> {
    let mut indices = Vec::new();
    for index in 0..request_count(scenario) {
        let may_have_effect = clues.record.fate_of(index).is_none_or(|fate| fate.may_have_effect);
        if may_have_effect || clues.is_cited(index) {
            indices.push(index);
        }
    }
    indices
}

/// Returns whether a cut scenario has fewer requests and faults, or is much shorter.
fn is_gain(scenario: &Scenario, cut: &Scenario) -> bool {
    let length = |scenario: &Scenario| storm_end(scenario).map_or(0, Time::as_nanos);
    step_count(cut) < step_count(scenario) || length(cut) < length(scenario) / 4 * 3
}

/// Returns the scenario with each request at the time when it was sent, if that was during the storm.
///
/// A request is sent late if its client is busy. With this time, it stays in place when the client's earlier
/// request is removed.
fn as_sent(scenario: &Scenario, clues: &Clues) -> Scenario {
    let mut copy = scenario.clone();
    let end = storm_end(scenario).unwrap_or(Time::MAX);
    for (index, operation) in copy.operations.iter_mut().flatten().enumerate() {
        if let Some(fate) = clues.record.fate_of(index)
            && fate.sent < end
        {
            operation.at = fate.sent;
        }
    }
    copy
}

/// Keeps the cited requests, and `count` requests before and after each beginning and end of a fault.
///
/// The storm ends just after the last of these requests and times. Returns `None` if more than half of the
/// requests would remain.
fn near_faults(scenario: &Scenario, clues: &Clues, count: usize) -> Option<Scenario> {
    let operations = scenario.operations.as_deref()?;
    let mut by_time: Vec<_> = (0..operations.len()).collect();
    by_time.sort_by_key(|index| operations[*index].at);

    let mut edges: Vec<_> = scenario.faults.iter().map(|fault| fault.at).collect();
    edges.extend(scenario.faults.iter().filter_map(end_of));

    let mut kept: BTreeSet<_> = clues.operations.iter().copied().collect();
    for edge in &edges {
        let next = by_time.partition_point(|index| operations[*index].at < *edge);
        kept.extend(&by_time[next.saturating_sub(count)..by_time.len().min(next + count)]);
    }

    let last = kept.iter().map(|index| operations[*index].at).chain(edges).max()?;
    let cut = with_only(scenario, &kept.into_iter().collect::<Vec<_>>());
    if 2 * request_count(&cut) > operations.len() {
        return None;
    }
    Some(cut_at(&cut, round_up(last, 1)))
}

/// Rewrites each aimed fault so that it begins late enough for the sync or stall that it hit to be the first.
///
/// The run stays the same. Aimed faults that hit nothing are dropped. Returns `None` if no aimed fault has
/// hit, or if all wait for their first event already.
fn with_exact_aims(scenario: &Scenario, clues: &Clues) -> Option<Scenario> {
    let skips_events = |fault: &Fault| matches!(&fault.fault, FaultKind::Aimed(aimed) if aimed.nth > 1);
    if clues.aimed_hits.is_empty() || !scenario.faults.iter().any(skips_events) {
        return None;
    }

    let mut faults = Vec::new();
    for (index, fault) in scenario.faults.iter().enumerate() {
        let FaultKind::Aimed(aimed) = &fault.fault else {
            faults.push(fault.clone());
            continue;
        };
        let Some(hit) = clues.aimed_hits.iter().find(|hit| hit.index == index) else { continue };

        let at = hit.first_from;
        // The fault still ends at the same time.
        let lasts = end_of(fault).map(|end| end.since(at)).or(fault.lasts);
        faults.push(Fault { at, lasts, fault: FaultKind::Aimed(AimedFault { nth: 1, ..aimed.clone() }) });
    }
    Some(Scenario { faults, ..scenario.clone() })
}

/// Returns the scenario with only the operations at these indices.
fn with_only(scenario: &Scenario, indices: &[usize]) -> Scenario {
    let all = scenario.operations.as_deref().unwrap_or_default();
    let operations = indices.iter().filter_map(|index| all.get(*index).cloned()).collect();
    Scenario { operations: Some(operations), ..scenario.clone() }
}

/// Returns the part of the storm that begins at `from`, moved to the beginning.
/// Faults that are active then stay.
fn from_time(scenario: &Scenario, from: Time) -> Option<Scenario> {
    let mut rest = scenario.clone();
    rest.operations.get_or_insert_default().retain(|operation| operation.at >= from);
    rest.deviations.retain(|deviation| deviation.injection_point().at >= from);
    rest.faults.retain(|fault| end_of(fault).is_none_or(|end| end > from));
    let instants = instants(&rest);
    // Each gap keeps only its part after `from`, so earlier gaps shrink to zero.
    with_gaps(&rest, |index, _| instants[index + 1].since(instants[index].max(from)))
}
