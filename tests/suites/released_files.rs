//! The files that tests in Rust have saved with released versions still have their verdicts.
//! `tests/it/released_files.rs` opens the files of the program.

use std::path::{Path, PathBuf};

use support::releases::{list_releases, parse_last_answer};

mod node_tests;
mod replicas;
#[path = "../released/restore.rs"]
mod restore;
mod rust_nodes;

use restore::{read_engine, restore_folder};

/// Returns the folders of the releases that have this engine or a later one.
fn list_releases_since(engine: u32) -> Vec<PathBuf> {
    let mut releases = list_releases();
    releases.retain(|release| read_engine(release) >= engine);
    assert!(!releases.is_empty());
    releases
}

/// Returns the folder of the release that `add.sh` is registering, if any.
fn find_new_release() -> Option<PathBuf> {
    std::env::var_os("RELEASE").map(PathBuf::from)
}

/// Runs `body` in a working directory. This changes the whole process, so call it within `capture_notes`.
fn run_in(directory: &Path, body: impl FnOnce()) {
    let previous = std::env::current_dir().unwrap();
    std::env::set_current_dir(directory).unwrap();
    body();
    std::env::set_current_dir(previous).unwrap();
}
