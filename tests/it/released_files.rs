//! Files of released versions can still be opened, and give the same results.
//!
//! `tests/released/RELEASE/opened.tsv` lists commands with the exit codes and digests of that release.
//! It is never updated: `tests/released/README.md` says how to add a release, and what to do if a line fails.
//!
//! The quick size must not grow with the releases, so it leaves out the lists of all but the newest.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Output;

use rumormill_engine::sim::ENGINE;
use support::releases::{list_releases, parse_last_answer};
use support::{CommandOutput, TRACING, assert_says, example, fixed_command, is_quick, root, skip_without};

#[path = "../released/restore.rs"]
mod restore;

use restore::{read_engine, restore_folder};

/// A release with its files and results.
struct Release {
    name: String,
    engine: u32,
    /// Commands with their exit codes and digests.
    commands: Vec<(String, i32, Option<String>)>,
    /// A copy of its files.
    files: tempfile::TempDir,
}

/// Returns all releases, or at the quick size only the newest.
fn choose_releases() -> Vec<Release> {
    let mut folders = list_releases();
    assert!(folders.len() >= 2);
    if is_quick() {
        folders = folders.into_iter().max_by_key(|folder| read_engine(folder)).into_iter().collect();
    }
    folders.iter().map(|folder| release(folder)).collect()
}

fn release(folder: &Path) -> Release {
    let text = std::fs::read_to_string(folder.join("opened.tsv")).unwrap();
    let lines = text.lines().skip(1).map(|line| line.split('\t').collect::<Vec<_>>());
    let command = |line: Vec<&str>| {
        let digest = Some(line[2]).filter(|digest| *digest != "-").map(str::to_owned);
        (line[0].to_owned(), line[1].parse().unwrap(), digest)
    };

    let files = tempfile::tempdir().unwrap();
    restore_folder(folder, "files", files.path());
    let name = folder.file_name().unwrap().to_string_lossy().into_owned();
    Release { name, engine: read_engine(folder), commands: lines.map(command).collect(), files }
}

impl Release {
    fn run(&self, command: &str) -> Output {
        self.run_program(support::program(), command)
    }

    fn run_program(&self, program: &Path, command: &str) -> Output {
        let mut program = fixed_command(program);
        program.current_dir(self.files.path());
        // Only the verbose report has the digest.
        program.arg("--verbose").args(command.split(' ')).output().unwrap()
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.files.path().join(file)).unwrap()
    }
}

fn digest(output: &Output) -> Option<String> {
    let text = String::from_utf8_lossy(&output.stdout);
    let line = text.lines().find_map(|line| line.strip_prefix("digest "))?;
    line.split_whitespace().next().map(str::to_owned)
}

#[test]
fn files_of_every_release_give_the_same_results() {
    for release in choose_releases() {
        for (command, code, expected) in &release.commands {
            let has_program = ["--virtual", "--client", "system"].iter().any(|word| command.contains(word));
            let runs_program = has_program && command.starts_with("run ");
            if (runs_program && is_quick()) || (has_program && skip_without(&[TRACING, "python3"])) {
                continue;
            }

            let output = release.run(command);
            let told = || {
                let [stdout, stderr] =
                    [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
                format!("{}: {command}: {:?}\n{stdout}\n{stderr}", release.name, output.status)
            };

            // With another engine a run may have another verdict, but it must complete. So may that of a
            // program, which also depends on this machine's shell and Python.
            let is_same_run = release.engine == ENGINE && !has_program;
            let is_good = |now: i32| if is_same_run { now == *code } else { (0..=2).contains(&now) };
            assert!(output.status.code().is_some_and(is_good), "it was {code}: {}", told());
            if let Some(expected) = expected.as_ref().filter(|_| is_same_run) {
                assert_eq!(
                    digest(&output).as_ref(),
                    Some(expected),
                    "the engine came to other digests since {}: raise `sim::ENGINE`, and say in CHANGELOG.md which runs are concerned\n{}",
                    release.name,
                    told()
                );
            }
        }
    }
}

/// Returns the release with this name.
fn release_named(name: &str) -> Release {
    release(&root().join("tests/released").join(name))
}

#[test]
#[ignore = "slow without the optimiser"]
fn saved_failures_of_programs_still_fail() {
    if skip_without(&[TRACING, "python3"]) {
        return;
    }

    let release = release_named("83125b11");
    for (arguments, problem) in [
        ("saved/server.json --server ./server.sh --client ./client.sh", "value lost"),
        ("saved/disk.json --bin ./store.py --virtual --disk -- node", "value lost"),
        ("saved/command.json --server ./server.sh --client ./check.sh", "command failed"),
        ("saved/stall.json --bin ./store.py --virtual -- counter", "id not unique"),
    ] {
        let output = release.run(&format!("regress {arguments}"));
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.code() == Some(1) && report.contains(problem), "{arguments}: {output:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn saved_failures_of_a_system_fail_until_its_bugs_are_fixed() {
    if skip_without(&[TRACING]) {
        return;
    }

    let release = release_named("1bba223e");
    for (file, problem) in [("saved/log.json", "stale lock"), ("saved/check.json", "has left a file")] {
        let broken = release.run(&format!("regress {file} --system system"));
        let report = String::from_utf8_lossy(&broken.stdout);
        assert!(broken.status.code() == Some(1) && report.contains(problem), "{file}: {broken:?}");

        let fixed = release.run(&format!("run {file} --system system --env BUGS=no --json"));
        let report: serde_json::Value = serde_json::from_slice(&fixed.stdout).unwrap();
        assert_eq!(report["verdict"], "pass", "{file}: {report}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_saved_failure_of_a_web_service_still_fails() {
    if skip_without(&[TRACING, "python3"]) {
        return;
    }
    let output = release_named("2b6c9e14").run("regress saved/http.json --system system/http.toml");
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.code() == Some(1) && report.contains("listed"), "{output:?}");
}

/// Moves the only request of a saved failure behind its fault, and asserts that the first neighbour still
/// fails. That needs the anchor, and its step under the saved name.
#[track_caller]
fn assert_fault_follows_anchor(file: &str, request_time: &str, command: &str) {
    let release = release_named("e698f39e");
    let mut saved: serde_json::Value = serde_json::from_str(&release.read(file)).unwrap();
    saved["operations"][0]["at"] = request_time.into();
    std::fs::write(release.files.path().join("late.json"), saved.to_string()).unwrap();

    let report =
        CommandOutput::new(release.run(&format!("{command} late.json --neighbours 1 --json"))).json();
    assert!(report["verdict"] == "fail" && report["files"][0]["neighbours"] == 1, "{report}");
}

#[test]
fn a_saved_fault_of_rust_nodes_follows_its_anchor() {
    assert_fault_follows_anchor("saved/anchors.json", "150ms", "regress");
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_saved_fault_of_a_system_follows_its_anchor() {
    if skip_without(&[TRACING, "python3"]) {
        return;
    }
    assert_fault_follows_anchor("saved/system-anchors.json", "3ms", "regress --system system/http.toml");
}

#[test]
fn files_with_roles_varied_settings_and_rare_paths_keep_their_meaning() {
    let release = release_named("e698f39e");
    for (program, command, code, parts) in [
        ("bank", "regress saved/roles.json", 1, ["not linearizable", "Read via gateway1"]),
        ("bank", "run saved/named-roles.json", 0, ["PASS", "crash replica0, replica1"]),
        ("odd_nodes", "run saved/rare-paths.json", 0, ["cache.size=1", "evict (1 time)"]),
    ] {
        assert_says(&CommandOutput::new(release.run_program(&example(program), command)), code, &parts);
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_saved_failure_of_a_flow_still_fails() {
    if skip_without(&[TRACING, "python3"]) {
        return;
    }
    let command = "regress saved/flow.json --system system/login.toml --env MODE=forgets-deletes";
    let output = CommandOutput::new(release_named("e698f39e").run(command));
    assert_says(&output, 1, &["check: notes", "deleted"]);
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_known_failure_is_still_accepted() {
    let release = release_named("e698f39e");
    let merged = CommandOutput::new(release.run("merge known-hunt-1 known-hunt-2 --out known --json")).json();
    assert!(merged["verdict"] == "pass" && merged["known"][0]["runs"] == 4, "{merged}");

    if skip_without(&[TRACING]) {
        return;
    }

    let report =
        CommandOutput::new(release.run("test --system system/known.toml --nemesis wipe --json")).json();
    assert!(report["verdict"] == "pass" && report["known_runs"] == 1, "{report}");
}

#[test]
fn saved_failures_of_a_log_and_of_a_channel_still_fail() {
    let release = release_named("ce66251f");
    for (file, problem) in
        [("saved/replicated-log.json", "node lacks a commit"), ("saved/channel.json", "message out of order")]
    {
        let output = release.run_program(&example("odd_nodes"), &format!("regress {file}"));
        assert_says(&CommandOutput::new(output), 1, &[problem]);
    }
}

#[test]
fn saved_failures_still_depend_on_tolerates_and_on_their_late_messages() {
    let release = release_named("421ee4ee");
    for (file, key) in [("saved/tolerates.json", "tolerates"), ("saved/late-messages.json", "deviations")] {
        let mut saved: serde_json::Value = serde_json::from_str(&release.read(file)).unwrap();
        saved.as_object_mut().unwrap().remove(key).unwrap();
        std::fs::write(release.files.path().join("without.json"), saved.to_string()).unwrap();

        for (file, must_fail) in [(file, true), ("without.json", false)] {
            let output = release.run_program(&example("odd_nodes"), &format!("run {file} --json"));
            let report = CommandOutput::new(output).json();
            assert_eq!(report["verdict"] == "fail", must_fail, "{key}: {report}");
        }
    }
}

#[test]
fn merged_hunts_keep_their_walks_their_known_failures_and_a_thin_pass() {
    let release = release_named("ce66251f");
    let merge = |parts: &str, out: &str| {
        CommandOutput::new(release.run(&format!("merge {parts} --out {out} --json"))).json()
    };

    let walk = merge("walk-hunt", "walk");
    assert!(walk["reached"]["walks"] == 1 && walk["failures"][0]["strategy"] == "walks", "{walk}");

    let role = merge("known-role-hunt-1 known-role-hunt-2", "role");
    assert_eq!(role["known"][0]["role"], "db", "{role}");

    let requests = merge("known-requests-hunt-1 known-requests-hunt-2", "requests");
    assert_eq!(requests["known"][0]["requests"][0], "PUT /drafts/$ID", "{requests}");

    let thin = merge("thin-hunt-1 thin-hunt-2", "thin");
    assert!(thin["verdict"] == "pass" && thin["thin"] == true, "{thin}");
}

#[test]
fn merged_hunts_keep_what_they_have_forgiven() {
    let release = release_named("944dcee0");
    let count_lost_writes = |hunt: serde_json::Value| hunt["forgiven"]["lost_writes"].as_u64().unwrap();
    let shards = [1, 2].map(|shard| release.read(&format!("forgiven-hunt-{shard}/hunt.json")));
    let stored: u64 = shards.iter().map(|text| count_lost_writes(serde_json::from_str(text).unwrap())).sum();

    let merged = release.run("merge forgiven-hunt-1 forgiven-hunt-2 --out forgiven --json");
    assert_eq!(count_lost_writes(CommandOutput::new(merged).json()), stored);
}

#[test]
fn merged_hunts_keep_their_warnings_and_count_them_by_kind() {
    let release = release_named("87641aff");
    let list_warnings = |hunt: serde_json::Value| hunt["warnings"].as_array().unwrap().clone();
    let shards = [1, 2].map(|shard| release.read(&format!("warned-hunt-{shard}/hunt.json")));
    let stored: Vec<_> =
        shards.iter().flat_map(|text| list_warnings(serde_json::from_str(text).unwrap())).collect();

    let merged = release.run("merge warned-hunt-1 warned-hunt-2 --out warned --json");
    let merged = list_warnings(CommandOutput::new(merged).json());
    assert_eq!((stored.len(), merged.len()), (4, 2), "{stored:?}\n{merged:?}");
    for warning in &merged {
        let same_kind = stored.iter().filter(|stored| stored["kind"] == warning["kind"]);
        assert_eq!(warning["runs"], same_kind.map(|stored| stored["runs"].as_u64().unwrap()).sum::<u64>());
    }

    // A shard of today must give these warnings the same kinds.
    let today = release.run("hunt warned.json --nemesis pause --seeds 0..4 --json");
    let list_kinds = |warnings: &[serde_json::Value]| -> Vec<_> {
        warnings.iter().map(|warning| warning["kind"].clone()).collect()
    };
    assert_eq!(list_kinds(&list_warnings(CommandOutput::new(today).json())), list_kinds(&merged));
}

#[test]
#[ignore = "slow without the optimiser"]
fn traces_of_hosts_keep_their_names_and_their_packets() {
    let release = release_named("752e6404");
    for entry in release.files.path().join("hosts/traces").read_dir().unwrap() {
        let trace = format!("hosts/traces/{}", entry.unwrap().file_name().display());
        let run = |command: &str| CommandOutput::new(release.run(&format!("{command} {trace}")));
        assert_says(&run("replay"), 0, &["app0 -> db"]);
        assert_says(&run("view --out run.html"), 0, &["run.html"]);
        assert_says(&run("view --format pcapng --out run.pcapng"), 0, &[]);
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_known_failure_is_still_limited_to_its_role_and_its_requests() {
    if skip_without(&[TRACING, "python3"]) {
        return;
    }

    let release = release_named("ce66251f");
    for (file, fault, entry, other_entry) in [
        ("system/known-role.toml", "kill", r#"role = "db""#, r#"role = "cache""#),
        (
            "system/known-requests.toml",
            "crash",
            r#"requests = ["PUT /drafts/$ID"]"#,
            r#"requests = ["PUT /notes/$ID"]"#,
        ),
    ] {
        let command = format!("test --system {file} --nemesis {fault} --json");
        let accepted = CommandOutput::new(release.run(&command)).json();
        assert_eq!(accepted["known_runs"], 1, "{accepted}");

        let changed = release.read(file).replace(entry, other_entry);
        std::fs::write(release.files.path().join(file), changed).unwrap();
        let new = CommandOutput::new(release.run(&command)).json();
        assert_eq!(new["verdict"], "fail", "{new}");
    }
}

#[test]
fn served_nodes_start_with_the_data_that_a_release_has_stored() {
    let mut count = 0;
    for release in choose_releases() {
        for entry in release.files.path().join("served").read_dir().into_iter().flatten() {
            let folder = entry.unwrap().path();
            if !folder.is_dir() {
                continue;
            }

            let requests = std::fs::File::open(folder.with_extension("read.jsonl")).unwrap();
            let mut serve = fixed_command(support::program());
            serve.arg("serve").arg(folder.file_name().unwrap()).arg("--data").arg(&folder);
            let output = serve.stdin(requests).output().unwrap();

            let expected = std::fs::read(folder.with_extension("answers.jsonl")).unwrap();
            assert_eq!(
                parse_last_answer(&output.stdout),
                parse_last_answer(&expected),
                "{folder:?}: {output:?}"
            );
            count += 1;
        }
    }

    assert!(count >= 9, "{count} folders");
}

#[test]
fn shards_of_a_hunt_keep_their_runs_and_failures_when_they_are_merged() {
    let release = release_named("1bba223e");
    for (name, verdict) in [("hunt", "fail"), ("system-hunt", "fail"), ("passed-hunt", "pass")] {
        let count_runs = |shard: u32| {
            let stored = release.read(&format!("{name}-{shard}/hunt.json"));
            serde_json::from_str::<serde_json::Value>(&stored).unwrap()["runs"].as_u64().unwrap()
        };
        let runs = count_runs(1) + count_runs(2);
        let output = release.run(&format!("merge {name}-1 {name}-2 --out {name} --json"));
        let merged: serde_json::Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{name}: {output:?}"));
        assert!(merged["verdict"] == verdict && merged["runs"] == runs, "{name}: {merged}");

        let failures = merged["failures"].as_array().unwrap();
        assert_eq!(failures.is_empty(), verdict == "pass", "{name}: {merged}");
        for failure in failures {
            assert!(release.read(failure["file"].as_str().unwrap()).contains("\"faults\""), "{failure}");
        }
    }
}

#[test]
fn a_trace_of_format_1_is_shown_with_a_list_of_missing_data() {
    let release = release_named("c4fe1c9");
    let events = release.read("cut.jsonl").lines().count() - 1;
    let output = release.run("replay cut.jsonl");
    let told = String::from_utf8(output.stdout).unwrap();

    // Two faults begin and end in it, which is not in the transcript.
    assert!(told.contains(&format!("\n{} events of cut: gossip, 5 nodes, seed 3", events - 4)), "{told}");
    assert!(
        told.contains("2 faults not shown: traces of format 1 do not record what the faults were"),
        "{told}"
    );

    let table = String::from_utf8(release.run("view cut.jsonl --format csv").stdout).unwrap();
    assert!(table.lines().count() > 200, "{table}");
}

#[test]
fn a_sweep_of_an_earlier_engine_continues_with_its_stored_runs() {
    let release = release_named("c4fe1c9");
    let before = release.read("half/runs.jsonl.part");
    let output = release.run("sweep lossy.json --seeds 0..6 --shard 2/2 --out half --json");
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert!(stderr.contains("the 2 stored runs are from engine 1"), "{stderr}");
    assert_eq!(release.read("half/runs.engine-1.jsonl"), before);
    assert_eq!(release.read("half/runs.jsonl").lines().count(), 3);

    let manifest: BTreeMap<String, serde_json::Value> =
        serde_json::from_str(&release.read("half/manifest.json")).unwrap();
    assert_eq!((&manifest["format"], &manifest["engines"]), (&2.into(), &serde_json::json!([ENGINE])));
}

#[test]
fn a_new_engine_does_not_invalidate_built_in_scenarios() {
    let release = release_named("c4fe1c9");
    let sweep = "sweep quickstart --seeds 0..1 --out new";
    release.run(sweep);
    let mut manifest: serde_json::Value = serde_json::from_str(&release.read("new/manifest.json")).unwrap();
    manifest.as_object_mut().unwrap().remove("sum");
    manifest["scenario"]["expect"]["engine"] = 1.into();
    std::fs::write(release.files.path().join("new/manifest.json"), manifest.to_string()).unwrap();
    let stderr = String::from_utf8(release.run(sweep).stderr).unwrap();
    assert!(stderr.contains("all 1 runs are stored already") && !stderr.contains("has changed"), "{stderr}");
}

#[test]
fn shards_of_format_1_can_be_merged() {
    let release = release_named("c4fe1c9");
    let output = release.run("merge part-1 part-2 --out whole --json");
    let told: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&told["runs"], &told["engines"]), (&6.into(), &serde_json::json!([1])), "{told}");

    let figures = told["points"][0]["figures"].as_object().unwrap();
    assert!(
        figures["spread_to_100_ns"]["p50"].is_number() && !figures.contains_key("msgs_per_value"),
        "{told}"
    );

    assert!(release.read("whole/runs.jsonl").contains("\"spread_to_95_ns\":"));
}

#[test]
fn a_digest_of_another_engine_is_not_compared() {
    let release = release_named("4655519");
    let text = release.read("smallest.json");
    let of = |expect: &str| {
        let changed = text.replace("\"digest\": \"bedffc9992fe3b4d\"", expect);
        assert_ne!(changed, text);
        std::fs::write(release.files.path().join("changed.json"), changed).unwrap();
        let output = release.run("run changed.json --json");
        let told: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        let count = |key: &str| told[key].as_array().unwrap().len();
        assert_eq!(told["engine"], ENGINE, "{told}");
        (output.status.code(), told["as_expected"].as_bool().unwrap(), count("unmet"), count("notes"))
    };

    let earlier = ENGINE - 1;
    assert_eq!(of("\"digest\": \"0123456789abcdef\""), (Some(0), true, 0, 1), "it names no engine");
    assert_eq!(
        of(&format!("\"digest\": \"0123456789abcdef\", \"engine\": {earlier}")),
        (Some(0), true, 0, 1)
    );

    assert_eq!(
        of(&format!("\"digest\": \"0123456789abcdef\", \"engine\": {ENGINE}")),
        (Some(1), false, 1, 0)
    );
}
