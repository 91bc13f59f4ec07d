//! The crates that `new --crate` writes, built and tested as users do.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use support::{TRACING, Workspace, assert_says, fixed_command, program, root, skip_without};

use crate::commands::{cargo_in, run_checked};

/// No optimiser and no checks: this is quick to build, and differs most from the program of the tests.
/// It is incremental if the build of the tests was.
pub(crate) const PLAIN_BUILD: [(&str, &str); 5] = [
    ("CARGO_INCREMENTAL", if let Some(value) = option_env!("CARGO_INCREMENTAL") { value } else { "0" }),
    ("CARGO_PROFILE_DEV_OPT_LEVEL", "0"),
    ("CARGO_PROFILE_DEV_DEBUG", "0"),
    ("CARGO_PROFILE_DEV_DEBUG_ASSERTIONS", "false"),
    ("CARGO_PROFILE_DEV_OVERFLOW_CHECKS", "false"),
];

/// What the program of a new crate advises if it lacks a command or an option.
const REMEDY: &str = "remove `default-features`";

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

    fn write_crate(&self, name: &str, options: &[&str]) {
        _ = std::fs::remove_dir_all(self.path.join(name));
        run_checked(
            fixed_command(program()).current_dir(&self.path).args(["new", "--crate", name]).args(options),
        );
    }

    /// Writes a crate, and checks that it is formatted, passes its tests and runs its scenario.
    fn assert_crate_works(&self, name: &str, options: &[&str]) {
        self.write_crate(name, options);
        run_checked(self.cargo(name).args(["fmt", "--all", "--check"]));
        run_checked(self.cargo(name).arg("test"));

        let messages = run_checked(self.cargo(name).args(["build", "--message-format", "json"]));
        let messages: Vec<Value> =
            messages.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        if let Some(warning) = messages.iter().find(|message| message["reason"] == "compiler-message") {
            panic!("the build of a new crate warns: {}", warning["message"]["rendered"]);
        }
        assert!(
            messages
                .iter()
                .any(|message| message["target"]["name"] == "rumormill_engine" && message["fresh"] == true),
            "`cargo build` after `cargo test` builds the simulator again"
        );

        let tree = run_checked(self.cargo(name).args(["tree", "--edges", "normal", "--package", name]));
        assert!(!tree.contains("rumormill-engine"), "the library depends on the simulator:\n{tree}");

        let tree = run_checked(self.cargo(name).args(["tree", "--workspace", "--prefix", "none"]));
        for package in ["icu_", "procfs", "rumormill-linux", "serde_json_path"] {
            assert!(!tree.lines().any(|line| line.starts_with(package)), "it builds {package}:\n{tree}");
        }

        run_checked(self.cargo(name).args(["run", "--", "run", "storm.json"]));
    }

    /// Follows the [`REMEDY`], and builds the crate's program.
    fn build_with_all_commands(&self, name: &str) {
        let path = self.path.join(name).join("Cargo.toml");
        let manifest = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, manifest.replace(r#"cli", default-features = false"#, r#"cli""#)).unwrap();
        run_checked(self.cargo(name).arg("build"));
    }
}

#[test]
fn the_template_works_and_has_the_same_digests_without_the_optimiser() {
    if skip_without(&["cargo", "rustfmt"]) {
        return;
    }

    let folder = SharedFolder::lock();
    folder.assert_crate_works("my-node", &[]);

    let unoptimised = folder.target().join("debug/my-node");
    let scenarios = run_checked(fixed_command("find").args(["scenarios", "-name", "*.json"]));
    assert!(scenarios.lines().count() > 5, "{scenarios}");
    for scenario in scenarios.lines() {
        assert_same_digest(&unoptimised, &["run", scenario]);
    }

    assert_help_names_the_remedy(&unoptimised);
    assert_errors_name_the_remedy(&unoptimised);
}

#[test]
fn the_template_gets_all_commands_by_following_the_advice() {
    if skip_without(&["cargo", "python3", TRACING]) {
        return;
    }

    let folder = SharedFolder::lock();
    folder.write_crate("my-node", &[]);
    folder.build_with_all_commands("my-node");

    let unoptimised = folder.target().join("debug/my-node");
    assert!(!run_checked(fixed_command(&unoptimised).arg("--help")).contains(REMEDY));

    // Here each build also runs inside the simulation, as the HTTP client.
    assert_same_digest(
        &unoptimised,
        &["test", "--system", "examples/template/system", "--start-date", "2030-01-01"],
    );
}

#[test]
fn the_template_for_consensus_works() {
    if !skip_without(&["cargo", "rustfmt"]) {
        SharedFolder::lock().assert_crate_works("my-register", &["--example", "consensus"]);
    }
}

#[test]
fn the_template_for_files_works() {
    if !skip_without(&["cargo", "rustfmt"]) {
        SharedFolder::lock().assert_crate_works("my-store", &["--example", "files"]);
    }
}

fn assert_help_names_the_remedy(own_program: &Path) {
    for line in ["--help", "hunt -h", "test --help"] {
        let page = run_checked(fixed_command(own_program).args(line.split(' ')));
        assert!(page.contains(REMEDY), "{page}");
        assert!(!page.contains("--bin <PROGRAM>") && !page.contains("  exercise"), "{page}");
    }

    let page = run_checked(fixed_command(own_program).args(["run", "--help"]));
    assert!(page.contains("--start-date <DATE>"), "{page}");
}

fn assert_errors_name_the_remedy(own_program: &Path) {
    let workspace = Workspace::with("rumormill.toml", "");
    for (line, source) in [
        ("test -w broadcast --bin ./node.py", "--bin:"),
        ("run quickstart --bin ./node.py --virtual", "--bin:"),
        ("test -w lin-kv --server ./server --client ./client", "--client:"),
        ("test --system rumormill.toml", "--system:"),
        ("hunt", "rumormill.toml:"),
        ("check rumormill.toml", "rumormill.toml:"),
        ("run quickstart --exec n1@1s ls", "--exec:"),
        ("exercise ./node.py", "exercise:"),
    ] {
        let output = workspace.shell(&format!("'{}' {line}", own_program.display()));
        assert_says(&output, 64, &[source, REMEDY]);
    }
}

fn assert_same_digest(own_program: &Path, arguments: &[&str]) {
    assert_eq!(read_digest(program(), arguments), read_digest(own_program, arguments), "{arguments:?}");
}

fn read_digest(program: &Path, arguments: &[&str]) -> String {
    let report = run_checked(fixed_command(program).args(arguments).arg("--json"));
    serde_json::from_str::<Value>(&report).unwrap()["digest"].as_str().unwrap().to_owned()
}
