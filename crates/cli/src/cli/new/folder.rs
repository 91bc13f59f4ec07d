//! Creates a folder with its files, completely or not at all.

use std::fs::OpenOptions;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use crate::cli::{Exit, Failure};

/// Creates a folder that must not exist yet, and these files, whose paths are below it.
/// Scripts become executable.
pub(super) fn write_new_folder(
    folder: &Path,
    files: impl Iterator<Item = (PathBuf, impl AsRef<str>)>,
) -> Result<(), Failure> {
    let name = folder.display().to_string();
    create_parent(folder)?;
    std::fs::create_dir(folder).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => Failure {
            exit: Exit::Io,
            text: format!("{name}: this file or folder exists already; choose another name"),
        },
        _ => Failure::io(&name, &error),
    })?;

    for (path, text) in files {
        write_file(&path, text.as_ref()).map_err(|error| {
            _ = std::fs::remove_dir_all(folder);
            Failure::file(&path, &error)
        })?;
    }
    Ok(())
}

/// Creates the folders above a path, as far as they are missing.
pub(super) fn create_parent(path: &Path) -> Result<(), Failure> {
    let Some(parent) = path.parent() else { return Ok(()) };
    std::fs::create_dir_all(parent)
        .map_err(|error| Failure::io(&format!("{}: the folder cannot be created", parent.display()), &error))
}

/// Creates these files, if none of them exists yet.
pub(super) fn write_new_files<'a>(files: impl Iterator<Item = (PathBuf, &'a str)>) -> Result<(), Failure> {
    let files: Vec<_> = files.collect();
    if let Some((path, _)) = files.iter().find(|(path, _)| path.symlink_metadata().is_ok()) {
        let text = format!(
            "{}: this file exists already; add the name of a new folder to the command",
            path.display()
        );
        return Err(Failure { exit: Exit::Io, text });
    }

    for (index, (path, text)) in files.iter().enumerate() {
        write_file(path, text).map_err(|error| {
            for (written, _) in &files[..=index] {
                _ = std::fs::remove_file(written);
            }
            Failure::file(path, &error)
        })?;
    }
    Ok(())
}

fn write_file(path: &Path, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    if text.starts_with("#!/") {
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o777);
    }
    options.write(true).create_new(true).open(path)?.write_all(text.as_bytes())
}
