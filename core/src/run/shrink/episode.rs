//! The first candidates for the failure of a system: the cited requests alone, with the faults that hit them.
//!
//! Every run of a system pays for its boot, so a budget holds few. If the episode does not fail by itself, a run of it without faults shows
//! [where its fault belongs now](super::activity).

use std::collections::BTreeSet;

use super::activity::Moment;
use super::clues::Clues;
use super::lists::targets_mut;
use super::times::{cut_at, end_of, load_start, map_times, round_up, set_storm_end};
use crate::base::id::{NodeId, NodeSet};
use crate::base::sort::ColdSort as _;
use crate::base::time::{Span, Time};
use crate::scenario::{ExplicitOperation, Scenario};
use crate::sim::fault::{Fault, FaultKind};

/// Maximum time before the first request of an episode, and minimum time after its last one.
const MARGIN: Span = Span::from_millis(200);

/// Maximum number of faults for which the requests that they hit are suspects, even though nothing cites them.
const MAX_UNCITED_FAULTS: usize = 2;

/// How much of a run belongs to an episode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extent {
    /// The suspected requests, and the faults while they were in flight; if none began then, the next fault.
    Narrow,
    /// Also two earlier requests, which end before any fault begins. They open connections, so that the suspects take their original path.
    Warm,
    /// Also the two requests before them, which may have opened connections or written data, the next kill and the next loss of power.
    Wide,
}

/// The part of a scenario that probably causes its failure, at its original times.
pub(super) struct Episode {
    scenario: Scenario,
    /// When the first suspected request was sent.
    suspect_at: Time,
    /// The time by which candidates are moved towards the start of the run.
    shift: Span,
    extent: Extent,
}

impl Episode {
    /// Returns `None` if the scenario has no system, or no request is suspected. Its requests must have the times at which they were sent.
    pub(super) fn find(scenario: &Scenario, clues: &Clues, extent: Extent) -> Option<Episode> {
        if scenario.system.is_none() || !scenario.deviations.is_empty() {
            return None;
        }
        let operations = scenario.operations.as_deref()?;
        let mut kept = list_suspects(scenario, clues);
        let suspect_at = kept.iter().map(|index| operations[*index].at).min()?;
        let mut faults = select_faults(scenario, clues, &kept, suspect_at, extent);
        if extent == Extent::Wide {
            kept.extend(list_sent_before(scenario, suspect_at).into_iter().take(2));
        }

        let mut operations = Vec::from_iter(kept.into_iter().map(|index| operations[index].clone()));
        let first = operations.iter().map(|operation| operation.at).min()?;
        let mut shift = first.since(load_start(scenario) + MARGIN);
        for fault in &mut faults {
            let at = fault.at.max(load_start(scenario) + shift);
            fault.lasts = end_of(fault).map(|end| end.since(at)).or(fault.lasts);
            fault.at = at;
        }
        if extent == Extent::Warm {
            let client = operations.iter().find(|operation| operation.at == first)?.client;
            for mut earlier in choose_warm_up(scenario, client, first)? {
                shift = Span::from_nanos(shift.as_nanos().checked_sub(MARGIN.as_nanos())?);
                earlier.at = load_start(scenario) + shift;
                operations.insert(0, earlier);
            }
        }

        let request_ends = operations.iter().map(|operation| operation.at + MARGIN);
        let fault_ends = faults.iter().map(|fault| end_of(fault).unwrap_or(fault.at + MARGIN));
        let end = round_up(request_ends.chain(fault_ends).max()?, 1);
        let scenario = cut_at(&Scenario { operations: Some(operations), faults, ..scenario.clone() }, end);
        Some(Episode { scenario, suspect_at, shift, extent })
    }

    /// Returns the episode at the start of a run.
    pub(super) fn to_candidate(&self) -> Scenario {
        map_times(&self.scenario, |time| self.advance(time))
    }

    /// Returns the candidate without faults, or `None` if it has no fault that could be aimed again.
    pub(super) fn to_probe(&self) -> Option<Scenario> {
        self.find_trigger()?;
        Some(Scenario { faults: Vec::new(), ..self.to_candidate() })
    }

    /// Returns the candidate with its faults at the same step of the probe's run. `rank` is the number of more similar steps to skip.
    /// A narrow episode keeps only the first fault that hit its requests.
    pub(super) fn to_aimed_candidate(&self, clues: &Clues, rank: usize) -> Option<Scenario> {
        let mut trigger = self.find_trigger()?.clone();
        let activity = clues.record.activity.as_ref()?;
        let targets = targets_mut(&mut trigger.fault);
        let is_target = |node| targets.first().is_none_or(|nodes| nodes.contains(node));
        let old = Moment { at: trigger.at, node: activity.find_last_active(trigger.at, is_target)? };
        let role = self.scenario.system.as_ref()?.roles.values().find(|nodes| nodes.contains(old.node))?;
        let similar = activity.list_similar(self.suspect_at, old, clues.probe.as_ref()?, role);
        let new = similar.into_iter().filter(|moment| moment.at > self.advance(self.suspect_at)).nth(rank)?;

        let mut candidate = self.to_candidate();
        let old_at = self.advance(old.at);
        // The probe had no faults, so an earlier one would change the path of the request again.
        candidate
            .faults
            .retain(|fault| fault.at == old_at || (self.extent == Extent::Wide && fault.at > old_at));
        let follow = |time: Time| if time < old_at { time } else { new.at + time.since(old_at) };
        let mut end = new.at + MARGIN;
        for operation in candidate.operations.iter_mut().flatten() {
            operation.at = follow(operation.at);
            end = end.max(operation.at + MARGIN);
        }
        for fault in &mut candidate.faults {
            fault.at = follow(fault.at);
            end = end.max(end_of(fault).unwrap_or(fault.at + MARGIN));
            swap_nodes(&mut fault.fault, old.node, new.node);
        }
        set_storm_end(&mut candidate, round_up(end, 1));
        Some(candidate)
    }

    /// Returns the first fault that begins after a suspected request.
    fn find_trigger(&self) -> Option<&Fault> {
        self.scenario.faults.iter().filter(|fault| fault.at > self.suspect_at).min_by_key(|fault| fault.at)
    }

    fn advance(&self, time: Time) -> Time {
        Time::ZERO + time.since(Time::ZERO + self.shift)
    }
}

/// Returns the indices of the cited requests. Without any, returns the last request before each of a few faults, or before the violation.
fn list_suspects(scenario: &Scenario, clues: &Clues) -> BTreeSet<usize> {
    if !clues.operations.is_empty() {
        return clues.operations.iter().copied().collect();
    }
    let mut moments = Vec::from_iter(clues.certain_at);
    if (1..=MAX_UNCITED_FAULTS).contains(&scenario.faults.len()) {
        moments = scenario.faults.iter().map(|fault| fault.at).collect();
    }
    moments.into_iter().filter_map(|at| list_sent_before(scenario, at).first().copied()).collect()
}

/// Returns the indices of the requests before this time, the latest first.
fn list_sent_before(scenario: &Scenario, time: Time) -> Vec<usize> {
    let operations = scenario.operations.as_deref().unwrap_or_default();
    let mut indices = Vec::from_iter((0..operations.len()).filter(|index| operations[*index].at < time));
    indices.cold_sort_by_key(|index| std::cmp::Reverse(operations[*index].at));
    indices
}

/// Returns the last request of this client before a time, and the last one of another client, the later first. `None` if the client has none.
fn choose_warm_up(scenario: &Scenario, client: u32, time: Time) -> Option<Vec<ExplicitOperation>> {
    let operations = scenario.operations.as_deref()?;
    let earlier = list_sent_before(scenario, time);
    let own = earlier.iter().find(|index| operations[**index].client == client)?;
    let other = earlier.iter().find(|index| operations[**index].client != client);
    let chosen = earlier.iter().filter(|index| *index == own || Some(*index) == other);
    Some(chosen.map(|index| operations[*index].clone()).collect())
}

fn select_faults(
    scenario: &Scenario,
    clues: &Clues,
    suspects: &BTreeSet<usize>,
    suspect_at: Time,
    extent: Extent,
) -> Vec<Fault> {
    let fates = Vec::from_iter(suspects.iter().filter_map(|index| clues.record.fate_of(*index)));
    let is_concurrent = |fault: &&Fault| {
        fates.iter().any(|fate| fault.at <= fate.ended && end_of(fault).is_none_or(|end| end > fate.sent))
    };
    let (mut selected, mut later): (Vec<&Fault>, Vec<&Fault>) =
        scenario.faults.iter().partition(is_concurrent);
    later.retain(|fault| fault.at > suspect_at);
    later.cold_sort_by_key(|fault| fault.at);

    if selected.iter().all(|fault| fault.at <= suspect_at) && !later.is_empty() {
        selected.push(later.remove(0));
    }
    if extent == Extent::Wide {
        selected.extend(
            later.iter().find(|fault| matches!(fault.fault, FaultKind::Kill(_) | FaultKind::Stop(_))),
        );
        selected.extend(later.iter().find(|fault| {
            matches!(fault.fault, FaultKind::Crash(_) | FaultKind::Wipe(_) | FaultKind::Aimed(_))
        }));
    }
    selected.into_iter().cloned().collect()
}

fn swap_nodes(fault: &mut FaultKind, one: NodeId, other: NodeId) {
    for nodes in targets_mut(fault) {
        if nodes.contains(one) != nodes.contains(other) {
            let members = BTreeSet::from_iter(nodes.iter());
            *nodes =
                NodeSet::from_nodes(members.symmetric_difference(&BTreeSet::from([one, other])).copied());
        }
    }
}
