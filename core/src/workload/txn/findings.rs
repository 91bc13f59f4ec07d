//! Collects all anomalies of a history, with and without cycles, and describes each in sentences. It computes no verdict.

use super::cycle::{Cycle, CycleEdge, find_cycles};
use super::evidence::{Anomaly, Dependency, Evidence, InElle, OrderProof, TxnLink};
use super::graph::Graph;
use super::history::History;
use super::kind::{Kind, Shape, TxnOrdering};
use super::model::Model;
use super::step::Store;
use crate::base::sort;

/// All anomalies of a history.
#[derive(Clone, Debug)]
pub(super) struct TxnFindings {
    /// Worst kinds first; within a kind, those with the fewest transactions first.
    pub(super) anomalies: Vec<Anomaly>,
    /// Whether no order between any two transactions is known.
    pub(super) is_graph_empty: bool,
}

impl TxnFindings {
    /// Builds the dependency graph, finds its cycles, and adds them to the anomalies in `evidence`.
    pub(super) fn new<'a, S: Store>(
        history: &History<'a, S>,
        ordering: TxnOrdering,
        evidence: Evidence<'a>,
    ) -> TxnFindings {
        let graph = Graph::new(history, &evidence.links, ordering);
        let mut anomalies = evidence.anomalies;
        for component in graph.cyclic_components(history, ordering) {
            anomalies.extend(find_cycles(&component, ordering).into_iter().map(|cycle| Anomaly {
                kind: cycle.kind,
                txns: cycle.steps.iter().map(|(txn, _)| *txn).collect(),
                description: describe_cycle(history, &cycle, ordering),
                in_elle: cycle_in_elle(&graph, &cycle),
            }));
        }
        sort::by_key(&mut anomalies, |anomaly| (anomaly.kind, anomaly.txns.len()));
        let has_link = !evidence.links.is_empty() || (S::KEEPS_SELF_LINKS && evidence.has_self_link);
        TxnFindings { anomalies, is_graph_empty: !has_link && !graph.timelines.has_edges() }
    }

    /// Returns the anomalies that Elle reports, or that make it crash.
    pub(super) fn seen_by_elle(&self) -> TxnFindings {
        let reported = self.anomalies.iter().filter(|anomaly| anomaly.in_elle != InElle::Missed);
        TxnFindings { anomalies: reported.cloned().collect(), is_graph_empty: self.is_graph_empty }
    }

    /// Returns the anomalies that at least one of these models forbids.
    pub(super) fn forbidden(&self, models: &[Model]) -> Vec<&Anomaly> {
        let is_forbidden = |kind| models.iter().any(|model| model.forbids(kind));
        self.anomalies.iter().filter(|anomaly| is_forbidden(anomaly.kind)).collect()
    }

    /// Returns the anomalies that fail the strict verdict: invented values, mismatched responses, and whatever `models` forbid.
    pub(super) fn violations(&self, models: &[Model]) -> Vec<&Anomaly> {
        let is_always_invalid =
            |anomaly: &&Anomaly| matches!(anomaly.kind, Kind::OtherSteps | Kind::Invented);
        self.anomalies.iter().filter(is_always_invalid).chain(self.forbidden(models)).collect()
    }

    /// Returns each kind of anomaly that was found.
    pub(super) fn kinds(&self) -> Vec<Kind> {
        let mut kinds: Vec<Kind> = self.anomalies.iter().map(|anomaly| anomaly.kind).collect();
        kinds.dedup();
        kinds
    }
}

/// Returns whether Elle would report the cycle under its kind, or only as an unclassified cycle.
/// Elle cannot classify a real-time G0 cycle. It also ignores a real-time edge that runs parallel to a data dependency, so it cannot
/// classify a real-time cycle that has such an edge and an anti-dependency.
fn cycle_in_elle(graph: &Graph<'_>, cycle: &Cycle<'_>) -> InElle {
    let next_txns = cycle.steps.iter().cycle().skip(1).map(|(txn, _)| *txn);
    let has_parallel_data_link = |((txn, edge), next): (&(usize, CycleEdge<'_>), usize)| {
        *edge == CycleEdge::Order && graph.links[*txn].iter().any(|link| link.to == next)
    };
    match cycle.kind {
        Kind::Cycle(TxnOrdering::Realtime, Shape::G0) => InElle::UnclassifiedCycle,
        Kind::Cycle(TxnOrdering::Realtime, shape)
            if shape.has_rw() && cycle.steps.iter().zip(next_txns).any(has_parallel_data_link) =>
        {
            InElle::UnclassifiedCycle
        }
        _ => InElle::Reported,
    }
}

/// Returns one sentence that names the transactions, and one for each step of the cycle.
fn describe_cycle<S: Store>(
    history: &History<'_, S>,
    cycle: &Cycle<'_>,
    ordering: TxnOrdering,
) -> Vec<String> {
    let names: Vec<String> = (1..=cycle.steps.len()).map(|number| format!("T{number}")).collect();
    let named_steps = cycle.steps.iter().zip(&names);
    let labels =
        named_steps.map(|((txn, _), name)| format!("{name} ({})", history.describe_transaction(*txn)));
    let labels = labels.collect::<Vec<_>>().join(", ");
    let summary = match names.len() {
        2 => "each of these transactions must come before the other",
        _ => "each of these transactions must come before the next, and the last before the first",
    };
    let mut lines = vec![format!("{summary}: {labels}")];
    for (index, (_, edge)) in cycle.steps.iter().enumerate() {
        let (from, to) = (&names[index], &names[(index + 1) % names.len()]);
        let reason = match edge {
            CycleEdge::Link(link) => describe_link(history, link, from, to),
            CycleEdge::Order if ordering == TxnOrdering::Process => format!("their client sent {from} first"),
            CycleEdge::Order => format!("{from} ended before {to} began"),
        };
        lines.push(format!("{from} came before {to}: {reason}"));
    }
    lines
}

/// Explains one dependency of a cycle. `from` and `to` are the labels of its transactions, such as "T1".
fn describe_link<S: Store>(history: &History<'_, S>, link: &TxnLink<'_>, from: &str, to: &str) -> String {
    let TxnLink { key, before, after, .. } = link;
    let wrote = S::WROTE;
    let text = match (link.dependency, before) {
        (Dependency::Wr, _) => format!("{to} read {after}, which {from} {wrote} to key {key}"),
        (Dependency::Ww, Some(before)) => {
            format!("{from} {wrote} {before} to key {key}, and {to} {wrote} {after} after that")
        }
        (Dependency::Rw, Some(before)) => {
            format!(
                "{from} read key {key} when {before} was its newest value, and {to} {wrote} {after} after that"
            )
        }
        (Dependency::Ww | Dependency::Rw, None) => {
            format!("{from} found key {key} empty, and {to} {wrote} {after} to it after that")
        }
    };
    match (link.proof, before) {
        (Some(OrderProof { ended, began }), Some(before)) => format!(
            "{text}: {}, used {after} after {}, had used {before}",
            history.describe_transaction(began),
            history.describe_transaction(ended)
        ),
        _ if link.is_unread => format!("{text} (no read shows {after})"),
        (Some(_) | None, _) => text,
    }
}
