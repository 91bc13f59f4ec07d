//! Runs the repository's own commands and scripts, which must succeed.

use std::path::Path;
use std::process::Command;

use support::{CommandOutput, Workspace, root};

/// Runs a command, and returns its stdout.
#[track_caller]
pub(crate) fn run_checked(command: &mut Command) -> String {
    let output = CommandOutput::new(command.output().unwrap());
    assert!(output.code == 0, "{command:?}\n{}{}", output.stdout, output.stderr);
    output.stdout
}

/// Returns Cargo with the user's variables, which may say where it gets crates.
pub(crate) fn cargo_in(folder: &Path) -> Command {
    let mut cargo = Command::new("cargo");
    cargo.current_dir(folder);
    cargo
}

/// Asserts that `rumormill test` passes with these options, in which `$REPOSITORY` is the repository's path.
#[track_caller]
pub(crate) fn assert_test_passes(options: &str) {
    let output = run_on_examples(&format!("test {options}"));
    assert!(output.code == 0, "{options}\n{}{}", output.stdout, output.stderr);
}

/// Runs the program in an empty folder, where it may save failures. A shell reads the arguments.
pub(crate) fn run_on_examples(arguments: &str) -> CommandOutput {
    let arguments = arguments.replace("$REPOSITORY", &format!("'{}'", root().display()));
    Workspace::new().shell(&format!("\"$RUMORMILL\" {arguments}"))
}
