//! Integration tests of the simulator and the program. Each module covers one feature.
//!
//! These tests are quick.
//! A suite that starts many traced programs, or runs in real time, belongs to `tests/long/`, and a test that
//! calls code in `src/` belongs to `tests/library/`.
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
mod bridge;
mod broken_clusters;
mod budgets;
mod by_hand;
#[cfg(unix)]
mod captures;
mod channel;
mod cli;
mod convergence;
mod crdts;
mod data_folder;
mod definitions;
mod determinism;
mod diagrams;
mod digests;
mod disks;
mod epidemic;
mod evidence;
mod examples;
mod excuses;
mod explore;
#[cfg(unix)]
mod fault_effects;
mod files;
mod findings;
mod first_panic;
#[path = "../fixtures/first_tries.rs"]
mod first_tries;
mod flood;
mod followers;
#[cfg(unix)]
mod foreign_texts;
mod forgiven;
#[cfg(unix)]
mod growth;
mod hints;
mod histories;
mod hosts;
mod interrupted;
mod invariant_history;
mod invariants;
mod key_counts;
mod known_entries;
mod lasting_defects;
mod laws;
mod liars;
mod libraries;
mod library_types;
mod live;
mod load;
mod logs;
mod many_seeds;
mod member_faults;
mod missing_durable;
mod models;
mod nemeses;
mod network;
mod node_logs;
mod node_states;
mod one_search;
mod own_node;
mod panic_hook;
mod patience;
mod pictures;
mod pipeline;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod programs;
mod progress;
mod protocols;
mod races;
mod recorded_reads;
mod regions;
mod relay;
mod released_files;
mod replay;
mod replicas;
mod replicated_log;
mod report_warnings;
#[cfg(unix)]
mod reports;
mod roles;
#[path = "../fixtures/sabotage/mod.rs"]
mod sabotage;
mod saved;
mod scenario;
mod services;
#[cfg(unix)]
mod short_reports;
mod shrink;
mod single_messages;
mod stdio;
mod supervision;
mod sweep;
mod test_defaults;
mod unknown_runs;
mod user_files;
mod variation;
mod variety;
mod walks;
mod why;
