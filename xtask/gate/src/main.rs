//! The stages of the gate that are more than one command. `.ci/run` builds and installs what they need.
//!
//! Most use the program that the tests have built, which has an optimised simulator.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::Instant;

use clap::{Parser, ValueEnum};

mod bare;
mod confined;
mod crates;
mod disk;
mod docs;
mod lint;
mod packages;
mod programs;
mod servers;

/// The output of a stage that has passed, or the reason why it has failed.
type Outcome = Result<String, String>;

/// A stage of the gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Stage {
    /// Build and test the example nodes around tikv's raft and OmniPaxos.
    Libraries,
    /// Build and test the crates that `new --crate` writes, and compare digests with and without the
    /// optimiser.
    NewCrates,
    /// Check that two pages of measurements are up to date.
    Pages,
    /// Check the files of the crates.
    /// Make a wheel and an archive of the built program, install them, and run them without Rust.
    Packages,
    /// Render the docs of the library, and check that they have no dead link, and a page for each name that
    /// the guides use.
    Docs,
    /// Lint files in other languages than Rust, and check their types.
    Lint,
    /// Run a part of the integration tests as a user other than root, without Python or other tools, and with
    /// unusual variables.
    Bare,
    /// Run the traced tests of `cargo test` under Docker's default restrictions, and without ptrace.
    Confined,
    /// Test the pages of runs in a browser.
    Browser,
    /// Run every benchmark at a tiny size, and report the instructions for each event.
    Benchmarks,
    /// Run the built-in nodes and the solutions of Gossip Glomers as processes in real time.
    RealTime,
    /// Run programs in virtual time, in each language and with sockets.
    VirtualTime,
    /// Test the examples of etcd, SQLite, the shop and the orders.
    Servers,
    /// Compare the simulated disk with ext4 in a loop device. This needs root.
    Disk,
}

impl Stage {
    fn to_name(self) -> String {
        self.to_possible_value().expect("no stage is hidden").get_name().to_owned()
    }

    /// Returns whether the stage only computes.
    /// Such stages run in the background, on the cores that the others leave idle.
    fn is_background(self) -> bool {
        matches!(self, Stage::Libraries | Stage::NewCrates | Stage::Pages)
    }

    fn run(self) -> Outcome {
        match self {
            Stage::Libraries => crates::test_libraries(),
            Stage::NewCrates => crates::test_new_crates(),
            Stage::Pages => {
                for page in ["fidelity", "demers"] {
                    output(background(built("xtask")).args(["page", page, "--check"]))?;
                }
                Ok(String::new())
            }
            Stage::Packages => packages::check_packages(),
            Stage::Docs => docs::check_rendered_docs(),
            Stage::Lint => lint::check_new_files(),
            Stage::Bare => bare::run_tests(),
            Stage::Confined => confined::run_tests(),
            Stage::Browser => output(command("cargo").args(["test", "--test", "browser"])),
            Stage::Benchmarks => {
                output(command("cargo").args(["test", "--bench", "*", "--", "tiny"]))?;
                let counts =
                    output(command("cargo").args(["test", "--bench", "speed", "--", "instructions"]))?;
                Ok(counts
                    .lines()
                    .filter(|line| !line.starts_with(' '))
                    .map(|line| format!("{line}\n"))
                    .collect())
            }
            Stage::RealTime => programs::test_in_real_time(),
            Stage::Disk => disk::compare_with_ext4(),
            Stage::Servers => servers::test_examples(),
            Stage::VirtualTime => programs::test_in_virtual_time(),
        }
    }
}

/// Runs stages of the gate. Use `.ci/run STAGE`, which prepares them.
#[derive(Parser)]
struct Arguments {
    #[arg(required = true)]
    stages: Vec<Stage>,
}

fn main() -> ExitCode {
    let failed = run(&Arguments::parse().stages);
    if failed.is_empty() {
        return ExitCode::SUCCESS;
    }
    let names: Vec<String> = failed.into_iter().map(Stage::to_name).collect();
    eprintln!("To repeat what has failed: .ci/run {}", names.join(" "));
    ExitCode::FAILURE
}

/// Runs these stages, and returns those that have failed.
fn run(stages: &[Stage]) -> Vec<Stage> {
    let (background, foreground): (Vec<Stage>, Vec<Stage>) =
        stages.iter().partition(|stage| stage.is_background());
    std::thread::scope(|scope| {
        // All start at once, because much of a build uses a single core.
        let threads: Vec<_> = background.chunks(1).map(|stage| scope.spawn(|| run_in_order(stage))).collect();
        let mut failed = run_in_order(&foreground);
        failed.extend(
            threads.into_iter().flat_map(|thread| thread.join().expect("a stage returns its failure")),
        );
        failed
    })
}

fn run_in_order(stages: &[Stage]) -> Vec<Stage> {
    let mut failed = Vec::new();
    for &stage in stages {
        let name = stage.to_name();
        let start = Instant::now();
        let outcome = stage.run();
        let seconds = start.elapsed().as_secs();
        match outcome {
            Ok(output) => print!("-- {name} passed in {seconds} s\n{output}"),
            Err(reason) => {
                println!("-- {name} FAILED after {seconds} s\n{reason}");
                failed.push(stage);
            }
        }
    }
    failed
}

/// Returns the root folder of the repository.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this package is in xtask/gate")
}

/// Returns the path of a program that `cargo test` has built.
fn built(name: &str) -> PathBuf {
    std::env::current_exe().expect("a program has a path").with_file_name(name)
}

/// Returns a command that runs in the root of the repository.
fn command(program: impl AsRef<Path>) -> Command {
    // The tests have put a link to the Python interpreter here.
    // The launcher script of a version manager would start too slowly.
    let mut path = built("../tmp/python:").into_os_string();
    path.push(std::env::var_os("PATH").unwrap_or_default());
    let mut command = Command::new(program.as_ref());
    command.current_dir(root()).env("PATH", path);
    command
}

/// Returns a command with the lowest priority.
fn background(program: impl AsRef<Path>) -> Command {
    let mut command = command("nice");
    command.args(["-n", "19"]).arg(program.as_ref());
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_lists_every_stage() {
        let script = std::fs::read_to_string(root().join(".ci/run")).unwrap();
        let lists = script.lines().filter(|line| line.contains("_stages=("));
        let listed: Vec<&str> = lists.flat_map(|line| line.split(['(', ' ', ')'])).collect();
        for stage in Stage::value_variants() {
            assert!(listed.contains(&stage.to_name().as_str()), "{stage:?}");
        }
    }
}
