//! JSON results of a kafka run: the fields that Maelstrom prints, and our own.

use serde::Serialize;

use super::Entry;
use super::descriptions::describe;
use super::lag::Lag;
use super::log::KeyLogs;
use super::rules::{CountsIn, Finding, LogAnomaly, is_graph_empty};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::workload::validity::Validity;
use crate::workload::{Outcome, Reason, Verdict};

/// Maximum number of examples for each kind of error.
const MAX_ERROR_EXAMPLES: usize = 8;
/// Maximum number of unseen messages that are listed for each key.
const MAX_LISTED_UNSEEN: usize = 32;

/// The JSON results of a kafka run. All fields but `strict` follow the results of Maelstrom's checker.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    valid: Validity,
    /// Why Maelstrom's checker would crash on this history, if it would.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    worst_realtime_lag: Option<WorstLag>,
    bad_error_types: Vec<&'static str>,
    error_types: Vec<&'static str>,
    /// The distinct reasons why the outcome of some operations is unknown.
    info_txn_causes: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    unseen: Option<Unseen>,
    #[serde(flatten)]
    errors_by_kind: IndexMap<String, ErrorsOfKind>,
    strict: StrictKafkaFigures,
}

/// Results that only the strict judge computes.
#[derive(Clone, Debug, Serialize)]
pub(super) struct StrictKafkaFigures {
    pub(super) attempt_count: u64,
    pub(super) acknowledged_count: u64,
    pub(super) invented_count: u64,
    pub(super) forgiven_count: u64,
    /// For each node whose final polls lack messages, the number of missing messages.
    pub(super) behind: IndexMap<NodeId, usize>,
    pub(super) silent: Vec<NodeId>,
}

#[derive(Clone, Debug, Serialize)]
struct WorstLag {
    at_ns: u64,
    process: u32,
    key: String,
    lag_ns: u64,
}

#[derive(Clone, Debug, Serialize)]
struct ErrorsOfKind {
    count: usize,
    errs: Vec<Example>,
}

#[derive(Clone, Debug, Serialize)]
struct Example {
    key: String,
    /// The offset that the messages share, if that is the error.
    #[serde(skip_serializing_if = "Option::is_none")]
    offset: Option<i64>,
    messages: Vec<Value>,
}

/// Acknowledged messages that no client polled, with their number and some examples for each key.
#[derive(Clone, Debug, Serialize)]
struct Unseen {
    at_ns: u64,
    unseen: IndexMap<String, usize>,
    messages: IndexMap<String, Vec<Value>>,
}

/// Returns Maelstrom's verdict: unknown if Maelstrom's checker would crash, otherwise fail if it has any
/// finding or an empty graph.
pub(super) fn maelstrom_verdict(findings: &[Finding<'_>], logs: &KeyLogs<'_>, history: &[Entry]) -> Verdict {
    if checker_crash_reason(findings, logs).is_some() {
        return Verdict::Unknown;
    }
    let has_finding = findings.iter().any(|finding| finding.counts_in.includes_maelstrom());
    if has_finding || is_graph_empty(history) { Verdict::Fail } else { Verdict::Pass }
}

/// Returns why Maelstrom gives no pass, or `None` if it gives one.
/// The text is meant for a run that the strict verdict does not fail. It explains the crash of Maelstrom's
/// checker, the empty graph, or the first finding that Maelstrom counts.
pub(super) fn maelstrom_reason(
    findings: &[Finding<'_>],
    logs: &KeyLogs<'_>,
    history: &[Entry],
) -> Option<String> {
    if let Some(reason) = checker_crash_reason(findings, logs) {
        return Some(format!("its checker crashes: {reason}"));
    }

    let reason = match findings.iter().find(|finding| finding.counts_in.includes_maelstrom()) {
        None if is_graph_empty(history) => {
            "no send or poll depends on another one, and it rejects an empty graph"
        }
        None => return None,
        Some(Finding { kind: LogAnomaly::PollSkip, counts_in: CountsIn::Maelstrom, .. }) => {
            "it counts the messages of a failed poll as skipped"
        }
        // The only other finding that Maelstrom alone counts comes from `mimic_false_positive`.
        Some(Finding { counts_in: CountsIn::Maelstrom, .. }) => {
            "it takes the messages of a key that first appears in the last poll for unseen"
        }
        // Both verdicts count this finding, so the strict verdict must have forgiven it.
        Some(_) => "it also counts messages whose only disk was lost",
    };
    Some(reason.to_owned())
}

/// Returns why Maelstrom's checker would crash, if it would: a poll showed a message that nobody sent, or all
/// polls of a key were empty.
fn checker_crash_reason(findings: &[Finding<'_>], logs: &KeyLogs<'_>) -> Option<String> {
    if let Some(invented) = findings.iter().find(|finding| finding.kind == LogAnomaly::Invented) {
        return Some(describe(invented, logs.log(invented.key)));
    }
    for (key, log) in logs.iter() {
        if log.is_polled && log.messages().all(|(_, message)| message.poll.is_none()) {
            return Some(format!("polls show only empty lists of key {key:?}"));
        }
    }
    None
}

impl Figures {
    /// Arranges the findings that Maelstrom would report in the format of Maelstrom's results.
    pub(super) fn new(
        findings: &[Finding<'_>],
        logs: &KeyLogs<'_>,
        lags: &[Lag<'_>],
        history: &[Entry],
        strict: StrictKafkaFigures,
    ) -> Figures {
        let valid = maelstrom_verdict(findings, logs, history).into();
        let error = checker_crash_reason(findings, logs);

        // An invented message crashes Maelstrom's checker, so it appears only in `error`.
        let mut findings: Vec<&Finding<'_>> = findings.iter().collect();
        findings
            .retain(|finding| finding.counts_in.includes_maelstrom() && finding.kind != LogAnomaly::Invented);
        findings.sort_by_key(|finding| finding.kind.name());

        let mut error_types = Vec::new();
        let mut unseen = None;
        let mut errors_by_kind = IndexMap::default();
        for same_kind in findings.chunk_by(|a, b| a.kind == b.kind) {
            let kind = same_kind[0].kind;
            error_types.push(kind.name());
            if kind == LogAnomaly::G1cRealtime {
                // Maelstrom reports a real-time G1c cycle under this second name, too.
                error_types.push("strong-PL-2-cycle-exists");
            }

            if kind == LogAnomaly::Unseen {
                let end = history.iter().map(|op| op.completed.at).max().unwrap_or(Time::ZERO);
                unseen = Some(Unseen::new(same_kind.to_vec(), logs, end));
            } else {
                errors_by_kind.insert(kind.name().replace('-', "_"), ErrorsOfKind::new(same_kind, logs));
            }
        }

        if is_graph_empty(history) {
            error_types.push("empty-transaction-graph");
        }
        error_types.sort_unstable();

        Figures {
            valid,
            error,
            worst_realtime_lag: WorstLag::from_lags(lags),
            bad_error_types: error_types.clone(),
            error_types,
            info_txn_causes: info_causes(history),
            unseen,
            errors_by_kind,
            strict,
        }
    }
}

/// Returns the distinct reasons why operations had an unknown outcome, in the order of the history.
fn info_causes(history: &[Entry]) -> Vec<String> {
    let mut causes: IndexSet<&str> = IndexSet::default();
    for op in history {
        let Outcome::Info(reason) = &op.outcome else { continue };
        let cause = match reason {
            Reason::TimedOut => "timeout",
            Reason::Rejected(rejection) => &rejection.text,
            Reason::NoAnswer => "a response that does not belong to the request",
        };
        causes.insert(cause);
    }

    causes.into_iter().map(str::to_owned).collect()
}

impl WorstLag {
    fn from_lags(lags: &[Lag<'_>]) -> Option<WorstLag> {
        // `max_by_key` returns the last of equal maxima, so reverse the list to get the first.
        let Lag { polled_at, client, key, lag } = *lags.iter().rev().max_by_key(|lag| lag.lag)?;
        let at_ns = polled_at.as_nanos();
        let lag_ns = lag.as_nanos();
        Some(WorstLag { at_ns, process: client.0, key: key.to_owned(), lag_ns })
    }
}

impl ErrorsOfKind {
    fn new(findings: &[&Finding<'_>], logs: &KeyLogs<'_>) -> ErrorsOfKind {
        let mut examples = Vec::new();
        for Finding { key, indexes, offset, .. } in findings.iter().take(MAX_ERROR_EXAMPLES) {
            let messages = indexes.iter().map(|index| logs.log(key).payload(*index).clone()).collect();
            examples.push(Example { key: (*key).to_owned(), offset: *offset, messages });
        }
        ErrorsOfKind { count: findings.len(), errs: examples }
    }
}

impl Unseen {
    /// Groups the unseen messages by key, in ascending order. `end` is the time of the last completion.
    fn new(mut findings: Vec<&Finding<'_>>, logs: &KeyLogs<'_>, end: Time) -> Unseen {
        findings.sort_by_key(|finding| finding.key);
        let mut counts = IndexMap::default();
        let mut messages = IndexMap::default();
        for same_key in findings.chunk_by(|a, b| a.key == b.key) {
            let key = same_key[0].key;
            let mut examples = Vec::new();
            for finding in same_key.iter().take(MAX_LISTED_UNSEEN) {
                examples.push(logs.log(key).payload(finding.indexes[0]).clone());
            }
            counts.insert(key.to_owned(), same_key.len());
            messages.insert(key.to_owned(), examples);
        }

        Unseen { at_ns: end.as_nanos(), unseen: counts, messages }
    }
}
