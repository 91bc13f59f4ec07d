//! Programs begin, and continue after a pause or a step of the clock, as on Linux.

use super::{Workspace, assert_says, run_faults, skip_without, system};

/// A shell command that fails if its children begin with a signal that is ignored or blocked.
const HAS_DEFAULT_SIGNALS: &str = "! grep -E '^Sig(Ign|Blk):.*[1-9a-f]' /proc/self/status";

/// Runs its arguments with some signals ignored, and some blocked.
const LAUNCHER: &str = "python3 -S -c 'import os, signal as s, sys
for each in s.SIGHUP, s.SIGINT, s.SIGQUIT, s.SIGUSR1, s.SIGTERM: s.signal(each, s.SIG_IGN)
s.pthread_sigmask(s.SIG_BLOCK, [s.SIGUSR2, s.SIGALRM])
os.execv(sys.argv[1], sys.argv[1:])'";

fn with_fixture(text: &str) -> Option<Workspace> {
    let workspace = system(text)?;
    if skip_without(&["cc"]) {
        return None;
    }
    workspace.write("program.c", include_str!("../../../fixtures/waiting_input.c"));
    assert_says(&workspace.shell("cc -o program program.c"), 0, &[]);
    Some(workspace)
}

#[test]
fn every_command_begins_with_default_signals_however_rumormill_was_started() {
    let text = r#"
        [roles.db]
        prepare = "TEST && touch $RUMORMILL_DATA/file"
        run = "TEST && sleep 1000"
        ready = "TEST"
        setup = "TEST"
        [actions.look]
        run = "TEST && echo the action has run"
        on = "db"
        [clients]
        run = "TEST && while read -r _; do echo {}; done"
        requests = "TEST && echo {} #"
        [checks]
        on_host = "TEST"
        on_node = { run = "TEST", on = "db" }
        own_choice = "trap '' INT; grep -q '^SigIgn:.*2$' /proc/self/status""#;

    let Some(workspace) = system(&text.replace("TEST", HAS_DEFAULT_SIGNALS)) else { return };
    let action = r#"{"at": "1s", "fault": {"action": {"name": "look", "nodes": ["db"]}}}"#;
    let plain = run_faults(&workspace, action);
    assert_says(&plain, 0, &["the action has run"]);

    let launched = workspace.shell(&format!("{LAUNCHER} \"$RUMORMILL\" run faults.json --log-stderr"));
    assert_says(&launched, 0, &["the action has run"]);
}

#[test]
fn a_program_in_real_time_inherits_no_ignored_signal() {
    let Some(workspace) = system("") else { return };
    workspace.write(
        "node.py",
        "import signal as s\nraise SystemExit(f'{s.getsignal(s.SIGQUIT)!r} {s.pthread_sigmask(0, [])}')",
    );
    let output =
        workspace.shell(&format!("{LAUNCHER} \"$RUMORMILL\" test -w echo --bin python3 -- -S node.py"));
    assert!(output.contains("SIG_DFL: 0> set()"), "{output:?}");
}

#[test]
fn a_server_reads_all_that_has_waited_at_once() {
    let text = "roles.sink.run = './program receive'\n\
                roles.source = { run = './program transmit sink', ready = 'true', after = ['sink'] }";
    let Some(workspace) = with_fixture(text) else { return };
    assert!(!run_faults(&workspace, "").stderr.contains("backlog"));

    for fault in
        [r#""pause": ["sink"]"#, r#""suspend": ["sink"]"#, r#""hold": {"from": ["source"], "to": ["sink"]}"#]
    {
        let output =
            run_faults(&workspace, &format!(r#"{{"at": "500ms", "for": "1s", "fault": {{{fault}}}}}"#));
        assert_says(&output, 0, &["a backlog in one read"]);
        // Only during a hold does the program run.
        assert_eq!(output.stderr.contains("timed out"), fault.contains("hold"), "{output:?}");
    }
}

#[test]
fn a_client_reads_all_that_has_waited_at_once() {
    let text = "roles.source.run = './program transmit'\n\
                [clients]\ncount = 1\nrequests = 'yes {} | head -n 20 #'\n\
                run = './program receive source & while read -r _; do echo {}; done'";
    let Some(workspace) = with_fixture(text) else { return };
    let output =
        run_faults(&workspace, r#"{"at": "900ms", "for": "1s", "fault": {"pause_clients": ["source"]}}"#);
    assert_says(&output, 0, &["a backlog in one read"]);
}

#[test]
fn a_step_of_the_clock_cancels_the_timers_that_ask_for_it() {
    let Some(workspace) = with_fixture("roles.db = { run = './program timer', ready = 'true' }") else {
        return;
    };

    let output =
        run_faults(&workspace, r#"{"at": "1s", "fault": {"clock_step": {"nodes": ["db"], "by": "5s"}}}"#);
    assert_says(
        &output,
        0,
        &["read: Operation canceled", "readable: 0 1 0", "set: Operation canceled", "then: expired"],
    );
}
