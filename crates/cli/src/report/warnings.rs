//! The warnings in the text report. Similar ones share a line, because a scenario with a thousand faults may
//! get a thousand of one kind.

use rumormill_search::judging::warnings::groups::WarningGroup;
pub(super) use rumormill_search::judging::warnings::groups::{group, list_relevant};

/// Maximum number of kinds of warnings in the text report.
/// It only stops a flood, since warnings can quote a node.
const MAX_KINDS: usize = 100;

/// Returns a line for each of the first kinds of warnings, and one that counts the other kinds.
pub(super) fn to_lines(groups: Vec<WarningGroup>) -> Vec<String> {
    let hidden = groups.len().saturating_sub(MAX_KINDS);
    let mut lines: Vec<String> = groups.into_iter().take(MAX_KINDS).map(|group| group.text).collect();
    lines.extend((hidden > 0).then(|| format!("and {hidden} more kinds of warnings (--json lists them)")));
    lines
}
