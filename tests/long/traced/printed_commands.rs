//! The commands that the program prints can be pasted into a shell, and its errors say what to write instead.

use std::process::Command;

use rumormill_harness::shell::shell_word;
use support::{TRACING, Workspace, find_commands, program, skip_without};

/// Arguments that a shell, a terminal or a CI log would change.
const ODD_WORDS: [&str; 9] = [
    "two\nlines",
    "ends with line breaks\n\n",
    "\n",
    "-tab\t1 'single' \"double\" back\\nslash 100%d",
    "\u{1b}[2J\r\u{7f}\u{85}7",
    "é ü 日本 \u{202e}",
    "$HOME `id` $(id) !! *\n",
    "##[error]",
    "",
];

#[test]
fn a_quoted_word_is_printable_and_means_the_same_to_every_shell() {
    for shell in ["sh", "dash", "bash"].into_iter().filter(|shell| !skip_without(&[shell])) {
        for word in ODD_WORDS {
            let quoted = shell_word(word);
            assert!(
                rumormill_node::base::text::printable(&quoted) == quoted && !quoted.contains("##["),
                "{quoted:?}"
            );
            let output =
                Command::new(shell).args(["-c", &format!("printf '<%s>' {quoted}")]).output().unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout), format!("<{word}>"), "{shell}: {quoted}");
        }
    }
}

#[test]
fn a_client_of_several_lines_fails_again_with_the_printed_commands() {
    if skip_without(&[TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    let client = "echo 'one\tline' >&2\nexit 7\n";
    let first = workspace.run(["test", "-w", "command", "--client", client]);
    assert!(first.code == 1 && first.contains("status 7"), "{first:?}");

    for label in ["rerun", "in CI"] {
        let again = workspace.shell(first.row(label));
        assert!(again.code == 1 && again.contains("status 7"), "{label}: {again:?}");
    }
}

#[test]
fn every_command_in_a_report_runs() {
    let lossy =
        "lossy-without-repair --set nodes=4 --set network.loss=0.5 --set workload.broadcast.time_limit=1s";
    let test = "test -w broadcast -p gossip:anti_entropy=null --loss 0.5 --time-limit 1";
    let workspace = Workspace::new();
    let history = support::root().join("examples/stale-read.jsonl");
    workspace.write("history.jsonl", std::fs::read(history).unwrap());

    for line in [
        "new mine --nodes 4".to_owned(),
        "run mine.json".to_owned(),
        format!("run {lossy} --set expect=null"),
        format!("run {lossy} --verbose"),
        format!("shrink {lossy}"),
        format!("why {lossy}"),
        format!("sweep {lossy} --seeds 0..2"),
        format!("explore {lossy} --set network.loss=0 --set protocol.gossip.fanout=1"),
        format!("{test} --seeds 0..2"),
        format!("{test} --shrink"),
        format!("{test} --seeds 0..2 --verbose"),
        "regress failures".to_owned(),
        "judge -w lin-kv history.jsonl".to_owned(),
    ] {
        let output = workspace.run(line.split(' '));
        let commands = find_commands(&output.stdout, &format!("{} ", program().display()));
        assert!(output.code <= 2 && !commands.is_empty(), "{line}: {output:?}");
        for command in commands {
            let result = workspace.shell(command);
            assert!(result.code <= 2, "`{line}` prints `{command}`: {result:?}");
        }
    }
}

#[test]
fn logs_give_no_commands_to_github_actions() {
    if skip_without(&[TRACING]) {
        return;
    }
    let workspace = Workspace::with("client.sh", "echo '##[error]one' >&2; echo '::error::two' >&2");
    let output = workspace
        .shell("GITHUB_ACTIONS=true $RUMORMILL test -w command --client 'sh client.sh' --log-stderr");
    assert!(output.stderr.contains("error]one") && output.stderr.contains("error::two"), "{output:?}");
    let is_command = |line: &str| line.contains("##[") || line.trim_start().starts_with("::");
    assert!(!output.stderr.lines().any(is_command), "{output:?}");
}

#[test]
fn a_script_without_an_interpreter_gets_the_command_that_runs_it() {
    if skip_without(&[TRACING]) {
        return;
    }

    let workspace = Workspace::with("main.py", "print(1 +\n");
    for mode in ["-x", "+x"] {
        for (options, hint) in [
            ("--bin ./main.py", "`--bin python3 -- main.py`"),
            ("--bin ./main.py --virtual", "`--bin python3 -- main.py`"),
            ("--client ./main.py", "`python3 main.py`"),
        ] {
            let output =
                workspace.shell(&format!("chmod {mode} main.py; $RUMORMILL test -w g-set {options} 2>&1"));
            assert!(output.code != 0 && output.contains(hint), "{mode} {options}: {output:?}");
        }
    }
}

#[test]
fn an_option_of_other_workloads_names_them() {
    for (workload, option, owner) in
        [("lin-kv", "--key-count", "kafka"), ("kafka", "--max-txn-length", "txn-list-append")]
    {
        let output = Workspace::new().run(["test", "-w", workload, option, "3"]);
        let start = format!("error: {option} does not apply to the workload {workload}");
        assert!(
            output.code == 65 && output.stderr.starts_with(&start) && output.stderr.contains(owner),
            "{output:?}"
        );
    }
}

#[test]
fn an_error_in_a_long_value_shows_its_reason_in_the_first_columns() {
    let faults = r#"{"at":"1s","fault":{"crash":["n0"]}},"#.repeat(9);
    let set = format!(r#"faults=[{faults}{{"at":"1s","fault":{{"crush":["n0"]}}}}]"#);
    let output = Workspace::new().run(["run", "quickstart", "--set", &set]);
    assert!(
        output.stderr.starts_with("error: --set faults=..: faults.9.fault.crush: unknown word"),
        "{output:?}"
    );
}
