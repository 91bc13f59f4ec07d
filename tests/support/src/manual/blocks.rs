//! Finds the pages of the manual and their code blocks.
//!
//! A comment in the line above a block can say how it is tested. CHANGING.md explains these comments.

use std::ops::Range;

use crate::root;

/// How a code block is tested.
#[derive(Debug, PartialEq)]
pub enum Kind {
    /// Commands that run as written, each followed by its output.
    Console(Comparison),
    /// Commands that run with fewer seeds and less time.
    Script,
    /// A file with this name, for the commands that follow.
    File(String),
    /// A part of this file of the repository.
    Excerpt(String),
    /// The test in this file runs it.
    TestedBy(String),
    /// Commands that a test cannot run. Only their options are checked.
    NotRun,
    Doctest,
    /// No input for any program.
    Text,
    Untested,
}

/// How much of the output of a command must be as the page shows it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Comparison {
    Exact,
    /// The run of a traced program depends on the version of its interpreter, but its verdict must not.
    Verdict,
}

pub struct Block {
    pub kind: Kind,
    pub language: String,
    pub text: String,
    /// The indices of the lines of `text` in the page.
    pub lines: Range<usize>,
}

pub fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Returns the paths of all pages in a folder of the repository, and in its subfolders.
pub fn list_pages(folder: &str) -> Vec<String> {
    let mut pages = Vec::new();
    for entry in root().join(folder).read_dir().unwrap() {
        let path = format!("{folder}/{}", entry.unwrap().file_name().display());
        if root().join(&path).is_dir() {
            pages.extend(list_pages(&path));
        } else if path.ends_with(".md") {
            pages.push(path);
        }
    }

    pages.sort();
    pages
}

/// Returns the code blocks of a page. An indented block counts as a shell script.
pub fn parse_blocks(page: &str) -> Vec<Block> {
    let lines: Vec<&str> = page.lines().collect();
    let mut blocks = Vec::new();
    let mut index = 0;
    while index < lines.len() {
        let above = lines[..index].last().copied().unwrap_or_default();
        let (language, range) = if let Some(language) = lines[index].trim_start().strip_prefix("```") {
            let length =
                lines[index + 1..].iter().position(|line| line.trim() == "```").expect("a code block ends");
            (language, index + 1..index + 1 + length)
        } else if above.is_empty() && lines[index].starts_with("    ") {
            ("sh", index..index + lines[index..].iter().take_while(|line| line.starts_with("    ")).count())
        } else {
            index += 1;
            continue;
        };

        index = range.end + 1;
        let text = lines[range.clone()].join("\n") + "\n";
        blocks.push(Block {
            kind: find_kind(language, above),
            language: language.to_owned(),
            text,
            lines: range,
        });
    }
    blocks
}

fn find_kind(language: &str, line_above: &str) -> Kind {
    let comment = line_above.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->"));
    match (comment.and_then(|comment| comment.split_once(": ")), language) {
        (Some(("file", name)), _) => Kind::File(name.to_owned()),
        (Some(("from", path)), _) => Kind::Excerpt(path.to_owned()),
        (Some(("tested by", path)), _) => Kind::TestedBy(path.to_owned()),
        (Some(("not run", _)), "sh" | "console") => Kind::NotRun,
        (None, "console") if comment == Some("varies") => Kind::Console(Comparison::Verdict),
        (None, "console") => Kind::Console(Comparison::Exact),
        (None, "sh") => Kind::Script,
        (None, "rust") => Kind::Doctest,
        (None, "text") => Kind::Text,
        _ => Kind::Untested,
    }
}
