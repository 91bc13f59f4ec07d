//! Finds the saved failures in files and folders. It opens none of them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rumormill_harness::failure_folder::{UnreadableFolder, list_saved_failures};
use rumormill_node::base::text::file_names::{from_os, to_path};

use crate::cli::Failure;
use crate::cli::load::find_builtin_text;

/// A saved failure, or a path that should have had some.
pub(super) struct FoundFile {
    pub(super) name: String,
    /// Why nothing can be run for this path.
    pub(super) error: Option<Failure>,
}

/// Returns each file once: those that are named, and the `*.json` in folders and below, by name.
/// Hidden entries of folders are skipped.
pub(super) fn find(names: &[String]) -> Vec<FoundFile> {
    let mut search = Search::default();
    for name in names {
        let path = to_path(name);
        if path.is_dir() {
            if !search.add_folder(&path) {
                let text = format!("{name}: this folder has no saved failure (*.json), so nothing is tested");
                search.add_error(&path, Failure::usage(text));
            }
        } else if path.exists() || find_builtin_text(name).is_some() {
            search.add_file(&path);
        } else {
            search.add_error(&path, Failure::usage(format!("{name}: no such file or folder")));
        }
    }
    search.found
}

#[derive(Default)]
struct Search {
    found: Vec<FoundFile>,
    /// The canonical paths of the files in `found`.
    known_files: BTreeSet<PathBuf>,
}

impl Search {
    fn add_file(&mut self, path: &Path) {
        if self.known_files.insert(canonical(path)) {
            self.found.push(FoundFile { name: from_os(path.as_os_str()), error: None });
        }
    }

    fn add_error(&mut self, path: &Path, error: Failure) {
        self.found.push(FoundFile { name: from_os(path.as_os_str()), error: Some(error) });
    }

    /// Returns whether the folder has a file or an error.
    fn add_folder(&mut self, folder: &Path) -> bool {
        let entries = list_saved_failures(folder);
        for entry in &entries {
            match entry {
                Ok(path) => self.add_file(path),
                Err(UnreadableFolder { path, error }) => self.add_error(path, Failure::file(path, error)),
            }
        }
        !entries.is_empty()
    }
}

fn canonical(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}
