//! Finds the saved failures in files and folders. It opens none of them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::base::text::file_names::{from_os, to_path};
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
            if !search.add_folder(&path, &mut BTreeSet::new()) {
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
    /// `visited` has the folders so far, because symbolic links may form a cycle.
    fn add_folder(&mut self, folder: &Path, visited: &mut BTreeSet<PathBuf>) -> bool {
        if !visited.insert(canonical(folder)) {
            return false;
        }

        let entries = std::fs::read_dir(folder)
            .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect::<Result<BTreeSet<_>, _>>());
        let paths = match entries {
            Ok(paths) => paths,
            Err(error) => {
                self.add_error(folder, Failure::file(folder, &error));
                return true;
            }
        };

        let is_hidden = |path: &Path| path.file_name().is_some_and(|name| name.as_encoded_bytes()[0] == b'.');
        let mut has_entry = false;
        for path in paths.iter().filter(|path| !is_hidden(path)) {
            if path.is_dir() {
                has_entry |= self.add_folder(path, visited);
            } else if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("json")) {
                self.add_file(path);
                has_entry = true;
            }
        }
        has_entry
    }
}

fn canonical(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}
