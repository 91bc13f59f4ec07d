//! Clients update replicas, and in the end all replicas must have the same state. This is the test of a CRDT.
//!
//! You give the type of the updates and that of the state: `type Workload = Convergence<Edit, String>`. The
//! judge does not know what an update means, so it checks that the final states are equal, and not that they
//! are right. `docs/guides/crdts.md` has a complete example.

use serde_json::Value as Json;

use super::load::Load;
use super::problem_kind::ProblemKind;
use super::recovery::RecoveryPlan;
use super::{
    Citation, Entry, EntryOf, Figure, HistoryIndex, Judged, Metric, Operation, Outcome, Phase, Problem,
    ReadOrWrite, RunContext, RunFigures, Synopsis, Verdict, Workload,
};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{Members, NodeId, abbreviate_nodes};
use crate::base::rng::Key;
use crate::base::text::{format_count, printable, truncate_chars};
use crate::node::Data;
use crate::node::wire::Payload;

#[doc(hidden)]
pub mod difference;

use difference::{Difference, MAX_WHOLE_CHARS};
pub use rumormill_node::workload::convergence::{Convergence, Request, Response, Update};

/// The name of the workload, whatever its types are.
pub(crate) const NAME: &str = "convergence";

/// The label of the rows that show what clients have read in a run that fails.
#[doc(hidden)]
pub const VIEW_LABEL: &str = "view";

/// Maximum length of a state in such a row, in characters.
const MAX_VIEW_CHARS: usize = 400;
/// Maximum number of different final states that get such a row.
const MAX_VIEW_ROWS: usize = 5;
/// Number of reads during the load of a long run.
/// The history keeps the state of each, so a fixed share would take quadratic memory.
const READS_PER_RUN: u64 = 16;
/// At most one in this many requests of the load is a read.
const MIN_REQUESTS_PER_READ: u64 = 5;
/// In a run with at most this many acknowledged updates, they are part of the evidence.
const MAX_CITED_UPDATES: usize = 6;
/// A replica that acknowledges none of this many updates gets a warning. Fewer may all have met a fault.
const MIN_IGNORED_UPDATES: usize = 10;

impl<U: Update, S: Data + Eq> Workload for Convergence<U, S> {
    const NAME: &'static str = NAME;
    const COMPARES_VIEWS: bool = true;
    const ABOUT: &'static str = "clients update replicas; in the end all must have the same state";
    const METRICS: &'static [Figure] = &[
        Figure::gain("acknowledged", "updates that were acknowledged"),
        Figure::count("final_states", "different states in the final reads"),
    ];
    type Config = Load;
    type Witness = ();
    type Figures = ();

    /// Draws random updates, and a few reads: about `READS_PER_RUN` in a long run.
    fn draw(load: &Load, members: &Members, clients: u32, key: Key) -> Vec<Operation<Request<U>>> {
        let requests_per_read =
            (load.expected_operation_count() as u64 / READS_PER_RUN).max(MIN_REQUESTS_PER_READ);

        // The first request reads the initial state, so that the judge can tell whether updates change
        // anything.
        let mut is_first = true;
        load.draw(members, clients, key, |rng| {
            let is_read = is_first || rng.below(requests_per_read) == 0;
            is_first = false;
            if is_read {
                (Request::Read, ReadOrWrite::Reads)
            } else {
                (Request::Update { update: U::draw(rng) }, ReadOrWrite::Changes)
            }
        })
    }

    fn final_request() -> Option<Request<U>> {
        Some(Request::Read)
    }

    /// Plans one more update, which the state of a replica may rule out.
    fn recovery_plan(_: &Load, _: &[EntryOf<Self>]) -> Option<RecoveryPlan<Request<U>, Response<S>>> {
        Some(RecoveryPlan::offering(|attempt| Request::Update {
            update: U::draw(&mut Key::new(attempt as u64, "sample").stream()),
        }))
    }

    fn synopsis(run: &RunFigures<'_>) -> Synopsis {
        let updates = format_count(run.count("acknowledged"), "update");
        Synopsis {
            rows: run.rows.to_vec(),
            ..Synopsis::new(format!("After {updates} the replicas have the same state"))
        }
    }

    fn witness(_: &Members) {}

    /// Checks that the nodes answer their final reads, and all with the same state.
    /// The verdict is unknown instead of pass if even wrong replicas would have agreed in this run.
    fn judge(history: &[EntryOf<Self>], (): &(), context: &RunContext<'_>) -> Judged<()> {
        let mut findings = ReplicaFindings::new(history);
        findings.silent_nodes.retain(|node| !context.fault_log.excuses_silence(*node));

        let mut problems = Vec::new();
        if let Some(divergence) = findings.divergence(context) {
            problems.push(divergence);
        }
        problems.extend(findings.silent_nodes.iter().map(|node| context.silence(*node, "read")));

        let mut judged = if problems.is_empty()
            && let Some(reason) = findings.why_nothing_is_proved()
        {
            let judged = Judged::new(vec![Problem::new(ProblemKind::Undecided, reason)]);
            Judged { strict: Verdict::Unknown, maelstrom: Verdict::Unknown, ..judged }
        } else {
            Judged::new(problems).with_omission(findings.omission())
        };

        judged.rows.extend(findings.list_views().into_iter().map(|text| (VIEW_LABEL, text)));
        judged.rows.push(("checked", "that the final states are equal, not that they are right".to_owned()));
        judged
            .with("acknowledged", Metric::Count(findings.acknowledged.len() as u64))
            .with("final_states", Metric::Count(findings.final_states.len() as u64))
    }
}

/// Returns the state in the response to a read, or `None` for another response.
#[doc(hidden)]
pub fn to_state(response: &dyn Payload) -> Option<Json> {
    let mut body: Json = serde_json::from_str(&response.body()).ok()?;
    Some(body.get_mut("state")?.take())
}

/// Returns a state as a row of a report shows it.
#[doc(hidden)]
pub fn describe_view(state: &Json) -> String {
    printable(&truncate_chars(&state.to_string(), MAX_VIEW_CHARS))
}

/// What a history shows.
struct ReplicaFindings<'a, S> {
    /// The acknowledged updates with their nodes.
    acknowledged: Vec<(NodeId, HistoryIndex)>,
    /// For each node, the number of its updates that were not acknowledged.
    unacknowledged_counts: IndexMap<NodeId, usize>,
    /// For each final state, the reads that returned it.
    final_states: IndexMap<&'a S, Vec<(NodeId, HistoryIndex)>>,
    /// The nodes that did not answer the final read with a state.
    silent_nodes: IndexSet<NodeId>,
    /// The earliest read that was answered, with its state.
    first_read: Option<(HistoryIndex, &'a S)>,
    /// Whether two reads returned different states.
    has_changed: bool,
}

impl<'a, S: Data + Eq> ReplicaFindings<'a, S> {
    /// Collects the updates, the final states and the nodes without a final answer from a history.
    fn new<U>(history: &'a [Entry<Request<U>, Response<S>>]) -> Self {
        let mut findings = ReplicaFindings {
            acknowledged: Vec::new(),
            unacknowledged_counts: IndexMap::default(),
            final_states: IndexMap::default(),
            silent_nodes: IndexSet::default(),
            first_read: None,
            has_changed: false,
        };

        for Entry { node, request, phase, invoked, outcome, .. } in history {
            match (request, outcome) {
                (Request::Update { .. }, Outcome::Ok(_)) => findings.acknowledged.push((*node, *invoked)),
                (Request::Update { .. }, _) => *findings.unacknowledged_counts.entry(*node).or_default() += 1,
                (Request::Read, Outcome::Ok(Response::ReadOk { state })) => {
                    findings.has_changed |= findings.first_read.is_some_and(|(_, first)| first != state);
                    if findings.first_read.is_none_or(|(first, _)| *invoked < first) {
                        findings.first_read = Some((*invoked, state));
                    }
                    if *phase == Phase::Final {
                        findings.final_states.entry(state).or_default().push((*node, *invoked));
                    }
                }
                (Request::Read, Outcome::Fail(_) | Outcome::Info(_)) if *phase == Phase::Final => {
                    findings.silent_nodes.insert(*node);
                }
                (Request::Read, _) => {}
            }
        }

        // With more clients than nodes, a node gets several final reads. Keep one read per node and state. A
        // node is not silent if it answered any of its final reads.
        for reads in findings.final_states.values_mut() {
            reads.sort_unstable();
            reads.dedup_by_key(|(node, _)| *node);
            for (node, _) in reads {
                findings.silent_nodes.swap_remove(node);
            }
        }
        findings
    }

    /// Returns a problem if the final states differ. Its text compares the rarest state with the most common.
    fn divergence(&self, context: &RunContext<'_>) -> Option<Problem> {
        if self.final_states.len() < 2 {
            return None;
        }

        let mut groups = Vec::new();
        for (state, reads) in &self.final_states {
            groups.push((serde_json::to_value(state).unwrap_or_default(), reads));
        }

        // Sort the rarest state first. Of equally common states the shorter one comes first, because it more
        // likely lacks an update.
        groups.sort_by_cached_key(|(state, reads)| (reads.len(), state.to_string().len()));
        let (odd_state, odd_reads) = groups.first()?;
        let (usual_state, usual_reads) = groups.last()?;
        let Difference { odd, usual } = Difference::between(odd_state, usual_state);

        let mut text = format!(
            "the replicas do not converge: in the end {}, but {}",
            describe_holders(odd_reads, &odd),
            describe_holders(usual_reads, &usual)
        );
        if groups.len() > 2 {
            text += &format!("; there are {} different states", groups.len());
        }

        let (_, odd_read) = odd_reads[0];
        let (_, usual_read) = usual_reads[0];
        let problem = context.mark_eventual(Problem::new(ProblemKind::Disagree, text));
        Some(context.cite(problem, || {
            let citation = Citation::of(odd_read).noting(odd).with(usual_read).noting(usual);
            if self.acknowledged.len() > MAX_CITED_UPDATES {
                return citation;
            }
            citation.with_all(self.acknowledged.iter().map(|(_, update)| *update))
        }))
    }

    /// Returns a text for each of the different final states, unless the text of the problem has them all.
    fn list_views(&self) -> Vec<String> {
        if self.final_states.len() < 2 {
            return Vec::new();
        }

        let mut texts = Vec::new();
        let mut is_in_problem = self.final_states.len() == 2;
        for (state, reads) in self.final_states.iter().take(MAX_VIEW_ROWS) {
            let view = describe_view(&serde_json::to_value(state).unwrap_or_default());
            let nodes: Vec<NodeId> = reads.iter().map(|(node, _)| *node).collect();
            is_in_problem &= view.chars().count() <= MAX_WHOLE_CHARS;
            texts.push(format!("{view} at {}, in the end", abbreviate_nodes(&nodes)));
        }
        if is_in_problem { Vec::new() } else { texts }
    }

    /// Returns the reason why equal final states prove nothing in this run, such as a lack of updates.
    /// Returns `None` if the run is a real test of convergence.
    fn why_nothing_is_proved(&self) -> Option<&'static str> {
        let Some(first_update) = self.acknowledged.iter().map(|(_, update)| *update).min() else {
            return Some("no update was acknowledged");
        };
        if self.final_states.values().map(Vec::len).sum::<usize>() < 2 {
            return Some("fewer than two replicas were read in the end, so there is nothing to compare");
        }

        let knows_initial_state = self.first_read.is_some_and(|(read, _)| read < first_update);
        if knows_initial_state && !self.has_changed {
            return Some("every read returned the same state, before and after the updates");
        }
        None
    }

    /// Returns what the run has not tested, in words that continue "not checked:".
    /// If a node acknowledged none of its many updates, the text names that node. Otherwise, if only one node
    /// acknowledged updates, it says that no conflict was tested. Returns `None` if neither is the case.
    fn omission(&self) -> Option<String> {
        let updated: IndexSet<NodeId> = self.acknowledged.iter().map(|(node, _)| *node).collect();
        for (node, count) in &self.unacknowledged_counts {
            if *count >= MIN_IGNORED_UPDATES && !updated.contains(node) {
                let updates = format_count(*count as u64, "update");
                return Some(format!("updates at {node}, which acknowledged none of its {updates}"));
            }
        }

        if updated.len() == 1 {
            return Some(format!(
                "conflicts between replicas, because only {} acknowledged updates",
                updated[0]
            ));
        }
        None
    }
}

/// Says that the nodes of these reads have a state, such as "n0 has [1]".
fn describe_holders(reads: &[(NodeId, HistoryIndex)], state: &str) -> String {
    let nodes: Vec<NodeId> = reads.iter().map(|(node, _)| *node).collect();
    let verb = if nodes.len() == 1 { "has" } else { "have" };
    format!("{} {verb} {state}", abbreviate_nodes(&nodes))
}
