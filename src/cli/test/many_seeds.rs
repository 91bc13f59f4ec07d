//! `test` with many seeds in virtual time: prints a summary, and saves the first scenario that fails.

use std::fmt::Write as _;
use std::io::Write;
use std::ops::Range;
use std::path::Path;

use serde_json::json;

use super::{Args, replay_command, shrink_if_requested};
use crate::base::text::{format_count, printable, wrapped};
use crate::cli::interrupt::Interrupt;
use crate::cli::load::{self, LoadedScenario};
use crate::cli::page::{Annotations, rerun_for_page};
use crate::cli::progress::ProgressBar;
use crate::cli::save::FailingRun;
use crate::cli::{CliResult, Failure, format_row, print};
use crate::registry::Protocols;
use crate::report::{Overridden, Report};
use crate::scenario::Scenario;
use crate::sweep::answer::SHARED_GRAPH;
use crate::sweep::columns::{Column, Quantiles, distributions, in_json};
use crate::sweep::{FAULT_EVENTS, Rate, SeedOutcome, SeedStats, sweep};

pub(super) fn test(
    built_in: &Protocols,
    args: &Args,
    loaded: &LoadedScenario<'_>,
    seeds: Range<u64>,
    interrupt: &Interrupt,
    out: &mut dyn Write,
) -> CliResult {
    let (protocol, base) = (loaded.protocol(), &loaded.scenario);
    let columns = &load::table_columns(&args.figures, loaded, &[])?;
    let figures = &required_figures(base, columns);
    let with_seed = |seed| Scenario { seed, ..base.clone() };
    let run_seed = |seed| {
        let scenario = with_seed(seed);
        let summary = protocol.run_for(&scenario, figures);
        let report = Report::new(&scenario, &summary, Overridden::Yes, "");
        Ok(Some(SeedOutcome::new(seed, &summary, report.unmet_expectations(), columns)))
    };
    let requested_runs = seeds.end - seeds.start;
    let stats = run_seeds(seeds.clone(), args.jobs, interrupt, &run_seed)?;
    let first_failing = stats.first.as_ref().map(|(seed, _)| with_seed(*seed));
    let mut failing = first_failing.as_ref().map(|scenario| FailingRun::new(protocol, scenario));
    let save_result = failing.as_mut().map(|failing| failing.save(interrupt)).transpose();
    let path = save_result.as_ref().ok().and_then(Option::as_deref);
    print_summary(args.json, base, &stats, columns, requested_runs, path, out)?;
    if let Err(interrupted) = check_complete(&stats, requested_runs) {
        return save_result.and(Err(interrupted));
    }
    if let (Some(failing), Some(path)) = (&mut failing, path) {
        if !args.json {
            print(out, &failing.check_repeatability(interrupt)?.describe())?;
        }
        shrink_if_requested(built_in, args, failing, path, interrupt, out)?;
    }
    // The page shows the first failure, or else the first unknown verdict, or else the first seed.
    let unknown = stats.first_unknown.as_ref().map(|(seed, _)| with_seed(*seed));
    let scenario = first_failing.or(unknown).unwrap_or_else(|| with_seed(seeds.start));
    let replay = replay_command(scenario.seed);
    rerun_for_page(protocol, &scenario, Overridden::Yes, &replay, Annotations::default(), &args.html)?;
    save_result.map(|_| stats.exit_code())
}

/// Returns the names of all figures that the outcome of a seed depends on.
fn required_figures<'a>(scenario: &'a Scenario, columns: &'a [Column]) -> Vec<&'a str> {
    let mut names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
    for bounds in [&scenario.expect.bounds, &scenario.expect.storm] {
        names.extend(bounds.keys().map(String::as_str));
    }
    names.extend(FAULT_EVENTS.iter().map(|(_, name)| *name));
    names
}

/// Runs seeds in parallel, and counts their outcomes. A seed for which `run_seed` returns `None` was interrupted, and is not counted.
pub(super) fn run_seeds(
    seeds: Range<u64>,
    jobs: Option<usize>,
    interrupt: &Interrupt,
    run_seed: &(dyn Fn(u64) -> Result<Option<SeedOutcome>, Failure> + Sync),
) -> Result<SeedStats, Failure> {
    let (mut stats, mut bar) = (SeedStats::default(), ProgressBar::new("seeds", seeds.end - seeds.start, 0));
    let jobs = jobs.unwrap_or_else(crate::base::thread_pool::core_count);
    sweep(seeds, jobs, interrupt.flag(), run_seed, |outcome| {
        outcome.iter().for_each(|outcome| stats.add(outcome));
        bar.show(stats.runs, Some(stats.failures));
        Ok(())
    })?;
    Ok(stats)
}

/// Prints the summary, unless no seed was run.
pub(super) fn print_summary(
    as_json: bool,
    scenario: &Scenario,
    stats: &SeedStats,
    columns: &[Column],
    requested_runs: u64,
    saved_path: Option<&Path>,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    match (stats.runs, as_json) {
        (0, _) => Ok(()),
        (_, true) => print(out, &format_json(scenario, stats, columns, requested_runs)),
        (_, false) => print(out, &format_summary(scenario, stats, columns, requested_runs, saved_path)),
    }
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
fn format_conclusion(stats: &SeedStats, requested_runs: u64) -> String {
    let SeedStats { runs, failures, .. } = stats;
    match &stats.first {
        Some((seed, _)) => format!("{failures} of {runs} runs failed, the first of them with seed {seed}."),
        None if *runs < requested_runs => {
            format!("The test is not complete: {runs} of {requested_runs} runs were made.")
        }
        None => stats.verdicts().describe_no_failure(),
    }
}

/// Returns the summary as text.
fn format_summary(
    scenario: &Scenario,
    stats: &SeedStats,
    columns: &[Column],
    requested_runs: u64,
    saved_path: Option<&Path>,
) -> String {
    let verdict = stats.verdicts().headline(requested_runs);
    let workload = &scenario.workload;
    let nodes = format_count(scenario.members().present_count().into(), "node");
    let totals_line = format!(
        "      {} under {}, {nodes}: {}",
        scenario.protocol_or_program(),
        workload.name,
        stats.verdicts().describe("seeds")
    );
    let heading = [format!("{verdict}  {}", format_conclusion(stats, requested_runs)), totals_line];
    let mut text = heading.map(|line| wrapped(&printable(&line), 6)).join("\n") + "\n\n";
    if let (count, Some(warning)) = &stats.warned {
        let line = format!("WARN in {count} of {} seeds, first: {}", stats.runs, printable(warning));
        _ = writeln!(text, "{}\n", wrapped(&line, 5));
    }
    let mut row = |label: &str, value: String| {
        _ = writeln!(text, "{}", wrapped(&format!("{label:<15} {value}"), 16));
    };
    row("failure rate", stats.failure_rate().to_string());
    if scenario.shares_random_graph() {
        row("", SHARED_GRAPH.to_owned());
    }
    // Repairs cannot be counted for an external program, because its messages are opaque.
    let is_measurable = |figure: &str| scenario.program.is_none() || figure != "repaired";
    let events = FAULT_EVENTS.iter().zip(stats.acted).filter(|((_, figure), _)| is_measurable(figure));
    let events = events.map(|((name, _), count)| format!("{name}: {count}"));
    let reached = stats.reached.iter().map(|(name, count)| format!("{name}: {count}"));
    row("seeds in which", events.chain(reached).collect::<Vec<_>>().join("; "));
    for (name, _) in stats.reached.iter().filter(|(_, count)| *count == 0) {
        let warning = "held in no seed, so the test never reaches the state that this condition describes";
        row("WARN", format!("\"{name}\" {warning}"));
    }
    if let Some((seed, reason)) = &stats.first {
        row("first failure", format!("seed {seed}: {}", printable(reason)));
        // Paths and commands are not wrapped, so that users can copy them.
        saved_path.into_iter().for_each(|path| text += &format_row("saved", &path.display().to_string()));
        text += &format_row("replay", &replay_command(*seed));
    } else if let Some((seed, reason)) = &stats.first_unknown {
        row("first unknown", format!("seed {seed}: {}", printable(reason)));
        text += &format_row("replay", &replay_command(*seed));
    }
    let table = distributions(columns, &stats.values, &format!("over {}", format_count(stats.runs, "seed")));
    if table.is_empty() { text } else { format!("{text}\n{table}") }
}

fn format_json(scenario: &Scenario, stats: &SeedStats, columns: &[Column], requested_runs: u64) -> String {
    let Rate { estimate, low, high } = stats.failure_rate();
    let to_json = |(seed, reason): &(u64, String)| json!({ "seed": seed, "reason": reason });
    let mut json = json!({
        "format": crate::report::FORMAT,
        "version": env!("CARGO_PKG_VERSION"),
        "protocol": scenario.protocol_or_program(),
        "workload": scenario.workload.name,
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
    format!("{json:#}\n")
}
