//! Rules for the source and the manual that need no build: layers, dependencies, the public interface, links.
#![allow(clippy::unwrap_used, reason = "a test may stop at what it did not expect")]

mod dependencies;
mod interface;
mod layers;
mod library;
mod links;
mod parse;
mod paths;
mod plain;
mod tidy;
mod wording;

use std::path::Path;
use std::sync::LazyLock;

use library::Library;

/// The library in this repository, parsed once for all tests.
static LIBRARY: LazyLock<Library> = LazyLock::new(|| parse::parse_library(&list_crate_roots(), &read));

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap()
}

/// Returns the text of a file of the repository, if it exists.
fn read(file: &str) -> Option<String> {
    std::fs::read_to_string(root().join(file)).ok()
}

/// Returns the `lib.rs` of the root package, and that of each published package below `crates/`.
fn list_crate_roots() -> Vec<String> {
    let mut roots = vec!["src/lib.rs".to_owned()];
    for file in tidy::list_files("crates") {
        let Some(folder) = file.strip_suffix("/Cargo.toml") else { continue };
        if !read(&file).unwrap().contains("\npublish = false") {
            roots.push(format!("{folder}/src/lib.rs"));
        }
    }
    roots.sort();
    roots
}

/// Parses a library that consists of these files with their texts.
fn library_of(files: &[(&str, &str)]) -> Library {
    let names = files.iter().map(|(name, _)| (*name).to_owned());
    let roots: Vec<String> = names.filter(|name| name.ends_with("src/lib.rs")).collect();
    parse::parse_library(&roots, &|file| files.iter().find(|it| it.0 == file).map(|it| it.1.to_owned()))
}
