//! The command line of `cargo xtask`.

use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use xtask::pages::{Page, Scale};
use xtask::{defects, fuzz, root, search};

/// Tasks of rumormill's maintainers.
#[derive(Parser)]
enum Task {
    /// Measure again, and write a page of xtask/results/ or its section.
    /// Exits with 1 if a figure misses its goal.
    Page {
        page: Page,
        /// Write nothing, and fail if the committed page differs.
        #[arg(long)]
        check: bool,
        /// Print the page, made with few seeds and nodes. Its figures mean nothing.
        #[arg(long, conflicts_with = "check")]
        tiny: bool,
    },
    /// Install real servers, search for their published failures, and write xtask/results/defects.md
    /// (needs Debian 12).
    Defects {
        /// Measure only these rows.
        /// Results in target/servers/results are kept; remove one to measure it again.
        rows: Vec<usize>,
        /// Measure only these columns.
        #[arg(long, value_delimiter = ',')]
        columns: Vec<defects::Column>,
        /// Measure this program instead of a release build.
        #[arg(long)]
        program: Option<PathBuf>,
    },
    /// Measure the CPU time until a hunt finds each planted bug, and print the table of
    /// tests/fixtures/planted/README.md (needs cc).
    Search {
        /// The builds of rumormill to measure in turns. The last also hunts the correct programs.
        #[arg(required = true)]
        programs: Vec<PathBuf>,
        /// Measure only these bugs; `none` stands for the correct programs.
        #[arg(long, value_delimiter = ',')]
        bugs: Vec<String>,
        /// The CPU time after which a hunt counts as a miss.
        #[arg(long, default_value_t = 15)]
        seconds: u32,
    },
    /// Feed generated input to the program until it panics or writes wrong output.
    Fuzz {
        #[arg(value_parser = fuzz::targets::ALL.map(|(name, _)| name))]
        target: String,
        #[arg(default_value_t = 60)]
        seconds: u64,
        #[arg(default_value_t = 0)]
        first_seed: u64,
    },
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    // A program in virtual time is started by a copy of the executable that simulates it, with this hidden
    // command.
    if std::env::args_os().nth(1).is_some_and(|command| command == "guard") {
        return Ok(rumormill::cli::main(rumormill::protocol::all()));
    }
    match Task::parse() {
        Task::Page { page, tiny: true, .. } => {
            for (_, text) in page.generate(Scale::Tiny).files {
                print!("{text}");
            }
            Ok(ExitCode::SUCCESS)
        }
        Task::Page { page, check, .. } => {
            let generated = page.generate(Scale::Full);
            for (name, text) in generated.files {
                let path = root().join(name);
                if !check {
                    std::fs::write(path, text)?;
                } else if std::fs::read_to_string(path)? != text {
                    return Err(format!("{name} is outdated: run this command without --check").into());
                }
            }

            Ok(if generated.missed_goals == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
        }
        Task::Defects { rows, columns, program } => {
            defects::run(&rows, &columns, program).map(|()| ExitCode::SUCCESS)
        }
        Task::Search { programs, bugs, seconds } => {
            search::run(&programs, &bugs, seconds.into()).map(|()| ExitCode::SUCCESS)
        }
        Task::Fuzz { target, seconds, first_seed } => {
            Ok(fuzz::run(&target, Duration::from_secs(seconds), first_seed))
        }
    }
}
