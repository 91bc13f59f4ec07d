//! JSON results of a transaction workload: the fields that Maelstrom prints, and our own.

use serde::Serialize;

use super::evidence::{Anomaly, InElle};
use super::findings::TxnFindings;
use super::history::{History, Transaction};
use super::kind::{Kind, Shape};
use super::model::{self, Model};
use super::step::{Step, Store};
use crate::base::hash::IndexMap;
use crate::base::id::{ClientId, NodeId};
use crate::workload::Verdict;
use crate::workload::validity::Validity;

/// Maximum number of anomalies of one kind that are listed. The counts include all anomalies.
const MAX_LISTED_ANOMALIES: usize = 8;

/// Maelstrom's name for a history in which no order between transactions is known.
const EMPTY_GRAPH: &str = "empty-transaction-graph";

/// The results of a transaction workload: the fields that Maelstrom prints, and in `strict` the anomalies
/// that fail our strict verdict.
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
    /// All other models that the history violates.
    also_not: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
struct StrictTxnFigures<S: Store> {
    counts: ByKind<usize>,
    anomalies: ByKind<Vec<AnomalyExample<S>>>,
}

type ByKind<T> = IndexMap<String, T>;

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
    /// Creates the results from Maelstrom's verdict, the findings that Elle sees, and the strict violations.
    pub(super) fn new(
        history: &History<'_, S>,
        maelstrom: Verdict,
        models: &[Model],
        elle: &TxnFindings,
        violations: &[&Anomaly],
    ) -> Figures<S> {
        let elle_figures = match maelstrom {
            Verdict::Pass => None,
            Verdict::Unknown | Verdict::Fail => Some(ElleFigures::new(history, models, elle)),
        };
        let anomalies = examples(history, violations, &|anomaly| Some(anomaly.kind.to_string()));
        let strict = StrictTxnFigures { counts: count_by_kind(violations), anomalies };
        Figures { valid: maelstrom.into(), elle: elle_figures, strict }
    }
}

impl<S: Store> ElleFigures<S> {
    /// Arranges the findings that Elle sees in the format of its results.
    /// The examples are only those that `models` forbid, but the violated models follow from all findings.
    fn new(history: &History<'_, S>, models: &[Model], elle: &TxnFindings) -> ElleFigures<S> {
        let forbidden = elle.forbidden(models);
        let anomalies = examples(history, &forbidden, &|anomaly| name_in_elle(anomaly, &elle.anomalies));

        let mut anomaly_types: Vec<String> = anomalies.keys().cloned().collect();
        if elle.is_graph_empty {
            anomaly_types.push(EMPTY_GRAPH.to_owned());
        }
        anomaly_types.sort_unstable();

        let mut kinds: Vec<Kind> = elle.anomalies.iter().map(|anomaly| anomaly.kind).collect();
        kinds.dedup();
        let (not, also_not) = model::violated_models(&kinds);
        ElleFigures { anomaly_types, anomalies, not, also_not }
    }
}

impl<S: Store> AnomalyExample<S> {
    fn new(history: &History<'_, S>, anomaly: &Anomaly) -> AnomalyExample<S> {
        let mut txns = Vec::new();
        for txn in &anomaly.txns {
            let Transaction { client, node, invoked, .. } = history.txns[*txn];
            let at_ns = invoked.at.as_nanos();
            let value = history.steps[*txn].to_vec();
            txns.push(TxnExample { index: invoked.index, client, node, at_ns, value });
        }
        AnomalyExample { txns, description: anomaly.description.clone() }
    }
}

/// Returns the name under which Elle reports an anomaly.
///
/// Elle names an unclassified cycle after the model that it violates, as in "PL-SS-cycle-exists".
/// It omits such a cycle if another reported anomaly already violates that model; the result is then `None`.
fn name_in_elle(anomaly: &Anomaly, all_anomalies: &[Anomaly]) -> Option<String> {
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

    let is_already_violated =
        all_anomalies.iter().any(|found| found.in_elle == InElle::Reported && model.forbids(found.kind));
    if is_already_violated { None } else { Some(format!("{name}-cycle-exists")) }
}

/// Returns the number of anomalies of each kind. Those of one kind must be adjacent.
pub(super) fn count_by_kind(anomalies: &[&Anomaly]) -> ByKind<usize> {
    let mut counts = ByKind::default();
    for same_kind in anomalies.chunk_by(|a, b| a.kind == b.kind) {
        counts.insert(same_kind[0].kind.to_string(), same_kind.len());
    }
    counts
}

/// Returns the first few anomalies of each kind, keyed by `name_of`.
/// Leaves out the kinds for which `name_of` returns `None`.
fn examples<S: Store>(
    history: &History<'_, S>,
    anomalies: &[&Anomaly],
    name_of: &dyn Fn(&Anomaly) -> Option<String>,
) -> ByKind<Vec<AnomalyExample<S>>> {
    let mut examples_by_kind = ByKind::default();
    for same_kind in anomalies.chunk_by(|a, b| a.kind == b.kind) {
        let Some(name) = name_of(same_kind[0]) else { continue };
        let listed = same_kind.iter().take(MAX_LISTED_ANOMALIES);
        let examples = listed.map(|anomaly| AnomalyExample::new(history, anomaly)).collect();
        examples_by_kind.insert(name, examples);
    }
    examples_by_kind
}
