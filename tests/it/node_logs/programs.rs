//! The stderr of programs on the timeline: traced, forked, in lockstep and with sockets.

use expect_test::expect;
use support::{CommandOutput, ROOT, TRACING, Workspace, skip_without};

use super::{ALL_OPTIONS, scenario};

const NODE: &str = "tests/fixtures/talking_node.py";

/// Returns a folder with the scenario talk.json, or `None` if programs cannot be traced.
fn workspace(texts: &[&str]) -> Option<Workspace> {
    (!skip_without(&["python3", TRACING])).then(|| Workspace::with("talk.json", scenario(texts)))
}

/// Runs a command with the fixture as its nodes. `argument` is for the fixture.
fn run(workspace: &Workspace, command: &str, argument: &str) -> CommandOutput {
    workspace.shell(&format!(
        "exec \"$RUMORMILL\" {command} --virtual --bin python3 -- -B '{ROOT}/{NODE}' {argument}"
    ))
}

/// Returns the lines of a transcript that have one of these kinds.
fn events(output: &CommandOutput, kinds: &[&str]) -> String {
    let has_kind =
        |line: &&str| kinds.iter().any(|kind| line.split("  ").any(|column| column.trim() == *kind));
    output.stdout.split_inclusive('\n').filter(has_kind).map(str::trim_start).collect()
}

#[test]
#[ignore = "slow without the optimiser"]
fn lines_have_the_time_at_which_they_were_written() {
    let Some(workspace) = workspace(&["sleep", "child", "odd", "exit"]) else { return };
    let output = run(&workspace, "replay talk.json --node n1", "");
    let lines = events(&output, &["start", "request", "log", "ok"]);
    expect![[r#"
        0.000000s  n1            start         incarnation 0
        0.000000s  n1            log           starts
        0.000000s  n1            log           ready
        1.000000s  c0 -> n1      request
        1.000000s  n1            log           got sleep
        1.250052s  n1            log           awake
        1.250052s  n1 -> c0      ok            echo_ok "sleep"
        2.000000s  c0 -> n1      request
        2.000000s  n1            log           got child
        2.000000s  n1            log           from a child
        2.000000s  n1 -> c0      ok            echo_ok "child"
        3.000000s  c0 -> n1      request
        3.000000s  n1            log           got odd
        3.000000s  n1            log           red    \xff\u{7}<b>;
        3.000000s  n1            log           no newline
        3.000000s  n1 -> c0      ok            echo_ok "odd"
        4.000000s  c0 -> n1      request
        4.000000s  n1            log           got exit
        4.000000s  n1            log           last words
    "#]]
    .assert_eq(&lines);

    run(&workspace, "run talk.json --trace trace.jsonl --logs logs", "");
    let stored = workspace.run(["replay", "trace.jsonl", "--node", "n1"]);
    assert_eq!(events(&stored, &["start", "request", "log", "ok"]), lines);
    let window = workspace.run(["replay", "trace.jsonl", "--from", "1.1s", "--until", "1.9s"]);
    assert!(events(&window, &["log"]).trim_end().ends_with("awake"), "{window:?}");

    let bytes = std::fs::read(workspace.path("logs/n1.log")).unwrap();
    assert!(
        bytes.ends_with(b"\x1b[31mred\x1b[0m\t\xff\x07<b>;\n\nno newlinegot exit\nlast words"),
        "{bytes:?}"
    );
}

#[test]
#[ignore = "slow without the optimiser"]
fn reading_the_logs_does_not_change_a_run() {
    let Some(workspace) = workspace(&["odd", "flood", "a"]) else { return };
    for (options, argument) in [("", ""), ("--sockets", ""), ("", "lockstep")] {
        let digest = |more: &str| {
            let report = run(&workspace, &format!("run talk.json --json {options} {more}"), argument).json();
            assert_eq!(report["verdict"], "pass");
            report["digest"].as_str().unwrap().to_owned()
        };
        let plain = digest("");
        assert_eq!(digest(&ALL_OPTIONS.join(" ")), plain, "{options} {argument}");
        assert_eq!(digest("--trace trace.jsonl"), plain, "{options} {argument}");
        assert_eq!(workspace.read("logs/n0.log"), "starts\nready\ngot a\n");

        let trace = workspace.read("trace.jsonl");
        assert!(
            trace.contains("[2001 lines left out]") && trace.contains("\"line 11999\""),
            "{options} {argument}"
        );
    }
}

/// Later seeds get forks of a template, or lockstep processes that have served before.
#[test]
#[ignore = "slow without the optimiser"]
fn every_seed_has_the_lines_of_the_startup() {
    let Some(workspace) = workspace(&["a"]) else { return };
    for argument in ["", "lockstep"] {
        run(&workspace, "sweep talk.json --seeds 0..3 --jobs 1 --logs logs", argument);
        for seed in 0..3 {
            let timeline = workspace.read(&format!("logs/seed-{seed}/timeline.txt"));
            let of_run = "0.000s n0: starts\n0.000s n0: ready\n0.000s n1: starts\n0.000s n1: ready\n1.000s n1: got a\n";
            assert!(timeline.starts_with(of_run), "{argument} {seed}: {timeline}");
        }
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn runs_that_log_differently_are_the_same_run() {
    let Some(workspace) = workspace(&["count"]) else { return };
    let output = run(&workspace, "run talk.json --check-determinism --trace trace.jsonl --real-files", "");
    assert!(output.code == 0 && workspace.read("trace.jsonl").contains("\"run 1\""), "{output:?}");
    let output = run(&workspace, "replay talk.json --against trace.jsonl --real-files", "");
    assert!(output.code == 0 && workspace.read("runs").len() > 2, "{output:?}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn searches_log_only_the_run_that_they_report() {
    let Some(workspace) = workspace(&["a", "wrong"]) else { return };
    for command in ["shrink talk.json", "why talk.json --samples 1 --grid 1", "explore talk.json"] {
        let output = run(&workspace, &format!("{command} --log-stderr"), "");
        assert_eq!(output.stderr.matches(": got wrong\n").count(), 1, "{output:?}");
        assert_eq!(output.stderr.contains(": got a\n"), !command.starts_with("shrink"), "{output:?}");
    }
}
