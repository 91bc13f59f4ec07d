//! A sweep that was killed or interrupted, or whose last line is truncated, continues and stores the same
//! bytes.

use std::process::{Child, Output, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use rustix::process::Signal;
use support::{Workspace, choose_cases, fixed_command, send_signal};

use super::{run, sweep, workspace};

/// Long enough to be interrupted.
const LONG: &str =
    "sweep quickstart --seeds 0..200 --jobs 2 --set workload.broadcast.time_limit=12s --out kept --verbose";

fn start(workspace: &Workspace) -> Child {
    let mut command = fixed_command(support::program());
    command.args(LONG.split(' ')).current_dir(workspace.path(""));
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Returns the number of stored runs.
fn runs(workspace: &Workspace) -> usize {
    let lines =
        |name: &str| std::fs::read_to_string(workspace.path(name)).map(|text| text.matches('\n').count());
    lines("kept/runs.jsonl.part").or_else(|_| lines("kept/runs.jsonl")).unwrap_or(0)
}

/// Waits until more than `count` runs are stored.
fn wait_for_more_than(workspace: &Workspace, count: usize, child: &mut Child) {
    while runs(workspace) <= count {
        assert!(child.try_wait().unwrap().is_none(), "it ended before it could be interrupted");
        std::thread::sleep(Duration::from_millis(2));
    }
}

fn signal(child: Child, signal: Signal) -> Output {
    send_signal(&child, signal);
    child.wait_with_output().unwrap()
}

/// The stored runs and the output of the same sweep without an interruption.
static UNDISTURBED: LazyLock<(String, String)> = LazyLock::new(|| {
    let workspace = Workspace::new();
    let output = run(&workspace, LONG);
    (workspace.read("kept/runs.jsonl"), output.stdout)
});

#[test]
fn a_repeatedly_killed_sweep_stores_the_same_bytes() {
    let workspace = Workspace::new();
    let mut kept = 0;
    for _ in 0..3 {
        let mut child = start(&workspace);
        wait_for_more_than(&workspace, kept, &mut child);
        signal(child, Signal::KILL);
        let now = runs(&workspace);
        assert!(now > kept, "nothing finished is lost: {kept} runs were kept, and now {now} are");
        kept = now;
    }

    let output = run(&workspace, LONG);
    assert!(
        output.stderr.contains(&format!("kept: {kept} of 200 runs are stored; continuing")),
        "{output:?}"
    );

    assert_eq!((workspace.read("kept/runs.jsonl"), output.stdout), *UNDISTURBED);
    assert!(!workspace.path("kept/runs.jsonl.part").exists());
    let again = run(&workspace, LONG);
    assert!(again.stderr.contains("kept: all 200 runs are stored already"), "{again:?}");
}

#[test]
fn an_interrupted_sweep_prints_how_to_continue() {
    for name in [Signal::INT, Signal::TERM] {
        let workspace = Workspace::new();
        let mut child = start(&workspace);
        wait_for_more_than(&workspace, 3, &mut child);
        let output = signal(child, name);
        let stdout = String::from_utf8(output.stdout).unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(130), "{stdout}{stderr}");

        let kept = runs(&workspace);
        let expected = format!(
            "interrupted: {kept} of 200 runs are stored in kept; the same command continues after them"
        );
        assert!(stderr.contains(&expected), "{stderr}");

        let missing = format!("0..200; interrupted, {} of 200 runs missing", 200 - kept);
        assert!(stdout.starts_with("UNKNOWN  The sweep is not complete: ") && stdout.contains(&missing));
        assert!(stdout.contains(&format!("of {kept} runs failed")), "{stdout}");
        let output = run(&workspace, LONG);
        assert_eq!((workspace.read("kept/runs.jsonl"), output.stdout), *UNDISTURBED);
    }
}

#[test]
fn a_truncated_line_is_written_again() {
    let workspace = workspace();
    let words = "--seeds 0..12 --vary network.loss=0,0.3 --out kept";
    let whole = sweep(&workspace, words);
    let bytes = workspace.read("kept/runs.jsonl");
    let line = bytes.find('\n').unwrap() + 1;
    let garbage = |length: usize| [&bytes.as_bytes()[..length], &[0; 5000], b"\n{}\n"].concat();
    let mut found: Vec<Vec<u8>> =
        [0, 1, line - 1, line, line + 1, bytes.len() / 2, bytes.len() - 1, bytes.len()]
            .map(|length| bytes.as_bytes()[..length].to_vec())
            .to_vec();
    found.extend([garbage(line), garbage(bytes.len()), [bytes.as_bytes(), b"more"].concat()]);

    for part in choose_cases(4, found) {
        std::fs::rename(workspace.path("kept/runs.jsonl"), workspace.path("kept/runs.jsonl.part")).unwrap();
        workspace.write("kept/runs.jsonl.part", &part);
        let output = sweep(&workspace, words);
        assert_eq!((workspace.read("kept/runs.jsonl"), &output.stdout), (bytes.clone(), &whole.stdout));
        let ends_with_a_line =
            bytes.as_bytes().starts_with(&part) && (part.is_empty() || part.ends_with(b"\n"));
        assert_eq!(output.stderr.contains("is incomplete"), !ends_with_a_line, "{output:?}");
    }
}

#[test]
fn two_sweeps_in_one_folder_do_not_mix() {
    let workspace = Workspace::new();
    let mut child = start(&workspace);
    wait_for_more_than(&workspace, 0, &mut child);
    let output = run(&workspace, LONG);
    assert!(
        output.code == 74 && output.stderr.contains("kept: another process is writing to this folder"),
        "{output:?}"
    );
    signal(child, Signal::KILL);
}
