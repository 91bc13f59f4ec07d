//! `view`: shows a run, a stored trace or a stored sweep as a page or a drawing, or exports the events for
//! another program.

use std::fs::File;
use std::io::{BufWriter, IsTerminal as _, Write};
use std::path::{Path, PathBuf};

use rumormill_diagram::capture::{Capture, CaptureFile};
use rumormill_diagram::transcript::Window;
use rumormill_engine::scenario::traits::{HOST_PROTOCOL, NODE_TEST_PROTOCOL};
use rumormill_engine::watch::states::recorded::RecordedStates;
use rumormill_engine::watch::trace_reader::{TraceReader, header, replay_trace};
use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::id::labels::NodeLabels;
use rumormill_node::base::text::file_names::to_path;
use rumormill_node::base::text::format_count;
use rumormill_node::time::{Span, Time};
use rumormill_node::value::Value;
use rumormill_programs::encoding;
use rumormill_programs::output_files::{self, choose_path, is_empty_or_own};
use rumormill_programs::packets::new_recorder;
use rumormill_programs::recording::{Recording, label};
use rumormill_programs::report::node_logs::LoggedRuns;
use serde::Deserialize;

use super::load::{LoadedScenario, Overrides};
use super::log_options::LogArgs;
use super::node_option::{find_in_scenario, find_in_trace};
use super::output_paths::{Output, check_conflicts, stored_files};
use super::page::{Annotations, RunPage, format_verdict, write_picture_file};
use super::program::ExternalProgramArgs;
use super::stored_sweep::StoredSweep;
use super::summary::{Exports, FinishedSweep};
use super::tested_program::{load_to_run, note_unused, note_unused_program};
use super::{CliResult, Failure, format_row, print};
use crate::atomic_file::Draft;
use crate::campaign::difference::{is_trace_file, open_text, read_first_line};
use crate::campaign::tracing::{self, RecordOptions};
use crate::export::{ExportError, Exporter, Format, Part};
use crate::interrupt::{Interrupt, WorkerOutput};
use crate::picture::run::follows_values;
use crate::picture::sweep::{drawing, page};
use crate::registry::Protocols;
use crate::report::{Report, ReportSummary};

/// Maximum size of an exported capture, in megabytes. Its packets are sorted in memory.
const MAX_CAPTURE_MEGABYTES: usize = 500;

const EXAMPLES: &str = "\
Examples:
  rumormill view quickstart
  rumormill view quickstart --live
  rumormill view quickstart --from 5s --until 9s --svg partition.svg";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// A scenario file, the name of a built-in scenario, a trace that `--trace` wrote, or the folder of a
    /// sweep.
    #[arg(value_name = "FILE")]
    input: String,
    #[command(flatten)]
    overrides: Overrides,
    #[command(flatten)]
    external: ExternalProgramArgs,
    #[command(flatten)]
    logs: LogArgs,
    /// Serve the page on 127.0.0.1, with sliders and faults that run the scenario again.
    #[arg(long, conflicts_with_all = ["out", "svg", "format", "from", "until", "value", "within"], help_heading = super::OUTPUT)]
    live: bool,
    /// With --live: listen on this port (default: any free one).
    #[arg(long, value_name = "N", requires = "live", help_heading = super::OUTPUT)]
    port: Option<u16>,
    /// Write the page to FILE (default: the name of the input with the extension .html, in the current
    /// folder).
    #[arg(short, long, value_name = "FILE", help_heading = super::OUTPUT)]
    out: Option<PathBuf>,
    /// Write an SVG drawing to FILE instead of a page, for slides and documents.
    #[arg(long, value_name = "FILE", conflicts_with = "out", help_heading = super::OUTPUT)]
    svg: Option<PathBuf>,
    /// Start of the time range that the page shows when it opens, such as 5.01s.
    #[arg(long, value_name = "T", help_heading = super::WINDOW)]
    from: Option<Time>,
    /// End of the time range that the page shows when it opens.
    #[arg(long, value_name = "T", help_heading = super::WINDOW)]
    until: Option<Time>,
    /// The value that is selected when the page opens: the page shows how the value spread, and which nodes
    /// lack it.
    #[arg(long, value_name = "VALUE", help_heading = super::WINDOW)]
    value: Option<String>,
    /// For a sweep: find the setting with the fewest messages at which 99 % of the values reach all nodes
    /// within this time, such as 400ms.
    #[arg(long, value_name = "LENGTH", help_heading = super::OUTPUT)]
    within: Option<Span>,
    /// Export the events in a format for other programs: csv, mermaid (a sequence diagram for Markdown),
    /// perfetto (for ui.perfetto.dev) or pcapng (packets for Wireshark). They go to stdout, unless --out
    /// names a file.
    #[arg(long, value_enum, hide_possible_values = true, conflicts_with = "svg", help_heading = super::OUTPUT)]
    format: Option<FormatName>,
    /// With --format: export only events of this node, such as n3 or web.
    #[arg(long, value_name = "NODE", requires = "format", help_heading = super::OUTPUT)]
    node: Option<String>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum FormatName {
    /// A table with a row for each event.
    Csv,
    /// A sequence diagram for Markdown.
    Mermaid,
    /// A trace for ui.perfetto.dev and chrome://tracing.
    Perfetto,
    /// The packets of hosts, byte streams and programs, for Wireshark.
    Pcapng,
}

pub(super) fn view(protocols: &Protocols, args: &Args, out: &mut dyn Write) -> CliResult {
    if let (Some(from), Some(until)) = (args.from, args.until)
        && from >= until
    {
        return Err(Failure::usage(format!("--from {from} is not before --until {until}")));
    }

    let file = &*to_path(&args.input);
    if args.live {
        if is_trace_file(file)? {
            return Err(Failure::usage(format!("{}: {TRACE_IS_SHOWN}; --live needs a scenario", args.input)));
        }
        let protocols = &args.protocols(protocols, LoggedRuns::EachChange)?;
        let loaded = load_to_run(protocols, &args.input, &args.overrides)?;
        return super::live::serve(&loaded, args.port.unwrap_or(0), out);
    }

    if !file.is_dir() {
        note_unused(&[("--within", args.within.is_some())], "it applies only to the folder of a sweep");
    }
    if let Some(format) = args.format {
        return export(protocols, args, format, out);
    }

    if file.is_dir() {
        args.note_unused_run_options("the runs of a sweep are shown as they are stored");
        let options = [
            ("--from", args.from.is_some()),
            ("--until", args.until.is_some()),
            ("--value", args.value.is_some()),
        ];
        note_unused(&options, "it selects a part of one run, and a sweep has many");
        check_conflicts(&stored_files("a file of the sweep", &[file]), &[args.to_picture_output()])?;
        return view_sweep(protocols, args, file, out);
    }

    check_conflicts(&[("the input", file.to_owned())], &[args.to_picture_output()])?;
    if is_trace_file(file)? {
        return view_trace(args, file, out);
    }

    let protocols = &args.protocols(protocols, LoggedRuns::OneSeed)?;
    let loaded = load_to_run(protocols, &args.input, &args.overrides)?;
    let interrupt = Interrupt::install()?;
    let quiet = QuietPanics::begin();
    let options = RecordOptions { page_window: Some(args.window()), ..RecordOptions::default() };
    let run = tracing::run(loaded.protocol(), &loaded.scenario, options, &interrupt)?;
    drop(quiet);

    let report =
        Report::new(&loaded.scenario, &run.summary, loaded.overridden, &loaded.replay_command()).to_summary();
    let recording = run.recording.unwrap_or_default();
    args.show(RunPage::new(&loaded.scenario, &recording, &report), out)
}

impl Args {
    /// Returns the registry with the program of `--bin`, and with these runs logged.
    fn protocols(&self, protocols: &Protocols, runs: LoggedRuns) -> Result<Protocols, Failure> {
        self.logs.apply_to(self.external.for_scenario(&self.input).apply_to(protocols)?, runs)
    }

    /// Prints a note for each given option that changes a run, for an input that is not run.
    fn note_unused_run_options(&self, reason: &str) {
        note_unused_program(&self.external, reason);
        self.logs.note_unused(reason);
        note_unused(&self.overrides.given(), reason);
    }

    fn to_picture_output(&self) -> Output<'_> {
        match &self.svg {
            Some(path) => Output::new("--svg", output_files::Format::Drawing, Some(path)),
            None => Output::of_out(output_files::Format::Page, self.out.as_deref()),
        }
    }

    fn default_page_path(&self) -> PathBuf {
        let path = to_path(&self.input).with_extension("html");
        path.file_name().map_or_else(|| "run.html".into(), PathBuf::from)
    }

    fn window(&self) -> Window {
        Window { from: self.from.unwrap_or(Time::ZERO), until: self.until.unwrap_or(Time::MAX), node: None }
    }

    /// Prints the verdict of a run, and writes its page or drawing.
    fn show(&self, page: RunPage<'_>, out: &mut dyn Write) -> CliResult {
        let value = self.value.as_deref().or(page.value);
        let page = RunPage { from: self.from, until: self.until, value, ..page };
        let ended = page.recording.ended;
        if self.from.is_some_and(|from| from >= ended) {
            let text = format!("--from: the run ends at {ended}, so there is nothing to show");
            return Err(Failure::usage(text));
        }

        if follows_values(page.recording, page.report) {
            let is_unknown = |value: &str| !page.recording.values.contains(&label(value));
            note_unused(
                &[("--value", self.value.as_deref().is_some_and(is_unknown))],
                "the run has no such value",
            );
        } else {
            note_unused(&[("--value", self.value.is_some())], "the page of this run follows no values");
        }

        let prefix = page.report.map(|report| format!("{}  {}: ", format_verdict(report), report.scenario));
        let prefix = prefix.unwrap_or_default();
        print(out, &format!("{prefix}{}\n", page.subject))?;
        if !page.annotations.note.is_empty() {
            print(out, &format!("{}\n", page.annotations.note))?;
        }

        self.write_picture(out, &|| page.to_svg(), &|| page.to_html(), &self.default_page_path())
    }

    /// Writes the drawing if `--svg` is given.
    /// Otherwise writes the page to `--out`, or else to `default_path`, which gets a number if it is taken.
    fn write_picture(
        &self,
        out: &mut dyn Write,
        svg: &dyn Fn() -> String,
        html: &dyn Fn() -> String,
        default_path: &Path,
    ) -> CliResult {
        match &self.svg {
            Some(path) => {
                write_picture_file(path, "--svg", &svg())?;
                print(out, &format_row("written", &path.display().to_string()))?;
            }
            None => {
                let is_own_page = |path: &Path| is_empty_or_own(path, output_files::Format::Page);
                let path = &self.out.clone().unwrap_or_else(|| choose_path(default_path, is_own_page));
                write_picture_file(path, "--out", &html())?;
                print(out, &format_row("written", &format!("{}: open it in a browser", path.display())))?;
            }
        }
        Ok(0)
    }
}

fn view_sweep(protocols: &Protocols, args: &Args, folder: &Path, out: &mut dyn Write) -> CliResult {
    let stored = StoredSweep::open(protocols, folder)?;
    let StoredSweep { base, manifest, points, .. } = &stored;
    let mut summary = Exports::for_charts(args.within).empty_summary(base, points.len(), &[folder])?;
    stored.for_each_run(&mut |point, run| summary.add(point, run))?;

    let sweep = FinishedSweep { base, manifest, points, summary: &summary, file: None };
    let findings = sweep.findings(None, args.within);
    print(out, findings.header_text().split("\n\n").next().unwrap_or_default())?;
    print(out, "\n")?;

    let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
    let name = folder.file_name().map_or_else(|| "sweep".into(), |name| name.to_string_lossy().into_owned());
    let default_path = PathBuf::from(format!("{name}.html"));
    args.write_picture(out, &|| drawing(&findings).file(960, &name), &|| page(&findings), &default_path)
}

/// Exports the events of a scenario or a trace.
fn export(protocols: &Protocols, args: &Args, format: FormatName, out: &mut dyn Write) -> CliResult {
    let file = &*to_path(&args.input);
    let file_format = match format {
        FormatName::Csv => output_files::Format::Csv,
        FormatName::Mermaid => output_files::Format::Mermaid,
        FormatName::Perfetto => output_files::Format::Perfetto,
        FormatName::Pcapng => output_files::Format::Capture,
    };
    check_conflicts(&[("the input", file.to_owned())], &[Output::of_out(file_format, args.out.as_deref())])?;

    let value = args.value.as_deref().map(Value::parse).transpose();
    let value = value.map_err(|error| Failure::usage(format!("--value: {error}")))?;
    // A capture has no `Format`, because it cannot be written event by event.
    let format = match format {
        FormatName::Csv => Some(Format::Csv),
        FormatName::Mermaid => Some(Format::Mermaid),
        FormatName::Perfetto => Some(Format::Perfetto),
        FormatName::Pcapng if args.out.is_none() && std::io::stdout().is_terminal() => {
            return Err(Failure::usage("--format pcapng is binary; add --out FILE".to_owned()));
        }
        FormatName::Pcapng => None,
    };

    let protocols = if is_trace_file(file)? {
        args.note_unused_run_options(TRACE_IS_SHOWN);
        None
    } else {
        note_unused(&[("--bytes", args.overrides.bytes)], "exported events have no sizes");
        Some(args.protocols(protocols, LoggedRuns::OneSeed)?)
    };

    // Load the scenario before the output is opened, so that an error in it leaves no partial output.
    let loaded = protocols.as_ref().map(|protocols| load_to_run(protocols, &args.input, &args.overrides));
    let loaded = loaded.transpose()?;
    let node = args.node.as_deref().map(|text| match &loaded {
        // Any id is accepted. One outside the cluster selects only the faults.
        Some(loaded) => text.parse().or_else(|_| find_in_scenario(text, &loaded.scenario)),
        None => find_in_trace(text),
    });
    let filter = Part { window: Window { node: node.transpose()?, ..args.window() }, value };
    let draft =
        args.out.as_deref().map(|path| Draft::create(path).map_err(|error| write_failure(path, &error)));
    let mut draft = draft.transpose()?;
    let writer = draft.as_mut().map_or(&mut *out as &mut dyn Write, |draft| draft);

    match (format, loaded) {
        (None, loaded) => export_packets(args, loaded.as_ref(), filter.window, writer)?,
        (Some(format), Some(loaded)) => export_run(args, &loaded, format, filter, writer)?,
        (Some(format), None) => {
            let trace = File::open(file)
                .map(encoding::utf8_reader)
                .map_err(|error| Failure::io(&args.input, &error))?;
            let mut exporter = Exporter::new(BufWriter::with_capacity(1 << 16, writer), format, filter);
            replay_trace(trace, &mut exporter)
                .map_err(|error| Failure::bad_scenario(format!("{}: {error}", args.input)))?;
            exporter.finish().map_err(|error| export_failure(args, &error))?;
        }
    }

    if let (Some(draft), Some(path)) = (draft, &args.out) {
        draft.commit().map_err(|error| write_failure(path, &error))?;
    }
    Ok(0)
}

/// Runs a scenario, and exports its events.
fn export_run(
    args: &Args,
    loaded: &LoadedScenario<'_>,
    format: Format,
    filter: Part,
    writer: &mut dyn Write,
) -> Result<(), Failure> {
    let protocol = loaded.protocol();
    let scenario = loaded.scenario.clone();
    let interrupt = Interrupt::install()?;
    let _quiet = QuietPanics::begin();
    let WorkerOutput { result, write_result } = interrupt.run_with_output(writer, move |lines| {
        let mut exporter = Exporter::new(lines, format, filter);
        protocol.run(&scenario, None, Some(&mut exporter));
        exporter.finish()
    })?;
    write_result.map_err(|error| export_failure(args, &ExportError::Io(error)))?;
    result.ok_or_else(|| interrupt.to_failure(""))?.map_err(|error| export_failure(args, &error))
}

/// Exports the packets of a scenario, or else of the trace that is the input.
fn export_packets(
    args: &Args,
    loaded: Option<&LoadedScenario<'_>>,
    window: Window,
    writer: &mut dyn Write,
) -> Result<(), Failure> {
    note_unused(&[("--value", args.value.is_some())], "a capture has whole connections");
    let capture = match loaded {
        Some(loaded) => capture_run(loaded, window)?,
        None => capture_trace(&args.input, window)?,
    };

    let text = match capture.finish() {
        Some(CaptureFile { bytes, is_cut: false }) => {
            return writer.write_all(&bytes).map_err(|error| export_failure(args, &ExportError::Io(error)));
        }
        Some(_) => format!(
            "its packets exceed {MAX_CAPTURE_MEGABYTES} MB; select fewer with --from, --until or --node"
        ),
        None => "there is no packet to export; only hosts, byte streams and programs with sockets send any"
            .to_owned(),
    };
    Err(Failure::usage(format!("{}: {text}", args.input)))
}

/// Runs a scenario, and returns its packets.
fn capture_run(loaded: &LoadedScenario<'_>, window: Window) -> Result<Capture, Failure> {
    let protocol = loaded.protocol();
    let scenario = loaded.scenario.clone();
    let interrupt = Interrupt::install()?;
    let _quiet = QuietPanics::begin();
    let capture = interrupt.run_interruptible(move || {
        let mut capture = Capture::new(&scenario.names, window, MAX_CAPTURE_MEGABYTES * 1_000_000);
        protocol.run(&scenario, None, Some(&mut capture));
        capture
    })?;
    capture.ok_or_else(|| interrupt.to_failure(""))
}

/// Reads a trace, and returns its packets.
fn capture_trace(input: &str, window: Window) -> Result<Capture, Failure> {
    let path = &to_path(input);
    let names = header(&read_first_line(path)?).map_or_default(|header| header.list_names());
    let mut capture = Capture::new(&names, window, MAX_CAPTURE_MEGABYTES * 1_000_000);
    replay_trace(open_text(path)?, &mut capture)
        .map_err(|error| Failure::bad_scenario(format!("{input}: {error}")))?;
    Ok(capture)
}

/// The reason why options that run a scenario do not apply to a trace.
const TRACE_IS_SHOWN: &str = "a trace is shown as it is";

fn write_failure(path: &Path, error: &std::io::Error) -> Failure {
    Failure::io(&format!("{}: cannot be written; choose another --out FILE", path.display()), error)
}

fn export_failure(args: &Args, error: &ExportError) -> Failure {
    match error {
        ExportError::Io(error) if args.out.is_none() => Failure::stdout(error),
        ExportError::Io(error) => Failure::io("--out", error),
        ExportError::TooMuch(_) => Failure::usage(format!("{}: {error}", args.input)),
    }
}

/// Returns the names of the hosts, if a test of hosts has written this trace.
/// Their messages and logs have these names, and never their ids.
pub(super) fn read_host_names(trace: &Path) -> Result<Option<Vec<String>>, Failure> {
    let of_hosts = header(&read_first_line(trace)?).ok().filter(|header| header.protocol == HOST_PROTOCOL);
    Ok(of_hosts.map(|header| header.list_names()))
}

/// The part of a trace's result that has the states of the nodes. Only a test writes it.
#[derive(Deserialize)]
struct StoredStates {
    #[serde(default)]
    states: RecordedStates,
}

/// Parses the result in the last line of a trace.
fn parse_result(result: &str) -> serde_json::Result<(ReportSummary, RecordedStates)> {
    let StoredStates { states } = serde_json::from_str(result)?;
    Ok((serde_json::from_str(result)?, states))
}

/// Shows a trace without running anything. The result of the run is the last line of the trace.
fn view_trace(args: &Args, trace: &Path, out: &mut dyn Write) -> CliResult {
    let path = trace.display();
    if args.overrides.seed.is_some() || !args.overrides.set.is_empty() {
        let text = format!("{path}: {TRACE_IS_SHOWN}; --seed and --set need a scenario");
        return Err(Failure::usage(text));
    }

    args.note_unused_run_options(TRACE_IS_SHOWN);
    // The verdict of a test calls its hosts, roles and clients by their names.
    let of_test = header(&read_first_line(trace)?)
        .ok()
        .filter(|header| [HOST_PROTOCOL, NODE_TEST_PROTOCOL].contains(&&*header.protocol));
    let _names = of_test.map(|header| NodeLabels::show(header.list_names()));
    let file = open_text(trace)?;
    let mut recorder = new_recorder(args.window());
    let invalid = |text: String| Failure::bad_scenario(format!("{path}: {text}"));
    let reader = replay_trace(file, &mut recorder).map_err(|error| invalid(error.to_string()))?;
    let missing = reader.missing().unwrap_or_default();
    let TraceReader { header, result, .. } = reader;
    let result = result.as_deref().map(parse_result).transpose();
    let (report, states) =
        result.map_err(|error| invalid(format!("its last line cannot be read: {error}")))?.unzip();
    let members = header.members();
    let nodes = format_count(members.present_count().into(), "node");
    let subject = format!("{}, {nodes}, seed {}", header.protocol, header.seed);
    let recording = Recording { states: states.unwrap_or_default(), ..recorder.finish() };
    let page = RunPage {
        recording: &recording,
        members,
        topology: header.topology,
        topology_seed: header.topology_seed,
        name: &header.scenario,
        subject: report.as_ref().map_or(&subject, |report| &report.subject),
        report: report.as_ref(),
        from: None,
        until: None,
        value: report.as_ref().and_then(ReportSummary::first_problem_value),
        annotations: Annotations { note: &missing, ..Annotations::default() },
        regions: Vec::new(),
    };
    args.show(page, out)
}
