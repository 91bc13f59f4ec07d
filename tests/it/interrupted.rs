//! Ctrl-C and SIGTERM: long commands exit with 130 and print what they have. (Sweeps: `sweep/interrupted.rs`.)
#![cfg(target_os = "linux")]

use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use assert_cmd::cargo::cargo_bin;
use serde_json::Value;

use crate::program::Workspace;

/// A run that takes minutes.
const LONG: [&str; 3] = ["thousand-nodes", "--set", "workload.broadcast.time_limit=10000s"];
/// Long enough that something happens. No test depends on it.
const A_MOMENT: Duration = Duration::from_millis(300);

/// Starts the program, and waits until it handles signals.
fn start<'a>(workspace: &Workspace, args: impl IntoIterator<Item = &'a str>) -> Child {
    let mut command = Command::new(cargo_bin!("rumormill"));
    command.args(args).current_dir(workspace.path("")).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    while !has_signal_handlers(child.id()) {
        assert!(child.try_wait().unwrap().is_none(), "it ended before it could be interrupted");
        std::thread::sleep(Duration::from_millis(2));
    }
    child
}

/// Returns whether a process catches SIGINT and SIGTERM.
fn has_signal_handlers(process: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
    let caught = caught.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or_default();
    [2, 15].iter().all(|signal| caught & (1 << (signal - 1)) != 0)
}

fn signal(child: &Child, name: &str) {
    assert!(Command::new("kill").args([name, &child.id().to_string()]).status().unwrap().success());
}

/// Sends a signal, and returns stdout and stderr.
fn interrupt(child: Child, name: &str) -> (String, String) {
    signal(&child, name);
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    let (out, stderr) = (String::from_utf8(stdout).unwrap(), String::from_utf8(stderr).unwrap());
    assert_eq!(status.code(), Some(130), "{out}{stderr}");
    assert!(stderr.starts_with("interrupted"), "{stderr}");
    (out, stderr)
}

#[test]
fn completed_seeds_are_counted_and_the_first_failure_is_saved() {
    let workspace = Workspace::new();
    let hopeless =
        "test -w broadcast --time-limit 5 --loss 0.5 --set protocol.gossip.anti_entropy=null --shrink";
    let child = start(&workspace, hopeless.split(' ').chain(["--seeds", "0..100000000"]));
    std::thread::sleep(A_MOMENT);
    let (out, stderr) = interrupt(child, "-INT");
    let counts: Vec<u64> = stderr.split(' ').filter_map(|word| word.parse().ok()).collect();
    assert!(stderr.ends_with(" failed\n") && counts.len() == 3 && counts[1] == 100_000_000, "{stderr}");
    // On a busy machine there may have been no time for a run.
    if counts[2] > 0 {
        assert!(out.starts_with(&format!("FAIL  {} of {} seed", counts[2], counts[0])), "{out}{stderr}");
        assert_eq!(std::fs::read_dir(workspace.path("failures")).unwrap().count(), 1);
    }
}

#[test]
fn a_signal_that_arrives_twice_counts_once() {
    let workspace = Workspace::new();
    let child = start(&workspace, ["sweep", "quickstart", "--seeds", "0..100000000", "--out", "kept"]);
    std::thread::sleep(A_MOMENT);
    // As `timeout` does: to the process and to its group.
    let process = child.id().to_string();
    assert!(Command::new("kill").args(["-TERM", &process, &process]).status().unwrap().success());
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    let (out, stderr) = (String::from_utf8(stdout).unwrap(), String::from_utf8(stderr).unwrap());
    assert_eq!(status.code(), Some(130), "{out}{stderr}");
    assert!(
        stderr.contains("interrupted") && stderr.contains("are stored in kept") && out.contains("seeds"),
        "{out}{stderr}"
    );
}

#[test]
fn an_interrupted_run_is_not_judged_but_keeps_its_trace() {
    for command in
        [&["run"][..], &["test", "-w", "broadcast", "--node-count", "1000", "--time-limit", "10000"]]
    {
        let workspace = Workspace::new();
        let scenario = if command[0] == "run" { &LONG[..] } else { &[] };
        let args = command.iter().chain(scenario).chain(&["--trace", "t.jsonl"]).copied();
        let child = start(&workspace, args);
        std::thread::sleep(A_MOMENT);
        let (out, stderr) = interrupt(child, "-TERM");
        assert!(
            out.is_empty() && stderr.contains("nothing can be judged; the events until then are in t.jsonl"),
            "{stderr}"
        );
        let trace = workspace.read("t.jsonl");
        assert!(trace.is_empty() || trace.ends_with('\n'));
        assert!(trace.lines().all(|line| serde_json::from_str::<Value>(line).is_ok()), "whole lines");
        assert_eq!(std::fs::read_dir(workspace.path("")).unwrap().count(), 1, "nothing else is left");
    }
}

#[test]
fn an_interrupted_transcript_has_complete_lines() {
    let workspace = Workspace::new();
    let child = start(&workspace, ["replay"].into_iter().chain(LONG));
    let (out, stderr) = interrupt(child, "-INT");
    assert!(stderr.contains("nothing can be judged"), "{stderr}");
    assert!(out.is_empty() || out.ends_with('\n'));
}

#[test]
fn partial_results_are_printed() {
    for (line, expected) in [
        ("why lossy-without-repair --samples 5000000", "the decisive one was not found"),
        ("spread -n 300 -k 3 -r 10 --trials 100000000000", " of 100000000000 trials were run"),
    ] {
        let child = start(&Workspace::new(), line.split(' '));
        std::thread::sleep(A_MOMENT);
        let (out, stderr) = interrupt(child, "-INT");
        assert!(stderr.contains(expected) || stderr.contains(", before "), "{line}: {stderr}");
        assert!(!out.is_empty() || stderr.contains(", before "), "{line}: {stderr}");
    }
}

#[test]
fn a_second_signal_stops_it_at_once() {
    // Seeds that have started are completed, which takes minutes here.
    let line = "test -w broadcast --node-count 1000 --time-limit 10000 --seeds 0..9 --jobs 1";
    let child = start(&Workspace::new(), line.split(' '));
    std::thread::sleep(A_MOMENT);
    signal(&child, "-INT");
    // Signals within half a second count as one.
    std::thread::sleep(4 * A_MOMENT);
    signal(&child, "-INT");
    let output = child.wait_with_output().unwrap();
    assert_eq!((output.status.code(), output.stdout.len()), (Some(130), 0));
}
