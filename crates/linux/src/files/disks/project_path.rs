//! The path at which programs see their working directory.
//! It is the same wherever the repository lies, so the length and depth of that place change no run.
//!
//! Folders below the top of the repository keep their names, by which a workspace lists its members. The
//! others stand for the real ones, so `..` works also for programs that resolve it as text, and a search
//! upwards finds what it would find natively. This module only converts paths; the real ones stay valid.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

/// The names on the fixed path, by their distance from the working directory. They hide real entries, so they
/// are unusual. The path lies outside the disk, so a relative path that is computed from it climbs to the
/// root.
const NAMES: [&str; 8] = ["_project", "_1", "_2", "_3", "_4", "_5", "_6", "simroot"];

/// The entries that mark the top of a repository, in the order in which they are looked for. A copy without
/// version control, as in a container image, still has the files at the top of its workspace.
const TOP_MARKERS: [&str; 8] =
    [".git", ".hg", ".jj", "go.work", "Cargo.lock", "pnpm-lock.yaml", "yarn.lock", "package-lock.json"];

/// The working directory of a node's programs.
#[derive(Clone, Debug)]
pub(super) struct ProjectPath {
    real: PathBuf,
    /// The distance of the top of the repository, or 0 if there is none.
    /// Folders above it belong to the machine, and keep their paths.
    top: usize,
}

/// Returns the distance from the working directory of the folder on the fixed path that has this name.
pub(super) fn find_distance(name: &OsStr) -> Option<usize> {
    NAMES.iter().position(|known| name == *known)
}

impl ProjectPath {
    pub(super) fn new(real: &Path) -> ProjectPath {
        let top = TOP_MARKERS.iter().find_map(|marker| {
            let mut folders = real.ancestors().take(NAMES.len());
            folders.position(|folder| folder.parent().is_some() && folder.join(marker).exists())
        });
        ProjectPath { real: real.to_owned(), top: top.unwrap_or(0) }
    }

    pub(super) fn real(&self) -> &Path {
        &self.real
    }

    /// Returns whether programs see the fixed path. From a deeper project, as many `..` as that path has
    /// names would not reach the root. If the working directory is the root, all of the machine would move.
    pub(super) fn is_fixed(&self) -> bool {
        (1..=NAMES.len()).contains(&self.real.iter().skip(1).count())
    }

    /// Returns the real folder this far above the working directory.
    /// As with `..`, the root is its own parent.
    pub(super) fn real_ancestor(&self, distance: usize) -> &Path {
        self.real.ancestors().nth(distance).unwrap_or(Path::new("/"))
    }

    /// Returns the fixed form of a path of the machine, or `None` if it lies outside the repository.
    pub(super) fn to_fixed(&self, path: &Path) -> Option<PathBuf> {
        if !self.is_fixed() {
            return None;
        }
        let rest = path.strip_prefix(self.real_ancestor(self.top)).ok()?;
        let mut fixed = PathBuf::from("/");
        fixed.extend(NAMES[self.top..].iter().rev());
        fixed.extend(rest);
        Some(fixed)
    }
}
