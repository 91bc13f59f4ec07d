//! Further cases of the features that `tests/it/` or a unit test tries once.
//!
//! They run many commands, or have many types of nodes, for each of which the simulator is compiled again. So
//! plain `cargo test` leaves them out. The gate runs them: `cargo test --profile long --test suites`.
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
mod definitions;
mod determinism;
mod diagrams;
mod excuses;
mod explored_failures;
mod findings;
#[path = "../fixtures/first_tries.rs"]
mod first_tries;
mod followers;
#[cfg(unix)]
mod growth;
mod invariant_history;
mod key_counts;
mod lasting_defects;
mod laws;
mod liars;
mod libraries;
mod load;
mod missing_durable;
mod one_search;
mod patience;
mod pipeline;
mod protocols;
mod races;
mod released_files;
mod replicas;
mod replicated_log;
#[cfg(unix)]
mod reports;
mod shrink;
mod snapshots;
mod sweep;
mod test_defaults;
mod unknown_runs;
mod variety;
mod walks;
