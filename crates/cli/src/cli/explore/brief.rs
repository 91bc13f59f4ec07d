//! The short report of an exploration: how many faults break the protocol, the diagram of the first such run,
//! and the command that repeats it.

use std::path::Path;

use rumormill_engine::base::text::capitalized;
use rumormill_engine::scenario::Scenario;
use rumormill_node::base::text::{format_count, format_thousands};
use rumormill_search::explore::{Class, ExploreResults, LeftOut, Level};

use super::ExploreScope;
use super::left_out::{self, Omission};
use super::report::{BreakingRun, Wording, format_conclusion, verdict};
use crate::cli::regress;
use crate::cli::tested_program::program_arguments;
use crate::report::sentence::as_sentence_start;
use crate::report::terminal::{Screen, Terminal, join_facts};

/// Returns the report. `remaining_runs` describes the next runs, which were not made.
pub(super) fn format_report(
    scope: &ExploreScope<'_>,
    results: &ExploreResults,
    remaining_runs: Option<&str>,
    omissions: &[Omission],
    breaking_run: Option<&BreakingRun>,
    terminal: Terminal,
) -> String {
    let Scenario { name, workload, seed, .. } = &scope.base;
    let conclusion = capitalized(&format_conclusion(scope, results, Wording::Faults)) + ".";
    let mut screen = Screen::new(terminal);
    let heading = join_facts([
        name.clone(),
        scope.base.protocol_or_program().to_owned(),
        workload.name.clone(),
        format_count(scope.base.members().present_count().into(), "node"),
        format!("seed {seed}"),
        scope.shard.map_or(String::new(), |shard| format!("shard {shard}")),
    ]);

    screen.verdict(verdict(scope, results), &heading);
    let levels = results.0.iter().filter(|(_, level)| level.runs > 0);
    let levels = join_facts(levels.map(|(count, level)| describe_level(*count, level)));
    let Some(run) = breaking_run else {
        screen.paragraph(2, &conclusion);
        screen.row("runs", &levels);
        let kinds: Vec<&str> = scope.bounds.kinds.iter().map(|kind| kind.name()).collect();
        screen.row("faults", &kinds.join(", "));

        // The row `next` tells of runs with more faults.
        let is_told = |omission: &Omission| {
            remaining_runs.is_some()
                && matches!(
                    omission,
                    Omission::Search(LeftOut::MoreDeviations(_) | LeftOut::UnfinishedRuns(_))
                )
        };

        screen.row("left out", &left_out::summarize(omissions.iter().filter(|omission| !is_told(omission))));
        if let Some(remaining_runs) = remaining_runs {
            screen.row("next", remaining_runs);
        }

        return screen.finish();
    };

    screen.paragraph(6, &levels);
    screen.blank();
    screen.verbatim(&run.diagram);
    screen.blank();

    let problem =
        run.problems.first().map_or(String::new(), |problem| format!(" {}.", as_sentence_start(problem)));
    screen.verdict(verdict(scope, results), &(conclusion + &problem));
    screen.blank();

    match &run.saved {
        Ok((path, replay)) => {
            screen.command("saved", path);
            screen.command("rerun", replay);
            screen.add_rows([regress::pointer_row(Path::new(path), &program_arguments(scope.loaded))]);
        }
        Err(failure) => screen.row("not saved", &failure.text),
    }
    screen.finish()
}

/// Describes the runs with `fault_count` faults, such as "2 faults: 3 of 6 fail".
fn describe_level(fault_count: u32, level: &Level) -> String {
    let broken = level.failing(Class::Broken);
    let undecided = level.failing(Class::Unknown) + level.failing(Class::NoDiskLeft);
    let [runs, broken_text] = [level.runs, broken].map(format_thousands);
    let result = match (level.runs, broken, undecided) {
        (1, 0, 0) => "pass".to_owned(),
        (1, 1, _) => "fail".to_owned(),
        (_, 0, 0) if level.is_complete() => format!("all {runs} pass"),
        (_, 0, 0) => format!("the first {runs} pass"),
        (_, 0, _) => format!("{} of {runs} pass", format_thousands(level.runs - undecided)),
        _ => format!("{broken_text} of {runs} fail"),
    };

    format!("{}: {result}", format_count(fault_count.into(), "fault"))
}
