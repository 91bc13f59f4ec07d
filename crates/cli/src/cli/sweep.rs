//! `sweep`: runs a scenario with many seeds and settings.
//! With `--out` it stores each run, and continues after an interrupt.

use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Raw;
use rumormill_engine::sim::ENGINE;
use rumormill_engine::workload::Verdict;
use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::text::file_names::to_path;
use rumormill_programs::clock::now;
use rumormill_programs::report::node_logs::LoggedRuns;
use rumormill_search::Protocol;

use super::ci::{Case, CiArgs, Suite};
use super::early_stop::{CoveredSeeds, StopArgs};
use super::load::{self, LoadedScenario, Overrides, load};
use super::log_options::LogArgs;
use super::output_paths::stored_files;
use super::program::ExternalProgramArgs;
use super::stored_sweep::{load_original_scenario, resume_manifest};
use super::summary::{self, Exports, FinishedSweep, load_point};
use super::tested_program::{assigned_keys, check_program_given, stored_document};
use super::{CliResult, Exit, Failure, print_note, shell_words};
use crate::campaign::runner::{Batch, BatchEnd, StopReason, is_endless, seeds_from};
use crate::campaign::save::sanitize_file_name;
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::outcome::to_outcome;
use crate::report::terminal::{Terminal, join_facts};
use crate::results::tally::{RunOutcome, Tally};
use crate::sweep::folder::{Folder, FolderState};
use crate::sweep::manifest::{self, Manifest};
use crate::sweep::run_line::RunLine;
use crate::sweep::shard::Shard;
use crate::sweep::survey::SweepSummary;
use crate::sweep::vary::{Point, Vary, grid};

#[derive(Default, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "SCENARIO")]
    scenario: String,
    /// Seeds to run: A..B excludes B, A..=B includes it.
    #[arg(long, value_name = "A..B", value_parser = load::parse_seeds, required_unless_present = "for")]
    seeds: Option<Range<u64>>,
    #[command(flatten)]
    stop: StopArgs,
    /// Number of threads (default: number of cores). The output does not depend on it.
    #[arg(long, value_name = "N", value_parser = super::load::parse_jobs, help_heading = super::EFFORT)]
    jobs: Option<usize>,
    /// Change a key of the scenario, such as protocol.gossip.fanout=3. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE", help_heading = super::CHANGES)]
    set: Vec<String>,
    /// Measure messages in bytes, too.
    #[arg(long, help_heading = super::CHANGES)]
    bytes: bool,
    /// Run the seeds with each of these values for a key: A..B, A..=B, or a list separated by commas.
    /// If the option is repeated, all combinations are run.
    #[arg(long, value_name = "KEY=VALUES", help_heading = super::CHANGES)]
    vary: Vec<Vary>,
    /// Run only the I-th of N shards of the seeds, counted from 1. `merge` combines them.
    #[arg(long, value_name = "I/N", requires = "seeds", help_heading = super::EFFORT)]
    shard: Option<Shard>,
    /// Store a line for each run in DIR/runs.jsonl. After an interrupt the same command continues from there.
    #[arg(long, value_name = "DIR", requires = "seeds", help_heading = super::OUTPUT)]
    out: Option<PathBuf>,
    #[command(flatten)]
    external: ExternalProgramArgs,
    #[command(flatten)]
    logs: LogArgs,
    #[command(flatten)]
    exports: Exports,
    #[command(flatten)]
    ci: CiArgs,
}

const EXAMPLES: &str = "\
Examples:
  rumormill sweep quickstart --seeds 0..1000
  rumormill sweep my.json --seeds 0..1000 --vary protocol.gossip.fanout=1..=6
  rumormill sweep my.json --seeds 0..100 --vary protocol=gossip:fanout=3,relay
  rumormill sweep my.json --seeds 0..1000000 --shard 3/64 --out part-3

Exit codes: 0 all runs passed; 1 (or --fail-exit) a run failed; 2 none failed,
but a verdict is unknown, or --for has left --out or --shard incomplete;
130 interrupted.
docs/guides/experiments.md shows how to compare sweeps, and how to run shards on a cluster.";

pub(super) fn sweep(
    protocols: &Protocols,
    args: &Args,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let mut reserved = stored_files("a file of the sweep", args.out.as_deref().as_slice());
    reserved.push(("the scenario", to_path(&args.scenario)));
    args.ci.report("sweep", &reserved, |suite| load_and_sweep(protocols, args, suite, terminal, out))
}

fn load_and_sweep(
    protocols: &Protocols,
    args: &Args,
    suite: &mut Suite,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let overrides = Overrides { seed: None, set: args.set.clone(), bytes: args.bytes };
    let protocols = &*args
        .external
        .for_scenario(&args.scenario)
        .storing_runs_in(args.out.as_deref())
        .apply_to(protocols)?;
    let mut base = load(protocols, &args.scenario, &overrides)?;
    let set_keys = assigned_keys(&args.set);
    check_program_given(&base, set_keys.chain(args.vary.iter().map(|vary| vary.key.as_str())))?;

    let mut file = Some(args.scenario.as_str());
    if let Some(folder) = &args.out
        && let Some(original) = load_original_scenario(protocols, folder, &args.scenario, &base, &overrides)?
    {
        let name = &args.scenario;
        let folder = folder.display();
        print_note(&format!(
            "{folder}: {name} has changed since this sweep began; the sweep continues with the old scenario"
        ));
        base = original;
        file = None;
    }

    sweep_loaded(protocols, args, base, file, suite, terminal, out)
}

impl Args {
    /// Returns the options of a sweep that compares protocols.
    pub(super) fn for_protocols(
        seeds: Option<Range<u64>>,
        jobs: Option<usize>,
        stop: StopArgs,
        vary: Vary,
        exports: Exports,
        logs: LogArgs,
    ) -> Args {
        Args { seeds, jobs, stop, bytes: true, vary: vec![vary], exports, logs, ..Args::default() }
    }

    /// Returns whether an early stop shortens the range of seeds.
    /// A stored sweep or a shard keeps its range, and stays incomplete.
    fn may_shorten_seeds(&self) -> bool {
        (self.stop.fail_fast || self.stop.duration.is_some()) && self.out.is_none() && self.shard.is_none()
    }
}

/// Runs and prints a sweep of a scenario. `file` is its path or built-in name, for the replay commands.
pub(super) fn sweep_loaded(
    protocols: &Protocols,
    args: &Args,
    base: LoadedScenario<'_>,
    file: Option<&str>,
    suite: &mut Suite,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let out_folder = args.out.as_deref();
    let junit = args.ci.junit.clone().map(|path| ("the output of --junit", path));
    args.exports
        .check_output_paths(junit.into_iter().chain([base.reserved_file()]), out_folder.as_slice())?;
    suite.name.clone_from(&base.scenario.name);

    let seeds = args.seeds.clone().unwrap_or(seeds_from(0));
    let points = grid(&args.vary).map_err(|error| Failure::usage(format!("--vary: {error}")))?;
    let mut set_keys = args.set.iter().filter_map(|assignment| assignment.split('=').next());
    if let Some(key) = set_keys.find(|key| args.vary.iter().any(|vary| vary.key == *key)) {
        return Err(Failure::usage(format!("--set {key}: --vary changes the same key; remove one of them")));
    }

    let mut loaded = Vec::new();
    for point in &points {
        let point = load_point(protocols, &base.document, point)?;
        point.check_durable()?;
        loaded.push(point);
    }

    let manifest = Manifest {
        format: manifest::FORMAT,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        engines: vec![ENGINE],
        id: manifest::id(&base.scenario),
        seeds: seeds.clone(),
        vary: args.vary.clone(),
        shard: args.shard,
        explore: None,
        protocol: Some(base.scenario.protocol_or_program().to_owned()),
        scenario: Raw(stored_document(&base).root().json()),
    };

    if manifest.shard_seeds().is_empty() {
        let seeds = seeds.end - seeds.start;
        let text = format!(
            "--shard {}: this shard is empty, since there are only {seeds} seeds; use fewer shards",
            manifest.shard.expect("without --shard a sweep has at least one seed")
        );
        return Err(Failure::usage(text));
    }

    let mut manifest = resume_manifest(protocols, out_folder, manifest)?;
    let summary = args.exports.empty_summary(&base, points.len(), out_folder.as_slice())?;
    let quiet = QuietPanics::begin();
    let mut cases = Cases { suite, base: &base, file, points: &points };
    let (summary, end) = run_remaining(args, &mut manifest, &loaded, summary, &mut cases)?;
    drop(quiet);

    let end_of_seeds = if args.may_shorten_seeds() { end } else { BatchEnd::Complete };
    let covered =
        CoveredSeeds::new(base.subject(), seeds, end_of_seeds, summary.runs() / points.len() as u64);
    manifest.seeds = covered.seeds.clone();

    let is_cut_short = end == BatchEnd::Stopped(StopReason::For) && !args.may_shorten_seeds();
    if is_cut_short || end == BatchEnd::Interrupted {
        let failure = Failure::interrupted(format!(
            "the sweep is not complete: it has ended after {} runs",
            summary.runs()
        ));
        suite.add(Case::of_error("the remaining runs".to_owned(), &failure));
    }

    let results =
        FinishedSweep { base: &base, manifest: &manifest, points: &points, summary: &summary, file };
    let code = summary::print_summary(protocols, &args.exports, &results, Some(&covered), terminal, out)?;
    Ok(match end {
        BatchEnd::Interrupted => Exit::Interrupted as u8,
        BatchEnd::Stopped(_) if is_cut_short && summary.failures() == 0 => {
            args.exports.to_exit_code(Verdict::Unknown)
        }
        BatchEnd::Stopped(_) | BatchEnd::Complete => code,
    })
}

/// Lists the runs of a sweep for a CI system.
struct Cases<'a> {
    suite: &'a mut Suite,
    base: &'a LoadedScenario<'a>,
    file: Option<&'a str>,
    points: &'a [Point],
}

impl Cases<'_> {
    fn add(&mut self, point_index: usize, line: &RunLine, elapsed: Duration) {
        if !self.suite.is_wanted() {
            return;
        }

        let point = &self.points[point_index];
        let name = join_facts([point.short_label(), Case::name_seed(line.seed)]);
        let mut case = Case { elapsed, ..Case::new(name, line.verdict().into()) };
        if let (Some(kind), Some(reason)) = (&line.fingerprint, &line.reason) {
            case.kind = kind.clone();
            case.message = reason.clone();
            case.details = reason.clone();
            if let Some(file) = self.file {
                // The arguments of the base begin with `FILE --seed N`.
                let mut words = vec![file.to_owned(), "--seed".to_owned(), line.seed.to_string()];
                words.extend_from_slice(&self.base.arguments[3..]);
                words.extend(point.assignments().into_iter().flat_map(|text| ["--set".to_owned(), text]));
                case.details += &format!("\nrerun  {}", self.base.run_command(&shell_words(&words)));
            }
        }

        self.suite.add(case);
    }
}

/// A run at one point of the grid.
struct SweptRun {
    point_index: usize,
    line: RunLine,
    outcome: RunOutcome,
    elapsed: Duration,
}

/// Executes the runs that are not stored yet. Returns the summary of all runs, and why they have ended.
fn run_remaining(
    args: &Args,
    manifest: &mut Manifest,
    loaded: &[LoadedScenario<'_>],
    mut summary: SweepSummary,
    cases: &mut Cases<'_>,
) -> Result<(SweepSummary, BatchEnd), Failure> {
    let points = cases.points;
    let interrupt = Interrupt::install()?;
    let columns = summary.columns.clone();
    let empty_summary = summary.clone();
    let seeds = manifest.shard_seeds();
    let seeds_per_point = seeds.end - seeds.start;
    let total = seeds_per_point.saturating_mul(points.len() as u64);

    let mut folder = None;
    if let Some(path) = &args.out {
        // Collect the stored runs 1, 2, 4, 8, ... and the last.
        // To detect a changed program, the last is rerun, or all if the engine differs.
        let mut stored_count = 0_u64;
        let mut samples = Vec::new();
        let state = Folder::open(path, manifest, points, |point, record| {
            summary.add(point, record);
            cases.add(point, record, Duration::ZERO);
            stored_count += 1;

            // The previous run stays in the sample only if its number is a power of two.
            if !(stored_count - 1).is_power_of_two() {
                samples.pop();
            }

            samples.push((point, record.clone()));
        })?;

        args.exports.check_figures_stored(&summary, path)?;
        let FolderState::Open(open_folder) = state else {
            print_note(&format!("{}: all {total} runs are stored already", path.display()));
            return Ok((summary, BatchEnd::Complete));
        };

        let folder = folder.insert(open_folder);
        let has_current_engine = folder.manifest.has_current_engine();
        let rerun_count = if has_current_engine { 1 } else { samples.len() };
        let rerun = |(point, record): &(usize, RunLine)| {
            find_rerun_mismatch(&points[*point], &loaded[*point], record)
        };

        match samples.iter().rev().take(rerun_count).find_map(rerun) {
            None if folder.manifest.format == manifest.format => {
                if !has_current_engine {
                    folder.add_this_engine()?;
                }
                note_resume(path, folder, total);
            }
            Some(text) if has_current_engine => {
                return Err(Failure { exit: Exit::Io, text: format!("{}: {text}", path.display()) });
            }
            None | Some(_) => {
                restart_sweep(path, folder, manifest)?;
                summary = empty_summary;
                cases.suite.clear();
            }
        }

        manifest.engines.clone_from(&folder.manifest.engines);
    }

    let protocols = logged_protocols(&args.logs, points, loaded)?;
    // A folder has all seeds of the first point, then those of the second one.
    // If the seeds may be shortened, the points take turns instead, so that all get the same seeds.
    let takes_turns = args.may_shorten_seeds();
    let point_count = points.len() as u64;
    let run = |number: u64| {
        let (point_index, seed_index) = if takes_turns {
            (number % point_count, number / point_count)
        } else {
            (number / seeds_per_point, number % seeds_per_point)
        };
        let point_index = point_index as usize;
        let started_at = now();
        let scenario = Scenario { seed: seeds.start + seed_index, ..loaded[point_index].scenario.clone() };
        let summary = protocols[point_index].run(&scenario, None, None);
        let line = RunLine::new(&scenario, &points[point_index], &summary, &columns);
        Ok(SweptRun {
            point_index,
            line,
            outcome: to_outcome(&scenario, &summary),
            elapsed: now() - started_at,
        })
    };

    let batch = Batch {
        runs_per_seed: if takes_turns { point_count } else { 1 },
        unit: if point_count > 1 { "runs" } else { "seeds" },
        stored: (summary.runs(), summary.failures()),
        ..args.stop.to_batch(summary.runs()..total, args.jobs, interrupt.flag())
    };

    let is_failure = |run: &SweptRun| run.line.verdict() == Verdict::Fail;
    let mut tally = Tally::default();
    let end = if args.stop.fail_fast && summary.failures() > 0 && summary.runs() < total {
        BatchEnd::Stopped(StopReason::FailFast)
    } else {
        let on_result = |SweptRun { point_index, line, outcome, elapsed }| {
            tally.add(outcome.to_counted(None));
            folder.as_mut().map_or(Ok(()), |folder| folder.append(&line))?;
            summary.add(point_index, &line);
            cases.add(point_index, &line, elapsed);
            Ok(())
        };
        batch.run(run, is_failure, on_result)?.0
    };

    // Stored runs have only the number of their warnings, and the report is the same for stored and new runs.
    for warning in tally.describe_warnings("run") {
        print_note(&format!("warning: {warning}"));
    }

    match end {
        BatchEnd::Complete => folder.map_or(Ok(()), Folder::finish)?,
        BatchEnd::Stopped(_) if takes_turns => {}
        BatchEnd::Interrupted if is_endless(&seeds) => {
            print_note(&format!("interrupted after {} runs", summary.runs()))
        }
        BatchEnd::Stopped(_) | BatchEnd::Interrupted => {
            report_incomplete(args, end, folder, summary.runs(), total)?
        }
    }
    Ok((summary, end))
}

/// Returns the protocol of each point, with its runs logged.
/// If there are several points, the logs are marked with their settings.
fn logged_protocols(
    logs: &LogArgs,
    points: &[Point],
    loaded: &[LoadedScenario<'_>],
) -> Result<Vec<&'static dyn Protocol>, Failure> {
    let logs = logs.to_settings()?;
    let mut protocols = Vec::new();
    for (number, (point, loaded)) in (1..).zip(points.iter().zip(loaded)) {
        let label = point.short_label();
        // The number keeps folders apart whose names are equal after truncation.
        let folder_name = format!("{number}-{}", sanitize_file_name(&label.replace(", ", "_")));
        let logs = if points.len() > 1 { logs.with_label(&label, &folder_name) } else { logs.clone() };
        protocols.push(logs.attach(loaded.protocol(), LoggedRuns::ManySeeds));
    }
    Ok(protocols)
}

/// Prints how many runs are stored, and which are damaged.
fn note_resume(path: &Path, folder: &Folder, total: u64) {
    let path = path.display();
    if folder.behind > 0 {
        let damaged_run = folder.runs + 1;
        let later_runs = folder.behind;
        print_note(&format!(
            "{path}: run {damaged_run} is damaged; it is repeated, and so are the {later_runs} complete runs after it"
        ));
    } else if folder.cut_off > 0 {
        print_note(&format!("{path}: the last run is incomplete ({} bytes); it is repeated", folder.cut_off));
    }

    if folder.runs > 0 {
        print_note(&format!("{path}: {} of {total} runs are stored; continuing", folder.runs));
    }
}

/// Flushes the stored runs to disk, and prints how far the sweep got.
fn report_incomplete(
    args: &Args,
    end: BatchEnd,
    folder: Option<Folder>,
    runs: u64,
    total: u64,
) -> Result<(), Failure> {
    let (cause, change) = match end {
        BatchEnd::Stopped(StopReason::FailFast) => ("stopped by --fail-fast", " without that option"),
        BatchEnd::Stopped(StopReason::For) => ("stopped by --for", ""),
        BatchEnd::Complete | BatchEnd::Interrupted => ("interrupted", ""),
    };

    if let (Some(mut folder), Some(path)) = (folder, &args.out) {
        let path = path.display();
        folder.sync().map_err(|error| Failure::io(&path.to_string(), &error))?;
        print_note(&format!(
            "{cause}: {runs} of {total} runs are stored in {path}; the same command{change} continues after them"
        ));
    } else {
        print_note(&format!("{cause} after {runs} of {total} runs; with --out DIR they would be stored"));
    }
    Ok(())
}

/// Moves the stored runs of an earlier engine to a backup file, so that all runs of the sweep come from one
/// engine.
pub(super) fn restart_sweep(path: &Path, folder: &mut Folder, manifest: &Manifest) -> Result<(), Failure> {
    let runs = folder.runs;
    let engine = folder.manifest.engine_names(" and ");
    let backup = folder.restart(manifest)?;
    print_note(&format!(
        "{}: the {runs} stored runs are from engine {engine}, and this program has engine {ENGINE}, so they are repeated; the old runs are moved to {}",
        path.display(),
        backup.display()
    ));
    Ok(())
}

/// Repeats a stored run. Returns an error message if the new result differs from the stored one.
fn find_rerun_mismatch(point: &Point, loaded: &LoadedScenario<'_>, stored: &RunLine) -> Option<String> {
    let scenario = Scenario { seed: stored.seed, ..loaded.scenario.clone() };
    let rerun = RunLine::new(&scenario, point, &loaded.protocol().run(&scenario, None, None), &[]);

    // The rerun may lack figures such as `time_to_all_within_400ms`, which are only stored on request.
    let is_same =
        |(key, value): (&String, &Option<f64>)| rerun.figures.get(key).is_none_or(|rerun| rerun == value);
    let has_same_outcome = rerun.digest == stored.digest && rerun.fingerprint == stored.fingerprint;
    if has_same_outcome && stored.figures.iter().all(is_same) {
        return None;
    }

    Some(format!(
        "seed {} has another result than the stored run (stored digest {}, new digest {}): the program has changed; \
         start again with another --out DIR",
        stored.seed, stored.digest, rerun.digest
    ))
}
