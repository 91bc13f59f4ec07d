//! Integration tests of the simulator and the program. Each module covers one feature.
//!
//! These tests are quick. Cases that run many commands or have many types of nodes belong to `tests/suites/`,
//! and those that start many traced programs or run in real time to `tests/long/`. A test that calls code in
//! `src/` belongs to `tests/library/`.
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

mod advice;
mod ambient;
mod by_hand;
#[cfg(unix)]
mod captures;
mod cli;
mod convergence;
mod crdts;
mod data_folder;
mod digests;
mod disks;
mod epidemic;
mod evidence;
mod examples;
mod explore;
#[cfg(unix)]
mod fault_effects;
mod files;
mod first_panic;
mod flood;
#[cfg(unix)]
mod foreign_texts;
mod forgiven;
mod hints;
mod histories;
mod hosts;
mod interrupted;
mod invariants;
mod known_entries;
mod library_types;
mod live;
mod logs;
mod many_seeds;
mod member_faults;
mod models;
mod nemeses;
mod network;
mod node_logs;
mod node_states;
mod orders;
mod own_node;
mod panic_hook;
mod pictures;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod programs;
mod progress;
mod recorded_reads;
mod regions;
mod relay;
mod released_files;
mod replay;
mod report_warnings;
mod roles;
mod saved;
mod scenario;
mod services;
#[cfg(unix)]
mod short_reports;
mod single_messages;
mod stdio;
mod supervision;
mod user_files;
mod variation;
mod why;
