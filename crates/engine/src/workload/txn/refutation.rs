//! Explains why transactions fit into no order: reduces them to a few, derives the order of their versions
//! step by step, and shows the cycle that results. This module is used only after the search has proved that
//! there is no order.

use std::collections::BTreeSet;

use super::constraints::{Constraints, EdgeCause, VersionPair};
use super::cycle::CycleEdge;
use super::evidence::{Anomaly, Dependency, InElle, TxnLink};
use super::findings::{describe_edge, describe_step, label_txns, to_edges, txn_name, witnesses};
use super::kind::{Kind, Shape, TxnOrdering};
use super::model::Isolation;
use super::ordered_graph::{Edge, EdgeCycle};
use super::search::{NoOrder, find_order};
use crate::workload::evidence::CycleProof;

/// Maximum number of steps for reducing the transactions, and again for deriving the cycle.
const EXPLANATION_STEPS: u64 = 5_000_000;

/// Maximum number of transactions that a description without a cycle names.
const MAX_NAMED_TXNS: usize = 12;

/// An order of two versions, on the way to a cycle.
struct Lemma {
    pair: VersionPair,
    /// The cycle that the reverse order would close.
    /// `None` if the order is only one of two cases that both end in a cycle.
    otherwise: Option<EdgeCycle<EdgeCause>>,
}

/// A cycle, and the orders of versions that it may use. The edges of a lemma carry its index.
struct Refutation {
    lemmas: Vec<Lemma>,
    cycle: EdgeCycle<EdgeCause>,
}

/// The parts of [`Kind::Cycle`].
type CycleKind = (TxnOrdering, Shape);

/// A transaction of a cycle, with its edge to the next one.
type CycleStep<'a> = (usize, CycleEdge<'a>);

/// Returns the anomaly for `constraints`, which no order satisfies.
/// `write_verb` names a write: "wrote" or "appended".
pub(super) fn explain(constraints: Constraints<'_>, write_verb: &str) -> Anomaly {
    let constraints = reduce(constraints);
    let Some(refutation) = refute(&constraints) else { return anomaly_without_cycle(&constraints) };

    let ((ordering, shape), premises) = refutation.describe_lemmas(&constraints, write_verb);
    let steps = steps_of(&constraints, &refutation.lemmas, None, &refutation.cycle);
    let edges = to_edges(constraints.txns, &steps, constraints.ordering, write_verb);

    let txns = constraints.graph.txn_ids.clone();
    let mut description = vec![describe_no_order(&label_txns(constraints.txns, &txns))];
    description.extend_from_slice(&premises);
    description.extend(edges.iter().map(describe_step));

    Anomaly {
        kind: Kind::Cycle(ordering, shape),
        txns,
        description,
        in_elle: InElle::Missed,
        witnesses: witnesses(&steps),
        cycle: Some(CycleProof { operations: Vec::new(), edges, premises }),
    }
}

/// Returns an anomaly that only names the transactions, because deriving a cycle took too many steps.
fn anomaly_without_cycle(constraints: &Constraints<'_>) -> Anomaly {
    let txns = constraints.graph.txn_ids.clone();
    let mut labels = label_txns(constraints.txns, &txns);
    if labels.len() > MAX_NAMED_TXNS {
        labels.truncate(MAX_NAMED_TXNS);
        labels.push(format!("and {} more", txns.len() - MAX_NAMED_TXNS));
    }

    let (ordering, shape) = mildest_kind(constraints);
    Anomaly {
        kind: Kind::Cycle(ordering, shape),
        txns,
        description: vec![describe_no_order(&labels)],
        in_elle: InElle::Missed,
        witnesses: Vec::new(),
        cycle: None,
    }
}

fn describe_no_order(labels: &[String]) -> String {
    format!("these transactions fit into no order: {}", labels.join(", "))
}

/// Shrinks `constraints` to fewer transactions that still fit into no order.
/// Tries to remove blocks of consecutive transactions, and halves the block length down to 1. Removes nothing
/// more once `EXPLANATION_STEPS` steps are spent.
fn reduce(mut constraints: Constraints<'_>) -> Constraints<'_> {
    let mut budget = EXPLANATION_STEPS;
    let mut length = constraints.txn_count();
    while length > 1 {
        length = length.div_ceil(2);
        let mut start = 0;
        while start < constraints.txn_count() && budget > 0 {
            let rest: Vec<usize> = (0..start).chain(start + length..constraints.txn_count()).collect();
            let smaller = constraints.restricted_to(&rest);
            match find_order(&smaller, &mut budget) {
                Err(NoOrder::Impossible(_)) => constraints = smaller,
                Ok(()) | Err(NoOrder::Undecided) => start += length,
            }
        }
    }
    constraints
}

/// Derives the order of pairs of versions, one lemma at a time, until a cycle appears.
/// A pair gets its order when the reverse order would close a cycle. If both orders of a pair would close
/// one, the refutation is complete. Returns `None` if it finds no cycle within the limit of steps.
fn refute(constraints: &Constraints<'_>) -> Option<Refutation> {
    let mut lemmas = Vec::new();
    let mut graph = match constraints.known_graph() {
        Ok(graph) => graph,
        Err(cycle) => return Some(Refutation { lemmas, cycle }),
    };

    let mut open = list_version_pairs(constraints)?;
    // After a round in which no order could be derived, the next round assumes one.
    let mut may_assume = false;
    while !open.is_empty() {
        let lemma_count = lemmas.len();
        for pair in std::mem::take(&mut open) {
            if graph.steps > EXPLANATION_STEPS {
                return None;
            }

            let id = lemmas.len();
            let forward_cycle = constraints.probe((pair, id), &mut graph).err();
            let backward_cycle = constraints.probe((pair.reversed(), id), &mut graph).err();
            // A lemma's `otherwise` is the cycle that rules out the reverse order. An assumption has none.
            let lemma = match (forward_cycle, backward_cycle) {
                (None, None) if may_assume => {
                    may_assume = false;
                    Lemma { pair, otherwise: None }
                }
                (None, None) => {
                    open.push(pair);
                    continue;
                }
                (None, otherwise) => Lemma { pair, otherwise },
                (otherwise, None) => Lemma { pair: pair.reversed(), otherwise },
                (Some(forward), Some(backward)) => {
                    return Some(conclude(constraints, lemmas, pair, forward, backward));
                }
            };

            for edges in constraints.edges(lemma.pair, id) {
                graph.add(&edges).expect("the edges were probed");
            }
            lemmas.push(lemma);
        }

        may_assume = lemmas.len() == lemma_count;
    }
    None
}

/// Returns all pairs of versions of the same key, or `None` if there are too many.
fn list_version_pairs(constraints: &Constraints<'_>) -> Option<Vec<VersionPair>> {
    let mut pairs = Vec::new();
    for (key, known) in constraints.keys.iter().enumerate() {
        for newer in 0..known.versions.len() {
            pairs.extend((0..newer).map(|older| VersionPair { key, older, newer }));
            if pairs.len() as u64 > EXPLANATION_STEPS {
                return None;
            }
        }
    }
    Some(pairs)
}

/// Completes a refutation with a pair of versions that closes a cycle in either order.
/// `forward` is the cycle of `pair`, and `backward` that of its reverse. The store probably chose the order
/// with the milder cycle, so that order becomes the last lemma, and its cycle that of the refutation. The
/// worse cycle is the lemma's reason against the other order.
fn conclude(
    constraints: &Constraints<'_>,
    mut lemmas: Vec<Lemma>,
    pair: VersionPair,
    forward: EdgeCycle<EdgeCause>,
    backward: EdgeCycle<EdgeCause>,
) -> Refutation {
    let forward_steps = steps_of(constraints, &lemmas, Some(pair), &forward);
    let backward_steps = steps_of(constraints, &lemmas, Some(pair.reversed()), &backward);

    // Worse kinds sort first.
    if kind_of(constraints, &backward_steps) <= kind_of(constraints, &forward_steps) {
        lemmas.push(Lemma { pair, otherwise: Some(backward) });
        Refutation { lemmas, cycle: forward }
    } else {
        lemmas.push(Lemma { pair: pair.reversed(), otherwise: Some(forward) });
        Refutation { lemmas, cycle: backward }
    }
}

impl Refutation {
    /// Returns the kind of the refutation, and a sentence for each lemma that its cycle needs.
    /// The refutation proves only that one of its cycles occurred, so its kind is the mildest among them.
    fn describe_lemmas(&self, constraints: &Constraints<'_>, write_verb: &str) -> (CycleKind, Vec<String>) {
        let last_steps = steps_of(constraints, &self.lemmas, None, &self.cycle);
        let mut kind = kind_of(constraints, &last_steps);
        let mut lines = Vec::new();
        for id in self.used_lemmas() {
            let Lemma { pair, otherwise } = &self.lemmas[id];
            let (older, newer) = constraints.versions(*pair);
            let key = constraints.keys[pair.key].key;
            let first = txn_name(older.writer);
            let second = txn_name(newer.writer);
            let claim = format!(
                "{first} {write_verb} {} to key {key} before {second} {write_verb} {}",
                older.value, newer.value
            );

            let Some(cycle) = otherwise else {
                // The cycle of the other order was not derived, so it may be of any forbidden kind.
                kind = mildest_kind(constraints);
                lines.push(format!("suppose that {claim}; the other order ends in a cycle, too"));
                continue;
            };

            let steps = steps_of(constraints, &self.lemmas[..id], Some(pair.reversed()), cycle);
            kind = milder(kind, kind_of(constraints, &steps));

            // The cycle starts with an edge of the reverse order: from the writer of the newer version, or
            // from one of its readers, to the writer of the older one.
            let (source_txn, _) = steps[0];
            let source = txn_name(source_txn);
            let role =
                if source == second { String::new() } else { format!(", which read {},", newer.value) };
            let reasons = describe_way_back(constraints, &steps, write_verb);
            lines.push(format!("{claim}: otherwise {source}{role} would come before {first}, but {reasons}"));
        }
        (kind, lines)
    }

    /// Returns the lemmas that the cycle needs, directly or through other lemmas.
    fn used_lemmas(&self) -> BTreeSet<usize> {
        let mut used = BTreeSet::new();
        let mut cycles = vec![&self.cycle];
        while let Some(cycle) = cycles.pop() {
            for edge in cycle {
                if let EdgeCause::Pair(id, _) = edge.cause
                    && used.insert(id)
                {
                    cycles.extend(&self.lemmas[id].otherwise);
                }
            }
        }
        used
    }
}

/// Explains all edges of a cycle but the first.
fn describe_way_back(constraints: &Constraints<'_>, steps: &[CycleStep<'_>], write_verb: &str) -> String {
    let mut reasons = Vec::new();
    for (index, (from, edge)) in steps.iter().enumerate().skip(1) {
        let (to, _) = steps[(index + 1) % steps.len()];
        let from = txn_name(*from);
        let to = txn_name(to);
        reasons.push(describe_edge(constraints.txns, edge, constraints.ordering, (&from, &to), write_verb));
    }
    reasons.join("; ")
}

/// Translates a cycle of vertices into one of transactions.
/// Edges within a transaction and from positions on timelines are dropped. An edge that comes from an order
/// of two versions carries the index of its lemma. If `lemmas` has no such index, the edge belongs to
/// `tried`, the pair that was being probed.
fn steps_of<'a>(
    constraints: &Constraints<'a>,
    lemmas: &[Lemma],
    tried: Option<VersionPair>,
    cycle: &[Edge<EdgeCause>],
) -> Vec<CycleStep<'a>> {
    let mut steps = Vec::new();
    for edge in cycle {
        let Some(txn) = constraints.txn_of(edge.from) else { continue };
        match edge.cause {
            EdgeCause::SameTxn => {}
            EdgeCause::Timeline => steps.push((txn, CycleEdge::Order)),
            EdgeCause::Link(index) => steps.push((txn, CycleEdge::Link(constraints.graph.links[txn][index]))),
            EdgeCause::Pair(id, dependency) => {
                let pair = lemmas.get(id).map(|lemma| lemma.pair).or(tried).expect("each edge has its pair");
                let (older, newer) = constraints.versions(pair);
                let key = constraints.keys[pair.key].key;
                let link =
                    TxnLink::new((txn, newer.writer), dependency, key, (Some(older.value), newer.value));
                steps.push((txn, CycleEdge::Link(link)));
            }
        }
    }
    steps
}

/// Returns the ordering and the shape of a cycle.
/// The shape follows from the number of anti-dependencies, and from whether two are adjacent. The ordering is
/// `Data` unless the cycle has an edge of a timeline.
fn kind_of(constraints: &Constraints<'_>, steps: &[CycleStep<'_>]) -> CycleKind {
    // `None` stands for an edge of a timeline.
    let mut dependencies = Vec::new();
    for (_, edge) in steps {
        match edge {
            CycleEdge::Link(link) => dependencies.push(Some(link.dependency)),
            CycleEdge::Order => dependencies.push(None),
        }
    }

    let is_rw = |index: usize| dependencies[index % steps.len()] == Some(Dependency::Rw);
    let rw_count = (0..steps.len()).filter(|index| is_rw(*index)).count();
    let has_adjacent_rw = (0..steps.len()).any(|index| is_rw(index) && is_rw(index + 1));
    let shape = match rw_count {
        0 if dependencies.contains(&Some(Dependency::Wr)) => Shape::G1c,
        0 => Shape::G0,
        1 => Shape::Single,
        _ if has_adjacent_rw => Shape::G2,
        _ => Shape::Nonadjacent,
    };

    let ordering = if dependencies.contains(&None) { constraints.ordering } else { TxnOrdering::Data };
    (ordering, shape)
}

/// Returns the milder of the two orderings, with the milder of the two shapes. Milder ones sort later.
fn milder((ordering, shape): CycleKind, (other_ordering, other_shape): CycleKind) -> CycleKind {
    (ordering.max(other_ordering), shape.max(other_shape))
}

/// Returns the mildest kind of cycle that the constraints forbid.
fn mildest_kind(constraints: &Constraints<'_>) -> CycleKind {
    match constraints.isolation {
        Isolation::Serial => (constraints.ordering, Shape::G2),
        Isolation::Snapshot | Isolation::Prefix => (constraints.ordering, Shape::Nonadjacent),
    }
}
