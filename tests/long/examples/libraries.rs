//! The example nodes around consensus libraries.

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
