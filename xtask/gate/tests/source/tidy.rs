//! Rules for the text of the source: no leftovers, and no words in the wrong layer.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use proc_macro2::{TokenStream, TokenTree};

use crate::{list_crate_roots, root};

/// Maximum width of a comment, in columns. It is that of the code.
const MAX_WIDTH: usize = 110;

/// The folders with the code of the product, its tests and its examples.
const SOURCE_FOLDERS: [&str; 6] = ["benches", "crates", "examples", "scenarios", "src", "tests"];

/// Returns the paths of the files in a folder of the repository, and in its subfolders.
pub(crate) fn list_files(folder: &str) -> Vec<String> {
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
    found.iter().map(|path| path.strip_prefix(root()).unwrap().display().to_string()).collect()
}

/// Returns the paths of all Rust files, except those of released versions, which never change.
pub(crate) fn list_rust_files() -> Vec<String> {
    let files = SOURCE_FOLDERS.into_iter().chain(["xtask"]).flat_map(list_files);
    files.filter(|file| file.ends_with(".rs") && !file.starts_with("tests/released/")).collect()
}

/// Returns the text of each file in a folder, by its path.
pub(crate) fn sources(folder: &str) -> BTreeMap<String, String> {
    list_files(folder).into_iter().map(|file| (file.clone(), crate::read(&file).unwrap())).collect()
}

/// Returns the sources of the root package, and of the published ones below `crates/`.
pub(crate) fn library() -> BTreeMap<String, String> {
    list_crate_roots().iter().flat_map(|root| sources(root.trim_end_matches("/lib.rs"))).collect()
}

/// Returns whether a file only contains tests of another file.
pub(crate) fn is_tests(file: &str) -> bool {
    file.ends_with("/tests.rs") || file.contains("/tests/")
}

/// Returns the part of a file before its own tests.
pub(crate) fn before_tests(text: &str) -> &str {
    text.split("\n#[cfg(test)]").next().unwrap()
}

#[test]
fn the_simulator_does_not_use_json_or_protocols() {
    for (file, text) in library().into_iter().filter(|(file, _)| !is_tests(file)) {
        let text = before_tests(&text);
        let interface = ["", "/context", "/effect", "/error", "/host", "/input"];
        let is_interface = interface.iter().any(|name| file == format!("crates/node/src/node{name}.rs"));
        if is_interface || file.starts_with("crates/engine/src/sim") {
            assert!(!text.contains("serde_json") && !text.contains("crate::protocol"), "{file}");
        }
    }
}

#[test]
fn there_are_no_leftovers() {
    for folder in SOURCE_FOLDERS {
        for (file, text) in sources(folder) {
            // Several test programs share this module, and each uses a part of it.
            if file == "crates/tokio/tests/emulator/mod.rs" {
                continue;
            }

            for word in [
                "todo!(",
                "unimplemented!(",
                "dbg!(",
                "TODO",
                "FIXME",
                "XXX:",
                "#[ignore]",
                "allow(dead_code",
            ] {
                assert!(!text.contains(word), "{file} holds {word}");
            }

            // The code of a tutorial is exactly that of its page.
            if file.ends_with(".rs") && !file.contains("/tutorial/") {
                assert!(text.starts_with("//!"), "{file} does not say what it is");
            }
        }
    }
}

#[test]
fn no_payload_field_has_a_name_of_the_envelope() {
    for (file, text) in library() {
        if !["/protocol/", "/protocols/", "/workload/"].iter().any(|folder| file.contains(folder)) {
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

/// Returns the literals in code that have several lines.
fn list_long_literals(code: TokenStream) -> Vec<String> {
    let mut literals = Vec::new();
    for token in code {
        match token {
            TokenTree::Group(group) => literals.extend(list_long_literals(group.stream())),
            TokenTree::Literal(literal) => literals.push(literal.to_string()),
            TokenTree::Ident(_) | TokenTree::Punct(_) => {}
        }
    }

    literals.retain(|literal| literal.contains('\n'));
    literals
}

/// Returns whether a line of a comment has a space at which it could end. Tables, headings, indented code,
/// definitions of links, aligned columns and code spans stay on one line.
fn can_be_wrapped(text: &str) -> bool {
    let prose = text.trim().split('`').step_by(2).collect::<Vec<_>>().join("x");
    let is_link = prose.starts_with('[') && prose.contains("]: ");
    let is_verbatim = prose.starts_with(['|', '#']) || text.starts_with("     ") || prose.contains("  ");
    !is_link && !is_verbatim && prose.trim_start_matches(['-', '*', ' ']).contains(' ')
}

/// Returns the lines of comments that are too wide, outside blocks of code.
fn list_wide_comments(source: &str) -> Vec<&str> {
    let mut wide = Vec::new();
    let mut is_in_block = false;
    for line in source.lines() {
        let Some(text) = line.trim_start().strip_prefix("//") else {
            is_in_block = false;
            continue;
        };

        let text = text.trim_start_matches(['/', '!']);
        if text.trim_start().starts_with("```") {
            is_in_block = !is_in_block;
        } else if !is_in_block && line.chars().count() > MAX_WIDTH && can_be_wrapped(text) {
            wide.push(line);
        }
    }

    if !wide.is_empty() {
        let literals = list_long_literals(source.parse().unwrap());
        wide.retain(|line| !literals.iter().any(|literal| literal.contains(line)));
    }
    wide
}

#[test]
fn comments_are_no_wider_than_code() {
    let mut wide = Vec::new();
    for file in list_rust_files() {
        let source = crate::read(&file).unwrap();
        wide.extend(list_wide_comments(&source).iter().map(|line| format!("{file}: {}", line.trim())));
    }
    assert!(wide.is_empty(), "wrap these comments at {MAX_WIDTH} columns:\n{}", wide.join("\n"));
}

/// Rustdoc would show the rest of a wrapped row as a row of its own.
#[test]
fn rows_of_tables_in_comments_are_not_wrapped() {
    for file in list_rust_files() {
        for line in crate::read(&file).unwrap().lines().map(str::trim) {
            let is_row = line.starts_with("/// |") || line.starts_with("//! |");
            assert!(!is_row || line.ends_with('|'), "{file}: keep this row on one line: {line}");
        }
    }
}

#[test]
fn only_prose_in_comments_must_be_wrapped() {
    let words = "word ".repeat(MAX_WIDTH / 4);
    for (source, count) in [
        (format!("/// {words}"), 1),
        (format!("//! ```\n//! {words}\n//! ```\n//! - {words}"), 1),
        (format!("// | {words}|"), 0),
        (format!("// `{words}`"), 0),
        (format!("const TEXT: &str = \"\n// {words}\n\";"), 0),
    ] {
        assert_eq!(list_wide_comments(&source).len(), count, "{source}");
    }
}
