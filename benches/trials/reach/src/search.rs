//! The three checks of each trial: it passes, it repeats, and it finds a planted bug.

use std::fmt::Debug;
use std::str::FromStr;
use std::{env, fs};

use rumormill_hosts::probes::{digest_runs, find_problem};
use rumormill_hosts::{Budget, Test};

/// Searches for as many cases as the variable `CASES` says.
pub fn assert_passes(test: Test) {
    test.seed(read_number("SEED", 1)).assert_pass_within(Budget::Cases(read_number("CASES", 3)));
}

/// Asserts that a search of 20 cases fails with these words. It does not shrink the failure.
pub fn assert_finds(test: Test, words: &str) {
    let problem = find_problem(test.seed(read_number("SEED", 1)), Budget::Cases(20))
        .expect("the search finds a failure");
    println!("{problem}");
    assert!(problem.contains(words));
}

/// Asserts that runs with faults are the same on one thread and on four. The variable `RUNS` says how many.
pub fn assert_repeats(new_test: impl Fn() -> Test) {
    let seeds = 0..read_number("RUNS", 8);

    let before = count_threads();
    let serial = digest_runs(new_test(), seeds.clone(), 1);
    let between = count_threads();
    let parallel = digest_runs(new_test(), seeds, 4);
    println!("threads: {before} before, {between} between, {} after", count_threads());

    assert_eq!(serial, parallel);
}

fn read_number<N: FromStr<Err: Debug>>(variable: &str, default: N) -> N {
    env::var(variable).map_or(default, |text| text.parse().expect("the variable is a number"))
}

/// Returns the number of threads of the test program, including those of tests that run meanwhile.
fn count_threads() -> u64 {
    let status = fs::read_to_string("/proc/self/status").expect("Linux has this file");
    let count =
        status.lines().find_map(|line| line.strip_prefix("Threads:")).expect("the status has threads");
    count.trim().parse().expect("the count is a number")
}
