//! `exercise`: says whether a program solves the exercise on gossip fanout, and names its mistakes.

use std::io::Write;
use std::path::{Path, PathBuf};

use super::program::ExternalProgramArgs;
use super::program::start_errors::spawn_failure;
use super::{CliResult, Failure, print};
use crate::base::text::format_count;
use crate::exercise::{Exercise, Mistake, find_mistakes};
use crate::interrupt::Interrupt;
use crate::process::erase_workload;
use crate::process::exercise::{Attempt, run_in_real_time, run_in_virtual_time};
use crate::report::exit_code;
use crate::report::terminal::{Screen, Terminal, join_facts};
use crate::workload::Verdict;
use crate::workload::broadcast::Broadcast;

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
    /// Run in real time, which takes 13 s. This is the default except on x86-64 Linux.
    #[arg(long)]
    real_time: bool,
}

pub(super) fn exercise(args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    let exercise = Exercise { fanout: args.fanout };
    let attempt = run(args, exercise)?;
    let mut screen = Screen::new(terminal);
    let verdict = report(exercise, attempt, &mut screen);
    print(out, &screen.finish())?;
    Ok(exit_code(verdict))
}

fn run(args: &Args, exercise: Exercise) -> Result<Attempt, Failure> {
    let protocols = crate::registry::all();
    let gossip = crate::protocol::built_in("gossip").protocol;
    let scenario =
        crate::run::read(gossip, "the exercise", &exercise.to_scenario()).map_err(Failure::internal)?;
    let mut program = ExternalProgramArgs::default();
    program.bin = Some(find_program(&args.program));
    program.args.clone_from(&args.arguments);

    if HAS_VIRTUAL_TIME && !args.real_time {
        let pool = program.start(&protocols)?.pool;
        // This finds out whether the program can run in virtual time.
        let with_program = pool.as_protocol(gossip, erase_workload::<Broadcast>());
        crate::run::read(with_program, "the exercise", &exercise.to_scenario()).map_err(|error| {
            Failure::usage(format!(
                "{error}
For `exercise`, the option for real time is --real-time"
            ))
        })?;
        let interrupt = Interrupt::install()?;
        let attempt = interrupt.run_interruptible(move || run_in_virtual_time(pool, gossip, &scenario))?;
        if let Some(error) = pool.resource_error() {
            return Err(spawn_failure(&args.program, error));
        }
        return attempt.ok_or_else(|| interrupt.to_failure(""));
    }
    let interrupt = Interrupt::without_forced_exit()?;
    let attempt = run_in_real_time(&program.to_program()?, &scenario, interrupt.flag());
    if interrupt.is_set() {
        return Err(interrupt.to_failure(""));
    }
    attempt.map_err(|error| spawn_failure(&args.program, &error))
}

/// Returns the path with which a program is started. A bare name means the file in this folder if there is one, and else a program on the PATH.
fn find_program(name: &Path) -> PathBuf {
    let is_here = name.components().count() == 1 && name.is_file();
    if is_here { Path::new(".").join(name) } else { name.to_owned() }
}

/// Writes the verdict with its reasons, and returns it.
fn report(exercise: Exercise, mut attempt: Attempt, screen: &mut Screen) -> Verdict {
    let subject = format!("gossip fanout · K = {} · {} nodes", exercise.fanout, exercise.node_count());
    let mut mistakes = find_mistakes(exercise, &attempt.conduct);
    if !attempt.problems.is_empty() {
        mistakes.retain(|mistake, _| !mistake.needs_whole_run());
    }
    if mistakes.contains_key(&Mistake::ForwardsTwice) {
        attempt.remove_storms();
    }
    let Attempt { conduct, problems, failures, too_busy } = &attempt;

    if mistakes.is_empty() && problems.is_empty() {
        let peers = format_count(exercise.fanout.into(), "random peer");
        let sentence = format!("The exercise is solved: each node forwards a new value once, to {peers}.");
        screen.verdict_with_sentence(Verdict::Pass, "", &subject, &sentence);
        let incomplete = conduct.count_incomplete_values(exercise.node_count());
        if incomplete > 0 {
            let total = exercise.value_count();
            screen.blank();
            screen.row("note", &format!("{incomplete} of {total} values missed a node by chance. That is no mistake: such gossip has no repairs."));
        }
        return Verdict::Pass;
    }
    if let Some(reason) = too_busy.as_ref().or(problems.first().map(|problem| &problem.text))
        && mistakes.keys().all(|mistake| mistake.needs_whole_run())
        && attempt.has_only_excusable_problems()
    {
        screen.verdict_with_sentence(Verdict::Unknown, "", &subject, reason);
        return Verdict::Unknown;
    }

    let mut titles: Vec<&str> = problems.iter().map(|problem| &*problem.kind).collect();
    titles.extend(mistakes.keys().map(|mistake| mistake.title()));
    screen.verdict(Verdict::Fail, &join_facts([titles.join(", "), subject]));
    for problem in problems {
        screen.blank();
        screen.row("problem", &problem.text);
    }
    for (index, line) in failures.iter().take(1).flat_map(|failure| &failure.stderr).enumerate() {
        screen.command(if index == 0 { "stderr" } else { "" }, line);
    }
    for (mistake, example) in &mistakes {
        screen.blank();
        screen.row("mistake", example);
        screen.row("cure", mistake.advice());
    }
    Verdict::Fail
}
