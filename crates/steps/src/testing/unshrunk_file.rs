//! The file of a failure as it was found. It keeps the failure if the test is stopped while that is shrunk.

use std::path::{Path, PathBuf};

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::scenario::traits::to_failure_folder;
use rumormill_harness::failure_file::write_at_once;
use rumormill_search::finding::to_found_run;
use rumormill_search::judging::Summary;
use rumormill_search::protocol::Protocol;

use super::test_failure::{to_safe_title, to_text, to_title};
use super::whole_run::to_run_path;

/// A saved failure that a smaller one will replace. Dropping it removes the file, except during a panic.
#[derive(Debug)]
pub(super) struct UnshrunkFile {
    test_name: String,
    /// `None` if this test has not written it. A file of an earlier test is the user's, and stays.
    path: Option<PathBuf>,
    /// The row of a report with its path, or with the reason why it is missing.
    pub(super) rows: String,
}

impl UnshrunkFile {
    /// Saves a scenario whose run has this summary, without making any run.
    pub(super) fn save(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> UnshrunkFile {
        let found = to_found_run(scenario, summary);
        let file = ScenarioFile { scenario: scenario.clone(), anchors: None, found };

        let is_retested = scenario.traits.own_folder.is_some();
        let title = if is_retested { to_safe_title(scenario, summary) } else { to_title(scenario, summary) };
        let folder = to_failure_folder(scenario, protocol.node_type_name());
        let text = to_text(&file).with_title(&format!("unshrunk {title}"));
        let path = Some(text.to_path(&folder)).filter(|path| !path.exists());
        let rows = text.save_in(&folder, &[]);

        // A note without a position and a fingerprint makes the next start shrink from the beginning.
        if is_retested && let Some(path) = &path {
            _ = write_at_once(&to_note_path(&scenario.name, path), b"\n");
        }
        UnshrunkFile { test_name: scenario.name.clone(), path, rows }
    }

    /// Removes the file, once the smaller one is saved.
    pub(super) fn remove(&self) {
        if let Some(path) = &self.path {
            remove_saved(&self.test_name, path);
        }
    }

    /// Leaves the file, because no smaller one could be saved.
    pub(super) fn keep(mut self) {
        self.path = None;
    }
}

impl Drop for UnshrunkFile {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.remove();
        }
    }
}

/// Removes a saved failure with its note, and its folder if that is then empty.
pub(super) fn remove_saved(test_name: &str, saved: &Path) {
    _ = std::fs::remove_file(to_note_path(test_name, saved));
    _ = std::fs::remove_file(saved);
    if let Some(folder) = saved.parent() {
        _ = std::fs::remove_dir(folder);
    }
}

/// Returns the path of the note that says where the shrinking of a saved failure has stopped.
pub(super) fn to_note_path(test_name: &str, saved: &Path) -> PathBuf {
    to_run_path(test_name, &saved.file_stem().unwrap_or_default().to_string_lossy())
        .with_extension("shrinking")
}
