//! Runs clippy on the libraries with the features that users choose. The other stages build them with all
//! features, so they see neither code that is unused without one, nor code that replaces one.

use super::{Outcome, command};

/// The arguments that select each build.
///
/// A check of the engine takes long, so the list leaves out what tests build anyway, and without warnings:
/// `commands` in the tests of new crates, and `proptest` in `examples/libraries`.
const BUILDS: [&str; 4] = [
    // What a node ships with.
    "--package rumormill-node",
    "--package rumormill --no-default-features",
    // The test of a CRDT.
    "--package rumormill --no-default-features --features replicas",
    // The package of steps without `proptest`, as hosts build it.
    "--package rumormill --no-default-features --features simulator",
];

pub(super) fn check_builds() -> Outcome {
    for build in BUILDS {
        // `-D warnings` in RUSTFLAGS would build all dependencies again.
        let line = format!("clippy --quiet --locked --lib {build}");
        let output =
            command("cargo").args(line.split(' ')).output().map_err(|error| format!("cargo: {error}"))?;
        if !output.status.success() || !output.stderr.is_empty() {
            return Err(format!("cargo {line}\n{}", String::from_utf8_lossy(&output.stderr)));
        }
    }
    Ok(String::new())
}
