//! Where and when a run failed, and the drawings that explain it.
//! Both come from the evidence for the worst problem.

use rumormill_diagram::selection::{Focus, Selection};
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_node::base::text::truncate_chars;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_node::value::Value;
use rumormill_programs::recording::Recording;

use super::proof::draw_proof;
use super::sequence::draw_sequence;
use super::svg::Drawing;
use crate::report::ReportSummary;

/// Maximum length of [`Failure::text`], in characters.
const MAX_TEXT_CHARS: usize = 120;
/// Maximum number of messages in a run that gets a diagram although it only missed an expectation.
const MAX_MESSAGES_WITHOUT_PROBLEM: usize = 30;

/// Number of rows of the sequence diagram, besides those of cited operations and their calls.
const DIAGRAM_ROWS: usize = 18;
/// The same for nodes in Rust, whose causes are known. A terminal has about as many.
const RUST_DIAGRAM_ROWS: usize = 30;

/// The event at which a run failed.
pub(super) struct Failure {
    /// The time of the wrong outcome, or else the time at which the problem was certain.
    pub(super) at: Time,
    /// When the first cited or followed operation began.
    pub(super) since: Time,
    /// The node that sent the wrong answer, or else the offending one.
    /// `None` for a problem of the whole cluster.
    pub(super) node: Option<NodeId>,
    /// The index in [`Recording::operations`] of the request whose outcome is wrong.
    pub(super) operation: Option<usize>,
    /// The request with its outcome, or else the problem.
    pub(super) text: String,
    /// The log line with which a program has failed.
    pub(super) fatal_line: Option<String>,
}

impl Failure {
    /// Returns `None` if the run passed, or if its report has no evidence.
    pub(super) fn find(run: &Recording, report: &ReportSummary, selection: &Selection) -> Option<Failure> {
        let evidence = report.evidence().filter(|_| report.verdict != Verdict::Pass)?;
        // A check that cites no final request has failed later than what it cites.
        let offending = evidence.offending_operation().filter(|cited| cited.is_final || !is_check(report));
        let at = offending.and_then(|cited| cited.completed).unwrap_or(evidence.certain_at).min(run.ended);
        let operation =
            offending.and_then(|cited| run.operations.iter().rposition(|op| op.index == cited.index));
        let offender = evidence.nodes.first().copied();

        // Evidence names another node than that of the request only if it knows better, as for a command.
        let request =
            operation.map(|index| &run.operations[index]).filter(|request| Some(request.node) == offender);
        let text = match offending {
            Some(cited) if !is_check(report) => format!("{} → {}", cited.request_text, cited.outcome_text),
            Some(_) | None => report.problems.first()?.text.clone(),
        };

        // The requests of a system that a diagram follows need not be cited.
        let followed = selection.rows.iter().find(|row| selection.has_clients && row.operation.is_some());
        let since = followed.map(|row| row.at).or(evidence.operations.first().map(|cited| cited.invoked));
        Some(Failure {
            at,
            since: since.map_or(at, |since| since.min(at)),
            node: request.and_then(|request| request.responder).or(offender),
            operation,
            text: truncate_chars(&text, MAX_TEXT_CHARS).into_owned(),
            fatal_line: selection.fatal_line.clone(),
        })
    }
}

fn is_check(report: &ReportSummary) -> bool {
    report
        .problems
        .first()
        .is_some_and(|problem| ProblemKind::from_kind(&problem.kind) == Some(ProblemKind::Check))
}

/// A drawing that explains a failure.
pub(super) struct Explanation {
    /// The id of its section in a page.
    pub(super) id: &'static str,
    pub(super) title: &'static str,
    pub(super) drawing: Drawing,
}

/// Returns the rows of the sequence diagram. A run that passes has none.
pub(super) fn select_rows(run: &Recording, report: Option<&ReportSummary>) -> Selection {
    let report = report.filter(|report| report.verdict != Verdict::Pass || !report.unmet.is_empty());
    let Some(report) = report else { return Selection::default() };
    let focus = match report.problems.first() {
        Some(problem) => {
            let value = problem.value.as_deref().and_then(|value| Value::parse(value).ok());
            Focus::with_values(report.evidence(), value).with_kind(&problem.kind).with_sentence(&problem.text)
        }
        None if run.messages.len() > MAX_MESSAGES_WITHOUT_PROBLEM => return Selection::default(),
        None => Focus::with_values(report.evidence(), None),
    };

    run.timeline.select(&focus, if run.timeline.has_rust_nodes() { RUST_DIAGRAM_ROWS } else { DIAGRAM_ROWS })
}

/// The id and the title of the section with the sequence diagram.
pub(super) const SEQUENCE_ID: &str = "sequence";
pub(super) const SEQUENCE_TITLE: &str = "How it happened";

/// Returns the picture of the proof and the sequence diagram, as far as the run has them.
pub(super) fn explain(
    run: &Recording,
    report: Option<&ReportSummary>,
    selection: &Selection,
) -> Vec<Explanation> {
    let sequence = (!selection.rows.is_empty()).then(|| Explanation {
        id: SEQUENCE_ID,
        title: SEQUENCE_TITLE,
        drawing: draw_sequence(selection),
    });
    explain_proof(run, report).into_iter().chain(sequence).collect()
}

/// Returns the picture of the proof. That of a check is its sentence.
pub(super) fn explain_proof(run: &Recording, report: Option<&ReportSummary>) -> Option<Explanation> {
    let report = report.filter(|report| report.verdict != Verdict::Pass && !is_check(report))?;
    // A command is blamed on the node that it last talked to, but this picture would show it on the node that
    // it was assigned to.
    let argument = report.evidence().filter(|evidence| match &evidence.operations[..] {
        [only] => evidence.nodes.first().is_none_or(|node| *node == only.node),
        _ => true,
    });
    Some(Explanation { id: "proof", title: "Why it is wrong", drawing: draw_proof(argument?, run)? })
}
