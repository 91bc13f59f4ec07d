//! `run`: runs a scenario once and prints the report.
//! Options write a trace or a page, or repeat the run to check its determinism.

use std::io::Write;
use std::path::{Path, PathBuf};

use rumormill_diagram::transcript::Window;
use rumormill_engine::workload::Verdict;
use rumormill_harness::panics::QuietPanics;
use rumormill_programs::clock::now;
use rumormill_programs::output_files::Format;
use rumormill_search::Summary;

use super::determinism_check::{
    NOT_DETERMINISTIC, describe_same_runs, find_nondeterminism, format_difference, format_difference_as_json,
};
use super::load::LoadedScenario;
use super::output_paths::{Output, check_conflicts, choose_report_writer};
use super::page::{Html, RunPage};
use super::shrink::SMALL_RUN_HINT;
use super::tested_program::{RunArgs, program_arguments};
use super::{CliResult, Failure, format_row, print, regress};
use crate::campaign::tracing::{self, RecordOptions, TracedRun};
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::short::{Findings, list_quote_rows};
use crate::report::terminal::{Row, Terminal};
use crate::report::{Overridden, Report};
use crate::subject::variables::describe_difference;

#[cfg(all(unix, feature = "programs"))]
mod exec;

const EXAMPLES: &str = "\
Examples:
  rumormill run quickstart
  rumormill run my.json --seed 8 --set network.loss=0.1 --html run.html

Exit codes: 0 as the scenario expects; 1 not as expected; 2 verdict unknown;
3 not deterministic";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    #[command(flatten)]
    run: RunArgs,
    /// Write all events to FILE, one JSON object per line.
    /// With - the trace goes to stdout, and the report to stderr.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    trace: Option<PathBuf>,
    #[command(flatten)]
    html: Html,
    /// Repeat the run, in this process and in a new one, and compare all events.
    /// Exit with 3 if any event differs.
    #[arg(long)]
    check_determinism: bool,
    /// Run a shell command on a node at a moment, and stop. The run up to that moment, such as n1@4.2s, is
    /// the same. What the node logs meanwhile goes to stderr. If the node is down or paused, or runs --bin
    /// --disk, the command sees only its files. Exit with 1 if it fails.
    #[cfg(all(unix, feature = "programs"))]
    #[arg(long, num_args = 2, action = clap::ArgAction::Set, value_names = ["NODE@TIME", "COMMAND"])]
    #[arg(conflicts_with_all = ["trace", "html", "check_determinism", "json"])]
    exec: Vec<String>,
    /// Print the report as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
}

pub(super) fn run(protocols: &Protocols, args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    let started_at = now();
    let protocols = &args.run.logged_protocols(protocols)?;
    let loaded = args.run.load(protocols)?;
    #[cfg(all(unix, feature = "programs"))]
    if let [moment, command] = &args.exec[..] {
        return exec::run(&loaded, moment, command, terminal, out);
    }

    let html = args.html.html.as_deref();
    check_conflicts(
        &[loaded.reserved_file()],
        &[Output::new("--trace", Format::Trace, args.trace.as_deref()), args.html.to_output()],
    )?;
    let interrupt = Interrupt::install()?;
    let page_window = html.map(|_| Window::ALL);
    let options = RecordOptions {
        trace: args.trace.as_deref(),
        final_report: Some(loaded.overridden),
        page_window,
        wants_timeline: !args.json && !terminal.is_verbose(),
        will_shrink: false,
    };

    let TracedRun { summary, trace_result, recording, timeline } = run_traced(&loaded, options, &interrupt)?;
    let out = &mut *choose_report_writer(args.trace.as_deref(), out);

    // `Ok(None)`: not checked. `Ok(Some(None))`: checked, and no difference was found.
    let difference = args
        .check_determinism
        .then(|| find_nondeterminism(&loaded, &loaded.arguments, &interrupt))
        .transpose();
    if let Ok(Some(Some(difference))) = &difference {
        let rerun = loaded.command("run", &["--check-determinism"]);
        print(
            out,
            &if args.json {
                format_difference_as_json(difference)
            } else {
                format_difference(difference, &rerun, terminal)
            },
        )?;

        return trace_result.map(|()| NOT_DETERMINISTIC);
    }

    let replay = loaded.replay_command();
    let report = Report::new(&loaded.scenario, &summary, loaded.overridden, &replay);
    let is_deterministic = difference.as_ref().is_ok_and(Option::is_some);
    if args.json {
        print(out, &(report.json(is_deterministic.then_some(true)) + "\n"))?;
    } else if terminal.is_verbose() {
        print(out, &report.text(terminal.colours))?;
        if is_deterministic {
            print(out, &format_row("determinism", &describe_same_runs(&loaded)))?;
        }
    } else {
        let remarks: Vec<_> = is_deterministic
            .then(|| Row::text("determinism", &describe_same_runs(&loaded)))
            .into_iter()
            .collect();

        let elapsed = now() - started_at;
        let text = if report.is_plain_pass() {
            let hint = format!("add --verbose, or see it: {}", loaded.command("view", &[]));
            report.pass_text(terminal, elapsed, remarks, Row::command("more", &hint))
        } else {
            let quotes =
                tracing::quote_unserved_run(loaded.protocol(), &loaded.scenario, &summary, &interrupt)?;
            let mut commands = list_quote_rows(&quotes);
            commands.extend(loaded.latency_guess.iter().map(|text| Row::text("note", text)));
            commands.push(Row::command("rerun", &loaded.command("run", &[])));
            commands.extend(point_to_regress(&loaded, &report));
            commands.push(next_step(&loaded, &report));

            let run_command = Some(loaded.command("run", &[]));
            let findings = Findings {
                timeline: timeline.as_ref(),
                remarks,
                commands,
                run_command,
                elapsed,
                ..Findings::default()
            };

            report.failure_text(terminal, &findings)
        };

        print(out, &text)?;
    }

    if let Some(saved) = &loaded.saved_program
        && let Some(program) = loaded.subject().program
        && let Some(note) =
            describe_difference(saved, &program.inherited_names, &loaded.scenario.expect, &summary)
    {
        super::print_note(&format!("note: {note}"));
    }

    let page_result = recording.map_or(Ok(()), |recording| {
        RunPage::new(&loaded.scenario, &recording, &report.to_summary()).write(&args.html)
    });
    difference.and(trace_result).and(page_result).map(|()| report.exit_code())
}

/// Returns a row with the command `regress` if the scenario is a saved failure, which lists its requests.
fn point_to_regress(loaded: &LoadedScenario<'_>, report: &Report<'_>) -> Option<Row> {
    let (_, path) = loaded.reserved_file();
    let is_saved =
        loaded.scenario.operations.is_some() && loaded.overridden == Overridden::No && path.is_file();
    let expects_failure = loaded.scenario.expect.verdict == Some(Verdict::Fail);
    (is_saved && (expects_failure || report.outcome() == Verdict::Fail))
        .then(|| regress::pointer_row(&path, &program_arguments(loaded)))
}

/// Returns what to do after a run that does not pass.
fn next_step(loaded: &LoadedScenario<'_>, report: &Report<'_>) -> Row {
    if report.is_worth_shrinking() {
        Row::command("next", &loaded.command("shrink", &[]))
    } else {
        Row::text("more", SMALL_RUN_HINT)
    }
}

/// Runs a scenario without printing the panics of nodes, and records what `options` asks for.
fn run_traced(
    loaded: &LoadedScenario<'_>,
    options: RecordOptions<'_>,
    interrupt: &Interrupt,
) -> Result<TracedRun, Failure> {
    let _quiet = QuietPanics::begin();
    tracing::run(loaded.protocol(), &loaded.scenario, options, interrupt)
}

/// Runs a scenario, and writes its trace to a temporary file for a comparison.
pub(super) fn write_temporary_trace(
    loaded: &LoadedScenario<'_>,
    path: &Path,
    interrupt: &Interrupt,
) -> Result<Summary, Failure> {
    match run_traced(loaded, RecordOptions { trace: Some(path), ..RecordOptions::default() }, interrupt) {
        Ok(TracedRun { summary, trace_result, .. }) => trace_result.map(|()| summary),
        Err(_) if interrupt.is_set() => Err(interrupt.to_failure(NOT_COMPARED)),
        Err(failure) => Err(failure),
    }
}

/// Appended to the error message if a signal interrupts a comparison of runs.
pub(super) const NOT_COMPARED: &str = ": the runs were not compared";
