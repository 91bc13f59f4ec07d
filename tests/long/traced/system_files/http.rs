//! The built-in HTTP client, its templates, and the checks `once_in` and `prints`.
//! tests/fixtures/http_server.c explains the paths.

use std::sync::LazyLock;

use serde_json::Value;
use support::{CommandOutput, TRACING, Workspace, skip_without};

use super::{SHORT, assert_says, read_saved, run, run_faults};

const ONCE: &str = "[checks]\nkept = { once_in = 'GET /' }";

/// A check that writes the history to the file `history`.
const COPY: &str = "[checks]\ncopy = 'cat >history'";

static SERVER: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let workspace = Workspace::with("server.c", include_str!("../../../fixtures/http_server.c"));
    assert_says(&workspace.shell("cc -o server server.c"), 0, &[]);
    std::fs::read(workspace.path("server")).unwrap()
});

/// Returns a folder with the server. `rest` continues the table `[clients]`.
fn service(rest: &str) -> Option<Workspace> {
    if skip_without(&["cc", TRACING]) {
        return None;
    }

    let workspace = Workspace::with("bytes", &*SERVER);
    workspace.shell("cp bytes server && chmod +x server && touch history");
    let file = format!(
        "{SHORT}real_paths = ['history']\n[roles.web]\nrun = './server'\n[clients]\nhttp = 80\n{rest}"
    );
    workspace.write("rumormill.toml", file);
    Some(workspace)
}

fn test(rest: &str) -> Option<CommandOutput> {
    Some(run(&service(rest)?, "test --log-stderr"))
}

fn read_history(workspace: &Workspace) -> Vec<Value> {
    workspace.read("history").lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn replace_in_file(workspace: &Workspace, old: &str, new: &str) {
    workspace.write("rumormill.toml", workspace.read("rumormill.toml").replace(old, new));
}

#[test]
fn a_request_fails_only_if_no_attempt_can_have_had_an_effect() {
    let without_retries = [
        ("POST /201", "ok 201"),
        ("POST /drop/201", "info null"),
        ("POST /cut", "info null"),
        ("POST /hang", "info null"),
        ("POST /303", "info 303"),
        ("POST /408", "info 408"),
        ("POST /409", "fail 409"),
        ("PUT /409", "info 409"),
        ("DELETE /404", "info 404"),
        ("POST /502", "info 502"),
    ];

    let with_retries = [
        ("POST /503/drop/201", "ok 201"),
        ("POST /hang/hang/201", "ok 201"),
        ("POST /503/503/503/201", "info 503"),
        ("POST /400/201", "fail 400"),
        ("POST /429/400", "fail 400"),
        ("POST /drop/400", "info 400"),
        ("POST /409", "fail 409"),
    ];

    for (retries, rows) in [(0, &without_retries[..]), (2, &with_retries)] {
        let send: Vec<_> = rows.iter().map(|(request, _)| format!("{request} $ID")).collect();
        // The second check ends the run before its probes.
        let Some(workspace) =
            service(&format!("retries = {retries}\nsend = {send:?}\n{COPY}\nend = 'false'"))
        else {
            return;
        };

        run(&workspace, "test");
        let history = read_history(&workspace);
        for (request, expected) in rows {
            let line = history.iter().find(|line| line["op"] == *request).unwrap();
            assert_eq!(
                format!("{} {}", line["outcome"].as_str().unwrap(), line["response"]["status"]),
                *expected,
                "{line}"
            );
        }
    }
}

#[test]
fn a_connection_is_kept_until_the_server_closes_it() {
    for (path, connection_count) in [("/store-200", 1), ("/store-200-close", 11)] {
        let Some(output) = test(&format!("send = ['POST {path} $ID']\n{ONCE}")) else { return };
        assert_says(&output, 0, &["11 of 11 requests succeeded", "checks passed kept"]);
        assert_eq!(output.stderr.matches("new connection").count(), connection_count);
    }
}

#[test]
fn templates_fill_paths_bodies_and_headers() {
    let rest = r#"keys = 2
        headers = { Token = "$ID `x` $$HOME", host = "shop.test" }
        send = ['POST /200-é {"$set": "${ID}x", "from": $KEY, "to": $KEY2}']
        final = ["GET /k$KEY"]"#;
    let Some(workspace) = service(&format!("{rest}\n{COPY}")) else { return };
    let output = run(&workspace, "test --log-stderr");
    assert_says(
        &output,
        0,
        &[
            "POST /200-%C3%A9 HTTP/1.1",
            "Token: id00009 `x` $HOME",
            "host: shop.test",
            "application/json",
            "GET /k1 ",
            "GET /k2 ",
        ],
    );

    assert!(!output.stderr.contains("Host: web"));
    for (index, line) in read_history(&workspace)[..10].iter().enumerate() {
        let key = line["key"].as_u64().unwrap();
        assert_eq!(
            line["request"]["body"],
            format!(r#"{{"$set": "id0000{index}x", "from": {key}, "to": {}}}"#, 3 - key)
        );
    }
}

#[test]
fn once_in_finds_lost_repeated_and_refused_writes_and_nothing_else() {
    for (request, code, words) in [
        ("POST /200 $ID", 1, "id00000 was acknowledged, but is not in `GET /`"),
        ("POST /store-502/store-200 $ID", 1, "id00000 is 2 times in `GET /`"),
        ("POST /store-502 $ID", 1, "id00000 is 2 times in `GET /`"),
        ("POST /store-400 $ID", 1, "id00000 was refused, but is in `GET /`"),
        // The check has no objection, or the run would fail.
        ("POST /store-drop/400 $ID", 2, "so the run has not tested it"),
        ("POST /502/400 $ID", 2, "so the run has not tested it"),
        ("POST /store-200 $ID has the link /orders/$ID", 0, "checks passed kept"),
        ("POST /200 stores no id", 0, "checks passed kept"),
    ] {
        let rest = format!("retries = 1\nsend = ['{request}', 'PUT /store-200 $ID']\n{ONCE}");
        let Some(output) = test(&rest) else { return };
        assert_says(&output, code, &[words]);
    }
}

#[test]
fn a_conflict_behind_a_proxy_may_answer_a_duplicate() {
    let rest = "talk_to = 'web'\nretries = 1\nsend = ['POST /store-409 $ID', 'POST /store-200 $ID']";
    for (roles, code, words) in [("", 1, "kept"), ("[roles.app]\nrun = './server'", 2, "has not tested it")] {
        let Some(output) = test(&format!("{rest}\n{roles}\n{ONCE}")) else { return };
        assert_says(&output, code, &[words]);
    }
}

#[test]
fn a_key_that_the_server_does_not_know_has_no_records() {
    for (path, code, words) in [("/store-200", 0, "checks passed kept"), ("/200", 1, "is not in `GET /$KEY`")]
    {
        let Some(output) =
            test(&format!("send = ['PUT {path} $ID']\n[checks]\nkept.once_in = 'GET /$KEY'\n"))
        else {
            return;
        };
        assert_says(&output, code, &[words]);
    }
}

#[test]
fn a_listed_request_gets_the_id_that_a_header_needs() {
    let Some(workspace) = service(&format!("headers.Token = '$ID'\nsend = ['PUT /200']\n{ONCE}")) else {
        return;
    };

    let operation = r#"{"at": "1s", "client": 0, "node": "web", "request": {"type": "put", "method": "PUT", "path": "/200"}}"#;
    workspace.write("s.json", format!(r#"{{"operations": [{operation}]}}"#));
    assert_says(
        &run(&workspace, "run s.json --log-stderr"),
        1,
        &["Token: id00000", "id00000 was acknowledged"],
    );
}

#[test]
fn a_final_write_may_be_stored_twice_but_must_be_stored() {
    for (path, code) in [("/store-503/store-200", 0), ("/200", 1)] {
        let Some(output) =
            test(&format!("send = ['PUT /store-200 $ID']\nfinal = ['POST {path} $ID']\n{ONCE}"))
        else {
            return;
        };
        assert_says(&output, code, &["kept"]);
    }
}

#[test]
fn a_load_that_is_refused_is_no_pass_and_its_response_is_quoted_as_text() {
    for rest in ["']", &format!("']\n{ONCE}"), &format!("', 'GET /']\n{ONCE}")] {
        let Some(output) = test(&format!("send = ['POST /404 $ID{rest}")) else { return };
        assert_says(&output, 2, &["HTTP 404 Said: <b>␛[2Jso it"]);
    }
    let Some(workspace) = service("send = ['GET /']") else { return };
    replace_in_file(&workspace, "http = 80", "http = 81");
    assert_says(&run(&workspace, "test"), 2, &["connection refused", "listens on"]);
}

#[test]
fn a_listing_that_is_incomplete_is_not_judged() {
    for (path, code, words) in [
        ("/broken", 1, "`GET /broken` got HTTP 500 Oops"),
        ("/cut", 1, "the server closed the connection"),
        ("/long", 2, "has more than 1 MiB"),
    ] {
        let Some(output) =
            test(&format!("rate = 1\nsend = ['PUT /store-200 $ID']\n[checks]\nkept.once_in = 'GET {path}'"))
        else {
            return;
        };
        assert_says(&output, code, &[words]);
    }
}

#[test]
fn checks_read_commands_and_responses() {
    for (check, code, words) in [
        ("on = 'web', once_in = 'cat $RUMORMILL_DATA/lines', of = 'PUT /store-200'", 0, "checks passed it"),
        (
            "on = 'web', once_in = 'cat $RUMORMILL_DATA/lines'",
            1,
            "id00001 was acknowledged, but is not in the check's output on web",
        ),
        ("once_in = 'echo id00000 id00001; echo no table >&2; false'", 1, "FAIL no table"),
        ("run = 'echo; echo \" 1.50 \"', prints = 1.50", 0, "checks passed it"),
        ("run = 'echo 100', prints = 10", 1, "has `100`, but should have `10`. The check runs `echo 100`"),
        ("run = 'seq 2', prints = 1", 1, "has `2` in line 2, but should have nothing"),
        ("run = 'echo 1; false', prints = 1", 1, "exited with status 1"),
        ("run = 'echo ERROR: no table >&2 | wc -l', prints = 0", 0, "may prove nothing"),
        ("run = 'GET /', prints = ''", 1, "`GET /` has `id00000`, but should have nothing"),
    ] {
        let Some(output) = test(&format!(
            "rate = 1\nsend = ['PUT /store-200 $ID', 'POST /200 $ID']\n[checks]\nit = {{ {check} }}"
        )) else {
            return;
        };
        assert_says(&output, code, &[words]);
    }
}

#[test]
fn a_command_may_print_the_requests() {
    let Some(workspace) = service(&format!("requests = 'cat load #'\n{ONCE}")) else { return };
    let stored = r#"{"method": "PUT", "path": "/store-200", "body": {"key": "o-10"}, "id": "o-10"}"#;
    for (load, code, words) in [
        (r#"{"method": "PUT", "path": "/store-200", "body": {"key": "$ID"}}"#, 0, "checks passed kept"),
        (
            &format!("{stored}\n{}", stored.replace("o-10", "o-1").replace("store-", "")),
            1,
            "o-1 was acknowledged",
        ),
        (r#"{"method": "PUT", "path": "/200", "body": "x"}"#, 1, "printed no write with an `id`"),
        (r#"{"method": "GET", "url": "/"}"#, 1, "has only method, path"),
        (
            r#"{"method": "GET", "path": "/", "headers": {"A": "b\r\nC: d"}}"#,
            1,
            "the header A has a line break",
        ),
    ] {
        workspace.write("load", load);
        assert_says(&run(&workspace, "test"), code, &[words]);
    }
}

#[test]
fn a_correct_service_passes_with_resets_splits_and_kills_and_repeats() {
    let Some(workspace) = service(&format!("rate = 20\nsend = ['POST /store-200 $ID']\n{ONCE}")) else {
        return;
    };

    let faults = "--nemesis reset,split,kill,partition --nemesis-interval 0.3 --nemesis-delay 0.5";
    assert_says(&run(&workspace, &format!("test {faults} --seeds 0..4 --jobs 1")), 0, &[]);
    assert_says(
        &run(&workspace, &format!("test {faults} --check-determinism")),
        0,
        &["every event the same"],
    );
}

#[test]
fn a_probe_has_a_fresh_id() {
    let Some(workspace) =
        service(&format!("send = ['POST /store-200/500 $ID']\nheaders.Token = '$ID'\n{ONCE}"))
    else {
        return;
    };
    let output = run_faults(&workspace, r#"{"at": "1999ms", "for": "1ms", "fault": {"kill": ["web"]}}"#);
    assert_says(&output, 0, &["Token: id900"]);
    assert!(!output.contains("warning"), "{output:?}");
}

#[test]
fn a_failure_shrinks_to_its_request_and_passes_when_it_is_fixed() {
    let Some(workspace) =
        service(&format!("retries = 1\nsend = ['PUT /store-200 $ID', 'POST /store-502 $ID']\n{ONCE}"))
    else {
        return;
    };

    let saved = read_saved(&workspace, &run(&workspace, "test --shrink"));
    assert_eq!(saved["operations"].as_array().unwrap().len(), 1);
    let regress = || run(&workspace, "regress failures/*.small.json --neighbours 1");
    assert_says(&regress(), 1, &["is 2 times in `GET /`"]);
    replace_in_file(&workspace, "GET /", "GET /all");
    assert_says(&regress(), 1, &["is 2 times in `GET /all`"]);
    replace_in_file(&workspace, "retries = 1", "");
    assert_says(&regress(), 0, &[]);
}

#[test]
fn an_alias_leads_to_its_role() {
    if skip_without(&["getent"]) {
        return;
    }
    let rest = "talk_to = 'web'\nsend = ['GET /']\n[roles.mock]\nrun = './server'\naliases = ['api.payments.test']\n\
                [checks]\nfound = { on = 'web', run = 'getent hosts api.payments.test | cut -d \" \" -f 1', prints = '10.0.1.1' }";
    let Some(output) = test(rest) else { return };
    assert_says(&output, 0, &["checks passed found"]);
}

#[test]
fn a_wrong_key_gets_an_error_with_its_line() {
    for (rest, words) in [
        ("send = [\n'GET /',\n'post /a']", ":6: clients.send.1: a request begins with its method"),
        ("send = ['GET http://web/']", ":4: clients.send.0: the path must begin with /"),
        ("send = ['GET /a b']", "write %20"),
        ("send = ['PUT /$id']", "unknown variable $id; write $ID"),
        ("send = ['PUT /${ID']", "unknown variable"),
        ("send = ['PUT / {\"key\": $ID}']", ":4: clients.send.0: the body is not JSON"),
        ("send = ['PUT /$KEY2']\nkeys = 1", "set `keys` to 2 or more"),
        ("send = ['GET /']\nkeys = 0", ":5: clients.keys: write a number from 1"),
        ("send = ['GET /']\nrun = 'x'", ":3: clients.http: write either `http` or `run`"),
        (
            "send = ['GET /']\nheaders.A = \"b\\nC: d\"",
            ":5: clients.headers.A: the header A has a line break",
        ),
        ("send = ['GET /']\nheaders.content-length = '1'", "remove the header"),
        (
            "headers.A = '$ID'\nsend = ['PUT /$ID', 'PUT /']\n[checks]\na.once_in = 'x'",
            "some writes have $ID only in a header",
        ),
        ("send = ['GET /']\n[checks]\na = 'GET /'", "a request alone checks nothing"),
        ("send = []", "clients need requests; add `send`"),
        ("workload = 'lin-kv'", "needs a client of your own"),
        (
            "send = ['GET /$ID']\n[checks]\na.once_in = 'GET /'",
            ":6: checks.a: `once_in` has no id to look for",
        ),
        ("send = ['PUT /$ID']\n[checks]\na.once_in = 'GET all'", ":6: checks.a: the path must begin with /"),
        ("send = ['PUT /$ID']\n[checks]\na = { once_in = 'x', of = 'PUT /ID' }", "did you mean `PUT /$ID`?"),
        ("send = ['PUT /$ID']\n[checks]\na.onse_in = 'x'", "did you mean `once_in`?"),
        ("send = ['GET /']\n[checks]\na.prints = 1", ":6: checks.a: the key `run` is missing"),
        ("[roles.b]\nrun = 'x'\naliases = ['b.test:80']", ":6: roles.b.aliases.0: write a host name"),
        ("[roles.b]\nrun = 'x'\naliases = ['web']", "already leads to a node"),
    ] {
        let workspace =
            Workspace::with("rumormill.toml", format!("roles.web.run = 'x'\n[clients]\nhttp = 80\n{rest}"));
        assert_says(&run(&workspace, "check rumormill.toml"), 65, &[words]);
    }
}
