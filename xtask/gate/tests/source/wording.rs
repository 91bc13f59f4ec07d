//! No code of the library decides by a text that is written for people, so rewording a message changes no
//! verdict and no exit code.

use std::collections::BTreeSet;

use crate::tidy::{before_tests, is_tests, library};

/// Methods that search a text.
const SEARCHES: &str = "contains starts_with ends_with find rfind matches split rsplit split_once rsplit_once strip_prefix strip_suffix \
                        trim_start_matches trim_end_matches";

/// The literals that the library may look for, each group with its reason.
const EXCEPTIONS: &[(&str, &[&str])] = &[
    (
        "errors of serde, which has no kinds for them",
        &[" at line ", "key must be", "unknown field `type`", "a sequence", "a map", "struct "],
    ),
    ("formats of stored files and released fields", &["unknown, ", "write, state ", "error "]),
    ("names that Linux gives to open files", &["socket:", "pipe:", "cwd"]),
    ("names of keys, figures and programs", &["size", "protocol", "nemesis", "stable", "ruby", "python"]),
    ("the type of a mount in /proc", &["cgroup"]),
    ("how shells say that a program is missing", &[": command not found", ": not found"]),
    ("how the standard library begins the panic of an assertion", &["assertion "]),
    ("a plural in the sentence of a user's check", &["ies"]),
    ("the types of datagrams in traces", &["udp"]),
    ("a path in the source of a user's program", &["cli::main"]),
    ("folders in the paths of source files", &["src", "library"]),
    ("the prefix of temporary files", &["tmp"]),
    ("the unit of --budget", &["runs", "run"]),
    (
        "how other programs mark an error in their logs",
        &["error:", "panicked at ", "most recent call first", "goroutine "],
    ),
    ("layout of a text that is only shown", &["large"]),
    ("the types of packets of byte streams", &["stream:"]),
    ("functions on a stack, and the field of an error that has one", &["quanta::", "backtrace"]),
    (
        "panics of tokio and errors of the C library, which reach us only as text",
        &["IO is disabled", "no signal driver", "Bad file descriptor"],
    ),
    (
        "panics of the compiler's checks, which reach us only as text",
        &["attempt to {operation} with overflow"],
    ),
    ("words of SQL and of Redis' protocol", &["select ", " from ", " join ", "subscribe", "message"]),
];

/// Splits a line into its string literals, each with the code before and after it.
fn literals(line: &str) -> Vec<(&str, &str, &str)> {
    let is_quote = |index: &usize| !line[..*index].ends_with(['\\', '\'']);
    let quotes: Vec<usize> = line.match_indices('"').map(|(index, _)| index).filter(is_quote).collect();
    let (pairs, _) = quotes.as_chunks();
    pairs.iter().map(|&[open, close]| (&line[..open], &line[open + 1..close], &line[close + 1..])).collect()
}

/// Returns the words and phrases by which the code decides something, and the kinds of problems that bypass
/// their enums.
fn deciding_literals(code: &str) -> Vec<&str> {
    let mut found = Vec::new();
    for line in code.lines().filter(|line| !line.trim_start().starts_with("//")) {
        for (before, literal, after) in literals(line) {
            let is_prose = literal.chars().all(|c| c.is_ascii_alphabetic() || " ,:;'`{}".contains(c));
            let has_word = literal
                .split([' ', ',', ':'])
                .any(|word| word.len() >= 3 && word.chars().all(|c| c.is_ascii_lowercase()));
            if !is_prose || !has_word {
                continue;
            }

            let before = before
                .trim_end_matches("&format!(")
                .trim_end_matches(['&', 'b'])
                .trim_end_matches("Some(")
                .trim_end();

            let after = after.trim_start_matches([')', ' ']);
            let is_searched = SEARCHES.split(' ').any(|method| before.ends_with(&format!(".{method}(")));
            let is_compared = ["==", "!="].iter().any(|sign| before.ends_with(sign))
                || ["==", "!=", "=>", "| \""].iter().any(|sign| after.starts_with(sign))
                || before.ends_with("\" |")
                || (before.contains('[') && after.contains("].contains("));

            // A single word that is compared as a whole is a key, a tag or a name.
            let is_message = literal.contains(' ') || line.contains("problem.");
            if is_searched || (is_compared && is_message) || before.ends_with("Problem::new(") {
                found.push(literal);
            }
        }
    }
    found
}

#[test]
fn the_library_does_not_read_its_own_messages() {
    let mut unused: BTreeSet<&str> = EXCEPTIONS.iter().flat_map(|(_, literals)| *literals).copied().collect();
    let allowed = unused.clone();
    let mut offences = Vec::new();
    for (file, text) in library() {
        if !file.ends_with(".rs") || is_tests(&file) {
            continue;
        }
        for literal in deciding_literals(before_tests(&text)) {
            unused.remove(literal);
            if !allowed.contains(literal) {
                offences.push(format!("{file}: {literal:?}"));
            }
        }
    }

    assert!(offences.is_empty(), "decide by an enum, and make the text from it:\n{}", offences.join("\n"));
    assert!(unused.is_empty(), "remove these exceptions: {unused:?}");
}

#[test]
fn the_rule_finds_each_way_of_deciding_by_text() {
    for line in [
        r#"let exit = if reason.starts_with("ended") { Exit::NodeFails } else { Exit::Usage };"#,
        r#"warnings.iter().any(|warning| warning.contains("this system or its container forbids"))"#,
        r#"match fingerprint.strip_prefix("bound: ") {"#,
        r#"failure.starts_with(&format!("{name}: unknown, "))"#,
        r#""talks early" => MaelstromBehaviour::MayMute,"#,
        r#"(_, "wrong answer") => advice,"#,
        r#"["does not read", "late"].contains(&kind)"#,
        r#"if problem.kind == "silent" {"#,
        r#"Problem::new("livelock", text)"#,
    ] {
        assert!(!deciding_literals(line).is_empty(), "{line}");
    }
    for line in [r#"if tag == "init" {"#, r#"text.split_once("..")"#, r#"Kind::Late => "came too late","#] {
        assert!(deciding_literals(line).is_empty(), "{line}");
    }
}
