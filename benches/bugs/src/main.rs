//! Measures how often a hunt, a property test and a hand-written harness find each bug in a CPU second.
//!
//! `bugs measure` prints the table, and calls `bugs sample` for the searches that are not hunts.
//! `bugs retest` counts the saved failures that outlast a change of a timer.
//! `bugs scenarios` prints a line with the scenario of each bug.
//! Any other command is that of rumormill, with these protocols added.

use std::process::ExitCode;

use clap::Parser;

mod measure;
mod retest;
mod subjects;

use subjects::{list_protocols, list_subjects};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

fn main() -> Result<ExitCode> {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    match arguments.first().and_then(|command| command.to_str()) {
        Some("measure") => measure::Measurement::parse_from(arguments).print_table()?,
        Some("retest") => retest::print_table()?,
        Some("sample") => measure::Sampling::parse_from(arguments).print_sample()?,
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
