//! `test` with one seed in virtual time: prints the report, and follows up on a failure.

use std::io::Write;

use rumormill_diagram::transcript::Window;
use rumormill_engine::workload::Verdict;
use rumormill_programs::clock::now;
use rumormill_search::Summary;

use super::failure::FollowUp;
use super::findings::{self, add_further_cases, list_control_rows};
use super::{VirtualTest, replay_command, require_fault};
use crate::campaign::findings::failing_run::FailingRun;
use crate::campaign::known::SortedRun;
use crate::campaign::scenario_run::ScenarioRun;
use crate::campaign::tracing::{NOT_JUDGED, RecordOptions, TracedRun};
use crate::cli::ci::{Case, Suite};
use crate::cli::output_paths::choose_report_writer;
use crate::cli::page::RunPage;
use crate::cli::progress::progress_output;
use crate::cli::{CliResult, Failure, extend_json, format_row, load, print};
use crate::report::short::Findings;
use crate::report::terminal::format_rows;
use crate::report::{Overridden, Report};
use crate::sweep::columns::Column;

pub(super) fn test(test: &VirtualTest<'_>, suite: &mut Suite, out: &mut dyn Write) -> CliResult {
    let VirtualTest { args, loaded, terminal, interrupt, .. } = *test;
    let subject = loaded.subject();
    let scenario = &loaded.scenario;
    let columns = if args.figures.is_empty() { Vec::new() } else { load::columns(&args.figures, loaded)? };
    let page_window = args.html.html.as_ref().map(|_| Window::ALL);
    let options = RecordOptions {
        trace: args.trace.as_deref(),
        final_report: Some(Overridden::Yes),
        page_window,
        wants_timeline: !args.json && !terminal.is_verbose(),
        will_shrink: args.shrink,
    };

    let mut failing = FailingRun::new(subject, scenario, progress_output());
    let mut run = failing.run(options, interrupt)?;
    let sorted = sort_failures(test, &run.summary)?;
    let scenario = &sorted.first.scenario;

    if sorted.is_changed && sorted.first.summary.verdict == Verdict::Fail {
        // The report is about the first new failure, which may be that of a control.
        failing = FailingRun::new(subject, scenario, progress_output());
        run = failing.run(options, interrupt)?;
        sorted.remove_known(&mut run.summary);
    } else if sorted.is_changed {
        run.summary = sorted.first.summary.clone();
    }

    require_fault(scenario, &mut run.summary);
    let TracedRun { summary, trace_result, recording, mut timeline } = run;
    if scenario.program.is_some()
        && !args.shrink
        && timeline.as_ref().is_some_and(|timeline| !timeline.is_complete())
    {
        // The run that checks whether the failure repeats also keeps the events for which the first one had
        // no room.
        let second =
            failing.run(RecordOptions { wants_timeline: true, ..RecordOptions::default() }, interrupt);
        timeline = second
            .ok()
            .filter(|run| run.summary.digest == summary.digest)
            .map_or(timeline, |run| run.timeline);
    }

    let out = &mut *choose_report_writer(args.trace.as_deref(), out);
    let replay = replay_command(subject, scenario.seed);
    let report = Report::new(scenario, &summary, Overridden::Yes, &replay);
    suite.add(Case::of_seed(&report, report.outcome(), now() - test.started_at, &|seed| {
        replay_command(subject, seed)
    }));

    add_further_cases(subject, &sorted, suite);
    suite.add_known(&sorted.known);
    let known_rows = sorted.known.to_rows();

    // `failing` is then the run with its known failures, which are neither saved nor shrunk.
    let is_left_open = sorted.is_changed && summary.verdict == Verdict::Unknown;
    let mut follow_up = is_left_open.then(|| FollowUp::new(None));
    match args.format_report(&report, terminal, test.started_at) {
        // The JSON names the saved files, so it is printed last.
        Some(_) if args.json => {}
        Some(_) if sorted.known.runs > 0 && !terminal.is_verbose() => {
            print(out, &report.known_text(terminal, &sorted.known))?
        }
        Some(text) if known_rows.is_empty() => print(out, &text)?,
        Some(text) => print(out, &format!("{text}\n{}", format_rows(terminal, &known_rows)))?,
        None if is_left_open => {
            let findings = Findings {
                remarks: known_rows,
                commands: test.list_commands(&report, None),
                elapsed: now() - test.started_at,
                ..Findings::default()
            };
            print(out, &report.failure_text(terminal, &findings))?;
        }
        None => {
            let findings = Findings {
                timeline: timeline.as_ref(),
                remarks: [list_control_rows(&sorted), known_rows].concat(),
                ..Findings::default()
            };
            follow_up = Some(test.explain_failure(&mut failing, &report, findings, out)?);
        }
    }

    print(out, &args.format_edn(&report))?;
    if !args.json {
        print(out, &format_figures(&columns, &summary))?;
    }

    let mut follow_up = match follow_up {
        Some(follow_up) => follow_up,
        None if report.exit_code() == 0 => FollowUp::new(None),
        None => match failing.save(interrupt) {
            Ok(path) => {
                if !args.json {
                    print(out, &format_row("saved", &path.display().to_string()))?;
                }
                test.follow_up_in_full(&mut failing, &path, out)?
            }
            error => FollowUp::new(Some(error)),
        },
    };

    test.shrink_further(&sorted, &mut follow_up, out)?;
    print(out, &test.format_entries(&sorted))?;
    follow_up.add_to_case(suite, scenario.seed);
    let follow_up = follow_up.with_first_seed(test.saved_first_seed);

    if args.json {
        let mut json = follow_up.add_to_json(&report.json(args.check_determinism.then_some(true)));
        if scenario.system.is_some() {
            json = extend_json(
                &json,
                &findings::to_json(findings::list_as_json(subject, &sorted), &sorted.known),
            );
        }

        print(out, &json)?;
    }

    let page_result = recording.filter(|_| !follow_up.has_page).map_or(Ok(()), |recording| {
        RunPage::new(scenario, &recording, &report.to_summary()).write(&args.html)
    });
    follow_up.status.and(trace_result).and(page_result).map(|()| report.exit_code())
}

/// Sorts the failures of the run. It has no verdict if known ones have kept it from being judged.
fn sort_failures(test: &VirtualTest<'_>, summary: &Summary) -> Result<SortedRun, Failure> {
    let run = ScenarioRun { scenario: test.loaded.scenario.clone(), summary: summary.clone() };
    let sorter = test.sorter;
    if summary.verdict != Verdict::Fail || sorter.to_empty_tally().entries.is_empty() {
        return Ok(sorter.sort_drawn(run));
    }
    let sorted = test.interrupt.run_interruptible(move || sorter.sort_drawn(run))?;
    let mut sorted = sorted.ok_or_else(|| test.interrupt.to_failure(NOT_JUDGED))?;
    sorted.require_checks();
    Ok(sorted)
}

/// Returns a line for each figure in `--figures`.
fn format_figures(columns: &[Column], summary: &Summary) -> String {
    let line = |column: &Column| {
        let value = column.value_in(summary).map_or("none".to_owned(), |value| column.format_value(value));
        format!("{}: {value}\n", column.heading())
    };
    columns.iter().map(line).collect()
}
