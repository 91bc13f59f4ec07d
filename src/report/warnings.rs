//! Groups similar warnings for the text report, because a scenario with a thousand faults may get a thousand
//! warnings of one kind.

use rumormill_core::internal::{WarningKind, WarningTopic};

use crate::base::hash::IndexMap;
use crate::results::tally::WarningGroup;
use crate::run::Summary;
use crate::workload::Verdict;

/// Maximum number of kinds of warnings in the text report.
/// It only stops a flood, since warnings can quote a node.
const MAX_KINDS: usize = 100;

/// Returns the warnings of a run by kind, in the order of their first occurrence.
pub(super) fn group(summary: &Summary) -> Vec<WarningGroup> {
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

/// Returns the warnings of a run by kind, the most important first.
pub(super) fn by_importance(summary: &Summary) -> Vec<WarningGroup> {
    let mut groups = group(summary);
    groups.sort_by_key(|group| group.kind.topic);
    groups
}

/// Returns the warnings about what the nodes did.
pub(super) fn about_nodes(summary: &Summary) -> Vec<WarningGroup> {
    group(summary).into_iter().filter(|group| group.kind.topic == WarningTopic::Nodes).collect()
}

/// Returns the warnings that matter for the verdict of a run. What a failing run has left out does not.
pub(crate) fn list_relevant(summary: &Summary) -> Vec<WarningGroup> {
    match summary.verdict {
        Verdict::Fail => about_nodes(summary),
        Verdict::Pass | Verdict::Unknown => by_importance(summary),
    }
}

/// Returns a line for each of the first kinds of warnings, and one that counts the other kinds.
pub(super) fn to_lines(groups: Vec<WarningGroup>) -> Vec<String> {
    let hidden = groups.len().saturating_sub(MAX_KINDS);
    let mut lines: Vec<String> = groups.into_iter().take(MAX_KINDS).map(|group| group.text).collect();
    lines.extend((hidden > 0).then(|| format!("and {hidden} more kinds of warnings (--json lists them)")));
    lines
}
