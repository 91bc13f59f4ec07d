//! Reads a file that a key of the scenario names, and decides how much of it may be shown.
//!
//! A scenario may come from a stranger, and nearly any text is a valid list of names. So the words in a file
//! outside the scenario's folder are never quoted in an error, and become part of the scenario only if the
//! command line names that file.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use rumormill_node::base::text::file_names::to_path;
use rumormill_node::base::text::printable;

use super::file::{MAX_SCENARIO_BYTES, is_pipe, read_bytes};
use crate::cli::{Exit, Failure, print_note, text_file};
use crate::network_files::Message;

/// Where the name of a file was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Source {
    Scenario,
    /// In `--set`.
    CommandLine,
    /// In `--vary`, whose values may come from a stored sweep.
    Sweep,
}

/// The text of a file that a scenario names.
pub(super) struct NamedFile {
    name: String,
    pub(super) text: String,
    source: Source,
    is_inside: bool,
}

impl NamedFile {
    /// Reads a file. Its path is relative to the scenario's folder; if nothing is there, that of an option to
    /// the current folder.
    pub(super) fn read(scenario_name: &str, file: &str, source: Source) -> Result<NamedFile, Failure> {
        let folder = scenario_folder(&to_path(scenario_name));
        let mut path = folder.clone().unwrap_or_default().join(file);
        if source == Source::CommandLine && !path.exists() && Path::new(file).exists() {
            path = file.into();
        }

        let name = printable(&path.display().to_string());
        let metadata = path.metadata().map_err(|error| Failure::io(&name, &error))?;
        let bytes = if metadata.is_file() && metadata.len() == 0 {
            // The files of /proc have the length 0, and reading some of them never ends.
            Vec::new()
        } else if metadata.is_file() || (source != Source::Scenario && is_pipe(&path)) {
            read_bytes(&name, &path)?
        } else {
            return Err(Failure { exit: Exit::Io, text: format!("{name}: this is not a regular file") });
        };

        let text = text_file::decode(bytes, MAX_SCENARIO_BYTES);
        let text = text.map_err(|error| Failure::bad_scenario(format!("{name}: {error}")))?;
        let is_inside = folder.is_some_and(|folder| is_inside(&path, &folder));
        Ok(NamedFile { name, text, source, is_inside })
    }

    /// Returns whether the names in the file may become part of the scenario and of its output.
    pub(super) fn may_show_names(&self) -> bool {
        self.is_inside || self.source == Source::CommandLine
    }

    fn locate(&self, message: &Message) -> String {
        message.line.map_or_else(|| self.name.clone(), |line| format!("{}:{line}", self.name))
    }

    pub(super) fn to_failure(&self, error: &Message) -> Failure {
        let text = match self.source {
            _ if self.is_inside => error.text(),
            Source::CommandLine => {
                format!(
                    "{}\n  (the text is not shown, because the file is outside the scenario's folder)",
                    error.text_without_quotes()
                )
            }
            Source::Scenario | Source::Sweep => {
                "this does not fit the scenario\n  (the cause is not shown, because the file is \
                outside the scenario's folder; copy it there)"
                    .to_owned()
            }
        };
        Failure::bad_scenario(format!("{}: {text}", self.locate(error)))
    }

    /// Returns a note with the name of the file, and without the words that may not be shown.
    pub(super) fn format_note(&self, note: &Message) -> String {
        let text = if self.may_show_names() { note.text() } else { note.text_without_quotes() };
        format!("{}: {text}", self.locate(note))
    }

    pub(super) fn print_notes(&self, notes: &[Message]) {
        for note in notes {
            print_once(format!("note: {}", self.format_note(note)));
        }
    }

    pub(super) fn print_note(&self, text: &str) {
        print_once(format!("note: {}: {text}", self.name));
    }
}

/// Prints a note, unless it was printed before.
/// A sweep that varies a file reads it again for each point of its grid.
pub(super) fn print_once(note: String) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if PRINTED.lock().unwrap_or_else(PoisonError::into_inner).insert(note.clone()) {
        print_note(&note);
    }
}

/// Returns the folder of a scenario file, or the current folder if the scenario is in no file.
/// A scenario from a pipe has no folder.
fn scenario_folder(scenario: &Path) -> Option<PathBuf> {
    if scenario.is_file() {
        return scenario.parent().map(Path::to_owned);
    }
    (!is_pipe(scenario)).then(PathBuf::new)
}

/// Returns whether a file is in a folder or below it, after all symbolic links and `..` are resolved.
fn is_inside(file: &Path, folder: &Path) -> bool {
    match (file.canonicalize(), folder.join(".").canonicalize()) {
        (Ok(file), Ok(folder)) => file.starts_with(folder),
        (Err(_), _) | (_, Err(_)) => false,
    }
}
