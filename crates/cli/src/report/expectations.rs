//! Compares a run with the `expect` section of its scenario.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::expect::{Bound, valid_bounds};
use rumormill_engine::sim::ENGINE;
use rumormill_engine::workload::{Metric, Verdict};
use rumormill_search::Summary;

use super::Overridden;
use super::summary::UNEXPECTED_VERDICT;

/// Advice for a run that passes although the scenario expects a failure.
const FIXED_BUG_ADVICE: &str =
    ". If you fixed the bug, keep the file as a regression test: `regress` in place of `run` expects a pass";

/// An expectation that a run does not meet.
#[derive(Clone, Copy, Debug)]
pub(super) enum Miss<'a> {
    Verdict(Verdict),
    /// The bound on the figure with this name.
    Bound(&'a str, &'a Bound),
    Digest(&'a str),
    /// Like `Bound`, in `expect.storm`.
    StormBound(&'a str, &'a Bound),
}

/// Returns the expectations that a run misses, in the order of the variants of [`Miss`], and a note if its
/// digest cannot be checked.
pub(super) fn check<'a>(
    scenario: &'a Scenario,
    summary: &Summary,
    overridden: Overridden,
) -> (Vec<Miss<'a>>, Option<String>) {
    let expect = &scenario.expect;
    let digest = summary.digest.to_string();
    let expected = expect.verdict.unwrap_or(Verdict::Pass);

    let mut misses: Vec<_> =
        (summary.verdict != expected).then_some(Miss::Verdict(expected)).into_iter().collect();
    if summary.passes_unexpectedly(scenario) {
        // Bounds and digest describe the expected failure, so they are not checked for a run that passes.
        return (misses, None);
    }

    let missed = |bounds| {
        valid_bounds(bounds)
            .filter(|(name, bound)| !bound.is_satisfied_by(summary.metric(name).unwrap_or(Metric::None)))
    };

    let is_fixed = expect.digest_of_failure && summary.fingerprint(scenario).is_none();
    let is_compared = overridden == Overridden::No && !is_fixed;
    let pinned = expect.digest.as_deref().filter(|pinned| is_compared && *pinned != digest);
    // Digests depend on the engine, so a mismatch with the digest of another engine is only a note.
    let is_binding = expect.engine == Some(ENGINE);
    misses.extend(missed(&expect.bounds).map(|(name, bound)| Miss::Bound(name, bound)));
    misses.extend(pinned.filter(|_| is_binding).map(Miss::Digest));
    misses.extend(missed(&expect.storm).map(|(name, bound)| Miss::StormBound(name, bound)));
    (misses, pinned.filter(|_| !is_binding).map(|pinned| describe_unchecked(pinned, expect.engine, &digest)))
}

impl Miss<'_> {
    /// Returns the sentence of `--verbose` and of JSON.
    pub(super) fn to_sentence(self, summary: &Summary) -> String {
        let words = || self.describe(summary, &|_, metric| metric.to_string());
        match self {
            Miss::Verdict(expected) => {
                format!("{UNEXPECTED_VERDICT} {}", compare_verdicts(expected, summary.verdict))
            }
            Miss::Bound(..) | Miss::Digest(_) => format!("expected {}", words()),
            Miss::StormBound(..) => format!("in `expect.storm`: expected {}", words()),
        }
    }

    /// Returns the words that continue "expected". `format` is given a figure's name and value.
    pub(super) fn describe(self, summary: &Summary, format: &dyn Fn(&str, Metric) -> String) -> String {
        match self {
            Miss::Verdict(expected) => format!("the verdict {}", compare_verdicts(expected, summary.verdict)),
            Miss::Bound(name, bound) | Miss::StormBound(name, bound) => {
                let actual = match summary.metric(name) {
                    None | Some(Metric::None) => "this run has no value for it".to_owned(),
                    Some(metric) => format!("it is {}", format(name, metric)),
                };
                format!("{name} {}, but {actual}", space_after_operator(&bound.to_string()))
            }
            Miss::Digest(pinned) => format!(
                "the digest {pinned}, but it is {}: the scenario, the node or the program has changed since. If the change is \
                 intended, write the new digest into `expect`, or remove `digest` there",
                summary.digest
            ),
        }
    }
}

fn compare_verdicts(expected: Verdict, actual: Verdict) -> String {
    let advice = if (expected, actual) == (Verdict::Fail, Verdict::Pass) { FIXED_BUG_ADVICE } else { "" };
    format!("{expected}, but it is {actual}{advice}")
}

/// Says why the digest `pinned` was not compared with the `digest` of the run.
fn describe_unchecked(pinned: &str, engine: Option<u32>, digest: &str) -> String {
    let origin = match engine {
        Some(engine) => format!("it is from engine {engine}"),
        None => "`expect` does not say which engine it is from".to_owned(),
    };
    format!(
        "the digest {pinned} in `expect` was not checked: {origin}, and this program has engine {ENGINE}. The verdict and the bounds \
         were checked. To check the digest, too, write \"digest\": \"{digest}\", \"engine\": {ENGINE}"
    )
}

/// Formats a bound for a sentence: `<5` becomes `< 5`, and `5` becomes `= 5`.
fn space_after_operator(bound: &str) -> String {
    let operator_len = bound.find(|c| !"<>=".contains(c)).unwrap_or(0);
    let (operator, limit) = bound.split_at(operator_len);
    format!("{} {limit}", if operator.is_empty() { "=" } else { operator })
}
