//! The warnings of the text report. A scenario with a thousand faults may have a thousand warnings of one kind.

use indexmap::IndexMap;

use crate::base::hash::BuildWordHasher;

/// Maximum number of kinds of warnings in the text report. The JSON report has all warnings.
const MAX_KINDS: usize = 10;

/// Returns the first warning of each kind, with the number of others of this kind.
pub(super) fn summarize(warnings: &[String]) -> Vec<String> {
    let mut kinds: IndexMap<String, (&str, usize), BuildWordHasher> = IndexMap::default();
    for warning in warnings {
        let (_first, count) = kinds.entry(grouping_key(warning)).or_insert((warning, 0));
        *count += 1;
    }
    let omitted = kinds.len().saturating_sub(MAX_KINDS);
    let describe = |(warning, count): (&str, usize)| match count {
        1 => warning.to_owned(),
        _ => format!("{warning} (and {} more like this)", count - 1),
    };
    let rest = (omitted > 0).then(|| format!("and {omitted} more kinds of warnings (--json lists them)"));
    kinds.into_values().take(MAX_KINDS).map(describe).chain(rest).collect()
}

/// Returns the key that groups similar warnings: the text without its `[index]` and, for a deviation, without the trailing ` (...)`.
fn grouping_key(warning: &str) -> String {
    let Some((list_name, rest)) = warning.split_once('[') else { return warning.to_owned() };
    let rest = rest.split_once(']').map_or(rest, |(_, rest)| rest);
    let rest =
        rest.rsplit_once(" (").filter(|_| list_name == "deviations").map_or(rest, |(reason, _)| reason);
    format!("{list_name}{rest}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_of_one_kind_are_counted() {
        let no_effect = |grouping_key: &'static str| {
            (0..300).map(move |index| format!("faults[{index}] ({grouping_key}) had no effect"))
        };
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
