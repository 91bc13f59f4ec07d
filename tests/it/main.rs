//! Integration tests of the library and the program. Each module covers one feature.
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
mod by_hand;
#[cfg(unix)]
mod ci;
mod cli;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod client_programs;
mod convergence;
mod definitions;
mod determinism;
mod diagrams;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod differential;
mod digests;
mod disks;
mod epidemic;
mod evidence;
mod examples;
mod explore;
#[cfg(unix)]
mod fault_effects;
mod fault_tolerance;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod file_operations;
mod flood;
#[cfg(unix)]
mod foreign_texts;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod forked;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod forwarding;
#[cfg(unix)]
mod growth;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod hangs;
mod histories;
mod host;
mod hunt;
mod interrupted;
mod liars;
mod libraries;
mod live;
mod load;
mod logs;
mod many_seeds;
mod member_faults;
mod nemeses;
mod network;
mod node_logs;
mod own_node;
mod panic_hook;
mod pictures;
#[cfg(unix)]
mod printed_commands;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod private_files;
#[cfg(unix)]
mod process;
mod program;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod program_disks;
mod protocols;
mod races;
mod readme;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod recovery;
mod regions;
mod relay;
mod released_files;
#[cfg(target_os = "linux")]
mod released_surface;
mod replay;
mod replicas;
mod report_warnings;
#[cfg(unix)]
mod reports;
mod saved;
mod scenario;
mod scenarios;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod servers;
mod services;
#[cfg(unix)]
mod short_reports;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod shortages;
mod shrink;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod sockets;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod stalls;
mod stdio;
#[cfg(unix)]
mod stepped;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod stops;
mod support;
mod sweep;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod system_files;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod tested_program;
#[cfg(unix)]
mod threads;
mod tidy;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod virtual_time;
mod why;
mod wording;
