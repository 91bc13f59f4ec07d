//! Searches one of two replicated systems for a planted bug, on one thread and without shrinking.
//! It prints one line, and exits with 1 if it finds a failure. Without a time, it searches until it does.

use std::process::ExitCode;

use rumormill_hosts::{Budget, Test, probes};

mod cluster;
mod journal;
mod one_way;
mod primary;
mod store;
mod term;

use cluster::Cluster;

const USAGE: &str = "\
usage: blind-clusters BUG SEED [SECONDS]
       blind-clusters list
BUG is a name from the list, `none-one-way` or `none-primary`.";

const CORRECT: [(&str, Cluster); 2] =
    [("none-one-way", Cluster::OneWay(None)), ("none-primary", Cluster::Primary(None))];

/// The planted bugs. Their names say nothing about them, so that results can be read blind.
const BUGS: [(&str, Cluster); 8] = [
    ("one-way-a", Cluster::OneWay(Some(one_way::Bug::CommitAnyBallot))),
    ("one-way-b", Cluster::OneWay(Some(one_way::Bug::UnfilledGap))),
    ("one-way-c", Cluster::OneWay(Some(one_way::Bug::OwnVoteWins))),
    ("one-way-d", Cluster::OneWay(Some(one_way::Bug::UnsyncedPromise))),
    ("primary-a", Cluster::Primary(Some(primary::Bug::ProbeIgnoresRole))),
    ("primary-b", Cluster::Primary(Some(primary::Bug::LocalSessions))),
    ("primary-c", Cluster::Primary(Some(primary::Bug::EarlyRetryAck))),
    ("primary-d", Cluster::Primary(Some(primary::Bug::UncommittedTakeover))),
];

struct Search {
    cluster: Cluster,
    seed: u64,
    budget: Budget,
}

fn parse_search(arguments: &[String]) -> Option<Search> {
    let [name, seed, rest @ ..] = arguments else { return None };
    let (_, cluster) = CORRECT.into_iter().chain(BUGS).find(|(known, _)| known == name)?;
    let budget = match rest {
        [] => Budget::Cases(u32::MAX),
        [seconds] => Budget::Seconds(seconds.parse().ok().filter(|&seconds| seconds > 0)?),
        [_, _, ..] => return None,
    };
    Some(Search { cluster, seed: seed.parse().ok()?, budget })
}

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    if arguments == ["list"] {
        for (name, _) in BUGS {
            println!("{name}");
        }
        return ExitCode::SUCCESS;
    }
    let Some(Search { cluster, seed, budget }) = parse_search(&arguments) else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };

    let test = Test::new("planted-clusters", move |sim| cluster.add_to(sim)).seed(seed);
    let Some(problem) = probes::find_problem(test, budget) else {
        println!("found no failure");
        return ExitCode::SUCCESS;
    };
    println!("found a failure: {}", problem.replace('\n', " "));
    ExitCode::FAILURE
}
