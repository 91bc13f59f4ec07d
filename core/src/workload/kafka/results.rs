//! JSON results of a kafka run: the fields that Maelstrom prints, and our own.

use std::collections::BTreeMap;

use serde::Serialize;

use super::Kafka;
use super::descriptions::describe;
use super::lag::Lag;
use super::log::{KeyLog, KeyLogs};
use super::rules::{Finding, LogAnomaly};
use crate::base::id::{ClientId, NodeId};
use crate::base::time::Time;
use crate::base::value::Value;
use crate::workload::validity::Validity;
use crate::workload::{EntryOf, Outcome, Reason, Verdict};

/// Maximum number of examples for each kind of error.
const MAX_ERROR_EXAMPLES: usize = 8;
/// Maximum number of unseen messages that are listed for each key.
const MAX_LISTED_UNSEEN: usize = 32;

/// Figures of a kafka run: Maelstrom's under its names, then our own.
#[derive(Clone, Debug, Serialize)]
pub struct Figures {
    valid: Validity,
    /// Why Maelstrom's checker crashes.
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
    kinds: BTreeMap<String, ErrorsOfKind>,
    strict: StrictKafkaFigures,
}

/// Results that only the strict judge computes.
#[derive(Clone, Debug, Serialize)]
pub(super) struct StrictKafkaFigures {
    pub(super) attempt_count: u64,
    pub(super) acknowledged_count: u64,
    pub(super) invented_count: u64,
    pub(super) forgiven_count: u64,
    /// Number of acknowledged messages that each node did not show in the end.
    pub(super) behind: BTreeMap<NodeId, u64>,
    pub(super) silent: Vec<NodeId>,
}

#[derive(Clone, Debug, Serialize)]
struct WorstLag {
    at_ns: u64,
    process: u32,
    key: String,
    lag_ns: u64,
}

/// Findings of one kind.
#[derive(Clone, Debug, Serialize)]
struct ErrorsOfKind {
    count: u64,
    errs: Vec<Example>,
}

#[derive(Clone, Debug, Serialize)]
struct Example {
    key: String,
    messages: Vec<Value>,
}

/// Acknowledged messages that no client polled, with their number and some examples for each key.
#[derive(Clone, Debug, Serialize)]
struct Unseen {
    at_ns: u64,
    unseen: BTreeMap<String, u64>,
    messages: BTreeMap<String, Vec<Value>>,
}

/// Returns Maelstrom's verdict: unknown if Maelstrom's checker would crash, otherwise fail if it has any finding.
pub(super) fn verdict(findings: &[Finding<'_>], logs: &KeyLogs<'_>) -> Verdict {
    if checker_crash_reason(findings, logs).is_some() {
        return Verdict::Unknown;
    }
    let has_finding = findings.iter().any(|finding| finding.counts_in.includes_maelstrom());
    if has_finding { Verdict::Fail } else { Verdict::Pass }
}

/// Returns why Maelstrom's checker would crash, if it would: an invented message, or a key whose polls were all empty.
fn checker_crash_reason(findings: &[Finding<'_>], logs: &KeyLogs<'_>) -> Option<String> {
    if let Some(invented) = findings.iter().find(|finding| finding.kind == LogAnomaly::Invented) {
        return Some(describe(invented, logs.log(invented.key)));
    }
    let has_only_empty_polls =
        |log: &KeyLog<'_>| log.is_polled && log.messages().all(|(_, message)| message.poll.is_none());
    let (key, _) = logs.iter().find(|(_, log)| has_only_empty_polls(log))?;
    Some(format!("polls show only empty lists of key {key:?}"))
}

impl Figures {
    /// Arranges the findings that Maelstrom would report in the format of Maelstrom's results.
    pub(super) fn new(
        findings: &[Finding<'_>],
        logs: &KeyLogs<'_>,
        lags: &[Lag<'_>],
        history: &[EntryOf<Kafka>],
        strict: StrictKafkaFigures,
    ) -> Figures {
        let (valid, error) = (verdict(findings, logs).into(), checker_crash_reason(findings, logs));
        let findings: Vec<&Finding<'_>> =
            findings.iter().filter(|finding| finding.counts_in.includes_maelstrom()).collect();
        let mut kinds: Vec<LogAnomaly> = findings.iter().map(|finding| finding.kind).collect();
        kinds.sort_unstable();
        kinds.dedup();
        let maelstrom_kinds = kinds.iter().filter(|kind| **kind != LogAnomaly::Invented);
        let mut names: Vec<&'static str> = maelstrom_kinds.map(|kind| kind.name()).collect();
        if kinds.contains(&LogAnomaly::G1cRealtime) {
            // Maelstrom reports a real-time G1c cycle under this second name, too.
            names.push("strong-PL-2-cycle-exists");
        }
        names.sort_unstable();
        let of_kind = |kind: LogAnomaly| findings.iter().copied().filter(move |finding| finding.kind == kind);
        let kinds_with_examples =
            kinds.iter().filter(|kind| ![LogAnomaly::Invented, LogAnomaly::Unseen].contains(kind));
        let end = history.iter().map(|entry| entry.completed.at).max().unwrap_or(Time::ZERO);
        Figures {
            valid,
            error,
            worst_realtime_lag: WorstLag::from_lags(lags),
            bad_error_types: names.clone(),
            error_types: names,
            info_txn_causes: info_causes(history),
            unseen: kinds
                .contains(&LogAnomaly::Unseen)
                .then(|| Unseen::new(of_kind(LogAnomaly::Unseen), logs, end)),
            kinds: kinds_with_examples
                .map(|kind| (kind.name().replace('-', "_"), ErrorsOfKind::new(of_kind(*kind), logs)))
                .collect(),
            strict,
        }
    }
}

/// Returns the distinct reasons why operations ended with info, in the order of the history.
fn info_causes(history: &[EntryOf<Kafka>]) -> Vec<String> {
    let mut causes: Vec<String> = Vec::new();
    for entry in history {
        let Outcome::Info(reason) = &entry.outcome else { continue };
        let cause = match reason {
            Reason::TimedOut => "timeout",
            Reason::Rejected(rejection) => &rejection.text,
            Reason::NoAnswer => "a response that does not belong to the request",
        };
        if !causes.iter().any(|known| known == cause) {
            causes.push(cause.to_owned());
        }
    }
    causes
}

impl WorstLag {
    fn from_lags(lags: &[Lag<'_>]) -> Option<WorstLag> {
        // `max_by_key` returns the last of equal maxima, so reverse the list to get the first.
        let worst = lags.iter().rev().max_by_key(|lag| lag.lag)?;
        let Lag { time, client: ClientId(process), key, lag } = *worst;
        Some(WorstLag { at_ns: time.as_nanos(), process, key: key.to_owned(), lag_ns: lag.as_nanos() })
    }
}

impl ErrorsOfKind {
    fn new<'a>(findings: impl Iterator<Item = &'a Finding<'a>> + Clone, logs: &KeyLogs<'_>) -> ErrorsOfKind {
        let example = |finding: &Finding<'_>| {
            let log = logs.log(finding.key);
            let messages = finding.indexes.iter().map(|index| log.payload(*index).clone());
            Example { key: finding.key.to_owned(), messages: messages.collect() }
        };
        let count = findings.clone().count() as u64;
        ErrorsOfKind { count, errs: findings.take(MAX_ERROR_EXAMPLES).map(example).collect() }
    }
}

impl Unseen {
    fn new<'a>(findings: impl Iterator<Item = &'a Finding<'a>>, logs: &KeyLogs<'_>, end: Time) -> Unseen {
        let mut result = Unseen { at_ns: end.as_nanos(), unseen: BTreeMap::new(), messages: BTreeMap::new() };
        for finding in findings {
            *result.unseen.entry(finding.key.to_owned()).or_default() += 1;
            let messages = result.messages.entry(finding.key.to_owned()).or_default();
            if messages.len() < MAX_LISTED_UNSEEN {
                messages.push(logs.log(finding.key).payload(finding.indexes[0]).clone());
            }
        }
        result
    }
}
