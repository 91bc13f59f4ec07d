//! The pages and the forms of listings, and the checks that send requests. tests/fixtures/notes_server.py
//! explains the paths.

use support::Workspace;

use super::assert_says;
use super::http_flows::{notes, test};

/// Returns a service that gets 12 notes, and has a check with these keys in line 11.
pub(super) fn with_check(keys: &str) -> Option<Workspace> {
    notes(&format!("rate = 6\nsend = ['POST /notes {{\"title\": \"$ID\"}}']\n[checks]\nit = {{ {keys} }}"))
}

pub(super) fn replace_in_file(workspace: &Workspace, old: &str, new: &str) {
    workspace.write("rumormill.toml", workspace.read("rumormill.toml").replace(old, new));
}

#[test]
fn all_pages_of_a_listing_are_read() {
    for keys in [
        "once_in = 'GET /list/link'",
        "once_in = 'GET /list/pages', next = '$.next'",
        "once_in = 'GET /list/pages?from=$NEXT', next = '$.cursor'",
        "once_in = 'GET /list/pages?page=$PAGE', ids = '$.items[*].title'",
        "once_in = 'GET /list/pages?from=$OFFSET', ids = '$.items'",
    ] {
        let Some(workspace) = with_check(keys) else { return };
        assert_says(&test(&workspace, ""), 0, &["checks passed it"]);
    }
}

#[test]
fn a_listing_whose_pages_cannot_be_read_has_no_verdict() {
    for (keys, words) in [
        ("once_in = 'GET /list/pages'", ":11: checks.it: if the listing has more pages, say where the link"),
        ("once_in = 'GET /list/pages', next = '$.cursor'", "write $NEXT where the request takes that value"),
        ("once_in = 'GET /list/cycle'", "never ends"),
        ("once_in = 'GET /list/endless'", "does not end within 1000 pages"),
    ] {
        let Some(workspace) = with_check(keys) else { return };
        assert_says(&test(&workspace, ""), 2, &[words]);
    }
}

#[test]
fn a_record_that_repeats_its_id_never_fails() {
    for (keys, code, words) in [
        ("once_in = 'GET /list/links'", 0, "checks passed it"),
        ("once_in = 'GET /list/csv'", 0, "checks passed it"),
        ("once_in = 'GET /list/stream'", 0, "checks passed it"),
        ("once_in = 'GET /list/sections'", 2, "as in ids = '$.all[*]'"),
        ("once_in = 'GET /list/sections', ids = '$.all[*]'", 0, "checks passed it"),
        ("once_in = 'GET /list/html'", 2, "as in ids = 'regex:"),
        ("once_in = 'GET /list/html', ids = 'regex:<td>(.*)</td>'", 0, "checks passed it"),
        ("once_in = 'GET /list/sections', ids = '$.*'", 1, "id00010 is 2 times"),
    ] {
        let Some(workspace) = with_check(keys) else { return };
        assert_says(&test(&workspace, ""), code, &[words]);
    }
}

#[test]
fn a_compressed_listing_is_decoded_or_not_judged() {
    let Some(workspace) = with_check("once_in = 'GET /notes'") else { return };
    assert_says(&test(&workspace, "gzip"), 0, &["checks passed it"]);
    assert_says(&test(&workspace, "brotli"), 2, &["has the Content-Encoding `br`"]);
    let output = workspace.shell("$RUMORMILL test --trace trace >/dev/null; cat trace");
    assert!(output.stdout.contains("Accept-Encoding: identity"), "{output:?}");
}

#[test]
fn equal_compares_the_responses_of_replicas() {
    let Some(workspace) = with_check("on = 'web', run = 'GET /list/node', equal = true") else { return };
    replace_in_file(&workspace, "[clients]", "roles.web.count = 2\n[clients]");
    let words = "the replicas differ: `GET /list/node` has `web0` on web0, but `web1` on web1";
    assert_says(&test(&workspace, ""), 1, &[words]);
    replace_in_file(&workspace, "on = 'web', run = 'GET /list/node'", "run = 'GET /users'");
    assert_says(&test(&workspace, ""), 0, &["checks passed it"]);
}

#[test]
fn a_client_of_ones_own_sends_the_request_of_a_check() {
    const CLIENT: &str = r#"
import sys, quick_json as json
bodies = []
for request in map(json.loads, sys.stdin):
    bodies.append(request.get("body"))
    print(json.dumps(RESPONSE if request["method"] == "GET" else {}), flush=True)"#;

    let Some(workspace) = with_check("once_in = 'GET /notes'") else { return };
    replace_in_file(&workspace, "http = 80", "run = 'python3 -S client.py'");
    for (response, code, words) in [
        ("{'status': 200, 'body': bodies}", 0, "checks passed it"),
        ("{'status': 200, 'body': bodies[1]}", 1, "id00000 was acknowledged, but is not in `GET /notes`"),
        ("{'status': 500, 'body': ''}", 2, "let the client print"),
    ] {
        workspace.write("client.py", CLIENT.replace("RESPONSE", response));
        assert_says(&test(&workspace, ""), code, &[words]);
    }
}
