//! Unusable folders and full disks are reported with advice, and completed runs are kept.

use support::{DEV_FULL, skip_without};

use super::{run, sweep, workspace};

#[test]
fn an_unwritable_folder_is_reported() {
    let workspace = workspace();
    for (folder, expected) in [
        ("small.json/kept", "small.json/kept"),
        ("small.json", "small.json"),
        #[cfg(target_os = "linux")]
        ("/proc/kept", "/proc/kept: cannot create this folder"),
        #[cfg(target_os = "linux")]
        ("/proc", "/proc/runs.jsonl.part: cannot write here; choose another --out DIR"),
    ] {
        let output = sweep(&workspace, &format!("--seeds 0..5 --out {folder}"));
        assert!(output.code == 74 && output.stderr.contains(expected), "{folder}: {output:?}");
    }
}

#[cfg(unix)]
#[test]
fn a_full_disk_keeps_completed_runs() {
    let workspace = workspace();
    let words = "sweep small.json --seeds 0..100 --out";
    let full = workspace.shell(&format!("trap '' XFSZ; ulimit -f 50; exec \"$RUMORMILL\" {words} kept"));
    let expected = "kept/runs.jsonl.part: cannot write the run of seed ";
    assert!(full.code == 74 && full.stderr.contains(expected), "{full:?}");

    let kept = workspace.read("kept/runs.jsonl.part");
    assert!(kept.ends_with('\n'), "no line is left half");
    let count = kept.lines().count();
    assert!(full.stderr.contains(&format!(
        "({count} runs are saved; free some disk space, and repeat the command to continue"
    )));

    let output = run(&workspace, &format!("{words} kept"));
    assert!(
        output.stderr.contains(&format!("kept: {count} of 100 runs are stored; continuing")),
        "{output:?}"
    );

    run(&workspace, &format!("{words} other"));
    assert_eq!(workspace.read("kept/runs.jsonl"), workspace.read("other/runs.jsonl"));
}

#[test]
fn an_export_to_a_full_disk_is_reported() {
    if skip_without(&[DEV_FULL]) {
        return;
    }
    let workspace = workspace();
    for option in ["--export-json", "--export-csv", "--export-markdown"] {
        let output = sweep(&workspace, &format!("--seeds 0..3 {option} /dev/full"));
        let expected = format!("/dev/full: cannot be written; choose another {option} FILE: ");
        assert!(output.code == 74 && output.stderr.contains(&expected), "{output:?}");
    }
}

#[test]
fn another_sweep_in_the_same_folder_is_refused_with_the_difference() {
    let workspace = workspace();
    let begun = "--seeds 0..10 --vary network.loss=0,0.1 --out kept";
    let first = sweep(&workspace, begun);
    let bytes = workspace.read("kept/runs.jsonl");

    for (words, expected) in [
        ("--seeds 0..11 --vary network.loss=0,0.1", "seeds: 0..10 there, 0..11 here"),
        (
            "--seeds 0..10 --vary network.loss=0,0.2",
            "vary: network.loss=0,0.1 there, network.loss=0,0.2 here",
        ),
        ("--seeds 0..10", "vary: network.loss=0,0.1 there, nothing here"),
        ("--seeds 0..10 --vary network.loss=0,0.1 --set nodes=6", "nodes: 5 there, 6 here"),
        (
            "--seeds 0..10 --vary network.loss=0,0.1 --set protocol.gossip.fanout=3",
            "protocol.gossip.fanout: 4 there, 3 here",
        ),
        (
            "--seeds 0..10 --vary network.loss=0,0.1 --set expect.msgs_per_op=<9",
            "expect: not given there, {\"msgs_per_op\":\"<9\"} here",
        ),
        ("--seeds 0..10 --vary network.loss=0,0.1 --shard 1/2", "shard: the whole sweep there, 1/2 here"),
    ] {
        let output = sweep(&workspace, &format!("{words} --out kept"));
        assert!(output.code == 64 && output.stderr.contains(expected), "{words}: {output:?}");
        assert!(output.stderr.contains("kept: this folder holds another sweep"), "{output:?}");
        assert!(output.stderr.contains("choose another --out DIR"), "{output:?}");
    }

    // Options that do not affect runs may differ.
    let same = "--set name=other --set seed=9 --set expect.verdict=fail --jobs 1";
    assert_eq!(sweep(&workspace, &format!("{begun} {same}")).code, first.code);
    assert_eq!(workspace.read("kept/runs.jsonl"), bytes);
}

#[test]
fn a_folder_with_other_files_is_not_changed() {
    let workspace = workspace();
    std::fs::create_dir(workspace.path("other")).unwrap();
    workspace.write("other/manifest.json", "{ \"name\": \"a web page\" }");
    let output = sweep(&workspace, "--seeds 0..5 --out other");
    assert!(
        output.code == 74
            && output.stderr.contains("other/manifest.json:1:1: this is not the manifest of a sweep"),
        "{output:?}"
    );

    std::fs::create_dir(workspace.path("runs")).unwrap();
    workspace.write("runs/runs.jsonl", "{}");
    let output = sweep(&workspace, "--seeds 0..5 --out runs");
    assert!(
        output.code == 64 && output.stderr.contains("runs: this folder has runs but no manifest.json"),
        "{output:?}"
    );

    assert!(!workspace.path("other/runs.jsonl.part").exists());
    workspace.write("other/manifest.json", "{ \"format\": 3 }");
    let output = sweep(&workspace, "--seeds 0..5 --out other");
    assert!(
        output
            .stderr
            .contains("other/manifest.json:1:3: format: this program reads the formats 1 to 2, not 3"),
        "{output:?}"
    );
}

/// Returns the line with the first digit of its first figure changed.
fn change_a_digit(line: &str) -> String {
    let figures = line.find("\"figures\"").unwrap();
    let at = figures + line[figures..].find(|c: char| c.is_ascii_digit()).unwrap();
    let digit = (line.as_bytes()[at] - b'0' + 1) % 10;
    format!("{}{digit}{}", &line[..at], &line[at + 1..])
}

#[test]
fn runs_after_a_damaged_line_are_repeated() {
    let workspace = workspace();
    let whole = sweep(&workspace, "--seeds 0..20 --out kept");
    let runs = workspace.read("kept/runs.jsonl");
    let damaged = runs.lines().take(15).enumerate();
    let damaged =
        damaged.map(|(at, line)| if at == 4 { change_a_digit(line) } else { line.to_owned() } + "\n");
    workspace.write("kept/runs.jsonl.part", damaged.collect::<String>());
    std::fs::remove_file(workspace.path("kept/runs.jsonl")).unwrap();

    let output = sweep(&workspace, "--seeds 0..20 --out kept");
    let expected = "kept: run 5 is damaged; it is repeated, and so are the 10 complete runs after it\nkept: 4 of 20 runs are stored";
    assert!(output.stderr.starts_with(expected), "{output:?}");
    assert_eq!((output.stdout, workspace.read("kept/runs.jsonl")), (whole.stdout, runs));
}

#[test]
fn a_changed_complete_file_is_refused() {
    let workspace = workspace();
    sweep(&workspace, "--seeds 0..5 --vary network.loss=0,0.1 --out kept");
    let runs = workspace.read("kept/runs.jsonl");
    for (changed, expected) in [
        (
            runs.replacen("{\"seed\":3", "{\"seed\":4", 1),
            "kept/runs.jsonl:4: this line is not the run of seed 3 with network.loss=0, or it was changed or damaged;",
        ),
        (
            runs.lines()
                .map(|line| line.to_owned() + "\n")
                .enumerate()
                .map(|(at, line)| match at {
                    3 => change_a_digit(&line),
                    _ => line,
                })
                .collect(),
            "kept/runs.jsonl:4: this line is not the run of seed 3 with network.loss=0, or it was changed or damaged;",
        ),
        (
            runs.lines().take(7).collect::<Vec<_>>().join("\n"),
            "kept/runs.jsonl:8: this line is not the run of seed 2 with network.loss=0.1, or it was changed or damaged;",
        ),
        (format!("{runs}{{}}\n"), "kept/runs.jsonl:11: this line is not the run of any seed"),
    ] {
        workspace.write("kept/runs.jsonl", changed);
        for words in
            ["sweep small.json --seeds 0..5 --vary network.loss=0,0.1 --out kept", "merge kept --out merged"]
        {
            let output = run(&workspace, words);
            assert!(output.code == 74 && output.stderr.contains(expected), "{words}: {output:?}");
        }

        std::fs::remove_dir_all(workspace.path("merged")).unwrap();
    }
}
