//! The summary of a run, and how it is made from the history, the counters and the verdict of the workload's judge. Simulated and real runs
//! are summarized in the same way.

use std::borrow::Cow;
use std::collections::BTreeMap;

use indexmap::IndexMap;

use super::Stats;
use super::figures::common_metrics;
use crate::base::figure::{Figure, Metric, Unit, key};
use crate::base::hash::BuildWordHasher;
use crate::base::id::NodeId;
use crate::base::text::format_count;
use crate::base::time::Time;
use crate::scenario::Scenario;
use crate::scenario::expect::{Bound, valid_bounds};
use crate::sim::fault::Fault;
use crate::sim::{Counters, Digest, DiskCounters};
use crate::watch::descriptions::kind_of;
use crate::workload::time_to_all::Idle;
use crate::workload::{
    EntryOf, EventCollector as _, Judged, Outcome, Problem, Reason, RunContext, Times, Verdict, Workload,
    format_metric,
};

/// The judged result of a run.
#[derive(Clone, Debug)]
pub struct Summary {
    /// The strict verdict. It is also fail if a handler panicked or if the run did not end.
    pub verdict: Verdict,
    /// The verdict by Maelstrom's rules, which consider only what clients observed.
    pub maelstrom: Verdict,
    /// Number of nodes in the cluster.
    pub nodes: u32,
    /// Whether Maelstrom has the workload.
    pub is_in_maelstrom: bool,
    /// Whether Maelstrom would abort this run without a verdict, because a node exited or did not start.
    pub aborts: bool,
    /// Whether Maelstrom would have stopped reading the output of a node, so that its verdict is unknown.
    pub mutes: bool,
    /// Reasons why the run fails, the worst first.
    pub problems: Vec<Problem>,
    /// Histories of the first lost values.
    pub stories: Vec<String>,
    /// Reasons why a passing verdict proves little, one sentence each: for example a fault without effect, or few responses.
    pub warnings: Vec<String>,
    /// All figures, except those that take a time limit as a parameter in their name.
    pub metrics: Vec<(Figure, Metric)>,
    /// Time distributions, from which the figures with a time limit in their name are computed.
    pub times: Vec<Times>,
    /// Conditions that [should hold sometimes](crate::node::Invariants::sometimes), and whether they did in this run.
    pub reached: Vec<(&'static str, bool)>,
    /// Figures of the workload, formatted for the report.
    pub rows: Vec<(&'static str, String)>,
    /// The workload's part of the results, as JSON: Maelstrom's figures together with ours.
    pub workload: String,
    /// Number of operations by name and outcome.
    pub stats: Stats,
    /// Number of messages that Maelstrom's clients would exchange with the nodes before the run.
    pub greetings: u64,
    /// Counters of the simulator.
    pub counters: Counters,
    /// Counters of the disks, for nodes that sync.
    pub disk: DiskCounters,
    /// Messages that nodes sent after the last time at which a node learned something new, if the workload spreads values.
    pub idle: Option<Idle>,
    /// All faults of the run, with their random choices made.
    pub faults: Vec<Fault>,
    /// For each fault, the number of messages that it dropped by cutting their links.
    pub cut_by: Vec<u64>,
    /// Indices of the deviations that had no effect, because their message or input did not occur.
    pub missed: Vec<usize>,
    /// End of the storm.
    pub storm_end: Time,
    /// End of the settling time, when the final reads begin.
    pub settled: Time,
    /// Virtual time at the end of the run.
    pub ended: Time,
    /// Digest of everything that happened in the run, or [`Digest::NONE`] in real time and if the digest was omitted.
    pub digest: Digest,
}

impl Summary {
    /// Lets a run without client requests pass: the judge has nothing to check, so the invariants decide.
    pub(super) fn pass_by_invariants(&mut self) {
        self.verdict = Verdict::Pass;
        self.problems.clear();
        self.rows.push(("invariants", "they alone decide, because clients asked nothing".to_owned()));
    }

    pub(super) fn set_disk_counters(&mut self, disk: DiskCounters) {
        self.disk = disk;
        if disk != DiskCounters::default() {
            let (syncs, crashes) = (format_count(disk.syncs, "sync"), disk.lossy_crashes);
            self.rows.push(("disks", format!("{syncs}; crashes that lost unsynced writes: {crashes}")));
        }
    }

    /// Returns a short reason why the run fails, or `None` if it does not. Runs that fail in the same way have the same reason, so the
    /// shrinker can compare them. The reason names the judge and the kind of the worst problem, or the first violated bound. A run that
    /// passes although the scenario expects a failure does not count as failed, and its bounds are ignored, because they describe the
    /// expected failure.
    pub fn fingerprint(&self, scenario: &Scenario) -> Option<String> {
        let judge = &scenario.workload.name;
        let violated_bound = || {
            let bounds = scenario.expect.bounds.iter();
            let holds =
                |name: &str, bound: &Bound| bound.is_satisfied_by(self.metric(name).unwrap_or(Metric::None));
            let mut violations =
                bounds.filter(|(name, bound)| bound.as_ref().is_ok_and(|bound| !holds(name, bound)));
            violations.next().map(|(name, _)| format!("bound: {name}"))
        };
        match (self.verdict, self.problems.first()) {
            (Verdict::Pass, _) if self.passes_unexpectedly(scenario) => None,
            (Verdict::Pass, _) => violated_bound(),
            (Verdict::Unknown, Some(problem)) => Some(format!("{judge}: unknown, {}", problem.kind)),
            (Verdict::Unknown, None) => {
                let [_, fail, info] = self.stats.outcomes();
                let reason = if fail + info == 0 { "nothing was asked" } else { "nothing was answered" };
                Some(format!("{judge}: unknown, {reason}"))
            }
            (Verdict::Fail, None) => Some(format!("{judge}: fail")),
            (Verdict::Fail, Some(problem)) => Some(format!("{judge}: {}", problem.kind)),
        }
    }

    /// Returns whether the run stopped at the event that made it fail, such as a broken invariant or a panic.
    pub fn stopped_at_failure(&self) -> bool {
        self.verdict == Verdict::Fail && self.ended < self.settled
    }

    /// Returns whether the run passes although the scenario expects another verdict.
    pub fn passes_unexpectedly(&self, scenario: &Scenario) -> bool {
        self.verdict == Verdict::Pass
            && scenario.expect.verdict.is_some_and(|verdict| verdict != Verdict::Pass)
    }

    /// Returns all figures by their JSON keys. Figures whose names contain a limit are included if the scenario bounds them or if `requested`
    /// names them.
    pub fn by_key<'a>(
        &self,
        scenario: &'a Scenario,
        requested: impl Iterator<Item = &'a str>,
    ) -> IndexMap<String, Metric, BuildWordHasher> {
        let with_limit = requested.chain(valid_bounds(&scenario.expect.bounds).map(|(name, _)| name));
        let with_limit = with_limit.filter_map(|name| {
            let metric = self.times.iter().find_map(|times| times.named(name))?;
            Some((name.to_owned(), metric))
        });
        let plain = self.metrics.iter().map(|(figure, metric)| (key(figure.name, figure.unit), *metric));
        plain.chain(with_limit).collect()
    }

    /// Returns a figure by its name, which may contain a limit.
    pub fn metric(&self, name: &str) -> Option<Metric> {
        let plain = self.metrics.iter().find(|(figure, _)| figure.name == name).map(|(_, metric)| *metric);
        plain.or_else(|| self.times.iter().find_map(|times| times.named(name)))
    }
}

/// Judges a history. The caller fills in the fields that describe the run itself. If only some figures are `requested`, other parts of the result may
/// be missing.
pub fn summarize<W: Workload>(
    config: &W::Config,
    history: &[EntryOf<W>],
    collector: &W::Witness,
    run_context: &RunContext<'_>,
    counters: Counters,
    requested: Option<&[&str]>,
) -> Summary {
    let mismatches = wrong_answers::<W>(history);
    let history = if mismatches.is_empty() {
        Cow::Borrowed(history)
    } else {
        Cow::Owned(mask_wrong_answers::<W>(history))
    };
    let Judged { strict, maelstrom, problems, figures, metrics, times, rows } = match requested {
        None => W::judge_by(config, &history, collector, run_context),
        Some(requested) => W::judge_for(config, &history, collector, run_context, requested),
    };
    let rows = match rows.is_empty() {
        true => metrics.iter().map(|(name, metric)| (*name, format_metric(*metric))).collect(),
        false => rows,
    };
    let unknown = metrics.iter().find(|(name, _)| Figure::find(W::METRICS, name).is_none());
    let warning = |(name, _): &(&str, Metric)| {
        format!(
            "the judge of {} returns the figure `{name}`, but METRICS does not have it, so no table shows it",
            W::NAME
        )
    };
    let warnings: Vec<String> = unknown.map(warning).into_iter().collect();
    let stats = Stats::from_history::<W>(&history);
    let workload_metrics = W::METRICS.iter().filter(|figure| figure.unit != Unit::Within).map(|figure| {
        let entry = metrics.iter().find(|(name, _)| *name == figure.name);
        (*figure, entry.map_or(Metric::None, |(_, metric)| *metric))
    });
    let sent = counters.sent.saturating_sub(counters.services);
    let idle = collector.last_news().map(|(since, sent_before)| Idle {
        since,
        messages: sent.saturating_sub(sent_before),
        is_endless: false,
    });
    Summary {
        verdict: if mismatches.is_empty() { strict } else { Verdict::Fail },
        maelstrom,
        nodes: run_context.members.present_count(),
        is_in_maelstrom: W::IS_IN_MAELSTROM,
        aborts: false,
        mutes: false,
        problems: mismatches.into_iter().chain(problems).collect(),
        stories: Vec::new(),
        warnings,
        metrics: workload_metrics.chain(common_metrics(&counters, &stats)).collect(),
        times,
        reached: Vec::new(),
        rows,
        workload: match requested {
            None => serde_json::to_string(&figures).expect("figures can be written as JSON"),
            Some(_) => String::new(),
        },
        stats,
        greetings: u64::from(run_context.members.present_count()) * W::GREETINGS,
        counters,
        disk: DiskCounters::default(),
        idle,
        faults: Vec::new(),
        cut_by: Vec::new(),
        missed: Vec::new(),
        storm_end: Time::ZERO,
        settled: Time::ZERO,
        ended: Time::ZERO,
        digest: Digest::NONE,
    }
}

/// Returns whether the strict verdict is pass, without computing a summary.
pub(super) fn passes<W: Workload>(
    config: &W::Config,
    history: &[EntryOf<W>],
    collector: &W::Witness,
    run_context: &RunContext<'_>,
) -> bool {
    !history.iter().any(has_wrong_answer::<W>)
        && W::verdict(config, history, collector, run_context) == Verdict::Pass
}

fn has_wrong_answer<W: Workload>(entry: &EntryOf<W>) -> bool {
    matches!(&entry.outcome, Outcome::Ok(response) if !W::answers(&entry.request, response))
}

/// Returns a problem for each node that sent responses of the wrong type, with the number of such responses.
fn wrong_answers<W: Workload>(history: &[EntryOf<W>]) -> Vec<Problem> {
    let mut counts: BTreeMap<(NodeId, &str, String), u64> = BTreeMap::new();
    for entry in history.iter().filter(|entry| has_wrong_answer::<W>(entry)) {
        let Outcome::Ok(response) = &entry.outcome else { continue };
        *counts.entry((entry.node, W::function(&entry.request), kind_of(response))).or_default() += 1;
    }
    let problem = |((node, request, answer), count): ((NodeId, &str, String), u64)| {
        let times = if count == 1 { "once".to_owned() } else { format!("{count} times") };
        let text = format!(
            "{node} answered `{request}` with `{answer}`, {times}: that is a response to another kind of request"
        );
        Problem::new("wrong answer", text)
    };
    counts.into_iter().map(problem).collect()
}

/// Returns the history with unknown outcomes for operations that had a response of the wrong type, as in Maelstrom.
fn mask_wrong_answers<W: Workload>(history: &[EntryOf<W>]) -> Vec<EntryOf<W>> {
    let mut history = history.to_vec();
    for entry in history.iter_mut().filter(|entry| has_wrong_answer::<W>(entry)) {
        entry.outcome = Outcome::Info(Reason::NoAnswer);
    }
    history
}
