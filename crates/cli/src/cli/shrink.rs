//! `shrink`: searches for the smallest scenario that fails for the same reason as a given one, and prints the
//! result.

use std::io::Write;
use std::path::{Path, PathBuf};

use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::text::file_names::{from_os, to_path};
use rumormill_node::base::text::{format_count, printable};
use rumormill_programs::clock::now;
use rumormill_programs::output_files::Format;
use rumormill_search::Protocol;
use rumormill_search::shrink::position::SearchPosition;

use super::output_paths::{Output, check_conflicts};
use super::page::{Annotations, Html, rerun_for_page};
use super::progress::progress_output;
use super::tested_program::RunArgs;
use super::{CliResult, Exit, Failure, extend_json, format_row, print, regress};
use crate::campaign::findings::budget::{Budget, DEFAULT_BUDGET};
use crate::campaign::findings::failing_run::FailingRun;
use crate::campaign::findings::shrink::{Destination, SearchEnd, SearchLimits, ShrinkResult, search};
use crate::campaign::scenario_run::ScenarioRun;
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::short::Findings;
use crate::report::terminal::{Row, Terminal};
use crate::report::verbose::paragraph;
use crate::report::{Overridden, Report};

const EXAMPLES: &str = "\
Examples:
  rumormill shrink lossy-without-repair --out small.json
  rumormill run small.json";

/// The word that marks the file of a shrunk scenario.
const SMALL: &str = "small";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES, mut_args(RunArgs::describe_scenario_arg("SCENARIO", RunArgs::FAILING_SCENARIO_HELP)))]
pub(super) struct Args {
    #[command(flatten)]
    run: RunArgs,
    /// Stop after this time, or after a number of runs such as 200runs, and write the smallest scenario found
    /// so far.
    #[arg(long, value_name = "LENGTH", default_value = DEFAULT_BUDGET, help_heading = super::EFFORT)]
    budget: Budget,
    /// Go on where a search has stopped. Its row `continue` has the position.
    #[arg(long, value_name = "POSITION", help_heading = super::EFFORT, hide_short_help = true)]
    resume: Option<SearchPosition>,
    /// Number of threads (default: number of cores). The output does not depend on it.
    #[arg(long, value_name = "N", value_parser = super::load::parse_jobs, help_heading = super::EFFORT)]
    jobs: Option<usize>,
    /// Write the smallest scenario to FILE (default: next to the scenario, with the extension .small.json,
    /// and a number if that file has another scenario).
    /// With --resume, the default is the scenario's own file.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    out: Option<PathBuf>,
    /// Print the report of the smallest run as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
    #[command(flatten)]
    html: Html,
}

pub(super) fn shrink(
    built_in: &Protocols,
    args: &Args,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let started_at = now();
    let protocols = &*args.run.external.for_scenario(&args.run.scenario).apply_to(built_in)?;
    let loaded = args.run.load(protocols)?;
    let _quiet = QuietPanics::begin();
    let input = to_path(&args.run.scenario);

    // The file of a search that has stopped is only its state so far.
    let is_replaced = args.out.is_none() && args.resume.is_some() && input.is_file();
    let path = if is_replaced { input } else { args.out.clone().unwrap_or_else(|| to_small_path(&input)) };

    // An unusable path is reported before the search, which can take long.
    let outputs = [Output::of_out(Format::Scenario, args.out.as_deref()), args.html.to_output()];
    check_conflicts(&[loaded.reserved_file()], &outputs)?;
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    if path.is_dir() || folder.is_some_and(|folder| !folder.is_dir()) {
        let text =
            format!("{}: cannot write the scenario; give a file in an existing folder", path.display());
        return Err(Failure { exit: Exit::Io, text });
    }

    let protocol = loaded.protocol();
    let logs = args.run.logs.to_settings()?;
    let interrupt = Interrupt::install()?;
    let mut failing = FailingRun::new(loaded.subject(), &loaded.scenario, progress_output());
    failing.found.clone_from(&loaded.found);

    let limits = SearchLimits { start: args.resume, ..SearchLimits::new(args.budget, args.jobs) };
    let is_named = is_replaced || args.out.is_some();
    let destination = if is_named { Destination::Named(&path) } else { Destination::Chosen(&path) };
    let result = search(built_in, &mut failing, destination, limits, &interrupt)?;
    logs.log_run(protocol, &result.after.scenario);
    let text = if args.json {
        format_json(&result)
    } else if terminal.is_verbose() {
        describe_in_full(&result, terminal)
    } else {
        describe_briefly(&result, terminal, Findings { elapsed: now() - started_at, ..Findings::default() })
    };

    print(out, &text)?;
    let page_result = write_page(protocol, &result, &args.html);
    result.into_status().and(page_result).map(|()| 0)
}

/// Returns `NAME.small.json` for `NAME.json`. If the name says "small" already, it gets the next number
/// that no file has.
fn to_small_path(input: &Path) -> PathBuf {
    let stem = input.file_stem().map_or_default(from_os);
    let numbered = stem.rsplit_once('-').and_then(|(name, number)| Some((name, number.parse::<u32>().ok()?)));
    let (name, number) = numbered.unwrap_or((&stem, 1));
    if name.rsplit('.').next() != Some(SMALL) {
        return input.with_extension(format!("{SMALL}.json"));
    }
    let to_numbered = |number: u64| input.with_file_name(to_path(&format!("{name}-{number}.json")));
    let mut paths = (u64::from(number) + 1..).map(to_numbered);
    paths.find(|path| !path.exists()).expect("not every numbered file exists")
}

/// Returns the report of the smallest run as `run --json` prints it, with the keys of the search.
fn format_json(result: &ShrinkResult) -> String {
    let to_size = |run: &ScenarioRun| serde_json::json!({ "requests": run.request_count(), "faults": run.fault_count(), "nodes": run.node_count() });
    let saved: Vec<_> =
        result.write_result.is_ok().then(|| result.path.to_string_lossy()).into_iter().collect();
    let more = serde_json::json!({
        "saved": saved,
        "continue": result.continue_command,
        "search": {
            "before": to_size(&result.before),
            "after": to_size(&result.after),
            "candidates": result.candidates_tried,
            "is_minimal": result.end == SearchEnd::Finished,
            "needs": result.needs,
        },
    });

    let ScenarioRun { scenario, summary } = &result.after;
    extend_json(&Report::new(scenario, summary, Overridden::Yes, &result.rerun_command).json(None), &more)
}

/// Writes the page of the smallest run, if `--html` is given.
pub(super) fn write_page(protocol: &dyn Protocol, result: &ShrinkResult, html: &Html) -> Result<(), Failure> {
    if html.html.is_none() {
        return Ok(());
    }
    let note = &describe_search(result);
    let annotations = Annotations { note, ..Annotations::default() };
    rerun_for_page(protocol, &result.after.scenario, Overridden::No, &result.rerun_command, annotations, html)
}

/// What else can be done with a scenario that needs no shrinking.
pub(super) const SMALL_RUN_HINT: &str =
    "`view` in place of `run` shows it; `replay` lists every event; --verbose has all figures";

/// Returns the short report of the smallest run. `findings` has what the command knows besides the search.
pub(super) fn describe_briefly(result: &ShrinkResult, terminal: Terminal, findings: Findings<'_>) -> String {
    let ScenarioRun { scenario, summary } = &result.after;
    let mut commands = Vec::new();
    if result.write_result.is_ok() {
        commands.push(Row::command("saved", &from_os(result.path.as_os_str())));
        commands.push(Row::command("rerun", &result.rerun_command));
        commands.push(regress::pointer_row(&result.path, &result.program_options));
        commands.push(match &result.continue_command {
            Some(command) => Row::command("continue", command),
            None => Row::text("more", SMALL_RUN_HINT),
        });
    }

    let reason = match result.end {
        SearchEnd::Finished => None,
        SearchEnd::BudgetUsedUp => Some("used up its budget"),
        SearchEnd::Interrupted => Some("was interrupted"),
    };

    let mut remarks = findings.remarks;
    if !result.needs.is_empty() {
        remarks.push(Row::text(label_needs(result), &result.needs.join(", ")));
    }

    remarks.extend(reason.map(|reason| {
        let tried = format_count(result.candidates_tried, "scenario");
        Row::warning(&format!("the search {reason} after {tried}, so a smaller failure may exist"))
    }));

    let shrunk_from = Some((&result.before.scenario, &result.before.summary));
    let Findings { seeds, elapsed, .. } = findings;
    let run_command = result.write_result.is_ok().then(|| result.rerun_command.clone());
    let timeline = Some(&result.timeline);
    let findings = Findings { seeds, shrunk_from, timeline, remarks, commands, run_command, elapsed };
    Report::new(scenario, summary, Overridden::Yes, "").failure_text(terminal, &findings)
        + &format_unwritten(result)
}

/// Returns the label for the settings of the smallest run. A stopped search has not tested those of a system.
fn label_needs(result: &ShrinkResult) -> &'static str {
    if result.end != SearchEnd::Finished && result.after.scenario.system.is_some() { "with" } else { "needs" }
}

/// Returns the smallest scenario if its file could not be written, so that the result of a long search is not
/// lost. Otherwise "".
fn format_unwritten(result: &ShrinkResult) -> String {
    match result.write_result {
        Ok(()) => String::new(),
        Err(_) => format!("the file could not be written; this is the scenario:\n\n{}\n", result.json),
    }
}

/// Returns the kind of failure, the sizes before and after the search, and how the search ended.
fn describe_search(result: &ShrinkResult) -> String {
    let size_rows = |run: &ScenarioRun| {
        [
            ("faults", run.fault_count().to_string()),
            ("operations", run.request_count().to_string()),
            ("nodes", run.node_count().to_string()),
            ("virtual time", format!("{:.3} s", run.summary.ended.as_nanos() as f64 / 1e9)),
            ("events", run.summary.counters.events.to_string()),
        ]
    };

    let mut text = format!("{}\n\n", printable(&result.fingerprint));
    let mut row = |label: &str, value: &str| text += &format_row(label, &printable(value));
    for ((label, before), (_, after)) in size_rows(&result.before).iter().zip(size_rows(&result.after)) {
        row(label, &format!("{before} -> {after}"));
    }

    let [before, after] = [&result.before, &result.after].map(|run| run.scenario.deviations.len());
    if before > 0 || after > 0 {
        // If the scenario comes from `explore`, `before` was reported as the minimum.
        // Explain why the shrunk one can have fewer.
        let note = if after < before { " (fewer are enough in a smaller scenario)" } else { "" };
        row("deviations", &format!("{before} -> {after}{note}"));
    }

    if !result.needs.is_empty() {
        row(label_needs(result), &result.needs.join(", "));
    }

    let outcome = match result.end {
        SearchEnd::Finished => "; no smaller one fails the same way",
        SearchEnd::BudgetUsedUp => ", then the budget was used up",
        SearchEnd::Interrupted => ", then the search was interrupted; a smaller scenario may exist",
    };
    row("search", &format!("{} scenarios tried{outcome}", result.candidates_tried));
    text
}

/// Returns the result of a search with all of its figures.
pub(super) fn describe_in_full(result: &ShrinkResult, terminal: Terminal) -> String {
    const DIAGRAM_LINES: usize = 120;
    let mut text = describe_search(result) + "\n";
    let summary = &result.after.summary;
    text.extend(summary.problems.iter().map(|problem| paragraph(&format!("  - {}", problem.text), 4)));

    let diagram = terminal.draw_diagram(&result.timeline, summary, DIAGRAM_LINES);
    text += &format!("\n{diagram}\n{}", format_row("digest", &summary.digest.to_string()));
    if result.write_result.is_err() {
        return text + &format_unwritten(result);
    }

    text += &format_row("written", &printable(&from_os(result.path.as_os_str())));
    text += &format_row("replay", &result.rerun_command);
    text + &result
        .continue_command
        .as_ref()
        .map_or_else(String::new, |command| format_row("continue", command))
}
