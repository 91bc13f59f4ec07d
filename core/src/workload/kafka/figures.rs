//! Judge for logs: collects the problems of a run, and creates the figures and the report.
//!
//! The strict verdict adds two rules to Maelstrom's: no node may invent a message or a committed offset, and every node must show all
//! acknowledged messages in the end. It relaxes one rule: after a failed poll, the client's next poll may skip messages, because the failed
//! poll may have returned them.

use std::collections::{BTreeMap, BTreeSet};

use super::descriptions::describe;
use super::lag::lags;
use super::log::KeyLogs;
use super::results::{Figures, StrictKafkaFigures, verdict};
use super::rules::{Finding, LogAnomaly, findings, missing_from_final_polls};
use super::{Kafka, Request, committed};
use crate::base::id::NodeId;
use crate::base::sort;
use crate::workload::validity::strict_verdict;
use crate::workload::{EntryOf, Figure, Judged, Metric, Outcome, Problem, RunContext, Times};

/// Figures for which the scenario key `expect` may set bounds.
pub(super) const METRICS: &[Figure] = &[
    Figure::count("attempts", "the messages that clients sent"),
    Figure::gain("acknowledged", "the messages that were acknowledged").headline(),
    Figure::count("lost", "the acknowledged messages that no client ever polled").headline(),
    Figure::count(
        "forgiven",
        "the acknowledged messages that may be missing because their node was killed just after it acknowledged them",
    ),
    Figure::count("invented", "the messages that a poll showed although no client sent them"),
    Figure::count("duplicated", "the messages that have several offsets in their log"),
    Figure::count("reused_offsets", "the offsets that several messages of one log have"),
    Figure::count("skips", "how often the polls of a client skipped messages between two that it saw"),
    Figure::count("steps_back", "how often the polls or sends of a client went back in a log"),
    Figure::count("behind", "the nodes whose final polls lack acknowledged messages"),
    Figure::count("silent", "the nodes that did not answer their final poll"),
    Figure::span(
        "lag_p50",
        "how old the first message is that a poll should have returned and did not: the time since a client first saw it; the median over all keys \
         of all polls",
    ),
    Figure::span(
        "lag_p99",
        "how old the first message is that a poll should have returned and did not: the time since a client first saw it; for 99 % of all keys \
         of all polls",
    )
    .headline(),
    Figure::span(
        "lag_max",
        "how old the first message is that a poll should have returned and did not: the time since a client first saw it; the maximum over all keys \
         of all polls",
    ),
    Figure::within(
        "lag_within_",
        "the share of the keys of all polls for which the first message that the poll lacks had been known for at most the time in the \
         figure's name",
    ),
];

/// Number of messages that clients sent, and how many of them nodes acknowledged.
#[derive(Clone, Copy, Debug)]
struct SendCounts {
    attempts: u64,
    acknowledged: u64,
}

impl SendCounts {
    fn from_history(history: &[EntryOf<Kafka>]) -> SendCounts {
        let sends = history.iter().filter(|entry| matches!(entry.request, Request::Send { .. }));
        let acknowledged = sends.clone().filter(|entry| matches!(entry.outcome, Outcome::Ok(_)));
        SendCounts { attempts: sends.count() as u64, acknowledged: acknowledged.count() as u64 }
    }
}

/// Findings that count as problems in the strict verdict, and the number of lost messages that are forgiven.
struct StrictFindings<'a> {
    findings: Vec<&'a Finding<'a>>,
    forgiven: u64,
}

impl<'a> StrictFindings<'a> {
    /// Keeps the findings that count in the strict verdict. Forgives a lost message if its node was killed just after acknowledging it.
    fn new(
        findings: &'a [Finding<'a>],
        logs: &KeyLogs<'_>,
        run_context: &RunContext<'_>,
    ) -> StrictFindings<'a> {
        let wipes = run_context.lost_disks();
        let is_forgiven = |finding: &&Finding<'_>| {
            let send = logs.log(finding.key).message(finding.indexes[0]).send;
            matches!(finding.kind, LogAnomaly::LostWrite | LogAnomaly::Unseen)
                && send.is_some_and(|send| run_context.is_in_grace(&wipes, send.node, send.completed.at))
        };
        let (forgiven, findings): (Vec<&Finding<'_>>, Vec<&Finding<'_>>) =
            findings.iter().filter(|finding| finding.counts_in.includes_strict()).partition(is_forgiven);
        let forgiven = forgiven.iter().filter(|finding| finding.kind == LogAnomaly::Unseen).count() as u64;
        StrictFindings { findings, forgiven }
    }

    fn count(&self, kinds: &[LogAnomaly]) -> u64 {
        self.findings.iter().filter(|finding| kinds.contains(&finding.kind)).count() as u64
    }

    /// Describes each finding in a sentence, worst kinds first. A lost message appears only once, even if it breaks two rules.
    fn problems(&self, logs: &KeyLogs<'_>) -> Vec<Problem> {
        let lost = self.findings.iter().filter(|finding| finding.kind == LogAnomaly::LostWrite);
        let lost: BTreeSet<(&str, usize)> = lost.map(|finding| (finding.key, finding.indexes[0])).collect();
        let repeats_lost_write = |finding: &Finding<'_>| {
            finding.kind == LogAnomaly::Unseen && lost.contains(&(finding.key, finding.indexes[0]))
        };
        let mut reported = self.findings.clone();
        reported.retain(|finding| !repeats_lost_write(finding));
        sort::by_key(&mut reported, |finding| finding.kind);
        let problem = |finding: &Finding<'_>| {
            Problem::new(finding.kind.name(), describe(finding, logs.log(finding.key)))
        };
        reported.into_iter().map(problem).collect()
    }
}

/// What the final polls show about the nodes.
struct FinalPolls<'a> {
    /// For each node whose final polls lack messages, those messages as `(key, message index)`.
    behind: BTreeMap<NodeId, Vec<(&'a str, usize)>>,
    /// Surviving nodes that did not answer their final poll.
    silent: Vec<NodeId>,
}

impl<'a> FinalPolls<'a> {
    /// Finds the surviving nodes whose final polls lack messages, and the nodes that did not answer.
    fn new(
        history: &'a [EntryOf<Kafka>],
        logs: &KeyLogs<'a>,
        run_context: &RunContext<'_>,
    ) -> FinalPolls<'a> {
        let mut behind = missing_from_final_polls(history, logs);
        let silent = run_context.survivors().iter().filter(|node| !behind.contains_key(node)).collect();
        behind.retain(|_, missing| !missing.is_empty());
        FinalPolls { behind, silent }
    }

    fn problems(&self, logs: &KeyLogs<'_>) -> Vec<Problem> {
        let behind = self.behind.iter().map(|(node, missing)| {
            let (key, index) = missing[0];
            let (first, count) = (logs.log(key).payload(index), missing.len());
            let example = format!("message {first} of key {key:?}");
            let text = match count {
                1 => format!("the final polls of {node} lack {example}, which other polls showed"),
                _ => format!(
                    "the final polls of {node} lack {count} messages that other polls showed, for example {example}"
                ),
            };
            ("behind", text)
        });
        let silent =
            self.silent.iter().map(|node| ("silent", format!("{node} did not answer its final poll")));
        behind.chain(silent).map(|(kind, text)| Problem::new(kind, text)).collect()
    }
}

/// Judges the history of a kafka run by Maelstrom's rules and by the strict rules.
pub(super) fn judge(history: &[EntryOf<Kafka>], run_context: &RunContext<'_>) -> Judged<Figures> {
    let (logs, sends, lags) =
        (KeyLogs::from_history(history), SendCounts::from_history(history), lags(history));
    let all_findings = findings(history, &logs);
    let violations = StrictFindings::new(&all_findings, &logs, run_context);
    let final_polls = FinalPolls::new(history, &logs, run_context);
    let lag_times = Times::new("lag", lags.iter().map(|lag| Some(lag.lag)));
    let problems = violations.problems(&logs).into_iter().chain(committed::problems(history, &logs));
    let problems: Vec<Problem> = problems.chain(final_polls.problems(&logs)).collect();
    let strict = strict_verdict(problems.len(), sends.acknowledged);
    let strict_figures = StrictKafkaFigures {
        attempt_count: sends.attempts,
        acknowledged_count: sends.acknowledged,
        invented_count: violations.count(&[LogAnomaly::Invented]),
        forgiven_count: violations.forgiven,
        behind: final_polls.behind.iter().map(|(node, missing)| (*node, missing.len() as u64)).collect(),
        silent: final_polls.silent.clone(),
    };
    Judged {
        strict,
        maelstrom: verdict(&all_findings, &logs),
        problems,
        metrics: metrics(sends, &violations, &final_polls, &lag_times),
        rows: rows(sends, &violations, &lag_times, run_context),
        times: vec![lag_times],
        figures: Figures::new(&all_findings, &logs, &lags, history, strict_figures),
    }
}

fn metrics(
    sends: SendCounts,
    violations: &StrictFindings<'_>,
    final_polls: &FinalPolls<'_>,
    lag_times: &Times,
) -> Vec<(&'static str, Metric)> {
    let count = |kinds: &[LogAnomaly]| Metric::Count(violations.count(kinds));
    let nonmonotonic =
        [LogAnomaly::NonmonotonicSend, LogAnomaly::IntNonmonotonicPoll, LogAnomaly::NonmonotonicPoll];
    vec![
        ("attempts", Metric::Count(sends.attempts)),
        ("acknowledged", Metric::Count(sends.acknowledged)),
        ("lost", count(&[LogAnomaly::Unseen])),
        ("forgiven", Metric::Count(violations.forgiven)),
        ("invented", count(&[LogAnomaly::Invented])),
        ("duplicated", count(&[LogAnomaly::Duplicate])),
        ("reused_offsets", count(&[LogAnomaly::InconsistentOffsets])),
        ("skips", count(&[LogAnomaly::IntPollSkip, LogAnomaly::PollSkip])),
        ("steps_back", count(&nonmonotonic)),
        ("behind", Metric::Count(final_polls.behind.len() as u64)),
        ("silent", Metric::Count(final_polls.silent.len() as u64)),
        ("lag_p50", lag_times.quantile(500)),
        ("lag_p99", lag_times.quantile(990)),
        ("lag_max", lag_times.quantile(1_000)),
    ]
}

/// Returns the report lines about messages and consumer lag, each as `(label, text)`.
fn rows(
    sends: SendCounts,
    violations: &StrictFindings<'_>,
    lag_times: &Times,
    run_context: &RunContext<'_>,
) -> Vec<(&'static str, String)> {
    let SendCounts { attempts, acknowledged } = sends;
    let lost = violations.count(&[LogAnomaly::Unseen]);
    let mut summary = format!("{attempts} sent, {acknowledged} acknowledged, {lost} lost");
    if violations.forgiven > 0 {
        summary +=
            &format!(", {} forgiven ({})", violations.forgiven, run_context.forgiveness_reason("had them"));
    }
    let [p50, p99, max] = [500, 990, 1_000].map(|permille| lag_times.quantile(permille));
    let lag = match lag_times.count() {
        0 => "no client polled a key".to_owned(),
        _ => format!("50 % of polls within {p50}, 99 % within {p99}, all within {max}"),
    };
    vec![("log entries", summary), ("lag", lag)]
}
