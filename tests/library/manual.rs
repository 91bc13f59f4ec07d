//! Rules for the manual: every code block is tested, and every command is valid.
//!
//! This runs the first commands of the README. `tests/long/manual.rs` runs the others, and all other pages.

use support::manual::{Block, Comparison, Kind, Session, list_pages, manual_pages, parse_blocks, read};
use support::{find_usage_error, skip_without};

/// The commands that may be marked as not run, outside the pages of measurements.
/// The last ones start a debugger or a tool for coverage, which the gate does not have.
const UNRUNNABLE_COMMANDS: [&str; 3] = ["cargo install ", "maelstrom ", "RUMORMILL_REPLAY=FILE"];

fn all_pages() -> Vec<String> {
    let others = ["ARCHITECTURE", "CHANGELOG", "CHANGING", "CONTRIBUTING", "SECURITY", "examples/README"];
    let pages = [manual_pages(), list_pages("xtask/results")].concat();
    pages.into_iter().chain(others.map(|name| format!("{name}.md"))).collect()
}

#[test]
fn the_commands_of_the_readme_work() {
    if skip_without(&["bash"]) {
        return;
    }
    // `cargo test` is what runs this test.
    let cargo = r#"cargo() { [ "$*" = test ] || { [ "$1 $2" = "run --" ] && rumormill "${@:3}"; }; }"#;
    Session::new(cargo).run_page("README.md");
}

#[test]
fn the_front_page_of_the_library_has_the_node_of_the_readme() {
    let blocks = parse_blocks(&read("README.md"));
    let node = blocks.iter().find(|block| block.text.contains("impl Node")).unwrap();
    assert!(unindent(&read("src/lib.rs").replace("//!", "")).contains(&unindent(&node.text)));
}

#[cfg(unix)]
#[test]
#[should_panic(expected = "cannot run")]
fn a_command_with_a_wrong_path_is_noticed() {
    Session::new("").run_script("rumormill run scenarios/no-such-file.json 2>&1 | tail -n 1");
}

#[cfg(unix)]
#[test]
#[should_panic(expected = "another verdict")]
fn output_that_varies_must_keep_its_verdict() {
    Session::new("").run_console("$ rumormill run quickstart\nFAIL\n", Comparison::Verdict);
}

/// The repository has several programs, so Cargo refuses the command without the name of a package.
#[test]
fn an_installation_from_git_names_the_package() {
    let page = read("docs/guides/installing.md");
    let command = page.lines().find(|line| line.starts_with("cargo install") && line.contains("--git"));
    assert_eq!(command.unwrap().split(' ').next_back(), Some("rumormill-cli"));
}

fn unindent(text: &str) -> String {
    text.lines().map(|line| format!("\n{}", line.trim())).collect()
}

/// Returns whether a block is one piece of a file, possibly after a paragraph with imports of that file.
fn is_excerpt(block: &str, file: &str) -> bool {
    let file = unindent(file);
    let is_import = |line: &str| line.starts_with("use ") && file.contains(&unindent(line));
    let code = match block.split_once("\n\n") {
        Some((imports, code)) if imports.lines().all(is_import) => code,
        Some(_) | None => block,
    };
    file.contains(&unindent(code))
}

#[test]
fn an_excerpt_may_begin_with_imports_of_its_file() {
    let file = "use a::A;\nuse b::B;\n\nfn first() {}\n\nfn second() {}\n";
    assert!(is_excerpt("use a::A;\n\nfn second() {}\n", file));
    assert!(!is_excerpt("use c::C;\n\nfn second() {}\n", file));
    assert!(!is_excerpt("use a::A;\n\nfn third() {}\n", file));
}

/// Returns why a block of a page is not tested, if it is not. `later` are the blocks after it.
fn find_gap(page: &str, block: &Block, later: &[Block]) -> Option<&'static str> {
    let has_line =
        |starts: &[&str]| block.text.lines().any(|line| starts.iter().any(|start| line.starts_with(start)));
    let (is_tested, gap) = match &block.kind {
        Kind::Console(_) | Kind::Script => return None,
        Kind::File(_) => (
            later.iter().any(|block| matches!(block.kind, Kind::Console(_) | Kind::Script)),
            "no command follows this file",
        ),
        Kind::Excerpt(path) => (is_excerpt(&block.text, &read(path)), "its file differs"),
        Kind::TestedBy(path) => (read(path).contains(page), "its test does not name this page"),
        Kind::NotRun => (
            page.starts_with("docs/measurements/") || has_line(&UNRUNNABLE_COMMANDS),
            "a test could run this",
        ),
        Kind::Doctest => {
            (read("tests/suites/guides.rs").contains(page), "tests/suites/guides.rs lacks this page")
        }
        Kind::Text => (!has_line(&["$ ", "rumormill ", "cargo "]), "a command is shown as text"),
        Kind::Untested => (false, "nothing tests this block"),
    };
    (!is_tested).then_some(gap)
}

#[test]
fn every_code_block_is_tested() {
    let mut gaps = String::new();
    for page in manual_pages() {
        let blocks = parse_blocks(&read(&page));
        for (index, block) in blocks.iter().enumerate() {
            if let Some(gap) = find_gap(&page, block, &blocks[index + 1..]) {
                gaps += &format!("{page}:{}: {gap}\n", block.lines.start);
            }
        }
    }

    assert!(gaps.is_empty(), "{gaps}CHANGING.md says how to test a block");
}

#[test]
fn each_kind_of_untested_block_is_noticed() {
    for start in [
        "```toml",
        "```rust",
        "```rust,ignore",
        "```text",
        "<!-- file: a.json -->\n```json",
        "<!-- from: Cargo.toml -->\n```toml",
        "<!-- tested by: Cargo.toml -->\n```sh",
        "<!-- not run: slow -->\n```sh",
    ] {
        let blocks = parse_blocks(&format!("{start}\nrumormill list\n```\n"));
        assert!(find_gap("docs/guides/new.md", &blocks[0], &[]).is_some(), "{start}");
    }
}

/// Splits a line of shell into words, up to a pipe, a redirection, the end of the command or a comment.
/// Returns `None` if a quote is open.
fn words_of(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None;
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (Some(open), _) if open == letter => quote = None,
            (Some('\''), _) => word.get_or_insert_default().push(letter),
            (_, '\\') => word.get_or_insert_default().extend(letters.next()),
            (Some(_), _) => word.get_or_insert_default().push(letter),
            (None, '\'' | '"') => (quote, word) = (Some(letter), Some(word.unwrap_or_default())),
            (None, ' ') => words.extend(word.take()),
            (None, '|' | '>' | '<' | ';' | '&' | ')') => break,
            (None, '#') if word.is_none() => break,
            (None, _) => word.get_or_insert_default().push(letter),
        }
    }

    words.extend(word);
    quote.is_none().then_some(words)
}

/// Returns the commands of rumormill in the code blocks of a page, and those with options in its sentences.
fn quoted_commands(page: &str) -> Vec<String> {
    let mut commands = Vec::new();
    for block in parse_blocks(page) {
        if ["sh", "console"].contains(&block.language.as_str()) {
            assert!(!block.text.ends_with("\\\n"), "this command is cut: {}", block.text);
            let prompt = if block.language == "console" { "$ " } else { "" };
            let joined = block.text.replace("\\\n", "").replace(" 2>&1", "");
            commands.extend(
                joined.lines().filter_map(|line| line.trim().strip_prefix(prompt)).map(str::to_owned),
            );
        }
    }

    let spans = page.lines().flat_map(|line| line.split('`').skip(1).step_by(2));
    // A span with a placeholder, such as FILE, is no complete command.
    let is_complete =
        |span: &&str| span.contains(" -") && !span.contains(char::is_uppercase) && !span.contains("...");
    commands.extend(spans.filter(is_complete).map(str::to_owned));
    commands.retain(|command| command.starts_with("rumormill "));
    commands
}

#[test]
#[ignore = "slow without the optimiser"]
fn no_quoted_command_is_cut_or_refused() {
    let mut refused = String::new();
    for page in all_pages() {
        for command in quoted_commands(&read(&page)) {
            let words = words_of(&command).unwrap_or_else(|| panic!("{page}: a quote is open: {command}"));
            refused.extend(
                find_usage_error(&rumormill_cli::cli::command(), words)
                    .map(|error| format!("{page}: {command}\n{error}")),
            );
        }
    }

    assert!(refused.is_empty(), "{refused}");
}

#[test]
fn commands_are_found_in_blocks_and_sentences() {
    let page = "Try `rumormill a -x`.\n\n    rumormill b \\\n    -y\n\n```console\n$ rumormill c\n```\n";
    assert_eq!(quoted_commands(page), ["rumormill b     -y", "rumormill c", "rumormill a -x"]);
}

#[test]
#[should_panic(expected = "this command is cut")]
fn a_cut_command_is_noticed() {
    quoted_commands("```console\n$ rumormill run x.json \\\n```\n");
}
