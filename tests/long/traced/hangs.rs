//! What a report says about a node that has stopped answering, and commands on a node with `run --exec`.

use expect_test::expect;
use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, root, skip_without};

const SET_SERVER: &str = "python3 -S set_server.py server";

/// Returns a workspace with the servers and a scenario in which n0 gets three additions, or `None` if the
/// test is skipped.
fn workspace(tool: &str, nodes: u32, faults: &[Value]) -> Option<Workspace> {
    if skip_without(&["python3", tool, TRACING]) {
        return None;
    }

    let add = |element| json!({ "at": format!("{element}00ms"), "node": "n0", "request": { "type": "add", "element": element } });
    let scenario = json!({
        "name": "hang", "nodes": nodes, "workload": { "g-set": { "time_limit": "2s" } }, "settle": "100ms",
        "operations": ([1, 2, 3].map(add)), "faults": faults,
    });
    let workspace = Workspace::with("scenario.json", scenario.to_string());
    let fixtures = root().join("tests/fixtures");
    workspace.shell(&format!(
        "cd \"{}\" && cp hangs/*.* hangs/go/* set_server.py quick_json.py \"$OLDPWD\"",
        fixtures.display()
    ));
    Some(workspace)
}

fn run(workspace: &Workspace, server: &str, options: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" run scenario.json --server '{server}' --client 'python3 -S set_server.py client' {options}"))
}

/// Returns the row `hang` in one line, without its counts and times.
#[track_caller]
fn read_hang(output: &CommandOutput) -> String {
    let lines = output.stdout.lines().skip_while(|line| !line.starts_with("  hang "));
    let row: Vec<_> =
        lines.take_while(|line| !line.contains("--exec") && !line.starts_with("  warning")).collect();
    assert!(output.code == 1 && (1..=3).contains(&row.len()), "{output:?}");
    let words = row.into_iter().flat_map(str::split_whitespace).skip(1);
    words.map(|word| if word.parse::<f64>().is_ok() { "N" } else { word }).collect::<Vec<_>>().join(" ")
}

/// Runs the command that a report offers.
#[track_caller]
fn take_offer(workspace: &Workspace, report: &CommandOutput) -> CommandOutput {
    workspace.shell(report.row(if report.stdout.contains("\n  stacks ") { "stacks" } else { "look" }))
}

#[test]
fn a_hang_in_python_names_the_peer_and_offers_the_stacks() {
    let Some(workspace) = workspace("python3", 2, &[]) else { return };
    let server = "python3 -S silent_peer.py";
    let report = run(&workspace, server, "-- unused");
    expect!["n0 hangs since `add 2` at N s: N thread waiting for a reply from n1:7000; N threads waiting for a lock or a condition since N s; ..."].assert_eq(&read_hang(&report));
    let stacks = take_offer(&workspace, &report);
    assert!(stacks.stderr.contains("silent_peer.py\", line 19 in serve"), "{stacks:?}");
}

#[test]
fn a_hang_in_go_names_the_goroutines_and_offers_the_stacks() {
    let Some(workspace) = workspace("go", 1, &[]) else { return };
    workspace.shell("CGO_ENABLED=0 go build -o server leaked_lock.go");
    let report = run(&workspace, "./server", "");
    expect!["n0 hangs since `add 2` at N s: N goroutines in serve waiting for a lock"]
        .assert_eq(&read_hang(&report));
    let diagram = report.stdout.split("\n\n").nth(1).unwrap();
    assert!(diagram.contains("in serve waiting for a lock since 0.200 s"), "{diagram}");
    let stacks = take_offer(&workspace, &report);
    assert!(stacks.stderr.contains("main.serve("), "{stacks:?}");
}

#[test]
fn a_command_sees_the_files_of_its_moment_whether_its_node_is_up_or_not() {
    let fault = |at, kind: &str| json!({ "at": at, "for": "300ms", "fault": { kind: ["n0"] } });
    let faults = [fault("1s", "pause"), fault("1400ms", "crash"), fault("1800ms", "wipe")];
    let Some(workspace) = workspace("python3", 1, &faults) else { return };
    for (time, content, is_up) in [
        ("50ms", "", true),
        ("900ms", "1\n2\n3\n", true),
        ("1.1s", "1\n2\n3\n", false),
        ("1.5s", "1\n2\n3\n", false),
    ] {
        let output = run(&workspace, SET_SERVER, &format!("--exec n0@{time} 'cat $RUMORMILL_DATA/set'"));
        assert_eq!((output.code, &*output.stdout), (0, content), "{output:?}");
        assert_eq!(output.stderr.contains("only the files"), !is_up, "{output:?}");
    }
}

#[test]
fn a_command_reaches_other_nodes_and_keeps_its_streams_apart() {
    let Some(workspace) = workspace("python3", 2, &[]) else { return };
    let command =
        r#"echo "{\"type\": \"read\"}" | python3 -S set_server.py client; printf end; echo oops >&2; exit 3"#;
    let output = run(&workspace, SET_SERVER, &format!("--exec n1@1s '{command}'"));
    assert!(
        output.code == 1 && output.stdout.contains('3') && output.stdout.ends_with("}\nend"),
        "{output:?}"
    );

    expect![[r#"
        starting
        oops
        note: at 1.00 s on n1, the command exited with status 3. The run stops there, without a verdict
    "#]]
    .assert_eq(&output.stderr);
}

#[test]
fn a_command_on_the_node_of_a_program_sees_its_disk_and_changes_no_real_file() {
    let Some(workspace) = crate::traced::program_disks::workspace() else { return };
    let options = "--disk --exec n0@1s 'cat $RUMORMILL_DATA/note && touch stray'";
    let command = crate::traced::program_disks::script_command(
        &workspace,
        "echo hello > $RUMORMILL_DATA/note",
        &[],
        options,
    );

    let output = workspace.shell(&command);
    assert_eq!((output.code, &*output.stdout), (0, "hello\n"), "{output:?}");
    assert!(!workspace.path("stray").exists());
}

#[test]
fn a_wrong_moment_is_explained() {
    let errors = ["n0", "n99@1s", "n0@soon", "n0@1s"].map(|moment| {
        let output = Workspace::new().shell(&format!("\"$RUMORMILL\" run quickstart --exec {moment} true"));
        assert_eq!(output.code, 64, "{output:?}");
        output.stderr
    });
    expect![[r#"
        error: --exec n0: write NODE@TIME, such as n1@4.2s
        error: --exec n99@1s: the run has no node n99; it has n0, n1, n2, n3, ... (25 nodes)
        error: --exec n0@soon: `soon` is not a length of time; write a number and a unit, such as "250ms", "1.5s" or "2min"
        error: --exec needs nodes with simulated disks: a system file, --client, or --bin --virtual --disk
    "#]].assert_eq(&errors.concat());
}
