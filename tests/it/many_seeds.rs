//! The command `test` has the options of Maelstrom and runs in virtual time.
//! It counts the failures of many seeds and saves the first.

use serde_json::Value as Json;
use support::{Workspace, fixed_command, program, root, skip_without};

const LOSSY: [&str; 8] = [
    "test",
    "-w",
    "broadcast",
    "--loss",
    "0.3",
    "--set",
    "protocol.gossip.anti_entropy=null",
    "--time-limit=5",
];

fn json(out: &str) -> Json {
    serde_json::from_str(out).unwrap()
}

#[test]
fn only_the_workload_is_required() {
    let output = Workspace::new().run_verbose(["test", "-w", "broadcast"]);
    assert!(
        output.code == 0 && output.has_header("PASS", "gossip under broadcast, 5 nodes, seed 0"),
        "{output:?}"
    );
}

/// Returns the keys of a printed map in their order, each with its parent keys.
fn keys(out: &str) -> Vec<String> {
    let mut keys: Vec<String> = Vec::new();
    let mut above: Vec<&str> = Vec::new();
    let mut rest = out;
    while let Some(at) = rest.find(['{', '}', ':', '"']) {
        let (mark, after) = rest[at..].split_at(1);
        rest = after;
        match mark {
            "{" => above.push(""),
            "}" => _ = above.pop(),
            "\"" => rest = &after[after.find('"').unwrap() + 1..],
            _ => {
                let key = after.split([' ', ')', '}', ',', '\n']).next().unwrap();
                *above.last_mut().unwrap() = key;
                keys.push(above.join("/"));
            }
        }
    }
    keys
}

#[test]
fn the_results_map_has_the_keys_of_maelstrom() {
    let output = Workspace::new().run_verbose(["test", "-w", "broadcast", "--time-limit", "5", "--edn"]);
    let map = &output.stdout[output.stdout.find('{').unwrap()..output.stdout.rfind('}').unwrap() + 1];

    // Printed by Maelstrom 0.2.3 and later, from :stats on, when no value is stale.
    let theirs = "
{:stats {:valid? true, :count 54, :ok-count 54, :fail-count 0, :info-count 0, :by-f
 {:broadcast {:valid? true, :count 20, :ok-count 20, :fail-count 0, :info-count 0},
  :read {:valid? true, :count 34, :ok-count 34, :fail-count 0, :info-count 0}}},
 :availability {:valid? true, :ok-fraction 1.0},
 :net {:all {:send-count 248, :recv-count 248, :msg-count 248, :msgs-per-op 4.5925927},
       :clients {:send-count 128, :recv-count 128, :msg-count 128},
       :servers {:send-count 120, :recv-count 120, :msg-count 120, :msgs-per-op 2.2222223},
       :valid? true},
 :workload {:worst-stale (), :duplicated-count 0, :valid? true, :lost-count 0, :lost (), :stable-count 20,
            :stale-count 0, :stale (), :never-read-count 0,
            :stable-latencies {0 0, 0.5 0, 0.95 0, 0.99 0, 1 0},
            :attempt-count 20, :never-read (), :duplicated {}},
 :valid? true}";

    assert_eq!(keys(map), keys(theirs), "{map}");
    assert!(map.contains("\n :net {:all {:send-count ") && map.ends_with("\n :valid? true}"), "{map}");
    assert_eq!(output.digest().len(), 16, "{output:?}");
    assert!(output.row("replay").ends_with("test -w broadcast --time-limit 5 --edn --seed 0"), "{output:?}");
}

#[test]
fn init_and_topology_are_counted_as_messages() {
    let workspace = Workspace::new();
    for (workload, greetings) in [("broadcast", 4), ("g-set", 2), ("echo", 2)] {
        let json = json(&workspace.run(["test", "-w", workload, "--node-count", "7", "--json"]).stdout);
        let count = |pointer: &str| json.pointer(pointer).unwrap().as_u64().unwrap();
        let clients = 2 * count("/stats/count") + 7 * greetings;
        assert_eq!(count("/net/clients/send_count"), clients, "{workload}");
        assert_eq!(count("/net/clients/recv_count"), clients, "{workload}");
        assert_eq!(count("/net/all/msg_count"), clients + count("/net/servers/msg_count"), "{workload}");
    }
}

#[test]
fn the_output_does_not_depend_on_the_number_of_jobs() {
    let workspace = Workspace::new();
    let with = |jobs: &str| {
        let mut args: Vec<&str> = LOSSY.to_vec();
        args.extend(["--seeds", "0..40", "--jobs", jobs]);
        workspace.run_verbose(args)
    };
    let one = with("1");
    assert!(
        one.code == 1
            && one.stderr.is_empty()
            && one.contains("of 40 seeds failed")
            && one.contains("95 % interval"),
        "{one:?}"
    );

    assert_eq!(one.stdout, with("2").stdout);
    assert_eq!(one.stdout, with("5").stdout);
}

#[test]
fn the_first_failure_is_saved_and_can_be_repeated() {
    let workspace = Workspace::new();
    let mut args: Vec<&str> = LOSSY.to_vec();
    args.extend(["--nemesis", "partition,crash,pause,flaky,slow,wipe", "--nemesis-interval", "1"]);
    let many = workspace.run(args.iter().copied().chain(["--seeds", "0..20", "--json"]));
    let many = json(&many.stdout);
    let seed = many["first_failure"]["seed"].as_u64().unwrap().to_string();
    assert_eq!(many["runs"], 20);
    assert!(many["seeds_in_which"]["dropped_by_loss"].as_u64().unwrap() == 20, "{many}");

    let one = workspace.run(args.iter().copied().chain(["--seed", &seed, "--json"]));
    let kept = format!("failures/broadcast-gossip-seed-{seed}.json");
    assert!(workspace.path(&kept).exists(), "a failing scenario is written unasked");
    let again = workspace.run(["run", &kept, "--json"]);
    assert_eq!(
        json(&again.stdout)["digest"],
        json(&one.stdout[..one.stdout.rfind('}').unwrap() + 1])["digest"]
    );

    let explicit = std::fs::read_to_string(workspace.path(&kept)).unwrap();
    assert!(
        explicit.contains("\"operations\"") && !explicit.contains("nemesis"),
        "everything is drawn: {explicit}"
    );
}

#[test]
fn another_failure_with_the_same_name_gets_its_own_file() {
    let workspace = Workspace::new();
    let failing =
        ["test", "-w", "broadcast", "--time-limit", "5", "--set", "protocol.gossip.anti_entropy=null"];
    for (loss, name) in [("0.5", ""), ("0.6", "-2"), ("0.5", ""), ("0.7", "-3"), ("0.6", "-2")] {
        let output = workspace.run_verbose(failing.iter().chain(&["--loss", loss]));
        assert_eq!(output.row("saved"), format!("failures/broadcast-gossip-seed-0{name}.json"));
        assert!(workspace.read(output.row("saved")).contains(&format!("\"loss\": {loss}")));
    }

    assert_eq!(std::fs::read_dir(workspace.path("failures")).unwrap().count(), 3);
    let long = format!("name={}", "x".repeat(300));
    let output = workspace.run_verbose(failing.iter().chain(&["--loss", "0.5", "--set", &long]));
    assert!(output.code == 1 && output.row("saved").len() < 100, "{output:?}");
}

#[test]
fn too_low_availability_fails_the_test() {
    let workspace = Workspace::new();
    let crashing =
        ["test", "-w", "broadcast", "--nemesis", "crash", "--nemesis-interval", "2", "--availability"];
    let total = workspace.run_verbose(crashing.into_iter().chain(["total"]));
    assert!(total.code == 1 && total.contains("expected availability = 1"), "{total:?}");
    assert_eq!(workspace.run(crashing.into_iter().chain(["0.1"])).code, 0);
}

/// If all nodes were down for most of a run, there would be too few responses for a verdict, and the exit
/// code would be 2.
#[cfg(unix)]
#[test]
#[ignore = "slow without the optimiser"]
fn nodes_that_are_killed_again_and_again_still_get_a_verdict() {
    if skip_without(&["python3"]) {
        return;
    }

    let test = "$RUMORMILL test --verbose -w unique-ids --nemesis kill --nemesis-interval 2 --time-limit 10 --seeds 0..10";
    let program = root().join("examples/contrib/nodes/python/unique_ids.py");
    let program = format!("--virtual --bin python3 '{}'", program.display());
    for node in ["", &program] {
        let output = Workspace::new().shell(&format!("{test} {node}"));
        assert!(output.code == 0 && output.contains("0 of 10 seeds failed"), "{output:?}");
        assert!(output.contains("a node went down: 10"), "{output:?}");
    }
}

#[test]
fn an_invalid_option_exits_with_64_or_65_and_advice() {
    let workspace = Workspace::new();
    for (args, code, expected) in [
        (vec!["-w", "broadcats"], 64, "did you mean `broadcast`?"),
        (vec!["-w", "broadcast", "-p", "gosip"], 65, "did you mean `gossip`?"),
        (vec!["-w", "broadcast", "--nemesis", "partitoin"], 65, "did you mean `partition`?"),
        (vec!["-w", "broadcast", "--topology", "gird"], 65, "did you mean `grid`?"),
        (vec!["-w", "broadcast", "--seeds", "5..5"], 64, "contains no seed"),
        (vec!["-w", "broadcast", "--seeds", "x"], 64, "such as 0..1000"),
        (vec!["-w", "broadcast", "--concurrency", "n"], 64, "such as 4n"),
        (vec!["-w", "broadcast", "--loss", "2"], 65, "not a probability"),
        (vec!["-w", "broadcast", "--rate", "-1"], 65, "is not a valid rate"),
        (vec!["-w", "broadcast", "--time-limit", "-1"], 64, ""),
    ] {
        let output = workspace.run(std::iter::once("test").chain(args.iter().copied()));
        assert!(output.code == code && output.stderr.contains(expected), "{args:?}: {output:?}");
    }
}

#[test]
fn a_closed_pipe_does_not_change_the_exit_code() {
    if skip_without(&["bash"]) {
        return;
    }

    let program = program().to_str().unwrap();
    for (loss, code) in [("1", "1"), ("0", "0")] {
        let line = format!(
            "{program} test -w broadcast --time-limit 5 --loss {loss} | true; echo ${{PIPESTATUS[0]}}"
        );
        let output =
            fixed_command("bash").current_dir(Workspace::new().path("")).args(["-c", &line]).output();
        assert_eq!(String::from_utf8(output.unwrap().stdout).unwrap().trim(), code, "--loss {loss}");
    }
}

#[test]
fn too_many_threads_are_refused() {
    for jobs in ["0", "1025", "18446744073709551615"] {
        let output = Workspace::new().run(["test", "-w", "broadcast", "--seeds", "0..3", "--jobs", jobs]);
        assert!(output.code == 64 && output.stderr.contains("write a number from 1 to 1024"), "{output:?}");
    }
}

#[test]
fn the_bound_of_two_seeds_is_as_weak_as_they_are() {
    // A bug that shows in 77.64 % of the seeds escapes two of them once in twenty tests.
    let output = Workspace::new().run("test -w echo -p echo --seeds 0..2 --time-limit 1".split(' '));
    assert!(output.contains("A bug that shows in 77.7 % of the seeds"), "{output:?}");
}
