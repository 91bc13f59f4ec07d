//! `regress`: runs saved failures side by side, and fails until all of them pass.
//!
//! A shrunk failure expects to fail, so that `run` can tell whether it is still the same. This command
//! ignores that expectation. A file that passes may only have missed the bug, so its
//! [neighbours](crate::campaign::regression) must pass, too. As everywhere, only the command line names a
//! program; a file merely says that it needs one.

use std::borrow::Cow;
use std::io::Write;
use std::path::Path;
use std::sync::{Arc, Mutex};

use rumormill_diagram::selection::Timeline;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::scenario::saved_program::SavedProgram;
use rumormill_engine::workload::Verdict;
use rumormill_harness::panics::QuietPanics;
use rumormill_harness::thread_pool::{core_count, lock};
use rumormill_node::base::text::file_names::{from_os, to_path};
use rumormill_node::base::text::printable;
use rumormill_programs::clock::now;
use rumormill_programs::report::node_logs::{LogSettings, LoggedRuns};
use rumormill_search::outdated::{explain_outdated, explain_unknown_setting};
use rumormill_search::retest::{Effort, TrialVerdict};

use super::ci::{Case, CiArgs, Outcome, Suite};
use super::early_stop::StopArgs;
use super::load::{self, LoadedScenario, Overrides};
use super::log_options::LogArgs;
use super::program::{
    ExternalProgramArgs, SavedSettings, format_options, list_missing_options, without_unknown_values,
};
use super::progress::progress_output;
use super::system_file::{HERE, needs_system_file};
use super::tested_program::{NEEDS_SYSTEM_FILE, program_arguments, update_to_system_file};
use super::{CliResult, Failure, print, shell_word, shell_words};
use crate::campaign::known::excuse_known_failures;
use crate::campaign::regression::{Neighbours, Progress, Retest, Retester};
use crate::campaign::runner::{Batch, BatchEnd};
use crate::campaign::save::sanitize_file_name;
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::commands::program_path;
use crate::report::short::Findings;
use crate::report::terminal::{Row, Terminal};
use crate::report::{Overridden, Report};
use crate::results::progress::ProgressOutput;

mod files;
mod report;

use files::FoundFile;

const EXAMPLES: &str = "\
Examples:
  rumormill regress failures/
  rumormill regress failures/ --bin ./node.py --virtual --junit regress.xml

A file that passes is run again with other timing, so that a change which only
misses the bug does not pass. The first such run that fails is saved.

A file starts no program by itself. Failures of a system file run with the
rumormill.toml of this folder. A program on the command line runs all files,
except failures that were saved from a built-in protocol.

Exit codes: 0 all pass; 1 one still fails; else 64, 65 or 74 if one cannot be
run or a folder has none; else 2 if a verdict is unknown.
docs/guides/ci.md has a workflow, a pytest and a go test.";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Saved failures, or folders with them (*.json, also in subfolders).
    #[arg(id = "input", value_name = "PATH", required = true)]
    paths: Vec<String>,
    /// Stop at the first file that fails.
    #[arg(long, help_heading = super::EFFORT)]
    fail_fast: bool,
    /// Run each file that passes up to N more times, with other timing (default: 200 for programs and 1,000
    /// for Rust nodes, or as few as 30 if its run is long, besides those that aim its faults at steps or make
    /// them longer). A failure of a system file gets at least the runs that its steps need, unless N is 0.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(..=1_000_000), help_heading = super::EFFORT)]
    neighbours: Option<u64>,
    /// Number of threads (default: number of cores).
    #[arg(long, value_name = "N", value_parser = load::parse_jobs, help_heading = super::EFFORT)]
    jobs: Option<usize>,
    #[command(flatten)]
    external: ExternalProgramArgs,
    #[command(flatten)]
    logs: LogArgs,
    #[command(flatten)]
    ci: CiArgs,
    /// Print the result of each file as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
}

/// Returns the command that tests saved failures.
/// `program_options` are quoted for a shell, and empty for a built-in protocol.
pub(super) fn format_command(path: &str, program_options: &str) -> String {
    // Without "./" a file name such as `--seed.json` would be taken for an option.
    let path = shell_word(&if path.starts_with('-') { format!("./{path}") } else { path.to_owned() });
    format!("{} regress {path} {}", program_path(), program_options.trim()).trim_end().to_owned()
}

/// Returns the files that the command runs for these paths.
pub(super) fn list_files(paths: &[String]) -> Vec<String> {
    files::find(paths).into_iter().map(|file| file.name).collect()
}

/// Returns the row with which the report of a saved failure points to this command.
pub(super) fn pointer_row(path: &Path, program_options: &str) -> Row {
    Row::command("in CI", &format_command(&from_os(path.as_os_str()), program_options))
}

/// The result of one file.
struct FileResult {
    case: Case,
    exit_code: u8,
    /// The short report for the terminal, if the run does not pass.
    report_text: Option<String>,
    /// The protocol or the program that has run, and the command that repeats it.
    subject: Option<String>,
    rerun: Option<String>,
    has_run_program: bool,
    /// Whether it fails, but not with the failure that was saved.
    is_other_failure: bool,
    /// Number of runs with other timing.
    neighbour_count: u64,
    /// The file with the neighbour that fails.
    saved: Option<String>,
    /// Reasons why the result may not be what it seems.
    warnings: Vec<String>,
}

impl FileResult {
    fn of_error(name: &str, failure: &Failure) -> FileResult {
        FileResult::without_run(Case::of_error(name.to_owned(), failure), failure.exit as u8)
    }

    /// Says that no run of the file has tested the bug, although the judge has a verdict.
    fn set_unknown(&mut self, reason: &str) {
        let tried = report::describe_runs(self.neighbour_count);
        self.case.message = format!("This file proves nothing: {reason}. It was tried {tried}.");
        self.case.details =
            format!("{}\nrerun  {}\n", self.case.message, self.rerun.as_deref().unwrap_or_default());
        self.case.outcome = Outcome::Unknown;
        self.exit_code = 2;
    }

    /// Adds what the neighbours have shown.
    /// Returns the rows that follow the command in the report of one that fails.
    fn add_neighbours(&mut self, neighbours: &Neighbours, loaded: &LoadedScenario<'_>) -> Vec<Row> {
        let Neighbours { verdict, run_count, unreached_count, tally, file, .. } = neighbours;
        self.neighbour_count = *run_count;
        if *verdict == TrialVerdict::Pass {
            for warning in tally.describe_warnings("run") {
                self.warnings.push(format!("with other timing, {warning}"));
            }

            if let Some(count) = unreached_count {
                self.warnings.push(format!("there was time for only {run_count} runs with other timing; --neighbours {count} tries all"));
            }
        }

        let found =
            Row::text("found", &format!("with other timing than the file has, in run {}", run_count + 1));
        match file {
            None => Vec::new(),
            Some(Err(failure)) => vec![found, Row::text("not saved", &failure.text)],
            Some(Ok(path)) => {
                let path = from_os(path.as_os_str());
                self.rerun = Some(loaded.run_command(&shell_word(&path)));
                self.saved = Some(path);
                vec![found, Row::text("more", "`view` in place of `run` shows it; `shrink` makes it smaller")]
            }
        }
    }

    fn without_run(case: Case, exit_code: u8) -> FileResult {
        let case = Case { file: Some(case.name.clone()), ..case };
        FileResult {
            case,
            exit_code,
            report_text: None,
            subject: None,
            rerun: None,
            has_run_program: false,
            is_other_failure: false,
            neighbour_count: 0,
            saved: None,
            warnings: Vec::new(),
        }
    }
}

struct StartedProgram<'a> {
    settings: SavedSettings,
    /// The registry with the program, or why it cannot be started.
    protocols: Result<Cow<'a, Protocols>, Failure>,
}

fn start_programs<'a>(built_in: &'a Protocols, args: &Args, files: &[FoundFile]) -> Vec<StartedProgram<'a>> {
    let mut programs: Vec<StartedProgram<'a>> = Vec::new();
    for file in files {
        let settings = SavedSettings::of_scenario(&file.name);
        if programs.iter().all(|program| program.settings != settings) {
            let protocols = args.external.with_saved(&settings).apply_to(built_in);
            programs.push(StartedProgram { settings, protocols });
        }
    }
    programs
}

/// What the runs of all files share.
struct Regression<'a> {
    built_in: &'a Protocols,
    /// The program of the command line, once for each of the settings that files have.
    /// It is empty if there is no program.
    programs: Vec<StartedProgram<'a>>,
    /// Whether that program is the system file of the working directory, which no option names.
    has_default_system: bool,
    retester: Retester,
    logs: LogSettings,
    terminal: Terminal,
}

pub(super) fn regress(
    protocols: &Protocols,
    args: &Args,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let files = files::find(&args.paths);
    let reserved: Vec<_> = files.iter().map(|file| ("a saved failure", to_path(&file.name))).collect();
    args.ci.report("regress", &reserved, |suite| run_files(protocols, args, &files, suite, terminal, out))
}

fn run_files(
    built_in: &Protocols,
    args: &Args,
    files: &[FoundFile],
    suite: &mut Suite,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let has_program = args.external.is_given();
    let built_in = &*args.external.apply_to_rust_nodes(built_in);
    let regression = Regression {
        built_in,
        programs: if has_program { start_programs(built_in, args, files) } else { Vec::new() },
        has_default_system: args.external.system.as_deref() == Some(Path::new(HERE)),
        retester: Retester {
            effort: Effort {
                runs: args.neighbours,
                jobs: args.jobs.unwrap_or_else(core_count).div_ceil(files.len().max(1)),
            },
            progress: Arc::new(Mutex::new(Progress::new(progress_output(), files.len()))),
            saving: Mutex::default(),
            interrupt: Interrupt::install()?,
        },
        logs: args.logs.to_settings()?,
        terminal,
    };

    let _quiet = QuietPanics::begin();
    let stop = StopArgs { fail_fast: args.fail_fast, duration: None };
    let batch = stop.to_batch(0..files.len() as u64, args.jobs, regression.retester.interrupt.flag());
    let mut results = Vec::new();
    let run = |index: u64| {
        let file = &files[index as usize];
        let result = regression.run_file(index, file);
        lock(&regression.retester.progress).end_file();
        Ok(result.unwrap_or_else(|failure| FileResult::of_error(&file.name, &failure)))
    };

    let on_result = |result| {
        results.push(result);
        Ok(())
    };

    let is_failure = |result: &FileResult| result.case.outcome == Outcome::Fail;
    let (end, _) = Batch { progress: ProgressOutput::Silent, ..batch }.run(run, is_failure, on_result)?;
    lock(&regression.retester.progress).end();

    if has_program {
        reject_pass_without_program(&mut results);
    }
    add_skipped_files(&mut results, files, end);

    print(
        out,
        &if args.json { report::format_json(&results) } else { report::format_text(&results, terminal) },
    )?;

    let exit_code = report::exit_code(&results);
    for result in results {
        suite.add(result.case);
    }

    if regression.retester.interrupt.is_set() {
        Err(regression.retester.interrupt.to_failure(""))
    } else {
        Ok(exit_code)
    }
}

/// Turns all results into errors if all pass although no file has run the program that the command names.
fn reject_pass_without_program(results: &mut [FileResult]) {
    if results.iter().all(|result| result.case.outcome == Outcome::Pass && !result.has_run_program) {
        let failure = Failure::usage(
            "this was saved from a built-in protocol, and no file runs your program; remove the program, or the key `protocol`",
        );
        for result in results {
            *result = FileResult::of_error(&result.case.name, &failure);
        }
    }
}

/// Adds a result for each file that was not run, because the batch has ended early.
fn add_skipped_files(results: &mut Vec<FileResult>, files: &[FoundFile], end: BatchEnd) {
    let cause = if end == BatchEnd::Interrupted { "an interrupt" } else { "--fail-fast" };
    for file in &files[results.len()..] {
        let message = format!("not run, because of {cause}");
        let case = Case { message, ..Case::new(file.name.clone(), Outcome::Skipped) };
        results.push(FileResult::without_run(case, 0));
    }
}

impl Regression<'_> {
    /// Loads a file with the nodes that it is to test.
    fn load(&self, name: &str) -> Result<LoadedScenario<'_>, Failure> {
        let as_written = load::load(self.built_in, name, &Overrides::default());
        let settings = SavedSettings::of_scenario(name);
        let program = self.programs.iter().find(|program| program.settings == settings);
        let loaded = match (program.map(|program| &program.protocols), as_written) {
            (_, Ok(loaded)) if is_saved_from_protocol(&loaded) => loaded,
            (None, as_written) => as_written?,
            // Nobody has asked for the system file of the folder to run other scenarios than its own.
            (Some(_), as_written) if self.has_default_system && !needs_system_file(name) => as_written?,
            (Some(Ok(protocols)), _) => load::load(protocols, name, &Overrides::default())?,
            (Some(Err(failure)), _) => return Err(failure.clone()),
        };

        let Some(saved) = &loaded.saved_program else { return Ok(loaded) };
        let advice = match loaded.subject().options() {
            None if saved.system.is_some() => {
                return Err(Failure::usage(format!("{name}: {NEEDS_SYSTEM_FILE}")));
            }
            None => "a file starts no program by itself; add",
            Some(given) if lacks_simulation(saved, given) => {
                "needs the same simulated sockets, disks and servers; use"
            }
            Some(_) => return Ok(loaded),
        };

        let options = format_options(saved);
        Err(Failure::usage(format!("{name}: this was saved from a run of a program, and {advice} {options}")))
    }

    fn run_file(&self, index: u64, file: &FoundFile) -> Result<FileResult, Failure> {
        let FoundFile { name, error } = file;
        error.clone().map_or(Ok(()), Err)?;
        let started_at = now();
        let mut loaded = match self.load(name) {
            Ok(loaded) => loaded,
            Err(failure) => return self.explain_rejected_setting(name).ok_or(failure),
        };
        loaded.check_durable()?;

        let mut warnings = update_to_system_file(&mut loaded);
        warnings.extend(self.describe_other_nodes(&loaded));

        let path = to_path(name);
        let stem = sanitize_file_name(&path.file_stem().unwrap_or_default().to_string_lossy());
        let logs = self.logs.with_label(name, &format!("{}-{stem}", index + 1));
        let subject = excuse_known_failures(loaded.subject());
        let protocol = logs.attach(subject.protocol, LoggedRuns::OneSeed);
        let served_types = loaded.saved_system.as_ref().and_then(|saved| saved.served.clone());
        let saved = ScenarioFile {
            scenario: loaded.scenario.clone(),
            anchors: loaded.anchors.clone(),
            found: loaded.found.clone(),
        };
        let retest = self.retester.retest(subject, protocol, saved, served_types, &stem)?;

        let mut result = FileResult {
            subject: Some(loaded.scenario.protocol_or_program().to_owned()),
            rerun: Some(format_command(name, &program_arguments(&loaded))),
            has_run_program: loaded.scenario.program.is_some(),
            warnings,
            ..FileResult::without_run(Case::new(name.clone(), Outcome::Unknown), 0)
        };

        if let Some(saved) =
            loaded.saved_system.as_ref().and_then(|saved| retest.find_replaced_identity(saved))
        {
            result.is_other_failure = true;
            result
                .warnings
                .insert(0, format!("this is another failure than the saved one, which was \"{saved}\""));
        }

        let rows = match &retest.neighbours {
            Some(neighbours) => result.add_neighbours(neighbours, &loaded),
            None => {
                vec![Row::text("more", "`view` in place of `regress` shows it; `replay` lists every event")]
            }
        };

        let report = Report::new(&retest.scenario, &retest.summary, Overridden::Yes, "");
        let mut untested = None;
        if report.outcome() == Verdict::Pass {
            untested = explain_missing_options(&loaded).or_else(|| {
                explain_outdated(loaded.protocol(), &loaded.document, &retest.scenario, &retest.summary)
            });
        }
        match untested.or_else(|| explain_untested(&retest)) {
            Some(reason) => result.set_unknown(&reason),
            None => self.judge(&mut result, &report, retest.timeline.as_ref(), rows),
        }

        result.case.file = Some(name.clone());
        result.case.elapsed = now() - started_at;
        Ok(result)
    }

    /// Returns the result of a saved failure that cannot be loaded because one of its settings is gone.
    /// In a scenario that does not list its requests, that is more likely a typing error.
    fn explain_rejected_setting(&self, name: &str) -> Option<FileResult> {
        let document = Document::parse(name, &load::read_scenario(name).ok()?).ok()?;
        document.root().child("operations")?;
        let entry = self.built_in.find(document.root().find("protocol")?.keys().first()?)?;
        let reason = explain_unknown_setting(entry.protocol, &document)?;
        let message = format!("This file proves nothing: {reason}.");
        let case =
            Case { details: format!("{message}\n"), message, ..Case::new(name.to_owned(), Outcome::Unknown) };
        Some(FileResult::without_run(case, crate::results::exit_code(Verdict::Unknown)))
    }

    /// Gives a file the verdict and the report of a run. `rows` follow the command that repeats it.
    fn judge(
        &self,
        result: &mut FileResult,
        report: &Report<'_>,
        timeline: Option<&Timeline>,
        rows: Vec<Row>,
    ) {
        let verdict = report.outcome();
        let rerun = result.rerun.iter().map(|command| Row::command("rerun", command));
        let findings = Findings {
            timeline,
            remarks: result.warnings.iter().map(|text| Row::warning(text)).collect(),
            commands: rerun.chain(rows).collect(),
            ..Findings::default()
        };

        let terminal = Terminal { is_interactive: false, ..self.terminal };
        result.report_text = (verdict != Verdict::Pass).then(|| report.failure_text(terminal, &findings));
        result.case = Case::of_run(result.case.name.clone(), report, verdict, || findings);
        result.exit_code = report.exit_code();

        if verdict == Verdict::Pass {
            result.warnings.extend(report.relevant_warnings());
            let warnings: String = result.warnings.iter().map(|text| format!("warning: {text}\n")).collect();
            result.case.details =
                format!("tried {}\n{warnings}", report::describe_runs(result.neighbour_count));
        }
    }

    /// Says so if the nodes are not those of the saved run, or not those of the command line.
    fn describe_other_nodes(&self, loaded: &LoadedScenario<'_>) -> Option<String> {
        if loaded.scenario.program.is_none() {
            let protocol = &loaded.scenario.protocol.name;
            return (!self.programs.is_empty() && !self.has_default_system).then(|| {
                format!("it has run the built-in {protocol}; remove its key `protocol` to run your program")
            });
        }

        let saved = loaded.saved_program.as_ref()?;
        let given = loaded.subject().options()?;

        // Folders are ignored, because that of a build may have another name each time.
        let identify = |program: &SavedProgram| {
            let mut program = program.clone();
            program.system = program.system.map(|_| HERE.to_owned());
            let options = format_options(&program);
            let words = options.split(' ').map(|word| word.rsplit('/').next().unwrap_or(word));
            words.map(|word| word.replace('\'', "")).collect::<Vec<_>>()
        };

        let as_saved_now = loaded.subject().to_saved_program()?;
        let is_same = [given, &as_saved_now].into_iter().any(|program| identify(program) == identify(saved));
        (!is_same).then(|| match format_options(&without_unknown_values(saved, given)).as_str() {
            "" => "it was saved from a run without these options".to_owned(),
            options => format!("it was saved from a run with {options}"),
        })
    }
}

/// Returns whether a command has saved this scenario from a run of its protocol. A scenario that people write
/// names a protocol, too, but `test` generates the name of a scenario, and all other commands add a digest.
fn is_saved_from_protocol(loaded: &LoadedScenario<'_>) -> bool {
    let Scenario { name, workload, protocol, operations, expect, .. } = &loaded.scenario;
    let has_generated_name = *name == format!("{}-{}", workload.name, protocol.name);
    loaded.saved_program.is_none() && operations.is_some() && (has_generated_name || expect.digest.is_some())
}

/// Returns whether the saved run had simulated parts that the command line lacks.
/// Without them its faults would have no effect.
fn lacks_simulation(saved: &SavedProgram, given: &SavedProgram) -> bool {
    let model = |program: &SavedProgram| program.disk.as_ref().map(|disk| disk.model);
    let has_sockets = |program: &SavedProgram| program.sockets || program.client.is_some();
    given.system.is_none()
        && ((has_sockets(saved) && !has_sockets(given))
            || (saved.server.is_some() && given.server.is_none())
            || (saved.disk.is_some() && model(saved) != model(given)))
}

/// Says so if a failure has run without options that its bug may need.
///
/// Versions before engine 8 passed such a file with a warning. Scripts rely on that, so it still passes.
fn explain_missing_options(loaded: &LoadedScenario<'_>) -> Option<String> {
    const FIRST_STRICT_ENGINE: u32 = 8;
    // Version 0.1.6 named its engine only next to a digest, but no earlier one wrote anchors.
    if loaded.scenario.expect.engine < Some(FIRST_STRICT_ENGINE) && loaded.anchors.is_none() {
        return None;
    }

    let subject = loaded.subject();
    let words = list_missing_options(
        loaded.saved_program.as_ref()?,
        subject.options()?,
        subject.system_file(),
        loaded.saved_system.as_ref(),
    );

    (!words.is_empty()).then(|| {
        let options = printable(&shell_words(&words));
        format!("it was saved from a run with {options}; add that to the command, with the same value or a new one")
    })
}

/// Says why no run has tested the bug, if the judge has a verdict nevertheless.
fn explain_untested(retest: &Retest) -> Option<String> {
    let neighbours = retest.neighbours.as_ref()?;
    if let Some(name) = &neighbours.unserved_type {
        let requests =
            if name.is_empty() { "requests".to_owned() } else { format!("requests `{}`", printable(name)) };
        return Some(format!("none of its {requests} succeeds now, even without faults"));
    }
    neighbours.untested.map(str::to_owned)
}
