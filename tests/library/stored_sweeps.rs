//! Stored sweeps in states that only the library can make. `tests/suites/sweep.rs` has the other tests.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use rumormill_cli::sweep::checksum::with_checksum;
use rumormill_cli::sweep::merge::{Merged, merge, read_parts};
use rumormill_cli::sweep::run_line::RunLine;
use support::{CommandOutput, Workspace};

const SMALL: &str = include_str!("../fixtures/small_sweep.json");

fn sweep(workspace: &Workspace, words: &str) -> CommandOutput {
    workspace.run(["sweep", "small.json"].into_iter().chain(words.split(' ')))
}

#[test]
fn another_build_does_not_continue_a_sweep() {
    let workspace = Workspace::with("small.json", SMALL);
    sweep(&workspace, "--seeds 0..5 --out kept");
    let runs = workspace.read("kept/runs.jsonl");
    let last = runs.lines().nth(3).unwrap();
    let digest = &last[last.find("\"digest\":\"").unwrap() + 10..][..16];

    // Another build would have written this line.
    let (fields, _) = last.rsplit_once(",\"sum\"").unwrap();
    let other = with_checksum(&(fields.replace(digest, "0123456789abcdef") + "}"));
    let part = runs.lines().take(3).map(|line| line.to_owned() + "\n").collect::<String>() + &other;
    std::fs::remove_file(workspace.path("kept/runs.jsonl")).unwrap();
    workspace.write("kept/runs.jsonl.part", part);

    let output = sweep(&workspace, "--seeds 0..5 --out kept");
    let expected = format!(
        "kept: seed 3 has another result than the stored run (stored digest 0123456789abcdef, new digest {digest}): \
         the program has changed; start again with another --out DIR"
    );
    assert!(output.code == 74 && output.stderr.contains(&expected), "{output:?}");
}

#[test]
fn an_interrupted_merge_continues() {
    let workspace = Workspace::with("small.json", SMALL);
    sweep(&workspace, "--seeds 10..35 --out whole");
    for shard in 1..=4 {
        sweep(&workspace, &format!("--seeds 10..35 --shard {shard}/4 --out part-{shard}"));
    }

    let folders: Vec<PathBuf> = (1..=4).map(|shard| workspace.path(&format!("part-{shard}"))).collect();
    let (manifest, parts) = read_parts(&folders).unwrap();
    let stop = AtomicBool::new(false);
    let mut seen = 0;
    let see = |_: usize, _: &RunLine| {
        seen += 1;
        stop.store(seen == 7, Ordering::Relaxed);
    };
    let merged = merge(&manifest, &parts, &manifest.points().unwrap(), &workspace.path("merged"), &stop, see);
    assert_eq!(merged.unwrap(), Merged::Stopped(7));
    workspace.run("merge part-1 part-2 part-3 part-4 --out merged".split(' '));
    assert_eq!(workspace.read("merged/runs.jsonl"), workspace.read("whole/runs.jsonl"));
}
