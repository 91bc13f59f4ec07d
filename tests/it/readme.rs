//! Runs the commands in the README and other pages, and compares their output with the pages.
//!
//! UPDATE_EXPECT=1 writes the new output into the pages.

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};

use crate::program::{TRACING, fixed_command, skip_without};
use crate::support::root;

/// Returns the output that a reader would see for this command. `None` if it tests a program in Python, and this machine cannot.
fn output_of(workspace: &Path, line: &str) -> Option<String> {
    if (line.contains("--bin") || line.contains(" exercise ")) && skip_without(&["python3", TRACING]) {
        return None;
    }
    // On a busy machine, the default budget could end the search early.
    let line = line.replace(" --shrink", " --shrink --budget 1h");
    let line = line.replace("rumormill shrink ", "rumormill shrink --budget 1h ");
    let program = env!("CARGO_BIN_EXE_rumormill");
    let line = line.replace("cargo run --release --", "under target/release/rumormill");
    let line = line.replace("cargo run --", "under target/debug/rumormill");
    let names = format!(
        "under() {{ (exec -a \"$1\" '{program}' \"${{@:2}}\"); }}; rumormill() {{ under rumormill \"$@\"; }}"
    );
    let shell = format!("{names}; {line}\nprintf '\\nexit codes %s' \"${{PIPESTATUS[*]}}\" >&2");
    let mut bash = fixed_command("bash");
    let output = bash.arg0("bash").current_dir(workspace).args(["-c", &shell]).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    let codes = stderr.lines().last().and_then(|line| line.strip_prefix("exit codes ")).unwrap_or("none");
    // 0 to 2 are verdicts, and 141 is a pipe that `head` has closed.
    assert!(
        codes.split(' ').all(|code| ["0", "1", "2", "141"].contains(&code)),
        "{line} cannot run: {stderr}"
    );
    Some(String::from_utf8(output.stdout).unwrap())
}

#[test]
#[should_panic(expected = "cannot run")]
fn a_command_with_a_wrong_path_is_noticed() {
    output_of(&root(), "rumormill run scenarios/no-such-file.json 2>&1 | tail -n 1");
}

#[test]
fn commands_in_the_readme_print_the_output_shown() {
    check_commands("README.md", 3);
}

#[test]
fn commands_in_the_tutorial_print_the_output_shown() {
    let workspace = check_commands("docs/tutorial.md", 8);
    // The README shows the picture that the tutorial draws. There is none if the commands were skipped.
    if let Ok(picture) = std::fs::read_to_string(workspace.path().join("raft.svg")) {
        expect_test::expect_file![root().join("docs/images/raft.svg")].assert_eq(&picture);
    }
}

#[test]
fn the_code_in_the_tutorial_is_that_of_the_example() {
    let page = std::fs::read_to_string(root().join("docs/tutorial.md")).unwrap();
    let (_, rest) = page.split_once("```python\n").unwrap();
    let (listing, _) = rest.split_once("```").unwrap();
    assert!(std::fs::read_to_string(root().join("examples/raft.py")).unwrap().contains(listing));
}

#[test]
fn commands_in_the_page_of_commands_print_the_output_shown() {
    check_commands("docs/reference/commands.md", 1);
}

#[test]
fn commands_in_the_page_of_failures_print_the_output_shown() {
    check_commands("docs/guides/failures.md", 2);
}

#[test]
fn commands_in_the_page_of_histories_print_the_output_shown() {
    check_commands("docs/guides/histories.md", 2);
}

#[test]
fn commands_in_the_page_of_explore_print_the_output_shown() {
    check_commands("docs/guides/explore.md", 1);
}

#[test]
fn commands_in_the_page_of_fanouts_print_the_output_shown() {
    check_commands("docs/guides/choosing.md", 2);
}

#[test]
fn commands_in_the_page_of_exercises_print_the_output_shown() {
    check_commands("docs/guides/fanout-exercises.md", 2);
}

#[test]
fn commands_in_the_page_of_networks_print_the_output_shown() {
    check_commands("docs/guides/networks.md", 2);
}

#[test]
fn commands_in_the_worked_examples_print_the_output_shown() {
    check_commands("docs/measurements/choosing.md", 4);
}

/// Returns the folder in which the commands have run.
fn check_commands(page: &str, least: usize) -> tempfile::TempDir {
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
            let edits_a_file = command.starts_with("cp ") || command.starts_with("sed -i ");
            assert!(edits_a_file || !output.is_empty(), "{page}: this command prints nothing: {command}");
            now += &output;
        }
    }
    assert!(commands >= least, "{page} shows what its commands print");
    expect_test::expect_file![path].assert_eq(&now);
    workspace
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
            Some("toml") => None,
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

/// Returns the pages of the manual, and those in the root of the repository.
fn pages() -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for folder in ["", "docs", "docs/guides", "docs/reference", "docs/measurements", "contrib", "examples"] {
        let paths = std::fs::read_dir(root().join(folder)).unwrap().map(|entry| entry.unwrap().path());
        pages.extend(paths.filter(|path| path.extension().is_some_and(|end| end == "md")));
    }
    pages
}

#[test]
fn no_quoted_command_is_cut_or_refused() {
    let mut count = 0;
    for path in pages() {
        let page = std::fs::read_to_string(&path).unwrap();
        for command in quoted_commands(&page) {
            let place = format!("{}: {command}", path.display());
            let words = words_of(&command).unwrap_or_else(|| panic!("a quote is open: {place}"));
            assert_eq!(crate::program::find_usage_error(words), None, "{place}");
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
fn the_readme_names_existing_files() {
    let readme = std::fs::read_to_string(root().join("README.md")).unwrap();
    for part in readme
        .split('`')
        .skip(1)
        .step_by(2)
        .filter(|part| part.starts_with("src/") || part.starts_with("tests/"))
    {
        assert!(root().join(part).exists(), "the README names {part}");
    }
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
    for path in pages() {
        let page = std::fs::read_to_string(&path).unwrap();
        for link in page.split("](").skip(1).map(|rest| rest.split(')').next().unwrap()) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            // The published package has no screenshots and no CI files.
            if link.starts_with("https://") || (file.ends_with(".png") && !root().join(".ci").exists()) {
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
