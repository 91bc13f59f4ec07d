//! The short reports of `run`, `test` and `shrink`: what they say, what they leave out, and how long they
//! get.

use expect_test::expect;
use support::{
    BASIC_TRACING, CommandOutput, TRACING, Workspace, choose_cases, is_thorough, program, root, skip_without,
};

/// Options of `test` under which gossip loses values in some seeds.
const LOSSY: &str = "test -w broadcast -p gossip:anti_entropy=null --loss 0.1 --time-limit 2";

/// A node for `echo` that logs each request. With the argument `wrong` it answers wrongly, and with `crash`
/// it raises an exception. With `survives` it logs a traceback and then answers wrongly.
const NODE: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "echo":
        print("using the cache", file=sys.stderr, flush=True)
        if sys.argv[1] == "crash":
            sys.exit("Traceback:\n  in handle\nKeyError: \x1b[2J" + message["dest"])
        if sys.argv[1] == "survives":
            print("Traceback (most recent call last):\n  in handle\nKeyError: 7", file=sys.stderr, flush=True)
            body["echo"] = "cached"
        if sys.argv[1] == "prints":
            print("got one", flush=True)
        reply["echo"] = "cached" if sys.argv[1] == "wrong" else body["echo"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"#;

/// A node for `txn-rw-register` that tells no other node of its writes.
const LOCAL_STORE: &str = r#"
import json, sys
store = {}
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    for step in body.get("txn", []):
        if step[0] == "w":
            store[step[1]] = step[2]
        reply.setdefault("txn", []).append([step[0], step[1], store.get(step[1])])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"#;

fn run(workspace: &Workspace, line: &str) -> CommandOutput {
    workspace.run(line.split_whitespace())
}

fn run_in_columns(workspace: &Workspace, columns: usize, line: &str) -> CommandOutput {
    workspace.shell(&format!("COLUMNS={columns} \"$RUMORMILL\" {line}"))
}

/// Returns all that a command prints, with the program's name in place of its path.
fn text(output: &CommandOutput) -> String {
    format!("{}{}", output.stdout, output.stderr).replace(program().to_str().unwrap(), "rumormill")
}

fn line_count(output: &CommandOutput) -> usize {
    text(output).lines().count()
}

#[test]
fn a_pass_shows_only_what_is_unusual() {
    expect![[r#"
        PASS  quickstart · gossip · broadcast · 25 nodes · seed 7
              All 96 values reached all 25 nodes. The cluster recovered. Everything in `expect` holds.

          time to all  median 606 ms · max 5.96 s
          messages     71.7 per value · 364 lost · 301 dropped at cut links
          faults       n0..n11 cut off from 5 s to 9 s
          more         add --verbose, or see it: rumormill view quickstart
    "#]]
    .assert_eq(&text(&run(&Workspace::new(), "run quickstart")));

    let seeds = "test -w broadcast --time-limit 5 --nemesis partition --nemesis-interval 1 --seeds 0..10";
    expect![[r#"
        PASS  10 of 10 seeds · gossip · broadcast · 5 nodes
              A bug that shows in 25.9 % of the seeds or more would have been found (95 % sure).

          faults       partitions in all 10 seeds
          time to all  slowest value: 2.03 s in the median seed, 3.01 s in the worst
          messages     15.6 per value in the median seed, 17.8 in the worst
          more         add --verbose for all figures
    "#]]
    .assert_eq(&text(&run(&Workspace::new(), seeds)));
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_pass_of_any_workload_fits_a_screen() {
    let workloads = "echo unique-ids broadcast g-set g-counter pn-counter lin-kv txn-list-append txn-rw-register kafka membership";
    for workload in workloads.split(' ') {
        for (columns, seeds) in [(100, "--seed 1"), (80, "--seeds 0..3")] {
            let faults = "--nemesis partition,pause,flaky,slow --nemesis-interval 2 --bytes";
            let line =
                format!("test -w {workload} --time-limit 4 --node-count 3 --settle 30 {faults} {seeds}");
            let output = run_in_columns(&Workspace::new(), columns, &line);
            assert!(
                output.stdout.starts_with("PASS  ") && output.stdout.lines().count() <= 24,
                "{line}: {output:?}"
            );
        }
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_reports_of_built_in_scenarios_fit_a_screen() {
    for file in std::fs::read_dir(root().join("scenarios")).unwrap().map(|entry| entry.unwrap().path()) {
        let name = file.file_stem().unwrap().to_str().unwrap();
        let is_scenario = file.extension().is_some_and(|it| it == "json");
        if is_scenario && (!support::LARGE_SCENARIOS.contains(&name) || is_thorough()) {
            let output = Workspace::new().run(["run".as_ref(), file.as_os_str()]);
            let limit = if output.stdout.starts_with("PASS") { 14 } else { 30 };
            assert!(output.code == 0 && line_count(&output) <= limit, "{output:?}");
        }
    }
}

#[test]
fn a_pass_names_first_what_it_left_out_and_hides_no_warning() {
    let scenario = r#"{ "name": "s", "nodes": 3, "protocol": { "echo": {} }, "workload": { "echo": { "time_limit": "4s" } },
        "faults": [{ "at": "0s", "fault": { "partition": "halves" } }, { "at": "0s", "for": "3500ms", "fault": { "crash": ["n0..n2"] } },
                   { "at": "0s", "fault": { "cut": { "from": ["n0"], "to": ["n1"] } } }],
        "nemesis": { "kinds": ["pause"], "interval": "1000s" }, "regions": { "nodes": { "a": "n0" } } }"#;
    let workspace = Workspace::with("s.json", scenario);
    let output = run(&workspace, "run s.json");
    expect![[r#"
        PASS  s · echo · 3 nodes · seed 0
              3 of 19 requests succeeded, and all answers are right. The cluster recovered.

          warning   only 3 of 19 operations had a result; 16 requests arrived while the node was down. The
                    verdict covers only these
          warning   faults[0] (partition) had no effect: the nodes send each other no messages
          warning   faults[2] (cut) had no effect: the nodes send each other no messages
          warning   the nemesis injected no faults: its interval is 1000s on average, but the load lasts
                    only 4s. Shorten `nemesis.interval` (--nemesis-interval), or run longer
          warning   n1 is in no region, so its messages take no time, and values can take a short cut over
                    it: name it in a region, or set network.latency
          requests  3 ok · 16 with an unknown outcome
          faults    n0..n2 crashed and down from 0 s to 3.5 s · 2 without effect (partitions, one-way cuts)
          more      add --verbose, or see it: rumormill view s.json
    "#]]
    .assert_eq(&text(&output));

    let shown = output.stdout.matches("  warning  ").count();
    let all = run(&workspace, "run s.json --json").json()["warnings"].as_array().unwrap().len();
    assert_eq!(shown, all, "{output:?}");
}

#[test]
fn results_without_evidence_have_no_diagram() {
    let workspace = Workspace::new();
    let lines = [
        r#"run quickstart --set expect={"time_to_all_max":"<1s","msgs_per_value":"<10"}"#,
        "run quickstart --set expect.verdict=fail",
        "test -w broadcast --rate 0",
        "test -w broadcast --rate 0 --seeds 0..3",
    ];

    let outputs = lines.map(|line| run(&workspace, line));
    assert_eq!(outputs.each_ref().map(|output| output.code), [1, 1, 2, 2]);
    expect![[r#"
        FAIL (2 expectations are not met)  quickstart · gossip · broadcast · 25 nodes · seed 7
              All 96 values reached all 25 nodes, but the scenario expects something else.

          expected  msgs_per_value < 10, but it is 71.7
          expected  time_to_all_max < 1s, but it is 5.96 s
          rerun     rumormill run quickstart --seed 7 --set 'expect={"time_to_all_max":"<1s","msgs_per_value":"<10"}'
          next      rumormill shrink quickstart --seed 7 --set 'expect={"time_to_all_max":"<1s","msgs_per_value":"<10"}'

        PASS (a failure was expected)  quickstart · gossip · broadcast · 25 nodes · seed 7
              All 96 values reached all 25 nodes, but the scenario expects something else.

          expected  the verdict fail, but it is pass. If you fixed the bug, keep the file as a regression
                    test: `regress` in place of `run` expects a pass
          rerun     rumormill run quickstart --seed 7 --set expect.verdict=fail
          more      `view` in place of `run` shows it; `replay` lists every event; --verbose has all figures

        UNKNOWN  gossip · broadcast · 5 nodes · seed 0
                 This run proves nothing: no value from a client was acknowledged, so there is nothing to
                 judge.

          saved  failures/broadcast-gossip-seed-0.json
          rerun  rumormill test -w broadcast --rate 0 --seed 0
          in CI  rumormill regress failures/broadcast-gossip-seed-0.json
          next   add --verbose for all figures

        UNKNOWN  no verdict in 3 of 3 seeds · gossip · broadcast · 5 nodes
                 The first is seed 0.
                 This run proves nothing: no value from a client was acknowledged, so there is nothing to
                 judge.

          rerun  rumormill test -w broadcast --rate 0 --seed 0
    "#]].assert_eq(&outputs.each_ref().map(text).join("\n"));
}

#[test]
fn a_failure_begins_and_ends_with_its_verdict_and_can_be_repeated() {
    for options in ["", "--seeds 0..10", "--shrink", "--seeds 0..10 --shrink"] {
        let workspace = Workspace::new();
        let output = run(&workspace, &format!("{LOSSY} {options}"));
        let verdicts: Vec<&str> = output.stdout.lines().filter(|line| line.starts_with("FAIL  ")).collect();
        assert!(output.stdout.starts_with("FAIL  ") && verdicts.len() == 2, "{output:?}");
        assert!(verdicts[0].contains("value lost") && verdicts[1].contains("never got it"), "{output:?}");

        let is_shrunk = options.contains("--shrink");
        assert!(output.contains("╳") && line_count(&output) <= if is_shrunk { 30 } else { 25 }, "{output:?}");
        assert_eq!(output.contains("add --shrink"), !is_shrunk, "{output:?}");
        assert_eq!(output.row("saved").ends_with(".small.json"), is_shrunk, "{output:?}");
        assert!(!output.contains("digest") && !output.contains("expected the verdict"), "{output:?}");

        let again = workspace.shell(output.row("rerun"));
        assert!(again.stdout.contains(verdicts[1]) && again.contains("╳"), "{again:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn an_unfinished_search_says_how_to_continue() {
    let workspace = Workspace::new();
    let output = run(&workspace, "shrink lossy-without-repair --budget 0s");
    assert!(output.stdout.starts_with("FAIL  ") && output.contains("used up its budget"), "{output:?}");
    let finished = workspace.shell(output.row("continue"));
    assert!(finished.contains("to 1 request") && !finished.contains("continue"), "{finished:?}");
}

#[test]
fn the_page_of_a_shrunk_failure_shows_the_small_run() {
    for seeds in ["", "--seeds 0..3"] {
        let workspace = Workspace::new();
        let output = run(&workspace, &format!("{LOSSY} {seeds} --shrink --html page.html"));
        let small = workspace.run(["run", output.row("saved"), "--json"]).json();
        assert!(workspace.read("page.html").contains(small["digest"].as_str().unwrap()), "{output:?}");
    }
}

#[test]
fn text_wraps_at_the_width_of_the_terminal_but_commands_do_not() {
    let workspace = Workspace::new();
    for line in choose_cases(1, ["run two-losses", "run lossy-without-repair", "run quickstart"]) {
        for columns in [60, 170] {
            let output = run_in_columns(&workspace, columns, line);
            let is_command = |line: &str| line.contains(program().to_str().unwrap());
            let fits = |line: &str| line.chars().count() <= columns || is_command(line);
            assert!(output.stdout.lines().all(fits), "{output:?}");

            let commands = |output: &CommandOutput| -> Vec<String> {
                output.stdout.lines().filter(|line| is_command(line)).map(str::to_owned).collect()
            };
            assert_eq!(commands(&output), commands(&run(&workspace, line)));
        }
        assert_eq!(run_in_columns(&workspace, 1, line).code, 0);
    }
}

#[test]
fn colours_and_real_time_appear_only_where_they_are_wanted() {
    let workspace = Workspace::new();
    let plain = run(&workspace, "run two-losses").stdout;
    let mut coloured = run(&workspace, "run two-losses --color always").stdout;
    assert!(coloured.starts_with("\x1b[1;31mFAIL") && !plain.contains('\x1b') && !plain.contains("took"));
    while let Some(start) = coloured.find('\x1b') {
        coloured.replace_range(start..=start + coloured[start..].find('m').unwrap(), "");
    }

    assert_eq!(coloured, plain, "colours add nothing that the text does not say");
    if cfg!(target_os = "linux") && !skip_without(&["script"]) {
        let output = workspace.shell("NO_COLOR=1 script -qc '\"$RUMORMILL\" run two-losses' /dev/null");
        assert!(output.row("took").ends_with(" s") && !output.stdout.contains("\x1b[1"), "{output:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_crash_is_quoted_once_and_its_consequences_are_left_out() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.py", NODE);
    let test = "test -w echo --node-count 3 --time-limit 2 --virtual --bin python3 -- node.py";
    expect![[r#"
        FAIL  node exited · python3 · echo · 3 nodes · seed 0

                   n0     n1     n2
          0.348 s  ●      │      │  echo "Please echo 97"  (no answer yet)
                   ◦      │      │  node exited  ✗
                   not shown: 4 log lines

          n0 exited with status 1 at 0.348 s. It last received:
            {"id":3,"src":"c0","dest":"n0","body":{"type":"echo","echo":"Please echo 97","msg_id":1}}
          Its stderr ends with:
            using the cache
            Traceback:
              in handle
            KeyError: n0

        FAIL  All 3 nodes exited with this error.

          saved  failures/echo-python3-seed-0.json
          rerun  rumormill test -w echo --node-count 3 --time-limit 2 --virtual --bin python3 --seed 0 -- node.py crash
          in CI  rumormill regress failures/echo-python3-seed-0.json --bin python3 --virtual -- node.py crash
          next   add --log-stderr for all that the nodes write, or --shrink for the smallest such run
    "#]].assert_eq(&text(&run(&workspace, &format!("{test} crash"))));

    let survived = run(&workspace, &format!("{test} survives"));
    assert_eq!(survived.stdout.matches("KeyError").count(), 1, "{survived:?}");
    let stray = run(&workspace, &format!("{test} prints"));
    assert!(stray.stdout.starts_with("FAIL  stray output") && line_count(&stray) <= 25, "{stray:?}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_failure_shows_the_log_of_its_node_and_no_later_fault() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let scenario = r#"{ "name": "s", "nodes": 2, "protocol": { "echo": {} }, "workload": { "echo": { "time_limit": "4s" } },
        "faults": [{ "at": "3s", "for": "500ms", "fault": { "pause": ["n1"] } }] }"#;
    let workspace = Workspace::with("node.py", NODE);
    workspace.write("s.json", scenario);

    let program = "--virtual --bin python3 -- node.py wrong";
    let output = run(&workspace, &format!("run s.json {program}"));
    assert!(output.contains("using the cache") && !output.contains("pause"), "{output:?}");
    assert_eq!(output.in_one_line().matches("more like this").count(), 1, "{output:?}");

    let verbose = run(&workspace, &format!("run s.json --verbose {program}"));
    assert!(!verbose.contains("after a pause") && verbose.contains("pause n1"), "{verbose:?}");
}

#[test]
#[ignore = "a busy machine changes its result"]
fn a_failure_in_real_time_is_explained_too() {
    if skip_without(&["python3"]) {
        return;
    }

    let workspace = Workspace::with("node.py", NODE);
    for seeds in ["--seed 0", "--seeds 0..2"] {
        let test = format!(
            "test -w echo --node-count 1 --time-limit 1 --settle 0 --timeout 600 {seeds} --bin python3 -- node.py wrong"
        );
        let output = run(&workspace, &test);
        assert!(
            output.stdout.starts_with("FAIL  ") && output.contains("●") && line_count(&output) <= 25,
            "{output:?}"
        );

        assert!(
            output.row("rerun").contains("--seed 0") && output.row("next").contains("--virtual"),
            "{output:?}"
        );
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_cycle_of_transactions_is_listed_step_by_step() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.py", LOCAL_STORE);
    let test = "test -w txn-rw-register --consistency-models strict-serializable --node-count 2 --key-count 2 --time-limit 5 --virtual";
    let output = run(&workspace, &format!("{test} --bin python3 -- node.py"));
    let steps = output.stdout.lines().filter(|line| line.starts_with("  because  ")).count();
    assert!(
        output.stdout.starts_with("FAIL  ") && steps >= 2 && !output.contains("more like this"),
        "{output:?}"
    );
}
