//! The failures that tests of replicas have saved, with every kind of step.
//!
//! `tests/released/add.sh` sets `RELEASE` to the folder in which this test stores those of a new release.
//! Stored files depend on the tests here, which must keep their names, their edits and their bugs.

use std::collections::BTreeSet;
use std::panic::catch_unwind;

use rumormill::replicas::{Budget, Order, Replicas, Update};
use serde::{Deserialize, Serialize};
use support::capture_notes;

use super::{find_new_release, list_releases_since, restore_folder, run_in};

/// The working directory of the failing tests, within the folder of a release.
const TESTS: &str = "files/replicas";

/// The first engine whose release has tests of replicas.
const FIRST_ENGINE: u32 = 13;

/// The names of the tests. Each is that of its bug.
const BUGS: [&str; 6] = [
    "pull-replaces",
    "duplicate-removes",
    "reload-forgets",
    "zero-is-ignored",
    "endless-sync",
    "pull-panics",
];

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Add(u8);
impl Update for Add {}

type Set = BTreeSet<u8>;

/// Tests a grow-only set under the name `name`, which has the bug `bug` if that is one of [`BUGS`].
fn test_set(name: &str, bug: &'static str, budget: Budget) {
    let add = move |set: &mut Set, add: &Add| {
        if add.0 > 0 || bug != "zero-is-ignored" {
            set.insert(add.0);
        }
        set.clone()
    };
    let receive = move |set: &mut Set, update: &Set| {
        if bug == "duplicate-removes" && set == update {
            set.pop_last();
        } else {
            set.extend(update);
        }
    };
    let pull = move |to: &mut Set, from: &mut Set| {
        assert!(bug != "pull-panics" || from.len() < 2, "the set is too large");
        if bug == "pull-replaces" {
            to.clear();
        }
        to.extend(from.iter());
    };
    let pull_one = move |(): (), to: &mut Set, from: &mut Set| {
        let missing = *from.difference(to).next()?;
        if bug != "endless-sync" {
            to.insert(missing);
        }
        Some(())
    };
    let reload = move |set: &mut Set, _| {
        if bug == "reload-forgets" {
            set.pop_last();
        }
    };

    Replicas::new(name, |_| Set::new(), add, |set| set.clone())
        .updates(Order::Causal, receive)
        .duplicates()
        .pull(pull)
        .pull_in_rounds(pull_one)
        .reload(reload)
        .intention(|_, add, after| after.contains(&add.0))
        .assert_pass_within(budget);
}

/// Returns the message with which the test of a bug fails.
fn run_failing_test(bug: &'static str) -> String {
    *catch_unwind(|| test_set(bug, bug, Budget::Cases(20))).unwrap_err().downcast().unwrap()
}

#[test]
fn saved_failures_of_replicas_fail_until_their_bugs_are_fixed() {
    capture_notes(|| {
        if let Some(release) = find_new_release() {
            std::fs::create_dir_all(release.join(TESTS)).unwrap();
            run_in(&release.join(TESTS), || {
                for bug in BUGS {
                    assert!(run_failing_test(bug).contains("\n  saved "), "{bug}");
                }
            });
            return;
        }

        for release in list_releases_since(FIRST_ENGINE) {
            let directory = tempfile::tempdir().unwrap();
            restore_folder(&release, TESTS, directory.path());
            run_in(directory.path(), || {
                for bug in BUGS {
                    // Only a retest has the row `file`. A search would save another one.
                    let message = run_failing_test(bug);
                    assert!(
                        message.contains("FAIL") && message.contains("\n  file "),
                        "{release:?}: {message}"
                    );

                    test_set(bug, "none", Budget::Cases(1));
                }
            });
        }
    });
}
