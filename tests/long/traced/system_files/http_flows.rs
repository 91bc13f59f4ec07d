//! Logins, flows and `latest_in`. tests/fixtures/notes_server.py explains the modes.

use support::{CommandOutput, TRACING, Workspace, skip_without};

use super::{assert_says, read_saved, run};

pub(super) const PASSWORD: &str = r#"--env 'PASSWORD=open "sesame" & co'"#;

pub(super) const TOKEN: &str = r#"
login = [{ send = 'POST /sessions {"password": "$PASSWORD"}', keep = { TOKEN = "$.token" } }]
headers = { Authorization = "Bearer $TOKEN" }"#;

pub(super) const FORM: &str = r#"
login = [
  { send = "GET /login", keep = { CSRF = 'regex:value="([^"]+)"' } },
  "POST /login csrf=$CSRF&password=$PASSWORD",
]
ok = ["2xx", 303]"#;

/// A load with each kind of write, and checks that name none of them.
const EVERYTHING: &str = r#"
rate = 15
keys = 2
send = [
  'POST /notes {"title": "$ID"}',
  [{ send = 'POST /notes {"title": "$ID"}', keep = { NOTE = "$.id" } }, "DELETE /notes/$NOTE"],
  'PUT /settings/$KEY {"value": "$ID"}',
  'POST /users {"title": "$ID"}',
]
[checks]
notes = { once_in = "GET /list/pages", ids = "$.items[*].title", next = "$.next" }
users = { once_in = "GET /users" }
settings = { latest_in = "GET /settings/$KEY" }"#;

/// Returns a folder with the server. `rest` continues the table `[clients]`, from line 8 on.
pub(super) fn notes(rest: &str) -> Option<Workspace> {
    if skip_without(&["python3", TRACING]) {
        return None;
    }

    let workspace =
        Workspace::with_quick_json("server.py", include_str!("../../../fixtures/notes_server.py"));
    let times = "name = 'demo'\ntime_limit = '2s'\nsettle = '1s'\npatience = '20s'";
    let role = "roles.web.run = 'exec python3 -S server.py'";
    workspace
        .write("rumormill.toml", format!("{times}\n{role}\n[clients]\nhttp = 80\n{}", rest.trim_start()));
    Some(workspace)
}

pub(super) fn test(workspace: &Workspace, mode: &str) -> CommandOutput {
    run(workspace, &format!("test --env MODE='{mode}' {PASSWORD}"))
}

/// Runs a command on a scenario in which the server is killed at this time.
fn with_kill(workspace: &Workspace, command: &str, at: &str, mode: &str) -> CommandOutput {
    let kill = serde_json::json!({"at": at, "for": "1ms", "fault": {"kill": ["web"]}});
    workspace.write("kill.json", serde_json::json!({"name": "kill", "faults": [kill]}).to_string());
    run(workspace, &format!("{command} kill.json --env MODE='{mode}' {PASSWORD}"))
}

#[test]
fn a_session_that_a_restart_forgets_causes_no_false_loss() {
    for (login, mode) in [(TOKEN, "token"), (FORM, "form")] {
        let Some(workspace) = notes(&format!("{login}{EVERYTHING}")) else { return };
        let output = with_kill(&workspace, "run --log-stderr", "700ms", mode);
        assert_says(&output, 0, &["notes · users · settings"]);
        assert_eq!(
            output.stdout.matches("warning").count(),
            output.in_one_line().matches("leaves out").count(),
            "{output:?}"
        );

        // One session for the load before the restart, one after it, and one for the checks.
        assert_eq!(output.stderr.matches("new session").count(), 3, "{output:?}");
    }
}

#[test]
fn a_lost_update_a_returning_record_and_a_lost_type_fail_their_own_checks() {
    let Some(workspace) = notes(&format!("{TOKEN}{EVERYTHING}")) else { return };
    for (mode, words) in [
        ("forgets-updates", "but `GET /settings/$KEY` for the key 1 has the older id000"),
        ("forgets-settings", "but `GET /settings/$KEY` for the key 1 has no id"),
        ("forgets-deletes", "id00001 was deleted, but is in `GET /list/pages`"),
        ("forgets-users", "id00003 was acknowledged, but is not in `GET /users`"),
    ] {
        assert_says(&with_kill(&workspace, "run", "1999ms", &format!("token {mode}")), 1, &[words]);
    }
}

#[test]
fn a_write_that_no_check_lists_is_reported() {
    let Some(workspace) = notes(&EVERYTHING.replace("users = ", "# ")) else { return };
    assert_says(&test(&workspace, ""), 1, &["id00003 was acknowledged, but is not in `GET /list/pages`"]);
}

#[test]
fn a_key_that_was_deleted_has_no_value() {
    let rest = r#"rate = 15
        send = ['PUT /settings/$KEY {"value": "$ID"}', "DELETE /settings/$KEY"]
        [checks]
        settings.latest_in = "GET /settings/$KEY""#;
    let Some(workspace) = notes(rest) else { return };
    let output = with_kill(&workspace, "run", "1999ms", "");
    assert_says(&output, 0, &["checks passed settings"]);
    assert!(!output.contains("works again"), "{output:?}");
    assert_says(&with_kill(&workspace, "run", "1999ms", "forgets-deletes"), 1, &["was deleted, but is in"]);
}

#[test]
fn a_flow_shrinks_to_its_beginning_and_its_saved_failure_needs_no_kept_value() {
    let rest = r#"rate = 1
        send = [[{ send = 'POST /notes {"title": "$ID"}', keep.URL = "header:Location" }, "GET $URL", "GET /users"]]
        [checks]
        notes.once_in = "GET /notes""#;
    let Some(workspace) = notes(&format!("{TOKEN}\n{rest}")) else { return };
    assert_says(&test(&workspace, "token"), 0, &["3 of 3 requests succeeded"]);

    let options = "--nemesis kill --nemesis-interval 0.5 --seeds 0..9 --fail-fast --jobs 1 --shrink";
    let output = run(&workspace, &format!("test {options} --env MODE='token forgets-notes' {PASSWORD}"));
    let saved = read_saved(&workspace, &output);
    assert_eq!(saved["operations"].as_array().unwrap().len(), 1);
    assert_eq!(saved["operations"][0]["request"].get("then"), None);

    for (mode, code) in [("token forgets-notes", 1), ("token", 0)] {
        let regress = format!("regress failures/*.small.json --neighbours 1 --env MODE='{mode}' {PASSWORD}");
        assert_says(&run(&workspace, &regress), code, &[]);
    }
}

#[test]
fn the_file_says_what_a_success_is() {
    let load = "send = ['POST /notes {\"title\": \"$ID\"}']\n[checks]\nnotes.once_in = 'GET /notes'";
    for (keys, mode, code, words) in [
        (
            "",
            "redirects",
            2,
            ":9: clients.send.0: if this response acknowledges the request, add 303 to `ok`",
        ),
        ("ok = 303", "redirects", 0, "11 of 11 requests succeeded"),
        ("", "sells-out", 1, "id00003 was acknowledged"),
        ("unless = '$.errors'", "sells-out", 0, "4 of 11 requests succeeded"),
    ] {
        let Some(workspace) = notes(&format!("#\n{load}").replacen('#', &format!("{keys} #"), 1)) else {
            return;
        };
        assert_says(&test(&workspace, mode), code, &[words]);
    }
}

#[test]
fn a_mistake_in_a_template_gets_its_line_the_response_and_advice() {
    for (login, old, new, mode, words) in [
        (
            TOKEN,
            "$PASSWORD",
            "x$PASSWORD",
            "token",
            ["401 Said: {\"wrong\": \"x***", ":8: clients.login.0: the login has failed"],
        ),
        (
            FORM,
            "$PASSWORD",
            "x",
            "form",
            ["303 Said to /login?failed", ":10: clients.login.1: the login has failed"],
        ),
        (
            TOKEN,
            "$.token",
            "$.jwt",
            "token",
            ["201 Said: {\"token\"", ":8: clients.login.0.keep.TOKEN: `$.jwt` selects nothing"],
        ),
        (
            TOKEN,
            "Bearer",
            "Token",
            "token",
            ["401 Said: log in", ":13: clients.send.0: the server does not accept the session"],
        ),
        (
            TOKEN,
            "\"$.id\"",
            "\"$.key\"",
            "token",
            ["201 Said: {\"id\"", ":14: clients.send.1.0.keep.NOTE: `$.key` selects nothing"],
        ),
        (
            TOKEN,
            "[*].title",
            "[*].name",
            "token",
            ["{\"items\": [{\"title\"", ":19: checks.notes: correct `ids`, as in ids = '$.items[*].title'"],
        ),
        (
            TOKEN,
            "\"$.next\"",
            "\"$.more\"",
            "token",
            ["has only 5 records", ":19: checks.notes: if the listing has more pages, correct `next`"],
        ),
        (
            TOKEN,
            "GET /users",
            "GET /user",
            "token",
            ["404 Said: a page with the title \"Oops\"", ":20: checks.users: check the method and the path"],
        ),
        (TOKEN, "", "", "tls", ["the port speaks TLS", ":7: clients.http: the client has no TLS"]),
        (
            TOKEN,
            "",
            "",
            "hangs-up",
            ["closed the connection", ":7: clients.http: this happens if the port speaks TLS"],
        ),
    ] {
        let Some(workspace) =
            notes(&format!("{login}{EVERYTHING}").replace(old, new).replace("= 15", "= 25"))
        else {
            return;
        };
        assert_says(&test(&workspace, mode), 2, &words);
    }
}

#[test]
fn a_wrong_key_of_a_flow_gets_an_error_with_its_line() {
    let check = |keys: &str| format!("send = ['PUT /$ID']\n[checks]\na = {{ {keys} }}");
    for (rest, words) in [
        ("send = [[\n'GET /',\n'PUT /$NOTE']]", ":6: clients.send.0.1: unknown variable $NOTE"),
        ("send = [{ send = 'GET /', keep.A = '$.a' }, 'PUT /$A']", "clients.send.1: unknown variable $A"),
        ("send = ['GET /']\nheaders.A = '$TOKEN'", ":5: clients.headers.A: unknown variable $TOKEN"),
        ("send = [{ send = 'GET /', keep.A = '$.a[' }]", ":4: clients.send.0.keep.A: this is not a JSONPath"),
        ("send = [{ send = 'GET /', keep.A = 'id' }]", "write a JSONPath such as"),
        ("send = [{ send = 'GET /', keep.A = 'regex:(' }]", "this is not a regular expression"),
        ("send = [{ send = 'GET /', keep.ID = '$.a' }]", "choose another name"),
        ("send = [{ send = 'GET /', keep.a = '$.a' }]", "a name begins with a capital"),
        ("send = [{ send = 'GET /', kepp.A = '$.a' }]", "did you mean `keep`?"),
        ("send = [[]]", ":4: clients.send.0: the list is empty"),
        ("send = ['GET /']\nok = [99]", ":5: clients.ok: write statuses from 200 to 599"),
        ("send = ['GET /']\nlogin = ['POST /$ID']", ":5: clients.login: a login serves many requests"),
        (&check("once_in = 'x', next = '$.a'"), ":6: checks.a.next: only a request has pages"),
        (&check("once_in = 'GET /$NEXT'"), "$NEXT is the value that `next` selects"),
        (&check("once_in = 'GET /$PAGE'"), "add `ids`"),
        (&check("once_in = 'x', latest_in = 'x'"), "write either `once_in` or `latest_in`"),
    ] {
        let workspace =
            Workspace::with("rumormill.toml", format!("roles.web.run = 'x'\n[clients]\nhttp = 80\n{rest}"));
        assert_says(&run(&workspace, "check rumormill.toml"), 65, &[words]);
    }
}

#[test]
fn the_file_with_every_key_for_logins_passes() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let file = support::root().join("tests/fixtures/every_key/login.toml");
    let output = Workspace::new().run(["test", "--system", file.to_str().unwrap()]);
    assert_says(&output, 0, &["notes · settings"]);
}

#[test]
fn only_a_delete_of_its_own_record_removes_an_id_and_not_from_an_audit_log() {
    let rest = r#"send = [
          ['POST /notes {"title": "$ID"}', "DELETE /cart"],
          [{ send = 'POST /notes {"title": "$ID"}', keep.NOTE = "$.id" }, "POST /notes/$NOTE/delete"],
          'POST /notes {"title": "$ID"}',
        ]
        [checks]
        notes.once_in = "GET /notes"
        audit.once_in = "GET /list/audit""#;

    let Some(workspace) = notes(rest) else { return };
    assert_says(&test(&workspace, ""), 0, &["the check audit does not cover deletes of `POST /notes`"]);
    assert_says(&with_kill(&workspace, "run", "1999ms", "forgets-deletes"), 1, &["id00001 was deleted"]);
}

#[test]
fn a_delete_before_a_refused_write_may_leave_its_key_empty() {
    let rest = r#"keys = 1
        rate = 1
        send = ['PUT /settings/$KEY {"value": "$ID"}', ["DELETE /settings/$KEY", "PUT /refused $ID"]]
        [checks]
        settings.latest_in = "GET /settings/$KEY""#;
    let Some(workspace) = notes(rest) else { return };
    // The check has no objection, or the run would fail.
    assert_says(&test(&workspace, ""), 2, &["PUT /refused` succeeded, so the run has not tested it"]);
}

#[test]
fn errors_in_a_success_are_right_after_faults_if_they_also_come_without_them() {
    let rest = "unless = '$.errors'\nsend = ['POST /notes {\"title\": \"$ID\"}']\n[checks]\nnotes.once_in = 'GET /notes'";
    let Some(workspace) = notes(rest) else { return };
    assert_says(&with_kill(&workspace, "run", "500ms", "sells-out"), 0, &["checks passed notes"]);
}
