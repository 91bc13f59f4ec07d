//! Finds the saved failures in a folder. It opens none of them.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

/// A folder whose entries cannot be listed.
#[derive(Debug)]
pub struct UnreadableFolder {
    /// The given folder, or one below it.
    pub path: PathBuf,
    /// The reason.
    pub error: io::Error,
}

/// Returns the files `*.json` in a folder and below, by name. Hidden entries are skipped.
pub fn list_saved_failures(folder: &Path) -> Vec<Result<PathBuf, UnreadableFolder>> {
    list_below(folder, &mut BTreeSet::new())
}

/// `visited` has the folders so far, because symbolic links may form a cycle.
fn list_below(folder: &Path, visited: &mut BTreeSet<PathBuf>) -> Vec<Result<PathBuf, UnreadableFolder>> {
    if !visited.insert(folder.canonicalize().unwrap_or_else(|_| folder.to_owned())) {
        return Vec::new();
    }

    let entries = std::fs::read_dir(folder)
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect::<Result<BTreeSet<_>, _>>());
    let paths = match entries {
        Ok(paths) => paths,
        Err(error) => return vec![Err(UnreadableFolder { path: folder.to_owned(), error })],
    };

    let is_hidden = |path: &Path| path.file_name().is_some_and(|name| name.as_encoded_bytes()[0] == b'.');
    let mut found = Vec::new();
    for path in paths.into_iter().filter(|path| !is_hidden(path)) {
        if path.is_dir() {
            found.extend(list_below(&path, visited));
        } else if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("json")) {
            found.push(Ok(path));
        }
    }
    found
}
