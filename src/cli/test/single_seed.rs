//! `test` with one seed in virtual time: prints the report, and follows up on a failure.

use std::io::Write;

use super::failure::FollowUp;
use super::{VirtualTest, replay_command};
use crate::campaign::findings::failing_run::FailingRun;
use crate::campaign::progress::now;
use crate::campaign::tracing::{RecordOptions, TracedRun};
use crate::cli::ci::{Case, Suite};
use crate::cli::output_paths::choose_report_writer;
use crate::cli::page::RunPage;
use crate::cli::progress::progress_output;
use crate::cli::{CliResult, format_row, load, print};
use crate::report::short::Findings;
use crate::report::{Overridden, Report};
use crate::run::Summary;
use crate::sweep::columns::Column;
use crate::watch::transcript::Window;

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
    let TracedRun { summary, trace_result, recording, mut timeline } = failing.run(options, interrupt)?;
    if scenario.program.is_some()
        && !args.shrink
        && timeline.as_ref().is_some_and(|timeline| !timeline.is_complete())
    {
        // The run that checks whether the failure repeats also keeps the events for which the first one had no room.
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
    let mut follow_up = None;
    match args.format_report(&report, terminal, test.started_at) {
        // The JSON names the saved files, so it is printed last.
        Some(_) if args.json => {}
        Some(text) => print(out, &text)?,
        None => {
            let findings = Findings { timeline: timeline.as_ref(), ..Findings::default() };
            follow_up = Some(test.explain_failure(&mut failing, &report, findings, out)?);
        }
    }
    print(out, &args.format_edn(&report))?;
    if !args.json {
        print(out, &format_figures(&columns, &summary))?;
    }
    let follow_up = match follow_up {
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
    follow_up.add_to_case(suite, scenario.seed);
    let follow_up = follow_up.with_first_seed(test.saved_first_seed);
    if args.json {
        print(out, &follow_up.add_to_json(&report.json(args.check_determinism.then_some(true))))?;
    }
    let page_result = recording.filter(|_| !follow_up.has_page).map_or(Ok(()), |recording| {
        RunPage::new(scenario, &recording, &report.to_summary()).write(&args.html)
    });
    follow_up.status.and(trace_result).and(page_result).map(|()| report.exit_code())
}

/// Returns a line for each figure in `--figures`.
fn format_figures(columns: &[Column], summary: &Summary) -> String {
    let line = |column: &Column| {
        let value = column.value_in(summary).map_or("none".to_owned(), |value| column.format_value(value));
        format!("{}: {value}\n", column.heading())
    };
    columns.iter().map(line).collect()
}
