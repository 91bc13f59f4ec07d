//! `hunt`: chooses the faults, times and load of a test itself, runs seeds for a while, and shrinks each different failure.
//!
//! A run is that of `test` with the options that the calibration has chosen. Some are [`stress`] runs, with other options.

use std::io::Write;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use rumormill_core::internal::ExplicitRecorder;

use super::options::ScenarioArgs;
use super::{FAILURES, SEEDS};
use crate::base::hash::stable_hash;
use crate::base::id::NodeId;
use crate::campaign::findings::budget::{Budget, DEFAULT_BUDGET};
use crate::campaign::findings::shrink::SearchLimits;
use crate::campaign::hunt_result::HuntResult;
use crate::campaign::progress::now;
use crate::campaign::reach::{Reach, ReachCounter};
use crate::campaign::runner::{Batch, seeds_from};
use crate::campaign::subject::require_start;
use crate::cli::ci::{CiArgs, Suite};
use crate::cli::early_stop::StopArgs;
use crate::cli::experiment::command_for_part;
use crate::cli::load::{self, LoadedScenario, Overrides};
use crate::cli::program::ExternalProgramArgs;
use crate::cli::{CliResult, Failure, OUTPUT};
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::short::{describe_cost, describe_progress, describe_subject, find_omission};
use crate::report::terminal::{Row, Terminal};
use crate::report::{Overridden, Report};
use crate::run::{Protocol, QuietPanics};
use crate::scenario::Scenario;
use crate::sim::fault::Fault;
use crate::sim::{MultiObserver, Observer};
use crate::sweep::manifest::format_seeds;
use crate::sweep::shard::Shard;
use crate::workload::Verdict;

mod failures;
mod output;
mod preparation;
mod stress;

use failures::{FailedRun, FailedRuns};
pub(in crate::cli) use output::{is_stored_hunt, merge};

/// Real time of a hunt that has no seeds.
const DEFAULT_DURATION: Duration = Duration::from_secs(300);

/// Distance between the first seeds of two shards that have no last one.
const SEEDS_PER_SHARD: u64 = 1_000_000_000;

const EXAMPLES: &str = "\
Examples:
  rumormill hunt                             # 5 minutes, with ./rumormill.toml
  rumormill hunt --for 1h --fail-fast --junit hunt.xml
  rumormill hunt -w broadcast --bin ./node.py --virtual --for 1m
  rumormill hunt --for 1h --shard 1/4 --out part-1";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES, mut_args(describe_option))]
pub(in crate::cli) struct Args {
    #[command(flatten)]
    program: ExternalProgramArgs,
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Run these seeds: A..B excludes B, A..=B includes it.
    #[arg(long, value_name = "A..B", value_parser = load::parse_seeds, help_heading = SEEDS)]
    seeds: Option<Range<u64>>,
    /// Run only part I of N, with seeds of its own. `merge` joins the folders of --out.
    #[arg(long, value_name = "I/N", conflicts_with = "seed", help_heading = SEEDS)]
    shard: Option<Shard>,
    #[command(flatten)]
    stop: StopArgs,
    #[command(flatten)]
    overrides: Overrides,
    /// Number of threads (default: number of cores).
    #[arg(long, value_name = "N", value_parser = load::parse_jobs, help_heading = SEEDS)]
    jobs: Option<usize>,
    /// Time, or number of runs such as 200runs, for shrinking each different failure, in addition to --for. With 0s none is shrunk.
    #[arg(long, value_name = "LENGTH", default_value = DEFAULT_BUDGET, help_heading = FAILURES)]
    budget: Budget,
    /// Also write the result and the failures to this folder.
    #[arg(long, value_name = "DIR", help_heading = OUTPUT)]
    out: Option<PathBuf>,
    /// Print the result as JSON.
    #[arg(long, help_heading = OUTPUT)]
    json: bool,
    #[command(flatten)]
    ci: CiArgs,
}

/// Describes the options that have another default than in `test`.
fn describe_option(arg: clap::Arg) -> clap::Arg {
    match arg.get_id().as_str() {
        "for" => arg.help("Begin runs for this long (default: 5m, unless seeds are given)"),
        "seed" => arg.help("Run a single seed; with --for, begin there").help_heading(SEEDS).conflicts_with("seeds"),
        "nemesis" => arg.help("Use only these kinds of faults, such as partition,kill (default: all that the nodes must survive)"),
        "nemesis_interval" => arg.help("The unit of time of the faults (default: about three times a failover, as measured)"),
        "nemesis_delay" => arg.requires(clap::builder::Resettable::Reset).help("Time before the first fault (default: half a unit)"),
        "time_limit" => arg.help("How long clients send requests in each run (default: five to ten units)"),
        "rate" => arg.help("Requests per second (default: what the system file says, or 150 to 600 in a run)"),
        "junit" => arg.help("Write the results to FILE as JUnit XML, with a test case for each different failure"),
        "system" => arg.conflicts_with_all(["protocol", "node_count"]),
        "bin" => arg.conflicts_with("protocol").help("Run this program as every node. This needs --virtual. Its arguments come after --"),
        _ => arg,
    }
}

/// What a hunt keeps of a run.
struct HuntedRun {
    reach: Reach,
    busiest: NodeId,
    is_stress: bool,
    /// The cause, if the verdict is unknown.
    unknown: Option<String>,
    spins: bool,
    warning: Option<String>,
    failure: Option<Box<FailedRun>>,
}

/// A hunt that is under way.
struct Hunt<'a> {
    protocols: &'a Protocols,
    /// The options, which the calibration completes.
    test: super::Args,
    interrupt: &'a Interrupt,
    result: HuntResult,
    failed_runs: FailedRuns,
    /// An outage that causes a failover, with which the runs of odd seeds begin.
    opening: Option<Fault>,
    /// The scenario of the stress runs.
    stress: Option<Scenario>,
}

pub(in crate::cli) fn hunt(
    built_in: &Protocols,
    args: Args,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    args.ci.clone().report("hunt", &[], |suite| run_hunt(built_in, args, suite, terminal, out))
}

fn run_hunt(
    built_in: &Protocols,
    args: Args,
    suite: &mut Suite,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let (started_at, seeds) = (now(), args.list_seeds()?);
    let Args { program, scenario, shard, mut stop, overrides, jobs, budget, out: folder, json, .. } = args;
    if crate::campaign::runner::is_endless(&seeds) {
        stop.duration.get_or_insert(DEFAULT_DURATION);
    }
    folder.as_deref().map_or(Ok(()), output::prepare_folder)?;
    let protocols = &*program.apply_to(built_in)?;
    let test = super::Args {
        file: protocols.program().and_then(|program| program.system_file()),
        ..super::Args::for_hunt(program, scenario, overrides)
    };
    test.reject_unused_options()?;
    let (_quiet, interrupt) = (QuietPanics::begin(), &Interrupt::install()?);
    let mut hunt = Hunt {
        protocols,
        test,
        interrupt,
        result: HuntResult::new(String::new()),
        failed_runs: FailedRuns::default(),
        opening: None,
        stress: None,
    };
    let loaded = hunt.load()?;
    (hunt.result.subject, suite.name) = (describe_subject(&loaded.scenario), loaded.scenario.name.clone());
    hunt.result.shards.extend(shard.map(|shard| [shard.number(), shard.count()]));
    let mut commands = Vec::new();
    if hunt.calibrate(&loaded, stop.fail_fast)? {
        stop.duration = stop.duration.map(|duration| duration.saturating_sub(now() - started_at));
        let seeds =
            hunt.run_seeds(&Batch { unit: "runs", ..stop.to_batch(seeds, jobs, interrupt.flag()) })?;
        hunt.result.seeds.push(format_seeds(&seeds));
        commands.extend(
            (!seeds.is_empty()).then(|| Row::command("repeat", &command_for_part(loaded.subject(), &seeds))),
        );
    }
    let Hunt { mut result, failed_runs, .. } = hunt;
    let status = failed_runs.examine(
        built_in,
        loaded.subject(),
        SearchLimits { budget, jobs, start: None },
        interrupt,
        &mut result,
    );
    result.complete = !interrupt.is_set();
    let cost = describe_cost(terminal, now() - started_at);
    output::print_result(&result, json, terminal, &cost, commands, out)?;
    output::add_cases(&result, suite);
    folder.as_deref().map_or(Ok(()), |folder| output::store(result.clone(), folder).map(drop))?;
    status?;
    if result.complete {
        Ok(crate::report::exit_code(result.verdict()))
    } else {
        Err(interrupt.to_failure("; all failures were kept"))
    }
}

impl Args {
    fn list_seeds(&self) -> Result<Range<u64>, Failure> {
        match (self.seeds.clone(), self.shard, self.overrides.seed) {
            (Some(seeds), Some(shard), _) => {
                Some(shard.seeds_in(&seeds)).filter(|seeds| !seeds.is_empty()).ok_or_else(|| {
                    Failure::usage("--shard: this shard has no seed; use more seeds, or fewer shards")
                })
            }
            (Some(seeds), None, _) => Ok(seeds),
            (None, Some(shard), _) => Ok(seeds_from((shard.number() - 1).saturating_mul(SEEDS_PER_SHARD))),
            (None, None, Some(seed)) if self.stop.duration.is_none() => {
                Ok(seed.min(u64::MAX - 1)..seed.saturating_add(1))
            }
            (None, None, seed) => Ok(seeds_from(seed.unwrap_or(0))),
        }
    }
}

impl<'a> Hunt<'a> {
    /// Returns the scenario of the present options, with seed 0.
    fn load(&self) -> Result<LoadedScenario<'a>, Failure> {
        let mut overrides = Overrides { seed: Some(0), ..self.test.overrides.clone() };
        overrides
            .set
            .retain(|change| !change.starts_with("nemesis") || !self.test.scenario.faults.nemesis.is_empty());
        let loaded = load::load_document(
            self.protocols,
            "the command line",
            self.test.to_document(self.protocols)?,
            &overrides,
        )?;
        if !self.test.program.is_given() {
            loaded
                .scenario
                .reject_stalls(&loaded.document, "use --bin PROGRAM --virtual")
                .map_err(Failure::bad_scenario)?;
        }
        Ok(loaded)
    }

    /// Runs seeds until the batch ends, and returns them.
    fn run_seeds(&mut self, batch: &Batch<'_>) -> Result<Range<u64>, Failure> {
        let loaded = self.load()?;
        let (protocol, base) = (loaded.protocol(), &loaded.scenario);
        let (opening, stress) = (self.opening.take(), self.stress.take());
        // The date depends on the day on which a shard runs.
        let to_undated =
            |scenario: &Scenario| Scenario { start_date: None, program: None, ..scenario.clone() };
        let undated = serde_json::to_string(&(to_undated(base), stress.as_ref().map(to_undated)));
        self.result.scenario = Some(format!("{:016x}", stable_hash(&undated.map_err(Failure::internal)?)));
        let run = |seed| {
            if let Some(stress) = stress.as_ref().filter(|_| stress::is_stress_seed(seed)) {
                let run = run_once(protocol, &Scenario { seed, ..stress.clone() }, None)?;
                // Its many successes would hide that the runs with faults have hardly any.
                let reach = Reach { requests: 0, served: 0, ..run.reach };
                return Ok(HuntedRun { reach, is_stress: true, ..run });
            }
            let mut scenario = Scenario { seed, ..base.clone() };
            scenario.faults.extend(opening.clone().filter(|_| seed % 2 == 1));
            run_once(protocol, &scenario, None)
        };
        let (_, count) = batch.run_with_remarks(
            run,
            |run| run.failure.is_some(),
            |run| {
                self.add(run);
                Ok(describe_progress(&self.result.reached))
            },
        )?;
        Ok(batch.runs.start..batch.runs.start + count)
    }

    fn add(&mut self, run: HuntedRun) {
        let result = &mut self.result;
        result.runs += 1;
        result.unknown += u64::from(run.unknown.is_some());
        result.judged_stress_runs += u64::from(run.is_stress && run.unknown.is_none());
        result.first_unknown = result.first_unknown.take().or(run.unknown);
        result.spins |= run.spins;
        result.warned += u64::from(run.warning.is_some());
        result.warning = result.warning.take().or(run.warning);
        result.reached.add(&run.reach);
        run.failure.into_iter().for_each(|failure| self.failed_runs.add(*failure));
    }
}

/// Runs a scenario. Only the trials of the calibration have an `observer`.
fn run_once(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    observer: Option<&mut dyn Observer>,
) -> Result<HuntedRun, Failure> {
    let is_trial = observer.is_some();
    let first = scenario.members().iter().next().unwrap_or(NodeId(0));
    let (mut recorder, mut counter) =
        (ExplicitRecorder::new(protocol, scenario), ReachCounter::new(scenario, first));
    let mut observers = MultiObserver(vec![&mut recorder, &mut counter]);
    observers.0.extend(observer.map(|observer| observer as &mut dyn Observer));
    let summary = protocol.run(scenario, None, Some(&mut observers));
    // Later, a server that does not start has met a drawn setting or count that breaks it.
    if is_trial {
        require_start(&summary)?;
    }
    let (report, busiest) = (Report::new(scenario, &summary, Overridden::Yes, ""), counter.busiest());
    let reach = counter.finish(scenario, &summary);
    let fingerprint = summary.fingerprint(scenario).filter(|_| summary.verdict != Verdict::Unknown);
    let failure = fingerprint.map(|fingerprint| {
        let explicit = recorder.finish(scenario, Some(&summary)).scenario;
        Box::new(FailedRun::new(fingerprint, explicit, &report, reach.faults.keys().copied().collect()))
    });
    let place = if is_trial { "calibration".to_owned() } else { format!("seed {}", scenario.seed) };
    let unknown =
        (summary.verdict == Verdict::Unknown).then(|| format!("{} ({place})", report.explain_unknown()));
    #[cfg(unix)]
    let spins = summary.problems.iter().any(crate::process::is_spin);
    #[cfg(not(unix))]
    let spins = false;
    Ok(HuntedRun {
        reach,
        busiest,
        is_stress: false,
        unknown,
        spins,
        warning: find_omission(&summary),
        failure,
    })
}
