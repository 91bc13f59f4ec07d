//! Scripts that were written for a release keep working: their command lines and the output that they read
//! may only be extended.
//!
//! `tests/released/NAME/surface.txt` lists the options, accepted words, exit codes, JSON keys and CSV columns
//! of a release. The test fails if today's program lacks an entry. It never changes such a list, not even
//! with `UPDATE_EXPECT=1`.
//!
//! The quick size must not grow with the releases, so it has only the script and the list of the newest.
//!
//! `tests/released/add.sh` registers a release.
//! It sets `RELEASE` to the folder in which this test writes the list, once.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use options::Options;
use scenarios::Scenarios;
use support::{TRACING, is_quick, root, skip_without};

mod options;
mod output;
#[path = "../released/restore.rs"]
mod restore;
mod runs;
mod scenarios;

/// The protocols that only stand for programs of the user.
const PLACEHOLDERS: [&str; 2] = ["command", "requests"];

/// The beginning of the entries that only a run of traced programs writes.
const TRACED_OUTPUT: &str = "output traced-";

/// Advice about missing entries, by their first word.
const ADVICE: &str = "\
Scripts that were written for a release need them.
  option, run, figure, scenario: keep the old name as a hidden alias
  output: write the old key, too, with a value of the old type
  column: put new columns behind the old ones
  exit: end with the old code";

#[test]
fn scripts_written_for_a_release_keep_working() {
    let new_release = std::env::var_os("RELEASE");
    let has_only_newest = new_release.is_none() && is_quick();
    let releases = if has_only_newest { vec![find_newest_release()] } else { releases() };
    let output = output::script_outputs(&releases);
    let lists: Vec<PathBuf> =
        releases.iter().map(|release| release.join("surface.txt")).filter(|list| list.exists()).collect();
    assert!(!lists.is_empty());

    if let Some(folder) = new_release {
        let earlier: Vec<String> = lists.iter().map(|list| std::fs::read_to_string(list).unwrap()).collect();
        let earlier: BTreeSet<&str> = earlier.iter().flat_map(|list| list.lines()).collect();
        let entries = entries(&output).into_iter().filter(|entry| !earlier.contains(entry.as_str()));
        write_once(&Path::new(&folder).join("surface.txt"), entries);
    }

    // Only a release needs all of today's entries, but they must be found at any time.
    assert!(Scenarios::current().entries().len() > 300);
    let missing = lists.iter().flat_map(|list| {
        let mut text = std::fs::read_to_string(list).unwrap();
        if has_only_newest {
            text = output::keep_entries_of_script(&text, &list.with_file_name("surface/script.sh"));
        }

        let release = list.parent().unwrap().file_name().unwrap().display().to_string();
        missing(&text, &output).into_iter().map(move |entry| format!("{release}: {entry}"))
    });
    let missing: Vec<String> = missing.collect();
    assert!(missing.is_empty(), "{}\n\n{} entries are missing. {ADVICE}", missing.join("\n"), missing.len());
}

/// Files and folders of a release, without which some promise would be unchecked.
const PARTS: [&str; 4] = ["files", "shared.tsv", "opened.tsv", "surface.txt"];
/// The release that is older than the promise about commands and code.
const FIRST: &str = "c4fe1c9";

#[test]
fn every_release_is_registered_completely() {
    // `add.sh` runs this test while it registers a release.
    if std::env::var_os("RELEASE").is_some() {
        return;
    }

    let mut missing = Vec::new();
    let mut count = 0;
    for release in releases() {
        let name = release.file_name().unwrap().to_str().unwrap();
        let parts = if name == FIRST { &PARTS[..3] } else { &PARTS[..] };
        let absent = parts.iter().filter(|part| !release.join(part).exists());
        missing.extend(absent.map(|part| format!("tests/released/{name}/{part}")));
        count += 1;
    }

    assert!(count >= 4, "{count} releases");
    assert!(
        missing.is_empty(),
        "{}\n\ntests/released/README.md says how to register a release",
        missing.join("\n")
    );
}

/// Returns the folders of all releases.
fn releases() -> Vec<PathBuf> {
    let entries = std::fs::read_dir(root().join("tests/released")).unwrap();
    let mut folders: Vec<PathBuf> =
        entries.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir()).collect();
    folders.sort();
    folders
}

/// Returns the folder of the release with the highest engine among those that have a script.
fn find_newest_release() -> PathBuf {
    let with_script = releases().into_iter().filter(|release| release.join("surface/script.sh").exists());
    with_script.max_by_key(|release| restore::read_engine(release)).unwrap()
}

/// Lists what today's program accepts and writes.
fn entries(output: &BTreeSet<String>) -> BTreeSet<String> {
    let scenarios = Scenarios::current();
    let read = scenarios.entries();
    let runs = runs::entries(&scenarios, &read);
    let accepted = [
        ("option", Options::current().entries()),
        ("scenario", read),
        ("run", runs),
        ("figure", scenarios.figures()),
    ];

    let accepted = accepted
        .into_iter()
        .flat_map(|(kind, lines)| lines.into_iter().map(move |it| format!("{kind} {it}")));
    accepted.chain(output::concise(output)).collect()
}

/// Returns the entries of a list that today's program lacks, with the reasons.
fn missing(list: &str, output: &BTreeSet<String>) -> Vec<String> {
    let mut options = Options::current();
    let scenarios = Scenarios::current();
    let mut missing = Vec::new();
    let mut runs = Vec::new();
    let skips_traced = list.contains(TRACED_OUTPUT) && skip_without(&[TRACING]);

    for entry in list.lines() {
        if skips_traced && entry.starts_with(TRACED_OUTPUT) {
            continue;
        }

        let (kind, text) = entry.split_once(' ').unwrap();
        let reason = match kind {
            "option" => options.refusal(text),
            "scenario" => scenarios.refusal(text),
            "figure" => {
                let names: Vec<&str> = text.split(' ').collect();
                // These workloads run only with a traced client.
                if !PLACEHOLDERS.contains(&names[1]) {
                    runs.push(runs::figure(names[1], names[2]));
                }
                scenarios.refusal_of_figure(names[0], names[1], names[2])
            }
            "run" => {
                runs.push(text.to_owned());
                None
            }
            _ => output::refusal(entry, output),
        };

        missing.extend(reason.map(|reason| format!("{entry}\n    {reason}")));
    }

    let refused = runs::refused(&runs).into_iter();
    missing.extend(refused.map(|(line, reason)| format!("run {line}\n    {reason}")));
    missing
}

/// Writes the list of a release. Fails if there is one.
fn write_once(path: &Path, entries: impl Iterator<Item = String>) {
    let file = OpenOptions::new().write(true).create_new(true).open(path);
    let mut file = file.unwrap_or_else(|error| panic!("{}: a list is written once: {error}", path.display()));
    for entry in entries {
        writeln!(file, "{entry}").unwrap();
    }
}
