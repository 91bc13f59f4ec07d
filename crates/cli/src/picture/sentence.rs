//! The sentence at the top of the pictures of a run.

use rumormill_node::base::text::format_count;

use super::RunView;
use crate::report::ReportSummary;
use crate::report::sentence::{describe_faults, describe_verdict, format_cause};

/// Returns the report's summary sentence.
/// A trace may lack the report or its sentence; the sentence is then built from the recording.
pub(super) fn summary_sentence(view: &RunView<'_>, report: Option<&ReportSummary>) -> String {
    if let Some(report) = report.filter(|report| !report.sentence.is_empty()) {
        return report.sentence.clone();
    }

    let faults =
        view.run.faults.values().map(|fault| (&fault.fault, view.fault_end(fault).since(fault.from)));
    let faults = describe_faults(&faults.collect::<Vec<_>>());
    let Some(ReportSummary { verdict, problems, .. }) = report else {
        let nodes = format_count(view.members.present_count().into(), "node");
        return format!("A run of {nodes}, without a result{}.", format_cause(&faults));
    };

    describe_verdict(*verdict, problems.first().map(|problem| problem.text.as_str()), &faults)
}
