//! Integration tests that call code in `src/`: the registry, the parser of options, reports and sweeps.
//!
//! Each edit of `src/` compiles them again, so a test that needs only the engine or the program belongs to
//! `tests/it/`.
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

mod bank;
mod diagrams;
mod fault_tolerance;
mod final_answers;
mod generated_files;
mod graph_files;
#[cfg(unix)]
mod help_pages;
mod manual;
mod misspelt;
mod nulls;
mod registry;
mod scenarios;
mod stored_sweeps;
