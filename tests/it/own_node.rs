//! A user's node gets every command through `cli::main`, both in a new crate and in the example of the
//! documentation.

use std::process::Output;

use support::{
    Workspace, assert_says, choose_cases, example, fixed_command, root, run_odd_nodes, with_input,
};

fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Returns whether the output contains these words, ignoring line breaks.
fn contains(output: &Output, words: &str) -> bool {
    text(output).split_whitespace().collect::<Vec<_>>().join(" ").contains(words)
}

#[test]
fn own_nodes_get_every_command() {
    let program = example("odd_nodes");
    let scenario = root().join("tests/it/odd_nodes.json");
    let run = fixed_command(&program).arg("run").arg(&scenario).output().unwrap();
    assert!(
        run.status.success()
            && text(&run).starts_with("PASS  ")
            && text(&run).contains("ring · ring · broadcast"),
        "{}",
        text(&run)
    );

    let init =
        r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1"]}}"#;
    let ask = r#"{"src":"c1","dest":"n0","body":{"type":"broadcast","msg_id":2,"message":"x"}}"#;
    let served =
        with_input(fixed_command(&program).args(["serve", "ring", "--memory"]), &format!("{init}\n{ask}\n"));
    let expected = concat!(
        r#"{"src": "n0", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 0}}"#,
        "\n",
        r#"{"src": "n0", "dest": "c1", "body": {"type": "broadcast_ok", "in_reply_to": 2, "msg_id": 1}}"#,
        "\n",
        r#"{"src": "n0", "dest": "n1", "body": {"type": "pass", "message": "x", "hops": 1, "mark": 0, "msg_id": 2}}"#,
        "\n",
    );

    assert_eq!(text(&served), expected);

    let check = |protocol: &str| {
        let set = format!("protocol={{\"{protocol}\": {{}}}}");
        fixed_command(&program)
            .arg("run")
            .arg(&scenario)
            .args(["--check-determinism", "--set", &set])
            .output()
            .unwrap()
    };

    let honest = check("ring");
    assert_eq!(honest.status.code(), Some(0), "{}", text(&honest));
    assert!(contains(
        &honest,
        "determinism three runs, one of them in a fresh process: every event the same"
    ));

    let drifter = check("drifter");
    assert_eq!(drifter.status.code(), Some(3), "{}", text(&drifter));
    assert!(text(&drifter).starts_with("NOT DETERMINISTIC: event "), "{}", text(&drifter));
    assert!(text(&drifter).contains("\"mark\": "), "the event that differs is shown: {}", text(&drifter));
}

#[test]
fn messages_that_json_lines_cannot_carry_are_reported_with_advice() {
    let program = example("odd_nodes");
    let why = "odd_nodes::Tagged::Tell cannot be sent between processes: it is serialized as a struct, but a message must \
               be an enum: one variant for each type of message, with named fields, and without `#[serde(tag = ...)]`";
    let scenario = root().join("tests/it/odd_nodes.json");
    let set = r#"protocol={"stranded": {}}"#;
    let run = fixed_command(&program).arg("run").arg(&scenario).args(["--set", set]).output().unwrap();
    assert!(run.status.code() == Some(1) && contains(&run, why), "{}", text(&run));

    let init =
        r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1"]}}"#;
    let ask = r#"{"src":"c1","dest":"n0","body":{"type":"broadcast","msg_id":2,"message":"x"}}"#;
    let served = with_input(
        fixed_command(&program).args(["serve", "stranded", "--memory"]),
        &format!("{init}\n{ask}\n{ask}\n"),
    );
    let talk = String::from_utf8_lossy(&served.stderr);
    assert!(served.status.success() && talk.contains(why), "{:?}: {talk}", served.status);
}

#[test]
fn a_node_without_a_method_for_its_durable_state_is_not_restarted() {
    let output = run_odd_nodes(&Workspace::new(), "test -w echo -p methodless --nemesis kill", "");
    assert_says(&output, 2, &["has no method that returns its durable state"]);
}

#[test]
fn the_node_in_the_documentation_runs() {
    let program = example("own_node");
    let set = [
        "--set",
        "protocol={\"shout\": {}}",
        "--set",
        "faults=[]",
        "--set",
        "network.loss=0",
        "--set",
        "expect={}",
    ];

    let run = fixed_command(program).args(["run", "quickstart"]).args(set).output().unwrap();
    assert!(run.status.success(), "{}", text(&run));
}

#[test]
fn an_own_workload_is_judged_drawn_and_tabled_like_built_in_ones() {
    let program = example("own_workload");
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: &str| {
        let mut command = fixed_command(&program);
        text(&command.current_dir(&folder).args(arguments.split(' ')).output().unwrap())
    };

    let load = "-w auction --node-count 3 --rate 10 --time-limit 5";
    let told = run(&format!("test {load} --seeds 0..20 --settle 0.05 --shrink --verbose"));
    for part in ["known_after (ms)", "auction: missed bid", "raised price 997395"] {
        assert!(told.contains(part), "{part}: {told}");
    }

    let told = run(&format!("test {load} --settle 0.001 --latency 10000 --json"));
    assert!(
        told.contains(r#""request_text": "highest""#) && told.contains(r#""request_text": "bid "#),
        "{told}"
    );

    let told = run(&format!("test {load} --html page.html"));
    assert!(told.contains("PASS") && told.contains("known_after"), "{told}");
    let page = std::fs::read_to_string(folder.path().join("page.html")).unwrap();
    assert!(page.contains("raised 9"), "the page has the events of nodes");
}

#[test]
fn an_own_default_needs_no_name() {
    let workspace = Workspace::with(
        "unnamed.json",
        r#"{ "name": "unnamed", "nodes": 3, "workload": { "broadcast": {} } }"#,
    );

    let run = |arguments: &str, input: &str| {
        let mut command = fixed_command(example("odd_nodes"));
        text(&with_input(command.current_dir(workspace.path(".")).args(arguments.split(' ')), input))
    };
    run("new written", "");

    for arguments in choose_cases(
        1,
        ["run unnamed.json", "run written.json", "test --time-limit 1", "test -w broadcast --time-limit 1"],
    ) {
        let report = run(arguments, "");
        assert!(report.contains("ring · broadcast"), "{arguments}: {report}");
    }

    let requests = r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1"]}}
        {"src":"c1","dest":"n0","body":{"type":"broadcast","msg_id":2,"message":"x"}}"#;
    assert!(run("serve --memory", requests).contains(r#""type": "pass""#));
}

#[test]
fn a_program_without_an_own_default_says_that_it_runs_gossip() {
    for arguments in ["serve", "test -w broadcast --time-limit 1"] {
        let output = with_input(fixed_command(example("own_node")).args(arguments.split(' ')), "");
        let warning = String::from_utf8_lossy(&output.stderr);
        assert!(
            warning.contains("the built-in protocol `gossip`, and not your `shout`"),
            "{arguments}: {warning}"
        );
    }
}
