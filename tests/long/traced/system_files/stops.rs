//! The fault `stop`.

use super::{Workspace, assert_says, run, run_faults, system};

const STOP: &str = r#"{"at": "0.5s", "for": "0.5s", "fault": {"stop": {"nodes": ["db"], "grace": "2s"}}}"#;

/// Returns a system whose `server.sh` runs `handler` at SIGTERM.
fn server(command: &str, handler: &str, rest: &str) -> Option<Workspace> {
    let workspace = system(&format!("[roles.db]\nrun = '{command}'\nready = 'true'\n{rest}"))?;
    workspace.write(
        "server.sh",
        format!("trap '{handler}' TERM; echo started; while :; do sleep 1000 & wait; done"),
    );
    Some(workspace)
}

#[test]
fn sigterm_reaches_a_server_below_a_script_and_a_daemon() {
    for command in [
        "sh server.sh",
        "sh server.sh; true",
        "sh server.sh &",
        r#"trap "exit 3" TERM; sh server.sh & wait"#,
        r#"trap "kill \$!; exit" TERM; sh server.sh & wait"#,
        r#"sh -c "sh server.sh; true"; true"#,
    ] {
        let Some(workspace) = server(command, "echo draining; sleep 0.1; echo drained; exit", "") else {
            return;
        };

        let output = run_faults(&workspace, STOP);
        assert_says(&output, 0, &[]);
        let counts =
            ["draining", "drained", "started", "SIGKILL"].map(|word| output.stderr.matches(word).count());
        assert_eq!(counts, [1, 1, 2, 0], "{command}: {output:?}");
        assert!(
            output.stderr.lines().any(|line| line.contains("1.000") && line.ends_with("started")),
            "{output:?}"
        );
    }
}

#[test]
fn a_server_that_ignores_sigterm_is_killed_after_its_grace() {
    let Some(workspace) = server("sh server.sh", ":", "") else { return };
    let output = run_faults(&workspace, STOP);
    assert_says(&output, 0, &["gets SIGKILL", "db was killed, because it still ran 2 s"]);
    assert!(
        output.stderr.lines().any(|line| line.contains("2.500") && line.ends_with("started")),
        "{output:?}"
    );
}

#[test]
fn a_crash_during_the_shutdown_fails_the_run() {
    let Some(workspace) = server("sh server.sh", "kill -SEGV $$", "") else { return };
    assert_says(&run_faults(&workspace, STOP), 1, &["SIGSEGV", "db is stopped by a signal"]);
}

#[test]
fn a_stop_of_a_node_that_is_down_has_no_effect() {
    let Some(workspace) = server("sh server.sh", "exit", "") else { return };
    let kill = r#"{"at": "0.1s", "for": "1s", "fault": {"kill": ["db"]}}"#;
    assert_says(&run_faults(&workspace, &format!("{kill}, {STOP}")), 0, &["no server was running"]);
}

#[test]
fn a_plain_hunt_finds_a_bad_shutdown() {
    let Some(workspace) = server("sh server.sh", "echo lost; exit", "[logs]\nnever = ['lost']") else {
        return;
    };
    assert_says(&run(&workspace, "hunt --seeds 0..40 --fail-fast"), 1, &["needs stops"]);
}

#[test]
fn an_error_during_the_shutdown_gives_a_warning() {
    let Some(workspace) = server("sh server.sh", "exit 2", "") else { return };
    assert_says(&run_faults(&workspace, STOP), 0, &["db exited with status 2 after SIGTERM"]);
}

#[test]
fn what_a_server_sends_as_it_exits_arrives() {
    let peer = "[roles.peer]\nrun = 'python3 -S leave.py'";
    let Some(workspace) = server("python3 -S leave.py", "", peer) else { return };
    let program = "import os, signal, socket\nown = socket.socket(type=socket.SOCK_DGRAM)\nown.bind(('', 80))\n\
                   signal.signal(15, lambda *_: (own.sendto(b'goodbye', ('10.0.1.1', 80)), os._exit(0)))\n\
                   while True: print(own.recv(9).decode())";
    workspace.write("leave.py", program);
    assert_says(&run_faults(&workspace, STOP), 0, &["peer: goodbye"]);
}

#[test]
fn a_server_below_a_script_stops_its_own_workers() {
    let handler = "sleep 0.1; kill $! && echo orderly; exit";
    let Some(workspace) = server("sh server.sh; true", handler, "") else { return };
    assert_says(&run_faults(&workspace, STOP), 0, &["db: orderly"]);
}
