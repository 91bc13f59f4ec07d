//! Programs in virtual time. Failures of suitable programs can be repeated and shrunk.
//! Others are reported with the reason.

use support::{CommandOutput, ROOT, TRACING, WITHOUT_PROC, Workspace, skip_without};

/// An echo node in shell that reports when it is idle. `$1` is its mistake, which it makes with the request
/// number 3. Some of the unexpected output arrives while the node has new input, so it prints that output
/// after each line.
const ECHO: &str = r#"
    say() { printf '{"src": "%s", "dest": "%s", "body": {%s}}\n' "$me" "$1" "$2"; }
    while read -r line; do
        src=${line#*\"src\":\"}; src=${src%%\"*}
        id=${line#*\"msg_id\":}; id=${id%%[,\}]*}
        case $line in
            *'"type":"init"'*)
                me=${line#*\"node_id\":\"}; me=${me%%\"*}; echos=0
                say "$src" "\"type\": \"init_ok\", \"in_reply_to\": $id, \"lockstep\": 1, \"reset\": true" ;;
            *'"type":"echo"'*)
                echo=${line#*\"echo\":}; echo=${echo%%,*}; echos=$((echos + 1))
                [ "$1$echos" = hangs3 ] && sleep 1000
                [ "$1$echos" = dies3 ] && { echo 'out of ideas' >&2; exit 3; }
                [ "$1$echos" = sighs3 ] && { printf 'first\nlast\n' >&2; exit 3; }
                [ "$1$echos" = floods3 ] && yes
                say "$src" "\"type\": \"echo_ok\", \"in_reply_to\": $id, \"echo\": $echo" ;;
        esac
        [ "$1$echos" = timers3 ] && say lockstep '"type": "done", "timer": [7, 500]' || say lockstep '"type": "done"'
        [ "$1" = prints ] && say n0 '"type": "hello"'
    done"#;

fn echo(workspace: &Workspace, options: &[&str], mistake: &str) -> CommandOutput {
    let test =
        ["test", "-w", "echo", "--node-count", "1", "--rate", "10", "--time-limit", "2", "--settle", "0"];
    workspace.run_verbose(test.iter().chain(options).copied().chain([
        "--virtual",
        "--bin",
        "sh",
        "--",
        "-c",
        ECHO,
        "sh",
        mistake,
    ]))
}

#[test]
fn a_program_that_reports_when_it_is_idle_is_deterministic() {
    let workspace = Workspace::new();
    let runs = [1, 2].map(|_| echo(&workspace, &[], ""));
    assert_eq!(runs[0].code, 0, "{:?}", runs[0]);
    assert!(runs[0].has_header("PASS", "sh under echo, 1 node, seed 0\n"), "{:?}", runs[0]);
    assert_eq!(runs[0].stdout, runs[1].stdout);
    let many = echo(&workspace, &["--seeds", "0..20"], "");
    assert!(many.has_header("PASS", "sh under echo, 1 node: 0 of 20 seeds failed\n"), "{many:?}");
}

#[test]
fn a_failure_is_saved_shrunk_and_repeated_with_the_program() {
    let workspace = Workspace::new();
    let output = echo(&workspace, &["--shrink"], "dies");
    assert_eq!(output.code, 1, "{output:?}");
    assert!(output.contains("ended (exit status: 3); it wrote to stderr: out of ideas"), "{output:?}");
    assert!(output.contains(" -> 2\n"), "the check of recovery sends the third request: {output:?}");
    let small = "failures/echo-sh-seed-0.small.json";
    let again =
        workspace.run_verbose(["run", small, "--virtual", "--bin", "sh", "--", "-c", ECHO, "sh", "dies"]);
    assert!(again.contains("out of ideas") && again.contains(" --bin sh --virtual -- -c "), "{again:?}");
}

/// An echo node whose 100th answer is wrong.
/// Before each answer n0 sends `$1` spaces to n1, and in each run it adds a line to a file.
const WORDY: &str = r#"
    say() { printf '{"src": "%s", "dest": "%s", "body": {%s}}\n' "$me" "$1" "$2"; }
    padding=$(printf "%$1s")
    while read -r line; do
        src=${line#*\"src\":\"}; src=${src%%\"*}
        id=${line#*\"msg_id\":}; id=${id%%[,\}]*}
        case $line in
            *'"type":"init"'*)
                me=${line#*\"node_id\":\"}; me=${me%%\"*}; echos=0
                say "$src" "\"type\": \"init_ok\", \"in_reply_to\": $id, \"lockstep\": 1, \"reset\": true" ;;
            *'"type":"echo"'*)
                echo=${line#*\"echo\":}; echo=${echo%%,*}; echos=$((echos + 1))
                [ "$me$echos" = n01 ] && echo run >> runs
                [ "$me$echos" = n0100 ] && echo='"wrong"'
                [ "$me" = n0 ] && say n1 "\"type\": \"note_$echos\", \"text\": \"$padding\""
                say "$src" "\"type\": \"echo_ok\", \"in_reply_to\": $id, \"echo\": $echo" ;;
        esac
        say lockstep '"type": "done"'
    done"#;

#[test]
fn a_failure_runs_once_more_and_once_without_faults_even_if_it_is_too_long_for_one_timeline() {
    let test =
        "test -w echo --node-count 2 --rate 120 --time-limit 2 --settle 0 --set network.loss=1 --virtual";
    for (options, padding, run_count) in
        [("", "200000", 3), ("--seeds 0..2 --html page.html", "1", 4), ("--seeds 0..2 --json", "1", 3)]
    {
        let workspace = Workspace::new();
        let program = ["--bin", "sh", "--", "-c", WORDY, "sh", padding];
        let output = workspace.run(test.split(' ').chain(options.split_whitespace()).chain(program));
        assert_eq!(
            (output.code, workspace.read("runs").lines().count()),
            (1, run_count),
            "{options}: {output:?}"
        );

        assert!(
            padding == "1" || (output.contains("note_100") && !output.contains("too long")),
            "{output:?}"
        );
    }
}

#[test]
fn mistakes_of_programs_are_reported_without_a_hang() {
    for (mistake, named) in [
        ("hangs", "did not print its \"done\" message within 5 s"),
        ("floods", "for one input line and was killed"),
        ("prints", "printed output while it had no input to handle"),
        ("timers", "unknown field `timer`"),
        ("sighs", "the end of n0's stderr: first last"),
    ] {
        let output = echo(&Workspace::new(), &[], mistake);
        assert!(output.code == 1 && output.contains(named), "{mistake}: {output:?}");
    }
}

#[test]
fn a_program_that_cannot_run_in_virtual_time_gets_advice() {
    let test = |program: &[&str]| {
        Workspace::new().run(["test", "-w", "echo", "--virtual", "--bin"].iter().chain(program).copied())
    };
    let output = test(&["sh", "--", "-c", "exit 7"]);
    assert!(output.code == 1 && output.stderr.contains("ended (exit status: 7)"), "{output:?}");
    let output = test(&["/no/such/program"]);
    assert!(output.code == 74 && output.stderr.contains("there is no such program"), "{output:?}");
}

/// The same node without support for virtual time. It answers each request after half a second.
const PLAIN: &str = r#"
    say() { printf '{"src": "%s", "dest": "%s", "body": {%s}}\n' "$me" "$1" "$2"; }
    while read -r line; do
        src=${line#*\"src\":\"}; src=${src%%\"*}
        id=${line#*\"msg_id\":}; id=${id%%[,\}]*}
        case $line in
            *'"type":"init"'*)
                me=${line#*\"node_id\":\"}; me=${me%%\"*}
                say "$src" "\"type\": \"init_ok\", \"in_reply_to\": $id" ;;
            *'"type":"echo"'*)
                echo=${line#*\"echo\":}; echo=${echo%%,*}
                read -r -t 0.5 nothing
                say "$src" "\"type\": \"echo_ok\", \"in_reply_to\": $id, \"echo\": $echo" ;;
        esac
    done"#;

#[test]
fn a_program_without_support_for_virtual_time_is_traced() {
    let run = || {
        let test = ["test", "-w", "echo", "--node-count", "2", "--rate", "1", "--time-limit", "60", "--json"];
        let program = ["--virtual", "--bin", "bash", "--", "-c", PLAIN];
        Workspace::new().run_verbose(test.iter().chain(&program).copied())
    };
    let runs = [run(), run()];
    if skip_without(&[TRACING]) {
        return;
    }

    assert_eq!(runs[0].code, 0, "{:?}", runs[0]);
    let report = |output: &CommandOutput| serde_json::from_str::<serde_json::Value>(&output.stdout).unwrap();
    assert_eq!(report(&runs[0])["digest"], report(&runs[1])["digest"]);
}

/// Runs a node in bash without support for virtual time that answers each request with these fields.
/// Returns `None` where ptrace is forbidden.
fn run_replying_with(workload: &str, fields: &str) -> Option<CommandOutput> {
    let node = format!(
        r#"while read -r line; do
            src=${{line#*\"src\":\"}}; src=${{src%%\"*}}
            id=${{line#*\"msg_id\":}}; id=${{id%%[,\}}]*}}
            type=${{line#*\"type\":\"}}; type=${{type%%\"*}}
            [ "$type" = init ] && {{ me=${{line#*\"node_id\":\"}}; me=${{me%%\"*}}; }}
            printf '{{"src": "%s", "dest": "%s", "body": {{"type": "%s_ok", "in_reply_to": %s, %s}}}}\n' \
                "$me" "$src" "$type" "$id" {fields}
        done"#
    );

    let test =
        ["test", "-w", workload, "--node-count", "2", "--rate", "5", "--time-limit", "4", "--settle", "0"];
    let program = ["--virtual", "--bin", "bash", "--", "-c", &node];
    let output = Workspace::new().run_verbose(test.iter().chain(&program).copied());
    (!skip_without(&[TRACING])).then_some(output)
}

#[test]
fn random_numbers_of_programs_depend_only_on_seed_and_node() {
    let runs = [(); 2].map(|()| run_replying_with("unique-ids", r#""\"id\": $SRANDOM""#));
    let [Some(one), Some(other)] = runs else { return };
    // Ids that two nodes have in common would fail the test.
    assert_eq!(one.code, 0, "{one:?}");
    assert_eq!(one.stdout, other.stdout);
}

#[test]
fn nondeterministic_failures_are_reported_with_a_likely_cause() {
    let Some(output) = run_replying_with("echo", r#""\"echo\": $(readlink /proc/self/fd/0 | tr -dc 0-9)""#)
    else {
        return;
    };
    assert!(
        output.code == 1 && output.contains("repeatable      no: two more runs differ from event "),
        "{output:?}"
    );
    assert!(output.contains("looks like a random number or a process ID."), "{output:?}");
}

#[test]
fn child_processes_may_outlive_a_request() {
    let Some(output) = run_replying_with("unique-ids", r#""\"id\": $SRANDOM"; sleep 100 &"#) else { return };
    assert_eq!(output.code, 0, "{output:?}");
}

/// A correct node in Python that refuses all fields that Maelstrom does not send.
/// It answers `init` and `topology` only after a service or a peer has answered.
const STRICT: &str = r#"
import json, sys
me, peer, begins, seen = None, None, None, []

def say(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

def init(request, type, msg_id, node_id, node_ids):
    global me, peer, begins
    me, peer, begins = node_id, node_ids[node_ids.index(node_id) - 1], request
    say("seq-kv", type="write", key=me, value=1, msg_id=1)

def write_ok(answer, type, in_reply_to):
    say(begins["src"], type="init_ok", in_reply_to=begins["body"]["msg_id"])

def topology(request, type, msg_id, topology):
    global begins
    begins = request
    say(peer, type="greet")

def greet(message, type):
    say(message["src"], type="welcome")

def welcome(message, type):
    say(begins["src"], type="topology_ok", in_reply_to=begins["body"]["msg_id"])

def broadcast(request, type, msg_id, message):
    assert begins["body"]["type"] == "topology", "a request came too early"
    say(request["src"], type="broadcast_ok", in_reply_to=msg_id)
    say(peer, type="tell", message=message)
    seen.append(message)

def tell(message_, type, message):
    seen.append(message)

def read(request, type, msg_id):
    say(request["src"], type="read_ok", messages=seen, in_reply_to=msg_id)

for line in sys.stdin:
    message = json.loads(line)
    assert sorted(message) == ["body", "dest", "id", "src"], line
    globals()[message["body"]["type"]](message, **message["body"])
"#;

#[test]
fn a_program_can_send_requests_before_it_answers_init() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = Workspace::with("node.py", STRICT);
    let test = ["test", "-w", "broadcast", "--node-count", "2", "--time-limit", "2", "--latency", "20"];
    let output = workspace.run(test.into_iter().chain(["--virtual", "--bin", "python3", "--", "node.py"]));
    assert!(skip_without(&[TRACING]) || output.code == 0, "{output:?}");
}

#[test]
fn output_without_a_newline_is_reported() {
    let test = ["test", "-w", "echo", "--node-count", "1", "--time-limit", "1", "--virtual", "--bin"];
    let program = ["sh", "--", "-c", "read -r line; printf hello; exec sleep 100"];
    let output = Workspace::new().run_verbose(test.into_iter().chain(program));
    let named = output.code == 1
        && output.contains("never answered init")
        && output.contains("without an end of line: hello");
    assert!(skip_without(&[TRACING]) || named, "{output:?}");
}

/// The `init` of the trial that finds out how to run the program equals the others.
#[test]
fn each_init_lists_the_whole_cluster() {
    let node = ECHO.replace("*'\"type\":\"init\"'*)", "*'\"type\":\"init\"'*'[\"n0\",\"n1\",\"n2\"]'*)");
    assert_ne!(node, ECHO);
    let test = ["test", "-w", "echo", "--node-count", "3", "--time-limit", "1", "--settle", "0"];
    let output = Workspace::new().run(test.into_iter().chain([
        "--virtual",
        "--bin",
        "sh",
        "--",
        "-c",
        &node,
        "sh",
        "",
    ]));

    assert_eq!(output.code, 0, "{output:?}");
}

/// A node in Python without support for virtual time. `$1` is its unusual behaviour.
const UNUSUAL: &str = r#"
import json, signal, sys, time
way, me, seen = sys.argv[1], None, []
if way == "alarm":
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init":
        me = body["node_id"]
    if body["type"] == "topology" and way == "silent":
        continue
    if body["type"] == "broadcast":
        seen.append(body["message"])
        if way == "late" and len(seen) == 2:
            time.sleep(6)
    if body["type"] == "read" and way != "omits":
        answer["messages"] = seen
    print(json.dumps({"src": me, "dest": message["src"], "body": answer}), flush=True)
"#;

#[test]
fn unusual_messages_of_nodes_are_reported() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    for (way, code, named) in [
        ("as_all_do", 0, ""),
        ("alarm", 0, ""),
        ("late", 1, "After that, Maelstrom ignores all further output of this node"),
        ("silent", 1, "never answered topology; answer it with topology_ok"),
        ("omits", 1, "messages"),
    ] {
        let workspace = Workspace::with("node.py", UNUSUAL);
        let output = workspace.run_verbose([
            "test",
            "-w",
            "broadcast",
            "--node-count",
            "1",
            "--time-limit",
            "2",
            "--virtual",
            "--bin",
            "python3",
            "--",
            "node.py",
            way,
        ]);

        if skip_without(&[TRACING]) {
            return;
        }

        assert!(output.code == code && output.contains(named), "{way}: {output:?}");
    }
}

/// Runs wait for each other if the limit of open files is low.
/// A run that needs more than the limit says what to do.
#[test]
fn runs_wait_until_enough_files_can_be_opened() {
    let workspace = Workspace::with("node.sh", ECHO);
    let test = "test -w echo --node-count 12 --time-limit 1 --settle 0 --seeds 0..6 --jobs 6 --virtual";
    let run = |limit: u32| workspace.shell(&format!("ulimit -n {limit}; $RUMORMILL {test} --bin sh node.sh"));
    let output = run(128);
    assert!(output.code == 0 && output.contains("6 of 6 seeds"), "{output:?}");

    let output = run(80);
    assert!(
        output.code == 74 && output.stderr.contains("raise the limit (ulimit -n), or run fewer nodes"),
        "{output:?}"
    );
}

/// Acts like a guard on a system without free processes, from the fifth process on.
#[test]
fn a_failed_fork_is_no_failure_of_the_node() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let script = format!(
        ": > begun.$$; set -- begun.*; [ $# -lt 5 ] || {{ printf '\\0cannot be started: 11\\n'; exit 1; }}; exec python3 '{ROOT}/examples/contrib/nodes/python/broadcast.py'"
    );
    let workspace = Workspace::with("node.sh", &script);
    let test = "test -w broadcast --node-count 5 --time-limit 1 --settle 0 --virtual --bin sh node.sh";

    for seeds in ["", "--seeds 0..2"] {
        let output = workspace.shell(&format!("rm -f begun.*; $RUMORMILL {test} {seeds}"));
        assert!(output.code == 74 && output.stdout.is_empty(), "{output:?}");
        assert!(output.stderr.contains("the system has no more processes"), "{output:?}");
    }
}

#[test]
fn stderr_of_nodes_is_shown_and_saved_in_virtual_time() {
    let workspace = Workspace::new();
    let output = echo(&workspace, &["--log-stderr"], "dies");

    // The run is repeated to check whether it is deterministic, but logged once.
    assert_eq!(output.stderr.matches("n0: out of ideas\n").count(), 1, "{output:?}");
    let output = echo(&workspace, &["--logs", "logs", "--seeds", "3..5"], "dies");
    assert_eq!(output.code, 1, "{output:?}");
    assert_eq!(
        workspace.read("logs/seed-3/n0.log") + &workspace.read("logs/seed-4/n0.log"),
        "out of ideas\n".repeat(2)
    );
}

/// The lines do not fit into a pipe, so the program reads them in several parts.
#[test]
fn long_lines_are_read_completely() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let operation = |number: u32| {
        let message = format!("{number}{}", "x".repeat(200_000));
        format!(
            r#"{{ "at": "{number}ms", "node": "n0", "request": {{ "type": "broadcast", "message": "{message}" }} }}"#
        )
    };

    let operations = (0..12).map(operation).collect::<Vec<_>>().join(", ");
    let scenario = format!(
        r#"{{ "name": "long", "nodes": 1, "settle": "1s", "protocol": {{ "gossip": {{}} }},
            "workload": {{ "broadcast": {{ "time_limit": "1s" }} }}, "operations": [{operations}] }}"#
    );

    let workspace = Workspace::with("node.py", UNUSUAL);
    workspace.write("long.json", scenario);
    let run = ["run", "long.json", "--virtual", "--bin", "python3", "--", "node.py", "as_all_do"];
    let runs = [workspace.run_verbose(run), workspace.run_verbose(run)];
    if skip_without(&[TRACING]) {
        return;
    }

    assert_eq!(runs[0].code, 0, "{:.2000?}", runs[0]);
    assert_eq!(runs[0].digest(), runs[1].digest());
}

/// A node in Python without support for virtual time, which sends each value once. Its other output differs
/// between runs if a forked process does not behave like a new one. `$1` is what it prints about itself.
const DESCRIBES_ITSELF: &str = r#"
import json, os, random, select, sys, threading, time
# Until it is closed, the process cannot be copied.
select.epoll().close()
own, me, others, seen = {"pipe": os.readlink("/proc/self/fd/0"), "nothing": None}[sys.argv[1]], None, [], set()
book, lock, began = open(__file__), threading.Lock(), time.monotonic()
book.readline()
os.urandom(8)
os.kill(os.getpid(), 0)

def say(to, **body):
    print(json.dumps({"src": me, "dest": to, "body": body}), flush=True)

def chats():
    for _ in range(20):
        time.sleep(random.random())
        with lock:
            say(others[0], type="chat", own=own, after=time.monotonic() - began, chance=os.urandom(4).hex())

for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    with lock:
        if body["type"] == "init":
            me, others = body["node_id"], [node for node in body["node_ids"] if node != body["node_id"]]
            threading.Thread(target=chats, daemon=True).start()
        if body["type"] == "broadcast":
            seen.add(body["message"])
            for other in others:
                say(other, type="tell", value=body["message"], read=book.readline())
        if body["type"] == "tell":
            seen.add(body["value"])
        if "msg_id" in body:
            answer = {"messages": sorted(seen)} if body["type"] == "read" else {}
            say(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **answer)
"#;

#[test]
fn a_forked_process_behaves_like_a_new_one() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.py", DESCRIBES_ITSELF);
    let program = |own| ["--virtual", "--bin", "python3", "--", "node.py", own];
    let many = |own, more: &[&'static str]| {
        let test = ["test", "-w", "broadcast", "--node-count", "3", "--rate", "4", "--time-limit", "6"];
        let trouble = ["--nemesis", "partition,crash", "--nemesis-interval", "2", "--seeds", "0..2"];
        workspace.run_verbose(test.into_iter().chain(trouble).chain(more.iter().copied()).chain(program(own)))
    };
    let output = many("nothing", &["--shrink"]);
    if skip_without(&[TRACING]) {
        return;
    }

    assert!(output.contains("repeatable      yes"), "{output:?}");
    let digest = |output: &CommandOutput| {
        output.stdout.lines().find(|line| line.starts_with("digest")).map(str::to_owned)
    };

    // Most processes of the many runs were forked, but none of these.
    let small = "failures/broadcast-python3-seed-0.small.json";
    let alone = workspace.run_verbose(["run", small].into_iter().chain(program("nothing")));
    assert!(alone.code == 1 && digest(&alone).is_some(), "{alone:?}");
    assert_eq!(digest(&output), digest(&alone), "{output:?} {alone:?}");

    // Output that all forked processes have in common is not mistaken for constant output.
    let output = many("pipe", &[]);
    assert!(output.contains("repeatable      no") && output.contains("a process ID"), "{output:?}");
}

/// The process that is forked first stops before it opens this file.
/// A process that has continued replaces it.
#[test]
fn forked_processes_survive_the_replacement_of_their_parent() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let opens = format!("import select\nselect.epoll().close()\n{UNUSUAL}");
    let workspace = Workspace::with("node.py", &opens);
    let test = ["test", "-w", "broadcast", "--node-count", "3", "--topology", "total", "--time-limit", "20"];

    // Without the packages of this machine, which may open files before the node does.
    let program = ["--virtual", "--bin", "python3", "--", "-S", "node.py", "as_all_do"];
    let output = workspace.run_verbose(test.into_iter().chain(program));

    // The node does not send values to others, but all nodes run to the end.
    assert!(skip_without(&[TRACING]) || !output.contains("ended (signal"), "{output:?}");
    assert!(skip_without(&[TRACING]) || output.contains("acknowledged value "), "{output:?}");
}

/// Programs that look for input from time to time, folders, and scripts that were saved on Windows.
#[test]
fn a_program_may_poll_stdin_from_its_start_on() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    let node = r#"
import json, os, select, time
held = b""
while True:
    if not select.select([0], [], [], 0)[0]:
        time.sleep(0.001)
        continue
    chunk = os.read(0, 65536)
    if not chunk:
        break
    held += chunk
    while b"\n" in held:
        line, held = held.split(b"\n", 1)
        message = json.loads(line)
        body = message["body"]
        body["in_reply_to"] = body.pop("msg_id")
        body["type"] += "_ok"
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

    workspace.write("poll.py", node);
    let test = "test -w echo --node-count 1 --time-limit 1 --virtual --bin python3 -- poll.py";
    let output = workspace.run(test.split(' '));
    assert!(skip_without(&[TRACING]) || output.code == 0, "{output:?}");
}

#[test]
fn files_that_are_no_programs_are_named() {
    let workspace = Workspace::new();
    workspace.write("windows.sh", "#!/bin/sh\r\nread -r line\r\n");
    for (file, why) in [("./windows.sh", "end as on Windows"), ("/usr", "is a folder")] {
        let output = workspace.run(["test", "-w", "echo", "--time-limit", "1", "--bin", file]);
        assert!(output.code == 64 && output.stderr.contains(why), "{output:?}");
    }
}

#[test]
fn virtual_time_names_a_missing_proc_as_the_cause() {
    if skip_without(&[WITHOUT_PROC]) {
        return;
    }
    let test = "\"$RUMORMILL\" test -w echo --bin cat --virtual";
    let output = Workspace::new().shell(&format!("unshare -rm sh -c 'mount -t tmpfs none /proc && {test}'"));
    assert!(output.code != 0 && output.stderr.contains("because /proc is not mounted"), "{output:?}");
}
