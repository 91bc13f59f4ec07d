//! Checks every path in the library against the tables of layers in ARCHITECTURE.md.
//!
//! A path counts as an import of the file that defines its item, whichever re-exports it passes.

use std::collections::BTreeSet;

use crate::library::{Library, Target};
use crate::{LIBRARY, library_of, read};

/// A line of the table.
#[derive(Debug, PartialEq, Eq)]
struct Part {
    layer: u8,
    names: Vec<String>,
}

fn parse_table(table: &str) -> Vec<Part> {
    let mut parts = Vec::new();
    for line in table.lines() {
        let (layer, rest) = line.split_once("  ").unwrap();
        let names = rest.split("   ").next().unwrap().split(", ").map(|name| name.trim().to_owned());
        parts.push(Part { layer: layer.parse().unwrap(), names: names.collect() });
    }
    parts
}

/// Returns the first table after a heading.
fn parts_below(heading: &str) -> Vec<Part> {
    let page = read("ARCHITECTURE.md").unwrap();
    let (_, table) = page.split_once(heading).unwrap().1.split_once("```text\n").unwrap();
    parse_table(table.split_once("```").unwrap().0)
}

/// Returns the path of a file within its package. The files of the tracer keep their folder.
fn within_package(file: &str) -> &str {
    ["src/", "engine/src/", "node/src/"].iter().find_map(|folder| file.strip_prefix(folder)).unwrap_or(file)
}

/// Returns the part to which a file belongs.
/// `sim` names a file and its folder, `protocol.rs` only a file. The longest name wins.
fn part_of<'a>(parts: &'a [Part], file: &str) -> &'a Part {
    let path = within_package(file);
    let holds = |name: &str| {
        path.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest == ".rs" || rest.starts_with('/'))
    };
    let named = parts.iter().flat_map(|part| part.names.iter().map(move |name| (name, part)));
    let nearest = named.filter(|(name, _)| holds(name)).max_by_key(|(name, _)| name.len());
    nearest.unwrap_or_else(|| panic!("{file} is in no layer: add it to the table of ARCHITECTURE.md")).1
}

/// Returns whether a path is one of the two in `tokio/` that we cannot follow, and that stay clear of its
/// layers: the prelude of the engine, and a path that a macro writes into the modules below its own.
fn is_beyond_resolver(file: &str, path: &[String]) -> bool {
    let is_prelude = file.starts_with("tokio/") && path == ["rumormill_engine", "prelude", "*"];
    is_prelude || (file.ends_with("/os/libc_functions.rs") && path[0] == "super")
}

/// Returns a line for each path that breaks the rule, or cannot be resolved.
/// Each `lib.rs` only re-exports, and is in no layer. Only paths between files in `folder` count.
fn violations(library: &Library, parts: &[Part], folder: &str) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    // The packages in `tokio/` are not in the main table, because their manifests limit what they use.
    let is_checked = |file: &str| file.starts_with("tokio/") == folder.starts_with("tokio/");
    for mention in library.mentions.iter().filter(|it| is_checked(&it.file) && it.file.starts_with(folder)) {
        let file = &mention.file;
        let path = mention.path.join("::");
        let targets = library.resolve(&mention.module, &mention.path);
        if targets.is_empty() && !is_beyond_resolver(file, &mention.path) {
            lines.insert(format!("{file}: cannot resolve {path}"));
        }

        for target in targets {
            let Target::Item(id) = target else { continue };
            let other = &library.items[id].file;
            let [Some(own), Some(theirs)] =
                [file, other].map(|it| it.strip_prefix(folder).filter(|_| !it.ends_with("src/lib.rs")))
            else {
                continue;
            };

            let own = part_of(parts, own);
            let theirs = part_of(parts, theirs);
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
    let parts = parts_below("## Layers");
    assert!(parts.len() > 10 && parts.is_sorted_by(|a, b| a.layer >= b.layer), "{parts:?}");
    let violations = violations(&LIBRARY, &parts, "");
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn the_parts_of_a_run_import_only_from_lower_layers() {
    let parts = parts_below("## The parts of a run");
    assert_eq!(parts.len(), 4, "{parts:?}");
    let violations = violations(&LIBRARY, &parts, "engine/src/run/");
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn the_parts_of_a_diagram_import_only_from_lower_layers() {
    let parts = parts_below("### The parts of a diagram");
    let violations = violations(&LIBRARY, &parts, "engine/src/watch/selection/");
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn the_modules_of_a_campaign_import_only_from_lower_layers() {
    let violations = violations(&LIBRARY, &parts_below("## Many runs"), "src/campaign/");
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn the_parts_of_simulated_hosts_import_only_from_lower_layers() {
    const FOLDER: &str = "tokio/hosts/src/simulation/";
    let mut parts = parts_below("## Simulated hosts");
    assert_eq!(violations(&LIBRARY, &parts, FOLDER), BTreeSet::new());

    // The rule sees the imports of this folder.
    parts[0].layer = 0;
    assert_ne!(violations(&LIBRARY, &parts, FOLDER), BTreeSet::new());
}

#[test]
fn the_parts_of_the_tracer_import_only_from_lower_layers_and_know_no_workload() {
    let violations = violations(&LIBRARY, &parts_below("## Traced programs"), "linux/src/");
    assert!(violations.is_empty(), "{violations:#?}");
    let mentions: Vec<_> = LIBRARY.mentions.iter().filter(|it| it.file.starts_with("linux/src/")).collect();
    assert!(mentions.len() > 500, "{}", mentions.len());

    for mention in mentions {
        for target in LIBRARY.resolve(&mention.module, &mention.path) {
            let Target::Item(id) = target else { continue };
            let file = &LIBRARY.items[id].file;
            let is_forbidden =
                ["workload", "protocol", "run"].iter().any(|it| within_package(file).starts_with(it));
            assert!(!is_forbidden, "{} uses {}", mention.file, mention.path.join("::"));
        }
    }
}

#[test]
fn every_form_of_import_is_seen() {
    let parts = parse_table("2  high\n1  low\n1  other\n0  base");
    let violations_of = |code: &str| {
        let library = library_of(&[
            ("engine/src/lib.rs", "pub mod base; pub mod other; pub use other::Thing as Renamed;"),
            ("engine/src/base.rs", "pub struct Id;"),
            ("engine/src/other.rs", "pub struct Thing;"),
            (
                "src/lib.rs",
                "mod high; mod low; use rumormill_engine::base; pub mod facade { pub use crate::high::run; }",
            ),
            ("src/high.rs", "pub fn run() {}"),
            ("src/low.rs", code),
        ]);
        violations(&library, &parts, "")
    };

    for code in [
        "use crate::{base::Id, high::{run as go}};",
        "use super::high::run;",
        "use rumormill_engine::other::Thing;",
        "use rumormill_engine::Renamed;",
        "use crate::facade::run;",
        "use crate::facade; fn f() { facade::run() }",
        "fn f() { use crate::{high::run}; }",
        "fn f() { println!(\"{:?}\", crate::high::run()) }",
        "mod inner { fn f(_: Vec<rumormill_engine::Renamed>) {} }",
        "#[cfg(test)] mod tests {} use crate::high;",
        "use crate::missing::Thing;",
        "use crate::facade::*;",
    ] {
        assert_eq!(violations_of(code).len(), 1, "{code}: {:?}", violations_of(code));
    }

    for code in ["use crate::base::Id; use std::fmt;", "#[cfg(test)] mod tests { use crate::high::run; }"] {
        assert_eq!(violations_of(code), BTreeSet::new(), "{code}");
    }
}

#[test]
fn the_simulator_and_the_layers_below_it_use_no_files_sockets_or_environment() {
    let parts = parts_below("## Layers");
    for mention in LIBRARY.mentions.iter().filter(|it| !it.file.starts_with("tokio/hosts/")) {
        let file = within_package(&mention.file);
        let path = &mention.path;
        let is_ambient =
            path[0] == "std" && path.get(1).is_some_and(|it| ["fs", "net", "env"].contains(&it.as_str()));
        let is_real_host = ["node/stdio", "node/data_folder", "node/fs/real", "node/fs/tests", "linux/"]
            .iter()
            .any(|it| file.starts_with(it));
        if is_ambient && !is_real_host {
            assert!(part_of(&parts, file).layer > 3, "{file} uses {}", path.join("::"));
        }
    }
}

#[test]
fn the_two_packages_have_no_module_name_twice() {
    let modules_of = |package: &str| {
        let mut names = BTreeSet::new();
        // The modules inside `lib.rs` only re-export.
        for item in LIBRARY
            .items
            .iter()
            .filter(|item| item.keyword == "mod" && within_package(&item.file) != "lib.rs")
        {
            names.extend(item.path.strip_prefix(package).filter(|name| !name.contains("::")));
        }
        names
    };

    let engine = modules_of("rumormill_engine::");
    let outer = modules_of("rumormill::");
    assert!(engine.contains("sim") && outer.contains("cli"), "{engine:?} {outer:?}");
    assert!(engine.is_disjoint(&outer), "{:?}", engine.intersection(&outer).collect::<Vec<_>>());
}
