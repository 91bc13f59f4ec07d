//! `exercise`: right solutions pass, whatever their style, and each wrong one is told its mistake and no
//! other.

use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

/// Judges tests/fixtures/student.py with these arguments. Returns `None` if this machine cannot.
fn judge(arguments: &str) -> Option<CommandOutput> {
    judge_program(include_str!("../../fixtures/student.py"), arguments)
}

fn judge_program(program: &str, arguments: &str) -> Option<CommandOutput> {
    if skip_without(&["python3", TRACING]) {
        return None;
    }
    let workspace = Workspace::with_quick_json("student.py", program);
    let (options, flags) = arguments.split_once(" -- ").unwrap_or(("", arguments));
    Some(workspace.shell(&format!("\"$RUMORMILL\" exercise {options} python3 -S student.py {flags}")))
}

#[test]
fn right_solutions_pass_although_they_lose_values_and_know_no_topology() {
    for arguments in ["", "always-replies", "own-messages", "rounds", "strict", "-k 1 -- one"] {
        let Some(output) = judge(arguments) else { return };
        assert_says(
            &output,
            0,
            &[
                "The exercise is solved",
                "missed a node by chance",
                "skipped The second exercise",
                "in place of",
            ],
        );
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
        ("unbounded", "ended", "sample 1"),
        ("needs-k-peers", "fewer than K peers", "2 nodes"),
        ("not-the-last", "a peer is never chosen", "never chose n7"),
        ("crashes", "ended", "ZeroDivisionError"),
    ] {
        let Some(output) = judge(flags) else { return };
        assert_says(&output, 1, &[&format!("FAIL {title} · gossip fanout"), example]);
    }
}

#[test]
fn rounds_and_batches_are_judged_by_their_draws() {
    for (flags, code, words) in [
        ("by-source", 0, "once, to 2 random peers"),
        ("filters", 0, "once, to 2 random peers"),
        ("avoids-all", 0, "once, to 2 random peers"),
        ("filters repeats", 0, "again in later rounds"),
        ("by-source fixed", 1, "FAIL fixed peers"),
        ("filters no-seen-set", 1, "forwards twice"),
    ] {
        let Some(output) = judge_program(include_str!("../../fixtures/student_rounds.py"), flags) else {
            return;
        };
        assert_says(&output, code, &[words]);
    }
}

#[test]
fn an_exercise_that_is_asked_for_is_not_skipped() {
    let Some(output) = judge("--only probability -- ") else { return };
    assert_says(&output, 1, &["FAIL no response · fanout probability · sample 1"]);
}

#[test]
fn a_handler_that_raises_is_told_from_a_missing_one() {
    let program = r#"
import json, sys
handlers = {name: lambda: math.e for name in sys.argv[1:]}
handlers["init"] = lambda: {"type": "init_ok"}
for line in sys.stdin:
    message = json.loads(line)
    body = handlers[message["body"]["type"]]()
    body["in_reply_to"] = message["body"]["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;
    for (handlers, words) in
        [("calc_fanout simulate_gossip", "NameError"), ("", "skipped The second exercise")]
    {
        let Some(output) = judge_program(program, handlers) else { return };
        assert_says(&output, 1, &[words]);
    }
}

/// The twenty solutions that examples/fanout-exercises.md mentions.
#[test]
fn solutions_written_from_the_texts_get_their_verdicts() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let folder = support::root().join("tests/fixtures/solutions");
    for line in std::fs::read_to_string(folder.join("expected.tsv")).unwrap().lines().skip(1) {
        let [file, words, _] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let output = Workspace::new().run(["exercise", "python3", "-S", folder.join(file).to_str().unwrap()]);
        assert_says(&output, i32::from(words.starts_with("FAIL")), &[words]);
    }
}

#[test]
fn errors_name_no_option_that_the_command_lacks() {
    let workspace = Workspace::with("main.py", "import sys\n");
    for program in ["main.py", "python3 main.py", "no/such/program", "./", "false"] {
        let output = workspace.shell(&format!("\"$RUMORMILL\" exercise '{program}' 2>&1"));
        assert!(!output.contains("--bin") && !output.contains("--virtual"), "{}", output.in_one_line());
    }
}

#[test]
fn a_solution_is_judged_in_real_time_too() {
    let Some(output) = judge("--real-time --only gossip -- forgets") else { return };
    assert_says(&output, 1, &["wrong read"]);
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
