//! Stalls of threads find races in traced programs, and blame no program that has none.

use support::{CommandOutput, TRACING, Workspace, root, skip_without};

const TEST: &str = "\"$RUMORMILL\" test -w unique-ids --virtual --bin ./counter --node-count 1 --concurrency 4 --rate 100 --time-limit 0.5";

/// Returns a folder with the compiled fixture, or `None` if the test must be skipped.
fn with_counter() -> Option<Workspace> {
    if skip_without(&["cc", TRACING]) {
        return None;
    }
    let workspace = Workspace::new();
    let source = root().join("tests/fixtures/shared_counter.c");
    let compiled = workspace.shell(&format!("cc -Wall -Werror -pthread -o counter \"{}\"", source.display()));
    assert_eq!(compiled.code, 0, "{compiled:?}");
    Some(workspace)
}

fn test(workspace: &Workspace, options: &str) -> CommandOutput {
    workspace.shell(&format!("{TEST} {options}"))
}

#[test]
fn a_lost_update_is_found_shown_shrunk_and_repeated() {
    let Some(workspace) = with_counter() else { return };
    assert_eq!(test(&workspace, "--seeds 0..5").code, 0, "without stalls no requests overlap");

    let failure = test(&workspace, "--nemesis stall --seeds 0..20 --shrink");
    assert_eq!(failure.code, 1, "{failure:?}");
    assert!(failure.contains("stalls for") && failure.contains("before write"), "{}", failure.stdout);

    let files = std::fs::read_dir(workspace.path("failures")).unwrap().map(|entry| entry.unwrap().path());
    let smallest = files.min_by_key(|path| path.metadata().unwrap().len()).unwrap();
    let scenario: serde_json::Value = serde_json::from_slice(&std::fs::read(&smallest).unwrap()).unwrap();
    let lengths = ["operations", "faults"].map(|key| scenario[key].as_array().unwrap().len());
    assert_eq!(lengths, [2, 1], "{scenario}");

    let run = format!("\"$RUMORMILL\" run \"{}\" --bin ./counter --virtual", smallest.display());
    let rerun = workspace.shell(&format!("{run} --trace run.jsonl"));
    assert!(rerun.contains("stalls for"), "{rerun:?}");
    let compared = workspace.shell(&format!("{run} --check-determinism"));
    assert!(compared.code == 1 && !failure.contains("not repeatable"), "{compared:?}");

    let stored = workspace.run(["replay", "run.jsonl"]);
    assert!(stored.contains("before write"), "{stored:?}");
}

#[test]
fn with_a_lock_all_seeds_pass_even_if_answers_are_late() {
    let Some(workspace) = with_counter() else { return };
    let output = test(&workspace, "--nemesis stall --seeds 0..50 -- lock");
    assert_eq!(output.code, 0, "{output:?}");

    let late = test(&workspace, "--nemesis stall --timeout 1ms --trace run.jsonl -- lock");
    assert!(late.code == 0 && workspace.read("run.jsonl").contains("\"late\""), "{late:?}");
}

#[test]
fn a_run_with_stalls_repeats_and_has_further_stops_only_during_the_fault() {
    let Some(workspace) = with_counter() else { return };
    let run = |lasts: Option<&str>| {
        let fault =
            |lasts| format!(r#"{{"at":"0s","for":"{lasts}","fault":{{"stall":{{"nodes":["n0"]}}}}}}"#);
        let faults = lasts.map_or(String::new(), fault);
        let output = test(&workspace, &format!("--set 'faults=[{faults}]' --json --count-stops -- lock"));
        let counts: serde_json::Value = serde_json::from_str(output.stderr.lines().last().unwrap()).unwrap();
        (counts["stops"].as_f64().unwrap(), output.json()["digest"].clone())
    };

    let [none, short, long, again] = [None, Some("1us"), Some("1s"), Some("1s")].map(run);
    assert!(short.0 < 1.1 * none.0 && long.0 > 1.5 * none.0, "{none:?}, {short:?}, {long:?}");
    assert_eq!(long.1, again.1);
}

#[test]
fn a_kill_hits_a_thread_that_is_about_to_write() {
    let Some(workspace) = with_counter() else { return };
    let output = test(&workspace, "--nemesis kill-in-stall --seeds 0..5 --shrink -- lock");
    assert_eq!(output.code, 1, "the counter is only in memory: {output:?}");
    assert!(output.contains("n0 is killed during a stall"), "{}", output.stdout);
}

#[test]
fn a_process_waits_in_virtual_time_for_a_lock_whose_holder_stalls() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let client = root().join("tests/fixtures/regress/file_set.py");
    let stall = r#"{"at":"0s","for":"1s","fault":{"stall":{"nodes":["n0"],"one_in":2,"longest":"20ms"}}}"#;
    let command = format!(
        "\"$RUMORMILL\" test -w g-set --concurrency 2 --rate 20 --time-limit 1 --settle 0 --set 'faults=[{stall}]' \
         --client 'python3 -S -B \"{}\"' --json",
        client.display()
    );
    let [first, second] = [(); 2].map(|()| Workspace::new().shell(&command));
    assert_eq!(first.code, 0, "{first:?}");
    assert_eq!(first.json()["digest"], second.json()["digest"]);
}

#[test]
fn nodes_that_are_not_traced_cannot_stall() {
    for (options, advice) in [("", "use --bin PROGRAM --virtual"), ("--bin /bin/cat", "add --virtual")] {
        let output =
            Workspace::new().shell(&format!("\"$RUMORMILL\" test -w echo --nemesis stall {options}"));
        assert!(output.code == 65 && output.stderr.contains(advice), "{output:?}");
    }
}
