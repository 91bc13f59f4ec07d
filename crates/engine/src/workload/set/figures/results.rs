//! JSON results of a workload with a set: the fields that Maelstrom prints, and our own.

use serde::Serialize;

use super::{SetFindings, redundancy};
use crate::base::id::NodeId;
use crate::base::ratio::Quotient;
use crate::base::time::Span;
use crate::base::value::Value;
use crate::workload::deliveries::{PropagationLog, SHARES, ShareLatency};
use crate::workload::set_full::{Quantiles, Stale, Strict};
use crate::workload::validity::Validity;
use crate::workload::{HistoryIndex, Metric};

/// Figures of a workload with a set.
/// All fields before `strict` are Maelstrom's results, in the order in which Maelstrom prints them.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    worst_stale: Vec<WorstStale>,
    duplicated_count: u64,
    valid: Validity,
    lost_count: u64,
    lost: Vec<Value>,
    stable_count: u64,
    stale_count: u64,
    stale: Vec<Value>,
    never_read_count: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    stable_latencies_ns: Option<Latencies>,
    attempt_count: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    lost_latencies_ns: Option<Latencies>,
    never_read: Vec<Value>,
    /// Values that occur more than once in a single read, each with its highest count in any read.
    duplicated: Vec<(Value, u64)>,
    strict: StrictSetFigures,
    spread: SpreadFigures,
}

/// Latency quantiles in nanoseconds. They are whole milliseconds, because Maelstrom measures no finer.
#[derive(Clone, Copy, Debug, Serialize)]
struct Latencies {
    #[serde(rename = "0")]
    p0: u64,
    #[serde(rename = "0.5")]
    p50: u64,
    #[serde(rename = "0.95")]
    p95: u64,
    #[serde(rename = "0.99")]
    p99: u64,
    #[serde(rename = "1")]
    max: u64,
}

impl Latencies {
    fn from_millis(millis: Quantiles) -> Option<Latencies> {
        let [p0, p50, p95, p99, max] = millis;
        let to_nanos = |millis| Span::from_millis(millis).as_nanos();
        Some(Latencies {
            p0: to_nanos(p0?),
            p50: to_nanos(p50?),
            p95: to_nanos(p95?),
            p99: to_nanos(p99?),
            max: to_nanos(max?),
        })
    }
}

#[derive(Clone, Debug, Serialize)]
struct WorstStale {
    element: Value,
    outcome: &'static str,
    stable_latency_ns: u64,
    lost_latency_ns: Option<u64>,
    known: HistoryPosition,
    last_absent: HistoryPosition,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct HistoryPosition {
    index: u64,
    /// Time since the start of the run.
    at_ns: u64,
}

impl From<HistoryIndex> for HistoryPosition {
    fn from(position: HistoryIndex) -> HistoryPosition {
        HistoryPosition { index: position.index, at_ns: position.at.as_nanos() }
    }
}

impl From<&Stale> for WorstStale {
    fn from(stale: &Stale) -> WorstStale {
        WorstStale {
            element: stale.value.clone(),
            outcome: "stable",
            stable_latency_ns: Span::from_millis(stale.latency).as_nanos(),
            lost_latency_ns: None,
            known: stale.known.into(),
            last_absent: stale.last_absent.into(),
        }
    }
}

#[derive(Clone, Debug, Serialize)]
struct StrictSetFigures {
    acknowledged_count: u64,
    lost: Vec<ValueAtNodes>,
    forgiven: Vec<ValueAtNodes>,
    silent: Vec<NodeId>,
    invented: Vec<ValueAtNodes>,
}

#[derive(Clone, Debug, Serialize)]
struct ValueAtNodes {
    value: Value,
    nodes: Vec<NodeId>,
}

#[derive(Clone, Debug, Serialize)]
struct SpreadFigures {
    to: Vec<ShareFigures>,
    reached_all_count: u64,
    hops: Vec<u64>,
    deliveries: u64,
    redundant: u64,
    repaired: u64,
    rmr: Quotient,
}

/// How long values took to reach `percent` % of the nodes: the median and the maximum over all values.
#[derive(Clone, Debug, Serialize)]
struct ShareFigures {
    percent: u32,
    median_ns: Option<u64>,
    max_ns: Option<u64>,
}

impl Figures {
    pub(super) fn new(findings: &SetFindings<'_>) -> Figures {
        let SetFindings { set_full, strict, log, stable_latencies, share_latencies, .. } = *findings;
        Figures {
            worst_stale: set_full.worst_stale.iter().map(WorstStale::from).collect(),
            duplicated_count: set_full.duplicated.len() as u64,
            valid: set_full.verdict().into(),
            lost_count: set_full.lost.len() as u64,
            lost: sorted(set_full.lost.iter().map(|(value, _)| value)),
            stable_count: set_full.stable.len() as u64,
            stale_count: set_full.stale().count() as u64,
            stale: sorted(set_full.stale().map(|(value, _)| value)),
            never_read_count: set_full.never_read.len() as u64,
            stable_latencies_ns: Latencies::from_millis(stable_latencies),
            attempt_count: set_full.attempts,
            lost_latencies_ns: Latencies::from_millis(set_full.lost_latencies()),
            never_read: sorted(set_full.never_read.iter()),
            duplicated: set_full.duplicated.clone(),
            strict: StrictSetFigures::new(strict, set_full.acknowledged),
            spread: SpreadFigures::new(log, &share_latencies),
        }
    }
}

impl StrictSetFigures {
    fn new(strict: &Strict, acknowledged_count: u64) -> StrictSetFigures {
        StrictSetFigures {
            acknowledged_count,
            lost: strict.lost.iter().map(|(value, nodes)| ValueAtNodes::new(value, nodes)).collect(),
            forgiven: strict.forgiven.iter().map(|(value, nodes)| ValueAtNodes::new(value, nodes)).collect(),
            silent: strict.silent.clone(),
            invented: strict
                .invented
                .iter()
                .map(|(value, node)| ValueAtNodes::new(value, &[*node]))
                .collect(),
        }
    }
}

impl ValueAtNodes {
    fn new(value: &Value, nodes: &[NodeId]) -> ValueAtNodes {
        ValueAtNodes { value: value.clone(), nodes: nodes.to_vec() }
    }
}

impl SpreadFigures {
    fn new(log: &PropagationLog, share_latencies: &[ShareLatency]) -> SpreadFigures {
        let mut shares = Vec::new();
        for (percent, latency) in SHARES.into_iter().zip(share_latencies) {
            let median_ns =
                if let Metric::Span(median) = latency.median { Some(median.as_nanos()) } else { None };
            shares.push(ShareFigures { percent, median_ns, max_ns: latency.max.map(Span::as_nanos) });
        }

        SpreadFigures {
            to: shares,
            reached_all_count: log.reached_all(),
            hops: log.hops.clone(),
            deliveries: log.deliveries(),
            redundant: log.redundant,
            repaired: log.repaired,
            rmr: redundancy(log),
        }
    }
}

fn sorted<'a>(values: impl Iterator<Item = &'a Value>) -> Vec<Value> {
    let mut values: Vec<Value> = values.cloned().collect();
    values.sort_unstable();
    values
}
