//! The tests of `rumormill::Test`, in one program. They use only the promised interface.

mod bank;
mod damage;
mod features;
mod further_bugs;
mod lock;
mod overload;
mod rules;
mod scenario_files;
mod set;
mod store;
mod upgrades;

use std::panic::{AssertUnwindSafe, catch_unwind};

use rumormill::prelude::*;
use rumormill::test::Sim;

/// Returns a test without saved failures. Its seed is 1.
fn new_test<N: Node>(name: &str, describe: impl Fn(&mut Sim<N>) + Send + Sync + 'static) -> Test<N> {
    _ = std::fs::remove_dir_all(format!("node-failures/{name}"));
    Test::new(name, describe).seed(1)
}

/// Runs a test, and returns its message if it fails.
fn check<N: Node>(test: Test<N>, case_count: u32) -> Option<String> {
    find_panic(|| test.assert_pass_within(Budget::Cases(case_count)))
}

fn find_panic(work: impl FnOnce()) -> Option<String> {
    let panic = catch_unwind(AssertUnwindSafe(work)).err()?;
    panic.downcast_ref::<&str>().map(ToString::to_string).or_else(|| panic.downcast_ref().cloned())
}

/// Asserts that a correct system passes. Without the optimiser it gets only the first cases.
#[track_caller]
fn assert_passes<N: Node>(test: Test<N>) {
    test.assert_pass_within(Budget::Cases(test_size::choose_size(2, 100, 1_000) as u32));
}

/// Asserts that a test fails with a message that has all these parts, and returns that message.
/// The search for further bugs grows with the budget, so that is small without the optimiser.
#[track_caller]
fn assert_fails<N: Node>(test: Test<N>, parts: &[&str]) -> String {
    let case_count = test_size::choose_size(10, 100, 100) as u32;
    let message = check(test, case_count).unwrap_or_else(|| "(a pass)".to_owned());
    for part in parts {
        assert!(message.contains(part), "{part:?} is not in:\n{message}");
    }
    message
}
