//! Reads a release: its engine, and its folders as they were written, with the files that are stored elsewhere.
//! The tests of several packages include this module. `README.md` says which files are shared.

use std::fs;
use std::path::Path;

/// Copies `folder`, which is a path within a release such as `files/hosts`, into the folder `to`.
pub(crate) fn restore_folder(release: &Path, folder: &str, to: &Path) {
    // Git stores no folder whose files are all shared.
    if release.join(folder).exists() {
        copy_folder(&release.join(folder), to);
    }

    // A release that `add.sh` is registering has no list yet.
    let shared = fs::read_to_string(release.join("shared.tsv")).unwrap_or_default();
    for line in shared.lines() {
        let (path, original) = line.split_once('\t').unwrap();
        if let Ok(path) = Path::new(path).strip_prefix(folder) {
            copy_file(&release.with_file_name(original), &to.join(path));
        }
    }

    assert!(to.read_dir().is_ok_and(|mut entries| entries.next().is_some()), "{release:?} has no {folder}");
}

/// Returns the engine of the release in a folder.
pub(crate) fn read_engine(release: &Path) -> u32 {
    let text = fs::read_to_string(release.join("opened.tsv")).unwrap();
    text.lines().next().unwrap().strip_prefix("engine\t").unwrap().parse().unwrap()
}

fn copy_folder(from: &Path, to: &Path) {
    for entry in from.read_dir().unwrap() {
        let entry = entry.unwrap();
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &to.join(entry.file_name()));
        } else {
            copy_file(&entry.path(), &to.join(entry.file_name()));
        }
    }
}

fn copy_file(from: &Path, to: &Path) {
    fs::create_dir_all(to.parent().unwrap()).unwrap();
    fs::copy(from, to).unwrap_or_else(|error| panic!("cannot copy {from:?}: {error}"));
}
