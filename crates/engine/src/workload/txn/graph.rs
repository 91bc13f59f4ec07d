//! Dependency graph of transactions, and its strongly connected components (Tarjan, 1972).
//! Every cycle is inside one component.
//!
//! Real time orders nearly all pairs of transactions, so explicit edges would need quadratic memory. Instead,
//! transactions are sorted by invocation into a *timeline*. The *successors* of a transaction, those invoked
//! after it ended, are a suffix of its timeline, so one index per transaction is enough. This module knows no
//! anomaly.

use super::evidence::{Dependency, TxnLink};
use super::history::Transaction;
use super::kind::TxnOrdering;
use crate::base::id::ClientId;

/// The dependency graph of a subset of the transactions, renumbered from 0.
pub(super) struct Graph<'a> {
    /// Adjacency list: the outgoing dependencies of each transaction, using this graph's numbering.
    pub(super) links: Vec<Vec<TxnLink<'a>>>,
    pub(super) timelines: Timelines,
    /// Maps this graph's transaction numbers to indexes in the history.
    pub(super) txn_ids: Vec<usize>,
}

/// The order of transactions in time: one timeline for all transactions (real time), or one for each client
/// (session order).
#[derive(Default)]
pub(super) struct Timelines {
    /// The timelines, each with its transactions sorted by invocation.
    pub(super) lines: Vec<Vec<usize>>,
    /// Position of each transaction on its timeline.
    positions: Vec<TimelinePosition>,
    /// For each transaction, the position on its timeline of the first transaction invoked after it ended.
    successors: Vec<TimelinePosition>,
}

#[derive(Clone, Copy, Default)]
pub(super) struct TimelinePosition {
    pub(super) line: usize,
    pub(super) index: usize,
}

impl Timelines {
    /// Sorts the transactions `txn_ids` into timelines, and finds the first successor of each transaction.
    /// A successor was invoked after the transaction was acknowledged, so an unacknowledged one has none. The
    /// result names transactions by their positions in `txn_ids`. `TxnOrdering::Data` has no timelines.
    fn new(txns: &[Transaction], txn_ids: &[usize], ordering: TxnOrdering) -> Timelines {
        if ordering == TxnOrdering::Data {
            return Timelines::default();
        }

        let txn = |id: usize| &txns[txn_ids[id]];
        let session = |id: usize| session_of(txn(id), ordering);
        let mut sorted_ids: Vec<usize> = (0..txn_ids.len()).collect();
        sorted_ids.sort_by_key(|id| (session(*id), txn(*id).invoked));
        let lines: Vec<Vec<usize>> =
            sorted_ids.chunk_by(|a, b| session(*a) == session(*b)).map(<[usize]>::to_vec).collect();

        let mut positions = vec![TimelinePosition::default(); txn_ids.len()];
        let mut successors = vec![TimelinePosition::default(); txn_ids.len()];
        for (line, members) in lines.iter().enumerate() {
            for (index, id) in members.iter().enumerate() {
                positions[*id] = TimelinePosition { line, index };
                let successor = match txn(*id).acknowledged_at() {
                    Some(end) => members.partition_point(|member| txn(*member).invoked <= end),
                    None => members.len(),
                };
                successors[*id] = TimelinePosition { line, index: successor };
            }
        }

        Timelines { lines, positions, successors }
    }

    /// Returns whether any transaction ended before another one on its timeline began.
    pub(super) fn has_edges(&self) -> bool {
        self.successors.iter().any(|successor| successor.index < self.lines[successor.line].len())
    }

    /// Returns the timeline position of the first transaction invoked after `txn` ended.
    /// The index is the length of the timeline if there is no such transaction. Returns `None` if the graph
    /// has no timelines.
    pub(super) fn first_successor(&self, txn: usize) -> Option<TimelinePosition> {
        self.successors.get(txn).copied()
    }

    /// Returns whether transaction `a` ended before `b` began, and both are on the same timeline.
    pub(super) fn is_before(&self, a: usize, b: usize) -> bool {
        let Some(successor) = self.first_successor(a) else { return false };
        let position = self.positions[b];
        successor.line == position.line && successor.index <= position.index
    }
}

/// Returns the client on whose timeline the transaction is, or `None` if all clients share one timeline.
fn session_of(txn: &Transaction, ordering: TxnOrdering) -> Option<ClientId> {
    match ordering {
        TxnOrdering::Process => Some(txn.client),
        TxnOrdering::Data | TxnOrdering::Realtime => None,
    }
}

/// Which edges a path through the graph may use.
#[derive(Clone, Copy)]
pub(super) struct EdgeFilter {
    /// The greatest dependency type that a path may use, where `Ww < Wr < Rw`.
    pub(super) max_dependency: Dependency,
    /// Whether a path may also follow the [`Timelines`], from a transaction to one that began after it ended.
    pub(super) uses_timelines: bool,
    /// Whether a path is forbidden to use two anti-dependencies in a row. If so, each transaction has two
    /// search states: one for arriving by an anti-dependency, and one for arriving by any other edge.
    pub(super) forbids_adjacent_rw: bool,
}

impl EdgeFilter {
    const ALL: EdgeFilter =
        EdgeFilter { max_dependency: Dependency::Rw, uses_timelines: true, forbids_adjacent_rw: false };

    fn states_per_txn(self) -> usize {
        if self.forbids_adjacent_rw { 2 } else { 1 }
    }

    /// Returns the search state for reaching `txn` by an edge of type `dependency`.
    /// The state is normally just `txn`.
    /// With `forbids_adjacent_rw` it is `2 * txn`, plus 1 after an anti-dependency.
    pub(super) fn state(self, txn: usize, dependency: Option<Dependency>) -> usize {
        let follows_rw = self.forbids_adjacent_rw && dependency == Some(Dependency::Rw);
        let first_state = txn * self.states_per_txn();
        if follows_rw { first_state + 1 } else { first_state }
    }

    /// Returns the transaction that a search state belongs to.
    pub(super) fn txn(self, state: usize) -> usize {
        state / self.states_per_txn()
    }

    /// Returns whether a path may continue from `state` along an edge of type `dependency`.
    pub(super) fn allows(self, state: usize, dependency: Dependency) -> bool {
        let follows_rw = self.forbids_adjacent_rw && state % 2 == 1;
        dependency <= self.max_dependency && !(follows_rw && dependency == Dependency::Rw)
    }
}

impl<'a> Graph<'a> {
    /// Creates the graph of a whole history.
    pub(super) fn new(txns: &[Transaction], links: &[TxnLink<'a>], ordering: TxnOrdering) -> Graph<'a> {
        let txn_ids: Vec<usize> = (0..txns.len()).collect();
        let mut outgoing = vec![Vec::new(); txn_ids.len()];
        for link in links {
            outgoing[link.from].push(*link);
        }
        Graph { links: outgoing, timelines: Timelines::new(txns, &txn_ids, ordering), txn_ids }
    }

    /// Returns the strongly connected components with more than one transaction, each as a separate graph.
    pub(super) fn cyclic_components(&self, txns: &[Transaction], ordering: TxnOrdering) -> Vec<Graph<'a>> {
        let components = self.components(EdgeFilter::ALL);
        let sizes = component_sizes(&components);
        let mut members_by_component: Vec<Vec<usize>> = vec![Vec::new(); sizes.len()];
        for (txn, component) in components.iter().enumerate() {
            if sizes[*component] > 1 {
                members_by_component[*component].push(txn);
            }
        }

        members_by_component.retain(|members| !members.is_empty());
        members_by_component.sort_by_key(|members| members[0]);
        members_by_component.iter().map(|members| self.subgraph(members, txns, ordering)).collect()
    }

    /// Returns the subgraph induced by `members`, which must be sorted.
    pub(super) fn subgraph(
        &self,
        members: &[usize],
        txns: &[Transaction],
        ordering: TxnOrdering,
    ) -> Graph<'a> {
        let mut links = vec![Vec::new(); members.len()];
        for (from, txn) in members.iter().enumerate() {
            for link in &self.links[*txn] {
                if let Ok(to) = members.binary_search(&link.to) {
                    links[from].push(TxnLink { from, to, ..*link });
                }
            }
        }

        let txn_ids: Vec<usize> = members.iter().map(|txn| self.txn_ids[*txn]).collect();
        Graph { links, timelines: Timelines::new(txns, &txn_ids, ordering), txn_ids }
    }

    /// Returns the strongly connected component of each search state.
    /// Components are numbered in reverse topological order.
    pub(super) fn components(&self, filter: EdgeFilter) -> Vec<usize> {
        let state_count = self.links.len() * filter.states_per_txn();
        let mut edges = vec![Vec::new(); state_count];
        for (state, targets) in edges.iter_mut().enumerate() {
            for link in &self.links[filter.txn(state)] {
                if filter.allows(state, link.dependency) {
                    targets.push(filter.state(link.to, Some(link.dependency)));
                }
            }
        }

        if filter.uses_timelines {
            self.add_timeline_edges(filter, &mut edges);
        }

        // The extra vertices of the timelines follow the states, and are cut from the result.
        let mut components = tarjan_components(&edges);
        components.truncate(state_count);
        components
    }

    /// Adds the timelines to `edges`, the adjacency list of the search states.
    /// Each timeline position becomes an extra vertex, with edges to its transaction and to the next
    /// position. Each state then needs only one edge, to the position of its first successor.
    fn add_timeline_edges(&self, filter: EdgeFilter, edges: &mut Vec<Vec<usize>>) {
        let state_count = edges.len();
        let mut first_vertices = Vec::new();
        for line in &self.timelines.lines {
            first_vertices.push(edges.len());
            for (index, txn) in line.iter().enumerate() {
                let state = filter.state(*txn, None);
                let next_vertex = edges.len() + 1;
                edges.push(if index + 1 < line.len() { vec![state, next_vertex] } else { vec![state] });
            }
        }

        for (state, targets) in edges[..state_count].iter_mut().enumerate() {
            if let Some(TimelinePosition { line, index }) = self.timelines.first_successor(filter.txn(state))
                && index < self.timelines.lines[line].len()
            {
                targets.push(first_vertices[line] + index);
            }
        }
    }
}

/// Returns the number of vertices in each component. `components` holds the component of each vertex.
pub(super) fn component_sizes(components: &[usize]) -> Vec<usize> {
    let mut sizes = vec![0; components.iter().max().map_or(0, |max| max + 1)];
    for component in components {
        sizes[*component] += 1;
    }
    sizes
}

/// Returns the strongly connected component of each vertex of an adjacency list, by an iterative version of
/// Tarjan's algorithm.
fn tarjan_components(edges: &[Vec<usize>]) -> Vec<usize> {
    const UNVISITED: usize = usize::MAX;
    const UNASSIGNED: usize = usize::MAX;

    let mut preorder = vec![UNVISITED; edges.len()];
    let mut low_link = vec![0; edges.len()];
    let mut component = vec![UNASSIGNED; edges.len()];
    let mut component_count = 0;
    let mut stack = Vec::new();
    let mut call_stack = Vec::new();
    let mut next_preorder = 0;

    for root in 0..edges.len() {
        if preorder[root] != UNVISITED {
            continue;
        }

        // Each frame holds a vertex and the index of its next edge to follow.
        call_stack.push((root, 0));
        while let Some((vertex, next_edge)) = call_stack.pop() {
            if next_edge == 0 {
                preorder[vertex] = next_preorder;
                low_link[vertex] = next_preorder;
                next_preorder += 1;
                stack.push(vertex);
            }

            if let Some(to) = edges[vertex].get(next_edge) {
                call_stack.push((vertex, next_edge + 1));
                if preorder[*to] == UNVISITED {
                    call_stack.push((*to, 0));
                } else if component[*to] == UNASSIGNED {
                    low_link[vertex] = low_link[vertex].min(preorder[*to]);
                }
                continue;
            }

            // All edges are done.
            // A vertex that reaches no earlier vertex on the stack is the root of a component.
            if low_link[vertex] == preorder[vertex] {
                while let Some(member) = stack.pop() {
                    component[member] = component_count;
                    if member == vertex {
                        break;
                    }
                }
                component_count += 1;
            }

            if let Some((parent, _)) = call_stack.last() {
                low_link[*parent] = low_link[*parent].min(low_link[vertex]);
            }
        }
    }
    component
}
