//! The program on systems that refuse threads, and programs with many threads in virtual time.

use support::{CommandOutput, ROOT, TRACING, Workspace, skip_without};

/// Runs the program on a system that refuses all threads, because their stacks are too large.
fn run_without_threads(args: &[&str]) -> CommandOutput {
    let workspace = Workspace::new();
    let mut command = workspace.command();
    command.env("RUST_MIN_STACK", (1_u64 << 47).to_string()).args(args);
    CommandOutput::new(command.output().expect("the program can be run"))
}

#[test]
fn one_thread_gives_the_same_result_as_many() {
    for args in [
        &["sweep", "quickstart", "--seeds", "0..3", "--jobs", "8"][..],
        &["test", "-w", "echo", "--time-limit", "1", "--seeds", "0..3", "--jobs", "8"],
        &["spread", "-n", "1000", "-k", "3", "-r", "9", "--trials", "1000", "--jobs", "8"],
        &["why", "lossy-without-repair", "--samples", "4", "--grid", "2", "--jobs", "8"],
        &["shrink", "lossy-without-repair", "--jobs", "8", "--out", "small.json"],
    ] {
        let run_without_threads = run_without_threads(args);
        let many = Workspace::new().run(args);
        assert_eq!(
            (run_without_threads.code, &run_without_threads.stdout),
            (many.code, &many.stdout),
            "{args:?}: {run_without_threads:?}"
        );
    }
}

#[test]
fn commands_that_need_threads_report_it() {
    let bin = support::program().to_str().unwrap();
    for (args, expected) in [
        (&["serve", "echo"][..], "error: cannot create a thread to read stdin; raise the limit"),
        (
            &["test", "-w", "echo", "--bin", bin, "--", "serve", "echo"],
            "the system has no more processes, threads",
        ),
    ] {
        let output = run_without_threads(args);
        assert!(output.code == 74 && output.stderr.contains(expected), "{args:?}: {output:?}");
    }
}

/// Tests a program in tests/fixtures in virtual time. Returns `None` if ptrace is forbidden.
fn run_traced(limit_of_files: u32, options: &str, program: &str) -> Option<CommandOutput> {
    if skip_without(&["python3"]) {
        return None;
    }
    let output = Workspace::new().shell(&format!(
        "ulimit -n {limit_of_files}; exec \"$RUMORMILL\" test --verbose --virtual --settle 1 {options} --bin python3 -- \"{ROOT}\"/tests/fixtures/{program}"
    ));
    (!skip_without(&[TRACING])).then_some(output)
}

/// Asserts that two runs pass with the same digest, also with these limits of open files.
fn assert_passes_twice(limits_of_files: [u32; 2], options: &str, program: &str) {
    let [Some(one), Some(other)] = limits_of_files.map(|limit| run_traced(limit, options, program)) else {
        return;
    };
    assert!(one.code == 0 && other.code == 0, "{one:?} {other:?}");
    assert_eq!(one.digest(), other.digest());
}

#[test]
fn a_thread_per_message_works() {
    let options = "-w broadcast --node-count 4 --topology total --rate 25 --time-limit 4 --latency 10 \
                   --nemesis partition --nemesis-interval 1";
    assert_passes_twice([1024, 120], options, "timer_per_message.py");
}

/// The program ends if a call does not behave like Linux.
#[test]
fn system_calls_of_threads_and_timers_behave_like_linux() {
    let options = "-w unique-ids --node-count 1 --concurrency 1 --rate 1 --time-limit 16";
    // With few threads the kernel schedules them, with many it does not.
    for idle in [0, 30] {
        assert_passes_twice([1024; 2], options, &format!("thread_calls.py {idle}"));
    }
}

/// A node that answers with an address in its memory.
const ANSWERS_ADDRESS: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "echo":
        answer["echo"] = id(message)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

#[test]
fn forbidden_system_calls_are_reported() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.py", ANSWERS_ADDRESS);
    let test = "\"$RUMORMILL\" test --verbose -w echo --virtual --node-count 1 --rate 5 --time-limit 1 --settle 0 --bin python3 -- node.py";
    let output = workspace.shell(test);
    if skip_without(&[TRACING]) {
        return;
    }

    assert!(output.contains("repeatable yes") && !output.contains("random addresses"), "{output:?}");
    let output = workspace.shell(&format!("python3 \"{ROOT}\"/tests/fixtures/like_a_container.py {test}"));
    assert!(
        output.contains("has its memory at random addresses") && output.contains("repeatable no"),
        "{output:?}"
    );

    assert!(
        output.contains("that a warning of this run names") && !output.contains("looks like a random number"),
        "{output:?}"
    );
}
