//! No command destroys or leaks what is the user's, and no failure exits with 0 by itself.

use support::{CommandOutput, Workspace, assert_says};

const LOSSY: &str = r#"{ "name": "lossy", "nodes": 2, "protocol": { "gossip": { "anti_entropy": null } },
    "network": { "loss": 0.9 }, "workload": { "broadcast": { "rate": 5, "time_limit": "2s" } } }"#;
const NOTES: &str = "my notes\n";

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.run(arguments.split(' '))
}

#[test]
fn a_name_that_a_command_has_chosen_gets_a_number() {
    let workspace = Workspace::with("lossy.json", LOSSY);
    for (command, taken, numbered) in
        [("view", "lossy.html", "lossy-2.html"), ("shrink", "lossy.small.json", "lossy.small-2.json")]
    {
        workspace.write(taken, NOTES);
        // The second time, the command finds its own file.
        for _ in 0..2 {
            assert_says(&run(&workspace, &format!("{command} lossy.json")), 0, &[numbered]);
        }
        assert_eq!(workspace.read(taken), NOTES);

        assert_says(&run(&workspace, &format!("{command} lossy.json --out {taken}")), 0, &[]);
        assert_eq!(workspace.read(taken), workspace.read(numbered));
    }
}

#[test]
fn an_output_replaces_no_file_of_the_user() {
    let workspace = Workspace::with("lossy.json", LOSSY);
    workspace.write("other.json", LOSSY);
    workspace.write("notes.txt", NOTES);
    for command in [
        "regress lossy.json --junit",
        "run lossy.json --trace",
        "run lossy.json --html",
        "view lossy.json --svg",
        "view lossy.json --format perfetto --out",
        "sweep lossy.json --seeds 0..1 --export-json",
        "sweep lossy.json --seeds 0..1 --export-csv",
        "fanout --nodes 5 --target 0.9 --svg",
    ] {
        for (name, content) in [("other.json", LOSSY), ("notes.txt", NOTES)] {
            assert_says(&run(&workspace, &format!("{command} {name}")), 64, &["this file exists"]);
            assert_eq!(workspace.read(name), content);
        }
    }
    assert_says(&run(&workspace, "shrink lossy.json --out notes.txt"), 64, &["this file exists"]);
    assert_says(&run(&workspace, "test -w echo --save other.json"), 64, &["this file exists"]);
}

#[test]
fn the_extension_of_a_format_does_not_make_a_file_replaceable() {
    let workspace = Workspace::with("lossy.json", LOSSY);
    for (option, name, content) in [
        ("--export-markdown", "README.md", "| a | b |\n"),
        ("--export-csv", "links.csv", "from,to\n"),
        ("--export-json", "package.json", "{\n  \"version\": \"1\"\n}"),
        ("--junit", "pom.xml", "<?xml version=\"1.0\"?>"),
        ("--html", "index.html", "<!doctype html>"),
    ] {
        workspace.write(name, content);
        assert_says(
            &run(&workspace, &format!("sweep lossy.json --seeds 0..1 {option} {name}")),
            64,
            &["this file exists"],
        );
        assert_eq!(workspace.read(name), content);
    }
}

#[test]
fn an_output_replaces_its_earlier_version_whatever_its_name() {
    let workspace = Workspace::with("lossy.json", LOSSY);
    for command in [
        "sweep lossy.json --seeds 0..1 --junit a --export-json b.json --export-csv c --export-markdown d --html e --svg f --export-all g",
        "run lossy.json --trace h --logs i --log-net-send",
        "test -w echo --time-limit 1 --save j",
        "view lossy.json --format mermaid --out k",
        "view lossy.json --format csv --out l",
        "view lossy.json --format perfetto --out m",
    ] {
        let [first, second] = [(); 2].map(|()| run(&workspace, command));
        assert!(
            first.code == second.code && second.code < 64 && !second.stderr.contains("exists"),
            "{second:?}"
        );
    }
}

#[test]
fn a_folder_keeps_files_that_are_not_from_an_earlier_output() {
    let workspace = Workspace::with("lossy.json", LOSSY);
    for (command, name) in
        [("sweep lossy.json --seeds 0..1 --export-all .", "table.csv"), ("run lossy.json --logs .", "n1.log")]
    {
        workspace.write(name, NOTES);
        let output = run(&workspace, command);
        assert!(output.stderr.contains(name) && output.stderr.contains("exists"), "{output:?}");
        assert_eq!(workspace.read(name), NOTES);
    }
}

#[test]
fn a_shrunk_failure_exits_with_1_until_it_is_fixed() {
    let workspace =
        Workspace::with("lossy.json", LOSSY.replacen('{', r#"{ "expect": { "verdict": "fail" },"#, 1));
    assert_says(&run(&workspace, "run lossy.json"), 0, &["FAIL (as expected)"]);
    assert_says(&run(&workspace, "shrink lossy.json --out small.json"), 0, &[]);
    assert_says(&run(&workspace, "run small.json"), 1, &["FAIL"]);

    let mut fixed: serde_json::Value = serde_json::from_str(&workspace.read("small.json")).unwrap();
    fixed["protocol"] = serde_json::json!({ "gossip": {} });
    fixed["network"] = serde_json::json!({});
    fixed["deviations"] = serde_json::json!([]);
    workspace.write("small.json", fixed.to_string());
    assert_says(&run(&workspace, "run small.json"), 0, &["PASS"]);
}

#[test]
fn a_test_does_not_pass_without_the_faults_that_it_asks_for() {
    let workspace = Workspace::new();
    let test = "test -w broadcast -p gossip --node-count 3 --nemesis partition --time-limit 5";
    let broken = format!("{test} --set protocol.gossip.anti_entropy=null");
    assert_says(&run(&workspace, &broken), 1, &["FAIL"]);
    assert_says(&run(&workspace, test), 0, &["PASS"]);
    for seeds in ["--seed 0", "--seeds 0..3"] {
        let output = run(&workspace, &format!("{broken} --nemesis-interval 10000 {seeds}"));
        assert_says(&output, 2, &["UNKNOWN", "none began"]);
    }
}

#[cfg(unix)]
mod programs {
    use support::{TRACING, skip_without};

    use super::*;

    /// A node for `unique-ids` that counts in a file. It answers `init`, and runs `$1` before other answers.
    const COUNTER: &str = r#"
while read -r line; do
  src=${line#*'"src":"'}; dest=${line#*'"dest":"'}; id=${line#*'"msg_id":'}
  case $line in
    *'"init"'*) body='"type":"init_ok"' ;;
    *) eval "$1"; count=0; read -r count < count; echo $((count + 1)) > next; mv next count
       body="\"type\":\"generate_ok\",\"id\":\"${dest%%'"'*}-$count\"" ;;
  esac
  echo "{\"src\":\"${dest%%'"'*}\",\"dest\":\"${src%%'"'*}\",\"body\":{$body,\"in_reply_to\":${id%%[!0-9]*}}}"
done
"#;
    const TEST: &str = "\"$RUMORMILL\" test -w unique-ids --node-count 1 --time-limit 1 --bin sh";

    #[test]
    fn a_traced_node_changes_only_its_own_files_and_finds_them_after_a_restart() {
        if skip_without(&[TRACING]) {
            return;
        }

        let workspace = Workspace::with("node.sh", COUNTER);
        let names = ["count", "removed", "absolute"];
        for name in names {
            workspace.write(name, "7\n");
        }

        let damage = format!("'rm -f removed; echo x > {}; sync'", workspace.path("absolute").display());
        for options in ["--nemesis kill --rate 20", "--disk"] {
            let output = workspace.shell(&format!("{TEST} --virtual {options} -- node.sh {damage}"));
            assert_says(&output, 0, &["PASS"]);
            assert_eq!(names.map(|name| workspace.read(name)), ["7\n"; 3], "{options}");
        }

        let output = workspace.shell(&format!("{TEST} --virtual --real-files -- node.sh {damage}"));
        assert_says(&output, 0, &["PASS"]);
        assert!(workspace.read("absolute") == "x\n" && !workspace.path("removed").exists());
    }

    #[test]
    #[ignore = "slow without the optimiser"]
    fn inherited_variables_are_masked() {
        let workspace = Workspace::with("node.sh", COUNTER);
        let outputs = "--html page.html --trace trace.jsonl --logs logs --junit junit.xml";
        let modes: &[&str] = if skip_without(&[TRACING]) { &[""] } else { &["", "--virtual"] };
        for mode in modes {
            let leak = r#"'echo "no way to $STORE_URL" >&2; exit 3'"#;
            let test = format!(
                "STORE_URL=db://ann:tulip-8812@host {TEST} --settle 0 {mode} {outputs} -- node.sh {leak}"
            );
            let output = workspace.shell(&test);
            assert_says(&output, 1, &["no way to ********"]);
            assert!(!output.contains("tulip"), "{output:?}");
            assert_eq!(workspace.shell("grep -rl tulip .").stdout, "");
        }
    }
}
