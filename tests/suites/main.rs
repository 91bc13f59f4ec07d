//! Whole suites of right and broken nodes, for rules that `tests/it/` or a unit test tries once.
//!
//! The simulator is compiled again for each type of node, so plain `cargo test` leaves them out. The gate
//! runs them: `cargo test --profile long --test suites`.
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

mod bridge;
mod budgets;
mod channel;
mod diagrams;
mod excuses;
mod explored_failures;
mod followers;
#[cfg(unix)]
mod growth;
mod key_counts;
mod lasting_defects;
mod laws;
mod liars;
mod libraries;
mod load;
mod one_search;
mod patience;
mod pipeline;
mod races;
mod released_files;
mod replicas;
mod replicated_log;
mod shrink;
mod variety;
