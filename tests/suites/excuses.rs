//! What the check of recovery and the searches forgive, from both sides: the right node that needs an excuse
//! passes, and the broken node that would profit from it does not.

mod disks;
mod requests;
mod searches;
mod silence;

use rumormill::run::Summary;
use rumormill::workload::Verdict;

#[track_caller]
pub(crate) fn assert_warns(summary: &Summary, words: &str) {
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    assert!(summary.warnings.iter().any(|warning| warning.contains(words)), "{:?}", summary.warnings);
}

#[track_caller]
pub(crate) fn assert_fails(summary: &Summary, words: &str) {
    assert_eq!(summary.verdict, Verdict::Fail, "{:?}", summary.warnings);
    assert!(summary.problems[0].text.contains(words), "{:?}", summary.problems);
}

#[track_caller]
fn assert_passes(summary: &Summary) {
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
}
