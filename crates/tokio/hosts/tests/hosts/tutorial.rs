//! Follows docs/tutorials/tokio.md from its failure to its regression test.
//! Its crate is compiled as modules here, so that it needs no build of its own.

use std::path::Path;
use std::process::Output;

use crate::{assert_says, create_real_folder, is_in_own_process, run_in_own_process};

const PAGE: &str = include_str!("../../../../../docs/tutorials/tokio.md");

#[allow(unreachable_pub, reason = "it is the library of another crate")]
#[path = "tutorial"]
mod before_fix {
    mod shout;
    include!("tutorial/faults.rs");
}

#[allow(unreachable_pub, reason = "it is the library of another crate")]
#[path = "tutorial"]
mod after_fix {
    #[path = "fixed_shout.rs"]
    mod shout;
    include!("tutorial/faults.rs");
}

#[test]
fn the_page_shows_the_test_and_the_whole_fix() {
    let test = include_str!("tutorial/faults.rs").replace("pub(super) fn", "#[test]\nfn");
    assert!(PAGE.contains(&test), "the page has another test");

    let before = include_str!("tutorial/shout.rs");
    let after = include_str!("tutorial/fixed_shout.rs");
    assert!(PAGE.contains(before), "the page has another library");

    let changes: Vec<_> = before.lines().zip(after.lines()).filter(|(old, new)| old != new).collect();
    assert!(matches!(changes[..], [(_, new)] if PAGE.contains(new.trim())), "{changes:?}");
}

#[test]
fn the_test_fails_passes_after_the_fix_and_catches_the_bug_again() {
    if is_in_own_process() {
        return run_test_of_the_page();
    }

    let folder = create_real_folder("tutorial");
    let failure = run_version(&folder, "before", 1);
    let report = ["FAIL  app", "HELLO", "timed out", "host-failures/replies-match/"];
    assert_says(Some(&read_messages(&failure)), &report);

    let pass = run_version(&folder, "after", 1);
    assert_says(Some(&read_messages(&pass)), &["it retested 1 saved failure"]);
    assert!(pass.status.success(), "{pass:?}");

    // A search with this other seed would save a second file.
    let regression = run_version(&folder, "before", 2);
    assert_says(Some(&read_messages(&regression)), &report);
    let saved = folder.join("host-failures/replies-match").read_dir().expect("a failure is saved");
    assert_eq!(saved.count(), 1);
}

/// Runs the test of the page in a process of its own, `"before"` or `"after"` the fix.
fn run_version(folder: &Path, version: &str, seed: u64) -> Output {
    // A search that fails ends early, so only the pass needs a small budget.
    let case_count = if version == "after" { "1" } else { "50" };
    let variables = [
        ("FOLDER", folder.to_str().expect("the path is text")),
        ("VERSION", version),
        ("PROPTEST_RNG_SEED", &seed.to_string()),
        ("PROPTEST_CASES", case_count),
    ];
    run_in_own_process("tutorial::the_test_fails_passes_after_the_fix_and_catches_the_bug_again", &variables)
}

fn run_test_of_the_page() {
    let folder = std::env::var("FOLDER").expect("the parent names a folder");
    std::env::set_current_dir(folder).expect("the folder exists");
    if std::env::var("VERSION").is_ok_and(|version| version == "after") {
        after_fix::replies_match();
    } else {
        before_fix::replies_match();
    }
}

fn read_messages(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}
