//! The command `why` finds the time of a decisive random event, and distinguishes it from effects of faults.
//! Threads do not change its output.

use expect_test::expect;
use rumormill::rng::Reseed;
use rumormill::run::{explicit, of, read};
use rumormill::time::{Span, Time};
use rumormill_diagram::transcript::{Transcript, Window};
use rumormill_protocols::flood::Flood;
use support::Workspace;

/// A value passes along a line of three nodes without retries. The last link may lose it at 5.010 s.
const CHANCE: &str = r#"{
  "name": "chance", "seed": 2, "nodes": 3, "topology": "line",
  "protocol": { "flood": { "retry": null } },
  "network": { "latency": { "constant": "10ms" }, "links": [{ "from": ["n1"], "to": ["n2"], "loss": 0.5 }] },
  "workload": { "broadcast": { "time_limit": "6s" } },
  "operations": [
    { "at": "1s", "client": 2, "node": "n2", "request": { "type": "read" } },
    { "at": "5s", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": 3 } }
  ],
  "settle": "1s"
}
"#;

/// Returns the same line without loss, but with a permanent partition.
fn partition_scenario() -> String {
    let fault = r#""faults": [{ "at": "4s", "fault": { "partition": [["n0"], ["rest"]] } }], "settle""#;
    CHANCE.replace("0.5", "0.0").replace(r#""settle""#, fault)
}

/// Creates a workspace with this scenario, and finds the first seed that fails.
fn failing_run(text: &str) -> (Workspace, String) {
    let workspace = Workspace::with("s.json", text);
    let fails = |seed: &u32| workspace.run(["run", "s.json", "--seed", &seed.to_string()]).code == 1;
    let seed = (0..20).find(fails).expect("one of twenty seeds fails");
    (workspace, seed.to_string())
}

#[test]
fn the_decisive_time_is_found() {
    let (workspace, seed) = failing_run(CHANCE);
    let output = workspace.run(["why", "s.json", "--seed", &seed, "--samples", "40", "--grid", "7", "-v"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    let lines: Vec<&str> = output.stdout.lines().filter(|line| !line.starts_with("replay ")).collect();
    expect![[r#"
        chance, seed 1, fails: broadcast: never arrived
        decided at 5.010000s: with new random draws from this instant on,
          19 of 40 runs fail; with new draws only after it, 40 of 40

        Share of runs that still fail for the same reason if all random draws from an
        instant on are replaced (40 runs for each instant):

        redrawn from  fails
           0.000000s   0.47  ███████████████████
           1.000000s   0.38  ███████████████
           5.000000s   0.50  ████████████████████
           5.010000s   0.47  ███████████████████
           7.000000s   1.00  ████████████████████████████████████████
             nothing   1.00  ████████████████████████████████████████

        what happened then
             0.000000s  n0            start         incarnation 0
             0.000000s  n1            start         incarnation 0
             0.000000s  n2            start         incarnation 0
             1.000000s  c2 -> n2      invoke        read
             1.000000s  c2 -> n2      request
             1.000000s  n2 -> c2      ok            read_ok []
             5.000000s  c0 -> n0      invoke        broadcast 3
             5.000000s  c0 -> n0      request
             5.000000s  n0            event         delivered value 3, hops 0
             5.000000s  n0 -> c0      ok            broadcast_ok
        >    5.010000s  n0 -> n1      deliver       tell [{message 3, hops 1}] (sent 5.000000s)
        >    5.010000s  n1            event         delivered value 3, hops 1
        >    5.010000s  n1 -> n2      drop          lost: tell [{message 3, hops 2}] (sent 5.010000s)
             7.000000s  c1 -> n1      invoke        read
             7.000000s  c1 -> n1      request
             7.000000s  n1 -> c1      ok            read_ok [3]
             7.000000s  c2 -> n2      invoke        read
             7.000000s  c2 -> n2      request
             7.000000s  n2 -> c2      ok            read_ok []
             7.000000s  c0 -> n0      invoke        read
             7.000000s  c0 -> n0      request
             7.000000s  n0 -> c0      ok            read_ok [3]

    "#]]
    .assert_eq(&(lines.join("\n") + "\n"));
}

#[test]
fn the_short_report_shows_the_decisive_events() {
    let (workspace, seed) = failing_run(CHANCE);
    let output = workspace.run(["why", "s.json", "--seed", &seed, "--samples", "20", "--grid", "7"]);
    assert!(output.stdout.starts_with("FAIL") && output.stdout.lines().count() <= 25, "{output:?}");
    assert!(output.contains("Decided at 5.01") && output.contains("> 5.010000s n1 -> n2 drop"), "{output:?}");
}

#[test]
fn failures_caused_by_faults_are_decided_from_the_start() {
    let (workspace, seed) = failing_run(&partition_scenario());
    let output = workspace.run(["why", "s.json", "--seed", &seed, "--samples", "10", "--grid", "5"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert!(output.contains("Decided from the start: ") && !output.contains("█"), "{output:?}");
    assert!(output.contains(&format!(" shrink s.json --seed {seed}\n")), "{output:?}");
    let json =
        workspace.run(["why", "s.json", "--seed", &seed, "--samples", "10", "--grid", "5", "--json"]).json();
    assert_eq!((json["decided"].as_str(), json["between_ns"].is_null()), (Some("from-the-start"), true));
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_output_does_not_depend_on_the_number_of_threads() {
    let (workspace, seed) = failing_run(CHANCE);
    for more in [&["--json"][..], &[]] {
        let output =
            |jobs: &str| workspace.run(["why", "s.json", "--seed", &seed, "--jobs", jobs].iter().chain(more));
        assert_eq!(output("1").stdout, output("3").stdout);
    }

    let json = workspace.run(["why", "s.json", "--seed", &seed, "--json"]).json();
    assert_eq!(json["decided"], "at", "{json}");
    assert_eq!(json["between_ns"][0], 5_010_000_000_u64, "{json}");
    let points = json["points"].as_array().unwrap();
    assert!(points.iter().all(|point| point["samples"] == 20), "{json}");
    assert!(points.last().unwrap()["redrawn_from_ns"].is_null(), "{json}");
}

#[test]
fn a_passing_run_is_refused() {
    let workspace = Workspace::with("s.json", CHANCE.replace("0.5", "0.0"));
    let output = workspace.run(["why", "s.json"]);
    assert_eq!((output.code, output.stdout.as_str()), (64, ""), "{output:?}");
    assert!(
        output.stderr.contains("does not fail") && output.stderr.contains("give a --seed that fails"),
        "{output:?}"
    );

    for args in [["--samples", "0"], ["--grid", "x"], ["--jobs", "0"]] {
        assert_eq!(workspace.run(["why", "s.json"].iter().chain(&args)).code, 64, "{args:?}");
    }
}

#[test]
fn a_scenario_can_expect_the_failure() {
    let (workspace, seed) =
        failing_run(&CHANCE.replace(r#""settle""#, r#""expect": { "lost": "<1" }, "settle""#));
    let args =
        ["why", "s.json", "--seed", &seed, "--set", "expect.verdict=fail", "--samples", "2", "--grid", "2"];
    assert_eq!(workspace.run(args).code, 0);
}

/// Returns the transcript of a run of [`CHANCE`]. From the given time on, random decisions use another seed.
fn transcript(reseed: Option<Reseed>) -> Vec<String> {
    let text = CHANCE.replace(r#""constant": "10ms""#, r#""uniform": { "min": "1ms", "max": "20ms" }"#);
    let flood = of::<Flood>();
    let full = explicit(flood, &read(flood, "s.json", &text).unwrap());
    let mut told = Vec::new();
    let mut transcript = Transcript::new(&mut told, Window::ALL);
    flood.run(&full, reseed, Some(&mut transcript));
    String::from_utf8(told).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn another_seed_keeps_all_earlier_events() {
    let original = transcript(None);
    let from = |secs| Time::ZERO + Span::from_secs(secs);
    assert_eq!(transcript(Some(Reseed { from: from(0), seed: 2 })), original, "the seed is the run's own");
    assert_eq!(transcript(Some(Reseed { from: from(6), seed: 9 })), original, "nothing is drawn so late");

    let redrawn = transcript(Some(Reseed { from: from(5), seed: 9 }));
    assert_ne!(redrawn, original);
    let past = |lines: &[String]| -> Vec<String> {
        lines.iter().filter(|line| !line.trim().starts_with(['5', '7'])).cloned().collect()
    };
    assert!(past(&original).len() > 5, "{original:?}");
    assert_eq!(past(&redrawn), past(&original));
}
