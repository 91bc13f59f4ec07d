//! Merged shards equal the whole sweep in any order. Shards of different sweeps are refused.

use support::{Workspace, skip_without};

use super::{run, sweep, workspace};

/// Creates a workspace with a sweep of the small scenario, complete and in four shards.
fn sharded(options: &str) -> Workspace {
    let workspace = workspace();
    sweep(&workspace, &format!("--seeds 10..35 {options} --out whole"));
    for shard in 1..=4 {
        let output =
            sweep(&workspace, &format!("--seeds 10..35 {options} --shard {shard}/4 --out part-{shard}"));
        assert!(output.row("seeds").contains(&format!(", shard {shard}/4 of 10..35")), "{output:?}");
    }
    workspace
}

#[test]
fn merged_shards_equal_the_whole_sweep() {
    for options in ["", "--vary protocol.gossip.fanout=1..=3 --vary network.loss=0,0.5"] {
        let workspace = sharded(options);
        let alone = run(&workspace, "merge whole --out alone -v");
        for (at, order) in ["1 2 3 4", "4 3 2 1", "2 4 1 3"].iter().enumerate() {
            let parts: String = order.split(' ').map(|shard| format!("part-{shard} ")).collect();
            let output = run(&workspace, &format!("merge {parts} --out merged-{at} -v"));
            assert_eq!((output.code, &output.stdout), (1, &alone.stdout), "{output:?}");
            for file in ["runs.jsonl", "manifest.json"] {
                let merged = workspace.read(&format!("merged-{at}/{file}"));
                assert_eq!(merged, workspace.read(&format!("whole/{file}")));
                assert_eq!(merged, workspace.read(&format!("alone/{file}")));
            }
        }

        let unsharded = sweep(&workspace, &format!("--seeds 10..35 {options}"));
        assert_eq!(unsharded.stdout, alone.stdout, "the same summary");
    }
}

#[test]
fn a_truncated_merge_continues_and_a_complete_one_is_kept() {
    let workspace = sharded("");
    let merge = "merge part-1 part-2 part-3 part-4 --out merged --fail-exit 0";
    let output = run(&workspace, merge);
    let bytes = workspace.read("merged/runs.jsonl");
    std::fs::remove_file(workspace.path("merged/runs.jsonl")).unwrap();
    workspace.write("merged/runs.jsonl.part", &bytes[..bytes.len() / 2]);

    for _ in 0..2 {
        let again = run(&workspace, merge);
        assert_eq!(
            (again.code, &again.stdout, workspace.read("merged/runs.jsonl")),
            (0, &output.stdout, bytes.clone())
        );
    }
}

#[test]
fn shards_of_different_sweeps_are_refused() {
    let workspace = sharded("");
    let small = |words: &str| sweep(&workspace, words);
    small("--seeds 10..35 --shard 2/4 --set nodes=6 --out other-nodes");
    small("--seeds 10..36 --shard 2/4 --out other-seeds");
    small("--seeds 10..35 --shard 2/4 --vary network.loss=0,1 --out other-vary");
    small("--seeds 10..35 --shard 2/3 --out of-three");
    small("--seeds 10..35 --shard 2/4 --out half-done");
    std::fs::rename(workspace.path("half-done/runs.jsonl"), workspace.path("half-done/runs.jsonl.part"))
        .unwrap();
    small("--seeds 10..35 --shard 2/4 --out other-program");

    let manifest = workspace.read("other-program/manifest.json");
    let mut manifest: serde_json::Value = serde_json::from_str(&manifest).unwrap();
    manifest.as_object_mut().unwrap().remove("sum");
    manifest["protocol"] = "./node.py".into();
    manifest["id"] = "another".into();
    workspace.write("other-program/manifest.json", manifest.to_string());
    std::fs::create_dir(workspace.path("empty")).unwrap();

    for (parts, expected) in [
        (
            "part-1 part-3 part-4",
            "some runs are missing\n  the seeds 16..22 are in none of the folders\n  \
             run the commands of these shards again: 2 of 4 (in Slurm: --array=2); interrupted shards continue where they stopped",
        ),
        (
            "part-2 part-3",
            "the seeds 10..16 are in none of the folders\n  the seeds 28..35 are in none of the folders",
        ),
        (
            "part-1 of-three part-4",
            "the seeds 26..28 are in none of the folders\n  also give the folders that hold these seeds",
        ),
        ("part-1 part-2 part-2 part-3 part-4", "part-2 and part-2 both hold the seeds 16..22"),
        ("part-1 part-2 of-three part-3 part-4", "part-2 and of-three both hold the seeds 18..22"),
        ("whole part-2", "whole and part-2 both hold the seeds 16..22"),
        ("part-1 other-nodes part-3 part-4", "nodes: 5 there, 6 here"),
        ("part-1 other-seeds part-3 part-4", "seeds: 10..35 there, 10..36 here"),
        ("part-1 other-vary part-3 part-4", "vary: nothing there, network.loss=0,1 here"),
        ("part-1 other-program part-3 part-4", "protocol: gossip there, ./node.py here"),
        (
            "part-1 half-done part-3",
            "  half-done is not complete\n  the seeds 28..35 are in none of the folders\n  \
             run the commands of these shards again: 2,4 of 4 (in Slurm: --array=2,4); interrupted shards continue where they stopped\n",
        ),
        ("part-1 empty part-3 part-4", "empty: there is no manifest.json here"),
        ("part-1 nowhere part-3 part-4", "nowhere: there is no manifest.json here"),
    ] {
        let output = run(&workspace, &format!("merge {parts} --out merged"));
        assert!(output.code == 64 && output.stderr.contains(expected), "{parts}: {output:?}");
        if expected.contains("there, ") {
            assert!(output.stderr.contains("are not parts of the same sweep"), "{output:?}");
        }
        assert!(!workspace.path("merged").exists(), "{parts}");
    }

    let output = run(&workspace, "merge part-1 part-2 part-3 part-4 --out part-1");
    assert!(
        output.code == 64 && output.stderr.contains("shard: 1/4 there, the whole sweep here"),
        "{output:?}"
    );

    assert_eq!(run(&workspace, "merge --out merged").code, 64);
}

#[cfg(unix)]
#[test]
fn a_resubmitted_slurm_task_keeps_its_shard() {
    if skip_without(&["bash"]) {
        return;
    }

    let workspace = workspace();
    let contrib = support::root().join("examples/contrib");
    let task = format!(
        "PATH=$(dirname \"$RUMORMILL\"):$PATH SHARDS=4 SCENARIO=small.json SEEDS=10..35 VARY=network.loss=0,0.5 SWEEP=. \
         SLURM_ARRAY_TASK_ID=3 SLURM_ARRAY_TASK_COUNT=1 bash '{}/sweep.sbatch'",
        contrib.display()
    );
    let output = workspace.shell(&task);
    assert!(output.code == 0 && output.contains("shard 3/4: 22..28"), "{output:?}");
    assert_eq!(workspace.read("part-3/runs.jsonl").lines().count(), 12);

    for script in ["slurm.sh", "parallel.sh"] {
        let output = workspace.shell(&format!("bash -n '{}/{script}'", contrib.display()));
        assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{script}");
    }
}
