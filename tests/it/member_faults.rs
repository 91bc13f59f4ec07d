//! Faults of single members: they fail for good, join later, are slow, or come and go.

use rumormill::cluster::{Cluster, ms, secs};
use rumormill::node::Node as _;
use rumormill::protocol::gossip::Gossip;
use rumormill::run::{of, read};
use rumormill::time::Time;
use rumormill::workload::broadcast::Request;
use rumormill::workload::{Metric, Verdict};
use rumormill_protocols::swim::Swim;
use support::{TRACING, Workspace, skip_without};

fn run(faults: &str, nemesis: &str) -> rumormill::run::Summary {
    let text = format!(
        r#"{{ "name": "members", "nodes": 6, "protocol": {{ "swim": {{}} }}, "network": {{ "latency": {{ "constant": "5ms" }} }},
              "workload": {{ "membership": {{ "time_limit": "60s" }} }}, "settle": "30s", "faults": [{faults}]{nemesis} }}"#
    );
    of::<Swim>().run(&read(of::<Swim>(), "members", &text).unwrap(), None, None)
}

#[test]
fn a_node_can_fail_permanently_and_another_join_later() {
    let summary = run(
        r#"{ "at": "10s", "for": "ever", "fault": { "crash": ["n1"] } }, { "at": "20s", "fault": { "join": ["n5"] } }"#,
        "",
    );
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    let [falls, crashes, restarts] = ["falls", "crashes", "restarts"].map(|figure| summary.metric(figure));
    assert_eq!([falls, crashes, restarts], [1, 1, 0].map(|count| Some(Metric::Count(count))));
    assert!(matches!(summary.metric("join_known_max"), Some(Metric::Span(_))));
}

#[test]
fn permanently_partitioned_groups_need_not_list_each_other() {
    let summary =
        run(r#"{ "at": "10s", "for": "ever", "fault": { "partition": [["n0..n2"], ["rest"]] } }"#, "");
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    assert_eq!(summary.metric("false_alarms"), Some(Metric::Count(18)));
}

#[test]
fn nodes_come_and_go() {
    let churn = |session: &str| {
        format!(
            r#", "nemesis": {{ "kinds": ["churn"], "churn": {{ "session": "{session}", "absence": "5s", "shape": 0.6 }} }}"#
        )
    };

    let crashes = |session| match run("", &churn(session)).metric("crashes") {
        Some(Metric::Count(count)) => count,
        other => panic!("{other:?}"),
    };
    let often = crashes("5s");
    let rarely = crashes("60s");
    assert!((15..90).contains(&often) && rarely < often / 2, "{often} and {rarely}");
}

#[test]
fn a_busy_node_handles_its_inputs_one_by_one() {
    let fault =
        r#"[{ "at": "1s", "for": "20s", "fault": { "busy": { "nodes": ["n1"], "every": "500ms" } } }]"#;
    let scenario = format!(
        r#"{{ "name": "busy", "nodes": 2, "protocol": {{ "gossip": {{ "anti_entropy": "1h" }} }},
              "workload": {{ "broadcast": {{ "time_limit": "20s" }} }}, "operations": [], "faults": {fault} }}"#
    );
    let mut cluster = Cluster::<Gossip>::from_scenario(&scenario).latency(ms(1)).start();
    cluster.run_for(secs(1));
    for value in 0..4 {
        cluster.call(0, Request::Broadcast { message: value.into() }).unwrap();
    }

    let known = |cluster: &Cluster<Gossip>| cluster.node(1).durable().len();
    let mut times = Vec::new();
    for count in 1..=4 {
        times.push(cluster.run_until(secs(10), |cluster| known(cluster) == count).unwrap());
    }

    assert_eq!(times, [1_500, 2_000, 2_500, 3_000].map(|millis| Time::ZERO + ms(millis)));
}

#[test]
fn invalid_faults_are_explained() {
    let workspace = Workspace::new();
    let run = |fault: &str| {
        let scenario = format!(
            r#"{{ "name": "x", "nodes": 3, "protocol": {{ "swim": {{}} }}, "workload": {{ "membership": {{}} }}, "faults": [{fault}] }}"#
        );
        workspace.write("x.json", &scenario);
        workspace.run(["check", "x.json"])
    };

    for (fault, why) in [
        (r#"{ "at": "1s", "for": "2s", "fault": { "join": ["n1"] } }"#, "joins at one instant"),
        (r#"{ "at": "1s", "fault": { "busy": { "nodes": ["n1"], "every": "0s" } } }"#, "0s has no effect"),
        (r#"{ "at": "1s", "for": "forever", "fault": { "crash": ["n1"] } }"#, "not a length of time"),
    ] {
        let output = run(fault);
        assert!(output.code == 65 && output.stderr.contains(why), "{fault}: {output:?}");
    }
}

/// The example in Python keeps its list of members right while processes are killed.
#[cfg(unix)]
#[test]
#[ignore = "slow without the optimiser"]
fn the_python_example_passes() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let node = support::root().join("examples/membership.py");
    let node = node.to_str().unwrap();
    let ran = Workspace::new().run_verbose([
        "test",
        "-w",
        "membership",
        "--bin",
        node,
        "--node-count",
        "4",
        "--virtual",
        "--time-limit",
        "30",
        "--nemesis",
        "kill",
        "--seeds",
        "0..2",
    ]);

    assert_eq!(ran.code, 0, "{}{}", ran.stdout, ran.stderr);
}

#[test]
fn a_node_that_is_busy_from_the_start_starts_late_and_then_works() {
    let summary =
        run(r#"{ "at": "0s", "for": "30s", "fault": { "busy": { "nodes": ["n1"], "every": "5ms" } } }"#, "");
    assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
    assert_eq!(summary.metric("false_alarms"), Some(Metric::Count(0)));
}

#[test]
fn a_process_that_hangs_for_ever_has_failed() {
    for kind in ["pause", "suspend"] {
        let summary =
            run(&format!(r#"{{ "at": "10s", "for": "ever", "fault": {{ "{kind}": ["n1"] }} }}"#), "");
        assert_eq!(summary.verdict, Verdict::Pass, "{kind}: {:?}", summary.problems);
        let [falls, alarms] = ["falls", "false_alarms"].map(|figure| summary.metric(figure));
        assert_eq!([falls, alarms], [1, 0].map(|count| Some(Metric::Count(count))), "{kind}");
    }
}

#[test]
fn an_undetected_failure_does_not_count_as_detected_in_time() {
    let summary = run(
        r#"{ "at": "10s", "for": "1s", "fault": { "crash": ["n1"] } }, { "at": "20s", "for": "ever", "fault": { "crash": ["n2"] } }"#,
        "",
    );
    assert_eq!(summary.metric("unnoticed"), Some(Metric::Count(1)));
    assert_eq!(summary.metric("all_know_within_30s"), Some(Metric::Number(0.5)));
}
