//! `hunt`: chooses the faults, times and load of a test itself, runs seeds for a while, and shrinks each
//! different failure.

use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::Resettable;
use rumormill_diagram::sequence_diagram::terminal::DiagramStyle;
use rumormill_engine::IS_OPTIMISED;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::text::file_names::{from_os, to_path};
use rumormill_programs::cancellation::with_deadline;
use rumormill_programs::clock::now;
use rumormill_programs::report::node_logs::LogSettings;
use rumormill_programs::traffic::describe_unfinished_traffic;
use rumormill_search::Protocol;
use rumormill_search::cures::list_cures;
use rumormill_search::plan::deal::SEEDS_PER_SHARD;

use super::ci::{Case, CiArgs, Outcome, Suite};
use super::determinism_check::NOT_DETERMINISTIC;
use super::early_stop::StopArgs;
use super::experiment::{command_for_part, command_from_seed, optimised_command};
use super::load::{self, LoadedScenario, Overrides, RANDOM_SEED};
use super::log_options::LogArgs;
use super::program::ExternalProgramArgs;
use super::progress::progress_output;
use super::settings::{ScenarioArgs, load_settings};
use super::tested_program::{load_to_run, load_with_program};
use super::{CliResult, FAILURES, Failure, OUTPUT, SEEDS, print, print_note};
use crate::campaign::findings::DrawnRun;
use crate::campaign::findings::budget::{Budget, DEFAULT_BUDGET};
use crate::campaign::hunt::EndedHunt;
use crate::campaign::hunt_setup::{Hunt, TimeLimits};
use crate::campaign::runner::{Batch, is_endless, seeds_from};
use crate::campaign::save::EarlyFolder;
use crate::campaign::settings::{NodeKind, Settings, kinds};
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::short::{
    describe_cost, describe_faults_beyond_maelstrom, describe_finding, describe_obstacle, describe_subject,
    format_hunt, list_advice_rows, list_silence_rows,
};
use crate::report::terminal::{Row, Terminal, format_rows};
use crate::results::hunt_result::{HuntResult, Obstacle};
use crate::results::progress::StatusLine;
use crate::results::tally::Cause;
use crate::sweep::shard::Shard;

/// Height of the diagram of the first failure of programs, in lines.
const DIAGRAM_LINES: usize = 22;

/// About how many times as long as for its first result a hunt needs until every kind of fault has had its
/// turn.
const FIRST_RESULTS_PER_HUNT: u64 = 5;

/// The end of the error after a signal.
const ALL_KEPT: &str = "; all failures were kept";

const EXAMPLES: &str = "\
Examples:
  rumormill hunt                             # 5 minutes, with ./rumormill.toml
  rumormill hunt storm.json --for 1m         # the nodes of a scenario
  rumormill hunt --seed random --for 1h --fail-fast --junit hunt.xml
  rumormill hunt -w broadcast --bin ./node.py --virtual --for 1m
  rumormill hunt --for 1h --shard 1/4 --out part-1";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES, mut_args(describe_option))]
pub(super) struct Args {
    /// A scenario file to start from.
    /// The hunt keeps its nodes, network and load, and chooses what it leaves open.
    #[arg(id = "scenario", value_name = "SCENARIO", conflicts_with = "workload")]
    file: Option<String>,
    #[command(flatten)]
    program: ExternalProgramArgs,
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Run these seeds: A..B excludes B, A..=B includes it.
    #[arg(long, value_name = "A..B", value_parser = load::parse_seeds, help_heading = SEEDS)]
    seeds: Option<Range<u64>>,
    /// Run only part I of N, with seeds of its own. `merge` joins the folders of --out.
    #[arg(long, value_name = "I/N", help_heading = SEEDS)]
    shard: Option<Shard>,
    #[command(flatten)]
    stop: StopArgs,
    #[command(flatten)]
    overrides: Overrides,
    /// Number of threads (default: number of cores).
    #[arg(long, value_name = "N", value_parser = load::parse_jobs, help_heading = SEEDS)]
    jobs: Option<usize>,
    /// How long to shrink: a time that all failures share, or a number of runs for each, such as 200runs.
    /// This comes on top of --for. 0s turns shrinking off.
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
    #[command(flatten)]
    logs: LogArgs,
}

/// Describes the options that have another default than in `test`.
fn describe_option(arg: clap::Arg) -> clap::Arg {
    match arg.get_id().as_str() {
        "for" => arg.default_value_if("seed", RANDOM_SEED, "5m").help("How long to search, in real time (default: 5m, unless seeds are given)"),
        "seed" => arg.help("Run a single seed; with --for or --shard, begin there (default: 0). With `random`, each hunt begins at a new seed").help_heading(SEEDS).conflicts_with("seeds"),
        "nemesis" => arg.help("Kinds of faults to use, such as partition,kill, or all. A minus leaves one out: all,-clock-step. By default the hunt uses those that every correct program must survive"),
        "nemesis_interval" => arg.help("Typical length of a fault. Unless the file sets it, the hunt measures how long a failover takes, and uses about three times that"),
        "nemesis_delay" => arg.requires(Resettable::Reset).help("Time before the first fault (default: half of --nemesis-interval)"),
        "time_limit" => arg.help("How long clients send requests in each run (default: 5 to 20 times --nemesis-interval, short runs first)"),
        "rate" => arg.help("Requests per second. Unless the system file sets it, the hunt picks a rate that gives a typical run about 100 requests for servers, and 150 to 600 for nodes"),
        "junit" => arg.help("Write the results to FILE as JUnit XML, with a test case for each saved failure"),
        "logs" => arg.help("Write what the nodes log into this folder, with a subfolder for the first run without faults and one for each saved failure"),
        "system" => arg.conflicts_with_all(["protocol", "node_count"]),
        "bin" => arg.conflicts_with("protocol").help("Run this program as every node. This needs --virtual. Its arguments come after --"),
        _ => arg,
    }
}

pub(super) fn hunt(built_in: &Protocols, args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    let reserved: Vec<_> = args.file.iter().map(|file| ("the scenario", to_path(file))).collect();
    args.ci.report("hunt", &reserved, |suite| run_hunt(built_in, args, suite, terminal, out))
}

fn run_hunt(
    built_in: &Protocols,
    args: &Args,
    suite: &mut Suite,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let started_at = now();
    let seeds = args.list_seeds()?;
    let _folder = args.program.is_given().then(EarlyFolder::create);
    let protocols = &*args.program.apply_to(built_in)?;

    let HuntSettings { settings, named_kinds, loaded } = choose_settings(args, protocols)?;
    suite.name.clone_from(&loaded.scenario.name);
    let has_own_nodes = loaded.registry_entry.runs_own_nodes();
    let own_nodes = has_own_nodes.then(|| args.load(protocols, &settings)).transpose()?;

    let subject = loaded.subject();
    if subject.program.is_none() && !IS_OPTIMISED {
        print_note(&format!(
            "note: this build is not optimised; for several times as many runs, use: {}",
            optimised_command()
        ));
    }

    let mut empty = HuntResult::new(describe_subject(&loaded.scenario));
    empty.system = subject.to_hash();
    empty.not_tried = kinds::list_untried(&settings);
    empty.shards.extend(args.shard.map(|shard| [shard.number(), shard.count()]));

    let _quiet = QuietPanics::begin();
    let interrupt = &Interrupt::install()?;
    let time_limits = TimeLimits {
        started_at,
        given_duration: args.stop.duration,
        budget: args.budget,
        has_endless_seeds: is_endless(&seeds),
        has_programs: subject.program.is_some(),
    };

    let logs = args.logs.to_settings()?;
    let abandon = |result: &HuntResult| abandon(args, &loaded.scenario.name, result, terminal, interrupt);
    let hunt = Hunt {
        subject,
        built_in,
        settings,
        named_kinds,
        load: &|settings| Ok(args.load(protocols, settings)?.scenario),
        batch: Batch { unit: "runs", ..args.stop.to_batch(seeds, args.jobs, interrupt.flag()) },
        time_limits,
        logs: logs.with_label("no faults", "no-faults"),
        folder: args.out.as_deref(),
        format_repeat: &|seeds| command_for_part(subject, seeds),
        announce: &announce,
        abandon: &abandon,
        interrupt,
    };

    let ended = hunt.run(empty, || own_nodes.map_or(Ok(()), |loaded| loaded.check_durable()))?;
    for note in &ended.notes {
        print_note(note);
    }

    let closing_rows = list_closing_rows(args, &hunt, &ended);
    let EndedHunt { result, first_failure, deadline, status, .. } = ended;
    if !interrupt.is_set() {
        log_failures(protocols, &result, &logs);
    }
    add_cases(&result, suite);

    if args.json {
        print(out, &result.to_json())?;
    } else {
        let run = with_deadline(deadline, || first_failure?.into_run(subject, interrupt));
        let diagram = run.map(|run| draw_failure(terminal, subject.protocol, &run));
        let cost = describe_cost(terminal, now() - started_at);
        print(out, &format_hunt(&result, &diagram.unwrap_or_default(), terminal, &cost, closing_rows))?;
    }

    status?;
    if !result.complete {
        return Err(interrupt.to_failure(ALL_KEPT));
    }
    Ok(to_exit_code(&result))
}

/// What the options and the file of a hunt ask for.
struct HuntSettings<'a> {
    /// The settings, with all kinds of faults that the hunt uses.
    settings: Settings,
    /// The kinds of faults and the strategies that the user has named.
    named_kinds: Vec<NemesisKind>,
    /// The scenario with the faults that the user has named.
    loaded: LoadedScenario<'a>,
}

/// Reads the options and the file, checks them, and adds the kinds of faults that a hunt uses by default.
fn choose_settings<'a>(args: &Args, protocols: &'a Protocols) -> Result<HuntSettings<'a>, Failure> {
    let mut settings = args.to_settings(protocols)?;
    if !settings.replaced_keys.is_empty() {
        let mut with_nemesis = settings.clone();
        with_nemesis.faults.kinds = kinds::with_strategy(with_nemesis.faults.kinds);
        settings.merge_replaced(&args.load(protocols, &with_nemesis)?.scenario);
    }

    let named_kinds = settings.faults.kinds.clone();
    // Without a strategy, this kind needs a long `--time-limit`. The plan chooses one.
    if named_kinds.contains(&NemesisKind::LongOutage) {
        settings.faults.kinds = kinds::with_strategy(named_kinds.clone());
    }

    let loaded = args.load(protocols, &settings)?;
    settings.faults.kinds = kinds::for_hunt(&settings, loaded.registry_entry.survives);
    if settings.faults.has_all && !settings.nodes.has_disks() {
        super::fault_tolerance::note_unsupported_faults(loaded.registry_entry, &kinds::to_drawn(&settings));
    }

    settings.disk = args.program.disk.model().or_else(|| settings.nodes.system_file()?.disk);
    Ok(HuntSettings { settings, named_kinds, loaded })
}

/// Returns the last rows of the report: what limited the hunt, and the commands that repeat and continue it.
fn list_closing_rows(args: &Args, hunt: &Hunt<'_>, ended: &EndedHunt) -> Vec<Row> {
    let EndedHunt { result, seeds, .. } = ended;
    let time_limits = hunt.time_limits;
    let mut rows = Vec::new();

    let lack_of_time = find_lack_of_time(time_limits, ended);
    if let Some(LackOfTime { warning, .. }) = &lack_of_time {
        if args.json {
            print_note(&format!("warning: {warning}"));
        }
        rows.push(Row::warning(warning));
        rows.extend(describe_unfinished_traffic().map(|text| Row::warning(&text)));
    }

    if matches!(hunt.settings.nodes, NodeKind::Program { has_disks: false, has_sockets: false }) {
        rows.extend(describe_faults_beyond_maelstrom(result).map(|text| Row::text("Maelstrom", &text)));
    }

    if time_limits.is_timed()
        && let Some(text) = estimate_time_for_steps(result, now() - time_limits.started_at)
    {
        rows.push(Row::text("all steps", &text));
    }

    let is_cut_short = is_cut_short(ended);
    let has_failures = !result.failures.is_empty();
    let has_ended_without_plan = result.settings.is_none() && result.complete && !is_cut_short;
    if has_ended_without_plan && has_failures && !args.stop.fail_fast {
        rows.push(Row::warning("no faults were tried, because a run without them fails and passes no check"));
    }

    if !seeds.is_empty() {
        rows.push(Row::command("repeat", &command_for_part(hunt.subject, seeds)));
    }

    if (is_cut_short || !seeds.is_empty()) && !has_failures && result.not_deterministic.is_none() {
        let duration = lack_of_time.map_or(time_limits.duration(), |lack| lack.needed_duration);
        rows.push(Row::command("go on", &command_from_seed(seeds.end, duration)));
    }
    rows
}

/// Returns whether `--for`, and no signal, has ended a hunt before its first result.
fn is_cut_short(ended: &EndedHunt) -> bool {
    ended.is_out_of_time && ended.result.complete
}

/// The finding that `--for` was too short to try every kind of fault.
struct LackOfTime {
    warning: String,
    needed_duration: Duration,
}

/// Compares `--for` with the time that a hunt has needed for its first result.
fn find_lack_of_time(time_limits: TimeLimits, ended: &EndedHunt) -> Option<LackOfTime> {
    let is_cut_short = is_cut_short(ended);
    let waited_until = ended.first_result_at.or(is_cut_short.then(now));
    let waited = waited_until.map_or(Duration::ZERO, |at| at - time_limits.started_at);

    let took = if is_cut_short {
        format!("takes more than {} s", waited.as_secs())
    } else if time_limits.is_too_short_for(waited) {
        format!("took {:.1} s", waited.as_secs_f64())
    } else {
        return None;
    };

    let seconds = (waited.as_secs() + 1) * FIRST_RESULTS_PER_HUNT;
    let warning = format!(
        "--for is too short for this system: measuring it and making one run {took}. To try every kind of fault, use at least --for {seconds}s"
    );
    Some(LackOfTime { warning, needed_duration: Duration::from_secs(seconds) })
}

/// Returns the diagram of a failure, followed by advice if there is any.
fn draw_failure(terminal: Terminal, protocol: &dyn Protocol, run: &DrawnRun) -> String {
    let DrawnRun { scenario, timeline, summary } = run;
    let lines = if timeline.has_rust_nodes() { DiagramStyle::default().lines } else { DIAGRAM_LINES };
    let diagram = terminal.draw_diagram_without(&[], timeline, summary, lines);
    let cures = list_cures(protocol, scenario, summary).iter().map(|cure| Row::text("note", cure)).collect();
    let advice = [list_advice_rows(timeline, summary), list_silence_rows(summary), cures].concat();
    if advice.is_empty() { diagram } else { format!("{diagram}\n{}", format_rows(terminal, &advice)) }
}

/// Prints a failure that has just been found. It goes to stderr, because the report will have it, too.
fn announce(cause: &Cause, seed: u64, file: Option<&Path>) {
    StatusLine::new(progress_output()).show("");
    let file = file.map_or_else(String::new, |file| format!(" Saved as {}", from_os(file.as_os_str())));
    print_note(&format!("found in seed {seed}: {}: {}{file}", cause.title, cause.message));
}

/// Prints the report and writes the JUnit file of a hunt whose programs do not end, and exits.
fn abandon(args: &Args, name: &str, result: &HuntResult, terminal: Terminal, interrupt: &Interrupt) {
    StatusLine::new(progress_output()).show("");
    let out = &mut std::io::stdout();
    let status = args.ci.report("hunt", &[], |suite| {
        name.clone_into(&mut suite.name);
        add_cases(result, suite);
        print(
            out,
            &if args.json { result.to_json() } else { format_hunt(result, "", terminal, "", Vec::new()) },
        )?;
        Err(interrupt.to_failure(ALL_KEPT))
    });

    _ = out.flush();
    signal_hook::low_level::exit(super::end_command(status, out).into());
}

fn to_exit_code(result: &HuntResult) -> u8 {
    if result.find_obstacle() == Some(Obstacle::NotDeterministic) {
        return NOT_DETERMINISTIC;
    }
    crate::results::exit_code(result.verdict())
}

/// Runs the file of each failure once more to log it, if anything is logged.
fn log_failures(protocols: &Protocols, result: &HuntResult, logs: &LogSettings) {
    if logs.is_empty() {
        return;
    }
    for (label, finding) in result.label_failures() {
        let Some(file) = &finding.file else { continue };
        let logs = logs.with_label(&format!("failure {label}"), &format!("failure-{label}"));
        match load_to_run(protocols, &from_os(file.as_os_str()), &Overrides::default()) {
            Ok(loaded) => logs.log_run(loaded.protocol(), &loaded.scenario),
            Err(failure) => print_note(&format!("warning: failure {label} is not logged: {}", failure.text)),
        }
    }
}

/// Says how long a hunt at this pace needs to try every step, if one that has taken `elapsed` passes without
/// that.
fn estimate_time_for_steps(result: &HuntResult, elapsed: Duration) -> Option<String> {
    let factor = result.count_runs_for_steps()? as f64 / result.tally.runs.max(1) as f64;
    let minutes = (elapsed.as_secs_f64() * factor / 60.0).ceil();
    Some(format!("at this pace, they need about --for {minutes}m, which shards can share"))
}

/// Returns whether a `--set` needs the nemesis that the hunt adds.
/// All others change a scenario file when it is read.
fn is_change_of_nemesis(change: &str) -> bool {
    change.starts_with("nemesis")
}

impl Args {
    fn to_settings(&self, protocols: &Protocols) -> Result<Settings, Failure> {
        let mut overrides = Overrides { seed: None, ..self.overrides.clone() };
        overrides.set.retain(|change| !is_change_of_nemesis(change));
        let file =
            self.file.as_ref().map(|name| load_with_program(protocols, name, &overrides)).transpose()?;
        if let Some(file) = &file
            && !(file.scenario.expect.bounds.is_empty()
                && file.scenario.deviations.is_empty()
                && file.scenario.order.is_empty())
        {
            print_note(
                "note: a hunt draws other faults than the scenario, so it ignores `expect` and any `deviations` or `order`; the workload still judges every run",
            );
        }

        self.scenario.to_settings(protocols, &self.program, &self.overrides, file.as_ref())
    }

    /// Returns the checked scenario of some settings, with the changes of `--set` that they still lack.
    fn load<'a>(&self, protocols: &'a Protocols, settings: &Settings) -> Result<LoadedScenario<'a>, Failure> {
        let mut overrides = Overrides { seed: Some(0), ..self.overrides.clone() };
        overrides.set.retain(|change| {
            if is_change_of_nemesis(change) { !settings.faults.kinds.is_empty() } else { self.file.is_none() }
        });
        load_settings(protocols, settings, &overrides)
    }

    fn list_seeds(&self) -> Result<Range<u64>, Failure> {
        let first = self.overrides.seed.unwrap_or(0);
        match (self.seeds.clone(), self.shard) {
            (Some(seeds), Some(shard)) if shard.seeds_in(&seeds).is_empty() => {
                Err(Failure::usage("--shard: this shard has no seed; use more seeds, or fewer shards"))
            }
            (Some(seeds), Some(shard)) => Ok(shard.seeds_in(&seeds)),
            (Some(seeds), None) => Ok(seeds),
            (None, Some(shard)) => {
                Ok(seeds_from(first.saturating_add((shard.number() - 1).saturating_mul(SEEDS_PER_SHARD))))
            }
            (None, None) if self.overrides.seed.is_some() && self.stop.duration.is_none() => {
                Ok(first.min(u64::MAX - 1)..first.saturating_add(1))
            }
            (None, None) => Ok(seeds_from(first)),
        }
    }
}

/// Adds a case for each way to reach a failure, or else one for the hunt, and one for each known failure.
pub(super) fn add_cases(result: &HuntResult, suite: &mut Suite) {
    for finding in &result.failures {
        let file = finding.file.as_ref().map(|file| from_os(file.as_os_str()));
        let name = file.clone().unwrap_or_else(|| Case::name_seed(finding.seed));
        let mut details =
            format!("{}\n{}\n  rerun  {}\n", describe_finding(finding), finding.message, finding.rerun);
        details.extend(finding.accept.iter().map(|entry| format!("\nTo accept it:\n{entry}")));

        let kind = finding.kind.clone();
        let message = finding.message.clone();
        suite.add(Case { file, kind, message, details, ..Case::new(name, Outcome::Fail) });
    }

    if result.failures.is_empty() {
        let message = describe_obstacle(result).unwrap_or_default();
        let details = format_hunt(result, "", Terminal::PIPE, "", Vec::new());
        suite.add(Case {
            kind: message.clone(),
            message,
            details,
            ..Case::new("hunt".to_owned(), result.verdict().into())
        });
    }

    suite.add_known(&result.breakdown.known);
}
