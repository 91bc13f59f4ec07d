//! Groups the warnings of a run by their kind, and says which of them a tally of many runs counts.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::workload::Verdict;

use super::{WarningKind, WarningTopic, is_about_few_results};
use crate::judging::Summary;
use crate::judging::fault_effects::{FaultEffect, fault_effects};

/// The warnings of a run that are of one kind.
#[derive(Clone, Debug)]
pub struct WarningGroup {
    /// What they have in common.
    pub kind: WarningKind,
    /// The first warning, and how many more there are.
    pub text: String,
}

/// Returns the warnings of a run by kind, in the order of their first occurrence.
pub fn group(summary: &Summary) -> Vec<WarningGroup> {
    let mut kinds = IndexMap::default();
    for text in &summary.warnings {
        let kind = summary.warning_kinds.get(text).copied().unwrap_or_else(|| WarningKind::of(text));
        kinds.entry(kind).and_modify(|(_, others)| *others += 1).or_insert((text, 0_usize));
    }

    let to_group = |(kind, (text, others))| {
        let more = if others > 0 { format!(" (and {others} more like this)") } else { String::new() };
        WarningGroup { kind, text: format!("{text}{more}") }
    };
    kinds.into_iter().map(to_group).collect()
}

/// Returns the warnings that matter for the verdict of a run, the most important first.
/// What a failing run has left out does not.
pub fn list_relevant(summary: &Summary) -> Vec<WarningGroup> {
    let mut groups = group(summary);
    if summary.verdict == Verdict::Fail {
        groups.retain(|group| group.kind.topic == WarningTopic::Nodes);
    }
    groups.sort_by_key(|group| group.kind.topic);
    groups
}

/// Returns the warnings of one of many runs. If each seed draws its own kinds of faults, some often do
/// nothing.
pub fn list_counted(scenario: &Scenario, summary: &Summary) -> Vec<WarningGroup> {
    let mut warnings = list_relevant(summary);
    let mut kinds = scenario.nemesis.iter().flat_map(|nemesis| &nemesis.kinds);
    if kinds.any(|kind| matches!(kind, NemesisKind::Swarm | NemesisKind::Reactive)) {
        warnings.retain(|warning| !warning.kind.is_about_drawn_kind);
    }
    warnings
}

/// What a search has added to the scenario of a run.
#[derive(Clone, Copy, Debug)]
pub enum Addition {
    /// So many faults at the end of its list, and any that its nemesis or its scripts cause.
    Faults(usize),
    /// All faults and requests.
    Walk,
}

/// Returns the warnings of a search's run, without those that only criticise the choices of the search.
pub fn list_counted_in_search(
    scenario: &Scenario,
    summary: &Summary,
    addition: Addition,
) -> Vec<WarningGroup> {
    let mut warnings = list_counted(scenario, summary);
    let Addition::Faults(drawn_count) = addition else {
        // A walk is meant to leave most of its few requests without a result.
        warnings.retain(|warning| warning.kind.topic == WarningTopic::Nodes);
        return warnings;
    };

    // For each fault without an effect, the kind of its warning. The faults that the user wrote come first.
    let effects = fault_effects(summary, scenario);
    let mut idle_kinds = Vec::new();
    for (fault, effect) in scenario.faults.iter().zip(&effects) {
        idle_kinds.push(match effect {
            FaultEffect::None(cause) => Some(WarningKind::of_idle_fault(fault.fault.name(), *cause)),
            FaultEffect::TookEffect => None,
        });
    }

    // A warning about idle faults is removed if only drawn ones have caused it.
    let written_count = scenario.faults.len() - drawn_count;
    let (written, drawn) = idle_kinds.split_at(written_count.min(idle_kinds.len()));
    warnings.retain(|warning| written.contains(&Some(warning.kind)) || !drawn.contains(&Some(warning.kind)));

    // Added faults are meant to leave requests without a result.
    let has_added_faults = summary.faults.len() > written_count;
    if has_added_faults && effects.contains(&FaultEffect::TookEffect) {
        warnings.retain(|warning| !is_about_few_results(warning.kind));
    }
    warnings
}
