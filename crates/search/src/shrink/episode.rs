//! The first candidates for the failure of a system: the cited requests alone, with the faults that hit them.
//!
//! Every run of a system pays for its boot, so a budget holds few.
//! The faults [keep their steps](super::aims).

use std::collections::BTreeSet;

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::fault::{Fault, FaultKind};

use super::aims::{Candidate, Counting};
use super::clues::Clues;
use super::times::{cut_at, end_of, load_start, map_times, round_up};

/// Maximum time before the first request of an episode, and minimum time after its last one.
const MARGIN: Span = Span::from_millis(200);

/// Maximum number of faults for which the requests that they hit are suspects, even though nothing cites
/// them.
const MAX_UNCITED_FAULTS: usize = 2;

/// How much of a run belongs to an episode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extent {
    /// The suspected requests, and the faults while they were in flight; if none began then, the next fault.
    Narrow,
    /// The same, but the anchors count [from the end](Counting::FromEnd) of their requests.
    Cold,
    /// Also two earlier requests, which end before any fault begins.
    /// They open connections, so that the suspects take their original path.
    Warm,
    /// Also the two requests before them, which may have opened connections or written data, the next kill
    /// and the next loss of power.
    Wide,
}

/// Returns the requests and faults that probably cause a failure, moved to the start of the load.
///
/// A narrow episode has only the suspected requests and their faults. A wide or a warm one adds up to two
/// earlier requests, and in a cold one the anchors count from the ends of their requests.
///
/// The requests of `scenario` must have the times at which they were sent. Returns `None` if it has no
/// system, has deviations or no suspected request, or if `extent` does not apply to it.
pub(super) fn to_episode(scenario: &Scenario, clues: &Clues, extent: Extent) -> Option<Candidate> {
    if !scenario.traits.boots() || !scenario.deviations.is_empty() {
        return None;
    }

    let listed = scenario.operations.as_deref()?;
    let mut kept = list_suspects(scenario, clues);
    let suspect_at = kept.iter().map(|index| listed[*index].at).min()?;
    let mut faults = select_faults(scenario, clues, &kept, suspect_at, extent);
    // A fault that begins after the first suspect needs the request whose step it has hit.
    for fault in &faults {
        if fault.at > suspect_at
            && let Some(request) = find_hit(fault, clues)
        {
            kept.insert(request);
        }
    }
    if extent == Extent::Wide {
        kept.extend(list_sent_before(scenario, suspect_at).into_iter().take(2));
    }

    let mut operations: Vec<_> = kept.into_iter().map(|index| listed[index].clone()).collect();
    let first = operations.iter().map(|operation| operation.at).min()?;

    // The episode will move earlier by `shift`, so that at most one margin precedes its first request. The
    // time `load_start + shift` will then be the start of the load. A fault that begins before that time is
    // made to begin at it, and keeps its end.
    let mut shift = first.since(load_start(scenario) + MARGIN);
    for fault in &mut faults {
        let at = fault.at.max(load_start(scenario) + shift);
        fault.lasts = end_of(fault).map(|end| end.since(at)).or(fault.lasts);
        fault.at = at;
    }

    // Each warm-up request reduces the shift by one margin, and is sent at the resulting start of the load.
    if extent == Extent::Warm {
        let client = operations.iter().find(|operation| operation.at == first)?.client;
        for mut earlier in choose_warm_up(scenario, client, first)? {
            shift = Span::from_nanos(shift.as_nanos().checked_sub(MARGIN.as_nanos())?);
            earlier.at = load_start(scenario) + shift;
            operations.insert(0, earlier);
        }
    }

    let request_ends = operations.iter().map(|operation| operation.at + MARGIN);
    let fault_ends = faults.iter().map(|fault| end_of(fault).unwrap_or(fault.at).max(fault.at + MARGIN));
    let end = round_up(request_ends.chain(fault_ends).max()?, 1);
    let episode = cut_at(&Scenario { operations: Some(operations), faults, ..scenario.clone() }, end);

    let counting = if extent == Extent::Cold { Counting::FromEnd } else { Counting::FromStart };
    let episode = Candidate::from(episode).with_anchors(scenario, clues, counting);
    // Without an anchor that counts from the end, this is the same candidate as the narrow one.
    if extent == Extent::Cold && !episode.is_counted_from_end() {
        return None;
    }

    Some(move_forward(episode, shift))
}

/// Makes all steps of a candidate, and its anchors, happen earlier by `shift`.
fn move_forward(episode: Candidate, shift: Span) -> Candidate {
    let advance = |time: Time| Time::ZERO + time.since(Time::ZERO + shift);
    let mut candidate = Candidate { scenario: map_times(&episode.scenario, advance), ..episode };
    for anchor in &mut candidate.anchors {
        anchor.fault = advance(anchor.fault);
    }
    candidate
}

/// Returns the index of the request whose step a fault has hit.
fn find_hit(fault: &Fault, clues: &Clues) -> Option<usize> {
    clues.anchors.iter().find(|anchor| anchor.fault == fault.at)?.request
}

/// Returns the indices of the requests that probably cause the failure.
///
/// These are the cited requests, if there are any. Otherwise, with few faults, each fault points to one
/// request: the one that it hit, or else the last one before it. In other cases the suspect is the request
/// that the last fault before the violation hit, or else the last request before the violation.
fn list_suspects(scenario: &Scenario, clues: &Clues) -> BTreeSet<usize> {
    if !clues.operations.is_empty() {
        return clues.operations.iter().copied().collect();
    }

    let find_last_sent = |time| list_sent_before(scenario, time).first().copied();
    if (1..=MAX_UNCITED_FAULTS).contains(&scenario.faults.len()) {
        let to_suspect = |fault: &Fault| find_hit(fault, clues).or_else(|| find_last_sent(fault.at));
        return scenario.faults.iter().filter_map(to_suspect).collect();
    }

    let Some(certain_at) = clues.certain_at else { return BTreeSet::new() };
    let last = scenario.faults.iter().filter(|fault| fault.at <= certain_at).max_by_key(|fault| fault.at);
    let hit = last.and_then(|fault| find_hit(fault, clues));
    let suspect = hit.or_else(|| find_last_sent(certain_at));
    suspect.into_iter().collect()
}

/// Returns the indices of the requests before this time, the latest first.
fn list_sent_before(scenario: &Scenario, time: Time) -> Vec<usize> {
    let operations = scenario.operations.as_deref().unwrap_or_default();
    let mut indices: Vec<_> = (0..operations.len()).filter(|index| operations[*index].at < time).collect();
    indices.sort_by_key(|index| std::cmp::Reverse(operations[*index].at));
    indices
}

/// Returns up to two requests before `time` that can open connections for an episode, the later one first.
///
/// They are the last request of `client` and the last one of any other client. Returns `None` if `client` has
/// sent none.
fn choose_warm_up(scenario: &Scenario, client: u32, time: Time) -> Option<Vec<ExplicitOperation>> {
    let operations = scenario.operations.as_deref()?;
    let earlier = list_sent_before(scenario, time);
    let own = earlier.iter().find(|index| operations[**index].client == client)?;
    let other = earlier.iter().find(|index| operations[**index].client != client);
    let chosen = earlier.iter().filter(|index| *index == own || Some(*index) == other);
    Some(chosen.map(|index| operations[*index].clone()).collect())
}

/// Returns the faults of an episode whose first suspected request is sent at `suspect_at`.
///
/// These are the faults that are active while a suspect is in flight. If none of them begins after
/// `suspect_at`, the next fault is added. A wide episode also gets the next kill and the next loss of power.
fn select_faults(
    scenario: &Scenario,
    clues: &Clues,
    suspects: &BTreeSet<usize>,
    suspect_at: Time,
    extent: Extent,
) -> Vec<Fault> {
    let fates: Vec<_> = suspects.iter().filter_map(|index| clues.record.fate_of(*index)).collect();
    let is_concurrent = |fault: &&Fault| {
        fates.iter().any(|fate| fault.at <= fate.ended && end_of(fault).is_none_or(|end| end > fate.sent))
    };

    let (mut selected, others): (Vec<&Fault>, Vec<&Fault>) = scenario.faults.iter().partition(is_concurrent);
    let mut later: Vec<&Fault> = others.into_iter().filter(|fault| fault.at > suspect_at).collect();
    later.sort_by_key(|fault| fault.at);

    if selected.iter().all(|fault| fault.at <= suspect_at) && !later.is_empty() {
        selected.push(later.remove(0));
    }

    if extent == Extent::Wide {
        let next_kill =
            later.iter().find(|fault| matches!(fault.fault, FaultKind::Kill(_) | FaultKind::Stop(_)));
        let next_power_loss = later.iter().find(|fault| {
            matches!(fault.fault, FaultKind::Crash(_) | FaultKind::Wipe(_) | FaultKind::Aimed(_))
        });
        selected.extend(next_kill.into_iter().chain(next_power_loss));
    }

    selected.into_iter().cloned().collect()
}
