//! The sentence at the top of the pictures of a run.

use super::RunView;
use crate::run::report::ReportSummary;
use crate::run::report::sentence::describe_run;

/// Returns the sentence of the report. For a trace without one, it is made from what was recorded.
pub(super) fn sentence(view: &RunView<'_>, report: Option<&ReportSummary>) -> String {
    if let Some(report) = report.filter(|report| !report.sentence.is_empty()) {
        return report.sentence.clone();
    }
    let recorded = view.run.faults.values();
    let faults =
        recorded.map(|fault| (&fault.fault, fault.until.unwrap_or(view.run.ended).since(fault.from)));
    describe_run(view.members.present_count().into(), &faults.collect::<Vec<_>>(), report)
}
