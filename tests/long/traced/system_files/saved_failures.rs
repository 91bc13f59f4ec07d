//! What a saved failure keeps, what it takes from today's system file, and when `regress` says that it tests
//! nothing.

use expect_test::expect;
use serde_json::{Value, json};

use super::{Workspace, assert_says, run, system};
use crate::seed_search::find_seed;

/// Clients that run `client.sh` on the node `disk`.
const ON_DISK: &str = r#"
[roles.disk]
[clients]
count = 1
run = 'sh client.sh'
requests = '''printf '{"type": "%s"}\n' buy pay poison #'''
"#;

const THREE_SOLD: &str =
    "[checks]\nsold = { run = 'wc -l <$RUMORMILL_DATA/sold', on = 'disk', prints = '3' }";

/// Sells up to three tickets. Each bug is a comment that a test may enable.
const SELLER: &str = r#"cd $RUMORMILL_DATA; touch sold
sold=$(wc -l <sold)
#oversells sold=0
#forgets : >sold
while read -r request; do
    case $request in *buy*) test $sold -lt 3 && echo >>sold && sold=$((sold + 1));; esac
    #skips test $sold = 3 && sed -i 3d sold
    echo {}
done"#;

fn with_client(script: &str, checks: &str) -> Option<Workspace> {
    let workspace = system(&format!("{ON_DISK}{checks}"))?;
    workspace.write("client.sh", script);
    Some(workspace)
}

/// Writes large.json, with a request of each of these types every 200 ms.
fn write_scenario(workspace: &Workspace, types: &[&str], faults: Value) {
    let to_operation = |(index, name): (usize, &&str)| json!({"at": format!("{}ms", 200 * index), "node": "disk", "request": {"type": name}});
    let operations: Vec<_> = types.iter().enumerate().map(to_operation).collect();
    let system = json!({"final_requests": []});
    let scenario = json!({"name": "large", "operations": operations, "faults": faults, "system": system});
    workspace.write("large.json", scenario.to_string());
}

fn outage(kind: &str) -> Value {
    json!([{"at": "900ms", "for": "200ms", "fault": {kind: ["disk"]}}])
}

fn edit(workspace: &Workspace, file: &str, old: &str, new: &str) {
    workspace.write(file, workspace.read(file).replace(old, new));
}

/// Removes the keys that files of 0.1.5 lack.
fn make_older(workspace: &Workspace, file: &str) {
    let mut scenario: Value = serde_json::from_str(&workspace.read(file)).unwrap();
    scenario["system"].as_object_mut().unwrap().retain(|key, _| key != "limits" && key != "served");
    workspace.write(file, scenario.to_string());
}

#[test]
fn a_failure_keeps_its_disk_in_every_command() {
    let script = "cd $RUMORMILL_DATA; while read -r _; do echo >order; sync order; echo {}; done";
    let check = "[checks]\nkept = { run = 'test -e $RUMORMILL_DATA/order', on = 'disk' }";
    let Some(workspace) = with_client(script, check) else { return };
    write_scenario(&workspace, &["buy"], outage("crash"));

    let shrink = "shrink large.json --budget 0runs --out strict.json --disk=strict --disk-size 9MB";
    find_seed(expect!["1"], &["check: kept"], |seed| run(&workspace, &format!("{shrink} --seed {seed}")));

    assert_says(&run(&workspace, "run strict.json"), 1, &["check: kept", "--disk=strict --disk-size=9MB"]);
    let both = run(&workspace, "regress strict.json large.json --neighbours 0 --json").json();
    assert_eq!([&both["files"][0]["result"], &both["files"][1]["result"]], ["fail", "pass"], "{both}");
    assert_says(&run(&workspace, "regress strict.json --neighbours 0 --disk=ordered"), 0, &["--disk=strict"]);
}

#[test]
fn a_failure_keeps_the_strict_disk_of_its_system_file() {
    let Some(workspace) = with_client(SELLER, "[checks]\nnever = 'false'") else { return };
    write_scenario(&workspace, &["buy"], json!([]));
    edit(&workspace, "rumormill.toml", "[roles.disk]", "disk = 'strict'\n[roles.disk]");
    run(&workspace, "shrink large.json --budget 0runs --out small.json");
    assert!(!run(&workspace, "regress small.json").contains("saved from a run"));

    edit(&workspace, "rumormill.toml", "disk = 'strict'", "");
    assert_says(&run(&workspace, "regress small.json"), 1, &["--disk=strict"]);
}

#[test]
fn a_failure_copies_no_folder_from_outside_the_project() {
    let check = "[checks]\nempty = { run = 'test ! -e $RUMORMILL_DATA/key', on = 'disk' }";
    let Some(workspace) = with_client(SELLER, check) else { return };
    write_scenario(&workspace, &["buy"], json!([]));
    workspace.shell("mkdir seed; touch seed/key");
    run(&workspace, "shrink large.json --budget 0runs --out small.json --disk-from seed");
    assert_says(&run(&workspace, "regress small.json"), 1, &[]);

    let outside = Workspace::with("key", "");
    for change in ["rm -r seed".to_owned(), format!("ln -s {} seed", outside.path("").display())] {
        workspace.shell(&change);
        assert_says(&run(&workspace, "regress small.json --neighbours 0"), 2, &["--disk-from=seed"]);
    }
}

#[test]
fn a_varied_value_that_is_passed_on_is_not_saved() {
    let rest = "[vary]\nTOKEN = ['', 'dev']\n[checks]\nshort = 'test ${#TOKEN} -lt 4'";
    let Some(workspace) = with_client(SELLER, rest) else { return };
    write_scenario(&workspace, &["buy"], json!([]));
    let with_token =
        |command: &str| workspace.shell(&format!("TOKEN=s3cret $RUMORMILL {command} --env TOKEN"));
    assert_says(&with_token("shrink large.json --budget 0runs --out small.json"), 0, &[]);
    assert!(!workspace.read("small.json").contains("s3cret"));

    assert_says(&with_token("regress small.json"), 1, &[]);
    assert_says(&run(&workspace, "regress small.json --neighbours 0"), 2, &["--env TOKEN"]);
}

#[test]
fn a_failure_of_a_single_program_needs_its_variable_too() {
    let Some(workspace) = system("") else { return };
    let script = r#"while read -r line; do
        case $BUG$line in 1*echo*) exit 1;; esac
        echo "$line" | sed -E 's/"src"/"to"/; s/"dest"/"src"/; s/"to"/"dest"/
                               s/"msg_id"/"in_reply_to"/; s/("type": *"[a-z]*)/\1_ok/'
    done"#;
    workspace.write("node.sh", script);

    let program = "--virtual --bin sh -- node.sh";
    let failure =
        run(&workspace, &format!("test -w echo --node-count 1 --time-limit 1 --env BUG=1 {program}"));
    let output = run(&workspace, &format!("regress {} --neighbours 0 {program}", failure.row("saved")));
    assert_says(&output, 2, &["--env BUG;"]);

    // Versions before engine 8 passed these files. They named their engine only if they had shrunk one.
    let saved: serde_json::Value = serde_json::from_str(&workspace.read(failure.row("saved"))).unwrap();
    for (expect, anchors, code) in [
        (json!({}), None, 0),
        (json!({ "verdict": "fail", "digest": "0123456789abcdef", "engine": 7 }), None, 0),
        (json!({ "verdict": "fail", "digest": "0123456789abcdef", "engine": 8 }), None, 2),
        (json!({}), Some(json!([])), 2),
    ] {
        let mut file = saved.clone();
        file["expect"] = expect;
        file["anchors"] = json!(anchors);
        workspace.write("other.json", file.to_string());
        let output = run(&workspace, &format!("regress other.json --neighbours 0 {program}"));
        assert_says(&output, code, &["was saved from a run with", "--env BUG"]);
    }
}

#[test]
fn an_older_file_has_the_same_failure_of_an_output() {
    let Some(workspace) = with_client(&SELLER.replace("test $sold -lt 3 &&", ""), THREE_SOLD) else { return };
    write_scenario(&workspace, &["buy"; 4], json!([]));
    run(&workspace, "shrink large.json --budget 0runs --out small.json");
    assert!(workspace.read("small.json").contains("too much in the output"));
    edit(&workspace, "small.json", "too much in the output", "wrong output");
    make_older(&workspace, "small.json");

    let output = run(&workspace, "regress small.json");
    assert!(output.code == 1 && !output.contains("another failure"), "{output:?}");
}

#[test]
fn an_older_file_passes_if_the_fix_rejects_its_only_request() {
    let Some(workspace) = with_client("read -r _; echo twice >&2", "[logs]\nnever = ['twice']") else {
        return;
    };

    write_scenario(&workspace, &["poison"], json!([]));
    edit(&workspace, "large.json", r#""final_requests":[]"#, r#""final_requests":[{"type":"buy"}]"#);
    run(&workspace, "shrink large.json --budget 0runs --out small.json");
    make_older(&workspace, "small.json");

    let fixed = r#"while read -r request; do case $request in
        *poison*) echo '{"type": "error", "code": 12}';;
        *) echo {};;
    esac; done"#;
    workspace.write("client.sh", fixed);
    assert_says(&run(&workspace, "regress small.json --neighbours 1"), 0, &[]);
}

#[test]
fn a_loss_is_a_bug_even_if_its_fault_also_fails_a_request() {
    let Some(workspace) = with_client(SELLER, THREE_SOLD) else { return };
    let kill = json!([{"at": "300ms", "for": "1500ms", "fault": {"kill": ["disk"]}}]);
    write_scenario(&workspace, &["buy"; 3], kill);
    edit(&workspace, "rumormill.toml", "count = 1", "count = 1\ntimeout = '100ms'");
    edit(
        &workspace,
        "rumormill.toml",
        "[roles.disk]",
        "[roles.disk]\nrun = ': >$RUMORMILL_DATA/sold; sleep 1000'\nready = 'true'",
    );

    assert_says(&run(&workspace, "regress large.json --neighbours 0"), 1, &["should have `3`"]);
}

#[test]
fn a_failure_does_not_pass_without_the_variable_that_it_was_saved_with() {
    let check = "[checks]\nsafe = 'test \"$MODE\" != fast'";
    let Some(workspace) = with_client(SELLER, check) else { return };
    write_scenario(&workspace, &["buy"], json!([]));
    assert_says(
        &run(&workspace, "shrink large.json --budget 0runs --out small.json --env MODE=fast"),
        0,
        &[],
    );

    let regress = |options: &str| run(&workspace, &format!("regress small.json --neighbours 0 {options}"));
    let without = regress("");
    assert_says(&without, 2, &["saved from a run with --env MODE;"]);
    assert!(!without.contains("fast"), "the value may be a secret: {without:?}");
    assert_says(&regress("--env MODE=fast"), 1, &[]);
    assert_says(&regress("--env MODE=safe"), 0, &[]);
}

#[test]
fn a_failure_follows_a_timeout_and_a_settle_that_the_system_file_has_raised() {
    let text = "roles.db = { run = 'sleep 1000', ready = 'true' }\nchecks.never = 'false'\n\
                clients = { run = 'while read -r _; do echo {}; done', requests = 'echo {} #', timeout = '2s' }";
    let Some(workspace) = system(text) else { return };
    let failure = run(&workspace, "test --set 'settle=\"500ms\"'");
    let limits = |options: &str| {
        run(&workspace, &format!("shrink {} --budget 0runs --out now.json {options}", failure.row("saved")));
        let now: Value = serde_json::from_str(&workspace.read("now.json")).unwrap();
        [now["settle"].clone(), now["timeout"].clone()]
    };
    assert_eq!(limits(""), ["500ms", "2s"]);

    edit(&workspace, "rumormill.toml", "settle = '1s'", "settle = '20s'");
    edit(&workspace, "rumormill.toml", "timeout = '2s'", "timeout = '3s'");
    assert_eq!(limits(""), ["20s", "3s"]);
    assert_eq!(limits("--set 'settle=\"2s\"'"), ["2s", "3s"]);

    edit(&workspace, "rumormill.toml", "settle = '20s'", "");
    edit(&workspace, "rumormill.toml", "'false'", "'true'");
    let notes = || run(&workspace, &format!("run {}", failure.row("saved"))).stderr;
    assert!(notes().contains("`settle` of 10s"), "the default counts, too");
    make_older(&workspace, failure.row("saved"));
    assert!(!notes().contains("has now"));
}

#[test]
fn the_fixed_program_passes_the_shrunk_failure_of_a_check_that_expects_the_whole_load() {
    for (bug, faults) in [("#oversells", outage("kill")), ("#forgets", outage("kill")), ("#skips", json!([]))]
    {
        let Some(workspace) = with_client(&SELLER.replace(bug, ""), THREE_SOLD) else { return };
        write_scenario(&workspace, &["buy"; 7], faults);
        assert_says(&run(&workspace, "shrink large.json --budget 12runs --jobs 1 --out small.json"), 0, &[]);
        assert_says(&run(&workspace, "regress small.json --neighbours 0"), 1, &["should have `3`"]);

        workspace.write("client.sh", SELLER);
        let fixed = run(&workspace, "regress small.json --jobs 1 --neighbours 3");
        assert_eq!(fixed.code, 0, "{bug}: {fixed:?}\n{}", workspace.read("small.json"));
    }
}

#[test]
fn a_fault_that_only_takes_requests_from_a_check_is_no_bug() {
    let Some(workspace) = with_client(SELLER, THREE_SOLD) else { return };
    let kill = json!([{"at": "300ms", "for": "1500ms", "fault": {"kill": ["disk"]}}]);
    write_scenario(&workspace, &["buy"; 3], kill);
    edit(&workspace, "rumormill.toml", "count = 1", "count = 1\ntimeout = '100ms'");
    assert_says(&run(&workspace, "regress large.json --neighbours 0"), 2, &["make so many requests fail"]);
}

#[test]
fn a_failure_whose_requests_are_rejected_now_proves_nothing() {
    let script = r#"while read -r request; do case $request in
        *nothing*) echo '{"type": "error", "code": 12}';;
        *pay*) echo paid twice >&2; echo {};;
        *poison*) echo paid twice >&2; exit;;
        *) echo {};;
    esac; done"#;
    for (types, code) in [(["buy", "pay"], 2), (["buy", "poison"], 0)] {
        let Some(workspace) = with_client(script, "[logs]\nnever = ['twice']") else { return };
        write_scenario(&workspace, &types, json!([]));
        assert_says(&run(&workspace, "shrink large.json --budget 0runs --out small.json"), 0, &["twice"]);

        edit(&workspace, "client.sh", "nothing", types[1]);
        let output = run(&workspace, "regress small.json --neighbours 1");
        assert_says(&output, code, if code == 2 { &["none of its requests `pay` succeeds"] } else { &[] });
    }
}

#[test]
fn regress_runs_the_saved_scenario_once() {
    let text = "real_paths = ['boots']\nroles.db = { run = 'echo >>boots; sleep 1000', ready = 'true' }";
    let Some(workspace) = system(text) else { return };
    let pause = json!({"at": "500ms", "for": "1s", "fault": {"pause": ["db"]}});
    workspace.write("saved.json", json!({"name": "saved", "faults": [pause]}).to_string());
    run(&workspace, "regress saved.json --neighbours 1 --jobs 1");
    assert_eq!(workspace.read("boots").lines().count(), 2);
}
