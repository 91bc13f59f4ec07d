//! How programs start in virtual time. Processes of many runs are forked from one that has already started,
//! and each behaves like a process that was started for its run alone.
use support::{TRACING, Workspace, skip_without};

const SCENARIO: &str = r#"{ "name": "small", "nodes": 2, "settle": "1s", "protocol": { "gossip": {} },
    "workload": { "broadcast": { "rate": 5.0, "time_limit": "2s" } } }"#;

/// A node that sends random numbers to its peers.
/// `$1` says what it does with the generator before it reads its first line.
const PYTHON: &str = r#"
import json, os, random, sys

own = random.Random() if sys.argv[1] == "seeds two" else random
if sys.argv[1] == "seeds again":
    random.seed()
state = random.getstate() if sys.argv[1] == "draws and restores" else None
drawn = random.random() if sys.argv[1].startswith("draws") else None
if state:
    random.setstate(state)
if sys.argv[1] == "draws and seeds again":
    random.seed()
if sys.argv[1] == "asks like malloc":
    drawn = os.getrandom(8, os.GRND_NONBLOCK).hex()
values = []

def say(me, to, **body):
    print(json.dumps({"src": me, "dest": to, "body": body}), flush=True)

for line in sys.stdin:
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    if body["type"] == "init":
        others = [node for node in body["node_ids"] if node != me]
    if body["type"] == "broadcast":
        values.append(body["message"])
        for to in others:
            say(me, to, type="tell", value=body["message"], drawn=drawn, chance=[random.random(), own.random()], bytes=os.urandom(4).hex())
    if body["type"] == "tell":
        values.append(body["value"])
    if "msg_id" in body:
        more = {"messages": values} if body["type"] == "read" else {}
        say(me, message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **more)
"#;

const RUBY: &str = r#"
require "json"
STDOUT.sync = true
values, others = [], []
STDIN.each_line do |line|
  message = JSON.parse(line)
  me, body = message["dest"], message["body"]
  others = body["node_ids"] - [me] if body["type"] == "init"
  if body["type"] == "broadcast"
    values << body["message"]
    told = {type: "tell", value: body["message"], chance: [rand, Random.new.rand, "a".hash]}
    others.each { |to| puts JSON.generate({src: me, dest: to, body: told}) }
  end
  values << body["value"] if body["type"] == "tell"
  next unless body["msg_id"]
  answer = {type: body["type"] + "_ok", in_reply_to: body["msg_id"]}
  answer[:messages] = values if body["type"] == "read"
  puts JSON.generate({src: me, dest: message["src"], body: answer})
end
"#;

/// Runs the program with three seeds, and then with the last one alone.
/// Both runs of this seed must be the same, and differ from the others.
fn assert_forks_are_like_new_processes(program: &[&'static str]) {
    let workspace = Workspace::with("small.json", SCENARIO);
    workspace.write("node.py", PYTHON);
    workspace.write("node.rb", RUBY);
    let program = || ["--virtual", "--bin"].into_iter().chain(program.iter().copied());
    let sweep = ["sweep", "small.json", "--seeds", "0..3", "--jobs", "1", "--out", "runs"];
    let output = workspace.run_verbose(sweep.into_iter().chain(program()));
    if skip_without(&[TRACING]) {
        return;
    }

    assert_eq!(output.code, 0, "{output:?}");
    // This compares forks with processes that are started anew.
    let alone = ["run", "small.json", "--seed", "2", "--check-determinism"];
    let alone = workspace.run_verbose(alone.into_iter().chain(program()));
    assert_eq!(alone.code, 0, "{alone:?}");

    let runs = workspace.read("runs/runs.jsonl");
    let digests = runs.lines().map(|line| line.split_once(r#""digest":""#).expect("a run has a digest").1);
    let digests: Vec<&str> = digests.map(|rest| &rest[..16]).collect();
    assert_eq!(digests.len(), 3, "{output:?}");
    assert!(
        alone.digest().starts_with(digests[2]),
        "{program:?}: {digests:?}, {alone:?}",
        program = program().last()
    );

    assert!(digests[0] != digests[1] && digests[1] != digests[2], "{digests:?}");
}

#[test]
fn forked_python_is_reseeded_in_each_run() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    for case in
        ["seeds again", "seeds two", "draws and restores", "draws and seeds again", "asks like malloc"]
    {
        assert_forks_are_like_new_processes(&["python3", "--", "node.py", case]);
    }
}

#[test]
fn forked_ruby_is_reseeded_in_each_run() {
    if !skip_without(&["ruby"]) {
        assert_forks_are_like_new_processes(&["ruby", "--", "node.rb"]);
    }
}

/// A node for `echo` that counts its starts in a file, before it reads its first line.
const COUNTS_STARTS: &str = r#"
import json, os, sys
count = int(open("count").read())
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init":
        with open("count", "w") as file:
            file.write(str(count + 1))
    body = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **({"echo": body["echo"]} if "echo" in body else {})}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

#[test]
fn a_fork_reads_and_writes_files_like_a_started_process() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let appends = COUNTS_STARTS.replace("for line", "open('starts', 'a').write('x')\nfor line");
    for program in [COUNTS_STARTS, &appends] {
        let workspace = Workspace::with("node.py", program);
        workspace.write("count", "0");
        let output = workspace.shell(
            "\"$RUMORMILL\" test -w echo --virtual --real-files --node-count 1 --time-limit 1 --seeds 0..4 --jobs 1 --bin python3 -- node.py",
        );
        assert_eq!((output.code, workspace.read("count").as_str()), (0, "4"), "{output:?}");

        // One more process is started to probe the program.
        assert!(program == COUNTS_STARTS || workspace.read("starts") == "xxxxx");
    }
}

/// A script that waits for another program before it executes the node is not mistaken for a node that polls
/// its input.
#[test]
fn a_script_may_wait_before_it_executes_the_node() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = Workspace::with("small.json", SCENARIO);
    workspace.write("node.py", PYTHON);
    workspace.write("node.sh", "sleep 0.4\nexec python3 node.py waits\n");
    let output = workspace.run(["run", "small.json", "--virtual", "--bin", "sh", "--", "node.sh"]);
    assert!(skip_without(&[TRACING]) || output.code == 0, "{output:?}");
}

#[test]
fn a_node_that_crashes_at_its_start_is_not_blamed_for_the_programs_of_its_script() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = Workspace::with("small.json", SCENARIO);
    workspace.write("node.py", "raise SystemExit('out of ideas')");
    workspace.write("node.sh", "sleep 0.1\nexec python3 node.py\n");
    let output = workspace.run(["run", "small.json", "--virtual", "--bin", "sh", "--", "node.sh"]);
    assert!(output.code != 0 && !output.stderr.contains("it started a child process"), "{output:?}");
    assert!(skip_without(&[TRACING]) || output.stderr.contains("out of ideas"), "{output:?}");
}
