//! The strict verdict: in the end, every live node lists exactly the live nodes that it can reach.

use super::liveness::NodeLiveness;
use super::{Listed, Membership, Response};
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::time::Time;
use crate::workload::fault_period::FaultPeriod;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Citation, EntryOf, Outcome, Phase, Problem, RunContext};

/// The result of comparing each live node's final member list with the nodes that are really alive.
#[derive(Debug, Default)]
pub(super) struct Agreement {
    /// Number of live nodes that returned a list.
    pub(super) answer_count: u64,
    /// Number of live nodes missing from a list, summed over all lists.
    pub(super) missing_count: u64,
    /// Number of failed, departed or unreachable nodes still in a list, summed over all lists.
    pub(super) ghost_count: u64,
    pub(super) problems: Vec<Problem>,
}

/// Maximum number of problems of each kind that are reported.
const MAX_PROBLEMS_PER_KIND: usize = 100;

/// Checks the final member list of each live node. A list must contain all live nodes to which its owner has
/// an intact link, and must contain no *ghost*: a dead or unreachable node.
///
/// A suspected node counts as listed. A node that is reachable only through others, or that may or may not
/// have left, is allowed in a list but not required.
pub(super) fn check(
    history: &[EntryOf<Membership>],
    liveness: &NodeLiveness<'_>,
    faults: &[FaultPeriod],
    run_context: &RunContext<'_>,
) -> Agreement {
    let live: Listed = liveness.survivors().collect();
    // Find the faults that cut links forever. Faults of links are those that name no nodes.
    let permanent_cuts: Vec<&FaultPeriod> =
        faults.iter().filter(|fault| fault.to == Time::MAX && fault.nodes.is_empty()).collect();
    let components = ConnectedComponents::new(&live, &permanent_cuts);

    let mut agreement = Agreement::default();
    let mut missing_problems = Vec::new();
    let mut ghost_problems = Vec::new();
    let mut silence_problems = Vec::new();

    for read in history.iter().filter(|read| read.phase == Phase::Final && live.contains(read.node)) {
        let node = read.node;
        if run_context.fault_log.excuses_silence(node) {
            continue;
        }

        let Outcome::Ok(Response::MembersOk { alive, suspect }) = &read.outcome else {
            let problem = Problem::new(ProblemKind::NoMemberList, format!("{node} did not return its list"));
            silence_problems.push(run_context.cite(problem, || Citation::of(read.invoked)));
            continue;
        };
        agreement.answer_count += 1;

        // Fast path for a correct list.
        if permanent_cuts.is_empty() && *alive == live && suspect.iter().all(|peer| live.contains(peer)) {
            continue;
        }

        let mut missing = Vec::new();
        for peer in live.iter() {
            let is_listed = alive.contains(peer) || suspect.contains(peer);
            if !is_listed && components.must_list(node, peer) {
                missing.push(peer);
            }
        }
        if !missing.is_empty() {
            agreement.missing_count += missing.len() as u64;
            missing_problems.push(report_missing(read, &missing, run_context));
        }

        let mut ghosts = Vec::new();
        for peer in alive.iter().chain(suspect.iter()) {
            let is_reachable = live.contains(peer) && components.may_list(node, peer);
            if !is_reachable && !liveness.may_have_left(peer) {
                ghosts.push(peer);
            }
        }
        if !ghosts.is_empty() {
            agreement.ghost_count += ghosts.len() as u64;
            ghost_problems.push(report_ghosts(read, &ghosts, run_context));
        }
    }

    for mut problems in [missing_problems, ghost_problems, silence_problems] {
        problems.truncate(MAX_PROBLEMS_PER_KIND);
        // Lists must be right only eventually.
        agreement.problems.extend(problems.into_iter().map(|problem| run_context.mark_eventual(problem)));
    }
    agreement
}

/// Returns the problem that a final list lacks these live nodes.
fn report_missing(read: &EntryOf<Membership>, missing: &[NodeId], run_context: &RunContext<'_>) -> Problem {
    let names = abbreviate_nodes(missing);
    let pronoun = if missing.len() == 1 { "that node" } else { "them" };
    let text = format!("{} does not list {names}, although it can reach {pronoun}", read.node);
    run_context.cite(Problem::new(ProblemKind::LiveNodeMissing, text), || cite_list(read, "lacks", missing))
}

/// Returns the problem that a final list has these dead or unreachable nodes.
fn report_ghosts(read: &EntryOf<Membership>, ghosts: &[NodeId], run_context: &RunContext<'_>) -> Problem {
    let names = abbreviate_nodes(ghosts);
    let text = format!("{} still lists {names}, which it cannot reach any more", read.node);
    run_context.cite(Problem::new(ProblemKind::GhostListed, text), || cite_list(read, "lists", ghosts))
}

/// Cites a read of a list, with a note such as "lacks n1, n2".
fn cite_list(read: &EntryOf<Membership>, verb: &str, peers: &[NodeId]) -> Citation {
    let note = format!("{verb} {}", abbreviate_nodes(peers));
    Citation::of(read.invoked).noting(note).with_nodes(peers.iter().copied())
}

/// The component of a node that the search has not reached.
const UNVISITED: u32 = u32::MAX;

/// Connected components of the live nodes at the end of the run.
struct ConnectedComponents<'a> {
    permanent_cuts: &'a [&'a FaultPeriod],
    /// The component of each node, indexed by node. Empty if no links are cut.
    component_of: Vec<u32>,
}

impl ConnectedComponents<'_> {
    /// Groups the `live` nodes into sets that can reach each other despite the permanent cuts.
    /// Without cuts, the table stays empty, which means that all nodes are connected.
    fn new<'a>(live: &Listed, permanent_cuts: &'a [&'a FaultPeriod]) -> ConnectedComponents<'a> {
        if permanent_cuts.is_empty() {
            return ConnectedComponents { permanent_cuts, component_of: Vec::new() };
        }

        let nodes: Vec<_> = live.iter().collect();
        let id_count = nodes.last().map_or(0, |last| last.index() + 1);
        let mut components = ConnectedComponents { permanent_cuts, component_of: vec![UNVISITED; id_count] };
        for (component, start) in (0..).zip(&nodes) {
            if components.component_of[start.index()] == UNVISITED {
                components.label(*start, component, &nodes);
            }
        }
        components
    }

    /// Assigns `start` to `component`, together with those of `nodes` that it can reach.
    fn label(&mut self, start: NodeId, component: u32, nodes: &[NodeId]) {
        self.component_of[start.index()] = component;
        let mut stack = vec![start];
        while let Some(node) = stack.pop() {
            for &peer in nodes {
                if self.component_of[peer.index()] == UNVISITED && self.is_linked(node, peer) {
                    self.component_of[peer.index()] = component;
                    stack.push(peer);
                }
            }
        }
    }

    /// Returns whether the direct link between two nodes works in both directions at the end of the run.
    fn is_linked(&self, a: NodeId, b: NodeId) -> bool {
        !self.permanent_cuts.iter().any(|fault| fault.cuts(a, b) || fault.cuts(b, a))
    }

    /// Returns whether the node must list the peer, because the two are linked directly.
    fn must_list(&self, node: NodeId, peer: NodeId) -> bool {
        node == peer || self.is_linked(node, peer)
    }

    /// Returns whether the node may list the peer, because the two are connected, possibly through other
    /// nodes.
    fn may_list(&self, node: NodeId, peer: NodeId) -> bool {
        self.component_of.is_empty() || self.component_of[node.index()] == self.component_of[peer.index()]
    }
}
