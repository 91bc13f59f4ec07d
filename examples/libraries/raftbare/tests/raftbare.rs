//! Finds the bug of raftbare 0.2.2 with the storms of a property test.

use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;
use raftbare_node::Server;
use rumormill::run::Summary;
use rumormill::strategy::storms;
use rumormill::workload::Verdict;

const STORM: &str = include_str!("../storm.json");

/// Returns the first of 30 cases that fails, with its number.
fn find_failure(scenario: &str) -> Option<(u32, Summary)> {
    let strategy = storms::<Server>(scenario).with_walks();
    let mut runner = TestRunner::deterministic();
    let mut summaries = (1..=30).map(|case| (case, strategy.new_tree(&mut runner).unwrap().current().run()));
    summaries.find(|(_, summary)| summary.verdict == Verdict::Fail)
}

#[test]
fn two_nodes_commit_different_entries() {
    let (case, failure) = find_failure(STORM).unwrap();
    println!("case {case}: {}", failure.problems[0].text);
    assert_eq!(failure.problems[0].kind, "conflicting commit");
}

#[test]
fn the_bug_needs_short_batches() {
    let failure = find_failure(&STORM.replace(r#""server": {}"#, r#""server": { "@rare_paths": {} }"#));
    assert_eq!(failure.map(|(_, summary)| summary.problems), None);
}
