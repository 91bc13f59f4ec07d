//! The options that give each node of a program a simulated disk.

use std::path::PathBuf;

use rumormill_engine::scenario::document::ScenarioError;
use rumormill_engine::scenario::saved_program::{DiskModel, SavedDisk};
use rumormill_node::base::text::file_names::{from_os, to_path};
use rumormill_node::time::Span;
use rumormill_programs::deployment::Deployment;
#[cfg(all(unix, feature = "programs"))]
use rumormill_programs::process::{DiskOptions, PrivatePaths};

use super::ExternalProgramArgs;
use crate::cli::{Failure, PROGRAM, system_file};

const MIN_BYTES: u64 = 64 << 10;
const MAX_BYTES: u64 = 1 << 40;

const UNITS: [(&str, u64); 6] = [
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
];

#[derive(Clone, Debug, Default, clap::Args)]
pub(in crate::cli) struct DiskArgs {
    /// Give each node a simulated disk, on which a crash acts like a power loss. The disk holds
    /// $RUMORMILL_DATA and all files that the node changes. It loses the unsynced data that ext4 may lose or,
    /// with --disk=strict, all that POSIX permits. This needs --virtual, on x86-64 Linux.
    #[arg(long, value_name = "MODEL", value_parser = parse_model, num_args = 0..=1, require_equals = true, default_missing_value = "ordered", requires = "in_virtual_time", help_heading = PROGRAM)]
    disk: Option<DiskModel>,
    /// The size of each disk, such as 50MB. Beyond it, writes fail with ENOSPC (default: 1GiB).
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = PROGRAM)]
    disk_size: Option<Size>,
    /// Copy the content of this folder to $RUMORMILL_DATA before a node first starts, and after a wipe.
    #[arg(long, value_name = "DIR", help_heading = PROGRAM)]
    disk_from: Option<PathBuf>,
    /// If a run fails, copy the files of its nodes to DIR/seed-N/NODE, in place of what is there.
    #[arg(long, value_name = "DIR", help_heading = PROGRAM)]
    keep_disks: Option<PathBuf>,
    /// Accept the loss of writes that were acknowledged at most this long before a crash. With --disk or
    /// --client, use it for a store that syncs periodically; by default no loss is accepted. In real time the
    /// default is 1s, because the node may not yet have sent the write to another node.
    #[arg(long, value_name = "TIME", value_parser = parse_grace, allow_hyphen_values = true, help_heading = PROGRAM)]
    pub(in crate::cli) grace: Option<Span>,
}

/// A size, and how the user has written it.
#[derive(Clone, Debug)]
pub(in crate::cli) struct Size {
    bytes: u64,
    text: String,
}

fn parse_model(text: &str) -> Result<DiskModel, &'static str> {
    match text {
        "ordered" => Ok(DiskModel::Ordered),
        "strict" => Ok(DiskModel::Strict),
        _ => Err(
            "the models are ordered (like ext4, the default) and strict (POSIX); for initial content use --disk-from DIR",
        ),
    }
}

fn parse_grace(text: &str) -> Result<Span, String> {
    crate::cli::load::parse_seconds(text).map(|seconds| Span::from_nanos((seconds * 1e9).round() as u64))
}

fn parse_size(text: &str) -> Result<Size, &'static str> {
    let in_unit = |(unit, bytes): &(&str, u64)| {
        Some(text.strip_suffix(unit)?.trim_end().parse::<f64>().ok()? * *bytes as f64)
    };
    let bytes = UNITS.iter().find_map(in_unit).map(|bytes| bytes as u64);
    let bytes = bytes.filter(|bytes| (MIN_BYTES..=MAX_BYTES).contains(bytes));
    let size = bytes.map(|bytes| Size { bytes, text: text.to_owned() });
    size.ok_or("write a number with kB, MB, GB, KiB, MiB or GiB, from 64KiB to 1024GiB")
}

/// Returns the `disk_size` of a system file.
pub(in crate::cli) fn read_size(file: &Deployment) -> Result<Option<Size>, Failure> {
    let size = file.disk_size.as_deref().map(parse_size).transpose();
    size.map_err(|text| system_file::to_failure(file, ScenarioError::at("disk_size", text)))
}

impl DiskArgs {
    pub(in crate::cli) fn model(&self) -> Option<DiskModel> {
        self.disk
    }

    /// Takes the settings that no option has given from a saved disk.
    pub(super) fn fill_from(&mut self, saved: &SavedDisk) {
        self.disk = self.disk.or(Some(saved.model));
        self.disk_size = self.disk_size.take().or_else(|| parse_size(saved.size.as_ref()?).ok());
        self.disk_from = self.disk_from.take().or_else(|| saved.from.as_deref().map(to_path));
        self.grace = self.grace.or(saved.grace);
    }

    pub(super) fn has_model(&self) -> bool {
        self.disk.is_some()
    }
}

impl ExternalProgramArgs {
    /// Returns the options as a saved failure has them, or `None` without a disk. `--client` implies
    /// `--disk`. A system file has its own settings, so only options that change them are kept.
    pub(super) fn to_saved_disk(&self, deployment: Option<&Deployment>) -> Option<SavedDisk> {
        let DiskArgs { disk, disk_size, disk_from, grace, .. } = &self.disk;
        let implied = deployment.map(|deployment| deployment.disk.unwrap_or(DiskModel::Ordered));
        let mut saved = SavedDisk::new(disk.or(implied)?);
        saved.size = disk_size.as_ref().map(|size| size.text.clone());
        saved.from = disk_from.as_ref().map(|folder| from_os(folder.as_os_str()));
        saved.grace = *grace;
        Some(saved)
            .filter(|saved| self.system.is_none() || Some(saved) != implied.map(SavedDisk::new).as_ref())
    }

    /// Rejects the options that have no effect without a disk.
    pub(super) fn reject_unused_disk_options(&self) -> Result<(), Failure> {
        let options = [
            ("--disk-size", self.disk.disk_size.is_some()),
            ("--disk-from", self.disk.disk_from.is_some()),
            ("--keep-disks", self.disk.keep_disks.is_some()),
            ("--grace", self.disk.grace.is_some() && !self.is_real_time()),
        ];
        match options.iter().find(|(_, is_given)| *is_given && !self.has_disks()) {
            Some((name, _)) => Err(Failure::usage(format!("{name}: the nodes have no disks; add --disk"))),
            None => Ok(()),
        }
    }

    /// Checks the folders that the options name. Returns `None` without a disk.
    #[cfg(all(unix, feature = "programs"))]
    pub(super) fn to_disk_options(
        &self,
        deployment: Option<&Deployment>,
    ) -> Result<Option<DiskOptions>, Failure> {
        let DiskArgs { disk, disk_size, disk_from, keep_disks, grace } = self.disk.clone();
        let Some(model) = disk.or(deployment.map(|deployment| deployment.disk.unwrap_or(DiskModel::Ordered)))
        else {
            return Ok(None);
        };

        let file = deployment.filter(|deployment| deployment.file.is_some());
        let disk_size = disk_size.or(file.map(read_size).transpose()?.flatten());
        let folder = file.map_or_else(std::env::current_dir, |file| Ok(file.to_absolute(".")));
        let working_folder = folder.map_err(|error| Failure::io("the working directory", &error))?;
        let list_real_paths =
            |file: &Deployment| file.real_paths.iter().map(|path| file.to_absolute(path)).collect();
        if let Some(folder) = &disk_from
            && let Err(error) = std::fs::read_dir(folder)
        {
            return Err(Failure::io(
                &format!("--disk-from {}: the folder cannot be read", folder.display()),
                &error,
            ));
        }

        if let Some(folder) = keep_disks.as_ref().filter(|folder| folder.exists() && !folder.is_dir()) {
            return Err(Failure::usage(format!(
                "--keep-disks {}: this is a file; name a folder",
                folder.display()
            )));
        }

        Ok(Some(DiskOptions {
            model,
            size_bytes: disk_size.map_or(DiskOptions::DEFAULT_BYTES, |size| size.bytes),
            initial_content: disk_from,
            grace: grace.or(file.and_then(|file| file.grace)),
            working_folder,
            keep_in: keep_disks,
            private_paths: if self.real_files {
                PrivatePaths::Usual
            } else {
                PrivatePaths::AllExcept(file.map_or_default(list_real_paths))
            },
        }))
    }

    /// Returns the disks that keep the changes of a program without `--disk` from the user's files.
    /// Returns `None` if the nodes have other disks, or may change those files.
    #[cfg(all(unix, feature = "programs"))]
    pub(super) fn to_private_files(&self) -> Result<Option<DiskOptions>, Failure> {
        if self.real_files || self.has_disks() {
            return Ok(None);
        }
        let folder = std::env::current_dir().map_err(|error| Failure::io("the working directory", &error))?;
        Ok(Some(DiskOptions::for_private_files(folder)))
    }
}
