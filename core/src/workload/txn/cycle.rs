//! Finds dependency cycles: transactions that each had to come before the next. Returns a shortest cycle of each kind.
//!
//! The worst kinds are searched first. A kind is skipped if a cycle that was already found implies it. This module knows no key and no
//! consistency model.

use std::collections::VecDeque;

use super::evidence::{Dependency, TxnLink};
use super::graph::{EdgeFilter, Graph};
use super::kind::{Kind, Shape, TxnOrdering};

/// A dependency cycle. Each step is a transaction with its edge to the next one; the last edge leads back to the first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Cycle<'a> {
    pub(super) kind: Kind,
    pub(super) steps: CycleSteps<'a>,
}

/// Why a transaction came before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CycleEdge<'a> {
    /// A dependency between their reads and writes.
    Link(TxnLink<'a>),
    /// The order in real time, or the order of one client.
    Order,
}

/// Returns the cycles in a strongly connected component. The cycles refer to transactions by their positions in the history.
pub(super) fn find_cycles<'a>(component: &Graph<'a>, ordering: TxnOrdering) -> Vec<Cycle<'a>> {
    let mut cycles: Vec<Cycle<'a>> = Vec::new();
    for (ordering, shape) in Kind::cycles(ordering) {
        let kind = Kind::Cycle(ordering, shape);
        if cycles.iter().any(|cycle| cycle.kind.implies(kind)) {
            continue;
        }
        if let Some(steps) = CycleSearch::new(component, shape, ordering).shortest() {
            let steps = steps.into_iter().map(|(txn, edge)| (component.txn_ids[txn], edge)).collect();
            cycles.push(Cycle { kind, steps });
        }
    }
    cycles
}

/// A search for cycles of one shape.
///
/// Each shape requires one type of dependency. For each link of that type, a breadth-first search looks for a path from the link's target
/// back to its source.
/// The search visits *states*. A state is a transaction, plus for the non-adjacent shape whether it was reached by an anti-dependency. All
/// searches share the same tables; each entry carries a search id, so the tables need no clearing.
struct CycleSearch<'g, 'a> {
    graph: &'g Graph<'a>,
    first_dependency: Dependency,
    /// Which dependencies may follow the first one.
    filter: EdgeFilter,
    /// The strongly connected component of each state, in reverse topological order: edges never lead to a greater number.
    components: Vec<u32>,
    component_sizes: Vec<u32>,
    /// The last visit of each state.
    visits: Vec<StateVisit<'a>>,
    /// For each timeline, the id of the last search that entered it, and the index from which that search has visited it to the end.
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
    fn new(graph: &'g Graph<'a>, shape: Shape, ordering: TxnOrdering) -> CycleSearch<'g, 'a> {
        let (first_dependency, max_dependency) = match shape {
            Shape::G0 => (Dependency::Ww, Dependency::Ww),
            Shape::G1c => (Dependency::Wr, Dependency::Wr),
            Shape::Single => (Dependency::Rw, Dependency::Wr),
            Shape::Nonadjacent | Shape::G2 => (Dependency::Rw, Dependency::Rw),
        };
        let use_timelines = ordering != TxnOrdering::Data;
        let filter =
            EdgeFilter { max_dependency, use_timelines, nonadjacent_rw: shape == Shape::Nonadjacent };
        let components = graph.components(filter);
        let mut component_sizes = vec![0; components.iter().max().map_or(0, |max| *max as usize + 1)];
        components.iter().for_each(|component| component_sizes[*component as usize] += 1);
        let unvisited = StateVisit { search_id: 0, length: 0, from: 0, edge: CycleEdge::Order };
        CycleSearch {
            graph,
            first_dependency,
            filter,
            visits: vec![unvisited; components.len()],
            visited_suffixes: vec![(0, 0); graph.timelines.lines.len()],
            components,
            component_sizes,
            search_id: 0,
            goal: 0,
            queue: VecDeque::new(),
        }
    }

    /// Returns the shortest cycle of the shape, if there is one.
    fn shortest(mut self) -> Option<CycleSteps<'a>> {
        let mut shortest: Option<CycleSteps<'a>> = None;
        let first_dependency = self.first_dependency;
        for link in self.graph.links.iter().flatten().filter(|link| link.dependency == first_dependency) {
            let shorter_than = shortest.as_ref().map_or(usize::MAX, Vec::len);
            // No cycle has fewer than two edges.
            if shorter_than == 2 {
                break;
            }
            if let Some(steps) = self.cycle_through(*link, shorter_than) {
                shortest = Some(steps);
            }
        }
        shortest
    }

    /// Finds by breadth-first search the shortest cycle that starts with `link` and has fewer than `shorter_than` edges.
    fn cycle_through(&mut self, link: TxnLink<'a>, shorter_than: usize) -> Option<CycleSteps<'a>> {
        let start = self.filter.state(link.to, Some(link.dependency));
        self.goal = self.filter.state(link.from, None);
        self.search_id += 1;
        self.queue.clear();
        self.visit(self.goal, CycleEdge::Link(link), start, 1);
        while let Some(state) = self.queue.pop_front() {
            let length = self.visits[state].length + 1;
            if length >= shorter_than {
                return None;
            }
            if let Some(edge) = self.closing_edge(state, link.from) {
                return self.trace_cycle(state, edge);
            }
            if length + 1 < shorter_than {
                self.visit_successors(state, length);
            }
        }
        None
    }

    /// Returns an allowed edge from `state` to the transaction `goal`, which closes the cycle. Prefers data dependencies.
    fn closing_edge(&self, state: usize, goal: usize) -> Option<CycleEdge<'a>> {
        let txn = self.filter.txn(state);
        let closes = |link: &&TxnLink<'a>| {
            let is_adjacent_rw = self.filter.nonadjacent_rw && link.dependency == Dependency::Rw;
            link.to == goal && self.filter.allows(state, link.dependency) && !is_adjacent_rw
        };
        let link = self.graph.links[txn].iter().filter(closes).min_by_key(|link| link.dependency);
        let is_before_goal = self.filter.use_timelines && self.graph.timelines.is_before(txn, goal);
        link.map(|link| CycleEdge::Link(*link)).or(is_before_goal.then_some(CycleEdge::Order))
    }

    /// Queues the successors of the state `from`: along its links, and along its timeline.
    fn visit_successors(&mut self, from: usize, length: usize) {
        let (graph, filter, txn) = (self.graph, self.filter, self.filter.txn(from));
        for link in graph.links[txn].iter().filter(|link| filter.allows(from, link.dependency)) {
            self.visit(from, CycleEdge::Link(*link), filter.state(link.to, Some(link.dependency)), length);
        }
        if filter.use_timelines {
            for later in self.take_timeline_successors(txn) {
                self.visit(from, CycleEdge::Order, filter.state(*later, None), length);
            }
        }
    }

    /// Returns the transactions that began after `txn` ended, except those that this search has already been given.
    /// Returning all of them each time would take quadratic time.
    fn take_timeline_successors(&mut self, txn: usize) -> &'g [usize] {
        let timelines = &self.graph.timelines;
        let Some(start) = timelines.first_successor(txn) else { return &[] };
        let line = &timelines.lines[start.line];
        // A transaction that comes after the goal can lead back to the goal only through a cycle. Without such a cycle, stop there.
        let is_goal_in_cycle = self.component_sizes[self.components[self.goal] as usize] > 1;
        let mut end = match timelines.first_successor(self.filter.txn(self.goal)) {
            Some(after_goal) if after_goal.line == start.line && !is_goal_in_cycle => after_goal.index,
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

    /// Queues the state `to`, unless this search has already reached it or it cannot lead to the goal.
    fn visit(&mut self, from: usize, edge: CycleEdge<'a>, to: usize, length: usize) {
        if self.components[to] >= self.components[self.goal] && self.visits[to].search_id < self.search_id {
            self.visits[to] = StateVisit { search_id: self.search_id, length, from, edge };
            self.queue.push_back(to);
        }
    }

    /// Reconstructs the cycle by following parent pointers back from the state `last`. `None` if it contains a transaction twice.
    fn trace_cycle(&self, last: usize, closing: CycleEdge<'a>) -> Option<CycleSteps<'a>> {
        let (mut steps, mut state) = (vec![(self.filter.txn(last), closing)], last);
        for _ in 0..self.visits[last].length {
            let StateVisit { from, edge, .. } = self.visits[state];
            steps.push((self.filter.txn(from), edge));
            state = from;
        }
        steps.reverse();
        // If anti-dependencies must not be adjacent, a path can pass a transaction twice. The part in between is then a shorter
        // cycle.
        let is_repeated = |txn: usize| steps.iter().filter(|(other, _)| *other == txn).count() > 1;
        (!steps.iter().any(|(txn, _)| is_repeated(*txn))).then_some(steps)
    }
}
