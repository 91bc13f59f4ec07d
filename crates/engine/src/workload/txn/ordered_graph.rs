//! An acyclic graph that keeps a topological order while edges are added and removed.
//! This module knows no transaction.
//!
//! An edge that agrees with the order costs nothing. Any other edge moves the ancestors of its source in
//! front of its target, so the work depends on how far the order was wrong, not on the size of the graph. The
//! order is a linked list with increasing labels, after Dietz and Sleator ("Two Algorithms for Maintaining
//! Order in a List", 1987).

/// Distance between the labels of neighbours, where there is room.
const LABEL_GAP: u64 = 1 << 24;

/// An edge, with the caller's reason for it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge<C> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) cause: C,
}

/// The edges of a cycle, in order.
pub(super) type EdgeCycle<C> = Vec<Edge<C>>;

/// An acyclic graph with a topological order.
pub(super) struct OrderedGraph<C> {
    incoming: Vec<Vec<Edge<C>>>,
    /// The place of each vertex in a circular list.
    /// One more entry, with the label 0, is the head of the list.
    places: Vec<Place>,
    /// For each vertex, the last search that visited it, and the edge that leads from it towards the start of
    /// that search.
    visits: Vec<Option<(u64, Edge<C>)>>,
    search_id: u64,
    /// The number of vertices and edges that were visited so far.
    pub(super) steps: u64,
}

#[derive(Clone, Copy, Default)]
struct Place {
    label: u64,
    previous: usize,
    next: usize,
}

impl<C: Copy> OrderedGraph<C> {
    /// Creates a graph from the incoming edges of each vertex, or returns one of its cycles.
    /// The order follows `preferred`, except that the ancestors of a vertex are moved in front of it.
    pub(super) fn new(incoming: Vec<Vec<Edge<C>>>, preferred: &[usize]) -> Result<Self, EdgeCycle<C>> {
        // The order is a circular linked list. Its head is an extra entry after those of the vertices.
        let head = incoming.len();
        let mut places = vec![Place { label: 0, previous: head, next: head }; head + 1];
        let mut is_visited = vec![false; head];

        // Depth-first search, backwards.
        // Each frame holds a vertex and the number of its edges that were followed.
        let mut stack: Vec<(usize, usize)> = Vec::new();
        for root in preferred.iter().copied().chain(0..head) {
            if is_visited[root] {
                continue;
            }
            is_visited[root] = true;
            stack.push((root, 0));

            while let Some((vertex, followed)) = stack.pop() {
                let Some(edge) = incoming[vertex].get(followed) else {
                    // All ancestors are in the list, so the vertex goes to its end.
                    places[vertex].label = places[places[head].previous].label + LABEL_GAP;
                    link_before(&mut places, vertex, head);
                    continue;
                };

                stack.push((vertex, followed + 1));
                if !is_visited[edge.from] {
                    is_visited[edge.from] = true;
                    stack.push((edge.from, 0));
                } else if places[edge.from].label == 0 {
                    // A visited vertex without a label is still on the stack, so this edge closes a cycle.
                    return Err(cycle_on_stack(&incoming, &stack, edge.from));
                }
            }
        }

        let steps = incoming.iter().map(|edges| 1 + edges.len() as u64).sum();
        Ok(OrderedGraph { incoming, places, visits: vec![None; head], search_id: 0, steps })
    }

    /// Returns a number that grows along the order.
    pub(super) fn label(&self, vertex: usize) -> u64 {
        self.places[vertex].label
    }

    /// Returns the vertices that adding `edges` would move in the order, without adding the edges.
    /// These are the sources of `edges` and their ancestors, as far as they now come after the target. Fails
    /// with a shortest cycle that the edges would close, which starts with one of them. All edges must have
    /// the same target.
    pub(super) fn probe(&mut self, edges: &[Edge<C>]) -> Result<Vec<usize>, EdgeCycle<C>> {
        let Some(target) = edges.first().map(|edge| edge.to) else { return Ok(Vec::new()) };
        self.search_id += 1;

        // Breadth-first search, backwards. A vertex in front of the target cannot be reached from it.
        let mut ancestors = Vec::new();
        let mut expanded = 0;
        let mut edges_to_follow = edges;
        loop {
            self.steps += 1 + edges_to_follow.len() as u64;
            for edge in edges_to_follow {
                if edge.from == target {
                    return Err(self.trace_cycle(*edge));
                }

                let is_new = self.visits[edge.from].is_none_or(|(search_id, _)| search_id != self.search_id);
                if is_new && self.places[edge.from].label > self.places[target].label {
                    self.visits[edge.from] = Some((self.search_id, *edge));
                    ancestors.push(edge.from);
                }
            }

            let Some(vertex) = ancestors.get(expanded) else { return Ok(ancestors) };
            edges_to_follow = &self.incoming[*vertex];
            expanded += 1;
        }
    }

    /// Returns the cycle that the current search has found, starting with the edge that was probed.
    /// `from_target` is the edge out of the probed edge's target at which the backward search stopped. From
    /// its end, the edges that the search recorded lead forward to that target again.
    fn trace_cycle(&self, from_target: Edge<C>) -> EdgeCycle<C> {
        let mut cycle = vec![from_target];
        let mut vertex = from_target.to;
        while vertex != from_target.from {
            let (_, edge) = self.visits[vertex].expect("the search has visited each vertex of its path");
            cycle.push(edge);
            vertex = edge.to;
        }

        // The last edge is the probed one. Move it to the front.
        cycle.rotate_right(1);
        cycle
    }

    /// Adds `edges`, which must all have the same target, and returns the vertices that moved in the order.
    /// If the edges would close a cycle, fails with that cycle and adds nothing.
    pub(super) fn add(&mut self, edges: &[Edge<C>]) -> Result<Vec<usize>, EdgeCycle<C>> {
        let mut moved = self.probe(edges)?;
        let Some(target) = edges.first().map(|edge| edge.to) else { return Ok(moved) };
        self.incoming[target].extend_from_slice(edges);
        moved.sort_unstable_by_key(|vertex| self.label(*vertex));

        // Move the vertices directly in front of the target, keeping their order among themselves.
        let anchor = self.places[target].previous;
        for vertex in &moved {
            let Place { previous, next, .. } = self.places[*vertex];
            self.places[previous].next = next;
            self.places[next].previous = previous;
            link_before(&mut self.places, *vertex, target);
        }

        self.relabel_after(anchor, moved.len() as u64);
        Ok(moved)
    }

    /// Gives evenly spaced labels to the `count` vertices that follow `anchor` in the order.
    /// If there is too little room before the next label, further vertices are relabelled with them.
    fn relabel_after(&mut self, anchor: usize, mut count: u64) {
        let head = self.incoming.len();
        let base = self.label(anchor);
        let mut end = self.places[anchor].next;
        for _ in 0..count {
            end = self.places[end].next;
        }

        // The `count` vertices divide the labels between `anchor` and `end` into `count + 1` gaps.
        // Widen the range until each gap is at least `count + 1` wide.
        while end != head && self.label(end) - base < (count + 1).pow(2) {
            end = self.places[end].next;
            count += 1;
        }

        let gap = if end == head { LABEL_GAP } else { (self.label(end) - base) / (count + 1) };
        let mut vertex = anchor;
        for index in 1..=count {
            vertex = self.places[vertex].next;
            self.places[vertex].label = base + index * gap;
        }

        self.steps += count;
    }

    /// Removes the edges to `target` whose cause is obsolete. The order stays as it is.
    pub(super) fn remove(&mut self, target: usize, is_obsolete: impl Fn(C) -> bool) {
        self.steps += self.incoming[target].len() as u64;
        self.incoming[target].retain(|edge| !is_obsolete(edge.cause));
    }
}

/// Returns the cycle that a backward depth-first search has closed by reaching `vertex` again.
/// Each frame of `stack` holds a vertex and the number of its edges that were followed.
fn cycle_on_stack<C: Copy>(
    incoming: &[Vec<Edge<C>>],
    stack: &[(usize, usize)],
    vertex: usize,
) -> EdgeCycle<C> {
    let start = stack.iter().position(|(open, _)| *open == vertex);
    let start = start.expect("a visited vertex without a label is on the stack");
    stack[start..].iter().rev().map(|(to, followed)| incoming[*to][followed - 1]).collect()
}

/// Inserts `vertex` into the list, in front of `next`.
fn link_before(places: &mut [Place], vertex: usize, next: usize) {
    let previous = places[next].previous;
    places[next].previous = vertex;
    places[previous].next = vertex;
    places[vertex].previous = previous;
    places[vertex].next = next;
}
