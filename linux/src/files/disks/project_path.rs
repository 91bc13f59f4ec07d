//! The path at which programs see their working directory.
//! It is the same wherever the project lies, so its length and depth change no run.
//!
//! The folders on that path stand for the real ones above the working directory. So `..` works also for
//! programs that resolve it as text, and a search upwards finds what it would find natively. This module only
//! converts paths; the real ones stay valid.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

/// The names on the fixed path, by their distance from the working directory. They hide real entries, so they
/// are unusual. The path lies outside the disk, so a relative path that is computed from it climbs to the
/// root.
const NAMES: [&str; 8] = ["_project", "_1", "_2", "_3", "_4", "_5", "_6", "simroot"];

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
        let mut folders = real.ancestors().take(NAMES.len());
        let top = folders.position(|folder| folder.parent().is_some() && folder.join(".git").exists());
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

    /// Returns the fixed form of a path of the machine, or `None` if it lies outside the project.
    pub(super) fn to_fixed(&self, path: &Path) -> Option<PathBuf> {
        if !self.is_fixed() {
            return None;
        }
        let (distance, rest) = (0..=self.top)
            .find_map(|distance| Some((distance, path.strip_prefix(self.real_ancestor(distance)).ok()?)))?;
        let mut fixed = PathBuf::from("/");
        fixed.extend(NAMES[distance..].iter().rev());
        fixed.extend(rest);
        Some(fixed)
    }
}
