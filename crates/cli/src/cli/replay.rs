//! `replay`: prints the events of a run or a stored trace.
//! With `--against` it finds the first difference to a stored trace.

use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use rumormill_diagram::transcript::Window;
use rumormill_engine::base::json_difference::Extent;
use rumormill_engine::sim::ENGINE;
use rumormill_engine::watch::states::StateComparison;
use rumormill_engine::watch::trace_reader::{Header, TraceReader, header, replay_trace};
use rumormill_engine::workload::Verdict;
use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::text::file_names::to_path;
use rumormill_node::base::text::printable;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_programs::packets::new_transcript;
use rumormill_search::{Summary, run_with_stories};

use super::load::LoadedScenario;
use super::node_option::{find_in_scenario, find_in_trace};
use super::page::format_verdict;
use super::run::write_temporary_trace;
use super::tested_program::{RunArgs, note_unused, note_unused_program};
use super::view::read_host_names;
use super::{CliResult, Failure, print};
use crate::campaign::difference::{
    find_first_difference, is_trace_file, open_text, read_first_line, temp_folder,
};
use crate::campaign::tracing::NOT_JUDGED;
use crate::interrupt::{Interrupt, WorkerOutput};
use crate::registry::Protocols;
use crate::report::terminal::Terminal;
use crate::report::{Report, ReportSummary};

const FILE_HELP: &str = "A scenario file, the name of a built-in scenario, or a trace that `--trace` wrote";

const EXAMPLES: &str = "\
Examples:
  rumormill replay quickstart --from 5s --until 6s --node n3
  rumormill replay my.json --against before.jsonl";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES, mut_args(RunArgs::describe_scenario_arg("FILE", FILE_HELP)))]
pub(super) struct Args {
    #[command(flatten)]
    run: RunArgs,
    /// Only events from this time on, such as 5.01s.
    #[arg(long, value_name = "T", help_heading = super::WINDOW)]
    from: Option<Time>,
    /// Only events up to and including this time, such as 5.2s.
    #[arg(long, value_name = "T", help_heading = super::WINDOW)]
    until: Option<Time>,
    /// Only events of this node, such as n3 or web: its messages, its requests, and what it does.
    /// Ends of faults are always shown.
    #[arg(long, value_name = "NODE", help_heading = super::WINDOW)]
    node: Option<String>,
    /// Compare the run with a trace that `run --trace` wrote, and show only the first event that differs.
    /// Exit with 1 if an event differs, and else with 0, whatever the verdict.
    #[arg(long, value_name = "TRACE", conflicts_with_all = ["from", "until", "node"])]
    against: Option<PathBuf>,
}

pub(super) fn replay(
    protocols: &Protocols,
    args: &Args,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let colours = terminal.colours;
    let file = &*to_path(&args.run.scenario);
    if is_trace_file(file)? {
        note_unused_program(&args.run.external, "a trace is printed as it is");
        args.run.logs.note_unused("a trace is printed as it is");
        return print_stored_trace(args, file, out);
    }

    let protocols = &args.run.logged_protocols(protocols)?;
    let loaded = args.run.load(protocols)?;
    note_unused(
        &[("--bytes", args.run.overrides.bytes)],
        "events have no sizes; `run --bytes` prints the totals",
    );

    let interrupt = Interrupt::install()?;
    let (summary, traces_differ) = match &args.against {
        Some(trace) => compare_with_trace(&loaded, trace, &interrupt, out)?,
        None => (
            print_events(
                &loaded,
                args.window(|node| find_in_scenario(node, &loaded.scenario))?,
                if terminal.is_verbose() { Extent::Whole } else { Extent::Short },
                &interrupt,
                out,
            )?,
            false,
        ),
    };

    let names = (0..)
        .map(NodeId)
        .zip(&loaded.scenario.names)
        .map(|(node, name)| format!("{node:?} is {}", printable(name)));

    if !loaded.scenario.names.is_empty() {
        print(out, &format!("\nWhere an id appears, {}.\n", names.collect::<Vec<_>>().join(", ")))?;
    }

    let replay = loaded.replay_command();
    let report = Report::new(&loaded.scenario, &summary, loaded.overridden, &replay);
    print(out, &format!("\n{}", report.short_text(colours)))?;

    // With `--against` the exit code only says whether the traces differ, whatever the verdict.
    Ok(if args.against.is_some() { u8::from(traces_differ) } else { report.exit_code() })
}

impl Args {
    /// Returns the window of events that `--from`, `--until` and `--node` select.
    fn window(&self, find_node: impl Fn(&str) -> Result<NodeId, Failure>) -> Result<Window, Failure> {
        let from = self.from.unwrap_or(Window::ALL.from);
        let until = self.until.unwrap_or(Window::ALL.until);
        if from > until {
            return Err(Failure::usage(format!("--from {from} is after --until {until}")));
        }
        Ok(Window { from, until, node: self.node.as_deref().map(find_node).transpose()? })
    }
}

/// Prints a stored trace without running anything. The verdict comes from the trace.
fn print_stored_trace(args: &Args, trace: &Path, out: &mut dyn Write) -> CliResult {
    let path = trace.display();
    if args.against.is_some() || args.run.overrides.seed.is_some() || !args.run.overrides.set.is_empty() {
        let text =
            format!("{path}: a trace is printed as it is; --seed, --set and --against need a scenario");
        return Err(Failure::usage(text));
    }

    note_unused(&args.run.overrides.given(), "a trace is printed as it is");
    let window = args.window(find_in_trace)?;
    let names = read_host_names(trace)?.unwrap_or_default();
    let file = open_text(trace)?;
    let lines = BufWriter::with_capacity(1 << 16, &mut *out);
    let mut transcript = new_transcript(lines, window).with_names(&names);
    let parsed = replay_trace(file, &mut transcript);
    let (printed_count, event_count) = transcript.finish().map_err(|error| Failure::stdout(&error))?;
    let reader = parsed.map_err(|error| Failure::bad_scenario(format!("{path}: {error}")))?;
    let missing_note = reader.missing().map_or(String::new(), |note| note + "\n");
    let TraceReader { header, result, .. } = reader;
    let nodes = header.members().present_count();
    let Header { scenario, seed, protocol, version, .. } = header;
    let verdict = match result.and_then(|result| serde_json::from_str::<ReportSummary>(&result).ok()) {
        Some(report) => format!("{}: {}", format_verdict(&report), report.verdicts),
        None => "The trace ends before the run was judged.".to_owned(),
    };

    let printed_note = if window == Window::ALL { String::new() } else { format!("{printed_count} of ") };
    let subject = format!("{scenario}: {protocol}, {nodes} nodes, seed {seed}, written by version {version}");
    print(out, &format!("\n{printed_note}{event_count} events of {subject}\n{missing_note}{verdict}\n"))?;
    Ok(0)
}

/// Runs the scenario, and prints the events in the window.
/// If the run fails, also prints how the states of its nodes differ.
fn print_events(
    loaded: &LoadedScenario<'_>,
    window: Window,
    extent: Extent,
    interrupt: &Interrupt,
    out: &mut dyn Write,
) -> Result<Summary, Failure> {
    let _quiet = QuietPanics::begin();
    let protocol = loaded.protocol();
    let scenario = loaded.scenario.clone();
    let work = move |lines| {
        let mut transcript = new_transcript(lines, window).with_names(&scenario.names).with_extent(extent);
        let summary = run_with_stories(protocol, &scenario, Some(&mut transcript));
        let offender = summary.evidence().and_then(|evidence| evidence.nodes.first().copied());
        let comparison =
            if summary.verdict == Verdict::Fail { transcript.last_states().compare(offender) } else { None };
        ((summary, comparison), transcript.finish())
    };

    let WorkerOutput { result, write_result } = interrupt.run_with_output(out, work)?;
    write_result.map_err(|error| Failure::stdout(&error))?;
    let ((summary, comparison), counts) = result.ok_or_else(|| interrupt.to_failure(NOT_JUDGED))?;
    let (printed_count, event_count) = counts.map_err(|error| Failure::stdout(&error))?;
    if window != Window::ALL {
        print(out, &format!("\n{printed_count} of {event_count} events\n"))?;
    }
    if let Some(StateComparison { title, lines }) = comparison {
        print(out, &format!("\n{title}:\n  {}\n", lines.join("\n  ")))?;
    }
    Ok(summary)
}

/// Runs the scenario, and compares its trace with a stored one.
/// Returns the summary of the run, and whether the traces differ.
fn compare_with_trace(
    loaded: &LoadedScenario<'_>,
    trace: &Path,
    interrupt: &Interrupt,
    out: &mut dyn Write,
) -> Result<(Summary, bool), Failure> {
    let engine = check_header(loaded, trace)?;
    let folder = temp_folder()?;
    let new_trace = folder.path().join("ours");
    let summary = write_temporary_trace(loaded, &new_trace, interrupt)?;
    let Some(difference) = find_first_difference([("theirs", trace), ("ours", &new_trace)])? else {
        print(out, &format!("{}: every event the same\n", trace.display()))?;
        return Ok((summary, false));
    };

    let engine_note = if engine == ENGINE {
        String::new()
    } else {
        format!(" (theirs is from engine {engine}, ours from engine {ENGINE})")
    };

    let path = trace.display();
    let number = difference.event_number;
    print(out, &format!("{path}: event {number} differs{engine_note}\n{difference}"))?;
    Ok((summary, true))
}

/// Checks that the trace's scenario, protocol, cluster size and seed match `loaded`.
/// Returns the trace's engine version.
fn check_header(loaded: &LoadedScenario<'_>, trace: &Path) -> Result<u32, Failure> {
    let path = trace.display();
    let stored = header(&read_first_line(trace)?);
    let stored = stored.map_err(|error| Failure::bad_scenario(format!("{path}: {error}")))?;
    let current = &loaded.scenario;
    let fields = [
        ("the scenario", &*stored.scenario, &*current.name),
        ("the protocol", &stored.protocol, current.protocol_or_program()),
        ("a cluster of", &stored.nodes.to_string(), &current.nodes.to_string()),
    ];
    if let Some((field, stored, current)) = fields.iter().find(|(_, stored, current)| stored != current) {
        let text = format!("{path}: the trace is of {field} {stored}, and this run of {current}");
        return Err(Failure::usage(text));
    }

    let stored_seed = stored.seed;
    let seed = current.seed;
    if stored_seed != seed {
        let text = format!("the trace is of seed {stored_seed}, and this run of {seed}");
        return Err(Failure::usage(format!("{path}: {text}; give --seed {stored_seed}")));
    }
    Ok(stored.engine())
}
