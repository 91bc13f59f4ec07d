//! Each bug of the benchmark can be reached: a run fails with it, and passes without it.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::process::Command;

use serde_json::Value;
use support::{CommandOutput, Workspace};

mod files;
mod held_out;
mod ledger;
mod measure;
mod shrinking;
mod timers;
mod unseen;

/// The files in failures/ are shrunk finds, one for each bug on which the search was tuned.
#[test]
fn each_saved_failure_needs_its_bug() {
    let files: Vec<_> =
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/failures")).unwrap().collect();
    assert_eq!(files.len(), 18);
    for path in files.into_iter().map(|file| file.unwrap().path()) {
        let mut scenario: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
        scenario.as_object_mut().unwrap().remove("expect");
        assert_eq!(run(&scenario).code, 1, "{path:?}");

        let settings = scenario["protocol"].as_object_mut().unwrap().values_mut().next().unwrap();
        assert_eq!(settings["bug"].take(), path.file_stem().unwrap().to_str().unwrap());
        let correct = run(&scenario);

        // A run in which no request succeeds has no verdict.
        assert!([0, 2].contains(&correct.code), "{path:?}: {correct:?}");
    }
}

/// The program lists the wrong cells. It inherits `RUMORMILL_THOROUGH`.
#[test]
fn the_table_of_verdicts_has_no_wrong_cell() {
    let output = CommandOutput::new(Command::new(env!("CARGO_BIN_EXE_verdicts")).output().unwrap());
    assert_eq!(output.code, 0, "{}{}", output.stdout, output.stderr);
}

fn run(scenario: &Value) -> CommandOutput {
    let workspace = Workspace::with("s.json", scenario.to_string());
    let mut command = Command::new(env!("CARGO_BIN_EXE_bugs"));
    CommandOutput::new(command.args(["run", "s.json"]).current_dir(workspace.path("")).output().unwrap())
}
