//! The short report of a sweep: one table, the choice, and commands that work as printed.

use expect_test::expect;
use support::{Workspace, program};

use super::{run, workspace};

/// Returns the command in the row with this label, without the program.
fn command_in(stdout: &str, label: &str) -> String {
    let row = stdout.lines().find(|line| line.trim_start().starts_with(label)).unwrap();
    row.split_once(program().to_str().unwrap()).unwrap().1.to_owned()
}

fn shown(workspace: &Workspace, words: &str) -> String {
    run(workspace, words).stdout.replace(program().to_str().unwrap(), "rumormill")
}

#[test]
fn the_table_marks_the_choice_and_its_commands_work() {
    let workspace = workspace();
    let command = "sweep small.json --seeds 0..10 --set network.loss=0 --vary protocol.gossip.fanout=4,3,1";
    expect![[r#"
        FAIL  1 of 3 settings had failed runs · 10 seeds each · small · gossip · 5 nodes

                            99 % on all nodes  messages/value
           fanout   passed        (worst run)        (median)
                1   0/10 ✗              never               4
        →       3  10/10                20 ms              15
                4  10/10                10 ms              16

          The cheapest setting with which no run fails is fanout 3: 15 messages per value. All 10 runs with
          it passed, which proves a failure rate below 33.6 % (with 95 % confidence).

          choose   fanout 3
          confirm  rumormill sweep small.json --seeds 0..300 --set network.loss=0 --set protocol.gossip.fanout=3
          failure  seed 0 with fanout 1: n1 acknowledged value 0, but n0 never got it
          rerun    rumormill run failures/small-seed-0.json
    "#]].assert_eq(&shown(&workspace, command));

    let stdout = run(&workspace, command).stdout;
    let confirm = command_in(&stdout, "confirm").replace("0..300", "0..20");
    assert!(run(&workspace, &confirm).stdout.starts_with("PASS  20 of 20 seeds"));
    assert_eq!(run(&workspace, &command_in(&stdout, "rerun")).code, 1);
}

#[test]
fn a_long_table_shows_the_neighbours_of_the_choice() {
    let vary =
        "--vary protocol.gossip.fanout=1..=4 --vary protocol.gossip.anti_entropy=50ms,100ms,200ms,300ms";
    let output = run(&workspace(), &format!("sweep small.json --seeds 0..2 --set network.loss=0 {vary}"));
    assert_eq!(output.stdout.lines().filter(|line| line.contains("/2 ")).count(), 12, "{output:?}");
    assert!(output.contains("4 more settings, of which 4 pass") && output.contains("\n→ "), "{output:?}");
}

#[test]
fn the_fastest_failure_detector_that_passes_is_chosen() {
    let scenario = r#"{
      "name": "members", "nodes": 5, "protocol": { "heartbeat": { "fanout": 1 } }, "network": { "loss": 0.1 },
      "workload": { "membership": { "time_limit": "60s" } }, "settle": "30s",
      "faults": [{ "at": "10s", "for": "ever", "fault": { "crash": ["n4"] } }], "expect": { "false_alarms": 0 }
    }"#;
    let workspace = Workspace::with("members.json", scenario);
    let command = "sweep members.json --seeds 0..3 --vary protocol.heartbeat.timeout=20s,2s,12s";
    expect![[r#"
        FAIL  1 of 3 settings had failed runs · 3 seeds each · members · heartbeat · 5 nodes

                            false alarms     all know  messages/node/s
           timeout  passed   (worst run)  (worst run)         (median)
                2s   0/3 ✗           184       6.49 s            0.822
        →      12s   3/3               0       18.5 s            0.822
               20s   3/3               0       26.5 s            0.822

          The fastest setting with which no run fails is timeout 12s: in the median run, all nodes know of a
          failure within 16.5 s. All 3 runs with it passed, which proves a failure rate below 74.5 % (with
          95 % confidence).

          choose   timeout 12s
          confirm  rumormill sweep members.json --seeds 0..300 --set protocol.heartbeat.timeout=12s
          failure  seed 0 with timeout 2s: n1 does not list n0, n2, although it can reach them. Nodes had
                   `settle` (30 s)
          rerun    rumormill run failures/members-seed-0.json
    "#]]
    .assert_eq(&shown(&workspace, command));
}

#[test]
fn a_comparison_names_the_fastest_protocol_beside_the_cheapest() {
    let output = run(&workspace(), "compare relay flood --nodes 9 --time-limit 3s --seeds 0..2");
    assert!(
        output.contains("no run fails is relay") && output.contains("The fastest is flood"),
        "{output:?}"
    );
    assert_eq!(output.stdout.matches("passed  ").count(), 1, "one table: {output:?}");
}

#[test]
fn a_pass_has_at_most_eight_lines() {
    for command in [
        "sweep quickstart --seeds 0..2 --set workload.broadcast.rate=2",
        "sweep small.json --seeds 0..2 --set network.loss=0 --bytes",
        "explore two-losses --kinds lose --deviations 1",
    ] {
        let stdout = run(&workspace(), command).stdout;
        assert!(stdout.starts_with("PASS") && stdout.lines().count() <= 8, "{stdout}");
    }
}

#[test]
fn the_heading_names_a_bound_that_rules_out_a_cheaper_setting() {
    let command = r#"sweep small.json --seeds 0..2 --set network.loss=0 --set expect={"time_to_all_max":"<=10ms"}
        --vary protocol.gossip.fanout=3,4 --within 1s"#;
    let words = shown(&workspace(), command).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("keep the scenario's own bound on time_to_all_max, and 99 %"), "{words}");
    assert!(words.contains("in every run is fanout 4"), "{words}");
}

#[test]
fn the_chart_of_costs_has_a_mark_for_never() {
    let workspace = workspace();
    let options = "--set network.loss=0 --vary protocol.gossip.fanout=1,4 --within 400ms --html sweep.html";
    run(&workspace, &format!("sweep small.json --seeds 0..2 {options}"));

    let page = workspace.read("sweep.html");
    let chart = page.split("<section").find(|section| section.contains("Cost and latency")).unwrap();
    assert!(chart.contains(">never</text>"), "{chart}");
}
