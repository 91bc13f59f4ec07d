//! Builds the summary of a run from its history, its counters and the judge's verdict.
//! Simulated and real runs share this code.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use rumormill_engine::base::figure::{Figure, Metric, Unit, key};
use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::base::text::{format_count, printable};
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::expect::valid_bounds;
use rumormill_engine::scenario::roles::RoleMembers;
use rumormill_engine::sim::aimed_faults::AimedHit;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::{Counters, Digest, DiskCounters};
use rumormill_engine::watch::descriptions::payload_type;
use rumormill_engine::workload::citation::{CitationLog, Citations, WithCitations};
use rumormill_engine::workload::forgiven::{Forgivable, Forgiven, forgive};
use rumormill_engine::workload::problem_kind::{Fingerprint, ProblemKind};
use rumormill_engine::workload::time_to_all::Idle;
use rumormill_engine::workload::{
    Citation, Entry, EntryOf, EventCollector as _, Evidence, HistoryIndex, Judged, Outcome, Phase, Problem,
    Reason, RunContext, RunFigures, Synopsis, Times, Verdict, Workload, format_metric,
};
use rumormill_node::node::rare_paths::RarePathUse;

use super::figures::push_common_metrics;
use super::patience::Backlog;
use super::silence::NodeWaits;
use super::stats::Stats;
use super::warnings::{WarningKind, WarningTopic, add_warnings};

mod evidence;
mod final_answers;
pub mod hang;
mod masking;
pub mod programs;

pub(crate) use evidence::Finding;
pub use evidence::resolve_citation;
use evidence::{CitationResolver, ErasedEntry, EvidenceTable};
pub(crate) use final_answers::FinalAnswers;
pub use final_answers::{describes_state, excuse_refusals, require_final_answers};
use masking::Unmasked;
pub use masking::{find_unmasked, mask_summary};

/// The label of the row that says that the check of recovery has succeeded.
pub(super) const RECOVERY_LABEL: &str = "recovery";
/// The label of the row that says that the check of recovery has failed the run.
pub(super) const FINDER_LABEL: &str = "found by";
/// The label of the row that counts the bytes of messages.
pub(super) const BYTES_LABEL: &str = "bytes";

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
    /// The evidence for the problems. [`evidence_of`](Summary::evidence_of) looks it up.
    #[doc(hidden)]
    pub evidence_table: EvidenceTable,
    /// The problems that more time may remove.
    #[doc(hidden)]
    pub eventual: IndexSet<Problem>,
    /// The problems that were left when a wait expired. The summary shows those from before the wait.
    #[doc(hidden)]
    pub after_wait: Option<Vec<Problem>>,
    /// What has overlapped the final requests. It is known only if Rust nodes have failed.
    #[doc(hidden)]
    pub backlog: Backlog,
    /// What the judge has forgiven.
    #[doc(hidden)]
    pub forgiven: Forgiven,
    /// How many of the things that the judge awaits have happened, if it counts them.
    #[doc(hidden)]
    pub progress: usize,
    /// The rare paths about which the nodes have asked.
    #[doc(hidden)]
    pub rare_paths: Vec<RarePathUse>,
    /// The members of each role. A node may need them to answer its final request.
    #[doc(hidden)]
    pub roles: RoleMembers,
    /// What the nodes wait for in the end, if that may explain the verdict.
    #[doc(hidden)]
    pub waits: Vec<NodeWaits>,
    /// The original, if the summary is masked.
    #[doc(hidden)]
    pub unmasked: Option<Arc<Unmasked>>,
    /// What the judge did not check. [`warnings`](Summary::warnings) reports it.
    #[doc(hidden)]
    pub omissions: Vec<String>,
    /// Why Maelstrom's checker gives no pass, if the judge says so.
    pub maelstrom_reason: Option<String>,
    /// Whether the check of recovery has succeeded.
    pub has_recovered: bool,
    /// Whether only the check of recovery has failed the run.
    pub has_failed_recovery: bool,
    /// For each of the first few lost values, a text that tells what happened to it.
    pub stories: Vec<String>,
    /// The failures and errors of external programs.
    #[doc(hidden)]
    pub programs: programs::ProgramIncidents,
    /// Reasons why a passing verdict proves little, one sentence each: for example a fault without effect, or
    /// few responses.
    pub warnings: Vec<String>,
    /// The kind of each warning, by its text.
    /// A warning that has none is about the nodes, and is like no other.
    #[doc(hidden)]
    pub warning_kinds: IndexMap<String, WarningKind>,
    /// All figures, except those with a time limit in their name, such as `time_to_all_within_2s`.
    pub metrics: Vec<(Figure, Metric)>,
    /// Distributions of durations, from which figures such as `time_to_all_within_2s` are computed on demand.
    pub times: Vec<Times>,
    /// Conditions that [should hold sometimes](rumormill_engine::node::Invariants::sometimes), and whether
    /// they did in this run.
    pub reached: Vec<(&'static str, bool)>,
    /// Figures of the workload, formatted for the report.
    pub rows: Vec<(&'static str, String)>,
    /// The workload's [`synopsis`](Workload::synopsis), which is called only for a report.
    #[doc(hidden)]
    pub synopsis_of: fn(&RunFigures<'_>) -> Synopsis,
    /// The workload's part of the results, as JSON: Maelstrom's figures together with ours.
    pub workload: String,
    /// Number of operations by name and outcome.
    #[doc(hidden)]
    pub stats: Stats,
    /// Number of setup messages, such as `init` and `init_ok`, that Maelstrom would exchange with the nodes
    /// before the run.
    pub greetings: u64,
    /// Counters of the simulator.
    pub counters: Counters,
    /// Counters of the disks, for nodes that sync.
    #[doc(hidden)]
    pub disk: DiskCounters,
    /// The traffic after the last value had spread. `None` if the workload spreads no values.
    #[doc(hidden)]
    pub idle: Option<Idle>,
    /// All faults of the run, with their random choices made.
    pub faults: Vec<Fault>,
    /// For each fault, the number of messages that it dropped by cutting their links.
    pub cut_by: Vec<u64>,
    /// Indices of the faults that met no message, input, sync or stall, ascending.
    /// `fault_effects` interprets them.
    #[doc(hidden)]
    pub untouched: Vec<usize>,
    /// Where the aimed faults have hit, for the shrinker.
    #[doc(hidden)]
    pub aimed_hits: Vec<AimedHit>,
    /// Indices of the deviations that had no effect, because their message or input did not occur.
    pub missed: Vec<usize>,
    /// The same for the ids of the steps of its order.
    #[doc(hidden)]
    pub missed_steps: Vec<u32>,
    /// End of the storm.
    pub storm_end: Time,
    /// End of the settling time, when the final reads begin.
    pub settled: Time,
    /// Virtual time at the end of the run.
    pub ended: Time,
    /// Digest of all events of the run.
    /// `Digest::NONE` if the run was in real time, or if hashing was turned off.
    pub digest: Digest,
}

/// Returns what all runs with this failure have in common, or `None` if the run passes.
///
/// That is the [fingerprint](Summary::fingerprint), with the place of a panic or of a program's crash, and
/// without the panic's message. A fingerprint has no line number, so that it survives an edit of the file.
pub fn identify_failure(scenario: &Scenario, summary: &Summary) -> Option<String> {
    let fingerprint = summary.fingerprint(scenario)?;
    if summary.verdict != Verdict::Fail {
        return Some(fingerprint);
    }

    match summary.evidence().and_then(|evidence| evidence.location.as_deref()) {
        Some(location) if summary.worst_kind() == Some(ProblemKind::Panic) => {
            let kind = &ProblemKind::Panic.with_detail(location);
            Some(Fingerprint::Fail { workload: &scenario.workload.name, kind }.to_string())
        }
        Some(location) => Some(format!("{fingerprint}: {location}")),
        None => Some(fingerprint),
    }
}

/// Returns whether a run has looked for problems of this kind, so that their absence means something.
pub fn has_judged(summary: &Summary, kind: &str) -> bool {
    if ProblemKind::from_kind(kind) != Some(ProblemKind::Check) {
        return !summary.stopped_at_failure();
    }
    let is_this_check = |name: &&str| ProblemKind::Check.with_detail(&printable(name)) == kind;
    summary.programs.passed_checks.iter().any(is_this_check)
        || summary.problems.iter().any(|problem| problem.kind == kind)
}

/// Returns whether a run fails or misses a bound. A run without a verdict does neither.
pub fn is_failure(scenario: &Scenario, summary: &Summary) -> bool {
    summary.verdict != Verdict::Unknown && summary.fingerprint(scenario).is_some()
}

impl Summary {
    /// Lets a run without client requests pass: the judge has nothing to check, so the invariants decide.
    pub(crate) fn pass_by_invariants(&mut self) {
        self.verdict = Verdict::Pass;
        self.problems.clear();
        self.rows.push(("invariants", "they alone decide, because clients asked nothing".to_owned()));
    }

    /// Fails a run that a problem has stopped. The problems of its judge are consequences of that.
    pub(crate) fn fail_by_stop(&mut self, problem: Problem, evidence: Evidence) {
        self.verdict = Verdict::Fail;
        // For Maelstrom, a node that panics is a process that has exited.
        self.aborts = ProblemKind::of(&problem) == Some(ProblemKind::Panic);
        self.problems.clear();
        self.insert_finding(0, Finding { problem, evidence: Some(evidence) });
    }

    /// Returns the kind of the worst problem, if it is a built-in one.
    #[doc(hidden)]
    pub fn worst_kind(&self) -> Option<ProblemKind> {
        ProblemKind::of(self.problems.first()?)
    }

    /// Adds the results of the `sometimes` invariants, as (name, whether it ever held).
    pub(crate) fn with_reached(mut self, reached: Vec<(&'static str, bool)>) -> Summary {
        let mut parts = Vec::new();
        for (name, has_held) in &reached {
            parts.push(format!("{name}: {}", if *has_held { "yes" } else { "no" }));
        }
        if !parts.is_empty() {
            self.rows.push(("sometimes", parts.join("; ")));
        }
        Summary { reached, ..self }
    }

    /// Accounts for what the judge did not see, and returns the number of warnings that this adds.
    /// Missing final answers may fail the run. Each of the judge's omissions becomes a warning.
    pub(crate) fn check_coverage(&mut self, scenario: &Scenario) -> u64 {
        let earlier_count = self.warnings.len();
        let excused = require_final_answers(self, scenario);
        add_warnings(self, excused);

        // A judge may leave out different things in different seeds, so only equal omissions are of one kind.
        let mut warnings = Vec::new();
        for text in std::mem::take(&mut self.omissions) {
            warnings.push((format!("not checked: {text}"), WarningKind::about(WarningTopic::LeftOut, &text)));
        }
        add_warnings(self, warnings);
        (self.warnings.len() - earlier_count) as u64
    }

    /// Stores the counters of the disks, and adds a row about them unless all are zero.
    #[doc(hidden)]
    pub fn set_disk_counters(&mut self, disk: DiskCounters) {
        self.disk = disk;
        if disk != DiskCounters::default() {
            let syncs = format_count(disk.syncs, "sync");
            let crashes = disk.lossy_crashes;
            self.rows.push(("disks", format!("{syncs}; crashes that lost unsynced writes: {crashes}")));
        }
    }

    /// Returns a short reason why the run fails, or `None` if it passes.
    ///
    /// The reason names the judge and the kind of the worst problem, or the first violated bound. Runs that
    /// fail in the same way have the same reason, so the shrinker can compare them. If the scenario expects a
    /// failure and the run passes, the bounds are ignored, because they describe the expected failure.
    ///
    /// For a system, the reason also has the forbidden pattern that a log has matched, or the sentence of a
    /// check without its data.
    pub fn fingerprint(&self, scenario: &Scenario) -> Option<String> {
        let workload = &scenario.workload.name;
        let worst_kind = self.problems.first().map(|problem| &*problem.kind);
        let fingerprint = match self.verdict {
            Verdict::Pass if self.passes_unexpectedly(scenario) => return None,
            Verdict::Pass => Fingerprint::Bound { figure: self.find_missed_bound(scenario)? },
            Verdict::Unknown => {
                let [_, fail, info] = self.stats.outcomes();
                let reason = if fail + info == 0 {
                    ProblemKind::NothingWasAsked
                } else {
                    ProblemKind::NothingWasAnswered
                };
                Fingerprint::Unknown { workload, kind: worst_kind.unwrap_or(reason.id()) }
            }
            Verdict::Fail => {
                Fingerprint::Fail { workload, kind: worst_kind.unwrap_or(ProblemKind::Unspecified.id()) }
            }
        };

        let words = worst_kind.and_then(|kind| self.programs.identity_of(kind));
        Some(match words {
            Some(words) => format!("{fingerprint}: {words}"),
            None => fingerprint.to_string(),
        })
    }

    /// Returns the name of the first figure that misses its bound.
    fn find_missed_bound<'a>(&self, scenario: &'a Scenario) -> Option<&'a str> {
        for (name, bound) in valid_bounds(&scenario.expect.bounds) {
            if !bound.is_satisfied_by(self.metric(name).unwrap_or(Metric::None)) {
                return Some(name);
            }
        }
        None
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

    /// Returns all figures by their JSON keys.
    /// A figure such as `time_to_all_within_2s` is included only if it is `requested` or the scenario has a
    /// bound for it.
    #[doc(hidden)]
    pub fn by_key<'a>(
        &self,
        scenario: &'a Scenario,
        requested: impl Iterator<Item = &'a str>,
    ) -> IndexMap<String, Metric> {
        let mut metrics = IndexMap::default();
        for (figure, metric) in &self.metrics {
            metrics.insert(key(figure.name, figure.unit), *metric);
        }

        for name in requested.chain(valid_bounds(&scenario.expect.bounds).map(|(name, _)| name)) {
            if let Some(metric) = self.metric_with_limit(name) {
                metrics.insert(name.to_owned(), metric);
            }
        }
        metrics
    }

    /// Returns the value of a figure. The name may end in a time limit, as in `time_to_all_within_2s`.
    pub fn metric(&self, name: &str) -> Option<Metric> {
        let plain = self.metrics.iter().find(|(figure, _)| figure.name == name).map(|(_, metric)| *metric);
        plain.or_else(|| self.metric_with_limit(name))
    }

    fn metric_with_limit(&self, name: &str) -> Option<Metric> {
        self.times.iter().find_map(|times| times.metric_by_name(name))
    }
}

/// Returns what the workload says about a run.
pub fn synopsis(summary: &Summary) -> Synopsis {
    let [succeeded, fail, info] = summary.stats.outcomes();
    // Short reports say this in their own words.
    let rows =
        summary.rows.iter().filter(|(label, _)| ![RECOVERY_LABEL, FINDER_LABEL, BYTES_LABEL].contains(label));
    let rows: Vec<_> = rows.cloned().collect();

    let mut figures = RunFigures::default();
    figures.succeeded = succeeded;
    figures.unsuccessful = fail + info;
    figures.rows = &rows;
    figures.metrics = &summary.metrics;
    figures.node_count = summary.nodes;
    figures.served_role = summary.programs.served_role;
    figures.has_permanent_outage = summary.faults.iter().any(|fault| fault.permanently_down().is_some());
    (summary.synopsis_of)(&figures)
}

/// Judges a history. The caller fills in the fields that describe the run itself, such as `faults`, `ended`
/// and `digest`. If `requested` names some figures, the judge may omit all others, and [`Summary::workload`]
/// is empty.
pub fn summarize<W: Workload>(
    config: &W::Config,
    history: &[EntryOf<W>],
    collector: &W::Witness,
    run_context: &RunContext<'_>,
    counters: Counters,
    requested: Option<&[&str]>,
) -> Summary {
    summarize_excusing::<W>(BTreeSet::new(), config, history, collector, run_context, counters, requested)
}

/// Returns the nodes of the scenario's groups without clients, and the `inner` ones, whose roles have none.
pub fn list_nodes_without_clients(scenario: &Scenario, inner: &NodeSet) -> BTreeSet<NodeId> {
    inner.iter().chain(rumormill_engine::scenario::groups::nodes_without_clients(scenario)).collect()
}

/// Returns those of the nodes that have served no final request.
pub(crate) fn without_final_answers<Q, A>(
    mut nodes: BTreeSet<NodeId>,
    history: &[Entry<Q, A>],
) -> BTreeSet<NodeId> {
    for entry in history {
        if entry.phase == Phase::Final && matches!(entry.outcome, Outcome::Ok(_)) {
            nodes.remove(&entry.node);
        }
    }
    nodes
}

/// Judges a history like [`summarize`], but the `excused` nodes need not answer the final request.
/// If such a node does answer, its answer is judged.
pub fn summarize_excusing<W: Workload>(
    excused: BTreeSet<NodeId>,
    config: &W::Config,
    history: &[EntryOf<W>],
    collector: &W::Witness,
    run_context: &RunContext<'_>,
    counters: Counters,
    requested: Option<&[&str]>,
) -> Summary {
    let excused = without_final_answers(excused, history);

    // The judge gets a history without responses of the wrong type. Those become problems of their own.
    let mut masked_history = Cow::Borrowed(history);
    let mut wrong_answers = Vec::new();
    for (index, entry) in history.iter().enumerate() {
        if let Some(response) = response_of_wrong_type::<W>(entry) {
            let request = W::function(&entry.request);
            let answer = WrongAnswer { node: entry.node, request, response: payload_type(response) };
            wrong_answers.push((answer, entry.invoked));
            // As in Maelstrom, the outcome of such an operation is unknown.
            masked_history.to_mut()[index].outcome = Outcome::Info(Reason::NoAnswer);
        }
    }

    // Through its context, the judge records the operations that it cites, and learns the excused nodes.
    let citations = CitationLog::default();
    let fault_log =
        &WithCitations { faults: run_context.fault_log, citations: &citations, excused: &excused };
    let run_context = &RunContext { fault_log, ..run_context.clone() };
    let Judged { strict, maelstrom, problems, figures, metrics, times, rows, omissions, maelstrom_reason } =
        match requested {
            None => W::judge_by(config, &masked_history, collector, run_context),
            Some(requested) => W::judge_for(config, &masked_history, collector, run_context, requested),
        };

    let figures = match requested {
        None => serde_json::to_string(&figures).expect("figures can be written as JSON"),
        Some(_) => String::new(),
    };

    let result = WorkloadResult {
        name: W::NAME,
        declared_figures: W::METRICS,
        synopsis_of: W::synopsis,
        is_in_maelstrom: W::IS_IN_MAELSTROM,
        greetings_per_node: W::GREETINGS,
        judged: Judged {
            strict,
            maelstrom,
            problems,
            figures,
            metrics,
            times,
            rows,
            omissions,
            maelstrom_reason,
        },
        wrong_answers: describe_wrong_answers(wrong_answers, run_context),
        stats: Stats::from_history::<W>(&masked_history),
        last_update: collector.last_news(),
    };

    let mut summary = result.into_summary(run_context.members.present_count(), counters);
    let ended = run_context.ended;
    // The failed final requests of the excused nodes, which `run_context` now knows, do not count.
    if !excused.is_empty() && !history.is_empty() {
        summary.stats.final_answers.excuse_unused(run_context);
    }

    // If the run passes all the same, a later stage has forgiven these.
    if W::final_request().is_some() {
        forgive(run_context, Forgivable::MissingAnswer, count_missing_answers(history, run_context));
    }

    let Citations { by_problem: citations, eventual, forgiven, progress, .. } = citations.into_citations();
    summary.eventual = eventual;
    summary.forgiven = forgiven;
    summary.progress = progress;
    if !citations.is_empty() || !summary.stats.final_answers.is_complete() {
        let entry_at = |position: usize| ErasedEntry::new::<W>(&history[position]);
        summary.resolve_citations(citations, CitationResolver::new(history, &entry_at, ended));
    }
    summary
}

/// Returns the number of survivors that have got a final request, and served none.
fn count_missing_answers<Q, A>(history: &[Entry<Q, A>], run_context: &RunContext<'_>) -> usize {
    let finals = history.iter().filter(|entry| entry.phase == Phase::Final);
    let mut silent: BTreeSet<_> =
        finals.clone().filter(|entry| !has_result(entry)).map(|entry| entry.node).collect();
    if silent.is_empty() {
        return 0;
    }

    for entry in finals.filter(|entry| has_result(entry)) {
        silent.remove(&entry.node);
    }
    run_context.survivors().iter().filter(|node| silent.contains(node)).count()
}

/// Returns what the judge has forgiven, if the run passes.
pub fn count_forgiven(summary: &Summary) -> Forgiven {
    if summary.verdict == Verdict::Pass { summary.forgiven } else { Forgiven::default() }
}

/// A response of the wrong type, with the names of the two types.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct WrongAnswer {
    node: NodeId,
    request: &'static str,
    response: String,
}

/// What a workload contributes to a summary.
/// It has no type parameter, so the code that builds the summary is compiled only once.
struct WorkloadResult {
    name: &'static str,
    declared_figures: &'static [Figure],
    synopsis_of: fn(&RunFigures<'_>) -> Synopsis,
    is_in_maelstrom: bool,
    greetings_per_node: u64,
    /// The judge's result, with its figures as JSON.
    judged: Judged<String>,
    wrong_answers: Vec<Problem>,
    stats: Stats,
    /// The last time at which a node learned something new, and the number of messages that had been sent by
    /// then.
    last_update: Option<(Time, u64)>,
}

impl WorkloadResult {
    /// Builds a summary with the workload's figures and the common ones. A wrong answer fails the run.
    /// The fields that describe the run itself, such as `faults` and `ended`, are left empty.
    fn into_summary(self, node_count: u32, counters: Counters) -> Summary {
        let Judged {
            strict,
            maelstrom,
            problems,
            figures,
            metrics: measured,
            times,
            mut rows,
            omissions,
            maelstrom_reason,
        } = self.judged;
        // A judge without rows of its own gets one for each figure.
        if rows.is_empty() {
            rows = measured.iter().map(|(name, metric)| (*name, format_metric(*metric))).collect();
        }

        let workload = self.name;
        let undeclared =
            measured.iter().find(|(name, _)| Figure::find(self.declared_figures, name).is_none());
        let mut warnings = Vec::new();
        if let Some((name, _)) = undeclared {
            warnings.push(format!(
                "the judge of {workload} returns the figure `{name}`, but METRICS does not have it, so no \
                 table shows it"
            ));
        }

        // Figures with a time limit in their name are computed on demand, from `times`.
        let mut metrics = Vec::new();
        for figure in self.declared_figures.iter().filter(|figure| figure.unit != Unit::Within) {
            let measurement = measured.iter().find(|(name, _)| *name == figure.name);
            metrics.push((*figure, measurement.map_or(Metric::None, |(_, metric)| *metric)));
        }

        push_common_metrics(&mut metrics, &counters, &self.stats);
        let peer_messages = counters.sent.saturating_sub(counters.services);
        let idle = self.last_update.map(|(since, sent_before)| Idle {
            since,
            messages: peer_messages.saturating_sub(sent_before),
            is_endless: false,
        });

        let verdict = if self.wrong_answers.is_empty() { strict } else { Verdict::Fail };
        let problems = self.wrong_answers.into_iter().chain(problems).collect();
        Summary {
            verdict,
            maelstrom,
            nodes: node_count,
            is_in_maelstrom: self.is_in_maelstrom,
            aborts: false,
            mutes: false,
            problems,
            evidence_table: EvidenceTable::default(),
            eventual: IndexSet::default(),
            after_wait: None,
            backlog: Backlog::default(),
            forgiven: Forgiven::default(),
            progress: 0,
            rare_paths: Vec::new(),
            roles: RoleMembers::default(),
            waits: Vec::new(),
            unmasked: None,
            omissions,
            maelstrom_reason,
            has_recovered: false,
            has_failed_recovery: false,
            stories: Vec::new(),
            programs: programs::ProgramIncidents::default(),
            warnings,
            warning_kinds: IndexMap::default(),
            metrics,
            times,
            reached: Vec::new(),
            rows,
            synopsis_of: self.synopsis_of,
            workload: figures,
            stats: self.stats,
            greetings: u64::from(node_count) * self.greetings_per_node,
            counters,
            disk: DiskCounters::default(),
            idle,
            faults: Vec::new(),
            cut_by: Vec::new(),
            untouched: Vec::new(),
            aimed_hits: Vec::new(),
            missed: Vec::new(),
            missed_steps: Vec::new(),
            storm_end: Time::ZERO,
            settled: Time::ZERO,
            ended: Time::ZERO,
            digest: Digest::NONE,
        }
    }
}

/// Returns the strict verdict that [`summarize`] would give, without its cost.
pub(crate) fn screen_history<W: Workload>(
    config: &W::Config,
    history: &[EntryOf<W>],
    collector: &W::Witness,
    run_context: &RunContext<'_>,
) -> Verdict {
    if history.iter().any(|entry| response_of_wrong_type::<W>(entry).is_some()) {
        return Verdict::Fail;
    }
    W::verdict(config, history, collector, run_context)
}

/// Returns a history without the final reads before the entry `first`, which have come too soon.
pub(crate) fn without_early_reads<Q: Clone, A: Clone>(
    history: &[Entry<Q, A>],
    first: usize,
) -> Cow<'_, [Entry<Q, A>]> {
    let mut history = Cow::Borrowed(history);
    // Removing from the back keeps the remaining indices valid.
    for index in (0..first).rev() {
        if history[index].phase == Phase::Final {
            history.to_mut().remove(index);
        }
    }
    history
}

/// Returns whether an operation has succeeded, or was rejected with an error that tells the state.
pub(crate) fn has_result<Q, A>(entry: &Entry<Q, A>) -> bool {
    match &entry.outcome {
        Outcome::Ok(_) => true,
        Outcome::Fail(Reason::Rejected(error)) => describes_state(error.code),
        Outcome::Open | Outcome::Fail(_) | Outcome::Info(_) => false,
    }
}

/// Returns an operation's response if its type does not match the request, such as `read_ok` for a
/// `broadcast`.
fn response_of_wrong_type<W: Workload>(entry: &EntryOf<W>) -> Option<&W::Response> {
    let Outcome::Ok(response) = &entry.outcome else { return None };
    if W::answers(&entry.request, response) { None } else { Some(response) }
}

/// Returns a problem for each distinct wrong answer, with the number of its occurrences.
fn describe_wrong_answers(
    mut answers: Vec<(WrongAnswer, HistoryIndex)>,
    run_context: &RunContext<'_>,
) -> Vec<Problem> {
    answers.sort();
    let mut problems = Vec::new();
    for repeats in answers.chunk_by(|(a, _), (b, _)| a == b) {
        let (WrongAnswer { node, request, response }, first) = &repeats[0];
        let times = if repeats.len() == 1 { "once".to_owned() } else { format!("{} times", repeats.len()) };
        let text = format!(
            "{node} answered `{request}` with `{response}`, {times}: that is a response to another kind of request"
        );
        let problem = Problem::new(ProblemKind::WrongAnswer, text);
        problems.push(run_context.cite(problem, || Citation::of(*first)));
    }
    problems
}
