//! Ctrl-C and SIGTERM: long commands exit with 130 and print what they have.
//! (Stored sweeps: `tests/suites/sweep/interrupted.rs`.)
#![cfg(target_os = "linux")]

use std::io::{BufRead as _, BufReader, Read as _};
use std::process::{Child, Output, Stdio};
use std::time::Duration;

use rustix::process::Signal;
use serde_json::Value;
use support::{TRACING, Workspace, fixed_command, program, send_signal, skip_without};

/// A run that takes minutes.
const LONG: [&str; 3] = ["thousand-nodes", "--set", "workload.broadcast.time_limit=10000s"];

/// Starts the program, and waits until it handles signals.
fn start<'a>(workspace: &Workspace, args: impl IntoIterator<Item = &'a str>) -> Child {
    let mut command = fixed_command(program());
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

/// Waits until a process has used half a second of CPU time, which suffices for dozens of short runs however
/// busy the machine is.
fn wait_for_work(child: &Child) {
    const TICKS: u64 = 50;
    loop {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", child.id())).unwrap();
        // After the name come the state, ten other fields, and the time in user mode.
        let fields: Vec<&str> = stat.rsplit_once(") ").unwrap().1.split(' ').collect();
        assert_ne!(fields[0], "Z", "it ended before it could be interrupted");
        if fields[11].parse::<u64>().unwrap() >= TICKS {
            return;
        }

        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Sends a signal, and returns stdout and stderr.
fn interrupt(child: Child, signal: Signal) -> (String, String) {
    send_signal(&child, signal);
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    let out = String::from_utf8(stdout).unwrap();
    let stderr = String::from_utf8(stderr).unwrap();
    assert_eq!(status.code(), Some(130), "{out}{stderr}");

    // A hunt that is not optimised begins with a note, and each hunt prints what it finds.
    let is_error = |line: &&str| !line.starts_with("note: ") && !line.starts_with("found in seed ");
    let first = stderr.lines().find(is_error).unwrap_or_default();
    assert!(first.starts_with("interrupted"), "{stderr}");
    (out, stderr)
}

#[test]
fn completed_seeds_are_counted_and_the_first_failure_is_saved() {
    let workspace = Workspace::new();
    let hopeless =
        "test -w broadcast --time-limit 5 --loss 0.5 --set protocol.gossip.anti_entropy=null --shrink";
    let child = start(&workspace, hopeless.split(' ').chain(["--seeds", "0..100000000"]));
    wait_for_work(&child);

    let (out, stderr) = interrupt(child, Signal::INT);
    let counts: Vec<u64> = stderr.split(' ').filter_map(|word| word.parse().ok()).collect();
    assert!(stderr.ends_with(" failed\n") && counts.len() == 3 && counts[1] == 100_000_000, "{stderr}");
    assert!(out.starts_with(&format!("FAIL  {} of {} seed", counts[2], counts[0])), "{out}{stderr}");
    assert_eq!(std::fs::read_dir(workspace.path("failures")).unwrap().count(), 1);
}

#[test]
#[ignore = "a busy machine changes its result"]
fn a_signal_that_arrives_twice_counts_once() {
    let workspace = Workspace::new();
    let child = start(&workspace, ["sweep", "quickstart", "--seeds", "0..100000000", "--out", "kept"]);
    wait_for_work(&child);

    // As `timeout` does: to the process and to its group.
    send_signal(&child, Signal::TERM);
    send_signal(&child, Signal::TERM);
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    let out = String::from_utf8(stdout).unwrap();
    let stderr = String::from_utf8(stderr).unwrap();
    assert_eq!(status.code(), Some(130), "{out}{stderr}");
    assert!(
        stderr.contains("interrupted") && stderr.contains("are stored in kept") && out.contains("seeds"),
        "{out}{stderr}"
    );
}

#[test]
fn an_interrupted_sweep_without_a_folder_prints_partial_results() {
    let workspace = Workspace::new();
    let child =
        start(&workspace, ["sweep", "quickstart", "--seeds", "0..1000000", "--jobs", "2", "--verbose"]);
    wait_for_work(&child);
    let (out, stderr) = interrupt(child, Signal::INT);
    assert!(out.starts_with("UNKNOWN  The sweep is not complete: "), "{out}");
    assert!(stderr.contains("of 1000000 runs; with --out DIR they would be stored"), "{stderr}");
}

#[test]
fn an_interrupted_run_is_not_judged_but_keeps_its_trace() {
    for command in
        [&["run"][..], &["test", "-w", "broadcast", "--node-count", "1000", "--time-limit", "10000"]]
    {
        let workspace = Workspace::new();
        let scenario = if command[0] == "run" { &LONG[..] } else { &[] };
        let args = command.iter().chain(scenario).chain(&["--trace", "t.jsonl"]).copied();
        let mut child = start(&workspace, args);
        let has_events = |file: std::io::Result<std::fs::DirEntry>| {
            file.and_then(|file| file.metadata()).is_ok_and(|file| file.len() > 1 << 16)
        };

        while !std::fs::read_dir(workspace.path("")).unwrap().any(has_events) {
            assert!(child.try_wait().unwrap().is_none(), "it ended before it could be interrupted");
            std::thread::sleep(Duration::from_millis(2));
        }

        let (out, stderr) = interrupt(child, Signal::TERM);
        assert!(
            out.is_empty() && stderr.contains("nothing can be judged; the events until then are in t.jsonl"),
            "{stderr}"
        );

        let trace = workspace.read("t.jsonl");
        assert!(trace.ends_with('\n'));
        assert!(trace.lines().all(|line| serde_json::from_str::<Value>(line).is_ok()), "whole lines");
        assert_eq!(std::fs::read_dir(workspace.path("")).unwrap().count(), 1, "nothing else is left");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn an_interrupted_test_names_the_message_that_programs_pass_around() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.py", include_str!("../fixtures/answers_errors.py"));
    for seeds in ["--seed 0", "--seeds 0..2"] {
        let test = format!(
            "test -w echo --node-count 2 --rate 5 --time-limit 600 --timeout 600 {seeds} --log-stderr --virtual \
             --bin python3 -- -S node.py"
        );
        let mut child = start(&workspace, test.split(' '));
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
        assert!(lines.any(|line| line.contains("busy")));

        send_signal(&child, Signal::INT);
        let rest: String = lines.collect();
        assert!(child.wait().unwrap().code() == Some(130) && rest.contains("mostly `error`"), "{rest}");
    }
}

#[test]
fn an_interrupted_transcript_has_complete_lines() {
    let workspace = Workspace::new();
    let mut child = start(&workspace, ["replay"].into_iter().chain(LONG));
    child.stdout.as_mut().unwrap().read_exact(&mut [0; 100]).unwrap();
    let (out, stderr) = interrupt(child, Signal::INT);
    assert!(stderr.contains("nothing can be judged"), "{stderr}");
    assert!(out.ends_with('\n'));
}

#[test]
fn partial_results_are_printed() {
    for (line, expected) in [
        ("why lossy-without-repair --samples 5000000", "the decisive one was not found"),
        ("spread -n 300 -k 3 -r 10 --trials 100000000000", " of 100000000000 trials were run"),
    ] {
        let child = start(&Workspace::new(), line.split(' '));
        wait_for_work(&child);
        let (out, stderr) = interrupt(child, Signal::INT);
        assert!(stderr.contains(expected) && !out.is_empty(), "{line}: {out}{stderr}");
    }
}

#[test]
fn a_signal_abandons_a_seed_that_would_take_minutes() {
    let line = "test -w broadcast --node-count 1000 --time-limit 10000 --seeds 0..9 --jobs 1";
    let child = start(&Workspace::new(), line.split(' '));
    wait_for_work(&child);
    let (_, stderr) = interrupt(child, Signal::INT);
    assert!(stderr.contains(" 0 of 9 "), "{stderr}");
}

#[test]
fn a_second_signal_stops_it_at_once() {
    // Nothing reads the rest of the transcript, so the first signal cannot end the command.
    let mut child = start(&Workspace::new(), ["replay"].into_iter().chain(LONG));
    child.stdout.as_mut().unwrap().read_exact(&mut [0; 100]).unwrap();

    // Signals within half a second count as one.
    while child.try_wait().unwrap().is_none() {
        send_signal(&child, Signal::INT);
        std::thread::sleep(Duration::from_millis(200));
    }

    let output = child.wait_with_output().unwrap();
    assert_eq!((output.status.code(), output.stderr.len()), (Some(130), 0));
}

#[test]
fn an_interrupted_hunt_reports_and_saves_its_failures() {
    let workspace = Workspace::new();
    let mut child = start(
        &workspace,
        "hunt -w broadcast -p gossip:anti_entropy=null --node-count 3 --nemesis partition".split(' '),
    );

    let is_saved = |file: std::fs::DirEntry| file.path().extension().is_some_and(|it| it == "json");
    while !workspace.path("failures").read_dir().is_ok_and(|files| files.flatten().any(is_saved)) {
        assert!(child.try_wait().unwrap().is_none(), "it ended before it could be interrupted");
        std::thread::sleep(Duration::from_millis(2));
    }

    let (out, _) = interrupt(child, Signal::INT);
    assert!(out.starts_with("FAIL  1 failure in") && out.contains("not fully shrunk"), "{out}");
    assert_eq!(std::fs::read_dir(workspace.path("failures")).unwrap().count(), 1);
}
