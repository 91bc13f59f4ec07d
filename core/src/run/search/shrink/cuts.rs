//! The first candidates of a search.
//! Each removes most of a scenario at once, so it is cheap to run and gains much if it fails.

use std::collections::BTreeSet;

use super::TINY_SCENARIO;
use super::aims::Candidate;
use super::clues::Clues;
use super::costly_times::without_idle_time;
use super::earlier::advance_faults;
use super::episode::{Extent, to_episode};
use super::times::{cut_at, end_of, instants, load_start, round_up, storm_end, with_gaps};
use crate::base::time::{Span, Time};
use crate::scenario::Scenario;
use crate::sim::fault::{AimedFault, Fault, FaultKind};

/// Time that the faults go on after the last cited request, if only the final requests show the violation.
/// Messages need it to meet them.
const TIME_AFTER_CITED_REQUEST: Span = Span::from_secs(1);

/// Minimum number of requests and faults for which guesses without evidence are worth their runs.
const MIN_STEPS_TO_GUESS: usize = 12;

/// A way to remove most of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cut {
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
        matches!(self, Cut::IdleTime | Cut::Beginning(_) | Cut::End(_) | Cut::NearFaults(_))
    }

    /// Returns the cut scenario, or `None` if the cut does not apply or gains too little.
    pub(super) fn apply(self, scenario: &Scenario, clues: &Clues) -> Option<Candidate> {
        let until_violation = |scenario: Scenario| match clues.certain_at {
            Some(time) => cut_at(&scenario, round_up(time, 1)),
            None => scenario,
        };

        // Where many requests remain, new times would change the order of those that are sent at one instant.
        let keeps_few =
            matches!(self, Cut::CitedAndShort | Cut::Cited | Cut::NearFaults(_) | Cut::Episode(_));
        let retimed = keeps_few.then(|| as_sent(scenario, clues));
        let start = load_start(scenario);
        let scenario = retimed.as_ref().unwrap_or(scenario);
        let part = |end: Time, n: u64| Span::from_millis(end.since(start).as_millis() / n);
        let cut = match self {
            Cut::Aims => return with_exact_aims(scenario, clues).map(Candidate::from),
            Cut::IdleTime if step_count(scenario) > TINY_SCENARIO => return None,
            Cut::IdleTime => return without_idle_time(scenario).map(Candidate::from),
            Cut::Episode(extent) => {
                return to_episode(scenario, clues, extent).filter(|cut| is_gain(scenario, &cut.scenario));
            }
            Cut::CitedAndShort | Cut::Cited if !clues.has_citations => return None,
            _ if self.is_guess() && step_count(scenario) < MIN_STEPS_TO_GUESS => return None,
            Cut::CitedAndShort if clues.certain_at.is_none() => {
                let cited = with_only(scenario, &clues.operations);
                let last = cited.operations.iter().flatten().map(|operation| operation.at).max()?;
                cut_at(&cited, round_up(last + TIME_AFTER_CITED_REQUEST, 1))
            }
            Cut::CitedAndShort | Cut::Cited => until_violation(with_only(scenario, &clues.operations)),
            Cut::Keys if clues.operations_of_keys.is_empty() => return None,
            Cut::Keys => until_violation(with_only(scenario, &clues.operations_of_keys)),
            Cut::Effective => {
                let is_kept = |index: &usize| {
                    clues.is_cited(*index)
                        || clues.record.fate_of(*index).is_none_or(|fate| fate.may_have_effect)
                };
                until_violation(with_only(
                    scenario,
                    &(0..request_count(scenario)).filter(is_kept).collect::<Vec<_>>(),
                ))
            }
            Cut::NearFaults(count) => until_violation(near_faults(scenario, clues, count)?),
            Cut::Earlier { count, skipped } => {
                advance_faults(scenario, &clues.record.structural_steps, count, skipped)?
            }
            Cut::AtViolation => until_violation(scenario.clone()),
            Cut::Beginning(n) => {
                let end = start + part(storm_end(scenario)?, n);
                // A stopped run has shown that nothing went wrong before.
                if clues.certain_at.is_some() && !clues.has_citations {
                    return None;
                }
                cut_at(scenario, end)
            }
            Cut::End(n) => {
                let end = storm_end(scenario)?;
                from_time(scenario, start + Span::from_millis(part(end, n).as_millis() * (n - 1)))?
            }
        };

        is_gain(scenario, &cut).then(|| cut.into())
    }
}

/// Returns whether a cut scenario has fewer requests and faults, or is much shorter.
fn is_gain(scenario: &Scenario, cut: &Scenario) -> bool {
    let length = |scenario: &Scenario| storm_end(scenario).map_or(0, Time::as_nanos);
    step_count(cut) < step_count(scenario) || length(cut) < length(scenario) / 4 * 3
}

fn request_count(scenario: &Scenario) -> usize {
    scenario.operations.as_ref().map_or(0, Vec::len)
}

fn step_count(scenario: &Scenario) -> usize {
    request_count(scenario) + scenario.faults.len() + scenario.deviations.len()
}

/// Returns the scenario with each request at the time when it was sent.
/// It then stays there when the one that it waited for is removed.
fn as_sent(scenario: &Scenario, clues: &Clues) -> Scenario {
    let mut copy = scenario.clone();
    let end = storm_end(scenario).unwrap_or(Time::MAX);
    for (index, operation) in copy.operations.iter_mut().flatten().enumerate() {
        operation.at = clues
            .record
            .fate_of(index)
            .map(|fate| fate.sent)
            .filter(|sent| *sent < end)
            .unwrap_or(operation.at);
    }
    copy
}

/// Returns `None` if that would keep more than half of the requests.
fn near_faults(scenario: &Scenario, clues: &Clues, count: usize) -> Option<Scenario> {
    let operations = scenario.operations.as_deref()?;
    let mut by_time: Vec<_> = (0..operations.len()).collect();
    by_time.sort_by_key(|index| operations[*index].at);
    let mut kept: BTreeSet<_> = clues.operations.iter().copied().collect();
    let edges: Vec<_> =
        scenario.faults.iter().flat_map(|fault| [Some(fault.at), end_of(fault)]).flatten().collect();

    for edge in &edges {
        let next = by_time.partition_point(|index| operations[*index].at < *edge);
        kept.extend(&by_time[next.saturating_sub(count)..by_time.len().min(next + count)]);
    }

    let last = kept.iter().map(|index| operations[*index].at).chain(edges).max()?;
    let cut = with_only(scenario, &kept.into_iter().collect::<Vec<_>>());
    (2 * request_count(&cut) <= operations.len()).then(|| cut_at(&cut, round_up(last, 1)))
}

/// Returns the same run with aimed faults that wait for the first sync or stall, and without those that
/// waited in vain. `None` if all do so already.
fn with_exact_aims(scenario: &Scenario, clues: &Clues) -> Option<Scenario> {
    let counts = |fault: &Fault| matches!(&fault.fault, FaultKind::Aimed(aimed) if aimed.nth > 1);
    if clues.aimed_hits.is_empty() || !scenario.faults.iter().any(counts) {
        return None;
    }

    let aim = |(index, fault): (usize, &Fault)| {
        let FaultKind::Aimed(aimed) = &fault.fault else { return Some(fault.clone()) };
        let at = clues.aimed_hits.iter().find(|hit| hit.index == index)?.first_from;
        let lasts = end_of(fault).map(|end| end.since(at)).or(fault.lasts);
        Some(Fault { at, lasts, fault: FaultKind::Aimed(AimedFault { nth: 1, ..aimed.clone() }) })
    };

    Some(Scenario {
        faults: scenario.faults.iter().enumerate().filter_map(aim).collect(),
        ..scenario.clone()
    })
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
    with_gaps(&rest, |index, _| instants[index + 1].since(instants[index].max(from)))
}
