//! External programs get the same messages as from Maelstrom, and mistakes that Maelstrom ignores are
//! warnings.

use support::{CommandOutput, Workspace, root, skip_without};

use super::{rumormill, run_faulty};

/// A node that copies all messages to stderr, and only answers `init`.
const LOGS_MESSAGES: &str = r#"
    while read -r line; do
        echo "heard $line" >&2
        me=$(echo "$line" | sed -n 's/.*"node_id":"\([^"]*\)".*/\1/p')
        src=$(echo "$line" | sed -n 's/.*"src":"\([^"]*\)".*/\1/p')
        [ -n "$me" ] && echo "{\"src\": \"$me\", \"dest\": \"$src\", \"body\": {\"type\": \"init_ok\", \"in_reply_to\": 1}}"
    done"#;

fn test(args: &[&str], program: &[&str]) -> CommandOutput {
    let quick = ["test", "--time-limit", "1", "--settle", "0", "--timeout", "0.5"];
    Workspace::new().run_verbose(quick.iter().chain(args).chain(&["--bin"]).chain(program).copied())
}

/// Returns the messages that nodes received, in order.
fn received(output: &CommandOutput) -> Vec<serde_json::Value> {
    let lines = output.stderr.lines().filter_map(|line| line.split_once(": heard ").map(|(_, line)| line));
    let mut received: Vec<serde_json::Value> =
        lines.map(|line| serde_json::from_str(line).unwrap()).collect();
    received.sort_by_key(|message| message["id"].as_u64());
    received
}

#[test]
fn a_node_receives_the_messages_of_maelstrom() {
    let output = test(&["-w", "echo", "--rate", "10", "--log-stderr"], &["sh", "--", "-c", LOGS_MESSAGES]);
    let received = received(&output);
    let ids: Vec<u64> = received.iter().map(|message| message["id"].as_u64().unwrap()).collect();
    assert!(ids.iter().copied().eq(0..received.len() as u64), "each message has a number: {ids:?}");

    let (inits, operations) = received.split_at(5);
    let mut greeters: Vec<&str> = inits.iter().map(|init| init["src"].as_str().unwrap()).collect();
    greeters.sort_unstable();
    assert_eq!(greeters, ["c0", "c1", "c2", "c3", "c4"], "each init comes from a client of its own");

    for init in inits {
        let names = serde_json::json!(["n1", "n2", "n3", "n4", "n5"]);
        assert_eq!((&init["body"]["node_ids"], &init["body"]["msg_id"]), (&names, &1.into()), "{init}");
    }

    // There are no answers, so each client sends one request.
    assert!(!operations.is_empty(), "{output:?}");
    for operation in operations {
        let client: u32 = operation["src"].as_str().unwrap()[1..].parse().unwrap();
        assert!(client >= 10 && operation["body"]["msg_id"] == 1, "{operation}");
    }

    assert!(
        output.stderr.contains(r#"{"type":"echo","echo":"Please echo "#),
        "there is no space: {output:?}"
    );
}

#[test]
fn nodes_can_have_other_names() {
    let names = |more: &[&str]| {
        let quick = ["-w", "echo", "--rate", "5", "--log-stderr"];
        received(&test(&[&quick, more].concat(), &["sh", "--", "-c", LOGS_MESSAGES]))[0]["body"]["node_ids"]
            .clone()
    };
    assert_eq!(names(&["--nodes", "n3,n7"]), serde_json::json!(["n3", "n7"]));
    assert_eq!(names(&["--node-count", "3"]), serde_json::json!(["n0", "n1", "n2"]));
}

#[test]
fn mistakes_that_maelstrom_ignores_are_warnings() {
    for (mistake, expected) in [
        ("twice", "twice: {"),
        ("joined", "and only the first is used; this was ignored: {"),
        ("wrong-reply", "in_reply_to 123456, but c"),
        ("no-reply-to", "without in_reply_to: {"),
    ] {
        let output = run_faulty(mistake, &[]);
        let named = output.items("  WARN at ").into_iter().find(|line| line.contains(expected));
        assert!(
            named.is_some_and(|line| line.ends_with("Maelstrom ignores such a message")),
            "{mistake}: {output:?}"
        );
        assert!(!output.stdout.starts_with("FAIL"), "{mistake}: {output:?}");
    }
}

#[test]
fn mistakes_that_maelstrom_refuses_are_reported_with_their_effect() {
    for (mistake, expected) in [
        ("extra-key", "Maelstrom then does not know whether the operation happened"),
        ("blank", "After that, Maelstrom ignores all further output of this node"),
        ("exit", "Maelstrom would have aborted"),
    ] {
        let output = run_faulty(mistake, &[]);
        assert!(output.code == 1 && output.contains(expected), "{mistake}: {output:?}");
    }

    // Both nodes make the mistake.
    let output = run_faulty("extra-key", &["--edn"]);
    assert_eq!(
        output.stdout.split_once("strict verdict").unwrap().1.matches("with the unknown key").count(),
        1,
        "{output:?}"
    );

    assert!(output.contains("more like this, also by n"), "{output:?}");
    let has_only_unknown_outcomes = output.contains(":ok-count 0,")
        && output.contains(":fail-count 0,")
        && !output.contains(":info-count 0");
    assert!(has_only_unknown_outcomes, "{output:?}");
}

#[test]
fn services_answer_nodes() {
    let output = run_faulty("service", &["--log-net-recv", "--latency", "5"]);
    assert_eq!(output.code, 0, "{output:?}");
    let answer = r#""src":"lin-kv","dest":"n0","body":{"type":"error","code":20,"text":"key does not exist","in_reply_to":1}}"#;
    assert!(output.stderr.contains(answer), "{output:?}");
}

#[test]
fn a_missing_answer_to_topology_is_reported() {
    let output = test(&["-w", "broadcast", "--node-count", "2"], &["sh", "--", "-c", LOGS_MESSAGES]);
    let expected = "did not answer topology within 1s; answer it with topology_ok";
    assert!(output.code != 0 && output.contains(expected) && !output.contains("answer init"), "{output:?}");
}

/// A correct node in Python. `$1` is an unusual behaviour that Maelstrom allows or refuses.
const UNUSUAL: &str = r#"
import json, os, select, sys, time
way, me = sys.argv[1], None

def write(message):
    os.write(1, json.dumps(message).encode() + b"\n")

if way == "greets":
    os.write(1, b"starting up\n")
while True:
    while way == "halves" and me and not select.select([0], [], [], 0)[0]:
        # The run always ends between the two halves of a line.
        os.write(1, json.dumps({"src": me, "dest": me, "body": {"type": "tick"}}).encode())
        time.sleep(0.2)
        os.write(1, b"\n")
    line = b""
    while not line.endswith(b"\n"):
        line += os.read(0, 1) or sys.exit()
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "tick":
        continue
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init":
        me = body["node_id"]
    elif body["type"] == "topology" and way == "tells":
        answer["near"] = body["topology"][me]
    elif way == "hands-on" and me != "n0":
        write({**message, "dest": "n0"})
        continue
    elif way == "hands-on":
        write({**message, "dest": "lin-kv"})
        continue
    answer.update({"echo": body["echo"]} if "echo" in body else {})
    write({"src": me, "dest": message["src"], "body": answer})
"#;

/// A node that answers wrongly, and shares one processor with four busy processes.
#[cfg(target_os = "linux")]
const CROWDED: &str = r#"
import json, os, subprocess, sys
os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
for _ in range(4):
    subprocess.Popen([sys.executable, "-c", "while True: pass"])
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "echo":
        answer["echo"] = "something else"
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

#[test]
#[cfg(target_os = "linux")]
fn failures_on_an_overloaded_machine_are_unknown() {
    if skip_without(&["python3"]) {
        return;
    }

    let workspace = Workspace::with("node.py", CROWDED);
    let test =
        ["test", "-w", "echo", "--node-count", "1", "--rate", "20", "--time-limit", "1", "--settle", "0"];
    let is_unknown = |_| {
        let output = workspace.run_verbose(test.into_iter().chain(["--bin", "python3", "node.py"]));
        output.code == 2 && output.contains("this machine was too busy for a reliable verdict")
    };

    // The busy processes may begin too late for a run of one second.
    assert!((0..5).any(is_unknown));
}

/// Runs that node in real time and in virtual time.
fn run_unusual_node(way: &str, workload: &str) -> Vec<CommandOutput> {
    if skip_without(&["python3"]) {
        return Vec::new();
    }

    let workspace = Workspace::with("node.py", UNUSUAL);
    let test = ["test", "-w", workload, "--node-count", "2", "--concurrency", "4", "--rate", "20"];
    let rest = ["--time-limit", "1", "--settle", "0", "--bin", "python3"];
    let run = |more: &[&'static str]| {
        workspace.run_verbose(
            test.into_iter().chain(rest).chain(more.iter().copied()).chain(["--", "node.py", way]),
        )
    };
    if skip_without(&[support::TRACING]) { vec![run(&[])] } else { vec![run(&[]), run(&["--virtual"])] }
}

#[test]
fn an_incomplete_last_line_is_accepted() {
    for output in run_unusual_node("halves", "echo") {
        assert_eq!(output.code, 0, "{output:?}");
    }
}

/// n1 forwards requests to n0, and n0 to the service, which answers the client.
#[test]
fn a_node_may_forward_a_request_unchanged() {
    for output in run_unusual_node("hands-on", "lin-kv") {
        assert!(output.code == 0 && !output.contains("WARN n"), "{output:?}");
    }
}

#[test]
fn an_invalid_line_before_init_ok_ends_the_test() {
    for output in run_unusual_node("greets", "echo") {
        assert!(output.code == 1 && output.contains("Maelstrom would have aborted"), "{output:?}");
    }
}

#[test]
fn topology_ok_has_no_other_fields() {
    for output in run_unusual_node("tells", "broadcast") {
        assert!(output.contains("sends topology_ok with the unknown key \"near\""), "{output:?}");
        assert!(output.code == 1 && output.contains("Maelstrom would have aborted"), "{output:?}");
    }
}

/// One node receives a message from another before its `init`.
#[test]
fn messages_to_nodes_without_init_are_reported() {
    let talks = LOGS_MESSAGES.replace(
        r#"[ -n "$me" ] &&"#,
        r#"[ -n "$me" ] && for peer in n0 n1 n2; do
            [ $peer = $me ] || echo "{\"src\": \"$me\", \"dest\": \"$peer\", \"body\": {\"type\": \"hello\"}}"
        done && "#,
    );

    let output = test(&["-w", "echo", "--node-count", "3", "--log-stderr"], &["sh", "--", "-c", &talks]);
    assert!(output.contains("which has not answered init yet"), "{output:?}");
    let early = received(&output).iter().position(|message| message["body"]["type"] == "hello");
    assert!(early.is_some_and(|place| place < 3), "it hears before its init: {output:?}");
}

#[test]
fn libraries_keep_messages_that_arrive_before_init() {
    let workspace = Workspace::new();
    for file in ["python/gossip_node.py", "javascript/gossip_node.js"] {
        let name = file.rsplit('/').next().unwrap();
        workspace.write(name, std::fs::read(root().join("examples/contrib/nodes").join(file)).unwrap());
    }

    workspace.write(
        "node.py",
        "from gossip_node import run\n\ndef setup(node):\n    node.on('hello', lambda msg: node.send('n1', type='welcome'))\n\nrun(setup)\n",
    );

    workspace.write(
        "node.js",
        "require('./gossip_node').run(node => node.on('hello', () => node.send('n1', { type: 'welcome' })));\n",
    );

    let early = r#"{"src": "n1", "dest": "n0", "body": {"type": "hello"}}"#;
    let init = r#"{"src": "c1", "dest": "n0", "body": {"type": "init", "node_id": "n0", "node_ids": ["n0"], "msg_id": 1}}"#;
    for program in ["python3 node.py", "node node.js"] {
        let output = workspace.shell(&format!("printf '%s\\n' '{early}' '{init}' | {program}"));
        // Not every machine has every language.
        if output.code == 127 {
            continue;
        }
        let kinds: Vec<_> = output.stdout.lines().map(|line| line.contains("init_ok")).collect();
        assert!(kinds == [true, false] && output.contains("welcome"), "{program}: {output:?}");
    }
}

#[test]
fn a_lost_value_is_explained_in_real_time_too() {
    let run = ["test", "-w", "broadcast", "--node-count", "3", "--time-limit", "1", "--settle", "0.5"];
    let cut = ["--nemesis", "partition", "--nemesis-interval", "20", "--rate", "20", "--bin", rumormill()];
    let node = ["--", "serve", "gossip", "--set", "anti_entropy=null"];
    let output = Workspace::new().run_verbose(run.iter().chain(&cut).chain(&node).copied());
    assert_eq!(output.code, 1, "{output:?}");
    assert!(output.contains("  last message dropped: n"), "{output:?}");
    assert!(output.contains("the link was cut by faults[0], a partition"), "{output:?}");
    assert!(output.contains("0.000s to 1.000s, fault 0, partition n"), "{output:?}");
}

#[test]
fn many_seeds_of_real_processes_are_counted() {
    let run = |more: &[&str]| {
        let quick = ["-w", "echo", "--node-count", "1", "--rate", "20"];
        test(&[&quick, more].concat(), &[rumormill(), "--", "serve", "echo"])
    };
    let output = run(&["--seeds", "3..7", "--jobs", "4"]);
    assert!(output.code == 0 && output.contains("1 node: 0 of 4 seeds failed"), "{output:?}");
    assert!(output.contains("failure rate"), "{output:?}");
    let output = run(&["--test-count", "2", "--seed", "5"]);
    assert!(output.code == 0 && output.contains("seed 5\n") && output.contains("seed 6\n"), "{output:?}");
}

/// Returns the verdict, the exit code, Maelstrom's verdict, and the verdict in the results map.
fn verdicts(output: &CommandOutput) -> (String, i32, String, String) {
    let word = output.stdout.split_whitespace().next().unwrap_or_default().to_owned();
    let after = |text: &str, mark: &str| {
        let rest = text.rsplit_once(mark).map_or_default(|(_, rest)| rest);
        rest.split([',', '\n', '}']).next().unwrap_or_default().to_owned()
    };
    let head = output.stdout.lines().find(|line| line.contains("strict verdict")).unwrap_or_default();
    (word, output.code, after(head, "Maelstrom "), after(&output.stdout, "\n :valid? "))
}

#[test]
fn headline_exit_code_and_map_agree() {
    let simulated = |more: &[&str]| {
        let test = ["test", "--time-limit", "5", "--node-count", "3", "--edn"];
        Workspace::new().run_verbose(test.iter().chain(more).copied())
    };

    let cut = ["--nemesis", "partition", "--nemesis-interval", "30", "--profile", "maelstrom"];
    let forgets = ["-w", "broadcast", "--set", "protocol.gossip.anti_entropy=null", "--settle", "1"];
    for (output, agreed) in [
        (run_faulty("none", &["--edn"]), ("PASS", 0, "says pass", "true")),
        (run_faulty("twice", &["--edn"]), ("PASS", 0, "says pass", "true")),
        (run_faulty("garbage", &["--edn"]), ("FAIL", 1, "would have stopped reading from", ":unknown")),
        (run_faulty("extra-key", &["--edn"]), ("FAIL", 1, "says fail", "false")),
        (run_faulty("exit", &["--edn"]), ("FAIL", 1, "would have aborted", "false")),
        (simulated(&["-w", "broadcast"]), ("PASS", 0, "says pass", "true")),
        (simulated(&[&forgets[..], &cut].concat()), ("FAIL", 1, "says fail", "false")),
        (simulated(&["-w", "echo", "--rate", "0.001"]), ("UNKNOWN", 2, "says pass", "true")),
        (
            simulated(&[
                "-w",
                "echo",
                "--nemesis",
                "crash",
                "--nemesis-interval",
                "1",
                "--availability",
                "total",
            ]),
            ("FAIL", 1, "says fail", "false"),
        ),
    ] {
        let (word, code, expected, map) = verdicts(&output);
        assert_eq!((&*word, code, &*expected, &*map), agreed, "{output:?}");
    }
}
