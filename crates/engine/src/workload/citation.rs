//! How a judge names the operations that prove a problem, at the place where it finds the problem.
//!
//! A citation refers to an operation by its invocation, which every judge has at hand.
//! It becomes [`Evidence`](super::Evidence) after the judge has returned.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::evidence::Proof;
use super::{FaultLog, FaultPeriod, HistoryIndex, Problem, RunContext};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::workload::forgiven::{Forgivable, Forgiven};

/// Maximum number of problems of one kind that get evidence in a run.
/// It bounds the work for a run in which every response is wrong.
pub(crate) const MAX_CITATIONS_PER_KIND: usize = 100;

/// The operations that prove a problem. Pass it to [`RunContext::cite`](super::RunContext::cite).
///
/// An operation is named by [`Entry::invoked`](super::Entry::invoked).
/// The problem counts as certain when the last of them has ended.
#[derive(Clone, Debug, Default)]
#[must_use]
#[non_exhaustive]
pub struct Citation {
    #[doc(hidden)]
    pub references: Vec<Reference>,
    #[doc(hidden)]
    pub earliest: Time,
    #[doc(hidden)]
    pub nodes: Vec<NodeId>,
    /// `None` stands for the keys of all cited requests.
    #[doc(hidden)]
    pub keys: Option<Vec<Value>>,
    /// The node whose last final request is the offending operation.
    #[doc(hidden)]
    pub silent_node: Option<NodeId>,
    /// A proof without its operations, and these operations.
    #[doc(hidden)]
    pub proof: Option<(Proof, Vec<HistoryIndex>)>,
}

/// An operation in a citation.
#[derive(Clone, Debug)]
pub struct Reference {
    pub invoked: HistoryIndex,
    pub role: Role,
    pub outcome_text: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Offending,
    /// The proof needs the operation.
    Premise,
    /// The operation only helps the reader. It is left out if it began after the problem was certain.
    Comparison,
}

impl Citation {
    /// Cites the operation whose outcome is wrong.
    pub fn of(offending: HistoryIndex) -> Citation {
        Citation::default().with_role(offending, Role::Offending)
    }

    /// Cites no operation, but a node and a time: for example, those of an event that the node emitted.
    pub fn at(time: Time, node: NodeId) -> Citation {
        Citation::default().not_before(time).with_nodes([node])
    }

    /// Cites the final request that a node did not answer.
    #[doc(hidden)]
    pub fn of_silence(node: NodeId) -> Citation {
        Citation { silent_node: Some(node), ..Citation::default() }.with_nodes([node])
    }

    /// Adds an operation that the proof needs, such as the write that a read missed.
    pub fn with(self, operation: HistoryIndex) -> Citation {
        self.with_role(operation, Role::Premise)
    }

    /// Adds several operations that the proof needs.
    pub fn with_all(self, operations: impl IntoIterator<Item = HistoryIndex>) -> Citation {
        operations.into_iter().fold(self, Citation::with)
    }

    /// Adds an operation that only helps the reader.
    pub(crate) fn compared_with(self, operation: HistoryIndex) -> Citation {
        self.with_role(operation, Role::Comparison)
    }

    /// Says what matters about the outcome of the operation that was added last, such as "lacks 158".
    /// By default the response is shown.
    pub fn noting(mut self, outcome: impl Into<String>) -> Citation {
        if let Some(last) = self.references.last_mut() {
            last.outcome_text = Some(outcome.into());
        }
        self
    }

    /// Adds nodes that are concerned, besides those of the operations.
    pub fn with_nodes(mut self, nodes: impl IntoIterator<Item = NodeId>) -> Citation {
        self.nodes.extend(nodes);
        self
    }

    /// Says that the problem was not certain before this time, even if the cited operations had ended.
    pub fn not_before(self, time: Time) -> Citation {
        Citation { earliest: self.earliest.max(time), ..self }
    }

    /// Names the only key that is concerned, although the cited requests may have others.
    pub(crate) fn about_key(self, key: Value) -> Citation {
        Citation { keys: Some(vec![key]), ..self }
    }

    /// Attaches a proof whose own list of operations is still empty.
    /// `operations` are the invocations from which that list is filled later.
    pub(crate) fn with_proof(self, proof: Proof, operations: Vec<HistoryIndex>) -> Citation {
        Citation { proof: Some((proof, operations)), ..self }
    }

    fn with_role(mut self, invoked: HistoryIndex, role: Role) -> Citation {
        self.references.push(Reference { invoked, role, outcome_text: None });
        self
    }
}

/// What a judge has said about a run: its citations, which problems are eventual, and what it forgives.
#[derive(Debug, Default)]
pub struct CitationLog(Mutex<Citations>);

#[derive(Debug, Default)]
pub struct Citations {
    pub by_problem: IndexMap<Problem, Citation>,
    /// The problems that more time may remove.
    pub eventual: IndexSet<Problem>,
    pub forgiven: Forgiven,
    pub progress: usize,
    is_screening: bool,
    count_by_kind: IndexMap<Cow<'static, str>, usize>,
}

impl CitationLog {
    /// Returns a log that only counts what is forgiven.
    pub fn for_screening() -> CitationLog {
        CitationLog(Mutex::new(Citations { is_screening: true, ..Citations::default() }))
    }

    pub(crate) fn wants_evidence(&self) -> bool {
        !self.lock().is_screening
    }

    pub fn forgive(&self, kind: Forgivable, count: usize) {
        self.lock().forgiven.add(kind, count);
    }

    /// Records the citation of a problem. `cite` is not called if enough problems of this kind have one.
    /// If an equal problem has a citation already, the earlier citation stays.
    pub fn record(&self, problem: &Problem, cite: impl FnOnce() -> Citation) {
        let count = self.lock().count_by_kind.get(&problem.kind).copied().unwrap_or(0);
        if count >= MAX_CITATIONS_PER_KIND {
            return;
        }

        // `cite` is code of the judge, so it runs without the lock.
        let citation = cite();
        let mut citations = self.lock();
        *citations.count_by_kind.entry(problem.kind.clone()).or_default() += 1;
        citations.by_problem.entry(problem.clone()).or_insert(citation);
    }

    pub(crate) fn mark_eventual(&self, problem: &Problem) {
        self.lock().eventual.insert(problem.clone());
    }

    fn lock(&self) -> MutexGuard<'_, Citations> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn into_citations(self) -> Citations {
        self.0.into_inner().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Records how many of the things for which the end of a run waits have happened. The run waits for as long
/// as that number grows, so it must have a bound.
pub fn note_progress(context: &RunContext<'_>, count: usize) {
    if let Some(log) = context.fault_log.citations() {
        log.lock().progress = count;
    }
}

/// Makes the citation of a problem refer to the history of the run, after a judge has seen a derived one.
///
/// `find_source` gets the invocation of a derived operation. It returns that of its request, or a time and a
/// node if it has none.
pub fn cite_sources(
    context: &RunContext<'_>,
    problem: &Problem,
    find_source: &dyn Fn(HistoryIndex) -> Result<HistoryIndex, (Time, NodeId)>,
) {
    let Some(mut citations) = context.fault_log.citations().map(CitationLog::lock) else { return };
    let Some(citation) = citations.by_problem.get_mut(problem) else { return };

    citation.proof = None;
    for reference in std::mem::take(&mut citation.references) {
        match find_source(reference.invoked) {
            Ok(invoked) => citation.references.push(Reference { invoked, ..reference }),
            Err((time, node)) => {
                citation.earliest = citation.earliest.max(time);
                citation.nodes.push(node);
            }
        }
    }
}

/// The faults of a run together with a log for citations.
/// Programs may name all fields of a `RunContext`, so the log cannot be one.
#[derive(Debug)]
pub struct WithCitations<'a> {
    pub faults: &'a dyn FaultLog,
    pub citations: &'a CitationLog,
    /// The nodes that [need no final answer](FaultLog::excuses_silence).
    pub excused: &'a BTreeSet<NodeId>,
}

impl FaultLog for WithCitations<'_> {
    fn periods(&self) -> Vec<FaultPeriod> {
        self.faults.periods()
    }

    fn gone(&self) -> Vec<(NodeId, Time)> {
        self.faults.gone()
    }

    fn list_message_faults(&self) -> Vec<std::ops::Range<Time>> {
        self.faults.list_message_faults()
    }

    fn has_unreliable_network(&self) -> bool {
        self.faults.has_unreliable_network()
    }

    fn may_block_forever(&self) -> bool {
        self.faults.may_block_forever()
    }

    fn forgives_loss(&self, at: Time) -> bool {
        self.faults.forgives_loss(at)
    }

    fn excuses_silence(&self, node: NodeId) -> bool {
        self.excused.contains(&node)
    }

    fn citations(&self) -> Option<&CitationLog> {
        Some(self.citations)
    }
}
