//! Exit codes and output: the scripts of all releases are run, and the files that they leave are listed by
//! their keys.
//!
//! It knows no format. A key with its type is an entry, whichever value it has.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::{Deserializer, Map, Value};
use support::Workspace;

use super::restore::restore_folder;

/// Keys whose values scripts compare with: words, and the numbers of formats.
/// The value is listed in place of its type.
const WORDS: [&str; 12] = [
    "class",
    "decided",
    "format",
    "kind",
    "maelstrom_verdict",
    "method",
    "outcome",
    "trace",
    "type",
    "valid",
    "verdict",
    "why",
];

/// Keys with the name of such a word, whose values are messages for people or hashes of them.
const TEXTS: [&str; 2] = [".not_tried[].why", ".warnings[].kind"];

/// Objects whose keys depend on what a hunt draws, which may change with the engine.
const DRAWN: [&str; 3] = [".inapplicable.", ".reached.steps.", ".strategies."];

/// Whether the hunts of a script have a warning depends on what they draw. This one has one in every run, and
/// adds it to their files.
const HUNT_WITH_WARNING: &str = r#"
    "$RUMORMILL" hunt -w broadcast -p gossip:fanout=9 --node-count 3 --seeds 0..2 --out warned --json >> hunt.json
    "$RUMORMILL" merge warned --out merged --json >> merge-hunts.json
    rm -r warned merged"#;

/// The counts of faults have a key for each kind that was drawn, and the first seeds draw few. These hunts
/// have the kinds that the scripts of releases have seen, and add them to their files.
const HUNTS_WITH_KINDS: &str = r#"
    for options in "-w echo --node-count 2 --nemesis kill,pause --seeds 0..5" \
        "-w broadcast --node-count 3 --nemesis partition,flaky,slow --rate 5 --seeds 0..8"; do
        "$RUMORMILL" hunt $options --time-limit 5 --json --out drawn | tee -a hunt-of-scenario.json >> hunt.json
        "$RUMORMILL" merge drawn --out merged --json >> merge-hunts.json
        rm -r drawn merged
    done"#;

/// Runs the scripts of these releases with today's program, and lists the exit codes and the output.
pub(super) fn script_outputs(releases: &[PathBuf]) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for release in releases.iter().filter(|release| release.join("surface").is_dir()) {
        let workspace = Workspace::new();
        restore_folder(release, "surface", &workspace.path(""));
        let names: Vec<String> = std::fs::read_dir(workspace.path(""))
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();

        workspace.shell("PATH=${RUMORMILL%/*}:$PATH sh script.sh");
        if workspace.path("merge-hunts.json").exists() {
            workspace.shell(HUNT_WITH_WARNING);
            workspace.shell(HUNTS_WITH_KINDS);
        }

        for name in &names {
            std::fs::remove_file(workspace.path(name)).unwrap();
        }

        list_files(&workspace.path(""), "", &mut found);
    }
    found
}

/// Returns a list without the entries about files that this script does not name.
/// The list of a release also has the keys that it has added to the output of earlier scripts.
pub(super) fn keep_entries_of_script(list: &str, script: &Path) -> String {
    let script = std::fs::read_to_string(script).unwrap();
    let is_of_script = |entry: &&str| match entry.split(' ').collect::<Vec<_>>()[..] {
        ["output" | "column", file, ..] => script.split_whitespace().any(|word| word == file),
        _ => true,
    };
    list.lines().filter(is_of_script).collect::<Vec<_>>().join("\n")
}

/// Lists the files of a folder, and of the folders in it.
fn list_files(folder: &Path, prefix: &str, found: &mut BTreeSet<String>) {
    for entry in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap()) {
        let path = entry.path();
        let name = format!("{prefix}{}", entry.file_name().to_str().unwrap());
        if path.is_dir() {
            list_files(&path, &format!("{name}/"), found);
            continue;
        }

        let text = || std::fs::read_to_string(&path).unwrap();
        match name.rsplit('.').next().unwrap() {
            "codes" => found.extend(text().lines().map(|line| format!("exit {}", line.trim()))),
            "json" | "jsonl" => {
                for value in Deserializer::from_str(&text()).into_iter::<Value>().map_while(Result::ok) {
                    // Each kind of event in a trace has its own keys.
                    let kind = value.get("kind").and_then(Value::as_str).unwrap_or_default();
                    list_keys(&value, &format!("output {name} {kind}"), found);
                }
            }
            "csv" => {
                let columns = text().lines().next().unwrap_or_default().to_owned();
                let columns = columns.split(',').enumerate();
                found.extend(columns.map(|(at, column)| format!("column {name} {} {column}", at + 1)));
            }
            "edn" => {
                let text = text();
                let words = text.split(|c: char| c.is_whitespace() || "{}(),".contains(c));
                found.extend(
                    words.filter(|word| word.starts_with(':')).map(|word| format!("output {name} {word}")),
                );
            }
            _ => {}
        }
    }
}

/// Lists the keys of a value with the types of their values.
fn list_keys(value: &Value, path: &str, found: &mut BTreeSet<String>) {
    let is_text = || TEXTS.iter().any(|key| path.ends_with(key));
    let is_word = || WORDS.iter().any(|key| path.ends_with(&format!(".{key}"))) && !is_text();
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) | Value::String(_) if is_word() || value == "never" => &value.to_string(),
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            for item in items {
                list_keys(item, &format!("{path}[]"), found);
            }
            "array"
        }
        Value::Object(fields) => {
            for (key, value) in fields {
                // A trace quotes messages as the nodes wrote them.
                let is_quoted = key == "body" && fields.contains_key("at_ns");
                let value = if is_quoted { &Value::Object(Map::new()) } else { value };
                // Protocols and workloads may be renamed: it is enough that the old names are accepted.
                let is_choice =
                    fields.len() == 1 && [".protocol", ".workload"].iter().any(|it| path.ends_with(it));
                list_keys(value, &format!("{path}.{}", if is_choice { "*" } else { key }), found);
            }
            "object"
        }
    };

    found.insert(format!("{path} {kind}"));
}

/// Leaves out entries that others imply: types of objects and arrays with content, and null beside another
/// type. Also leaves out the keys of [`DRAWN`] objects.
pub(super) fn concise(found: &BTreeSet<String>) -> Vec<String> {
    let is_drawn = |entry: &&String| DRAWN.iter().any(|path| entry.contains(path));
    let found = &found.iter().filter(|entry| !is_drawn(entry)).cloned().collect();
    let is_implied = |entry: &&String| match entry.rsplit_once(' ') {
        Some((path, "object")) => !entries_with_prefix(found, &format!("{path}.")).is_empty(),
        Some((path, "array")) => !entries_with_prefix(found, &format!("{path}[]")).is_empty(),
        Some((path, "null")) => entries_with_prefix(found, &format!("{path} ")).len() > 1,
        _ => false,
    };
    found.iter().filter(|entry| !is_implied(entry)).cloned().collect()
}

/// The entries that begin with a text.
fn entries_with_prefix<'a>(found: &'a BTreeSet<String>, text: &str) -> Vec<&'a str> {
    let after = found.range(text.to_owned()..).map(String::as_str);
    after.take_while(|entry| entry.starts_with(text)).collect()
}

/// What today's program has in place of an entry; `None` if it has the entry.
pub(super) fn refusal(entry: &str, found: &BTreeSet<String>) -> Option<String> {
    if found.contains(entry) {
        return None;
    }

    let (begin, end) = entry.rsplit_once(' ').unwrap();
    let now = match entry.strip_prefix("exit ").and_then(|rest| rest.split_once(' ')) {
        Some((_, line)) => {
            let line = format!(" {line}");
            entries_with_prefix(found, "exit ").into_iter().filter(|it| it.ends_with(&line)).collect()
        }
        None => entries_with_prefix(found, &format!("{begin} ")),
    };

    if now.is_empty() {
        Some("there is nothing of this name".to_owned())
    } else {
        // What was null may get a value of any type.
        (end != "null").then(|| format!("now {}", now.join(", ")))
    }
}
