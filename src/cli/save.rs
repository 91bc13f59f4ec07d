//! Saves scenarios with all random choices written out, so that the run can be repeated without drawing them again.
//!
//! Failing scenarios are saved automatically, in the folder `failures/`.

use std::path::{Path, PathBuf};

use rumormill_core::internal::SavedProgram;

use super::Failure;
use super::program::in_virtual_time;
use super::tested_program::environment::{is_same_apart_from_variables, with_variables};
use super::tested_program::with_program;
use crate::atomic_file;
use crate::run::{Protocol, explicit};
use crate::scenario::Scenario;
use crate::scenario::document::Document;

mod failing_run;

pub(super) use failing_run::{FailingRun, ObservedRun};

/// Writes a scenario to a file, with all random choices written out.
pub(super) fn write(protocol: &dyn Protocol, scenario: &Scenario, path: &Path) -> Result<(), Failure> {
    let text = explicit_json(protocol, scenario, in_virtual_time())?;
    let to_failure = |error| Failure::io(&format!("{}: cannot write the scenario", path.display()), &error);
    atomic_file::write(path, text.as_bytes()).map_err(to_failure)
}

/// Saves a failing scenario as `failures/NAME-seed-7.json` and returns the path. If that file holds a different scenario, tries
/// `NAME-seed-7-2.json`, and so on.
pub(super) fn save_failing_scenario(
    protocol: &dyn Protocol,
    scenario: &Scenario,
) -> Result<PathBuf, Failure> {
    save_failure_of_program(protocol, scenario, in_virtual_time())
}

/// Like [`save_failing_scenario`], for a `program` that this command may not run itself.
pub(super) fn save_failure_of_program(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    program: Option<&SavedProgram>,
) -> Result<PathBuf, Failure> {
    let text = explicit_json(protocol, scenario, program)?;
    let folder = Path::new("failures");
    let to_failure = |error| Failure::io("failures/: cannot save the failing scenario", &error);
    std::fs::create_dir_all(folder).map_err(to_failure)?;
    let name = format!("{}-seed-{}", sanitize_file_name(&scenario.name), scenario.seed);
    let numbered_path = |number: u32| match number {
        1 => folder.join(format!("{name}.json")),
        _ => folder.join(format!("{name}-{number}.json")),
    };
    let is_same = |old: Vec<u8>| is_same_apart_from_variables(&old, text.as_bytes());
    let is_taken = |path: &PathBuf| path.exists() && !std::fs::read(path).is_ok_and(is_same);
    let path = (1..).map(numbered_path).find(|path| !is_taken(path)).expect("not every numbered file exists");
    if !path.exists() {
        atomic_file::write(&path, text.as_bytes()).map_err(to_failure)?;
    }
    Ok(path)
}

fn explicit_json(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    program: Option<&SavedProgram>,
) -> Result<String, Failure> {
    let program = program.map(with_variables);
    Ok(with_program(to_document(&explicit(protocol, scenario))?, program.as_ref()).root().pretty())
}

pub(super) fn to_document(scenario: &Scenario) -> Result<Document, Failure> {
    let json = serde_json::to_string(scenario).map_err(Failure::internal)?;
    Document::parse("the scenario", &json).map_err(Failure::internal)
}

/// Makes a name safe for file names on any system. Keeps letters, digits, `-`, `_`, and dots that are not at the start.
pub(super) fn sanitize_file_name(name: &str) -> String {
    /// Maximum length in characters. Most systems allow file names of 255 bytes, and a character has up to 4.
    const MAX_FILE_NAME_CHARS: usize = 50;
    let sanitize = |c: char| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '-' };
    let name: String = name.trim_start_matches('.').chars().take(MAX_FILE_NAME_CHARS).map(sanitize).collect();
    if name.is_empty() { "scenario".to_owned() } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_name_becomes_a_safe_file_name() {
        for (name, expected) in [
            ("broadcast-gossip", "broadcast-gossip"),
            ("v1.2_été", "v1.2_été"),
            ("", "scenario"),
            ("..", "scenario"),
            ("../../etc/passwd", "-..-etc-passwd"),
            ("a b\0c:\\d\n", "a-b-c--d-"),
        ] {
            assert_eq!(sanitize_file_name(name), expected, "{name:?}");
        }
        assert_eq!(sanitize_file_name(&"\u{10400}".repeat(300)).len(), 200);
    }
}
