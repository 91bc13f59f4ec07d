//! Names that the program itself checks, not clap: protocols, workloads, built-in scenarios, kinds of faults,
//! figures.
//!
//! An entry is a command line. It is run, not looked up, so hidden aliases count.

use std::collections::BTreeMap;

use serde_json::Value;
use support::{Workspace, root};

use super::scenarios::Scenarios;

/// The beginning of a test without operations.
const TEST: &str = "test --time-limit 0 --settle 0 --workload";
/// JSON pointers to words of scenario files that are values of options, too, and those options.
const WORDS: [(&str, &str); 3] = [
    ("/topology", "broadcast --topology"),
    ("/nemesis/kinds/0", "broadcast --nemesis"),
    ("/workload/txn-list-append/consistency_models/0", "txn-list-append --consistency-models"),
];
/// Options that take several names with commas. All names of such an option are tried in one run.
const SEVERAL: [&str; 3] = ["--figures", "--nemesis", "--consistency-models"];

/// Lists a command line for each name. `read` are the entries for scenario files.
pub(super) fn entries(scenarios: &Scenarios, read: &[String]) -> Vec<String> {
    let builtin = std::fs::read_dir(root().join("scenarios")).unwrap().map(|entry| entry.unwrap().path());
    let builtin = builtin.filter(|path| path.is_file());
    let mut lines: Vec<String> =
        builtin.map(|path| format!("check {}", path.file_stem().unwrap().to_str().unwrap())).collect();
    for (protocol, workload) in scenarios.protocols() {
        lines.push(format!("serve {protocol}"));
        lines.push(format!("{TEST} {workload} --protocol {protocol}"));
    }

    for given in read.iter().map(|given| serde_json::from_str::<Value>(given).unwrap()) {
        let words =
            WORDS.iter().filter_map(|(place, option)| Some((option, given.pointer(place)?.as_str()?)));
        lines.extend(words.map(|(option, word)| format!("{TEST} {option} {word}")));
    }

    let refused = refused(&lines);
    lines.retain(|line| !refused.iter().any(|(refused, _)| refused == line));
    lines
}

/// Returns the command line that asks for a figure of a workload.
pub(super) fn figure(workload: &str, figure: &str) -> String {
    format!("{TEST} {workload} --figures {figure}")
}

/// Returns the command lines that the program refuses, with its reasons.
pub(super) fn refused(lines: &[String]) -> Vec<(String, String)> {
    let workspace = Workspace::new();
    let refusal = |line: &str| {
        let output = workspace.run(line.split(' '));
        (output.code >= 64).then(|| output.stderr.lines().next().unwrap_or_default().to_owned())
    };

    let mut groups: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for line in lines {
        let (begin, name) = line.rsplit_once(' ').unwrap();
        groups.entry(begin).or_default().push(name);
    }

    let mut refused = Vec::new();
    for (begin, names) in groups {
        let takes_several = SEVERAL.iter().any(|option| begin.ends_with(option));
        if takes_several && refusal(&format!("{begin} {}", names.join(","))).is_none() {
            continue;
        }
        let lines = names.iter().map(|name| format!("{begin} {name}"));
        refused.extend(lines.filter_map(|line| refusal(&line).map(|reason| (line, reason))));
    }
    refused
}
