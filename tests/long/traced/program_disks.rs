//! The simulated disks of traced programs (`--disk`): what survives each fault, what a node sees, and what a
//! run leaves behind.

use std::process::Stdio;

use serde_json::{Value, json};
use support::{
    CommandOutput, OTHER_USERS, TRACING, Workspace, few_or_many, fixed_command, program, root, skip_without,
};

/// A test of one node with about five crashes. The name of the node's script and its arguments follow.
const CRASHES: &str = "--virtual --node-count 1 --time-limit 1 --rate 100 --timeout 0.05 --nemesis crash --nemesis-interval 0.1 \
                       --bin python3 -- -S";

/// The seeds of a test that must fail.
const UNTIL_A_FAILURE: &str = "--seeds 0..2 --fail-fast --jobs 1";

/// Returns a workspace with the nodes, or `None` if the test is skipped.
pub(crate) fn workspace() -> Option<Workspace> {
    if skip_without(&["python3", TRACING]) {
        return None;
    }
    let workspace = Workspace::new();
    workspace.shell(&format!("cp \"{}\"/*.* .", root().join("tests/fixtures/disks").display()));
    Some(workspace)
}

fn test(workspace: &Workspace, options: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" test {options}"))
}

/// Returns the command that runs a shell script at each start of n0, in a run with these faults.
pub(crate) fn script_command(workspace: &Workspace, script: &str, faults: &[Value], options: &str) -> String {
    let scenario = json!({
        "name": "disks", "nodes": 1, "protocol": { "echo": {} }, "workload": { "echo": { "rate": 1, "time_limit": "5s" } }, "faults": faults,
    });
    workspace.write("script.sh", script);
    workspace.write("scenario.json", scenario.to_string());
    format!("\"$RUMORMILL\" run scenario.json --logs logs --virtual {options} --bin python3 -- -S script.py")
}

/// Runs the command of `script_command`, and returns what the script has printed.
#[track_caller]
pub(crate) fn run_script(workspace: &Workspace, script: &str, faults: &[Value], options: &str) -> String {
    let output = workspace.shell(&script_command(workspace, script, faults, options));
    let log = std::fs::read_to_string(workspace.path("logs/n0.log")).unwrap_or_default();
    assert_eq!(output.code, 0, "{output:?}\n{log}");
    log
}

pub(crate) fn fault(seconds: u32, kind: &str) -> Value {
    json!({ "at": format!("{seconds}s"), "for": "100ms", "fault": { kind: ["n0"] } })
}

#[test]
fn a_power_loss_leaves_only_states_that_the_model_allows() {
    let Some(workspace) = workspace() else { return };
    let oracle = |options: &str, arguments: &str| {
        test(
            &workspace,
            &format!("-w echo --real-files {options} {CRASHES} oracle.py notes=\"$PWD\" {arguments}"),
        )
    };

    for (model, arguments) in [("ordered", ""), ("strict", "posix")] {
        let seeds = few_or_many(4, 40);
        let output = oracle(&format!("--disk={model} --seeds 0..{seeds} --logs {model}"), arguments);
        assert_eq!(output.code, 0, "{output:?}");
        let logs = workspace.shell(&format!("cat {model}/*/n0.log")).stdout;
        assert!(logs.contains("older tree"), "{model}: {logs}");
    }

    for (model, arguments) in [("ordered", "naive"), ("strict", "")] {
        let output = oracle(&format!("--disk={model} {UNTIL_A_FAILURE}"), arguments);
        assert!(output.code == 1 && output.contains("oracle: "), "{output:?}");
    }
}

/// Runs a command with ext4.py, which looks for states among those of a model.
/// Returns `None` if the test is skipped.
fn look_for_states(command: &str) -> Option<CommandOutput> {
    Some(workspace().filter(|_| !skip_without(&["cc"]))?.shell(command))
}

#[test]
fn the_model_reaches_the_states_that_ext4_has_left() {
    let Some(output) = look_for_states("python3 ext4.py check ordered 300 < seen.txt") else { return };
    assert_eq!(output.code, 0, "{output:?}");
}

#[test]
fn the_strict_model_reaches_the_states_that_ext4_has_left() {
    let command = format!("head -n {} seen.txt | python3 ext4.py check strict 3000", few_or_many(10, 100));
    let Some(output) = look_for_states(&command) else { return };
    assert_eq!(output.code, 0, "{output:?}");
}

#[test]
fn the_model_does_not_lose_what_ext4_protects() {
    let command = format!("python3 ext4.py check ordered {} < excluded.txt", few_or_many(5, 50));
    let Some(output) = look_for_states(&command) else { return };
    assert!(output.stdout.contains("ordered: 0 of "), "{output:?}");
}

#[test]
fn a_truncated_file_is_written_when_its_last_descriptor_is_closed() {
    let Some(workspace) = workspace() else { return };
    // The shell closes a copy of each descriptor at once, and the second shell closes its file by exiting.
    let script = "cd $RUMORMILL_DATA; touch closed exited open; sync; echo $(grep -l new closed exited open); \
                  truncate -s 0 closed exited open; sync; exec 3> open; echo new >&3; echo new > closed; \
                  echo new | sh -c 'exec > exited; read word; echo $word'; sleep 0.02; sync .; (sleep 10 &)";
    let log = run_script(&workspace, script, &[1, 2, 3, 4].map(|second| fault(second, "crash")), "--disk");
    let lines: Vec<&str> = log.lines().skip(1).collect();
    assert!(
        lines.iter().all(|line| line.starts_with("closed exited")) && lines.contains(&"closed exited"),
        "{log}"
    );
}

#[test]
fn an_append_that_is_synced_at_once_leaves_no_zeros() {
    let Some(workspace) = workspace() else { return };
    let options = "-w g-set --virtual --disk --node-count 1 --time-limit 2 --rate 100 --timeout 0.05 --nemesis crash-in-sync,kill-in-sync --nemesis-interval 0.05";
    let output = test(&workspace, &format!("{options} --bin python3 -- -S styles.py style=append"));
    assert_eq!(output.code, 0, "{output:?}");
}

#[test]
fn calls_have_the_results_that_they_have_on_ext4() {
    let Some(workspace) = workspace() else { return };
    let log = run_script(&workspace, "cd $RUMORMILL_DATA; python3 -S $OLDPWD/calls.py", &[], "--disk");
    assert_eq!(log, "done\n");
}

#[test]
fn sqlite_survives_crashes_only_if_it_syncs() {
    let Some(workspace) = workspace() else { return };
    for (model, settings, code) in [
        ("ordered", "sync=EXTRA journal=DELETE", 0),
        // The removal of the journal is not synced, so the last commit is rolled back.
        ("ordered", "sync=FULL journal=DELETE", 1),
        ("strict", "sync=FULL journal=WAL", 0),
        ("ordered", "sync=OFF journal=WAL", 1),
    ] {
        let all_seeds = format!("--seeds 0..{}", few_or_many(2, 100));
        let seeds = if code == 0 { &all_seeds } else { UNTIL_A_FAILURE };
        let output =
            test(&workspace, &format!("-w g-set --disk={model} {seeds} {CRASHES} sqlite_set.py {settings}"));
        assert_eq!(output.code, code, "{settings}: {output:?}");
    }
}

#[test]
fn each_way_to_sync_protects_what_it_promises() {
    let Some(workspace) = workspace() else { return };
    let right = "fsync o-dsync sendfile-o-dsync rwf-dsync syncfs map-fsync map-msync map-mprotect rename"
        .split(' ')
        .map(|style| (style, 0));
    let wrong = "none sync-file-range map-msync-first-page rename-unsynced-file rename-unsynced-folder";
    for (style, code) in right.chain(wrong.split(' ').map(|style| (style, 1))) {
        let output = test(&workspace, &format!("-w g-set --disk=strict {CRASHES} styles.py style={style}"));
        assert_eq!(output.code, code, "{style}: {output:?}");
    }
}

#[test]
fn a_kill_keeps_all_a_crash_what_is_synced_and_a_wipe_the_initial_content() {
    let Some(workspace) = workspace() else { return };
    workspace.shell("mkdir first; echo given > first/initial");
    let script = "cd $RUMORMILL_DATA; echo $(ls) $(ls /dev/shm/volatile 2> /dev/null) $(cat initial); \
                  test -e synced || { touch synced; sync; touch /dev/shm/volatile; echo changed > initial; }";

    // The crash comes while the node is down. It loses all in half of the seeds.
    let killed = json!({ "at": "2s", "for": "1s", "fault": { "kill": ["n0"] } });
    let crash = json!({ "at": "2500ms", "for": "100ms", "fault": { "crash": ["n0"] } });
    let faults = [fault(1, "kill"), killed, crash, fault(4, "wipe")];
    let logs: Vec<String> = (0..3)
        .map(|seed| {
            run_script(&workspace, script, &faults, &format!("--disk --disk-from first --seed {seed}"))
        })
        .collect();

    let expected =
        "initial given\ninitial synced /dev/shm/volatile changed\ninitial synced given\ninitial given\n";
    assert!(logs.iter().any(|log| log == expected), "{logs:#?}");
    assert_eq!(workspace.read("first/initial"), "given\n");
}

#[test]
fn a_node_may_exit_after_a_failed_sync_but_not_ignore_or_retry_it() {
    let Some(workspace) = workspace() else { return };
    let failing =
        json!([{ "at": "300ms", "for": "500ms", "fault": { "disk": { "nodes": ["n0"], "fails": true } } }]);
    let scenario = json!({
        "name": "disks", "nodes": 1, "protocol": { "g-set": {} }, "workload": { "g-set": { "rate": 50, "time_limit": "1s" } }, "timeout": "50ms", "faults": failing,
    });
    workspace.write("eio.json", scenario.to_string());

    for (style, code) in [("fsync", 0), ("ignores-errors", 1), ("retries", 1)] {
        let run = |seed| {
            workspace.shell(&format!("\"$RUMORMILL\" run eio.json --seed {seed} --virtual --disk --bin python3 -- -S styles.py style={style}"))
        };
        let outputs = [0, 1, 2].map(run);
        let worst = outputs.iter().map(|output| output.code).max();
        assert_eq!(worst, Some(code), "{outputs:?}");
    }
}

#[test]
fn a_full_disk_refuses_writes_until_there_is_room() {
    let Some(workspace) = workspace() else { return };
    let script = "try() { \"$@\" 2>&1 | grep -o 'No space' || echo fits; }; \
                  try truncate -s 1T sparse; try dd if=/dev/zero of=a bs=1k count=600; try cp --sparse=never a b; \
                  try fallocate -l 600k c; rm a b; try fallocate -l 600k c; stat -f -c '%b %f' .";
    let log = run_script(&workspace, script, &[], "--disk --disk-size 1MiB");
    assert_eq!(log, "fits\nfits\nNo space\nNo space\nfits\n256 106\n");
}

#[test]
fn nodes_see_the_same_in_every_run_and_leave_nothing_behind() {
    let Some(workspace) = workspace() else { return };
    let name = format!("rumormill-test-{}", std::process::id());
    let script = format!(
        "for folder in . $RUMORMILL_DATA /tmp /var/tmp /dev/shm; do mkdir $folder/{name}; cd $folder/{name}; mktemp -p .; sleep 0.1; \
         printf '#!/bin/sh\\necho $0' > tool; chmod +x tool; $PWD/tool; ls -fli --full-time | grep -v '\\.\\.$'; pwd -P; cd - > /dev/null; done; \
         echo changed > node.py"
    );
    let log = run_script(&workspace, &script, &[], "--disk");
    assert_eq!(log, run_script(&workspace, &script, &[], "--disk"));
    assert!(
        log.contains(&format!("\n/simdisk/data/{name}/tool\n")) && !log.contains("rumormill-disk"),
        "{log}"
    );

    for folder in [".", "/tmp", "/var/tmp", "/dev/shm"] {
        assert!(!workspace.path(folder).join(&name).exists(), "{folder}");
    }
}

#[test]
fn each_node_has_its_own_system_v_keys() {
    let Some(workspace) = workspace() else { return };
    let create = "import ctypes, node; assert ctypes.CDLL(None).shmget(7171, 4096, 0o3600) >= 0; \
                  assert ctypes.CDLL(None).shmget(7171, 4096, 0o3600) < 0; node.serve(lambda body: {\"echo\": body.get(\"echo\")})";
    let output = test(
        &workspace,
        &format!(
            "-w echo --virtual --disk --node-count 2 --time-limit 2 --nemesis crash --nemesis-interval 0.3 --bin python3 -- -c '{create}'"
        ),
    );

    assert_eq!(output.code, 0, "{output:?}");
}

#[test]
fn a_process_that_drops_root_owns_the_data_folder() {
    let Some(workspace) = workspace().filter(|_| !skip_without(&[OTHER_USERS])) else { return };
    workspace.shell("echo setting > config; chmod 644 config; chmod 755 .");
    let script = "setpriv --reuid 65534 sh -c 'cat config >> $RUMORMILL_DATA/log; sync; cat $RUMORMILL_DATA/log; mkdir $TMPDIR/$$'";
    assert_eq!(run_script(&workspace, script, &[fault(1, "crash")], "--disk"), "setting\nsetting\nsetting\n");
}

#[test]
fn a_failure_says_what_was_lost_and_repeats_with_its_disk() {
    let Some(workspace) = workspace() else { return };
    let options =
        "-w g-set --disk=strict --disk-size 5MB --keep-disks kept --html page.html --trace trace.jsonl";
    let output = test(&workspace, &format!("{options} {CRASHES} styles.py style=none"));
    assert!(
        output.code == 1 && output.contains("of data/set") && output.contains("are in kept/seed-0"),
        "{output:?}"
    );

    assert_eq!(workspace.path("kept/seed-0/n0/data/set").metadata().unwrap().len(), 512 * 256);
    assert!(workspace.read("page.html").contains("data/set"));
    assert!(workspace.run(["view", "trace.jsonl", "--format", "mermaid"]).contains("of data/set"));
    let saved = output.row("saved");
    let refusal = workspace.run(["run", saved]).stderr;
    assert!(refusal.contains("--virtual --disk=strict --disk-size=5MB --"), "{refusal}");

    let other_disk = workspace.shell(&format!(
        "\"$RUMORMILL\" run {saved} --virtual --disk --bin python3 -- -S styles.py style=none"
    ));

    assert!(
        other_disk.stderr.contains("saved from a run with --disk=strict --disk-size=5MB"),
        "{other_disk:?}"
    );
}

#[test]
fn the_folders_of_a_killed_simulator_are_removed() {
    let Some(workspace) = workspace() else { return };
    // The node sees where its disk really is only among its memory maps.
    let script = format!(
        "cp /bin/cat cat; ./cat /proc/self/maps | grep -o -m 1 '/.*/rumormill-disk-[^/]*' > {}; while sleep 0.001; do :; done",
        workspace.path("home").display()
    );

    let command = format!(
        "exec {}",
        script_command(&workspace, &script, &[], "--disk --real-files --set workload.echo.time_limit=1000s")
    );

    let mut shell = fixed_command("sh");
    shell.args(["-c", &command]).env("RUMORMILL", program());
    let mut simulator = shell.current_dir(workspace.path(".")).stdout(Stdio::null()).spawn().unwrap();
    workspace.shell("for _ in $(seq 600); do test -s home && break; sleep 0.1; done");

    let was_there = workspace.shell("test -d \"$(cat home)\"").code == 0;
    simulator.kill().unwrap();
    simulator.wait().unwrap();
    assert!(was_there);
    workspace.shell("while test -d $(cat home); do sleep 0.05; done");

    // Without its cleaner, the next simulator removes a folder.
    workspace.shell("mkdir -p $(cat home)/stale");
    run_script(&workspace, "", &[], "--disk");
    assert_ne!(workspace.shell("test -d $(cat home)").code, 0);
}

#[test]
fn calls_on_open_files_stop_only_programs_with_a_disk() {
    let Some(workspace) = workspace() else { return };
    let count_stops = |options: &str, rounds: u32| {
        let script = format!(
            "python3 -S -c 'import os\nfd = os.open(\"a\", os.O_CREAT | os.O_RDWR)\nfor _ in range({rounds}):\n \
             os.write(fd, b\"x\"); os.ftruncate(fd, 0); os.rename(\"a\", \"a\"); os.getcwd(); os.chmod(\"a\", 0o600)'"
        );

        let output =
            workspace.shell(&script_command(&workspace, &script, &[], &format!("--count-stops {options}")));
        let counts: Value = serde_json::from_str(output.stderr.lines().last().unwrap()).unwrap();
        counts["stops"].as_i64().unwrap()
    };

    let [without, with] =
        ["--real-files", "--disk"].map(|options| count_stops(options, 500) - count_stops(options, 0));
    // The two calls with a path stop every program.
    assert!(without < 1_100 && (3_500..4_500).contains(&with), "{without} and {with}");
}

#[test]
fn wrong_options_are_explained() {
    let Some(workspace) = workspace() else { return };
    workspace.shell("mkdir large; head -c 200000 /dev/urandom > large/file");
    for (options, expected) in [
        ("--disk=ext4", "the models are ordered"),
        ("--disk-size 1MB", "add --disk"),
        ("--disk --disk-size 100", "write a number with"),
        ("--disk --disk-from missing", "--disk-from missing"),
        ("--disk --disk-from large --disk-size 64KiB", "larger than --disk-size"),
        ("--disk --keep-disks node.py", "name a folder"),
        ("--nemesis disk", "only with --virtual --disk"),
    ] {
        let output = test(&workspace, &format!("-w echo --virtual {options} --bin python3 -- script.py"));
        assert!(output.code > 2 && output.stderr.contains(expected), "{output:?}");
    }
}
