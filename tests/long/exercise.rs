//! `exercise`: right solutions pass, whatever their style, and each wrong one is told its mistake and no other.

use crate::program::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

/// Judges tests/fixtures/student.py with these arguments. Returns `None` if this machine cannot.
fn judge(arguments: &str) -> Option<CommandOutput> {
    if skip_without(&["python3", TRACING]) {
        return None;
    }
    let workspace = Workspace::with_quick_json("student.py", include_str!("../fixtures/student.py"));
    let (options, flags) = arguments.split_once(" -- ").unwrap_or(("", arguments));
    Some(workspace.shell(&format!("\"$RUMORMILL\" exercise {options} python3 -S student.py {flags}")))
}

#[test]
fn right_solutions_pass_although_they_lose_values_and_know_no_topology() {
    for arguments in ["", "always-replies", "own-messages", "rounds", "-k 1 -- one"] {
        let Some(output) = judge(arguments) else { return };
        assert_says(&output, 0, &["The exercise is solved", "missed a node by chance"]);
    }
}

#[test]
fn each_wrong_solution_is_told_its_mistake() {
    for (flags, title, example) in [
        ("all", "more than K peers", "from a client, and sent it to n"),
        ("one", "fewer than K peers", "--fanout"),
        ("only-from-clients", "fewer than K peers", "sent it to no peer"),
        ("first", "fixed peers", "sent all of them to n1 and n2"),
        ("in-turn", "fixed peers", "only 7 of the 21 possible sets"),
        ("cycle", "fixed peers", "repeated its choices after every 21"),
        ("half", "more than K peers", "--fanout"),
        ("caches-read", "wrong read", "lacks"),
        ("with-replacement", "repeated peers", "random.sample"),
        ("itself", "sends to itself", "own id"),
        ("back", "sends to the sender", "`src`"),
        ("back own-messages", "sends to the sender", "`src`"),
        ("no-seen-set", "forwards twice", "Later it sent it again"),
        ("trusts-clients", "forwards twice", "Later it sent it again"),
        ("forgets", "wrong read", "lacks"),
        ("silent", "no response", "did not answer"),
        ("crashes", "ended", "ZeroDivisionError"),
    ] {
        let Some(output) = judge(flags) else { return };
        assert_says(&output, 1, &[&format!("FAIL {title} · gossip fanout"), example]);
    }
}

#[test]
fn a_solution_is_judged_in_real_time_too() {
    let Some(output) = judge("--real-time -- first") else { return };
    assert_says(&output, 1, &["fixed peers"]);
}

#[test]
fn a_program_that_does_nothing_does_not_pass() {
    if skip_without(&[TRACING]) {
        return;
    }
    let output = Workspace::new().run(["exercise", "sh", "--", "-c", "while read -r line; do :; done"]);
    assert_says(&output, 1, &["never answered init"]);
}

#[test]
fn a_bare_name_means_the_file_in_this_folder() {
    let output = Workspace::with("main.py", "#!/bin/sh\n").run(["exercise", "main.py"]);
    assert_says(&output, 74, &["./main.py", "executable"]);
}
