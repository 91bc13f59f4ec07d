//! `explore`: runs every combination of a few deviations once, the smallest first, to find how many it takes
//! to break the protocol.
//!
//! A deviation is a single fault at a single point of the run, such as one lost message or one crash.

use std::collections::BTreeMap;
use std::io::Write;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::ENGINE;
use rumormill_harness::panics::QuietPanics;
use rumormill_node::id::NodeSet;
use rumormill_node::time::{Span, Time};
use rumormill_programs::clock::now;
use rumormill_programs::report::node_logs::LogSettings;
use rumormill_programs::test_mode::extend_in_tests;
use rumormill_search::explicit;
use rumormill_search::explore::{
    Bounds, Class, ExploreResults, Explorer, KINDS, Kind, Part, SearchOrder, base,
};
use rumormill_search::protocol::missing_durable::check_durable_to_explore;

use super::early_stop::StopArgs;
use super::load::{self, LoadedScenario};
use super::output_paths::{check_conflicts, stored_files};
use super::page::Html;
use super::progress::progress_output;
use super::stored_sweep::resume_manifest;
use super::sweep::restart_sweep;
use super::tested_program::{RunArgs, load_with_program};
use super::{CliResult, Failure, print};
use crate::campaign::runner::seeds_from;
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::terminal::Terminal;
use crate::results::progress::ProgressBar;
use crate::sweep::folder::{self, Folder, FolderState};
use crate::sweep::shard::Shard;
use crate::sweep::sweep as run_in_parallel;

mod brief;
mod left_out;
mod remaining;
mod report;
mod seeds;
mod storage;

use report::LevelDurations;
use storage::StoredPart;
pub(super) use storage::{Shards, merge_shards};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES, group = clap::ArgGroup::new("many_seeds").args(["seeds", "for"]).multiple(true))]
#[command(mut_arg("for", |arg| arg.conflicts_with_all(["budget", "out", "shard", "html"])))]
#[command(mut_arg("fail_fast", |arg| arg.requires("many_seeds")))]
pub(super) struct Args {
    #[command(flatten)]
    run: RunArgs,
    /// Maximum number of deviations, which are single faults, in one run.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(..=100))]
    deviations: u32,
    /// Kinds of deviations: a message is lost, delayed or duplicated; a node crashes, crashes and loses its
    /// disk, or pauses.
    #[arg(long, value_name = "KIND,KIND", value_delimiter = ',', default_value = KINDS)]
    kinds: Vec<Kind>,
    /// Only deviations from A on and before B, such as 0s..2s (default: the whole time before
    /// the cluster settles).
    #[arg(long, value_name = "A..B", value_parser = parse_time_range)]
    within: Option<Range<Time>>,
    /// Only deviations of these nodes, such as n0..n2, and of the messages that they send. Can be repeated.
    /// The name of a node or a role works, too.
    #[arg(long, value_name = "NODES")]
    nodes: Vec<String>,
    /// How long a node is down or paused.
    #[arg(long, value_name = "LENGTH", default_value = "1s")]
    lasting: Span,
    /// Keep the random faults and latencies of the network.
    /// Without this option, the only faults are the deviations, and all messages take equally long.
    #[arg(long)]
    as_drawn: bool,
    /// Order of the runs with the same number of deviations: lineage (first the runs whose faults all hit
    /// something that changed a node's data) or earliest (first the runs with the earliest faults).
    #[arg(long, value_name = "ORDER", default_value = "lineage", value_parser = parse_search_order)]
    first: SearchOrder,
    /// Explore the scenario with each of these seeds (A..B excludes B), and count how many deviations break
    /// the protocol.
    #[arg(long, value_name = "A..B", value_parser = load::parse_seeds, conflicts_with_all = ["seed", "out", "shard", "html"])]
    seeds: Option<Range<u64>>,
    #[command(flatten)]
    stop: StopArgs,
    /// Stop after this time, and print how many runs are missing.
    #[arg(long, value_name = "LENGTH", default_value = "60s")]
    budget: Span,
    /// Number of threads (default: number of cores). The output does not depend on it.
    #[arg(long, value_name = "N", value_parser = load::parse_jobs)]
    jobs: Option<usize>,
    /// Run only the I-th of N shards, counted from 1. `merge` combines their results.
    #[arg(long, value_name = "I/N", requires = "out")]
    shard: Option<Shard>,
    /// Store the results in DIR.
    /// If the command is interrupted or reaches its budget, the same command continues from there.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    html: Html,
}

const EXAMPLES: &str = "\
Examples:
  rumormill explore two-losses
  rumormill explore my.json --deviations 2 --kinds lose,crash
  rumormill explore my.json --kinds lose --seeds 0..200

Exit codes: 0 no run within the bounds breaks the protocol; 1 a run breaks it; 2 unknown, because not all runs were made, or no \
deviation was possible.
docs/guides/explore.md describes the deviations, and xtask/results/explore.md has results for the built-in protocols.";

/// Parses a time range: two times since the start of the run.
fn parse_time_range(text: &str) -> Result<Range<Time>, String> {
    let usage = || "write A..B, two times of the run, such as 0s..2s".to_owned();
    let (from, until) = text.split_once("..").ok_or_else(usage)?;
    let parse_time = |text: &str| text.parse::<Span>().map(|span| Time::ZERO + span).map_err(|_| usage());
    let range = parse_time(from)?..parse_time(until)?;
    if range.is_empty() { Err(format!("{text} is empty; {}", usage())) } else { Ok(range) }
}

fn parse_search_order(text: &str) -> Result<SearchOrder, String> {
    match text {
        "lineage" => Ok(SearchOrder::Lineage),
        "earliest" => Ok(SearchOrder::Earliest),
        _ => Err("write lineage (first the runs whose faults hit something that changed a node's data) or earliest (first the \
                  runs with the earliest faults)"
            .to_owned()),
    }
}

/// The scenario to explore, and the bounds.
struct ExploreScope<'a> {
    loaded: &'a LoadedScenario<'a>,
    /// The scenario without deviations.
    base: Scenario,
    bounds: Bounds,
    shard: Option<Shard>,
    /// The engines that made the runs.
    engines: Vec<u32>,
    interrupt: &'a Interrupt,
}

impl Args {
    fn to_bounds(&self, scenario: &Scenario) -> Result<Bounds, Failure> {
        if self.lasting == Span::ZERO {
            return Err(Failure::usage("--lasting: an outage of 0s has no effect; give a longer time"));
        }

        let mut kinds = self.kinds.clone();
        kinds.sort();
        kinds.dedup();

        let mut sets = Vec::new();
        for text in &self.nodes {
            sets.push(super::node_option::find_set(text, scenario)?);
        }

        let nodes = sets.iter().flat_map(NodeSet::iter);
        Ok(Bounds {
            from: self.within.as_ref().map_or(Time::ZERO, |within| within.start),
            until: self.within.as_ref().map(|within| within.end),
            nodes: (!self.nodes.is_empty()).then(|| NodeSet::from_nodes(nodes)),
            lasting: self.lasting,
            first: self.first,
            ..Bounds::new(self.deviations, kinds)
        })
    }

    fn jobs(&self) -> usize {
        self.jobs.unwrap_or_else(rumormill_harness::thread_pool::core_count)
    }

    /// Returns the scenario without deviations and, unless `--as-drawn` is given, without random network
    /// faults.
    fn base_scenario(&self, loaded: &LoadedScenario<'_>, scenario: &Scenario) -> Scenario {
        let protocol = loaded.protocol();
        if self.as_drawn {
            explicit(protocol, &Scenario { deviations: Vec::new(), ..scenario.clone() })
        } else {
            base(protocol, scenario)
        }
    }
}

pub(super) fn explore(
    protocols: &Protocols,
    args: &Args,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let protocols = &*args
        .run
        .external
        .for_scenario(&args.run.scenario)
        .storing_runs_in(args.out.as_deref())
        .apply_to(protocols)?;

    let loaded = load_with_program(protocols, &args.run.scenario, &args.run.overrides)?;
    loaded.reject_order("explore")?;
    if loaded.registry_entry.runs_own_nodes() {
        check_durable_to_explore(loaded.protocol(), &loaded.scenario).map_err(Failure::incomplete_node)?;
    }

    let mut reserved = stored_files("a file of the exploration", args.out.as_deref().as_slice());
    reserved.push(loaded.reserved_file());
    check_conflicts(&reserved, &[args.html.to_output()])?;

    let bounds = args.to_bounds(&loaded.scenario)?;
    let last_node = loaded.scenario.nodes - 1;
    if let Some(node) = bounds.nodes.as_ref().and_then(NodeSet::max_node).filter(|node| node.0 > last_node) {
        return Err(Failure::usage(format!("--nodes: there is no {node}; the nodes are n0 to n{last_node}")));
    }

    let logs = args.run.logs.to_settings()?;
    let interrupt = Interrupt::install()?;
    let quiet = QuietPanics::begin();
    let duration = args.stop.duration.unwrap_or(Duration::from_nanos(args.budget.as_nanos()));
    let budget = TimeBudget::new(extend_in_tests(duration), &interrupt);
    let endless_seeds = args.stop.duration.map(|_| seeds_from(args.run.overrides.seed.unwrap_or(0)));
    if let Some(seeds) = args.seeds.as_ref().or(endless_seeds.as_ref()) {
        let counts = seeds::explore_seeds(args, &loaded, &bounds, seeds, &budget, &logs)?;
        drop(quiet);
        let text = if args.json {
            counts.to_json()
        } else {
            counts.to_text(loaded.subject(), &loaded.scenario, &bounds, terminal)
        };
        print(out, &text)?;
        return Ok(crate::results::exit_code(counts.verdict()));
    }

    let base = args.base_scenario(&loaded, &loaded.scenario);
    let shard = args.shard;
    let engines = vec![ENGINE];
    let mut scope = ExploreScope { loaded: &loaded, base, bounds, shard, engines, interrupt: &interrupt };
    let mut durations = BTreeMap::new();
    let results = run_remaining(protocols, args, &mut scope, &budget, &mut durations)?;
    log_reported_run(&logs, &loaded, &scope.base, &results);
    drop(quiet);

    let code = report::print_report(&scope, results, &durations, args.json, &args.html, terminal, out)?;
    let text = "interrupted; with --out DIR the same command continues where it stopped";
    if interrupt.is_set() { Err(Failure::interrupted(text)) } else { Ok(code) }
}

/// Logs the first run that breaks the protocol, or the run without deviations if none does.
fn log_reported_run(
    logs: &LogSettings,
    loaded: &LoadedScenario<'_>,
    base: &Scenario,
    results: &ExploreResults,
) {
    let deviations = results.minimal_failure(Class::Broken).map(|(_, group)| group.first.clone());
    logs.log_run(loaded.protocol(), &Scenario { deviations: deviations.unwrap_or_default(), ..base.clone() });
}

/// A wall-clock deadline that also expires on SIGINT or SIGTERM.
struct TimeBudget {
    started_at: Instant,
    duration: Duration,
    interrupt: Interrupt,
    is_expired: AtomicBool,
}

impl TimeBudget {
    fn new(duration: Duration, interrupt: &Interrupt) -> TimeBudget {
        let is_expired = AtomicBool::new(false);
        TimeBudget { started_at: now(), duration, interrupt: interrupt.clone(), is_expired }
    }

    /// Returns whether the exploration may continue.
    /// If not, also sets `is_expired`, which stops the worker threads.
    fn has_time_left(&self) -> bool {
        let is_expired = self.interrupt.is_set() || now() - self.started_at >= self.duration;
        self.is_expired.fetch_or(is_expired, Ordering::Relaxed);
        !is_expired
    }
}

/// Executes the runs that `--out` does not hold yet, and returns the results of all runs.
///
/// Proceeds by level: all runs with the same number of deviations.
/// Each level is split into parts, which run in parallel.
fn run_remaining(
    protocols: &Protocols,
    args: &Args,
    scope: &mut ExploreScope<'_>,
    budget: &TimeBudget,
    durations: &mut LevelDurations,
) -> Result<ExploreResults, Failure> {
    let (manifest, points) = storage::build_manifest(scope);
    let manifest = resume_manifest(protocols, args.out.as_deref(), manifest)?;
    let mut results = ExploreResults::default();
    let mut stored_count = 0;
    let mut folder = None;
    if let Some(path) = &args.out {
        let on_line = |deviations: usize, stored_part: &StoredPart| {
            stored_count += 1;
            stored_part.add_to(&mut results, deviations as u32);
        };
        let FolderState::Open(open_folder) = Folder::open(path, &manifest, &points, on_line)? else {
            scope.engines = folder::manifest(path)?.map_or(manifest.engines, |stored| stored.engines);
            return Ok(results);
        };

        let folder = folder.insert(open_folder);
        if stored_count > 0 && !folder.manifest.has_current_engine() {
            restart_sweep(path, folder, &manifest)?;
            results = ExploreResults::default();
            stored_count = 0;
        }
    }

    let explorer = Explorer::new(scope.loaded.protocol(), &scope.base, scope.bounds.clone());
    let part_range = manifest.shard_seeds();
    let parts_per_level = part_range.end - part_range.start;

    let mut bar =
        ProgressBar::new(progress_output(), "parts", parts_per_level * points.len() as u64, stored_count);
    for (deviations, point) in (0..).zip(&points) {
        let parts_before_level = parts_per_level * u64::from(deviations);
        let stored_in_level = stored_count.saturating_sub(parts_before_level).min(parts_per_level);

        // A level is skipped if a lower one breaks the protocol or has no runs. The second rule does not hold
        // for a shard, which may have no run with two deviations but some with three.
        let is_started = stored_in_level > 0 && results.0.contains_key(&deviations);
        let has_conclusion = if scope.shard.is_some() { results.has_answer() } else { results.is_finished() };
        let is_needed = is_started || (stored_in_level == 0 && !has_conclusion);
        let run_part =
            |part| Ok(is_needed.then(|| explorer.part(deviations, part, &|| budget.has_time_left())));
        let first_part = part_range.start + stored_in_level;
        let mut next_part = first_part;
        let on_result = |runs: Option<Part>| {
            let stored_part = StoredPart::new(next_part, point, runs);
            next_part += 1;
            stored_part.add_to(&mut results, deviations);

            // Parts are stored in order, so nothing can be stored after an incomplete part.
            if let Some(mut folder) = folder.take_if(|_| !stored_part.is_complete()) {
                folder.sync().map_err(|error| Failure::io("--out", &error))?;
            }

            folder.iter_mut().try_for_each(|folder| folder.append(&stored_part))?;
            bar.show(parts_before_level + next_part - part_range.start, None);
            Ok::<_, Failure>(())
        };

        let started_at = now();
        run_in_parallel(first_part..part_range.end, args.jobs(), &budget.is_expired, run_part, on_result)?;
        if stored_in_level == 0 && is_needed {
            durations.insert(deviations, now() - started_at);
        }

        if budget.is_expired.load(Ordering::Relaxed) {
            results.mark_incomplete(deviations);
            return Ok(results);
        }
    }

    folder.map_or(Ok(()), Folder::finish)?;
    Ok(results)
}
