//! `why`: shows how the probability of a failure changes during the run, when the failure became likely, and
//! what happened then.

use std::io::Write;
use std::num::{NonZeroU32, NonZeroUsize};

use rumormill_diagram::transcript::Window;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::problem_kind::Fingerprint;
use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::text::format_count;
use rumormill_node::rng::Reseed;
use rumormill_node::time::Time;
use rumormill_programs::packets::new_transcript;
use rumormill_search::{Protocol, Summary, explicit};
use serde::Serialize;

use super::load::{LoadedScenario, MAX_JOBS};
use super::output_paths::check_conflicts;
use super::page::{Annotations, Html, rerun_for_page};
use super::probability_format::format_json;
use super::progress::progress_output;
use super::tested_program::RunArgs;
use super::{CliResult, Failure, print};
use crate::interrupt::Interrupt;
use crate::registry::Protocols;
use crate::report::terminal::Terminal;
use crate::results::progress::ProgressBar;
use crate::why::{Curve, Instants, Point, PointOfNoReturn, ReplayOutcome, SearchBudget, why_on_threads};

mod text;

use text::format_micros;

const EXAMPLES: &str = "\
Example:
  rumormill why lossy-without-repair";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES, mut_args(RunArgs::describe_scenario_arg("SCENARIO", RunArgs::FAILING_SCENARIO_HELP)))]
pub(super) struct Args {
    #[command(flatten)]
    run: RunArgs,
    /// Number of runs for each instant. More runs show smaller differences.
    #[arg(long, value_name = "M", default_value = "20", value_parser = parse_positive, help_heading = super::EFFORT)]
    samples: NonZeroU32,
    /// Number of instants to examine, evenly spread over the run, before the search for the decisive one.
    #[arg(long, value_name = "N", default_value = "20", value_parser = parse_positive, help_heading = super::EFFORT)]
    grid: NonZeroU32,
    /// Number of threads (default: number of cores). The output does not depend on it.
    #[arg(long, value_name = "N", help_heading = super::EFFORT)]
    jobs: Option<NonZeroUsize>,
    #[command(flatten)]
    html: Html,
    /// Print the curve as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
}

/// The version of the format that `--json` prints.
const FORMAT: u32 = 1;
/// Maximum number of events in the short report, and with `--verbose`.
const MAX_TRANSCRIPT_LINES: [usize; 2] = [10, 24];
/// Number of instants in the transcript before and after the decisive one.
const CONTEXT_INSTANTS: isize = 3;

fn parse_positive(text: &str) -> Result<NonZeroU32, String> {
    text.parse().map_err(|_| "write a whole number, 1 or more".to_owned())
}

pub(super) fn why(protocols: &Protocols, args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    let protocols = &args.run.logged_protocols(protocols)?;
    let loaded = args.run.load(protocols)?;
    loaded.reject_order("why")?;
    check_conflicts(&[loaded.reserved_file()], &[args.html.to_output()])?;
    let jobs =
        args.jobs.map_or_else(rumormill_harness::thread_pool::core_count, |jobs| jobs.get().min(MAX_JOBS));
    let budget = SearchBudget { samples: args.samples.get(), grid: args.grid.get(), jobs };
    let interrupt = Interrupt::install()?;
    let quiet = QuietPanics::begin();
    let max_lines = MAX_TRANSCRIPT_LINES[usize::from(terminal.is_verbose())];
    let analysis = WhyAnalysis::search(&loaded, budget, max_lines, &interrupt)?;
    drop(quiet);

    let text = if args.json {
        analysis.to_json(&loaded)
    } else if terminal.is_verbose() {
        analysis.to_text(&loaded)
    } else {
        analysis.to_brief(&loaded, terminal)
    };

    print(out, &text)?;
    analysis.write_page(&loaded, &args.html)?;
    if analysis.decided.is_some() {
        return Ok(0);
    }

    let suffix =
        format!(": {} instants were examined, but the decisive one was not found", analysis.points.len());
    Err(interrupt.to_failure(&suffix))
}

/// The result of the search for the instant at which the failure was decided.
struct WhyAnalysis {
    /// A short text that identifies the failure. Runs with the same fingerprint fail for the same reason.
    fingerprint: String,
    /// The failure in a sentence.
    problem: String,
    samples: u32,
    /// The measured points of the curve, in order of time.
    points: Vec<Point>,
    /// When the failure was decided; `None` if a signal ended the search.
    decided: Option<PointOfNoReturn>,
    excerpt: Option<TranscriptExcerpt>,
}

/// The events around the decisive instant.
struct TranscriptExcerpt {
    window: Window,
    transcript: String,
}

impl WhyAnalysis {
    /// Runs the scenario, and then repeats it with new random draws from various instants on, to find when
    /// its failure was decided.
    fn search(
        loaded: &LoadedScenario<'_>,
        budget: SearchBudget,
        max_transcript_lines: usize,
        interrupt: &Interrupt,
    ) -> Result<WhyAnalysis, Failure> {
        let protocol = loaded.protocol();
        let scenario = loaded.scenario.clone();
        let first_run = interrupt.run_interruptible(move || {
            let scenario = explicit(protocol, &scenario);
            let mut instants = Instants::default();
            let summary = protocol.run(&scenario, None, Some(&mut instants));
            (scenario, instants, summary)
        })?;

        let (scenario, instants, summary) =
            first_run.ok_or_else(|| interrupt.to_failure(", before it was known whether the run fails"))?;
        let fingerprint = summary.fingerprint(&scenario).ok_or_else(|| no_failure_error(loaded, &summary))?;
        let problem = summary.problems.first().map_or(&fingerprint, |problem| &problem.text).clone();
        let make_replayer = || {
            let mut runs = protocol.trials(&scenario);
            let scenario = &scenario;
            let fingerprint = &fingerprint;
            move |reseed: Reseed| {
                let run_directly = |_| protocol.run(scenario, Some(reseed), None).fingerprint(scenario);
                let is_unknown =
                    |failure: &str| matches!(Fingerprint::parse(failure), Some(Fingerprint::Unknown { .. }));
                match runs.fails_with(reseed).unwrap_or_else(run_directly) {
                    None => ReplayOutcome::Passes,
                    Some(failure) if failure == *fingerprint => ReplayOutcome::Same,
                    Some(failure) if is_unknown(&failure) => ReplayOutcome::Passes,
                    Some(_) => ReplayOutcome::Other,
                }
            }
        };

        let samples = budget.samples;
        // After the grid, a binary search examines more instants. Assume at most 32 of them.
        let max_runs = u64::from(samples) * (u64::from(budget.grid) + 32);
        let mut runs = 0;
        let mut failures = 0;
        let mut bar = ProgressBar::new(progress_output(), "seeds", max_runs, 0);
        let mut points = Vec::new();
        let on_point = |point: &Point| {
            points.push(*point);
            runs += u64::from(point.samples);
            failures += u64::from(point.same);
            bar.show(runs, Some(failures));
        };

        let curve =
            why_on_threads(scenario.seed, &instants, budget, interrupt.flag(), make_replayer, on_point);
        drop(bar);
        let Some(Curve { points, decided }) = curve else {
            points.sort_by_key(|point| point.from);
            return Ok(WhyAnalysis { fingerprint, problem, samples, points, decided: None, excerpt: None });
        };

        let make_excerpt = |decisive_time, from, until| {
            let window = Window { from, until, node: None };
            let transcript =
                format_transcript(protocol, &scenario, window, decisive_time, max_transcript_lines);
            Some(TranscriptExcerpt { window, transcript })
        };

        let excerpt = match decided {
            PointOfNoReturn::FromTheStart | PointOfNoReturn::Gradually(..) => None,
            PointOfNoReturn::At(Point { from, .. }, _) => {
                let step = |count| instants.step_from(from, count);
                make_excerpt(from, step(-CONTEXT_INSTANTS), step(CONTEXT_INSTANTS))
            }
            PointOfNoReturn::Between(low, high) => {
                make_excerpt(low.from, low.from, instants.step_from(high.from, -1))
            }
        };

        Ok(WhyAnalysis { fingerprint, problem, samples, points, decided: Some(decided), excerpt })
    }
}

fn no_failure_error(loaded: &LoadedScenario<'_>, summary: &Summary) -> Failure {
    Failure::usage(format!(
        "{}: the run of seed {} does not fail (its verdict is {}, and it meets its bounds), so there is nothing to \
         explain; give a --seed that fails",
        loaded.arguments[0], loaded.scenario.seed, summary.verdict
    ))
}

/// Returns the transcript of a time window, with a mark at the decisive instant.
fn format_transcript(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    window: Window,
    decisive_time: Time,
    max_lines: usize,
) -> String {
    let mut text = Vec::new();
    protocol.run(scenario, None, Some(&mut new_transcript(&mut text, window).with_names(&scenario.names)));
    let text = String::from_utf8(text).expect("a transcript is UTF-8");
    let lines: Vec<&str> = text.lines().collect();
    let is_decisive = |line: &str| line.trim_start().starts_with(&format_micros(decisive_time));
    let decisive_index = lines.iter().position(|line| is_decisive(line)).unwrap_or_default();
    let latest_first = lines.len().saturating_sub(max_lines);
    let first = decisive_index.saturating_sub(max_lines / 2).min(latest_first);
    let mark = |line: &&str| format!("{} {line}", if is_decisive(line) { ">" } else { " " });

    let mut output: Vec<String> = lines.iter().skip(first).take(max_lines).map(mark).collect();
    if output.len() < lines.len() {
        let omitted = format_count((lines.len() - output.len()) as u64, "more event");
        output.push(format!("  ... and {omitted} before and after these"));
    }
    output.join("\n") + "\n"
}

impl WhyAnalysis {
    /// Writes the page of the run, with the curve above it.
    fn write_page(&self, loaded: &LoadedScenario<'_>, html: &Html) -> Result<(), Failure> {
        use PointOfNoReturn::{At, Between, FromTheStart, Gradually};
        let measured = self.points.iter().filter(|point| point.from != Time::MAX);
        let failure_curve: Vec<(Time, f64)> = measured.map(|point| (point.from, point.share())).collect();
        let cursor = match &self.decided {
            Some(At(point, _) | Between(point, _) | Gradually(point, _)) => Some(point.from),
            Some(FromTheStart) | None => None,
        };

        let note = self.decided.as_ref().map_or_default(|decided| self.describe(decided));
        let replay = loaded.replay_command();
        let annotations =
            Annotations { note: &note, failure_curve: &failure_curve, cursor, ..Annotations::default() };
        rerun_for_page(loaded.protocol(), &loaded.scenario, loaded.overridden, &replay, annotations, html)
    }

    fn to_json(&self, loaded: &LoadedScenario<'_>) -> String {
        let redrawn_from_ns = |point: &Point| (point.from != Time::MAX).then(|| point.from.as_nanos());
        let (kind, between_ns) = match &self.decided {
            None => ("unknown", None),
            Some(PointOfNoReturn::FromTheStart) => ("from-the-start", None),
            Some(PointOfNoReturn::At(low, high)) => ("at", Some([low, high].map(redrawn_from_ns))),
            Some(PointOfNoReturn::Between(low, high)) => ("between", Some([low, high].map(redrawn_from_ns))),
            Some(PointOfNoReturn::Gradually(low, high)) => {
                ("gradually", Some([low, high].map(redrawn_from_ns)))
            }
        };

        let points = self.points.iter().map(|point| PointJson {
            redrawn_from_ns: redrawn_from_ns(point),
            samples: point.samples,
            same: point.same,
            other: point.other,
            share: point.share(),
        });

        let json = WhyJson {
            format: FORMAT,
            version: env!("CARGO_PKG_VERSION"),
            scenario: &loaded.scenario.name,
            seed: loaded.scenario.seed,
            fingerprint: &self.fingerprint,
            decided: kind,
            between_ns,
            points: points.collect(),
        };
        format_json(&json)
    }
}

#[derive(Serialize)]
struct WhyJson<'a> {
    format: u32,
    version: &'a str,
    scenario: &'a str,
    seed: u64,
    fingerprint: &'a str,
    decided: &'a str,
    between_ns: Option<[Option<u64>; 2]>,
    points: Vec<PointJson>,
}

#[derive(Serialize)]
struct PointJson {
    redrawn_from_ns: Option<u64>,
    samples: u32,
    same: u32,
    other: u32,
    share: f64,
}
