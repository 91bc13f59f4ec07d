//! The file of a failure as it was found. It keeps the failure if the test is stopped while that is shrunk.

use std::path::PathBuf;

use rumormill_harness::failure_file::to_test_folder;

use super::test_failure::{to_text, to_title};
use crate::run::judging::Summary;
use crate::run::search::finding::to_found_run;
use crate::run::search::protocol::Protocol;
use crate::scenario::Scenario;
use crate::scenario::file::ScenarioFile;

/// A saved failure that a smaller one will replace. Dropping it removes the file, except during a panic.
#[derive(Debug)]
pub(super) struct UnshrunkFile {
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
        let text = to_text(&file).with_title(&format!("unshrunk {}", to_title(scenario, summary)));

        let folder = to_test_folder(protocol.node_type_name(), &scenario.name);
        let path = Some(text.to_path(&folder)).filter(|path| !path.exists());
        UnshrunkFile { path, rows: text.save_in(&folder, &[]) }
    }

    /// Removes the file, once the smaller one is saved.
    pub(super) fn remove(&self) {
        if let Some(path) = &self.path {
            _ = std::fs::remove_file(path);
        }
    }
}

impl Drop for UnshrunkFile {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.remove();
        }
    }
}
