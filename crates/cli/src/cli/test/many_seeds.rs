//! `test` with many seeds in virtual time: prints a summary, and saves the first scenario that fails.

use std::io::Write;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use rumormill_diagram::transcript::Window;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_node::base::text::format_count;
use rumormill_programs::clock::now;
use rumormill_search::Summary;
use serde_json::json;

use super::failure::FollowUp;
use super::findings::{self, add_further_cases, list_control_rows};
use super::{Args, VirtualTest, replay_command};
use crate::campaign::findings::failing_run::FailingRun;
use crate::campaign::known::SortedRun;
use crate::campaign::scenario_run::ScenarioRun;
use crate::campaign::seeds::{CountedSeed, CountedSeeds, SeedRun, count_seeds};
use crate::campaign::tracing::{RecordOptions, TracedRun};
use crate::cli::ci::{Case, Outcome, Suite};
use crate::cli::early_stop::CoveredSeeds;
use crate::cli::page::{Annotations, RunPage, rerun_for_page};
use crate::cli::progress::progress_output;
use crate::cli::{CliResult, Failure, extend_json, load, print};
use crate::report::network::SHARED_GRAPH;
use crate::report::sentence::NO_FAULT_TOOK_EFFECT;
use crate::report::short::known::NOTHING_TO_JUDGE;
use crate::report::short::{Findings, SeedsReport};
use crate::report::terminal::{Row, Terminal, format_rows};
use crate::report::verbose::{command_row, paragraph, row};
use crate::report::{Overridden, Report};
use crate::results::exit_code;
use crate::results::seed_stats::{FAULT_EVENTS, Rate, SeedStats};
use crate::results::tally::{CountedFailure, CountedWarning, NO_FAULT_BEGAN, SeedResults};
use crate::subject::Subject;
use crate::sweep::columns::{Quantiles, distributions, in_json};
use crate::sweep::manifest::format_seeds;

pub(super) fn test(
    test: &VirtualTest<'_>,
    seeds: Range<u64>,
    suite: &mut Suite,
    out: &mut dyn Write,
) -> CliResult {
    let VirtualTest { args, loaded, terminal, interrupt, .. } = *test;
    let subject = loaded.subject();
    let protocol = subject.protocol;
    let base = &loaded.scenario;
    let columns = &load::table_columns(&args.figures, loaded, &[])?;
    let to_scenario = |seed| Scenario { seed, ..base.clone() };
    let batch = args.stop.to_batch(seeds.clone(), args.jobs, interrupt.flag());
    let run_seed = |seed| SeedRun::simulate(test.sorter, to_scenario(seed), columns).map(Some);
    let CountedSeeds { results, example, end } =
        count_seeds(&batch, columns, &run_seed, &mut add_cases(subject, suite))?;

    let covered = CoveredSeeds::new(subject, seeds.clone(), end, results.tally.runs);
    let requested_runs = covered.count();
    let stats = &results.stats;
    let report = SeedsReport {
        scenario: base,
        results: &results,
        columns,
        requested_runs,
        stop_rows: &covered.to_rows(),
    };

    suite.add_known(&results.breakdown.known);
    if results.has_judged_too_little() || (results.lacks_faults() && report.verdict() == Verdict::Unknown) {
        let message = if results.lacks_faults() { NO_FAULT_BEGAN } else { NOTHING_TO_JUDGE };
        suite.add(Case { message: message.to_owned(), ..Case::new("test".to_owned(), Outcome::Unknown) });
    }

    let sorted = example.map(|run| run.sorted);
    let scenario = sorted.as_ref().map_or_else(|| to_scenario(seeds.start), |run| run.first.scenario.clone());
    let complete = check_complete(stats, requested_runs);
    let failing = stats
        .first
        .as_ref()
        .and(sorted.as_ref())
        .map(|run| FailingRun::after_seed(subject, &scenario, &run.first.summary, progress_output()));

    let explained = if args.json || terminal.is_verbose() { None } else { sorted.as_ref() };
    let mut follow_up = match (explained, failing) {
        (Some(run), Some(failing)) if complete.is_ok() => {
            explain_first_failure(test, report, run, failing, out)?
        }
        (run, failing) => {
            summarize(test, report, &scenario, run.map(|run| &run.first.summary), failing, out)?
        }
    };

    if let Some(sorted) = &sorted {
        test.shrink_further(sorted, &mut follow_up, out)?;
        print(out, &test.format_entries(sorted))?;
    }

    follow_up.add_to_case(suite, scenario.seed);
    let follow_up = follow_up.with_first_seed(test.saved_first_seed);
    print(out, &format_ending(args, terminal, report, &covered, &follow_up))?;
    if complete.is_ok() && !follow_up.has_page && !interrupt.is_set() {
        // The page shows the first failure, or else the first unknown verdict, or else the first seed.
        let replay = replay_command(test.loaded.subject(), scenario.seed);
        rerun_for_page(protocol, &scenario, Overridden::Yes, &replay, Annotations::default(), &args.html)?;
    }

    follow_up.status.and(complete).map(|()| exit_code(report.verdict()))
}

/// Prints the short report of seeds of which some fail. It explains the first one, which is `sorted`.
fn explain_first_failure(
    test: &VirtualTest<'_>,
    seeds: SeedsReport<'_>,
    sorted: &SortedRun,
    mut failing: FailingRun,
    out: &mut dyn Write,
) -> Result<FollowUp, Failure> {
    let ScenarioRun { scenario, summary } = &sorted.first;
    // Seeds run without observers.
    // One more run gives the diagram, the page and the saved scenario, and shows whether the failure repeats.
    let html = &test.args.html;
    let is_drawn = !test.args.shrink;
    let page_window = (is_drawn && html.html.is_some()).then_some(Window::ALL);
    let options = RecordOptions { wants_timeline: is_drawn, page_window, ..RecordOptions::default() };

    let mut run = failing.run(options, test.interrupt).ok();
    if let Some(run) = &mut run {
        sorted.remove_known(&mut run.summary);
    }

    let mut findings =
        Findings { seeds: Some(seeds), remarks: list_control_rows(sorted), ..Findings::default() };
    let summary = match &run {
        Some(run) if run.summary.verdict == summary.verdict => {
            findings.timeline = run.timeline.as_ref();
            &run.summary
        }
        Some(run) => {
            let text =
                format!("not repeatable: a second run of this seed had the verdict {}", run.summary.verdict);
            findings.remarks.push(Row::warning(&text));
            summary
        }
        None => summary,
    };

    let report = Report::new(scenario, summary, Overridden::Yes, "");
    let mut follow_up = test.explain_failure(&mut failing, &report, findings, out)?;
    if let Some(TracedRun { summary, recording: Some(recording), .. }) = &run {
        let report = Report::new(
            scenario,
            summary,
            Overridden::Yes,
            &replay_command(test.loaded.subject(), scenario.seed),
        )
        .to_summary();

        follow_up.status = RunPage::new(scenario, recording, &report).write(html).and(follow_up.status);
        follow_up.has_page = true;
    }
    Ok(follow_up)
}

/// Prints the result of all seeds without a diagram, and follows up on the first failure.
/// `example` is given for a short report of seeds that do not all pass.
fn summarize(
    test: &VirtualTest<'_>,
    seeds: SeedsReport<'_>,
    scenario: &Scenario,
    example: Option<&Summary>,
    mut failing: Option<FailingRun>,
    out: &mut dyn Write,
) -> Result<FollowUp, Failure> {
    let stats = &seeds.results.stats;
    let saved = failing.as_mut().map(|failing| failing.save(test.interrupt));
    let path = saved.as_ref().and_then(|saved| saved.as_deref().ok());
    match example {
        Some(summary) => test.report_without_follow_up(
            &Report::new(scenario, summary, Overridden::Yes, ""),
            seeds,
            path,
            out,
        )?,
        None => print(
            out,
            &format_summary(
                test.loaded.subject(),
                test.args,
                test.terminal,
                seeds,
                path,
                now() - test.started_at,
            ),
        )?,
    }

    match (&mut failing, path) {
        (Some(failing), Some(path)) if stats.runs == seeds.requested_runs => {
            test.follow_up_in_full(failing, path, out)
        }
        (_, _) => Ok(FollowUp::new(saved)),
    }
}

/// Returns a function that adds the case of each seed to a suite, with the command that repeats it.
pub(super) fn add_cases<T>(subject: Subject, suite: &mut Suite) -> impl FnMut(&CountedSeed<T>) {
    move |CountedSeed { outcome, elapsed, run, .. }| {
        if !suite.is_wanted() {
            return;
        }

        suite.add(match run {
            Some(run) => {
                let report =
                    Report::new(&run.sorted.first.scenario, &run.sorted.first.summary, Overridden::Yes, "");
                Case::of_seed(&report, outcome.verdict, *elapsed, &|seed| replay_command(subject, seed))
            }
            None => {
                Case { elapsed: *elapsed, ..Case::new(Case::name_seed(outcome.seed), outcome.verdict.into()) }
            }
        });

        if let Some(run) = run {
            add_further_cases(subject, &run.sorted, suite);
        }
    }
}

/// Formats the summary of all seeds with all figures, or as the short report of a pass.
/// Returns "" for JSON, and if no seed was run.
pub(super) fn format_summary(
    subject: Subject,
    args: &Args,
    terminal: Terminal,
    report: SeedsReport<'_>,
    saved_path: Option<&Path>,
    elapsed: Duration,
) -> String {
    if report.results.stats.runs == 0 || args.json {
        String::new()
    } else if terminal.is_verbose() {
        format_in_full(subject, report, saved_path)
            + &format_rows(terminal, &[&report.results.breakdown.known.to_rows(), report.stop_rows].concat())
    } else {
        report.pass_text(terminal, elapsed)
    }
}

/// Returns what is printed after the follow-up: the JSON, which names its files, or the table that
/// `--figures` adds to a short report.
pub(super) fn format_ending(
    args: &Args,
    terminal: Terminal,
    report: SeedsReport<'_>,
    covered: &CoveredSeeds,
    follow_up: &FollowUp,
) -> String {
    if args.json && report.results.stats.runs > 0 {
        follow_up.add_to_json(&extend_json(&format_json(report, &covered.seeds), &covered.to_json()))
    } else if args.figures.is_empty() || args.json || terminal.is_verbose() {
        String::new()
    } else {
        format_table(report)
    }
}

/// Returns the distribution of each figure over the seeds after an empty line, or "" if there is none.
fn format_table(SeedsReport { results: SeedResults { stats, .. }, columns, .. }: SeedsReport<'_>) -> String {
    let table = distributions(columns, &stats.values, &format!("over {}", format_count(stats.runs, "seed")));
    if table.is_empty() { table } else { format!("\n{table}") }
}

/// Returns an error if not all requested seeds were run.
pub(super) fn check_complete(
    SeedStats { runs, failures, .. }: &SeedStats,
    requested_runs: u64,
) -> Result<(), Failure> {
    let text = || format!("interrupted: {runs} of {requested_runs} seeds were run, {failures} failed");
    if *runs < requested_runs { Err(Failure::interrupted(text())) } else { Ok(()) }
}

/// Returns the result of all seeds in a sentence.
fn format_conclusion(SeedsReport { results, requested_runs, .. }: SeedsReport<'_>) -> String {
    let SeedResults { breakdown, stats, .. } = results;
    let SeedStats { runs, failures, .. } = stats;
    match &stats.first {
        Some((seed, _)) => format!("{failures} of {runs} runs failed, the first of them with seed {seed}."),
        None if *runs < requested_runs => {
            format!("The test is not complete: {runs} of {requested_runs} runs were made.")
        }
        None if results.has_judged_too_little() => format!("This proves nothing: {NOTHING_TO_JUDGE}."),
        None if breakdown.known.runs > 0 && stats.unknown == 0 => {
            format!("No run had a new failure, and {}.", breakdown.known.describe_count())
        }
        None if results.has_only_idle_faults() && stats.unknown == 0 => {
            format!("No run failed, but {NO_FAULT_TOOK_EFFECT}.")
        }
        None => stats.verdicts().describe_no_failure(),
    }
}

/// Returns the summary with all figures.
fn format_in_full(subject: Subject, report: SeedsReport<'_>, saved_path: Option<&Path>) -> String {
    let scenario = report.scenario;
    let stats = &report.results.stats;
    let verdict = report.verdict().to_string().to_uppercase();
    let workload = &scenario.workload;
    let nodes = format_count(scenario.members().present_count().into(), "node");
    let totals_line = format!(
        "      {} under {}, {nodes}: {}",
        scenario.protocol_or_program(),
        workload.name,
        stats.verdicts().describe("seeds")
    );

    let heading = [format!("{verdict}  {}", format_conclusion(report)), totals_line];
    let mut text = heading.map(|line| paragraph(&line, 6)).concat() + "\n";
    for CountedWarning { runs: count, text: warning, .. } in &report.results.tally.warnings {
        text += &(paragraph(&format!("WARN in {count} of {} seeds, first: {warning}", stats.runs), 5) + "\n");
    }

    let forgiven = report.results.tally.forgiven;
    if !forgiven.is_empty() {
        text += &row("forgiven", &forgiven.describe().join(", "));
    }

    text += &row("failure rate", &stats.failure_rate().to_string());
    text.extend(scenario.shares_random_graph().then(|| row("", SHARED_GRAPH)));
    if !scenario.faults.is_empty() || scenario.nemesis.is_some() {
        let faults = report.results.describe_faults();
        text += &row("faults", if faults.is_empty() { "none" } else { &faults });
    }

    // Repairs cannot be counted for an external program, because its messages are opaque.
    let is_measurable = |figure: &str| scenario.program.is_none() || figure != "repaired";
    let events = FAULT_EVENTS.iter().zip(stats.acted).filter(|((_, figure), _)| is_measurable(figure));
    let events = events.map(|((name, _), count)| format!("{name}: {count}"));
    let reached = stats.reached.iter().map(|(name, count)| format!("{name}: {count}"));
    text += &row("seeds in which", &events.chain(reached).collect::<Vec<_>>().join("; "));
    text.extend(report.results.unreached_conditions().map(|warning| row("WARN", &warning)));

    let firsts = [("first failure", &stats.first), ("first unknown", &stats.first_unknown)];
    if let Some((label, Some((seed, reason)))) = firsts.iter().find(|(_, first)| first.is_some()) {
        text += &row(label, &format!("seed {seed}: {reason}"));
        text.extend(saved_path.map(|path| command_row("saved", &path.display().to_string())));
        text += &command_row("replay", &replay_command(subject, *seed));
    }
    text + &format_table(report)
}

fn format_json(report: SeedsReport<'_>, seeds: &Range<u64>) -> String {
    let SeedsReport { scenario, columns, requested_runs, .. } = report;
    let stats = &report.results.stats;
    let Rate { estimate, low, high } = stats.failure_rate();
    let to_json = |(seed, reason): &(u64, String)| json!({ "seed": seed, "reason": reason });

    let mut json = json!({
        "format": crate::report::FORMAT,
        "version": env!("CARGO_PKG_VERSION"),
        "protocol": scenario.protocol_or_program(),
        "workload": scenario.workload.name,
        "seeds": format_seeds(seeds),
        "failed_seeds": report.results.failing_seeds,
        "unknown_seeds": report.results.unknown_seeds,
        "verdict": report.verdict(),
        "warnings": report.results.tally.warnings,
        "forgiven": report.results.tally.forgiven,
        "runs": stats.runs,
        "complete": stats.runs == requested_runs,
        "failures": stats.failures,
        "unknown": stats.unknown,
        "failure_rate": { "estimate": estimate, "low": low, "high": high },
        "shared_graph": scenario.shares_random_graph(),
        "first_failure": stats.first.as_ref().map(to_json),
        "first_unknown": stats.first_unknown.as_ref().map(to_json),
        "figures": {}, "reached": {}, "seeds_in_which": {},
    });

    for (column, values) in columns.iter().zip(&stats.values) {
        json["figures"][column.key()] = in_json(Quantiles::of(column, values));
    }

    for (name, count) in &stats.reached {
        json["reached"][name] = (*count).into();
    }

    for ((_, name), count) in FAULT_EVENTS.iter().zip(stats.acted) {
        json["seeds_in_which"][name] = count.into();
    }

    if scenario.system.is_none() {
        return format!("{json:#}\n");
    }

    let breakdown = &report.results.breakdown;
    let to_finding = |(identity, failure): (&String, &CountedFailure)| json!({ "kind": failure.title, "identity": identity, "runs": failure.runs, "seed": failure.first_seed });
    extend_json(
        &format!("{json:#}"),
        &findings::to_json(breakdown.failures.iter().map(to_finding).collect(), &breakdown.known),
    )
}
