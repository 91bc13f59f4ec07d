//! The stages of the gate that are neither one command nor a test. `.ci/run` builds and installs what they
//! need, and decides their order.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

mod bare;
mod confined;
mod docs;
mod features;
mod lint;
mod packages;

/// The output of a stage that has passed, or the reason why it has failed.
type Outcome = Result<String, String>;

fn main() -> ExitCode {
    let outcome = match std::env::args().nth(1).as_deref() {
        Some("bare") => bare::run_tests(),
        Some("confined") => confined::run_tests(),
        Some("docs") => docs::check_rendered_docs(),
        Some("features") => features::check_builds(),
        Some("lint") => lint::check_new_files(),
        Some("packages") => packages::check_workspaces(),
        _ => Err("usage: .ci/run bare|confined|docs|features|lint|packages".to_owned()),
    };
    match outcome {
        Ok(output) => {
            print!("{output}");
            ExitCode::SUCCESS
        }
        Err(reason) => {
            eprintln!("{reason}");
            ExitCode::FAILURE
        }
    }
}

/// Returns the root folder of the repository.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this package is in xtask/gate")
}

/// Returns whether a stage should also run the tests that `cargo test` leaves out.
fn is_thorough() -> bool {
    std::env::var_os("RUMORMILL_THOROUGH").is_some_and(|value| value == "1")
}

/// Returns the path of a program that `cargo test` has built.
fn built(name: &str) -> PathBuf {
    std::env::current_exe().expect("a program has a path").with_file_name(name)
}

/// Returns a command that runs in the root of the repository.
fn command(program: impl AsRef<Path>) -> Command {
    let mut command = Command::new(program.as_ref());
    command.current_dir(root());
    command
}

/// Runs a command, and returns its stdout. If it fails, the error has the command and all its output.
fn output(command: &mut Command) -> Outcome {
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let line = words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ");
    let output = command.output().map_err(|error| format!("{line}: {error}"))?;
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    if !output.status.success() {
        return Err(format!("{line}: {}\n{stdout}{stderr}", output.status));
    }
    Ok(stdout.into_owned())
}

/// Returns the files in git that match these patterns, also those that are not yet added.
fn files(patterns: &[&str]) -> Result<Vec<String>, String> {
    // In a container, the checkout can belong to another user.
    let list = ["-c", "safe.directory=*", "ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    let names = output(command("git").args(list).args(patterns))?;
    Ok(names.split_terminator('\0').filter(|name| root().join(name).is_file()).map(str::to_owned).collect())
}
