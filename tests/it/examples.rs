//! `new`: the files that a user without the repository needs for the manual, and for a crate of their own.

#[cfg(unix)]
use std::os::unix::fs::PermissionsExt as _;

use support::{Workspace, root, skip_without};

/// Files of the manual that build or measure rumormill itself, or belong to a crate that depends on it.
const NEED_THE_REPOSITORY: [&str; 2] =
    ["examples/contrib/architectures.sh", "examples/libraries/raftbare/storm.json"];

#[cfg(unix)]
#[test]
fn the_examples_include_every_file_that_the_manual_uses() {
    let workspace = Workspace::new();
    let output = workspace.run(["new", "--examples", "demo"]);
    assert!(output.code == 0 && output.contains("  cd demo\n"), "{output:?}");

    let mut count = 0;
    for page in support::manual::manual_pages() {
        if page.starts_with("docs/measurements/") {
            continue;
        }

        let text = std::fs::read_to_string(root().join(&page)).unwrap();
        let is_example = |word: &&str| {
            ["examples/", "scenarios/"].iter().any(|folder| word.starts_with(folder))
                && !word.starts_with("examples/template/")
                && root().join(word).is_file()
                && !word.ends_with(".rs")
                && !NEED_THE_REPOSITORY.contains(word)
        };

        for file in text
            .split([' ', '\n', '`', '\'', '"', '='])
            .map(|word| word.trim_start_matches("./"))
            .filter(is_example)
        {
            let [original, copy] = [root(), workspace.path("demo")].map(|folder| {
                let path = folder.join(file);
                let is_executable = path.metadata().is_ok_and(|it| it.permissions().mode() & 0o100 != 0);
                (std::fs::read_to_string(path).ok(), is_executable)
            });
            assert!(original == copy, "{page:?} uses {file}: add it to FILES in examples/src/lib.rs");
            count += 1;
        }
    }

    assert!(count > 10, "{count} files");
}

#[test]
fn the_examples_never_overwrite_a_folder() {
    let workspace = Workspace::new();
    assert_eq!(workspace.run(["new", "--examples", "demo"]).code, 0);
    workspace.write("demo/examples/raft.py", "edited");
    let output = workspace.run(["new", "--examples", "demo"]);
    assert!(output.code == 74 && output.stderr.contains("exists already"), "{output:?}");
    assert_eq!(workspace.read("demo/examples/raft.py"), "edited");
}

#[cfg(unix)]
#[test]
fn a_new_crate_is_formatted_whatever_its_name() {
    if skip_without(&["rustfmt"]) {
        return;
    }
    for (name, example) in [("my-node", "gossip"), ("zz-a-store-with-a-rather-long-name-2", "consensus")] {
        let workspace = Workspace::new();
        assert_eq!(workspace.run(["new", "--crate", name, "--example", example]).code, 0);
        let output =
            workspace.shell(&format!("cd {name} && rustfmt --edition 2024 --check src/*.rs tests/*.rs"));
        assert_eq!(output.code, 0, "{output:?}");
    }
}
