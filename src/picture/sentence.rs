//! The sentence at the top of the pictures of a run.

use super::RunView;
use crate::report::ReportSummary;
use crate::report::sentence::describe_recorded_run;

/// Returns the report's summary sentence. A trace may lack the report or its sentence; the sentence is then built from the recording.
pub(super) fn summary_sentence(view: &RunView<'_>, report: Option<&ReportSummary>) -> String {
    if let Some(report) = report.filter(|report| !report.sentence.is_empty()) {
        return report.sentence.clone();
    }
    let faults =
        view.run.faults.values().map(|fault| (&fault.fault, view.fault_end(fault).since(fault.from)));
    describe_recorded_run(view.members.present_count().into(), &faults.collect::<Vec<_>>(), report)
}
