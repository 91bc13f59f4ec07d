//! The fixed node passes the shrunk failure of each bug, and the neighbours that `regress` gives it.

use std::path::Path;

use serde_json::Value;
use support::{CommandOutput, Workspace, few_or_many, fixed_command, is_thorough};

pub(crate) fn run_bugs(workspace: &Workspace, arguments: &str) -> CommandOutput {
    let mut command = fixed_command(env!("CARGO_BIN_EXE_bugs"));
    CommandOutput::new(command.args(arguments.split(' ')).current_dir(workspace.path("")).output().unwrap())
}

/// Switches the bug of a scenario off, and returns its name.
fn take_bug(scenario: &mut Value) -> String {
    let settings = scenario["protocol"].as_object_mut().unwrap().values_mut().next().unwrap();
    settings["bug"].take().as_str().unwrap().to_owned()
}

/// Returns the shrunk failure of a hunt, or `None` if its few seeds miss the bug.
fn find_shrunk_failure(scenario: &str) -> Option<String> {
    let workspace = Workspace::with("s.json", scenario);
    let seeds = few_or_many(8, 5_000);
    let options = format!("hunt s.json --seeds 0..{seeds} --jobs 1 --fail-fast --budget 100runs --json");
    let hunt: Value = serde_json::from_str(&run_bugs(&workspace, &options).stdout).unwrap();
    Some(workspace.read(hunt["failures"][0]["file"].as_str()?))
}

/// Only the thorough size hunts for the bugs that have a saved failure, and has enough seeds for all others
/// except `LazyVote`.
#[test]
fn the_fixed_node_passes_each_shrunk_failure() {
    let saved = Path::new(env!("CARGO_MANIFEST_DIR")).join("failures");
    let mut missed = Vec::new();
    for scenario in run_bugs(&Workspace::new(), "scenarios").stdout.lines() {
        let bug = take_bug(&mut serde_json::from_str(scenario).unwrap());
        let file = std::fs::read_to_string(saved.join(format!("{bug}.json"))).ok().filter(|_| !is_thorough());
        let Some(shrunk) = file.or_else(|| find_shrunk_failure(scenario)) else {
            missed.push(bug);
            continue;
        };

        let mut fixed: Value = serde_json::from_str(&shrunk).unwrap();
        take_bug(&mut fixed);
        let output = run_bugs(
            &Workspace::with("s.json", fixed.to_string()),
            "regress s.json --jobs 1 --neighbours 10",
        );
        assert_eq!(output.code, 0, "{bug}: {fixed}\n{output:?}");
    }
    assert!(missed.len() as u64 <= few_or_many(17, 1), "{missed:?}");
}
