//! Signals end a command while one of its programs is in an endless loop.

use std::process::Stdio;
use std::time::Duration;

use rustix::process::Signal;
use support::{CommandOutput, TRACING, Workspace, fixed_command, program, send_signal, skip_without};

/// Starts a hunt behind `launcher`, and sends it a signal once `$LOOP` runs.
/// That loop ends only if the file `shared/end` exists.
fn interrupt(launcher: &str, keys: &str, signal: Signal) -> CommandOutput {
    let endless = ": >shared/began; until test -e shared/end; do :; done";
    let file = format!(
        "real_paths = ['shared']\nroles.idle = {{ run = 'sleep 1000', ready = 'true' }}\n{}",
        keys.replace("$LOOP", endless)
    );
    let workspace = Workspace::with("rumormill.toml", file);
    std::fs::create_dir(workspace.path("shared")).unwrap();

    let mut command = fixed_command("env");
    command.args(["--default-signal=HUP", launcher]).arg(program()).args([
        "hunt",
        "--seeds",
        "0..1",
        "--nemesis",
        "kill-all",
    ]);

    let mut child = command
        .current_dir(workspace.path(""))
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();

    while !workspace.path("shared/began").exists() && child.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(5));
    }

    send_signal(&child, signal);
    if launcher == "nohup" {
        workspace.write("shared/end", "");
    }

    CommandOutput::new(child.wait_with_output().unwrap())
}

#[test]
fn a_signal_ends_the_loop_of_any_program() {
    if skip_without(&[TRACING]) {
        return;
    }
    for (keys, signal) in [
        ("roles.db = { run = 'sleep 1; $LOOP', ready = 'true' }", Signal::INT),
        ("roles.db = { run = 'true', prepare = '$LOOP' }", Signal::TERM),
        ("clients = { run = '$LOOP', workload = 'echo' }", Signal::HUP),
        ("clients = { run = 'cat', requests = '$LOOP #' }", Signal::TERM),
        ("checks.endless = '$LOOP'", Signal::HUP),
    ] {
        let output = interrupt("env", keys, signal);
        // If the loop went on, the command would be ended by force, and say so.
        let text = format!("{}{}", output.stdout, output.stderr);
        assert!(
            output.code == 130 && !text.contains("did not end in time") && !text.contains("busy"),
            "{keys}: {output:?}"
        );
    }
}

#[test]
fn nohup_keeps_a_command_running() {
    if !skip_without(&[TRACING]) {
        let output = interrupt("nohup", "checks.endless = '$LOOP'", Signal::HUP);
        assert_eq!(output.code, 0, "{output:?}");
    }
}
