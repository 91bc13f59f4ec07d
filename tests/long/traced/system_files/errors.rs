//! Files that are wrong, and files as other systems save them.

use support::Workspace;

use super::{assert_says, run};

const VALID: &str = "[roles.db]\nrun = 'a'\n[roles.app]\nrun = '''b\nc'''\ncount = 2\n";

#[test]
fn an_error_names_the_line_the_key_and_what_to_do() {
    let long_command = format!("ready = '{}'", "x".repeat(20_000));
    for (more, words) in [
        ("redy = 'x'", ":7: roles.app.redy: unknown key `redy`; did you mean `ready`?"),
        ("ready = pg_isready", ":7: this is not TOML"),
        ("ready = ' '", ":7: roles.app.ready: the command is empty"),
        (&long_command, ":7: roles.app.ready: a text has at most 16 KiB"),
        ("after = ['bd']", ":7: roles.app.after: unknown role `bd`; did you mean `db`?"),
        ("after = ['app']", ":7: roles.app.after: roles wait for each other"),
        ("[roles.app1]\nrun = 'x'", "its node app1 would have the name of another"),
        ("[roles.'a; b']\nrun = 'x'", ":7: roles.a; b: a role's name is a host name"),
        ("[roles.web]\nrun = 'x'\ncount = [3, 1]", ":9: roles.web.count: write a number from 1 to 100"),
        ("[roles.web]\nrun = 'x'\ncount = 98", "at most 100 nodes"),
        ("[roles.web]\nready = 'x'", ":7: roles.web: the key `run` is missing"),
        ("[clients]\nrun = 'x'\nworkload = 'lin-kv'", ":7: clients.talk_to: this key is missing"),
        ("[clients]\nrun = 'x'\ntalk_to = 'db'", ":7: clients: clients need requests"),
        (
            "[clients]\nrun = 'x'\ntalk_to = 'db'\nworkload = 'linkv'",
            ":10: clients.workload: unknown workload `linkv`; did you mean `lin-kv`?",
        ),
        ("[clients]\ntimeout = 5", ":8: clients.timeout: "),
        (
            "[checks]\nsame = { on = 'db', run = 'x', equal = true }",
            ":8: checks.same.equal: there is nothing to compare",
        ),
        ("[actions]\nflush = 'x'", ":8: actions.flush.on: this key is missing"),
        ("[vary]\n'A;B' = [1]", ":8: vary.A;B: a variable's name"),
        ("[vary]\nA = []", ":8: vary.A: write 1 to 100 values"),
        ("[logs]\nnever = [\n'ok',\n'oops(']", ":10: logs.never.1: this is not a regular expression"),
        ("[faults]\nlinks = [['db', 'db']]", ":8: faults.links.0: this role has one node"),
        ("[faults]\nkinds = ['partiton']", "did you mean `partition`?"),
    ] {
        let workspace = Workspace::with("rumormill.toml", format!("{VALID}{more}"));
        assert_says(&run(&workspace, "test"), 65, &["error: rumormill.toml", words]);
    }

    assert_says(
        &run(&Workspace::with("rumormill.toml", "#".repeat(2 << 20)), "test"),
        65,
        &["at most 1 MiB"],
    );

    assert_says(&run(&Workspace::new(), "test --system none.toml"), 64, &["new --system` writes one"]);
}

#[test]
fn a_file_from_windows_reads_the_same() {
    let text = format!("\u{feff}{VALID}[checks]\nsum = '''test 1 = 1\ntest 2 = 2\n'''").replace('\n', "\r\n");
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), &utf16] {
        assert_says(
            &run(&Workspace::with("rumormill.toml", bytes), "check rumormill.toml"),
            0,
            &["db, app0, app1."],
        );
    }

    let Some(workspace) = super::system("") else { return };
    workspace
        .write("rumormill.toml", "[roles.db]\r\nrun = '''true\r\nsleep 1000\r\n'''\r\nready = 'true'\r\n");
    assert_says(&run(&workspace, "test --time-limit 1"), 0, &[]);
}
