//! External programs as nodes: correct ones pass, each mistake is reported, and no process outlives a run.

use std::collections::BTreeMap;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use indexmap::IndexMap;
use serde_json::value::RawValue;
use support::{
    CommandOutput, TIMEOUT, TRACING, Workspace, example, fixed_command, root, send_signal, skip_without,
};

mod kills;
mod maelstrom;

/// Returns the path of the program, as an argument.
fn rumormill() -> &'static str {
    support::program().to_str().unwrap()
}

fn faulty_program() -> PathBuf {
    example("faulty_echo")
}

/// Runs two nodes with ten echoes per second, for one second.
fn run_faulty(mistake: &str, more: &[&str]) -> CommandOutput {
    let quick = ["--time-limit", "1", "--settle", "0", "--timeout", "0.5"];
    run_faulty_with(mistake, &[&quick, more].concat())
}

/// Runs two nodes with ten echoes per second.
fn run_faulty_with(mistake: &str, more: &[&str]) -> CommandOutput {
    let bin = faulty_program().display().to_string();
    let test = ["test", "-w", "echo", "--bin", &bin, "--node-count", "2", "--rate", "10"];
    Workspace::new().run_verbose(test.into_iter().chain(more.iter().copied()).chain(["--", "--sin", mistake]))
}

#[test]
fn a_correct_program_passes_in_real_time() {
    let output = run_faulty("none", &[]);
    assert!(output.code == 0 && output.has_header("PASS", "faulty_echo under echo, 2 nodes"), "{output:?}");
    assert!(
        output.contains("digest          none: a run in real time cannot be repeated exactly"),
        "{output:?}"
    );

    assert!(
        output.contains("--seed 0 -- --sin none\n"),
        "the line to paste keeps the program's arguments: {output:?}"
    );
}

#[test]
fn the_largest_seed_is_run() {
    let output = run_faulty("exit", &["--seed", &u64::MAX.to_string()]);
    assert_eq!(output.code, 1, "{output:?}");
}

#[test]
fn a_line_that_arrives_in_parts_is_accepted() {
    let output = run_faulty("slow-writer", &[]);
    assert_eq!(output.code, 0, "{output:?}");
}

#[test]
fn nodes_receive_their_topology() {
    let script = format!("{INIT_OK}; read topology; echo \"$topology\" >&2; cat > /dev/null");
    let test = ["test", "-w", "broadcast", "--node-count", "1", "--time-limit", "0.1", "--timeout", "0.3"];
    let rest = ["--settle", "0", "--topology", "total", "--log-stderr", "--bin", "sh", "--", "-c", &script];
    let output = Workspace::new().run(test.into_iter().chain(rest));
    assert!(output.stderr.contains(r#""topology":{"n0":[]}"#), "{output:?}");
}

#[test]
#[cfg(target_os = "linux")]
fn a_suspended_guard_does_not_stop_the_run() {
    let script = format!("{INIT_OK}; kill -STOP $PPID; cat > /dev/null");
    let test = ["test", "-w", "echo", "--node-count", "1", "--time-limit", "0.1", "--timeout", "0.3"];
    let output = Workspace::new()
        .run_verbose(test.into_iter().chain(["--settle", "0", "--bin", "sh", "--", "-c", &script]));
    assert!(output.code == 2 && output.contains("clients sent no requests"), "{output:?}");
}

#[test]
fn each_mistake_is_reported_with_node_line_and_advice() {
    let mistakes = [
        ("newline", "without an end of line: {\"body\""),
        ("half", "without an end of line: {\"src\""),
        ("number", "sends a response that is not valid JSON (number out of range): {"),
        ("long-type", "sends a response of type \"xxxx"),
        ("long-key", "sends echo_ok with the unknown key \"xxxx"),
        (
            "garbage",
            "printed a line that is not a message (expected value): \\u{1b}[2Jgot an echo, answering; stdout is for messages only",
        ),
        ("not-utf-8", "not UTF-8"),
        ("extra-key", "sends echo_ok with the unknown key \"debug\""),
        ("blank", "printed a blank line"),
        ("wrong-client", "answers c999, but there is no such client: {"),
        ("init-twice", "disconnected after the first answer: {"),
        ("key-of-its-own", "the unknown key \"time\" beside src, dest and body"),
        ("wrong-type", "sends a response of type \"echoed\": "),
        ("unknown-dest", "sends a message to n99, but the nodes are n0 to n1: "),
        ("src", "sends a message with src \"somebody\""),
        ("exit", "ended (exit status: 7) during the run"),
        ("mute", "did not answer init within 1s; answer it with init_ok"),
        ("refuses", "answers init with {"),
        ("late", "ms, but clients time out after 500ms: {"),
    ];
    // They mostly wait, so all run in parallel.
    std::thread::scope(|scope| {
        for (mistake, expected) in mistakes {
            _ = scope.spawn(move || assert_reported(mistake, expected, &run_faulty(mistake, &[])))
        }
    });
}

fn assert_reported(mistake: &str, expected: &str, output: &CommandOutput) {
    let named = output.items("  - at ").iter().any(|line| line.contains(" s, n") && line.contains(expected));
    assert!(mistake == "mute" || !output.contains("did not answer init"), "{mistake}: {output:?}");
    assert!(output.code == 1 && named && output.stderr.is_empty(), "{mistake} says `{expected}`: {output:?}");
    assert!(!output.stdout.contains('\x1b'), "{mistake}: control characters are escaped");
    assert!(output.stdout.len() < 10_000, "{mistake}: what nodes say is cut short");
}

#[test]
fn a_node_that_does_not_read_is_reported_and_delays_no_others() {
    let bin = faulty_program().display().to_string();
    // A single node gets all lines. A busy machine needs more time to fill the pipe.
    let test = ["test", "-w", "echo", "--bin", &bin, "--node-count", "1", "--rate", "5000", "--settle", "0"];
    let run = |seconds: &str| {
        let time = ["--time-limit", seconds, "--timeout", "0.5", "--concurrency", "6000"];
        let output =
            Workspace::new().run(test.into_iter().chain(time).chain(["--json", "--", "--sin", "deaf"]));
        // On a machine that is too busy the verdict is unknown.
        assert!([1, 2].contains(&output.code), "{output:?}");
        output.json()["problems"].to_string()
    };

    let is_reported = |problems: &str| problems.contains("does not read: 10000 lines or 8 MiB are queued");
    assert!(["8", "20", "45"].into_iter().any(|seconds| is_reported(&run(seconds))));
}

/// Returns the peak memory of a run of two nodes with this mistake, in MiB.
#[cfg(target_os = "linux")]
fn peak_memory(mistake: &str) -> u64 {
    let mut runner = fixed_command(rumormill())
        .args([
            "test",
            "-w",
            "echo",
            "--node-count",
            "2",
            "--time-limit",
            "1",
            "--timeout",
            "0.5",
            "--settle",
            "0",
        ])
        .args(["--latency", "200", "--rate", "50", "--bin"])
        .arg(faulty_program())
        .args(["--", "--sin", mistake])
        .stdout(Stdio::null())
        .spawn()
        .unwrap();

    let mut peak = 0;
    while runner.try_wait().unwrap().is_none() {
        // The process may end while its files are read.
        let status = std::fs::read_to_string(format!("/proc/{}/status", runner.id())).unwrap_or_default();
        let most = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.trim().strip_suffix(" kB"));
        peak = peak.max(most.map_or(0, |most| most.parse().unwrap()));
        std::thread::sleep(Duration::from_millis(10));
    }
    peak / 1024
}

#[test]
#[cfg(target_os = "linux")]
fn large_output_of_nodes_does_not_fill_the_memory() {
    for mistake in ["long-lines", "endless-log"] {
        let peak = peak_memory(mistake);
        assert!(peak < 150, "{mistake}: {peak} MiB");
    }
}

#[test]
fn a_flood_is_reported_and_late_replies_from_flooded_nodes_are_tolerated() {
    let test = ["--time-limit", "5", "--settle", "0", "--timeout", "0.5", "--latency", "100"];
    let output = run_faulty_with("floods", &test);
    assert_reported("floods", "floods: printed more than 20000 lines in one second", &output);

    let complaints = output.items("  - at ");
    // On a busy machine any node may be late.
    let others: Vec<_> = complaints.iter().filter(|it| !it.contains("clients time out after ")).collect();
    assert!(matches!(&others[..], [only] if only.contains(" s, n0 floods")), "{complaints:?}");
}

#[test]
fn a_node_that_closes_stdout_delays_no_others() {
    let bin = faulty_program().display().to_string();
    let test = ["test", "-w", "echo", "--bin", &bin, "--node-count", "12", "--rate", "100", "--settle", "0"];
    let rest = ["--time-limit", "1", "--timeout", "0.5", "--json", "--", "--sin", "silent"];
    let output = Workspace::new().run_verbose(test.into_iter().chain(rest));
    let problems = output.json()["problems"].to_string();
    assert!(problems.contains("(and 10 more like this, also by n"), "{output:?}");
    // Only n0 is correct: it gets nine requests, and answers almost all of them in time.
    assert!(output.json()["stats"]["ok_count"].as_u64().unwrap() > 6, "{output:?}");
}

#[test]
fn a_node_that_closes_stdin_is_reported() {
    let script = &format!("{INIT_OK}; exec 0<&-; sleep 60");
    let test = ["test", "-w", "echo", "--node-count", "1", "--time-limit", "1", "--rate", "20"];
    let rest = ["--timeout", "0.2", "--settle", "0", "--bin", "bash", "--", "-c", script];
    let output = Workspace::new().run_verbose(test.into_iter().chain(rest));
    assert!(output.code != 0 && output.contains("closed its stdin and gets no more messages"), "{output:?}");
}

#[test]
fn messages_after_an_invalid_line_are_delivered() {
    let output = run_faulty("garbage", &["--json"]);
    let report: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(report["stats"]["ok_count"], report["stats"]["count"], "{report}");
    assert_eq!(report["verdict"], "fail");
}

#[test]
fn stderr_of_nodes_is_saved_to_the_given_folder() {
    let workspace = Workspace::new();
    let bin = faulty_program().display().to_string();
    let test =
        ["test", "-w", "echo", "--bin", &bin, "--node-count", "1", "--time-limit", "1", "--settle", "0"];
    let kept =
        workspace.run(test.into_iter().chain(["--timeout", "0.2", "--logs", "logs", "--", "--sin", "exit"]));
    assert_eq!(kept.code, 1, "{kept:?}");
    assert_eq!(std::fs::read_to_string(workspace.path("logs/n0.log")).unwrap(), "this node has had enough\n");

    let shown =
        workspace.run(test.into_iter().chain(["--timeout", "0.2", "--log-stderr", "--", "--sin", "exit"]));
    assert!(shown.stderr.contains("n0: this node has had enough"), "{shown:?}");
}

/// Runs need few open files per node.
/// They wait for each other, and a run that needs more than the limit says what to do.
#[test]
#[cfg(target_os = "linux")]
fn runs_in_virtual_time_respect_the_limit_of_open_files() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let run = |limit: u32| {
        let workspace =
            Workspace::with("node.py", "import sys\nsys.path[0] = sys.argv[1]\nimport unique_ids\n");
        let library = root().join("examples/contrib/nodes/python");
        let test = "test -w unique-ids --node-count 12 --time-limit 1 --virtual --seeds 0..6 --jobs 6";
        workspace.shell(&format!(
            "ulimit -n {limit}; $RUMORMILL {test} --bin python3 node.py '{}'",
            library.display()
        ))
    };

    let output = run(128);
    assert!(output.code == 0 && output.contains("6 of 6 seeds"), "{output:?}");
    let output = run(80);
    assert!(
        output.code == 74 && output.stderr.contains("raise the limit (ulimit -n), or run fewer nodes"),
        "{output:?}"
    );
}

#[test]
fn programs_that_cannot_run_are_reported() {
    let workspace = Workspace::new();
    for (name, text, mode) in
        [("orphan", "#!/no/such\n", 0o755), ("locked", "#!/bin/sh\n", 0o644), ("text", "\u{1}\n", 0o755)]
    {
        workspace.write(name, text);
        std::fs::set_permissions(workspace.path(name), Permissions::from_mode(mode)).unwrap();
    }

    for (args, code, expected) in [
        (
            vec!["--bin", "no/such/program"],
            74,
            "--bin no/such/program: cannot be started; there is no such program",
        ),
        (vec!["--bin", "orphan"], 74, "for the file in this folder: --bin ./orphan"),
        (vec!["--bin", "./orphan"], 74, "the interpreter named in its first line"),
        (vec!["--bin", "./locked"], 74, "make it executable"),
        (vec!["--bin", "./text"], 74, "it is not a program for this machine"),
        (vec!["--bin", "true", "--nodes", "n1,alpha"], 64, "a node's name is n and a number"),
        (vec!["--bin", "true", "--nodes", "n1,n2,n1"], 64, "--nodes: n1 is listed twice"),
        (vec!["-p", "echo", "--nodes", "n1"], 64, "--nodes: this works only with real processes"),
        (vec!["--bin", "true", "--nemesis", "skew"], 64, "clocks of real processes cannot be skewed"),
        (vec!["--bin", "true", "--shrink"], 64, "a run in real time cannot be repeated; add --virtual"),
        (vec!["--logs", "text/logs"], 74, "--logs text/logs: the folder cannot be created"),
        (vec!["-p", "echo", "--grace", "5"], 64, "--grace: the nodes have no disks"),
        (vec!["-p", "echo", "x"], 64, "x: this works only with a program of your own"),
    ] {
        let output = workspace
            .run(["test", "-w", "echo", "--time-limit", "1"].into_iter().chain(args.iter().copied()));
        assert!(output.code == code && output.stderr.contains(expected), "{args:?}: {output:?}");
    }
}

#[test]
fn built_in_protocols_pass_as_processes_with_partitions_and_pauses() {
    for (workload, protocol) in [("broadcast", "gossip"), ("pn-counter", "pn-counter")] {
        let test = [
            "test",
            "-w",
            workload,
            "--bin",
            rumormill(),
            "--rate",
            "30",
            "--time-limit",
            "2",
            "--settle",
            "3",
        ];

        let storm =
            ["--latency", "20", "--nemesis", "partition,pause", "--nemesis-interval", "0.5", "--json"];
        let output =
            Workspace::new().run(test.into_iter().chain(storm).chain(["--", "serve", protocol, "--memory"]));
        assert_eq!(output.code, 0, "{workload}: {output:?}");

        let report: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
        assert!(report["faults"].as_array().is_some_and(|faults| faults.len() > 1), "{report}");
    }
}

/// Returns the keys of the first line of each kind.
fn kinds(trace: &str) -> BTreeMap<String, Vec<String>> {
    let mut kinds = BTreeMap::new();
    let mut lines = trace.lines();
    let mut last = 0;
    let keys = |line: &str| -> Vec<String> {
        let fields: IndexMap<String, Box<RawValue>> = serde_json::from_str(line).unwrap();
        // The event of a node that is down when its pause ends has a key for it.
        fields.into_keys().filter(|key| key != "down").collect()
    };
    kinds.insert("header".to_owned(), keys(lines.next().unwrap()));

    for line in lines {
        let record: serde_json::Value = serde_json::from_str(line).unwrap();
        let time = record["at_ns"].as_u64().unwrap();
        assert!(last <= time, "time does not go back: {line}");
        last = time;
        // A message that was dropped by a partition names the fault.
        let kind = [&record["kind"], &record["why"]].map(|word| word.as_str().unwrap_or_default()).join(" ");
        kinds.entry(kind.trim_end().to_owned()).or_insert_with(|| keys(line));
    }
    kinds
}

#[test]
fn time_in_a_trace_does_not_go_back_when_two_faults_end_at_once() {
    let workspace = Workspace::new();
    let kill = |node| serde_json::json!({ "at": "100ms", "for": "100ms", "fault": { "kill": [node] } });
    let faults = format!("faults=[{}, {}]", kill("n0"), kill("n1"));
    let test = "test -w echo --node-count 2 --time-limit 1 --settle 0 --trace trace.jsonl --set".split(' ');
    workspace.run(test.chain([&faults, "--bin", rumormill(), "--", "serve", "echo"]));
    assert!(kinds(&workspace.read("trace.jsonl")).contains_key("fault_ends"));
}

#[test]
fn traces_of_real_and_simulated_runs_have_the_same_format() {
    let workspace = Workspace::new();
    let test = [
        "test",
        "-w",
        "broadcast",
        "--node-count",
        "5",
        "--rate",
        "30",
        "--time-limit",
        "2",
        "--settle",
        "2",
    ];

    let storm = [
        "--latency",
        "20",
        "--nemesis",
        "partition,pause,wipe",
        "--nemesis-interval",
        "0.3",
        "--loss",
        "0.1",
        "--trace",
    ];

    let run = |more: &[&str]| {
        workspace.run_verbose(test.iter().chain(&storm).chain(more).copied());
        std::fs::read_to_string(workspace.path(more[0])).unwrap()
    };
    let real = run(&["real.jsonl", "--bin", rumormill(), "--", "serve", "gossip"]);
    assert!(
        real.contains("\"why\": \"down\"") && !real.contains("\"why\": \"absent\""),
        "who was killed is down"
    );

    let real = kinds(&real);
    let simulated = kinds(&run(&["simulated.jsonl", "-p", "gossip"]));

    // These events depend on the timing of a run, and so on the load of the machine.
    let depends_on_timing = |kind: &str| ["timeout", "late", "drop_request down"].contains(&kind);
    for (kind, keys) in &real {
        if depends_on_timing(kind) && !simulated.contains_key(kind) {
            continue;
        }
        // Not every storm has all reasons for dropped messages, which have the same keys.
        let alike =
            simulated.get(kind).or_else(|| simulated.get(kind.starts_with("drop ").then_some("drop loss")?));
        assert_eq!(Some(keys), alike, "{kind}");
    }

    // Events inside of a node are not visible from outside.
    let within = ["event", "timer"];
    let unseen: Vec<&String> = simulated.keys().filter(|kind| !real.contains_key(*kind)).collect();

    // Not every storm has all reasons for dropped messages.
    let may_lack =
        |kind: &str| within.contains(&kind) || depends_on_timing(kind) || kind.starts_with("drop ");
    assert!(unseen.iter().all(|kind| may_lack(kind)), "{unseen:?}");
}

#[test]
fn a_value_lost_with_its_only_node_is_forgiven() {
    let test = ["test", "-w", "broadcast", "--bin", rumormill(), "--node-count", "2", "--rate", "50"];
    let storm =
        ["--time-limit", "2", "--settle", "5", "--nemesis", "wipe", "--nemesis-interval", "0.3", "--json"];

    // For half a second only the node that acknowledged it has the value.
    let rest = ["--latency", "500", "--", "serve", "gossip"];
    let run = |grace: &str, seed: &str| {
        let options = ["--grace", grace, "--seed", seed];
        let output =
            Workspace::new().run_verbose(test.iter().chain(&storm).copied().chain(options).chain(rest));
        let report: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
        let figure = |name: &str| report["figures"][name].as_u64().unwrap();
        (output.code, figure("lost"), figure("forgiven"))
    };

    let (lenient, strict) = std::thread::scope(|scope| {
        // In real time the value may be sent just in time, so there are several runs.
        let strict = ["0", "1", "2", "3"].map(|seed| scope.spawn(move || run("0", seed)));
        // On a busy machine there may be nothing to forgive.
        let mut lenient = vec![run("100", "0")];
        for seed in ["1", "2", "3", "4"] {
            if lenient.iter().all(|(_, _, forgiven)| *forgiven == 0) {
                lenient.push(run("100", seed));
            }
        }

        (lenient, strict.map(|strict| strict.join().unwrap()))
    });

    assert!(lenient.iter().all(|(code, lost, _)| *code != 1 && *lost == 0), "{lenient:?}");
    assert!(lenient.iter().any(|(_, _, forgiven)| *forgiven > 0), "{lenient:?}");
    assert!(strict.iter().all(|(_, _, forgiven)| *forgiven == 0), "{strict:?}");
    assert!(strict.iter().any(|(code, lost, _)| *code == 1 && *lost > 0), "{strict:?}");
}

#[test]
fn requests_wait_behind_messages_in_the_profile_maelstrom() {
    let median = |profile: &str| {
        let test = [
            "test",
            "-w",
            "broadcast",
            "--bin",
            rumormill(),
            "--rate",
            "50",
            "--time-limit",
            "3",
            "--settle",
            "1",
        ];

        let rest =
            ["--latency", "50", "--topology", "line", "--profile", profile, "--json", "--", "serve", "flood"];
        let output = Workspace::new().run_verbose(test.into_iter().chain(rest));
        assert_eq!(output.code, 0, "{output:?}");

        let report: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
        report["figures"]["stable_latency_p50_ns"].as_u64().unwrap()
    };

    let ideal = median("ideal");
    let maelstrom = median("maelstrom");
    assert!(maelstrom < ideal, "{maelstrom} < {ideal}: what waits behind a message sees it");
}

#[test]
fn both_profiles_apply_latency_and_partitions() {
    let check = |profile: &str| {
        let workspace = Workspace::new();
        let test = ["test", "-w", "broadcast", "--bin", rumormill(), "--node-count", "3", "--rate", "50"];
        let storm = ["--time-limit", "2", "--settle", "0", "--timeout", "1", "--latency", "100"];
        let cuts = ["--nemesis", "partition", "--nemesis-interval", "0.3", "--trace", "trace.jsonl"];
        let rest = ["--profile", profile, "--", "serve", "gossip"];
        workspace.run_verbose(test.iter().chain(&storm).chain(&cuts).chain(&rest).copied());

        let trace = workspace.read("trace.jsonl");
        let lines = trace.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
        let under_way = lines
            // Messages that a node sends before the start of the clock are sent at 0, so their latency seems
            // shorter.
            .filter(|line| line["kind"] == "deliver" && line["sent_ns"] != 0)
            .map(|line| line["at_ns"].as_u64().unwrap() - line["sent_ns"].as_u64().unwrap());
        assert!(under_way.min().is_some_and(|least| least >= 100_000_000), "{profile}: {trace:.2000}");
        assert!(trace.contains("\"why\": \"cut\""), "{profile}: {trace:.2000}");
    };
    std::thread::scope(|scope| ["ideal", "maelstrom"].map(|profile| _ = scope.spawn(move || check(profile))));
}

#[test]
fn time_in_a_pause_does_not_count_as_delay() {
    let pauses = [
        "--timeout",
        "0.5",
        "--time-limit",
        "3",
        "--nemesis",
        "pause",
        "--nemesis-interval",
        "0.8",
        "--settle",
        "0",
        "--json",
    ];

    let output = run_faulty_with("none", &pauses);
    assert!(output.json()["figures"]["pauses"].as_u64().unwrap() > 0, "{output:?}");
    assert_eq!(output.json()["problems"], serde_json::json!([]), "{output:?}");
    assert_eq!(output.json()["figures"]["restarts"], 0, "{output:?}");
}

/// Returns how many processes have this word in their command line.
fn count_processes(word: &str) -> usize {
    let lines = std::fs::read_dir("/proc").unwrap().filter_map(|entry| {
        // A process may end while its files are read.
        std::fs::read(entry.ok()?.path().join("cmdline")).ok()
    });
    lines.filter(|line| String::from_utf8_lossy(line).contains(word)).count()
}

fn wait_until(what: impl Fn() -> bool) -> bool {
    let began = Instant::now();
    while began.elapsed() < TIMEOUT / 3 {
        if what() {
            return true;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    false
}

#[test]
fn no_process_outlives_an_interrupted_run() {
    let word = format!("sin-{}", std::process::id());
    let mut runner = fixed_command(rumormill())
        .args(["test", "-w", "echo", "--node-count", "5", "--time-limit", "60", "--nemesis", "pause"])
        .args(["--nemesis-interval", "0.2", "--bin"])
        .arg(faulty_program())
        .args(["--", "--sin", &word])
        .current_dir(env!("CARGO_TARGET_TMPDIR"))
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();

    let all = if cfg!(target_os = "linux") { 11 } else { 6 };
    assert!(wait_until(|| count_processes(&word) == all), "five nodes, their guards, and who runs them");
    std::thread::sleep(Duration::from_millis(500));
    send_signal(&runner, rustix::process::Signal::INT);
    assert_eq!(runner.wait().unwrap().code(), Some(130));
    assert!(
        wait_until(|| count_processes(&word) == 0),
        "{} processes outlive the run",
        count_processes(&word)
    );
}

#[test]
fn child_processes_end_with_their_node() {
    let word = format!("3600.{}", std::process::id());
    // The second child leaves the process group and the session of the node. Only Linux can find it.
    let script = if cfg!(target_os = "linux") {
        format!("sleep {word} & setsid sleep {word} & cat > /dev/null")
    } else {
        format!("sleep {word} & cat > /dev/null")
    };

    let test =
        ["test", "-w", "echo", "--node-count", "2", "--time-limit", "1", "--timeout", "0.2", "--settle", "0"];
    let output = Workspace::new().run_verbose(test.into_iter().chain(["--bin", "sh", "--", "-c", &script]));
    assert!(output.code != 0 && output.contains("did not answer init"), "{output:?}");
    assert_eq!(count_processes(&word), 0, "processes outlive the run");
}

/// A shell command that answers `init` as n0.
const INIT_OK: &str =
    r#"read init; echo '{"src": "n0", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1}}'"#;

/// Starts a runner whose node starts `sleep` in the background and in a new session, and does not read any
/// further messages.
#[cfg(target_os = "linux")]
fn start_sleeping_node(word: &str, more: &[&str]) -> std::process::Child {
    let script = format!("{INIT_OK}; sleep {word} & setsid sleep {word} & exec sleep {word}");
    let mut runner = fixed_command(rumormill());
    runner.args(["test", "-w", "echo", "--node-count", "1", "--time-limit", "60"]);
    runner.args(more).args(["--bin", "sh", "--", "-c", &script]).current_dir(env!("CARGO_TARGET_TMPDIR"));
    runner.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
}

#[test]
#[cfg(target_os = "linux")]
fn no_process_outlives_a_killed_run() {
    let word = format!("3601.{}", std::process::id());
    let mut runner = start_sleeping_node(&word, &[]);
    assert!(
        wait_until(|| count_processes(&word) == 5),
        "a node with two children and a guard, and who runs it"
    );

    runner.kill().unwrap();
    runner.wait().unwrap();
    assert!(
        wait_until(|| count_processes(&word) == 0),
        "{} processes outlive the run",
        count_processes(&word)
    );
}

/// The runner may end before its guard asks for a signal.
#[test]
#[cfg(target_os = "linux")]
fn a_guard_without_its_runner_starts_no_program() {
    let workspace = Workspace::new();
    assert_eq!(workspace.run(["guard", "1", "--", "touch", "started"]).code, 1);
    assert!(!workspace.path("started").exists());
}

#[test]
#[cfg(target_os = "linux")]
fn a_pause_stops_child_processes_too() {
    let word = format!("3602.{}", std::process::id());
    let mut runner = start_sleeping_node(&word, &["--nemesis", "pause", "--nemesis-interval", "0.5"]);
    let states = || {
        let processes = std::fs::read_dir("/proc").unwrap().filter_map(|entry| {
            let path = entry.ok()?.path();
            let line = std::fs::read(path.join("cmdline")).ok()?;
            let stat = std::fs::read_to_string(path.join("stat")).ok()?;
            let state = stat.rsplit(") ").next()?.chars().next()?;
            (line == format!("sleep\0{word}\0").as_bytes()).then_some(state)
        });
        processes.collect::<Vec<char>>()
    };

    let count = |wanted| states().into_iter().filter(|state| *state == wanted).count();
    assert!(wait_until(|| count('T') == 3), "{:?}: a node and its two children stand still", states());
    assert!(wait_until(|| count('S') == 3), "{:?}: all go on", states());
    send_signal(&runner, rustix::process::Signal::INT);
    assert_eq!(runner.wait().unwrap().code(), Some(130));
    assert_eq!(count_processes(&word), 0, "processes outlive the run");
}

#[test]
#[cfg(target_os = "linux")]
fn the_exit_status_of_a_node_is_reported() {
    let test = ["test", "-w", "echo", "--node-count", "1", "--time-limit", "1", "--timeout", "0.2"];
    let ends = [
        ("echo last >&2; exit 200", "ended (exit status: 200) during the run; the node wrote to stderr"),
        ("kill -SEGV $$", "ended (signal: 11 (SIGSEGV)) during the run"),
        ("kill -KILL $$", "ended (signal: 9 (SIGKILL)) during the run"),
        // A daemon that keeps stdout open does not hide the end of the node.
        ("sleep 9 & exit 3", "ended (exit status: 3) during the run"),
    ];

    let check = |(end, expected): (&str, &str)| {
        let script = format!("{INIT_OK}; {end}");
        let rest = ["--settle", "0", "--bin", "bash", "--", "-c", &script];
        let output = Workspace::new().run_verbose(test.into_iter().chain(rest));
        assert!(output.code != 0 && output.contains(expected), "{end}: {output:?}");
    };

    std::thread::scope(|scope| {
        for end in ends {
            scope.spawn(move || check(end));
        }
    });
}

#[test]
fn logged_lines_lie_between_their_request_and_the_end_of_the_run() {
    if skip_without(&["python3"]) {
        return;
    }

    let workspace = Workspace::new();
    let test =
        "test -w echo --node-count 1 --time-limit 1 --settle 1 --timeout 60 --log-stderr --trace trace.jsonl";
    let node = root().join("tests/fixtures/talking_node.py").display().to_string();
    let output = workspace.run(test.split(' ').chain(["--bin", "python3", "--", "-B", &node]));
    assert!(
        output.stderr.starts_with("0.000s n0: starts\n") && output.stderr.contains("s n0: got "),
        "{output:?}"
    );

    let mut last_time = 0;
    let mut requests = 0;
    let mut logged = 0;
    for line in workspace.read("trace.jsonl").lines().skip(1) {
        let event: serde_json::Value = serde_json::from_str(line).unwrap();
        let time = event["at_ns"].as_u64().unwrap();
        requests += u32::from(event["kind"] == "request");
        logged += u32::from(event["kind"] == "log" && event["text"].as_str().unwrap().starts_with("got "));
        assert!(time >= last_time && logged <= requests, "{line}");
        last_time = time;
    }

    // On a busy machine, the last line may be read only during the check of recovery.
    assert!(logged > 0 && logged + 1 >= requests);
}

#[test]
#[cfg(target_os = "linux")]
fn the_program_of_a_user_also_ends_the_processes_of_a_node() {
    // A process in its own session that keeps stdout open hides the end of the node, unless it is killed,
    // too.
    let script = "setsid sleep 1300 & exit 3";
    let test =
        "test -w broadcast --node-count 1 --time-limit 1 --timeout 600 --verbose --settle 0 --bin sh -- -c";
    let output = fixed_command(example("odd_nodes")).args(test.split(' ')).arg(script).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("ended (exit status: 3)"), "{output:?}");
}
