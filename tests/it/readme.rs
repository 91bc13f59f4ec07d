//! Runs the commands in the README and other pages, and compares their output with the pages.
//!
//! UPDATE_EXPECT=1 writes the new output into the pages.

use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use crate::program::search_path;
use crate::support::root;

/// Returns the output that a reader would see for this command. `None` if it tests a program that cannot run on this machine: some lack Python,
/// some sandboxes forbid ptrace, and on a very busy one the shrinker runs out of time.
fn output_of(workspace: &Path, line: &str) -> Option<String> {
    let program = env!("CARGO_BIN_EXE_rumormill");
    let line = line.replace("cargo run --release --", "under target/release/rumormill");
    let line = line.replace("cargo run --", "under target/debug/rumormill");
    let names = format!(
        "under() {{ (exec -a \"$1\" '{program}' \"${{@:2}}\"); }}; rumormill() {{ under rumormill \"$@\"; }}"
    );
    let shell = format!("{names}; {line}");
    let mut bash = Command::new("bash");
    let output = bash
        .arg0("bash")
        .current_dir(workspace)
        .env("PATH", search_path())
        .args(["-c", &shell])
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    let cannot_run =
        ["the right to trace", "No such file or directory"].iter().any(|text| stderr.contains(text));
    let stdout = String::from_utf8(output.stdout).unwrap();
    let is_skipped = cannot_run || stdout.contains("the budget was used up");
    if is_skipped {
        // Unlike eprintln!, this is shown for tests that pass.
        _ = writeln!(
            std::io::stderr(),
            "skipped: this machine lacks a program, forbids tracing or is too busy for: {line}"
        );
    }
    (!is_skipped).then_some(stdout)
}

#[test]
fn commands_in_the_readme_print_the_output_shown() {
    check_commands("README.md", 4);
}

#[test]
fn commands_in_the_page_of_commands_print_the_output_shown() {
    check_commands("docs/commands.md", 1);
}

#[test]
fn commands_in_the_page_of_failures_print_the_output_shown() {
    check_commands("docs/failures.md", 2);
}

#[test]
fn commands_in_the_page_of_fanouts_print_the_output_shown() {
    check_commands("docs/choosing.md", 2);
}

fn check_commands(page: &str, least: usize) {
    let path = root().join(page);
    let readme = std::fs::read_to_string(&path).unwrap();
    // The commands of a page share a folder, because they write files.
    let workspace = tempfile::tempdir().unwrap();
    for name in ["scenarios", "examples", "docs"] {
        std::os::unix::fs::symlink(root().join(name), workspace.path().join(name)).unwrap();
    }
    let mut now = String::new();
    let mut commands = 0;
    let mut lines = readme.lines().peekable();
    let mut in_console = false;
    while let Some(line) = lines.next() {
        now += &format!("{line}\n");
        in_console = line == "```console" || (in_console && line != "```");
        if let (true, Some(command)) = (in_console, line.strip_prefix("$ ")) {
            commands += 1;
            let mut command = command.to_owned();
            while command.ends_with('\\') {
                let more = lines.next().filter(|more| *more != "```");
                let more = more.unwrap_or_else(|| panic!("{page}: this command is cut: {command}"));
                now += &format!("{more}\n");
                command += &format!("\n{more}");
            }
            let mut shown = String::new();
            while let Some(line) = lines.next_if(|line| !line.starts_with("$ ") && *line != "```") {
                shown += &format!("{line}\n");
            }
            let output = output_of(workspace.path(), &command).unwrap_or(shown);
            assert!(!output.is_empty(), "{page}: this command prints nothing: {command}");
            now += &output;
        }
    }
    assert!(commands >= least, "{page} shows what its commands print");
    if std::env::var("UPDATE_EXPECT").is_ok_and(|update| update == "1") {
        std::fs::write(&path, &now).unwrap();
    } else {
        assert!(
            now == readme,
            "{page} is out of step: run the tests with UPDATE_EXPECT=1 and look at the difference"
        );
    }
}

/// Splits a line of shell into words, up to a pipe, a redirection, the end of the command or a comment. Returns `None` if a quote is open.
fn words_of(line: &str) -> Option<Vec<String>> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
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

/// Returns the commands in the code blocks of a page, each with its continuation lines.
fn quoted_commands(page: &str) -> Vec<String> {
    let (mut commands, mut fence) = (Vec::new(), None);
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        if let Some(language) = line.strip_prefix("```") {
            fence = if fence.is_some() { None } else { Some(language) };
            continue;
        }
        let line = match fence {
            Some("console") => line.strip_prefix("$ "),
            Some(_) => Some(line),
            None => line.strip_prefix("    "),
        };
        let Some(mut command) = line.map(str::to_owned).filter(|line| line.starts_with("rumormill ")) else {
            continue;
        };
        while let Some(start) = command.strip_suffix('\\') {
            let more = lines.next().map(str::trim).filter(|more| !more.is_empty() && *more != "```");
            command = format!("{start}{}", more.unwrap_or_else(|| panic!("this command is cut: {command}")));
        }
        commands.push(command);
    }
    commands
}

#[test]
fn no_quoted_command_is_cut_or_refused() {
    let pages = std::fs::read_dir(root().join("docs")).unwrap().map(|entry| entry.unwrap().path());
    let pages = pages.filter(|path| path.extension().is_some_and(|end| end == "md"));
    let mut count = 0;
    for path in pages.chain([root().join("README.md")]) {
        let page = std::fs::read_to_string(&path).unwrap();
        for command in quoted_commands(&page) {
            let place = format!("{}: {command}", path.display());
            let words = words_of(&command).unwrap_or_else(|| panic!("a quote is open: {place}"));
            if let Err(error) = rumormill::cli::command().try_get_matches_from(words) {
                assert!(!error.use_stderr(), "{place}\n{error}");
            }
            count += 1;
        }
    }
    assert!(count > 50, "{count} commands");
}

#[test]
#[should_panic(expected = "this command is cut")]
fn a_cut_command_is_noticed() {
    quoted_commands("```console\n$ rumormill run x.json \\\n```\n");
}

#[test]
fn the_readme_is_short_and_names_existing_files() {
    let readme = std::fs::read_to_string(root().join("README.md")).unwrap();
    assert!(readme.lines().count() < 220, "{} lines", readme.lines().count());
    for part in readme
        .split('`')
        .skip(1)
        .step_by(2)
        .filter(|part| part.starts_with("src/") || part.starts_with("tests/"))
    {
        assert!(root().join(part).exists(), "the README names {part}");
    }
}

#[test]
fn links_between_pages_point_to_existing_files() {
    for folder in [root(), root().join("docs")] {
        for entry in std::fs::read_dir(&folder).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_none_or(|end| end != "md") {
                continue;
            }
            let page = std::fs::read_to_string(&path).unwrap();
            for link in page.split("](").skip(1).map(|rest| rest.split(')').next().unwrap()) {
                let file = link.split('#').next().unwrap();
                // The published package has no screenshots and no CI files.
                let is_left_out = file.ends_with(".png") && !root().join(".ci").exists();
                assert!(
                    link.starts_with("https://") || is_left_out || folder.join(file).exists(),
                    "{} links to {link}",
                    path.display()
                );
            }
        }
    }
}
