//! What a run without faults may excuse, and what checks see before it is overwritten.
//! Each test changes how tests/fixtures/notes_server.py handles some requests.

use support::{CommandOutput, Workspace};

use super::http_flows::notes;
use super::{assert_says, run, run_faults};

const SETTINGS: &str = r#"send = ['PUT /settings/$KEY {"value": "$ID"}']
[checks]
settings.latest_in = "GET /settings/$KEY""#;

const NOTES: &str = r#"send = ['POST /notes {"title": "$ID"}']
[checks]
notes.once_in = "GET /notes""#;

const TWO_LISTINGS: &str = r#"send = ['POST /notes {"title": "$ID"}', 'POST /users {"title": "$ID"}']
[checks]
notes = { once_in = "GET /notes" }
"#;

const PAUSE: &str = r#"{"at": "1s", "for": "1ms", "fault": {"pause": ["web"]}}"#;

/// Returns a service that first runs these lines of Python for each request. `age` is its uptime in seconds.
fn service(rest: &str, lines: &[&str]) -> Option<Workspace> {
    let workspace = notes(rest)?;
    let head = "def handle(method, target, headers, body):\n";
    let lines = lines.join("\n    ");
    let changed =
        format!("import time\nSTART = time.time()\n{head}    age = time.time() - START\n    {lines}\n");
    replace(&workspace, "server.py", head, &changed);
    Some(workspace)
}

fn replace(workspace: &Workspace, name: &str, old: &str, new: &str) {
    let text = workspace.read(name);
    assert!(text.contains(old), "{name} has {old}");
    workspace.write(name, text.replace(old, new));
}

/// Kills the server in the middle of a load that writes each key again afterwards.
fn restart(lines: &[&str]) -> Option<CommandOutput> {
    let workspace = service(&format!("rate = 15\nkeys = 2\n{SETTINGS}"), lines)?;
    replace(&workspace, "server.py", "listener = ", "RESTORED = dict(data)\nlistener = ");
    Some(run_faults(&workspace, r#"{"at": "700ms", "for": "1ms", "fault": {"kill": ["web"]}}"#))
}

#[test]
fn a_value_that_a_restart_destroys_is_not_overwritten() {
    for (response, words) in [("200, ''", "has no id"), ("500, 'not JSON'", "500 Said: not JSON")] {
        let is_destroyed = "method == 'GET' and target in RESTORED and data[target] == RESTORED[target]";
        let Some(output) = restart(&[&format!("if {is_destroyed}: return {response}")]) else { return };
        assert_says(&output, 1, &[words]);
    }
}

#[test]
fn a_value_that_only_lags_after_a_restart_passes() {
    let Some(output) =
        restart(&["if method == 'GET' and age < 0.5: return print('lags', flush=True) or 404, ''"])
    else {
        return;
    };
    assert_says(&output, 0, &["checks passed settings"]);
    assert!(output.stderr.contains("lags"), "{output:?}");
}

#[test]
fn a_template_that_never_succeeds_has_no_verdict() {
    let rest = NOTES.replacen("}']", "}', ['POST /notes {\"title\": \"$ID\"}', 'DELETE /notes/$ID']]", 1);
    for status in [500, 405] {
        let line = format!("if method == 'DELETE': return {status}, 'broken'");
        let Some(workspace) = service(&rest, &[&line]) else { return };
        assert_says(
            &run(&workspace, "test"),
            2,
            &["no `POST /notes, DELETE /notes/$ID` succeeded", "broken"],
        );
    }
}

#[test]
fn a_refusal_before_a_lasting_server_error_does_not_excuse_it() {
    let lines = [
        "if method == 'POST' and len(data) == 1 and 'declined' not in MODE: return MODE.append('declined') or 422, ''",
        "if method == 'POST' and len(data) == 2: return 500, 'pool exhausted'",
    ];
    let Some(workspace) = service(&NOTES.replacen("}']", "}', 'GET /users']", 1), &lines) else { return };
    assert_says(&run(&workspace, "test"), 2, &["even without faults", "pool exhausted"]);
}

#[test]
fn a_key_that_was_never_written_may_be_refused() {
    let rest = format!("keys = 12\n{SETTINGS}");
    let line = "if method == 'GET' and target not in data: return 400, 'no such entry'";
    let Some(workspace) = service(&rest, &[line]) else { return };
    assert_says(&run(&workspace, "test"), 0, &["checks passed settings"]);

    replace(&workspace, "server.py", " and target not in data", "");
    assert_says(&run_faults(&workspace, PAUSE), 2, &["refused even without faults", "no such entry"]);
}

#[test]
fn a_fault_is_not_blamed_for_a_listing_that_is_cut_off_anyway() {
    let Some(workspace) = notes(&NOTES.replace("GET /notes", "GET /list/pages")) else { return };
    assert_says(&run_faults(&workspace, PAUSE), 2, &["if the listing has more pages"]);
}

#[test]
fn a_final_request_is_repeated_if_the_first_success_comes_late() {
    let lines = [
        "time.sleep(max(0, 9 - age))",
        "if method == 'GET' and 'asked' not in MODE: return MODE.append('asked') or 503, ''",
    ];
    let Some(workspace) = service(&format!("rate = 1\n{NOTES}"), &lines) else { return };
    replace(&workspace, "rumormill.toml", "settle = '1s'", "settle = '6s'");
    assert_says(&run(&workspace, "test"), 0, &["checks passed notes"]);
}

#[test]
fn a_further_check_takes_no_write_from_a_saved_failure_and_a_pass_names_what_it_leaves_out() {
    let Some(workspace) = notes(&format!("rate = 1\n{TWO_LISTINGS}")) else { return };
    assert_says(&run(&workspace, "test"), 1, &["id00001 was acknowledged"]);
    workspace
        .write("rumormill.toml", workspace.read("rumormill.toml") + "all = { once_in = 'GET /list/audit' }");
    assert_says(&run(&workspace, "regress failures --neighbours 1"), 1, &["id00001 was acknowledged"]);

    let pin = r#"checks.notes: if that is right, add of = "POST /notes""#;
    assert_says(&run(&workspace, "test"), 0, &["the check notes leaves out `POST /users`", pin]);

    replace(&workspace, "rumormill.toml", "/notes\" }", "/notes\", of = ['POST /notes', 'POST /users'] }");
    assert_says(&run(&workspace, "test"), 1, &["id00001 was acknowledged"]);
}

#[test]
fn the_run_that_assigns_writes_to_checks_outlasts_a_warm_up_or_shows_its_error() {
    let rest = format!("{TWO_LISTINGS}users = {{ once_in = 'GET /users' }}");
    let line = "if not data and (method == 'GET' or age < 4): return 503, 'warming up'";
    let Some(workspace) = service(&rest, &[line]) else { return };
    assert_says(&run(&workspace, "test --time-limit 6"), 0, &["checks passed notes · users", "add of ="]);

    // That run has only even ids.
    replace(&workspace, "server.py", "age < 4", "'id00001' not in body");
    assert_says(&run(&workspace, "test"), 2, &["must list has failed", "warming up"]);
}
