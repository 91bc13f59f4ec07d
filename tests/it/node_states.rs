//! `replay` and `view` show the state of a node that offers it, and that does not change the run.

use expect_test::expect;
use serde_json::json;
use support::{CommandOutput, Workspace, example, fixed_command};

/// Writes a scenario for a ring of three nodes, in which this value never reaches n2.
fn losing(value: i64) -> Workspace {
    let broadcast =
        |at, value| json!({ "at": at, "node": "n0", "request": { "type": "broadcast", "message": value } });
    let scenario = json!({
        "name": "cut", "nodes": 3, "protocol": { "ring": {} }, "network": { "latency": "5ms" },
        "workload": { "broadcast": { "time_limit": "3s" } },
        "operations": [broadcast("100ms", 7), broadcast("1500ms", value)],
        "faults": [{ "at": "1s", "for": "1s", "fault": { "partition": [["n2"], ["rest"]] } }],
    });
    Workspace::with("cut.json", scenario.to_string())
}

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    let mut command = fixed_command(example("odd_nodes"));
    CommandOutput::new(command.current_dir(workspace.path(".")).args(arguments.split(' ')).output().unwrap())
}

#[test]
fn replay_shows_what_an_event_changed_and_how_two_nodes_differ() {
    // The other options put observers between the simulator and the transcript.
    for options in ["", " --set bytes=true --log-stderr"] {
        let output = run(&losing(8), &format!("replay cut.json --node n1 --from 1.5s --until 1.6s{options}"));
        expect![[r#"
               1.505000s  n0 -> n1      deliver       pass message 8, hops 1, mark 0 (sent 1.500000s)
               1.505000s  n1            log           learns 8
               1.505000s  n1            state         count: 1 -> 2
               1.505000s  n1            state         seen: added 8
               1.505000s  n1            event         delivered value 8, hops 1
               1.510000s  n1 -> n2      drop          cut by fault 0: pass message 8, hops 2, mark 0 (sent 1.505000s)

            3 of 30 events

            How the states of n2 and n0 differ in the end:
              count: n2 has 1, n0 has 2
              seen: only n0 has 8
        "#]].assert_eq(output.stdout.split("\nFAIL").next().unwrap());
    }
}

#[test]
fn a_page_has_the_states_and_the_digest_of_a_run_without_them() {
    // With -1, `inspect_state` panics.
    for (value, difference) in [(8, "seen: only n0 has 8"), (-1, "inspect_state has panicked")] {
        let workspace = losing(value);
        run(&workspace, "view cut.json");
        let page = workspace.read("cut.html");
        assert!(page.contains(r#"["states","changes","#) && page.contains(difference), "{difference}");
        assert!(page.contains(run(&workspace, "run cut.json --json").json()["digest"].as_str().unwrap()));
    }
}

#[test]
fn verbose_replay_has_whole_differences() {
    let workspace = losing(8);
    let broadcast = |value| json!({ "at": "1500ms", "node": "n0", "client": value, "request": { "type": "broadcast", "message": value } });
    let mut scenario: serde_json::Value = serde_json::from_str(&workspace.read("cut.json")).unwrap();
    scenario["operations"] = (0..10).map(broadcast).collect();
    scenario["concurrency"] = json!(10);
    workspace.write("cut.json", scenario.to_string());

    for (options, end) in [("", "7 and 2 more"), (" --verbose", "7, 8, 9")] {
        let output = run(&workspace, &format!("replay cut.json{options}"));
        assert!(output.contains(&format!("has 0, 1, 2, 3, 4, 5, 6, {end}\n")), "{output:?}");
    }
}
