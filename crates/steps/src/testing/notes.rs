//! What a test says although it passes.

use rumormill_engine::base::text::printable;
use rumormill_search::judging::warnings::groups::WarningGroup;
use rumormill_search::judging::warnings::is_about_differing_runs;
use rumormill_search::tally::Tally;

/// Returns a line for each warning of a tally, one for each of the `others`, and one for what was forgiven.
/// Each begins with a line break. `noun` is the word for a run.
pub(super) fn describe_caveats(tally: &Tally, noun: &str, others: &[String]) -> String {
    let mut text = String::new();
    for warning in tally.describe_warnings(noun).iter().chain(others) {
        text += &format!("\nwarning: {}", printable(warning));
    }
    if !tally.forgiven.is_empty() {
        text += &format!("\nforgiven: {}", tally.forgiven.describe().join(" · "));
    }
    text
}

/// Replaces the advice that only a command can follow.
pub(super) fn reword_for_test(warnings: &mut [WarningGroup]) {
    for warning in warnings.iter_mut().filter(|warning| is_about_differing_runs(warning.kind)) {
        "the nodes are not deterministic, so a failure may not repeat".clone_into(&mut warning.text);
    }
}
