//! Checks that the libraries compile without warnings with the features that users choose. The other stages
//! build them with all features, so they see no code that is unused without one.

use super::{Outcome, command};

/// The arguments that select each build.
///
/// A check of the engine takes long, so the list leaves out what tests build anyway, and without warnings:
/// `commands` in the tests of new crates, and `proptest` alone in `examples/libraries`.
const BUILDS: [&str; 3] = [
    // What a node ships with.
    "--package rumormill-node",
    // What hosts and the property test of the README build.
    "--package rumormill-engine",
    // The tests of an existing crate.
    "--package rumormill --no-default-features",
];

pub(super) fn check_builds() -> Outcome {
    for build in BUILDS {
        // `-D warnings` in RUSTFLAGS would build all dependencies again.
        let line = format!("check --quiet --locked --lib {build}");
        let output =
            command("cargo").args(line.split(' ')).output().map_err(|error| format!("cargo: {error}"))?;
        if !output.status.success() || !output.stderr.is_empty() {
            return Err(format!("cargo {line}\n{}", String::from_utf8_lossy(&output.stderr)));
        }
    }
    Ok(String::new())
}
