//! `exercise`: says whether a program solves the exercises on gossip fanout, and names its mistakes.

use std::io::Write;
use std::path::{Path, PathBuf};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::broadcast::Broadcast;
use rumormill_programs::process::erase_workload;
use rumormill_search::Protocol;

use super::program::start_errors::{REAL_TIME_HINT, spawn_failure};
use super::program::{ExternalProgramArgs, ProgramSyntax};
use super::{CliResult, Failure, print};
use crate::exercise::program::{run_in_real_time, run_in_virtual_time};
use crate::exercise::{Attempt, Exercise, FailedTrial, Grade, Grader, Solution, Trial};
use crate::interrupt::Interrupt;
use crate::report::terminal::{Row, Screen, Terminal, join_facts};
use crate::results::exit_code;

const EXAMPLES: &str = "\
Examples:
  rumormill exercise python3 main.py
  rumormill exercise --fanout 3 ./node

Exit codes: 0 solved; 1 not solved; 2 verdict unknown";

/// Whether unchanged programs can run in virtual time here.
const HAS_VIRTUAL_TIME: bool = cfg!(all(target_os = "linux", target_arch = "x86_64"));

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// Your solution, or its interpreter.
    program: PathBuf,
    /// Arguments for the program. Options of rumormill come before the program.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<String>,
    /// The number of peers to which your node forwards a value.
    #[arg(short = 'k', long, value_name = "K", default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=10))]
    fanout: u32,
    /// Check this exercise alone. By default, each exercise is checked whose requests the program knows.
    #[arg(long, value_name = "EXERCISE")]
    only: Option<Exercise>,
    /// Run in real time, which takes up to 40 s. This is the default except on x86-64 Linux.
    #[arg(long)]
    real_time: bool,
}

/// Runs a trial with the user's program.
type Engine = Box<dyn Fn(&Trial) -> Result<Attempt, Failure>>;

pub(super) fn exercise(args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    let mut program = ExternalProgramArgs::default();
    program.bin = Some(find_program(&args.program));
    program.args.clone_from(&args.arguments);
    program.syntax = ProgramSyntax::Positional;

    let run = if HAS_VIRTUAL_TIME && !args.real_time {
        in_virtual_time(&program)?
    } else {
        in_real_time(&program)?
    };

    let exercises = args.only.map_or(Exercise::ALL.to_vec(), |only| vec![only]);
    let grades = Grader { fanout: args.fanout, run: &run }.grade(&exercises)?;

    let mut screen = Screen::new(terminal);
    let mut verdict = Verdict::Pass;
    for (exercise, grade) in &grades {
        let subject = match exercise {
            Exercise::Gossip => format!("gossip fanout · K = {}", args.fanout),
            Exercise::Probability => "fanout probability".to_owned(),
        };

        screen.blank();
        match grade {
            Grade::Solved(solution) => report_solution(&subject, solution, &mut screen),
            Grade::Unsolved(trial) => {
                report_failure(&subject, trial, &mut screen);
                if verdict != Verdict::Fail {
                    verdict = trial.verdict();
                }
            }
        }
    }

    for skipped in exercises.iter().filter(|exercise| grades.iter().all(|(graded, _)| graded != *exercise)) {
        let text = match skipped {
            Exercise::Gossip => {
                "The first exercise: the program knows neither `broadcast` nor `read`. \
                 To check it anyway, pass `--only gossip`."
            }
            Exercise::Probability => {
                "The second exercise: the program knows neither `calc_fanout` nor `simulate_gossip`. \
                 To check it anyway, pass `--only probability`."
            }
        };
        screen.row("skipped", text);
    }

    print(out, &screen.finish())?;
    Ok(exit_code(verdict))
}

/// Returns the protocol that the program replaces.
fn gossip() -> &'static dyn Protocol {
    rumormill_protocols::built_in("gossip").protocol
}

fn read_scenario(trial: &Trial) -> Result<Scenario, Failure> {
    rumormill_search::read(gossip(), "the exercise", &trial.to_scenario()).map_err(Failure::internal)
}

fn in_virtual_time(program: &ExternalProgramArgs) -> Result<Engine, Failure> {
    let pool = program.start(&crate::registry::all())?.pool;
    let path = program.path().to_owned();
    let interrupt = Interrupt::install()?;
    Ok(Box::new(move |trial| {
        // This finds out whether the program can run in virtual time.
        let with_program = pool.as_protocol(gossip(), erase_workload::<Broadcast>());
        rumormill_search::read(with_program, "the exercise", &trial.to_scenario())
            .map_err(|error| Failure::usage(format!("{}\n{REAL_TIME_HINT}", error.text)))?;

        let scenario = read_scenario(trial)?;
        let trial = trial.clone();
        let attempt =
            interrupt.run_interruptible(move || run_in_virtual_time(pool, gossip(), trial, &scenario))?;
        if let Some(error) = pool.resource_error() {
            return Err(spawn_failure(ProgramSyntax::Positional, &path, error));
        }

        attempt.ok_or_else(|| interrupt.to_failure(""))
    }))
}

fn in_real_time(program: &ExternalProgramArgs) -> Result<Engine, Failure> {
    let program = program.to_program()?;
    let interrupt = Interrupt::without_forced_exit()?;
    Ok(Box::new(move |trial| {
        let attempt = run_in_real_time(&program, trial, &read_scenario(trial)?, interrupt.flag());
        if interrupt.is_set() {
            return Err(interrupt.to_failure(""));
        }
        attempt.map_err(|error| spawn_failure(ProgramSyntax::Positional, &program.path, &error))
    }))
}

/// Returns the path with which a program is started.
/// A bare name means the file in this folder if there is one, and else a program on the PATH.
fn find_program(name: &Path) -> PathBuf {
    let is_here = name.components().count() == 1 && name.is_file();
    if is_here { Path::new(".").join(name) } else { name.to_owned() }
}

fn report_solution(subject: &str, solution: &Solution, screen: &mut Screen) {
    let sentence = format!("The exercise is solved: {}.", solution.behaviour);
    screen.verdict_with_sentence(Verdict::Pass, "", &join_facts([subject, &solution.scope]), &sentence);
    screen.blank();
    screen.add_rows(solution.notes.iter().map(|note| Row::text("note", note)));
    screen.add_rows(solution.warnings.iter().map(|warning| Row::warning(warning)));
}

fn report_failure(subject: &str, trial: &FailedTrial, screen: &mut Screen) {
    let FailedTrial { name, attempt, mistakes } = trial;
    let problems: Vec<_> = attempt.problems.iter().map(|found| &found.problem).collect();
    if trial.verdict() == Verdict::Unknown {
        let reason = attempt.too_busy.as_ref().unwrap_or_else(|| &problems[0].text);
        screen.verdict_with_sentence(Verdict::Unknown, "", &join_facts([subject, name]), reason);
        return screen.blank();
    }

    let mut titles: Vec<&str> = problems.iter().map(|problem| &*problem.kind).collect();
    titles.extend(mistakes.keys().map(|mistake| mistake.title()));
    screen.verdict(Verdict::Fail, &join_facts([titles.join(", ").as_str(), subject, name]));
    for problem in problems {
        screen.blank();
        screen.row("problem", &problem.text);
    }

    for (index, line) in attempt.failures.iter().take(1).flat_map(|failure| &failure.stderr).enumerate() {
        screen.command(if index == 0 { "stderr" } else { "" }, line);
    }

    for (mistake, example) in mistakes {
        screen.blank();
        screen.row("mistake", example);
        screen.row("cure", mistake.advice());
    }
}
