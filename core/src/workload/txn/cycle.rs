//! Finds dependency cycles: transactions that each had to come before the next. Returns a shortest cycle of each kind.
//!
//! The worst kinds are searched first, and kinds that follow from a found cycle are skipped. This module knows no key and no
//! consistency model.

use std::collections::VecDeque;

use super::evidence::{Dependency, TxnLink};
use super::graph::{EdgeFilter, Graph};
use super::kind::{Kind, Shape, TxnOrdering};

/// A dependency cycle. Each transaction has the reason why it came before the next one. The last transaction came before the first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Cycle<'a> {
    pub(super) kind: Kind,
    pub(super) steps: Vec<(usize, CycleEdge<'a>)>,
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

/// A search for cycles of one shape. Each search starts with a dependency that the shape requires.
struct CycleSearch<'g, 'a> {
    graph: &'g Graph<'a>,
    first_dependency: Dependency,
    /// Which dependencies may follow the first one.
    filter: EdgeFilter,
    components: Vec<u32>,
    /// Number of search states in each strongly connected component.
    sizes: Vec<u32>,
    /// For each search state the last search that reached it, after how many dependencies, and from which state.
    visits: Vec<StateVisit<'a>>,
    /// For each timeline: the last search that used it, and the index from which that search has visited all its transactions.
    swept: Vec<(usize, usize)>,
    search_id: usize,
}

#[derive(Clone, Copy)]
struct StateVisit<'a> {
    search: usize,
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
        let filter = EdgeFilter {
            max_dependency,
            use_timelines: ordering != TxnOrdering::Data,
            nonadjacent_rw: shape == Shape::Nonadjacent,
        };
        let components = graph.components(filter);
        let mut sizes = vec![0; components.iter().max().map_or(0, |max| *max as usize + 1)];
        components.iter().for_each(|component| sizes[*component as usize] += 1);
        let unvisited = StateVisit { search: 0, length: 0, from: 0, edge: CycleEdge::Order };
        CycleSearch {
            graph,
            first_dependency,
            filter,
            visits: vec![unvisited; components.len()],
            swept: vec![(0, 0); graph.timelines.lines.len()],
            components,
            sizes,
            search_id: 0,
        }
    }

    /// Returns a shortest cycle of this shape.
    fn shortest(mut self) -> Option<CycleSteps<'a>> {
        let mut shortest: Option<CycleSteps<'a>> = None;
        let first = self.first_dependency;
        for link in self.graph.links.iter().flatten().filter(|link| link.dependency == first) {
            let shorter_than = shortest.as_ref().map_or(usize::MAX, Vec::len);
            if shorter_than == 2 {
                break;
            }
            if let Some(steps) = self.cycle_through(*link, shorter_than) {
                shortest = Some(steps);
            }
        }
        shortest
    }

    /// Returns the shortest path from the end of a link back to its beginning, together with the link, if it has fewer than
    /// `shorter_than` steps.
    fn cycle_through(&mut self, link: TxnLink<'a>, shorter_than: usize) -> Option<CycleSteps<'a>> {
        let (start, goal) =
            (self.filter.state(link.to, Some(link.dependency)), self.filter.state(link.from, None));
        if self.components[start] < self.components[goal] {
            return None;
        }
        self.search_id += 1;
        self.mark_visited(
            start,
            StateVisit { search: 0, length: 1, from: start, edge: CycleEdge::Link(link) },
        );
        let mut queue = VecDeque::from([start]);
        while let Some(state) = queue.pop_front() {
            let length = self.visits[state].length + 1;
            if length >= shorter_than {
                return None;
            }
            if let Some(edge) = self.closing_edge(state, link.from) {
                return self.trace_cycle(link, start, state, edge);
            }
            if length + 1 < shorter_than {
                self.expand(state, goal, length, &mut queue);
            }
        }
        None
    }

    /// Returns why the transaction of a search state comes before the first transaction of the cycle, or `None` if it does not.
    fn closing_edge(&self, state: usize, goal: usize) -> Option<CycleEdge<'a>> {
        let txn = self.filter.txn(state);
        let closes = |link: &&TxnLink<'a>| {
            let is_adjacent_rw = self.filter.nonadjacent_rw && link.dependency == Dependency::Rw;
            link.to == goal && self.filter.allows(state, link.dependency) && !is_adjacent_rw
        };
        let link = self.graph.links[txn].iter().filter(closes).min_by_key(|link| link.dependency);
        let by_order = self.filter.use_timelines && self.graph.timelines.is_before(txn, goal);
        link.map(|link| CycleEdge::Link(*link)).or(by_order.then_some(CycleEdge::Order))
    }

    /// Queues the successors of the state `from`: along its links, and along its timeline.
    fn expand(&mut self, from: usize, goal: usize, length: usize, queue: &mut VecDeque<usize>) {
        let (graph, filter, txn) = (self.graph, self.filter, self.filter.txn(from));
        for link in graph.links[txn].iter().filter(|link| filter.allows(from, link.dependency)) {
            let to = filter.state(link.to, Some(link.dependency));
            self.enqueue(
                to,
                goal,
                StateVisit { search: 0, length, from, edge: CycleEdge::Link(*link) },
                queue,
            );
        }
        let Some(start) = graph.timelines.first_successor(txn).filter(|_| filter.use_timelines) else {
            return;
        };
        let line = &graph.timelines.lines[start.line];
        // If a transaction that comes after `goal` on the line led back to `goal`, `goal` would be in a cycle. So if `goal` is in no cycle,
        // the search skips these transactions.
        let in_cycle = self.sizes[self.components[goal] as usize] > 1;
        let end = graph
            .timelines
            .first_successor(filter.txn(goal))
            .filter(|end| end.line == start.line && !in_cycle);
        let end = end.map_or(line.len(), |end| end.index);
        let swept = &mut self.swept[start.line];
        let end = if swept.0 == self.search_id { end.min(swept.1) } else { end };
        if start.index < end {
            *swept = (self.search_id, start.index);
            for txn in &line[start.index..end] {
                let to = filter.state(*txn, None);
                self.enqueue(to, goal, StateVisit { search: 0, length, from, edge: CycleEdge::Order }, queue);
            }
        }
    }

    /// Queues a state that this search has not reached yet, if it can lead to the goal.
    fn enqueue(&mut self, to: usize, goal: usize, visit: StateVisit<'a>, queue: &mut VecDeque<usize>) {
        if self.visits[to].search < self.search_id && self.components[to] >= self.components[goal] {
            self.mark_visited(to, visit);
            queue.push_back(to);
        }
    }

    fn mark_visited(&mut self, state: usize, visit: StateVisit<'a>) {
        self.visits[state] = StateVisit { search: self.search_id, ..visit };
    }

    /// Returns the cycle, starting with its first link. `None` if it contains a transaction twice.
    fn trace_cycle(
        &self,
        link: TxnLink<'a>,
        start: usize,
        last: usize,
        closing: CycleEdge<'a>,
    ) -> Option<CycleSteps<'a>> {
        let (mut steps, mut state) = (vec![(self.filter.txn(last), closing)], last);
        while state != start {
            let StateVisit { from, edge, .. } = self.visits[state];
            steps.push((self.filter.txn(from), edge));
            state = from;
        }
        steps.push((link.from, CycleEdge::Link(link)));
        steps.reverse();
        // If anti-dependencies must not be adjacent, a path can pass a transaction twice. The part in between is then a shorter
        // cycle.
        let is_repeated = |txn: usize| steps.iter().filter(|(other, _)| *other == txn).count() > 1;
        (!steps.iter().any(|(txn, _)| is_repeated(*txn))).then_some(steps)
    }
}
