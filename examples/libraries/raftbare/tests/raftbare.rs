//! Finds the bug of raftbare 0.2.2 with the storms of a property test.

use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;
use raftbare_node::Server;
use rumormill::strategy::storms;
use rumormill::workload::Verdict;

#[test]
#[ignore = "fails, and prints the bug"]
fn any_storm_passes() {
    storms::<Server>(include_str!("../storm.json")).assert_pass(100);
}

#[test]
fn two_nodes_commit_different_entries() {
    let strategy = storms::<Server>(include_str!("../storm.json")).with_walks();
    let mut runner = TestRunner::deterministic();
    let mut summaries = (1..=100).map(|case| (case, strategy.new_tree(&mut runner).unwrap().current().run()));
    let (case, failure) = summaries.find(|(_, summary)| summary.verdict == Verdict::Fail).unwrap();
    println!("case {case}: {}", failure.problems[0].text);
    assert_eq!(failure.problems[0].kind, "conflicting commit");
}
