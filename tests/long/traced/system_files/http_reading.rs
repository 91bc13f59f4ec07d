//! What the client and the checks make of a response that is unreadable, slow or changing, and of its links
//! and cookies. tests/fixtures/notes_server.py has the modes.

use super::http_flows::{notes, test};
use super::http_listings::{replace_in_file, with_check};
use super::{assert_says, run};

const LINKED: &str = "once_in = 'GET /list/link'";

#[test]
fn a_page_that_cannot_be_parsed_has_no_verdict() {
    for keys in [&format!("{LINKED}, ids = '$[*].title'"), LINKED] {
        let Some(workspace) = with_check(keys) else { return };
        let words = ["cannot read page 2 of `GET /list/link`", "hex escape"];
        assert_says(&test(&workspace, "half-emoji"), 2, &words);
    }
}

#[test]
fn replicas_are_compared_by_their_bytes() {
    let Some(workspace) = with_check("run = 'GET /list/binary', equal = true") else { return };
    replace_in_file(&workspace, "[clients]", "roles.web.count = 2\n[clients]");
    assert_says(&test(&workspace, ""), 1, &[r"has `\x81` on web0, but `\x82` on web1"]);
}

#[test]
fn pages_are_judged_when_their_ids_have_stopped_changing() {
    let Some(workspace) = with_check(LINKED) else { return };
    assert_says(&test(&workspace, "backlog"), 0, &["changed while its pages were read"]);
    assert_says(&test(&workspace, "hides-duplicate"), 1, &["id00000 is 2 times"]);

    let output = test(&workspace, "stamps");
    assert_says(&output, 0, &["checks passed it"]);
    assert!(!output.contains("warning"), "{output:?}");
}

#[test]
fn each_page_has_its_own_timeout_also_beyond_the_patience_and_when_it_is_read_again() {
    let Some(workspace) = with_check(LINKED) else { return };
    assert_says(&test(&workspace, "slow"), 0, &["checks passed it"]);
    assert_says(&test(&workspace, "slow backlog"), 0, &["checks passed it"]);
    assert_says(&test(&workspace, "stuck"), 1, &[]);
}

#[test]
fn pages_that_count_from_zero_are_no_loss() {
    let Some(workspace) = with_check("once_in = 'GET /list/link?page=$PAGE', ids = '$[*].title'") else {
        return;
    };
    assert_says(&test(&workspace, "from-zero"), 2, &[":11: checks.it: $PAGE counts from 1"]);
    assert_says(&test(&workspace, "drops-last-page"), 1, &["id00010 was acknowledged"]);
    replace_in_file(&workspace, "$PAGE", "$PAGE0");
    assert_says(&test(&workspace, "from-zero"), 0, &["checks passed it"]);
}

#[test]
fn a_cursor_keeps_its_type() {
    let keys = r#"once_in = 'POST /search {"from": $NEXT}', next = '$.cursor'"#;
    let Some(workspace) = with_check(keys) else { return };
    assert_says(&test(&workspace, ""), 0, &["checks passed it"]);
}

#[test]
fn a_response_that_ends_before_its_body_acknowledges_nothing() {
    let Some(workspace) = with_check("once_in = 'GET /notes'") else { return };
    replace_in_file(&workspace, "rate", "unless = '$.errors'\nrate");
    assert_says(&test(&workspace, "cut"), 0, &["12 of 13 requests succeeded"]);
}

#[test]
fn a_redirection_that_asks_for_the_request_again_names_the_right_path() {
    let Some(workspace) = with_check("once_in = 'GET /api/notes'") else { return };
    let output = test(&workspace, "api");
    assert_says(&output, 2, &["got HTTP 307 Said to /api/notes.", "at another path; write /api/notes"]);
}

#[test]
fn a_kept_link_is_relative_to_its_request() {
    let rest = r#"send = [
          'POST /api/notes {"title": "$ID"}',
          [{ send = 'POST /api/notes {"title": "$ID"}', keep.URL = "header:Location" }, "DELETE $URL"],
        ]
        [checks]
        notes.once_in = "GET /api/notes""#;
    let Some(workspace) = notes(rest) else { return };
    assert_says(&test(&workspace, "api"), 0, &["11 of 11 requests succeeded"]);
}

#[test]
fn a_cookie_needs_no_login_and_expires_in_virtual_time() {
    let Some(workspace) = notes("send = ['GET /visit']") else { return };
    let output = run(&workspace, "test --log-stderr --concurrency 1");
    assert_says(&output, 0, &["cookie seen=1 at request 2", "cookie None at request 10"]);
}

#[test]
fn the_data_of_an_error_is_in_no_output() {
    let rest = "send = ['GET /missing']\n[checks]\nit = 'tail -1 \"$RUMORMILL_HISTORY\"; false'";
    let Some(workspace) = notes(rest) else { return };
    let output = run(&workspace, "test --verbose --trace out.jsonl --html out.html");
    for text in [output.stdout, workspace.read("out.jsonl"), workspace.read("out.html")] {
        assert!(text.contains("HTTP 404") && !text.contains("objection"), "{text}");
    }
}
