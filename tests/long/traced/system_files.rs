//! `rumormill.toml`. Most systems here are shell commands, which start quickly.
//! Those that need a network use tests/fixtures/set_server.py.

use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

mod checks;
mod connections;
mod errors;
mod evidence;
mod faults;
mod folders;
mod http;
mod http_flows;
mod http_listings;
mod http_reading;
mod machines;
mod one_client;
mod patience;
mod roles;
mod saved_failures;
mod scenarios;
mod secrets;
mod small_failures;
mod starts_and_pauses;
mod stops;
mod verdicts;

/// The settings of a short run.
const SHORT: &str = "name = 'demo'\ntime_limit = '2s'\nsettle = '1s'\npatience = '60s'\n";

/// The keys of a role that does nothing.
const IDLE: &str = "run = 'sleep 1000'\nready = 'true'\n";

/// Clients that acknowledge the requests {"type": "put", "n": 1} and so on, and one final request.
const CLIENTS: &str = r#"
[clients]
run = 'while read -r request; do echo "$request" >&2; echo "{}"; done'
requests = '''f() { seq -f '{"type": "put", "n": %g}' "$2"; echo '{"type": "get", "final": true}'; }; f'''
"#;

/// A set on the nodes of the role `set`, behind a role that does nothing.
const SET: &str = "
[roles.idle]
run = 'sleep 1000'
ready = 'true'
[roles.set]
run = 'python3 -S set.py server $FLAGS'
count = 2
[clients]
run = 'python3 -S set.py client'
talk_to = 'set'
workload = 'g-set'
";

/// Returns a folder with this system file after [`SHORT`], or `None` if this machine cannot run it.
fn system(text: &str) -> Option<Workspace> {
    let can_run = !skip_without(&["python3", TRACING]);
    let workspace = can_run
        .then(|| Workspace::with_quick_json("set.py", include_str!("../../fixtures/set_server.py")))?;
    workspace.write("rumormill.toml", format!("{SHORT}{text}"));
    Some(workspace)
}

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" {arguments}"))
}

/// Runs the system of a folder with these faults, which are JSON.
fn run_faults(workspace: &Workspace, faults: &str) -> CommandOutput {
    workspace.write("faults.json", format!(r#"{{"name": "faults", "faults": [{faults}]}}"#));
    run(workspace, "run faults.json --log-stderr")
}

/// Returns the scenario that a command has saved.
fn read_saved(workspace: &Workspace, output: &CommandOutput) -> serde_json::Value {
    serde_json::from_str(&workspace.read(output.row("saved"))).unwrap()
}

#[test]
fn the_first_system_passes_until_its_sync_is_removed_and_its_failure_needs_no_options() {
    let Some(workspace) = system("") else { return };
    assert_says(&run(&workspace, "new --system"), 74, &["rumormill.toml: this file exists already"]);
    std::fs::remove_file(workspace.path("rumormill.toml")).unwrap();
    assert_says(&run(&workspace, "new --system"), 0, &["Next steps"]);

    let file = workspace.read("rumormill.toml");
    assert!(!file.contains("\nsettle") && !file.contains("\npatience"), "these keys shorten our waits");
    assert_eq!(workspace.read("rumormill.schema.json"), run(&workspace, "check --system-schema").stdout);
    assert_says(
        &run(&workspace, "test --time-limit 1"),
        0,
        &["checks passed nothing-lost", "never seen reload"],
    );

    let right = workspace.read("server.py");
    workspace.write("server.py", right.replace("os.fsync(FOLDER)", "pass"));
    let failure = run(&workspace, "test --time-limit 1 --nemesis crash-all");
    assert_says(
        &failure,
        1,
        &["check: nothing-lost", "store crashes", "GET /names", "was acknowledged, but is not in"],
    );

    assert!(failure.row("in CI").ends_with(&format!(" regress {}", failure.row("saved"))), "{failure:?}");
    assert_says(&run(&workspace, "regress failures"), 1, &["but is not in"]);
    workspace.write("server.py", right);
    assert_says(&run(&workspace, "regress failures --neighbours 1"), 0, &["PASS"]);
}

#[test]
fn commands_run_in_the_folder_of_the_file_and_change_only_its_real_paths() {
    let Some(workspace) = system("") else { return };
    let [outside, shared] = ["outside", "sub/shared"].map(|name| workspace.path(name));
    for folder in &[&outside, &shared] {
        std::fs::create_dir_all(folder).unwrap();
    }

    workspace.write("sub/input", "found\n");
    let touch =
        |name: &str| format!("touch {0}/{name} shared/{name} own && test -e {0}/{name}", outside.display());
    let [role, prepare, client, requests, check] =
        ["role", "prepare", "client", "requests", "check"].map(touch);
    workspace.write(
        "sub/rumormill.toml",
        format!(
            "{SHORT}real_paths = ['shared']\n[roles.db]\nrun = 'cat input; {role} && sleep 1000'\nready = 'true'\nprepare = '{prepare} && touch $RUMORMILL_DATA/a'\n\
             [clients]\nrun = '{client} && while read -r _; do echo {{}}; done'\nrequests = '{requests} && echo {{}} #'\n[checks]\nc = '{check}'"
        ),
    );

    assert_says(&run(&workspace, "test --system sub --log-stderr"), 0, &["db: found"]);
    let count = |folder| std::fs::read_dir(folder).unwrap().count();
    assert_eq!((count(&outside), count(&shared), workspace.path("sub/own").exists()), (0, 5, false));
}
