//! `hunt`, and the nemesis "reactive" behind it.

use expect_test::expect;
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::TestRunner;
use rumormill::cluster::Cluster;
use rumormill::run::{explicit, of, read};
use rumormill::strategy::storms;
use rumormill_protocols::caspaxos::CasPaxos;
use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

use crate::seed_search::find_seed;

/// A hunt for a protocol that loses values in a partition or a crash.
const FLOOD: &str = "hunt -w broadcast -p gossip:anti_entropy=null --node-count 3 --settle 1";

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" {arguments}"))
}

fn system(text: &str) -> Option<Workspace> {
    (!skip_without(&["python3", TRACING])).then(|| Workspace::with("rumormill.toml", text))
}

fn reactive_scenario(seed: u64, kinds: &Value) -> String {
    let scenario = json!({
        "name": "reactive", "seed": seed, "nodes": 3, "protocol": { "caspaxos": {} }, "warmup": "1s", "settle": "1s",
        "network": { "latency": { "exponential": { "mean": "10ms" } } },
        "workload": { "lin-kv": { "rate": 20.0, "time_limit": "6s" } },
        "nemesis": { "kinds": kinds, "interval": "500ms", "delay": "1s" }
    });
    scenario.to_string()
}

#[test]
fn reactive_faults_are_plain_faults_of_the_listed_kinds() {
    let caspaxos = support::built_in("caspaxos");
    for (kinds, allowed) in [
        (json!(["reactive", "kill"]), &["kill"][..]),
        (json!(["reactive", "partition", "pause", "slow"]), &["partition", "cut", "hold", "pause", "link"]),
    ] {
        let mut names = std::collections::BTreeSet::new();
        for seed in 0..12 {
            let scenario = read(caspaxos, "s", &reactive_scenario(seed, &kinds)).unwrap();
            let summary = caspaxos.run(&scenario, None, None);
            let listed = explicit(caspaxos, &scenario);
            assert_eq!((&listed.faults, &listed.nemesis), (&summary.faults, &None));

            let listed = read(caspaxos, "saved", &listed.to_concise_json()).unwrap();
            assert_eq!(caspaxos.run(&listed, None, None).digest, summary.digest, "seed {seed}");
            for fault in &summary.faults {
                let (begin, end) = fault.period(summary.storm_end);
                assert!(begin.as_nanos() >= 2_000_000_000 && end < summary.storm_end, "{fault:?}");
                names.insert(fault.fault.name());
            }
        }

        assert!(names.contains(allowed[0]) && names.iter().all(|name| allowed.contains(name)), "{names:?}");
    }

    let error = read(caspaxos, "s", &reactive_scenario(0, &json!(["reactive", "slow"]))).unwrap_err();
    assert!(error.to_string().contains("no fault to react with"), "{error}");
}

#[test]
fn with_a_limit_on_faults_most_seeds_have_far_fewer() {
    let caspaxos = support::built_in("caspaxos");
    let text = |seed| reactive_scenario(seed, &json!(["reactive"]));
    let median_count = |text: &dyn Fn(u64) -> String| {
        let mut counts: Vec<_> = (0..15)
            .map(|seed| {
                let scenario = read(caspaxos, "s", &text(seed)).unwrap();
                let summary = caspaxos.run(&scenario, None, None);
                assert_eq!(caspaxos.run(&explicit(caspaxos, &scenario), None, None).digest, summary.digest);
                summary.faults.len()
            })
            .collect();

        counts.sort_unstable();
        counts[7]
    };

    let chains = median_count(&|seed| text(seed).replace(r#""delay""#, r#""max_faults":16,"delay""#));
    assert!(chains >= 4 && 2 * chains < median_count(&text), "{chains}");
}

#[test]
fn requests_of_a_batch_are_sent_almost_at_once() {
    let caspaxos = support::built_in("caspaxos");
    let text = reactive_scenario(0, &json!(["pause"])).replacen('{', r#"{"load_ranges":{"batch":[4,4]},"#, 1);
    let operations = explicit(caspaxos, &read(caspaxos, "s", &text).unwrap()).operations.unwrap();
    assert!(operations.len() > 80 && operations.is_sorted_by_key(|operation| operation.at));
    let (batches, _) = operations.as_chunks::<4>();
    assert!(batches.iter().all(|[first, .., last]| last.at.since(first.at).as_nanos() < 1_500_000));
    assert!(operations.last().unwrap().at.as_nanos() > 6_000_000_000);
}

#[test]
fn clusters_and_storms_get_the_faults_that_react() {
    let text = reactive_scenario(3, &json!(["reactive", "kill"]));
    let caspaxos = of::<CasPaxos>();
    let summary = caspaxos.run(&read(caspaxos, "s", &text).unwrap(), None, None);
    let mut cluster = Cluster::<CasPaxos>::from_scenario(&text).start();
    cluster.run_for(summary.faults[0].at.since(cluster.now()));
    assert!((0..3).any(|node| !cluster.is_up(node)), "{:?}", summary.faults[0]);
    let storm = storms::<CasPaxos>(&text).new_tree(&mut TestRunner::deterministic()).unwrap().current();
    assert!(storm.scenario().nemesis.is_none() && !storm.scenario().faults.is_empty());
}

#[test]
fn other_commands_take_a_scenario_with_faults_that_react() {
    let scenario = json!({
        "name": "s", "nodes": 3, "protocol": { "gossip": { "anti_entropy": null } }, "settle": "1s", "seed": 1,
        "workload": { "broadcast": { "rate": 10.0, "time_limit": "2s" } },
        "nemesis": { "kinds": ["reactive", "partition"], "interval": "500ms" }
    });
    let workspace = Workspace::with("s.json", scenario.to_string());

    for (command, code) in
        [("run", 1), ("why", 0), ("shrink", 0), ("regress", 1), ("explore", 1), ("sweep --seeds 0..4", 1)]
    {
        let output = run(&workspace, &format!("{command} s.json"));
        assert!(output.code == code && !output.contains("panicked"), "{command}: {output:?}");
    }
}

#[test]
fn a_hunt_prints_the_command_that_shrinks_its_stored_failure_further() {
    let workspace = Workspace::new();
    run(&workspace, &format!("{FLOOD} --nemesis partition --seeds 0..3 --budget 2runs --out part"));
    assert_eq!(workspace.shell("rm -r failures").code, 0);
    let merged = run(&workspace, "merge part --out all");
    assert_says(&workspace.shell(merged.row("continue")), 0, &["value lost", "all/failures"]);
}

#[test]
fn a_right_protocol_passes_and_the_same_seeds_repeat_the_hunt() {
    let workspace = Workspace::new();
    let hunt = "hunt -w lin-kv --node-count 3 --jobs 2";
    let output = run(&workspace, &format!("{hunt} --seeds 0..8"));
    assert_says(&output, 0, &["no failure in", "that took effect", "the others served"]);

    // Only the command that goes on names the jobs.
    let repeated = workspace.shell(&format!("{} --jobs 1", output.row("repeat")));
    assert_eq!(repeated.stdout.replace("--jobs 1", "--jobs 2"), output.stdout);

    // However many runs fit into that time, the printed command repeats just those.
    let timed = run(&workspace, &format!("{hunt} --for 0.1s"));
    let repeated = workspace.shell(timed.row("repeat"));
    assert_eq!(repeated.stdout.lines().next(), timed.stdout.lines().next());
    assert_eq!(repeated.row("reached"), timed.row("reached"));
}

#[test]
fn one_kind_of_problem_is_saved_twice_if_either_of_two_faults_causes_it() {
    let workspace = Workspace::new();
    let result =
        run(&workspace, &format!("{FLOOD} --nemesis partition,crash --seeds 0..30 --json --junit junit.xml"));
    let failures = result.json()["failures"].as_array().unwrap().clone();
    let mut needs: Vec<String> = failures.iter().map(|failure| failure["faults"].to_string()).collect();
    needs.sort();
    // A race may also lose the one message by itself.
    needs.retain(|faults| faults != r#"["bad_links"]"#);
    assert_eq!(
        (result.code, needs),
        (1, vec![r#"["crash"]"#.to_owned(), r#"["cut"]"#.to_owned()]),
        "{result:?}"
    );

    assert_eq!(workspace.read("junit.xml").matches("<failure").count(), failures.len());
    for failure in failures {
        assert_says(&workspace.shell(failure["rerun"].as_str().unwrap()), 1, &["FAIL", "value lost"]);
    }
}

#[test]
fn shards_add_up_to_the_whole_hunt() {
    let workspace = Workspace::new();
    let hunt = format!("{FLOOD} --nemesis partition --nemesis-interval 1 --seeds 0..8 --json");
    for shard in 1..=2 {
        assert_eq!(run(&workspace, &format!("{hunt} --shard {shard}/2 --out part-{shard}")).code, 1);
    }

    assert_says(&run(&workspace, &format!("{hunt} --out part-1")), 64, &["has a hunt already"]);
    let whole = run(&workspace, &hunt).json();
    assert_eq!(workspace.shell("rm -r failures && mv part-2 moved").code, 0);
    let merged = run(&workspace, "merge part-1 moved --out all --json").json();
    assert_eq!((&merged["runs"], &merged["reached"]), (&whole["runs"], &whole["reached"]));
    assert_eq!(merged["failures"][0]["runs"], whole["failures"][0]["runs"]);
    assert_says(&workspace.shell(merged["failures"][0]["rerun"].as_str().unwrap()), 1, &["value lost"]);
    assert_says(&run(&workspace, "merge moved --out half"), 1, &["lacks 1 shard"]);
    assert_says(&run(&workspace, "merge part-1 part-1 --out twice"), 64, &["repeats seeds"]);
    run(&workspace, &format!("{FLOOD} --nemesis crash --seeds 8..9 --out other"));
    assert_says(&run(&workspace, "merge part-1 other --out mixed"), 64, &["is of another hunt"]);
}

#[test]
fn a_hunt_ends_at_a_failure_without_faults_and_proves_nothing_without_them() {
    let role = "settle = '1s'\n[roles.db]\nrun = 'sleep 1000'\nready = 'true'\n";
    let Some(broken) = system(&format!("{role}[checks]\nnever = 'false'")) else { return };
    assert_says(&run(&broken, "hunt"), 1, &["1 failure in 1 run", "check: never", "needs no fault"]);
    let spared = system(&format!("{role}spared = true")).unwrap();
    assert_says(&run(&spared, "hunt --seeds 0..3"), 2, &["no fault took effect"]);
}

#[test]
fn a_hunt_alone_finds_the_missing_sync_of_the_first_system() {
    let Some(workspace) = system("") else { return };
    assert_eq!(
        workspace
            .shell("rm rumormill.toml && \"$RUMORMILL\" new --system && sed -i /os.fsync/d server.py")
            .code,
        0
    );

    let output = run(&workspace, "hunt --fail-fast --budget 0s --rate 4");
    assert_says(&output, 1, &["check: nothing-lost", "crashes", "not fully shrunk", "after an outage"]);
    assert_says(&workspace.shell(output.row("next")), 1, &["was acknowledged, but is not in"]);
}

#[test]
fn reactive_faults_spare_a_role_and_are_saved_with_their_digest() {
    let Some(workspace) = system(
        "time_limit = '6s'\nsettle = '1s'\n[roles.cache]\nrun = 'sleep 1000'\nready = 'true'\nspared = true\n\
         [roles.db]\ncount = 2\nrun = 'while sleep 0.3; do echo >>log; sync; done'\nready = 'true'",
    ) else {
        return;
    };
    for (kinds, nodes) in [("reactive,crash,pause,partition", "db"), ("kill-all", r#"["db0","db1"]"#)] {
        let report =
            run(&workspace, &format!("test --nemesis {kinds} --nemesis-interval 1 --save s.json --json"))
                .json();
        let faults = serde_json::from_str::<Value>(&workspace.read("s.json")).unwrap()["faults"].to_string();
        assert!(faults.contains(nodes) && !faults.contains("cache"), "{faults}");
        assert_eq!(run(&workspace, "run s.json --json").json()["digest"], report["digest"]);
    }
}

#[test]
fn the_trace_of_a_reactive_run_is_that_of_its_saved_scenario() {
    let workspace = Workspace::new();
    let options = "--nemesis reactive,pause --nemesis-interval 0.5 --time-limit 5 --seed 1";
    assert_eq!(
        run(&workspace, &format!("test -w lin-kv --node-count 3 {options} --save s.json --trace t.jsonl"))
            .code,
        0
    );
    assert_says(&run(&workspace, "replay s.json --against t.jsonl"), 0, &[]);
}

#[test]
fn a_failure_that_cannot_be_saved_is_still_reported() {
    let workspace = Workspace::with("failures", "");
    let output = run(&workspace, &format!("{FLOOD} --nemesis partition --seeds 0..3"));
    assert_says(&output, 74, &["FAIL", "value lost", "cannot save"]);
}

#[test]
fn a_setting_with_which_a_server_does_not_start_is_a_failure() {
    let text = "settle = '1s'\n[roles.db]\nrun = 'test $MODE != $BAD && sleep 1000'\nready = 'true'\n[vary]\nMODE = [1, 2, 3]";
    let Some(workspace) = system(text) else { return };

    // The calibration has seed 0, and its own setting must work.
    let codes = [1, 2, 3].map(|bad| {
        run(&workspace, &format!("hunt --seeds 0..9 --nemesis pause --budget 0s --env BAD={bad}"))
    });

    assert_eq!(
        codes.iter().filter(|output| output.code == 1 && output.contains("in 9 runs")).count(),
        2,
        "{codes:?}"
    );
}

#[test]
fn a_hunt_names_the_action_that_never_succeeds() {
    let text = "settle = '1s'\n[roles.db]\nrun = 'sleep 1000'\nready = 'true'\n[actions]\ngood = 'true'\ntypo = 'false'";
    let Some(workspace) = system(text) else { return };
    let output = run(&workspace, "hunt --seeds 0..3 --nemesis action");
    assert_eq!(output.row("never seen"), "a success of the action typo: this PASS says nothing about that");
}

#[test]
fn if_a_failover_is_slow_every_other_run_begins_with_one() {
    // The nodes refuse requests for 6 s after the outage of the calibration has begun.
    let client = r#"while read -r request; do case $(($(date +%s) - $(date -d 2030-01-01 +%s))) in
        [3-8]) echo '{"type": "error", "code": 11}';; *) echo '{}';; esac; done"#;
    let Some(workspace) = system(&format!(
        "settle = '1s'\n[logs]\nsometimes = {{ late = 'starts at 17' }}\n\
         [roles.db]\ncount = 2\nrun = 'date \"+starts at %S\"; sleep 1000'\nready = 'true'\n[clients]\nrun = '''{client}'''\nrate = 2\n\
         requests = '''f() {{ seq -f '{{\"type\": \"put\", \"n\": %g}}' $2; }}; f'''"
    )) else {
        return;
    };

    // The outage lasts from 3 s for an interval of 14 s. All other faults end before 16 s.
    let starts_late = |seed: u64| {
        let options = format!("--seed {seed} --start-date 2030-01-01 --nemesis kill --time-limit 20");
        run(&workspace, &format!("hunt {options} --json")).json()["reached"]["seen"]["late"] == 1
    };
    assert!((0..10).any(starts_late) && !(0..10).all(starts_late));
}

#[test]
fn a_hunt_times_the_loss_of_another_server_if_nobody_misses_the_busiest() {
    // Without messages the first node counts as the busiest. Requests need only `db`.
    let client = r#"import socket, sys
for line in sys.stdin:
    try:
        socket.create_connection(("db", 80), 0.2).close()
        print("{}", flush=True)
    except OSError:
        print('{"type": "error", "code": 11}', flush=True)"#;

    let server = r#"import socket, time
time.sleep(2)
listener = socket.create_server(("", 80))
while True:
    listener.accept()[0].close()"#;

    let Some(workspace) = system(
        r#"settle = '3s'
        [roles.idle]
        count = 2
        run = 'sleep 1000'
        ready = 'true'
        [roles.db]
        run = 'python3 server.py'
        [clients]
        talk_to = 'idle'
        run = 'python3 client.py'
        rate = 5
        requests = '''f() { seq -f '{"type": "put", "n": %g}' $2; }; f'''"#,
    ) else {
        return;
    };

    workspace.write("client.py", client);
    workspace.write("server.py", server);
    let result = run(&workspace, "hunt --seed 0 --nemesis kill --time-limit 1 --json").json();
    assert!(result["settings"]["restart_ns"].as_u64() >= Some(2_000_000_000), "{result}");
}

#[test]
fn a_thread_that_spins_while_another_sleeps_is_neither_a_failure_nor_a_pass() {
    let Some(workspace) = system("[roles.db]\nrun = 'python3 server.py'\nready = 'true'") else { return };
    let server = "import threading, time\nthreading.Thread(target=time.sleep, args=[1000]).start()\ntime.sleep(2)\nfor _ in range(1 << 60): pass";
    workspace.write("server.py", server);
    let output = run(&workspace, "hunt --seeds 0..1");
    assert_says(&output, 2, &["so it polls or hangs", "threads of db began to compute", "(calibration)"]);
    assert_eq!(output.stdout.matches("proves nothing").count(), 1, "{output:?}");
}

#[test]
fn some_seeds_are_stress_runs_unless_the_load_is_given() {
    let Some(workspace) = system(
        r#"settle = '1s'
        [roles.db]
        run = 'sleep 1000'
        ready = 'true'
        [clients]
        count = 2
        run = 'while read -r request; do echo "{}"; done'
        requests = '''f() { seq -f '{"type": "put", "n": %g}' $2; }; f'''
        [checks]
        load = 'test $(wc -l < $RUMORMILL_HISTORY) -lt $MOST'"#,
    ) else {
        return;
    };

    let hunt = |seed: u64, options: &str| {
        run(&workspace, &format!("hunt --nemesis pause --budget 0s --seed {seed} {options}"))
    };

    let (seed, stressed) =
        find_seed(expect!["4"], &["only stress runs had a verdict"], |seed| hunt(seed, "--env MOST=1000000"));
    assert_eq!(stressed.code, 2, "{stressed:?}");

    let failure = &hunt(seed, "--env MOST=190 --json").json()["failures"][0];
    assert_eq!([&failure["seed"], &failure["faults"]], [&json!(seed), &json!([])]);
    assert_eq!(hunt(seed, "--env MOST=190 --rate 5 --time-limit 5 --json").json()["failures"], json!([]));
    assert!((1..10).any(|seed| hunt(seed, "--env MOST=190 --json").json()["failures"] == json!([])));
}

#[test]
fn most_reactive_seeds_have_several_actions_in_each_unit() {
    let text = "settle = '1s'\n[roles.db]\nrun = 'sleep 1000'\nready = 'true'\n[actions]\ntidy = 'true'";
    let Some(workspace) = system(text) else { return };
    let options = "--seeds 0..6 --nemesis reactive,pause,action --nemesis-interval 1 --time-limit 10 --json";
    let count = run(&workspace, &format!("hunt {options}")).json()["reached"]["actions"]["tidy"].clone();
    assert!(count.as_u64().unwrap() > 6 * 7, "{count}");
}
