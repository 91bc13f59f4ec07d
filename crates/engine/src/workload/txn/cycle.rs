//! Finds dependency cycles: transactions that each had to come before the next.
//! Returns a shortest cycle of each kind.
//!
//! The worst kinds are searched first. A kind is skipped if a cycle that was already found implies it.
//! This module knows no key and no consistency model.

use std::collections::VecDeque;

use super::evidence::{Dependency, TxnLink};
use super::graph::{EdgeFilter, Graph, component_sizes};
use super::kind::{Kind, Shape, TxnOrdering};

/// A dependency cycle.
/// Each step is a transaction with its edge to the next one; the last edge leads back to the first.
pub(super) struct Cycle<'a> {
    pub(super) kind: Kind,
    pub(super) steps: CycleSteps<'a>,
}

/// Why a transaction came before another.
#[derive(Clone, Copy)]
pub(super) enum CycleEdge<'a> {
    /// A dependency between their reads and writes.
    Link(TxnLink<'a>),
    /// The order in real time, or the order of one client.
    Order,
}

/// Returns a shortest cycle of each kind in a strongly connected component, worst kinds first.
/// A kind is skipped if a cycle that was already found implies it. The cycles refer to transactions by their
/// positions in the history.
pub(super) fn find_cycles<'a>(component: &Graph<'a>, ordering: TxnOrdering) -> Vec<Cycle<'a>> {
    let mut cycles: Vec<Cycle<'a>> = Vec::new();
    for (ordering, shape) in Kind::cycles(ordering) {
        let kind = Kind::Cycle(ordering, shape);
        if cycles.iter().any(|cycle| cycle.kind.implies(kind)) {
            continue;
        }

        if let Some(steps) = CycleSearch::new(component, shape, ordering).find_shortest() {
            let steps = steps.into_iter().map(|(txn, edge)| (component.txn_ids[txn], edge)).collect();
            cycles.push(Cycle { kind, steps });
        }
    }
    cycles
}

/// A search for cycles of one shape.
///
/// Each shape requires one type of dependency. For each link of that type, a breadth-first search looks for a
/// path from the link's target back to its source.
///
/// The search visits *states*: transactions, each possibly marked as reached by an anti-dependency
/// ([`EdgeFilter::state`]). All searches share the same tables. Each entry carries a search id, so the tables
/// need no clearing.
struct CycleSearch<'g, 'a> {
    graph: &'g Graph<'a>,
    first_dependency: Dependency,
    /// Which dependencies may follow the first one.
    filter: EdgeFilter,
    /// The strongly connected component of each state, in reverse topological order: edges never lead to a
    /// greater number.
    components: Vec<usize>,
    component_sizes: Vec<usize>,
    /// The last visit of each state.
    visits: Vec<StateVisit<'a>>,
    /// For each timeline, `(search id, index)`: that search has already visited the timeline's transactions
    /// from `index` on.
    visited_suffixes: Vec<(usize, usize)>,
    /// Id of the current search, from 1.
    search_id: usize,
    /// The state that the current search must reach.
    goal: usize,
    queue: VecDeque<usize>,
}

/// How a search reached a state.
#[derive(Clone, Copy)]
struct StateVisit<'a> {
    search_id: usize,
    /// Number of edges on the path, including the first link.
    length: usize,
    from: usize,
    edge: CycleEdge<'a>,
}

type CycleSteps<'a> = Vec<(usize, CycleEdge<'a>)>;

impl<'g, 'a> CycleSearch<'g, 'a> {
    /// Prepares a search for cycles of this shape. Unless `ordering` is `Data`, they may also follow the
    /// timelines.
    fn new(graph: &'g Graph<'a>, shape: Shape, ordering: TxnOrdering) -> CycleSearch<'g, 'a> {
        // A cycle starts with the dependency that its shape requires. Its other links may be of any type up
        // to the maximum, where `Ww < Wr < Rw`.
        let (first_dependency, max_dependency) = match shape {
            Shape::G0 => (Dependency::Ww, Dependency::Ww),
            Shape::G1c => (Dependency::Wr, Dependency::Wr),
            Shape::Single => (Dependency::Rw, Dependency::Wr),
            Shape::Nonadjacent | Shape::G2 => (Dependency::Rw, Dependency::Rw),
        };

        let uses_timelines = ordering != TxnOrdering::Data;
        let filter =
            EdgeFilter { max_dependency, uses_timelines, forbids_adjacent_rw: shape == Shape::Nonadjacent };
        let components = graph.components(filter);
        let unvisited = StateVisit { search_id: 0, length: 0, from: 0, edge: CycleEdge::Order };
        CycleSearch {
            graph,
            first_dependency,
            filter,
            visits: vec![unvisited; components.len()],
            visited_suffixes: vec![(0, 0); graph.timelines.lines.len()],
            component_sizes: component_sizes(&components),
            components,
            search_id: 0,
            goal: 0,
            queue: VecDeque::new(),
        }
    }

    /// Returns the shortest cycle of the shape, if there is one.
    fn find_shortest(mut self) -> Option<CycleSteps<'a>> {
        let mut shortest: Option<CycleSteps<'a>> = None;
        let first_dependency = self.first_dependency;
        for link in self.graph.links.iter().flatten().filter(|link| link.dependency == first_dependency) {
            let length_limit = shortest.as_ref().map_or(usize::MAX, Vec::len);
            // No cycle has fewer than two edges.
            if length_limit == 2 {
                break;
            }
            if let Some(steps) = self.find_cycle_through(*link, length_limit) {
                shortest = Some(steps);
            }
        }
        shortest
    }

    /// Finds by breadth-first search the shortest cycle that starts with `link` and has fewer than
    /// `length_limit` edges.
    fn find_cycle_through(&mut self, link: TxnLink<'a>, length_limit: usize) -> Option<CycleSteps<'a>> {
        let start = self.filter.state(link.to, Some(link.dependency));
        self.goal = self.filter.state(link.from, None);
        self.search_id += 1;
        self.queue.clear();
        // The path begins with one edge, `link`, which leads from the goal to `start`.
        self.visit(self.goal, CycleEdge::Link(link), start, 1);

        while let Some(state) = self.queue.pop_front() {
            let length = self.visits[state].length + 1;
            if length >= length_limit {
                return None;
            }
            if let Some(edge) = self.closing_edge(state, link.from) {
                return self.trace_cycle(state, edge);
            }
            // A cycle through a successor has at least one more edge, and must still be below the limit.
            if length + 1 < length_limit {
                self.visit_successors(state, length);
            }
        }
        None
    }

    /// Returns an allowed edge from `state` to the transaction `goal_txn`, which closes the cycle.
    /// Prefers data dependencies.
    fn closing_edge(&self, state: usize, goal_txn: usize) -> Option<CycleEdge<'a>> {
        let txn = self.filter.txn(state);
        let closing_links = self.graph.links[txn]
            .iter()
            .filter(|link| link.to == goal_txn && self.may_close_with(state, link.dependency));
        if let Some(link) = closing_links.min_by_key(|link| link.dependency) {
            return Some(CycleEdge::Link(*link));
        }
        if self.filter.uses_timelines && self.graph.timelines.is_before(txn, goal_txn) {
            return Some(CycleEdge::Order);
        }
        None
    }

    /// Returns whether the last edge of the cycle may leave `state` with this dependency.
    fn may_close_with(&self, state: usize, dependency: Dependency) -> bool {
        // If adjacent anti-dependencies are forbidden, the cycle's first link is one, and follows the closing
        // edge.
        let is_adjacent_rw = self.filter.forbids_adjacent_rw && dependency == Dependency::Rw;
        self.filter.allows(state, dependency) && !is_adjacent_rw
    }

    /// Queues the successors of the state `from`: along its links, and along its timeline.
    fn visit_successors(&mut self, from: usize, length: usize) {
        let graph = self.graph;
        let filter = self.filter;
        let txn = self.filter.txn(from);
        for link in graph.links[txn].iter().filter(|link| filter.allows(from, link.dependency)) {
            self.visit(from, CycleEdge::Link(*link), filter.state(link.to, Some(link.dependency)), length);
        }

        if filter.uses_timelines {
            for successor in self.take_timeline_successors(txn) {
                self.visit(from, CycleEdge::Order, filter.state(*successor, None), length);
            }
        }
    }

    /// Returns the transactions that began after `txn` ended, except those already returned during this
    /// search. Returning all of them each time would take quadratic time.
    fn take_timeline_successors(&mut self, txn: usize) -> &'g [usize] {
        let timelines = &self.graph.timelines;
        let Some(start) = timelines.first_successor(txn) else { return &[] };
        let line = &timelines.lines[start.line];

        // The goal has an edge to each transaction after it on its timeline. One that led back to the goal
        // would share its component. So if the goal is alone in its component, skip those transactions.
        let is_goal_alone = self.component_sizes[self.components[self.goal]] <= 1;
        let mut end = match timelines.first_successor(self.filter.txn(self.goal)) {
            Some(after_goal) if after_goal.line == start.line && is_goal_alone => after_goal.index,
            Some(_) | None => line.len(),
        };

        let (search_id, visited_from) = self.visited_suffixes[start.line];
        if search_id == self.search_id {
            end = end.min(visited_from);
        }
        if start.index >= end {
            return &[];
        }

        self.visited_suffixes[start.line] = (self.search_id, start.index);
        &line[start.index..end]
    }

    /// Queues the state `to`, if the state is new to this search and may lead to the goal.
    fn visit(&mut self, from: usize, edge: CycleEdge<'a>, to: usize, length: usize) {
        // Edges never lead to a greater component number, so a state with a smaller one than the goal cannot
        // reach it.
        if self.components[to] >= self.components[self.goal] && self.visits[to].search_id < self.search_id {
            self.visits[to] = StateVisit { search_id: self.search_id, length, from, edge };
            self.queue.push_back(to);
        }
    }

    /// Reconstructs the cycle by following parent pointers back from the state `last`.
    /// `closing` is the edge from `last` to the cycle's first transaction. Returns `None` if a transaction
    /// occurs twice.
    fn trace_cycle(&self, last: usize, closing: CycleEdge<'a>) -> Option<CycleSteps<'a>> {
        let mut steps = vec![(self.filter.txn(last), closing)];
        let mut state = last;
        for _ in 0..self.visits[last].length {
            let StateVisit { from, edge, .. } = self.visits[state];
            steps.push((self.filter.txn(from), edge));
            state = from;
        }
        steps.reverse();

        // With `forbids_adjacent_rw` a transaction has two states, so a path can pass it twice.
        // It then contains a shorter cycle.
        for (index, (txn, _)) in steps.iter().enumerate() {
            if steps[..index].iter().any(|(earlier, _)| earlier == txn) {
                return None;
            }
        }
        Some(steps)
    }
}
