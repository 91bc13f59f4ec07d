//! Explains why transactions fit into no order: reduces them to a few, derives the order of their versions
//! step by step, and shows the cycle that results. This module is used only after the search has proved that
//! there is no order.

use std::collections::BTreeSet;

use super::constraints::{Constraints, EdgeCause, VersionPair};
use super::cycle::CycleEdge;
use super::evidence::{Anomaly, Dependency, InElle, TxnLink};
use super::findings::{describe_edge, describe_step, to_edges, witnesses};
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
    let txns = constraints.graph.txn_ids.clone();
    let label = |(index, txn): (usize, &usize)| format!("T{} ({})", index + 1, constraints.txns[*txn]);
    let mut labels: Vec<String> = txns.iter().enumerate().map(label).collect();
    let ((ordering, shape), cycle, witnesses) = match refute(&constraints) {
        Some(refutation) => {
            let (kind, premises) = refutation.describe_lemmas(&constraints, write_verb);
            let steps = steps_of(&constraints, &refutation.lemmas, None, &refutation.cycle);
            let edges = to_edges(constraints.txns, &steps, constraints.ordering, write_verb);
            (kind, Some(CycleProof { operations: Vec::new(), edges, premises }), witnesses(&steps))
        }
        None => (mildest_kind(&constraints), None, Vec::new()),
    };

    if cycle.is_none() && labels.len() > MAX_NAMED_TXNS {
        labels.truncate(MAX_NAMED_TXNS);
        labels.push(format!("and {} more", txns.len() - MAX_NAMED_TXNS));
    }

    let mut description = vec![format!("these transactions fit into no order: {}", labels.join(", "))];
    if let Some(CycleProof { edges, premises, .. }) = &cycle {
        description.extend(premises.iter().cloned().chain(edges.iter().map(describe_step)));
    }

    Anomaly {
        kind: Kind::Cycle(ordering, shape),
        txns,
        description,
        in_elle: InElle::Missed,
        witnesses,
        cycle,
    }
}

/// Removes transactions as long as the rest fit into no order: first halves, at last single ones.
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

/// Derives the order of all pairs of versions, until a cycle appears.
/// Returns `None` if that takes too many steps.
fn refute(constraints: &Constraints<'_>) -> Option<Refutation> {
    let mut lemmas = Vec::new();
    let mut open = Vec::new();
    let mut graph = match constraints.known_graph() {
        Ok(graph) => graph,
        Err(cycle) => return Some(Refutation { lemmas, cycle }),
    };

    for (key, known) in constraints.keys.iter().enumerate() {
        for newer in 0..known.versions.len() {
            open.extend((0..newer).map(|older| VersionPair { key, older, newer }));
            if open.len() as u64 > EXPLANATION_STEPS {
                return None;
            }
        }
    }

    let mut may_assume = false;
    while !open.is_empty() {
        let lemma_count = lemmas.len();
        for pair in std::mem::take(&mut open) {
            if graph.steps > EXPLANATION_STEPS {
                return None;
            }

            let id = lemmas.len();
            let mut cycle_of = |pair| constraints.probe((pair, id), &mut graph).err();
            let lemma = match (cycle_of(pair), cycle_of(pair.reversed())) {
                (None, None) if std::mem::take(&mut may_assume) => Lemma { pair, otherwise: None },
                (None, None) => {
                    open.push(pair);
                    continue;
                }
                (None, otherwise) => Lemma { pair, otherwise },
                (otherwise, None) => Lemma { pair: pair.reversed(), otherwise },
                (Some(forward), Some(backward)) => {
                    // The more blatant cycle rules its order out.
                    // The other one is what the store probably did.
                    let kind = |cycle, pair| {
                        kind_of(constraints, &steps_of(constraints, &lemmas, Some(pair), cycle))
                    };

                    let (pair, cycle, otherwise) = if kind(&backward, pair.reversed()) <= kind(&forward, pair)
                    {
                        (pair, forward, backward)
                    } else {
                        (pair.reversed(), backward, forward)
                    };

                    lemmas.push(Lemma { pair, otherwise: Some(otherwise) });
                    return Some(Refutation { lemmas, cycle });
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

impl Refutation {
    /// Returns the mildest kind among the cycles that are used, and a sentence for each lemma that is used.
    fn describe_lemmas(&self, constraints: &Constraints<'_>, write_verb: &str) -> (CycleKind, Vec<String>) {
        let name = |txn: usize| format!("T{}", txn + 1);
        let reason = |steps: &[CycleStep<'_>], index: usize| {
            let (from, edge) = &steps[index];
            let (to, _) = &steps[(index + 1) % steps.len()];
            describe_edge(
                constraints.txns,
                edge,
                constraints.ordering,
                (&name(*from), &name(*to)),
                write_verb,
            )
        };

        let last_steps = steps_of(constraints, &self.lemmas, None, &self.cycle);
        let mut kind = kind_of(constraints, &last_steps);
        let mut lines = Vec::new();
        for id in self.used_lemmas() {
            let Lemma { pair, otherwise } = &self.lemmas[id];
            let (older, newer) = constraints.versions(*pair);
            let key = constraints.keys[pair.key].key;
            let first = name(older.writer);
            let second = name(newer.writer);
            let claim = format!(
                "{first} {write_verb} {} to key {key} before {second} {write_verb} {}",
                older.value, newer.value
            );
            let Some(cycle) = otherwise else {
                kind = mildest_kind(constraints);
                lines.push(format!("suppose that {claim}; the other order ends in a cycle, too"));
                continue;
            };

            let steps = steps_of(constraints, &self.lemmas[..id], Some(pair.reversed()), cycle);
            kind = milder(kind, kind_of(constraints, &steps));
            let source = name(steps[0].0);
            let role =
                if source == second { String::new() } else { format!(", which read {},", newer.value) };
            let reasons: Vec<String> = (1..steps.len()).map(|index| reason(&steps, index)).collect();
            let reasons = reasons.join("; ");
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

/// Translates a cycle of vertices into one of transactions.
/// An edge that belongs to none of the `lemmas` belongs to `tried`.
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

/// Classifies a cycle.
fn kind_of(constraints: &Constraints<'_>, steps: &[CycleStep<'_>]) -> CycleKind {
    let dependency = |index: usize| match steps[index % steps.len()] {
        (_, CycleEdge::Link(link)) => Some(link.dependency),
        (_, CycleEdge::Order) => None,
    };
    let count = |wanted| (0..steps.len()).filter(|index| dependency(*index) == wanted).count();
    let is_rw = |index| dependency(index) == Some(Dependency::Rw);
    let shape = match count(Some(Dependency::Rw)) {
        0 if count(Some(Dependency::Wr)) == 0 => Shape::G0,
        0 => Shape::G1c,
        1 => Shape::Single,
        _ if (0..steps.len()).any(|index| is_rw(index) && is_rw(index + 1)) => Shape::G2,
        _ => Shape::Nonadjacent,
    };

    (if count(None) == 0 { TxnOrdering::Data } else { constraints.ordering }, shape)
}

/// Returns the worst kind that is at most as bad as both.
fn milder(a: CycleKind, b: CycleKind) -> CycleKind {
    (a.0.max(b.0), a.1.max(b.1))
}

/// Returns the mildest kind of cycle that the constraints forbid.
fn mildest_kind(constraints: &Constraints<'_>) -> CycleKind {
    match constraints.isolation {
        Isolation::Serial => (constraints.ordering, Shape::G2),
        Isolation::Snapshot | Isolation::Prefix => (constraints.ordering, Shape::Nonadjacent),
    }
}
