//! Every link of the manual has a target, and so has every path that a page, a message or a comment names.

use std::path::Path;

use crate::tidy::{library, list_files, sources};
use crate::{read, root};

fn list_pages(folder: &str) -> Vec<String> {
    list_files(folder).into_iter().filter(|file| file.ends_with(".md")).collect()
}

fn all_pages() -> Vec<String> {
    let others = [
        "ARCHITECTURE",
        "CHANGELOG",
        "CHANGING",
        "CONTRIBUTING",
        "README",
        "SECURITY",
        "tests/released/README",
    ];
    let folders = ["docs", "benches", "crates", "examples", "xtask/results"];
    let pages = folders.into_iter().flat_map(list_pages);
    pages.chain(others.map(|name| format!("{name}.md"))).collect()
}

/// Returns whether a page has a heading with this anchor, as GitHub makes it.
fn has_anchor(page: &Path, anchor: &str) -> bool {
    let to_anchor = |heading: &str| {
        let kept = heading.trim().chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
        kept.collect::<String>().to_lowercase().replace(' ', "-")
    };
    let text = std::fs::read_to_string(page).unwrap();
    text.lines()
        .filter(|line| line.starts_with('#'))
        .any(|line| to_anchor(line.trim_start_matches('#')) == anchor)
}

#[test]
fn links_between_pages_point_to_existing_files_and_headings() {
    let mut dead = Vec::new();
    for path in all_pages().into_iter().map(|page| root().join(page)) {
        let page = std::fs::read_to_string(&path).unwrap();
        for link in page.split("](").skip(1).map(|rest| rest.split(')').next().unwrap()) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            if link.starts_with("https://") {
                continue;
            }

            let target = if file.is_empty() { path.clone() } else { path.with_file_name(file) };
            if !target.exists() || !(anchor.is_empty() || has_anchor(&target, anchor)) {
                dead.push(format!("{} links to {link}", path.display()));
            }
        }
    }

    assert!(dead.is_empty(), "{}", dead.join("\n"));
}

#[test]
fn pages_that_messages_and_comments_name_exist() {
    let mut dead = String::new();
    for (file, text) in library().into_iter().chain(sources("examples")) {
        for word in text.split(|c: char| !c.is_ascii_alphanumeric() && !"/.#-_".contains(c)) {
            let link = word.trim_end_matches('.');
            let (page, anchor) = link.split_once('#').unwrap_or((link, ""));
            if !page.starts_with("docs/") || !page.ends_with(".md") {
                continue;
            }

            let target = root().join(page);
            if !target.exists() || !(anchor.is_empty() || has_anchor(&target, anchor)) {
                dead += &format!("{file} names {link}\n");
            }
        }
    }

    assert!(dead.is_empty(), "{dead}");
}

#[test]
fn the_index_links_to_every_page() {
    let index = read("docs/README.md").unwrap();
    let mut missing = list_pages("docs");
    missing.retain(|page| page != "docs/README.md" && !index.contains(&page.replace("docs/", "](")));
    assert!(missing.is_empty(), "docs/README.md lacks {missing:?}");
}

/// All files that the pages name exist.
#[test]
fn files_named_in_the_pages_exist() {
    let mut missing = Vec::new();
    for page in ["ARCHITECTURE.md", "README.md", "CHANGING.md", "docs/tutorials/rust.md"] {
        let text = std::fs::read_to_string(root().join(page)).unwrap();
        let quoted = text.split('`').skip(1).step_by(2);
        let paths = quoted.filter(|it| {
            [
                "src/",
                "crates/",
                "tests/it/",
                "tests/library/",
                "tests/long/",
                "tests/suites/",
                "docs/",
                "scenarios/",
                "examples/",
            ]
            .iter()
            .any(|top| it.starts_with(top))
        });

        for path in paths.filter(|path| !path.contains("NAME") && !path.contains('*') && !path.contains(' '))
        {
            if !root().join(path).exists() && !root().join("examples/template").join(path).exists() {
                missing.push(format!("{page} names {path}"));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}
