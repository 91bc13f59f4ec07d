//! Groups similar warnings for the text report, because a scenario with a thousand faults may get a thousand warnings of one kind.

use rumormill_core::internal::{WarningKind, WarningTopic};

use crate::base::hash::IndexMap;
use crate::run::Summary;

/// Maximum number of kinds of warnings in the text report. The JSON report has all warnings.
const MAX_KINDS: usize = 10;

/// The warnings of a run that are of one kind.
#[derive(Clone, Debug)]
pub(super) struct WarningGroup {
    pub(super) kind: WarningKind,
    pub(super) topic: WarningTopic,
    /// The first warning, and how many more there are.
    pub(super) text: String,
}

/// Returns the warnings of a run by kind, in the order of their first occurrence.
pub(super) fn group(summary: &Summary) -> Vec<WarningGroup> {
    let topics = summary.warning_topics.iter().copied().chain(std::iter::repeat(WarningTopic::Nodes));
    let mut kinds = IndexMap::default();
    for (topic, text) in topics.zip(&summary.warnings) {
        let (.., count) = kinds.entry(kind_of(summary, text)).or_insert((topic, text, 0));
        *count += 1;
    }
    let to_group = |(kind, (topic, text, count)): (_, (_, &String, usize))| {
        let more = if count > 1 { format!(" (and {} more like this)", count - 1) } else { String::new() };
        WarningGroup { kind, topic, text: format!("{text}{more}") }
    };
    kinds.into_iter().map(to_group).collect()
}

/// Returns the kind that the source of a warning has given it. Other warnings are of one kind if they differ only in their digits.
fn kind_of(summary: &Summary, warning: &str) -> WarningKind {
    let by_text = || WarningKind::of(&warning.replace(|c: char| c.is_ascii_digit(), ""));
    summary.warning_kinds.get(warning).copied().unwrap_or_else(by_text)
}

/// Returns the warnings of a run by kind, the most important first.
pub(super) fn by_importance(summary: &Summary) -> Vec<WarningGroup> {
    let mut groups = group(summary);
    groups.sort_by_key(|group| group.topic);
    groups
}

/// Returns the warnings about what the nodes did.
pub(super) fn about_nodes(summary: &Summary) -> Vec<WarningGroup> {
    group(summary).into_iter().filter(|group| group.topic == WarningTopic::Nodes).collect()
}

/// Returns a line for each of the first kinds of warnings, and one that counts the other kinds.
pub(super) fn to_lines(groups: Vec<WarningGroup>) -> Vec<String> {
    let hidden = groups.len().saturating_sub(MAX_KINDS);
    let mut lines: Vec<String> = groups.into_iter().take(MAX_KINDS).map(|group| group.text).collect();
    lines.extend((hidden > 0).then(|| format!("and {hidden} more kinds of warnings (--json lists them)")));
    lines
}
