//! Checks the pages that rustdoc renders for `rumormill` and `rumormill-node`: no link is dead, and each
//! path in the guides, the templates and the examples has a page.
//!
//! Which items are shown is a matter of the source, which `xtask/gate/tests/source/` checks.
//! Links to other sites are not followed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use super::{Outcome, built, command, files, output};
use crate::root;

/// The text of each page, by its path below the folder of all docs, such as `rumormill/node/index.html`.
type Pages = BTreeMap<PathBuf, String>;

pub(super) fn check_rendered_docs() -> Outcome {
    let folder = built("../doc");
    // Rustdoc links to another crate only if it finds its folder.
    // So a link to an item that `rumormill` does not export becomes visible.
    for manifest in files(&[":(glob)crates/*/Cargo.toml"])? {
        let name = manifest.split('/').nth(1).expect("the pattern has a folder");
        std::fs::create_dir_all(folder.join(format!("rumormill_{name}")))
            .map_err(|error| error.to_string())?;
    }

    // Rustdoc checks the links in a comment only in the crate that has it. Inner crates may link to
    // their private items. On a page for users, such a link stays text, which `dead_links` finds.
    let mut cargo = command("cargo");
    cargo.args(["doc", "--no-deps", "--locked", "--all-features", "--lib", "--keep-going"]);
    cargo.args(["--package", "rumormill*"]);
    output(cargo.env("RUSTDOCFLAGS", "-D warnings -A rustdoc::private_intra_doc_links"))?;

    // Users read the pages of these two crates, and each must be complete by itself.
    let root_pages = read_crate(&folder, "rumormill")?;
    let mut problems = dead_links(&folder, &root_pages);
    problems.extend(dead_links(&folder, &read_crate(&folder, "rumormill_node")?));

    for file in files(&["README.md", "docs", "examples"])? {
        if file.ends_with(".md") || file.ends_with(".rs") {
            let text =
                std::fs::read_to_string(root().join(&file)).map_err(|error| format!("{file}: {error}"))?;
            for path in library_paths(&text).into_iter().filter(|path| !has_page(&root_pages, path)) {
                problems.insert(format!("{file}: {path} has no page\n"));
            }
        }
    }

    if problems.is_empty() { Ok(String::new()) } else { Err(problems.into_iter().collect()) }
}

fn read_crate(folder: &Path, name: &str) -> Result<Pages, String> {
    let mut pages = Pages::new();
    read_pages(folder, Path::new(name), &mut pages).map_err(|error| format!("{name}: {error}"))?;
    Ok(pages)
}

fn read_pages(folder: &Path, below: &Path, pages: &mut Pages) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder.join(below))? {
        let path = below.join(entry?.file_name());
        if folder.join(&path).is_dir() {
            read_pages(folder, &path, pages)?;
        } else if path.extension().is_some_and(|extension| extension == "html") {
            let text = std::fs::read_to_string(folder.join(&path))?;
            pages.insert(path, text);
        }
    }
    Ok(())
}

fn dead_links(folder: &Path, pages: &Pages) -> BTreeSet<String> {
    let mut problems = BTreeSet::new();
    for (page, text) in pages {
        // The rest of a page repeats the docs of other crates, such as those of `rand`.
        let text =
            text.split_once("<h2 id=\"blanket-implementations\"").map_or(text.as_str(), |(own, _)| own);
        for tag in text.split("<a ").skip(1) {
            let Some((attributes, label)) = tag.split_once('>') else { continue };
            let Some((_, rest)) = attributes.split_once("href=\"") else { continue };
            let Some((link, _)) = rest.split_once('"') else { continue };
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            // Rustdoc gives an inlined crate a link to `all.html`, but does not write that page.
            if file.is_empty() || file.contains("://") || file == "all.html" {
                continue;
            }

            // Signatures, whose links have a class, also name the inner types and traits of `impl` blocks.
            let is_generated = attributes.contains("class=") || label.starts_with("Read more<");
            let target = without_parent_steps(&page.with_file_name(file));
            let is_alive = match pages.get(&target) {
                Some(text) => anchor.is_empty() || has_id(text, anchor),
                None if is_of_inner_crate(&target) => is_generated,
                None => folder.join(&target).exists(),
            };

            if !is_alive {
                problems.insert(format!("{}: the link {link} leads to no page\n", page.display()));
            }
        }

        // Rustdoc leaves a link as text if its item has no page at all.
        for (name, _) in text.split("[<code>").skip(1).filter_map(|rest| rest.split_once("</code>]")) {
            problems.insert(format!("{}: the link to {name} is not resolved\n", page.display()));
        }
    }
    problems
}

fn is_of_inner_crate(page: &Path) -> bool {
    page.to_string_lossy().starts_with("rumormill_")
}

fn has_id(page: &str, id: &str) -> bool {
    page.contains(&format!("id=\"{id}\""))
}

fn without_parent_steps(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            plain.pop();
        } else {
            plain.push(component);
        }
    }
    plain
}

/// Returns the paths in a text that begin with `rumormill::`, with the groups of imports expanded.
fn library_paths(text: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for (start, _) in text.match_indices("rumormill::") {
        add_paths("", &text[start..], &mut paths);
    }
    paths
}

/// Adds the path or the tree of imports at the start of `text`, and returns the rest of the text.
fn add_paths<'a>(prefix: &str, text: &'a str, paths: &mut Vec<String>) -> &'a str {
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_' && c != ':').unwrap_or(text.len());
    let path = format!("{prefix}{}", &text[..end]);
    let mut rest = &text[end..];
    if !rest.starts_with('{') {
        paths.push(path.trim_end_matches(':').trim_end_matches("::self").to_owned());
        return rest;
    }

    while rest.starts_with(['{', ',']) {
        rest = add_paths(&path, rest[1..].trim_start(), paths);
        // Skips `as name`.
        rest = rest.trim_start_matches(|c| c != ',' && c != '}');
    }

    rest.trim_prefix('}')
}

/// Returns whether a path names a module or an item with a page, or a member on the page of its type.
fn has_page(pages: &Pages, path: &str) -> bool {
    let mut folder = PathBuf::new();
    let mut names = path.split("::");
    while let Some(name) = names.next() {
        if pages.contains_key(&folder.join(name).join("index.html")) {
            folder.push(name);
            continue;
        }

        let kinds = ["struct", "enum", "trait", "type", "fn", "constant"];
        let Some(page) = kinds.iter().find_map(|kind| pages.get(&folder.join(format!("{kind}.{name}.html"))))
        else {
            // Another crate, such as `rand`, has its own docs.
            let index = pages.get(&folder.join("index.html"));
            return index.is_some_and(|index| has_id(index, &format!("reexport.{name}")));
        };

        let kinds = ["method", "tymethod", "variant", "structfield", "associatedconstant", "associatedtype"];
        return names
            .next()
            .is_none_or(|member| kinds.iter().any(|kind| has_id(page, &format!("{kind}.{member}"))));
    }
    true
}
