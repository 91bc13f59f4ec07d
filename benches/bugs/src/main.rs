//! Measures how often a `Test` and its rivals find each bug in a CPU second.
//!
//! `bugs measure` prints the table, and calls `bugs search` for each of its searches.
//! `bugs retest` counts the saved failures that outlast a change of a timer.
//! `bugs scenarios` prints a line with the scenario of each bug.
//! Any other command is that of rumormill, with these protocols added.

use std::process::ExitCode;

use bugs::searches::Search;
use clap::Parser;

mod measure;
mod retest;
mod subjects;

use subjects::{Way, list_protocols, list_subjects};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Look for one bug until the first failure, which is announced on stderr.
#[derive(Parser)]
struct SingleSearch {
    way: Way,
    /// The name of a scenario of the benchmark.
    subject: String,
    bug: String,
    seed: u32,
    seconds: u32,
}

impl SingleSearch {
    fn run(self) -> Result<()> {
        let subject = list_subjects().into_iter().find(|subject| subject.name == self.subject);
        let subject = subject.ok_or("no scenario has this name")?;
        let search = subject.find_search(self.way).ok_or("only a store of registers has clients")?;
        search(Search {
            scenario_text: &subject.to_scenario_text(&self.bug)?,
            seed: self.seed,
            seconds: self.seconds,
        });
        Ok(())
    }
}

fn main() -> Result<ExitCode> {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    match arguments.first().and_then(|command| command.to_str()) {
        Some("measure") => measure::Measurement::parse_from(arguments).print_table()?,
        Some("retest") => retest::print_table()?,
        Some("search") => SingleSearch::parse_from(arguments).run()?,
        Some("scenarios") => print_scenarios()?,
        _ => return Ok(rumormill::cli::main(list_protocols())),
    }
    Ok(ExitCode::SUCCESS)
}

fn print_scenarios() -> Result<()> {
    for subject in list_subjects() {
        for bug in &subject.bugs {
            println!("{}", subject.to_scenario_text(bug)?);
        }
    }
    Ok(())
}
