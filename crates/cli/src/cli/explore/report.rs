//! The result of an exploration as text, JSON or a page.
//! The first run that breaks the protocol is saved, and explained.

use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::text::{format_count, printable};
use rumormill_search::explore::{Class, ExploreResults, Kind, OfShard, VacuousReason};
use serde_json::json;

use super::left_out::{self, Omission};
use super::remaining::RemainingRuns;
use super::{ExploreScope, brief};
use crate::campaign::save;
use crate::campaign::tracing::record_timeline;
use crate::cli::page::{Annotations, Html, rerun_for_page};
use crate::cli::{CliResult, Failure, format_row, print, shell_word, tested_program};
use crate::picture::explore::section;
use crate::report::Overridden;
use crate::report::commands::run_command;
use crate::report::terminal::Terminal;

/// How long the runs with each number of deviations took. Runs that were read from a folder are not included.
pub(super) type LevelDurations = BTreeMap<u32, Duration>;

/// Format version of the output of `--json`.
const FORMAT: u32 = 1;

/// The first run that breaks the protocol.
pub(super) struct BreakingRun {
    scenario: Scenario,
    /// The sentence of each problem, the worst first.
    pub(super) problems: Vec<String>,
    /// The diagram for `--verbose` and the page: without colours, and of a fixed width.
    plain_diagram: String,
    pub(super) diagram: String,
    /// The path of the saved scenario and the command that runs it, or the error.
    pub(super) saved: Result<(String, String), Failure>,
}

/// What a report calls the faults that an exploration injects.
#[derive(Clone, Copy, Debug)]
pub(super) enum Wording {
    Faults,
    /// As options and files call them.
    Deviations,
}

/// Prints the result, and saves the first run that breaks the protocol.
pub(super) fn print_report(
    scope: &ExploreScope<'_>,
    mut results: ExploreResults,
    durations: &LevelDurations,
    as_json: bool,
    html: &Html,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let breaking_run = results.minimal_failure(Class::Broken).map(|(deviations, group)| {
        let name = format!("{}-{deviations}-deviations", scope.base.name);
        save_breaking_run(
            scope,
            Scenario { name, deviations: group.first.clone(), ..scope.base.clone() },
            terminal,
        )
    });

    let protocol = scope.loaded.protocol();
    let is_runnable = tested_program::unavailable_program(protocol, &scope.base).is_none();
    let remaining_runs = if is_runnable { RemainingRuns::count(scope, &mut results) } else { None };
    let remaining_text = remaining_runs.map(|remaining_runs| remaining_runs.describe(&results, durations));
    let omissions = left_out::list(scope, &results);
    let brief = brief::format_report(
        scope,
        &results,
        remaining_text.as_deref(),
        &omissions,
        breaking_run.as_ref(),
        terminal,
    );

    let text = format_text(scope, &results, remaining_text, &omissions, breaking_run.as_ref());
    let json =
        as_json.then(|| format_json(scope, &results, remaining_runs, &omissions, breaking_run.as_ref()));
    print(out, json.as_ref().unwrap_or(if terminal.is_verbose() { &text } else { &brief }))?;
    if !is_runnable && let Some(path) = &html.html {
        let text = format!("--html {}: {}", path.display(), missing_program_error(scope));
        return Err(Failure::usage(text));
    }

    let replay = match breaking_run.as_ref().map(|breaking_run| &breaking_run.saved) {
        Some(Ok((_, replay))) => replay.clone(),
        Some(Err(_)) | None => scope.loaded.replay_command(),
    };

    let scenario = breaking_run.as_ref().map_or(&scope.base, |breaking_run| &breaking_run.scenario);
    let annotations =
        Annotations { note: &text, extra_html: &section(&results, durations), ..Annotations::default() };
    rerun_for_page(protocol, scenario, Overridden::Yes, &replay, annotations, html)?;
    Ok(crate::results::exit_code(verdict(scope, &results)))
}

/// Returns fail if a run breaks the protocol, and pass if it is known that none does.
pub(super) fn verdict(scope: &ExploreScope<'_>, results: &ExploreResults) -> Verdict {
    if results.has_answer() {
        return Verdict::Fail;
    }
    let is_conclusive = results.is_complete() && inconclusive_reason(scope, results).is_none();
    if is_conclusive { Verdict::Pass } else { Verdict::Unknown }
}

/// Returns why the exploration proves nothing, if that is so.
/// A single shard may well have no deviation to try, so that is no reason.
fn inconclusive_reason(scope: &ExploreScope<'_>, results: &ExploreResults) -> Option<VacuousReason> {
    let reason = results.vacuous_reason()?;
    (scope.shard.is_none() || reason == VacuousReason::NothingToJudge).then_some(reason)
}

/// Returns the error message for when `merge` would have to repeat a run of an external program, which it
/// cannot start.
fn missing_program_error(scope: &ExploreScope<'_>) -> String {
    let arguments = tested_program::program_arguments(scope.loaded);
    format!(
        "`merge` does not run the program that was explored. This command repeats the first run that breaks it, with the merged folder as DIR: \
         explore SCENARIO --out DIR {arguments}"
    )
}

/// Height of the diagram of a run that breaks the protocol, in lines.
const DIAGRAM_LINES: usize = 19;

/// Repeats a run to record its digest and its messages, and saves the scenario.
fn save_breaking_run(scope: &ExploreScope<'_>, mut scenario: Scenario, terminal: Terminal) -> BreakingRun {
    let protocol = scope.loaded.protocol();
    if tested_program::unavailable_program(protocol, &scenario).is_some() {
        let saved = Err(Failure::usage(missing_program_error(scope)));
        let (plain_diagram, diagram) = Default::default();
        return BreakingRun { scenario, problems: Vec::new(), plain_diagram, diagram, saved };
    }

    let _quiet = QuietPanics::begin();
    let summary = protocol.run(&scenario, None, None);
    scenario.expect.pin_failure(summary.digest.to_string());
    let timeline = record_timeline(protocol, &scenario, &summary).unwrap_or_default();
    let [plain_diagram, diagram] =
        [Terminal::PIPE, terminal].map(|terminal| terminal.draw_diagram(&timeline, &summary, DIAGRAM_LINES));
    let saved = save::save_failing_scenario(scope.loaded.subject(), &scenario, Some(&summary)).map(|path| {
        let path = path.display().to_string();
        let replay = run_command(protocol, &scenario, &shell_word(&path));
        (path, replay)
    });

    let problems = summary.problems.into_iter().map(|problem| problem.text).collect();
    BreakingRun { scenario, problems, plain_diagram, diagram, saved }
}

/// Returns the report of `--verbose`.
fn format_text(
    scope: &ExploreScope<'_>,
    results: &ExploreResults,
    remaining_runs: Option<String>,
    omissions: &[Omission],
    breaking_run: Option<&BreakingRun>,
) -> String {
    let ExploreScope { base: Scenario { name, workload, seed, .. }, shard, .. } = scope;
    let nodes = format_count(scope.base.members().present_count().into(), "node");
    let shard_note = shard.map_or(String::new(), |shard| format!(", shard {shard}"));
    let levels = if shard.is_some() { OfShard(results).to_string() } else { results.to_string() };
    let verdict = verdict(scope, results).to_string().to_uppercase();
    let mut text = format!(
        "{verdict}  {}: {} under {}, {nodes}, seed {seed}{shard_note}\n      {}\n\n{levels}",
        printable(name),
        printable(scope.base.protocol_or_program()),
        printable(&workload.name),
        format_conclusion(scope, results, Wording::Deviations)
    );

    let mut row = |label: &str, value: &str| text += &format_row(label, &printable(value));
    if let Some(remaining_runs) = &remaining_runs {
        row("missing", remaining_runs);
    }

    write_bounds(scope, &mut row);
    match breaking_run.map(|breaking_run| &breaking_run.saved) {
        Some(Ok((path, replay))) => {
            row("written", path);
            row("replay", replay);
        }
        Some(Err(failure)) => row("not written", &failure.text),
        None => {}
    }

    match breaking_run {
        Some(BreakingRun { problems, plain_diagram, .. }) => {
            let problems: String = problems.iter().map(|text| format!("  - {}\n", printable(text))).collect();
            text += &format!("\n{problems}\n{plain_diagram}");
        }
        None => text += &left_out::to_rows(omissions),
    }
    text
}

/// Returns the result in one sentence.
pub(super) fn format_conclusion(
    scope: &ExploreScope<'_>,
    results: &ExploreResults,
    wording: Wording,
) -> String {
    let fault = match wording {
        Wording::Faults => "fault",
        Wording::Deviations => "deviation",
    };

    let describe_survival = |count: u32| match count {
        0 => format!("without {fault}s the protocol does not break"),
        1 => format!("no single {fault} breaks the protocol"),
        _ => format!("no combination of up to {count} {fault}s breaks the protocol"),
    };

    let is_broken = results.has_answer();
    if !is_broken && let Some(reason) = inconclusive_reason(scope, results) {
        return reason.to_string();
    }
    if !is_broken && scope.shard.is_some() {
        return "no run of this shard breaks the protocol; `merge` gives the result of all shards".to_owned();
    }

    match results.minimal_failure(Class::Broken) {
        Some((0, _)) => format!("the protocol already breaks without {fault}s"),
        Some((fewest, _)) if results.survived_depth() != Some(fewest - 1) => {
            format!("{fewest} {fault}s break the protocol; fewer may be enough")
        }
        Some((1, _)) => format!("a single {fault} breaks the protocol"),
        Some((fewest, _)) => {
            let nodes = scope.base.members().present_count();
            format!("{fewest} {fault}s break the protocol among {nodes} nodes, and fewer do not")
        }
        None if results.is_complete() && results.is_finished() => {
            format!("no combination of these {fault}s breaks the protocol")
        }
        None if results.is_complete() => describe_survival(scope.bounds.most),
        None => match results.survived_depth() {
            Some(0) | None => "no run so far breaks the protocol, but not all runs were made".to_owned(),
            Some(complete_level) => {
                format!("{}; not all runs with more {fault}s were made", describe_survival(complete_level))
            }
        },
    }
}

/// Writes the rows that say what was explored: the kinds, times and nodes of deviations, and the time to
/// settle.
fn write_bounds(scope: &ExploreScope<'_>, row: &mut impl FnMut(&str, &str)) {
    let ExploreScope { base, bounds, .. } = scope;
    let kinds: Vec<&str> = bounds.kinds.iter().map(|kind| kind.name()).collect();
    let until = bounds.until.map_or("the end of the load".to_owned(), |until| until.to_string());
    let node_filter = bounds.nodes.as_ref().map_or(String::new(), |nodes| format!(", only of {nodes}"));
    row("deviations", &format!("{}; from {} until {until}{node_filter}", kinds.join(", "), bounds.from));

    if bounds.kinds.iter().any(|kind| [Kind::Crash, Kind::Wipe, Kind::Pause].contains(kind)) {
        let lasting = bounds.lasting;
        let settle = base.settle;
        row("outages", &format!("last {lasting}; the cluster settles for {settle} after the load"));
    } else {
        row("settle", &format!("{} after the load", base.settle));
    }
}

fn format_json(
    scope: &ExploreScope<'_>,
    results: &ExploreResults,
    remaining_runs: Option<RemainingRuns>,
    omissions: &[Omission],
    breaking_run: Option<&BreakingRun>,
) -> String {
    let ExploreScope { base, bounds, shard, .. } = scope;
    let levels = results.0.iter().map(|(deviations, level)| {
        json!({ "deviations": deviations, "runs": level.runs, "complete": level.is_complete(), "failures": level.failures })
    });

    let fewest = |class| {
        results.minimal_failure(class).map(|(deviations, group)| {
            json!({ "deviations": deviations, "fingerprint": group.fingerprint, "first": group.first })
        })
    };

    let saved = breaking_run.and_then(|breaking_run| breaking_run.saved.as_ref().ok());
    let json = json!({
        "format": FORMAT,
        "version": env!("CARGO_PKG_VERSION"),
        "scenario": base.name,
        "protocol": base.protocol_or_program(),
        "workload": base.workload.name,
        "seed": base.seed,
        "shard": shard,
        "bounds": bounds,
        "closed": results.survived_depth().filter(|_| shard.is_none()),
        "levels": levels.collect::<Vec<_>>(),
        "missing": remaining_runs.map(RemainingRuns::to_json),
        "left_out": left_out::to_json(omissions),
        "fewest": fewest(Class::Broken),
        "no_disk_left": fewest(Class::NoDiskLeft),
        "saved": saved.map(|(path, _)| path),
        "replay": saved.map(|(_, replay)| replay),
    });
    format!("{json:#}\n")
}
