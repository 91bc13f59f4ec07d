//! Copies files to a disk at its creation, and from the disks of a failing run for inspection.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, lchown, symlink};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::text::printable;
use rumormill_node::node::volume::{PAGE, WHOLE_FILE, ZEROS, to_pages};

use super::Disks;
use super::disk::{Disk, walk};
use super::lower_layer::FIRST_REVEALED_INODE;
use super::paths::{DATA, HELD, HOST, TEMPORARY, UNLISTED};
use super::real_files::visit_pages;
use super::real_folder::remove_tree;
use crate::system::{lock, shortage};

/// Maximum number of seeds whose disks one command keeps.
const MAX_KEPT_SEEDS: usize = 20;

/// The name of a kept node's folder for its working directory.
const KEPT_WORKING_FOLDER: &str = "cwd";

/// The runs whose disks a command has kept: for each seed the digest of its first failing run, and what the
/// report says.
#[derive(Debug, Default)]
pub struct KeptDisks(Mutex<IndexMap<u64, (String, String)>>);

impl KeptDisks {
    /// Keeps the disks of a failing run, if the user wants that and it is the first of its seed.
    /// Returns a line for the report.
    pub fn keep(&self, disks: &Disks, seed: u64, digest: String) -> Option<String> {
        let folder = lock(&disks.0).options.keep_in.as_ref()?.join(format!("seed-{seed}"));
        let mut kept = lock(&self.0);
        if let Some((kept_digest, text)) = kept.get(&seed) {
            return (*kept_digest == digest).then(|| text.clone());
        }

        if kept.len() == MAX_KEPT_SEEDS {
            return Some(format!(
                "the disks are not kept, because those of {MAX_KEPT_SEEDS} seeds are; run this seed alone"
            ));
        }

        let copy =
            |(node, disk): &(_, super::SharedDisk)| lock(disk).copy_to(&folder.join(format!("{node}")));
        let name = printable(&folder.to_string_lossy());
        let text = match disks.list().iter().try_for_each(copy) {
            Ok(()) => format!("the files of each node at the end of the run are in {name}"),
            Err(error) => format!("the disks could not be kept in {name}: {error}"),
        };
        kept.insert(seed, (digest, text.clone()));
        Some(text)
    }
}

impl Disk {
    /// Replaces a folder by the files that the node has made or changed.
    fn copy_to(&mut self, folder: &Path) -> io::Result<()> {
        if fs::symlink_metadata(folder).is_ok() {
            // Every kept disk has these two.
            if ![DATA, TEMPORARY].iter().all(|name| folder.join(name).is_dir()) {
                return Err(io::Error::other(format!("{} exists, and is not a kept disk", folder.display())));
            }
            remove_tree(folder)?;
        }

        for (path, real) in walk(self.root())? {
            let is_machines = self.inode(real.ino()) >= FIRST_REVEALED_INODE && !real.is_file();
            let is_unlisted = UNLISTED.iter().any(|name| path == self.root().join(name));
            if is_machines || is_unlisted || path.starts_with(self.root().join(HELD)) {
                continue;
            }

            let short = self.shorten(&path);
            let target = match (short.strip_prefix("."), short.strip_prefix("/")) {
                (Ok(rest), _) => folder.join(KEPT_WORKING_FOLDER).join(rest),
                (_, Ok(rest)) => folder.join(HOST).join(rest),
                _ => folder.join(&short),
            };
            fs::create_dir_all(if real.is_dir() { &target } else { target.parent().unwrap_or(folder) })?;
            if !real.is_dir() {
                copy_entry(&path, &real, &target)?;
            }
        }
        Ok(())
    }
}

/// Copies the content of a folder into another, with owners and permissions.
pub(super) fn copy_tree(source: &Path, target: &Path) -> io::Result<()> {
    let entries = walk(source)?;
    let to_target = |path: &Path| -> PathBuf { target.join(path.trim_prefix(source)) };
    for (path, real) in entries.iter().skip(1) {
        let with_path =
            |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", path.display()));
        copy_entry(path, real, &to_target(path)).map_err(with_path)?;
    }

    // A folder may be read-only, so its permissions come after its content.
    for (path, real) in entries.iter().rev().filter(|(_, real)| real.is_dir()) {
        copy_attributes(real, &to_target(path))?;
    }
    Ok(())
}

/// Copies a file or a link, or creates an empty folder. Leaves out sockets, pipes and devices.
fn copy_entry(source: &Path, real: &Metadata, target: &Path) -> io::Result<()> {
    match real.file_type() {
        kind if kind.is_dir() => fs::create_dir(target),
        kind if kind.is_symlink() => symlink(fs::read_link(source)?, target),
        kind if kind.is_file() => copy_file(source, target),
        _ => Ok(()),
    }
}

/// Copies a regular file with its owner and permissions. Pages of zeros become holes.
pub(super) fn copy_file(source: &Path, target: &Path) -> io::Result<()> {
    let source = File::open(source)?;
    let real = source.metadata()?;
    let copy = File::create_new(target)?;
    visit_pages(&source, &to_pages(&WHOLE_FILE), |number, page| {
        if *page == ZEROS {
            Ok(())
        } else {
            shortage::claim(PAGE).and_then(|()| copy.write_all_at(page, number * PAGE))
        }
    })?;

    copy.set_len(real.len())?;
    copy_attributes(&real, target)
}

/// Gives a file or folder these permissions, and this owner if the system allows it.
pub(super) fn copy_attributes(real: &Metadata, target: &Path) -> io::Result<()> {
    _ = lchown(target, Some(real.uid()), Some(real.gid()));
    fs::set_permissions(target, real.permissions())
}
