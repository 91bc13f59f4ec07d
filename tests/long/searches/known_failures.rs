//! No failure hides another, and `[[known]]` accepts only what it names. tests/fixtures/job_server.c explains
//! the bugs.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

const FILE: &str = "\
name = 'jobs'
settle = '1s'
roles.app.run = 'exec ./server'
clients = { http = 80, send = ['POST /$ID'] }
[checks]
jobs = { once_in = 'GET /jobs' }
health = { run = 'GET /health', prints = 'ok' }
";

/// The options of short runs.
const SHORT: &str = "--nemesis-interval 1 --time-limit 3 --rate 8";

const UNSYNCED: &str = "[[known]]\nfailure = 'jobs'\nneeds = ['crash']\nbecause = 'Jobs are not synced.'\n";

/// A power loss may keep all that was written, so there are several.
const CRASHES: &str = r#"[{"at": "600ms", "for": "10ms", "fault": {"crash": ["app"]}},
    {"at": "1300ms", "for": "10ms", "fault": {"crash": ["app"]}},
    {"at": "1900ms", "for": "10ms", "fault": {"crash": ["app"]}}]"#;

static SERVER: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let workspace = Workspace::with("server.c", include_str!("../../fixtures/job_server.c"));
    assert_says(&workspace.shell("cc -o server server.c"), 0, &[]);
    std::fs::read(workspace.path("server")).unwrap()
});

/// Returns a folder with the server, whose system file ends with `entries`.
fn service(entries: &str) -> Option<Workspace> {
    if skip_without(&["cc", TRACING]) {
        return None;
    }
    let workspace = Workspace::with("bytes", &*SERVER);
    workspace.shell("cp bytes server && chmod +x server");
    set_entries(&workspace, entries);
    Some(workspace)
}

fn set_entries(workspace: &Workspace, entries: &str) {
    workspace.write("rumormill.toml", format!("{FILE}{entries}"));
}

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" {arguments}"))
}

/// Hunts a few short runs, without shrinking.
fn hunt(workspace: &Workspace, bugs: &str, options: &str) -> CommandOutput {
    run(workspace, &format!("hunt {SHORT} --seeds 0..4 --budget 0s --env BUGS={bugs} {options}"))
}

/// Tests one run, in which the server crashes.
fn test_crash(workspace: &Workspace, bugs: &str, options: &str) -> CommandOutput {
    run(
        workspace,
        &format!("test --time-limit 2 --rate 8 --set 'faults={CRASHES}' --env BUGS={bugs} {options}"),
    )
}

/// Returns a key of each entry of a list.
fn pluck(list: &Value, key: &str) -> Value {
    list.as_array().unwrap().iter().map(|entry| entry[key].clone()).collect()
}

#[test]
fn a_known_failure_is_counted_and_shown_but_neither_saved_nor_a_reason_to_stop() {
    let unmatched = "[[known]]\nfailure = 'server exited'\nbecause = 'It did once.'\n";
    let Some(workspace) = service(&format!("{UNSYNCED}{unmatched}")) else { return };
    let output = hunt(&workspace, "unsynced", "--nemesis crash --fail-fast --junit junit.xml --out out");
    assert_says(&output, 0, &["no new failure in 4 runs", "had a known failure", "but is not in"]);
    assert!(output.row("known").ends_with("Jobs are not synced."), "{output:?}");
    assert_eq!(output.row("never matched"), "[[known]] server exited");
    assert!(!workspace.path("failures").exists() && output.stderr.is_empty(), "{output:?}");

    let junit = workspace.read("junit.xml");
    assert!(junit.contains(r#"<skipped message="Jobs are not synced.">"#) && !junit.contains("<failure"));
    let stored: Value = serde_json::from_str(&workspace.read("out/hunt.json")).unwrap();
    assert_eq!(pluck(&stored["known"], "runs"), json!([stored["known_runs"], 0]));
    assert_eq!(stored["verdict"], "pass");
}

#[test]
fn test_accepts_known_failures_and_run_does_not() {
    let Some(workspace) = service(UNSYNCED) else { return };
    assert_says(&test_crash(&workspace, "unsynced", "--save s.json"), 0, &["1 run had a known failure"]);
    assert_says(&run(&workspace, "run s.json --env BUGS=unsynced"), 1, &["but is not in"]);

    let seeds = test_crash(&workspace, "unsynced", "--seeds 0..2 --fail-fast --json --junit junit.xml");
    assert_eq!((seeds.code, &seeds.json()["runs"]), (0, &json!(2)), "{seeds:?}");
    assert_eq!(pluck(&seeds.json()["known"], "runs"), json!([seeds.json()["known_runs"]]));
    assert!(workspace.read("junit.xml").contains("known: jobs · needs crash"));
}

#[test]
fn a_known_failure_hides_no_other_check_of_its_run() {
    let Some(workspace) = service(UNSYNCED) else { return };
    for seeds in ["--seed 0", "--seeds 0..2"] {
        let output = test_crash(&workspace, "unsynced,sick", seeds);
        assert_says(&output, 1, &["check: health", "Jobs are not synced.", "failure = \"health\""]);
        assert!(!output.contains("check: jobs"), "{output:?}");
    }
}

#[test]
fn a_run_that_still_fails_without_the_faults_of_an_entry_is_a_new_failure() {
    let Some(workspace) = service(UNSYNCED) else { return };
    let output = hunt(&workspace, "unsynced,buffered", "--nemesis crash,kill --json");
    assert_eq!(pluck(&output.json()["failures"], "faults"), json!([["kill"]]), "{output:?}");
    assert_says(&workspace.shell(output.json()["failures"][0]["rerun"].as_str().unwrap()), 1, &["is killed"]);

    let entry = output.json()["failures"][0]["accept"].as_str().unwrap().to_owned();
    set_entries(&workspace, &format!("{UNSYNCED}{entry}"));
    assert_says(&hunt(&workspace, "unsynced,buffered", "--nemesis crash,kill"), 0, &["no new failure"]);
}

#[test]
fn an_entry_for_kills_accepts_a_crash_only_if_a_kill_does_the_same() {
    let Some(workspace) = service(&UNSYNCED.replace("crash", "kill")) else { return };
    assert_says(&test_crash(&workspace, "buffered", ""), 0, &["1 run had a known failure"]);
    assert_says(&test_crash(&workspace, "unsynced", ""), 1, &["needs = [\"crash\"]"]);
}

#[test]
fn an_entry_that_needs_no_fault_accepts_no_failure_that_needs_one() {
    let Some(workspace) = service("[[known]]\nfailure = 'health'\nneeds = []\nbecause = 'x'") else { return };
    assert_says(&test_crash(&workspace, "never-well", ""), 0, &["health · needs no fault · in 1 run"]);
    assert_says(&test_crash(&workspace, "sick", ""), 1, &["check: health"]);
}

#[test]
fn known_failures_that_leave_nothing_to_judge_do_not_pass() {
    let entry = |text| format!("[[known]]\nfailure = 'server exited'\ntext = '{text}'\nbecause = 'x'");
    let Some(workspace) = service(&entry("lock file")) else { return };
    assert_says(&hunt(&workspace, "stale-lock", "--nemesis kill"), 2, &["nothing to judge"]);
    for seeds in ["--seed 0", "--seeds 0..2"] {
        assert_says(&test_crash(&workspace, "stale-lock", seeds), 2, &["nothing to judge"]);
    }

    set_entries(&workspace, &entry("out of memory"));
    assert_says(&test_crash(&workspace, "stale-lock", ""), 1, &["server exited", "never matched"]);
}

#[test]
fn a_hunt_has_a_finding_for_a_missed_bound() {
    let output = run(
        &Workspace::new(),
        "hunt -w broadcast --nemesis crash --nemesis-interval 2 --availability total --seeds 0..4 --budget 0s --json",
    );
    assert_eq!(output.code, 1, "{output:?}");
    assert_eq!(output.json()["failures"][0]["identity"], "bound: availability");
}

#[test]
fn a_run_without_the_faults_of_an_entry_proves_nothing_if_it_ends_before_the_check() {
    let exit = "[[known]]\nfailure = 'server exited'\nbecause = 'x'";
    let Some(workspace) = service("") else { return };
    // The server exits unless it is restarted in time.
    let command = "test -e $RUMORMILL_DATA/jobs && exec ./server; ./server & sleep 2.3; exit 1";
    let entry = UNSYNCED.replace("'jobs'", "'health'");
    workspace.write("rumormill.toml", format!("{}{entry}{exit}", FILE.replace("exec ./server", command)));
    let output = test_crash(&workspace, "sick", "");
    assert_says(&output, 2, &["ended before it could show that"]);
}

#[test]
fn a_known_failure_does_not_pass_if_no_check_has_ever_passed() {
    let entry = |name| format!("[[known]]\nfailure = '{name}'\nbecause = 'x'\n");
    let Some(workspace) = service(&(entry("jobs") + &entry("health"))) else { return };
    let output = test_crash(&workspace, "drops,never-well", "--shrink");
    assert_says(&output, 2, &["nothing to judge"]);
    assert!(!workspace.path("failures").exists(), "{output:?}");
}

#[test]
fn a_kind_of_fault_after_which_no_run_was_judged_must_be_named_by_an_entry() {
    let entry = |needs| format!("[[known]]\nfailure = 'server exited'\n{needs}\nbecause = 'x'");
    let Some(workspace) = service("") else { return };
    for (needs, code) in [("", 2), ("needs = ['kill']", 0)] {
        set_entries(&workspace, &entry(needs));
        let output = run(
            &workspace,
            &format!("hunt {SHORT} --seeds 8..16 --budget 0s --env BUGS=stale-lock --nemesis kill,pause"),
        );
        assert_says(&output, code, &["no run was judged in full after kills"]);
    }
}

#[test]
fn a_text_is_compared_with_the_error_of_an_exit_and_the_printed_entry_has_it() {
    let Some(workspace) = service("") else { return };
    let file = FILE.replace("exec ./server", "echo checksum mismatch >&2; exec ./server");
    let entry = "[[known]]\nfailure = 'server exited'\ntext = 'checksum'\nbecause = 'x'";
    workspace.write("rumormill.toml", format!("{file}{entry}"));
    assert_says(&test_crash(&workspace, "stale-lock", ""), 1, &["text = \"fatal: the lock file exists\""]);
}

/// Returns the entry that `test --json` has printed for its first failure.
fn to_entry(output: &CommandOutput) -> String {
    output.json()["findings"][0]["accept"].as_str().unwrap().to_owned()
}

#[test]
fn a_printed_entry_accepts_no_other_type_of_request_even_in_the_same_run() {
    let Some(workspace) = service("") else { return };
    let file = FILE.replace("'POST /$ID'", "'POST /a/$ID', 'POST /b/$ID'");
    let test = |entries: &str, bugs: &str| {
        workspace.write("rumormill.toml", format!("{file}{entries}"));
        run(&workspace, &format!("test --time-limit 2 --rate 8 --env BUGS={bugs} --json"))
    };
    let [a, b] = ["forgets=a", "forgets=b"].map(|bug| to_entry(&test("", bug)));
    assert!(a.contains(r#"requests = ["POST /a/$ID"]"#) && a.contains(r#"text = "write is lost""#), "{a}");

    let both = "forgets=a,forgets=b";
    assert_eq!([test(&a, "forgets=a"), test(&a, "forgets=b")].map(|output| output.code), [0, 1]);
    assert_eq!([test(&a, both), test(&b, both), test(&(a + &b), both)].map(|output| output.code), [1, 1, 0]);
}

#[test]
fn a_printed_entry_accepts_a_lost_write_and_a_lost_delete() {
    let Some(workspace) = service("") else { return };
    let entry = to_entry(&test_crash(&workspace, "unsynced", "--json"));
    let file = FILE.replace("'POST /$ID'", "['POST /$ID', 'DELETE /$ID']");
    workspace.write("rumormill.toml", format!("{file}{entry}"));
    let output = test_crash(&workspace, "revives", "");
    assert_says(&output, 0, &["1 run had a known failure", "was deleted, but is in"]);
}

#[test]
fn a_printed_entry_accepts_no_other_role_and_no_other_line() {
    let Some(workspace) = service("") else { return };
    let test = |entry: &str, role: &str, line: &str| {
        let server = |name| {
            if name == role { format!("sleep 0.5; echo {line}; sleep 99") } else { "sleep 99".to_owned() }
        };

        let [db, cache] = ["db", "cache"]
            .map(|name| format!("roles.{name} = {{ run = '{}', ready = 'true' }}", server(name)));
        workspace.write(
            "rumormill.toml",
            format!("logs.never = ['ERROR']\n{db}\n{cache}\n{FILE}{entry}")
                .replace("http = 80", "http = 80, talk_to = 'app'"),
        );

        run(&workspace, "test --time-limit 1 --json")
    };

    let entry = to_entry(&test("", "db", "ERROR page 7 is torn"));
    assert_eq!(test(&entry, "db", "ERROR page 8 is torn").json()["known_runs"], 1, "{entry}");
    for (role, line) in [("cache", "ERROR page 7 is torn"), ("db", "ERROR out of memory")] {
        assert_eq!(test(&entry, role, line).code, 1, "{entry}");
    }
}

#[test]
fn a_text_is_not_compared_with_what_a_check_said_at_first() {
    let check = "a = 'test -e /tmp/asked && echo lost || echo early; touch /tmp/asked; false'\n";
    let entry = "[[known]]\nfailure = 'a'\ntext = 'early'\nbecause = 'x'";
    let Some(workspace) = service(&format!("{check}{entry}")) else { return };
    assert_says(&run(&workspace, "test --time-limit 1"), 1, &["At first the check a said", "never matched"]);
}

#[test]
fn a_known_failure_gets_no_advice_on_settle_and_its_calibration_counts_once() {
    let Some(workspace) = service("") else { return };
    let file = FILE.replace("settle = '1s'\n", "");
    workspace.write("rumormill.toml", format!("{file}[[known]]\nfailure = 'health'\nbecause = 'x'"));
    for number in 1..=2 {
        let options = format!("--nemesis kill --shard {number}/2 --out part-{number}");
        let output = hunt(&workspace, "never-well", &options);
        assert!(output.code == 0 && !output.contains("still failed"), "{output:?}");
    }

    assert_says(&run(&workspace, "merge part-1 part-2 --out whole"), 0, &["in 4 runs and 1 calibration run"]);
    let output = test_crash(&workspace, "never-well", "");
    assert!(output.code == 0 && !output.contains("still failed"), "{output:?}");
}

#[test]
fn a_text_is_compared_only_with_what_its_own_check_has_printed() {
    let checks = "a = 'echo one; echo apples >&2; false'\nb = 'echo two; echo pears >&2; false'\n";
    let entry = |name, text| format!("[[known]]\nfailure = '{name}'\ntext = '{text}'\nbecause = 'x'\n");
    let Some(workspace) = service(&format!("{checks}{}{}", entry("a", "apples"), entry("b", "apples")))
    else {
        return;
    };
    let output = run(&workspace, "test --time-limit 1");
    assert_says(&output, 1, &["check: b", "pears", "known a · text 'apples'"]);
    assert!(!output.contains("check: a"), "{output:?}");
}

#[test]
fn regress_accepts_known_failures_other_than_the_saved_one() {
    let Some(workspace) = service(UNSYNCED) else { return };
    let saved = test_crash(&workspace, "unsynced,sick", "").row("saved").to_owned();
    let regress = |bugs| run(&workspace, &format!("regress {saved} --neighbours 1 --env BUGS={bugs}"));
    assert_says(&regress("unsynced"), 0, &["it has the known failure jobs"]);

    set_entries(&workspace, &format!("{UNSYNCED}{}", UNSYNCED.replace("'jobs'", "'health'")));
    assert_says(&regress("unsynced,sick"), 1, &["check: health"]);
}

#[test]
fn merge_adds_up_known_failures_and_refuses_a_shard_with_other_entries() {
    let Some(workspace) = service(UNSYNCED) else { return };
    let shard = |number, folder| {
        hunt(&workspace, "unsynced", &format!("--nemesis crash --shard {number}/2 --out {folder} --json"))
            .json()
    };
    let counts = [shard(1, "a"), shard(2, "b")].map(|part| part["known_runs"].as_u64().unwrap());
    let merged = run(&workspace, "merge a b --out all --json --junit junit.xml");
    assert_eq!(pluck(&merged.json()["known"], "runs"), json!([counts[0] + counts[1]]));
    assert!(merged.code == 0 && workspace.read("junit.xml").contains("<skipped"), "{merged:?}");

    set_entries(&workspace, &UNSYNCED.replace("crash", "kill"));
    shard(2, "other");
    assert_says(&run(&workspace, "merge a other --out mixed"), 64, &["another system file"]);
}

#[test]
fn a_wrong_entry_gets_an_error_with_its_line() {
    let workspace = Workspace::new();
    for (keys, line, words) in [
        ("failure = 'job'\nbecause = 'x'", 9, "did you mean `jobs`?"),
        ("failure = 'server exitted'\nbecause = 'x'", 9, "did you mean `server exited`?"),
        ("failure = 'check'\nbecause = 'x'", 9, "neither a check of this file nor a kind of problem"),
        ("failure = 'jobs'\nneeds = ['kill',\n'crashh']\nbecause = 'x'", 11, "did you mean `crash`?"),
        ("failure = 'jobs'\nneeds = ['swarm']\nbecause = 'x'", 10, "unknown fault `swarm`"),
        ("failure = 'jobs'\ntext = '(a'\nbecause = 'x'", 10, "not a regular expression"),
        ("failure = 'jobs'\ntext = '.*'\nbecause = 'x'", 10, "needs no text to match"),
        ("failure = 'jobs'\nrequests = []\nbecause = 'x'", 10, "name a type of request"),
        ("failure = 'health'\nrequests = ['GET /']\nbecause = 'x'", 10, "only a check with `once_in`"),
        ("failure = 'jobs'\nrole = 'app'\nbecause = 'x'", 10, "has no role"),
        ("failure = 'server exited'\nrole = 'ap'\nbecause = 'x'", 10, "did you mean `app`?"),
        ("failure = 'jobs'\nbecause = ' '", 10, "say why"),
        ("failure = 'jobs'\nneed = ['kill']\nbecause = 'x'", 10, "did you mean `needs`?"),
        ("failure = 'jobs'", 8, "`because`"),
        ("because = 'x'", 8, "`failure`"),
    ] {
        set_entries(&workspace, &format!("[[known]]\n{keys}"));
        assert_says(
            &run(&workspace, "check rumormill.toml"),
            65,
            &[&format!("rumormill.toml:{line}:"), words],
        );
    }

    for name in ["check: jobs", "value lost", "never shown", "lost update", "forbidden log line"] {
        set_entries(&workspace, &format!("[[known]]\nfailure = '{name}'\nneeds = ['cut']\nbecause = 'x'"));
        assert_says(&run(&workspace, "check rumormill.toml"), 0, &[]);
    }
}

#[test]
fn every_failing_check_of_a_run_is_a_finding_and_is_shrunk_by_itself() {
    let Some(workspace) = service("") else { return };
    let both = json!(["check: jobs", "check: health"]);
    let output = test_crash(&workspace, "unsynced,never-well", "--save s.json --junit junit.xml");
    assert_says(&output, 1, &["FAIL check: jobs", "also check: health: "]);
    assert_eq!(workspace.read("junit.xml").matches("<failure").count(), 2);

    let repeated = run(&workspace, "run s.json --env BUGS=unsynced,never-well --json").json();
    assert_eq!(pluck(&repeated["findings"], "kind"), both);

    let shrunk = test_crash(&workspace, "unsynced,never-well", "--shrink --budget 12runs --json").json();
    let small = shrunk["saved"].as_array().unwrap().iter().filter_map(Value::as_str);
    let rerun = |file| run(&workspace, &format!("run {file} --env BUGS=unsynced,never-well --json")).json();
    let reports: Vec<_> = small.filter(|file| file.ends_with(".small.json")).map(rerun).collect();
    assert_eq!(reports.iter().map(|report| report["findings"][0]["kind"].clone()).collect::<Value>(), both);
    assert_eq!(reports.iter().map(|report| report["faults"] == json!([])).collect::<Vec<_>>(), [false, true]);
}

#[test]
fn a_second_bug_never_removes_the_first_one_from_the_report() {
    let Some(workspace) = service("") else { return };
    let list_failures = |bugs: &str| {
        let result = hunt(&workspace, bugs, "--nemesis crash --json").json();
        result["failures"]
            .as_array()
            .unwrap()
            .iter()
            .map(|found| found["identity"].to_string())
            .collect::<BTreeSet<_>>()
    };

    for (first, second) in [("unsynced", "sick"), ("unsynced", "never-well"), ("buffered", "sick")] {
        let together = list_failures(&format!("{first},{second}"));
        for bug in [first, second] {
            let alone = list_failures(bug);
            assert!(!alone.is_empty() && alone.is_subset(&together), "{bug}: {alone:?} and {together:?}");
        }
    }
}

#[test]
fn two_bugs_with_one_symptom_are_both_saved_if_they_need_different_faults() {
    for (other, budget, faults) in [("drops", "0s", json!([])), ("buffered", "8runs", json!(["kill"]))] {
        let Some(workspace) = service(&format!("[vary]\nBUGS = ['unsynced', '{other}']")) else { return };
        let output = run(
            &workspace,
            &format!("hunt {SHORT} --nemesis crash,kill --seeds 0..6 --budget {budget} --json"),
        );
        let failures = output.json()["failures"].as_array().unwrap().clone();
        let has =
            |fault| failures.iter().any(|found| found["faults"].as_array().unwrap().contains(&json!(fault)));
        assert!(failures.len() == 2 && has("crash"), "{failures:?}");
        assert!(failures.iter().any(|found| found["faults"] == faults), "{failures:?}");
        assert!(failures.iter().all(|found| workspace.path(found["file"].as_str().unwrap()).exists()));
    }
}

#[test]
fn a_finding_is_printed_at_once_and_an_interrupted_hunt_reports_it_although_a_program_does_not_end() {
    let Some(workspace) = service("") else { return };
    let output = workspace.shell(&format!(
        "\"$RUMORMILL\" hunt {SHORT} --nemesis crash --jobs 1 --env BUGS=unsynced --junit junit.xml 2>notes &
         until grep -q '^found in seed' notes; do kill -0 $! || exit 9; sleep 0.05; done
         touch slow; sleep 1; kill -TERM $!; wait $!"
    ));
    assert_says(&output, 130, &["FAIL", "check: jobs", "the hunt was interrupted"]);
    assert!(workspace.read("junit.xml").contains("but is not in"));
}

#[test]
fn shards_that_were_not_shrunk_have_one_failure_for_one_bug() {
    let Some(workspace) = service("") else { return };
    let mut faults = BTreeSet::new();
    for number in 1..=2 {
        let options = "--seeds 0..2 --budget 0s --env BUGS=unsynced --nemesis crash,pause,stall,reset --json";
        let output =
            run(&workspace, &format!("hunt {SHORT} {options} --shard {number}/2 --out part-{number}"));
        faults.insert(output.json()["failures"][0]["faults"].to_string());
    }

    assert_eq!(faults.len(), 2, "the shards must differ in their faults: {faults:?}");
    assert_says(&run(&workspace, "merge part-1 part-2 --out whole"), 1, &["FAIL 1 failure in"]);
}

#[test]
fn an_option_for_programs_does_not_hide_why_a_scenario_cannot_be_read() {
    let Some(workspace) = service("") else { return };
    workspace.write("typo.json", "{\n\"format\": 1\n\"name\": \"typo\"}");
    for options in ["--env A=1", "--disk=strict"] {
        assert_says(&run(&workspace, &format!("run typo.json {options}")), 65, &["typo.json:3"]);
    }
    let missing = run(&workspace, "run missing.json --env A=1");
    assert!(missing.stderr.contains("missing.json: no such file"), "{missing:?}");
}

#[test]
fn the_folder_of_a_hunt_gets_its_failures_if_the_usual_one_cannot_be_written() {
    let Some(workspace) = service("") else { return };
    workspace.write("failures", "");
    let output = hunt(&workspace, "unsynced", "--nemesis crash --out elsewhere");
    assert_says(&output, 1, &["elsewhere/failures/"]);
    assert_says(&workspace.shell(output.row("next")), 1, &["but is not in"]);
}
