//! `test --bin` without `--virtual`: runs real processes as nodes, in real time.

use std::io::Write;
use std::ops::Range;
use std::time::Instant;

use rumormill_diagram::selection::Timeline;
use rumormill_diagram::transcript::Window;
use rumormill_engine::scenario::needs::check_fault_needs;
use rumormill_engine::scenario::{Choice, Scenario};
use rumormill_engine::sim::fault::{FaultKind, NemesisKind};
use rumormill_engine::sim::network::{NetworkConfig, Profile};
use rumormill_engine::sim::{MultiObserver, Observer};
use rumormill_engine::watch::traffic::Traffic;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_harness::secret_variables::list_secret_values;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_programs::clock::now;
use rumormill_programs::process::forwarding::find_forwarding;
use rumormill_programs::process::sized_values::{CopyCounter, size_error};
use rumormill_programs::process::{
    ChosenVariables, FullRun, MaskedObserver, RealTimeResult, Secrets, is_caused_by_slowness, mask_log,
    max_parallel_runs, run_in_full, size_and_absent, with_stories,
};
use rumormill_programs::recording::chain::has_endless_chain;
use rumormill_programs::recording::{Observations, Recorder, Recording};
use rumormill_search::Summary;
use rumormill_search::judging::recovery::Recovery;
use rumormill_search::judging::summary::mask_summary;
use rumormill_search::judging::warnings::add_warnings;

use super::failure::FollowUp;
use super::{Args, many_seeds, replay_command, require_fault};
use crate::campaign::known::SortedRun;
use crate::campaign::scenario_run::ScenarioRun;
use crate::campaign::seeds::{CountedSeeds, SeedRun, count_seeds};
use crate::campaign::tracing::{self, FileTracer};
use crate::cli::ci::{Case, Suite};
use crate::cli::early_stop::CoveredSeeds;
use crate::cli::load::{self, LoadedScenario};
use crate::cli::output_paths::choose_report_writer;
use crate::cli::page::RunPage;
use crate::cli::program::ProgramSyntax;
use crate::cli::program::start_errors::spawn_failure;
use crate::cli::{CliResult, Failure, print};
use crate::interrupt::Interrupt;
use crate::report::short::{Findings, SeedsReport};
use crate::report::terminal::{Row, Terminal};
use crate::report::{Overridden, Report};
use crate::results::exit_code;

/// Maximum total size of a run's values, in bytes.
/// A response to a read holds all of them, and must fit into a line of 4 MiB.
const MAX_READ_BYTES: usize = 4_000_000;

/// Time for which a write may be lost without `--grace`.
const DEFAULT_GRACE: Span = Span::from_secs(1);

/// The settings that the runs of all seeds share.
struct RealTimeTest<'a> {
    args: &'a Args,
    loaded: &'a LoadedScenario<'a>,
    nodes: Vec<NodeId>,
    /// The secrets among the variables that the processes inherit.
    secrets: Secrets,
    interrupt: Interrupt,
    terminal: Terminal,
}

struct RecordedRun {
    summary: Summary,
    recording: Recording,
    timeline: Timeline,
}

/// Runs the program in real time. `--seeds` and `--for` run many seeds in parallel and print a summary.
/// Otherwise the seeds run one after the other, each with its report, until one fails.
pub(super) fn test(
    args: &Args,
    loaded: &LoadedScenario<'_>,
    seeds: Range<u64>,
    suite: &mut Suite,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    // The processes are told their ids, even if the protocol that they replace has roles.
    let _ids = rumormill_node::base::id::labels::NodeLabels::show(Vec::new());
    args.check_nodes()?;
    let LoadedScenario { registry_entry, scenario, document, .. } = loaded;
    let has_skew = scenario.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::Skew))
        || scenario.faults.iter().any(|entry| matches!(entry.fault, FaultKind::Skew(_)));
    let reacts = scenario.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::Reactive));
    let has_hold = scenario.faults.iter().any(|entry| matches!(entry.fault, FaultKind::Hold { .. }));
    let has_group_bandwidth = scenario.groups.iter().any(|group| group.up.is_some() || group.down.is_some());
    let NetworkConfig { bandwidth, longest: max_message_size, .. } = &scenario.network;
    let virtual_only = [
        (has_skew, "the clocks of real processes cannot be skewed; remove the fault `skew`"),
        (reacts, "faults can react only in virtual time; add --virtual"),
        (has_hold, "messages can be held only in virtual time; add --virtual"),
        (has_group_bandwidth, "groups: bandwidth is not limited in real time; add --virtual"),
        (bandwidth.is_some(), "network.bandwidth: bandwidth is not limited in real time; add --virtual"),
        (max_message_size.is_some(), "network.longest: messages are not limited in real time; add --virtual"),
    ];

    if let Some((_, error)) = virtual_only.iter().find(|(is_used, _)| *is_used) {
        return Err(Failure::usage(error));
    }

    scenario.reject_stalls(document, "add --virtual").map_err(Failure::bad_scenario)?;
    check_fault_needs(scenario, document, |_, _| false).map_err(Failure::bad_scenario)?;
    scenario.reject_disks(document).map_err(Failure::bad_scenario)?;

    // A program has no settings in the scenario, so any key below `protocol` is an error.
    let protocol_key = format!("protocol.{}", registry_entry.name);
    document.get::<()>(&protocol_key).transpose().map_err(Failure::bad_scenario)?;
    let interrupt = Interrupt::without_forced_exit()?;
    let nodes = args.list_nodes();
    let secrets = Secrets::new(&list_secret_values(ChosenVariables::default().inherited_names()));
    let test = RealTimeTest { args, loaded, nodes, secrets, interrupt, terminal };
    suite.name = test.scenario(seeds.start).name;
    if args.seeds.is_some() || args.stop.duration.is_some() {
        return test.test_many_seeds(seeds, suite, out);
    }

    // A single seed gives a range of length 1, except `u64::MAX`, whose range is empty because the end
    // saturates.
    if seeds.end - seeds.start <= 1 {
        return test.test_one_seed(seeds.start, None, suite, out);
    }

    for seed in seeds {
        let code = test.test_one_seed(seed, Some(seed), suite, out)?;
        if code != 0 {
            return Ok(code);
        }
    }
    Ok(0)
}

impl RealTimeTest<'_> {
    /// Returns the scenario for a seed, with the program in place of the protocol, and with the names of its
    /// nodes.
    fn scenario(&self, seed: u64) -> Scenario {
        let base = &self.loaded.scenario;
        let path = self.args.program.path();
        let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
        let protocol = Choice { name: name.clone(), ..base.protocol.clone() };
        let (nodes, absent) = size_and_absent(&self.nodes);
        let name = format!("{}-{name}", base.workload.name);
        Scenario { name, seed, nodes, absent, protocol, ..base.clone() }
    }

    /// Runs the node processes with one seed, and judges the history.
    /// Returns `None` if a signal interrupted the run. With a `log_seed`, the logs are marked with that seed.
    fn run(
        &self,
        seed: u64,
        log_seed: Option<u64>,
        tracer: &mut Option<FileTracer>,
    ) -> Result<Option<RecordedRun>, Failure> {
        let judge = self.loaded.registry_entry.judge;
        let program = &self.args.program.to_program()?;
        let logs = self.args.logs.to_settings()?;
        let logs = log_seed.map(|seed| logs.with_seed(seed)).unwrap_or(logs);
        let scenario = Scenario { seed, ..self.loaded.scenario.clone() };
        let value_sizes = judge.value_sizes(&scenario);
        if let Some(text) = size_error(&value_sizes, MAX_READ_BYTES) {
            return Err(Failure::usage(format!("workload.{}.size: {text}", scenario.workload.name)));
        }

        let setup = judge.setup(&scenario).with_node_ids(&self.nodes);
        let storm_end = setup.storm_end;
        let settled = setup.end;
        let members = setup.members.clone();
        let mut recorder = Some(Recorder::for_page(Window::ALL));
        let new_traffic = || Traffic::new(members.id_count(), setup.network.regions.clone(), None);
        let mut traffic = self.loaded.scenario.measures_bytes().then(new_traffic);
        let mut timeline = Timeline::default();
        let mut observers = tracing::combine_observers(tracer, &mut recorder);
        observers.0.push(&mut timeline);
        observers.0.extend(traffic.iter_mut().map(|traffic| traffic as &mut dyn Observer));

        let mut copy_counter = scenario.value_sizes().map(|_| CopyCounter::default());
        observers.0.extend(copy_counter.iter_mut().map(|copy_counter| copy_counter as &mut dyn Observer));
        let result = run_in_full(
            setup,
            Some(&scenario),
            judge,
            program,
            logs.open(&members).map(|log| mask_log(log, &self.secrets)),
            self.interrupt.flag(),
            Some(&mut MaskedObserver::new(&mut observers, &self.secrets, &scenario)),
        );

        let FullRun { result, incidents, evidence, mut recovery, held } =
            result.map_err(|error| spawn_failure(ProgramSyntax::BinOption, &program.path, &error))?;
        let RealTimeResult { mut seen, problems, warnings, too_busy, interrupted, .. } = result;
        if interrupted {
            return Ok(None);
        }

        let recording = recorder.map_or_default(Recorder::finish);
        seen.observations = Observations::from_recording(&recording);

        // On an overloaded machine, a failure becomes "unknown", but only if slowness explains all protocol
        // violations.
        let overload_reason = too_busy.filter(|_| problems.iter().all(is_caused_by_slowness));
        let grace = self.args.program.disk.grace.unwrap_or(DEFAULT_GRACE);
        let mut judgement = judge.judged(&self.loaded.scenario, seen, problems, grace);
        evidence.add_to(&mut judgement);
        if judgement.verdict == Verdict::Fail {
            recovery = Recovery::default();
        }

        recovery.judge(&mut judgement);
        let newer_warnings = u64::from(recovery.warning.is_some());
        if let Some(text) = overload_reason.filter(|_| judgement.verdict == Verdict::Fail) {
            judgement.verdict = Verdict::Unknown;
            judgement.problems.insert(0, Problem::new(ProblemKind::TooBusy, text));
        }

        if let Some(copy_counter) = &copy_counter {
            copy_counter.add_figures(&mut judgement);
        }

        judgement.set_programs(incidents);
        judgement.programs.forwarding = find_forwarding(&judgement, &recording, &self.scenario(seed));
        let mut summary = Summary { storm_end, settled, warnings, ..judgement };
        add_warnings(&mut summary, recovery.warning.take());

        let summary =
            with_stories(summary, &recording, &members).with_traffic(traffic, &self.loaded.scenario);
        let idle_since = summary.idle.map_or(Time::MAX, |idle| idle.since);
        let summary = summary
            .check_endless_messages(|| has_endless_chain(&recording, idle_since, members.present_count()));
        let mut summary = summary.with_warnings(newer_warnings, &self.scenario(seed));
        let mut observers = MultiObserver(vec![&mut timeline]);
        observers.0.extend(tracer.as_mut().map(|tracer| tracer as &mut dyn Observer));
        let mut observer = MaskedObserver::new(&mut observers, &self.secrets, &scenario);
        recovery.extend_run(&mut summary, held, Some(&mut observer));
        mask_summary(&mut summary, &|text| self.secrets.mask(text));
        Ok(Some(RecordedRun { summary, recording, timeline }))
    }

    /// Runs one seed, and prints its report.
    fn test_one_seed(
        &self,
        seed: u64,
        log_seed: Option<u64>,
        suite: &mut Suite,
        out: &mut dyn Write,
    ) -> CliResult {
        let Args { html, trace, .. } = self.args;
        let trace = trace.as_deref();
        let scenario = &self.scenario(seed);
        let started_at = now();
        let mut tracer = tracing::begin_trace(trace, scenario)?;
        let result = self.run(seed, log_seed, &mut tracer)?;
        let out = &mut *choose_report_writer(trace, out);
        let Some(RecordedRun { mut summary, recording, timeline }) = result else {
            // An interrupted run cannot be judged, since the final reads are missing.
            tracing::end_trace(tracer, trace, None)?;
            return Err(Failure::interrupted("interrupted; all nodes were stopped"));
        };

        require_fault(scenario, &mut summary);
        if scenario.profile == Profile::Ideal {
            let note =
                "ideal: client requests do not wait behind messages of other nodes; under Maelstrom they do";
            summary.rows.push(("profile", note.to_owned()));
        }

        let replay = replay_command(self.loaded.subject(), seed);
        let report = Report::new(scenario, &summary, Overridden::Yes, &replay);
        suite.add(Case::of_seed(&report, report.outcome(), now() - started_at, &|seed| {
            replay_command(self.loaded.subject(), seed)
        }));

        let text = self.args.format_report(&report, self.terminal, started_at);
        print(out, &text.unwrap_or_else(|| self.explain_failure(&report, &timeline, None, started_at)))?;
        print(out, &self.args.format_edn(&report))?;
        let report_summary = report.to_summary();
        let trace_result = tracing::end_trace(tracer, trace, Some((summary.ended, &report_summary)));
        let page_result = RunPage::new(scenario, &recording, &report_summary).write(html);
        trace_result.and(page_result).map(|()| report.exit_code())
    }

    /// Runs many seeds in parallel, and prints a summary.
    fn test_many_seeds(&self, seeds: Range<u64>, suite: &mut Suite, out: &mut dyn Write) -> CliResult {
        let default_set_figures = [
            "msgs_per_value",
            "time_to_all_p99",
            "time_to_all_max",
            "stable_latency_p50",
            "stable_latency_p99",
            "stable_latency_max",
        ];

        let has_figure =
            |name: &str| self.loaded.registry_entry.figures.iter().any(|figure| figure.name == name);
        let figures = if self.args.figures.is_empty() && has_figure("stable_latency_max") {
            default_set_figures.map(str::to_owned).to_vec()
        } else {
            self.args.figures.clone()
        };
        let columns = &load::columns(&figures, self.loaded)?;
        let run_seed = |seed| {
            let run = self.run(seed, Some(seed), &mut None)?;
            Ok(run.map(|RecordedRun { summary, timeline, .. }| SeedRun {
                sorted: SortedRun::unchanged(ScenarioRun { scenario: self.scenario(seed), summary }),
                events: timeline,
            }))
        };

        let base = self.scenario(seeds.start);
        let jobs = self.args.jobs.unwrap_or_else(rumormill_harness::thread_pool::core_count);
        let jobs = jobs.min(max_parallel_runs(self.nodes.len()));
        let started_at = now();
        let batch = self.args.stop.to_batch(seeds, Some(jobs), self.interrupt.flag());
        let subject = self.loaded.subject();
        let CountedSeeds { results, example, end } =
            count_seeds(&batch, columns, &run_seed, &mut many_seeds::add_cases(subject, suite))?;
        let covered = CoveredSeeds::new(subject, batch.runs, end, results.tally.runs);
        let requested_runs = covered.count();
        let report = SeedsReport {
            scenario: &base,
            results: &results,
            columns,
            requested_runs,
            stop_rows: &covered.to_rows(),
        };

        let text = match example.filter(|_| !self.args.json && !self.terminal.is_verbose()) {
            Some(SeedRun { sorted, events: timeline }) => self.explain_failure(
                &Report::new(&sorted.first.scenario, &sorted.first.summary, Overridden::Yes, ""),
                &timeline,
                Some(report),
                started_at,
            ),
            None => many_seeds::format_summary(
                self.loaded.subject(),
                self.args,
                self.terminal,
                report,
                None,
                now() - started_at,
            ),
        };

        let ending =
            many_seeds::format_ending(self.args, self.terminal, report, &covered, &FollowUp::new(None));
        print(out, &(text + &ending))?;
        many_seeds::check_complete(&results.stats, requested_runs).map(|()| exit_code(report.verdict()))
    }

    /// Returns the short report of a run that does not pass.
    fn explain_failure(
        &self,
        report: &Report<'_>,
        timeline: &Timeline,
        seeds: Option<SeedsReport<'_>>,
        started_at: Instant,
    ) -> String {
        let next = if report.has_crash() {
            "add --log-stderr for all that the nodes write"
        } else {
            "add --virtual --shrink: in virtual time a run repeats exactly, and can be shrunk"
        };

        let commands = vec![
            Row::command("rerun", &replay_command(self.loaded.subject(), report.seed())),
            Row::text("next", next),
        ];

        let findings = Findings {
            seeds,
            timeline: Some(timeline),
            commands,
            elapsed: now() - started_at,
            ..Findings::default()
        };

        report.failure_text(self.terminal, &findings)
    }
}
