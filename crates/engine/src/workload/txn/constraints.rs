//! What a consistency model demands of a history, as a graph that must stay acyclic.
//! This module searches nothing.
//!
//! Some edges are known. The others depend on the order of two versions of a key: the writer and the readers
//! of the older version come before the writer of the newer one (the polygraph of Papadimitriou, 1979). With
//! snapshots, a transaction has two vertices: it reads at its *begin* and writes at its *commit* (Cerone and
//! Gotsman, "Analysing Snapshot Isolation", 2016).

use super::evidence::{Dependency, KeyVersions, Version};
use super::graph::Graph;
use super::history::Transaction;
use super::kind::TxnOrdering;
use super::model::Isolation;
use super::ordered_graph::{Edge, EdgeCycle, OrderedGraph};

/// The constraints on the order of some transactions, which are numbered as in `graph`.
pub(super) struct Constraints<'a> {
    /// All transactions of the history.
    pub(super) txns: &'a [Transaction],
    pub(super) isolation: Isolation,
    pub(super) ordering: TxnOrdering,
    /// The dependencies that hold in every order of the versions.
    pub(super) graph: Graph<'a>,
    pub(super) keys: Vec<KeyVersions<'a>>,
}

/// An order of two versions of a key, as indexes into [`Constraints::keys`] and the key's versions.
#[derive(Clone, Copy, Debug)]
pub(super) struct VersionPair {
    pub(super) key: usize,
    pub(super) older: usize,
    pub(super) newer: usize,
}

impl VersionPair {
    pub(super) fn reversed(self) -> VersionPair {
        VersionPair { key: self.key, older: self.newer, newer: self.older }
    }
}

/// Why an edge exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EdgeCause {
    /// A transaction begins before it commits.
    SameTxn,
    /// Real time, or the order of one client.
    Timeline,
    /// A known dependency, by its index among the links of the edge's source.
    Link(usize),
    /// The order of two versions, by the number that the caller gave it.
    Pair(usize, Dependency),
}

impl<'a> Constraints<'a> {
    /// Returns the constraints among the transactions `members`, which must be sorted.
    /// The transactions are renumbered by their positions in `members`. If no order satisfies the result,
    /// none satisfies the whole.
    pub(super) fn restricted_to(&self, members: &[usize]) -> Constraints<'a> {
        let renumber = |txn: &usize| members.binary_search(txn).ok();
        let mut keys = Vec::new();
        for KeyVersions { key, versions: all } in &self.keys {
            let mut versions = Vec::new();
            for version in all {
                if let Some(writer) = renumber(&version.writer) {
                    let readers = version.readers.iter().filter_map(renumber).collect();
                    versions.push(Version { value: version.value, writer, readers });
                }
            }

            if versions.len() > 1 {
                keys.push(KeyVersions { key, versions });
            }
        }

        Constraints { graph: self.graph.subgraph(members, self.txns, self.ordering), keys, ..*self }
    }

    pub(super) fn txn_count(&self) -> usize {
        self.graph.txn_ids.len()
    }

    /// Returns the vertex at which `txn` reads. The vertex at which it writes is `txn` itself.
    fn begin(&self, txn: usize) -> usize {
        match self.isolation {
            Isolation::Serial => txn,
            Isolation::Snapshot | Isolation::Prefix => self.txn_count() + txn,
        }
    }

    /// Returns the number of vertices that belong to transactions. The positions on timelines follow them.
    fn txn_vertex_count(&self) -> usize {
        match self.isolation {
            Isolation::Serial => self.txn_count(),
            Isolation::Snapshot | Isolation::Prefix => 2 * self.txn_count(),
        }
    }

    /// Returns the transaction of a vertex, or `None` for a position on a timeline.
    pub(super) fn txn_of(&self, vertex: usize) -> Option<usize> {
        if vertex < self.txn_vertex_count() { Some(vertex % self.txn_count()) } else { None }
    }

    /// Returns the vertices that a dependency between two transactions connects.
    /// A transaction's own number is the vertex of its commit. A write or read dependency leads from a commit
    /// to a begin, and an anti-dependency from a begin to a commit.
    fn endpoints(&self, from: usize, dependency: Dependency, to: usize) -> (usize, usize) {
        match dependency {
            // Writers of the same key may overlap here, so only their commits are ordered.
            Dependency::Ww if self.isolation == Isolation::Prefix => (from, to),
            Dependency::Ww | Dependency::Wr => (from, self.begin(to)),
            Dependency::Rw => (self.begin(from), to),
        }
    }

    /// Builds the graph of the edges that hold in every order of the versions, or fails with one of its
    /// cycles.
    /// The graph's topological order starts as the order of the responses, as far as the edges allow.
    pub(super) fn known_graph(&self) -> Result<OrderedGraph<EdgeCause>, EdgeCycle<EdgeCause>> {
        let timelines = &self.graph.timelines;
        // Each position on a timeline is a vertex, with edges to its transaction and to the next position.
        // One more position ends each timeline. Transactions without a successor lead there.
        let mut line_starts = Vec::new();
        let mut vertex_count = self.txn_vertex_count();
        for line in &timelines.lines {
            line_starts.push(vertex_count);
            vertex_count += line.len() + 1;
        }

        let mut incoming = vec![Vec::new(); vertex_count];
        for (line, start) in timelines.lines.iter().zip(&line_starts) {
            for (position, txn) in (*start..).zip(line) {
                add_edge(&mut incoming, position, self.begin(*txn), EdgeCause::Timeline);
                add_edge(&mut incoming, position, position + 1, EdgeCause::Timeline);
            }
        }

        for (txn, links) in self.graph.links.iter().enumerate() {
            if self.begin(txn) != txn {
                add_edge(&mut incoming, self.begin(txn), txn, EdgeCause::SameTxn);
            }
            if let Some(successor) = timelines.first_successor(txn) {
                let position = line_starts[successor.line] + successor.index;
                add_edge(&mut incoming, txn, position, EdgeCause::Timeline);
            }
            for (index, link) in links.iter().enumerate() {
                let (from, to) = self.endpoints(txn, link.dependency, link.to);
                add_edge(&mut incoming, from, to, EdgeCause::Link(index));
            }
        }

        // A transaction's number is also the vertex of its commit.
        let mut by_response: Vec<usize> = (0..self.txn_count()).collect();
        by_response.sort_by_key(|txn| self.txns[self.graph.txn_ids[*txn]].completed);
        OrderedGraph::new(incoming, &by_response)
    }

    /// Returns the older and the newer version of `pair`.
    pub(super) fn versions(&self, pair: VersionPair) -> (&Version<'a>, &Version<'a>) {
        let versions = &self.keys[pair.key].versions;
        (&versions[pair.older], &versions[pair.newer])
    }

    /// Returns the edges that `pair` implies, in two groups that each have one target vertex.
    /// The first group is the write dependency between the two writers. The second has the anti-dependencies
    /// from the readers of the older version to the newer writer. `id` becomes part of each edge's cause.
    pub(super) fn edges(&self, pair: VersionPair, id: usize) -> [Vec<Edge<EdgeCause>>; 2] {
        let (older, newer) = self.versions(pair);
        let (from, to) = self.endpoints(older.writer, Dependency::Ww, newer.writer);
        let write_edge = Edge { from, to, cause: EdgeCause::Pair(id, Dependency::Ww) };

        let mut read_edges = Vec::new();
        for &reader in &older.readers {
            if reader != newer.writer {
                let (from, to) = self.endpoints(reader, Dependency::Rw, newer.writer);
                read_edges.push(Edge { from, to, cause: EdgeCause::Pair(id, Dependency::Rw) });
            }
        }
        [vec![write_edge], read_edges]
    }

    /// Returns whether the order of `graph` agrees with all edges of `pair`.
    pub(super) fn is_satisfied(&self, pair: VersionPair, graph: &OrderedGraph<EdgeCause>) -> bool {
        let (older, newer) = self.versions(pair);
        let agrees = |txn: usize, dependency| {
            let (from, to) = self.endpoints(txn, dependency, newer.writer);
            graph.label(from) <= graph.label(to)
        };
        agrees(older.writer, Dependency::Ww) && older.readers.iter().all(|txn| agrees(*txn, Dependency::Rw))
    }

    /// Returns how many vertices the edges of `pair` would move in the order of `graph`, without adding the
    /// edges.
    /// Fails with the cycle that they would close. `id` becomes part of the cause of each new edge.
    ///
    /// The write edge and the anti-dependencies can be tried separately. A cycle through both passes the
    /// newer writer's begin and its commit. An edge joins those two, so the write edge alone closes a cycle.
    pub(super) fn probe(
        &self,
        (pair, id): (VersionPair, usize),
        graph: &mut OrderedGraph<EdgeCause>,
    ) -> Result<usize, EdgeCycle<EdgeCause>> {
        let [write, reads] = self.edges(pair, id);
        Ok(graph.probe(&write)?.len() + graph.probe(&reads)?.len())
    }
}

/// Adds an edge to the lists of the incoming edges of each vertex.
fn add_edge(incoming: &mut [Vec<Edge<EdgeCause>>], from: usize, to: usize, cause: EdgeCause) {
    incoming[to].push(Edge { from, to, cause });
}
