//! Rules for the source that a test can check: no leftovers, the size of files, generated files in sync. `xtask/tests/source/` checks
//! the layers and the public interface.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use expect_test::expect_file;
use rumormill::protocol::{all, schema};

use crate::support::root;

pub(crate) fn sources(folder: &str) -> BTreeMap<String, String> {
    fn walk(folder: &Path, found: &mut Vec<PathBuf>) {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            match path.is_dir() {
                true if path.ends_with("target") || path.ends_with("__pycache__") => {}
                true => walk(&path, found),
                false => found.push(path),
            }
        }
    }
    let mut found = Vec::new();
    walk(&root().join(folder), &mut found);
    let read = |path: PathBuf| {
        let name = path.strip_prefix(root()).unwrap().to_string_lossy().replace('\\', "/");
        (name, std::fs::read_to_string(&path).unwrap())
    };
    found.into_iter().map(read).collect()
}

/// Returns the sources of the library: those of the package for users, and those of `core`, `linux` and `node`.
pub(crate) fn library() -> BTreeMap<String, String> {
    [sources("src"), sources("core/src"), sources("linux/src"), sources("node/src")]
        .into_iter()
        .flatten()
        .collect()
}

/// Returns the path of a file of the library within its package.
fn module_path(file: &str) -> &str {
    ["src/", "core/src/", "node/src/"].iter().find_map(|folder| file.strip_prefix(folder)).unwrap_or(file)
}

/// Returns whether a file only contains tests of another file.
pub(crate) fn is_tests(file: &str) -> bool {
    file.ends_with("/tests.rs") || file.contains("/tests/")
}

/// Returns the part of a file before its own tests.
pub(crate) fn before_tests(text: &str) -> &str {
    text.split("\n#[cfg(test)]").next().unwrap()
}

/// All files that the pages name exist.
#[test]
fn files_named_in_the_pages_exist() {
    for page in ["ARCHITECTURE.md", "README.md", "docs/changing.md", "docs/guides/your-own-node.md"] {
        let text = std::fs::read_to_string(root().join(page)).unwrap();
        let quoted = text.split('`').skip(1).step_by(2);
        let paths = quoted.filter(|it| {
            [
                "src/",
                "core/src/",
                "linux/src/",
                "node/src/",
                "tests/it/",
                "tests/long/",
                "docs/",
                "scenarios/",
                "examples/",
            ]
            .iter()
            .any(|top| it.starts_with(top))
        });
        for path in paths.filter(|path| !path.contains("NAME") && !path.contains('*') && !path.contains(' '))
        {
            assert!(
                root().join(path).exists() || root().join("template").join(path).exists(),
                "{page} names {path}"
            );
        }
    }
}

#[test]
fn the_simulator_does_not_use_json_or_protocols() {
    for (file, text) in library().into_iter().filter(|(file, _)| !is_tests(file)) {
        let (file, text) = (module_path(&file), before_tests(&text));
        let interface = ["mod", "context", "effect", "error", "host", "input"];
        if file.starts_with("sim") || interface.iter().any(|name| file == format!("node/{name}.rs")) {
            assert!(!text.contains("serde_json") && !text.contains("crate::protocol"), "{file}");
        }
    }
}

#[test]
fn there_are_no_leftovers() {
    for folder in ["src", "core/src", "linux/src", "node", "tests", "benches", "examples"] {
        for (file, text) in sources(folder) {
            if file == "tests/it/tidy.rs" {
                continue;
            }
            for word in
                ["todo!(", "unimplemented!(", "dbg!(", "TODO", "FIXME", "XXX", "#[ignore", "allow(dead_code"]
            {
                assert!(!text.contains(word), "{file} holds {word}");
            }
            if file.ends_with(".rs") {
                assert!(text.starts_with("//!"), "{file} does not say what it is");
            }
        }
    }
}

#[test]
fn the_schema_matches_the_registry() {
    let now = serde_json::to_string_pretty(&schema(&all())).unwrap() + "\n";
    expect_file![root().join("scenario.schema.json")].assert_eq(&now);
}

#[test]
fn the_glossary_matches_the_registry() {
    let now = rumormill::protocol::glossary::glossary(&all());
    expect_file![root().join("docs/reference/glossary.md")].assert_eq(&now);
    assert!(!now.contains("|  |\n"), "everything has its sentence: {now}");
}

#[test]
fn no_payload_field_has_a_name_of_the_envelope() {
    for (file, text) in library() {
        if !module_path(&file).starts_with("protocol/") && !module_path(&file).starts_with("workload/") {
            continue;
        }
        for word in ["type", "msg_id", "in_reply_to"] {
            assert!(
                !before_tests(&text).contains(&format!("rename = \"{word}\"")),
                "{file}: a field is called {word}"
            );
            assert!(
                !before_tests(&text).lines().any(|line| line.trim().starts_with(&format!("{word}:"))),
                "{file}: {word}"
            );
        }
    }
}
