//! `test` with one seed in virtual time: prints the full report, and saves the scenario if it fails.

use std::io::Write;

use super::{Args, replay_command, shrink_if_requested};
use crate::cli::interrupt::Interrupt;
use crate::cli::load::{self, LoadedScenario};
use crate::cli::page::RunPage;
use crate::cli::save::FailingRun;
use crate::cli::tracing::{self, RecordOptions, TracedRun};
use crate::cli::{CliResult, print};
use crate::registry::Protocols;
use crate::report::{ColourMode, Overridden, Report};
use crate::run::Summary;
use crate::sweep::columns::Column;
use crate::watch::transcript::Window;

pub(super) fn test(
    built_in: &Protocols,
    args: &Args,
    loaded: &LoadedScenario<'_>,
    colours: ColourMode,
    interrupt: &Interrupt,
    out: &mut dyn Write,
) -> CliResult {
    let (protocol, scenario) = (loaded.protocol(), &loaded.scenario);
    let columns = if args.figures.is_empty() { Vec::new() } else { load::columns(&args.figures, loaded)? };
    let page_window = args.html.html.as_ref().map(|_| Window::ALL);
    let options =
        RecordOptions { trace: args.trace.as_deref(), final_report: Some(Overridden::Yes), page_window };
    let (TracedRun { summary, trace_result, recording }, mut failing) =
        FailingRun::from_first_run(protocol, scenario, options, interrupt)?;
    let out = &mut *tracing::choose_report_writer(args.trace.as_deref(), out);
    let replay = replay_command(scenario.seed);
    let report = Report::new(scenario, &summary, Overridden::Yes, &replay);
    print(out, &args.format_report(&report, colours))?;
    if !args.json {
        print(out, &format_figures(&columns, &summary))?;
    }
    if report.exit_code() != 0 {
        let path = failing.save(interrupt)?;
        if !args.json {
            print(out, &format!("saved           {}\n", path.display()))?;
            print(out, &failing.check_repeatability(interrupt)?.describe())?;
        }
        shrink_if_requested(built_in, args, &mut failing, &path, interrupt, out)?;
    }
    let page_result = recording.map_or(Ok(()), |recording| {
        RunPage::new(scenario, &recording, &report.to_summary()).write(&args.html)
    });
    trace_result.and(page_result).map(|()| report.exit_code())
}

/// Returns a line for each figure in `--figures`.
fn format_figures(columns: &[Column], summary: &Summary) -> String {
    let line = |column: &Column| {
        let value = column.value_in(summary).map_or("none".to_owned(), |value| column.format_value(value));
        format!("{}: {value}\n", column.heading())
    };
    columns.iter().map(line).collect()
}
