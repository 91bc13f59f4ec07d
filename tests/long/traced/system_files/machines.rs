//! The faults `clock_step`, `full_disk`, `lookups`, `new_address` and `kill_child`, and long outages.

use rumormill::time::Span;
use rumormill_engine::sim::fault::{Nemesis, NemesisKind};
use rumormill_engine::sim::network::Profile;
use rumormill_node::id::Members;

use super::{
    CLIENTS, CommandOutput, IDLE, Workspace, assert_says, read_saved, run, run_faults, skip_without, system,
};

/// Returns a system in which `app` runs this command next to an idle `db`.
/// `./user` is tests/fixtures/machine_user.c.
fn app(command: &str, tables: &str) -> Option<Workspace> {
    if skip_without(&["cc"]) {
        return None;
    }

    let workspace = system(&format!(
        "[roles.db]\n{IDLE}[roles.app]\nrun = '{command}'\nready = 'true'\n[logs]\nnever = ['wrong']\n{tables}"
    ))?;

    if command.contains("./user") {
        workspace.write("user.c", include_str!("../../../fixtures/machine_user.c"));
        assert_says(&workspace.shell("cc -o user user.c"), 0, &[]);
    }
    Some(workspace)
}

/// Runs one fault of a node from 0.5 s to 1.5 s.
fn run_fault(workspace: &Workspace, kind: &str, node: &str, keys: &str) -> CommandOutput {
    let fault = format!(r#"{{"{kind}": {{"nodes": ["{node}"]{keys}}}}}"#);
    run_faults(workspace, &format!(r#"{{"at": "0.5s", "for": "1s", "fault": {fault}}}"#))
}

#[test]
fn each_fault_finds_its_bug_alone_and_spares_the_right_program() {
    for (mode, kind, words) in [
        ("measure", "clock-step", "steps back by 1s after"),
        ("save", "full-disk", "a full disk"),
        ("call", "new-address", "a restart with a new address"),
        ("resolve", "lookups", "a failure of DNS look-ups"),
        ("supervise", "kill-child", "a kill of a child process"),
    ] {
        let Some(workspace) = app(&format!("./user {mode}"), "") else { return };
        let test = format!("test --nemesis-interval 0.3 --settle 4 --fail-fast --nemesis {kind}");
        let shrunk = run(&workspace, &format!("{test},swarm --seeds 0..40 --env BUG=1 --shrink"));
        assert_says(&shrunk, 1, &[words]);
        assert_eq!(read_saved(&workspace, &shrunk)["faults"].as_array().unwrap().len(), 1, "{shrunk:?}");

        assert_says(&run(&workspace, &format!("{test},reactive --seeds 0..40 --env BUG=1")), 1, &["wrong"]);
        assert_says(&run(&workspace, &format!("{test},swarm --seeds 0..4")), 0, &[]);
    }
}

#[test]
fn a_saved_run_repeats_its_reactive_faults() {
    let command = "./user measure & ./user save & ./user call & ./user supervise";
    let Some(workspace) = app(command, CLIENTS.replace("[clients]", "[clients]\ntalk_to = 'app'").as_str())
    else {
        return;
    };

    for kind in ["clock-step", "full-disk", "lookups", "new-address", "kill-child", "one-client"] {
        let test =
            format!("test --nemesis reactive,{kind} --nemesis-interval 0.2 --seed 1 --save {kind}.json");
        let [first, second] = [test, format!("run {kind}.json")].map(|command| {
            serde_json::from_str::<serde_json::Value>(&run(&workspace, &format!("{command} --json")).stdout)
                .unwrap()
        });
        assert_eq!(first["digest"].as_str().unwrap(), second["digest"], "{kind}");
        assert!(first["faults"].to_string().contains(&kind.replace('-', "_")), "{kind}");
    }
}

#[test]
fn a_fault_that_meets_nothing_has_no_effect() {
    let Some(workspace) = app("sleep 1000", "") else { return };
    for (kind, keys, reason) in [
        ("clock_step", r#", "by": "1h", "after_reads": 1"#, "no program read its clock"),
        ("full_disk", "", "no write needed more space"),
        ("lookups", r#", "delay": "1s""#, "no name was looked up"),
        ("new_address", r#", "if_looked_up": true"#, "it was only a kill"),
        ("silent_drop", "", "no TCP connection"),
        ("kill_child", "", "no such child process"),
    ] {
        assert_says(&run_fault(&workspace, kind, "app", keys), 0, &["no fault took effect", reason]);
    }
}

#[test]
fn a_server_may_exit_or_abort_and_starts_again_after_the_fault() {
    for (kind, work) in
        [("full_disk", "while echo x > file; do sleep 0.3; done"), ("kill_child", "sleep 1000")]
    {
        for (end, code) in [("exit 1", 0), ("kill -ABRT $$", 0), ("kill -SEGV $$", 1), ("kill -ILL $$", 1)] {
            let Some(workspace) = app(&format!("echo started; {work}; {end}"), "") else { return };
            let output = run_fault(&workspace, kind, "app", "");
            assert_says(&output, code, &[]);
            assert_eq!(output.stdout.contains("app after 1 exit on"), code == 0, "{output:?}");
            let is_restart = |line: &str| line.contains("1.500") && line.ends_with("started");
            assert_eq!(output.stderr.lines().any(is_restart), code == 0, "{output:?}");
        }
    }
}

#[test]
fn a_server_that_cannot_start_after_a_full_disk_fails() {
    let command = "test -e file -a ! -s file && exit 3; while echo x > file; do sleep 0.3; done; exit 1";
    let Some(workspace) = app(command, "") else { return };
    assert_says(&run_fault(&workspace, "full_disk", "app", ""), 1, &["status 3 after its restart"]);
}

#[test]
fn a_full_disk_refuses_folders_and_spares_files_in_memory() {
    let command = "sleep 1; mkdir folder || echo refused; echo x > /dev/shm/file || echo wrong; sleep 1000";
    let Some(workspace) = app(command, "") else { return };
    assert_says(&run_fault(&workspace, "full_disk", "app", ""), 0, &["app: refused"]);
}

#[test]
fn a_program_of_bin_starts_again_after_a_full_disk() {
    let Some(workspace) = system("") else { return };
    workspace.write("node.sh", r#"echo x > file || exit 1; echo started >&2
        while read -r line; do
            echo x > file || exit 1
            echo "$line" | sed -E 's/"src"/"to"/; s/"dest"/"src"/; s/"to"/"dest"/; s/"msg_id"/"in_reply_to"/; s/("type": ?"[a-z]*)/\1_ok/'
        done"#);

    let full =
        |at| format!(r#"{{"at": "{at}", "for": "1s", "fault": {{"full_disk": {{"nodes": ["n0"]}}}}}}"#);
    let options = format!("--set 'faults=[{}, {}]' --timeout 0.5 --log-stderr", full("1s"), full("1.5s"));
    let output = run(
        &workspace,
        &format!("test -w echo --node-count 1 --time-limit 4 {options} --virtual --disk --bin sh -- node.sh"),
    );
    assert_says(&output, 0, &[]);
    assert_eq!(output.stderr.matches("started").count(), 2, "{output:?}");
}

#[test]
fn lookups_fail_or_wait_while_the_fault_lasts() {
    let Some(workspace) = app("./user call", "") else { return };
    let count = |keys, text| run_fault(&workspace, "lookups", "app", keys).stderr.matches(text).count();
    assert!((4..=5).contains(&count(r#", "error": "servfail""#, "no name")));
    assert!(count(r#", "delay": "1s""#, "called") + 4 <= count(r#", "delay": "1ms""#, "called"));
    assert_eq!(count(r#", "delay": "1s""#, "no name"), 0);
}

#[test]
fn a_node_and_the_name_server_agree_on_its_new_address() {
    let Some(workspace) =
        app("./user call", "[checks]\nown = { on = 'db', run = 'test $RUMORMILL_ADDRESS = 10.0.0.2' }")
    else {
        return;
    };
    assert_says(
        &run_fault(&workspace, "new_address", "db", ""),
        0,
        &["called 10.0.0.1", "from 10.0.0.1 to 10.0.0.2", "called 10.0.0.2"],
    );
}

#[test]
fn a_clock_step_can_hit_only_the_clients() {
    let report = "test $(date +%s) -gt $((start + 3000)) && echo";
    let clients =
        CLIENTS.replace("run = '", "talk_to = 'app'\ncount = 1\nrate = 10\nrun = 'start=$(date +%s); ");
    let clients = clients.replace("echo \"$request\"", &format!("{report} stepped"));
    let Some(workspace) = app(&format!("start=$(date +%s); sleep 1; {report} wrong; sleep 1000"), &clients)
    else {
        return;
    };

    assert_says(
        &run_fault(&workspace, "clock_step", "app", r#", "by": "1h", "on": "clients""#),
        0,
        &["stepped"],
    );

    assert_says(&run_fault(&workspace, "clock_step", "app", r#", "by": "1h""#), 1, &["a clock step by"]);
}

#[test]
fn a_long_outage_needs_a_long_run_and_fills_most_of_it() {
    let Some(workspace) = app("sleep 1000", "") else { return };
    assert_says(&run(&workspace, "test --nemesis long-outage"), 64, &["at least 50 s"]);
    assert_says(
        &run(&workspace, "test --nemesis long-outage --time-limit 60 --nemesis-delay 15"),
        64,
        &["at least 65 s"],
    );

    run(&workspace, "test --nemesis long-outage --time-limit 300 --save long.json");
    let saved: serde_json::Value = serde_json::from_str(&workspace.read("long.json")).unwrap();
    let lasts: Span = saved["faults"][0]["for"].as_str().unwrap().parse().unwrap();
    assert!(lasts.as_secs_f64() > 200.0 && saved["faults"][1].is_null(), "{saved}");
}

#[test]
fn a_job_that_succeeds_after_a_full_disk_is_not_started_again() {
    let job = "run = 'sleep 1; until echo x > file; do sleep 0.3; done; echo finished'\nready = 'true'";
    let Some(workspace) = app("sleep 1000", &format!("[roles.job]\n{job}\nmay_exit = true")) else { return };
    let output = run_fault(&workspace, "full_disk", "job", "");
    assert_says(&output, 0, &[]);
    assert_eq!(output.stderr.matches("finished").count(), 1, "{output:?}");
}

#[test]
fn a_check_runs_again_if_an_allowed_exit_interrupts_it() {
    for (result, code, words) in [("true", 0, "checks passed slow"), ("echo lost; false", 1, "on app, lost")]
    {
        let check = format!("[checks]\nslow = {{ on = 'app', run = 'sleep 3; {result}' }}");
        let Some(workspace) = app("sleep 1000; sleep 4; exit 1", &check) else { return };
        assert_says(&run_fault(&workspace, "kill_child", "app", ""), code, &[words]);
    }
}

#[test]
fn a_failed_lookup_excuses_an_exit_only_during_a_start() {
    if skip_without(&["getent"]) {
        return;
    }
    let Some(workspace) = app("while getent hosts db; do sleep 0.7; done; exit 1", "") else { return };
    let lookups =
        r#"{"at": "0.2s", "for": "1s", "fault": {"lookups": {"nodes": ["app"], "error": "servfail"}}}"#;
    assert_says(&run_faults(&workspace, lookups), 1, &["status 1"]);

    let kill = r#"{"at": "0.1s", "for": "0.2s", "fault": {"kill": ["app"]}}"#;
    assert_says(&run_faults(&workspace, &format!("{kill}, {lookups}")), 0, &["1 exit on a failed look-up"]);
}

#[test]
fn a_forbidden_line_fails_a_run_even_before_an_allowed_exit() {
    let Some(workspace) = app("sleep 1000; echo wrong; exit 1", "") else { return };
    assert_says(&run_fault(&workspace, "kill_child", "app", ""), 1, &["logs.never"]);
}

#[test]
fn a_node_keeps_an_address_that_any_other_host_has_not_looked_up() {
    if skip_without(&["bash", "getent"]) {
        return;
    }
    for (path, moves) in [("tcp/10.0.0.1", false), ("udp/10.0.0.1", false), ("udp/db", true)] {
        let peer = format!(
            "[roles.peer]\nready = 'true'\nrun = 'getent hosts app; bash -c \"echo > /dev/{path}/80\"; sleep 1000'"
        );
        let Some(workspace) = app("getent hosts db; sleep 1000", &peer) else { return };
        let output = run_fault(&workspace, "new_address", "db", r#", "if_looked_up": true"#);
        assert_says(&output, 0, &[if moves { "to 10.0.0.2" } else { "it was only a kill" }]);
    }
}

#[test]
fn a_check_gets_the_new_address_of_another_node() {
    let check = r#"[checks]
all = { on = 'db', run = 'test "$RUMORMILL_ADDRESSES" = "10.0.0.1 10.0.1.2"' }"#;
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}count = 2\n{check}")) else { return };
    assert_says(&run_fault(&workspace, "new_address", "db1", ""), 0, &["checks passed all"]);
}

#[test]
fn a_child_is_found_by_a_name_that_the_kernel_cuts_short() {
    let Some(workspace) = app("./background-worker-x -c \"sleep 1000; :\"; sleep 1000", "") else { return };
    workspace.shell("cp /bin/sh background-worker-x");
    let output = run_fault(&workspace, "kill_child", "app", r#", "name": "background-worker-x""#);
    assert_says(&output, 0, &["gets SIGKILL"]);
}

#[test]
fn files_in_memory_show_their_space_on_a_full_disk() {
    let Some(workspace) = app("sleep 1; test $(stat -f -c %a /dev/shm) = 0 && echo wrong; sleep 1000", "")
    else {
        return;
    };
    assert_says(&run_fault(&workspace, "full_disk", "app", ""), 0, &["no fault took effect"]);
}

#[test]
fn swarms_draw_long_full_disks_and_never_only_an_outage_that_does_not_fit() {
    let mut nemesis = Nemesis::default();
    nemesis.kinds.extend([NemesisKind::LongOutage, NemesisKind::FullDisk]);
    let runs: Vec<_> = (0..30)
        .map(|seed| nemesis.draw(seed, Span::from_secs(10), &Members::all(1), Profile::Ideal))
        .collect();
    assert!(runs.iter().all(|faults| !faults.is_empty()));
    assert!(runs.iter().filter(|faults| faults[0].lasts > Some(Span::from_secs(5))).count() >= 6);
}

#[test]
fn traces_and_pages_name_each_fault() {
    let Some(workspace) = system(&format!("[roles.app]\n{IDLE}{CLIENTS}")) else { return };
    let kinds = [
        ("reset", "", "a connection of app is reset"),
        ("silent_drop", "", "goes silent"),
        ("split", "", "arrives in parts"),
        ("one_client", "", "one client of app is paused"),
        ("clock_step", r#", "by": "1h""#, "steps forward by"),
        ("full_disk", "", "the disk of app is full"),
        ("lookups", r#", "delay": "1s""#, "DNS look-ups by app take"),
        ("kill_child", "", "a child process of app is killed"),
        ("stop", "", "stopped by a signal"),
        ("new_address", "", "moves to a new address"),
    ];

    let faults = kinds.map(|(kind, keys, _)| {
        format!(r#"{{"at": "1s", "for": "0.5s", "fault": {{"{kind}": {{"nodes": ["app"]{keys}}}}}}}"#)
    });
    run_faults(&workspace, &faults.join(","));
    assert_says(&run(&workspace, "run faults.json --trace trace.jsonl --html page.html"), 0, &[]);

    for (kind, _, words) in kinds {
        assert!(workspace.read("trace.jsonl").contains(&format!("\"{kind}\"")), "{kind}");
        assert!(workspace.read("page.html").contains(words), "{words}");
    }
}
