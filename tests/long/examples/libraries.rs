//! The example nodes around consensus libraries, and the package `rumormill-ambient`.

use support::{root, skip_without};

use crate::commands::{cargo_in, run_checked};

/// They use rumormill without its default features, so this also finds code that is then unused.
#[test]
fn the_nodes_around_libraries_pass_their_tests() {
    if skip_without(&["cargo"]) {
        return;
    }

    let mut cargo = cargo_in(&root());
    cargo.args(["test", "--locked", "--manifest-path", "examples/libraries/Cargo.toml"]);
    cargo.args([
        "--target-dir",
        "target/libraries",
        "-p",
        "raft-node",
        "-p",
        "omnipaxos-node",
        "-p",
        "raftbare-node",
        "-p",
        "lease",
    ]);

    run_checked(cargo.env("RUSTFLAGS", "-D warnings").env("PROPTEST_RNG_SEED", "1"));
}

/// The lints of the main workspace do not reach these packages.
#[test]
fn the_ambient_package_and_its_examples_are_formatted_and_have_no_lints() {
    if skip_without(&["cargo"]) {
        return;
    }
    for packages in [
        "--manifest-path ambient/Cargo.toml",
        "--manifest-path examples/libraries/Cargo.toml -p lease -p raftbare-node",
    ] {
        let options = "--all-targets --locked --target-dir target/ambient -- -D warnings";
        run_checked(cargo_in(&root()).args(["fmt", "--check"]).args(packages.split(' ')));
        run_checked(cargo_in(&root()).arg("clippy").args(packages.split(' ')).args(options.split(' ')));
    }
}
