//! The rule that nodes answer the final request. It holds for every workload and in both engines, because a
//! judge that looks only at the answers would pass a cluster that gives none.
//!
//! A correct node may need others for its answer, so it is [excused](Progress::excuses_silence) if too many
//! are gone.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::id::{NodeId, abbreviate_nodes};
use rumormill_engine::scenario::Scenario;
pub use rumormill_engine::sim::outcomes::describes_state;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{
    EntryOf, Evidence, Metric, Outcome, Phase, Problem, Reason, RunContext, Verdict, Workload,
};

use super::Summary;
use crate::judging::progress::Progress;
use crate::judging::warnings::{WarningCause, WarningKind, WarningTopic};

/// How the nodes responded to the final request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FinalAnswers {
    /// The name of the request.
    request: &'static str,
    /// Whether the workload has a final request, but no node was sent one.
    is_unasked: bool,
    /// Whether only nodes without clients are left, and none of them has answered.
    has_only_unused: bool,
    /// Whether the missing answers have been judged.
    is_judged: bool,
    /// Whether any final request succeeded.
    has_success: bool,
    /// The nodes whose final requests all failed, each with the reason for its last one.
    /// Nodes that were asked to leave are not listed.
    failures: Vec<(NodeId, Reason)>,
}

impl FinalAnswers {
    /// Collects how the final requests of a history have ended.
    pub(crate) fn from_history<W: Workload>(history: &[EntryOf<W>]) -> FinalAnswers {
        let mut answers = FinalAnswers::default();
        let mut failures = IndexMap::default();
        answers.is_unasked = W::final_request().is_some();
        for entry in history.iter().filter(|entry| entry.phase == Phase::Final) {
            answers.is_unasked = false;
            match &entry.outcome {
                Outcome::Ok(_) => answers.has_success = true,
                Outcome::Fail(reason) | Outcome::Info(reason) => {
                    answers.request = W::function(&entry.request);
                    failures.insert(entry.node, reason.clone());
                }
                // The run has stopped, which is not the fault of this node. But it did have a final request.
                Outcome::Open => answers.request = W::function(&entry.request),
            }
        }

        if failures.is_empty() {
            return answers;
        }

        // A failure does not count if the node answered another final request, or may have left on request.
        for entry in history {
            let has_answered = entry.phase == Phase::Final && matches!(entry.outcome, Outcome::Ok(_));
            let may_have_left =
                W::is_about_its_node(&entry.request) && !matches!(entry.outcome, Outcome::Fail(_));
            if has_answered || may_have_left {
                failures.swap_remove(&entry.node);
            }
        }

        failures.sort_keys();
        answers.failures.extend(failures);
        answers
    }

    /// Forgets the failures of the nodes that clients never use, and records whether no other node is left.
    pub(super) fn excuse_unused(&mut self, context: &RunContext<'_>) {
        self.has_only_unused = self.has_final_request() && context.survivors().present_count() == 0;
        self.failures.retain(|(node, _)| !context.fault_log.excuses_silence(*node));
    }

    pub(super) fn silent_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.failures.iter().map(|(node, _)| *node)
    }

    /// Returns whether the workload has a final request.
    pub(crate) fn has_final_request(&self) -> bool {
        *self != FinalAnswers::default()
    }

    /// Returns whether no final answer is missing. That is also so if the workload has no final request.
    pub(crate) fn is_complete(&self) -> bool {
        self.failures.is_empty() && !self.is_unasked && !self.has_only_unused
    }
}

/// Why a missing final answer is only a warning.
#[derive(Hash)]
enum Excuse {
    PermanentFaults,
    ErrorAboutState,
    Refusal,
}

impl WarningCause for Excuse {
    const ID: &'static str = "rumormill_core::run::summary::final_answers::Excuse";
}

impl Summary {
    /// Adds a problem whose evidence is the unanswered final request of `node`, or only the end of the run.
    fn add_missing_answer(&mut self, kind: ProblemKind, text: String, node: Option<NodeId>) {
        let request = node.and_then(|node| self.evidence_table.unanswered.swap_remove(&node));
        let problem = Problem::new(kind, text);
        self.set_evidence(problem.clone(), request.unwrap_or_else(|| Evidence::at(self.ended, Vec::new())));
        self.problems.push(problem);
    }
}

/// Fails the run if a node gave no answer to its final request although it could have.
/// Returns warnings about the other nodes without an answer.
///
/// The verdict becomes unknown if permanent faults have left no final state to judge. Does nothing if the run
/// already has a problem, or on a second call.
pub fn require_final_answers(summary: &mut Summary, scenario: &Scenario) -> Vec<(String, WarningKind)> {
    let answers = summary.stats.final_answers.clone();

    // Missing answers may be a consequence of another problem.
    // The built-in judges also report them in their own terms.
    if answers.is_judged
        || answers.is_complete()
        || summary.verdict == Verdict::Fail
        || !summary.problems.is_empty()
    {
        return Vec::new();
    }

    summary.stats.final_answers.is_judged = true;
    let progress = Progress::new(scenario, &summary.roles);
    if answers.is_unasked && scenario.members().iter().all(|node| progress.is_gone(node)) {
        summary.verdict = Verdict::Unknown;
        let text = "all nodes are down or paused forever, so none was asked for its final state";
        summary.add_missing_answer(ProblemKind::NoFinalAnswer, text.to_owned(), None);
        return Vec::new();
    }

    if answers.has_only_unused {
        summary.verdict = Verdict::Unknown;
        let text = "all nodes that clients use are down or paused forever, so no final state is known";
        summary.add_missing_answer(ProblemKind::NoFinalAnswer, text.to_owned(), None);
        return Vec::new();
    }

    judge_failures(summary, &answers, &progress)
}

/// Fails the run for each failed final request that has no excuse.
///
/// If all have an excuse, returns warnings about them. But if permanent faults have kept every node from
/// answering, the verdict becomes unknown.
fn judge_failures(
    summary: &mut Summary,
    answers: &FinalAnswers,
    progress: &Progress,
) -> Vec<(String, WarningKind)> {
    let FinalAnswers { request, has_success, failures, .. } = answers;
    let mut excused = Vec::new();
    let mut refusing = Vec::new();
    for (node, reason) in failures {
        match reason {
            Reason::Rejected(error) if describes_state(error.code) => refusing.push(*node),
            _ if progress.excuses_silence(*node) => excused.push(*node),
            Reason::Rejected(error) => {
                let code = error.code.number();
                let text =
                    format!("{node} answered its final `{request}` with error {code}, not with a result");
                summary.add_missing_answer(ProblemKind::Silent, text, Some(*node));
            }
            Reason::TimedOut | Reason::NoAnswer => {
                let text = format!("{node} did not answer its final `{request}`");
                summary.add_missing_answer(ProblemKind::Silent, text, Some(*node));
            }
        }
    }

    if !summary.problems.is_empty() {
        summary.verdict = Verdict::Fail;
        return Vec::new();
    }

    let mut warnings = Vec::new();
    if !excused.is_empty() {
        let text = format!(
            "{} did not answer the final `{request}`. {}",
            abbreviate_nodes(&excused),
            progress.describe()
        );
        if *has_success || !refusing.is_empty() {
            let kind = WarningKind::about(WarningTopic::LeftOut, &Excuse::PermanentFaults);
            warnings.push((format!("{text}. The verdict covers only the other nodes"), kind));
        } else {
            summary.verdict = Verdict::Unknown;
            summary.add_missing_answer(ProblemKind::NoFinalAnswer, text, excused.first().copied());
        }
    }

    if !refusing.is_empty() {
        let text = format!(
            "{} answered the final `{request}` with an error about the state, such as 20. The verdict covers this only if the judge \
                 looks at failed requests",
            abbreviate_nodes(&refusing)
        );
        warnings.push((text, WarningKind::about(WarningTopic::LeftOut, &Excuse::ErrorAboutState)));
    }
    warnings
}

/// Lets a run pass whose only problem is that some nodes refused their final request with a definite error,
/// as the followers of a server may. Returns the warning that says so.
///
/// The verdict is unknown instead if the workload has the figure `acknowledged`, and it is 0. Any other run
/// stays as it is, and the result is `None`.
pub fn excuse_refusals(summary: &mut Summary) -> Option<(String, WarningKind)> {
    let FinalAnswers { request, has_success, failures, .. } = &mut summary.stats.final_answers;
    // Some node must have answered, and there must be no more problems than refusals to explain them.
    let is_excused = *has_success
        && summary.problems.iter().all(|problem| ProblemKind::of(problem) == Some(ProblemKind::Silent))
        && (1..=failures.len()).contains(&summary.problems.len())
        && failures.iter().all(|(_, reason)| is_refusal(reason));
    if !is_excused {
        return None;
    }

    let nodes: Vec<NodeId> = failures.drain(..).map(|(node, _)| node).collect();
    let warning = format!(
        "{} refused the final `{request}`. The verdict covers only the other nodes",
        abbreviate_nodes(&nodes)
    );

    let is_nothing_acknowledged = summary.metric("acknowledged") == Some(Metric::Count(0));
    summary.verdict = if is_nothing_acknowledged { Verdict::Unknown } else { Verdict::Pass };
    summary.problems.clear();
    Some((warning, WarningKind::of(&Excuse::Refusal)))
}

/// Returns whether a node has rejected a request with a definite error that says nothing about the state.
fn is_refusal(reason: &Reason) -> bool {
    matches!(reason, Reason::Rejected(error) if error.code.is_definite() && !describes_state(error.code))
}
