//! No output has a password or a token, and masking changes nothing else. All secrets here are made up.

use support::Workspace;

use super::http_flows::{FORM, PASSWORD, TOKEN, notes};
use super::{IDLE, assert_says, run, system};

/// Parts of the password and the tokens of tests/fixtures/notes_server.py, and of the passed variable.
const SECRETS: &str = "-e sesame -e secret/ -e secret%2F -e swordfish";

const LOAD: &str = "rate = 1\nsend = ['POST /notes {\"title\": \"$ID\"}']";

/// Runs commands that write into `out/`, and asserts that neither they nor the saved failures show a secret.
fn assert_no_secret(workspace: &Workspace, commands: &[&str]) {
    let options = format!("{PASSWORD} --env KEY --env=URL=db://me:swordfish@db");
    let mut script = "export GITHUB_ACTIONS=true KEY=swordfish; mkdir -p out failures\n".to_owned();
    for command in commands {
        script += &format!("\"$RUMORMILL\" {} >>out/terminal 2>&1\n", command.replace("OPTIONS", &options));
    }
    let found = workspace.shell(&format!("{script} grep -ri {SECRETS} out failures | cut -c -500"));
    assert_eq!(found.stdout + &found.stderr, "");
    let terminal = workspace.read("out/terminal");
    assert!(terminal.contains("*********"), "{terminal}");
}

#[test]
fn no_output_of_any_kind_of_failure_has_a_secret() {
    let listing = |way| format!("{LOAD}\n[checks]\nc.once_in = 'GET /leak/{way}'");
    let check = |check| format!("{LOAD}\n[checks]\nc = {check}");
    let cut = format!("'echo {} $PASSWORD; exit 1'", "x".repeat(146));
    for (login, rest, words) in [
        (TOKEN, "rate = 1\nsend = ['POST /leak/log']\n[logs]\nnever = ['ERROR']".to_owned(), "logs.never"),
        (FORM, "rate = 1\nsend = ['POST /leak/exit']".to_owned(), "exited with status 1"),
        (TOKEN, "rate = 1\nsend = ['POST /leak/error']".to_owned(), "500"),
        (FORM, listing("error"), "500"),
        (TOKEN, listing("body"), "GET /leak/body"),
        (TOKEN, check("'echo \"$PASSWORD or $KEY is wrong\"; exit 1'"), "is wrong"),
        (TOKEN, check(&cut), "xxx"),
        (TOKEN, check("{ run = 'echo $URL # swordfish', prints = '0' }"), "db://me:***"),
        (TOKEN, format!("{LOAD}\n[roles.db]\n{IDLE}setup = 'echo $PASSWORD; false swordfish'"), "setup"),
    ] {
        let Some(workspace) = notes(&format!("talk_to = 'web'{login}\n{rest}")) else { return };
        assert_no_secret(
            &workspace,
            &[
                "test OPTIONS --trace out/trace --html out/page --junit out/junit --logs out/logs --log-net-send",
                "test OPTIONS --json --save out/saved",
                "view out/trace --out out/view",
            ],
        );

        assert!(workspace.read("out/terminal").contains(words), "{}", workspace.read("out/terminal"));
    }
}

#[test]
fn no_command_shows_a_secret() {
    let rest = "rate = 1\nsend = ['POST /leak/log']\n[logs]\nnever = ['ERROR']";
    let Some(workspace) = notes(&format!("{TOKEN}\n{rest}")) else { return };
    assert_no_secret(
        &workspace,
        &[
            "test OPTIONS --save out/saved.json --trace out/trace --verbose",
            "replay out/saved.json OPTIONS",
            "shrink out/saved.json --budget 1runs OPTIONS",
            "regress out/saved.json OPTIONS --junit out/regress",
            "sweep out/saved.json --seeds 0..1 OPTIONS --out out/sweep --export-all out/exports",
            "hunt --seeds 0..1 --budget 0runs OPTIONS --out out/hunt --junit out/junit",
        ],
    );

    let terminal = workspace.read("out/terminal");
    assert!(terminal.contains("--env PASSWORD --env KEY") && !terminal.contains("\nerror:"), "{terminal}");
}

#[test]
fn a_known_failure_is_matched_with_the_real_text_and_with_its_stars() {
    let file = format!("[roles.db]\n{IDLE}[checks]\nc = 'echo $KEY is wrong; exit 1'");
    for (text, key, code) in
        [("swordfish is", "swordfish", 0), ("swordfish", "goldfish", 1), (r"\* is", "goldfish", 0)]
    {
        let known = format!("[[known]]\nfailure = 'c'\ntext = '{text}'\nbecause = 'test'");
        let Some(workspace) = system(&format!("{file}\nother = 'true'\n{known}")) else { return };
        let output = workspace.shell(&format!("KEY={key} $RUMORMILL test --env KEY"));
        assert_says(&output, code, &["******* is wrong"]);
    }
}

#[test]
fn the_value_of_a_variable_changes_no_time_and_drops_no_event() {
    let rest = "rate = 2\nheaders.X-Amount = '$AMOUNT'\nsend = ['POST /notes {\"title\": \"$ID\"}']";
    let Some(workspace) = notes(rest) else { return };
    let kill = r#"{"at": "1.100000001s", "for": "1ms", "fault": {"kill": ["web"]}}"#;
    workspace.write("kill.json", format!(r#"{{"name": "kill", "faults": [{kill}]}}"#));

    let traces = ["2345", "1000"].map(|amount| {
        assert_says(&run(&workspace, &format!("run kill.json --env AMOUNT={amount} --trace out")), 0, &[]);
        let trace = workspace.read("out");
        trace.lines().filter(|line| !line.contains("\"digest\"")).map(str::to_owned).collect::<Vec<_>>()
    });
    assert!(traces[0].iter().any(|line| line.contains("X-Amount: ****")));
    assert_eq!(traces[0], traces[1]);
}

#[test]
fn the_quotes_of_a_hunt_without_a_verdict_have_no_secret() {
    let rest = "rate = 2\nsend = ['POST /leak/log', 'POST /leak/error']";
    let Some(workspace) = notes(&format!("{TOKEN}\n{rest}")) else { return };
    assert_no_secret(&workspace, &["hunt --seeds 0..1 OPTIONS --out out/hunt --junit out/junit"]);

    let terminal = workspace.read("out/terminal");
    let (_, quotes) = terminal.split_once("\n  rejected ").expect(&terminal);
    assert!(quotes.contains("\n  log ") && quotes.contains("ERROR"), "{terminal}");

    let (_, command) = quotes.split_once("see it").expect(&terminal);
    let variables = r#"PASSWORD='open "sesame" & co' KEY=swordfish URL=db://me:swordfish@db"#;
    let replayed = workspace.shell(&format!("{variables} {}", command.lines().next().unwrap()));
    assert_says(&replayed, 2, &["UNKNOWN"]);
}
