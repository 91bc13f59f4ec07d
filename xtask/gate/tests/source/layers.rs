//! Checks every path in the library against the tables of layers in ARCHITECTURE.md.
//!
//! A path counts as an import of the file that defines its item, whichever re-exports it passes. Between
//! packages, the manifests are the rule.

use std::collections::BTreeSet;

use crate::library::{Library, Mention, Target};
use crate::{LIBRARY, library_of, list_crate_roots, read, root};

/// The layers of one folder.
#[derive(Debug)]
struct Table {
    /// The path from the root of the repository, with a slash at its end.
    folder: String,
    parts: Vec<Part>,
}

/// A line of a table.
#[derive(Debug, PartialEq, Eq)]
struct Part {
    layer: u8,
    names: Vec<String>,
}

impl Table {
    /// Parses the line with the folder, and then one line for each part.
    fn parse(text: &str) -> Table {
        let (folder, lines) = text.split_once('\n').unwrap();
        let mut parts = Vec::new();
        for line in lines.lines() {
            let (layer, rest) = line.split_once("  ").unwrap();
            let names = rest.split("   ").next().unwrap().split(", ").map(|name| name.trim().to_owned());
            parts.push(Part { layer: layer.parse().unwrap(), names: names.collect() });
        }
        Table { folder: folder.to_owned(), parts }
    }

    /// Returns the part to which a file belongs, or `None` for a `lib.rs` and for a file of another folder.
    /// `sim` names a file and its folder, `protocol.rs` only a file. The longest name wins.
    fn part_of(&self, file: &str) -> Option<&Part> {
        let path = file.strip_prefix(&self.folder).filter(|path| *path != "lib.rs")?;
        let holds = |name: &str| {
            path.strip_prefix(name)
                .is_some_and(|rest| rest.is_empty() || rest == ".rs" || rest.starts_with('/'))
        };

        let named = self.parts.iter().flat_map(|part| part.names.iter().map(move |name| (name, part)));
        let nearest = named.filter(|(name, _)| holds(name)).max_by_key(|(name, _)| name.len());
        let (_, part) = nearest.unwrap_or_else(|| panic!("{file} is in no layer: add it to ARCHITECTURE.md"));
        Some(part)
    }
}

/// Returns the blocks of ARCHITECTURE.md whose first line is a folder in `crates/`.
fn read_tables() -> Vec<Table> {
    let page = read("ARCHITECTURE.md").unwrap();
    let blocks = page.split("```text\n").skip(1).map(|rest| rest.split_once("```").unwrap().0);
    let tables: Vec<Table> = blocks.filter(|block| block.starts_with("crates/")).map(Table::parse).collect();
    assert!(tables.len() >= 8, "{tables:?}");
    tables
}

/// Returns whether a path is one that we cannot follow, because a macro writes it into the modules below its
/// own.
fn is_beyond_resolver(file: &str, path: &[String]) -> bool {
    file.ends_with("/os/libc_functions.rs") && path[0] == "super"
}

/// Returns a line for each path in the table's folder that breaks the rule, or cannot be resolved.
fn violations(library: &Library, table: &Table) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for mention in &library.mentions {
        let file = &mention.file;
        let Some(own) = table.part_of(file) else { continue };

        let path = mention.path.join("::");
        let targets = library.resolve(&mention.module, &mention.path);
        if targets.is_empty() && !is_beyond_resolver(file, &mention.path) {
            lines.insert(format!("{file}: cannot resolve {path}"));
        }

        for target in targets {
            let Target::Item(id) = target else { continue };
            let other = &library.items[id].file;
            let Some(theirs) = table.part_of(other) else { continue };
            if theirs.layer >= own.layer && theirs != own {
                lines.insert(format!(
                    "{file} (layer {}) uses {path} of {other} (layer {})",
                    own.layer, theirs.layer
                ));
            }
        }
    }
    lines
}

#[test]
fn files_import_only_from_lower_layers_and_their_own_line() {
    let violations: Vec<String> =
        read_tables().iter().flat_map(|table| violations(&LIBRARY, table)).collect();
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn each_table_names_existing_files_and_can_be_violated() {
    for mut table in read_tables() {
        assert!(table.parts.is_sorted_by(|a, b| a.layer >= b.layer), "{table:?}");
        for name in table.parts.iter().flat_map(|part| &part.names) {
            let path = root().join(&table.folder).join(name);
            assert!(path.exists() || path.with_extension("rs").exists(), "{} does not exist", path.display());
        }

        table.parts[0].layer = 0;
        assert!(!violations(&LIBRARY, &table).is_empty(), "no import of the top of {} is seen", table.folder);
    }
}

#[test]
fn the_tree_names_every_package() {
    let page = read("ARCHITECTURE.md").unwrap();
    for file in list_crate_roots() {
        let folder = file.trim_end_matches("src/lib.rs");
        assert!(
            page.contains(&format!("\n{folder} ")) || folder.is_empty(),
            "ARCHITECTURE.md lacks {folder}"
        );
    }
}

#[test]
fn every_form_of_import_is_seen() {
    let table = Table::parse("crates/cli/src/\n2  high\n1  low\n1  other\n0  base");
    let violations_of = |code: &str| {
        let root = "mod base; mod high; mod low; mod other; pub use other::Thing as Renamed;
            pub mod facade { pub use crate::high::run; }";
        let library = library_of(&[
            ("crates/node/src/lib.rs", "pub struct Node;"),
            ("crates/cli/src/lib.rs", root),
            ("crates/cli/src/base.rs", "pub struct Id;"),
            ("crates/cli/src/other.rs", "pub struct Thing;"),
            ("crates/cli/src/high.rs", "pub fn run() {}"),
            ("crates/cli/src/low.rs", code),
        ]);
        violations(&library, &table)
    };

    for code in [
        "use crate::{base::Id, high::{run as go}};",
        "use super::high::run;",
        "use crate::other::Thing;",
        "use crate::Renamed;",
        "use crate::facade::run;",
        "use crate::facade; fn f() { facade::run() }",
        "fn f() { use crate::{high::run}; }",
        "fn f() { println!(\"{:?}\", crate::high::run()) }",
        "mod inner { fn f(_: Vec<crate::Renamed>) {} }",
        "#[cfg(test)] mod tests {} use crate::high;",
        "use crate::missing::Thing;",
        "use rumormill_node::Missing;",
        "use crate::facade::*;",
    ] {
        assert_eq!(violations_of(code).len(), 1, "{code}: {:?}", violations_of(code));
    }

    for code in [
        "use crate::base::Id; use rumormill_node::Node; use std::fmt;",
        "#[cfg(test)] mod tests { use crate::high::run; }",
    ] {
        assert_eq!(violations_of(code), BTreeSet::new(), "{code}");
    }
}

#[test]
fn the_simulator_and_the_layers_below_it_use_no_files_sockets_or_environment() {
    const PURE: [&str; 7] = [
        "crates/engine/src/base",
        "crates/engine/src/node",
        "crates/engine/src/protocol",
        "crates/engine/src/sim",
        "crates/engine/src/workload",
        "crates/epidemic/",
        "crates/protocols/",
    ];
    const REAL_HOSTS: [&str; 4] = ["node/stdio", "node/data_folder", "node/fs/real", "node/fs/tests"];

    let is_pure = |file: &str| match file.strip_prefix("crates/node/src/") {
        Some(path) => !REAL_HOSTS.iter().any(|it| path.starts_with(it)),
        None => PURE.iter().any(|it| file.starts_with(it)),
    };
    for prefix in PURE {
        assert!(LIBRARY.mentions.iter().any(|it| it.file.starts_with(prefix)), "{prefix} has no code");
    }

    for Mention { file, path, .. } in LIBRARY.mentions.iter().filter(|it| is_pure(&it.file)) {
        let is_ambient =
            path[0] == "std" && path.get(1).is_some_and(|it| ["fs", "net", "env"].contains(&it.as_str()));
        assert!(!is_ambient, "{file} uses {}", path.join("::"));
    }
}

#[test]
fn the_tracer_knows_no_workload() {
    for mention in LIBRARY.mentions.iter().filter(|it| it.file.starts_with("crates/linux/")) {
        for id in LIBRARY.items_at(&mention.module, &mention.path) {
            let is_workload = LIBRARY.items[id].file.starts_with("crates/node/src/workload");
            assert!(!is_workload, "{} uses {}", mention.file, mention.path.join("::"));
        }
    }
}
