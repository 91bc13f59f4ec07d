//! Saves scenarios with all random choices written out, so that the run can be repeated without drawing them
//! again.
//!
//! Failing scenarios are saved automatically, in the folder `failures/`.

use std::path::{Path, PathBuf};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::scenario::file::{FoundRun, ScenarioFile};
use rumormill_engine::scenario::names::with_node_names;
use rumormill_engine::scenario::saved_program::SavedProgram;
use rumormill_engine::sim::ENGINE;
use rumormill_engine::sim::script::AnchoredFault;
use rumormill_engine::workload::Verdict;
use rumormill_programs::deployment::REQUESTS;
use rumormill_programs::output_files::choose_path;
use rumormill_search::anchors::find_anchors;
use rumormill_search::finding::to_found_run;
use rumormill_search::unknown_runs::UNKNOWN_FOLDER;
use rumormill_search::{Protocol, Summary, explicit};

use crate::atomic_file;
use crate::failure::Failure;
use crate::report::commands::to_public_option;
use crate::subject::Subject;

/// The key of a scenario that has a [`SavedProgram`].
pub(crate) const PROGRAM_KEY: &str = "tested_program";

/// The folder of saved failures, in the working directory.
pub(crate) const FOLDER: &str = "failures";

/// The file of a failing scenario.
#[derive(Clone, Debug)]
pub(crate) struct SavedFile {
    pub(crate) path: PathBuf,
    /// False if the file already had this scenario.
    pub(crate) is_new: bool,
}

/// Writes a scenario to a file, with all random choices written out.
pub(crate) fn write(subject: Subject, scenario: &Scenario, path: &Path) -> Result<(), Failure> {
    let document = to_document(&explicit(subject.protocol, scenario));
    let text = format_new_file(document, subject.to_saved_program().as_ref());
    let to_failure = |error| Failure::io(&format!("{}: cannot write the scenario", path.display()), &error);
    atomic_file::write(path, text.as_bytes()).map_err(to_failure)
}

/// Saves a failing scenario as `failures/NAME-seed-7.json` and returns the path.
/// If that file holds a different scenario, tries `NAME-seed-7-2.json`, and so on.
/// `summary` is that of its run, if there is one.
pub(crate) fn save_failing_scenario(
    subject: Subject,
    scenario: &Scenario,
    summary: Option<&Summary>,
) -> Result<PathBuf, Failure> {
    save_failure_of_program(subject.protocol, scenario, summary, subject.to_saved_program().as_ref())
        .map(|file| file.path)
}

/// Like [`save_failing_scenario`], for a `program` that this command may not run itself.
pub(crate) fn save_failure_of_program(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: Option<&Summary>,
    program: Option<&SavedProgram>,
) -> Result<SavedFile, Failure> {
    let anchors = summary.and_then(|summary| summary.programs.anchors.as_deref());
    let found = summary.map_or_default(|summary| to_found_run(scenario, summary));
    save_text(scenario, &format_failure(protocol, scenario, anchors, found, program), Path::new(FOLDER))
}

/// Saves the run of a hunt that has no verdict. It must list its faults and requests.
pub(crate) fn save_unknown_run(
    subject: Subject,
    scenario: &Scenario,
    hunt_folder: Option<&Path>,
) -> Result<PathBuf, Failure> {
    let text = format_new_file(to_document(scenario), subject.to_saved_program().as_ref());
    Ok(save_text_of_hunt(scenario, &text, UNKNOWN_FOLDER, hunt_folder)?.path)
}

/// If `folder` cannot be written, and the hunt has a folder of its own, saves the text in there.
pub(super) fn save_text_of_hunt(
    scenario: &Scenario,
    text: &str,
    folder: &str,
    hunt_folder: Option<&Path>,
) -> Result<SavedFile, Failure> {
    match (save_text(scenario, text, Path::new(folder)), hunt_folder) {
        (Err(_), Some(hunt_folder)) => save_text(scenario, text, &hunt_folder.join(FOLDER)),
        (result, _) => result,
    }
}

/// Saves a scenario that still draws from its seed. Writing its choices out would need a run that ends.
pub(crate) fn save_as_drawn(scenario: &Scenario) -> Result<PathBuf, Failure> {
    Ok(save_text(scenario, &to_document(scenario).root().pretty(), Path::new(FOLDER))?.path)
}

fn save_text(scenario: &Scenario, text: &str, folder: &Path) -> Result<SavedFile, Failure> {
    let to_failure =
        |error| Failure::io(&format!("{}/: cannot save the failing scenario", folder.display()), &error);
    std::fs::create_dir_all(folder).map_err(to_failure)?;
    let name = format!("{}-seed-{}.json", sanitize_file_name(&scenario.name), scenario.seed);
    let is_same = |old: Vec<u8>| is_same_apart_from_variables(&old, text.as_bytes());
    let path = choose_path(&folder.join(name), |path| std::fs::read(path).is_ok_and(is_same));
    let is_new = !path.exists();
    if is_new {
        atomic_file::write(&path, text.as_bytes()).map_err(to_failure)?;
    }
    Ok(SavedFile { path, is_new })
}

/// Returns the file of a failure: its explicit scenario, its anchors and its program.
/// It expects no failure, so that its run exits with 1 until the bug is fixed.
pub(super) fn format_failure(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    recorded: Option<&[AnchoredFault]>,
    found: FoundRun,
    program: Option<&SavedProgram>,
) -> String {
    let mut scenario = explicit(protocol, scenario);
    scenario.expect.verdict.take_if(|verdict| *verdict == Verdict::Fail);
    let anchors = Some(find_anchors(protocol, &scenario, recorded));
    format_new_file(ScenarioFile { scenario, anchors, found }.to_document(), program)
}

/// Returns a document as the file of a run that has just been made.
/// That of a program names the engine even without a digest, so that `regress` can tell it from older files.
pub(crate) fn format_new_file(mut document: Document, program: Option<&SavedProgram>) -> String {
    let expect: Expect = document.get("expect").and_then(Result::ok).unwrap_or_default();
    if program.is_some() && expect.engine != Some(ENGINE) {
        let expect = Expect { digest: None, engine: Some(ENGINE), ..expect };
        let json = serde_json::to_string(&expect).expect("expectations can be written as JSON");
        document.set(&format!("expect={json}")).expect("a scenario is an object");
    }
    with_program(document, program).root().pretty()
}

pub(crate) fn to_document(scenario: &Scenario) -> Document {
    ScenarioFile { scenario: scenario.clone(), anchors: None, found: FoundRun::default() }.to_document()
}

/// Makes a name safe for file names on any system.
/// Keeps letters, digits, `-`, `_`, and dots that are not at the start.
pub(crate) fn sanitize_file_name(name: &str) -> String {
    /// Maximum length in characters. Most systems allow file names of 255 bytes, and a character has up to 4.
    const MAX_FILE_NAME_CHARS: usize = 50;
    let sanitize = |c: char| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '-' };
    let name: String = name.trim_start_matches('.').chars().take(MAX_FILE_NAME_CHARS).map(sanitize).collect();
    if name.is_empty() { "scenario".to_owned() } else { name }
}

/// Returns the document with this program in the key `tested_program`, or without the key.
pub(crate) fn with_program(mut document: Document, program: Option<&SavedProgram>) -> Document {
    if has_key(&document, "system") {
        document = with_node_names(&document);
    }

    match program {
        Some(program) => {
            let mut program = program.clone();
            program.env = program.env.iter().map(|option| to_public_option(option).to_owned()).collect();
            let json = serde_json::to_string(&program).expect("a program can be written as JSON");
            document.set(&format!("{PROGRAM_KEY}={json}")).expect("a scenario is an object");
        }
        None => document.remove_key(PROGRAM_KEY),
    }
    document
}

pub(crate) fn has_key(document: &Document, path: &str) -> bool {
    document.root().find(path).is_some_and(|item| item.json() != "null")
}

/// Returns whether two saved scenarios are equal, apart from their variables.
fn is_same_apart_from_variables(a: &[u8], b: &[u8]) -> bool {
    let parse = |text| {
        let mut scenario: serde_json::Value = serde_json::from_slice(text).ok()?;
        scenario.get_mut(PROGRAM_KEY)?.as_object_mut()?.remove("variables");
        Some(scenario)
    };
    a == b || parse(a).is_some_and(|a| Some(a) == parse(b))
}

/// Formats the JSON of a scenario for a file, with the program that its nodes run.
pub(crate) fn format_with_program(json: &str, subject: Subject) -> String {
    let document = Document::parse("the scenario", json).expect("a serialized scenario is valid JSON");
    format_new_file(document, subject.to_saved_program().as_ref())
}

/// The folder of saved failures, created before it is needed.
/// If it is new and stays empty, dropping this removes it.
///
/// A program may notice a new folder: Python lists that of its script.
/// So all runs of a hunt, and their repetitions, must see it.
pub(crate) struct EarlyFolder {
    is_new: bool,
}

impl EarlyFolder {
    /// Creates the folder. An error is reported only if a failure cannot be saved.
    pub(crate) fn create() -> EarlyFolder {
        EarlyFolder { is_new: std::fs::create_dir(FOLDER).is_ok() }
    }
}

impl Drop for EarlyFolder {
    fn drop(&mut self) {
        if self.is_new {
            _ = std::fs::remove_dir(FOLDER);
        }
    }
}

/// Returns a scenario of a system file with the identity of its failure, and the types of requests that its
/// run has served.
pub(crate) fn with_identity(mut scenario: Scenario, summary: &Summary) -> Scenario {
    let identity = summary.fingerprint(&scenario);
    if let Some(system) = &mut scenario.system {
        system.failure = identity;
        system.covered = summary.programs.covered_writes.clone();
        system.served = (scenario.workload.name == REQUESTS).then(|| summary.programs.served_types.clone());
    }
    scenario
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
