//! Searches one of two replicated registers for a planted bug, and exits with 1 if it finds a failure.
//! Usage: host-primary SYSTEM/BUG SEED, such as `paxos/own-state 1`. The bug `none` gives the correct system.

use std::process::ExitCode;

use rumormill_hosts::{Budget, Test, probes};

mod backup;
mod paxos;

fn parse_bug<B: serde::de::DeserializeOwned>(name: &str) -> B {
    serde_json::from_value(name.into()).expect("the name of a bug")
}

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [system_and_bug, seed] = &arguments[..] else { panic!("usage: host-primary SYSTEM/BUG SEED") };
    let test = match system_and_bug.split_once('/') {
        Some(("backup", name)) => {
            let bug = parse_bug(name);
            Test::new("backup", move |sim| backup::describe(sim, bug))
        }
        Some(("paxos", name)) => {
            let bug = parse_bug(name);
            Test::new("paxos", move |sim| paxos::describe(sim, bug))
        }
        _ => panic!("the systems are `backup` and `paxos`"),
    };

    let test = test.seed(seed.parse().expect("a seed"));
    let Some(problem) = probes::find_problem(test, Budget::Cases(u32::MAX)) else {
        return ExitCode::SUCCESS;
    };
    println!("{problem}");
    ExitCode::FAILURE
}
