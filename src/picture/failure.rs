//! Where and when a run failed, and the drawings that explain it. Both come from the evidence for the worst problem.

use rumormill_core::internal::Focus;

use super::proof::draw_proof;
use super::sequence::draw_sequence;
use super::svg::Drawing;
use crate::base::id::NodeId;
use crate::base::text::truncate_chars;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::report::ReportSummary;
use crate::watch::recording::Recording;
use crate::workload::Verdict;

/// Maximum length of [`Failure::text`], in characters.
const MAX_TEXT_CHARS: usize = 120;
/// Maximum number of messages in a run that gets a diagram although it only missed an expectation.
const MAX_MESSAGES_WITHOUT_PROBLEM: usize = 30;

/// The event at which a run failed.
pub(super) struct Failure {
    /// The time of the wrong outcome, or else the time at which the problem was certain.
    pub(super) at: Time,
    /// When the first cited operation began.
    pub(super) since: Time,
    /// The node that sent the wrong answer, or else the offending one. `None` for a problem of the whole cluster.
    pub(super) node: Option<NodeId>,
    /// The index in [`Recording::operations`] of the request whose outcome is wrong.
    pub(super) operation: Option<usize>,
    /// The request with its outcome, or else the problem.
    pub(super) text: String,
}

impl Failure {
    /// Returns `None` if the run passed, or if its report has no evidence.
    pub(super) fn find(run: &Recording, report: &ReportSummary) -> Option<Failure> {
        let evidence = report.evidence().filter(|_| report.verdict != Verdict::Pass)?;
        let offending = evidence.offending_operation();
        let at = offending.and_then(|cited| cited.completed).unwrap_or(evidence.certain_at).min(run.ended);
        let operation =
            offending.and_then(|cited| run.operations.iter().rposition(|op| op.index == cited.index));
        let offender = evidence.nodes.first().copied();
        // Evidence names another node than that of the request only if it knows better, as for a command.
        let request =
            operation.map(|index| &run.operations[index]).filter(|request| Some(request.node) == offender);
        let text = match offending {
            Some(cited) => format!("{} → {}", cited.request_text, cited.outcome_text),
            None => report.problems.first()?.text.clone(),
        };
        Some(Failure {
            at,
            since: evidence.operations.first().map_or(at, |cited| cited.invoked.min(at)),
            node: request.and_then(|request| request.responder).or(offender),
            operation,
            text: truncate_chars(&text, MAX_TEXT_CHARS).into_owned(),
        })
    }
}

/// A drawing that explains a failure.
pub(super) struct Explanation {
    /// The id of its section in a page.
    pub(super) id: &'static str,
    pub(super) title: &'static str,
    pub(super) drawing: Drawing,
}

/// Returns the picture of the proof and the sequence diagram, as far as the run has them. A run that passes has neither.
pub(super) fn explain(run: &Recording, report: Option<&ReportSummary>) -> Vec<Explanation> {
    let report = report.filter(|report| report.verdict != Verdict::Pass || !report.unmet.is_empty());
    let Some(report) = report else { return Vec::new() };
    if report.problems.is_empty() && run.messages.len() > MAX_MESSAGES_WITHOUT_PROBLEM {
        return Vec::new();
    }
    let value = report.problems.first().and_then(|problem| Value::parse(problem.value.as_deref()?).ok());
    let kind = report.problems.first().map_or("", |problem| &problem.kind);
    let sequence =
        draw_sequence(&run.timeline, &Focus::with_values(report.evidence(), value).with_kind(kind));
    // A command is blamed on the node that it last talked to, but this picture would show it on the node that it was assigned to.
    let argument = report.evidence().filter(|evidence| match &evidence.operations[..] {
        [only] => evidence.nodes.first().is_none_or(|node| *node == only.node),
        _ => true,
    });
    let proof = argument.and_then(|evidence| draw_proof(evidence, run));
    let proof = proof.map(|drawing| Explanation { id: "proof", title: "Why it is wrong", drawing });
    let sequence = sequence.map(|drawing| Explanation { id: "sequence", title: "How it happened", drawing });
    proof.into_iter().chain(sequence).collect()
}
