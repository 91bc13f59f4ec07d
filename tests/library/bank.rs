//! The example with two roles and a model of its own, through the commands that its users run.

use serde_json::json;
use support::{
    CommandOutput, Workspace, assert_says, choose_cases, choose_size, example, fixed_command, root,
    with_input,
};

fn run(workspace: &Workspace, arguments: &str, input: &str) -> CommandOutput {
    let mut command = fixed_command(example("bank"));
    CommandOutput::new(with_input(command.current_dir(workspace.path(".")).args(arguments.split(' ')), input))
}

#[test]
fn the_glue_has_at_most_50_lines() {
    assert!(std::fs::read_to_string(root().join("examples/bank/main.rs")).unwrap().lines().count() <= 50);
}

#[test]
fn the_correct_bank_passes_a_hunt_with_any_number_of_nodes() {
    let seed_count = choose_size(2, 8, 8);
    for size in choose_cases(1, ["--node-count 5", "--node-count 2 --set protocol.chain.gateways=1"]) {
        assert_says(
            &run(&Workspace::new(), &format!("hunt --seeds 0..{seed_count} {size}"), ""),
            0,
            &["PASS"],
        );
    }
    assert_says(&run(&Workspace::new(), "hunt --node-count 2", ""), 65, &["use at least 3 nodes"]);
}

#[test]
fn a_stale_read_is_found_shrunk_and_drawn() {
    let workspace = Workspace::new();
    let hunt =
        run(&workspace, "hunt --seeds 0..50 --jobs 1 --fail-fast --set protocol.chain.local_reads=true", "");
    assert_says(
        &hunt,
        1,
        &["not linearizable", "Read via gateway", "the model is Accounts([", "replica", "✗"],
    );

    let path = hunt.stdout.split_whitespace().find(|word| word.ends_with(".small.json")).unwrap();
    let small: serde_json::Value = serde_json::from_str(&workspace.read(path)).unwrap();
    assert!(small["operations"].as_array().unwrap().len() <= 8, "{small}");
    let replay = run(&workspace, &format!("replay {path}"), "");
    assert!(replay.contains("state entries: 0 -> 1"));
    assert!(!replay.contains("state null") && !replay.contains("has null"), "{}", replay.stdout);
    run(&workspace, &format!("run {path} --html run.html"), "");
    assert!(workspace.read("run.html").contains("then Accounts(["));
}

#[test]
fn a_served_node_has_the_role_of_its_id_and_keeps_its_state() {
    for names in [["n0", "n1", "n2"], ["gateway0", "gateway1", "replica0"]] {
        let workspace = Workspace::new();
        let [gateway, _, replica] = names;
        let serve = |options: &str, id: u64, request| {
            let init = json!({ "type": "init", "msg_id": 1, "node_id": replica, "node_ids": names });
            let submit = json!({ "type": "submit", "id": id, "request": request });
            let lines = [("c0", init), (gateway, submit)]
                .map(|(src, body)| format!("{}\n", json!({ "src": src, "dest": replica, "body": body })));
            run(&workspace, &format!("serve chain --data data{options}"), &lines.concat())
        };

        assert_says(
            &serve("", 1, json!({ "transfer": { "from": 0, "to": 1, "amount": 3 } })),
            0,
            &["transfer_ok"],
        );

        assert_says(&serve("", 2, json!("read")), 0, &["[7, 13, 10]"]);
        assert!(serve(" --set gateways=3", 3, json!("read")).contains("use at least 4 nodes"));
    }
}

/// Returns a scenario with one replica, a transfer and a read.
fn to_scenario() -> serde_json::Value {
    let transfer = json!({ "type": "transfer", "from": 0, "to": 1, "amount": 3 });
    json!({
        "name": "small", "nodes": 3, "protocol": { "chain": {} }, "network": { "latency": "5ms" },
        "workload": { "bank": { "time_limit": "2s" } },
        "operations": [
            { "at": "10ms", "node": "gateway0", "request": transfer },
            { "at": "500ms", "node": "gateway1", "request": { "type": "read" } }
        ]
    })
}

#[test]
fn explore_does_not_blame_the_loss_of_the_only_replica() {
    let workspace = Workspace::with("x.json", to_scenario().to_string());
    let output = run(&workspace, "explore x.json --deviations 1 --kinds wipe --nodes replica --verbose", "");
    assert_says(&output, 0, &["no disk left", "only of replica0"]);
}

#[test]
#[ignore = "slow without the optimiser"]
fn every_command_works_with_roles() {
    let workspace = Workspace::with("x.json", to_scenario().to_string());
    let hunt = "hunt --seeds 0..50 --jobs 1 --fail-fast --json --set protocol.chain.local_reads=true";
    let failure = run(&workspace, hunt, "").json();
    workspace.write("bad.json", workspace.read(failure["failures"][0]["file"].as_str().unwrap()));

    let lines = [
        ("check x.json", 0, r#"["gateway0", "gateway1", "replica0"]"#),
        ("list", 0, "chain"),
        ("run x.json", 0, "PASS"),
        ("replay x.json --node replica0", 0, "gateway0 -> replica0"),
        ("view x.json", 0, "x.html"),
        ("test -p chain --time-limit 2 --nemesis partition --nemesis-interval 0.2", 0, "PASS"),
        ("sweep x.json --seeds 0..2 --vary nodes=3,4 --shard 1/2 --out first", 0, "PASS"),
        ("sweep x.json --seeds 0..2 --vary nodes=3,4 --shard 2/2 --out second", 0, "PASS"),
        ("merge first second --out all", 0, "PASS"),
        ("compare all all", 0, "NOT WORSE"),
        ("explore x.json --deviations 1 --kinds lose --nodes gateway0", 0, "PASS"),
        ("why bad.json", 0, "via gateway"),
        ("shrink bad.json", 0, "replica"),
        ("regress bad.json", 1, "replica"),
    ];

    for (line, code, words) in lines {
        assert_says(&run(&workspace, line, ""), code, &[words]);
    }

    assert!(workspace.read("x.html").contains("replica0"));

    // The first two have tests above. The others run no node of a protocol.
    let mut covered =
        vec!["hunt", "serve", "judge", "new", "fanout", "spread", "exercise", "guard", "completions", "man"];
    covered.extend(lines.map(|(line, ..)| line.split(' ').next().unwrap()));
    for command in rumormill_cli::cli::command().get_subcommands() {
        assert!(covered.contains(&command.get_name()), "`{}` is not tested with roles", command.get_name());
    }
}
