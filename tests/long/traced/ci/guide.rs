//! The workflow, the pytest and the Go test of the guide are red with a bug, and green with its fix.

use support::{CommandOutput, TRACING, Workspace, root, skip_without};

use super::run;

/// Returns the guide's last code block in this language. The first workflow is the one for Rust crates.
fn listing(language: &str) -> String {
    let page = std::fs::read_to_string(root().join("docs/guides/ci.md")).unwrap();
    let (_, rest) = page.rsplit_once(&format!("```{language}\n")).unwrap();
    rest.split_once("```").unwrap().0.to_owned()
}

/// Runs a shell command with `rumormill` on the PATH.
fn shell(workspace: &Workspace, line: &str) -> CommandOutput {
    workspace.shell(&format!("PATH=\"${{RUMORMILL%/*}}:$PATH\"; {line}"))
}

#[test]
fn the_workflow_skips_regress_until_a_failure_is_saved() {
    let workflow = listing("yaml");
    let step = workflow.split("\n      - ").find(|step| step.contains("rumormill regress")).unwrap();
    let folder = step.split_whitespace().nth(3).unwrap();
    assert!(step.ends_with(&format!("if: hashFiles('{folder}/**/*.json') != ''")), "{step}");
}

#[test]
fn the_workflow_and_the_pytest_are_red_until_the_fix() {
    if skip_without(&["pytest", "python3", TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    assert_eq!(run(&workspace, "new --system").code, 0);
    let server = workspace.read("server.py");
    std::fs::create_dir_all(workspace.path("tests/failures")).unwrap();
    workspace.write(
        "tests/test_cluster.py",
        listing("python").replace(r#""regress","#, r#""regress", "--neighbours=1","#),
    );

    let workflow = listing("yaml");
    let steps = workflow.lines().filter_map(|line| line.trim().strip_prefix("- run: rumormill "));
    let [regress, search, _nightly] = steps.collect::<Vec<_>>()[..] else { panic!("{workflow}") };
    let regress = format!("rumormill {regress} --neighbours 1");
    let search = format!("rumormill {search} --nemesis crash --budget 10runs --jobs 1");
    let codes = || [shell(&workspace, &regress).code, shell(&workspace, "pytest -q").code];

    workspace.write("server.py", server.replace("os.fsync(FOLDER)", "pass"));
    assert_eq!(codes(), [64, 1], "an empty folder");
    let found = shell(&workspace, &search);
    assert!(found.code == 1 && workspace.read("reports/hunt.xml").contains("<failure"), "{found:?}");
    assert_eq!(workspace.shell("cp failures/*.small.json tests/failures").code, 0);
    assert_eq!(codes(), [1, 1]);

    workspace.write("server.py", server);
    assert_eq!(codes(), [0, 0]);
    assert_eq!(shell(&workspace, &search.replace("0..10", "0..1")).code, 0);

    // The failure of a built-in protocol is not fixed by a program.
    run(&workspace, "shrink lossy-without-repair --out tests/failures/gossip.json");
    let mixed = shell(&workspace, &regress);
    assert!(mixed.code == 1 && mixed.contains("1 of 2 saved failures still fails"), "{mixed:?}");
}

#[test]
fn the_go_test_is_red_until_the_fix() {
    if skip_without(&["go", TRACING]) {
        return;
    }

    let node = std::fs::read_to_string(root().join("tests/fixtures/ci/echo/main.go")).unwrap();
    let workspace = Workspace::with("main.go", &node);
    workspace.write("go.mod", "module node\n\ngo 1.18\n");
    workspace
        .write("cluster_test.go", listing("go").replace(r#""regress","#, r#""regress", "--neighbours=1","#));

    let find = "go build && rumormill test -w echo --node-count 1 --time-limit 1 --bin ./node --virtual";
    assert_eq!(shell(&workspace, &format!("{find}; mkdir testdata && mv failures testdata")).code, 0);
    let red = shell(&workspace, "go test -count=1");
    assert!(red.code == 1 && red.contains("still fails"), "{red:?}");
    workspace.write("main.go", node.replace("hasBug = true", "hasBug = false"));

    let green = shell(&workspace, "go test -count=1");
    assert_eq!(green.code, 0, "{green:?}");
}
