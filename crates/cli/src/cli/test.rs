//! `test`: runs a protocol or a program with Maelstrom's options.
//! It runs one seed or many, in virtual or in real time.
//!
//! The options become settings, whose scenario is loaded like a file. `--save` writes it.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Instant;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Problem, Verdict};
use rumormill_harness::panics::QuietPanics;
use rumormill_node::id::NodeId;
use rumormill_programs::clock::now;
use rumormill_programs::output_files::Format;
use rumormill_programs::report::node_logs::LoggedRuns;
use rumormill_search::Summary;

use super::ci::{Case, CiArgs, Outcome, Suite};
use super::determinism_check::{
    NOT_DETERMINISTIC, describe_same_runs, find_nondeterminism_of_options, format_difference,
    format_difference_as_json,
};
use super::early_stop::StopArgs;
use super::experiment::command_for_seed;
use super::load::{self, LoadedScenario, Overrides};
use super::log_options::LogArgs;
use super::output_paths::{Output, check_conflicts};
use super::page::Html;
use super::program::ExternalProgramArgs;
use super::settings::{ScenarioArgs, load_settings};
use super::{CliResult, FAILURES, Failure, SEEDS, fault_tolerance, print, print_note};
use crate::campaign::findings::budget::{Budget, DEFAULT_BUDGET};
use crate::campaign::known::Sorter;
use crate::campaign::runner::seeds_from;
use crate::campaign::save;
use crate::campaign::settings::{NodeKind, Settings, kinds};
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::Report;
use crate::report::terminal::{Row, Terminal};
use crate::results::tally::NO_FAULT_BEGAN;
use crate::subject::Subject;

mod failure;
mod findings;
mod many_seeds;
mod nodes;
#[cfg(all(unix, feature = "programs"))]
mod real_time;
mod single_seed;

use failure::FollowUp;

const EXAMPLES: &str = "\
Examples:
  rumormill test --nemesis swarm --seeds 0..20 --shrink    # with ./rumormill.toml
  rumormill test -w broadcast --bin ./node.py --virtual --seeds 0..20 --shrink
  rumormill test -w broadcast -p gossip --nemesis partition --seeds 0..100
  rumormill test -w broadcast --bin ./node.py --virtual --for 10m --fail-fast
  rumormill test -w lin-kv --server ./etcd.sh --client ./client.py --nemesis crash
  rumormill test -w lin-kv --bin python3 --time-limit 20s -- node.py --verbose

As in Maelstrom, a time without a unit is in seconds, and --latency is in
milliseconds. docs/reference/maelstrom.md lists what differs from Maelstrom.";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("for", |arg| arg.conflicts_with_all(["trace", "edn"])))]
#[command(mut_args(describe_seed), mut_args(ExternalProgramArgs::allow_real_time))]
pub(super) struct Args {
    #[command(flatten)]
    program: ExternalProgramArgs,
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// Run many seeds: A..B excludes B, A..=B includes it.
    #[arg(long, value_name = "A..B", value_parser = load::parse_seeds, help_heading = SEEDS)]
    seeds: Option<std::ops::Range<u64>>,
    /// Run this many seeds, starting with --seed.
    /// With real processes the seeds run one after the other, until one fails.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), conflicts_with = "seeds", help_heading = SEEDS)]
    test_count: Option<u64>,
    #[command(flatten)]
    stop: StopArgs,
    #[command(flatten)]
    overrides: Overrides,
    /// Number of threads that run the seeds (default: number of cores). The output does not depend on it.
    #[arg(long, value_name = "N", value_parser = super::load::parse_jobs, help_heading = SEEDS)]
    jobs: Option<usize>,
    /// Shrink the first failure.
    /// This writes the smallest scenario that fails for the same reason next to the failing one.
    #[arg(long, help_heading = FAILURES)]
    shrink: bool,
    /// Stop shrinking after this time, or after a number of runs such as 200runs, and keep the smallest
    /// scenario found so far.
    #[arg(long, value_name = "LENGTH", default_value = DEFAULT_BUDGET, requires = "shrink", help_heading = FAILURES)]
    budget: Budget,
    /// Names of the nodes of --bin, separated by commas (default: n1,n2,n3,n4,n5; from n0 if --node-count is
    /// given).
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = nodes::parse_name, conflicts_with = "node_count", alias = "node", help_heading = super::PROGRAM)]
    nodes: Vec<NodeId>,
    #[command(flatten)]
    logs: LogArgs,
    /// Write all events to FILE, one JSON object per line.
    /// With - the trace goes to stdout, and the report to stderr.
    #[arg(long, value_name = "FILE", conflicts_with = "seeds", help_heading = super::OUTPUT)]
    trace: Option<PathBuf>,
    #[command(flatten)]
    html: Html,
    /// Figures to show, such as time_to_all_p999,msgs_per_value. `list --glossary` explains all of them.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', help_heading = super::OUTPUT)]
    figures: Vec<String>,
    /// Print the report, or the counts of many seeds, as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
    #[command(flatten)]
    ci: CiArgs,
    /// After the report, print the results as the EDN map that Maelstrom prints.
    #[arg(long, conflicts_with_all = ["json", "seeds"], help_heading = super::OUTPUT)]
    edn: bool,
    /// Write the scenario of the first seed to FILE, with all random choices written out.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    save: Option<PathBuf>,
    /// First repeat the run of the first seed, in this process and in a new one, and compare all events.
    /// Exit with 3 if any event differs.
    #[arg(long, help_heading = SEEDS)]
    check_determinism: bool,
}

/// Lists `--seed` with the other options for seeds: `test` has no scenario file whose seed it would replace.
fn describe_seed(arg: clap::Arg) -> clap::Arg {
    if arg.get_id() == "seed" {
        arg.help("Run a single seed (default: 0)")
            .help_heading(SEEDS)
            .display_order(0)
            .conflicts_with("seeds")
    } else {
        arg
    }
}

impl Args {
    fn to_settings(&self, protocols: &Protocols) -> Result<Settings, Failure> {
        let mut options = self.scenario.clone();
        if !self.nodes.is_empty() {
            options.network.node_count = Some(self.nodes.len() as u32);
        }
        let mut settings = options.to_settings(protocols, &self.program, &self.overrides, None)?;
        settings.fit_interval_to_load();
        Ok(settings)
    }

    /// Formats the report of one run.
    /// Returns `None` for the short report of a failure, which needs more than the run itself.
    fn format_report(&self, report: &Report<'_>, terminal: Terminal, started_at: Instant) -> Option<String> {
        if self.json {
            Some(FollowUp::new(None).add_to_json(&report.json(None)))
        } else if terminal.is_verbose() {
            Some(report.text(terminal.colours))
        } else {
            let hint = if self.program.system.is_some() && self.scenario.faults.nemesis.is_empty() {
                Row::text("next", "`hunt` in place of `test` adds faults, and searches for failures")
            } else {
                Row::text("more", "add --verbose for all figures, or --html FILE to see the run")
            };
            report.is_plain_pass().then(|| report.pass_text(terminal, now() - started_at, Vec::new(), hint))
        }
    }

    /// Returns Maelstrom's result map after an empty line, or "" without `--edn`.
    fn format_edn(&self, report: &Report<'_>) -> String {
        if self.edn { format!("\n{}", report.map()) } else { String::new() }
    }
}

/// A test in virtual time: what all of its runs and reports share.
struct VirtualTest<'a> {
    built_in: &'a Protocols,
    args: &'a Args,
    /// The file of `--save`, if it has been written.
    saved_first_seed: Option<&'a Path>,
    loaded: &'a LoadedScenario<'a>,
    sorter: Sorter,
    terminal: Terminal,
    interrupt: &'a Interrupt,
    started_at: Instant,
}

pub(super) fn test(built_in: &Protocols, args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    args.ci.report("test", &[], |suite| load_and_test(built_in, args, suite, terminal, out))
}

fn load_and_test(
    built_in: &Protocols,
    args: &Args,
    suite: &mut Suite,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let protocols = args.program.apply_to(built_in)?;

    let is_timed = args.stop.duration.is_some();
    let has_many_seeds = args.seeds.is_some() || args.test_count.is_some() || is_timed;
    let runs = if has_many_seeds { LoggedRuns::ManySeeds } else { LoggedRuns::OneSeed };
    let protocols = &args.logs.apply_to(protocols, runs)?;
    let settings = args.to_settings(protocols)?;
    let seeds = args.seeds.clone().unwrap_or_else(|| {
        let seed = args.overrides.seed.unwrap_or(0);
        match args.test_count {
            None if is_timed => seeds_from(seed),
            count => seed..seed.saturating_add(count.unwrap_or(1)),
        }
    });

    let overrides = Overrides { seed: Some(seeds.start), ..args.overrides.clone() };
    let loaded = load_settings(protocols, &settings, &overrides)?;
    let outputs = [
        Output::new("--trace", Format::Trace, args.trace.as_deref()),
        Output::new("--save", Format::Scenario, args.save.as_deref()),
        args.html.to_output(),
        Output::new("--junit", Format::Junit, args.ci.junit.as_deref()),
    ];

    suite.name.clone_from(&loaded.scenario.name);
    check_conflicts(&[], &outputs)?;
    note_unfair_faults(&settings, &loaded);
    let _quiet = QuietPanics::begin();
    #[cfg(all(unix, feature = "programs"))]
    if args.program.is_real_time() {
        let virtual_only = [
            ("--shrink", args.shrink),
            ("--save", args.save.is_some()),
            ("--check-determinism", args.check_determinism),
        ];
        if let Some((name, _)) = virtual_only.iter().find(|(_, is_given)| *is_given) {
            let text = format!("{name}: a run in real time cannot be repeated; add --virtual");
            return Err(Failure::usage(text));
        }

        if (args.seeds.is_some() || is_timed) && args.html.html.is_some() {
            print_note("--html is not written with --seeds in real time; use --seed, or add --virtual");
        }

        return real_time::test(args, &loaded, seeds, suite, terminal, out);
    }

    args.reject_unused_options()?;
    loaded.check_durable()?;
    if seeds.end - seeds.start > 1 && args.trace.is_some() {
        print_note("--trace is not written for several seeds; choose one with --seed");
    }

    let save_result = args.save.as_deref().map(|path| save::write(loaded.subject(), &loaded.scenario, path));
    let interrupt = Interrupt::install()?;
    if args.check_determinism {
        if let Some(difference) = find_nondeterminism_of_options(&loaded, &interrupt)? {
            let rerun = replay_command(loaded.subject(), seeds.start);
            let case = Case::new(Case::name_seed(seeds.start), Outcome::Fail);
            suite.add(Case { message: "not deterministic".to_owned(), details: difference.clone(), ..case });
            print(
                out,
                &if args.json {
                    format_difference_as_json(&difference)
                } else {
                    format_difference(&difference, &rerun, terminal)
                },
            )?;

            return Ok(NOT_DETERMINISTIC);
        }
        print_note(&format!("determinism of seed {}: {}", seeds.start, describe_same_runs(&loaded)));
    }

    let saved_first_seed = args.save.as_deref().filter(|_| matches!(save_result, Some(Ok(()))));
    let test = VirtualTest {
        built_in,
        args,
        saved_first_seed,
        loaded: &loaded,
        sorter: Sorter::new(loaded.subject(), &settings),
        terminal,
        interrupt: &interrupt,
        started_at: now(),
    };

    let code = match seeds.end - seeds.start {
        0 | 1 if !is_timed => single_seed::test(&test, suite, out)?,
        _ => many_seeds::test(&test, seeds, suite, out)?,
    };

    // An error of `--save` is reported only after the results.
    save_result.transpose().map(|_| code)
}

/// Takes the verdict from a run that has passed without any of the faults that the test asks for.
fn require_fault(scenario: &Scenario, summary: &mut Summary) {
    let has_fault = summary.faults.iter().any(|fault| fault.at <= summary.ended);
    if summary.verdict == Verdict::Pass && scenario.nemesis.is_some() && !has_fault {
        summary.verdict = Verdict::Unknown;
        summary.problems.insert(0, Problem::new(ProblemKind::Undecided, NO_FAULT_BEGAN.to_owned()));
    }
}

/// Prints a note if a correct node need not survive the faults.
fn note_unfair_faults(settings: &Settings, loaded: &LoadedScenario<'_>) {
    // A system file says itself which faults its roles must survive.
    if settings.nodes.system_file().is_none() && !kinds::is_open_with_disks(settings) {
        fault_tolerance::note_unsupported_faults(loaded.registry_entry, &kinds::to_drawn(settings));
    }
    if matches!(settings.nodes, NodeKind::Program { has_disks: false, .. })
        && settings.faults.kinds.contains(&NemesisKind::CrashAll)
    {
        print_note(
            "without --disk a crash erases all that a program has, so no copy survives crash-all; add --disk, or use kill-all",
        );
    }
}

/// Returns the shell command that repeats a single seed: this process's command line with the options for
/// seeds replaced by `--seed`.
fn replay_command(subject: Subject, seed: u64) -> String {
    command_for_seed(subject, &["--save"], seed)
}
