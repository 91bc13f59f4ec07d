//! What a pass says about faults: it counts those that took effect, each under its own name, and claims
//! nothing about the others.

use support::{BASIC_TRACING, CommandOutput, TRACING, Workspace, root, skip_without};

/// Takes a node down forever.
const GONE: &str = r#"faults=[{"at":"1s","for":"ever","fault":{"crash":["n2"]}}]"#;

fn run(line: &str) -> CommandOutput {
    Workspace::new().run(line.split_whitespace())
}

fn first_line(output: &CommandOutput) -> &str {
    output.stdout.lines().next().unwrap_or_default()
}

/// Runs three nodes that are idle but for one request to n0 at 1 s, with one fault.
fn run_with_fault(protocol: &str, from: &str, fault: &str) -> CommandOutput {
    let scenario = format!(
        r#"{{ "name": "one", "nodes": 3, "protocol": {{ {protocol} }}, "network": {{ "latency": "10ms" }}, "settle": "1s",
              "workload": {{ "broadcast": {{ "time_limit": "4s" }} }},
              "operations": [{{ "at": "1s", "node": "n0", "request": {{ "type": "broadcast", "message": 1 }} }}],
              "faults": [{{ "at": "{from}", "for": "1s", "fault": {{ {fault} }} }}] }}"#
    );
    Workspace::with("one.json", scenario).run(["run", "one.json"])
}

#[test]
fn a_fault_takes_effect_only_if_it_meets_a_message_or_an_input() {
    for fault in [
        r#""link": { "latency": "50ms" }"#,
        r#""hold": { "from": ["n0"], "to": ["n1"] }"#,
        r#""cut": { "from": ["n0"], "to": ["n1"] }"#,
        r#""pause": ["n1"]"#,
        r#""suspend": ["n1"]"#,
        r#""busy": { "nodes": ["n1"], "every": "100ms" }"#,
    ] {
        for (from, is_in_time) in [("500ms", true), ("2500ms", false)] {
            let output = run_with_fault(r#""gossip": { "anti_entropy": null }"#, from, fault);
            assert_eq!(output.code, 0, "{fault}: {output:?}");
            assert_eq!(
                first_line(&output).contains("no fault took effect"),
                !is_in_time,
                "{fault}: {output:?}"
            );

            assert_eq!(output.contains("had no effect"), !is_in_time, "{fault}: {output:?}");
        }
    }
}

#[test]
fn links_of_a_single_node_are_no_faults() {
    let test = "test -w broadcast --node-count 1 --time-limit 2 --nemesis-interval 0.2 --nemesis";
    let idle = run(&format!("{test} flaky,slow"));
    assert!(idle.code == 0 && first_line(&idle).starts_with("PASS  no fault took effect"), "{idle:?}");
    assert!(idle.contains("there is only one node"), "{idle:?}");

    let figures = &run(&format!("{test} flaky,slow --json")).json()["figures"];
    assert_eq!(
        (&figures["warnings"], &figures["all_warnings"]),
        (&0.into(), &2.into()),
        "stored bounds still hold"
    );

    let mixed = run(&format!("{test} flaky,skew --seeds 0..3"));
    assert!(first_line(&mixed).starts_with("PASS  3 of 3 seeds"), "{mixed:?}");
    assert_eq!(mixed.row("faults"), "wrong clocks in all 3 seeds · lossy links without effect");
}

#[test]
fn seeds_without_a_fault_claim_nothing_and_name_the_cure() {
    let test = "test -w broadcast --time-limit 2 --nemesis crash --nemesis-interval 10 --nemesis-delay 1.999 --seeds 0..3";
    for (options, claim) in [("", "would have been found"), ("--verbose", "confidence")] {
        let output = run(&format!("{test} {options}"));
        assert!(output.code == 2 && first_line(&output).contains("no fault took effect"), "{output:?}");
        assert!(!output.contains(claim), "{output:?}");
        assert!(output.contains("--nemesis-delay"), "{output:?}");
    }
}

#[test]
fn a_command_that_ends_before_the_first_fault_is_told_to_shorten_the_delay() {
    if skip_without(&[TRACING]) {
        return;
    }
    let output = run("test -w command --client true --nemesis kill --nemesis-interval 1 --seeds 0..2");
    assert!(output.code == 0 && first_line(&output).contains("no fault took effect"), "{output:?}");
    assert!(
        output.contains("for example: the run ended at") && output.contains("delay` (--nemesis-delay)"),
        "{output:?}"
    );
}

#[test]
#[ignore = "slow without the optimiser"]
fn values_need_not_reach_a_program_that_is_gone() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }
    let node = root().join("examples/broadcast.py");
    let gone = format!("--set={GONE}");
    let test = "test -w broadcast --virtual --node-count 3 --time-limit 2 --settle 2".split(' ');
    let output = Workspace::new().run(test.chain([&gone, "--bin", node.to_str().unwrap()]));
    assert!(output.contains("reached all nodes that stayed up") && !output.contains("never"), "{output:?}");
}

#[test]
fn kills_are_not_called_crashes() {
    let test = "test -w broadcast --node-count 3 --time-limit 2 --nemesis kill --nemesis-interval 0.3";
    assert_eq!(run(&format!("{test} --seeds 0..3")).row("faults"), "kills in all 3 seeds");
    for options in ["", "--verbose", "--seeds 0..3 --verbose"] {
        let output = run(&format!("{test} {options}"));
        assert!(output.contains("kill") && !output.contains("crash"), "{output:?}");
    }
}

#[test]
fn the_page_has_the_sentence_of_the_terminal() {
    for options in [&*format!("broadcast --set {GONE}"), "lin-kv", "txn-list-append", "echo"] {
        let workspace = Workspace::new();
        let output = workspace.run(format!("test --time-limit 3 --html run.html -w {options}").split(' '));
        let sentence = output.stdout.lines().nth(1).unwrap().trim();
        assert!(output.code == 0 && workspace.read("run.html").contains(sentence), "{output:?}");
    }
}

#[test]
fn counts_say_what_they_count() {
    let unknown = run("test -w lin-kv --time-limit 1 --rate 5 --loss 1 --seeds 0..3");
    assert!(first_line(&unknown).starts_with("UNKNOWN  no verdict in 3 of 3 seeds"), "{unknown:?}");

    let test = "test -w lin-kv --time-limit 2 --rate 10 --node-count 3";
    let figures = &run(&format!("{test} --json")).json()["figures"];
    let [ok, fail, info] = ["ok", "fail", "info"].map(|name| figures[name].as_u64().unwrap());
    assert!(fail > 0 && run(test).contains(&format!("{ok} of {} requests succeeded", ok + fail + info)));
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_failure_names_random_losses_beside_its_faults() {
    let output = run("run quickstart --set network.loss=0.9 --verbose");
    let words = output.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        words.contains("after the random loss of") && words.contains("and a partition for 4 s"),
        "{output:?}"
    );
}
