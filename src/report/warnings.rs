//! Groups similar warnings for the text report, because a scenario with a thousand faults may get a thousand warnings of one kind.

use rumormill_core::internal::WarningTopic;

use crate::base::hash::IndexSet;
use crate::run::Summary;

/// Maximum number of kinds of warnings in the text report. The JSON report has all warnings.
const MAX_KINDS: usize = 10;

/// Returns the warnings of a run, the most important first.
pub(super) fn by_importance(summary: &Summary) -> Vec<String> {
    let mut warnings: Vec<_> = with_topics(summary).collect();
    warnings.sort_by_key(|(topic, _)| *topic);
    warnings.into_iter().map(|(_, text)| text.clone()).collect()
}

/// Returns the warnings about what the nodes did.
pub(super) fn about_nodes(summary: &Summary) -> Vec<String> {
    with_topics(summary)
        .filter(|(topic, _)| *topic == WarningTopic::Nodes)
        .map(|(_, text)| text.clone())
        .collect()
}

fn with_topics(summary: &Summary) -> impl Iterator<Item = (WarningTopic, &String)> {
    let topics = summary.warning_topics.iter().copied().chain(std::iter::repeat(WarningTopic::Nodes));
    topics.zip(&summary.warnings)
}

/// Returns the key that groups similar warnings of different runs: their first words, without numbers, nodes and plurals.
pub(super) fn kind_across_runs(warning: &str) -> String {
    const KEY_WORDS: usize = 6;
    let words = warning.split(' ').filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
    words.take(KEY_WORDS).map(|word| word.trim_end_matches('s')).collect::<Vec<_>>().join(" ")
}

/// Returns a line for each kind of warning: the first such warning, and how many more there are.
pub(super) fn summarize(warnings: &[String]) -> Vec<String> {
    let (mut kinds, mut lines, mut counts) = (IndexSet::default(), Vec::new(), [0_usize; MAX_KINDS]);
    for warning in warnings {
        let (index, is_new) = kinds.insert_full(grouping_key(warning));
        let Some(count) = counts.get_mut(index) else { continue };
        *count += 1;
        lines.extend(is_new.then(|| warning.clone()));
    }
    for (line, count) in lines.iter_mut().zip(counts).filter(|(_, count)| *count > 1) {
        *line += &format!(" (and {} more like this)", count - 1);
    }
    if kinds.len() > MAX_KINDS {
        lines.push(format!("and {} more kinds of warnings (--json lists them)", kinds.len() - MAX_KINDS));
    }
    lines
}

/// Returns the key that groups similar warnings: `faults[3] has no effect` becomes `faults has no effect`.
/// Warnings about `deviations` also lose their trailing ` (...)`.
fn grouping_key(warning: &str) -> String {
    let Some((list_name, text)) = warning.split_once('[') else { return warning.to_owned() };
    let text = text.split_once(']').map_or(text, |(_, text)| text);
    let text =
        text.rsplit_once(" (").filter(|_| list_name == "deviations").map_or(text, |(reason, _)| reason);
    format!("{list_name}{text}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_of_one_kind_are_counted() {
        let no_effect =
            |kind: &'static str| (0..300).map(move |index| format!("faults[{index}] ({kind}) had no effect"));
        let warnings: Vec<String> =
            no_effect("partition").chain(["too few results".to_owned()]).chain(no_effect("cut")).collect();
        assert_eq!(
            summarize(&warnings),
            [
                "faults[0] (partition) had no effect (and 299 more like this)",
                "too few results",
                "faults[0] (cut) had no effect (and 299 more like this)"
            ]
        );
        let missed = |index: usize| {
            format!("deviations[{index}] had no effect: it did not occur (drop message {index})")
        };
        assert_eq!(summarize(&[missed(0), missed(1)]), [format!("{} (and 1 more like this)", missed(0))]);
        let all: Vec<String> = (0..12).map(|number| format!("warning {number}")).collect();
        assert_eq!(summarize(&all).last().unwrap(), "and 2 more kinds of warnings (--json lists them)");
    }
}
