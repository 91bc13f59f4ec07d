//! The long tests: traced programs, searches, the manual, the examples, and processes in real time.
//! CONTRIBUTING.md says how to run them.
//!
//! The gate runs most of them, and plain `cargo test` does not.
//! Each of their features except real time also has a quick test in `tests/it/`.
#![cfg(unix)]
#![allow(
    clippy::unwrap_used,
    clippy::disallowed_methods,
    clippy::print_stderr,
    clippy::print_stdout,
    reason = "a test may stop at what it did not expect, look at its environment and say what it sees"
)]
#![cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    allow(unused, reason = "the tests of traced programs are left out")
)]

mod broken_clusters;
mod broken_stores;
mod commands;
#[path = "../fixtures/sabotage/nodes.rs"]
mod correct_nodes;
mod examples;
mod manual;
mod planted;
mod real_time;
#[path = "../fixtures/sabotage/mod.rs"]
mod sabotage;
mod searches;
mod seed_search;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod traced;
