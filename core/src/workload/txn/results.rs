//! JSON results of a transaction workload: the fields that Maelstrom prints, and our own.

use indexmap::IndexMap;
use serde::Serialize;

use super::evidence::{Anomaly, InElle};
use super::findings::TxnFindings;
use super::history::{History, Transaction};
use super::kind::{Kind, Shape};
use super::model::{self, Model};
use super::step::{Step, Store};
use crate::base::hash::BuildWordHasher;
use crate::base::id::{ClientId, NodeId};
use crate::workload::Verdict;
use crate::workload::validity::Validity;

/// Maximum number of anomalies of one kind that are listed. The counts include all anomalies.
const MAX_LISTED_ANOMALIES: usize = 8;

/// Maelstrom's name for a history in which no order between transactions is known.
const EMPTY_GRAPH: &str = "empty-transaction-graph";

/// Maelstrom's results under its names, then our own.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub struct Figures<S: Store> {
    valid: Validity,
    /// Absent if the verdict is pass, as in Maelstrom.
    #[serde(flatten)]
    elle: Option<ElleFigures<S>>,
    strict: StrictTxnFigures<S>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
struct ElleFigures<S: Store> {
    anomaly_types: Vec<String>,
    anomalies: ByKind<Vec<AnomalyExample<S>>>,
    /// The weakest models that the history violates.
    not: Vec<String>,
    /// All stronger models that it therefore violates, too.
    also_not: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
struct StrictTxnFigures<S: Store> {
    counts: ByKind<usize>,
    anomalies: ByKind<Vec<AnomalyExample<S>>>,
}

type ByKind<T> = IndexMap<String, T, BuildWordHasher>;

/// An anomaly: the transactions that are involved, and a description.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
struct AnomalyExample<S: Store> {
    txns: Vec<TxnExample<S>>,
    #[serde(rename = "told")]
    description: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
struct TxnExample<S: Store> {
    /// Position in the history.
    index: u64,
    client: ClientId,
    node: NodeId,
    at_ns: u64,
    value: Vec<Step<S>>,
}

impl<S: Store> Figures<S> {
    pub(super) fn new(
        history: &History<'_, S>,
        maelstrom: Verdict,
        models: &[Model],
        elle: &TxnFindings,
        violations: &[&Anomaly],
    ) -> Figures<S> {
        let forbidden = elle.forbidden(models);
        let anomalies = examples(history, &forbidden, |anomaly| name_in_elle(anomaly, &elle.anomalies));
        let elle_figures = (maelstrom != Verdict::Pass).then(|| {
            let (not, also_not) = model::violated_models(&elle.kinds());
            let mut anomaly_types: Vec<String> = anomalies.keys().cloned().collect();
            anomaly_types.extend(elle.is_graph_empty.then(|| EMPTY_GRAPH.to_owned()));
            anomaly_types.sort_unstable();
            ElleFigures { anomaly_types, anomalies, not, also_not }
        });
        let anomalies = examples(history, violations, |anomaly| Some(anomaly.kind.to_string()));
        let strict = StrictTxnFigures { counts: count_by_kind(violations), anomalies };
        Figures { valid: maelstrom.into(), elle: elle_figures, strict }
    }
}

/// Returns the name under which Elle reports an anomaly.
/// Elle names an unclassified cycle after the model that it violates. It omits the cycle (`None`) if another anomaly in `all` already
/// violates that model.
fn name_in_elle(anomaly: &Anomaly, all: &[Anomaly]) -> Option<String> {
    let Kind::Cycle(_, shape) = anomaly.kind else { return Some(anomaly.kind.to_string()) };
    let (name, model) = match (anomaly.in_elle, shape) {
        (InElle::UnclassifiedCycle, Shape::G0) => ("strong-PL-1", Model::StrongReadUncommitted),
        (InElle::UnclassifiedCycle, Shape::G1c) => ("strong-PL-2", Model::StrongReadCommitted),
        (InElle::UnclassifiedCycle, Shape::Single | Shape::Nonadjacent) => {
            ("strong-snapshot-isolation", Model::StrongSnapshotIsolation)
        }
        (InElle::UnclassifiedCycle, Shape::G2) => ("PL-SS", Model::StrictSerializable),
        (InElle::Reported | InElle::Missed | InElle::Crash, _) => return Some(anomaly.kind.to_string()),
    };
    let is_implied = |other: &Anomaly| other.in_elle == InElle::Reported && model.forbids(other.kind);
    (!all.iter().any(is_implied)).then(|| format!("{name}-cycle-exists"))
}

/// Returns the number of anomalies of each kind.
pub(super) fn count_by_kind(anomalies: &[&Anomaly]) -> ByKind<usize> {
    let kinds = anomalies.chunk_by(|a, b| a.kind == b.kind);
    kinds.map(|anomalies| (anomalies[0].kind.to_string(), anomalies.len())).collect()
}

/// Returns the first few anomalies of each kind, keyed by `name`. Leaves out the kinds for which `name` returns `None`.
fn examples<S: Store>(
    history: &History<'_, S>,
    anomalies: &[&Anomaly],
    name: impl Fn(&Anomaly) -> Option<String>,
) -> ByKind<Vec<AnomalyExample<S>>> {
    let txn_example = |id: &usize| {
        let Transaction { client, node, invoked, steps, .. } = &history.txns[*id];
        let (client, node) = (*client, *node);
        TxnExample { index: invoked.index, client, node, at_ns: invoked.at.as_nanos(), value: steps.to_vec() }
    };
    let example = |anomaly: &&Anomaly| AnomalyExample {
        txns: anomaly.txns.iter().map(txn_example).collect(),
        description: anomaly.description.clone(),
    };
    let kinds = anomalies.chunk_by(|a, b| a.kind == b.kind);
    let listed = |anomalies: &[&Anomaly]| anomalies.iter().take(MAX_LISTED_ANOMALIES).map(example).collect();
    kinds.filter_map(|anomalies| Some((name(anomalies[0])?, listed(anomalies)))).collect()
}
