//! The long suites: traced programs, whole systems, and processes in real time.
//! Run them with `cargo test --test long`.
//!
//! The gate always runs them, and plain `cargo test` does not.
//! Each of their features also has a quick test in `tests/it/`.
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

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod broken_systems;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod busy_jobs;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod campaigns;
mod ci;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod client_programs;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod diagram_truth;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod diagrams;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod differential;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod exercise;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod explore;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod file_operations;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod forked;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod forwarding;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod hangs;
mod host;
mod hunt;
mod hunt_plan;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod known_failures;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod machine;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod manual;
mod printed_commands;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod private_files;
mod process;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod program_disks;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod recovery;
mod seed_search;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod servers;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod shortages;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod sockets;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod spins;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod stalls;
mod stepped;
mod steps;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod stops;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod system_files;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod tested_program;
mod threads;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod virtual_time;
