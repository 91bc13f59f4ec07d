//! The tests of the package, in one program. They use only simulated hosts and loopback.

#![cfg(can_simulate)]

mod aborts;
mod advice;
mod allocators;
mod behaviours;
mod causes;
mod claims;
mod clocks;
mod closed_connections;
mod costs;
mod crowds;
mod deadlocks;
mod delivery;
mod digests;
mod disk_errors;
mod doubts;
#[path = "../../../tests/emulator/mod.rs"]
mod emulator;
mod ended_processes;
mod errors;
mod excuses;
mod failing_reads;
mod file_calls;
mod files;
mod guide;
mod identity;
mod interfaces;
mod leaders;
mod leftovers;
mod limits;
mod linux;
mod omissions;
mod one_kind;
mod one_machine;
mod outages;
mod outside_threads;
mod panics;
mod path_functions;
mod races;
mod random_numbers;
mod real_changes;
mod real_files;
mod refusals;
mod register_log;
mod remedies;
mod replays;
mod reports;
mod retests;
mod sabotage;
mod scripts;
mod slow_tests;
mod sockets;
mod std_files;
mod store;
mod syncs;
mod thread_ends;
mod thread_races;
mod thread_refusals;
mod threads;
mod tutorial;
mod updates;
mod upgrades;
mod variables;
mod wipes;

use std::io::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use rumormill_hosts::probes::{limit_shrinking, run_calmly};
use rumormill_hosts::{Budget, Result, Sim, Test};
use tokio::net::{TcpListener, UdpSocket};

const SECOND: Duration = Duration::from_secs(1);

/// Returns what it gets on port 7, by TCP and by UDP.
async fn echo() -> Result {
    let socket = UdpSocket::bind("0.0.0.0:7").await?;
    tokio::spawn(async move {
        let mut buffer = [0; 100];
        while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
            _ = socket.send_to(&buffer[..length], from).await;
        }
    });

    let listener = TcpListener::bind("[::]:7").await?;
    loop {
        let (mut reader, mut writer) = listener.accept().await?.0.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
    }
}

/// Runs some code once on the host `app`, next to the host `echo`. Returns its failure or refusal, if any.
fn run_on_host(code: impl AsyncFn() -> Result + Copy + Send + Sync + 'static) -> Option<String> {
    run_calmly(Test::new("once", move |sim| {
        sim.host("echo", echo);
        sim.host("app", code).eventually(async |()| Ok(()));
    }))
}

/// Returns a budget of so many cases, or of ten times as many for a thorough test.
fn to_budget(case_count: u32) -> Budget {
    Budget::Cases(if test_size::is_thorough() { 10 * case_count } else { case_count })
}

/// Runs a whole test, and returns its message if it fails.
fn check(test: Test, case_count: u32) -> Option<String> {
    let result = catch_unwind(AssertUnwindSafe(|| test.seed(1).assert_pass_within(to_budget(case_count))));
    result.err()?.downcast().ok().map(|message| *message)
}

/// Returns a test that has no saved failures, and whose shrinking does not depend on the load of the machine.
fn new_test(name: &str, describe: impl Fn(&mut Sim) + Send + Sync + 'static) -> Test {
    _ = std::fs::remove_dir_all(format!("host-failures/{name}"));
    limit_shrinking(Test::new(name, describe), 300)
}

/// Returns whether this program was started by [`run_in_own_process`].
fn is_in_own_process() -> bool {
    std::env::var_os("OWN_PROCESS").is_some()
}

/// Runs the test with this full name in a further process, which has these variables.
fn run_in_own_process(name: &str, variables: &[(&str, &str)]) -> Output {
    let mut command = emulator::new_own_command();
    command.args(["--exact", name, "--nocapture"]).env("OWN_PROCESS", "1").envs(variables.iter().copied());
    command.output().expect("the program can start itself")
}

/// Returns whether a test must be skipped, because it lacks a program. With `RUMORMILL_NO_SKIP`, as in the
/// gate, it fails instead.
fn skip_without(program: &str) -> bool {
    if Command::new(program).arg("--version").output().is_ok() {
        return false;
    }

    let notice = format!("a test needs {program}. To run it, install that program, and add it to PATH.");
    assert!(std::env::var_os("RUMORMILL_NO_SKIP").is_none(), "RUMORMILL_NO_SKIP is set, and {notice}");
    _ = writeln!(std::io::stderr(), "skipped: {notice}");
    true
}

/// Returns the canonical path of an empty folder on the real disk.
fn create_real_folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).and_then(|()| folder.canonicalize()).expect("Cargo's folder is writable")
}

/// Returns whether reports can name functions. The scripts in `.ci/` say if a build strips or inlines them.
fn has_names() -> bool {
    std::env::var_os("WITHOUT_NAMES").is_none()
}

/// Asserts that a message has all these parts. One with `::` stands for the name of a function.
#[track_caller]
fn assert_says(message: Option<&str>, parts: &[&str]) {
    let message = message.unwrap_or("(a pass)");
    for part in parts.iter().filter(|part| has_names() || !part.contains("::")) {
        assert!(message.contains(part), "{part:?} is not in:\n{message}");
    }
}
