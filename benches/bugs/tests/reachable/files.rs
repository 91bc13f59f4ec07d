//! Hunts, `explore` and retests find the bugs of a store in files, and the correct store survives real kills.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;

use serde_json::{Value, json};
use support::{CommandOutput, Workspace, few_or_many, fixed_command, root};

use crate::shrinking::run_bugs;

const SCENARIO: &str = include_str!("../../scenarios/log-store.json");

fn with_bug(bug: Option<&str>) -> Value {
    let mut scenario: Value = serde_json::from_str(SCENARIO).unwrap();
    scenario["protocol"]["log-store"]["bug"] = json!(bug);
    scenario
}

/// Returns a scenario with two requests, each of which writes a snapshot.
fn with_two_snapshots(bug: Option<&str>, faults: &Value) -> Workspace {
    let add = |at, element| json!({ "at": at, "client": 0, "node": "n0", "request": { "type": "add", "element": element } });
    let scenario = json!({
        "name": "two", "nodes": 1, "protocol": { "log-store": { "bug": bug, "records_per_log": 1 } },
        "workload": { "g-set": { "time_limit": "1s" } }, "operations": [add("100ms", 1), add("200ms", 2)],
        "faults": faults, "expect": { "verdict": "pass" },
    });
    Workspace::with("s.json", scenario.to_string())
}

fn assert_shows(output: &CommandOutput, code: i32, text: &str) {
    let join_words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(output.code == code && join_words(&output.stdout).contains(&join_words(text)), "{output:?}");
}

#[test]
fn the_scenario_is_that_of_the_template() {
    let template = std::fs::read_to_string(root().join("examples/template/files/storm.json")).unwrap();
    assert_eq!(template.replace("my-node", "log-store"), SCENARIO);
}

#[test]
fn a_short_hunt_finds_each_bug() {
    let all = run_bugs(&Workspace::new(), "scenarios").stdout;
    let scenarios: Vec<_> = all.lines().filter(|scenario| scenario.contains("log-store")).collect();
    assert_eq!(scenarios.len(), 12);
    for scenario in scenarios {
        let hunt = "hunt s.json --seeds 0..20 --jobs 1 --fail-fast --budget 0s";
        assert_eq!(run_bugs(&Workspace::with("s.json", scenario), hunt).code, 1, "{scenario}");
    }
}

#[test]
fn the_correct_store_passes_all_faults() {
    let workspace = Workspace::with("s.json", with_bug(None).to_string());
    for options in ["", " --nemesis all --node-count 3"] {
        let output =
            run_bugs(&workspace, &format!("hunt s.json --seeds 0..{}{options}", few_or_many(12, 1_000)));
        assert_shows(&output, 0, "full disk");
    }
}

#[test]
fn explore_crashes_a_node_between_two_calls() {
    let explore = |bug| run_bugs(&with_two_snapshots(bug, &json!([])), "explore s.json --kinds crash");
    assert_shows(&explore(None), 0, "PASS");
    assert_shows(&explore(Some("RemovesBeforeRename")), 1, "FAIL");
}

#[test]
fn a_retest_moves_a_kill_to_the_gap_that_it_has_missed() {
    let kill = |at| json!([{ "at": at, "for": "1ms", "fault": { "kill": ["n0"] } }]);
    let hit = with_two_snapshots(Some("RemovesBeforeRename"), &kill("202003500ns"));
    assert_shows(&run_bugs(&hit, "run s.json"), 1, "n0 is killed before it renames snapshot.new to snapshot");

    let missed = with_two_snapshots(Some("RemovesBeforeRename"), &kill("202500us"));
    assert_eq!(run_bugs(&missed, "run s.json").code, 0);
    assert_eq!(run_bugs(&missed, "regress s.json").code, 1);
}

#[test]
fn a_crash_after_a_kill_is_named() {
    let faults = json!([
        { "at": "300ms", "for": "10ms", "fault": { "kill": ["n0"] } },
        { "at": "306ms", "for": "1ms", "fault": { "crash": ["n0"] } },
    ]);
    let output = run_bugs(&with_two_snapshots(Some("RenamesUnsynced"), &faults), "run s.json");
    assert_shows(&output, 1, "n0 is killed, then loses power, and with it");
}

#[test]
fn the_diagram_of_the_guide_is_real() {
    let guide = std::fs::read_to_string(root().join("docs/guides/disks.md")).unwrap();
    let (diagram, _) = guide.split_once("```text\n").unwrap().1.split_once("```").unwrap();
    let crash = json!([{ "at": "151ms", "for": "1ms", "fault": { "crash": ["n0"] } }]);
    assert_shows(&run_bugs(&with_two_snapshots(Some("RenamesUnsynced"), &crash), "run s.json"), 1, diagram);
}

/// Kills a served store so often while it has requests, and returns how many acknowledged elements it lacks.
fn count_lost_elements(protocol: &str, kill_count: u64) -> usize {
    let workspace = Workspace::new();
    let mut acknowledged = BTreeSet::new();
    let mut lost: BTreeSet<u64> = BTreeSet::new();
    for life in 0..=kill_count {
        let mut command = fixed_command(env!("CARGO_BIN_EXE_bugs"));
        command.args(["serve", protocol, "--data"]).arg(workspace.path("data"));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut input = child.stdin.take().unwrap();
        let mut send =
            |body| writeln!(input, "{}", json!({ "src": "c0", "dest": "n0", "body": body })).unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let mut bodies =
            lines.map_while(|line| Some(serde_json::from_str::<Value>(&line.ok()?).ok()?["body"].take()));

        send(json!({ "type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0"] }));
        send(json!({ "type": "read", "msg_id": 2 }));
        let read: BTreeSet<u64> = serde_json::from_value(bodies.nth(1).unwrap()["value"].take()).unwrap();
        lost.extend(acknowledged.difference(&read));

        // One request is answered for certain, and the kill comes at some point among the others.
        let first = 100 * (life + 1);
        send(json!({ "type": "add", "msg_id": first, "element": first }));
        let answered = bodies.next();
        for element in first + 1..first + 20 {
            send(json!({ "type": "add", "msg_id": element, "element": element }));
        }
        std::thread::sleep(std::time::Duration::from_micros(life * 100));
        child.kill().unwrap();
        child.wait().unwrap();
        acknowledged
            .extend(answered.into_iter().chain(bodies).map(|body| body["in_reply_to"].as_u64().unwrap()));
    }
    assert!(workspace.path("data/n0/files/log").exists());
    lost.len()
}

#[test]
fn a_served_store_loses_no_acknowledged_element_in_real_kills() {
    assert_eq!(count_lost_elements("log-store", 100), 0);
    assert!(count_lost_elements("log-store:bug=ForgetsFlush,records_per_log=1000", 1) > 0);
}
