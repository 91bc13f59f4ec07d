//! An entry of `[[known]]` that names something that does not exist is reported with its line and a remedy.

use support::{CommandOutput, Workspace, assert_says};

const FILE: &str = "\
roles.app.run = 'exec ./server'
checks.all = { once_in = 'GET /all' }
checks.notes = { once_in = 'GET /notes', of = 'POST /notes/$ID' }
[clients]
http = 80
send = ['POST /notes/$ID', ['PUT /drafts/$ID', 'GET /drafts', 'POST /publish/$ID', 'DELETE /drafts/$ID']]
final = ['POST /last/$ID']
[[known]]
because = 'x'
";

fn check_entry(file: &str, failure: &str, key: &str) -> CommandOutput {
    let workspace = Workspace::with("rumormill.toml", format!("{file}failure = '{failure}'\n{key}\n"));
    workspace.run(["check", "rumormill.toml"])
}

#[track_caller]
fn assert_is_valid(file: &str, key: &str) {
    let output = check_entry(file, "all", key);
    assert!(output.code == 0 && !output.contains("known.0"), "{output:?}");
}

#[test]
fn a_type_that_can_accept_nothing_is_a_warning() {
    let flow = "`PUT /drafts/$ID, POST /publish/$ID`";
    for (failure, key, words) in [
        ("all", "requests = ['POST /note/$ID']", "did you mean `POST /notes/$ID`?"),
        ("check: all", "requests = ['POST /notes/$ID', 'post /last/$ID']", "did you mean `POST /last/$ID`?"),
        ("all", "requests = ['write']", "POST /notes/$ID"),
        ("all", "requests = ['PUT /drafts/$ID']", flow),
        ("all", "requests = ['GET /drafts']", "can never match"),
        ("notes", "requests = ['POST /last/$ID']", "name one of `POST /notes/$ID`"),
        ("all", "requests = ['first', 'second']", "`second`, so this type accepts nothing"),
    ] {
        assert_says(&check_entry(FILE, failure, key), 0, &["warning: rumormill.toml:11:", words]);
    }
}

#[test]
fn a_mistyped_entry_is_an_error() {
    for (failure, key, words) in [
        ("all", "requests = 'POST /notes/$ID'", "list"),
        ("all", "requests = [1]", "known.0.requests.0"),
        ("all", "request = ['POST /notes/$ID']", "did you mean `requests`?"),
        ("all", "needs = 'crash'", "list"),
        ("all", "needs = ['crashes']", "did you mean `crash`?"),
        ("server exited", "role = 'ap'", "did you mean `app`?"),
        ("server exited", "role = ['app']", "known.0.role"),
    ] {
        assert_says(&check_entry(FILE, failure, key), 65, &["rumormill.toml:11:", words]);
    }
}

#[test]
fn an_entry_that_can_match_is_valid() {
    for key in [
        "requests = ['POST /notes/$ID', 'POST /last/$ID']",
        "requests = ['PUT /drafts/$ID, POST /publish/$ID', 'DELETE /drafts/$ID']",
    ] {
        assert_is_valid(FILE, key);
    }

    let lines: Vec<&str> = FILE.lines().filter(|line| !line.starts_with("send")).collect();
    let with_command = lines.join("\n").replace("[clients]", "[clients]\nrequests = './load'") + "\n";
    assert_is_valid(&with_command, "requests = ['any type']");
}
