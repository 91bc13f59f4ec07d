//! Turns the citations of a judge into evidence, and keeps the evidence of a run's problems.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::{printable, truncate_chars};
use rumormill_engine::base::time::Time;
use rumormill_engine::base::value::Value;
use rumormill_engine::node::wire::Payload;
use rumormill_engine::node::{ErrorCode, Rejection};
use rumormill_engine::watch::descriptions::describe_payload;
use rumormill_engine::workload::citation::{Reference, Role};
use rumormill_engine::workload::evidence::{CitedOperation, OutcomeKind};
use rumormill_engine::workload::{
    Citation, Entry, EntryOf, Evidence, HistoryIndex, Outcome, Phase, Problem, Reason, Workload,
};
use serde_json::json;

use super::Summary;

/// Maximum length of a request or a response in evidence, in bytes of JSON.
const MAX_BODY_BYTES: usize = 1_000;
/// Maximum length of the text of a request or an outcome, in characters.
const MAX_TEXT_CHARS: usize = 160;
/// Maximum number of nodes that evidence names besides those of its operations.
const MAX_OTHER_NODES: usize = 100;

/// The evidence of a run.
/// Problems are looked up by their content, so the list of problems may be changed freely.
#[derive(Clone, Debug, Default)]
pub struct EvidenceTable {
    pub(super) by_problem: IndexMap<Problem, Evidence>,
    /// The unanswered final requests. Whether they are problems is decided when the history is gone.
    pub(super) unanswered: IndexMap<NodeId, Evidence>,
}

/// A problem that owns its evidence. The stages of the pipeline pass problems on in this form.
#[derive(Clone, Debug)]
pub(crate) struct Finding {
    pub(crate) problem: Problem,
    pub(crate) evidence: Option<Evidence>,
}

impl Summary {
    /// Returns the problems with their evidence, the worst first.
    pub(crate) fn list_findings(&self) -> impl Iterator<Item = Finding> {
        self.problems.iter().map(|problem| {
            let evidence = self.evidence_of(problem).cloned();
            Finding { problem: problem.clone(), evidence }
        })
    }

    pub(crate) fn insert_finding(&mut self, position: usize, finding: Finding) {
        if let Some(evidence) = finding.evidence {
            self.set_evidence(finding.problem.clone(), evidence);
        }
        self.problems.insert(position, finding.problem);
    }

    /// Returns the evidence for the worst problem.
    pub fn evidence(&self) -> Option<&Evidence> {
        self.evidence_of(self.problems.first()?)
    }

    /// Returns the evidence for one of the [`problems`](Summary::problems).
    ///
    /// It is `None` if the judge [cited](rumormill_engine::workload::RunContext::cite) nothing, and after the
    /// first 100 problems of a kind.
    pub fn evidence_of(&self, problem: &Problem) -> Option<&Evidence> {
        self.evidence_table.by_problem.get(problem)
    }

    /// Stores the evidence for each cited problem, and for each node whose final requests all failed.
    pub(super) fn resolve_citations(
        &mut self,
        citations: IndexMap<Problem, Citation>,
        mut resolver: CitationResolver<'_>,
    ) {
        for (problem, citation) in citations {
            self.evidence_table.by_problem.insert(problem, resolver.resolve(citation));
        }
        for node in self.stats.final_answers.silent_nodes() {
            self.evidence_table.unanswered.insert(node, resolver.resolve(Citation::of_silence(node)));
        }
    }

    /// Records the evidence for a problem that no judge found, such as a crash.
    #[doc(hidden)]
    pub fn set_evidence(&mut self, problem: Problem, evidence: Evidence) {
        self.evidence_table.by_problem.insert(problem, evidence);
    }

    /// Gives the cited operations their numbers in traces.
    /// `operations` returns the number of each entry of the history.
    ///
    /// An engine calls this once after [`summarize`](super::summarize), which knows only the positions in the
    /// history.
    #[doc(hidden)]
    pub fn number_operations(&mut self, operations: impl FnOnce() -> Vec<usize>) {
        let EvidenceTable { by_problem, unanswered } = &mut self.evidence_table;
        if by_problem.is_empty() && unanswered.is_empty() {
            return;
        }
        let numbers = operations();
        for evidence in by_problem.values_mut().chain(unanswered.values_mut()) {
            evidence.renumber(&numbers);
        }
    }
}

/// Returns the evidence for a citation. Its operations are numbered by their positions in the history.
pub fn resolve_citation<W: Workload>(history: &[EntryOf<W>], citation: Citation, ended: Time) -> Evidence {
    let entry_at = |position: usize| ErasedEntry::new::<W>(&history[position]);
    CitationResolver::new(history, &entry_at, ended).resolve(citation)
}

/// An entry of the history without the types of its workload.
pub(super) struct ErasedEntry<'a> {
    entry: Entry<&'a dyn Payload, &'a dyn Payload>,
    request_text: Option<String>,
    response_text: Option<String>,
    keys: Vec<Value>,
}

impl ErasedEntry<'_> {
    pub(super) fn new<W: Workload>(entry: &EntryOf<W>) -> ErasedEntry<'_> {
        let Entry { client, node, ref request, phase, invoked, completed, ref outcome } = *entry;
        let (outcome, response_text) = match outcome {
            Outcome::Ok(response) => {
                // A response to another kind of request is shown with its type.
                let text = W::describe_response(response).filter(|_| W::answers(request, response));
                (Outcome::Ok(response as &dyn Payload), text)
            }
            Outcome::Open => (Outcome::Open, None),
            Outcome::Fail(reason) => (Outcome::Fail(reason.clone()), None),
            Outcome::Info(reason) => (Outcome::Info(reason.clone()), None),
        };

        ErasedEntry {
            entry: Entry { client, node, request, phase, invoked, completed, outcome },
            request_text: W::describe_request(request),
            response_text,
            keys: W::keys(request),
        }
    }

    /// Returns the entry as evidence shows it. `position` is its index in the history.
    /// The workload's own descriptions are preferred. Long texts are cut, and long bodies are left out.
    fn to_cited(&self, position: usize) -> CitedOperation {
        let Entry { client, node, request, phase, invoked, completed, ref outcome } = self.entry;
        let (response, outcome_text) = match outcome {
            Outcome::Ok(response) => {
                let text =
                    self.response_text.clone().unwrap_or_else(|| describe_response(request, *response));
                (to_bounded_json(&response.body()), text)
            }
            Outcome::Fail(Reason::Rejected(error)) | Outcome::Info(Reason::Rejected(error)) => {
                let body = json!({ "type": "error", "code": error.code.number(), "text": error.words() });
                (to_bounded_json(&body.to_string()), describe_error(error))
            }
            Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => (None, "no answer".to_owned()),
        };

        let request_text =
            self.request_text.clone().unwrap_or_else(|| describe_payload(request, MAX_TEXT_CHARS));

        let mut cited = CitedOperation::open(position, client, node, invoked.at);
        cited.is_final = phase == Phase::Final;
        cited.completed = (!matches!(outcome, Outcome::Open)).then_some(completed.at);
        cited.outcome = match outcome {
            Outcome::Ok(_) => OutcomeKind::Ok,
            Outcome::Fail(_) => OutcomeKind::Fail,
            Outcome::Info(_) => OutcomeKind::Info,
            Outcome::Open => OutcomeKind::Open,
        };
        cited.request = to_bounded_json(&request.body());
        cited.response = response;
        cited.request_text = shorten(&request_text);
        cited.outcome_text = shorten(&outcome_text);
        cited
    }
}

fn to_bounded_json(body: &str) -> Option<Value> {
    if body.len() > MAX_BODY_BYTES { None } else { Value::parse(body).ok() }
}

fn shorten(text: &str) -> String {
    printable(&truncate_chars(text, MAX_TEXT_CHARS))
}

/// Returns the fields of a response, or "ok" if it has none.
/// The type is named only if it is not the usual one.
fn describe_response(request: &dyn Payload, response: &dyn Payload) -> String {
    let text = describe_payload(response, MAX_TEXT_CHARS);
    let Some(request_type) = request.type_name() else { return text };
    let usual_type = format!("{request_type}_ok");
    if response.type_name() != Some(&usual_type) {
        return text;
    }

    match text.strip_prefix(&usual_type) {
        Some("") => "ok".to_owned(),
        Some(fields) => fields.trim_start().to_owned(),
        None => text,
    }
}

fn describe_error(error: &Rejection) -> String {
    let meaning = match error.code {
        ErrorCode::Timeout => "timeout",
        ErrorCode::NodeNotFound => "no such node",
        ErrorCode::NotSupported => "not supported",
        ErrorCode::TemporarilyUnavailable => "unavailable",
        ErrorCode::MalformedRequest => "malformed request",
        ErrorCode::Crash => "outcome unknown",
        ErrorCode::Abort => "aborted",
        ErrorCode::KeyDoesNotExist => "no such key",
        ErrorCode::KeyAlreadyExists => "key exists",
        ErrorCode::PreconditionFailed => "precondition failed",
        ErrorCode::TxnConflict => "conflict",
    };
    format!("error {}, {meaning}", error.code.number())
}

/// A cited operation, with its role in the citation and the keys of its request.
struct ResolvedReference {
    role: Role,
    operation: CitedOperation,
    keys: Vec<Value>,
}

/// Looks up cited operations in a history.
pub(super) struct CitationResolver<'a> {
    entry_at: &'a dyn Fn(usize) -> ErasedEntry<'a>,
    /// The invocation of each entry with its position, sorted.
    positions: Vec<(HistoryIndex, usize)>,
    /// The invocation of each node's last final request.
    final_requests: IndexMap<NodeId, HistoryIndex>,
    ended: Time,
    /// The operations that were cited before, by position, with their keys.
    /// Many problems may cite one long read.
    described: IndexMap<usize, (CitedOperation, Vec<Value>)>,
}

impl<'a> CitationResolver<'a> {
    pub(super) fn new<Q, A>(
        history: &[Entry<Q, A>],
        entry_at: &'a dyn Fn(usize) -> ErasedEntry<'a>,
        ended: Time,
    ) -> CitationResolver<'a> {
        let mut positions: Vec<_> = history.iter().map(|entry| entry.invoked).zip(0..).collect();
        positions.sort_unstable();
        let final_entries = history.iter().filter(|entry| entry.phase == Phase::Final);
        let final_requests = final_entries.map(|entry| (entry.node, entry.invoked)).collect();
        CitationResolver { entry_at, positions, final_requests, ended, described: IndexMap::default() }
    }

    /// Returns the evidence for a citation: its operations, nodes and keys, and when the problem was certain.
    /// An operation is left out if the history does not have it, or if it began after that time.
    pub(super) fn resolve(&mut self, citation: Citation) -> Evidence {
        let Citation { mut references, mut earliest, nodes: other_nodes, keys, silent_node, proof, .. } =
            citation;
        // The proof of a node's silence is its last final request, or else the end of the run.
        if let Some(node) = silent_node {
            match self.final_requests.get(&node) {
                Some(&invoked) => {
                    references.push(Reference { invoked, role: Role::Offending, outcome_text: None })
                }
                None => earliest = self.ended,
            }
        }

        let mut cited = self.look_up_all(references);

        // The problem is certain once all that it needs from each operation is known.
        let mut certain_at = earliest;
        for reference in &cited {
            certain_at = certain_at.max(self.known_at(reference.role, &reference.operation));
        }
        cited.retain(|reference| reference.operation.invoked <= certain_at);

        // The node of the offending operation comes first.
        let offending = cited.iter().position(|reference| reference.role == Role::Offending);
        let offender = match offending {
            Some(position) => Some(cited[position].operation.node),
            None => other_nodes.first().copied(),
        };
        let mut nodes: IndexSet<_> = offender.into_iter().collect();
        nodes.extend(cited.iter().map(|reference| reference.operation.node));
        nodes.extend(other_nodes.into_iter().take(MAX_OTHER_NODES));

        let request_keys: IndexSet<&Value> = cited.iter().flat_map(|reference| &reference.keys).collect();
        let keys = keys.unwrap_or_else(|| request_keys.into_iter().cloned().collect());

        // A proof is dropped if the history lacks one of its operations.
        let proof = proof.and_then(|(mut proof, operations)| {
            let operations = operations.into_iter().map(|invoked| Some(self.look_up(invoked)?.0));
            *proof.operations_mut() = operations.collect::<Option<_>>()?;
            Some(proof)
        });

        let operations = cited.into_iter().map(|reference| reference.operation).collect();
        let mut evidence = Evidence::at(certain_at, nodes.into_iter().collect());
        evidence.keys = keys;
        evidence.operations = operations;
        evidence.offending = offending;
        evidence.proof = proof;
        evidence
    }

    /// Returns the operations of these references, in the order of their invocations.
    /// An operation that the history does not have is left out.
    fn look_up_all(&mut self, mut references: Vec<Reference>) -> Vec<ResolvedReference> {
        // Of two references to one operation, the first counts.
        references.sort_by_key(|reference| reference.invoked);
        references.dedup_by_key(|reference| reference.invoked);

        let mut resolved = Vec::new();
        for Reference { invoked, role, outcome_text } in references {
            let Some((mut operation, keys)) = self.look_up(invoked) else { continue };
            if let Some(text) = outcome_text {
                operation.outcome_text = shorten(&text);
            }
            resolved.push(ResolvedReference { role, operation, keys });
        }
        resolved
    }

    /// Returns the time from which everything is known that a proof needs from an operation.
    fn known_at(&self, role: Role, operation: &CitedOperation) -> Time {
        match (role, operation.outcome) {
            (Role::Comparison, _) => Time::ZERO,
            // A timeout adds nothing to what was known when the request was sent.
            (Role::Premise, OutcomeKind::Info | OutcomeKind::Open) => operation.invoked,
            (Role::Premise | Role::Offending, _) => {
                operation.completed.unwrap_or(self.ended.max(operation.invoked))
            }
        }
    }

    /// Returns the operation with this invocation and the keys of its request, if the history has it.
    fn look_up(&mut self, invoked: HistoryIndex) -> Option<(CitedOperation, Vec<Value>)> {
        let index = self.positions.binary_search_by_key(&invoked, |(invoked, _)| *invoked).ok()?;
        let (_, position) = self.positions[index];
        let described = self.described.entry(position).or_insert_with(|| {
            let entry = (self.entry_at)(position);
            (entry.to_cited(position), entry.keys)
        });
        Some(described.clone())
    }
}
