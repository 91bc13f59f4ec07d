//! What a traced program sees of the date, of skewed clocks, of its environment and of the machine, and what
//! a run leaves behind.

use std::path::Path;

use rumormill::scenario::Date;
use serde_json::Value;
use support::{CommandOutput, TRACING, Workspace, root, skip_without};

const TEST: &str = "\"$RUMORMILL\" test -w echo --node-count 1 --rate 1 --time-limit 6";
const NODE: &str = "--logs logs --virtual --bin python3 -- node.py";

/// Returns a workspace with the node, or `None` if the test is skipped.
fn workspace() -> Option<Workspace> {
    let node = || std::fs::read(root().join("tests/fixtures/host_node.py")).unwrap();
    (!skip_without(&["python3", TRACING])).then(|| Workspace::with("node.py", node()))
}

/// Runs a shell command, and returns its output and the log of the node.
fn run(workspace: &Workspace, command: &str) -> (CommandOutput, String) {
    let output = workspace.shell(&format!("rm -f logs/*; {command}"));
    assert!(workspace.path("logs/n0.log").exists(), "{output:?}");
    (output, workspace.read("logs/n0.log"))
}

#[test]
fn dates_are_parsed_and_written() {
    for (text, seconds) in [
        ("1970-01-01", 0),
        ("2024-02-29T23:59:59Z", 1_709_251_199),
        ("2037-01-01", Date::DEFAULT.as_unix_seconds()),
        ("2100-03-01", 4_107_542_400),
    ] {
        let date: Date = text.parse().unwrap();
        assert_eq!((date.as_unix_seconds(), date.to_string().as_str()), (seconds, text));
    }
    for text in ["", "today", "1969-12-31", "2200-01-01", "2100-02-29", "2030-05-00", "2030-05-17T24:00:00Z"]
    {
        assert!(text.parse::<Date>().is_err(), "{text}");
    }
}

/// The node answers wrongly before 2010.
const PAST: &str = "2001-02-03T04:05:00Z";

#[test]
fn a_saved_failure_keeps_its_date() {
    let Some(workspace) = workspace() else { return };
    let (failure, log) = run(&workspace, &format!("{TEST} --start-date {PAST} {NODE} date"));
    assert_eq!((failure.code, log.as_str()), (1, "2001-02-03 04:05\n"), "{failure:?}");
    assert_eq!(workspace.shell(failure.row("rerun")).code, 1);
    let rerun =
        "\"$RUMORMILL\" run failures/*.json --virtual --start-date 2011-01-01 --bin python3 -- node.py date";
    assert_eq!(workspace.shell(rerun).code, 0);
}

#[test]
fn only_new_runs_with_sockets_begin_at_the_coming_midnight() {
    let Some(workspace) = workspace() else { return };
    assert_eq!(run(&workspace, &format!("{TEST} {NODE} date")).1, "2037-01-01 00:00\n");
    let now = || workspace.shell("date +%s").stdout.trim().parse::<u64>().unwrap();
    let before = now();
    let (_, log) =
        run(&workspace, &format!("unset RUMORMILL_TEST_MODE; {TEST} --sockets --save s.json {NODE} date"));
    let mut saved: Value = serde_json::from_str(&workspace.read("s.json")).unwrap();
    let date = saved.as_object_mut().unwrap().remove("start_date").unwrap();
    let date: Date = date.as_str().unwrap().parse().unwrap();
    assert!((before..=now() + 86_400).contains(&date.as_unix_seconds()), "{date}");
    assert_eq!(log, format!("{date} 00:00\n"));
    workspace.write("old.json", saved.to_string());

    let rerun = workspace
        .shell("\"$RUMORMILL\" run old.json --virtual --real-files --sockets --bin python3 -- node.py date");
    assert_eq!((rerun.code, workspace.read("date.txt").as_str()), (0, "2037-01-01 00:00"));
}

#[test]
fn a_restarted_node_starts_at_the_current_date() {
    let Some(workspace) = workspace() else { return };
    let kill = r#"--set 'faults=[{"at":"2s","for":"3s","fault":{"kill":["n0"]}}]'"#;
    assert_eq!(run(&workspace, &format!("{TEST} {kill} {NODE} restart")).1, "0\n5\n");
}

#[test]
fn skew_moves_the_wall_clock_and_its_deadlines_but_not_the_monotonic_clock() {
    let Some(workspace) = workspace() else { return };
    let skew = |at, offset| {
        format!(r#"{{"at":"{at}","for":"1s","fault":{{"skew":{{"nodes":["n0"],"offset":"{offset}"}}}}}}"#)
    };
    let faults = format!("--set 'faults=[{},{}]'", skew("1s", "-100s"), skew("3s", "100s"));
    let (_, log) = run(&workspace, &format!("{TEST} {faults} {NODE} skew"));
    assert_eq!(log, "0 0\n1 -99\n2 2\nwoken 3\n3 103\n4 4\n");
}

#[test]
fn neither_the_session_nor_the_state_of_the_machine_reaches_a_node() {
    let Some(workspace) = workspace() else { return };
    let long = "x".repeat(20_000);
    let logs = ["", &format!("SHLVL=17 OLDPWD=/{long} TERM=vt52 SSH_TTY=/dev/pts/9")]
        .map(|session| run(&workspace, &format!("{session} OWN_SETTING=kept {TEST} {NODE} machine")).1);
    assert!(logs[0].ends_with(" kept\n"), "{}", logs[0]);
    assert!(logs[0] == logs[1], "the logs differ");
}

#[test]
fn neither_buffering_nor_the_locale_nor_colours_change_a_run() {
    let Some(workspace) = workspace() else { return };
    let shells =
        ["", "PYTHONUNBUFFERED=1", "PYTHONUNBUFFERED= LC_ALL=C LANGUAGE=de FORCE_COLOR=1 NO_COLOR=1"];
    let logs = shells.map(|shell| run(&workspace, &format!("{shell} {TEST} {NODE} printing")).1);
    assert!(logs[0].contains("PATH") && logs.iter().all(|log| *log == logs[0]), "{logs:#?}");
}

#[test]
fn a_node_that_does_not_flush_keeps_the_variable_that_it_relies_on() {
    let Some(workspace) = workspace() else { return };
    workspace.write("lazy.py", workspace.read("node.py").replace("flush=True", "flush=False"));
    for options in ["", "--disk", "--sockets"] {
        let test = |shell: &str, node: &str| {
            workspace.shell(&format!(
                "{shell} {TEST} --start-date {PAST} --virtual {options} --bin python3 -- {node} printing"
            ))
        };
        assert!(test("", "lazy.py").contains("flush stdout"), "{options}");

        for (node, is_kept) in [("node.py", false), ("lazy.py", true)] {
            // At this date the answers are wrong.
            let failure = test("PYTHONUNBUFFERED=1", node);
            let texts =
                [failure.stderr.as_str(), failure.row("in CI"), &workspace.read(failure.row("saved"))];
            assert!(texts.iter().all(|text| text.contains("PYTHONUNBUFFERED=1") == is_kept), "{failure:?}");
            assert!(failure.contains("wrong echo"), "{failure:?}");
        }
    }
}

#[test]
fn a_run_that_differs_from_the_saved_one_names_the_changed_variables() {
    let node = "import json, os, sys\nfor line in sys.stdin:\n    m = json.loads(line)\n    \
        body = {'type': m['body']['type'] + '_ok', 'in_reply_to': m['body']['msg_id']}\n    \
        if 'echo' in m['body']: body['echo'] = os.environ.get('NEW', 'wrong')\n    \
        print(json.dumps({'src': m['dest'], 'dest': m['src'], 'body': body}), flush=True)\n";

    let Some(workspace) = workspace() else { return };
    workspace.write("echo.py", node);
    let program = "--virtual --bin python3 -- echo.py";
    let large = workspace.shell(&format!("UNUSED=1 {TEST} {program}")).row("saved").to_owned();
    let saved = workspace.shell(&format!("OLD=secret {TEST} --shrink {program}")).row("saved").to_owned();
    assert_eq!(saved, large.replace(".json", ".small.json"), "other variables make no other failure");
    assert!(["OLD", "secret", "HOME"].iter().all(|word| !workspace.read(&saved).contains(word)));

    let rerun = |variables: &str| {
        workspace.shell(&format!("{variables} \"$RUMORMILL\" run {saved} {program}")).stderr
    };
    assert_eq!(rerun("UNUSED=1"), "");
    for (variables, advice) in [("OLD=changed NEW=other", "`env -u NEW`"), ("NEW=other", "--clean-env")] {
        assert!(rerun(variables).contains(advice), "{variables}: {}", rerun(variables));
    }

    // Earlier releases saved the names.
    let mut scenario: Value = serde_json::from_str(&workspace.read(&saved)).unwrap();
    scenario["tested_program"]["variables"] = "PATH".into();
    workspace.write(&saved, scenario.to_string());
    assert!(rerun("env -i PATH=\"$PATH\" NEW=other").contains("`env -u NEW`"));
}

#[test]
fn a_clean_environment_gives_a_go_program_the_same_heap_in_every_shell() {
    let Some(workspace) = workspace().filter(|_| !skip_without(&["go"])) else { return };
    workspace.write("heap.go", include_str!("../../fixtures/heap/heap.go"));
    assert_eq!(workspace.shell("go build -o heap heap.go").code, 0);
    let test = |shell: &str, options: &str| {
        let (output, log) =
            run(&workspace, &format!("{shell} {TEST} --logs logs --virtual --bin ./heap {options}"));
        (output.in_one_line(), log)
    };

    let shells = ["A=1", "A=2 UNRELATED=variable", "env -i A=3 HOME=/home/somebody PATH=/bin"];
    let inherited = shells.map(|shell| test(shell, ""));
    assert_ne!(inherited[0].1.lines().next(), inherited[2].1.lines().next());
    assert!(inherited[0].0.contains("with --clean-env it repeats"), "{}", inherited[0].0);

    let clean = shells.map(|shell| test(shell, "--clean-env --env A --env 'B=b c'"));
    let heap = clean[0].1.lines().next().unwrap();
    for (index, (report, log)) in clean.iter().enumerate() {
        assert_eq!(*log, format!("{heap}\n{},b c,\n", index + 1));
        assert!(report.contains("--clean-env --env A --env 'B=b c'"), "{report}");
        assert!(!report.contains("written in Go"), "{report}");
    }
}

#[test]
fn a_variable_that_cannot_be_passed_on_is_refused() {
    let Some(workspace) = workspace() else { return };
    for (option, advice) in
        [("UNSET", "UNSET=VALUE"), ("A,B", "one --env for each"), ("RUMORMILL_NODE=n9", "another name")]
    {
        let output = workspace.shell(&format!("{TEST} --env {option} {NODE} date"));
        assert!(output.code > 2 && output.stderr.contains(advice), "{output:?}");
    }
}

#[test]
fn a_run_removes_the_shared_objects_that_its_nodes_have_created_and_no_others() {
    let Some(workspace) = workspace().filter(|_| !skip_without(&["ipcmk"])) else { return };
    let list = |table: &str| -> Vec<(String, String)> {
        let text = std::fs::read_to_string(format!("/proc/sysvipc/{table}")).unwrap();
        let rows = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        rows.map(|words| (words[0].to_owned(), words[1].to_owned())).collect()
    };

    let made = workspace.shell("ipcmk -M 4096").stdout;
    let old_id = made.split_whitespace().last().unwrap();
    let (key, _) = list("shm").into_iter().find(|(_, id)| id == old_id).unwrap();
    let name = format!("rumormill-test-{}", std::process::id());
    let files = [format!("{name}-old"), format!("{name}-new"), format!("sem.{name}")];
    let files = files.map(|file| Path::new("/dev/shm").join(file));
    std::fs::write(&files[0], "").unwrap();

    let (_, log) = run(&workspace, &format!("{TEST} {NODE} leftovers {key} {name}"));
    let has_kept_segment = workspace.shell(&format!("ipcrm -m {old_id}")).code == 0;
    assert_eq!(files.map(|file| std::fs::remove_file(file).is_ok()), [true, false, false]);
    assert!(has_kept_segment);

    let ids: Vec<u32> = log.split_whitespace().map(|id| id.parse().unwrap()).collect();
    for (index, table) in ["shm", "sem", "msg"].into_iter().enumerate() {
        assert!(list(table).iter().all(|(_, id)| *id != ids[index].to_string()), "{table}");
    }
}

#[test]
fn only_a_failing_report_names_gaps_and_written_files() {
    let Some(workspace) = workspace() else { return };
    let (passing, _) = run(&workspace, &format!("{TEST} {NODE} gaps"));
    assert!(
        passing.code == 0 && !passing.contains("inotify") && !passing.contains("state.db"),
        "{passing:?}"
    );

    let report =
        run(&workspace, &format!("{TEST} --start-date {PAST} --real-files {NODE} gaps")).0.in_one_line();
    assert!(
        report.contains("refuses: clock_settime")
            && report.contains("does not simulate: inotify, io_uring, system call 600"),
        "{report}"
    );

    assert!(
        report.contains("n0 wrote ./state.db; files outlive a run")
            && report.contains("without --real-files"),
        "{report}"
    );
}
