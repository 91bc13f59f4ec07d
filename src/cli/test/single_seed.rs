//! `test` with one seed in virtual time: prints the report, and follows up on a failure.

use std::io::Write;

use super::{VirtualTest, replay_command};
use crate::cli::load;
use crate::cli::page::RunPage;
use crate::cli::save::FailingRun;
use crate::cli::tracing::{self, RecordOptions, TracedRun};
use crate::cli::{CliResult, format_row, print};
use crate::report::short::Findings;
use crate::report::{Overridden, Report};
use crate::run::Summary;
use crate::sweep::columns::Column;
use crate::watch::transcript::Window;

pub(super) fn test(test: &VirtualTest<'_>, out: &mut dyn Write) -> CliResult {
    let VirtualTest { args, loaded, terminal, interrupt, .. } = *test;
    let (protocol, scenario) = (loaded.protocol(), &loaded.scenario);
    let columns = if args.figures.is_empty() { Vec::new() } else { load::columns(&args.figures, loaded)? };
    let page_window = args.html.html.as_ref().map(|_| Window::ALL);
    let options = RecordOptions {
        trace: args.trace.as_deref(),
        final_report: Some(Overridden::Yes),
        page_window,
        wants_timeline: !args.json && !terminal.is_verbose(),
    };
    let (TracedRun { summary, trace_result, recording, timeline }, mut failing) =
        FailingRun::from_first_run(protocol, scenario, options, interrupt)?;
    let out = &mut *tracing::choose_report_writer(args.trace.as_deref(), out);
    let replay = replay_command(scenario.seed);
    let report = Report::new(scenario, &summary, Overridden::Yes, &replay);
    let mut follow_up = None;
    match args.format_report(&report, terminal, test.started_at) {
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
    if report.exit_code() != 0 && follow_up.is_none() {
        let path = failing.save(interrupt)?;
        if !args.json {
            print(out, &format_row("saved", &path.display().to_string()))?;
        }
        follow_up = Some(test.follow_up_in_full(&mut failing, &path, out)?);
    }
    let has_small_page = follow_up.as_ref().is_some_and(|follow_up| follow_up.has_small_page);
    let page_result = recording.filter(|_| !has_small_page).map_or(Ok(()), |recording| {
        RunPage::new(scenario, &recording, &report.to_summary()).write(&args.html)
    });
    let status = follow_up.map_or(Ok(()), |follow_up| follow_up.status);
    status.and(trace_result).and(page_result).map(|()| report.exit_code())
}

/// Returns a line for each figure in `--figures`.
fn format_figures(columns: &[Column], summary: &Summary) -> String {
    let line = |column: &Column| {
        let value = column.value_in(summary).map_or("none".to_owned(), |value| column.format_value(value));
        format!("{}: {value}\n", column.heading())
    };
    columns.iter().map(line).collect()
}
