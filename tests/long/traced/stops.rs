//! The number of ptrace stops, which determines the speed of traced programs.
//! The counts vary a little with the load of the machine.

use support::{TRACING, Workspace, root, skip_without};

struct Run {
    stops: f64,
    futile_stops: f64,
    requests: f64,
    digest: String,
}

/// Tests idle_threads.py for some seconds. `launcher` precedes the command.
fn run(launcher: &str, seconds: u32, arguments: &str) -> Run {
    let node = root().join("tests/fixtures/idle_threads.py");
    let output = Workspace::new().shell(&format!(
        "{launcher} \"$RUMORMILL\" test -w unique-ids --virtual --node-count 1 --rate 100 --time-limit {seconds} --json --count-stops \
         --bin python3 -- \"{}\" {arguments}",
        node.display()
    ));
    assert_eq!(output.code, 0, "{output:?}");

    let report = output.json();
    let counts = output.stderr.lines().last().unwrap();
    let counts: serde_json::Value = serde_json::from_str(counts).unwrap();
    Run {
        stops: counts["stops"].as_f64().unwrap(),
        futile_stops: counts["futile_stops"].as_f64().unwrap(),
        requests: report["stats"]["count"].as_f64().unwrap(),
        digest: report["digest"].as_str().unwrap().to_owned(),
    }
}

#[test]
fn an_input_takes_one_stop_with_and_without_idle_threads() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    for idle_threads in ["0", "10"] {
        let short = run("", 1, idle_threads);
        let long = run("", 20, idle_threads);
        let stops_per_input = (long.stops - short.stops) / (long.requests - short.requests);
        assert!(
            (0.5..1.5).contains(&stops_per_input),
            "{stops_per_input} with {idle_threads} idle threads of each kind"
        );
    }
}

#[test]
fn copies_of_files_save_futile_stops_and_do_not_change_the_run() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    // The launcher is the same, so that the programs get the same environment.
    let launcher =
        |call| format!("python3 \"{}\" {call}", root().join("tests/fixtures/without_call.py").display());
    let tuxcall = 184;
    let pidfd_getfd = 438;
    let with_copies = run(&launcher(tuxcall), 1, "4 wake");
    let without_copies = run(&launcher(pidfd_getfd), 1, "4 wake");
    let with_few_copies = run(&format!("ulimit -n 256; {}", launcher(tuxcall)), 1, "4 wake");
    assert_eq!([&without_copies.digest, &with_few_copies.digest], [&with_copies.digest; 2]);
    assert!(with_copies.futile_stops < 0.02 * with_copies.stops, "{}", with_copies.futile_stops);
    for run in [without_copies, with_few_copies] {
        assert!(run.futile_stops > 0.2 * run.stops, "{} of {}", run.futile_stops, run.stops);
    }
}

#[test]
fn the_monitor_of_go_wakes_when_a_thread_is_stuck_in_a_call() {
    if skip_without(&["go", TRACING]) {
        return;
    }
    let workspace = Workspace::with("main.go", include_str!("../../fixtures/go_timers/main.go"));
    workspace.write("rumormill.toml", "time_limit = '2s'\nsettle = '1s'\nroles.app = { run = './main', ready = 'true' }\nchecks.any = 'true'");
    let output = workspace.shell("go build main.go && $RUMORMILL test --log-stderr");
    assert!(output.code == 0 && output.stderr.contains("done"), "{output:?}");
}
