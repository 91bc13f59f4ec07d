//! The crates that `new --crate` writes, built and tested as users do.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use support::{TRACING, fixed_command, program, root, skip_without};

use crate::commands::{cargo_in, in_repository, run_checked};

/// No optimiser and no checks: this is quick to build, and differs most from the program of the tests.
pub(crate) const PLAIN_BUILD: [(&str, &str); 5] = [
    ("CARGO_INCREMENTAL", "0"),
    ("CARGO_PROFILE_DEV_OPT_LEVEL", "0"),
    ("CARGO_PROFILE_DEV_DEBUG", "0"),
    ("CARGO_PROFILE_DEV_DEBUG_ASSERTIONS", "false"),
    ("CARGO_PROFILE_DEV_OVERFLOW_CHECKS", "false"),
];

/// The folder in which all tests build their new crates, so that they compile the simulator only once.
/// One test has it at a time, because their programs have the same names.
pub(crate) struct SharedFolder {
    path: PathBuf,
    _lock: File,
}

impl SharedFolder {
    pub(crate) fn lock() -> SharedFolder {
        let path = root().join("target/new-crates");
        std::fs::create_dir_all(&path).unwrap();
        let lock = File::create(path.join("lock")).unwrap();
        lock.lock().unwrap();
        SharedFolder { path, _lock: lock }
    }

    pub(crate) fn target(&self) -> PathBuf {
        self.path.join("target")
    }

    fn cargo(&self, name: &str) -> Command {
        let mut cargo = cargo_in(&self.path.join(name));
        cargo.env("CARGO_TARGET_DIR", self.target()).envs(PLAIN_BUILD);
        cargo
    }

    /// Writes a crate, and checks that it is formatted, passes its tests and runs its scenario.
    fn assert_crate_works(&self, name: &str, options: &[&str]) {
        _ = std::fs::remove_dir_all(self.path.join(name));
        run_checked(
            fixed_command(program()).current_dir(&self.path).args(["new", "--crate", name]).args(options),
        );

        run_checked(self.cargo(name).args(["fmt", "--all", "--check"]));
        run_checked(self.cargo(name).arg("test"));

        let messages = run_checked(self.cargo(name).args(["build", "--message-format", "json"]));
        let mut messages = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        assert!(
            messages.any(|message| message["target"]["name"] == "rumormill_core" && message["fresh"] == true),
            "`cargo build` after `cargo test` builds the simulator again"
        );

        let tree = run_checked(self.cargo(name).args(["tree", "--edges", "normal", "--package", name]));
        assert!(!tree.contains("rumormill-core"), "the library depends on the simulator:\n{tree}");

        run_checked(self.cargo(name).args(["run", "--", "run", "storm.json"]));
    }
}

#[test]
fn the_template_works_and_has_the_same_digests_without_the_optimiser() {
    if skip_without(&["cargo", "rustfmt", "python3", TRACING]) {
        return;
    }

    let folder = SharedFolder::lock();
    folder.assert_crate_works("my-node", &[]);

    let unoptimised = folder.target().join("debug/my-node");
    let scenarios = run_checked(in_repository("find").args(["scenarios", "-name", "*.json"]));
    let mut commands: Vec<_> = scenarios.lines().map(|scenario| vec!["run", scenario]).collect();
    assert!(commands.len() > 5, "{scenarios}");

    // Here each build also runs inside the simulation, as the HTTP client.
    commands.push(vec!["test", "--system", "template/system", "--start-date", "2030-01-01"]);
    for arguments in commands {
        assert_eq!(
            read_digest(program(), &arguments),
            read_digest(&unoptimised, &arguments),
            "{arguments:?}"
        );
    }
}

#[test]
fn the_template_for_consensus_works() {
    if !skip_without(&["cargo", "rustfmt"]) {
        SharedFolder::lock().assert_crate_works("my-register", &["--example", "consensus"]);
    }
}

fn read_digest(program: &Path, arguments: &[&str]) -> String {
    let report = run_checked(in_repository(program).args(arguments).arg("--json"));
    serde_json::from_str::<Value>(&report).unwrap()["digest"].as_str().unwrap().to_owned()
}
