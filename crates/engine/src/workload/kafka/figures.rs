//! The judge of the kafka workload: collects the problems of a run, and creates the figures and the report.
//!
//! The strict verdict adds three rules to Maelstrom's: no node may invent a message or a committed offset, a
//! poll must begin at the offset that it asks for, and every node must show all acknowledged messages in the
//! end. It relaxes one rule: a client may miss the messages that a failed poll of its own has returned.

use super::citations::KeyOperations;
use super::descriptions::describe;
use super::lag::lags;
use super::log::KeyLogs;
use super::results::{Figures, StrictKafkaFigures, maelstrom_reason, maelstrom_verdict};
use super::rules::{Finding, LogAnomaly, find_violations, missing_messages};
use super::{Entry, Request, committed, polled_messages};
use crate::base::hash::IndexSet;
use crate::base::id::NodeId;
use crate::workload::forgiven::{Forgivable, forgive};
use crate::workload::problem_kind::ProblemKind;
use crate::workload::validity::strict_verdict;
use crate::workload::{Figure, Judged, Metric, Outcome, Phase, Problem, RunContext, Times, Verdict};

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
    Figure::count("skips", "how often the polls of a client skipped messages"),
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

/// The findings that count as problems in the strict verdict.
/// `forgiven_count` counts the lost messages that do not.
struct StrictFindings<'a> {
    findings: Vec<&'a Finding<'a>>,
    forgiven_count: u64,
}

impl<'a> StrictFindings<'a> {
    /// Keeps the findings that count in the strict verdict.
    /// Forgives a lost message if its node lost its disk just after acknowledging it.
    fn new(findings: &'a [Finding<'a>], logs: &KeyLogs<'_>, run_context: &RunContext<'_>) -> Self {
        let wipes = run_context.disk_losses();
        let mut strict = StrictFindings { findings: Vec::new(), forgiven_count: 0 };
        for finding in findings.iter().filter(|finding| finding.counts_in.includes_strict()) {
            let send = logs.log(finding.key).message(finding.indexes[0]).send;
            let is_forgiven = matches!(finding.kind, LogAnomaly::LostWrite | LogAnomaly::Unseen)
                && send.is_some_and(|send| run_context.is_in_grace(&wipes, send.node, send.completed.at));
            if !is_forgiven {
                strict.findings.push(finding);
            } else if finding.kind == LogAnomaly::Unseen {
                // Each `LostWrite` also has an `Unseen` finding, so this counts each message once.
                strict.forgiven_count += 1;
                forgive(run_context, Forgivable::of_lost_writes(run_context), 1);
            }
        }
        strict
    }

    fn count(&self, kinds: &[LogAnomaly]) -> u64 {
        self.findings.iter().filter(|finding| kinds.contains(&finding.kind)).count() as u64
    }

    /// Describes each finding in a sentence, worst kinds first.
    /// A lost message appears only once, even if it breaks two rules.
    fn problems(
        &self,
        history: &'a [Entry],
        logs: &'a KeyLogs<'a>,
        run_context: &RunContext<'_>,
    ) -> Vec<Problem> {
        let mut findings = self.findings.clone();
        findings.sort_by_key(|finding| finding.kind);
        let mut problems = Vec::new();
        let mut lost_writes = IndexSet::default();
        for finding in findings {
            let message = (finding.key, finding.indexes[0]);
            // `LostWrite` sorts before `Unseen`, so `lost_writes` is complete when the loop reaches the first
            // `Unseen`.
            if finding.kind == LogAnomaly::LostWrite {
                lost_writes.insert(message);
            } else if finding.kind == LogAnomaly::Unseen && lost_writes.contains(&message) {
                continue;
            }

            let key = finding.key;
            let log = logs.log(finding.key);
            let problem = Problem::new(finding.kind.name(), describe(finding, log));
            // A message at the end of its log may still become visible.
            let problem = run_context.mark_eventual_if(problem, || finding.kind == LogAnomaly::Unseen);
            problems.push(run_context.cite(problem, || KeyOperations { history, key, log }.cite(finding)));
        }
        problems
    }
}

/// The nodes that fail the check of the final polls, which clients send after the cluster has settled.
struct FinalPolls<'a> {
    /// The last final poll of each node whose final polls lack messages, by node, with the missing messages
    /// as `(key, message index)`.
    behind: Vec<(&'a Entry, Vec<(&'a str, usize)>)>,
    /// Surviving nodes that did not answer their final poll.
    silent: Vec<NodeId>,
}

impl<'a> FinalPolls<'a> {
    /// Finds the nodes whose final polls lack messages, and the surviving nodes that answered no final poll.
    fn new(history: &'a [Entry], logs: &KeyLogs<'a>, run_context: &RunContext<'_>) -> FinalPolls<'a> {
        let polls = list_current_polls(history);

        let mut behind = Vec::new();
        for node_polls in polls.chunk_by(|a, b| a.node == b.node) {
            let missing = missing_messages(node_polls, logs);
            if !missing.is_empty() {
                behind.push((node_polls[node_polls.len() - 1], missing));
            }
        }

        let mut silent = Vec::new();
        for node in run_context.survivors().iter() {
            if polls.binary_search_by_key(&node, |poll| poll.node).is_err() {
                silent.push(node);
            }
        }
        FinalPolls { behind, silent }
    }

    /// Adds a problem for each node that is behind or silent.
    fn add_problems(
        &self,
        history: &[Entry],
        logs: &KeyLogs<'_>,
        run_context: &RunContext<'_>,
        problems: &mut Vec<Problem>,
    ) {
        for (last_poll, missing) in &self.behind {
            let node = last_poll.node;
            let (key, index) = missing[0];
            let example = format!("message {} of key {key:?}", logs.log(key).payload(index));
            let text = match missing.len() {
                1 => format!("the final polls of {node} lack {example}, which other polls showed"),
                count => format!(
                    "the final polls of {node} lack {count} messages that other polls showed, for example {example}"
                ),
            };

            let operations = KeyOperations { history, key, log: logs.log(key) };
            let problem = run_context.mark_eventual(Problem::new(ProblemKind::Behind, text));
            problems.push(run_context.cite(problem, || operations.cite_missing(last_poll, index)));
        }
        problems.extend(self.silent.iter().map(|node| run_context.silence(*node, "poll")));
    }
}

/// Returns the answered final polls that no later reading has replaced, sorted by node.
fn list_current_polls(history: &[Entry]) -> Vec<&Entry> {
    let mut polls: Vec<&Entry> = history
        .iter()
        .filter(|op| op.phase == Phase::Final && matches!(op.request, Request::Poll { .. }))
        .collect();
    polls.sort_by_key(|poll| poll.node);

    let mut current = Vec::new();
    for node_polls in polls.chunk_by(|a, b| a.node == b.node) {
        let node_start = current.len();
        for reading in node_polls.chunk_by(|a, b| is_same_reading(a, b)) {
            // A reading with a failed poll may have ended early, so it only adds to the earlier ones.
            if reading.iter().all(|poll| polled_messages(poll).is_some()) {
                current.truncate(node_start);
            }
            current.extend(reading.iter().filter(|poll| polled_messages(poll).is_some()));
        }
    }
    current
}

/// Returns whether two consecutive final polls of a node belong to one reading of its logs.
/// A run that waits has a new client for each reading. One also takes over after an unknown outcome.
fn is_same_reading(poll: &Entry, next: &Entry) -> bool {
    poll.client == next.client || matches!(poll.outcome, Outcome::Info(_))
}

/// Judges the history of a kafka run by Maelstrom's rules and by the strict rules.
pub(super) fn judge(history: &[Entry], run_context: &RunContext<'_>) -> Judged<Figures> {
    let logs = KeyLogs::from_history(history);
    let lags = lags(history);
    let all_findings = find_violations(history, &logs);
    let findings = StrictFindings::new(&all_findings, &logs, run_context);
    let final_polls = FinalPolls::new(history, &logs, run_context);
    let lag_times = Times::new("lag", lags.iter().map(|lag| Some(lag.lag)));

    let mut problems = findings.problems(history, &logs, run_context);
    problems.append(&mut committed::problems(history, &logs, run_context));
    final_polls.add_problems(history, &logs, run_context, &mut problems);

    let sends = || history.iter().filter(|op| matches!(op.request, Request::Send { .. }));
    let counts = StrictKafkaFigures {
        attempt_count: sends().count() as u64,
        acknowledged_count: sends().filter(|send| matches!(send.outcome, Outcome::Ok(_))).count() as u64,
        invented_count: findings.count(&[LogAnomaly::Invented]),
        forgiven_count: findings.forgiven_count,
        behind: final_polls.behind.iter().map(|(poll, missing)| (poll.node, missing.len())).collect(),
        silent: final_polls.silent,
    };

    let strict = strict_verdict(problems.len(), counts.acknowledged_count);
    let maelstrom = maelstrom_verdict(&all_findings, &logs, history);
    // If both verdicts are fail, Maelstrom's needs no reason of its own.
    let both_fail = strict == Verdict::Fail && maelstrom == Verdict::Fail;
    let reason = if both_fail { None } else { maelstrom_reason(&all_findings, &logs, history) };

    Judged {
        strict,
        maelstrom,
        problems,
        metrics: metrics(&counts, &findings, &lag_times),
        rows: rows(&counts, &findings, &lag_times, run_context),
        times: vec![lag_times],
        figures: Figures::new(&all_findings, &logs, &lags, history, counts),
        omissions: Vec::new(),
        maelstrom_reason: reason,
    }
}

/// Returns the values of the figures in `METRICS`, by name.
fn metrics(
    counts: &StrictKafkaFigures,
    findings: &StrictFindings<'_>,
    lag_times: &Times,
) -> Vec<(&'static str, Metric)> {
    let count = |kinds: &[LogAnomaly]| Metric::Count(findings.count(kinds));
    let nonmonotonic =
        [LogAnomaly::NonmonotonicSend, LogAnomaly::IntNonmonotonicPoll, LogAnomaly::NonmonotonicPoll];
    vec![
        ("attempts", Metric::Count(counts.attempt_count)),
        ("acknowledged", Metric::Count(counts.acknowledged_count)),
        ("lost", count(&[LogAnomaly::Unseen])),
        ("forgiven", Metric::Count(counts.forgiven_count)),
        ("invented", count(&[LogAnomaly::Invented])),
        ("duplicated", count(&[LogAnomaly::Duplicate])),
        ("reused_offsets", count(&[LogAnomaly::InconsistentOffsets])),
        ("skips", count(&[LogAnomaly::IntPollSkip, LogAnomaly::PollSkip, LogAnomaly::SkippedStart])),
        ("steps_back", count(&nonmonotonic)),
        ("behind", Metric::Count(counts.behind.len() as u64)),
        ("silent", Metric::Count(counts.silent.len() as u64)),
        ("lag_p50", lag_times.quantile(500)),
        ("lag_p99", lag_times.quantile(990)),
        ("lag_max", lag_times.quantile(1_000)),
    ]
}

/// Returns the report lines about messages and consumer lag, each as `(label, text)`.
fn rows(
    counts: &StrictKafkaFigures,
    findings: &StrictFindings<'_>,
    lag_times: &Times,
    run_context: &RunContext<'_>,
) -> Vec<(&'static str, String)> {
    let StrictKafkaFigures { attempt_count, acknowledged_count, forgiven_count, .. } = counts;
    let lost = findings.count(&[LogAnomaly::Unseen]);
    let mut summary = format!("{attempt_count} sent, {acknowledged_count} acknowledged, {lost} lost");
    if *forgiven_count > 0 {
        summary += &format!(", {forgiven_count} forgiven ({})", run_context.forgiveness_reason("had them"));
    }

    let p50 = lag_times.quantile(500);
    let p99 = lag_times.quantile(990);
    let max = lag_times.quantile(1_000);
    let lag = match lag_times.count() {
        0 => "no client polled a key".to_owned(),
        _ => format!("50 % of polls within {p50}, 99 % within {p99}, all within {max}"),
    };
    vec![("log entries", summary), ("lag", lag)]
}
