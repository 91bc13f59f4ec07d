//! Collects all anomalies of a history, with and without cycles, and describes each in sentences.
//! It computes no verdict.

use super::cycle::{Cycle, CycleEdge, find_cycles};
use super::evidence::{Anomaly, Dependency, Evidence, InElle, OrderProof, TxnLink, Witness};
use super::graph::Graph;
use super::history::Transaction;
use super::kind::{Kind, Shape, TxnOrdering};
use super::model::Model;
use crate::workload::evidence::{CycleProof, DependencyEdge, DependencyKind};

/// All anomalies of a history.
pub(super) struct TxnFindings {
    /// Worst kinds first; within a kind, those with the fewest transactions first.
    pub(super) anomalies: Vec<Anomaly>,
    /// Whether the dependency graph has no edges.
    pub(super) is_graph_empty: bool,
}

impl TxnFindings {
    /// Builds the dependency graph, finds its cycles, and adds them to the anomalies in `evidence`.
    /// `write_verb` names a write in descriptions: "wrote" or "appended".
    pub(super) fn new(
        txns: &[Transaction],
        ordering: TxnOrdering,
        evidence: Evidence<'_>,
        write_verb: &str,
    ) -> TxnFindings {
        let graph = Graph::new(txns, &evidence.links, ordering);
        let mut anomalies = evidence.anomalies;
        for component in graph.cyclic_components(txns, ordering) {
            for cycle in find_cycles(&component, ordering) {
                anomalies.push(cycle_anomaly(txns, &graph, &cycle, ordering, write_verb));
            }
        }

        for witness in anomalies.iter_mut().flat_map(|anomaly| &mut anomaly.witnesses) {
            witness.resolve_contradiction(&evidence.order_sources);
        }

        anomalies.sort_by_key(|anomaly| (anomaly.kind, anomaly.txns.len()));
        let has_link = !evidence.links.is_empty() || evidence.has_self_link;
        TxnFindings { anomalies, is_graph_empty: !has_link && !graph.timelines.has_edges() }
    }

    /// Returns the anomalies that Elle reports, or that make it crash.
    pub(super) fn seen_by_elle(&self) -> TxnFindings {
        let reported = self.anomalies.iter().filter(|anomaly| anomaly.in_elle != InElle::Missed);
        TxnFindings { anomalies: reported.cloned().collect(), is_graph_empty: self.is_graph_empty }
    }

    /// Returns the anomalies that at least one of these models forbids.
    pub(super) fn forbidden(&self, models: &[Model]) -> Vec<&Anomaly> {
        let mut forbidden = Vec::new();
        for anomaly in &self.anomalies {
            if models.iter().any(|model| model.forbids(anomaly.kind)) {
                forbidden.push(anomaly);
            }
        }
        forbidden
    }

    /// Returns the anomalies that fail the strict verdict: invented values, mismatched responses, and
    /// whatever `models` forbid.
    pub(super) fn violations(&self, models: &[Model]) -> Vec<&Anomaly> {
        let mut violations: Vec<&Anomaly> = self.anomalies.iter().collect();
        violations.retain(|anomaly| matches!(anomaly.kind, Kind::OtherSteps | Kind::Invented));
        violations.extend(self.forbidden(models));
        violations
    }
}

/// Returns the anomaly of a cycle in `graph`, with its description and its proof.
fn cycle_anomaly(
    txns: &[Transaction],
    graph: &Graph<'_>,
    cycle: &Cycle<'_>,
    ordering: TxnOrdering,
    write_verb: &str,
) -> Anomaly {
    let members: Vec<usize> = cycle.steps.iter().map(|(txn, _)| *txn).collect();
    // A proof refers to each transaction by its position in the cycle.
    let steps: Vec<_> = cycle.steps.iter().map(|(_, edge)| *edge).enumerate().collect();
    let edges = to_edges(txns, &steps, ordering, write_verb);
    Anomaly {
        kind: cycle.kind,
        description: describe_cycle(txns, &members, &edges),
        txns: members,
        witnesses: witnesses(&steps),
        cycle: Some(CycleProof { operations: Vec::new(), edges, premises: Vec::new() }),
        in_elle: cycle_in_elle(graph, cycle),
    }
}

/// Returns how Elle would report the cycle: under its kind, or only as an unclassified cycle.
///
/// Elle ignores a real-time edge if a data dependency connects the same two transactions.
/// A cycle with such an edge then lacks the kind that Elle searched for, so Elle leaves it unclassified.
/// Cycles of the shape G1c always count as reported.
fn cycle_in_elle(graph: &Graph<'_>, cycle: &Cycle<'_>) -> InElle {
    match cycle.kind {
        Kind::Cycle(TxnOrdering::Realtime, shape)
            if shape != Shape::G1c && has_ignored_edge(graph, cycle) =>
        {
            InElle::UnclassifiedCycle
        }
        _ => InElle::Reported,
    }
}

/// Returns whether the cycle has an edge of a timeline between two transactions that a data dependency
/// connects, too.
fn has_ignored_edge(graph: &Graph<'_>, cycle: &Cycle<'_>) -> bool {
    for (index, (txn, edge)) in cycle.steps.iter().enumerate() {
        let (next, _) = cycle.steps[(index + 1) % cycle.steps.len()];
        if matches!(edge, CycleEdge::Order) && graph.links[*txn].iter().any(|link| link.to == next) {
            return true;
        }
    }
    false
}

/// Returns the name of the transaction at this position of a proof: "T1" for the first.
pub(super) fn txn_name(position: usize) -> String {
    format!("T{}", position + 1)
}

/// Returns the name of each of `members`, followed by its client, node and start.
pub(super) fn label_txns(txns: &[Transaction], members: &[usize]) -> Vec<String> {
    let mut labels = Vec::new();
    for (position, txn) in members.iter().enumerate() {
        labels.push(format!("{} ({})", txn_name(position), txns[*txn]));
    }
    labels
}

/// Returns one sentence that names the transactions, and one for each step of the cycle.
fn describe_cycle(txns: &[Transaction], members: &[usize], edges: &[DependencyEdge]) -> Vec<String> {
    let labels = label_txns(txns, members);
    let summary = match &labels[..] {
        [first, second] => format!("{first} and {second} must each come before the other"),
        labels => {
            format!("{} must each come before the next, and the last before the first", labels.join(", "))
        }
    };
    std::iter::once(summary).chain(edges.iter().map(describe_step)).collect()
}

/// Returns the sentence for a step of a cycle.
pub(super) fn describe_step(edge: &DependencyEdge) -> String {
    format!("T{} came before T{}: {}", edge.from + 1, edge.to + 1, edge.reason)
}

/// Converts the steps of a cycle into the edges of a proof, each with its reason in words.
/// A step is a transaction with its edge to the next one. The transaction is given by its position in the
/// proof, where 0 is T1.
pub(super) fn to_edges(
    txns: &[Transaction],
    steps: &[(usize, CycleEdge<'_>)],
    ordering: TxnOrdering,
    write_verb: &str,
) -> Vec<DependencyEdge> {
    let mut edges = Vec::new();
    for (index, &(from, edge)) in steps.iter().enumerate() {
        let (to, _) = steps[(index + 1) % steps.len()];
        let (kind, key) = match edge {
            CycleEdge::Link(TxnLink { dependency, key, .. }) => {
                let kind = match dependency {
                    Dependency::Ww => DependencyKind::WriteWrite,
                    Dependency::Wr => DependencyKind::WriteRead,
                    Dependency::Rw => DependencyKind::ReadWrite,
                };
                (kind, Some(key.clone()))
            }
            CycleEdge::Order if ordering == TxnOrdering::Process => (DependencyKind::Process, None),
            CycleEdge::Order => (DependencyKind::Realtime, None),
        };

        let reason = describe_edge(txns, &edge, ordering, (&txn_name(from), &txn_name(to)), write_verb);
        edges.push(DependencyEdge { from, to, kind, key, reason });
    }
    edges
}

/// Returns the transactions, reads and writes that prove the version orders on which a cycle's steps rely.
pub(super) fn witnesses(steps: &[(usize, CycleEdge<'_>)]) -> Vec<Witness> {
    let mut witnesses = Vec::new();
    for (_, edge) in steps {
        let CycleEdge::Link(link) = edge else { continue };
        if let Some(OrderProof { earlier_txn, later_txn }) = link.proof {
            witnesses.push(Witness::Txn(earlier_txn));
            witnesses.push(Witness::Txn(later_txn));
        }

        // Without a proof of its own, the order of two versions is that of their writers. An anti-dependency
        // leads from a reader to the newer writer, so the older writer must be added.
        if link.dependency == Dependency::Rw
            && link.proof.is_none()
            && let Some(before) = link.before
        {
            witnesses.push(Witness::Write(link.key.clone(), before.clone()));
        }

        // In a list, a read of the newer element shows the order of both. If no read shows the newer one, a
        // read of the older one does.
        if link.dependency == Dependency::Ww {
            let shown = match link.before {
                Some(before) if link.is_unread => before,
                Some(_) | None => link.after,
            };
            witnesses.push(Witness::Read(link.key.clone(), shown.clone()));
        }
    }
    witnesses
}

/// Explains one edge of a cycle. `from` and `to` are the names of its transactions, such as "T1".
pub(super) fn describe_edge(
    txns: &[Transaction],
    edge: &CycleEdge<'_>,
    ordering: TxnOrdering,
    (from, to): (&str, &str),
    write_verb: &str,
) -> String {
    match edge {
        CycleEdge::Link(link) => describe_link(txns, link, from, to, write_verb),
        CycleEdge::Order if ordering == TxnOrdering::Process => {
            format!("their client sent {from} before {to}")
        }
        CycleEdge::Order => format!("{from} ended before {to} began"),
    }
}

/// Explains a dependency between the transactions named `from` and `to`.
/// If the link has a `proof` of the order of its two versions, the text names the proof's transactions.
/// Otherwise, if no read shows the newer version, the text says so.
fn describe_link(txns: &[Transaction], link: &TxnLink<'_>, from: &str, to: &str, write_verb: &str) -> String {
    let TxnLink { key, before, after, .. } = link;
    let text = match (link.dependency, before) {
        (Dependency::Wr, _) => format!("{to} read {after}, which {from} {write_verb} to key {key}"),
        (Dependency::Ww, Some(before)) => {
            format!("{from} {write_verb} {before} to key {key}, and {to} {write_verb} {after} after that")
        }
        (Dependency::Rw, Some(before)) => format!(
            "{from} read key {key} when {before} was its newest value, and {to} {write_verb} {after} after that"
        ),
        (Dependency::Ww | Dependency::Rw, None) => {
            format!("{from} found key {key} empty, and {to} {write_verb} {after} to it after that")
        }
    };

    match (link.proof, before) {
        (Some(OrderProof { earlier_txn, later_txn }), Some(before)) => format!(
            "{text}: {}, used {after} after {}, had used {before}",
            txns[later_txn], txns[earlier_txn]
        ),
        _ if link.is_unread => format!("{text} (no read shows {after})"),
        (Some(_) | None, _) => text,
    }
}
