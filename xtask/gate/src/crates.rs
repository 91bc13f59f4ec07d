//! Stages that build other crates against the library, as users do.

use std::path::Path;
use std::process::Command;

use super::{Outcome, background, built, files, output};
use crate::root;

/// Tests two example nodes.
/// They use rumormill without its default features, so this also finds code that is then unused.
pub(super) fn test_libraries() -> Outcome {
    let mut cargo = background("cargo");
    cargo.args(["test", "--locked", "--manifest-path", "examples/libraries/Cargo.toml"]);
    cargo.args(["--target-dir", "target/libraries", "-p", "raft-node", "-p", "omnipaxos-node"]);
    output(cargo.env("RUSTFLAGS", "-D warnings"))
}

/// Writes, checks and tests both templates.
pub(super) fn test_new_crates() -> Outcome {
    let folder = root().join("target/new-crates");
    std::fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let mut printed = String::new();
    for (name, options) in [("my-node", &[][..]), ("my-register", &["--example", "consensus"])] {
        // The folder `target` stays, because the test of the Rust tutorial has built the simulator in it.
        _ = std::fs::remove_dir_all(folder.join(name));
        output(
            background(built("rumormill")).current_dir(&folder).args(["new", "--crate", name]).args(options),
        )?;
        let package = folder.join(name);
        output(cargo_in(&package).args(["fmt", "--all", "--check"]))?;
        printed += &output(cargo_in(&package).arg("test"))?;
        check_simulator_is_shared(&package)?;
        output(cargo_in(&package).args(["run", "--", "run", "storm.json"]))?;
    }
    Ok(printed + &compare_digests(&folder.join("target/debug/my-node"))?)
}

fn cargo_in(package: &Path) -> Command {
    let mut cargo = background("cargo");
    cargo.current_dir(package).env("CARGO_TARGET_DIR", "../target").env("CARGO_INCREMENTAL", "0");
    // No optimiser and no checks: this is quick to build, and differs most from the program of the tests.
    for (setting, value) in
        [("OPT_LEVEL", "0"), ("DEBUG", "0"), ("DEBUG_ASSERTIONS", "false"), ("OVERFLOW_CHECKS", "false")]
    {
        cargo.env(format!("CARGO_PROFILE_DEV_{setting}"), value);
    }
    cargo
}

/// Checks that the program of a new crate reuses the simulator that its tests have built, and that its
/// library has none.
fn check_simulator_is_shared(package: &Path) -> Result<(), String> {
    let messages = output(cargo_in(package).args(["build", "--message-format", "json"]))?;
    let mut messages =
        messages.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    if !messages.any(|message| message["target"]["name"] == "rumormill_core" && message["fresh"] == true) {
        return Err(format!(
            "{}: `cargo build` after `cargo test` builds the simulator again",
            package.display()
        ));
    }

    let library = package.file_name().unwrap_or_default();
    if output(cargo_in(package).args(["tree", "--edges", "normal", "--package"]).arg(library))?
        .contains("rumormill-core")
    {
        return Err(format!("{}: the library depends on the simulator", package.display()));
    }
    Ok(())
}

/// Checks that another build of the program gives the same digest for each scenario.
fn compare_digests(other: &Path) -> Outcome {
    let scenarios = files(&["scenarios/*.json"])?;
    let mut commands = Vec::from_iter(scenarios.iter().map(|scenario| vec!["run", scenario]));
    // Here each build also runs inside the simulation, as the HTTP client.
    commands.push(vec!["test", "--system", "template/system", "--start-date", "2030-01-01"]);
    for arguments in &commands {
        let ours = digest(&built("rumormill"), arguments)?;
        let theirs = digest(other, arguments)?;
        if ours != theirs {
            return Err(format!(
                "{arguments:?}: the digest is {ours} with the optimiser, and {theirs} without it"
            ));
        }
    }
    Ok(format!("{} scenarios and one system have the same digest in both builds\n", scenarios.len()))
}

fn digest(program: &Path, arguments: &[&str]) -> Outcome {
    let report = output(background(program).args(arguments).arg("--json"))?;
    let report: serde_json::Value =
        serde_json::from_str(&report).map_err(|error| format!("{arguments:?}: {error}"))?;
    report["digest"]
        .as_str()
        .map(str::to_owned)
        .ok_or_else(|| format!("{arguments:?}: the report has no digest"))
}
