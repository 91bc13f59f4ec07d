//! The file of `--junit` as junitparser reads it, and annotations on GitHub Actions.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;

use serde_json::Value;
use support::{JUNIT_PARSER, TRACING, Workspace, root, skip_without};

use super::{LOSSY, SOME_FAIL, run};

/// Returns the cases of `report.xml`.
fn parse_junit(workspace: &Workspace) -> Vec<Value> {
    std::fs::copy(root().join("tests/fixtures/ci/test_read_junit.py"), workspace.path("test_read.py"))
        .unwrap();
    let output = workspace.shell("pytest -q test_read.py");
    assert_eq!(output.code, 0, "{output:?}");
    serde_json::from_str(&workspace.read("parsed.json")).unwrap()
}

fn names_with<'a>(cases: &'a [Value], result: &str) -> Vec<&'a str> {
    cases.iter().filter(|case| case["result"] == result).map(|case| case["name"].as_str().unwrap()).collect()
}

#[test]
fn each_run_is_a_case() {
    if skip_without(&[JUNIT_PARSER]) {
        return;
    }

    let workspace = Workspace::with("lossy.json", LOSSY);
    let stored = "sweep lossy.json --out stored";

    // The last command only reads the stored runs.
    for command in [SOME_FAIL, stored, stored] {
        let json = run(&workspace, &format!("{command} --seeds 0..20 --json --junit report.xml")).json();
        let failed: Vec<_> =
            json["failed_seeds"].as_array().unwrap().iter().map(|seed| format!("seed {seed}")).collect();
        let cases = parse_junit(&workspace);
        assert!(cases.len() == 20 && !failed.is_empty(), "{json}");
        assert_eq!(names_with(&cases, "Failure"), failed);

        let text = cases.iter().rev().find_map(|case| case["text"].as_str()).unwrap();
        let rerun = text.lines().find_map(|line| line.trim().strip_prefix("rerun")).unwrap();
        assert_eq!(workspace.shell(rerun).code, 1, "{text}");
    }
}

#[test]
fn a_class_name_has_no_dot() {
    let workspace = Workspace::with("lossy.json", LOSSY.replace("lossy", "node.py"));
    run(&workspace, "sweep lossy.json --seeds 0..1 --junit report.xml");
    assert!(workspace.read("report.xml").contains(r#"<testcase classname="node_py" "#));
}

#[test]
fn an_error_replaces_an_earlier_result_but_never_an_input() {
    let workspace = Workspace::with("lossy.json", LOSSY);
    let totals = |arguments: &str| {
        run(&workspace, &format!("test -w echo --time-limit 1 {arguments} --junit new/report.xml"));
        workspace.read("new/report.xml").lines().nth(1).unwrap().to_owned()
    };
    assert!(totals("").contains(r#"tests="1" failures="0" errors="0""#));
    assert!(totals("--loss 7").contains(r#"tests="1" failures="0" errors="1""#));
    assert!(totals("--rate 0").contains(r#"tests="1" failures="0" errors="1""#));
    for command in ["sweep lossy.json --seeds 0..2", "regress ."] {
        assert_eq!(run(&workspace, &format!("{command} --junit lossy.json")).code, 64);
    }

    assert_eq!(workspace.read("lossy.json"), LOSSY);
}

#[test]
fn names_and_logs_stay_text() {
    if skip_without(&[JUNIT_PARSER, "python3", TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    std::fs::copy(root().join("tests/fixtures/ci/garbled.py"), workspace.path("node.py")).unwrap();
    let program = "--bin ./node.py --virtual";
    let test =
        run(&workspace, &format!("test -w echo --node-count 1 --time-limit 1 {program} --junit report.xml"));
    let quoted = r#"</failure>]]> &amp; "100%" \u{0} \xff\xfe"#;
    assert!(parse_junit(&workspace)[0]["text"].as_str().unwrap().contains(quoted), "{test:?}");

    let name = OsStr::from_bytes(b"<a&b>\"\x01\n\xe9,:%.json");
    std::fs::rename(workspace.path(test.row("saved")), workspace.path("failures").join(name)).unwrap();
    let regress = format!("GITHUB_ACTIONS=true $RUMORMILL regress failures {program} --junit report.xml");
    let output = workspace.shell(&regress);
    let cases = parse_junit(&workspace);
    assert_eq!(names_with(&cases, "Failure"), [r#"failures/<a&b>"\u{1}\n\xe9,:%.json"#]);
    assert!(cases[0]["text"].as_str().unwrap().contains(quoted), "{cases:?}");

    let [annotation] = output.stderr.lines().collect::<Vec<_>>()[..] else { panic!("{output:?}") };
    assert!(
        annotation.starts_with(r#"::error file=failures/<a&b>"\u{1}\n\xe9%2C%3A%25.json,title="#),
        "{annotation}"
    );

    assert!(annotation.contains("%0A") && annotation.contains("100%25"), "{annotation}");
    let is_command = |line: &str| line.trim_start().starts_with("::") || line.contains("##[");
    assert!(output.contains("forged") && !output.stdout.lines().any(is_command), "{output:?}");
    assert_eq!(workspace.shell(&format!("{regress} --json")).json()["failures"], 1);
}

#[test]
fn seeds_with_the_same_problem_share_an_annotation() {
    let workspace = Workspace::new();
    let test = format!("{SOME_FAIL} --seeds 0..20 --json");
    let plain = run(&workspace, &test);
    let annotated = workspace.shell(&format!("GITHUB_ACTIONS=true $RUMORMILL {test}"));
    assert_eq!((plain.stdout, plain.stderr.as_str()), (annotated.stdout, ""));
    assert!(annotated.stderr.starts_with("::error title=value lost · seed "), "{}", annotated.stderr);
    assert_eq!(annotated.stderr.lines().count(), 1);
}
